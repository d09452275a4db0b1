//! Draws pane 1: the writes, the summaries of Recovery, Segments, Volumes and Replicas, and the newest events.
//!
//! The space is divided among the summaries by what they have to show. The Writes box at the top shows what the running
//! broker is writing now, as a graph of the host and a list of the fastest topics:
//!
//! ```text
//! ┌ Writes ──────────────── 1.42 MiB/s, this broker accepts writes ┐
//! │ ▃▄▅▆▇█▇▆▅▄▃▃▄▅▆▇█▇▆▅▄▃▃▄▅▆▇█▇▆▅▄  last 2 min, 0 to 2.10 MiB/s │
//! │ clicks  ▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅   512 KiB/s │
//! │ orders  ▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅                         208 KiB/s │
//! ```

use crossterm::event::{KeyCode, KeyEvent};
use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Margin, Rect};
use ratatui::text::Span;
use ratatui::widgets::{Sparkline, Widget as _};

use super::state::OverviewFocus;
use crate::check::health::WriteStatus;
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::kit::is_internal_topic;
use crate::dashboard::kit::view::canvas::{put, put_right};
use crate::dashboard::kit::view::drawn::{ClickTarget, mark_clickable};
use crate::dashboard::kit::view::{
    Cell, Column, DataTable, KeyHint, PaneFrame, TableRow, Theme, cells, rows_of, size_bar,
};
use crate::dashboard::panes::controller::{ControllerPage, pane_title};
use crate::dashboard::panes::log::view::EventLogPane;
use crate::dashboard::panes::recovery::view::summary::RecoverySummary;
use crate::dashboard::panes::replicas::view::summary::ReplicasSummary;
use crate::dashboard::panes::segments::view::summary::SegmentsSummary;
use crate::dashboard::panes::volumes::view::summary::VolumesSummary;
use crate::dashboard::screen::keymap::{self, Binding, act, binding};
use crate::dashboard::screen::pane::{Pane, Summary, SummaryHeight};
use crate::dashboard::state::State;
use crate::dashboard::state::logs::write_rates::WriteRates;
use crate::dashboard::verdict::HostVerdict;
use crate::plan::loss::RecordState;
use crate::present::text;

const FOCUS_HINTS_MIN_WIDTH: u16 = 110;

const TWO_COLUMNS_MIN_WIDTH: u16 = 116;
const BORDER_LINES: u16 = 2;
/// The lines of the Events pane, borders included.
const MIN_EVENTS_HEIGHT: u16 = 4;
const MAX_EVENTS_HEIGHT: u16 = 10;
const MAX_WRITES_HEIGHT: u16 = 12;
/// The Events pane is left out if a summary would get fewer lines than this.
const COMFORTABLE_HEIGHT: u16 = 8;

/// From this width on, the topics stand beside the graph.
const WIDE_WRITES_MIN_WIDTH: u16 = 100;
/// The columns of the caption beside a graph of one line.
const CAPTION_WIDTH: u16 = 30;
/// The summary of the writes asks for no more topics than this.
const MAX_TOPICS: usize = 5;

static KEYS: [Binding; 3] = [
    binding(&[KeyCode::Enter], "Enter", "Open the focused pane", act(Action::Enter)),
    binding(&[KeyCode::Tab, KeyCode::Down], "Tab ↓", "Focus the next pane", act(Action::CyclePane(1))),
    binding(&[KeyCode::BackTab, KeyCode::Up], "Shift-Tab ↑", "Focus the previous pane", act(Action::CyclePane(-1))),
];

#[derive(Debug)]
pub(crate) struct OverviewPane {
    shows_event_times: bool,
    last_frame_width: u16,
}

impl OverviewPane {
    pub(crate) fn new(shows_event_times: bool) -> Self {
        Self { shows_event_times, last_frame_width: 0 }
    }
}

