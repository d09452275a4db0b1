//! Applies a cleanup (a plan that frees disk space) piece by piece: back up, delete, and measure the space that each
//! volume has really gained. It stops if deleting frees nothing, as when a file system snapshot keeps the blocks.
//!
//! A *stage* is the steps of a partition between two syncs. A *pool* is a group of volumes that share their free space.
//! A *piece* is the next stage of some partitions, least loss first. The first piece is small, so that space is free
//! soon, and so that little is lost if no space comes back. Each later piece is twice as large.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use super::ApplyFailure;
use super::partition::{ApplyShared, PartitionApply};
use super::run::{ApplyJob, PartitionSlot};
use crate::disk::{Volume, VolumeSpace, pool_id_of};
use crate::format::quantity::size_text;
use crate::plan::cleanup::DeletionTotals;
use crate::plan::{PartitionPlan, Step, StepAction, Verdict};
use crate::terms::Order;

/// With a backup, a piece ends once it has this many bytes.
const MAX_BACKED_UP_PIECE_BYTES: u64 = 1 << 30;
/// A file system may keep a file of this size in its metadata, so that the deletion frees no block.
const MAX_INLINE_BYTES: u64 = 4096;

/// The file system's own bookkeeping can hide a smaller gain.
const MIN_MEASURABLE_BYTES: u64 = 256 << 10;
/// The time that a file system gets to release the blocks of deleted files.
const RELEASE_TIME: Duration = Duration::from_secs(1);
/// The release time for a file system that frees the blocks only with a later transaction, or on a server.
const LATE_RELEASE_TIME: Duration = Duration::from_secs(10);
const RELEASE_POLLS: u32 = 30;
/// A cleanup stops deleting records once this many pieces in a row, with this many bytes, have shown no gain while
/// another program was writing.
const MAX_PIECES_WITHOUT_GAIN: u32 = 3;
const MAX_BYTES_WITHOUT_GAIN: u64 = 16 << 20;

/// The unfinished partitions of a cleanup, and a meter for each pool that can be measured.
pub(super) struct CleanupPieces<'s, 'a> {
    waiting: Vec<WaitingPartition<'s, 'a>>,
    meters: BTreeMap<u64, Option<SpaceMeter>>,
}

struct WaitingPartition<'s, 'a> {
    slot: &'s PartitionSlot<'a>,
    pool: u64,
    /// The sizes of the pending stages in reverse order, so that `pop` returns the next one.
    stages: Vec<StageSize>,
}

#[derive(Clone, Copy)]
struct StageSize {
    /// The disk space of the files that the stage deletes, and the part of it that the plan promises to free.
    allocated: u64,
    promised: u64,
    /// Whether the stage writes a file. The volume may be full, so that waits for all deletions.
    needs_space: bool,
}

