//! Moves a replica to another log dir of its broker.

pub(crate) mod state;
pub(crate) mod update;
#[cfg(feature = "tui")]
pub(crate) mod view;
