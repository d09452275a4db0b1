//! One partition: its limits, its strip, the table of its segments and the reason for the selected one.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use ratatui::widgets::{Paragraph, Widget as _};

use super::parts::{add_freed, add_steps, cause_style, headline, render_detail, take_top};
use super::strip::Strip;
use super::{compaction, legend, map, strip};
use crate::dashboard::action::PaneId;
use crate::dashboard::kit::view::{Cell, Column, DataTable, PaneFrame, Prose, Row, Rows, Theme, cells, with_keys};
use crate::dashboard::panes::segments;
use crate::dashboard::panes::segments::state::facts::{HostRow, RetentionFacts, key};
use crate::dashboard::panes::segments::state::map::SegmentMap;
use crate::dashboard::panes::segments::state::marks::SegmentMark;
use crate::dashboard::panes::segments::text::torn_bytes;
use crate::dashboard::state::State;
use crate::plan::retention::compacted_size::CompactedSize;
use crate::plan::retention::{LogRetention, RetainedLog, RetentionReason, SegmentFacts, StaleSegment};
use crate::present::retention::advice::Advice;
use crate::present::retention::compaction::keys_summary;
use crate::present::retention::fate::{Fate, Tally, fate_label};
use crate::present::{retention as words, text};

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

/// The open partition and everything that is needed to draw it.
pub(super) struct PartitionView<'a> {
    state: &'a State,
    facts: &'a RetentionFacts,
    theme: &'a Theme,
    log: &'a RetainedLog,
    judged: &'a LogRetention,
    tally: Tally,
    /// The sums with the marks.
    drawn: Tally,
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

    pub(super) fn of(state: &'a State, facts: &'a RetentionFacts, number: usize, theme: &'a Theme) -> Option<Self> {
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
        let strip_height = strip::HEIGHT + u16::from(area.height >= TALL);
        let cursor = if has_form { None } else { view.segment_cursor(self.log) };
        let legend = legend::with_counts(&self.drawn, area.width, theme);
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

    /// Draws the strip and the oldest segments, without a frame and a cursor.
    pub(super) fn render_preview(&self, mut area: Rect, buf: &mut Buffer) {
        self.strip(None, area.width).render(take_top(&mut area, strip::HEIGHT), buf);
        self.render_table(&mut DataTable::default(), None, area, buf);
    }

    fn strip(&self, cursor: Option<usize>, width: u16) -> Strip<'a> {
        let view = &self.state.view.segments;
        let log = &self.log.facts;
        let now = self.facts.host.now;
        let map = SegmentMap::new(log, self.judged, view.scale, now, width);
        Strip { log, map, marks: view.marks(), cursor, now, theme: self.theme }
    }

    /// Returns the bars of a compacted partition that has data.
    fn bars(&self, width: u16) -> Option<Prose> {
        if self.log.facts.bytes() == 0 {
            return None;
        }
        let size = CompactedSize::of(self.log, self.judged)?;
        Some(compaction::bars(&size, &key(self.log), &self.state.view.segments.keys, width, self.theme))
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
        self.state.view.segments.marks().of_segment(&self.log.facts, index)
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
            let limits = value(words::marked_limits_label(log, &log.limits));
            heading.line(vec![label("Size "), value(size), label("   Retention "), limits]);
            return heading;
        }
        let place = format!("{size}, in {}", log.facts.log_dir.display());
        let sources = words::sources(log, &self.facts.sources, self.state.now);
        heading.labelled(label("Size"), value(place));
        heading.labelled(label("Retention"), value(words::limits(log)));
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
    fn detail_with(&self, cursor: Option<usize>, all: &[Advice], shown: usize) -> Prose {
        let host = &self.facts.host;
        let log = self.log;
        let index = cursor.unwrap_or(0);
        let text = match self.stale_file(index) {
            Some(file) => words::explain_stale_file(log, file, host.now, host.is_served),
            None if log.facts.segments.is_empty() => "This partition has no segments.".to_owned(),
            None => words::explain_segment(host, log, self.judged, index),
        };
        let mut detail = Prose::default();
        let marked = segments::text::explain_marks(self.marks(index), &log.facts, Some(index));
        if !marked.is_empty() {
            detail.text(marked, self.theme.danger);
        }
        // "Kafka keeps this segment" would contradict a deletion.
        let is_cut = self.marks(index).any(|mark| mark.fate() != Fate::Damaged);
        if !is_cut || Fate::of(self.judged, index) == Fate::Delete {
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
            (None, None) => Row::new(Vec::new()),
        };
        let rows = Rows { columns: &columns, len: facts.segments.len() + facts.leftovers.len(), cursor, row };
        table.render(&rows, self.theme, area, buf);
    }

    fn segment_row(&self, index: usize, segment: &SegmentFacts) -> Row<'static> {
        let theme = self.theme;
        let now = self.facts.host.now;
        let plain = |text: String| Cell::text(text, theme.text);
        let next = self.log.facts.next_offset(index);
        let offsets = next.and_then(|next| next.0.checked_sub(segment.base_offset.0));
        let offsets = offsets.and_then(|count| u64::try_from(count).ok());
        let age = u64::try_from(now.0.saturating_sub(segment.largest_timestamp.0));
        let (fate, reason) = match self.marks(index).next() {
            Some(mark) => (mark.fate(), segments::text::mark_reason(mark, &self.log.facts, index)),
            None => (Fate::of(self.judged, index), words::cause(self.log, self.judged, index, now)),
        };
        let verdict = format!("{} {}", map::glyph(fate), fate_label(fate));
        Row::new(vec![
            plain(text::offset(segment.base_offset)),
            plain(text::bytes(segment.bytes)),
            plain(offsets.map_or_else(|| "unknown".to_owned(), text::count)),
            plain(words::largest(segment)),
            plain(age.map_or_else(|_| "future".to_owned(), |ms| text::duration(ms / 1000))),
            Cell::text(verdict, map::style(fate, theme)),
            plain(reason),
        ])
    }

    fn stale_row(&self, file: &StaleSegment) -> Row<'static> {
        let theme = self.theme;
        let none = || Cell::text("-", theme.dim);
        Row::new(vec![
            Cell::text(words::optional_offset(file.base_offset), theme.text),
            Cell::text(text::bytes(file.bytes), theme.text),
            none(),
            none(),
            none(),
            Cell::text("  stale file", theme.warn),
            Cell::text(format!("{}, not a segment", words::suffix(file.kind)), theme.text),
        ])
    }
}
