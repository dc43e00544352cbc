//! `kubectl etcdbackup configs`: machine configs stored next to the backups.

use std::os::unix::fs::PermissionsExt;
use std::process::Output;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use e2e::golden::{compare, replaced};
use e2e::terminal::Terminal;
use e2e::{ACCESS_KEY, BUCKET, SECRET_KEY, World, secrets, text};
use s3_sim::{Effect, Fault, Operation, Policy};
use serde_json::Value;
use talos_sim::Simulator;

use crate::support::{SIZE, backed_up, code, ok, refused, sample};

const PLACE: &str = "s3://backups/prod";

/// A short machine config like those of Talos 1.13. Its secrets are planted, so no program may
/// print them.
pub(crate) fn config(world: &World, node: usize) -> String {
    let ca = world.talos.authority().identity().unwrap();
    let config = format!(
        "version: v1alpha1\nmachine:\n  type: controlplane\n  token: planted.machine-token-of-all-nodes\n  ca:\n    crt: {}\n    key: {}\n  network:\n    hostname: cp-{}\n  kubelet:\n    image: ghcr.io/siderolabs/kubelet:v1.36.3\ncluster:\n  clusterName: sim\n  secret: planted-cluster-secret-0123456789\n  secretboxEncryptionSecret: planted-secretbox-0123456789abcdef\n",
        BASE64_STANDARD.encode(&ca.certificate),
        BASE64_STANDARD.encode(&ca.key),
        node + 1
    );
    secrets::plant_machine_config(&config);
    config
}

/// Creates a world with three control plane nodes, each with its own config, and an administrator's
/// talosconfig.
pub(crate) fn world() -> World {
    let talos = Simulator::builder()
        .workers(1)
        .snapshot_bytes(sample(SIZE))
        .start();
    let world = World::around(talos.unwrap());
    (0..3).for_each(|node| world.talos.set_machine_config(node, &config(&world, node)));
    as_role(&world, "os:admin");
    world
}

pub(crate) fn as_role(world: &World, role: &str) {
    let config = world.talos.talosconfig(&[role]).unwrap();
    config.write(&world.path("talosconfig")).unwrap();
}

fn configs(world: &World, verb: &str, more: &[&str]) -> Output {
    world.ours("kubectl-etcdbackup", &[&["configs", verb], more].concat())
}

fn save(world: &World, more: &[&str]) -> Output {
    let given = [&[PLACE, "-R", "recipients.txt"], more].concat();
    configs(world, "save", &given)
}

fn get(world: &World, more: &[&str]) -> Output {
    configs(world, "get", &[&[PLACE, "-i", "key.txt"], more].concat())
}

fn saved(world: &World) -> Vec<String> {
    let mut keys = world.s3.all_keys(BUCKET);
    keys.retain(|key| key.starts_with("prod/.configs/") && !key.ends_with(".sig"));
    keys
}

fn json(output: &Output) -> Value {
    let shown = text(&output.stdout);
    serde_json::from_str(&shown).unwrap_or_else(|error| panic!("{error}: {shown}"))
}

#[test]
fn saved_configs_are_returned_byte_for_byte() {
    let world = world();
    std::fs::create_dir(world.path("nas")).unwrap();
    let nas = format!("file://{}", world.path("nas").display());
    let first = save(&world, &[&nas]);
    ok(&first);
    let urls = text(&first.stdout);
    assert_eq!(urls.lines().count(), 6, "{urls}");
    assert_eq!(saved(&world).len(), 3);
    for node in 0..3 {
        let name = format!("cp-{}", node + 1);
        let key = &saved(&world)[node];
        let address = world.talos.address(node);
        let start = format!("prod/.configs/sim/{name}_{address}-20");
        assert!(key.starts_with(&start), "{key}");
        assert!(urls.contains(&format!("s3://{BUCKET}/{key}\n")), "{urls}");
        // Our program finds it by host name and by address, in both destinations.
        for (place, node_name) in [(PLACE, &name), (nas.as_str(), &address)] {
            let got = ["get", place, "--node", node_name, "-i", "key.txt"];
            let file = ["-o", "got.yaml", "--force"];
            let got = world.ours(
                "kubectl-etcdbackup",
                &[&["configs"], &got[..], &file].concat(),
            );
            ok(&got);
            let read = std::fs::read_to_string(world.path("got.yaml")).unwrap();
            assert_eq!(read, config(&world, node), "{place} {node_name}");
        }
        // age can decrypt it as well.
        std::fs::write(world.path("o.age"), world.s3.object(BUCKET, key).unwrap()).unwrap();
        let opened = world.shell("age -d -i key.txt o.age > opened.yaml");
        assert!(opened.status.success(), "{}", text(&opened.stderr));
        let read = std::fs::read_to_string(world.path("opened.yaml")).unwrap();
        assert_eq!(read, config(&world, node));
    }
    // Everything is stored encrypted.
    for key in saved(&world) {
        let bytes = world.s3.object(BUCKET, &key).unwrap();
        assert!(bytes.starts_with(b"age-encryption.org/v1"));
        secrets::assert_none(&key, &bytes);
    }
}