impl<'s, 'a> CleanupPieces<'s, 'a> {
    /// Sizes the stages, and takes the first reading of each volume. The `quarantine` dir, if any, gets the backup.
    pub(super) fn new(job: &ApplyJob<'a>, slots: &'s [PartitionSlot<'a>]) -> Self {
        let quarantine = job.shared.quarantine.root;
        let mut waiting = Vec::new();
        let mut meters = BTreeMap::new();
        for slot in slots {
            let mut log = slot.lock();
            let log_dir_pool = pool_id_of(log.log_dir).unwrap_or_default();
            let pool = pool_id_of(&log.dir).unwrap_or(log_dir_pool);
            let path = if pool == log_dir_pool { log.log_dir } else { log.dir.as_path() };
            meters.entry(pool).or_insert_with(|| SpaceMeter::start(path, quarantine));
            if deletion(slot.plan).is_some() {
                // A backup copies a piece before it deletes it, so all stages are kept small. Otherwise only the first.
                log.split_stages(if quarantine.is_some() { usize::MAX } else { 1 });
            }
            let stages = log.stage_sizes();
            waiting.push(WaitingPartition { slot, pool, stages });
        }
        waiting.order_by_key(|log| deletion(log.slot.plan).map(|deletion| deletion.cost));
        Self { waiting, meters }
    }

    /// Applies all stages, unless a piece frees no space.
    pub(super) fn apply(&mut self, job: &ApplyJob<'a>) -> Result<(), ApplyFailure> {
        let shared = &job.shared;
        let has_backup = shared.quarantine.root.is_some();
        let max_piece_bytes = if has_backup { MAX_BACKED_UP_PIECE_BYTES } else { u64::MAX };
        let mut piece_limit = MIN_MEASURABLE_BYTES;
        while !self.waiting.is_empty() {
            let needs_space = |log: &WaitingPartition<'_, '_>| log.stages.last().is_some_and(|stage| stage.needs_space);
            let only_writes_are_left = self.waiting.iter().all(needs_space);
            let mut piece = Vec::new();
            let mut promised_by_pool = Vec::new();
            let mut piece_bytes = 0;
            for log in &mut self.waiting {
                if piece_bytes < piece_limit && (only_writes_are_left || !needs_space(log)) {
                    if let Some(stage) = log.stages.pop() {
                        piece_bytes += stage.allocated;
                        promised_by_pool.push((log.pool, stage.promised));
                    }
                    piece.push(log.slot);
                }
            }
            job.for_each_in_parallel(&piece, |slot| slot.lock().back_up_stage(shared))?;
            if has_backup {
                job.sync()?;
                shared.journal.sync()?;
            }
            for (pool, promised) in promised_by_pool {
                if let Some(Some(meter)) = self.meters.get_mut(&pool) {
                    meter.expect_gain(promised);
                }
            }
            job.run_next_stages(&piece)?;
            job.sync()?;
            self.waiting.retain(|log| !log.slot.lock().is_done());
            let mut deletions_left = self.waiting.iter().filter_map(|log| deletion(log.slot.plan));
            let loses_records = deletions_left.any(|deletion| deletion.lost_bytes > 0);
            let deletes_more = self.waiting.iter().flat_map(|log| &log.stages).any(|stage| stage.allocated > 0);
            if deletes_more {
                self.meters.values_mut().flatten().try_for_each(|meter| meter.check_gain(shared, loses_records))?;
            }
            piece_limit = piece_limit.max(2 * piece_bytes).min(max_piece_bytes);
        }
        self.meters.values_mut().flatten().try_for_each(|meter| meter.wait_for_release(shared))
    }

    /// Returns the bytes that the volumes have gained; `None` if one of them cannot be measured.
    pub(super) fn freed_bytes(&self) -> Option<u64> {
        self.meters.values().map(|meter| meter.as_ref().map(SpaceMeter::gained_bytes)).sum()
    }
}

fn deletion(plan: &PartitionPlan) -> Option<&DeletionTotals> {
    match &plan.verdict {
        Verdict::Delete(deletion) => Some(deletion),
        _ => None,
    }
}

impl PartitionApply<'_> {
    /// Splits stages so that each deletes only one large file, at most `max_splits` times. An index never counts as
    /// large, because most of its length can be a hole.
    fn split_stages(&mut self, mut max_splits: usize) {
        let mut stages = Vec::new();
        for stage in self.stages.drain(..).rev() {
            let mut part = Vec::new();
            let mut has_large = false;
            for (number, step) in stage {
                let is_large = step.removed_bytes() >= MIN_MEASURABLE_BYTES && !step.file.contains("index");
                if is_large && has_large && max_splits > 0 {
                    max_splits -= 1;
                    stages.push(std::mem::take(&mut part));
                }
                has_large |= is_large;
                part.push((number, step));
            }
            stages.push(part);
        }
        stages.reverse();
        self.stages = stages;
    }

    /// Returns the size of each stage. The plan has only the total that a partition frees, which is less than its files
    /// if hard links or snapshots keep some blocks. The last stages get that total, and the first ones promise less.
    fn stage_sizes(&self) -> Vec<StageSize> {
        let Some(mut uncredited) = deletion(self.plan).map(|deletion| deletion.freed) else {
            return Vec::new();
        };
        let allocated = |(_, step): &(usize, &Step)| match step.action {
            StepAction::Remove { .. } => {
                let file = self.dir.join(&step.file).symlink_metadata();
                file.map_or(0, |metadata| metadata.blocks().saturating_mul(512))
            }
            _ => 0,
        };
        let sizes = self.stages.iter().map(|stage| {
            let files: Vec<u64> = stage.iter().map(allocated).collect();
            let allocated: u64 = files.iter().sum();
            let inline: u64 = files.iter().filter(|size| **size <= MAX_INLINE_BYTES).sum();
            let promised = allocated.min(uncredited).saturating_sub(inline);
            uncredited = uncredited.saturating_sub(allocated);
            let needs_space = stage.iter().any(|(_, step)| matches!(step.action, StepAction::Write { .. }));
            StageSize { allocated, promised, needs_space }
        });
        sizes.collect()
    }
}

/// Measures the space that a cleanup really frees on one volume.
pub(super) struct SpaceMeter {
    path: PathBuf,
    /// Whether the file system needs [`LATE_RELEASE_TIME`].
    releases_late: bool,
    /// The free bytes before the job, before the deletions that `check_gain` has not checked yet, and last read.
    free_at_start: u64,
    free_before_unchecked: u64,
    free_now: u64,
    /// The bytes that all deletions should have freed, and the part of those that `check_gain` has not checked yet.
    promised_bytes: u64,
    unchecked_bytes: u64,
    /// The pieces in a row that showed no gain, as when another program is writing, and what they should have freed.
    pieces_without_gain: u32,
    bytes_without_gain: u64,
}

