//! Describes a broker's startup: its phases, why it ended, and what to do.

pub(crate) mod last_stop;
pub(crate) mod outcome;
pub(crate) mod progress;
pub(crate) mod remedy;
