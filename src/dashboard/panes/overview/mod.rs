//! Pane 1: the summaries of the other panes.

pub(crate) mod state;
pub(crate) mod update;
pub(crate) mod view;
