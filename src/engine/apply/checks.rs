//! The checks before the first step (file operation) of a plan: no other process uses the files, nothing changed since
//! planning, and there is enough space and permission for every write. An error is a message for the operator.
//!
//! The job calls [`check_and_lock`]. [`check_obstacles`] runs only the checks that need no lock, so that a plan can be
//! refused before anybody confirms it. The *quarantine* is the directory for backups.

use std::collections::{BTreeMap, HashMap};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use nix::unistd::geteuid;
use rustix::fs::{Access, access};

use super::changed_files::ChangeTracker;
use super::evacuation::{check_targets, lock_targets};
use super::relocation::is_dir_of_move;
use super::repair::{check_repairs, entry_path, is_renamed_dir};
use super::resume::{AppliedSteps, StepMatcher, check_resumed_dir};
use super::run::is_unlisted_log_dir;
use super::space::{JobDirs, changed_partitions, check_space, device_of, existing_ancestor};
use super::stamps::{check_no_new_partitions, check_partition_stamps, check_top_level_stamps};
use crate::disk::{
    LockError, LockState, LogDirListing, LogDirLock, NamedBy, NewOwner, RealStorage, Storage, Volume, files, if_exists,
    is_log_dir, lock_state, map_parallel_reads, may_give_to_group, not_a_log_dir_text, users_in, writers_in,
};
use crate::engine::backup::journal::JournalContents;
use crate::engine::job::spec::JobSpec;
use crate::engine::job::worker_pool::VolumeScheduler;
use crate::engine::read::dir_facts::top_level_stamps;
use crate::engine::store::plan_store::{StoredPlan, check_scan_is_current};
use crate::plan::{
    DirUndo, FileOwner, HandOver, LogDirPlan, PartitionPlan, PlanKind, RecoveryPlan, Step, StepAction, Verdict,
};
use crate::terms::{CommandLine, rights};

/// Stands for any file that does not exist yet, when the owner of a new file is looked up.
const ANY_NEW_FILE: &str = "new";

/// The device of each existing partition directory that has steps, by log dir and directory name.
pub(in crate::engine) type PartitionDevices<'a> = HashMap<(&'a Path, &'a str), u64>;

/// A plan that passed all checks. The log dirs stay locked until this is dropped.
#[derive(Debug)]
pub(in crate::engine) struct LockedPlan {
    pub(in crate::engine) warnings: Vec<String>,
    pub(in crate::engine) scheduler: VolumeScheduler,
    /// One path on each volume that must be synced, by device.
    pub(in crate::engine) sync_paths: BTreeMap<u64, PathBuf>,
    /// The absolute path of this plan's quarantine folder.
    pub(in crate::engine) quarantine: Option<PathBuf>,
    /// The steps that an interrupted run applied, by log dir and directory name. Partitions without any have no entry.
    resumed: HashMap<(PathBuf, String), AppliedSteps>,
    _locks: Vec<LogDirLock>,
}

impl LockedPlan {
    /// Checks whether an interrupted run of this plan already applied steps.
    pub(in crate::engine) fn is_resumed(&self) -> bool {
        !self.resumed.is_empty()
    }

    /// Returns the steps of a partition that an interrupted run applied.
    pub(in crate::engine) fn already_applied(&self, log_dir: &Path, dir_name: &str) -> AppliedSteps {
        self.resumed.get(&(log_dir.to_owned(), dir_name.to_owned())).cloned().unwrap_or_default()
    }
}

