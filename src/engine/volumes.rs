//! Measures the disk usage of log dirs and their volumes.
//!
//! The contents of a log dir cost one `stat` call for each file. Segments are not read, with one exception: while no
//! broker is running, the end of a segment that spans too many offsets for its size is checked for a gap.
//!
//! The facts about a volume come from the operating system. A bounded history of each volume's used space is stored as
//! JSON lines in `STATE/volumes.jsonl`.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::disk::{
    DeletedOpenFile, DiskAction, DiskEntryKind, DiskError, ListedEntry, LockState, Storage, Volume, VolumeSpace,
    deleted_open_files, files, lock_state, pool_id_of, tree_usage,
};
use crate::engine::job::worker_pool::VolumeScheduler;
use crate::engine::lock;
use crate::engine::read::dir_facts::read_whole;
use crate::engine::retention::offset_gaps;
use crate::engine::store::plan_store::{create_dirs, replace_synced};
use crate::format::file_name::{
    CLEAN_SHUTDOWN_MARKER, CLEANER_CHECKPOINT, DirName, FileKind, HIGH_WATERMARK_CHECKPOINT, LOCK,
    LOG_START_CHECKPOINT, META_PROPERTIES, PartitionFile, RECOVERY_POINT_CHECKPOINT,
};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::log::{GapSearch, Usage, UsageKind};
use crate::plan::volumes::{
    DirProblem, DirUsage, FileUsage, ForeignEntry, LogUsage, OpenDeletedFiles, SegmentTimes, SpaceFacts, UsedSample,
    VolumeFacts, WINDOWS_MS, Written,
};
use crate::terms::{FileError, Order, Timestamp, TopicPartition, limits};

/// Kafka's top-level files in a log dir. Each may also exist with a `.tmp` suffix.
const KAFKA_FILES: [&str; 8] = [
    CLEAN_SHUTDOWN_MARKER,
    CLEANER_CHECKPOINT,
    HIGH_WATERMARK_CHECKPOINT,
    LOCK,
    LOG_START_CHECKPOINT,
    META_PROPERTIES,
    RECOVERY_POINT_CHECKPOINT,
    "bootstrap.checkpoint",
];

const SAMPLES_FILE: &str = "volumes.jsonl";
/// The minimum interval between two stored samples of a volume, in milliseconds.
const MIN_SAMPLE_INTERVAL_MS: i64 = 60_000;
/// Old samples are dropped above this file size, which holds a day of 40 volumes at one sample a minute.
const MAX_SAMPLES_LEN: usize = 8 << 20;

/// An incremental result of [`measure_log_dirs`] for one log dir.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum UsageEvent {
    /// The log dir was listed. `usage` has its top-level files and the entries that are not Kafka's. One
    /// [`UsageEvent::Measured`] event will follow for each subdirectory.
    Listed { usage: DirUsage, sub_dir_count: usize },
    /// One subdirectory was measured.
    Measured(Box<LogUsage>),
    /// The log dir cannot be listed.
    Failed(FileError),
}

