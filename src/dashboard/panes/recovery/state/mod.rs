//! The rows of the Recovery pane: their order, the fold of healthy partitions, the selection and the marks.

pub(crate) mod column;
pub(crate) mod detail;
pub(crate) mod digest;
pub(crate) mod progress;

use std::cmp::Reverse;
use std::collections::BTreeSet;

use self::column::LogColumn;
use self::digest::{Digest, Entry, with_findings};
use crate::dashboard::kit::{Direction, Filter, Fold, MIN_FOLDED, cursor};
use crate::dashboard::state::logs::Logs;
use crate::dashboard::state::logs::row::{LogId, LogRow};
use crate::dashboard::state::logs::status::Status;
use crate::terms::Order;

/// The view state of the Recovery pane.
#[derive(Debug, Clone, PartialEq)]
pub struct LogTable {
    /// The column that decides the order.
    pub sort: LogColumn,
    /// The direction of the order.
    pub direction: Direction,
    pub filter: Filter,
    pub marks: BTreeSet<LogId>,
    /// The page of text that replaces the table, if one is open.
    pub(crate) page: Option<Page>,
    /// The first visible line of the open page, or of the text of the open partition.
    pub(crate) scroll: usize,
    selected: Option<Entry>,
    anchor: Anchor,
    fold: Fold,
    /// All partitions by name. It is kept between refreshes, because sorting a sorted list takes one pass.
    by_name: Vec<LogId>,
    order: Vec<LogId>,
    entries: Vec<Entry>,
    folded: Vec<LogId>,
    digest: Digest,
    pub(crate) is_stale: bool,
}

/// A page of text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Page {
    /// The facts about the broker and its startup.
    Broker,
    /// The whole explanation of the selected row.
    Selected,
}

/// Where the cursor stays when rows move.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Anchor {
    /// On the first row, until the operator moves it.
    Top,
    /// On the selected row.
    Row,
}

impl Default for LogTable {
    fn default() -> Self {
        Self {
            sort: LogColumn::State,
            direction: Direction::Natural,
            filter: Filter::default(),
            marks: BTreeSet::new(),
            page: None,
            scroll: 0,
            selected: None,
            anchor: Anchor::Top,
            fold: Fold::Closed,
            by_name: Vec::new(),
            order: Vec::new(),
            entries: Vec::new(),
            folded: Vec::new(),
            digest: Digest::default(),
            is_stale: true,
        }
    }
}

impl LogTable {
    /// Notes that rows changed, so that the next refresh sorts them again.
    pub(crate) fn touch(&mut self) {
        self.is_stale = true;
    }

    /// Returns the partitions that pass the filter in their order, folded ones included.
    pub(crate) fn order(&self) -> &[LogId] {
        &self.order
    }

    /// Returns the selected partition; `None` if the cursor is on another kind of row.
    pub(crate) fn selected(&self) -> Option<LogId> {
        match self.selected? {
            Entry::Partition(id) => Some(id),
            Entry::Finding { .. } | Entry::Healthy | Entry::Minor => None,
        }
    }

    /// Returns the rows of the table.
    pub(crate) fn entries(&self) -> &[Entry] {
        &self.entries
    }

    pub(crate) fn selected_entry(&self) -> Option<Entry> {
        self.selected
    }

    /// Returns the index of the selected row in [`LogTable::entries`].
    pub(crate) fn entry_cursor(&self) -> Option<usize> {
        let selected = self.selected?;
        self.entries.iter().position(|&entry| entry == selected)
    }

    /// Returns the healthy partitions that the closed fold hides.
    pub(crate) fn folded(&self) -> &[LogId] {
        &self.folded
    }

    pub(crate) fn fold(&self) -> Fold {
        self.fold
    }

    /// Returns the sums of the whole host, which no filter changes.
    pub(crate) fn digest(&self) -> &Digest {
        &self.digest
    }

