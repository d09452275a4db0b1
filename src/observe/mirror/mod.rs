//! Reads MirrorMaker 2 facts from a running cluster: its internal topics, the offsets of every partition, groups and
//! commits.
//!
//! Nothing is written, and no request creates a topic. Records are read up to the last stable offset.

mod commit_times;
mod contents;
mod copied;
mod details;
mod groups;
mod read;

pub use copied::read_copied;
pub use details::read_details;
pub use read::{LiveRequest, read_live_facts};

#[doc(hidden)]
pub use crate::compat::observe::mirror::*;
