//! Signatures of backups: every program refuses every forgery and accepts the genuine backup.

use std::time::{Duration, SystemTime};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use e2e::{BUCKET, World, text};
use rcgen::{KeyPair, SigningKey};
use s3_sim::{Effect, Fault, Gate, Operation};
use serde_json::Value;
use talos_sim::{Authority, Identity, Purpose, Validity};

use crate::catalogue::freshness::flip_a_bit;
use crate::support::{ok, refused};

const PLACE: &str = "s3://backups/prod";
const HOUR: Duration = Duration::from_secs(3600);
const MANIFEST: &str = "etcdbackup manifest v1\n";

/// Creates a cluster `prod` with two backups.
fn stored() -> World {
    let world = World::serving(e2e::kubernetes::fixture("small"));
    for _ in 0..2 {
        push(&world);
    }
    world
}

fn push(world: &World) {
    ok(&world.shell(&format!(
        "talosctl-snapshot-take -q | talosctl-snapshot-push -q {PLACE} -R recipients.txt"
    )));
}

/// Keys of the backups, from oldest to newest.
fn backups(world: &World) -> Vec<String> {
    let keys = world.s3.keys(BUCKET, "prod");
    keys.into_iter().filter(|key| !key.contains("/.")).collect()
}

pub(crate) fn manifest_of(key: &str) -> String {
    key.replace("prod/", "prod/.manifest/") + ".json"
}

fn object(world: &World, key: &str) -> Vec<u8> {
    world.s3.object(BUCKET, key).unwrap()
}

/// Copies a backup with its manifest and signature to another name.
fn move_backup(world: &World, from: &str, to: &str) {
    let (old, new) = (manifest_of(from), manifest_of(to));
    for (from, to) in [
        (from.to_owned(), to.to_owned()),
        (old.clone(), new.clone()),
        (old + ".sig", new + ".sig"),
    ] {
        world.s3.put(BUCKET, &to, &object(world, &from));
    }
}

/// Creates a signature file for a document.
fn signature(identity: &Identity, context: &str, document: &[u8]) -> Vec<u8> {
    let key = identity.key.replace("ED25519 PRIVATE KEY", "PRIVATE KEY");
    let key = KeyPair::from_pem(&key).unwrap();
    let signature = key.sign(&[context.as_bytes(), document].concat()).unwrap();
    let signature = BASE64_STANDARD.encode(signature);
    let lines: Vec<&str> = [signature.split_at(64).0, signature.split_at(64).1].into();
    format!(
        "{}-----BEGIN SIGNATURE-----\n{}\n-----END SIGNATURE-----\n",
        identity.certificate,
        lines.join("\n")
    )
    .into_bytes()
}

/// Replaces the signature of the newest backup's manifest.
fn sign_newest(world: &World, identity: &Identity, context: &str) {
    let manifest = manifest_of(&backups(world)[1]);
    let signed = signature(identity, context, &object(world, &manifest));
    world.s3.put(BUCKET, &(manifest + ".sig"), &signed);
}

/// Writes a signed manifest for a backup, as an attacker with the stolen identity of the pod can.
pub(crate) fn sign_as_pod(world: &World, key: &str) {
    sign_as(world, "os:etcd:backup", key);
}

/// Writes a manifest for a backup, signed by a client with this role.
pub(crate) fn sign_as(world: &World, role: &str, key: &str) {
    let known = world.s3.keys(BUCKET, "prod/.manifest").remove(0);
    let mut manifest: Value = serde_json::from_slice(&object(world, &known)).unwrap();
    std::fs::write(world.path("stored"), object(world, key)).unwrap();
    let digest = text(&world.shell("sha256sum stored").stdout);
    let (_, name) = key.rsplit_once('/').unwrap();
    manifest["object"] = name.into();
    manifest["stored"]["bytes"] = object(world, key).len().into();
    manifest["stored"]["sha256"] = digest.split_once(' ').unwrap().0.into();
    let manifest = manifest.to_string().into_bytes();
    let signer = client(world.talos.authority(), role, Validity::year());
    let signed = signature(&signer, MANIFEST, &manifest);
    world.s3.put(BUCKET, &manifest_of(key), &manifest);
    world.s3.put(BUCKET, &(manifest_of(key) + ".sig"), &signed);
}

