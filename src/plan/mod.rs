//! Pure decision logic: turns facts about logs and clusters into plans.
//!
//! Nothing here does I/O, reads a clock or uses a channel. The same inputs give the same plan, and a plan specifies
//! every byte that it would change.

mod admin;
mod backup;
pub(crate) mod balance;
mod broker_epoch;
pub(crate) mod budget;
#[doc(hidden)]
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
#[doc(hidden)]
pub mod metadata;
mod other_replicas;
mod policy;
#[doc(hidden)]
pub mod preflight;
#[doc(hidden)]
pub mod recovery;
mod recovery_plan;
pub(crate) mod recreated;
pub(crate) mod refill;
#[doc(hidden)]
pub mod relocation;
mod repair;
mod replicas;
#[doc(hidden)]
pub mod retention;
mod run_record;
#[doc(hidden)]
pub mod salvage;
pub(crate) mod sample;
pub(crate) mod saved_scan;
mod step;
mod truncation;
mod undo_data;
mod undo_map;
mod verdict;
mod verify;
pub(crate) mod version_source;
mod virtual_dir;
#[doc(hidden)]
pub mod volumes;

pub(crate) use crate::format::argument::{parse_duration_ms, parse_partition, parse_time};
pub(crate) use crate::format::quantity::duration_text;
pub(crate) use admin::{
    AdminChange, AdminPlan, BrokerResult, BytesByAge, ChangeRequest, ClusterAction, ClusterPlan, ClusterRequest,
    Combination, CombinedPlan, DeletionTimes, Election, MOVE_THROTTLE, NothingFreed, Pace, PendingLimit, PlanFormat,
    ProducerQuotas, QUOTA_PLUGIN, QuotaChange, QuotaEnforcer, QuotaLevel, Reassignment, ReplicaOrder, Retained,
    TimeKept, TopicLimits, abort_command, kafka_abort_command, share_of,
};
pub(crate) use backup::{BackupFit, Headroom, SpaceLimit, WayBack};
pub(crate) use content::{hex, sha256};
pub(crate) use run_record::{RunRecord, TakenStep};

#[doc(hidden)]
pub use crate::compat::plan::*;

pub use inputs::{HandOver, OnLoss};
pub use recovery_plan::{LogDirPlan, PartitionPlan, RecoveryPlan};
pub use step::{Quarantine, Step, StepAction};
pub use verdict::{Class, LossDecision, Verdict};

// Rustdoc shows only what a program needs. These items are released too.
#[doc(hidden)]
pub use self::{
    admin::{
        AdminRequest, BrokerFreed, CORDONED_LOG_DIRS, FALLBACK_TIMEOUT_MS, FreeingProgress, GroupBelow, GroupPosition,
        GroupPositions, KeyChange, LiveAction, LiveLoss, LiveMirrors, LivePlan, MirrorBelow, QuotaLimit, RecordsTo,
        ReplicaSize, SavedCommit, freed_by_broker, parse_topic_setting,
    },
    admin::{ReplicaMove, ReplicaMoves, TransactionAbort},
    cold_start::{
        ColdStartPlan, DownHost, HostVote, LaggingReplica, NewestLog, QuorumOutlook, ReplicaEnd, StartupSlot,
        plan_cold_start,
    },
    content::Content,
    follower::{FollowerLog, LeaderAnswer, LeaderLog, TruncationCause, TruncationForecast, TruncationSearch},
    inputs::{LogConfig, RecoveryInputs},
    policy::{Policy, PolicyRequest, Rule},
    recovery_plan::{
        CheckpointEntry, FileStamp, LoweredCheckpoints, MovedCheckpoints, PlanKind, SegmentSummary, StopState,
    },
    repair::Repair,
    replicas::{EvidenceSource, ReplicaEvidence},
    truncation::{Truncation, TruncationTarget},
    undo_data::{DirUndo, FileOwner, SavedFile},
    verdict::LossReason,
    verify::verify_segments,
    virtual_dir::{DirEntry, EntryKind},
};
#[doc(hidden)]
pub use crate::format::quantity::{parse_rate, parse_size, size_text};
