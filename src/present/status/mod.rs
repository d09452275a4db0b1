//! The state of one broker, as `status` reports it: as fields, and in a sentence or two.
//!
//! The field names of these structs are a contract of the JSON output.

pub(crate) mod cold_start;
pub(crate) mod fleet;
pub(crate) mod prometheus;

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::Serialize;

use super::controller::ControllerStatus;
use super::findings::problem_text;
use super::startup::progress::StatusStartup;
use crate::check::verdict::{StartVerdict, VerdictLabel};
use crate::format::file_name::DirName;
use crate::log::{Damage, FindingCode, Severity};
use crate::observe::container_engine::{PendingStart, StartPhase};
use crate::plan::preflight::Problem;
use crate::plan::{HostVote, LogDirPlan, PartitionPlan, RecoveryPlan, ReplicaEnd, StopState};
use crate::present::broker_verdict::failure_text;
use crate::present::facts::BrokerRunState;
use crate::present::text::{bytes, with_period};
use crate::terms::{KafkaVersion, rights};

const MAX_WORST: usize = 5;

/// The state of a broker and its log dirs. An unknown value is `None`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct BrokerStatus {
    /// The most important fact, in one or two sentences.
    pub(crate) situation: String,
    pub(crate) verdict: Option<StartVerdict>,
    pub(crate) verdict_text: Option<String>,
    /// The verdict in any state of the broker, for the metrics.
    #[serde(skip)]
    pub(crate) label: VerdictLabel,
    /// The damage that earlier scans found and that is still on disk.
    pub(crate) damaged: Vec<KnownDamage>,
    /// The number of partitions in all log dirs. `dirs` has this and the other totals for each log dir.
    pub(crate) logs: Option<u64>,
    pub(crate) segments: Option<u64>,
    pub(crate) bytes: Option<u64>,
    pub(crate) scan_bytes: Option<u64>,
    /// The log dirs that this user cannot read completely. If there are any, the totals and the crash cost are `None`, and
    /// `preflight` counts only what could be checked.
    pub(crate) unreadable: Vec<String>,
    pub(crate) findings: u64,
    pub(crate) preflight: PreflightCounts,
    /// The bytes that Kafka scans at startup after a crash: one that happened, or one that happens now.
    pub(crate) crash_cost_bytes: Option<u64>,
    /// The bytes that a recovery has skipped, and that [are not checked yet](process-crash.md#check-the-skipped-bytes).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) unchecked_bytes: Option<std::num::NonZeroU64>,
    /// How many partitions need a decision, according to the latest plan.
    pub(crate) undecided_asks: Option<u64>,
    /// Whether the broker is starting. `boot` has its progress.
    #[serde(rename = "booting")]
    pub(crate) is_starting: Option<bool>,
    /// It is set while Docker or Podman is about to start Kafka.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) container_state: Option<StartPhase>,
    #[serde(rename = "boot")]
    pub(crate) startup: Option<StatusStartup>,
    /// What could not be checked, and why.
    pub(crate) not_seen: Vec<String>,
    pub(crate) metadata: Option<StatusMetadata>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) controller: Option<ControllerStatus>,
    pub(crate) dirs: Vec<StatusLogDir>,
    pub(crate) running_jobs: Vec<String>,
    /// How to continue the last job, if it was killed.
    pub(crate) killed_job: Option<String>,
    /// A sentence for each temporary change to the cluster that is not restored yet, and for each retention limit that
    /// is saved for the broker's start. A change that only keeps records longer is not listed.
    pub(crate) in_force: Vec<String>,
    /// Where each partition ends, for `--merge`. It is `None` unless the broker is stopped.
    pub(crate) ends: Option<Vec<ReplicaEnd>>,
    /// The node's state in the quorum, for `--merge`. It is `None` unless the broker is stopped and has a metadata log.
    pub(crate) vote: Option<HostVote>,
    pub(crate) exit: u8,
}