fn client(authority: &Authority, role: &str, validity: Validity) -> Identity {
    authority.client(&[role], validity).unwrap()
}

type Forgery = fn(&World);

/// Name of each attack by somebody with write access to the store, the attack, and words of the
/// expected error.
const FORGERIES: [(&str, Forgery, &str); 13] = [
    (
        "unsigned",
        |world| {
            let manifest = manifest_of(&backups(world)[1]);
            world.s3.remove(BUCKET, &(manifest + ".sig"));
        },
        ": the backup is not signed",
    ),
    (
        "renamed",
        |world| {
            let newest = &backups(world)[1];
            move_backup(world, newest, &next_millisecond(newest));
        },
        "belongs to another backup",
    ),
    (
        "replayed",
        |world| {
            let all = backups(world);
            move_backup(world, &all[0], &all[1]);
        },
        "belongs to another backup",
    ),
    (
        "altered manifest",
        |world| {
            let manifest = manifest_of(&backups(world)[1]);
            let mut changed = object(world, &manifest);
            changed.push(b'\n');
            world.s3.put(BUCKET, &manifest, &changed);
        },
        "changed after it was signed",
    ),
    (
        "altered data",
        |world| {
            let newest = backups(world).remove(1);
            let mut changed = object(world, &newest);
            let last = changed.len() - 1;
            changed[last] ^= 1;
            world.s3.put(BUCKET, &newest, &changed);
        },
        "",
    ),
    (
        "another cluster",
        |world| {
            let authority = Authority::new().unwrap();
            let stranger = client(&authority, "os:admin", Validity::year());
            sign_newest(world, &stranger, MANIFEST);
        },
        "is not a client certificate from cluster",
    ),
    (
        "certificate of a node",
        |world| {
            let authority = world.talos.authority();
            let node = authority.client_for(&["os:admin"], Validity::year(), Purpose::Server);
            sign_newest(world, &node.unwrap(), MANIFEST);
        },
        "is not a client certificate from cluster",
    ),
    (
        "expired",
        |world| {
            let expired = client(
                world.talos.authority(),
                "os:etcd:backup",
                Validity::expired(),
            );
            sign_newest(world, &expired, MANIFEST);
        },
        "was not valid",
    ),
    (
        "not valid yet",
        |world| {
            let later = client(
                world.talos.authority(),
                "os:etcd:backup",
                Validity::not_yet(),
            );
            sign_newest(world, &later, MANIFEST);
        },
        "was not valid",
    ),
    (
        "wrong role",
        |world| {
            let reader = client(world.talos.authority(), "os:reader", Validity::year());
            sign_newest(world, &reader, MANIFEST);
        },
        "role os:reader is not allowed to sign it",
    ),
    (
        "wrong context line",
        |world| {
            let admin = client(world.talos.authority(), "os:admin", Validity::year());
            sign_newest(world, &admin, "etcdbackup verification v1\n");
        },
        "changed after it was signed",
    ),
    (
        "two certificates",
        |world| {
            let admin = client(world.talos.authority(), "os:admin", Validity::year());
            let signature = manifest_of(&backups(world)[1]) + ".sig";
            let both = [admin.certificate.as_bytes(), &object(world, &signature)].concat();
            world.s3.put(BUCKET, &signature, &both);
        },
        "signature file cannot be read",
    ),
    (
        "a certificate until the last second of the calendar",
        |world| {
            let validity = Validity {
                from: SystemTime::UNIX_EPOCH,
                until: SystemTime::UNIX_EPOCH + Duration::from_secs(253_402_207_200),
            };
            let stranger = client(&Authority::new().unwrap(), "os:admin", validity);
            sign_newest(world, &stranger, MANIFEST);
        },
        "is not a client certificate from cluster",
    ),
];

fn next_millisecond(key: &str) -> String {
    let (lead, end) = key.split_once("Z.snap").unwrap();
    let (seconds, milliseconds) = lead.rsplit_once('.').unwrap();
    let later = (milliseconds.parse::<u32>().unwrap() + 1) % 1000;
    format!("{seconds}.{later:03}Z.snap{end}")
}

