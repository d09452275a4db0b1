//! Plans one new snapshot from the readable records and, where records are lost, from the partition dirs.

use std::collections::{BTreeMap, BTreeSet};

use super::MetadataMethod;
use super::assignment::Assignment;
use super::copy::LogCopy;
use super::draft::{Draft, FileChange};
use super::facts::NodeFacts;
use super::node::{LocalNode, check_known, check_release};
use super::notes;
use super::partitions::{Authority, EPOCH_MARGIN};
use super::protection::Known;
use super::quorum::own_voter;
use super::rebuild::Rebuild;
use super::refusal::{Refusal, RefusalKind};
use crate::cluster::inspection::{LogEnd, ReadableRecords};
use crate::cluster::release_support::METADATA_VERSION;
use crate::format::file_name::{META_PROPERTIES, metadata_snapshot_name};
use crate::format::metadata_record::{Voter, encode};
use crate::plan::preflight::{LogRemedy, Role};
use crate::terms::{CommandLine, LeaderEpoch, Offset, Placeholder, ProducerId, Timestamp};

/// A new snapshot ends this far after the longest known log.
const OFFSET_MARGIN: i64 = 1_000_000;

/// What a new snapshot is made from, apart from this node's records.
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct MergeInputs<'a> {
    pub(crate) own: &'a NodeFacts,
    pub(crate) others: &'a [NodeFacts],
    /// A log whose records are used instead of this node's.
    pub(crate) copy: Option<&'a LogCopy>,
    /// The settings of `--topic-config`, by topic.
    pub(crate) topic_configs: &'a BTreeMap<String, BTreeMap<String, String>>,
    /// Whether the operator accepts that nodes or partitions are missing.
    pub(crate) allow_missing: bool,
    /// Whether the operator says that no setting changed after the records end.
    pub(crate) trust_settings: bool,
    /// The levels of `--feature`.
    pub(crate) features: &'a BTreeMap<String, i16>,
}

impl<'a> MergeInputs<'a> {
    pub(super) fn nodes(&self) -> impl Iterator<Item = &'a NodeFacts> + use<'a> {
        std::iter::once(self.own).chain(self.others)
    }

    pub(super) fn brokers(&self) -> impl Iterator<Item = &'a NodeFacts> + use<'a> {
        self.nodes().filter(|node| node.has_role("broker"))
    }

    /// Returns the records to start from. Refuses if krescue does not know them, or the release of a node.
    pub(super) fn records(&self, node: &'a LocalNode) -> Result<&'a ReadableRecords, Refusal> {
        node.check_understood()?;
        for other in self.others {
            let release = other.setup.as_ref().and_then(|setup| setup.kafka_version);
            release.map_or(Ok(()), |release| check_release(other.node_id, release))?;
        }
        match self.copy {
            Some(copy) => copy.check_usable(node).map(|()| &copy.records),
            None => Ok(&node.records),
        }
    }

    /// Returns which settings of `records` are right. `is_located` is set if no record is missing after the last loss.
    pub(super) fn known(&self, records: &ReadableRecords, is_located: bool) -> Result<Known, Refusal> {
        match (self.trust_settings, records.is_whole()) {
            (true, true) => Ok(Known::All),
            (true, false) => Err(RefusalKind::NotApplicable
                .because("--trust-settings needs records that are complete up to their end, but some are lost")
                .hint("Leave it out, and give the settings that you know with --topic-config FILE.")),
            (false, _) if is_located => Ok(Known::AfterLastLoss),
            (false, _) => Ok(Known::Nothing),
        }
    }

    pub(super) fn backup_time(&self) -> Option<Timestamp> {
        self.copy?.backup_time
    }

    /// Returns for how many milliseconds the partitions were written after the backup.
    pub(super) fn time_after_backup(&self) -> i64 {
        let written = self.nodes().filter_map(|node| node.setup.as_ref()?.last_write).max();
        let times = written.zip(self.backup_time());
        times.map_or(0, |(written, saved)| written.0.saturating_sub(saved.0).max(0))
    }

    /// Returns the highest position of every known log. After a backup, the lost log may have grown by a record each
    /// millisecond and an epoch each minute.
    pub(super) fn ends(&self) -> impl Iterator<Item = LogEnd> + use<'a> {
        let elapsed = self.time_after_backup();
        let minutes = i32::try_from(elapsed / 60_000).unwrap_or(i32::MAX);
        let copied = self.copy.map(|copy| LogEnd {
            epoch: copy.records.end.epoch.saturating_add(minutes),
            offset: Offset(copy.records.end.offset.0.saturating_add(elapsed)),
        });
        self.nodes().map(|node| node.log.highest).chain(copied)
    }
}

