//! Stores plans for a later apply, in `STATE/plans/HASH/`.
//!
//! | File | Content |
//! |---|---|
//! | `plan.jsonl.lz4` | the plan |
//! | `contents` | the file contents that its steps write |
//! | `loss.json` | its loss account, which lists the records that the plan deletes |
//! | `scanned.json` | the change times (`ctime`) of the scanned segments |
//! | `outline.json` | the partitions that a recovery covers, and the plans of those that are not routine |
//!
//! A plan's folder appears atomically: it is filled under a temporary name and then renamed.
//!
//! The change times show whether the scan behind a plan still holds. The plan's own *stamps* (each file's inode, length
//! and modification time) miss a write that keeps the modification time. The change times are kept beside the plan,
//! because a stored plan must keep its hash.
//!
//! The outline is a cache. Each `status` looks for partitions that wait for the operator to choose a repair, and need
//! not parse thousands of routine partitions for that.

use std::collections::HashSet;
use std::fs::File;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::admin_store;
use super::contents::ContentPack;
use super::damage_store::{DamageRecord, DamageStore, DamageSubject};
use super::plan_file::{self, plan_hash};
use crate::disk::{DiskAction, DiskError, FileVersion, Storage, files, if_exists, release_free_memory};
use crate::engine::EngineError;
use crate::engine::job::process::pid_exists;
use crate::format::file_name::{FileKind, segment_file_name};
use crate::log::Finding;
use crate::plan::loss::{LossAccount, LossOutlook, ReplicaHolders, Unchecked};
use crate::plan::{PartitionPlan, PlanKind, RecoveryPlan, StepAction, StepContent, Verdict};

const PLAN: &str = "plan.jsonl.lz4";
const CONTENTS: &str = "contents";
const LOSS: &str = "loss.json";
const OUTLINE: &str = "outline.json";
const SCANNED: &str = "scanned.json";
pub(super) const STAGING_PREFIX: &str = ".staging-";
pub(super) const MIN_HASH_DIGITS: usize = 8;
/// A plan with fewer routine partitions is read as quickly as its outline.
const MIN_ROUTINE_PARTITIONS: usize = 500;

/// Makes temporary names unique between threads.
static NEXT_TEMP_NUMBER: AtomicU64 = AtomicU64::new(0);

/// A plan that is not stored yet, with the file contents that its steps write.
#[derive(Debug)]
#[non_exhaustive]
pub struct DraftPlan {
    /// The plan's verdicts, findings and steps.
    pub plan: RecoveryPlan,
    /// Contents that did not fit the memory budget, if any.
    pub(in crate::engine) staging: Option<StagingFolder>,
}

impl DraftPlan {
    /// Returns a plan whose contents are all in memory.
    pub fn of(plan: RecoveryPlan) -> Self {
        Self { plan, staging: None }
    }

    /// Returns the plan's hash, which names it in the store.
    pub fn hash(&self) -> String {
        plan_hash(&self.plan)
    }

    /// Returns the bytes that a step writes.
    pub fn content(&self, content: &StepContent) -> Result<Arc<[u8]>, EngineError> {
        match (&content.bytes, &self.staging) {
            (Some(bytes), _) => Ok(Arc::clone(bytes)),
            (None, Some(staging)) => staging.pack.bytes(content),
            (None, None) => Err(EngineError::damaged("the plan", &"the content of a file is missing")),
        }
    }
}

/// A plan in the store.
#[derive(Debug)]
#[non_exhaustive]
pub struct StoredPlan {
    /// Its full hash in lower-case hex.
    pub hash: String,
    /// The plan. Its file contents are not in memory; read them with [`Self::content`].
    pub plan: RecoveryPlan,
    pack: ContentPack,
    _in_use: Option<File>,
}

impl StoredPlan {
    /// Returns the bytes that a step writes, verified against their hash.
    pub fn content(&self, content: &StepContent) -> Result<Arc<[u8]>, EngineError> {
        self.pack.bytes(content)
    }
}

/// A temporary folder for the contents of a plan that is not stored yet. Dropping it removes the folder.
#[derive(Debug)]
pub(in crate::engine) struct StagingFolder {
    dir: RemoveOnDrop,
    pub(in crate::engine) pack: ContentPack,
}

