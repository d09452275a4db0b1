//! Plans the repairs that replace the content of a damaged KRaft metadata log. The *facts* of another node describe its
//! log and partition dirs, and come from `krescue metadata export`.
//!
//! [`plan_merge`] writes one new snapshot from the readable records and, where records are lost, from the partition
//! dirs. [`plan_copy`] takes another node's copy of the log. [`plan_single_voter`] makes a quorum of this node alone,
//! after a majority of the voters is lost.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::backup::{Backup, LogFiles};
use super::node::{LocalNode, NodeFacts, ReplicaFacts, check_records_known, check_release};
use super::partitions::{Authority, EPOCH_MARGIN, KnownPartitions};
use super::protection::KnownSettings;
use super::rebuild::{Rebuild, producer_ids_after};
use super::refusal::{MetadataRefusal, RefusalKind, listed, nodes_text};
use super::repair::{FileChange, MetadataDraft};
use super::{MetadataMethod, notes};
use crate::format::file_name::{META_PROPERTIES, PartitionFile, QUORUM_STATE, metadata_snapshot_name};
use crate::format::metadata_record::{Voter, encode};
use crate::log::{Finding, FindingCode, Severity};
use crate::metadata::inspection::{LogEnd, ReadableRecords};
use crate::metadata::release_support::{METADATA_VERSION, is_vendor_feature};
use crate::plan::preflight::{LogRemedy, QuorumRole};
use crate::terms::{CommandLine, LeaderEpoch, Offset, Order, Placeholder, ProducerId, Timestamp, Uuid};

/// A new snapshot ends this far after the longest known log.
const OFFSET_MARGIN: i64 = 1_000_000;

/// A copy that ends this long before the last write to a partition is an old backup.
const MAX_AGE_MS: i64 = 3_600_000;

/// What a new snapshot is made from, apart from this node's records.
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct MergeInputs<'a> {
    pub(crate) own: &'a NodeFacts,
    pub(crate) others: &'a [NodeFacts],
    /// A log whose records are used instead of this node's.
    pub(crate) copy: Option<&'a LogCopy>,
    pub(crate) topic_configs: &'a BTreeMap<String, BTreeMap<String, String>>,
    /// Whether the operator accepts that nodes or partitions are missing.
    pub(crate) allow_missing: bool,
    /// Whether the operator says that no setting changed after the records end.
    pub(crate) trust_settings: bool,
    pub(crate) features: &'a BTreeMap<String, i16>,
}

impl<'a> MergeInputs<'a> {
    pub(super) fn nodes(&self) -> impl Iterator<Item = &'a NodeFacts> + use<'a> {
        std::iter::once(self.own).chain(self.others)
    }

    pub(super) fn brokers(&self) -> impl Iterator<Item = &'a NodeFacts> + use<'a> {
        self.nodes().filter(|node| node.has_role("broker"))
    }

    pub(super) fn replicas(&self) -> impl Iterator<Item = &'a ReplicaFacts> + use<'a> {
        self.nodes().flat_map(|node| &node.replicas)
    }

    /// Returns the ids of the topics that have a directory on any node.
    pub(super) fn topics_on_disk(&self) -> BTreeSet<Uuid> {
        self.replicas().map(|replica| replica.topic_id).collect()
    }

