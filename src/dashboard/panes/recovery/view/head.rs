//! Draws the Recovery pane's lines about the whole host: startup phases, log dir bars, throughput, status and counts.
//!
//! The bar of a log dir shows its progress while it is read, and its results afterwards. Its `stop_state` says how the
//! broker stopped, and an unknown one is shown as unreadable.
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
    Cell, Column, DataTable, Prose, TableContent, TableRow, Theme, gauge, sparkline, stacked_bar, thin_out_curve,
};
use crate::dashboard::panes::recovery::state::progress::{Fraction, PartitionActivity, ProgressMeter};
use crate::dashboard::panes::recovery::state::{HostDigest, PartitionTally};
use crate::dashboard::panes::recovery::text::{current_startup, host};
use crate::dashboard::state::State;
use crate::dashboard::state::logs::row::DirRow;
use crate::dashboard::state::logs::status::RowStatus;
use crate::dashboard::state::world::World;
use crate::observe::server_log::StartupPhase;
use crate::plan::StopState;
use crate::present::text;

const MIN_SPARKLINE_WIDTH: u16 = 8;
const MAX_SPARKLINE_WIDTH: u16 = 40;

const PHASES: [(StartupPhase, &str); 4] = [
    (StartupPhase::Starting, "Launch"),
    (StartupPhase::Loading, "Load partitions"),
    (StartupPhase::CatchingUp, "Catch up"),
    (StartupPhase::Opening, "Open"),
];

const MIN_BAR_WIDTH: u16 = 10;
const MAX_BAR_WIDTH: u16 = 150;
/// The index of the time left among the `progress_cells`. During a startup, only the verdict gives that time.
const TIME_LEFT_CELL: usize = 4;

/// Where the throughput over time is drawn: as a sparkline beside the rate, or as a chart of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TrendStyle {
    Sparkline,
    Chart,
}

/// The *head*: the lines about the whole host above the table of partitions, as many as fit into a given height.
pub(super) struct PaneHead {
    phases: Option<Line<'static>>,
    bar_count: u16,
    /// The throughput and the status.
    status: Vec<Line<'static>>,
    counts: Vec<Line<'static>>,
}

impl PaneHead {
    /// Chooses the lines that fit into `width` columns and `height` lines. They get space in this order: one bar, the
    /// counts, a bar for each log dir, the throughput and the status, and the startup phases.
    pub(super) fn new(state: &State, theme: &Theme, width: u16, height: u16, trend: TrendStyle) -> Self {
        let world = state.world_on_screen();
        let digest = &state.view.recovery_table.digest;
        let mut free = usize::from(height);
        let mut try_reserve = |lines: usize| {
            let fits = lines <= free;
            free -= if fits { lines } else { 0 };
            fits
        };
        let dirs = world.logs.dirs.len();
        let mut bars = usize::from(dirs > 0 && !bars_show_nothing(world, digest) && try_reserve(1));
        let mut counts = Prose::default().line(count_spans(state, theme)).lines(width);
        // The headline says if no partition was scanned.
        if digest.total.partitions == digest.total.count(RowStatus::NotScanned) || !try_reserve(counts.len()) {
            counts.clear();
        }
        // The bars may take up to half of the lines.
        let all_bars_fit = dirs <= usize::from(height / 2).max(2);
        if bars > 0 && all_bars_fit && try_reserve(dirs - 1) {
            bars = dirs;
        }
        let mut paragraphs = Vec::from_iter(throughput_line(state, theme, width, trend).map(|line| vec![line]));
        let status = host::status_notes(world, digest, state.now);
        paragraphs.extend(notes::prose(&status, theme).wrapped_paragraphs(0, width));
        let fitting = paragraphs.into_iter().take_while(|paragraph| try_reserve(paragraph.len()));
        let status = fitting.flatten().collect();
        Self {
            phases: phases_line(world, theme).filter(|line| line.width() <= width.into() && try_reserve(1)),
            bar_count: canvas::cells(bars),
            status,
            counts,
        }
    }

    pub(super) fn height(&self) -> u16 {
        self.top_height() + self.bottom_height()
    }

