//! Completion with TAB, in kubectl and in real shells.

mod shells;

use e2e::{Run, World, text};

use crate::backup::in_cluster::{Cluster, installed};
use crate::support::{ok, serving};

/// Creates the links of `kubectl etcdbackup link` in `bin`.
fn linked(world: &World) {
    std::fs::create_dir(world.path("bin")).unwrap();
    ok(&world.ours("kubectl-etcdbackup", &["link", "--dir", "bin"]));
}

fn with_links(world: &World, program: impl AsRef<std::ffi::OsStr>) -> Run {
    let mut command = world.command(program);
    let kubectl = e2e::tool("kubectl");
    let path = format!(
        "{}:{}:/usr/bin:/bin",
        world.path("bin").display(),
        kubectl.display()
    );
    command.env("PATH", path);
    command
}

/// Completions that kubectl offers for the last of these words.
fn offered(world: &World, words: &[&str]) -> Vec<String> {
    let kubectl = e2e::tool("kubectl/kubectl");
    let mut asked = with_links(world, kubectl);
    let output = asked.arg("__complete").args(words).output().unwrap();
    ok(&output);
    let shown = text(&output.stdout);
    let mut lines: Vec<&str> = shown.lines().collect();
    // `:4` keeps the shell from adding file names.
    assert_eq!(lines.pop(), Some(":4"), "{shown}");
    let value = |line: &&str| line.split('\t').next().unwrap_or_default().to_owned();
    lines.iter().map(value).collect()
}

#[test]
fn kubectl_completes_subcommands_flags_values_and_contexts() {
    let Cluster { world, .. } = &installed();
    linked(world);
    assert_eq!(offered(world, &["etcdbackup", "ver"]), ["verify"]);
    let verbs = offered(world, &["etcdbackup", ""]);
    assert!(verbs.contains(&"now".to_owned()), "{verbs:?}");
    assert!(verbs.iter().all(|verb| !verb.starts_with('-')), "{verbs:?}");
    let flags = offered(world, &["etcdbackup", "prune", "--keep-d"]);
    assert_eq!(flags, ["--keep-daily"]);
    let formats = offered(world, &["etcdbackup", "list", "-o", ""]);
    assert_eq!(formats, ["table", "wide", "json", "yaml", "name"]);
    let contexts = offered(world, &["etcdbackup", "status", "--context", ""]);
    assert!(!contexts.is_empty());
    let talos = offered(
        world,
        &["etcdbackup", "now", "--direct", "--talos-context", ""],
    );
    assert_eq!(talos.len(), 1, "{talos:?}");
    // krew names its link differently. kubectl then uses the completer that `link` created.
    let plugin = world.path("bin/kubectl-talos_snapshot_pull");
    std::os::unix::fs::symlink(e2e::programs().join("talosctl-snapshot-pull"), plugin).unwrap();
    let pulled = offered(world, &["talos-snapshot-pull", "--ident"]);
    assert_eq!(pulled, ["--identity"]);
}

#[test]
fn links_are_created_updated_and_removed_together() {
    let world = serving();
    linked(&world);
    let names = || -> Vec<String> {
        let entries = std::fs::read_dir(world.path("bin")).unwrap();
        let mut names: Vec<String> = entries
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .collect();
        names.sort();
        names
    };
    assert_eq!(names().len(), 18);
    for name in [
        "kubectl_complete-etcdbackup",
        "kubectl_complete-talos_recover_check",
        "talosctl-recover-guide",
    ] {
        assert!(names().contains(&name.to_owned()), "{name}");
    }
    let link = |more: &[&str]| {
        world.ours(
            "kubectl-etcdbackup",
            &[&["link", "--dir", "bin"], more].concat(),
        )
    };
    let linked = link(&[]);
    ok(&linked);
    let shown = text(&linked.stdout);
    assert!(shown.starts_with("linked 9 programs in "), "{shown}");
    assert!(
        shown.ends_with("\nnext: kubectl etcdbackup -h\n"),
        "{shown}"
    );
    // `link` replaces a dead link of an older version but not somebody else's file.
    let mine = world.path("bin/talosctl-snapshot-take");
    std::fs::remove_file(&mine).unwrap();
    std::os::unix::fs::symlink("/gone/talosctl-snapshot-take", &mine).unwrap();
    let other = world.path("bin/talosctl-snapshot-push");
    std::fs::remove_file(&other).unwrap();
    std::fs::write(&other, "#!/bin/sh\n").unwrap();
    crate::support::refused(&link(&[]), 2, "is not a link to etcdbackup");
    assert!(
        mine.read_link().unwrap().starts_with("/gone"),
        "the link was replaced although the command failed"
    );
    ok(&link(&["--force"]));
    assert!(mine.exists() && other.is_symlink());
    ok(&link(&["--remove"]));
    assert_eq!(names(), Vec::<String>::new());
    crate::support::refused(
        &world.ours("kubectl-etcdbackup", &["link", "--dir", "none"]),
        74,
        "is not a directory",
    );
}
