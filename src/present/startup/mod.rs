//! Describes a broker's startup: its phases, why it ended, and what to do.

pub mod kill_risks;
pub(crate) mod last_stop;
pub(crate) mod outcome;
pub(crate) mod progress;
pub mod remedy;
pub mod status;
pub(crate) mod summary;
pub(crate) mod unit_failure;

#[doc(hidden)]
pub use crate::compat::present::startup::*;