/// Programs that prepare or check a restore.
const READERS: [&[&str]; 3] = [
    &[
        "talosctl-snapshot-pull",
        PLACE,
        "-i",
        "key.txt",
        "-o",
        "out",
    ],
    &["talosctl-recover-check", "snapshot", PLACE, "-i", "key.txt"],
    &[
        "talosctl-recover-wipe",
        "-n",
        "10.0.0.1",
        "--restore-from",
        PLACE,
        "-i",
        "key.txt",
        "--dry-run",
    ],
];

fn run(world: &World, command: &[&str]) -> std::process::Output {
    world.ours(command[0], &command[1..])
}

/// Tries each forgery in a store that has only genuine backups otherwise.
fn for_each_forgery(world: &World, check: impl Fn(&str, &str)) {
    let genuine: Vec<(String, Vec<u8>)> = world
        .s3
        .all_keys(BUCKET)
        .into_iter()
        .map(|key| (key.clone(), object(world, &key)))
        .collect();
    for (forgery, forge, words) in FORGERIES {
        forge(world);
        check(forgery, words);
        for key in world.s3.all_keys(BUCKET) {
            world.s3.remove(BUCKET, &key);
        }
        for (key, bytes) in &genuine {
            world.s3.put(BUCKET, key, bytes);
        }
    }
}

#[test]
fn every_reader_refuses_every_forgery() {
    let world = stored();
    ok(&run(&world, READERS[0]));
    std::fs::remove_file(world.path("out")).unwrap();
    for_each_forgery(&world, |forgery, words| {
        for reader in READERS {
            let output = run(&world, reader);
            let said = text(&output.stderr);
            assert_eq!(
                output.status.code(),
                Some(65),
                "{forgery}, {}: {said}",
                reader[0]
            );
            assert!(said.contains(words), "{forgery}, {}: {said}", reader[0]);
            assert!(!world.path("out").exists(), "{forgery}");
        }
    });
    ok(&run(&world, READERS[0]));
}

#[test]
fn list_verify_and_status_show_the_signer_and_hide_nothing() {
    let world = stored();
    let listed = || {
        let output = run(
            &world,
            &[
                "kubectl-etcdbackup",
                "list",
                PLACE,
                "--signers",
                "-o",
                "json",
            ],
        );
        ok(&output);
        let rows: Value = serde_json::from_slice(&output.stdout).unwrap();
        let rows = rows.as_array().unwrap().iter();
        rows.map(|row| row["signedBy"].as_str().unwrap().to_owned())
            .collect::<Vec<_>>()
    };
    assert_eq!(listed(), ["os:etcd:backup"; 2]);
    let verified = text(&run(&world, &["kubectl-etcdbackup", "verify", PLACE]).stdout);
    assert!(verified.contains("signed by: os:etcd:backup"), "{verified}");
    let status = text(&run(&world, &["kubectl-etcdbackup", "status", PLACE]).stdout);
    assert!(status.contains("signed by os:etcd:backup"), "{status}");
    (FORGERIES[0].1)(&world);
    assert_eq!(listed(), ["unsigned", "os:etcd:backup"]);
    let output = run(&world, &["kubectl-etcdbackup", "verify", PLACE]);
    assert_eq!(output.status.code(), Some(1));
    assert!(text(&output.stdout).contains("is not signed, but older ones are"));
    (FORGERIES[5].1)(&world);
    assert!(listed()[0].starts_with("invalid: "), "{:?}", listed());
    let output = run(&world, &["kubectl-etcdbackup", "verify", PLACE]);
    assert_eq!(output.status.code(), Some(1));
    assert!(text(&output.stdout).contains("is not a client certificate from cluster"));
}

