//! A table that formats only the rows on screen, sizes its columns to their content and drops optional ones that do not
//! fit.
//!
//! Most panes sort their rows themselves, and say so with `Column::sorted_by_pane`. Any other table with a cursor
//! *sorts itself*: it orders the rows by the text of the cells, and reads `2 GiB` or `5 min` as a quantity. It reports
//! its rows and its order to `drawn`, the record of the frame from which clicks and keys are resolved.

use std::cmp::Ordering;

use ratatui::buffer::Buffer;
use ratatui::layout::{Alignment, Constraint, Flex, Rect};
use ratatui::style::{Color, Modifier, Style};
use ratatui::text::{Line, Span};
use ratatui::widgets::{self, Scrollbar, ScrollbarOrientation, ScrollbarState, StatefulWidget as _, Table, Widget};

use super::canvas::{cells, cut_end, put, width};
use super::drawn::{self, ClickTarget, DrawnTable, SortChange, mark_clickable};
use super::names;
use super::theme::Theme;
use crate::dashboard::kit::{SortOrder, cursor, natural_cmp};
use crate::terms::Order;

/// The spaces between two columns.
const GAP: u16 = 2;
/// A name column is shortened to this before an optional column is dropped.
const MIN_NAME_WIDTH: u16 = 30;
/// With no optional column left to drop, a name column is shortened down to this.
const NARROWEST_NAME_WIDTH: u16 = 8;

/// The order of a table that sorts itself.
#[derive(Debug, Clone, Copy)]
struct ColumnSort {
    index: usize,
    order: SortOrder,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ColumnKind {
    Name,
    Text,
    Number,
    /// Takes the width that is left, within these limits.
    Flexible {
        min: u16,
        max: u16,
    },
}

#[derive(Debug, Clone)]
pub(crate) struct Column {
    title: String,
    kind: ColumnKind,
    /// Optional columns are dropped in descending order of this; 0 is never dropped.
    drop_order: u8,
    /// If no column has this, the table sorts itself.
    is_sorted_by_pane: bool,
    arrow: Option<SortOrder>,
}

impl Column {
    /// Returns a column of names or paths. Only these may be shortened, in the middle.
    pub(crate) fn name(title: impl Into<String>) -> Self {
        Self::new(title.into(), ColumnKind::Name)
    }

    /// Returns a left-aligned column as wide as its content.
    pub(crate) fn text(title: impl Into<String>) -> Self {
        Self::new(title.into(), ColumnKind::Text)
    }

    /// Returns a right-aligned column as wide as its content.
    pub(crate) fn number(title: impl Into<String>) -> Self {
        Self::new(title.into(), ColumnKind::Number)
    }

    /// Returns a column that takes the remaining width, from `min` to `max`, for bars and maps.
    pub(crate) fn flexible(title: impl Into<String>, min: u16, max: u16) -> Self {
        Self::new(title.into(), ColumnKind::Flexible { min, max })
    }

    fn new(title: String, kind: ColumnKind) -> Self {
        Self { title, kind, drop_order: 0, is_sorted_by_pane: false, arrow: None }
    }

    /// Lets the column be dropped on a narrow screen. The highest `order` is dropped first.
    pub(crate) fn optional(mut self, order: u8) -> Self {
        self.drop_order = order;
        self
    }

    /// Declares that the pane sorts the rows. `arrow` is `Some` for the column that they are sorted by.
    pub(crate) fn sorted_by_pane(mut self, arrow: Option<SortOrder>) -> Self {
        self.is_sorted_by_pane = true;
        self.arrow = arrow;
        self
    }

    /// Returns the title with its arrow, which takes the place of any padding.
    fn heading(&self) -> String {
        let arrow = match self.arrow {
            Some(SortOrder::Ascending) => '▲',
            Some(SortOrder::Descending) => '▼',
            None => return self.title.clone(),
        };
        let title = format!("{}{arrow}", self.title.trim());
        let len = self.title.chars().count();
        match self.kind {
            ColumnKind::Number => format!("{title:>len$}"),
            _ => format!("{title:len$}"),
        }
    }
}

pub(crate) enum Cell<'a> {
    Text(Span<'static>),
    /// Content that depends on the width of its column, such as a bar.
    ByWidth(Box<dyn Fn(u16) -> Vec<Span<'static>> + 'a>),
}

impl<'a> Cell<'a> {
    pub(crate) fn text(text: impl Into<String>, style: Style) -> Self {
        Self::Text(Span::styled(text.into(), style))
    }

