//! Checks the checkpoint files, and rebuilds those that are malformed.
//!
//! An offset checkpoint of a log dir is rewritten from its `.tmp` copy or its valid lines. A partition's
//! `leader-epoch-checkpoint` is rebuilt from the epochs in its batches. `krescue preflight --fix` applies both.

use std::collections::{BTreeMap, BTreeSet};

use super::facts::{CheckpointFacts, LogDirFacts, PartitionFacts, SmallFile, StartupFacts};
use super::problem::{Fix, Problem, StartupEffect, dir_failure_effect, effect_text, unreadable_problem};
use crate::format::checkpoint::{CheckpointError, CheckpointFailure};
use crate::format::file_name::{
    CLEANER_CHECKPOINT, DirName, HIGH_WATERMARK_CHECKPOINT, LEADER_EPOCH_CHECKPOINT, LOG_START_CHECKPOINT,
    RECOVERY_POINT_CHECKPOINT,
};
use crate::format::java;
use crate::format::leader_epoch_checkpoint::{self, EpochEntry};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::format::quantity::{counted, size_text};
use crate::log::{FindingCode, Severity};
use crate::plan::{DirRepair, Quarantine, Step, StepAction, StepContent};
use crate::terms::{CommandLine, IoFailure, Offset, TopicPartition};

/// The names of the offset checkpoints in a log dir.
pub(super) const CHECKPOINTS: [&str; 4] =
    [RECOVERY_POINT_CHECKPOINT, LOG_START_CHECKPOINT, HIGH_WATERMARK_CHECKPOINT, CLEANER_CHECKPOINT];

const DO_NOT_EMPTY: &str = "Do not just empty the file: the broker would start, but without its epochs the replica may \
     diverge from its leader.";

pub(super) fn check_offset_checkpoints(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for dir in facts.dirs.iter().filter(|dir| dir.has_logs) {
        for checkpoint in &dir.checkpoints {
            match &checkpoint.file {
                SmallFile::Missing => {}
                SmallFile::Unreadable(cause) => {
                    problems.push(unreadable_problem(facts, &dir.path, cause).file(checkpoint.name));
                }
                SmallFile::Bytes(bytes) => {
                    if let Err(error) = OffsetCheckpoint::parse(bytes) {
                        problems.push(malformed_offsets_problem(facts, dir, checkpoint, bytes, &error));
                    }
                }
            }
        }
    }
    problems
}

/// Returns the 1-based line number of an error.
fn line_of(error: &CheckpointError) -> Option<usize> {
    match error {
        CheckpointError::MalformedLine { number, .. }
        | CheckpointError::NotANumber { number, .. }
        | CheckpointError::NegativeEpoch { number, .. } => Some(*number),
        CheckpointError::Version { .. } => Some(1),
        CheckpointError::Count { .. } | CheckpointError::NegativeCount { .. } => Some(2),
        CheckpointError::NotUtf8 => None,
    }
}

/// Predicts what Kafka does with the malformed offset checkpoint `name`, and describes that.
fn malformed_effect(
    facts: &StartupFacts,
    dir: &LogDirFacts,
    name: &str,
    error: &CheckpointError,
) -> (StartupEffect, String) {
    // Kafka raises some parse errors as I/O errors, and those fail the whole log dir.
    let is_io = error.failure() == CheckpointFailure::Io;
    let at_startup = match name {
        _ if is_io => dir_failure_effect(facts, &dir.path),
        RECOVERY_POINT_CHECKPOINT | LOG_START_CHECKPOINT => StartupEffect::TakesLonger,
        HIGH_WATERMARK_CHECKPOINT => StartupEffect::ServesSome,
        _ => StartupEffect::CleanerDies,
    };
    let outcome = effect_text(at_startup);
    let effect = match name {
        RECOVERY_POINT_CHECKPOINT => {
            let total_size = size_text(dir.logs().map(PartitionFacts::bytes).sum());
            let scan = format!("Kafka will scan every partition in the log dir from its start ({total_size})");
            if is_io { format!("{scan}. Then {outcome}") } else { scan }
        }
        LOG_START_CHECKPOINT => {
            let undeleted = "Every partition will start at its first segment, so deleted records come back";
            if is_io { format!("{undeleted}. After loading the partitions, {outcome}") } else { undeleted.to_owned() }
        }
        HIGH_WATERMARK_CHECKPOINT if is_io => format!("After recovering all partitions, {outcome}"),
        _ => outcome.to_owned(),
    };
    (at_startup, effect)
}

