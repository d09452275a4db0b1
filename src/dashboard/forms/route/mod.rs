//! `R` shows the *route*, the list of steps to a serving broker. One confirmation starts a *run*, which takes them all.

pub(crate) mod limits;
pub(crate) mod open;
pub(crate) mod run;
pub(crate) mod state;
pub(crate) mod update;
pub(crate) mod view;
