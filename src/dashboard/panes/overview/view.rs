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

use super::state::Focus;
use crate::check::health::Writes;
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::kit::is_internal;
use crate::dashboard::kit::view::canvas::{put, put_right};
use crate::dashboard::kit::view::drawn::{ClickTarget, clickable};
use crate::dashboard::kit::view::{
    Cell, Column, DataTable, KeyHint, PaneFrame, TableRow, Theme, cells, rows_of, size_bar,
};
use crate::dashboard::panes::controller::{ControllerPage, pane_title};
use crate::dashboard::panes::log::view::LogPane;
use crate::dashboard::panes::recovery::view::summary::RecoverySummary;
use crate::dashboard::panes::replicas::view::summary::ReplicasSummary;
use crate::dashboard::panes::segments::view::summary::SegmentsSummary;
use crate::dashboard::panes::volumes::view::summary::VolumesSummary;
use crate::dashboard::screen::keymap::{self, Binding, act, binding};
use crate::dashboard::screen::pane::{Height, Pane, Summary};
use crate::dashboard::state::State;
use crate::dashboard::state::logs::write_rates::WriteRates;
use crate::dashboard::verdict::HostVerdict;
use crate::plan::loss::RecordState;
use crate::present::text;

/// From this width on, the footer has room for the keys that move the focus.
const WIDE_FOOTER: u16 = 110;

/// From this width on, the panes stand in two columns.
const TWO_COLUMNS: u16 = 116;
/// The top and the bottom border of a pane.
const BORDERS: u16 = 2;
/// The lines of the Events pane, borders included.
const MIN_EVENTS: u16 = 4;
const MAX_EVENTS: u16 = 10;
/// The most lines of the Writes pane.
const MAX_GRAPH: u16 = 12;
/// The Events pane is left out if a summary would get fewer lines than this.
const COMFORTABLE: u16 = 8;

/// From this width on, the topics stand beside the graph.
const WRITES_SIDE_BY_SIDE: u16 = 100;
/// The columns of the caption beside a graph of one line.
const CAPTION_WIDTH: u16 = 30;
/// The summary of the writes asks for no more topics than this.
const MAX_TOPICS: usize = 5;

static KEYS: [Binding; 3] = [
    binding(&[KeyCode::Enter], "Enter", "Open the focused pane", act(Action::Enter)),
    binding(&[KeyCode::Tab, KeyCode::Down], "Tab ↓", "Focus the next pane", act(Action::BesidePane(1))),
    binding(&[KeyCode::BackTab, KeyCode::Up], "Shift-Tab ↑", "Focus the previous pane", act(Action::BesidePane(-1))),
];

#[derive(Debug)]
pub(crate) struct OverviewPane {
    log_times: bool,
    /// The width at the last frame.
    width: u16,
}

impl OverviewPane {
    /// Returns the pane. `times` decides whether events begin with their time.
    pub(crate) fn new(times: bool) -> Self {
        Self { log_times: times, width: 0 }
    }
}

