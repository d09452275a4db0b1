//! Draws one partition: its limits, its strip, the table of its segments and the reason for the selected one.
//!
//! The *strip* is a bar with a block for each segment, whose glyph shows its *fate*, such as expired or kept. The log
//! start offset and the high watermark are above it, and the time axis is below. A *cause* explains why retention or
//! compaction does not do what the settings suggest. The *form* lets the operator try other retention limits, which the
//! pane then *previews*. `judged` is the prediction for each segment, and a *tally* sums the segments by fate.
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

use crossterm::event::KeyCode;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};
use ratatui::widgets::{Paragraph, Widget as _};

use super::parts::{
    self, LegendDetail, add_advice_steps, add_freed_space, cause_style, headline, render_detail, render_divider,
    take_top,
};
use crate::dashboard::action::PaneId;
use crate::dashboard::kit::view::canvas::{put, width};
use crate::dashboard::kit::view::drawn::{ClickTarget, mark_clickable};
use crate::dashboard::kit::view::{
    Cell, Column, DataTable, PaneFrame, Prose, TableContent, TableRow, Theme, cells, gauge, highlight_keys, stacked_bar,
};
use crate::dashboard::panes::segments;
use crate::dashboard::panes::segments::state::facts::{
    PartitionDirKey, RetentionFacts, RetentionRow, find_by_dir_key, partition_dir_key,
};
use crate::dashboard::panes::segments::state::map::{SegmentMap, SegmentMark, SegmentMarks};
use crate::dashboard::panes::segments::state::{KeyReads, RunningKeyRead};
use crate::dashboard::panes::segments::text::torn_bytes;
use crate::dashboard::state::State;
use crate::plan::retention::compacted_size::CompactedSize;
use crate::plan::retention::{LogFacts, LogRetention, RetainedLog, RetentionReason, SegmentFacts, StaleSegment};
use crate::present::retention::advice::{
    BAR_GLYPHS, BarSection, RetentionAdvice, key_sections, keys_summary, part_sections,
};
use crate::present::retention::fate::{FateTally, SegmentFate, fate_label};
use crate::present::{retention, text};
use crate::terms::Timestamp;

/// The table keeps its header and two rows before anything above it gets a line.
const MIN_TABLE_LINES: u16 = 3;
/// The table shows this many rows before a second cause gets a line.
const USUAL_ROWS: u16 = 8;
/// From this height on, the pane names the sources of its facts and has blank lines between its parts.
const SPACIOUS_MIN_HEIGHT: u16 = 22;
/// Below this height, the bars of a compacted partition take the place of the legend. The table names the glyphs too.
const LEGEND_AND_BARS_MIN_HEIGHT: u16 = 17;
const TALL_STRIP_MIN_HEIGHT: u16 = 30;
/// Facts that are older than this are shown with their age.
const FRESH_MS: i64 = 10_000;

/// The lines of a strip with one line of blocks.
const STRIP_HEIGHT: u16 = 4;

/// The columns of the label of a compaction bar and the gap after it.
const BAR_LABEL_WIDTH: u16 = 7;
/// The columns of the longest legend of such a bar and the gap before it.
const BAR_LEGEND_WIDTH: u16 = 61;
const MIN_BAR_WIDTH: u16 = 6;

/// The small view of `render_preview` needs a gap, the title, the strip, and the header of the table with two rows.
const MIN_PREVIEW_HEIGHT: u16 = 2 + STRIP_HEIGHT + 3;

pub(super) struct PartitionView<'a> {
    state: &'a State,
    facts: &'a RetentionFacts,
    theme: &'a Theme,
    log: &'a RetainedLog,
    judged: &'a LogRetention,
    tally: FateTally,
    /// The sums with the *marks*: damage, and what a startup or a plan would delete.
    tally_with_marks: FateTally,
}

impl<'a> PartitionView<'a> {
    /// Returns the view of the open partition; `None` if the form covers other partitions too, which are then drawn.
    pub(super) fn new(state: &'a State, facts: &'a RetentionFacts, theme: &'a Theme) -> Option<Self> {
        let view = &state.view.segments;
        let (index, log) = view.find_open_partition(facts)?;
        let partition = &log.facts.topic_partition;
        if view.form.as_ref().is_some_and(|form| !form.is_only_for(partition)) {
            return None;
        }
        Self::at_index(state, facts, index, theme)
    }

