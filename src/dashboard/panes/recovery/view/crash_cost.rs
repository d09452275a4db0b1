//! Draws how much log recovery a crash of the running broker would cause, by log dir and by partition.
//!
//! A *saved scan* is the stored result of an earlier scan by krescue. With it, only the rest must be read.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;

use super::notes::TextBox;
use crate::dashboard::kit::view::canvas::width;
use crate::dashboard::kit::view::names::cut_middle;
use crate::dashboard::kit::view::{Cell, Column, DataTable, PaneFrame, Prose, TableRow, Theme, rows_of, size_bar};
use crate::dashboard::state::State;
use crate::dashboard::verdict::wording::dir_label;
use crate::plan::preflight::ASSUMED_RATES;
use crate::present::prescan::{CrashCost, faster_recovery_hint};
use crate::present::text;

const BOX_COLUMN_TITLES: [&str; 4] = ["LOG DIR", "KAFKA ALONE", "WITH SAVED SCAN", "SCAN AGE"];
const MAX_NAME_WIDTH: u16 = 14;
const GAP: u16 = 2;

pub(super) const TITLE: &str = "Recovery after a crash";
pub(super) const COLUMN_TITLE: &str = "AFTER A CRASH";

/// Returns the box with the recovery time of each log dir, if known. The key `b` shows the rows that do not fit.
pub(super) fn text_box(state: &State, theme: &Theme) -> Option<TextBox> {
    let costs = &state.world_on_screen().logs.check.crash_costs;
    if costs.is_empty() {
        return None;
    }
    let mut rows = vec![(BOX_COLUMN_TITLES.map(str::to_owned), theme.heading())];
    rows.extend(costs.iter().map(|cost| (cost_cells(state, cost), theme.text)));
    let mut widths = BOX_COLUMN_TITLES.map(width);
    for (row, _) in &rows {
        for (widest, cell) in widths.iter_mut().zip(row) {
            *widest = width(cell).max(*widest);
        }
    }
    let mut prose = Prose::default();
    if let Some(text) = faster_recovery_hint(costs, state.now) {
        prose.text(text, theme.text);
    }
    for (row, style) in rows {
        let mut line = String::new();
        for (cell, widest) in row.iter().zip(widths) {
            line.push_str(cell);
            line.push_str(&" ".repeat(usize::from(widest + GAP - width(cell))));
        }
        prose.text(line.trim_end(), style);
    }
    let basis = format!("estimated at {} MB/s", ASSUMED_RATES.disk_rate / 1e6);
    Some(TextBox {
        frame: PaneFrame::titled(TITLE).headline(Some(Span::styled(basis, theme.text))),
        prose,
        expand_key: 'b',
        on_click: None,
    })
}

fn cost_cells(state: &State, cost: &CrashCost) -> [String; 4] {
    [
        cut_middle(&dir_label(state.world_on_screen(), &cost.dir), MAX_NAME_WIDTH),
        cost.kafka_alone.text(),
        cost.saved_scan.map_or_else(|| "no saved scan".to_owned(), |saved| saved.remaining.text()),
        cost.saved_scan.map_or_else(String::new, |saved| text::duration(saved.age_seconds(state.now))),
    ]
}

/// Draws the partitions of which Kafka would recover the most.
pub(super) fn render_costliest(state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let logs = &state.world_on_screen().logs;
    let ids = &state.view.recovery_table.digest.costliest_to_recover;
    if ids.is_empty() {
        return;
    }
    let largest = ids.first().and_then(|&id| logs.row(id)?.startup_read_bytes).unwrap_or(0);
    let has_titles = area.height > 2 || area.height > 1 && ids.len() == 1;
    let title = |title| if has_titles { title } else { "" };
    let mut columns = vec![Column::name(title("PARTITION"))];
    // Without titles, two sizes could not be told apart, so a low table leaves this one out.
    columns.extend(has_titles.then(|| Column::number("SIZE")));
    columns.extend([Column::flexible("", 4, u16::MAX), Column::number(title(COLUMN_TITLE))]);
    let rows = rows_of(&columns, ids, None, |&id| {
        let Some(row) = logs.row(id) else { return TableRow::default() };
        let bytes = row.startup_read_bytes.unwrap_or(0);
        let mut cells = vec![Cell::text(&row.dir_name, theme.text)];
        cells.extend(has_titles.then(|| Cell::text(row.bytes.map_or_default(text::bytes), theme.text)));
        cells.push(Cell::by_width(move |width| size_bar(bytes, largest, width, theme.bar, theme)));
        cells.push(Cell::text(text::bytes(bytes), theme.text));
        TableRow::new(cells)
    });
    DataTable::default().render(&rows, theme, area, buf);
}
