//! Draws Kafka's log: the list of entries, and the selected one below it.
//!
//! ```text
//! ┌ 8 Kafka log › warnings and errors ───────────────────────── following ┐
//! │   TIME      LEVEL  COUNT     MESSAGE                                  │
//! │   07:50:02  WARN     214     Connection to node 2 could not be estab… │
//! │ › 07:51:11  ERROR         ▸  Error while loading logs in /data1: jav… │
//! ├ 2026-11-30 07:51:11,146 ──────────────────────── kafka.log.LogManager ┤
//! │ Error while loading logs in /data1                                    │
//! │ java.io.IOException: No space left on device                          │
//! └ /var/log/kafka/server.log ──────────────────── Enter Unfold 23 lines ─┘
//! ```

use std::ops::Range;

use crossterm::event::KeyCode::{Char, End, Enter, PageDown};
use crossterm::event::KeyEvent;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::Span;

use super::state::{EntryRow, KafkaLogScope, KafkaLogView, LoadedServerLog};
use super::update::SCOPE_KEY;
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::kit::view::canvas::put;
use crate::dashboard::kit::view::names::cut_middle;
use crate::dashboard::kit::view::{
    Cell, Column, DataTable, KeyHint, PaneFrame, Prose, TableRow, Theme, cells, highlight_keys, rows_of, split_frames,
};
use crate::dashboard::panes::recovery::view::notes::Viewport;
use crate::dashboard::screen::keymap::{self, Binding, act, binding};
use crate::dashboard::screen::pane::Pane;
use crate::dashboard::state::State;
use crate::observe::server_log::entries::{LogEntry, stack_frame};
use crate::observe::server_log::{LineTime, LogLevel};
use crate::present::text::{count, plural};
use crate::terms::rights;

/// The lines about a folded entry, on a low and on a high screen.
const DETAIL_LINES: [u16; 2] = [4, 7];
/// The lines of the list above an unfolded entry, on a low and on a high screen.
const CONTEXT_LINES: [u16; 2] = [4, 9];
const HIGH_SCREEN_LINES: u16 = 32;
const DAY_MS: i64 = 86_400_000;

/// The parts of a formatted `LineTime`, such as `2026-11-30 07:51:11,146`.
const DATE_AND_TIME: Range<usize> = 0..19;
const MONTH_DAY_AND_TIME: Range<usize> = 5..19;
const TIME_OF_DAY: Range<usize> = 11..19;

static KEYS: [Binding; 3] = [
    binding(&[Enter], "Enter", "Unfold the entry and its stack trace, or fold it", act(Action::Enter)),
    binding(&[Char(SCOPE_KEY)], "v", "Show all lines, or only warnings and errors", act(Action::Letter(SCOPE_KEY))),
    binding(&[Char('G'), End], "G End", "Follow the end of the log", act(Action::MoveToLast)),
];

#[derive(Debug, Default)]
pub(crate) struct KafkaLogPane {
    table: DataTable,
    entry_viewport: Viewport,
}

