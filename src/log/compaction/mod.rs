//! The rules by which records are removed from a compacted log.
//!
//! The data records of a log are numbered in the order in which they are read. Offsets would not do, because a cleaned
//! log can span far more offsets than it has records.

mod batch;
mod history;
mod newest_keys;
mod record_set;

pub(crate) use batch::{for_each_record, without_all_records, without_records};
pub(crate) use history::ProducerHistory;
pub(crate) use newest_keys::NewestKeys;
pub(crate) use record_set::RecordSet;
