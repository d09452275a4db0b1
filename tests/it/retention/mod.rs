//! Retention verdicts, compared with what real brokers deleted.

mod advice;
mod compaction;
mod golden;
pub(crate) mod tiered_storage;