impl Pane for OverviewPane {
    fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        self.width = area.width;
        let summaries = Focus::PANES.map(|pane| summary_of(pane, state));
        let width = PaneFrame::inner_width(pane_width(area));
        let heights = summaries.map(|summary| summary.height(state, width));
        let is_live = state.shown().is_live();
        let writes = is_live.then(|| WritesSummary.height(state, PaneFrame::inner_width(area.width)));
        let layout = arrange(area, writes, heights);
        if let Some(area) = layout.writes {
            clickable(area, ClickTarget::Act(Action::ShowPane(PaneId::Segments)));
            let frame = PaneFrame::titled("Writes").with_age(state).headline(WritesSummary.headline(state, theme));
            let inner = frame.render(theme, area, buf);
            WritesSummary.render(state, theme, inner, buf);
        }
        let focus = state.view.focus.pane();
        let mut focused_area = Rect::ZERO;
        for ((pane, summary), area) in Focus::PANES.into_iter().zip(summaries).zip(layout.panes) {
            let frame = if pane == PaneId::Replicas || ControllerPage::in_place_of(pane, state).is_some() {
                PaneFrame::titled(format!("{} {}", pane.digit(), pane_title(pane, state)))
            } else {
                PaneFrame::of_sizes(pane, state)
            };
            let mut frame = frame.headline(summary.headline(state, theme));
            if pane == focus {
                frame = frame.border(theme.key);
                focused_area = area;
            }
            let place = |pane| Focus::PANES.iter().position(|candidate| *candidate == pane).unwrap_or(0);
            clickable(area, ClickTarget::row(place(pane), place(focus)));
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
            clickable(area, ClickTarget::Act(Action::ShowPane(PaneId::Log)));
            let inner = PaneFrame::titled("Events").render(theme, area, buf);
            LogPane::tail(self.log_times, state, theme, inner, buf);
        }
    }

    fn on_key(&self, _state: &State, key: KeyEvent) -> Option<Action> {
        keymap::find(&KEYS, key, 1).or_else(|| keymap::find(&keymap::MOVES, key, 1))
    }

    fn bindings(&self, _state: &State) -> Vec<&'static Binding> {
        KEYS.iter().collect()
    }

    fn key_hints(&self, state: &State) -> Vec<KeyHint> {
        let mut hints = Vec::new();
        if self.width >= WIDE_FOOTER {
            hints.extend([KeyHint::new("Tab", "Next pane"), KeyHint::new("Enter", "Open")]);
        }
        let mut losses = state.world.logs.start_loss().into_iter().flat_map(|account| &account.entries);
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
    if area.width < TWO_COLUMNS { area.width } else { area.width / 2 }
}

/// Lays out the boxes in one or two columns. `writes` is the height of the top box, which only a running broker has.
fn arrange(area: Rect, writes: Option<Height>, heights: [Height; 4]) -> Arrangement {
    if area.width >= TWO_COLUMNS {
        return in_two_columns(area, writes, heights);
    }
    let column: Vec<Height> = writes.into_iter().chain(heights).collect();
    let (area, events) = split_events(area, &[&column]);
    let has_own_borders = framed_lines(&column, |height| height.min) <= area.height;
    let mut areas = stack(area, &column, has_own_borders).into_iter();
    let writes = writes.and_then(|_| areas.next());
    let panes = heights.map(|_| areas.next().unwrap_or_default());
    Arrangement { panes, writes, events, has_own_borders }
}

fn in_two_columns(area: Rect, writes: Option<Height>, heights: [Height; 4]) -> Arrangement {
    let [recovery, segments, volumes, replicas] = heights;
    // The rows line up unless that would take lines from a pane that needs them.
    let rows = [larger(recovery, volumes), larger(segments, replicas)];
    let band = writes.map_or(0, |height| {
        // The graph grows into the lines that no other pane can fill.
        let unused = area
            .height
            .saturating_sub(framed_lines(&rows, |height| height.wanted).saturating_add(MAX_EVENTS + BORDERS));
        (area.height / 5).clamp(height.min, height.wanted.max(height.min)).max(unused.min(MAX_GRAPH)) + BORDERS
    });
    let [top, area] = Layout::vertical([Constraint::Length(band), Constraint::Fill(1)]).areas(area);
    let is_aligned = framed_lines(&rows, |height| height.wanted).saturating_add(MIN_EVENTS) <= area.height;
    let [left, right] = if is_aligned { [rows; 2] } else { [[recovery, segments], [volumes, replicas]] };
    let (area, events) = split_events(area, &[&left, &right]);
    let [left_area, right_area] = Layout::horizontal([Constraint::Fill(1); 2]).areas(area);
    let mut areas = stack(left_area, &left, true).into_iter().chain(stack(right_area, &right, true));
    let panes = heights.map(|_| areas.next().unwrap_or_default());
    Arrangement { panes, writes: writes.map(|_| top), events, has_own_borders: true }
}

