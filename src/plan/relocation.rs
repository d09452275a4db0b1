//! Plans the move of a partition to another log dir while the broker is stopped.
//!
//! [`plan_relocation`] decides whether the move is allowed, and orders the steps. On the same file system, the
//! directory is just renamed. Otherwise:
//!
//! 1. The files are copied into a `-delete` directory, under names that Kafka does not load. Kafka removes such a
//!    directory by itself, so an interruption here has no effect.
//! 2. The copy is renamed to the partition's name.
//! 3. The source is renamed to the `-delete` name, and then removed.
//!
//! Each rename is durable before the next step. Between the two, the partition is complete in both log dirs, and Kafka
//! would exit with `Duplicate log directories`. The opposite order would let Kafka create an empty log. A rerun
//! continues from any of these states. So does a new plan, which finds the copy in place.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::format::file_name::{DirName, PartitionFile, leading_offset};
use crate::format::quantity::size_text;
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::replicas::UNKNOWN_ISR;
use crate::plan::{Class, PartitionPlan, Quarantine, ReplicaEvidence, Step, StepAction, StopState, Verdict};
use crate::terms::{CommandLine, Offset, Timestamp, TopicPartition};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SourceFile {
    pub name: String,
    pub len: u64,
    /// Bytes that it takes on its volume.
    pub allocated: u64,
    /// Whether it is a regular file with a name that a plan can store.
    pub is_plain: bool,
}

/// What already exists under the partition's name in the destination log dir.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum TargetCopy {
    /// The name is unused.
    Nothing,
    /// A directory whose `.log` files have the same names and bytes, left by an interrupted move.
    Whole,
    /// An entry with different contents.
    Other,
}

/// All that decides the relocation of one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RelocationInputs {
    /// The partition, which is its dir's name too.
    pub topic_partition: TopicPartition,
    pub from: PathBuf,
    pub to: PathBuf,
    /// The files of its dir, sorted by name.
    pub files: Vec<SourceFile>,
    /// The reason why the directory cannot be moved, such as a link, a mount or a read error.
    pub immovable: Option<String>,
    /// Whether both log dirs are on the same file system and the same mount.
    pub same_volume: bool,
    pub target: TargetCopy,
    /// The log dir that has a `-future` directory of the partition, if any.
    pub future_in: Option<PathBuf>,
    /// The bytes that the broker's user can write to the target's volume, if known.
    pub free_bytes: Option<u64>,
    /// `None` if the target's file system allocates inodes dynamically.
    pub free_inodes: Option<u64>,
    /// How the broker of the source's log dir stopped.
    pub stop: StopState,
    /// How the broker of the target's log dir stopped.
    pub target_stop: StopState,
    /// The `.log` bytes that Kafka rescans in the destination once its clean shutdown marker is removed.
    pub target_reads: u64,
    /// The recovery point of the source's checkpoint.
    pub recovery_point: Option<Offset>,
    /// The log start offset of the source's checkpoint.
    pub log_start_offset: Option<Offset>,
    /// What is known about the partition's other replicas, if anything.
    pub replicas: Option<ReplicaEvidence>,
    /// The temporary `-delete` name, which no other dir of these log dirs has.
    pub aside: String,
    pub now: Timestamp,
}

/// The summary of a planned move.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Relocation {
    pub to: PathBuf,
    /// The temporary `-delete` name: first of the incomplete copy, then of the source once the copy is in place.
    pub aside: String,
    /// The bytes to copy. 0 if the directory is renamed or the copy already exists.
    pub copied_bytes: u64,
    /// Bytes that become free on the volume that it leaves.
    pub freed: u64,
    /// Whether no other replica is known to be in sync.
    pub last_copy: bool,
    /// Bytes of its `.log` files.
    pub bytes: u64,
}

impl Relocation {
    /// Returns the risk class: B, because only files that were compared with their copy are deleted, or C for the last
    /// in-sync replica.
    pub fn class(&self) -> Class {
        if self.last_copy { Class::C } else { Class::B }
    }
}

impl Verdict {
    pub(crate) fn relocation(&self) -> Option<&Relocation> {
        match self {
            Self::Move(relocation) => Some(relocation),
            _ => None,
        }
    }
}

/// Checks whether the target's clean shutdown marker must be removed, so that Kafka recovers an arriving partition.
pub(crate) fn removes_target_marker(source: StopState, target: StopState) -> bool {
    source == StopState::Unclean && target == StopState::Clean
}

