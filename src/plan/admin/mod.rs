//! Plans that change a running cluster through the Kafka admin protocol.
//!
//! An [`AdminRequest`] is answered by an [`AdminPlan`], which consists of [`AdminChange`]s or of one [`AdminTask`].
//!
//! A *change* is an action such as setting a topic config or a quota, deleting records or moving a replica. A *task*,
//! such as an election, changes no setting and has no undo.

mod change;
pub(crate) mod freed;
mod pending_limit;
mod plan;
mod quotas;
mod request;
mod retained;
mod task;

pub(crate) use change::{
    AdminAction, AdminChange, AdminLoss, AdminMirrors, CORDONED_LOG_DIRS, GroupBelow, KeyChange, MOVE_THROTTLE,
    MirrorBelow, MoveLimits, ReplicaMove, ReplicaMoves, TransactionAbort, abort_command, is_cordoned,
    kafka_abort_command,
};
pub(crate) use freed::{
    BrokerResult, DeletionTimes, FALLBACK_TIMEOUT_MS, FreeingProgress, NothingFreed, ReplicaSize, freed_by_broker,
};
pub(crate) use pending_limit::PendingLimit;
pub(crate) use plan::{AdminFolder, AdminPlan, AdminPlanKind, CombinedJson};
pub(crate) use quotas::{ProducerQuotas, QUOTA_PLUGIN, QuotaChange, QuotaEnforcer, QuotaLevel};
pub(crate) use request::{RecordsTo, parse_cuts, parse_topic_setting};
pub(crate) use retained::{BytesByAge, Retained, TimeKept, TopicLimits, share_of};
pub(crate) use task::{
    AdminTask, AdminTaskAction, Election, GroupPosition, GroupPositions, Reassignment, ReplicaOrder, SavedCommit,
};

pub use request::{AdminRequest, QuotaLimit};
