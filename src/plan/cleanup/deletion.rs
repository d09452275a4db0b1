//! The deletions of a cleanup, which frees disk space, and their *cost*, which is the kind of data that they lose.
//!
//! A [`DirDeletion`] is a row in the list of ways to free space. Its first few *pieces* can be *marked* (selected): for
//! example, the oldest 3 of 10 segments. The rest of the file is how a plan stores the deletions in each directory.
//!
//! # Compactions
//!
//! krescue can compact a stopped broker's partition itself. A plan stores that as a deletion with the cost
//! `PastRetention` in a partition whose config is `compact`, a pair that no other cleanup produces. Each rewritten
//! segment has one `CopyPart` step from itself. The `next_offset` of one segment says how far the keys were read. The
//! job reads the keys again, so the plan need not list the records. If a segment keeps no record that is needed, its
//! step starts at the end of the file.
//!
//! # Deletions outside the partitions
//!
//! These delete files that are not Kafka's, and krescue's own backups.
//!
//! Each directory is a [`PartitionPlan`] of the log dir on its volume. Its name is the directory's absolute path with a
//! final `/`, which no partition can have. Other programs write to such a directory, so only the files that the steps
//! name belong to the plan.

use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::format::file_name::{FileKind, leading_offset, segment_file_name};
use crate::format::other_file::OtherFileKind;
use crate::log::{Finding, FindingCode, SegmentLimits, Severity, UsageKind};
use crate::plan::{Class, GroupBelow, LogDirPlan, PartitionPlan, Quarantine, RecoveryPlan, Step, StepAction, Verdict};
use crate::terms::{CommandLine, Offset, Order as _};

/// The size of a file system block, to which the disk space of a file is rounded up.
const BLOCK: u64 = 4096;
const GUARD_PREFIX: &str = "krescue-";
const GUARD_SUFFIX: &str = ".cleaned";

/// The risk of a deletion, in ascending order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DeletionCost {
    /// Stale files that the broker removes by itself, at the latest at its next startup.
    Leftover(UsageKind),
    /// Local segments that are in tiered storage. The log start offset stays.
    Uploaded,
    /// A stray replica: this host's metadata does not assign it to this broker.
    Stray,
    /// Segments that the broker's next retention pass deletes.
    PastRetention,
    /// Valid records that Kafka would still keep.
    Records,
}

impl DeletionCost {
    /// Returns the risk class, which decides how the deletion is confirmed.
    pub fn class(self) -> Class {
        match self {
            Self::Leftover(_) | Self::Uploaded => Class::A,
            Self::PastRetention => Class::B,
            Self::Stray | Self::Records => Class::C,
        }
    }

    pub(crate) fn label(self) -> String {
        match self {
            Self::Leftover(kind) => format!("leftover {}", kind.label()),
            Self::Uploaded => "in tiered storage".to_owned(),
            Self::Stray => "stray".to_owned(),
            Self::PastRetention => "past retention".to_owned(),
            Self::Records => "oldest records".to_owned(),
        }
    }
}

/// The smallest part of a deletion that can be marked: a group of stale files, or a segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DeletionPiece {
    pub freed: u64,
    pub bytes: u64,
    /// The log start offset after it is deleted; `None` for stale files.
    pub next_offset: Option<Offset>,
}

/// Stale files or segments of one partition dir that can be deleted at the same risk.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DirDeletion {
    pub log_dir: PathBuf,
    pub dir_name: String,
    /// What deleting it loses.
    pub cost: DeletionCost,
    /// Its pieces, in the order of deletion.
    pub pieces: Vec<DeletionPiece>,
    /// How many of the first pieces are marked.
    pub marked: usize,
    /// The current log start offset.
    pub log_start: Option<Offset>,
    /// Which other replicas have the records; `None` for stale files, or if that is unknown.
    pub elsewhere: Option<String>,
    /// The consumer groups that have not read past the last piece; `None` if their offsets are unknown.
    pub groups: Option<Vec<GroupBelow>>,
    /// Whether the offsets of the groups were not read, because no segment was selected.
    pub groups_unasked: bool,
}

