//! The components that the Volumes pane and its summary share, including the usage history as a chart and as a
//! sparkline.

use ratatui::buffer::Buffer;
use ratatui::layout::{Alignment, Constraint, Layout, Rect};
use ratatui::style::Style;
use ratatui::symbols::Marker;
use ratatui::text::{Line, Span};
use ratatui::widgets::{Axis, Chart, Dataset, GraphType, Widget as _};

use crate::dashboard::action::PaneId;
use crate::dashboard::kit::view::{
    Cell, Column, DataTable, PaneFrame, Prose, TableRow, Theme, cells, flow, rows_of, size_bar, sparkline, stacked_bar,
    thin_line,
};
use crate::dashboard::panes::volumes;
use crate::dashboard::panes::volumes::state::usage::{Measure, UsageHistory, UsagePoint, VolumeSums};
use crate::dashboard::state::State;
use crate::plan::volumes::VolumeForecast;
use crate::present::text;
use crate::present::volumes::{FILLING_UP, NEARLY_FULL, VolumesFacts, known, outlook_text};

/// From this width on, the chart stands beside the largest topics.
pub(super) const SIDE_BY_SIDE: u16 = 72;
/// The smallest height of a chart with its caption and axis.
pub(super) const MIN_CHART_HEIGHT: u16 = 6;
/// A part that is usually tiny is named from 1/N of the volume on.
const NAMED_SHARE: u64 = 50;
/// Preallocated blocks are a part of their own from 1/N of the volume on.
const PREALLOCATED_SHARE: u64 = 1000;
const LEGEND_GAP: &str = "   ";

/// A volume whose usage moves by less than one part in this many of its size is steady.
const STEADY_SHARE: u64 = 1000;
const MAX_SPARKLINE_WIDTH: u16 = 40;
const MIN_SPARKLINE_WIDTH: u16 = 6;
/// The unit of the value axis: a hundredth of a percent.
const FULL_SCALE: u32 = 10_000;

struct Part {
    name: &'static str,
    bytes: Option<u64>,
    glyph: char,
    style: Style,
}

/// Splits the used space of a volume into the parts of its bar. Bytes written since the last count are "uncounted".
fn parts(volume: &VolumeSums, theme: &Theme) -> Vec<Part> {
    let space = volume.space;
    let part = |name, bytes, glyph, style| Part { name, bytes, glyph, style };
    if volume.has_shrunk {
        return vec![part("uncounted", space.map(|space| space.used()), '▒', theme.dim)];
    }
    let counted = volume.kafka().saturating_add(volume.other.unwrap_or(0));
    let uncounted = space.map(|space| space.used().saturating_sub(counted));
    let is_large = |bytes: u64| space.is_some_and(|space| bytes > space.total / NAMED_SHARE);
    let is_notable = space.is_some_and(|space| volume.preallocated > space.total / PREALLOCATED_SHARE);
    let preallocated = if is_notable { volume.preallocated } else { 0 };
    let topics = volume.topics.saturating_sub(volume.system).saturating_sub(preallocated);
    let shows_uncounted = volume.other.is_none() || uncounted.is_some_and(is_large);
    let parts = [
        Some(part("topics", Some(topics), '█', used_style(volume, theme))),
        is_large(volume.system).then(|| part("system", Some(volume.system), '█', theme.dim)),
        Some(part("preallocated", Some(preallocated), '▄', theme.dim)),
        Some(part("stale Kafka files", Some(volume.stale), '▓', theme.warn)),
        volume.other.map(|bytes| part("other files", Some(bytes), '▒', theme.busy)),
        shows_uncounted.then(|| part("uncounted", uncounted, '▒', theme.dim)),
    ];
    parts.into_iter().flatten().collect()
}

pub(super) fn bar(volume: &VolumeSums, width: u16, theme: &Theme) -> Vec<Span<'static>> {
    let Some(space) = volume.space else {
        let width = usize::from(width);
        return vec![Span::styled(format!("{:<width$}", "size unknown"), theme.warn)];
    };
    let used = parts(volume, theme).into_iter().map(|part| (part.bytes.unwrap_or(0), part.glyph, part.style));
    let parts: Vec<_> = used.chain([(space.free, '░', theme.bar_rest)]).collect();
    stacked_bar(&parts, width)
}

/// Returns the legend of a bar. Names are cut to their first word if that makes it fit into one line.
pub(super) fn legend(volume: &VolumeSums, has_sizes: bool, width: u16, theme: &Theme) -> Vec<Line<'static>> {
    let lines = |name: fn(&'static str) -> &'static str| {
        let entry = |part: Part| {
            let glyph = Span::styled(part.glyph.to_string(), part.style);
            let mut entry = Line::from(vec![glyph, Span::raw(format!(" {}", name(part.name)))]);
            entry.extend(has_sizes.then(|| Span::styled(format!(" {}", known(part.bytes)), theme.title)));
            entry
        };
        flow(parts(volume, theme).into_iter().filter(|part| part.bytes != Some(0)).map(entry), LEGEND_GAP, width)
    };
    let full = lines(|name| name);
    let short = lines(|name| name.split(' ').next().unwrap_or(name));
    if short.len() < full.len() { short } else { full }
}

