//! Pane 2: a scan, an apply or a startup.

pub(crate) mod state;
pub(crate) mod text;
pub(crate) mod update;
pub(crate) mod view;
