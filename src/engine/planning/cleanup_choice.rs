//! Looks up what a cleanup deletes in each partition directory.

use std::collections::HashMap;
use std::path::Path;

use crate::plan::cleanup::{CleanupChoice, CleanupPlan, DeletionCost, FreeableLog, GroupCommits, StaleFiles};

/// A log dir and the name of a directory in it.
type Place<'a> = (&'a Path, &'a str);

/// A log, the number of its oldest segments to delete, and their highest cost.
pub(super) type Oldest<'a> = (&'a FreeableLog, usize, DeletionCost);

/// The chosen deletions, by directory.
pub(in crate::engine) struct Choice<'a> {
    leftovers: HashMap<Place<'a>, Vec<&'a StaleFiles>>,
    segments: HashMap<Place<'a>, Oldest<'a>>,
    pub(super) groups: &'a GroupCommits,
}

impl<'a> Choice<'a> {
    /// Resolves the indexes in `chosen`, which refer to `leftovers` and `logs`.
    pub(super) fn new(
        chosen: &CleanupPlan,
        leftovers: &'a [StaleFiles],
        logs: &'a [FreeableLog],
        groups: &'a GroupCommits,
    ) -> Self {
        let mut by_dir: HashMap<Place<'a>, Vec<&StaleFiles>> = HashMap::new();
        for choice in &chosen.choices {
            if let CleanupChoice::Leftover(number) = choice
                && let Some(stale) = leftovers.get(*number)
            {
                let place = (stale.log_dir.as_path(), stale.dir_name.as_str());
                by_dir.entry(place).or_default().push(stale);
            }
        }
        let segments = chosen.segments().into_iter().filter_map(|(number, (count, cost))| {
            let log = logs.get(number)?;
            Some(((log.log_dir.as_path(), log.dir_name.as_str()), (log, count, cost)))
        });
        Self { leftovers: by_dir, segments: segments.collect(), groups }
    }

    /// Returns the chosen stale files of a directory, in the order of selection.
    pub(super) fn leftovers<'s>(&'s self, log_dir: &'s Path, name: &'s str) -> &'s [&'s StaleFiles] {
        self.leftovers.get(&(log_dir, name)).map_or(&[], Vec::as_slice)
    }

    /// Returns the chosen segments of a directory.
    pub(super) fn segments<'s>(&'s self, log_dir: &'s Path, name: &'s str) -> Option<Oldest<'s>> {
        self.segments.get(&(log_dir, name)).copied()
    }
}
