//! Pure decision logic: turns facts about logs and clusters into plans.
//!
//! Nothing here does I/O, reads a clock or uses a channel. The same inputs give the same plan, and a plan specifies
//! every byte that it would change.

pub(crate) mod admin;
mod backup;
pub(crate) mod balance;
pub(crate) mod budget;
pub(crate) mod cleanup;
pub(crate) mod cold_start;
mod command;
pub(crate) mod copy_proof;
pub(crate) mod evacuation;
pub(crate) mod follower;
mod hand_over;
pub(crate) mod loss;
pub(crate) mod metadata;
mod policy;
pub(crate) mod preflight;
pub(crate) mod recovery;
pub(crate) mod recovery_plan;
pub(crate) mod recreated;
pub(crate) mod relocation;
pub(crate) mod replicas;
pub(crate) mod retention;
mod run_record;
pub(crate) mod salvage;
pub(crate) mod sample;
pub(crate) mod saved_scan;
pub(crate) mod step;
pub(crate) mod truncation;
pub(crate) mod verdict;
mod verify;
pub(crate) mod version_source;
pub(crate) mod virtual_dir;
pub(crate) mod volumes;

pub(crate) use crate::format::argument::{parse_duration_ms, parse_partition, parse_time};
pub(crate) use crate::format::quantity::{duration_text, parse_rate, parse_size, size_text};
pub(crate) use admin::{
    AdminAction, AdminChange, AdminFolder, AdminLoss, AdminMirrors, AdminPlan, AdminPlanKind, AdminRequest, AdminTask,
    AdminTaskAction, BrokerResult, BytesByAge, CORDONED_LOG_DIRS, CombinedJson, DeletionTimes, Election,
    FALLBACK_TIMEOUT_MS, FreeingProgress, GroupBelow, GroupPosition, GroupPositions, KeyChange, MOVE_THROTTLE,
    MirrorBelow, MoveLimits, NothingFreed, PendingLimit, ProducerQuotas, QUOTA_PLUGIN, QuotaChange, QuotaEnforcer,
    QuotaLevel, QuotaLimit, Reassignment, RecordsTo, ReplicaMove, ReplicaMoves, ReplicaOrder, ReplicaSize, Retained,
    SavedCommit, TimeKept, TopicLimits, TransactionAbort, abort_command, freed_by_broker, is_cordoned,
    kafka_abort_command, parse_cuts, parse_topic_setting, share_of,
};
pub(crate) use backup::{BackupFit, BackupHeadroom, SpaceLimit, WayBack};
pub(crate) use cold_start::{
    ColdStartPlan, DownHost, HostVote, MetadataGap, NewestLog, QuorumOutlook, QuorumRepair, ReplicaEnd, StartupSlot,
    plan_cold_start,
};
pub(crate) use command::PlanCommand;
pub(crate) use follower::{
    FollowerLog, LeaderAnswer, LeaderOffsets, TruncationCause, TruncationForecast, TruncationSearch,
};
pub(crate) use policy::{Policy, PolicyRequest, Rule};
pub(crate) use recovery_plan::{
    CheckpointEntry, FileStamp, LoweredCheckpoints, MovedCheckpoints, PlanKind, RecoveryConfig, RecoveryInputs,
    SegmentSummary, StopState,
};
pub(crate) use replicas::{EvidenceSource, ReplicaEvidence};
pub(crate) use run_record::RunRecord;
pub(crate) use step::{DirRepair, DirUndo, FileOwner, SavedFile, StepContent, hex, sha256};
pub(crate) use truncation::{Truncation, TruncationTarget};
pub(crate) use verdict::LossReason;
pub(crate) use verify::{WrongIndex, verify_segments};
pub(crate) use virtual_dir::{DirEntry, EntryKind};

pub use recovery_plan::{HandOver, LogDirPlan, OnLoss, PartitionPlan, RecoveryPlan};
pub use step::{Quarantine, Step, StepAction};
pub use verdict::{Class, LossDecision, Verdict};