/// Plans the move of one partition to another log dir. The verdict is [`Verdict::Move`] or the reason for a refusal.
pub(crate) fn plan_relocation(inputs: &RelocationInputs) -> PartitionPlan {
    let partition = &inputs.topic_partition;
    let mut plan = PartitionPlan {
        log_start_offset: log_start(inputs),
        // After an unclean shutdown, only a scan would find the end.
        log_end_offset: if inputs.stop == StopState::Clean { inputs.recovery_point } else { None },
        recovery_point: inputs.recovery_point,
        ..PartitionPlan::of(partition.to_string(), Some(partition.clone()), Verdict::Nothing)
    };
    if let Some(cause) = refusal(inputs) {
        plan.verdict = Verdict::Refused { cause };
        return plan;
    }
    plan.steps = steps(inputs, &plan.dir_name);
    let copied = plan.steps.iter().filter_map(|step| match step.action {
        StepAction::CopyOut { len, .. } => Some(len),
        _ => None,
    });
    let freed = if is_plain_rename(inputs) { 0 } else { inputs.files.iter().map(|file| file.allocated).sum() };
    plan.verdict = Verdict::Move(Relocation {
        to: inputs.to.clone(),
        aside: inputs.aside.clone(),
        copied_bytes: copied.sum(),
        freed,
        last_copy: inputs.replicas.as_ref().is_none_or(|evidence| evidence.other_in_sync().next().is_none()),
        bytes: log_files(inputs).map(|file| file.len).sum(),
    });
    plan.findings = findings(inputs);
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
    if let Some(file) = inputs.files.iter().find(|file| !file.is_plain) {
        return Some(format!("{} is not a regular file", file.name));
    }
    let unfinished = |file: &&SourceFile| {
        matches!(PartitionFile::parse(&file.name), PartitionFile::Swap { .. } | PartitionFile::Cleaned { .. })
    };
    if let Some(file) = inputs.files.iter().find(unfinished) {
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
    lack_of_space(inputs)
}

/// Returns the reason why the copy does not fit on the target's volume, if there is one.
fn lack_of_space(inputs: &RelocationInputs) -> Option<String> {
    if inputs.same_volume || inputs.target == TargetCopy::Whole {
        return None;
    }
    let to = inputs.to.display();
    let copied = inputs.files.iter().filter(|file| is_copied(file));
    let bytes: u64 = copied.clone().map(|file| file.allocated).sum();
    if let Some(free) = inputs.free_bytes.filter(|free| *free < bytes) {
        return Some(format!("the volume of {to} has {} free but needs {}", size_text(free), size_text(bytes)));
    }
    // The new directory takes an inode too.
    let inodes = copied.count() as u64 + 1;
    let free = inputs.free_inodes?;
    (free < inodes).then(|| format!("the volume of {to} has {free} inodes free but needs {inodes}"))
}

fn is_plain_rename(inputs: &RelocationInputs) -> bool {
    inputs.same_volume && inputs.target == TargetCopy::Nothing
}

/// `.deleted` files are not copied, because Kafka removes them at startup.
fn is_copied(file: &SourceFile) -> bool {
    PartitionFile::parse(&file.name) != PartitionFile::Deleted
}

fn log_files(inputs: &RelocationInputs) -> impl Iterator<Item = &SourceFile> {
    inputs.files.iter().filter(|file| PartitionFile::parse(&file.name).is_log())
}

/// Returns the log start offset: the first base offset, or the checkpointed offset if that is higher.
fn log_start(inputs: &RelocationInputs) -> Option<Offset> {
    let bases = log_files(inputs).filter_map(|file| leading_offset(&file.name));
    let first = bases.min()?;
    Some(inputs.log_start_offset.unwrap_or(first).max(first))
}

/// Returns one rename on the same volume, and otherwise the steps that the module comment lists. The copy is skipped
/// if an interrupted move has completed it.
fn steps(inputs: &RelocationInputs, name: &str) -> Vec<Step> {
    let RelocationInputs { from, to, aside, .. } = inputs;
    let move_dir = |from, to, reason| move_step(name, StepAction::MoveDir { from, to }, reason);
    if is_plain_rename(inputs) {
        return vec![move_dir(from.join(name), to.join(name), "both log dirs are on the same volume")];
    }
    let mut steps = Vec::new();
    if inputs.target == TargetCopy::Nothing {
        for file in inputs.files.iter().filter(|file| is_copied(file)) {
            let action = StepAction::CopyOut { to: to.join(aside), len: file.len, allocated: file.allocated };
            steps.push(move_step(&file.name, action, "compared byte by byte"));
        }
        steps.push(move_dir(to.join(aside), to.join(name), "the copy is complete"));
    }
    steps.push(move_dir(from.join(name), from.join(aside), "the copy is in place"));
    for (number, file) in inputs.files.iter().enumerate() {
        let removal = move_step(&file.name, StepAction::Remove { len: file.len }, "moved");
        steps.push(Step { after_sync: number == 0, ..removal });
    }
    steps.push(move_step(aside, StepAction::RemoveDir, "moved"));
    steps
}

/// Returns a step of a move or an evacuation. A step on a directory waits until the earlier ones are durable.
pub(crate) fn move_step(file: &str, action: StepAction, reason: &str) -> Step {
    let after_sync = matches!(action, StepAction::MoveDir { .. } | StepAction::RemoveDir);
    Step { after_sync, ..Step::new(file, action, Quarantine::Regenerable, reason) }
}

fn findings(inputs: &RelocationInputs) -> Vec<Finding> {
    let mut found = Vec::new();
    let from = inputs.from.display();
    let to = inputs.to.display();
    let warning = |code, text: String| Finding::new(code, Severity::Warning, text);
    if let Some(evidence) = &inputs.replicas {
        let source = evidence.source(inputs.now);
        found.push(match evidence.others_text() {
            Some(others) => {
                Finding::new(FindingCode::OtherReplicas, Severity::Routine, format!("In sync {source}: {others}."))
            }
            None => warning(
                FindingCode::LastInSyncCopy,
                format!("No other replica is in sync {source}. After the move, the new copy is the only one."),
            ),
        });
    }
    if inputs.target == TargetCopy::Whole {
        let text = format!(
            "{to} already has the same records, probably from an interrupted move. Only the copy in {from} is deleted."
        );
        found.push(warning(FindingCode::DuplicatePartition, text));
    }
    if inputs.stop == StopState::Unclean {
        let text = format!(
            "{from} was not shut down cleanly. The partition is moved as it is, and Kafka recovers it in {to} at \
             startup."
        );
        found.push(warning(FindingCode::UncleanStop, text));
    }
    if removes_target_marker(inputs.stop, inputs.target_stop) {
        let text = format!(
            "The clean shutdown marker of {to} is deleted so that Kafka recovers the moved partition. Kafka then also \
             scans the last segment of every partition there ({}).",
            size_text(inputs.target_reads)
        );
        found.push(warning(FindingCode::UncleanStop, text));
    }
    found
}
