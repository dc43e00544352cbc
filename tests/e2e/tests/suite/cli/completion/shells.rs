//! Completion in real bash, zsh and fish.

use e2e::terminal::Terminal;
use e2e::{World, repository, text, tool};

use super::{linked, with_links};
use crate::support::{ok, serving};

/// A context whose name contains a shell command.
const HOSTILE: &str = "x;touch PWNED;#";

/// Creates a world with a talosconfig that has the contexts `prod`, `admin@prod` and [`HOSTILE`].
fn world() -> World {
    let world = serving();
    linked(&world);
    let path = world.path("talosconfig");
    let mut config = std::fs::read_to_string(&path).unwrap();
    for name in ["admin@prod", HOSTILE] {
        config += &format!("    '{name}':\n        endpoints: []\n");
    }
    std::fs::write(path, config).unwrap();
    world
}

/// Calls bash's completion function as readline does: with the line before the cursor, and with the part of
/// its last word that will be replaced.
fn in_bash(world: &World, line: &str, part: &str) -> Vec<String> {
    let script = "
        source \"$1\"
        COMP_LINE=$2 COMP_POINT=${#2}
        complete -p talosctl-snapshot-pull >/dev/null
        _etcdbackup_talosctl_snapshot_pull talosctl-snapshot-pull \"$3\"
        printf '%s\\n' \"${COMPREPLY[@]}\"";
    let file = repository().join("completions/talosctl-snapshot-pull.bash");
    let mut bash = with_links(world, "bash");
    bash.args(["--norc", "-c", script, "bash"])
        .arg(file)
        .args([line, part]);
    let output = bash.output().unwrap();
    ok(&output);
    text(&output.stdout).lines().map(str::to_owned).collect()
}

#[test]
fn bash_completes_flags_contexts_and_files() {
    let world = world();
    assert_eq!(
        in_bash(&world, "talosctl-snapshot-pull --iden", "--iden"),
        ["--identity"]
    );
    let context = "talosctl-snapshot-pull s3://backups/prod --context ";
    assert_eq!(
        in_bash(&world, &format!("{context}ad"), "ad"),
        ["admin@prod"]
    );
    // bash only replaces the part after `admin`.
    let found = in_bash(&world, &format!("{context}admin@p"), "@p");
    assert_eq!(found, ["@prod"]);
    assert_eq!(
        in_bash(
            &world,
            "talosctl-snapshot-pull --talosconfig talosc",
            "talosc"
        ),
        ["talosconfig"]
    );
}

/// Starts an interactive bash with the completion of `talosctl-snapshot-pull` loaded.
fn interactive_bash(world: &World) -> Terminal {
    let setup = format!(
        "PATH={}:$PATH; source {}; PS1='ready> '",
        world.path("bin").display(),
        repository()
            .join("completions/talosctl-snapshot-pull.bash")
            .display()
    );
    std::fs::write(world.path("rc"), setup).unwrap();
    let mut bash = Terminal::start(world, "/bin/bash", &["--noprofile", "--rcfile", "rc", "-i"]);
    bash.expect("ready> ");
    bash
}

#[test]
fn bash_at_a_terminal_completes_with_tab() {
    let world = world();
    let mut bash = interactive_bash(&world);
    bash.keys("talosctl-snapshot-pull --context admin@\t");
    // bash writes `@` again, and then the rest.
    bash.expect("prod ").keys("\u{1}echo \r");
    bash.expect("--context admin@prod\r");
    // Ctrl-U deletes the line.
    bash.keys("\u{15}exit\r");
    let (status, _) = bash.end();
    assert!(status.success(), "{status}");
}

#[test]
fn zsh_at_a_terminal_completes_with_tab() {
    let world = world();
    let root = tool("zsh/root");
    let bin = world.path("bin").display().to_string();
    let setup = format!(
        "module_path=({0}/usr/lib/*/zsh/*(N)); fpath=({0}/usr/share/zsh/functions/**/*(/N) {1})
        path=({bin} $path); autoload -Uz compinit; compinit -u -D; PROMPT='ready> '",
        root.display(),
        repository().join("completions").display()
    );
    std::fs::write(world.path(".zshrc"), setup).unwrap();
    let zsh = tool("zsh/zsh");
    let mut zsh = Terminal::start(&world, zsh.to_str().unwrap(), &["-i"]);
    zsh.expect("ready> ");
    zsh.keys("talosctl-snapshot-pull --iden\t");
    zsh.expect("--identity");
    zsh.keys("\u{15}talosctl-snapshot-pull --context adm\t");
    zsh.expect("admin@prod");
    zsh.keys("\u{15}exit\r");
    let (status, _) = zsh.end();
    assert!(status.success(), "{status}");
}

#[test]
fn fish_completes_flags_and_contexts() {
    let world = world();
    let file = repository().join("completions/talosctl-snapshot-pull.fish");
    let asked = |line: &str| {
        let script = format!("source {}; complete -C '{line}'", file.display());
        let mut fish = with_links(&world, tool("fish/fish"));
        let output = fish.args(["--no-config", "-c", &script]).output().unwrap();
        ok(&output);
        text(&output.stdout)
    };
    assert!(asked("talosctl-snapshot-pull --iden").starts_with("--identity\t"));
    assert_eq!(
        asked("talosctl-snapshot-pull --context adm"),
        "admin@prod\n"
    );
}

#[test]
fn one_command_registers_every_program() {
    let world = serving();
    linked(&world);
    for (shell, word) in [
        ("bash", "complete -o"),
        ("zsh", "compdef"),
        ("fish", "complete --keep-order"),
        ("powershell", "Register-ArgumentCompleter"),
    ] {
        let printed = world.ours("kubectl-etcdbackup", &["completion", shell]);
        ok(&printed);
        let script = text(&printed.stdout);
        assert_eq!(script.matches(word).count().min(9), 9, "{shell}: {script}");
    }
    let script = world.ours("kubectl-etcdbackup", &["completion", "kubectl"]);
    ok(&script);
    std::fs::remove_file(world.path("bin/kubectl_complete-etcdbackup")).unwrap();
    std::fs::write(
        world.path("bin/kubectl_complete-etcdbackup"),
        &script.stdout,
    )
    .unwrap();
    use std::os::unix::fs::PermissionsExt;
    let mode = std::fs::Permissions::from_mode(0o755);
    std::fs::set_permissions(world.path("bin/kubectl_complete-etcdbackup"), mode).unwrap();
    assert_eq!(super::offered(&world, &["etcdbackup", "pru"]), ["prune"]);
}

#[test]
fn bash_does_not_run_a_hostile_name_that_tab_completed() {
    let world = world();
    let mut bash = interactive_bash(&world);
    bash.keys("talosctl-snapshot-pull s3://backups/prod -o copy --context x\t\r");
    bash.expect("error:");
    bash.expect("ready> ");
    let shown = bash.transcript();
    bash.keys("exit\r");
    bash.end();
    assert!(!world.path("PWNED").exists(), "{shown}");
    // The name was completed, and the program received all of it.
    let error = shown.split("error:").nth(1).unwrap();
    assert!(error.contains("touch PWNED"), "{shown}");
}

#[test]
fn kubectl_and_powershell_complete_only_names_without_special_characters() {
    let world = world();
    let harmless = super::offered(&world, &["etcdbackup", "list", "--talos-context", ""]);
    assert_eq!(harmless, ["admin@prod", "prod"]);
    let mut asked = with_links(&world, "talosctl-snapshot-pull");
    asked.env("_ETCDBACKUP_COMPLETE", "powershell");
    let output = asked
        .args(["--", "talosctl-snapshot-pull", "--context", "x"])
        .output()
        .unwrap();
    ok(&output);
    assert_eq!(text(&output.stdout), "");
}
