//! Applies an evacuation, which copies the partitions of a failing log dir to other log dirs. The disk may die at any
//! moment, so the most valuable and the easiest data is read first:
//!
//! 1. What can be read at once of the metadata log, of the sole replicas, and of the other partitions.
//! 2. The ranges that were skipped after an error, page by page.
//!
//! The checks before an evacuation neither write to the source nor need more of it than its top level. A partition is
//! copied under a temporary name, and gets its own name in the target as soon as it is complete. The bytes that cannot
//! be read, the *gaps*, are listed in a *map* file beside the copy. A gap is `Skipped` if it was not tried yet,
//! `Postponed` if the disk hung or kept failing there and gets one more try, and `Bad` if reading it has failed.
//! [`crate::plan::evacuation`] describes the files.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use super::checks::{
    ApplyObstacle, check_chown, check_dir_writable, check_volume, needs_lock, real_path, with_replan_hint,
};
use super::dir_files::{replace_file, write_early_dir_files, write_final_dir_files};
use super::partition::ApplyShared;
use super::relocation::copied_bytes;
use super::resume::check_resumed_dir;
use super::stamps::{StampError, check_partition_stamps, check_top_level_stamps};
use super::{ApplyFailure, stop_if_requested};
use crate::disk::{
    CopyRange, DiskError, FileStat, LockError, LogDirListing, LogDirLock, NewOwner, Ownership, PAGE_BYTES, Storage,
    Volume, VolumeSpace, if_exists, unless_hung, watch_failing_dir,
};
use crate::engine::audit::{Audit, PartitionAudit};
use crate::engine::backup::quarantine::with_suffix;
use crate::engine::job::context::JobContext;
use crate::engine::planning::log_target::TEMP_SUFFIX;
use crate::engine::read::dir_facts::{read_whole, top_level_stamps};
use crate::engine::read::file_metadata::{list_partition_dir, stamps_of};
use crate::engine::read::gaps::read_gap_map;
use crate::engine::{JobEvent, LogState, Phase};
use crate::format::file_name::{DirName, FileKind, PartitionFile, segment_file_name};
use crate::format::quantity::{counted, size_text};
use crate::plan::evacuation::{Evacuation, GapMap, GapState, MAP_SUFFIX, can_gain_bytes, is_copy, marker_name};
use crate::plan::{FileStamp, LogDirPlan, PartitionPlan, StepAction, Verdict};
use crate::terms::{CommandLine, Order, limits};

/// The copies are made durable after this many bytes. That is the most that a kill wastes, apart from one file.
const SYNC_AFTER_BYTES: u64 = 512 << 20;
/// The copies are also made durable after this many partitions, if they are small.
const SYNC_AFTER_PARTITIONS: usize = 512;
/// The index of the source among the plan's log dirs.
const SOURCE_INDEX: usize = 0;
/// A controller reads this file from the dir of its metadata log.
const BOOTSTRAP_FILE: &str = "bootstrap.checkpoint";

/// Bytes that are copied between two checks for a stop request.
const CHUNK_BYTES: u64 = 8 << 20;
/// Bad sectors come in clusters. The first pass skips this much after an error, and doubles it after each further one.
const MIN_SKIP_BYTES: u64 = 64 << 10;
const MAX_SKIP_BYTES: u64 = 64 << 20;
/// After a hang, this many bytes count as the cause. The rest of the range is tried again.
const HUNG_BYTES: u64 = 1 << 20;
/// After this many bad bytes in a row the disk may be gone, so the rest of the range is postponed to a resumed job.
const MAX_BAD_RUN_BYTES: u64 = 1 << 20;

