//! Lays out the *segment map*, a bar in the Segments pane with a block for each segment of a partition.
//!
//! A segment's *fate* is what will happen to it, such as deletion by retention, and decides its glyph. This file also
//! collects the *marks*, the offset ranges that are drawn over that: damage, and what a startup or a plan would delete.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::PathBuf;

use super::facts::MapScale;
use crate::dashboard::state::logs::Logs;
use crate::dashboard::state::logs::row::PartitionRow;
use crate::dashboard::state::logs::status::RowStatus;
use crate::log::{Finding, FindingCode};
use crate::plan::loss::{LossAccount, LossCause, LossEntry, OtherCopies, RecordState};
use crate::plan::retention::{LogFacts, LogRetention, SegmentAmount};
use crate::present::retention::fate::{FateTally, SegmentFate};
use crate::terms::{Offset, Order, Timestamp};

/// A stretch of a map: one segment, or the segments that share a column.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MapBlock {
    pub(crate) segments: Range<usize>,
    /// The columns that are drawn. The column between two blocks, if there is one, is their border.
    pub(crate) columns: Range<u16>,
    /// The most urgent fate among the segments.
    pub(crate) fate: SegmentFate,
}

/// The map of one partition, oldest segment first.
#[derive(Debug, Clone, Default)]
pub(crate) struct SegmentMap {
    pub(crate) blocks: Vec<MapBlock>,
}

impl SegmentMap {
    /// Lays out `log` over `width` columns. `judged` says what retention does with each segment.
    ///
    /// If the width allows, every segment gets a column and a border, and only the remaining columns follow the scale.
    /// Otherwise small segments share a column. The last segment always has a column of its own.
    pub(crate) fn new(log: &LogFacts, judged: &LogRetention, scale: MapScale, now: Timestamp, width: u16) -> Self {
        let count = log.segments.len();
        let Some(last_column) = width.checked_sub(1) else {
            return Self::default();
        };
        // Each segment gets `min_columns` for certain, of which `border` stay blank.
        let (min_columns, border) = match u16::try_from(count) {
            Ok(count) if count <= width.div_ceil(2) => (2, 1),
            Ok(count) if count <= width => (1, 0),
            _ => (0, 0),
        };
        let reserved = u16::try_from(count * usize::from(min_columns)).unwrap_or(width);
        // The other columns are divided by size or time. The last segment needs no border.
        let scalable = (width - reserved.saturating_sub(border)).min(last_column);
        let ends = segment_ends(log, scale, now);
        let total = u128::from(ends.last().copied().unwrap_or(0));

        let mut blocks: Vec<MapBlock> = Vec::new();
        let mut reserved_so_far = 0_u16;
        let mut scaled_so_far = 0_u16;
        for (index, end) in ends.into_iter().enumerate() {
            let next_column = reserved_so_far + scaled_so_far;
            let start = if index + 1 < count {
                next_column.min(last_column.saturating_sub(1))
            } else {
                // The last segment moves one column to the right rather than share one.
                let is_taken = blocks.last().is_some_and(|previous| previous.columns.start == next_column);
                (next_column + u16::from(is_taken)).min(last_column)
            };
            let fate = SegmentFate::of(judged, index);
            match blocks.last_mut() {
                Some(block) if block.columns.start == start => {
                    block.segments.end = index + 1;
                    block.fate = block.fate.min(fate);
                }
                previous => {
                    if let Some(previous) = previous {
                        previous.columns.end = start - border;
                    }
                    blocks.push(MapBlock { segments: index..index + 1, columns: start..width, fate });
                }
            }
            reserved_so_far = reserved_so_far.saturating_add(min_columns);
            // This raises `scaled_so_far` to `end / total * scalable`, without a division for each segment.
            let target = u128::from(end) * u128::from(scalable);
            while total > 0 && (u128::from(scaled_so_far) + 1) * total <= target {
                scaled_so_far += 1;
            }
        }
        Self { blocks }
    }