/// Measures everything in `dirs`, with several threads for each volume. `emit` receives the results in any order,
/// each with the index of its log dir. Setting `stop` ends the survey early.
pub(crate) fn measure_log_dirs(
    storage: &dyn Storage,
    dirs: &[PathBuf],
    now: Timestamp,
    stop: &AtomicBool,
    emit: impl FnMut(usize, UsageEvent) + Send,
) {
    let emit = Mutex::new(emit);
    let emit = |dir, event| lock(&emit)(dir, event);
    let mut logs: Vec<(usize, ListedEntry)> = Vec::new();
    let mut devices = Vec::new();
    for (dir, path) in dirs.iter().enumerate() {
        devices.push(storage.stat(path).map_or(0, |stat| stat.device));
        match storage.list(path) {
            Ok(entries) => {
                let (top_level, sub_dirs) = split_entries(path, entries);
                emit(dir, UsageEvent::Listed { usage: top_level, sub_dir_count: sub_dirs.len() });
                logs.extend(sub_dirs.into_iter().map(|entry| (dir, entry)));
            }
            Err(error) => emit(dir, UsageEvent::Failed(error.to_file_error())),
        }
    }
    let is_unlocked = |dir: &PathBuf| matches!(lock_state(dir), Ok(LockState::Free));
    // Read no file content while a broker is running.
    let may_read = dirs.iter().all(is_unlocked);
    let compacted: Vec<Option<BTreeSet<TopicPartition>>> =
        dirs.iter().map(|dir| if may_read { compacted_partitions(storage, dir) } else { None }).collect();
    let dir_volumes: Vec<Option<Volume>> = dirs.iter().map(|dir| Volume::of(dir).ok()).collect();
    let volumes = VolumeScheduler::new(dir_volumes.iter().map(Option::as_ref), None);
    // A stopped survey has already emitted its partial results.
    let _ = volumes.map_partitions(&logs, |dir, entry| {
        if stop.load(Ordering::Relaxed) {
            return Err(());
        }
        let (Some(path), Some(device)) = (dirs.get(dir), devices.get(dir)) else { return Ok(()) };
        let compacted = compacted.get(dir).and_then(Option::as_ref);
        let is_wanted = || !stop.load(Ordering::Relaxed);
        let usage = measure_dir(storage, path, entry, *device, compacted, &is_wanted, now);
        emit(dir, UsageEvent::Measured(Box::new(usage)));
        Ok(())
    });
}

/// Returns the partitions that the cleaner has compacted; `None` where its checkpoint cannot be read.
fn compacted_partitions(storage: &dyn Storage, dir: &Path) -> Option<BTreeSet<TopicPartition>> {
    let bytes = match read_whole(storage, &dir.join(CLEANER_CHECKPOINT), limits::OFFSET_CHECKPOINT.bytes()) {
        Ok(bytes) => bytes,
        Err(error) if error.is_not_found() => return Some(BTreeSet::new()),
        Err(_) => return None,
    };
    let entries = OffsetCheckpoint::parse(&bytes).ok()?.into_entries();
    Some(entries.map(|(partition, _)| partition).collect())
}

/// Runs `measure_log_dirs` and returns the usage of each log dir, or the reason why it cannot be listed.
#[cfg(feature = "testing")]
pub fn survey_all(storage: &dyn Storage, dirs: &[PathBuf], now: Timestamp) -> Vec<Result<DirUsage, String>> {
    let mut found: Vec<Result<DirUsage, String>> = dirs.iter().map(|_| Ok(DirUsage::default())).collect();
    measure_log_dirs(storage, dirs, now, &AtomicBool::new(false), |dir, event| match (found.get_mut(dir), event) {
        (Some(slot), UsageEvent::Listed { usage, .. }) => *slot = Ok(usage),
        (Some(Ok(slot)), UsageEvent::Measured(usage)) => slot.logs.push(*usage),
        (Some(slot), UsageEvent::Failed(cause)) => *slot = Err(cause.message),
        _ => {}
    });
    for usage in found.iter_mut().flatten() {
        usage.logs.sort_unstable_by(|a, b| a.name.cmp(&b.name));
        usage.is_whole = true;
    }
    found
}

/// Splits a log dir's entries into the usage of its top-level and unknown files, and the subdirectories to measure.
fn split_entries(path: &Path, entries: Vec<ListedEntry>) -> (DirUsage, Vec<ListedEntry>) {
    let mut usage = DirUsage::default();
    let mut dirs = Vec::new();
    for entry in entries {
        let is_dir = entry.stat.kind == DiskEntryKind::Dir;
        if is_kafka_sub_dir(&entry) {
            dirs.push(entry);
            continue;
        }
        let is_kafka_file = KAFKA_FILES.contains(&entry.name.strip_suffix(".tmp").unwrap_or(&entry.name));
        if !is_dir && is_kafka_file {
            usage.own.add(file_size(&entry));
            continue;
        }
        let size = if is_dir && entry.is_utf8 { tree_size(&path.join(&entry.name)) } else { file_size(&entry) };
        usage.foreign.push(ForeignEntry { name: entry.name, usage: size, stops_startup: is_dir });
    }
    (usage, dirs)
}

pub(super) fn is_kafka_sub_dir(entry: &ListedEntry) -> bool {
    entry.stat.kind == DiskEntryKind::Dir && entry.is_utf8 && DirName::parse(&entry.name) != DirName::Invalid
}

