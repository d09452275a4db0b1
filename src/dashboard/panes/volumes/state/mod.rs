//! The state of the Volumes pane: the log dirs, and the drill-down by kind, topic, partition and segment.
//!
//! The drill-down also has what is on the volume but outside the open log dir. The operator can *mark* items (Space)
//! for a cleanup to delete first. A *walk* counts all files and is slow, while a *sample* updates sizes in between.

pub(crate) mod items;
mod load;
pub(crate) mod usage;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use self::items::{PartitionFileList, UsageItem, UsageKey, VolumeColumn, VolumeSorts, items_at_path};
use self::load::VolumeProjections;
use self::usage::{DirNotes, UsageSamples, VolumeSums};
use crate::dashboard::kit::{Filter, Sort, cursor};
use crate::log::{Usage, UsageKind};
use crate::plan::cleanup::{Remedy, RemedyAction, RowName, outside_name};
use crate::plan::volumes::{FileUsage, LogUsage, RecentGrowth, VolumeFacts, VolumeReport, VolumeRow};
use crate::present::volumes::VolumesFacts;
use crate::terms::Timestamp;

/// The name of the entry for all rotated logs of a directory.
pub(crate) const ROTATED_LOGS: &str = "*.log.*";
const OTHER_FILES: UsageKey = UsageKey::Kind(UsageKind::Foreign);

/// When the volumes are read and sampled next.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct WalkSchedule {
    /// When the last walk was requested.
    pub(crate) walked_at: Option<Timestamp>,
    /// When the last sample arrived; `None` before the first walk and while a sample is under way.
    pub(crate) sampled_at: Option<Timestamp>,
    pub(crate) last_walk_ms: i64,
    /// Whether another walk must follow the current one, because files changed after it began.
    pub(crate) is_walk_queued: bool,
}

/// What the next refresh must compute again.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Outdated {
    Nothing,
    Space,
    #[default]
    Everything,
}

/// The selection, order and filter of the Volumes pane, and the sums that it draws.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct VolumesView {
    /// The log dir that is open; `None` shows all log dirs.
    pub open_dir: Option<PathBuf>,
    /// The path from the open log dir to the rows on screen.
    pub drill_path: Vec<UsageKey>,
    pub(super) sorts: VolumeSorts,
    pub filter: Filter,
    pub is_walking: bool,
    pub walk_error: Option<String>,
    /// The files of the open partition, once they are listed.
    pub partition_files: Option<PartitionFileList>,
    /// The entries of each directory outside the log dirs that was opened.
    pub(crate) outside_listings: BTreeMap<String, Result<Vec<FileUsage>, String>>,
    pub(crate) schedule: WalkSchedule,
    pub(crate) samples: UsageSamples,
    pub(crate) projections: VolumeProjections,
    /// The growth of each volume over the last day, estimated from its segments. It is `None` in a replay.
    pub(crate) past_growth: Option<Vec<RecentGrowth>>,
    /// The used bytes of the volume of each log dir when its files were counted.
    pub(crate) used_at_walk: BTreeMap<PathBuf, u64>,
    /// The bytes of stale files in each log dir that are proved safe to delete.
    pub(crate) reclaimable_by_dir: BTreeMap<PathBuf, u64>,
    /// Whether samples of the file sizes keep the counts of the last walk current.
    pub(crate) is_sampled: bool,
    selected_dir: Option<PathBuf>,
    selected_key: Option<UsageKey>,
    /// The marked items with their allocated bytes.
    marks: BTreeMap<MarkedItem, u64>,
    /// The log dirs on screen, as indexes into the report.
    pub(super) dir_order: Vec<usize>,
    items: Vec<UsageItem>,
    pub(super) total_allocated: u64,
    /// The file systems, in the order of the configuration.
    pub(super) volumes: Vec<VolumeSums>,
    pub(super) dir_notes: Vec<DirNotes>,
    outdated: Outdated,
}

