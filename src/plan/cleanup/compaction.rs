//! The compaction of one partition by a cleanup, and how a plan holds it.
//!
//! In a plan it is a deletion of the cost [`DeletionCost::PastRetention`] in a partition whose config is `compact`. No
//! other cleanup sets that. Each segment has one `CopyPart` step from itself, and the segment in which the reading ends
//! has that end as its next offset. The job reads the keys again, so the plan need not list the records.
//! The step of a disposable segment starts at the end of the file.

use super::DeletionCost;
use crate::format::file_name::{FileKind, leading_offset, segment_file_name};
use crate::log::{Finding, FindingCode, SegmentLimits, Severity};
use crate::plan::{PartitionPlan, Quarantine, RecoveryPlan, Step, StepAction, Verdict};
use crate::terms::{CommandLine, Offset, Order as _};

const BLOCK: u64 = 4096;
const GUARD_PREFIX: &str = "krescue-";
const GUARD_SUFFIX: &str = ".cleaned";

/// What a compaction does to one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Compaction {
    /// Only the records before this offset replace older ones.
    pub(crate) end: Offset,
    /// The segments that lose records, oldest first.
    pub(crate) rewrites: Vec<SegmentRewrite>,
    pub(crate) removed_records: u64,
    /// The size of the segments whose keys were read.
    pub(crate) read_bytes: u64,
    /// Whether later segments were left unread, so that a whole compaction may free more.
    pub(crate) is_partial: bool,
    pub(crate) limits: SegmentLimits,
}

/// The size of a segment's `.log` before and after a compaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SegmentRewrite {
    pub(crate) base_offset: Offset,
    pub(crate) old_len: u64,
    /// The disk space of the old file.
    pub(crate) allocated: u64,
    pub(crate) new_len: u64,
    /// Whether all its records are overwritten or aborted. It needs no free space then, because it can be emptied first.
    pub(crate) is_disposable: bool,
}

/// The free space with which a compaction can run. One of the two amounts is enough.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct CompactionNeed {
    /// The bytes on the partition's own volume. Each finished segment makes room for the next.
    pub(crate) beside: u64,
    /// The bytes on another volume, for one segment at a time.
    pub(crate) staged: u64,
}

impl SegmentRewrite {
    pub(crate) fn new_allocated(&self) -> u64 {
        self.new_len.next_multiple_of(BLOCK)
    }

    pub(crate) fn step(&self) -> Step {
        let file = segment_file_name(self.base_offset, FileKind::Log);
        Step {
            action: StepAction::CopyPart {
                source: file.clone(),
                start: if self.is_disposable { self.old_len } else { 0 },
                len: self.new_len,
                replaces: Some(self.old_len),
            },
            file,
            quarantine: Quarantine::Regenerable,
            after_sync: true,
            reason: "without overwritten and aborted records".to_owned(),
        }
    }

    /// Decodes a step of a plan, which has only the length of the old file.
    pub(crate) fn of_step(step: &Step) -> Option<Self> {
        let StepAction::CopyPart { start, len, replaces: Some(old_len), .. } = step.action else {
            return None;
        };
        let base_offset = leading_offset(&step.file)?;
        let allocated = old_len.next_multiple_of(BLOCK);
        Some(Self { base_offset, old_len, allocated, new_len: len, is_disposable: start == old_len })
    }
}

impl CompactionNeed {
    pub(crate) fn of(rewrites: &[SegmentRewrite]) -> Self {
        let mut need = Self::default();
        let mut written = 0;
        let mut removed = 0;
        for rewrite in rewrites {
            written += rewrite.new_allocated();
            if !rewrite.is_disposable {
                need.beside = need.beside.max(written.saturating_sub(removed));
                need.staged = need.staged.max(rewrite.new_allocated());
            }
            removed += rewrite.allocated;
        }
        need
    }
}

impl Compaction {
    /// Returns one that removes nothing. Its job only finishes an interrupted one.
    pub(crate) fn unchanged(limits: SegmentLimits) -> Self {
        Self { end: Offset::ZERO, rewrites: Vec::new(), removed_records: 0, read_bytes: 0, is_partial: false, limits }
    }

    /// Returns the bytes that the volume gains. The smaller indexes add a little to that.
    pub(crate) fn freed(&self) -> u64 {
        let removed: u64 = self.rewrites.iter().map(|rewrite| rewrite.allocated).sum();
        removed.saturating_sub(self.rewrites.iter().map(SegmentRewrite::new_allocated).sum())
    }
}

