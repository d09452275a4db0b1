//! Draws how full a volume will get, with and without the change in the open retention or free-space form.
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

use crate::dashboard::forms::free_space::state::FreeSpaceForm;
use crate::dashboard::kit::view::names::cut_middle;
use crate::dashboard::kit::view::{Prose, Theme, sparkline, thin_out_curve};
use crate::dashboard::panes::volumes::state::report_row_of;
use crate::dashboard::panes::volumes::text::{duration_label, future_span_seconds, outlook_urgency, volume_label};
use crate::dashboard::state::State;
use crate::plan::cleanup::Remedy;
use crate::plan::retention::WhatIfScope;
use crate::plan::volumes::{Pressure, VolumeChange, VolumeForecast, VolumeRow};
use crate::present::volumes::outlook_text;

/// On a lower screen, each forecast gets a sparkline in place of the shared chart.
const MIN_HEIGHT_FOR_CHART: u16 = 38;
const CHART: Rect = Rect { x: 0, y: 0, width: 70, height: 9 };
const SPARKLINE_WIDTH: u16 = 20;

/// The two lines of a form's chart.
pub(crate) struct VolumePreview {
    name: String,
    unchanged: Arc<VolumeForecast>,
    /// `None` while nothing is typed or selected.
    changed: Option<VolumeForecast>,
}

impl VolumePreview {
    /// Returns the preview of the rows that are selected in the free-space form.
    pub(crate) fn of_selection(state: &State, form: &FreeSpaceForm) -> Option<Self> {
        let row = report_row_of(&state.world_on_screen().volumes.as_ref()?.report, &form.dir)?;
        if let Some(list) = &form.running_broker {
            let change =
                form.marked_remedies().fold(VolumeChange::default(), |change, remedy| remedy.add_to_forecast(change));
            return Self::if_useful(state, row, &list.pressure, &change);
        }
        // The broker is stopped. Its startup and catch-up write `startup_bytes`, whether or not anything is selected.
        let startup_bytes = form.candidates.as_ref()?.others.budget.startup_bytes;
        let freed_file_bytes: u64 =
            form.marked_remedies().filter(|remedy| remedy.deletion().is_none()).map(Remedy::gain).sum();
        let change = VolumeChange {
            deleted_record_bytes: form.net_gain().saturating_sub(freed_file_bytes),
            freed_file_bytes,
            startup_bytes,
            ..VolumeChange::default()
        };
        Self::if_useful(state, row, state.view.volumes.projections.pressure_of(row)?, &change)
    }

    /// Returns the preview of the retention form's limits, for the most urgent volume that has one of their topics. The
    /// forecast takes limits only for whole topics, so a single partition has no preview.
    pub(crate) fn of_limits(state: &State) -> Option<Self> {
        let form = state.view.segments.form.as_ref()?;
        let topic_limits = form.topic_limits();
        let limits = form.typed_limits();
        let topics_on = |volume: &Pressure| -> Vec<String> {
            let is_in_scope = |topic: &&str| match &form.scope {
                WhatIfScope::Host => true,
                WhatIfScope::Topic(_) => topic_limits.iter().any(|(name, _)| name.as_str() == *topic),
                WhatIfScope::Partition(_) => false,
            };
            let topics = volume.shares.iter().filter_map(|share| share.cause.topic());
            topics.filter(is_in_scope).map(str::to_owned).collect()
        };
        let rows = state.world_on_screen().volumes.iter().flat_map(|facts| &facts.report.rows);
        let volumes = rows.filter_map(|row| Some((row, state.view.volumes.projections.pressure_of(row)?)));
        let affected = volumes.filter(|&(_, volume)| !topics_on(volume).is_empty());
        let (row, volume) = affected.min_by_key(|&(_, volume)| volume.severity_key())?;
        let mut change = VolumeChange::default();
        if !limits.is_empty() {
            change.limits = topics_on(volume).into_iter().map(|topic| (topic, limits)).collect();
        }
        if !volume.is_served {
            // A stopped broker deletes once, and keeps its settings.
            change =
                VolumeChange { deleted_record_bytes: volume.projection.deleted_by(&change), ..VolumeChange::default() };
        }
        Self::if_useful(state, row, volume, &change)
    }

