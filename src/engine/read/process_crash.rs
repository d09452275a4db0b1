//! Proves that only the broker's process has crashed, so that a recovery can skip most of an unflushed segment.
//!
//! The kernel keeps every byte of a killed process. Bytes are lost only with the page cache, or by a failed write. So
//! the broker must have run on the current mount, that mount must have written the bytes without an error, and nothing
//! else may have changed the files. [`crate::log::CrashedSegment`] then decides which batches it needs.

use std::collections::HashMap;
use std::fmt::Debug;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, SystemTime};

use super::dir_facts::read_whole;
use super::segment_file::read_epochs;
use crate::disk::{FileTimes, MountHistory, ReadAt, Storage, Volume, VolumeSync, is_written_out};
use crate::engine::lock;
use crate::engine::planning::log_target::LogTarget;
use crate::engine::retention::{last_position_before, position_before_offset, read_index};
use crate::format::file_name::{FileKind, HIGH_WATERMARK_CHECKPOINT, segment_file_name};
use crate::format::producer_snapshot::{self, SnapshotEntry};
use crate::format::record_batch::{BatchHeader, HEADER_LEN};
use crate::log::{CrashedSegment, FullReadReason, ScanStop, SegmentScan, SkippedPrefix};
use crate::plan::recovery::ScanRequest;
use crate::terms::{Offset, TopicPartition, limits};

/// A partition with fewer unflushed bytes is read in full, and so is a smaller segment.
const MIN_PARTITION_BYTES: u64 = 16 << 20;
const MIN_SEGMENT_BYTES: u64 = 1 << 20;
/// A file counts as written on the current mount only this long after the mount began, in case the clock was set.
const MOUNT_MARGIN: Duration = Duration::from_mins(1);
/// Kafka writes a segment for longer than this, and its index within this time of a batch.
const WRITE_MARGIN: Duration = Duration::from_secs(1);
/// A running broker begins to rewrite its high watermark checkpoint every 5 seconds.
const CHECKPOINT_PERIOD: Duration = Duration::from_secs(6);
/// On a busy disk, the sync of that checkpoint can take this long.
const CHECKPOINT_SYNC: Duration = Duration::from_secs(30);

/// What the proof needs to know beyond the log dirs. It is asked only if a segment is large enough to skip.
pub(crate) trait CrashWitness: Debug + Send + Sync {
    /// Checks whether the kernel or the broker has reported an I/O error that may concern `log_dir`.
    fn has_disk_errors(&self, log_dir: &Path) -> bool;

    /// Checks whether the running leader of a partition knows no producer of it.
    fn leader_knows_no_producer(&self, partition: &TopicPartition) -> bool;
}

/// Whether each large unflushed segment of a partition may be skipped, by its base offset.
pub(in crate::engine) type Shortcuts = Vec<(Offset, Result<SkippableSegment, FullReadReason>)>;

/// Decides which segments a scan may skip. It examines each log dir and each mount only once.
pub(in crate::engine) struct CrashProof {
    witness: Arc<dyn CrashWitness>,
    runs: Mutex<HashMap<PathBuf, Result<BrokerRun, FullReadReason>>>,
    /// The mounts by their devices.
    mounts: Mutex<HashMap<u64, Arc<MountProof>>>,
}

/// When the broker has last run in a log dir.
#[derive(Debug, Clone)]
struct BrokerRun {
    mount: Arc<MountProof>,
    /// When the broker wrote the high watermarks.
    checkpointed_at: SystemTime,
    /// The broker has not written after this time.
    ended_by: SystemTime,
}

/// The evidence that the current mount of a volume has written the broker's bytes without an error.
#[derive(Debug)]
struct MountProof {
    history: MountHistory,
    sync: VolumeSync,
    /// The bytes that follow the snapshots of the skippable segments. This mount must have written them all.
    claimed_bytes: AtomicU64,
    verdict: OnceLock<Result<(), FullReadReason>>,
}

impl MountProof {
    /// Syncs the volume once, and checks that the mount has had no error and has written at least `claimed_bytes`. All
    /// segments must have been judged by then.
    fn prove_writes(&self) -> Result<(), FullReadReason> {
        *self.verdict.get_or_init(|| {
            if self.sync.sync().is_err() || self.history.may_have_failed() {
                return Err(FullReadReason::DiskError);
            }
            // Unlike the times of the files, this needs no clock.
            let written = self.history.written_bytes().ok_or(FullReadReason::Unsupported)?;
            if written < self.claimed_bytes.load(Ordering::Relaxed) {
                return Err(FullReadReason::Remounted);
            }
            Ok(())
        })
    }

