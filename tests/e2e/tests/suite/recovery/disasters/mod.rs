//! One test for each kind of disaster. An operator runs `talosctl-recover-check`, and then types only what
//! the screens print. `make disasters` runs all of them; `make test` leaves out close relatives.
//!
//! Other disasters have tests elsewhere, which `make disasters` runs too:
//!
//! | disaster | tests |
//! |---|---|
//! | a CORRUPT alarm, a learner that stays behind | `recovery::check::unwell` |
//! | a lost node comes back after a restore | `recovery::steps::scenarios`, `recovery::steps::takeover` |
//! | the wrong snapshot was restored, or the newest backup is too late | `recovery::steps::pages` |
//! | two people restore, or a restore fails | `recovery::steps::at_once`, `recovery::steps::restore` |
//! | a wipe of the wrong node, a node of type `init` | `recovery::steps::wiping` |
//! | wrong encryption keys, another cluster's backup | `recovery::check::strangers` |
//! | Kubernetes does not answer, nodes or pods are broken | `recovery::check::kubernetes` |
//! | objects, a namespace or a CRD were deleted | `objects::restore` |

mod access;
mod disk;
mod practice;
mod store;

use std::time::Duration;

use e2e::World;
use e2e::disasters::ALL;
use e2e::terminal::Terminal;

/// Time for a repair to have an effect, such as a node that joins.
const SETTLE: Duration = Duration::from_secs(45);
/// How often the operator checks again and follows the new screen.
const ROUNDS: usize = 4;
/// More questions than any program has.
const QUESTIONS: usize = 30;

/// Types commands at a terminal, and reads the last screen.
struct Operator<'a> {
    world: &'a World,
    screen: String,
}

impl<'a> Operator<'a> {
    /// Runs the first command of the runbook.
    fn checks(world: &'a World) -> Self {
        Self::runs(world, "talosctl-recover-check")
    }

    fn runs(world: &'a World, line: &str) -> Self {
        let screen = String::new();
        let mut operator = Self { world, screen };
        operator.types(line);
        operator
    }

    /// Runs a command line, and answers its questions.
    fn types(&mut self, line: &str) {
        if let Some(arguments) = line.strip_prefix("talosctl ") {
            // Only patches of machine configs are quoted, and they have no spaces.
            let arguments = arguments.split(' ').map(|word| word.trim_matches('\''));
            let arguments: Vec<&str> = arguments.collect();
            let output = self.world.talos.talosctl(&arguments);
            self.screen = output.unwrap_or_else(|error| error.to_string());
            return;
        }
        let mut terminal = Terminal::start(self.world, "/bin/sh", &["-c", line]);
        let mut questions = 0;
        while let Some(question) = terminal.question() {
            questions += 1;
            assert!(questions <= QUESTIONS, "{}", terminal.transcript());
            terminal.answer(answer(&question));
        }
        let (status, screen) = terminal.end();
        self.screen = screen;
        // A confirmation is a flag to add, such as `--confirm prod`.
        let flags = quoted(&self.screen).find(|text| text.starts_with("--"));
        let flags = flags.filter(|flags| status.code() == Some(2) && !line.contains(flags));
        if let Some(flags) = flags.map(str::to_owned) {
            self.types(&format!("{line} {flags}"));
        }
    }

    /// Checks the verdict. The first screen may still need another command for it.
    fn reaches(&mut self, verdict: &str) {
        if !self.reads(verdict) {
            let next = self.commands().pop();
            self.types(&next.unwrap_or_else(|| self.read_consoles()));
        }
        assert!(self.reads(verdict), "not {verdict}:\n{}", self.screen);
    }

    /// The next step if the screen asks for the addresses of the nodes, which only their consoles show.
    fn read_consoles(&self) -> String {
        let words: Vec<&str> = self.screen.split_whitespace().collect();
        let asks = "specify the addresses of the control plane nodes with `--endpoints`";
        assert!(words.join(" ").contains(asks), "no step:\n{}", self.screen);
        let addresses = self.world.talos.endpoints().join(",");
        format!("talosctl-recover-check --endpoints {addresses}")
    }

    /// Whether the last verdict contains this word.
    fn reads(&self, verdict: &str) -> bool {
        let mut lines = self.screen.lines();
        let line = lines.rfind(|line| line.starts_with("Verdict:"));
        let sentence = line.and_then(|line| line.split('.').next());
        sentence.is_some_and(|sentence| sentence.split([' ', ',']).any(|word| word == verdict))
    }

    /// The commands on the screen, each once. In error messages, they stand between backticks.
    fn commands(&self) -> Vec<String> {
        let lines = self.screen.lines();
        let lines = lines.filter_map(|line| line.strip_prefix("  "));
        let mut found: Vec<&str> = lines.filter(|line| is_command(line)).collect();
        if found.is_empty() {
            found = quoted(&self.screen)
                .filter(|text| is_command(text))
                .collect();
        }
        let mut commands: Vec<String> = Vec::new();
        for command in found {
            assert!(can_be_typed(command), "`{command}`:\n{}", self.screen);
            if !commands.iter().any(|known| known == command) {
                commands.push(command.to_owned());
            }
        }
        commands
    }
}

/// Accepts every default, and agrees to what the screens recommend.
fn answer(question: &str) -> &'static str {
    let answers = [
        ("name of the cluster", "prod"),
        ("Location", "s3://backups/prod"),
        ("identity", "key.txt"),
        ("[no]", "yes"),
    ];
    let known = answers.iter().find(|(words, _)| question.contains(words));
    known.map_or("", |(_, answer)| *answer)
}

