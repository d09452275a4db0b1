//! `T`: truncates a partition.

mod checks;
pub(crate) mod state;
pub(crate) mod update;
pub(crate) mod view;
