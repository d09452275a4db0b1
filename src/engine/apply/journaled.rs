//! Records the start and the outcome of an apply in its journal, and in that of the plan that it undoes.

use std::path::Path;

use super::checks::CheckedPlan;
use crate::disk::DiskError;
use crate::engine::backup::journal::{Journal, JournalLine};
use crate::engine::{JobOutcome, JobSpec, StoredPlan};

/// Writes the journal's first line, calls `run`, and records its outcome.
pub(super) fn journaled(
    state_dir: &Path,
    ready: &CheckedPlan,
    stored: &StoredPlan,
    spec: &JobSpec,
    run: impl FnOnce(&Journal) -> JobOutcome,
) -> JobOutcome {
    let journal = match Journal::begin(state_dir, stored, spec, ready.quarantine.as_deref()) {
        Ok(journal) => journal,
        Err(error) => {
            let cause = format!("cannot write the journal: {}", error.message());
            return JobOutcome::Refused { cause };
        }
    };
    let at = spec.started_at;
    let record_undo = |line: &dyn Fn(String) -> JournalLine| -> Result<(), DiskError> {
        let Some(undone) = &stored.plan.undoes else {
            return Ok(());
        };
        let journal = Journal::append_to(state_dir, undone)?;
        journal.write(&line(stored.hash.clone()))?;
        journal.sync()
    };
    if let Err(error) = record_undo(&|by| JournalLine::Undoing { by, at }) {
        let cause = format!("cannot write the journal: {}", error.message());
        return JobOutcome::Refused { cause };
    }
    let outcome = run(&journal);
    let ended = || -> Result<(), DiskError> {
        journal.write(&JournalLine::End { outcome: outcome.clone() })?;
        journal.sync()?;
        match outcome {
            JobOutcome::Done | JobOutcome::DoneButLeft { .. } => record_undo(&|by| JournalLine::Undone { by, at }),
            _ => Ok(()),
        }
    };
    match ended() {
        Ok(()) => outcome,
        Err(error) => JobOutcome::Failed { cause: format!("journal: {}", error.message()) },
    }
}