fn larger(a: Height, b: Height) -> Height {
    Height::new(a.min.max(b.min), a.wanted.max(b.wanted))
}

/// Returns the lines of a column of panes with their borders.
fn framed_lines(heights: &[Height], lines: impl Fn(&Height) -> u16) -> u16 {
    let framed = heights.iter().map(|height| lines(height).saturating_add(BORDERS));
    framed.fold(0, u16::saturating_add)
}

/// Takes the Events pane off the bottom of `area` if the `columns` of summaries can spare the lines.
fn split_events(area: Rect, columns: &[&[Height]]) -> (Rect, Option<Rect>) {
    let spare = |lines: fn(&Height) -> u16| {
        let needed = columns.iter().map(|column| framed_lines(column, lines)).max();
        area.height.saturating_sub(needed.unwrap_or(0))
    };
    if spare(|height| height.wanted.min(COMFORTABLE).max(height.min)) < MIN_EVENTS {
        return (area, None);
    }
    let height = spare(|height| height.wanted).clamp(MIN_EVENTS, MAX_EVENTS);
    let [rest, events] = Layout::vertical([Constraint::Fill(1), Constraint::Length(height)]).areas(area);
    (rest, Some(events))
}

/// Places panes one below the other.
fn stack(area: Rect, heights: &[Height], has_own_borders: bool) -> Vec<Rect> {
    let count = cells(heights.len());
    let overlap = u16::from(!has_own_borders);
    let borders = count * BORDERS - (count - 1) * overlap;
    let mut y = area.y;
    let place = |lines: u16| {
        let pane = Rect::new(area.x, y, area.width, lines + BORDERS);
        y = y.saturating_add(pane.height - overlap);
        pane.intersection(area)
    };
    share(area.height.saturating_sub(borders), heights).into_iter().map(place).collect()
}

/// Deals out `lines` one at a time: first up to each pane's minimum, then up to what it wants. The pane that wants the
/// most gets the rest, because it is the likeliest to have more to show.
fn share(mut lines: u16, heights: &[Height]) -> Vec<u16> {
    let mut given = vec![0; heights.len()];
    let limits: [fn(&Height) -> u16; 2] = [|height| height.min, |height| height.wanted];
    for limit in limits {
        loop {
            let steps = given.iter_mut().zip(heights).filter(|(given, height)| **given < limit(height));
            let steps =
                steps.map(|(given, height)| (if *given == height.min { height.next } else { *given + 1 }, given));
            let Some((next, given)) =
                steps.filter(|(next, given)| next - **given <= lines).min_by_key(|(next, _)| *next)
            else {
                break;
            };
            lines -= next - *given;
            *given = next;
        }
    }
    if let Some((largest, _)) = given.iter_mut().zip(heights).max_by_key(|(_, height)| height.wanted) {
        *largest += lines;
    }
    given
}

/// What the running broker is writing now.
struct WritesSummary;