fn file_size(entry: &ListedEntry) -> Usage {
    Usage { files: 1, len: entry.stat.len, allocated: entry.stat.allocated }
}

fn tree_size(path: &Path) -> Usage {
    let tree = tree_usage(path);
    Usage { files: tree.files, len: tree.len, allocated: tree.allocated }
}

/// Returns the kind of an index whose `.log` is missing, in a directory of the kind `dir_kind`.
fn orphan_index_kind(dir_kind: UsageKind) -> UsageKind {
    if dir_kind.is_leftover() || dir_kind == UsageKind::IndexCache { dir_kind } else { UsageKind::OrphanIndexes }
}

/// Measures one subdirectory of the log dir on `device`. `compacted` is `None` if no segment may be read.
fn measure_dir(
    storage: &dyn Storage,
    log_dir: &Path,
    entry: &ListedEntry,
    device: u64,
    compacted: Option<&BTreeSet<TopicPartition>>,
    is_wanted: &(dyn Fn() -> bool + Sync),
    now: Timestamp,
) -> LogUsage {
    let path = log_dir.join(&entry.name);
    let mut log = empty_usage(log_dir, entry, device);
    match storage.list(&path) {
        Ok(files) => {
            let partition = DirName::parse(&entry.name);
            let was_never_compacted = compacted
                .zip(partition.partition())
                .is_some_and(|(compacted, partition)| !compacted.contains(partition));
            // Compaction leaves gaps in the offsets, so a gap means something only without it.
            if log.kind == UsageKind::Topics && was_never_compacted {
                log.gaps = offset_gaps(storage, &path, &files, is_wanted);
            }
            add_file_usage(&mut log, &path, files, now);
        }
        // A live broker removes dirs while they are listed.
        Err(error) if error.is_not_found() => {}
        Err(error) => log.error = Some(error.to_file_error()),
    }
    log
}

/// Returns the usage of a subdirectory without its files. `device` is that of the log dir.
pub(super) fn empty_usage(log_dir: &Path, entry: &ListedEntry, device: u64) -> LogUsage {
    let kind = UsageKind::of_dir(&DirName::parse(&entry.name));
    let mut log = LogUsage {
        name: entry.name.clone(),
        kind,
        usage: crate::log::UsageByKind::default(),
        segments: 0,
        data: Usage::default(),
        indexes: Usage::default(),
        holes: 0,
        written_at: None,
        written: Written::default(),
        elsewhere: entry.stat.device != device && pool_id_of(&log_dir.join(&entry.name)) != pool_id_of(log_dir),
        error: None,
        gaps: GapSearch::default(),
    };
    log.usage.add(kind, Usage { allocated: entry.stat.allocated, ..Usage::default() });
    log
}

/// Adds the `files` of the subdirectory at `path` to its usage, each under its kind.
pub(super) fn add_file_usage(log: &mut LogUsage, path: &Path, files: Vec<ListedEntry>, now: Timestamp) {
    let mut segments: Vec<SegmentTimes> = Vec::new();
    let mut indexes: Vec<(i64, Usage)> = Vec::new();
    let mut created_at = None;
    for file in files {
        if file.stat.kind == DiskEntryKind::Dir && file.is_utf8 {
            // Kafka creates no directory here, so its content is not Kafka's.
            log.usage.add(UsageKind::Foreign, tree_size(&path.join(&file.name)));
            continue;
        }
        let parsed = PartitionFile::parse(&file.name);
        let usage = file_size(&file);
        let written_at = Timestamp::from_ns(file.stat.mtime_ns);
        match parsed {
            PartitionFile::Segment { offset, kind: FileKind::Log } => {
                log.segments += 1;
                log.data.add(usage);
                // Allocation is in whole blocks, so this counts only whole missing blocks.
                let holes = file.stat.len.saturating_sub(file.stat.allocated);
                log.holes = log.holes.saturating_add(holes);
                log.written_at = log.written_at.max(Some(written_at));
                segments.push(SegmentTimes { base_offset: offset.0, bytes: usage.len - holes, written_at });
            }
            PartitionFile::Segment { offset, kind } if kind.is_index() => {
                log.indexes.add(usage);
                indexes.push((offset.0, usage));
                continue;
            }
            PartitionFile::PartitionMetadata => created_at = Some(written_at),
            _ => {}
        }
        log.usage.add(log.kind.of_file(&parsed), usage);
    }
    log.written = Written::of(&mut segments, created_at, now);
    // `Written::of` has sorted the segments by base offset.
    for (base, usage) in indexes {
        let has_log = segments.binary_search_by_key(&base, |segment| segment.base_offset).is_ok();
        log.usage.add(if has_log { log.kind } else { orphan_index_kind(log.kind) }, usage);
    }
}

