//! Reads the Kubernetes objects in a snapshot: `diff` and `keys`.

use std::process::{Command, Output, Stdio};

use e2e::{World, golden, programs, repository, text};
use serde_json::Value as Json;
use talos_sim::Simulator;
use tempfile::TempDir;

use crate::support::{SIZE, code, ok, refused};

/// Directory with the unpacked snapshots and the machine configs of `tests/fixtures`.
struct Snapshots {
    folder: TempDir,
}

impl Snapshots {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let fixtures = repository().join("tests/fixtures");
        for name in ["before", "after"] {
            let packed = std::fs::File::open(fixtures.join(format!("{name}.snap.zst"))).unwrap();
            let file =
                std::fs::File::create(folder.path().join(format!("{name}.snapshot"))).unwrap();
            zstd::stream::copy_decode(packed, file).unwrap();
        }
        for entry in std::fs::read_dir(&fixtures).unwrap() {
            let path = entry.unwrap().path();
            if path
                .extension()
                .is_some_and(|extension| extension == "yaml")
            {
                std::fs::copy(&path, folder.path().join(path.file_name().unwrap())).unwrap();
            }
        }
        Self { folder }
    }

    fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new(programs().join("talosctl-snapshot-inspect"));
        command
            .args(arguments.split_whitespace())
            .current_dir(self.folder.path())
            .env_clear()
            .env("PATH", "/usr/bin:/bin");
        command
    }

    fn inspect(&self, arguments: &str) -> Output {
        self.command(arguments)
            .output()
            .expect("talosctl-snapshot-inspect (cargo build --workspace --bins)")
    }

    /// Compares stdout and stderr with a golden.
    fn shown(&self, name: &str, arguments: &str, exit: i32) {
        let output = self.inspect(arguments);
        assert_eq!(code(&output), exit, "{}", text(&output.stderr));
        let shown = format!(
            "$ talosctl-snapshot-inspect {arguments}\n{}{}",
            text(&output.stdout),
            text(&output.stderr)
        );
        // The fixtures get older, so ages differ between runs.
        let shown = golden::replaced(&shown, r" +(\d+s|\d+m|\d+h\d+m|\d+d\d+h)\b", "   $$AGE");
        golden::compare(&format!("inspect/{name}.txt"), &shown);
        for line in shown
            .lines()
            .filter(|line| !line.starts_with("$ ") && !line.contains("/registry/"))
        {
            let talk = line.starts_with("error: ")
                || line.starts_with("hint: ")
                || text(&output.stderr).contains(line);
            assert!(
                talk || line.chars().count() <= 80,
                "wider than a terminal: {line}"
            );
        }
    }
}

#[test]
fn reports_match_the_goldens() {
    let snapshots = Snapshots::new();
    snapshots.shown(
        "diff",
        "diff before.snapshot after.snapshot --machine-config secrets-bundle.yaml",
        1,
    );
    snapshots.shown("diff-same", "diff after.snapshot after.snapshot", 0);
}

#[test]
fn a_machine_config_from_a_pipe_serves_both_snapshots() {
    let snapshots = Snapshots::new();
    let diff = "diff before.snapshot after.snapshot --machine-config";
    let bundle = std::fs::read(snapshots.folder.path().join("secrets-bundle.yaml")).unwrap();
    let (reader, mut writer) = std::io::pipe().unwrap();
    std::io::Write::write_all(&mut writer, &bundle).unwrap();
    drop(writer);

    let piped = snapshots
        .command(&format!("{diff} /dev/stdin"))
        .stdin(reader)
        .output()
        .unwrap();

    let from_file = snapshots.inspect(&format!("{diff} secrets-bundle.yaml"));
    assert_eq!(code(&piped), 1, "{}", text(&piped.stderr));
    assert_eq!(text(&piped.stdout), text(&from_file.stdout));
}

#[test]
fn keys_shows_which_machine_config_fits() {
    let snapshots = Snapshots::new();
    for (config, exit) in [
        ("controlplane-v1alpha1", 0),
        ("controlplane-documents", 1),
        ("controlplane-wrong-name", 1),
        ("controlplane-wrong-key", 1),
    ] {
        snapshots.shown(
            &format!("keys-{config}"),
            &format!("keys before.snapshot --machine-config {config}.yaml"),
            exit,
        );
    }
    ok(&snapshots.inspect("keys before.snapshot --machine-config secrets-bundle.yaml"));
    ok(&snapshots.inspect("keys after.snapshot --machine-config controlplane-documents.yaml"));
    refused(
        &snapshots.inspect("keys before.snapshot"),
        2,
        "--machine-config",
    );
    refused(
        &snapshots.inspect("keys before.snapshot --machine-config before.snapshot"),
        78,
        "before.snapshot",
    );
}

