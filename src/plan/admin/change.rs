//! One change to a running cluster: the action, the previous values, the data loss and the risk class.
//!
//! The risk class is A if no data is lost, B if Kafka will delete sooner or others are affected, and C for data loss. A
//! *temporary* change, such as an emergency retention, saves the old values. The operator later restores those, or
//! *keeps* the change.

use std::path::Path;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::quotas::QuotaLevel;
use super::request::{AdminRequest, QuotaLimit, RecordsTo};
use super::task::GroupPositions;
use crate::format::quantity::{counted, size_text};
use crate::plan::{Class, sha256};
use crate::terms::{CommandLine, Offset, ProducerEpoch, ProducerId, Timestamp, TopicPartition, shell};

/// A topic retention time below this many ms is treated as a likely mistake.
const MIN_RETENTION_MS: i64 = 60_000;
/// A retention size below this many bytes per partition is treated as a likely mistake.
const MIN_RETENTION_BYTES: i64 = 1 << 20;

/// The note that stands for `deletes_later` in a stored plan. Loading compares the text, so it must not change.
const DELETES_LATER: &str = "No record is past the new limit yet, but Kafka will delete sooner.";

/// The broker's setting that cordons log dirs (KIP-1066).
pub(crate) const CORDONED_LOG_DIRS: &str = "cordoned.log.dirs";

/// A size limit up to this is meant to empty a topic, not to stay.
const MAX_PURGE_BYTES: u64 = 1 << 20;

/// The broker's setting that limits moves between its log dirs, in bytes per second.
pub(crate) const MOVE_THROTTLE: &str = "replica.alter.log.dirs.io.max.bytes.per.second";
/// The number of partitions that move at the same time, unless the operator gives another.
const DEFAULT_AT_ONCE: u16 = 2;

/// An action on a running cluster, with its expected effects. It is a plan by itself, or one part of a plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct AdminChange {
    pub schema: u32,
    pub cluster_id: Option<String>,
    /// The id of the affected topic at planning time. `None` if the brokers do not report it or no topic is affected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic_id: Option<String>,
    /// For an undo: whether the topic was deleted and recreated since the original plan.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub made_anew: bool,
    pub act: AdminAction,
    /// The hash of the plan that this one undoes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restores: Option<String>,
    /// The data that will be deleted, based on the leaders' responses at planning time.
    pub loss: AdminLoss,
    /// The groups whose committed offset would be below the new log start offset.
    pub groups: Vec<GroupBelow>,
    /// Messages about the groups whose offsets could not be fetched.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups_unasked: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// The mirrors that may not have copied the deleted records.
    #[serde(default, skip_serializing_if = "AdminMirrors::is_empty")]
    pub mirrors: AdminMirrors,
    /// Whether the plan lowers a limit that no record has passed yet. It is stored as the note [`DELETES_LATER`].
    #[serde(skip)]
    pub deletes_later: bool,
}

impl AdminChange {
    pub(crate) fn lossless(cluster_id: Option<String>, act: AdminAction) -> Self {
        Self {
            schema: 1,
            cluster_id,
            topic_id: None,
            made_anew: false,
            act,
            restores: None,
            loss: AdminLoss { bytes: Some(0), records: Some(0) },
            groups: Vec::new(),
            groups_unasked: Vec::new(),
            notes: Vec::new(),
            mirrors: AdminMirrors::default(),
            deletes_later: false,
        }
    }

    /// Returns the SHA-256 of the plan, in lower-case hex.
    pub fn hash(&self) -> String {
        // The plan holds only strings and numbers, so serialization cannot fail.
        sha256(&serde_json::to_vec(self).unwrap_or_default())
    }