fn partitions_in(dir: &LogDirFacts) -> BTreeSet<TopicPartition> {
    dir.logs()
        .filter_map(|log| match &log.parsed_name {
            DirName::Normal(partition) | DirName::Future(partition) => Some(partition.clone()),
            _ => None,
        })
        .collect()
}

/// Gives the `problem` of a checkpoint with a bad sector its fix. `bytes` has zeros where the file cannot be read.
pub(crate) fn rewrite_unreadable_checkpoint(dir: &LogDirFacts, bytes: &[u8], problem: &mut Problem) {
    let file = problem.finding.file.as_deref();
    let Some(checkpoint) = dir.checkpoints.iter().find(|checkpoint| Some(checkpoint.name) == file) else { return };
    let partitions = partitions_in(dir);
    let salvaged = salvage_offsets(bytes, checkpoint.tmp.bytes(), |partition| partitions.contains(partition));
    let effect = match checkpoint.name {
        LOG_START_CHECKPOINT => {
            " A partition without an entry starts at its first segment, so deleted records can come back."
        }
        _ => "",
    };
    problem.finding.next = format!(
        "Run {} to rewrite the file from what can be read ({} of {} partitions).{effect}",
        CommandLine::preflight().fix(),
        salvaged.entries.len(),
        partitions.len()
    );
    let reason = "has a bad sector; rewritten from what can be read".to_owned();
    problem.fixes.push(salvaged.fix(checkpoint.name, bytes, reason));
}

fn malformed_offsets_problem(
    facts: &StartupFacts,
    dir: &LogDirFacts,
    checkpoint: &CheckpointFacts,
    bytes: &[u8],
    error: &CheckpointError,
) -> Problem {
    let partitions = partitions_in(dir);
    let salvaged = salvage_offsets(bytes, checkpoint.tmp.bytes(), |partition| partitions.contains(partition));
    let (at_startup, effect) = malformed_effect(facts, dir, checkpoint.name, error);
    let without_entry = match checkpoint.name {
        RECOVERY_POINT_CHECKPOINT => "is scanned from its start",
        LOG_START_CHECKPOINT => "starts at its first segment",
        HIGH_WATERMARK_CHECKPOINT => "has high watermark 0 until its leader updates it",
        _ => "is compacted from its start once",
    };
    let path = dir.path.join(checkpoint.name).display().to_string();
    let from = if salvaged.from_tmp { "its intact .tmp copy" } else { "its valid lines" };
    let next = format!(
        "Run {} to rewrite the file from {from} ({} of {} partitions). A partition without an entry {without_entry}.",
        CommandLine::preflight().fix(),
        salvaged.entries.len(),
        partitions.len()
    );
    let fix = salvaged.fix(checkpoint.name, bytes, format!("malformed; rewritten from {from}"));
    let text = format!("{}. {effect}.", error.kafka_text(&path).trim_end_matches('.'));
    let problem = Problem::new(FindingCode::CheckpointMalformed, at_startup, text).next(next).fix([fix]);
    let problem = problem.dir(&dir.path).file(checkpoint.name).line(line_of(error));
    if checkpoint.name == LOG_START_CHECKPOINT {
        // Deleted records become visible again.
        return problem.severity(at_startup.severity().max(Severity::Loss));
    }
    problem
}

/// What can still be read of a damaged offset checkpoint.
#[derive(Debug, Clone, PartialEq, Eq)]
struct SalvagedOffsets {
    /// The entries, limited to partitions that are in the log dir.
    entries: BTreeMap<TopicPartition, Offset>,
    from_tmp: bool,
}

impl SalvagedOffsets {
    /// Returns the file as Kafka writes it.
    fn text(&self) -> String {
        let checkpoint = OffsetCheckpoint::new(self.entries.clone().into_iter().collect());
        String::from_utf8_lossy(&checkpoint.encode()).into_owned()
    }

    fn fix(&self, file: &str, old: &[u8], reason: String) -> Fix {
        let replaces = Some(old.len() as u64);
        Fix::Dir(DirRepair::Write { file: file.to_owned(), text: self.text(), replaces, reason })
    }
}

