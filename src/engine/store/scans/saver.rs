//! Writes the saved scans for `prescan`, which checks new batches while the broker runs, so that a recovery after a
//! crash can skip them. Each *pass* reads the partitions, syncs their volume, and only then *commits*: it appends the
//! scanner's progress to each segment's *record* file.
//!
//! Each unflushed segment is a `FollowedSegment` with a record of its own, which consists of checksummed *frames*. A
//! *checkpoint* is a frame that saves the scanner's progress. The batches scanned so far are the segment's *prefix*. It
//! is *proved* if the segment still begins with them, and the scan then continues after it. A file's *version* is its
//! inode, length and times.

use std::cell::Cell;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::io::{self, Write as _};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicU64;

use nix::sys::resource::{UsageWho, getrusage};

use super::folder::{ScanFolder, disk_bytes, space_limit};
use super::proof::{OpenSegment, PartitionNames, ScannedPrefix, SegmentToProve};
use super::record::{MAX_RECORD_BYTES, PrefixEvidence, RecordEnd, ScanCheckpoint, ScanRecord, read_record};
use super::saved::{
    broker_ran_at, folder_path, has_lost_cache, note_boot, pass_stamp_name, remove_log_dir, saved_name, writing_group,
};
use crate::disk::{
    DiskAction, DiskError, FileVersion, PAGE_BYTES, PrivateDir, ReadOptions, ReadRateLimiter, SegmentBytes,
    WindowBuffer, files, mount_identity,
};
use crate::format::batch::HEADER_UP_TO_MAGIC;
use crate::format::checksum::crc32c;
use crate::format::file_name::{FileKind, segment_file_name};
use crate::format::record_batch::{BatchHeader, HEADER_LEN, MAGIC};
use crate::log::{Feed, SavedMark, SegmentLimits, SegmentParser as _, SegmentScanner};
use crate::terms::Offset;

/// A segment is scanned only if the space left for records exceeds its size divided by this, so that its record is
/// likely to fit.
const SPACE_RATIO: u64 = 200;

/// A record is merged into one checkpoint once it exceeds the size of the scanned batches divided by this.
const MERGE_RATIO: u64 = 300;
/// The name of a merged record while it is written.
const MERGED_NAME: &str = "merged.scan";

/// A batch is corrupt once this many passes find it invalid. One read alone may have raced with the broker's write.
const READS_TO_CONFIRM: u8 = 2;

/// A read of more bytes leaves the page cache as it was. For a shorter read, that costs more than it saves.
const LONG_READ_BYTES: u64 = 32 << 20;

/// How far after an invalid batch a valid one is searched.
const SEARCH_BYTES: u64 = 4 << 20;

/// The only writer of one user's saved scans in a state dir.
#[derive(Debug)]
pub(crate) struct PrescanWriter {
    state_dir: PathBuf,
    folder: ScanFolder,
    /// The group that can write all log dirs. It gains nothing by forging a scan, so it may write the folder too.
    group: Option<u32>,
    /// The segments by the names of their records.
    segments: HashMap<String, FollowedSegment>,
    /// The names of the records whose segments this pass has seen.
    visited: HashSet<String>,
    /// The checksum of the identity of each log dir's mount in this pass.
    mounts: HashMap<PathBuf, Option<u32>>,
    /// The space of each record that was found at the start, and whose segment no pass has seen yet.
    unclaimed: HashMap<String, u64>,
    /// The bytes by which the records may still grow.
    space_left: u64,
    /// The log dirs in which a segment was left out for lack of space.
    dirs_lacking_space: HashSet<PathBuf>,
    pending_bytes: u64,
    /// When the broker had last run in each log dir, as seen at this process's first commit. A change shows a new run.
    first_ran_at: HashMap<PathBuf, Option<i64>>,
}

impl PrescanWriter {
    /// Opens or creates the folder. Fails with `WouldBlock` if another process is writing to it.
    pub(crate) fn create(state_dir: &Path, log_dirs: &[PathBuf]) -> io::Result<Self> {
        let groups = log_dirs.iter().map(|dir| writing_group(dir));
        let group = groups.reduce(|common, group| if common == group { common } else { None }).flatten();
        let mut scans = Self {
            state_dir: state_dir.to_owned(),
            folder: locked_folder(state_dir, group)?,
            group,
            segments: HashMap::new(),
            visited: HashSet::new(),
            mounts: HashMap::new(),
            unclaimed: HashMap::new(),
            space_left: 0,
            dirs_lacking_space: HashSet::new(),
            pending_bytes: 0,
            first_ran_at: HashMap::new(),
        };
        scans.unclaimed = scans.folder.records().map(|(name, stat)| (name, disk_bytes(stat.len()))).collect();
        scans.measure_space();
        Ok(scans)
    }

