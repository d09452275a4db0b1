//! Pane 6: the flows of MirrorMaker 2.

pub(crate) mod state;
mod text;
pub(crate) mod update;
pub(crate) mod view;