impl Pane for KafkaLogPane {
    fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let Some(page) = &state.view.kafka_log else {
            return;
        };
        let frame = PaneFrame::of_pane(PaneId::KafkaLog).border(theme.key);
        let Some(log) = page.loaded_log() else {
            let mut text = Prose::default();
            match &page.last_read {
                Some(Err(why)) => text.text(why.trim_end(), theme.warn),
                _ => text.text("Reading the end of the server log…", theme.busy),
            };
            text.render(frame.render(theme, area, buf), buf);
            return;
        };
        let scope = if page.scope == KafkaLogScope::All { "all lines" } else { "warnings and errors" };
        let frame = frame.breadcrumb(scope).headline(headline(page, theme));
        if let Some(entry) = page.current_entry() {
            let [low, high] = if page.unfolded_scroll.is_some() { CONTEXT_LINES } else { DETAIL_LINES };
            let lines = if area.height < HIGH_SCREEN_LINES { low } else { high };
            let lines_for_all_rows = cells(page.rows.len()).saturating_add(1);
            let list_lines = if page.unfolded_scroll.is_some() { lines } else { area.height.saturating_sub(lines + 3) };
            let [upper, lower] = split_frames(area, list_lines.min(lines_for_all_rows) + 2);
            self.render_rows(page, log, theme, frame.render(theme, upper, buf), buf);
            self.render_entry(page, entry, theme, lower, buf);
        } else {
            empty_text(page, log, theme).render(frame.render(theme, area, buf), buf);
        }
        let source = format!(" {} ", cut_middle(&log.source, area.width.saturating_sub(20)));
        put(buf, area, (1, area.height.saturating_sub(1)), &source, theme.text);
    }

    fn on_key(&self, state: &State, key: KeyEvent) -> Option<Action> {
        let scroll = state.view.kafka_log.as_ref()?.unfolded_scroll;
        let page = scroll.map_or(self.table.page_rows(), |_| self.entry_viewport.height);
        let action = [&KEYS[..], &keymap::MOVE_KEYS].iter().find_map(|keys| keymap::action_for_key(keys, key, page))?;
        Some(match scroll {
            Some(scroll) => self.entry_viewport.clamp_move(action, scroll),
            None => action,
        })
    }

    fn bindings(&self, _: &State) -> Vec<&'static Binding> {
        KEYS.iter().collect()
    }

    fn key_hints(&self, state: &State) -> Vec<KeyHint> {
        let Some(page) = state.view.kafka_log.as_ref().filter(|page| page.loaded_log().is_some()) else {
            return vec![KeyHint::new("Esc", "Back")];
        };
        let scope = KeyHint::new("v", if page.scope == KafkaLogScope::All { "Warnings" } else { "All lines" });
        if page.unfolded_scroll.is_some() {
            return vec![KeyHint::new("Esc", "Fold"), KeyHint::new("↑↓", "Scroll"), scope];
        }
        let unfold = page.current_entry().map(|_| KeyHint::new("Enter", "Unfold"));
        let follow = (!page.is_following()).then(|| KeyHint::new("G", "Follow"));
        let hints = [unfold, Some(scope), Some(KeyHint::new("/", "Filter")), follow, Some(KeyHint::new("Esc", "Back"))];
        hints.into_iter().flatten().collect()
    }
}

impl KafkaLogPane {
    fn render_rows(&mut self, page: &KafkaLogView, log: &LoadedServerLog, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let rows = &page.rows;
        let newest_day = log.entries.all.iter().rev().find_map(|entry| entry.time).map(day);
        let shows_dates = rows.iter().find_map(|row| row.entry.time).map(day) != newest_day;
        let has_counts = page.scope == KafkaLogScope::Problems;
        let mut columns = vec![Column::text("TIME").sorted_by_pane(None), Column::text("LEVEL")];
        columns.extend(has_counts.then(|| Column::number("COUNT")));
        columns.push(Column::flexible("  MESSAGE", 12, u16::MAX));
        let content = rows_of(&columns, rows, Some(page.cursor), |EntryRow { entry, count: repeats, .. }| {
            let time = entry.time.map_or_default(|time| time.to_string());
            let time = time.get(if shows_dates { MONTH_DAY_AND_TIME } else { TIME_OF_DAY }).unwrap_or_default();
            let level = entry.level.map_or_default(LogLevel::name);
            let mut cells = vec![Cell::text(time, theme.text), Cell::text(level, level_style(entry, theme))];
            cells.extend(has_counts.then(|| Cell::text(count(*repeats), theme.text)));
            cells.push(Cell::text(row_text(entry), theme.text));
            TableRow::new(cells).marked(Some(entry.id) == log.entries.cause_id)
        });
        self.table.render(&content, theme, area, buf);
    }

    /// Draws the lower frame: the selected entry, with its stack trace if it is unfolded.
    fn render_entry(&mut self, page: &KafkaLogView, entry: &LogEntry, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let time = entry.time.map_or_else(|| "Output without a time".to_owned(), |time| time.to_string());
        let is_cause = page.loaded_log().is_some_and(|log| log.entries.cause_id == Some(entry.id));
        let headline = if is_cause {
            Span::styled("the cause of the last failure", theme.danger)
        } else {
            Span::raw(entry.logger.rsplit('.').next().unwrap_or_default().to_owned())
        };
        let inner = PaneFrame::titled(time).headline(headline).border(theme.key).render(theme, area, buf);
        let mut text = Prose::default();
        text.text(&entry.message, theme.title);
        let Some(scroll) = page.unfolded_scroll else {
            if let Some(exception) = &entry.exception {
                text.text(exception, level_style(entry, theme));
            }
            return render_folded(&text, page.rows.get(page.cursor), theme, inner, buf);
        };
        // The innermost exception is at the end of a long stack trace.
        if let Some(exception) =
            entry.exception.as_ref().filter(|exception| entry.trace_lines.first() != Some(*exception))
        {
            text.text(format!("Root cause: {exception}"), level_style(entry, theme)).blank();
        }
        for line in &entry.trace_lines {
            if let Some(frame) = stack_frame(line) {
                text.hanging(vec![Span::styled("  at ", theme.text)], vec![Span::styled(frame.to_owned(), theme.text)]);
            } else {
                text.text(line, if line.starts_with(' ') { theme.text } else { level_style(entry, theme) });
            }
        }
        if entry.omitted_lines > 0 {
            text.text(
                format!("{} not shown.", plural(entry.omitted_lines, "more line is", "more lines are")),
                theme.warn,
            );
        }
        self.entry_viewport = Viewport::render(text.lines(inner.width), scroll, inner, buf);
        self.entry_viewport.render_scroll_hint(("↑↓", PageDown), theme, area, buf);
    }
}