    /// Returns the risk class, which decides how the plan is confirmed.
    pub fn class(&self) -> Class {
        // Records that a mirror may not have copied may have no other copy. `made_anew` marks an undo whose topic was
        // deleted and created again since.
        if !self.mirrors.is_empty() || self.made_anew {
            return Class::C;
        }
        match &self.act {
            AdminAction::TopicConfigs { changes, .. } if changes.iter().any(is_suspiciously_small) => Class::C,
            AdminAction::TopicConfigs { .. } if self.loses_nothing() => Class::A,
            AdminAction::TopicConfigs { .. } => Class::B,
            AdminAction::DeleteRecords { .. } if self.loss.records == Some(0) => Class::A,
            AdminAction::DeleteRecords { .. } | AdminAction::AbortTransaction(_) => Class::C,
            AdminAction::GroupPositions(positions) if positions.overwrites() => Class::B,
            // A cluster-wide default can throttle producers that the operator did not think of.
            AdminAction::ProducerQuota { client_id: None, bytes_per_s: Some(_), .. } if self.restores.is_none() => {
                Class::B
            }
            AdminAction::MoveReplica { .. }
            | AdminAction::ProducerQuota { .. }
            | AdminAction::Cordon { .. }
            | AdminAction::Balance(_)
            | AdminAction::GroupPositions(_) => Class::A,
        }
    }

    /// Returns whether the plan is known to delete no data, neither now nor later by a lower limit.
    pub(crate) fn loses_nothing(&self) -> bool {
        self.deletes_nothing_now() && !self.deletes_later
    }

    /// Records that the plan lowers a limit, unless its loss shows that already.
    pub(crate) fn note_lower_limit(&mut self) {
        if self.loses_nothing() {
            self.deletes_later = true;
            self.notes.push(DELETES_LATER.to_owned());
        }
    }

    /// Checks whether all records are known to be within the new limits at planning time.
    pub(crate) fn deletes_nothing_now(&self) -> bool {
        self.loss.bytes == Some(0) && self.loss.records.unwrap_or(0) == 0
    }

    /// Checks whether applying the plan would have no effect. A restore always has one: it drops the saved old values.
    pub(crate) fn changes_nothing(&self) -> bool {
        match &self.act {
            _ if self.restores.is_some() => false,
            AdminAction::TopicConfigs { changes, .. } => changes.iter().all(|change| change.value == change.before),
            AdminAction::DeleteRecords { before, log_start, .. } => before <= log_start,
            AdminAction::ProducerQuota { bytes_per_s, before, .. } => bytes_per_s == before,
            _ => false,
        }
    }

    pub fn topic(&self) -> Option<&str> {
        match &self.act {
            AdminAction::TopicConfigs { topic, .. } => Some(topic),
            AdminAction::DeleteRecords { partition, .. }
            | AdminAction::MoveReplica { partition, .. }
            | AdminAction::AbortTransaction(TransactionAbort { partition, .. }) => Some(&partition.topic),
            AdminAction::ProducerQuota { .. }
            | AdminAction::Cordon { .. }
            | AdminAction::Balance(_)
            | AdminAction::GroupPositions(_) => None,
        }
    }

    /// Returns the name of the changed object, as used in the confirmation.
    pub(crate) fn object_name(&self) -> String {
        match &self.act {
            AdminAction::TopicConfigs { topic, .. } => topic.clone(),
            AdminAction::DeleteRecords { partition, .. }
            | AdminAction::MoveReplica { partition, .. }
            | AdminAction::AbortTransaction(TransactionAbort { partition, .. }) => partition.to_string(),
            AdminAction::ProducerQuota { client_id, .. } => {
                client_id.clone().unwrap_or_else(|| "all clients".to_owned())
            }
            AdminAction::Cordon { dir, .. } => dir.clone(),
            AdminAction::Balance(moves) => format!("broker {}", moves.broker),
            AdminAction::GroupPositions(positions) => positions.flow.clone(),
        }
    }

    /// Returns whether the plan records the old values, so that it can be undone.
    pub(crate) fn can_be_restored(&self) -> bool {
        match &self.act {
            _ if self.restores.is_some() => false,
            AdminAction::TopicConfigs { .. } | AdminAction::ProducerQuota { .. } => true,
            AdminAction::GroupPositions(positions) => positions.overwrites(),
            _ => false,
        }
    }