    pub(crate) fn by_width(draw: impl Fn(u16) -> Vec<Span<'static>> + 'a) -> Self {
        Self::ByWidth(Box::new(draw))
    }

    fn width(&self) -> u16 {
        match self {
            Self::Text(span) => cells(span.width()),
            Self::ByWidth(_) => 0,
        }
    }

    fn line(&self, kind: ColumnKind, width: u16, visible_names: &[String]) -> Line<'static> {
        let line = match (self, kind) {
            (Self::ByWidth(draw), _) => Line::from(draw(width)),
            (Self::Text(span), ColumnKind::Name) => {
                Line::styled(names::shorten_among(&span.content, width, visible_names), span.style)
            }
            (Self::Text(span), _) => Line::styled(cut_end(&span.content, width), span.style),
        };
        line.alignment(match kind {
            ColumnKind::Number => Alignment::Right,
            _ => Alignment::Left,
        })
    }
}

/// One row: a cell for each column, dropped columns included.
#[derive(Default)]
pub(crate) struct TableRow<'a> {
    cells: Vec<Cell<'a>>,
    is_marked: bool,
    /// Text across all columns, in place of the cells.
    banner: Option<Span<'static>>,
}

impl<'a> TableRow<'a> {
    pub(crate) fn new(cells: Vec<Cell<'a>>) -> Self {
        Self { cells, ..Self::default() }
    }

    pub(crate) fn banner(text: Span<'static>) -> Self {
        Self { banner: Some(text), ..Self::default() }
    }

    /// Returns the texts in the columns of names. A table without one has its names in the first column.
    fn names(&self, columns: &[Column]) -> Vec<String> {
        let has_names = columns.iter().any(|column| column.kind == ColumnKind::Name);
        let cells = self.cells.iter().zip(columns).enumerate();
        let names = cells.filter_map(|(at, (cell, column))| match cell {
            Cell::Text(span) if column.kind == ColumnKind::Name || at == 0 && !has_names => {
                Some(span.content.trim().to_owned())
            }
            _ => None,
        });
        names.collect()
    }

    fn click_target(&self, index: usize, cursor: Option<usize>, columns: &[Column]) -> ClickTarget {
        match cursor {
            Some(cursor) => ClickTarget::row(index, cursor),
            None => ClickTarget::ListedRow(index, self.names(columns).into_iter().next().unwrap_or_default()),
        }
    }

    /// Replaces the prefix that the host's topics share with `*` in its names, and returns whether one had it.
    fn abbreviate(&mut self, columns: &[Column]) -> bool {
        let mut has_changed = false;
        for (cell, column) in self.cells.iter_mut().zip(columns) {
            if let (Cell::Text(name), ColumnKind::Name) = (cell, column.kind)
                && let Some(short) = names::abbreviated(&name.content)
            {
                name.content = short.into();
                has_changed = true;
            }
        }
        has_changed
    }

    pub(crate) fn marked(mut self, is_marked: bool) -> Self {
        self.is_marked = is_marked;
        self
    }
}

/// The content of a table. Rows are formatted on demand, so only those on screen cost anything.
pub(crate) struct TableContent<'a, F> {
    /// The columns. If all titles are empty, there is no header line.
    pub(crate) columns: &'a [Column],
    pub(crate) len: usize,
    /// The selected row. Without one the table has no column for the cursor and no scrollbar.
    pub(crate) cursor: Option<usize>,
    pub(crate) format_row: F,
}

pub(crate) fn rows_of<'a, 't, T>(
    columns: &'t [Column],
    items: &'t [T],
    cursor: Option<usize>,
    row: impl Fn(&'t T) -> TableRow<'a>,
) -> TableContent<'t, impl Fn(usize) -> TableRow<'a>> {
    TableContent {
        columns,
        len: items.len(),
        cursor,
        format_row: move |index: usize| items.get(index).map_or_default(&row),
    }
}

/// The scroll position of a table. It lives as long as its pane.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct DataTable {
    first_visible: usize,
    page_rows: u16,
    sort: Option<ColumnSort>,
}

