//! Certificates that expire or are renewed while a program runs, as Talos renews them in a pod.

use std::process::{Output, Stdio};
use std::time::{Duration, Instant};

use e2e::{BUCKET, World, text};
use talos_sim::{Fault, Validity};

use crate::support::{asked, now, ok, refused, serving};

const PLACE: &str = "s3://backups/prod";
/// Validity of the first certificate: longer than a program takes to start.
const HELD: Duration = Duration::from_secs(8);

/// Replaces the talosconfig by one whose certificate has these roles.
fn give(world: &World, roles: &[&str], validity: Validity) {
    let identity = world.talos.authority().client(roles, validity).unwrap();
    let config = world.talos.talosconfig_for(identity);
    config.write(&world.path("talosconfig")).unwrap();
}

/// Runs a backup past the expiry of its certificate. The first member stalls until then and goes
/// offline, so the program has to connect to the second one with the certificate that exists by
/// then.
fn outlived(world: &World, while_it_runs: impl FnOnce()) -> Output {
    drop(world.talos.take_calls());
    let ends = Instant::now() + HELD;
    give(world, &["os:etcd:backup"], Validity::of(HELD));
    let stall = Fault::StallAfter(50_000);
    world.talos.inject_times(0, stall, 1).unwrap();
    let both = [world.talos.address(0), world.talos.address(1)].join(",");
    let more = ["--nodes", &both, "--endpoints", &both];
    let mut command = now(world, &[PLACE], &more);
    let child = command
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    while !asked(world, "EtcdSnapshot") && Instant::now() < ends {
        std::thread::sleep(Duration::from_millis(20));
    }
    while_it_runs();
    std::thread::sleep(ends.saturating_duration_since(Instant::now()) + Duration::from_secs(2));
    world.talos.take_down(0).unwrap();
    let output = child.wait_with_output().unwrap();
    world.talos.bring_up(0).unwrap();
    output
}

#[test]
fn a_running_backup_uses_a_renewed_certificate() {
    let world = serving();
    let run = outlived(&world, || {
        give(&world, &["os:etcd:backup"], Validity::year());
    });
    ok(&run);
    let said = text(&run.stderr);
    assert!(said.contains("trying another node"), "{said}");
    assert_eq!(world.s3.keys(BUCKET, "prod").len(), 1);
}

#[test]
fn an_expired_certificate_that_is_not_renewed_is_reported() {
    let world = serving();
    refused(&outlived(&world, || {}), 69, "CertificateExpired");
    assert!(world.s3.keys(BUCKET, "prod").is_empty());
    // A talosconfig that is still being written is ignored.
    let half = || std::fs::write(world.path("talosconfig"), "context: prod\ncont").unwrap();
    refused(&outlived(&world, half), 69, "CertificateExpired");
}
