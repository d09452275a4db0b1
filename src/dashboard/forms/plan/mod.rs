//! The dialog that reviews, confirms and applies a plan.

mod context;
pub(crate) mod open;
pub(crate) mod state;
pub(crate) mod update;
pub(crate) mod view;
