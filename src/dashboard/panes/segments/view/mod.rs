//! Draws the Segments pane: what retention does with each segment, and why.
//!
//! This file draws the *host map*: a row for each topic, or for each partition of one topic. Each row has a bar whose
//! glyphs show the *fate* of the segments, such as expired or kept. `partition` draws an open partition. *Marks* are
//! drawn over the fates: damage, and what a startup or a plan (`PlanCut`) would delete. The *form* lets the operator
//! try other retention limits.
//!
//! ```text
//!   PARTITION     SIZE  OLDEST → NEWEST                 EXPIRED
//! › clicks-3   310 GiB  ▇▇▇ ▇▇▇ ▇▇▇ ▅▅▅ ▃▃▃ ▃▃▃ ▃▃▃ ▃▶  120 GiB
//!   audit-0     41 GiB  ▒▒▒▒▒▒▒▒ ▒▒▒▒▒▒▒▒ ▒▒▒▒▒▒▒▒ ▃▃▶  blocked
//! ```

pub(crate) mod partition;
mod parts;
pub(crate) mod summary;

use std::cmp::Reverse;

use crossterm::event::{KeyCode, KeyEvent};
use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};
use ratatui::text::Span;
use ratatui::widgets::{Paragraph, Widget as _};

use self::parts::{
    LegendDetail, add_advice_steps, add_freed_space, cause_style, headline, no_facts_prose, render_detail, take_bottom,
    take_top,
};
use super::state::facts::{MapScale, RetentionFacts, RetentionRow, partition_dir_key};
use super::state::map::SegmentMap;
use super::state::outlook::RetentionOutlook;
use super::text::torn_bytes;
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::kit::folded_rows_text;
use crate::dashboard::kit::view::{
    Cell, Column, DataTable, KeyHint, PaneFrame, Prose, TableRow, Theme, cells, highlight_keys, names, rows_of,
};
use crate::dashboard::panes::segments;
use crate::dashboard::screen::keymap::{self, Binding, act, binding};
use crate::dashboard::screen::pane::Pane;
use crate::dashboard::state::State;
use crate::dashboard::state::logs::write_rates::WriteRates;
use crate::plan::retention::RetainedLog;
use crate::present::retention::fate::{FateTally, SegmentFate};
use crate::present::text;

/// From this height on, the pane has a line about the whole host and blank lines between its parts.
const SPACIOUS_MIN_HEIGHT: u16 = 20;
/// The names that decide the width of their column, so that it stays while the rows scroll.
const MEASURED_NAMES: usize = 200;
/// The map gives way to long names down to this width.
const MIN_MAP_WIDTH: u16 = 10;

static KEYS: [Binding; 10] = [
    binding(&[KeyCode::Enter], "Enter", "Open the topic, the partition or the segment", act(Action::Enter)),
    binding(&[KeyCode::Char('b')], "b", "Scale the map by bytes", act(Action::SetMapScale(MapScale::Bytes))),
    binding(&[KeyCode::Char('e')], "e", "Show the topic's settings and their sources", act(Action::OpenTopicSettings)),
    binding(&[KeyCode::Char('t')], "t", "Scale the map by time", act(Action::SetMapScale(MapScale::Time))),
    binding(&[KeyCode::Char('w')], "w", "Try other retention limits", act(Action::OpenWhatIf)),
    binding(&[KeyCode::Esc], "Esc", "Go back", act(Action::Back)),
    keymap::TOGGLE_FOLD,
    binding(&[KeyCode::Char('K')], "K", "Read the keys of a compacted partition", act(Action::Letter('K'))),
    binding(&[KeyCode::Char('f')], "f", "Plan the step that the pane advises", act(Action::Letter('f'))),
    binding(&[KeyCode::Char('C')], "C", "Show the advised steps with their commands", act(Action::Letter('C'))),
];

