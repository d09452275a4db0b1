//! Adds to a cleanup's plan the ways that take more than stale files and old segments: a compaction, a whole replica, files
//! that are not Kafka's, krescue's own backups, and moves.

use std::collections::BTreeSet;
use std::path::Path;

use super::cleanup_compaction::add_compaction;
use super::cleanup_job::{CleanupSpec, PartitionOnDisk};
use super::cleanup_log::{CleanupLog, is_regular_file};
use crate::disk::Storage;
use crate::engine::EngineError;
use crate::engine::read::file_stamp::{stamp, stamps_of};
use crate::log::{Finding, FindingCode, Severity, UsageKind};
use crate::plan::cleanup::{Deletion, DeletionCost, RemedyAction, Selection, outside_name};
use crate::plan::recovery::refetch::emptying_steps;
use crate::plan::{
    DirEntry, EntryKind, LogDirPlan, PartitionPlan, Quarantine, RecoveryPlan, Step, StepAction, Verdict,
};
use crate::terms::Order;

/// Adds the marked ways of a log dir to its plan. Those outside the partitions belong to the first log dir on the volume.
pub(super) fn add_ways(
    storage: &dyn Storage,
    spec: &CleanupSpec,
    (plan, logs): (&mut LogDirPlan, &[CleanupLog]),
    selection: &Selection,
) -> Result<(), EngineError> {
    let is_first = spec.on.first() == Some(&plan.path);
    for way in selection.marked() {
        match &way.action {
            RemedyAction::Replica { partition, log_dir, leader, .. } if *log_dir == plan.path => {
                let name = partition.to_string();
                let planned = plan.partitions.iter_mut().find(|log| log.dir_name == name);
                if let Some((planned, log)) = planned.zip(logs.iter().find(|log| log.name == name)) {
                    drop_replica(spec, planned, log, *leader);
                }
            }
            RemedyAction::Compact { partition, log_dir, compaction, .. } if *log_dir == plan.path => {
                let name = partition.to_string();
                let planned = plan.partitions.iter_mut().find(|log| log.dir_name == name);
                if let Some((planned, log)) = planned.zip(logs.iter().find(|log| log.name == name)) {
                    add_compaction(planned, log, compaction);
                }
            }
            RemedyAction::Files { dir, names, .. } if is_first => {
                let planned = outside(plan, dir, UsageKind::Foreign, way.freed);
                if way.is_unrecognized() {
                    planned.mark_unrecognized();
                }
                for name in names {
                    let stat = storage.stat(&dir.join(name))?;
                    let action = StepAction::Remove { len: stat.len };
                    planned.stamps.push(stamp(name, &stat));
                    planned.steps.push(Step {
                        quarantine: backup_rule(spec, Quarantine::Keep),
                        ..step(name, action, "not Kafka's, and selected by the operator")
                    });
                }
            }
            RemedyAction::Backup { plan: hash, dir, .. } if is_first => {
                let purge = step(hash, StepAction::RemoveDir, "the backup of an applied plan");
                outside(plan, dir, UsageKind::Own, way.freed).steps.push(purge);
            }
            _ => {}
        }
    }
    plan.partitions.order_by(|a, b| a.dir_name.cmp(&b.dir_name));
    Ok(())
}

/// Without a quarantine, deleted files are not even read for hashing.
fn backup_rule(spec: &CleanupSpec, wanted: Quarantine) -> Quarantine {
    match spec.quarantine {
        Some(_) => wanted,
        None => Quarantine::Regenerable,
    }
}

fn step(file: &str, action: StepAction, reason: &str) -> Step {
    Step {
        file: file.to_owned(),
        action,
        quarantine: Quarantine::Regenerable,
        after_sync: false,
        reason: reason.to_owned(),
    }
}

