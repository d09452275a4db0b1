//! A window of a partition's records or batches, and the text about them.

pub(crate) mod coordinator;
pub(crate) mod decode;
mod payload;

use std::collections::BTreeMap;
use std::sync::Arc;

pub(crate) use self::payload::Payload;
use super::text;
use crate::format::record_batch::BatchHeader;
use crate::plan::loss::{Cause, Copies, LossEntry, RecordState};
use crate::terms::{Offset, Timestamp};

/// What the rows of a window are.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Grain {
    Batches,
    Records,
}

/// The place around which a window is read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Anchor {
    /// This offset, or the next one that exists.
    Offset(Offset),
    /// The first record with this timestamp or a later one.
    Time(Timestamp),
    /// The first record from this offset on whose key, value or headers contain the text.
    Text(Offset, String),
}

/// Consecutive rows of a partition.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "one for each end")]
pub(crate) struct Window {
    pub(crate) entries: Vec<Entry>,
    /// The index of the anchor's row, or of the last row if the log ends before it.
    pub(crate) at: usize,
    pub(crate) has_earlier: bool,
    pub(crate) has_later: bool,
    pub(crate) log_start: Option<Offset>,
}

/// One row.
#[derive(Debug, Clone)]
pub(crate) struct Entry {
    pub(crate) first: Offset,
    /// Inclusive. It is the largest offset for damage that reaches the end of the log.
    pub(crate) last: Offset,
    /// The base offset of its segment.
    pub(crate) segment: Offset,
    pub(crate) content: Content,
    /// How its transaction ended, if a nearby marker or the transaction index shows that.
    pub(crate) outcome: Option<Outcome>,
}

#[derive(Debug, Clone)]
pub(crate) enum Content {
    Record(Arc<Batch>, Box<RecordData>),
    Batch(Arc<Batch>),
    /// Offsets or bytes that cannot be read, as a sentence.
    Damage(String),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outcome {
    Committed,
    Aborted,
}

#[derive(Debug, Clone)]
pub(crate) struct Batch {
    pub(crate) position: u64,
    pub(crate) size: u64,
    /// `None` for a message of magic 0 or 1.
    pub(crate) header: Option<BatchHeader>,
    /// The outcome that the batch gives its producer's transaction, if it is a marker.
    pub(crate) marker: Option<Outcome>,
}

#[derive(Debug, Clone)]
pub(crate) struct RecordData {
    pub(crate) timestamp: Timestamp,
    pub(crate) key: Payload,
    pub(crate) value: Payload,
    pub(crate) headers: Vec<(Payload, Payload)>,
    /// The number of headers, including those that are not listed.
    pub(crate) header_count: usize,
}

impl Batch {
    pub(crate) fn codec(&self) -> String {
        match self.header.map(|header| header.attributes.compression()) {
            Some(Ok(codec)) => codec.to_string(),
            Some(Err(_)) => "unknown".to_owned(),
            None => "old format".to_owned(),
        }
    }

    /// Returns the id of the producer if the batch holds the records of a transaction.
    pub(crate) fn transaction(&self) -> Option<i64> {
        let header = self.header?;
        let attributes = header.attributes;
        (attributes.is_transactional() && !attributes.is_control()).then_some(header.producer_id.0)
    }

    pub(crate) fn producer(&self) -> Option<i64> {
        self.header.map(|header| header.producer_id.0).filter(|id| *id >= 0)
    }

    pub(crate) fn records(&self) -> Option<u64> {
        u64::try_from(self.header?.records_count).ok()
    }
}

impl Entry {
    pub(crate) fn batch(&self) -> Option<&Batch> {
        match &self.content {
            Content::Record(batch, _) | Content::Batch(batch) => Some(batch),
            Content::Damage(_) => None,
        }
    }

    pub(crate) fn timestamp(&self) -> Option<Timestamp> {
        match &self.content {
            Content::Record(_, data) => Some(data.timestamp),
            Content::Batch(batch) => batch.header.map(|header| header.max_timestamp),
            Content::Damage(_) => None,
        }
    }