#[derive(Debug)]
struct RemoveOnDrop(PathBuf);

impl Drop for RemoveOnDrop {
    fn drop(&mut self) {
        // The folder is already gone if it became a plan's. After any other failure, the next save tries again.
        let _ = files::remove_dir_all(&self.0);
    }
}

/// The plans of one state dir.
#[derive(Debug, Clone)]
pub struct PlanStore {
    pub(super) plans: PathBuf,
}

impl PlanStore {
    /// Returns the store of a state dir; nothing is created yet.
    pub fn new(state_dir: &Path) -> Self {
        Self { plans: state_dir.join("plans") }
    }

    pub(in crate::engine) fn create_staging(&self) -> Result<StagingFolder, DiskError> {
        create_dirs(&self.plans)?;
        let number = NEXT_TEMP_NUMBER.fetch_add(1, Ordering::Relaxed);
        let dir = self.plans.join(format!("{STAGING_PREFIX}{}-{number}", std::process::id()));
        create_dirs(&dir)?;
        let path = dir.join(CONTENTS);
        // A dead process with the same id may have left one.
        remove_if_there(&path)?;
        let pack = ContentPack::create(&path)?;
        Ok(StagingFolder { dir: RemoveOnDrop(dir), pack })
    }

    /// Stores a plan durably and returns it; storing the same plan again changes nothing.
    pub fn save(&self, made: DraftPlan) -> Result<StoredPlan, EngineError> {
        self.remove_dead_staging();
        let DraftPlan { mut plan, staging } = made;
        let staging = staging.map_or_else(|| self.create_staging(), Ok)?;
        for content in contents_of(&mut plan) {
            staging.pack.store(content)?;
        }
        let hash = plan_hash(&plan);
        let folder = self.plans.join(&hash);
        if folder.join(PLAN).exists() {
            return self.reopen_and_refresh(&hash, plan);
        }
        let StagingFolder { dir, pack } = staging;
        let path = dir.0.join(PLAN);
        write_plan(&path, &mut plan)?;
        pack.sync().map_err(DiskError::of(DiskAction::Sync, &dir.0.join(CONTENTS)))?;
        sync_dir(&dir.0)?;
        match files::rename(&dir.0, &folder) {
            Ok(()) => sync_dir(&self.plans)?,
            // Another krescue stored the same plan meanwhile.
            Err(_) if folder.join(PLAN).exists() => return self.open(&hash),
            Err(error) => return Err(DiskError::new(DiskAction::Rename, &dir.0, error).into()),
        }
        tracing::debug!(target: "engine", "Stored plan {hash}");
        Ok(StoredPlan { hash, plan, pack: pack.with_path(folder.join(CONTENTS)), _in_use: mark_in_use(&folder) })
    }

    /// Reopens an already stored plan and refreshes its findings and its modification time. Findings are not part of
    /// the hash and can change, for example when a volume fills up.
    fn reopen_and_refresh(&self, hash: &str, mut newer: RecoveryPlan) -> Result<StoredPlan, EngineError> {
        // The stored plan has the same steps and stamps, and two copies of a large one would double the peak memory.
        for log in newer.log_dirs.iter_mut().flat_map(|dir| &mut dir.partitions) {
            log.steps = Vec::new();
            log.stamps = Vec::new();
            log.segments.retain(|segment| segment.scanned);
            log.segments.shrink_to_fit();
        }
        release_free_memory();
        let mut stored = self.open(hash)?;
        for (dir, newer_dir) in stored.plan.log_dirs.iter_mut().zip(newer.log_dirs) {
            dir.findings = newer_dir.findings;
            for (log, newer_log) in dir.partitions.iter_mut().zip(newer_dir.partitions) {
                if log.dir_name == newer_log.dir_name {
                    refresh_unhashed_fields(log, newer_log);
                }
            }
        }
        let folder = self.plans.join(hash);
        let path = folder.join(PLAN);
        let number = NEXT_TEMP_NUMBER.fetch_add(1, Ordering::Relaxed);
        let temp = folder.join(format!("{PLAN}.{}.{number}", std::process::id()));
        let is_refreshed = write_plan(&temp, &mut stored.plan).is_ok() && files::rename(&temp, &path).is_ok();
        // If the state volume is full, the stored file stays as it was. The refreshed findings are still returned.
        if !is_refreshed {
            let path = path.display();
            tracing::warn!(target: "engine", "krescue could not update the findings in {path}. The plan is valid.");
            let _ = files::remove_file(&temp);
        }
        Ok(stored)
    }