/// Returns a deletion that loses no record.
pub(super) fn deletion(cost: DeletionCost, freed: u64) -> Deletion {
    Deletion {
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

/// Returns the plan of a directory outside the partitions, with `freed` added to what it frees.
fn outside<'a>(plan: &'a mut LogDirPlan, dir: &Path, kind: UsageKind, freed: u64) -> &'a mut PartitionPlan {
    let name = outside_name(dir);
    let known = plan.partitions.iter().position(|log| log.dir_name == name);
    let mut planned = if let Some(at) = known {
        plan.partitions.remove(at)
    } else {
        let verdict = Verdict::Delete(deletion(DeletionCost::Leftover(kind), 0));
        PartitionPlan::of(name, None, verdict)
    };
    if let Verdict::Delete(deletion) = &mut planned.verdict {
        deletion.freed += freed;
    }
    plan.partitions.push_mut(planned)
}

/// Returns the steps that empty a replica, or `None` if one of its entries cannot be removed.
fn replica_steps(log: &CleanupLog) -> Option<Vec<Step>> {
    let files = log.files();
    if log.error.is_some() || !files.iter().all(is_regular_file) {
        return None;
    }
    let entry = |stamp| DirEntry { kind: EntryKind::File, stamp };
    let listing: Vec<_> = stamps_of(&files).into_iter().map(entry).collect();
    Some(emptying_steps(&listing, false))
}

impl PartitionOnDisk<'_> {
    /// Returns the disk space that emptying the replica frees; `None` if it has an entry that cannot be removed.
    pub(crate) fn removable(&self) -> Option<u64> {
        removable_bytes(self.log)
    }
}

fn removable_bytes(log: &CleanupLog) -> Option<u64> {
    let removed: BTreeSet<String> = replica_steps(log)?.into_iter().map(|step| step.file).collect();
    let files = log.files().into_iter().filter(|file| removed.contains(&file.name));
    Some(files.map(|file| file.stat.allocated).sum())
}

fn drop_replica(spec: &CleanupSpec, plan: &mut PartitionPlan, log: &CleanupLog, leader: i32) {
    let Some((steps, freed)) = replica_steps(log).zip(removable_bytes(log)) else {
        return;
    };
    let reworded = |step: Step| Step {
        quarantine: backup_rule(spec, step.quarantine),
        reason: "Kafka fetches the replica again".to_owned(),
        ..step
    };
    plan.steps = steps.into_iter().map(reworded).collect();
    plan.stamps = stamps_of(&log.files());
    plan.verdict = Verdict::Delete(Deletion {
        lost_bytes: log.segments.iter().map(|(_, len)| len).sum(),
        lost_offsets: None,
        ..deletion(DeletionCost::Stray, freed)
    });
    let text = format!(
        "The whole replica is deleted. Kafka fetches it again from broker {leader}, which leads the partition and has \
         every acknowledged record. This broker is not in the ISR."
    );
    let next = format!("Keep broker {leader} running until this replica is in sync again.");
    plan.findings.push(Finding::new(FindingCode::OtherReplicas, Severity::Warning, text).next(next));
}

/// Adds the moves of a plan for the same log dirs to a cleanup.
pub(crate) fn add_moves(cleanup: &mut RecoveryPlan, moves: RecoveryPlan) {
    for moved in moves.log_dirs {
        let Some(dir) = cleanup.log_dirs.iter_mut().find(|dir| dir.path == moved.path) else {
            continue;
        };
        let logs = moved.partitions.into_iter();
        let logs = logs.filter(|log| !matches!(log.verdict, Verdict::Skipped { .. }));
        let mut departure = moved.departure;
        for log in logs {
            // Both plans rewrite the log start offsets, so one file gets both changes.
            if let (Some(starts), Some(departure)) = (&mut dir.log_starts, &mut departure) {
                starts.retain(|start| log.topic_partition.as_ref() != Some(&start.topic_partition));
                departure.log_starts = None;
            }
            let found = (dir.partitions).binary_search_by(|other| other.dir_name.cmp(&log.dir_name));
            if let Some(planned) = found.ok().and_then(|at| dir.partitions.get_mut(at)) {
                *planned = log;
            }
        }
        (dir.arrival, dir.departure) = (moved.arrival, departure);
        dir.removes_marker = moved.removes_marker;
    }
}
