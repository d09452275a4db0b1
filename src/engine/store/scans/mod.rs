//! Stores how far each segment was scanned, so that no later run reads its valid batches again.
//!
//! A *record* is the file with the scanner's state for one segment. It is valid for one version of the file, on one
//! mount, with one release of krescue and one pair of index settings. A failure here is not an error, because the
//! segment is then just scanned again. Nothing is synced, because no record counts after a reboot. [`Trims`] keeps a
//! record valid when a job truncates only bytes that come after the scanned batches.
//!
//! A saved scan is a record that `prescan`, the service that scans beside a running broker, wrote after a sync. It
//! outlasts appends and reboots while its proof holds. The [`ScanLedger`] notes for each scanned segment what became of
//! its saved scan.
//!
//! Nothing is stored where krescue cannot prove that a file is unchanged: on NFS and FUSE, and before Linux 6.8 on
//! Btrfs, ZFS and overlayfs. The manual and the messages call both kinds of record a saved scan.

pub(in crate::engine) mod aborts;
mod folder;
mod proof;
mod record;
mod saved;
mod saver;

use std::collections::{HashMap, HashSet};
use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Instant;

use folder::{allocated, discard_scans, record_name};
use proof::ScannedPrefix;
use record::{MAX_RECORD_BYTES, RecordEnd, ScanCheckpoint, ScanRecord, read_record};

use crate::disk::{DiskError, FileVersion, ReadTally, Storage, WINDOW, mount_identity};
use crate::engine::{Reading, lock};
use crate::log::{Finding, SavedMark, SegmentLimits, SegmentScan, SegmentScanner};
use crate::plan::recovery::ScanRequest;
use crate::plan::saved_scan::{CrashReads, SavedScanUse, UnusedReason};
use crate::plan::{LogDirPlan, RecoveryPlan};
use crate::terms::{IoFailure, Offset};

pub(in crate::engine) use folder::ScanFolder;
pub(crate) use folder::release_scan_space;
pub(crate) use saved::SavedFolders;
pub(crate) use saver::SavedScans;

/// A smaller segment is read as quickly as its record.
const MIN_SEGMENT_BYTES: u64 = 4096;
/// A scan that is killed loses about this much of its work on each open segment.
const CHECKPOINT_BYTES: u64 = 4 << 20;

