//! Diagnosing and recovering a control plane.

mod check;
mod disasters;
mod guide;
pub(crate) mod screen;
pub(crate) mod steps;
mod wipe_refusals;
