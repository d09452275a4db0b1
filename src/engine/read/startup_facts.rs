//! Reads the inputs of the preflight rules, which predict whether Kafka will start, from the log dirs: names, sizes,
//! owners and small files.
//!
//! A *gap* is a range of offsets between the end of one segment and the next, which may mean that a segment is missing.
//! Batch headers are read only if a leader epoch checkpoint is unusable or a segment spans too many offsets for its
//! size.

use std::path::{Path, PathBuf};
use std::sync::Mutex;

use super::dir_facts::read_whole;
use super::evidence::was_compacted;
use crate::disk::{
    DiskEntryKind, FileStat, ListedEntry, LockState, ReadAt, Storage, Volume, VolumeSpace, lock_state,
    map_parallel_reads,
};
use crate::engine::planning::log_target::to_entry_kind;
use crate::engine::retention::{compacted_gaps, indexes_end_early, listed_gaps, offset_gaps};
use crate::engine::{Reading, lock};
use crate::format::batch::{HEADER_UP_TO_MAGIC, LOG_OVERHEAD, MIN_LENGTH};
use crate::format::file_name::{
    CLEANER_CHECKPOINT, DirName, HIGH_WATERMARK_CHECKPOINT, LEADER_EPOCH_CHECKPOINT, LOCK, LOG_START_CHECKPOINT,
    META_PROPERTIES, PARTITION_METADATA, QUORUM_STATE, RECOVERY_POINT_CHECKPOINT, segment_file_name,
};
use crate::format::leader_epoch_checkpoint::EpochEntry;
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::log::{GapSearch, LeaderEpochs};
use crate::plan::preflight::{
    CheckpointFacts, DirListing, EntryFacts, LockFacts, LogDirFacts, LogDirVolume, OwnerAndMode, PartitionFacts,
    SmallFile, VolumeBacking, needs_log_epochs,
};
use crate::terms::{FileError, LeaderEpoch, Offset, limits};

/// How much of a segment is read at once when its headers are walked.
const WINDOW_BYTES: usize = 256 << 10;

const CHECKPOINTS: [&str; 4] =
    [RECOVERY_POINT_CHECKPOINT, LOG_START_CHECKPOINT, HIGH_WATERMARK_CHECKPOINT, CLEANER_CHECKPOINT];

/// Reads the facts of all log dirs in parallel, and of the metadata dir if it is separate. Nothing is changed or
/// locked, and read errors are recorded in the facts. With [`Reading::Structure`] it reads only the last headers before
/// a suspected gap of a log that is not compacted, because nothing else proves that a segment is missing.
#[derive(Clone, Copy)]
pub(crate) struct StartupReader<'a> {
    pub(crate) storage: &'a dyn Storage,
    pub(crate) reading: Reading,
    /// Checks whether a topic's `cleanup.policy` includes compaction. The cleaner's checkpoint cannot show that,
    /// because it lacks a partition until its first pass has ended.
    pub(crate) is_compacted: &'a (dyn Fn(&str) -> bool + Sync),
}

impl StartupReader<'_> {
    pub(crate) fn read(self, log_dirs: &[PathBuf], metadata_dir: Option<&Path>) -> Vec<LogDirFacts> {
        let mut dirs: Vec<(PathBuf, bool)> = log_dirs.iter().map(|dir| (dir.clone(), true)).collect();
        if let Some(dir) = metadata_dir.filter(|dir| !log_dirs.iter().any(|log_dir| log_dir == dir)) {
            dirs.push((dir.to_owned(), false));
        }
        std::thread::scope(|scope| {
            let readers: Vec<_> =
                dirs.iter().map(|(path, has_logs)| scope.spawn(move || read_dir(self, path, *has_logs))).collect();
            let readers = readers.into_iter().zip(&dirs);
            readers
                .map(|(reader, (path, has_logs))| {
                    let crashed = || DirListing::Unreadable(FileError::other("it could not be read"));
                    reader.join().unwrap_or_else(|_| empty_facts(path, *has_logs, crashed()))
                })
                .collect()
        })
    }
}

fn empty_facts(path: &Path, has_logs: bool, listing: DirListing) -> LogDirFacts {
    LogDirFacts {
        path: path.to_owned(),
        has_logs,
        listing,
        access: OwnerAndMode::default(),
        volume: None,
        entries: Vec::new(),
        meta: SmallFile::Missing,
        checkpoints: Vec::new(),
        lock: LockFacts::Unknown,
        partitions: Vec::new(),
        quorum_state: SmallFile::Missing,
    }
}

