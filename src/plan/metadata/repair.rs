//! Chooses how to repair a metadata log by the node's role, and turns a choice of files into a plan of the engine.
//!
//! The repairs that write no record are planned here, and the others in `rewrite`. A *stray* is a partition dir that
//! Kafka has renamed to `-stray` because the metadata did not assign it to the node. The diagnosis gives a `remedy` for
//! the log: `Remove` some files, `Merge` the valid records into a new snapshot, or `Replace` the whole log.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::node::{LocalNode, NodeFacts};
use super::notes::prefer_copy_hint;
use super::partitions::{KnownPartitions, StrayRenames};
use super::refusal::{MetadataRefusal, RefusalKind, listed};
use crate::format::file_name::{
    DELETED_SUFFIX, FileKind, LEADER_EPOCH_CHECKPOINT, METADATA_TOPIC, QUORUM_STATE, segment_file_name,
};
use crate::format::quorum_state::QuorumState;
use crate::log::{Finding, FindingCode, Severity};
use crate::metadata::inspection::{BatchLocation, LogEnd};
use crate::plan::preflight::{
    DirListing, EntryFacts, FixInputs, LogRemedy, METADATA_LOG_DIR, QuorumRole, dir_plan, stamp,
};
use crate::plan::{
    Class, EntryKind, PartitionPlan, PlanKind, Quarantine, RecoveryPlan, Step, StepAction, StepContent, Verdict,
};
use crate::terms::command_line::Subcommand;
use crate::terms::{CommandLine, LeaderEpoch, Order, Placeholder, TopicPartition};

/// The file that keeps Kafka from starting while `__cluster_metadata-0` is being changed.
///
/// Kafka reads an offset from the name of every `.cleaned` file before it loads or recovers a segment, and exits if
/// there is none. Its error message quotes the name.
pub(crate) const GUARD_FILE: &str = "krescue-is-repairing.cleaned";

/// How a plan repairs the metadata log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum MetadataMethod {
    /// Removes damaged files. The remaining files hold all metadata.
    RemoveFiles,
    /// Replaces the log with the quorum leader's, or else empties it so that the node fetches it.
    Refetch,
    /// Replaces the log with the copy of another node.
    Copy,
    /// Writes all records into one new snapshot.
    Merge,
    /// Writes the valid records into one new snapshot, and replaces the lost ones from the partition dirs.
    MergeWithLoss,
    /// Writes a new snapshot from the partition dirs.
    Rebuild,
    /// Makes this node the only voter.
    SingleVoter,
    /// Leaves the log as it is, and only renames `-stray` dirs back.
    RestoreStrays,
}

impl MetadataMethod {
    /// Returns the risk class: C if committed metadata may be lost.
    pub(crate) fn class(self) -> Class {
        match self {
            Self::MergeWithLoss | Self::Rebuild | Self::SingleVoter => Class::C,
            _ => Class::B,
        }
    }

    /// Returns the subcommand that makes and applies such a plan.
    pub(crate) fn subcommand(self) -> Subcommand {
        match self {
            Self::Rebuild => Subcommand::MetadataRebuild,
            Self::SingleVoter => Subcommand::MetadataQuorum,
            _ => Subcommand::MetadataRepair,
        }
    }
}

/// The recommended repair.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum RecommendedRepair {
    /// No repair is recommended.
    None,
    /// Remove the damaged files. The remaining files hold all metadata.
    RemoveFiles,
    /// Give the `-stray` directories their old names back.
    RestoreStrays,
    /// Get the log from the quorum's leader.
    Refetch,
    /// Replace the log with the copy of another node.
    Copy,
    /// Write the readable records into one new snapshot.
    Merge,
    /// Write a new snapshot from the partition directories or from a backup.
    Rebuild,
}

