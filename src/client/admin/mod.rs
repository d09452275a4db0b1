//! The admin operations of the client, one per file.

mod access;
mod commit;
mod configs;
mod epochs;
mod fetch;
mod groups;
mod leaders;
mod log_dirs;
mod metadata;
mod metadata_log;
mod moves;
mod offsets;
mod quorum;
mod quotas;
mod records;
mod tiered;
mod topics;
mod transactions;

use topics::by_topic;
pub(crate) use topics::topic_names;

pub use access::{ActiveProducer, TopicAcl};
pub use configs::{Alter, ConfigChange, ConfigEntry, ConfigOrigin, ConfigResource, ResourceConfigs};
pub use epochs::{EpochEnd, EpochRequest};
pub use fetch::Fetched;
pub use groups::{Committed, ListedGroup};
pub use log_dirs::{DirReplica, LogDirReport};
pub use metadata::{ClusterMetadata, PartitionMetadata};
pub use offsets::{OffsetResult, OffsetSpec};
pub use quorum::{Quorum, QuorumReplica};
pub use records::Deleted;
pub(crate) use transactions::{CoordinatedProducer, ProducerTransaction};
