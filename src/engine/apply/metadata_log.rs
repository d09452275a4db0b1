//! Protects the metadata log while a plan or its undo changes it.
//!
//! A node that starts on a half-changed metadata log marks its partitions stray. [`GUARD_FILE`] is therefore durable
//! before the first change, and is removed only after the last change in any log dir is durable. Kafka exits on that
//! file before it recovers the log, so the plan can still be resumed or undone after a failed start.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use crate::disk::{DiskEntryKind, DiskError, NewOwner, Storage};
use crate::engine::backup::quarantine::with_suffix;
use crate::engine::planning::log_target::TEMP_SUFFIX;
use crate::format::file_name::META_PROPERTIES;
use crate::plan::metadata::GUARD_FILE;
use crate::plan::preflight::METADATA_LOG_DIR;
use crate::plan::{PartitionPlan, PlanKind, RecoveryPlan, StepAction};
use crate::terms::CommandLine;

/// Checks whether krescue created this file during an apply. Such a file is no sign that a directory has changed.
pub(in crate::engine) fn is_krescue_file(name: &str) -> bool {
    name.ends_with(TEMP_SUFFIX) || name == GUARD_FILE
}

/// The metadata log of a plan that repairs it, or of the undo of such a plan.
pub(in crate::engine) struct MetadataLogGuard<'a> {
    storage: &'a dyn Storage,
    log_dir: &'a Path,
    dir: PathBuf,
    log: &'a PartitionPlan,
    is_undo: bool,
}

impl<'a> MetadataLogGuard<'a> {
    /// Returns `None` for any other plan.
    pub(in crate::engine) fn for_plan(storage: &'a dyn Storage, plan: &'a RecoveryPlan) -> Option<Self> {
        if !matches!(plan.act, PlanKind::Metadata(_)) {
            return None;
        }
        plan.log_dirs.iter().find_map(|dir| {
            Some(Self {
                storage,
                log_dir: &dir.path,
                dir: dir.path.join(METADATA_LOG_DIR),
                log: dir.partitions.iter().find(|log| log.dir_name == METADATA_LOG_DIR)?,
                is_undo: plan.undoes.is_some(),
            })
        })
    }

    /// Checks whether an interrupted apply left the guard file.
    pub(in crate::engine) fn has_guard_file(&self) -> bool {
        self.storage.stat(&self.dir.join(GUARD_FILE)).is_ok()
    }

    /// Creates the directory if it is lost, or else backs up all of it in the plan's `quarantine` folder. Creating it
    /// is safe before the guard exists, because Kafka treats an empty directory like a missing one.
    pub(super) fn create_or_back_up_dir(&self, quarantine: Option<&Path>, owner: NewOwner) -> Result<(), DiskError> {
        let had_no_files = self.log.stamps.is_empty();
        if had_no_files {
            if self.dir.is_symlink() {
                return Ok(());
            }
            let owner = owner.for_new_dir(self.log_dir)?;
            self.storage.create_dir(&self.dir)?;
            self.storage.set_owner(&self.dir, &owner)?;
            return self.storage.sync_dir(self.log_dir);
        }
        match quarantine {
            Some(root) if !self.is_undo => self.back_up_whole(root),
            _ => Ok(()),
        }
    }

    /// Backs up the files under their own names, with `meta.properties` beside them, for `metadata repair --from`.
    fn back_up_whole(&self, root: &Path) -> Result<(), DiskError> {
        let backup = root.join(METADATA_LOG_DIR);
        // The name appears only when the copy is complete, and no step runs before that.
        if self.storage.stat(&backup).is_ok() {
            return Ok(());
        }
        let unfinished = with_suffix(&backup, TEMP_SUFFIX);
        self.storage.create_dir(&unfinished)?;
        for entry in self.storage.list(&unfinished)? {
            self.storage.remove(&unfinished.join(entry.name))?;
        }
        let removals = self.log.steps.iter().filter(|step| matches!(step.action, StepAction::Remove { .. }));
        let removed: BTreeSet<&str> = removals.map(|step| step.file.as_str()).collect();
        for entry in self.storage.list(&self.dir)? {
            if entry.stat.kind != DiskEntryKind::File || is_krescue_file(&entry.name) {
                continue;
            }
            let from = self.dir.join(&entry.name);
            let to = unfinished.join(&entry.name);
            // Kafka writes to the files that stay, so only the others can share an inode with their backup.
            let may_link = removed.contains(entry.name.as_str()) && !from.is_symlink();
            if !may_link || self.storage.link(&from, &to).is_err() {
                self.copy(&from, &to)?;
            }
        }
        self.copy(&self.log_dir.join(META_PROPERTIES), &root.join(META_PROPERTIES))?;
        for entry in self.storage.list(&unfinished)? {
            self.storage.sync_file(&unfinished.join(entry.name))?;
        }
        self.storage.sync_dir(&unfinished)?;
        self.storage.sync_file(&root.join(META_PROPERTIES))?;
        self.storage.sync_dir(root)?;
        self.storage.rename(&unfinished, &backup)
    }

    fn copy(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        let len = self.storage.stat(from)?.len;
        self.storage.copy_range(from, 0, len, to)
    }

    /// Durably writes the guard file. Its first line is the hash of the plan.
    pub(super) fn write_guard_file(&self, hash: &str, owner: NewOwner) -> Result<(), DiskError> {
        let path = self.dir.join(GUARD_FILE);
        let text = format!(
            "{hash}\nkrescue is changing this directory. Do not remove this file: it keeps Kafka from starting on \
             incomplete metadata. Run {}.\n",
            CommandLine::metadata_check()
        );
        let owner = owner.for_file(self.log_dir, &path)?;
        self.storage.write_file(&path, text.as_bytes(), &owner)?;
        self.storage.sync_file(&path)?;
        self.storage.sync_dir(&self.dir)
    }

    /// Durably removes the guard file. An undo also removes the directory if the plan had created it.
    pub(super) fn remove_guard_file(&self) -> Result<(), DiskError> {
        self.storage.remove(&self.dir.join(GUARD_FILE))?;
        self.storage.sync_dir(&self.dir)?;
        if self.is_undo && !self.dir.is_symlink() && self.storage.list(&self.dir)?.is_empty() {
            self.storage.remove_dir(&self.dir)?;
            self.storage.sync_dir(self.log_dir)?;
        }
        Ok(())
    }
}
