//! Asks the cluster what a topic's retention limits mean: how much time and space they keep, when Kafka will begin to
//! delete by a lower one, and which consumer groups are behind.
//!
//! A topic without a value of its own inherits one from the brokers. Its config lists only the broker key with the same
//! unit. So it lacks `log.retention.hours`, from which most topics inherit `retention.ms`.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::facts::{retention_check_interval, sizes_on_broker, topic_config_entries};
use super::loss::{ChangedSettings, ConfigChangeLoss, has_policy};
use super::unread_records::group_commits;
use crate::client::{Client, ClientError, ClusterMetadata, ConfigEntry, ConfigResource, OffsetSpec};
use crate::context::clock;
use crate::metadata::{ConfigKey, ConfigLevels, ConfigSource, SettingsTable};
use crate::plan::cleanup::GroupCommits;
use crate::plan::loss::{DeletionStart, GroupLag, LowerLimit};
use crate::plan::preflight::common_value;
use crate::plan::{AdminAction, AdminChange, BytesByAge, KeyChange, Retained, TopicLimits, share_of};
use crate::terms::{Offset, Order, Timestamp, TopicPartition};

const TIME_KEY: &str = "retention.ms";
const SIZE_KEY: &str = "retention.bytes";
/// The ages at which a log is measured. The mean rate alone would hide a recent flood.
const AGES_MS: [u64; 5] = [60_000, 600_000, 3_600_000, 21_600_000, 86_400_000];

struct LeaderLogStats {
    start: Offset,
    high_watermark: Offset,
    /// The age of the first record. It is 0 for an empty partition, whose first record can arrive now.
    age_ms: Option<u64>,
    bytes: Option<u64>,
}

type LeaderLogs = BTreeMap<TopicPartition, LeaderLogStats>;

/// Estimates how much history a topic keeps before and after `plan`, if that changes one of its retention limits.
pub(super) async fn estimate_retained(client: &Client, plan: &AdminChange) -> Option<Retained> {
    let AdminAction::TopicConfigs { topic, changes } = &plan.act else {
        return None;
    };
    if !changes.iter().any(|change| change.key == TIME_KEY || change.key == SIZE_KEY) {
        return None;
    }
    let mut values = topic_config_entries(client, topic).await.ok()?;
    resolve_inherited(client, &mut values, changes).await;
    let settings = ChangedSettings { values: &values, changes };
    let before = parse_limits(|key| settings.old_value(key))?;
    let after = parse_limits(|key| settings.new_value(key))?;
    // Brokers do not report the size of the data in remote storage.
    let logs = if settings.is_tiered() { Vec::new() } else { measure(client, topic).await.unwrap_or_default() };
    Some(Retained {
        topic: topic.clone(),
        before: before.time_kept(&logs),
        after: after.time_kept(&logs),
        bytes: after.estimated_bytes(&logs),
        history_ms: logs.iter().flatten().map(|(age_ms, _)| *age_ms).max(),
    })
}

fn parse_limits<'a>(value_of: impl Fn(&str) -> Option<&'a str>) -> Option<TopicLimits> {
    if !has_policy(value_of("cleanup.policy")?, "delete") {
        return Some(TopicLimits { ms: None, bytes: None });
    }
    // A negative limit means none.
    Some(TopicLimits { ms: value_of(TIME_KEY)?.trim().parse().ok(), bytes: value_of(SIZE_KEY)?.trim().parse().ok() })
}

/// Measures each partition that has records. Returns `None` unless all leaders answer.
async fn measure(client: &Client, topic: &str) -> Option<Vec<BytesByAge>> {
    let metadata = client.metadata(Some(&[topic.to_owned()])).await.ok()?;
    let mut logs = Vec::new();
    let mut led_count = 0;
    for (leader, partitions) in metadata.partitions_by_leader() {
        led_count += partitions.len();
        logs.extend(measure_on_leader(client, leader, &partitions).await?);
    }
    (led_count == metadata.partitions.len()).then_some(logs)
}

/// Estimates the bytes that are younger than each of [`AGES_MS`] from offsets, as if all records were equally large.
async fn measure_on_leader(client: &Client, leader: i32, partitions: &[TopicPartition]) -> Option<Vec<BytesByAge>> {
    let oldest = client.record_timestamps(leader, OffsetSpec::FirstAtOrAfter(0), partitions).await.ok()?;
    let starts = client.known_offsets(leader, OffsetSpec::LocalLogStart, partitions).await.ok()?;
    let ends = client.known_offsets(leader, OffsetSpec::LogEnd, partitions).await.ok()?;
    let sizes = sizes_on_broker(client, leader).await.ok()?;
    let now = clock::now().0;
    let mut first_offsets = Vec::new();
    for age in AGES_MS {
        let since = now.saturating_sub_unsigned(age);
        if oldest.values().any(|record| record.0 < since) {
            first_offsets.push((age, client.search_by_time(leader, Timestamp(since), partitions).await.ok()?));
        }
    }
    let mut logs = Vec::new();
    for partition in partitions {
        let end = *ends.get(partition)?;
        let records_from = |first: Offset| first.min(end).0.abs_diff(end.0);
        let records = records_from(*starts.get(partition)?);
        let bytes = *sizes.get(partition)?;
        if records == 0 || bytes == 0 {
            continue;
        }
        let log_age = u64::try_from(now.saturating_sub(oldest.get(partition)?.0)).ok()?;
        let younger = first_offsets.iter().filter(|(age, _)| *age < log_age);
        let younger = younger.map(|(age, first_offsets)| {
            let first = first_offsets.get(partition)?.upper_bound(end)?;
            Some((*age, share_of(bytes, records_from(first), records)))
        });
        logs.push(younger.chain([Some((log_age, bytes))]).collect::<Option<_>>()?);
    }
    Some(logs)
}