    /// Returns the records to start from. Refuses if krescue does not know them, or the release of a node.
    pub(super) fn starting_records(&self, node: &'a LocalNode) -> Result<&'a ReadableRecords, MetadataRefusal> {
        node.check_understood()?;
        for other in self.others {
            let release = other.setup.as_ref().and_then(|setup| setup.kafka_version);
            release.map_or(Ok(()), |release| check_release(other.node_id, release))?;
        }
        let Some(copy) = self.copy else { return Ok(&node.records) };
        copy.check_usable(node)?;
        Ok(&copy.records)
    }

    /// Returns which settings of `records` can be trusted. `has_end` means that they are complete after the last loss.
    pub(super) fn known_settings(
        &self,
        records: &ReadableRecords,
        has_end: bool,
    ) -> Result<KnownSettings, MetadataRefusal> {
        match (self.trust_settings, records.is_gapless_metadata()) {
            (true, true) => Ok(KnownSettings::All),
            (true, false) => Err(RefusalKind::NotApplicable
                .because("--trust-settings needs records that are complete up to their end, but some are lost")
                .hint("Leave it out, and give the settings that you know with --topic-config FILE.")),
            (false, _) if has_end => Ok(KnownSettings::AfterLastLoss),
            (false, _) => Ok(KnownSettings::Nothing),
        }
    }

    pub(super) fn backup_time(&self) -> Option<Timestamp> {
        self.copy?.backup_time
    }

    /// Returns for how many milliseconds the partitions were written after the backup.
    pub(super) fn ms_after_backup(&self) -> i64 {
        let written = self.nodes().filter_map(|node| node.setup.as_ref()?.last_write).max();
        let times = written.zip(self.backup_time());
        times.map_or(0, |(written, saved)| written.0.saturating_sub(saved.0).max(0))
    }

    /// Returns the highest position of every known log. After a backup, the lost log may have grown by a record each
    /// millisecond and an epoch each minute.
    pub(super) fn log_ends(&self) -> impl Iterator<Item = LogEnd> + use<'a> {
        let elapsed = self.ms_after_backup();
        let minutes = i32::try_from(elapsed / 60_000).unwrap_or(i32::MAX);
        let copied = self.copy.map(|copy| LogEnd {
            epoch: copy.records.end.epoch.saturating_add(minutes),
            offset: Offset(copy.records.end.offset.0.saturating_add(elapsed)),
        });
        self.nodes().map(|node| node.log.highest).chain(copied)
    }
}

/// Plans a new snapshot for a voter. `method` is `Merge` or `Rebuild`. A merge that has lost nothing only rewrites the
/// records. Otherwise the lost ones are reconstructed from the partition dirs. That is refused if another node has an
/// intact copy, and a rebuild is refused if nothing is lost.
pub(crate) fn plan_merge<'a>(
    node: &'a LocalNode,
    inputs: &MergeInputs<'a>,
    method: MetadataMethod,
) -> Result<MetadataDraft, MetadataRefusal> {
    if node.diagnosis.role == QuorumRole::Observer {
        return Err(RefusalKind::NotApplicable
            .because("this node is not a voter, so the cluster does not take its metadata from here")
            .hint(format!("To fetch the log from the quorum again: {}", CommandLine::metadata_repair()))
            .hint(format!("If the controllers lost their log too, run {} > FILE here, and rebuild on a controller with --facts FILE.", CommandLine::metadata_export())));
    }
    // `most_complete` adds the records of segments that a truncation has renamed to `.deleted`.
    let records = inputs.starting_records(node)?.most_complete();
    check_records_known(records, "a truncated segment")?;
    let known_partitions = KnownPartitions::of_records(records);
    let is_rebuild = method == MetadataMethod::Rebuild;
    // A partition dir that the records do not know shows a loss. A `-stray` dir counts only for a rebuild.
    let lacks_dirs =
        inputs.replicas().any(|replica| known_partitions.lacks(replica) && (is_rebuild || !replica.is_stray));
    let lacks_end = node.may_lack_end();
    let is_lossless =
        records.loss_offsets.is_empty() && !lacks_dirs && records.image.feature_level(METADATA_VERSION).is_some();
    let sees_partitions = inputs.brokers().next().is_some();
    // Refuse a rebuild if this node's own log has lost no record, not even at its end, and knows every partition dir.
    // Only a broker's facts list those dirs.
    let is_own_log_complete = if inputs.copy.is_some() {
        let own = KnownPartitions::of_records(&node.records);
        inputs.own.log.is_intact && !inputs.replicas().any(|replica| own.lacks(replica))
    } else {
        is_lossless
    };
    let has_end_to_repair =
        node.records.with_deleted_segments.is_some() || lacks_end && node.diagnosis.remedy != LogRemedy::None;
    if is_rebuild && is_own_log_complete && sees_partitions && !has_end_to_repair {
        return Err(RefusalKind::NotApplicable
            .because(
                "the metadata log has lost no record and knows every partition, so a rebuild would only lose settings",
            )
            .hint(format!("See whether it needs another repair: {}", CommandLine::metadata_check())));
    }
    // If nothing is lost and the records do not contradict each other, they go into the snapshot unchanged.
    // A fault is an intact record that Kafka cannot apply.
    let has_fault = node
        .inspection()
        .is_some_and(|log| log.damage.is_empty() && log.snapshot_damage.is_none() && log.replayed.fault.is_some());
    if is_lossless && !is_rebuild && !lacks_end && !has_fault {
        let mut values = records.state.snapshot_records(&records.image);
        let next_id = records.state.next_producer_id;
        values.extend((next_id > 0).then(|| encode::producer_ids(ProducerId(next_id))));
        let snapshot = new_snapshot(node, inputs.log_ends(), records.voters.as_deref(), &values)?;
        let restart = (!node.other_brokers().is_empty()).then(notes::restart_brokers);
        return Ok(MetadataDraft {
            method,
            change: FileChange::Replace(vec![snapshot]),
            strays: known_partitions.restore_strays(node)?,
            findings: restart.into_iter().collect(),
        });
    }
    check_no_intact_copy(inputs)?;
    // Unless the place of the loss is known, any topic may have lost a setting.
    let is_loss_located = !records.loss_offsets.is_empty() && !lacks_end && inputs.copy.is_none();
    let known_settings = inputs.known_settings(records, is_loss_located)?;
    let rebuild =
        Rebuild { node, inputs, records, authority: Authority::Dirs, known_settings, lost_nodes: BTreeSet::new() };
    let mut findings = notes::lost_settings(inputs, records);
    if inputs.copy.is_some() && node.records.last_lasting_change > records.end {
        findings.push(notes::newer_records_dropped(records.end, node.records.last_lasting_change));
    }
    draft_rebuild(&rebuild, if is_rebuild { method } else { MetadataMethod::MergeWithLoss }, findings)
}

