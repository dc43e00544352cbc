//! The generated files in the repository match the output of the current programs.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

use e2e::{programs, repository, text};

/// Content of each file in a directory, by name.
fn files(folder: &Path) -> BTreeMap<String, String> {
    let entries = std::fs::read_dir(folder).unwrap().map(Result::unwrap);
    let files = entries.filter(|entry| entry.file_type().unwrap().is_file());
    files
        .map(|file| {
            let name = file.file_name().into_string().unwrap();
            (name, std::fs::read_to_string(file.path()).unwrap())
        })
        .collect()
}

#[test]
fn completions_and_reference_are_current() {
    let folder = tempfile::tempdir().unwrap();
    let made = Command::new(repository().join("docs/generate"))
        .arg(programs())
        .arg(folder.path())
        .env_clear()
        .env("PATH", "/usr/bin:/bin")
        .output()
        .unwrap();
    assert!(made.status.success(), "{}", text(&made.stderr));
    for (part, least) in [("completions", 36), ("docs/cli", 9)] {
        let now = files(&folder.path().join(part));
        assert!(now.len() >= least, "{part}: {}", now.len());
        let kept = files(&repository().join(part));
        let names = |files: &BTreeMap<String, String>| files.keys().cloned().collect::<Vec<_>>();
        assert_eq!(names(&kept), names(&now), "{part}: run `make documents`");
        for (name, content) in &now {
            assert!(
                kept[name] == *content,
                "{part}/{name}: run `make documents`"
            );
            assert!(!content.trim().is_empty(), "{part}/{name}");
        }
    }
}

/// `man` shows a malformed page without an error and drops the text it cannot parse.
#[test]
fn every_flag_of_help_is_in_the_man_page() {
    let folder = tempfile::tempdir().unwrap();
    for (program, verb) in [
        ("talosctl-snapshot-push", None),
        ("talosctl-recover-wipe", None),
        ("kubectl-etcdbackup", Some("now")),
    ] {
        let program = programs().join(program);
        let made = Command::new(&program)
            .arg("__manuals")
            .arg(folder.path())
            .status();
        assert!(made.unwrap().success());
        let name = program.file_name().unwrap().to_str().unwrap();
        let page = [Some(name), verb].into_iter().flatten().collect::<Vec<_>>();
        let page = folder.path().join(format!("{}.1", page.join("-")));
        let roff = std::fs::read_to_string(&page).unwrap();
        let help = Command::new(&program)
            .args(verb)
            .arg("--help")
            .output()
            .unwrap();
        let plain = roff
            .replace("\\-", "-")
            .replace("\\fB", "")
            .replace("\\fR", "");
        let shown = text(&help.stdout);
        let flags = shown.split_whitespace().filter(|word| {
            word.starts_with("--")
                && word[2..]
                    .chars()
                    .all(|c| c.is_ascii_lowercase() || c == '-')
        });
        let is_flag = |c: char| c.is_ascii_lowercase() || c == '-';
        let described: Vec<&str> = plain.split(|c| !is_flag(c)).collect();
        let mut seen = 0;
        for flag in flags.filter(|flag| flag.len() > 2) {
            assert!(
                described.contains(&flag),
                "{flag} is not in {}",
                page.display()
            );
            seen += 1;
        }
        assert!(seen > 10, "{seen}");
        assert!(plain.contains("Examples:"), "{}", page.display());
    }
}
