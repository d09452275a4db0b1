//! Plans that change a running cluster through the Kafka admin protocol.

mod change;
mod cluster;
pub(crate) mod freed;
mod plan;
mod quotas;
mod request;
mod retained;

pub(crate) use change::{
    AdminChange, AdminPlan, ChangeRequest, Combination, CombinedPlan, PendingLimit, PlanFormat, parse_cuts,
};
pub(crate) use cluster::{
    ClusterAction, ClusterPlan, ClusterRequest, Election, GroupPosition, GroupPositions, Reassignment, ReplicaOrder,
    SavedCommit,
};
pub(crate) use freed::{
    BrokerResult, DeletionTimes, FALLBACK_TIMEOUT_MS, FreeingProgress, NothingFreed, ReplicaSize, freed_by_broker,
};
pub(crate) use plan::{
    CORDONED_LOG_DIRS, GroupBelow, KeyChange, LiveAction, LiveLoss, LiveMirrors, LivePlan, MOVE_THROTTLE, MirrorBelow,
    MoveLimits, ReplicaMove, ReplicaMoves, TransactionAbort, abort_command, is_cordoned, kafka_abort_command,
};
pub(crate) use quotas::{ProducerQuotas, QUOTA_PLUGIN, QuotaChange, QuotaEnforcer, QuotaLevel};
pub(crate) use request::{RecordsTo, parse_topic_setting};
pub(crate) use retained::{BytesByAge, Retained, TimeKept, TopicLimits, share_of};

pub use request::{AdminRequest, QuotaLimit};
