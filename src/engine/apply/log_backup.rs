//! Backs up what the steps of one partition remove, and records the backups in the journal.

use super::apply_log::{ApplyShared, PartitionApply, writes_late};
use super::log_failure::ApplyFailure;
use crate::engine::backup::journal::JournalLine;
use crate::engine::backup::quarantine::RemovedRange;
use crate::engine::planning::log_target::TEMP_SUFFIX;
use crate::engine::read::file_stamp::stamp;
use crate::plan::{Quarantine, SavedFile, StepAction, Verdict};

impl PartitionApply<'_> {
    /// Backs up the files that the next stage of a cleanup deletes or replaces.
    pub(super) fn back_up_stage(&mut self, shared: &ApplyShared<'_>) -> Result<(), ApplyFailure> {
        if !writes_late(self.plan) {
            return Ok(());
        }
        for (number, step) in self.stages.last().cloned().unwrap_or_default() {
            if shared.context.is_cancelled() {
                return Err(ApplyFailure::Stopped);
            }
            let (from, until) = match step.action {
                StepAction::Remove { len } | StepAction::Write { replaces: Some(len), .. } => (0, len),
                StepAction::SetLen { from, to } => (to, from),
                _ => continue,
            };
            self.back_up(shared, number, &step.file, from, until)?;
            // No lock keeps other programs from these files, and the copies take time.
            let path = self.dir.join(&step.file);
            if self.plan.is_outside() && !self.plan.stamps.contains(&stamp(&step.file, &shared.storage.stat(&path)?)) {
                return Err(ApplyFailure::Failed(format!("{} changed since it was checked", path.display())));
            }
        }
        self.record_backups(shared)
    }

    /// Writes the backups of the pending steps to the journal.
    pub(super) fn record_backups(&self, shared: &ApplyShared<'_>) -> Result<(), ApplyFailure> {
        let kept: Vec<(usize, SavedFile)> =
            self.backups.iter().filter_map(|(number, kept)| Some((*number, kept.file.clone()?))).collect();
        if !kept.is_empty() {
            shared.journal.write(&JournalLine::Log {
                dir: self.log_dir.to_owned(),
                partition: self.plan.dir_name.clone(),
                kept,
            })?;
        }
        Ok(())
    }

    /// Backs up the byte range that a step removes. Without a quarantine, regenerable bytes are skipped and others only
    /// hashed.
    pub(super) fn back_up(
        &mut self,
        shared: &ApplyShared<'_>,
        number: usize,
        name: &str,
        from: u64,
        until: u64,
    ) -> Result<(), ApplyFailure> {
        let Some(step) = self.plan.steps.get(number) else {
            return Ok(());
        };
        let quarantine = shared.quarantine;
        // An undo needs no backup: applying the original plan again reverses it.
        let wanted = quarantine.root.is_some() || step.quarantine == Quarantine::Keep;
        let ours = shared.stored.plan.undoes.is_some() || name.ends_with(TEMP_SUFFIX);
        if !wanted || ours {
            return Ok(());
        }
        let path = self.dir.join(name);
        let stat = shared.storage.stat(&path)?;
        let stamp = stamp(name, &stat);
        let cut = RemovedRange {
            path: &path,
            stamp: &stamp,
            from,
            until,
            in_place: matches!(step.action, StepAction::SetLen { .. }),
            quarantine: step.quarantine,
        };
        // A cleanup is meant to free the file's space.
        let backup = match self.plan.verdict {
            Verdict::Delete(_) => quarantine.back_up(cut)?,
            _ => quarantine.back_up_or_keep(cut, self.log_dir)?,
        };
        self.backups.insert(number, backup);
        Ok(())
    }
}
