//! The rows of the Recovery pane: their order, the fold of healthy partitions, the selection and the marks.
//!
//! A *fold* is one row that stands for many partitions, and a *mark* selects a partition for an action (Space). The
//! `Digest` has the sums and the most urgent rows of the whole host. It is computed once for each change.

pub(crate) mod column;
pub(crate) mod detail;
pub(crate) mod progress;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use self::column::LogColumn;
use crate::dashboard::kit::{Direction, Filter, MIN_FOLDED, RowFold, Sort, cursor};
use crate::dashboard::state::logs::Logs;
use crate::dashboard::state::logs::row::{DirRow, LogId, PartitionRow};
use crate::dashboard::state::logs::status::RowStatus;
use crate::log::{Finding, Severity};
use crate::terms::Order;

/// No summary has room for more rows or names than this.
const MAX_TOP_ROWS: usize = 200;
/// This many data loss findings of log dirs come before the partitions in progress.
const MAX_ABOVE_PROGRESS: usize = 2;

#[derive(Debug, Clone, PartialEq, Default)]
pub struct LogTable {
    pub sort: Sort<LogColumn>,
    pub filter: Filter,
    pub marks: BTreeSet<LogId>,
    /// The page of text that replaces the table, if one is open.
    pub(crate) page: Option<RecoveryPage>,
    /// The first visible line of the open page, or of the text of the open partition.
    pub(crate) scroll: usize,
    pub(crate) selected_entry: Option<RecoveryRow>,
    anchor: CursorAnchor,
    pub(crate) fold: RowFold,
    /// All partitions by name. It is kept between refreshes, because sorting a sorted list takes one pass.
    by_name: Vec<LogId>,
    /// The partitions that pass the filter in their order, folded ones included.
    pub(crate) order: Vec<LogId>,
    pub(crate) entries: Vec<RecoveryRow>,
    /// The healthy partitions that the closed fold hides.
    pub(crate) folded: Vec<LogId>,
    /// The sums of the whole host, which no filter changes.
    pub(crate) digest: Digest,
    pub(crate) is_fresh: bool,
}

impl LogTable {
    /// Marks the rows as stale, so that the next `refresh` sorts them again.
    pub(crate) fn touch(&mut self) {
        self.is_fresh = false;
    }

    /// Returns the selected partition; `None` if the cursor is on another kind of row.
    pub(crate) fn selected(&self) -> Option<LogId> {
        match self.selected_entry? {
            RecoveryRow::Partition(id) => Some(id),
            RecoveryRow::Finding { .. } | RecoveryRow::Healthy | RecoveryRow::Minor => None,
        }
    }

    pub(crate) fn entry_cursor(&self) -> Option<usize> {
        let selected = self.selected_entry?;
        self.entries.iter().position(|&entry| entry == selected)
    }

