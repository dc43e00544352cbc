//! Keys and configuration can come from pipes, which can be read only once.

use e2e::{ACCESS_KEY, BUCKET, SECRET_KEY, World, repository, text};

use crate::backup::configs::as_role;
use crate::support::{backed_up, ok, refused, serving};

const PLACE: &str = "s3://backups/prod";
const NOW: &str = "kubectl-etcdbackup now --direct s3://backups/prod";

/// Serves a snapshot of a real etcd, which passes `verify --deep`.
fn serving_real_snapshot() -> World {
    let packed = std::fs::read(repository().join("tests/fixtures/before.snap.zst")).unwrap();

    World::serving(zstd::decode_all(packed.as_slice()).unwrap())
}

fn with_two_backups() -> World {
    let world = serving_real_snapshot();
    for _ in 0..2 {
        ok(&backed_up(&world, &[PLACE], &[]));
    }
    world
}

#[test]
fn every_recipient_in_the_manifest_can_decrypt() {
    let world = serving();
    ok(&world.shell("age-keygen -o offline.txt; age-keygen -y offline.txt > offline.pub"));

    for recipient in ["<(cat offline.pub)", "-", "/dev/stdin"] {
        ok(&world.shell(&format!(
            "{NOW} -R recipients.txt -R {recipient} < <(cat offline.pub)
             talosctl-snapshot-pull {PLACE} -i offline.txt > /dev/null
             kubectl-etcdbackup verify {PLACE} -R recipients.txt -R offline.pub
             kubectl-etcdbackup verify {PLACE} -R <(cat recipients.txt offline.pub)"
        )));
    }
}

#[test]
fn each_line_of_a_recipient_is_a_key() {
    ok(&serving().shell(&format!(
        "for key in first second; do ssh-keygen -q -t ed25519 -N '' -f $key; done
         {NOW} -r \"$(cat first.pub second.pub)\"
         talosctl-snapshot-pull {PLACE} -i <(cat second) > /dev/null"
    )));
}

#[test]
fn an_empty_source_of_recipients_is_not_left_out() {
    let world = serving();

    for empty in ["<(false)", "<(echo '# nobody')", "-"] {
        let output = world.shell(&format!("{NOW} -R recipients.txt -R {empty}"));
        refused(&output, 78, "contains no recipient");
    }
    assert!(world.s3.all_keys(BUCKET).is_empty());
}

#[test]
fn an_identity_opens_every_backup() {
    let world = with_two_backups();
    as_role(&world, "os:admin");

    ok(&world.shell(&format!(
        "cat key.txt | kubectl-etcdbackup verify {PLACE} --all --deep -i -
         kubectl-etcdbackup verify {PLACE} --all --deep -R recipients.txt -i <(cat key.txt)
         kubectl-etcdbackup copy {PLACE} s3://backups/new --all -R recipients.txt -i <(cat key.txt)"
    )));
}

#[test]
fn an_empty_source_of_identities_is_not_recorded_against_a_backup() {
    let world = with_two_backups();
    let before = world.s3.all_keys(BUCKET);

    let output = world.shell(&format!(
        "kubectl-etcdbackup verify {PLACE} --deep -i <(false)"
    ));

    refused(&output, 78, "contains no identity");
    assert_eq!(world.s3.all_keys(BUCKET), before);
}

#[test]
fn a_passphrase_is_asked_for_once() {
    let world = serving_real_snapshot();
    crate::cli::wrong_input::protect(&world);
    let passphrase = crate::cli::wrong_input::PASSPHRASE;
    let pinentry = format!(
        "#!/bin/sh
         echo OK
         while read -r command rest; do
             if [ $command = GETPIN ]; then echo >> questions; echo 'D {passphrase}'; fi
             echo OK
         done"
    );
    std::fs::write(world.path("pinentry"), pinentry).unwrap();
    ok(&world.shell(&format!(
        "chmod +x pinentry
         ssh-keygen -q -t ed25519 -a 1 -N '{passphrase}' -f ssh
         for _ in 1 2; do {NOW} -R recipients.txt -R ssh.pub; done"
    )));

    for key in ["protected.age", "ssh"] {
        ok(&world.shell(&format!(
            ": > questions
             PINENTRY_PROGRAM=$PWD/pinentry kubectl-etcdbackup verify {PLACE} --all --deep -i {key}"
        )));

        let questions = std::fs::read_to_string(world.path("questions")).unwrap();
        assert_eq!(questions.lines().count(), 1, "{key}");
    }
}

#[test]
fn a_talosconfig_connects_signs_and_checks() {
    let world = serving();
    as_role(&world, "os:admin");

    ok(&world.shell(&format!(
        "{NOW} -R recipients.txt --talosconfig <(cat talosconfig)
         TALOSCONFIG=<(cat talosconfig) kubectl-etcdbackup verify {PLACE}"
    )));

    let keys = world.s3.all_keys(BUCKET);
    let signatures = keys.iter().filter(|key| key.ends_with(".sig"));
    assert_eq!(signatures.count(), 2, "{keys:?}");
}

#[test]
fn aws_files_serve_every_destination() {
    let world = serving();
    let credentials = format!(
        "[backup]\naws_access_key_id = {ACCESS_KEY}\naws_secret_access_key = {SECRET_KEY}\n"
    );
    std::fs::write(world.path("credentials"), credentials).unwrap();

    ok(&world.shell(&format!(
        "printf '[profile backup]\\nendpoint_url = %s\\n' $AWS_ENDPOINT_URL_S3 > config
         unset AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_ENDPOINT_URL_S3
         AWS_PROFILE=backup AWS_CONFIG_FILE=<(cat config) AWS_SHARED_CREDENTIALS_FILE=<(cat credentials) \
             {NOW} s3://backups/second -R recipients.txt"
    )));

    assert_eq!(world.s3.keys(BUCKET, "second").len(), 1);
}

#[test]
fn two_arguments_cannot_read_the_same_stream() {
    let world = serving();

    for command in [
        "talosctl-snapshot-push s3://backups/prod -R recipients.txt -R /dev/stdin",
        "talosctl-snapshot-push s3://backups/prod -R recipients.txt --talosconfig /dev/stdin",
        "kubectl-etcdbackup copy s3://backups/prod s3://backups/new -i - -R -",
        "kubectl-etcdbackup verify s3://backups/prod --deep -i - -R -",
        "talosctl-snapshot-inspect diff - /dev/stdin",
        "talosctl-snapshot-inspect keys --machine-config /dev/stdin",
        "talosctl-recover-check snapshot - --against -",
    ] {
        let output = world.shell(&format!("{command} < <(cat recipients.txt)"));
        refused(&output, 2, "cannot both read stdin");
    }

    // The search for secrets would wait for a FIFO that is left behind.
    let output =
        world.shell("mkfifo pipe; trap 'rm pipe' EXIT; talosctl-snapshot-inspect diff pipe ./pipe");
    refused(&output, 2, "cannot both read the same pipe");
}

#[test]
fn a_replaced_default_does_not_read_stdin() {
    let world = serving();
    as_role(&world, "os:admin");

    let output = world.shell(
        "cat talosconfig | talosctl-recover-bootstrap -n 10.0.0.2 --recover-from absent --talosconfig /dev/stdin",
    );

    let stderr = text(&output.stderr);
    assert!(stderr.contains("cannot open file `absent`"), "{stderr}");
}
