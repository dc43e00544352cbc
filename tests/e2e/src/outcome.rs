//! What the tests check and read after a program has ended, in addition to `assert_cmd`.

use assert_cmd::assert::Assert;
use predicates::str::contains;
use serde_json::Value;

use crate::text;

/// Extends the result of [`crate::World::run`].
pub trait Outcome: Sized {
    /// Checks the exit code, and that stderr has an error, a hint and `words`.
    #[track_caller]
    fn refused(self, code: i32, words: &str) -> Self;

    /// The exit code. Panics if a signal ended the program.
    #[track_caller]
    fn exit_code(&self) -> i32;

    /// Invalid UTF-8 is replaced.
    fn stdout_text(&self) -> String;

    /// Invalid UTF-8 is replaced.
    fn stderr_text(&self) -> String;

    /// Stdout, followed by stderr.
    fn all_text(&self) -> String {
        self.stdout_text() + &self.stderr_text()
    }

    /// Parses stdout. Panics if it is not JSON.
    #[track_caller]
    fn json(&self) -> Value {
        match serde_json::from_str(&self.stdout_text()) {
            Ok(value) => value,
            Err(error) => panic!("stdout is not JSON: {error}\n{}", self.all_text()),
        }
    }
}

impl Outcome for Assert {
    fn refused(self, code: i32, words: &str) -> Self {
        self.code(code)
            .stderr(contains("error: "))
            .stderr(contains("hint: "))
            .stderr(contains(words))
    }

    fn exit_code(&self) -> i32 {
        let status = self.get_output().status;
        match status.code() {
            Some(code) => code,
            None => panic!("{status}\n{}", self.all_text()),
        }
    }

    fn stdout_text(&self) -> String {
        text(&self.get_output().stdout)
    }

    fn stderr_text(&self) -> String {
        text(&self.get_output().stderr)
    }
}