impl VolumesView {
    /// A walk is due once the usage has changed by 1/N of the volume, because only a walk shows whose files changed.
    pub(crate) const RECOUNT_DIVISOR: u64 = 100;

    pub(crate) fn invalidate(&mut self) {
        self.outdated = Outdated::Everything;
    }

    /// Makes the next refresh update only the space and the histories.
    pub(crate) fn invalidate_space(&mut self) {
        self.outdated = self.outdated.max(Outdated::Space);
    }

    /// Lowers `reclaimable_by_dir` to the stale files that exist after a sample, because Kafka may have deleted some.
    pub(crate) fn on_sampled(&mut self, report: &VolumeReport) {
        for row in &report.rows {
            if let Some(proved) = self.reclaimable_by_dir.get_mut(&row.facts.dir) {
                *proved = (row.leftovers().allocated + row.kinds.of(UsageKind::IndexCache).allocated).min(*proved);
            }
        }
        self.is_sampled = true;
        self.invalidate();
    }

    /// Copies the bytes recently written to each partition from `past_growth` into `facts`.
    pub(crate) fn copy_recent_writes(&self, facts: &mut VolumeFacts) {
        if let Some(past) = &self.past_growth {
            RecentGrowth::add_writes(past, facts);
        }
    }

    pub fn items(&self) -> &[UsageItem] {
        &self.items
    }

    /// Returns the file system of the log dir at `row` of the report.
    pub(crate) fn volume_of(&self, row: usize) -> Option<&VolumeSums> {
        self.volumes.iter().find(|volume| volume.dir_indexes.contains(&row))
    }

