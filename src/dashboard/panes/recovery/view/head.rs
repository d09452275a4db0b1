//! The lines about the whole host: startup phases, log dir bars, throughput, status and counts.

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::symbols::Marker;
use ratatui::text::{Line, Span};
use ratatui::widgets::{Axis, Chart, Dataset, GraphType, Paragraph, Widget as _};

use super::{bars, notes};
use crate::dashboard::kit::view::canvas::width;
use crate::dashboard::kit::view::{Prose, Theme, sparkline, thin_line};
use crate::dashboard::panes::recovery::state::progress::Activity;
use crate::dashboard::panes::recovery::text::progress;
use crate::dashboard::state::State;
use crate::dashboard::state::logs::status::Status;
use crate::dashboard::state::world::World;
use crate::observe::server_log::BootPhase;
use crate::present::text;

/// The shortest and the longest sparkline in a line of text.
const MIN_SPARKLINE: u16 = 8;
const MAX_SPARKLINE: u16 = 40;

const PHASES: [(BootPhase, &str); 4] = [
    (BootPhase::Starting, "Launch"),
    (BootPhase::Loading, "Load partitions"),
    (BootPhase::CatchingUp, "Catch up"),
    (BootPhase::Opening, "Open"),
];

/// The lines that fit into a given height.
pub(super) struct Head {
    phases: Option<Line<'static>>,
    bars: u16,
    /// The throughput and the status.
    status: Vec<Line<'static>>,
    counts: Vec<Line<'static>>,
}

/// Where the throughput trend is drawn.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Trend {
    Inline,
    /// In a chart of its own.
    Separate,
}

impl Head {
    /// Chooses the most important lines for an area of `width` columns and at most `height` lines.
    pub(super) fn new(state: &State, theme: &Theme, width: u16, height: u16, trend: Trend) -> Self {
        let world = state.shown();
        let digest = state.view.table.digest();
        let mut free = usize::from(height);
        let mut take = |lines: usize| {
            let fits = lines <= free;
            free -= if fits { lines } else { 0 };
            fits
        };
        let dirs = world.logs.dirs.len();
        let mut bars = usize::from(dirs > 0 && !bars::show_nothing(world, digest) && take(1));
        let mut counts = Prose::default().line(counts(state, theme)).lines(width);
        // The headline says if no partition was scanned.
        if digest.total.partitions == digest.total.count(Status::NotScanned) || !take(counts.len()) {
            counts.clear();
        }
        let is_preflight = matches!(Activity::of(world), Some(Activity::Preflight(_)));
        let has_share = dirs <= usize::from(height / 2).max(2);
        if bars > 0 && !is_preflight && has_share && take(dirs - 1) {
            bars = dirs;
        }
        let mut paragraphs = Vec::new();
        paragraphs.extend(throughput(state, theme, width, trend).map(|line| vec![line]));
        let status = progress::status(world, digest, state.now);
        paragraphs.extend(notes::prose(&status, theme).paragraphs(0, width));
        let shown = paragraphs.into_iter().take_while(|paragraph| take(paragraph.len()));
        let status = shown.flatten().collect();
        Self {
            phases: phases(world, theme).filter(|line| line.width() <= width.into() && take(1)),
            bars: lines(bars),
            status,
            counts,
        }
    }

    pub(super) fn height(&self) -> u16 {
        self.top_height() + self.bottom_height()
    }

    /// Returns the lines of the phases and the bars.
    pub(super) fn top_height(&self) -> u16 {
        u16::from(self.phases.is_some()) + self.bars
    }

    /// Returns the lines of the status and the counts.
    pub(super) fn bottom_height(&self) -> u16 {
        lines(self.status.len() + self.counts.len())
    }

    /// Draws the phases and the bars in `top`, and the status and the counts in `bottom`.
    pub(super) fn render(self, state: &State, theme: &Theme, [top, bottom]: [Rect; 2], buf: &mut Buffer) {
        let heights = [u16::from(self.phases.is_some()), self.bars];
        let [phases, bars] = Layout::vertical(heights.map(Constraint::Length)).areas(top);
        Paragraph::new(self.phases.unwrap_or_default()).render(phases, buf);
        bars::render(state.shown(), state.view.table.digest(), theme, bars, buf);
        Paragraph::new([self.status, self.counts].concat()).render(bottom, buf);
    }
}

pub(super) fn lines(count: usize) -> u16 {
    u16::try_from(count).unwrap_or(u16::MAX)
}

pub(super) fn headline(state: &State, theme: &Theme) -> Option<Span<'static>> {
    let note = progress::headline(state.shown(), state.view.table.digest())?;
    Some(Span::styled(note.text, notes::style(note.urgency, theme)))
}

