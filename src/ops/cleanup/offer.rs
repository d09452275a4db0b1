//! Collects what the command line and the dashboard show about a cleanup, which frees space on a volume.
//!
//! That *offer* has the ranked *candidates*, which are the things that can be deleted or moved, the warnings, and the
//! *remedies* that only the operator can apply, such as growing the file system. A request for a number of bytes has
//! one *part* for each volume, whose *budget* forecasts when that volume is full again. Other requests have no parts.
//! The *draft* is the plan that was made from the selected candidates.

use std::path::Path;

use super::CleanupInspection;
use crate::disk::DeletedSegment;
use crate::engine::{CleanupDraft, volume_facts};
use crate::host::{Host, HostBrokerState};
use crate::log::{Finding, FindingCode, Severity, UsageKind};
use crate::ops::Context;
use crate::ops::deleted::deleted_topics;
use crate::ops::offline::planning_options;
use crate::ops::volumes::usage::{self, growable_bytes};
use crate::plan::cleanup::{
    Also, Choices, CleanupGoal, PartitionBytes, Remedy, SelectionObstacle, StaleProof, single_moves,
};
use crate::plan::preflight::SpaceNeed;
use crate::plan::volumes::{OpenDeletedFiles, VolumeReport, VolumeRow};
use crate::plan::{Class, Verdict};
use crate::present::account::cleanup_copies_text;
use crate::present::cleanup::lasts_sentence;
use crate::present::cleanup::offer::{CleanupCandidates, FreeOffer, KeptLeftover, ranked_deletions};
use crate::present::cleanup::summary::{obstacle_text, unselected_compactions_text};
use crate::present::text::bytes;
use crate::terms::{CommandLine, TopicPartition, shell};

/// Deleted files that a process keeps open are reported from this size on.
const MIN_HELD_BYTES: u64 = 1 << 20;

/// ext4 reserves about this part of itself, up to `MAX_OWN_RESERVE` bytes, whatever `tune2fs` says.
const OWN_RESERVE_DIVISOR: u64 = 40;
const MAX_OWN_RESERVE: u64 = 16 << 20;

impl CleanupInspection {
    /// Returns what can be deleted from the volume of `dir`, what `draft` selects, and what the next startup needs.
    pub(crate) fn offer(&self, context: &Context, host: &Host, draft: &CleanupDraft, dir: &Path) -> FreeOffer {
        let spec = &self.spec;
        let target = spec.goal.amount();
        let mut warnings = self.warnings.clone();
        if !draft.leftovers.is_empty() {
            warnings.extend(deleted_topics(context, host, host.topics().image.as_deref()).map(|topics| topics.text()));
        }
        warnings.extend(draft.groups.gaps_text());
        let volumes = self
            .parts
            .iter()
            .map(|part| &part.remedies.budget)
            .zip(self.gains_by_volume(&self.selection, &self.choices));
        let soonest_full = volumes
            .filter(|(budget, _)| budget.goal_bytes() > 0)
            .min_by_key(|(budget, gain)| budget.seconds_until_full(*gain).unwrap_or(u64::MAX));
        warnings.extend(soonest_full.and_then(|(budget, gain)| lasts_sentence(budget, gain)));
        if host.broker_state != HostBrokerState::Down && !spec.beside_broker {
            let offline = target.map_or_default(|target| {
                let command = CommandLine::cleanup().free(target).on(dir).while_running();
                format!(
                    " For a log dir that the broker took offline, run: {}",
                    command.with(&planning_options(context))
                )
            });
            warnings.push(format!("The broker is running. Stop it to apply this plan.{offline}"));
        }
        let space = volume_facts(&[dir.to_owned()]);
        let needed = self.needs.iter().map(SpaceNeed::needed);
        let other_replicas = |partition: &TopicPartition| Some((spec.replicas)(partition)?.in_sync_text(spec.now));
        FreeOffer {
            dir: dir.to_owned(),
            target_bytes: target.unwrap_or(0),
            space: space.into_iter().find_map(|facts| facts.space),
            lossless_advice: Vec::new(),
            deletions: ranked_deletions(&self.list(), &draft.chosen, other_replicas),
            kept: kept_stale_files(draft, &spec.goal),
            startup_free: needed.max().unwrap_or(draft.startup.free),
            startup_read_bytes: draft.startup.reads,
            is_quarantine_here: self.quarantine_on_same_volume(draft).is_some(),
            warnings,
            at: context.now,
        }
    }

