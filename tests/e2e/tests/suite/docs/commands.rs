//! Runs the commands of the documentation as printed.

use std::collections::BTreeMap;

use e2e::documents::{all, blocks, fenced};
use e2e::{BUCKET, World, repository, text};
use regex::Regex;

use crate::support::{backed_up, ok};

/// Creates a world with one backup.
fn world() -> World {
    let world = World::with_etcd();
    ok(&backed_up(&world, &["s3://backups/prod"], &[]));
    world
}

fn run(world: &World, document: &str, least: usize) {
    let blocks = blocks(document);
    assert!(blocks.len() >= least, "{document}: {}", blocks.len());
    for block in blocks {
        let output = world.shell(&block);
        assert!(
            output.status.success(),
            "{document}:\n{block}\n{}",
            text(&output.stderr)
        );
    }
}

#[test]
fn the_install_page_runs_as_written() {
    let world = world();
    // The page creates a new key, but the existing backup needs the old one.
    let key = std::fs::read_to_string(world.path("key.txt")).unwrap();
    std::fs::remove_file(world.path("key.txt")).unwrap();
    // The interop tests run those that create the Secret.
    let blocks = blocks("docs/install.md").into_iter();
    let blocks = blocks.filter(|block| block.starts_with("kubectl etcdbackup"));
    let blocks: Vec<String> = blocks.collect();
    let [keygen, verify] = blocks.as_slice() else {
        panic!("{blocks:?}");
    };
    let created = world.shell(keygen);
    ok(&created);
    assert!(text(&created.stdout).starts_with("age1"));
    std::fs::write(world.path("key.txt"), key).unwrap();
    ok(&world.shell(verify));
}

#[test]
fn the_migration_from_talos_backup_runs_as_written() {
    let world = world();
    run(&world, "docs/migrate-from-talos-backup.md", 2);
    // The page also mentions a destination that ends in `//`.
    ok(&backed_up(&world, &["s3://backups/old//"], &[]));
    let keys = world.s3.keys(BUCKET, "old/");
    assert!(keys[0].starts_with("old//prod-"), "{keys:?}");
    let list = world.shell("kubectl etcdbackup list s3://backups/old// -o name");
    assert!(
        text(&list.stdout).contains("old//prod-"),
        "{}",
        text(&list.stdout)
    );
}

#[test]
fn the_readme_runs_as_printed() {
    let world = world();
    let blocks = blocks("README.md");
    // `make demo` and `make test` would run this test again.
    let blocks: Vec<_> = blocks
        .iter()
        .filter(|block| !block.contains("make "))
        .collect();
    assert_eq!(blocks.len(), 1, "{blocks:?}");
    for block in blocks {
        let output = world.shell(block);
        assert!(output.status.success(), "{block}\n{}", text(&output.stderr));
    }
}

#[test]
fn documented_verifications_run_as_written() {
    let world = world();
    let mut blocks = blocks("docs/operations.md").into_iter();
    let block = blocks.find(|block| block.starts_with("kubectl etcdbackup verify "));
    let block = block.unwrap();
    assert!(block.contains(" --deep ") && block.contains(" --drill "));
    ok(&world.shell_with_etcd(&block));
}

#[test]
fn the_configs_page_runs_as_written() {
    let world = crate::backup::configs::world();
    let blocks = blocks("docs/configs.md");
    // The page's cluster name is the name of the Talos context here.
    let block = blocks[0].replace("cp-1.yaml", "saved.yaml");
    ok(&world.shell(&block));
    let saved = std::fs::read_to_string(world.path("saved.yaml")).unwrap();
    assert!(
        saved.contains("hostname: cp-1"),
        "the config of another node"
    );
    // age alone can decrypt it, no matter which tool fetched the object.
    let open = blocks
        .iter()
        .find(|block| block.contains("age -d"))
        .unwrap();
    let key = world.s3.all_keys(BUCKET);
    let key = key.iter().find(|key| key.contains(".configs/")).unwrap();
    std::fs::write(world.path("object"), world.s3.object(BUCKET, key).unwrap()).unwrap();
    let (fetch, open) = open.split_once(" | ").unwrap();
    assert!(
        fetch.starts_with("aws s3 cp s3://backups/prod/.configs/"),
        "{fetch}"
    );
    ok(&world.shell(&format!("cat object | {open}")));
    assert_eq!(
        std::fs::read_to_string(world.path("cp-1.yaml")).unwrap(),
        saved
    );
}

#[test]
fn the_configuration_and_retention_pages_run_as_written() {
    let world = world();
    ok(&backed_up(&world, &["s3://backups/other"], &[]));
    for block in blocks("docs/configuration.md") {
        let block = block.replace("s3://other/place", "s3://backups/other -o o");
        ok(&world.shell(&block));
    }
    let blocks = fenced("docs/retention.md", "");
    assert_eq!(blocks.len(), 1, "{blocks:?}");
    for block in blocks {
        ok(&world.shell(&block));
    }
}

