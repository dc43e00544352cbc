//! `now` in a cluster starts a Job from the CronJob. The simulated kubelet runs our program as its
//! container.

mod foreign_endpoint;
mod obstacles;
mod reports;
mod trouble;

use std::process::Output;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use e2e::{ACCESS_KEY, BUCKET, Run, SECRET_KEY, World, text};
use kube_sim::{ADMIN_GROUP, KubeSim, Runner};
use serde_json::{Value, json};

use crate::support::{code, ok, refused, serving};

pub(crate) const NAMESPACE: &str = "etcdbackup";
const CRON_JOB: (&str, &str) = (NAMESPACE, "etcdbackup");
const CRON_JOBS: &str = "cronjobs.batch";
const JOBS: &str = "jobs.batch";

/// A cluster, with or without the CronJob installed.
pub(crate) struct Cluster {
    pub(crate) world: World,
    pub(crate) kubernetes: KubeSim,
}

fn fixture() -> Vec<u8> {
    let packed = e2e::repository().join("tests/fixtures/after.snap.zst");
    zstd::decode_all(&*std::fs::read(packed).unwrap()).unwrap()
}

/// Creates a cluster without a CronJob, whose kubeconfig is in kubectl's default location.
pub(crate) fn empty() -> Cluster {
    around(serving())
}

fn around(world: World) -> Cluster {
    let addresses: Vec<_> = world.talos.nodes()[..1]
        .iter()
        .map(|node| node.address)
        .collect();
    let kubernetes = KubeSim::start(&fixture(), &addresses).unwrap();
    let kubeconfig = kubernetes.kubeconfig_to_server(&[ADMIN_GROUP]).unwrap();
    let keys = kubeconfig.lines();
    keys.filter_map(|line| line.trim().strip_prefix("client-key-data: "))
        .for_each(e2e::secrets::plant);
    std::fs::create_dir(world.path(".kube")).unwrap();
    std::fs::write(world.path(".kube/config"), kubeconfig).unwrap();
    kubernetes.run_jobs(Runner {
        program: e2e::programs().join("kubectl-etcdbackup"),
        environment: vec![
            (
                "TALOSCONFIG".to_owned(),
                world.path("talosconfig").display().to_string(),
            ),
            (
                "AWS_ENDPOINT_URL_S3".to_owned(),
                e2e::S3Server::endpoint(&world.s3),
            ),
            ("AWS_EC2_METADATA_DISABLED".to_owned(), "true".to_owned()),
        ],
        mounts: vec![(
            "/var/run/secrets/etcdbackup/s3".to_owned(),
            world.folder.path().to_owned(),
        )],
    });
    Cluster { world, kubernetes }
}

/// Creates a cluster with the CronJob, its ConfigMap and its Secret.
pub(crate) fn installed() -> Cluster {
    installed_around(serving())
}

pub(crate) fn installed_around(world: World) -> Cluster {
    let cluster = around(world);
    let recipients = std::fs::read_to_string(cluster.world.path("recipients.txt")).unwrap();
    let settings = json!({"kind": "ConfigMap", "metadata": {}, "data": {
        "ETCDBACKUP_DESTINATION": format!("s3://{BUCKET}/prod"),
        "ETCDBACKUP_RECIPIENTS": recipients.trim(),
        "ETCDBACKUP_CLUSTER_NAME": "prod",
    }});
    let packed = |text: &str| BASE64_STANDARD.encode(text);
    let secret = json!({"kind": "Secret", "metadata": {}, "data": {
        "AWS_ACCESS_KEY_ID": packed(ACCESS_KEY), "AWS_SECRET_ACCESS_KEY": packed(SECRET_KEY),
    }});
    let kubernetes = &cluster.kubernetes;
    kubernetes.put("configmaps", CRON_JOB, settings);
    kubernetes.put("secrets", (NAMESPACE, "etcdbackup-s3"), secret);
    kubernetes.put(CRON_JOBS, CRON_JOB, cron_job());
    cluster
}

