//! The future of a volume before and after the change in an open form, as the forms for retention and for free space
//! draw it.
//!
//! ```text
//!   data1 now     ▆▆▇▇██            full in 5 h
//!   afterwards    ▅▅▅▆▆▆▆▆▆▆▆▆▆▆▆▆  levels off at 78% in 2 d
//! ```

use std::sync::Arc;

use ratatui::buffer::Buffer;
use ratatui::layout::{Alignment, Rect};
use ratatui::style::Style;
use ratatui::symbols::Marker;
use ratatui::text::{Line, Span};
use ratatui::widgets::{Axis, Chart, Dataset, Widget as _};

use crate::dashboard::forms::free_space::state::FreeDialog;
use crate::dashboard::kit::view::names::cut_middle;
use crate::dashboard::kit::view::{Prose, Theme, sparkline, thin_line};
use crate::dashboard::panes::volumes::state::row_of;
use crate::dashboard::panes::volumes::text::{future_span, outlook_urgency, span, volume_label};
use crate::dashboard::state::State;
use crate::plan::cleanup::Remedy;
use crate::plan::retention::WhatIfScope;
use crate::plan::volumes::{Pressure, VolumeChange, VolumeForecast, VolumeRow};
use crate::present::volumes::outlook_text;

/// From this height of the screen on, the two lines share a chart.
const CHART_FROM: u16 = 38;
const CHART: Rect = Rect { x: 0, y: 0, width: 70, height: 9 };
const SPARKLINE_WIDTH: u16 = 20;

/// The two lines of a form's chart.
pub(crate) struct VolumePreview {
    name: String,
    before: Arc<VolumeForecast>,
    /// `None` while nothing is typed or selected.
    after: Option<VolumeForecast>,
}

impl VolumePreview {
    /// Returns the preview of the selection in the form that frees space.
    pub(crate) fn of_selection(state: &State, form: &FreeDialog) -> Option<Self> {
        let row = row_of(&state.shown().volumes.as_ref()?.report, &form.dir)?;
        if let Some(list) = &form.live {
            let change = form.marked().fold(VolumeChange::default(), |change, remedy| remedy.added_to(change));
            return Self::of(state, row, &list.pressure, &change);
        }
        let startup = form.candidates.as_ref()?.others.budget.startup;
        let files: u64 = form.marked().filter(|remedy| remedy.deletion().is_none()).map(Remedy::gain).sum();
        let change =
            VolumeChange { records: form.gain().saturating_sub(files), files, startup, ..VolumeChange::default() };
        Self::of(state, row, state.view.volumes.loads.of(row)?, &change)
    }

    /// Returns the preview of the typed limits, for the worst volume that has one of their topics.
    pub(crate) fn of_limits(state: &State) -> Option<Self> {
        let form = state.view.segments.form.as_ref()?;
        let named = form.topic_limits();
        let limits = form.limits();
        let topics = |volume: &Pressure| -> Vec<String> {
            let is_meant = |topic: &&str| match &form.scope {
                WhatIfScope::Host => true,
                WhatIfScope::Topic(_) => named.iter().any(|limit| limit.0 == *topic),
                WhatIfScope::Partition(_) => false,
            };
            volume.shares.iter().filter_map(|share| share.cause.topic()).filter(is_meant).map(str::to_owned).collect()
        };
        let rows = state.shown().volumes.iter().flat_map(|facts| &facts.report.rows);
        let volumes = rows.filter_map(|row| Some((row, state.view.volumes.loads.of(row)?)));
        let (row, volume) = volumes.filter(|pair| !topics(pair.1).is_empty()).min_by_key(|pair| pair.1.rank())?;
        let mut change = VolumeChange::default();
        if !limits.is_empty() {
            change.limits = topics(volume).into_iter().map(|topic| (topic, limits)).collect();
        }
        if !volume.is_served {
            // A stopped broker deletes once, and keeps its settings.
            change = VolumeChange { records: volume.projection.deleted_by(&change), ..VolumeChange::default() };
        }
        Self::of(state, row, volume, &change)
    }

    /// Returns `None` if a forecast is of no use: nothing writes to the volume, or its broker is stopped and it has
    /// room.
    fn of(state: &State, row: &VolumeRow, volume: &Pressure, change: &VolumeChange) -> Option<Self> {
        let is_empty = *change == VolumeChange { startup: change.startup, ..VolumeChange::default() };
        (volume.bytes_per_s() > 0 && (volume.is_served || volume.is_tight())).then(|| Self {
            name: volume_label(state.shown(), row),
            before: Arc::clone(&volume.forecast),
            after: (!is_empty).then(|| volume.projection.forecast(change)),
        })
    }
}

/// Returns the lines that [`add`] takes at most.
pub(crate) fn height(screen: Rect) -> u16 {
    2 + if screen.height >= CHART_FROM { CHART.height } else { 0 }
}

/// Adds the lines of `preview` to a form.
pub(crate) fn add(prose: &mut Prose, preview: &VolumePreview, screen: Rect, theme: &Theme) {
    let before = (format!("{} now", cut_middle(&preview.name, 11)), "••••", &*preview.before);
    let after = preview.after.as_ref().map(|forecast| ("Afterwards".to_owned(), "────", forecast));
    let lines: Vec<_> = std::iter::once(before).chain(after).collect();
    let seconds = lines.iter().map(|line| future_span(line.2)).max().unwrap_or(0);
    let style = |forecast: &VolumeForecast| theme.urgency(outlook_urgency(forecast));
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
fn bars(forecast: &VolumeForecast, seconds: u64) -> String {
    let values = [vec![forecast.capacity], forecast.usage(seconds, SPARKLINE_WIDTH)].concat();
    let line: String = sparkline(&values, SPARKLINE_WIDTH + 1).trim_start().chars().skip(1).collect();
    format!("{line:0$}", usize::from(SPARKLINE_WIDTH))
}

fn chart(curves: &[(&VolumeForecast, Style)], seconds: u64, theme: &Theme) -> Buffer {
    let points = |forecast: &VolumeForecast| -> Vec<(f64, f64)> {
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
