//! The parameters for planning a recovery or a truncation.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::num::NonZeroUsize;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::engine::salvage::spec::SalvageSpec;
use crate::engine::store::skipped_store::SkippedSegment;
use crate::format::file_name::DirName;
use crate::plan::{
    HandOver, LogDirPlan, OnLoss, PlanKind, RecoveryConfig, RecoveryPlan, ReplicaEvidence, TruncationTarget,
};
use crate::terms::{KafkaVersion, Offset, Timestamp, TopicPartition};

/// How much of each partition is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
#[non_exhaustive]
pub enum Reading {
    /// Only names, sizes and checkpoints are read, and no batch.
    Structure,
    /// The segments that Kafka scans at startup are read: those from the recovery point on.
    #[default]
    AsBoot,
    /// All segments are read. Damage in those that startup does not scan produces findings, but no steps.
    Everything,
}

/// Whether a broker may be using the log dirs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub enum LogDirUse {
    /// No broker is running, so reads run at full speed.
    #[default]
    NoBroker,
    /// A broker is running. Files are read only up to their size at open, and an incomplete last batch is not a
    /// finding. Reads use the idle I/O class, leave the page cache as it is, and are rate-limited.
    LiveBroker {
        /// The read limit in bytes per second; `None` for no limit.
        bytes_per_second: Option<u64>,
    },
}

/// The repair to use for each partition where Kafka's recovery would delete valid records.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Decisions {
    /// The choice for partitions without an entry (`--like-kafka`).
    pub others: OnLoss,
    /// The choices by partition (`--decide`).
    pub by_partition: BTreeMap<TopicPartition, OnLoss>,
    /// The choices by log dir and directory name, as made in the dashboard. They take precedence.
    pub by_dir: BTreeMap<(PathBuf, String), OnLoss>,
}

impl Decisions {
    pub(in crate::engine) fn choice_for(&self, log_dir: &Path, dir_name: &str, partition: &TopicPartition) -> OnLoss {
        let by_dir = self.by_dir.get(&(log_dir.to_owned(), dir_name.to_owned()));
        let by_partition = self.by_partition.get(partition);
        by_dir.or(by_partition).copied().unwrap_or(self.others)
    }
}

/// The partitions to truncate.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct TruncationSpec {
    /// The truncation target of each partition. All other partitions stay unchanged.
    pub targets: BTreeMap<TopicPartition, TruncationTarget>,
}

impl TruncationSpec {
    pub(in crate::engine) fn target_for(&self, dir: &DirName) -> Option<TruncationTarget> {
        match dir {
            DirName::Normal(partition) => self.targets.get(partition).copied(),
            _ => None,
        }
    }
}

/// Looks up a topic's effective settings: its overrides, then the broker's defaults.
pub(crate) type TopicConfigs = Arc<dyn Fn(&str) -> RecoveryConfig + Send + Sync>;

/// Looks up whether a topic uses tiered storage; `None` if the broker has it and the topic's settings are unknown.
pub(crate) type TieredTopics = Arc<dyn Fn(&str) -> Option<bool> + Send + Sync>;

/// Looks up a partition's other replicas; `None` if they are unknown.
pub(crate) type ReplicaLookup = Arc<dyn Fn(&TopicPartition) -> Option<ReplicaEvidence> + Send + Sync>;