    fn has_written_at(&self, time: SystemTime) -> bool {
        time >= self.history.began + MOUNT_MARGIN && time <= self.history.measured_at
    }
}

impl CrashProof {
    pub(in crate::engine) fn new(witness: Arc<dyn CrashWitness>) -> Self {
        Self { witness, runs: Mutex::default(), mounts: Mutex::default() }
    }

    /// Judges the unflushed segments of a partition by the names and the times of its files.
    pub(in crate::engine) fn shortcuts(&self, storage: &dyn Storage, target: &LogTarget) -> Shortcuts {
        if target.inputs.is_clean() || target.scan_estimate < MIN_PARTITION_BYTES {
            return Vec::new();
        }
        let run = lock(&self.runs).entry(target.log_dir.clone()).or_insert_with_key(|dir| self.last_run(dir)).clone();
        let large = target.scanned_at_startup().filter(|(_, len)| *len >= MIN_SEGMENT_BYTES);
        let judge = |base: Offset, len: u64| self.judge(storage, target, run.as_ref().map_err(|why| *why)?, base, len);
        large.map(|&(base, len)| (base, judge(base, len))).collect()
    }

    /// Checks that the broker has run on the current mount. Kafka writes the high watermark checkpoint only after
    /// loading its partitions.
    fn last_run(&self, log_dir: &Path) -> Result<BrokerRun, FullReadReason> {
        let mount = self.mount_of(log_dir).ok_or(FullReadReason::Unsupported)?;
        if self.witness.has_disk_errors(log_dir) {
            return Err(FullReadReason::DiskError);
        }
        let path = log_dir.join(HIGH_WATERMARK_CHECKPOINT);
        let checkpoint = times_of(&path)?;
        if checkpoint.written < checkpoint.born {
            return Err(FullReadReason::FilesChanged);
        }
        if !mount.has_written_at(checkpoint.written) {
            return Err(FullReadReason::Remounted);
        }
        let ended_by = match FileTimes::of(&path.with_extension("tmp")) {
            Ok(unfinished) if unfinished.written >= checkpoint.written => unfinished.written + CHECKPOINT_SYNC,
            _ => checkpoint.written + CHECKPOINT_PERIOD,
        };
        Ok(BrokerRun { mount, checkpointed_at: checkpoint.written, ended_by })
    }

    fn mount_of(&self, log_dir: &Path) -> Option<Arc<MountProof>> {
        let volume = Volume::of(log_dir).ok()?;
        let mut mounts = lock(&self.mounts);
        if let Some(known) = mounts.get(&volume.device) {
            return Some(Arc::clone(known));
        }
        let mount = Arc::new(MountProof {
            history: MountHistory::of(&volume)?,
            sync: VolumeSync::open(log_dir, volume.device).ok()?,
            claimed_bytes: AtomicU64::new(0),
            verdict: OnceLock::new(),
        });
        mounts.insert(volume.device, Arc::clone(&mount));
        Some(mount)
    }

