//! Draws up the *loss account* of a stopped broker: the ranges of records that are lost or will be deleted, with the
//! cause of each and whether another broker has a copy. It holds for a start now, or for a start after a plan.
//!
//! The check before a start bases its verdict on the account, and the review of a plan shows it. A `scan` is a recovery
//! plan that only predicts what Kafka would do. The running cluster supplies where the replicas will truncate to their
//! leaders, and what the groups have committed. A cleanup's account also names the transactions that it would split.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::timeout;

use super::accept::Acceptances;
use crate::client::OffsetSpec;
use crate::disk::release_free_memory;
use crate::engine::{
    CommitReadExtent, JobOutcome, JobState, PlanStore, PrescanFolders, ReplicaOnDisk, TxnIndexCheck, check_txn_indexes,
    damaged_partitions, list_jobs, read_follower_logs, read_split_transaction,
};
use crate::format::file_name::DirName;
use crate::host::Host;
use crate::host::cluster::ClusterEvidence;
use crate::log::{Finding, FindingCode, Severity};
use crate::mirror::GROUPS_TOPIC;
use crate::ops::Context;
use crate::ops::admin::unread_records::group_commits;
use crate::ops::cluster::missing::MissingRecords;
use crate::ops::cluster::missing::replicas::missing_replicas;
use crate::ops::cluster::transactions;
use crate::ops::cluster::truncations::is_stray;
use crate::ops::retention::host_logs::{Extent, read_logs};
use crate::ops::retention::{HostLogs, RetentionDoubt};
use crate::plan::cleanup::GroupCommits;
use crate::plan::loss::{
    AcceptedKind, Count, LossAccount, LossCause, LossEntry, LossOutlook, OtherCopies, RecordState, ReplicaHolders,
    Unchecked, is_dense, plan_explains_short_log, signs_of_lost_writes,
};
use crate::plan::preflight::{Problem, StartupFacts};
use crate::plan::retention::{LogFacts, WhatIf, WhatIfScope};
use crate::plan::{FollowerLog, PartitionPlan, PlanKind, RecoveryPlan, TruncationCause, TruncationForecast, Verdict};
use crate::terms::{Offset, TopicPartition};

/// The topic in which share groups keep their positions.
const SHARE_STATE_TOPIC: &str = "__share_group_state";

/// How many of the last jobs are searched for what krescue itself has changed.
const MAX_JOBS: usize = 16;

const ASK_TIMEOUT: Duration = Duration::from_secs(10);

/// The most bytes of batches that are read to find the transactions that one plan splits. Beyond that, the account says
/// that it did not check.
const MAX_TRANSACTION_BYTES: u64 = 16 << 20;

/// How much an account may read beyond the plan and the facts that it is given.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AccountEffort {
    /// It reads nothing, so retention stays unknown.
    NoReads,
    /// It also reads the ends of the indexes, and asks a cluster that has answered.
    Full,
}

/// What the account of a plan needs from the log dirs.
pub(crate) struct DiskReading {
    pub(crate) inventory: Inventory,
    /// The partitions according to the files alone, if they were read already.
    pub(crate) logs: Option<HostLogs>,
}

impl DiskReading {
    pub(crate) fn read(context: &Context, host: &Host, plan: &RecoveryPlan) -> Self {
        let facts = host.startup_facts();
        let lost = (plan.act == PlanKind::Recover && host.broker_state.is_down())
            .then(|| MissingRecords::beyond_recovery(context, host, &facts, plan));
        let mut inventory = Inventory::take_from_facts(host, facts);
        inventory.missing.extend(lost.into_iter().flatten());
        Self { inventory, logs: None }
    }

    /// Returns the account that holds once `plan` is applied and the broker has started.
    pub(crate) fn account_after(self, context: &Context, host: &Host, plan: &RecoveryPlan) -> LossAccount {
        let builder = AccountBuilder { context, host, inventory: self.inventory };
        let (mut account, _) = builder.build(plan, LossOutlook::AfterPlan, AccountEffort::Full, self.logs);
        if plan.act == PlanKind::CleanUp {
            account.merge(builder.truncations_after_cleanup(plan).unwrap_or_default());
            name_split_transactions(host, plan, &mut account);
        }
        if account.deleted_by_plan().next().is_some() {
            builder.add_groups(&mut account, plan);
        } else {
            builder.add_groups_if_cheap(&mut account, plan);
        }
        account
    }
}

