//! Reads a log dir's top-level files: the clean shutdown marker, the checkpoints, and names that prevent startup.
//!
//! Planners start from these `DirFacts`. They also show which checkpointed high watermarks belong to a deleted topic of
//! the same name.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use crate::disk::{DiskAction, DiskError, LogDirListing, ReadAt, Storage, Volume};
use crate::engine::read::file_metadata::file_stamp;
use crate::format::checkpoint::CheckpointFailure;
use crate::format::file_name::{
    CLEAN_SHUTDOWN_MARKER, CLEANER_CHECKPOINT, DirName, HIGH_WATERMARK_CHECKPOINT, LOG_START_CHECKPOINT,
    META_PROPERTIES, PARTITION_METADATA, RECOVERY_POINT_CHECKPOINT,
};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::loss::{ACCEPTED_LOSSES, AcceptedLosses};
use crate::plan::preflight::StartupUser;
use crate::plan::recreated::{CurrentDir, PartitionPast, has_times_of_copy};
use crate::plan::{FileStamp, StopState};
use crate::terms::{CommandLine, FileError, Offset, Timestamp, TopicPartition, limits};

/// The top-level files whose stamps (inode, length and modification time) a plan records, to detect a later change.
pub(in crate::engine) const STAMPED_FILES: [&str; 7] = [
    ACCEPTED_LOSSES,
    CLEAN_SHUTDOWN_MARKER,
    CLEANER_CHECKPOINT,
    LOG_START_CHECKPOINT,
    META_PROPERTIES,
    RECOVERY_POINT_CHECKPOINT,
    HIGH_WATERMARK_CHECKPOINT,
];

const MAX_META_BYTES: u64 = 64 << 10;

/// A log dir that could be listed.
#[derive(Debug)]
pub(in crate::engine) struct DirFacts {
    /// The path as the operator gave it.
    pub(in crate::engine) path: PathBuf,
    pub(in crate::engine) stop_state: StopState,
    pub(in crate::engine) listing: LogDirListing,
    pub(in crate::engine) volume: Option<Volume>,
    /// The recovery points as Kafka loads them: empty if the checkpoint is malformed.
    pub(in crate::engine) recovery_points: OffsetCheckpoint,
    /// The log start offsets as Kafka loads them.
    pub(in crate::engine) log_starts: OffsetCheckpoint,
    /// The high watermarks; empty if the checkpoint is unusable.
    pub(in crate::engine) high_watermarks: OffsetCheckpoint,
    /// The cleaner's first dirty offsets; empty if the checkpoint is unusable.
    pub(in crate::engine) cleaner_offsets: OffsetCheckpoint,
    /// The user that Kafka runs as; `None` unless a plan checks the permissions for a startup.
    pub(in crate::engine) broker_user: Option<StartupUser>,
    /// The losses that the operator has acknowledged, which krescue records in a file of the log dir.
    accepted_losses: AcceptedLosses,
    /// The partitions whose checkpointed high watermark belongs to a deleted directory of the same name.
    stale_watermarks: BTreeSet<TopicPartition>,
    /// Whether a malformed checkpoint takes the dir offline after its logs are loaded.
    pub(in crate::engine) goes_offline_after_load: bool,
    /// The read error of a checkpoint that recovery depends on. If it is set, no partition here can be planned.
    pub(in crate::engine) checkpoint_read_error: Option<FileError>,
    pub(in crate::engine) findings: Vec<Finding>,
    pub(in crate::engine) stamps: Vec<FileStamp>,
}

/// Reads the losses that were accepted for a log dir. Without a readable file, none is.
pub(crate) fn read_accepted_losses(storage: &dyn Storage, log_dir: &Path) -> AcceptedLosses {
    let path = log_dir.join(ACCEPTED_LOSSES);
    let bytes = read_whole(storage, &path, AcceptedLosses::MAX_BYTES);
    AcceptedLosses::parse(&bytes.unwrap_or_default())
}

impl DirFacts {
    /// Returns the checkpointed high watermark, unless it describes another directory of the same partition.
    pub(in crate::engine) fn high_watermark_of(&self, dir: &DirName) -> Option<Offset> {
        let partition = dir.partition()?;
        let is_own = !matches!(dir, DirName::Stray(_)) && !self.stale_watermarks.contains(partition);
        if is_own { self.high_watermarks.get(partition) } else { None }
    }