/// Runs all checks and locks the log dirs. The error is a message that tells the operator what to do. Files are
/// compared with the plan only under the locks, so that no broker can change them afterward. An evacuation (the copy of
/// a failing log dir) has its own checks, which do not write to the source.
pub(in crate::engine) fn check_and_lock(
    storage: &dyn Storage,
    state_dir: &Path,
    stored: &StoredPlan,
    spec: &JobSpec,
    owner: NewOwner,
) -> Result<LockedPlan, String> {
    let plan = &stored.plan;
    let mut warnings = Vec::new();
    let (mut dirs_to_lock, quarantine) = check_job_dirs(state_dir, plan, &spec.also_locked)?;
    // Nothing is locked if the plan touches none of Kafka's files, because the broker keeps running with its locks.
    if plan.is_outside_only() {
        dirs_to_lock.clear();
    }
    // The dirs count as named by the operator, because a job does not know whether the broker's configuration named
    // them instead. `ops::offline::gate` knows, and has checked them before the job started.
    check_are_log_dirs(storage, plan, NamedBy::Operator)?;
    check_no_lock_or_writer(&dirs_to_lock)?;
    let places = JobDirs { state_dir, quarantine: quarantine.as_deref(), has_job_folder: true };
    if let Some(evacuation) = plan.evacuation() {
        let journal = JournalContents::read(state_dir, &stored.hash).map_err(|error| error.sentence())?;
        let is_resumed = journal.is_some_and(|journal| journal.is_interrupted());
        check_space(storage, plan, places, &PartitionDevices::new()).map_err(|obstacle| obstacle.text)?;
        check_targets(storage, evacuation).map_err(|obstacle| obstacle.text)?;
        return Ok(LockedPlan {
            _locks: lock_targets(storage, evacuation, &dirs_to_lock, is_resumed, owner)?,
            warnings,
            scheduler: VolumeScheduler::new(std::iter::empty(), None),
            sync_paths: BTreeMap::new(),
            quarantine,
            resumed: HashMap::new(),
        });
    }
    // `beside_broker` means that the broker keeps running, so it may still have these files open.
    if plan.beside_broker {
        check_no_open_files(plan, &dirs_to_lock)?;
    }
    let volumes: Vec<Option<Volume>> = plan.log_dirs.iter().map(|dir| Volume::of(&dir.path).ok()).collect();
    for (dir, volume) in plan.log_dirs.iter().zip(&volumes) {
        check_volume(dir, volume.as_ref(), &mut warnings)?;
        check_dir_permissions(dir)?;
        check_repairs(storage, dir)?;
    }
    let locks = lock_all(storage, plan, &dirs_to_lock, owner, &mut warnings)?;
    let journal = JournalContents::read(state_dir, &stored.hash).map_err(|error| error.sentence())?;
    let interrupted = journal.as_ref().filter(|journal| journal.is_interrupted());
    let mut logs: Vec<(usize, (&LogDirPlan, &PartitionPlan))> = Vec::new();
    for (index, dir) in plan.log_dirs.iter().enumerate() {
        if is_unlisted_log_dir(dir) {
            warnings
                .push(format!("{} is left unchanged because it could not be read as a log dir", dir.path.display()));
            continue;
        }
        check_log_dir_unchanged(storage, plan, dir, interrupted)?;
        logs.extend(dir.partitions.iter().map(|log| (index, (dir, log))));
    }
    let scheduler =
        VolumeScheduler::new(volumes.iter().map(Option::as_ref), spec.threads.and_then(std::num::NonZeroUsize::new));
    let checked = scheduler.map_partitions(&logs, |_, &(dir, log)| {
        let done = find_applied_steps(storage, dir, log, interrupted)?;
        check_pending_steps(storage, dir, log, &done).map(|device| (dir, log, done, device))
    })?;
    let mut resumed = HashMap::new();
    let mut devices = PartitionDevices::new();
    for (dir, log, done, device) in checked {
        if let Some(device) = device {
            devices.insert((dir.path.as_path(), log.dir_name.as_str()), device);
        }
        if !done.is_empty() {
            resumed.insert((dir.path.clone(), log.dir_name.clone()), done);
        }
    }
    check_scan_is_current(state_dir, stored, interrupted.is_some()).map_err(with_replan_hint)?;
    check_space(storage, plan, places, &devices).map_err(|obstacle| obstacle.text)?;
    let sync_paths = prepare_sync_paths(storage, plan, &devices, &volumes, quarantine.as_deref())?;
    let quarantine = quarantine.map(|root| root.join(&stored.hash));
    Ok(LockedPlan { warnings, scheduler, sync_paths, quarantine, resumed, _locks: locks })
}