    /// Returns the action that restores the old values, or `None` if the plan cannot be undone.
    pub(crate) fn inverse(&self) -> Option<AdminAction> {
        if !self.can_be_restored() {
            return None;
        }
        match &self.act {
            AdminAction::TopicConfigs { topic, changes } => Some(AdminAction::TopicConfigs {
                topic: topic.clone(),
                changes: changes.iter().map(inverted).collect(),
            }),
            AdminAction::ProducerQuota { client_id, bytes_per_s, before } => Some(AdminAction::ProducerQuota {
                client_id: client_id.clone(),
                bytes_per_s: *before,
                before: *bytes_per_s,
            }),
            AdminAction::GroupPositions(positions) => Some(AdminAction::GroupPositions(positions.inverse())),
            _ => None,
        }
    }

    pub(crate) fn description(&self) -> String {
        match &self.act {
            AdminAction::TopicConfigs { topic, changes } => {
                let all: Vec<_> = changes.iter().map(key_text).collect();
                format!("topic {topic}: {}", all.join(", "))
            }
            AdminAction::DeleteRecords { partition, before, log_start, .. } => {
                format!("{partition}: delete records from offset {log_start} up to {before} (exclusive)")
            }
            AdminAction::MoveReplica { partition, broker, from, to } if from == to => {
                format!("{partition} on broker {broker}: cancel the move and keep it in {from}")
            }
            AdminAction::MoveReplica { partition, broker, from, to } => {
                format!("{partition} on broker {broker}: move from {from} to {to}")
            }
            AdminAction::ProducerQuota { client_id, bytes_per_s, before } => {
                let who = client_id
                    .as_ref()
                    .map_or_else(|| "all clients without their own quota".to_owned(), |id| format!("client {id}"));
                let rate = |rate: &Option<u64>| rate.map_or_else(|| "none".to_owned(), |rate| format!("{rate} B/s"));
                format!("{who}: producer_byte_rate {} per broker (before: {})", rate(bytes_per_s), rate(before))
            }
            AdminAction::Cordon { broker, dir, on: true, .. } => {
                format!("broker {broker}: cordon {dir}; it gets no new replicas and keeps serving existing ones")
            }
            AdminAction::Cordon { broker, dir, .. } => {
                format!("broker {broker}: uncordon {dir}; it accepts new replicas again")
            }
            AdminAction::GroupPositions(positions) => positions.description(),
            AdminAction::AbortTransaction(TransactionAbort { partition, producer_id, start_offset, .. }) => format!(
                "{partition}: abort the transaction of producer {producer_id} that is open since offset {start_offset}"
            ),
            AdminAction::Balance(moves) => moves.description(),
        }
    }

    /// Returns the command with which Kafka's own tools make the move that `move.json` describes.
    pub(crate) fn kafka_move_command(options: &str) -> String {
        format!("kafka-reassign-partitions.sh {options} --execute --reassignment-json-file move.json")
    }

