//! Pane 7: the events.

#[cfg(feature = "tui")]
pub(crate) mod view;
