//! A requested change to a running cluster, before planning. The commands and the dashboard share it. Its plan has one
//! or more *parts* (changes), or one *task*. A *cut* is a partition's new log start offset, but for a consumer group it
//! is the offset at which a log was truncated. To *keep* a temporary change makes it permanent, and to *restore* it
//! brings the old values back.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{AdminAction, AdminChange, AdminPlan, AdminPlanKind};
use crate::plan::parse_partition;
use crate::terms::command_line::Builder;
use crate::terms::command_line::grammar::{Cordon, DeleteRecords, Groups, Quota, Replicas, Retention};
use crate::terms::{CommandLine, Offset, Timestamp, TopicPartition, shell};

/// A requested change. Planning it requires querying the cluster.
///
/// The plan of a task is stored with its request, so the names and fields of the variants from `Elect` on are fixed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AdminRequest {
    /// Set or remove config overrides of a topic.
    #[serde(skip)]
    Configs {
        topic: String,
        /// The keys and values to set, in the form that the broker accepts.
        set: Vec<(String, String)>,
        /// The keys whose override is removed.
        reset: Vec<String>,
    },
    /// Restore the topic settings from before krescue changed them.
    #[serde(skip)]
    Restore { topic: String },
    /// Delete records from the start of a partition.
    #[serde(skip)]
    DeleteRecords { partition: TopicPartition, to: RecordsTo },
    /// Delete records from the start of every partition of a topic.
    #[serde(skip)]
    DeleteTopicRecords {
        topic: String,
        /// A time, or what every group has read.
        to: RecordsTo,
    },
    /// Move a replica to another log dir of its broker.
    #[serde(skip)]
    Move {
        partition: TopicPartition,
        broker: i32,
        /// The destination log dir, as the broker reports it. `None` cancels a running move.
        to: Option<String>,
    },
    /// Set or remove a producer quota.
    #[serde(skip)]
    Quota {
        /// A client id; `None` for all clients that have no quota of their own.
        client_id: Option<String>,
        cap: QuotaLimit,
    },
    /// Cordon a log dir so that it gets no new replicas, or uncordon it.
    #[serde(skip)]
    Cordon {
        broker: i32,
        /// The log dir, as the broker reports it.
        dir: String,
        /// `true` to cordon, `false` to uncordon.
        on: bool,
    },
    /// Abort a hanging transaction.
    #[serde(skip)]
    AbortTransaction { partition: TopicPartition, start_offset: Offset },
    /// Even out the log dirs of a broker.
    #[serde(skip)]
    Balance {
        broker: i32,
        /// The percentage by which a log dir may differ from its share.
        tolerance: u8,
    },
    /// Change the config of several topics, resetting the same keys in each, or restore each of them. Or delete records
    /// in several places: each before an offset, or all up to the same point.
    #[serde(skip)]
    Several(Vec<Self>),
    /// Elect the best replica of these partitions. An empty list selects all that have no leader.
    Elect(Vec<TopicPartition>),
    /// Elect this broker, even if a running replica does not answer.
    ElectBroker(i32, Vec<TopicPartition>),
    /// Reset the commits of these groups that are beyond a cut. An empty list selects all groups.
    ResetGroups(Vec<String>),
    /// Reset the commits of `groups` whose group, topic or partition is in `only`.
    ResetCommits { groups: Vec<String>, only: Vec<String> },
    /// Cancel the reassignments of these partitions.
    CancelReassignments(Vec<TopicPartition>),
    /// Keep the temporary changes of this topic.
    KeepConfigs(String),
    /// Keep the temporary changes of several topics.
    KeepTopics(Vec<String>),
    /// Keep the temporary quota of this client, or the default one.
    KeepQuota(Option<String>),
}

/// The point up to which records are deleted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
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

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum QuotaLimit {
    /// A limit in bytes per second on each broker.
    Rate(u64),
    None,
    /// The value from before krescue changed it.
    Restore,
}

impl RecordsTo {
    fn build_on(self, line: Builder<DeleteRecords>) -> CommandLine {
        match self {
            Self::Offset(offset) => line.delete_before(offset).build(),
            Self::Time(time) => line.delete_before_time(time.0).build(),
            Self::Free(bytes) => line.free(bytes).build(),
            Self::Consumed => line.consumed().build(),
        }
    }
}

impl AdminRequest {
    /// Returns the request that sets these keys and values on each topic.
    pub(crate) fn topic_configs(changes: Vec<(String, Vec<(String, String)>)>) -> Self {
        Self::combine(changes.into_iter().map(|(topic, set)| Self::Configs { topic, set, reset: Vec::new() }).collect())
    }

