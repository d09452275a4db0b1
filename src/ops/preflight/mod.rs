//! Collects the facts that the preflight rules need, and runs the rules.

pub(crate) mod config;
mod container;
mod edited_retention;
pub(crate) mod facts;
pub(crate) mod failing_disk;
pub(crate) mod split;
pub(crate) mod stop;
mod zookeeper;

pub use facts::{startup_facts, startup_facts_with_progress, startup_problems};

pub use crate::host::ports::Ports;
