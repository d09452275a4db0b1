//! Pane 3: what will happen to each segment.

pub(crate) mod state;
pub(crate) mod text;
pub(crate) mod update;
pub(crate) mod view;