/// Returns the name of the file that keeps Kafka from starting while the records of a segment are on another volume.
///
/// Kafka exits on a `.cleaned` file without an offset, before it changes any file of that partition. The name is short,
/// so that it fits the directory entry of the index that it replaces.
pub(crate) fn guard_name(base_offset: Offset) -> String {
    format!("{GUARD_PREFIX}{}{GUARD_SUFFIX}", base_offset.0)
}

/// Returns the base offset of the segment that the file `name` guards, if it is such a file.
pub(crate) fn guarded_segment(name: &str) -> Option<Offset> {
    name.strip_prefix(GUARD_PREFIX)?.strip_suffix(GUARD_SUFFIX)?.parse().ok().map(Offset)
}

/// Returns the finding for the guard with this `name`.
pub(crate) fn unfinished_compaction(name: &str) -> Finding {
    let text = "A compaction was interrupted while the records of one segment were in krescue's state dir. This file \
                keeps Kafka from starting without them.";
    let next = format!("Do not remove the file. Finish the job with the next step of {}.", CommandLine::preflight());
    Finding::new(FindingCode::ForeignName, Severity::Fatal, text).file(name).next(next)
}

/// Returns the step that brings back the records of a guarded segment.
pub(crate) fn finishing_step(base_offset: Offset) -> Step {
    Step {
        file: guard_name(base_offset),
        action: StepAction::Rename { to: segment_file_name(base_offset, FileKind::Index) },
        quarantine: Quarantine::Regenerable,
        after_sync: true,
        reason: "once the segment is back from the state dir".to_owned(),
    }
}

impl PartitionPlan {
    /// Checks whether a cleanup compacts this partition.
    pub(crate) fn is_compaction(&self) -> bool {
        self.config.compact
            && matches!(&self.verdict, Verdict::Delete(deletion) if deletion.cost == DeletionCost::PastRetention)
    }

    /// Returns the segments that its compaction rewrites, oldest first.
    pub(crate) fn rewrites(&self) -> Vec<SegmentRewrite> {
        self.steps.iter().filter_map(SegmentRewrite::of_step).collect()
    }

    /// Returns the [`Compaction::end`] of its compaction. One that only finishes an interrupted job has none.
    pub(crate) fn compaction_end(&self) -> Option<Offset> {
        self.segments.iter().find_map(|segment| segment.next_offset)
    }
}

impl RecoveryPlan {
    pub(crate) fn has_compaction(&self) -> bool {
        self.partitions().any(PartitionPlan::is_compaction)
    }

    /// Returns the partitions that the plan compacts, with their log dirs' indexes. They are in the order of the job,
    /// which begins with the one that needs the least space.
    pub(crate) fn compactions(&self) -> Vec<(usize, &PartitionPlan)> {
        let dirs = self.log_dirs.iter().enumerate();
        let logs = dirs.flat_map(|(at, dir)| dir.partitions.iter().map(move |log| (at, log)));
        let mut logs: Vec<_> = logs.filter(|(_, log)| log.is_compaction()).collect();
        logs.order_by_cached_key(|(_, log)| CompactionNeed::of(&log.rewrites()).beside);
        logs
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::file_name::PartitionFile;

    fn need(blocks: &[(u64, u64)]) -> (u64, u64) {
        let rewrite = |(old, new): &(u64, u64)| SegmentRewrite {
            base_offset: Offset(0),
            old_len: old * BLOCK,
            allocated: old * BLOCK,
            new_len: (new * BLOCK).saturating_sub(1),
            is_disposable: false,
        };
        let need = CompactionNeed::of(&blocks.iter().map(rewrite).collect::<Vec<_>>());
        (need.beside / BLOCK, need.staged / BLOCK)
    }

    #[test]
    fn each_finished_segment_makes_room_for_the_next() {
        assert_eq!(need(&[(10, 0), (10, 9)]), (0, 9));
        assert_eq!(need(&[(10, 2), (10, 9)]), (2, 9));
        assert_eq!(need(&[(3, 2), (10, 9), (10, 1)]), (8, 9));
    }

    #[test]
    fn a_guard_names_its_segment_and_is_fatal_to_kafka() {
        let name = guard_name(Offset(123));
        assert_eq!(guarded_segment(&name), Some(Offset(123)));
        assert_eq!(PartitionFile::parse(&name), PartitionFile::BadNumber);
        assert_eq!(guarded_segment(crate::plan::metadata::GUARD_FILE), None);
    }
}
