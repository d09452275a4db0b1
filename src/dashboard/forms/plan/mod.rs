//! The dialog that reviews, confirms and applies a plan.

pub(crate) mod admin_state;
pub(crate) mod admin_update;
mod context;
pub(crate) mod open;
pub(crate) mod request;
pub(crate) mod state;
pub(crate) mod update;
pub(crate) mod view;
