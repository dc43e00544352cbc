//! Backs up, verifies, prunes and restores the etcd of Talos clusters.
//!
//! An error is a [`failure::Failure`]: a message, an exit code and advice. Typed errors exist only where code
//! decides by them.

pub mod advice;
pub mod backup;
pub mod catalogue;
pub mod clock;
pub mod cronjob;
pub mod drill;
pub mod failure;
pub mod freshness;
mod json;
pub mod messages;
pub mod notify;
pub mod printable;
pub mod recovery;
pub mod retention;
pub mod saved_configs;
pub mod shared_flags;
pub mod shell;
pub mod signature;
pub mod status;
pub mod temporary_file;
pub mod transfer;
pub mod units;
pub mod verify;
