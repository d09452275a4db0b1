//! Asks the running cluster for its part of a stopped broker's loss account: where the replicas will truncate to their
//! leaders, and what the consumer groups have committed.

use std::collections::HashMap;
use std::time::Duration;

use tokio::time::timeout;

use crate::client::OffsetSpec;
use crate::engine::{ReplicaOnDisk, read_follower_logs};
use crate::format::file_name::DirName;
use crate::host::Host;
use crate::ops::admin::groups_below::group_commits;
use crate::ops::cluster::forecast::is_stray;
use crate::plan::cleanup::GroupCommits;
use crate::plan::loss::LossAccount;
use crate::plan::loss::{Cause, Copies, Count, LossEntry, RecordState, is_dense};
use crate::plan::{FollowerLog, PartitionPlan, RecoveryPlan, TruncationCause, TruncationForecast};
use crate::terms::{Offset, TopicPartition};

/// The time for all requests about groups.
const TIMEOUT: Duration = Duration::from_secs(10);

/// What the replicas of a stopped broker truncate when they follow their leaders.
#[derive(Debug, Default)]
pub(super) struct Truncations {
    pub(super) entries: Vec<LossEntry>,
    /// Whether it is known for every partition where it truncates.
    pub(super) is_complete: bool,
}

/// Predicts the truncation of `partitions`, with the log end offsets that they have after `plan`.
///
/// It predicts nothing unless the cluster has answered the inspection and the broker is stopped.
pub(super) fn truncations(host: &Host, plan: Option<&RecoveryPlan>, partitions: &[&TopicPartition]) -> Truncations {
    let mut found = Truncations::default();
    let cluster = host.cluster();
    if !host.presence.is_down() {
        return found;
    }
    let Some((cluster, node_id)) = cluster.zip(host.node_id()) else {
        return found;
    };
    let planned = plan.into_iter().flat_map(RecoveryPlan::partitions);
    let planned: HashMap<&str, _> = planned.map(|log| (log.dir_name.as_str(), log)).collect();
    let plan_of = |partition: &TopicPartition| planned.get(&*partition.to_string()).copied();
    let mut on_disk = read_follower_logs(host.disk(), &host.log_dirs);
    let mut unanswered = partitions.len();
    for &partition in partitions {
        let known = cluster.metadata.partitions.get(partition);
        let Some((known, local)) = known.zip(on_disk.remove(partition)) else {
            continue;
        };
        if known.replicas == [node_id] || is_stray(&cluster.metadata, node_id, partition, &local) {
            unanswered -= 1;
        } else if let Some(compared) = cluster.comparisons.get(partition)
            && let Some(log) = after_startup(local, plan_of(partition))
        {
            unanswered -= 1;
            if let Some(entry) = entry_of(partition, &compared.forecast(log), plan_of(partition)) {
                found.entries.push(entry);
            }
        }
    }
    found.is_complete = unanswered == 0;
    found
}

/// Returns the commits of all groups in `partitions`, or `None` if the cluster does not answer.
pub(crate) fn commits(host: &Host, partitions: &[TopicPartition]) -> Option<GroupCommits> {
    let cluster = host.cluster()?;
    let ask = || {
        let asked =
            cluster.ask_again(|client| async move { timeout(TIMEOUT, group_commits(&client, partitions)).await });
        asked?.ok()?.ok()
    };
    let (asked, known) = cluster.commits.get_or_init(|| (partitions.iter().cloned().collect(), ask()));
    if partitions.iter().all(|partition| asked.contains(partition)) { known.clone() } else { ask() }
}

