//! `F`: frees space.

pub(crate) mod state;
pub(crate) mod update;
pub(crate) mod view;
