//! Adds to a cleanup's plan the remedies that take more than stale files and old segments: a compaction, a whole
//! replica, files that are not Kafka's, krescue's own backups, and moves.
//!
//! A *remedy* is one way to free space. A `Selection` lists the possible remedies, and those that were chosen are
//! *marked*.

use std::collections::BTreeSet;
use std::path::Path;

use super::partition::{CleanupLog, add_deletion, is_regular_file};
use super::{CleanupFiles, CleanupSpec, PartitionOnDisk};
use crate::disk::{ReadOptions, ReadRateLimiter, Storage};
use crate::engine::EngineError;
use crate::engine::compaction::{CompactionReader, ReadBounds, ReadGoal, estimate_compaction};
use crate::engine::read::file_metadata::{stamp, stamps_of};
use crate::format::file_name::PartitionFile;
use crate::log::{Finding, FindingCode, SegmentLimits, Severity, UsageKind};
use crate::plan::cleanup::{
    Compaction, DeletionCost, DeletionTotals, RemedyAction, SegmentRewrite, Selection, finishing_step, guarded_segment,
    outside_name,
};
use crate::plan::recovery::decide::emptying_steps;
use crate::plan::{
    DirEntry, EntryKind, LogDirPlan, PartitionPlan, Quarantine, RecoveryConfig, RecoveryPlan, Step, StepAction, Verdict,
};
use crate::terms::Order;

/// Adds the marked remedies of a log dir to its plan. Those outside the partitions belong to the first log dir on the volume.
pub(in crate::engine) fn add_remedies(
    storage: &dyn Storage,
    spec: &CleanupSpec,
    plan: &mut LogDirPlan,
    logs: &[CleanupLog],
    selection: &Selection,
) -> Result<(), EngineError> {
    let is_first = spec.on.first() == Some(&plan.path);
    for remedy in selection.marked() {
        match &remedy.action {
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
                let planned = outside(plan, dir, UsageKind::Foreign, remedy.freed);
                if remedy.is_unrecognized() {
                    planned.mark_unrecognized();
                }
                for name in names {
                    let stat = storage.stat(&dir.join(name))?;
                    let action = StepAction::Remove { len: stat.len };
                    let reason = "not Kafka's, and selected by the operator";
                    planned.stamps.push(stamp(name, &stat));
                    planned.steps.push(Step::new(name, action, spec.backup_rule(Quarantine::Keep), reason));
                }
            }
            RemedyAction::Backup { plan: hash, dir, .. } if is_first => {
                let purge =
                    Step::new(hash, StepAction::RemoveDir, Quarantine::Regenerable, "the backup of an applied plan");
                outside(plan, dir, UsageKind::Own, remedy.freed).steps.push(purge);
            }
            _ => {}
        }
    }
    plan.partitions.order_by(|a, b| a.dir_name.cmp(&b.dir_name));
    Ok(())
}

/// Returns the plan of a directory outside the partitions, with `freed` added to what it frees.
fn outside<'a>(plan: &'a mut LogDirPlan, dir: &Path, kind: UsageKind, freed: u64) -> &'a mut PartitionPlan {
    let name = outside_name(dir);
    let known = plan.partitions.extract_if(.., |log| log.dir_name == name).next();
    let nothing = Verdict::Delete(DeletionTotals::lossless(DeletionCost::Leftover(kind), 0));
    let mut planned = known.unwrap_or_else(|| PartitionPlan::of(name, None, nothing));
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

    /// Checks whether an interrupted compaction has left a segment's records in the state dir.
    pub(crate) fn is_guarded(&self) -> bool {
        self.log.files().iter().any(|file| guarded_segment(&file.name).is_some())
    }
}

fn removable_bytes(log: &CleanupLog) -> Option<u64> {
    let removed: BTreeSet<String> = replica_steps(log)?.into_iter().map(|step| step.file).collect();
    let files = log.files().into_iter().filter(|file| removed.contains(&file.name));
    Some(files.map(|file| file.stat.allocated).sum())
}

