//! Runs log compaction offline for a cleanup (a plan that frees disk space), after all its deletions.
//!
//! The segments are replaced from the oldest to the newest, so that a kill leaves a log which Kafka's cleaner could
//! have left. The keys are read again under the lock, so a resumed job needs no record of its progress.
//!
//! A [`SegmentSwap`] replaces one segment by its *survivors*, the records that compaction keeps, on a volume that may
//! have no free byte. An empty offset index fits any segment, and an old time index fits the survivors. So the offset
//! index is emptied first, the `.log` changes next, and the new indexes come last. The `.log` changes in one of these
//! ways:
//!
//! - Without survivors, it is truncated. Its time index is emptied before, because it would name missing offsets.
//! - If the survivors fit beside it, they are written to a `.cleaned` file, which Kafka deletes at startup, and
//!   renamed.
//! - Otherwise they are staged in the state dir, on another disk, and copied over the old records. Meanwhile the offset
//!   index is renamed to the *guard*, a name that keeps Kafka from starting. A rename needs no free block or inode.
//! - With space in neither place, a segment of only obsolete records is truncated. One of them is kept so that searches
//!   by time still find the segment, and waits in memory meanwhile.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;

use siphasher::sip128::SipHasher13;

use super::cleanup::SpaceMeter;
use super::partition::ApplyShared;
use super::run::ApplyJob;
use super::space::existing_ancestor;
use super::stamps::{StampError, stale_file_error};
use super::{ApplyFailure, stop_if_requested};
use crate::disk::{
    CopyRange, DiskAction, DiskError, Ownership, ReadOptions, Storage, Volume, VolumeSpace, append_to_file, if_exists,
    pool_id_of,
};
use crate::engine::audit::PartitionAudit;
use crate::engine::backup::quarantine::with_suffix;
use crate::engine::compaction::{
    CompactedSegment, CompactionError, CompactionReader, CompactionSurvey, PieceWriter, ReadBounds, ReadGoal,
    verify_and_index,
};
use crate::engine::planning::log_target::TEMP_SUFFIX;
use crate::engine::read::dir_facts::read_whole;
use crate::engine::{LogState, Phase};
use crate::format::file_name::{
    CLEANED_SUFFIX, FileKind, META_PROPERTIES, PartitionFile, leading_offset, segment_file_name,
};
use crate::format::meta_properties::MetaProperties;
use crate::format::quantity::size_text;
use crate::log::SegmentLimits;
use crate::plan::cleanup::{CompactionNeed, SegmentRewrite, guard_name, guarded_segment};
use crate::plan::{PartitionPlan, RecoveryPlan, Step, StepAction, Verdict};
use crate::terms::{CommandLine, Offset, limits};

/// The folder of the staged segments in the state dir.
const STAGING_FOLDER: &str = "compaction";
/// A staged segment leaves this many bytes for the job's journal and the audit log.
const STATE_DIR_RESERVE: u64 = 1 << 20;

impl From<CompactionError> for ApplyFailure {
    fn from(error: CompactionError) -> Self {
        match error {
            CompactionError::Disk(error) => error.into(),
            CompactionError::Cancelled => Self::Stopped,
            error => Self::Failed(error.to_string()),
        }
    }
}

pub(super) struct Compactions<'a> {
    logs: Vec<PartitionCompaction<'a>>,
    /// Measures the freed space for each pool, which is a group of volumes that share their free space.
    meters: BTreeMap<Option<u64>, Option<SpaceMeter>>,
}

struct PartitionCompaction<'a> {
    dir_index: usize,
    log_dir: &'a Path,
    plan: &'a PartitionPlan,
    dir: PathBuf,
    audit: PartitionAudit<'a>,
}

impl<'a> Compactions<'a> {
    pub(super) fn from_plan(plan: &'a RecoveryPlan) -> Self {
        let logs = plan.compactions().into_iter().filter_map(|(dir_index, log)| {
            let log_dir = &plan.log_dirs.get(dir_index)?.path;
            let dir = log_dir.join(&log.dir_name);
            Some(PartitionCompaction { dir_index, log_dir, plan: log, dir, audit: PartitionAudit::new(log_dir, log) })
        });
        Self { logs: logs.collect(), meters: BTreeMap::new() }
    }

