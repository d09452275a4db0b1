//! Finds the records that a stopped broker lacks although Kafka loads its files without an error.

mod commits;
mod head;
mod old_disk;

use crate::format::file_name::DirName;
use crate::format::leader_epoch_checkpoint::{self, EpochEntry};
use crate::format::partition_metadata::PartitionMetadata;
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
        head::report(&host, &replicas, &mut found);
        let old = old_disk::report(&host, &replicas, last_stop, &mut found);
        if let Some(plan) = plan {
            commits::report(&host, &replicas, plan, &old, &mut found);
        }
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
        let ours = (log.metadata.bytes()).and_then(|it| PartitionMetadata::parse(it).ok());
        let is_same_topic = ours
            .zip(topic_id)
            .is_none_or(|(ours, id)| ours.topic_id == id);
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