/// Runs an evacuation, and returns the number of partitions whose copy lacks bytes of a segment.
pub(super) fn evacuate(shared: &ApplyShared<'_>, audit: &Audit<'_>, plan: Evacuation<'_>) -> Result<u64, ApplyFailure> {
    // From here on, a read of the source that hangs fails with an error.
    watch_failing_dir(&plan.source.path);
    let spare_counter = AtomicU64::new(0);
    let counters = shared.context.dir_counters(SOURCE_INDEX);
    let mut job = EvacuationJob {
        shared,
        audit,
        plan,
        bytes_done: counters.map_or(&spare_counter, |counters| &counters.bytes_done),
        batch: Vec::new(),
        with_gaps: Vec::new(),
        unsynced_files: Vec::new(),
        unsynced_bytes: 0,
        failures: Vec::new(),
        copies_lacking_records: 0,
    };
    let mut logs: Vec<_> = plan.copies().map(|(log, _)| log).collect();
    logs.order_by_key(|log| (copy_priority(log), copied_bytes(log)));
    if let Some(counters) = counters {
        let bytes = logs.iter().map(|log| copied_bytes(log)).sum();
        counters.bytes_total.store(bytes, Ordering::Relaxed);
        counters.partitions_total.store(logs.len() as u64, Ordering::Relaxed);
    }
    shared.context.set_steps_total(logs.iter().map(|log| log.steps.len() as u64).sum());
    shared.context.enter_phase(Phase::Applying);
    job.prepare_targets()?;
    let copied = logs.chunk_by(|a, b| copy_priority(a) == copy_priority(b)).try_for_each(|group| {
        group.iter().try_for_each(|log| job.first_pass(log))?;
        job.finish_batch()
    });
    if matches!(copied, Err(ApplyFailure::Stopped)) {
        job.finish_batch()?;
    }
    copied?;
    for log in std::mem::take(&mut job.with_gaps) {
        job.second_pass(log)?;
    }
    shared.context.enter_phase(Phase::Syncing);
    job.sync_targets()?;
    job.outcome()
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum CopyPriority {
    MetadataLog,
    SoleReplica,
    Replicated,
    Stray,
}

fn copy_priority(log: &PartitionPlan) -> CopyPriority {
    match (DirName::parse(&log.dir_name), &log.verdict) {
        (name, _) if name.is_cluster_metadata() => CopyPriority::MetadataLog,
        (DirName::Stray(_), _) => CopyPriority::Stray,
        (_, Verdict::Move(relocation)) if relocation.last_copy => CopyPriority::SoleReplica,
        _ => CopyPriority::Replicated,
    }
}

struct EvacuationJob<'a> {
    shared: &'a ApplyShared<'a>,
    audit: &'a Audit<'a>,
    plan: Evacuation<'a>,
    bytes_done: &'a AtomicU64,
    /// The partitions of the first pass that `finish_batch` has not yet put in place or queued for the second pass.
    batch: Vec<StagedPartition<'a>>,
    /// The partitions that wait for the second pass.
    with_gaps: Vec<StagedPartition<'a>>,
    /// The files that may not be durable yet, as indexes into `batch` and into its files.
    unsynced_files: Vec<(usize, usize)>,
    unsynced_bytes: u64,
    /// Why partitions have no copy in place.
    failures: Vec<String>,
    /// The number of finished copies in which a segment has gaps.
    copies_lacking_records: u64,
}

impl<'a> EvacuationJob<'a> {
    /// Writes the targets' own files. Kafka ignores the checkpoint entries of a partition that is not there yet.
    fn prepare_targets(&self) -> Result<(), ApplyFailure> {
        let storage = self.shared.storage;
        let source = &self.plan.source.path;
        let targets: BTreeSet<&Path> = self.plan.copies().map(|(_, to)| to).collect();
        let owner_of = |name: &str| unless_hung(&source.join(name), |path| Ownership::of(path).ok()).flatten();
        for dir in self.plan.others {
            if dir.mends.is_empty() && !targets.contains(dir.path.as_path()) {
                continue;
            }
            // This writes `mends`, which format a new target (one without stamps). Its files get the source's modes.
            write_final_dir_files(self.shared, dir)?;
            if dir.stamps.is_empty() {
                for written in &dir.mends {
                    if let Some(owner) = owner_of(written.name()) {
                        let path = dir.path.join(written.name());
                        let owner = Ownership { mode: owner.mode, ..self.shared.owner.for_file(&dir.path, &path)? };
                        storage.set_owner(&path, &owner)?;
                    }
                }
            }
            write_early_dir_files(self.shared, dir)?;
        }
        // Each target gets a file that names the source.
        let text = format!("{}\n", source.display());
        for dir in targets {
            let name = marker_name(source);
            let owner = self.shared.owner.for_file(dir, &dir.join(&name))?;
            replace_file(storage, dir, &name, text.as_bytes(), &owner, None)?;
        }
        if let Some((_, to)) = self.plan.copies().find(|(log, _)| copy_priority(log) == CopyPriority::MetadataLog)
            && storage.stat(&to.join(BOOTSTRAP_FILE)).is_err()
            && let Ok(bytes) = read_whole(storage, &source.join(BOOTSTRAP_FILE), limits::SMALL_FILE.bytes())
            && let Some(owner) = owner_of(BOOTSTRAP_FILE)
        {
            replace_file(storage, to, BOOTSTRAP_FILE, &bytes, &owner, None)?;
        }
        Ok(())
    }