    fn measure_space(&mut self) {
        let used = self.folder.used_bytes();
        self.space_left = space_limit(&self.state_dir, used).saturating_sub(used);
    }

    /// Checks whether a recovery would trust a saved scan on the file system of a log dir.
    pub(crate) fn supports(&mut self, log_dir: &Path) -> bool {
        self.mount_checksum(log_dir).is_some()
    }

    fn mount_checksum(&mut self, log_dir: &Path) -> Option<u32> {
        let identify = || mount_identity(log_dir).map(|identity| crc32c(identity.as_bytes()));
        *self.mounts.entry(log_dir.to_owned()).or_insert_with(identify)
    }

    /// Scans the new batches in the unflushed segments of a partition, and returns their bytes. Nothing is saved yet.
    pub(crate) fn scan_partition(
        &mut self,
        dir: &Path,
        recovery_point: Offset,
        high_watermark: Offset,
        limits: SegmentLimits,
        rate_limit: &ReadRateLimiter,
    ) -> Result<u64, DiskError> {
        let names = match PartitionNames::read(dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(0),
            names => names.map_err(DiskError::of(DiskAction::List, dir))?,
        };
        let log_dir = dir.parent().unwrap_or(dir);
        let mount = self.mount_checksum(log_dir);
        let device = |path: &Path| FileVersion::of(path).map(|version| version.device);
        let is_savable = mount.is_some() && device(dir) == device(log_dir);
        let throttle = DiskReadThrottle { rate_limit, charged_bytes: Cell::new(disk_read_bytes()) };
        let flushed_count = names.segments.partition_point(|base| *base <= recovery_point).saturating_sub(1);
        let mut scanned_bytes = 0;
        for &base_offset in names.segments.iter().skip(flushed_count) {
            let place = SegmentToProve {
                path: dir.join(segment_file_name(base_offset, FileKind::Log)),
                base_offset,
                limits,
                mount: mount.unwrap_or(0),
                snapshots: names.snapshots_in(dir, base_offset),
                high_watermark,
                logged_truncations: Vec::new(),
            };
            // A link can lead to a volume that the pass does not sync.
            let is_savable = is_savable && !place.path.is_symlink();
            match self.read_segment(&place, is_savable, &throttle) {
                Err(error) if error.is_not_found() => {}
                read => scanned_bytes += read?,
            }
        }
        Ok(scanned_bytes)
    }

    fn read_segment(
        &mut self,
        place: &SegmentToProve,
        is_savable: bool,
        throttle: &DiskReadThrottle<'_>,
    ) -> Result<u64, DiskError> {
        let Some(version) = FileVersion::of(&place.path).filter(|version| version.len > 0) else {
            return Ok(0);
        };
        let name = saved_name(&place.path, version);
        self.visited.insert(name.clone());
        let unclaimed = self.unclaimed.remove(&name).unwrap_or(0);
        let follow = |name: &String| FollowedSegment::new(name.clone(), place.clone());
        let segment = self.segments.entry(name).or_insert_with_key(follow);
        let has_space = self.space_left > disk_bytes(version.len / SPACE_RATIO + 1).max(segment.needed_space);
        let space = if has_space && is_savable { self.space_left } else { 0 };
        let record_bytes_before = segment.record_bytes() + unclaimed;
        let pending_before = segment.pending.len() as u64;
        let scanned_bytes = segment.read(&self.folder, place, version, space, throttle);
        if !has_space && segment.unscanned_bytes() > 0 {
            self.dirs_lacking_space.extend(place.path.ancestors().nth(2).map(Path::to_owned));
        }
        self.space_left = (self.space_left + record_bytes_before).saturating_sub(segment.record_bytes());
        self.pending_bytes = (self.pending_bytes + segment.pending.len() as u64).saturating_sub(pending_before);
        scanned_bytes
    }

    /// Returns the size of what waits in memory for [`Self::commit`].
    pub(crate) fn pending_bytes(&self) -> u64 {
        self.pending_bytes
    }

