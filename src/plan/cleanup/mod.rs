//! Decides what to delete to free disk space, least risky first.
//!
//! Everything that frees space on a volume is one list, and `selection` selects from it until enough space is free:
//!
//! 1. Stale files, and krescue's own backups.
//! 2. Files that are not Kafka's. Only the operator selects them.
//! 3. Segments that are in tiered storage, past retention, or deleted by the leader.
//! 4. The overwritten records of compacted logs.
//! 5. Moves to another volume.
//! 6. Follower replicas that Kafka fetches again.
//! 7. The oldest segments of logs with the delete policy, always whole and as a prefix of the log.
//! 8. The active segments of a topic that the operator names.
//!
//! It never deletes single segments of compacted or internal logs, or closed segments past the high watermark.

mod cleaner;
mod deletion;
mod groups;
mod inputs;
mod remedy;
mod request;
mod selection;
mod served;

pub(crate) use cleaner::{
    CleanerCopies, CleanerNeed, CleanerObstacle, DeleteDelay, FirstRuns, TombstoneAmount, Tombstones,
    cleaned_record_bytes, cleaner_wait_ms, expected_kept, max_missing_for_copy, missing_for_begun_runs,
};
pub(crate) use deletion::{
    Compaction, CompactionNeed, DeletionCost, DeletionPiece, DeletionTotals, DirDeletion, SegmentRewrite,
    finishing_step, guard_name, guarded_segment, is_outside_dir, outside_name, synced_step, unfinished_compaction,
};
pub(crate) use groups::groups_text;
pub(crate) use inputs::{
    LeaderCopy, MirrorCopy, StaleFiles, expired_segments, freeable_closed_segments, uploaded_segments,
    with_active_segment,
};
pub(crate) use remedy::{
    Also, FileInUse, MAX_SUGGESTIONS, MoveDestination, PartitionBytes, Remedy, RemedyAction, RollEffect, RowName,
    VolumeRemedies, can_shorten, shorter_retention, single_moves,
};
pub(crate) use request::{
    BackupChoice, BackupObstacle, BackupSize, BackupVolume, Choices, CleanupBackup, CleanupRequest, MarkedRow,
    VolumeGoal,
};
pub(crate) use selection::{
    Candidates, CleanupPlan, Marks, RecordRisk, SelectedSegments, Selection, SelectionObstacle, VolumeList, VolumePart,
    plan_cleanup,
};
pub(crate) use served::{RemedyList, ServedVolume};

pub use groups::GroupCommits;
pub use inputs::{FreeableLog, FreeableSegment, StaleProof};
pub use request::CleanupGoal;
