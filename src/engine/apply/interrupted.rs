//! Finds the apply that was interrupted in some log dirs, and the partitions that it left half done.

use std::path::{Path, PathBuf};

use super::checks::{applied_steps, check_unchanged};
use super::unchanged::is_failed_dir;
use crate::disk::RealStorage;
use crate::engine::backup::journal::JournalContents;
use crate::engine::job::handle::{JobState, list_jobs};
use crate::engine::job::job_dir::JobDir;
use crate::engine::{JobOutcome, PlanStore, StoredPlan};

impl StoredPlan {
    /// Returns the plan of the last job on these log dirs, if that job was interrupted. A refused job does not count.
    pub(crate) fn interrupted(state_dir: &Path, log_dirs: &[PathBuf]) -> Option<Self> {
        let mut jobs = list_jobs(state_dir).ok()?;
        // Reading a large plan is slow, so avoid it when no job was interrupted.
        if !jobs.iter().any(|job| is_interrupted(&job.state)) {
            return None;
        }
        jobs.retain(|job| !matches!(job.state, JobState::Ended(JobOutcome::Refused { .. })));
        let store = PlanStore::new(state_dir);
        let (stored, state) = jobs.into_iter().rev().find_map(|job| {
            let stored = store.find(&job.spec.plan).ok()?;
            let mut dirs = stored.plan.log_dirs.iter();
            let is_here = dirs.any(|dir| log_dirs.contains(&dir.path));
            is_here.then_some((stored, job.state))
        })?;
        is_interrupted(&state).then_some(stored)
    }

    /// Returns the last cleanup in these log dirs, if it stopped because no space came back and can still be resumed.
    pub(crate) fn stalled(state_dir: &Path, log_dirs: &[PathBuf]) -> Option<Self> {
        let stored = Self::interrupted(state_dir, log_dirs)?;
        let mut jobs = list_jobs(state_dir).ok()?.into_iter();
        let job = jobs.rfind(|job| job.spec.plan == stored.hash && is_interrupted(&job.state))?;
        let is_stalled = JobDir::open(state_dir, &job.id).ok()?.file("stalled").exists();
        (is_stalled && stored.half_applied(state_dir).is_some()).then_some(stored)
    }

    /// Returns the log dir and the name of each partition that has some of its steps applied, but not all.
    ///
    /// Returns `None` if the apply cannot be resumed, for example because a broker has changed the files since.
    pub(crate) fn half_applied(&self, state_dir: &Path) -> Option<Vec<(&Path, &str)>> {
        let journal = JournalContents::read(state_dir, &self.hash).ok()?;
        let journal = journal.filter(JournalContents::is_interrupted)?;
        let mut found = Vec::new();
        for dir in self.plan.log_dirs.iter().filter(|dir| !is_failed_dir(dir)) {
            check_unchanged(&RealStorage, &self.plan, dir, Some(&journal)).ok()?;
            for log in &dir.partitions {
                let done = applied_steps(&RealStorage, dir, log, Some(&journal)).ok()?;
                if (1..log.steps.len()).contains(&done.count()) {
                    found.push((dir.path.as_path(), log.dir_name.as_str()));
                }
            }
        }
        Some(found)
    }
}

fn is_interrupted(state: &JobState) -> bool {
    matches!(state, JobState::Killed | JobState::Ended(JobOutcome::Stopped | JobOutcome::Failed { .. }))
}