/// Draws the beginning of a folded entry, and a line that says how often it repeats and how much Enter unfolds.
fn render_folded(text: &Prose, row: Option<&EntryRow>, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let mut notes = Vec::new();
    if let Some(row) = row.filter(|row| row.count > 1) {
        let since = since_text(row.first_logged_at, MONTH_DAY_AND_TIME);
        notes.push(format!("{} similar entries{since}.", count(row.count)));
    }
    match row.map_or(0, |row| row.entry.trace_lines.len() as u64 + row.entry.omitted_lines) {
        0 if text.height(area.width) < area.height => {}
        0 => notes.push("Press Enter to read all of it.".to_owned()),
        lines => notes.push(format!("Press Enter to unfold {}.", plural(lines, "line", "lines"))),
    }
    let text_height = text.height(area.width).min(area.height.saturating_sub(1));
    text.render(Rect { height: text_height, ..area }, buf);
    let below = Rect { y: area.y + text_height, height: area.height - text_height, ..area };
    Prose::default().line(highlight_keys(&notes.join(" "), theme)).render(below, buf);
}

fn since_text(time: Option<LineTime>, part: Range<usize>) -> String {
    let time = time.map_or_default(|time| time.to_string());
    time.get(part).map_or_default(|time| format!(" since {time}"))
}

fn row_text(entry: &LogEntry) -> String {
    let mark = if entry.trace_lines.is_empty() { ' ' } else { '▸' };
    match &entry.exception {
        Some(exception) => format!("{mark} {}: {exception}", entry.message.trim_end_matches(['.', ':'])),
        None => format!("{mark} {}", entry.message),
    }
}

fn level_style(entry: &LogEntry, theme: &Theme) -> Style {
    match entry.level {
        Some(LogLevel::Error | LogLevel::Fatal) => theme.danger,
        Some(LogLevel::Warn) => theme.warn,
        Some(LogLevel::Trace | LogLevel::Debug | LogLevel::Info) | None => theme.text,
    }
}

fn day(time: LineTime) -> i64 {
    time.0.div_euclid(DAY_MS)
}

fn headline(page: &KafkaLogView, theme: &Theme) -> Option<Span<'static>> {
    if page.filter.is_active() {
        return Some(Span::styled(format!("/{}", page.filter.text()), theme.warn));
    }
    page.is_following().then(|| Span::styled("following", theme.text))
}

/// Says why no entry is listed, and which key lists more.
fn empty_text(page: &KafkaLogView, log: &LoadedServerLog, theme: &Theme) -> Prose {
    let all = &log.entries.all;
    let show_all = format!("Press {SCOPE_KEY} to show all lines.");
    let message = if all.is_empty() && log.is_journal {
        format!("The journal has no lines of this unit that this user may read. {}", rights::access_advice())
    } else if all.is_empty() {
        "The log is empty.".to_owned()
    } else if page.filter.is_active() && page.scope == KafkaLogScope::All {
        "No line matches the filter. Press Esc to clear it.".to_owned()
    } else if page.filter.is_active() {
        format!("No warning or error matches the filter. {show_all}")
    } else if all.iter().all(|entry| entry.level.is_none()) {
        format!("krescue finds no log levels in this log. {show_all}")
    } else {
        let since = since_text(all.iter().find_map(|entry| entry.time), DATE_AND_TIME);
        format!("Kafka has logged no warning or error{since}. {show_all}")
    };
    let mut text = Prose::default();
    text.line(highlight_keys(&message, theme));
    text
}