    fn copier<'r>(&'r self, file: &'r mut StagedFile<'_>) -> FileCopier<'r> {
        FileCopier {
            storage: self.shared.storage,
            context: self.shared.context,
            bytes_done: self.bytes_done,
            source: &file.source,
            copy: &file.copy,
            map: &mut file.map,
        }
    }

    /// Copies what can be read at once of a partition, except for the files that an earlier run has copied.
    fn first_pass(&mut self, log: &'a PartitionPlan) -> Result<(), ApplyFailure> {
        let storage = self.shared.storage;
        self.shared.emit_partition_state(SOURCE_INDEX, log, LogState::Applying);
        let mut staged = match StagedPartition::begin(storage, &self.plan.source.path, log) {
            Ok(Some(staged)) => staged,
            Ok(None) => {
                self.bytes_done.fetch_add(copied_bytes(log), Ordering::Relaxed);
                self.shared.emit_partition_state(SOURCE_INDEX, log, LogState::Done);
                return Ok(());
            }
            Err(BeginError::Source(cause)) => {
                self.record_failure(log, cause);
                return Ok(());
            }
            Err(BeginError::Target(error)) => return Err(error.into()),
        };
        for number in 0..staged.files.len() {
            let Some(file) = staged.files.get_mut(number) else { break };
            let len = file.stamp.len;
            if file.is_copied {
                let gaps_to_retry = file.map.gaps().iter().filter(|gap| gap.state != GapState::Bad);
                let bytes_to_retry: u64 = gaps_to_retry.map(|gap| gap.range.end - gap.range.start).sum();
                self.bytes_done.fetch_add(len - bytes_to_retry, Ordering::Relaxed);
                continue;
            }
            file.create(storage)?;
            let copied = self.copier(file).first_pass(len);
            if copied.is_err() {
                // A stop keeps the files of this partition that are done.
                self.batch.push(staged);
                return copied;
            }
            file.is_copied = true;
            self.unsynced_files.push((self.batch.len(), number));
            self.unsynced_bytes += len;
            if self.unsynced_bytes >= SYNC_AFTER_BYTES {
                // This partition joins the batch only to have its files marked, because it is not complete yet.
                self.batch.push(staged);
                self.sync_and_mark_files()?;
                let Some(unfinished) = self.batch.pop() else { return Ok(()) };
                staged = unfinished;
                self.finish_batch()?;
            }
        }
        self.batch.push(staged);
        if self.batch.len() >= SYNC_AFTER_PARTITIONS {
            self.finish_batch()?;
        }
        Ok(())
    }

    /// Makes the copied files durable, and then gives each its source's modification time, so that a rerun skips it.
    fn sync_and_mark_files(&mut self) -> Result<(), ApplyFailure> {
        if !self.unsynced_files.is_empty() {
            self.sync_targets()?;
        }
        self.unsynced_bytes = 0;
        for (partition_index, file_index) in std::mem::take(&mut self.unsynced_files) {
            if let Some(file) = self.batch.get(partition_index).and_then(|staged| staged.files.get(file_index)) {
                file.mark_durable(self.shared.storage)?;
            }
        }
        Ok(())
    }

    /// Syncs `batch`, gives the complete copies their names, and queues those with gaps for `second_pass`.
    fn finish_batch(&mut self) -> Result<(), ApplyFailure> {
        self.sync_and_mark_files()?;
        if !self.batch.is_empty() {
            self.sync_targets()?;
        }
        for log in std::mem::take(&mut self.batch) {
            if log.files.iter().any(|file| !file.map.is_empty()) {
                self.with_gaps.push(log);
            } else if log.files.iter().all(|file| file.is_copied) {
                self.finish_partition(&log)?;
            }
        }
        Ok(())
    }

    /// Reads a partition's skipped ranges again, and puts its copy in place unless a range is left for a resumed job.
    fn second_pass(&mut self, mut log: StagedPartition<'a>) -> Result<(), ApplyFailure> {
        let storage = self.shared.storage;
        for file in log.files.iter_mut().filter(|file| !file.map.is_empty()) {
            self.copier(file).second_pass()?;
            storage.sync_file(&file.copy)?;
            file.mark_durable(storage)?;
            file.remove_map_if_empty(storage)?;
        }
        self.sync_targets()?;
        let Some(file) = log.files.iter().find(|file| !file.map.is_final()) else {
            return self.finish_partition(&log);
        };
        let cause = format!(
            "{} of {} are not read yet, because the disk hangs or keeps failing there",
            size_text(file.map.bytes()),
            file.source.display()
        );
        self.record_failure(log.plan, cause);
        Ok(())
    }

    /// Puts a copy in place, reports its gaps, and records it in the audit log.
    fn finish_partition(&mut self, log: &StagedPartition<'a>) -> Result<(), ApplyFailure> {
        let context = self.shared.context;
        let source = &self.plan.source.path;
        let dropped = log.put_in_place(self.shared.storage)?;
        let mut lacks_records = false;
        for file in log.files.iter().filter(|file| !file.map.is_empty()) {
            let name = &file.stamp.name;
            let effect = if dropped.contains(name) {
                "The copy leaves the file out, and Kafka rebuilds it."
            } else if PartitionFile::parse(name).is_log() {
                lacks_records = true;
                "The copy has zeros there until it is repaired."
            } else {
                &format!("The copy has zeros there. {} names the repair.", CommandLine::preflight())
            };
            let size = size_text(file.map.bytes());
            let path = file.source.display();
            let text = format!("{size} of {path} cannot be read. {effect}");
            context.emit(JobEvent::Note { text });
        }
        self.copies_lacking_records += u64::from(lacks_records);
        let mut record = PartitionAudit::new(source, log.plan);
        for step in &log.plan.steps {
            record.add_step(step, None, None);
            context.count_step();
        }
        self.audit.record_partition(&record)?;
        context.emit(JobEvent::Step {
            log_dir: source.clone(),
            dir_name: log.plan.dir_name.clone(),
            file: log.plan.dir_name.clone(),
            reason: format!("copied to {}", log.final_dir.display()),
        });
        self.shared.emit_partition_state(SOURCE_INDEX, log.plan, LogState::Done);
        Ok(())
    }

    fn record_failure(&mut self, log: &PartitionPlan, cause: String) {
        self.failures.push(cause);
        self.shared.emit_partition_state(SOURCE_INDEX, log, LogState::Left);
    }

    fn sync_targets(&self) -> Result<(), ApplyFailure> {
        let targets: BTreeSet<&Path> = self.plan.copies().map(|(_, to)| to).collect();
        Ok(targets.into_iter().try_for_each(|target| self.shared.storage.sync_volume(target))?)
    }

    fn outcome(&self) -> Result<u64, ApplyFailure> {
        let Some(first) = self.failures.first() else {
            return Ok(self.copies_lacking_records);
        };
        Err(ApplyFailure::Failed(format!(
            "the copy of {} is not complete: {first}. A resumed job tries again, and gives up a range that fails in \
             the same way twice",
            counted(self.failures.len(), "partition")
        )))
    }
}

