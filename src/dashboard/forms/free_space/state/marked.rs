//! Selects exactly what is marked in the Volumes pane.

use std::collections::BTreeSet;
use std::path::Path;

use super::FreeDialog;
use crate::dashboard::panes::volumes::state::items::UsageKey;
use crate::dashboard::panes::volumes::state::marks::{Mark, path_of_dir};
use crate::log::UsageKind;
use crate::plan::cleanup::{Candidates, Marks, Remedy, StaleProof};

impl FreeDialog {
    /// Checks whether a mark contains all files of a way.
    pub(super) fn is_way_in(&self, mark: &Mark, way: &Remedy) -> bool {
        let real = self.real_dirs.get(&mark.log_dir);
        mark.contains_way(way, real.unwrap_or(&mark.log_dir))
    }

    /// Returns the rows inside the marks, up to a given amount, and notes the marks that contain no row.
    pub(super) fn rows_of_marks(&mut self, list: &Candidates<'_>) -> Marks {
        let mut used = BTreeSet::new();
        let mut missing = if self.is_given { self.target.unwrap_or(u64::MAX) } else { u64::MAX };
        let mut take = |contains: &dyn Fn(&Mark) -> bool, freed: u64| {
            let marks = self.marks.iter().enumerate();
            let found: Vec<_> = marks.filter(|mark| contains(mark.1)).map(|mark| mark.0).collect();
            let is_taken = !found.is_empty() && missing > 0;
            used.extend(found);
            if is_taken {
                missing = missing.saturating_sub(freed);
            }
            is_taken
        };
        let ways = list.others.ways.iter();
        let ways = ways.filter(|way| take(&|mark| self.is_way_in(mark, way), way.freed));
        let names: Vec<_> = ways.filter_map(Remedy::name).collect();
        let mut rows = list.marks(&names).unwrap_or_default();
        let mut take_path = |dir: &Path, path: &[UsageKey], freed| take(&|mark| mark.contains(dir, path), freed);
        for (at, stale) in list.stale.iter().enumerate() {
            let is_offered = stale.proof == StaleProof::Proved && stale.kind != UsageKind::StrayDirs;
            if is_offered && take_path(&stale.log_dir, &path_of_dir(stale.kind, &stale.dir_name), stale.allocated) {
                rows.stale.insert(at);
            }
        }
        // An amount is taken from the expired segments of all partitions before any valid record.
        for takes_records in [false, true] {
            for (at, log) in list.logs.iter().enumerate() {
                let dir = path_of_dir(UsageKind::Topics, &log.dir_name);
                let count = rows.segments.entry(at).or_default();
                let more = log.segments.iter().skip(*count).take_while(|segment| {
                    let path = [dir.as_slice(), &[UsageKey::Segment(segment.base_offset.0)]].concat();
                    (takes_records || segment.past_retention) && take_path(&log.log_dir, &path, segment.freed)
                });
                *count += more.count();
            }
        }
        self.note_unused_marks(|at| missing > 0 && !used.contains(&at));
        rows
    }

    /// Says which marks select nothing, and why.
    pub(super) fn note_unused_marks(&mut self, is_unused: impl Fn(usize) -> bool) {
        let marks = self.marks.iter().enumerate();
        let mut unused = marks.filter(|mark| is_unused(mark.0)).map(|mark| mark.1);
        self.left_out = unused.next().and_then(|mark| {
            let key = mark.path.last()?;
            let why = match key {
                UsageKey::Entry(_) | UsageKey::Kind(UsageKind::Foreign) => {
                    "krescue offers only large, closed files that no program seems to need."
                }
                _ if self.live.is_some() => "A running broker takes one of these rows at a time.",
                UsageKey::Segment(_) => "A closed segment can be deleted only with all older ones.",
                _ => "No row deletes exactly that.",
            };
            let more = match unused.count() {
                0 => String::new(),
                count => format!(" and {count} more"),
            };
            Some(format!("Not selected: {}{more}. {why}", key.name()))
        });
    }
}