    pub(super) fn step_count(&self) -> u64 {
        self.logs.iter().map(|log| log.plan.steps.len() as u64).sum()
    }

    /// Returns the bytes that the volumes have gained; `None` if one of them cannot be measured.
    pub(super) fn freed_bytes(&self) -> Option<u64> {
        self.meters.values().map(|meter| meter.as_ref().map(SpaceMeter::gained_bytes)).sum()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.logs.is_empty()
    }

    /// Compacts all partitions, and audits what was done even after a failure.
    pub(super) fn apply(&mut self, job: &ApplyJob<'a>) -> Result<(), ApplyFailure> {
        let applied = self.apply_all(job);
        for log in self.logs.iter().filter(|log| !log.audit.is_empty()) {
            job.audit.record_partition(&log.audit)?;
        }
        applied
    }

    fn apply_all(&mut self, job: &ApplyJob<'a>) -> Result<(), ApplyFailure> {
        let shared = &job.shared;
        for log in &mut self.logs {
            self.meters.entry(pool_id_of(&log.dir)).or_insert_with(|| SpaceMeter::start(&log.dir, None));
            if let Some(counters) = shared.context.dir_counters(log.dir_index) {
                counters.bytes_total.fetch_add(log.bytes_to_read(), Ordering::Relaxed);
            }
            log.prepare(job)?;
        }
        for log in &mut self.logs {
            shared.emit_partition_state(log.dir_index, log.plan, LogState::Applying);
            log.compact(job, self.meters.get_mut(&pool_id_of(&log.dir)).and_then(Option::as_mut))?;
            shared.emit_partition_state(log.dir_index, log.plan, LogState::Done);
        }
        self.meters.values_mut().flatten().try_for_each(|meter| meter.wait_for_release(shared))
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
        for step in self.plan.steps.iter().filter(|step| SegmentRewrite::from_step(step).is_none()) {
            if is_removal(step) {
                if_exists(storage.remove(&self.dir.join(&step.file)))?;
            }
            self.record_step(&job.shared, step);
        }
        Ok(())
    }