#[test]
fn one_unsigned_backup_is_accepted_by_its_full_url() {
    let world = stored();
    (FORGERIES[0].1)(&world);
    let pull = [READERS[0], &["--allow-unsigned"]].concat();
    refused(&run(&world, &pull), 2, "needs the full URL");
    let url = format!("s3://backups/{}", backups(&world)[1]);
    let pull = ["talosctl-snapshot-pull", &url, "-i", "key.txt", "-o", "out"];
    refused(&run(&world, &pull), 65, "--allow-unsigned");
    let output = run(&world, &[&pull[..], &["--allow-unsigned"]].concat());
    ok(&output);
    assert!(text(&output.stderr).contains("accepted with `--allow-unsigned`"));
}

#[test]
fn a_missing_ca_is_reported_once() {
    let world = stored();
    (FORGERIES[0].1)(&world);
    let mut pull = world.command(e2e::programs().join("talosctl-snapshot-pull"));
    let output = pull
        .args(&READERS[0][1..])
        .env("TALOSCONFIG", "")
        .output()
        .unwrap();
    ok(&output);
    let said = text(&output.stderr);
    assert_eq!(
        said.matches("signatures are not checked").count(),
        1,
        "{said}"
    );
    // Neither damage nor a wrong path may switch off the check.
    std::fs::write(world.path("damaged"), "context: [").unwrap();
    for config in ["damaged", "missing"] {
        let mut pull = world.command(e2e::programs().join("talosctl-snapshot-pull"));
        pull.args([PLACE, "-i", "key.txt"])
            .env("TALOSCONFIG", config);
        refused(&pull.output().unwrap(), 78, config);
        let mut status = world.command(e2e::programs().join("kubectl-etcdbackup"));
        status.args(["status", PLACE]).env("TALOSCONFIG", config);
        refused(&status.output().unwrap(), 78, config);
    }
    // `--talos-ca` applies to all clusters or to a single one.
    std::fs::write(world.path("ca.pem"), world.talos.authority().pem()).unwrap();
    for ca in ["ca.pem", "prod=ca.pem"] {
        let mut pull = world.command(e2e::programs().join("talosctl-snapshot-pull"));
        pull.args([PLACE, "-i", "key.txt", "--talos-ca", ca])
            .env("TALOSCONFIG", "");
        refused(&pull.output().unwrap(), 65, ": the backup is not signed");
    }
}

/// Copies the newest backup as an administrator, who signs the copy.
fn copy_as_admin(world: &World, from: &str, more: &[&str]) -> std::process::Output {
    write_admin(world);
    let mut copy = world.command(e2e::programs().join("kubectl-etcdbackup"));
    copy.args(["copy", from, COPIES, "-i", "key.txt"])
        .args(["--talosconfig", "admin"])
        .args(more);
    copy.output().unwrap()
}

const COPIES: &str = "s3://backups/new";

/// Recipients of the original, for which a backup is only signed again, and new ones.
const RECIPIENTS: [&str; 2] = ["recipients.txt", "new-recipients.txt"];

fn with_a_new_key() -> World {
    let world = stored();
    ok(&world.shell("age-keygen -o new.txt && age-keygen -y new.txt > new-recipients.txt"));
    world
}

/// Otherwise somebody with write access to the store could have a forged backup signed.
#[test]
fn an_administrator_signs_no_forgery() {
    let world = with_a_new_key();
    for_each_forgery(&world, |forgery, words| {
        for recipients in RECIPIENTS {
            let copied = copy_as_admin(&world, PLACE, &["-R", recipients]);
            let said = text(&copied.stderr);
            assert_eq!(copied.status.code(), Some(65), "{forgery}: {said}");
            assert!(said.contains(words), "{forgery}: {said}");
            assert!(world.s3.keys(BUCKET, "new").is_empty(), "{forgery}");
            assert!(world.s3.keys(BUCKET, "new/.manifest").is_empty());
        }
    });
}

