//! End-to-end tests that run the built programs. All modules are one binary, because linking many
//! test binaries takes long.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    missing_docs,
    reason = "tests stop at the first surprise"
)]

mod archive;
mod certificates;
mod completion;
mod configs;
mod configuration;
mod default_retention;
mod destinations;
mod disasters;
mod displaced;
mod documents;
mod drill_access;
mod foreign;
mod forged;
mod fresh_machine;
mod freshness;
mod generated;
mod good_backups;
mod hashkv;
mod help;
mod hints;
mod hostile_store;
mod image;
mod in_cluster;
mod inside;
mod inspect;
mod keygen;
mod kill;
mod listing;
mod local_problems;
mod locked;
mod looks;
mod manifests;
mod manners;
mod names;
mod new_store;
mod official;
mod opened;
mod other_etcd;
mod path;
mod pictures;
mod pipes;
mod progress;
mod prune;
mod pulling;
mod raw;
mod recover;
mod recover_check;
mod recover_guide;
mod repeated_keys;
mod routing;
mod screen;
mod secrets;
mod security_page;
mod shells;
mod signed;
mod sixty_days;
mod status;
mod store_faults;
mod support;
mod talos_faults;
mod transfer;
mod undelete;
mod unencrypted;
mod verify;
mod workflows;
mod write_only;
mod wrong_input;
