//! Compacts the partitions of a cleanup, after its deletions have made what room they can.
//!
//! The segments are replaced from the oldest to the newest, so that a kill leaves a log which Kafka's cleaner could have
//! left. The keys are read again under the lock, so a resumed job needs no record of its progress.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;

use super::apply_log::ApplyShared;
use super::log_failure::ApplyFailure;
use super::meter::SpaceMeter;
use super::run::ApplyJob;
use super::segment_swap::{SegmentSwap, staging_room};
use super::stamps::{StampError, changed};
use crate::disk::{ReadOptions, Storage, VolumeSpace, pool_of};
use crate::engine::audit::job_audit::PartitionAudit;
use crate::engine::compaction::{CompactionError, LogReader, ReadBounds, ReadGoal, Survey};
use crate::engine::{JobEvent, LogState, Phase};
use crate::format::file_name::{FileKind, PartitionFile, leading_offset};
use crate::format::quantity::size_text;
use crate::plan::cleanup::{CompactionNeed, SegmentRewrite, guarded_segment};
use crate::plan::{LogDirPlan, PartitionPlan, RecoveryPlan, Step, StepAction, Verdict};

impl From<CompactionError> for ApplyFailure {
    fn from(error: CompactionError) -> Self {
        match error {
            CompactionError::Disk(error) => error.into(),
            CompactionError::Cancelled => Self::Stopped,
            error => Self::Failed(error.to_string()),
        }
    }
}

/// The compactions of one job.
pub(super) struct Compactions<'a> {
    logs: Vec<PartitionCompaction<'a>>,
    /// A meter for each volume, by its pool.
    meters: BTreeMap<Option<u64>, Option<SpaceMeter>>,
}

struct PartitionCompaction<'a> {
    dir_index: usize,
    log_dir: &'a LogDirPlan,
    plan: &'a PartitionPlan,
    dir: PathBuf,
    audit: PartitionAudit<'a>,
}

impl<'a> Compactions<'a> {
    pub(super) fn of(plan: &'a RecoveryPlan) -> Self {
        let logs = plan.compactions().into_iter().filter_map(|(dir_index, log)| {
            let log_dir = plan.log_dirs.get(dir_index)?;
            let dir = log_dir.path.join(&log.dir_name);
            Some(PartitionCompaction {
                dir_index,
                log_dir,
                plan: log,
                dir,
                audit: PartitionAudit::new(&log_dir.path, log),
            })
        });
        Self { logs: logs.collect(), meters: BTreeMap::new() }
    }

    pub(super) fn steps(&self) -> u64 {
        self.logs.iter().map(|log| log.plan.steps.len() as u64).sum()
    }

    /// Returns the bytes that the volumes have gained; `None` if one of them cannot be measured.
    pub(super) fn freed(&self) -> Option<u64> {
        self.meters.values().map(|meter| meter.as_ref().map(SpaceMeter::gain)).sum()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.logs.is_empty()
    }

    pub(super) fn apply(&mut self, job: &ApplyJob<'a>) -> Result<(), ApplyFailure> {
        let applied = self.apply_all(job);
        for log in self.logs.iter().filter(|log| !log.audit.is_empty()) {
            job.audit.log(&log.audit)?;
        }
        applied
    }

    fn apply_all(&mut self, job: &ApplyJob<'a>) -> Result<(), ApplyFailure> {
        let shared = &job.shared;
        for log in &mut self.logs {
            self.meters.entry(pool_of(&log.dir)).or_insert_with(|| SpaceMeter::start(&log.dir, None));
            if let Some(counters) = shared.context.dir(log.dir_index) {
                counters.bytes_total.fetch_add(log.bytes_to_read(), Ordering::Relaxed);
            }
            log.prepare(job)?;
        }
        for log in &mut self.logs {
            job.emit_state(log.log_dir, log.plan, LogState::Applying);
            log.compact(job, self.meters.get_mut(&pool_of(&log.dir)).and_then(Option::as_mut))?;
            job.emit_state(log.log_dir, log.plan, LogState::Done);
        }
        self.meters.values_mut().flatten().try_for_each(|meter| meter.settle(shared))
    }
}

impl<'a> PartitionCompaction<'a> {
    /// Returns the size of the segments whose keys are read.
    fn bytes_to_read(&self) -> u64 {
        let end = self.plan.compaction_end();
        self.plan.segments.iter().filter(|segment| Some(segment.base_offset) < end).map(|segment| segment.bytes).sum()
    }

