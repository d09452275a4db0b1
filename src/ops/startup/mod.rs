//! Watches a broker start: its server log, its catch-up and its first retention pass.
//!
//! The *watch* is a `StartupWatch`, which turns the server log and the process into progress reports. `setup` builds
//! it. [`follow`] runs it until the startup ends, [`probe`] samples it for a second, and `background` runs it for the
//! dashboard.

pub(crate) mod background;
pub(crate) mod catch_up;
pub(crate) mod follow;
pub(crate) mod last_stop;
pub(crate) mod probe;
pub(crate) mod setup;
