//! A requested change to a running cluster, before planning. The commands and the dashboard share it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::plan::{LiveAction, LivePlan};
use crate::plan::parse_partition;
use crate::terms::command_line::Builder;
use crate::terms::command_line::grammar::{Cordon, DeleteRecords, Quota, Retention};
use crate::terms::{CommandLine, Offset, Timestamp, TopicPartition, shell};

/// A requested change. Planning it requires querying the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AdminRequest {
    /// Set or remove config overrides of a topic.
    Configs {
        /// The topic whose overrides change.
        topic: String,
        /// The keys and values to set, in the form that the broker accepts.
        set: Vec<(String, String)>,
        /// The keys whose override is removed.
        reset: Vec<String>,
    },
    /// Restore the topic settings from before krescue changed them.
    Restore { topic: String },
    /// Delete records from the start of a partition.
    DeleteRecords {
        partition: TopicPartition,
        /// The point up to which records are deleted.
        to: RecordsTo,
    },
    /// Delete records from the start of every partition of a topic.
    DeleteTopicRecords {
        topic: String,
        /// A time, or what every group has read.
        to: RecordsTo,
    },
    /// Move a replica to another log dir of its broker.
    Move {
        partition: TopicPartition,
        broker: i32,
        /// The destination log dir, as the broker reports it. `None` cancels a running move.
        to: Option<String>,
    },
    /// Set or remove a producer quota.
    Quota {
        /// A client id; `None` for all clients that have no quota of their own.
        client_id: Option<String>,
        cap: QuotaLimit,
    },
    /// Cordon a log dir so that it gets no new replicas, or uncordon it.
    Cordon {
        /// The id of the broker that has the log dir.
        broker: i32,
        /// The log dir, as the broker reports it.
        dir: String,
        /// `true` to cordon, `false` to uncordon.
        on: bool,
    },
    /// Abort a hanging transaction.
    AbortTransaction {
        partition: TopicPartition,
        /// Its first offset.
        start_offset: Offset,
    },
    /// Even out the log dirs of a broker.
    Balance {
        broker: i32,
        /// The percentage by which a log dir may differ from its share.
        tolerance: u8,
    },
}

/// The point up to which records are deleted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RecordsTo {
    /// This is the first offset that is kept.
    Offset(Offset),
    /// The first record at or after this time is the first that is kept.
    Time(Timestamp),
    /// Delete about this many bytes from each replica, estimated from the average record size.
    Free(u64),
    /// Delete the records that every consumer group of the topic has read.
    Consumed,
}

/// A requested producer quota.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum QuotaLimit {
    /// A limit in bytes per second on each broker.
    Rate(u64),
    None,
    /// The value from before krescue changed it.
    Restore,
}

impl RecordsTo {
    pub(super) fn added_to(self, line: Builder<DeleteRecords>) -> CommandLine {
        match self {
            Self::Offset(offset) => line.delete_before(offset).build(),
            Self::Time(time) => line.delete_before_time(time.0).build(),
            Self::Free(bytes) => line.free(bytes).build(),
            Self::Consumed => line.consumed().build(),
        }
    }
}

impl AdminRequest {
    /// Returns the deletion in the partition or the topic `name`. A topic that looks like a partition ends with a colon.
    ///
    /// # Errors
    ///
    /// Returns a message fragment if `name` is a topic and `to` makes sense only for a partition.
    pub(crate) fn deletion(name: &str, to: RecordsTo) -> Result<Self, String> {
        let error = match parse_partition(name) {
            Ok(partition) => return Ok(Self::DeleteRecords { partition, to }),
            Err(error) => error,
        };
        let topic = name.strip_suffix(':').unwrap_or(name);
        if topic.is_empty() || topic.contains([':', '/', '=']) {
            return Err(format!("invalid name {name}: {error}"));
        }
        match to {
            RecordsTo::Time(_) | RecordsTo::Consumed => Ok(Self::DeleteTopicRecords { topic: topic.to_owned(), to }),
            RecordsTo::Offset(_) | RecordsTo::Free(_) => {
                Err(format!("an offset or a size needs a partition, such as {topic}-0"))
            }
        }
    }