/// After the theft of a key, the new key opens everything, and nothing for the old one is left.
#[test]
fn age_keys_are_changed_as_written() {
    let world = crate::backup::configs::world();
    ok(&world.shell("age-keygen -o new.txt && age-keygen -y new.txt > new-recipients.txt"));
    ok(&world.shell("cp key.txt old.txt"));
    for _ in 0..2 {
        ok(&backed_up(&world, &["s3://backups/prod"], &[]));
    }
    // After the first step, backups are encrypted for the new key.
    ok(&world.shell("kubectl etcdbackup now --direct s3://backups/prod -R new-recipients.txt --cluster-name prod"));
    let blocks = blocks("docs/retention.md");
    let [copy, check, delete] = &blocks[..] else {
        panic!("{blocks:?}");
    };
    ok(&world.shell(copy));
    // The sample is not a database, which only `--deep` notices.
    ok(&world.shell(&check.replace(" --deep", "")));
    assert_eq!(delete, "aws s3 rm s3://backups/prod --recursive\n");
    for key in world.s3.all_keys(BUCKET) {
        if key.starts_with("prod/") {
            world.s3.remove(BUCKET, &key);
        }
    }
    ok(&world.shell("talosctl-snapshot-pull s3://backups/new -i new.txt -o db.snapshot"));
    ok(&world.shell(
        "kubectl etcdbackup configs get s3://backups/new --node cp-1 -i new.txt -o cp-1.yaml",
    ));
}

#[test]
fn documented_cron_job_commands_run_as_written() {
    let cluster = crate::catalogue::status::verified();
    let mut blocks = fenced("docs/install.md", "").into_iter();
    let first = blocks
        .find(|block| block.contains("etcdbackup now") && block.contains("etcdbackup status"));
    ok(&cluster.world.shell(&first.expect("a first run")));
    for block in fenced("docs/operations.md", "") {
        ok(&cluster.world.shell(&block));
    }
}

/// Number of code blocks in each document, and the tests that run them. A new block or a removed
/// test fails the check below. Comments mark the blocks that no test runs.
const TYPED: &[(&str, usize, &[&str])] = &[
    (
        "README.md",
        // Includes `make demo` and `make test`, which run this test.
        9,
        &[
            "five_commands_lead_from_an_archive_to_a_verified_backup",
            "documented_commands_open_a_backup",
            "documented_archive_commands_run_as_written",
            "documented_krew_commands_run_as_written",
            "the_readme_recovers_a_cluster",
            "the_readme_shows_deleted_objects",
            "the_readme_runs_as_printed",
        ],
    ),
    // A diagram, and the output of a program from the repository.
    ("docs/architecture.md", 1, &[]),
    ("docs/benchmarks.md", 1, &[]),
    (
        "docs/configs.md",
        8,
        &[
            "the_configs_page_runs_as_written",
            "a_replaced_node_gets_its_config_by_hand",
            "the_keys_of_a_new_machine_config_are_checked_line_by_line",
        ],
    ),
    (
        "docs/configuration.md",
        1,
        &["the_configuration_and_retention_pages_run_as_written"],
    ),
    (
        "docs/install-programs.md",
        8,
        &[
            "documented_archive_commands_run_as_written",
            "documented_krew_commands_run_as_written",
            // Only runs with `make from-source`, because it rebuilds everything.
            "documented_cargo_install_commands_run_as_written",
        ],
    ),
    (
        "docs/install.md",
        // The tests do not install SOPS.
        7,
        &[
            "the_install_page_runs_as_written",
            "the_manifests_are_installed_as_documented",
            "documented_cron_job_commands_run_as_written",
            "the_documented_sealed_secret_contains_the_credentials",
        ],
    ),
    (
        "docs/migrate-from-talos-backup.md",
        2,
        &["the_migration_from_talos_backup_runs_as_written"],
    ),
    (
        "docs/operations.md",
        6,
        &[
            "documented_cron_job_commands_run_as_written",
            "documented_verifications_run_as_written",
            "the_documented_rehearsal_reads_every_object",
            "documented_upgrade_checks_run_as_written",
        ],
    ),
    (
        "docs/restore-objects.md",
        2,
        &[
            "a_deleted_namespace_comes_back_from_a_backup",
            "documented_commands_open_a_backup",
        ],
    ),
    (
        "docs/retention.md",
        4,
        &[
            "the_configuration_and_retention_pages_run_as_written",
            "age_keys_are_changed_as_written",
        ],
    ),
    (
        "docs/runbook.md",
        15,
        &[
            "the_runbook_recovers_a_cluster_line_by_line",
            "the_cause_of_a_practised_disaster_is_shown_only_at_the_end",
        ],
    ),
    (
        "docs/signatures.md",
        8,
        &[
            "openssl_verifies_a_backup_with_a_certificate_of_talosctl",
            "list_verify_and_status_show_the_signer_and_hide_nothing",
            "a_missing_ca_is_reported_once",
            "one_unsigned_backup_is_accepted_by_its_full_url",
            "an_administrator_signs_an_unsigned_backup_by_its_full_url",
            "with_the_same_recipients_backups_are_only_signed_again",
            "the_host_that_verifies_gets_its_own_identity",
        ],
    ),
    (
        "docs/recovery/access.md",
        7,
        &[
            "an_admin_certificate_can_be_created_by_hand",
            "a_replaced_node_gets_its_config_by_hand",
            "a_deleted_namespace_comes_back_from_a_backup",
        ],
    ),
    (
        "docs/recovery/before-a-restore.md",
        2,
        &[
            "a_replaced_node_gets_its_config_by_hand",
            "controllers_can_be_scaled_down_by_hand",
        ],
    ),
    (
        "docs/recovery/by-hand.md",
        12,
        &["a_dead_cluster_can_be_recovered_by_hand"],
    ),
    (
        "docs/recovery/earlier-backup.md",
        8,
        &[
            "a_backup_from_before_the_damage_is_found_line_by_line",
            "a_wrongly_restored_snapshot_is_replaced_line_by_line",
        ],
    ),
    (
        "docs/recovery/omni.md",
        // Omni is a hosted service, and `omnictl` works with nothing else.
        2,
        &["a_snapshot_without_kubernetes_can_be_stored_verified_and_drilled"],
    ),
    (
        "docs/recovery/salvage.md",
        9,
        &[
            "surviving_databases_are_saved_and_restored_line_by_line",
            "a_cluster_with_only_damaged_databases_is_recovered_line_by_line",
            "surviving_databases_can_be_copied_by_hand",
        ],
    ),
];