    pub(crate) fn is_in(&self, loss: &LossEntry) -> bool {
        loss.first_offset.is_some_and(|first| first <= self.last)
            && loss.last_offset.is_none_or(|last| self.first <= last)
    }

    /// Returns what is special about the row itself, in a word or two.
    pub(crate) fn kind(&self) -> Option<&'static str> {
        match (self.batch()?.marker, self.outcome, &self.content) {
            (Some(Outcome::Committed), ..) => Some("commit marker"),
            (Some(Outcome::Aborted), ..) => Some("abort marker"),
            (_, Some(Outcome::Aborted), _) => Some("aborted"),
            (_, _, Content::Record(_, data)) if data.value.is_null() => Some("tombstone"),
            _ => None,
        }
    }

    /// Describes the batch of the row in two sentences.
    pub(crate) fn batch_text(&self) -> Option<String> {
        let batch = self.batch()?;
        let size = text::bytes(batch.size);
        let position = text::count(batch.position);
        let Some(header) = batch.header else {
            return Some(format!("Message in an old format, {size} at byte {position}."));
        };
        let mut facts =
            vec![format!("Compression {}", batch.codec()), format!("leader epoch {}", header.partition_leader_epoch)];
        facts.extend(batch.producer().map(|id| format!("producer {id}")));
        facts.extend(batch.transaction().map(|_| match self.outcome {
            Some(Outcome::Committed) => "committed".to_owned(),
            Some(Outcome::Aborted) => "aborted".to_owned(),
            None => "in a transaction whose marker is not nearby".to_owned(),
        }));
        let offsets = offsets_text(header.base_offset, Some(header.last_offset()));
        Some(format!("Batch of {offsets}, {size} at byte {position}. {}.", facts.join(", ")))
    }
}

/// Returns `offset 5`, `offsets 5 to 9` or `offsets from 5`.
pub(crate) fn offsets_text(first: Offset, last: Option<Offset>) -> String {
    let from = text::offset(first);
    match last {
        Some(last) if last <= first => format!("offset {from}"),
        Some(last) => format!("offsets {from} to {}", text::offset(last)),
        None => format!("offsets from {from}"),
    }
}

/// Returns the mark of the rows of a loss, and who deletes them.
pub(crate) fn loss_labels(loss: &LossEntry) -> (&'static str, &'static str) {
    let is_refetched = loss.other_copies == Copies::Proved;
    match (loss.cause, loss.state) {
        (Cause::Plan, _) if is_refetched => ("to refetch", "The plan deletes, and Kafka refetches,"),
        (Cause::StartupRecovery, _) if is_refetched => ("to refetch", "Kafka would delete and refetch"),
        (Cause::AlreadyLost, _) if is_refetched => ("to refetch", "Kafka will refetch"),
        (_, RecordState::Uncommitted) => ("to abort", "The plan aborts this producer's records at"),
        (Cause::Plan, _) => ("to delete", "The plan deletes"),
        (_, RecordState::Expired) => ("expired", "Retention will delete"),
        (Cause::AlreadyLost, _) => ("lost", "The broker has lost"),
        (Cause::StartupTruncation, _) => ("at risk", "To follow the leader, Kafka would delete"),
        _ => ("at risk", "Kafka would delete"),
    }
}

/// Says which consumer groups have read `offset`. `commits` has the next offset of each.
pub(crate) fn readers_text(commits: &BTreeMap<String, Offset>, offset: Offset) -> String {
    const MAX_NAMES: usize = 3;
    let part = |(label, has_read): (&str, bool)| {
        let groups = commits.iter().filter(|(_, next)| (**next > offset) == has_read);
        let mut names: Vec<_> = groups.map(|(group, _)| group.clone()).collect();
        let more = names.len().saturating_sub(MAX_NAMES);
        names.truncate(MAX_NAMES);
        names.extend((more > 0).then(|| format!("{more} more")));
        (!names.is_empty()).then(|| format!("{label}: {}.", names.join(", ")))
    };
    let parts = [("Read by", true), ("Not read by", false)].into_iter();
    parts.filter_map(part).collect::<Vec<_>>().join(" ")
}
