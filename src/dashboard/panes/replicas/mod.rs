//! Pane 5: the lag of the replicas.

pub(crate) mod scope;
pub(crate) mod state;
pub(crate) mod text;
pub(crate) mod update;
#[cfg(feature = "tui")]
pub(crate) mod view;
