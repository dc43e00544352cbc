//! Help screens start with examples, fit a terminal and contain only commands that work.

use e2e::golden::compare;
use e2e::{World, repository, text};

use crate::support::{code, ok, serving};

/// Programs and subcommands. The examples of one screen use the results of earlier ones.
const SCREENS: [&[&str]; 10] = [
    &["talosctl-snapshot-take"],
    &["talosctl-snapshot-push"],
    &["talosctl-snapshot-pull"],
    &["kubectl-etcdbackup"],
    &["kubectl-etcdbackup", "now"],
    &["kubectl-etcdbackup", "verify"],
    &["kubectl-etcdbackup", "status"],
    &["kubectl-etcdbackup", "list"],
    &["kubectl-etcdbackup", "prune"],
    &["kubectl-etcdbackup", "copy"],
];

/// Screens whose examples need the objects or files of a real cluster.
const INSPECTOR: [&[&str]; 19] = [
    &["kubectl-etcdbackup", "restore"],
    &["kubectl-etcdbackup", "wake"],
    &["kubectl-etcdbackup", "open"],
    &["kubectl-etcdbackup", "completion"],
    &["kubectl-etcdbackup", "link"],
    &["talosctl-snapshot-inspect"],
    &["talosctl-snapshot-inspect", "status"],
    &["talosctl-snapshot-inspect", "check"],
    &["talosctl-snapshot-inspect", "drill"],
    &["talosctl-snapshot-inspect", "diff"],
    &["talosctl-snapshot-inspect", "keys"],
    &["talosctl-recover-check"],
    &["talosctl-recover-guide"],
    &["kubectl-etcdbackup", "configs"],
    &["kubectl-etcdbackup", "configs", "save"],
    &["kubectl-etcdbackup", "configs", "list"],
    &["kubectl-etcdbackup", "configs", "get"],
    &["talosctl-recover-wipe"],
    &["talosctl-recover-bootstrap"],
];

fn help(screen: &[&str], flag: &str) -> String {
    let world = serving();
    let shown = world.ours(screen[0], &[&screen[1..], &[flag]].concat());
    ok(&shown);
    text(&shown.stdout)
}

#[test]
fn short_help_fits_a_screen_and_begins_with_examples() {
    for screen in SCREENS.iter().chain(&INSPECTOR) {
        let shown = help(screen, "-h");
        let name = screen.join(" ");
        assert!(shown.starts_with("Examples:\n  "), "{name}: {shown}");
        assert!(shown.contains("\nThen: "), "{name}: {shown}");
        assert!(
            shown.lines().count() <= 24,
            "{name} has {} lines:\n{shown}",
            shown.lines().count()
        );
        let widest = shown
            .lines()
            .map(|line| line.chars().count())
            .max()
            .unwrap();
        assert!(widest <= 80, "{name} is {widest} wide:\n{shown}");
        compare(&format!("help/{}.txt", screen.join("-")), &shown);
    }
}

#[test]
fn help_examples_run_as_printed() {
    let cluster = crate::backup::in_cluster::installed_around(World::with_etcd());
    let world = &cluster.world;
    std::fs::copy(world.path("recipients.txt"), world.path("new.txt")).unwrap();
    let admin = world.talos.talosconfig(&["os:admin"]).unwrap();
    admin.write(&world.path("talosconfig")).unwrap();
    for screen in SCREENS {
        let shown = help(screen, "-h");
        let examples = shown.lines().skip(1).take_while(|line| !line.is_empty());
        for example in examples {
            // The next step may need more than this world has, so only check that the command
            // exists.
            let example = match example.strip_prefix("Then: ") {
                Some(next) => format!("{next} --help"),
                None => example.to_owned(),
            };
            let run = world.shell(&example);
            assert!(run.status.success(), "{example}: {}", text(&run.stderr));
        }
    }
}

/// The examples of a screen, one pipeline each, and the suggested next command.
pub(crate) fn examples(screen: &[&str]) -> Vec<String> {
    let shown = help(screen, "-h");
    let lines = shown.lines().skip(1).take_while(|line| !line.is_empty());
    let joined = lines.map(str::trim).collect::<Vec<_>>().join("\n");
    let joined = joined.replace("|\n", "| ");
    let all = joined.lines();
    all.map(|line| line.trim_start_matches("Then: ").to_owned())
        .collect()
}