impl Pane for OverviewPane {
    fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        self.last_frame_width = area.width;
        let summaries = OverviewFocus::PANES.map(|pane| summary_of(pane, state));
        let width = PaneFrame::inner_width(pane_width(area));
        let heights = summaries.map(|summary| summary.height(state, width));
        // Only a broker that has started has its file sizes sampled, which the write rates need.
        let is_live = state.world_on_screen().is_broker_sampled();
        let writes = is_live.then(|| WritesSummary.height(state, PaneFrame::inner_width(area.width)));
        let layout = arrange(area, writes, heights);
        if let Some(area) = layout.writes {
            mark_clickable(area, ClickTarget::Action(Action::ShowPane(PaneId::Segments)));
            let frame =
                PaneFrame::titled("Writes").with_sample_age(state).headline(WritesSummary.headline(state, theme));
            let inner = frame.render(theme, area, buf);
            WritesSummary.render(state, theme, inner, buf);
        }
        let focus = state.view.focus.pane();
        let mut focused_area = Rect::ZERO;
        for ((pane, summary), area) in OverviewFocus::PANES.into_iter().zip(summaries).zip(layout.panes) {
            // A dedicated controller shows other pages in place of two panes. Those and Replicas show no file sizes, so
            // their titles need no age.
            let frame = if pane == PaneId::Replicas || ControllerPage::in_place_of(pane, state).is_some() {
                PaneFrame::titled(format!("{} {}", pane.digit(), pane_title(pane, state)))
            } else {
                PaneFrame::of_pane_with_age(pane, state)
            };
            let mut frame = frame.headline(summary.headline(state, theme));
            if pane == focus {
                frame = frame.border(theme.key);
                focused_area = area;
            }
            let index_of = |pane| OverviewFocus::PANES.iter().position(|candidate| *candidate == pane).unwrap_or(0);
            mark_clickable(area, ClickTarget::row(index_of(pane), index_of(focus)));
            let inner = frame.render(theme, area, buf);
            summary.render(state, theme, inner, buf);
        }
        // The hint marks the focus even without color. A border that two panes share has room only for an arrow.
        let y = focused_area.height.saturating_sub(1);
        let hint = " Enter Open ";
        if layout.has_own_borders && y > 0 {
            put_right(buf, focused_area.inner(Margin::new(1, 0)), (0, y), hint, theme.key);
        } else if !focused_area.is_empty() {
            buf.set_string(focused_area.x + 1, focused_area.y, "›", theme.key);
        }
        if let Some(area) = layout.events {
            mark_clickable(area, ClickTarget::Action(Action::ShowPane(PaneId::Log)));
            let inner = PaneFrame::titled("Events").render(theme, area, buf);
            EventLogPane::render_newest(self.shows_event_times, state, theme, inner, buf);
        }
    }

    fn on_key(&self, _state: &State, key: KeyEvent) -> Option<Action> {
        keymap::action_for_key(&KEYS, key, 1).or_else(|| keymap::action_for_key(&keymap::MOVE_KEYS, key, 1))
    }

    fn bindings(&self, _state: &State) -> Vec<&'static Binding> {
        KEYS.iter().collect()
    }

    fn key_hints(&self, state: &State) -> Vec<KeyHint> {
        let mut hints = Vec::new();
        if self.last_frame_width >= FOCUS_HINTS_MIN_WIDTH {
            hints.extend([KeyHint::new("Tab", "Next pane"), KeyHint::new("Enter", "Open")]);
        }
        // If a startup would delete records, offer to recover and to read them.
        let mut losses = state.world.logs.loss_at_startup().into_iter().flat_map(|account| &account.entries);
        if losses.any(|loss| loss.first_offset.is_some() && loss.state != RecordState::Expired) {
            hints.extend([KeyHint::new("R", "Recover"), KeyHint::new("V", "Records")]);
        }
        hints
    }
}

fn summary_of(pane: PaneId, state: &State) -> &'static dyn Summary {
    match (ControllerPage::in_place_of(pane, state), pane) {
        (Some(ControllerPage::Quorum), _) => &ControllerPage::Quorum,
        (Some(ControllerPage::MetadataLog), _) => &ControllerPage::MetadataLog,
        (None, PaneId::Segments) => &SegmentsSummary,
        (None, PaneId::Volumes) => &VolumesSummary,
        (None, PaneId::Replicas) => &ReplicasSummary,
        (None, _) => &RecoverySummary,
    }
}

