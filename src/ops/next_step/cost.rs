//! Works out the `StepCost` of a step of a route: the records and files that it deletes, and whether it has a backup.
//!
//! A *route* is the list of steps back to a broker that serves. Its *outline* is the preview that the operator
//! confirms. The outline shows each cost, and each real plan is later compared with the confirmed cost.
//!
//! A *limit* is a new retention setting, which deletes records from all partitions of its topic. Kafka deletes whole
//! segments, and no broker reports where its segments begin. So the outline shows an upper bound: the end of the
//! segment that the limit reaches on this host, or else the end of the log. Just before the step is applied, a
//! *recount* checks the cost again. It uses the likely number, because one new record can raise the upper bound by a
//! whole segment.

use std::collections::{BTreeMap, BTreeSet};

use crate::client::{Client, ClusterMetadata, EpochRequest};
use crate::engine::{CommitReadExtent, LogEndNeed, read_log_end};
use crate::host::Host;
use crate::host::names::partitions_in;
use crate::ops::Context;
use crate::ops::admin::loss::{ReportedLeaderLog, leader_logs};
use crate::ops::admin::unread_records::group_commits;
use crate::ops::cluster::of_host;
use crate::ops::offline::account::{CommitSource, group_commits_within};
use crate::ops::retention::host_logs::{Extent, read_logs};
use crate::plan::cleanup::{DeletionCost, GroupCommits};
use crate::plan::loss::{
    AffectedGroup, GroupEffect, LossAccount, LossCause, LossClaim, LossEntry, LossEvidence, LossOutlook, RecordState,
    Unchecked, offset_count,
};
use crate::plan::retention::{SegmentFacts, WhatIf, WhatIfScope};
use crate::plan::{AdminPlan, AdminRequest, Class, PartitionPlan, PendingLimit, PlanKind, RecoveryPlan, Verdict};
use crate::present::confirm::Phrase;
use crate::present::partition_text::chosen_repair;
use crate::present::review::PlanReview;
use crate::route::outline::{CountedEnd, StepCost};
use crate::terms::{LeaderEpoch, Offset, TopicPartition};

/// Returns the cost of a plan that changes a stopped broker's files. `Class::A` loses no record, `Class::B` loses what
/// Kafka itself would delete, and `Class::C` is data loss.
pub(crate) fn of_offline_plan(host: &Host, plan: &RecoveryPlan) -> StepCost {
    let mut loss = LossAccount::of_plan(plan, LossOutlook::AfterPlan, &host.holders_lookup());
    // Losses that this plan does not cause are counted in the cost of the step that starts the broker.
    if plan.act != PlanKind::Recover {
        loss.entries.retain(|entry| entry.cause == LossCause::Plan);
        loss.unchecked.clear();
    }
    let class = plan.class().unwrap_or(Class::A);
    let is_safe_or_move = |log: &PartitionPlan| match &log.verdict {
        Verdict::Delete(deletion) => deletion.cost.class() < Class::C && !log.deletes_unrecognized(),
        _ => true,
    };
    // `needs_phrase` means that the operator must type more than "yes", whatever the hash and the host (`""`) are. An
    // *outside* entry is a dir of files that are not Kafka's. `is_sole_copy_move` means that the plan has class C only
    // because it moves the only copy of a partition.
    let mut cost = StepCost {
        class,
        claim: LossEvidence::of_offline(plan, &loss).claim(),
        needs_phrase: PlanReview::of_offline(plan, "", &loss).confirmation("").phrase != Phrase::Yes,
        lacks_backup: !plan.keeps_backup() && (class > Class::A || plan.partitions().any(PartitionPlan::is_outside)),
        is_sole_copy_move: class == Class::C && plan.has_move() && plan.partitions().all(is_safe_or_move),
        loss,
        ..StepCost::default()
    };
    for dir in &plan.log_dirs {
        for log in &dir.partitions {
            let path = dir.path.join(&log.dir_name);
            cost.decisions.extend(chosen_repair(log).map(|option| (log.dir_name.clone(), option)));
            if log.is_outside() {
                cost.deleted_files.extend(log.steps.iter().map(|step| path.join(&step.file)));
            } else if let Verdict::Delete(deletion) = &log.verdict
                && deletion.cost == DeletionCost::Records
            {
                cost.deleted_segments.insert(path, deletion.deleted_segments.try_into().unwrap_or(usize::MAX));
                let unread = deletion.groups.iter().flatten().map(|lagging| AffectedGroup {
                    group: lagging.group.clone(),
                    committed: lagging.committed,
                    effect: GroupEffect::Unread,
                });
                for entry in cost.loss.entries.iter_mut().filter(|entry| entry.partition == log.dir_name) {
                    entry.groups = unread.clone().collect();
                    entry.groups_complete = deletion.groups.is_some();
                }
            }
        }
    }
    cost
}