    pub(super) fn top_height(&self) -> u16 {
        u16::from(self.phases.is_some()) + self.bar_count
    }

    pub(super) fn bottom_height(&self) -> u16 {
        canvas::cells(self.status.len() + self.counts.len())
    }

    /// Draws the phases and the bars in `top`, and the status and the counts in `bottom`.
    pub(super) fn render(self, state: &State, theme: &Theme, [top, bottom]: [Rect; 2], buf: &mut Buffer) {
        let heights = [u16::from(self.phases.is_some()), self.bar_count];
        let [phases, bars] = Layout::vertical(heights.map(Constraint::Length)).areas(top);
        Paragraph::new(self.phases.unwrap_or_default()).render(phases, buf);
        render_dir_bars(state.world_on_screen(), &state.view.recovery_table.digest, theme, bars, buf);
        Paragraph::new([self.status, self.counts].concat()).render(bottom, buf);
    }
}

pub(super) fn headline(state: &State, theme: &Theme) -> Option<Span<'static>> {
    let note = host::headline(state.world_on_screen(), &state.view.recovery_table.digest)?;
    Some(Span::styled(note.text, notes::urgency_style(note.urgency, theme)))
}

pub(super) fn count_spans(state: &State, theme: &Theme) -> Vec<Span<'static>> {
    let mut spans = Vec::new();
    for note in host::count_notes(&state.view.recovery_table.digest.total) {
        if !spans.is_empty() {
            spans.push(Span::styled(", ", theme.text));
        }
        spans.push(Span::styled(note.text, notes::urgency_style(note.urgency, theme)));
    }
    spans
}

/// Returns `✓ Launch › ● Load partitions › Catch up › Open` during a startup.
fn phases_line(world: &World, theme: &Theme) -> Option<Line<'static>> {
    let current = world.startup_in_progress()?.report.phase;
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
fn throughput_line(state: &State, theme: &Theme, available: u16, trend: TrendStyle) -> Option<Line<'static>> {
    let world = state.world_on_screen();
    let rate = PartitionActivity::current(world)?.host_meter().bytes_per_s.map(text::rate);
    let slowest = host::slowest_text(world, &state.view.recovery_table.digest);
    let both = [rate.as_deref(), slowest.as_deref()].into_iter().flatten().collect::<Vec<_>>().join("  ");
    let mut candidates = [Some(both), slowest, rate].into_iter().flatten();
    let text = candidates.find(|text| !text.is_empty() && width(text) <= available)?;
    let length = available.saturating_sub(width(&text) + 1).min(MAX_SPARKLINE_WIDTH);
    let mut line = Line::default();
    if trend == TrendStyle::Sparkline && length >= MIN_SPARKLINE_WIDTH && world.logs.read_rates.has_trend() {
        // The length changes in steps, so that the line does not move with each digit of the text.
        let length = length - length % MIN_SPARKLINE_WIDTH;
        let values = world.logs.read_rates.trend(length.into());
        line.push_span(Span::styled(sparkline(&values, length) + " ", theme.busy));
    }
    line.push_span(Span::styled(text, theme.text));
    Some(line)
}

/// Checks whether partitions are being read, and for long enough to draw the throughput.
pub(super) fn has_throughput_trend(world: &World) -> bool {
    let is_reading = PartitionActivity::current(world).is_some_and(|activity| match activity {
        PartitionActivity::Startup(startup) => startup.report.phase == StartupPhase::Loading,
        PartitionActivity::Scan(_) | PartitionActivity::Job(_) => true,
    });
    is_reading && world.logs.read_rates.has_trend()
}