    /// Returns the equivalent command for Kafka's own tools. `options` are the connection options.
    pub(crate) fn kafka_command(&self, options: &str) -> String {
        match &self.act {
            AdminAction::TopicConfigs { topic, changes } => {
                let name = shell::quote_option("--entity-name", topic);
                format!("kafka-configs.sh {options} --alter --entity-type topics {name}{}", config_flags(changes))
            }
            AdminAction::DeleteRecords { partition, before, .. } => {
                kafka_delete_command(options, [(partition, before)])
            }
            AdminAction::MoveReplica { partition, broker, to, .. } => format!(
                "{} (with \"topic\":\"{}\", \"partition\":{}, and for broker {broker} in \"log_dirs\" \"{to}\", \
                 for the others \"any\")",
                Self::kafka_move_command(options),
                partition.topic,
                partition.partition
            ),
            AdminAction::ProducerQuota { client_id, bytes_per_s, .. } => {
                QuotaLevel::of_client(client_id.as_deref()).kafka_command(options, *bytes_per_s)
            }
            AdminAction::AbortTransaction(transaction) => {
                kafka_abort_command(options, &transaction.partition, transaction.start_offset)
            }
            AdminAction::Balance(moves) => moves.kafka_command(options),
            AdminAction::Cordon { broker, value, .. } => {
                let change = value.as_ref().map_or_else(
                    || format!("--delete-config {CORDONED_LOG_DIRS}"),
                    |list| shell::join(["--add-config", &format!("{CORDONED_LOG_DIRS}=[{list}]")]),
                );
                format!("kafka-configs.sh {options} --alter --entity-type brokers --entity-name {broker} {change}")
            }
            AdminAction::GroupPositions(positions) => format!(
                "kafka-consumer-groups.sh {options} --group GROUP --reset-offsets --from-file positions/GROUP.csv --execute, for each \
                 group (files: {})",
                CommandLine::mirror_failover().flow(&positions.flow).csv("positions")
            ),
        }
    }

    /// Checks whether the plan only makes Kafka keep records longer. Restoring the old values would delete them.
    pub(crate) fn only_keeps_more(&self) -> bool {
        matches!(&self.act, AdminAction::TopicConfigs { changes, .. } if changes.iter().all(raises_limit))
    }

    /// Checks whether krescue reminds the operator to restore or keep this change, unless it was applied as a lasting
    /// one.
    pub(crate) fn is_temporary(&self) -> bool {
        self.can_be_restored() && self.keep_request().is_some() && !self.only_keeps_more()
    }

    /// Checks whether the plan sets only a size limit, perhaps with `segment.bytes`, that does not empty the topic.
    pub(crate) fn limits_size(&self) -> bool {
        let AdminAction::TopicConfigs { changes, .. } = &self.act else { return false };
        let is_limit = |change: &KeyChange| {
            matches!(change.key.as_str(), "retention.bytes" | "local.retention.bytes")
                && change.value.iter().any(|text| text.parse::<u64>().is_ok_and(|bytes| bytes > MAX_PURGE_BYTES))
        };
        changes.iter().any(is_limit) && changes.iter().all(|change| is_limit(change) || change.key == "segment.bytes")
    }

    /// Checks whether the plan sets a limit so low that it is meant to empty the topic.
    pub(crate) fn purges(&self) -> bool {
        const HOUR_MS: u64 = 3_600_000;
        let is_purge = |change: &KeyChange| {
            let limit = change.value.as_ref().and_then(|text| text.parse::<u64>().ok());
            matches!(
                (change.key.as_str(), limit),
                ("retention.ms", Some(..HOUR_MS)) | ("retention.bytes", Some(..=MAX_PURGE_BYTES))
            )
        };
        matches!(&self.act, AdminAction::TopicConfigs { changes, .. } if changes.iter().any(is_purge))
    }

    /// Returns the request that restores the topic settings or the quota from before this plan.
    pub(crate) fn restore_request(&self) -> Option<AdminRequest> {
        match &self.act {
            AdminAction::TopicConfigs { topic, .. } => Some(AdminRequest::Restore { topic: topic.clone() }),
            AdminAction::ProducerQuota { client_id, .. } => {
                Some(AdminRequest::Quota { client_id: client_id.clone(), cap: QuotaLimit::Restore })
            }
            _ => None,
        }
    }

    pub(crate) fn keep_request(&self) -> Option<AdminRequest> {
        match &self.act {
            AdminAction::TopicConfigs { topic, .. } => Some(AdminRequest::KeepConfigs(topic.clone())),
            AdminAction::ProducerQuota { client_id, .. } => Some(AdminRequest::KeepQuota(client_id.clone())),
            _ => None,
        }
    }

    /// Checks whether the plan is known to be for another cluster than `cluster_id`.
    pub(crate) fn is_for_other_cluster(&self, cluster_id: Option<&str>) -> bool {
        (self.cluster_id.as_deref().zip(cluster_id)).is_some_and(|(own, other)| own != other)
    }
}

