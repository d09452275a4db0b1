//! The components that the Volumes pane and its summary share.

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use super::chart;
use super::chart::used_style;
use crate::dashboard::action::PaneId;
use crate::dashboard::kit::Direction;
use crate::dashboard::kit::view::{
    Cell, Column, DataTable, PaneFrame, Prose, Row, Rows, SortOrder, Theme, cells, size_bar, stacked_bar,
};
use crate::dashboard::panes::volumes;
use crate::dashboard::panes::volumes::state::model::Volume;
use crate::dashboard::panes::volumes::state::sort::{VolumeColumn, VolumeSort};
use crate::dashboard::state::State;
use crate::plan::volumes::Forecast;
use crate::present::text;
use crate::present::volumes::{FILLING_UP, NEARLY_FULL, VolumesFacts, known};

/// From this width on, the chart stands beside the largest topics.
pub(super) const SIDE_BY_SIDE: u16 = 72;
/// The smallest height of a chart with its caption and axis.
pub(super) const MIN_CHART_HEIGHT: u16 = 6;
/// A part that is usually tiny is named from 1/N of the volume on.
const NAMED_SHARE: u64 = 50;
/// Preallocated blocks are a part of their own from 1/N of the volume on.
const PREALLOCATED_SHARE: u64 = 1000;
const LEGEND_GAP: &str = "   ";

/// One part of a volume's bar.
struct Part {
    name: &'static str,
    bytes: Option<u64>,
    glyph: char,
    style: Style,
}

/// Returns the used parts of a volume. What was written since the files were counted is not given to any kind of file.
fn parts(volume: &Volume, theme: &Theme) -> Vec<Part> {
    let space = volume.space;
    if volume.has_shrunk {
        return vec![Part {
            name: "uncounted", bytes: space.map(|space| space.used()), glyph: '▒', style: theme.dim
        }];
    }
    let counted = volume.kafka().saturating_add(volume.other.unwrap_or(0));
    let uncounted = space.map(|space| space.used().saturating_sub(counted));
    let is_large = |bytes: u64| space.is_some_and(|space| bytes > space.total / NAMED_SHARE);
    let is_notable = space.is_some_and(|space| volume.preallocated > space.total / PREALLOCATED_SHARE);
    let preallocated = if is_notable { volume.preallocated } else { 0 };
    let topics = volume.topics.saturating_sub(volume.system).saturating_sub(preallocated);
    let parts = [
        Some(("topics", Some(topics), '█', used_style(volume, theme))),
        is_large(volume.system).then_some(("system", Some(volume.system), '█', theme.dim)),
        Some(("preallocated", Some(preallocated), '▄', theme.dim)),
        Some(("stale Kafka files", Some(volume.stale), '▓', theme.warn)),
        (volume.other).map(|bytes| ("other files", Some(bytes), '▒', theme.busy)),
        (volume.other.is_none() || uncounted.is_some_and(is_large)).then_some(("uncounted", uncounted, '▒', theme.dim)),
    ];
    let part = |(name, bytes, glyph, style)| Part { name, bytes, glyph, style };
    parts.into_iter().flatten().map(part).collect()
}

/// Returns the stacked bar of a volume.
pub(super) fn bar(volume: &Volume, width: u16, theme: &Theme) -> Vec<Span<'static>> {
    let Some(space) = volume.space else {
        let width = usize::from(width);
        return vec![Span::styled(format!("{:<width$}", "size unknown"), theme.warn)];
    };
    let parts = parts(volume, theme).into_iter();
    let parts: Vec<_> = parts
        .map(|part| (part.bytes.unwrap_or(0), part.glyph, part.style))
        .chain([(space.free, '░', theme.bar_rest)])
        .collect();
    stacked_bar(&parts, width)
}

/// Returns the legend of a bar. Names are cut to their first word if that makes it fit into one line.
pub(super) fn legend(volume: &Volume, has_sizes: bool, width: u16, theme: &Theme) -> Vec<Line<'static>> {
    let lines = |name: fn(&'static str) -> &'static str| {
        let mut lines: Vec<Line<'static>> = Vec::new();
        for part in parts(volume, theme).into_iter().filter(|part| part.bytes != Some(0)) {
            let mut entry = Line::from(vec![
                Span::styled(part.glyph.to_string(), part.style),
                Span::raw(format!(" {}", name(part.name))),
            ]);
            if has_sizes {
                entry.push_span(Span::styled(format!(" {}", known(part.bytes)), theme.title));
            }
            match lines.last_mut() {
                Some(line) if line.width() + LEGEND_GAP.len() + entry.width() <= usize::from(width) => {
                    line.push_span(LEGEND_GAP);
                    line.extend(entry.spans);
                }
                _ => lines.push(entry),
            }
        }
        lines
    };
    let full = lines(|name| name);
    let short = lines(|name| name.split(' ').next().unwrap_or(name));
    if short.len() < full.len() { short } else { full }
}

/// Returns the style of a usage in percent.
pub(crate) fn usage_style(percent: u64, theme: &Theme) -> Style {
    match percent {
        NEARLY_FULL.. => theme.danger,
        FILLING_UP.. => theme.warn.patch(theme.title),
        _ => theme.title,
    }
}

