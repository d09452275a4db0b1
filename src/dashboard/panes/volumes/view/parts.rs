//! Draws what the Volumes pane and its summary share: the usage bar, the largest topics and the usage history. A
//! history shows the whole volume, or only Kafka's bytes if those are too few to be seen (`HistorySubject`).

use ratatui::buffer::Buffer;
use ratatui::layout::{Alignment, Constraint, Layout, Rect};
use ratatui::style::Style;
use ratatui::symbols::Marker;
use ratatui::text::{Line, Span};
use ratatui::widgets::{Axis, Chart, Dataset, GraphType, Widget as _};

use crate::dashboard::action::PaneId;
use crate::dashboard::kit::view::{
    Cell, Column, DataTable, PaneFrame, Prose, TableRow, Theme, cells, pack_into_lines, rows_of, size_bar, sparkline,
    stacked_bar, thin_out_curve,
};
use crate::dashboard::panes::volumes;
use crate::dashboard::panes::volumes::state::usage::{HistorySubject, UsageHistory, UsagePoint, VolumeSums};
use crate::dashboard::state::State;
use crate::plan::volumes::VolumeForecast;
use crate::present::text;
use crate::present::volumes::{NEARLY_FULL, VolumesFacts, WARNING_PERCENT, bytes_or_unknown, outlook_text};

/// From this width on, the chart stands beside the largest topics.
const SIDE_BY_SIDE_WIDTH: u16 = 72;
/// The smallest height of a chart with its caption and axis.
pub(super) const MIN_CHART_HEIGHT: u16 = 6;
/// A part that is usually tiny is named from 1/N of the volume on.
const MIN_PART_DIVISOR: u64 = 50;
/// Preallocated blocks are a part of their own from 1/N of the volume on.
const MIN_PREALLOCATED_DIVISOR: u64 = 1000;
const LEGEND_GAP: &str = "   ";

/// A volume whose usage moves by less than one part in this many of its size is steady.
const STEADY_DIVISOR: u64 = 1000;
const MAX_SPARKLINE_WIDTH: u16 = 40;
const MIN_SPARKLINE_WIDTH: u16 = 6;
/// The unit of the value axis: a hundredth of a percent.
const FULL_SCALE: u32 = 10_000;

struct BarPart {
    name: &'static str,
    bytes: Option<u64>,
    glyph: char,
    style: Style,
}

/// Splits the used space of a volume into the parts of its bar. Bytes written since the last count are "uncounted".
fn bar_parts(volume: &VolumeSums, theme: &Theme) -> Vec<BarPart> {
    let space = volume.space;
    let part = |name, bytes, glyph, style| BarPart { name, bytes, glyph, style };
    // Much was deleted since the files were counted, and only the next count shows from which part.
    if volume.has_shrunk {
        return vec![part("uncounted", space.map(|space| space.used()), '▒', theme.dim)];
    }
    let counted = volume.kafka_bytes().saturating_add(volume.other_files.unwrap_or(0));
    let uncounted = space.map(|space| space.used().saturating_sub(counted));
    let is_large = |bytes: u64| space.is_some_and(|space| bytes > space.total / MIN_PART_DIVISOR);
    let shows_preallocated = space.is_some_and(|space| volume.preallocated > space.total / MIN_PREALLOCATED_DIVISOR);
    let preallocated = if shows_preallocated { volume.preallocated } else { 0 };
    let topics = volume.non_stale.saturating_sub(volume.system).saturating_sub(preallocated);
    let shows_uncounted = volume.other_files.is_none() || uncounted.is_some_and(is_large);
    let parts = [
        Some(part("topics", Some(topics), '█', used_style(volume, theme))),
        is_large(volume.system).then(|| part("system", Some(volume.system), '█', theme.dim)),
        Some(part("preallocated", Some(preallocated), '▄', theme.dim)),
        Some(part("stale Kafka files", Some(volume.stale), '▓', theme.warn)),
        volume.other_files.map(|bytes| part("other files", Some(bytes), '▒', theme.busy)),
        shows_uncounted.then(|| part("uncounted", uncounted, '▒', theme.dim)),
    ];
    parts.into_iter().flatten().collect()
}

