//! Counts the files of the log dirs, with one `stat` for each file.

use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};

use super::usage;
use crate::disk::Storage;
use crate::engine::{SurveyEvent, survey};
use crate::ops::Context;
use crate::plan::volumes::{DirProblem, UsedSample, VolumeFacts, VolumeReport};
use crate::terms::{Order, Timestamp};

/// The usage that a walk has counted so far.
pub(crate) struct Walk {
    pub(crate) facts: Vec<VolumeFacts>,
    /// The usage that earlier runs stored, for the growth rate.
    pub(crate) samples: Vec<UsedSample>,
    at: Timestamp,
    /// The number of partition dirs that are counted.
    pub(crate) done: u64,
    /// The number of partition dirs that were found.
    pub(crate) total: u64,
}

impl Walk {
    /// Prepares a walk over the log dirs of `facts`, and stores a sample of their current usage.
    pub(crate) fn new(context: &Context, facts: Vec<VolumeFacts>) -> Self {
        Self { samples: usage::samples(context, &facts, context.now), facts, at: context.now, done: 0, total: 0 }
    }

    /// Counts all files. `progress` is called after each dir, and can stop the walk.
    pub(crate) fn run(&mut self, disk: &dyn Storage, mut progress: impl FnMut(&Self) -> ControlFlow<()> + Send) {
        let dirs = usage::listable(&self.facts);
        let stop = AtomicBool::new(false);
        survey(disk, &dirs, self.at, &stop, |event| {
            self.add(&dirs, event);
            if progress(self).is_break() {
                stop.store(true, Ordering::Relaxed);
            }
        });
        for facts in &mut self.facts {
            let is_missing = |problem: &DirProblem| matches!(problem, DirProblem::Missing { .. });
            facts.usage.logs.order_by(|a, b| a.name.cmp(&b.name));
            facts.usage.is_whole |= !facts.problems.iter().any(is_missing);
        }
    }

    fn add(&mut self, dirs: &[PathBuf], event: SurveyEvent) {
        let (SurveyEvent::Begun { dir, .. } | SurveyEvent::Failed { dir, .. } | SurveyEvent::Log { dir, .. }) = &event;
        let dir = dirs.get(*dir);
        let Some(facts) = self.facts.iter_mut().find(|facts| Some(&facts.dir) == dir) else {
            return;
        };
        match event {
            SurveyEvent::Begun { usage, logs, .. } => {
                self.total += logs as u64;
                facts.usage = usage;
            }
            SurveyEvent::Failed { cause, .. } => facts.problems.push(DirProblem::Missing { cause }),
            SurveyEvent::Log { usage, .. } => {
                self.done += 1;
                facts.usage.logs.push(*usage);
            }
        }
    }

    /// Returns the report so far. A volume counts as full from `full_at` percent on.
    pub(crate) fn report(&self, full_at: u64) -> VolumeReport {
        VolumeReport::of(self.facts.clone(), &self.samples, self.at, full_at)
    }
}