/// The areas of the overview, frames included.
struct Arrangement {
    /// Recovery, Segments, Volumes and Replicas.
    panes: [Rect; 4],
    writes: Option<Rect>,
    events: Option<Rect>,
    /// False on a low screen, where neighbors share a border.
    has_own_borders: bool,
}

/// Returns the width of the narrowest pane.
fn pane_width(area: Rect) -> u16 {
    if area.width < TWO_COLUMNS_MIN_WIDTH { area.width } else { area.width / 2 }
}

/// Lays out the boxes in one or two columns. `writes` is the height of the top box, which only a running broker has.
fn arrange(area: Rect, writes: Option<SummaryHeight>, heights: [SummaryHeight; 4]) -> Arrangement {
    if area.width >= TWO_COLUMNS_MIN_WIDTH {
        return in_two_columns(area, writes, heights);
    }
    let column: Vec<SummaryHeight> = writes.into_iter().chain(heights).collect();
    let (area, events) = split_events(area, &[&column]);
    let has_own_borders = framed_lines(&column, |height| height.min) <= area.height;
    let mut areas = stack(area, &column, has_own_borders).into_iter();
    let writes = writes.and_then(|_| areas.next());
    let panes = heights.map(|_| areas.next().unwrap_or_default());
    Arrangement { panes, writes, events, has_own_borders }
}

fn in_two_columns(area: Rect, writes: Option<SummaryHeight>, heights: [SummaryHeight; 4]) -> Arrangement {
    let [recovery, segments, volumes, replicas] = heights;
    // The rows line up unless that would take lines from a pane that needs them.
    let rows = [row_height(recovery, volumes), row_height(segments, replicas)];
    let writes_height = writes.map_or(0, |height| {
        // The graph grows into the lines that no other pane can fill.
        let others = framed_lines(&rows, |height| height.max_useful).saturating_add(MAX_EVENTS_HEIGHT + BORDER_LINES);
        let unused = area.height.saturating_sub(others).min(MAX_WRITES_HEIGHT);
        (area.height / 5).clamp(height.min, height.max_useful.max(height.min)).max(unused) + BORDER_LINES
    });
    let [top, area] = Layout::vertical([Constraint::Length(writes_height), Constraint::Fill(1)]).areas(area);
    let is_aligned = framed_lines(&rows, |height| height.max_useful).saturating_add(MIN_EVENTS_HEIGHT) <= area.height;
    let [left, right] = if is_aligned { [rows; 2] } else { [[recovery, segments], [volumes, replicas]] };
    let (area, events) = split_events(area, &[&left, &right]);
    let [left_area, right_area] = Layout::horizontal([Constraint::Fill(1); 2]).areas(area);
    let has_own_borders = true;
    let columns = [stack(left_area, &left, has_own_borders), stack(right_area, &right, has_own_borders)];
    let mut areas = columns.into_iter().flatten();
    let panes = heights.map(|_| areas.next().unwrap_or_default());
    Arrangement { panes, writes: writes.map(|_| top), events, has_own_borders }
}

fn row_height(a: SummaryHeight, b: SummaryHeight) -> SummaryHeight {
    SummaryHeight::new(a.min.max(b.min), a.max_useful.max(b.max_useful))
}

/// Returns the lines of a column of panes with their borders.
fn framed_lines(heights: &[SummaryHeight], lines: impl Fn(&SummaryHeight) -> u16) -> u16 {
    let framed = heights.iter().map(|height| lines(height).saturating_add(BORDER_LINES));
    framed.fold(0, u16::saturating_add)
}

/// Takes the Events pane off the bottom of `area` if the `columns` of summaries can spare the lines.
fn split_events(area: Rect, columns: &[&[SummaryHeight]]) -> (Rect, Option<Rect>) {
    let spare = |lines: fn(&SummaryHeight) -> u16| {
        let needed = columns.iter().map(|column| framed_lines(column, lines)).max();
        area.height.saturating_sub(needed.unwrap_or(0))
    };
    if spare(|height| height.max_useful.min(COMFORTABLE_HEIGHT).max(height.min)) < MIN_EVENTS_HEIGHT {
        return (area, None);
    }
    let height = spare(|height| height.max_useful).clamp(MIN_EVENTS_HEIGHT, MAX_EVENTS_HEIGHT);
    let [rest, events] = Layout::vertical([Constraint::Fill(1), Constraint::Length(height)]).areas(area);
    (rest, Some(events))
}

