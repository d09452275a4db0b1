//! Checks the offset checkpoint files of each log dir.

use std::collections::BTreeSet;

use super::facts::{CheckpointFacts, LogDirFacts, SmallFile, StartupFacts};
use super::problem::{Fix, Problem, StartupEffect, effect_text, offline, unreadable};
use super::salvage::salvage;
use crate::format::checkpoint::{CheckpointError, CheckpointFailure};
use crate::format::file_name::{
    CLEANER_CHECKPOINT, DirName, HIGH_WATERMARK_CHECKPOINT, LOG_START_CHECKPOINT, RECOVERY_POINT_CHECKPOINT,
};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::format::quantity::size_text;
use crate::log::{FindingCode, Severity};
use crate::plan::Repair;
use crate::terms::{CommandLine, TopicPartition};

/// Reports each checkpoint that Kafka cannot read.
pub(super) fn checkpoints(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for dir in facts.dirs.iter().filter(|dir| dir.has_logs) {
        for checkpoint in &dir.checkpoints {
            match &checkpoint.file {
                SmallFile::Missing => {}
                SmallFile::Unreadable(cause) => {
                    problems.push(unreadable(facts, &dir.path, cause).file(checkpoint.name));
                }
                SmallFile::Bytes(bytes) => {
                    if let Err(error) = OffsetCheckpoint::parse(bytes) {
                        problems.push(malformed(facts, dir, checkpoint, bytes, &error));
                    }
                }
            }
        }
    }
    problems
}

/// Returns the 1-based line number of an error.
pub(super) fn line_of(error: &CheckpointError) -> Option<usize> {
    match error {
        CheckpointError::MalformedLine { number, .. }
        | CheckpointError::NotANumber { number, .. }
        | CheckpointError::NegativeEpoch { number, .. } => Some(*number),
        CheckpointError::Version { .. } => Some(1),
        CheckpointError::Count { .. } | CheckpointError::NegativeCount { .. } => Some(2),
        CheckpointError::NotUtf8 => None,
    }
}

/// Returns what startup does with the malformed checkpoint `name`, its description, and what a missing entry means.
fn outcome(
    facts: &StartupFacts,
    dir: &LogDirFacts,
    name: &str,
    error: &CheckpointError,
) -> (StartupEffect, String, &'static str) {
    let is_io = error.failure() == CheckpointFailure::Io;
    let off = offline(facts, &dir.path);
    let all: u64 = dir.logs().map(super::PartitionFacts::bytes).sum();
    match name {
        RECOVERY_POINT_CHECKPOINT => {
            let scan = format!("Kafka will scan every partition in the log dir from its start ({})", size_text(all));
            let effect = if is_io { format!("{scan}. Then {}", effect_text(off)) } else { scan };
            let absent = "A partition without an entry is scanned from its start";
            (if is_io { off } else { StartupEffect::TakesLonger }, effect, absent)
        }
        LOG_START_CHECKPOINT => {
            let back = "Every partition will start at its first segment, so deleted records come back";
            let effect = if is_io {
                format!("{back}. After loading the partitions, {}", effect_text(off))
            } else {
                back.to_owned()
            };
            let absent = "A partition without an entry starts at its first segment";
            (if is_io { off } else { StartupEffect::TakesLonger }, effect, absent)
        }
        HIGH_WATERMARK_CHECKPOINT => {
            let absent = "A partition without an entry has high watermark 0 until its leader updates it";
            if is_io {
                let effect = format!("After recovering all partitions, {}", effect_text(off));
                (off, effect, absent)
            } else {
                (StartupEffect::ServesSome, effect_text(StartupEffect::ServesSome).to_owned(), absent)
            }
        }
        _ => {
            let absent = "A partition without an entry is compacted from its start once";
            if is_io {
                (off, effect_text(off).to_owned(), absent)
            } else {
                (StartupEffect::CleanerDies, effect_text(StartupEffect::CleanerDies).to_owned(), absent)
            }
        }
    }
}

fn partitions_in(dir: &LogDirFacts) -> BTreeSet<TopicPartition> {
    dir.logs()
        .filter_map(|log| match &log.parsed {
            DirName::Normal(partition) | DirName::Future(partition) => Some(partition.clone()),
            _ => None,
        })
        .collect()
}

/// Gives the `problem` of a checkpoint with a bad sector its fix. `bytes` has zeros where the file cannot be read.
pub(crate) fn rewrite_unreadable_checkpoint(dir: &LogDirFacts, bytes: &[u8], problem: &mut Problem) {
    let mut checkpoints = dir.checkpoints.iter();
    let Some(checkpoint) = checkpoints.find(|checkpoint| Some(checkpoint.name) == problem.finding.file.as_deref())
    else {
        return;
    };
    let here = partitions_in(dir);
    let salvaged = salvage(bytes, checkpoint.tmp.bytes(), |partition| here.contains(partition));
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
        here.len()
    );
    problem.fixes.push(Fix::Dir(Repair::Write {
        file: checkpoint.name.to_owned(),
        text: salvaged.text(),
        replaces: Some(bytes.len() as u64),
        reason: "has a bad sector; rewritten from what can be read".to_owned(),
    }));
}

fn malformed(
    facts: &StartupFacts,
    dir: &LogDirFacts,
    checkpoint: &CheckpointFacts,
    bytes: &[u8],
    error: &CheckpointError,
) -> Problem {
    let here = partitions_in(dir);
    let salvaged = salvage(bytes, checkpoint.tmp.bytes(), |partition| here.contains(partition));
    let (at_boot, effect, absent) = outcome(facts, dir, checkpoint.name, error);
    let path = dir.path.join(checkpoint.name).display().to_string();
    let from = if salvaged.from_tmp { "its intact .tmp copy" } else { "its valid lines" };
    let next = format!(
        "Run {} to rewrite the file from {from} ({} of {} partitions). \
         {absent}.",
        CommandLine::preflight().fix(),
        salvaged.entries.len(),
        here.len()
    );
    let fix = Fix::Dir(Repair::Write {
        file: checkpoint.name.to_owned(),
        text: salvaged.text(),
        replaces: Some(bytes.len() as u64),
        reason: format!("malformed; rewritten from {from}"),
    });
    let problem = Problem::new(
        FindingCode::CheckpointMalformed,
        at_boot,
        format!("{}. {effect}.", error.kafka_text(&path).trim_end_matches('.')),
    )
    .dir(&dir.path)
    .file(checkpoint.name)
    .line(line_of(error))
    .next(next)
    .fix([fix]);
    if checkpoint.name == LOG_START_CHECKPOINT { problem.severity(problem_severity(at_boot)) } else { problem }
}

/// Raises the severity to at least `Loss`, because deleted records become visible again.
fn problem_severity(at_boot: StartupEffect) -> Severity {
    at_boot.severity().max(Severity::Loss)
}

/// The names of the offset checkpoints in a log dir.
pub(super) const CHECKPOINTS: [&str; 4] =
    [RECOVERY_POINT_CHECKPOINT, LOG_START_CHECKPOINT, HIGH_WATERMARK_CHECKPOINT, CLEANER_CHECKPOINT];