pub(super) fn usage_bar(volume: &VolumeSums, width: u16, theme: &Theme) -> Vec<Span<'static>> {
    let Some(space) = volume.space else {
        let width = usize::from(width);
        return vec![Span::styled(format!("{:<width$}", "size unknown"), theme.warn)];
    };
    let used = bar_parts(volume, theme).into_iter().map(|part| (part.bytes.unwrap_or(0), part.glyph, part.style));
    let parts: Vec<_> = used.chain([(space.free, '░', theme.bar_rest)]).collect();
    stacked_bar(&parts, width)
}

/// Returns the legend of a bar. Names are cut to their first word if that makes it fit into one line.
pub(super) fn usage_legend(volume: &VolumeSums, shows_sizes: bool, width: u16, theme: &Theme) -> Vec<Line<'static>> {
    let lines = |name: fn(&'static str) -> &'static str| {
        let entry = |part: BarPart| {
            let glyph = Span::styled(part.glyph.to_string(), part.style);
            let mut entry = Line::from(vec![glyph, Span::raw(format!(" {}", name(part.name)))]);
            entry.extend(shows_sizes.then(|| Span::styled(format!(" {}", bytes_or_unknown(part.bytes)), theme.title)));
            entry
        };
        pack_into_lines(
            bar_parts(volume, theme).into_iter().filter(|part| part.bytes != Some(0)).map(entry),
            LEGEND_GAP,
            width,
        )
    };
    let full = lines(|name| name);
    let short = lines(|name| name.split(' ').next().unwrap_or(name));
    if short.len() < full.len() { short } else { full }
}

pub(crate) fn usage_style(percent: u64, theme: &Theme) -> Style {
    match percent {
        NEARLY_FULL.. => theme.danger,
        WARNING_PERCENT.. => theme.warn.patch(theme.title),
        _ => theme.title,
    }
}

pub(super) fn headline(state: &State, theme: &Theme) -> Option<Span<'static>> {
    let (urgency, text) = volumes::text::headline(state)?;
    Some(Span::styled(text, theme.urgency(urgency)))
}

pub(super) fn empty_text(state: &State, theme: &Theme) -> Prose {
    let view = &state.view.volumes;
    let error = view.walk_error.as_ref().or(state.world_on_screen().list_error.as_ref());
    let (text, style) = match error {
        _ if view.is_walking => ("Measuring the volumes.".to_owned(), theme.busy),
        Some(cause) => (format!("Cannot read the volumes: {cause}"), theme.warn),
        None if state.world_on_screen().volumes.is_some() => ("This broker has no log dirs.".to_owned(), theme.warn),
        None if state.world_on_screen().broker.is_none() => {
            ("The volumes appear when a broker is open.".to_owned(), theme.text)
        }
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

pub(super) fn volume_forecast<'a>(
    state: &'a State,
    facts: &VolumesFacts,
    volume: &VolumeSums,
) -> Option<&'a VolumeForecast> {
    volumes::text::active_forecast(state, volume.dirs(&facts.report).next()?)
}

/// Draws the largest topics of a volume, and its history beside them if there is room.
pub(super) fn render_topics_and_history(
    volume: &VolumeSums,
    forecast: Option<&VolumeForecast>,
    theme: &Theme,
    area: Rect,
    buf: &mut Buffer,
) {
    let fits_chart = area.width >= SIDE_BY_SIDE_WIDTH && area.height >= MIN_CHART_HEIGHT;
    if fits_chart && let Some(history) = &volume.history {
        let [left, right] = Layout::horizontal([Constraint::Fill(1); 2]).spacing(3).areas(area);
        render_largest_topics(volume, theme, left, buf);
        return render_history(volume, history, forecast, theme, right, buf);
    }
    let mut outlook = Prose::default();
    if let Some(forecast) = forecast {
        add_outlook(&mut outlook, forecast, theme);
    }
    render_largest_topics(volume, theme, outlook.render(area, buf), buf);
}

pub(super) fn largest_topics_height(volume: &VolumeSums) -> u16 {
    cells(volume.largest_topics.len() + usize::from(!volume.largest_topics.is_empty()))
}

