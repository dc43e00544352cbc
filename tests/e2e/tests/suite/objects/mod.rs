//! Kubernetes objects in a backup: browsing them and bringing them back.

mod open;
mod restore;
