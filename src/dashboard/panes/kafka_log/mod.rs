//! Kafka's own log. [`PaneId`](crate::dashboard::action::PaneId) cannot grow, so this page takes the place of the Log pane.

pub(crate) mod state;
pub(crate) mod update;
pub(crate) mod view;
