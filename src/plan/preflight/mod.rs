//! Predicts what Kafka will reject, truncate, delete or mark as stray at its next startup, from file names, sizes and
//! small files.
//!
//! The rules are ordered by harm: first what makes Kafka 4.x empty segments, then what makes it exit, then what takes a
//! log dir offline, then what fails later. Rules are pure functions. `engine`, `observe` and `settings` gather their
//! facts.

mod access;
mod broker_view;
mod checkpoints;
mod duplicates;
mod evacuation;
mod facts;
mod failed_disk;
mod fixes;
mod history;
mod identity;
mod kind;
mod leader_epochs;
mod limits;
mod lost_identity;
mod metadata_log;
mod names;
mod obstacles;
mod partitions;
mod ports;
mod problem;
mod rules;
mod salvage;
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
pub(crate) use broker_view::BrokerView;
pub(crate) use checkpoints::rewrite_unreadable_checkpoint;
pub(crate) use duplicates::duplicates;
pub(crate) use evacuation::{advise_evacuated_in, evacuated};
pub(crate) use facts::{
    Access, CheckpointFacts, ConfigFacts, ControllerFacts, DirState, EntryFacts, ExpectedMount, HostFacts, Limit,
    LockFacts, LogDirFacts, MetadataStore, PartitionFacts, PortFacts, SegmentFacts, SmallFile, StartupFacts,
    StartupUser, VolumeBacking, VolumeFacts,
};
pub(crate) use failed_disk::{check_failed, failed_verdict};
pub(crate) use fixes::{FixInputs, dir_plan, plan_fixes, stamp};
pub(crate) use history::History;
pub(crate) use identity::agreed;
pub(crate) use kind::ProblemKind;
pub(crate) use leader_epochs::needs_log_epochs;
pub(crate) use lost_identity::{ClusterIdTrace, lacks_cluster_id};
pub(crate) use metadata_log::{
    Diagnosis, Distribution, LogContents, LogRemedy, METADATA_LOG_DIR, MetadataLogFacts, MetadataStartup, QuorumConfig,
    Role, Traces, diagnose,
};
pub(crate) use obstacles::startup_obstacles;
pub(crate) use partitions::is_index_lost;
pub(crate) use problem::{Fix, Problem, StartupEffect};
pub(crate) use rules::{check_startup, metadata_log_problems};
pub(crate) use sources::{CheckSource, CheckSources, SourceState, not_checked, out_of_reach_text};
pub(crate) use space::{SpaceNeed, freed_threshold, is_exhausted, log_need, missing_inodes, most_needed};
pub(crate) use startup_time::{ASSUMED_RATES, DirReads, StartupRates, dir_reads, estimate_startup_time};
pub(crate) use stop::{Grace, StopFacts, crash_cost, min_isr_of, stop_risks, unknown_isr, without_metadata};
pub(crate) use stop_verdict::{StopEvidence, StopObjection, StopReport, StopVerdict, judge_stop};
pub(crate) use stray::MISSING_ID_IS_STRAY;