/// Reads one log dir and its partitions. `has_logs` is false for a separate metadata dir. Gaps between segments are
/// looked for only if no process holds the dir's lock.
fn read_dir(reader: StartupReader<'_>, path: &Path, has_logs: bool) -> LogDirFacts {
    let storage = reader.storage;
    let stat = match storage.stat(path) {
        Ok(stat) if stat.kind == DiskEntryKind::Dir => stat,
        Ok(_) => return empty_facts(path, has_logs, DirListing::NotADir),
        Err(error) if error.is_not_found() => return empty_facts(path, has_logs, DirListing::Missing),
        Err(error) => return empty_facts(path, has_logs, DirListing::Unreadable(error.to_file_error())),
    };
    let mut facts = LogDirFacts { access: owner_and_mode(&stat), ..empty_facts(path, has_logs, DirListing::Listed) };
    let listed = match storage.list(path) {
        Ok(listed) => listed,
        Err(error) => return LogDirFacts { listing: DirListing::Unreadable(error.to_file_error()), ..facts },
    };
    facts.volume = read_volume(path);
    facts.meta = read_small_file(storage, &path.join(META_PROPERTIES), limits::SMALL_FILE.bytes());
    facts.checkpoints = CHECKPOINTS
        .into_iter()
        .map(|name| CheckpointFacts {
            name,
            file: read_small_file(storage, &path.join(name), limits::OFFSET_CHECKPOINT.bytes()),
            tmp: read_small_file(storage, &path.join(format!("{name}.tmp")), limits::OFFSET_CHECKPOINT.bytes()),
        })
        .collect();
    let recovery_points = parse_checkpoint(&facts, RECOVERY_POINT_CHECKPOINT).unwrap_or_default();
    let cleaner_offsets = parse_checkpoint(&facts, CLEANER_CHECKPOINT);
    facts.lock = match (lock_state(path), listed.iter().any(|entry| entry.name == LOCK)) {
        (Ok(LockState::Held { pid }), _) => LockFacts::Held(pid),
        (Ok(LockState::Free), true) => LockFacts::Free,
        (Ok(LockState::Free), false) => LockFacts::Absent,
        (Err(_), _) => LockFacts::Unknown,
    };
    // Logs that a broker is writing are not read.
    let is_unlocked = matches!(facts.lock, LockFacts::Free | LockFacts::Absent);
    let cleaner_offsets = if is_unlocked { cleaner_offsets } else { None };
    let mut logs = Vec::new();
    for entry in &listed {
        let mut entry_info = entry_facts(entry);
        match DirName::parse(&entry.name) {
            _ if entry.stat.kind != DiskEntryKind::Dir => {}
            DirName::RemoteLogIndexCache => {}
            DirName::Invalid => {
                let names = storage.list(&path.join(&entry.name));
                entry_info.child_count = names.ok().map(|names| names.len() as u64);
            }
            parsed => logs.push((entry, parsed)),
        }
        facts.entries.push(entry_info);
    }
    // On a spinning disk, long reads take turns, because parallel ones would make it seek.
    let long_reads = Volume::of(path).is_ok_and(|volume| volume.rotational == Some(true)).then(|| Mutex::new(()));
    let read_log = |(entry, parsed): &(&ListedEntry, DirName)| {
        let point = parsed.partition().and_then(|partition| recovery_points.get(partition)).unwrap_or(Offset::ZERO);
        let gaps = GapScope::for_partition(reader, parsed, cleaner_offsets.as_ref());
        let mut log = read_partition(reader, path, entry, parsed.clone(), point, gaps);
        if reader.reading != Reading::Structure && log.list_error.is_none() && needs_log_epochs(&log.epochs) {
            let _turn = long_reads.as_ref().map(lock);
            log.epochs_in_log = read_batch_epochs(storage, &path.join(&entry.name), &log);
        }
        // A running broker renames the directory of a partition that it moves or deletes.
        let was_renamed = || match storage.stat(&path.join(&entry.name)) {
            Ok(now) => now.inode != entry.stat.inode,
            Err(error) => error.is_not_found(),
        };
        let is_gone = !is_unlocked && log.metadata == SmallFile::Missing && was_renamed();
        if is_gone { None } else { Some(log) }
    };
    facts.partitions = map_parallel_reads(&logs, read_log).into_iter().flatten().collect();
    if let Some(log) = facts.partitions.iter().find(|log| log.is_metadata_log()) {
        facts.quorum_state =
            read_small_file(storage, &path.join(&log.dir_name).join(QUORUM_STATE), limits::SMALL_FILE.bytes());
    }
    facts
}

