//! Lists and purges the backups in the quarantine, plan by plan.

use std::fs::Metadata;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use super::journal::{JournalContents, JournalLine, drop_backup_records, journal_hashes};
use super::saves::Save;
use crate::disk::{DiskAction, DiskError, files};
use crate::engine::audit::audit_file::{AuditAction, AuditEntry, audit_line};
use crate::engine::job::handle::{JobState, list_jobs};
use crate::engine::{EngineError, JobOutcome, Who, plan_undo};
use crate::plan::{Policy, RecoveryPlan};
use crate::terms::{Order, Timestamp};

/// The backup of one applied plan.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct PlanBackup {
    /// The hash of the applied plan.
    pub plan: String,
    pub at: Timestamp,
    pub who: Who,
    /// The plan's folder in the quarantine.
    pub dir: PathBuf,
    /// The total length of the folder's files, in bytes. Hard links count in full.
    pub bytes: u64,
    pub files: u64,
    /// The directory names of the partitions that the plan changes.
    pub partitions: Vec<String>,
    /// The outcome of the apply; `None` if it was killed.
    pub ended: Option<JobOutcome>,
    /// The reason why the plan cannot be undone; `None` if it can.
    pub why_not: Option<String>,
}

impl PlanBackup {
    /// Returns the size of the data in the backup. Holes and indexes are left out: an index is preallocated with 10 MiB
    /// of zeros, which not every file system stores as a hole.
    pub(crate) fn data_bytes(&self) -> u64 {
        let data = |name: &str, file: &Metadata| {
            if name.contains(".index") || name.contains(".timeindex") {
                return 0;
            }
            file.len().min(file.blocks().saturating_mul(512))
        };
        size_of(&self.dir, data).map_or(self.bytes, |(bytes, _)| bytes)
    }

    /// Returns the disk space that deleting the backup frees. A file that has another link frees nothing.
    pub(crate) fn freed_bytes(&self) -> u64 {
        let freed = |_: &str, file: &Metadata| match file.nlink() {
            1 => file.blocks().saturating_mul(512),
            _ => 0,
        };
        size_of(&self.dir, freed).map_or(0, |(bytes, _)| bytes)
    }
}

/// Returns the backups of all plans in a state dir, oldest first, and checks whether each plan can still be undone.
pub(crate) fn list_backups(state_dir: &Path, now: Timestamp) -> Result<Vec<PlanBackup>, EngineError> {
    let mut plans = Vec::new();
    for hash in journal_hashes(state_dir)? {
        let Some(text) = JournalContents::read(state_dir, &hash)? else {
            continue;
        };
        let Some(dir) = text.begin.quarantine.clone() else {
            continue;
        };
        let (bytes, files) = size_of(&dir, |_, file| file.len())?;
        // Files that an interrupted purge left must stay visible.
        if text.purged.is_some() && files == 0 {
            continue;
        }
        let why_not = match plan_undo(state_dir, &hash, now) {
            Ok(_) => missing_backup(&text),
            Err(EngineError::CannotUndo { cause, .. }) => Some(cause),
            Err(error) => Some(error.sentence()),
        };
        plans.push(PlanBackup {
            plan: hash,
            at: text.begin.at,
            who: text.begin.who,
            dir,
            bytes,
            files,
            partitions: text.begin.partitions,
            ended: text.ended,
            why_not,
        });
    }
    plans.order_by_key(|plan| plan.at);
    Ok(plans)
}

/// Names a file of a plan's backup that is gone or cannot be examined. The undo itself checks the contents.
pub(super) fn missing_backup(journal: &JournalContents) -> Option<String> {
    // An interrupted undo no longer needs what it has put back.
    if journal.undoing {
        return None;
    }
    let of_logs = journal.logs.values().flat_map(|log| log.backups.values());
    let of_dirs = journal.dirs.values().flat_map(|dir| {
        dir.backups.checkpoints.iter().flat_map(|checkpoint| &checkpoint.kept).chain(&dir.backups.marker)
    });
    let paths = of_logs.chain(of_dirs).filter_map(|saved| saved.path.as_ref());
    let failures = paths.filter_map(|path| Some((path, path.symlink_metadata().err()?)));
    let (path, error) = failures.min_by_key(|(path, _)| *path)?;
    Some(format!("its backup {} cannot be read: {error}", path.display()))
}

