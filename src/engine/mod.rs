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
mod compaction;
mod diagnostics;
mod error;
pub(crate) mod event;
mod export;
pub(crate) mod job;
pub(crate) mod mirror_facts;
pub(crate) mod planning;
mod prescan;
pub(crate) mod read;
pub(crate) mod segments;
pub(crate) mod store;
pub(crate) mod survey;

pub(crate) use apply::obstacles::{Obstacle, Shortage, check_obstacles};
pub(crate) use apply::run::apply_here;
pub(crate) use apply::segment_swap::staging_room;
pub(crate) use apply::space::{backup_on_volume, copied_backup_bytes};
pub(crate) use apply::unchanged::is_failed_dir;
pub(crate) use audit::audit_file::{
    AUDIT_FILE, AuditAction, AuditEntry, AuditRecord, AuditStep, AuditWho, read_audit, read_audit_records,
    read_standing_records,
};
pub(crate) use audit::job_audit::audit_refusal;
pub(crate) use backup::kept_plans::{PlanBackup, list_backups, purge_backup};
pub(crate) use backup::saves::Save;
pub(crate) use backup::undo_order::{UndoOrder, undo_order};
pub(crate) use compaction::{CompactionError, LogReader, ReadBounds, ReadGoal, estimate_compaction, read_key_usage};
pub(crate) use event::{DirProgress, LogState, Phase};
pub(crate) use export::{
    ExportCheckpoints, ExportCounts, ExportFilter, ExportSink, ExportSource, ExportedRecord, Isolation,
    Part as ExportPart, RecordLines, SkipReason, Skipped,
};
pub(crate) use job::handle::{
    JobState, JobSummary, interrupted_clock, list_jobs, request_stop, set_job_log_file, start_job_for,
};
pub(crate) use job::job_dir::jobs_dir;
pub(crate) use job::job_run::run_job;
pub(crate) use job::job_spec::ParseJobIdError;
pub(crate) use mirror_facts::{
    CommitReach, FactsRequest, read_cluster_facts, read_commits, read_copied_facts, read_copies, read_uncopied,
};
pub(crate) use planning::bad_sectors::is_unreadable_index;
pub(crate) use planning::cleanup_held::HeldSpace;
pub(crate) use planning::cleanup_job::{
    CleanupDraft, CleanupFiles, CleanupSpec, GroupsLookup, PartitionOnDisk, make_cleanup, moves_a_log_start,
};
pub(crate) use planning::cleanup_ways::add_moves;
pub(crate) use planning::evacuation::{EvacuationSpec, plan_evacuation};
pub(crate) use planning::index_repair::{WrongIndex, is_wrong_index, plan_indexes};
pub(crate) use planning::plan_job::{PlanSources, PlanUse, plan_here, start_plan_from};
pub(crate) use planning::plan_spec::{BrokerActivity, Decisions, Replicas, TieredTopics, TopicConfigs, TruncationSpec};
pub(crate) use planning::relocation_job::{RelocationSpec, make_relocation, make_relocations};
pub(crate) use planning::reuse::EarlierScan;
pub(crate) use planning::salvage::spec::{AcknowledgedCut, Donor, DonorError, SalvageSpec};
pub(crate) use planning::scan_cache::ScanCache;
pub(crate) use planning::scan_job::estimate_crash_reads;
pub(crate) use prescan::{PassDir, PassFailure, Prescanner};
pub(crate) use read::dir_facts::read_accepted_losses;
pub(crate) use read::file_stamp::stamps_of;
pub(crate) use read::follower_logs::{ReplicaOnDisk, read_broker_epoch, read_follower_logs, read_histories, topic_id};
pub(crate) use read::gaps::read_around_bad_sectors;
pub(crate) use read::log_end::offsets_of_dir;
pub(crate) use read::metadata_dir::{
    InspectedDir, follow_metadata_dir, inspect_metadata_dir, read_bootstrap_file, read_current_files,
    read_metadata_dir, read_valid_records,
};
pub(crate) use read::node_files::{read_node_files, read_quorum_state};
pub(crate) use read::obsolete_strays::obsolete_strays;
pub(crate) use read::process_crash::CrashWitness;
pub(crate) use read::remote_logs::{RemoteLogsRequest, read_lineage, read_remote_logs};
pub(crate) use read::replica_ends::{ProducerSearch, read_replica_ends};
pub(crate) use read::segment_file::read_epochs;
pub(crate) use read::startup_facts::StartupReader;
pub(crate) use read::txn_indexes::{IndexCheck, check_txn_indexes};
pub(crate) use segments::{
    AgeCheck, EndNeed, Frontier, RetentionSpec, TombstoneSearch, UNREAD_END, last_timed_offset,
    read_cleaner_checkpoint, read_kept_share, read_key_sample, read_log_end, read_retention, read_retention_with_times,
    read_segment_time, read_split_transaction, read_tombstones,
};
pub(crate) use segments::{LogDirSampler, SampleRequest};
pub(crate) use store::backup_dirs::{backup_dirs, remember_backup_dir};
pub(crate) use store::cluster_store::{ClusterStore, CommitReset};
pub(crate) use store::damage_store::damaged_partitions;
pub(crate) use store::live_store::{ActiveChange, LiveStore, audit_change, audit_confirmed};
pub(crate) use store::loss_store::LossStore;
pub(crate) use store::prune::prune_history;
pub(crate) use store::route_store::RouteStore;
pub(crate) use store::scans::{SavedFolders, SavedScans, ScanLedger, ScanStore, StoredScan, release_scan_space};
pub(crate) use store::skipped_store::{SkippedSegment, SkippedStore};
pub(crate) use store::throttle_store::{BalanceLock, SavedThrottle, saved_throttles};
pub(crate) use store::verify_store::{VerifiedLog, VerifyStore, verify_stamp};
pub(crate) use survey::volume_facts::volume_facts;
pub(crate) use survey::volume_samples::{keep_volume_samples, volume_samples};
pub(crate) use survey::volume_survey::{SurveyEvent, log_files, survey};

pub use error::EngineError;
pub use event::{JobEvent, JobOutcome, Progress};
pub use job::handle::{JobHandle, start_job};
pub use job::job_spec::{Confirmed, JobId, JobSpec, Who};
pub use planning::plan_job::{PlanHandle, start_plan};
pub use planning::plan_spec::{PlanSpec, Reading};
pub use planning::undo_plan::plan_undo;
pub use store::plan_store::{DraftPlan, PlanStore, StoredPlan};