/// Returns a checkpoint's entries: empty if the file is missing, and `None` if Kafka cannot read it.
fn parse_checkpoint(facts: &LogDirFacts, name: &str) -> Option<OffsetCheckpoint> {
    match &facts.checkpoints.iter().find(|checkpoint| checkpoint.name == name)?.file {
        SmallFile::Missing => Some(OffsetCheckpoint::default()),
        SmallFile::Bytes(bytes) => OffsetCheckpoint::parse(bytes).ok(),
        SmallFile::Unreadable(_) => None,
    }
}

/// Which gaps between the segments of a partition are looked for.
#[derive(Clone, Copy)]
enum GapScope {
    None,
    Any,
    /// The log is compacted up to this offset, so only gaps that the cleaner cannot have left count.
    NotByCleaner(Offset),
}

impl GapScope {
    /// `cleaner_offsets` is the cleaner's checkpoint, or `None` if no segment may be read. `__` topics are internal.
    fn for_partition(reader: StartupReader<'_>, parsed: &DirName, cleaner_offsets: Option<&OffsetCheckpoint>) -> Self {
        match (parsed, cleaner_offsets) {
            (DirName::Normal(partition), Some(cleaner_offsets)) if !parsed.is_cluster_metadata() => {
                let is_compacted = partition.topic.starts_with("__") || (reader.is_compacted)(&partition.topic);
                let dirty_from = cleaner_offsets.get(partition).or(is_compacted.then_some(Offset::ZERO));
                dirty_from.map_or(Self::Any, Self::NotByCleaner)
            }
            _ => Self::None,
        }
    }
}

fn read_partition(
    reader: StartupReader<'_>,
    log_dir: &Path,
    entry: &ListedEntry,
    parsed_name: DirName,
    recovery_point: Offset,
    gaps: GapScope,
) -> PartitionFacts {
    let storage = reader.storage;
    let reads_batches = reader.reading != Reading::Structure;
    let path = log_dir.join(&entry.name);
    let mut facts = PartitionFacts {
        dir_name: entry.name.clone(),
        parsed_name,
        access: owner_and_mode(&entry.stat),
        list_error: None,
        entries: Vec::new(),
        metadata: SmallFile::Missing,
        epochs: SmallFile::Missing,
        epochs_in_log: None,
        recovery_point,
        gaps: GapSearch::default(),
        is_never_compacted: matches!(gaps, GapScope::Any),
    };
    let listed = match storage.list(&path) {
        Ok(listed) => listed,
        Err(error) => return PartitionFacts { list_error: Some(error.to_file_error()), ..facts },
    };
    facts.entries = listed.iter().map(entry_facts).collect();
    facts.gaps = match gaps {
        GapScope::None => GapSearch::default(),
        // Every compacted segment looks as if it had a gap. So if no batch may be read, only the file names count.
        GapScope::NotByCleaner(_) if !reads_batches => listed_gaps(&listed),
        GapScope::Any if !reads_batches && !indexes_end_early(storage, &path, &listed) => listed_gaps(&listed),
        GapScope::Any => offset_gaps(storage, &path, &listed, &|| true),
        GapScope::NotByCleaner(until) => compacted_gaps(storage, &path, &listed, until),
    };
    // A segment without records is a loss unless a compaction left it, perhaps under an earlier `cleanup.policy`.
    if facts.is_never_compacted
        && let Some(&(_, next)) = facts.emptied_segments().first()
    {
        let segments: Vec<_> = facts.segments().iter().map(|segment| (segment.base_offset, segment.bytes)).collect();
        facts.is_never_compacted = !was_compacted(storage, &path, &segments, next);
    }
    let read = |name: &str, limit: limits::Limit| {
        let is_listed = facts.entries.binary_search_by(|entry| entry.name.as_str().cmp(name)).is_ok();
        if is_listed { read_small_file(storage, &path.join(name), limit.bytes()) } else { SmallFile::Missing }
    };
    let metadata = read(PARTITION_METADATA, limits::SMALL_FILE);
    let epochs = read(LEADER_EPOCH_CHECKPOINT, limits::LEADER_EPOCHS);
    PartitionFacts { metadata, epochs, ..facts }
}

