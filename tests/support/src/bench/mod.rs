//! The logs, the broker and the slow disk on which the benches time a recovery.
#![expect(clippy::print_stdout, reason = "a bench prints")]

pub mod logs;
pub mod node;
pub mod slow_disk;
