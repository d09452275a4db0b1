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
pub(crate) type ServerLogRead = Result<Arc<LoadedServerLog>, String>;

#[derive(Debug)]
pub(crate) struct LoadedServerLog {
    /// The file, the journal or the container's output that was read.
    pub(crate) source: String,
    /// A user who may not read the journal gets no error, only no lines.
    pub(crate) is_journal: bool,
    pub(crate) entries: LogEntries,
}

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
    /// The number of entries that the row stands for.
    pub(crate) count: u64,
    pub(crate) first_logged_at: Option<LineTime>,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct KafkaLogView {
    /// Esc returns to this pane.
    pub(crate) previous_pane: PaneId,
    /// It is `None` until the first read has ended.
    pub(crate) last_read: Option<ServerLogRead>,
    /// It replaces `last_read` once the screen is live again.
    pub(crate) read_while_frozen: Option<ServerLogRead>,
    /// The first line on screen of the selected entry; `None` while that entry is folded.
    pub(crate) unfolded_scroll: Option<usize>,
    pub(super) scope: KafkaLogScope,
    pub(crate) filter: Filter,
    pub(super) rows: Vec<EntryRow>,
    /// Without a selected entry, the cursor follows the end of the log.
    pub(super) selected_entry: Option<Arc<LogEntry>>,
    pub(super) cursor: usize,
}

impl KafkaLogView {
    pub(crate) fn loaded_log(&self) -> Option<&LoadedServerLog> {
        self.last_read.as_ref()?.as_deref().ok()
    }

    pub(crate) fn is_following(&self) -> bool {
        self.selected_entry.is_none()
    }

    pub(crate) fn set_read(&mut self, read: ServerLogRead) {
        self.last_read = Some(read);
        self.rebuild_rows();
    }

    pub(crate) fn set_filter(&mut self, filter: Filter) {
        self.filter = filter;
        self.unfolded_scroll = None;
        self.rebuild_rows();
    }

    /// Switches between the problems and all lines. The cursor stays on its entry, so the lines around it appear.
    pub(crate) fn toggle_scope(&mut self) {
        self.scope = if self.scope == KafkaLogScope::All { KafkaLogScope::Problems } else { KafkaLogScope::All };
        self.unfolded_scroll = None;
        self.rebuild_rows();
    }

    /// Moves the cursor. A move past the last row follows the end of the log again.
    pub(crate) fn move_by(&mut self, rows: isize) {
        let is_past_end = self.cursor.saturating_add_signed(rows) >= self.rows.len();
        self.cursor = cursor::moved(self.cursor, rows, self.rows.len());
        self.selected_entry = if is_past_end { None } else { self.entry_at_cursor() };
    }

    pub(crate) fn toggle_fold(&mut self) {
        if self.unfolded_scroll.take().is_none() {
            self.selected_entry = self.entry_at_cursor();
            self.unfolded_scroll = if self.selected_entry.is_some() { Some(0) } else { None };
        }
    }

    /// Selects and unfolds the entry that explains why the broker's last run has failed, if the log has one.
    pub(crate) fn open_failure_cause(&mut self) {
        if let Some(log) = self.loaded_log()
            && let Some(cause) = log.entries.all.iter().find(|entry| Some(entry.id) == log.entries.cause_id)
        {
            self.selected_entry = Some(Arc::clone(cause));
            self.set_filter(Filter::default());
            self.unfolded_scroll = Some(0);
        }
    }

    /// Returns the entry that the page describes. An unfolded one stays on screen when its row gets a newer entry.
    pub(crate) fn current_entry(&self) -> Option<&LogEntry> {
        let unfolded = if self.unfolded_scroll.is_some() { self.selected_entry.as_ref() } else { None };
        unfolded.or(self.rows.get(self.cursor).map(|row| &row.entry)).map(|entry| &**entry)
    }

    fn entry_at_cursor(&self) -> Option<Arc<LogEntry>> {
        self.rows.get(self.cursor).map(|row| Arc::clone(&row.entry))
    }

    /// Lists the entries again. The cursor stays on its entry, or else moves to a similar or the next entry.
    fn rebuild_rows(&mut self) {
        self.rows = self.loaded_log().map_or_default(|log| build_rows(&log.entries, self.scope, &self.filter));
        let last = self.rows.len().saturating_sub(1);
        let Some(selected) = self.selected_entry.clone() else {
            self.cursor = last;
            return;
        };
        let same = self.rows.iter().position(|row| row.entry.id == selected.id);
        let similar = || self.rows.iter().rposition(|row| row.entry.pattern_hash == selected.pattern_hash);
        let next = || self.rows.partition_point(|row| row.entry.id < selected.id).min(last);
        self.cursor = same.or_else(similar).unwrap_or_else(next);
        // Take the entry again, because more of its stack trace may have arrived.
        if same.is_some() {
            self.selected_entry = self.entry_at_cursor();
        }
    }
}

/// Returns the rows in the order of their entries. In the scope `Problems`, the entries of a pattern share a row.
fn build_rows(log: &LogEntries, scope: KafkaLogScope, filter: &Filter) -> Vec<EntryRow> {
    let matches_filter = |entry: &&Arc<LogEntry>| {
        let lines = [&entry.message, &entry.logger].into_iter().chain(&entry.trace_lines).map(String::as_str);
        filter.accepts(lines.chain(entry.level.map(LogLevel::name)))
    };
    let single = |entry: &Arc<LogEntry>| EntryRow { entry: Arc::clone(entry), count: 1, first_logged_at: entry.time };
    if scope == KafkaLogScope::All {
        return log.all.iter().filter(matches_filter).map(single).collect();
    }
    let problems = log.all.iter().filter(|entry| entry.is_problem() || Some(entry.id) == log.cause_id);
    let mut by_pattern: HashMap<u64, EntryRow> = HashMap::new();
    for entry in problems.filter(matches_filter) {
        let row = by_pattern.entry(entry.pattern_hash).or_insert_with(|| EntryRow { count: 0, ..single(entry) });
        row.count += 1;
        if Some(row.entry.id) != log.cause_id {
            row.entry = Arc::clone(entry);
        }
    }
    let mut rows: Vec<_> = by_pattern.into_values().collect();
    rows.order_by_key(|row| row.entry.id);
    rows
}