#[derive(Debug, Default)]
pub(crate) struct SegmentsPane {
    host_table: DataTable,
    segment_table: DataTable,
}

impl Pane for SegmentsPane {
    fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let Some(facts) = &state.world_on_screen().retention else {
            let inner = PaneFrame::of_pane(PaneId::Segments).border(theme.key).render(theme, area, buf);
            no_facts_prose(state, theme).render(inner, buf);
            return;
        };
        match partition::PartitionView::new(state, facts, theme) {
            Some(view) => view.render(&mut self.segment_table, area, buf),
            None => HostMap::for_pane(state, facts, theme).render(&mut self.host_table, area, buf),
        }
    }

    fn on_key(&self, state: &State, key: KeyEvent) -> Option<Action> {
        let page = if state.view.segments.open_partition.is_some() {
            self.segment_table.page_rows()
        } else {
            self.host_table.page_rows()
        };
        keymap::action_for_key(&KEYS, key, page).or_else(|| keymap::action_for_key(&keymap::MOVE_KEYS, key, page))
    }

    fn bindings(&self, _: &State) -> Vec<&'static Binding> {
        KEYS.iter().chain(&keymap::MOVE_KEYS).collect()
    }

    fn key_hints(&self, state: &State) -> Vec<KeyHint> {
        let view = &state.view.segments;
        let scale = match view.scale {
            MapScale::Bytes => KeyHint::new("t", "By time"),
            MapScale::Time => KeyHint::new("b", "By size"),
        };
        let retention = KeyHint::new("W", "Retention");
        let settings = KeyHint::new("d", "Details");
        let open = KeyHint::new("Enter", "Open");
        let back = KeyHint::new("Esc", "Back");
        if state.world_on_screen().retention.is_none() {
            vec![back]
        } else if view.open_partition.as_ref().is_some_and(|log| view.key_reads.running_for(log).is_some()) {
            vec![KeyHint::new("Esc", "Cancel the read"), KeyHint::new("Enter", "Batches"), scale, settings]
        } else if view.open_partition.is_some() {
            let batches = KeyHint::new("Enter", "Batches");
            vec![batches, back, KeyHint::new("T", "Truncate"), retention, scale, settings]
        } else if view.filter.is_active() {
            vec![open, KeyHint::new("Esc", "Clear filter"), retention, scale, settings]
        } else if view.opened_topic.is_some() {
            vec![open, back, retention, scale, settings]
        } else {
            vec![open, retention, KeyHint::new("/", "Filter"), settings]
        }
    }
}

#[derive(Clone, Copy)]
struct HostMap<'a> {
    state: &'a State,
    facts: &'a RetentionFacts,
    theme: &'a Theme,
    outlook: &'a RetentionOutlook,
    rows: &'a [RetentionRow],
    lists_topics: bool,
    /// The write rates, if they have a column.
    writes: Option<&'a WriteRates>,
}

impl<'a> HostMap<'a> {
    /// Returns the map of the full pane, which follows the filter and the retention form.
    fn for_pane(state: &'a State, facts: &'a RetentionFacts, theme: &'a Theme) -> Self {
        let view = &state.view.segments;
        Self {
            outlook: view.outlook(),
            rows: &view.rows,
            lists_topics: view.listed_topic().is_none() && (view.form.is_some() || !view.filter.is_active()),
            writes: state.world_on_screen().logs.write_rates(),
            ..Self::for_overview(state, facts, theme)
        }
    }

    /// Returns the map of the overview, which shows the host as it is.
    fn for_overview(state: &'a State, facts: &'a RetentionFacts, theme: &'a Theme) -> Self {
        let outlook = &state.view.segments.actual_outlook;
        Self {
            state,
            facts,
            theme,
            outlook,
            rows: &outlook.overview_rows,
            lists_topics: outlook.is_overview_by_topic(),
            writes: None,
        }
    }

