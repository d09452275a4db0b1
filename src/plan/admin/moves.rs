//! Several moves between the log dirs of one running broker.

use serde::{Deserialize, Serialize};

use crate::format::quantity::{counted, size_text};
use crate::terms::{TopicPartition, shell};

/// The broker's setting that limits moves between its log dirs, in bytes per second.
pub(crate) const MOVE_THROTTLE: &str = "replica.alter.log.dirs.io.max.bytes.per.second";
/// The number of partitions that move at the same time, unless the operator gives another.
const DEFAULT_AT_ONCE: u16 = 2;

/// How fast a running broker is balanced.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Pace {
    pub(crate) at_once: Option<u16>,
    pub(crate) throttle: Option<u64>,
}

/// The moves that even out the log dirs of a broker.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ReplicaMoves {
    pub broker: i32,
    pub moves: Vec<ReplicaMove>,
    /// How many partitions move at the same time, if the operator chose that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) at_once: Option<u16>,
    /// The value of [`MOVE_THROTTLE`] during the moves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) throttle: Option<u64>,
}

/// The move of one replica to another log dir.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ReplicaMove {
    pub partition: TopicPartition,
    /// The current log dir.
    pub from: String,
    pub to: String,
    /// The size of the replica at planning time.
    pub bytes: u64,
    /// The brokers that hold the partition, which Kafka's own tool needs.
    pub replicas: Vec<i32>,
}

impl ReplicaMoves {
    pub(crate) fn at_once(&self) -> usize {
        self.at_once.unwrap_or(DEFAULT_AT_ONCE).max(1).into()
    }

    pub(super) fn description(&self) -> String {
        format!(
            "broker {}: move {} ({}) to even out its log dirs",
            self.broker,
            counted(self.moves.len(), "partition"),
            size_text(self.moves.iter().map(|planned| planned.bytes).sum())
        )
    }

    pub(super) fn kafka_command(&self, options: &str) -> String {
        let entry = |planned: &ReplicaMove| {
            let dir = |id: &i32| {
                if *id == self.broker { planned.to.as_str() } else { "any" }
            };
            serde_json::json!({
                "topic": planned.partition.topic,
                "partition": planned.partition.partition,
                "replicas": planned.replicas,
                "log_dirs": planned.replicas.iter().map(dir).collect::<Vec<_>>(),
            })
        };
        let entries: Vec<_> = self.moves.iter().map(entry).collect();
        let file = serde_json::json!({ "version": 1, "partitions": entries });
        let throttle =
            self.throttle.map_or_else(String::new, |rate| format!(" --replica-alter-log-dirs-throttle {rate}"));
        format!(
            "printf %s {} > balance.json; kafka-reassign-partitions.sh {options} --execute --reassignment-json-file balance.json{throttle}",
            shell::quote(file.to_string())
        )
    }
}