    fn at_index(state: &'a State, facts: &'a RetentionFacts, index: usize, theme: &'a Theme) -> Option<Self> {
        let view = &state.view.segments;
        Some(Self {
            state,
            facts,
            theme,
            log: facts.host.logs.get(index)?,
            judged: view.verdicts().logs.get(index)?,
            tally: view.outlook().tally(&RetentionRow::Partition(index)),
            tally_with_marks: view.outlook().tally_with_marks(&RetentionRow::Partition(index)),
        })
    }

    /// Draws the heading, the strip, the legend, the bars, the table, and the text about the selected row.
    pub(super) fn render(&self, table: &mut DataTable, area: Rect, buf: &mut Buffer) {
        let view = &self.state.view.segments;
        let theme = self.theme;
        let log = &self.log.facts;
        let mut area = PaneFrame::of_pane_with_age(PaneId::Segments, self.state)
            .breadcrumb(&log.dir_name)
            .headline(self.headline())
            .border(theme.key)
            .render(theme, area, buf);
        let has_form = view.form.is_some();
        let is_spacious = area.height >= SPACIOUS_MIN_HEIGHT && !has_form;
        let strip_height = STRIP_HEIGHT + u16::from(area.height >= TALL_STRIP_MIN_HEIGHT);
        let cursor = if has_form { None } else { view.segment_cursor(self.log) };
        let legend = parts::legend(&self.tally_with_marks, LegendDetail::Count, area.width, theme);
        let mut legend_height = cells(legend.len());
        let bars = if has_form { Prose::default() } else { self.bars_if_compacted(area.width).unwrap_or_default() };
        let bars_height = bars.height(area.width);
        if !bars.is_empty() && area.height < LEGEND_AND_BARS_MIN_HEIGHT {
            legend_height = 0;
        }
        // The table, the legend and the bars get their lines first.
        let spare_lines = |area: Rect| area.height.saturating_sub(MIN_TABLE_LINES + legend_height + bars_height);
        if !has_form {
            // A second cause gets only the space that the heading, the strip, the gaps, the rule and some rows leave.
            let rows = cells(log.segments.len() + log.leftovers.len()).min(USUAL_ROWS);
            let gaps = if is_spacious { 3 } else { 0 };
            let preferred_heading = if is_spacious { self.long_heading() } else { self.short_heading() };
            let above = preferred_heading.height(area.width) + strip_height + gaps + 1;
            let detail_height = spare_lines(area).saturating_sub(above + (rows + 1).saturating_sub(MIN_TABLE_LINES));
            let detail = self.detail(cursor, area.width, detail_height);
            render_detail(&detail, theme, &mut area, buf);
            let mut headings = [preferred_heading, self.short_heading()].into_iter();
            let fits = |text: &Prose| text.height(area.width) + strip_height <= spare_lines(area);
            // The limits of a compacted partition matter more than its time axis.
            let keeps_limits = !bars.is_empty() && spare_lines(area) > 1;
            if let Some(heading) = headings.find(fits).or_else(|| keeps_limits.then(|| self.short_heading())) {
                area = heading.render(area, buf);
            }
        }
        let gap = u16::from(is_spacious && spare_lines(area) >= strip_height + 3);
        take_top(&mut area, gap);
        let height = strip_height.min(spare_lines(area));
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

    fn bars_if_compacted(&self, width: u16) -> Option<Prose> {
        if self.log.facts.bytes() == 0 {
            return None;
        }
        let size = CompactedSize::explain(self.log, self.judged)?;
        Some(compaction_bars(
            &size,
            &partition_dir_key(self.log),
            &self.state.view.segments.key_reads,
            width,
            self.theme,
        ))
    }

    fn headline(&self) -> Span<'static> {
        let view = &self.state.view.segments;
        if !view.is_preview()
            && let Some(text) = segments::text::marks_headline(&self.tally_with_marks)
        {
            return Span::styled(text, self.theme.danger);
        }
        headline(&self.tally, view.is_preview(), self.theme)
    }