/// For a change that makes `topic` keep less, returns when Kafka starts to delete and which groups lag. It also returns
/// the groups' commits, so that the caller need not ask for them again. Any other change gives `None`.
pub(super) async fn describe_lowered_limit(
    client: &Client,
    metadata: &ClusterMetadata,
    topic: &str,
    settings: &ChangedSettings<'_>,
    deleted: &ConfigChangeLoss,
) -> Result<Option<(LowerLimit, GroupCommits)>, ClientError> {
    let lowers_retention = settings.lowers_limit(TIME_KEY) || settings.lowers_limit(SIZE_KEY);
    if !lowers_retention && !settings.starts_compaction() && !deleted.compacts_sooner {
        return Ok(None);
    }
    let deletes_now = deleted.heads.iter().filter_map(|head| head.range).any(|(first, end)| first < end);
    // A search by time makes a leader read from the disk.
    let needs_ages = settings.lowers_limit(TIME_KEY) && !deletes_now;
    let mut logs = LeaderLogs::new();
    for (leader, partitions) in metadata.partitions_by_leader() {
        logs.extend(ask_leader(client, leader, partitions, settings, needs_ages).await.unwrap_or_default());
    }
    let partitions: Vec<TopicPartition> = metadata.partitions.keys().cloned().collect();
    let knows_all_logs = !logs.is_empty() && logs.len() == partitions.len();
    // The commits are read after the log ends, so that a group which keeps up shows as little lag as possible.
    let commits = group_commits(client, &partitions).await?;
    let start = if deletes_now {
        DeletionStart::NextCheck
    } else if settings.starts_compaction() || !lowers_retention {
        DeletionStart::NextCompaction
    } else if knows_all_logs {
        distance_to_limits(settings, &logs).unwrap_or(DeletionStart::Unknown)
    } else {
        DeletionStart::Unknown
    };
    let limit = LowerLimit {
        topic: topic.to_owned(),
        start,
        check_interval_ms: retention_check_interval(client).await,
        groups_behind: groups_behind(&logs, &commits),
        groups_complete: knows_all_logs && commits.unread.is_empty(),
    };
    Ok(Some((limit, commits)))
}

/// Asks `leader` for the offsets, ages and sizes of `partitions`. Those without reported offsets are left out.
async fn ask_leader(
    client: &Client,
    leader: i32,
    partitions: Vec<TopicPartition>,
    settings: &ChangedSettings<'_>,
    needs_ages: bool,
) -> Result<LeaderLogs, ClientError> {
    let starts = client.known_offsets(leader, OffsetSpec::LogStart, &partitions).await?;
    let ends = client.known_offsets(leader, OffsetSpec::HighWatermark, &partitions).await?;
    let first_times = if needs_ages {
        client.record_timestamps(leader, OffsetSpec::FirstAtOrAfter(0), &partitions).await?
    } else {
        BTreeMap::new()
    };
    // Brokers do not report the size of the data in remote storage.
    let sizes = if settings.lowers_limit(SIZE_KEY) && !settings.is_tiered() {
        sizes_on_broker(client, leader).await?
    } else {
        BTreeMap::new()
    };
    let now = clock::now();
    let logs = partitions.into_iter().filter_map(|partition| {
        let start = *starts.get(&partition)?;
        let high_watermark = *ends.get(&partition)?;
        let age_ms = if start < high_watermark {
            first_times.get(&partition).map(|first| now.0.abs_diff(first.0.min(now.0)))
        } else {
            Some(0)
        };
        let bytes = sizes.get(&partition).copied();
        Some((partition, LeaderLogStats { start, high_watermark, age_ms, bytes }))
    });
    Ok(logs.collect())
}

/// Returns how far the partitions are from the lowered limits, or `None` if that is unknown for one of them.
fn distance_to_limits(settings: &ChangedSettings<'_>, logs: &LeaderLogs) -> Option<DeletionStart> {
    let distance = |key: &str, measure: fn(&LeaderLogStats) -> Option<u64>| -> Option<u64> {
        let limit: u64 = settings.new_value(key)?.trim().parse().ok()?;
        let measured: Vec<u64> = logs.values().map(measure).collect::<Option<_>>()?;
        Some(limit.saturating_sub(measured.into_iter().max()?))
    };
    let after_ms = if settings.lowers_limit(TIME_KEY) { Some(distance(TIME_KEY, |log| log.age_ms)?) } else { None };
    let after_bytes = if settings.lowers_limit(SIZE_KEY) { Some(distance(SIZE_KEY, |log| log.bytes)?) } else { None };
    Some(DeletionStart::Later { after_ms, after_bytes })
}

