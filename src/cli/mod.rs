//! The headless root: arguments, one module for each command, reports as text and JSON, errors to exit codes.

mod admin_run;
mod apply;
#[doc(hidden)]
pub mod args;
mod choices;
#[doc(hidden)]
pub mod command;
mod confirm;
mod context;
mod error;
mod freed_report;
mod help;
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

#[doc(hidden)]
pub use crate::compat::cli::*;

pub use run::run;

// Rustdoc shows only what a program needs. These items are released too.
#[doc(hidden)]
pub use self::value::HashPrefix;