/// Returns the cost of the plan for `request`, which changes the running cluster.
pub(crate) fn of_admin_plan(plan: &AdminPlan, request: &AdminRequest) -> StepCost {
    // `true` marks the limits as chosen by krescue, and not by the operator.
    let limits = PendingLimit::from_request(request, true);
    // Such a limit counts as a deletion even if the plan finds no record to delete yet, because later records reach it.
    if limits.iter().any(PendingLimit::deletes_records) {
        return StepCost { loss: plan.loss.clone(), ..StepCost::of_limits(limits) };
    }
    StepCost {
        class: plan.class(),
        claim: LossEvidence::of_admin(plan).claim(),
        needs_phrase: PlanReview::of_admin(plan).confirmation("").phrase != Phrase::Yes,
        loss: plan.loss.clone(),
        limits,
        ..StepCost::default()
    }
}

pub(super) fn of_start(account: &LossAccount) -> StepCost {
    StepCost { claim: LossEvidence::of_start(account).claim(), loss: account.clone(), ..StepCost::default() }
}

/// Returns the cost of accepting the losses of `account` that have already happened.
pub(super) fn of_acceptance(account: &LossAccount) -> StepCost {
    let mut loss = account.clone();
    loss.entries.retain(|entry| entry.cause == LossCause::AlreadyLost && !entry.accepted);
    StepCost { class: Class::C, claim: LossClaim::Risk(Class::C), needs_phrase: true, loss, ..StepCost::default() }
}

/// What a limit deletes from one partition: the records from `start` up to the estimate `likely`, or up to the upper
/// bound `at_most`. Both are exclusive. `end` is the log end offset at the time of the count.
struct PartitionDeletion {
    start: Offset,
    likely: Offset,
    at_most: Offset,
    end: CountedEnd,
    /// The first offset that the current leader has written.
    epoch_start: Option<Offset>,
}

/// This host's replica of a partition.
struct LocalLog {
    /// The segments that the current settings keep.
    segments: Vec<SegmentFacts>,
    start: Offset,
    /// The log start offset after Kafka has applied the limit to these files.
    new_start: Offset,
    end: Option<Offset>,
    is_only_replica: bool,
}

impl LocalLog {
    /// Counts the deleted records in this host's files. `leader` is what this broker reports as the partition's leader,
    /// or `None` if no leader has answered.
    fn deletion(&self, leader: Option<&LeaderRange>, max_bytes: Option<u64>) -> Option<PartitionDeletion> {
        // Prefer the log end in the files, which was read with the sizes. A recount takes later records as new.
        let end = self.end.or(leader.map(|leader| leader.log.end))?;
        let bytes: u64 = self.segments.iter().map(|segment| segment.bytes).sum();
        let excess = max_bytes.map_or(0, |max| bytes.saturating_sub(max));
        let by_size = if excess == 0 { self.start } else { offset_after(&self.segments, excess).unwrap_or(end) };
        Some(PartitionDeletion {
            // The checkpointed log start offset of a running broker can be a minute old, so use the leader's too.
            start: leader.map_or(self.start, |leader| leader.log.start.max(self.start)),
            likely: self.new_start,
            at_most: self.new_start.max(by_size),
            end: CountedEnd { offset: end, may_lag: leader.is_none() && !self.is_only_replica },
            epoch_start: leader.and_then(|leader| leader.epoch_start),
        })
    }
}

