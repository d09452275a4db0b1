//! Draws up the loss account of a stopped broker: for a start now, or for a start after a plan.

use std::collections::{BTreeSet, HashMap};

use crate::engine::{
    CommitReach, IndexCheck, JobOutcome, JobState, PlanStore, SavedFolders, check_txn_indexes, damaged_partitions,
    list_jobs,
};
use crate::format::file_name::DirName;
use crate::host::Host;
use crate::host::cluster::ClusterEvidence;
use crate::log::{Finding, FindingCode, Severity};
use crate::mirror::GROUPS_TOPIC;
use crate::ops::Context;
use crate::ops::cleanup::split_transactions::name_split_transactions;
use crate::ops::cluster::missing::MissingRecords;
use crate::ops::cluster::transactions;
use crate::ops::retention::extent::Extent;
use crate::ops::retention::host_logs::read_logs;
use crate::ops::retention::{HostLogs, Unsure};
use crate::plan::cleanup::GroupCommits;
use crate::plan::loss::{Cause, Copies, LossAccount, LossEntry, Outlook, RecordState, Unchecked, signs_of_lost_writes};
use crate::plan::preflight::Problem;
use crate::plan::retention::{LogFacts, WhatIf, WhatIfScope};
use crate::plan::{PartitionPlan, PlanKind, RecoveryPlan};
use crate::terms::{Offset, TopicPartition};

use super::cluster_losses::{self, Truncations};
use super::inventory::Inventory;

/// The topic in which share groups keep their positions.
const SHARE_STATE_TOPIC: &str = "__share_group_state";

/// How many of the last jobs are searched for what krescue itself has changed.
const MAX_JOBS: usize = 16;

/// How much an account may read beyond the plan and the facts that it is given.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effort {
    /// It reads nothing, so retention stays unknown.
    Given,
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
    pub(crate) fn of(context: &Context, host: &Host, plan: &RecoveryPlan) -> Self {
        let facts = host.startup();
        let lost = (plan.act == PlanKind::Recover && host.presence.is_down())
            .then(|| MissingRecords::beyond_recovery(context, host, &facts, plan));
        let mut inventory = Inventory::replacing(host, facts);
        inventory.missing.extend(lost.into_iter().flatten());
        Self { inventory, logs: None }
    }

    /// Returns the account that holds once `plan` is applied and the broker has started.
    pub(crate) fn account_after(self, context: &Context, host: &Host, plan: &RecoveryPlan) -> LossAccount {
        let books = Books { context, host, inventory: self.inventory };
        let (mut account, _) = books.account_with(Some(plan), Outlook::AfterPlan, Effort::Full, self.logs);
        if plan.act == PlanKind::CleanUp {
            account.merge(books.cuts_after(plan).unwrap_or_default());
            name_split_transactions(host, plan, &mut account);
        }
        if account.deleted_by_plan().next().is_some() {
            books.name_groups(&mut account, Some(plan));
        } else {
            books.name_groups_if_cheap(&mut account, plan);
        }
        account
    }
}

/// The sources of an account.
pub(crate) struct Books<'a> {
    pub(crate) context: &'a Context,
    pub(crate) host: &'a Host,
    pub(crate) inventory: Inventory,
}

