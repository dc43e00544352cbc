//! Stores that fail, lock, restrict or lie.

mod default_retention;
mod faults;
mod hostile;
mod locked;
mod repeated_keys;
mod write_only;
