//! Finds the records that a broker lacks although Kafka loads its files without an error.
//!
//! The check before a start adds the result to its verdict. `removed_segments` finds segments that were deleted by
//! hand, and `lost_ends` finds log dirs that lack their newest records. `logged` finds what earlier startups have
//! truncated, and `replicas` finds missing partition dirs. A log dir is *old* if it is older than the broker's last
//! run, as after a restore from a snapshot. A consumer group's *commit* beyond a log end can show lost records too.

pub(crate) mod logged;
mod lost_ends;
mod removed_segments;
pub(crate) mod replicas;

use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::format::file_name::{FileKind, segment_file_name};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::host::{Host, HostAccess, NetworkAccess};
use crate::metadata::MetadataImage;
use crate::ops::Context;
use crate::ops::check::rule_facts;
use crate::ops::offline::repeated_options;
use crate::plan::RecoveryPlan;
use crate::plan::loss::{AcceptedLoss, LossEntry};
use crate::plan::preflight::{LogDirFacts, PartitionFacts, Problem, StartupFacts};
use crate::present::leaders::brokers_text;
use crate::present::startup::last_stop::LastStop;
use crate::terms::{CommandLine, LeaderEpoch, Offset, TopicPartition};

/// The total time that one search in a submodule waits for the brokers' answers.
const TIMEOUT: Duration = Duration::from_secs(4);

/// The part of a report that comes from comparing the disk with the cluster.
#[derive(Debug, Default)]
pub(crate) struct MissingRecords {
    pub(crate) problems: Vec<Problem>,
    pub(crate) losses: Vec<LossEntry>,
    /// Whether [`Self::by_commits`] has yet to run.
    pub(crate) awaits_commits: bool,
    /// The partition and the file of each warning about a gap that `problems` explains better.
    pub(crate) compared_gaps: BTreeSet<(String, String)>,
    /// The partitions in `problems` whose log end an operator has accepted.
    pub(crate) accepted_ends: BTreeSet<String>,
    /// For each loss in the server log, the log dir and the entry that would record the operator's acceptance of it.
    pub(crate) logged_acceptances: Vec<(PathBuf, AcceptedLoss)>,
}

/// This host's broker, which holds the replicas that are compared with the cluster.
struct LocalBroker<'a> {
    id: i32,
    context: &'a Context,
    host: &'a Host,
    facts: &'a StartupFacts,
}

/// A partition dir that Kafka will serve, with the newest metadata about it.
struct AssignedReplica<'a> {
    dir: &'a LogDirFacts,
    log: &'a PartitionFacts,
    partition: &'a TopicPartition,
    assigned: &'a [i32],
    isr: &'a [i32],
    leader: Option<i32>,
    leader_epoch: Option<LeaderEpoch>,
}

impl MissingRecords {
    /// Runs every search. `plan` predicts the startup, and commits are compared only with the log ends in it.
    pub(crate) fn find(
        context: &Context,
        host: &Host,
        facts: &StartupFacts,
        plan: Option<&RecoveryPlan>,
        last_stop: Option<&LastStop>,
    ) -> Self {
        let mut found = Self::for_verdict(context, host, facts, plan, last_stop);
        if let Some(plan) = plan
            && std::mem::take(&mut found.awaits_commits)
        {
            let late = Self::by_commits(context, host, facts, plan);
            found.problems.extend(late.problems);
            found.losses.extend(late.losses);
        }
        found
    }

    /// Works like `find`, but reads the groups' commits only if a log dir is old. Otherwise they give only warnings, so
    /// `awaits_commits` tells the caller to run `by_commits` later, if the cluster or the disk can supply them.
    pub(crate) fn for_verdict(
        context: &Context,
        host: &Host,
        facts: &StartupFacts,
        plan: Option<&RecoveryPlan>,
        last_stop: Option<&LastStop>,
    ) -> Self {
        if !host.broker_state.is_down() {
            return Self::find_while_running(context, host, facts).unwrap_or_default();
        }
        let mut found = Self::search(context, host, facts, |broker, replicas, found| {
            removed_segments::report_removed_head(broker, replicas, found);
            removed_segments::report_removed_middle(broker, replicas, found);
            let old = lost_ends::report_old_dirs(broker, replicas, last_stop, found);
            if old.is_empty() {
                // A log dir may still lack records that this broker wrote as leader and that the new leader has.
                let problem_of = |dir| lost_ends::own_writes_problem(broker, dir, replicas, plan?);
                found.problems.extend(facts.dirs.iter().filter_map(problem_of));
                found.awaits_commits = host.has_cluster_answer() || !host.skips_batches();
            } else if let Some(plan) = plan {
                lost_ends::report_commits_beyond_end(broker, replicas, plan, &old, found);
            }
        });
        if let Some(plan) = plan {
            logged::report_logged_losses(host, plan, &mut found);
        }
        found
    }

    /// Finds the followers without their oldest segments. It reads the metadata log only if epochs suggest a gap.
    fn find_while_running(context: &Context, host: &Host, facts: &StartupFacts) -> Option<Self> {
        if !facts.logs().any(|(_, log)| removed_segments::has_epochs_before_first_segment(log)) {
            return None;
        }
        let search = |host: &Host| Self::search(context, host, facts, removed_segments::report_removed_head);
        if host.topics().image.is_some() {
            return Some(search(host));
        }
        let network = if host.has_cluster_answer() { NetworkAccess::Peers } else { NetworkAccess::ZooKeeper };
        Some(search(&host.reopen(HostAccess { network, ..HostAccess::METADATA }).ok()?))
    }

