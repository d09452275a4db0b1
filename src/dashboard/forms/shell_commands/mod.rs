//! `c`: the screen as shell commands.

pub(crate) mod state;
pub(crate) mod text;
pub(crate) mod update;
#[cfg(feature = "tui")]
pub(crate) mod view;
