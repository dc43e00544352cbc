//! The documentation is true: its commands run, and its generated parts are current.

mod commands;
mod coverage;
mod generated;
mod hints;
mod links;
mod pictures;
mod security_page;