/// Checks that every target can be written, and has space for the files that are not there yet.
pub(super) fn check_targets(storage: &dyn Storage, plan: Evacuation<'_>) -> Result<(), ApplyObstacle> {
    let source = storage.stat(&plan.source.path).map_err(|error| error.message())?;
    let mut needs_by_device: BTreeMap<u64, (&Path, u64)> = BTreeMap::new();
    for dir in plan.others {
        let found = dir.path.ancestors().find_map(|ancestor| Some((ancestor, storage.stat(ancestor).ok()?.device)));
        let (ancestor, device) = found.unwrap_or((&dir.path, 0));
        check_volume(dir, Volume::of(ancestor).ok().as_ref(), &mut Vec::new())?;
        check_dir_writable(ancestor)?;
        check_chown(&dir.path, source.uid, source.gid)?;
        let (_, bytes) = needs_by_device.entry(device).or_insert((ancestor, 0));
        for (log, _) in plan.copies().filter(|(_, to)| *to == dir.path) {
            let mut total_bytes = 0;
            let mut present_bytes = 0;
            for step in &log.steps {
                match &step.action {
                    StepAction::CopyOut { allocated, .. } => total_bytes += allocated,
                    StepAction::MoveDir { from, to } => {
                        let files = [from, to].map(|dir| list_partition_dir(storage, dir).unwrap_or_default());
                        present_bytes += files.iter().flatten().map(|file| file.stat.allocated).sum::<u64>();
                    }
                    _ => {}
                }
            }
            *bytes += total_bytes.saturating_sub(present_bytes);
        }
    }
    for (ancestor, bytes) in needs_by_device.into_values() {
        let free = VolumeSpace::of(ancestor).map_err(|error| error.message())?.free;
        if free < bytes {
            let ancestor = ancestor.display();
            let text = format!("the volume of {ancestor} has {} free but needs {}", size_text(free), size_text(bytes));
            return Err(text.into());
        }
    }
    Ok(())
}