    /// Adds the remedies that only the operator can apply. This can be slow, because it inspects all processes.
    pub(crate) fn add_manual_remedies(&self, context: &Context, host: &Host, offer: &mut FreeOffer) {
        if let CleanupGoal::Free(1..) = self.spec.goal {
            offer.lossless_advice = manual_remedies(context, host, &offer.dir);
        }
    }

    /// Returns shorter retentions and the best moves as commands of their own, which only JSON lists.
    pub(crate) fn standalone_remedies(&self, target: u64) -> Vec<Remedy> {
        let has_known_replicas = |partition: &TopicPartition| (self.spec.replicas)(partition).is_some();
        let mut remedies = if target > 0 { self.shorter_retentions(target) } else { Vec::new() };
        let sizes = self.files.partitions_in(&self.spec.on).map(|log| PartitionBytes {
            log_dir: log.log_dir.to_owned(),
            partition: log.partition.clone(),
            allocated: log.allocated_bytes,
        });
        remedies.extend(single_moves(
            &sizes.collect::<Vec<_>>(),
            &self.first_volume.destinations,
            target,
            has_known_replicas,
        ));
        remedies
    }

    /// Returns the risk class of one of the [`Self::standalone_remedies`]: B if another broker has a copy of its partition,
    /// and otherwise C, which stands for data loss.
    pub(crate) fn standalone_class(&self, remedy: &Remedy) -> Class {
        let evidence = remedy.removed_partition().and_then(|(_, partition)| (self.spec.replicas)(partition));
        let has_copy = evidence.is_some_and(|evidence| evidence.others_text().is_some());
        if has_copy { Class::B } else { Class::C }
    }