    /// Returns the log end offset that was accepted for a partition since the broker last ran.
    pub(in crate::engine) fn accepted_end(&self, dir_name: &str) -> Option<Offset> {
        let checkpoint = self.stamps.iter().find(|stamp| stamp.name == HIGH_WATERMARK_CHECKPOINT)?;
        self.accepted_losses.accepted_end(dir_name, checkpoint.mtime_ns)
    }

    /// Returns the warning for a partition that leaves this log dir, if a loss of it is accepted here.
    pub(in crate::engine) fn accepted_loss_warning(&self, dir_name: &str) -> Option<Finding> {
        (self.accepted_end(dir_name).is_some() || self.accepted_losses.has_segment_of(dir_name)).then(|| {
            let text = "An accepted loss of this partition is recorded in the log dir that it leaves. The next check \
                        reports that loss again.";
            Finding::new(FindingCode::DecisionTaken, Severity::Warning, text)
                .next(format!("Accept it again afterward with {}.", CommandLine::accept_loss()))
        })
    }

    /// Reads a log dir's top-level files. It fails only if the directory cannot be listed.
    pub(in crate::engine) fn read(storage: &dyn Storage, path: &Path) -> Result<Self, DiskError> {
        Self::read_with_recreated(storage, path, &BTreeMap::new())
    }

    /// Works like [`Self::read`], and knows from the metadata log when deleted topics were `recreated`.
    pub(in crate::engine) fn read_with_recreated(
        storage: &dyn Storage,
        path: &Path,
        recreated: &BTreeMap<String, Timestamp>,
    ) -> Result<Self, DiskError> {
        let mut facts = Self::from_listing(LogDirListing::read(storage, path)?);
        if facts.listing.file(ACCEPTED_LOSSES).is_some() {
            facts.accepted_losses = read_accepted_losses(storage, path);
        }
        facts.read_checkpoints(storage);
        // A malformed checkpoint loads as empty, which would make every partition look deleted and created again.
        if facts.findings.is_empty() {
            facts.stale_watermarks = find_stale_watermarks(storage, &facts.listing, &facts.recovery_points, recreated);
        }
        facts.check_entry_names(storage);
        Ok(facts)
    }

    pub(in crate::engine) fn for_missing_dir(path: &Path) -> Self {
        Self::from_listing(LogDirListing::empty(path))
    }

    fn from_listing(listing: LogDirListing) -> Self {
        let path = &listing.path;
        let stop_state = if listing.has_clean_shutdown_marker() { StopState::Clean } else { StopState::Unclean };
        Self {
            path: path.clone(),
            stop_state,
            volume: Volume::of(path).ok(),
            recovery_points: OffsetCheckpoint::default(),
            log_starts: OffsetCheckpoint::default(),
            high_watermarks: OffsetCheckpoint::default(),
            cleaner_offsets: OffsetCheckpoint::default(),
            accepted_losses: AcceptedLosses::default(),
            broker_user: None,
            stale_watermarks: BTreeSet::new(),
            goes_offline_after_load: false,
            checkpoint_read_error: None,
            findings: Vec::new(),
            stamps: top_level_stamps(&listing),
            listing,
        }
    }

    fn read_checkpoints(&mut self, storage: &dyn Storage) {
        self.recovery_points = self.required_checkpoint(
            storage,
            RECOVERY_POINT_CHECKPOINT,
            "Kafka scans every partition from its start",
            "Delete the file. This costs a full scan at startup but no data.",
        );
        self.log_starts = self.required_checkpoint(
            storage,
            LOG_START_CHECKPOINT,
            "Every partition starts at its first segment and deleted records come back",
            "Restore the file from its .tmp copy if that is intact. Otherwise delete it.",
        );
        match self.read_checkpoint(storage, HIGH_WATERMARK_CHECKPOINT) {
            Ok(checkpoint) => self.high_watermarks = checkpoint,
            Err(problem) => {
                let if_io_error = "The log dir goes offline when its first partition is assigned";
                let if_bad_number = "Partitions stay unassigned although the broker appears to have started";
                let next = "Delete the file before you start the broker. High watermarks then start at 0 until the \
                    leaders update them.";
                self.findings.push(problem.finding(HIGH_WATERMARK_CHECKPOINT, if_io_error, if_bad_number).next(next));
            }
        }
        match self.read_checkpoint(storage, CLEANER_CHECKPOINT) {
            Ok(checkpoint) => self.cleaner_offsets = checkpoint,
            Err(problem) => {
                let if_io_error = "The log dir goes offline";
                let if_bad_number = "The log cleaner crashes while the broker appears healthy";
                let next = "Delete the file before you start the broker. Compaction then starts over once.";
                self.findings.push(problem.finding(CLEANER_CHECKPOINT, if_io_error, if_bad_number).next(next));
            }
        }
    }