    fn marks(&self, index: usize) -> impl Iterator<Item = &'a SegmentMark> {
        self.state.view.segments.marks.of_segment(&self.log.facts, index)
    }

    fn short_heading(&self) -> Prose {
        let label = |text| Span::styled(text, self.theme.dim);
        let value = |text: String| Span::styled(text, self.theme.text);
        let limits = retention::limits_with_ignored(self.log, &self.log.limits);
        let mut heading = Prose::default();
        heading.line(vec![label("Size "), value(self.size_text()), label("   Retention "), value(limits)]);
        heading
    }

    fn long_heading(&self) -> Prose {
        let size = format!("{}, in {}", self.size_text(), self.log.facts.log_dir.display());
        let sources = retention::sources_text(self.log, &self.facts.sources, self.state.now);
        let mut heading = Prose::default();
        for (label, value) in [("Size", size), ("Retention", retention::limits_text(self.log)), ("Sources", sources)] {
            heading.labelled(Span::styled(label, self.theme.dim), Span::styled(value, self.theme.text));
        }
        heading
    }

    fn size_text(&self) -> String {
        let all = self.tally.total();
        let segments = text::plural(all.segments, "segment", "segments");
        let torn = torn_bytes(self.state.world_on_screen(), self.log);
        let size = text::bytes(all.bytes.saturating_add(torn));
        let torn = if torn == 0 { String::new() } else { format!(" ({} torn)", text::bytes(torn)) };
        let is_old = self.state.now.0.saturating_sub(self.facts.read_at.0) > FRESH_MS;
        let age =
            if is_old { format!(", read {}", text::age(self.facts.read_at, self.state.now)) } else { String::new() };
        format!("{size} in {segments}{torn}{age}")
    }

    /// Explains the selected row, with as many causes as fit into `height` lines. The first is always there.
    fn detail(&self, cursor: Option<usize>, width: u16, height: u16) -> Prose {
        let causes = segments::text::advice_for_selection(self.state).map_or_default(|(_, causes)| causes);
        let mut longer = (2..=causes.len()).rev().map(|cause_count| self.detail_with(cursor, &causes, cause_count));
        longer.find(|detail| detail.height(width) <= height).unwrap_or_else(|| self.detail_with(cursor, &causes, 1))
    }

    /// Returns the full reason for the selected row, with the first `cause_count` of `causes`.
    fn detail_with(&self, cursor: Option<usize>, causes: &[RetentionAdvice], cause_count: usize) -> Prose {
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
        let is_deleted = self.marks(index).any(|mark| mark.fate() != SegmentFate::Damaged);
        if !is_deleted || SegmentFate::of(self.judged, index) == SegmentFate::Delete {
            detail.text(text, self.theme.text);
        }
        if let Some(read) = self.state.view.segments.key_reads.finished.get(&partition_dir_key(log))
            && let Ok(keys) = read.result
        {
            let age = text::recent_age(read.at, self.state.now);
            detail.text(format!("{} The keys were read {age}.", keys_summary(keys)), self.theme.title);
        }
        let reason = self.judged.segments.get(index).map(|segment| segment.reason);
        for advice in causes.iter().take(cause_count) {
            // Skip the cause about a future timestamp if the segment's reason above has named it. A cause with `bytes`
            // is about the size, so it is always shown.
            if reason != Some(RetentionReason::FutureTimestamp) || advice.bytes.is_some() {
                detail.text(&advice.cause, cause_style(advice, self.theme));
            }
            add_advice_steps(&mut detail, self.state, advice, self.theme);
        }
        if cause_count < causes.len() {
            let more = text::plural((causes.len() - cause_count) as u64, "more cause", "more causes");
            detail.line(highlight_keys(&format!("Press C for {more}."), self.theme));
        }
        let topic = &log.facts.topic_partition.topic;
        add_freed_space(&mut detail, self.state, Some(topic), self.theme);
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
        let format_row = |index| match (facts.segments.get(index), self.stale_file(index)) {
            (Some(segment), _) => self.segment_row(index, segment),
            (None, Some(file)) => self.stale_row(file),
            (None, None) => TableRow::default(),
        };
        let rows =
            TableContent { columns: &columns, len: facts.segments.len() + facts.leftovers.len(), cursor, format_row };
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
            None => (SegmentFate::of(self.judged, index), retention::cause_text(self.log, self.judged, index, now)),
        };
        let verdict = format!("{} {}", parts::fate_glyph(fate), fate_label(fate));
        TableRow::new(vec![
            plain(text::offset(segment.base_offset)),
            plain(text::bytes(segment.bytes)),
            plain(offsets.map_or_else(|| "unknown".to_owned(), text::count)),
            plain(retention::largest_timestamp_text(segment)),
            plain(age.map_or_else(|_| "future".to_owned(), |ms| text::duration(ms / 1000))),
            Cell::text(verdict, parts::fate_style(fate, theme)),
            plain(reason),
        ])
    }

    fn stale_row(&self, file: &StaleSegment) -> TableRow<'static> {
        let theme = self.theme;
        let none = || Cell::text("-", theme.dim);
        TableRow::new(vec![
            Cell::text(retention::offset_or_unknown(file.base_offset), theme.text),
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
            self.render_offset_labels(take_top(&mut area, 1), buf);
        }
        let columns = self.map.column_fates(self.log, self.marks.of_partition(self.log));
        Line::from(parts::map_spans(&columns, self.theme)).render(take_top(&mut area, 1), buf);
        for _ in 0..extra {
            Line::from(parts::map_base_spans(&columns, self.theme)).render(take_top(&mut area, 1), buf);
        }
        self.render_axis(area, buf);
    }

    /// Draws an arrow over the log start offset and one over the high watermark, with their labels where they fit.
    fn render_offset_labels(&self, area: Rect, buf: &mut Buffer) {
        let log = self.log;
        let theme = self.theme;
        let column = |offset| self.map.column_of_offset(log, offset);
        let start = column(log.log_start_offset).unwrap_or(0);
        let start_label = format!("log start {}", text::offset(log.log_start_offset));
        let end_label = format!("high watermark {}", retention::high_watermark_text(log.high_watermark));
        let start_width = width(&start_label) + 1;
        let end_width = width(&end_label) + 1;
        let last = area.width.saturating_sub(1);
        let watermark_column = log.high_watermark.offset().and_then(column);
        let end = watermark_column.unwrap_or(area.width).max(start);
        let between = end - start;
        // Each label stands beside its own arrow: inside (between the arrows) or outside. Otherwise both share a side.
        let fits_after_end = |len: u16| end.saturating_add(len) <= last;
        let both_fit_inside = between > start_width + end_width + 2;
        let start_fits_inside = between > start_width + 1;
        let start_fits_outside = start >= start_width;
        let end_fits_inside = between > end_width + 1;
        let mut label = |x: u16, text: &str| put(buf, area, (x, 0), text, theme.text);
        if both_fit_inside {
            label(start + 2, &start_label);
            label(end - end_width, &end_label);
        } else if (start_fits_inside || start_fits_outside) && fits_after_end(end_width) {
            label(if start_fits_inside { start + 2 } else { start - start_width }, &start_label);
            label(end + 2, &end_label);
        } else if start_fits_outside && end_fits_inside {
            label(start - start_width, &start_label);
            label(end - end_width, &end_label);
        } else {
            let both = format!("{start_label}, {end_label}");
            let len = width(&both) + 1;
            label(if fits_after_end(len) { end + 2 } else { start.saturating_sub(len) }, &both);
        }
        for x in [Some(start), watermark_column.map(|_| end)].into_iter().flatten() {
            if buf.cell((area.x.saturating_add(x), area.y)).is_some_and(|cell| cell.symbol() == " ") {
                put(buf, area, (x, 0), "▼", theme.key);
            }
        }
    }

    /// Draws the axis. A tick at the end of a segment gives the age of its newest record.
    fn render_axis(&self, area: Rect, buf: &mut Buffer) {
        let theme = self.theme;
        put(buf, area, (0, 0), &"─".repeat(area.width.into()), theme.dim);
        // The oldest segment gets its label first. The others follow from the right, as long as there is room.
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
        if let Some(block) = self.cursor.and_then(|index| self.map.block_of_segment(index)) {
            let middle = block.columns.start.midpoint(block.columns.end - 1);
            put(buf, area, (middle, 0), "▲", theme.key.patch(theme.title));
        }
    }
}

