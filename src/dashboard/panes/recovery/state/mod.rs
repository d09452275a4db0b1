//! Builds the table of the Recovery pane, which lists the host's partitions and the findings about its log dirs.
//!
//! `RecoveryTable` sorts and filters the rows, and keeps the cursor. It *folds* healthy partitions into one row.
//! `HostDigest` has the sums and the most urgent rows of the whole host. Both are computed once for each change.

pub(crate) mod column;
pub(crate) mod detail;
pub(crate) mod progress;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use self::column::RecoveryColumn;
use crate::dashboard::kit::{Filter, MIN_FOLDED_ROWS, RowFold, Sort, SortDirection, cursor};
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
pub struct RecoveryTable {
    pub sort: Sort<RecoveryColumn>,
    pub filter: Filter,
    /// The operator marks them with Space, for an action on all of them.
    pub marked_partitions: BTreeSet<LogId>,
    /// A page of text replaces the table while it is open.
    pub(crate) open_page: Option<RecoveryPage>,
    /// The first visible line of the open page, or of the text of the open partition.
    pub(crate) scroll: usize,
    pub(crate) selected_entry: Option<RecoveryRow>,
    anchor: CursorAnchor,
    pub(crate) fold: RowFold,
    /// All partitions by name. It is kept between refreshes, because sorting a sorted list takes one pass.
    by_name: Vec<LogId>,
    /// The partitions that pass the filter in their order, folded ones included.
    pub(crate) sorted_partitions: Vec<LogId>,
    /// The rows on screen.
    pub(crate) entries: Vec<RecoveryRow>,
    pub(crate) folded_healthy: Vec<LogId>,
    /// The sums of the whole host, which no filter changes.
    pub(crate) digest: HostDigest,
    pub(crate) is_up_to_date: bool,
}

impl RecoveryTable {
    pub(crate) fn mark_outdated(&mut self) {
        self.is_up_to_date = false;
    }

    pub(crate) fn selected_partition(&self) -> Option<LogId> {
        match self.selected_entry? {
            RecoveryRow::Partition(id) => Some(id),
            RecoveryRow::Finding { .. } | RecoveryRow::HealthyFold | RecoveryRow::MinorFold => None,
        }
    }

    pub(crate) fn cursor_index(&self) -> Option<usize> {
        let selected = self.selected_entry?;
        self.entries.iter().position(|&entry| entry == selected)
    }

    /// Sorts the rows again if they, the filter or the order changed. The selection stays on its row.
    pub fn refresh(&mut self, logs: &Logs) {
        if self.is_up_to_date {
            return;
        }
        self.is_up_to_date = true;
        let old_cursor = self.cursor_index();
        let mut rows = logs.sorted_by_name(&mut self.by_name);
        self.digest = HostDigest::new(logs, &rows);
        rows.retain(|row| self.matches_filter(logs, row));
        self.sort_rows(logs, &mut rows);
        self.sorted_partitions = rows.iter().map(|row| row.id).collect();
        self.marked_partitions.retain(|&id| logs.row(id).is_some());
        self.build_entries(logs, &rows);
        if self.anchor == CursorAnchor::Top {
            let is_metadata = |row: &PartitionRow| row.status() == RowStatus::MetadataLog;
            let first = self.entries.first().copied();
            self.selected_entry = first.filter(|entry| !entry.partition(logs).is_some_and(is_metadata));
        } else if self.cursor_index().is_none() {
            self.selected_entry = cursor::moved_row(&self.entries, old_cursor, 0).copied();
        }
    }

    fn matches_filter(&self, logs: &Logs, row: &PartitionRow) -> bool {
        if !self.filter.is_active() {
            return true;
        }
        let dir = logs.dir_of(row).map_or("", |dir| dir.label.as_str());
        let findings = row.findings.iter().map(|finding| finding.text.as_str());
        let texts = [row.dir_name.as_str(), dir, row.filter_keyword(), row.status_label()];
        self.filter.accepts(texts.into_iter().chain(findings))
    }

