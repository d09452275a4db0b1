//! The preflight rules that need more than the facts of a startup, and the check of a shutdown.

mod cluster_id;
pub(crate) mod config;
mod container;
mod edited_retention;
pub(crate) mod failing_disk;
mod isr_peers;
pub(crate) mod rules;
pub(crate) mod split;
pub(crate) mod stop;
mod voter_stop;
mod zookeeper;
