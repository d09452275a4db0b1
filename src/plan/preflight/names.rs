//! Checks the names in the log dirs: unexpected names, entries of the wrong type, and partitions in more than one dir.

use std::collections::BTreeMap;

use super::access::file_owner;
use super::checkpoints::CHECKPOINTS;
use super::facts::{EntryFacts, LockFacts, LogDirFacts, PartitionFacts, StartupFacts};
use super::problem::{Fix, Problem, StartupEffect, dir_failure_effect, effect_text};
use crate::format::file_name::{DirName, FileKind, META_PROPERTIES, PartitionFile};
use crate::format::quantity::{counted, size_text};
use crate::log::FindingCode;
use crate::plan::cleanup::{guarded_segment, unfinished_compaction};
use crate::plan::{DirRepair, EntryKind};
use crate::terms::{CommandLine, Offset, Timestamp, TopicPartition};

/// Reports entries that Kafka opens as files but that are not regular files.
pub(super) fn check_file_types(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for dir in &facts.dirs {
        for log in &dir.partitions {
            for entry in log.entries.iter().filter(|entry| entry.kind != EntryKind::File) {
                let at_startup = match PartitionFile::parse(&entry.name) {
                    // Kafka skips directories that are named like a segment.
                    PartitionFile::Segment { kind: FileKind::Log, .. } => continue,
                    PartitionFile::Segment { kind: FileKind::Snapshot, .. } if dir.is_clean() => {
                        StartupEffect::FailsLater
                    }
                    // From 4.0 on, Kafka empties a segment on any I/O error while it recovers it.
                    PartitionFile::Segment { .. } if facts.empties_on_io_error() && !dir.is_clean() => {
                        StartupEffect::EmptiesSegments
                    }
                    PartitionFile::Segment { .. }
                    | PartitionFile::LeaderEpochCheckpoint
                    | PartitionFile::PartitionMetadata => dir_failure_effect(facts, &dir.path),
                    _ => continue,
                };
                let problem = wrong_type_problem(entry, at_startup);
                problems.push(problem.dir(&dir.path).partition(&log.dir_name).file(&entry.name));
            }
        }
        for name in [META_PROPERTIES, ".lock"].into_iter().chain(CHECKPOINTS) {
            if let Some(entry) = dir.entry(name)
                && entry.kind != EntryKind::File
            {
                let at_startup = dir_failure_effect(facts, &dir.path);
                problems.push(wrong_type_problem(entry, at_startup).dir(&dir.path).file(name));
            }
        }
    }
    problems
}

fn wrong_type_problem(entry: &EntryFacts, at_startup: StartupEffect) -> Problem {
    let kind = match entry.kind {
        EntryKind::Dir => "a directory",
        EntryKind::File | EntryKind::Other => "a special file",
    };
    let text = format!("{} is {kind}, but Kafka expects a regular file. {}.", entry.name, effect_text(at_startup));
    Problem::new(FindingCode::NotAFile, at_startup, text).next("Move it out of the log dir.")
}

/// Reports directories in a log dir that are not named like a partition. A dir that holds only the metadata log (not
/// `has_logs`) is not checked.
pub(super) fn check_dir_names(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for dir in facts.dirs.iter().filter(|dir| dir.has_logs) {
        for entry in &dir.entries {
            let name = DirName::parse(&entry.name);
            let is_foreign = name == DirName::Invalid || name.is_too_new_for(facts.version);
            if entry.kind == EntryKind::Dir && is_foreign {
                problems.push(foreign_dir_problem(dir, entry));
            }
        }
    }
    problems
}

fn foreign_dir_problem(dir: &LogDirFacts, entry: &EntryFacts) -> Problem {
    let is_volume_root = dir.volume.as_ref().is_some_and(|volume| volume.mount_point == dir.path);
    let is_empty = entry.child_count == Some(0);
    let is_lost_and_found = entry.name == "lost+found";
    let contents = match entry.child_count {
        Some(0) => " (empty)".to_owned(),
        Some(names) => format!(" ({})", counted(names, "item")),
        None => String::new(),
    };
    let mut next = match (is_lost_and_found, is_empty) {
        (true, true) => format!("Run {} to remove the empty directory.", CommandLine::preflight().fix()),
        (true, false) => "The directory contains files that fsck recovered. Review them, then move it out of \
             the log dir."
            .to_owned(),
        (false, _) => "Move it out of the log dir.".to_owned(),
    };
    if is_volume_root {
        next = format!(
            "{next} The log dir is the root of a volume, so the directory will come back: move \
             the data into a subdirectory and put that in log.dirs."
        );
    }
    let fix = (is_lost_and_found && is_empty).then(|| {
        Fix::Dir(DirRepair::RemoveDir {
            name: entry.name.clone(),
            owner: file_owner(entry.access),
            reason: "Kafka takes it for a partition directory".to_owned(),
        })
    });
    let name = &entry.name;
    let text = format!(
        "Directory \"{name}\"{contents} is not a partition. Kafka will exit with \"Found directory … is not in \
         the form of topic-partition\"."
    );
    Problem::new(FindingCode::ForeignName, StartupEffect::Exits, text).dir(&dir.path).file(name).next(next).fix(fix)
}

