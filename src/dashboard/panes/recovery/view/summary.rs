//! Draws the Recovery pane's box on the overview: the progress of each log dir and the partitions that need attention.

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::text::{Line, Span};
use ratatui::widgets::{Paragraph, Widget as _};

use super::head::{self, Head, Trend};
use super::table::{Grid, Listing};
use super::{crash_cost, notes};
use crate::check::verdict::Urgency;
use crate::dashboard::kit::view::{DataTable, Theme, canvas};
use crate::dashboard::panes::recovery::state::progress::Activity;
use crate::dashboard::panes::recovery::text::{LabelledNote, host};
use crate::dashboard::screen::pane::{Height, Summary};
use crate::dashboard::state::State;
use crate::dashboard::state::logs::status::RowStatus;

/// From this height on, the summary has a table.
const MIN_TABLE_HEIGHT: u16 = 5;
/// The lines of the throughput chart, title included.
const MIN_CHART: u16 = 4;
const MAX_CHART: u16 = 6;
/// The summary asks for no more lines than this for its rows and for its grid.
const MAX_WANTED_ROWS: u16 = 12;
const MAX_WANTED_GRID: u16 = 6;

pub(crate) struct RecoverySummary;

impl Summary for RecoverySummary {
    fn headline(&self, state: &State, theme: &Theme) -> Option<Span<'static>> {
        head::headline(state, theme)
    }

    fn height(&self, state: &State, width: u16) -> Height {
        // Colors do not change the height of a text.
        let head = Head::new(state, &Theme::default(), width, u16::MAX, Trend::Inline);
        let rest = if head::has_trend(state.shown()) {
            MAX_CHART
        } else {
            Filler::of(state).height(width).min(MAX_WANTED_GRID)
        };
        let wanted = head.height().saturating_add(table_height(state).min(MAX_WANTED_ROWS) + rest);
        Height::new(2, wanted.max(3))
    }

    fn render(&self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let world = state.shown();
        let digest = &state.view.table.digest;
        if digest.notable.is_empty()
            && let Some(note) = host::empty(world, digest)
        {
            notes::prose(&[note], theme).render(area, buf);
        } else if head::bars_show_nothing(world, digest) && digest.notable.is_empty() {
            render_crash_cost(state, theme, area, buf);
        } else if area.height < MIN_TABLE_HEIGHT {
            render_compact(state, theme, area, buf);
        } else {
            render_tall(state, theme, area, buf);
        }
    }
}

/// Returns the lines of the table, header included.
fn table_height(state: &State) -> u16 {
    let rows = canvas::cells(state.view.table.digest.notable.len());
    rows.saturating_add(rows.min(1))
}

