//! A table that formats only the rows on screen, sizes its columns to their content and drops optional ones that do not
//! fit.
//!
//! Most panes sort their rows themselves, and say so with `Column::sorted`. Any other table with a cursor *sorts
//! itself*: it orders the rows by the text of the cells, and reads `2 GiB` or `5 min` as a quantity.

use std::cmp::Ordering;

use ratatui::buffer::Buffer;
use ratatui::layout::{Alignment, Constraint, Flex, Rect};
use ratatui::style::{Color, Modifier, Style};
use ratatui::text::{Line, Span};
use ratatui::widgets::{self, Scrollbar, ScrollbarOrientation, ScrollbarState, StatefulWidget as _, Table, Widget};

use super::canvas::{cells, cut, put, width};
use super::drawn::{self, ClickTarget, DrawnTable, Resort, clickable};
use super::names;
use super::theme::Theme;
use crate::dashboard::kit::{SortOrder, cursor, natural};
use crate::terms::Order;

/// The spaces between two columns.
const GAP: u16 = 2;
/// A name column is shortened to this before an optional column is dropped.
const MIN_NAME_WIDTH: u16 = 30;

/// A column that can be sorted by: its index, and whether it holds quantities.
type SortColumn = (usize, bool);

/// The index of the column that a table is sorted by, and the direction.
type Sort = (usize, SortOrder);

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
    /// Whether the state orders the rows. If no column says so, the table sorts itself.
    is_ordered: bool,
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
        Self { title, kind, drop_order: 0, is_ordered: false, arrow: None }
    }

    /// Lets the column be dropped on a narrow screen. The highest `order` is dropped first.
    pub(crate) fn optional(mut self, order: u8) -> Self {
        self.drop_order = order;
        self
    }

    /// Adds an arrow to the title if the table is sorted by this column.
    pub(crate) fn sorted(mut self, direction: Option<SortOrder>) -> Self {
        (self.is_ordered, self.arrow) = (true, direction);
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
    Drawn(Box<dyn Fn(u16) -> Vec<Span<'static>> + 'a>),
}

impl<'a> Cell<'a> {
    pub(crate) fn text(text: impl Into<String>, style: Style) -> Self {
        Self::Text(Span::styled(text.into(), style))
    }

    pub(crate) fn drawn(draw: impl Fn(u16) -> Vec<Span<'static>> + 'a) -> Self {
        Self::Drawn(Box::new(draw))
    }

    fn width(&self) -> u16 {
        match self {
            Self::Text(span) => cells(span.width()),
            Self::Drawn(_) => 0,
        }
    }

    fn line(&self, kind: ColumnKind, width: u16, names: &[String]) -> Line<'static> {
        let line = match (self, kind) {
            (Self::Drawn(draw), _) => Line::from(draw(width)),
            (Self::Text(span), ColumnKind::Name) => {
                Line::styled(names::shorten(&span.content, width, names), span.style)
            }
            (Self::Text(span), _) => Line::styled(cut(&span.content, width), span.style),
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

    fn target(&self, index: usize, cursor: Option<usize>, columns: &[Column]) -> ClickTarget {
        match cursor {
            Some(cursor) => ClickTarget::row(index, cursor),
            None => ClickTarget::Listed(index, self.names(columns).into_iter().next().unwrap_or_default()),
        }
    }

    /// Removes the shared prefix from its names, and returns whether one had it.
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

pub(crate) struct Rows<'a, F> {
    /// The columns. If all titles are empty, there is no header line.
    pub(crate) columns: &'a [Column],
    pub(crate) len: usize,
    /// The selected row. Without one the table has no column for the cursor and no scrollbar.
    pub(crate) cursor: Option<usize>,
    /// Formats the row of an index.
    pub(crate) row: F,
}

/// Returns one row for each of `items`.
pub(crate) fn rows_of<'a, 't, T>(
    columns: &'t [Column],
    items: &'t [T],
    cursor: Option<usize>,
    row: impl Fn(&'t T) -> TableRow<'a>,
) -> Rows<'t, impl Fn(usize) -> TableRow<'a>> {
    Rows { columns, len: items.len(), cursor, row: move |index: usize| items.get(index).map_or_default(&row) }
}

/// The scroll position of a table. It lives as long as its pane.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct DataTable {
    offset: usize,
    /// How many rows fitted at the last frame.
    page: u16,
    /// The order of a table that sorts itself.
    sort: Option<Sort>,
}

impl DataTable {
    pub(crate) fn page(&self) -> u16 {
        self.page
    }

