//! The `tracing` events that summarize planning and applying.
//!
//! Events at `info` and above are full sentences for the operator. Planning runs in the dashboard's process, whose Log
//! pane shows `debug`, so its events for single partitions are at `trace`. No event has record or file content.

use std::time::Duration;

use super::{JobOutcome, JobSpec, PlanSpec, Reading, StoredPlan};
use crate::format::quantity::{counted, size_text};
use crate::log::Severity;
use crate::plan::{PartitionPlan, RecoveryPlan, Verdict};

/// Returns the first 8 digits of a plan's hash, as commands print it.
pub(super) fn short_hash(hash: &str) -> &str {
    hash.get(..8).unwrap_or(hash)
}

pub(super) fn log_planning_start(spec: &PlanSpec) {
    tracing::trace!(
        target: "engine",
        ?spec, version_source = spec.version_source, broker = ?spec.beside, threads = ?spec.threads,
        "Planning started"
    );
}

/// Logs one partition's plan. Call this inside the partition's span.
pub(super) fn log_partition_plan(plan: &PartitionPlan) {
    tracing::trace!(
        target: "engine",
        verdict = verdict_name(&plan.verdict), steps = plan.steps.len(), segments = plan.segments.len(),
        recovery_point = plan.recovery_point.map(|offset| offset.0), log_end_offset = plan.log_end_offset.map(|offset| offset.0),
        "Planned a partition"
    );
    for finding in plan.findings.iter().filter(|finding| finding.severity > Severity::Routine) {
        tracing::trace!(
            target: "engine",
            code = ?finding.code, severity = ?finding.severity, file = finding.file.as_deref(),
            position = finding.position.map(|position| position.0), offset = finding.offset.map(|offset| offset.0),
            "Found a problem"
        );
    }
}

pub(super) fn log_planning_end(spec: &PlanSpec, plan: &RecoveryPlan, bytes_read: u64, elapsed: Duration) {
    tracing::trace!(target: "engine", bytes_read, ?elapsed, "Planning ended");
    if spec.reading == Reading::Structure {
        return;
    }
    let mut scanned = 0_usize;
    let mut unreadable = Vec::new();
    for partition in plan.partitions() {
        match &partition.verdict {
            Verdict::Unreadable { cause } => unreadable.push(cause),
            _ if partition.segments.is_empty() => {}
            _ => scanned += 1,
        }
    }
    let partitions = counted(scanned, "partition");
    let size = size_text(bytes_read);
    tracing::info!(target: "engine", "The scan checked {partitions} ({size}).");
    if let Some(cause) = unreadable.first() {
        let partitions = counted(unreadable.len(), "partition");
        tracing::warn!(target: "engine", "krescue could not read {partitions}. The first error: {cause}");
    }
}

pub(super) fn log_apply_start(stored: &StoredPlan, spec: &JobSpec) {
    let plan = &stored.plan;
    let hash = short_hash(&stored.hash);
    if let Some(undone) = &plan.undoes {
        tracing::info!(target: "engine", "Applying plan {hash}, which undoes plan {}.", short_hash(undone));
    } else {
        tracing::info!(target: "engine", "Applying plan {hash}.");
    }
    tracing::debug!(
        target: "engine",
        action = ?plan.act, kafka_version = %plan.kafka_version, hand_over = ?plan.hand_over,
        quarantine = ?plan.quarantine, log_dirs = plan.log_dirs.len(), confirmed = ?spec.confirmed,
        threads = spec.threads,
        "Plan parameters"
    );
}

pub(super) fn log_apply_end(outcome: &JobOutcome, steps_done: u64) {
    let steps = counted(steps_done, "step");
    match outcome {
        JobOutcome::Done => tracing::info!(target: "engine", "The plan was applied in {steps}."),
        JobOutcome::DoneButLeft { left } => {
            let left = counted(*left, "partition");
            tracing::warn!(target: "engine", "The plan was applied in {steps}, but it left {left} unchanged.");
        }
        JobOutcome::Refused { cause } => {
            tracing::warn!(target: "engine", "The plan was not applied: {cause}");
        }
        JobOutcome::Stopped => {
            tracing::warn!(target: "engine", "The job stopped after {steps}. Apply the plan again to resume it.");
        }
        JobOutcome::Failed { cause } => {
            tracing::error!(target: "engine", "The job failed after {steps}: {cause}");
        }
    }
}

fn verdict_name(verdict: &Verdict) -> &'static str {
    match verdict {
        Verdict::Nothing => "no change",
        Verdict::Recover => "recover",
        Verdict::Mend => "repair",
        Verdict::TakeBack => "undo",
        Verdict::Ask(ask) if ask.accepted => "decided",
        Verdict::Ask(_) => "needs a decision",
        Verdict::Truncate(_) => "truncate",
        Verdict::Delete(_) => "delete",
        Verdict::Move(_) => "move",
        Verdict::Salvage(_) => "salvage",
        Verdict::Refused { .. } => "Kafka cannot load it",
        Verdict::Unreadable { .. } => "unreadable",
        Verdict::Skipped { .. } => "skipped",
    }
}