    /// Stores the loss account that was shown with a plan. The hash does not cover it, because it depends on the time
    /// and on the other brokers.
    pub(crate) fn save_loss(&self, hash: &str, loss: &LossAccount) -> Result<(), EngineError> {
        admin_store::write_json(&self.plans.join(hash).join(LOSS), loss)
    }

    /// Returns the stored loss account of a plan, or else one that is derived from the plan alone.
    pub(crate) fn loss_of(&self, stored: &StoredPlan) -> LossAccount {
        self.saved_loss(&stored.hash).unwrap_or_else(|| {
            let mut loss = LossAccount::of_plan(&stored.plan, LossOutlook::AfterPlan, &|_| ReplicaHolders::default());
            loss.unchecked.extend([Unchecked::Leader, Unchecked::Retention]);
            loss
        })
    }

    /// Returns the loss account that was stored with the plan `hash`, without reading the plan.
    pub(crate) fn saved_loss(&self, hash: &str) -> Option<LossAccount> {
        self.side_file(hash, LOSS)
    }

    /// Reads a file beside the plan `hash`; `None` if it is missing or damaged.
    fn side_file<T: DeserializeOwned>(&self, hash: &str, name: &str) -> Option<T> {
        serde_json::from_slice(&std::fs::read(self.plans.join(hash).join(name)).ok()?).ok()
    }

