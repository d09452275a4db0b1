//! The open transactions of a cluster, and the text about hanging ones.

use super::text::{self, duration, plural};
use crate::plan::retention::OpenTransaction;
use crate::terms::{CommandLine, Offset, ProducerEpoch, ProducerId, Timestamp, TopicPartition};

/// Whether an open transaction will end by itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum TransactionState {
    /// No coordinator will write its marker.
    Hanging,
    Unknown,
    /// Its coordinator will commit or abort it.
    Active,
}

impl TransactionState {
    /// Returns its name in tables and in JSON.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Hanging => "hanging",
            Self::Unknown => "unknown",
            Self::Active => "active",
        }
    }
}

/// A transaction that is open on the leader of a partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TransactionRow {
    pub(crate) partition: TopicPartition,
    pub(crate) leader: i32,
    pub(crate) producer_id: ProducerId,
    pub(crate) producer_epoch: ProducerEpoch,
    pub(crate) start_offset: Offset,
    /// The timestamp of the producer's last batch.
    pub(crate) last_timestamp: Timestamp,
    pub(crate) transactional_id: Option<String>,
    pub(crate) state: TransactionState,
    /// Why it has this state, as a phrase.
    pub(crate) reason: String,
    /// Whether it matches the last transaction that its producer committed, so that only its marker may be missing.
    pub(crate) seems_committed: bool,
}

impl TransactionRow {
    pub(crate) fn export_command(&self) -> CommandLine {
        CommandLine::export()
            .target(&self.partition)
            .from_offset(self.start_offset)
            .isolation_level("read_uncommitted")
            .build()
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TransactionReport {
    pub(crate) at: Timestamp,
    /// The number of partitions whose leader answered.
    pub(crate) checked: u64,
    /// The other partitions, each with the reason.
    pub(crate) unchecked: Vec<(TopicPartition, String)>,
    /// Whether all topics were requested, but ACLs may keep some out of the cluster's list.
    pub(crate) may_miss_topics: bool,
    /// The transactions, hanging ones first and then the oldest.
    pub(crate) rows: Vec<TransactionRow>,
}

impl TransactionReport {
    fn count(&self, state: TransactionState) -> u64 {
        self.rows.iter().filter(|row| row.state == state).count() as u64
    }

    /// Checks whether a transaction hangs, or may do so.
    pub(crate) fn has_findings(&self) -> bool {
        let is_incomplete = self.may_miss_topics || !self.unchecked.is_empty();
        is_incomplete || self.rows.iter().any(|row| row.state != TransactionState::Active)
    }

    /// Returns the answer in one or two sentences.
    pub(crate) fn headline(&self) -> String {
        let checked = plural(self.checked, "partition", "partitions");
        let hanging = self.count(TransactionState::Hanging);
        if hanging > 0 {
            let subject = plural(hanging, "transaction is", "transactions are");
            format!("HANGING: {subject} open and will never end. {BLOCKS_READERS}")
        } else if self.may_miss_topics {
            format!("UNKNOWN: no transaction is known to hang in {checked}, but ACLs may hide other partitions.")
        } else if self.has_findings() {
            format!("UNKNOWN: no transaction is known to hang in {checked}, but some could not be checked.")
        } else {
            format!("No transaction hangs in {checked}.")
        }
    }
}

const BLOCKS_READERS: &str = "Consumers with read_committed stop where a hanging transaction starts.";

/// Returns the time since `last_write`, such as `31 days`.
pub(crate) fn idle_time(last_write: Timestamp, now: Timestamp) -> String {
    let ms = u64::try_from(now.0.saturating_sub(last_write.0));
    duration(ms.unwrap_or(0) / 1000)
}

/// Describes a transaction that is older than the broker allows, and what it blocks.
pub(crate) fn hanging_text(open: &OpenTransaction, is_compacted: bool, now: Timestamp) -> String {
    let compaction = if is_compacted { " Kafka compacts nothing after it." } else { "" };
    format!(
        "A transaction of producer {} may hang, which only its coordinator can tell. It is open since offset {}, and \
         its last record is dated {} ago. {BLOCKS_READERS}{compaction}",
        open.producer_id,
        text::offset(open.first_offset),
        idle_time(open.timestamp, now)
    )
}
