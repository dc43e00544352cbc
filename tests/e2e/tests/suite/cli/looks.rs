//! Output in terminals of several widths, with and without colour, and in a pipe.

use e2e::golden::{compare, filtered};
use e2e::terminal::{Seat, Terminal};
use e2e::{BUCKET, World, text};

use crate::support::{ok, serving};

const WIDTHS: [u16; 3] = [60, 80, 120];
/// A fixed clock keeps ages constant.
const CLOCK: (&str, &str) = ("ETCDBACKUP_TEST_CLOCK", "2024-03-01T12:00:00Z");

const PLAIN: [(&str, &str); 2] = [CLOCK, ("NO_COLOR", "1")];

/// Name of a screen, its program, and the arguments.
type Screen = (&'static str, &'static str, &'static [&'static str]);

const SCREENS: [Screen; 4] = [
    ("list", "kubectl-etcdbackup", &["list", "s3://backups/prod"]),
    ("help", "talosctl-snapshot-push", &["-h"]),
    (
        "check",
        "talosctl-snapshot-inspect",
        &["check", "db.snapshot"],
    ),
    (
        "refused",
        "talosctl-snapshot-pull",
        &[
            "file:///nowhere/at/all/in/this/world",
            "-i",
            "key.txt",
            "-o",
            "back",
        ],
    ),
];

/// Creates a world with wide and long names, and one with a control character.
fn world() -> World {
    let world = serving();
    for (key, size) in [
        ("prod-2024-02-29T03:04:05.678Z.snap.zst.age", 5_000_000),
        ("größe-2024-02-28T03:04:05.678Z.snap.zst.age", 900),
        ("東京-2024-02-27T03:04:05.678Z.snap.zst.age", 5000),
        ("right\u{202e}left-2024-02-26T03:04:05.678Z.snap", 5000),
        (
            "a-rather-long-name-of-a-cluster-2024-02-25T03:04:05.678Z.snap.zst.age",
            70_000,
        ),
    ] {
        world.s3.put(BUCKET, &format!("prod/{key}"), &vec![7; size]);
    }
    std::fs::write(world.path("db.snapshot"), e2e::kubernetes::fixture("after")).unwrap();
    world
}

fn at(world: &World, screen: Screen, columns: u16, variables: &[(&str, &str)]) -> Terminal {
    let (_, program, words) = screen;
    let seat = Seat {
        columns: Some(columns),
        variables,
    };
    let mut terminal = Terminal::at(world, program, words, seat);
    terminal.wait();
    terminal
}

#[test]
fn screens_match_the_goldens_at_each_width() {
    let world = world();
    for screen in SCREENS {
        for columns in WIDTHS {
            let terminal = at(&world, screen, columns, &PLAIN);
            let written = terminal.written();
            assert!(!written.contains("\u{1b}["), "{written}");
            let shown = filtered(&world, &terminal.rows());
            compare(&format!("looks/{}-{columns}.txt", screen.0), &shown);
        }
    }
}

/// More screens with long lines: a table, an error, and a hint with a command.
const LONG: [Screen; 3] = [
    (
        "list-wide",
        "kubectl-etcdbackup",
        &["list", "s3://backups/prod", "-o", "wide"],
    ),
    (
        "prune",
        "kubectl-etcdbackup",
        &["prune", "s3://backups/prod", "--delete"],
    ),
    (
        "url",
        "talosctl-recover-bootstrap",
        &[
            "--dry-run",
            "--nodes=10.0.0.2",
            "--talosconfig=talosconfig",
            "s3://backups/prod",
        ],
    ),
];

#[test]
fn nothing_breaks_inside_a_word() {
    let world = world();
    for screen in SCREENS.into_iter().chain(LONG) {
        let words = |columns| {
            let shown = at(&world, screen, columns, &PLAIN).rows();
            // A long command continues behind a backslash. In a sentence, it stands between backticks.
            let shown = shown.replace(['\\', '`'], " ");
            let mut words: Vec<String> = shown.split_whitespace().map(str::to_owned).collect();
            words.sort();
            words
        };
        assert_eq!(words(80), words(250), "{}", screen.0);
    }
}

/// Colour must not carry information of its own: the text is the same without it.
#[test]
fn colour_changes_no_text() {
    let world = world();
    for screen in SCREENS {
        let plain = at(&world, screen, 80, &PLAIN);
        let coloured = at(&world, screen, 80, &[CLOCK]);
        assert_eq!(plain.rows(), coloured.rows(), "{}", screen.0);
        let codes = coloured.written().contains("\u{1b}[");
        assert_eq!(
            codes,
            ["list", "help", "refused"].contains(&screen.0),
            "{}",
            screen.0
        );
    }
}

/// In a pipe, lines are never wrapped and contain no control codes.
#[test]
fn output_to_a_pipe_is_neither_wrapped_nor_coloured() {
    let world = world();
    for (name, program, words) in &SCREENS[..3] {
        let mut command = world.command(e2e::programs().join(program));
        let output = command.args(*words).env(CLOCK.0, CLOCK.1).output().unwrap();
        ok(&output);
        let shown = text(&output.stdout);
        assert!(!shown.contains('\u{1b}'), "{name}: {shown}");
        compare(&format!("looks/{name}-pipe.txt"), &filtered(&world, &shown));
    }
}