    /// Reads a checkpoint that every recovery needs. If it is malformed, a finding gives its `effect` and `next` step.
    fn required_checkpoint(&mut self, storage: &dyn Storage, name: &str, effect: &str, next: &str) -> OffsetCheckpoint {
        match self.read_checkpoint(storage, name) {
            Ok(checkpoint) => return checkpoint,
            Err(CheckpointProblem::Unreadable(cause)) => self.checkpoint_read_error = Some(cause),
            Err(problem @ CheckpointProblem::Malformed { .. }) => {
                self.goes_offline_after_load |= problem.takes_offline();
                let offline = format!("{effect}, then the log dir goes offline");
                self.findings.push(problem.finding(name, &offline, effect).next(next));
            }
        }
        OffsetCheckpoint::default()
    }

    fn read_checkpoint(&self, storage: &dyn Storage, name: &str) -> Result<OffsetCheckpoint, CheckpointProblem> {
        if self.listing.entry(name).is_none() {
            return Ok(OffsetCheckpoint::default());
        }
        let path = self.path.join(name);
        match read_whole(storage, &path, limits::OFFSET_CHECKPOINT.bytes()) {
            Ok(bytes) => OffsetCheckpoint::parse(&bytes).map_err(|error| CheckpointProblem::Malformed {
                text: error.kafka_text(&path.display().to_string()),
                failure: error.failure(),
            }),
            Err(error) if error.is_not_found() => Ok(OffsetCheckpoint::default()),
            Err(error) => Err(CheckpointProblem::Unreadable(error.to_file_error())),
        }
    }

    fn check_entry_names(&mut self, storage: &dyn Storage) {
        let dir_finding = |severity, text: &str| Finding::new(FindingCode::LogDir, severity, text);
        if self.listing.is_empty() {
            let text = "The log dir is empty. A broker that was already formatted will not start.";
            let next = format!(
                "Check that the volume is mounted before you format anything. {} has the steps for a new volume.",
                CommandLine::preflight()
            );
            self.findings.push(dir_finding(Severity::Fatal, text).next(next));
        } else if !self.listing.has_meta_properties() {
            let text = "meta.properties is missing. A KRaft broker will not start.";
            let next = "Check that this is the right directory and that its volume is mounted.";
            self.findings.push(dir_finding(Severity::Warning, text).next(next));
        } else if self.listing.file(META_PROPERTIES).is_some_and(|stat| stat.len == 0) {
            let text = "meta.properties is empty. The broker will not start.";
            let next = "Restore the file from another log dir of this broker, with this dir's directory.id.";
            self.findings.push(dir_finding(Severity::Fatal, text).file(META_PROPERTIES).next(next));
        }
        for dir in self.listing.sub_dirs().filter(|dir| dir.parsed == DirName::Invalid) {
            let path = self.path.join(&dir.name);
            let text = format!(
                "The broker will not start: Found directory {}, '{}' is not in the form of topic-partition or \
                 topic-partition.uniqueId-delete (if marked for deletion).",
                path.display(),
                dir.name
            );
            let finding = Finding::new(FindingCode::ForeignName, Severity::Fatal, text);
            self.findings.push(finding.file(dir.name).next(invalid_dir_advice(storage, &path)));
        }
    }
}