/// Draws the largest topics as bars of their share of Kafka's files.
pub(super) fn render_largest_topics(volume: &VolumeSums, theme: &Theme, area: Rect, buf: &mut Buffer) {
    if area.height < 2 || volume.largest_topics.is_empty() {
        return;
    }
    let columns = [
        Column::name("LARGEST"),
        Column::number("ON DISK"),
        Column::flexible("SHARE", 6, 40).optional(1),
        Column::number("").optional(3),
        Column::number("LAST 24 H").optional(2),
    ];
    let total = volume.non_stale;
    let largest_bytes = volume.largest_topics.first().map_or(0, |topic| topic.allocated);
    let rows = rows_of(&columns, &volume.largest_topics, None, |topic| {
        TableRow::new(vec![
            Cell::text(topic.name.clone(), theme.text),
            Cell::text(text::bytes(topic.allocated), theme.text),
            Cell::by_width(move |width| size_bar(topic.allocated, largest_bytes, width, theme.bar, theme)),
            share_cell(topic.allocated, total, theme),
            growth_cell(topic.written_last_day, theme),
        ])
    });
    DataTable::default().render(&rows, theme, area, buf);
}

pub(super) fn pane_frame(state: &State, theme: &Theme) -> PaneFrame {
    PaneFrame::of_pane_with_age(PaneId::Volumes, state).border(theme.key)
}

/// Returns the bytes that count as 100%. The space that is reserved for root is left out, as in `df`.
fn capacity(volume: &VolumeSums) -> u64 {
    volume.space.map_or(0, |space| space.used().saturating_add(space.free))
}

/// Returns a sparkline with the change that it shows, in one line of `width` cells.
pub(super) fn trend_spans(volume: &VolumeSums, width: u16, theme: &Theme) -> Option<Vec<Span<'static>>> {
    let history = volume.history.as_ref()?;
    let (lowest, highest) = history.min_and_max();
    let is_steady = match history.subject {
        HistorySubject::Volume => highest - lowest <= capacity(volume) / STEADY_DIVISOR,
        HistorySubject::Kafka => highest == lowest,
    };
    let span = volumes::text::duration_label(history.span_seconds);
    let growth = volumes::text::signed_bytes(history.change());
    let change = if is_steady { format!("steady for {span}") } else { format!("{growth} in {span}") };
    let subject = if history.subject == HistorySubject::Kafka { "topics " } else { "" };
    let source = if history.estimated_points() > 0 { " (estimated)" } else { "" };
    let label = format!("  {subject}{change}{source}");
    let length = width.checked_sub(cells(label.len()))?.min(MAX_SPARKLINE_WIDTH);
    let heights = if is_steady { vec![0; length.into()] } else { history.heights_above_min(length) };
    let line = Span::styled(sparkline(&heights, length), used_style(volume, theme));
    (length >= MIN_SPARKLINE_WIDTH).then(|| vec![line, Span::raw(label)])
}

