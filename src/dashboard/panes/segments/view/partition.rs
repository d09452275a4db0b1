//! Draws one partition: its limits, its strip, the table of its segments and the reason for the selected one.
//!
//! The *strip* is a bar with a block for each segment, whose glyph shows its *fate*, such as expired or kept. The log
//! start offset and the high watermark are above it, and the time axis is below. A *cause* explains why retention or
//! compaction does not do what the settings suggest.
//!
//! ```text
//! ▼ log start 0                high watermark 8,000 (checkpointed) ▼
//! ▇▇▇▇▇▇▇▇▇▇ ▇▇▇▇▇▇▇▇▇▇ ▅▅▅▅▅▅▅▅▅▅ ▃▃▃▃▃▃▃▃▃▃ ▃▃▃▃▃▃▃▃▃▃ ▃▃▃▃▃▃▃▃▃▃▶
//! ────▲────┬──────────┬──────────┬──────────┬──────────┬───────────┬
//!    8 d ago    7 d ago    6 d ago    3 d ago   40 h ago     1 h ago
//! ```
//!
//! A compacted partition also has these bars:
//!
//! ```text
//! Parts  ██████▒▒▒▒▒░  █ 200 MiB cleaned  ▒ 200 MiB dirty  ░ 60.0 MiB active
//! Keys   ██▒▒▒▒▒▒▒▒▒░  █ 80.0 MiB live  ▒ 370 MiB overwritten  ░ 10.0 MiB deleted
//! ```
//!
//! A preview shows the segments of the selected partition in the space that a short table leaves on a large screen.

use crossterm::event::KeyCode;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};
use ratatui::widgets::{Paragraph, Widget as _};

use super::parts::{
    self, LegendDetail, add_freed, add_steps, cause_style, headline, render_detail, render_rule, take_top,
};
use crate::dashboard::action::PaneId;
use crate::dashboard::kit::view::canvas::{put, width};
use crate::dashboard::kit::view::drawn::{ClickTarget, clickable};
use crate::dashboard::kit::view::{
    Cell, Column, DataTable, PaneFrame, Prose, Rows, TableRow, Theme, cells, gauge, stacked_bar, with_keys,
};
use crate::dashboard::panes::segments;
use crate::dashboard::panes::segments::state::facts::{HostRow, LogKey, RetentionFacts, find, key};
use crate::dashboard::panes::segments::state::map::{SegmentMap, SegmentMark, SegmentMarks};
use crate::dashboard::panes::segments::state::{KeyReads, RunningRead};
use crate::dashboard::panes::segments::text::torn_bytes;
use crate::dashboard::state::State;
use crate::plan::retention::compacted_size::CompactedSize;
use crate::plan::retention::{LogFacts, LogRetention, RetainedLog, RetentionReason, SegmentFacts, StaleSegment};
use crate::present::retention::advice::{
    BarSection, GLYPHS, RetentionAdvice, key_sections, keys_summary, part_sections,
};
use crate::present::retention::fate::{FateTally, SegmentFate, fate_label};
use crate::present::{retention, text};
use crate::terms::Timestamp;

/// The table keeps its header and two rows before anything above it gets a line.
const MIN_TABLE: u16 = 3;
/// The table shows this many rows before a second cause gets a line.
const USUAL_ROWS: u16 = 8;
/// From this height on, the pane names the sources of its facts and has blank lines between its parts.
const SPACIOUS: u16 = 22;
/// Below this height, the bars of a compacted partition take the place of the legend. The table names the glyphs too.
const LEGEND_BESIDE_BARS: u16 = 17;
/// From this height on, the blocks of the strip are two lines tall.
const TALL: u16 = 30;
/// Facts that are older than this are shown with their age.
const FRESH_MS: i64 = 10_000;

/// The lines of a strip with one line of blocks.
const STRIP_HEIGHT: u16 = 4;

/// The columns of the label of a compaction bar and the gap after it.
const BAR_LABEL_WIDTH: u16 = 7;
/// The columns of the longest legend of such a bar and the gap before it.
const BAR_LEGEND_WIDTH: u16 = 61;
const MIN_BAR_WIDTH: u16 = 6;