/// Draws the throughput of the whole run under a title, with its scale on the left.
pub(super) fn render_throughput_chart(world: &World, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let [title, area] = Layout::vertical([Constraint::Length(1), Constraint::Fill(1)]).areas(area);
    Paragraph::new(Span::styled("THROUGHPUT", theme.heading())).render(title, buf);
    let rates = &world.logs.read_rates;
    let peak = text::rate(rates.peak_rate());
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
    let percent = |rate| text::percent(rate, rates.peak_rate()).and_then(|percent| u32::try_from(percent).ok());
    let points: Vec<(f64, f64)> = (0..plot.width)
        .zip(rates.trend(plot.width.into()))
        .map(|(x, rate)| (f64::from(x), f64::from(percent(rate).unwrap_or(0))))
        .collect();
    let line = Dataset::default().graph_type(GraphType::Line).marker(Marker::Block);
    Chart::new(vec![line.style(theme.busy).data(&points)])
        .x_axis(Axis::default().bounds([0.0, f64::from(plot.width)]))
        .y_axis(Axis::default().bounds([0.0, 100.0]))
        .render(plot, buf);
    thin_out_curve(plot, buf);
}

/// Draws one line for each log dir. If `area` is too low for that, it draws one line for all of them.
pub(super) fn render_dir_bars(world: &World, digest: &HostDigest, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let dirs = &world.logs.dirs;
    let activity = match PartitionActivity::current(world) {
        Some(PartitionActivity::Startup(startup)) if !startup.has_logs_to_load() => None,
        activity => activity,
    };
    let has_one_bar = dirs.len() > usize::from(area.height);
    let is_startup = matches!(activity, Some(PartitionActivity::Startup(_)));
    let format_row = |index: usize| {
        let dir = if !has_one_bar || dirs.len() == 1 { dirs.get(index) } else { None };
        let label = dir.map_or_else(|| format!("{} dirs", dirs.len()), |dir| dir.label.clone());
        let mut cells = vec![Cell::text(label, theme.title)];
        let tally = dir.and(digest.by_dir.get(index)).unwrap_or(&digest.total);
        cells.extend(match (activity, dir) {
            (_, Some(dir)) if went_offline_at_startup(world, dir) => {
                vec![Cell::by_width(|_| vec![Span::styled("OFFLINE", theme.danger)])]
            }
            (None, Some(dir)) if dir.stop_state.is_none() && tally.partitions == 0 => {
                vec![Cell::by_width(|_| vec![Span::styled("unreadable", theme.warn)])]
            }
            (Some(activity), _) => {
                let own_dir = if has_one_bar { None } else { dir };
                let mut cells = progress_cells(bar_meter(activity, own_dir, tally.partitions), theme);
                if is_startup {
                    cells.remove(TIME_LEFT_CELL);
                }
                cells
            }
            (None, _) => result_cells(tally, shutdown_label(world, dir), theme),
        });
        TableRow::new(cells)
    };
    let mut columns = vec![Column::name(""), Column::flexible("", MIN_BAR_WIDTH, MAX_BAR_WIDTH)];
    // Each text column after the bar has a drop order: 0 always stays, and the highest is dropped first. A narrow
    // screen gets fewer of these columns, so that the bar keeps a useful length.
    let drop_orders: &[u8] = match (activity, area.width) {
        (Some(_), ..60) => &[0, 1, 2],
        (Some(_), 90..) if !is_startup => &[0, 1, 2, 3, 4],
        (Some(_), _) => &[0, 1, 2, 3],
        (None, 70..) if has_unusual_dir(world) => &[1, 0, 2],
        (None, _) => &[1, 0],
    };
    columns.extend(drop_orders.iter().map(|&order| Column::number("").optional(order)));
    let len = if has_one_bar { 1 } else { dirs.len() };
    DataTable::default().render(&TableContent { columns: &columns, len, cursor: None, format_row }, theme, area, buf);
}

/// Returns the progress of `dir`, or else of the host. `partitions` is the number that the pane lists for it.
fn bar_meter(activity: PartitionActivity<'_>, dir: Option<&DirRow>, partitions: u64) -> ProgressMeter {
    let mut meter = dir.map_or_else(|| activity.host_meter(), |dir| activity.dir_meter(dir).unwrap_or_default());
    // A scan also counts the metadata log, which is no partition on screen.
    if let (PartitionActivity::Scan(_), Some(items)) = (activity, &mut meter.items)
        && items.total == partitions + 1
    {
        *items = Fraction { done: items.done.min(partitions), total: partitions };
    }
    meter
}