/// A damaged range of a segment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct KnownDamage {
    dir: String,
    partition: String,
    file: String,
    code: FindingCode,
    #[serde(flatten)]
    damage: Damage,
}

impl KnownDamage {
    /// Returns `None` unless the problem is a damaged range.
    pub(crate) fn of(problem: &Problem) -> Option<Self> {
        Some(Self {
            dir: problem.dir.as_ref()?.display().to_string(),
            partition: problem.partition.clone()?,
            file: problem.finding.file.clone()?,
            code: problem.finding.code,
            damage: problem.finding.damage?,
        })
    }
}

/// How many problems of each severity the startup checks found.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct PreflightCounts {
    fatal: u64,
    loss: u64,
    warning: u64,
    routine: u64,
    /// The five worst problems, as sentences.
    worst: Vec<String>,
}

impl PreflightCounts {
    /// Counts `problems`, which are ordered worst first.
    pub(crate) fn of(problems: &[Problem]) -> Self {
        let count = |severity| problems.iter().filter(|problem| problem.finding.severity == severity).count() as u64;
        let serious = problems.iter().filter(|problem| problem.finding.severity > Severity::Routine);
        Self {
            fatal: count(Severity::Fatal),
            loss: count(Severity::Loss),
            warning: count(Severity::Warning),
            routine: count(Severity::Routine),
            worst: serious.take(MAX_WORST).map(problem_text).collect(),
        }
    }
}

/// The cluster metadata on a node's disk.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct StatusMetadata {
    /// `kraft`, or `zookeeper` for a broker that keeps no metadata on disk.
    pub(crate) mode: &'static str,
    /// The end of the metadata log, exclusive. `None` if the log was not read.
    pub(crate) next_offset: Option<i64>,
    /// The time of its last record.
    pub(crate) timestamp: Option<String>,
    pub(crate) features: Option<BTreeMap<String, i16>>,
    /// The leader according to `quorum-state`.
    pub(crate) leader_id: Option<i32>,
    pub(crate) leader_epoch: Option<i32>,
    pub(crate) voters: Option<Vec<i32>>,
    pub(crate) voters_source: Option<&'static str>,
    /// The file that holds the features which the node was formatted with.
    pub(crate) bootstrap_file: Option<String>,
    pub(crate) bootstrap_features: Option<BTreeMap<String, i16>>,
    /// The same facts as sentences.
    pub(crate) text: Vec<String>,
}

/// The totals of one log dir.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct StatusLogDir {
    pub(crate) dir: String,
    pub(crate) state: ShutdownState,
    /// Whether the clean shutdown marker is krescue's.
    #[serde(skip)]
    pub(crate) is_recovered: bool,
    /// The number of partitions and their size, without the metadata log. The fields below include that log.
    #[serde(skip)]
    pub(crate) shown: (u64, u64),
    pub(crate) logs: Option<u64>,
    pub(crate) segments: Option<u64>,
    pub(crate) bytes: Option<u64>,
    pub(crate) scan_bytes: Option<u64>,
    pub(crate) cause: Option<String>,
}

impl StatusLogDir {
    pub(crate) fn of(dir: &LogDirPlan, version: KafkaVersion) -> Self {
        let logs = || dir.partitions.iter();
        Self {
            dir: dir.path.display().to_string(),
            state: match dir.stop {
                StopState::Clean => ShutdownState::Clean,
                StopState::Unclean => ShutdownState::Unclean,
            },
            is_recovered: dir.was_marked_by_krescue(version),
            shown: partition_totals(dir),
            logs: Some(dir.partitions.len() as u64),
            segments: Some(logs().map(|log| log.segments.len() as u64).sum()),
            bytes: Some(logs().map(segment_bytes).sum()),
            scan_bytes: Some(logs().map(|log| log.scan_bytes).sum()),
            cause: None,
        }
    }

    /// Drops the totals that are too low if some partitions cannot be read.
    pub(crate) fn without_sizes(self) -> Self {
        Self { segments: None, bytes: None, scan_bytes: None, ..self }
    }
}