pub(crate) struct AccountBuilder<'a> {
    pub(crate) context: &'a Context,
    pub(crate) host: &'a Host,
    pub(crate) inventory: Inventory,
}

impl<'a> AccountBuilder<'a> {
    pub(crate) fn new(context: &'a Context, host: &'a Host, facts: &StartupFacts) -> Self {
        Self { context, host, inventory: Inventory::from_facts(host, facts) }
    }

    /// Returns the account of a start now, with the consumer groups that notice its losses.
    pub(super) fn account_with_groups(&self, scan: &RecoveryPlan) -> LossAccount {
        let (mut account, _) = self.build(scan, LossOutlook::StartNow, AccountEffort::Full, None);
        self.add_groups(&mut account, scan);
        account
    }

    /// Returns the account of a start now, and the check of the indexes that Kafka would trust after it.
    pub(crate) fn account_of_start(&self, scan: &RecoveryPlan, effort: AccountEffort) -> (LossAccount, TxnIndexCheck) {
        let (account, mut problems) = self.build(scan, LossOutlook::StartNow, effort, None);
        // Kafka creates this topic for the first transactional producer.
        let image = self.host.topics().image.as_ref();
        let has_transactions = image.is_none_or(|image| image.topic(transactions::STATE_TOPIC).is_some());
        let disk = self.host.disk();
        let state_dir = self.host.usable_state_dir(self.context);
        let txn_check = match effort {
            AccountEffort::Full => check_txn_indexes(disk, scan, state_dir, has_transactions, self.applied_plans()),
            AccountEffort::NoReads => TxnIndexCheck::from_earlier_checks(disk, scan, state_dir),
        };
        problems.extend(txn_check.problems);
        // The scan has its own read errors, and repeats the warnings of an earlier verification.
        let mut reported = BTreeSet::new();
        for log in scan.partitions() {
            let serious = log.findings.iter().filter(|finding| finding.severity > Severity::Routine);
            reported.extend(serious.map(|finding| (Some(log.dir_name.clone()), finding.code)));
        }
        problems.retain(|problem| {
            problem.finding.severity == Severity::Loss
                || !reported.contains(&(problem.partition.clone(), problem.finding.code))
        });
        (account, TxnIndexCheck { problems, ..txn_check })
    }

    /// Returns the account without the consumer groups, and the problems of the time indexes that it has read.
    /// `host_logs` has the partitions' segments and retention settings, if the caller has read those already.
    ///
    /// Each open question is listed in `unchecked`, so that an empty account is not taken for "no loss". `Batches`
    /// means that some batches that startup reads were not read, `LostWrites` that any log may lack its newest records
    /// without a trace, and `Leader` that it is unknown where the replicas will truncate.
    fn build(
        &self,
        plan: &RecoveryPlan,
        outlook: LossOutlook,
        effort: AccountEffort,
        host_logs: Option<HostLogs>,
    ) -> (LossAccount, Vec<Problem>) {
        let mut account = LossAccount::of_plan(plan, outlook, &self.host.holders_lookup());
        if !self.host.log_dir_errors.is_empty() {
            account.unchecked.insert(Unchecked::Batches);
        }
        if !account.unchecked.contains(&Unchecked::Batches) {
            account.unchecked.extend(unchecked_by_scan(plan));
        }
        if self.jobs_explain_short_logs(plan) == Some(true) {
            account.unchecked.remove(&Unchecked::LostWrites);
        }
        if self.has_lost_cache(plan) {
            account.unchecked.insert(Unchecked::LostWrites);
        }
        account.merge(self.inventory.missing.iter().cloned());
        if !self.inventory.replicated.is_empty() {
            account.unchecked.insert(Unchecked::Leader);
        }
        if effort == AccountEffort::NoReads {
            account.unchecked.insert(Unchecked::Retention);
            return (account, Vec::new());
        }
        let (entries, is_complete) = follower_losses(self.host, plan, &self.inventory.replicated).unwrap_or_default();
        account.merge(entries);
        if is_complete {
            account.unchecked.remove(&Unchecked::Leader);
        }
        // Read all partitions, without brokers' answers (the two `None`s), and never cancel (`|| true`).
        let extent = Extent::NextPass(Some(plan));
        let read_now = || read_logs(self.context, self.host, None, None, extent, &|| true);
        let Ok(host_logs) = host_logs.map_or_else(read_now, Ok) else {
            account.unchecked.insert(Unchecked::Retention);
            return (account, Vec::new());
        };
        add_retention(&mut account, plan, &host_logs);
        (account, host_logs.host.logs.iter().flat_map(|log| age_problems(&log.facts)).collect())
    }

