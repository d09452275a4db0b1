//! Applies a cleanup piece by piece: back up, delete, measure.
//!
//! A piece is the next stage of some partitions, least loss first. The first piece is small, so that space is free soon,
//! and so that little is lost if no space comes back. Each later piece is twice as large.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt as _;

use super::apply_log::PartitionApply;
use super::checks::CheckedPlan;
use super::log_failure::ApplyFailure;
use super::meter::{MIN_MEASURED, SpaceMeter};
use super::run::{ApplyJob, LogSlot, lock};
use crate::disk::pool_of;
use crate::plan::cleanup::Deletion;
use crate::plan::{PartitionPlan, Step, StepAction, Verdict};
use crate::terms::Order;

/// With a backup, a piece ends once it has this many bytes.
const MAX_COPIED: u64 = 1 << 30;
/// A file system may keep a file of this size in its metadata, so that the deletion frees no block.
const MAX_INLINE: u64 = 4096;

/// The unfinished partitions of a cleanup, and a meter for each volume by its pool.
pub(super) struct Pieces<'s, 'a> {
    waiting: Vec<Waiting<'s, 'a>>,
    meters: BTreeMap<u64, Option<SpaceMeter>>,
}

struct Waiting<'s, 'a> {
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

impl<'s, 'a> Pieces<'s, 'a> {
    /// Sizes the stages, and takes the first reading of each volume.
    pub(super) fn new(job: &ApplyJob<'a>, slots: &'s [LogSlot<'a>]) -> Self {
        let quarantine = job.shared.quarantine.root;
        let mut waiting = Vec::new();
        let mut meters = BTreeMap::new();
        for slot in slots {
            let mut log = lock(&slot.2);
            let of_log_dir = pool_of(log.log_dir).unwrap_or_default();
            let pool = pool_of(&log.dir).unwrap_or(of_log_dir);
            let path = if pool == of_log_dir { log.log_dir } else { log.dir.as_path() };
            meters.entry(pool).or_insert_with(|| SpaceMeter::start(path, quarantine));
            if deletion(slot.1).is_some() {
                log.split_stages(if quarantine.is_some() { usize::MAX } else { 1 });
            }
            let stages = log.stage_sizes();
            waiting.push(Waiting { slot, pool, stages });
        }
        waiting.order_by_key(|log| deletion(log.slot.1).map(|deletion| deletion.cost));
        Self { waiting, meters }
    }

    /// Applies all stages, unless a piece frees no space.
    pub(super) fn apply(&mut self, job: &ApplyJob<'a>, ready: &CheckedPlan) -> Result<(), ApplyFailure> {
        let shared = &job.shared;
        let has_backup = shared.quarantine.root.is_some();
        let mut limit = MIN_MEASURED;
        while !self.waiting.is_empty() {
            let needs_space = |log: &Waiting<'_, '_>| log.stages.last().is_some_and(|stage| stage.needs_space);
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
            job.in_parallel(&slots, ready, |_, log, _| log.back_up_stage(shared))?;
            if has_backup {
                job.sync(ready)?;
                shared.journal.sync()?;
            }
            for (pool, promised) in promises {
                if let Some(Some(meter)) = self.meters.get_mut(&pool) {
                    meter.promise(promised);
                }
            }
            job.run_stage(&slots, ready)?;
            job.sync(ready)?;
            self.waiting.retain(|log| !lock(&log.slot.2).is_done());
            let loses_records =
                self.waiting.iter().filter_map(|log| deletion(log.slot.1)).any(|deletion| deletion.lost_bytes > 0);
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

fn deletion(plan: &PartitionPlan) -> Option<&Deletion> {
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

    /// The plan has only the total that a partition frees. Where that is less than its files, the last stages get it.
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
