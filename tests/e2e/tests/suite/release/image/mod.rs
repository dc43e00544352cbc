//! Runs the programs in the root file system of the container image, without a container engine.

mod root;
mod tls;

use std::collections::BTreeMap;

use e2e::image::{write_image, write_manifests};
use e2e::{World, text};
use serde_json::Value;

use crate::support::{SIZE, ok, refused, serving};
use root::Root;

const PROGRAMS: [&str; 9] = [
    "kubectl-etcdbackup",
    "talosctl-recover-bootstrap",
    "talosctl-recover-check",
    "talosctl-recover-guide",
    "talosctl-recover-wipe",
    "talosctl-snapshot-inspect",
    "talosctl-snapshot-pull",
    "talosctl-snapshot-push",
    "talosctl-snapshot-take",
];

fn no_variables() -> BTreeMap<String, String> {
    BTreeMap::new()
}

#[test]
fn the_image_contains_only_the_suite() {
    let root = Root::build();
    for program in PROGRAMS {
        let path = format!("/usr/local/bin/{program}");
        for flag in ["--version", "-h"] {
            let run = root.run(&[&path, flag], &no_variables());
            ok(&run);
            assert!(text(&run.stdout).contains(&program.replace("kubectl-", "kubectl ")));
        }
    }
    let executables: Vec<String> = root
        .files()
        .into_iter()
        .filter(|file| !file.contains("/lib") && file.contains("bin/"))
        .collect();
    let expected: Vec<String> = ["etcdbackup"]
        .iter()
        .chain(&PROGRAMS)
        .map(|program| format!("usr/local/bin/{program}"))
        .collect();
    assert_eq!(executables, expected);
    for shell in ["bin/sh", "bin/bash", "bin/busybox"] {
        assert!(!root.files().iter().any(|file| file.ends_with(shell)));
    }
}

/// Writes the image and the manifests of a release, and returns the reference of the image and the manifests.
fn released(world: &World, name: &str) -> (String, Vec<Value>) {
    let folder = world.path(name);
    std::fs::create_dir(&folder).unwrap();
    write_image(&folder);
    let layout = write_manifests(&folder);
    root::unpack(&layout, &folder.join("manifests"));
    let image = std::fs::read_to_string(folder.join("dist/IMAGE")).unwrap();
    let objects = crate::release::manifests::build(world, &format!("{name}/manifests"));
    (image.trim().to_owned(), objects)
}

#[test]
fn the_manifests_of_a_release_pin_the_reproducible_image() {
    let world = serving();
    let [one, two] = ["one", "two"].map(|name| released(&world, name));
    assert_eq!(one, two);
    let (image, objects) = one;
    let cron_job = crate::release::manifests::only(&objects, "batch/v1", "CronJob");
    let pod = &cron_job["spec"]["jobTemplate"]["spec"]["template"]["spec"];
    assert_eq!(pod["containers"][0]["image"], image);
    assert!(image.contains("@sha256:"), "{image}");
}

/// Runs the command of our CronJob with its variables, mounts and user.
#[test]
fn the_cron_job_backs_up_in_the_image() {
    let world = serving();
    let root = Root::build();
    let front = tls::Front::start(&world, 8443, "s3.example.test", &world.s3.endpoint());
    root.trust(&front.authority);
    root.name(&front.address, "s3.example.test");
    root.mount_talosconfig(&world);
    let keys = format!(
        "[default]\naws_access_key_id = {}\naws_secret_access_key = {}\n",
        e2e::ACCESS_KEY,
        e2e::SECRET_KEY
    );
    root.put("var/run/secrets/etcdbackup/s3/credentials", &keys);
    let (command, variables) = pod(&world);
    let words: Vec<&str> = command.iter().map(String::as_str).collect();
    let before = root.files();
    ok(&root.run(&words, &variables));
    assert_eq!(root.files(), before, "the program wrote a file");
    let stored = world.s3.keys(e2e::BUCKET, "prod");
    crate::support::check_pull(&world, &stored[0], SIZE).unwrap();
    // After this exit code, the Job does not start another pod.
    let changed = |name: &str, value: &str| {
        let mut variables = variables.clone();
        variables.insert(name.to_owned(), value.to_owned());
        root.run(&words, &variables)
    };
    let unfilled = changed("ETCDBACKUP_DESTINATION", "s3://CHANGE-ME/CHANGE-ME");
    refused(
        &unfilled,
        2,
        "ETCDBACKUP_DESTINATION is still an example value",
    );
    refused(&changed("ETCDBACKUP_RECIPIENTS", ""), 2, "no recipient");
    let inside = changed("ETCDBACKUP_S3_ENDPOINT", "http://minio.storage.svc");
    let said = text(&inside.stderr);
    assert!(
        said.contains("minio.storage.svc is in the cluster that it protects"),
        "{said}"
    );
}

/// Command and variables of the CronJob, including those from its ConfigMap and from the kubelet.
fn pod(world: &World) -> (Vec<String>, BTreeMap<String, String>) {
    crate::release::manifests::fill_in(world, "https://s3.example.test:8443");
    let objects = crate::release::manifests::build(world, "talos");
    let settings = crate::release::manifests::only(&objects, "v1", "ConfigMap");
    let settings = settings["data"].as_object().unwrap().iter();
    let mut variables: BTreeMap<String, String> = settings
        .map(|(name, value)| (name.clone(), value.as_str().unwrap().to_owned()))
        .collect();
    variables.insert("KUBERNETES_SERVICE_HOST".to_owned(), "10.96.0.1".to_owned());
    let cron_job = crate::release::manifests::only(&objects, "batch/v1", "CronJob");
    let spec = &cron_job["spec"]["jobTemplate"]["spec"]["template"]["spec"];
    let container = &spec["containers"][0];
    for one in container["env"].as_array().unwrap() {
        let of = |key: &str| one[key].as_str().unwrap().to_owned();
        variables.insert(of("name"), of("value"));
    }
    let command = container["command"].as_array().unwrap();
    let command = command.iter().map(|word| word.as_str().unwrap().to_owned());
    (command.collect(), variables)
}