    /// Adds the consumer groups for a check or a lossless plan, unless their commits take long to read.
    pub(crate) fn add_groups_if_cheap(&self, account: &mut LossAccount, plan: &RecoveryPlan) {
        if !account.entries.is_empty() && CommitReadExtent::is_cheap(self.host.disk(), &self.host.log_dirs) {
            self.add_groups(account, plan);
        } else {
            account.add_affected_groups(&GroupCommits::skipped(), false, |_| None);
        }
    }

    /// Checks whether the files of the `prescan` service show a reboot or a remount since the broker's unclean stop.
    /// Either can have lost writes in the page cache.
    fn has_lost_cache(&self, plan: &RecoveryPlan) -> bool {
        let mut unclean = plan.log_dirs.iter().filter(|dir| !dir.was_closed_by_kafka(plan.kafka_version));
        plan.act == PlanKind::Recover
            && !self.host.broker_state.is_running()
            && self.context.state_path().is_some_and(|state_dir| {
                unclean.any(|dir| PrescanFolders::find(state_dir, &dir.path).show_lost_cache(&dir.path))
            })
    }

    /// Returns the plans of the last finished jobs, newest first. Each is read only when it is needed.
    fn applied_plans(&self) -> impl Iterator<Item = RecoveryPlan> {
        self.context.settings.state_dir.iter().flat_map(|state_dir| {
            let store = PlanStore::new(&state_dir.value);
            let mut jobs = list_jobs(&state_dir.value).unwrap_or_default();
            jobs.retain(|job| matches!(job.state, JobState::Ended(JobOutcome::Done | JobOutcome::DoneButLeft { .. })));
            jobs.into_iter().rev().take(MAX_JOBS).filter_map(move |job| store.read(&job.spec.plan).ok())
        })
    }

    /// Checks whether krescue's own jobs explain every partition that looks as if a power cut had lost its last writes.
    /// A truncation leaves such a short log too. Only jobs that suspected no lost writes before they ran count.
    fn jobs_explain_short_logs(&self, plan: &RecoveryPlan) -> Option<bool> {
        let mut short_logs: Vec<_> = signs_of_lost_writes(plan).collect();
        if short_logs.is_empty() {
            return None;
        }
        let state_dir = &self.context.settings.state_dir.as_ref()?.value;
        let store = PlanStore::new(state_dir);
        let jobs = list_jobs(state_dir).ok()?.into_iter().rev();
        let mut applied_plans = jobs.take(MAX_JOBS).filter_map(|job| {
            let hash = &job.spec.plan;
            let loss = store.saved_loss(hash).or_else(|| Some(store.loss_of(&store.find(hash).ok()?)))?;
            if loss.unchecked.contains(&Unchecked::LostWrites) { None } else { store.read(hash).ok() }
        });
        Some(applied_plans.any(|applied| {
            for dir in applied.log_dirs.iter().filter(|dir| self.host.log_dirs.contains(&dir.path)) {
                short_logs.retain(|log| !plan_explains_short_log(dir, log));
            }
            short_logs.is_empty()
        }))
    }