impl DirDeletion {
    pub(crate) fn freed(&self) -> u64 {
        self.pieces.iter().take(self.marked).map(|piece| piece.freed).sum()
    }

    /// Returns the bytes that all of it would free.
    pub fn whole(&self) -> u64 {
        self.pieces.iter().map(|piece| piece.freed).sum()
    }

    /// Returns the bytes of valid records that deleting its marked pieces loses.
    pub fn lost(&self) -> u64 {
        match self.cost {
            DeletionCost::Records => self.pieces.iter().take(self.marked).map(|piece| piece.bytes).sum(),
            _ => 0,
        }
    }

    /// Returns the log start offset after the marked pieces are deleted.
    pub(crate) fn new_log_start(&self) -> Option<Offset> {
        if self.cost == DeletionCost::Uploaded {
            return self.log_start;
        }
        let last = self.marked.checked_sub(1)?;
        self.pieces.get(last)?.next_offset
    }

    /// Returns the groups that have not read all of the marked pieces; `None` if their offsets are unknown.
    pub(crate) fn groups_below(&self) -> Option<Vec<GroupBelow>> {
        let start = self.new_log_start();
        let is_below = |group: &&GroupBelow| start.is_some_and(|start| group.committed < start);
        Some(self.groups.as_ref()?.iter().filter(is_below).cloned().collect())
    }

    /// Returns the deletion as it is, or with all of its pieces marked if none is.
    #[must_use]
    pub(crate) fn marked_or_whole(&self) -> Self {
        let marked = if self.marked > 0 { self.marked } else { self.pieces.len() };
        Self { marked, ..self.clone() }
    }

    pub(crate) fn is_same_partition(&self, other: &Self) -> bool {
        self.log_dir == other.log_dir && self.dir_name == other.dir_name
    }
}

/// The totals of the deletions in one partition directory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeletionTotals {
    /// The highest cost among the deletions.
    pub cost: DeletionCost,
    pub freed: u64,
    /// The bytes of valid batches that are deleted before they are past retention.
    pub lost_bytes: u64,
    /// The number of deleted offsets, an upper bound on the records. `None` for a whole log that was not read.
    pub lost_offsets: Option<u64>,
    pub deleted_segments: u64,
    /// The previous log start offset, if segments are deleted.
    pub log_start_before: Option<Offset>,
    pub removes_dir: bool,
    /// The groups whose committed offset is below the new log start offset. `None` if no commits are known.
    #[serde(default)]
    pub groups: Option<Vec<GroupBelow>>,
}

impl DeletionTotals {
    pub(crate) fn lossless(cost: DeletionCost, freed: u64) -> Self {
        Self {
            cost,
            freed,
            lost_bytes: 0,
            lost_offsets: Some(0),
            deleted_segments: 0,
            log_start_before: None,
            removes_dir: false,
            groups: Some(Vec::new()),
        }
    }
}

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

impl Compaction {
    /// Returns a compaction that removes nothing. Its job only finishes an interrupted one.
    pub(crate) fn unchanged(limits: SegmentLimits) -> Self {
        Self { end: Offset::ZERO, rewrites: Vec::new(), removed_records: 0, read_bytes: 0, is_partial: false, limits }
    }

    /// Returns the bytes that the volume gains. The smaller indexes add a little to that.
    pub(crate) fn freed(&self) -> u64 {
        let removed: u64 = self.rewrites.iter().map(|rewrite| rewrite.allocated).sum();
        removed.saturating_sub(self.rewrites.iter().map(SegmentRewrite::new_allocated).sum())
    }
}

/// The size of a segment's `.log` before and after a compaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SegmentRewrite {
    pub(crate) base_offset: Offset,
    pub(crate) old_len: u64,
    /// The disk space of the old file.
    pub(crate) allocated: u64,
    pub(crate) new_len: u64,
    /// Whether all its records are overwritten or aborted. It needs no free space then, because it can be emptied
    /// first.
    pub(crate) is_disposable: bool,
}

impl SegmentRewrite {
    pub(crate) fn new_allocated(&self) -> u64 {
        self.new_len.next_multiple_of(BLOCK)
    }

