//! Plans to replace the metadata log with another node's copy.

use std::path::PathBuf;

use super::MetadataMethod;
use super::assignment::Assignment;
use super::backup::{Backup, LogFiles};
use super::draft::{Draft, FileChange};
use super::facts::{NodeFacts, ReplicaFacts};
use super::merge::new_snapshot;
use super::node::{LocalNode, check_known, check_release};
use super::notes;
use super::partitions::EPOCH_MARGIN;
use super::quorum::own_voter;
use super::rebuild::producer_ids_after;
use super::refusal::{Refusal, RefusalKind, listed};
use crate::cluster::inspection::ReadableRecords;
use crate::cluster::release_support::{METADATA_VERSION, is_vendor_feature};
use crate::format::file_name::{PartitionFile, QUORUM_STATE};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::preflight::Role;
use crate::terms::{CommandLine, Placeholder, Timestamp};

/// A copy that ends this long before the last write to a partition is an old backup.
const MAX_AGE_MS: i64 = 3_600_000;

/// A metadata log that was copied from another node, or a backup.
pub(crate) struct LogCopy {
    /// The path as the operator gave it.
    pub(crate) path: PathBuf,
    /// The `cluster.id` of the `meta.properties` beside the log.
    pub(crate) cluster_id: String,
    /// Whether Kafka would load every record.
    pub(crate) is_complete: bool,
    /// The time of the last record, if this is the file of `metadata backup`.
    pub(crate) backup_time: Option<Timestamp>,
    pub(crate) records: ReadableRecords,
    /// The newest snapshot and the segments that it does not cover.
    pub(crate) files: LogFiles,
}

impl LogCopy {
    /// Returns the records of `backup`, which was read from `path`.
    pub(crate) fn of_backup(path: PathBuf, backup: Backup) -> Self {
        Self {
            path,
            backup_time: Some(backup.as_of()),
            cluster_id: backup.origin.cluster_id,
            is_complete: true,
            records: backup.records,
            files: Vec::new(),
        }
    }

    /// Refuses to write a snapshot from a copy of another cluster, or from records that krescue does not know.
    pub(super) fn check_usable(&self, node: &LocalNode) -> Result<(), Refusal> {
        self.check_cluster(node)?;
        check_known(&self.records, &self.path.display().to_string())
    }

    fn check_cluster(&self, node: &LocalNode) -> Result<(), Refusal> {
        let path = self.path.display();
        let ours = node.cluster_id();
        if self.records.image.features().any(|(name, _)| is_vendor_feature(name)) {
            return check_known(&self.records, &path.to_string());
        }
        if self.cluster_id != ours {
            return Err(RefusalKind::OtherCluster
                .because(format!("{path} belongs to cluster {}, but this node belongs to {ours}", self.cluster_id))
                .hint("Take a copy or a backup of this cluster."));
        }
        Ok(())
    }

    /// Refuses a copy that is damaged or older than what this node or `others` hold.
    fn check_current(&self, node: &LocalNode, others: &[NodeFacts], known: &Assignment) -> Result<(), Refusal> {
        let path = self.path.display();
        let refused = |kind: RefusalKind, text: String| {
            Err(kind
                .because(text)
                .hint(format!(
                    "Take the copy from the node with the newest intact log. To compare the nodes: {}",
                    CommandLine::metadata_quorum().facts(Placeholder::Files)
                ))
                .hint(format!(
                    "If there is none, add the rest from the partition dirs: {}",
                    CommandLine::metadata_rebuild().from(&self.path)
                )))
        };
        if !self.is_complete || self.records.image.feature(METADATA_VERSION).is_none() {
            return refused(RefusalKind::Incomplete, format!("the metadata log in {path} is damaged or empty"));
        }
        let end = self.records.end;
        let theirs = others.iter().map(|other| (other.node_id, other.log.last_change));
        let mut changes = theirs.chain([(node.id(), node.records.last_change)]);
        if let Some((id, change)) = changes.find(|(_, change)| *change > end) {
            let text = format!(
                "the copy in {path} is outdated: it ends at offset {} in epoch {}, but node {id} has a change up to offset {} in epoch {}",
                end.offset, end.epoch, change.offset, change.epoch
            );
            return refused(RefusalKind::Quorum, text);
        }
        let mut lacking = known.lacking_on(others);
        lacking.extend(known.lacking(node).into_iter().map(str::to_owned));
        if !lacking.is_empty() {
            let text = format!(
                "the copy in {path} does not know these partitions, so Kafka would rename them to -stray: {}",
                listed(lacking)
            );
            return refused(RefusalKind::Incomplete, text);
        }
        let is_ahead = |facts: &&ReplicaFacts| {
            let topic = self.records.image.topic(&facts.topic).filter(|topic| topic.topic_id == facts.topic_id);
            let partition = topic.and_then(|topic| topic.partitions.get(facts.partition));
            partition.is_some_and(|partition| partition.leader_epoch.0 < facts.end.highest_epoch)
        };
        let theirs = others.iter().flat_map(|other| &other.replicas);
        match node.replicas.iter().map(|replica| &replica.facts).chain(theirs).find(is_ahead) {
            Some(replica) => {
                let text = format!(
                    "the copy in {path} is outdated: {} has a newer leader epoch than the copy knows",
                    replica.name()
                );
                refused(RefusalKind::Quorum, text)
            }
            None => Ok(()),
        }
    }

