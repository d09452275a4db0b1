//! Reads the facts that retention depends on: names, sizes, the last index entries and a few batch headers.
//!
//! This is cheap enough for a running broker. It reads each segment's last time index entry, and the headers after each
//! active segment's last index entry. Segments that startup would scan are judged by their headers, without checksums.

mod cleaned_part;
mod frontier;
mod index_end;
mod log_facts;
mod offset_gaps;
mod open_transactions;
mod read_logs;
mod sampler;
mod segment_age;
#[cfg(test)]
mod tests;

pub(crate) use cleaned_part::{
    TombstoneSearch, read_cleaner_checkpoint, read_kept_share, read_key_sample, read_tombstones,
};
pub(crate) use frontier::{EndNeed, Frontier, UNREAD_END, read_log_end, read_segment_time};
pub(crate) use index_end::last_timed_offset;
pub(in crate::engine) use index_end::{
    last_position_before, last_written_time, position_before_offset, read_index, tail_starts,
};
pub(in crate::engine) use offset_gaps::{compacted_gaps, indexes_end_early, listed_gaps, offset_gaps};
pub(crate) use open_transactions::read_split_transaction;
pub(crate) use read_logs::read_retention_with_times;
pub use read_logs::{RetentionSpec, read_retention};
pub(crate) use sampler::{LogDirSampler, SampleRequest};
pub(crate) use segment_age::AgeCheck;
pub(in crate::engine) use segment_age::WrongAge;
