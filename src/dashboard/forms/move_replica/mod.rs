//! Moves a replica to another log dir of its broker.

pub(crate) mod state;
pub(crate) mod update;
pub(crate) mod view;