    /// Draws the full pane: the totals, the table, the legend, a preview of the selected row if it fits, and its text.
    fn render(&self, table: &mut DataTable, area: Rect, buf: &mut Buffer) {
        let view = &self.state.view.segments;
        let theme = self.theme;
        let mut frame = PaneFrame::of_pane_with_age(PaneId::Segments, self.state).border(theme.key);
        // The title and the legend count the rows below them.
        let mut tally = self.outlook.total;
        let mut tally_with_marks = self.outlook.total_with_marks;
        if !self.lists_topics {
            tally = self.rows.iter().map(|row| self.outlook.tally(row)).sum();
            tally_with_marks = self.rows.iter().map(|row| self.outlook.tally_with_marks(row)).sum();
        }
        if let Some(topic) = view.listed_topic() {
            frame = frame.breadcrumb(topic);
        }
        if view.filter.is_active() && view.form.is_none() {
            frame = frame.breadcrumb(&format!("/{}", view.filter.text()));
        }
        if !self.facts.host.logs.is_empty() {
            frame = frame.headline(headline(&tally, view.is_preview(), theme));
        }
        let mut area = frame.render(theme, area, buf);
        let legend = parts::legend(&tally_with_marks, LegendDetail::Count, area.width, theme);
        let legend_height = cells(legend.len());
        if view.form.is_some() {
            // The form covers the bottom of the pane.
            Paragraph::new(legend).render(take_top(&mut area, legend_height), buf);
            if !self.rows.is_empty() {
                self.render_table(table, None, area, buf);
            }
            return;
        }
        let is_spacious = area.height >= SPACIOUS_MIN_HEIGHT;
        let cursor = view.row_cursor(self.facts);
        render_detail(&self.detail(cursor), theme, &mut area, buf);
        if is_spacious && view.listed_topic().is_none() {
            area = self.totals().render(area, buf);
            take_top(&mut area, 1);
        }
        // The legend directly follows the last row. The lines that remain below it are for the preview.
        let gap = u16::from(is_spacious);
        let fold_height = u16::from(view.folded_count > 0);
        let needed = cells(self.rows.len().max(1)).saturating_add(1 + fold_height + gap + legend_height);
        let unused_height = area.height.saturating_sub(needed.max(3));
        let preview_area = take_bottom(&mut area, unused_height);
        Paragraph::new(legend).render(take_bottom(&mut area, legend_height), buf);
        take_bottom(&mut area, gap);
        let fold = take_bottom(&mut area, fold_height).inner(Margin::new(2, 0));
        Prose::default().line(highlight_keys(&folded_rows_text(view.folded_count), theme)).render(fold, buf);
        self.render_table(table, cursor, area, buf);
        let selected = cursor.and_then(|index| self.rows.get(index));
        if let Some(largest) = selected.and_then(|row| self.logs(row).min_by_key(|log| Reverse(log.facts.bytes()))) {
            partition::render_preview(self.state, &partition_dir_key(largest), theme, preview_area, buf);
        }
    }

    fn totals(&self) -> Prose {
        let judged = &self.outlook.verdicts;
        let all = self.outlook.total.total();
        let mut line = format!(
            "{} in {} of {} in {}.",
            text::bytes(all.bytes),
            text::plural(all.segments, "segment", "segments"),
            text::plural(judged.logs.len() as u64, "partition", "partitions"),
            text::plural(judged.topics.len() as u64, "topic", "topics"),
        );
        if let bytes @ 1.. = self.outlook.total.before_log_start {
            line = format!("{line} Kafka also deletes {} before a log start.", text::bytes(bytes));
        }
        if let bytes @ 1.. = self.outlook.compaction_backlog {
            line = format!("{line} The compaction backlog is {}.", text::bytes(bytes));
        }
        // Samples of a running broker's files keep the sizes current, so only the settings have an age.
        let age = if self.state.world_on_screen().logs.sample.is_some() {
            format!("Settings read {}.", text::recent_age(self.facts.read_at, self.state.now))
        } else if self.state.view.segments.is_reading {
            "Refreshing…".to_owned()
        } else {
            format!("Updated {}.", text::age(self.facts.read_at, self.state.now))
        };
        let mut totals = Prose::default();
        totals.text(format!("{line} {age}"), self.theme.text);
        totals
    }

