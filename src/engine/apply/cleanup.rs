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

use super::failure::ApplyFailure;
use super::partition::{ApplyShared, PartitionApply};
use super::run::{ApplyJob, LogSlot};
use crate::disk::{Volume, VolumeSpace, pool_of};
use crate::format::quantity::size_text;
use crate::plan::cleanup::DeletionTotals;
use crate::plan::{PartitionPlan, Step, StepAction, Verdict};
use crate::terms::Order;

/// With a backup, a piece ends once it has this many bytes.
const MAX_COPIED: u64 = 1 << 30;
/// A file system may keep a file of this size in its metadata, so that the deletion frees no block.
const MAX_INLINE: u64 = 4096;

/// The file system's own bookkeeping can hide a smaller gain.
const MIN_MEASURED: u64 = 256 << 10;
/// The time that a file system gets to release the blocks of deleted files.
const RELEASE_TIME: Duration = Duration::from_secs(1);
/// The release time for a file system that frees the blocks only with a later transaction, or on a server.
const LATE_RELEASE_TIME: Duration = Duration::from_secs(10);
const RELEASE_POLLS: u32 = 30;
/// A cleanup stops deleting records once this many pieces in a row, with this many bytes, have shown no gain while
/// another program was writing.
const MAX_DOUBTS: u32 = 3;
const MAX_DOUBTED_BYTES: u64 = 16 << 20;

/// The unfinished partitions of a cleanup, and a meter for each volume by its pool.
pub(super) struct CleanupPieces<'s, 'a> {
    waiting: Vec<WaitingPartition<'s, 'a>>,
    meters: BTreeMap<u64, Option<SpaceMeter>>,
}

