//! A backup that was stored and pulled again is restored with etcd's own tools. The restored etcd
//! must have exactly the data of its source, also with a raised revision.

use std::path::Path;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use e2e::{World, text, tool};

use crate::support::{backed_up, ok};

const PATIENCE: Duration = Duration::from_secs(60);

/// A restored etcd on an address of its own.
struct Restored {
    etcd: Child,
    url: String,
}

impl Drop for Restored {
    fn drop(&mut self) {
        // It may have exited already.
        self.etcd.kill().ok();
        self.etcd.wait().ok();
    }
}

impl Restored {
    /// Starts this version of etcd with the data directory.
    fn run(world: &World, version: &str, data: &Path, host: u8) -> Self {
        let address = world.talos.address(0);
        let network = address.rsplit_once('.').unwrap().0.to_owned();
        let url = |port: u16| format!("http://{network}.{host}:{port}");
        let etcd = world
            .command("setpriv")
            .args(["--pdeathsig", "KILL", "--"])
            .arg(tool(&format!("{version}/etcd")))
            .args(["--name", "restored", "--data-dir"])
            .arg(data)
            .args(["--listen-client-urls", &url(2379)])
            .args(["--advertise-client-urls", &url(2379)])
            .args(["--listen-peer-urls", &url(2380)])
            .args(["--initial-advertise-peer-urls", &url(2380)])
            .args(["--initial-cluster", &format!("restored={}", url(2380))])
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        Self {
            etcd,
            url: url(2379),
        }
    }
}

fn etcdctl(world: &World, endpoint: &str) -> e2e::Run {
    let mut command = world.command(tool("etcd-3.5/etcdctl"));
    command.args(["--endpoints", endpoint, "--command-timeout=60s"]);
    command
}

/// Hash and revision from `endpoint hashkv`. Waits until the server answers.
fn hash(world: &World, endpoint: &str) -> (u64, i64) {
    let until = Instant::now() + PATIENCE;
    let answer = loop {
        let output = etcdctl(world, endpoint)
            .args(["endpoint", "hashkv", "-w", "json"])
            .output()
            .unwrap();
        if output.status.success() {
            break output.stdout;
        }
        assert!(Instant::now() < until, "{}", text(&output.stderr));
        std::thread::sleep(Duration::from_millis(100));
    };
    let answer: serde_json::Value = serde_json::from_slice(&answer).unwrap();
    let answer = &answer[0]["HashKV"];
    (
        answer["hash"].as_u64().unwrap(),
        answer["header"]["revision"].as_i64().unwrap(),
    )
}

/// All keys with their values, versions and revisions.
fn keys(world: &World, endpoint: &str) -> serde_json::Value {
    let output = etcdctl(world, endpoint)
        .args(["get", "", "--from-key", "-w", "json"])
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", text(&output.stderr));
    let mut answer: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    answer["kvs"].take()
}

/// Updates, deletes and compacts, so that the database contains old revisions and tombstones.
fn wear(world: &World, endpoint: &str) {
    let run = |arguments: &[&str]| {
        let output = etcdctl(world, endpoint).args(arguments).output().unwrap();
        assert!(output.status.success(), "{}", text(&output.stderr));
    };
    for round in 0..20 {
        run(&[
            "put",
            "/registry/leases/kube-system/worn",
            &format!("round {round}"),
        ]);
        run(&["put", &format!("/registry/events/default/e{round}"), "k8s"]);
    }
    run(&["del", "/registry/events/default/e3"]);
    let (_, revision) = hash(world, endpoint);
    run(&["compact", &(revision - 8).to_string()]);
    run(&[
        "put",
        "/registry/leases/kube-system/worn",
        "after the compaction",
    ]);
    run(&["del", "/registry/events/default/e4"]);
}

fn restore(world: &World, program: &str, file: &str, data: &str, host: u8) {
    let address = world.talos.address(0);
    let network = address.rsplit_once('.').unwrap().0;
    let peer = format!("http://{network}.{host}:2380");
    let restored = world
        .command(tool(program))
        .env("ETCDCTL_API", "3")
        .args(["snapshot", "restore", file, "--data-dir", data])
        .args(["--name", "restored"])
        .args(["--initial-cluster", &format!("restored={peer}")])
        .args(["--initial-advertise-peer-urls", &peer])
        .output()
        .unwrap();
    assert!(restored.status.success(), "{}", text(&restored.stderr));
}

#[test]
fn a_restored_etcd_has_the_same_keys_as_its_source() {
    let world = World::with_etcd();
    let source = world.talos.etcd_endpoints().remove(0);
    wear(&world, &source);
    let (expected, everything) = (hash(&world, &source), keys(&world, &source));
    assert!(everything.as_array().unwrap().len() > 400);
    ok(&backed_up(&world, &["s3://backups/prod"], &[]));
    let pull = ["s3://backups/prod", "-i", "key.txt", "-o"];
    for more in [
        &["back.snapshot"][..],
        &["raised.snapshot", "--bump-revision"],
    ] {
        ok(&world.ours("talosctl-snapshot-pull", &[&pull[..], more].concat()));
    }
    let status = ["status", "raised.snapshot", "-o", "json"];
    let status = world.ours("talosctl-snapshot-inspect", &status).stdout;
    let status: serde_json::Value = serde_json::from_slice(&status).unwrap();
    let raised = &status["hashkv"];
    assert_eq!(
        hash(&world, &source),
        expected,
        "the source changed during the test"
    );
    for (version, program, host) in [
        ("etcd-3.5", "etcd-3.5/etcdutl", 200),
        ("etcd-3.4", "etcd-3.4/etcdctl", 201),
    ] {
        restore(&world, program, "back.snapshot", version, host);
        let restored = Restored::run(&world, version, &world.path(version), host);
        assert_eq!(hash(&world, &restored.url), expected, "{version}");
        assert_eq!(keys(&world, &restored.url), everything, "{version}");
        drop(restored);
        let data = format!("{version}-raised");
        restore(&world, program, "raised.snapshot", &data, host);
        let restored = Restored::run(&world, version, &world.path(&data), host);
        let (hash, revision) = hash(&world, &restored.url);
        assert_eq!(raised["hash"], hash, "{data}");
        assert_eq!(raised["hashRevision"], revision, "{data}");
        assert!(revision > 1_700_000_000_000_000, "{revision}");
        assert_eq!(keys(&world, &restored.url), everything, "{data}");
    }
}
