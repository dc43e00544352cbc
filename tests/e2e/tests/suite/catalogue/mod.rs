//! Backups that are in a store: listing, pulling, verifying, copying and pruning them.

mod copy;
mod foreign;
pub(crate) mod freshness;
mod good_backups;
mod list;
mod local_problems;
mod many_days;
pub(crate) mod prune;
mod pull;
pub(crate) mod status;
mod verdicts;
mod verify;