    /// Returns the line of the table on which the last frame drew a row.
    pub(crate) fn line_of(&self, row: usize) -> usize {
        row.saturating_sub(self.offset)
    }

    /// Scrolls so that a row is on this line of the table.
    pub(crate) fn place(&mut self, row: usize, line: usize) {
        self.offset = row.saturating_sub(line);
    }

    /// Applies the sort keys since the last frame, and returns the index of each row in its order. It is empty for the state's order.
    fn sort<'a>(&mut self, content: &Rows<'_, impl Fn(usize) -> TableRow<'a>>, columns: &mut [Column]) -> Vec<usize> {
        let sortable = columns.iter().enumerate().filter_map(|(index, column)| {
            let is_shown = !column.title.is_empty() && !matches!(column.kind, ColumnKind::Flexible { .. });
            is_shown.then_some((index, column.kind == ColumnKind::Number))
        });
        let sortable: Vec<SortColumn> = sortable.collect();
        drawn::note(|drawn| {
            for change in drawn.resorts.drain(..) {
                self.sort = changed_sort(self.sort, change, &sortable);
            }
        });
        let sorted = self.sort.and_then(|(index, order)| Some((index, order, columns.get_mut(index)?)));
        let Some((index, direction, column)) = sorted else {
            return Vec::new();
        };
        (column.arrow, column.drop_order) = (Some(direction), 0);
        let text = |row: usize| match (content.row)(row).cells.get(index) {
            Some(Cell::Text(span)) => span.content.to_string(),
            _ => String::new(),
        };
        let texts: Vec<String> = (0..content.len).map(text).collect();
        sorted_indexes(&texts, column.kind == ColumnKind::Number, direction)
    }

