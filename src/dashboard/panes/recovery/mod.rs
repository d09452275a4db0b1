//! Pane 2: a scan, an apply or a startup.

pub(crate) mod state;
pub(crate) mod text;
pub(crate) mod update;
#[cfg(feature = "tui")]
pub(crate) mod view;
