//! The Segments pane (key 3), which shows what retention, a startup or a plan will do with each segment.

pub(crate) mod state;
pub(crate) mod text;
pub(crate) mod update;
pub(crate) mod view;
