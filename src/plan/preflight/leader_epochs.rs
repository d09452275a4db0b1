//! Checks each partition's `leader-epoch-checkpoint` and rebuilds it if it is malformed.

use super::checkpoints::line_of;
use super::facts::{LogDirFacts, PartitionFacts, SmallFile, StartupFacts};
use super::problem::{Fix, Problem, StartupEffect, effect_text, offline, unreadable};
use crate::format::checkpoint::{CheckpointError, CheckpointFailure};
use crate::format::file_name::LEADER_EPOCH_CHECKPOINT;
use crate::format::leader_epoch_checkpoint::{self, EpochEntry};
use crate::format::quantity::counted;
use crate::log::FindingCode;
use crate::plan::{Content, Quarantine, Step, StepAction};
use crate::terms::{CommandLine, IoFailure};

/// A warning against the common workaround.
const NOT_EMPTIED: &str = "Do not just empty the file: the broker would start, but without its epochs the replica may \
     diverge from its leader.";

/// Returns whether the checkpoint is malformed or has a bad sector, so that its repair needs the epochs from the batches.
pub(crate) fn needs_log_epochs(epochs: &SmallFile) -> bool {
    match epochs {
        SmallFile::Missing => false,
        SmallFile::Bytes(bytes) => leader_epoch_checkpoint::parse(bytes).is_err(),
        SmallFile::Unreadable(cause) => cause.failure == Some(IoFailure::BAD_SECTOR),
    }
}

/// Reports each leader epoch checkpoint that Kafka cannot read.
pub(super) fn leader_epochs(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for dir in &facts.dirs {
        for log in dir.logs() {
            match &log.epochs {
                SmallFile::Missing => {}
                SmallFile::Unreadable(cause) => {
                    let problem =
                        unreadable(facts, &dir.path, cause).partition(&log.dir_name).file(LEADER_EPOCH_CHECKPOINT);
                    let file = log.entries.iter().find(|file| file.name == LEADER_EPOCH_CHECKPOINT);
                    if cause.failure == Some(IoFailure::BAD_SECTOR)
                        && let Some(file) = file
                    {
                        problems.push(with_rebuild(problem, log, (&[], file.len), "has a bad sector"));
                    } else {
                        problems.push(problem);
                    }
                }
                SmallFile::Bytes(bytes) => {
                    if let Err(error) = leader_epoch_checkpoint::parse(bytes) {
                        problems.push(malformed(facts, dir, log, bytes, &error));
                    }
                }
            }
        }
    }
    problems
}

fn malformed(
    facts: &StartupFacts,
    dir: &LogDirFacts,
    log: &PartitionFacts,
    bytes: &[u8],
    error: &CheckpointError,
) -> Problem {
    let at_boot = match error.failure() {
        CheckpointFailure::Io => offline(facts, &dir.path),
        CheckpointFailure::IllegalArgument => StartupEffect::Exits,
    };
    let unnamed = match error.failure() {
        CheckpointFailure::Io => "",
        CheckpointFailure::IllegalArgument => ", and its error message names neither the file nor the partition",
    };
    let path = dir.path.join(&log.dir_name).join(LEADER_EPOCH_CHECKPOINT);
    let problem = Problem::new(
        FindingCode::CheckpointMalformed,
        at_boot,
        format!(
            "{}. {}{unnamed}.",
            error.kafka_text(&path.display().to_string()).trim_end_matches('.'),
            effect_text(at_boot)
        ),
    )
    .dir(&dir.path)
    .partition(&log.dir_name)
    .file(LEADER_EPOCH_CHECKPOINT)
    .line(line_of(error));
    with_rebuild(problem, log, (bytes, bytes.len() as u64), "malformed")
}

/// Adds the fix that rebuilds a checkpoint of `len` bytes, of which `bytes` could be read.
fn with_rebuild(problem: Problem, log: &PartitionFacts, (bytes, len): (&[u8], u64), why: &str) -> Problem {
    match &log.epochs_in_log {
        None => problem.next(format!(
            "{} rebuilds the file if it can read the partition's batches. \
             {NOT_EMPTIED}",
            CommandLine::preflight().fix()
        )),
        Some(in_log) => {
            let entries = merge(&salvaged(bytes), in_log);
            let next = format!(
                "Run {} to rebuild the file from the batches ({}). \
                 {NOT_EMPTIED}",
                CommandLine::preflight().fix(),
                counted(entries.len(), "epoch")
            );
            problem.next(next).fix([Fix::Log(Step {
                file: LEADER_EPOCH_CHECKPOINT.to_owned(),
                action: StepAction::Write {
                    content: Content::new(leader_epoch_checkpoint::encode(&entries)),
                    replaces: Some(len),
                },
                quarantine: Quarantine::Keep,
                after_sync: true,
                reason: format!("{why}; rewritten from the batches"),
            })])
        }
    }
}

/// Returns the entries of the complete, valid lines.
fn salvaged(bytes: &[u8]) -> Vec<EpochEntry> {
    let lines = bytes.split_inclusive(|byte| *byte == b'\n');
    let whole = lines.filter_map(|line| line.strip_suffix(b"\n"));
    whole
        .filter_map(|line| {
            let one = [b"0\n1\n".as_slice(), line, b"\n"].concat();
            leader_epoch_checkpoint::parse(&one).ok()?.pop()
        })
        .collect()
}

/// Merges the epochs from the batches with those that only the file has, because compaction can remove all batches of
/// an epoch. An entry is added only if epochs and offsets both keep increasing.
fn merge(file: &[EpochEntry], in_log: &[EpochEntry]) -> Vec<EpochEntry> {
    let mut all = in_log.to_vec();
    for entry in file {
        let at = all.partition_point(|known| known.epoch < entry.epoch);
        let fits_before = at
            .checked_sub(1)
            .and_then(|before| all.get(before))
            .is_none_or(|before| before.start_offset < entry.start_offset);
        // Entries below the first batch refer to deleted records and are dropped.
        let after = all.get(at);
        let fits_after =
            after.is_some_and(|after| after.epoch > entry.epoch && after.start_offset > entry.start_offset);
        let is_inside = in_log.first().is_some_and(|first| entry.start_offset >= first.start_offset);
        if fits_before && fits_after && is_inside {
            all.insert(at, *entry);
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::terms::{LeaderEpoch, Offset};

    fn epochs(pairs: &[(i32, i64)]) -> Vec<EpochEntry> {
        let entry =
            |(epoch, offset): &(i32, i64)| EpochEntry { epoch: LeaderEpoch(*epoch), start_offset: Offset(*offset) };
        pairs.iter().map(entry).collect()
    }

    #[test]
    fn an_epoch_without_batches_stays_where_it_fits() {
        let in_log = epochs(&[(1, 0), (4, 100)]);
        let merged = merge(&epochs(&[(1, 0), (2, 50), (3, 100), (9, 20)]), &in_log);
        assert_eq!(merged, epochs(&[(1, 0), (2, 50), (4, 100)]));
        assert_eq!(merge(&epochs(&[(0, 0)]), &epochs(&[(3, 70)])), epochs(&[(3, 70)]));
    }

    #[test]
    fn whole_lines_are_salvaged() {
        assert_eq!(salvaged(b"0\n9\n1 0\nx 5\n3 70\n4 8"), epochs(&[(1, 0), (3, 70)]));
    }
}
