//! Reads MirrorMaker 2 facts from log dirs: each partition's offsets, MirrorMaker's internal topics and the group
//! commits.
//!
//! Nothing is changed and no lock is needed. Memory use depends on the number of keys in those topics, not of records.

mod batches;
mod copies;
mod groups;
mod read;
mod records;
mod uncopied;

pub(super) use batches::{each_batch, segments_in};
pub(crate) use copies::read_copies;
pub(crate) use groups::{CommitReach, read_commits};
pub(crate) use read::read_copied_facts;
pub use read::{FactsRequest, read_cluster_facts};
pub(crate) use uncopied::read_uncopied;