/// Runs `rebuild`, and plans to replace the log with its snapshot. `findings` say what is lost.
fn draft_rebuild(
    rebuild: &Rebuild<'_>,
    method: MetadataMethod,
    mut findings: Vec<Finding>,
) -> Result<MetadataDraft, MetadataRefusal> {
    let Rebuild { node, inputs, records, .. } = *rebuild;
    let result = rebuild.run()?;
    let voter = dynamic_voter(node, records)?;
    let snapshot = new_snapshot(node, inputs.log_ends(), voter.as_ref().map(std::slice::from_ref), &result.values)?;
    findings.extend(result.findings);
    findings.extend(match method {
        MetadataMethod::SingleVoter => notes::steps_for_single_voter(node, inputs, voter.is_some()),
        _ => notes::steps_for_other_nodes(node, inputs, voter.is_some()),
    });
    let strays = result.assignment.restore_strays(node)?;
    Ok(MetadataDraft { method, change: FileChange::Replace(vec![snapshot]), strays, findings })
}

/// Refuses while another node has an intact and current log that knows every topic, unless `inputs.copy` is as new.
fn check_no_intact_copy(inputs: &MergeInputs<'_>) -> Result<(), MetadataRefusal> {
    let topic_ids = inputs.topics_on_disk();
    let is_enough = |other: &&NodeFacts| {
        other.log.is_intact
            && topic_ids.is_subset(&other.log.topic_ids)
            && inputs.nodes().all(|node| node.log.last_change <= other.log.end)
    };
    let best = inputs.others.iter().filter(is_enough).max_by_key(|other| other.log.end);
    match best.filter(|other| inputs.copy.is_none_or(|copy| other.log.last_change > copy.records.end)) {
        Some(other) => Err(RefusalKind::NotApplicable
            .because(format!("node {} on {} has an intact copy of the metadata log", other.node_id, other.host))
            .hint(format!("Copy its __cluster_metadata-0 and the meta.properties beside it into a folder DIR on this host, then run: {}", CommandLine::metadata_repair().from(Placeholder::Dir)))),
        None => Ok(()),
    }
}