fn cron_job() -> Value {
    let container = json!({
        "name": "etcdbackup", "image": "registry.example/etcdbackup:1",
        "args": ["now", "--direct", "-o", "name"],
        "env": [{"name": "ETCDBACKUP_REPORT_FILE", "value": "/dev/termination-log"}],
        "envFrom": [{"configMapRef": {"name": "etcdbackup"}}, {"secretRef": {"name": "etcdbackup-s3"}}],
    });
    let policy = json!({"rules": [{"action": "FailJob", "onExitCodes": {"operator": "In", "values": [2, 65, 77, 78]}}]});
    json!({
        "apiVersion": "batch/v1", "kind": "CronJob",
        "metadata": {"labels": {"etcdbackup.github.io/component": "backup"}},
        "spec": {"schedule": "17 * * * *", "timeZone": "Etc/UTC", "jobTemplate": {"spec": {
            "backoffLimit": 1, "podFailurePolicy": policy,
            "template": {"spec": {"restartPolicy": "Never", "containers": [container]}},
        }}},
    })
}

impl Cluster {
    pub(crate) fn command(&self, arguments: &[&str]) -> Run {
        let program = e2e::programs().join("kubectl-etcdbackup");
        let mut command = self.world.command(program);
        command.args(arguments);
        command
    }

    pub(crate) fn run(&self, arguments: &[&str]) -> Output {
        self.command(arguments).output().unwrap()
    }

    /// Changes the container of the CronJob.
    pub(crate) fn edit_container(&self, change: impl FnOnce(&mut Value)) {
        let edited = self.kubernetes.edit(CRON_JOBS, CRON_JOB, |one| {
            change(&mut one["spec"]["jobTemplate"]["spec"]["template"]["spec"]["containers"][0]);
        });
        edited.unwrap();
    }

    fn jobs(&self) -> Vec<String> {
        self.kubernetes.names(JOBS, NAMESPACE)
    }
}

#[test]
fn now_runs_a_job_and_prints_the_stored_url() {
    let cluster = installed();
    let run = cluster.run(&["now"]);
    ok(&run);
    let keys = cluster.world.s3.keys(BUCKET, "prod");
    let stored = format!("s3://{BUCKET}/{}", keys[0]);
    assert_eq!(text(&run.stdout).trim(), stored);
    // The log of the pod is shown while it runs.
    let said = text(&run.stderr);
    assert!(
        said.contains("started Job `etcdbackup/etcdbackup-manual-"),
        "{said}"
    );
    assert!(
        said.contains("backup stored: verified, encrypted and signed ("),
        "{said}"
    );
    assert!(!said.contains(&stored), "the URL must appear once: {said}");
    // The Job is deleted with the CronJob, or automatically after its time to live.
    let jobs = cluster.jobs();
    let job = cluster.kubernetes.get(JOBS, (NAMESPACE, &jobs[0])).unwrap();
    let owner = cluster.kubernetes.get(CRON_JOBS, CRON_JOB).unwrap();
    assert_eq!(
        job["metadata"]["ownerReferences"][0]["uid"],
        owner["metadata"]["uid"]
    );
    assert!(job["spec"]["ttlSecondsAfterFinished"].is_u64());
    let pull = format!("talosctl-snapshot-pull {stored} -i key.txt -o back");
    ok(&cluster.world.shell(&pull));
}

#[test]
fn json_output_is_the_report_of_the_pod() {
    let cluster = installed();
    let run = cluster.run(&["now", "-q", "-o", "json"]);
    ok(&run);
    let receipt: Value = serde_json::from_slice(&run.stdout).unwrap();
    assert_eq!(receipt["cluster"], "prod");
    let key = receipt["copies"][0]["key"].as_str().unwrap();
    assert!(
        cluster
            .world
            .s3
            .keys(BUCKET, "prod")
            .contains(&key.to_owned())
    );
    assert_eq!(text(&run.stderr), "");
}

#[test]
fn a_pod_without_a_report_is_noticed() {
    let cluster = installed();
    cluster.edit_container(|container| container["env"] = json!([]));
    let run = cluster.run(&["now", "-q"]);
    ok(&run);
    assert!(text(&run.stderr).contains("ETCDBACKUP_REPORT_FILE=/dev/termination-log"));
}