pub(crate) fn usage_style(percent: u64, theme: &Theme) -> Style {
    match percent {
        NEARLY_FULL.. => theme.danger,
        FILLING_UP.. => theme.warn.patch(theme.title),
        _ => theme.title,
    }
}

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

pub(super) fn share_cell<'a>(part: u64, whole: u64, theme: &Theme) -> Cell<'a> {
    let text = match text::percent(part, whole) {
        Some(0) if part > 0 => "<1%".to_owned(),
        percent => format!("{}%", percent.unwrap_or(0)),
    };
    Cell::text(text, theme.text)
}

/// Returns when a volume will be full.
pub(super) fn projection<'a>(
    state: &'a State,
    facts: &VolumesFacts,
    volume: &VolumeSums,
) -> Option<&'a VolumeForecast> {
    volumes::text::forecast(state, volume.dirs(&facts.report).next()?)
}

/// Draws the largest topics of a volume, and its history beside them if there is room.
pub(super) fn pictures(
    volume: &VolumeSums,
    projection: Option<&VolumeForecast>,
    theme: &Theme,
    area: Rect,
    buf: &mut Buffer,
) {
    let fits_chart = area.width >= SIDE_BY_SIDE && area.height >= MIN_CHART_HEIGHT;
    if fits_chart && let Some(history) = &volume.history {
        let [left, right] = Layout::horizontal([Constraint::Fill(1); 2]).spacing(3).areas(area);
        largest(volume, theme, left, buf);
        return render_history(volume, history, projection, theme, right, buf);
    }
    let mut outlook = Prose::default();
    if let Some(forecast) = projection {
        add_outlook(&mut outlook, forecast, theme);
    }
    largest(volume, theme, outlook.render(area, buf), buf);
}

/// Returns the rows that the largest topics can fill.
pub(super) fn largest_height(volume: &VolumeSums) -> u16 {
    cells(volume.largest.len() + usize::from(!volume.largest.is_empty()))
}

/// Draws the largest topics as bars of their share of Kafka's files.
pub(super) fn largest(volume: &VolumeSums, theme: &Theme, area: Rect, buf: &mut Buffer) {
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
    let rows = rows_of(&columns, &volume.largest, None, |topic| {
        TableRow::new(vec![
            Cell::text(topic.name.clone(), theme.text),
            Cell::text(text::bytes(topic.allocated), theme.text),
            Cell::drawn(move |width| size_bar(topic.allocated, top, width, theme.bar, theme)),
            share_cell(topic.allocated, total, theme),
            growth_cell(topic.written, theme),
        ])
    });
    DataTable::default().render(&rows, theme, area, buf);
}

pub(super) fn frame(state: &State, theme: &Theme) -> PaneFrame {
    PaneFrame::of_sizes(PaneId::Volumes, state).border(theme.key)
}

/// Returns the bytes that count as 100%. The space that is reserved for root is left out, as in `df`.
fn capacity(volume: &VolumeSums) -> u64 {
    volume.space.map_or(0, |space| space.used().saturating_add(space.free))
}

/// Returns a sparkline with the change that it shows, in one line of `width` cells.
pub(super) fn trend(volume: &VolumeSums, width: u16, theme: &Theme) -> Option<Vec<Span<'static>>> {
    let history = volume.history.as_ref()?;
    let (lowest, highest) = history.range();
    let is_steady = match history.measure {
        Measure::Volume => highest - lowest <= capacity(volume) / STEADY_SHARE,
        Measure::Kafka => highest == lowest,
    };
    let span = volumes::text::span(history.span_seconds);
    let change = match volumes::text::signed_bytes(history.change()) {
        _ if is_steady => format!("steady for {span}"),
        change => format!("{change} in {span}"),
    };
    let subject = if history.measure == Measure::Kafka { "topics " } else { "" };
    let source = if history.estimated() > 0 { " (estimated)" } else { "" };
    let label = format!("  {subject}{change}{source}");
    let length = width.checked_sub(cells(label.len()))?.min(MAX_SPARKLINE_WIDTH);
    let heights = if is_steady { vec![0; length.into()] } else { history.heights(length) };
    let line = Span::styled(sparkline(&heights, length), used_style(volume, theme));
    (length >= MIN_SPARKLINE_WIDTH).then(|| vec![line, Span::raw(label)])
}

