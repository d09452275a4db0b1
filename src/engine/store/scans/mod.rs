//! Stores how far each segment was scanned, so that no later run reads its valid batches again.
//!
//! A *record* is the file with the scanner's state for one segment. There are two kinds, though the manual calls both
//! a saved scan:
//!
//! - A *stored scan* is written while a plan is made. It is valid for one version of the file, on one mount, with one
//!   release of krescue and one pair of index settings. It is not synced, because it does not count after a reboot.
//! - A *saved scan* is written after a sync by `prescan`, the service that scans while the broker runs. It outlasts
//!   appends and reboots while the checks in `proof` pass.
//!
//! The *ledger* notes for the report whether each saved scan was used. A *checkpoint* is one entry of a record.
//!
//! A failure here is not an error, because the segment is then just scanned again. Nothing is stored where krescue
//! cannot prove that a file is unchanged: on NFS and FUSE, and before Linux 6.8 on Btrfs, ZFS and overlayfs.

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

use folder::{discard_scans, disk_bytes, record_name};
use proof::ScannedPrefix;
use record::{MAX_RECORD_BYTES, RecordEnd, ScanCheckpoint, ScanRecord, read_record};

use crate::disk::{DiskError, FileVersion, ReadTally, Storage, WINDOW_BYTES, mount_identity};
use crate::engine::{Reading, lock};
use crate::log::{Finding, SavedMark, SegmentLimits, SegmentScan, SegmentScanner};
use crate::plan::recovery::ScanRequest;
use crate::plan::saved_scan::{CrashReads, SavedScanUse, UnusedReason};
use crate::plan::{LogDirPlan, RecoveryPlan};
use crate::terms::{IoFailure, Offset};

pub(in crate::engine) use folder::ScanFolder;
pub(crate) use folder::release_scan_space;
pub(crate) use saved::PrescanFolders;
pub(crate) use saver::PrescanWriter;

/// A smaller segment is read as quickly as its record.
const MIN_SEGMENT_BYTES: u64 = 4096;
/// A scan that is killed loses about this much of its work on each open segment.
const CHECKPOINT_BYTES: u64 = 4 << 20;

/// Looking up a segment's first and last batches reads at most this much. A saved scan then still counts as used.
const MAX_LOOKUP_BYTES: u64 = 2 * WINDOW_BYTES as u64;

/// The part of a scan that a later run need not repeat.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct StoredScan {
    pub(crate) bytes: u64,
    /// The speed of the runs that read those bytes.
    pub(crate) bytes_per_second: Option<u64>,
}