/// Checks that no broker has run since the plan was made, creates the new targets, and locks all dirs but the source.
pub(super) fn lock_targets(
    storage: &dyn Storage,
    plan: Evacuation<'_>,
    log_dirs: &[PathBuf],
    is_resumed: bool,
    new_owner: NewOwner,
) -> Result<Vec<LogDirLock>, String> {
    let check_unchanged = |dir: &LogDirPlan| {
        let listing = match LogDirListing::read(storage, &dir.path) {
            Err(error) if error.is_not_found() && dir.stamps.is_empty() => return Ok(()),
            listing => listing.map_err(|error| error.message())?,
        };
        let checked = if is_resumed {
            check_resumed_dir(storage, dir, &listing)
        } else {
            check_top_level_stamps(&dir.path, &dir.stamps, &top_level_stamps(&listing))
        };
        checked.map_err(with_replan_hint)
    };
    check_unchanged(plan.source)?;
    plan.others.iter().try_for_each(check_unchanged)?;
    let owner = Ownership::of_dir(&plan.source.path).map_err(|error| error.message())?;
    let has_repairs = |dir: &&LogDirPlan| !dir.mends.is_empty();
    // A dir without stamps is not a log dir yet. It has repairs if the plan formats it.
    for dir in plan.others.iter().filter(|dir| dir.stamps.is_empty()).filter(has_repairs) {
        storage.create_dir(&dir.path).map_err(|error| error.message())?;
        storage.set_owner(&dir.path, &owner).map_err(|error| error.message())?;
    }
    let changed = plan.others.iter().filter(|dir| !dir.stamps.is_empty() || has_repairs(dir));
    let changed: Vec<PathBuf> = changed.map(|dir| real_path(&dir.path)).collect();
    let mut locks = Vec::new();
    let others = log_dirs.iter().filter(|dir| real_path(dir) != real_path(&plan.source.path));
    for dir in others.filter(|dir| needs_lock(storage, dir, &changed)) {
        match LogDirLock::acquire_for(storage, dir, new_owner) {
            Ok(lock) => locks.push(lock),
            Err(LockError::Disk(_)) if !changed.contains(&real_path(dir)) => {}
            Err(LockError::Disk(error)) => return Err(error.message()),
            Err(held @ LockError::Held { .. }) => return Err(format!("{held}: stop it first")),
        }
    }
    Ok(locks)
}

struct StagedFile<'a> {
    /// The name, inode, length and modification time of the source when the plan was made.
    stamp: &'a FileStamp,
    source: PathBuf,
    copy: PathBuf,
    owner: Ownership,
    map: GapMap,
    /// Whether the first pass over it is done.
    is_copied: bool,
}

/// A partition whose copy has a temporary name.
struct StagedPartition<'a> {
    plan: &'a PartitionPlan,
    dir: &'a Path,
    final_dir: &'a Path,
    files: Vec<StagedFile<'a>>,
}

/// Why the copy of a partition cannot begin.
enum BeginError {
    /// The other partitions may still be readable.
    Source(String),
    Target(DiskError),
}

