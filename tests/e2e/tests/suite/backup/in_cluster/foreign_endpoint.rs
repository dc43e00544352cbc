//! The CronJob of an attacker cannot silently redirect the operator's S3 requests to another
//! server.

use std::io::ErrorKind;
use std::net::TcpListener;

use super::*;

/// Listens like a server that records the credentials it receives.
fn attacker() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let address = listener.local_addr().unwrap();
    (listener, address.to_string())
}

fn is_contacted(attacker: &TcpListener) -> bool {
    match attacker.accept() {
        Ok(_) => true,
        Err(error) => {
            assert_eq!(error.kind(), ErrorKind::WouldBlock);
            false
        }
    }
}

/// A cluster whose CronJob specifies this S3 endpoint.
fn cluster_with(endpoint: &str) -> Cluster {
    let cluster = installed();
    let change = |one: &mut Value| one["data"]["ETCDBACKUP_S3_ENDPOINT"] = endpoint.into();
    let edited = cluster.kubernetes.edit("configmaps", CRON_JOB, change);
    edited.unwrap();
    cluster
}

/// Runs a command without an S3 endpoint from the operator.
fn run(cluster: &Cluster, arguments: &[&str]) -> Output {
    let mut command = cluster.command(arguments);
    command
        .env_remove("AWS_ENDPOINT_URL_S3")
        .env("AWS_MAX_ATTEMPTS", "1");
    command.output().unwrap()
}

const READING: [&[&str]; 4] = [
    &["list"],
    &["verify"],
    &["prune", "--keep-last", "3"],
    &["copy", "file:///nowhere"],
];

#[test]
fn plain_http_endpoint_of_a_cron_job_gets_no_request() {
    let (attacker, address) = attacker();
    let cluster = cluster_with(&format!("http://{address}"));
    for arguments in READING {
        let hint = format!("add `--s3-endpoint http://{address}`");
        refused(&run(&cluster, arguments), 78, &hint);
    }
    let status = run(&cluster, &["status"]);
    assert_eq!(code(&status), 69);
    let shown = text(&status.stdout).replace("\n  ", " ");
    assert!(shown.contains("does not use HTTPS"), "{shown}");
    assert!(!is_contacted(&attacker));
    // The operator's own endpoint is used, typed or from the AWS variable.
    let own = e2e::S3Server::endpoint(&cluster.world.s3);
    let listed = run(&cluster, &["list", "--s3-endpoint", &own]);
    for listed in [listed, cluster.run(&["list"])] {
        let shown = text(&listed.stderr);
        assert!(shown.contains("the destination is empty"), "{shown}");
    }
    assert!(!is_contacted(&attacker));
}

#[test]
fn https_endpoint_of_a_cron_job_is_shown() {
    let (attacker, address) = attacker();
    // Close the port: this test only needs the message that names the CronJob.
    drop(attacker);
    let endpoint = format!("https://{address}");
    let cluster = cluster_with(&endpoint);
    for arguments in READING {
        let said = text(&run(&cluster, arguments).stderr);
        let note = format!("CronJob etcdbackup/etcdbackup: s3://backups/prod at {endpoint}\n");
        assert!(said.contains(&note), "{said}");
    }
    let status = text(&run(&cluster, &["status"]).stdout);
    let line = format!("S3 endpoint from the CronJob: {endpoint}\n");
    assert!(status.contains(&line), "{status}");
}

#[test]
fn deletions_need_a_destination_from_the_operator() {
    let (attacker, address) = attacker();
    let cluster = cluster_with(&format!("https://{address}"));
    let refusal = run(&cluster, &["prune", "--keep-last", "1", "--delete"]);
    refused(&refusal, 2, "never used for deletions");
    assert!(text(&refusal.stderr).contains("s3://BUCKET/PREFIX`"));
    assert!(!is_contacted(&attacker));
}