/// Reports files that have a segment suffix but no offset in their name.
pub(super) fn check_file_names(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (dir, log) in facts.logs() {
        for entry in &log.entries {
            let is_bad = PartitionFile::parse(&entry.name) == PartitionFile::BadNumber;
            // `check_compaction_guards` reports krescue's own guard files.
            if !is_bad || entry.kind == EntryKind::Dir || guarded_segment(&entry.name).is_some() {
                continue;
            }
            let name = &entry.name;
            let text = format!(
                "{name} has a segment suffix but no offset in its name. Kafka will exit with a NumberFormatException \
                 that does not name the file."
            );
            let problem = Problem::new(FindingCode::ForeignName, StartupEffect::Exits, text).dir(&dir.path);
            problems.push(problem.partition(&log.dir_name).file(name).next("Move it out of the log dir."));
        }
    }
    problems
}

/// Reports the files with which krescue's interrupted compaction keeps Kafka from starting on a half-done log.
pub(super) fn check_compaction_guards(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (dir, log) in facts.logs() {
        for entry in log.entries.iter().filter(|entry| guarded_segment(&entry.name).is_some()) {
            let finding = unfinished_compaction(&entry.name);
            let problem = Problem::new(finding.code, StartupEffect::Exits, finding.text).next(finding.next);
            problems.push(problem.dir(&dir.path).partition(&log.dir_name).file(&entry.name));
        }
    }
    problems
}

/// One directory of a partition, with its log dir.
type PartitionCopy<'a> = (&'a LogDirFacts, &'a PartitionFacts);

/// Returns the copies of each partition that Kafka finds twice. One current and one future directory may coexist, but
/// not two of a kind.
pub(crate) fn find_duplicates<T>(dirs: impl Iterator<Item = (DirName, T)>) -> Vec<(TopicPartition, Vec<T>)> {
    let mut by_partition: BTreeMap<(bool, TopicPartition), Vec<T>> = BTreeMap::new();
    for (name, copy) in dirs {
        // The flag keeps future dirs apart from current ones.
        let key = match name {
            DirName::Normal(partition) => (false, partition),
            DirName::Future(partition) => (true, partition),
            _ => continue,
        };
        by_partition.entry(key).or_default().push(copy);
    }
    by_partition.retain(|_, copies| copies.len() > 1);
    by_partition.into_iter().map(|((_, partition), copies)| (partition, copies)).collect()
}

/// Reports each duplicate partition, with the differences between its copies.
pub(super) fn check_duplicates(facts: &StartupFacts) -> Vec<Problem> {
    let all = facts.logs().map(|(dir, log)| (log.parsed_name.clone(), (dir, log)));
    // Copies are not reported if a running broker holds the locks of all their log dirs: a move between log dirs ends
    // with two renames, and both copies have the same name in between. A failed log dir is not locked, so the copies
    // that Kafka makes for it are still reported.
    let is_online = |(dir, _): &PartitionCopy<'_>| matches!(dir.lock, LockFacts::Held(_));
    let conflicts = find_duplicates(all).into_iter().filter(|(_, copies)| !copies.iter().all(is_online));
    conflicts.filter_map(|(partition, copies)| duplicate_problem(facts, &partition, &copies)).collect()
}