impl From<DiskError> for BeginError {
    fn from(error: DiskError) -> Self {
        Self::Target(error)
    }
}

impl<'a> StagedPartition<'a> {
    /// Creates the directory, or reuses that of an earlier run. Returns `None` if the copy is in place and complete.
    fn begin(storage: &dyn Storage, log_dir: &Path, plan: &'a PartitionPlan) -> Result<Option<Self>, BeginError> {
        let Some(StepAction::MoveDir { from: dir, to: final_dir }) = plan.steps.last().map(|step| &step.action) else {
            return Ok(None);
        };
        let source = log_dir.join(&plan.dir_name);
        let is_in_place = storage.stat(final_dir).is_ok();
        if is_in_place {
            let placed = stamps_of(&storage.list(final_dir)?);
            if !is_copy(&plan.stamps, &placed) {
                return Err(BeginError::Source(format!("{} was created since the plan was made", final_dir.display())));
            }
            // The copy is reopened only if a segment still has gaps, and no repair has changed one since.
            if !can_gain_bytes(&plan.stamps, &placed) {
                return Ok(None);
            }
        }
        let source_error = |error: StampError| BeginError::Source(error.to_string());
        check_partition_stamps(storage, &source, &plan.stamps).map_err(source_error)?;
        let stat = storage.stat(&source).map_err(|error| source_error(error.into()))?;
        if is_in_place {
            // Kafka must not see a file while its gaps are being filled.
            storage.rename(final_dir, dir)?;
            storage.sync_volume(dir)?;
        }
        storage.create_dir(dir)?;
        let owner = Ownership::of_dir(&source).map_err(|error| source_error(error.into()))?;
        storage.set_owner(dir, &owner)?;
        let mut staged = Self { plan, dir, final_dir, files: Vec::new() };
        staged.list_files(storage, &source, &stat)?;
        Ok(Some(staged))
    }

    /// Fills `files` in the order of copying, with the progress of an earlier run. `dir` is the stat of `source`.
    fn list_files(&mut self, storage: &dyn Storage, source: &Path, dir: &FileStat) -> Result<(), DiskError> {
        let earlier = list_partition_dir(storage, self.dir)?;
        let earlier: HashMap<&str, _> = earlier.iter().map(|file| (file.name.as_str(), file.stat)).collect();
        let stamps: HashMap<&str, _> = self.plan.stamps.iter().map(|stamp| (stamp.name.as_str(), stamp)).collect();
        for step in &self.plan.steps {
            let (StepAction::CopyOut { .. }, Some(&stamp)) = (&step.action, stamps.get(step.file.as_str())) else {
                continue;
            };
            let source = source.join(&stamp.name);
            let copy = self.dir.join(&stamp.name);
            let earlier_copy = earlier.get(stamp.name.as_str());
            let earlier_map = earlier.get(format!("{}{MAP_SUFFIX}", stamp.name).as_str());
            let has_map = earlier_map.is_some_and(|stat| stat.mtime_ns == stamp.mtime_ns);
            // Filling a gap changes the time of the file, but its map stays true.
            let is_copied =
                earlier_copy.is_some_and(|stat| stat.len == stamp.len && (has_map || stat.mtime_ns == stamp.mtime_ns));
            let map = match earlier_map {
                Some(_) if is_copied => read_gap_map(storage, &copy, stamp.len)?,
                Some(_) => storage.remove(&with_suffix(&copy, MAP_SUFFIX)).map(|()| GapMap::default())?,
                None => GapMap::default(),
            };
            let owner = unless_hung(&source, |path| Ownership::of(path).ok()).flatten();
            let dir_owner = || Ownership { uid: dir.uid, gid: dir.gid, mode: dir.mode & 0o666, attributes: Vec::new() };
            let owner = owner.map_or_else(dir_owner, Ownership::for_copy);
            if let Some(writable) = earlier_copy.and(owner.made_writable()) {
                storage.set_owner(&copy, &writable)?;
            }
            self.files.push(StagedFile { stamp, source, copy, owner, map, is_copied });
        }
        // The small files say whose records these are, and the newest records are the least likely to be anywhere else.
        self.files.order_by_key(|file| {
            (PartitionFile::parse(&file.stamp.name).is_log(), std::cmp::Reverse(file.stamp.name.clone()))
        });
        Ok(())
    }