/// A preview needs a gap, the title, the strip, and the header of the table with two rows.
const MIN_PREVIEW_HEIGHT: u16 = 2 + STRIP_HEIGHT + 3;

/// The open partition and everything that is needed to draw it.
pub(super) struct PartitionView<'a> {
    state: &'a State,
    facts: &'a RetentionFacts,
    theme: &'a Theme,
    log: &'a RetainedLog,
    judged: &'a LogRetention,
    tally: FateTally,
    /// The sums with the marks.
    drawn: FateTally,
}

impl<'a> PartitionView<'a> {
    /// Returns the view of the open partition. A form for more than this partition shows the host map instead.
    pub(super) fn new(state: &'a State, facts: &'a RetentionFacts, theme: &'a Theme) -> Option<Self> {
        let view = &state.view.segments;
        let (number, log) = view.open_log(facts)?;
        let partition = &log.facts.topic_partition;
        if view.form.as_ref().is_some_and(|form| !form.is_only_for(partition)) {
            return None;
        }
        Self::of(state, facts, number, theme)
    }

    fn of(state: &'a State, facts: &'a RetentionFacts, number: usize, theme: &'a Theme) -> Option<Self> {
        let view = &state.view.segments;
        Some(Self {
            state,
            facts,
            theme,
            log: facts.host.logs.get(number)?,
            judged: view.judged().logs.get(number)?,
            tally: view.outlook().tally(&HostRow::Log(number)),
            drawn: view.outlook().drawn(&HostRow::Log(number)),
        })
    }

    pub(super) fn render(&self, table: &mut DataTable, area: Rect, buf: &mut Buffer) {
        let view = &self.state.view.segments;
        let theme = self.theme;
        let log = &self.log.facts;
        let mut area = PaneFrame::of_sizes(PaneId::Segments, self.state)
            .inside(&log.dir_name)
            .headline(self.headline())
            .border(theme.key)
            .render(theme, area, buf);
        let has_form = view.form.is_some();
        let is_spacious = area.height >= SPACIOUS && !has_form;
        let strip_height = STRIP_HEIGHT + u16::from(area.height >= TALL);
        let cursor = if has_form { None } else { view.segment_cursor(self.log) };
        let legend = parts::legend(&self.drawn, LegendDetail::Count, area.width, theme);
        let mut legend_height = cells(legend.len());
        let bars = if has_form { Prose::default() } else { self.bars(area.width).unwrap_or_default() };
        let bars_height = bars.height(area.width);
        if !bars.is_empty() && area.height < LEGEND_BESIDE_BARS {
            legend_height = 0;
        }
        let spare = |area: Rect| area.height.saturating_sub(MIN_TABLE + legend_height + bars_height);
        if !has_form {
            // A second cause gets only the space that the heading, the strip, the gaps, the rule and some rows leave.
            let rows = cells(log.segments.len() + log.leftovers.len()).min(USUAL_ROWS);
            let gaps = if is_spacious { 3 } else { 0 };
            let above = self.heading(is_spacious).height(area.width) + strip_height + gaps + 1;
            let left = spare(area).saturating_sub(above + (rows + 1).saturating_sub(MIN_TABLE));
            let detail = self.detail(cursor, area.width, left);
            render_detail(&detail, 2, theme, &mut area, buf);
            let mut fitting = [is_spacious, false].map(|is_long| self.heading(is_long)).into_iter();
            let fits = |text: &Prose| text.height(area.width) + strip_height <= spare(area);
            // The limits of a compacted partition matter more than its time axis.
            let keeps_limits = !bars.is_empty() && spare(area) > 1;
            if let Some(heading) = fitting.find(fits).or_else(|| keeps_limits.then(|| self.heading(false))) {
                area = heading.render(area, buf);
            }
        }
        let gap = u16::from(is_spacious && spare(area) >= strip_height + 3);
        take_top(&mut area, gap);
        let height = strip_height.min(spare(area));
        self.strip(cursor, area.width).render(take_top(&mut area, height), buf);
        take_top(&mut area, gap);
        Paragraph::new(legend).render(take_top(&mut area, legend_height), buf);
        bars.render(take_top(&mut area, bars_height), buf);
        take_top(&mut area, gap);
        self.render_table(table, cursor, area, buf);
    }

