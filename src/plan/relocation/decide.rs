//! Decides whether a partition can be moved, and orders the steps.

use super::{Relocation, RelocationInputs, RelocationPlan, SourceFile, TargetCopy};
use crate::format::file_name::{DirName, PartitionFile, delete_dir_name, leading_offset};
use crate::format::quantity::size_text;
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::replicas::UNKNOWN_ISR;
use crate::plan::{Quarantine, Step, StepAction, StopState, Verdict};
use crate::terms::{CommandLine, Offset};

/// Plans the move of one partition to another log dir.
pub(crate) fn plan_relocation(inputs: &RelocationInputs) -> RelocationPlan {
    let mut plan = RelocationPlan {
        verdict: Verdict::Nothing,
        steps: Vec::new(),
        findings: Vec::new(),
        removes_target_marker: false,
        log_start_offset: log_start(inputs),
        log_end_offset: if inputs.stop == StopState::Clean { inputs.recovery_point } else { None },
    };
    if let Some(cause) = refusal(inputs) {
        plan.verdict = Verdict::Refused { cause };
        return plan;
    }
    let aside = delete_dir_name(&inputs.topic_partition, &inputs.id);
    let moves = Moves { inputs, name: inputs.topic_partition.to_string(), aside: aside.clone() };
    plan.steps = moves.steps();
    plan.removes_target_marker = inputs.stop == StopState::Unclean && inputs.target_stop == StopState::Clean;
    let copied = plan.steps.iter().filter_map(|step| match step.action {
        StepAction::CopyOut { len, .. } => Some(len),
        _ => None,
    });
    let evidence = inputs.replicas.as_ref();
    plan.verdict = Verdict::Move(Relocation {
        to: inputs.to.clone(),
        aside,
        copied_bytes: copied.sum(),
        freed: if inputs.same_volume && inputs.target == TargetCopy::Nothing {
            0
        } else {
            inputs.files.iter().map(|file| file.allocated).sum()
        },
        last_copy: evidence.is_none_or(|of| of.others().next().is_none()),
        bytes: logs(inputs).map(|file| file.len).sum(),
    });
    plan.findings = findings(inputs, plan.removes_target_marker);
    plan
}

/// Returns the reason why the partition cannot be moved, if there is one.
fn refusal(inputs: &RelocationInputs) -> Option<String> {
    let partition = &inputs.topic_partition;
    let from = inputs.from.display();
    let to = inputs.to.display();
    if DirName::parse(&partition.to_string()).is_cluster_metadata() {
        return Some("the metadata log cannot be moved: metadata.log.dir sets its location".to_owned());
    }
    if let Some(cause) = &inputs.immovable {
        return Some(cause.clone());
    }
    if let Some(dir) = &inputs.future_in {
        return Some(format!(
            "the broker is already moving it (a -future dir in {}) and will resume at startup; \
             {} cancels that move",
            dir.display(),
            CommandLine::cleanup().stale_files()
        ));
    }
    let mut files = inputs.files.iter();
    if let Some(file) = files.clone().find(|file| !file.is_plain) {
        return Some(format!("{} is not a regular file", file.name));
    }
    let unfinished = |file: &&SourceFile| {
        matches!(PartitionFile::parse(&file.name), PartitionFile::Swap { .. } | PartitionFile::Cleaned { .. })
    };
    if let Some(file) = files.find(unfinished) {
        return Some(format!(
            "{} is part of an interrupted compaction or split: recover the partition first",
            file.name
        ));
    }
    if inputs.target == TargetCopy::Other {
        return Some(format!(
            "{to} already has a {partition} that differs from the one in {from}: run {} to compare them",
            CommandLine::preflight()
        ));
    }
    if inputs.replicas.is_none() {
        return Some(UNKNOWN_ISR.to_owned());
    }
    let (bytes, count) = needed(inputs);
    if let Some(free) = inputs.room.bytes.filter(|free| *free < bytes) {
        return Some(format!("the volume of {to} has {} free but needs {}", size_text(free), size_text(bytes)));
    }
    let inodes = inputs.room.inodes.filter(|free| *free < count);
    inodes.map(|free| format!("the volume of {to} has {free} inodes free but needs {count}"))
}

/// Returns the bytes and inodes that the copy needs.
fn needed(inputs: &RelocationInputs) -> (u64, u64) {
    if inputs.same_volume || inputs.target == TargetCopy::Whole {
        return (0, 0);
    }
    let copied = inputs.files.iter().filter(|file| is_copied(file));
    copied.fold((0, 1), |(bytes, count), file| (bytes + file.allocated, count + 1))
}

