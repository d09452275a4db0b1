//! The usage history of a volume, as a chart and as a sparkline.

use ratatui::buffer::Buffer;
use ratatui::layout::{Alignment, Rect};
use ratatui::style::Style;
use ratatui::symbols::Marker;
use ratatui::text::{Line, Span};
use ratatui::widgets::{Axis, Chart, Dataset, GraphType, Widget as _};

use crate::dashboard::kit::view::{Prose, Theme, cells, sparkline, thin_line};
use crate::dashboard::panes::volumes;
use crate::dashboard::panes::volumes::state::history::{History, Measure, Point};
use crate::dashboard::panes::volumes::state::model::Volume;
use crate::plan::volumes::Forecast;
use crate::present::pressure::outlook_text;
use crate::present::text;
use crate::present::volumes::NEARLY_FULL;

/// A volume whose usage moves by less than one part in this many of its size is steady.
const STEADY_SHARE: u64 = 1000;
const MAX_SPARKLINE_WIDTH: u16 = 40;
const MIN_SPARKLINE_WIDTH: u16 = 6;
/// The unit of the value axis: a hundredth of a percent.
const FULL_SCALE: u32 = 10_000;

/// Returns the bytes that count as 100%. The space that is reserved for root is left out, as in `df`.
fn capacity(volume: &Volume) -> u64 {
    volume.space.map_or(0, |space| space.used().saturating_add(space.free))
}

/// Returns a sparkline with the change that it shows, in one line of `width` cells.
pub(super) fn trend(volume: &Volume, width: u16, theme: &Theme) -> Option<Vec<Span<'static>>> {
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
pub(super) fn render(volume: &Volume, projection: Option<&Forecast>, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let Some(history) = &volume.history else {
        return;
    };
    let area = caption(history, projection, theme).render(area, buf);
    let projection = if history.measure == Measure::Volume { projection } else { None };
    let whole = match history.measure {
        Measure::Volume => capacity(volume),
        Measure::Kafka => history.range().1,
    };
    let steps = u32::try_from(history.points.len().saturating_sub(1)).unwrap_or(1).max(1);
    let place = |(step, point): (u32, &Point)| {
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

fn caption(history: &History, projection: Option<&Forecast>, theme: &Theme) -> Prose {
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

pub(super) fn add_outlook(prose: &mut Prose, forecast: &Forecast, theme: &Theme) {
    prose.text(format!("• {}", outlook_text(forecast)), theme.urgency(volumes::text::outlook_urgency(forecast)));
}

/// Returns the bounds and labels of the value axis. A volume's axis is in steps of 5%, so that noise stays flat.
/// With a projection, it ends at the capacity.
fn value_axis(history: &History, whole: u64, projected: &[u64]) -> ([f64; 2], Vec<String>) {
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
pub(super) fn used_style(volume: &Volume, theme: &Theme) -> Style {
    match volume.space {
        Some(space) if space.used_percent() >= NEARLY_FULL => theme.danger,
        _ => theme.bar,
    }
}