/// Returns the count line, each count in its color.
pub(super) fn counts(state: &State, theme: &Theme) -> Vec<Span<'static>> {
    let mut spans = Vec::new();
    for note in progress::counts(&state.view.table.digest().total) {
        if !spans.is_empty() {
            spans.push(Span::styled(", ", theme.text));
        }
        spans.push(Span::styled(note.text, notes::style(note.urgency, theme)));
    }
    spans
}

/// Returns `✓ Launch › ● Load partitions › Catch up › Open` during a startup.
fn phases(world: &World, theme: &Theme) -> Option<Line<'static>> {
    let current = world.booting()?.report.phase;
    let mut line = Line::default();
    for (phase, name) in PHASES {
        if phase != BootPhase::Starting {
            line.push_span(Span::styled(" › ", theme.dim));
        }
        line.push_span(match phase.cmp(&current) {
            std::cmp::Ordering::Less => Span::styled(format!("✓ {name}"), theme.good),
            std::cmp::Ordering::Equal => Span::styled(format!("● {name}"), theme.busy.patch(theme.title)),
            std::cmp::Ordering::Greater => Span::styled(name, theme.text),
        });
    }
    Some(line)
}

/// Returns the trend, the rate and the slowest partition while partitions are read, as far as they fit.
fn throughput(state: &State, theme: &Theme, available: u16, trend: Trend) -> Option<Line<'static>> {
    let world = state.shown();
    let rate = Activity::of(world)?.total().rate.map(text::rate);
    let slowest = progress::slowest_text(world, state.view.table.digest());
    let both = [rate.as_deref(), slowest.as_deref()];
    let both = both.into_iter().flatten().collect::<Vec<_>>().join("  ");
    let mut candidates = [Some(both), slowest, rate].into_iter().flatten();
    let text = candidates.find(|text| !text.is_empty() && width(text) <= available)?;
    let length = available.saturating_sub(width(&text) + 1).min(MAX_SPARKLINE);
    let mut line = Line::default();
    if trend == Trend::Inline && length >= MIN_SPARKLINE && world.logs.rates.has_trend() {
        // The length changes in steps, so that the line does not move with each digit of the text.
        let length = length - length % MIN_SPARKLINE;
        let values = world.logs.rates.trend(length.into());
        line.push_span(Span::styled(sparkline(&values, length) + " ", theme.busy));
    }
    line.push_span(Span::styled(text, theme.text));
    Some(line)
}

/// Checks whether partitions are being read, and for long enough to draw the throughput.
pub(super) fn has_trend(world: &World) -> bool {
    let is_reading = Activity::of(world).is_some_and(|activity| match activity {
        Activity::Startup(boot) => boot.report.phase == BootPhase::Loading,
        Activity::Preflight(_) | Activity::Scan(_) | Activity::Apply(_) => true,
    });
    is_reading && world.logs.rates.has_trend()
}

/// Draws the throughput of the whole run under a title, with its scale on the left.
pub(super) fn render_chart(world: &World, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let [title, area] = Layout::vertical([Constraint::Length(1), Constraint::Fill(1)]).areas(area);
    Paragraph::new(Span::styled("THROUGHPUT", theme.heading())).render(title, buf);
    let rates = &world.logs.rates;
    let peak = text::rate(rates.peak());
    let columns = [Constraint::Length(width(&peak) + 2), Constraint::Fill(1)];
    let [scale, plot] = Layout::horizontal(columns).areas(area);
    let tick = |y: u16| {
        let (label, axis) = match y {
            0 => (peak.as_str(), " ┤"),
            _ if y + 1 == area.height => ("0", " ┤"),
            _ => ("", " │"),
        };
        let spans = [Span::styled(label.to_owned(), theme.text), Span::styled(axis, theme.dim)];
        Line::from_iter(spans).right_aligned()
    };
    Paragraph::new((0..area.height).map(tick).collect::<Vec<_>>()).render(scale, buf);
    let percent = |rate| text::percent(rate, rates.peak()).and_then(|percent| u32::try_from(percent).ok());
    let points: Vec<(f64, f64)> = (0..plot.width)
        .zip(rates.trend(plot.width.into()))
        .map(|(x, rate)| (f64::from(x), f64::from(percent(rate).unwrap_or(0))))
        .collect();
    let line = Dataset::default().graph_type(GraphType::Line).marker(Marker::Block);
    Chart::new(vec![line.style(theme.busy).data(&points)])
        .x_axis(Axis::default().bounds([0.0, f64::from(plot.width)]))
        .y_axis(Axis::default().bounds([0.0, 100.0]))
        .render(plot, buf);
    thin_line(plot, buf);
}