    /// Reads the partition's keys, then replaces each planned segment, oldest first. It fails before any replacement if
    /// a segment that the plan does not name would lose records.
    fn compact(&mut self, job: &ApplyJob<'a>, mut meter: Option<&mut SpaceMeter>) -> Result<(), ApplyFailure> {
        let Some(end_offset) = self.plan.compaction_end() else { return Ok(()) };
        let ApplyShared { storage, context, .. } = job.shared;
        let dir = self.dir.clone();
        // `false` means that the read need not leave the page cache as it found it.
        let options = ReadOptions::unlimited(false);
        let reader = CompactionReader { storage, dir: &dir, options, is_wanted: &|| !context.is_cancelled() };
        let counter = context.dir_counters(self.dir_index).map_or(options.counter, |counters| &counters.bytes_done);
        let counting_reader = CompactionReader { options: ReadOptions { counter, ..options }, ..reader };
        context.enter_phase(Phase::Scanning);
        let bounds = ReadBounds { end_offset, ..ReadBounds::WHOLE_LOG };
        let survey = CompactionSurvey::for_compaction(&counting_reader, bounds, ReadGoal::EVERYTHING)?;
        context.enter_phase(Phase::Applying);
        let steps = self.plan.steps.iter();
        let mut steps = steps.filter_map(|step| Some((SegmentRewrite::from_step(step)?, step))).peekable();
        let mut replacements = Vec::new();
        for segment in &survey.segments {
            match steps.next_if(|(rewrite, _)| rewrite.base_offset == segment.file.base_offset) {
                Some((rewrite, step)) => replacements.push((segment, rewrite, step)),
                None if survey.removed_count_in(segment) > 0 => {
                    return Err(unplanned_records_error(&segment.file.path));
                }
                None => {}
            }
            // After a crash, the records that replace older ones may be only in the page cache.
            storage.sync_file(&segment.file.path)?;
        }
        storage.sync_dir(&dir)?;
        for (segment, rewrite, step) in replacements {
            stop_if_requested(context)?;
            let swap = SegmentSwap { storage, dir: &dir, base_offset: rewrite.base_offset, state_dir: job.state_dir };
            let limits = self.plan.config.limits();
            let is_already_compacted = survey.removed_count_in(segment) == 0;
            if is_already_compacted {
                // An interrupted run has replaced the segment, and perhaps not its indexes.
                // Without a writer (`None`), `compact_segment` only computes the length and the indexes.
                swap.write_indexes(&survey.compact_segment(&reader, segment, limits, None)?)?;
            } else {
                if let Some(meter) = &mut meter {
                    meter.expect_gain(segment.file.allocated_bytes.saturating_sub(rewrite.new_allocated()));
                }
                // `replace` empties the segment for a length of 0, so a segment with survivors gets at least 1.
                let new_len = if survey.becomes_empty(segment) { 0 } else { rewrite.new_len.max(1) };
                let is_disposable = survey.is_disposable(segment);
                swap.replace(new_len, is_disposable, &|write| {
                    survey.compact_segment(&reader, segment, limits, Some(write))
                })?;
            }
            self.record_step(&job.shared, step);
            if let Some(meter) = &mut meter {
                // `false` means that the rest of the compaction loses no records.
                meter.check_gain(&job.shared, false)?;
            }
        }
        Ok(())
    }

    fn record_step(&mut self, shared: &ApplyShared<'_>, step: &'a Step) {
        tracing::debug!(target: "engine", dir = ?self.plan.dir_name, file = ?step.file, "Applied a step");
        self.audit.add_step(step, None, None);
        shared.emit_step(self.log_dir, self.plan, step);
    }
}

fn unplanned_records_error(path: &Path) -> ApplyFailure {
    ApplyFailure::Failed(format!("{} has other records than when the plan was made. Create a new plan", path.display()))
}

/// Checks that only an interrupted run of `plan` has changed the partition in `dir`. Such a run adds no byte to a
/// segment, and leaves the other files as they are, apart from the indexes and the stale files.
pub(super) fn check_resumed_compaction(
    storage: &dyn Storage,
    dir: &Path,
    plan: &PartitionPlan,
) -> Result<(), StampError> {
    let listed = storage.list(dir)?;
    let rewrites: BTreeMap<_, _> = plan.rewrites().into_iter().map(|rewrite| (rewrite.base_offset, rewrite)).collect();
    let is_guarded = |base_offset| listed.iter().any(|file| guarded_segment(&file.name) == Some(base_offset));
    let may_change = |name: &str| match PartitionFile::parse(name) {
        PartitionFile::Segment { kind: FileKind::Index | FileKind::TimeIndex, .. }
        | PartitionFile::Cleaned { .. }
        | PartitionFile::Deleted => true,
        _ => guarded_segment(name).is_some() || plan.steps.iter().any(|step| step.file == name && is_removal(step)),
    };
    let mut stamps: BTreeMap<_, _> = plan.stamps.iter().map(|stamp| (stamp.name.as_str(), stamp)).collect();
    for file in listed.iter().filter(|file| !may_change(&file.name)) {
        let stamp =
            stamps.remove(file.name.as_str()).ok_or_else(|| stale_file_error(dir, &file.name, "was created"))?;
        let base_offset = if PartitionFile::parse(&file.name).is_log() { leading_offset(&file.name) } else { None };
        let is_rewritten = base_offset.is_some_and(|base_offset| {
            // A plan without an end only finishes an interrupted job.
            let is_planned = plan.compaction_end().is_none() || rewrites.contains_key(&base_offset);
            // A replaced segment keeps its modification time, unless the run ended just after it had emptied it.
            let looks_replaced = file.stat.mtime_ns == stamp.mtime_ns || file.stat.len == 0;
            is_guarded(base_offset) || (is_planned && looks_replaced)
        });
        if !is_rewritten && (stamp.len != file.stat.len || stamp.mtime_ns != file.stat.mtime_ns) {
            return Err(stale_file_error(dir, &file.name, "was modified"));
        }
    }
    match stamps.into_keys().find(|name| !may_change(name)) {
        Some(name) => Err(stale_file_error(dir, name, "was deleted")),
        None => Ok(()),
    }
}