    /// Returns the bytes that are proved safe to delete in `rows`, or `None` unless all of them were checked.
    pub(crate) fn reclaimable_in<'a>(&self, rows: impl Iterator<Item = &'a VolumeRow>) -> Option<u64> {
        rows.map(|row| self.reclaimable_by_dir.get(&row.facts.dir)).sum()
    }

    pub fn sort(&self) -> Sort<VolumeColumn> {
        if self.open_dir.is_some() { self.sorts.items } else { self.sorts.log_dirs }
    }

    pub(crate) fn sort_mut(&mut self) -> &mut Sort<VolumeColumn> {
        if self.open_dir.is_some() { &mut self.sorts.items } else { &mut self.sorts.log_dirs }
    }

    pub(crate) fn columns(&self) -> &'static [VolumeColumn] {
        if self.open_dir.is_some() { &VolumeColumn::ITEM_COLUMNS } else { &VolumeColumn::LOG_DIR_COLUMNS }
    }

    /// Sorts by the column that is `step` places to the right.
    pub(crate) fn sort_by_neighbor(&mut self, step: isize) {
        *self.sort_mut() = self.sort().by_neighbor(self.columns(), step);
        self.invalidate();
    }

    /// Rebuilds the rows and sums that are outdated.
    pub fn refresh(&mut self, facts: Option<&VolumesFacts>) {
        let outdated = std::mem::replace(&mut self.outdated, Outdated::Nothing);
        if outdated == Outdated::Nothing {
            return;
        }
        let Some(VolumesFacts { report, .. }) = facts else {
            self.dir_order.clear();
            self.items.clear();
            self.volumes.clear();
            return;
        };
        if outdated == Outdated::Everything {
            self.volumes = VolumeSums::of_each_volume(report);
            self.refresh_items(report);
        }
        for volume in &mut self.volumes {
            volume.update_space_and_history(report, &self.samples, self.past_growth.as_deref().unwrap_or_default());
            let used_at_walk = volume.dirs(report).find_map(|row| self.used_at_walk.get(&row.facts.dir));
            let has_lost_much = volume.space.zip(used_at_walk).is_some_and(|(space, used_at_walk)| {
                used_at_walk.saturating_sub(space.used()) > space.total / Self::RECOUNT_DIVISOR
            });
            // Without samples, only the next walk shows which files were deleted. Until then, the bar has no parts.
            volume.has_shrunk = has_lost_much && !self.is_sampled;
        }
        self.dir_notes = report.rows.iter().map(|row| DirNotes::collect(report, row)).collect();
        self.dir_order = self.sorted_dirs(report);
    }

    fn sorted_dirs(&self, report: &VolumeReport) -> Vec<usize> {
        let matches_filter = |(_, row): &(usize, &VolumeRow)| {
            let dir = row.facts.dir.to_string_lossy();
            let texts = [dir.as_ref(), row.state.label()];
            self.open_dir.is_some() || self.filter.accepts(texts.into_iter())
        };
        let mut rows: Vec<_> = report.rows.iter().enumerate().filter(matches_filter).collect();
        self.sorts.log_dirs.sort_dirs(&mut rows, &self.projections);
        rows.into_iter().map(|(index, _)| index).collect()
    }

    fn refresh_items(&mut self, report: &VolumeReport) {
        let mut entries = Vec::new();
        if let Some(row) = self.open_dir.as_ref().and_then(|open| report_row_of(report, open)) {
            entries = items_at_path(row, &self.drill_path, self.partition_files.as_ref());
            self.add_rest_of_volume(report, row, &mut entries);
        }
        entries.retain(|entry| self.filter.accepts(std::iter::once(&*entry.name())));
        self.sorts.items.sort_items(&mut entries);
        self.items = entries;
        self.total_allocated = self.items.iter().map(|item| item.usage.allocated).sum();
        for item in &self.items {
            let mark = self.mark_for(item);
            if let Some(bytes) = mark.and_then(|mark| self.marks.get_mut(&mark)) {
                *bytes = item.usage.allocated;
            }
        }
    }

    /// Returns the position of the cursor among the log dirs on screen.
    pub(crate) fn dir_cursor(&self, report: &VolumeReport) -> Option<usize> {
        let is_selected =
            |index: &usize| report.rows.get(*index).map(|row| &row.facts.dir) == self.selected_dir.as_ref();
        cursor::selected_index(&self.dir_order, is_selected)
    }

    /// Returns the log dir that is open, or else the one under the cursor.
    pub fn current_dir<'a>(&self, report: &'a VolumeReport) -> Option<&'a VolumeRow> {
        report.rows.get(self.current_dir_index(report)?)
    }

    pub(crate) fn current_dir_index(&self, report: &VolumeReport) -> Option<usize> {
        match &self.open_dir {
            Some(open) => report.rows.iter().position(|row| row.facts.dir == *open),
            None => self.dir_order.get(self.dir_cursor(report)?).copied(),
        }
    }

    pub(crate) fn select_dir(&mut self, dir: &Path) {
        self.selected_dir = Some(dir.to_owned());
    }

    /// Returns whether the cursor was put on a log dir, and is not just on the first one.
    pub(crate) fn has_selection(&self) -> bool {
        self.selected_dir.is_some()
    }

    /// Returns the position of the cursor among the items. It is on the first item until it is moved.
    pub(crate) fn item_cursor(&self) -> Option<usize> {
        cursor::selected_index(&self.items, |item| Some(&item.key) == self.selected_key.as_ref())
    }

    pub(crate) fn selected_item(&self) -> Option<&UsageItem> {
        self.items.get(self.item_cursor()?)
    }

    pub(crate) fn move_by(&mut self, report: &VolumeReport, rows: isize) {
        if self.open_dir.is_some() {
            let item = cursor::moved_row(&self.items, self.item_cursor(), rows);
            self.selected_key = item.map(|item| item.key.clone());
        } else {
            let index = cursor::moved_row(&self.dir_order, self.dir_cursor(report), rows);
            let row = index.and_then(|index| report.rows.get(*index));
            self.selected_dir = row.map(|row| row.facts.dir.clone());
        }
    }

    /// Opens the row under the cursor. If the caller must list its files, returns the log dir with the name of the
    /// partition dir, or with the absolute path of a directory outside.
    pub fn enter(&mut self, report: &VolumeReport) -> Option<(PathBuf, String)> {
        let row = self.current_dir(report)?;
        let dir = row.facts.dir.clone();
        if self.open_dir.is_none() {
            self.selected_dir = Some(dir.clone());
            self.open_dir = Some(dir);
            self.descend(None);
            return None;
        }
        let key = self.selected_item()?.key.clone();
        if !key.can_open() {
            return None;
        }
        self.descend(Some(key));
        // A topic with one partition offers no choice.
        if matches!(self.drill_path.last(), Some(UsageKey::Topic(_)))
            && let [only] = items_at_path(row, &self.drill_path, None).as_slice()
        {
            self.drill_path.push(only.key.clone());
        }
        match self.drill_path.last() {
            Some(UsageKey::PartitionDir(name)) => Some((dir, name.clone())),
            _ => Some((dir, self.outside_dir(row)?)),
        }
    }

    /// Selects the log dir with this path, or else the topic with this name. The selected log dir is searched first.
    pub(crate) fn select_named(&mut self, report: &VolumeReport, name: &str) {
        let mut rows = self.current_dir(report).into_iter().chain(&report.rows);
        let found = rows.find_map(|row| {
            let mut logs = row.facts.usage.logs.iter();
            let log = logs.find(|log| !log.kind.is_leftover() && log.topic().as_deref() == Some(name));
            (log.is_some() || row.facts.dir == Path::new(name)).then_some((&row.facts.dir, log))
        });
        if let Some((dir, topic_log)) = found {
            self.selected_dir = Some(dir.clone());
            self.open_dir = topic_log.map(|_| dir.clone());
            self.drill_path.clear();
            self.descend(topic_log.map(|topic_log| UsageKey::Kind(topic_log.kind)));
            self.selected_key = topic_log.map(|_| UsageKey::Topic(name.to_owned()));
        }
    }

    /// Goes down one level, with the cursor on the first row. `None` is the top level of the open log dir.
    fn descend(&mut self, key: Option<UsageKey>) {
        self.drill_path.extend(key);
        self.selected_key = None;
        self.partition_files = None;
        self.filter = Filter::default();
        self.invalidate();
    }

    /// Clears the filter, or else goes up one level. Returns `false` at the top level.
    pub(crate) fn back(&mut self, report: Option<&VolumeReport>) -> bool {
        if self.filter.clear() {
            self.invalidate();
            return true;
        }
        if let Some(mut closed) = self.drill_path.pop() {
            // `enter` passes through a topic with one partition, so going back does too.
            if let (UsageKey::PartitionDir(_), Some(UsageKey::Topic(_))) = (&closed, self.drill_path.last())
                && let Some(row) = report.and_then(|report| self.current_dir(report))
                && items_at_path(row, &self.drill_path, None).len() == 1
                && let Some(topic) = self.drill_path.pop()
            {
                closed = topic;
            }
            self.selected_key = Some(closed);
            self.partition_files = None;
        } else if self.open_dir.take().is_none() {
            return false;
        }
        self.invalidate();
        true
    }

    fn mark_for(&self, item: &UsageItem) -> Option<MarkedItem> {
        let path = self.drill_path.iter().chain([&item.key]).cloned().collect();
        Some(MarkedItem { log_dir: self.open_dir.clone()?, path })
    }

    /// Marks or unmarks the item under the cursor, and moves to the next one.
    pub(crate) fn toggle_mark(&mut self, report: &VolumeReport) {
        let Some(item) = self.selected_item() else { return };
        let Some(mark) = self.mark_for(item) else { return };
        let bytes = item.usage.allocated;
        if self.marks.remove(&mark).is_none() {
            // A mark covers everything inside it.
            self.marks.retain(|inner, _| !mark.contains(&inner.log_dir, &inner.path));
            self.marks.insert(mark, bytes);
        }
        self.move_by(report, 1);
    }

    fn is_inside_mark(&self, dir: &Path, path: &[UsageKey]) -> bool {
        self.marks.keys().any(|mark| mark.contains(dir, path))
    }

    /// Returns whether an item on screen is marked, or is inside something that is marked.
    pub(crate) fn is_marked(&self, item: &UsageItem) -> bool {
        self.mark_for(item).is_some_and(|mark| self.is_inside_mark(&mark.log_dir, &mark.path))
    }

    pub(crate) fn marks_in(&self, accepts_dir: impl Fn(&Path) -> bool) -> Vec<MarkedItem> {
        self.marks.keys().filter(|mark| accepts_dir(&mark.log_dir)).cloned().collect()
    }

    /// Returns the topic under the cursor, unless the cursor is on one of its partitions.
    pub(crate) fn selected_topic(&self) -> Option<&str> {
        match &self.selected_item()?.key {
            UsageKey::Topic(topic) if self.drill_path == [UsageKey::Kind(UsageKind::Topics)] => Some(topic),
            _ => None,
        }
    }

    /// Forgets the marks and the listings of other files, which an applied plan outdates.
    pub(crate) fn on_plan_applied(&mut self) {
        self.marks.clear();
        self.outside_listings.clear();
        if self.drill_path.first() == Some(&OTHER_FILES) {
            self.drill_path.clear();
        }
        self.invalidate();
    }

    /// Returns the number of marks and their allocated bytes. A mark inside another one adds no bytes.
    pub fn mark_count_and_bytes(&self) -> (u64, u64) {
        let outermost = self.marks.iter().filter(|(mark, _)| {
            let parent = mark.path.split_last().map_or_default(|(_, parent)| parent);
            !self.is_inside_mark(&mark.log_dir, parent)
        });
        let bytes = outermost.map(|(_, bytes)| *bytes).fold(0, u64::saturating_add);
        (self.marks.len() as u64, bytes)
    }

    /// Returns the directory outside the log dirs whose entries are on screen.
    pub(crate) fn outside_dir(&self, row: &VolumeRow) -> Option<String> {
        match self.drill_path.as_slice() {
            [UsageKey::Kind(UsageKind::Foreign)] => row.facts.mount_point.as_deref().map(outside_name),
            [.., UsageKey::ForeignEntry(dir)] => Some(dir.clone()),
            _ => None,
        }
    }

    /// Adds the rest of the volume to the `entries` of the log dir, so that they add up to the used space.
    fn add_rest_of_volume(&self, report: &VolumeReport, row: &VolumeRow, entries: &mut Vec<UsageItem>) {
        let other_bytes = row.foreign.unwrap_or(0);
        if self.drill_path.is_empty() {
            if other_bytes > 0 && entries.iter().all(|entry| entry.key != OTHER_FILES) {
                entries.push(UsageItem::new(OTHER_FILES));
            }
            for entry in entries.iter_mut().filter(|entry| entry.key == OTHER_FILES) {
                entry.usage.allocated = entry.usage.allocated.max(other_bytes);
            }
            entries.extend(other_log_dirs_entry(report, row));
        }
        let Some(dir) = self.outside_dir(row) else {
            return;
        };
        let listing = self.outside_listings.get(&dir);
        for file in listing.into_iter().flatten().flatten() {
            let key = UsageKey::ForeignEntry(file.name.clone());
            entries.push(UsageItem { usage: file.usage, written_at: Some(file.written_at), ..UsageItem::new(key) });
        }
        let listed_bytes = entries.iter().map(|entry| entry.usage.allocated).sum();
        let unlisted_bytes = if self.drill_path.len() == 1 { other_bytes.saturating_sub(listed_bytes) } else { 0 };
        let (name, note) = match listing {
            None => ("(counting)", format!("Counting the files in {dir}")),
            Some(Err(cause)) => ("(not listed)", format!("Cannot list {dir}: {cause}")),
            Some(Ok(_)) if unlisted_bytes == 0 => return,
            Some(Ok(_)) => (
                "(not listed)",
                "Deleted files that are still open, snapshots, unreadable directories, or the file system's tables."
                    .to_owned(),
            ),
        };
        entries.push(bytes_only_entry(name, unlisted_bytes, note));
    }
}

