//! Asks the running cluster for its part of a stopped broker's loss account: where the replicas will truncate to their
//! leaders, and what the consumer groups have committed.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::client::{Client, OffsetSpec};
use crate::disk::RealStorage;
use crate::engine::{ReplicaOnDisk, read_follower_logs};
use crate::format::file_name::DirName;
use crate::ops::Context;
use crate::ops::admin::groups_below::group_commits;
use crate::ops::broker::Inspection;
use crate::ops::cluster::forecast::{PendingSearch, finish_searches, is_stray};
use crate::plan::cleanup::GroupCommits;
use crate::plan::loss::{Cause, Copies, Count, LossEntry, RecordState, is_dense};
use crate::plan::{
    FollowerLog, LeaderLog, PartitionPlan, PlanKind, RecoveryPlan, TruncationCause,
    TruncationForecast, TruncationSearch,
};
use crate::terms::{Offset, TopicPartition};

/// The time for all requests to one leader, and for all requests about groups. The leaders are asked at once.
const TIMEOUT: Duration = Duration::from_secs(10);

/// What the replicas of a stopped broker truncate when they follow their leaders.
#[derive(Debug, Default)]
pub(super) struct Truncations {
    pub(super) entries: Vec<LossEntry>,
    /// The leader's log end offset for each entry, by the name of the partition.
    pub(super) leader_ends: HashMap<String, Offset>,
    /// Whether it is known for every partition where it truncates.
    pub(super) is_complete: bool,
}

/// Predicts the truncation of `partitions`, with the log end offsets that they have after `plan`.
///
/// It asks nothing unless the cluster has answered the inspection and the broker is stopped.
pub(super) fn truncations(
    context: &Context,
    inspection: &Inspection,
    plan: Option<&RecoveryPlan>,
    partitions: &[&TopicPartition],
) -> Truncations {
    let mut found = Truncations::default();
    let cluster = inspection.cluster();
    let cluster = cluster.filter(|_| inspection.presence.is_down());
    let Some((cluster, node_id)) = cluster.zip(inspection.node_id()) else {
        return found;
    };
    let planned = plan.into_iter().flat_map(RecoveryPlan::partitions);
    let planned: HashMap<&str, _> = planned.map(|it| (it.dir_name.as_str(), it)).collect();
    let plan_of = |partition: &TopicPartition| planned.get(&*partition.to_string()).copied();
    let mut on_disk = read_follower_logs(&RealStorage, &inspection.log_dirs);
    let mut by_leader: BTreeMap<i32, BTreeMap<_, _>> = BTreeMap::new();
    let mut unanswered = partitions.len();
    for &partition in partitions {
        let known = cluster.metadata.partitions.get(partition);
        let Some((known, local)) = known.zip(on_disk.remove(partition)) else {
            continue;
        };
        if known.replicas == [node_id] || is_stray(&cluster.metadata, node_id, partition, &local) {
            unanswered -= 1;
        } else if let Some(leader) = known.leader.filter(|id| *id != node_id)
            && let Some(log) = after_startup(local, plan_of(partition))
        {
            let logs = by_leader.entry(leader).or_default();
            logs.insert(partition.clone(), log);
        }
    }
    let answers = (!by_leader.is_empty())
        .then(|| cluster.ask_again(context, |client| ask_leaders(client, by_leader)));
    for (partition, leader, forecast) in answers.flatten().into_iter().flatten() {
        unanswered -= 1;
        if let Some(entry) = entry_of(&partition, &forecast, plan_of(&partition)) {
            let name = entry.partition.clone();
            found.leader_ends.insert(name, leader.log_end);
            found.entries.push(entry);
        }
    }
    found.is_complete = unanswered == 0;
    found
}

/// Withdraws the promise that the leader has the records of a truncation, if it has other records at their offsets.
pub(super) fn check_refetches(
    context: &Context,
    inspection: &Inspection,
    plan: &RecoveryPlan,
    entries: &mut [LossEntry],
) {
    let is_promised = |it: &LossEntry| it.cause == Cause::Plan && it.other_copies == Copies::Proved;
    if plan.act != PlanKind::Truncate {
        return;
    }
    for entry in entries.iter_mut().filter(|it| is_promised(it)) {
        let name = DirName::parse(&entry.partition);
        let partitions: Vec<_> = name.partition().into_iter().collect();
        let untruncated = truncations(context, inspection, None, &partitions);
        let mut cuts = untruncated.entries.iter();
        entry.other_copies = match cuts.find(|it| it.state == RecordState::Valid) {
            Some(cut) if cut.first_offset <= entry.first_offset => cut.other_copies,
            None if untruncated.is_complete => Copies::Proved,
            Some(_) | None => Copies::Unknown,
        };
    }
}