#[test]
fn keys_of_machine_configs_are_never_printed() {
    let snapshots = Snapshots::new();
    let keys = [
        "TUOI2xzyrYePH0w/tvFeSzZ97DnqWNcmcBvBitlUAE0=",
        "u5h9S6+K8qIJOzx4PTuaBp0KM6hsY0Ho3nmYk/4F9QY=",
        "QGuzYyN26Ub2TikASHfHzcFNZgcO6wEUOA6W25nTUlw=",
    ];
    for config in [
        "controlplane-v1alpha1",
        "controlplane-documents",
        "controlplane-wrong-name",
        "controlplane-wrong-key",
        "secrets-bundle",
    ] {
        for format in ["wide", "json", "yaml"] {
            let shown = snapshots.inspect(&format!(
                "-vv keys before.snapshot --machine-config {config}.yaml -o {format}"
            ));
            let shown = text(&shown.stdout) + &text(&shown.stderr);
            assert!(shown.contains("secretbox"), "{shown}");
            assert!(
                keys.iter().all(|key| !shown.contains(key)),
                "a key was printed: {shown}"
            );
        }
    }
}

#[test]
fn diff_never_shows_the_values_of_secrets() {
    let snapshots = Snapshots::new();
    let arguments =
        "diff before.snapshot after.snapshot -o json --all --machine-config secrets-bundle.yaml";
    let shown = snapshots.inspect(arguments);
    let shown = text(&shown.stdout) + &text(&shown.stderr);
    assert!(shown.contains("secrets/web/plain-0"), "{shown}");
    for value in ["plain0", "cGxhaW4w"] {
        assert!(!shown.contains(value), "{shown}");
    }
}

#[test]
fn diff_and_keys_read_files_and_pipes() {
    let snapshots = Snapshots::new();
    let diff: Json = serde_json::from_slice(
        &snapshots
            .inspect("diff before.snapshot after.snapshot -o json")
            .stdout,
    )
    .unwrap();
    assert_eq!(
        (diff["same"].as_bool(), diff["total"]["removed"].as_u64()),
        (Some(false), Some(113))
    );
    let file = std::fs::File::open(snapshots.folder.path().join("before.snapshot")).unwrap();
    let keys = snapshots
        .command("keys - --machine-config secrets-bundle.yaml")
        .stdin(Stdio::from(file))
        .output()
        .unwrap();
    ok(&keys);
    refused(&snapshots.inspect("diff - -"), 2, "stdin");
}

#[test]
fn the_error_for_a_damaged_snapshot_suggests_check() {
    let snapshots = Snapshots::new();
    let path = snapshots.folder.path().join("before.snapshot");
    let mut bytes = std::fs::read(&path).unwrap();
    let quarter = bytes.len() / 4 / 4096 * 4096;
    bytes[quarter..3 * quarter].fill(0);
    std::fs::write(&path, bytes).unwrap();
    for verb in [
        "keys before.snapshot --machine-config secrets-bundle.yaml",
        "diff before.snapshot after.snapshot",
    ] {
        refused(&snapshots.inspect(verb), 65, "check");
    }
}

#[test]
fn an_admin_can_test_the_keys_of_a_live_node() {
    let snapshots = Snapshots::new();
    let config =
        std::fs::read_to_string(repository().join("tests/fixtures/controlplane-v1alpha1.yaml"))
            .unwrap();
    let talos = Simulator::builder()
        .snapshot_bytes(talos_sim::sample::snapshot(SIZE))
        .machine_config(&config)
        .start()
        .unwrap();
    let node = talos.address(0);
    let world = World::around(talos);
    let file = snapshots
        .folder
        .path()
        .join("before.snapshot")
        .display()
        .to_string();
    let keys = || {
        world.ours(
            "talosctl-snapshot-inspect",
            &["keys", &file, "-n", &node, "-o", "json"],
        )
    };
    refused(&keys(), 77, "os:admin");
    let admin = world.talos.talosconfig(&["os:admin"]).unwrap();
    admin.write(&world.path("talosconfig")).unwrap();
    let judged = keys();
    ok(&judged);
    let report: Json = serde_json::from_slice(&judged.stdout).unwrap();
    assert_eq!(
        (report["verdict"].as_str(), report["unreadable"].as_u64()),
        (Some("readable"), Some(0))
    );
    assert_eq!(
        report["configKeys"],
        serde_json::json!(["secretbox:key2", "aescbc:key1"])
    );
}