/// Plans the deletion of a whole replica, which Kafka then fetches again from broker `leader`.
fn drop_replica(spec: &CleanupSpec, plan: &mut PartitionPlan, log: &CleanupLog, leader: i32) {
    let Some((steps, freed)) = replica_steps(log).zip(removable_bytes(log)) else {
        return;
    };
    let reworded = |step: Step| Step {
        quarantine: spec.backup_rule(step.quarantine),
        reason: "Kafka fetches the replica again".to_owned(),
        ..step
    };
    plan.steps = steps.into_iter().map(reworded).collect();
    plan.stamps = stamps_of(&log.files());
    plan.verdict = Verdict::Delete(DeletionTotals {
        lost_bytes: log.segments.iter().map(|(_, len)| len).sum(),
        lost_offsets: None,
        ..DeletionTotals::lossless(DeletionCost::Stray, freed)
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
        let logs = moved.partitions.into_iter().filter(|log| !matches!(log.verdict, Verdict::Skipped { .. }));
        let mut departure = moved.departure;
        for log in logs {
            // Both plans rewrite the log start offsets, so one file gets both changes.
            if let (Some(starts), Some(departure)) = (&mut dir.log_starts, &mut departure) {
                starts.retain(|start| log.topic_partition.as_ref() != Some(&start.topic_partition));
                departure.log_starts = None;
            }
            let found = dir.partitions.binary_search_by(|other| other.dir_name.cmp(&log.dir_name));
            if let Some(planned) = found.ok().and_then(|at| dir.partitions.get_mut(at)) {
                *planned = log;
            }
        }
        (dir.arrival, dir.departure) = (moved.arrival, departure);
        dir.removes_marker = moved.removes_marker;
    }
}

impl CleanupFiles {
    /// Reads the keys of a partition. The error is a clause that says why it cannot be compacted.
    pub(crate) fn compaction(
        &self,
        storage: &dyn Storage,
        pace: &ReadRateLimiter,
        partition: &PartitionOnDisk<'_>,
        bounds: ReadBounds,
        goal: ReadGoal,
        limits: SegmentLimits,
    ) -> Result<Compaction, String> {
        let dir = partition.log_dir.join(&partition.log.name);
        if let Some(error) = &partition.log.error {
            return Err(error.clone());
        }
        for file in &partition.log.files() {
            match PartitionFile::parse(&file.name) {
                PartitionFile::Swap { .. } => return Err("a .swap file needs a recovery first".to_owned()),
                PartitionFile::Segment { .. } if !is_regular_file(file) => {
                    return Err(format!("{} is not a regular file", file.name));
                }
                _ => {}
            }
        }
        if self.held.holds_segments_of(&dir) {
            return Err("a link, a snapshot or a process keeps its segments in use".to_owned());
        }
        let options = ReadOptions { pace, ..ReadOptions::unlimited(false) };
        let reader = CompactionReader { storage, dir: &dir, options, is_wanted: &|| !pace.is_stopped() };
        estimate_compaction(&reader, bounds, goal, limits).map_err(|error| error.to_string())
    }
}

/// Adds `compaction` to the plan of a partition, after the deletion of its stale files.
fn add_compaction(plan: &mut PartitionPlan, log: &CleanupLog, compaction: &Compaction) {
    let files = log.files();
    plan.steps.extend(files.iter().filter_map(|file| guarded_segment(&file.name)).map(finishing_step));
    plan.steps.extend(compaction.rewrites.iter().map(SegmentRewrite::step));
    plan.stamps = stamps_of(&files);
    plan.config = RecoveryConfig {
        index_interval_bytes: compaction.limits.index_interval_bytes,
        segment_index_bytes: compaction.limits.segment_index_bytes,
        compact: true,
        ..plan.config
    };
    if !compaction.rewrites.is_empty()
        && let Some(last) = plan.segments.iter_mut().rfind(|segment| segment.base_offset < compaction.end)
    {
        last.next_offset = Some(compaction.end);
    }
    add_deletion(plan, DeletionTotals::lossless(DeletionCost::PastRetention, compaction.freed()));
}
