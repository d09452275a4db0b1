//! Stores how far each segment was scanned, so that no later run reads its valid batches again.
//!
//! A record counts for one version of the file, on one mount, with one release of krescue and one pair of index settings.
//! Whatever fails here costs a scan and is no error. Nothing is synced, because no record counts after a reboot.

mod folder;
mod record;
mod trims;

use std::collections::HashMap;
use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, OnceLock};
use std::time::Instant;

pub(crate) use folder::release_scan_space;
pub(in crate::engine) use folder::{ScanFolder, discard_scans};
use folder::{allocated, record_name};
use record::{Checkpoint, MAX_RECORD_BYTES, RecordEnd, ScanRecord, read_record};
pub(in crate::engine) use trims::Trims;

use crate::disk::{FileVersion, mount_identity};
use crate::engine::Reading;
use crate::engine::planning::scan_cache::lock;
use crate::log::{Finding, SavedMark, SegmentLimits, SegmentScanner};
use crate::plan::RecoveryPlan;
use crate::plan::recovery::ScanRequest;
use crate::terms::{Offset, reports_disk_failure};

/// A smaller segment is read as quickly as its record.
const MIN_SEGMENT_BYTES: u64 = 4096;
/// A scan that is killed loses about this much of its work on each open segment.
const CHECKPOINT_BYTES: u64 = 4 << 20;

/// The part of a scan that a later run need not repeat.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct StoredScan {
    pub(crate) bytes: u64,
    /// The speed of the runs that read those bytes.
    pub(crate) bytes_per_second: Option<u64>,
}

/// The stored scans, as one plan uses them.
#[derive(Debug)]
pub(crate) struct ScanStore {
    state_dir: PathBuf,
    /// A plan that reads everything replaces the records and uses none.
    reading: Reading,
    /// Checks whether scans of the volume of a directory may be stored and reused.
    is_trusted: fn(&Path) -> bool,
    /// The identity of each device's mount; `None` if it is not trusted.
    mounts: Mutex<HashMap<u64, Option<String>>>,
    folder: OnceLock<Option<ScanFolder>>,
    /// The bytes that may still be written; `None` before the first write.
    budget: Mutex<Option<u64>>,
    /// The time up to which checkpoints account for the scan. All threads share it, so their shares add up to wall time.
    accounted: Mutex<Option<Instant>>,
    bytes: AtomicU64,
    nanos: AtomicU64,
}

impl ScanStore {
    /// Returns a store that does no I/O before its first segment.
    pub(crate) fn new(state_dir: &Path, reading: Reading, is_trusted: fn(&Path) -> bool) -> Self {
        Self {
            state_dir: state_dir.to_owned(),
            reading,
            is_trusted,
            mounts: Mutex::default(),
            folder: OnceLock::new(),
            budget: Mutex::default(),
            accounted: Mutex::default(),
            bytes: AtomicU64::new(0),
            nanos: AtomicU64::new(0),
        }
    }

    /// Returns a store that neither reads nor writes records. It only deletes the records that the plan puts in doubt.
    pub(crate) fn bypassed(state_dir: &Path) -> Self {
        Self::new(state_dir, Reading::Everything, |_| false)
    }

    /// Returns what the plan has reused or stored.
    pub(crate) fn stored(&self) -> StoredScan {
        let bytes = self.bytes.load(Ordering::Relaxed);
        let nanos = u128::from(self.nanos.load(Ordering::Relaxed));
        let rate = (u128::from(bytes) * 1_000_000_000).checked_div(nanos);
        StoredScan {
            bytes,
            bytes_per_second: rate
                .and_then(|it| u64::try_from(it).ok())
                .filter(|it| *it > 0),
        }
    }

