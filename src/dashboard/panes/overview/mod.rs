//! Pane 1: the summaries of the other panes.

pub(crate) mod state;
pub(crate) mod update;
#[cfg(feature = "tui")]
pub(crate) mod view;
