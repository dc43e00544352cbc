//! Runs the recovery commands of the runbook, its pages and the help as printed.

use std::process::Output;

use super::*;
use crate::support::code;
use e2e::documents::blocks;

/// If all nodes are empty, only a backup shows whether another one may have the data.
const UNCERTAIN: [i32; 1] = [69];

/// Creates a cluster with empty nodes, a backup in the store and a saved machine config. Also
/// returns the hash of the keys that a restore must bring back.
fn dead() -> (World, u64) {
    let world = backed_up();
    let before = world.talos.hash_live_keys(0).unwrap();
    let place = "s3://backups/prod";
    let now = ["now", "--direct", place, "-R", "recipients.txt"];
    ok(&world.ours("kubectl-etcdbackup", &now));
    std::fs::rename(world.path("db.snapshot"), world.path("older.snapshot")).unwrap();
    std::fs::create_dir(world.path("machine-configs")).unwrap();
    std::fs::write(world.path("machine-configs/cp-1.yaml"), config()).unwrap();
    world.talos.wipe_nodes(0..3).unwrap();
    for node in 0..3 {
        world.talos.await_etcd(node, "Preparing").unwrap();
    }
    (world, before)
}

/// Replaces the example addresses of a document by those of this cluster.
pub(super) fn here(world: &World, line: &str) -> String {
    (0..3).fold(line.to_owned(), |line, node| {
        line.replace(&format!("10.0.0.{}", node + 2), &world.talos.address(node))
    })
}

pub(super) fn typed(world: &World, exports: &str, line: &str) -> Output {
    let line = here(world, line);
    world.shell_with_etcd(&format!("{exports}{line}"))
}

pub(super) fn expect(line: &str, output: &Output, codes: &[i32]) {
    let code = code(output);
    assert!(codes.contains(&code), "{line}: {code}\n{}", said(output));
}

/// Lines of all blocks that use only our programs.
fn own_commands(document: &str) -> Vec<String> {
    let blocks = blocks(document).into_iter();
    let own = blocks.filter(|block| {
        let block = block.replace("kubectl etcdbackup", "");
        let words = ["talosctl -", "alias t=", "t -n ", "kubectl ", "aws "];
        !words.iter().any(|word| block.contains(word))
    });
    own.flat_map(|block| block.lines().map(str::to_owned).collect::<Vec<_>>())
        .collect()
}

#[test]
fn the_runbook_recovers_a_cluster_line_by_line() {
    let (world, before) = dead();
    let (mut exports, mut run) = (String::new(), 0);
    for line in own_commands("docs/runbook.md") {
        // It needs a terminal and has its own tests.
        if line.starts_with("talosctl-recover-guide") {
            continue;
        }
        if line.starts_with("export ") {
            exports += &format!("{}; ", here(&world, &line));
            continue;
        }
        let output = typed(&world, &exports, &line);
        let bare = line.split(" #").next().unwrap().trim();
        let codes: &[i32] = match bare {
            line if line.starts_with("talosctl-recover-check unrecoverable --lost") => &UNCERTAIN,
            "talosctl-recover-check unrecoverable" => &UNCERTAIN,
            // The diagnosis runs both before and after the restore.
            "talosctl-recover-check" => &[0, 69],
            // This cluster has no Kubernetes.
            bare if bare.starts_with("talosctl-recover-check recovered") => &[69],
            _ => &[0],
        };
        expect(&line, &output, codes);
        run += 1;
    }
    assert!(run >= 15, "{run} lines");
    is_back(&world, before);
}

pub(super) fn is_back(world: &World, before: u64) {
    for node in 0..3 {
        world.talos.await_healthy(node).unwrap();
        assert_eq!(
            world.talos.hash_live_keys(node).unwrap(),
            before,
            "node {node}"
        );
    }
    assert_eq!(bootstrapped(world).len(), 1);
}