pub(crate) fn report_row_of<'a>(report: &'a VolumeReport, dir: &Path) -> Option<&'a VolumeRow> {
    report.rows.iter().find(|row| row.facts.dir == dir)
}

/// An item that a cleanup should delete first.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct MarkedItem {
    pub(crate) log_dir: PathBuf,
    pub(crate) path: Vec<UsageKey>,
}

impl MarkedItem {
    pub(crate) fn topic(&self) -> Option<&str> {
        match self.path.as_slice() {
            [UsageKey::Kind(UsageKind::Topics | UsageKind::Internal), UsageKey::Topic(topic), ..] => Some(topic),
            _ => None,
        }
    }

    pub(crate) fn contains(&self, log_dir: &Path, path: &[UsageKey]) -> bool {
        self.log_dir == log_dir && path.starts_with(&self.path)
    }

    /// Checks whether the item contains all files that `remedy`, one way to free space, deletes. Only backups and files
    /// that are not Kafka's can match. `real_dir` is the log dir with its symbolic links resolved.
    pub(crate) fn contains_remedy(&self, remedy: &Remedy, real_dir: &Path) -> bool {
        // `path` names the entry that shows the files. The rotated logs of a directory outside share one entry.
        let path = match &remedy.action {
            RemedyAction::Backup { dir, .. } => dir.clone(),
            RemedyAction::Files { dir, names, .. } => match names.as_slice() {
                [name] if matches!(remedy.row_name(), Some(RowName::File(_))) || dir == real_dir => dir.join(name),
                _ => dir.join(ROTATED_LOGS),
            },
            _ => return false,
        };
        match self.path.last() {
            Some(UsageKey::ForeignEntry(name)) => {
                let marked = real_dir.join(name);
                // A marked parent of the log dir does not cover the files in the log dir: its row leaves them out.
                path.starts_with(&marked) && path.starts_with(real_dir) == marked.starts_with(real_dir)
            }
            last => last == Some(&OTHER_FILES),
        }
    }
}