#[test]
fn unchanged_configs_are_not_saved_again() {
    let world = world();
    ok(&save(&world, &[]));
    let first = saved(&world);
    world.s3.clear_requests();
    let again = save(&world, &[]);
    ok(&again);
    assert!(
        text(&again.stderr).contains("cp-2: unchanged"),
        "{}",
        text(&again.stderr)
    );
    assert_eq!(text(&again.stdout).lines().count(), 3);
    let asked: Vec<Operation> = world
        .s3
        .requests()
        .iter()
        .map(|one| one.operation)
        .collect();
    assert!(!asked.contains(&Operation::PutObject), "{asked:?}");
    assert_eq!(saved(&world), first);

    let changed = config(&world, 1).replace("v1.36.3", "v1.36.4");
    world.talos.set_machine_config(1, &changed);
    let receipt = save(&world, &["-o", "json"]);
    ok(&receipt);
    let receipt = json(&receipt);
    let stored: Vec<bool> = receipt["configs"]
        .as_array()
        .unwrap()
        .iter()
        .map(|one| one["stored"].as_bool().unwrap())
        .collect();
    assert_eq!(stored, [false, true, false], "{receipt}");
    assert_eq!(saved(&world).len(), 4);
    ok(&get(&world, &["--node", "cp-2", "-o", "new.yaml"]));
    let read = |name: &str| std::fs::read_to_string(world.path(name)).unwrap();
    assert_eq!(read("new.yaml"), changed);
    // `--at` returns the older version.
    let at = &receipt["configs"][0]["takenAt"];
    ok(&get(
        &world,
        &[
            "--node",
            "cp-2",
            "--at",
            at.as_str().unwrap(),
            "-o",
            "old.yaml",
        ],
    ));
    assert_eq!(read("old.yaml"), config(&world, 1));
    // With another recipient, unchanged configs are saved again for the new key.
    ok(&world.shell("age-keygen -o other.txt 2> /dev/null"));
    let rekeyed = world
        .shell("kubectl-etcdbackup configs save s3://backups/prod -r $(age-keygen -y other.txt)");
    assert!(rekeyed.status.success(), "{}", text(&rekeyed.stderr));
    assert_eq!(saved(&world).len(), 7);
}