fn stack(area: Rect, heights: &[SummaryHeight], has_own_borders: bool) -> Vec<Rect> {
    let count = cells(heights.len());
    let overlap = u16::from(!has_own_borders);
    let borders = count * BORDER_LINES - (count - 1) * overlap;
    let mut y = area.y;
    let place = |lines: u16| {
        let pane = Rect::new(area.x, y, area.width, lines + BORDER_LINES);
        y = y.saturating_add(pane.height - overlap);
        pane.intersection(area)
    };
    distribute_lines(area.height.saturating_sub(borders), heights).into_iter().map(place).collect()
}

/// Divides `lines` among panes: first up to each pane's minimum, then up to its maximum. The pane with the highest
/// maximum gets the rest, because it is the likeliest to have more to show.
fn distribute_lines(mut lines: u16, heights: &[SummaryHeight]) -> Vec<u16> {
    let mut pane_lines = vec![0; heights.len()];
    let limits: [fn(&SummaryHeight) -> u16; 2] = [|height| height.min, |height| height.max_useful];
    for limit in limits {
        // Each round grows the pane whose next useful height is the lowest, among those that `lines` can pay for.
        loop {
            let growths = pane_lines.iter_mut().zip(heights).filter_map(|(current, height)| {
                let next = if *current == height.min { height.next_useful } else { *current + 1 };
                let can_grow = *current < limit(height) && next - *current <= lines;
                can_grow.then_some((next, current))
            });
            let Some((next, current)) = growths.min_by_key(|(next, _)| *next) else { break };
            lines -= next - *current;
            *current = next;
        }
    }
    if let Some((largest, _)) = pane_lines.iter_mut().zip(heights).max_by_key(|(_, height)| height.max_useful) {
        *largest += lines;
    }
    pane_lines
}

struct WritesSummary;

impl Summary for WritesSummary {
    fn headline(&self, state: &State, theme: &Theme) -> Option<Span<'static>> {
        let rate = text::rate(state.world_on_screen().logs.write_rates()?.total());
        Some(match HostVerdict::from_state(state).writes {
            WriteStatus::Accepted { .. } => Span::styled(format!("{rate}, this broker accepts writes"), theme.good),
            WriteStatus::Refused(_) | WriteStatus::RefusedInLog => {
                Span::styled(format!("{rate}, some writes are refused"), theme.danger)
            }
            WriteStatus::Unknown => Span::styled(rate, theme.text),
        })
    }

    /// The height depends on the topics that exist, because those that are being written come and go.
    fn height(&self, state: &State, width: u16) -> SummaryHeight {
        let topics = state.world_on_screen().logs.topics().iter().filter(|topic| !is_internal_topic(topic));
        let topics = cells(topics.take(MAX_TOPICS).count()).max(1);
        if width >= WIDE_WRITES_MIN_WIDTH {
            SummaryHeight::new(3, topics.max(3) + 1)
        } else {
            SummaryHeight::new(1 + topics.min(2), 1 + topics)
        }
    }

    fn render(&self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let Some(writes) = state.world_on_screen().logs.write_rates() else {
            put(buf, area, (0, 0), "Measuring the write rates…", theme.busy);
            return;
        };
        let [graph, topics] = if area.width >= WIDE_WRITES_MIN_WIDTH {
            Layout::horizontal([Constraint::Fill(1); 2]).spacing(4).areas(area)
        } else {
            let graph = area.height.saturating_sub(cells(MAX_TOPICS)).max(1);
            Layout::vertical([Constraint::Length(graph), Constraint::Fill(1)]).areas(area)
        };
        render_graph(writes, theme, graph, buf);
        if writes.topic_rates().is_empty() {
            let idle_time = writes.idle_since().and_then(|since| text::span(since, state.now));
            let text = format!("Nothing was written in the last {}.", idle_time.as_deref().unwrap_or("second"));
            put(buf, topics, (0, 0), &text, theme.text);
        } else {
            render_topics(writes, theme, topics, buf);
        }
    }
}