/// What fills the lines below the table: the names of the other partitions, or for a running broker the partitions that
/// Kafka would take longest to recover after a crash.
enum Filler<'a> {
    Names(Grid<'a>),
    CrashCost(&'a State),
}

impl<'a> Filler<'a> {
    fn of(state: &'a State) -> Self {
        let world = state.shown();
        if world.is_live() && Activity::of(world).is_none() {
            Self::CrashCost(state)
        } else {
            Self::Names(Grid::new(world, &state.view.table.digest.quiet))
        }
    }

    fn height(&self, width: u16) -> u16 {
        match self {
            Self::Names(grid) => grid.height(width),
            Self::CrashCost(state) => match state.view.table.digest.costliest.len() {
                0 => 0,
                rows => canvas::cells(rows + 1),
            },
        }
    }

    fn render(&self, theme: &Theme, area: Rect, buf: &mut Buffer) {
        match self {
            Self::Names(grid) => grid.render(theme, area, buf),
            Self::CrashCost(state) => crash_cost::render_costliest(state, theme, area, buf),
        }
    }
}

/// Draws the cost of a crash and the partitions that cause most of it. The other sentences follow if there is room.
fn render_crash_cost(state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let status = host::status(state.shown(), &state.view.table.digest, state.now);
    let shown = if area.height < MIN_TABLE_HEIGHT { status.get(..1).unwrap_or_default() } else { &status };
    let rest = notes::prose(shown, theme).render(area, buf);
    crash_cost::render_costliest(state, theme, rest, buf);
}

/// Divides the lines among the head (bars and status), the table of notable rows, the chart and the filler, in that
/// order.
fn render_tall(state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let world = state.shown();
    let digest = &state.view.table.digest;
    let wanted = table_height(state);
    let budget = area.height - wanted.min(area.height * 2 / 5);
    let mut head = Head::new(state, theme, area.width, budget, Trend::Inline);
    let table = wanted.min(area.height - head.height());
    let free = area.height - head.height() - table;
    let mut chart = 0;
    if head::has_trend(world) && free >= MIN_CHART {
        head = Head::new(state, theme, area.width, budget, Trend::Separate);
        chart = free.min(MAX_CHART);
    }
    let filler = Filler::of(state);
    // A single line of names out of many says less than a gap does.
    let names = match (filler.height(area.width), free - chart) {
        (2.., 1) => 0,
        (wanted, free) => wanted.min(free),
    };
    // Lines that remain become gaps between the parts.
    let mut spare = free - chart - names;
    let mut gap = |part: u16| {
        let gap = spare.min(part).min(1);
        spare -= gap;
        gap
    };
    let [before_table, before_names, before_chart] = [gap(table), gap(names), gap(chart)];
    let [top, _, table, _, names, _, chart, _, bottom] = Layout::vertical([
        Constraint::Length(head.top_height()),
        Constraint::Length(before_table),
        Constraint::Length(table),
        Constraint::Length(before_names),
        Constraint::Length(names),
        Constraint::Length(before_chart),
        Constraint::Length(chart),
        Constraint::Fill(1),
        Constraint::Length(head.bottom_height()),
    ])
    .areas(area);
    head.render(state, theme, [top, bottom], buf);
    let listing = Listing { world, digest, entries: &digest.notable, view: None, theme };
    if !digest.notable.is_empty() {
        listing.render(&mut DataTable::default(), table, buf);
    }
    filler.render(theme, names, buf);
    head::render_chart(world, theme, chart, buf);
}

/// Draws the bars or the worst rows, the most important sentence and the counts in up to four lines.
fn render_compact(state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let world = state.shown();
    let digest = &state.view.table.digest;
    let fits = |line: &Line<'_>| line.width() <= usize::from(area.width);
    let counts = Line::from(head::counts(state, theme));
    let sentences = sentences(state).into_iter();
    let lead = sentences.map(|note| Line::from(notes::spans(&note, theme))).find(fits);
    let dirs = canvas::cells(world.logs.dirs.len());
    let mut text = Vec::new();
    match lead {
        Some(lead) => {
            let mut joined = lead.clone();
            joined.push_span("  ");
            joined.extend(counts.iter().cloned());
            if fits(&joined) && area.height <= dirs + 1 {
                text.push(joined);
            } else {
                text.push(lead);
                text.extend(Some(counts).filter(fits));
            }
        }
        None => text.push(counts),
    }
    text.truncate(usize::from(area.height.saturating_sub(1).max(1)));
    let free = area.height.saturating_sub(canvas::cells(text.len()));
    // Once nothing is in progress, the worst rows say more than the bars.
    let rows = if Activity::of(world).is_none() { canvas::cells(digest.notable.len()).min(free) } else { 0 };
    let bar_lines = if dirs <= free - rows { dirs } else { (free - rows).min(1) };
    let heights = [Constraint::Length(bar_lines), Constraint::Length(rows), Constraint::Fill(1)];
    let [top, table, bottom] = Layout::vertical(heights).areas(area);
    head::render_bars(world, digest, theme, top, buf);
    if rows > 0 {
        let listing = Listing { world, digest, entries: &digest.notable, view: None, theme };
        listing.render(&mut DataTable::default(), table, buf);
    }
    Paragraph::new(text).render(bottom, buf);
}

/// Returns the candidates for the one sentence of a compact summary, best first.
fn sentences(state: &State) -> Vec<LabelledNote> {
    let world = state.shown();
    let digest = &state.view.table.digest;
    let slowest = host::slowest_text(world, digest).map(LabelledNote::plain);
    let mut status = host::status(world, digest, state.now);
    // Once all is scanned, keep only colored sentences that the header (work in progress) or a notice does not repeat.
    let is_unscanned = digest.total.count(RowStatus::NotScanned) > 0 && world.running().is_none();
    status.retain(|note| {
        is_unscanned
            || note.urgency.is_some_and(|urgency| {
                urgency != Urgency::Busy && (urgency != Urgency::Fine || state.view.notice.is_none())
            })
    });
    slowest.into_iter().chain(status).collect()
}
