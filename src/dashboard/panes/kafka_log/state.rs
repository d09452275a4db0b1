//! The state of the page that shows the broker's server log: its entries, which of them are listed, and the cursor.
//!
//! An *entry* is a log line with the lines that continue it, such as a stack trace, which is *folded* until Enter is
//! pressed. Similar entries share a *pattern*.

use std::collections::HashMap;
use std::sync::Arc;

use crate::dashboard::action::PaneId;
use crate::dashboard::kit::{Filter, cursor};
use crate::observe::server_log::entries::{LogEntries, LogEntry};
use crate::observe::server_log::{LineTime, LogLevel};
use crate::terms::Order;

/// The log, or why it cannot be shown.
pub(crate) type LogRead = Result<Arc<ShownLog>, String>;

#[derive(Debug)]
pub(crate) struct ShownLog {
    /// The file, the journal or the container's output that was read.
    pub(crate) source: String,
    /// A user who may not read the journal gets no error, only no lines.
    pub(crate) is_journal: bool,
    pub(crate) entries: LogEntries,
}

/// Which entries are listed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum KafkaLogScope {
    /// The warnings and errors, with one row for all entries of a pattern.
    #[default]
    Problems,
    All,
}

#[derive(Debug, Clone)]
pub(crate) struct EntryRow {
    /// The newest entry of the row, or the one that is the cause of a failure.
    pub(crate) entry: Arc<LogEntry>,
    /// The number of entries that the row stands for, and the time of the first.
    pub(crate) count: u64,
    pub(crate) since: Option<LineTime>,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct KafkaLogView {
    /// The pane to which Esc returns.
    pub(crate) origin: PaneId,
    /// It is `None` until the first read has ended.
    pub(crate) read: Option<LogRead>,
    /// The newest read, while the screen is frozen.
    pub(crate) held_read: Option<LogRead>,
    /// The first line on screen of the selected entry, while that is unfolded.
    pub(crate) unfolded: Option<usize>,
    pub(super) scope: KafkaLogScope,
    pub(crate) filter: Filter,
    pub(super) rows: Vec<EntryRow>,
    /// Without a selected entry, the cursor follows the end of the log.
    pub(super) selected: Option<Arc<LogEntry>>,
    pub(super) cursor: usize,
}

impl KafkaLogView {
    pub(crate) fn log(&self) -> Option<&ShownLog> {
        self.read.as_ref()?.as_deref().ok()
    }

    pub(crate) fn is_following(&self) -> bool {
        self.selected.is_none()
    }

    pub(crate) fn set_read(&mut self, read: LogRead) {
        self.read = Some(read);
        self.list_rows();
    }

    pub(crate) fn set_filter(&mut self, filter: Filter) {
        self.filter = filter;
        self.unfolded = None;
        self.list_rows();
    }

    /// Switches between the problems and all lines. The cursor stays on its entry, so the lines around it appear.
    pub(crate) fn toggle_scope(&mut self) {
        self.scope = if self.scope == KafkaLogScope::All { KafkaLogScope::Problems } else { KafkaLogScope::All };
        self.unfolded = None;
        self.list_rows();
    }

    /// Moves the cursor. A move past the last row follows the end of the log again.
    pub(crate) fn move_by(&mut self, rows: isize) {
        let is_past_end = self.cursor.saturating_add_signed(rows) >= self.rows.len();
        self.cursor = cursor::moved(self.cursor, rows, self.rows.len());
        self.selected = if is_past_end { None } else { self.entry_at_cursor() };
    }

    pub(crate) fn toggle_fold(&mut self) {
        if self.unfolded.take().is_none() {
            self.selected = self.entry_at_cursor();
            self.unfolded = self.selected.is_some().then_some(0);
        }
    }

    /// Selects and unfolds the entry that explains why the broker's last run has failed, if the log has one.
    pub(crate) fn open_cause(&mut self) {
        let Some(log) = self.log() else {
            return;
        };
        let Some(cause) = log.entries.all.iter().find(|entry| Some(entry.id) == log.entries.cause) else {
            return;
        };
        self.selected = Some(Arc::clone(cause));
        self.filter = Filter::default();
        self.list_rows();
        self.unfolded = Some(0);
    }

    /// Returns the entry that the page describes. An unfolded one stays on screen when its row gets a newer entry.
    pub(crate) fn current_entry(&self) -> Option<&LogEntry> {
        let unfolded = if self.unfolded.is_some() { self.selected.as_ref() } else { None };
        unfolded.or(self.rows.get(self.cursor).map(|row| &row.entry)).map(|entry| &**entry)
    }

    fn entry_at_cursor(&self) -> Option<Arc<LogEntry>> {
        self.rows.get(self.cursor).map(|row| Arc::clone(&row.entry))
    }

    /// Rebuilds the rows. The cursor stays on its entry, or else moves to one of the same pattern or to the next entry.
    fn list_rows(&mut self) {
        self.rows = self.log().map_or_default(|log| rows_of(&log.entries, self.scope, &self.filter));
        let last = self.rows.len().saturating_sub(1);
        let Some(selected) = self.selected.clone() else {
            self.cursor = last;
            return;
        };
        let same = self.rows.iter().position(|row| row.entry.id == selected.id);
        let similar = || self.rows.iter().rposition(|row| row.entry.pattern == selected.pattern);
        let next = || self.rows.partition_point(|row| row.entry.id < selected.id).min(last);
        self.cursor = same.or_else(similar).unwrap_or_else(next);
        // More of its stack trace may have arrived.
        if same.is_some() {
            self.selected = self.entry_at_cursor();
        }
    }
}

/// Returns the rows in the order of their entries.
fn rows_of(log: &LogEntries, scope: KafkaLogScope, filter: &Filter) -> Vec<EntryRow> {
    let passes = |entry: &&Arc<LogEntry>| {
        let lines = [&entry.message, &entry.logger].into_iter().chain(&entry.folded).map(String::as_str);
        filter.lets_pass(lines.chain(entry.level.map(LogLevel::name)))
    };
    let single = |entry: &Arc<LogEntry>| EntryRow { entry: Arc::clone(entry), count: 1, since: entry.time };
    if scope == KafkaLogScope::All {
        return log.all.iter().filter(passes).map(single).collect();
    }
    let problems = log.all.iter().filter(|entry| entry.is_problem() || Some(entry.id) == log.cause);
    let mut by_pattern: HashMap<u64, EntryRow> = HashMap::new();
    for entry in problems.filter(passes) {
        let row = by_pattern.entry(entry.pattern).or_insert_with(|| EntryRow { count: 0, ..single(entry) });
        row.count += 1;
        if Some(row.entry.id) != log.cause {
            row.entry = Arc::clone(entry);
        }
    }
    let mut rows: Vec<_> = by_pattern.into_values().collect();
    rows.order_by_key(|row| row.entry.id);
    rows
}