// With `remote = "Self"`, serde derives plain functions. These impls wrap them, so that loading sets `deletes_later`.
impl Serialize for AdminChange {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Self::serialize(self, serializer)
    }
}

impl<'de> Deserialize<'de> for AdminChange {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let plan = Self::deserialize(deserializer)?;
        Ok(Self { deletes_later: plan.notes.iter().any(|note| note == DELETES_LATER), ..plan })
    }
}

/// What an [`AdminChange`] does.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "act", rename_all = "snake_case")]
pub enum AdminAction {
    /// Sets or removes config overrides of a topic.
    TopicConfigs {
        /// The topic whose overrides change.
        topic: String,
        changes: Vec<KeyChange>,
    },
    /// Deletes the records below an offset.
    DeleteRecords {
        partition: TopicPartition,
        /// The first offset that is kept.
        before: Offset,
        /// The log start offset at planning time.
        log_start: Offset,
        /// The request from which `before` was computed, unless the operator gave the offset.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        found_by: Option<RecordsTo>,
    },
    /// Moves a replica to another log dir of its broker.
    MoveReplica {
        partition: TopicPartition,
        broker: i32,
        /// The current log dir.
        from: String,
        /// The destination log dir. If it equals `from`, a running move is canceled.
        to: String,
    },
    /// Sets or removes a producer quota.
    ProducerQuota {
        /// A client id; `None` for all clients that have no quota of their own.
        client_id: Option<String>,
        /// The limit in bytes per second on each broker. `None` removes the quota.
        bytes_per_s: Option<u64>,
        /// The previous limit, in bytes per second.
        before: Option<u64>,
    },
    /// Cordons a log dir so that it gets no new replicas, or uncordons it.
    Cordon {
        /// The id of the broker that has the log dir.
        broker: i32,
        /// The path of the log dir on the broker.
        dir: String,
        /// `true` to cordon, `false` to uncordon.
        on: bool,
        /// The new value of `cordoned.log.dirs`. `None` removes the setting.
        value: Option<String>,
        /// The previous value of `cordoned.log.dirs`.
        before: Option<String>,
    },
    /// Commits offsets for groups that have no members.
    GroupPositions(GroupPositions),
    /// Writes the abort marker of a hanging transaction.
    AbortTransaction(TransactionAbort),
    /// Moves several replicas between the log dirs of one broker.
    Balance(ReplicaMoves),
}

/// Checks whether `setting`, a value of [`CORDONED_LOG_DIRS`], covers the log dir `dir`.
pub(crate) fn is_cordoned(setting: &str, dir: &Path) -> bool {
    setting.split(',').map(str::trim).any(|name| name == "*" || Path::new(name) == dir)
}

/// A change to one topic config key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct KeyChange {
    pub key: String,
    /// The new value. `None` removes the topic's override.
    pub value: Option<String>,
    /// The previous override, if the topic had one.
    pub before: Option<String>,
    /// The previous effective value and its source.
    pub in_force: Option<(String, String)>,
}

impl KeyChange {
    /// Checks whether the topic has a value of its own, and inherits one afterward.
    pub(crate) fn removes_own_value(&self) -> bool {
        self.value.is_none() && self.before.is_some()
    }
}

/// Upper bounds on the data that an action deletes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct AdminLoss {
    /// The maximum bytes on each replica, if known. Kafka deletes only whole segments, so it may free less.
    pub bytes: Option<u64>,
    /// The maximum number of records, if known.
    pub records: Option<u64>,
}

/// A consumer group that has not read all records that will be deleted.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct GroupBelow {
    pub group: String,
    pub partition: TopicPartition,
    pub committed: Offset,
}