/// Plans a new snapshot for a voter. `method` is [`MetadataMethod::Merge`] or [`MetadataMethod::Rebuild`].
pub(crate) fn plan_merge<'a>(
    node: &'a LocalNode,
    inputs: &MergeInputs<'a>,
    method: MetadataMethod,
) -> Result<Draft, Refusal> {
    if node.diagnosis.role == Role::Observer {
        return Err(RefusalKind::NotApplicable
            .because("this node is not a voter, so the cluster does not take its metadata from here")
            .hint(format!("To fetch the log from the quorum again: {}", CommandLine::metadata_repair()))
            .hint(format!("If the controllers lost their log too, run {} > FILE here, and rebuild on a controller with --facts FILE.", CommandLine::metadata_export())));
    }
    let local = inputs.records(node)?;
    let records = local.fullest();
    check_known(records, "a truncated segment")?;
    let known = Assignment::of(&records.image, records.deleted_topics.clone());
    let is_rebuild = method == MetadataMethod::Rebuild;
    let mut replicas = inputs.nodes().flat_map(|node| &node.replicas);
    let lacks_dirs = replicas.any(|replica| known.lacks(replica) && (is_rebuild || !replica.is_stray));
    let lacks_end = node.may_lack_end();
    let is_exact = records.losses.is_empty() && !lacks_dirs && records.image.feature(METADATA_VERSION).is_some();
    let sees_partitions = inputs.nodes().any(|node| node.has_role("broker"));
    let is_own_exact = if inputs.copy.is_some() {
        let own = Assignment::local(node);
        let mut replicas = inputs.nodes().flat_map(|node| &node.replicas);
        inputs.own.log.is_intact && !replicas.any(|replica| own.lacks(replica))
    } else {
        is_exact
    };
    if is_rebuild
        && is_own_exact
        && sees_partitions
        && node.records.with_truncated.is_none()
        && (!lacks_end || node.diagnosis.remedy == LogRemedy::None)
    {
        return Err(RefusalKind::NotApplicable
            .because(
                "the metadata log has lost no record and knows every partition, so a rebuild would only lose settings",
            )
            .hint(format!("See whether it needs another repair: {}", CommandLine::metadata_check())));
    }
    let has_fault = node
        .inspection()
        .is_some_and(|log| log.damage.is_empty() && log.snapshot_damage.is_none() && log.replayed.fault.is_some());
    if is_exact && !is_rebuild && !lacks_end && !has_fault {
        let mut values = records.state.snapshot_values(&records.image);
        let next_id = records.state.next_producer_id;
        values.extend((next_id > 0).then(|| encode::producer_ids(ProducerId(next_id))));
        let snapshot = new_snapshot(node, inputs.ends(), records.voters.as_deref(), &values)?;
        let restart = (!node.other_brokers().is_empty()).then(notes::restart_brokers);
        return Ok(Draft {
            method,
            change: FileChange::Replace(vec![snapshot]),
            strays: known.restore_strays(node)?,
            findings: restart.into_iter().collect(),
        });
    }
    check_no_copy(inputs)?;
    // Unless the place of the loss is known, any topic may have lost a setting.
    let is_located = !records.losses.is_empty() && !lacks_end && inputs.copy.is_none();
    let rebuild = Rebuild {
        node,
        inputs,
        records,
        authority: Authority::Dirs,
        known: inputs.known(records, is_located)?,
        lost_nodes: BTreeSet::new(),
    };
    let result = rebuild.run()?;
    let voters = own_voter(node, records)?;
    let snapshot = new_snapshot(node, inputs.ends(), voters.as_ref().map(std::slice::from_ref), &result.values)?;
    let mut findings = notes::losses(inputs, records);
    if inputs.copy.is_some() && node.records.last_change > records.end {
        findings.push(notes::newer_records_dropped(records.end, node.records.last_change));
    }
    findings.extend(result.findings);
    findings.extend(notes::other_nodes(node, inputs, voters.is_some()));
    Ok(Draft {
        method: if is_rebuild { method } else { MetadataMethod::MergeWithLoss },
        change: FileChange::Replace(vec![snapshot]),
        strays: result.assignment.restore_strays(node)?,
        findings,
    })
}

/// Refuses while another node has an intact and current log that knows every topic.
fn check_no_copy(inputs: &MergeInputs<'_>) -> Result<(), Refusal> {
    let replicas = inputs.nodes().flat_map(|node| &node.replicas);
    let topic_ids: BTreeSet<_> = replicas.map(|replica| replica.topic_id).collect();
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
pub(super) fn new_snapshot(
    node: &LocalNode,
    ends: impl Iterator<Item = LogEnd>,
    voters: Option<&[Voter]>,
    values: &[Vec<u8>],
) -> Result<(String, Vec<u8>), Refusal> {
    let (epoch, offset) = ends.fold((0, 0), |(epoch, offset), end| (end.epoch.max(epoch), end.offset.0.max(offset)));
    let (Some(new_epoch), Some(new_offset)) = (epoch.checked_add(EPOCH_MARGIN), offset.checked_add(OFFSET_MARGIN))
    else {
        return Err(RefusalKind::Conflict
            .because(format!("a metadata log claims epoch {epoch} and offset {offset}, and no higher ones exist"))
            .hint("Move the file with that number out of the log dirs."));
    };
    // The time comes from the files, so that the same files give the same plan. A partition that is newer than the snapshot
    // would be searched for signs of a lost end.
    let formatted = node.home().and_then(|home| home.entry(META_PROPERTIES));
    let timestamp = Timestamp(formatted.map_or(0, |file| file.mtime_ns / 1_000_000)).max(node.records.timestamp());
    let timestamp = timestamp.max(node.last_write().unwrap_or(Timestamp::NONE));
    let epoch = LeaderEpoch(new_epoch);
    Ok((metadata_snapshot_name(Offset(new_offset), epoch), encode::snapshot(epoch, timestamp, voters, values)))
}