/// Whether a log dir has the marker of a clean shutdown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum ShutdownState {
    Clean,
    Unclean,
    Unreadable,
}

/// Returns the number of partitions in `dir` and their size. No text or screen counts the metadata log as a partition.
pub(crate) fn partition_totals(dir: &LogDirPlan) -> (u64, u64) {
    let logs = dir.partitions.iter().filter(|log| !DirName::parse(&log.dir_name).is_cluster_metadata());
    (logs.clone().count() as u64, logs.map(segment_bytes).sum())
}

pub(crate) fn segment_bytes(log: &PartitionPlan) -> u64 {
    log.segments.iter().map(|segment| segment.bytes).sum()
}

/// Describes whether the broker is running and, if it is stopped, how much startup will scan. `listing` has the names
/// and sizes of the log dirs, and `unreadable` those that this user cannot read completely.
pub(crate) fn state_text(broker_state: &BrokerRunState, listing: &RecoveryPlan, unreadable: &[PathBuf]) -> String {
    match (broker_state, unreadable.first()) {
        (BrokerRunState::Running { pid: Some(pid) }, _) => format!("The broker is running (pid {pid})."),
        (BrokerRunState::Running { pid: None }, _) => {
            "A log dir is locked, so the broker or a krescue job is running.".to_owned()
        }
        (_, Some(dir)) => format!(
            "The state is unknown, because this user cannot read all of {}. {}",
            dir.display(),
            rights::access_advice()
        ),
        (BrokerRunState::Unknown { why }, None) => {
            with_period(&format!("It is unknown whether the broker is running: {why}"))
        }
        (BrokerRunState::Down, None) => stopped_text(listing),
    }
}

/// Describes a broker that is neither stopped nor running.
pub(crate) fn pending_text(start: &PendingStart) -> String {
    let name = &start.container;
    match start.phase {
        StartPhase::EntryScript => {
            format!("The container {name} is running its entry script. Kafka has not started yet.")
        }
        StartPhase::Restarting => {
            format!("The container {name} has exited, and {} is about to restart it.", start.engine.name())
        }
    }
}

fn stopped_text(listing: &RecoveryPlan) -> String {
    if listing.log_dirs.is_empty() {
        return "The broker is stopped, and none of its log dirs can be used.".to_owned();
    }
    // Log dirs that were only formatted look like those of a crash.
    let is_metadata = |log: &PartitionPlan| DirName::parse(&log.dir_name).is_cluster_metadata();
    if listing.partitions().all(is_metadata) {
        return "The broker is stopped, and has no partitions of topics.".to_owned();
    }
    let dirs = || listing.log_dirs.iter();
    let history = if dirs().any(|dir| dir.stop == StopState::Unclean && !dir.partitions.is_empty()) {
        " after an unclean shutdown"
    } else if dirs().any(|dir| dir.was_marked_by_krescue(listing.kafka_version)) {
        ", and was recovered by krescue"
    } else {
        " after a clean shutdown"
    };
    let scan = match listing.partitions().map(|log| log.scan_bytes).sum() {
        0 => String::new(),
        total => format!(" Startup will scan about {}.", bytes(total)),
    };
    format!("The broker is stopped{history}.{scan}")
}

/// Describes the first problem of the preflight rules that loses data or prevents startup, or else the first fatal one
/// among `others`. `node` is "broker" or "controller".
pub(crate) fn stopped_failure_text(node: &str, by_rules: &[Problem], others: &[Problem]) -> Option<String> {
    let serious = by_rules.iter().find(|problem| problem.finding.severity >= Severity::Loss);
    let fatal = || others.iter().find(|problem| problem.finding.severity == Severity::Fatal);
    let problem = serious.or_else(fatal)?;
    let outcome = match problem.finding.severity {
        Severity::Fatal => failure_text(problem),
        _ if problem.finding.survives_startup() => "some of its records are damaged",
        _ => "Kafka would lose data",
    };
    Some(format!("The {node} is stopped, and {outcome}. {}", with_period(&problem_text(problem))))
}
