//! Runs the recovery pages of the documentation line by line: a backup from before the damage, a wrongly
//! restored snapshot, damaged databases on all nodes, and the keys of a new machine config.

use e2e::documents::blocks;
use jiff::Timestamp;

use super::document::{expect, is_back, typed};
use super::*;

/// Example times on the pages.
const EXAMPLES: [&str; 2] = ["2026-11-24T02:00:00Z", "2026-11-20T00:00:00Z"];
const PLACE: &str = "s3://backups/prod";

/// Lines of a page, with the example times replaced by a time of this test.
fn lines(document: &str, at: &str) -> Vec<String> {
    let all = blocks(document).into_iter();
    let joined = all.map(|block| block.replace("\\\n", " "));
    let lines = joined.flat_map(|block| block.lines().map(str::to_owned).collect::<Vec<_>>());
    lines
        .map(|line| {
            EXAMPLES
                .iter()
                .fold(line, |line, time| line.replace(time, at))
        })
        .collect()
}

/// The page has two parts: how to find the last good backup, and what to do after the wrong snapshot was
/// restored.
fn earlier_backup(at: &str) -> [Vec<String>; 2] {
    let mut found = lines("docs/recovery/earlier-backup.md", at);
    let mut all = found.iter();
    let second = all.position(|line| line.ends_with(" -o wrong.snapshot"));
    let replaced = found.split_off(second.unwrap());
    [found, replaced]
}

#[test]
fn a_wrongly_restored_snapshot_is_replaced_line_by_line() {
    let world = world(builder().start().unwrap());
    world.fill(300);
    let right = world.talos.hash_live_keys(0).unwrap();
    let now = ["now", "--direct", PLACE, "-R", "recipients.txt"];
    ok(&world.ours("kubectl-etcdbackup", &now));
    let at = Timestamp::now().to_string();
    world.fill(500);
    ok(&world.ours("kubectl-etcdbackup", &now));
    assert_ne!(world.talos.hash_live_keys(0).unwrap(), right);
    forget(&world);
    let [_, all] = earlier_backup(&at);
    assert_eq!(all.len(), 8, "{all:#?}");
    for line in &all {
        if line.ends_with("check preparing") {
            await_preparing(&world, 0..3);
        }
        let output = typed(&world, "", line);
        // `diff` exits with 1 when it finds differences.
        let codes: &[i32] = if line.contains(" diff ") { &[1] } else { &[0] };
        expect(line, &output, codes);
        if line.ends_with("--dry-run") {
            assert_eq!(changes(&world), []);
        }
    }
    is_back(&world, right);
}

#[test]
fn a_backup_from_before_the_damage_is_found_line_by_line() {
    let world = world(builder().start().unwrap());
    let store = |name: &str, time: &str| {
        let file = format!("{name}.snapshot");
        std::fs::write(world.path(&file), e2e::kubernetes::fixture(name)).unwrap();
        let mut push = world.command(e2e::programs().join("talosctl-snapshot-push"));
        push.args(["-f", &file, PLACE, "--cluster-name", "prod"])
            .args(["-R", "recipients.txt"])
            // Store each snapshot with the time it was taken at. An old snapshot under a new name
            // is suspicious.
            .env("ETCDBACKUP_TEST_CLOCK", time);
        ok(&push.output().unwrap());
    };
    store("before", "2026-11-23T06:44:00Z");
    let at = "2026-11-23T06:45:00Z";
    store("after", "2026-11-23T06:47:00Z");
    std::fs::copy(world.path("after.snapshot"), world.path("mid.snapshot")).unwrap();
    let [all, _] = earlier_backup(at);
    assert_eq!(all.len(), 6, "{all:#?}");
    for line in &all {
        let output = typed(&world, "", line);
        let shown = text(&output.stdout);
        if line.contains(" diff ") {
            // The damage is that namespace `web` was deleted.
            expect(line, &output, &[1]);
            assert!(shown.contains("web"), "{shown}");
        } else if line.contains("| wc -l") {
            let here = [
                shown.trim().to_owned(),
                text(&typed(&world, "", &line.replace("mid", "old")).stdout),
            ];
            assert_eq!(here[0], "0");
            assert!(here[1].trim().parse::<u32>().unwrap() > 0, "{here:?}");
        } else {
            expect(line, &output, &[0]);
        }
    }
}

#[test]
fn a_cluster_with_only_damaged_databases_is_recovered_line_by_line() {
    let world = super::damaged::damaged(3);
    let all = blocks("docs/recovery/salvage.md").into_iter();
    let page = all.filter(|block| block.contains("--lose-database"));
    let commands: Vec<String> = page.map(|block| block.replace("\\\n", " ")).collect();
    assert_eq!(commands.len(), 1, "{commands:?}");
    for command in &commands {
        expect(command, &typed(&world, "", command), &[0]);
    }
    let boot = bootstrap(&world, 0, &["db.snapshot"]);
    ok(&boot);
    for node in 0..3 {
        world.talos.await_healthy(node).unwrap();
    }
}

#[test]
fn the_keys_of_a_new_machine_config_are_checked_line_by_line() {
    let world = world(builder().start().unwrap());
    let snapshot = e2e::kubernetes::fixture("after");
    std::fs::write(world.path("db.snapshot"), snapshot).unwrap();
    let all = lines("docs/configs.md", "");
    let prove: Vec<_> = all
        .iter()
        .filter(|line| line.contains("--machine-config"))
        .collect();
    assert_eq!(prove.len(), 1, "{all:#?}");
    let fixtures = e2e::repository().join("tests/fixtures");
    for (config, exit) in [
        ("controlplane-v1alpha1.yaml", 0),
        ("controlplane-wrong-key.yaml", 1),
    ] {
        std::fs::copy(fixtures.join(config), world.path("controlplane.yaml")).unwrap();
        expect(prove[0], &typed(&world, "", prove[0]), &[exit]);
    }
}
