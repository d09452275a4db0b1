//! Pure decision logic: turns facts about logs and clusters into plans.
//!
//! Nothing here does I/O, reads a clock or uses a channel. The same inputs give the same plan, and a plan specifies
//! every byte that it would change.

mod admin;
mod backup;
pub(crate) mod balance;
mod broker_epoch;
pub mod cleanup;
mod cold_start;
mod content;
pub(crate) mod copy_proof;
pub(crate) mod election;
pub(crate) mod evacuation;
mod follower;
mod hand_over;
mod inputs;
pub(crate) mod loss;
pub mod metadata;
mod other_replicas;
mod policy;
pub mod preflight;
pub mod recovery;
mod recovery_plan;
pub(crate) mod recreated;
pub(crate) mod refill;
pub mod relocation;
mod repair;
mod replicas;
pub mod retention;
pub mod salvage;
mod step;
mod truncation;
mod undo_data;
mod undo_map;
mod verdict;
mod verify;
pub(crate) mod version_source;
mod virtual_dir;
pub mod volumes;

pub(crate) use crate::format::argument::{parse_duration_ms, parse_partition, parse_time};
pub(crate) use crate::format::quantity::duration_text;
pub use crate::format::quantity::{parse_rate, parse_size, size_text};
pub(crate) use admin::{
    AdminChange, AdminPlan, BrokerResult, ChangeRequest, ClusterAction, ClusterPlan, ClusterRequest, DeletionTimes,
    Election, MOVE_THROTTLE, NothingFreed, Pace, PlanFormat, Reassignment, ReplicaOrder, abort_arguments,
    kafka_abort_command,
};
pub use admin::{
    AdminRequest, BrokerFreed, CORDONED_LOG_DIRS, FALLBACK_TIMEOUT_MS, FreeingProgress, GroupBelow, GroupPosition,
    GroupPositions, KeyChange, LiveAction, LiveLoss, LiveMirrors, LivePlan, MirrorBelow, QuotaLimit, RecordsTo,
    ReplicaSize, SavedCommit, freed_by_broker, parse_topic_setting,
};
pub use admin::{ReplicaMove, ReplicaMoves, TransactionAbort};
pub(crate) use backup::WayBack;
pub use cold_start::{
    ColdStartPlan, DownHost, HostVote, LaggingReplica, NewestLog, QuorumOutlook, ReplicaEnd, StartupSlot,
    plan_cold_start,
};
pub use content::Content;
pub(crate) use content::{hex, sha256};
pub use follower::{FollowerLog, LeaderAnswer, LeaderLog, TruncationCause, TruncationForecast, TruncationSearch};
pub use inputs::{HandOver, LogConfig, OnLoss, RecoveryInputs};
pub use policy::{Policy, PolicyRequest, Rule};
pub use recovery_plan::{
    CheckpointEntry, FileStamp, LogDirPlan, LoweredCheckpoints, MovedCheckpoints, PartitionPlan, PlanKind,
    RecoveryPlan, SegmentSummary, StopState,
};
pub use repair::Repair;
pub use replicas::{EvidenceSource, ReplicaEvidence};
pub use step::{Quarantine, Step, StepAction};
pub use truncation::{Truncation, TruncationTarget};
pub use undo_data::{DirUndo, FileOwner, SavedFile};
pub use verdict::{Class, LossDecision, LossReason, Verdict};
pub use verify::verify_segments;
pub use virtual_dir::{DirEntry, EntryKind};

#[doc(hidden)]
pub use crate::compat::plan::*;
