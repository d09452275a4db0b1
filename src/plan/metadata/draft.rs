//! Turns a choice of files into a plan of the engine.

use std::collections::BTreeSet;

use super::MetadataMethod;
use super::assignment::Strays;
use super::node::LocalNode;
use super::refusal::{Refusal, RefusalKind};
use crate::cluster::inspection::BatchLocation;
use crate::format::file_name::{
    DELETED_SUFFIX, FileKind, LEADER_EPOCH_CHECKPOINT, METADATA_TOPIC, QUORUM_STATE, segment_file_name,
};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::preflight::{DirState, EntryFacts, FixInputs, METADATA_LOG_DIR, dir_plan, stamp};
use crate::plan::{
    Content, EntryKind, HandOver, PartitionPlan, PlanKind, Quarantine, RecoveryPlan, Step, StepAction, Verdict,
};
use crate::terms::{Order, TopicPartition};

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
pub(crate) struct Draft {
    pub(crate) method: MetadataMethod,
    pub(super) change: FileChange,
    pub(super) strays: Strays,
    /// What the operator must know.
    pub(super) findings: Vec<Finding>,
}

impl Draft {
    /// Returns whether the repair deletes `file`.
    pub(crate) fn removes(&self, file: &str) -> bool {
        match &self.change {
            FileChange::Remove { files, .. } => files.contains(file),
            FileChange::Replace(_) => true,
        }
    }

    /// Adds something that the operator must know.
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
    pub(crate) fn into_plan(mut self, node: &LocalNode, inputs: FixInputs) -> Result<RecoveryPlan, Refusal> {
        let entries = node.dir().map_or(&[][..], |dir| dir.entries.as_slice());
        if let Some(entry) = entries.iter().find(|entry| entry.kind != EntryKind::File) {
            return Err(RefusalKind::NotApplicable
                .because(format!("{METADATA_LOG_DIR}/{} is not a regular file, so it cannot be backed up", entry.name))
                .hint("Move it out of the log dirs."));
        }
        let is_idle = self.strays.renames.is_empty()
            && matches!(&self.change, FileChange::Remove { files, .. } if files.is_empty());
        let steps = if is_idle { Vec::new() } else { self.steps(entries, node) };
        let verdict = if steps.is_empty() { Verdict::Nothing } else { Verdict::Mend };
        self.findings.append(&mut self.strays.findings);
        let mut log = Some(PartitionPlan {
            steps,
            findings: self.findings,
            stamps: entries.iter().map(stamp).collect(),
            ..PartitionPlan::of(METADATA_LOG_DIR.to_owned(), Some(TopicPartition::new(METADATA_TOPIC, 0)), verdict)
        });
        let mut log_dirs = Vec::new();
        for dir in node.startup.dirs.iter().filter(|dir| dir.state == DirState::Listed) {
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
        Ok(RecoveryPlan {
            schema: 1,
            act: PlanKind::Metadata(self.method),
            kafka_version: node.startup.version,
            version_source: inputs.version_source,
            is_version_guessed: inputs.is_version_guessed,
            now: node.startup.now,
            hand_over: HandOver::None,
            quarantine: inputs.quarantine,
            undoes: None,
            beside_broker: false,
            log_dirs,
        })
    }

    /// A start that the guard file stops still creates an empty `leader-epoch-checkpoint` and deletes the `.deleted`
    /// files. The steps do the same, so that such a start leaves a state from which the plan can be resumed or undone.
    fn steps(&mut self, entries: &[EntryFacts], node: &LocalNode) -> Vec<Step> {
        let len = |name: &str| entries.iter().find(|entry| entry.name == name).map(|entry| entry.len);
        let mut reason = reason(self.method).to_owned();
        // The hash does not cover findings, and a plan that was made without this assumption must not stand in.
        if self.findings.iter().any(|finding| finding.code == FindingCode::ControllerAway) {
            reason.push_str(", and silent controllers count as stopped");
        }
        let step = |file: &str, action| Step {
            file: file.to_owned(),
            action,
            quarantine: Quarantine::Keep,
            after_sync: false,
            reason: reason.clone(),
        };
        let write = |file: &str, bytes| {
            let content = Content::new(bytes);
            let replaces = len(file);
            step(file, StepAction::Write { content, replaces })
        };
        let mut steps = Vec::new();
        if len(LEADER_EPOCH_CHECKPOINT).is_none_or(|len| len > 0 && self.removes(LEADER_EPOCH_CHECKPOINT)) {
            steps.push(write(LEADER_EPOCH_CHECKPOINT, Vec::new()));
        }
        if self.method == MetadataMethod::RemoveFiles && self.removes(QUORUM_STATE) {
            let vote = node.next_vote(&node.records, node.records.end.epoch);
            steps.extend(vote.map(|bytes| write(QUORUM_STATE, bytes)));
        }
        match &mut self.change {
            FileChange::Replace(files) => {
                steps.extend(files.drain(..).map(|(name, bytes)| write(&name, bytes)));
            }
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

/// Returns the reason of the steps. It differs between methods, so that the plans' hashes do.
fn reason(method: MetadataMethod) -> &'static str {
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
