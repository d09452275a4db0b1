//! Finds the broker and reads its configuration, log dirs, version, state and topic settings.

pub(crate) mod candidate;
pub(crate) mod cluster;
pub(crate) mod config_edits;
mod duplicate;
pub(crate) mod encoding;
pub(crate) mod hung_dirs;
pub(crate) mod identity;
pub(crate) mod inspection;
pub(crate) mod launch;
mod log_dirs;
pub(crate) mod names;
pub(crate) mod old_listeners;
pub(crate) mod partition_paths;
mod permissions;
pub(crate) mod ports;
pub(crate) mod presence;
pub(crate) mod search;
mod shared;
pub(crate) mod topic_file;
pub(crate) mod topics;
pub(crate) mod version;
pub(crate) mod zookeeper;

pub use candidate::Candidate;
pub use identity::Identity;
pub use inspection::{Inspection, ReadWhileRunning};
pub use presence::{Presence, presence_of};
pub use search::{SearchResult, find_candidates, only_candidate};
pub(crate) use topics::cluster_topic_settings;
pub use topics::{TopicSettings, topic_settings};
pub use version::{VersionBasis, VersionChoice, choose_version};

pub use crate::plan::version_source::NOT_DETECTED;