    /// Returns the need of each volume, with the bytes that it still lacks once `draft` is applied.
    pub(crate) fn missing_after<'a>(&'a self, draft: &'a CleanupDraft) -> impl Iterator<Item = (&'a SpaceNeed, u64)> {
        let gains = self.gains_by_volume(&self.selection, &self.choices);
        self.needs.iter().map(move |need| {
            let dirs = draft.made.plan.log_dirs.iter();
            let dirs = dirs.filter(|dir| need.dirs.contains(&dir.path));
            let freed = dirs.flat_map(|dir| &dir.partitions).map(|log| match &log.verdict {
                Verdict::Delete(deletion) => deletion.freed,
                _ => 0,
            });
            // A part's gain includes moves and removed replicas. A request without parts frees only what it deletes.
            let mut parts = self.parts.iter().zip(&gains);
            let part = parts.find(|(part, _)| part.log_dirs.iter().all(|dir| need.dirs.contains(dir)));
            let gain = part.map_or_else(|| freed.sum(), |(_, gain)| *gain);
            (need, need.missing_after(gain))
        })
    }

    /// Returns everything that can be deleted, so that the dashboard can select another amount without reading again.
    pub(crate) fn candidates(&self, host: &Host, draft: &CleanupDraft, dir: &Path) -> CleanupCandidates {
        let holders = host.holders_lookup();
        let elsewhere = draft.logs.iter().map(|log| {
            let text = cleanup_copies_text(holders(&log.topic_partition).is_sole_replica());
            (log.topic_partition.clone(), text.to_owned())
        });
        CleanupCandidates {
            dir: dir.to_owned(),
            other_replicas: elsewhere.collect(),
            leftovers: draft.leftovers.clone(),
            logs: draft.logs.clone(),
            uploaded: self.uploaded.clone(),
            groups: draft.groups.clone(),
            quarantine: self.spec.quarantine.clone(),
            others: self.first_volume.clone(),
            missing_bytes: self.needs.iter().map(SpaceNeed::missing).sum(),
            blocking_bytes: self.needs.iter().map(SpaceNeed::must_free).sum(),
        }
    }

    /// Says how much can be freed and why no more, if that is less than was requested. `Unproved` segments are not
    /// proved safe to delete, and `is_served` means that the running broker still uses the volume.
    pub(crate) fn shortfall_text(&self) -> Option<String> {
        let mut parts = self.parts.iter().zip(self.gains_by_volume(&self.selection, &self.choices));
        let (part, _) = parts.find(|(part, gain)| *gain < part.goal.bytes)?;
        let logs = self.logs.iter().chain(&self.unlisted_logs).filter(|log| part.log_dirs.contains(&log.facts.log_dir));
        let choices = Choices { topic: part.goal.topic.clone(), ..self.choices.clone() };
        let compactions = part.remedies.remedies.iter().filter(|remedy| remedy.is_compaction());
        let is_selected =
            |remedy: &&Remedy| self.selection.marked().any(|marked| marked.row_name() == remedy.row_name());
        let unselected: Vec<&Remedy> = compactions.filter(|remedy| !is_selected(remedy)).collect();
        let may_compact = choices.also.contains(&Also::Compaction);
        let why = match self.list().obstacle(logs, &choices, &self.selection) {
            _ if let Some(text) = unselected_compactions_text(&unselected, may_compact) => text,
            Some((SelectionObstacle::Unproved, ..)) if self.held_space_warning().is_some() => {
                "a link, a snapshot or a process keeps the segments in use.".to_owned()
            }
            Some((obstacle, topic, bytes)) => obstacle_text(obstacle, topic, bytes),
            None if self.is_served => "the running broker uses Kafka's files.".to_owned(),
            None if !choices.topics.is_empty() => {
                "the other records belong to the topics of --except-topic.".to_owned()
            }
            None => {
                let owner = choices.topic.map_or_else(|| "Kafka".to_owned(), |topic| format!("topic {topic}"));
                format!("{owner} has no more records on the volume of {}.", part.goal.dir.display())
            }
        };
        let plan = &self.selection.plan;
        Some(match plan.freed {
            0 if !unselected.is_empty() && !may_compact => format!("Nothing is selected: {why}"),
            0 => format!("Nothing can be freed: {why}"),
            freed => format!("Only {} can be freed, {} less than requested: {why}", bytes(freed), bytes(plan.missing)),
        })
    }
}

/// Returns the stale files that are not deleted, each with the reason.
fn kept_stale_files(draft: &CleanupDraft, goal: &CleanupGoal) -> Vec<KeptLeftover> {
    let requested = draft.leftovers.iter().filter(|leftover| match goal {
        CleanupGoal::Leftovers | CleanupGoal::Free(_) | CleanupGoal::Marked(_) => true,
        CleanupGoal::Strays => leftover.kind == UsageKind::StrayDirs,
        CleanupGoal::PastRetention(_) | CleanupGoal::Shorten { .. } => false,
    });
    let kept = requested.filter_map(|leftover| {
        let why = match (&leftover.proof, leftover.kind) {
            (StaleProof::Missing(why), _) => why.clone(),
            (StaleProof::Proved, UsageKind::StrayDirs) if *goal != CleanupGoal::Strays => {
                format!("Confirmed stray partitions need a separate plan: {}", CommandLine::cleanup().strays())
            }
            _ => return None,
        };
        Some(KeptLeftover { dir_name: leftover.dir_name.clone(), allocated_bytes: leftover.allocated, why })
    });
    kept.collect()
}

/// Returns the ways to gain space on the volume of `dir` without deleting Kafka's data, as commands for the operator.
pub(super) fn manual_remedies(context: &Context, host: &Host, dir: &Path) -> Vec<Finding> {
    // No logged failures and no earlier samples (`&[]`) are needed here. A volume counts as full at 100%.
    let report = VolumeReport::of(usage::volumes_with_problems(host, &[]), &[], context.now, 100);
    let is_dir = |row: &&VolumeRow| dir.canonicalize().ok() == row.facts.dir.canonicalize().ok();
    let rows = report.rows.iter().filter(is_dir);
    rows.flat_map(file_system_advice).collect()
}

