//! Works out the `StepCost` of a step of a route: the records and files that it deletes, and whether it has a backup.
//!
//! A *route* is the list of steps back to a broker that serves. Its *outline* is the preview that the operator
//! confirms. The outline shows each cost, and each real plan is later compared with the confirmed cost.
//!
//! A limit is a new retention setting, which deletes records from all partitions of its topic. Kafka deletes whole
//! segments, and no broker reports where its segments begin. So the outline shows an upper bound: the end of the
//! segment that the limit reaches on this host, or else the end of the log. The recount before the step is applied is
//! not rounded up, or a single new record could make it a segment larger than what was shown.

use std::collections::{BTreeMap, BTreeSet};

use crate::client::{Client, ClusterMetadata, EpochRequest};
use crate::engine::{CommitReach, EndNeed, read_log_end};
use crate::host::Host;
use crate::host::names::partitions_in;
use crate::ops::Context;
use crate::ops::admin::loss::{ReportedLeaderLog, leader_logs};
use crate::ops::admin::unread_records::group_commits;
use crate::ops::cluster::of_host;
use crate::ops::offline::account::{CommitSource, commits_within};
use crate::ops::retention::host_logs::{Extent, read_logs};
use crate::plan::cleanup::{DeletionCost, GroupCommits};
use crate::plan::loss::{
    AffectedGroup, GroupEffect, LossAccount, LossCause, LossClaim, LossEntry, LossEvidence, LossOutlook, RecordState,
    Unchecked, span,
};
use crate::plan::retention::{SegmentFacts, WhatIf, WhatIfScope};
use crate::plan::{AdminPlan, AdminRequest, Class, PartitionPlan, PendingLimit, PlanKind, RecoveryPlan, Verdict};
use crate::present::confirm::Phrase;
use crate::present::partition_text::decision;
use crate::present::review::PlanReview;
use crate::route::outline::{CountedEnd, StepCost};
use crate::terms::{LeaderEpoch, Offset, TopicPartition};

/// Returns the cost of a plan that changes a stopped broker's files. `Class::A` loses no record, `Class::B` loses what
/// Kafka itself would delete, and `Class::C` is data loss.
pub(crate) fn of_offline(host: &Host, plan: &RecoveryPlan) -> StepCost {
    let mut loss = LossAccount::of_plan(plan, LossOutlook::AfterPlan, &host.holders());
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
    let mut cost = StepCost {
        class,
        claim: LossEvidence::of_offline(plan, &loss).claim(),
        needs_phrase: PlanReview::of_offline(plan, "", &loss).confirmation("").shown != Phrase::Yes,
        lacks_backup: !plan.keeps_backup() && (class > Class::A || plan.partitions().any(PartitionPlan::is_outside)),
        is_sole_copy_move: class == Class::C && plan.has_move() && plan.partitions().all(is_safe_or_move),
        loss,
        ..StepCost::default()
    };
    for dir in &plan.log_dirs {
        for log in &dir.partitions {
            let path = dir.path.join(&log.dir_name);
            cost.decisions.extend(decision(log).map(|option| (log.dir_name.clone(), option)));
            match &log.verdict {
                _ if log.is_outside() => cost.files.extend(log.steps.iter().map(|step| path.join(&step.file))),
                Verdict::Delete(deletion) if deletion.cost == DeletionCost::Records => {
                    cost.segments.insert(path, deletion.deleted_segments.try_into().unwrap_or(usize::MAX));
                    let unread = deletion.groups.iter().flatten().map(|below| AffectedGroup {
                        group: below.group.clone(),
                        committed: below.committed,
                        effect: GroupEffect::Unread,
                    });
                    for entry in cost.loss.entries.iter_mut().filter(|entry| entry.partition == log.dir_name) {
                        entry.groups = unread.clone().collect();
                        entry.groups_complete = deletion.groups.is_some();
                    }
                }
                _ => {}
            }
        }
    }
    cost
}