fn invalid_dir_advice(storage: &dyn Storage, dir: &Path) -> &'static str {
    if dir.file_name().is_none_or(|name| name != "lost+found") {
        return "Move the directory out of the log dir.";
    }
    if storage.list(dir).is_ok_and(|entries| entries.is_empty()) {
        return "Remove the empty directory with rmdir. e2fsck creates it again, so also move log.dirs to a \
                subdirectory.";
    }
    "Move log.dirs to a subdirectory. Do not delete this directory: it may contain files that fsck recovered."
}

enum CheckpointProblem {
    Malformed { text: String, failure: CheckpointFailure },
    Unreadable(FileError),
}

impl CheckpointProblem {
    fn takes_offline(&self) -> bool {
        matches!(self, Self::Malformed { failure: CheckpointFailure::Io, .. })
    }

    /// The effect of a malformed file depends on Kafka's exception: an `IOException`, or one for an invalid number.
    fn finding(&self, name: &str, if_io_error: &str, if_bad_number: &str) -> Finding {
        match self {
            Self::Malformed { text, .. } => {
                let effect = if self.takes_offline() { if_io_error } else { if_bad_number };
                Finding::new(FindingCode::CheckpointMalformed, Severity::Fatal, format!("{text}. {effect}.")).file(name)
            }
            Self::Unreadable(cause) => Finding::of_error(FindingCode::Unreadable, Severity::Fatal, cause).file(name),
        }
    }
}

/// Reads a whole file of at most `limit` bytes.
pub(in crate::engine) fn read_whole(storage: &dyn Storage, path: &Path, limit: u64) -> Result<Vec<u8>, DiskError> {
    read_file_prefix(storage, path, limit, |_, len| len)
}

/// Reads as many bytes as `choose_len` returns, given the file and its length. A file over `limit` bytes is an error.
pub(in crate::engine) fn read_file_prefix(
    storage: &dyn Storage,
    path: &Path,
    limit: u64,
    choose_len: fn(&dyn ReadAt, u64) -> u64,
) -> Result<Vec<u8>, DiskError> {
    let file = storage.open(path)?;
    let error = |source| DiskError::new(DiskAction::Read, path, source);
    let len = file.opened_len().map_err(error)?;
    let size = match usize::try_from(choose_len(&*file, len)) {
        Ok(size) if len <= limit => size,
        _ => {
            let limit = limits::Limit(usize::try_from(limit).unwrap_or(usize::MAX));
            let text = format!("{len} bytes exceed the limit of {limit} for this kind of file");
            return Err(error(std::io::Error::other(text)));
        }
    };
    let mut bytes = vec![0; size];
    let read = file.fill(&mut bytes, 0).map_err(error)?;
    bytes.truncate(read);
    Ok(bytes)
}

pub(in crate::engine) fn top_level_stamps(listing: &LogDirListing) -> Vec<FileStamp> {
    STAMPED_FILES.iter().filter_map(|name| Some(file_stamp(*name, listing.entry(name)?))).collect()
}