    fn strip(&self, cursor: Option<usize>, width: u16) -> Strip<'a> {
        let view = &self.state.view.segments;
        let log = &self.log.facts;
        let now = self.facts.host.now;
        let map = SegmentMap::new(log, self.judged, view.scale, now, width);
        Strip { log, map, marks: &view.marks, cursor, now, theme: self.theme }
    }

    /// Returns the bars of a compacted partition that has data.
    fn bars(&self, width: u16) -> Option<Prose> {
        if self.log.facts.bytes() == 0 {
            return None;
        }
        let size = CompactedSize::of(self.log, self.judged)?;
        Some(compaction_bars(&size, &key(self.log), &self.state.view.segments.keys, width, self.theme))
    }

    fn headline(&self) -> Span<'static> {
        let view = &self.state.view.segments;
        if !view.is_preview()
            && let Some(text) = segments::text::marks_headline(&self.drawn)
        {
            return Span::styled(text, self.theme.danger);
        }
        headline(&self.tally, view.is_preview(), self.theme)
    }

    fn marks(&self, index: usize) -> impl Iterator<Item = &'a SegmentMark> {
        self.state.view.segments.marks.of_segment(&self.log.facts, index)
    }

    /// Returns the size and the limits of the partition. The long form names their sources.
    fn heading(&self, is_long: bool) -> Prose {
        let theme = self.theme;
        let log = self.log;
        let all = self.tally.all();
        let segments = text::plural(all.segments, "segment", "segments");
        let torn = torn_bytes(self.state.shown(), log);
        let size = text::bytes(all.bytes.saturating_add(torn));
        let size = match torn {
            0 => format!("{size} in {segments}"),
            _ => format!("{size} in {segments} ({} torn)", text::bytes(torn)),
        };
        let read = self.facts.at;
        let now = self.state.now;
        let size = if now.0.saturating_sub(read.0) > FRESH_MS {
            format!("{size}, read {}", text::age(read, now))
        } else {
            size
        };
        let label = |text| Span::styled(text, theme.dim);
        let value = |text: String| Span::styled(text, theme.text);
        let mut heading = Prose::default();
        if !is_long {
            let limits = value(retention::marked_limits_label(log, &log.limits));
            heading.line(vec![label("Size "), value(size), label("   Retention "), limits]);
            return heading;
        }
        let place = format!("{size}, in {}", log.facts.log_dir.display());
        let sources = retention::sources(log, &self.facts.sources, self.state.now);
        heading.labelled(label("Size"), value(place));
        heading.labelled(label("Retention"), value(retention::limits(log)));
        heading.labelled(label("Sources"), value(sources));
        heading
    }

    /// Returns the reason for the selected row, with as many causes as fit into `height` lines. The first is always there.
    fn detail(&self, cursor: Option<usize>, width: u16, height: u16) -> Prose {
        let all = segments::text::selected(self.state).map_or_default(|(_, all)| all);
        let mut shown = all.len();
        loop {
            let detail = self.detail_with(cursor, &all, shown);
            if shown <= 1 || detail.height(width) <= height {
                return detail;
            }
            shown -= 1;
        }
    }

    /// Returns the full reason for the selected row, with the first `shown` of `all` causes.
    fn detail_with(&self, cursor: Option<usize>, all: &[RetentionAdvice], shown: usize) -> Prose {
        let host = &self.facts.host;
        let log = self.log;
        let index = cursor.unwrap_or(0);
        let text = match self.stale_file(index) {
            Some(file) => retention::explain_stale_file(log, file, host.now, host.is_served),
            None if log.facts.segments.is_empty() => "This partition has no segments.".to_owned(),
            None => retention::explain_segment(host, log, self.judged, index),
        };
        let mut detail = Prose::default();
        let marked = segments::text::explain_marks(self.marks(index), &log.facts, Some(index));
        if !marked.is_empty() {
            detail.text(marked, self.theme.danger);
        }
        // "Kafka keeps this segment" would contradict a deletion.
        let is_cut = self.marks(index).any(|mark| mark.fate() != SegmentFate::Damaged);
        if !is_cut || SegmentFate::of(self.judged, index) == SegmentFate::Delete {
            detail.text(text, self.theme.text);
        }
        if let Some(read) = self.state.view.segments.keys.finished.get(&key(log))
            && let Ok(keys) = read.result
        {
            let age = text::recent_age(read.at, self.state.now);
            detail.text(format!("{} The keys were read {age}.", keys_summary(keys)), self.theme.title);
        }
        let reason = self.judged.segments.get(index).map(|segment| segment.reason);
        for advice in all.iter().take(shown) {
            // The reason of a blocked segment has already named the timestamp.
            if reason != Some(RetentionReason::FutureTimestamp) || advice.bytes.is_some() {
                detail.text(&advice.cause, cause_style(advice, self.theme));
            }
            add_steps(&mut detail, self.state, advice, self.theme);
        }
        if shown < all.len() {
            let more = text::plural((all.len() - shown) as u64, "more cause", "more causes");
            detail.line(with_keys(&format!("Press C for {more}."), self.theme));
        }
        let topic = &log.facts.topic_partition.topic;
        add_freed(&mut detail, self.state, Some(topic), self.theme);
        detail
    }

    fn stale_file(&self, row: usize) -> Option<&'a StaleSegment> {
        let facts = &self.log.facts;
        facts.leftovers.get(row.checked_sub(facts.segments.len())?)
    }

    fn render_table(&self, table: &mut DataTable, cursor: Option<usize>, area: Rect, buf: &mut Buffer) {
        let facts = &self.log.facts;
        let columns = [
            Column::number("BASE OFFSET"),
            Column::number("SIZE"),
            Column::number("OFFSETS").optional(4),
            Column::text("NEWEST RECORD (UTC)").optional(3),
            Column::number("AGE").optional(2),
            Column::text("VERDICT"),
            Column::text("REASON").optional(1),
        ];
        let row = |index| match (facts.segments.get(index), self.stale_file(index)) {
            (Some(segment), _) => self.segment_row(index, segment),
            (None, Some(file)) => self.stale_row(file),
            (None, None) => TableRow::default(),
        };
        let rows = Rows { columns: &columns, len: facts.segments.len() + facts.leftovers.len(), cursor, row };
        table.render(&rows, self.theme, area, buf);
    }

    fn segment_row(&self, index: usize, segment: &SegmentFacts) -> TableRow<'static> {
        let theme = self.theme;
        let now = self.facts.host.now;
        let plain = |text: String| Cell::text(text, theme.text);
        let next = self.log.facts.next_offset(index);
        let offsets = next.and_then(|next| next.0.checked_sub(segment.base_offset.0));
        let offsets = offsets.and_then(|count| u64::try_from(count).ok());
        let age = u64::try_from(now.0.saturating_sub(segment.largest_timestamp.0));
        let (fate, reason) = match self.marks(index).next() {
            Some(mark) => (mark.fate(), segments::text::mark_reason(mark, &self.log.facts, index)),
            None => (SegmentFate::of(self.judged, index), retention::cause(self.log, self.judged, index, now)),
        };
        let verdict = format!("{} {}", parts::fate_glyph(fate), fate_label(fate));
        TableRow::new(vec![
            plain(text::offset(segment.base_offset)),
            plain(text::bytes(segment.bytes)),
            plain(offsets.map_or_else(|| "unknown".to_owned(), text::count)),
            plain(retention::largest(segment)),
            plain(age.map_or_else(|_| "future".to_owned(), |ms| text::duration(ms / 1000))),
            Cell::text(verdict, parts::fate_style(fate, theme)),
            plain(reason),
        ])
    }

    fn stale_row(&self, file: &StaleSegment) -> TableRow<'static> {
        let theme = self.theme;
        let none = || Cell::text("-", theme.dim);
        TableRow::new(vec![
            Cell::text(retention::optional_offset(file.base_offset), theme.text),
            Cell::text(text::bytes(file.bytes), theme.text),
            none(),
            none(),
            none(),
            Cell::text("  stale file", theme.warn),
            Cell::text(format!("{}, not a segment", retention::suffix(file.kind)), theme.text),
        ])
    }
}