fn is_removal(step: &Step) -> bool {
    matches!(step.action, StepAction::Remove { .. })
}

/// Checks that each compaction has room for its first survivors, on its own volume or in the state dir.
pub(super) fn check_compaction_space(plan: &RecoveryPlan, state_dir: &Path) -> Result<(), String> {
    let freed = |log: &PartitionPlan| match &log.verdict {
        Verdict::Delete(deletion) => deletion.freed,
        Verdict::Move(relocation) => relocation.freed,
        _ => 0,
    };
    let compactions = plan.compactions();
    if compactions.is_empty() {
        return Ok(());
    }
    let compaction_gain = |log: &PartitionPlan| {
        let rewrites = log.rewrites().into_iter();
        rewrites.map(|rewrite| rewrite.allocated.saturating_sub(rewrite.new_allocated())).sum::<u64>().min(freed(log))
    };
    // For each pool, this is the space that is freed before the next compaction starts.
    let mut gained_by_pool: BTreeMap<Option<u64>, u64> = BTreeMap::new();
    for dir in &plan.log_dirs {
        let deleted =
            dir.partitions.iter().map(|log| freed(log) - if log.is_compaction() { compaction_gain(log) } else { 0 });
        *gained_by_pool.entry(pool_id_of(&dir.path)).or_default() += deleted.sum::<u64>();
    }
    for (dir, log) in compactions.into_iter().filter_map(|(at, log)| Some((plan.log_dirs.get(at)?, log))) {
        let need = CompactionNeed::for_rewrites(&log.rewrites());
        let gained = gained_by_pool.entry(pool_id_of(&dir.path)).or_default();
        let free = VolumeSpace::of(&dir.path).map_err(|error| error.message())?.free + *gained;
        if need.on_own_volume > free && need.on_other_volume > staging_space(state_dir, &dir.path) {
            return Err(format!(
                "compacting {} needs {} more on the volume of {}, or a state dir with {} free on another disk, \
                 outside memory and a pod's ephemeral storage: choose one with --state-dir DIR",
                log.dir_name,
                size_text(need.on_own_volume - free),
                dir.path.display(),
                size_text(need.on_other_volume)
            ));
        }
        *gained += compaction_gain(log);
    }
    Ok(())
}

/// Passes the survivors of a segment to a writer.
type SurvivorSource<'a> = dyn Fn(&mut PieceWriter<'_>) -> Result<CompactedSegment, CompactionError> + 'a;

/// Returns the bytes that can be staged in `state_dir` for a partition on the volume of `dir`. Memory and a pod's
/// ephemeral storage do not count, because the staged records have no other copy.
pub(crate) fn staging_space(state_dir: &Path, dir: &Path) -> u64 {
    let existing_dir = existing_ancestor(&std::path::absolute(state_dir).unwrap_or_default());
    let is_persistent = Volume::of(&existing_dir).is_ok_and(|volume| !volume.is_memory() && !volume.is_pod_storage());
    if !is_persistent || pool_id_of(&existing_dir) == pool_id_of(dir) {
        return 0;
    }
    VolumeSpace::of(&existing_dir).map_or(0, |space| space.free.saturating_sub(STATE_DIR_RESERVE))
}

/// Replaces the segment with `base_offset` in the partition directory `dir`.
struct SegmentSwap<'a> {
    storage: &'a dyn Storage,
    dir: &'a Path,
    base_offset: Offset,
    state_dir: &'a Path,
}

