//! The *verdict* is what a plan does with one partition, such as recover it, refuse it, or wait for the operator's
//! decision. The risk *class* of a plan says how much it deletes, and so how the operator must confirm it.

use serde::{Deserialize, Serialize};

use super::cleanup::DeletionTotals;
use super::relocation::Relocation;
use super::salvage::Salvage;
use super::{OnLoss, ReplicaEvidence, Truncation};

/// The risk class of a plan, which decides how it is confirmed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub enum Class {
    /// No data loss: only regenerable files change. The operator confirms with y/N.
    A,
    /// The same data that Kafka would delete. The operator types the partition, or the number of partitions.
    B,
    /// Data loss: valid records are deleted. The operator types a phrase that names the loss.
    C,
}

/// The reason why Kafka's recovery would delete valid records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LossReason {
    /// Valid batches follow the damage in the same segment.
    BatchesBehindCut,
    /// Later segments with valid batches are deleted.
    LaterSegments,
    /// A segment is emptied because its offsets go backward.
    SegmentEmptied,
    /// All segments are deleted because the log start offset is after the log end offset.
    LogStartBeyondEnd,
    /// Originals are replaced by a `.swap` that does not scan to its end.
    SwapIncomplete,
    /// A segment is replaced by a piece of another one that is split.
    SegmentReplaced,
    /// Kafka cannot load the log at all. This is used only if the operator chose to move the replica to the quarantine.
    NotLoaded,
}

/// A choice that the operator must make, because Kafka's recovery would delete valid records.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LossDecision {
    /// The first reason for the loss.
    pub reason: LossReason,
    /// The bytes of valid batches that are deleted.
    pub lost_bytes: u64,
    /// The number of records in those batches, if it is known.
    pub lost_records: Option<u64>,
    /// The number of deleted segments.
    pub lost_segments: u64,
    /// Whether the operator has decided (`--like-kafka`, `--decide`, or in the dashboard). Only then are the steps
    /// applied.
    pub accepted: bool,
    /// The chosen option, or [`OnLoss::Ask`] while the decision is open. The loss fields describe the chosen option, or
    /// else what Kafka would do.
    pub decided: OnLoss,
    /// What is known about the partition's other replicas, if anything.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replicas: Option<Box<ReplicaEvidence>>,
    /// The reason why the replica cannot be moved to the quarantine and refetched. If `None`, that is the preferred
    /// option.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub no_set_aside: Option<String>,
}

impl LossDecision {
    /// Returns whether [`OnLoss::CutHere`] is an option. It is not if Kafka deletes original segments or the whole log
    /// regardless of their batches.
    pub fn can_cut_here(&self) -> bool {
        match self.reason {
            LossReason::BatchesBehindCut | LossReason::LaterSegments | LossReason::SegmentEmptied => true,
            // `reason` is the first loss that the recovery met. If it is one of these, no damaged batch came before it.
            LossReason::LogStartBeyondEnd
            | LossReason::SwapIncomplete
            | LossReason::SegmentReplaced
            | LossReason::NotLoaded => false,
        }
    }

    /// Returns whether [`OnLoss::Leave`] is an option. It is only if the loss results from a scan that Kafka can be
    /// made to skip.
    pub fn can_leave(&self) -> bool {
        // Kafka splits a segment only if it scans it.
        self.can_cut_here() || self.reason == LossReason::SegmentReplaced
    }
}

/// What a plan decides of one log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "verdict", rename_all = "snake_case")]
#[non_exhaustive]
pub enum Verdict {
    /// The files already match the result of Kafka's recovery, so there are no steps.
    Nothing,
    /// The steps produce the result of Kafka's recovery.
    Recover,
    /// The steps repair problems that would disrupt startup. No record changes.
    Mend,
    /// The steps undo an applied plan.
    TakeBack,
    /// Kafka's recovery would delete valid records. The log is unchanged until the operator decides.
    Ask(LossDecision),
    /// The steps truncate the log.
    Truncate(Truncation),
    /// The steps delete stale files, the whole directory, or the oldest segments.
    Delete(DeletionTotals),
    /// The steps move the log to another log dir.
    Move(Relocation),
    /// The steps repair damaged ranges. In a recovery, the steps of Kafka's recovery follow.
    Salvage(Box<Salvage>),
    /// Kafka cannot load this log, or the operation is unsafe. The log is unchanged.
    Refused {
        /// The reason, as text for the operator.
        cause: String,
    },
    /// krescue could not read the log. The log is unchanged.
    Unreadable {
        /// The error, with file and position.
        cause: String,
    },
    /// The log was not selected, or Kafka's log manager does not load it (the metadata log).
    Skipped {
        /// The reason, as text for the operator.
        why: String,
    },
}

impl Verdict {
    /// Returns the repairs, if the log is salvaged.
    pub fn salvage(&self) -> Option<&Salvage> {
        match self {
            Self::Salvage(salvage) => Some(salvage),
            _ => None,
        }
    }

    /// Returns whether an apply runs the log's steps.
    pub fn is_applied(&self) -> bool {
        match self {
            Self::Recover
            | Self::Mend
            | Self::TakeBack
            | Self::Truncate(_)
            | Self::Delete(_)
            | Self::Salvage(_)
            | Self::Move(_) => true,
            Self::Ask(ask) => ask.accepted,
            _ => false,
        }
    }

    /// Returns whether the log was selected but stays unresolved: undecided, refused or unreadable.
    pub fn is_unresolved(&self) -> bool {
        match self {
            Self::Nothing
            | Self::Recover
            | Self::Mend
            | Self::TakeBack
            | Self::Truncate(_)
            | Self::Delete(_)
            | Self::Move(_)
            | Self::Salvage(_)
            | Self::Skipped { .. } => false,
            Self::Ask(ask) => !ask.accepted,
            Self::Refused { .. } | Self::Unreadable { .. } => true,
        }
    }

    /// Returns whether the log is in its planned final state after an apply.
    pub fn reaches_end(&self) -> bool {
        matches!(self, Self::Nothing) || self.is_applied()
    }
}