/// Checks whether the apply changes anything in `dir`. `hand_over` writes the recovery points or the marker, `mends`
/// repair top-level entries, and `arrival` and `departure` are the checkpoints of a partition move.
pub(in crate::engine) fn changes_log_dir(dir: &LogDirPlan) -> bool {
    dir.hand_over != HandOver::None
        || dir.removes_marker
        || !dir.mends.is_empty()
        || dir.arrival.is_some()
        || dir.departure.is_some()
        || dir.undo.as_ref().is_some_and(|undo| *undo != DirUndo::default())
        || changed_partitions(dir).next().is_some()
}

/// Refuses a plan that changes a directory which is not provably a log dir.
fn check_are_log_dirs(storage: &dyn Storage, plan: &RecoveryPlan, named_by: NamedBy) -> Result<(), String> {
    let changed: Vec<&LogDirPlan> = match plan.evacuation() {
        // The source is only read, and a target may be an empty directory that the plan formats.
        Some(evacuation) => evacuation.others.iter().filter(|dir| dir.arrival.is_none()).collect(),
        None if plan.is_outside_only() => Vec::new(),
        None => plan.log_dirs.iter().collect(),
    };
    for dir in changed.into_iter().filter(|dir| changes_log_dir(dir)) {
        if !is_log_dir(storage, &dir.path, named_by).map_err(|error| error.message())? {
            return Err(format!("{}: check log.dirs, and that its volume is mounted", not_a_log_dir_text(&dir.path)));
        }
    }
    Ok(())
}

/// Checks whether a job locks `dir`. `changed_dirs` are the real paths of the dirs that it changes.
pub(super) fn needs_lock(storage: &dyn Storage, dir: &Path, changed_dirs: &[PathBuf]) -> bool {
    // A dir that is missing or unreadable counts too, so that the attempt to lock it reports the error.
    changed_dirs.contains(&real_path(dir))
        || !dir.is_dir()
        || is_log_dir(storage, dir, NamedBy::Configuration).unwrap_or(true)
}

/// Checks that the state dir and the quarantine are outside the log dirs. Returns all log dirs and the quarantine's
/// absolute path.
fn check_job_dirs(
    state_dir: &Path,
    plan: &RecoveryPlan,
    also_locked: &[PathBuf],
) -> Result<(Vec<PathBuf>, Option<PathBuf>), String> {
    let absolute = |path| std::path::absolute::<&Path>(path).map_err(|error| error.to_string());
    let quarantine = plan.quarantine.as_deref().map(absolute).transpose()?;
    let log_dirs = distinct_log_dirs(plan, also_locked);
    check_outside_log_dirs(&absolute(state_dir)?, "state dir", &log_dirs)?;
    if let Some(quarantine) = &quarantine {
        check_outside_log_dirs(quarantine, "quarantine", &log_dirs)?;
    }
    Ok((log_dirs, quarantine))
}

/// Returns all configured log dirs without duplicates, starting with the plan's.
fn distinct_log_dirs(plan: &RecoveryPlan, also_locked: &[PathBuf]) -> Vec<PathBuf> {
    let mut log_dirs: Vec<PathBuf> = Vec::new();
    let planned = plan.log_dirs.iter().map(|dir| &dir.path);
    for dir in planned.chain(also_locked) {
        // Lock a directory with two names only once: the second attempt would fail on our own lock.
        if log_dirs.iter().all(|known_dir| real_path(known_dir) != real_path(dir)) {
            log_dirs.push(dir.clone());
        }
    }
    log_dirs
}