/// Deletes a plan's backup. The plan can no longer be undone afterwards.
pub(crate) fn purge_backup(
    state_dir: &Path,
    kept: &PlanBackup,
    (who, at): (&Who, Timestamp),
    policy: &Policy,
) -> Result<(), EngineError> {
    let refused = |cause: String| EngineError::Refused { cause };
    if let Some(cause) = policy.forbids_changes() {
        return Err(refused(cause));
    }
    if let Some(save) = Save::list(state_dir).iter().find(|save| save.id == kept.plan) {
        return save.purge(state_dir, (who, at), kept.bytes);
    }
    let runs = list_jobs(state_dir)?.into_iter().find(|job| {
        let of_it = job.spec.plan == kept.plan || job.spec.undoes.as_ref() == Some(&kept.plan);
        of_it && job.state == JobState::Running
    });
    if let Some(job) = runs {
        return Err(refused(format!("job {} is using it", job.id)));
    }
    let Some(text) = JournalContents::read(state_dir, &kept.plan)? else {
        return Err(refused("its journal is missing".to_owned()));
    };
    // The path comes from the journal, so make sure that it is this plan's folder before deleting it.
    if kept.dir.file_name().is_none_or(|name| name != kept.plan.as_str()) {
        let cause = format!("{} does not belong to that plan", kept.dir.display());
        return Err(refused(cause));
    }
    let purged = JournalLine::Purged { at, who: who.clone() };
    // If the state dir is on the full volume, the journal can be written only once the backup is gone.
    let recorded = drop_backup_records(state_dir, &kept.plan, &text, purged.clone());
    let is_full = matches!(&recorded, Err(EngineError::Disk(error)) if error.is_out_of_space());
    if !is_full {
        recorded?;
    }
    match files::remove_dir_all(&kept.dir) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            return Err(DiskError::new(DiskAction::Remove, &kept.dir, error).into());
        }
        _ => {}
    }
    if is_full {
        drop_backup_records(state_dir, &kept.plan, &text, purged)?;
    }
    tracing::info!(target: "engine", "Deleted the backup in {}. Its plan can no longer be undone.", kept.dir.display());
    let entry = AuditEntry {
        at: at.rfc3339(),
        who: who.into(),
        confirmed: None,
        plan: Some(kept.plan.clone()),
        undoes: None,
        act: AuditAction::Purge { dir: kept.dir.clone(), bytes: kept.bytes },
    };
    audit_line(state_dir, &entry)
}

/// Deletes the backups that a cleanup names. Those that an interrupted run has deleted are no longer listed.
pub(in crate::engine) fn purge_planned(
    state_dir: &Path,
    plan: &RecoveryPlan,
    (who, at): (&Who, Timestamp),
) -> Result<(), EngineError> {
    let hashes: Vec<&str> = plan.partitions().filter_map(|log| log.purged_plan()).collect();
    if hashes.is_empty() {
        return Ok(());
    }
    let mut backups = list_backups(state_dir, at)?;
    backups.retain(|backup| hashes.contains(&backup.plan.as_str()));
    // The host's policy has allowed the whole plan.
    let purge = |kept| purge_backup(state_dir, kept, (who, at), &Policy::default());
    backups.iter().try_for_each(purge)
}

/// Returns the total size and the number of files under `dir`; zeros if it does not exist.
pub(super) fn size_of(dir: &Path, size: fn(&str, &Metadata) -> u64) -> Result<(u64, u64), EngineError> {
    let mut bytes = 0;
    let mut files = 0;
    let mut dirs = vec![dir.to_owned()];
    while let Some(dir) = dirs.pop() {
        let list = |error| DiskError::new(DiskAction::List, &dir, error);
        let entries = match std::fs::read_dir(&dir) {
            Ok(entries) => entries,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => continue,
            Err(error) => return Err(list(error).into()),
        };
        for entry in entries {
            let entry = entry.map_err(list)?;
            let metadata = entry.metadata().map_err(list)?;
            if metadata.is_dir() {
                dirs.push(entry.path());
            } else {
                bytes += size(&entry.file_name().to_string_lossy(), &metadata);
                files += 1;
            }
        }
    }
    Ok((bytes, files))
}
