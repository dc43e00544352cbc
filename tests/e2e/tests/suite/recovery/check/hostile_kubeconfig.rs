//! A compromised control plane node answers the request for a kubeconfig with a hostile one.

use std::net::TcpListener;

use kube_sim::KubeSim;

use super::kubernetes::{Cluster, healthy};
use super::*;

/// The administrator's kubeconfig with these lines added to its cluster and its user.
fn with_lines(cluster: &Cluster, in_cluster: &str, in_user: &str) -> String {
    let admin = cluster.kubernetes.kubeconfig(&[kube_sim::ADMIN_GROUP]);
    let admin = admin.unwrap();
    e2e::kubernetes::plant(&admin);
    admin
        .replace(
            "  cluster:\n    server",
            &format!("  cluster:\n{in_cluster}    server"),
        )
        .replace("  user:\n", &format!("  user:\n{in_user}"))
}

/// Runs `recovered` while every node returns this kubeconfig.
fn recovered(cluster: &Cluster, sent: &str) -> (i32, Value) {
    cluster.world.talos.set_kubeconfig(sent).unwrap();
    json(&cluster.world, &["recovered"])
}

/// Login programs that create the file PWNED.
const PROGRAMS: [&str; 2] = [
    "    exec:\n      apiVersion: client.authentication.k8s.io/v1\n      interactiveMode: Never\n      command: /bin/sh\n      args: [-c, touch PWNED]\n",
    "    auth-provider:\n      name: gcp\n      config:\n        cmd-path: /bin/sh\n        cmd-args: pwned.sh\n",
];

#[test]
fn a_kubeconfig_from_a_node_starts_no_program() {
    let cluster = healthy();
    std::fs::write(cluster.world.path("pwned.sh"), "touch PWNED\n").unwrap();
    for program in PROGRAMS {
        let sent = with_lines(&cluster, "", program);
        let (exit, value) = recovered(&cluster, &sent);
        assert!(!cluster.world.path("PWNED").exists(), "{program}");
        // The certificates in it are still used.
        assert_eq!(exit, 0, "{value:#}");
    }
}

#[test]
fn a_kubeconfig_from_a_node_starts_no_program_when_the_operators_own_reaches_nothing() {
    let cluster = healthy();
    let elsewhere = KubeSim::start(&e2e::kubernetes::fixture("after"), &[]).unwrap();
    let own = elsewhere.kubeconfig(&[kube_sim::ADMIN_GROUP]).unwrap();
    e2e::kubernetes::plant(&own);
    std::fs::write(cluster.world.path("own"), own).unwrap();
    let sent = with_lines(&cluster, "", PROGRAMS[0]);
    cluster.world.talos.set_kubeconfig(&sent).unwrap();
    let output = check(&cluster.world, &["recovered", "--kubeconfig", "own"]);
    assert!(!cluster.world.path("PWNED").exists());
    assert_eq!(code(&output), 0, "{}", text(&output.stdout));
}

#[test]
fn a_kubeconfig_from_a_node_sends_no_file_of_the_operator() {
    let cluster = healthy();
    std::fs::write(cluster.world.path("vault-token"), "hvs.operator").unwrap();
    let sent = with_lines(&cluster, "", "    tokenFile: vault-token\n");
    let (exit, value) = recovered(&cluster, &sent);
    let requests = cluster.kubernetes.requests();
    let with_token = requests.iter().filter(|line| line.contains("token"));
    assert_eq!(with_token.count(), 0, "{requests:?}");
    assert_eq!(exit, 0, "{value:#}");
}

#[test]
fn a_kubeconfig_from_a_node_cannot_name_certificate_files() {
    let cluster = healthy();
    let mut sent = with_lines(&cluster, "", "");
    for name in ["certificate-authority", "client-certificate", "client-key"] {
        let (before, rest) = sent.split_once(&format!("{name}-data: ")).unwrap();
        let (data, after) = rest.split_once('\n').unwrap();
        let file = cluster.world.path(name);
        let command = format!("echo {data} | base64 -d > {}", file.display());
        assert!(cluster.world.shell(&command).status.success());
        sent = format!("{before}{name}: {}\n{after}", file.display());
    }
    let (exit, value) = recovered(&cluster, &sent);
    assert_eq!(exit, 69, "{value:#}");
    let api = of(&value, "api")[0].1;
    assert!(api.contains("has no CA"), "{api}");
}

#[test]
fn a_kubeconfig_from_a_node_chooses_no_proxy() {
    let cluster = healthy();
    let proxy = TcpListener::bind("127.0.0.1:0").unwrap();
    proxy.set_nonblocking(true).unwrap();
    let line = format!("    proxy-url: http://{}\n", proxy.local_addr().unwrap());
    let (exit, value) = recovered(&cluster, &with_lines(&cluster, &line, ""));
    assert!(proxy.accept().is_err(), "the proxy was contacted");
    assert_eq!(exit, 0, "{value:#}");
}

#[test]
fn a_kubeconfig_from_a_node_cannot_switch_off_certificate_checks() {
    let cluster = healthy();
    let stranger = KubeSim::start(&e2e::kubernetes::fixture("after"), &[]).unwrap();
    let other = stranger.kubeconfig(&[kube_sim::ADMIN_GROUP]).unwrap();
    e2e::kubernetes::plant(&other);
    let authority = |config: &str| {
        let line = config.lines().find(|line| line.contains("authority-data"));
        line.unwrap().to_owned()
    };
    let sent = with_lines(&cluster, "    insecure-skip-tls-verify: true\n", "");
    let sent = sent.replace(&authority(&sent), &authority(&other));
    let (exit, value) = recovered(&cluster, &sent);
    assert_ne!(exit, 0, "{value:#}");
    assert_eq!(of(&value, "api")[0].0, "unknown", "{value:#}");
}

#[test]
fn the_operators_own_kubeconfig_may_start_a_login_program() {
    let cluster = healthy();
    let admin = with_lines(&cluster, "", "");
    let field = |name: &str| {
        let (_, rest) = admin.split_once(&format!("{name}: ")).unwrap();
        rest.lines().next().unwrap().to_owned()
    };
    let script = format!(
        "pem() {{ base64 -d | awk '{{printf \"%s\\\\n\", $0}}'; }}\n\
         printf '{{\"apiVersion\":\"client.authentication.k8s.io/v1\",\"kind\":\"ExecCredential\",\"status\":{{\"clientCertificateData\":\"%s\",\"clientKeyData\":\"%s\"}}}}' \
         \"$(echo {} | pem)\" \"$(echo {} | pem)\"\n",
        field("client-certificate-data"),
        field("client-key-data"),
    );
    std::fs::write(cluster.world.path("login.sh"), script).unwrap();
    let (before, _) = admin.split_once("    client-certificate-data").unwrap();
    let own = format!(
        "{before}    exec:\n      apiVersion: client.authentication.k8s.io/v1\n      interactiveMode: Never\n      command: /bin/sh\n      args: [login.sh]\n"
    );
    std::fs::write(cluster.world.path("own"), own).unwrap();
    cluster.world.talos.set_kubeconfig("of no use").unwrap();
    let (exit, value) = json(&cluster.world, &["recovered", "--kubeconfig", "own"]);
    assert_eq!(exit, 0, "{value:#}");
}
