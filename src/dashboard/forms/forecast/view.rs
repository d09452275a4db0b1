//! Draws the future of a volume in a form: one line as it is, and one after the form's change.
//!
//! ```text
//!   data1 now     ▆▆▇▇██            full in 5 h
//!   afterwards    ▅▅▅▆▆▆▆▆▆▆▆▆▆▆▆▆  levels off at 78% in 2 d
//! ```

use ratatui::buffer::Buffer;
use ratatui::layout::{Alignment, Rect};
use ratatui::style::Style;
use ratatui::symbols::Marker;
use ratatui::text::{Line, Span};
use ratatui::widgets::{Axis, Chart, Dataset, Widget as _};

use super::state::VolumePreview;
use crate::dashboard::kit::view::names::cut_middle;
use crate::dashboard::kit::view::{Prose, Theme, sparkline, thin_line};
use crate::dashboard::panes::volumes::text::{future_span, outlook_urgency, span};
use crate::plan::volumes::Forecast;
use crate::present::pressure::outlook_text;

/// From this height of the screen on, the two lines share a chart.
const CHART_FROM: u16 = 38;
const CHART: Rect = Rect { x: 0, y: 0, width: 70, height: 9 };
const SPARKLINE_WIDTH: u16 = 20;

/// Returns the lines that [`add`] takes at most.
pub(crate) fn height(screen: Rect) -> u16 {
    2 + if screen.height >= CHART_FROM { CHART.height } else { 0 }
}

pub(crate) fn add(prose: &mut Prose, preview: &VolumePreview, screen: Rect, theme: &Theme) {
    let before = (format!("{} now", cut_middle(&preview.name, 11)), "••••", &*preview.before);
    let after = preview.after.as_ref().map(|forecast| ("Afterwards".to_owned(), "────", forecast));
    let lines: Vec<_> = std::iter::once(before).chain(after).collect();
    let seconds = lines.iter().map(|line| future_span(line.2)).max().unwrap_or(0);
    let style = |forecast: &Forecast| theme.urgency(outlook_urgency(forecast));
    let has_chart = screen.height >= CHART_FROM;
    if has_chart {
        let curves: Vec<_> = lines.iter().map(|line| (line.2, style(line.2))).collect();
        for row in chart(&curves, seconds, theme).content.chunks(CHART.width.into()) {
            let cells = row.iter().map(|cell| Span::styled(cell.symbol().to_owned(), Style::new().fg(cell.fg)));
            prose.hanging(cells.collect(), vec![Span::raw("")]);
        }
    }
    for (label, key, forecast) in lines {
        let picture = if has_chart { key.to_owned() } else { bars(forecast, seconds) };
        let start =
            vec![Span::styled(format!("  {label:16}"), theme.title), Span::styled(picture + "  ", style(forecast))];
        prose.hanging(start, vec![Span::styled(outlook_text(forecast), style(forecast))]);
    }
}

/// Returns the usage as a sparkline in which a full cell is a full volume.
fn bars(forecast: &Forecast, seconds: u64) -> String {
    let values = [vec![forecast.capacity], forecast.usage(seconds, SPARKLINE_WIDTH)].concat();
    let line: String = sparkline(&values, SPARKLINE_WIDTH + 1).trim_start().chars().skip(1).collect();
    format!("{line:0$}", usize::from(SPARKLINE_WIDTH))
}

fn chart(curves: &[(&Forecast, Style)], seconds: u64, theme: &Theme) -> Buffer {
    let points = |forecast: &Forecast| -> Vec<(f64, f64)> {
        let percent = |bytes| f64::from(u8::try_from(forecast.percent(bytes)).unwrap_or(100));
        (0..)
            .map(|step: u16| f64::from(step))
            .zip(forecast.usage(seconds, CHART.width).into_iter().map(percent))
            .collect()
    };
    let data: Vec<_> = curves.iter().map(|curve| points(curve.0)).collect();
    let bottom = (data.iter().flatten().map(|point| point.1).fold(90.0, f64::min) / 10.0).floor() * 10.0;
    let styled = data.iter().zip(curves).zip([Marker::Dot, Marker::Block]);
    let datasets = styled.map(|((data, curve), marker)| Dataset::default().data(data).marker(marker).style(curve.1));
    let axis = |bounds, labels: [String; 2]| {
        Axis::default()
            .style(theme.border)
            .bounds(bounds)
            .labels(labels.map(|label| Line::styled(label, Style::reset())))
    };
    let mut buffer = Buffer::empty(CHART);
    Chart::new(datasets.collect())
        .x_axis(axis([0.0, f64::from(CHART.width - 1)], ["now".to_owned(), format!("+{}", span(seconds))]))
        .y_axis(axis([bottom, 100.0], [format!("{bottom}%"), "  100%".to_owned()]).labels_alignment(Alignment::Right))
        .render(CHART, &mut buffer);
    thin_line(CHART, &mut buffer);
    buffer
}
