//! The Volumes pane as the overview shows it: a bar for each file system, then as much detail as fits.

use std::cmp::Reverse;

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::text::{Line, Span};
use ratatui::widgets::{Paragraph, Widget as _};

use super::parts;
use crate::check::verdict::Urgency;
use crate::dashboard::kit::view::canvas::width;
use crate::dashboard::kit::view::drawn::{ClickTarget, mark_clickable};
use crate::dashboard::kit::view::names::cut_middle;
use crate::dashboard::kit::view::{Prose, Theme, cells};
use crate::dashboard::panes::volumes;
use crate::dashboard::panes::volumes::state::usage::VolumeSums;
use crate::dashboard::screen::pane::{Summary, SummaryHeight};
use crate::dashboard::state::State;
use crate::plan::volumes::VolumeOutlook;
use crate::present::text;
use crate::present::volumes::{VolumesFacts, outlook_text};
use crate::terms::Order;

/// The rows that the largest topics and the chart ask for.
const DETAIL_HEIGHT: u16 = 12;
const CHART_WIDTH: u16 = 84;
/// From this pane height on, a single volume has a chart in place of its *trend*, the sparkline under its bar.
const CHART_HEIGHT: u16 = parts::MIN_CHART_HEIGHT + 7;
/// With this many rows besides the bars and their trends, the legend of a single volume also shows sizes.
const SPACIOUS_ROWS: usize = 10;

pub(crate) struct VolumesSummary;

impl Summary for VolumesSummary {
    fn headline(&self, state: &State, theme: &Theme) -> Option<Span<'static>> {
        parts::headline(state, theme)
    }

    fn height(&self, state: &State, width: u16) -> SummaryHeight {
        let volumes = &state.view.volumes.volumes;
        let count = cells(volumes.len());
        let Some(topic_rows) = volumes.iter().map(parts::largest_topics_height).max() else {
            return SummaryHeight::new(2, 2);
        };
        let detail = if width >= CHART_WIDTH { DETAIL_HEIGHT } else { topic_rows.min(DETAIL_HEIGHT) };
        // Each volume has two rows: its bar and its trend. Four more are for the legend and the title of the detail.
        SummaryHeight::new(count.clamp(2, 3), count.saturating_mul(2).saturating_add(detail).saturating_add(4))
    }

    fn render(&self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let facts = state.world_on_screen().volumes.as_deref();
        let Some(facts) = facts.filter(|facts| !facts.report.rows.is_empty()) else {
            parts::empty_text(state, theme).render(area, buf);
            return;
        };
        VolumesOverview { state, facts, theme, width: area.width }.render(area, buf);
    }
}

struct VolumesOverview<'a> {
    state: &'a State,
    facts: &'a VolumesFacts,
    theme: &'a Theme,
    width: u16,
}

