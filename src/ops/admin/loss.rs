//! Draws up the *loss account* of a change to the running cluster: the records that it deletes from each partition.
//!
//! The planners in `super::plan` call this, and the operator sees the result before confirming. What a change of a
//! topic's config deletes is estimated from the leaders' offsets and sizes. The account also names the replicas on
//! which the plan frees nothing, and the open transactions that a deletion would split.

use std::collections::{BTreeMap, BTreeSet};

use super::facts::sizes_on_broker;
use crate::client::{Client, ClientError, ClusterMetadata, ConfigEntry, LogDirReport, OffsetSpec};
use crate::ops::cluster::transactions::PARTITIONS_PER_REQUEST;
use crate::plan::loss::{DeletedHead, LossAccount, OfflineReplica, SplitTransaction, Unchecked};
use crate::plan::{AdminLoss, KeyChange, share_of};
use crate::terms::{Offset, Timestamp, TopicPartition};

const POLICY: &str = "cleanup.policy";
const DIRTY_RATIO: &str = "min.cleanable.dirty.ratio";
const MAX_LAG: &str = "max.compaction.lag.ms";
const TIERED: &str = "remote.storage.enable";
/// The prefixes of the configs that delete no existing record. The `local.*` limits have no effect without tiered storage,
/// and with it Kafka deletes a local segment only after it is uploaded.
const HARMLESS_PREFIXES: [&str; 11] = [
    "compression.",
    "file.delete.delay.ms",
    "flush.",
    "follower.replication.",
    "index.interval.bytes",
    "leader.replication.",
    "local.retention.",
    "max.message.bytes",
    "message.",
    "min.insync.replicas",
    "preallocate",
];

/// Names in each entry the replicas that keep their segments, because their broker is down or their log dir is offline.
pub(super) async fn name_offline_replicas(client: &Client, metadata: &ClusterMetadata, loss: &mut LossAccount) {
    if loss.entries.is_empty() {
        return;
    }

    // A replica in an offline log dir does not fetch, so it cannot stay in the ISR of a partition that has a leader.
    let maybe_offline = metadata.partitions.values().flat_map(|state| {
        let is_healthy = |id: &&i32| state.isr.contains(id) && !state.offline_replicas.contains(id);
        state.replicas.iter().filter(move |id| !is_healthy(id))
    });
    let maybe_offline: BTreeSet<i32> = maybe_offline.copied().collect();
    let mut dirs = BTreeMap::new();
    for broker in maybe_offline.iter().filter(|id| metadata.is_online(**id)) {
        // Without an answer, the controller's list of offline replicas still counts.
        let reports = client.log_dirs(*broker).await.unwrap_or_default();
        dirs.insert(*broker, BrokerDirs::new(reports));
    }
    let partitions = metadata.partitions.iter();
    let by_name: BTreeMap<_, _> =
        partitions.map(|(partition, state)| (partition.to_string(), (partition, state))).collect();
    for entry in &mut loss.entries {
        let Some((partition, state)) = by_name.get(&entry.partition) else {
            continue;
        };
        let offline = state.replicas.iter().filter_map(|broker| {
            let broker_running = metadata.is_online(*broker);
            let dirs = dirs.get(broker);
            let is_offline = !broker_running
                || state.offline_replicas.contains(broker)
                || dirs.is_some_and(|dirs| !dirs.offline.is_empty() && !dirs.served.contains(*partition));
            is_offline.then(|| OfflineReplica {
                broker: *broker,
                broker_running,
                log_dirs: dirs.map_or_default(|dirs| dirs.offline.clone()),
            })
        });
        entry.offline_replicas = offline.collect();
    }
}

/// What a broker reports about its log dirs. It lists no replicas for an offline one.
struct BrokerDirs {
    offline: Vec<String>,
    served: BTreeSet<TopicPartition>,
}

impl BrokerDirs {
    fn new(reports: Vec<LogDirReport>) -> Self {
        let (offline, online): (Vec<_>, Vec<_>) = reports.into_iter().partition(|dir| dir.error.is_some());
        let offline = offline.iter().map(|dir| dir.path.display().to_string());
        let served = online.into_iter().flat_map(|dir| dir.replicas);
        Self { offline: offline.collect(), served: served.map(|replica| replica.partition).collect() }
    }
}

/// The current and the new log start offset of each partition.
pub(crate) type DeletedRanges = BTreeMap<TopicPartition, (Offset, Offset)>;