/// Draws the history under a caption that names its source. Only measured usage is a solid line, and an estimate is
/// dotted. The projection continues it, on a time scale of its own.
fn render_history(
    volume: &VolumeSums,
    history: &UsageHistory,
    projection: Option<&VolumeForecast>,
    theme: &Theme,
    area: Rect,
    buf: &mut Buffer,
) {
    let area = history_caption(history, projection, theme).render(area, buf);
    let projection = if history.measure == Measure::Volume { projection } else { None };
    let whole = match history.measure {
        Measure::Volume => capacity(volume),
        Measure::Kafka => history.range().1,
    };
    let steps = u32::try_from(history.points.len().saturating_sub(1)).unwrap_or(1).max(1);
    let place = |(step, point): (u32, &UsagePoint)| {
        (f64::from(step) / f64::from(steps) - 1.0, f64::from(scaled(point.bytes, whole)))
    };
    let points: Vec<(f64, f64)> = (0..).zip(&history.points).map(place).collect();
    let ahead = projection.map(|forecast| match forecast.outlook.level() {
        Some((_, 0)) => history.span_seconds,
        _ => volumes::text::future_span(forecast),
    });
    let usage = projection.zip(ahead).map_or_default(|(forecast, seconds)| forecast.usage(seconds, area.width));
    let (bounds, labels) = value_axis(history, whole, &usage);
    let future_point =
        |(step, &bytes): (u32, &u64)| (f64::from(step) / f64::from(area.width), f64::from(scaled(bytes, whole)));
    let future: Vec<(f64, f64)> = (1..).zip(&usage).map(future_point).collect();
    let style = projection.map_or(theme.text, |forecast| theme.urgency(volumes::text::outlook_urgency(forecast)));
    let line = |data, marker, style: Style| {
        let dataset = Dataset::default().graph_type(GraphType::Line);
        dataset.data(data).marker(marker).style(style)
    };
    let mut datasets = vec![line(future.as_slice(), Marker::Dot, style)];
    let mut rest = points.as_slice();
    for run in history.points.chunk_by(|a, b| a.is_measured == b.is_measured) {
        let Some((own, later)) = rest.split_at_checked(run.len()) else { break };
        datasets.push(if run.iter().all(|point| point.is_measured) {
            line(own, Marker::Block, used_style(volume, theme))
        } else {
            // The dots lead up to the next measured point.
            line(rest.get(..=run.len()).unwrap_or(own), Marker::Dot, theme.dim)
        });
        rest = later;
    }
    let span = volumes::text::span(history.span_seconds);
    let mut times = vec![format!("{span} ago"), "now".to_owned()];
    times.extend(ahead.map(|seconds| format!("+{}", volumes::text::span(seconds))));
    let end = if projection.is_some() { 1.0 } else { 0.0 };
    let axis = |bounds, labels: Vec<String>| {
        let labels = labels.into_iter().map(|label| Line::styled(label, Style::reset()));
        Axis::default().style(theme.border).bounds(bounds).labels(labels)
    };
    Chart::new(datasets)
        .x_axis(axis([-1.0, end], times))
        .y_axis(axis(bounds, labels).labels_alignment(Alignment::Right))
        .render(area, buf);
    thin_line(area, buf);
}

fn history_caption(history: &UsageHistory, projection: Option<&VolumeForecast>, theme: &Theme) -> Prose {
    let title = match history.measure {
        Measure::Volume => "USED",
        Measure::Kafka => "TOPICS",
    };
    let source = match history.estimated() {
        0 => "measured",
        count if count + 1 >= history.points.len() => "estimated",
        _ => "partly estimated",
    };
    let mut prose = Prose::default();
    prose.line(vec![Span::styled(title, theme.heading()), Span::raw(format!("  {source}"))]);
    if let Some(projection) = projection {
        add_outlook(&mut prose, projection, theme);
    }
    prose
}

/// Returns `part` of `whole` in units of the value axis.
fn scaled(part: u64, whole: u64) -> u32 {
    let scaled = u128::from(part.min(whole)) * u128::from(FULL_SCALE) / u128::from(whole.max(1));
    u32::try_from(scaled).unwrap_or(FULL_SCALE)
}

fn add_outlook(prose: &mut Prose, forecast: &VolumeForecast, theme: &Theme) {
    prose.text(format!("• {}", outlook_text(forecast)), theme.urgency(volumes::text::outlook_urgency(forecast)));
}

/// Returns the bounds and labels of the value axis. A volume's axis is in steps of 5%, so that noise stays flat.
/// With a projection, it ends at the capacity.
fn value_axis(history: &UsageHistory, whole: u64, projected: &[u64]) -> ([f64; 2], Vec<String>) {
    const STEP: u32 = FULL_SCALE / 20;
    let (lowest, highest) = history.range();
    if history.measure == Measure::Kafka {
        let bottom = if lowest < highest { lowest } else { 0 };
        let bounds = [scaled(bottom, whole), FULL_SCALE].map(f64::from);
        return (bounds, vec![text::bytes(bottom), text::bytes(whole)]);
    }
    let lowest = projected.iter().copied().fold(lowest, u64::min);
    let top = if projected.is_empty() { scaled(highest, whole) } else { FULL_SCALE };
    let top = top.next_multiple_of(STEP).max(STEP);
    let bottom = (scaled(lowest, whole) / STEP * STEP).min(top - STEP);
    let labels = [bottom, top].map(|value| format!("{}%", value / 100));
    ([bottom, top].map(f64::from), labels.into())
}

/// Returns the colour of a volume's usage, in its bar and in its history.
fn used_style(volume: &VolumeSums, theme: &Theme) -> Style {
    match volume.space {
        Some(space) if space.used_percent() >= NEARLY_FULL => theme.danger,
        _ => theme.bar,
    }
}
