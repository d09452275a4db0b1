//! Pure decision logic: turns facts about logs and clusters into plans.
//!
//! Nothing here does I/O, reads a clock or uses a channel. The same inputs give the same plan, and a plan specifies
//! every byte that it would change.

pub(crate) mod admin;
mod backup;
pub(crate) mod balance;
mod broker_epoch;
pub(crate) mod budget;
pub(crate) mod cleanup;
mod cold_start;
pub(crate) mod content;
pub(crate) mod copy_proof;
pub(crate) mod election;
pub(crate) mod evacuation;
mod follower;
mod hand_over;
pub(crate) mod inputs;
pub(crate) mod loss;
pub(crate) mod metadata;
mod other_replicas;
mod policy;
pub(crate) mod preflight;
pub(crate) mod recovery;
pub(crate) mod recovery_plan;
pub(crate) mod recreated;
pub(crate) mod refill;
pub(crate) mod relocation;
mod repair;
pub(crate) mod replicas;
pub(crate) mod retention;
mod run_record;
pub(crate) mod salvage;
pub(crate) mod sample;
pub(crate) mod saved_scan;
mod step;
pub(crate) mod truncation;
pub(crate) mod undo_data;
mod undo_map;
pub(crate) mod verdict;
mod verify;
pub(crate) mod version_source;
pub(crate) mod virtual_dir;
pub(crate) mod volumes;

pub(crate) use crate::format::argument::{parse_duration_ms, parse_partition, parse_time};
pub(crate) use crate::format::quantity::{duration_text, parse_rate, parse_size, size_text};
pub(crate) use admin::{
    AdminChange, AdminPlan, AdminRequest, BrokerResult, BytesByAge, CORDONED_LOG_DIRS, ChangeRequest, ClusterAction,
    ClusterPlan, ClusterRequest, Combination, CombinedPlan, DeletionTimes, Election, FALLBACK_TIMEOUT_MS,
    FreeingProgress, GroupBelow, GroupPosition, GroupPositions, KeyChange, LiveAction, LiveLoss, LiveMirrors, LivePlan,
    MOVE_THROTTLE, MirrorBelow, NothingFreed, Pace, PendingLimit, PlanFormat, ProducerQuotas, QUOTA_PLUGIN,
    QuotaChange, QuotaEnforcer, QuotaLevel, QuotaLimit, Reassignment, RecordsTo, ReplicaMove, ReplicaMoves,
    ReplicaOrder, ReplicaSize, Retained, SavedCommit, TimeKept, TopicLimits, TransactionAbort, abort_command,
    freed_by_broker, is_cordoned, kafka_abort_command, parse_cuts, parse_topic_setting, share_of,
};
pub(crate) use backup::{BackupFit, Headroom, SpaceLimit, WayBack};
pub(crate) use cold_start::{
    ColdStartPlan, DownHost, HostVote, MetadataGap, NewestLog, QuorumOutlook, QuorumRepair, ReplicaEnd, StartupSlot,
    plan_cold_start,
};
pub(crate) use content::{Content, hex, sha256};
pub(crate) use follower::{
    FollowerLog, LeaderAnswer, LeaderLog, TruncationCause, TruncationForecast, TruncationSearch,
};
pub(crate) use inputs::{LogConfig, RecoveryInputs};
pub(crate) use policy::{Policy, PolicyRequest, Rule};
pub(crate) use recovery_plan::{
    CheckpointEntry, FileStamp, LoweredCheckpoints, MovedCheckpoints, PlanKind, SegmentSummary, StopState,
};
pub(crate) use repair::Repair;
pub(crate) use replicas::{EvidenceSource, ReplicaEvidence};
pub(crate) use run_record::RunRecord;
pub(crate) use truncation::{Truncation, TruncationTarget};
pub(crate) use undo_data::{DirUndo, FileOwner, SavedFile};
pub(crate) use verdict::LossReason;
pub(crate) use verify::verify_segments;
pub(crate) use virtual_dir::{DirEntry, EntryKind};

pub use inputs::{HandOver, OnLoss};
pub use recovery_plan::{LogDirPlan, PartitionPlan, RecoveryPlan};
pub use step::{Quarantine, Step, StepAction};
pub use verdict::{Class, LossDecision, Verdict};