    /// Returns the stored plan whose hash begins with `prefix`, at least 8 hex digits of any case.
    pub fn find(&self, prefix: &str) -> Result<StoredPlan, EngineError> {
        let lowercase = prefix.to_ascii_lowercase();
        if lowercase.len() < MIN_HASH_DIGITS || !lowercase.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Err(EngineError::BadPlanHash { prefix: prefix.to_owned() });
        }
        let mut matching = self.hashes()?;
        matching.retain(|hash| hash.starts_with(&lowercase));
        match matching.as_slice() {
            [hash] => self.open(hash),
            [] => Err(EngineError::NoSuchPlan { prefix: prefix.to_owned(), plans: self.plans.clone() }),
            several => Err(EngineError::AmbiguousPlan { prefix: prefix.to_owned(), count: several.len() }),
        }
    }

    /// Returns the hashes of all stored plans, sorted.
    pub fn hashes(&self) -> Result<Vec<String>, EngineError> {
        Ok(file_names(&self.plans)?.into_iter().filter(|name| is_plan_hash(name)).collect())
    }

    /// Returns the stored recovery plans of these log dirs, newest first. Each is read lazily.
    pub fn recoveries<'a>(&'a self, log_dirs: &'a [PathBuf]) -> impl Iterator<Item = RecoveryPlan> + 'a {
        self.recovery_hashes(log_dirs).filter_map(|hash| self.read(&hash).ok())
    }

    /// Returns the hashes of [`Self::recoveries`]. It reads only the first line of each plan.
    fn recovery_hashes<'a>(&'a self, log_dirs: &'a [PathBuf]) -> impl Iterator<Item = String> + 'a {
        let with_time = |hash: String| Some((std::fs::metadata(self.plans.join(&hash)).ok()?.modified().ok()?, hash));
        let mut by_time: Vec<_> = self.hashes().unwrap_or_default().into_iter().filter_map(with_time).collect();
        by_time.sort();
        by_time.into_iter().rev().map(|(_, hash)| hash).filter(move |hash| {
            File::open(self.plans.join(hash).join(PLAN))
                .and_then(plan_file::unpack_head)
                .is_ok_and(|plan| plan.is_recovery() && plan.log_dirs.iter().map(|dir| &dir.path).eq(log_dirs))
        })
    }

    /// Reads the plan like [`Self::find`]. With a full hash, it reads none of the contents that the plan writes.
    pub(crate) fn read(&self, hash: &str) -> Result<RecoveryPlan, EngineError> {
        if !is_plan_hash(hash) {
            return Ok(self.find(hash)?.plan);
        }
        let path = self.plans.join(hash).join(PLAN);
        let plan = read_plan(&path)?;
        if plan_hash(&plan) != hash {
            return Err(EngineError::damaged(&path, &"it does not match its hash"));
        }
        Ok(plan)
    }

    fn open(&self, hash: &str) -> Result<StoredPlan, EngineError> {
        let folder = self.plans.join(hash);
        let in_use = mark_in_use(&folder);
        let plan = self.read(hash)?;
        let pack = ContentPack::open(&folder.join(CONTENTS))?;
        Ok(StoredPlan { hash: hash.to_owned(), plan, pack, _in_use: in_use })
    }

    fn remove_dead_staging(&self) {
        let entries = std::fs::read_dir(&self.plans).into_iter().flatten();
        for entry in entries.flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            let pid = name
                .strip_prefix(STAGING_PREFIX)
                .and_then(|rest| rest.split('-').next())
                .and_then(|pid| pid.parse().ok());
            if pid.is_some_and(|pid| !pid_exists(pid)) {
                tracing::debug!(target: "engine", path = ?entry.path(), "Removing a stale staging folder");
                let _ = files::remove_dir_all(&entry.path());
            }
        }
    }

    /// Stores the outline of a large recovery whose partitions are mostly routine. A failure only costs time later.
    pub(crate) fn save_outline(&self, stored: &StoredPlan) {
        let outline = if stored.plan.is_recovery() { outline_of(&stored.plan) } else { Vec::new() };
        let routine: usize = outline.iter().map(|dir| dir.routine.len()).sum();
        let others: usize = outline.iter().map(|dir| dir.others.len()).sum();
        if routine >= MIN_ROUTINE_PARTITIONS.max(others) {
            let _ = admin_store::write_json(&self.plans.join(&stored.hash).join(OUTLINE), &outline);
        }
    }

    /// Returns the outlines of [`Self::recoveries`], each in the order of `log_dirs`.
    pub(crate) fn outlines<'a>(&'a self, log_dirs: &'a [PathBuf]) -> impl Iterator<Item = Vec<DirOutline>> + 'a {
        self.recovery_hashes(log_dirs)
            .filter_map(|hash| self.side_file(&hash, OUTLINE).or_else(|| Some(outline_of(&self.read(&hash).ok()?))))
    }

    /// Stores the change times of the segments that a plan has scanned. `before_scan` has cached the listings.
    pub(crate) fn save_change_times(&self, stored: &StoredPlan, before_scan: &dyn Storage) -> Result<(), EngineError> {
        let mut segments = Vec::new();
        for (log_dir, log) in recovered_partitions(&stored.plan) {
            let names: HashSet<_> = scanned_segments(log).map(|(name, _)| name).collect();
            if names.is_empty() {
                continue;
            }
            let dir = log_dir.join(&log.dir_name);
            // The job refuses a partition that cannot be listed.
            let files = before_scan.list(&dir).into_iter().flatten();
            let files = files.filter(|file| names.contains(&file.name));
            segments.extend(files.map(|file| (dir.join(&file.name), file.stat.changed_ns)));
        }
        if segments.is_empty() {
            return Ok(());
        }
        let folder = self.plans.join(&stored.hash);
        let contents = change_time(&folder.join(CONTENTS));
        admin_store::write_json(&folder.join(SCANNED), &ChangeTimes { contents, segments })
    }

    /// Returns a scanned segment whose change time differs from the stored one, if those times are valid on this host.
    fn changed_segment(&self, hash: &str) -> Option<PathBuf> {
        let times: ChangeTimes = self.side_file(hash, SCANNED)?;
        if times.contents != change_time(&self.plans.join(hash).join(CONTENTS)) {
            return None;
        }
        times.segments.into_iter().find_map(|(path, saved)| (change_time(&path) != Some(saved)).then_some(path))
    }
}

