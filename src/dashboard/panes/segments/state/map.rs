//! Divides the columns of a map among the segments of a partition.

use std::ops::Range;

use super::facts::MapScale;
use super::marks::SegmentMark;
use crate::plan::retention::{LogFacts, LogRetention};
use crate::present::retention::fate::Fate;
use crate::terms::{Offset, Timestamp};

/// A stretch of a map: one segment, or the segments that share a column.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Block {
    pub(crate) segments: Range<usize>,
    /// The columns that are drawn. The column between two blocks, if there is one, is their border.
    pub(crate) columns: Range<u16>,
    /// The most urgent fate among the segments.
    pub(crate) fate: Fate,
}

/// The map of one partition, oldest segment first.
#[derive(Debug, Clone, Default)]
pub(crate) struct SegmentMap {
    pub(crate) blocks: Vec<Block>,
}

impl SegmentMap {
    /// Lays out `log` over `width` columns.
    ///
    /// If the width allows, every segment gets a column and a border, and only the remaining columns follow the scale.
    /// Otherwise small segments share a column. The last segment always has a column of its own.
    pub(crate) fn new(log: &LogFacts, judged: &LogRetention, scale: MapScale, now: Timestamp, width: u16) -> Self {
        let count = log.segments.len();
        let Some(last_column) = width.checked_sub(1) else {
            return Self::default();
        };
        let (least, border) = match u16::try_from(count) {
            Ok(count) if count <= width.div_ceil(2) => (2, 1),
            Ok(count) if count <= width => (1, 0),
            _ => (0, 0),
        };
        let reserved = u16::try_from(count * usize::from(least)).unwrap_or(width);
        let spare = (width - reserved.saturating_sub(border)).min(last_column);
        let ends = ends(log, scale, now);
        let total = u128::from(ends.last().copied().unwrap_or(0));

        let mut blocks: Vec<Block> = Vec::new();
        let mut fixed = 0;
        let mut scaled = 0_u16;
        for (index, end) in ends.into_iter().enumerate() {
            let is_last = index + 1 == count;
            let start = fixed + scaled;
            let start = match blocks.last() {
                Some(before) if is_last && before.columns.start == start => start + 1,
                _ if is_last => start,
                _ => start.min(last_column.saturating_sub(1)),
            }
            .min(last_column);
            let fate = Fate::of(judged, index);
            match blocks.last_mut() {
                Some(block) if block.columns.start == start => {
                    block.segments.end = index + 1;
                    block.fate = block.fate.min(fate);
                }
                before => {
                    if let Some(before) = before {
                        before.columns.end = start - border;
                    }
                    blocks.push(Block { segments: index..index + 1, columns: start..width, fate });
                }
            }
            fixed = fixed.saturating_add(least);
            let reached = u128::from(end) * u128::from(spare);
            while total > 0 && (u128::from(scaled) + 1) * total <= reached {
                scaled += 1;
            }
        }
        Self { blocks }
    }

    /// Returns the fate of each column, with `marks` over those of retention. A border has none.
    pub(crate) fn columns<'a>(
        &self,
        log: &LogFacts,
        marks: impl Iterator<Item = &'a SegmentMark>,
    ) -> Vec<Option<Fate>> {
        let mut columns = Vec::new();
        for block in &self.blocks {
            columns.resize(block.columns.start.into(), None);
            columns.resize(block.columns.end.into(), Some(block.fate));
        }
        for mark in marks {
            let range = self.columns_of(log, mark).unwrap_or_default();
            for fate in columns.iter_mut().take(range.end.into()).skip(range.start.into()).flatten() {
                *fate = mark.fate();
            }
        }
        columns
    }

    /// Returns the columns of a mark. The smallest one gets a column.
    fn columns_of(&self, log: &LogFacts, mark: &SegmentMark) -> Option<Range<u16>> {
        let end = mark.end(log);
        let touched = log.segments.partition_point(|segment| end.is_none_or(|end| segment.base_offset < end));
        let block = self.block_of(touched.checked_sub(1)?)?;
        let next = log.next_offset(block.segments.end - 1);
        let end = match end.filter(|end| next.is_none_or(|next| *end < next)) {
            Some(end) => self.column_of(log, end.plus(-1))? + 1,
            None => block.columns.end,
        };
        Some(self.column_of(log, mark.first)?..end)
    }

    /// Returns the block that shows segment `index`.
    pub(crate) fn block_of(&self, index: usize) -> Option<&Block> {
        let mut blocks = self.blocks.iter();
        blocks.find(|block| block.segments.contains(&index))
    }

    /// Returns the column of `offset`, assuming that the records of a block are equally large.
    pub(crate) fn column_of(&self, log: &LogFacts, offset: Offset) -> Option<u16> {
        let after = log.segments.partition_point(|segment| segment.base_offset <= offset);
        let block = self.block_of(after.saturating_sub(1))?;
        let first = log.segments.get(block.segments.start)?.base_offset;
        let next = log.next_offset(block.segments.end - 1).unwrap_or(first);
        let last_step = block.columns.end - 1 - block.columns.start;
        let part = (i128::from(offset.0) - i128::from(first.0)).max(0) * i128::from(last_step);
        let step = part.checked_div(i128::from(next.0) - i128::from(first.0));
        let step = u16::try_from(step.unwrap_or(0).max(0)).unwrap_or(last_step);
        Some(block.columns.start + step.min(last_step))
    }
}

/// Returns where each segment ends on the scale, counted from 0.
fn ends(log: &LogFacts, scale: MapScale, now: Timestamp) -> Vec<u64> {
    let mut end = 0_u64;
    let segments = log.segments.iter();
    match scale {
        MapScale::Bytes => {
            let add = |bytes| {
                end = end.saturating_add(bytes);
                end
            };
            segments.map(|segment| segment.bytes).map(add).collect()
        }
        MapScale::Time => {
            // A timestamp in the future would squeeze all other segments into one column.
            let times = segments.map(|segment| segment.largest_timestamp.min(now).0);
            let first = times.clone().min().unwrap_or(now.0);
            let advance = |at: i64| {
                end = end.max(at.abs_diff(first));
                end
            };
            times.map(advance).collect()
        }
    }
}