    /// Warns of the commits beyond a log end, where no log dir is known to be old.
    pub(crate) fn by_commits(context: &Context, host: &Host, facts: &StartupFacts, plan: &RecoveryPlan) -> Self {
        Self::search(context, host, facts, |broker, replicas, found| {
            lost_ends::report_commits_beyond_end(broker, replicas, plan, &lost_ends::OldDirs::default(), found);
        })
    }

    /// Returns the log ends that old log dirs and earlier startups have lost. No recovery brings them back.
    pub(crate) fn beyond_recovery(
        context: &Context,
        host: &Host,
        facts: &StartupFacts,
        plan: &RecoveryPlan,
    ) -> Vec<LossEntry> {
        let mut found = Self::search(context, host, facts, |broker, replicas, found| {
            let last_stop = rule_facts(host, facts).last_stop;
            let old = lost_ends::report_old_dirs(broker, replicas, last_stop.as_ref(), found);
            if !old.is_empty() {
                lost_ends::report_commits_beyond_end(broker, replicas, plan, &old, found);
            }
        });
        logged::report_logged_losses(host, plan, &mut found);
        found.losses
    }

    fn add_compared_gap(&mut self, replica: &AssignedReplica<'_>, segment: Offset) {
        self.compared_gaps.insert((replica.log.dir_name.clone(), segment_file_name(segment, FileKind::Log)));
    }

    /// Calls `report` with this broker and its assigned replicas. It finds nothing if its state or id is unknown.
    fn search(
        context: &Context,
        host: &Host,
        facts: &StartupFacts,
        report: impl for<'a> FnOnce(&LocalBroker<'a>, &[AssignedReplica<'a>], &mut Self),
    ) -> Self {
        let mut found = Self::default();
        if !host.broker_state.is_down() && !host.broker_state.is_running() {
            return found;
        }
        let Some(id) = host.node_id() else {
            return found;
        };
        let broker = LocalBroker { id, context, host, facts };
        let replicas: Vec<_> = facts.logs().filter_map(|(dir, log)| broker.assigned_replica(dir, log)).collect();
        report(&broker, &replicas, &mut found);
        found
    }
}

impl<'a> LocalBroker<'a> {
    /// Returns `None` for a dir that the metadata does not assign to this broker.
    fn assigned_replica(&self, dir: &'a LogDirFacts, log: &'a PartitionFacts) -> Option<AssignedReplica<'a>> {
        let partition = log.current_partition()?;
        let (topic_id, assigned, isr, leader, leader_epoch) = if let Some(cluster) = self.host.cluster() {
            let state = cluster.metadata.partitions.get(partition)?;
            let id = cluster.metadata.topic_ids.get(&partition.topic).copied();
            (id, &*state.replicas, &*state.isr, state.leader, state.leader_epoch)
        } else {
            let image = self.image()?;
            let state = image.partition(partition)?;
            let id = image.topic(&partition.topic)?.assigned_id();
            (id, &*state.replicas, &*state.isr, state.leader, Some(state.leader_epoch))
        };
        let ours = log.topic_id();
        let is_same_topic = ours.zip(topic_id).is_none_or(|(ours, id)| ours == id);
        let is_assigned = is_same_topic && assigned.contains(&self.id);
        is_assigned.then_some(AssignedReplica { dir, log, partition, assigned, isr, leader, leader_epoch })
    }

    /// Returns this host's metadata. For a running broker, it may come from the topic settings, if they are undamaged.
    fn image(&self) -> Option<&'a MetadataImage> {
        let topics = self.host.topics();
        let is_usable = self.host.broker_state.is_running() && topics.damage.is_none();
        let fallback = if is_usable { topics.image.as_deref() } else { None };
        self.facts.image.as_deref().or(fallback)
    }

    fn checkpoints(&self, name: &str) -> HashMap<&'a Path, OffsetCheckpoint> {
        self.facts.dirs.iter().filter_map(|dir| Some((dir.path.as_path(), dir.offset_checkpoint(name)?))).collect()
    }

    /// Returns how a replica gets back the records that Kafka does not fetch again.
    fn refetch_advice(&self, replica: &AssignedReplica<'_>) -> String {
        let options = repeated_options(self.context);
        let preflight = CommandLine::preflight().with(&options);
        let partition = replica.partition;
        if self.host.broker_state.is_running() {
            return format!("Stop the broker before it becomes leader, then run {preflight}.");
        }
        match self.host.cluster() {
            Some(cluster) if cluster.copy_proof(partition).is_some() => format!(
                "Refetch the replica: {}",
                CommandLine::recover().decide(format!("{partition}=set-aside")).with(&options)
            ),
            Some(cluster) if cluster.leader_copies.contains_key(partition) => {
                "Check again once this broker is out of the ISR, or copy the missing segments from another replica."
                    .to_owned()
            }
            _ => format!(
                "Start {} first, then check with {preflight} whether the leader has the missing records.",
                brokers_text(replica.assigned.iter().copied().filter(|id| *id != self.id))
            ),
        }
    }

    /// Checks whether no other broker is in sync, so that Kafka may continue the log from this replica's end.
    fn is_last_in_sync(&self, replica: &AssignedReplica<'_>) -> bool {
        replica.assigned == [self.id] || replica.isr == [self.id]
    }
}
