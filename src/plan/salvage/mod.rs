//! Decides how each damaged range of a partition is repaired, so that only the damaged bytes are lost, or nothing.
//!
//! This is the *salvage*. A range of damaged bytes is copied from a *donor* (another replica or a backup), or corrected
//! from its checksum, or dropped. The engine reads the files and the donors. This module holds the rules, and the
//! result that a plan stores.

mod donor;
mod fill;
mod findings;
mod rules;
mod steps;
mod transactions;

use std::collections::BTreeMap;
use std::num::NonZeroU64;
use std::ops::Range;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::StepContent;
use crate::log::Correction;
use crate::terms::{Offset, ProducerEpoch, ProducerId};

pub(crate) use donor::{DonorBatch, DonorCheck, Neighbor};
pub(crate) use fill::{DroppedOffsets, gap_batches};
pub(crate) use findings::{ClientEffects, offsets_text, runs_text, salvage_findings};
pub(crate) use rules::{SalvageRefusal, check_ambiguous, check_drop, check_large_correction};
pub(crate) use steps::{RebuiltFile, append_recovery, repaired_epochs, salvage_steps};
pub(crate) use transactions::{AbortTracker, TransactionEvidence, TransactionTracker, TxnIndex};

/// The repairs of one partition.
///
/// Each rewritten segment has a [`StepAction::CopyPart`](super::StepAction::CopyPart) step whose source is the segment
/// itself. The step copies the parts that are listed here.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Salvage {
    /// In the order of the log.
    pub(crate) ranges: Vec<SalvagedRange>,
    /// Sorted by file name.
    pub(crate) rewrites: Vec<Rewrite>,
    /// Offsets below this one were deleted already, so they cannot be lost.
    pub(crate) log_start: Offset,
    /// Whether each lost offset was a record. Compaction and transaction markers make the records fewer.
    pub(crate) is_exact: bool,
}

impl Salvage {
    /// Returns the first and the last offset of each run of lost offsets.
    pub fn lost_offsets(&self) -> Vec<[Offset; 2]> {
        self.ranges.iter().flat_map(|range| range.lost_runs(self.log_start)).collect()
    }

    /// Returns the most records that are lost: one for each lost offset, and those that a chosen ABORT hides.
    pub(crate) fn lost_records(&self) -> u64 {
        let hidden = self.markers().filter_map(|marker| marker.hidden_records);
        offsets_in_runs(&self.lost_offsets()).saturating_add(hidden.map(NonZeroU64::get).sum())
    }

    pub(crate) fn lost_bytes(&self) -> u64 {
        let lost = self.ranges.iter().filter(|range| !range.lost_runs(self.log_start).is_empty());
        lost.map(|range| range.len).sum()
    }

    /// Checks whether each of these transactions, named by its first offset, gets a marker with this outcome.
    pub(crate) fn has_outcomes(&self, decisions: &BTreeMap<Offset, TransactionOutcome>) -> bool {
        let written: BTreeMap<_, _> = self.markers().map(|marker| (marker.first_offset, marker.outcome)).collect();
        decisions.iter().all(|(first, outcome)| written.get(first) == Some(outcome))
    }

    /// Returns the transaction markers that the salvage writes into dropped ranges.
    pub(crate) fn markers(&self) -> impl Iterator<Item = &RestoredMarker> {
        self.ranges.iter().flat_map(|range| match &range.repair {
            RangeRepair::Drop { markers } => markers.as_slice(),
            RangeRepair::Copy { .. } | RangeRepair::Correct { .. } => &[],
        })
    }

    pub(crate) fn rewrite_of(&self, file: &str) -> Option<&Rewrite> {
        let at = self.rewrites.binary_search_by(|rewrite| rewrite.file.as_str().cmp(file));
        self.rewrites.get(at.ok()?)
    }

    /// Returns the new bytes that the rewritten segments contain.
    pub(crate) fn new_contents_mut(&mut self) -> impl Iterator<Item = &mut StepContent> {
        let parts = self.rewrites.iter_mut().flat_map(|rewrite| &mut rewrite.parts);
        parts.filter_map(|part| match part {
            RewritePart::New(content) => Some(content),
            RewritePart::Kept { .. } | RewritePart::Zeros { .. } => None,
        })
    }
}

pub(crate) fn offsets_in_runs(runs: &[[Offset; 2]]) -> u64 {
    let lens = runs.iter().map(|[first, last]| last.0.abs_diff(first.0));
    lens.fold(0, |sum, len| sum.saturating_add(len).saturating_add(1))
}

/// One damaged range and its repair.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SalvagedRange {
    pub(crate) file: String,
    pub(crate) position: u64,
    pub(crate) len: u64,
    /// The CRC-32C of the range's first [`Self::CHECKED_BYTES`], which the apply reads once more.
    pub(crate) checksum: u32,
    /// The first and the last offset that the range covered; `None` if it lies between two consecutive offsets.
    pub(crate) offsets: Option<[Offset; 2]>,
    pub(crate) repair: RangeRepair,
}

impl SalvagedRange {
    pub(crate) const CHECKED_BYTES: u64 = 1 << 20;

