//! `list`: all output formats, memory, and hostile names.

use e2e::golden::{compare, replaced};
use e2e::{BUCKET, World, text};

use crate::catalogue::prune::at;
use crate::support::{code, ok, serving};

/// A destination with every kind of file.
fn objects() -> World {
    let world = serving();
    let objects: [(&str, &[u8]); 10] = [
        (
            "prod/prod-2024-01-03T03:04:05.678Z.snap.zst.age",
            &[7; 5000],
        ),
        (
            "prod/prod-2024-01-02T05:04:05+02:00.snap.age",
            &[7; 1_500_000],
        ),
        ("prod/prod-2024-01-01T03:04:05Z.snap", &[7; 900]),
        ("prod/prod-2024-01-04T03:04:05.678Z.snap.zst.age", &[]),
        (
            "prod/prod-2999-01-01T00:00:00.000Z.snap.zst.age",
            &[7; 5000],
        ),
        ("prod/before-upgrade.snapshot", &[7; 5000]),
        ("prod/etcd-snapshot-cp-1-1735689600", &[7; 5000]),
        ("prod/notes.txt", &[7; 10]),
        (
            "prod/größe-2024-01-02T00:00:00.000Z.snap.zst.age",
            &[7; 5000],
        ),
        ("prod-eu/prod-eu-2024-01-05T00:00:00.000Z.snap", &[7; 10]),
    ];
    for (key, bytes) in objects {
        world.s3.put(BUCKET, key, bytes);
    }
    world
}

/// Replaces everything that differs between runs: ages, modification times, and the column widths
/// that depend on them.
fn steady(shown: &str) -> String {
    let shown = replaced(
        shown,
        r"\b20(2[5-9]|[3-9]\d)-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z",
        "$$MODIFIED",
    );
    let shown = replaced(
        &shown,
        r"(\bin )?\b(\d+d\d+h|\d+h\d+m|\d+m|\d+s)\b",
        "$$AGE",
    );
    replaced(&shown, r"(\S) {2,}", "$1   ")
}

fn list(world: &World, more: &[&str]) -> (String, String) {
    let list = world.ours(
        "kubectl-etcdbackup",
        &[&["list", "s3://backups/prod"], more].concat(),
    );
    ok(&list);
    (text(&list.stdout), text(&list.stderr))
}

/// Sorts the rows, because files without a date are ordered by modification time.
#[test]
fn each_output_format_matches_its_golden() {
    let world = objects();
    for format in ["table", "wide", "json", "yaml", "name"] {
        let (shown, notes) = list(&world, &["-o", format]);
        let mut shown = steady(&shown);
        if matches!(format, "table" | "wide" | "name") {
            let mut lines: Vec<&str> = shown.lines().collect();
            let header = usize::from(format != "name");
            lines[header..].sort_unstable();
            shown = lines.join("\n") + "\n" + &notes;
        }
        if format == "json" {
            let mut values: Vec<serde_json::Value> = serde_json::from_str(&shown).unwrap();
            values.sort_by_key(|value| value["key"].to_string());
            shown = serde_json::to_string_pretty(&values).unwrap() + "\n";
        }
        if format == "yaml" {
            // The values are the same as in JSON, so one entry is enough.
            let entry = shown.split("- ").find(|entry| entry.contains("2024-01-03"));
            shown = format!("- {}", entry.unwrap());
        }
        compare(&format!("list/{format}.txt"), &shown);
    }
}

#[test]
fn columns_are_aligned_and_states_are_coloured() {
    let world = objects();
    // With a fixed clock, both listings show the same ages.
    let now = jiff::Timestamp::now().to_string();
    let list = |variable: &str| {
        let arguments = ["list", "s3://backups/prod", "-o", "wide"];
        let mut list = at(&world, &now, &arguments);
        let list = list.env(variable, "1").output().unwrap();
        ok(&list);
        text(&list.stdout)
    };
    let plain = list("NO_COLOR");
    let column = plain.lines().next().unwrap().find("STATE").unwrap();
    for line in plain.lines().skip(1) {
        let state: String = line
            .chars()
            .skip(column)
            .take_while(|c| *c != ' ')
            .collect();
        let states = ["snapshot", "future-dated", "undated", "partial", "foreign"];
        assert!(states.contains(&state.as_str()), "{state} in {line}");
    }
    let colored = list("CLICOLOR_FORCE");
    assert!(colored.contains("\u{1b}[32msnapshot\u{1b}[0m"), "{colored}");
    assert!(
        colored.contains("\u{1b}[1m\u{1b}[33mpartial\u{1b}[0m"),
        "{colored}"
    );
    assert_eq!(replaced(&colored, "\u{1b}\\[[0-9]+m", ""), plain);
}