/// Returns the repair that fits the damage and the node's role. A node with a quorum behind it refetches the log. The
/// only voter prefers what loses nothing (removing files, a merge, another node's copy), and rebuilds as a last resort.
pub(crate) fn advise(node: &LocalNode) -> RecommendedRepair {
    let diagnosis = &node.diagnosis;
    let known = KnownPartitions::of_records(&node.records);
    // A record that krescue cannot read may hold any partition.
    let is_understood = node.records.unknown_record.is_none();
    let dirs = || node.replicas.iter().filter(|replica| !node.obsolete_strays.contains(&replica.dir_name));
    let lacks_strays = is_understood && dirs().any(|replica| replica.facts.is_stray && known.lacks(&replica.facts));
    // This is the repair that fits if the log itself can stay.
    let in_place = if !diagnosis.bad_files.is_empty() {
        RecommendedRepair::RemoveFiles
    } else if known.restore_strays_among(node, dirs()).is_ok_and(|strays| strays.renames.is_empty()) {
        RecommendedRepair::None
    } else {
        RecommendedRepair::RestoreStrays
    };
    let has_only_unknown_strays = lacks_strays && in_place == RecommendedRepair::None;
    if matches!(diagnosis.role, QuorumRole::Voter | QuorumRole::Observer) {
        // Only the leader can tell whether a stray still belongs here.
        let needs_leader = diagnosis.remedy != LogRemedy::None || has_only_unknown_strays;
        return if needs_leader { RecommendedRepair::Refetch } else { in_place };
    }
    let lacks_partitions = is_understood && !known.unknown_local_dirs(node).is_empty();
    let is_broker = node.log.quorum.as_ref().is_none_or(|config| config.is_broker);
    // Every broker keeps a copy of the metadata log, so any other broker has one to take.
    let has_other_copies = !is_broker || !node.other_brokers().is_empty();
    let is_lossless = node.records.loss_offsets.is_empty() && node.records.applied_count > 0 && !node.may_lack_end();
    // A startup has truncated the log, and Kafka has not deleted the segments yet.
    if node.records.with_deleted_segments.is_some() && !has_other_copies {
        return RecommendedRepair::Merge;
    }
    if !lacks_partitions {
        match diagnosis.remedy {
            LogRemedy::Remove { .. } => return RecommendedRepair::RemoveFiles,
            LogRemedy::None if has_only_unknown_strays => return RecommendedRepair::Rebuild,
            LogRemedy::None => return in_place,
            LogRemedy::Merge | LogRemedy::Replace if is_lossless => return RecommendedRepair::Merge,
            LogRemedy::Merge | LogRemedy::Replace => {}
        }
    }
    match diagnosis.remedy {
        _ if has_other_copies => RecommendedRepair::Copy,
        LogRemedy::Merge | LogRemedy::Remove { .. } => RecommendedRepair::Merge,
        LogRemedy::None | LogRemedy::Replace => RecommendedRepair::Rebuild,
    }
}

/// Plans to remove the damaged files that the log does not need, and to restore the strays that it knows.
pub(crate) fn plan_in_place(node: &LocalNode) -> Result<MetadataDraft, MetadataRefusal> {
    let mut files: BTreeSet<String> = node.diagnosis.bad_files.iter().cloned().collect();
    let mut keep_from = None;
    if let LogRemedy::Remove { files: damaged, keep_from: place } = &node.diagnosis.remedy {
        files.extend(damaged.iter().cloned());
        keep_from.clone_from(place);
    }
    let strays = KnownPartitions::of_records(&node.records).restore_strays(node)?;
    if let Some(problem) = &node.diagnosis.other_problem
        && files.is_empty()
        && strays.renames.is_empty()
    {
        let text = format!("no repair of the metadata log helps. {}", problem.finding.text.trim_end_matches('.'));
        return Err(RefusalKind::NotApplicable.because(text).hint(&problem.finding.next));
    }
    Ok(MetadataDraft {
        method: if files.is_empty() { MetadataMethod::RestoreStrays } else { MetadataMethod::RemoveFiles },
        change: FileChange::Remove { files, keep_from },
        strays,
        findings: Vec::new(),
    })
}