    /// Returns the runs (first and last offset) from `log_start` on that the repair does not restore.
    pub(crate) fn lost_runs(&self, log_start: Offset) -> Vec<[Offset; 2]> {
        let (RangeRepair::Drop { markers }, Some([first, last])) = (&self.repair, self.offsets) else {
            return Vec::new();
        };
        let mut from = first.max(log_start);
        let mut runs = Vec::new();
        // The offset of a restored marker is not lost if the marker is known to have been there. That is so if the
        // range had room only for the markers, or for an ABORT that the `.txnindex` lists. Any other marker may now
        // have the offset of a lost record.
        let has_no_data = self.len == fill::MARKER_SIZE * markers.len() as u64;
        let is_listed = |marker: &RestoredMarker| marker.outcome == TransactionOutcome::Abort && !marker.is_decided;
        let known_markers = markers.iter().filter(|marker| has_no_data || is_listed(marker));
        for until in known_markers.map(|marker| marker.offset).chain([last.plus(1)]) {
            runs.extend((from < until).then(|| [from, until.plus(-1)]));
            from = from.max(until.plus(1));
        }
        runs
    }
}

/// How a damaged range is repaired.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "repair", rename_all = "snake_case")]
pub(crate) enum RangeRepair {
    /// The batches are copied. `is_proven` is set if a damaged header still had the checksum of one of them.
    Copy { donor: String, is_proven: bool },
    /// One batch is restored. Without corrections, its unreadable bytes were zeros.
    Correct { corrections: Vec<Correction> },
    /// The bytes are removed, and these markers are written in their place, in the order of their offsets.
    Drop { markers: Vec<RestoredMarker> },
}

/// How a transaction ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum TransactionOutcome {
    /// Consumers with `read_committed` get its records.
    Commit,
    /// They skip its records.
    Abort,
}

/// A transaction marker that is written again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct RestoredMarker {
    pub(crate) offset: Offset,
    pub(crate) outcome: TransactionOutcome,
    pub(crate) producer_id: ProducerId,
    pub(crate) producer_epoch: ProducerEpoch,
    pub(crate) coordinator_epoch: i32,
    /// The first offset of the transaction.
    pub(crate) first_offset: Offset,
    /// Whether the operator chose the outcome, because no file shows it.
    pub(crate) is_decided: bool,
    /// The intact records that a chosen ABORT hides from consumers, although they may have been committed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) hidden_records: Option<NonZeroU64>,
}

/// The new contents of a segment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Rewrite {
    pub(crate) file: String,
    pub(crate) parts: Vec<RewritePart>,
    /// The length up to which the new file has valid batches. A torn tail can follow.
    pub(crate) valid_len: u64,
    /// The bad sectors of the old file, in ascending order.
    pub(crate) unreadable: Vec<Range<u64>>,
}

/// A part of a rewritten file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "part", rename_all = "snake_case")]
pub(crate) enum RewritePart {
    /// Bytes of the old file.
    Kept {
        position: u64,
        len: u64,
    },
    Zeros {
        len: u64,
    },
    New(StepContent),
}

impl RewritePart {
    pub(crate) fn size(&self) -> u64 {
        match self {
            Self::Kept { len, .. } | Self::Zeros { len } => *len,
            Self::New(content) => content.len,
        }
    }

    /// Returns the part with only the hash of its new bytes.
    pub(crate) fn without_bytes(&self) -> Self {
        let mut part = self.clone();
        if let Self::New(content) = &mut part {
            content.bytes = None;
        }
        part
    }

    /// Returns the parts that keep `range` of the old file, with zeros in place of its bad sectors.
    pub(crate) fn keeping_range(range: Range<u64>, unreadable: &[Range<u64>]) -> Vec<Self> {
        let first = unreadable.partition_point(|gap| gap.end <= range.start);
        let inside = unreadable.iter().skip(first).take_while(|gap| gap.start < range.end).cloned();
        let mut parts = Vec::new();
        let mut position = range.start;
        // The empty range at the end keeps the bytes after the last bad sector.
        for bad in inside.chain(std::iter::once(range.end..range.end)) {
            let start = bad.start.max(position);
            let end = bad.end.min(range.end);
            let len = start - position;
            parts.extend([Self::Kept { position, len }, Self::Zeros { len: end - start }]);
            position = end;
        }
        parts.retain(|part| part.size() > 0);
        parts
    }
}

/// The operator's choices for a salvage.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct SalvageChoices {
    /// The partition dir to copy batches from (`--from`).
    pub(crate) from: Option<PathBuf>,
    /// Whether the operator states that no other replica has the damaged records, so that they may be dropped.
    pub(crate) no_other_copy: bool,
    /// Whether a flipped bit is corrected in a batch above 1 MiB too, where other damage can look like one.
    pub(crate) accepts_large_correction: bool,
    /// An *ambiguous* batch is intact, but may be another log's or have other offsets.
    pub(crate) keeps_ambiguous: bool,
    pub(crate) drops_ambiguous: bool,
    /// The chosen outcomes, by the transaction's first offset.
    pub(crate) transactions: BTreeMap<Offset, TransactionOutcome>,
}

/// Parses `1500=commit`.
pub(crate) fn parse_transaction(text: &str) -> Result<(Offset, TransactionOutcome), String> {
    let error = || "expected the transaction's first offset and commit or abort, such as 1500=commit".to_owned();
    let (offset, outcome) = text.split_once('=').ok_or_else(error)?;
    let offset = offset.trim().parse::<i64>().ok().filter(|offset| *offset >= 0).ok_or_else(error)?;
    let outcome = match outcome.trim().to_ascii_lowercase().as_str() {
        "commit" => TransactionOutcome::Commit,
        "abort" => TransactionOutcome::Abort,
        _ => return Err(error()),
    };
    Ok((Offset(offset), outcome))
}