    /// Returns what the next startup truncates in the partitions that are known to be damaged, if `cleanup` does not
    /// delete that damage and the leader has no copy of the records. It scans no segment.
    fn truncations_after_cleanup(&self, cleanup: &RecoveryPlan) -> Option<Vec<LossEntry>> {
        let mut spec = self.host.structure_spec(self.context);
        let mut damaged = damaged_partitions(spec.damage_state_dir.as_ref()?);
        for dropped in cleanup.partitions().filter(|log| log.drops_replica()) {
            damaged.retain(|partition| Some(partition) != dropped.topic_partition.as_ref());
        }
        if damaged.is_empty() {
            return None;
        }
        spec.selection = Some(damaged);
        let listing = self.host.start_plan(spec).ok()?.join().ok()?.plan;
        let loss = LossAccount::of_plan(&listing, LossOutlook::StartNow, &self.host.holders_lookup());
        let log_starts = offsets_by_partition(cleanup, |log| log.log_start_offset);
        let cluster = self.host.cluster();
        let copied = listing
            .partitions()
            .filter(|log| cluster.and_then(|cluster| leader_has_cut_records(log, &loss, cluster)) == Some(true));
        let copied: BTreeSet<_> = copied.map(|log| &log.dir_name).collect();
        let cuts = loss.of_cause(LossCause::StartupRecovery).filter(|entry| !copied.contains(&entry.partition));
        let remaining = cuts.filter(|cut| cut.first_offset >= log_starts.get(&*cut.partition).copied());
        Some(remaining.cloned().collect())
    }

    /// Adds the consumer groups that notice the losses. It reads no commit for records that have a proved copy, or for
    /// retention alone, which is due at most startups.
    fn add_groups(&self, account: &mut LossAccount, plan: &RecoveryPlan) {
        let is_noticed =
            |entry: &LossEntry| entry.cause != LossCause::StartupRetention && entry.other_copies != OtherCopies::Proved;
        let (commits, is_complete) = if account.entries.iter().any(is_noticed) {
            // A truncation deletes the end of a log, where the groups are that were consuming.
            let needs_all = account.deleted_by_plan().next().is_some() && plan.act != PlanKind::Truncate;
            self.commits(account, if needs_all { CommitReadExtent::All } else { CommitReadExtent::Recent })
        } else {
            (GroupCommits::skipped(), false)
        };
        let leader_ends = leader_ends(self.host, account, &commits);
        let ends = offsets_by_partition(plan, |log| log.log_end_offset);
        let end_of = |name: &str| leader_ends.get(name).or(ends.get(name)).copied();
        account.add_affected_groups(&commits, is_complete, end_of);
    }

    /// Returns the commits of the consumer groups in the partitions of `account`, and whether those are all.
    fn commits(&self, account: &LossAccount, reach: CommitReadExtent) -> (GroupCommits, bool) {
        let names = account.entries.iter().map(|entry| DirName::parse(&entry.partition));
        let partitions: BTreeSet<_> = names.filter_map(|name| name.partition().cloned()).collect();
        let (commits, source) = group_commits_within(self.context, self.host, &Vec::from_iter(partitions), reach);
        let is_damaged = |entry: &LossEntry| {
            let name = DirName::parse(&entry.partition);
            entry.is_data_loss() && name.partition().is_some_and(|partition| partition.topic == GROUPS_TOPIC)
        };
        let is_complete = match source {
            CommitSource::Cluster => true,
            CommitSource::OnlyBroker => !account.entries.iter().any(is_damaged),
            CommitSource::Partial => false,
        };
        (commits, is_complete)
    }
}

/// Checks whether startup truncates `log` only in the segments that it recovers, and the leader has all records that
/// are known to be there. Without a scan the log end is unknown, so `end` is the highest offset that the files show.
pub(crate) fn leader_has_cut_records(
    log: &PartitionPlan,
    loss: &LossAccount,
    cluster: &ClusterEvidence,
) -> Option<bool> {
    let proof = cluster.copy_proof(log.topic_partition.as_ref()?)?;
    let cuts = loss.entries.iter().filter(|entry| {
        entry.partition == log.dir_name && (entry.cause == LossCause::StartupRecovery || entry.last_offset.is_none())
    });
    let first = cuts.clone().map(|cut| cut.first_offset).min()??;
    let last = cuts.filter_map(|cut| cut.last_offset).max().unwrap_or(first);
    let unflushed = log.segments.iter().find(|segment| segment.scanned).or(log.segments.last())?;
    let end = last.plus(1).max(log.segments.last()?.base_offset).max(log.high_watermark.unwrap_or_default());
    Some(first >= unflushed.base_offset && proof.covers(end))
}

