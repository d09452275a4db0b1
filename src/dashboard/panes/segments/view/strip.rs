//! The picture of one partition: its segments, the marks above them and the time axis below.
//!
//! ```text
//! ▼ log start 0                high watermark 8,000 (checkpointed) ▼
//! ▇▇▇▇▇▇▇▇▇▇ ▇▇▇▇▇▇▇▇▇▇ ▅▅▅▅▅▅▅▅▅▅ ▃▃▃▃▃▃▃▃▃▃ ▃▃▃▃▃▃▃▃▃▃ ▃▃▃▃▃▃▃▃▃▃▶
//! ────▲────┬──────────┬──────────┬──────────┬──────────┬───────────┬
//!    8 d ago    7 d ago    6 d ago    3 d ago   40 h ago     1 h ago
//! ```

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;
use ratatui::widgets::Widget as _;

use super::map;
use super::parts::take_top;
use crate::dashboard::kit::view::Theme;
use crate::dashboard::kit::view::canvas::{put, width};
use crate::dashboard::panes::segments::state::map::SegmentMap;
use crate::dashboard::panes::segments::state::marks::SegmentMarks;
use crate::plan::retention::LogFacts;
use crate::present::{retention as words, text};
use crate::terms::Timestamp;

/// The lines of a strip with one line of blocks.
pub(super) const HEIGHT: u16 = 4;

/// The strip of one partition.
pub(super) struct Strip<'a> {
    pub(super) log: &'a LogFacts,
    pub(super) map: SegmentMap,
    pub(super) marks: &'a SegmentMarks,
    /// The index of the selected segment.
    pub(super) cursor: Option<usize>,
    pub(super) now: Timestamp,
    pub(super) theme: &'a Theme,
}

impl Strip<'_> {
    /// Draws the strip. Lines beyond [`HEIGHT`] make the blocks taller, and a lower area loses the axis first.
    pub(super) fn render(&self, mut area: Rect, buf: &mut Buffer) {
        let extra = area.height.saturating_sub(HEIGHT);
        if area.height > 1 {
            self.render_marks(take_top(&mut area, 1), buf);
        }
        let columns = self.map.columns(self.log, self.marks.of(self.log));
        let blocks = Line::from(map::partition_spans(&columns, self.theme));
        blocks.render(take_top(&mut area, 1), buf);
        for _ in 0..extra {
            let base = Line::from(map::base_spans(&columns, self.theme));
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
        let end_label = format!("high watermark {}", words::high_watermark_text(log.high_watermark));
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
            let label = newest.map(|segment| age_label(segment.largest_timestamp, self.now));
            let label = label.unwrap_or_default();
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