struct Strip<'a> {
    log: &'a LogFacts,
    map: SegmentMap,
    marks: &'a SegmentMarks,
    /// The index of the selected segment.
    cursor: Option<usize>,
    now: Timestamp,
    theme: &'a Theme,
}

impl Strip<'_> {
    /// Draws the strip. Lines beyond [`STRIP_HEIGHT`] make the blocks taller, and a lower area loses the axis first.
    fn render(&self, mut area: Rect, buf: &mut Buffer) {
        let extra = area.height.saturating_sub(STRIP_HEIGHT);
        if area.height > 1 {
            self.render_marks(take_top(&mut area, 1), buf);
        }
        let columns = self.map.columns(self.log, self.marks.of(self.log));
        let blocks = Line::from(parts::partition_spans(&columns, self.theme));
        blocks.render(take_top(&mut area, 1), buf);
        for _ in 0..extra {
            let base = Line::from(parts::base_spans(&columns, self.theme));
            base.render(take_top(&mut area, 1), buf);
        }
        self.render_axis(area, buf);
    }

    /// Draws an arrow over the log start offset and one over the high watermark, with their labels where they fit.
    fn render_marks(&self, area: Rect, buf: &mut Buffer) {
        let log = self.log;
        let theme = self.theme;
        let column = |offset| self.map.column_of(log, offset);
        let start = column(log.log_start_offset).unwrap_or(0);
        let start_label = format!("log start {}", text::offset(log.log_start_offset));
        let end_label = format!("high watermark {}", retention::high_watermark_text(log.high_watermark));
        let start_width = width(&start_label) + 1;
        let end_width = width(&end_label) + 1;
        let last = area.width.saturating_sub(1);
        let marked_end = log.high_watermark.offset().and_then(column);
        let end = marked_end.unwrap_or(area.width).max(start);
        let fits_after = |x: u16, len: u16| x.saturating_add(len) <= last;
        let between = end - start;
        // Each label stands beside its own arrow. If the arrows are too close for that, both labels share one side.
        let mut label = |x: u16, text: &str| put(buf, area, (x, 0), text, theme.text);
        let start_inside = between > start_width + 1;
        if between > start_width + end_width + 2 {
            label(start + 2, &start_label);
            label(end - end_width, &end_label);
        } else if (start_inside || start >= start_width) && fits_after(end, end_width) {
            label(if start_inside { start + 2 } else { start - start_width }, &start_label);
            label(end + 2, &end_label);
        } else if start >= start_width && between > end_width + 1 {
            label(start - start_width, &start_label);
            label(end - end_width, &end_label);
        } else {
            let both = format!("{start_label}, {end_label}");
            let len = width(&both) + 1;
            label(if fits_after(end, len) { end + 2 } else { start.saturating_sub(len) }, &both);
        }
        for x in [Some(start), marked_end.map(|_| end)].into_iter().flatten() {
            if buf.cell((area.x.saturating_add(x), area.y)).is_some_and(|cell| cell.symbol() == " ") {
                put(buf, area, (x, 0), "▼", theme.key);
            }
        }
    }

    /// Draws the axis. A tick at the end of a segment gives the age of its newest record.
    fn render_axis(&self, area: Rect, buf: &mut Buffer) {
        let theme = self.theme;
        put(buf, area, (0, 0), &"─".repeat(area.width.into()), theme.dim);
        // The oldest and the newest segment get their labels first. The others follow from the right, where there is room.
        let mut free = 0..area.width;
        let (oldest, others) = self.map.blocks.split_at(self.map.blocks.len().min(1));
        for block in oldest.iter().chain(others.iter().rev()) {
            let newest = self.log.segments.get(block.segments.end - 1);
            let label = newest.map_or_default(|segment| age_label(segment.largest_timestamp, self.now));
            let end = block.columns.end;
            let x = end.saturating_sub(width(&label));
            if x < free.start || x + width(&label) > free.end {
                continue;
            }
            put(buf, area, (end - 1, 0), "┬", theme.dim);
            let after = put(buf, area, (x, 1), &label, theme.text);
            match block.segments.start {
                0 => free.start = after.saturating_add(2),
                _ => free.end = x.saturating_sub(2),
            }
        }
        if let Some(block) = self.cursor.and_then(|index| self.map.block_of(index)) {
            let middle = block.columns.start.midpoint(block.columns.end - 1);
            put(buf, area, (middle, 0), "▲", theme.key.patch(theme.title));
        }
    }
}