/// Adds what retention deletes soon after the startup: first the expired segments, and then the valid ones from the
/// first segment that a wrong index makes look expired (`too_young`).
fn add_retention(account: &mut LossAccount, plan: &RecoveryPlan, host_logs: &HostLogs) {
    if host_logs.uncertain_topics.values().any(|reason| *reason == RetentionDoubt::PolicyUnknown) {
        account.unchecked.insert(Unchecked::Retention);
    }
    let starts = offsets_by_partition(plan, |log| log.log_start_offset);
    let outcomes = host_logs.host.judge(WhatIf::default(), &WhatIfScope::Host);
    // A `Mend` plan repairs single files, such as indexes.
    let repairs = plan.partitions().filter(|_| plan.act == PlanKind::Mend);
    let rebuilt: BTreeSet<_> =
        repairs.flat_map(|log| log.steps.iter().map(|step| (&log.dir_name, Some(&step.file)))).collect();
    let mut entries = Vec::new();
    for (log, outcome) in host_logs.host.logs.iter().zip(outcomes) {
        let facts = &log.facts;
        if facts.findings.iter().any(|finding| finding.code == FindingCode::Unreadable) {
            account.unchecked.insert(Unchecked::Retention);
        }
        let planned_start = starts.get(facts.dir_name.as_str()).copied().unwrap_or_default();
        let first = facts.log_start_offset.max(planned_start);
        let too_young =
            || facts.findings.iter().filter(|finding| is_wrong_age(finding) && finding.severity == Severity::Loss);
        // Retention stops at the first segment whose index the plan rebuilds.
        let first_rebuilt = too_young().find(|finding| rebuilt.contains(&(&facts.dir_name, finding.file.as_ref())));
        let new_start = outcome.log_start_offset;
        let end = first_rebuilt.and_then(|finding| finding.offset).map_or(new_start, |offset| offset.min(new_start));
        let expired_end = too_young().find_map(|finding| finding.offset).map_or(end, |offset| offset.min(end));
        // A plan that raises the log start deletes the segments below it. Otherwise retention does.
        let start = if planned_start > facts.log_start_offset { planned_start } else { Offset(i64::MIN) };
        let parts = [(start..expired_end, RecordState::Expired), (start.max(expired_end)..end, RecordState::Valid)];
        for (bases, state) in parts {
            let first = first.max(bases.start);
            let inside = facts.segments.iter().filter(|segment| bases.contains(&segment.base_offset));
            entries.extend((first < bases.end).then(|| LossEntry {
                bytes: inside.map(|segment| segment.bytes).sum(),
                other_copies: OtherCopies::None,
                ..LossEntry::new(&facts.dir_name, (Some(first), Some(bases.end)), LossCause::StartupRetention, state)
            }));
        }
    }
    account.merge(entries);
}

/// Checks whether a finding of a retention reading says that the segment at its offset is younger than Kafka thinks.
fn is_wrong_age(finding: &Finding) -> bool {
    finding.code == FindingCode::IndexCorrupt && finding.offset.is_some()
}

/// Returns a problem for each segment whose age is wrong, or could not be read.
fn age_problems(log: &LogFacts) -> impl Iterator<Item = Problem> {
    let findings =
        log.findings.iter().filter(|finding| is_wrong_age(finding) || finding.code == FindingCode::Unreadable);
    findings.map(|finding| Problem::from_finding(finding, Some(&log.log_dir)).partition(&log.dir_name))
}

/// How complete the known commits of the consumer groups are.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CommitSource {
    /// Every coordinator has answered.
    Cluster,
    /// They are from the disk of the cluster's only broker.
    OnlyBroker,
    Partial,
}

/// Returns what the consumer groups have committed in `partitions`, according to the cluster and to this host's disk.
/// It reads from the disk as far as `reach` says.
pub(crate) fn group_commits_within(
    context: &Context,
    host: &Host,
    partitions: &[TopicPartition],
    reach: CommitReadExtent,
) -> (GroupCommits, CommitSource) {
    let (mut commits, source) = read_consumer_commits(context, host, partitions, reach);
    if let Some(text) = unknown_share_groups(host)
        && source != CommitSource::Cluster
    {
        commits.unread.push(text);
        return (commits, CommitSource::Partial);
    }
    (commits, source)
}

/// Returns a phrase about share groups, if the cluster has had any.
pub(crate) fn unknown_share_groups(host: &Host) -> Option<String> {
    let topic = host.topics().image.as_ref()?.topic(SHARE_STATE_TOPIC);
    topic.map(|_| "the positions of share groups are unknown".to_owned())
}