/// Returns the name and the bytes of a snapshot that is newer than logs with these `ends`.
fn new_snapshot(
    node: &LocalNode,
    ends: impl Iterator<Item = LogEnd>,
    voters: Option<&[Voter]>,
    values: &[Vec<u8>],
) -> Result<(String, Vec<u8>), MetadataRefusal> {
    let (epoch, offset) = ends.fold((0, 0), |(epoch, offset), end| (end.epoch.max(epoch), end.offset.0.max(offset)));
    let (Some(new_epoch), Some(new_offset)) = (epoch.checked_add(EPOCH_MARGIN), offset.checked_add(OFFSET_MARGIN))
    else {
        return Err(RefusalKind::Conflict
            .because(format!("a metadata log claims epoch {epoch} and offset {offset}, and no higher ones exist"))
            .hint("Move the file with that number out of the log dirs."));
    };
    // The time comes from the files, so that the same files give the same plan. It is not before the last write to a
    // partition, because a later check would then suspect that the metadata log has lost its end.
    let formatted = node.metadata_home().and_then(|home| home.entry(META_PROPERTIES));
    let timestamp = Timestamp(formatted.map_or(0, |file| file.mtime_ns / 1_000_000)).max(node.records.timestamp());
    let timestamp = timestamp.max(node.last_write().unwrap_or(Timestamp::NONE));
    let epoch = LeaderEpoch(new_epoch);
    Ok((metadata_snapshot_name(Offset(new_offset), epoch), encode::snapshot(epoch, timestamp, voters, values)))
}

/// A metadata log that was copied from another node, or a backup.
pub(crate) struct LogCopy {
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
    fn check_usable(&self, node: &LocalNode) -> Result<(), MetadataRefusal> {
        self.check_cluster(node)?;
        check_records_known(&self.records, &self.path.display().to_string())
    }

    fn check_cluster(&self, node: &LocalNode) -> Result<(), MetadataRefusal> {
        let path = self.path.display();
        let ours = node.cluster_id();
        // Another distribution's log is refused for its unknown records, whatever its cluster id.
        if self.records.image.features().any(|(name, _)| is_vendor_feature(name)) {
            return check_records_known(&self.records, &path.to_string());
        }
        if self.cluster_id != ours {
            return Err(RefusalKind::OtherCluster
                .because(format!("{path} belongs to cluster {}, but this node belongs to {ours}", self.cluster_id))
                .hint("Take a copy or a backup of this cluster."));
        }
        Ok(())
    }

    /// Refuses a copy that is damaged or older than what this node or `others` hold.
    fn check_current(
        &self,
        node: &LocalNode,
        others: &[NodeFacts],
        known: &KnownPartitions,
    ) -> Result<(), MetadataRefusal> {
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
        if !self.is_complete || self.records.image.feature_level(METADATA_VERSION).is_none() {
            return refused(RefusalKind::Incomplete, format!("the metadata log in {path} is damaged or empty"));
        }
        let end = self.records.end;
        let theirs = others.iter().map(|other| (other.node_id, other.log.last_change));
        let mut changes = theirs.chain([(node.id(), node.records.last_lasting_change)]);
        if let Some((id, change)) = changes.find(|(_, change)| *change > end) {
            let text = format!(
                "the copy in {path} is outdated: it ends at offset {} in epoch {}, but node {id} has a change up to offset {} in epoch {}",
                end.offset, end.epoch, change.offset, change.epoch
            );
            return refused(RefusalKind::Quorum, text);
        }
        let mut lacking = known.unknown_partitions_of(others);
        lacking.extend(known.unknown_local_dirs(node).into_iter().map(str::to_owned));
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
        let mut replicas = node.replicas.iter().map(|replica| &replica.facts).chain(theirs);
        let Some(replica) = replicas.find(is_ahead) else { return Ok(()) };
        let text =
            format!("the copy in {path} is outdated: {} has a newer leader epoch than the copy knows", replica.name());
        refused(RefusalKind::Quorum, text)
    }

    /// Refuses to give a controller a copy that was compared with nothing. With an outdated ISR, it would elect a
    /// replica that lacks records, and the others would truncate theirs.
    fn check_compared(&self, own: &NodeFacts, others: &[NodeFacts]) -> Result<(), MetadataRefusal> {
        let mut partitions = self.records.image.topics().flat_map(|(_, topic)| topic.partitions.values());
        let is_replicated = partitions.any(|partition| partition.replicas.len() > 1);
        // Kafka always keeps a segment. A snapshot without one comes from a repair, which has compared the nodes.
        let is_repaired = self.records.end.epoch >= EPOCH_MARGIN
            && !self.files.iter().any(|(name, _)| PartitionFile::parse(name).is_log());
        if !is_replicated || is_repaired || own.has_role("broker") || !others.is_empty() {
            return Ok(());
        }
        Err(RefusalKind::Incomplete
            .because(format!("nothing on this controller shows that the copy in {} is current", self.path.display()))
            .hint("With an outdated copy, Kafka can elect a replica that lacks records, and the other replicas then delete theirs.")
            .hint(notes::export_facts_hint())
            .hint("If you have checked that no node has a newer log, add --allow-missing instead."))
    }

