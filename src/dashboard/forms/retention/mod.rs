//! `W`: tries and changes retention limits.

pub(crate) mod outcome;
pub(crate) mod state;
pub(crate) mod update;
pub(crate) mod view;
