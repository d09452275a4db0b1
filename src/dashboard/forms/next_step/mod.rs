//! `R`: opens the next step.

pub(crate) mod state;
pub(crate) mod update;
pub(crate) mod view;