/// Returns the cost of the plan for `request`, which changes the running cluster.
pub(crate) fn of_admin(plan: &AdminPlan, request: &AdminRequest) -> StepCost {
    let limits = PendingLimit::of(request, true);
    // A limit that no record has reached yet deletes records all the same.
    if limits.iter().any(PendingLimit::deletes_records) {
        return StepCost { loss: plan.loss.clone(), ..StepCost::of_limits(limits) };
    }
    StepCost {
        class: plan.class(),
        claim: LossEvidence::of_admin(plan).claim(),
        needs_phrase: PlanReview::of_admin(plan).confirmation("").shown != Phrase::Yes,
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
        // Prefer the log end from the files, which was read with the sizes. `recount_limits` counts later records as
        // new.
        let end = self.end.or(leader.map(|leader| leader.log.end))?;
        let bytes: u64 = self.segments.iter().map(|segment| segment.bytes).sum();
        let over = max_bytes.map_or(0, |max| bytes.saturating_sub(max));
        let by_size = if over == 0 { self.start } else { offset_after(&self.segments, over).unwrap_or(end) };
        Some(PartitionDeletion {
            // The checkpoint of a running broker can be a minute old.
            start: leader.map_or(self.start, |leader| leader.log.start.max(self.start)),
            likely: self.new_start,
            at_most: self.new_start.max(by_size),
            end: CountedEnd { offset: end, may_lag: leader.is_none() && !self.is_only_replica },
            epoch_start: leader.and_then(|leader| leader.epoch_start),
        })
    }
}

/// What a partition's leader reports about its log.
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
        let excess = self.log.excess(max_bytes);
        let shared = segments.get(segments.partition_point(|segment| segment.base_offset < start)..);
        let bound = shared.and_then(|segments| offset_after(segments, excess)).map_or(end, |offset| offset.min(end));
        let by_size = if excess == 0 { start } else { bound };
        let average = Offset(start.0.saturating_add_unsigned(self.log.records_in(excess)));
        PartitionDeletion {
            start,
            likely: first_kept.max(average.min(by_size)),
            at_most: first_kept.max(by_size),
            end: CountedEnd { offset: end, may_lag: false },
            epoch_start: self.epoch_start,
        }
    }
}

