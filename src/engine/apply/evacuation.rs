//! Applies an evacuation, which copies the partitions of a failing log dir to other log dirs. The disk may die at any
//! moment, so the most valuable and the easiest data is read first:
//!
//! 1. What can be read at once of the metadata log, of the sole replicas, and of the other partitions.
//! 2. The ranges that were skipped after an error, page by page.
//!
//! The checks before an evacuation neither write to the source nor need more of it than its top level. A partition is
//! copied under a temporary name, and gets its own name in the target as soon as it is complete. The bytes that cannot
//! be read are listed in a map. [`crate::plan::evacuation`] describes the files.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use super::dir_files::{begin_log_dir, finish_log_dir, replace_file};
use super::failure::ApplyFailure;
use super::partition::ApplyShared;
use super::relocation::copied_bytes;
use crate::disk::{
    CopyRange, DiskError, FileStat, LockError, LogDirListing, LogDirLock, NewOwner, Ownership, PAGE_BYTES, Storage,
    Volume, VolumeSpace, if_exists, unless_hung, watch_failing_dir,
};
use crate::engine::apply::checks::{
    ApplyObstacle, check_chown, check_dir_writable, check_volume, needs_lock, real_path, with_replan_hint,
};
use crate::engine::apply::resume::check_resumed_dir;
use crate::engine::apply::stamps::{StampError, check_log_dir, check_partition};
use crate::engine::audit::{Audit, PartitionAudit};
use crate::engine::backup::quarantine::with_suffix;
use crate::engine::job::context::JobContext;
use crate::engine::planning::log_target::TEMP_SUFFIX;
use crate::engine::read::dir_facts::{read_whole, stamps};
use crate::engine::read::file_metadata::{list_log, stamps_of};
use crate::engine::read::gaps::read_gap_map;
use crate::engine::{JobEvent, LogState, Phase};
use crate::format::file_name::{DirName, FileKind, PartitionFile, segment_file_name};
use crate::format::quantity::{counted, size_text};
use crate::plan::evacuation::{Evacuation, GapMap, GapState, MAP_SUFFIX, can_gain_bytes, is_copy, marker_name};
use crate::plan::{FileStamp, LogDirPlan, PartitionPlan, StepAction, Verdict};
use crate::terms::{CommandLine, Order, limits};

/// The copies are made durable after this many bytes. That is the most that a kill wastes, apart from one file.
const BATCH_BYTES: u64 = 512 << 20;
/// The copies are also made durable after this many partitions, if they are small.
const BATCH_PARTITIONS: usize = 512;
/// The index of the source among the plan's log dirs.
const SOURCE: usize = 0;
/// A controller reads this file from the dir of its metadata log.
const BOOTSTRAP_FILE: &str = "bootstrap.checkpoint";

/// Bytes that are copied between two checks for a stop request.
const CHUNK_BYTES: u64 = 8 << 20;
/// Bad sectors come in clusters. The first pass skips this much after an error, and twice as much after each further one.
const MIN_SKIP_BYTES: u64 = 64 << 10;
const MAX_SKIP_BYTES: u64 = 64 << 20;
/// The size of the read that a hang is blamed on.
const HUNG_BYTES: u64 = 1 << 20;
/// After this many bad bytes in a row the disk may be gone, so the rest of the range is postponed to a resumed job.
const MAX_BAD_RUN_BYTES: u64 = 1 << 20;

/// Runs an evacuation, and returns the number of partitions whose copy lacks bytes of a segment.
pub(super) fn evacuate(shared: &ApplyShared<'_>, audit: &Audit<'_>, plan: Evacuation<'_>) -> Result<u64, ApplyFailure> {
    watch_failing_dir(&plan.source.path);
    let unknown = AtomicU64::new(0);
    let counters = shared.context.dir(SOURCE);
    let mut job = EvacuationJob {
        shared,
        audit,
        plan,
        counter: counters.map_or(&unknown, |counters| &counters.bytes_done),
        open: Vec::new(),
        damaged: Vec::new(),
        unsealed: Vec::new(),
        unsealed_bytes: 0,
        failures: Vec::new(),
        incomplete: 0,
    };
    let mut logs: Vec<_> = plan.copies().map(|(log, _)| log).collect();
    logs.order_by_key(|log| (rank(log), copied_bytes(log)));
    if let Some(counters) = counters {
        let bytes = logs.iter().map(|log| copied_bytes(log)).sum();
        counters.bytes_total.store(bytes, Ordering::Relaxed);
        counters.logs_total.store(logs.len() as u64, Ordering::Relaxed);
    }
    shared.context.set_steps_total(logs.iter().map(|log| log.steps.len() as u64).sum());
    shared.context.enter(Phase::Applying);
    job.prepare_targets()?;
    let copied = logs.chunk_by(|a, b| rank(a) == rank(b)).try_for_each(|group| {
        group.iter().try_for_each(|log| job.first_pass(log))?;
        job.settle()
    });
    if matches!(copied, Err(ApplyFailure::Stopped)) {
        job.settle()?;
    }
    copied?;
    for log in std::mem::take(&mut job.damaged) {
        job.retry(log)?;
    }
    shared.context.enter(Phase::Syncing);
    job.sync()?;
    job.outcome()
}

