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

mod access;
mod assignment;
mod backup;
mod copy;
mod draft;
mod facts;
mod features;
mod merge;
mod method;
mod node;
mod notes;
mod partitions;
mod protection;
mod quorum;
mod rebuild;
mod reconcile;
mod refusal;
mod repair;
mod suspension;

pub(crate) use assignment::Assignment;
pub(crate) use backup::{Backup, BackupOrigin, BackupSource, LogFiles};
pub(crate) use copy::{LogCopy, plan_copy};
pub(crate) use draft::Draft;
pub(crate) use facts::{FACTS_KIND, FACTS_SCHEMA, NodeFacts, ReplicaEnd, check_facts};
pub(crate) use merge::{MergeInputs, plan_merge};
pub(crate) use method::GUARD_FILE;
pub use method::MetadataMethod;
pub(crate) use node::LocalNode;
pub(crate) use quorum::{configured_endpoints, newest_first, plan_single_voter};
pub(crate) use refusal::{Refusal, RefusalKind};
pub(crate) use repair::{
    Advice, LeaderMetadata, advise, check_knows_others, check_leader, plan_in_place, plan_refetch,
};
pub(crate) use suspension::{may_be_repaired, retention_reminder};