    fn count_pending(&mut self) {
        self.pending_bytes = self.segments.values().map(|segment| segment.pending.len() as u64).sum();
    }

    /// Saves what was read of a log dir, whose volume must have been synced since. Fails with `StorageFull` if a
    /// segment was left out for lack of space.
    pub(crate) fn commit(&mut self, log_dir: &Path) -> io::Result<()> {
        let mut result = Ok(());
        for segment in self.segments.values_mut().filter(|segment| is_in(segment, log_dir)) {
            result = result.and(segment.commit(&self.folder));
        }
        self.count_pending();
        result?;
        // The folder notes the current boot, so that a recovery can detect a reboot that lost the page cache. A note
        // that shows such a loss is kept until the broker has run again.
        let ran_at = broker_ran_at(log_dir);
        let has_run = *self.first_ran_at.entry(log_dir.to_owned()).or_insert(ran_at) != ran_at;
        if has_run || has_lost_cache(&self.folder, log_dir) != Some(true) {
            note_boot(&self.folder, log_dir)?;
        }
        if self.dirs_lacking_space.remove(log_dir) {
            return Err(io::ErrorKind::StorageFull.into());
        }
        // The mtime of this empty file shows when the log dir's scans were last saved.
        match pass_stamp_name(log_dir) {
            Some(name) => self.folder.dir.open_or_replace(&name)?.set_len(0),
            None => Ok(()),
        }
    }

    /// Returns the unflushed bytes of a log dir that this pass has seen and no scan covers.
    pub(crate) fn unscanned_bytes(&self, log_dir: &Path) -> u64 {
        // Between two passes `visited` is empty, and all segments count.
        let is_current = |name: &String| self.visited.is_empty() || self.visited.contains(name);
        let current = self.segments.iter().filter(|(name, segment)| is_current(name) && is_in(segment, log_dir));
        current.map(|(_, segment)| segment.unscanned_bytes()).sum()
    }

    /// Returns the dirs of the partitions whose scan has stopped at a corrupt batch.
    pub(crate) fn corrupt_partitions(&self) -> BTreeSet<PathBuf> {
        let corrupt = self.segments.values().filter(|segment| segment.is_corrupt());
        corrupt.filter_map(|segment| segment.place.path.parent().map(Path::to_owned)).collect()
    }

    /// Returns the folder if a recovery would ignore it, because another user can write to it.
    pub(crate) fn untrusted_folder(&self) -> Option<PathBuf> {
        (!self.folder.dir.is_private()).then(|| folder_path(&self.state_dir, nix::unistd::geteuid().as_raw()))
    }

    pub(crate) fn discard(&mut self, log_dir: &Path) {
        let followed = self.segments.extract_if(|_, segment| is_in(segment, log_dir));
        let dirs = followed.filter_map(|(_, segment)| segment.place.path.parent().map(Path::to_owned));
        remove_log_dir(&self.folder, log_dir, dirs);
        self.count_pending();
    }

    /// Deletes the records of the segments that the pass has not seen, because they are flushed or deleted. Records
    /// below the `unread` dirs stay, because the pass could not look there.
    pub(crate) fn end_pass(&mut self, unread: &[PathBuf]) {
        // This succeeds only if the locked folder was deleted or replaced.
        if let Ok(folder) = locked_folder(&self.state_dir, self.group) {
            self.folder = folder;
        }
        let visited = std::mem::take(&mut self.visited);
        self.segments.retain(|name, segment| {
            visited.contains(name) || unread.iter().any(|dir| segment.place.path.starts_with(dir))
        });
        if unread.is_empty() {
            self.unclaimed.clear();
        }
        for (name, _) in self.folder.records() {
            if !self.segments.contains_key(&name) && !self.unclaimed.contains_key(&name) {
                self.folder.remove(&name);
            }
        }
        self.mounts.clear();
        self.count_pending();
        self.measure_space();
    }
}

fn locked_folder(state_dir: &Path, group: Option<u32>) -> io::Result<ScanFolder> {
    let path = folder_path(state_dir, nix::unistd::geteuid().as_raw());
    files::create_dir_all(&path, 0o700)?;
    let dir = PrivateDir::open_owned_by(&path, nix::unistd::geteuid().as_raw(), group)?;
    dir.try_lock()?;
    Ok(ScanFolder { dir })
}

