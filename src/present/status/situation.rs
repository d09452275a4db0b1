//! Describes the state of a broker in a sentence or two.

use std::path::PathBuf;

use crate::format::file_name::DirName;
use crate::log::Severity;
use crate::observe::container_engine::{PendingStart, StartPhase};
use crate::plan::preflight::Problem;
use crate::plan::{PartitionPlan, RecoveryPlan, StopState};
use crate::present::facts::Presence;
use crate::present::findings::problem_text;
use crate::present::start_verdict::failure_text;
use crate::present::text::{bytes, with_period};
use crate::terms::rights;

/// Describes whether the broker is running and, if it is stopped, how much startup will scan. `listing` has the names and sizes
/// of the log dirs, and `unreadable` those that this user cannot read completely.
pub(crate) fn state_text(presence: &Presence, listing: &RecoveryPlan, unreadable: &[PathBuf]) -> String {
    match (presence, unreadable.first()) {
        (Presence::Running { pid: Some(pid) }, _) => format!("The broker is running (pid {pid})."),
        (Presence::Running { pid: None }, _) => {
            "A log dir is locked, so the broker or a krescue job is running.".to_owned()
        }
        (_, Some(dir)) => format!(
            "The state is unknown, because this user cannot read all of {}. {}",
            dir.display(),
            rights::access_advice()
        ),
        (Presence::Unknown { why }, None) => {
            with_period(&format!("It is unknown whether the broker is running: {why}"))
        }
        (Presence::Down, None) => stopped_text(listing),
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
    } else if dirs().any(|dir| dir.is_recovered(listing.kafka_version)) {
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

/// Describes the first problem of the preflight rules that loses data or prevents startup, or else the first fatal problem
/// among `others`. `node` is what the stopped node is called.
pub(crate) fn failure(node: &str, by_rules: &[Problem], others: &[Problem]) -> Option<String> {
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
