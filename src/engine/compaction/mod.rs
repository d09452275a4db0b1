//! Reads the keys of a compacted partition, and finds the records that Kafka's cleaner would remove.
//!
//! A record is removed if its transaction was aborted, or if a later, committed record has the same key. Both records
//! must be before the *horizon*: the first offset that is in an open transaction or beyond the [`ReadBounds`]. So the
//! result is a log that the cleaner has compacted up to the horizon, except that tombstones and markers never expire.
//!
//! One record with the largest timestamp of each segment stays in any case. For a time, Kafka searches only the first
//! segment that is new enough, and finds nothing if that segment has its timestamp from an empty batch or from its
//! modification time. Kafka's cleaner merges such segments away, which takes space. A lower timestamp would let
//! retention raise the log start offset early.
//!
//! Nothing here changes a file. `engine::apply::compaction` swaps the new segments in.

mod batches;
mod estimate;
mod survey;
mod survivors;

pub(crate) use batches::{CompactionError, CompactionReader};
pub(in crate::engine) use estimate::overwritten_prefix_lens;
pub(crate) use estimate::{estimate_compaction, read_key_usage};
pub(in crate::engine) use survey::CompactionSurvey;
pub(crate) use survey::{ReadBounds, ReadGoal};
pub(in crate::engine) use survivors::{CompactedSegment, PieceWriter, verify_and_index};
