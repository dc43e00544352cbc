//! Installs the release archive as the documents describe it: unpack, link, complete, run, remove.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Output};

use e2e::dist::Dist;
use e2e::{repository, text, tool};

use crate::support::ok;

/// Runs a script in bash. Our programs are not on PATH, except from the archive.
fn bash(folder: &Path, script: &str) -> Output {
    let path = format!(
        "{}/bin:{}:/usr/bin:/bin",
        folder.display(),
        tool("kubectl").display()
    );
    Command::new("bash")
        .args(["--norc", "-o", "pipefail", "-ec", script])
        .current_dir(folder)
        .env_clear()
        .env("PATH", path)
        .env("HOME", folder)
        .output()
        .unwrap()
}

/// Replaces GitHub's program, which asks GitHub and Sigstore. This only checks its arguments.
const GH: &str = r#"#!/bin/sh
[ $# = 5 ] && [ "$1 $2 $4 $5" = "attestation verify --repo etcdbackup/etcdbackup" ] && test -s "$3"
"#;

/// The commands in a document that use the archive. The interop test `krew` runs those with krew.
fn commands(document: &str) -> Vec<String> {
    let blocks = e2e::documents::fenced(document, "").into_iter();
    let mine = blocks.filter(|block| {
        let elsewhere = ["krew index", "krew install", "cargo install", "…"];
        let is_run = ["etcdbackup", "SHA256SUMS"]
            .iter()
            .any(|word| block.contains(word));
        is_run && !elsewhere.iter().any(|word| block.contains(word))
    });
    let without_krew = |block: String| {
        let lines = block.lines().filter(|line| !line.contains(" krew "));
        lines.map(|line| format!("{line}\n")).collect()
    };
    mine.map(without_krew).collect()
}

/// Runs lines for zsh and fish in those shells.
fn in_their_shells(block: &str) -> String {
    let lines = block.lines().map(|line| {
        let bare = line.split(" #").next().unwrap_or_default().trim();
        if bare.contains("completion zsh") {
            let (zsh, root) = (tool("zsh/zsh"), tool("zsh/root"));
            let setup = format!(
                "module_path=({0}/usr/lib/*/zsh/*(N)); fpath=({0}/usr/share/zsh/functions/**/*(/N))",
                root.display()
            );
            let typed = format!("{setup}; autoload -Uz compinit; compinit -u -D; {bare}");
            return format!("{} -fc '{typed}'\n", zsh.display());
        }
        if bare.contains("completion fish") {
            return format!("{} --no-config -c '{bare}'\n", tool("fish/fish").display());
        }
        format!("{line}\n")
    });
    lines.collect()
}

/// Runs the commands in a new home directory with the downloaded files.
fn run_all(dist: &Dist, home: &Path, blocks: &[String]) {
    std::fs::create_dir(home).unwrap();
    for file in [dist.archive(), dist.folder.join("SHA256SUMS")] {
        std::fs::copy(&file, home.join(file.file_name().unwrap())).unwrap();
    }
    std::fs::create_dir(home.join("bin")).unwrap();
    std::fs::write(home.join("bin/gh"), GH).unwrap();
    std::fs::set_permissions(home.join("bin/gh"), Permissions::from_mode(0o755)).unwrap();
    for block in blocks {
        let script = format!("export PATH=~/.local/bin:$PATH\n{}", in_their_shells(block));
        let output = bash(home, &script);
        assert!(output.status.success(), "{block}\n{}", text(&output.stderr));
    }
}

#[test]
fn documented_archive_commands_run_as_written() {
    let folder = tempfile::tempdir().unwrap();
    let dist = Dist::pack(folder.path());
    let all = commands("docs/install-programs.md");
    assert_eq!(all.len(), 5, "{all:?}");
    let home = folder.path().join("install-programs");
    run_all(&dist, &home, &all);
    assert!(!home.join(".local/bin/kubectl-etcdbackup").exists());
    let mut first = commands("README.md");
    first.retain(|block| block.contains("tar -xzf"));
    assert_eq!(first.len(), 1, "{first:?}");
    let home = folder.path().join("readme");
    run_all(&dist, &home, &first);
    assert!(home.join(".local/bin/kubectl-etcdbackup").exists());
}

#[test]
fn an_archive_can_be_unpacked_linked_run_and_removed() {
    let folder = tempfile::tempdir().unwrap();
    let dist = Dist::pack(folder.path());
    let check = format!(
        "cd {} && sha256sum --check --strict SHA256SUMS",
        dist.folder.display()
    );
    let checked = bash(folder.path(), &check);
    ok(&checked);
    assert_eq!(text(&checked.stdout).lines().count(), 1);
    let snapshot = repository().join("tests/fixtures/after.snap.zst");
    let snapshot = zstd::decode_all(&*std::fs::read(snapshot).unwrap()).unwrap();
    std::fs::write(folder.path().join("db.snapshot"), snapshot).unwrap();
    let user = format!(
        "mkdir unpacked bin && tar -xzf {archive} -C unpacked && test -s unpacked/LICENSE
        unpacked/etcdbackup talosctl-snapshot-take --version
        unpacked/etcdbackup link --dir unpacked && unpacked/talosctl-snapshot-take --version
        unpacked/etcdbackup link --dir bin && etcdbackup now --help
        kubectl plugin list --name-only
        kubectl etcdbackup --version
        talosctl-snapshot-inspect status db.snapshot
        kubectl __complete etcdbackup pru 2>/dev/null
        source unpacked/talosctl-snapshot-inspect.bash
        COMP_LINE='talosctl-snapshot-inspect sta' COMP_POINT=29 _etcdbackup_talosctl_snapshot_inspect talosctl-snapshot-inspect sta
        echo \"<${{COMPREPLY[*]}}>\"
        test -s unpacked/talosctl-snapshot-take.1
        kubectl etcdbackup link --dir bin --remove
        test -z \"$(ls -A bin)\" && rm -r unpacked bin",
        archive = dist.archive().display()
    );
    let used = bash(folder.path(), &user);
    ok(&used);
    let shown = text(&used.stdout);
    for said in ["kubectl-etcdbackup\n", "prune\t", "<status>"] {
        assert!(shown.contains(said), "`{said}` is not in {shown}");
    }
    let warnings = text(&used.stderr);
    assert!(
        !warnings.contains("overshadowed") && !warnings.contains("not executable"),
        "{warnings}"
    );
}