/// The ledger gives no reason for reading a segment's first and last batches, which takes at most this many bytes.
const MAX_LOOKUP_BYTES: u64 = 2 * WINDOW as u64;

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
    /// The identity of each device's mount, or why it is not trusted.
    mounts: Mutex<HashMap<u64, Result<String, UnusedReason>>>,
    folder: OnceLock<Option<ScanFolder>>,
    /// Why the plan uses no saved scan.
    ignores_saved: Option<UnusedReason>,
    /// The offsets to which the server log shows truncations, by the name of the partition dir.
    pub(crate) logged_truncations: HashMap<String, Vec<Offset>>,
    /// Whether the records that the plan puts in doubt may be deleted.
    may_delete: bool,
    /// The folders of `prescan`, by log dir.
    saved: Mutex<HashMap<PathBuf, Arc<SavedFolders>>>,
    pub(crate) ledger: Arc<ScanLedger>,
    /// The bytes that the used records cover, by partition dir.
    resumed: Mutex<HashMap<PathBuf, u64>>,
    /// The partition dirs whose records are replaced and not used.
    distrusted: Mutex<HashSet<PathBuf>>,
    /// The bytes that may still be written; `None` before the first write.
    budget: Mutex<Option<u64>>,
    /// When any record was last extended. Each checkpoint stores the time since then as its share of the scan's
    /// duration, so the shares of all threads add up to wall time.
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
            ignores_saved: None,
            logged_truncations: HashMap::new(),
            may_delete: true,
            saved: Mutex::default(),
            ledger: Arc::default(),
            resumed: Mutex::default(),
            distrusted: Mutex::default(),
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

    /// Returns a store for a session that may not write to the state dir. It reports the saved scans as unused.
    pub(crate) fn unwritable(state_dir: &Path, reading: Reading, may_delete: bool) -> Self {
        Self { reading, may_delete, ignores_saved: Some(UnusedReason::ReadOnly), ..Self::bypassed(state_dir) }
    }

    /// Makes the plan read the bytes that only `prescan` has read.
    pub(crate) fn ignore_saved(&mut self, reason: UnusedReason) {
        self.ignores_saved.get_or_insert(reason);
    }

    /// Estimates how much of a segment `prescan` spares the plan.
    pub(in crate::engine) fn covered_bytes(&self, segment: &Path) -> u64 {
        let saved = self.saved_of(segment);
        let is_used = !saved.is_empty()
            && self.ignores_saved.is_none()
            && FileVersion::of(segment).is_some_and(|version| self.mount(segment, version).is_ok());
        if is_used { saved.covered_bytes(segment) } else { 0 }
    }

    /// Returns what the plan has reused or stored.
    pub(crate) fn stored(&self) -> StoredScan {
        let bytes = self.bytes.load(Ordering::Relaxed);
        let nanos = u128::from(self.nanos.load(Ordering::Relaxed));
        let rate = (u128::from(bytes) * 1_000_000_000).checked_div(nanos);
        let has_read_all = !self.ledger.has_used(|_| true);
        StoredScan {
            bytes,
            bytes_per_second: rate.and_then(|rate| u64::try_from(rate).ok()).filter(|rate| *rate > 0 && has_read_all),
        }
    }

    /// Moves a new scanner past the batches that were scanned before, and returns the writer for its further progress.
    /// It prefers this user's record for the exact version of the file, and falls back to the saved scan of `prescan`.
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
        let version = FileVersion::of(&segment).filter(|version| version.len == log.len)?;
        let origin = self.origin(&segment, version, request.base_offset);
        let origin = origin.inspect_err(|reason| self.note_unused(&segment, version, *reason)).ok()?;
        let folder = self.folder.get_or_init(|| ScanFolder::create(&self.state_dir));
        let mut writer = folder.as_ref().and_then(|folder| {
            Some(ScanWriter {
                store: self,
                folder,
                conditions: format!(
                    "{origin}{} {}",
                    request.limits.index_interval_bytes, request.limits.segment_index_bytes
                ),
                segment: segment.clone(),
                version: version.settled()?,
                file: None,
                end: RecordEnd::default(),
                mark: SavedMark::default(),
                skipped: 0,
                has_failed: false,
            })
        });
        if self.reading == Reading::Everything || lock(&self.distrusted).contains(dir) {
            self.note_unused(&segment, version, UnusedReason::Disproved);
            writer.as_ref()?.folder.remove(&record_name(version));
        } else if let Some(resumed) = writer.as_mut().and_then(|writer| writer.load(request)) {
            self.note_resumed(dir, writer.as_ref()?.mark.position);
            *scanner = resumed;
        } else if let Ok(prefix) =
            self.proved(&segment, version, request).inspect_err(|reason| self.note_unused(&segment, version, *reason))
        {
            *scanner = prefix.scanner;
            self.note_resumed(dir, prefix.position);
            self.count(prefix.position, 0);
            self.ledger.note_used(version, prefix.position);
            writer.as_mut()?.skipped = prefix.position;
        }
        if writer.as_ref()?.mark.position < log.len {
            lock(&self.accounted).get_or_insert_with(Instant::now);
        }
        writer
    }

    fn proved(
        &self,
        segment: &Path,
        version: FileVersion,
        request: &ScanRequest,
    ) -> Result<ScannedPrefix, UnusedReason> {
        self.ignores_saved.map_or(Ok(()), Err)?;
        let dir_name = segment.parent().and_then(Path::file_name).unwrap_or_default().to_string_lossy();
        let truncations = self.logged_truncations.get(&*dir_name).map_or(&[][..], Vec::as_slice);
        self.saved_of(segment).proved(segment, version, request, &self.mount(segment, version)?, truncations)
    }

    /// Notes for the report why a segment's saved scan was not used. It notes nothing if `prescan` has never run, or if
    /// the plan is not that of a startup.
    pub(crate) fn note_unused(&self, segment: &Path, version: FileVersion, reason: UnusedReason) {
        if self.reading == Reading::AsBoot && !self.saved_of(segment).is_empty() {
            self.ledger.note_unused(version, self.ignores_saved.unwrap_or(reason));
        }
    }

    fn note_resumed(&self, dir: &Path, bytes: u64) {
        *lock(&self.resumed).entry(dir.to_owned()).or_default() += bytes;
    }

    /// Makes the plan read a partition's segments from their start. Returns false if it has done so all along.
    pub(in crate::engine) fn distrust(&self, dir: &Path) -> bool {
        let Some(bytes) = lock(&self.resumed).remove(dir) else {
            return false;
        };
        self.bytes.fetch_sub(bytes, Ordering::Relaxed);
        lock(&self.distrusted).insert(dir.to_owned())
    }

    fn saved_of(&self, segment: &Path) -> Arc<SavedFolders> {
        let log_dir = segment.ancestors().nth(2).unwrap_or(segment);
        let find = || Arc::new(SavedFolders::find(&self.state_dir, log_dir));
        Arc::clone(lock(&self.saved).entry(log_dir.to_owned()).or_insert_with(find))
    }

    /// Deletes the records that a full read of a segment puts in doubt. A disk can change bytes without a write.
    pub(in crate::engine) fn forget(&self, segment: &Path, scan: &SegmentScan, is_stored: bool) {
        if !self.may_delete {
            return;
        }
        let Some(version) = FileVersion::of(segment) else {
            return;
        };
        self.saved_of(segment).compare(segment, version, scan);
        saved::note_doubt(&self.state_dir, version);
        if !is_stored && let Some(folder) = ScanFolder::open(&self.state_dir) {
            folder.remove(&record_name(version));
        }
    }

    /// Deletes the records if a disk failed a call while `plan` was made. Returns whether the plan must be made again,
    /// because it skipped bytes on that disk.
    pub(in crate::engine) fn check_disk(&self, plan: &RecoveryPlan) -> bool {
        let has_failed = |dir: &&LogDirPlan| {
            let of_logs = dir.partitions.iter().flat_map(|log| &log.findings);
            dir.findings.iter().chain(of_logs).filter_map(Finding::failure).any(IoFailure::is_disk_failure)
        };
        let device = |dir: &LogDirPlan| FileVersion::of(&dir.path).map(|version| version.device);
        let failed: Vec<_> = plan.log_dirs.iter().filter(has_failed).map(device).collect();
        if failed.is_empty() || !self.may_delete {
            return false;
        }
        discard_scans(&self.state_dir);
        self.bytes.store(0, Ordering::Relaxed);
        lock(&self.resumed).clear();
        for dir in plan.log_dirs.iter().filter(|dir| failed.contains(&device(dir))) {
            SavedFolders::discard(&self.state_dir, dir);
        }
        lock(&self.mounts).extend(failed.iter().flatten().map(|device| (*device, Err(UnusedReason::DiskError))));
        self.ledger.has_used(|device| failed.contains(&Some(device)))
    }

    /// Returns the stored state of a segment, whatever its index settings were. It is only for reading its fields.
    pub(in crate::engine) fn peek(&self, segment: &Path, base_offset: Offset) -> Option<SegmentScanner> {
        let segment = std::path::absolute(segment).ok()?;
        let version = FileVersion::of(&segment)?;
        let origin = self.origin(&segment, version, base_offset).ok()?;
        let folder = self.folder.get_or_init(|| ScanFolder::open(&self.state_dir));
        let file = folder.as_ref()?.dir.edit(&record_name(version)).ok()?;
        let bytes = read_record(&file)?;
        let record = ScanRecord::decode(&bytes).filter(|record| record.conditions.starts_with(origin.as_bytes()))?;
        record.position_in(version)?;
        if !self.saved_of(&segment).uphold(&segment, version, &file, &record) {
            return None;
        }
        record.resume(SegmentScanner::summarizing(base_offset, version.len, SegmentLimits::NONE))
    }

    fn mount(&self, segment: &Path, version: FileVersion) -> Result<String, UnusedReason> {
        let identify = || {
            (self.is_trusted)(segment).then_some(()).ok_or(UnusedReason::DiskError)?;
            mount_identity(segment).ok_or(UnusedReason::Unsupported)
        };
        lock(&self.mounts).entry(version.device).or_insert_with(identify).clone()
    }

    /// Returns the start of a record's `conditions`: krescue's release, the mount and the base offset. The index
    /// settings follow it.
    fn origin(&self, segment: &Path, version: FileVersion, base_offset: Offset) -> Result<String, UnusedReason> {
        let mount = self.mount(segment, version)?;
        Ok(format!("{} {mount} {base_offset} ", env!("CARGO_PKG_VERSION")))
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

/// Deletes the scans that a failed job puts in doubt. `failed_dirs` are those whose disk may have failed it.
pub(in crate::engine) fn discard_after_job(state_dir: &Path, failed_dirs: &[LogDirPlan]) {
    discard_scans(state_dir);
    for dir in failed_dirs {
        SavedFolders::discard(state_dir, dir);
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
    /// The bytes at the start of the segment that only `prescan` has read.
    skipped: u64,
    has_failed: bool,
}

impl ScanWriter<'_> {
    /// Returns a scanner at the end of this user's record of the segment; `None` if there is no valid record.
    fn load(&mut self, request: &ScanRequest) -> Option<SegmentScanner> {
        let file = self.folder.dir.edit(&record_name(self.version)).ok()?;
        // Another process is scanning the segment, and will store the rest.
        self.has_failed = file.try_lock().is_err();
        let bytes = read_record(&file)?;
        let record = ScanRecord::decode(&bytes).filter(|record| record.conditions == self.conditions.as_bytes())?;
        let position = record.position_in(self.version)?;
        let skipped = record.checkpoints.first()?.skipped;
        let saved = self.store.saved_of(&self.segment);
        if skipped > 0 && self.store.ignores_saved.is_some()
            || !saved.uphold(&self.segment, self.version, &file, &record)
        {
            self.folder.remove(&record_name(self.version));
            return None;
        }
        let mut scanner =
            record.resume(SegmentScanner::summarizing(request.base_offset, request.log.len, request.limits))?;
        self.skipped = skipped;
        if skipped > 0 {
            self.store.ledger.note_used(self.version, skipped);
        }
        let nanos = record.checkpoints.iter().map(|checkpoint| checkpoint.nanos);
        self.store.count(position, nanos.fold(0, u64::saturating_add));
        tracing::trace!(target: "engine", path = ?self.segment, position, "Resumed a saved scan");
        (self.file, self.end, self.mark) = (Some(file), record.end, scanner.mark());
        Some(scanner)
    }

    /// Saves the scanner's state if it has come far enough since the last time.
    pub(in crate::engine) fn on_progress(&mut self, scanner: &mut SegmentScanner) {
        if scanner.resumable_position() >= Some(self.mark.position + CHECKPOINT_BYTES) {
            self.save(scanner);
        }
    }

    /// Saves the scanner's state.
    pub(in crate::engine) fn save(&mut self, scanner: &mut SegmentScanner) {
        let is_new = scanner.resumable_position() > Some(self.mark.position);
        if is_new && !self.has_failed && self.append(scanner).is_none() {
            tracing::trace!(target: "engine", path = ?self.segment, "Cannot save a scan");
            self.has_failed = true;
        }
    }

    fn append(&mut self, scanner: &mut SegmentScanner) -> Option<()> {
        let increment = scanner.increment_since(&self.mark);
        let mark = scanner.mark();
        let at = self.end.len;
        let since = lock(&self.store.accounted).replace(Instant::now())?;
        let checkpoint = ScanCheckpoint {
            version: FileVersion::of(&self.segment).filter(|version| *version == self.version)?,
            position: mark.position,
            nanos: u64::try_from(since.elapsed().as_nanos()).ok()?,
            skipped: self.skipped,
            evidence: &[],
            increment: &increment,
        };
        let mut bytes = match self.file {
            Some(_) => Vec::new(),
            None => self.end.head(&self.conditions, &self.segment),
        };
        bytes.extend(self.end.checkpoint(&checkpoint));
        if self.end.len > MAX_RECORD_BYTES {
            return None;
        }
        self.store.reserve(self.folder, allocated(self.end.len) - allocated(at))?;
        if self.file.is_none() {
            let name = record_name(self.version);
            self.folder.remove(&name);
            self.file.insert(self.folder.dir.create(&name).ok()?).try_lock().ok()?;
        }
        self.file.as_ref()?.write_all_at(&bytes, at).ok()?;
        self.store.count(mark.position - self.mark.position.max(self.skipped), checkpoint.nanos);
        self.mark = mark;
        Some(())
    }
}

#[derive(Debug)]
struct LedgerEntry {
    /// The bytes that the saved scan covers, or those of the segment if it was not used.
    bytes: u64,
    outcome: Result<Arc<ReadTally>, UnusedReason>,
}

/// Says for each segment, by device and inode, whether its saved scan was used, or why not.
#[derive(Debug, Default)]
pub(crate) struct ScanLedger(Mutex<HashMap<(u64, u64), LedgerEntry>>);

impl ScanLedger {
    /// Notes a used scan, and begins to measure how much of its `bytes` is read all the same.
    fn note_used(&self, version: FileVersion, bytes: u64) {
        let begin = || LedgerEntry { bytes, outcome: Ok(ReadTally::begin(version.device, version.inode, bytes)) };
        lock(&self.0).entry((version.device, version.inode)).or_insert_with(begin);
    }

    fn note_unused(&self, version: FileVersion, reason: UnusedReason) {
        lock(&self.0).insert((version.device, version.inode), LedgerEntry { bytes: version.len, outcome: Err(reason) });
    }

    /// Notes that a segment without a saved scan was not read in full either.
    pub(in crate::engine) fn note_skipped(&self, segment: &Path) {
        if let Some(version) = FileVersion::of(segment) {
            lock(&self.0).remove(&(version.device, version.inode));
        }
    }

    fn has_used(&self, is_on_device: impl Fn(u64) -> bool) -> bool {
        lock(&self.0).iter().any(|((device, _), entry)| entry.outcome.is_ok() && is_on_device(*device))
    }

    /// Returns how many bytes the saved scans have spared and why others were read, with what `plan` has skipped after
    /// a process crash.
    pub(crate) fn measured(&self, plan: &RecoveryPlan) -> SavedScanUse {
        let mut result = SavedScanUse::default();
        let mut skipped = 0;
        for LedgerEntry { bytes, outcome } in lock(&self.0).values() {
            match outcome.as_ref().map(|tally| tally.unread_bytes()) {
                Ok(unread) if unread == 0 || bytes - unread > MAX_LOOKUP_BYTES => {
                    skipped += unread;
                    result.add_unused(UnusedReason::BatchesNeeded, bytes - unread);
                }
                Ok(unread) => skipped += unread,
                Err(reason) => result.add_unused(*reason, *bytes),
            }
        }
        SavedScanUse { skipped_bytes: skipped.try_into().ok(), process_crash: CrashReads::of(plan), ..result }
    }
}

/// The versions of each segment just before and after a job set its length.
#[derive(Debug, Default)]
pub(in crate::engine) struct Trims(Mutex<Vec<(FileVersion, FileVersion)>>);

impl Trims {
    /// Sets the length of a file, and notes that if it is a segment.
    pub(in crate::engine) fn set_len(&self, storage: &dyn Storage, path: &Path, len: u64) -> Result<(), DiskError> {
        let segment = path.extension().filter(|extension| *extension == "log");
        let version = || segment.and_then(|_| FileVersion::of(path));
        let before = version();
        storage.set_len(path, len)?;
        let versions = before.zip(version());
        lock(&self.0).extend(versions);
        Ok(())
    }

    /// Updates the records. The job must still hold its locks, so that no broker writes within the same clock tick.
    pub(in crate::engine) fn save(&self, state_dir: &Path) {
        if let Some(folder) = ScanFolder::open(state_dir) {
            for (before, after) in lock(&self.0).drain(..) {
                carry_over(&folder, before, after);
            }
        }
    }
}

/// Appends a checkpoint that makes a segment's record valid for the version after a truncation, if the truncation has
/// kept all scanned batches.
fn carry_over(folder: &ScanFolder, before: FileVersion, after: FileVersion) -> Option<()> {
    let file = folder.dir.edit(&record_name(after)).ok()?;
    file.try_lock().ok()?;
    let bytes = read_record(&file)?;
    let mut record = ScanRecord::decode(&bytes)?;
    let checkpoint = ScanCheckpoint {
        position: record.position_in(before).filter(|position| *position <= after.len)?,
        version: after.settled()?,
        nanos: 0,
        skipped: 0,
        evidence: &[],
        increment: &[],
    };
    let at = record.end.len;
    file.write_all_at(&record.end.checkpoint(&checkpoint), at).ok()
}
