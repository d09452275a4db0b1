//! Adds to a cleanup's plan the *remedies* (ways to free space) that take more than stale files and old segments: a
//! compaction, a whole replica, files that are not Kafka's, krescue's own backups, and moves.

use std::collections::BTreeSet;
use std::path::Path;

use super::partition::{ListedSubDir, add_deletion, is_regular_file};
use super::{CleanupFiles, CleanupSpec, PartitionOnDisk};
use crate::disk::{ReadOptions, ReadRateLimiter, Storage};
use crate::engine::EngineError;
use crate::engine::compaction::{CompactionReader, ReadBounds, ReadGoal, estimate_compaction};
use crate::engine::read::file_metadata::{file_stamp, stamps_of};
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

/// Adds the chosen remedies to a log dir's plan. Those outside any partition go to the volume's first log dir.
pub(in crate::engine) fn add_remedies(
    storage: &dyn Storage,
    spec: &CleanupSpec,
    plan: &mut LogDirPlan,
    logs: &[ListedSubDir],
    selection: &Selection,
) -> Result<(), EngineError> {
    let is_first_on_volume = spec.on.first() == Some(&plan.path);
    for remedy in selection.marked() {
        match &remedy.action {
            RemedyAction::Replica { partition, log_dir, leader, .. } if *log_dir == plan.path => {
                if let Some((planned, log)) = find_partition(plan, logs, &partition.to_string()) {
                    drop_replica(spec, planned, log, *leader);
                }
            }
            RemedyAction::Compact { partition, log_dir, compaction, .. } if *log_dir == plan.path => {
                if let Some((planned, log)) = find_partition(plan, logs, &partition.to_string()) {
                    add_compaction(planned, log, compaction);
                }
            }
            RemedyAction::Files { dir, names, .. } if is_first_on_volume => {
                let planned = plan_of_outside_dir(plan, dir, UsageKind::Foreign, remedy.freed);
                // These files may be another program's data, so the plan records the loss as unknown.
                if remedy.is_unrecognized() {
                    planned.mark_unrecognized();
                }
                for name in names {
                    let stat = storage.stat(&dir.join(name))?;
                    let action = StepAction::Remove { len: stat.len };
                    let reason = "not Kafka's, and selected by the operator";
                    planned.stamps.push(file_stamp(name, &stat));
                    planned.steps.push(Step::new(name, action, spec.backup_rule(Quarantine::Keep), reason));
                }
            }
            RemedyAction::Backup { plan: hash, dir, .. } if is_first_on_volume => {
                let purge =
                    Step::new(hash, StepAction::RemoveDir, Quarantine::Regenerable, "the backup of an applied plan");
                plan_of_outside_dir(plan, dir, UsageKind::Own, remedy.freed).steps.push(purge);
            }
            _ => {}
        }
    }
    plan.partitions.order_by(|a, b| a.dir_name.cmp(&b.dir_name));
    Ok(())
}

fn find_partition<'a>(
    plan: &'a mut LogDirPlan,
    logs: &'a [ListedSubDir],
    name: &str,
) -> Option<(&'a mut PartitionPlan, &'a ListedSubDir)> {
    plan.partitions.iter_mut().find(|log| log.dir_name == name).zip(logs.iter().find(|log| log.name == name))
}

/// Returns the plan of a directory outside the partitions, with `freed` added to what it frees. Such a directory is
/// stored as a `PartitionPlan` without a partition, and its files count as stale files (`Leftover`) of this `kind`.
fn plan_of_outside_dir<'a>(plan: &'a mut LogDirPlan, dir: &Path, kind: UsageKind, freed: u64) -> &'a mut PartitionPlan {
    let name = outside_name(dir);
    let existing = plan.partitions.extract_if(.., |log| log.dir_name == name).next();
    let empty_deletion = Verdict::Delete(DeletionTotals::lossless(DeletionCost::Leftover(kind), 0));
    let mut planned = existing.unwrap_or_else(|| PartitionPlan::of(name, None, empty_deletion));
    if let Verdict::Delete(deletion) = &mut planned.verdict {
        deletion.freed += freed;
    }
    plan.partitions.push_mut(planned)
}

/// Returns the steps that empty a replica, or `None` if one of its entries cannot be removed.
fn replica_removal_steps(log: &ListedSubDir) -> Option<Vec<Step>> {
    let files = log.files();
    if log.listing_error.is_some() || !files.iter().all(is_regular_file) {
        return None;
    }
    let entry = |stamp| DirEntry { kind: EntryKind::File, stamp };
    let listing: Vec<_> = stamps_of(&files).into_iter().map(entry).collect();
    let drops_topic_id = false;
    Some(emptying_steps(&listing, drops_topic_id))
}

impl PartitionOnDisk<'_> {
    /// Returns the disk space that emptying the replica frees; `None` if it has an entry that cannot be removed.
    pub(crate) fn removable_bytes(&self) -> Option<u64> {
        removable_bytes(self.listing)
    }

    /// Checks whether an interrupted compaction has left a segment's records in the state dir. A *guard* file in the
    /// partition dir then names that segment, and keeps Kafka from starting without it.
    pub(crate) fn has_unfinished_compaction(&self) -> bool {
        self.listing.files().iter().any(|file| guarded_segment(&file.name).is_some())
    }
}

fn removable_bytes(log: &ListedSubDir) -> Option<u64> {
    let removed: BTreeSet<String> = replica_removal_steps(log)?.into_iter().map(|step| step.file).collect();
    let files = log.files().into_iter().filter(|file| removed.contains(&file.name));
    Some(files.map(|file| file.stat.allocated).sum())
}

