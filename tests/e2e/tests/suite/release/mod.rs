//! What we ship, and how a clone is set up.

mod archive;
mod fresh_machine;
mod image;
pub(crate) mod manifests;
mod workflows;
