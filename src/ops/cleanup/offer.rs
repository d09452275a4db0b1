//! Collects what both front ends show about a cleanup: the ranked candidates, the warnings and the alternatives.

use std::path::Path;

use super::CleanupInspection;
use super::alternatives::without_data_loss;
use crate::engine::{CleanupDraft, volume_facts};
use crate::host::{Host, Presence};
use crate::log::UsageKind;
use crate::ops::Context;
use crate::ops::deleted::deleted_topics;
use crate::ops::offline::planning_options;
use crate::plan::cleanup::{Also, Alternative, Choices, CleanupGoal, Obstacle, Remedy, StaleProof, move_alternatives};
use crate::plan::preflight::SpaceNeed;
use crate::plan::{Class, Verdict};
use crate::present::account::cleanup_copies_text;
use crate::present::cleanup::compaction::unselected_text;
use crate::present::cleanup::lasting::lasts_sentence;
use crate::present::cleanup::offer::CleanupCandidates;
use crate::present::cleanup::offer::{FreeOffer, KeptLeftover, ranked_lines};
use crate::present::cleanup::summary::obstacle_text;
use crate::present::text;
use crate::terms::{CommandLine, GlobalOptions, TopicPartition};

/// The assumed read rate of Kafka's startup, in bytes per second.
const STARTUP_READ_RATE: u64 = 100 << 20;

impl CleanupInspection {
    /// Returns what can be deleted from the volume of `dir`, what `made` selects, and what the next startup needs.
    pub(crate) fn offer(&self, context: &Context, host: &Host, made: &CleanupDraft, dir: &Path) -> FreeOffer {
        let spec = &self.spec;
        let target = match spec.wish {
            CleanupGoal::Free(target) => Some(target),
            _ => None,
        };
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
        if host.presence != Presence::Down && !spec.beside_broker {
            notes.push(running_broker_text(dir, target, &planning_options(context)));
        }
        let space = volume_facts(&[dir.to_owned()]);
        let needed = self.needs.iter().map(SpaceNeed::needed);
        FreeOffer {
            dir: dir.to_owned(),
            target: target.unwrap_or(0),
            space: space.into_iter().find_map(|facts| facts.space),
            costless: Vec::new(),
            lines: ranked_lines(&self.list(), &made.chosen, |partition| self.other_replicas(partition)),
            ways: Vec::new(),
            kept: kept(made, spec.wish),
            boot_free: needed.max().unwrap_or(made.boot.free),
            boot_reads: made.boot.reads,
            boot_rate: STARTUP_READ_RATE,
            copies_here: self.quarantine_on_same_volume(made).is_some(),
            notes,
            at: context.now,
        }
    }

    /// Adds the ways to free the requested amount that are not in the list. This can be slow: it inspects all processes.
    pub(crate) fn add_alternatives(&self, context: &Context, host: &Host, offer: &mut FreeOffer) {
        if let CleanupGoal::Free(1..) = self.spec.wish {
            offer.costless = without_data_loss(context, host, &offer.dir);
        }
    }

    /// Returns shorter retentions and the best moves as commands of their own, which only JSON lists.
    pub(crate) fn single_commands(&self, made: &CleanupDraft, target: u64) -> Vec<Alternative> {
        let class = |partition: &TopicPartition| {
            let evidence = (self.spec.replicas)(partition)?;
            Some(evidence.others_text().map_or(Class::C, |_| Class::B))
        };
        let mut ways = if target > 0 { self.shorter_retention(target) } else { Vec::new() };
        ways.extend(move_alternatives(&made.partitions, &self.others.rooms, target, class));
        ways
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
        let compactions = part.others.ways.iter().filter(|way| way.is_compaction());
        let is_selected = |way: &&Remedy| self.selection.marked().any(|marked| marked.name() == way.name());
        let unselected: Vec<&Remedy> = compactions.filter(|way| !is_selected(way)).collect();
        let is_allowed = choices.also.contains(&Also::Compaction);
        let why = match self.list().obstacle(logs, &choices, &self.selection) {
            _ if let Some(text) = unselected_text(&unselected, is_allowed) => text,
            Some((Obstacle::Unproved, ..)) if self.held_space().is_some() => {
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
            freed => format!(
                "Only {} can be freed, {} less than requested: {why}",
                text::bytes(freed),
                text::bytes(plan.missing)
            ),
        })
    }

    fn other_replicas(&self, partition: &TopicPartition) -> Option<String> {
        let evidence = (self.spec.replicas)(partition)?;
        Some(evidence.elsewhere(self.spec.now))
    }
}

fn running_broker_text(dir: &Path, target: Option<u64>, options: &GlobalOptions) -> String {
    let stop = "The broker is running. Stop it to apply this plan.";
    match target {
        None => stop.to_owned(),
        Some(target) => format!(
            "{stop} For a log dir that the broker took offline, run: {}",
            CommandLine::cleanup().free(target).on(dir).while_running().with(options)
        ),
    }
}

/// Returns the stale files that are not deleted, each with the reason.
fn kept(made: &CleanupDraft, goal: CleanupGoal) -> Vec<KeptLeftover> {
    let requested = made.leftovers.iter().filter(|leftover| match goal {
        CleanupGoal::Leftovers | CleanupGoal::Free(_) => true,
        CleanupGoal::Strays => leftover.kind == UsageKind::StrayDirs,
        CleanupGoal::PastRetention => false,
    });
    let kept = requested.filter_map(|leftover| {
        let why = match (&leftover.proof, leftover.kind) {
            (StaleProof::Missing(why), _) => why.clone(),
            (StaleProof::Proved, UsageKind::StrayDirs) if goal != CleanupGoal::Strays => {
                format!("Confirmed stray partitions need a separate plan: {}", CommandLine::cleanup().strays())
            }
            _ => return None,
        };
        Some(KeptLeftover { dir_name: leftover.dir_name.clone(), allocated: leftover.allocated, why })
    });
    kept.collect()
}