    /// Sorts `rows`, which come in the order of their names. The sort is stable, so names break ties.
    fn sort_rows(&self, logs: &Logs, rows: &mut [&PartitionRow]) {
        let direction = self.sort.direction;
        match self.sort.column {
            RecoveryColumn::Partition if direction == SortDirection::Reversed => rows.reverse(),
            RecoveryColumn::Partition => {}
            RecoveryColumn::Dir => direction.sort(rows, |row| logs.dir_of(row).map(|dir| &dir.label)),
            RecoveryColumn::State => {
                // `sample` is set while the broker runs. The partitions that a crash would cost the most then come
                // first.
                let crash_cost = |row: &PartitionRow| if logs.sample.is_some() { row.startup_read_bytes } else { None };
                direction.sort(rows, |row| (row.urgency_key(), row.is_empty_or_internal(), Reverse(crash_cost(row))));
            }
            RecoveryColumn::Segments => direction.sort(rows, |row| Reverse(row.segments)),
            RecoveryColumn::Bytes => direction.sort(rows, |row| Reverse(row.bytes)),
            RecoveryColumn::Loss => direction.sort(rows, |row| Reverse(row.loss())),
            RecoveryColumn::Finding => direction.sort(rows, |row| Reverse(row.severity())),
        }
        // The metadata log comes last in every order, unless it has a problem.
        rows.order_by_cached_key(|row| row.is_metadata_log() && !row.status().is_problem());
    }

    /// Adds the findings and the folds to the partitions. Only the default order without a filter has folds.
    fn build_entries(&mut self, logs: &Logs, rows: &[&PartitionRow]) {
        self.folded_healthy.clear();
        let is_by_urgency = self.sort == Sort::default();
        let matches_filter = |entry: &RecoveryRow| {
            entry.finding(logs).is_none_or(|(dir, finding)| {
                let texts = [dir.label.as_str(), finding.text.as_str()];
                self.filter.accepts(texts.into_iter())
            })
        };
        self.entries = merge_with_findings(logs, rows, is_by_urgency).into_iter().filter(matches_filter).collect();
        if is_by_urgency && !self.filter.is_active() {
            self.fold_into(RecoveryRow::HealthyFold, logs, |row| row.status() == RowStatus::Ok);
            self.fold_into(RecoveryRow::MinorFold, logs, PartitionRow::is_unscanned_minor);
        }
    }