/// Returns a partition's priority, lowest first: the metadata log, sole replicas, other partitions, strays.
fn rank(log: &PartitionPlan) -> u8 {
    match (DirName::parse(&log.dir_name), &log.verdict) {
        (name, _) if name.is_cluster_metadata() => 0,
        (DirName::Stray(_), _) => 3,
        (_, Verdict::Move(relocation)) if relocation.last_copy => 1,
        _ => 2,
    }
}

struct EvacuationJob<'a> {
    shared: &'a ApplyShared<'a>,
    audit: &'a Audit<'a>,
    plan: Evacuation<'a>,
    counter: &'a AtomicU64,
    /// The partitions of the first pass that `settle` has not yet put in place or queued for the second pass.
    open: Vec<StagedPartition<'a>>,
    /// The partitions that wait for the second pass.
    damaged: Vec<StagedPartition<'a>>,
    /// The files that may not be durable yet, as indexes into `open` and into its files.
    unsealed: Vec<(usize, usize)>,
    unsealed_bytes: u64,
    /// Why partitions have no copy in place.
    failures: Vec<String>,
    incomplete: u64,
}

impl<'a> EvacuationJob<'a> {
    /// Writes the targets' own files. Kafka ignores the checkpoint entries of a partition that is not there yet.
    fn prepare_targets(&self) -> Result<(), ApplyFailure> {
        let storage = self.shared.storage;
        let source = &self.plan.source.path;
        let used: BTreeSet<&Path> = self.plan.copies().map(|(_, to)| to).collect();
        let owner_of = |name: &str| unless_hung(&source.join(name), |path| Ownership::of(path).ok()).flatten();
        for dir in self.plan.others {
            if dir.mends.is_empty() && !used.contains(dir.path.as_path()) {
                continue;
            }
            finish_log_dir(self.shared, dir)?;
            if dir.stamps.is_empty() {
                for written in &dir.mends {
                    if let Some(owner) = owner_of(written.name()) {
                        let path = dir.path.join(written.name());
                        let owner = Ownership { mode: owner.mode, ..self.shared.owner.of_file(&dir.path, &path)? };
                        storage.set_owner(&path, &owner)?;
                    }
                }
            }
            begin_log_dir(self.shared, dir)?;
        }
        let text = format!("{}\n", source.display());
        for dir in used {
            let name = marker_name(source);
            let owner = self.shared.owner.of_file(dir, &dir.join(&name))?;
            replace_file(self.shared.storage, dir, &name, text.as_bytes(), &owner, None)?;
        }
        if let Some((_, to)) = self.plan.copies().find(|(log, _)| rank(log) == 0)
            && storage.stat(&to.join(BOOTSTRAP_FILE)).is_err()
            && let Ok(bytes) = read_whole(storage, &source.join(BOOTSTRAP_FILE), limits::SMALL_FILE.bytes())
            && let Some(owner) = owner_of(BOOTSTRAP_FILE)
        {
            replace_file(storage, to, BOOTSTRAP_FILE, &bytes, &owner, None)?;
        }
        Ok(())
    }