    /// Brings back a segment that an interrupted job has staged, and deletes the stale files.
    fn prepare(&mut self, job: &ApplyJob<'a>) -> Result<(), ApplyFailure> {
        let storage = job.shared.storage;
        for file in storage.list(&self.dir)? {
            if let Some(base_offset) = guarded_segment(&file.name) {
                SegmentSwap { storage, dir: &self.dir, base_offset, state_dir: job.state_dir }
                    .finish_interrupted(self.plan.config.limits())?;
            }
        }
        for step in self.plan.steps.iter().filter(|step| SegmentRewrite::of_step(step).is_none()) {
            if let StepAction::Remove { .. } = step.action {
                match storage.remove(&self.dir.join(&step.file)) {
                    Err(error) if error.is_not_found() => {}
                    removed => removed?,
                }
            }
            self.record(&job.shared, step);
        }
        Ok(())
    }

    fn compact(&mut self, job: &ApplyJob<'a>, mut meter: Option<&mut SpaceMeter>) -> Result<(), ApplyFailure> {
        let Some(end) = self.plan.compaction_end() else {
            return Ok(());
        };
        let ApplyShared { storage, context, .. } = job.shared;
        let dir = self.dir.clone();
        let options = ReadOptions::unlimited(false);
        let reader = LogReader { storage, dir: &dir, options, is_wanted: &|| !context.is_cancelled() };
        let counter = context.dir(self.dir_index).map_or(options.counter, |counters| &counters.bytes_done);
        let counting = LogReader { options: ReadOptions { counter, ..options }, ..reader };
        context.enter(Phase::Scanning);
        let survey =
            Survey::for_compaction(&counting, ReadBounds { end, ..ReadBounds::WHOLE_LOG }, ReadGoal::EVERYTHING)?;
        context.enter(Phase::Applying);
        let steps = self.plan.steps.iter();
        let mut steps = steps.filter_map(|step| Some((SegmentRewrite::of_step(step)?, step))).peekable();
        let mut work = Vec::new();
        for segment in &survey.segments {
            match steps.next_if(|(rewrite, _)| rewrite.base_offset == segment.file.base_offset) {
                Some((rewrite, step)) => work.push((segment, rewrite, step)),
                None if survey.removed_from(segment) > 0 => return Err(unplanned(&segment.file.path)),
                None => {}
            }
            // After a crash, the records that replace older ones may be only in the page cache.
            storage.sync_file(&segment.file.path)?;
        }
        storage.sync_dir(&dir)?;
        for (segment, rewrite, step) in work {
            if context.is_cancelled() {
                return Err(ApplyFailure::Stopped);
            }
            let swap = SegmentSwap { storage, dir: &dir, base_offset: rewrite.base_offset, state_dir: job.state_dir };
            let limits = self.plan.config.limits();
            let is_done = survey.removed_from(segment) == 0;
            if is_done {
                // An interrupted run has replaced the segment, and perhaps not its indexes.
                swap.write_indexes(&survey.survivors(&reader, segment, limits, None)?)?;
            } else {
                if let Some(meter) = &mut meter {
                    meter.promise(segment.file.allocated.saturating_sub(rewrite.new_allocated()));
                }
                let len = if survey.is_emptied(segment) { 0 } else { rewrite.new_len.max(1) };
                let is_disposable = survey.is_disposable(segment);
                swap.replace(len, is_disposable, &|write| survey.survivors(&reader, segment, limits, Some(write)))?;
            }
            self.record(&job.shared, step);
            if let Some(meter) = &mut meter {
                meter.confirm(&job.shared, false)?;
            }
        }
        Ok(())
    }

    fn record(&mut self, shared: &ApplyShared<'_>, step: &'a Step) {
        tracing::debug!(target: "engine", dir = ?self.plan.dir_name, file = ?step.file, "Applied a step");
        self.audit.add(step, None, None);
        shared.context.count_step();
        shared.context.emit(JobEvent::Step {
            log_dir: self.log_dir.path.clone(),
            dir_name: self.plan.dir_name.clone(),
            file: step.file.clone(),
            reason: step.reason.clone(),
        });
    }
}