    /// Returns the fate of each column, with `marks` over those of retention. A border has none.
    pub(crate) fn column_fates<'a>(
        &self,
        log: &LogFacts,
        marks: impl Iterator<Item = &'a SegmentMark>,
    ) -> Vec<Option<SegmentFate>> {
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

    /// Returns the columns of a mark. Even the smallest mark gets one.
    fn columns_of(&self, log: &LogFacts, mark: &SegmentMark) -> Option<Range<u16>> {
        let end = mark.end_offset(log);
        let segments_begun = log.segments.partition_point(|segment| end.is_none_or(|end| segment.base_offset < end));
        let last_block = self.block_of_segment(segments_begun.checked_sub(1)?)?;
        let block_end = log.next_offset(last_block.segments.end - 1);
        let end_column = match end {
            Some(end) if block_end.is_none_or(|block_end| end < block_end) => {
                self.column_of_offset(log, end.plus(-1))? + 1
            }
            _ => last_block.columns.end,
        };
        Some(self.column_of_offset(log, mark.first_offset)?..end_column)
    }

    pub(crate) fn block_of_segment(&self, index: usize) -> Option<&MapBlock> {
        self.blocks.iter().find(|block| block.segments.contains(&index))
    }

    /// Returns the column of `offset`, assuming that the records of a block are equally large.
    pub(crate) fn column_of_offset(&self, log: &LogFacts, offset: Offset) -> Option<u16> {
        let segments_begun = log.segments.partition_point(|segment| segment.base_offset <= offset);
        let block = self.block_of_segment(segments_begun.saturating_sub(1))?;
        let base = log.segments.get(block.segments.start)?.base_offset;
        let next = log.next_offset(block.segments.end - 1).unwrap_or(base);
        let offsets_before = (i128::from(offset.0) - i128::from(base.0)).max(0);
        let offsets_in_block = i128::from(next.0) - i128::from(base.0);
        let max_shift = block.columns.end - 1 - block.columns.start;
        let shift = (offsets_before * i128::from(max_shift)).checked_div(offsets_in_block).unwrap_or(0).max(0);
        Some(block.columns.start + u16::try_from(shift).unwrap_or(max_shift).min(max_shift))
    }
}

