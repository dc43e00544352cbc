//! The disk of a node is full.

use e2e::World;

use super::Operator;

#[test]
fn a_node_with_a_full_disk_needs_space_and_no_wipe() {
    let world = World::with_etcd();
    let admin = world.talos.talosconfig(&["os:admin"]).unwrap();
    admin.write(&world.path("talosconfig")).unwrap();
    world.talos.fill_disk(1).unwrap();
    world.talos.await_exits(1).unwrap();
    let mut operator = Operator::checks(&world);
    operator.reaches("degraded");
    let commands = operator.commands();
    let wipes = |command: &String| command.contains("wipe");
    assert!(!commands.iter().any(wipes), "{}", operator.screen);
    let mut commands = commands.iter();
    let usage = commands.find(|command| command.contains(" usage /var "));
    operator.types(usage.expect("a command that shows what fills the disk"));
    let screen = &operator.screen;
    assert!(screen.contains("/var/log/containers"), "{screen}");
    world.talos.free_disk(1).unwrap();
    world.talos.await_healthy(1).unwrap();
}
