//! `T`: truncates a partition.

mod checks;
pub(crate) mod state;
pub(crate) mod update;
#[cfg(feature = "tui")]
pub(crate) mod view;