/// Returns the command with which Kafka's own tools delete the records before each offset.
pub(super) fn kafka_delete_command<'a>(
    options: &str,
    cuts: impl IntoIterator<Item = (&'a TopicPartition, &'a Offset)>,
) -> String {
    let cuts = cuts.into_iter().map(|(partition, before)| {
        let topic = serde_json::Value::from(partition.topic.as_str());
        format!("{{\"topic\":{topic},\"partition\":{},\"offset\":{before}}}", partition.partition)
    });
    let json = format!("{{\"version\":1,\"partitions\":[{}]}}", cuts.collect::<Vec<_>>().join(","));
    format!("echo {} > cut.json; kafka-delete-records.sh {options} --offset-json-file cut.json", shell::quote(json))
}

fn inverted(change: &KeyChange) -> KeyChange {
    KeyChange {
        key: change.key.clone(),
        value: change.before.clone(),
        before: change.value.clone(),
        in_force: change.value.clone().map(|value| (value, "topic".to_owned())),
    }
}

fn key_text(change: &KeyChange) -> String {
    let before = match (&change.before, &change.in_force) {
        (Some(before), _) => before.clone(),
        (None, Some((value, origin))) => format!("{value}, {origin}"),
        (None, None) => "unknown".to_owned(),
    };
    match &change.value {
        Some(value) => format!("{} = {value} (before: {before})", change.key),
        None => format!("{} no longer set (before: {before})", change.key),
    }
}

/// Returns the options of `kafka-configs.sh` that make these changes.
fn config_flags(changes: &[KeyChange]) -> String {
    let mut added = Vec::new();
    let mut removed = Vec::new();
    for KeyChange { key, value, .. } in changes {
        match value {
            Some(list) if list.contains(',') => added.push(format!("{key}=[{list}]")),
            Some(value) => added.push(format!("{key}={value}")),
            None => removed.push(key.as_str()),
        }
    }
    let flag = |name: &str, list: String| format!(" {name} {}", shell::quote(list));
    let add = if added.is_empty() { String::new() } else { flag("--add-config", added.join(",")) };
    let delete = if removed.is_empty() { String::new() } else { flag("--delete-config", removed.join(",")) };
    format!("{add}{delete}")
}

/// Returns whether a retention value is so small that nearly all data is deleted, such as 0 bytes or 1 ms.
fn is_suspiciously_small(change: &KeyChange) -> bool {
    let minimum = match change.key.as_str() {
        "retention.ms" | "local.retention.ms" => MIN_RETENTION_MS,
        "retention.bytes" | "local.retention.bytes" => MIN_RETENTION_BYTES,
        _ => return false,
    };
    let value = change.value.as_ref().and_then(|value| value.trim().parse::<i64>().ok());
    value.is_some_and(|value| (0..minimum).contains(&value))
}

fn raises_limit(change: &KeyChange) -> bool {
    // A negative limit means none.
    let limit = |text: Option<&String>| {
        let number: i64 = text?.trim().parse().ok()?;
        Some(u64::try_from(number).unwrap_or(u64::MAX))
    };
    let old = change.before.as_ref().or(change.in_force.as_ref().map(|(value, _)| value));
    matches!(change.key.as_str(), "retention.ms" | "retention.bytes")
        && limit(old).zip(limit(change.value.as_ref())).is_some_and(|(old, new)| new > old)
}

/// The mirroring state of the records that will be deleted.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct AdminMirrors {
    /// The mirrors that are not known to have copied all of these records.
    pub below: Vec<MirrorBelow>,
    /// One message for each reason why the state of other mirrors is unknown.
    pub unread: Vec<String>,
}

impl AdminMirrors {
    pub fn is_empty(&self) -> bool {
        self.below.is_empty() && self.unread.is_empty()
    }
}

/// A mirror that is not known to have copied all records that will be deleted.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct MirrorBelow {
    /// The alias of the target cluster, taken from the name of its offset-syncs topic.
    pub mirror: String,
    pub partition: TopicPartition,
    /// The last offset that is known to be copied, if any.
    pub copied: Option<Offset>,
    /// The maximum number of offsets after `copied` that will be deleted.
    pub uncopied: u64,
    /// The time of the mirror's newest offset sync, in ms since 1970.
    pub last_sync: Option<Timestamp>,
}