fn age_label(at: Timestamp, now: Timestamp) -> String {
    if at > now { "future".to_owned() } else { text::age(at, now) }
}

/// Returns the Parts and Keys bars of the compacted partition `log`. Keys are read only on request.
fn compaction_bars(size: &CompactedSize, log: &PartitionDirKey, reads: &KeyReads, width: u16, theme: &Theme) -> Prose {
    let keys = match (reads.running_for(log), reads.finished.get(log).map(|read| &read.result)) {
        (Some(read), _) => key_read_progress(read, width, theme),
        (None, Some(Ok(keys))) => bar(key_sections(*keys), width, theme),
        (None, Some(Err(cause))) => {
            let mut spans = vec![Span::styled(format!("Not counted: {} ", text::with_period(cause)), theme.warn)];
            spans.extend(highlight_keys("Press K to try again.", theme));
            spans
        }
        (None, None) => highlight_keys("Press K to count the live, overwritten and deleted records.", theme),
    };
    let mut bars = Prose::default();
    bars.hanging(bar_label("Parts", theme), bar(part_sections(size.parts), width, theme));
    bars.hanging(bar_label("Keys", theme), keys);
    bars
}

fn key_read_progress(read: &RunningKeyRead, width: u16, theme: &Theme) -> Vec<Span<'static>> {
    let mut spans = gauge(read.percent, 100, bar_width(width), theme.busy, theme);
    let rate_note = if read.is_full_speed { "" } else { " at a limited rate" };
    spans.push(Span::styled(format!("  Reading{rate_note}: {}%. ", read.percent), theme.text));
    spans.extend(highlight_keys("Press Esc to cancel.", theme));
    spans
}

