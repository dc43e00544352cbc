//! The documentation is true: its commands run, and its generated parts are current.

mod commands;
mod generated;
mod hints;
mod pictures;
mod security_page;
