//! Changes keys in the real etcd of a simulated cluster.

use std::io::Write;
use std::process::Stdio;

use jiff::Timestamp;

use crate::{S3Server, World, text, tool};

/// Maximum number of changes in one transaction.
const TRANSACTION: usize = 100;

/// Runs etcdctl with this input.
///
/// # Panics
/// etcdctl fails.
pub(crate) fn etcdctl(world: &World<impl S3Server>, arguments: &[&str], input: &[u8]) -> String {
    let endpoint = &world.talos.etcd_endpoints()[0];
    // `etcdctl txn` waits for ever for a member that is off.
    let mut child = world
        .command("timeout")
        .arg("120")
        .arg(tool("etcd-3.5/etcdctl"))
        .args(["--endpoints", endpoint])
        .args(arguments)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("etcdctl");
    let mut stdin = child.stdin.take().expect("stdin");
    stdin.write_all(input).expect("an input that is read");
    drop(stdin);
    let output = child.wait_with_output().expect("an output");
    assert!(output.status.success(), "{}", text(&output.stderr));
    text(&output.stdout)
}

/// Deletes all Kubernetes objects whose key contains one of these words.
///
/// # Panics
/// There are none.
pub fn delete_keys(world: &World<impl S3Server>, words: &[&str]) {
    let keys = etcdctl(
        world,
        &["get", "--prefix", "/registry/", "--keys-only"],
        b"",
    );
    let keys = keys
        .lines()
        .filter(|key| words.iter().any(|word| format!("{key}/").contains(word)));
    let deletions: Vec<String> = keys.map(|key| format!("del {key}\n")).collect();
    assert!(!deletions.is_empty(), "{words:?}");
    for part in deletions.chunks(TRANSACTION) {
        let transaction = format!("\n{}\n\n", part.concat());
        etcdctl(world, &["txn"], transaction.as_bytes());
    }
}

/// Writes a lease as a kubelet does: protobuf with `spec.renewTime`.
pub fn renew_lease(world: &World<impl S3Server>, time: Timestamp) {
    let mut seconds = vec![0x08];
    let mut rest = time.as_second();
    while rest > 0x7f {
        seconds.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    seconds.push(rest as u8);
    let field = |number: u8, content: Vec<u8>| {
        [vec![number << 3 | 2, content.len() as u8], content].concat()
    };
    let lease = field(2, field(2, field(4, seconds)));
    let value = [&b"k8s\0"[..], &lease].concat();
    let key = "/registry/leases/kube-node-lease/cp-1";
    etcdctl(world, &["put", key], &value);
}