    /// Draws the header and the rows around the cursor. The scrollbar is drawn on the frame, two cells right of `area`.
    pub(crate) fn render<'a>(
        &mut self,
        content: &Rows<'_, impl Fn(usize) -> TableRow<'a>>,
        theme: &Theme,
        area: Rect,
        buf: &mut Buffer,
    ) {
        let area = area.intersection(buf.area);
        let mut columns = content.columns.to_vec();
        let sorts_itself = content.cursor.is_some() && !columns.iter().any(|column| column.is_ordered);
        let order = if sorts_itself { self.sort(content, &mut columns) } else { Vec::new() };
        let columns = columns.as_slice();
        let index_at = |place: usize| order.get(place).copied().unwrap_or(place);
        let place = (content.cursor).map(|cursor| order.iter().position(|index| *index == cursor).unwrap_or(cursor));
        let header = u16::from(columns.iter().any(|column| !column.title.is_empty()));
        self.page = area.height.saturating_sub(header);
        self.scroll_to(content.len, place);
        let shown = self.offset..content.len.min(self.offset + usize::from(self.page));
        let shown = shown.map(index_at);
        let mut rows: Vec<TableRow<'a>> = shown.clone().map(&content.row).collect();
        for ((index, row), line) in shown.clone().zip(&mut rows).zip(area.rows().skip(header.into())) {
            clickable(line, row.target(index, content.cursor, columns));
            if row.abbreviate(columns) {
                names::request_legend(line);
            }
        }

        let gutter = if content.cursor.is_some() { 2 } else { 0 }.min(area.width);
        let table_area = Rect { x: area.x + gutter, width: area.width - gutter, ..area };
        let widths = fit(columns, &rows, table_area.width);
        let mut names: Vec<_> = rows.iter().flat_map(|row| row.names(columns)).collect();
        names.sort_unstable();
        let lines = |cells: &[Cell<'_>]| -> Vec<widgets::Cell<'static>> {
            let all = cells.iter().zip(columns).zip(&widths);
            all.filter_map(|((cell, column), width)| Some(cell.line(column.kind, (*width)?, &names).into())).collect()
        };
        let body = rows.iter().map(|row| widgets::Row::new(lines(&row.cells)));
        let constraints = widths.iter().flatten().map(|&width| Constraint::Length(width));
        let mut table = Table::new(body, constraints).column_spacing(GAP).flex(Flex::Start);
        if header > 0 {
            let title = |column: &Column| Cell::text(column.heading(), theme.heading());
            let titles: Vec<_> = columns.iter().map(title).collect();
            table = table.header(widgets::Row::new(lines(&titles)));
        }
        Widget::render(table, table_area, buf);

        for ((index, row), y) in shown.zip(&rows).zip(header..) {
            if let Some(banner) = &row.banner {
                put(buf, table_area, (0, y), &cut(&banner.content, table_area.width), banner.style);
            }
            if row.is_marked && gutter > 0 {
                put(buf, area, (1, y), "●", theme.marked);
            }
            if content.cursor == Some(index) {
                put(buf, area, (0, y), "›", theme.key.patch(theme.title));
                highlight(Rect::new(table_area.x, area.y + y, table_area.width, 1), theme, buf);
            }
        }
        if let Some(place) = place {
            self.scrollbar(content.len, theme, area, buf);
            clickable_titles(columns, &widths, Rect { height: header.min(area.height), ..table_area });
            let table = if sorts_itself {
                DrawnTable::SelfSorting { order, place }
            } else {
                DrawnTable::Ordered(columns.iter().position(|column| column.arrow.is_some()))
            };
            drawn::note(|drawn| drawn.table = Some(table));
        }
    }

    fn scroll_to(&mut self, len: usize, cursor: Option<usize>) {
        let page = usize::from(self.page.max(1));
        self.offset = match cursor {
            Some(cursor) => self.offset.clamp((cursor + 1).saturating_sub(page), cursor),
            None => 0,
        };
        self.offset = self.offset.min(len.saturating_sub(page));
    }

    fn scrollbar(&self, len: usize, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let page = usize::from(self.page);
        let track = Rect::new(area.right().saturating_add(1), area.y, 1, area.height);
        let track = track.intersection(buf.area);
        if len <= page || track.is_empty() {
            return;
        }
        let mut position = ScrollbarState::new(len - page + 1).viewport_content_length(page).position(self.offset);
        scrollbar().thumb_style(theme.key).render(track, buf, &mut position);
    }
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

fn clickable_titles(columns: &[Column], widths: &[Option<u16>], header: Rect) {
    let mut x = header.x;
    for (index, (column, width)) in columns.iter().zip(widths).enumerate() {
        if let Some(width) = *width {
            let target = ClickTarget::Column(index, column.title.trim().to_owned());
            clickable(Rect { x, width, ..header }.intersection(header), target);
            x = x.saturating_add(width).saturating_add(GAP);
        }
    }
}

/// Returns the width of each column, or `None` for a dropped one. Optional columns are dropped until the minimum widths
/// fit. Names then shrink or grow, and flexible columns take what is left.
fn fit(columns: &[Column], rows: &[TableRow<'_>], available: u16) -> Vec<Option<u16>> {
    let limits = |(index, column): (usize, &Column)| {
        let cells = rows.iter().filter_map(|row| row.cells.get(index));
        let title = width(&column.heading());
        let content = cells.map(Cell::width).fold(title, u16::max);
        Some(match column.kind {
            ColumnKind::Name => (content.min(MIN_NAME_WIDTH.max(title)), content),
            ColumnKind::Text | ColumnKind::Number => (content, content),
            ColumnKind::Flexible { min, max } => (min.max(title), max.max(title)),
        })
    };
    let mut limits: Vec<Option<(u16, u16)>> = columns.iter().enumerate().map(limits).collect();
    let needed = |limits: &[Option<(u16, u16)>]| {
        let widths = limits.iter().flatten().map(|limit| limit.0.saturating_add(GAP));
        widths.fold(0, u16::saturating_add).saturating_sub(GAP)
    };
    while needed(&limits) > available {
        let shown = limits.iter_mut().zip(columns);
        let optional = shown.filter(|(limit, column)| limit.is_some() && column.drop_order > 0);
        match optional.max_by_key(|(_, column)| column.drop_order) {
            Some((limit, _)) => *limit = None,
            None => break,
        }
    }
    let mut missing = needed(&limits).saturating_sub(available);
    let mut spare = available.saturating_sub(needed(&limits));
    // Names give way or grow first, then the flexible columns share the rest.
    for (limit, column) in limits.iter_mut().zip(columns) {
        if let (Some((width, max)), ColumnKind::Name) = (limit, column.kind) {
            let less = missing.min(width.saturating_sub(8));
            let more = spare.min(*max - *width);
            *width = *width - less + more;
            (missing, spare) = (missing - less, spare - more);
        }
    }
    while spare > 0 && limits.iter().flatten().any(|(width, max)| width < max) {
        let growing = limits.iter_mut().flatten().filter(|(width, max)| width < max);
        for (width, _) in growing.take(usize::from(spare)) {
            *width += 1;
            spare -= 1;
        }
    }
    limits.into_iter().map(|limit| Some(limit?.0)).collect()
}

/// Returns the order after a change. Stepping past the last column returns to the pane's own order.
fn changed_sort(sort: Option<Sort>, change: Resort, columns: &[SortColumn]) -> Option<Sort> {
    let first_order = |&(index, is_quantity): &SortColumn| {
        (index, if is_quantity { SortOrder::Descending } else { SortOrder::Ascending })
    };
    let reversed = |(index, order): Sort| match order {
        SortOrder::Ascending => (index, SortOrder::Descending),
        SortOrder::Descending => (index, SortOrder::Ascending),
    };
    match change {
        Resort::Reverse => sort.map(reversed).or(columns.first().map(|column| (column.0, SortOrder::Descending))),
        Resort::By(index) if sort.is_some_and(|sort| sort.0 == index) => sort.map(reversed),
        Resort::By(index) => columns.iter().find(|column| column.0 == index).map(first_order).or(sort),
        Resort::Beside(step) => {
            let place = sort.and_then(|sort| columns.iter().position(|column| column.0 == sort.0));
            columns.get(cursor::wrapped(place.unwrap_or(columns.len()), step, columns.len() + 1)).map(first_order)
        }
    }
}

/// Returns the indexes of `texts` in their order. Texts that are not quantities come last among quantities.
fn sorted_indexes(texts: &[String], is_quantity: bool, order: SortOrder) -> Vec<usize> {
    let key = |(index, text): (usize, &String)| (index, if is_quantity { magnitude(text) } else { None });
    let mut rows: Vec<_> = texts.iter().enumerate().map(key).collect();
    let text = |index: usize| texts.get(index).map_or("", |text| text.trim());
    rows.order_by(|a, b| {
        let ascending = match (a.1, b.1) {
            (Some(a), Some(b)) => a.total_cmp(&b),
            (None, None) => natural(text(a.0), text(b.0)),
            (Some(_), None) => return Ordering::Less,
            (None, Some(_)) => return Ordering::Greater,
        };
        match order {
            SortOrder::Ascending => ascending,
            SortOrder::Descending => ascending.reverse(),
        }
    });
    rows.into_iter().map(|row| row.0).collect()
}

/// Returns a count, a size in bytes or a duration in seconds.
fn magnitude(text: &str) -> Option<f64> {
    let mut words = text.split_whitespace();
    let number = words.next()?.trim_start_matches(['~', '−', '+', '>']).replace(',', "");
    let digits = number.split(|c: char| !c.is_ascii_digit() && c != '.').next()?;
    let unit = words.next().unwrap_or_default();
    let size = ["KiB", "MiB", "GiB", "TiB", "PiB"].iter().zip(1..).find(|size_unit| *size_unit.0 == unit);
    let factor = match (unit, size) {
        (_, Some((_, power))) => 1024_f64.powi(power),
        ("min", _) => 60.0,
        ("h", _) => 3600.0,
        ("d" | "day" | "days", _) => 86_400.0,
        ("year" | "years", _) => 31_556_952.0,
        _ => 1.0,
    };
    // A duration has up to two parts, as in "2 h 30 min".
    let rest = match unit {
        "d" | "h" | "min" => magnitude(&words.collect::<Vec<_>>().join(" ")),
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
        let row = |index: usize| {
            TableRow::new(vec![
                Cell::text(format!("orders-{index}"), Style::new()),
                Cell::text("12 KiB", Style::new()),
                Cell::drawn(|width| vec![Span::raw("x".repeat(width.into()))]),
                Cell::text("kept", Style::new()),
            ])
        };
        let rows = Rows { columns: &columns, len: 9, cursor, row };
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
