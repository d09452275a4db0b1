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

pub(crate) use copied::read_copied;
pub(crate) use details::read_details;
pub(crate) use read::{LiveRequest, read_live_facts};
