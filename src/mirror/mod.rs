//! A model of MirrorMaker 2: its flows, their lag, offset translation, failover and lint rules. A *flow* copies one
//! source cluster to one target. An *offset sync* pairs a record's offsets on the source (upstream) and on the target
//! (downstream), and a *checkpoint* is a group's commit, translated to the target.
//!
//! This module does no I/O. [`MirrorFacts`] come from a properties file, from log dirs or from a running cluster, and the
//! facts of several hosts can be merged. Any fact may be absent. A result that needs it is then reported as unknown.

mod committed;
mod connect_file;
pub(crate) mod content;
mod copy_inspection;
mod copy_progress;
mod deployment;
mod facts;
mod failover;
pub(crate) mod filter;
pub(crate) mod flow;
pub(crate) mod known_flows;
mod lag;
pub(crate) mod lint;
pub(crate) mod policy;
pub(crate) mod promote;
pub(crate) mod properties;
pub(crate) mod syncs;
pub(crate) mod translate;

pub(crate) use committed::CommittedRecords;
pub(crate) use copy_inspection::{CopyInspectionRequest, DetailRequest, SourceComparison, copy_inspection_requests};
pub(crate) use copy_progress::{
    HiddenMirror, MirrorProgress, hidden_mirrors, indicates_mirror, is_progress_topic, may_be_mirrored,
    mirror_progress, unread_syncs_topics,
};
pub(crate) use facts::{
    FACTS_SCHEMA_VERSION, FactFinding, FactSource, GROUPS_TOPIC, ProducerFact, UncopiedFact, UnreadInternalPartition,
};
pub(crate) use failover::{FailoverPosition, groups_matching};
pub(crate) use filter::FilterResult;
pub(crate) use known_flows::{VersionSource, known_flows, mirror_maker_version};
pub(crate) use lag::{FlowStatus, PartitionLag};
pub(crate) use lint::{LintSeverity, POLICY_SPLIT_CODE, lint, lint_with_version, rate};
pub(crate) use policy::{HEARTBEATS_TOPIC, PolicyClass};
pub(crate) use promote::{PromoteStep, RESET_FROM_FILE_COMMAND, promotion_checklist};
pub(crate) use properties::admin_client_properties;
pub(crate) use translate::{CannotTranslate, Translation, partition_syncs};

pub use connect_file::ConnectFile;
pub use content::{CommitFact, FoldedRecords, GroupFacts, InternalRecord, InternalTopic, InternalTopicContent};
pub use copy_inspection::{CopyFact, CopyProducer, ExcessFact, TransactionalIds, detail_requests};
pub use facts::{
    AclFact, Acls, LiveFacts, MirrorClusterFacts, MirrorClusterMetadata, MirrorFacts, MirrorLogFacts, TopicMetadata,
};
pub use failover::{PositionNote, PositionSource, failover_positions};
pub use flow::{Flow, FlowConfigOrigin, FlowName, FlowState};
pub use lag::flow_status;
pub use lint::Lint;
pub use properties::MirrorProperties;
pub use syncs::{SyncThinning, SyncTranslation};
pub use translate::{TranslationReason, translate_commits};
