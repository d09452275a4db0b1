//! The dashboard's first screen (key 1), which shows a summary of each main pane.

pub(crate) mod state;
pub(crate) mod update;
pub(crate) mod view;