/// Refuses to keep the only voter's log if it lacks partitions of the `others`, as after a startup without it.
pub(crate) fn check_knows_others(node: &LocalNode, others: &[NodeFacts]) -> Result<(), MetadataRefusal> {
    let lacking = KnownPartitions::of_records(&node.records).unknown_partitions_of(others);
    if node.diagnosis.role != QuorumRole::OnlyVoter || lacking.is_empty() {
        return Ok(());
    }
    Err(RefusalKind::Incomplete
        .because(format!(
            "the metadata log does not know these partitions, so the brokers would rename them to -stray: {}",
            listed(lacking)
        ))
        .hint(prefer_copy_hint())
        .hint(format!("Otherwise run {} with the same --facts.", CommandLine::metadata_rebuild())))
}

/// Refuses a quorum leader that has lost records, because this node's copy may then be the last one. `committed` is
/// the leader's epoch and high watermark, and `known` is what its metadata holds.
pub(crate) fn check_leader(
    node: &LocalNode,
    committed: LogEnd,
    known: &KnownPartitions,
) -> Result<(), MetadataRefusal> {
    let restore_hint = format!(
        "If the controllers lost their log, stop them and keep this copy. Then run on a controller: {}",
        CommandLine::metadata_check()
    );
    let lacking = known.unknown_local_dirs(node);
    if !lacking.is_empty() {
        return Err(RefusalKind::Quorum
            .because(format!(
                "the quorum leader does not know these partitions, so the node would rename them to -stray: {}",
                listed(lacking)
            ))
            .hint(&restore_hint)
            .hint("If their topics were deleted, move the directories out of the log dirs."));
    }
    // A snapshot holds only committed records.
    let snapshot = node.inspection().and_then(|log| log.snapshots.last());
    let ahead =
        snapshot.filter(|snapshot| snapshot.end_offset > committed.offset || snapshot.epoch.0 > committed.epoch);
    let Some(snapshot) = ahead else { return Ok(()) };
    let text = format!(
        "the quorum leader has lost records: it is at offset {} in epoch {}, but this node has the snapshot {}",
        committed.offset, committed.epoch, snapshot.name
    );
    Err(RefusalKind::Quorum.because(text).hint(&restore_hint))
}

/// What the quorum leader has.
pub(crate) struct LeaderMetadata {
    pub(crate) known: KnownPartitions,
    /// The leader's id and epoch.
    pub(crate) elected: (i32, LeaderEpoch),
    /// Its newest snapshot and the log after it; `None` if only a broker could be asked.
    pub(crate) files: Option<Vec<(String, Vec<u8>)>>,
}

/// Plans to replace the log with the leader's. Unless `is_forced`, an undamaged log stays if the leader knows none of
/// the strays.
///
/// Only a node whose partitions never had a record may start on an empty metadata log. Kafka can take the first part
/// that it fetches for the whole log, and then renames the partitions of newer topics to `-stray`.
pub(crate) fn plan_refetch(
    node: &LocalNode,
    leader: LeaderMetadata,
    is_forced: bool,
) -> Result<MetadataDraft, MetadataRefusal> {
    let strays = leader.known.restore_strays(node)?;
    let diagnosis = &node.diagnosis;
    let is_damaged = diagnosis.remedy != LogRemedy::None || !diagnosis.bad_files.is_empty();
    let changes_files = diagnosis.has_records || !diagnosis.bad_files.is_empty() || leader.files.is_some();
    let has_work = !strays.renames.is_empty() || (is_forced || is_damaged) && changes_files;
    let starts_empty = leader.files.is_none() && (has_work || !diagnosis.has_records);
    if starts_empty && node.replicas.iter().any(|replica| !replica.facts.is_empty()) {
        return Err(RefusalKind::Quorum
            .because("no controller gave its log to krescue, and this broker must not start without one")
            .hint("While it fetches the log, Kafka can create its newest partitions again, empty. If it then leads them, the other replicas delete their records.")
            .hint("Let krescue reach the controller listener, with --broker-login or --command-config FILE if that needs a login.")
            .hint(format!("Or take the log of a stopped node: {}", CommandLine::metadata_repair().from(Placeholder::Dir))));
    }
    let mut findings = Vec::new();
    if has_work && diagnosis.role == QuorumRole::Voter {
        let text = "Keep all other voters up until this node has started and caught up.";
        findings.push(Finding::new(FindingCode::ManualStep, Severity::Warning, text));
    }
    let change = if has_work {
        let mut files = leader.files.unwrap_or_default();
        // A voter that knows the leader of an epoch gives no vote in it.
        if diagnosis.role == QuorumRole::Voter && !files.is_empty() {
            let (id, epoch) = leader.elected;
            files.push((QUORUM_STATE.to_owned(), QuorumState::encode_without_vote(epoch, Some(id))));
        }
        FileChange::Replace(files)
    } else {
        FileChange::Remove { files: BTreeSet::new(), keep_from: None }
    };
    Ok(MetadataDraft { method: MetadataMethod::Refetch, change, strays, findings })
}