    /// Refuses to give a controller a copy that was compared with nothing. With an outdated ISR, it would elect a
    /// replica that lacks records, and the others would truncate theirs.
    fn check_compared(&self, own: &NodeFacts, others: &[NodeFacts]) -> Result<(), Refusal> {
        let mut partitions = self.records.image.topics().flat_map(|(_, topic)| topic.partitions.values());
        let is_replicated = partitions.any(|partition| partition.replicas.len() > 1);
        // Kafka always keeps a segment. Only a repair, which has compared the nodes, leaves a snapshot alone.
        let is_repaired = self.records.end.epoch >= EPOCH_MARGIN
            && !self.files.iter().any(|(name, _)| PartitionFile::parse(name).is_log());
        if !is_replicated || is_repaired || own.has_role("broker") || !others.is_empty() {
            return Ok(());
        }
        Err(RefusalKind::Incomplete
            .because(format!("nothing on this controller shows that the copy in {} is current", self.path.display()))
            .hint("With an outdated copy, Kafka can elect a replica that lacks records, and the other replicas then delete theirs.")
            .hint(format!(
                "Run {} > FILE on every other node, stopped, and pass the files with --facts.",
                CommandLine::metadata_export()
            ))
            .hint("If you have checked that no node has a newer log, add --allow-missing instead."))
    }

    /// Refuses a copy from long before the node stopped. Its old retention settings could delete records.
    fn check_recent(&self, node: &LocalNode) -> Result<(), Refusal> {
        let end = self.records.timestamp();
        let written = node.last_write().filter(|time| time.0.saturating_sub(end.0) > MAX_AGE_MS);
        written.map_or(Ok(()), |written| {
            Err(RefusalKind::Incomplete
                .because(format!(
                    "the copy in {} ends at {}, but partitions were written at {}, so its settings may be outdated",
                    self.path.display(),
                    end.rfc3339(),
                    written.rfc3339()
                ))
                .hint(format!(
                    "To use it with retention turned off: {}",
                    CommandLine::metadata_rebuild().from(&self.path)
                )))
        })
    }
}

/// Plans to take `copy`. The only voter gets its records as a new snapshot, so that brokers with a longer log or a
/// higher epoch follow it. Any other node gets the files, because its log must match the quorum's.
pub(crate) fn plan_copy(
    node: &LocalNode,
    own: &NodeFacts,
    others: &[NodeFacts],
    copy: LogCopy,
    allow_missing: bool,
) -> Result<Draft, Refusal> {
    copy.check_cluster(node)?;
    let records = &copy.records;
    let known = Assignment::of(&records.image, records.deleted_topics.clone());
    copy.check_current(node, others, &known)?;
    let voters = records.voters.as_ref().map(|voters| voters.iter().map(|voter| voter.id).collect());
    let voters: Vec<i32> =
        voters.unwrap_or_else(|| node.log.quorum.iter().flat_map(|quorum| quorum.static_voters.clone()).collect());
    if voters.contains(&node.id()) && !allow_missing {
        copy.check_compared(own, others)?;
    }
    let mut findings = Vec::new();
    let nodes = || others.iter().chain([own]);
    let ends = nodes().map(|node| node.log.highest).chain([records.end]);
    let files = if voters == [node.id()] && node.diagnosis.role != Role::Observer {
        check_release(node.id(), node.startup.version)?;
        copy.check_usable(node)?;
        copy.check_recent(node)?;
        let sees_partitions = nodes().any(|node| node.has_role("broker"));
        findings.push(notes::end_of_copy(records.timestamp(), sees_partitions));
        findings.push(notes::restart_brokers());
        let mut values = records.state.snapshot_values(&records.image);
        values.push(producer_ids_after(records, nodes(), 0)?);
        // A controller that was formatted again has a new directory id.
        let voter = own_voter(node, records)?;
        vec![new_snapshot(node, ends, voter.as_ref().map(std::slice::from_ref), &values)?]
    } else {
        if voters.contains(&node.id()) {
            let text = "This copy must be the newest of all voters. If a voter with a newer log is down when the others \
                        elect a leader, its committed records are lost.";
            findings.push(
                Finding::new(FindingCode::ManualStep, Severity::Warning, text).next("Start all voters together."),
            );
        }
        let highest = ends.map(|end| end.epoch).max().unwrap_or(0);
        let vote = node.next_vote(records, highest).map(|bytes| (QUORUM_STATE.to_owned(), bytes));
        copy.files.into_iter().chain(vote).collect()
    };
    Ok(Draft {
        method: MetadataMethod::Copy,
        change: FileChange::Replace(files),
        strays: known.restore_strays(node)?,
        findings,
    })
}