struct LeaderRange {
    broker: i32,
    log: ReportedLeaderLog,
    epoch_start: Option<Offset>,
}

impl LeaderRange {
    /// Estimates the deleted records of a log that another broker leads. The `segments` of this host's replica show how
    /// large the oldest records are.
    fn deletion(&self, segments: &[SegmentFacts], max_bytes: Option<u64>) -> PartitionDeletion {
        let ReportedLeaderLog { start, end, first_kept, .. } = self.log;
        let excess = self.log.excess_bytes(max_bytes);
        let common = segments.get(segments.partition_point(|segment| segment.base_offset < start)..);
        let bound = common.and_then(|segments| offset_after(segments, excess)).map_or(end, |offset| offset.min(end));
        let by_size = if excess == 0 { start } else { bound };
        let by_average_size = Offset(start.0.saturating_add_unsigned(self.log.records_in(excess)));
        PartitionDeletion {
            start,
            likely: first_kept.max(by_average_size.min(by_size)),
            at_most: first_kept.max(by_size),
            end: CountedEnd { offset: end, may_lag: false },
            epoch_start: self.epoch_start,
        }
    }
}

/// Returns the cost of `limits` as the outline shows it.
pub(super) fn upper_bound_of_limits(context: &Context, host: &Host, limits: Vec<PendingLimit>) -> StepCost {
    let (mut cost, deletions) = count_limits(context, host, limits, |deletion| deletion.at_most);
    if cost.data_losses().any(|entry| entry.count.value().is_some()) {
        let partitions: Vec<TopicPartition> = deletions.keys().cloned().collect();
        let (commits, source) = group_commits_of(context, host, &partitions);
        cost.loss.add_affected_groups(&commits, source != CommitSource::Partial, |_| None);
    }
    cost.log_ends = deletions.into_iter().map(|(partition, deletion)| (partition, deletion.end)).collect();
    cost
}

/// Returns what the groups have read of `partitions`. Only the cluster knows that while the broker runs.
pub(super) fn group_commits_of(
    context: &Context,
    host: &Host,
    partitions: &[TopicPartition],
) -> (GroupCommits, CommitSource) {
    if host.broker_state.is_running()
        && let Some(commits) =
            of_host::ask_cluster(context, host, async |client| group_commits(client, partitions).await.ok())
    {
        let source = if commits.unread.is_empty() { CommitSource::Cluster } else { CommitSource::Partial };
        return (commits, source);
    }
    group_commits_within(context, host, partitions, CommitReadExtent::Recent)
}

/// Returns the cost of `limits` now, with the records that were written since the outline counted `shown_ends`.
pub(crate) fn recount_limits(
    context: &Context,
    host: &Host,
    limits: Vec<PendingLimit>,
    shown_ends: &BTreeMap<TopicPartition, CountedEnd>,
) -> StepCost {
    let (mut cost, deletions) = count_limits(context, host, limits, |deletion| deletion.likely);
    for (partition, deletion) in deletions {
        let Some(shown_end) = shown_ends.get(&partition) else { continue };
        // If the shown end came from a replica that may have lagged, the records that it lacked are not new. They were
        // written before the current leader epoch.
        let first_new = match deletion.epoch_start {
            Some(epoch_start) if shown_end.may_lag => epoch_start.max(shown_end.offset),
            _ => shown_end.offset,
        };
        *cost.written_since_count.entry(partition.topic).or_default() += offset_count(first_new, deletion.end.offset);
    }
    cost
}

