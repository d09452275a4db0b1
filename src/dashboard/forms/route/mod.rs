//! `R`: the whole route, and the run that one confirmation starts.

pub(crate) mod limits;
pub(crate) mod open;
pub(crate) mod run;
pub(crate) mod state;
pub(crate) mod update;
pub(crate) mod view;