impl DataTable {
    /// Returns how many rows fitted at the last frame.
    pub(crate) fn page_rows(&self) -> u16 {
        self.page_rows
    }

    /// Returns the line of the table on which the last frame drew a row.
    pub(crate) fn line_of_row(&self, row: usize) -> usize {
        row.saturating_sub(self.first_visible)
    }

    pub(crate) fn scroll_row_to_line(&mut self, row: usize, line: usize) {
        self.first_visible = row.saturating_sub(line);
    }

    /// Applies the sort keys that were pressed since the last frame, and puts the arrow on the chosen column. Returns
    /// the row indexes from top to bottom, or nothing while no column is chosen.
    fn sort_rows<'a>(
        &mut self,
        rows: &TableContent<'_, impl Fn(usize) -> TableRow<'a>>,
        columns: &mut [Column],
    ) -> Vec<usize> {
        let choices = columns.iter().enumerate().filter_map(|(index, column)| {
            let is_sortable = !column.title.is_empty() && !matches!(column.kind, ColumnKind::Flexible { .. });
            let order = if column.kind == ColumnKind::Number { SortOrder::Descending } else { SortOrder::Ascending };
            is_sortable.then_some(ColumnSort { index, order })
        });
        let choices: Vec<ColumnSort> = choices.collect();
        drawn::edit_frame_record(|drawn| {
            for change in drawn.sort_changes.drain(..) {
                self.sort = sort_after_change(self.sort, change, &choices);
            }
        });
        let Some(ColumnSort { index, order }) = self.sort else { return Vec::new() };
        let Some(column) = columns.get_mut(index) else { return Vec::new() };
        column.arrow = Some(order);
        column.drop_order = 0;
        let text = |row: usize| match (rows.format_row)(row).cells.get(index) {
            Some(Cell::Text(span)) => span.content.to_string(),
            _ => String::new(),
        };
        let texts: Vec<String> = (0..rows.len).map(text).collect();
        sorted_indexes(&texts, column.kind == ColumnKind::Number, order)
    }

    /// Draws the header and the rows around the cursor. The scrollbar is drawn on the frame, two cells right of `area`.
    pub(crate) fn render<'a>(
        &mut self,
        content: &TableContent<'_, impl Fn(usize) -> TableRow<'a>>,
        theme: &Theme,
        area: Rect,
        buf: &mut Buffer,
    ) {
        let area = area.intersection(buf.area);
        let mut columns = content.columns.to_vec();
        let sorts_itself = content.cursor.is_some() && !columns.iter().any(|column| column.is_sorted_by_pane);
        let order = if sorts_itself { self.sort_rows(content, &mut columns) } else { Vec::new() };
        let columns = columns.as_slice();
        let index_at = |row: usize| order.get(row).copied().unwrap_or(row);
        let cursor_row = content.cursor.map(|cursor| order.iter().position(|index| *index == cursor).unwrap_or(cursor));
        let header_height = u16::from(has_header(columns));
        self.page_rows = area.height.saturating_sub(header_height);
        self.scroll_to(content.len, cursor_row);
        let visible =
            (self.first_visible..content.len.min(self.first_visible + usize::from(self.page_rows))).map(index_at);
        let mut rows: Vec<TableRow<'a>> = visible.clone().map(&content.format_row).collect();
        for ((index, row), line) in visible.clone().zip(&mut rows).zip(area.rows().skip(header_height.into())) {
            mark_clickable(line, row.click_target(index, content.cursor, columns));
            if row.abbreviate(columns) {
                names::request_prefix_legend(line);
            }
        }

        // The gutter has one cell for the cursor and one for a mark.
        let gutter = if content.cursor.is_some() { 2 } else { 0 }.min(area.width);
        let table_area = Rect { x: area.x + gutter, width: area.width - gutter, ..area };
        let widths = column_widths(columns, &rows, table_area.width);
        Widget::render(table_widget(columns, &widths, &rows, theme), table_area, buf);

        for ((index, row), y) in visible.zip(&rows).zip(header_height..) {
            if let Some(banner) = &row.banner {
                put(buf, table_area, (0, y), &cut_end(&banner.content, table_area.width), banner.style);
            }
            if row.is_marked && gutter > 0 {
                put(buf, area, (1, y), "●", theme.marked);
            }
            if content.cursor == Some(index) {
                put(buf, area, (0, y), "›", theme.key.patch(theme.title));
                highlight(Rect::new(table_area.x, area.y + y, table_area.width, 1), theme, buf);
            }
        }
        if let Some(cursor_row) = cursor_row {
            self.render_scrollbar(content.len, theme, area, buf);
            mark_titles_clickable(columns, &widths, Rect { height: header_height.min(area.height), ..table_area });
            let table = if sorts_itself {
                DrawnTable::SelfSorting { order, cursor_row }
            } else {
                DrawnTable::SortedByPane(columns.iter().position(|column| column.arrow.is_some()))
            };
            drawn::edit_frame_record(|drawn| drawn.table = Some(table));
        }
    }

    fn scroll_to(&mut self, len: usize, cursor: Option<usize>) {
        let page = usize::from(self.page_rows.max(1));
        self.first_visible = match cursor {
            Some(cursor) => self.first_visible.clamp((cursor + 1).saturating_sub(page), cursor),
            None => 0,
        };
        self.first_visible = self.first_visible.min(len.saturating_sub(page));
    }

    fn render_scrollbar(&self, len: usize, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let page = usize::from(self.page_rows);
        let track = Rect::new(area.right().saturating_add(1), area.y, 1, area.height);
        let track = track.intersection(buf.area);
        if len <= page || track.is_empty() {
            return;
        }
        let mut position =
            ScrollbarState::new(len - page + 1).viewport_content_length(page).position(self.first_visible);
        scrollbar().thumb_style(theme.key).render(track, buf, &mut position);
    }
}