#[test]
fn config_files_are_private_and_replaced_only_on_request() {
    let world = world();
    ok(&save(&world, &[]));
    let node = ["--node", "cp-1", "-o", "cp-1.yaml"];
    ok(&get(&world, &node));
    let mode = std::fs::metadata(world.path("cp-1.yaml"))
        .unwrap()
        .permissions()
        .mode();
    assert_eq!(mode & 0o777, 0o600);
    refused(&get(&world, &node), 74, "exists");
    ok(&get(&world, &[&node[..], &["--force"]].concat()));
    let parts = std::fs::read_dir(world.folder.path()).unwrap().flatten();
    let parts = parts.filter(|entry| entry.file_name().to_string_lossy().ends_with(".part"));
    assert_eq!(parts.count(), 0);
    let mut by_variables = world.command(e2e::programs().join("kubectl-etcdbackup"));
    let get = ["configs", "get", "--node", "cp-1", "-o", "v.yaml"];
    by_variables.args(get).envs(
        [("DESTINATION", PLACE), ("IDENTITY", "key.txt")]
            .map(|(name, value)| (format!("ETCDBACKUP_{name}"), value)),
    );
    ok(&by_variables.output().unwrap());
    let piped = world.shell(
        "kubectl-etcdbackup configs get s3://backups/prod --node cp-1 -i key.txt > piped.yaml",
    );
    assert!(piped.status.success(), "{}", text(&piped.stderr));
    let read = std::fs::read_to_string(world.path("piped.yaml")).unwrap();
    assert_eq!(read, config(&world, 0));
    let shown = ["configs", "get", PLACE, "--node", "cp-1", "-i", "key.txt"];
    let (status, shown) = Terminal::start(&world, "kubectl-etcdbackup", &shown).end();
    assert_eq!(status.code(), Some(2), "{shown}");
    assert!(
        shown.contains("contains every key of the cluster"),
        "{shown}"
    );
    secrets::assert_none("the terminal", shown.as_bytes());
}

#[test]
fn exit_codes_distinguish_the_causes() {
    let world = world();
    refused(
        &get(&world, &["--node", "cp-1", "-o", "x"]),
        1,
        "no machine config of node cp-1",
    );
    refused(&configs(&world, "save", &[PLACE]), 2, "no recipient");
    refused(
        &configs(&world, "save", &["-R", "recipients.txt"]),
        2,
        "no destination",
    );
    as_role(&world, "os:reader");
    let reader = save(&world, &[]);
    refused(&reader, 77, "not authorized");
    assert!(
        text(&reader.stderr).contains("os:admin"),
        "{}",
        text(&reader.stderr)
    );
    assert_eq!(saved(&world), [""; 0]);
    as_role(&world, "os:admin");
    let worker = save(&world, &["--nodes", &world.talos.address(3)]);
    refused(&worker, 78, "no control plane");
    ok(&save(&world, &[]));
    refused(&get(&world, &["--node", "cp-9", "-o", "x"]), 1, "cp-9");
    let early = ["--node", "cp-1", "--at", "2020-01-01T00:00:00Z", "-o", "x"];
    refused(&get(&world, &early), 1, "or earlier");
    refused(
        &get(&world, &["--node", "cp-1", "--at", "soon", "-o", "x"]),
        2,
        "soon",
    );
    let no_key = ["--node", "cp-1", PLACE, "-o", "x"];
    refused(&configs(&world, "get", &no_key), 78, "no identity");
    ok(&world.shell("age-keygen -o other.txt 2> /dev/null"));
    let other = configs(&world, "get", &[&no_key[..], &["-i", "other.txt"]].concat());
    refused(&other, 65, "none of the identities");
    // With two stored configs swapped, both decrypt but neither matches its name.
    let keys = saved(&world);
    let bytes = world.s3.object(BUCKET, &keys[1]).unwrap();
    world.s3.put(BUCKET, &keys[0], &bytes);
    let node = ["--node", "cp-1", "-o", "x"];
    refused(&get(&world, &node), 65, "changed after it was signed");
    let unsigned = [&node[..], &["--allow-unsigned"]].concat();
    refused(
        &get(&world, &unsigned),
        65,
        "does not match the fingerprint",
    );
    world.s3.put(BUCKET, &keys[0], &bytes[..bytes.len() - 1]);
    refused(&get(&world, &unsigned), 65, "damaged");
    assert!(!world.path("x").exists() && !world.path("x.part").exists());
}

