//! Pane 4 after `v`: the log dirs of every broker.

pub(crate) mod rows;
pub(crate) mod state;
pub(crate) mod view;
