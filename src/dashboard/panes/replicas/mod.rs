//! Pane 5: the lag of the replicas.

pub(crate) mod scope;
pub(crate) mod state;
pub(crate) mod text;
pub(crate) mod update;
pub(crate) mod view;