    /// Returns `None` if a forecast is of no use: nothing writes to the volume, or its broker is stopped and it has
    /// room. A volume `is_served` while a broker writes to it, and `is_tight` if it is nearly full or will be soon.
    fn if_useful(state: &State, row: &VolumeRow, volume: &Pressure, change: &VolumeChange) -> Option<Self> {
        let changes_nothing =
            *change == VolumeChange { startup_bytes: change.startup_bytes, ..VolumeChange::default() };
        let is_useful = volume.bytes_per_s() > 0 && (volume.is_served || volume.is_tight());
        is_useful.then(|| Self {
            name: volume_label(state.world_on_screen(), row),
            unchanged: Arc::clone(&volume.forecast),
            changed: (!changes_nothing).then(|| volume.projection.forecast(change)),
        })
    }
}

/// Returns the lines that [`add_preview`] takes at most.
pub(crate) fn max_height(screen: Rect) -> u16 {
    2 + if screen.height >= MIN_HEIGHT_FOR_CHART { CHART.height } else { 0 }
}

/// Adds the chart if the screen is high enough, and for each forecast a line with its legend and its outlook.
pub(crate) fn add_preview(prose: &mut Prose, preview: &VolumePreview, screen: Rect, theme: &Theme) {
    let unchanged = (format!("{} now", cut_middle(&preview.name, 11)), "••••", &*preview.unchanged);
    let changed = preview.changed.as_ref().map(|forecast| ("Afterwards".to_owned(), "────", forecast));
    let lines: Vec<_> = std::iter::once(unchanged).chain(changed).collect();
    let seconds = lines.iter().map(|&(_, _, forecast)| future_span_seconds(forecast)).max().unwrap_or(0);
    let style = |forecast: &VolumeForecast| theme.urgency(outlook_urgency(forecast));
    let has_chart = screen.height >= MIN_HEIGHT_FOR_CHART;
    if has_chart {
        let curves: Vec<_> = lines.iter().map(|&(_, _, forecast)| (forecast, style(forecast))).collect();
        for row in chart(&curves, seconds, theme).content.chunks(CHART.width.into()) {
            let cells = row.iter().map(|cell| Span::styled(cell.symbol().to_owned(), Style::new().fg(cell.fg)));
            prose.hanging(cells.collect(), vec![Span::raw("")]);
        }
    }
    for (label, legend, forecast) in lines {
        let picture = if has_chart { legend.to_owned() } else { usage_sparkline(forecast, seconds) };
        let start =
            vec![Span::styled(format!("  {label:16}"), theme.title), Span::styled(picture + "  ", style(forecast))];
        prose.hanging(start, vec![Span::styled(outlook_text(forecast), style(forecast))]);
    }
}

/// A sparkline scales to its largest value. The capacity is drawn first and cut off, so a full cell is a full volume.
fn usage_sparkline(forecast: &VolumeForecast, seconds: u64) -> String {
    let values = [vec![forecast.capacity], forecast.usage(seconds, SPARKLINE_WIDTH)].concat();
    let line: String = sparkline(&values, SPARKLINE_WIDTH + 1).trim_start().chars().skip(1).collect();
    format!("{line:0$}", usize::from(SPARKLINE_WIDTH))
}

/// Draws the percentage in use over the next `seconds`. The y axis starts at a multiple of ten below the lowest point.
fn chart(curves: &[(&VolumeForecast, Style)], seconds: u64, theme: &Theme) -> Buffer {
    let points = |forecast: &VolumeForecast| -> Vec<(f64, f64)> {
        let percent = |bytes| f64::from(u8::try_from(forecast.percent(bytes)).unwrap_or(100));
        let columns = (0..).map(|column: u16| f64::from(column));
        columns.zip(forecast.usage(seconds, CHART.width).into_iter().map(percent)).collect()
    };
    let data: Vec<_> = curves.iter().map(|&(forecast, _)| points(forecast)).collect();
    let lowest_percent = data.iter().flatten().map(|&(_, percent)| percent).fold(90.0, f64::min);
    let bottom = (lowest_percent / 10.0).floor() * 10.0;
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
        .x_axis(axis([0.0, f64::from(CHART.width - 1)], ["now".to_owned(), format!("+{}", duration_label(seconds))]))
        .y_axis(axis([bottom, 100.0], [format!("{bottom}%"), "  100%".to_owned()]).labels_alignment(Alignment::Right))
        .render(CHART, &mut buffer);
    thin_out_curve(CHART, &mut buffer);
    buffer
}
