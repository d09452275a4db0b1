//! What the front ends show about a host before any batch is read: its broker, log dirs, partitions and backups.

use std::path::PathBuf;

use serde::{Deserialize, Deserializer, Serialize};

use crate::log::Finding;
use crate::plan::StopState;
use crate::plan::version_source::is_stored_guess;
use crate::terms::{KafkaVersion, Timestamp};

/// A broker that was found on this host, as an entry in the list to choose from.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct BrokerChoice {
    /// The node id and the configuration, or else the log dirs.
    pub label: String,
    /// How the broker was found: `process 812`, `unit kafka.service`, `--config`.
    pub source: String,
    pub log_dirs: Vec<PathBuf>,
}

/// Whether the broker is running. This is the serializable summary of the state that the `ops` layer determines.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BrokerRunState {
    /// The state could not be determined.
    Unknown { why: String },
    /// No process uses the log dirs.
    Down,
    /// A process uses the log dirs.
    Running { pid: Option<u32> },
}

/// The supervisor that would start the broker, and how to keep it from doing so.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct SupervisorOverview {
    pub name: String,
    /// The command that prevents the unit from starting.
    pub hold: String,
    /// The command that reverses `hold`.
    pub release: String,
}

/// The broker that the log dirs belong to. An unknown value is `None`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BrokerFacts {
    /// `node.id` or `broker.id`.
    pub node_id: Option<i32>,
    pub cluster_id: Option<String>,
    /// The Kafka version that was given, detected or assumed.
    pub version: KafkaVersion,
    /// Where the version came from, as text for people.
    pub version_source: String,
    /// Whether `version` is a guess. A recording says that only in `version_source`.
    #[serde(skip)]
    pub is_version_guessed: bool,
    pub config: Option<PathBuf>,
    #[serde(rename = "presence")]
    pub broker_state: BrokerRunState,
    pub supervisor: Option<SupervisorOverview>,
    /// The flags that select this broker on a command line.
    pub flags: Vec<String>,
    /// Sentences about the cluster metadata on disk.
    #[serde(default)]
    pub metadata: Vec<String>,
    /// Why a plan that depends on the Kafka version cannot be applied.
    pub act_refused: Option<String>,
    pub at: Timestamp,
}

impl BrokerFacts {
    /// Deserializes the facts from a recording, and derives `is_version_guessed`, which is not stored.
    pub(crate) fn read_recorded<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Box<Self>, D::Error> {
        let mut facts = Box::<Self>::deserialize(deserializer)?;
        facts.is_version_guessed = is_stored_guess(&facts.version_source);
        Ok(facts)
    }
}

/// What names, sizes and checkpoints show about one partition.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct PartitionOverview {
    pub dir_name: String,
    /// The number of `.log` files.
    pub segments: u64,
    /// The total size of the `.log` files.
    pub bytes: u64,
    /// The bytes that Kafka scans after an unclean shutdown, starting at the segment that holds the recovery point.
    #[serde(rename = "boot_reads")]
    pub startup_reads: Option<u64>,
    /// The findings that need no batch to be read.
    pub findings: Vec<Finding>,
}

/// What names, sizes and checkpoints show about one log dir.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogDirOverview {
    /// The log dir as the operator named it.
    pub path: PathBuf,
    /// How the broker stopped. `None` if the log dir could not be read.
    pub stop: Option<StopState>,
    /// The evidence for `stop`, in a few words.
    pub why: String,
    /// The findings about the log dir itself.
    pub findings: Vec<Finding>,
    pub partitions: Vec<PartitionOverview>,
}

/// An applied plan and its backup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackupFacts {
    /// The hash of the applied plan.
    pub plan: String,
    pub at: Timestamp,
    pub who: String,
    pub partitions: Vec<String>,
    pub bytes: u64,
    pub undo_refusal: Option<String>,
}
