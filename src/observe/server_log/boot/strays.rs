//! Takes the harmless strays out of a startup's problems. Kafka logs the same line for a topic that was deleted while
//! the broker was down, and for one that its metadata has lost.

use std::collections::BTreeSet;
use std::fmt;
use std::panic::{RefUnwindSafe, UnwindSafe};

use super::{BootEvent, BootProblem, Boots};

/// Returns the harmless ones among the paths of stray dirs.
type Selector = dyn Fn(Vec<String>) -> BTreeSet<String> + Send + Sync + UnwindSafe + RefUnwindSafe;

/// Asks its selector once about each stray of the newest startup.
pub(crate) struct StrayFilter {
    select: Box<Selector>,
    kept: BTreeSet<String>,
}

impl StrayFilter {
    pub(crate) fn new(select: Box<Selector>) -> Self {
        Self { select, kept: BTreeSet::new() }
    }

    pub(crate) fn apply(&mut self, boots: &mut Boots) {
        let Some(boot) = boots.boots.last_mut() else {
            return;
        };
        let reported = boot.troubles.iter().filter_map(stray_path);
        let new: Vec<String> = reported.filter(|path| !self.kept.contains(*path)).cloned().collect();
        if new.is_empty() {
            return;
        }
        let harmless = (self.select)(new.clone());
        self.kept.extend(new.into_iter().filter(|path| !harmless.contains(path)));
        let stays = |trouble: &BootProblem| stray_path(trouble).is_none_or(|path| !harmless.contains(path));
        let survived = boot.troubles.iter().take(boot.failure.survived);
        boot.failure.survived = survived.filter(|trouble| stays(trouble)).count();
        boot.accepts_exception &= boot.troubles.last().is_some_and(stays);
        boot.troubles.retain(stays);
    }
}

impl fmt::Debug for StrayFilter {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("StrayFilter").finish_non_exhaustive()
    }
}

fn stray_path(problem: &BootProblem) -> Option<&String> {
    match &problem.event {
        BootEvent::Stray { to, .. } => Some(to),
        _ => None,
    }
}
