//! The cluster's KRaft metadata, replayed from one node's copy of `__cluster_metadata-0`.
//!
//! [`ImageFold`] replays a snapshot and then the log. The result is a [`MetadataImage`], which records the offset and
//! time up to which it is valid.
//!
//! **No high watermark is stored on disk**, and followers store records before they are committed. The cluster may
//! therefore have dropped the last records of an image. A caller that knows the high watermark from the running cluster
//! passes it as a limit. Any other caller must report the image "as of offset N, tail possibly uncommitted".
//!
//! [`LogConfig`] resolves a topic's settings, each with the level that set it.

mod config_key;
mod fold;
mod image;
pub(crate) mod inspection;
mod log_config;
mod metadata_dir;
mod misplaced;
mod node_metadata;
pub(crate) mod release_support;
pub(crate) mod replay;
pub(crate) mod secrets;

pub(crate) use config_key::ConfigKey;
#[cfg(test)]
pub(crate) use image::image_of;
pub(crate) use image::{BrokerImage, PartitionImage, TopicImage};
pub(crate) use log_config::{
    DEFAULT_MIN_SEGMENT_BYTES, EffectiveSetting, InvalidConfig, REPLICA_FETCH_MAX_BYTES, ReportedConfig, SettingsTable,
    SourcedValue, min_segment_bytes,
};
pub(crate) use metadata_dir::fold_in_memory;
pub(crate) use misplaced::{misplaced_broker_keys, misplaced_topic_keys};
pub(crate) use node_metadata::{BootstrapFile, NodeMetadata, VotersSource, feature_levels};

pub use fold::{FoldAnomaly, ImageFold};
pub use image::MetadataImage;
pub use log_config::{CleanupPolicy, ConfigLevels, ConfigSource, LogConfig, LogConfigValue};
pub use metadata_dir::{FoldedMetadata, IncrementalFold, fold_metadata_dir};
