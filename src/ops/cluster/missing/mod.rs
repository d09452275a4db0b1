//! Finds the records that a stopped broker lacks although Kafka loads its files without an error.

mod commits;
mod head;
mod old_disk;

use crate::format::file_name::DirName;
use crate::format::leader_epoch_checkpoint::{self, EpochEntry};
use crate::ops::Context;
use crate::ops::broker::Inspection;
use crate::plan::RecoveryPlan;
use crate::plan::loss::LossEntry;
use crate::plan::preflight::{LogDirFacts, PartitionFacts, Problem, StartupFacts};
use crate::present::startup::last_stop::LastStop;
use crate::terms::{LeaderEpoch, TopicPartition};

/// The rule that reports a log dir which is older than the broker's last run.
pub(crate) const OLD_DISK: &str = "old_disk";

/// The part of a report that comes from comparing the disk with the cluster.
#[derive(Debug, Default)]
pub(crate) struct MissingRecords {
    pub(crate) problems: Vec<Problem>,
    pub(crate) losses: Vec<LossEntry>,
    /// Whether [`Self::by_commits`] has yet to run.
    pub(crate) awaits_commits: bool,
}

/// A stopped broker.
struct Host<'a> {
    id: i32,
    context: &'a Context,
    inspection: &'a Inspection,
    facts: &'a StartupFacts,
}

/// A partition dir that Kafka will serve, with the newest metadata about it.
struct Replica<'a> {
    dir: &'a LogDirFacts,
    log: &'a PartitionFacts,
    partition: &'a TopicPartition,
    assigned: &'a [i32],
    isr: &'a [i32],
    leader_epoch: Option<LeaderEpoch>,
}

impl MissingRecords {
    /// `plan` predicts the broker's startup. Unless it has read the log ends, no commit is compared with them.
    pub(crate) fn find(
        context: &Context,
        inspection: &Inspection,
        facts: &StartupFacts,
        plan: Option<&RecoveryPlan>,
        last_stop: Option<&LastStop>,
    ) -> Self {
        let mut found = Self::for_verdict(context, inspection, facts, plan, last_stop);
        if let Some(plan) = plan.filter(|_| std::mem::take(&mut found.awaits_commits)) {
            let late = Self::by_commits(context, inspection, facts, plan);
            found.problems.extend(late.problems);
            found.losses.extend(late.losses);
        }
        found
    }

    /// Works like [`Self::find`], but reads the commits only if they can forbid the start.
    pub(crate) fn for_verdict(
        context: &Context,
        inspection: &Inspection,
        facts: &StartupFacts,
        plan: Option<&RecoveryPlan>,
        last_stop: Option<&LastStop>,
    ) -> Self {
        Self::search(context, inspection, facts, |host, replicas, found| {
            head::report(host, replicas, found);
            let old = old_disk::report(host, replicas, last_stop, found);
            if old.is_empty() {
                found.awaits_commits = inspection.has_cluster_answer();
            } else if let Some(plan) = plan {
                commits::report(host, replicas, plan, &old, found);
            }
        })
    }

    /// Warns of the commits beyond a log end, where no log dir is known to be old.
    pub(crate) fn by_commits(
        context: &Context,
        inspection: &Inspection,
        facts: &StartupFacts,
        plan: &RecoveryPlan,
    ) -> Self {
        Self::search(context, inspection, facts, |host, replicas, found| {
            commits::report(host, replicas, plan, &old_disk::OldDirs::default(), found);
        })
    }

    fn search(
        context: &Context,
        inspection: &Inspection,
        facts: &StartupFacts,
        report: impl for<'a> FnOnce(&Host<'a>, &[Replica<'a>], &mut Self),
    ) -> Self {
        let mut found = Self::default();
        let Some(id) = inspection
            .node_id()
            .filter(|_| inspection.presence.is_down())
        else {
            return found;
        };
        let host = Host {
            id,
            context,
            inspection,
            facts,
        };
        let logs = (facts.dirs.iter()).flat_map(|dir| dir.logs().map(move |log| (dir, log)));
        let replicas: Vec<_> = logs
            .filter_map(|(dir, log)| host.replica(dir, log))
            .collect();
        report(&host, &replicas, &mut found);
        found
    }
}

impl<'a> Host<'a> {
    /// Returns `None` for a dir that the metadata does not assign to this broker.
    fn replica(&self, dir: &'a LogDirFacts, log: &'a PartitionFacts) -> Option<Replica<'a>> {
        let DirName::Normal(partition) = &log.parsed else {
            return None;
        };
        let (topic_id, assigned, isr, leader_epoch) =
            if let Some(cluster) = self.inspection.cluster() {
                let it = cluster.metadata.partitions.get(partition)?;
                let id = cluster.metadata.topic_ids.get(&partition.topic).copied();
                (id, &*it.replicas, &*it.isr, it.leader_epoch)
            } else {
                let image = self.facts.image.as_ref()?;
                let it = image.partition(partition)?;
                let id = image.topic(&partition.topic)?.assigned_id();
                (id, &*it.replicas, &*it.isr, Some(it.leader_epoch))
            };
        let ours = log.topic_id();
        let is_same_topic = ours.zip(topic_id).is_none_or(|(ours, id)| ours == id);
        (is_same_topic && assigned.contains(&self.id)).then_some(Replica {
            dir,
            log,
            partition,
            assigned,
            isr,
            leader_epoch,
        })
    }

    /// Checks whether no other broker is in sync, so that Kafka may continue the log from this replica's end.
    fn is_last_in_sync(&self, replica: &Replica<'_>) -> bool {
        replica.assigned == [self.id] || replica.isr == [self.id]
    }
}

impl Replica<'_> {
    fn epochs(&self) -> Vec<EpochEntry> {
        let parsed = self.log.epochs.bytes().map(leader_epoch_checkpoint::parse);
        parsed.and_then(Result::ok).unwrap_or_default()
    }
}