fn refresh_unhashed_fields(stored: &mut PartitionPlan, newer: PartitionPlan) {
    stored.findings = newer.findings;
    // A scan that skipped batches can give the same steps as a full read, so keep the newer record of what was read.
    for scanned in newer.segments {
        if let Some(older) = stored.segments.iter_mut().rfind(|older| older.base_offset == scanned.base_offset) {
            *older = scanned;
        }
    }
    // For a partition without applied steps, the hash does not cover the exact verdict.
    if !stored.verdict.is_applied() && !newer.verdict.is_applied() {
        stored.verdict = newer.verdict;
    }
}

pub(super) fn is_plan_hash(name: &str) -> bool {
    name.len() == 64 && name.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Takes the shared lock that keeps a plan's folder from being pruned, if the file system has locks.
fn mark_in_use(folder: &Path) -> Option<File> {
    File::open(folder).ok().filter(|file| file.lock_shared().is_ok())
}

fn write_plan(path: &Path, plan: &mut RecoveryPlan) -> Result<(), EngineError> {
    let packed = plan_file::pack(plan).map_err(|error| EngineError::damaged(path, &error))?;
    Ok(write_synced(path, &packed)?)
}

fn read_plan(path: &Path) -> Result<RecoveryPlan, EngineError> {
    let packed = std::fs::read(path).map_err(DiskError::of(DiskAction::Read, path))?;
    plan_file::unpack(&packed).map_err(|error| EngineError::damaged(path, &error))
}

fn contents_of(plan: &mut RecoveryPlan) -> impl Iterator<Item = &mut StepContent> {
    plan.log_dirs.iter_mut().flat_map(|dir| &mut dir.partitions).flat_map(|partition| {
        let written = partition.steps.iter_mut().filter_map(|step| match &mut step.action {
            StepAction::Write { content, .. } => Some(content),
            _ => None,
        });
        let salvage = match &mut partition.verdict {
            Verdict::Salvage(salvage) => Some(salvage.new_contents_mut()),
            _ => None,
        };
        written.chain(salvage.into_iter().flatten())
    })
}

/// Creates a directory and its parents with mode 0700.
pub(in crate::engine) fn create_dirs(dir: &Path) -> Result<(), DiskError> {
    files::create_dir_all(dir, 0o700).map_err(DiskError::of(DiskAction::Create, dir))
}

/// Writes a file with mode 0600 and syncs it.
pub(in crate::engine) fn write_synced(path: &Path, bytes: &[u8]) -> Result<(), DiskError> {
    let mut file = files::create(path, files::PRIVATE_MODE).map_err(DiskError::of(DiskAction::Create, path))?;
    file.write_all(bytes).and_then(|()| file.sync_all()).map_err(DiskError::of(DiskAction::Write, path))
}

/// Gives `path` all of `bytes` at once, by way of the synced file `temp`.
pub(in crate::engine) fn replace_synced(path: &Path, temp: &Path, bytes: &[u8]) -> Result<(), DiskError> {
    write_synced(temp, bytes)?;
    files::rename(temp, path).map_err(DiskError::of(DiskAction::Rename, temp))
}

pub(in crate::engine) fn read_if_exists(path: &Path) -> Result<Option<Vec<u8>>, DiskError> {
    if_exists(std::fs::read(path).map_err(DiskError::of(DiskAction::Read, path)))
}

/// Returns the names in a directory, sorted. A missing directory counts as empty.
pub(in crate::engine) fn file_names(dir: &Path) -> Result<Vec<String>, DiskError> {
    let entries = if_exists(std::fs::read_dir(dir).map_err(DiskError::of(DiskAction::List, dir)))?;
    let entries = entries.into_iter().flatten().flatten();
    let mut names: Vec<String> = entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
    names.sort();
    Ok(names)
}

/// Syncs a directory, which makes its entries durable.
pub(in crate::engine) fn sync_dir(dir: &Path) -> Result<(), DiskError> {
    File::open(dir).and_then(|file| file.sync_all()).map_err(DiskError::of(DiskAction::Sync, dir))
}

pub(super) fn remove_if_there(path: &Path) -> Result<(), DiskError> {
    if_exists(files::remove_file(path).map_err(DiskError::of(DiskAction::Remove, path))).map(drop)
}

/// The partitions that a plan covers in one log dir.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct DirOutline {
    /// The dir names of those that lose nothing.
    pub(crate) routine: Vec<String>,
    pub(crate) others: Vec<PartitionPlan>,
}