/// Lists the files of one subdirectory of a log dir, classified as [`measure_log_dirs`] does.
pub(crate) fn list_file_usage(storage: &dyn Storage, log_dir: &Path, name: &str) -> Result<Vec<FileUsage>, String> {
    let dir_kind = UsageKind::of_dir(&DirName::parse(name));
    let files = storage.list(&log_dir.join(name)).map_err(|error| error.message())?;
    let parsed: Vec<PartitionFile> = files.iter().map(|file| PartitionFile::parse(&file.name)).collect();
    let bases: BTreeSet<_> = parsed.iter().filter_map(|file| file.offset_of_kind(FileKind::Log)).collect();
    let usage = |(file, parsed): (ListedEntry, PartitionFile)| {
        let (kind, base_offset) = match parsed {
            PartitionFile::Segment { offset, kind } if kind.is_index() && !bases.contains(&offset) => {
                (orphan_index_kind(dir_kind), None)
            }
            PartitionFile::Segment { offset, .. } => (dir_kind.of_file(&parsed), Some(offset.0)),
            _ => (dir_kind.of_file(&parsed), None),
        };
        let written_at = Timestamp::from_ns(file.stat.mtime_ns);
        FileUsage { kind, base_offset, is_log: parsed.is_log(), usage: file_size(&file), written_at, name: file.name }
    };
    Ok(files.into_iter().zip(parsed).map(usage).collect())
}

pub(crate) fn volume_space_facts(dir: &Path) -> Option<SpaceFacts> {
    let VolumeSpace { total, free_user, free_with_reserve: free_root, inodes, free_inodes, .. } =
        VolumeSpace::of(dir).ok()?;
    Some(SpaceFacts { total, free: free_user, free_root, inodes, free_inodes })
}

/// Inspects the volumes of `dirs` through the mount table, `statvfs` and the open files of processes. The caller adds
/// the usage and any problems that other sources report.
pub fn volume_facts(dirs: &[PathBuf]) -> Vec<VolumeFacts> {
    let volumes: Vec<Option<Volume>> = dirs.iter().map(|dir| Volume::of(dir).ok()).collect();
    let devices: Vec<u64> = volumes.iter().flatten().map(|volume| volume.device).collect();
    let deleted_open = deleted_open_files(&devices);
    dirs.iter().zip(&volumes).map(|(dir, volume)| facts_of_dir(dir, volume.as_ref(), &deleted_open)).collect()
}

fn facts_of_dir(dir: &Path, volume: Option<&Volume>, deleted_open: &[DeletedOpenFile]) -> VolumeFacts {
    let mut problems = Vec::new();
    if let Some(mount_point) = Volume::missing_mount(dir) {
        problems.push(DirProblem::NotMounted { mount_point });
    }
    if volume.is_some_and(|volume| volume.read_only) {
        problems.push(DirProblem::ReadOnly);
    }
    VolumeFacts {
        dir: dir.to_owned(),
        volume: volume.map(Volume::identity),
        mount_point: volume.map(|volume| volume.mount_point.clone()),
        fs_type: volume.map(|volume| volume.fs_type.clone()),
        source: volume.map(|volume| volume.source.clone()),
        options: volume.map_or_default(|volume| volume.options.clone()),
        space: volume_space_facts(dir),
        device_bytes: volume.and_then(|volume| volume.device_bytes),
        problems,
        usage: DirUsage::default(),
        held: volume.map_or_else(Vec::new, |volume| deleted_open_on(volume.device, deleted_open)),
    }
}

