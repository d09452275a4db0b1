//! Watches a broker start: its server log, its catch-up and its first retention pass.
//!
//! `setup` builds the watch. [`follow`] runs it until the startup ends, [`probe`] samples it for a second, and
//! `background` runs it for the dashboard.

pub(crate) mod background;
mod broker;
pub(crate) mod catch_up;
mod causes;
pub(crate) mod container_exit;
mod first_pass;
pub(crate) mod follow;
pub(crate) mod last_stop;
pub(crate) mod lifecycle;
pub(crate) mod log_place;
pub(super) mod logs;
pub(crate) mod probe;
mod setup;
pub(crate) mod still_full;
mod strays;
mod unit_failures;
