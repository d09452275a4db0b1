//! Finds the plans whose undo is blocked only by later plans.
//!
//! Undoing a later plan brings back the files that it found. That helps only if those are the files that the earlier plan
//! left. If the broker ran between the two plans, they are not, and no undo is offered.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::{Path, PathBuf};

use super::journal::{JournalContents, journal_hashes};
use super::kept_plans::{PlanBackup, missing_backup};
use crate::disk::{LogDirListing, RealStorage};
use crate::engine::PlanStore;
use crate::engine::apply::metadata_log::is_own_file;
use crate::engine::apply::unchanged::is_failed_dir;
use crate::engine::read::dir_facts::stamps;
use crate::engine::read::file_stamp::{list_log, stamps_of};
use crate::plan::FileStamp;
use crate::terms::{Order as _, Timestamp};

/// For the hash of each blocked plan, the hash of the plan to undo first. That one can be undone now.
pub(crate) type UndoOrder = BTreeMap<String, String>;

/// Returns the order for `backups`, which are all those of `state_dir`.
pub(crate) fn undo_order(state_dir: &Path, backups: &[PlanBackup]) -> UndoOrder {
    let mut order = UndoOrder::new();
    let (ready, blocked): (Vec<_>, Vec<_>) = backups.iter().partition(|backup| backup.why_not.is_none());
    if ready.is_empty() || blocked.is_empty() {
        return order;
    }
    let hashes = journal_hashes(state_dir).unwrap_or_default();
    let mut plans: Vec<_> = hashes.into_iter().filter_map(|hash| AppliedPlan::read(state_dir, hash)).collect();
    plans.order_by_key(|plan| plan.at);
    let is_ready = |plan: &AppliedPlan| ready.iter().any(|backup| backup.plan == plan.hash);
    for (index, plan) in plans.iter().enumerate().rev() {
        let later = plans.get(index + 1..).unwrap_or_default();
        if is_ready(plan) || !plan.has_backup || !plan.is_intact_without(later) {
            continue;
        }
        let blockers = later.iter().filter(|other| plan.folders.keys().any(|folder| other.change_of(folder).is_some()));
        let first_steps: Option<Vec<String>> = blockers
            .map(
                |blocker| {
                    if is_ready(blocker) { Some(blocker.hash.clone()) } else { order.get(&blocker.hash).cloned() }
                },
            )
            .collect();
        if let Some(first) = first_steps.and_then(|mut steps| steps.pop()) {
            order.insert(plan.hash.clone(), first);
        }
    }
    order
}

/// A folder whose files an undo compares with its plan.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Folder {
    LogDir(PathBuf),
    Partition(PathBuf),
}

impl Folder {
    /// Returns the [`digest`] of the files as they are now.
    fn digest_now(&self) -> Option<u64> {
        match self {
            Self::LogDir(path) => Some(digest(&stamps(&LogDirListing::read(&RealStorage, path).ok()?))),
            Self::Partition(path) => Some(digest(&stamps_of(&list_log(&RealStorage, path).ok()?))),
        }
    }
}

/// The [`digest`] of a folder's files before and after a plan.
struct FolderChange {
    before: u64,
    /// `None` if the job did not finish the folder.
    after: Option<u64>,
}

/// A plan that is in effect.
struct AppliedPlan {
    hash: String,
    at: Timestamp,
    has_backup: bool,
    folders: BTreeMap<Folder, FolderChange>,
}

impl AppliedPlan {
    fn read(state_dir: &Path, hash: String) -> Option<Self> {
        let journal = JournalContents::read(state_dir, &hash).ok()??;
        if journal.undone.is_some() || journal.begin.undoes.is_some() {
            return None;
        }
        let plan = PlanStore::new(state_dir).find(&hash).ok()?.plan;
        if plan.is_outside_only() {
            return None;
        }
        let mut folders = BTreeMap::new();
        for dir in plan.log_dirs.iter().filter(|dir| !is_failed_dir(dir)) {
            let before = digest(&dir.stamps);
            let notes = journal.dirs.get(&dir.path);
            let after = notes.map_or(Some(before), |notes| notes.final_stamps.as_deref().map(digest));
            folders.insert(Folder::LogDir(dir.path.clone()), FolderChange { before, after });
            for log in dir.partitions.iter().filter(|log| log.verdict.reaches_end() && !log.is_outside()) {
                let before = digest(&log.stamps);
                let notes = journal.log(&dir.path, &log.dir_name);
                let after = notes.map_or(Some(before), |notes| notes.final_stamps.as_deref().map(digest));
                folders.insert(Folder::Partition(dir.path.join(&log.dir_name)), FolderChange { before, after });
            }
        }
        let has_backup = plan.keeps_backup() && journal.undo_blocker().is_none() && missing_backup(&journal).is_none();
        Some(Self { hash, at: journal.begin.at, has_backup, folders })
    }

    fn change_of(&self, folder: &Folder) -> Option<&FolderChange> {
        self.folders.get(folder).filter(|change| change.after != Some(change.before))
    }

    /// Checks whether each folder would be as this plan left it, once the `later` plans are undone. The oldest is first.
    fn is_intact_without(&self, later: &[Self]) -> bool {
        self.folders.iter().all(|(folder, own)| {
            let Some(left) = own.after else {
                return true;
            };
            match later.iter().find_map(|plan| plan.change_of(folder)) {
                Some(next) => next.before == left,
                None => folder.digest_now() == Some(left),
            }
        })
    }
}

/// Sums up the names, lengths and modification times of files. An undo restores these, but not the inodes.
fn digest(stamps: &[FileStamp]) -> u64 {
    let of_file = |stamp: &FileStamp| {
        let mut hasher = DefaultHasher::new();
        (&stamp.name, stamp.len, stamp.mtime_ns).hash(&mut hasher);
        hasher.finish()
    };
    stamps.iter().filter(|stamp| !is_own_file(&stamp.name)).map(of_file).fold(0, u64::wrapping_add)
}
