//! Draws the lines about the whole host: startup phases, log dir bars, throughput, status and counts.
//!
//! The bar of a log dir shows its progress while it is read, and its results afterwards.
//!
//! ```text
//! data1  ▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇·········  64%  0.78/1.21 TiB  1.40 GiB/s  4 min left  257/401 partitions
//! data2  ▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▅▅▃▃  398 partitions  1.18 TiB  unclean shutdown
//! ```

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::symbols::Marker;
use ratatui::text::{Line, Span};
use ratatui::widgets::{Axis, Chart, Dataset, GraphType, Paragraph, Widget as _};

use super::notes;
use crate::dashboard::kit::view::canvas::{self, width};
use crate::dashboard::kit::view::{
    Cell, Column, DataTable, Prose, Rows, TableRow, Theme, gauge, sparkline, stacked_bar, thin_line,
};
use crate::dashboard::panes::recovery::state::progress::{Activity, Fraction, Meter};
use crate::dashboard::panes::recovery::state::{Digest, PartitionTally};
use crate::dashboard::panes::recovery::text::{current_startup, host};
use crate::dashboard::state::State;
use crate::dashboard::state::logs::row::DirRow;
use crate::dashboard::state::logs::status::RowStatus;
use crate::dashboard::state::world::World;
use crate::observe::server_log::StartupPhase;
use crate::plan::StopState;
use crate::present::text;

/// The shortest and the longest sparkline in a line of text.
const MIN_SPARKLINE: u16 = 8;
const MAX_SPARKLINE: u16 = 40;

const PHASES: [(StartupPhase, &str); 4] = [
    (StartupPhase::Starting, "Launch"),
    (StartupPhase::Loading, "Load partitions"),
    (StartupPhase::CatchingUp, "Catch up"),
    (StartupPhase::Opening, "Open"),
];

/// The shortest and the longest bar of a log dir.
const MIN_BAR: u16 = 10;
const MAX_BAR: u16 = 150;
/// The index of the time left among the cells of a moving bar. During a startup, only the verdict gives that time.
const TIME_LEFT_CELL: usize = 4;

/// Where the throughput trend is drawn.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Trend {
    Inline,
    Separate,
}

/// The *head*: the lines about the whole host above the table of partitions, as many as fit into a given height.
pub(super) struct Head {
    phases: Option<Line<'static>>,
    bars: u16,
    /// The throughput and the status.
    status: Vec<Line<'static>>,
    counts: Vec<Line<'static>>,
}

impl Head {
    /// Chooses the lines that fit into `width` columns and `height` lines. They get space in this order: one bar, the
    /// counts, a bar for each log dir, the throughput and the status, and the startup phases.
    pub(super) fn new(state: &State, theme: &Theme, width: u16, height: u16, trend: Trend) -> Self {
        let world = state.shown();
        let digest = &state.view.table.digest;
        let mut free = usize::from(height);
        let mut take = |lines: usize| {
            let fits = lines <= free;
            free -= if fits { lines } else { 0 };
            fits
        };
        let dirs = world.logs.dirs.len();
        let mut bars = usize::from(dirs > 0 && !bars_show_nothing(world, digest) && take(1));
        let mut counts = Prose::default().line(counts(state, theme)).lines(width);
        // The headline says if no partition was scanned.
        if digest.total.partitions == digest.total.count(RowStatus::NotScanned) || !take(counts.len()) {
            counts.clear();
        }
        let has_share = dirs <= usize::from(height / 2).max(2);
        if bars > 0 && has_share && take(dirs - 1) {
            bars = dirs;
        }
        let mut paragraphs = Vec::new();
        paragraphs.extend(throughput(state, theme, width, trend).map(|line| vec![line]));
        let status = host::status(world, digest, state.now);
        paragraphs.extend(notes::prose(&status, theme).paragraphs(0, width));
        let shown = paragraphs.into_iter().take_while(|paragraph| take(paragraph.len()));
        let status = shown.flatten().collect();
        Self {
            phases: phases(world, theme).filter(|line| line.width() <= width.into() && take(1)),
            bars: canvas::cells(bars),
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
        canvas::cells(self.status.len() + self.counts.len())
    }

    /// Draws the phases and the bars in `top`, and the status and the counts in `bottom`.
    pub(super) fn render(self, state: &State, theme: &Theme, [top, bottom]: [Rect; 2], buf: &mut Buffer) {
        let heights = [u16::from(self.phases.is_some()), self.bars];
        let [phases, bars] = Layout::vertical(heights.map(Constraint::Length)).areas(top);
        Paragraph::new(self.phases.unwrap_or_default()).render(phases, buf);
        render_bars(state.shown(), &state.view.table.digest, theme, bars, buf);
        Paragraph::new([self.status, self.counts].concat()).render(bottom, buf);
    }
}

pub(super) fn headline(state: &State, theme: &Theme) -> Option<Span<'static>> {
    let note = host::headline(state.shown(), &state.view.table.digest)?;
    Some(Span::styled(note.text, notes::style(note.urgency, theme)))
}

