//! Pane 4: what fills each volume.

pub(crate) mod state;
pub(crate) mod text;
pub(crate) mod update;
#[cfg(feature = "tui")]
pub(crate) mod view;