/// Returns the cost of `limits`, and what they delete from each partition. `new_start` picks the likely or the highest
/// new log start offset. A topic that cannot be counted gets one entry of unknown size, `TOPIC-*`.
fn count_limits(
    context: &Context,
    host: &Host,
    limits: Vec<PendingLimit>,
    new_start: fn(&PartitionDeletion) -> Offset,
) -> (StepCost, BTreeMap<TopicPartition, PartitionDeletion>) {
    let entry = |partition: &str, range| LossEntry::of_all_replicas(partition, range, RecordState::Valid);
    let mut cost = StepCost::of_limits(limits);
    let mut all_deletions = BTreeMap::new();
    for limit in cost.limits.iter().filter(|limit| limit.deletes_records()) {
        let Some(deletions) = deletions_by_limit(context, host, limit) else {
            cost.loss.merge([entry(&format!("{}-*", limit.topic), (None, None))]);
            cost.loss.unchecked.insert(Unchecked::OtherPartitions);
            continue;
        };
        let losing = deletions.iter().filter(|(_, deletion)| deletion.start < new_start(deletion));
        let range = |deletion: &PartitionDeletion| (Some(deletion.start), Some(new_start(deletion)));
        cost.loss.merge(losing.map(|(name, deletion)| entry(&name.to_string(), range(deletion))));
        all_deletions.extend(deletions);
    }
    (cost, all_deletions)
}

/// Returns what `limit` deletes from each partition of its topic, or `None` unless each has a leader that answers or a
/// replica on this host.
fn deletions_by_limit(
    context: &Context,
    host: &Host,
    limit: &PendingLimit,
) -> Option<BTreeMap<TopicPartition, PartitionDeletion>> {
    let answer = of_host::ask_cluster(context, host, async |client| {
        let metadata = client.metadata(Some(std::slice::from_ref(&limit.topic))).await.ok()?;
        let retention_ms = limit.value("retention.ms").filter(|ms| *ms >= 0);
        let kept_since = retention_ms.map(|ms| context.now.0.saturating_sub(ms).max(0));
        let mut leaders = BTreeMap::new();
        for (broker, partitions) in metadata.partitions_by_leader() {
            leaders.extend(ask_leader(client, &metadata, broker, &partitions, kept_since).await?);
        }
        Some((metadata.partitions.into_keys().collect::<Vec<_>>(), leaders))
    });
    let (partitions, leaders) = match answer {
        Some((partitions, leaders)) if !partitions.is_empty() => (partitions, leaders),
        _ => {
            let numbered = host.topics_with_metadata().image.as_ref()?.topic(&limit.topic)?.partitions.numbered();
            (numbered.iter().map(|(number, _)| TopicPartition::new(&limit.topic, *number)).collect(), BTreeMap::new())
        }
    };
    let max_bytes = limit.value("retention.bytes").and_then(|bytes| u64::try_from(bytes).ok());
    let local = local_logs(context, host, limit);
    let deletion = |partition: TopicPartition| {
        let deletion = match (local.get(&partition), leaders.get(&partition)) {
            (Some(log), None) => log.deletion(None, max_bytes)?,
            (Some(log), Some(leader)) if Some(leader.broker) == host.node_id() => {
                log.deletion(Some(leader), max_bytes)?
            }
            (log, leader) => leader?.deletion(log.map_or(&[], |log| &log.segments), max_bytes),
        };
        Some((partition, deletion))
    };
    partitions.into_iter().map(deletion).collect()
}

/// Reads this host's replicas of the topic, and simulates retention with and without `limit`.
fn local_logs(context: &Context, host: &Host, limit: &PendingLimit) -> BTreeMap<TopicPartition, LocalLog> {
    let partitions: BTreeSet<_> =
        partitions_in(&host.log_dirs).into_iter().filter(|partition| partition.topic == limit.topic).collect();
    // Read as far as `limit` needs, from the files alone (`None`: no brokers' answers), and never cancel (`|| true`).
    let extent = Extent::Cleanup(&[], limit.what_if(), LogEndNeed::Now);
    let Ok(on_disk) = read_logs(context, host, Some(partitions), None, extent, &|| true).map(|logs| logs.host) else {
        return BTreeMap::new();
    };
    let without_limit = on_disk.judge(WhatIf::default(), &WhatIfScope::Host);
    let with_limit = on_disk.judge(limit.what_if(), &WhatIfScope::Host);
    let mut logs = BTreeMap::new();
    for ((log, without_limit), with_limit) in on_disk.logs.iter().zip(without_limit).zip(with_limit) {
        // The copy that a move is making is not the log that Kafka serves.
        if log.facts.dir_name == log.facts.topic_partition.to_string() {
            // Without reading batches, the facts take the active segment to be empty. The log end is then read here if
            // the broker is down, and otherwise comes from the leader's answer.
            let end = if !host.skips_batches() {
                log.facts.log_end_offset
            } else if host.broker_state.is_down() {
                read_log_end(host.disk(), &log.facts).or(log.facts.log_end_offset)
            } else {
                None
            };
            let local = LocalLog {
                segments: log.facts.segments.iter().skip(without_limit.deleted_count()).copied().collect(),
                start: without_limit.log_start_offset,
                new_start: with_limit.log_start_offset,
                end,
                is_only_replica: log.placement.is_some_and(|placement| placement.replicas == 1),
            };
            logs.insert(log.facts.topic_partition.clone(), local);
        }
    }
    logs
}