/// Returns the cost of `limits` as the outline shows it.
pub(super) fn bound_of_limits(context: &Context, host: &Host, limits: Vec<PendingLimit>) -> StepCost {
    let (mut cost, deletions) = count_limits(context, host, limits, |deletion| deletion.at_most);
    if cost.lost().any(|entry| entry.count.number().is_some()) {
        let partitions: Vec<TopicPartition> = deletions.keys().cloned().collect();
        let (commits, source) = group_commits_of(context, host, &partitions);
        cost.loss.name_groups(&commits, source != CommitSource::Partial, |_| None);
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
        && let Some(asked) = of_host::ask(context, host, async |client| group_commits(client, partitions).await.ok())
    {
        let source = if asked.unread.is_empty() { CommitSource::Cluster } else { CommitSource::Partial };
        return (asked, source);
    }
    commits_within(context, host, partitions, CommitReach::Recent)
}

/// Returns the cost of `limits` now, with the records that were written since the `shown` log ends.
pub(crate) fn recount_limits(
    context: &Context,
    host: &Host,
    limits: Vec<PendingLimit>,
    shown: &BTreeMap<TopicPartition, CountedEnd>,
) -> StepCost {
    let (mut cost, deletions) = count_limits(context, host, limits, |deletion| deletion.likely);
    for (partition, deletion) in deletions {
        let Some(then) = shown.get(&partition) else { continue };
        // A stopped replica may have lacked records that its leader had. Those are older than the current epoch.
        let first_new = match deletion.epoch_start {
            Some(epoch_start) if then.may_lag => epoch_start.max(then.offset),
            _ => then.offset,
        };
        *cost.written.entry(partition.topic).or_default() += span(first_new, deletion.end.offset);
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
    let entry = |partition: &str, range| LossEntry::everywhere(partition, range, RecordState::Valid);
    let mut cost = StepCost::of_limits(limits);
    let mut all = BTreeMap::new();
    for limit in cost.limits.iter().filter(|limit| limit.deletes_records()) {
        let Some(deletions) = deletions(context, host, limit) else {
            cost.loss.merge([entry(&format!("{}-*", limit.topic), (None, None))]);
            cost.loss.unchecked.insert(Unchecked::OtherPartitions);
            continue;
        };
        let losing = deletions.iter().filter(|(_, deletion)| deletion.start < new_start(deletion));
        let range = |deletion: &PartitionDeletion| (Some(deletion.start), Some(new_start(deletion)));
        cost.loss.merge(losing.map(|(name, deletion)| entry(&name.to_string(), range(deletion))));
        all.extend(deletions);
    }
    (cost, all)
}

/// Returns `None` unless each partition of the topic has a leader that answers, or a replica on this host.
fn deletions(
    context: &Context,
    host: &Host,
    limit: &PendingLimit,
) -> Option<BTreeMap<TopicPartition, PartitionDeletion>> {
    let answer = of_host::ask(context, host, async |client| {
        let metadata = client.metadata(Some(std::slice::from_ref(&limit.topic))).await.ok()?;
        let since = limit.value("retention.ms").filter(|ms| *ms >= 0).map(|ms| context.now.0.saturating_sub(ms).max(0));
        let mut leaders = BTreeMap::new();
        for (broker, partitions) in metadata.by_leader() {
            leaders.extend(ask_leader(client, &metadata, broker, &partitions, since).await?);
        }
        Some((metadata.partitions.into_keys().collect::<Vec<_>>(), leaders))
    });
    let (partitions, leaders) = match answer {
        Some((partitions, leaders)) if !partitions.is_empty() => (partitions, leaders),
        _ => {
            let numbered = host.all_topics().image.as_ref()?.topic(&limit.topic)?.partitions.numbered();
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
    let extent = Extent::Cleanup(&[], limit.what_if(), EndNeed::Now);
    let Ok(read) = read_logs(context, host, (Some(partitions), None), extent, &|| true).map(|logs| logs.host) else {
        return BTreeMap::new();
    };
    let before = read.judge(WhatIf::default(), &WhatIfScope::Host);
    let after = read.judge(limit.what_if(), &WhatIfScope::Host);
    let mut logs = BTreeMap::new();
    for ((log, before), after) in read.logs.iter().zip(before).zip(after) {
        // The copy that a move is making is not the log that Kafka serves.
        if log.facts.dir_name == log.facts.topic_partition.to_string() {
            // A check that reads no batch takes the active segment to be empty. A running broker is asked instead.
            let end = match (host.skips_batches(), host.broker_state.is_down()) {
                (false, _) => log.facts.log_end_offset,
                (true, true) => read_log_end(host.disk(), &log.facts).or(log.facts.log_end_offset),
                (true, false) => None,
            };
            let local = LocalLog {
                segments: log.facts.segments.iter().skip(before.deleted()).copied().collect(),
                start: before.log_start_offset,
                new_start: after.log_start_offset,
                end,
                is_only_replica: log.placement.is_some_and(|placement| placement.replicas == 1),
            };
            logs.insert(log.facts.topic_partition.clone(), local);
        }
    }
    logs
}

async fn ask_leader(
    client: &Client,
    metadata: &ClusterMetadata,
    broker: i32,
    partitions: &[TopicPartition],
    since: Option<i64>,
) -> Option<Vec<(TopicPartition, LeaderRange)>> {
    let logs = leader_logs(client, broker, partitions, since, false).await.ok()?;
    let previous_epoch = |partition: &TopicPartition| {
        let epoch = metadata.partitions.get(partition)?.leader_epoch.filter(|epoch| epoch.0 > 0)?;
        Some(EpochRequest { partition: partition.clone(), epoch: LeaderEpoch(epoch.0 - 1) })
    };
    let questions: Vec<EpochRequest> = partitions.iter().filter_map(previous_epoch).collect();
    let epoch_ends = client.epoch_ends(broker, &questions).await.unwrap_or_default();
    let leader = |partition: &TopicPartition| {
        let epoch_start = epoch_ends.get(partition).and_then(|answer| answer.ok()?.end);
        Some((partition.clone(), LeaderRange { broker, log: *logs.get(partition)?, epoch_start }))
    };
    partitions.iter().map(leader).collect()
}

/// Returns the base offset of the first segment that has at least `bytes` before it.
fn offset_after(segments: &[SegmentFacts], bytes: u64) -> Option<Offset> {
    let mut before = 0;
    for segment in segments {
        if before >= bytes {
            return Some(segment.base_offset);
        }
        before += segment.bytes;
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
