//! Plans the repair of a damaged or lost KRaft metadata log.
//!
//! A repair is a choice of files for `__cluster_metadata-0`, and of `-stray` dirs to rename back. A log whose history
//! changes is written as one snapshot, far above the epoch and the offset of every known copy. Kafka then sends that
//! snapshot to any node that still has the old log, instead of letting the node keep a part of it.
//!
//! A voter that has lost its `quorum-state` no longer knows how it voted. The repair raises its epoch by a million, so
//! that it cannot vote twice in one election.
//!
//! In a rebuild, leader epochs rise by 1,000 and producer ids by a billion, so that none is used twice. They rise
//! further if the backup is old.

mod backup;
mod node;
mod notes;
mod partitions;
mod protection;
mod rebuild;
mod refusal;
mod repair;
mod rewrite;

pub(crate) use backup::{Backup, BackupOrigin, BackupSource, LogFiles};
pub(crate) use node::{ExportedEnd, FACTS_KIND, FACTS_SCHEMA, LocalNode, NodeFacts, check_facts};
pub(crate) use partitions::KnownPartitions;
pub(crate) use protection::{may_be_repaired, retention_reminder};
pub(crate) use refusal::{MetadataRefusal, RefusalKind};
pub(crate) use repair::{
    GUARD_FILE, LeaderMetadata, MetadataDraft, RecommendedRepair, advise, check_knows_others, check_leader,
    plan_in_place, plan_refetch,
};
pub(crate) use rewrite::{
    LogCopy, MergeInputs, configured_endpoints, newest_first, plan_copy, plan_merge, plan_single_voter,
};

pub use repair::MetadataMethod;