/// Works like [`group_commits_within`], but the disk's commits can be complete without the share groups.
pub(crate) fn read_consumer_commits(
    context: &Context,
    host: &Host,
    partitions: &[TopicPartition],
    reach: CommitReadExtent,
) -> (GroupCommits, CommitSource) {
    let answer = match ask_cluster_commits(host, partitions) {
        Some(answer) if answer.unread.is_empty() => return (answer, CommitSource::Cluster),
        answer => answer.unwrap_or_default(),
    };
    let mut commits = host.commit_reader(context, host.broker_state.is_down().then_some(reach))();
    for (partition, groups) in answer.committed {
        commits.committed.entry(partition).or_default().extend(groups);
    }
    // Another broker can have newer commits than this host's replicas, or all of them.
    if host.is_only_broker() && commits.gaps_text().is_none() {
        (commits, CommitSource::OnlyBroker)
    } else {
        (commits, CommitSource::Partial)
    }
}

/// Returns what a scan leaves unchecked although it has read all that startup reads, such as flushed batches.
fn unchecked_by_scan(plan: &RecoveryPlan) -> BTreeSet<Unchecked> {
    let mut unchecked = BTreeSet::new();
    for dir in &plan.log_dirs {
        let logs = dir.partitions.iter().filter(|log| {
            let name = DirName::parse(&log.dir_name);
            matches!(name, DirName::Normal(_)) && !name.is_cluster_metadata()
        });
        for log in logs {
            if log.segments.iter().any(|segment| segment.bytes > 0 && segment.valid_bytes.is_none()) {
                unchecked.insert(Unchecked::FlushedBatches);
            }
            if log.high_watermark.is_none() && !dir.was_closed_by_kafka(plan.kafka_version) {
                unchecked.insert(Unchecked::LogEnds);
            }
        }
    }
    unchecked
}

fn offsets_by_partition(plan: &RecoveryPlan, offset: fn(&PartitionPlan) -> Option<Offset>) -> HashMap<&str, Offset> {
    plan.partitions().filter_map(|log| Some((log.dir_name.as_str(), offset(log)?))).collect()
}

/// What the account needs from the listings of the log dirs. It is small, so that the listings can be freed.
pub(crate) struct Inventory {
    /// The segments and the partitions that are not on disk.
    pub(super) missing: Vec<LossEntry>,
    /// The partitions on disk that may have other replicas.
    replicated: Vec<TopicPartition>,
}

impl Inventory {
    pub(crate) fn from_facts(host: &Host, facts: &StartupFacts) -> Self {
        let holders = host.holders_lookup();
        let partitions = facts.logs().filter_map(|(_, log)| log.current_partition());
        let replicated = partitions.filter(|partition| !holders(partition).is_sole_replica());
        Self { missing: missing_files(host, facts, &holders), replicated: replicated.cloned().collect() }
    }

    /// Frees `facts` afterwards, so that a large broker's listing is not in memory during the next stage.
    pub(crate) fn take_from_facts(host: &Host, facts: Arc<StartupFacts>) -> Self {
        let inventory = Self::from_facts(host, &facts);
        drop(facts);
        release_free_memory();
        inventory
    }
}

/// Returns the losses that the listings alone show: emptied segments, gaps, and replicas that are not on disk.
fn missing_files(
    host: &Host,
    facts: &StartupFacts,
    holders: &dyn Fn(&TopicPartition) -> ReplicaHolders,
) -> Vec<LossEntry> {
    let accepted = Acceptances::read(host, facts);
    let missing = |name: &str, partition, range| LossEntry {
        other_copies: holders(partition).copies_of_range(),
        ..LossEntry::new(name, range, LossCause::AlreadyLost, RecordState::Missing)
    };
    let mut entries = Vec::new();
    for (_, log) in facts.logs() {
        let Some(partition) = log.current_partition() else { continue };
        let name = &log.dir_name;
        entries.extend(log.emptied_segments().into_iter().map(|(base, end)| LossEntry {
            accepted: accepted.covers(AcceptedKind::Segment, name, base),
            ..missing(name, partition, (Some(base), Some(end)))
        }));
        entries.extend(log.gaps.gaps.iter().map(|gap| missing(name, partition, (Some(gap.from), Some(gap.to)))));
    }
    // An emptied segment is also a gap.
    entries.dedup_by(|a, b| (&a.partition, a.first_offset) == (&b.partition, b.first_offset));
    for replica in missing_replicas(host, facts).iter().filter(|replica| replica.counts_as_loss(host)) {
        let name = replica.partition.to_string();
        entries.push(LossEntry {
            accepted: accepted.covers(AcceptedKind::Partition, &name, Offset::ZERO),
            ..missing(&name, &replica.partition, (Some(Offset::ZERO), None))
        });
    }
    entries
}