/// The store first answers with the genuine manifest, and after the check of its signature with a
/// forged one.
#[test]
fn an_administrator_signs_only_the_manifest_that_was_checked() {
    for recipients in RECIPIENTS {
        let world = with_a_new_key();
        let newest = backups(&world).remove(1);
        let manifest = manifest_of(&newest);
        let genuine = object(&world, &manifest);
        let gate = Gate::closed();
        let hold = Fault::new(Operation::GetObject, Effect::Hold(gate.clone()));
        world.s3.inject(hold.key(".json.sig").times(1));
        let copied = std::thread::scope(|scope| {
            let copy = scope.spawn(|| copy_as_admin(&world, PLACE, &["-R", recipients]));
            let begun = SystemTime::now();
            while gate.arrived() == 0 {
                assert!(
                    begun.elapsed().unwrap() < HOUR / 60,
                    "no signature was read"
                );
                std::thread::sleep(Duration::from_millis(10));
            }
            let forged = text(&genuine).replace("\"source\": \"", "\"source\": \"forged ");
            world.s3.put(BUCKET, &manifest, forged.as_bytes());
            gate.open();
            copy.join().unwrap()
        });
        ok(&copied);
        let copy = manifest.replace("prod/", "new/");
        assert!(!text(&object(&world, &copy)).contains("forged"));
        let verified = run(&world, &["kubectl-etcdbackup", "verify", COPIES]);
        ok(&verified);
        assert!(text(&verified.stdout).contains("signed by: os:admin"));
    }
}

#[test]
fn an_administrator_signs_an_unsigned_backup_by_its_full_url() {
    let world = with_a_new_key();
    let newest = backups(&world).remove(1);
    // talos-backup stores neither manifests nor signatures.
    let manifest = manifest_of(&newest);
    world.s3.remove(BUCKET, &manifest);
    world.s3.remove(BUCKET, &(manifest + ".sig"));
    let url = format!("s3://backups/{newest}");
    for recipients in RECIPIENTS {
        let copy = |from: &str, more: &[&str]| {
            copy_as_admin(&world, from, &[&["-R", recipients], more].concat())
        };
        refused(&copy(&url, &[]), 65, "--allow-unsigned");
        refused(&copy(PLACE, &["--allow-unsigned"]), 2, "needs the full URL");
        assert!(world.s3.keys(BUCKET, "new").is_empty());
        ok(&copy(&url, &["--allow-unsigned"]));
        let verified = run(&world, &["kubectl-etcdbackup", "verify", COPIES]);
        assert!(text(&verified.stdout).contains("signed by: os:admin"));
        for key in world.s3.all_keys(BUCKET) {
            if key.starts_with("new/") {
                world.s3.remove(BUCKET, &key);
            }
        }
    }
}

/// After an update, months of unsigned backups exist. The new signed backups must not cause their
/// deletion.
#[test]
fn an_update_loses_no_unsigned_backup() {
    let world = World::serving(e2e::kubernetes::fixture("small"));
    let day =
        |days: u64| jiff::Timestamp::try_from(SystemTime::now() - days as u32 * 24 * HOUR).unwrap();
    let mut old = Vec::new();
    for days in 1..=60 {
        let key = format!("prod/prod-{:.3}.snap.zst.age", day(days));
        world
            .s3
            .put_dated(BUCKET, &key, &vec![7; 1000], day(days).into());
        old.push(key);
    }
    let keep = [
        "prune",
        PLACE,
        "--keep-last",
        "3",
        "--keep-daily",
        "30",
        "-o",
        "name",
    ];
    let prune = |world: &World, config: &str| {
        let mut prune = world.command(e2e::programs().join("kubectl-etcdbackup"));
        let output = prune
            .args(keep)
            .env("TALOSCONFIG", config)
            .output()
            .unwrap();
        let deleted = text(&output.stdout);
        deleted.lines().map(str::to_owned).collect::<Vec<_>>()
    };
    let before = prune(&world, "");
    assert_eq!(before.len(), 30);
    for _ in 0..5 {
        push(&world);
    }
    let talosconfig = world.path("talosconfig").display().to_string();
    assert_eq!(prune(&world, &talosconfig), before);
}

/// Writes the talosconfig `several`, with an administrator of `prod` and of another cluster, `lab`, and a
/// context of Omni.
fn write_several(world: &World, current: &str) {
    let prod = world.talos.talosconfig(&["os:admin"]).unwrap();
    let (mut lab, authority) = (prod.clone(), Authority::new().unwrap());
    lab.context = "lab".to_owned();
    lab.authority = authority.pem();
    lab.identity = client(&authority, "os:admin", Validity::year());
    let contexts =
        [prod, lab].map(|one| one.render().split_once("contexts:\n").unwrap().1.to_owned());
    let omni = "    omni: {endpoints: [omni.invalid], auth: {siderov1: {identity: a@b}}}\n";
    let config = format!("context: {current}\ncontexts:\n{}{omni}", contexts.concat());
    std::fs::write(world.path("several"), config).unwrap();
}