/// Resolves links, only so that two directories can be compared. A change through this path would bypass krescue's
/// check for unsafe links.
pub(super) fn real_path(dir: &Path) -> PathBuf {
    dir.canonicalize().unwrap_or_else(|_| dir.to_owned())
}

fn check_outside_log_dirs(path: &Path, what: &str, log_dirs: &[PathBuf]) -> Result<(), String> {
    let Ok(real) = existing_ancestor(path).canonicalize() else { return Ok(()) };
    let Some(dir) = log_dirs.iter().find(|dir| real.starts_with(real_path(dir))) else { return Ok(()) };
    Err(format!("the {what} {} is inside the log dir {}: choose another location", path.display(), dir.display()))
}

/// Refuses if a process uses a file in `locked`, or one of the other files that the plan deletes.
fn check_no_open_files(plan: &RecoveryPlan, locked: &[PathBuf]) -> Result<(), String> {
    let outside = plan.partitions().filter(|log| log.is_outside());
    let files = outside.flat_map(|dir| dir.steps.iter().map(|step| Path::new(&dir.dir_name).join(&step.file)));
    let paths: Vec<PathBuf> = files.chain(locked.iter().cloned()).collect();
    let what = if locked.is_empty() { "a file" } else { "the log dir" };
    let users = users_in(&paths);
    let Some(user) = users.first() else { return Ok(()) };
    let file = user.file.display();
    Err(format!("{what} is still in use: process {} ({}) has {file} open or mapped", user.pid, user.command))
}

/// Refuses if another process holds the lock of a log dir, or has a file in it open for writing.
fn check_no_lock_or_writer(log_dirs: &[PathBuf]) -> Result<(), String> {
    for dir in log_dirs {
        if let Ok(LockState::Held { pid }) = lock_state(dir) {
            // The kernel reports no pid for the kind of lock that krescue takes, so look for a process with open files.
            let pid = pid.or_else(|| writers_in(std::slice::from_ref(dir)).first().map(|writer| writer.pid));
            let holder = LockError::Held { dir: dir.clone(), pid };
            return Err(format!("{holder}: stop it first"));
        }
    }
    let writers = writers_in(log_dirs);
    let Some(writer) = writers.first() else { return Ok(()) };
    let file = writer.file.display();
    Err(format!("process {} ({}) has {file} open for writing: stop it first", writer.pid, writer.command))
}

/// Locks every log dir. An I/O error is only a warning for a log dir that the plan does not change.
fn lock_all(
    storage: &dyn Storage,
    plan: &RecoveryPlan,
    log_dirs: &[PathBuf],
    owner: NewOwner,
    notes: &mut Vec<String>,
) -> Result<Vec<LogDirLock>, String> {
    let changed = plan.log_dirs.iter().filter(|dir| changes_log_dir(dir));
    let changed: Vec<PathBuf> = changed.filter_map(|dir| std::fs::canonicalize(&dir.path).ok()).collect();
    let mut locks = Vec::new();
    for dir in log_dirs.iter().filter(|dir| needs_lock(storage, dir, &changed)) {
        match LogDirLock::acquire_for(storage, dir, owner) {
            Ok(lock) => {
                tracing::debug!(target: "engine", log_dir = ?dir, "Locked a log dir");
                locks.push(lock);
            }
            Err(LockError::Disk(error)) if !changed.contains(&real_path(dir)) => {
                notes.push(format!("not locked and left unchanged: {}", error.message()));
            }
            // A cleanup or a move must work without a free inode. No broker can create the lock file then either.
            Err(LockError::Disk(error))
                if error.is_out_of_space() && matches!(plan.act, PlanKind::CleanUp | PlanKind::Move) =>
            {
                notes.push(format!("not locked: {}", error.message()));
            }
            Err(LockError::Disk(error)) => return Err(error.message()),
            Err(held @ LockError::Held { .. }) => return Err(format!("{held}: stop it first")),
        }
    }
    Ok(locks)
}