fn is_in(segment: &FollowedSegment, log_dir: &Path) -> bool {
    segment.place.path.ancestors().nth(2) == Some(log_dir)
}

/// One unflushed segment that `prescan` follows, and its record.
#[derive(Debug, Default)]
struct FollowedSegment {
    name: String,
    place: SegmentToProve,
    /// What must stay the same for the record to be valid, such as the file's identity and the index settings.
    conditions: String,
    /// What was read, including `pending`.
    prefix: Option<ScannedPrefix>,
    /// How much of `prefix` comes from a stored record.
    loaded_bytes: u64,
    /// The frames that wait for the sync of the volume.
    pending: Vec<u8>,
    /// The end of the record, including `pending`.
    end: RecordEnd,
    /// The version of the record's file as this process left it.
    expected_record: Option<FileVersion>,
    /// The length of the record after its last merge. It must double before the next one.
    merged_len: u64,
    /// The version of the segment in which there is nothing more to read.
    finished_version: Option<FileVersion>,
    last_read_version: Option<FileVersion>,
    /// Whether the record cannot be extended any further.
    is_stuck: bool,
    /// How many reads in a row have stopped at the same invalid batch.
    invalid_reads: u8,
    /// The space that the last read would have needed, if it did not fit.
    needed_space: u64,
    /// The length of the segment without its preallocated space.
    data_len: u64,
}

impl FollowedSegment {
    fn new(name: String, place: SegmentToProve) -> Self {
        Self { name, place, ..Self::default() }
    }

    fn position(&self) -> u64 {
        self.prefix.as_ref().map_or(0, |prefix| prefix.position)
    }

    fn is_corrupt(&self) -> bool {
        self.invalid_reads >= READS_TO_CONFIRM
    }

    fn unscanned_bytes(&self) -> u64 {
        self.data_len.saturating_sub(self.position())
    }

    /// Returns the space that the record takes once it is committed.
    fn record_bytes(&self) -> u64 {
        disk_bytes(self.end.len)
    }

    /// Forgets all that is in memory, so that the next read starts from the record.
    fn unload(&mut self) {
        *self = Self { data_len: self.data_len, ..Self::new(self.name.clone(), self.place.clone()) };
    }

    fn record_version(&self, folder: &ScanFolder) -> Option<FileVersion> {
        FileVersion::of_open_file(&folder.dir.open_read(&self.name).ok()?)
    }

    fn load(&mut self, folder: &ScanFolder, segment: &OpenSegment<'_>) -> Option<()> {
        let file = folder.dir.open_read_write(&self.name).ok()?;
        let bytes = read_record(&file)?;
        let record = ScanRecord::decode(&bytes)?;
        let mut prefix = segment.claimed_prefix(&record).ok().filter(|prefix| prefix.scanner.has_producers())?;
        prefix.scanner = prefix.scanner.continuation(prefix.position)?;
        if record.end.len < bytes.len() as u64 {
            file.set_len(record.end.len).ok()?;
        }
        self.loaded_bytes = prefix.position;
        self.prefix = Some(prefix);
        self.end = record.end;
        self.expected_record = FileVersion::of_open_file(&file);
        Some(())
    }

    /// Scans the new batches, if the record's growth fits into `space` bytes. Returns the bytes of those batches.
    fn read(
        &mut self,
        folder: &ScanFolder,
        place: &SegmentToProve,
        version: FileVersion,
        space: u64,
        throttle: &DiskReadThrottle<'_>,
    ) -> Result<u64, DiskError> {
        // Start over if another process has changed the record. For example, a check that finds damage deletes it.
        if self.expected_record != self.record_version(folder) {
            self.unload();
        } else if self.finished_version == Some(version) && self.place == *place {
            return Ok(0);
        }
        self.place.clone_from(place);
        let failed = || DiskError::of(DiskAction::Read, &place.path);
        self.data_len = version.len;
        let Some(segment) = OpenSegment::open(place).map_err(failed())? else {
            return Ok(0);
        };
        // A file system that compresses turns zeros inside a batch into a hole.
        let has_inner_hole = segment.data_len < version.len
            && segment.opened.file.next_data(segment.data_len).map_err(failed())? > Some(segment.data_len);
        if !has_inner_hole {
            self.data_len = segment.data_len;
        }
        self.delete_unless_proved(folder, &segment).map_err(failed())?;
        if self.is_stuck || space == 0 {
            return Ok(0);
        }
        let from = self.position();
        let version = segment.opened.version;
        let growth = read_growth(segment, self.prefix.as_ref(), throttle)?;
        let is_preallocated = match &growth {
            ScannedGrowth::Batches(prefix) => prefix.scanner.has_met_zeros(),
            ScannedGrowth::Nothing { is_preallocated } => *is_preallocated,
            _ => false,
        };
        if !self.accept_growth(folder, growth, space) {
            return Ok(0);
        }
        // A hole can begin so soon after the last batch that the zeros before it are no whole header.
        let ends_at_hole = self.data_len < version.len && self.unscanned_bytes() <= HEADER_UP_TO_MAGIC as u64;
        if is_preallocated && !has_inner_hole || ends_at_hole {
            self.data_len = self.position();
        }
        // An unread rest counts as finished only once two reads have seen the same version, because a write into
        // preallocated space can keep the version that a read has just seen.
        let is_settled = self.last_read_version.replace(version) == Some(version) && !throttle.rate_limit.is_stopped();
        self.finished_version = (is_settled || self.position() == version.len).then_some(version);
        Ok(self.position() - from)
    }