/// Runs a command of the kubectl plugin with a talosconfig, or without one if its name is empty.
fn with_config(world: &World, config: &str, arguments: &str) -> std::process::Output {
    world.shell(&format!(
        "TALOSCONFIG={config} kubectl etcdbackup {arguments}"
    ))
}

fn write_admin(world: &World) {
    let admin = world.talos.talosconfig(&["os:admin"]).unwrap();
    admin.write(&world.path("admin")).unwrap();
}

fn everything(world: &World) -> Vec<(Vec<u8>, String)> {
    let keys = world.s3.all_keys(BUCKET).into_iter();
    keys.map(|key| (object(world, &key), key)).collect()
}

fn deny(world: &World, key: &str) {
    let denied = Effect::Status(403, "AccessDenied".to_owned());
    world
        .s3
        .inject(Fault::new(Operation::GetObject, denied).key(key));
}

/// Checks the exit code, and that stdout or stderr contains `words`, wherever its lines are broken.
fn says(output: &std::process::Output, exit: i32, words: &str) {
    let said = text(&output.stdout) + &text(&output.stderr);
    let said = said.split_whitespace().collect::<Vec<_>>().join(" ");
    assert_eq!(output.status.code(), Some(exit), "{said}");
    assert!(said.contains(words), "`{words}` is not in: {said}");
}

#[test]
fn the_context_of_another_cluster_signs_nothing() {
    let world = with_a_new_key();
    write_several(&world, "lab");
    let run = |arguments: &str| with_config(&world, "several", arguments);
    ok(&run(&format!("verify {PLACE} --talos-context prod")));
    ok(&world.shell("talosctl-snapshot-take -q -o db.snapshot"));
    let before = everything(&world);
    for copy in [
        format!("copy {PLACE} {PLACE} -R recipients.txt --all"),
        format!("copy {PLACE} {COPIES} -i key.txt -R new-recipients.txt"),
        format!("now --direct {PLACE} -R recipients.txt --cluster-name prod"),
    ] {
        refused(&run(&copy), 77, "`--talos-context prod`");
    }
    let push = format!(
        "TALOSCONFIG=several talosctl-snapshot-push -f db.snapshot {PLACE} -R recipients.txt --cluster-name prod"
    );
    refused(&world.shell(&push), 77, "`--context prod`");
    says(
        &run(&format!("verify {PLACE}")),
        0,
        "`--talos-context prod`",
    );
    assert!(everything(&world) == before);
    ok(&world.shell(&format!("{push} --context prod")));
}

#[test]
fn a_context_of_omni_does_not_switch_off_the_cas_of_other_contexts() {
    let world = stored();
    write_several(&world, "omni");
    let pull = |place: &str| {
        world.shell(&format!(
            "TALOSCONFIG=several talosctl-snapshot-pull {place} -i key.txt > db"
        ))
    };
    ok(&pull(PLACE));
    (FORGERIES[0].1)(&world);
    refused(&pull(PLACE), 65, "the backup is not signed");
    ok(&world.shell("talosctl-snapshot-take -q | talosctl-snapshot-push -q s3://backups/omni -R recipients.txt --cluster-name omni"));
    says(&pull("s3://backups/omni"), 0, "signatures are not checked");
    let verified = with_config(&world, "several", "verify s3://backups/omni");
    says(&verified, 0, "good: ");
}

