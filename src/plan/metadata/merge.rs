//! Plans one new snapshot from the readable records and, where records are lost, from the partition dirs.

use std::collections::{BTreeMap, BTreeSet};

use super::MetadataMethod;
use super::assignment::Assignment;
use super::copy::LogCopy;
use super::draft::{Draft, FileChange};
use super::facts::NodeFacts;
use super::node::{LocalNode, check_known};
use super::notes;
use super::partitions::{Authority, EPOCH_MARGIN};
use super::quorum::own_voter;
use super::rebuild::Rebuild;
use super::refusal::{Refusal, RefusalKind};
use crate::cluster::inspection::{LogEnd, ReadableRecords};
use crate::cluster::release_support::METADATA_VERSION;
use crate::format::file_name::{META_PROPERTIES, metadata_snapshot_name};
use crate::format::metadata_record::{Voter, encode};
use crate::plan::preflight::{LogRemedy, Role};
use crate::terms::{LeaderEpoch, Offset, Timestamp};

/// A new snapshot ends this far after the longest known log.
const OFFSET_MARGIN: i64 = 1_000_000;

/// What a new snapshot is made from, apart from this node's records.
pub(crate) struct MergeInputs<'a> {
    pub(crate) own: &'a NodeFacts,
    pub(crate) others: &'a [NodeFacts],
    /// A log whose records are used instead of this node's.
    pub(crate) copy: Option<&'a LogCopy>,
    /// The settings of `--topic-config`, by topic.
    pub(crate) topic_configs: &'a BTreeMap<String, BTreeMap<String, String>>,
    /// Whether the operator accepts that nodes or partitions are missing.
    pub(crate) allow_missing: bool,
}

impl<'a> MergeInputs<'a> {
    pub(super) fn nodes(&self) -> impl Iterator<Item = &'a NodeFacts> + use<'a> {
        std::iter::once(self.own).chain(self.others)
    }

    pub(super) fn records(&self, node: &'a LocalNode) -> Result<&'a ReadableRecords, Refusal> {
        match self.copy {
            Some(copy) => copy.check_usable(node).map(|()| &copy.records),
            None => Ok(&node.records),
        }
    }

    /// Returns the highest position of every known log.
    pub(super) fn ends(&self) -> impl Iterator<Item = LogEnd> + use<'a> {
        let copied = self.copy.map(|copy| copy.records.end);
        self.nodes().map(|it| it.log.highest).chain(copied)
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
            .hint("To fetch the log from the quorum again: krescue metadata repair")
            .hint("If the controllers lost their log too, run krescue metadata export > FILE here, and rebuild on a controller with --facts FILE."));
    }
    let local = inputs.records(node)?;
    let records = local.fullest();
    check_known(records, "a truncated segment")?;
    let known = Assignment::of(&records.image, records.deleted_topics.clone());
    let is_rebuild = method == MetadataMethod::Rebuild;
    let mut replicas = inputs.nodes().flat_map(|it| &it.replicas);
    let lacks_dirs = replicas.any(|it| known.lacks(it) && (is_rebuild || !it.is_stray));
    let lacks_end = node.may_lack_end();
    let is_exact = records.losses.is_empty()
        && !lacks_dirs
        && records.image.feature(METADATA_VERSION).is_some();
    let sees_partitions = inputs.nodes().any(|it| it.has_role("broker"));
    let is_own_exact = if inputs.copy.is_some() {
        let own = Assignment::local(node);
        let mut replicas = inputs.nodes().flat_map(|it| &it.replicas);
        inputs.own.log.is_intact && !replicas.any(|it| own.lacks(it))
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
            .because("the metadata log has lost no record and knows every partition, so a rebuild would only lose settings")
            .hint("See whether it needs another repair: krescue metadata check"));
    }
    let has_fault = node.inspection().is_some_and(|log| {
        log.damage.is_empty() && log.snapshot_damage.is_none() && log.replayed.fault.is_some()
    });
    if is_exact && !is_rebuild && !lacks_end && !has_fault {
        let snapshot = new_snapshot(
            node,
            inputs.ends(),
            records.voters.as_deref(),
            &records.values,
        )?;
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
    let no_topics = BTreeSet::new();
    let is_located = !records.losses.is_empty() && !lacks_end && inputs.copy.is_none();
    let rebuild = Rebuild {
        node,
        inputs,
        records,
        authority: Authority::Dirs,
        complete_topics: Some(if is_located {
            &records.complete_topics
        } else {
            &no_topics
        }),
        lost_nodes: BTreeSet::new(),
    };
    let result = rebuild.run()?;
    let voters = own_voter(node, records)?;
    let snapshot = new_snapshot(
        node,
        inputs.ends(),
        voters.as_ref().map(std::slice::from_ref),
        &result.values,
    )?;
    let mut findings = notes::losses(node, records);
    if inputs.copy.is_some() && node.records.last_change > records.end {
        findings.push(notes::newer_records_dropped(
            records.end,
            node.records.last_change,
        ));
    }
    findings.extend(result.findings);
    findings.extend(notes::other_nodes(node, inputs, voters.is_some()));
    Ok(Draft {
        method: if is_rebuild {
            method
        } else {
            MetadataMethod::MergeWithLoss
        },
        change: FileChange::Replace(vec![snapshot]),
        strays: result.assignment.restore_strays(node)?,
        findings,
    })
}

/// Refuses while another node has an intact and current log that knows every topic.
fn check_no_copy(inputs: &MergeInputs<'_>) -> Result<(), Refusal> {
    let replicas = inputs.nodes().flat_map(|it| &it.replicas);
    let topic_ids: BTreeSet<_> = replicas.map(|it| it.topic_id).collect();
    let is_enough = |other: &&NodeFacts| {
        other.log.is_intact
            && topic_ids.is_subset(&other.log.topic_ids)
            && inputs.nodes().all(|it| it.log.last_change <= other.log.end)
    };
    let best = inputs
        .others
        .iter()
        .filter(is_enough)
        .max_by_key(|it| it.log.end);
    match best.filter(|it| inputs.copy.is_none_or(|copy| it.log.last_change > copy.records.end)) {
        Some(other) => Err(RefusalKind::NotApplicable
            .because(format!("node {} on {} has an intact copy of the metadata log", other.node_id, other.host))
            .hint("Copy its __cluster_metadata-0 and the meta.properties beside it into a folder DIR on this host, then run: krescue metadata repair --from DIR")),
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
    let (epoch, offset) = ends.fold((0, 0), |(epoch, offset), end| {
        (end.epoch.max(epoch), end.offset.0.max(offset))
    });
    let (Some(new_epoch), Some(new_offset)) = (
        epoch.checked_add(EPOCH_MARGIN),
        offset.checked_add(OFFSET_MARGIN),
    ) else {
        return Err(RefusalKind::Conflict
            .because(format!(
                "a metadata log claims epoch {epoch} and offset {offset}, and no higher ones exist"
            ))
            .hint("Move the file with that number out of the log dirs."));
    };
    // The time comes from the files, so that the same files give the same plan.
    let formatted = node.home().and_then(|home| home.entry(META_PROPERTIES));
    let timestamp =
        Timestamp(formatted.map_or(0, |it| it.mtime_ns / 1_000_000)).max(node.records.timestamp());
    let epoch = LeaderEpoch(new_epoch);
    Ok((
        metadata_snapshot_name(Offset(new_offset), epoch),
        encode::snapshot(epoch, timestamp, voters, values),
    ))
}