/// Returns what the replicas of `partitions` truncate when they follow their leaders after `plan`, and whether that is
/// known for all of them. Returns `None` unless the cluster has answered the inspection and the broker is stopped.
fn follower_losses(host: &Host, plan: &RecoveryPlan, partitions: &[TopicPartition]) -> Option<(Vec<LossEntry>, bool)> {
    let cluster = host.cluster()?;
    let node_id = host.node_id()?;
    if !host.broker_state.is_down() {
        return None;
    }
    let planned: HashMap<&str, _> = plan.partitions().map(|log| (log.dir_name.as_str(), log)).collect();
    let plan_of = |partition: &TopicPartition| planned.get(&*partition.to_string()).copied();
    let mut on_disk = read_follower_logs(host.disk(), &host.log_dirs);
    let mut entries = Vec::new();
    let mut unanswered = partitions.len();
    for partition in partitions {
        let (Some(state), Some(local)) = (cluster.metadata.partitions.get(partition), on_disk.remove(partition)) else {
            continue;
        };
        if state.replicas == [node_id] || is_stray(&cluster.metadata, node_id, partition, &local) {
            unanswered -= 1;
        } else if let Some(compared) = cluster.comparisons.get(partition)
            && let Some(log) = log_after_startup(local, plan_of(partition))
        {
            unanswered -= 1;
            entries.extend(truncation_loss(partition, &compared.forecast(log), plan_of(partition)));
        }
    }
    Some((entries, unanswered == 0))
}

/// Returns the commits of all groups in `partitions`, or `None` if the cluster does not answer.
pub(crate) fn ask_cluster_commits(host: &Host, partitions: &[TopicPartition]) -> Option<GroupCommits> {
    let cluster = host.cluster()?;
    let ask = || {
        let asked =
            cluster.query_again(|client| async move { timeout(ASK_TIMEOUT, group_commits(&client, partitions)).await });
        asked?.ok()?.ok()
    };
    // The first answer is cached, and serves each later question about the same partitions.
    let (asked_partitions, cached) = cluster.commits.get_or_init(|| (partitions.iter().cloned().collect(), ask()));
    if partitions.iter().all(|partition| asked_partitions.contains(partition)) { cached.clone() } else { ask() }
}

/// Returns the leader's log end offset of each partition that `account` truncates to its leader.
///
/// Clients have gone on since the inspection, so a leader is asked again if one of `commits` is after its end.
fn leader_ends(host: &Host, account: &LossAccount, commits: &GroupCommits) -> HashMap<String, Offset> {
    let mut ends = HashMap::new();
    let Some(cluster) = host.cluster() else { return ends };
    let truncated = account
        .of_cause(LossCause::StartupTruncation)
        .filter_map(|entry| cluster.comparisons.get_key_value(DirName::parse(&entry.partition).partition()?));
    let mut outdated: HashMap<i32, Vec<TopicPartition>> = HashMap::new();
    for (partition, compared) in truncated {
        let end = compared.leader_log.log_end;
        ends.insert(partition.to_string(), end);
        let mut committed = commits.committed.get(partition).into_iter().flatten();
        if committed.any(|(_, at)| *at > end)
            && let Some(copy) = cluster.leader_copies.get(partition)
        {
            outdated.entry(copy.leader).or_default().push(partition.clone());
        }
    }
    for (leader, partitions) in outdated {
        let answers = cluster.query_again(|client| async move {
            timeout(ASK_TIMEOUT, client.known_offsets(leader, OffsetSpec::LogEnd, &partitions)).await.ok()?.ok()
        });
        ends.extend(answers.flatten().into_iter().flatten().map(|(partition, end)| (partition.to_string(), end)));
    }
    ends
}