fn outline_of(plan: &RecoveryPlan) -> Vec<DirOutline> {
    let outlines = plan.log_dirs.iter().map(|dir| {
        let mut outline = DirOutline { routine: Vec::new(), others: Vec::new() };
        for log in &dir.partitions {
            match log.verdict {
                Verdict::Skipped { .. } => {}
                Verdict::Nothing | Verdict::Recover if log.findings.iter().all(Finding::is_routine_note) => {
                    outline.routine.push(log.dir_name.clone());
                }
                _ => outline.others.push(log.clone()),
            }
        }
        outline
    });
    outlines.collect()
}

/// The change times of the files that a plan has scanned, in nanoseconds.
#[derive(Serialize, Deserialize)]
struct ChangeTimes {
    /// That of the plan's `contents` file. If it differs, the host was restored from an archive, and all differ.
    contents: Option<i64>,
    segments: Vec<(PathBuf, i64)>,
}

/// Fails if a segment that the plan has scanned was changed, or was found damaged, since.
///
/// The change times do not count for a resumed job: its own steps, and the remedy for its failure, set them too.
pub(in crate::engine) fn check_scan_is_current(
    state_dir: &Path,
    stored: &StoredPlan,
    is_resumed: bool,
) -> Result<(), String> {
    let stale = |path: &Path, how: &str| format!("{} {how} since the plan was made", path.display());
    let damage = DamageStore::open(state_dir, false);
    for (log_dir, log) in recovered_partitions(&stored.plan) {
        let mut records = damage.records_in(log_dir, &log.dir_name).iter();
        if let Some(record) = records.find(|record| damage_contradicts_plan(record, log)) {
            let path = log_dir.join(&log.dir_name).join(&record.file.name);
            return Err(stale(&path, "was found damaged"));
        }
    }
    if !is_resumed && let Some(path) = PlanStore::new(state_dir).changed_segment(&stored.hash) {
        return Err(stale(&path, "or its attributes changed"));
    }
    Ok(())
}

/// Checks whether a record is about bytes that the plan takes for valid. A salvage repairs the recorded damage.
fn damage_contradicts_plan(record: &DamageRecord, log: &PartitionPlan) -> bool {
    let DamageSubject::Place { place, .. } = &record.subject else {
        return false;
    };
    let name = &record.file.name;
    let position = place.position.0;
    let is_same_file_version = log.stamps.contains(&record.file);
    let is_taken_for_valid = scanned_segments(log).any(|(file, valid_bytes)| file == *name && position < valid_bytes);
    let mut findings = log.findings.iter().filter(|finding| finding.file.as_ref() == Some(name));
    let is_reported = findings.any(|finding| finding.position.is_some_and(|at| at.0 <= position));
    log.verdict.salvage().is_none() && is_same_file_version && is_taken_for_valid && !is_reported
}

/// Returns the partitions that a plan recovers in Kafka's place, each with its log dir. `reaches_end` leaves out those
/// that are skipped, undecided, unreadable or cannot be loaded.
fn recovered_partitions(plan: &RecoveryPlan) -> impl Iterator<Item = (&Path, &PartitionPlan)> {
    let recovers = matches!(plan.act, PlanKind::Recover | PlanKind::Truncate) && plan.undoes.is_none();
    let dirs = if recovers { plan.log_dirs.as_slice() } else { &[] };
    dirs.iter()
        .flat_map(|dir| dir.partitions.iter().map(move |log| (dir.path.as_path(), log)))
        .filter(|(_, log)| log.verdict.reaches_end())
}

/// Returns the name and the valid bytes of each segment in which the scan found any.
fn scanned_segments(log: &PartitionPlan) -> impl Iterator<Item = (String, u64)> {
    log.segments.iter().filter_map(|segment| {
        let valid = segment.valid_bytes.filter(|bytes| segment.scanned && *bytes > 0)?;
        Some((segment_file_name(segment.base_offset, FileKind::Log), valid))
    })
}

fn change_time(path: &Path) -> Option<i64> {
    FileVersion::of(path).map(|version| version.changed_ns)
}