fn is_command(text: &str) -> bool {
    text.starts_with("talosctl") || text.starts_with("kubectl")
}

/// Text between backticks in hints.
fn quoted(screen: &str) -> impl Iterator<Item = &str> {
    let hints = screen.lines().filter(|line| line.starts_with("hint:"));
    hints.flat_map(|hint| hint.split('`').skip(1).step_by(2))
}

/// Whether a command has neither placeholders such as FILE nor empty arguments.
fn can_be_typed(command: &str) -> bool {
    let is_placeholder =
        |word: &str| word.len() > 2 && word.bytes().all(|byte| byte.is_ascii_uppercase());
    let has_gap = ["  ", "''", "…"].iter().any(|gap| command.contains(gap));
    !has_gap && !command.split([' ', '/', ',', '=']).any(is_placeholder)
}

/// Breaks a cluster and repairs it.
fn solve(name: &str) {
    let disaster = ALL.iter().find(|disaster| disaster.name == name).unwrap();
    let exercise = disaster.start();
    let mut operator = Operator::checks(&exercise.world);
    operator.reaches(disaster.verdict);
    if let Some(repair) = disaster.repair_outside {
        repair(&exercise.world.talos).unwrap();
        assert_eq!(exercise.problem_after(SETTLE), None);
        return;
    }
    let mut problem = None;
    for _ in 0..ROUNDS {
        for command in operator.commands() {
            operator.types(&command);
        }
        problem = exercise.problem_after(SETTLE);
        if problem.is_none() {
            return;
        }
        operator.types("talosctl-recover-check");
    }
    panic!("{}", problem.unwrap_or_default());
}

#[test]
fn a_node_is_switched_off() {
    solve("one-off");
}

#[test]
#[ignore = "like a_node_is_switched_off: `make disasters`"]
fn a_node_is_cut_off_from_the_network() {
    solve("one-cut-off");
}

#[test]
fn a_database_is_damaged() {
    solve("one-damaged");
}

#[test]
#[ignore = "like a_database_is_damaged: `make disasters`"]
fn a_wal_is_damaged() {
    solve("one-log-damaged");
}

#[test]
fn an_etcd_hangs() {
    solve("one-hangs");
}

#[test]
#[ignore = "like an_etcd_hangs: `make disasters`"]
fn the_only_etcd_hangs() {
    solve("single-hangs");
}

#[test]
fn the_image_of_etcd_cannot_be_pulled() {
    solve("one-without-image");
}

#[test]
fn a_replaced_node_is_in_maintenance_mode() {
    solve("one-in-maintenance");
}

#[test]
fn a_member_has_no_node() {
    solve("dead-member");
}

#[test]
fn the_database_is_full_of_old_versions() {
    solve("no-space");
}

#[test]
fn the_database_is_full_of_live_data() {
    solve("full");
}

#[test]
fn a_replaced_node_of_type_init_started_a_new_cluster() {
    solve("init-replaced");
}

#[test]
#[ignore = "like a_database_is_damaged: `make disasters`"]
fn the_wal_of_a_node_of_type_init_is_damaged() {
    solve("init-damaged");
}

#[test]
fn two_of_three_nodes_are_dead() {
    solve("two-of-three-dead");
}

#[test]
#[ignore = "like two_of_three_nodes_are_dead: `make disasters`"]
fn one_of_two_nodes_is_dead() {
    solve("one-of-two-dead");
}

#[test]
#[ignore = "like two_of_three_nodes_are_dead: `make disasters`"]
fn three_of_five_nodes_are_dead() {
    solve("three-of-five-dead");
}

#[test]
#[ignore = "like two_of_three_nodes_are_dead: `make disasters`"]
fn two_of_three_nodes_were_reset() {
    solve("two-of-three-reset");
}

#[test]
fn all_wals_are_damaged() {
    solve("logs-damaged");
}

#[test]
#[ignore = "like the_only_database_is_damaged: `make disasters`"]
fn all_databases_are_damaged() {
    solve("all-damaged");
}

#[test]
#[ignore = "like the_only_node_was_wiped: `make disasters`"]
fn all_nodes_were_wiped() {
    solve("all-wiped");
}

#[test]
fn the_only_node_was_wiped() {
    solve("single-wiped");
}

#[test]
fn the_only_database_is_damaged() {
    solve("single-damaged");
}

#[test]
fn the_newest_backup_is_damaged() {
    solve("newest-backup-damaged");
}

#[test]
fn somebody_bootstrapped_an_empty_etcd() {
    solve("empty-cluster");
}

#[test]
fn the_time_server_is_down_after_a_power_cut() {
    solve("no-time");
}

#[test]
fn a_log_fills_the_only_disk() {
    solve("disk-full");
}

#[test]
fn the_talosconfig_has_only_a_dead_vip() {
    solve("only-vip");
}

#[test]
fn a_replaced_node_stays_off_after_a_power_cut() {
    solve("replaced");
}

#[test]
fn all_nodes_have_new_addresses_after_a_power_cut() {
    solve("new-addresses");
}

#[test]
#[ignore = "like the_time_server_is_down_after_a_power_cut: `make disasters`"]
fn dns_and_time_server_are_down_after_a_power_cut() {
    solve("no-dns");
}

#[test]
fn every_disaster_to_practise_has_a_test() {
    for disaster in ALL {
        let call = format!("solve(\"{}\");", disaster.name);
        assert!(include_str!("mod.rs").contains(&call), "{call}");
    }
}