    fn detail(&self, cursor: Option<usize>) -> Prose {
        let theme = self.theme;
        let mut detail = Prose::default();
        if let Some(row) = cursor.and_then(|index| self.rows.get(index)) {
            let text = segments::text::explain_row(self.state, self.facts, self.outlook, row);
            detail
                .line(vec![Span::styled(format!("{}: ", self.name(row)), theme.title), Span::styled(text, theme.text)]);
            let marks = &self.state.view.segments.marks;
            let marked = self.logs(row).map(|log| &log.facts).filter(|log| marks.of_partition(log).next().is_some());
            if let Some(log) = marked.min_by_key(|log| Reverse(marks.danger(log))) {
                let text = segments::text::explain_marks(marks.of_partition(log).rev(), log, None);
                let name = matches!(row, RetentionRow::Topic(_)).then(|| format!("{}: ", log.dir_name));
                detail.text(name.unwrap_or_default() + &text, theme.danger);
            }
        }
        if let Some(advice) =
            segments::text::advice_for_selection(self.state).and_then(|(_, all)| all.into_iter().next())
        {
            detail.text(&advice.cause, cause_style(&advice, theme));
            add_advice_steps(&mut detail, self.state, &advice, theme);
        }
        add_freed_space(&mut detail, self.state, None, theme);
        for warning in segments::text::map_warnings(self.state, self.facts) {
            detail.hanging(vec![Span::styled("! ", theme.warn)], highlight_keys(&warning, theme));
        }
        detail
    }

    /// Draws the rows. In an area of up to three lines, the column titles give way to the rows.
    fn render_table(&self, table: &mut DataTable, cursor: Option<usize>, area: Rect, buf: &mut Buffer) {
        if self.rows.is_empty() {
            let text = if self.facts.host.logs.is_empty() {
                "No partitions were found in the log dirs. Press r to look again."
            } else if cursor.is_none() && !self.state.view.segments.filter.is_active() {
                "No topic has records on this broker."
            } else {
                "No partition matches the filter. Press Esc to clear it."
            };
            Prose::default().line(highlight_keys(text, self.theme)).render(area, buf);
            return;
        }
        let has_titles = has_titles(area.height, self.rows.len());
        let columns = self.columns(has_titles, area.width);
        let rows = rows_of(&columns, self.rows, cursor, |row| self.row(row, has_titles));
        table.render(&rows, self.theme, area, buf);
    }

    /// Returns the columns. Titles are padded to the usual content, so that the map stays put while the rows scroll.
    fn columns(&self, has_titles: bool, width: u16) -> Vec<Column> {
        let names = self.rows.iter().take(MEASURED_NAMES).map(|row| names::width_in_row(self.label(row)));
        let name_width = names.max().unwrap_or(0).min(width * 2 / 5);
        // At 80 columns the map leaves room for the names and the numbers, with their gaps and the cursor.
        let numbers = if self.writes.is_some() { 46 } else { 34 };
        let min_map =
            if width < 90 { width.saturating_sub(name_width + numbers).clamp(MIN_MAP_WIDTH, 24) } else { width / 4 };
        let map = |title| Column::flexible(title, min_map, u16::MAX);
        if !has_titles {
            return vec![Column::name(""), Column::number(""), map(""), Column::number("")];
        }
        let (by_size, by_time) =
            if min_map < 18 { ("OLD → NEW", "BY TIME") } else { ("OLDEST → NEWEST", "OLD → NEW, BY TIME") };
        let (name, map_title) = match (self.lists_topics, self.state.view.segments.scale) {
            (true, _) => ("TOPIC", by_size),
            (false, MapScale::Bytes) => ("PARTITION", by_size),
            (false, MapScale::Time) => ("PARTITION", by_time),
        };
        let name_width = usize::from(name_width);
        let size = |title| Column::number(format!("{title:>8}"));
        let mut columns = vec![
            Column::name(format!("{name:name_width$}")),
            size("SIZE"),
            map(map_title),
            size("EXPIRED"),
            size("IN 24 H").optional(2),
        ];
        columns.extend(self.writes.map(|_| Column::number(format!("{:>10}", "WRITES")).optional(1)));
        columns.extend([Column::number("SEGMENTS").optional(4), Column::text("RETENTION").optional(3)]);
        if self.outlook.total.get(SegmentFate::Blocked).segments > 0 {
            columns.push(Column::text(format!("{:22}", "BLOCKED BY")).optional(5));
        }
        columns
    }

