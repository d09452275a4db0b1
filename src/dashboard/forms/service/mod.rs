//! `B` and `H`: start and stop the broker.

mod checks;
pub(crate) mod state;
pub(crate) mod update;
#[cfg(feature = "tui")]
pub(crate) mod view;