/// Returns the count line, each count in its color.
pub(super) fn counts(state: &State, theme: &Theme) -> Vec<Span<'static>> {
    let mut spans = Vec::new();
    for note in host::counts(&state.view.table.digest.total) {
        if !spans.is_empty() {
            spans.push(Span::styled(", ", theme.text));
        }
        spans.push(Span::styled(note.text, notes::style(note.urgency, theme)));
    }
    spans
}

/// Returns `✓ Launch › ● Load partitions › Catch up › Open` during a startup.
fn phases(world: &World, theme: &Theme) -> Option<Line<'static>> {
    let current = world.is_starting()?.report.phase;
    let mut line = Line::default();
    for (phase, name) in PHASES {
        if phase != StartupPhase::Starting {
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
    let slowest = host::slowest_text(world, &state.view.table.digest);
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
        Activity::Startup(startup) => startup.report.phase == StartupPhase::Loading,
        Activity::Scan(_) | Activity::Apply(_) => true,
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

/// Draws one line for each log dir. If `area` is too low for that, it draws one line for all of them.
pub(super) fn render_bars(world: &World, digest: &Digest, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let dirs = &world.logs.dirs;
    let activity = Activity::of(world)
        .filter(|activity| !matches!(activity, Activity::Startup(startup) if !startup.has_logs_to_load()));
    let is_merged = dirs.len() > usize::from(area.height);
    let is_startup = matches!(activity, Some(Activity::Startup(_)));
    let row = |index: usize| {
        let dir = if !is_merged || dirs.len() == 1 { dirs.get(index) } else { None };
        let label = dir.map_or_else(|| format!("{} dirs", dirs.len()), |dir| dir.label.clone());
        let mut cells = vec![Cell::text(label, theme.title)];
        let tally = dir.and(digest.dirs.get(index)).unwrap_or(&digest.total);
        cells.extend(match (activity, dir) {
            (_, Some(dir)) if is_offline(world, dir) => {
                vec![Cell::drawn(|_| vec![Span::styled("OFFLINE", theme.danger)])]
            }
            (None, Some(dir)) if dir.stop.is_none() && tally.partitions == 0 => {
                vec![Cell::drawn(|_| vec![Span::styled("unreadable", theme.warn)])]
            }
            (Some(activity), _) => {
                let mut meter = if !is_merged && let Some(dir) = dir {
                    activity.dir(dir).unwrap_or_default()
                } else {
                    activity.total()
                };
                // A scan also counts the metadata log, which is no partition on screen.
                if let (Activity::Scan(_), Some(items)) = (activity, &mut meter.items)
                    && items.total == tally.partitions + 1
                {
                    (items.done, items.total) = (items.done.min(tally.partitions), tally.partitions);
                }
                let mut cells = moving_cells(meter, theme);
                if is_startup {
                    cells.remove(TIME_LEFT_CELL);
                }
                cells
            }
            (None, _) => still_cells(tally, shutdown_label(world, dir), theme),
        });
        TableRow::new(cells)
    };
    let mut columns = vec![Column::name(""), Column::flexible("", MIN_BAR, MAX_BAR)];
    // `orders` has an entry for each text column after the bar: 0 always stays, and the highest is dropped first. The
    // columns are chosen by the screen width, so that the bar keeps a useful length.
    let orders: &[u8] = match (activity, area.width) {
        (Some(_), ..60) => &[0, 1, 2],
        (Some(_), 90..) if !is_startup => &[0, 1, 2, 3, 4],
        (Some(_), _) => &[0, 1, 2, 3],
        (None, 70..) if has_odd_dir(world) => &[1, 0, 2],
        (None, _) => &[1, 0],
    };
    columns.extend(orders.iter().map(|&order| Column::number("").optional(order)));
    let rows =
        Rows { columns: &columns, len: if is_merged { dirs.len().min(1) } else { dirs.len() }, cursor: None, row };
    DataTable::default().render(&rows, theme, area, buf);
}

/// Checks whether the bars would be empty, because the running broker's partitions have no results.
pub(super) fn bars_show_nothing(world: &World, digest: &Digest) -> bool {
    let is_unscanned = digest.total.count(RowStatus::NotScanned) == digest.total.partitions;
    world.is_live() && is_unscanned && Activity::of(world).is_none() && !has_odd_dir(world)
}

/// Checks whether the log dirs were left in different states. The header shows a state that all share.
fn has_odd_dir(world: &World) -> bool {
    let dirs = &world.logs.dirs;
    let first = shutdown_label(world, dirs.first());
    dirs.iter()
        .any(|dir| dir.stop.is_none() || world.is_offline(&dir.path) || shutdown_label(world, Some(dir)) != first)
}

fn is_offline(world: &World, dir: &DirRow) -> bool {
    let report = current_startup(world).and_then(|startup| startup.dir(dir));
    report.is_some_and(|report| report.offline)
}

/// Returns how the broker left a log dir. A running broker has no shutdown marker, so its absence means nothing then.
fn shutdown_label(world: &World, dir: Option<&DirRow>) -> &'static str {
    match dir.map(|dir| dir.stop) {
        _ if dir.is_some_and(|dir| world.is_offline(&dir.path)) => "offline",
        _ if world.is_broker_running() => "in use",
        _ if dir.is_some_and(|dir| world.logs.has_own_marker(&dir.path)) => "recovered",
        Some(Some(StopState::Clean)) => "clean shutdown",
        Some(Some(StopState::Unclean)) => "unclean shutdown",
        Some(None) => "unreadable",
        None => "",
    }
}

/// Returns the cells of a log dir that is being read. Their minimum widths keep the bar's length steady.
fn moving_cells(meter: Meter, theme: &Theme) -> Vec<Cell<'_>> {
    let Fraction { done, total } = meter.fraction().unwrap_or(Fraction { done: 0, total: 0 });
    let is_done = total > 0 && done == total;
    let style = if is_done { theme.good } else { theme.busy };
    let cell =
        |text: Option<String>, width: usize| Cell::text(format!("{:>width$}", text.unwrap_or_default()), theme.text);
    let digits = meter.items.map_or(0, |items| items.total.to_string().len()).max(2);
    let left = meter.seconds_left.map(|seconds| format!("{} left", text::duration(seconds)));
    // The figure next to the percentage is the one that it is computed from.
    let items = meter.items.map(|items| format!("{}/{}", items.done, items.total));
    let (amount, partitions) = match meter.bytes {
        Some(bytes) => (Some(text::bytes_of(bytes.done, bytes.total)), items),
        None => (items, None),
    };
    vec![
        Cell::drawn(move |width| gauge(done, total, width, style, theme)),
        cell(text::percent(done, total).map(|percent| format!("{percent}%")), 4),
        cell(amount, 13),
        cell(meter.rate.map(text::rate), 10),
        cell(left.or(is_done.then(|| "done".to_owned())), 15),
        cell(partitions.map(|count| format!("{count} partitions")), 2 * digits + 12),
    ]
}

