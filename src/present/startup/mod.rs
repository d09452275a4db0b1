//! Describes a broker's startup: its phases, why it ended, and what to do.

pub(crate) mod kill_risks;
pub(crate) mod last_stop;
pub(crate) mod outcome;
pub(crate) mod progress;
pub(crate) mod remedy;
pub(crate) mod status;
pub(crate) mod summary;
pub(crate) mod unit_failure;