    /// Loads the record if needed, and starts over unless the segment still begins with the batches that were read.
    fn delete_unless_proved(&mut self, folder: &ScanFolder, segment: &OpenSegment<'_>) -> io::Result<()> {
        let has_same_conditions = self.conditions == segment.conditions;
        if !has_same_conditions {
            self.unload();
            self.load(folder, segment);
        }
        let is_proved = self.prefix.as_ref().map_or(Ok(has_same_conditions), |prefix| segment.begins_with(prefix))?;
        if !is_proved {
            self.delete(folder);
        }
        self.conditions.clone_from(&segment.conditions);
        Ok(())
    }

    /// Updates the state with the result of a read. Returns `false` if the result is dropped, so that the next pass
    /// reads the segment again.
    fn accept_growth(&mut self, folder: &ScanFolder, growth: ScannedGrowth, space: u64) -> bool {
        let is_invalid = matches!(growth, ScannedGrowth::Invalid | ScannedGrowth::Unsupported { is_corrupt: true });
        self.invalid_reads = if is_invalid { self.invalid_reads.saturating_add(1) } else { 0 };
        if is_invalid && !self.is_corrupt() {
            return false;
        }
        // A wrong record can make a valid batch look invalid, so only a scan from the start reports corruption.
        if is_invalid && self.loaded_bytes > 0 || matches!(growth, ScannedGrowth::Truncated) {
            self.delete(folder);
            return false;
        }
        self.is_stuck |= matches!(growth, ScannedGrowth::Unsupported { .. });
        match growth {
            ScannedGrowth::Batches(prefix) => self.queue_checkpoint(*prefix, space).is_some(),
            _ => true,
        }
    }

    fn delete(&mut self, folder: &ScanFolder) {
        folder.remove(&self.name);
        self.unload();
    }

    /// Returns the frames that add what `scanner` holds to a record, and moves `end` past them.
    fn encode_frames(&self, end: &mut RecordEnd, prefix: &ScannedPrefix, scanner: &SegmentScanner) -> Vec<u8> {
        let mut frames = if end.len == 0 { end.encode_head(&self.conditions, &self.place.path) } else { Vec::new() };
        frames.extend(end.encode_checkpoint(&ScanCheckpoint {
            version: prefix.version,
            position: prefix.position,
            nanos: 0,
            prescanned_bytes: 0,
            evidence: &prefix.evidence.encode(),
            increment: &scanner.increment_since(&SavedMark::default()),
        }));
        frames
    }

    /// Adds a checkpoint for `prefix` to the pending frames; `None` if the record cannot grow by that much.
    fn queue_checkpoint(&mut self, mut prefix: ScannedPrefix, space: u64) -> Option<()> {
        let mut end = self.end;
        let frames = self.encode_frames(&mut end, &prefix, &prefix.scanner);
        prefix.scanner = prefix.scanner.continuation(prefix.position)?;
        let needed = disk_bytes(end.len) - self.record_bytes();
        self.needed_space = if needed > space { needed } else { 0 };
        self.is_stuck = end.len > MAX_RECORD_BYTES;
        if self.is_stuck || needed > space {
            return None;
        }
        self.pending.extend(frames);
        self.prefix = Some(prefix);
        self.end = end;
        Some(())
    }