pub(crate) fn drill_path_to_partition(kind: UsageKind, dir_name: &str) -> Vec<UsageKey> {
    let topic = LogUsage::topic_of_dir(dir_name).unwrap_or_else(|| dir_name.to_owned());
    vec![UsageKey::Kind(kind), UsageKey::Topic(topic), UsageKey::PartitionDir(dir_name.to_owned())]
}

fn other_log_dirs_entry(report: &VolumeReport, row: &VolumeRow) -> Option<UsageItem> {
    let volume = row.facts.volume.as_ref()?;
    let is_other = |other: &&VolumeRow| other.facts.volume.as_ref() == Some(volume) && other.facts.dir != row.facts.dir;
    let others = report.rows.iter().filter(is_other);
    let bytes = others.map(VolumeRow::kafka).reduce(u64::saturating_add)?;
    let note = "They share this volume. Press Esc to open one of them.";
    Some(bytes_only_entry("(other log dirs)", bytes, note.to_owned()))
}

fn bytes_only_entry(name: &str, bytes: u64, note: String) -> UsageItem {
    let usage = Usage { allocated: bytes, ..Usage::default() };
    UsageItem { usage, note: Some(note), ..UsageItem::new(UsageKey::File(name.to_owned())) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::UsageByKind;
    use crate::plan::volumes::{DirUsage, ForeignEntry, LogUsage, Written};

    fn log(name: &str, kind: UsageKind, allocated: u64) -> LogUsage {
        let mut usage = UsageByKind::default();
        let used = Usage { files: 3, len: allocated, allocated };
        usage.add(kind, used);
        LogUsage {
            name: name.to_owned(),
            kind,
            usage,
            segments: 1,
            data: used,
            indexes: Usage::default(),
            holes: 0,
            written_at: None,
            written: Written::default(),
            elsewhere: false,
            error: None,
            gaps: crate::log::GapSearch::default(),
        }
    }

    fn facts() -> VolumesFacts {
        let usage = DirUsage {
            logs: vec![
                log("a-0", UsageKind::Topics, 100),
                log("a-10", UsageKind::Topics, 300),
                log("a-9", UsageKind::Topics, 200),
                log("b-0", UsageKind::Topics, 900),
                log("x-0.1-stray", UsageKind::StrayDirs, 50),
            ],
            own: Usage { files: 4, len: 8, allocated: 16 },
            foreign: vec![ForeignEntry { name: "lost+found".to_owned(), usage: Usage::default(), stops_startup: true }],
            is_whole: true,
        };
        let of_dir = VolumeFacts {
            dir: "/d1".into(),
            volume: None,
            mount_point: None,
            fs_type: None,
            source: None,
            options: String::new(),
            space: None,
            device_bytes: None,
            problems: vec![],
            usage,
            held: vec![],
        };
        VolumesFacts {
            report: VolumeReport::of(vec![of_dir], &[], Timestamp(0), 100),
            dirs_done: 5,
            dirs_total: 5,
            at: Timestamp(0),
        }
    }

    fn names(view: &mut VolumesView, facts: &VolumesFacts) -> Vec<String> {
        view.refresh(Some(facts));
        view.items().iter().map(UsageItem::name).collect()
    }

    #[test]
    fn enter_opens_kind_topic_and_partition_and_back_restores_the_cursor() {
        let facts = facts();
        let report = &facts.report;
        let mut view = VolumesView::default();
        view.refresh(Some(&facts));
        view.enter(report);
        assert_eq!(names(&mut view, &facts), ["topics", "stray partitions (-stray)", "checkpoints"]);
        view.enter(report);
        assert_eq!(names(&mut view, &facts), ["b", "a"]);
        view.move_by(report, 1);
        view.enter(report);
        assert_eq!(names(&mut view, &facts), ["a-10", "a-9", "a-0"]);
        view.sort_by_neighbor(-1);
        assert_eq!(names(&mut view, &facts), ["a-0", "a-9", "a-10"]);
        view.move_by(report, 2);
        let wanted = view.enter(report);
        assert_eq!(wanted, Some(("/d1".into(), "a-10".to_owned())));
        assert!(names(&mut view, &facts).is_empty());
        assert!(view.back(Some(report)));
        view.refresh(Some(&facts));
        assert_eq!(view.item_cursor(), Some(2));
        assert!(view.back(Some(report)) && view.back(Some(report)) && view.back(Some(report)));
        assert!(!view.back(Some(report)));
    }

    #[test]
    fn a_topic_with_one_partition_opens_that_partition() {
        let facts = facts();
        let report = &facts.report;
        let mut view = VolumesView::default();
        view.refresh(Some(&facts));
        for _ in 0..2 {
            view.enter(report);
            view.refresh(Some(&facts));
        }
        assert_eq!(view.enter(report).unwrap().1, "b-0");
        assert_eq!(view.drill_path.len(), 3);
        view.back(Some(report));
        assert_eq!(names(&mut view, &facts), ["b", "a"]);
    }

    #[test]
    fn a_mark_covers_everything_inside_it_and_counts_once() {
        let facts = facts();
        let report = &facts.report;
        let mut view = VolumesView::default();
        view.refresh(Some(&facts));
        for _ in 0..2 {
            view.enter(report);
            view.refresh(Some(&facts));
        }
        view.move_by(report, 1);
        view.enter(report);
        view.refresh(Some(&facts));
        view.toggle_mark(report);
        assert_eq!(view.mark_count_and_bytes(), (1, 300));
        view.back(Some(report));
        view.refresh(Some(&facts));
        view.toggle_mark(report);
        assert_eq!(view.mark_count_and_bytes(), (1, 600));
        view.enter(report);
        view.refresh(Some(&facts));
        assert!(view.items().iter().all(|item| view.is_marked(item)));
    }
}