/// Draws the host's write rate over time. The caption is below the graph, or beside a graph of one line.
fn render_graph(writes: &WriteRates, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let plot = if area.height > 1 {
        Rect { height: area.height - 1, ..area }
    } else {
        Rect { width: area.width.saturating_sub(CAPTION_WIDTH), ..area }
    };
    let graph = writes.graph(plot.width);
    let peak = graph.rates.iter().flatten().copied().max().unwrap_or(0);
    // A rate above zero gets at least the lowest block, which is an eighth of a line.
    let min_bar = peak.div_ceil(u64::from(plot.height.max(1)) * 8);
    let bars = graph.rates.iter().map(|rate| rate.filter(|rate| *rate > 0).map_or(0, |rate| rate.max(min_bar)));
    Sparkline::default().data(bars).max(peak.max(1)).style(theme.busy).render(plot, buf);
    for (x, rate) in (0..).zip(&graph.rates) {
        let mark = match rate {
            None => "·",
            Some(0) => "_",
            Some(_) => continue,
        };
        put(buf, plot, (x, plot.height.saturating_sub(1)), mark, theme.bar_rest);
    }
    let caption = format!("last {} min, 0 to {}", graph.minutes, text::rate(peak));
    put_right(buf, area, (0, area.height.saturating_sub(1)), &caption, theme.text);
}

fn render_topics(writes: &WriteRates, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let topics = writes.topic_rates();
    let title = |title| if area.height > 3 { title } else { "" };
    let columns = [Column::name(title("FASTEST TOPICS")), Column::flexible("", 4, u16::MAX), Column::number("")];
    let fastest = topics.first().map_or(0, |(_, rate)| *rate);
    let rows = rows_of(&columns, topics, None, |(topic, rate)| {
        TableRow::new(vec![
            Cell::text(topic, theme.text),
            Cell::by_width(move |width| size_bar(*rate, fastest, width, theme.busy, theme)),
            Cell::text(format!("{:>10}", text::rate(*rate)), theme.text),
        ])
    });
    DataTable::default().render(&rows, theme, area, buf);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn heights(wanted: [u16; 4]) -> [SummaryHeight; 4] {
        wanted.map(|wanted| SummaryHeight::new(2, wanted))
    }

    #[test]
    fn no_pane_is_left_empty_while_another_needs_lines() {
        assert_eq!(distribute_lines(20, &heights([2, 30, 3, 4])), [2, 11, 3, 4]);
        let layout = arrange(Rect::new(0, 0, 120, 27), None, heights([3, 40, 40, 3]));
        assert_eq!(layout.panes.map(|pane| pane.height), [5, 18, 18, 5]);
    }

    #[test]
    fn a_pane_with_little_to_show_gets_no_more_lines() {
        let layout = arrange(Rect::new(0, 0, 160, 39), Some(SummaryHeight::new(3, 6)), heights([7, 24, 14, 3]));
        assert_eq!(layout.writes.map(|area| area.height), Some(8));
        assert_eq!(layout.panes.map(|pane| pane.height), [9, 18, 22, 5]);
    }

    #[test]
    fn a_pane_gets_no_lines_that_it_cannot_use() {
        let panes = [SummaryHeight::new(2, 9), SummaryHeight { min: 1, max_useful: 6, next_useful: 5 }];
        assert_eq!((distribute_lines(7, &panes), distribute_lines(10, &panes)), (vec![6, 1], vec![5, 5]));
    }

    #[test]
    fn rows_line_up_when_everything_fits() {
        let layout = arrange(Rect::new(0, 0, 120, 27), None, heights([3, 8, 6, 4]));
        assert_eq!(layout.panes.map(|pane| pane.height), [8, 10, 8, 10]);
        assert_eq!(layout.events.map(|area| area.height), Some(9));
    }

    #[test]
    fn a_low_screen_shares_borders_to_keep_two_lines_for_each_pane() {
        let layout = arrange(Rect::new(0, 0, 80, 13), None, heights([9; 4]));
        assert!(!layout.has_own_borders);
        assert_eq!(layout.panes.map(|pane| (pane.y, pane.height)), [(0, 4), (3, 4), (6, 4), (9, 4)]);
    }
}
