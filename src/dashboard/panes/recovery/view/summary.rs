//! Draws the Recovery pane's box on the overview: the progress of each log dir and the partitions that need attention.
//! Those are the `notable_rows` of the *digest*, which sums up the host. `is_broker_sampled` means that the broker has
//! started and its files are polled.

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::text::{Line, Span};
use ratatui::widgets::{Paragraph, Widget as _};

use super::head::{self, PaneHead, TrendStyle};
use super::table::{NameGrid, RecoveryListing, table_height};
use super::{crash_cost, notes};
use crate::check::verdict::Urgency;
use crate::dashboard::kit::view::{DataTable, Theme, canvas};
use crate::dashboard::panes::recovery::state::progress::PartitionActivity;
use crate::dashboard::panes::recovery::text::{LabelledNote, host};
use crate::dashboard::screen::pane::{Summary, SummaryHeight};
use crate::dashboard::state::State;
use crate::dashboard::state::logs::status::RowStatus;

const MIN_TABLE_HEIGHT: u16 = 5;
/// The lines of the throughput chart, title included.
const MIN_CHART_LINES: u16 = 4;
const MAX_CHART_LINES: u16 = 6;
/// The summary asks for no more lines than this for its table and for its `Filler`.
const MAX_TABLE_LINES: u16 = 12;
const MAX_FILLER_LINES: u16 = 6;

pub(crate) struct RecoverySummary;

impl Summary for RecoverySummary {
    fn headline(&self, state: &State, theme: &Theme) -> Option<Span<'static>> {
        head::headline(state, theme)
    }

    fn height(&self, state: &State, width: u16) -> SummaryHeight {
        // Colors do not change the height of a text.
        let head = PaneHead::new(state, &Theme::default(), width, u16::MAX, TrendStyle::Sparkline);
        let rest = if head::has_throughput_trend(state.world_on_screen()) {
            MAX_CHART_LINES
        } else {
            Filler::choose(state).height(width).min(MAX_FILLER_LINES)
        };
        let table = table_height(state.view.recovery_table.digest.notable_rows.len()).min(MAX_TABLE_LINES);
        SummaryHeight::new(2, head.height().saturating_add(table + rest).max(3))
    }

    fn render(&self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let world = state.world_on_screen();
        let digest = &state.view.recovery_table.digest;
        if digest.notable_rows.is_empty()
            && let Some(note) = host::no_partitions_note(world, digest)
        {
            notes::prose(&[note], theme).render(area, buf);
        } else if head::bars_show_nothing(world, digest) && digest.notable_rows.is_empty() {
            render_crash_cost(state, theme, area, buf);
        } else if area.height < MIN_TABLE_HEIGHT {
            render_compact(state, theme, area, buf);
        } else {
            render_tall(state, theme, area, buf);
        }
    }
}

