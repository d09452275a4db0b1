//! A model of MirrorMaker 2: its flows, their lag, offset translation, failover and lint rules.
//!
//! This module does no I/O. [`Facts`] come from a properties file, from log dirs or from a running cluster, and the
//! facts of several hosts can be merged. Any fact may be absent. A result that needs it is then reported as unknown.

mod client_keys;
mod committed;
mod connect_file;
mod connectors;
pub(crate) mod content;
mod copied;
mod copy_inspection;
mod deployment;
mod detail_request;
mod facts;
mod failback;
mod failover;
pub(crate) mod filter;
pub(crate) mod flow;
mod headroom;
mod hidden;
pub(crate) mod known_flows;
mod lag;
pub(crate) mod lint;
pub(crate) mod policy;
mod positions;
pub(crate) mod promote;
pub(crate) mod properties;
mod secrets;
mod sync_store;
mod syncs;
mod transactions;
pub(crate) mod translate;
mod write_access;

pub(crate) use client_keys::client_properties;
pub(crate) use committed::CommittedRecords;
pub use connect_file::ConnectFile;
pub use content::{CommitFact, Content, Folded, GroupFacts, InternalRecord, InternalTopic};
pub(crate) use copied::{CopiedTo, copied_to, records_copy_progress, unread_syncs};
pub use copy_inspection::{CopyFact, CopyProducer, ExcessFact, TransactionalIds};
pub(crate) use copy_inspection::{CopyInspectionRequest, UnlikeFact, copy_inspection_requests};
pub(crate) use detail_request::DetailRequest;
pub use detail_request::detail_requests;
pub use facts::{AclFact, Acls, ClusterFacts, ClusterMetadata, Facts, LiveFacts, LogFacts, TopicMetadata};
pub(crate) use facts::{
    FACTS_SCHEMA, FactFinding, FactSource, GROUPS_TOPIC, MissingPartition, ProducerFact, UncopiedFact,
};
pub(crate) use failover::FailoverPosition;
pub use failover::{PositionNote, PositionSource, failover_positions};
pub(crate) use filter::FilterResult;
pub use flow::{ConfigOrigin, Flow, FlowName, FlowState};
pub(crate) use hidden::{HiddenMirror, hidden_mirrors, may_be_mirrored, shows_a_mirror};
pub(crate) use known_flows::{VersionSource, known_flows, version_of};
pub use lag::flow_status;
pub(crate) use lag::{FlowStatus, PartitionLag};
pub use lint::Lint;
pub(crate) use lint::{LintSeverity, POLICY_SPLIT, lint, lint_with_version, rate};
pub(crate) use policy::{HEARTBEATS, PolicyClass};
pub(crate) use promote::{PromoteStep, RESET_FROM_FILE, checklist};
pub use properties::MirrorProperties;
pub use sync_store::{Thinning, Translated};
pub use syncs::SyncsFacts;
pub(crate) use translate::{CannotTranslate, Translation, partition_syncs};
pub use translate::{TranslationReason, translations};
