//! What all programs share: help, variables, completion, output and errors.

mod completion;
mod configuration;
pub(crate) mod help;
mod looks;
mod manners;
mod names;
mod progress;
mod shells;
pub(crate) mod wrong_input;