/// What happens to the files of `__cluster_metadata-0`.
#[derive(Debug)]
pub(super) enum FileChange {
    /// These files are removed. The batches from `keep_from` on become a new segment first.
    Remove { files: BTreeSet<String>, keep_from: Option<BatchLocation> },
    /// These files replace all others.
    Replace(Vec<(String, Vec<u8>)>),
}

/// A repair that is decided.
#[derive(Debug)]
pub(crate) struct MetadataDraft {
    pub(crate) method: MetadataMethod,
    pub(super) change: FileChange,
    pub(super) strays: StrayRenames,
    pub(super) findings: Vec<Finding>,
}

impl MetadataDraft {
    pub(crate) fn removes(&self, file: &str) -> bool {
        match &self.change {
            FileChange::Remove { files, .. } => files.contains(file),
            FileChange::Replace(_) => true,
        }
    }

    pub(crate) fn note(&mut self, findings: impl IntoIterator<Item = Finding>) {
        self.findings.extend(findings);
    }

    /// Records that the operator has declared the `silent` controllers stopped. The apply relies on this finding.
    pub(crate) fn assume_stopped(&mut self, silent: &[String]) {
        let text = format!(
            "These controllers did not answer, and count as stopped: {}. If one of them is running, the quorum can lose \
             committed metadata.",
            silent.join(", ")
        );
        let finding = Finding::new(FindingCode::ControllerAway, Severity::Warning, text);
        self.note((!silent.is_empty()).then_some(finding));
    }

    /// Returns the plan. Its steps need no order, because the engine keeps Kafka from starting until all are durable.
    pub(crate) fn into_plan(mut self, node: &LocalNode, inputs: FixInputs) -> Result<RecoveryPlan, MetadataRefusal> {
        let entries = node.dir().map_or(&[][..], |dir| dir.entries.as_slice());
        if let Some(entry) = entries.iter().find(|entry| entry.kind != EntryKind::File) {
            return Err(RefusalKind::NotApplicable
                .because(format!("{METADATA_LOG_DIR}/{} is not a regular file, so it cannot be backed up", entry.name))
                .hint("Move it out of the log dirs."));
        }
        let changes_nothing = self.strays.renames.is_empty()
            && matches!(&self.change, FileChange::Remove { files, .. } if files.is_empty());
        let steps = if changes_nothing { Vec::new() } else { self.steps(entries, node) };
        let verdict = if steps.is_empty() { Verdict::Nothing } else { Verdict::Mend };
        self.findings.append(&mut self.strays.findings);
        let mut log = Some(PartitionPlan {
            steps,
            findings: self.findings,
            stamps: entries.iter().map(stamp).collect(),
            ..PartitionPlan::of(METADATA_LOG_DIR.to_owned(), Some(TopicPartition::new(METADATA_TOPIC, 0)), verdict)
        });
        let mut log_dirs = Vec::new();
        for dir in node.startup.dirs.iter().filter(|dir| dir.listing == DirListing::Listed) {
            // With no preflight problems to fix, this plan changes nothing yet. `mends` are its top-level changes.
            let mut plan = dir_plan(dir, &[]);
            let renames = self.strays.renames.iter().filter(|(path, _)| *path == dir.path);
            plan.mends = renames.map(|(_, repair)| repair.clone()).collect();
            if node.startup.config.metadata_dir.as_ref() == Some(&dir.path) {
                plan.partitions.retain(|log| log.dir_name != METADATA_LOG_DIR);
                plan.partitions.extend(log.take());
                plan.partitions.order_by(|a, b| a.dir_name.cmp(&b.dir_name));
            }
            log_dirs.push(plan);
        }
        Ok(inputs.into_plan(PlanKind::Metadata(self.method), &node.startup, log_dirs))
    }

