//! `?`: the help.

#[cfg(feature = "tui")]
pub(crate) mod view;
