//! Names that a program can be started with: its own, and those of krew and kubectl.

use std::os::unix::fs::symlink;

use e2e::{World, text};

use crate::support::{code, ok, refused, serving};

/// Creates a world with links of other names in the directory `bin`.
fn linked() -> World {
    let world = serving();
    std::fs::create_dir(world.path("bin")).unwrap();
    for (name, program) in [
        ("kubectl-talos_snapshot_take", "talosctl-snapshot-take"),
        ("kubectl-talos_snapshot_push", "talosctl-snapshot-push"),
    ] {
        symlink(e2e::programs().join(program), world.path("bin").join(name)).unwrap();
    }
    world
}

fn shell(world: &World, line: &str) -> std::process::Output {
    world.shell(&format!("PATH=$PWD/bin:$PATH; {line}"))
}

#[test]
fn the_suite_runs_the_program_that_it_is_called_as() {
    let world = serving();
    let suite = e2e::programs().join("etcdbackup");
    for (link, usage) in [
        ("talosctl-snapshot-push", "Usage: talosctl-snapshot-push"),
        (
            "kubectl-talos_snapshot_push",
            "Usage: kubectl talos-snapshot-push",
        ),
        ("kubectl-etcdbackup", "Usage: kubectl etcdbackup"),
    ] {
        symlink(&suite, world.path(link)).unwrap();
        let help = world.shell(&format!("./{link} -h"));
        ok(&help);
        assert!(text(&help.stdout).contains(usage), "{}", text(&help.stdout));
    }
    symlink(&suite, world.path("kubectl_complete-talos_snapshot_push")).unwrap();
    let candidates = world.shell("./kubectl_complete-talos_snapshot_push --clu");
    assert!(text(&candidates.stdout).starts_with("--cluster-name\t"));
}

#[test]
fn the_suite_lists_its_programs_and_runs_them_by_argument() {
    let world = serving();
    let list = world.ours("etcdbackup", &[]);
    ok(&list);
    e2e::golden::compare("suite.txt", &text(&list.stdout));
    let help = world.ours("etcdbackup", &["--help"]);
    assert_eq!(help.stdout, list.stdout);
    let take = world.ours("etcdbackup", &["talosctl-snapshot-take", "--version"]);
    assert!(text(&take.stdout).starts_with("talosctl-snapshot-take "));
    let node = world.talos.address(0);
    let unknown_flag = ["talosctl-snapshot-take", "-n", &node, "--nothing"];
    refused(&world.ours("etcdbackup", &unknown_flag), 2, "--nothing");
    refused(
        &world.ours("etcdbackup", &["snapshot-take"]),
        2,
        "snapshot-take",
    );
    let now = text(&world.ours("etcdbackup", &["now", "--help"]).stdout);
    assert!(now.contains("Usage: etcdbackup now"), "{now}");
    for command in ["now", "talosctl-snapshot-take"] {
        let help = world.ours("etcdbackup", &["help", command]);
        let same = world.ours("etcdbackup", &[command, "--help"]);
        assert_eq!(help.stdout, same.stdout, "{command}");
    }
    let misspelled = world.ours("etcdbackup", &["verifyy"]);
    refused(&misspelled, 2, "did you mean `verify`?");
}

#[test]
fn usage_shows_the_name_that_was_called() {
    let world = linked();
    let push = shell(&world, "kubectl talos-snapshot-push -h");
    ok(&push);
    assert!(
        text(&push.stdout).contains("Usage: kubectl talos-snapshot-push [OPTIONS]"),
        "{}",
        text(&push.stdout)
    );
    let direct = world.ours("talosctl-snapshot-push", &["-h"]);
    assert!(text(&direct.stdout).contains("Usage: talosctl-snapshot-push [OPTIONS]"));
    let version = shell(&world, "kubectl talos-snapshot-take --version");
    assert!(
        text(&version.stdout).starts_with("kubectl talos-snapshot-take "),
        "{}",
        text(&version.stdout)
    );
    let list = shell(&world, "kubectl etcdbackup list -h");
    assert!(text(&list.stdout).contains("Usage: kubectl etcdbackup list"));
}

#[test]
fn under_kubectl_talos_flags_have_long_names() {
    let world = linked();
    let node = world.talos.address(0);
    for (flag, meant) in [("-n", "--nodes"), ("--context", "--talos-context")] {
        let take = shell(
            &world,
            &format!("kubectl talos-snapshot-take {flag} {node} -o back"),
        );
        refused(&take, 2, meant);
    }
    let line = format!("kubectl talos-snapshot-take --nodes {node} --talos-context prod -o back");
    ok(&shell(&world, &line));
    // kubectl returns the exit code of the plugin.
    assert_eq!(
        code(&shell(&world, &format!("{line} --talosconfig absent"))),
        78
    );
}

#[test]
fn flags_of_kubectl_are_accepted_with_a_warning_if_ignored() {
    let world = linked();
    let now = [
        "now",
        "--direct",
        "s3://backups/prod",
        "-R",
        "recipients.txt",
    ];
    let now = world.ours(
        "kubectl-etcdbackup",
        &[&now[..], &["--context", "other", "-n", "10.0.0.2"]].concat(),
    );
    ok(&now);
    let stderr = text(&now.stderr);
    assert!(
        stderr.contains("warning: `--direct` ignores --context, -n"),
        "{stderr}"
    );
    assert!(
        stderr.contains("`--talos-context` and `--nodes`"),
        "{stderr}"
    );
    let list = world.ours(
        "kubectl-etcdbackup",
        &[
            "list",
            "s3://backups/prod",
            "--context",
            "prod",
            "-n",
            "backup",
            "--as",
            "me",
            "--request-timeout=30s",
        ],
    );
    ok(&list);
}

#[test]
fn now_suggests_the_direct_command_without_a_cluster() {
    let world = linked();
    let now = shell(
        &world,
        "kubectl etcdbackup now s3://backups/prod -R recipients.txt --cluster-name 'my cluster'",
    );
    refused(
        &now,
        2,
        "`kubectl etcdbackup now s3://backups/prod --cluster-name 'my cluster' --recipients-file recipients.txt --direct`",
    );
}

#[test]
fn version_shows_architecture_and_tls_library() {
    let world = serving();
    for program in [
        "talosctl-snapshot-take",
        "talosctl-snapshot-push",
        "talosctl-snapshot-pull",
    ] {
        for flag in ["-V", "--version"] {
            let version = world.ours(program, &[flag]);
            ok(&version);
            let line = text(&version.stdout);
            assert!(
                line.starts_with(&format!("{program} {} (", env!("CARGO_PKG_VERSION"))),
                "{line}"
            );
            assert!(
                line.contains(std::env::consts::ARCH) && line.contains("aws-lc-rs"),
                "{line}"
            );
        }
    }
}