impl Books<'_> {
    /// Returns the account, without the consumer groups. Without `plan`, no log dir could be read.
    pub(crate) fn account(&self, plan: Option<&RecoveryPlan>, outlook: Outlook, effort: Effort) -> LossAccount {
        self.account_with(plan, outlook, effort, None).0
    }

    /// Returns the account of a start now, and the check of the indexes that Kafka would trust after it.
    pub(crate) fn account_of_start(&self, scan: &RecoveryPlan, effort: Effort) -> (LossAccount, IndexCheck) {
        let (account, mut problems) = self.account_with(Some(scan), Outlook::StartNow, effort, None);
        // Kafka creates this topic for the first transactional producer.
        let image = self.host.topics().image.as_ref();
        let has_transactions = image.is_none_or(|image| image.topic(transactions::STATE_TOPIC).is_some());
        let disk = self.host.disk();
        let state_dir = self.host.usable_state_dir(self.context);
        let of_transactions = match effort {
            Effort::Full => check_txn_indexes(disk, scan, state_dir, has_transactions, self.applied_plans()),
            Effort::Given => IndexCheck::remembered(disk, scan, state_dir),
        };
        problems.extend(of_transactions.problems);
        // The scan has its own read errors, and repeats the warnings of an earlier verification.
        let mut known = BTreeSet::new();
        for log in scan.partitions() {
            let serious = log.findings.iter().filter(|finding| finding.severity > Severity::Routine);
            known.extend(serious.map(|finding| (Some(log.dir_name.clone()), finding.code)));
        }
        problems.retain(|problem| {
            problem.finding.severity == Severity::Loss
                || !known.contains(&(problem.partition.clone(), problem.finding.code))
        });
        (account, IndexCheck { problems, ..of_transactions })
    }

    /// Returns the account, and the problems of the time indexes that it has read.
    fn account_with(
        &self,
        plan: Option<&RecoveryPlan>,
        outlook: Outlook,
        effort: Effort,
        read: Option<HostLogs>,
    ) -> (LossAccount, Vec<Problem>) {
        let holders = self.host.holders();
        let mut account = plan.map_or_else(LossAccount::default, |plan| LossAccount::of_plan(plan, outlook, &holders));
        if plan.is_none() || !self.host.broken.is_empty() {
            account.unchecked.insert(Unchecked::Batches);
        }
        if let Some(plan) = plan
            && !account.unchecked.contains(&Unchecked::Batches)
        {
            account.unchecked.extend(limits_of_scan(plan));
        }
        if plan.and_then(|plan| self.jobs_explain_signs(plan)) == Some(true) {
            account.unchecked.remove(&Unchecked::LostWrites);
        }
        if plan.is_some_and(|plan| self.has_lost_cache(plan)) {
            account.unchecked.insert(Unchecked::LostWrites);
        }
        account.merge(self.inventory.missing.iter().cloned());
        let replicated: Vec<_> = self.inventory.replicated.iter().collect();
        if !replicated.is_empty() {
            account.unchecked.insert(Unchecked::Leader);
        }
        if effort == Effort::Given {
            account.unchecked.insert(Unchecked::Retention);
            return (account, Vec::new());
        }
        let Truncations { entries, is_complete, .. } = cluster_losses::truncations(self.host, plan, &replicated);
        account.merge(entries);
        if is_complete {
            account.unchecked.remove(&Unchecked::Leader);
        }
        let extent = Extent::NextPass(plan);
        let read_now = || read_logs(self.context, self.host, (None, None), extent, &|| true);
        let Ok(read) = read.map_or_else(read_now, Ok) else {
            account.unchecked.insert(Unchecked::Retention);
            return (account, Vec::new());
        };
        add_retention(&mut account, plan, &read);
        (account, read.host.logs.iter().flat_map(|log| age_problems(&log.facts)).collect())
    }

    /// Adds the consumer groups for a check or a lossless plan, unless their commits take long to read.
    pub(crate) fn name_groups_if_cheap(&self, account: &mut LossAccount, plan: &RecoveryPlan) {
        if !account.entries.is_empty() && CommitReach::is_cheap(self.host.disk(), &self.host.log_dirs) {
            self.name_groups(account, Some(plan));
        } else {
            account.name_groups(&GroupCommits::skipped(), false, |_| None);
        }
    }

    /// Checks whether `prescan` has noted a reboot that the broker did not stop for.
    fn has_lost_cache(&self, plan: &RecoveryPlan) -> bool {
        let state_dir = self.context.settings.state_dir.as_ref();
        let mut unclean = plan.log_dirs.iter().filter(|dir| !dir.was_closed_by_kafka(plan.kafka_version));
        plan.act == PlanKind::Recover
            && !self.host.presence.is_running()
            && state_dir.is_some_and(|state| {
                unclean.any(|dir| SavedFolders::find(&state.value, &dir.path).show_lost_cache(&dir.path))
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

    /// Checks whether each sign of lost writes was left by a job that saw none before it ran.
    fn jobs_explain_signs(&self, plan: &RecoveryPlan) -> Option<bool> {
        let mut signs: Vec<_> = signs_of_lost_writes(plan).collect();
        let state_dir = signs.first().and(self.context.settings.state_dir.as_ref());
        let store = PlanStore::new(&state_dir?.value);
        let jobs = list_jobs(&state_dir?.value).ok()?.into_iter().rev();
        let mut without_signs = jobs.take(MAX_JOBS).filter_map(|job| {
            let hash = &job.spec.plan;
            let loss = store.saved_loss(hash).or_else(|| Some(store.loss_of(&store.find(hash).ok()?)))?;
            (!loss.unchecked.contains(&Unchecked::LostWrites)).then(|| store.read(hash).ok())?
        });
        Some(without_signs.any(|then| {
            for dir in then.log_dirs.iter().filter(|dir| self.host.log_dirs.contains(&dir.path)) {
                signs.retain(|sign| !dir.explains_sign(sign));
            }
            signs.is_empty()
        }))
    }

    /// Returns what startup cuts at recorded damage that `cleanup` leaves in place, unless the leader makes up for it.
    /// It scans no segment.
    fn cuts_after(&self, cleanup: &RecoveryPlan) -> Option<Vec<LossEntry>> {
        let mut spec = self.host.structure_spec(self.context);
        let mut damaged = damaged_partitions(spec.damage_state_dir.as_ref()?);
        for dropped in cleanup.partitions().filter(|log| log.drops_replica()) {
            damaged.retain(|partition| Some(partition) != dropped.topic_partition.as_ref());
        }
        spec.selection = Some((!damaged.is_empty()).then_some(damaged)?);
        let listed = self.host.start_plan(spec).ok()?.join().ok()?.plan;
        let known = LossAccount::of_plan(&listed, Outlook::StartNow, &self.host.holders());
        let starts = offsets_of(Some(cleanup), |log| log.log_start_offset);
        let cluster = self.host.cluster();
        let followed =
            listed.partitions().filter(|log| cluster.and_then(|cluster| has_copy(log, &known, cluster)) == Some(true));
        let followed: BTreeSet<_> = followed.map(|log| &log.dir_name).collect();
        let cuts = known.of_cause(Cause::StartupRecovery).filter(|entry| !followed.contains(&entry.partition));
        let left = cuts.filter(|cut| cut.first_offset >= starts.get(&*cut.partition).copied());
        Some(left.cloned().collect())
    }

    /// Adds the consumer groups that notice the losses. It reads no commit for records that have a proved copy, or for
    /// retention alone, which is due at most startups.
    pub(crate) fn name_groups(&self, account: &mut LossAccount, plan: Option<&RecoveryPlan>) {
        let is_noticed =
            |entry: &LossEntry| entry.cause != Cause::StartupRetention && entry.other_copies != Copies::Proved;
        let (commits, is_complete) = if account.entries.iter().any(is_noticed) {
            // A truncation deletes the end of a log, where the groups are that were consuming.
            let needs_all =
                account.deleted_by_plan().next().is_some() && plan.is_some_and(|plan| plan.act != PlanKind::Truncate);
            self.commits(account, if needs_all { CommitReach::All } else { CommitReach::Recent })
        } else {
            (GroupCommits::skipped(), false)
        };
        let leader_ends = cluster_losses::leader_ends(self.host, account, &commits);
        let ends = offsets_of(plan, |log| log.log_end_offset);
        let end_of = |name: &str| leader_ends.get(name).or(ends.get(name)).copied();
        account.name_groups(&commits, is_complete, end_of);
    }

    /// Returns the commits of the consumer groups in the partitions of `account`, and whether those are all.
    fn commits(&self, account: &LossAccount, reach: CommitReach) -> (GroupCommits, bool) {
        let host = self.host;
        let names = account.entries.iter().map(|entry| DirName::parse(&entry.partition));
        let partitions = names.filter_map(|name| name.partition().cloned()).collect::<BTreeSet<_>>();
        let partitions = partitions.into_iter().collect::<Vec<_>>();
        let (commits, source) = commits_within(self.context, host, &partitions, reach);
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

/// Checks whether startup cuts only the end of `log`, and the leader has every record that is known to be there. Only a
/// scan finds the log end, so this proves no copy for the loss account.
pub(crate) fn has_copy(log: &PartitionPlan, loss: &LossAccount, cluster: &ClusterEvidence) -> Option<bool> {
    let proof = cluster.proof(log.topic_partition.as_ref()?)?;
    let cuts = loss.entries.iter().filter(|entry| {
        entry.partition == log.dir_name && (entry.cause == Cause::StartupRecovery || entry.last_offset.is_none())
    });
    let first = cuts.clone().map(|cut| cut.first_offset).min()??;
    let last = cuts.filter_map(|cut| cut.last_offset).max().unwrap_or(first);
    let unflushed = log.segments.iter().find(|segment| segment.scanned).or(log.segments.last())?;
    let end = last.plus(1).max(log.segments.last()?.base_offset).max(log.high_watermark.unwrap_or_default());
    Some(first >= unflushed.base_offset && proof.covers(end))
}

/// Adds what retention deletes soon after the startup.
fn add_retention(account: &mut LossAccount, plan: Option<&RecoveryPlan>, read: &HostLogs) {
    if read.unsure.values().any(|reason| *reason == Unsure::Unknown) {
        account.unchecked.insert(Unchecked::Retention);
    }
    let starts = offsets_of(plan, |log| log.log_start_offset);
    let judged = read.host.judge(WhatIf::default(), &WhatIfScope::Host);
    let repairs = plan.iter().filter(|plan| plan.act == PlanKind::Mend).flat_map(|plan| plan.partitions());
    let rebuilt: BTreeSet<_> =
        repairs.flat_map(|log| log.steps.iter().map(|step| (&log.dir_name, Some(&step.file)))).collect();
    let mut entries = Vec::new();
    for (log, judged) in read.host.logs.iter().zip(judged) {
        let facts = &log.facts;
        if facts.findings.iter().any(|finding| finding.code == FindingCode::Unreadable) {
            account.unchecked.insert(Unchecked::Retention);
        }
        let planned = starts.get(facts.dir_name.as_str()).copied().unwrap_or_default();
        let first = facts.log_start_offset.max(planned);
        let too_young =
            || facts.findings.iter().filter(|finding| is_wrong_age(finding) && finding.severity == Severity::Loss);
        // Retention stops at the first segment whose index the plan rebuilds.
        let kept = too_young().find(|finding| rebuilt.contains(&(&facts.dir_name, finding.file.as_ref())));
        let end = kept
            .and_then(|finding| finding.offset)
            .map_or(judged.log_start_offset, |offset| offset.min(judged.log_start_offset));
        let expired_end = too_young().find_map(|finding| finding.offset).map_or(end, |offset| offset.min(end));
        // A plan that raises the log start deletes the segments below it. Otherwise retention does.
        let left_from = if planned > facts.log_start_offset { planned } else { Offset(i64::MIN) };
        let parts =
            [(left_from..expired_end, RecordState::Expired), (left_from.max(expired_end)..end, RecordState::Valid)];
        for (bases, state) in parts {
            let first = first.max(bases.start);
            let inside = facts.segments.iter().filter(|segment| bases.contains(&segment.base_offset));
            entries.extend((first < bases.end).then(|| LossEntry {
                bytes: inside.map(|segment| segment.bytes).sum(),
                other_copies: Copies::None,
                ..LossEntry::new(&facts.dir_name, (Some(first), Some(bases.end)), Cause::StartupRetention, state)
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
    findings.map(|finding| Problem::of_finding(finding, Some(&log.log_dir)).partition(&log.dir_name))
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
pub(crate) fn commits_within(
    context: &Context,
    host: &Host,
    partitions: &[TopicPartition],
    reach: CommitReach,
) -> (GroupCommits, CommitSource) {
    let (mut commits, source) = consumer_commits(context, host, partitions, reach);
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

/// Works like [`commits_within`], but the disk's commits can be complete without the share groups.
pub(crate) fn consumer_commits(
    context: &Context,
    host: &Host,
    partitions: &[TopicPartition],
    reach: CommitReach,
) -> (GroupCommits, CommitSource) {
    let asked = match cluster_losses::commits(host, partitions) {
        Some(asked) if asked.unread.is_empty() => return (asked, CommitSource::Cluster),
        asked => asked.unwrap_or_default(),
    };
    let mut commits = host.commit_reader(context, host.presence.is_down().then_some(reach))();
    for (partition, groups) in asked.committed {
        let known = commits.committed.entry(partition).or_default();
        known.extend(groups);
    }
    // Another broker can have newer commits than this host's replicas, or all of them.
    if host.is_only_broker() && commits.gaps().is_none() {
        (commits, CommitSource::OnlyBroker)
    } else {
        (commits, CommitSource::Partial)
    }
}

/// Returns the losses that a scan cannot show although it has read all that startup reads.
fn limits_of_scan(plan: &RecoveryPlan) -> BTreeSet<Unchecked> {
    let mut limits = BTreeSet::new();
    for dir in &plan.log_dirs {
        let logs = dir.partitions.iter().filter(|log| {
            let name = DirName::parse(&log.dir_name);
            matches!(name, DirName::Normal(_)) && !name.is_cluster_metadata()
        });
        for log in logs {
            let mut segments = log.segments.iter();
            if segments.any(|segment| segment.bytes > 0 && segment.valid_bytes.is_none()) {
                limits.insert(Unchecked::FlushedBatches);
            }
            if log.high_watermark.is_none() && !dir.was_closed_by_kafka(plan.kafka_version) {
                limits.insert(Unchecked::LogEnds);
            }
        }
    }
    limits
}

fn offsets_of(plan: Option<&RecoveryPlan>, offset: fn(&PartitionPlan) -> Option<Offset>) -> HashMap<&str, Offset> {
    let logs = plan.into_iter().flat_map(RecoveryPlan::partitions);
    logs.filter_map(|log| Some((log.dir_name.as_str(), offset(log)?))).collect()
}