#[test]
fn a_failing_node_does_not_stop_the_others() {
    let world = world();
    world.talos.take_down(1).unwrap();
    let nowhere = format!("file://{}/not/there", world.folder.path().display());
    let output = save(&world, &[&nowhere]);
    assert_eq!(code(&output), 69, "{}", text(&output.stderr));
    assert_eq!(text(&output.stdout).lines().count(), 2);
    let names: Vec<String> = saved(&world)
        .iter()
        .map(|key| key.split(['/', '_']).nth(3).unwrap().to_owned())
        .collect();
    assert_eq!(names, ["cp-1", "cp-3"]);
    // A write-only key cannot compare, so everything is saved again.
    world.talos.clear_faults().unwrap();
    world.s3.allow(ACCESS_KEY, SECRET_KEY, Policy::write_only());
    let output = save(&world, &[]);
    ok(&output);
    assert!(
        text(&output.stderr).contains("saved again"),
        "{}",
        text(&output.stderr)
    );
    assert_eq!(saved(&world).len(), 5);
    // `--nodes` limits the command to one node.
    let one = save(&world, &["--nodes", &world.talos.address(2)]);
    ok(&one);
    assert_eq!(text(&one.stdout).lines().count(), 1);
}

/// Replaces the addresses of nodes in object names by numbers.
pub(crate) fn numbered(world: &World, shown: &str) -> String {
    // Each world has its own Talos CA, so fingerprints differ. Names end in
    // `-FINGERPRINT-RECIPIENTS.yaml.age`.
    let shown = saved(world).iter().fold(shown.to_owned(), |shown, key| {
        let fingerprint = key.rsplit('-').nth(1).unwrap();
        shown.replace(fingerprint, "0123456789abcdef")
    });
    let nodes = world.talos.nodes().into_iter().enumerate();
    nodes.fold(shown, |shown, (place, node)| {
        shown.replace(
            &format!("_{}-", node.address),
            &format!("_$NODE{}-", place + 1),
        )
    })
}