impl VolumesOverview<'_> {
    fn render(&self, area: Rect, buf: &mut Buffer) {
        let view = &self.state.view.volumes;
        let mut volumes: Vec<&VolumeSums> = view.volumes.iter().collect();
        let Some(&worst) = volumes.iter().min_by_key(|volume| Reverse(self.urgency_key(volume))) else {
            return;
        };
        let mut free_rows = usize::from(area.height);
        let hidden_line = self.hide_healthiest(&mut volumes, free_rows);
        free_rows = free_rows.saturating_sub(volumes.len() + hidden_line.len());
        // Each part is shown whole or not at all, in this order of importance.
        let mut take_if_fits = |lines: Vec<Line<'static>>| {
            let Some(rest) = free_rows.checked_sub(lines.len()) else { return Vec::new() };
            free_rows = rest;
            lines
        };
        let has_chart = self.width >= CHART_WIDTH && volumes.len() == 1 && area.height >= CHART_HEIGHT;
        // A trend is indented to the start of its bar, unless that costs more than a seventh of the width.
        let bar_start = self.label_width(&volumes) + 1;
        let indent = if bar_start <= self.width / 7 { bar_start } else { 0 };
        // Sizes make the legend longer, so a low pane omits them and keeps its rows for the largest topics.
        let is_spacious = usize::from(area.height) >= 2 * volumes.len() + SPACIOUS_ROWS;
        let shows_sizes = volumes.len() == 1 && is_spacious;
        let legend = take_if_fits(parts::usage_legend(worst, shows_sizes, self.width, self.theme));
        let trends =
            if has_chart { Vec::new() } else { volumes.iter().map(|volume| self.trend_line(volume, indent)).collect() };
        let mut trends = take_if_fits(trends).into_iter();
        let mut lines = Vec::new();
        for (bar, volume) in self.bar_lines(&volumes).into_iter().zip(&volumes) {
            let first = volume.dirs(&self.facts.report).next();
            if let Some((line, row)) = area.rows().nth(lines.len()).zip(first) {
                // A click on a bar opens the volume's first log dir in the Volumes pane.
                mark_clickable(line, ClickTarget::ListedRow(0, row.facts.dir.display().to_string()));
            }
            lines.extend(std::iter::once(bar).chain(trends.next()));
        }
        lines.extend([hidden_line, legend].into_iter().flatten());
        let gap = u16::from(free_rows > usize::from(parts::MIN_CHART_HEIGHT) + 1);
        let rows = [Constraint::Length(cells(lines.len())), Constraint::Fill(1)];
        let [top, middle] = Layout::vertical(rows).spacing(gap).areas(area);
        Paragraph::new(lines).render(top, buf);
        self.render_detail(worst, middle, buf);
    }

    /// Draws the largest topics and the chart of one volume, under its name if there are several.
    fn render_detail(&self, volume: &VolumeSums, mut area: Rect, buf: &mut Buffer) {
        if self.state.view.volumes.volumes.len() > 1 {
            if area.height < 3 {
                return;
            }
            let title = format!("On {}:", cut_middle(&self.label(volume), self.width / 2));
            area = Prose::default().text(title, self.theme.title).render(area, buf);
        }
        if self.width >= CHART_WIDTH {
            let forecast = parts::volume_forecast(self.state, self.facts, volume);
            parts::render_topics_and_history(volume, forecast, self.theme, area, buf);
        } else {
            parts::render_largest_topics(volume, self.theme, area, buf);
        }
    }

    /// Returns the worst condition of a volume's log dirs, unless all are in order.
    fn problem(&self, volume: &VolumeSums) -> Option<(Urgency, &'static str)> {
        let rows = volume.dirs(&self.facts.report);
        volumes::text::worst_condition(rows).filter(|(urgency, _)| *urgency != Urgency::Fine)
    }

    fn is_in_danger(&self, volume: &VolumeSums) -> bool {
        matches!(self.problem(volume), Some((Urgency::Danger, _)))
    }

    /// Returns a key that is greater for a volume that needs more attention.
    fn urgency_key(&self, volume: &VolumeSums) -> (bool, u64) {
        (self.is_in_danger(volume), volume.space.map_or(u64::MAX, |space| space.used_percent()))
    }

    /// Keeps the volumes that fit into `rows`, worst first, and returns a line that counts the others.
    fn hide_healthiest(&self, volumes: &mut Vec<&VolumeSums>, rows: usize) -> Vec<Line<'static>> {
        if volumes.len() <= rows {
            return Vec::new();
        }
        volumes.order_by_key(|volume| Reverse(self.urgency_key(volume)));
        let hidden = volumes.split_off(rows.saturating_sub(1).max(1).min(volumes.len()));
        let count = text::plural(hidden.len() as u64, "more volume", "more volumes");
        let (text, style) = match hidden.iter().filter(|volume| self.is_in_danger(volume)).count() {
            0 => (count, self.theme.text),
            bad => (format!("{count}, {bad} failed or full"), self.theme.danger),
        };
        vec![Line::styled(text, style)]
    }

    fn label(&self, volume: &VolumeSums) -> String {
        let row = volume.dirs(&self.facts.report).next();
        row.map_or_else(String::new, |row| volumes::text::volume_label(self.state.world_on_screen(), row))
    }

    fn label_width(&self, volumes: &[&VolumeSums]) -> u16 {
        let longest = volumes.iter().map(|volume| width(&self.label(volume))).max();
        longest.unwrap_or(0).min(self.width / 4)
    }

    /// Returns a line for each volume: its name, its bar, its usage and its condition.
    fn bar_lines(&self, volumes: &[&VolumeSums]) -> Vec<Line<'static>> {
        let theme = self.theme;
        let numbers = |volume: &&VolumeSums| {
            let mut line = Line::default();
            if let Some(space) = volume.space {
                let percent = space.used_percent();
                line.push_span(Span::styled(format!(" {percent:>3}%"), parts::usage_style(percent, theme)));
                line.push_span(format!(" {:>9} free", text::bytes(space.free)));
            }
            if let Some((urgency, word)) = self.problem(volume) {
                line.push_span(Span::styled(format!("  {word}"), theme.urgency(urgency)));
            } else if let Some(forecast) = parts::volume_forecast(self.state, self.facts, volume) {
                let style = theme.urgency(volumes::text::outlook_urgency(forecast));
                // The line shows the usage already, so a steady volume needs only the word.
                let is_steady = matches!(forecast.outlook, VolumeOutlook::Steady { .. });
                let outlook = if is_steady { "steady".to_owned() } else { outlook_text(forecast) };
                line.push_span(Span::styled(format!("  {outlook}"), style));
            }
            line
        };
        let numbers: Vec<Line<'static>> = volumes.iter().map(numbers).collect();
        let label_width = self.label_width(volumes);
        let numbers_width = cells(numbers.iter().map(Line::width).max().unwrap_or(0));
        let bar_width = self.width.saturating_sub(label_width + 1 + numbers_width);
        let line = |(volume, numbers): (&&VolumeSums, Line<'static>)| {
            let label = cut_middle(&self.label(volume), label_width);
            let gap = " ".repeat(usize::from(label_width.saturating_sub(width(&label))) + 1);
            let mut spans = vec![Span::styled(label, theme.title), Span::raw(gap)];
            spans.extend(parts::usage_bar(volume, bar_width, theme));
            spans.extend(numbers.spans);
            Line::from(spans)
        };
        volumes.iter().zip(numbers).map(line).collect()
    }

    fn trend_line(&self, volume: &VolumeSums, indent: u16) -> Line<'static> {
        let trend = parts::trend_spans(volume, self.width.saturating_sub(indent), self.theme);
        let mut line = Line::raw(" ".repeat(indent.into()));
        line.extend(trend.unwrap_or_default());
        line
    }
}
