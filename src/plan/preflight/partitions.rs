//! The preflight rules for the files in partition directories. From names, sizes and small files they predict how
//! Kafka's startup reacts to a bad `partition.metadata`, to missing segments or indexes, and to stale files.

use super::facts::{PartitionFacts, SmallFile, StartupFacts};
use super::problem::{Fix, Problem, StartupEffect, dir_failure_effect, effect_text, unreadable_problem};
use super::sources::not_checked;
use crate::format::file_name::{DirName, FileKind, PARTITION_METADATA, PartitionFile, SWAP_SUFFIX, segment_file_name};
use crate::format::partition_metadata::{PartitionMetadataError, PartitionMetadataFile};
use crate::format::quantity::{counted, size_text};
use crate::log::{FindingCode, GapSearch, Severity};
use crate::plan::{Quarantine, Step, StepAction, StepContent};
use crate::terms::{CommandLine, Uuid};

/// The largest `.log` that Kafka opens.
const MAX_SEGMENT_BYTES: u64 = 2_147_483_647;
/// How far a modification time may be in the future, in ms.
const CLOCK_SLACK_MS: i64 = 3_600_000;

/// Reports each `partition.metadata` that Kafka cannot read.
pub(super) fn check_partition_metadata(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (dir, log) in facts.logs() {
        let (at_startup, cause, line) = match &log.metadata {
            SmallFile::Missing => continue,
            SmallFile::Unreadable(cause) => (dir_failure_effect(facts, &dir.path), cause.to_string(), None),
            SmallFile::Bytes(bytes) => match PartitionMetadataFile::parse(bytes) {
                Ok(_) => continue,
                Err(error) if error.is_fatal() => (StartupEffect::Exits, error.to_string(), line_of(&error)),
                Err(error) => (dir_failure_effect(facts, &dir.path), error.to_string(), line_of(&error)),
            },
        };
        let fix = metadata_file_fix(facts, log);
        let next = if fix.is_some() {
            &format!("Run {} to write the file from the cluster metadata on this host.", CommandLine::preflight().fix())
        } else {
            "Write the file with the topic id from another partition of the topic, or from kafka-topics.sh --describe."
        };
        let text = format!("{cause}. {}.", effect_text(at_startup));
        let problem = Problem::new(FindingCode::PartitionMetadata, at_startup, text).next(next).fix(fix);
        problems.push(problem.dir(&dir.path).partition(&log.dir_name).file(PARTITION_METADATA).line(line));
    }
    problems
}

fn line_of(error: &PartitionMetadataError) -> Option<usize> {
    match *error {
        PartitionMetadataError::MissingLine { number } | PartitionMetadataError::MalformedLine { number, .. } => {
            Some(number)
        }
        PartitionMetadataError::TopicId(_) | PartitionMetadataError::ZeroTopicId => Some(2),
        _ => None,
    }
}

/// Returns the topic id from the cluster metadata, unless the assignment or the leader epochs contradict it.
pub(super) fn expected_topic_id(facts: &StartupFacts, log: &PartitionFacts) -> Option<Uuid> {
    let (DirName::Normal(partition) | DirName::Future(partition)) = &log.parsed_name else {
        return None;
    };
    let image = facts.image.as_ref()?;
    let state = image.partition(partition)?;
    if !state.replicas.contains(&facts.config.node_id?) {
        return None;
    }
    // Epochs restart when a topic is recreated, so a higher local epoch belongs to an earlier topic.
    if log.last_epoch().is_some_and(|last| last.epoch > state.leader_epoch) {
        return None;
    }
    image.topic(&partition.topic)?.assigned_id()
}

/// Returns the step that writes `partition.metadata` from the cluster's metadata.
pub(super) fn metadata_file_fix(facts: &StartupFacts, log: &PartitionFacts) -> Option<Fix> {
    let topic_id = expected_topic_id(facts, log)?;
    let content = PartitionMetadataFile { version: 0, topic_id }.encode();
    let replaces = log.metadata.bytes().map(|bytes| bytes.len() as u64);
    let action = StepAction::Write { content: StepContent::new(content), replaces };
    let reason = "topic id from the cluster metadata on this host";
    Some(Fix::Log(Step::new(PARTITION_METADATA, action, Quarantine::Keep, reason).after_sync()))
}