    /// Sorts the rows again if they, the filter or the order changed. The selection stays on its row.
    pub fn refresh(&mut self, logs: &Logs) {
        if !std::mem::take(&mut self.is_stale) {
            return;
        }
        let place = self.entry_cursor();
        let mut rows = logs.sorted_by_name(&mut self.by_name);
        self.digest = Digest::of_rows(logs, &rows);
        rows.retain(|row| self.passes(logs, row));
        self.sort_rows(logs, &mut rows);
        self.order = rows.iter().map(|row| row.id).collect();
        self.marks.retain(|&id| logs.row(id).is_some());
        self.arrange(logs, &rows);
        if self.anchor == Anchor::Top {
            let is_metadata = |row: &LogRow| row.status() == Status::MetadataLog;
            let first = self.entries.first().copied();
            self.selected = first.filter(|entry| !entry.row(logs).is_some_and(is_metadata));
        } else if self.entry_cursor().is_none() {
            self.selected = cursor::moved_row(&self.entries, place, 0).copied();
        }
    }

    fn passes(&self, logs: &Logs, row: &LogRow) -> bool {
        if !self.filter.is_active() {
            return true;
        }
        let dir = logs.dir_of(row).map_or("", |dir| dir.label.as_str());
        let findings = row.findings.iter().map(|finding| finding.text.as_str());
        let texts = [row.dir_name.as_str(), dir, row.word(), row.label()];
        self.filter.lets_pass(texts.into_iter().chain(findings))
    }

    /// Sorts `rows`, which come in the order of their names. The sort is stable, so names break ties.
    fn sort_rows(&self, logs: &Logs, rows: &mut [&LogRow]) {
        let direction = self.direction;
        match self.sort {
            LogColumn::Partition if direction == Direction::Turned => rows.reverse(),
            LogColumn::Partition => {}
            LogColumn::Dir => direction.sort(rows, |row| logs.dir_of(row).map(|dir| &dir.label)),
            LogColumn::State => {
                let crash_cost = |row: &LogRow| if logs.sample.is_some() { row.boot_reads } else { None };
                direction.sort(rows, |row| (row.priority(), row.is_minor(), Reverse(crash_cost(row))));
            }
            LogColumn::Segments => direction.sort(rows, |row| Reverse(row.segments)),
            LogColumn::Bytes => direction.sort(rows, |row| Reverse(row.bytes)),
            LogColumn::Offsets => direction.sort(rows, |row| Reverse(row.loss())),
            LogColumn::Finding => direction.sort(rows, |row| Reverse(row.severity())),
        }
        rows.order_by_cached_key(|row| row.is_metadata_log() && !row.status().is_problem());
    }

    /// Builds the rows of the table. Only the default order without a filter has folds.
    fn arrange(&mut self, logs: &Logs, rows: &[&LogRow]) {
        self.folded.clear();
        let is_default = (self.sort, self.direction) == (LogColumn::State, Direction::Natural);
        let passes = |entry: &Entry| {
            entry.finding(logs).is_none_or(|(dir, finding)| {
                let texts = [dir.label.as_str(), finding.text.as_str()];
                self.filter.lets_pass(texts.into_iter())
            })
        };
        let mut entries = with_findings(logs, rows, is_default);
        entries.retain(passes);
        self.entries = entries;
        if is_default && !self.filter.is_active() {
            self.fold_into(Entry::Healthy, logs, |row| row.status() == Status::Ok);
            self.fold_into(Entry::Minor, logs, LogRow::is_unread_minor);
        }
    }

    /// Puts the row `fold` before the partitions that it stands for, and hides them while it is closed.
    fn fold_into(&mut self, fold: Entry, logs: &Logs, belongs: fn(&LogRow) -> bool) {
        let is_member = |entry: &Entry| entry.row(logs).is_some_and(belongs);
        let Some(first) = self.entries.iter().position(is_member) else { return };
        if self.entries.iter().filter(|entry| is_member(entry)).count() < MIN_FOLDED {
            return;
        }
        if self.fold == Fold::Closed {
            // A partition never disappears from under the cursor, and neither does a mark.
            let pinned = if self.anchor == Anchor::Row { self.selected() } else { None };
            self.entries.retain(|entry| match *entry {
                Entry::Partition(id) if is_member(entry) && pinned != Some(id) && !self.marks.contains(&id) => {
                    self.folded.extend((fold == Entry::Healthy).then_some(id));
                    false
                }
                _ => true,
            });
        }
        self.entries.insert(first, fold);
    }