fn unplanned(path: &Path) -> ApplyFailure {
    ApplyFailure::Failed(format!("{} has other records than when the plan was made. Create a new plan", path.display()))
}

/// Checks that only an interrupted run of `plan` has changed the partition in `dir`. Such a run adds no byte to a
/// segment, and leaves the other files as they are, apart from the indexes and the stale files.
pub(super) fn check_resumed(storage: &dyn Storage, dir: &Path, plan: &PartitionPlan) -> Result<(), StampError> {
    let listed = storage.list(dir).map_err(StampError::Disk)?;
    let rewrites: BTreeMap<_, _> = plan.rewrites().into_iter().map(|rewrite| (rewrite.base_offset, rewrite)).collect();
    let is_guarded = |base_offset| listed.iter().any(|file| guarded_segment(&file.name) == Some(base_offset));
    let is_disposable = |name: &str| match PartitionFile::parse(name) {
        PartitionFile::Segment { kind: FileKind::Index | FileKind::TimeIndex, .. }
        | PartitionFile::Cleaned { .. }
        | PartitionFile::Deleted => true,
        _ => guarded_segment(name).is_some() || plan.steps.iter().any(|step| step.file == name && is_removal(step)),
    };
    let mut stamps: BTreeMap<_, _> = plan.stamps.iter().map(|stamp| (stamp.name.as_str(), stamp)).collect();
    for file in listed.iter().filter(|file| !is_disposable(&file.name)) {
        let stamp = stamps.remove(file.name.as_str()).ok_or_else(|| changed(dir, &file.name, "was created"))?;
        let base_offset = if PartitionFile::parse(&file.name).is_log() { leading_offset(&file.name) } else { None };
        let is_rewritten = base_offset.is_some_and(|base_offset| {
            let is_finished = plan.compaction_end().is_none() || rewrites.contains_key(&base_offset);
            is_guarded(base_offset) || is_finished && (file.stat.mtime_ns == stamp.mtime_ns || file.stat.len == 0)
        });
        if !is_rewritten && (stamp.len, stamp.mtime_ns) != (file.stat.len, file.stat.mtime_ns) {
            return Err(changed(dir, &file.name, "was modified"));
        }
    }
    match stamps.into_keys().find(|name| !is_disposable(name)) {
        Some(name) => Err(changed(dir, name, "was deleted")),
        None => Ok(()),
    }
}

fn is_removal(step: &Step) -> bool {
    matches!(step.action, StepAction::Remove { .. })
}

/// Checks that each compaction has room for its first survivors, on its own volume or in the state dir.
pub(super) fn check_room(plan: &RecoveryPlan, state_dir: &Path) -> Result<(), String> {
    let freed = |log: &PartitionPlan| match &log.verdict {
        Verdict::Delete(deletion) => deletion.freed,
        Verdict::Move(relocation) => relocation.freed,
        _ => 0,
    };
    let compactions = plan.compactions();
    if compactions.is_empty() {
        return Ok(());
    }
    let compacted = |log: &PartitionPlan| {
        let rewrites = log.rewrites().into_iter();
        rewrites.map(|rewrite| rewrite.allocated.saturating_sub(rewrite.new_allocated())).sum::<u64>().min(freed(log))
    };
    let mut gained: BTreeMap<Option<u64>, u64> = BTreeMap::new();
    for dir in &plan.log_dirs {
        let deleted =
            dir.partitions.iter().map(|log| freed(log) - if log.is_compaction() { compacted(log) } else { 0 });
        *gained.entry(pool_of(&dir.path)).or_default() += deleted.sum::<u64>();
    }
    for (dir, log) in compactions.into_iter().filter_map(|(at, log)| Some((plan.log_dirs.get(at)?, log))) {
        let need = CompactionNeed::of(&log.rewrites());
        let gained = gained.entry(pool_of(&dir.path)).or_default();
        let free = VolumeSpace::of(&dir.path).map_err(|error| error.message())?.free + *gained;
        if need.beside > free && need.staged > staging_room(state_dir, &dir.path) {
            return Err(format!(
                "compacting {} needs {} more on the volume of {}, or a state dir with {} free on another disk, \
                 outside memory and a pod's ephemeral storage: choose one with --state-dir DIR",
                log.dir_name,
                size_text(need.beside - free),
                dir.path.display(),
                size_text(need.staged)
            ));
        }
        *gained += compacted(log);
    }
    Ok(())
}
