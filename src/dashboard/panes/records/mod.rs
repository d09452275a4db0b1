//! The record viewer, which takes the place of any pane.

mod loss;
pub(crate) mod state;
pub(crate) mod update;
pub(crate) mod view;