struct WaitingPartition<'s, 'a> {
    slot: &'s LogSlot<'a>,
    pool: u64,
    /// The next stage is last.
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
    /// Sizes the stages, and takes the first reading of each volume.
    pub(super) fn new(job: &ApplyJob<'a>, slots: &'s [LogSlot<'a>]) -> Self {
        let quarantine = job.shared.quarantine.root;
        let mut waiting = Vec::new();
        let mut meters = BTreeMap::new();
        for slot in slots {
            let mut log = slot.lock();
            let of_log_dir = pool_of(log.log_dir).unwrap_or_default();
            let pool = pool_of(&log.dir).unwrap_or(of_log_dir);
            let path = if pool == of_log_dir { log.log_dir } else { log.dir.as_path() };
            meters.entry(pool).or_insert_with(|| SpaceMeter::start(path, quarantine));
            if deletion(slot.plan).is_some() {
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
        let mut limit = MIN_MEASURED;
        while !self.waiting.is_empty() {
            let needs_space = |log: &WaitingPartition<'_, '_>| log.stages.last().is_some_and(|stage| stage.needs_space);
            let may_write = self.waiting.iter().all(needs_space);
            let mut slots = Vec::new();
            let mut promises = Vec::new();
            let mut bytes = 0;
            for log in &mut self.waiting {
                if bytes < limit && (may_write || !needs_space(log)) {
                    let stage = log.stages.pop();
                    bytes += stage.map_or(0, |stage| stage.allocated);
                    promises.extend(stage.map(|stage| (log.pool, stage.promised)));
                    slots.push(log.slot);
                }
            }
            job.in_parallel(&slots, |slot| slot.lock().back_up_stage(shared))?;
            if has_backup {
                job.sync()?;
                shared.journal.sync()?;
            }
            for (pool, promised) in promises {
                if let Some(Some(meter)) = self.meters.get_mut(&pool) {
                    meter.promise(promised);
                }
            }
            job.run_stage(&slots)?;
            job.sync()?;
            self.waiting.retain(|log| !log.slot.lock().is_done());
            let loses_records =
                self.waiting.iter().filter_map(|log| deletion(log.slot.plan)).any(|deletion| deletion.lost_bytes > 0);
            if self.waiting.iter().flat_map(|log| &log.stages).any(|stage| stage.allocated > 0) {
                self.meters.values_mut().flatten().try_for_each(|meter| meter.confirm(shared, loses_records))?;
            }
            limit = limit.max(2 * bytes).min(if has_backup { MAX_COPIED } else { u64::MAX });
        }
        self.meters.values_mut().flatten().try_for_each(|meter| meter.settle(shared))
    }

    /// Returns the bytes that the volumes have gained; `None` if one of them cannot be measured.
    pub(super) fn freed(&self) -> Option<u64> {
        self.meters.values().map(|meter| meter.as_ref().map(SpaceMeter::gain)).sum()
    }
}

fn deletion(plan: &PartitionPlan) -> Option<&DeletionTotals> {
    match &plan.verdict {
        Verdict::Delete(deletion) => Some(deletion),
        _ => None,
    }
}

impl PartitionApply<'_> {
    /// Begins a new stage before a second large file of one stage, at most `splits` times.
    fn split_stages(&mut self, mut splits: usize) {
        let mut stages = Vec::new();
        for stage in self.stages.drain(..).rev() {
            let mut part = Vec::new();
            let mut has_large = false;
            for (number, step) in stage {
                let is_large = step.removed_bytes() >= MIN_MEASURED && !step.file.contains("index");
                if is_large && has_large && splits > 0 {
                    splits -= 1;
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

    /// Returns the size of each stage. The plan has only the total that a partition frees. If that is less than the
    /// size of its files, it is credited to the last stages.
    fn stage_sizes(&self) -> Vec<StageSize> {
        let Some(mut left) = deletion(self.plan).map(|deletion| deletion.freed) else {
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
            let inline: u64 = files.iter().filter(|size| **size <= MAX_INLINE).sum();
            let promised = allocated.min(left).saturating_sub(inline);
            left = left.saturating_sub(allocated);
            let needs_space = stage.iter().any(|(_, step)| matches!(step.action, StepAction::Write { .. }));
            StageSize { allocated, promised, needs_space }
        });
        sizes.collect()
    }
}

/// Measures the space that a cleanup really frees on one volume.
pub(super) struct SpaceMeter {
    path: PathBuf,
    releases_late: bool,
    /// The free bytes before the job (`first`), before the deletions that `confirm` has not checked yet (`mark`), and
    /// at the last reading (`last`).
    first: u64,
    mark: u64,
    last: u64,
    /// The bytes that all deletions should have freed, and the part of those since the mark.
    promised: u64,
    due: u64,
    /// How many pieces in a row have shown no gain, as when another program is writing, and what they should have
    /// freed.
    doubts: u32,
    doubted_bytes: u64,
}

impl SpaceMeter {
    /// Takes the first reading. Returns `None` if the volume reports no size, or gets the backup too.
    pub(super) fn start(path: &Path, quarantine: Option<&Path>) -> Option<Self> {
        let volume = Volume::of(path).ok()?;
        let backup_pool = quarantine.and_then(|dir| dir.ancestors().find_map(pool_of));
        let free = free_bytes(path)?;
        if backup_pool == Some(volume.pool()) {
            return None;
        }
        Some(Self {
            path: path.to_owned(),
            releases_late: volume.is_network() || matches!(volume.fs_type.as_str(), "btrfs" | "zfs" | "bcachefs"),
            first: free,
            mark: free,
            last: free,
            promised: 0,
            due: 0,
            doubts: 0,
            doubted_bytes: 0,
        })
    }

    /// Notes that the next deletions should free `bytes`.
    pub(super) fn promise(&mut self, bytes: u64) {
        if self.due == 0 && bytes > 0 {
            self.mark = free_bytes(&self.path).unwrap_or(self.last);
        }
        self.due += bytes;
        self.promised += bytes;
    }

    /// Fails if the free space stood still despite the deletions. If it fell, another program is writing, and one
    /// reading proves nothing. If the remaining deletions lose records (`loses_records`), several such readings in a
    /// row fail too.
    pub(super) fn confirm(&mut self, shared: &ApplyShared<'_>, loses_records: bool) -> Result<(), ApplyFailure> {
        if self.due < self.resolution() {
            return Ok(());
        }
        let due = std::mem::take(&mut self.due);
        self.doubts += 1;
        self.doubted_bytes += due;
        let needs_gain = loses_records && self.doubts >= MAX_DOUBTS && self.doubted_bytes >= MAX_DOUBTED_BYTES;
        let floor = if needs_gain { 0 } else { self.mark.saturating_sub(due / 4) };
        // A compressed file frees only a fraction of its size.
        let unchanged = floor..self.mark + due / 16;
        if !self.stays(shared, |free| unchanged.contains(&free))? {
            if self.last >= unchanged.end {
                (self.doubts, self.doubted_bytes) = (0, 0);
            }
            return Ok(());
        }
        shared.context.stalled.store(true, Ordering::Relaxed);
        Err(ApplyFailure::Failed(format!(
            "the job stopped, because deleting {} freed only {} on the volume of {}. A snapshot, a hard link or an open \
             file keeps the space in use",
            size_text(due),
            size_text(self.last.saturating_sub(self.mark)),
            self.path.display()
        )))
    }

    /// Waits for the promised space, as long as the file system may need to release it.
    pub(super) fn settle(&mut self, shared: &ApplyShared<'_>) -> Result<(), ApplyFailure> {
        let enough = self.first + self.promised - self.promised / 10;
        if self.promised >= self.resolution() {
            self.stays(shared, |free| free < enough)?;
        }
        Ok(())
    }

    /// Returns the smallest gain that a reading shows. A deletion makes btrfs and ZFS copy their metadata.
    fn resolution(&self) -> u64 {
        if self.releases_late { 4 * MIN_MEASURED } else { MIN_MEASURED }
    }

    /// Returns by how much the free space has grown since the first reading.
    pub(super) fn gain(&self) -> u64 {
        free_bytes(&self.path).unwrap_or(self.last).saturating_sub(self.first)
    }

    /// Checks whether every reading of the free space matches until the release time is over.
    fn stays(&mut self, shared: &ApplyShared<'_>, matches: impl Fn(u64) -> bool) -> Result<bool, ApplyFailure> {
        let timeout = if self.releases_late { LATE_RELEASE_TIME } else { RELEASE_TIME };
        let start = Instant::now();
        while let Some(free) = free_bytes(&self.path) {
            self.last = free;
            if !matches(free) || shared.context.is_cancelled() {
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
    (space.total > 0).then_some(space.free_root)
}