/// Returns the log with which a replica begins to fetch, or `None` if its files do not show its leader epochs.
fn log_after_startup(local: ReplicaOnDisk, plan: Option<&PartitionPlan>) -> Option<FollowerLog> {
    let mut log = local.log;
    let end = plan.and_then(|plan| plan.log_end_offset).unwrap_or(log.log_end);
    // Recovery reads the missing epochs from the batches.
    let lacks_epochs = local.needs_recovery && log.epochs.latest().is_none() && end > log.log_start;
    if lacks_epochs || end > log.log_end {
        return None;
    }
    let start = plan.and_then(|plan| plan.log_start_offset);
    log.log_start = start.unwrap_or(log.log_start).min(end);
    log.log_end = end;
    log.epochs.truncate_from_end(end);
    log.high_watermark = log.high_watermark.map(|at| at.min(end));
    Some(log)
}

/// Returns the loss of a follower that truncates to its leader as in `forecast`, or `None` if it does not truncate.
fn truncation_loss(
    partition: &TopicPartition,
    forecast: &TruncationForecast,
    plan: Option<&PartitionPlan>,
) -> Option<LossEntry> {
    let end = forecast.log_end;
    let records = if forecast.is_expired() { forecast.records } else { forecast.unexpired_records() };
    let first = Offset(end.0.saturating_sub_unsigned(records));
    // A producer that got no acknowledgement sends its records again, to the new leader.
    let may_be_resent = plan.and_then(|plan| plan.high_watermark).is_some_and(|watermark| watermark <= first);
    let may_have_copy = matches!(forecast.cause?, TruncationCause::HighWatermark) || may_be_resent;
    let state = if forecast.is_expired() { RecordState::Expired } else { RecordState::Valid };
    // Truncating to the high watermark does not show that the leader lacks the records. In the other cases, any replica
    // that has them truncates them too, so only a resend can leave a copy.
    let other_copies = if may_have_copy && !forecast.is_expired() { OtherCopies::Unknown } else { OtherCopies::None };
    let name = partition.to_string();
    let range = (Some(first), Some(end));
    let entry = LossEntry::new(&name, range, LossCause::StartupTruncation, state);
    // The offsets count the records only in a *dense* log, where every offset holds one.
    let is_exact = plan.is_some_and(|plan| plan.log_end_offset.is_some() && is_dense(plan));
    // The size of a part of a segment is unknown, so only a log that is deleted whole has one.
    let wholly_deleted = if state == RecordState::Expired { plan } else { None };
    Some(LossEntry {
        count: if is_exact { Count::Exact(records) } else { entry.count },
        bytes: wholly_deleted.map_or(0, |log| log.segments.iter().map(|segment| segment.bytes).sum()),
        other_copies,
        ..entry
    })
}

/// Names in each entry of valid records that `plan` deletes the oldest open transaction that begins before its end.
pub(crate) fn name_split_transactions(host: &Host, plan: &RecoveryPlan, account: &mut LossAccount) {
    let mut log_dirs = HashMap::new();
    for dir in &plan.log_dirs {
        let shortened = dir.partitions.iter().filter(|log| matches!(log.verdict, Verdict::Delete(_)));
        log_dirs.extend(shortened.map(|log| (&log.dir_name, &dir.path)));
    }
    let may_read_batches = host.broker_state.is_down() && !host.skips_batches();
    let mut budget = if may_read_batches { MAX_TRANSACTION_BYTES } else { 0 };
    for entry in &mut account.entries {
        if entry.cause != LossCause::Plan || entry.state != RecordState::Valid {
            continue;
        }
        let (Some(log_dir), Some(last)) = (log_dirs.get(&entry.partition), entry.last_offset) else { continue };
        let read = read_split_transaction(host.disk(), &log_dir.join(&entry.partition), last.plus(1), &mut budget);
        entry.split_transaction = read.as_ref().and_then(|read| read.oldest);
        if !read.is_some_and(|read| read.is_complete) {
            account.unchecked.insert(Unchecked::SplitTransactions);
        }
    }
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
            let entry = truncation_loss(&TopicPartition::new("orders", 0), &forecast, None).unwrap();
            (entry.state, entry.first_offset)
        };
        assert_eq!(entry(500), (RecordState::Expired, Some(Offset(0))));
        assert_eq!(entry(60), (RecordState::Valid, Some(Offset(60))));
    }
}