fn groups_behind(logs: &LeaderLogs, commits: &GroupCommits) -> Vec<GroupLag> {
    let mut by_group: BTreeMap<&str, u64> = BTreeMap::new();
    for (partition, log) in logs {
        for (group, committed) in commits.committed.get(partition).into_iter().flatten() {
            let next = log.start.max(*committed);
            if next < log.high_watermark {
                let lag = by_group.entry(group).or_default();
                *lag = lag.saturating_add(log.high_watermark.0.abs_diff(next.0));
            }
        }
    }
    let mut groups: Vec<_> =
        by_group.into_iter().map(|(group, lag)| GroupLag { group: group.to_owned(), lag }).collect();
    groups.order_by_key(|group| Reverse(group.lag));
    groups
}

/// Completes `values`, a topic's config, with the inherited value of each key that `changes` remove.
///
/// If a broker does not answer, the value stays as the topic's config has reported it, which may be unknown.
pub(super) async fn resolve_inherited(
    client: &Client,
    values: &mut BTreeMap<String, ConfigEntry>,
    changes: &[KeyChange],
) {
    let is_removed =
        |key: &&ConfigKey| changes.iter().any(|change| change.key == key.topic_key && change.removes_own_value());
    let keys: Vec<&ConfigKey> = ConfigKey::USED_FOR_DECISIONS.iter().filter(is_removed).collect();
    let names: Vec<&str> = keys.iter().flat_map(|key| key.broker_keys).map(|(name, _)| *name).collect();
    if names.is_empty() {
        return;
    }
    let mut brokers: Vec<BTreeMap<String, String>> = Vec::new();
    for id in client.broker_ids() {
        let Ok(entries) = client.resource_configs(ConfigResource::Broker(id), &names).await else {
            return;
        };
        brokers.push(entries.into_iter().filter_map(|(name, entry)| Some((name, entry.value?))).collect());
    }
    for key in keys {
        let by_broker: Option<Vec<String>> = brokers.iter().map(|properties| inherited_from(properties, key)).collect();
        if let (Some(entry), Some(by_broker)) = (values.get_mut(key.topic_key), by_broker) {
            entry.value_without_override = strictest(key, by_broker);
        }
    }
}

/// Returns the value of `key` that a broker's reported `properties` give a topic. Kafka's default is no evidence.
fn inherited_from(properties: &BTreeMap<String, String>, key: &ConfigKey) -> Option<String> {
    let levels = ConfigLevels { server_properties: properties, ..ConfigLevels::default() };
    let settings = SettingsTable::new(&levels, BTreeMap::new(), BTreeMap::new()).topic_settings("");
    let setting = settings.into_iter().find(|setting| setting.name == key.topic_key)?.effective;
    (setting.source != ConfigSource::Default).then_some(setting.value)
}

/// Returns the value that all brokers have. Of different retention limits, it returns the one that deletes the most.
fn strictest(key: &ConfigKey, values: Vec<String>) -> Option<String> {
    if ![ConfigKey::RETENTION_MS, ConfigKey::RETENTION_BYTES].contains(key) {
        return common_value(values);
    }
    let limits: Vec<i64> = values.iter().map(|value| value.parse().ok()).collect::<Option<_>>()?;
    // A negative limit means none.
    let lowest = limits.into_iter().min_by_key(|limit| u64::try_from(*limit).unwrap_or(u64::MAX))?;
    Some(lowest.max(-1).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn retention(brokers: &[&[(&str, &str)]]) -> Option<String> {
        let key = ConfigKey::RETENTION_MS;
        let each = brokers.iter().map(|pairs| {
            let properties = pairs.iter().map(|(name, value)| (format!("log.retention.{name}"), (*value).to_owned()));
            inherited_from(&properties.collect(), &key)
        });
        strictest(&key, each.collect::<Option<_>>()?)
    }

    #[test]
    fn the_finest_unit_of_a_broker_and_the_lowest_limit_of_all_brokers_count() {
        assert_eq!(retention(&[&[("hours", "168")]]).unwrap(), "604800000");
        assert_eq!(retention(&[&[("hours", "168"), ("minutes", "2")]]).unwrap(), "120000");
        assert_eq!(retention(&[&[("hours", "168"), ("minutes", "2"), ("ms", "5")]]).unwrap(), "5");
        assert_eq!(retention(&[&[("hours", "-1")]]).unwrap(), "-1");
        assert_eq!(retention(&[&[("hours", "-1")], &[("hours", "1")], &[("hours", "2")]]).unwrap(), "3600000");
        assert_eq!(retention(&[&[("hours", "1")], &[]]), None);
    }
}