/// Returns the headline of the frame.
pub(super) fn headline(state: &State, theme: &Theme) -> Option<Span<'static>> {
    let (urgency, text) = volumes::text::headline(state)?;
    Some(Span::styled(text, theme.urgency(urgency)))
}

/// Says why there are no volumes to show.
pub(super) fn empty_text(state: &State, theme: &Theme) -> Prose {
    let view = &state.view.volumes;
    let error = view.error.as_ref().or(state.shown().list_error.as_ref());
    let (text, style) = match error {
        _ if view.is_reading => ("Measuring the volumes.".to_owned(), theme.busy),
        Some(cause) => (format!("Cannot read the volumes: {cause}"), theme.warn),
        None if state.shown().volumes.is_some() => ("This broker has no log dirs.".to_owned(), theme.warn),
        None if state.shown().broker.is_none() => ("The volumes appear when a broker is open.".to_owned(), theme.text),
        None => ("The volumes are not measured yet. Press r to measure them.".to_owned(), theme.text),
    };
    let mut prose = Prose::default();
    prose.text(text, style);
    prose
}

/// Returns the bytes written in 24 hours as a table cell.
pub(super) fn growth_cell<'a>(written: u64, theme: &Theme) -> Cell<'a> {
    match written {
        0 => Cell::text("-", theme.dim),
        bytes => Cell::text(format!("+{}", text::bytes(bytes)), theme.text),
    }
}

/// Returns a share as a table cell.
pub(super) fn share_cell<'a>(part: u64, whole: u64, theme: &Theme) -> Cell<'a> {
    let text = match text::percent(part, whole) {
        Some(0) if part > 0 => "<1%".to_owned(),
        percent => format!("{}%", percent.unwrap_or(0)),
    };
    Cell::text(text, theme.text)
}

/// Returns when a volume will be full.
pub(super) fn projection<'a>(state: &'a State, facts: &VolumesFacts, volume: &Volume) -> Option<&'a Forecast> {
    volumes::text::forecast(state, volume.dirs(&facts.report).next()?)
}

/// Draws the largest topics of a volume, and its history beside them if there is room.
pub(super) fn pictures(volume: &Volume, projection: Option<&Forecast>, theme: &Theme, area: Rect, buf: &mut Buffer) {
    if area.width < SIDE_BY_SIDE || area.height < MIN_CHART_HEIGHT || volume.history.is_none() {
        let mut outlook = Prose::default();
        if let Some(forecast) = projection {
            chart::add_outlook(&mut outlook, forecast, theme);
        }
        return largest(volume, theme, outlook.render(area, buf), buf);
    }
    let halves = Layout::horizontal([Constraint::Fill(1); 2]).spacing(3);
    let [left, right] = halves.areas(area);
    largest(volume, theme, left, buf);
    chart::render(volume, projection, theme, right, buf);
}

/// Returns the rows that the largest topics can fill.
pub(super) fn largest_height(volume: &Volume) -> u16 {
    cells(volume.largest.len() + usize::from(!volume.largest.is_empty()))
}

/// Draws the largest topics as bars of their share of Kafka's files.
pub(super) fn largest(volume: &Volume, theme: &Theme, area: Rect, buf: &mut Buffer) {
    if area.height < 2 || volume.largest.is_empty() {
        return;
    }
    let columns = [
        Column::name("LARGEST"),
        Column::number("ON DISK"),
        Column::flexible("SHARE", 6, 40).optional(1),
        Column::number("").optional(3),
        Column::number("LAST 24 H").optional(2),
    ];
    let total = volume.topics;
    let top = volume.largest.first().map_or(0, |topic| topic.allocated);
    let row = |index: usize| {
        let cells = volume.largest.get(index).map(|topic| {
            vec![
                Cell::text(topic.name.clone(), theme.text),
                Cell::text(text::bytes(topic.allocated), theme.text),
                Cell::drawn(move |width| size_bar(topic.allocated, top, width, theme.bar, theme)),
                share_cell(topic.allocated, total, theme),
                growth_cell(topic.written, theme),
            ]
        });
        Row::new(cells.unwrap_or_default())
    };
    let rows = Rows { columns: &columns, len: volume.largest.len(), cursor: None, row };
    DataTable::default().render(&rows, theme, area, buf);
}

pub(super) fn frame(state: &State, theme: &Theme) -> PaneFrame {
    PaneFrame::of_sizes(PaneId::Volumes, state).border(theme.key)
}

/// Returns the direction in which the table is sorted by `column`, if it is.
pub(super) fn order(sort: VolumeSort, column: VolumeColumn) -> Option<SortOrder> {
    let descends = column.descends() == (sort.direction == Direction::Natural);
    let order = if descends { SortOrder::Descending } else { SortOrder::Ascending };
    (sort.column == column).then_some(order)
}

/// Splits `area` into two frames that share a border. The upper one is `height` rows high.
pub(super) fn split(area: Rect, height: u16) -> [Rect; 2] {
    let height = height.min(area.height);
    let offset = height.saturating_sub(1);
    let lower = Rect { y: area.y + offset, height: area.height - offset, ..area };
    [Rect { height, ..area }, lower]
}
