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
pub use copies::read_copies;
pub use groups::read_group_commits;
pub(crate) use groups::{CommitReach, read_commits};
pub use read::{FactsRequest, read_cluster_facts, read_copied_facts};
pub use uncopied::read_uncopied;