/// Refuses to change a log dir on a read-only mount, and adds a warning to `notes` for a network file system.
pub(super) fn check_volume(dir: &LogDirPlan, volume: Option<&Volume>, notes: &mut Vec<String>) -> Result<(), String> {
    let Some(volume) = volume else { return Ok(()) };
    if volume.read_only && changes_log_dir(dir) {
        return Err(format!(
            "{} is mounted read-only ({}): find out why, then remount it read-write, or copy the log dir to another disk with {}",
            volume.mount_point.display(),
            dir.path.display(),
            CommandLine::evacuate()
        ));
    }
    if volume.is_network() {
        let path = dir.path.display();
        notes.push(format!("{path} is on {}: other hosts can write to it despite the lock", volume.fs_type));
    }
    Ok(())
}

/// Checks that a log dir's top-level files and its set of partitions match the plan. `interrupted` is the journal of an
/// interrupted run of the same plan, whose changes are accepted.
pub(super) fn check_log_dir_unchanged(
    storage: &dyn Storage,
    plan: &RecoveryPlan,
    dir: &LogDirPlan,
    interrupted: Option<&JournalContents>,
) -> Result<(), String> {
    // A plan that deletes only files outside the partitions does not depend on Kafka's files.
    if plan.is_outside_only() {
        return Ok(());
    }
    let listing = LogDirListing::read(storage, &dir.path).map_err(|error| error.message())?;
    let is_planned = |name: &str| {
        let found = dir.partitions.binary_search_by(|plan| plan.dir_name.as_str().cmp(name));
        found.is_ok() || is_renamed_dir(dir, name) || is_dir_of_move(plan, dir, name)
    };
    let unchanged = match interrupted {
        None => check_top_level_stamps(&dir.path, &dir.stamps, &top_level_stamps(&listing)),
        Some(_) => check_resumed_dir(storage, dir, &listing),
    };
    unchanged.and_then(|()| check_no_new_partitions(&listing, is_planned)).map_err(with_replan_hint)
}

/// Checks that a partition matches the plan. Returns the steps that an interrupted run applied.
pub(super) fn find_applied_steps(
    storage: &dyn Storage,
    dir: &LogDirPlan,
    plan: &PartitionPlan,
    interrupted: Option<&JournalContents>,
) -> Result<AppliedSteps, String> {
    // `reaches_end` is false for a partition that the plan skips or cannot repair, and so does not depend on.
    if !plan.verdict.reaches_end() {
        return Ok(AppliedSteps::default());
    }
    let path = dir.path.join(&plan.dir_name);
    let stamp_check = check_partition_stamps(storage, &path, &plan.stamps);
    if interrupted.is_some() && plan.is_compaction() {
        // A resumed compaction reads the keys again to see what is left to do, so no step counts as applied.
        let resumed = super::compaction::check_resumed_compaction(storage, &path, plan);
        return resumed.map(|()| AppliedSteps::default()).map_err(with_replan_hint);
    }
    // Matching stamps mean that no step was applied, except in a move, which first only copies the partition.
    let may_be_done = stamp_check.is_err() || matches!(plan.verdict, Verdict::Move(_));
    let done = if interrupted.is_some() && plan.is_changed() && may_be_done {
        StepMatcher::for_resume(storage, &dir.path, plan).find_applied().inspect(|done| {
            tracing::debug!(
                target: "engine",
                dir = ?plan.dir_name, applied = done.count(), planned = plan.steps.len(),
                "Found the progress of an interrupted run"
            );
        })
    } else {
        stamp_check.map(|()| AppliedSteps::default())
    };
    done.map_err(with_replan_hint)
}

