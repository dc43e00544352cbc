//! Attackers, signatures and secrets.

mod displaced;
mod drill_access;
mod forged;
mod secrets;
pub(crate) mod signed;
mod unencrypted;
