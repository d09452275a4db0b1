//! `x`: the actions for the selected row.

pub(crate) mod items;
pub(crate) mod update;
#[cfg(feature = "tui")]
pub(crate) mod view;
