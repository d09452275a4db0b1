//! `U`: undoes an applied plan.

pub(crate) mod update;
#[cfg(feature = "tui")]
pub(crate) mod view;