fn age_label(at: Timestamp, now: Timestamp) -> String {
    if at > now { "future".to_owned() } else { text::age(at, now) }
}

/// Returns the bars of partition `log` for a pane of this width.
fn compaction_bars(size: &CompactedSize, log: &LogKey, reads: &KeyReads, width: u16, theme: &Theme) -> Prose {
    let keys = match (reads.running_for(log), reads.finished.get(log).map(|read| &read.result)) {
        (Some(read), _) => key_read_progress(read, width, theme),
        (None, Some(Ok(keys))) => bar(key_sections(*keys), width, theme),
        (None, Some(Err(cause))) => {
            let mut spans = vec![Span::styled(format!("Not counted: {} ", text::with_period(cause)), theme.warn)];
            spans.extend(with_keys("Press K to try again.", theme));
            spans
        }
        (None, None) => with_keys("Press K to count the live, overwritten and deleted records.", theme),
    };
    let mut bars = Prose::default();
    bars.hanging(bar_label("Parts", theme), bar(part_sections(size.parts), width, theme));
    bars.hanging(bar_label("Keys", theme), keys);
    bars
}

fn key_read_progress(read: &RunningRead, width: u16, theme: &Theme) -> Vec<Span<'static>> {
    let mut spans = gauge(read.percent, 100, bar_width(width), theme.busy, theme);
    let pace = if read.is_unlimited { "" } else { " at a limited rate" };
    spans.push(Span::styled(format!("  Reading{pace}: {}%. ", read.percent), theme.text));
    spans.extend(with_keys("Press Esc to cancel.", theme));
    spans
}