/// The parameters for planning a recovery or a truncation.
#[derive(Clone)]
#[expect(clippy::struct_excessive_bools, reason = "options that have nothing to do with each other")]
#[non_exhaustive]
pub struct PlanSpec {
    /// The log dirs, all of `log.dirs`, in its order.
    pub log_dirs: Vec<PathBuf>,
    /// The partitions to plan; `None` for all.
    pub selection: Option<BTreeSet<TopicPartition>>,
    /// How much of each partition is read.
    pub reading: Reading,
    /// Whether a broker may be using the log dirs.
    pub beside: LogDirUse,
    /// The Kafka release whose recovery is reproduced.
    pub kafka_version: KafkaVersion,
    /// The source of `kafka_version`, for display.
    pub version_source: String,
    pub(crate) is_version_guessed: bool,
    /// The current time, which decides producer expiry.
    pub now: Timestamp,
    /// The broker's `producer.id.expiration.ms`.
    pub producer_id_expiration_ms: i64,
    /// The requested handling of the recovery points and the clean shutdown marker after the apply.
    pub hand_over: HandOver,
    /// The directory for backups of deleted data; `None` for no backup.
    pub quarantine: Option<PathBuf>,
    /// The repair to use where Kafka's recovery would delete valid records.
    pub decisions: Decisions,
    /// The partitions to truncate; `None` for a recovery.
    pub truncation: Option<TruncationSpec>,
    /// The options for the partitions that are salvaged.
    pub salvage: SalvageSpec,
    /// Whether to ignore the clean shutdown marker and scan as after a crash. The marker is then deleted before the
    /// first step.
    pub distrusts_marker: bool,
    /// Whether to also check each partition's segments against each other.
    pub verify: bool,
    /// Looks up a topic's settings.
    pub topic_configs: TopicConfigs,
    /// Looks up whether a topic uses tiered storage.
    pub tiered_topics: TieredTopics,
    /// Looks up a partition's other replicas.
    pub replicas: ReplicaLookup,
    /// The number of worker threads; `None` adapts it to the cores and the disks.
    pub threads: Option<NonZeroUsize>,
    /// The state dir, for contents that do not fit the memory budget; `None` keeps them in memory.
    pub state_dir: Option<PathBuf>,
    /// The state dir in which earlier scans recorded damage. The plan reports that damage while it is still on disk.
    pub damage_state_dir: Option<PathBuf>,
    /// Whether the damage that this plan finds is recorded there.
    pub records_damage: bool,
    /// Whether the broker is in ZooKeeper mode, in which a partition needs no `partition.metadata`.
    pub uses_zookeeper: bool,
    /// The base offsets of the flushed segments to verify, by the path of their partition dir. In a partition without
    /// an entry, all segments are verified.
    pub(in crate::engine) bases_to_verify: BTreeMap<PathBuf, RangeInclusive<Offset>>,
}

impl PlanSpec {
    /// Returns the defaults: all partitions, [`Reading::AsBoot`], no running broker, [`HandOver::Verify`], no
    /// quarantine, and default topic settings.
    pub fn new(log_dirs: Vec<PathBuf>, kafka_version: KafkaVersion, now: Timestamp) -> Self {
        Self {
            log_dirs,
            selection: None,
            reading: Reading::default(),
            beside: LogDirUse::default(),
            kafka_version,
            version_source: "flag".to_owned(),
            is_version_guessed: false,
            now,
            producer_id_expiration_ms: 86_400_000,
            hand_over: HandOver::default(),
            quarantine: None,
            decisions: Decisions::default(),
            truncation: None,
            salvage: SalvageSpec::default(),
            distrusts_marker: false,
            verify: false,
            topic_configs: Arc::new(|_| RecoveryConfig::default()),
            tiered_topics: Arc::new(|_| Some(false)),
            replicas: Arc::new(|_| None),
            threads: None,
            state_dir: None,
            damage_state_dir: None,
            records_damage: false,
            uses_zookeeper: false,
            bases_to_verify: BTreeMap::new(),
        }
    }

    /// Restricts the plan to verifying `segments`, which an earlier recovery has skipped. It also reads the segments
    /// between them, and the unflushed segments of their partitions.
    pub(crate) fn verify_only(&mut self, segments: &[SkippedSegment]) {
        self.reading = Reading::Everything;
        self.verify = true;
        let selection = self.selection.insert(BTreeSet::new());
        for segment in segments {
            selection.extend(DirName::parse(&segment.dir_name).partition().cloned());
            let base = segment.base_offset;
            let bases = self.bases_to_verify.entry(segment.log_dir.join(&segment.dir_name)).or_insert(base..=base);
            *bases = base.min(*bases.start())..=base.max(*bases.end());
        }
    }

    pub(in crate::engine) fn is_broker_running(&self) -> bool {
        self.beside != LogDirUse::NoBroker
    }

    /// Checks that the broker is stopped, and that the plan only reads what startup reads and truncates nothing more.
    pub(super) fn is_plain_recovery(&self) -> bool {
        self.reading == Reading::AsBoot && !self.is_broker_running() && self.truncation.is_none()
    }

    pub(in crate::engine) fn build_plan(&self, act: PlanKind, log_dirs: Vec<LogDirPlan>) -> RecoveryPlan {
        RecoveryPlan {
            version_source: self.version_source.clone(),
            is_version_guessed: self.is_version_guessed,
            hand_over: self.hand_over,
            quarantine: self.quarantine.clone(),
            ..RecoveryPlan::new(act, self.kafka_version, self.now, log_dirs)
        }
    }
}

impl fmt::Debug for PlanSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PlanSpec")
            .field("log_dirs", &self.log_dirs)
            .field("reading", &self.reading)
            .field("kafka_version", &self.kafka_version)
            .field("now", &self.now)
            .field("hand_over", &self.hand_over)
            .finish_non_exhaustive()
    }
}