impl Summary for WritesSummary {
    fn headline(&self, state: &State, theme: &Theme) -> Option<Span<'static>> {
        let rate = text::rate(state.shown().logs.writes()?.total());
        Some(match HostVerdict::of(state).writes {
            Writes::Accepted { .. } => Span::styled(format!("{rate}, this broker accepts writes"), theme.good),
            Writes::Refused(_) | Writes::RefusedInLog => {
                Span::styled(format!("{rate}, some writes are refused"), theme.danger)
            }
            Writes::Unknown => Span::styled(rate, theme.text),
        })
    }

    /// The height depends on the topics that exist, because those that are being written come and go.
    fn height(&self, state: &State, width: u16) -> Height {
        let topics = state.shown().logs.topics().iter().filter(|topic| !is_internal(topic));
        let topics = cells(topics.take(MAX_TOPICS).count()).max(1);
        if width >= WRITES_SIDE_BY_SIDE {
            Height::new(3, topics.max(3) + 1)
        } else {
            Height::new(1 + topics.min(2), 1 + topics)
        }
    }

    fn render(&self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let Some(writes) = state.shown().logs.writes() else {
            put(buf, area, (0, 0), "Measuring the write rates…", theme.busy);
            return;
        };
        let [graph, topics] = if area.width >= WRITES_SIDE_BY_SIDE {
            Layout::horizontal([Constraint::Fill(1); 2]).spacing(4).areas(area)
        } else {
            let graph = area.height.saturating_sub(cells(MAX_TOPICS)).max(1);
            Layout::vertical([Constraint::Length(graph), Constraint::Fill(1)]).areas(area)
        };
        render_graph(writes, theme, graph, buf);
        if writes.topics().is_empty() {
            let quiet = writes.quiet_since().and_then(|since| text::span(since, state.now));
            let text = format!("Nothing was written in the last {}.", quiet.as_deref().unwrap_or("second"));
            put(buf, topics, (0, 0), &text, theme.text);
        } else {
            render_topics(writes, theme, topics, buf);
        }
    }
}

/// The caption is below the graph, or beside a graph of one line.
fn render_graph(writes: &WriteRates, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let plot = if area.height > 1 {
        Rect { height: area.height - 1, ..area }
    } else {
        Rect { width: area.width.saturating_sub(CAPTION_WIDTH), ..area }
    };
    let graph = writes.graph(plot.width);
    let peak = graph.rates.iter().flatten().copied().max().unwrap_or(0);
    // A rate above zero gets at least the lowest block.
    let least = peak.div_ceil(u64::from(plot.height.max(1)) * 8);
    let bars = graph.rates.iter().map(|rate| rate.filter(|rate| *rate > 0).map_or(0, |rate| rate.max(least)));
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
    let topics = writes.topics();
    let title = |title| if area.height > 3 { title } else { "" };
    let columns = [Column::name(title("FASTEST TOPICS")), Column::flexible("", 4, u16::MAX), Column::number("")];
    let fastest = topics.first().map_or(0, |(_, rate)| *rate);
    let rows = rows_of(&columns, topics, None, |(topic, rate)| {
        TableRow::new(vec![
            Cell::text(topic, theme.text),
            Cell::drawn(move |width| size_bar(*rate, fastest, width, theme.busy, theme)),
            Cell::text(format!("{:>10}", text::rate(*rate)), theme.text),
        ])
    });
    DataTable::default().render(&rows, theme, area, buf);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn heights(wanted: [u16; 4]) -> [Height; 4] {
        wanted.map(|wanted| Height::new(2, wanted))
    }

    #[test]
    fn no_pane_is_left_empty_while_another_needs_lines() {
        assert_eq!(share(20, &heights([2, 30, 3, 4])), [2, 11, 3, 4]);
        let layout = arrange(Rect::new(0, 0, 120, 27), None, heights([3, 40, 40, 3]));
        assert_eq!(layout.panes.map(|pane| pane.height), [5, 18, 18, 5]);
    }

    #[test]
    fn a_pane_with_little_to_show_gets_no_more_lines() {
        let layout = arrange(Rect::new(0, 0, 160, 39), Some(Height::new(3, 6)), heights([7, 24, 14, 3]));
        assert_eq!(layout.writes.map(|area| area.height), Some(8));
        assert_eq!(layout.panes.map(|pane| pane.height), [9, 18, 22, 5]);
    }

    #[test]
    fn a_pane_gets_no_lines_that_it_cannot_use() {
        let panes = [Height::new(2, 9), Height { min: 1, wanted: 6, next: 5 }];
        assert_eq!((share(7, &panes), share(10, &panes)), (vec![6, 1], vec![5, 5]));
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