/// The records as one plan uses them. It writes stored scans for the current OS user, and only reads saved scans.
#[derive(Debug)]
pub(crate) struct ScanStore {
    state_dir: PathBuf,
    /// A plan that reads everything replaces the records and uses none.
    reading: Reading,
    /// Checks that the volume of a directory has no known disk errors, so that its scans may be stored and reused.
    is_trusted: fn(&Path) -> bool,
    /// The identity of each device's mount, or why it is not trusted.
    mounts: Mutex<HashMap<u64, Result<String, UnusedReason>>>,
    folder: OnceLock<Option<ScanFolder>>,
    /// Why the plan uses no saved scan.
    ignores_saved: Option<UnusedReason>,
    /// The offsets of the truncations in the server log, by partition dir name. A truncation can outdate a saved scan.
    pub(crate) logged_truncations: HashMap<String, Vec<Offset>>,
    /// Whether records may be deleted when the plan finds damage or a disk error.
    may_delete: bool,
    prescan_folders_by_log_dir: Mutex<HashMap<PathBuf, Arc<PrescanFolders>>>,
    pub(crate) ledger: Arc<ScanLedger>,
    /// The bytes that the used records cover, by partition dir.
    resumed_bytes: Mutex<HashMap<PathBuf, u64>>,
    /// The partition dirs whose records are replaced and not used.
    distrusted_dirs: Mutex<HashSet<PathBuf>>,
    /// The bytes that may still be written; `None` before the first write.
    budget: Mutex<Option<u64>>,
    /// When any record was last extended. Each checkpoint stores the time since then as its share of the scan's
    /// duration, so the shares of all threads add up to wall time.
    last_checkpoint_at: Mutex<Option<Instant>>,
    /// The bytes that the plan has reused or stored, and the time that scanning them took.
    total_bytes: AtomicU64,
    total_nanos: AtomicU64,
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
            prescan_folders_by_log_dir: Mutex::default(),
            ledger: Arc::default(),
            resumed_bytes: Mutex::default(),
            distrusted_dirs: Mutex::default(),
            budget: Mutex::default(),
            last_checkpoint_at: Mutex::default(),
            total_bytes: AtomicU64::new(0),
            total_nanos: AtomicU64::new(0),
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
        let saved = self.prescan_folders(segment);
        let is_used = !saved.is_empty()
            && self.ignores_saved.is_none()
            && FileVersion::of(segment).is_some_and(|version| self.trusted_mount(segment, version).is_ok());
        if is_used { saved.covered_bytes(segment) } else { 0 }
    }

    pub(crate) fn totals(&self) -> StoredScan {
        let bytes = self.total_bytes.load(Ordering::Relaxed);
        let nanos = u128::from(self.total_nanos.load(Ordering::Relaxed));
        let rate = (u128::from(bytes) * 1_000_000_000).checked_div(nanos);
        let rate = rate.and_then(|rate| u64::try_from(rate).ok()).filter(|rate| *rate > 0);
        // The bytes that `prescan` has read count as taking no time, and would inflate the rate.
        let has_used_prescan = self.ledger.has_used(|_| true);
        StoredScan { bytes, bytes_per_second: if has_used_prescan { None } else { rate } }
    }

    /// Moves a new scanner past the batches that were scanned before, and returns the writer for its further progress.
    /// It prefers the stored scan of the exact version of the file, and falls back to the saved scan of `prescan`.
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
        let note_unused = |reason: &UnusedReason| self.note_unused(&segment, version, *reason);
        let conditions = self.base_conditions(&segment, version, request.base_offset).inspect_err(note_unused).ok()?;
        let SegmentLimits { index_interval_bytes, segment_index_bytes } = request.limits;
        let folder = self.folder.get_or_init(|| ScanFolder::create(&self.state_dir));
        let mut writer = folder.as_ref().and_then(|folder| {
            Some(ScanWriter {
                store: self,
                folder,
                conditions: format!("{conditions}{index_interval_bytes} {segment_index_bytes}"),
                segment: segment.clone(),
                // This waits one tick of the clock, so that any later write gives the file another change time.
                version: version.after_clock_tick()?,
                file: None,
                end: RecordEnd::default(),
                mark: SavedMark::default(),
                prescanned_bytes: 0,
                stops_writing: false,
            })
        });
        if self.reading == Reading::Everything || lock(&self.distrusted_dirs).contains(dir) {
            note_unused(&UnusedReason::Disproved);
            writer.as_ref()?.folder.remove(&record_name(version));
        } else if let Some(resumed) = writer.as_mut().and_then(|writer| writer.load(request)) {
            self.note_resumed(dir, writer.as_ref()?.mark.position);
            *scanner = resumed;
        } else if let Ok(prefix) = self.prescanned_prefix(&segment, version, request).inspect_err(note_unused) {
            *scanner = prefix.scanner;
            self.note_resumed(dir, prefix.position);
            self.add_to_totals(prefix.position, 0);
            self.ledger.note_used(version, prefix.position);
            writer.as_mut()?.prescanned_bytes = prefix.position;
        }
        if writer.as_ref()?.mark.position < log.len {
            lock(&self.last_checkpoint_at).get_or_insert_with(Instant::now);
        }
        writer
    }

    /// Returns the start of the segment that a saved scan provably covers.
    fn prescanned_prefix(
        &self,
        segment: &Path,
        version: FileVersion,
        request: &ScanRequest,
    ) -> Result<ScannedPrefix, UnusedReason> {
        self.ignores_saved.map_or(Ok(()), Err)?;
        let dir_name = segment.parent().and_then(Path::file_name).unwrap_or_default().to_string_lossy();
        let truncations = self.logged_truncations.get(&*dir_name).map_or(&[][..], Vec::as_slice);
        let folders = self.prescan_folders(segment);
        folders.proved_prefix(segment, version, request, &self.trusted_mount(segment, version)?, truncations)
    }

    /// Notes for the report why a segment's saved scan was not used. It notes nothing if `prescan` has never run, or
    /// unless the plan reads just the segments that Kafka scans at startup (`AsBoot`).
    pub(crate) fn note_unused(&self, segment: &Path, version: FileVersion, reason: UnusedReason) {
        if self.reading == Reading::AsBoot && !self.prescan_folders(segment).is_empty() {
            self.ledger.note_unused(version, self.ignores_saved.unwrap_or(reason));
        }
    }

    fn note_resumed(&self, dir: &Path, bytes: u64) {
        *lock(&self.resumed_bytes).entry(dir.to_owned()).or_default() += bytes;
    }

    /// Makes the plan read a partition's segments from their start. Returns false if it has used no record of them.
    pub(in crate::engine) fn rescan_from_start(&self, dir: &Path) -> bool {
        let Some(bytes) = lock(&self.resumed_bytes).remove(dir) else {
            return false;
        };
        self.total_bytes.fetch_sub(bytes, Ordering::Relaxed);
        lock(&self.distrusted_dirs).insert(dir.to_owned())
    }

    fn prescan_folders(&self, segment: &Path) -> Arc<PrescanFolders> {
        let log_dir = segment.ancestors().nth(2).unwrap_or(segment);
        let find = || Arc::new(PrescanFolders::find(&self.state_dir, log_dir));
        Arc::clone(lock(&self.prescan_folders_by_log_dir).entry(log_dir.to_owned()).or_insert_with(find))
    }

    /// Deletes a segment's records after a full `scan` has found signs of damage, because a disk can change bytes
    /// without a write. With `is_stored`, that scan has just written the stored scan, which therefore stays.
    pub(in crate::engine) fn discard_contradicted(&self, segment: &Path, scan: &SegmentScan, is_stored: bool) {
        if !self.may_delete {
            return;
        }
        let Some(version) = FileVersion::of(segment) else {
            return;
        };
        self.prescan_folders(segment).remove_contradicted(segment, version, scan);
        // Only root can delete root's records, so any other user leaves a note that tells root not to use them.
        saved::note_doubt(&self.state_dir, version);
        if !is_stored && let Some(folder) = ScanFolder::open(&self.state_dir) {
            folder.remove(&record_name(version));
        }
    }

    /// Deletes the records if a disk failed a call while `plan` was made. Returns whether the plan must be made again,
    /// because it skipped bytes on that disk.
    pub(in crate::engine) fn discard_after_disk_failure(&self, plan: &RecoveryPlan) -> bool {
        let has_failed = |dir: &&LogDirPlan| {
            let partition_findings = dir.partitions.iter().flat_map(|log| &log.findings);
            dir.findings
                .iter()
                .chain(partition_findings)
                .filter_map(Finding::io_failure)
                .any(IoFailure::is_disk_failure)
        };
        let device = |dir: &LogDirPlan| FileVersion::of(&dir.path).map(|version| version.device);
        let failed: Vec<_> = plan.log_dirs.iter().filter(has_failed).map(device).collect();
        if failed.is_empty() || !self.may_delete {
            return false;
        }
        discard_scans(&self.state_dir);
        self.total_bytes.store(0, Ordering::Relaxed);
        lock(&self.resumed_bytes).clear();
        for dir in plan.log_dirs.iter().filter(|dir| failed.contains(&device(dir))) {
            PrescanFolders::discard(&self.state_dir, dir);
        }
        lock(&self.mounts).extend(failed.iter().flatten().map(|device| (*device, Err(UnusedReason::DiskError))));
        self.ledger.has_used(|device| failed.contains(&Some(device)))
    }

    /// Returns the stored state of a segment, whatever its index settings were. It is only for reading its fields.
    pub(in crate::engine) fn stored_scanner(&self, segment: &Path, base_offset: Offset) -> Option<SegmentScanner> {
        let segment = std::path::absolute(segment).ok()?;
        let version = FileVersion::of(&segment)?;
        let prefix = self.base_conditions(&segment, version, base_offset).ok()?;
        let folder = self.folder.get_or_init(|| ScanFolder::open(&self.state_dir));
        let file = folder.as_ref()?.dir.open_read_write(&record_name(version)).ok()?;
        let bytes = read_record(&file)?;
        let record = ScanRecord::decode(&bytes).filter(|record| record.conditions.starts_with(prefix.as_bytes()))?;
        record.position_in(version)?;
        if !self.prescan_folders(&segment).still_trusts(&segment, version, &file, &record) {
            return None;
        }
        record.resume(SegmentScanner::summarizing(base_offset, version.len, SegmentLimits::NONE))
    }

    fn trusted_mount(&self, segment: &Path, version: FileVersion) -> Result<String, UnusedReason> {
        let identify = || {
            (self.is_trusted)(segment).then_some(()).ok_or(UnusedReason::DiskError)?;
            mount_identity(segment).ok_or(UnusedReason::Unsupported)
        };
        lock(&self.mounts).entry(version.device).or_insert_with(identify).clone()
    }

    /// Returns a record's `conditions` up to the index settings: krescue's release, the mount and the base offset.
    fn base_conditions(&self, segment: &Path, version: FileVersion, base: Offset) -> Result<String, UnusedReason> {
        let mount = self.trusted_mount(segment, version)?;
        Ok(format!("{} {mount} {base} ", env!("CARGO_PKG_VERSION")))
    }

    fn add_to_totals(&self, bytes: u64, nanos: u64) {
        self.total_bytes.fetch_add(bytes, Ordering::Relaxed);
        self.total_nanos.fetch_add(nanos, Ordering::Relaxed);
    }

    fn reserve_space(&self, folder: &ScanFolder, bytes: u64) -> Option<()> {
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
        PrescanFolders::discard(state_dir, dir);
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
    /// How much of the scanner's state the record has.
    mark: SavedMark,
    /// The bytes at the start of the segment that only `prescan` has read.
    prescanned_bytes: u64,
    stops_writing: bool,
}