pub(in crate::engine) fn owner_and_mode(stat: &FileStat) -> OwnerAndMode {
    OwnerAndMode { uid: stat.uid, gid: stat.gid, mode: stat.mode & 0o7777 }
}

fn entry_facts(entry: &ListedEntry) -> EntryFacts {
    EntryFacts {
        name: entry.name.clone(),
        kind: to_entry_kind(entry.stat.kind),
        access: owner_and_mode(&entry.stat),
        len: entry.stat.len,
        mtime_ns: entry.stat.mtime_ns,
        inode: entry.stat.inode,
        child_count: None,
    }
}

fn read_volume(path: &Path) -> Option<LogDirVolume> {
    let volume = Volume::of(path).ok()?;
    let space = VolumeSpace::of(path).ok()?;
    Some(LogDirVolume {
        device: volume.pool_id(),
        backing: if volume.is_network() {
            VolumeBacking::Network
        } else if volume.is_memory() {
            VolumeBacking::Memory
        } else {
            VolumeBacking::Disk
        },
        mount_point: volume.mount_point,
        fs_type: volume.fs_type,
        options: volume.options,
        read_only: volume.read_only,
        available: space.free_user,
        free: space.usable_by_root(path),
        block_size: space.block_bytes,
        free_inodes: space.free_inodes,
    })
}

pub(super) fn read_small_file(storage: &dyn Storage, path: &Path, limit: u64) -> SmallFile {
    match read_whole(storage, path, limit) {
        Ok(bytes) => SmallFile::Bytes(bytes),
        Err(error) if error.is_not_found() => SmallFile::Missing,
        Err(error) => SmallFile::Unreadable(error.to_file_error()),
    }
}

/// Collects the leader epochs from all batch headers, up to the first invalid one; `None` if a file cannot be read.
fn read_batch_epochs(storage: &dyn Storage, dir: &Path, facts: &PartitionFacts) -> Option<Vec<EpochEntry>> {
    let mut epochs = LeaderEpochs::default();
    for segment in facts.segments() {
        let name = segment_file_name(segment.base_offset, crate::format::file_name::FileKind::Log);
        let file = storage.open(&dir.join(name)).ok()?;
        if !collect_epochs(file.as_ref(), segment.bytes, &mut epochs)? {
            break;
        }
    }
    Some(epochs.entries().to_vec())
}

/// Adds the epochs in the batch headers of one segment. Returns whether those reach its end; `None` on a read error.
fn collect_epochs(file: &dyn ReadAt, len: u64, epochs: &mut LeaderEpochs) -> Option<bool> {
    let mut window = vec![0_u8; WINDOW_BYTES];
    let mut position = 0_u64;
    while position < len {
        let read = file.fill(&mut window, position).ok()?;
        let mut at = 0_usize;
        while let Some(header) = window.get(..read)?.get(at..).and_then(<[u8]>::first_chunk) {
            let header: &[u8; HEADER_UP_TO_MAGIC] = header;
            let Some((entry, batch_len)) = parse_header(header) else {
                return Some(false);
            };
            let next = position + at as u64 + batch_len;
            if next > len {
                return Some(false);
            }
            if let Some(entry) = entry {
                epochs.on_recovered_batch(entry);
            }
            at = at.saturating_add(usize::try_from(batch_len).ok()?);
        }
        if at == 0 {
            return Some(false);
        }
        position += at as u64;
    }
    Some(true)
}

/// Returns a batch's leader epoch and base offset, if its format has an epoch, and its total length.
fn parse_header(header: &[u8; HEADER_UP_TO_MAGIC]) -> Option<(Option<EpochEntry>, u64)> {
    let base_offset = i64::from_be_bytes(*header.first_chunk()?);
    let length = i32::from_be_bytes(*header.get(8..)?.first_chunk()?);
    let epoch = i32::from_be_bytes(*header.get(12..)?.first_chunk()?);
    let magic = i8::from_be_bytes(*header.get(16..)?.first_chunk()?);
    if length < MIN_LENGTH {
        return None;
    }
    let batch_len = u64::try_from(length).ok()? + LOG_OVERHEAD as u64;
    let entry = (magic >= 2).then_some(EpochEntry { epoch: LeaderEpoch(epoch), start_offset: Offset(base_offset) });
    Some((entry, batch_len))
}
