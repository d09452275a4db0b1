//! Asks the cluster what a topic's retention limits mean: how much time and space they keep, when Kafka will begin to
//! delete by a lower one, and which consumer groups are behind.
//!
//! A topic without a value of its own inherits one from the brokers. Its config lists only the broker key with the same
//! unit. So it lacks `log.retention.hours`, from which most topics inherit `retention.ms`.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::facts::{retention_check_interval, sizes, topic_values};
use super::loss::{ChangedSettings, ConfigChangeLoss, has_policy};
use super::unread_records::group_commits;
use crate::client::{Client, ClientError, ClusterMetadata, ConfigEntry, ConfigResource, OffsetSpec};
use crate::context::clock;
use crate::metadata::{ConfigKey, ConfigLevels, ConfigSource, SettingsTable};
use crate::plan::cleanup::GroupCommits;
use crate::plan::loss::{DeletionStart, GroupLag, LowerLimit};
use crate::plan::preflight::agreed;
use crate::plan::{AdminAction, AdminChange, BytesByAge, KeyChange, Retained, TopicLimits, share_of};
use crate::terms::{Offset, Order, Timestamp, TopicPartition};

const TIME: &str = "retention.ms";
const SIZE: &str = "retention.bytes";
/// The ages at which a log is measured. The mean rate alone would hide a recent flood.
const AGES_MS: [u64; 5] = [60_000, 600_000, 3_600_000, 21_600_000, 86_400_000];

/// What a leader reports about one partition.
struct LeaderExtent {
    start: Offset,
    high_watermark: Offset,
    /// The age of the first record. It is 0 for an empty partition, whose first record can arrive now.
    age_ms: Option<u64>,
    bytes: Option<u64>,
}

type LeaderExtents = BTreeMap<TopicPartition, LeaderExtent>;

/// Estimates how much history a topic keeps before and after `plan`, if that changes one of its retention limits.
pub(super) async fn retained(client: &Client, plan: &AdminChange) -> Option<Retained> {
    let AdminAction::TopicConfigs { topic, changes } = &plan.act else {
        return None;
    };
    changes.iter().find(|change| change.key == TIME || change.key == SIZE)?;
    let mut values = topic_values(client, topic).await.ok()?;
    resolve_inherited(client, &mut values, changes).await;
    let settings = ChangedSettings { values: &values, changes };
    let before = limits(["cleanup.policy", TIME, SIZE].map(|key| settings.before(key)))?;
    let after = limits(["cleanup.policy", TIME, SIZE].map(|key| settings.after(key)))?;
    // Brokers do not report the size of the data in remote storage.
    let logs = if settings.is_tiered() { Vec::new() } else { measure(client, topic).await.unwrap_or_default() };
    Some(Retained {
        topic: topic.clone(),
        before: before.time_kept(&logs),
        after: after.time_kept(&logs),
        bytes: after.space(&logs),
        history_ms: logs.iter().flatten().map(|sample| sample.0).max(),
    })
}

fn limits([policy, ms, bytes]: [Option<&str>; 3]) -> Option<TopicLimits> {
    if !has_policy(policy?, "delete") {
        return Some(TopicLimits { ms: None, bytes: None });
    }
    // A negative limit means none.
    Some(TopicLimits { ms: ms?.trim().parse().ok(), bytes: bytes?.trim().parse().ok() })
}

/// Measures each partition that has records. Returns `None` unless all leaders answer.
async fn measure(client: &Client, topic: &str) -> Option<Vec<BytesByAge>> {
    let metadata = client.metadata(Some(&[topic.to_owned()])).await.ok()?;
    let mut logs = Vec::new();
    let mut led = 0;
    for (leader, partitions) in metadata.by_leader() {
        led += partitions.len();
        logs.extend(measure_on(client, leader, &partitions).await?);
    }
    (led == metadata.partitions.len()).then_some(logs)
}