    /// Puts the cursor on a partition. A folded partition gets its own row.
    pub fn select(&mut self, id: LogId) {
        self.anchor = Anchor::Row;
        self.selected = Some(Entry::Partition(id));
        self.page = None;
        self.scroll = 0;
        self.touch();
    }

    /// Moves the cursor by `rows`, and stops at both ends.
    pub(crate) fn move_by(&mut self, rows: isize) {
        self.anchor = Anchor::Row;
        self.selected = cursor::moved_row(&self.entries, self.entry_cursor(), rows).copied();
    }

    /// Opens a page at its first line.
    pub(crate) fn open(&mut self, page: Page) {
        if page == Page::Selected {
            self.anchor = Anchor::Row;
        }
        (self.page, self.scroll) = (Some(page), 0);
    }

    /// Lists the folded partitions, or folds them again.
    pub(crate) fn toggle_fold(&mut self) {
        self.fold.toggle();
        self.touch();
    }

    /// Marks or unmarks the selected partition, and moves to the next row.
    pub(crate) fn toggle_mark(&mut self) {
        if let Some(id) = self.selected() {
            if !self.marks.remove(&id) {
                self.marks.insert(id);
            }
            self.move_by(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::present::facts::{LogDirFacts, PartitionFacts};

    fn logs(names: &[(&str, u64)]) -> Logs {
        let mut logs = Logs::default();
        logs.on_listed(&[LogDirFacts {
            path: "/d1".into(),
            stop: None,
            why: String::new(),
            findings: Vec::new(),
            partitions: names
                .iter()
                .map(|&(name, bytes)| PartitionFacts {
                    dir_name: name.to_owned(),
                    segments: 1,
                    bytes,
                    boot_reads: None,
                    findings: Vec::new(),
                })
                .collect(),
        }]);
        logs
    }

    fn names(table: &LogTable, logs: &Logs) -> Vec<String> {
        let name = |&id: &LogId| logs.row(id).unwrap().dir_name.clone();
        table.order().iter().map(name).collect()
    }

    #[test]
    fn partitions_sort_by_number() {
        let logs = logs(&[("t-10", 1), ("t-9", 1), ("a-1", 1)]);
        let mut table = LogTable::default();
        table.refresh(&logs);
        assert_eq!(names(&table, &logs), ["a-1", "t-9", "t-10"]);
    }

    #[test]
    fn the_selection_stays_on_its_partition_when_rows_move() {
        let logs = logs(&[("a-0", 1), ("b-0", 2), ("c-0", 3)]);
        let mut table = LogTable::default();
        table.refresh(&logs);
        table.move_by(2);
        let selected = table.selected();
        table.sort = LogColumn::Bytes;
        table.touch();
        table.refresh(&logs);
        assert_eq!(names(&table, &logs), ["c-0", "b-0", "a-0"]);
        assert_eq!((table.selected(), table.order.first().copied()), (selected, selected));
    }

    #[test]
    fn a_filter_hides_or_inverts_and_a_bad_one_hides_nothing() {
        let logs = logs(&[("orders-0", 1), ("clicks-0", 2)]);
        let mut table = LogTable::default();
        for (text, want) in [
            ("ORD", &["orders-0"][..]),
            ("!ord", &["clicks-0"]),
            ("!", &["clicks-0", "orders-0"]),
            ("(", &["clicks-0", "orders-0"]),
            ("nothing", &[]),
        ] {
            table.filter = Filter::new(text);
            table.touch();
            table.refresh(&logs);
            assert_eq!(names(&table, &logs), want, "{text}");
        }
        assert!(Filter::new("(").error().is_some());
        assert_eq!(table.selected(), None);
    }

    #[test]
    fn columns_are_found_by_their_beginning() {
        assert_eq!(LogColumn::parse("size"), Some(LogColumn::Bytes));
        assert_eq!(LogColumn::parse("se"), Some(LogColumn::Segments));
        assert_eq!(LogColumn::parse(""), None);
    }
}