    /// Returns the request that deletes the records before each offset. Of two offsets for a partition, the lower
    /// counts.
    pub(crate) fn delete_records(mut cuts: Vec<(TopicPartition, Offset)>) -> Self {
        cuts.sort_unstable();
        cuts.dedup_by(|later, first| later.0 == first.0);
        let request = |(partition, before)| Self::DeleteRecords { partition, to: RecordsTo::Offset(before) };
        Self::combine(cuts.into_iter().map(request).collect())
    }

    /// Returns one request for `requests`. Several must be as [`Self::Several`] describes.
    pub(crate) fn combine(requests: Vec<Self>) -> Self {
        <[Self; 1]>::try_from(requests).map_or_else(Self::Several, |[only]| only)
    }

    /// Returns the request that undoes the changes of `parts`, which one plan has made.
    pub(crate) fn restoring(parts: &[AdminChange]) -> Option<Self> {
        let requests: Vec<_> =
            parts.iter().filter(|part| part.can_be_restored()).filter_map(AdminChange::restore_request).collect();
        (!requests.is_empty()).then(|| Self::combine(requests))
    }

    /// Returns the election of `broker`, or of the best replica.
    pub(crate) fn elect(partitions: Vec<TopicPartition>, broker: Option<i32>) -> Self {
        if let Some(broker) = broker { Self::ElectBroker(broker, partitions) } else { Self::Elect(partitions) }
    }

    /// Returns the reset for the values of `--group` and the plain arguments `only`, which narrow it unless they name
    /// every group too. Without `--group`, each argument is a group.
    pub(crate) fn reset_groups(groups: Vec<String>, only: Vec<String>) -> Self {
        if groups.is_empty() {
            Self::ResetGroups(only)
        } else if only.is_empty() || groups.iter().all(|group| only.contains(group)) {
            Self::ResetGroups(groups)
        } else {
            Self::ResetCommits { groups, only }
        }
    }

    pub(crate) fn keep_topics(topics: Vec<String>) -> Self {
        <[String; 1]>::try_from(topics).map_or_else(Self::KeepTopics, |[topic]| Self::KeepConfigs(topic))
    }

    /// Returns the request that keeps the changes of `parts`, which one plan has made.
    pub(crate) fn keeping(parts: &[AdminChange]) -> Option<Self> {
        match parts {
            [] | [_] => parts.first()?.keep_request(),
            _ => Some(Self::KeepTopics(parts.iter().map(AdminChange::object_name).collect())),
        }
    }

    pub(crate) fn chosen_broker(&self) -> Option<i32> {
        match self {
            Self::ElectBroker(broker, _) => Some(*broker),
            _ => None,
        }
    }

    /// Returns the deletion in the partition or topic `name`. A topic that looks like a partition ends with a colon.
    /// It fails if `name` is a topic and `to` makes sense only for a partition.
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

    /// Checks whether this is a *task*: an operation that changes no setting and has no undo.
    pub(crate) fn is_task(&self) -> bool {
        matches!(
            self,
            Self::Elect(_)
                | Self::ElectBroker(..)
                | Self::ResetGroups(_)
                | Self::ResetCommits { .. }
                | Self::CancelReassignments(_)
                | Self::KeepConfigs(_)
                | Self::KeepTopics(_)
                | Self::KeepQuota(_)
        )
    }

    /// Returns the requests that [`Self::Several`] holds, or else this one.
    pub(crate) fn parts(&self) -> &[Self] {
        match self {
            Self::Several(requests) => requests,
            single => std::slice::from_ref(single),
        }
    }

    /// Checks whether a stored plan does what was requested. In a plan of several parts, each request must have its
    /// part or be listed as skipped, and the plan may have no other part.
    pub(crate) fn is_met_by(&self, plan: &AdminPlan) -> bool {
        if let Some(task) = plan.task() {
            return task.request == *self;
        }
        if !matches!(self, Self::Several(_) | Self::DeleteTopicRecords { .. }) {
            return matches!(plan.parts(), [only] if self.asks_for(only));
        }
        let requests = self.parts();
        let has_part = |request: &Self| plan.parts().iter().any(|part| request.asks_for(part));
        match &plan.kind {
            AdminPlanKind::Deletions { parts, skipped } => {
                let is_skipped =
                    |request: &Self| request.deletion_parts().is_some_and(|(name, _)| skipped.contains(&name));
                let is_requested = |part| requests.iter().any(|request| request.asks_for(part));
                requests.iter().all(|request| is_skipped(request) || has_part(request))
                    && parts.iter().all(is_requested)
            }
            AdminPlanKind::Topics { parts, skipped } => {
                let is_skipped = |request: &Self| matches!(request, Self::Restore { topic } if skipped.contains(topic));
                requests.len() == parts.len() + skipped.len()
                    && requests.iter().all(|request| is_skipped(request) || has_part(request))
            }
            AdminPlanKind::Single(_) | AdminPlanKind::Quota { .. } | AdminPlanKind::Task(_) => false,
        }
    }