/// Plans the deletion of a whole replica, which Kafka then fetches again from broker `leader`.
fn drop_replica(spec: &CleanupSpec, plan: &mut PartitionPlan, log: &ListedSubDir, leader: i32) {
    let Some((steps, freed)) = replica_removal_steps(log).zip(removable_bytes(log)) else {
        return;
    };
    let for_cleanup = |step: Step| Step {
        quarantine: spec.backup_rule(step.quarantine),
        reason: "Kafka fetches the replica again".to_owned(),
        ..step
    };
    plan.steps = steps.into_iter().map(for_cleanup).collect();
    plan.stamps = stamps_of(&log.files());
    plan.verdict = Verdict::Delete(DeletionTotals {
        lost_bytes: log.segments.iter().map(|(_, len)| len).sum(),
        lost_offsets: None,
        // `Stray` is the cost of any whole replica. This one differs from a real stray in that its directory stays.
        ..DeletionTotals::lossless(DeletionCost::Stray, freed)
    });
    let text = format!(
        "The whole replica is deleted. Kafka fetches it again from broker {leader}, which leads the partition and has \
         every acknowledged record. This broker is not in the ISR."
    );
    let next = format!("Keep broker {leader} running until this replica is in sync again.");
    plan.findings.push(Finding::new(FindingCode::OtherReplicas, Severity::Warning, text).next(next));
}

/// Adds the moves of a plan for the same log dirs to a cleanup. A log dir's `arrival` and `departure` are the
/// checkpoint files that it gets as the destination and as the source of a move.
pub(crate) fn add_moves(cleanup: &mut RecoveryPlan, moves: RecoveryPlan) {
    for moved in moves.log_dirs {
        let Some(dir) = cleanup.log_dirs.iter_mut().find(|dir| dir.path == moved.path) else {
            continue;
        };
        let logs = moved.partitions.into_iter().filter(|log| !matches!(log.verdict, Verdict::Skipped { .. }));
        let mut departure = moved.departure;
        for log in logs {
            // Both plans would rewrite `log-start-offset-checkpoint`. So only the cleanup does, and it leaves out the
            // moved partition.
            if let (Some(starts), Some(departure)) = (&mut dir.log_starts, &mut departure) {
                starts.retain(|start| log.topic_partition.as_ref() != Some(&start.topic_partition));
                departure.log_starts = None;
            }
            let found = dir.partitions.binary_search_by(|other| other.dir_name.cmp(&log.dir_name));
            if let Some(planned) = found.ok().and_then(|at| dir.partitions.get_mut(at)) {
                *planned = log;
            }
        }
        dir.arrival = moved.arrival;
        dir.departure = departure;
        dir.removes_marker = moved.removes_marker;
    }
}

impl CleanupFiles {
    /// Reads a partition's keys and returns its compaction. The error is a clause that says why there can be none.
    pub(crate) fn plan_compaction(
        &self,
        storage: &dyn Storage,
        rate_limit: &ReadRateLimiter,
        partition: &PartitionOnDisk<'_>,
        bounds: ReadBounds,
        goal: ReadGoal,
        limits: SegmentLimits,
    ) -> Result<Compaction, String> {
        let dir = partition.log_dir.join(&partition.listing.name);
        if let Some(error) = &partition.listing.listing_error {
            return Err(error.clone());
        }
        for file in &partition.listing.files() {
            match PartitionFile::parse(&file.name) {
                PartitionFile::Swap { .. } => return Err("a .swap file needs a recovery first".to_owned()),
                PartitionFile::Segment { .. } if !is_regular_file(file) => {
                    return Err(format!("{} is not a regular file", file.name));
                }
                _ => {}
            }
        }
        if self.held_space.has_held_segments(&dir) {
            return Err("a link, a snapshot or a process keeps its segments in use".to_owned());
        }
        let options = ReadOptions { pace: rate_limit, ..ReadOptions::unlimited(false) };
        let reader = CompactionReader { storage, dir: &dir, options, is_wanted: &|| !rate_limit.is_stopped() };
        estimate_compaction(&reader, bounds, goal, limits).map_err(|error| error.to_string())
    }
}

/// Adds `compaction` to the plan of a partition, after the deletion of its stale files.
fn add_compaction(plan: &mut PartitionPlan, log: &ListedSubDir, compaction: &Compaction) {
    let files = log.files();
    // The first steps bring back the segments that an interrupted compaction has left in the state dir.
    plan.steps.extend(files.iter().filter_map(|file| guarded_segment(&file.name)).map(finishing_step));
    plan.steps.extend(compaction.rewrites.iter().map(SegmentRewrite::step));
    plan.stamps = stamps_of(&files);
    plan.config = RecoveryConfig {
        index_interval_bytes: compaction.limits.index_interval_bytes,
        segment_index_bytes: compaction.limits.segment_index_bytes,
        compact: true,
        ..plan.config
    };
    // The plan stores the compaction's end offset as this segment's `next_offset`. The apply reads keys up to it.
    if !compaction.rewrites.is_empty()
        && let Some(last) = plan.segments.iter_mut().rfind(|segment| segment.base_offset < compaction.end)
    {
        last.next_offset = Some(compaction.end);
    }
    // A compaction has the risk of `PastRetention`, because it removes only what Kafka would remove too.
    add_deletion(plan, DeletionTotals::lossless(DeletionCost::PastRetention, compaction.freed()));
}