    /// Sorts the rows again if they, the filter or the order changed. The selection stays on its row.
    pub fn refresh(&mut self, logs: &Logs) {
        if std::mem::replace(&mut self.is_fresh, true) {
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
        if self.anchor == CursorAnchor::Top {
            let is_metadata = |row: &PartitionRow| row.status() == RowStatus::MetadataLog;
            let first = self.entries.first().copied();
            self.selected_entry = first.filter(|entry| !entry.row(logs).is_some_and(is_metadata));
        } else if self.entry_cursor().is_none() {
            self.selected_entry = cursor::moved_row(&self.entries, place, 0).copied();
        }
    }

    fn passes(&self, logs: &Logs, row: &PartitionRow) -> bool {
        if !self.filter.is_active() {
            return true;
        }
        let dir = logs.dir_of(row).map_or("", |dir| dir.label.as_str());
        let findings = row.findings.iter().map(|finding| finding.text.as_str());
        let texts = [row.dir_name.as_str(), dir, row.keyword(), row.label()];
        self.filter.lets_pass(texts.into_iter().chain(findings))
    }

    /// Sorts `rows`, which come in the order of their names. The sort is stable, so names break ties.
    fn sort_rows(&self, logs: &Logs, rows: &mut [&PartitionRow]) {
        let direction = self.sort.direction;
        match self.sort.column {
            LogColumn::Partition if direction == Direction::Turned => rows.reverse(),
            LogColumn::Partition => {}
            LogColumn::Dir => direction.sort(rows, |row| logs.dir_of(row).map(|dir| &dir.label)),
            LogColumn::State => {
                let crash_cost = |row: &PartitionRow| if logs.sample.is_some() { row.startup_reads } else { None };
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
    fn arrange(&mut self, logs: &Logs, rows: &[&PartitionRow]) {
        self.folded.clear();
        let is_default = self.sort == Sort::default();
        let passes = |entry: &RecoveryRow| {
            entry.finding(logs).is_none_or(|(dir, finding)| {
                let texts = [dir.label.as_str(), finding.text.as_str()];
                self.filter.lets_pass(texts.into_iter())
            })
        };
        self.entries = with_findings(logs, rows, is_default).into_iter().filter(passes).collect();
        if is_default && !self.filter.is_active() {
            self.fold_into(RecoveryRow::Healthy, logs, |row| row.status() == RowStatus::Ok);
            self.fold_into(RecoveryRow::Minor, logs, PartitionRow::is_unread_minor);
        }
    }

    /// Puts the row `fold` before the partitions that it stands for, and hides them while it is closed.
    fn fold_into(&mut self, fold: RecoveryRow, logs: &Logs, belongs: fn(&PartitionRow) -> bool) {
        let is_member = |entry: &RecoveryRow| entry.row(logs).is_some_and(belongs);
        let Some(first) = self.entries.iter().position(is_member) else { return };
        if self.entries.iter().filter(|entry| is_member(entry)).count() < MIN_FOLDED {
            return;
        }
        if self.fold == RowFold::Closed {
            // A partition never disappears from under the cursor, and neither does a mark.
            let pinned = if self.anchor == CursorAnchor::Row { self.selected() } else { None };
            self.entries.retain(|entry| match *entry {
                RecoveryRow::Partition(id) if is_member(entry) && pinned != Some(id) && !self.marks.contains(&id) => {
                    self.folded.extend((fold == RecoveryRow::Healthy).then_some(id));
                    false
                }
                _ => true,
            });
        }
        self.entries.insert(first, fold);
    }

    /// Puts the cursor on a partition. A folded partition gets its own row.
    pub fn select(&mut self, id: LogId) {
        self.anchor = CursorAnchor::Row;
        self.selected_entry = Some(RecoveryRow::Partition(id));
        self.page = None;
        self.scroll = 0;
        self.touch();
    }

    /// Moves the cursor by `rows`, and stops at both ends.
    pub(crate) fn move_by(&mut self, rows: isize) {
        self.anchor = CursorAnchor::Row;
        self.selected_entry = cursor::moved_row(&self.entries, self.entry_cursor(), rows).copied();
    }

    pub(crate) fn open(&mut self, page: RecoveryPage) {
        if page == RecoveryPage::Selected {
            self.anchor = CursorAnchor::Row;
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

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RecoveryPage {
    /// The facts about the broker and its startup.
    Broker,
    /// The whole explanation of the selected row.
    Selected,
}

/// Where the cursor stays when rows move.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum CursorAnchor {
    /// On the first row, until the operator moves it.
    #[default]
    Top,
    /// On the selected row.
    Row,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RecoveryRow {
    Partition(LogId),
    /// A finding about a log dir or the host.
    Finding {
        dir: usize,
        index: usize,
    },
    /// The line that stands for all healthy partitions.
    Healthy,
    /// The line that stands for the empty and internal partitions that have no result yet.
    Minor,
}

impl RecoveryRow {
    pub(crate) fn row(self, logs: &Logs) -> Option<&PartitionRow> {
        match self {
            Self::Partition(id) => logs.row(id),
            Self::Finding { .. } | Self::Healthy | Self::Minor => None,
        }
    }

    pub(crate) fn finding(self, logs: &Logs) -> Option<(&DirRow, &Finding)> {
        let Self::Finding { dir, index } = self else {
            return None;
        };
        let dir = logs.dirs.get(dir)?;
        Some((dir, dir.findings.get(index)?))
    }
}

/// The sums of a set of partitions. The metadata log is not one of them.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct PartitionTally {
    pub(crate) by_status: BTreeMap<RowStatus, u64>,
    pub(crate) partitions: u64,
    pub(crate) segments: u64,
    /// The size of the `.log` files.
    pub(crate) bytes: u64,
    /// Whether `bytes` lacks a partition that was not listed because Kafka cannot load it.
    pub(crate) lacks_bytes: bool,
    /// The bytes that Kafka reads at startup, of the partitions for which that is known.
    pub(crate) startup_bytes: u64,
}

impl PartitionTally {
    fn add(&mut self, row: &PartitionRow, status: RowStatus) {
        *self.by_status.entry(status).or_default() += 1;
        self.partitions += 1;
        self.segments = self.segments.saturating_add(row.segments.unwrap_or(0));
        self.bytes = self.bytes.saturating_add(row.bytes.unwrap_or(0));
        self.lacks_bytes |= row.bytes.is_none() && status.is_problem();
        let reads = row.startup_reads.unwrap_or(0);
        self.startup_bytes = self.startup_bytes.saturating_add(reads);
    }

    pub(crate) fn count(&self, status: RowStatus) -> u64 {
        self.by_status.get(&status).copied().unwrap_or(0)
    }

    pub(crate) fn problems(&self) -> u64 {
        let problems = self.by_status.iter().filter(|(status, _)| status.is_problem());
        problems.map(|(_, count)| count).sum()
    }
}

/// The state of all partitions at a glance.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct Digest {
    pub(crate) total: PartitionTally,
    /// One tally for each log dir.
    pub(crate) dirs: Vec<PartitionTally>,
    pub(crate) healthy: PartitionTally,
    /// The partitions of [`RecoveryRow::Minor`].
    pub(crate) unread_minor: PartitionTally,
    /// The partitions of which Kafka would delete valid records, and for which no repair is chosen yet.
    pub(crate) undecided: Vec<LogId>,
    /// The findings about log dirs and the host that block startup or lose data.
    pub(crate) host_problems: u64,
    pub(crate) host_warnings: u64,
    /// The first rows that are neither healthy nor waiting, most urgent first.
    pub(crate) notable: Vec<RecoveryRow>,
    /// The other partitions, healthy ones first.
    pub(crate) quiet: Vec<LogId>,
    /// The first partitions that Kafka would recover after a crash, the most bytes first. None is empty or internal.
    pub(crate) costliest: Vec<LogId>,
    pub(crate) in_progress: Vec<LogId>,
}

impl Digest {
    /// Sums up `rows`, which are all listed rows in the order of their names.
    fn of_rows(logs: &Logs, rows: &[&PartitionRow]) -> Self {
        let mut digest = Self { dirs: vec![PartitionTally::default(); logs.dirs.len()], ..Self::default() };
        let mut notable = Vec::new();
        let mut unread = Vec::new();
        for &row in rows {
            let status = row.status();
            match status {
                RowStatus::MetadataLog => continue,
                RowStatus::Ok => digest.quiet.push(row.id),
                RowStatus::Waiting | RowStatus::NotScanned | RowStatus::Skipped => unread.push(row.id),
                _ => notable.push(row),
            }
            digest.add(row, status);
        }
        digest.quiet.extend(unread);
        let mut costly: Vec<&PartitionRow> =
            rows.iter().copied().filter(|row| row.startup_reads > Some(0) && !row.is_minor()).collect();
        costly.order_by_key(|row| Reverse(row.startup_reads));
        digest.costliest = costly.iter().take(MAX_TOP_ROWS).map(|row| row.id).collect();
        notable.order_by_cached_key(|row| row.priority());
        notable.truncate(MAX_TOP_ROWS);
        digest.notable = with_findings(logs, &notable, true);
        for finding in logs.dirs.iter().flat_map(|dir| &dir.findings) {
            digest.host_problems += u64::from(finding.severity >= Severity::Loss);
            digest.host_warnings += u64::from(finding.severity == Severity::Warning);
        }
        digest
    }

    fn add(&mut self, row: &PartitionRow, status: RowStatus) {
        self.total.add(row, status);
        if let Some(dir) = self.dirs.get_mut(row.dir) {
            dir.add(row, status);
        }
        if row.is_unread_minor() {
            self.unread_minor.add(row, status);
        }
        match status {
            RowStatus::Ok => self.healthy.add(row, status),
            RowStatus::InProgress => self.in_progress.push(row.id),
            RowStatus::NeedsDecision | RowStatus::Postponed => self.undecided.push(row.id),
            _ => {}
        }
    }
}

/// Returns `rows` together with the findings of the log dirs.
///
/// If the rows are sorted by urgency, each finding goes to its place among them. Otherwise the findings come last, so
/// that the rows that the operator sorted for are on top.
fn with_findings(logs: &Logs, rows: &[&PartitionRow], is_by_urgency: bool) -> Vec<RecoveryRow> {
    let findings = |severity: Severity| {
        logs.dirs.iter().enumerate().flat_map(move |(dir, row)| {
            let all = row.findings.iter().enumerate();
            all.filter(move |(_, finding)| finding.severity == severity)
                .map(move |(index, _)| RecoveryRow::Finding { dir, index })
        })
    };
    let mut rest = rows.iter().peekable();
    let mut entries = Vec::with_capacity(rows.len());
    // Each tuple puts the findings of a severity with the indexes in `range` before the first row of status `before`.
    // Only a few losses precede the rows in progress, so that a long list does not push their bars off the screen.
    for (severity, before, range) in [
        (Severity::Fatal, RowStatus::NeedsDecision, 0..usize::MAX),
        (Severity::Loss, RowStatus::InProgress, 0..MAX_ABOVE_PROGRESS),
        (Severity::Loss, RowStatus::ToTrim, MAX_ABOVE_PROGRESS..usize::MAX),
        (Severity::Warning, RowStatus::Ok, 0..usize::MAX),
    ] {
        while let Some(row) = rest.next_if(|row| !is_by_urgency || row.status() < before) {
            entries.push(RecoveryRow::Partition(row.id));
        }
        entries.extend(findings(severity).take(range.end).skip(range.start));
    }
    entries.extend(rest.map(|row| RecoveryRow::Partition(row.id)));
    entries
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::present::facts::{LogDirOverview, PartitionOverview};

    fn logs(names: &[(&str, u64)]) -> Logs {
        let mut logs = Logs::default();
        logs.on_listed(&[LogDirOverview {
            path: "/d1".into(),
            stop: None,
            why: String::new(),
            findings: Vec::new(),
            partitions: names
                .iter()
                .map(|&(name, bytes)| PartitionOverview {
                    dir_name: name.to_owned(),
                    segments: 1,
                    bytes,
                    startup_reads: None,
                    findings: Vec::new(),
                })
                .collect(),
        }]);
        logs
    }

    fn names(table: &LogTable, logs: &Logs) -> Vec<String> {
        let name = |&id: &LogId| logs.row(id).unwrap().dir_name.clone();
        table.order.iter().map(name).collect()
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
        table.sort = Sort::by(LogColumn::Bytes);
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