    /// Checks whether this request asks for `change`. A `Configs` request without keys matches any config change of its
    /// topic. A canceled move is planned as a move to its source dir.
    fn asks_for(&self, change: &AdminChange) -> bool {
        // `restores` is set if the change undoes a plan. `found_by` is the request that an offset was computed from.
        let restores = change.restores.is_some();
        match (self, &change.act) {
            (Self::Configs { topic, set, reset }, AdminAction::TopicConfigs { topic: planned, changes }) => {
                let set = set.iter().map(|(key, value)| (key, Some(value)));
                let requested: BTreeSet<_> = set.chain(reset.iter().map(|key| (key, None))).collect();
                let planned_keys = changes.iter().map(|change| (&change.key, change.value.as_ref()));
                topic == planned && (requested.is_empty() || requested == planned_keys.collect())
            }
            (Self::Restore { topic }, AdminAction::TopicConfigs { topic: planned, .. }) => topic == planned && restores,
            (
                Self::DeleteRecords { partition, to },
                AdminAction::DeleteRecords { partition: planned, before, found_by, .. },
            ) => partition == planned && (*to == RecordsTo::Offset(*before) || Some(*to) == *found_by),
            (Self::DeleteTopicRecords { topic, to }, AdminAction::DeleteRecords { partition, found_by, .. }) => {
                *topic == partition.topic && Some(*to) == *found_by
            }
            (
                Self::Move { partition, broker, to },
                AdminAction::MoveReplica { partition: planned, broker: planned_broker, from, to: dir },
            ) => (partition, broker, to.as_ref().unwrap_or(from)) == (planned, planned_broker, dir),
            (Self::Quota { client_id, cap }, AdminAction::ProducerQuota { client_id: planned, bytes_per_s, .. }) => {
                let is_its_cap = match cap {
                    QuotaLimit::Rate(rate) => *bytes_per_s == Some(*rate),
                    QuotaLimit::None => bytes_per_s.is_none(),
                    QuotaLimit::Restore => restores,
                };
                client_id == planned && is_its_cap
            }
            (Self::Cordon { .. }, AdminAction::Cordon { broker, dir, on, .. }) => {
                *self == Self::Cordon { broker: *broker, dir: dir.clone(), on: *on }
            }
            (Self::AbortTransaction { partition, start_offset }, AdminAction::AbortTransaction(transaction)) => {
                (partition, start_offset) == (&transaction.partition, &transaction.start_offset)
            }
            (Self::Balance { broker, .. }, AdminAction::Balance(moves)) => *broker == moves.broker,
            _ => false,
        }
    }

    pub(crate) fn arguments(&self) -> Vec<String> {
        self.command_line().arguments()
    }

    /// Returns the quoted arguments of the command that plans the change.
    #[cfg(feature = "testing")]
    pub fn command_text(&self) -> String {
        self.command_line().arguments_text()
    }

