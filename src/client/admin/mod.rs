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

use topics::{by_topic, text, topic_name};

pub(crate) use configs::{Alter, ConfigChange, ConfigEntry, ConfigOrigin, ConfigResource, ResourceConfigs};
pub(crate) use delete_records::{Deleted, Deletions};
pub(crate) use fetch::Fetched;
pub(crate) use groups::{Committed, ListedGroup};
pub(crate) use log_dirs::{DirReplica, LogDirReport};
pub(crate) use metadata::{ClusterMetadata, PartitionMetadata};
pub(crate) use offsets::{EpochEnd, EpochRequest, FirstSince, OffsetResult, OffsetSpec};
pub(crate) use producers::{CoordinatedProducer, ProducerTransaction, TopicAcl};
pub(crate) use quorum::Quorum;
pub(crate) use topics::topic_names;