#[test]
fn without_the_ca_prune_warns_and_junk_displaces_no_signed_backup() {
    let world = stored();
    for number in 1..=2 {
        let time = jiff::Timestamp::now() + jiff::SignedDuration::from_millis(number);
        let key = format!("prod/prod-{time:.3}.snap.zst.age");
        world.s3.put(BUCKET, &key, &[7; 1000]);
    }
    write_several(&world, "omni");
    ok(&world
        .shell("sed 's/^context: omni/context: lab/; s/^    prod:/    other:/' several > lab"));
    let all = backups(&world);
    let prune = format!("prune {PLACE} --keep-last 1 --min-keep 0 -o name");
    for (config, warns) in [("", true), ("lab", true), ("several", false)] {
        let output = with_config(&world, config, &prune);
        ok(&output);
        let deleted = text(&output.stdout);
        assert_eq!(deleted.lines().count(), 2, "{config}: {deleted}");
        assert!(!deleted.contains(&all[1]), "{config}: {deleted}");
        let said = text(&output.stderr);
        assert_eq!(said.contains("cannot check signatures"), warns, "{said}");
    }
}

#[test]
fn a_damaged_signed_backup_stops_prune_even_if_records_cannot_be_read() {
    let world = stored();
    ok(&with_config(
        &world,
        "talosconfig",
        &format!("verify {PLACE} --all"),
    ));
    world.s3.put(BUCKET, &backups(&world)[1], &[7; 1000]);
    deny(&world, ".verified/");
    let prune = format!("prune {PLACE} --keep-last 1");
    says(
        &with_config(&world, "talosconfig", &prune),
        1,
        "no backup of cluster `prod` is deleted",
    );
}

/// Otherwise a thief with an expired identity of the pod could have a forged backup signed.
#[test]
fn an_administrator_signs_a_late_backup_only_by_its_full_url() {
    let world = with_a_new_key();
    for key in backups(&world) {
        let late = SystemTime::now() + 48 * HOUR;
        world
            .s3
            .put_dated(BUCKET, &key, &object(&world, &key), late);
    }
    for recipients in RECIPIENTS {
        let copied = copy_as_admin(&world, PLACE, &["-R", recipients, "--all"]);
        refused(&copied, 65, "specify its full URL");
        assert!(world.s3.keys(BUCKET, "new").is_empty());
    }
    let copied = world.shell(&format!(
        "kubectl etcdbackup list {PLACE} -o name | xargs -I URL kubectl etcdbackup copy URL {COPIES} -R recipients.txt --talosconfig admin"
    ));
    says(&copied, 0, "after the time in its name");
    assert_eq!(world.s3.keys(BUCKET, "new").len(), 2);
}

/// Stores junk at `key`, with a manifest of the pod that names the recipients of the other backups.
fn store_junk_as_pod(world: &World, key: &str) {
    let junk = [&b"age-encryption.org/v1\n"[..], &[7; 1000]].concat();
    world.s3.put(BUCKET, key, &junk);
    sign_as_pod(world, key);
}

#[test]
fn an_administrator_signs_nothing_that_is_known_to_be_junk() {
    let world = with_a_new_key();
    store_junk_as_pod(&world, &backups(&world)[1]);
    let decrypted = copy_as_admin(&world, PLACE, &["-R", "recipients.txt"]);
    refused(&decrypted, 65, "prod/prod-");
    let run = |arguments: String| with_config(&world, "admin", &arguments);
    says(
        &run(format!("verify {PLACE} --deep -i key.txt")),
        65,
        "failed: ",
    );
    let without_key = run(format!("copy {PLACE} {COPIES} -R recipients.txt"));
    refused(&without_key, 65, "failed its last verification");
    assert!(world.s3.keys(BUCKET, "new").is_empty());
}

#[test]
fn an_existing_copy_counts_only_if_an_administrator_signed_it() {
    let world = with_a_new_key();
    let copy = |from: &str| copy_as_admin(&world, from, &["-R", RECIPIENTS[1], "--allow-unsigned"]);
    ok(&copy(PLACE));
    let newest = backups(&world).remove(1);
    let manifest = manifest_of(&newest).replace("prod/", "new/");
    let signature_key = format!("{manifest}.sig");
    let pod = client(world.talos.authority(), "os:etcd:backup", Validity::year());
    let by_pod = signature(&pod, MANIFEST, &object(&world, &manifest));
    world.s3.put(BUCKET, &signature_key, &by_pod);
    refused(&copy(PLACE), 65, "is not signed by os:admin");
    // An interrupted copy has neither file.
    world.s3.remove(BUCKET, &manifest);
    world.s3.remove(BUCKET, &signature_key);
    refused(&copy(PLACE), 65, "delete this file and copy again");
    world.s3.remove(BUCKET, &newest.replace("prod/", "new/"));
    ok(&copy(PLACE));
    // Without a signature, the original is decrypted for the comparison.
    (FORGERIES[0].1)(&world);
    says(&copy(&format!("s3://backups/{newest}")), 0, "already there");
}

