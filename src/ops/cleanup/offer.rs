//! Collects what the command line and the dashboard show about a cleanup, which frees space on a volume.
//!
//! That *offer* has the ranked *candidates*, which are the things that can be deleted or moved, the warnings, and the
//! *remedies* that only the operator can apply, such as growing the file system. A parameter `made` is the draft plan.

use std::path::Path;

use super::CleanupInspection;
use crate::disk::DeletedSegment;
use crate::engine::{CleanupDraft, volume_facts};
use crate::host::{Host, HostBrokerState};
use crate::log::{Finding, FindingCode, Severity, UsageKind};
use crate::ops::Context;
use crate::ops::deleted::deleted_topics;
use crate::ops::offline::planning_options;
use crate::ops::volumes::usage::{self, growable};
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

/// ext4 keeps about this part of itself, up to 16 MiB, whatever `tune2fs` says.
const OWN_RESERVE_DIVISOR: u64 = 40;
const MAX_OWN_RESERVE: u64 = 16 << 20;

impl CleanupInspection {
    /// Returns what can be deleted from the volume of `dir`, what `made` selects, and what the next startup needs.
    pub(crate) fn offer(&self, context: &Context, host: &Host, made: &CleanupDraft, dir: &Path) -> FreeOffer {
        let spec = &self.spec;
        let target = spec.goal.amount();
        let mut notes = self.warnings.clone();
        if !made.leftovers.is_empty() {
            notes.extend(deleted_topics(context, host, host.topics().image.as_deref()).map(|topics| topics.text()));
        }
        notes.extend(made.groups.gaps());
        let volumes = self.parts.iter().map(|part| &part.others.budget).zip(self.gains(&self.selection, &self.choices));
        let first_full = volumes
            .filter(|(budget, _)| budget.wanted() > 0)
            .min_by_key(|(budget, gain)| budget.lasts(*gain).unwrap_or(u64::MAX));
        notes.extend(first_full.and_then(|(budget, gain)| lasts_sentence(budget, gain)));
        if host.broker_state != HostBrokerState::Down && !spec.beside_broker {
            let offline = target.map_or_default(|target| {
                let command = CommandLine::cleanup().free(target).on(dir).while_running();
                format!(
                    " For a log dir that the broker took offline, run: {}",
                    command.with(&planning_options(context))
                )
            });
            notes.push(format!("The broker is running. Stop it to apply this plan.{offline}"));
        }
        let space = volume_facts(&[dir.to_owned()]);
        let needed = self.needs.iter().map(SpaceNeed::needed);
        let other_replicas = |partition: &TopicPartition| Some((spec.replicas)(partition)?.elsewhere(spec.now));
        FreeOffer {
            dir: dir.to_owned(),
            target: target.unwrap_or(0),
            space: space.into_iter().find_map(|facts| facts.space),
            costless: Vec::new(),
            deletions: ranked_deletions(&self.list(), &made.chosen, other_replicas),
            kept: kept(made, &spec.goal),
            startup_free: needed.max().unwrap_or(made.startup.free),
            startup_reads: made.startup.reads,
            copies_here: self.quarantine_on_same_volume(made).is_some(),
            notes,
            at: context.now,
        }
    }

    /// Adds the remedies for the requested amount that are not in the list. This can be slow: it inspects all processes.
    pub(crate) fn add_manual_remedies(&self, context: &Context, host: &Host, offer: &mut FreeOffer) {
        if let CleanupGoal::Free(1..) = self.spec.goal {
            offer.costless = without_data_loss(context, host, &offer.dir);
        }
    }

    /// Returns shorter retentions and the best moves as commands of their own, which only JSON lists.
    pub(crate) fn single_commands(&self, target: u64) -> Vec<Remedy> {
        let is_known = |partition: &TopicPartition| (self.spec.replicas)(partition).is_some();
        let mut remedies = if target > 0 { self.shorter_retentions(target) } else { Vec::new() };
        let sizes = self.files.partitions(&self.spec.on).map(|log| PartitionBytes {
            log_dir: log.log_dir.to_owned(),
            partition: log.partition.clone(),
            allocated: log.allocated,
        });
        remedies.extend(single_moves(&sizes.collect::<Vec<_>>(), &self.others.rooms, target, is_known));
        remedies
    }

    /// Returns the risk class of one of the [`Self::single_commands`]: B if another broker has a copy of its partition,
    /// and otherwise C, which stands for data loss.
    pub(crate) fn command_class(&self, remedy: &Remedy) -> Class {
        let evidence = remedy.partition().and_then(|(_, partition)| (self.spec.replicas)(partition));
        let has_copy = evidence.is_some_and(|evidence| evidence.others_text().is_some());
        if has_copy { Class::B } else { Class::C }
    }

