//! The headless root: arguments, one module for each command, reports as text and JSON, errors to exit codes.

mod admin_run;
mod apply;
pub(crate) mod args;
mod choices;
pub(crate) mod command;
mod confirm;
mod context;
mod error;
mod freed_report;
pub(crate) mod help;
mod incomplete;
mod output;
mod plan_run;
mod planning;
#[cfg(test)]
mod printed_tests;
mod report;
mod run;
mod signals;
mod value;

pub use run::run;