    /// Writes the pending frames. The segment's volume must have been synced since they were read.
    fn commit(&mut self, folder: &ScanFolder) -> io::Result<()> {
        let frames = std::mem::take(&mut self.pending);
        if frames.is_empty() {
            return Ok(());
        }
        let was_synced = FileVersion::of(&self.place.path).is_some_and(|version| version.len >= self.position());
        if !was_synced || self.expected_record != self.record_version(folder) {
            self.delete(folder);
            return Ok(());
        }
        let at = self.end.len - frames.len() as u64;
        let file = if at == 0 { folder.dir.create(&self.name) } else { folder.dir.open_read_write(&self.name) };
        file.and_then(|file| file.write_all_at(&frames, at)).inspect_err(|_| self.unload())?;
        if at == 0 {
            self.merged_len = self.end.len;
        } else if self.end.len > (self.position() / MERGE_RATIO).max(2 * self.merged_len).max(PAGE_BYTES) {
            self.end = self.merge(folder).unwrap_or(self.end);
            self.merged_len = self.end.len;
        }
        self.expected_record = self.record_version(folder);
        Ok(())
    }

    /// Replaces the record's checkpoints with one. In a slow partition, they would otherwise outgrow the batches.
    fn merge(&self, folder: &ScanFolder) -> Option<RecordEnd> {
        let prefix = self.prefix.as_ref()?;
        let bytes = read_record(&folder.dir.open_read(&self.name).ok()?)?;
        let record = ScanRecord::decode(&bytes).filter(|record| record.end.len == self.end.len)?;
        let scanner =
            record.resume(SegmentScanner::summarizing(self.place.base_offset, prefix.position, self.place.limits))?;
        let mut end = RecordEnd::default();
        let frames = self.encode_frames(&mut end, prefix, &scanner);
        folder.remove(MERGED_NAME);
        folder.dir.create(MERGED_NAME).ok()?.write_all(&frames).ok()?;
        folder.dir.rename(MERGED_NAME, &self.name).ok()?;
        Some(end)
    }
}

/// Applies the rate limit only to the reads that reach the disk.
struct DiskReadThrottle<'a> {
    rate_limit: &'a ReadRateLimiter,
    charged_bytes: Cell<u64>,
}

impl DiskReadThrottle<'_> {
    /// Waits until the rate allows what the disks have read since the last call.
    fn wait(&self) {
        let total = disk_read_bytes();
        self.rate_limit.acquire(total.saturating_sub(self.charged_bytes.replace(total)));
    }
}

/// What a read has found after the batches that were scanned before.
enum ScannedGrowth {
    /// The scanner holds only what is new.
    Batches(Box<ScannedPrefix>),
    /// No valid batch follows. Only zeros do in a preallocated segment.
    Nothing { is_preallocated: bool },
    /// An invalid batch follows, and the broker seems to have finished writing it.
    Invalid,
    /// The broker truncated the segment during the read.
    Truncated,
    /// A batch follows after which no scan can be saved, such as one of an old message format.
    Unsupported { is_corrupt: bool },
}

/// A batch's header and its place in the file.
#[derive(Clone, Copy)]
struct PlacedHeader {
    start: u64,
    end: u64,
    header: [u8; HEADER_LEN],
}

impl PlacedHeader {
    fn at(start: u64, bytes: &[u8]) -> Option<Self> {
        let size = BatchHeader::decode(bytes).filter(|header| header.magic == MAGIC)?.size();
        Some(Self { start, end: start + size, header: *bytes.first_chunk()? })
    }

    fn last_of(prefix: &ScannedPrefix) -> Option<Self> {
        let header = &prefix.evidence.last_header;
        Self::at(prefix.position.checked_sub(BatchHeader::decode(header)?.size())?, header)
    }
}

/// The last two batches that the scanner has begun. The newer one may be incomplete.
struct RecentBatches {
    older: Option<PlacedHeader>,
    newer: Option<PlacedHeader>,
}

impl RecentBatches {
    /// Notes the batches that start before `until` in a window that starts at `at`.
    fn advance(&mut self, window: &[u8], at: u64, until: u64) -> Option<()> {
        loop {
            let next = self.newer.map_or(0, |batch| batch.end);
            if next >= until {
                return Some(());
            }
            let bytes = window.get(usize::try_from(next.checked_sub(at)?).ok()?..)?;
            self.older = self.newer.replace(PlacedHeader::at(next, bytes)?);
        }
    }
}