/// How fast a running broker is balanced.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct MoveLimits {
    pub(crate) at_once: Option<u16>,
    pub(crate) throttle: Option<u64>,
}

/// The moves that even out the log dirs of a broker.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct ReplicaMoves {
    pub broker: i32,
    pub moves: Vec<ReplicaMove>,
    /// How many partitions move at the same time, if the operator chose that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) at_once: Option<u16>,
    /// The rate limit of the moves, in bytes per second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) throttle: Option<u64>,
}

/// The move of one replica to another log dir.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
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

    fn description(&self) -> String {
        format!(
            "broker {}: move {} ({}) to even out its log dirs",
            self.broker,
            counted(self.moves.len(), "partition"),
            size_text(self.moves.iter().map(|planned| planned.bytes).sum())
        )
    }

    fn kafka_command(&self, options: &str) -> String {
        let entry = |planned: &ReplicaMove| {
            let dir = |id: &i32| if *id == self.broker { planned.to.as_str() } else { "any" };
            serde_json::json!({
                "topic": planned.partition.topic,
                "partition": planned.partition.partition,
                "replicas": planned.replicas,
                "log_dirs": planned.replicas.iter().map(dir).collect::<Vec<_>>(),
            })
        };
        let entries: Vec<_> = self.moves.iter().map(entry).collect();
        let file = serde_json::json!({ "version": 1, "partitions": entries });
        let throttle = self.throttle.map_or_default(|rate| format!(" --replica-alter-log-dirs-throttle {rate}"));
        format!(
            "printf %s {} > balance.json; kafka-reassign-partitions.sh {options} --execute --reassignment-json-file balance.json{throttle}",
            shell::quote(file.to_string())
        )
    }
}

/// An abort marker to write for a transaction that its coordinator will never end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct TransactionAbort {
    pub partition: TopicPartition,
    /// The first offset of the transaction.
    pub start_offset: Offset,
    pub producer_id: ProducerId,
    /// The producer's epoch in this partition.
    pub producer_epoch: ProducerEpoch,
}

pub(crate) fn abort_command(partition: &TopicPartition, start_offset: Offset) -> CommandLine {
    AdminRequest::AbortTransaction { partition: partition.clone(), start_offset }.command_line()
}

