//! Backups of an etcd that Talos does not manage, with a snapshot from etcdctl.

use e2e::etcd::Etcd;
use e2e::{World, text};

use crate::support::{ok, serving};

/// An etcd like that of Omni, which has no Kubernetes objects.
pub(crate) fn omni() -> Etcd {
    let etcd = Etcd::start("3.5", &[]);
    etcd.put_all((0..200).map(|number| {
        let key = format!("/omni.sidero.dev/machines/{number}");
        (key, format!("machine {number} ").repeat(500))
    }));
    etcd
}

/// Runs the block of the page. Returns the URL of the backup.
fn back_up(world: &World, etcd: &Etcd) -> String {
    // Without a talosconfig, backups are not signed.
    world.forget_ca();
    let mut blocks = e2e::documents::blocks("docs/recovery/omni.md").into_iter();
    let block = blocks.find(|block| block.starts_with("etcdctl")).unwrap();
    let stored = world.shell_with_etcd(&block.replace("http://localhost:2379", etcd.endpoint()));
    ok(&stored);
    let said = text(&stored.stderr);
    assert!(said.contains("continuing without a signature: "), "{said}");
    let printed = text(&stored.stdout);
    printed.lines().last().unwrap_or_default().to_owned()
}

#[test]
fn a_snapshot_without_kubernetes_can_be_stored_verified_and_drilled() {
    let world = serving();
    let url = back_up(&world, &omni());
    assert!(url.starts_with("s3://backups/omni/omni-"), "{url}");
    for more in ["--deep", "--drill"] {
        let verified = world.shell_with_etcd(&format!(
            "kubectl etcdbackup verify s3://backups/omni -i key.txt {more}"
        ));
        ok(&verified);
        let shown = text(&verified.stdout);
        assert!(shown.contains("200 keys"), "{shown}");
    }
    ok(&world.shell("talosctl-snapshot-pull s3://backups/omni -i key.txt -o pulled.snapshot"));
    let shown = world.shell_with_etcd(
        "for verb in status check drill; do talosctl-snapshot-inspect $verb pulled.snapshot; done",
    );
    ok(&shown);
    let shown = text(&shown.stdout);
    for words in ["200 live", "No damage found", "checks passed"] {
        assert!(shown.contains(words), "{words}: {shown}");
    }
}
