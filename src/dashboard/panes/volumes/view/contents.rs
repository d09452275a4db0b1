//! The drill-down of the Volumes pane: what fills a log dir, a kind, a topic or a partition.

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::text::Span;

use super::parts;
use super::parts::{frame, order, split};
use crate::dashboard::kit::view::{Cell, Column, DataTable, PaneFrame, Prose, Row, Rows, Theme, size_bar};
use crate::dashboard::panes::segments::view::preview;
use crate::dashboard::panes::volumes;
use crate::dashboard::panes::volumes::state::VolumesView;
use crate::dashboard::panes::volumes::state::items::{ItemData, UsageItem, UsageKey};
use crate::dashboard::panes::volumes::state::sort::VolumeColumn;
use crate::dashboard::state::State;
use crate::log::UsageKind;
use crate::present::text;

/// The detail area has at least this many lines, so that the table does not jump as the cursor moves.
const MIN_DETAIL_HEIGHT: u16 = 3;

pub(super) fn render(table: &mut DataTable, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let view = &state.view.volumes;
    let dir = view.open.iter().map(|dir| volumes::text::label(state.shown(), dir));
    let filter = view.filter.is_active().then(|| format!("/{}", view.filter.text()));
    let names = dir.chain(view.path.iter().map(UsageKey::name)).chain(filter);
    let top = names.fold(frame(state, theme), |frame, name| frame.inside(&name));
    let total = format!("{} on disk", text::bytes(view.items_total()));
    let top = top.headline(match view.marked() {
        (0, _) => Span::raw(total),
        (marks, bytes) => Span::styled(format!("{marks} marked, {}", text::bytes(bytes)), theme.marked),
    });
    let cursor = view.item_cursor();
    let Some((item, data)) = cursor.and_then(|at| view.item(at)) else {
        let inner = top.render(theme, area, buf);
        Prose::default().text(empty_text(view), theme.text).render(inner, buf);
        return;
    };
    let detail = detail(item, data, theme);
    let height = detail.height(PaneFrame::inner_width(area.width)).max(MIN_DETAIL_HEIGHT);
    let [upper, lower] = split(area, area.height.saturating_sub(height.saturating_add(1)));
    let inner = top.render(theme, upper, buf);
    let below = PaneFrame::titled(item.name()).border(theme.key);
    detail.render(below.render(theme, lower, buf), buf);
    let rows = Rows {
        columns: &columns(view),
        len: view.items().len(),
        cursor,
        row: |at: usize| match view.item(at) {
            Some((item, data)) => Row::new(cells(item, data, state, theme)).marked(view.is_marked(item)),
            None => Row::new(Vec::new()),
        },
    };
    table.render(&rows, theme, inner, buf);
    if let (Some(dir), UsageKey::Log(name)) = (&view.open, &item.key) {
        let used = u16::try_from(view.items().len() + 1).unwrap_or(u16::MAX);
        let [_, unused] = Layout::vertical([Constraint::Length(used), Constraint::Fill(1)]).areas(inner);
        preview::render(state, &(dir.clone(), name.clone()), theme, unused, buf);
    }
}

fn columns(view: &VolumesView) -> Vec<Column> {
    let sort = view.of_items;
    // The column that decides the order is never dropped.
    let number = |title: &str, column, drop_order| {
        let drop_order = if sort.column == column { 0 } else { drop_order };
        Column::number(title).sorted(order(sort, column)).optional(drop_order)
    };
    vec![
        Column::name("NAME").sorted(order(sort, VolumeColumn::Name)),
        number("ON DISK", VolumeColumn::Bytes, 0),
        Column::flexible("SHARE", 8, 90),
        Column::number(""),
        number("SIZE", VolumeColumn::Length, 0),
        Column::number("LAST 24 H").optional(1),
        number("FILES", VolumeColumn::Files, 2),
        number("LAST WRITE", VolumeColumn::Written, 3),
    ]
}

fn cells<'a>(item: &UsageItem, data: ItemData, state: &State, theme: &'a Theme) -> Vec<Cell<'a>> {
    let view = &state.view.volumes;
    let plain = |text: String| Cell::text(text, theme.text);
    let or_dash = |text: Option<String>| text.map_or_else(|| Cell::text("-", theme.dim), plain);
    // The bar has the color that its kind has in the bar of the volume.
    let style = match view.path.first().unwrap_or(&item.key) {
        UsageKey::Kind(kind) if kind.is_leftover() => theme.warn,
        UsageKey::Kind(UsageKind::Foreign) => theme.busy,
        _ => theme.bar,
    };
    let bytes = item.usage.allocated;
    let total = view.items_total();
    vec![
        Cell::text(item.name(), if item.note.is_some() { theme.warn } else { theme.text }),
        plain(text::bytes(bytes)),
        Cell::drawn(move |width| size_bar(bytes, total, width, style, theme)),
        parts::share_cell(bytes, total, theme),
        or_dash((item.segments > 0).then(|| text::bytes(data.log_bytes))),
        parts::growth_cell(data.written, theme),
        or_dash(file_count(item).map(text::count)),
        or_dash(item.written_at.map(|at| text::age(at, state.now))),
    ]
}

/// The files outside the log dir are counted only when they are opened.
fn file_count(item: &UsageItem) -> Option<u64> {
    Some(item.usage.files).filter(|files| *files > 0 && item.key != UsageKey::Kind(UsageKind::Foreign))
}

/// Explains the sizes of the selected item, and what it is.
fn detail(item: &UsageItem, data: ItemData, theme: &Theme) -> Prose {
    let mut prose = Prose::default();
    let label = |text: &'static str| Span::styled(text, theme.heading());
    let size = text::bytes(item.usage.allocated);
    let files = text::plural(item.usage.files, "file", "files");
    if item.segments > 0 {
        let on_disk = format!("{size} allocated by {files}, with indexes and in whole blocks");
        prose.labelled(label("ON DISK"), Span::raw(on_disk));
        let size = text::bytes(data.log_bytes);
        let size = format!("{size} in .log files, as the other panes show it");
        prose.labelled(label("SIZE"), Span::raw(size));
        if data.preallocated > 0 {
            let size = text::bytes(data.preallocated);
            prose.text(format!("The file system has preallocated {size} for segments to grow into."), theme.text);
        }
    } else if file_count(item).is_some() {
        prose.labelled(label("ON DISK"), Span::raw(format!("{size} allocated by {files}")));
    }
    let style = if item.note.is_some() { theme.warn } else { theme.text };
    match &item.key {
        UsageKey::Entry(path) if path.starts_with('/') => prose.text(path.clone(), style),
        _ => prose.text(volumes::text::item_note(item), style),
    };
    prose
}

/// Says why there are no rows.
fn empty_text(view: &VolumesView) -> String {
    if view.filter.is_active() {
        return "Nothing matches the filter. Press Esc to clear it.".to_owned();
    }
    match (view.path.last(), view.files.as_ref().map(|listing| &listing.files)) {
        (Some(UsageKey::Log(_)), None) => "Listing the files.".to_owned(),
        (Some(UsageKey::Log(_)), Some(Err(cause))) => format!("Cannot list the files: {cause}"),
        _ => "There are no files here. Press Esc to go back.".to_owned(),
    }
}