/// Returns the commits of all groups in `partitions`, or `None` if the cluster does not answer.
pub(super) fn commits(
    context: &Context,
    inspection: &Inspection,
    partitions: &[TopicPartition],
) -> Option<GroupCommits> {
    let asked = inspection
        .cluster()?
        .ask_again(context, |client| async move {
            timeout(TIMEOUT, group_commits(&client, partitions)).await
        });
    asked?.ok()?.ok()
}

/// Returns the log with which a replica begins to fetch, or `None` if its files do not show its leader epochs.
fn after_startup(local: ReplicaOnDisk, plan: Option<&PartitionPlan>) -> Option<FollowerLog> {
    let mut log = local.log;
    let end = plan.and_then(|it| it.log_end_offset).unwrap_or(log.log_end);
    // Recovery reads the missing epochs from the batches.
    let lacks_epochs = local.is_recovered && log.epochs.latest().is_none() && end > log.log_start;
    if lacks_epochs || end > log.log_end {
        return None;
    }
    let start = plan.and_then(|it| it.log_start_offset);
    (log.log_start, log.log_end) = (start.unwrap_or(log.log_start).min(end), end);
    log.epochs.truncate_from_end(end);
    log.high_watermark = log.high_watermark.map(|at| at.min(end));
    Some(log)
}

type Answer = (TopicPartition, LeaderLog, TruncationForecast);

async fn ask_leaders(
    client: Arc<Client>,
    by_leader: BTreeMap<i32, BTreeMap<TopicPartition, FollowerLog>>,
) -> Vec<Answer> {
    let mut asked = JoinSet::new();
    for (leader, logs) in by_leader {
        let client = Arc::clone(&client);
        asked.spawn(async move { timeout(TIMEOUT, ask_leader(&client, leader, logs)).await });
    }
    let answers = asked.join_all().await.into_iter();
    answers.flatten().flatten().flatten().collect()
}

/// Asks one leader about all of its partitions at once. A partition that it does not answer for is left out.
async fn ask_leader(
    client: &Client,
    leader: i32,
    logs: BTreeMap<TopicPartition, FollowerLog>,
) -> Option<Vec<Answer>> {
    let partitions: Vec<_> = logs.keys().cloned().collect();
    let ask = |spec| client.offsets(leader, spec, &partitions);
    let starts = ask(OffsetSpec::LocalLogStart).await.ok()?;
    let ends = ask(OffsetSpec::LogEnd).await.ok()?;
    let leader_log = |partition: &TopicPartition| {
        Some(LeaderLog {
            log_start: starts.get(partition)?.ok()??,
            log_end: ends.get(partition)?.ok()??,
        })
    };
    let searches = logs.into_iter().filter_map(|(partition, log)| {
        let search = TruncationSearch::new(log, leader_log(&partition)?);
        Some((partition, PendingSearch { leader, search }))
    });
    let searches = searches.collect();
    let forecasts = finish_searches(client, searches).await.into_iter();
    let answers = forecasts.filter_map(|(partition, forecast)| {
        let log = leader_log(&partition)?;
        Some((partition, log, forecast))
    });
    Some(answers.collect())
}

fn entry_of(
    partition: &TopicPartition,
    forecast: &TruncationForecast,
    plan: Option<&PartitionPlan>,
) -> Option<LossEntry> {
    let (state, other_copies) = match forecast.cause? {
        // Any other replica that has these records truncates them too.
        TruncationCause::Diverged | TruncationCause::LeaderEndsBefore => {
            (RecordState::Valid, Copies::None)
        }
        TruncationCause::LeaderStartsBehind => (RecordState::Expired, Copies::None),
        TruncationCause::HighWatermark => (RecordState::Valid, Copies::Unknown),
    };
    let end = forecast.log_end;
    let first = Offset(end.0.saturating_sub_unsigned(forecast.records));
    let name = partition.to_string();
    let range = (Some(first), Some(end));
    let entry = LossEntry::new(&name, range, Cause::StartupTruncation, state);
    let is_exact = plan.is_some_and(|it| it.log_end_offset.is_some() && is_dense(it));
    // The size of a part of a segment is unknown, so only a log that is deleted whole has one.
    let whole = plan.filter(|_| state == RecordState::Expired);
    Some(LossEntry {
        count: if is_exact {
            Count::Exact(forecast.records)
        } else {
            entry.count
        },
        bytes: whole.map_or(0, |it| it.segments.iter().map(|it| it.bytes).sum()),
        other_copies,
        ..entry
    })
}