    /// Moves a new scanner past the batches that are stored, and returns the writer for its further progress.
    pub(in crate::engine) fn resume(
        &self,
        dir: &Path,
        request: &ScanRequest,
        scanner: &mut SegmentScanner,
    ) -> Option<ScanWriter<'_>> {
        let log = &request.log;
        if log.start > 0 || log.len < MIN_SEGMENT_BYTES {
            return None;
        }
        let segment = std::path::absolute(dir.join(&log.file)).ok()?;
        let version = FileVersion::of(&segment).filter(|it| it.len == log.len)?;
        let origin = self.origin(&segment, version, request.base_offset)?;
        let folder = self
            .folder
            .get_or_init(|| ScanFolder::create(&self.state_dir));
        let mut writer = ScanWriter {
            store: self,
            folder: folder.as_ref()?,
            conditions: format!(
                "{origin}{} {}",
                request.limits.index_interval_bytes, request.limits.segment_index_bytes
            ),
            segment,
            version: version.settled()?,
            file: None,
            end: RecordEnd::default(),
            mark: SavedMark::default(),
            has_failed: false,
        };
        if self.reading == Reading::Everything {
            writer.folder.remove(&record_name(version));
        } else if let Some(resumed) = writer.load(request) {
            *scanner = resumed;
        }
        if writer.mark.position < log.len {
            lock(&self.accounted).get_or_insert_with(Instant::now);
        }
        Some(writer)
    }

    /// Deletes the record of a segment in which a full read found damage. A disk can change bytes without a write.
    pub(in crate::engine) fn forget(&self, segment: &Path) {
        if let Some(folder) = ScanFolder::open(&self.state_dir)
            && let Some(version) = FileVersion::of(segment)
        {
            folder.remove(&record_name(version));
        }
    }

    /// Deletes all records if the disk failed a call while `plan` was made.
    pub(in crate::engine) fn check_disk(&self, plan: &RecoveryPlan) {
        let of_dirs = plan.log_dirs.iter().flat_map(|it| &it.findings);
        let findings = of_dirs.chain(plan.partitions().flat_map(|it| &it.findings));
        if findings
            .filter_map(Finding::error_text)
            .any(reports_disk_failure)
        {
            discard_scans(&self.state_dir);
            self.bytes.store(0, Ordering::Relaxed);
        }
    }

    /// Returns the stored state of a segment, whatever its index settings were. It is only for reading its fields.
    pub(in crate::engine) fn peek(
        &self,
        segment: &Path,
        base_offset: Offset,
    ) -> Option<SegmentScanner> {
        let segment = std::path::absolute(segment).ok()?;
        let version = FileVersion::of(&segment)?;
        let origin = self.origin(&segment, version, base_offset)?;
        let folder = self
            .folder
            .get_or_init(|| ScanFolder::open(&self.state_dir));
        let bytes = read_record(&folder.as_ref()?.dir.edit(&record_name(version)).ok()?)?;
        let record =
            ScanRecord::decode(&bytes).filter(|it| it.conditions.starts_with(origin.as_bytes()))?;
        record.position_in(version)?;
        let limits = SegmentLimits {
            index_interval_bytes: 0,
            segment_index_bytes: 0,
        };
        let increments = record.checkpoints.iter().map(|it| it.increment);
        SegmentScanner::new(base_offset, version.len, limits)
            .resumed(increments.filter(|it| !it.is_empty()))
    }

    /// Returns the conditions of a record up to its index settings; `None` if the volume is not trusted.
    fn origin(&self, segment: &Path, version: FileVersion, base_offset: Offset) -> Option<String> {
        let identify = || (self.is_trusted)(segment).then(|| mount_identity(segment))?;
        let mount = lock(&self.mounts)
            .entry(version.device)
            .or_insert_with(identify)
            .clone()?;
        Some(format!(
            "{} {mount} {base_offset} ",
            env!("CARGO_PKG_VERSION")
        ))
    }

    fn count(&self, bytes: u64, nanos: u64) {
        self.bytes.fetch_add(bytes, Ordering::Relaxed);
        self.nanos.fetch_add(nanos, Ordering::Relaxed);
    }

    /// Takes `bytes` from the budget, if it has them.
    fn reserve(&self, folder: &ScanFolder, bytes: u64) -> Option<()> {
        let mut budget = lock(&self.budget);
        let left = budget.get_or_insert_with(|| folder.prune(&self.state_dir));
        *left = left.checked_sub(bytes)?;
        Some(())
    }
}

