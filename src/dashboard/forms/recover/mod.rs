//! The choice of a repair for each damaged partition.

pub(crate) mod state;
pub(crate) mod update;
pub(crate) mod view;
