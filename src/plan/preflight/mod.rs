//! Predicts what Kafka will reject, truncate, delete or mark as stray at its next startup, from file names, sizes and
//! small files.
//!
//! The rules are ordered by harm: first what makes Kafka 4.x empty segments, then what makes it exit, then what takes a
//! log dir offline, then what fails later. Rules are pure functions. `engine`, `observe` and `settings` gather their
//! facts.

mod access;
mod checkpoints;
mod facts;
mod failed_disk;
mod fixes;
mod identity;
mod metadata_log;
mod names;
mod partitions;
mod problem;
mod resources;
mod rules;
mod sources;
mod space;
mod startup_time;
mod stop;
mod stop_verdict;
mod stray;
#[cfg(test)]
mod testing;
mod volumes;

pub(crate) use access::is_denied_in_partition;
pub(crate) use checkpoints::{needs_log_epochs, rewrite_unreadable_checkpoint};
pub(crate) use facts::{
    CheckpointFacts, ConfigFacts, ControllerFacts, DirListing, EntryFacts, ExpectedMount, HostFacts, ListedSegment,
    LockFacts, LogDirFacts, LogDirVolume, MetadataStore, OwnerAndMode, PartitionFacts, PortFacts, ResourceLimit,
    SmallFile, StartupFacts, StartupUser, VolumeBacking,
};
pub(crate) use failed_disk::{
    BrokerView, evacuations_in_progress, failed_dir_problems, failed_dir_verdict, use_broker_paths_in_advice,
};
pub(crate) use fixes::{FixInputs, dir_plan, plan_fixes, stamp};
pub(crate) use identity::{ClusterIdTrace, common_value, lacks_cluster_id};
pub(crate) use metadata_log::{
    Distribution, LogContents, LogRemedy, METADATA_LOG_DIR, MetadataDiagnosis, MetadataEvidence, MetadataLogFacts,
    MetadataStartup, QuorumConfig, QuorumRole, diagnose,
};
pub(crate) use names::find_duplicates;
pub(crate) use partitions::is_index_lost;
pub(crate) use problem::{Fix, Problem, ProblemKind, StartupEffect};
pub(crate) use rules::{check_startup, metadata_log_problems, startup_obstacles};
pub(crate) use sources::{CheckSource, CheckSources, SourceState, not_checked, out_of_reach_text};
pub(crate) use space::{
    SpaceNeed, bytes_needed_by_log, freed_threshold, is_exhausted, max_startup_need, missing_inodes,
};
pub(crate) use startup_time::{ASSUMED_RATES, DirReads, StartupRates, dir_reads, estimate_startup_time};
pub(crate) use stop::{
    StopFacts, StopTimeout, crash_scan_bytes, min_isr_of, missing_metadata_warning, stop_problem, stop_risks,
    unknown_isr_warning,
};
pub(crate) use stop_verdict::{StopObjection, StopReport, StopVerdict, judge_stop};
pub(crate) use stray::{MISSING_ID_IS_STRAY, PartitionHistory};