/// Checks that a partition's steps outside `done` are permitted. Returns its directory's device, if they change it.
fn check_pending_steps(
    storage: &dyn Storage,
    dir: &LogDirPlan,
    plan: &PartitionPlan,
    done: &AppliedSteps,
) -> Result<Option<u64>, String> {
    if !plan.is_changed() {
        return Ok(None);
    }
    let path = dir.path.join(&plan.dir_name);
    let Some(stat) = if_exists(storage.stat(&path)).map_err(|error| error.message())? else {
        // An interrupted run removed it, or an undo will recreate it on the log dir's volume.
        return Ok(None);
    };
    let pending: Vec<&Step> = done.pending(&plan.steps).collect();
    check_steps_allowed(storage, &dir.path, &plan.dir_name, &pending)?;
    // Deleting a link changes only the volume of the log dir.
    let only_removes_link = matches!(pending[..], [step] if step.action == StepAction::RemoveDir) && path.is_symlink();
    Ok((!only_removes_link).then_some(stat.device))
}

pub(super) fn with_replan_hint(text: impl std::fmt::Display) -> String {
    format!("{text}: create a new plan")
}

/// Returns one path for each volume that will change, and creates the quarantine if there is one.
///
/// A symbolic link or a mount can put a partition on a different volume than its log dir.
fn prepare_sync_paths(
    storage: &dyn Storage,
    plan: &RecoveryPlan,
    devices: &PartitionDevices<'_>,
    volumes: &[Option<Volume>],
    quarantine: Option<&Path>,
) -> Result<BTreeMap<u64, PathBuf>, String> {
    let mut paths = BTreeMap::new();
    for (dir, volume) in plan.log_dirs.iter().zip(volumes) {
        if let Some(volume) = volume
            && changes_log_dir(dir)
        {
            // Prefer the device number of the files, because a simulated volume reports a made-up one.
            let device = device_of(&dir.path).unwrap_or(volume.device);
            paths.insert(device, dir.path.clone());
        }
        for plan in changed_partitions(dir) {
            if let Some(device) = devices.get(&(dir.path.as_path(), plan.dir_name.as_str())) {
                paths.entry(*device).or_insert_with(|| dir.path.join(&plan.dir_name));
            }
        }
        // The recovery points and the marker also vouch for partitions that need no step.
        let is_handed_over =
            |log: &&PartitionPlan| dir.hand_over != HandOver::None && log.verdict.reaches_end() && log.steps.is_empty();
        for plan in dir.partitions.iter().filter(is_handed_over) {
            let path = dir.path.join(&plan.dir_name);
            if let Some(stat) = if_exists(storage.stat(&path)).map_err(|error| error.message())? {
                paths.entry(stat.device).or_insert(path);
            }
        }
    }
    if let Some(quarantine) = quarantine
        && plan.log_dirs.iter().any(changes_log_dir)
    {
        // This syncs only the directories that it creates. `false` means that no earlier job's changes need a sync.
        let changed = ChangeTracker::new(storage, false);
        let created = changed.create_dir(quarantine).and_then(|()| changed.sync(std::iter::empty()));
        let stat = created.and_then(|()| storage.stat(quarantine)).map_err(|error| error.message())?;
        paths.entry(stat.device).or_insert_with(|| quarantine.to_owned());
    }
    Ok(paths)
}

/// The reason why a plan cannot be applied now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ApplyObstacle {
    /// The cause and its remedy, in lower case and without a final period.
    pub(crate) text: String,
    pub(crate) shortage: Option<SpaceShortage>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SpaceShortage {
    pub(crate) path: PathBuf,
    pub(crate) bytes: u64,
}

impl From<String> for ApplyObstacle {
    fn from(text: String) -> Self {
        Self { text, shortage: None }
    }
}

