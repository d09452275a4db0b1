//! Pane 4: what fills each volume.

pub(crate) mod state;
pub(crate) mod text;
pub(crate) mod update;
pub(crate) mod view;