#[test]
fn backups_are_sorted_from_newest_to_oldest_and_filtered_by_cluster() {
    let world = objects();
    let (names, _) = list(&world, &["-o", "name", "--cluster-name", "größe"]);
    assert!(
        names.contains("größe") && !names.contains("prod/prod-2024"),
        "{names}"
    );
    let (names, _) = list(&world, &["-o", "name"]);
    let at = |part: &str| names.find(part).unwrap();
    assert!(
        at("2999-01-01") < at("2024-01-03") && at("2024-01-03") < at("2024-01-01"),
        "{names}"
    );
    assert!(!names.contains("prod-eu"), "{names}");
}

#[test]
fn files_that_need_attention_come_first_with_one_explanation_for_each_kind() {
    let world = objects();
    for name in ["prod-2024-01-05T03:04:05.678Z.snap", "more.txt"] {
        world.s3.put(BUCKET, &format!("prod/{name}"), b"");
    }
    let (table, notes) = list(&world, &[]);
    let states: Vec<&str> = table
        .lines()
        .skip(1)
        .map(|row| row.split_whitespace().last().unwrap())
        .collect();
    assert_eq!(states[0], "future-dated");
    assert_eq!(states[1..4], ["partial"; 3]);
    assert!(
        states[4..]
            .iter()
            .all(|state| ["snapshot", "undated"].contains(state))
    );
    for start in [
        "warning: 3 backups are incomplete (listed as `partial`)",
        "warning: 1 backup is dated in the future (listed as `future-dated`)",
        "undated (1)",
        "foreign (2)",
    ] {
        assert_eq!(
            notes.lines().filter(|line| line.starts_with(start)).count(),
            1,
            "{notes}"
        );
    }
}

#[test]
fn every_destination_needs_a_fresh_backup() {
    let world = serving();
    std::fs::create_dir(world.path("nas")).unwrap();
    let nas = format!("file://{}", world.path("nas").display());
    ok(&world.ours(
        "kubectl-etcdbackup",
        &[
            "now",
            "--direct",
            "s3://backups/prod",
            "-R",
            "recipients.txt",
        ],
    ));
    let fresh = ["list", "s3://backups/prod", "--max-age", "1h"];
    ok(&world.ours("kubectl-etcdbackup", &fresh));
    let both = world.ours(
        "kubectl-etcdbackup",
        &["list", "s3://backups/prod", &nas, "--max-age", "1h"],
    );
    assert_eq!(code(&both), 1);
    let stderr = text(&both.stderr);
    assert!(
        stderr.contains(&format!("warning: no backup in {nas}")),
        "{stderr}"
    );
    assert!(!stderr.contains("s3://backups/prod"), "{stderr}");
    assert!(
        text(&both.stdout).contains("DESTINATION"),
        "{}",
        text(&both.stdout)
    );
    let empty = world.ours("kubectl-etcdbackup", &["list", "s3://backups/none"]);
    assert_eq!((code(&empty), text(&empty.stdout).as_str()), (1, ""));
    let explained = "warning: no backup in s3://backups/none; the destination is empty: check the bucket and the prefix\n";
    assert_eq!(text(&empty.stderr), explained);
    let bucket = world.ours("kubectl-etcdbackup", &["list", "s3://backups"]);
    let explained =
        "warning: no backup in s3://backups; specify the full destination: s3://backups/prod\n";
    assert_eq!(text(&bucket.stderr), explained);
}