    /// Returns the file operations in `__cluster_metadata-0`. A start that `GUARD_FILE` stops still creates an empty
    /// `leader-epoch-checkpoint` and deletes the `.deleted` files. The steps do the same, so that such a start leaves a
    /// state from which the plan can be resumed or undone.
    fn steps(&mut self, entries: &[EntryFacts], node: &LocalNode) -> Vec<Step> {
        let len = |name: &str| entries.iter().find(|entry| entry.name == name).map(|entry| entry.len);
        let mut reason = step_reason(self.method).to_owned();
        // The hash does not cover findings, and a plan that was made without this assumption must not stand in.
        if self.findings.iter().any(|finding| finding.code == FindingCode::ControllerAway) {
            reason.push_str(", and silent controllers count as stopped");
        }
        let step = |file: &str, action| Step::new(file, action, Quarantine::Keep, &reason);
        let write =
            |file: &str, bytes| step(file, StepAction::Write { content: StepContent::new(bytes), replaces: len(file) });
        let mut steps = Vec::new();
        if len(LEADER_EPOCH_CHECKPOINT).is_none_or(|len| len > 0 && self.removes(LEADER_EPOCH_CHECKPOINT)) {
            steps.push(write(LEADER_EPOCH_CHECKPOINT, Vec::new()));
        }
        // A voter gets a new `quorum-state`, because without one it could vote twice in an epoch.
        if self.method == MetadataMethod::RemoveFiles && self.removes(QUORUM_STATE) {
            let vote = node.next_quorum_state(&node.records, node.records.end.epoch);
            steps.extend(vote.map(|bytes| write(QUORUM_STATE, bytes)));
        }
        match &mut self.change {
            FileChange::Replace(files) => steps.extend(files.drain(..).map(|(name, bytes)| write(&name, bytes))),
            FileChange::Remove { keep_from: Some(place), .. } => {
                let name = segment_file_name(place.offset, FileKind::Log);
                let action = StepAction::CopyPart {
                    source: place.file.clone(),
                    start: place.position,
                    len: len(&place.file).unwrap_or(0).saturating_sub(place.position),
                    replaces: len(&name),
                };
                steps.push(step(&name, action));
            }
            FileChange::Remove { .. } => {}
        }
        let written: BTreeSet<String> = steps.iter().map(|step| step.file.clone()).collect();
        let removed = entries.iter().filter(|entry| {
            let name = entry.name.as_str();
            name != LEADER_EPOCH_CHECKPOINT
                && !written.contains(name)
                && (self.removes(name) || name.ends_with(DELETED_SUFFIX))
        });
        steps.extend(removed.map(|entry| step(&entry.name, StepAction::Remove { len: entry.len })));
        steps
    }
}

/// Returns the reason of the steps. It differs between methods, so that the plans' hashes do. The only steps of
/// `RestoreStrays` are those that repeat what a stopped start does, as `MetadataDraft::steps` explains.
fn step_reason(method: MetadataMethod) -> &'static str {
    match method {
        MetadataMethod::RemoveFiles => "the remaining files hold all metadata",
        MetadataMethod::Refetch => "the quorum leader's log replaces this one",
        MetadataMethod::Copy => "another node's copy replaces the log",
        MetadataMethod::Merge => "one snapshot holds all records",
        MetadataMethod::MergeWithLoss => "one snapshot holds the valid records",
        MetadataMethod::Rebuild => "one snapshot describes the partition dirs",
        MetadataMethod::SingleVoter => "one snapshot starts a quorum of this node",
        MetadataMethod::RestoreStrays => "Kafka does this at startup too",
    }
}