/// Sums the deleted files that each process holds open on one device, largest total first.
fn deleted_open_on(device: u64, deleted_open: &[DeletedOpenFile]) -> Vec<OpenDeletedFiles> {
    let mut by_process: BTreeMap<u32, OpenDeletedFiles> = BTreeMap::new();
    // The largest file of a process comes first.
    for file in deleted_open.iter().filter(|file| file.device == device) {
        let sum = by_process.entry(file.pid).or_insert_with(|| OpenDeletedFiles {
            pid: file.pid,
            command: file.command.clone(),
            files: 0,
            allocated: 0,
            largest: file.file.clone(),
        });
        sum.files += 1;
        sum.allocated = sum.allocated.saturating_add(file.allocated);
    }
    let mut sums: Vec<OpenDeletedFiles> = by_process.into_values().collect();
    sums.order_by_key(|sum| std::cmp::Reverse(sum.allocated));
    sums
}

/// Returns the samples of a state dir, oldest first; lines that cannot be read are left out.
pub fn volume_samples(state_dir: &Path) -> Vec<UsedSample> {
    let Ok(text) = std::fs::read(state_dir.join(SAMPLES_FILE)) else {
        return Vec::new();
    };
    text.split(|byte| *byte == b'\n').filter_map(|line| serde_json::from_slice(line).ok()).collect()
}

/// Stores each new sample, unless its volume has one from the last minute. `prior` is the result of [`volume_samples`].
pub(crate) fn save_volume_samples(state_dir: &Path, prior: &[UsedSample], new: &[UsedSample]) -> Result<(), DiskError> {
    let is_due = |sample: &&UsedSample| {
        let of_volume = prior.iter().filter(|old| old.volume == sample.volume);
        let last = of_volume.map(|old| old.at).max();
        last.is_none_or(|last| sample.at.0.saturating_sub(last.0) >= MIN_SAMPLE_INTERVAL_MS)
    };
    let due: Vec<&UsedSample> = new.iter().filter(is_due).collect();
    if due.is_empty() {
        return Ok(());
    }
    create_dirs(state_dir)?;
    let path = state_dir.join(SAMPLES_FILE);
    let is_too_long = std::fs::metadata(&path).is_ok_and(|metadata| metadata.len() > MAX_SAMPLES_LEN as u64);
    if is_too_long {
        let now = due.iter().map(|sample| sample.at).max().unwrap_or(Timestamp(0));
        // Keep twice the longest window over which a growth rate is reported.
        let oldest = now.0.saturating_sub(WINDOWS_MS[1].saturating_mul(2));
        let kept = prior.iter().filter(|sample| sample.at.0 >= oldest);
        let text: Vec<u8> = kept.chain(due).flat_map(sample_line).collect();
        return replace_synced(&path, &state_dir.join(format!("{SAMPLES_FILE}.tmp")), &text);
    }
    let text: Vec<u8> = due.into_iter().flat_map(sample_line).collect();
    let mut file = files::open_append(&path).map_err(DiskError::of(DiskAction::Create, &path))?;
    file.write_all(&text).map_err(DiskError::of(DiskAction::Write, &path))
}

fn sample_line(sample: &UsedSample) -> Vec<u8> {
    let mut text = serde_json::to_vec(sample).unwrap_or_default();
    text.push(b'\n');
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs::File;

    #[test]
    fn a_volume_is_sampled_once_a_minute_and_torn_lines_are_skipped() {
        let dir = tempfile::tempdir().unwrap();
        let sample = |at, volume: &str| UsedSample { at: Timestamp(at), volume: volume.to_owned(), used: 7 };
        let keep = |new: &[UsedSample]| {
            save_volume_samples(dir.path(), &volume_samples(dir.path()), new).unwrap();
        };
        keep(&[sample(0, "a"), sample(0, "b")]);
        keep(&[sample(59_999, "a"), sample(60_000, "b")]);
        let mut file = File::options().append(true).open(dir.path().join(SAMPLES_FILE)).unwrap();
        file.write_all(b"{\"at\":").unwrap();
        assert_eq!(volume_samples(dir.path()), [sample(0, "a"), sample(0, "b"), sample(60_000, "b")]);
    }
}