fn bar_width(width: u16) -> u16 {
    width.saturating_sub(BAR_LABEL_WIDTH + BAR_LEGEND_WIDTH).max(MIN_BAR_WIDTH)
}

fn bar_label(text: &str, theme: &Theme) -> Vec<Span<'static>> {
    vec![Span::styled(format!("{text:width$}", width = usize::from(BAR_LABEL_WIDTH)), theme.dim)]
}

fn bar(sections: [BarSection; 3], width: u16, theme: &Theme) -> Vec<Span<'static>> {
    let glyphs_and_styles = BAR_GLYPHS.into_iter().zip([theme.good, theme.busy, theme.text]);
    let parts: Vec<_> =
        sections.iter().zip(glyphs_and_styles).map(|(section, (glyph, style))| (section.bytes, glyph, style)).collect();
    let mut spans = stacked_bar(&parts, bar_width(width));
    for (section, (_, glyph, style)) in sections.into_iter().zip(parts) {
        spans.push(Span::styled(format!("  {glyph} "), style));
        spans.push(Span::styled(section.label(), theme.text));
    }
    spans
}

/// Draws the strip and the segments of a partition in the unused `area` of another table, if that is high enough.
pub(crate) fn render_preview(state: &State, log: &PartitionDirKey, theme: &Theme, mut area: Rect, buf: &mut Buffer) {
    if area.height < MIN_PREVIEW_HEIGHT {
        return;
    }
    let Some(facts) = state.world_on_screen().retention.as_ref() else { return };
    let Some(view) =
        find_by_dir_key(facts, log).and_then(|(index, _)| PartitionView::at_index(state, facts, index, theme))
    else {
        return;
    };
    take_top(&mut area, 1);
    render_divider(&format!("Segments of {}", view.log.facts.dir_name), theme, take_top(&mut area, 1), buf);
    let mut below = area;
    view.strip(None, area.width).render(take_top(&mut below, STRIP_HEIGHT), buf);
    view.render_table(&mut DataTable::default(), None, below, buf);
    mark_clickable(area, ClickTarget::Key(KeyCode::Enter));
}
