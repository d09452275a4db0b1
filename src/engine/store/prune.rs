//! Deletes old plans, their journals and the jobs that applied them, so that the state dir stays bounded.
//!
//! Whatever an undo, a backup or a resumable job needs stays, and so does anything that cannot be read. The audit log
//! and the saved settings of a cluster refer to no other file. A deletion that fails is tried again by the next run.

use std::collections::BTreeSet;
use std::fs::{File, TryLockError};
use std::path::Path;

use super::plan_store::{STAGING_PREFIX, is_plan_hash};
use crate::disk::{DiskAction, DiskError, ListedEntry, RealStorage, Storage as _, files, if_exists};
use crate::engine::backup::journal::{JournalContents, journal_path};
use crate::engine::{JobOutcome, JobState, JobSummary, jobs_dir, list_jobs};
use crate::terms::Order;

/// The most plans that are kept, and the most jobs.
const MAX_FOLDERS: usize = 100;
/// Older plans or jobs are deleted once the newer ones take this many bytes.
const MAX_BYTES: u64 = 256 << 20;
/// The newest plans and jobs that are kept whatever their size, so that an operator can compare large plans.
const MIN_FOLDERS: usize = 8;
/// Plans for a running cluster are small, and a script may make one for each topic before it applies any.
const MAX_ADMIN_PLANS: usize = 2000;

/// Deletes the old jobs, and the old offline plans with their journals.
pub(crate) fn prune_history(state_dir: &Path) {
    let plans = state_dir.join("plans");
    let jobs = jobs_dir(state_dir);
    let old_plans = old_folders(&plans);
    let old_jobs = old_folders(&jobs);
    if old_plans.is_empty() && old_jobs.is_empty() {
        return;
    }
    let Ok(summaries) = list_jobs(state_dir) else {
        return;
    };
    let needed = needed_jobs(state_dir, &summaries);
    let readable_ids: BTreeSet<&String> = summaries.iter().map(|job| &job.id.0).collect();
    for id in old_jobs {
        let dir = jobs.join(&id);
        let is_needed = needed.iter().any(|job| job.id.0 == id);
        let spec = dir.join("spec.json");
        let is_half_deleted = || is_missing(&spec) && dir.join("pid").exists();
        if !is_needed && (readable_ids.contains(&id) || is_half_deleted()) {
            // The spec is deleted first, so that the rest of the folder is not taken for a job that was killed.
            log_failure(remove_file(&spec).and_then(|()| remove_folder(&dir)));
        }
    }
    for hash in old_plans {
        if is_plan_hash(&hash) && !needed.iter().any(|job| job.spec.plan == hash) {
            log_failure(remove_unused_plan(state_dir, &plans, &hash));
        }
    }
}

/// Deletes all but the newest `MAX_ADMIN_PLANS` files in `dir`. It holds either the unapplied plans for a running
/// cluster, or the lists of the records that those plans would lose.
pub(super) fn prune_admin_plans(dir: &Path) {
    for file in newest_first(dir).iter().skip(MAX_ADMIN_PLANS) {
        log_failure(remove_file(&dir.join(&file.name)));
    }
}

/// Returns the jobs that are running or can be resumed, and the last one that changed each set of log dirs, which shows
/// whether an earlier interruption still matters. `jobs` has the oldest first. A job's `also_locked` names its log
/// dirs.
fn needed_jobs<'a>(state_dir: &Path, jobs: &'a [JobSummary]) -> Vec<&'a JobSummary> {
    let mut seen_log_dirs = BTreeSet::new();
    let mut seen_plans = BTreeSet::new();
    let is_needed = |job: &&'a JobSummary| {
        let is_finished = match job.state {
            JobState::Running => return true,
            JobState::Ended(JobOutcome::Refused { .. }) => return false,
            JobState::Ended(JobOutcome::Done | JobOutcome::DoneButLeft { .. }) => true,
            JobState::Ended(_) | JobState::Killed => false,
        };
        let is_last_of_plan = seen_plans.insert(&job.spec.plan);
        let is_last_on_log_dirs = seen_log_dirs.insert(&job.spec.also_locked);
        let may_be_interrupted = || journal_may_match(state_dir, &job.spec.plan, JournalContents::is_interrupted);
        is_last_on_log_dirs || is_last_of_plan && !is_finished && may_be_interrupted()
    };
    jobs.iter().rev().filter(is_needed).collect()
}

fn remove_unused_plan(state_dir: &Path, plans: &Path, hash: &str) -> Result<(), DiskError> {
    let folder = plans.join(hash);
    // A process that has opened the plan shares this lock, so none can start to apply it after the journal is read.
    let Ok(lock) = File::open(&folder) else {
        return Ok(());
    };
    let is_needed = |journal: &JournalContents| {
        // The quarantine dir holds the plan's backup. It counts until it was purged and is really gone.
        let has_backup = |quarantine: &Path| journal.purged_at.is_none() || !is_missing(quarantine);
        journal.is_interrupted() || journal.latest_run.quarantine.as_deref().is_some_and(has_backup)
    };
    if matches!(lock.try_lock(), Err(TryLockError::WouldBlock)) || journal_may_match(state_dir, hash, is_needed) {
        return Ok(());
    }
    remove_file(&journal_path(state_dir, hash))?;
    // The rename removes the plan atomically. If krescue is killed, the next save deletes the staging folder.
    let renamed = plans.join(format!("{STAGING_PREFIX}{}-{hash}", std::process::id()));
    RealStorage.rename(&folder, &renamed)?;
    remove_folder(&renamed)
}

/// Checks whether a plan has a journal that passes `test` or cannot be read.
fn journal_may_match(state_dir: &Path, hash: &str, test: impl Fn(&JournalContents) -> bool) -> bool {
    JournalContents::read(state_dir, hash).map_or(true, |journal| journal.as_ref().is_some_and(test))
}

/// Returns the names of the folders in `dir` that exceed the limits.
fn old_folders(dir: &Path) -> Vec<String> {
    let mut old = Vec::new();
    let mut bytes = 0;
    let folders = newest_first(dir);
    if folders.len() <= MIN_FOLDERS {
        return old;
    }
    for (index, folder) in folders.into_iter().enumerate() {
        let path = dir.join(&folder.name);
        if index < MIN_FOLDERS || index < MAX_FOLDERS && bytes <= MAX_BYTES {
            bytes += newest_first(&path).iter().map(|file| file.stat.len).sum::<u64>();
        } else if !path.is_symlink() {
            old.push(folder.name);
        }
    }
    old
}

fn newest_first(dir: &Path) -> Vec<ListedEntry> {
    // `|_| false` leaves no entry out.
    let (mut entries, _) = RealStorage.list_sparing(dir, |_| false).unwrap_or_default();
    entries.order_by_key(|file| file.stat.mtime_ns);
    entries.reverse();
    entries
}

fn remove_folder(dir: &Path) -> Result<(), DiskError> {
    files::remove_dir_all(dir).map_err(DiskError::of(DiskAction::Remove, dir))
}

fn remove_file(path: &Path) -> Result<(), DiskError> {
    if_exists(RealStorage.remove(path)).map(drop)
}

fn is_missing(path: &Path) -> bool {
    RealStorage.stat(path).is_err_and(|error| error.is_not_found())
}

fn log_failure(result: Result<(), DiskError>) {
    if let Err(error) = result {
        tracing::debug!(target: "engine", error = %error.message(), "Cannot delete an old record");
    }
}
