//! `c`: the screen as shell commands.

pub(crate) mod state;
pub(crate) mod text;
pub(crate) mod update;
pub(crate) mod view;