/// Checks the locations, the mounts, the permissions and the space that `plan` needs. It changes no log dir.
pub(crate) fn check_obstacles(
    state_dir: &Path,
    plan: &RecoveryPlan,
    also_locked: &[PathBuf],
    named_by: NamedBy,
) -> Result<(), ApplyObstacle> {
    check_are_log_dirs(&RealStorage, plan, named_by)?;
    let (_, quarantine) = check_job_dirs(state_dir, plan, also_locked)?;
    let places = JobDirs { state_dir, quarantine: quarantine.as_deref(), has_job_folder: false };
    if let Some(evacuation) = plan.evacuation() {
        check_space(&RealStorage, plan, places, &PartitionDevices::new())?;
        return check_targets(&RealStorage, evacuation);
    }
    let mut devices = PartitionDevices::new();
    for dir in &plan.log_dirs {
        check_volume(dir, Volume::of(&dir.path).ok().as_ref(), &mut Vec::new())?;
        check_dir_permissions(dir)?;
        let logs: Vec<_> = changed_partitions(dir).collect();
        let checked = map_parallel_reads(&logs, |log| {
            let path = dir.path.join(&log.dir_name);
            let device = RealStorage.stat(&path).ok()?.device;
            let steps: Vec<&Step> = log.steps.iter().collect();
            let permitted = check_steps_allowed(&RealStorage, &dir.path, &log.dir_name, &steps);
            // A missing permission is reported here only if the partition is unchanged since planning. Otherwise an
            // interrupted run may have applied some steps, which only the job can find out. A recovery that was planned
            // only as a trial has no file stamps to compare, and counts as unchanged.
            let is_unchanged = || {
                let is_trial = log.verdict == Verdict::Recover && log.stamps.is_empty();
                is_trial || check_partition_stamps(&RealStorage, &path, &log.stamps).is_ok()
            };
            let permitted = if permitted.is_err() && is_unchanged() { permitted } else { Ok(()) };
            Some((log.dir_name.as_str(), device, permitted))
        });
        for (dir_name, device, permitted) in checked.into_iter().flatten() {
            permitted?;
            devices.insert((dir.path.as_path(), dir_name), device);
        }
    }
    check_space(&RealStorage, plan, places, &devices)
}

/// Checks that a log dir's top-level files can be changed.
fn check_dir_permissions(dir: &LogDirPlan) -> Result<(), String> {
    if !changes_log_dir(dir) {
        return Ok(());
    }
    check_dir_writable(&dir.path)?;
    check_new_file_owner(&dir.path, &dir.path.join(ANY_NEW_FILE))
}

fn check_steps_allowed(storage: &dyn Storage, log_dir: &Path, dir_name: &str, steps: &[&Step]) -> Result<(), String> {
    let dir = log_dir.join(dir_name);
    // Changing an owner or a mode, or removing the directory itself, needs no write permission on it.
    let changes_names = |step: &&Step| !matches!(step.action, StepAction::SetOwner { .. } | StepAction::RemoveDir);
    if steps.iter().any(changes_names) {
        check_dir_writable(&dir)?;
    }
    let mut creates_file = false;
    // A file that an earlier step renames still has its old name at this point.
    let mut old_names: BTreeMap<&str, PathBuf> = BTreeMap::new();
    for step in steps {
        let path = old_names.get(step.file.as_str()).cloned().unwrap_or_else(|| dir.join(&step.file));
        match &step.action {
            StepAction::SetLen { .. } => check_access(&path, Access::WRITE_OK)?,
            StepAction::Write { replaces: None, .. }
            | StepAction::CopyPart { replaces: None, .. }
            | StepAction::Allocate { replaces: None, .. } => creates_file = true,
            StepAction::Append { kept, .. } => {
                check_access(&path, Access::WRITE_OK)?;
                check_chown(&path, kept.owner.uid, kept.owner.gid)?;
            }
            StepAction::Restore { kept, replaces } => {
                if replaces.is_some() {
                    check_not_immutable(&path)?;
                }
                check_chown(&path, kept.owner.uid, kept.owner.gid)?;
            }
            StepAction::Write { .. } | StepAction::CopyPart { .. } | StepAction::Allocate { .. } => {
                check_not_immutable(&path)?;
                check_new_file_owner(log_dir, &path)?;
            }
            StepAction::Remove { .. } => check_not_immutable(&path)?,
            StepAction::CopyOut { to, .. } => {
                check_access(&path, Access::READ_OK)?;
                let stat = storage.stat(&path).map_err(|error| error.message())?;
                check_chown(&to.join(&step.file), stat.uid, stat.gid)?;
            }
            StepAction::MoveDir { from, to } => {
                for parent in [from, to].into_iter().filter_map(|path| path.parent()) {
                    check_dir_writable(parent)?;
                }
            }
            StepAction::RemoveDir => check_dir_writable(log_dir)?,
            StepAction::SetOwner { to, .. } => check_set_owner(&entry_path(&dir, &step.file), to)?,
            StepAction::Rename { to } => {
                check_not_immutable(&path)?;
                old_names.insert(to, path);
            }
        }
    }
    if creates_file {
        check_new_file_owner(log_dir, &dir.join(ANY_NEW_FILE))?;
    }
    Ok(())
}