/// Asks `broker` about the `partitions` that it leads. A time limit keeps the records from `kept_since` on.
async fn ask_leader(
    client: &Client,
    metadata: &ClusterMetadata,
    broker: i32,
    partitions: &[TopicPartition],
    kept_since: Option<i64>,
) -> Option<Vec<(TopicPartition, LeaderRange)>> {
    // `false` treats the topic as not tiered, so the leader reports the start of its local log.
    let logs = leader_logs(client, broker, partitions, kept_since, false).await.ok()?;
    let previous_epoch = |partition: &TopicPartition| {
        let epoch = metadata.partitions.get(partition)?.leader_epoch.filter(|epoch| epoch.0 > 0)?;
        Some(EpochRequest { partition: partition.clone(), epoch: LeaderEpoch(epoch.0 - 1) })
    };
    let questions: Vec<EpochRequest> = partitions.iter().filter_map(previous_epoch).collect();
    // The previous epoch ends where the current one starts.
    let epoch_ends = client.epoch_ends(broker, &questions).await.unwrap_or_default();
    let leader = |partition: &TopicPartition| {
        let epoch_start = epoch_ends.get(partition).and_then(|answer| answer.ok()?.end_offset);
        Some((partition.clone(), LeaderRange { broker, log: *logs.get(partition)?, epoch_start }))
    };
    partitions.iter().map(leader).collect()
}

/// Returns the base offset of the first segment that has at least `bytes` before it.
fn offset_after(segments: &[SegmentFacts], bytes: u64) -> Option<Offset> {
    let mut bytes_before = 0;
    for segment in segments {
        if bytes_before >= bytes {
            return Some(segment.base_offset);
        }
        bytes_before += segment.bytes;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::retention::TimeSource;
    use crate::terms::Timestamp;

    /// Returns segments of 1,000 bytes each.
    fn segments(bases: &[i64]) -> Vec<SegmentFacts> {
        let segment = |base: &i64| SegmentFacts {
            base_offset: Offset(*base),
            bytes: 1000,
            allocated: 1000,
            freed: 1000,
            largest_timestamp: Timestamp(0),
            time_source: TimeSource::TimeIndex,
        };
        bases.iter().map(segment).collect()
    }

    #[test]
    fn the_bound_on_another_leader_holds_if_the_oldest_records_are_small() {
        // The first of four segments has 900 of the 930 records.
        let log = ReportedLeaderLog { start: Offset(0), end: Offset(930), bytes: 4000, first_kept: Offset(0) };
        let leader = LeaderRange { broker: 2, log, epoch_start: None };
        let at_most = |bases: &[i64], max_bytes| leader.deletion(&segments(bases), Some(max_bytes)).at_most.0;
        assert_eq!(at_most(&[0, 900, 910, 920], 3000), 900);
        assert_eq!(at_most(&[0, 900, 910, 920], 2999), 910);
        // Nothing shows where the limit falls without a replica, or with one that ends too early.
        assert_eq!(at_most(&[], 3000), 930);
        assert_eq!(at_most(&[0], 3000), 930);
        assert_eq!(at_most(&[], 4000), 0);
    }
}