    pub(crate) fn step(&self) -> Step {
        let file = segment_file_name(self.base_offset, FileKind::Log);
        let start = if self.is_disposable { self.old_len } else { 0 };
        let copy =
            StepAction::CopyPart { source: file.clone(), start, len: self.new_len, replaces: Some(self.old_len) };
        synced_step(file, copy, "without overwritten and aborted records")
    }

    /// Decodes a step of a plan, which has only the length of the old file.
    pub(crate) fn from_step(step: &Step) -> Option<Self> {
        let StepAction::CopyPart { start, len, replaces: Some(old_len), .. } = step.action else { return None };
        let base_offset = leading_offset(&step.file)?;
        let allocated = old_len.next_multiple_of(BLOCK);
        Some(Self { base_offset, old_len, allocated, new_len: len, is_disposable: start == old_len })
    }
}

/// The free space with which a compaction can run. One of the two amounts is enough.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct CompactionNeed {
    /// The bytes on the partition's own volume. Each finished segment makes room for the next.
    pub(crate) on_own_volume: u64,
    /// The bytes on another volume, for one segment at a time.
    pub(crate) on_other_volume: u64,
}

impl CompactionNeed {
    pub(crate) fn for_rewrites(rewrites: &[SegmentRewrite]) -> Self {
        let mut need = Self::default();
        let mut written = 0;
        let mut removed = 0;
        for rewrite in rewrites {
            written += rewrite.new_allocated();
            if !rewrite.is_disposable {
                need.on_own_volume = need.on_own_volume.max(written.saturating_sub(removed));
                need.on_other_volume = need.on_other_volume.max(rewrite.new_allocated());
            }
            removed += rewrite.allocated;
        }
        need
    }
}

/// Returns the name of the *guard*, a file that keeps Kafka from starting while a segment is on another volume.
///
/// Kafka exits on a `.cleaned` file without an offset, before it changes any file of that partition. A compaction makes
/// the guard by renaming the segment's offset index, so the name is short enough for that directory entry.
pub(crate) fn guard_name(base_offset: Offset) -> String {
    format!("{GUARD_PREFIX}{}{GUARD_SUFFIX}", base_offset.0)
}

/// Returns the base offset of the segment that the file `name` guards, if it is such a file.
pub(crate) fn guarded_segment(name: &str) -> Option<Offset> {
    name.strip_prefix(GUARD_PREFIX)?.strip_suffix(GUARD_SUFFIX)?.parse().ok().map(Offset)
}

pub(crate) fn unfinished_compaction(name: &str) -> Finding {
    let text = "A compaction was interrupted while the records of one segment were in krescue's state dir. This file \
                keeps Kafka from starting without them.";
    let next = format!("Do not remove the file. Finish the job with the next step of {}.", CommandLine::preflight());
    Finding::new(FindingCode::ForeignName, Severity::Fatal, text).file(name).next(next)
}

/// Returns the step for which the job copies a guarded segment back, and then renames the guard to its offset index.
pub(crate) fn finishing_step(base_offset: Offset) -> Step {
    let rename = StepAction::Rename { to: segment_file_name(base_offset, FileKind::Index) };
    synced_step(guard_name(base_offset), rename, "once the segment is back from the state dir")
}

/// Returns a step that keeps no backup, and that waits until the earlier steps are durable.
pub(crate) fn synced_step(file: impl Into<String>, action: StepAction, reason: &str) -> Step {
    Step { after_sync: true, ..Step::new(file, action, Quarantine::Regenerable, reason) }
}

impl PartitionPlan {
    pub(crate) fn is_compaction(&self) -> bool {
        self.config.compact
            && matches!(&self.verdict, Verdict::Delete(deletion) if deletion.cost == DeletionCost::PastRetention)
    }

    /// Returns the segments that its compaction rewrites, oldest first.
    pub(crate) fn rewrites(&self) -> Vec<SegmentRewrite> {
        self.steps.iter().filter_map(SegmentRewrite::from_step).collect()
    }

    /// Returns the [`Compaction::end`] of its compaction. One that only finishes an interrupted job has none.
    pub(crate) fn compaction_end(&self) -> Option<Offset> {
        self.segments.iter().find_map(|segment| segment.next_offset)
    }

