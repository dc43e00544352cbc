//! `recover-check nodes` compares the machine configs of the nodes.

use e2e::text;

use super::outage::assert_nothing_changed;
use super::{check, json, of, three};

const KEY: &str = "TUOI2xzyrYePH0w/tvFeSzZ97DnqWNcmcBvBitlUAE0=";
const OTHER: &str = "QGuzYyN26Ub2TikASHfHzcFNZgcO6wEUOA6W25nTUlw=";

fn config(key: &str) -> String {
    format!(
        "version: v1alpha1\nmachine:\n  type: controlplane\ncluster:\n  clusterName: sim\n  controlPlane:\n    endpoint: https://10.0.0.5:6443\n  secretboxEncryptionSecret: {key}\n"
    )
}

#[test]
fn a_node_with_other_secrets_is_reported_without_showing_them() {
    let world = three();
    (0..3).for_each(|node| world.talos.set_machine_config(node, &config(KEY)));
    let (exit, value) = json(&world, &["nodes"]);
    assert_eq!(exit, 0, "{value}");
    let found = of(&value, "machine-config");
    assert_eq!(
        found,
        [(
            "ok",
            "all machine configs have the same CAs, keys and names"
        )]
    );
    // A machine with another encryption key could not read the data.
    world.talos.set_machine_config(2, &config(OTHER));
    let (exit, value) = json(&world, &["nodes"]);
    assert_eq!(exit, 1);
    let found = of(&value, "machine-config");
    assert!(
        found[0].1.contains("different encryption keys: node cp-1"),
        "{found:?}"
    );
    for format in ["table", "wide", "json", "yaml"] {
        let shown = check(&world, &["nodes", "-o", format]);
        let said = text(&shown.stdout) + &text(&shown.stderr);
        assert!(
            !said.contains(&KEY[..8]) && !said.contains(&OTHER[..8]),
            "{said}"
        );
    }
    assert_nothing_changed(&world);
}