/// Returns the bytes that the disks have read for this process, including readahead.
fn disk_read_bytes() -> u64 {
    let blocks = getrusage(UsageWho::RUSAGE_SELF).map_or(0, |usage| usage.block_reads());
    u64::try_from(blocks).unwrap_or(0).saturating_mul(512)
}

/// Reads on from a proved prefix, or from the start, up to the first invalid batch.
fn read_growth(
    segment: OpenSegment<'_>,
    prefix: Option<&ScannedPrefix>,
    throttle: &DiskReadThrottle<'_>,
) -> Result<ScannedGrowth, DiskError> {
    let place = segment.place;
    let len = segment.data_len;
    let from = prefix.map_or(0, |prefix| prefix.position);
    let fresh = || Some(SegmentScanner::summarizing(place.base_offset, len, place.limits));
    let Some(mut scanner) = prefix.map_or_else(fresh, |prefix| prefix.scanner.continuation(len)) else {
        return Ok(ScannedGrowth::Truncated);
    };
    let options = ReadOptions {
        pace: &ReadRateLimiter::unlimited(),
        keeps_cache: len - from > LONG_READ_BYTES,
        counter: &AtomicU64::new(0),
    };
    let mut buffer = WindowBuffer::default();
    let mut bytes = SegmentBytes::new(segment.opened.file, &place.path, len, &mut buffer, options);
    let mut recent = RecentBatches { older: None, newer: prefix.and_then(PlacedHeader::last_of) };
    let mut needed = 0;
    while !throttle.rate_limit.is_stopped() {
        let at = scanner.position().0;
        let previous = recent.newer;
        let window = bytes.window(at, needed)?;
        let feed = scanner.feed(window);
        let has_tracked_headers = recent.advance(window, at, scanner.position().0).is_some();
        // If the last batch before this window has changed, the broker has truncated the log and written it again.
        if let Some(previous) = previous {
            let mut header = [0; HEADER_LEN];
            bytes.file().fill(&mut header, previous.start).map_err(DiskError::of(DiskAction::Read, &place.path))?;
            if header != previous.header {
                return Ok(ScannedGrowth::Truncated);
            }
        }
        if bytes.shrank() {
            return Ok(ScannedGrowth::Truncated);
        } else if !has_tracked_headers {
            return Ok(ScannedGrowth::Unsupported { is_corrupt: false });
        }
        throttle.wait();
        match feed {
            Feed::More { needed: more } if scanner.tail_search().is_none() => needed = more,
            _ => break,
        }
    }
    let position = scanner.resumable_position();
    if position == Some(from) {
        let file_len = segment.opened.version.len;
        if scanner.has_rejected_whole_batch(file_len) || finds_later_batch(&mut scanner, &mut bytes)? {
            return Ok(ScannedGrowth::Invalid);
        }
        return Ok(ScannedGrowth::Nothing { is_preallocated: scanner.has_met_zeros() });
    }
    let mut begun = [recent.newer, recent.older].into_iter().flatten();
    let Some(last) = begun.find(|batch| Some(batch.end) == position) else {
        return Ok(ScannedGrowth::Unsupported { is_corrupt: position.is_none() });
    };
    Ok(ScannedGrowth::Batches(Box::new(ScannedPrefix {
        scanner,
        position: last.end,
        version: segment.opened.version,
        evidence: PrefixEvidence {
            mount: place.mount,
            last_header: last.header,
            snapshots: place.snapshots.clone(),
            high_watermark: place.high_watermark,
        },
    })))
}

/// Checks whether a valid batch follows the one at which the scan has stopped.
fn finds_later_batch(scanner: &mut SegmentScanner, bytes: &mut SegmentBytes<'_>) -> Result<bool, DiskError> {
    // Zeros are nearly always preallocated space, so only one window of them is searched.
    let end = scanner.position().0 + if scanner.has_met_zeros() { 1 } else { SEARCH_BYTES };
    let Some(tail) = scanner.tail_search() else {
        return Ok(false);
    };
    let mut needed = tail.first_window_len();
    while tail.position().0 < end && tail.report.good_batches == 0 && !bytes.shrank() {
        let window = bytes.window(tail.position().0, needed)?;
        let Feed::More { needed: more } = tail.feed(window) else {
            break;
        };
        needed = more;
    }
    Ok(tail.report.good_batches > 0)
}