    /// Refuses a copy from long before the node stopped. Its old retention settings could delete records.
    fn check_recent(&self, node: &LocalNode) -> Result<(), MetadataRefusal> {
        let end = self.records.timestamp();
        let written = node.last_write().filter(|time| time.0.saturating_sub(end.0) > MAX_AGE_MS);
        let Some(written) = written else { return Ok(()) };
        Err(RefusalKind::Incomplete
            .because(format!(
                "the copy in {} ends at {}, but partitions were written at {}, so its settings may be outdated",
                self.path.display(),
                end.rfc3339(),
                written.rfc3339()
            ))
            .hint(format!("To use it with retention turned off: {}", CommandLine::metadata_rebuild().from(&self.path))))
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
) -> Result<MetadataDraft, MetadataRefusal> {
    copy.check_cluster(node)?;
    let records = &copy.records;
    let known = KnownPartitions::of_records(records);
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
    let files = if voters == [node.id()] && node.diagnosis.role != QuorumRole::Observer {
        check_release(node.id(), node.startup.version)?;
        copy.check_usable(node)?;
        copy.check_recent(node)?;
        let sees_partitions = nodes().any(|node| node.has_role("broker"));
        findings.push(notes::end_of_copy(records.timestamp(), sees_partitions));
        findings.push(notes::restart_brokers());
        let mut values = records.state.snapshot_records(&records.image);
        // The copy is recent, so the producer ids need no extra margin.
        values.push(producer_ids_after(records, nodes(), 0)?);
        // A controller that was formatted again has a new directory id.
        let voter = dynamic_voter(node, records)?;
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
        let vote = node.next_quorum_state(records, highest).map(|bytes| (QUORUM_STATE.to_owned(), bytes));
        copy.files.into_iter().chain(vote).collect()
    };
    Ok(MetadataDraft {
        method: MetadataMethod::Copy,
        change: FileChange::Replace(files),
        strays: known.restore_strays(node)?,
        findings,
    })
}

/// Sorts nodes by their metadata logs, the newest first. Among equals, intact logs and then controllers come first.
pub(crate) fn newest_first<'a>(nodes: impl Iterator<Item = &'a NodeFacts>) -> Vec<&'a NodeFacts> {
    let mut nodes: Vec<&NodeFacts> = nodes.collect();
    nodes.order_by_key(|node| (Reverse((node.log.end, node.log.is_intact, node.has_role("controller"))), node.node_id));
    nodes
}

/// Plans to make this node the only voter. The partitions get their leaders from the surviving replicas, because Kafka
/// would wait for the lost brokers that were last in sync.
pub(crate) fn plan_single_voter<'a>(
    node: &'a LocalNode,
    inputs: &MergeInputs<'a>,
) -> Result<MetadataDraft, MetadataRefusal> {
    let records = inputs.starting_records(node)?;
    let lost_nodes = check_majority_lost(node, inputs, records)?;
    let known = KnownPartitions::of_records(records);
    let is_complete =
        records.loss_offsets.is_empty() && !inputs.replicas().any(|replica| !replica.is_stray && known.lacks(replica));
    let rebuild = Rebuild {
        node,
        inputs,
        records,
        // Where the records and the partition dirs differ, the records are right unless some of them are lost.
        authority: if records.loss_offsets.is_empty() { Authority::Records } else { Authority::Dirs },
        // The lost voters may have committed a change that no survivor has.
        known_settings: inputs.known_settings(records, false)?,
        lost_nodes,
    };
    let findings =
        if is_complete { vec![notes::lost_majority(records.end)] } else { notes::lost_settings(inputs, records) };
    draft_rebuild(&rebuild, MetadataMethod::SingleVoter, findings)
}

