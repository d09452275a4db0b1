//! Pane 4 after `v`: the log dirs of every broker.

pub(crate) mod rows;
pub(crate) mod state;
#[cfg(feature = "tui")]
pub(crate) mod view;