/// Reports segments that are too large, emptied or missing.
pub(super) fn check_segments(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (dir, log) in facts.logs() {
        let segments = log.segments();
        let emptied = log.emptied_segments();
        for segment in &segments {
            let file = segment_file_name(segment.base_offset, FileKind::Log);
            let problem = if segment.bytes > MAX_SEGMENT_BYTES {
                let text = format!(
                    "{file} has {} bytes, above the segment limit of {MAX_SEGMENT_BYTES}. Kafka \
                     will exit at startup.",
                    segment.bytes
                );
                Problem::new(FindingCode::SegmentTooLarge, StartupEffect::Exits, text)
                    .next("Kafka did not write this file. Find out what did, and restore the segment from a backup.")
            } else if emptied.binary_search_by_key(&segment.base_offset, |(base_offset, _)| *base_offset).is_ok() {
                let text = format!(
                    "{file} has lost its records: it is empty, but later \
                     segments exist. Kafka will load it without a warning."
                );
                Problem::new(FindingCode::SegmentEmptied, StartupEffect::Nothing, text).severity(Severity::Loss)
            } else {
                continue;
            };
            problems.push(problem.dir(&dir.path).partition(&log.dir_name).file(file));
        }
        if let Some(text) = log.gaps.unread_text() {
            problems.push(not_checked(text).next(GapSearch::NEXT).dir(&dir.path).partition(&log.dir_name));
        }
        for gap in &log.gaps.gaps {
            let file = segment_file_name(gap.after, FileKind::Log);
            // These records are already lost. Startup loses nothing more.
            let mut problem = Problem::warning(FindingCode::SegmentMissing, gap.message());
            problem.finding.offset = Some(gap.from);
            problems.push(problem.dir(&dir.path).partition(&log.dir_name).file(file));
        }
        if let Some(cause) = &log.list_error {
            problems.push(unreadable_problem(facts, &dir.path, cause).partition(&log.dir_name));
        }
    }
    problems
}

/// Reports segments without an offset index, which Kafka scans in full at startup.
pub(super) fn check_indexes(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for dir in &facts.dirs {
        let mut count = 0_u64;
        let mut bytes = 0_u64;
        let mut first_missing = None;
        for log in dir.logs() {
            let segments = log.segments();
            for segment in segments.iter().filter(|segment| segment.index_bytes.is_none()) {
                let file = segment_file_name(segment.base_offset, FileKind::Index);
                let exists = |name: &str| log.entries.binary_search_by(|file| file.name.as_str().cmp(name)).is_ok();
                if !is_index_lost(&file, segment.bytes, exists) {
                    continue;
                }
                count += 1;
                bytes += segment.bytes;
                first_missing.get_or_insert_with(|| format!("{}/{file}", log.dir_name));
            }
        }
        let Some(first_missing) = first_missing else { continue };
        let after_crash = if dir.is_clean() { "" } else { ", and twice above the recovery point" };
        let text = format!(
            "The .index file is missing for {} ({}). Kafka scans such segments in full, even \
             below the recovery point or after a clean shutdown{after_crash}.",
            counted(count, "segment"),
            size_text(bytes)
        );
        let recover = CommandLine::recover();
        let next =
            format!("After an unclean shutdown, {recover} rebuilds the indexes that Kafka would, using all cores.");
        let problem = Problem::new(FindingCode::IndexMissing, StartupEffect::TakesLonger, text);
        problems.push(problem.dir(&dir.path).file(first_missing).next(next));
    }
    problems
}