impl SpaceMeter {
    /// Takes the first reading. Returns `None` if the volume reports no size, or gets the backup too.
    pub(super) fn start(path: &Path, quarantine: Option<&Path>) -> Option<Self> {
        let volume = Volume::of(path).ok()?;
        let backup_pool = quarantine.and_then(|dir| dir.ancestors().find_map(pool_id_of));
        let free = free_bytes(path)?;
        if backup_pool == Some(volume.pool_id()) {
            return None;
        }
        Some(Self {
            path: path.to_owned(),
            releases_late: volume.is_network() || matches!(volume.fs_type.as_str(), "btrfs" | "zfs" | "bcachefs"),
            free_at_start: free,
            free_before_unchecked: free,
            free_now: free,
            promised_bytes: 0,
            unchecked_bytes: 0,
            pieces_without_gain: 0,
            bytes_without_gain: 0,
        })
    }

    /// Notes that the next deletions should free `bytes`.
    pub(super) fn expect_gain(&mut self, bytes: u64) {
        if self.unchecked_bytes == 0 && bytes > 0 {
            self.free_before_unchecked = free_bytes(&self.path).unwrap_or(self.free_now);
        }
        self.unchecked_bytes += bytes;
        self.promised_bytes += bytes;
    }

    /// Fails if the free space stood still despite the deletions. If it fell, another program is writing, and one
    /// reading proves nothing. If the remaining deletions lose records (`loses_records`), several such readings in a
    /// row fail too.
    pub(super) fn check_gain(&mut self, shared: &ApplyShared<'_>, loses_records: bool) -> Result<(), ApplyFailure> {
        if self.unchecked_bytes < self.min_visible_gain() {
            return Ok(());
        }
        let expected = std::mem::take(&mut self.unchecked_bytes);
        let free_before = self.free_before_unchecked;
        self.pieces_without_gain += 1;
        self.bytes_without_gain += expected;
        let needs_gain = loses_records
            && self.pieces_without_gain >= MAX_PIECES_WITHOUT_GAIN
            && self.bytes_without_gain >= MAX_BYTES_WITHOUT_GAIN;
        // A fall by more than a quarter of `expected` is blamed on another program, unless a gain is overdue.
        let floor = if needs_gain { 0 } else { free_before.saturating_sub(expected / 4) };
        // A compressed file frees only a fraction of its size.
        let no_gain = floor..free_before + expected / 16;
        if !self.stays_true(shared, |free| no_gain.contains(&free))? {
            if self.free_now >= no_gain.end {
                self.pieces_without_gain = 0;
                self.bytes_without_gain = 0;
            }
            return Ok(());
        }
        shared.context.has_stalled.store(true, Ordering::Relaxed);
        Err(ApplyFailure::Failed(format!(
            "the job stopped, because deleting {} freed only {} on the volume of {}. A snapshot, a hard link or an open \
             file keeps the space in use",
            size_text(expected),
            size_text(self.free_now.saturating_sub(free_before)),
            self.path.display()
        )))
    }

    /// Waits for nine tenths of the promised space, as long as the file system may need to release it.
    pub(super) fn wait_for_release(&mut self, shared: &ApplyShared<'_>) -> Result<(), ApplyFailure> {
        let enough = self.free_at_start + self.promised_bytes - self.promised_bytes / 10;
        if self.promised_bytes >= self.min_visible_gain() {
            self.stays_true(shared, |free| free < enough)?;
        }
        Ok(())
    }

    /// Returns the smallest gain that a reading shows. A deletion makes btrfs and ZFS copy their metadata.
    fn min_visible_gain(&self) -> u64 {
        if self.releases_late { 4 * MIN_MEASURABLE_BYTES } else { MIN_MEASURABLE_BYTES }
    }

    /// Returns by how much the free space has grown since the first reading.
    pub(super) fn gained_bytes(&self) -> u64 {
        free_bytes(&self.path).unwrap_or(self.free_now).saturating_sub(self.free_at_start)
    }

    /// Polls the free space, and checks whether `test` holds for every reading until the release time is over.
    fn stays_true(&mut self, shared: &ApplyShared<'_>, test: impl Fn(u64) -> bool) -> Result<bool, ApplyFailure> {
        let timeout = if self.releases_late { LATE_RELEASE_TIME } else { RELEASE_TIME };
        let start = Instant::now();
        while let Some(free) = free_bytes(&self.path) {
            self.free_now = free;
            if !test(free) || shared.context.is_cancelled() {
                break;
            }
            if start.elapsed() >= timeout {
                return Ok(true);
            }
            std::thread::sleep(timeout / RELEASE_POLLS);
            if self.releases_late {
                shared.storage.sync_volume(&self.path)?;
            }
        }
        Ok(false)
    }
}

/// Returns the free bytes of a volume. They include the blocks reserved for root, because a deletion refills those
/// first.
fn free_bytes(path: &Path) -> Option<u64> {
    let space = VolumeSpace::of(path).ok()?;
    (space.total > 0).then_some(space.free_with_reserve)
}
