//! Turns what a `CleanupInspection` has selected for freeing space into a plan, and decides whether it keeps a backup.
//!
//! The backup goes to the *quarantine* dir, and frees nothing if that is on the same volume. The module also refuses to
//! apply a cleanup with `--now`, because a wrong time would make valid records look expired.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::inspection::{CleanupInspection, cleanup_spec};
use super::remedies::plan_moves;
use crate::disk::{VolumeSpace, pool_id_of};
use crate::engine::{CleanupDraft, EngineError, add_moves, make_cleanup, moves_a_log_start};
use crate::host::Host;
use crate::log::{Finding, Severity, UsageKind};
use crate::ops::offline::backups::usable_bytes;
use crate::ops::retention::segment_size::segment_size_findings;
use crate::ops::{Context, DataOrigin, OpError};
use crate::plan::cleanup::{Also, BackupObstacle, BackupVolume, CleanupBackup, CleanupGoal, CleanupRequest, Remedy};
use crate::plan::volumes::{DirProblem, VolumeFacts};
use crate::plan::{Class, Verdict};

/// Returns the refusal of a plan that can neither keep its backup in `quarantine` nor go without it.
fn backup_refusal(obstacle: BackupObstacle, quarantine: &Path, has_moves: bool) -> OpError {
    if obstacle == BackupObstacle::NoRoom {
        let dir = quarantine.display();
        return OpError::refused(format!(
            "this cleanup frees nothing, because its backup would go to {dir} on the same volume"
        ))
        .hint("To keep a backup on another volume, add --quarantine DIR.")
        .hint("To delete without a backup, add --quarantine none. That cannot be undone.");
    }
    let (changes, first_step) = if has_moves { ("moves", "apply the moves") } else { ("compacts", "compact") };
    let message =
        format!("a plan that {changes} a partition keeps no backup, but this one also deletes records or other files");
    OpError::refused(message)
        .hint(format!("To {first_step} first, add --lossless and select no file."))
        .hint("To do both without a backup, add --quarantine none. That cannot be undone.")
}

impl CleanupInspection {
    /// Returns the plan without its moves, and without checking where the backup goes. The result is for display only.
    pub(crate) fn preview(&self) -> Result<CleanupDraft, EngineError> {
        let mut draft = self.files.draft_plan(&self.disk, &self.spec, &self.selection, self.groups.clone())?;
        // While the broker serves the volume, the plan may delete only files that are outside Kafka's partitions.
        if self.is_served {
            for dir in &mut draft.made.plan.log_dirs {
                *dir = dir.outside_part();
            }
        }
        Ok(draft)
    }

    /// Makes the plan. If the backup would go to the volume to be freed, it refuses the plan, unless the plan loses
    /// nothing and the operator did not choose the quarantine. Such a plan, and one with a move or a compaction, gets
    /// no backup. The latter is refused if it also deletes data that Kafka would have kept.
    pub(crate) fn plan(&mut self, context: &Context, host: &Host) -> Result<CleanupDraft, OpError> {
        let mut draft = self.preview()?;
        let moves = plan_moves(context, host, self.selection.marked())?;
        if let Some(dir) = &self.spec.quarantine {
            let backup = CleanupBackup {
                needs_waiver: context.settings.quarantine.is_some() || self.needs_backup(&draft),
                deletes_kept_data: draft.made.plan.deletes_kept_data(),
                has_no_undo: self.selection.marked().any(Remedy::has_no_undo),
                has_room: self.quarantine_on_same_volume(&draft).is_none(),
            };
            let is_kept = backup.is_kept().map_err(|obstacle| backup_refusal(obstacle, dir, moves.is_some()))?;
            if !is_kept {
                self.spec.quarantine = None;
                drop(draft);
                draft = self.preview()?;
            }
        }
        if let Some(moves) = moves {
            for log in moves.partitions() {
                if let Verdict::Refused { cause } = &log.verdict {
                    return Err(OpError::refused(format!("cannot move {}: {cause}", log.dir_name)));
                }
            }
            add_moves(&mut draft.made.plan, moves);
            // A move does not free the files that something else still holds, such as a process that has them open.
            self.files.held_space.discount_moves(&mut draft.made.plan);
        }
        self.add_segment_sizes(&mut draft);
        Ok(draft)
    }

    /// Adds the `segment.bytes` that fits to one partition of each topic that needs it, for the report after the job.
    fn add_segment_sizes(&self, draft: &mut CleanupDraft) {
        let mut sizes = segment_size_findings(&self.logs, &self.spec.on);
        for log in draft.made.plan.log_dirs.iter_mut().flat_map(|dir| &mut dir.partitions) {
            let finding = log.topic_partition.as_ref().and_then(|partition| sizes.remove(partition.topic.as_str()));
            log.findings.extend(finding.map(|finding| Finding { severity: Severity::Routine, ..finding }));
        }
    }

