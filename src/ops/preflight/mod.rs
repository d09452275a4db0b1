//! The preflight rules that need more than the facts of a startup, and the check of a shutdown.

pub(crate) mod config;
pub(crate) mod rules;
pub(crate) mod stop;
