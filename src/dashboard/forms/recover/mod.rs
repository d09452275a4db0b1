//! The choice of a repair for each damaged partition.

pub(crate) mod state;
pub(crate) mod update;
#[cfg(feature = "tui")]
pub(crate) mod view;
