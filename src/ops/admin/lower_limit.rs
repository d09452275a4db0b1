//! Asks the cluster when Kafka will begin to delete by a lower limit, and which consumer groups are behind.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::facts::{retention_check_interval, sizes};
use super::groups_below::group_commits;
use super::loss::{Loss, Settings};
use crate::client::{Client, ClientError, ClusterMetadata, OffsetSpec};
use crate::ops::clock;
use crate::plan::cleanup::GroupCommits;
use crate::plan::loss::{DeletionStart, GroupLag, LowerLimit};
use crate::terms::{Offset, Order, TopicPartition};

const TIME: &str = "retention.ms";
const SIZE: &str = "retention.bytes";

/// What a leader reports about one partition.
struct LeaderLog {
    start: Offset,
    high_watermark: Offset,
    /// The age of the first record. It is 0 for an empty partition, whose first record can arrive now.
    age_ms: Option<u64>,
    bytes: Option<u64>,
}

type LeaderLogs = BTreeMap<TopicPartition, LeaderLog>;

/// Returns the effect of a change that makes `topic` keep less, and the commits in it. Any other change gives `None`.
pub(super) async fn lower_limit(
    client: &Client,
    metadata: &ClusterMetadata,
    topic: &str,
    settings: &Settings<'_>,
    deleted: &Loss,
) -> Result<Option<(LowerLimit, GroupCommits)>, ClientError> {
    let lowers_retention = settings.lowers(TIME) || settings.lowers(SIZE);
    if !lowers_retention && !settings.starts_compaction() && !deleted.compacts_sooner {
        return Ok(None);
    }
    let deletes_now = deleted.heads.iter().filter_map(|head| head.range).any(|(first, end)| first < end);
    // A search by time makes a leader read from the disk.
    let needs_ages = settings.lowers(TIME) && !deletes_now;
    let mut logs = LeaderLogs::new();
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

/// Leaves out the partitions whose offsets the leader does not report.
async fn ask_leader(
    client: &Client,
    leader: i32,
    partitions: Vec<TopicPartition>,
    settings: &Settings<'_>,
    needs_ages: bool,
) -> Result<LeaderLogs, ClientError> {
    let starts = client.offsets(leader, OffsetSpec::LogStart, &partitions).await?;
    let ends = client.offsets(leader, OffsetSpec::HighWatermark, &partitions).await?;
    let first_times =
        if needs_ages { client.timestamps(leader, OffsetSpec::Since(0), &partitions).await? } else { BTreeMap::new() };
    // Brokers do not report the size of the data in remote storage.
    let sizes =
        if settings.lowers(SIZE) && !settings.is_tiered() { sizes(client, leader).await? } else { BTreeMap::new() };
    let now = clock::now();
    let logs = partitions.into_iter().filter_map(|partition| {
        let start = starts.get(&partition)?.ok()??;
        let high_watermark = ends.get(&partition)?.ok()??;
        let age_ms = if start < high_watermark {
            first_times.get(&partition).map(|first| now.0.abs_diff(first.0.min(now.0)))
        } else {
            Some(0)
        };
        let bytes = sizes.get(&partition).copied();
        Some((partition, LeaderLog { start, high_watermark, age_ms, bytes }))
    });
    Ok(logs.collect())
}

/// Returns how far the partitions are from the lowered limits, or `None` if that is unknown for one of them.
fn later_start(settings: &Settings<'_>, logs: &LeaderLogs) -> Option<DeletionStart> {
    let distance = |key: &str, measure: fn(&LeaderLog) -> Option<u64>| -> Option<u64> {
        let limit: u64 = settings.after(key)?.trim().parse().ok()?;
        let measured: Vec<u64> = logs.values().map(measure).collect::<Option<_>>()?;
        Some(limit.saturating_sub(measured.into_iter().max()?))
    };
    let after_ms = if settings.lowers(TIME) { Some(distance(TIME, |log| log.age_ms)?) } else { None };
    let after_bytes = if settings.lowers(SIZE) { Some(distance(SIZE, |log| log.bytes)?) } else { None };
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