    fn rescue<'r>(&'r self, file: &'r mut StagedFile<'_>) -> FileRescue<'r> {
        FileRescue {
            storage: self.shared.storage,
            context: self.shared.context,
            counter: self.counter,
            source: &file.source,
            copy: &file.copy,
            map: &mut file.map,
        }
    }

    /// Copies what can be read at once of a partition, except for the files that an earlier run has copied.
    fn first_pass(&mut self, log: &'a PartitionPlan) -> Result<(), ApplyFailure> {
        let storage = self.shared.storage;
        self.shared.emit_state(SOURCE, log, LogState::Applying);
        let mut staging = match StagedPartition::begin(storage, &self.plan.source.path, log) {
            Ok(Some(staging)) => staging,
            Ok(None) => {
                self.counter.fetch_add(copied_bytes(log), Ordering::Relaxed);
                self.shared.emit_state(SOURCE, log, LogState::Done);
                return Ok(());
            }
            Err(BeginError::Source(cause)) => {
                self.fail(log, cause);
                return Ok(());
            }
            Err(BeginError::Target(error)) => return Err(error.into()),
        };
        for number in 0..staging.files.len() {
            let Some(file) = staging.files.get_mut(number) else {
                break;
            };
            let len = file.stamp.len;
            if file.is_copied {
                let open = file.map.gaps().iter().filter(|gap| gap.state != GapState::Bad);
                let open: u64 = open.map(|gap| gap.range.end - gap.range.start).sum();
                self.counter.fetch_add(len - open, Ordering::Relaxed);
                continue;
            }
            file.create(storage)?;
            let copied = self.rescue(file).first_pass(len);
            if copied.is_err() {
                // A stop keeps the files of this partition that are done.
                self.open.push(staging);
                return copied;
            }
            file.is_copied = true;
            self.unsealed.push((self.open.len(), number));
            self.unsealed_bytes += len;
            if self.unsealed_bytes >= BATCH_BYTES {
                self.open.push(staging);
                self.seal()?;
                let Some(same) = self.open.pop() else {
                    return Ok(());
                };
                staging = same;
                self.settle()?;
            }
        }
        self.open.push(staging);
        if self.open.len() >= BATCH_PARTITIONS {
            self.settle()?;
        }
        Ok(())
    }

    /// Makes the copied files durable, and then gives each its source's modification time, so that a rerun skips it.
    fn seal(&mut self) -> Result<(), ApplyFailure> {
        if !self.unsealed.is_empty() {
            self.sync()?;
        }
        self.unsealed_bytes = 0;
        for (log, file) in std::mem::take(&mut self.unsealed) {
            if let Some(file) = self.open.get(log).and_then(|staging| staging.files.get(file)) {
                file.seal(self.shared.storage, false)?;
            }
        }
        Ok(())
    }

    /// Syncs the partitions in `open`, gives the complete copies their names, and queues those with gaps for `retry`.
    fn settle(&mut self) -> Result<(), ApplyFailure> {
        self.seal()?;
        if !self.open.is_empty() {
            self.sync()?;
        }
        for log in std::mem::take(&mut self.open) {
            if log.files.iter().any(|file| !file.map.is_empty()) {
                self.damaged.push(log);
            } else if log.files.iter().all(|file| file.is_copied) {
                self.finish(&log)?;
            }
        }
        Ok(())
    }

    /// Reads a partition's skipped ranges again, and puts its copy in place unless a range is left for a resumed job.
    fn retry(&mut self, mut log: StagedPartition<'a>) -> Result<(), ApplyFailure> {
        let storage = self.shared.storage;
        for file in log.files.iter_mut().filter(|file| !file.map.is_empty()) {
            self.rescue(file).retry()?;
            storage.sync_file(&file.copy)?;
            file.seal(storage, true)?;
        }
        self.sync()?;
        let Some(file) = log.files.iter().find(|file| !file.map.is_final()) else {
            return self.finish(&log);
        };
        let cause = format!(
            "{} of {} are not read yet, because the disk hangs or keeps failing there",
            size_text(file.map.bytes()),
            file.source.display()
        );
        self.fail(log.plan, cause);
        Ok(())
    }

    fn finish(&mut self, log: &StagedPartition<'a>) -> Result<(), ApplyFailure> {
        let context = self.shared.context;
        let source = &self.plan.source.path;
        let dropped = log.finish(self.shared.storage)?;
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
        self.incomplete += u64::from(lacks_records);
        let mut record = PartitionAudit::new(source, log.plan);
        for step in &log.plan.steps {
            record.add(step, None, None);
            context.count_step();
        }
        self.audit.log(&record)?;
        context.emit(JobEvent::Step {
            log_dir: source.clone(),
            dir_name: log.plan.dir_name.clone(),
            file: log.plan.dir_name.clone(),
            reason: format!("copied to {}", log.home.display()),
        });
        self.shared.emit_state(SOURCE, log.plan, LogState::Done);
        Ok(())
    }

    fn fail(&mut self, log: &PartitionPlan, cause: String) {
        self.failures.push(cause);
        self.shared.emit_state(SOURCE, log, LogState::Left);
    }

    fn sync(&self) -> Result<(), ApplyFailure> {
        let targets: BTreeSet<&Path> = self.plan.copies().map(|(_, to)| to).collect();
        Ok(targets.into_iter().try_for_each(|target| self.shared.storage.sync_volume(target))?)
    }

    fn outcome(&self) -> Result<u64, ApplyFailure> {
        let Some(first) = self.failures.first() else {
            return Ok(self.incomplete);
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
    let mut needs: BTreeMap<u64, (&Path, u64)> = BTreeMap::new();
    for dir in plan.others {
        let found = dir.path.ancestors().find_map(|place| Some((place, storage.stat(place).ok()?.device)));
        let (place, device) = found.unwrap_or((&dir.path, 0));
        check_volume(dir, Volume::of(place).ok().as_ref(), &mut Vec::new())?;
        check_dir_writable(place)?;
        check_chown(&dir.path, source.uid, source.gid)?;
        let (_, bytes) = needs.entry(device).or_insert((place, 0));
        for (log, _) in plan.copies().filter(|(_, to)| *to == dir.path) {
            let mut wanted = 0;
            let mut there = 0;
            for step in &log.steps {
                match &step.action {
                    StepAction::CopyOut { allocated, .. } => wanted += allocated,
                    StepAction::MoveDir { from, to } => {
                        let files = [from, to].map(|dir| list_log(storage, dir).unwrap_or_default());
                        there += files.iter().flatten().map(|file| file.stat.allocated).sum::<u64>();
                    }
                    _ => {}
                }
            }
            *bytes += wanted.saturating_sub(there);
        }
    }
    for (place, bytes) in needs.into_values() {
        let free = VolumeSpace::of(place).map_err(|error| error.message())?.free;
        if free < bytes {
            let place = place.display();
            let text = format!("the volume of {place} has {} free but needs {}", size_text(free), size_text(bytes));
            return Err(text.into());
        }
    }
    Ok(())
}

/// Checks that no broker has run since the plan was made, creates the new targets, and locks all log dirs but the source.
pub(super) fn lock_targets(
    storage: &dyn Storage,
    plan: Evacuation<'_>,
    all: &[PathBuf],
    is_resumed: bool,
    new_owner: NewOwner,
) -> Result<Vec<LogDirLock>, String> {
    let unchanged = |dir: &LogDirPlan| {
        let listing = match LogDirListing::read(storage, &dir.path) {
            Err(error) if error.is_not_found() && dir.stamps.is_empty() => return Ok(()),
            listing => listing.map_err(|error| error.message())?,
        };
        let checked = if is_resumed {
            check_resumed_dir(storage, dir, &listing)
        } else {
            check_log_dir(&dir.path, &dir.stamps, &stamps(&listing))
        };
        checked.map_err(with_replan_hint)
    };
    unchanged(plan.source)?;
    plan.others.iter().try_for_each(unchanged)?;
    let owner = Ownership::of_dir(&plan.source.path).map_err(|error| error.message())?;
    let is_used = |dir: &&LogDirPlan| !dir.mends.is_empty();
    for dir in plan.others.iter().filter(|dir| dir.stamps.is_empty()).filter(is_used) {
        let created = storage.create_dir(&dir.path);
        let created = created.and_then(|()| storage.set_owner(&dir.path, &owner));
        created.map_err(|error| error.message())?;
    }
    let changed = plan.others.iter().filter(|dir| !dir.stamps.is_empty() || is_used(dir));
    let changed: Vec<PathBuf> = changed.map(|dir| real_path(&dir.path)).collect();
    let mut locks = Vec::new();
    let others = all.iter().filter(|dir| real_path(dir) != real_path(&plan.source.path));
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
    /// The final path of the copy.
    home: &'a Path,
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
    /// Creates the directory, or takes over that of an earlier run. Returns `None` if the copy is in place and complete.
    fn begin(storage: &dyn Storage, log_dir: &Path, plan: &'a PartitionPlan) -> Result<Option<Self>, BeginError> {
        let Some(StepAction::MoveDir { from: dir, to: home }) = plan.steps.last().map(|step| &step.action) else {
            return Ok(None);
        };
        let source = log_dir.join(&plan.dir_name);
        let is_home = storage.stat(home).is_ok();
        if is_home {
            let placed = stamps_of(&storage.list(home)?);
            if !is_copy(&plan.stamps, &placed) {
                let text = format!("{} was created since the plan was made", home.display());
                return Err(BeginError::Source(text));
            }
            if !can_gain_bytes(&plan.stamps, &placed) {
                return Ok(None);
            }
        }
        let of_source = |error: StampError| BeginError::Source(error.to_string());
        check_partition(storage, &source, &plan.stamps).map_err(of_source)?;
        let stat = storage.stat(&source).map_err(|error| of_source(error.into()))?;
        if is_home {
            // Kafka must not see a file while its gaps are being filled.
            storage.rename(home, dir)?;
            storage.sync_volume(dir)?;
        }
        storage.create_dir(dir)?;
        let owner = Ownership::of_dir(&source).map_err(|error| of_source(error.into()))?;
        storage.set_owner(dir, &owner)?;
        let mut staging = Self { plan, dir, home, files: Vec::new() };
        staging.find_files(storage, &source, &stat)?;
        Ok(Some(staging))
    }

    fn find_files(&mut self, storage: &dyn Storage, source: &Path, dir: &FileStat) -> Result<(), DiskError> {
        let earlier = list_log(storage, self.dir)?;
        let earlier: HashMap<&str, _> = earlier.iter().map(|file| (file.name.as_str(), file.stat)).collect();
        let stamps: HashMap<&str, _> = self.plan.stamps.iter().map(|stamp| (stamp.name.as_str(), stamp)).collect();
        for step in &self.plan.steps {
            let (StepAction::CopyOut { .. }, Some(&stamp)) = (&step.action, stamps.get(step.file.as_str())) else {
                continue;
            };
            let source = source.join(&stamp.name);
            let copy = self.dir.join(&stamp.name);
            let found = earlier.get(stamp.name.as_str());
            let map = earlier.get(format!("{}{MAP_SUFFIX}", stamp.name).as_str());
            let has_map = map.is_some_and(|stat| stat.mtime_ns == stamp.mtime_ns);
            // Filling a gap changes the time of the file, but its map stays true.
            let is_copied =
                found.is_some_and(|stat| stat.len == stamp.len && (has_map || stat.mtime_ns == stamp.mtime_ns));
            let map = match map {
                Some(_) if is_copied => read_gap_map(storage, &copy, stamp.len)?,
                Some(_) => storage.remove(&with_suffix(&copy, MAP_SUFFIX)).map(|()| GapMap::default())?,
                None => GapMap::default(),
            };
            let owner = unless_hung(&source, |path| Ownership::of(path).ok()).flatten();
            let of_dir = || Ownership { uid: dir.uid, gid: dir.gid, mode: dir.mode & 0o666, attributes: Vec::new() };
            let owner = owner.map_or_else(of_dir, Ownership::for_copy);
            if let Some(writable) = found.and(owner.made_writable()) {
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
    fn finish(&self, storage: &dyn Storage) -> Result<Vec<String>, DiskError> {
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
        storage.rename(self.dir, self.home)?;
        Ok(dropped)
    }
}

impl StagedFile<'_> {
    /// Creates the copy as a hole of the source's length.
    fn create(&self, storage: &dyn Storage) -> Result<(), DiskError> {
        storage.write_file(&self.copy, b"", self.owner.made_writable().as_ref().unwrap_or(&self.owner))?;
        storage.set_len(&self.copy, self.stamp.len)
    }

    /// Records that the copy is durable apart from the gaps in its map.
    fn seal(&self, storage: &dyn Storage, had_map: bool) -> Result<(), DiskError> {
        let path = with_suffix(&self.copy, MAP_SUFFIX);
        if !self.map.is_empty() {
            let temp = with_suffix(&path, TEMP_SUFFIX);
            storage.write_file(&temp, self.map.encode().as_bytes(), &self.owner)?;
            storage.set_mtime(&temp, self.stamp.mtime_ns)?;
            storage.sync_file(&temp)?;
            storage.rename(&temp, &path)?;
            storage.sync_dir(self.copy.parent().unwrap_or(&self.copy))?;
        }
        storage.set_mtime(&self.copy, self.stamp.mtime_ns)?;
        if had_map && self.map.is_empty() {
            if_exists(storage.remove(&with_suffix(&path, TEMP_SUFFIX)))?;
            if_exists(storage.remove(&path))?;
        }
        Ok(())
    }
}

/// The copy of one file, which exists and has the length of its source.
struct FileRescue<'a> {
    storage: &'a dyn Storage,
    context: &'a JobContext,
    /// Counts the bytes that are copied or given up.
    counter: &'a AtomicU64,
    source: &'a Path,
    copy: &'a Path,
    map: &'a mut GapMap,
}

impl FileRescue<'_> {
    /// Copies what can be read at once. It skips holes, and the surroundings of each error.
    fn first_pass(&mut self, len: u64) -> Result<(), ApplyFailure> {
        let mut position = 0;
        let mut skip = MIN_SKIP_BYTES;
        for data in self.data_ranges(len) {
            self.count(data.start.saturating_sub(position));
            position = position.max(data.start);
            while position < data.end {
                let Some((at, error)) = self.copy(position..data.end)? else {
                    position = data.end;
                    break;
                };
                if error.is_hang() {
                    self.on_hang(at..len, &error, GapState::Postponed);
                    return Ok(());
                }
                skip = if at > position { MIN_SKIP_BYTES } else { MAX_SKIP_BYTES.min(2 * skip) };
                position = len.min(page_start(at) + skip);
                self.map.add(at..position, GapState::Skipped);
            }
        }
        self.count(len.saturating_sub(position));
        Ok(())
    }

    /// Narrows each gap to its bad sectors, and tries each of those twice.
    fn retry(&mut self) -> Result<(), ApplyFailure> {
        let postponed = self.map.take(GapState::Postponed);
        for range in self.map.take(GapState::Skipped) {
            self.scrape(range, GapState::Postponed)?;
        }
        let bad = self.map.take(GapState::Bad);
        let given_up: u64 = bad.iter().map(|range| range.end - range.start).sum();
        let _ = (self.counter).try_update(Ordering::Relaxed, Ordering::Relaxed, |done| done.checked_sub(given_up));
        for range in bad.into_iter().chain(postponed) {
            self.scrape(range, GapState::Bad)?;
        }
        Ok(())
    }

    /// Copies every page of `range` that can be read. A hang or a long run of errors gives its range the state `worst`.
    fn scrape(&mut self, range: Range<u64>, worst: GapState) -> Result<(), ApplyFailure> {
        let mut position = range.start;
        let mut run_start = range.start;
        while let Some((at, error)) = self.copy(position..range.end)? {
            if error.is_hang() {
                self.on_hang(at..range.end, &error, worst);
                break;
            }
            if at > position {
                run_start = at;
            }
            if worst == GapState::Postponed && at - run_start >= MAX_BAD_RUN_BYTES {
                self.map.add(at..range.end, worst);
                break;
            }
            position = range.end.min(page_start(at) + PAGE_BYTES);
            self.map.add(at..position, GapState::Bad);
            self.count(position - at);
        }
        Ok(())
    }

    /// Blames the hang on the start of `range`, unless the disk was not even asked. The rest stays for the next run.
    fn on_hang(&mut self, range: Range<u64>, error: &DiskError, state: GapState) {
        let blamed = match error.position {
            _ if error.was_skipped() => range.start,
            Some(_) => range.end.min(range.start + HUNG_BYTES),
            // The file could not be opened.
            None => range.end,
        };
        self.map.add(range.start..blamed, state);
        self.map.add(blamed..range.end, GapState::Skipped);
    }

    /// Copies `range` up to the first failure of the source, and returns that with its position.
    fn copy(&self, range: Range<u64>) -> Result<Option<(u64, DiskError)>, ApplyFailure> {
        let mut from = range.start;
        while from < range.end {
            if self.context.is_cancelled() {
                return Err(ApplyFailure::Stopped);
            }
            let len = CHUNK_BYTES.min(range.end - from);
            let piece = CopyRange { from, len, to: from };
            match self.storage.copy_into(self.source, piece, self.copy) {
                Ok(()) => self.count(len),
                Err(error) if error.path == self.source && error.is_disk_failure() => {
                    let at = error.position.map_or(from, |position| position.0);
                    self.count(at - from);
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
        let file = (len > PAGE_BYTES).then(|| self.storage.open(self.source).ok());
        let mut ranges = Vec::new();
        let mut end = 0;
        while end < len
            && let Some(Some(file)) = &file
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

    fn count(&self, bytes: u64) {
        self.counter.fetch_add(bytes, Ordering::Relaxed);
    }
}

fn page_start(position: u64) -> u64 {
    position - position % PAGE_BYTES
}