/// Peak memory in bytes of `list` or `prune`.
fn peak(world: &World, arguments: &[&str]) -> u64 {
    let script = "import resource, subprocess, sys\nsubprocess.run(sys.argv[1:], stdout=subprocess.DEVNULL, check=True)\nprint(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss * 1024)";
    let program = e2e::programs().join("kubectl-etcdbackup");
    let output = world
        .command("python3")
        .args(["-c", script])
        .arg(program)
        .args(arguments)
        .env("PATH", std::env::var_os("PATH").unwrap())
        .env("ETCDBACKUP_TEST_CLOCK", NEWEST)
        .env("TALOSCONFIG", "")
        .output()
        .unwrap();
    ok(&output);
    text(&output.stdout).trim().parse().unwrap()
}

const NEWEST: &str = "2026-01-01T00:00:00Z";

/// A bucket with hourly backups.
fn hourly(backups: i64) -> World {
    let world = serving();
    let newest: jiff::Timestamp = NEWEST.parse().unwrap();
    for hours in 0..backups {
        let taken_at = newest - jiff::SignedDuration::from_hours(hours);
        let key = format!("prod/prod-{taken_at:.3}.snap.zst.age");
        world.s3.put_dated(BUCKET, &key, &[7; 512], taken_at.into());
    }
    world
}

/// At this rate, 100,000 backups need less than 250 MiB. `make bench` measures that.
#[test]
fn each_backup_of_a_long_history_needs_little_memory() {
    const FEW: i64 = 2_000;
    const MANY: i64 = 12_000;
    const BYTES: u64 = 2_000;
    let (few, many) = (hourly(FEW), hourly(MANY));
    let place = "s3://backups/prod";
    for arguments in [
        &["list", place][..],
        &["list", place, "-o", "json"],
        &["prune", place, "--keep-daily", "30"],
    ] {
        let more = peak(&many, arguments).saturating_sub(peak(&few, arguments));
        let each = more / (MANY - FEW).unsigned_abs();
        assert!(each < BYTES, "{arguments:?}: {each} bytes for each backup");
    }
}

#[test]
fn names_cannot_control_the_terminal() {
    let world = serving();
    let name = "evil\u{1b}]0;owned\u{7}\u{1b}[2J\nline\u{202e}-2024-01-01T00-00-00.000Z.snap";
    let nas = world.path("nas");
    std::fs::create_dir(&nas).unwrap();
    std::fs::write(nas.join(name), b"x").unwrap();
    // S3 allows characters in keys that XML does not, so listings are encoded.
    let encoded = "prod+a b-2024-01-02T00:00:00.000Z.snap";
    for key in [name, encoded] {
        world.s3.put(BUCKET, &format!("odd/{key}"), b"x");
    }
    let place = format!("file://{}", nas.display());
    assert_harmless(&world, &place);
    assert_harmless(&world, "s3://backups/odd");
    assert!(list_of(&world, "s3://backups/odd", "name").contains(encoded));
}

fn list_of(world: &World, place: &str, format: &str) -> String {
    let list = world.ours("kubectl-etcdbackup", &["list", place, "-o", format]);
    ok(&list);
    text(&list.stdout)
}

fn assert_harmless(world: &World, place: &str) {
    for format in ["table", "wide", "json", "yaml", "name"] {
        let shown = list_of(world, place, format);
        assert!(shown.contains("evil"), "{format}: {shown}");
        let steers = |c: char| (c.is_control() && c != '\n') || c == '\u{202e}';
        let escaped = matches!(format, "json" | "yaml");
        assert!(
            !shown.contains(|c: char| steers(c) && !(escaped && c == '\u{202e}')),
            "{format}: {shown:?}"
        );
        if !escaped {
            assert!(
                shown.lines().all(|line| !line.starts_with("line")),
                "{format}: {shown:?}"
            );
        }
    }
    let pull = world.ours("talosctl-snapshot-pull", &[place, "-o", "back"]);
    assert_ne!(code(&pull), 0);
    assert!(
        !text(&pull.stderr).contains('\u{1b}'),
        "{}",
        text(&pull.stderr)
    );
}
