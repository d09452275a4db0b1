//! The lag over time, as a chart or as a sparkline.

use ratatui::buffer::Buffer;
use ratatui::layout::{Alignment, Rect};
use ratatui::style::Style;
use ratatui::symbols::Marker;
use ratatui::text::{Line, Span};
use ratatui::widgets::{Axis, Chart, Dataset, GraphType, Widget as _};

use crate::dashboard::kit::view::{Prose, Theme, canvas, sparkline, thin_line};
use crate::dashboard::panes::replicas::state::history::Points;
use crate::present::text::{count, duration};

/// The lines that a chart needs, its title and its time axis included.
pub(super) const MIN_HEIGHT: u16 = 5;
/// The time axis covers at least this many seconds.
const MIN_SECONDS: u64 = 30;

/// Returns a sparkline of the newest points, on a scale from zero to at least `peak`.
pub(super) fn trend(points: &Points, peak: u64, width: u16) -> String {
    let shown = points.iter().skip(points.len().saturating_sub(width.into()));
    // The peak takes part as one more value, whose glyph is dropped.
    let values: Vec<u64> = shown.map(|(_, lag)| *lag).chain([peak]).collect();
    let mut line = sparkline(&values, width.saturating_add(1));
    line.pop();
    line.trim_start().to_owned()
}

#[expect(clippy::cast_precision_loss, reason = "a position on a chart")]
fn coordinate(value: u64) -> f64 {
    value as f64
}

/// Checks whether there is any lag to draw.
pub(super) fn has_lag(points: &Points) -> bool {
    points.iter().any(|(_, lag)| *lag > 0)
}

/// Draws the lag in records of `subject`. An area too low for a chart gets a sparkline.
pub(super) fn render(subject: &str, points: &Points, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let (Some((first, _)), Some((last, newest))) = (points.first(), points.last()) else {
        let text = format!("No chart: the lag of {subject} is unknown.");
        Prose::default().text(text, theme.text).render(area, buf);
        return;
    };
    if !has_lag(points) {
        return;
    }
    let style: Style = if *newest > 0 { theme.warn } else { theme.good };
    if area.height < MIN_HEIGHT {
        let label = "Lag trend  ";
        let line = trend(points, 0, area.width.saturating_sub(11));
        let line = Span::styled(line, style);
        Line::from(vec![Span::raw(label), line]).render(area, buf);
        return;
    }
    let title = Span::styled(format!("Lag of {subject} in records"), theme.title);
    title.render(area, buf);
    let area = Rect::new(area.x, area.y + 1, area.width, area.height - 1);
    let span_ms = last.0.abs_diff(first.0);
    let seconds = span_ms.div_ceil(1000).next_multiple_of(MIN_SECONDS);
    let seconds = seconds.max(MIN_SECONDS);
    let top = round_up(points.iter().map(|(_, lag)| *lag).max().unwrap_or(0));
    let position = |(at, lag): &(crate::terms::Timestamp, u64)| (-coordinate(last.0.abs_diff(at.0)), coordinate(*lag));
    let data: Vec<(f64, f64)> = points.iter().map(position).collect();
    let line = Dataset::default().marker(Marker::Block).graph_type(GraphType::Line).style(style).data(&data);
    let label = |text: String| Span::styled(text, Style::reset().patch(theme.text));
    let x_axis = Axis::default()
        .style(theme.border)
        .bounds([-coordinate(seconds.saturating_mul(1000)), 0.0])
        .labels_alignment(Alignment::Right)
        .labels([label(String::new()), label(String::new())]);
    let y_axis = Axis::default()
        .style(theme.border)
        .bounds([0.0, coordinate(top)])
        .labels_alignment(Alignment::Right)
        .labels([label("0".to_owned()), label(count(top))]);
    let chart = Chart::new(vec![line]).x_axis(x_axis).y_axis(y_axis);
    chart.render(area, buf);
    thin_line(area, buf);
    let indent = canvas::width(&count(top)).min(area.width);
    let axis = Rect::new(area.x + indent, area.bottom() - 1, area.width - indent, 1);
    render_time_axis(seconds, theme, axis, buf);
}

/// Draws the ends of the time axis.
fn render_time_axis(seconds: u64, theme: &Theme, area: Rect, buf: &mut Buffer) {
    Span::styled(format!("{} ago", duration(seconds)), theme.text).render(area, buf);
    let newest = Span::styled("now", theme.text);
    newest.into_right_aligned_line().render(area, buf);
}

/// Rounds up to a multiple of half a power of ten, so that the scale does not change with every sample.
fn round_up(value: u64) -> u64 {
    let unit = 10_u64.pow(value.max(1).ilog10()).div_ceil(2);
    value.max(1).div_ceil(unit).saturating_mul(unit)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::terms::Timestamp;

    #[test]
    fn a_small_lag_stays_low_on_the_shared_scale() {
        let points = vec![(Timestamp(0), 0), (Timestamp(1), 10)];
        assert_eq!(trend(&points, 0, 3), "▁█");
        assert_eq!(trend(&points, 1000, 3), "▁▂");
        assert_eq!(trend(&points, 1000, 0), "");
    }
}
