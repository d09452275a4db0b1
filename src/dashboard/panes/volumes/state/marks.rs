//! The items that are marked in the Volumes pane, and the rows of a cleanup that they stand for.

use std::path::{Path, PathBuf};

use super::VolumesView;
use super::items::{UsageItem, UsageKey};
use super::outside::{OTHER_FILES, ROTATED_LOGS};
use crate::log::UsageKind;
use crate::plan::cleanup::{Remedy, RemedyAction, RowName};
use crate::plan::volumes::{LogUsage, VolumeReport};

/// A marked item.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Mark {
    pub(crate) log_dir: PathBuf,
    pub(crate) path: Vec<UsageKey>,
}

impl Mark {
    /// Returns the topic that the item is, or is a part of.
    pub(crate) fn topic(&self) -> Option<&str> {
        match self.path.as_slice() {
            [UsageKey::Kind(UsageKind::Topics | UsageKind::Internal), UsageKey::Topic(topic), ..] => Some(topic),
            _ => None,
        }
    }

    /// Checks whether the item contains the one at `path` in `log_dir`.
    pub(crate) fn contains(&self, log_dir: &Path, path: &[UsageKey]) -> bool {
        self.log_dir == log_dir && path.starts_with(&self.path)
    }

    /// Checks whether the item contains all files that `way` deletes. `real_dir` is the log dir without links.
    pub(crate) fn contains_way(&self, way: &Remedy, real_dir: &Path) -> bool {
        let path = match &way.action {
            RemedyAction::Backup { dir, .. } => dir.clone(),
            RemedyAction::Files { dir, names, .. } => match names.as_slice() {
                [name] if matches!(way.name(), Some(RowName::File(_))) || dir == real_dir => dir.join(name),
                _ => dir.join(ROTATED_LOGS),
            },
            _ => return false,
        };
        match self.path.last() {
            Some(UsageKey::Entry(name)) => {
                let marked = real_dir.join(name);
                // A directory above the log dir is shown without it.
                path.starts_with(&marked) && path.starts_with(real_dir) == marked.starts_with(real_dir)
            }
            last => last == Some(&OTHER_FILES),
        }
    }
}

/// Returns the path to the files of one kind in a partition dir.
pub(crate) fn path_of_dir(kind: UsageKind, dir_name: &str) -> Vec<UsageKey> {
    let topic = LogUsage::topic_of_dir(dir_name).unwrap_or_else(|| dir_name.to_owned());
    vec![UsageKey::Kind(kind), UsageKey::Topic(topic), UsageKey::Log(dir_name.to_owned())]
}

impl VolumesView {
    pub(super) fn mark_of(&self, item: &UsageItem) -> Option<(PathBuf, Vec<UsageKey>)> {
        let path = self.path.iter().chain([&item.key]).cloned().collect();
        Some((self.open.clone()?, path))
    }

    /// Marks or unmarks the item under the cursor, and moves to the next one.
    pub(crate) fn toggle_mark(&mut self, report: &VolumeReport) {
        let Some(item) = self.item_cursor().and_then(|at| self.items.get(at)) else {
            return;
        };
        let (Some(mark), bytes) = (self.mark_of(item), item.usage.allocated) else {
            return;
        };
        if self.marks.remove(&mark).is_none() {
            // A mark covers everything inside it.
            self.marks.retain(|(dir, path), _| *dir != mark.0 || !path.starts_with(&mark.1));
            self.marks.insert(mark, bytes);
        }
        self.move_by(report, 1);
    }

    fn has_mark_over(&self, dir: &Path, path: &[UsageKey]) -> bool {
        let mut marks = self.marks.keys();
        marks.any(|(marked_dir, marked)| marked_dir == dir && path.starts_with(marked))
    }

    /// Returns whether an item on screen is marked, or is inside something that is marked.
    pub(crate) fn is_marked(&self, item: &UsageItem) -> bool {
        let mark = self.mark_of(item);
        mark.is_some_and(|(dir, path)| self.has_mark_over(&dir, &path))
    }

    /// Returns the marks in the log dirs that `is_wanted` accepts.
    pub(crate) fn marks_in(&self, is_wanted: impl Fn(&Path) -> bool) -> Vec<Mark> {
        let marks = self.marks.keys().filter(|(dir, _)| is_wanted(dir)).cloned();
        marks.map(|(log_dir, path)| Mark { log_dir, path }).collect()
    }

    /// Returns the topic under the cursor, unless the cursor is on one of its partitions.
    pub(crate) fn selected_topic(&self) -> Option<&str> {
        match &self.items.get(self.item_cursor()?)?.key {
            UsageKey::Topic(topic) if self.path == [UsageKey::Kind(UsageKind::Topics)] => Some(topic),
            _ => None,
        }
    }

    /// Forgets the marks and the listings of other files, which an applied plan outdates.
    pub(crate) fn on_plan_applied(&mut self) {
        self.marks.clear();
        self.outside.clear();
        if self.path.first() == Some(&OTHER_FILES) {
            self.path.clear();
        }
        self.touch();
    }

    /// Returns the number of marks and their allocated bytes.
    pub fn marked(&self) -> (u64, u64) {
        let is_outermost = |((dir, path), _): &(&(PathBuf, Vec<UsageKey>), &u64)| {
            let parent = path.split_last().map(|(_, parent)| parent);
            !self.has_mark_over(dir, parent.unwrap_or_default())
        };
        let outermost = self.marks.iter().filter(is_outermost);
        let bytes = outermost.map(|(_, bytes)| *bytes).fold(0, u64::saturating_add);
        (self.marks.len() as u64, bytes)
    }
}