fn has_header(columns: &[Column]) -> bool {
    columns.iter().any(|column| !column.title.is_empty())
}

/// Returns the header and the cells as a ratatui table. A column without a width is left out.
fn table_widget(columns: &[Column], widths: &[Option<u16>], rows: &[TableRow<'_>], theme: &Theme) -> Table<'static> {
    let mut names: Vec<_> = rows.iter().flat_map(|row| row.names(columns)).collect();
    names.sort_unstable();
    let lines = |cells: &[Cell<'_>]| -> Vec<widgets::Cell<'static>> {
        let all = cells.iter().zip(columns).zip(widths);
        all.filter_map(|((cell, column), width)| Some(cell.line(column.kind, (*width)?, &names).into())).collect()
    };
    let body = rows.iter().map(|row| widgets::Row::new(lines(&row.cells)));
    let constraints = widths.iter().flatten().map(|&width| Constraint::Length(width));
    let mut table = Table::new(body, constraints).column_spacing(GAP).flex(Flex::Start);
    if has_header(columns) {
        let titles: Vec<_> = columns.iter().map(|column| Cell::text(column.heading(), theme.heading())).collect();
        table = table.header(widgets::Row::new(lines(&titles)));
    }
    table
}

/// Returns a scrollbar that is only a thumb on the right border of a frame.
pub(super) fn scrollbar() -> Scrollbar<'static> {
    let bare = Scrollbar::new(ScrollbarOrientation::VerticalRight).begin_symbol(None).end_symbol(None);
    bare.track_symbol(None).thumb_symbol("┃")
}

/// Gives the selected row its style over the whole width.
fn highlight(row: Rect, theme: &Theme, buf: &mut Buffer) {
    let style = theme.selected.add_modifier(Modifier::BOLD);
    let inverts = style.add_modifier.contains(Modifier::REVERSED);
    for position in row.positions() {
        let Some(cell) = buf.cell_mut(position) else { continue };
        let is_block = cell.symbol().starts_with(|character| ('▀'..='▟').contains(&character));
        if inverts && is_block {
            // An inverted bar or map would swap its meaning.
            continue;
        }
        let color = cell.fg;
        cell.set_style(style);
        if inverts {
            cell.fg = style.fg.unwrap_or(Color::Reset);
        } else if color != Color::Reset {
            cell.fg = color;
        }
    }
}

fn mark_titles_clickable(columns: &[Column], widths: &[Option<u16>], header: Rect) {
    let mut x = header.x;
    for (index, (column, width)) in columns.iter().zip(widths).enumerate() {
        if let Some(width) = *width {
            let target = ClickTarget::ColumnTitle(index, column.title.trim().to_owned());
            mark_clickable(Rect { x, width, ..header }.intersection(header), target);
            x = x.saturating_add(width).saturating_add(GAP);
        }
    }
}

/// Returns the width of each column, or `None` for a dropped one. Optional columns are dropped until the minimum widths
/// fit. Names then shrink or grow, and flexible columns take what is left.
fn column_widths(columns: &[Column], rows: &[TableRow<'_>], available: u16) -> Vec<Option<u16>> {
    let min_and_max = |(index, column): (usize, &Column)| {
        let cells = rows.iter().filter_map(|row| row.cells.get(index));
        let title = width(&column.heading());
        let content = cells.map(Cell::width).fold(title, u16::max);
        Some(match column.kind {
            ColumnKind::Name => (content.min(MIN_NAME_WIDTH.max(title)), content),
            ColumnKind::Text | ColumnKind::Number => (content, content),
            ColumnKind::Flexible { min, max } => (min.max(title), max.max(title)),
        })
    };
    // Each pair is the width so far, which starts at the minimum, and the maximum.
    let mut widths: Vec<Option<(u16, u16)>> = columns.iter().enumerate().map(min_and_max).collect();
    let total = |widths: &[Option<(u16, u16)>]| {
        let with_gaps = widths.iter().flatten().map(|(width, _)| width.saturating_add(GAP));
        with_gaps.fold(0, u16::saturating_add).saturating_sub(GAP)
    };
    while total(&widths) > available {
        let droppable = widths.iter_mut().zip(columns).filter(|(pair, column)| pair.is_some() && column.drop_order > 0);
        let Some((pair, _)) = droppable.max_by_key(|(_, column)| column.drop_order) else { break };
        *pair = None;
    }
    let mut missing = total(&widths).saturating_sub(available);
    let mut spare = available.saturating_sub(total(&widths));
    for (pair, column) in widths.iter_mut().zip(columns) {
        if let (Some((width, max)), ColumnKind::Name) = (pair, column.kind) {
            let less = missing.min(width.saturating_sub(NARROWEST_NAME_WIDTH));
            let more = spare.min(*max - *width);
            *width = *width - less + more;
            missing -= less;
            spare -= more;
        }
    }
    // The flexible columns take one cell each in turn.
    while spare > 0 && widths.iter().flatten().any(|(width, max)| width < max) {
        let growing = widths.iter_mut().flatten().filter(|(width, max)| width < max);
        for (width, _) in growing.take(usize::from(spare)) {
            *width += 1;
            spare -= 1;
        }
    }
    widths.into_iter().map(|pair| pair.map(|(width, _)| width)).collect()
}

/// Returns the order after a change. `choices` has each sortable column in its usual direction. `None` is the pane's
/// own order, which comes after the last column.
fn sort_after_change(current: Option<ColumnSort>, change: SortChange, choices: &[ColumnSort]) -> Option<ColumnSort> {
    let descending = |sort: ColumnSort| ColumnSort { order: SortOrder::Descending, ..sort };
    let reversed = |sort: ColumnSort| match sort.order {
        SortOrder::Ascending => descending(sort),
        SortOrder::Descending => ColumnSort { order: SortOrder::Ascending, ..sort },
    };
    match change {
        SortChange::Reverse => current.map(reversed).or(choices.first().copied().map(descending)),
        SortChange::ByColumn(index) if current.is_some_and(|sort| sort.index == index) => current.map(reversed),
        SortChange::ByColumn(index) => choices.iter().find(|choice| choice.index == index).copied().or(current),
        SortChange::ByNeighbor(step) => {
            let at = current.and_then(|sort| choices.iter().position(|choice| choice.index == sort.index));
            choices.get(cursor::moved_wrapping(at.unwrap_or(choices.len()), step, choices.len() + 1)).copied()
        }
    }
}

/// Returns the indexes of `texts` in their order. Texts that are not quantities come last among quantities.
fn sorted_indexes(texts: &[String], is_quantity: bool, order: SortOrder) -> Vec<usize> {
    let key = |(index, text): (usize, &String)| (index, if is_quantity { parse_quantity(text) } else { None });
    let mut rows: Vec<_> = texts.iter().enumerate().map(key).collect();
    let text = |index: usize| texts.get(index).map_or("", |text| text.trim());
    rows.order_by(|&(index_a, quantity_a), &(index_b, quantity_b)| {
        let ascending = match (quantity_a, quantity_b) {
            (Some(a), Some(b)) => a.total_cmp(&b),
            (None, None) => natural_cmp(text(index_a), text(index_b)),
            (Some(_), None) => return Ordering::Less,
            (None, Some(_)) => return Ordering::Greater,
        };
        match order {
            SortOrder::Ascending => ascending,
            SortOrder::Descending => ascending.reverse(),
        }
    });
    rows.into_iter().map(|(index, _)| index).collect()
}

/// Returns a count, a size in bytes or a duration in seconds.
fn parse_quantity(text: &str) -> Option<f64> {
    let mut words = text.split_whitespace();
    let number = words.next()?.trim_start_matches(['~', '−', '+', '>']).replace(',', "");
    let digits = number.split(|c: char| !c.is_ascii_digit() && c != '.').next()?;
    let unit = words.next().unwrap_or_default();
    let size_unit = ["KiB", "MiB", "GiB", "TiB", "PiB"].into_iter().zip(1..).find(|(name, _)| *name == unit);
    let factor = match unit {
        "min" => 60.0,
        "h" => 3600.0,
        "d" | "day" | "days" => 86_400.0,
        "year" | "years" => 31_556_952.0,
        _ => size_unit.map_or(1.0, |(_, power)| 1024_f64.powi(power)),
    };
    // A duration has up to two parts, as in "2 h 30 min".
    let rest = match unit {
        "d" | "h" | "min" => parse_quantity(&words.collect::<Vec<_>>().join(" ")),
        _ => None,
    };
    Some(digits.parse::<f64>().ok()? * factor + rest.unwrap_or(0.0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dashboard::kit::view::canvas::to_text;
    use crate::present::text;

    fn table(width: u16, cursor: Option<usize>) -> String {
        let columns = [
            Column::name("PARTITION"),
            Column::number("SIZE"),
            Column::flexible("MAP", 4, 8),
            Column::text("NOTE").optional(1),
        ];
        let format_row = |index: usize| {
            TableRow::new(vec![
                Cell::text(format!("orders-{index}"), Style::new()),
                Cell::text("12 KiB", Style::new()),
                Cell::by_width(|width| vec![Span::raw("x".repeat(width.into()))]),
                Cell::text("kept", Style::new()),
            ])
        };
        let rows = TableContent { columns: &columns, len: 9, cursor, format_row };
        let mut buf = Buffer::empty(Rect::new(0, 0, width, 2));
        DataTable::default().render(&rows, &Theme::built_in(false), buf.area, &mut buf);
        to_text(&buf)
    }

    #[test]
    fn columns_are_two_spaces_apart_and_optional_ones_are_dropped() {
        assert_eq!(table(40, None), "PARTITION    SIZE  MAP       NOTE\norders-0   12 KiB  xxxxxxxx  kept\n");
        assert_eq!(table(25, None), "PARTITION    SIZE  MAP\norders-0   12 KiB  xxxxxx\n");
    }

    #[test]
    fn the_cursor_is_scrolled_into_view() {
        assert!(table(40, Some(7)).contains("› orders-7"));
    }

    #[test]
    fn sizes_durations_and_counts_are_ordered_by_their_value() {
        for format in [text::bytes, text::duration, text::count] {
            let values = [3, 5_000_000_000, 7800, 70_000, 2_000_000, 9000];
            let mut texts = values.map(format).to_vec();
            texts.insert(0, "-".to_owned());
            assert_eq!(sorted_indexes(&texts, true, SortOrder::Descending), [2, 5, 4, 6, 3, 1, 0], "{texts:?}");
        }
    }
}