fn sources(folder: &std::path::Path) -> String {
    let entries = std::fs::read_dir(folder).unwrap();
    let paths = entries.map(|entry| entry.unwrap().path());
    let text = |path: std::path::PathBuf| match path.is_dir() {
        true => sources(&path),
        false => std::fs::read_to_string(path).unwrap(),
    };
    paths.map(text).collect()
}

#[test]
fn every_documented_command_has_a_test() {
    let suites = ["tests/e2e/tests/suite", "tests/interop/suite"];
    let sources: String = suites
        .map(|folder| sources(&repository().join(folder)))
        .concat();
    let told = |document: &String| blocks(document).len() + fenced(document, "").len();
    let documents = all()
        .into_iter()
        .map(|document| (told(&document), document));
    let documents = documents.filter(|(told, _)| *told > 0);
    let documents: BTreeMap<_, _> = documents.map(|(told, name)| (name, told)).collect();
    let claimed = TYPED
        .iter()
        .map(|(name, told, _)| ((*name).to_owned(), *told));
    assert_eq!(
        documents,
        claimed.collect(),
        "number of code blocks in each document"
    );
    for (document, _, tests) in TYPED {
        for test in *tests {
            assert!(
                sources.contains(&format!("]\nfn {test}()")),
                "{document}: no test is named {test}"
            );
        }
    }
}

/// The anchors that GitHub creates for the headings of a page.
fn anchors(page: &str) -> Vec<String> {
    let headings = page.lines().filter_map(|line| line.strip_prefix('#'));
    let is_kept = |letter: &char| letter.is_alphanumeric() || " -_".contains(*letter);
    let anchor = |heading: &str| {
        let words = heading.trim_start_matches('#').trim().to_lowercase();
        words.chars().filter(is_kept).collect::<String>()
    };
    headings
        .map(|line| anchor(line).replace(' ', "-"))
        .collect()
}

#[test]
fn every_link_to_a_file_or_heading_has_a_target() {
    let link = Regex::new(r"\]\(([^)\s]+)\)").unwrap();
    let mut links = 0;
    for document in all() {
        let page = repository().join(&document);
        let text = std::fs::read_to_string(&page).unwrap();
        for found in link.captures_iter(&text) {
            let target = &found[1];
            if target.contains("://") {
                continue;
            }
            let (path, anchor) = target.split_once('#').unwrap_or((target, ""));
            let file = match path {
                "" => page.clone(),
                path => page.parent().unwrap().join(path),
            };
            assert!(file.exists(), "{document}: {target}");
            let has_anchor = || {
                let linked = std::fs::read_to_string(&file).unwrap();
                anchors(&linked).iter().any(|known| known == anchor)
            };
            assert!(anchor.is_empty() || has_anchor(), "{document}: {target}");
            links += 1;
        }
    }
    assert!(links > 100, "only {links} links");
}
