//! Collects the facts that the preflight rules need, and runs the rules.

pub(crate) mod checks;
pub(crate) mod config;
pub(crate) mod facts;
mod failing_disk;
pub(crate) mod ports;
pub(crate) mod split;
pub(crate) mod start;
pub(crate) mod stop;
mod zookeeper;

pub use facts::{startup_facts, startup_facts_with_progress, startup_problems};
pub use ports::Ports;