    /// Returns the argument that [`Self::deletion`] takes, and its limit, if the request deletes records.
    pub(crate) fn deletion_parts(&self) -> Option<(String, RecordsTo)> {
        match self {
            Self::DeleteRecords { partition, to } => Some((partition.to_string(), *to)),
            Self::DeleteTopicRecords { topic, to } => Some((topic_argument(topic), *to)),
            _ => None,
        }
    }

    /// Returns whether `plan` fulfills this request. A `Configs` request without keys matches any config change of its
    /// topic.
    pub(crate) fn is_met_by(&self, plan: &LivePlan) -> bool {
        let restores = plan.restores.is_some();
        match (self, &plan.act) {
            (Self::Configs { topic, set, reset }, LiveAction::TopicConfigs { topic: of, changes }) => {
                let set = set.iter().map(|(key, value)| (key, Some(value)));
                let requested: BTreeSet<_> = set.chain(reset.iter().map(|key| (key, None))).collect();
                let planned = changes.iter().map(|change| (&change.key, change.value.as_ref()));
                topic == of && (requested.is_empty() || requested == planned.collect())
            }
            (Self::Restore { topic }, LiveAction::TopicConfigs { topic: of, .. }) => topic == of && restores,
            (
                Self::DeleteRecords { partition, to },
                LiveAction::DeleteRecords { partition: of, before, found_by, .. },
            ) => partition == of && (*to == RecordsTo::Offset(*before) || Some(*to) == *found_by),
            (Self::DeleteTopicRecords { topic, to }, LiveAction::DeleteRecords { partition, found_by, .. }) => {
                *topic == partition.topic && Some(*to) == *found_by
            }
            (
                Self::Move { partition, broker, to },
                LiveAction::MoveReplica { partition: of, broker: on, from, to: dir },
            ) => (partition, broker, to.as_ref().unwrap_or(from)) == (of, on, dir),
            (Self::Quota { client_id, cap }, LiveAction::ProducerQuota { client_id: of, bytes_per_s, .. }) => {
                let is_its_cap = match cap {
                    QuotaLimit::Rate(rate) => *bytes_per_s == Some(*rate),
                    QuotaLimit::None => bytes_per_s.is_none(),
                    QuotaLimit::Restore => restores,
                };
                client_id == of && is_its_cap
            }
            (Self::Cordon { .. }, LiveAction::Cordon { broker, dir, on, .. }) => {
                let broker = *broker;
                let dir = dir.clone();
                let on = *on;
                *self == Self::Cordon { broker, dir, on }
            }
            (Self::AbortTransaction { partition, start_offset }, LiveAction::AbortTransaction(transaction)) => {
                (partition, start_offset) == (&transaction.partition, &transaction.start_offset)
            }
            (Self::Balance { broker, .. }, LiveAction::Balance(moves)) => *broker == moves.broker,
            _ => false,
        }
    }

    /// Returns the arguments of [`Self::command_line`].
    pub(crate) fn arguments(&self) -> Vec<String> {
        self.command_line().arguments()
    }

    /// Returns the quoted arguments of the command that plans the change.
    #[cfg(feature = "testing")]
    pub fn command_text(&self) -> String {
        self.command_line().arguments_text()
    }