impl ScanWriter<'_> {
    /// Returns a scanner at the end of the segment's stored scan; `None` if there is no valid one.
    fn load(&mut self, request: &ScanRequest) -> Option<SegmentScanner> {
        let file = self.folder.dir.open_read_write(&record_name(self.version)).ok()?;
        // If the record is locked, another process is scanning the segment and will store the rest.
        self.stops_writing = file.try_lock().is_err();
        let bytes = read_record(&file)?;
        let record = ScanRecord::decode(&bytes).filter(|record| record.conditions == self.conditions.as_bytes())?;
        let position = record.position_in(self.version)?;
        let skipped = record.checkpoints.first()?.prescanned_bytes;
        let saved = self.store.prescan_folders(&self.segment);
        // A stored scan that took its first bytes from a saved scan is valid only while that one may be used.
        let rests_on_ignored_scan = skipped > 0 && self.store.ignores_saved.is_some();
        if rests_on_ignored_scan || !saved.still_trusts(&self.segment, self.version, &file, &record) {
            self.folder.remove(&record_name(self.version));
            return None;
        }
        let mut scanner =
            record.resume(SegmentScanner::summarizing(request.base_offset, request.log.len, request.limits))?;
        self.prescanned_bytes = skipped;
        if skipped > 0 {
            self.store.ledger.note_used(self.version, skipped);
        }
        let nanos = record.checkpoints.iter().map(|checkpoint| checkpoint.nanos);
        self.store.add_to_totals(position, nanos.fold(0, u64::saturating_add));
        tracing::trace!(target: "engine", path = ?self.segment, position, "Resumed a saved scan");
        self.file = Some(file);
        self.end = record.end;
        self.mark = scanner.mark_saved();
        Some(scanner)
    }

    /// Saves the scanner's state if it has come far enough since the last time.
    pub(in crate::engine) fn on_progress(&mut self, scanner: &mut SegmentScanner) {
        if scanner.resumable_position() >= Some(self.mark.position + CHECKPOINT_BYTES) {
            self.save(scanner);
        }
    }

    pub(in crate::engine) fn save(&mut self, scanner: &mut SegmentScanner) {
        let is_new = scanner.resumable_position() > Some(self.mark.position);
        if is_new && !self.stops_writing && self.append(scanner).is_none() {
            tracing::trace!(target: "engine", path = ?self.segment, "Cannot save a scan");
            self.stops_writing = true;
        }
    }

    fn append(&mut self, scanner: &mut SegmentScanner) -> Option<()> {
        let increment = scanner.increment_since(&self.mark);
        let mark = scanner.mark_saved();
        let write_position = self.end.len;
        let since = lock(&self.store.last_checkpoint_at).replace(Instant::now())?;
        let checkpoint = ScanCheckpoint {
            version: FileVersion::of(&self.segment).filter(|version| *version == self.version)?,
            position: mark.position,
            nanos: u64::try_from(since.elapsed().as_nanos()).ok()?,
            prescanned_bytes: self.prescanned_bytes,
            // Only a saved scan needs evidence, with which it outlasts changes to the file.
            evidence: &[],
            increment: &increment,
        };
        let mut bytes = match self.file {
            Some(_) => Vec::new(),
            None => self.end.encode_head(&self.conditions, &self.segment),
        };
        bytes.extend(self.end.encode_checkpoint(&checkpoint));
        if self.end.len > MAX_RECORD_BYTES {
            return None;
        }
        self.store.reserve_space(self.folder, disk_bytes(self.end.len) - disk_bytes(write_position))?;
        if self.file.is_none() {
            let name = record_name(self.version);
            self.folder.remove(&name);
            self.file.insert(self.folder.dir.create(&name).ok()?).try_lock().ok()?;
        }
        self.file.as_ref()?.write_all_at(&bytes, write_position).ok()?;
        self.store.add_to_totals(mark.position - self.mark.position.max(self.prescanned_bytes), checkpoint.nanos);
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

    /// Forgets a segment that had no usable saved scan, but was skipped because only the broker's process crashed.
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
    pub(crate) fn summarize(&self, plan: &RecoveryPlan) -> SavedScanUse {
        let mut result = SavedScanUse::default();
        let mut skipped = 0;
        for LedgerEntry { bytes, outcome } in lock(&self.0).values() {
            match outcome.as_ref().map(|tally| tally.unread_bytes()) {
                Ok(unread) => {
                    skipped += unread;
                    let read_anyway = bytes - unread;
                    if unread == 0 || read_anyway > MAX_LOOKUP_BYTES {
                        result.add_unused(UnusedReason::BatchesNeeded, read_anyway);
                    }
                }
                Err(reason) => result.add_unused(*reason, *bytes),
            }
        }
        SavedScanUse { skipped_bytes: skipped.try_into().ok(), process_crash: CrashReads::of_plan(plan), ..result }
    }
}

