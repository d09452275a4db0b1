//! The segment map, a bar that shows a partition's segments. This file divides its screen columns among the segments.
//!
//! A segment's *fate* is what will happen to it, such as deletion by retention, and decides its glyph. A *mark* is a
//! range of offsets that is drawn over that: damage, or what a startup or the plan on screen would delete.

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
pub(crate) struct Block {
    pub(crate) segments: Range<usize>,
    /// The columns that are drawn. The column between two blocks, if there is one, is their border.
    pub(crate) columns: Range<u16>,
    /// The most urgent fate among the segments.
    pub(crate) fate: SegmentFate,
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
        // `least` is the columns that each segment gets for certain, and `border` is how many of them stay blank.
        // `fixed` sums those below, and `scaled` the share of the `spare` columns that the segments so far have earned.
        let (least, border) = match u16::try_from(count) {
            Ok(count) if count <= width.div_ceil(2) => (2, 1),
            Ok(count) if count <= width => (1, 0),
            _ => (0, 0),
        };
        let reserved = u16::try_from(count * usize::from(least)).unwrap_or(width);
        let spare = (width - reserved.saturating_sub(border)).min(last_column);
        let ends = segment_ends(log, scale, now);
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
            let fate = SegmentFate::of(judged, index);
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
        self.blocks.iter().find(|block| block.segments.contains(&index))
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
    Recovery {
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
    pub(crate) first: Offset,
    end: Option<Offset>,
    /// Whether the cluster may lose records that its leader has or had.
    is_loss: bool,
}

impl SegmentMark {
    /// Returns the mark for records that the next startup deletes; `None` for a loss with another cause.
    fn of_start(entry: &LossEntry) -> Option<Self> {
        let kind = match (entry.cause, entry.state) {
            (LossCause::StartupRecovery, _) | (LossCause::AlreadyLost, RecordState::Incomplete) => {
                MarkKind::Recovery { is_refetched: entry.other_copies == OtherCopies::Proved }
            }
            (LossCause::StartupTruncation, _) => MarkKind::Diverged,
            _ => return None,
        };
        Self::of_entry(entry, kind)
    }

    fn of_entry(entry: &LossEntry, kind: MarkKind) -> Option<Self> {
        let (first, end) = match entry.state {
            RecordState::Replica => (Offset::ZERO, None),
            _ => (entry.first_offset?, entry.last_offset.map(|last| last.plus(1))),
        };
        let is_loss = entry.is_data_loss() && kind != MarkKind::Diverged;
        Some(Self { kind, first, end, is_loss })
    }

    /// Returns the mark for a finding that is damage. `others` are the findings of the same partition.
    fn of_finding(finding: &Finding, others: &[Finding], log_dir: PathBuf) -> Option<Self> {
        let (first, last) = match (finding.damage, finding.code) {
            (Some(damage), _) => (damage.first_offset, damage.last_offset),
            (_, FindingCode::SegmentMissing) => (finding.offset?, None),
            // A dropped segment is only the result of damage in an earlier one, which has its own mark.
            (_, FindingCode::SegmentDropped) => return None,
            // A torn last segment is normal after a crash. It is damage only if Kafka drops later segments because of
            // it.
            (_, FindingCode::TornTail | FindingCode::ZeroTail) => {
                others.iter().find(|other| other.code == FindingCode::SegmentDropped)?;
                // The offset after the last batch may be the first one of the next segment.
                let has_batches = finding.position?.0 > 0;
                (finding.offset?.plus(-i64::from(has_batches)), None)
            }
            _ if finding.is_cut() => (finding.offset?, None),
            _ => return None,
        };
        let kind = MarkKind::Damage { log_dir, code: finding.code };
        let end = last.unwrap_or(first).max(first).plus(1);
        Some(Self { kind, first, end: Some(end), is_loss: finding.survives_startup() })
    }

    /// Returns the offset after the range; `None` if it reaches the end of the log. Retention deletes only whole
    /// segments, so the end of such a plan is rounded down to a segment's base offset.
    pub(crate) fn end(&self, log: &LogFacts) -> Option<Offset> {
        let end = self.end?;
        if self.kind != (MarkKind::Plan { is_by_segment: true }) || log.log_end_offset.is_some_and(|last| last <= end) {
            return Some(end);
        }
        let begun = log.segments.partition_point(|segment| segment.base_offset <= end);
        Some(log.segments.get(begun.saturating_sub(1)).map_or(end, |segment| segment.base_offset))
    }

    pub(crate) fn fate(&self) -> SegmentFate {
        match self.kind {
            MarkKind::Recovery { .. } | MarkKind::Diverged => SegmentFate::StartCut,
            MarkKind::Plan { .. } => SegmentFate::PlanCut,
            MarkKind::Damage { .. } => SegmentFate::Damaged,
        }
    }

    pub(crate) fn touches(&self, log: &LogFacts, index: usize) -> bool {
        let base = |index: usize| log.segments.get(index).map(|segment| segment.base_offset);
        base(index).is_some_and(|base| self.end(log).is_none_or(|end| end > base))
            && base(index + 1).is_none_or(|next| self.first < next)
    }