#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct ConfigChangeLoss {
    /// The most that each replica loses.
    pub(crate) amount: AdminLoss,
    /// The deleted offset ranges, or `None` if they are unknown.
    pub(crate) ranges: Option<DeletedRanges>,
    /// The oldest records that each partition loses. Some can be known even if `ranges` is not.
    pub(crate) heads: Vec<DeletedHead>,
    /// Whether offsets were derived from a size.
    pub(crate) is_estimated: bool,
    /// Whether the change can also delete records that are not counted.
    pub(crate) is_partial: bool,
    /// Whether the log cleaner removes sooner what it would remove anyway. Those records are not counted either.
    pub(crate) compacts_sooner: bool,
    /// Warnings about configs that have no effect or an unexpected one.
    pub(crate) notes: Vec<String>,
}

/// How a change makes Kafka delete records that it would have kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
struct ChangeEffect {
    /// Each limit is set only if it can delete more than before.
    retention_ms: Option<i64>,
    retention_bytes: Option<i64>,
    /// Whether the change has another effect, which cannot be predicted.
    is_partial: bool,
    compacts_sooner: bool,
}

/// A topic's settings before a change and after it.
pub(super) struct ChangedSettings<'a> {
    /// The settings before the change.
    pub(super) values: &'a BTreeMap<String, ConfigEntry>,
    pub(super) changes: &'a [KeyChange],
}

impl ChangedSettings<'_> {
    pub(super) fn old_value(&self, key: &str) -> Option<&str> {
        self.values.get(key)?.value.as_deref()
    }

    /// Returns the value in effect after the change, or `None` if it is unknown.
    pub(super) fn new_value(&self, key: &str) -> Option<&str> {
        let Some(change) = self.changes.iter().find(|change| change.key == key) else {
            return self.old_value(key);
        };
        match (&change.value, &change.before) {
            (Some(value), _) => Some(value),
            // The change removes the topic's own value, so the inherited one applies.
            (None, Some(_)) => self.values.get(key)?.value_without_override.as_deref(),
            (None, None) => self.old_value(key),
        }
    }

    pub(super) fn is_tiered(&self) -> bool {
        self.old_value(TIERED) == Some("true")
    }

    fn is_changed(&self, key: &str) -> bool {
        self.changes.iter().any(|change| change.key == key)
    }

    /// Returns the cleanup policy before and after the change. If a changed one is unknown, the worst is assumed.
    fn policies(&self) -> (&str, &str) {
        if self.is_changed(POLICY) {
            return (self.old_value(POLICY).unwrap_or(""), self.new_value(POLICY).unwrap_or("compact,delete"));
        }
        let policy = self.old_value(POLICY).unwrap_or("delete");
        (policy, policy)
    }

    pub(super) fn starts_compaction(&self) -> bool {
        let (old_policy, new_policy) = self.policies();
        has_policy(new_policy, "compact") && !has_policy(old_policy, "compact")
    }

    /// Checks whether the limit `key` may keep less after the change than before it.
    pub(super) fn lowers_limit(&self, key: &str) -> bool {
        let (old_policy, new_policy) = self.policies();
        let new = number(self.new_value(key));
        // A negative limit means none.
        if !has_policy(new_policy, "delete") || new.is_some_and(i64::is_negative) {
            return false;
        }
        if !has_policy(old_policy, "delete") {
            return true;
        }
        self.is_changed(key) && number(self.old_value(key)).zip(new).is_none_or(|(old, new)| old < 0 || new < old)
    }

    /// Checks whether the number `key` may be lower after the change than before it.
    fn may_fall(&self, key: &str) -> bool {
        let parse = |text: Option<&str>| text?.trim().parse::<f64>().ok();
        parse(self.old_value(key)).zip(parse(self.new_value(key))).is_none_or(|(old, new)| new < old)
    }

    /// Returns the retention limits by which the change can delete records. A key whose effect cannot be predicted sets
    /// `is_partial`, so that a count of zero is not taken for "no loss".
    fn effect(&self) -> ChangeEffect {
        let mut effect = ChangeEffect::default();
        let (old_policy, new_policy) = self.policies();
        let mut rolls_sooner = false;
        let mut cleans_sooner = false;
        // `keeps_less` says that compaction may remove records that the topic has promised to keep: it was not
        // compacted before, or the lifetime of tombstones or old values changes. That is a loss of unknown size.
        let mut keeps_less = !has_policy(old_policy, "compact");
        for key in self.changes.iter().map(|change| change.key.as_str()) {
            match key {
                "retention.ms" | "retention.bytes" | POLICY => {}
                "segment.ms" | "segment.bytes" | "segment.index.bytes" | "internal.segment.bytes" => {
                    rolls_sooner |= self.may_fall(key);
                }
                "segment.jitter.ms" => rolls_sooner = true,
                "delete.retention.ms" | "min.compaction.lag.ms" | DIRTY_RATIO | MAX_LAG => {
                    keeps_less |= key != DIRTY_RATIO && key != MAX_LAG;
                    cleans_sooner |= self.may_fall(key);
                    rolls_sooner |= key == MAX_LAG && has_policy(new_policy, "compact") && self.may_fall(key);
                    effect.is_partial |= self.new_value(POLICY).is_none();
                }
                _ => effect.is_partial |= !HARMLESS_PREFIXES.iter().any(|prefix| key.starts_with(prefix)),
            }
        }
        if has_policy(new_policy, "compact") {
            effect.is_partial |= keeps_less;
            effect.compacts_sooner = !keeps_less && (cleans_sooner || rolls_sooner);
        }
        if !has_policy(new_policy, "delete") {
            return effect;
        }
        let limits = [("retention.ms", &mut effect.retention_ms), ("retention.bytes", &mut effect.retention_bytes)];
        for (key, limit) in limits {
            // A roll releases the records that are past an unchanged limit, and that only the active segment has kept.
            if rolls_sooner || self.lowers_limit(key) {
                let new = number(self.new_value(key));
                effect.is_partial |= new.is_none();
                *limit = new.filter(|new| *new >= 0);
            }
        }
        // Brokers do not report the size of the data in remote storage.
        if self.is_tiered() {
            effect.is_partial |= effect.retention_bytes.take().is_some();
        }
        effect
    }

    fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        let is_changed = |prefix: &str| self.changes.iter().any(|change| change.key.starts_with(prefix));
        if self.effect().compacts_sooner {
            notes.push(
                "on every replica, the log cleaner needs free space for up to two copies of the records that stay, or \
                 for two segments with file.delete.delay.ms=0"
                    .to_owned(),
            );
        }
        if self.is_tiered() && is_changed("retention.") {
            notes.push(
                "tiered topic: retention.* also counts remote storage, whose size brokers do not \
                 report; local.retention.* frees this disk without data loss"
                    .to_owned(),
            );
        }
        if !self.is_tiered() && is_changed("local.retention.") {
            notes.push("remote.storage.enable is not set, so local.retention.* has no effect".to_owned());
        }
        notes
    }
}

