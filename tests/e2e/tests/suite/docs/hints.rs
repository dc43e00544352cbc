//! Every command of ours in a page, screen, message or example exists and knows its flags.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use e2e::{repository, text};
use regex::Regex;

use crate::support::serving;

/// Folders and files that name our commands: pages with the help of each command, expected screens, and
/// the messages in the source code.
const SOURCES: [&str; 8] = [
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "README.md",
    "SECURITY.md",
    "docs",
    "plugins",
    "shared",
    "tests/e2e/goldens",
];

fn files(path: &Path) -> Vec<PathBuf> {
    if !path.is_dir() {
        return vec![path.to_owned()];
    }
    let entries = std::fs::read_dir(path).unwrap();
    entries
        .flat_map(|entry| files(&entry.unwrap().path()))
        .collect()
}

/// Whether the lines of an expected screen are wrapped, are wrong on purpose, or begin with a program and
/// its description.
fn is_no_example(file: &Path) -> bool {
    let path = file.to_string_lossy();
    [
        "goldens/looks/",
        "goldens/suite.txt",
        "goldens/wrong_input.txt",
    ]
    .iter()
    .any(|name| path.contains(name))
}

/// Our commands in a text: between backticks, and except in code on lines of their own.
fn commands(shown: &str, is_code: bool) -> Vec<String> {
    let program = "(?:kubectl[ -]etcdbackup|talosctl-(?:snapshot|recover)-[a-z]+)";
    let quoted = Regex::new(&format!("`({program}(?: [^`]*)?)`")).unwrap();
    let line = format!(r"(?m)^\s*(?:\$ |Then: )?({program} .*)$");
    let joined = shown.replace("\\\n", " ");
    let mut found: Vec<String> = quoted
        .captures_iter(&joined)
        .map(|found| found[1].to_owned())
        .collect();
    if !is_code {
        let lines = Regex::new(&line).unwrap();
        let lines = lines.captures_iter(&joined);
        found.extend(lines.map(|found| found[1].to_owned()));
    }
    let placeholder = Regex::new(r"\{[^}]*\}").unwrap();
    // Everything after these belongs to the shell or to another program.
    let end = Regex::new(r" -- .*| [|>&#].*|[;<].*| 2>.*").unwrap();
    let found = found.into_iter().map(|command| {
        let words: Vec<&str> = command.split_whitespace().collect();
        let command = placeholder.replace_all(&words.join(" "), "X").into_owned();
        end.replace(&command, "").into_owned()
    });
    found
        .filter(|command| !command.contains(['…', '[', '*']) && !command.contains("COMMAND"))
        .collect()
}

#[test]
fn every_named_command_exists_with_its_flags() {
    let mut named = BTreeMap::new();
    for file in SOURCES
        .iter()
        .flat_map(|source| files(&repository().join(source)))
    {
        let kind = file.extension().unwrap_or_default().to_string_lossy();
        if !["md", "rs", "txt"].contains(&&*kind) {
            continue;
        }
        let shown = std::fs::read(&file).unwrap();
        for command in commands(&text(&shown), kind == "rs" || is_no_example(&file)) {
            named.insert(command, file.clone());
        }
    }
    assert!(named.len() > 200, "{named:#?}");
    // `--help` exits before anything is contacted, but after unknown flags are rejected.
    let world = serving();
    let script = r#"export NODE1=a NODE2=b NODE3=c NODE4=d WORKER=e
    while read -r command; do
        (eval "$command --help") > /dev/null 2> error < /dev/null && continue
        grep -q 'invalid value `[A-Z]*`' error || echo "$command: $(head -n 1 error)"
    done < commands"#;
    let lines: Vec<&str> = named.keys().map(String::as_str).collect();
    std::fs::write(world.path("commands"), lines.join("\n") + "\n").unwrap();
    let wrong = text(&world.shell(script).stdout);
    let wrong: Vec<String> = wrong
        .lines()
        .map(|line| {
            let named = named
                .iter()
                .rev()
                .find(|(command, _)| line.starts_with(*command));
            format!(
                "{}: {line}",
                named.map_or("".into(), |(_, file)| file.display().to_string())
            )
        })
        .collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// The release archive has no documentation, so hints print URLs.
#[test]
fn every_page_in_a_hint_exists() {
    let named = Regex::new(r#"\bpage\("([^"]+)"\)"#).unwrap();
    let sources = ["plugins", "shared"].map(|folder| files(&repository().join(folder)));
    let mut pages = 0;
    for file in sources.concat() {
        let source = text(&std::fs::read(&file).unwrap());
        for found in named.captures_iter(&source) {
            let page = repository().join("docs").join(&found[1]);
            assert!(page.exists(), "{}: {}", file.display(), page.display());
            pages += 1;
        }
    }
    assert_ne!(pages, 0);
}
