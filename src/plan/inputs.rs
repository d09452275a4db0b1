//! The options and facts that a recovery plan depends on.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::{ReplicaEvidence, StopState, TruncationTarget};
use crate::log::SegmentLimits;
use crate::terms::{KafkaVersion, Offset, Timestamp, TopicPartition};

/// How a log dir is marked after recovery, which decides how much Kafka scans at startup.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum HandOver {
    /// No checkpoint and no marker is written.
    None,
    /// The recovery points are set to the log end offsets. Kafka rescans only the last segment of each log.
    #[default]
    Verify,
    /// The recovery points are updated and an empty clean shutdown marker is written. Kafka rescans nothing.
    Clean,
}

/// What a plan does if Kafka's own recovery would delete valid records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum OnLoss {
    /// Leave the log unchanged and report that it needs a decision.
    #[default]
    Ask,
    /// Do what Kafka would do.
    LikeKafka,
    /// Truncate each damaged segment after its last valid batch and keep the later segments. This leaves a gap in the
    /// offsets. Kafka then finds every segment valid, with any [`HandOver`].
    CutHere,
    /// Leave the damage in place, and mark the log so that the next startup does not scan it.
    Leave,
    /// Move the whole replica to the quarantine, so that the broker refetches it from an in-sync replica.
    SetAside,
    /// Repair each damaged range, or drop only its bytes, and then recover. The engine plans this, because it reads the
    /// whole log.
    Salvage,
}

/// The settings of a log that recovery and truncation depend on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "settings of Kafka's that are true or false")]
pub struct LogConfig {
    /// The log's `index.interval.bytes`.
    pub index_interval_bytes: i32,
    /// The log's `segment.index.bytes`.
    pub segment_index_bytes: i32,
    /// The log's `segment.bytes`.
    pub segment_bytes: i32,
    /// The log's `preallocate` setting.
    pub preallocate: bool,
    /// Whether `cleanup.policy` has `compact`.
    #[serde(default)]
    pub compact: bool,
}

impl Default for LogConfig {
    fn default() -> Self {
        Self {
            index_interval_bytes: 4096,
            segment_index_bytes: 10 << 20,
            segment_bytes: 1 << 30,
            preallocate: false,
            compact: false,
        }
    }
}

impl RecoveryInputs {
    /// Returns whether the log dir had a clean shutdown marker.
    pub(crate) fn is_clean(&self) -> bool {
        self.stop == StopState::Clean
    }

    /// Returns the checkpointed recovery point, or 0 if there is none.
    pub(crate) fn recovery_point_or_zero(&self) -> Offset {
        self.recovery_point.unwrap_or(Offset::ZERO)
    }

    /// Returns the checkpointed log start offset, or 0 if there is none.
    pub(crate) fn log_start_or_zero(&self) -> Offset {
        self.log_start_offset.unwrap_or(Offset::ZERO)
    }
}

impl LogConfig {
    /// Returns whether a `cleanup.policy` value contains `compact`.
    pub(crate) fn is_compact(cleanup_policy: &str) -> bool {
        let mut policies = cleanup_policy.split(',');
        policies.any(|policy| policy.trim().eq_ignore_ascii_case("compact"))
    }

    /// Returns the settings that a segment scan needs.
    pub(crate) fn limits(&self) -> SegmentLimits {
        SegmentLimits { index_interval_bytes: self.index_interval_bytes, segment_index_bytes: self.segment_index_bytes }
    }
}

/// Everything that determines the recovery of one log, other than its own files.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecoveryInputs {
    /// The partition. For a `-delete` directory, the topic name may be shortened.
    pub topic_partition: TopicPartition,
    /// The Kafka release whose recovery is reproduced.
    pub version: KafkaVersion,
    /// The clock, for producer expiry.
    pub now: Timestamp,
    /// The broker's `producer.id.expiration.ms`.
    pub producer_id_expiration_ms: i64,
    /// How the log dir's broker stopped.
    pub stop: StopState,
    /// The recovery point of the dir's checkpoint, exclusive.
    pub recovery_point: Option<Offset>,
    /// The log start offset of the dir's checkpoint.
    pub log_start_offset: Option<Offset>,
    /// The high watermark of the dir's checkpoint, exclusive.
    pub high_watermark: Option<Offset>,
    pub config: LogConfig,
    /// What to do if Kafka's recovery would delete valid records.
    pub on_loss: OnLoss,
    /// The requested marking after recovery. It decides whether damage can be left in place.
    pub hand_over: HandOver,
    /// Whether the recovery-point or log-start checkpoint is malformed in a way that takes the dir offline.
    pub checkpoint_io_error: bool,
    /// The requested end of the log, for a truncation.
    pub truncation: Option<TruncationTarget>,
    /// What is known about the partition's other replicas, if anything.
    pub replicas: Option<ReplicaEvidence>,
    /// The quarantine directory for removed data. With `None`, nothing is kept.
    pub quarantine: Option<PathBuf>,
}