/// Reports stale files from deletions, moves and compactions, and a clock that is behind the files.
pub(super) fn check_stale_files(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for dir in &facts.dirs {
        let note = |text: String| Problem::new(FindingCode::Leftover, StartupEffect::Nothing, text).dir(&dir.path);
        let mut report_dirs = |suffix: &str, has_suffix: fn(&DirName) -> bool, effect: &str| {
            let logs: Vec<&PartitionFacts> = dir
                .logs()
                .filter(|log| has_suffix(&log.parsed_name) && !log.parsed_name.is_too_new_for(facts.version))
                .collect();
            let Some(first) = logs.first() else { return };
            let bytes: u64 = logs.iter().map(|log| log.bytes()).sum();
            let text = format!("{} ({}). {effect}.", counted(logs.len(), &format!("{suffix} dir")), size_text(bytes));
            problems.push(note(text).file(&first.dir_name));
        };
        let effect = "Kafka loads them at startup and deletes them a minute later";
        report_dirs("-delete", |name| matches!(name, DirName::Delete(_)), effect);
        let effect = "Kafka loads them at every startup and never deletes them";
        report_dirs("-stray", |name| matches!(name, DirName::Stray(_)), effect);
        let effect = "Kafka resumes the move between log dirs after startup";
        report_dirs("-future", |name| matches!(name, DirName::Future(_)), effect);

        let files = dir.logs().flat_map(|log| &log.entries).filter(|entry| {
            matches!(
                PartitionFile::parse(&entry.name),
                PartitionFile::Deleted | PartitionFile::Cleaned { .. } | PartitionFile::Swap { .. }
            )
        });
        let (count, bytes) = files.fold((0_u64, 0_u64), |(count, bytes), entry| (count + 1, bytes + entry.len));
        if count > 0 {
            let text = format!(
                "{} (.deleted, .cleaned or .swap; {}). Kafka deletes them or completes the swap \
                 at startup.",
                counted(count, "stale file"),
                size_text(bytes)
            );
            problems.push(note(text));
        }
    }
    problems.extend(clock_problem(facts));
    problems
}

/// Reports a clock that is earlier than the newest file's modification time.
fn clock_problem(facts: &StartupFacts) -> Option<Problem> {
    let now = facts.host.clock?;
    let files = facts.logs().flat_map(|(dir, log)| log.entries.iter().map(move |entry| (dir, log, entry)));
    let (dir, log, entry) = files.max_by_key(|(_, _, entry)| entry.mtime_ns)?;
    let ahead_ms = entry.mtime_ns / 1_000_000 - now.0;
    if ahead_ms <= CLOCK_SLACK_MS {
        return None;
    }
    let text = format!(
        "{} was modified {} minutes in the future according to this host's clock. Time-based \
         retention and producer expiry depend on the clock.",
        entry.name,
        ahead_ms / 60_000
    );
    let next = "Check the clock before you start the broker: chronyc tracking, timedatectl";
    let problem = Problem::new(FindingCode::HostAdvice, StartupEffect::FailsLater, text).next(next);
    Some(problem.dir(&dir.path).partition(&log.dir_name).file(&entry.name))
}

/// Checks whether the missing index `file` is a defect. `exists` says whether the directory has a file of some name.
pub(crate) fn is_index_lost(file: &str, segment_bytes: u64, exists: impl FnOnce(&str) -> bool) -> bool {
    // An empty segment may have no index yet, and the cleaner renames the index's `.swap` after the `.log`.
    segment_bytes > 0 && !exists(&format!("{file}{SWAP_SUFFIX}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::preflight::testing::{facts, log, log_dir};
    use crate::terms::Timestamp;

    fn messages(facts: &StartupFacts) -> Vec<String> {
        let problems = check_stale_files(facts).into_iter();
        problems.map(|problem| problem.finding.text).collect()
    }

    #[test]
    fn leftover_dirs_are_summed_by_kind() {
        let left = |partition, kind, bytes| log(&format!("t-{partition}.{:032x}-{kind}", 7), 0, &[bytes]);
        let logs = vec![
            log("t-0", 0, &[1000]),
            left(1, "delete", 1),
            left(2, "delete", 2),
            left(3, "stray", 4),
            left(4, "future", 8),
        ];
        let messages = messages(&facts(vec![log_dir("/a", true, logs)]));
        let sums: Vec<_> = messages.iter().filter_map(|text| text.split('.').next()).collect();
        assert_eq!(sums, ["2 -delete dirs (3 B)", "1 -stray dir (4 B)", "1 -future dir (8 B)"]);
    }

    #[test]
    fn a_clock_more_than_an_hour_behind_the_files_is_reported() {
        let mut facts = facts(vec![log_dir("/a", true, vec![log("t-0", 0, &[1])])]);
        facts.host.clock = Some(Timestamp(-3_600_000));
        assert_eq!(messages(&facts), [""; 0]);
        facts.host.clock = Some(Timestamp(-7_200_000));
        assert!(messages(&facts)[0].contains("120 minutes in the future"));
    }
}
