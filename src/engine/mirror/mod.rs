//! Reads MirrorMaker 2 facts from log dirs: each partition's offsets, MirrorMaker's internal topics and the group
//! commits.
//!
//! Nothing is changed and no lock is needed. Memory use depends on the number of keys in those topics, not of records.

mod copies;
mod facts;
mod records;

pub(crate) use copies::{read_copies, read_uncopied};
pub(crate) use facts::{CommitReadExtent, read_commits, read_copied_facts};
pub(super) use records::{for_each_batch, segments_in};

pub use facts::{FactsRequest, read_cluster_facts};