/// Returns the cells of an idle log dir, whose bar shows the shares of healthy, warned, damaged and unread partitions.
fn still_cells<'a>(tally: &PartitionTally, shutdown: &'static str, theme: &'a Theme) -> Vec<Cell<'a>> {
    let unread = [RowStatus::Waiting, RowStatus::NotScanned, RowStatus::Skipped];
    let unread: u64 = unread.into_iter().map(|status| tally.count(status)).sum();
    let healthy = tally.count(RowStatus::Ok);
    let problems = tally.problems();
    let parts = [
        (healthy, '▇', theme.good),
        (tally.partitions - healthy - problems - unread, '▅', theme.warn),
        (problems, '▃', theme.danger),
        (unread.max(u64::from(tally.partitions == 0)), '·', theme.bar_rest),
    ];
    let partitions = text::plural(tally.partitions, "partition", "partitions");
    vec![
        Cell::drawn(move |width| stacked_bar(&parts, width)),
        Cell::text(partitions, theme.text),
        Cell::text(size_text(tally), theme.text),
        Cell::text(shutdown, theme.text),
    ]
}

fn size_text(tally: &PartitionTally) -> String {
    match (tally.lacks_bytes, tally.bytes) {
        (false, bytes) => text::bytes(bytes),
        (true, 0) => "unknown".to_owned(),
        (true, bytes) => format!(">{}", text::bytes(bytes)),
    }
}
