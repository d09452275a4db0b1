//! The record viewer, which takes the place of any pane.

pub(crate) mod state;
pub(crate) mod update;
pub(crate) mod view;