/// `.deleted` files are not copied, because Kafka removes them at startup.
fn is_copied(file: &SourceFile) -> bool {
    PartitionFile::parse(&file.name) != PartitionFile::Deleted
}

fn logs(inputs: &RelocationInputs) -> impl Iterator<Item = &SourceFile> {
    let files = inputs.files.iter();
    files.filter(|file| PartitionFile::parse(&file.name).is_log())
}

/// Returns the log start offset: the first base offset, or the checkpointed offset if that is higher.
fn log_start(inputs: &RelocationInputs) -> Option<Offset> {
    let bases = logs(inputs).filter_map(|file| leading_offset(&file.name));
    let first = bases.min()?;
    Some(inputs.log_start_offset.unwrap_or(first).max(first))
}

struct Moves<'a> {
    inputs: &'a RelocationInputs,
    name: String,
    aside: String,
}

impl Moves<'_> {
    fn steps(&self) -> Vec<Step> {
        let from = &self.inputs.from;
        let to = &self.inputs.to;
        if self.inputs.same_volume && self.inputs.target == TargetCopy::Nothing {
            let action = StepAction::MoveDir { from: from.join(&self.name), to: to.join(&self.name) };
            return vec![self.dir_step(action, "both log dirs are on the same volume")];
        }
        let mut steps = Vec::new();
        if self.inputs.target == TargetCopy::Nothing {
            let copied = self.inputs.files.iter().filter(|file| is_copied(file));
            steps.extend(copied.map(|file| Step {
                file: file.name.clone(),
                action: StepAction::CopyOut { to: to.join(&self.aside), len: file.len, allocated: file.allocated },
                quarantine: Quarantine::Regenerable,
                after_sync: false,
                reason: "compared byte by byte".to_owned(),
            }));
            let action = StepAction::MoveDir { from: to.join(&self.aside), to: to.join(&self.name) };
            steps.push(self.dir_step(action, "the copy is complete"));
        }
        let action = StepAction::MoveDir { from: from.join(&self.name), to: from.join(&self.aside) };
        steps.push(self.dir_step(action, "the copy is in place"));
        for (number, file) in self.inputs.files.iter().enumerate() {
            steps.push(Step {
                file: file.name.clone(),
                action: StepAction::Remove { len: file.len },
                quarantine: Quarantine::Regenerable,
                after_sync: number == 0,
                reason: "moved".to_owned(),
            });
        }
        steps.push(Step {
            file: self.aside.clone(),
            action: StepAction::RemoveDir,
            quarantine: Quarantine::Regenerable,
            after_sync: true,
            reason: "moved".to_owned(),
        });
        steps
    }

    fn dir_step(&self, action: StepAction, reason: &str) -> Step {
        Step {
            file: self.name.clone(),
            action,
            quarantine: Quarantine::Regenerable,
            after_sync: true,
            reason: reason.to_owned(),
        }
    }
}

fn findings(inputs: &RelocationInputs, removes_target_marker: bool) -> Vec<Finding> {
    let mut found = Vec::new();
    let from = inputs.from.display();
    let to = inputs.to.display();
    let mut report = |code, severity, text: String| found.push(Finding::new(code, severity, text));
    if let Some(evidence) = &inputs.replicas {
        let source = evidence.source(inputs.now);
        match evidence.others_text() {
            Some(others) => {
                report(FindingCode::OtherReplicas, Severity::Routine, format!("In sync {source}: {others}."));
            }
            None => report(
                FindingCode::LastInSyncCopy,
                Severity::Warning,
                format!(
                    "No other replica is in sync {source}. After the move, the new copy is the \
                     only one."
                ),
            ),
        }
    }
    if inputs.target == TargetCopy::Whole {
        report(
            FindingCode::DuplicatePartition,
            Severity::Warning,
            format!(
                "{to} already has the same records, probably from an interrupted move. Only the \
                 copy in {from} is deleted."
            ),
        );
    }
    if inputs.stop == StopState::Unclean {
        report(
            FindingCode::UncleanStop,
            Severity::Warning,
            format!(
                "{from} was not shut down cleanly. The partition is moved as it is, and Kafka \
                 recovers it in {to} at startup."
            ),
        );
    }
    if removes_target_marker {
        report(
            FindingCode::UncleanStop,
            Severity::Warning,
            format!(
                "The clean shutdown marker of {to} is deleted so that Kafka recovers the moved \
                 partition. Kafka then also scans the last segment of every partition there ({}).",
                size_text(inputs.target_reads)
            ),
        );
    }
    found
}