    /// Decides from the files' names and times whether a segment may be skipped, or returns why it must be read in
    /// full. It also adds the bytes after the newest snapshot to those that the current mount must be proved to have
    /// written.
    fn judge(
        &self,
        storage: &dyn Storage,
        target: &LogTarget,
        run: &BrokerRun,
        base_offset: Offset,
        len: u64,
    ) -> Result<SkippableSegment, FullReadReason> {
        // The checkpoint lacks a partition that the broker has not loaded.
        let high_watermark = target.inputs.high_watermark.ok_or(FullReadReason::Interrupted)?;
        if target.has_swap() {
            return Err(FullReadReason::Interrupted);
        }
        // A kill during a truncation or a recovery leaves this index short, and nothing shows that.
        if target.has(base_offset, FileKind::TxnIndex) {
            return Err(FullReadReason::Transactions);
        }
        let path = |kind| target.file_path(base_offset, kind);
        let log = times_of(&path(FileKind::Log))?;
        let index = times_of(&path(FileKind::Index))?;
        let is_copy = |file: FileTimes| file.written <= file.born + WRITE_MARGIN;
        if is_copy(log) || is_copy(index) || log.changed > run.ended_by {
            return Err(FullReadReason::FilesChanged);
        }
        let doubt_after_snapshot = if !run.mount.has_written_at(log.written) {
            Some(FullReadReason::Remounted)
        } else if index.written > log.written + WRITE_MARGIN {
            Some(FullReadReason::Interrupted)
        } else {
            None
        };
        let next_base = target.segments.iter().map(|(base, _)| *base).find(|base| *base > base_offset);
        let (has_first_snapshot, newest_snapshot) = snapshots_of(target, base_offset, next_base)?;
        if doubt_after_snapshot.is_none() && newest_snapshot < next_base.unwrap_or(high_watermark) {
            let unsnapshotted = bytes_from(storage, &path(FileKind::Log), newest_snapshot.0 - base_offset.0, len);
            run.mount.claimed_bytes.fetch_add(unsnapshotted.ok_or(FullReadReason::DiskError)?, Ordering::Relaxed);
        }
        Ok(SkippableSegment {
            partition: target.inputs.topic_partition.clone(),
            next_base,
            is_newer_than_checkpoint: log.changed > run.checkpointed_at,
            has_first_snapshot,
            newest_snapshot,
            doubt_after_snapshot,
            high_watermark,
            leader: target.proof.filter(|proof| proof.covers(high_watermark)).map(|_| Arc::clone(&self.witness)),
            mount: Arc::clone(&run.mount),
        })
    }
}

fn times_of(path: &Path) -> Result<FileTimes, FullReadReason> {
    FileTimes::of(path).map_err(|error| match error.kind() {
        io::ErrorKind::Unsupported => FullReadReason::Unsupported,
        io::ErrorKind::NotFound => FullReadReason::FilesChanged,
        _ => FullReadReason::DiskError,
    })
}

/// Returns whether a segment has a snapshot at its base offset, and the offset of its newest one.
///
/// Kafka writes a snapshot after a roll, a truncation and a recovery. Only the first segment of a log needs none.
fn snapshots_of(
    target: &LogTarget,
    base_offset: Offset,
    next_base: Option<Offset>,
) -> Result<(bool, Offset), FullReadReason> {
    let has_first = target.has(base_offset, FileKind::Snapshot);
    if !has_first && target.segments.first().is_some_and(|(first, _)| *first != base_offset) {
        return Err(FullReadReason::Interrupted);
    }
    let snapshots = target.snapshot_offsets();
    let newest = snapshots.filter(|offset| next_base.is_none_or(|next| *offset <= next)).fold(base_offset, Offset::max);
    Ok((has_first, newest))
}

/// Returns about how many bytes of a segment follow a relative offset.
fn bytes_from(storage: &dyn Storage, log: &Path, relative_offset: i64, len: u64) -> Option<u64> {
    let index = storage.open(&log.with_extension("index")).ok()?;
    let index_len = index.opened_len().ok()?;
    let start = position_before_offset(&*index, index_len, relative_offset).ok()?;
    // The length of a preallocated segment says nothing about its batches.
    let end = last_position_before(&*index, index_len, len).ok()?;
    Some(end.0.saturating_sub(start.0))
}

/// An unflushed segment whose files show only a process crash.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(in crate::engine) struct SkippableSegment {
    partition: TopicPartition,
    next_base: Option<Offset>,
    is_newer_than_checkpoint: bool,
    has_first_snapshot: bool,
    newest_snapshot: Offset,
    /// Why the batches after the newest producer snapshot must be read; `None` if they may be skipped too.
    doubt_after_snapshot: Option<FullReadReason>,
    high_watermark: Offset,
    /// The way to ask the leader, if that is proved to have the batches below the high watermark.
    leader: Option<Arc<dyn CrashWitness>>,
    mount: Arc<MountProof>,
}