/// One member survives without a quorum. One node is empty and one is gone.
#[test]
fn surviving_databases_are_saved_and_restored_line_by_line() {
    let world = backed_up();
    let before = world.talos.hash_live_keys(0).unwrap();
    world.talos.stop_node(2).unwrap();
    world.talos.wipe(1).unwrap();
    world.talos.await_etcd(1, "Preparing").unwrap();
    let blocks = blocks("docs/recovery/salvage.md").into_iter();
    // The other blocks copy raw databases, which needs other nodes.
    let blocks = blocks.filter(|block| {
        ["talosctl -e", ".raw.db", "--lose-database"]
            .iter()
            .all(|word| !block.contains(word))
    });
    let blocks: Vec<String> = blocks.collect();
    assert_eq!(blocks.len(), 6, "{blocks:?}");
    for block in blocks {
        let block = block.replace("\\\n", " ");
        for line in block.lines() {
            expect(line, &typed(&world, "", line), &[0]);
        }
    }
    assert_eq!(world.talos.hash_live_keys(0).unwrap(), before);
    assert_eq!(world.talos.hash_live_keys(1).unwrap(), before);
    assert_eq!(bootstrapped(&world).len(), 1);
}

#[test]
fn help_examples_recover_a_cluster() {
    let (world, before) = dead();
    std::fs::copy(world.path("older.snapshot"), world.path("db.snapshot")).unwrap();
    for program in [
        "talosctl-recover-check",
        "talosctl-recover-wipe",
        "talosctl-recover-bootstrap",
    ] {
        let all = crate::cli::help::examples(&[program]);
        let ours = all.iter().filter(|line| line.starts_with("talosctl-"));
        // The guide needs a terminal: its own tests run it.
        for line in ours.filter(|line| !line.starts_with("talosctl-recover-guide")) {
            let codes: &[i32] = match line.as_str() {
                "talosctl-recover-check" | "talosctl-recover-check unrecoverable" => &UNCERTAIN,
                line if line.contains("unrecoverable --lost") => &UNCERTAIN,
                // This cluster has no Kubernetes.
                line if line.contains("check recovered") => &[69],
                _ => &[0],
            };
            expect(line, &typed(&world, "", line), codes);
        }
    }
    is_back(&world, before);
}

#[test]
fn pipelines_of_a_recovery_return_the_right_exit_code() {
    let (world, before) = dead();
    let (node, all) = (world.talos.address(0), nodes(&world, &[0, 1, 2]));
    let place = "s3://backups/prod -i key.txt";
    let pull = format!("talosctl-snapshot-pull {place}");
    let check = format!("talosctl-recover-check unrecoverable {place} >/dev/null");
    std::fs::write(world.path("cut"), b"no snapshot").unwrap();
    forget(&world);
    for shell in ["sh", "bash", "dash"] {
        for (script, expected) in [
            (
                format!("{pull} | talosctl-recover-bootstrap -n {node} --dry-run"),
                0,
            ),
            (
                format!(
                    "{check} && talosctl-recover-wipe -n {all} --restore-from {place} --dry-run"
                ),
                0,
            ),
            (format!("{pull} | talosctl-recover-check snapshot -"), 0),
            // The shell ignores the exit code of the first program, so the last one must notice.
            (
                format!(
                    "talosctl-snapshot-pull s3://backups/none -i key.txt | talosctl-recover-bootstrap -n {node}"
                ),
                65,
            ),
            (
                format!("cat cut | talosctl-recover-bootstrap -n {node}"),
                65,
            ),
            (format!("talosctl-recover-bootstrap -n {node} <&-"), 65),
        ] {
            let output = world.command(shell).args(["-c", &script]).output().unwrap();
            let closed = script.ends_with("<&-") && code(&output) == 74;
            assert!(
                closed || code(&output) == expected,
                "{shell}: {script}: {}",
                said(&output)
            );
        }
    }
    assert_eq!(changes(&world), []);
    let script = format!("{pull} | talosctl-recover-bootstrap -n {node}");
    ok(&world
        .command("dash")
        .args(["-c", &script])
        .output()
        .unwrap());
    is_back(&world, before);
}
