//! Pane 7: the events.

pub(crate) mod view;