/// Returns the leader's log end offset of each partition that `account` truncates to its leader.
///
/// Clients have gone on since the inspection, so a leader is asked again if one of `commits` is after its end.
pub(super) fn leader_ends(host: &Host, account: &LossAccount, commits: &GroupCommits) -> HashMap<String, Offset> {
    let mut ends = HashMap::new();
    let Some(cluster) = host.cluster() else {
        return ends;
    };
    let truncated = account
        .of_cause(Cause::StartupTruncation)
        .filter_map(|entry| cluster.comparisons.get_key_value(DirName::parse(&entry.partition).partition()?));
    let mut outdated: HashMap<i32, Vec<TopicPartition>> = HashMap::new();
    for (partition, compared) in truncated {
        let end = compared.leader_log.log_end;
        ends.insert(partition.to_string(), end);
        let mut committed = commits.committed.get(partition).into_iter().flatten();
        if committed.any(|(_, at)| *at > end)
            && let Some(known) = cluster.leaders.get(partition)
        {
            outdated.entry(known.leader).or_default().push(partition.clone());
        }
    }
    for (leader, partitions) in outdated {
        let answers = cluster.ask_again(|client| async move {
            timeout(TIMEOUT, client.offsets(leader, OffsetSpec::LogEnd, &partitions)).await.ok()?.ok()
        });
        let answers = answers.flatten().into_iter().flatten();
        ends.extend(answers.filter_map(|(partition, end)| Some((partition.to_string(), end.ok()??))));
    }
    ends
}

/// Returns the log with which a replica begins to fetch, or `None` if its files do not show its leader epochs.
fn after_startup(local: ReplicaOnDisk, plan: Option<&PartitionPlan>) -> Option<FollowerLog> {
    let mut log = local.log;
    let end = plan.and_then(|plan| plan.log_end_offset).unwrap_or(log.log_end);
    // Recovery reads the missing epochs from the batches.
    let lacks_epochs = local.is_recovered && log.epochs.latest().is_none() && end > log.log_start;
    if lacks_epochs || end > log.log_end {
        return None;
    }
    let start = plan.and_then(|plan| plan.log_start_offset);
    (log.log_start, log.log_end) = (start.unwrap_or(log.log_start).min(end), end);
    log.epochs.truncate_from_end(end);
    log.high_watermark = log.high_watermark.map(|at| at.min(end));
    Some(log)
}

fn entry_of(
    partition: &TopicPartition,
    forecast: &TruncationForecast,
    plan: Option<&PartitionPlan>,
) -> Option<LossEntry> {
    let end = forecast.log_end;
    let records = if forecast.is_expired() { forecast.records } else { forecast.unexpired_records() };
    let first = Offset(end.0.saturating_sub_unsigned(records));
    let may_be_resent = plan.and_then(|plan| plan.high_watermark).is_some_and(|watermark| watermark <= first);
    let (state, other_copies) = match forecast.cause? {
        _ if forecast.is_expired() => (RecordState::Expired, Copies::None),
        TruncationCause::HighWatermark => (RecordState::Valid, Copies::Unknown),
        // A producer that got no acknowledgement sends its records again, to the new leader.
        _ if may_be_resent => (RecordState::Valid, Copies::Unknown),
        // Any other replica that has these records truncates them too.
        _ => (RecordState::Valid, Copies::None),
    };
    let name = partition.to_string();
    let range = (Some(first), Some(end));
    let entry = LossEntry::new(&name, range, Cause::StartupTruncation, state);
    let is_exact = plan.is_some_and(|plan| plan.log_end_offset.is_some() && is_dense(plan));
    // The size of a part of a segment is unknown, so only a log that is deleted whole has one.
    let whole = if state == RecordState::Expired { plan } else { None };
    Some(LossEntry {
        count: if is_exact { Count::Exact(records) } else { entry.count },
        bytes: whole.map_or(0, |log| log.segments.iter().map(|segment| segment.bytes).sum()),
        other_copies,
        ..entry
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_records_before_the_start_of_the_leader_have_expired() {
        let entry = |leader_start| {
            let forecast = TruncationForecast {
                log_end: Offset(100),
                cut_to: Offset(leader_start),
                records: 100,
                acknowledged: 0,
                epoch: None,
                cause: Some(TruncationCause::LeaderStartsBehind),
            };
            let entry = entry_of(&TopicPartition::new("orders", 0), &forecast, None).unwrap();
            (entry.state, entry.first_offset)
        };
        assert_eq!(entry(500), (RecordState::Expired, Some(Offset(0))));
        assert_eq!(entry(60), (RecordState::Valid, Some(Offset(60))));
    }
}