/// Describes the copies and advises which to keep. There is a fix only if exactly one has data: an empty one is
/// renamed.
fn duplicate_problem(
    facts: &StartupFacts,
    partition: &TopicPartition,
    copies: &[PartitionCopy<'_>],
) -> Option<Problem> {
    let (with_data, empty): (Vec<PartitionCopy<'_>>, Vec<PartitionCopy<'_>>) =
        copies.iter().copied().partition(|(_, log)| log.bytes() > 0);
    // A release before 3.6.1 exits on a `-stray` dir.
    let suffix = if DirName::Stray(partition.clone()).is_too_new_for(facts.version) { "-delete" } else { "-stray" };
    let dump = CommandLine::dump();
    let mut renames: Vec<(PartitionCopy<'_>, DirRepair)> = Vec::new();
    let mut next = if let [(dir, _)] = with_data.as_slice() {
        renames.extend(empty.into_iter().filter_map(|copy| Some((copy, rename_empty(partition, copy, suffix)?))));
        format!(
            "Keep the copy in {}. The other one is empty: Kafka creates such a copy when a log \
             dir fails. Run {} to rename the empty one to {suffix}.",
            dir.path.display(),
            CommandLine::preflight().fix()
        )
    } else if let Some((dir, _)) = newest_copy(copies) {
        format!(
            "The copy in {} has later offsets. Compare both with {dump} before \
             you move one out of log.dirs. Do not decide by which dir failed last.",
            dir.path.display()
        )
    } else {
        format!("Neither copy has later offsets. Compare both with {dump} before you move one out of log.dirs.")
    };
    if let Some(dir) = assigned_dir(facts, partition, copies) {
        next = format!("{next} The controller expects the partition in {}.", dir.path.display());
    }
    let descriptions: Vec<String> = copies.iter().map(|copy| describe_copy(*copy)).collect();
    let text = format!(
        "{partition} is in {} log dirs: {}. Kafka will exit with \"Duplicate log directories\" while loading.",
        copies.len(),
        descriptions.join("; ")
    );
    // A problem's fixes apply to its own log dir, so attach it to the first dir with a rename.
    let (dir, log) = renames.first().map_or(*copies.last()?, |(copy, _)| *copy);
    let in_dir = renames.into_iter().filter(|((copy_dir, _), _)| copy_dir.path == dir.path);
    let problem = Problem::new(FindingCode::DuplicatePartition, StartupEffect::Exits, text).next(next);
    Some(problem.dir(&dir.path).partition(&log.dir_name).fix(in_dir.map(|(_, repair)| Fix::Dir(repair))))
}

fn describe_copy((dir, log): PartitionCopy<'_>) -> String {
    let last = log.segments().pop();
    let (base, bytes, mtime_ns) = last.map_or((Offset(0), 0, 0), |last| (last.base_offset, last.bytes, last.mtime_ns));
    let epoch = log.last_epoch().map_or_else(|| "none".to_owned(), |entry| entry.epoch.0.to_string());
    format!(
        "{} has {} (last segment: base offset {base}, {}, modified {}; last leader epoch {epoch})",
        dir.path.display(),
        size_text(log.bytes()),
        size_text(bytes),
        Timestamp(mtime_ns / 1_000_000).utc_text()
    )
}

/// Returns the copy with the highest epoch, then the latest segment. Returns `None` for a tie.
fn newest_copy<'a>(copies: &[PartitionCopy<'a>]) -> Option<PartitionCopy<'a>> {
    let key = |(_, log): &PartitionCopy<'_>| {
        let last = log.segments().pop().map(|last| (last.base_offset, last.bytes));
        (log.last_epoch().map(|entry| entry.epoch), last)
    };
    let best = copies.iter().max_by_key(|copy| key(copy))?;
    let equal = copies.iter().filter(|copy| key(copy) == key(best)).count();
    (equal == 1).then_some(*best)
}

/// Returns the copy whose dir the cluster's metadata names.
fn assigned_dir<'a>(
    facts: &StartupFacts,
    partition: &TopicPartition,
    copies: &[PartitionCopy<'a>],
) -> Option<&'a LogDirFacts> {
    let id = facts.image.as_ref()?.partition(partition)?.directory_of(facts.config.node_id?)?;
    copies.iter().map(|(dir, _)| *dir).find(|dir| dir.directory_id() == Some(id))
}

/// Returns the repair that gives an empty copy `suffix`. Kafka ignores a `-stray` dir and deletes a `-delete` dir.
fn rename_empty(partition: &TopicPartition, (_, log): PartitionCopy<'_>, suffix: &str) -> Option<DirRepair> {
    // The name needs a unique id of 32 hex digits. It comes from a file, so that the same facts give the same fix.
    let file = log.entries.first()?;
    let id = format!("{:016x}{:016x}", file.inode, file.mtime_ns);
    let to = format!("{partition}.{id}{suffix}");
    let is_valid_name = to.len() <= 255 && matches!(DirName::parse(&to), DirName::Stray(_) | DirName::Delete(_));
    is_valid_name.then(|| DirRepair::RenameDir {
        name: log.dir_name.clone(),
        to,
        reason: "empty copy of a partition that is in another log dir".to_owned(),
    })
}