async fn measure_on(client: &Client, leader: i32, partitions: &[TopicPartition]) -> Option<Vec<BytesByAge>> {
    let oldest = client.timestamps(leader, OffsetSpec::Since(0), partitions).await.ok()?;
    let starts = client.known_offsets(leader, OffsetSpec::LocalLogStart, partitions).await.ok()?;
    let ends = client.known_offsets(leader, OffsetSpec::LogEnd, partitions).await.ok()?;
    let sizes = sizes(client, leader).await.ok()?;
    let now = clock::now().0;
    let mut firsts = Vec::new();
    for age in AGES_MS {
        let since = now.saturating_sub_unsigned(age);
        if oldest.values().any(|record| record.0 < since) {
            firsts.push((age, client.first_since(leader, Timestamp(since), partitions).await.ok()?));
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
        let whole = u64::try_from(now.saturating_sub(oldest.get(partition)?.0)).ok()?;
        let younger = firsts.iter().filter(|(age, _)| *age < whole);
        let younger = younger.map(|(age, firsts)| {
            let first = firsts.get(partition)?.latest(end)?;
            Some((*age, share_of(bytes, records_from(first), records)))
        });
        logs.push(younger.chain([Some((whole, bytes))]).collect::<Option<_>>()?);
    }
    Some(logs)
}

/// For a change that makes `topic` keep less, returns when Kafka starts to delete and which groups lag. It also returns
/// the groups' commits, so that the caller need not ask for them again. Any other change gives `None`.
pub(super) async fn lower_limit(
    client: &Client,
    metadata: &ClusterMetadata,
    topic: &str,
    settings: &ChangedSettings<'_>,
    deleted: &ConfigChangeLoss,
) -> Result<Option<(LowerLimit, GroupCommits)>, ClientError> {
    let lowers_retention = settings.lowers(TIME) || settings.lowers(SIZE);
    if !lowers_retention && !settings.starts_compaction() && !deleted.compacts_sooner {
        return Ok(None);
    }
    let deletes_now = deleted.heads.iter().filter_map(|head| head.range).any(|(first, end)| first < end);
    // A search by time makes a leader read from the disk.
    let needs_ages = settings.lowers(TIME) && !deletes_now;
    let mut logs = LeaderExtents::new();
    for (leader, partitions) in metadata.by_leader() {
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
        later_start(settings, &logs).unwrap_or(DeletionStart::Unknown)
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
) -> Result<LeaderExtents, ClientError> {
    let starts = client.known_offsets(leader, OffsetSpec::LogStart, &partitions).await?;
    let ends = client.known_offsets(leader, OffsetSpec::HighWatermark, &partitions).await?;
    let first_times =
        if needs_ages { client.timestamps(leader, OffsetSpec::Since(0), &partitions).await? } else { BTreeMap::new() };
    // Brokers do not report the size of the data in remote storage.
    let sizes =
        if settings.lowers(SIZE) && !settings.is_tiered() { sizes(client, leader).await? } else { BTreeMap::new() };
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
        Some((partition, LeaderExtent { start, high_watermark, age_ms, bytes }))
    });
    Ok(logs.collect())
}

/// Returns how far the partitions are from the lowered limits, or `None` if that is unknown for one of them.
fn later_start(settings: &ChangedSettings<'_>, logs: &LeaderExtents) -> Option<DeletionStart> {
    let distance = |key: &str, measure: fn(&LeaderExtent) -> Option<u64>| -> Option<u64> {
        let limit: u64 = settings.after(key)?.trim().parse().ok()?;
        let measured: Vec<u64> = logs.values().map(measure).collect::<Option<_>>()?;
        Some(limit.saturating_sub(measured.into_iter().max()?))
    };
    let after_ms = if settings.lowers(TIME) { Some(distance(TIME, |log| log.age_ms)?) } else { None };
    let after_bytes = if settings.lowers(SIZE) { Some(distance(SIZE, |log| log.bytes)?) } else { None };
    Some(DeletionStart::Later { after_ms, after_bytes })
}

fn groups_behind(logs: &LeaderExtents, commits: &GroupCommits) -> Vec<GroupLag> {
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
        |key: &&ConfigKey| changes.iter().any(|change| change.key == key.topic && change.removes_own_value());
    let keys: Vec<&ConfigKey> = ConfigKey::ALL.iter().filter(is_removed).collect();
    let names: Vec<&str> = keys.iter().flat_map(|key| key.broker).map(|(name, _)| *name).collect();
    if names.is_empty() {
        return;
    }
    let mut brokers: Vec<BTreeMap<String, String>> = Vec::new();
    for id in client.brokers() {
        let Ok(entries) = client.configs_of(ConfigResource::Broker(id), &names).await else {
            return;
        };
        brokers.push(entries.into_iter().filter_map(|(name, entry)| Some((name, entry.value?))).collect());
    }
    for key in keys {
        let each: Option<Vec<String>> = brokers.iter().map(|properties| inherited_from(properties, key)).collect();
        if let (Some(entry), Some(each)) = (values.get_mut(key.topic), each) {
            entry.weaker = strictest(key, each);
        }
    }
}

/// Returns the value of `key` that a broker's reported `properties` give a topic. Kafka's default is no evidence.
fn inherited_from(properties: &BTreeMap<String, String>, key: &ConfigKey) -> Option<String> {
    let levels = ConfigLevels { server_properties: properties, ..ConfigLevels::default() };
    let settings = SettingsTable::new(&levels, BTreeMap::new(), BTreeMap::new()).of("");
    let setting = settings.into_iter().find(|setting| setting.name == key.topic)?.in_force;
    (setting.source != ConfigSource::Default).then_some(setting.value)
}

/// Returns the value that all brokers have. Of different retention limits, it returns the one that deletes the most.
fn strictest(key: &ConfigKey, values: Vec<String>) -> Option<String> {
    if ![ConfigKey::RETENTION_MS, ConfigKey::RETENTION_BYTES].contains(key) {
        return agreed(values);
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