/// Checks whether the bars would be empty, because the running broker's partitions have no results.
pub(super) fn bars_show_nothing(world: &World, digest: &HostDigest) -> bool {
    let is_unscanned = digest.total.count(RowStatus::NotScanned) == digest.total.partitions;
    world.is_broker_sampled() && is_unscanned && PartitionActivity::current(world).is_none() && !has_unusual_dir(world)
}

/// Checks whether a log dir is offline, unreadable or in another state than the others. Otherwise the dashboard's
/// title line shows the state that all share.
fn has_unusual_dir(world: &World) -> bool {
    let dirs = &world.logs.dirs;
    let first = shutdown_label(world, dirs.first());
    dirs.iter().any(|dir| {
        dir.stop_state.is_none() || world.is_dir_offline(&dir.path) || shutdown_label(world, Some(dir)) != first
    })
}

fn went_offline_at_startup(world: &World, dir: &DirRow) -> bool {
    current_startup(world).and_then(|startup| startup.dir_report(dir)).is_some_and(|report| report.offline)
}

/// Returns how the broker left a log dir. A running broker has no shutdown marker, so its absence means nothing then.
fn shutdown_label(world: &World, dir: Option<&DirRow>) -> &'static str {
    match dir.map(|dir| dir.stop_state) {
        _ if dir.is_some_and(|dir| world.is_dir_offline(&dir.path)) => "offline",
        _ if world.is_broker_running() => "in use",
        // krescue, and not Kafka, wrote the clean shutdown marker.
        _ if dir.is_some_and(|dir| world.logs.has_own_marker(&dir.path)) => "recovered",
        Some(Some(StopState::Clean)) => "clean shutdown",
        Some(Some(StopState::Unclean)) => "unclean shutdown",
        Some(None) => "unreadable",
        None => "",
    }
}

/// Returns the cells of a log dir that is being read. Their minimum widths keep the bar's length steady.
fn progress_cells(meter: ProgressMeter, theme: &Theme) -> Vec<Cell<'_>> {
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
        Some(bytes) => (Some(text::bytes_out_of(bytes.done, bytes.total)), items),
        None => (items, None),
    };
    vec![
        Cell::by_width(move |width| gauge(done, total, width, style, theme)),
        cell(text::percent(done, total).map(|percent| format!("{percent}%")), 4),
        cell(amount, 13),
        cell(meter.bytes_per_s.map(text::rate), 10),
        cell(left.or(is_done.then(|| "done".to_owned())), 15),
        cell(partitions.map(|count| format!("{count} partitions")), 2 * digits + 12),
    ]
}

/// Returns the cells of an idle log dir, whose bar shows the shares of healthy, warned, damaged and unread partitions.
fn result_cells<'a>(tally: &PartitionTally, shutdown: &'static str, theme: &'a Theme) -> Vec<Cell<'a>> {
    let unread = [RowStatus::Waiting, RowStatus::NotScanned, RowStatus::Skipped];
    let unread: u64 = unread.into_iter().map(|status| tally.count(status)).sum();
    let healthy = tally.count(RowStatus::Ok);
    let problems = tally.problem_count();
    let parts = [
        (healthy, '▇', theme.good),
        (tally.partitions - healthy - problems - unread, '▅', theme.warn),
        (problems, '▃', theme.danger),
        (unread.max(u64::from(tally.partitions == 0)), '·', theme.bar_rest),
    ];
    let partitions = text::plural(tally.partitions, "partition", "partitions");
    vec![
        Cell::by_width(move |width| stacked_bar(&parts, width)),
        Cell::text(partitions, theme.text),
        Cell::text(size_text(tally), theme.text),
        Cell::text(shutdown, theme.text),
    ]
}

fn size_text(tally: &PartitionTally) -> String {
    match (tally.is_size_incomplete, tally.bytes) {
        (false, bytes) => text::bytes(bytes),
        (true, 0) => "unknown".to_owned(),
        (true, bytes) => format!(">{}", text::bytes(bytes)),
    }
}