/// Uses the `.tmp` file if it is complete, because it is newer than the checkpoint. Otherwise keeps each complete line
/// with three fields whose partition `is_here`. A dropped line has the same effect as a missing entry.
fn salvage_offsets(bytes: &[u8], tmp: Option<&[u8]>, is_here: impl Fn(&TopicPartition) -> bool) -> SalvagedOffsets {
    if let Some(Ok(checkpoint)) = tmp.filter(|tmp| !tmp.is_empty()).map(OffsetCheckpoint::parse)
        && !checkpoint.entries().is_empty()
    {
        let entries = checkpoint.into_entries().filter(|(partition, _)| is_here(partition));
        return SalvagedOffsets { entries: entries.collect(), from_tmp: true };
    }
    let entries = complete_lines(bytes).filter_map(parse_offset_line).filter(|(partition, _)| is_here(partition));
    SalvagedOffsets { entries: entries.collect(), from_tmp: false }
}

fn complete_lines(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    bytes.split_inclusive(|byte| *byte == b'\n').filter_map(|line| line.strip_suffix(b"\n"))
}

fn parse_offset_line(line: &[u8]) -> Option<(TopicPartition, Offset)> {
    let text = std::str::from_utf8(line).ok()?;
    let fields: Vec<&str> = text.split_whitespace().collect();
    let [topic, partition, offset] = fields.as_slice() else { return None };
    let partition = java::parse_i32(partition).filter(|partition| *partition >= 0)?;
    let offset = java::parse_i64(offset).filter(|offset| *offset >= 0)?;
    Some((TopicPartition::new(*topic, partition), Offset(offset)))
}

/// Returns whether the checkpoint is malformed or has a bad sector, so that its repair needs the epochs from the
/// batches.
pub(crate) fn needs_log_epochs(epochs: &SmallFile) -> bool {
    match epochs {
        SmallFile::Missing => false,
        SmallFile::Bytes(bytes) => leader_epoch_checkpoint::parse(bytes).is_err(),
        SmallFile::Unreadable(cause) => cause.failure == Some(IoFailure::BAD_SECTOR),
    }
}

/// Reports each leader epoch checkpoint that Kafka cannot read.
pub(super) fn check_epoch_checkpoints(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (dir, log) in facts.logs() {
        match &log.epochs {
            SmallFile::Missing => {}
            SmallFile::Unreadable(cause) => {
                let problem =
                    unreadable_problem(facts, &dir.path, cause).partition(&log.dir_name).file(LEADER_EPOCH_CHECKPOINT);
                let file = log.entries.iter().find(|file| file.name == LEADER_EPOCH_CHECKPOINT);
                if cause.failure == Some(IoFailure::BAD_SECTOR)
                    && let Some(file) = file
                {
                    // No byte of the file is readable, so the fix uses only the batches.
                    problems.push(with_rebuild_fix(problem, log, &[], file.len, "has a bad sector"));
                } else {
                    problems.push(problem);
                }
            }
            SmallFile::Bytes(bytes) => {
                if let Err(error) = leader_epoch_checkpoint::parse(bytes) {
                    problems.push(malformed_epochs_problem(facts, dir, log, bytes, &error));
                }
            }
        }
    }
    problems
}

fn malformed_epochs_problem(
    facts: &StartupFacts,
    dir: &LogDirFacts,
    log: &PartitionFacts,
    bytes: &[u8],
    error: &CheckpointError,
) -> Problem {
    let (at_startup, remark) = match error.failure() {
        CheckpointFailure::Io => (dir_failure_effect(facts, &dir.path), ""),
        CheckpointFailure::IllegalArgument => {
            (StartupEffect::Exits, ", and its error message names neither the file nor the partition")
        }
    };
    let path = dir.path.join(&log.dir_name).join(LEADER_EPOCH_CHECKPOINT);
    let cause = error.kafka_text(&path.display().to_string());
    let text = format!("{}. {}{remark}.", cause.trim_end_matches('.'), effect_text(at_startup));
    let problem = Problem::new(FindingCode::CheckpointMalformed, at_startup, text).dir(&dir.path);
    let problem = problem.partition(&log.dir_name).file(LEADER_EPOCH_CHECKPOINT).line(line_of(error));
    with_rebuild_fix(problem, log, bytes, bytes.len() as u64, "malformed")
}

/// Adds the fix that rebuilds a checkpoint of `file_len` bytes, of which `readable` could be read.
fn with_rebuild_fix(problem: Problem, log: &PartitionFacts, readable: &[u8], file_len: u64, defect: &str) -> Problem {
    let command = CommandLine::preflight().fix();
    let Some(from_batches) = &log.epochs_in_log else {
        let next = format!("{command} rebuilds the file if it can read the partition's batches. {DO_NOT_EMPTY}");
        return problem.next(next);
    };
    let entries = merge_epochs(&salvage_epochs(readable), from_batches);
    let epochs = counted(entries.len(), "epoch");
    let next = format!("Run {command} to rebuild the file from the batches ({epochs}). {DO_NOT_EMPTY}");
    let content = StepContent::new(leader_epoch_checkpoint::encode(&entries));
    let action = StepAction::Write { content, replaces: Some(file_len) };
    let step =
        Step::new(LEADER_EPOCH_CHECKPOINT, action, Quarantine::Keep, &format!("{defect}; rewritten from the batches"));
    problem.next(next).fix([Fix::Log(step.after_sync())])
}