/// Refuses unless the quorum cannot elect a leader and `records` are the newest. Returns the voters that may be lost.
fn check_majority_lost(
    node: &LocalNode,
    inputs: &MergeInputs<'_>,
    records: &ReadableRecords,
) -> Result<BTreeSet<i32>, MetadataRefusal> {
    let newer = inputs.nodes().filter(|node| node.log.last_change > records.end);
    if let Some(newest) = newest_first(newer).first() {
        let take = "its __cluster_metadata-0 and the meta.properties beside it into a folder DIR on this host, and add --from DIR";
        return Err(RefusalKind::Quorum
            .because(format!("node {} on {} has a newer metadata log", newest.node_id, newest.host))
            .hint(if newest.has_role("controller") {
                format!("Run this command on that node. Or copy {take}.")
            } else {
                format!("That node is not a controller. Copy {take}.")
            }));
    }
    if !inputs.own.has_role("controller") {
        return Err(RefusalKind::NotApplicable
            .because("this node is not a controller, so it cannot be the voter")
            .hint("Run this command on a controller. If all are lost, format a new one with the cluster's id and give it this node's log with --from DIR."));
    }
    if records.image.feature_level(METADATA_VERSION).is_none() {
        return Err(RefusalKind::NotApplicable
            .because("no node has a metadata log that a quorum could start from")
            .hint(format!(
                "Write a new one from the partition dirs: {}",
                CommandLine::metadata_rebuild().facts(Placeholder::Files)
            )));
    }
    let mut voters: BTreeSet<i32> = node.voters().into_iter().collect();
    if let Some(recorded) = &records.voters {
        voters = recorded.iter().map(|voter| voter.id).collect();
    }
    let intact = inputs.nodes().filter(|node| node.log.is_intact && voters.contains(&node.node_id));
    let intact: BTreeSet<i32> = intact.map(|node| node.node_id).collect();
    // The operator may already have made this node the only voter in the configuration.
    let earlier_voter_count = node.quorum_state().map_or(0, |state| state.current_voters.len());
    if intact.len() * 2 > voters.len().max(earlier_voter_count) {
        return Err(RefusalKind::NotApplicable
            .because(format!("a majority of the voters has an intact metadata log: {}", nodes_text(&intact)))
            .hint("Start these voters. The other nodes can then fetch the log from their leader."));
    }
    voters.extend(node.voters());
    voters.extend(node.quorum_state().into_iter().flat_map(|state| state.current_voters));
    Ok(voters)
}

/// Returns this node as the voter of a dynamic quorum, or `None` if the quorum is static.
fn dynamic_voter(node: &LocalNode, records: &ReadableRecords) -> Result<Option<Voter>, MetadataRefusal> {
    if records.voters.is_none() && node.property("controller.quorum.voters").is_some() {
        return Ok(None);
    }
    let id = node.id();
    let recorded = records.voters.iter().flatten().find(|voter| voter.id == id);
    let endpoints = recorded.map_or_else(|| configured_endpoints(node), |voter| voter.endpoints.clone());
    match node.meta().and_then(|meta| meta.directory_id) {
        Some(directory_id) if !endpoints.is_empty() => Ok(Some(Voter { id, directory_id, endpoints })),
        Some(_) => Err(RefusalKind::Incomplete
            .because("the address of this controller is unknown, and a dynamic quorum stores it in the metadata log")
            .hint("Add the controller listener with its host name to advertised.listeners.")),
        None => Err(RefusalKind::Incomplete
            .because("meta.properties has no directory.id, by which a dynamic quorum knows its voters")
            .hint("Restore the original meta.properties of the metadata log dir.")),
    }
}

/// Returns the name, host and port of each controller listener that has a host. An advertised address comes first.
pub(crate) fn configured_endpoints(node: &LocalNode) -> Vec<(String, String, u16)> {
    let endpoint = |name: &str| {
        let mut listeners = node.list_property("advertised.listeners").chain(node.list_property("listeners"));
        listeners.find_map(|listener| {
            let (found, address) = listener.split_once("://")?;
            let (host, port) = address.rsplit_once(':')?;
            let host = host.trim_matches(['[', ']']);
            if !found.eq_ignore_ascii_case(name) || ["", "0.0.0.0", "::"].contains(&host) {
                return None;
            }
            Some((name.to_ascii_uppercase(), host.to_owned(), port.parse().ok()?))
        })
    };
    node.list_property("controller.listener.names").filter_map(endpoint).collect()
}