    /// Returns the need of each volume, with the bytes that it still lacks once `made` is applied.
    pub(crate) fn missing_after<'a>(&'a self, made: &'a CleanupDraft) -> impl Iterator<Item = (&'a SpaceNeed, u64)> {
        let gains = self.gains(&self.selection, &self.choices);
        self.needs.iter().map(move |need| {
            let dirs = made.made.plan.log_dirs.iter();
            let dirs = dirs.filter(|dir| need.dirs.contains(&dir.path));
            let freed = dirs.flat_map(|dir| &dir.partitions).map(|log| match &log.verdict {
                Verdict::Delete(deletion) => deletion.freed,
                _ => 0,
            });
            // Only a request for an amount can select a move or a replica.
            let mut parts = self.parts.iter().zip(&gains);
            let part = parts.find(|(part, _)| part.log_dirs.iter().all(|dir| need.dirs.contains(dir)));
            let gain = part.map_or_else(|| freed.sum(), |(_, gain)| *gain);
            (need, need.missing_after(gain))
        })
    }

    /// Returns everything that can be deleted, so that the dashboard can select another amount without reading again.
    pub(crate) fn candidates(&self, host: &Host, made: &CleanupDraft, dir: &Path) -> CleanupCandidates {
        let holders = host.holders();
        let elsewhere = made.logs.iter().map(|log| {
            let text = cleanup_copies_text(holders(&log.topic_partition).is_sole_replica());
            (log.topic_partition.clone(), text.to_owned())
        });
        CleanupCandidates {
            dir: dir.to_owned(),
            elsewhere: elsewhere.collect(),
            leftovers: made.leftovers.clone(),
            logs: made.logs.clone(),
            uploaded: self.uploaded.clone(),
            groups: made.groups.clone(),
            quarantine: self.spec.quarantine.clone(),
            others: self.others.clone(),
            missing: self.needs.iter().map(SpaceNeed::missing).sum(),
            blocking: self.needs.iter().map(SpaceNeed::blocking).sum(),
        }
    }

    /// Says how much can be freed and why no more, if that is less than was requested.
    pub(crate) fn shortfall_text(&self) -> Option<String> {
        let mut parts = self.parts.iter().zip(self.gains(&self.selection, &self.choices));
        let (part, _) = parts.find(|(part, gain)| *gain < part.goal.bytes)?;
        let logs = self.logs.iter().chain(&self.unlisted).filter(|log| part.log_dirs.contains(&log.facts.log_dir));
        let choices = Choices { topic: part.goal.topic.clone(), ..self.choices.clone() };
        let compactions = part.others.remedies.iter().filter(|remedy| remedy.is_compaction());
        let is_selected = |remedy: &&Remedy| self.selection.marked().any(|marked| marked.name() == remedy.name());
        let unselected: Vec<&Remedy> = compactions.filter(|remedy| !is_selected(remedy)).collect();
        let is_allowed = choices.also.contains(&Also::Compaction);
        let why = match self.list().obstacle(logs, &choices, &self.selection) {
            _ if let Some(text) = unselected_compactions_text(&unselected, is_allowed) => text,
            Some((SelectionObstacle::Unproved, ..)) if self.held_space().is_some() => {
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
            0 if !unselected.is_empty() && !is_allowed => format!("Nothing is selected: {why}"),
            0 => format!("Nothing can be freed: {why}"),
            freed => format!("Only {} can be freed, {} less than requested: {why}", bytes(freed), bytes(plan.missing)),
        })
    }
}

/// Returns the stale files that are not deleted, each with the reason.
fn kept(made: &CleanupDraft, goal: &CleanupGoal) -> Vec<KeptLeftover> {
    let requested = made.leftovers.iter().filter(|leftover| match goal {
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
        Some(KeptLeftover { dir_name: leftover.dir_name.clone(), allocated: leftover.allocated, why })
    });
    kept.collect()
}

/// Returns the remedies that gain space on the volume of `dir` without deleting Kafka's data. Each has a command for the
/// operator to run.
pub(super) fn without_data_loss(context: &Context, host: &Host, dir: &Path) -> Vec<Finding> {
    let report = VolumeReport::of(usage::with_failures(host, &[]), &[], context.now, 100);
    let is_dir = |row: &&VolumeRow| dir.canonicalize().ok() == row.facts.dir.canonicalize().ok();
    let rows = report.rows.iter().filter(is_dir);
    rows.flat_map(file_system_advice).collect()
}

/// Returns the ways to gain space that `row` shows: root's reserve, a larger device or tmpfs, and open deleted files.
fn file_system_advice(row: &VolumeRow) -> Vec<Finding> {
    let advice = |text: String, next: String| Finding::new(FindingCode::Volume, Severity::Routine, text).next(next);
    let facts = &row.facts;
    let source = shell::quote_display(facts.source.as_deref().unwrap_or_default());
    let fs = facts.fs_type.as_deref().unwrap_or_default();
    let mount = shell::quote(facts.mount_point.clone().unwrap_or_default());
    let mut found = Vec::new();
    if let Some(space) = facts.space
        && fs.starts_with("ext")
        && space.reserved() > (space.total / OWN_RESERVE_DIVISOR).min(MAX_OWN_RESERVE)
    {
        let text =
            format!("{} is reserved for root and can be released without deleting anything", bytes(space.reserved()));
        found.push(advice(text, format!("tune2fs -m 0 {source}")));
    }
    if let Some(growable) = growable(row) {
        let command = match fs {
            "xfs" => format!("xfs_growfs {mount}"),
            "btrfs" => format!("btrfs filesystem resize max {mount}"),
            _ => format!("resize2fs {source}"),
        };
        found.push(advice(format!("the device is {} larger than its file system", bytes(growable)), command));
    }
    if fs == "tmpfs" {
        let text = "a tmpfs can be enlarged while it is mounted".to_owned();
        found.push(advice(text, format!("mount -o remount,size=SIZE {mount}")));
    }
    for held in facts.held.iter().filter(|held| held.allocated >= MIN_HELD_BYTES) {
        let open = DeletedSegment::open_in(held.pid, std::slice::from_ref(&facts.dir));
        let next = if held.has_segment() || open.iter().any(DeletedSegment::is_served) {
            OpenDeletedFiles::save_first()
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
