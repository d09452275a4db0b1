//! The admin operations of the client, one per file.

mod access;
mod commit;
mod configs;
mod epochs;
mod fetch;
mod groups;
mod leaders;
mod log_dirs;
pub(crate) mod metadata;
mod metadata_log;
mod moves;
mod offsets;
pub(crate) mod quorum;
mod quotas;
mod records;
mod tiered;
mod topics;
mod transactions;

use topics::by_topic;
pub(crate) use topics::topic_names;

pub(crate) use access::TopicAcl;
pub(crate) use configs::{Alter, ConfigChange, ConfigEntry, ConfigOrigin, ConfigResource, ResourceConfigs};
pub(crate) use epochs::{EpochEnd, EpochRequest};
pub(crate) use fetch::Fetched;
pub(crate) use groups::{Committed, ListedGroup};
pub(crate) use log_dirs::{DirReplica, LogDirReport};
pub(crate) use metadata::{ClusterMetadata, PartitionMetadata};
pub(crate) use offsets::{FirstSince, OffsetResult, OffsetSpec};
pub(crate) use quorum::Quorum;
pub(crate) use records::{Deleted, Deletions};
pub(crate) use transactions::{CoordinatedProducer, ProducerTransaction};