/// Returns where each segment ends on the scale, counted from 0.
fn segment_ends(log: &LogFacts, scale: MapScale, now: Timestamp) -> Vec<u64> {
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

/// Why a range of a partition is marked. Where marks overlap, the later kind is drawn.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum MarkKind {
    /// Kafka's recovery truncates the partition.
    StartupRecovery {
        is_refetched: bool,
    },
    /// The replica truncates to its leader.
    Diverged,
    Plan {
        /// Whether retention does the deleting, which spares a segment that the range covers only in part.
        is_by_segment: bool,
    },
    Damage {
        log_dir: PathBuf,
        code: FindingCode,
    },
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SegmentMark {
    pub(crate) kind: MarkKind,
    pub(crate) first_offset: Offset,
    end: Option<Offset>,
    /// Whether the cluster may lose records that its leader has or had. Diverged records are not the leader's.
    is_loss: bool,
}

impl SegmentMark {
    /// Returns the mark for records that the next startup deletes, which include a torn tail (`Incomplete`).
    fn from_startup_loss(entry: &LossEntry) -> Option<Self> {
        let kind = match (entry.cause, entry.state) {
            (LossCause::StartupRecovery, _) | (LossCause::AlreadyLost, RecordState::Incomplete) => {
                MarkKind::StartupRecovery { is_refetched: entry.other_copies == OtherCopies::Proved }
            }
            (LossCause::StartupTruncation, _) => MarkKind::Diverged,
            _ => return None,
        };
        Self::from_loss(entry, kind)
    }

    fn from_loss(entry: &LossEntry, kind: MarkKind) -> Option<Self> {
        let (first_offset, end) = match entry.state {
            // The broker loses its whole copy of the partition.
            RecordState::Replica => (Offset::ZERO, None),
            _ => (entry.first_offset?, entry.last_offset.map(|last| last.plus(1))),
        };
        let is_loss = entry.is_data_loss() && kind != MarkKind::Diverged;
        Some(Self { kind, first_offset, end, is_loss })
    }

    /// Returns the mark for a finding that is damage. `others` are the findings of the same partition.
    fn from_finding(finding: &Finding, others: &[Finding], log_dir: PathBuf) -> Option<Self> {
        let (first_offset, last) = match (finding.damage, finding.code) {
            (Some(damage), _) => (damage.first_offset, damage.last_offset),
            (_, FindingCode::SegmentMissing) => (finding.offset?, None),
            // A dropped segment is only the result of damage in an earlier one, which has its own mark.
            (_, FindingCode::SegmentDropped) => return None,
            // A torn tail is normal after a crash. It is damage only if it makes Kafka drop later segments.
            (_, FindingCode::TornTail | FindingCode::ZeroTail) => {
                if !others.iter().any(|other| other.code == FindingCode::SegmentDropped) {
                    return None;
                }
                // The offset after the last batch may be the first one of the next segment.
                let has_batches = finding.position?.0 > 0;
                (finding.offset?.plus(-i64::from(has_batches)), None)
            }
            _ if finding.removes_bytes() => (finding.offset?, None),
            _ => return None,
        };
        let kind = MarkKind::Damage { log_dir, code: finding.code };
        let end = last.unwrap_or(first_offset).max(first_offset).plus(1);
        Some(Self { kind, first_offset, end: Some(end), is_loss: finding.survives_startup() })
    }

    /// Returns the offset after the range; `None` if it reaches the end of the log. Retention deletes only whole
    /// segments, so the end of such a plan is rounded down to a segment's base offset.
    pub(crate) fn end_offset(&self, log: &LogFacts) -> Option<Offset> {
        let end = self.end?;
        let reaches_log_end = log.log_end_offset.is_some_and(|log_end| log_end <= end);
        if reaches_log_end || !matches!(self.kind, MarkKind::Plan { is_by_segment: true }) {
            return Some(end);
        }
        let begun = log.segments.partition_point(|segment| segment.base_offset <= end);
        Some(log.segments.get(begun.saturating_sub(1)).map_or(end, |segment| segment.base_offset))
    }

    pub(crate) fn fate(&self) -> SegmentFate {
        match self.kind {
            MarkKind::StartupRecovery { .. } | MarkKind::Diverged => SegmentFate::StartCut,
            MarkKind::Plan { .. } => SegmentFate::PlanCut,
            MarkKind::Damage { .. } => SegmentFate::Damaged,
        }
    }

    pub(crate) fn touches_segment(&self, log: &LogFacts, index: usize) -> bool {
        let base = |index: usize| log.segments.get(index).map(|segment| segment.base_offset);
        base(index).is_some_and(|base| self.end_offset(log).is_none_or(|end| end > base))
            && base(index + 1).is_none_or(|next| self.first_offset < next)
    }

    /// Checks whether the range includes every record of segment `index`.
    pub(crate) fn covers_segment(&self, log: &LogFacts, index: usize) -> bool {
        let starts_before = |base: Offset| self.first_offset <= base.max(log.log_start_offset);
        log.segments.get(index).is_some_and(|segment| starts_before(segment.base_offset))
            && self.end_offset(log).is_none_or(|end| log.next_offset(index).is_some_and(|next| next <= end))
    }
}

/// What the map needs of the plan whose dialog is open.
#[derive(Debug, Default)]
pub(crate) struct OpenPlan<'a> {
    pub(crate) loss: LossAccount,
    /// The partitions that the plan recovers. For them, the plan's losses replace those of Kafka's own recovery.
    pub(crate) recovered_partitions: BTreeSet<&'a str>,
    /// Whether it changes the settings of topics.
    pub(crate) changes_retention: bool,
}

/// The marks of each partition dir, in the order in which they are drawn.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct SegmentMarks(BTreeMap<String, Vec<SegmentMark>>);

