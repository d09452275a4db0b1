//! The raw answers of one sample of the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use crate::client::{ClusterMetadata, KafkaError, LogDirReport};
use crate::terms::{Offset, Timestamp, TopicPartition};

/// One sample of the cluster's state.
#[derive(Debug, Clone, PartialEq)]
pub struct ClusterSample {
    pub at: Timestamp,
    pub took_ms: u64,
    pub requests: u64,
    /// Brokers, leaders, in-sync replicas.
    pub metadata: ClusterMetadata,
    /// The answer of each broker.
    pub brokers: BTreeMap<i32, BrokerSample>,
    /// The answer of each replica.
    pub replicas: BTreeMap<(TopicPartition, i32), ReplicaSample>,
    /// The leader's high watermark.
    pub high_watermarks: BTreeMap<TopicPartition, Offset>,
    /// Settings, with their own age.
    pub configs: Configs,
}

impl ClusterSample {
    /// Returns an empty sample that begins at `at`.
    #[cfg(feature = "testing")]
    pub fn new(at: Timestamp) -> Self {
        Self {
            at,
            took_ms: 0,
            requests: 0,
            metadata: ClusterMetadata::default(),
            brokers: BTreeMap::new(),
            replicas: BTreeMap::new(),
            high_watermarks: BTreeMap::new(),
            configs: Configs::default(),
        }
    }
}

/// What a broker reported about itself.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct BrokerSample {
    /// Its log dirs; `None` if it did not report them.
    pub log_dirs: Option<Vec<LogDirReport>>,
    /// Why it did not answer, if it did not.
    pub failure: Option<String>,
}

/// What a replica reported about its own log.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ReplicaSample {
    /// Its log end offset, and the time of the answer. A leader gives it before its followers are asked.
    pub log_end: Option<(Offset, Timestamp)>,
    /// For a leader: its log end offset after its followers were asked.
    pub log_end_after: Option<(Offset, Timestamp)>,
    /// The first offset in its own files.
    pub log_start: Option<Offset>,
    /// Bytes of its segments.
    pub bytes: Option<u64>,
    pub dir: Option<PathBuf>,
    /// The dir that it is being moved to, and the offsets that are left to copy.
    pub moving: Option<(PathBuf, i64)>,
    /// The error that the broker returned instead.
    pub error: Option<KafkaError>,
}

/// Settings of topics and brokers that affect replication.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Configs {
    /// The time at which they were read, or `None` if they never were.
    pub at: Option<Timestamp>,
    /// `min.insync.replicas` by topic.
    pub min_isr: BTreeMap<String, i32>,
    /// Topics that allow an unclean election.
    pub unclean: BTreeSet<String>,
    /// Topics with throttled replicas: the leaders' and the followers' list, as set.
    pub throttled: BTreeMap<String, (String, String)>,
    /// Brokers with a replication throttle.
    pub throttles: BTreeMap<i32, Throttle>,
}

/// A broker's replication throttles, in bytes per second.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Throttle {
    /// The broker's `leader.replication.throttled.rate`, in bytes per second.
    pub leader: Option<u64>,
    /// The broker's `follower.replication.throttled.rate`, in bytes per second.
    pub follower: Option<u64>,
}