pub(super) fn check_dir_writable(dir: &Path) -> Result<(), String> {
    check_access(dir, Access::WRITE_OK | Access::EXEC_OK)
}

fn check_access(path: &Path, mode: Access) -> Result<(), String> {
    files::check_access(path, mode).map_err(|error| permission_error(path, &error))
}

/// Checks for an immutable flag or a read-only mount. Otherwise only the directory's permissions decide about removal.
fn check_not_immutable(path: &Path) -> Result<(), String> {
    match access(path, Access::WRITE_OK) {
        Err(error @ (rustix::io::Errno::PERM | rustix::io::Errno::ROFS)) if !path.is_symlink() => {
            Err(permission_error(path, &error.into()))
        }
        _ => Ok(()),
    }
}

/// Checks that a new file at `path` can be given its required owner and group.
fn check_new_file_owner(log_dir: &Path, path: &Path) -> Result<(), String> {
    if geteuid().is_root() {
        return Ok(());
    }
    let owner = NewOwner::default().for_file(log_dir, path).map_err(|error| error.message())?;
    check_chown(path.ancestors().find(|ancestor| ancestor.exists()).unwrap_or(path), owner.uid, owner.gid)
}

pub(super) fn check_chown(path: &Path, uid: u32, gid: u32) -> Result<(), String> {
    let user = geteuid();
    if user.is_root() || (uid == user.as_raw() && may_give_to_group(gid)) {
        return Ok(());
    }
    Err(format!(
        "{} must be owned by user {uid} and group {gid}, but user {user} cannot change its owner: \
         run as that user or as root",
        path.display()
    ))
}

/// Checks that the owner of `path` can be changed. Symbolic links are refused.
pub(in crate::engine) fn check_set_owner(path: &Path, to: &FileOwner) -> Result<(), String> {
    if std::fs::symlink_metadata(path).is_ok_and(|stat| stat.is_symlink()) {
        return Err(format!("{} is a symbolic link: check its target and change the owner manually", path.display()));
    }
    check_not_immutable(path)?;
    files::check_may_set_attributes(path).map_err(|error| permission_error(path, &error))?;
    check_chown(path, to.uid, to.gid)?;
    match std::fs::metadata(path).map(|metadata| metadata.uid()) {
        Ok(owner) if !geteuid().is_root() && geteuid().as_raw() != owner => Err(format!(
            "only root can change {}, which belongs to user {owner}: run as root, or in a rescue pod with --user 0",
            path.display()
        )),
        _ => Ok(()),
    }
}

fn permission_error(path: &Path, error: &io::Error) -> String {
    let hint = match error.raw_os_error() {
        // An error without an OS code is krescue's refusal to follow a link. Its text already says what to do.
        None => return format!("{} cannot be changed: {error}", path.display()),
        Some(nix::libc::EPERM) => "check its attributes with lsattr",
        Some(nix::libc::EROFS) => "remount the volume read-write",
        _ => rights::by_user(
            "run as the broker's user or as root",
            "check the disk and its mount, or run as the broker's user",
        ),
    };
    format!("{} cannot be changed: {error}; {hint}", path.display())
}