fn bar_width(width: u16) -> u16 {
    width.saturating_sub(BAR_LABEL_WIDTH + BAR_LEGEND_WIDTH).max(MIN_BAR_WIDTH)
}

fn bar_label(text: &str, theme: &Theme) -> Vec<Span<'static>> {
    vec![Span::styled(format!("{text:width$}", width = usize::from(BAR_LABEL_WIDTH)), theme.dim)]
}

fn bar(sections: [BarSection; 3], width: u16, theme: &Theme) -> Vec<Span<'static>> {
    let looks = GLYPHS.into_iter().zip([theme.good, theme.busy, theme.text]);
    let parts: Vec<_> =
        sections.iter().zip(looks).map(|(section, (glyph, style))| (section.bytes, glyph, style)).collect();
    let mut spans = stacked_bar(&parts, bar_width(width));
    for (section, (_, glyph, style)) in sections.into_iter().zip(parts) {
        spans.push(Span::styled(format!("  {glyph} "), style));
        spans.push(Span::styled(section.label(), theme.text));
    }
    spans
}

/// Draws a partition in `area`, which spans the inside of a frame. It draws nothing if that is too low.
pub(crate) fn render_preview(state: &State, log: &LogKey, theme: &Theme, mut area: Rect, buf: &mut Buffer) {
    if area.height < MIN_PREVIEW_HEIGHT {
        return;
    }
    let Some(facts) = state.shown().retention.as_ref() else { return };
    let Some(view) = find(facts, log).and_then(|(number, _)| PartitionView::of(state, facts, number, theme)) else {
        return;
    };
    take_top(&mut area, 1);
    render_rule(&format!("Segments of {}", log.1), theme, take_top(&mut area, 1), buf);
    let mut below = area;
    view.strip(None, area.width).render(take_top(&mut below, STRIP_HEIGHT), buf);
    view.render_table(&mut DataTable::default(), None, below, buf);
    clickable(area, ClickTarget::Key(KeyCode::Enter));
}