impl SegmentSwap<'_> {
    /// Replaces the segment by survivors of about `len` bytes. It keeps its owner and its modification time.
    /// `is_disposable` means that emptying the segment would lose no key, transaction marker or producer state.
    fn replace(&self, len: u64, is_disposable: bool, source: &SurvivorSource<'_>) -> Result<(), ApplyFailure> {
        let log = self.path(FileKind::Log);
        let mtime_ns = self.storage.stat(&log)?.mtime_ns;
        for kind in [FileKind::Log, FileKind::Index, FileKind::TimeIndex] {
            check_unshared(&self.path(kind))?;
        }
        let has_index = self.exists(&self.path(FileKind::Index));
        let survivors = if len == 0 {
            self.truncate(mtime_ns)?;
            CompactedSegment::default()
        } else if let Some(survivors) = self.replace_beside(len, mtime_ns, source)? {
            survivors
        } else if is_disposable && staging_space(self.state_dir, self.dir) < len {
            self.replace_through_memory(len, mtime_ns, source)?
        } else {
            self.replace_through_state_dir(len, mtime_ns, source)?
        };
        if !has_index {
            // A segment that had no offset index gets none. Only its absence makes Kafka rebuild the transaction index,
            // which may be missing as well.
            return Ok(self.remove_if_exists(&self.path(FileKind::Index))?);
        }
        Ok(self.write_indexes(&survivors)?)
    }

    fn truncate(&self, mtime_ns: i64) -> Result<(), DiskError> {
        let log = self.path(FileKind::Log);
        self.empty_index(FileKind::Index)?;
        self.empty_index(FileKind::TimeIndex)?;
        self.storage.set_len(&log, 0)?;
        self.storage.set_mtime(&log, mtime_ns)?;
        self.storage.sync_file(&log)
    }

    /// Holds the survivors in memory, truncates the segment to free its space, and writes them back. The segment stays
    /// empty if they still do not fit.
    fn replace_through_memory(
        &self,
        len: u64,
        mtime_ns: i64,
        source: &SurvivorSource<'_>,
    ) -> Result<CompactedSegment, ApplyFailure> {
        let mut bytes = Vec::new();
        let survivors = source(&mut |piece| {
            bytes.extend_from_slice(piece);
            Ok(())
        })?;
        self.truncate(mtime_ns)?;
        let written = self.replace_beside(len, mtime_ns, &|write| {
            write(&bytes)?;
            Ok(survivors.clone())
        })?;
        Ok(written.unwrap_or_default())
    }

    /// Writes the survivors to a `.cleaned` file and renames it. Returns `None`, with no change, if they do not fit.
    fn replace_beside(
        &self,
        len: u64,
        mtime_ns: i64,
        source: &SurvivorSource<'_>,
    ) -> Result<Option<CompactedSegment>, ApplyFailure> {
        let log = self.path(FileKind::Log);
        let temp = with_suffix(&log, CLEANED_SUFFIX);
        self.remove_if_exists(&temp)?;
        let space = VolumeSpace::of(self.dir)?;
        if space.total > 0 && space.free < len {
            return Ok(None);
        }
        let survivors = match self.write_survivors(&temp, &self.owner(&log)?, mtime_ns, source) {
            Err(CompactionError::Disk(error)) if error.is_out_of_space() => return Ok(None),
            written => written?,
        };
        self.empty_index(FileKind::Index)?;
        self.storage.rename(&temp, &log)?;
        self.storage.sync_dir(self.dir)?;
        Ok(Some(survivors))
    }

    /// Stages the survivors in the state dir, and copies them over the segment. The guard keeps Kafka from starting on
    /// the half-overwritten file.
    fn replace_through_state_dir(
        &self,
        len: u64,
        mtime_ns: i64,
        source: &SurvivorSource<'_>,
    ) -> Result<CompactedSegment, ApplyFailure> {
        if staging_space(self.state_dir, self.dir) < len {
            return Err(ApplyFailure::Failed(format!(
                "the records that stay in {} need {}, on its volume or in a state dir on another disk (--state-dir DIR)",
                self.path(FileKind::Log).display(),
                size_text(len)
            )));
        }
        let staged = self.staged_path()?;
        let temp = with_suffix(&staged, TEMP_SUFFIX);
        let folder = self.state_dir.join(STAGING_FOLDER);
        self.storage.create_dir(&folder)?;
        let owner = Ownership { mode: 0o600, attributes: Vec::new(), ..self.owner(&folder)? };
        let survivors = self.write_survivors(&temp, &owner, mtime_ns, source)?;
        self.storage.rename(&temp, &staged)?;
        // The folder and the state dir may be new as well.
        self.storage.sync_volume(&folder)?;
        self.empty_index(FileKind::Index)?;
        self.set_guard()?;
        self.copy_back(&staged)?;
        Ok(survivors)
    }

    /// Brings the records of a guarded segment back from the state dir.
    fn finish_interrupted(&self, limits: SegmentLimits) -> Result<(), ApplyFailure> {
        let staged = self.staged_path()?;
        if !self.exists(&staged) {
            return Err(ApplyFailure::Failed(format!(
                "the records of {} are not in this state dir, which has no {}. Use the --state-dir of the interrupted \
                 job. Only if that is lost, delete {}, and find out with {} which records are missing",
                self.path(FileKind::Log).display(),
                staged.display(),
                self.guard_path().display(),
                CommandLine::verify()
            )));
        }
        let survivors = verify_and_index(self.storage, &staged, self.base_offset, limits)?;
        self.copy_back(&staged)?;
        Ok(self.write_indexes(&survivors)?)
    }

    /// Renames the offset index to the guard, or creates an empty guard. Kafka does not start while that file exists.
    fn set_guard(&self) -> Result<(), DiskError> {
        let index = self.path(FileKind::Index);
        let guard = self.guard_path();
        let set = || {
            if self.exists(&index) {
                return self.storage.rename(&index, &guard);
            }
            self.storage.write_file(&guard, &[], &self.owner(&self.path(FileKind::Log))?)
        };
        match set() {
            // The directory needs a free entry. Kafka loads a segment without a time index.
            Err(error) if error.is_out_of_space() => {
                self.remove_if_exists(&self.path(FileKind::TimeIndex))?;
                set()?;
            }
            other => other?,
        }
        self.storage.sync_dir(self.dir)
    }

    /// Overwrites the guarded segment with `staged`, and removes the guard and that file.
    fn copy_back(&self, staged: &Path) -> Result<(), DiskError> {
        let log = self.path(FileKind::Log);
        let stat = self.storage.stat(staged)?;
        let copy = || {
            self.storage.copy_into(staged, CopyRange { from: 0, len: stat.len, to: 0 }, &log)?;
            self.storage.set_len(&log, stat.len)?;
            self.storage.set_mtime(&log, stat.mtime_ns)?;
            self.storage.sync_file(&log)
        };
        match copy() {
            // A copy-on-write file system needs new blocks even to overwrite a file.
            Err(error) if error.is_out_of_space() => {
                self.storage.set_len(&log, 0)?;
                self.storage.sync_volume(self.dir)?;
                copy()?;
            }
            other => other?,
        }
        self.storage.rename(&self.guard_path(), &self.path(FileKind::Index))?;
        self.storage.sync_dir(self.dir)?;
        self.storage.remove(staged)
    }

    /// Writes the survivors to the new file `path`, and syncs it. After an error there is no such file.
    fn write_survivors(
        &self,
        path: &Path,
        owner: &Ownership,
        mtime_ns: i64,
        source: &SurvivorSource<'_>,
    ) -> Result<CompactedSegment, CompactionError> {
        let write = || {
            let mut is_created = false;
            let survivors = source(&mut |piece| {
                if is_created {
                    return append_to_file(path, piece);
                }
                is_created = true;
                self.storage.write_file(path, piece, owner)
            })?;
            self.storage.set_mtime(path, mtime_ns)?;
            self.storage.sync_file(path)?;
            Ok(survivors)
        };
        write().inspect_err(|_| drop(self.remove_if_exists(path)))
    }

    fn empty_index(&self, kind: FileKind) -> Result<(), DiskError> {
        let index = self.path(kind);
        if !self.exists(&index) {
            return Ok(());
        }
        self.storage.set_len(&index, 0)?;
        self.storage.sync_file(&index)
    }

    /// Writes the indexes of the new segment, unless it has no offset index.
    fn write_indexes(&self, survivors: &CompactedSegment) -> Result<(), DiskError> {
        if !self.exists(&self.path(FileKind::Index)) {
            return Ok(());
        }
        for (kind, bytes) in [(FileKind::TimeIndex, &survivors.time_index), (FileKind::Index, &survivors.index)] {
            let path = self.path(kind);
            if bytes.is_empty() && self.storage.stat(&path).is_ok_and(|stat| stat.len == 0) {
                continue;
            }
            let temp = with_suffix(&path, CLEANED_SUFFIX);
            let owner = self.owner(&path).or_else(|_| self.owner(&self.path(FileKind::Log)))?;
            let written = self.storage.write_file(&temp, bytes, &owner).and_then(|()| self.storage.sync_file(&temp));
            match written.and_then(|()| self.storage.rename(&temp, &path)) {
                Err(error) if error.is_out_of_space() => {
                    tracing::warn!(target: "engine", ?path, "There is no room for a new index. Kafka works without it");
                    self.remove_if_exists(&temp)?;
                }
                other => other?,
            }
        }
        self.storage.sync_dir(self.dir)
    }

    fn path(&self, kind: FileKind) -> PathBuf {
        self.dir.join(segment_file_name(self.base_offset, kind))
    }

    fn guard_path(&self) -> PathBuf {
        self.dir.join(guard_name(self.base_offset))
    }

    /// Returns where the survivors are staged. The name depends on the broker and the partition, because two brokers
    /// can share a state dir. It does not depend on the path or the inode, which change when the log dir is copied.
    fn staged_path(&self) -> Result<PathBuf, DiskError> {
        let path = self.dir.with_file_name(META_PROPERTIES);
        let bytes = if_exists(read_whole(self.storage, &path, limits::PROPERTIES_FILE.bytes()))?;
        let meta = bytes.and_then(|bytes| MetaProperties::parse(&bytes).ok());
        let (cluster, node) = meta.map_or_default(|meta| (meta.cluster_id, meta.node_id));
        let partition = self.dir.file_name().unwrap_or_default().display();
        let identity = format!("{}/{}/{partition}", cluster.unwrap_or_default(), node.unwrap_or(-1));
        let hash = SipHasher13::new().hash(identity.as_bytes()).as_u128();
        let name = format!("{hash:032x}-{}", segment_file_name(self.base_offset, FileKind::Log));
        Ok(self.state_dir.join(STAGING_FOLDER).join(name))
    }

    fn owner(&self, path: &Path) -> Result<Ownership, DiskError> {
        self.storage.stat(path)?;
        Ownership::of(path).map_err(DiskError::of(DiskAction::Stat, path))
    }

    fn exists(&self, path: &Path) -> bool {
        !self.storage.stat(path).is_err_and(|error| error.is_not_found())
    }

    fn remove_if_exists(&self, path: &Path) -> Result<(), DiskError> {
        if self.exists(path) { self.storage.remove(path) } else { Ok(()) }
    }
}

/// Refuses to change a file that another name leads to, which may be that of a backup.
fn check_unshared(path: &Path) -> Result<(), ApplyFailure> {
    match path.symlink_metadata() {
        Ok(file) if !file.is_file() || file.nlink() > 1 => Err(ApplyFailure::Failed(format!(
            "{} is a link or has another hard link, so compacting it would change another file",
            path.display()
        ))),
        _ => Ok(()),
    }
}