#[test]
fn no_wait_prints_the_name_of_the_job() {
    let cluster = installed();
    let run = cluster.run(&["now", "--no-wait"]);
    ok(&run);
    let name = text(&run.stdout).trim().replace("job.batch/", "");
    assert_eq!(cluster.jobs(), [name]);
}

#[test]
fn kubectl_passes_flags_and_the_exit_code() {
    let cluster = installed();
    let run = cluster
        .world
        .shell("kubectl etcdbackup now -n etcdbackup --as backup-admin -q");
    ok(&run);
    let requests = cluster.kubernetes.requests();
    let created = "POST /apis/batch/v1/namespaces/etcdbackup/jobs as backup-admin";
    assert!(requests.iter().any(|one| one == created), "{requests:#?}");
    let elsewhere = cluster
        .world
        .command("kubectl")
        .args(["etcdbackup", "now", "-n", "default"])
        .output()
        .unwrap();
    refused(&elsewhere, 78, "there is no backup CronJob");
}

#[test]
fn missing_and_ambiguous_cron_jobs_are_refused() {
    let cluster = installed();
    let second = (NAMESPACE, "etcdbackup-nas");
    cluster.kubernetes.put(CRON_JOBS, second, cron_job());
    let run = cluster.run(&["now"]);
    refused(&run, 2, "2 CronJobs back up this cluster");
    assert!(text(&run.stderr).contains("etcdbackup/etcdbackup-nas"));
    ok(&cluster.run(&["now", "-q", "--cronjob", "etcdbackup-nas"]));
    refused(
        &cluster.run(&["now", "--cronjob", "other"]),
        78,
        "no backup CronJob `other`",
    );
}

#[test]
fn a_destination_is_refused_without_direct() {
    let cluster = installed();
    let run = cluster.run(&["now", "s3://backups/elsewhere"]);
    refused(&run, 2, "runs the CronJob, which has its own destination");
    assert!(cluster.jobs().is_empty());
    let none = empty();
    let run = none.run(&["now"]);
    refused(&run, 78, "as `kubectl etcdbackup now -h` shows");
}

#[test]
fn a_suspended_cron_job_is_reported_and_still_backs_up() {
    let cluster = installed();
    let suspended = |one: &mut Value| one["spec"]["suspend"] = true.into();
    cluster
        .kubernetes
        .edit(CRON_JOBS, CRON_JOB, suspended)
        .unwrap();
    let run = cluster.run(&["now"]);
    ok(&run);
    assert!(
        text(&run.stderr).contains("is suspended"),
        "{}",
        text(&run.stderr)
    );
    assert_eq!(code(&run), 0);
}

/// Installs `kubernetes/backups/talos` from the directory `folder` of the world, with the Secrets that the operator and
/// Talos create.
fn install(cluster: &Cluster, folder: &str) {
    let (world, kubernetes) = (&cluster.world, &cluster.kubernetes);
    let credentials = format!(
        "[default]\naws_access_key_id = {ACCESS_KEY}\naws_secret_access_key = {SECRET_KEY}\n"
    );
    std::fs::write(world.path("credentials"), credentials).unwrap();
    for object in crate::release::manifests::build(world, folder) {
        let resource = match object["kind"].as_str().unwrap() {
            "Namespace" => "namespaces",
            "ConfigMap" => "configmaps",
            "CronJob" => CRON_JOBS,
            _ => continue,
        };
        let text = |field: &str| {
            object["metadata"][field]
                .as_str()
                .unwrap_or_default()
                .to_owned()
        };
        let (namespace, name) = (text("namespace"), text("name"));
        let volumes = &object["spec"]["jobTemplate"]["spec"]["template"]["spec"]["volumes"];
        for volume in volumes.as_array().into_iter().flatten() {
            let secret = volume["secret"]["secretName"].as_str().unwrap();
            let empty = json!({"kind": "Secret", "metadata": {}, "data": {}});
            kubernetes.put("secrets", (&namespace, secret), empty);
        }
        kubernetes.put(resource, (&namespace, &name), object);
    }
}

