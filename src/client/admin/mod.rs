//! The admin operations of the client, one per file.

mod configs;
mod delete_records;
mod fetch;
mod groups;
mod leaders;
mod log_dirs;
pub(crate) mod metadata;
mod offsets;
mod producers;
pub(crate) mod quorum;
mod topics;

use topics::{partition_numbers_by_topic, protocol_string, topic_name};

pub(crate) use configs::{AlterMode, ConfigChange, ConfigEntry, ConfigOrigin, ConfigResource, ResourceConfigs};
pub(crate) use delete_records::{DeletionOutcome, RecordDeletions};
pub(crate) use fetch::FetchedRecords;
pub(crate) use groups::{CommittedOffset, ListedGroup};
pub(crate) use log_dirs::{DirReplica, LogDirReport};
pub(crate) use metadata::{ClusterMetadata, PartitionMetadata};
pub(crate) use offsets::{EpochEnd, EpochRequest, OffsetResult, OffsetSpec, TimeSearchResult};
pub(crate) use producers::{CoordinatedProducer, ProducerTransaction, TopicAcl};
pub(crate) use quorum::Quorum;
pub(crate) use topics::topic_names;