    /// Returns the command that plans the change.
    pub(crate) fn command_line(&self) -> CommandLine {
        let retention = |topic| CommandLine::retention().topic(shell::name_argument(topic));
        match self {
            Self::Configs { topic, set, reset } => retention(topic)
                .each(set, |line, (key, value)| line.set(format!("{key}={value}")))
                .each(reset, Builder::<Retention>::reset)
                .build(),
            Self::Restore { topic } => retention(topic).restore().build(),
            Self::DeleteRecords { partition, to } => to.added_to(CommandLine::delete_records().partition(partition)),
            Self::DeleteTopicRecords { topic, to } => {
                to.added_to(CommandLine::delete_records().partition(topic_argument(topic)))
            }
            Self::Move { partition, broker, to } => {
                let line = CommandLine::move_replica().partition(partition);
                let line = match to {
                    Some(dir) => line.to(dir),
                    None => line.cancel(),
                };
                line.broker(*broker).build()
            }
            Self::Quota { client_id, cap } => {
                let line = match cap {
                    QuotaLimit::Rate(rate) => CommandLine::quota().producer_rate(*rate),
                    QuotaLimit::None => CommandLine::quota().none(),
                    QuotaLimit::Restore => CommandLine::quota().restore(),
                };
                line.each(client_id, Builder::<Quota>::client_id).build()
            }
            Self::AbortTransaction { partition, start_offset } => {
                CommandLine::transactions().abort(partition).start_offset(*start_offset).build()
            }
            Self::Balance { broker, tolerance } => {
                CommandLine::balance().broker(*broker).tolerance(tolerance.to_string()).build()
            }
            Self::Cordon { broker, dir, on } => {
                CommandLine::cordon().dir(dir).broker(*broker).when(!on, Builder::<Cordon>::lift).build()
            }
        }
    }
}

/// Returns the name of a topic where a partition may stand too.
fn topic_argument(topic: &str) -> String {
    if parse_partition(topic).is_ok() { format!("{topic}:") } else { shell::name_argument(topic) }
}

impl LivePlan {
    /// Returns the request that restores the topic settings or the quota from before this plan.
    pub(crate) fn restore_request(&self) -> Option<AdminRequest> {
        match &self.act {
            LiveAction::TopicConfigs { topic, .. } => Some(AdminRequest::Restore { topic: topic.clone() }),
            LiveAction::ProducerQuota { client_id, .. } => {
                Some(AdminRequest::Quota { client_id: client_id.clone(), cap: QuotaLimit::Restore })
            }
            _ => None,
        }
    }
}

/// Parses a topic setting `KEY=VALUE`. Times and sizes may have units.
///
/// # Errors
///
/// Returns a message fragment that describes the problem.
pub(crate) fn parse_topic_setting(text: &str) -> Result<(String, String), String> {
    let (key, value) = text.split_once('=').ok_or("not of the form KEY=VALUE")?;
    let key = key.trim();
    let value = value.trim();
    if let Some(topic_key) = key.strip_prefix("log.") {
        return Err(format!("log.* settings are for brokers; the topic setting is {topic_key}"));
    }
    if key.is_empty() || value.is_empty() {
        return Err("not of the form KEY=VALUE".to_owned());
    }
    // The last component of a key gives its unit.
    let value = match key.rsplit_once('.').map_or(key, |(_, unit)| unit) {
        _ if value.parse::<i64>().is_ok() => value.to_owned(),
        "ms" => crate::plan::retention::parse_retention_ms(value)?.to_string(),
        "bytes" => crate::plan::retention::parse_retention_bytes(value)?.to_string(),
        _ => value.to_owned(),
    };
    Ok((key.to_owned(), value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_accept_units_and_broker_keys_are_rejected() {
        let pair = |text| parse_topic_setting(text).unwrap().1;
        assert_eq!(pair("retention.ms=1h"), "3600000");
        assert_eq!(pair("retention.ms=-1"), "-1");
        assert_eq!(pair("retention.bytes=1GiB"), "1073741824");
        assert_eq!(pair("cleanup.policy=compact,delete"), "compact,delete");
        assert!(parse_topic_setting("log.retention.ms=5").unwrap_err().ends_with("retention.ms"));
        for text in ["", "retention.ms", "=5", "retention.ms=", "retention.ms=soon"] {
            assert!(parse_topic_setting(text).is_err(), "{text}");
        }
    }
}