/// Keeps stored scans valid when a job truncates only bytes after the scanned batches. It holds the versions of each
/// segment from just before and after the truncation.
#[derive(Debug, Default)]
pub(in crate::engine) struct SegmentTrims(Mutex<Vec<(FileVersion, FileVersion)>>);

impl SegmentTrims {
    /// Sets the length of a file, and notes that if it is a segment.
    pub(in crate::engine) fn set_len(&self, storage: &dyn Storage, path: &Path, len: u64) -> Result<(), DiskError> {
        let is_segment = path.extension().is_some_and(|extension| extension == "log");
        let version = || if is_segment { FileVersion::of(path) } else { None };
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
                revalidate_record(&folder, before, after);
            }
        }
    }
}

/// Appends a checkpoint that makes a segment's record valid for the version after a truncation, if the truncation has
/// kept all scanned batches.
fn revalidate_record(folder: &ScanFolder, before: FileVersion, after: FileVersion) -> Option<()> {
    let file = folder.dir.open_read_write(&record_name(after)).ok()?;
    file.try_lock().ok()?;
    let bytes = read_record(&file)?;
    let mut record = ScanRecord::decode(&bytes)?;
    let checkpoint = ScanCheckpoint {
        position: record.position_in(before).filter(|position| *position <= after.len)?,
        version: after.after_clock_tick()?,
        nanos: 0,
        prescanned_bytes: 0,
        evidence: &[],
        increment: &[],
    };
    let write_position = record.end.len;
    file.write_all_at(&record.end.encode_checkpoint(&checkpoint), write_position).ok()
}
