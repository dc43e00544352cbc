//! End-to-end tests that run the built programs. All modules are one binary, because linking many
//! test binaries takes long.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    missing_docs,
    reason = "tests stop at the first surprise"
)]

mod backup;
mod catalogue;
mod cli;
mod docs;
mod objects;
mod recovery;
mod release;
mod security;
mod snapshot;
mod store;
mod support;