#[test]
fn the_manifests_run_through_an_overlay() {
    let cluster = empty();
    let world = &cluster.world;
    crate::release::manifests::fill_in(world, &world.s3.endpoint());
    std::fs::create_dir(world.path("overlay")).unwrap();
    let overlay = "namespace: other\nnamePrefix: prod-\nnameSuffix: \"-1\"\nlabels:\n- pairs: {app.kubernetes.io/name: mine}\n  includeSelectors: true\nresources: [../talos]\n";
    std::fs::write(world.path("overlay/kustomization.yaml"), overlay).unwrap();
    install(&cluster, "overlay");
    let run = cluster.run(&["now", "-o", "json"]);
    ok(&run);
    let receipt: Value = serde_json::from_slice(&run.stdout).unwrap();
    assert_eq!(receipt["cluster"], "prod");
    // Other commands find the destination in the CronJob.
    let listed = cluster.run(&["list", "-o", "name"]);
    ok(&listed);
    assert_eq!(text(&listed.stdout).trim(), receipt["copies"][0]["url"]);
    ok(&cluster.run(&["verify"]));
    ok(&cluster.run(&["prune", "--keep-last", "3"]));
    let status = cluster.run(&["status"]);
    let shown = text(&status.stdout);
    assert_eq!(code(&status), 1, "{shown}");
    assert!(
        shown.contains("no backup has been decrypted and verified")
            && shown.ends_with("\nWARNING\n"),
        "{shown}"
    );
}

#[test]
fn the_first_run_names_settings_that_are_not_filled_in() {
    let cluster = empty();
    let folder = e2e::repository().join("kubernetes/backups/talos");
    install(&cluster, folder.to_str().unwrap());
    let names = "ETCDBACKUP_CLUSTER_NAME, ETCDBACKUP_DESTINATION, ETCDBACKUP_RECIPIENTS, ETCDBACKUP_S3_ENDPOINT are still example values";
    let run = cluster.run(&["now"]);
    refused(&run, 2, names);
    assert!(cluster.jobs().is_empty());
    refused(&cluster.run(&["list"]), 2, names);
}

#[test]
fn copy_finds_the_destination_in_the_cron_job() {
    let cluster = installed();
    let world = &cluster.world;
    ok(&cluster.run(&["now", "-q"]));
    let copy = cluster.run(&["copy", "--all", "s3://backups/second", "-o", "name"]);
    ok(&copy);
    let said = text(&copy.stderr);
    assert!(
        said.contains("destination of CronJob etcdbackup/etcdbackup: s3://backups/prod\n"),
        "{said}"
    );
    assert_eq!(world.s3.keys(BUCKET, "second").len(), 1);
    // Arguments and variables take precedence over the CronJob.
    let mut other = cluster.command(&["copy", "s3://backups/third"]);
    let other = other.env("ETCDBACKUP_DESTINATION", "s3://backups/second");
    let other = other.output().unwrap();
    ok(&other);
    assert!(!text(&other.stderr).contains("destination of CronJob"));
    assert_eq!(world.s3.keys(BUCKET, "third").len(), 1);
    // With several destinations, the operator has to choose one.
    let two = |one: &mut Value| {
        one["data"]["ETCDBACKUP_DESTINATION"] = "s3://backups/prod s3://backups/second".into();
    };
    cluster
        .kubernetes
        .edit("configmaps", CRON_JOB, two)
        .unwrap();
    refused(
        &cluster.run(&["verify"]),
        2,
        "s3://backups/prod, s3://backups/second",
    );
    let copy = cluster.run(&["copy", "s3://backups/fourth"]);
    refused(&copy, 2, "copy s3://BUCKET/PREFIX s3://backups/fourth`");
    refused(&cluster.run(&["copy"]), 2, "no destination for the copies");
}

#[test]
fn without_a_cluster_a_destination_is_required() {
    let world = serving();
    let copy = ["copy", "s3://backups/second"];
    for verb in [
        &["list"][..],
        &["verify"],
        &["prune", "--keep-last", "3"],
        &copy,
    ] {
        let run = world.ours("kubectl-etcdbackup", verb);
        refused(&run, 2, "no destination specified");
    }
}