/// Returns the entries of the complete, valid lines.
fn salvage_epochs(bytes: &[u8]) -> Vec<EpochEntry> {
    // Each line is parsed as a file of its own, after a header with version 0 and one entry.
    let entry = |line: &[u8]| leader_epoch_checkpoint::parse(&[b"0\n1\n".as_slice(), line, b"\n"].concat()).ok()?.pop();
    complete_lines(bytes).filter_map(entry).collect()
}

/// Merges the epochs from the batches with those that only the file has, because compaction can remove all batches of
/// an epoch. An entry is added only if epochs and offsets both keep increasing.
fn merge_epochs(from_file: &[EpochEntry], from_batches: &[EpochEntry]) -> Vec<EpochEntry> {
    let mut merged = from_batches.to_vec();
    for entry in from_file {
        let index = merged.partition_point(|other| other.epoch < entry.epoch);
        let previous = index.checked_sub(1).and_then(|previous| merged.get(previous));
        let follows_previous = previous.is_none_or(|previous| previous.start_offset < entry.start_offset);
        let precedes_next =
            merged.get(index).is_some_and(|next| next.epoch > entry.epoch && next.start_offset > entry.start_offset);
        // Entries below the first batch refer to deleted records and are dropped.
        let is_in_log = from_batches.first().is_some_and(|first| entry.start_offset >= first.start_offset);
        if follows_previous && precedes_next && is_in_log {
            merged.insert(index, *entry);
        }
    }
    merged
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::terms::LeaderEpoch;

    #[test]
    fn whole_lines_of_partitions_that_are_here_stay() {
        let bytes = b"0\n9\nt 0 12\nt 1 five\ngone 0 3\nt 2 77\nt 3 4";
        let salvaged = salvage_offsets(bytes, None, |partition| partition.topic == "t");
        assert_eq!(salvaged.text(), "0\n2\nt 0 12\nt 2 77\n");
    }

    #[test]
    fn only_a_complete_tmp_file_is_preferred() {
        let here = |_: &TopicPartition| true;
        let salvaged = salvage_offsets(b"\0\0\0", Some(b"0\n1\nt 0 12\n"), here);
        assert_eq!((salvaged.text().as_str(), salvaged.from_tmp), ("0\n1\nt 0 12\n", true));
        let salvaged = salvage_offsets(b"7\n1\nt 0 3\n", Some(b"0\n2\nt 0 12\n"), here);
        assert_eq!((salvaged.text().as_str(), salvaged.from_tmp), ("0\n1\nt 0 3\n", false));
    }

    proptest! {
        #[test]
        fn what_is_salvaged_parses(bytes: Vec<u8>, tmp: Option<Vec<u8>>) {
            let salvaged = salvage_offsets(&bytes, tmp.as_deref(), |_| true);
            prop_assert!(OffsetCheckpoint::parse(salvaged.text().as_bytes()).is_ok());
        }
    }

    fn epochs(pairs: &[(i32, i64)]) -> Vec<EpochEntry> {
        let entry =
            |(epoch, offset): &(i32, i64)| EpochEntry { epoch: LeaderEpoch(*epoch), start_offset: Offset(*offset) };
        pairs.iter().map(entry).collect()
    }

    #[test]
    fn an_epoch_without_batches_stays_where_it_fits() {
        let in_log = epochs(&[(1, 0), (4, 100)]);
        let merged = merge_epochs(&epochs(&[(1, 0), (2, 50), (3, 100), (9, 20)]), &in_log);
        assert_eq!(merged, epochs(&[(1, 0), (2, 50), (4, 100)]));
        assert_eq!(merge_epochs(&epochs(&[(0, 0)]), &epochs(&[(3, 70)])), epochs(&[(3, 70)]));
    }

    #[test]
    fn whole_lines_are_salvaged() {
        assert_eq!(salvage_epochs(b"0\n9\n1 0\nx 5\n3 70\n4 8"), epochs(&[(1, 0), (3, 70)]));
    }
}