#[test]
fn a_plain_copy_keeps_the_valid_signature() {
    let world = stored();
    let copy = |config: &str| with_config(&world, config, &format!("copy {PLACE} {COPIES}"));
    ok(&copy(""));
    let manifest = manifest_of(&backups(&world)[1]).replace("prod/", "new/");
    let before = everything(&world);
    for (key, junk) in [(format!("{manifest}.sig"), "junk"), (manifest, "")] {
        world.s3.put(BUCKET, &key, junk.as_bytes());
        refused(&copy(""), 65, "another manifest or signature");
        ok(&copy("talosconfig"));
        assert!(everything(&world) == before, "{key}");
    }
    ok(&copy_as_admin(&world, PLACE, &["-R", "recipients.txt"]));
    let signed_again = everything(&world);
    ok(&copy("talosconfig"));
    assert!(everything(&world) == signed_again);
}

#[test]
fn the_audit_of_recipients_notices_another_size_than_the_signed_one() {
    let world = stored();
    let newest = backups(&world).remove(1);
    world
        .s3
        .put(BUCKET, &newest, &object(&world, &newest)[..1000]);
    let audit = with_config(
        &world,
        "talosconfig",
        &format!("verify {PLACE} -R recipients.txt"),
    );
    says(&audit, 1, "it has 1000 bytes, but the signed backup has");
    assert!(!text(&audit.stdout).contains("signed by"));
}

#[test]
fn a_file_that_cannot_be_read_does_not_make_a_backup_good() {
    let world = stored();
    write_admin(&world);
    let run = |command: &str| with_config(&world, "admin", &format!("{command} {PLACE}"));
    let [oldest, newest] = [0, 1].map(|index| manifest_of(&backups(&world)[index]));
    deny(&world, &oldest);
    says(&run("verify"), 0, "signed by: os:etcd:backup");
    (FORGERIES[0].1)(&world);
    says(&run("verify"), 1, "older ones cannot be checked");
    world.s3.clear_faults();
    // A store that fails is not asked for one backup after the other.
    let failing = Fault::new(
        Operation::GetObject,
        Effect::Status(500, "InternalError".to_owned()),
    );
    world.s3.inject(failing.key(&oldest));
    let verify = format!("AWS_MAX_ATTEMPTS=1 kubectl etcdbackup verify {PLACE}");
    refused(&world.shell(&verify), 69, "InternalError");
    world.s3.clear_faults();
    deny(&world, &newest);
    let status: Value = serde_json::from_slice(&run("status -o json").stdout).unwrap();
    assert!(status["warnings"].to_string().contains(&newest), "{status}");
}

#[test]
fn a_quick_verification_does_not_clear_a_deep_failure() {
    let world = with_a_new_key();
    write_admin(&world);
    let verify = |more: &str| with_config(&world, "admin", &format!("verify {PLACE} {more}"));
    // Its manifest matches, so only a deep verification finds the damage.
    let key = backups(&world).pop().unwrap();
    let intact = object(&world, &key);
    flip_a_bit(&world, &key);
    sign_as_pod(&world, &key);
    says(&verify("--deep -i key.txt"), 65, "failed: ");
    let before = everything(&world);
    for shallower in ["", "--no-record", "--deep -i new.txt"] {
        says(&verify(shallower), 65, "an earlier result (deep) counts");
        assert!(everything(&world) == before, "{shallower}");
    }
    world.s3.put(BUCKET, &key, &intact);
    sign_as_pod(&world, &key);
    ok(&verify("--deep -i key.txt"));
    ok(&verify(""));
}
