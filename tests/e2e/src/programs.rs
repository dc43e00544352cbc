//! Finds the programs under test, and the downloaded tools.

use std::ffi::OsStr;
use std::path::PathBuf;
use std::process::Command;
use std::sync::LazyLock;

use crate::repository;

/// Whether the programs could be built. A failure is kept, so that only the first test builds.
static BUILT: LazyLock<bool> = LazyLock::new(build);

/// Directory with the programs, built from the current sources.
///
/// # Panics
/// When they do not compile or are missing.
pub fn programs() -> PathBuf {
    assert!(*BUILT, "the programs do not compile: run `make build`");

    let folder = output_folder();
    assert!(
        folder.join("kubectl-etcdbackup").exists(),
        "the programs are missing in {}: run `make build`",
        folder.display()
    );
    folder
}

/// A downloaded tool, by its path under `target/tools`.
///
/// # Panics
/// When it is missing.
pub fn tool(path: &str) -> PathBuf {
    let tool = tools().join(path);
    assert!(
        tool.exists(),
        "{} is missing: run `make tools`, or `make interop` for the interop tests",
        tool.display()
    );
    tool
}

pub(crate) fn tools() -> PathBuf {
    std::env::var_os("ETCDBACKUP_TOOLS_DIR")
        .map_or_else(|| repository().join("target/tools"), PathBuf::from)
}

/// `cargo test` builds no programs of other packages, so a test could run those of an earlier
/// commit. This asks the same cargo for them, which takes a moment if they are current.
fn build() -> bool {
    // The demo is no test: make starts it right after its build.
    if !own_folder().ends_with("deps") {
        return true;
    }

    let folder = output_folder();
    let profile = match folder.file_name().expect("a profile") {
        name if name == "debug" => OsStr::new("dev"),
        name => name,
    };

    let mut command = Command::new(env!("CARGO"));
    // Build scripts run again if a variable changes that cargo has set for this test.
    for (name, _) in std::env::vars_os() {
        let name = name.to_string_lossy();
        if name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_") {
            command.env_remove(&*name);
        }
    }

    command
        .args(["build", "--locked", "--workspace", "--bins", "--profile"])
        .arg(profile)
        .arg("--target-dir")
        .arg(folder.parent().expect("a target directory"))
        .current_dir(repository())
        .status()
        .is_ok_and(|status| status.success())
}

/// Directory of the profile that the running test or demo was built with.
fn output_folder() -> PathBuf {
    let mut folder = own_folder();

    // Cargo puts tests one directory deeper than programs.
    if folder.ends_with("deps") {
        folder.pop();
    }
    folder
}

fn own_folder() -> PathBuf {
    let program = std::env::current_exe().expect("this program's path");
    program.parent().expect("a folder").to_owned()
}