    /// Leaves out the damaged files that Kafka rebuilds, and gives the copy its name. All files must be durable.
    ///
    /// Returns the names of the files that are left out.
    fn put_in_place(&self, storage: &dyn Storage) -> Result<Vec<String>, DiskError> {
        use FileKind::{Index, Snapshot, TimeIndex, TxnIndex};
        for file in self.files.iter().filter(|file| file.owner.made_writable().is_some()) {
            storage.set_owner(&file.copy, &file.owner)?;
        }
        let mut dropped = Vec::new();
        for file in self.files.iter().filter(|file| !file.map.is_empty()) {
            let PartitionFile::Segment { offset, kind } = PartitionFile::parse(&file.stamp.name) else {
                continue;
            };
            // Only a missing offset index makes Kafka rebuild the other two.
            let kinds: &[FileKind] = match kind {
                Index | TimeIndex => &[Index, TimeIndex],
                TxnIndex => &[Index, TimeIndex, TxnIndex],
                Snapshot => &[Snapshot],
                FileKind::Log => continue,
            };
            let names = kinds.iter().map(|kind| segment_file_name(offset, *kind));
            for name in names.chain([format!("{}{MAP_SUFFIX}", file.stamp.name)]) {
                if_exists(storage.remove(&self.dir.join(name)))?;
            }
            dropped.push(file.stamp.name.clone());
        }
        if !dropped.is_empty() {
            storage.sync_dir(self.dir)?;
        }
        storage.rename(self.dir, self.final_dir)?;
        Ok(dropped)
    }
}

impl StagedFile<'_> {
    /// Creates the copy as a hole of the source's length.
    fn create(&self, storage: &dyn Storage) -> Result<(), DiskError> {
        storage.write_file(&self.copy, b"", self.owner.made_writable().as_ref().unwrap_or(&self.owner))?;
        storage.set_len(&self.copy, self.stamp.len)
    }

    /// Writes the map, and gives the copy its source's modification time. That marks it as durable apart from its gaps.
    fn mark_durable(&self, storage: &dyn Storage) -> Result<(), DiskError> {
        let path = with_suffix(&self.copy, MAP_SUFFIX);
        if !self.map.is_empty() {
            let temp = with_suffix(&path, TEMP_SUFFIX);
            storage.write_file(&temp, self.map.encode().as_bytes(), &self.owner)?;
            storage.set_mtime(&temp, self.stamp.mtime_ns)?;
            storage.sync_file(&temp)?;
            storage.rename(&temp, &path)?;
            storage.sync_dir(self.copy.parent().unwrap_or(&self.copy))?;
        }
        storage.set_mtime(&self.copy, self.stamp.mtime_ns)
    }

    fn remove_map_if_empty(&self, storage: &dyn Storage) -> Result<(), DiskError> {
        if self.map.is_empty() {
            let path = with_suffix(&self.copy, MAP_SUFFIX);
            if_exists(storage.remove(&with_suffix(&path, TEMP_SUFFIX)))?;
            if_exists(storage.remove(&path))?;
        }
        Ok(())
    }
}

/// The copy of one file, which exists and has the length of its source.
struct FileCopier<'a> {
    storage: &'a dyn Storage,
    context: &'a JobContext,
    /// Counts the bytes that are copied or given up.
    bytes_done: &'a AtomicU64,
    source: &'a Path,
    copy: &'a Path,
    map: &'a mut GapMap,
}

