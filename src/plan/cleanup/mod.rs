//! Decides what to delete to free disk space, least risky first.
//!
//! Everything that frees space on a volume is one list, and `least_loss` selects from it until enough space is free:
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

mod active;
mod alternatives;
mod backup;
mod choose;
mod cleaner;
mod compaction;
mod deletion;
mod first_runs;
mod freeable;
mod groups;
mod inputs;
mod leader;
mod least_loss;
mod obstacle;
mod outside;
mod remedy;
mod remedy_list;
mod row_name;
mod served;
mod uploaded;
mod volume_list;

pub(crate) use active::with_active_segment;
pub(crate) use alternatives::{
    Alternative, AlternativeAction, MAX_SUGGESTIONS, MoveDestination, PartitionBytes, can_shorten, move_alternatives,
    retention_alternatives,
};
pub(crate) use backup::{BackupObstacle, BackupPlace, BackupRoom, CleanupBackup};
pub(crate) use choose::{CleanupChoice, CleanupPlan, plan_cleanup};
pub(crate) use cleaner::{
    CleanerCopies, CleanerNeed, CleanerObstacle, DeleteDelay, TombstoneAmount, Tombstones, cleaned_record_bytes,
    cleaner_wait_ms, expected_kept, missing_for_begun_runs, most_missing_for_copy,
};
pub(crate) use compaction::{
    Compaction, CompactionNeed, SegmentRewrite, finishing_step, guard_name, guarded_segment, unfinished_compaction,
};
pub(crate) use deletion::{Deletion, DeletionCost};
pub(crate) use first_runs::FirstRuns;
pub(crate) use freeable::{freeable, past_retention};
pub use groups::GroupCommits;
pub(crate) use groups::groups_text;
pub use inputs::{CleanupGoal, FreeableLog, FreeableSegment, StaleProof};
pub(crate) use inputs::{MirrorCopy, StaleFiles};
pub(crate) use leader::LeaderCopy;
pub(crate) use least_loss::{Candidates, Choices, Marks, RecordRisk, Selection};
pub(crate) use obstacle::Obstacle;
pub(crate) use outside::{is_outside_dir, outside_name};
pub(crate) use remedy::{Also, FileInUse, Remedy, RemedyAction, RollEffect, VolumeRemedies};
pub(crate) use remedy_list::RemedyList;
pub(crate) use row_name::RowName;
pub(crate) use served::ServedVolume;
pub(crate) use uploaded::uploaded_segments;
pub(crate) use volume_list::{VolumeGoal, VolumeList, VolumePart};
