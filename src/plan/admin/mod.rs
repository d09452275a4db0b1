//! Plans that change a running cluster through the Kafka admin protocol.

mod change;
mod cluster;
mod combined;
pub(crate) mod freed;
mod groups;
mod lasting;
mod mirrors;
mod moves;
mod pending;
mod plan;
mod quotas;
mod request;
mod results;
mod retained;
mod transaction;

pub(crate) use change::{AdminChange, AdminPlan, ChangeRequest, PlanFormat};
pub(crate) use cluster::{ClusterAction, ClusterPlan, ClusterRequest, Election, Reassignment, ReplicaOrder};
pub(crate) use combined::{Combination, CombinedPlan, parse_cuts};
pub(crate) use freed::{FALLBACK_TIMEOUT_MS, FreeingProgress, ReplicaSize, freed_by_broker};
pub(crate) use groups::{GroupPosition, GroupPositions, SavedCommit};
pub(crate) use mirrors::{LiveMirrors, MirrorBelow};
pub(crate) use moves::{MOVE_THROTTLE, Pace, ReplicaMove, ReplicaMoves};
pub(crate) use pending::PendingLimit;
pub(crate) use plan::{CORDONED_LOG_DIRS, GroupBelow, KeyChange, LiveAction, LiveLoss, LivePlan, is_cordoned};
pub(crate) use quotas::{ProducerQuotas, QUOTA_PLUGIN, QuotaChange, QuotaEnforcer, QuotaLevel};
pub use request::{AdminRequest, QuotaLimit};
pub(crate) use request::{RecordsTo, parse_topic_setting};
pub(crate) use results::{BrokerResult, DeletionTimes, NothingFreed};
pub(crate) use retained::{BytesByAge, Retained, TimeKept, TopicLimits, share_of};
pub(crate) use transaction::{TransactionAbort, abort_command, kafka_abort_command};