impl SkippableSegment {
    /// Reads a sample of the segment, and returns a scanner for its end. The scan must then pass [`Self::confirm`].
    pub(super) fn skip_prefix(
        &self,
        storage: &dyn Storage,
        dir: &Path,
        request: &ScanRequest,
    ) -> Result<SkippedPrefix, FullReadReason> {
        self.mount.prove_writes()?;
        let base_offset = request.base_offset;
        let path = |offset, kind| dir.join(segment_file_name(offset, kind));
        let index = |kind| read_index(storage, &path(base_offset, kind)).or(Err(FullReadReason::Mismatch));
        let producers = |offset: Offset| -> Result<Vec<SnapshotEntry>, FullReadReason> {
            if offset == base_offset && !self.has_first_snapshot {
                return Ok(Vec::new());
            }
            let bytes = read_whole(storage, &path(offset, FileKind::Snapshot), limits::PRODUCER_SNAPSHOT.bytes());
            producer_snapshot::decode(&bytes.or(Err(FullReadReason::DiskError))?).or(Err(FullReadReason::Interrupted))
        };
        let file = storage.open(&path(base_offset, FileKind::Log)).or(Err(FullReadReason::DiskError))?;
        file.advise_random();
        let segment = CrashedSegment {
            base_offset,
            file_len: request.log.len,
            data_len: file.data_end(0).or(Err(FullReadReason::DiskError))?.min(request.log.len),
            limits: request.limits,
            offset_index: &index(FileKind::Index)?,
            time_index: &index(FileKind::TimeIndex)?,
            epochs: &read_epochs(storage, dir),
            first_producers: &producers(base_offset)?,
            snapshot_offset: self.newest_snapshot,
            snapshot: &producers(self.newest_snapshot)?,
            doubt_after_snapshot: self.doubt_after_snapshot,
            high_watermark: self.high_watermark,
            leader_knows_no_producer: &|| {
                self.leader.as_ref().is_some_and(|leader| leader.leader_knows_no_producer(&self.partition))
            },
        };
        segment.skip_prefix(&mut |range| read_range(&*file, range))
    }

    /// Checks that the segment ends as a killed process leaves it, and that the disk has all of it.
    pub(super) fn confirm(&self, path: &Path, scan: &SegmentScan) -> Result<(), FullReadReason> {
        let is_complete = if let Some(next_base) = self.next_base {
            scan.stop == ScanStop::EndOfFile && scan.next_offset == next_base
        } else {
            let has_harmless_tail = match (&scan.stop, &scan.tail) {
                (ScanStop::EndOfFile, _) => true,
                (ScanStop::Torn, Some(tail)) => !tail.may_hold_good_batches(),
                (_, tail) => tail.as_ref().is_some_and(|tail| tail.all_zero),
            };
            has_harmless_tail && scan.next_offset >= self.high_watermark
        };
        if !is_complete || !scan.is_regular_up_to(scan.valid_up_to.0) {
            return Err(FullReadReason::Damage);
        }
        // The file changed after the checkpoint, but has no batch beyond it. So something other than an append changed
        // it.
        if self.is_newer_than_checkpoint && scan.next_offset <= self.high_watermark && scan.tail.is_none() {
            return Err(FullReadReason::FilesChanged);
        }
        match is_written_out(path, scan.valid_up_to.0) {
            Ok(true) => Ok(()),
            Ok(false) => Err(FullReadReason::DiskError),
            Err(_) => Err(FullReadReason::Unsupported),
        }
    }

    /// Predicts from one batch header whether most of the segment at `path` will be skipped.
    pub(in crate::engine) fn is_promising(&self, storage: &dyn Storage, path: &Path) -> bool {
        let last_header = || {
            let index = storage.open(&path.with_extension("index")).ok()?;
            let position = last_position_before(&*index, index.opened_len().ok()?, u64::MAX).ok()?.0;
            BatchHeader::decode(&read_range(&*storage.open(path).ok()?, position..position + HEADER_LEN as u64)?)
        };
        let Some(header) = last_header().filter(|header| !header.attributes.is_transactional()) else {
            return false;
        };
        let is_snapshotted = self.newest_snapshot > header.last_offset();
        is_snapshotted || self.doubt_after_snapshot.is_none() && header.producer_id.is_some()
    }
}

fn read_range(file: &dyn ReadAt, range: Range<u64>) -> Option<Vec<u8>> {
    let mut bytes = vec![0; usize::try_from(range.end - range.start).ok()?];
    let read = file.fill(&mut bytes, range.start).ok()?;
    (read == bytes.len()).then_some(bytes)
}