/// Returns the ways to gain space that `row` shows: root's reserve, a larger device or tmpfs, and open deleted files.
fn file_system_advice(row: &VolumeRow) -> Vec<Finding> {
    let advice = |text: String, next: String| Finding::new(FindingCode::Volume, Severity::Routine, text).next(next);
    let facts = &row.facts;
    let source = shell::quote_display(facts.source.as_deref().unwrap_or_default());
    let fs_type = facts.fs_type.as_deref().unwrap_or_default();
    let mount = shell::quote(facts.mount_point.clone().unwrap_or_default());
    let mut found = Vec::new();
    if let Some(space) = facts.space
        && fs_type.starts_with("ext")
        && space.reserved() > (space.total / OWN_RESERVE_DIVISOR).min(MAX_OWN_RESERVE)
    {
        let text =
            format!("{} is reserved for root and can be released without deleting anything", bytes(space.reserved()));
        found.push(advice(text, format!("tune2fs -m 0 {source}")));
    }
    if let Some(growable) = growable_bytes(row) {
        let command = match fs_type {
            "xfs" => format!("xfs_growfs {mount}"),
            "btrfs" => format!("btrfs filesystem resize max {mount}"),
            _ => format!("resize2fs {source}"),
        };
        found.push(advice(format!("the device is {} larger than its file system", bytes(growable)), command));
    }
    if fs_type == "tmpfs" {
        let text = "a tmpfs can be enlarged while it is mounted".to_owned();
        found.push(advice(text, format!("mount -o remount,size=SIZE {mount}")));
    }
    for held in facts.held.iter().filter(|held| held.allocated >= MIN_HELD_BYTES) {
        let open_segments = DeletedSegment::find_unlinked(held.pid, std::slice::from_ref(&facts.dir));
        let next = if held.has_segment() || open_segments.iter().any(DeletedSegment::is_served) {
            OpenDeletedFiles::save_first_advice()
        } else if held.has_renamed_segment() {
            "Kafka closes the segments that it has deleted after file.delete.delay.ms; restart it only if they stay"
                .to_owned()
        } else {
            "make that process close its files, or restart it".to_owned()
        };
        let size = bytes(held.allocated);
        let text = format!("{size} of deleted files is still held open by process {} ({})", held.pid, held.command);
        found.push(advice(text, next));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::volume_facts;
    use crate::plan::volumes::SpaceFacts;
    use crate::terms::Timestamp;

    #[test]
    fn reserved_blocks_and_a_larger_device_get_the_command_of_their_file_system() {
        let home = tempfile::tempdir().unwrap();
        let advice = |fs: &str, reserved: u64, device: u64| -> Vec<String> {
            let mut facts = volume_facts(&[home.path().to_owned()]).remove(0);
            facts.mount_point = Some(home.path().to_owned());
            facts.source = Some("/dev/sdb".to_owned());
            facts.fs_type = Some(fs.to_owned());
            facts.device_bytes = Some(device << 30);
            facts.held.clear();
            facts.space = Some(SpaceFacts {
                total: 100 << 30,
                free: 0,
                free_root: reserved << 20,
                inodes: None,
                free_inodes: None,
            });
            let report = VolumeReport::of(vec![facts], &[], Timestamp(0), 100);
            let found = file_system_advice(&report.rows[0]).into_iter();
            found.map(|of| format!("{}: {}", of.text, of.next)).collect()
        };
        let larger = "the device is 50.0 GiB larger than its file system";
        assert_eq!(
            advice("ext4", 5120, 150),
            [
                "5.00 GiB is reserved for root and can be released without deleting anything: \
                 tune2fs -m 0 /dev/sdb"
                    .to_owned(),
                format!("{larger}: resize2fs /dev/sdb")
            ]
        );
        assert_eq!(advice("xfs", 5120, 150), [format!("{larger}: xfs_growfs {}", home.path().display())]);
        // The file system's own metadata explains a small difference.
        assert!(advice("ext4", 0, 102).is_empty());
        // These 16 MiB stay reserved after `mkfs.ext4 -m0`.
        assert!(advice("ext4", 16, 100).is_empty());
    }
}
