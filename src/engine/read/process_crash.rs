//! Proves that only the broker's process has crashed, so that a recovery can skip most of an unflushed segment.
//!
//! The kernel keeps every byte of a killed process. Bytes are lost only with the page cache, or by a failed write. So
//! the broker must have run on the current mount, that mount must have written the bytes without an error, and nothing
//! else may have changed the files. Such a skip is called a *shortcut*. [`crate::log::CrashedSegment`] then decides
//! which batches it needs. A *snapshot* is Kafka's producer snapshot, which has the producers' state at an offset.

use std::collections::HashMap;
use std::fmt::Debug;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, SystemTime};

use super::dir_facts::read_whole;
use super::log_end::last_indexed_position;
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
/// Two file times that are at most this far apart count as the same moment.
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
pub(in crate::engine) type SegmentShortcuts = Vec<(Offset, Result<SkippableSegment, FullReadReason>)>;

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
    write_proof: OnceLock<Result<(), FullReadReason>>,
}

impl MountProof {
    /// Syncs the volume once, and checks that the mount has had no error and has written at least `claimed_bytes`. All
    /// segments must have been judged by then.
    fn prove_writes(&self) -> Result<(), FullReadReason> {
        *self.write_proof.get_or_init(|| {
            if self.sync.sync().is_err() || self.history.may_have_failed_writes() {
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

    fn was_mounted_at(&self, time: SystemTime) -> bool {
        time >= self.history.mounted_since + MOUNT_MARGIN && time <= self.history.measured_at
    }
}

impl CrashProof {
    pub(in crate::engine) fn new(witness: Arc<dyn CrashWitness>) -> Self {
        Self { witness, runs: Mutex::default(), mounts: Mutex::default() }
    }

    /// Decides from the names and the times of a partition's files which of its unflushed segments a scan may skip.
    pub(in crate::engine) fn find_shortcuts(&self, storage: &dyn Storage, target: &LogTarget) -> SegmentShortcuts {
        if target.inputs.is_clean() || target.startup_scan_bytes < MIN_PARTITION_BYTES {
            return Vec::new();
        }
        let run = lock(&self.runs).entry(target.log_dir.clone()).or_insert_with_key(|dir| self.last_run(dir)).clone();
        let large = target.scanned_at_startup().filter(|(_, len)| *len >= MIN_SEGMENT_BYTES);
        let run = run.as_ref().map_err(|why| *why);
        let judge = |base, len| run.and_then(|run| self.judge_segment(storage, target, run, base, len));
        large.map(|&(base, len)| (base, judge(base, len))).collect()
    }

    /// Checks that the broker has run on the current mount, and dates its end by the high watermark checkpoint. Kafka
    /// writes that only after loading its partitions. A checkpoint that was modified before its creation is a copy.
    fn last_run(&self, log_dir: &Path) -> Result<BrokerRun, FullReadReason> {
        let mount = self.mount_of(log_dir).ok_or(FullReadReason::Unsupported)?;
        if self.witness.has_disk_errors(log_dir) {
            return Err(FullReadReason::DiskError);
        }
        let path = log_dir.join(HIGH_WATERMARK_CHECKPOINT);
        let checkpoint = times_of(&path)?;
        if checkpoint.modified < checkpoint.created {
            return Err(FullReadReason::FilesChanged);
        }
        if !mount.was_mounted_at(checkpoint.modified) {
            return Err(FullReadReason::Remounted);
        }
        // A newer `.tmp` file shows that the broker died while it wrote the next checkpoint.
        let ended_by = match FileTimes::of(&path.with_extension("tmp")) {
            Ok(unfinished) if unfinished.modified >= checkpoint.modified => unfinished.modified + CHECKPOINT_SYNC,
            _ => checkpoint.modified + CHECKPOINT_PERIOD,
        };
        Ok(BrokerRun { mount, checkpointed_at: checkpoint.modified, ended_by })
    }

    fn mount_of(&self, log_dir: &Path) -> Option<Arc<MountProof>> {
        let volume = Volume::of(log_dir).ok()?;
        let mut mounts = lock(&self.mounts);
        if let Some(mount) = mounts.get(&volume.device) {
            return Some(Arc::clone(mount));
        }
        let mount = Arc::new(MountProof {
            history: MountHistory::of(&volume)?,
            sync: VolumeSync::open(log_dir, volume.device).ok()?,
            claimed_bytes: AtomicU64::new(0),
            write_proof: OnceLock::new(),
        });
        mounts.insert(volume.device, Arc::clone(&mount));
        Some(mount)
    }

    /// Decides whether one segment may be skipped, or returns why it must be read in full. It adds to `claimed_bytes`.
    fn judge_segment(
        &self,
        storage: &dyn Storage,
        target: &LogTarget,
        run: &BrokerRun,
        base_offset: Offset,
        len: u64,
    ) -> Result<SkippableSegment, FullReadReason> {
        // The checkpoint lacks a partition that the broker has not loaded.
        let high_watermark = target.inputs.high_watermark.ok_or(FullReadReason::Interrupted)?;
        if target.has_swap_file() {
            return Err(FullReadReason::Interrupted);
        }
        // A kill during a truncation or a recovery leaves this index short, and nothing shows that.
        if target.has_file(base_offset, FileKind::TxnIndex) {
            return Err(FullReadReason::Transactions);
        }
        let path = |kind| target.file_path(base_offset, kind);
        let log = times_of(&path(FileKind::Log))?;
        let index = times_of(&path(FileKind::Index))?;
        // A file that was written in one go right after its creation is a copy, and not the broker's own.
        let is_copy = |file: FileTimes| file.modified <= file.created + WRITE_MARGIN;
        if is_copy(log) || is_copy(index) || log.changed > run.ended_by {
            return Err(FullReadReason::FilesChanged);
        }
        // If the index is newer than its segment, Kafka may have been killed while it rebuilt the index.
        let doubt_after_snapshot = if !run.mount.was_mounted_at(log.modified) {
            Some(FullReadReason::Remounted)
        } else if index.modified > log.modified + WRITE_MARGIN {
            Some(FullReadReason::Interrupted)
        } else {
            None
        };
        let next_base = target.segments.iter().map(|(base, _)| *base).find(|base| *base > base_offset);
        // Kafka writes a snapshot after a roll, a truncation and a recovery. Only a log's first segment needs none.
        let has_base_snapshot = target.has_file(base_offset, FileKind::Snapshot);
        if !has_base_snapshot && target.segments.first().is_some_and(|(first, _)| *first != base_offset) {
            return Err(FullReadReason::Interrupted);
        }
        let snapshots = target.snapshot_offsets().filter(|offset| next_base.is_none_or(|next| *offset <= next));
        let newest_snapshot = snapshots.fold(base_offset, Offset::max);
        // The batches after the newest snapshot, if there are any, may be skipped only if this mount wrote them.
        if doubt_after_snapshot.is_none() && newest_snapshot < next_base.unwrap_or(high_watermark) {
            let unsnapshotted = bytes_from(storage, &path(FileKind::Log), newest_snapshot.0 - base_offset.0, len);
            run.mount.claimed_bytes.fetch_add(unsnapshotted.ok_or(FullReadReason::DiskError)?, Ordering::Relaxed);
        }
        Ok(SkippableSegment {
            partition: target.inputs.topic_partition.clone(),
            next_base,
            is_newer_than_checkpoint: log.changed > run.checkpointed_at,
            has_base_snapshot,
            newest_snapshot,
            doubt_after_snapshot,
            high_watermark,
            leader: target.leader_proof.filter(|proof| proof.covers(high_watermark)).map(|_| Arc::clone(&self.witness)),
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
    /// Whether the file changed after the broker last wrote its high watermarks.
    is_newer_than_checkpoint: bool,
    has_base_snapshot: bool,
    newest_snapshot: Offset,
    /// Why the batches after the newest producer snapshot must be read; `None` if they may be skipped too.
    doubt_after_snapshot: Option<FullReadReason>,
    high_watermark: Offset,
    /// The way to ask the leader, if that is proved to have the batches below the high watermark.
    leader: Option<Arc<dyn CrashWitness>>,
    mount: Arc<MountProof>,
}

impl SkippableSegment {
    /// Samples the segment, and returns a scanner for its end. The scan must pass [`Self::check_scanned_end`].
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
            if offset == base_offset && !self.has_base_snapshot {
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
    pub(super) fn check_scanned_end(&self, path: &Path, scan: &SegmentScan) -> Result<(), FullReadReason> {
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
        // A file that changed after the checkpoint, but has no batch beyond it, was not changed by an append.
        if self.is_newer_than_checkpoint && scan.next_offset <= self.high_watermark && scan.tail.is_none() {
            return Err(FullReadReason::FilesChanged);
        }
        match is_written_out(path, scan.valid_up_to.0) {
            Ok(true) => Ok(()),
            Ok(false) => Err(FullReadReason::DiskError),
            Err(_) => Err(FullReadReason::Unsupported),
        }
    }

    /// Predicts from the last indexed batch whether most of the segment at `path` will be skipped. The producers' state
    /// must follow from a snapshot, or else from sequence numbers, which only batches with a producer id have.
    pub(in crate::engine) fn is_likely_skipped(&self, storage: &dyn Storage, path: &Path) -> bool {
        let last_header = || {
            let position = last_indexed_position(storage, path, u64::MAX)?;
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