/// Returns the command with which Kafka's own tools abort it. `options` are the connection options.
pub(crate) fn kafka_abort_command(options: &str, partition: &TopicPartition, start_offset: Offset) -> String {
    format!(
        "kafka-transactions.sh {options} abort {} --partition {} --start-offset {start_offset}",
        shell::quote_option("--topic", &partition.topic),
        partition.partition
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::MirrorBelow;

    fn configs(key: &str, value: Option<&str>, before: Option<&str>, bytes: u64) -> AdminChange {
        let change = KeyChange {
            key: key.to_owned(),
            value: value.map(str::to_owned),
            before: before.map(str::to_owned),
            in_force: None,
        };
        let act = AdminAction::TopicConfigs { topic: "orders".to_owned(), changes: vec![change] };
        let loss = AdminLoss { bytes: Some(bytes), records: None };
        AdminChange { loss, ..AdminChange::lossless(Some("X".to_owned()), act) }
    }

    #[test]
    fn the_class_rises_with_the_data_loss() {
        assert_eq!(configs("retention.ms", Some("86400000"), None, 0).class(), Class::A);
        assert_eq!(configs("retention.ms", Some("3600000"), None, 5).class(), Class::B);
        for (key, value) in [("retention.ms", "1"), ("retention.ms", "0"), ("retention.bytes", "0")] {
            assert_eq!(configs(key, Some(value), None, 0).class(), Class::C, "{key}={value}");
        }
        assert_eq!(configs("retention.ms", Some("-1"), None, 0).class(), Class::A);
        let mut unknown = configs("retention.ms", Some("3600000"), None, 0);
        unknown.loss.bytes = None;
        assert_eq!(unknown.class(), Class::B);
    }

    #[test]
    fn restoring_onto_a_recreated_topic_is_class_c() {
        let mut plan = configs("retention.ms", Some("86400000"), None, 0);
        assert_eq!(plan.class(), Class::A);
        let hash = plan.hash();
        plan.made_anew = true;
        assert_eq!(plan.class(), Class::C);
        assert_ne!(plan.hash(), hash);
        plan.made_anew = false;
        plan.topic_id = Some("AAAAAAAAAAAAAAAAAAAAAQ".to_owned());
        assert_ne!(plan.hash(), hash, "another topic, another plan");
    }

    #[test]
    fn a_default_quota_needs_a_typed_confirmation() {
        let quota = |client: Option<&str>, bytes_per_s| AdminChange {
            act: AdminAction::ProducerQuota { client_id: client.map(str::to_owned), bytes_per_s, before: None },
            ..configs("", None, None, 0)
        };
        let all = quota(None, Some(1));
        assert_eq!((all.class(), all.object_name().as_str()), (Class::B, "all clients"));
        assert_eq!(quota(Some("loud"), Some(1)).class(), Class::A);
        assert_eq!(quota(None, None).class(), Class::A);
    }

    #[test]
    fn deleting_unmirrored_records_is_class_c() {
        let mut plan = configs("retention.ms", Some("86400000"), None, 5);
        assert_eq!(plan.class(), Class::B);
        plan.mirrors.unread.push("?".to_owned());
        assert_eq!(plan.class(), Class::C, "it is not known to have it");
        plan.mirrors.unread.clear();
        assert_eq!(plan.class(), Class::B);
        plan.mirrors.below.push(MirrorBelow {
            mirror: "west".to_owned(),
            partition: TopicPartition::new("orders", 0),
            copied: Some(Offset(7)),
            uncopied: 3,
            last_sync: None,
        });
        assert_eq!(plan.class(), Class::C);
    }

    #[test]
    fn undo_removes_a_key_that_was_unset() {
        let plan = configs("retention.ms", Some("3600000"), None, 5);
        let Some(AdminAction::TopicConfigs { changes, .. }) = plan.inverse() else { panic!("no inverse") };
        assert_eq!(changes[0].value, None);
        let back = AdminChange { act: plan.inverse().unwrap(), restores: Some(plan.hash()), ..plan.clone() };
        assert_eq!(back.inverse(), None, "a restore is not restored");
        assert_ne!(back.hash(), plan.hash());
    }

    #[test]
    fn the_kafka_command_is_equivalent() {
        let plan = configs("cleanup.policy", Some("compact,delete"), Some("delete"), 0);
        assert_eq!(
            plan.kafka_command("--bootstrap-server h:1"),
            "kafka-configs.sh --bootstrap-server h:1 --alter --entity-type topics --entity-name orders --add-config 'cleanup.policy=[compact,delete]'"
        );
        let plan = configs("retention.ms", None, Some("5"), 0);
        assert!(plan.kafka_command("").ends_with("--delete-config retention.ms"));
    }

    #[test]
    fn only_a_known_higher_retention_limit_is_a_raise() {
        for (key, old, new, is_raise) in [
            ("retention.ms", Some("5"), Some("6"), true),
            ("retention.bytes", Some("5"), Some("-1"), true),
            ("retention.ms", Some("-1"), Some("6"), false),
            ("retention.ms", Some("5"), None, false),
            ("retention.ms", None, Some("6"), false),
            ("segment.ms", Some("5"), Some("6"), false),
        ] {
            let change = KeyChange {
                key: key.to_owned(),
                value: new.map(str::to_owned),
                before: None,
                in_force: old.map(|limit: &str| (limit.to_owned(), "default".to_owned())),
            };
            assert_eq!(raises_limit(&change), is_raise, "{change:?}");
        }
    }
}
