//! Checks for unexpected file and directory names, and for entries of the wrong type.

use super::facts::{EntryFacts, LogDirFacts, StartupFacts};
use super::problem::{Fix, Problem, StartupEffect, effect_text, offline};
use crate::format::file_name::{
    CLEANER_CHECKPOINT, DirName, FileKind, HIGH_WATERMARK_CHECKPOINT, LOG_START_CHECKPOINT, META_PROPERTIES,
    PartitionFile, RECOVERY_POINT_CHECKPOINT,
};
use crate::format::quantity::counted;
use crate::log::FindingCode;
use crate::plan::cleanup::{guarded_segment, unfinished_compaction};
use crate::plan::{EntryKind, FileOwner, Repair};
use crate::terms::CommandLine;

/// Reports entries that Kafka opens as files but that are not regular files.
pub(super) fn not_a_file(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for dir in &facts.dirs {
        for log in &dir.partitions {
            for entry in log.entries.iter().filter(|entry| entry.kind != EntryKind::File) {
                let at_boot = match PartitionFile::parse(&entry.name) {
                    // Kafka skips directories that are named like a segment.
                    PartitionFile::Segment { kind: FileKind::Log, .. } => continue,
                    PartitionFile::Segment { kind: FileKind::Snapshot, .. } if dir.is_clean() => {
                        StartupEffect::FailsLater
                    }
                    PartitionFile::Segment { .. } if facts.empties_on_io_error() && !dir.is_clean() => {
                        StartupEffect::EmptiesSegments
                    }
                    PartitionFile::Segment { .. }
                    | PartitionFile::LeaderEpochCheckpoint
                    | PartitionFile::PartitionMetadata => offline(facts, &dir.path),
                    _ => continue,
                };
                problems.push(no_file(entry, at_boot).dir(&dir.path).partition(&log.dir_name).file(&entry.name));
            }
        }
        for name in [
            META_PROPERTIES,
            ".lock",
            RECOVERY_POINT_CHECKPOINT,
            LOG_START_CHECKPOINT,
            HIGH_WATERMARK_CHECKPOINT,
            CLEANER_CHECKPOINT,
        ] {
            if let Some(entry) = dir.entry(name)
                && entry.kind != EntryKind::File
            {
                let at_boot = offline(facts, &dir.path);
                problems.push(no_file(entry, at_boot).dir(&dir.path).file(name));
            }
        }
    }
    problems
}

fn no_file(entry: &EntryFacts, at_boot: StartupEffect) -> Problem {
    let kind = match entry.kind {
        EntryKind::Dir => "a directory",
        EntryKind::File | EntryKind::Other => "a special file",
    };
    Problem::new(
        FindingCode::NotAFile,
        at_boot,
        format!("{} is {kind}, but Kafka expects a regular file. {}.", entry.name, effect_text(at_boot)),
    )
    .next("Move it out of the log dir.")
}

/// Reports directories in a log dir that are not named like a partition.
pub(super) fn dir_names(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for dir in facts.dirs.iter().filter(|dir| dir.has_logs) {
        for entry in &dir.entries {
            let name = DirName::parse(&entry.name);
            let is_foreign = name == DirName::Invalid || name.is_too_new_for(facts.version);
            if entry.kind == EntryKind::Dir && is_foreign {
                problems.push(foreign(dir, entry));
            }
        }
    }
    problems
}

fn foreign(dir: &LogDirFacts, entry: &EntryFacts) -> Problem {
    let is_mount = dir.volume.as_ref().is_some_and(|volume| volume.mount_point == dir.path);
    let is_empty = entry.children == Some(0);
    let is_fsck = entry.name == "lost+found";
    let holds = match entry.children {
        Some(0) => " (empty)".to_owned(),
        Some(names) => format!(" ({})", counted(names, "item")),
        None => String::new(),
    };
    let mut next = match (is_fsck, is_empty) {
        (true, true) => format!("Run {} to remove the empty directory.", CommandLine::preflight().fix()),
        (true, false) => "The directory contains files that fsck recovered. Review them, then move it out of \
             the log dir."
            .to_owned(),
        (false, _) => "Move it out of the log dir.".to_owned(),
    };
    if is_mount {
        next = format!(
            "{next} The log dir is the root of a volume, so the directory will come back: move \
             the data into a subdirectory and put that in log.dirs."
        );
    }
    let fix = (is_fsck && is_empty).then(|| {
        Fix::Dir(Repair::RemoveDir {
            name: entry.name.clone(),
            owner: FileOwner {
                uid: entry.access.uid,
                gid: entry.access.gid,
                mode: entry.access.mode,
                attributes: Vec::new(),
            },
            reason: "Kafka takes it for a partition directory".to_owned(),
        })
    });
    Problem::new(
        FindingCode::ForeignName,
        StartupEffect::Exits,
        format!(
            "Directory \"{}\"{holds} is not a partition. Kafka will exit with \"Found directory … \
             is not in the form of topic-partition\".",
            entry.name
        ),
    )
    .dir(&dir.path)
    .file(&entry.name)
    .next(next)
    .fix(fix)
}

/// Reports files that have a segment suffix but no offset in their name.
pub(super) fn file_names(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for dir in &facts.dirs {
        for log in dir.logs() {
            for entry in &log.entries {
                let is_bad = PartitionFile::parse(&entry.name) == PartitionFile::BadNumber;
                if !is_bad || entry.kind == EntryKind::Dir || guarded_segment(&entry.name).is_some() {
                    continue;
                }
                problems.push(
                    Problem::new(
                        FindingCode::ForeignName,
                        StartupEffect::Exits,
                        format!(
                            "{} has a segment suffix but no offset in its name. Kafka will exit \
                             with a NumberFormatException that does not name the file.",
                            entry.name
                        ),
                    )
                    .dir(&dir.path)
                    .partition(&log.dir_name)
                    .file(&entry.name)
                    .next("Move it out of the log dir."),
                );
            }
        }
    }
    problems
}

/// Reports the files with which an interrupted compaction keeps Kafka from starting.
pub(super) fn compaction_guards(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for dir in &facts.dirs {
        for log in dir.logs() {
            for entry in log.entries.iter().filter(|entry| guarded_segment(&entry.name).is_some()) {
                let finding = unfinished_compaction(&entry.name);
                let problem = Problem::new(finding.code, StartupEffect::Exits, finding.text).next(finding.next);
                problems.push(problem.dir(&dir.path).partition(&log.dir_name).file(&entry.name));
            }
        }
    }
    problems
}