/// What fills the lines below the table: the names of the other partitions, or for a running broker the partitions that
/// Kafka would take longest to recover after a crash.
enum Filler<'a> {
    Names(NameGrid<'a>),
    CrashCost(&'a State),
}

impl<'a> Filler<'a> {
    fn choose(state: &'a State) -> Self {
        let world = state.world_on_screen();
        if world.is_broker_sampled() && PartitionActivity::current(world).is_none() {
            Self::CrashCost(state)
        } else {
            Self::Names(NameGrid::new(world, &state.view.recovery_table.digest.other_partitions))
        }
    }

    fn height(&self, width: u16) -> u16 {
        match self {
            Self::Names(grid) => grid.height(width),
            Self::CrashCost(state) => table_height(state.view.recovery_table.digest.costliest_to_recover.len()),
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
    let status = host::status_notes(state.world_on_screen(), &state.view.recovery_table.digest, state.now);
    let visible = if area.height < MIN_TABLE_HEIGHT { status.get(..1).unwrap_or_default() } else { &status };
    let rest = notes::prose(visible, theme).render(area, buf);
    crash_cost::render_costliest(state, theme, rest, buf);
}

/// Divides the lines among the head (bars and status), the table of notable rows, the chart and the filler, in that
/// order.
fn render_tall(state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let world = state.world_on_screen();
    let digest = &state.view.recovery_table.digest;
    let full_table_height = table_height(digest.notable_rows.len());
    // The head must leave the table up to two fifths of the lines.
    let budget = area.height - full_table_height.min(area.height * 2 / 5);
    let mut head = PaneHead::new(state, theme, area.width, budget, TrendStyle::Sparkline);
    let table = full_table_height.min(area.height - head.height());
    let free = area.height - head.height() - table;
    let mut chart = 0;
    if head::has_throughput_trend(world) && free >= MIN_CHART_LINES {
        head = PaneHead::new(state, theme, area.width, budget, TrendStyle::Chart);
        chart = free.min(MAX_CHART_LINES);
    }
    let filler = Filler::choose(state);
    // A single line of names out of many says less than a gap does.
    let filler_lines = match (filler.height(area.width), free - chart) {
        (2.., 1) => 0,
        (needed, free) => needed.min(free),
    };
    // Lines that remain become gaps between the parts.
    let mut spare = free - chart - filler_lines;
    let mut gap = |part: u16| {
        let gap = spare.min(part).min(1);
        spare -= gap;
        gap
    };
    let [before_table, before_filler, before_chart] = [gap(table), gap(filler_lines), gap(chart)];
    let [top, _, table, _, filler_area, _, chart, _, bottom] = Layout::vertical([
        Constraint::Length(head.top_height()),
        Constraint::Length(before_table),
        Constraint::Length(table),
        Constraint::Length(before_filler),
        Constraint::Length(filler_lines),
        Constraint::Length(before_chart),
        Constraint::Length(chart),
        Constraint::Fill(1),
        Constraint::Length(head.bottom_height()),
    ])
    .areas(area);
    head.render(state, theme, [top, bottom], buf);
    let listing = RecoveryListing { world, digest, entries: &digest.notable_rows, pane_table: None, theme };
    if !digest.notable_rows.is_empty() {
        listing.render(&mut DataTable::default(), table, buf);
    }
    filler.render(theme, filler_area, buf);
    head::render_throughput_chart(world, theme, chart, buf);
}

/// Draws the bars or the worst rows, the most important sentence and the counts in up to four lines.
fn render_compact(state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let world = state.world_on_screen();
    let digest = &state.view.recovery_table.digest;
    let fits = |line: &Line<'_>| line.width() <= usize::from(area.width);
    let counts = Line::from(head::count_spans(state, theme));
    let sentence = candidate_sentences(state).iter().map(|note| Line::from(notes::note_spans(note, theme))).find(fits);
    let dirs = canvas::cells(world.logs.dirs.len());
    let mut text = Vec::new();
    match sentence {
        Some(sentence) => {
            let mut joined = sentence.clone();
            joined.push_span("  ");
            joined.extend(counts.iter().cloned());
            // The two share a line only if the bars need all the other lines.
            if fits(&joined) && area.height <= dirs + 1 {
                text.push(joined);
            } else {
                text.push(sentence);
                if fits(&counts) {
                    text.push(counts);
                }
            }
        }
        None => text.push(counts),
    }
    text.truncate(usize::from(area.height.saturating_sub(1).max(1)));
    let free = area.height.saturating_sub(canvas::cells(text.len()));
    // Once nothing is in progress, the worst rows say more than the bars.
    let rows = if PartitionActivity::current(world).is_none() {
        canvas::cells(digest.notable_rows.len()).min(free)
    } else {
        0
    };
    let bar_lines = if dirs <= free - rows { dirs } else { (free - rows).min(1) };
    let heights = [Constraint::Length(bar_lines), Constraint::Length(rows), Constraint::Fill(1)];
    let [top, table, bottom] = Layout::vertical(heights).areas(area);
    head::render_dir_bars(world, digest, theme, top, buf);
    if rows > 0 {
        let listing = RecoveryListing { world, digest, entries: &digest.notable_rows, pane_table: None, theme };
        listing.render(&mut DataTable::default(), table, buf);
    }
    Paragraph::new(text).render(bottom, buf);
}

/// Returns the candidates for the one sentence of a compact summary, best first.
fn candidate_sentences(state: &State) -> Vec<LabelledNote> {
    let world = state.world_on_screen();
    let digest = &state.view.recovery_table.digest;
    let slowest = host::slowest_text(world, digest).map(LabelledNote::plain);
    let mut status = host::status_notes(world, digest, state.now);
    let is_unscanned = digest.total.count(RowStatus::NotScanned) > 0 && world.running_work().is_none();
    if !is_unscanned {
        // The header already reports work in progress, and a notice in the footer reports a success.
        status.retain(|note| match note.urgency {
            None | Some(Urgency::InProgress) => false,
            Some(Urgency::Fine) => state.view.notice.is_none(),
            Some(Urgency::NeedsAction | Urgency::Danger) => true,
        });
    }
    slowest.into_iter().chain(status).collect()
}