    fn row(&self, row: &'a RetentionRow, has_titles: bool) -> TableRow<'a> {
        let theme = self.theme;
        let tally = self.outlook.tally(row);
        let topic = self.outlook.topic_of(&self.facts.host, row);
        let torn_size: u64 = self.logs(row).map(|log| torn_bytes(self.state.world_on_screen(), log)).sum();
        let tally_with_marks = self.outlook.tally_with_marks(row);
        // The alert colors the name, and takes the place of the expired bytes if there are none or no titles.
        let alert = if tally_with_marks.get(SegmentFate::Damaged).segments > 0 {
            Some(("damaged", theme.danger))
        } else {
            topic.is_some_and(|topic| self.state.view.segments.is_growing(topic)).then_some(("growing", theme.warn))
        };
        let mut cells = vec![
            Cell::text(self.label(row), alert.map_or(theme.text, |(_, style)| style)),
            Cell::text(text::bytes(tally.total().bytes.saturating_add(torn_size)), theme.text),
            self.map_cell(row, tally_with_marks),
            match alert {
                Some((label, style)) if !has_titles || tally.expired_bytes() == 0 => Cell::text(label, style),
                _ => expired_cell(&tally, has_titles, theme),
            },
        ];
        if has_titles {
            let soon = tally.get(SegmentFate::Soon);
            let blocker = segments::text::blocking_reason(self.outlook, row).unwrap_or_default();
            let limits = segments::text::limits_of_row(self.facts, self.outlook, row);
            cells.push(match soon.segments {
                0 => Cell::text("-", theme.dim),
                _ => Cell::text(text::bytes(soon.bytes), parts::fate_style(SegmentFate::Soon, theme)),
            });
            cells.extend(self.writes.map(|writes| {
                match self.logs(row).map(|log| writes.partition_rate(&log.facts.topic_partition)).sum() {
                    0 => Cell::text("-", theme.dim),
                    rate => Cell::text(text::rate(rate), theme.text),
                }
            }));
            cells.extend([
                Cell::text(text::count(tally.total().segments), theme.text),
                Cell::text(limits.unwrap_or_default(), theme.text),
                Cell::text(blocker, theme.marked),
            ]);
        }
        TableRow::new(cells)
    }

    /// Returns the name in the first column. A list of topics also names a topic that has only one partition.
    fn label(&self, row: &RetentionRow) -> &'a str {
        if self.lists_topics
            && let Some(topic) = self.outlook.topic_of(&self.facts.host, row)
        {
            return topic;
        }
        self.name(row)
    }