    /// Checks whether this is a directory outside the partitions.
    pub(crate) fn is_outside(&self) -> bool {
        is_outside_dir(Path::new(&self.dir_name))
    }

    /// Checks whether the file `name` of its directory belongs to the plan.
    pub(crate) fn owns(&self, name: &str) -> bool {
        !self.is_outside() || self.steps.iter().any(|step| step.file == name)
    }

    /// Records that a deleted file may be another program's data. The stored format says so with an unknown loss.
    pub(crate) fn mark_unrecognized(&mut self) {
        if let Verdict::Delete(deletion) = &mut self.verdict {
            deletion.lost_offsets = None;
        }
    }

    /// Checks whether this deletes a file that may be another program's data.
    pub(crate) fn deletes_unrecognized(&self) -> bool {
        let Verdict::Delete(deletion) = &self.verdict else { return false };
        // `Foreign` files are those that are not Kafka's.
        if deletion.cost != DeletionCost::Leftover(UsageKind::Foreign) {
            return false;
        }
        // A stored plan of an earlier release has no mark.
        deletion.lost_offsets.is_none()
            || self.steps.iter().any(|step| OtherFileKind::from_file_name(&step.file) == OtherFileKind::Unknown)
    }

    /// Returns the hash of the plan whose backup this deletes.
    pub(crate) fn purged_plan(&self) -> Option<&str> {
        // `Own` files are krescue's. A backup's directory is named after the hash of its plan.
        let backup_cost = DeletionCost::Leftover(UsageKind::Own);
        let is_backup = matches!(&self.verdict, Verdict::Delete(deletion) if deletion.cost == backup_cost);
        if !is_backup || !self.is_outside() {
            return None;
        }
        Path::new(&self.dir_name).file_name()?.to_str()
    }

    /// Checks whether a cleanup empties this replica, so that Kafka fetches it again. The cost `Stray` stands for any
    /// whole replica, and only a real stray loses its directory too.
    pub(crate) fn drops_replica(&self) -> bool {
        let Verdict::Delete(deletion) = &self.verdict else { return false };
        deletion.cost == DeletionCost::Stray && !deletion.removes_dir
    }
}

impl LogDirPlan {
    /// Returns the part of the plan that is outside the partitions, which depends on none of Kafka's files.
    pub(crate) fn outside_part(&self) -> Self {
        let partitions = self.partitions.iter().filter(|partition| partition.is_outside()).cloned().collect();
        Self { partitions, ..Self::empty(self.path.clone()) }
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
        logs.order_by_cached_key(|(_, log)| CompactionNeed::for_rewrites(&log.rewrites()).on_own_volume);
        logs
    }

    /// Checks whether the plan neither changes nor depends on a file of Kafka, so that the broker can keep serving.
    pub(crate) fn is_outside_only(&self) -> bool {
        self.beside_broker
            && self.partitions().next().is_some()
            && self.log_dirs.iter().all(|dir| *dir == dir.outside_part())
    }

    /// Checks whether a cleanup deletes something that only a backup can bring back and that Kafka would have kept.
    pub(crate) fn deletes_kept_data(&self) -> bool {
        self.partitions().any(|log| {
            let Verdict::Delete(deletion) = &log.verdict else { return false };
            match deletion.cost {
                DeletionCost::Records | DeletionCost::Leftover(UsageKind::Foreign) => true,
                DeletionCost::Stray => deletion.removes_dir,
                _ => false,
            }
        })
    }
}

/// Returns the name of `dir` in a plan.
pub(crate) fn outside_name(dir: &Path) -> String {
    format!("{}/", dir.display().to_string().trim_end_matches('/'))
}

/// Checks whether a log dir joined with the name in a plan leads outside the partitions.
pub(crate) fn is_outside_dir(path: &Path) -> bool {
    path.as_os_str().as_bytes().last() == Some(&b'/')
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
        let need = CompactionNeed::for_rewrites(&blocks.iter().map(rewrite).collect::<Vec<_>>());
        (need.on_own_volume / BLOCK, need.on_other_volume / BLOCK)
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