/// Checks whether a value of `cleanup.policy` includes `word`.
pub(super) fn has_policy(policy: &str, word: &str) -> bool {
    policy.split(',').any(|part| part.trim() == word)
}

fn number(text: Option<&str>) -> Option<i64> {
    text?.trim().parse().ok()
}

/// Estimates the most that the config `changes` delete from a topic whose current config is `values`. It asks each
/// leader how much of its log is beyond the new `retention.ms` or `retention.bytes`.
pub(crate) async fn estimate_config_loss(
    client: &Client,
    metadata: &ClusterMetadata,
    values: &BTreeMap<String, ConfigEntry>,
    changes: &[KeyChange],
    now: Timestamp,
) -> Result<ConfigChangeLoss, ClientError> {
    let settings = ChangedSettings { values, changes };
    let ChangeEffect { retention_ms, retention_bytes, is_partial, compacts_sooner } = settings.effect();
    let has_limit = retention_ms.is_some() || retention_bytes.is_some();
    // ACLs can hide the partitions of a topic whose config they show.
    let is_partial = is_partial || (has_limit && metadata.partitions.is_empty());
    // A partition without a leader stays at `None`: it loses an unknown amount once it has a leader again.
    let mut deletions: BTreeMap<_, Option<LimitDeletion>> =
        metadata.partitions.keys().map(|partition| (partition, None)).collect();
    if has_limit {
        // A negative timestamp has another meaning in a request.
        let kept_since = retention_ms.map(|ms| now.0.saturating_sub(ms).max(0));
        let max_bytes = retention_bytes.and_then(|max| u64::try_from(max).ok());
        for (leader, partitions) in metadata.partitions_by_leader() {
            for (partition, log) in leader_logs(client, leader, &partitions, kept_since, settings.is_tiered()).await? {
                if let Some(deletion) = deletions.get_mut(&partition) {
                    *deletion = Some(log.deletion(max_bytes, settings.is_tiered()));
                }
            }
        }
    } else if !is_partial {
        deletions.clear();
    }
    // If a part of the effect is unknown, an empty range becomes unknown, because it would claim that nothing is lost.
    let heads = deletions.iter().map(|(partition, deletion)| DeletedHead {
        partition: (*partition).clone(),
        range: deletion.map(LimitDeletion::range_rounded_up).filter(|(first, end)| !is_partial || first < end),
        bytes: deletion.and_then(|deletion| deletion.bytes),
    });
    let mut loss = ConfigChangeLoss {
        heads: heads.collect(),
        notes: settings.notes(),
        is_estimated: retention_bytes.is_some(),
        is_partial,
        compacts_sooner,
        ..ConfigChangeLoss::default()
    };
    let answered = || deletions.values().flatten();
    let deletes_records = answered().any(|deletion| deletion.records > 0);
    // The totals need every partition. If a part of the effect is unknown, a count of zero is no all-clear.
    if deletions.values().any(Option::is_none) || (is_partial && !deletes_records) {
        return Ok(loss);
    }
    // If the change only makes the cleaner run sooner, the totals stay unknown instead of zero.
    if deletes_records || !compacts_sooner {
        let add = |sum: u64, more: Option<u64>| Some(sum.saturating_add(more?));
        loss.amount.bytes = answered().map(|deletion| deletion.bytes).try_fold(0, add);
        loss.amount.records = answered().map(|deletion| Some(deletion.records)).try_fold(0, add);
    }
    let ranges = deletions.keys().zip(answered());
    let ranges = ranges.map(|(partition, deletion)| ((*partition).clone(), deletion.range(deletion.records)));
    loss.ranges = Some(ranges.collect());
    Ok(loss)
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct ReportedLeaderLog {
    pub(crate) start: Offset,
    pub(crate) end: Offset,
    pub(crate) bytes: u64,
    /// No record from this offset on is past the time limit.
    pub(crate) first_kept: Offset,
}

impl ReportedLeaderLog {
    /// Returns the bytes beyond a size limit.
    pub(crate) fn excess_bytes(&self, max_bytes: Option<u64>) -> u64 {
        max_bytes.map_or(0, |max| self.bytes.saturating_sub(max))
    }

    /// Returns the number of records in `bytes` of it, if all are equally large.
    pub(crate) fn records_in(&self, bytes: u64) -> u64 {
        share_of(self.records_before(self.end), bytes, self.bytes)
    }

    fn records_before(&self, offset: Offset) -> u64 {
        u64::try_from(offset.0 - self.start.0).unwrap_or(0)
    }

    fn deletion(&self, max_bytes: Option<u64>, is_tiered: bool) -> LimitDeletion {
        let expired = self.records_before(self.first_kept);
        let excess = self.excess_bytes(max_bytes);
        let on_disk = share_of(self.bytes, expired, self.records_before(self.end)).max(excess);
        let records = expired.max(self.records_in(excess));
        LimitDeletion { start: self.start, records, bytes: (!is_tiered).then_some(on_disk) }
    }
}

#[derive(Debug, Clone, Copy)]
struct LimitDeletion {
    start: Offset,
    records: u64,
    /// `None` for a tiered topic, whose data is partly in remote storage.
    bytes: Option<u64>,
}

impl LimitDeletion {
    fn range(self, records: u64) -> (Offset, Offset) {
        (self.start, Offset(self.start.0.saturating_add_unsigned(records)))
    }

    /// Returns the deleted offsets. Fewer bytes than one average record count as a record.
    fn range_rounded_up(self) -> (Offset, Offset) {
        self.range(self.records.max(u64::from(self.bytes > Some(0))))
    }
}

/// Asks `leader` about its `partitions`, for a time limit that keeps the records from the timestamp `since`. It leaves
/// out those of which the leader does not report enough.
pub(crate) async fn leader_logs(
    client: &Client,
    leader: i32,
    partitions: &[TopicPartition],
    since: Option<i64>,
    is_tiered: bool,
) -> Result<BTreeMap<TopicPartition, ReportedLeaderLog>, ClientError> {
    let firsts = match since {
        Some(since) => client.search_by_time(leader, Timestamp(since), partitions).await?,
        None => BTreeMap::new(),
    };
    let ends = client.known_offsets(leader, OffsetSpec::LogEnd, partitions).await?;
    let start = if is_tiered { OffsetSpec::LogStart } else { OffsetSpec::LocalLogStart };
    let starts = client.known_offsets(leader, start, partitions).await?;
    let sizes = sizes_on_broker(client, leader).await?;
    let log = |partition: &TopicPartition| {
        let start = *starts.get(partition)?;
        let end = *ends.get(partition)?;
        // The count is an upper bound, so it is all records unless the search has shown less.
        let first_kept = if since.is_some() { firsts.get(partition)?.upper_bound(end).unwrap_or(end) } else { start };
        Some((partition.clone(), ReportedLeaderLog { start, end, bytes: *sizes.get(partition)?, first_kept }))
    };
    Ok(partitions.iter().filter_map(log).collect())
}

/// The oldest open transaction by the name of its partition. A partition without an answer is missing.
type OldestOpen = BTreeMap<String, Option<SplitTransaction>>;

/// Names in each entry with known offsets the oldest open transaction that begins before its end.
pub(super) async fn name_split_transactions(client: &Client, metadata: &ClusterMetadata, loss: &mut LossAccount) {
    let with_offsets = loss.entries.iter().filter(|entry| entry.last_offset.is_some());
    let names: BTreeSet<&String> = with_offsets.map(|entry| &entry.partition).collect();
    let mut oldest = OldestOpen::new();
    for (leader, mut partitions) in metadata.partitions_by_leader() {
        partitions.retain(|partition| names.contains(&partition.to_string()));
        for chunk in partitions.chunks(PARTITIONS_PER_REQUEST) {
            oldest.extend(oldest_from_producers(client, leader, chunk).await);
        }
        partitions.retain(|partition| !oldest.contains_key(&partition.to_string()));
        if !partitions.is_empty() {
            oldest.extend(oldest_from_stable_offsets(client, leader, &partitions).await);
        }
    }
    for entry in &mut loss.entries {
        let Some(last) = entry.last_offset else { continue };
        if let Some(open) = oldest.get(&entry.partition) {
            entry.split_transaction = open.filter(|open| open.first_offset <= last);
        } else {
            loss.unchecked.insert(Unchecked::SplitTransactions);
        }
    }
}

async fn oldest_from_producers(client: &Client, leader: i32, partitions: &[TopicPartition]) -> OldestOpen {
    let answers = client.open_transactions(leader, partitions).await.unwrap_or_default();
    let answered = answers.into_iter().filter_map(|(partition, answer)| {
        let oldest = answer.ok()?.into_iter().min_by_key(|open| open.start_offset);
        let oldest = oldest
            .map(|open| SplitTransaction { first_offset: open.start_offset, producer_id: Some(open.producer_id) });
        Some((partition.to_string(), oldest))
    });
    answered.collect()
}

/// Finds the oldest open transactions by last stable offsets that are below the high watermark. Unlike the list of
/// producers, that needs neither Kafka 2.8 nor the right to read the topic.
async fn oldest_from_stable_offsets(client: &Client, leader: i32, partitions: &[TopicPartition]) -> OldestOpen {
    // In the other order, records that arrive between the two requests would look like a transaction.
    let ends = client.known_offsets(leader, OffsetSpec::HighWatermark, partitions).await.unwrap_or_default();
    let stable = client.last_stable_offsets(leader, partitions).await.unwrap_or_default();
    let answered = stable.into_iter().filter_map(|(partition, answer)| {
        let first_offset = answer.ok()??;
        let is_open = first_offset < *ends.get(&partition)?;
        Some((partition.to_string(), is_open.then_some(SplitTransaction { first_offset, producer_id: None })))
    });
    answered.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::ConfigOrigin;
    use crate::ops::admin::facts::key_change;

    fn values(pairs: &[(&str, &str)]) -> BTreeMap<String, ConfigEntry> {
        let entry = |(key, value): &(&str, &str)| {
            let entry = ConfigEntry {
                value: Some((*value).to_owned()),
                origin: ConfigOrigin::Topic,
                value_without_override: (*key == "retention.ms").then(|| "604800000".to_owned()),
            };
            ((*key).to_owned(), entry)
        };
        pairs.iter().map(entry).collect()
    }

    fn effect(values: &BTreeMap<String, ConfigEntry>, changes: &[(&str, Option<&str>)]) -> ChangeEffect {
        let change = |(key, value): &(&str, Option<&str>)| key_change(values, key, value.map(str::to_owned));
        let changes: Vec<_> = changes.iter().map(change).collect();
        let settings = ChangedSettings { values, changes: &changes };
        settings.effect()
    }

    const SAME: ChangeEffect =
        ChangeEffect { retention_ms: None, retention_bytes: None, is_partial: false, compacts_sooner: false };
    const COMPACTS: ChangeEffect = ChangeEffect { compacts_sooner: true, ..SAME };
    const UNKNOWN: ChangeEffect = ChangeEffect { is_partial: true, ..SAME };
    const TIME: ChangeEffect = ChangeEffect { retention_ms: Some(5), ..SAME };

    #[test]
    fn a_longer_retention_deletes_nothing() {
        let topic = values(&[("cleanup.policy", "delete"), ("retention.ms", "9"), ("retention.bytes", "-1")]);
        assert_eq!(effect(&topic, &[("retention.ms", Some("5"))]), TIME);
        for same in ["9", "10", "-1"] {
            assert_eq!(effect(&topic, &[("retention.ms", Some(same))]), SAME);
        }
        // Without the topic's own value, the broker's default of a week applies.
        assert_eq!(effect(&topic, &[("retention.ms", None)]), SAME);
        // The broker reports no default for this key.
        assert_eq!(effect(&topic, &[("retention.bytes", None)]), UNKNOWN);
    }

    #[test]
    fn an_earlier_roll_counts_the_limits_in_effect() {
        for (policy, want) in [("delete", TIME), ("compact", COMPACTS)] {
            let topic = values(&[
                ("cleanup.policy", policy),
                ("retention.ms", "5"),
                ("retention.bytes", "-1"),
                ("segment.ms", "9"),
            ]);
            assert_eq!(effect(&topic, &[("segment.ms", Some("8"))]), want);
            assert_eq!(effect(&topic, &[("segment.ms", Some("10"))]), SAME);
        }
    }

    #[test]
    fn a_topic_that_is_compacted_only_loses_nothing_by_retention() {
        let topic = values(&[("cleanup.policy", "compact"), ("retention.ms", "5"), ("retention.bytes", "-1")]);
        let both = [("retention.ms", Some("1")), ("retention.bytes", Some("0"))];
        assert_eq!(effect(&topic, &both), SAME);
        // Adding delete to the policy activates the existing time limit.
        for policy in ["compact,delete", "delete"] {
            let found = effect(&topic, &[("cleanup.policy", Some(policy))]);
            assert_eq!(found, TIME, "{policy}");
        }
        let kept = effect(&topic, &[("cleanup.policy", Some("delete")), ("retention.ms", Some("-1"))]);
        assert_eq!(kept, SAME);
    }

    #[test]
    fn only_a_setting_that_promises_less_has_an_unknown_effect_on_a_compacted_topic() {
        let settings = [(MAX_LAG, "9"), (DIRTY_RATIO, "0.5"), ("min.compaction.lag.ms", "9"), ("retention.ms", "5")];
        let topic = |policy| values(&[&settings[..], &[(POLICY, policy), ("retention.bytes", "-1")]].concat());
        for (policy, key, value, want) in [
            ("compact", MAX_LAG, "8", COMPACTS),
            ("compact", MAX_LAG, "10", SAME),
            ("compact", DIRTY_RATIO, "0.1", COMPACTS),
            ("compact", DIRTY_RATIO, "0.9", SAME),
            ("compact", "min.compaction.lag.ms", "1", UNKNOWN),
            ("compact", "delete.retention.ms", "1", UNKNOWN),
            // The lag also rolls the active segment, whose records may have expired.
            ("compact,delete", MAX_LAG, "8", ChangeEffect { compacts_sooner: true, ..TIME }),
            ("delete", MAX_LAG, "8", SAME),
        ] {
            assert_eq!(effect(&topic(policy), &[(key, Some(value))]), want, "{policy} {key}={value}");
        }
    }

    #[test]
    fn the_effect_of_enabling_compaction_is_unknown() {
        let topic = values(&[("cleanup.policy", "delete"), ("retention.ms", "9")]);
        for (policy, want) in [("compact", UNKNOWN), ("compact,delete", UNKNOWN), ("delete", SAME)] {
            assert_eq!(effect(&topic, &[("cleanup.policy", Some(policy))]), want);
        }
    }

    #[test]
    fn local_limits_of_tiered_topics_lose_nothing() {
        let topic = values(&[("cleanup.policy", "delete"), ("remote.storage.enable", "true")]);
        let local = [("local.retention.ms", Some("1"))];
        assert_eq!(effect(&topic, &local), SAME);
        let changes = [key_change(&topic, "retention.ms", Some("1".to_owned()))];
        let settings = ChangedSettings { values: &topic, changes: &changes };
        assert!(settings.notes()[0].starts_with("tiered"));
    }
}