    fn name(&self, row: &RetentionRow) -> &'a str {
        let name = match *row {
            RetentionRow::Topic(index) => self.outlook.verdicts.topics.get(index).map(|topic| &topic.topic),
            RetentionRow::Partition(index) => self.facts.host.logs.get(index).map(|log| &log.facts.dir_name),
        };
        name.map_or("", String::as_str)
    }

    fn logs<'b>(&'b self, row: &'b RetentionRow) -> impl Iterator<Item = &'b RetainedLog> {
        self.outlook.partition_indexes(row).iter().filter_map(|&index| self.facts.host.logs.get(index))
    }

    fn map_cell(&self, row: &'a RetentionRow, tally: FateTally) -> Cell<'a> {
        let map = *self;
        Cell::by_width(move |width| {
            // An empty partition is one arrow, not a row full of data.
            let width = if tally.total().bytes == 0 { width.min(1) } else { width };
            let columns = match *row {
                RetentionRow::Partition(index) => map.partition_columns(index, width),
                RetentionRow::Topic(_) => map.topic_columns(row, &tally, width),
            };
            parts::map_spans(&columns, map.theme)
        })
    }

    fn partition_columns(&self, index: usize, width: u16) -> Vec<Option<SegmentFate>> {
        let view = &self.state.view.segments;
        let host = &self.facts.host;
        let Some((log, judged)) = host.logs.get(index).zip(self.outlook.verdicts.logs.get(index)) else {
            return Vec::new();
        };
        SegmentMap::new(&log.facts, judged, view.scale, host.now, width)
            .column_fates(&log.facts, view.marks.of_partition(&log.facts))
    }

    /// Returns the bar of a topic: its bytes grouped by fate. Damage is drawn where the bar of its partition has it.
    fn topic_columns(&self, row: &RetentionRow, tally: &FateTally, width: u16) -> Vec<Option<SegmentFate>> {
        let marks = &self.state.view.segments.marks;
        let loses_oldest = |log: &RetainedLog| {
            marks
                .of_partition(&log.facts)
                .any(|mark| mark.fate() == SegmentFate::PlanCut && mark.covers_segment(&log.facts, 0))
        };
        let plan_deletes_oldest = tally.get(SegmentFate::PlanCut).segments > 0 && self.logs(row).any(loses_oldest);
        let mut columns = parts::columns_by_fate(tally, plan_deletes_oldest, width);
        if tally.get(SegmentFate::Damaged).segments > 0 {
            let is_damaged = |index: &&usize| {
                self.outlook.tally_with_marks(&RetentionRow::Partition(**index)).get(SegmentFate::Damaged).segments > 0
            };
            for &index in self.outlook.partition_indexes(row).iter().filter(is_damaged).take(width.into()) {
                for (column, fate) in columns.iter_mut().zip(self.partition_columns(index, width)) {
                    if fate == Some(SegmentFate::Damaged) {
                        *column = fate;
                    }
                }
            }
        }
        columns
    }
}

/// Returns the expired bytes, or why there are none. Without a column title, the cell labels itself.
fn expired_cell(tally: &FateTally, has_title: bool, theme: &Theme) -> Cell<'static> {
    let has = |fate| tally.get(fate).segments > 0;
    let size = |fate| text::bytes(tally.get(fate).bytes);
    let (text, fate) = if tally.expired_bytes() > 0 {
        let label = if has_title { "" } else { " expired" };
        (text::bytes(tally.expired_bytes()) + label, SegmentFate::Delete)
    } else if tally.unknown_partitions > 0 {
        ("unknown".to_owned(), SegmentFate::Unknown)
    } else if has(SegmentFate::Blocked) {
        ("blocked".to_owned(), SegmentFate::Blocked)
    } else if has_title {
        return Cell::text("-", theme.dim);
    } else if has(SegmentFate::Soon) {
        (format!("{} expiring", size(SegmentFate::Soon)), SegmentFate::Soon)
    } else {
        return Cell::text("", theme.text);
    };
    Cell::text(text, parts::fate_style(fate, theme))
}

/// Checks whether the table has a line of titles. A low table shows another row in its place.
fn has_titles(height: u16, rows: usize) -> bool {
    height > 3 || usize::from(height) > rows
}
