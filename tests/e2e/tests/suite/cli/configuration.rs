//! Flags override variables, and variables override defaults.

use e2e::text;

use crate::support::{ok, refused, serving};

#[test]
fn flags_override_variables() {
    let world = serving();
    let now = |more: &[&str]| {
        let mut run = world.command(e2e::programs().join("kubectl-etcdbackup"));
        let output = run
            .args(["now", "--direct"])
            .args(more)
            .env("ETCDBACKUP_DESTINATION", "s3://backups/set")
            .env("ETCDBACKUP_RECIPIENTS_FILE", "recipients.txt")
            .env("ETCDBACKUP_CLUSTER_NAME", "set")
            .env("ETCDBACKUP_COMPRESS", "none")
            .output()
            .unwrap();
        ok(&output);
        text(&output.stdout).trim().to_owned()
    };
    let url = now(&[]);
    assert!(
        url.starts_with("s3://backups/set/set-") && url.ends_with(".snap.age"),
        "{url}"
    );
    let url = now(&[
        "s3://backups/typed",
        "--cluster-name",
        "typed",
        "--compress",
        "zstd",
    ]);
    assert!(
        url.starts_with("s3://backups/typed/typed-") && url.ends_with(".snap.zst.age"),
        "{url}"
    );
}

/// Nothing but `--no-encrypt` turns encryption off, and only a typed destination or our own variable
/// chooses the bucket.
#[test]
fn variables_of_other_programs_neither_disable_encryption_nor_choose_a_bucket() {
    let world = serving();
    let now = |arguments: &[&str]| {
        let mut run = world.command(e2e::programs().join("kubectl-etcdbackup"));
        run.args(["now", "--direct"]).args(arguments);
        run.env("DISABLE_ENCRYPTION", "true").env("BUCKET", "other");
        run.output().unwrap()
    };
    refused(&now(&["s3://backups/prod"]), 2, "no recipient");
    refused(&now(&["-R", "recipients.txt"]), 2, "no destination");
    assert!(world.s3.requests().is_empty());
}

#[test]
fn commands_for_one_destination_refuse_a_variable_with_two() {
    let world = serving();
    let mut pull = world.command(e2e::programs().join("talosctl-snapshot-pull"));
    let pull = pull
        .args(["-i", "key.txt", "-o", "back"])
        .env("ETCDBACKUP_DESTINATION", "s3://backups/a s3://backups/b")
        .output()
        .unwrap();
    refused(&pull, 2, "ETCDBACKUP_DESTINATION contains 2 values");
}