impl SegmentMarks {
    /// Collects the marks from what the next startup and the open plan would lose, and from the findings.
    pub(crate) fn new(logs: &Logs, startup_loss: Option<&LossAccount>, plan: &OpenPlan<'_>) -> Self {
        let mut by_dir_name = BTreeMap::<String, Vec<SegmentMark>>::new();
        let mut add = |name: &str, mark: Option<SegmentMark>| {
            if let Some(mark) = mark.filter(|mark| by_dir_name.get(name).is_none_or(|marks| !marks.contains(mark))) {
                by_dir_name.entry(name.to_owned()).or_default().push(mark);
            }
        };
        let mut startup_losses: Vec<_> = startup_loss.iter().flat_map(|account| &account.entries).collect();
        let is_replaced = |entry: &&LossEntry| {
            entry.cause == LossCause::StartupRecovery && plan.recovered_partitions.contains(entry.partition.as_str())
        };
        startup_losses.retain(|entry| !is_replaced(entry));
        startup_losses.extend(plan.loss.entries.iter().filter(is_replaced));
        // The earliest truncation decides the end of the log, so it is drawn last.
        startup_losses.order_by_key(|entry| std::cmp::Reverse(entry.first_offset));
        for entry in startup_losses {
            add(&entry.partition, SegmentMark::from_startup_loss(entry));
        }
        for entry in plan.loss.of_cause(LossCause::Plan) {
            let kind = MarkKind::Plan { is_by_segment: plan.changes_retention };
            add(&entry.partition, SegmentMark::from_loss(entry, kind));
        }
        for row in logs.rows().filter(|row| has_current_findings(row)) {
            let Some(dir) = logs.dir_of(row) else { continue };
            // After a Kafka startup (`row.startup`), only the damage that Kafka leaves in place still exists.
            for finding in row.findings.iter().filter(|finding| row.startup.is_none() || finding.survives_startup()) {
                add(&row.dir_name, SegmentMark::from_finding(finding, &row.findings, dir.path.clone()));
            }
        }
        // A scan sees no gap between segments that it skips, so the gaps come from the preflight report. Only a finding
        // with a file is a gap after a segment.
        let problems = logs.report().into_iter().flat_map(|report| &report.problems);
        for gap in problems.filter(|problem| problem.finding.code == FindingCode::SegmentMissing) {
            if let (Some(name), Some(dir), Some(_)) = (&gap.partition, &gap.dir, &gap.finding.file) {
                add(name, SegmentMark::from_finding(&gap.finding, &[], dir.clone()));
            }
        }
        Self(by_dir_name)
    }

    /// Returns the marks of a partition, except for empty ones and the damage of a copy in another log dir.
    pub(crate) fn of_partition<'a>(&'a self, log: &'a LogFacts) -> impl DoubleEndedIterator<Item = &'a SegmentMark> {
        let is_elsewhere =
            |mark: &SegmentMark| matches!(&mark.kind, MarkKind::Damage { log_dir, .. } if *log_dir != log.log_dir);
        let marks = self.0.get(&log.dir_name).into_iter().flatten();
        marks.filter(move |mark| !is_elsewhere(mark) && mark.end_offset(log).is_none_or(|end| end > mark.first_offset))
    }

    /// Returns the marks of segment `index`, the one on top first.
    pub(crate) fn of_segment<'a>(&'a self, log: &'a LogFacts, index: usize) -> impl Iterator<Item = &'a SegmentMark> {
        self.of_partition(log).rev().filter(move |mark| mark.touches_segment(log, index))
    }

    /// Counts each segment under the fate that is drawn on top, and its bytes under that of a mark which covers all of
    /// it. Returns `None` for a partition without marks.
    pub(super) fn tally(&self, log: &LogFacts, judged: &LogRetention) -> Option<FateTally> {
        self.of_partition(log).next()?;
        let mut tally = FateTally::default();
        for (index, segment) in log.segments.iter().enumerate() {
            let fate =
                |mark: Option<&SegmentMark>| mark.map_or_else(|| SegmentFate::of(judged, index), SegmentMark::fate);
            let covering_mark = self.of_segment(log, index).find(|mark| mark.covers_segment(log, index));
            tally.add(fate(self.of_segment(log, index).next()), SegmentAmount { segments: 1, bytes: 0 });
            tally.add(fate(covering_mark), SegmentAmount { segments: 0, bytes: segment.bytes });
        }
        Some(tally)
    }

    /// Returns how bad the marks of a partition are. The open plan does not count.
    pub(crate) fn danger(&self, log: &LogFacts) -> PartitionDanger {
        let marks = || self.of_partition(log).filter(|mark| mark.fate() != SegmentFate::PlanCut);
        PartitionDanger {
            is_damaged: marks().any(|mark| mark.fate() == SegmentFate::Damaged),
            loses_records: marks().any(|mark| mark.is_loss),
        }
    }
}

/// A greater value is more urgent.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct PartitionDanger {
    pub(crate) is_damaged: bool,
    pub(crate) loses_records: bool,
}

/// Checks whether the findings of `row` still apply. A row keeps them after a job or a startup has repaired them.
fn has_current_findings(row: &PartitionRow) -> bool {
    let status = row.status();
    status.is_problem() || matches!(status, RowStatus::ToTrim | RowStatus::ToChange | RowStatus::Warning)
}
