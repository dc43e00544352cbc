//! Attackers, signatures and secrets.

mod displaced;
mod drill_access;
mod forged;
mod forgeries;
mod secrets;
mod signed;
mod signing;
mod unencrypted;
