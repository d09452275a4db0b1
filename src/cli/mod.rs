//! The command line: it parses the arguments, runs one command, prints text or JSON, and turns errors into exit codes.

mod admin_run;
pub(crate) mod args;
pub(crate) mod command;
mod confirm;
mod context;
pub(crate) mod help;
mod incomplete;
#[cfg(test)]
#[path = "../../tests/reference/json/mod.rs"]
mod json_reference;
mod output;
mod plan_run;
mod planning;
#[cfg(test)]
mod printed_tests;
mod report;
mod run;
mod signals;

pub use run::run;
