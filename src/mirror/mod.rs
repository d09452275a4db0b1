//! A model of MirrorMaker 2: its flows, their lag, offset translation, failover and lint rules.
//!
//! This module does no I/O. [`Facts`] come from a properties file, from log dirs or from a running cluster, and the
//! facts of several hosts can be merged. Any fact may be absent. A result that needs it is then reported as unknown.

mod client_keys;
mod committed;
mod connect_file;
mod connectors;
mod content;
mod copied;
mod copy_inspection;
mod deployment;
mod detail_request;
mod facts;
mod failback;
mod failover;
mod filter;
mod flow;
mod headroom;
mod hidden;
mod known_flows;
mod lag;
mod lint;
mod policy;
mod positions;
mod promote;
mod properties;
mod secrets;
mod sync_store;
mod syncs;
mod transactions;
mod translate;
mod write_access;

pub use client_keys::client_properties;
pub use committed::CommittedRecords;
pub use connect_file::{ConnectFile, ConnectFileError};
pub use content::{
    ByGroup, ByPartition, CheckpointFact, CommitFact, Content, Folded, GroupFacts, HeartbeatFact, InternalRecord,
    InternalTopic, PositionFact, StatusFact,
};
pub use copied::{CopiedTo, copied_to, records_copy_progress, unread_syncs};
pub use copy_inspection::{
    CopyFact, CopyInspectionRequest, CopyProducer, ExcessFact, TransactionalIds, UnlikeFact, copy_inspection_requests,
};
pub use detail_request::{DetailRequest, detail_requests};
pub use facts::{
    AclFact, Acls, ClusterFacts, ClusterMetadata, FACTS_SCHEMA, FactFinding, FactSource, Facts, GROUPS_TOPIC,
    LiveFacts, LogFacts, MissingPartition, ProducerFact, TopicMetadata, UncopiedFact,
};
pub use failover::{FailoverPosition, PositionNote, PositionSource, failover_positions};
pub use filter::{FilterResult, NameFilter, NamePattern, PatternError, split_list};
pub use flow::{
    ConfigOrigin, Flow, FlowName, FlowState, SyncsLocation, TopicVerdict, default_topics_exclude, flows_of_file,
};
pub use headroom::{Headroom, RetainedBy};
pub use hidden::{HiddenMirror, MirrorEvidence, hidden_mirrors, may_be_mirrored, shows_a_mirror};
pub use known_flows::{VersionSource, flows_of_connectors, known_flows, version_of};
pub use lag::{FlowStatus, PartitionLag, flow_status, partition_lag};
pub(crate) use lint::lint_with_version;
pub use lint::{Lint, LintReport, LintSeverity, SkippedLint, lint};
pub(crate) use lint::{POLICY_SPLIT, rate};
pub use policy::{HEARTBEATS, PolicyClass, ReplicationPolicy};
pub use promote::{PromoteStep, promote_steps};
pub(crate) use promote::{RESET_FROM_FILE, checklist};
pub use properties::{ConfigValue, MirrorProperties, MirrorProperty, flow_keys, reaches_every_flow};
pub use sync_store::{SyncPair, SyncStore, Thinning, Translated};
pub use syncs::{PartitionSyncs, SyncEvent, SyncEventKind, SyncsFacts};
pub use translate::{
    CannotTranslate, Translation, TranslationReason, is_consumer_group, known_checkpoint, partition_syncs, read_again,
    translate, translations,
};

#[doc(hidden)]
pub use crate::compat::mirror::*;