/// Returns the partitions whose dirs were deleted and created again after the high watermarks were checkpointed.
pub(in crate::engine) fn find_stale_watermarks(
    storage: &dyn Storage,
    log_dir: &LogDirListing,
    recovery_points: &OffsetCheckpoint,
    recreated: &BTreeMap<String, Timestamp>,
) -> BTreeSet<TopicPartition> {
    let watermarks_written_at = log_dir.file(HIGH_WATERMARK_CHECKPOINT).map(|file| file.mtime_ns);
    let points_written_at = log_dir.file(RECOVERY_POINT_CHECKPOINT).map(|file| file.mtime_ns);
    let deleted = log_dir.sub_dirs().filter_map(|sub_dir| match sub_dir.parsed {
        DirName::Delete(partition) => Some(partition),
        _ => None,
    });
    let deleted: BTreeSet<_> = deleted.collect();
    let is_copy = LazyCell::new(|| {
        let bytes = read_whole(storage, &log_dir.path.join(META_PROPERTIES), MAX_META_BYTES).ok()?;
        has_times_of_copy(&bytes, log_dir.file(META_PROPERTIES)?.mtime_ns, watermarks_written_at?)
    });
    let created_again = log_dir.sub_dirs().filter_map(|sub_dir| {
        let is_moving_in = matches!(sub_dir.parsed, DirName::Future(_));
        let (DirName::Normal(partition) | DirName::Future(partition)) = sub_dir.parsed else {
            return None;
        };
        let past = PartitionPast {
            checkpointed_at: watermarks_written_at,
            dropped_at: if recovery_points.get(&partition).is_none() { points_written_at } else { None },
            has_deleted_dir: deleted.contains(&partition),
            is_moving_in,
            recreated_at: recreated.get(&*partition.topic).copied(),
        };
        let current = || {
            let dir = log_dir.path.join(sub_dir.name);
            let created = storage.stat(&dir.join(PARTITION_METADATA)).or_else(|_| storage.stat(&dir));
            Some(CurrentDir::CreatedAt(created.ok()?.mtime_ns))
        };
        past.is_checkpoint_of_deleted_dir(current, || *is_copy == Some(true)).then_some(partition)
    });
    created_again.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::RealStorage;
    use crate::terms::{Offset, TopicPartition};

    fn facts_with(files: &[(&str, &[u8])]) -> DirFacts {
        let dir = tempfile::tempdir().unwrap();
        for (name, bytes) in files {
            std::fs::write(dir.path().join(name), bytes).unwrap();
        }
        DirFacts::read(&RealStorage, dir.path()).unwrap()
    }

    fn codes(facts: &DirFacts) -> Vec<(FindingCode, Option<&str>)> {
        facts.findings.iter().map(|finding| (finding.code, finding.file.as_deref())).collect()
    }

    #[test]
    fn valid_checkpoints_are_read_without_findings() {
        let facts = facts_with(&[
            (META_PROPERTIES, b"version=1\n"),
            (RECOVERY_POINT_CHECKPOINT, b"0\n1\nt 0 42\n"),
            (LOG_START_CHECKPOINT, b""),
            (CLEAN_SHUTDOWN_MARKER, b""),
        ]);
        assert_eq!(facts.stop_state, StopState::Clean);
        assert_eq!(codes(&facts), []);
        let partition = TopicPartition::new("t", 0);
        assert_eq!(facts.recovery_points.get(&partition), Some(Offset(42)));
        assert_eq!(facts.stamps.len(), 4);
    }

    #[test]
    fn a_malformed_recovery_point_checkpoint_counts_as_empty_and_takes_the_dir_offline() {
        let facts = facts_with(&[(META_PROPERTIES, b"version=1\n"), (RECOVERY_POINT_CHECKPOINT, b"0\n9\nt 0 42\n")]);
        assert!(facts.goes_offline_after_load);
        assert_eq!(facts.recovery_points, OffsetCheckpoint::default());
        assert_eq!(codes(&facts), [(FindingCode::CheckpointMalformed, Some(RECOVERY_POINT_CHECKPOINT))]);
    }

    #[test]
    fn an_invalid_number_does_not_take_the_dir_offline() {
        let facts = facts_with(&[(META_PROPERTIES, b"version=1\n"), (RECOVERY_POINT_CHECKPOINT, b"0\n1\nt 0 five\n")]);
        assert!(!facts.goes_offline_after_load);
        assert_eq!(facts.findings.len(), 1);
    }

    #[test]
    fn a_directory_in_place_of_a_required_checkpoint_blocks_planning() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join(META_PROPERTIES), b"version=1\n").unwrap();
        std::fs::create_dir(dir.path().join(RECOVERY_POINT_CHECKPOINT)).unwrap();
        let facts = DirFacts::read(&RealStorage, dir.path()).unwrap();
        assert!(facts.checkpoint_read_error.is_some());
    }

    #[test]
    fn an_empty_log_dir_and_unknown_directories_prevent_startup() {
        assert_eq!(codes(&facts_with(&[])), [(FindingCode::LogDir, None)]);
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join(META_PROPERTIES), b"version=1\n").unwrap();
        std::fs::create_dir(dir.path().join("lost+found")).unwrap();
        let facts = DirFacts::read(&RealStorage, dir.path()).unwrap();
        assert_eq!(codes(&facts), [(FindingCode::ForeignName, Some("lost+found"))]);
        assert!(DirFacts::read(&RealStorage, &dir.path().join("none")).is_err());
    }
}