    pub(crate) fn command_line(&self) -> CommandLine {
        let retention = |topic| CommandLine::retention().topic(shell::name_argument(topic));
        let elect = |partitions: &[TopicPartition]| {
            CommandLine::elect()
                .each(partitions, |line, partition| line.partition(shell::name_argument(&partition.to_string())))
        };
        match self {
            Self::Configs { topic, set, reset } => retention(topic)
                .each(set, |line, (key, value)| line.set(format!("{key}={value}")))
                .each(reset, Builder::<Retention>::reset)
                .build(),
            Self::Restore { topic } => retention(topic).restore().build(),
            Self::DeleteRecords { partition, to } => to.build_on(CommandLine::delete_records().partition(partition)),
            Self::DeleteTopicRecords { topic, to } => {
                to.build_on(CommandLine::delete_records().partition(topic_argument(topic)))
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
            Self::Several(requests) => topics_command(requests),
            Self::Elect(partitions) => elect(partitions).build(),
            Self::ElectBroker(broker, partitions) => elect(partitions).broker(*broker).build(),
            Self::ResetGroups(groups) => CommandLine::groups().each(groups, Builder::<Groups>::group).reset().build(),
            Self::ResetCommits { groups, only } => CommandLine::groups()
                .each(only, |line, name| line.name(shell::name_argument(name)))
                .each(groups, Builder::<Groups>::group)
                .reset()
                .build(),
            Self::KeepConfigs(topic) => retention(topic).keep().build(),
            Self::KeepTopics(topics) => CommandLine::retention()
                .each(topics, |line, topic| line.topic(shell::name_argument(topic)))
                .keep()
                .build(),
            Self::KeepQuota(client) => CommandLine::quota().each(client, Builder::<Quota>::client_id).keep().build(),
            Self::CancelReassignments(partitions) => {
                CommandLine::replicas().each(partitions, Builder::<Replicas>::cancel_reassignment).build()
            }
        }
    }
}

/// Returns the command for the requests of several topics. A value that not all topics get has its topic in front.
fn topics_command(requests: &[AdminRequest]) -> CommandLine {
    if let Some((_, to)) = requests.first().and_then(AdminRequest::deletion_parts) {
        return deletions_command(requests, to);
    }
    let mut line = CommandLine::retention();
    let mut configs = Vec::new();
    for request in requests {
        if let AdminRequest::Configs { topic, .. } | AdminRequest::Restore { topic } = request {
            line = line.topic(shell::name_argument(topic));
        }
        if let AdminRequest::Configs { topic, set, reset } = request {
            configs.push((topic, set, reset));
        }
    }
    let Some(&(_, first, reset)) = configs.first() else { return line.restore().build() };
    let is_shared = |setting: &&(String, String)| configs.iter().all(|(_, set, _)| set.contains(setting));
    line = line.each(first.iter().filter(is_shared), |line, (key, value)| line.set(setting_text(key, value)));
    for (topic, set, _) in &configs {
        for (key, value) in set.iter().filter(|setting| !is_shared(setting)) {
            line = line.set([topic.as_str(), &setting_text(key, value)].join(":"));
        }
    }
    line.each(reset, Builder::<Retention>::reset).build()
}

/// Returns the command for several deletions. Offsets are listed as `TOPIC:PARTITION=OFFSET,PARTITION=OFFSET`.
fn deletions_command(requests: &[AdminRequest], to: RecordsTo) -> CommandLine {
    let line = CommandLine::delete_records();
    if !matches!(to, RecordsTo::Offset(_)) {
        let names = requests.iter().filter_map(AdminRequest::deletion_parts);
        return to.build_on(line.each(names, |line, (name, _)| line.partition(name)));
    }
    let mut topics: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for request in requests {
        if let AdminRequest::DeleteRecords { partition, to: RecordsTo::Offset(before) } = request {
            topics.entry(&partition.topic).or_default().push(format!("{}={}", partition.partition, before.0));
        }
    }
    line.each(topics, |line, (topic, cuts)| line.partition([topic, &cuts.join(",")].join(":"))).build()
}

/// Parses the offsets of one topic, as [`deletions_command`] lists them.
pub(crate) fn parse_cuts(text: &str) -> Option<Vec<(TopicPartition, Offset)>> {
    let (topic, cuts) = text.split_once(':')?;
    let cuts = cuts.split(',').map(|cut| {
        let (number, offset) = cut.split_once('=')?;
        let number: i32 = number.parse().ok()?;
        let offset: i64 = offset.parse().ok()?;
        (!topic.is_empty() && number >= 0 && offset >= 0).then(|| (TopicPartition::new(topic, number), Offset(offset)))
    });
    cuts.collect()
}

/// Returns `KEY=VALUE` in the largest unit that keeps the value exact.
fn setting_text(key: &str, value: &str) -> String {
    let units: &[(u64, &str)] = match key.rsplit('.').next() {
        Some("ms") => &[(86_400_000, "d"), (3_600_000, "h"), (60_000, "m"), (1000, "s")],
        Some("bytes") => &[(1 << 40, "TiB"), (1 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB")],
        _ => &[],
    };
    let number = value.parse::<u64>().unwrap_or(0);
    match units.iter().find(|(factor, _)| number > 0 && number.is_multiple_of(*factor)) {
        Some((factor, unit)) => format!("{key}={}{unit}", number / factor),
        None => format!("{key}={value}"),
    }
}

/// Returns `topic` for an argument that also takes partitions. A name that looks like a partition gets a colon.
fn topic_argument(topic: &str) -> String {
    if parse_partition(topic).is_ok() { format!("{topic}:") } else { shell::name_argument(topic) }
}

/// Parses a topic setting `KEY=VALUE`. Times and sizes may have units.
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