/// Draws the history under a caption that names its source. Only measured usage is a solid line, and an estimate is
/// dotted. The forecast continues it, on a time scale of its own.
fn render_history(
    volume: &VolumeSums,
    history: &UsageHistory,
    forecast: Option<&VolumeForecast>,
    theme: &Theme,
    area: Rect,
    buf: &mut Buffer,
) {
    let area = history_caption(history, forecast, theme).render(area, buf);
    let forecast = if history.subject == HistorySubject::Volume { forecast } else { None };
    let whole = match history.subject {
        HistorySubject::Volume => capacity(volume),
        HistorySubject::Kafka => history.min_and_max().1,
    };
    // On the time axis, -1 is the oldest point, 0 is now, and 1 is the end of the forecast.
    let intervals = u32::try_from(history.points.len().saturating_sub(1)).unwrap_or(1).max(1);
    let past_point = |(index, point): (u32, &UsagePoint)| {
        (f64::from(index) / f64::from(intervals) - 1.0, f64::from(axis_value(point.bytes, whole)))
    };
    let past: Vec<(f64, f64)> = (0..).zip(&history.points).map(past_point).collect();
    let future_seconds = forecast.map(|forecast| {
        let is_steady = matches!(forecast.outlook.level(), Some((_, 0)));
        if is_steady { history.span_seconds } else { volumes::text::future_span_seconds(forecast) }
    });
    let usage = forecast.zip(future_seconds).map_or_default(|(forecast, seconds)| forecast.usage(seconds, area.width));
    let future_point = |(column, &bytes): (u32, &u64)| {
        (f64::from(column) / f64::from(area.width), f64::from(axis_value(bytes, whole)))
    };
    let future: Vec<(f64, f64)> = (1..).zip(&usage).map(future_point).collect();

    let future_style = forecast.map_or(theme.text, |forecast| theme.urgency(volumes::text::outlook_urgency(forecast)));
    let line = |data, marker, style: Style| {
        let dataset = Dataset::default().graph_type(GraphType::Line);
        dataset.data(data).marker(marker).style(style)
    };
    let mut datasets = vec![line(future.as_slice(), Marker::Dot, future_style)];
    let mut rest = past.as_slice();
    for run in history.points.chunk_by(|a, b| a.is_measured == b.is_measured) {
        let Some((run_points, later)) = rest.split_at_checked(run.len()) else { break };
        datasets.push(if run.iter().all(|point| point.is_measured) {
            line(run_points, Marker::Block, used_style(volume, theme))
        } else {
            // The dots lead up to the next measured point.
            line(rest.get(..=run.len()).unwrap_or(run_points), Marker::Dot, theme.dim)
        });
        rest = later;
    }

    let mut time_labels =
        vec![format!("{} ago", volumes::text::duration_label(history.span_seconds)), "now".to_owned()];
    time_labels.extend(future_seconds.map(|seconds| format!("+{}", volumes::text::duration_label(seconds))));
    let time_end = if forecast.is_some() { 1.0 } else { 0.0 };
    let (value_bounds, value_labels) = value_axis(history, whole, &usage);
    let axis = |bounds, labels: Vec<String>| {
        let labels = labels.into_iter().map(|label| Line::styled(label, Style::reset()));
        Axis::default().style(theme.border).bounds(bounds).labels(labels)
    };
    Chart::new(datasets)
        .x_axis(axis([-1.0, time_end], time_labels))
        .y_axis(axis(value_bounds, value_labels).labels_alignment(Alignment::Right))
        .render(area, buf);
    thin_out_curve(area, buf);
}

fn history_caption(history: &UsageHistory, forecast: Option<&VolumeForecast>, theme: &Theme) -> Prose {
    let title = match history.subject {
        HistorySubject::Volume => "USED",
        HistorySubject::Kafka => "TOPICS",
    };
    let source = match history.estimated_points() {
        0 => "measured",
        count if count + 1 >= history.points.len() => "estimated",
        _ => "partly estimated",
    };
    let mut prose = Prose::default();
    prose.line(vec![Span::styled(title, theme.heading()), Span::raw(format!("  {source}"))]);
    if let Some(forecast) = forecast {
        add_outlook(&mut prose, forecast, theme);
    }
    prose
}

fn axis_value(part: u64, whole: u64) -> u32 {
    u32::try_from(text::scaled(part, whole, FULL_SCALE as usize)).unwrap_or(FULL_SCALE)
}

fn add_outlook(prose: &mut Prose, forecast: &VolumeForecast, theme: &Theme) {
    prose.text(format!("• {}", outlook_text(forecast)), theme.urgency(volumes::text::outlook_urgency(forecast)));
}

/// Returns the bounds and labels of the value axis. A volume's axis is in steps of 5%, so that noise stays flat.
/// With a forecast, it ends at the capacity.
fn value_axis(history: &UsageHistory, whole: u64, projected: &[u64]) -> ([f64; 2], Vec<String>) {
    const STEP: u32 = FULL_SCALE / 20;
    let (lowest, highest) = history.min_and_max();
    if history.subject == HistorySubject::Kafka {
        let bottom = if lowest < highest { lowest } else { 0 };
        let bounds = [axis_value(bottom, whole), FULL_SCALE].map(f64::from);
        return (bounds, vec![text::bytes(bottom), text::bytes(whole)]);
    }
    let lowest = projected.iter().copied().fold(lowest, u64::min);
    let top = if projected.is_empty() { axis_value(highest, whole) } else { FULL_SCALE };
    let top = top.next_multiple_of(STEP).max(STEP);
    let bottom = (axis_value(lowest, whole) / STEP * STEP).min(top - STEP);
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