/// Appends the progress of one segment's scan to its record.
pub(in crate::engine) struct ScanWriter<'a> {
    store: &'a ScanStore,
    folder: &'a ScanFolder,
    conditions: String,
    segment: PathBuf,
    /// The version from before the first read.
    version: FileVersion,
    /// The record, locked against other writers; `None` until there is a valid one.
    file: Option<File>,
    end: RecordEnd,
    mark: SavedMark,
    has_failed: bool,
}

impl ScanWriter<'_> {
    fn load(&mut self, request: &ScanRequest) -> Option<SegmentScanner> {
        let file = self.folder.dir.edit(&record_name(self.version)).ok()?;
        // Another process is scanning the segment, and will store the rest.
        self.has_failed = file.try_lock().is_err();
        let bytes = read_record(&file)?;
        let record =
            ScanRecord::decode(&bytes).filter(|it| it.conditions == self.conditions.as_bytes())?;
        let position = record.position_in(self.version)?;
        let increments = record.checkpoints.iter().map(|it| it.increment);
        let scanner = SegmentScanner::new(request.base_offset, request.log.len, request.limits)
            .resumed(increments.filter(|it| !it.is_empty()))?;
        let nanos = record.checkpoints.iter().map(|it| it.nanos);
        self.store
            .count(position, nanos.fold(0, u64::saturating_add));
        tracing::trace!(target: "engine", path = ?self.segment, position, "Resumed a stored scan");
        (self.file, self.end, self.mark) = (Some(file), record.end, scanner.mark());
        Some(scanner)
    }

    /// Saves the scanner's state if it has come far enough since the last time.
    pub(in crate::engine) fn on_progress(&mut self, scanner: &SegmentScanner) {
        if scanner.resumable_position() >= Some(self.mark.position + CHECKPOINT_BYTES) {
            self.save(scanner);
        }
    }

    /// Saves the scanner's state.
    pub(in crate::engine) fn save(&mut self, scanner: &SegmentScanner) {
        let is_new = scanner.resumable_position() > Some(self.mark.position);
        if is_new && !self.has_failed && self.append(scanner).is_none() {
            tracing::trace!(target: "engine", path = ?self.segment, "Cannot store a scan");
            self.has_failed = true;
        }
    }

    fn append(&mut self, scanner: &SegmentScanner) -> Option<()> {
        let (mark, at) = (scanner.mark(), self.end.len);
        let since = lock(&self.store.accounted).replace(Instant::now())?;
        let checkpoint = Checkpoint {
            version: FileVersion::of(&self.segment).filter(|it| *it == self.version)?,
            position: mark.position,
            nanos: u64::try_from(since.elapsed().as_nanos()).ok()?,
            increment: &scanner.increment_since(&self.mark),
        };
        let mut bytes = match self.file {
            Some(_) => Vec::new(),
            None => self.end.head(&self.conditions, &self.segment),
        };
        bytes.extend(self.end.checkpoint(&checkpoint));
        if self.end.len > MAX_RECORD_BYTES {
            return None;
        }
        self.store
            .reserve(self.folder, allocated(self.end.len) - allocated(at))?;
        if self.file.is_none() {
            let name = record_name(self.version);
            self.folder.remove(&name);
            self.file
                .insert(self.folder.dir.create(&name).ok()?)
                .try_lock()
                .ok()?;
        }
        self.file.as_ref()?.write_all_at(&bytes, at).ok()?;
        self.store
            .count(mark.position - self.mark.position, checkpoint.nanos);
        self.mark = mark;
        Some(())
    }
}
