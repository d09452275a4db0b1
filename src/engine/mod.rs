//! Plans changes to log dirs and applies them. The engine has no UI; it reports progress as [`JobEvent`]s.
//!
//! - [`start_plan`] reads the log dirs of a [`PlanSpec`] in parallel and produces a [`DraftPlan`]. It changes nothing.
//! - [`PlanStore`] stores plans under their hash.
//! - [`start_job`] applies a stored plan in a separate process. Any process can watch it through a [`JobHandle`].
//!
//! Invariant: the plan is on disk before the first step, and after any prefix of its steps Kafka's own startup still
//! reaches the planned result.
//!
//! Diagnostics go to `tracing` with the target `engine`. They contain paths, offsets and sizes, but never record
//! content.

pub(crate) mod apply;
pub(crate) mod audit;
mod backup;
pub(crate) mod cleanup;
mod compaction;
mod diagnostics;
mod error;
mod evacuation;
pub(crate) mod event;
mod export;
pub(crate) mod job;
pub(crate) mod mirror;
pub(crate) mod planning;
mod prescan;
pub(crate) mod read;
pub(crate) mod relocation;
pub(crate) mod retention;
mod salvage;
pub(crate) mod store;
mod undo;
pub(crate) mod volumes;

use std::sync::{Mutex, MutexGuard, PoisonError};

pub(crate) use apply::checks::{ApplyObstacle, SpaceShortage, check_obstacles};
pub(crate) use apply::compaction::staging_space;
pub(crate) use apply::run::{apply_here, is_unlisted_log_dir};
pub(crate) use apply::space::{backup_fit_on_volume, copied_backup_bytes};
pub(crate) use audit::{
    AUDIT_FILE, AuditAction, AuditEntry, AuditRecord, AuditStep, AuditWho, audit_cluster_change, audit_refusal,
    audit_unplanned_action, read_audit, read_audit_records, read_records_in_effect,
};
pub(crate) use backup::catalog::{QuarantineEntry, SegmentSave, list_backups, purge_backup};
pub(crate) use cleanup::held_space::HeldSpace;
pub(crate) use cleanup::remedies::add_moves;
pub(crate) use cleanup::{
    CleanupDraft, CleanupFiles, CleanupSpec, GroupsLookup, PartitionOnDisk, make_cleanup, moves_a_log_start,
};
pub(crate) use compaction::{
    CompactionError, CompactionReader, ReadBounds, ReadGoal, estimate_compaction, read_key_usage,
};
pub(crate) use evacuation::{EvacuationSpec, plan_evacuation};
pub(crate) use event::{DirProgress, LogState, Phase};
pub(crate) use export::{
    ExportCheckpoints, ExportCounts, ExportFilter, ExportPart, ExportSink, ExportSource, ExportedRecord, Isolation,
    RecordLines, SkipReason, Skipped,
};
pub(crate) use job::folder::jobs_dir;
pub(crate) use job::handle::{
    JobState, JobSummary, interrupted_plan_time, list_jobs, request_stop, set_job_log_file, start_job_for_user,
};
pub(crate) use job::run::run_job;
pub(crate) use job::spec::ParseJobIdError;
pub(crate) use mirror::{
    CommitReadExtent, FactsRequest, read_cluster_facts, read_commits, read_copied_facts, read_copies, read_uncopied,
};
pub(crate) use planning::bad_sectors::is_unreadable_index;
pub(crate) use planning::index_repair::{is_wrong_index, plan_index_rebuild};
pub(crate) use planning::plan_job::{
    PlanSources, PlanUse, estimate_reads_with_shortcuts, plan_here, start_plan_with_sources,
};
pub(crate) use planning::plan_spec::{Decisions, LogDirUse, ReplicaLookup, TieredTopics, TopicConfigs, TruncationSpec};
pub(crate) use planning::reuse::EarlierScan;
pub(crate) use planning::scan_cache::ScanCache;
pub(crate) use prescan::{PassDir, PassFailure, Prescanner};
pub(crate) use read::dir_facts::read_accepted_losses;
pub(crate) use read::file_metadata::stamps_of;
pub(crate) use read::gaps::read_around_bad_sectors;
pub(crate) use read::log_end::read_offset_range;
pub(crate) use read::metadata_dir::{
    InspectedMetadataDir, follow_metadata_dir, inspect_metadata_dir, read_bootstrap_file, read_metadata_dir,
    read_needed_files, read_node_files, read_quorum_state, read_valid_records,
};
pub(crate) use read::obsolete_strays::find_obsolete_strays;
pub(crate) use read::process_crash::CrashWitness;
pub(crate) use read::remote_logs::{RemoteLogsRequest, read_lineage, read_remote_logs};
pub(crate) use read::replica_ends::{
    ReplicaOnDisk, UnallocatedProducerSearch, fill_replica_ends, history_reader, read_broker_epoch, read_follower_logs,
    read_topic_id,
};
pub(crate) use read::segment_file::read_epochs;
pub(crate) use read::startup_facts::StartupReader;
pub(crate) use read::txn_indexes::{TxnIndexCheck, check_txn_indexes};
pub(crate) use relocation::{RelocationSpec, make_relocation, plan_relocations};
pub(crate) use retention::{
    AgeCheck, LogDirSampler, LogEndNeed, RetentionBounds, RetentionSpec, SampleRequest, TombstoneSearch, UNREAD_END,
    last_timed_offset, read_cleaner_checkpoint, read_kept_share, read_key_sample, read_log_end, read_retention,
    read_retention_with_times, read_segment_time, read_split_transaction, read_tombstones,
};
pub(crate) use salvage::spec::{AcknowledgedCut, Donor, DonorError};
pub(crate) use store::admin_store::{ActiveChange, AdminStore, BalanceLock, Combination, CommitReset, SavedThrottle};
pub(crate) use store::backup_dirs::{backup_dirs, remember_backup_dir};
pub(crate) use store::damage_store::damaged_partitions;
pub(crate) use store::loss_store::LossStore;
pub(crate) use store::prune::prune_history;
pub(crate) use store::route_store::RouteStore;
pub(crate) use store::scans::{PrescanFolders, PrescanWriter, ScanLedger, ScanStore, StoredScan, release_scan_space};
pub(crate) use store::skipped_store::{SkippedSegment, SkippedStore};
pub(crate) use store::verify_store::{VerifiedLog, VerifyStore, verify_stamp};
pub(crate) use undo::{FirstUndos, find_first_undos};
pub(crate) use volumes::{
    UsageEvent, list_file_usage, measure_log_dirs, save_volume_samples, volume_facts, volume_samples,
};

pub use error::EngineError;
pub use event::{JobEvent, JobOutcome, Progress};
pub use job::handle::{JobHandle, start_job};
pub use job::spec::{Confirmed, JobId, JobSpec, Who};
pub use planning::plan_job::{PlanHandle, start_plan};
pub use planning::plan_spec::{PlanSpec, Reading};
pub use store::plan_store::{DraftPlan, PlanStore, StoredPlan};
pub use undo::plan_undo;

/// Locks `mutex`, even if a thread has panicked while holding it.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