/// Replaces everything that differs between runs.
fn steady(world: &World, shown: &str) -> String {
    let shown = numbered(world, shown);
    let shown = e2e::golden::filtered(world, &shown);
    let shown = replaced(&shown, r"\b\d+[smh]\b", "$$AGE");
    // age adds a random stanza of random length to the header.
    let shown = replaced(&shown, r"\b[\d.]+ (Ki)?B\b", "$$SIZE");
    let shown = replaced(&shown, r#"(size"?): \d+"#, "$1: 0");
    let shown = replaced(&shown, r"-\d{4}-\d\d-\d\dT[0-9:.]+Z-", "-$$TIME-");
    let shown = replaced(&shown, r"\b[0-9a-f]{8}(\.yaml\.age|\b)", "$$RECIPIENTS$1");
    // YAML quotes values that look like numbers.
    let shown = replaced(&shown, r#"sealedFor: "(\$\w+)""#, "sealedFor: $1");
    let shown = replaced(&shown, r#" fingerprint: "(\w+)""#, " fingerprint: $1");
    replaced(&shown, r"(\S) {2,}", "$1   ")
}

#[test]
fn config_listings_match_the_goldens() {
    let world = world();
    let empty = configs(&world, "list", &[PLACE]);
    ok(&empty);
    assert_eq!(text(&empty.stdout), "");
    assert!(text(&empty.stderr).contains("no machine configs are saved"));
    ok(&save(&world, &[]));
    for form in ["table", "wide", "json", "yaml", "name"] {
        let list = configs(&world, "list", &[PLACE, "-o", form]);
        ok(&list);
        let mut shown = steady(&world, &text(&list.stdout));
        if form == "json" {
            let sorted = |value: &Value| value["node"].to_string();
            let mut values: Vec<Value> = serde_json::from_str(&shown).unwrap();
            values.sort_by_key(sorted);
            shown = serde_json::to_string_pretty(&values).unwrap() + "\n";
        }
        compare(&format!("configs/{form}.txt"), &shown);
    }
}

#[test]
fn a_pod_identity_reads_no_machine_configs() {
    let world = world();
    as_role(&world, "os:etcd:backup");
    refused(&save(&world, &[]), 77, "os:admin");
    assert!(saved(&world).is_empty());
}

#[test]
fn machine_configs_are_not_listed_as_backups() {
    let world = world();
    ok(&save(&world, &[]));
    let list = world.ours("kubectl-etcdbackup", &["list", PLACE, "-o", "name"]);
    assert_eq!((code(&list), text(&list.stdout).as_str()), (1, ""));
    let pull = ["talosctl-snapshot-pull", PLACE, "-i", "key.txt", "-o", "b"];
    refused(&world.ours(pull[0], &pull[1..]), 1, "no backup found");
    let verify = world.ours("kubectl-etcdbackup", &["verify", PLACE]);
    refused(&verify, 1, "no backup found");
    ok(&backed_up(&world, &[PLACE], &[]));
    ok(&world.ours(pull[0], &pull[1..]));
}

#[test]
fn verbose_output_of_configs_has_no_secrets() {
    let world = world();
    for (verb, more) in [
        ("save", &["-R", "recipients.txt"][..]),
        ("list", &[]),
        ("get", &["--node", "cp-1", "-i", "key.txt", "-o", "a"]),
        (
            "get",
            &["--node", "cp-1", "-i", "key.txt", "-o", "/dev/full"],
        ),
        ("save", &["--no-encrypt"]),
    ] {
        for format in ["text", "json"] {
            let mut command = world.command(e2e::programs().join("kubectl-etcdbackup"));
            let output = command
                .args(["configs", verb, PLACE, "-vv"])
                .args(more)
                .args((verb == "get" && more[5] == "a").then_some("--force"))
                .env("ETCDBACKUP_LOG_FORMAT", format)
                .output()
                .unwrap();
            // `Run` has already searched the output for secrets.
            assert!(!output.stderr.is_empty(), "{verb}");
            assert!(
                output.status.success() || more.contains(&"/dev/full"),
                "{verb}: {}",
                text(&output.stderr)
            );
        }
    }
}

/// Recipients are public, so somebody who can only write to the store can encrypt a config.
#[test]
fn a_config_that_no_administrator_signed_is_refused() {
    let world = world();
    ok(&save(&world, &[]));
    world
        .s3
        .remove(BUCKET, &format!("{}.sig", saved(&world)[0]));
    let node = ["--node", "cp-1", "-o", "x"];
    refused(&get(&world, &node), 65, "the machine config is not signed");
    let mut without = world.command(e2e::programs().join("kubectl-etcdbackup"));
    without.args(["configs", "get", PLACE, "-i", "key.txt"]);
    let absent = without.args(node).env("TALOSCONFIG", "").output();
    refused(&absent.unwrap(), 78, "`--allow-unsigned`");
    assert!(!world.path("x").exists());
    let allowed = get(&world, &[&node[..], &["--allow-unsigned"]].concat());
    ok(&allowed);
    let said = text(&allowed.stderr);
    assert!(said.contains("unsigned; accepted with"), "{said}");
}

/// Later runs do not save an existing config again, so it must never lack its signature.
#[test]
fn a_config_is_not_saved_before_its_signature() {
    let world = world();
    let denied = Effect::Status(403, "AccessDenied".to_owned());
    let fault = Fault::new(Operation::PutObject, denied).key(".sig");
    world.s3.inject(fault);
    refused(&save(&world, &[]), 77, "AccessDenied");
    assert!(saved(&world).is_empty());
    world.s3.clear_faults();
    ok(&save(&world, &[]));
    ok(&get(&world, &["--node", "cp-1", "-o", "x"]));
}

#[test]
fn an_unencrypted_config_is_refused() {
    let world = world();
    ok(&save(&world, &[]));
    let forged = config(&world, 0) + "# forged\n";
    std::fs::write(world.path("forged"), &forged).unwrap();
    let digest = text(&world.shell("sha256sum forged").stdout);
    let soon = jiff::Timestamp::now() + jiff::SignedDuration::from_mins(3);
    let key = format!(
        "prod/.configs/sim/cp-1_{}-{soon:.3}-{}.yaml",
        world.talos.address(0),
        &digest[..16]
    );
    world.s3.put(BUCKET, &key, forged.as_bytes());
    let node = ["--node", "cp-1", "-o", "x", "--allow-unsigned"];
    refused(&get(&world, &node), 65, "not encrypted");
    let allowed = [&node[..], &["--allow-unencrypted"]].concat();
    ok(&get(&world, &allowed));
    let read = std::fs::read_to_string(world.path("x")).unwrap();
    assert_eq!(read, forged);
}
