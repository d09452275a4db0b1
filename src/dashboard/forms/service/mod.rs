//! `B` and `H`: start and stop the broker.

pub(crate) mod state;
pub(crate) mod update;
pub(crate) mod view;