    /// Puts the row `fold` before the partitions that it stands for, and hides them while it is closed.
    fn fold_into(&mut self, fold: RecoveryRow, logs: &Logs, belongs: fn(&PartitionRow) -> bool) {
        let is_member = |entry: &RecoveryRow| entry.partition(logs).is_some_and(belongs);
        let Some(first) = self.entries.iter().position(is_member) else { return };
        if self.entries.iter().filter(|entry| is_member(entry)).count() < MIN_FOLDED_ROWS {
            return;
        }
        if self.fold == RowFold::Closed {
            // A partition never disappears from under the cursor, and neither does a mark.
            let pinned = if self.anchor == CursorAnchor::Row { self.selected_partition() } else { None };
            self.entries.retain(|entry| match *entry {
                RecoveryRow::Partition(id)
                    if is_member(entry) && pinned != Some(id) && !self.marked_partitions.contains(&id) =>
                {
                    if fold == RecoveryRow::HealthyFold {
                        self.folded_healthy.push(id);
                    }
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
        self.open_page = None;
        self.scroll = 0;
        self.mark_outdated();
    }

    pub(crate) fn move_by(&mut self, rows: isize) {
        self.anchor = CursorAnchor::Row;
        self.selected_entry = cursor::moved_row(&self.entries, self.cursor_index(), rows).copied();
    }

    pub(crate) fn show_page(&mut self, page: RecoveryPage) {
        if page == RecoveryPage::SelectedRow {
            self.anchor = CursorAnchor::Row;
        }
        self.open_page = Some(page);
        self.scroll = 0;
    }

    pub(crate) fn toggle_fold(&mut self) {
        self.fold.toggle();
        self.mark_outdated();
    }

    /// Marks or unmarks the selected partition, and moves to the next row.
    pub(crate) fn toggle_mark(&mut self) {
        if let Some(id) = self.selected_partition() {
            if !self.marked_partitions.remove(&id) {
                self.marked_partitions.insert(id);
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
    SelectedRow,
}

/// Where the cursor stays when rows move.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum CursorAnchor {
    /// On the first row, until the operator moves it.
    #[default]
    Top,
    Row,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RecoveryRow {
    Partition(LogId),
    /// A finding about a log dir or the host, by its index among the findings of log dir number `dir`.
    Finding {
        dir: usize,
        index: usize,
    },
    /// The row that stands for the partitions without damage.
    HealthyFold,
    /// The row that stands for the empty and internal partitions that have no result yet.
    MinorFold,
}

impl RecoveryRow {
    pub(crate) fn partition(self, logs: &Logs) -> Option<&PartitionRow> {
        match self {
            Self::Partition(id) => logs.row(id),
            Self::Finding { .. } | Self::HealthyFold | Self::MinorFold => None,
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
    /// Whether `bytes` leaves out a partition whose size is unknown because Kafka cannot load it.
    pub(crate) is_size_incomplete: bool,
    /// The bytes that Kafka reads at startup, of the partitions for which that is known.
    pub(crate) startup_bytes: u64,
}

impl PartitionTally {
    fn add(&mut self, row: &PartitionRow, status: RowStatus) {
        *self.by_status.entry(status).or_default() += 1;
        self.partitions += 1;
        self.segments = self.segments.saturating_add(row.segments.unwrap_or(0));
        self.bytes = self.bytes.saturating_add(row.bytes.unwrap_or(0));
        self.is_size_incomplete |= row.bytes.is_none() && status.is_problem();
        let reads = row.startup_read_bytes.unwrap_or(0);
        self.startup_bytes = self.startup_bytes.saturating_add(reads);
    }

    pub(crate) fn count(&self, status: RowStatus) -> u64 {
        self.by_status.get(&status).copied().unwrap_or(0)
    }

    pub(crate) fn problem_count(&self) -> u64 {
        let problems = self.by_status.iter().filter(|(status, _)| status.is_problem());
        problems.map(|(_, count)| count).sum()
    }
}

#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct HostDigest {
    pub(crate) total: PartitionTally,
    pub(crate) by_dir: Vec<PartitionTally>,
    pub(crate) healthy: PartitionTally,
    /// The empty and internal partitions that have no result yet.
    pub(crate) unscanned_minor: PartitionTally,
    /// The partitions of which Kafka would delete valid records, and for which no repair is chosen yet.
    pub(crate) needing_decision: Vec<LogId>,
    /// The findings about log dirs and the host that block startup or lose data.
    pub(crate) host_problems: u64,
    pub(crate) host_warnings: u64,
    /// The first rows that are neither healthy nor waiting, most urgent first.
    pub(crate) notable_rows: Vec<RecoveryRow>,
    /// The other partitions, healthy ones first.
    pub(crate) other_partitions: Vec<LogId>,
    /// The first partitions that Kafka would recover after a crash, the most bytes first. None is empty or internal.
    pub(crate) costliest_to_recover: Vec<LogId>,
    pub(crate) in_progress: Vec<LogId>,
}

impl HostDigest {
    /// Sums up `rows`, which are all listed rows in the order of their names.
    fn new(logs: &Logs, rows: &[&PartitionRow]) -> Self {
        let mut digest = Self { by_dir: vec![PartitionTally::default(); logs.dirs.len()], ..Self::default() };
        let mut notable = Vec::new();
        let mut unscanned = Vec::new();
        for &row in rows {
            let status = row.status();
            match status {
                RowStatus::MetadataLog => continue,
                RowStatus::Ok => digest.other_partitions.push(row.id),
                RowStatus::Waiting | RowStatus::NotScanned | RowStatus::Skipped => unscanned.push(row.id),
                _ => notable.push(row),
            }
            digest.add(row, status);
        }
        digest.other_partitions.extend(unscanned);
        let mut costly: Vec<&PartitionRow> = rows
            .iter()
            .copied()
            .filter(|row| row.startup_read_bytes > Some(0) && !row.is_empty_or_internal())
            .collect();
        costly.order_by_key(|row| Reverse(row.startup_read_bytes));
        digest.costliest_to_recover = costly.iter().take(MAX_TOP_ROWS).map(|row| row.id).collect();
        notable.order_by_cached_key(|row| row.urgency_key());
        notable.truncate(MAX_TOP_ROWS);
        let is_by_urgency = true;
        digest.notable_rows = merge_with_findings(logs, &notable, is_by_urgency);
        for finding in logs.dirs.iter().flat_map(|dir| &dir.findings) {
            digest.host_problems += u64::from(finding.severity >= Severity::Loss);
            digest.host_warnings += u64::from(finding.severity == Severity::Warning);
        }
        digest
    }

    fn add(&mut self, row: &PartitionRow, status: RowStatus) {
        self.total.add(row, status);
        if let Some(dir) = self.by_dir.get_mut(row.dir) {
            dir.add(row, status);
        }
        if row.is_unscanned_minor() {
            self.unscanned_minor.add(row, status);
        }
        match status {
            RowStatus::Ok => self.healthy.add(row, status),
            RowStatus::InProgress => self.in_progress.push(row.id),
            RowStatus::NeedsDecision | RowStatus::Postponed => self.needing_decision.push(row.id),
            _ => {}
        }
    }
}

/// Returns `rows` together with the findings of the log dirs.
///
/// If the rows are sorted by urgency, each finding goes to its place among them. Otherwise the findings come last, so
/// that the rows that the operator sorted for are on top.
fn merge_with_findings(logs: &Logs, rows: &[&PartitionRow], is_by_urgency: bool) -> Vec<RecoveryRow> {
    let findings = |severity: Severity| {
        logs.dirs.iter().enumerate().flat_map(move |(dir, row)| {
            let all = row.findings.iter().enumerate();
            all.filter(move |(_, finding)| finding.severity == severity)
                .map(move |(index, _)| RecoveryRow::Finding { dir, index })
        })
    };
    let mut rest = rows.iter().peekable();
    let mut entries = Vec::with_capacity(rows.len());
    // Each tuple places the findings of a severity, or a range of them, before the first row of a status. Only a few
    // losses precede the rows in progress, so that a long list does not push their bars off the screen.
    for (severity, before_status, range) in [
        (Severity::Fatal, RowStatus::NeedsDecision, 0..usize::MAX),
        (Severity::Loss, RowStatus::InProgress, 0..MAX_ABOVE_PROGRESS),
        (Severity::Loss, RowStatus::ToTrim, MAX_ABOVE_PROGRESS..usize::MAX),
        (Severity::Warning, RowStatus::Ok, 0..usize::MAX),
    ] {
        while let Some(row) = rest.next_if(|row| !is_by_urgency || row.status() < before_status) {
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

    fn names(table: &RecoveryTable, logs: &Logs) -> Vec<String> {
        let name = |&id: &LogId| logs.row(id).unwrap().dir_name.clone();
        table.sorted_partitions.iter().map(name).collect()
    }

    #[test]
    fn partitions_sort_by_number() {
        let logs = logs(&[("t-10", 1), ("t-9", 1), ("a-1", 1)]);
        let mut table = RecoveryTable::default();
        table.refresh(&logs);
        assert_eq!(names(&table, &logs), ["a-1", "t-9", "t-10"]);
    }

    #[test]
    fn the_selection_stays_on_its_partition_when_rows_move() {
        let logs = logs(&[("a-0", 1), ("b-0", 2), ("c-0", 3)]);
        let mut table = RecoveryTable::default();
        table.refresh(&logs);
        table.move_by(2);
        let selected = table.selected_partition();
        table.sort = Sort::by(RecoveryColumn::Bytes);
        table.mark_outdated();
        table.refresh(&logs);
        assert_eq!(names(&table, &logs), ["c-0", "b-0", "a-0"]);
        assert_eq!((table.selected_partition(), table.sorted_partitions.first().copied()), (selected, selected));
    }

    #[test]
    fn a_filter_hides_or_inverts_and_a_bad_one_hides_nothing() {
        let logs = logs(&[("orders-0", 1), ("clicks-0", 2)]);
        let mut table = RecoveryTable::default();
        for (text, want) in [
            ("ORD", &["orders-0"][..]),
            ("!ord", &["clicks-0"]),
            ("!", &["clicks-0", "orders-0"]),
            ("(", &["clicks-0", "orders-0"]),
            ("nothing", &[]),
        ] {
            table.filter = Filter::new(text);
            table.mark_outdated();
            table.refresh(&logs);
            assert_eq!(names(&table, &logs), want, "{text}");
        }
        assert!(Filter::new("(").error().is_some());
        assert_eq!(table.selected_partition(), None);
    }

    #[test]
    fn columns_are_found_by_their_beginning() {
        assert_eq!(RecoveryColumn::parse("size"), Some(RecoveryColumn::Bytes));
        assert_eq!(RecoveryColumn::parse("se"), Some(RecoveryColumn::Segments));
        assert_eq!(RecoveryColumn::parse(""), None);
    }
}