/// Runs the examples of these screens after `here` has adapted their names to this world.
fn run_examples(world: &World, screens: &[&[&str]], here: impl Fn(&str) -> String) {
    let mut seen = 0;
    for example in screens.iter().flat_map(|screen| examples(screen)) {
        let foreign = ["talosctl ", "kubectl apply", "print it"];
        if foreign.iter().any(|start| example.starts_with(start)) || example.contains("-recover-") {
            continue;
        }
        let run = world.shell(&here(&example));
        // Exit code 1 is a result as well, for example a difference between two snapshots.
        assert!(
            matches!(code(&run), 0 | 1),
            "{example}: {}",
            text(&run.stderr)
        );
        assert!(
            code(&run) == 0 || example.contains("diff "),
            "{example}: {}",
            text(&run.stderr)
        );
        seen += 1;
    }
    assert!(seen >= screens.len(), "{seen}");
}

/// Runs the examples against a snapshot of a real cluster, with object names that exist there.
#[test]
fn help_examples_of_inspect_run_as_printed() {
    let world = serving();
    let fixture = |name: &str| repository().join("tests/fixtures").join(name);
    for (name, file) in [("after", "db"), ("before", "yesterday"), ("after", "today")] {
        let snapshot = e2e::kubernetes::fixture(name);
        std::fs::write(world.path(&format!("{file}.snapshot")), snapshot).unwrap();
    }
    let config = std::fs::read_to_string(fixture("controlplane-v1alpha1.yaml")).unwrap();
    std::fs::write(world.path("controlplane.yaml"), &config).unwrap();
    std::fs::copy(fixture("secrets-bundle.yaml"), world.path("secrets.yaml")).unwrap();
    world.talos.set_machine_config(0, &config);
    let admin = world.talos.talosconfig(&["os:admin"]).unwrap();
    admin.write(&world.path("talosconfig")).unwrap();
    let node = world.talos.address(0);
    let screens: Vec<&[&str]> = INSPECTOR
        .into_iter()
        .filter(|screen| screen[0] == "talosctl-snapshot-inspect")
        .collect();
    run_examples(&world, &screens, |example| {
        // `drill` needs the matching version of etcd's tools. It has its own tests.
        let drilled = example.replace(" drill db.snapshot", " status db.snapshot");
        drilled.replace("10.0.0.2", &node)
    });
}

#[test]
fn help_examples_of_other_subcommands_run_as_printed() {
    let world = crate::backup::configs::world();
    ok(&crate::support::backed_up(
        &world,
        &["s3://backups/prod"],
        &[],
    ));
    std::fs::create_dir_all(world.path(".local/bin")).unwrap();
    let fish = e2e::tool("fish/fish");
    let screens: [&[&str]; 6] = [
        &["kubectl-etcdbackup", "configs", "save"],
        &["kubectl-etcdbackup", "configs"],
        &["kubectl-etcdbackup", "configs", "list"],
        &["kubectl-etcdbackup", "configs", "get"],
        &["kubectl-etcdbackup", "completion"],
        &["kubectl-etcdbackup", "link"],
    ];
    run_examples(&world, &screens, |example| {
        let example = if example.ends_with("| source") {
            format!("{} --no-config -c '{example}'", fish.display())
        } else {
            // Several examples write the same file.
            example.replace("-o cp-1.yaml", "-o cp-1.yaml --force")
        };
        format!("export ETCDBACKUP_DESTINATION=s3://backups/prod; {example}")
    });
}

/// The recovery tests run the examples that need a broken cluster. This test only checks that their
/// commands and flags exist.
#[test]
fn help_examples_of_recoveries_use_existing_flags() {
    let world = serving();
    let mut seen = 0;
    for screen in INSPECTOR {
        let shown = help(screen, "-h");
        let lines = shown.lines().skip(1).take_while(|line| !line.is_empty());
        let lines: Vec<&str> = lines
            .map(|line| line.trim_start_matches("Then: "))
            .collect();
        let joined = lines.join("\n").replace("|\n", "| ");
        for part in joined.split(['\n', '|']) {
            let part = part.split('>').next().unwrap_or_default().trim();
            // Everything after `--` belongs to another program.
            let part = part.split(" -- ").next().unwrap_or_default();
            if !part.starts_with("talosctl-") && !part.starts_with("kubectl etcdbackup") {
                continue;
            }
            let run = world.shell(&format!("{part} --help"));
            assert!(run.status.success(), "{part}: {}", text(&run.stderr));
            seen += 1;
        }
    }
    assert!(seen > 40, "{seen}");
}

#[test]
fn the_long_help_lists_exit_codes() {
    for screen in SCREENS {
        assert!(
            help(screen, "--help").contains("Exit codes:\n"),
            "{screen:?}"
        );
    }
}