impl FileCopier<'_> {
    /// Copies what can be read at once. It skips holes, and the surroundings of each error.
    fn first_pass(&mut self, len: u64) -> Result<(), ApplyFailure> {
        let mut position = 0;
        let mut skip = MIN_SKIP_BYTES;
        for data in self.data_ranges(len) {
            self.add_progress(data.start.saturating_sub(position));
            position = position.max(data.start);
            while position < data.end {
                let Some((at, error)) = self.copy_until_error(position..data.end)? else {
                    position = data.end;
                    break;
                };
                if error.is_hang() {
                    self.record_hang(at..len, &error, GapState::Postponed);
                    return Ok(());
                }
                let made_progress = at > position;
                skip = if made_progress { MIN_SKIP_BYTES } else { MAX_SKIP_BYTES.min(2 * skip) };
                position = len.min(page_start(at) + skip);
                self.map.add(at..position, GapState::Skipped);
            }
        }
        self.add_progress(len.saturating_sub(position));
        Ok(())
    }

    /// Narrows each gap to its bad sectors, and tries each of those twice.
    fn second_pass(&mut self) -> Result<(), ApplyFailure> {
        let postponed = self.map.take(GapState::Postponed);
        for range in self.map.take(GapState::Skipped) {
            self.copy_by_pages(range, GapState::Postponed)?;
        }
        let bad = self.map.take(GapState::Bad);
        // The bad bytes were counted as done, and are counted again below.
        let given_up: u64 = bad.iter().map(|range| range.end - range.start).sum();
        let _ = self.bytes_done.try_update(Ordering::Relaxed, Ordering::Relaxed, |done| done.checked_sub(given_up));
        for range in bad.into_iter().chain(postponed) {
            self.copy_by_pages(range, GapState::Bad)?;
        }
        Ok(())
    }

    /// Copies every readable page of `range`. A hang or a long run of errors leaves a gap in the state `on_giving_up`.
    fn copy_by_pages(&mut self, range: Range<u64>, on_giving_up: GapState) -> Result<(), ApplyFailure> {
        let mut position = range.start;
        let mut bad_run_start = range.start;
        while let Some((at, error)) = self.copy_until_error(position..range.end)? {
            if error.is_hang() {
                self.record_hang(at..range.end, &error, on_giving_up);
                break;
            }
            if at > position {
                bad_run_start = at;
            }
            if on_giving_up == GapState::Postponed && at - bad_run_start >= MAX_BAD_RUN_BYTES {
                self.map.add(at..range.end, on_giving_up);
                break;
            }
            position = range.end.min(page_start(at) + PAGE_BYTES);
            self.map.add(at..position, GapState::Bad);
            self.add_progress(position - at);
        }
        Ok(())
    }

    /// Gives the start of `range` the `state`, unless the read was not even tried. The rest stays for the next run.
    fn record_hang(&mut self, range: Range<u64>, error: &DiskError, state: GapState) {
        let blamed_end = match error.position {
            _ if error.was_skipped() => range.start,
            Some(_) => range.end.min(range.start + HUNG_BYTES),
            // The file could not be opened.
            None => range.end,
        };
        self.map.add(range.start..blamed_end, state);
        self.map.add(blamed_end..range.end, GapState::Skipped);
    }

    /// Copies `range` up to the first failure of the source, and returns that with its position.
    fn copy_until_error(&self, range: Range<u64>) -> Result<Option<(u64, DiskError)>, ApplyFailure> {
        let mut from = range.start;
        while from < range.end {
            stop_if_requested(self.context)?;
            let len = CHUNK_BYTES.min(range.end - from);
            match self.storage.copy_into(self.source, CopyRange { from, len, to: from }, self.copy) {
                Ok(()) => self.add_progress(len),
                Err(error) if error.path == self.source && error.is_disk_failure() => {
                    let at = error.position.map_or(from, |position| position.0);
                    self.add_progress(at - from);
                    return Ok(Some((at, error)));
                }
                Err(error) => return Err(error.into()),
            }
            from += len;
        }
        Ok(None)
    }

    /// Returns the parts of the file that are not holes. After an error, the rest counts as data.
    fn data_ranges(&self, len: u64) -> Vec<Range<u64>> {
        let file = if len > PAGE_BYTES { self.storage.open(self.source).ok() } else { None };
        let mut ranges = Vec::new();
        let mut end = 0;
        while end < len
            && let Some(file) = &file
        {
            let start = match file.next_data(end) {
                Ok(Some(start)) => start,
                Ok(None) => return ranges,
                Err(_) => break,
            };
            end = file.data_end(start).ok().filter(|data_end| *data_end > start).unwrap_or(len);
            ranges.push(start.min(len)..end.min(len));
        }
        ranges.push(end.min(len)..len);
        ranges
    }

    fn add_progress(&self, bytes: u64) {
        self.bytes_done.fetch_add(bytes, Ordering::Relaxed);
    }
}

fn page_start(position: u64) -> u64 {
    position - position % PAGE_BYTES
}