    /// Checks whether the range includes every record of segment `index`.
    pub(crate) fn covers(&self, log: &LogFacts, index: usize) -> bool {
        let starts_before = |base: Offset| self.first <= base.max(log.log_start_offset);
        log.segments.get(index).is_some_and(|segment| starts_before(segment.base_offset))
            && self.end(log).is_none_or(|end| log.next_offset(index).is_some_and(|next| next <= end))
    }
}

/// What the map needs of the open plan.
#[derive(Debug, Default)]
pub(crate) struct OpenPlan<'a> {
    pub(crate) loss: LossAccount,
    /// The partitions that the plan recovers. For them, the plan's losses replace those of Kafka's own recovery.
    pub(crate) recovered: BTreeSet<&'a str>,
    /// Whether it changes the settings of topics.
    pub(crate) changes_retention: bool,
}

/// The marks of each partition dir, in the order in which they are drawn.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct SegmentMarks(BTreeMap<String, Vec<SegmentMark>>);

impl SegmentMarks {
    /// Collects the marks from what the next startup (`start`) and the open plan would lose, and from the findings.
    pub(crate) fn new(logs: &Logs, start: Option<&LossAccount>, plan: &OpenPlan<'_>) -> Self {
        let mut all = BTreeMap::<String, Vec<SegmentMark>>::new();
        let mut add = |name: &str, mark: Option<SegmentMark>| {
            if let Some(mark) = mark.filter(|mark| all.get(name).is_none_or(|known| !known.contains(mark))) {
                all.entry(name.to_owned()).or_default().push(mark);
            }
        };
        let mut of_start: Vec<_> = start.iter().flat_map(|account| &account.entries).collect();
        let is_replaced = |entry: &&LossEntry| {
            entry.cause == LossCause::StartupRecovery && plan.recovered.contains(entry.partition.as_str())
        };
        of_start.retain(|entry| !is_replaced(entry));
        of_start.extend(plan.loss.entries.iter().filter(is_replaced));
        // The earliest truncation decides the end of the log, so it is drawn last.
        of_start.order_by_key(|entry| std::cmp::Reverse(entry.first_offset));
        for entry in of_start {
            add(&entry.partition, SegmentMark::of_start(entry));
        }
        for entry in plan.loss.of_cause(LossCause::Plan) {
            let kind = MarkKind::Plan { is_by_segment: plan.changes_retention };
            add(&entry.partition, SegmentMark::of_entry(entry, kind));
        }
        for row in logs.rows().filter(|row| has_current_findings(row)) {
            let Some(dir) = logs.dir_of(row) else { continue };
            for finding in row.findings.iter().filter(|finding| row.startup.is_none() || finding.survives_startup()) {
                add(&row.dir_name, SegmentMark::of_finding(finding, &row.findings, dir.path.clone()));
            }
        }
        // Missing segments come from the preflight report, because a scan sees no gap between segments that it skips.
        let problems = logs.report().into_iter().flat_map(|report| &report.problems);
        for gap in problems.filter(|problem| problem.finding.code == FindingCode::SegmentMissing) {
            if let (Some(name), Some(dir), Some(_)) = (&gap.partition, &gap.dir, &gap.finding.file) {
                add(name, SegmentMark::of_finding(&gap.finding, &[], dir.clone()));
            }
        }
        Self(all)
    }

    pub(crate) fn of<'a>(&'a self, log: &'a LogFacts) -> impl DoubleEndedIterator<Item = &'a SegmentMark> {
        let is_elsewhere =
            |mark: &SegmentMark| matches!(&mark.kind, MarkKind::Damage { log_dir, .. } if *log_dir != log.log_dir);
        let marks = self.0.get(&log.dir_name).into_iter().flatten();
        marks.filter(move |mark| !is_elsewhere(mark) && mark.end(log).is_none_or(|end| end > mark.first))
    }

    /// Returns the marks of segment `index`, the one on top first.
    pub(crate) fn of_segment<'a>(&'a self, log: &'a LogFacts, index: usize) -> impl Iterator<Item = &'a SegmentMark> {
        self.of(log).rev().filter(move |mark| mark.touches(log, index))
    }

    /// Counts each segment under the fate on top. The bytes of one that is marked in part keep their other fate.
    pub(super) fn tally(&self, log: &LogFacts, judged: &LogRetention) -> Option<FateTally> {
        self.of(log).next()?;
        let mut tally = FateTally::default();
        for (index, segment) in log.segments.iter().enumerate() {
            let fate =
                |mark: Option<&SegmentMark>| mark.map_or_else(|| SegmentFate::of(judged, index), SegmentMark::fate);
            let whole = self.of_segment(log, index).find(|mark| mark.covers(log, index));
            tally.add(fate(self.of_segment(log, index).next()), SegmentAmount { segments: 1, bytes: 0 });
            tally.add(fate(whole), SegmentAmount { segments: 0, bytes: segment.bytes });
        }
        Some(tally)
    }

    /// Returns whether a partition is damaged, and whether it loses records. The open plan does not count.
    pub(crate) fn danger(&self, log: &LogFacts) -> [bool; 2] {
        let marks = || self.of(log).filter(|mark| mark.fate() != SegmentFate::PlanCut);
        [marks().any(|mark| mark.fate() == SegmentFate::Damaged), marks().any(|mark| mark.is_loss)]
    }
}

/// Checks whether the findings of `row` still apply. A row keeps them after a job or a startup has repaired them.
fn has_current_findings(row: &PartitionRow) -> bool {
    let status = row.status();
    status.is_problem() || matches!(status, RowStatus::ToTrim | RowStatus::ToChange | RowStatus::Warning)
}
