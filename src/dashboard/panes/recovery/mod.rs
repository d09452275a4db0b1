//! Pane 2, Recovery: the state of each partition during and after a scan, a job of krescue or a Kafka startup.

pub(crate) mod state;
pub(crate) mod text;
pub(crate) mod update;
pub(crate) mod view;