    /// Checks whether the operator must give up the backup explicitly: the plan deletes segments that are not in tiered
    /// storage, other data that Kafka would have kept, or a whole replica.
    fn needs_backup(&self, draft: &CleanupDraft) -> bool {
        moves_a_log_start(&draft.chosen)
            || draft.made.plan.deletes_kept_data()
            || self.selection.also_kinds().contains(&Also::Replicas)
    }

    /// Returns the quarantine dir if it is on a volume that `draft` frees. If the operator selects from a list of
    /// remedies, every requested log dir counts, even one in which nothing is selected yet.
    pub(super) fn quarantine_on_same_volume(&self, draft: &CleanupDraft) -> Option<&Path> {
        let dir = self.spec.quarantine.as_deref()?;
        let has_steps = |log_dir: &&PathBuf| {
            let mut planned = draft.made.plan.log_dirs.iter().filter(|dir| dir.path == **log_dir);
            planned.any(|dir| dir.partitions.iter().any(|log| !log.steps.is_empty()))
        };
        let is_for_amount = self.spec.goal.has_list();
        let dirs_to_free = self.spec.on.iter().filter(|dir| is_for_amount || has_steps(dir));
        volume_of_quarantine(dir, &self.spec.on).shares_volume_with(dirs_to_free).then_some(dir)
    }
}

/// Returns the free space of the quarantine's volume, and the `log_dirs` on it. The quarantine need not exist yet.
fn volume_of_quarantine(quarantine: &Path, log_dirs: &[PathBuf]) -> BackupVolume {
    let Some(existing) = quarantine.ancestors().find(|path| path.exists()) else {
        return BackupVolume::default();
    };
    BackupVolume {
        free: VolumeSpace::of(existing).map_or(0, |space| space.free),
        log_dirs: log_dirs.iter().filter(|dir| pool_id_of(dir) == pool_id_of(existing)).cloned().collect(),
    }
}

/// Returns the space that a backup may use, and the log dirs that share its volume.
pub(crate) fn backup_volume(context: &Context, host: &Host) -> BackupVolume {
    let Ok(Some(dir)) = context.quarantine_dir(&host.log_dirs) else {
        return BackupVolume::default();
    };
    let volume = volume_of_quarantine(&dir, &host.log_dirs);
    BackupVolume { free: usable_bytes(context, &dir, volume.free), ..volume }
}

/// Refuses to apply a cleanup with `--now`.
pub(crate) fn check_real_clock(context: &Context) -> Result<(), OpError> {
    if !context.is_now_given {
        return Ok(());
    }
    Err(OpError::refused(
        "--now cannot be used with --apply, because a cleanup must use the real time to decide what has expired",
    )
    .hint("Remove --now to apply the cleanup, or remove --apply to preview it for that time."))
}

/// Checks whether `--now` is given and the plan deletes records (above `Class::A`) of a real broker, not of a demo.
/// Such a plan is only a preview, and must not be stored.
pub(crate) fn depends_on_given_time(context: &Context, draft: &CleanupDraft) -> bool {
    context.is_now_given && context.data_origin == DataOrigin::Broker && draft.made.plan.class() > Some(Class::A)
}

/// Returns for each log dir the bytes that `cleanup --leftovers` would free. A dir that cannot be checked is left out.
pub(crate) fn reclaimable_bytes(context: &Context, host: &Host, volumes: &[VolumeFacts]) -> BTreeMap<PathBuf, u64> {
    let reclaimable_in = |facts: &VolumeFacts| {
        let is_missing = |problem: &DirProblem| matches!(problem, DirProblem::Missing { .. });
        if facts.problems.iter().any(is_missing) || host.lacks_kafka_files(&facts.dir) {
            return None;
        }
        let is_stale = |kind: UsageKind| kind.is_leftover() || kind == UsageKind::IndexCache;
        if facts.usage.by_kind().sum(is_stale).files == 0 {
            return Some(0);
        }
        let request = CleanupRequest::new(CleanupGoal::Leftovers);
        let mut spec = cleanup_spec(context, host, &request).ok()?;
        spec.on = vec![facts.dir.clone()];
        spec.log_dirs = vec![facts.dir.clone()];
        let draft = make_cleanup(host.disk(), &spec).ok()?;
        let on_other_volumes = facts.usage.logs.iter().filter(|log| log.elsewhere);
        let on_other_volumes: BTreeSet<&String> = on_other_volumes.map(|log| &log.name).collect();
        let chosen = draft.chosen.stale.iter().filter_map(|at| draft.leftovers.get(*at));
        let here = chosen.filter(|log| !on_other_volumes.contains(&log.dir_name));
        Some(here.map(|log| log.allocated).sum())
    };
    let with_dir = |facts: &VolumeFacts| Some((facts.dir.clone(), reclaimable_in(facts)?));
    volumes.iter().filter_map(with_dir).collect()
}
