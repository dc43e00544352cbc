//! Progress is a bar in a terminal and an occasional line in verbose logs.

use std::net::TcpListener;
use std::process::Stdio;
use std::time::Duration;

use e2e::terminal::{Seat, Terminal};
use e2e::{World, text};
use talos_sim::{Fault, Simulator};

use crate::support::{ok, serving};

/// Creates a world whose only node sends a snapshot of 3 MB with `bytes` bytes every 100 ms.
fn dripping(bytes: u64) -> World {
    let snapshot = talos_sim::sample::snapshot(3_000_000);
    let talos = Simulator::builder()
        .control_planes(1)
        .snapshot_bytes(snapshot)
        .start()
        .unwrap();
    let world = World::around(talos);
    let drip = Fault::Drip {
        bytes,
        pause: Duration::from_millis(100),
    };
    world.talos.inject(0, drip).unwrap();
    world
}

const TAKE: &str = "talosctl-snapshot-take --force -o db";

/// Everything that the program prints to a terminal.
fn watched(world: &World, take: &str) -> String {
    let line = format!("stty cols 100; {take}");
    let run = world
        .command("script")
        .args(["-qec", &line, "/dev/null"])
        .stdin(Stdio::null())
        .env("TERM", "xterm")
        .output()
        .unwrap();
    ok(&run);
    text(&run.stdout)
}

#[test]
fn a_terminal_shows_a_progress_bar_with_the_total_size() {
    let world = dripping(200_000);
    let shown = watched(&world, TAKE);
    assert!(
        shown.contains("taking a snapshot from node 127."),
        "{shown}"
    );
    assert!(
        shown.contains(" MiB/2.86 MiB ") && shown.contains("left"),
        "{shown}"
    );
    let last = shown.trim_end().rsplit(['\r', '\n']).next().unwrap();
    assert!(last.contains("took a snapshot of"), "{shown}");
}

#[test]
fn there_is_no_progress_bar_in_quiet_mode_or_without_a_terminal() {
    let world = dripping(200_000);
    for quiet in [
        format!("{TAKE} -q"),
        format!("ETCDBACKUP_LOG_FORMAT=json {TAKE}"),
    ] {
        let shown = watched(&world, &quiet);
        assert!(!shown.contains("MiB/"), "{quiet}: {shown}");
    }
    let piped = world.ours("talosctl-snapshot-take", &["--force", "-o", "db"]);
    ok(&piped);
    let stderr = text(&piped.stderr);
    assert_eq!(stderr.lines().count(), 1, "{stderr}");
}

#[test]
fn verbose_logs_have_progress_lines() {
    let world = dripping(60_000);
    let logged = world.ours("talosctl-snapshot-take", &["-v", "--force", "-o", "db"]);
    ok(&logged);
    let stderr = text(&logged.stderr);
    let lines: Vec<&str> = stderr
        .lines()
        .filter(|line| line.contains("taking a snapshot from node"))
        .collect();
    assert!((1..4).contains(&lines.len()), "{stderr}");
    assert!(
        lines[0].contains(" of 2.9 MiB, ") && lines[0].ends_with("/s"),
        "{stderr}"
    );
}

#[test]
fn a_terminal_shows_what_a_program_waits_for() {
    let world = serving();
    // It accepts connections, but never answers.
    let store = TcpListener::bind("127.0.0.1:0").unwrap();
    let endpoint = format!("http://{}", store.local_addr().unwrap());
    for (command, shown) in [
        ("kubectl-etcdbackup list", "listing s3://"),
        ("kubectl-etcdbackup list --drill", "reading the drills"),
        ("kubectl-etcdbackup verify", "looking for backups"),
        ("kubectl-etcdbackup prune --keep-last 9", "reading s3://"),
        ("kubectl-etcdbackup copy s3://backups/prod", "looking for"),
        ("kubectl-etcdbackup configs list", "listing"),
        (
            "kubectl-etcdbackup configs get --node cp-1 -o config",
            "fetching",
        ),
        ("talosctl-snapshot-pull -o backup", "looking for the backup"),
        ("talosctl-recover-check snapshot", "looking for the backup"),
    ] {
        let place = ["s3://backups/prod", "--s3-endpoint", &endpoint];
        let words: Vec<&str> = command.split(' ').chain(place).collect();
        Terminal::start(&world, words[0], &words[1..]).expect(shown);
    }
}

#[test]
fn progress_does_not_erase_the_question_for_a_passphrase() {
    let world = serving();
    crate::cli::wrong_input::protect(&world);
    ok(&world.shell(
        "talosctl-snapshot-take -o db
         talosctl-snapshot-push -f db s3://backups/prod -R recipients.txt",
    ));
    let pull = ["s3://backups/prod", "-i", "protected.age", "-o", "back"];
    let seat = Seat {
        // An installed pinentry would ask in its own window.
        variables: &[("PINENTRY_PROGRAM", "/nowhere")],
        ..Seat::default()
    };
    let mut terminal = Terminal::at(&world, "talosctl-snapshot-pull", &pull, seat);
    terminal.expect("Type passphrase");
    // The progress is updated ten times a second.
    std::thread::sleep(Duration::from_millis(500));
    let shown = terminal.transcript();
    assert!(shown.contains("Type passphrase"), "{shown}");
}
