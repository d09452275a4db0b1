//! Looks past the steps of a route: what a stopped broker needs once it runs, and where the volumes end up.
//!
//! A *route* is the list of steps back to a broker that serves, and its *rescue* makes the volumes last 12 hours. This
//! file applies the steps chosen so far to a simulation of the volumes, and lets the parent's `Planner` add what is
//! still missing. A *flood* is a topic that is filling a volume, and a *limit* is a lower retention setting.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use super::{Planner, ReliefSteps, Volume, is_at_risk, is_in_danger};
use crate::plan::budget::{MIN_ROOT_RESERVE, VolumeBudget};
use crate::plan::cleanup::{Candidates, Choices, Remedy, RemedyAction, VolumeGoal, VolumePart};
use crate::plan::volumes::{Heading, Horizon, RESCUE_SECONDS, VolumeMove};
use crate::route::outline::Hint;
use crate::route::step::{Stage, need};
use crate::route::{ClusterChange, RouteStep, SpaceOptions, Unread, VolumeCleanup, free_space, producers};
use crate::terms::{Offset, Order, TopicPartition};

/// A shorter `segment.ms` is worth a hint if it saves one part in this many of a volume.
const SAVING_DIVISOR: u64 = 100;
const MAX_SAVINGS: usize = 2;

/// Plans the rescue of a stopped broker's volumes for the time after `steps`, and passes the planner to `result`.
fn rescue_after<T>(
    space: SpaceOptions<'_>,
    steps: &[RouteStep],
    result: impl FnOnce(Planner<'_>) -> T,
) -> Stage<Option<T>> {
    if !space.budgets.iter().any(is_in_danger) {
        return ControlFlow::Continue(None);
    }
    need(space.cluster, || Unread::Cluster)?;
    let files = other_files(space, steps)?;
    let mut planner = Planner::after(space, steps, Horizon::Rescue(RESCUE_SECONDS));
    planner.layout.allow_all_moves();
    let mut volumes = planner.volumes.clone();
    for volume in &mut volumes {
        let own = files.iter().find(|(dir, _)| volume.budget.holds(dir));
        volume.files = own.map_or(&[], |(_, files)| files);
    }
    planner.plan(volumes);
    ControlFlow::Continue(Some(result(planner)))
}

/// Returns the bytes to select from `list` so that the volume of `dir` lasts the 12 hours, if the lossless remedies that
/// can follow `steps` are not enough.
pub(in crate::route) fn least_deletion(
    space: SpaceOptions<'_>,
    steps: &[RouteStep],
    dir: &Path,
    list: &Candidates<'_>,
    choices: Choices,
) -> Stage<Option<(u64, Choices)>> {
    let least = rescue_after(space, steps, |planner| {
        planner.least_deletion(*planner.volumes.get(planner.index_of(dir)?)?, list, choices)
    })?;
    ControlFlow::Continue(least.flatten())
}

/// Returns the limits and the quota that the running cluster should get now, if the broker starts after `steps`.
///
/// The leaders then keep less for it to fetch, and they can count what a limit deletes.
pub(in crate::route) fn steps_before_start(space: SpaceOptions<'_>, steps: &[RouteStep]) -> Stage<Vec<RouteStep>> {
    let has_flood = space.budgets.iter().any(|budget| budget.growing_topic().is_some() && is_in_danger(budget));
    let is_done = steps.iter().any(|step| step.remedy().is_some() || step.is_quota());
    if !has_flood || is_done || !need(space.cluster, || Unread::Cluster)?.answers {
        return ControlFlow::Continue(Vec::new());
    }
    let ReliefSteps { harmless, losses, .. } =
        rescue_after(space, steps, |planner| planner.relief)?.unwrap_or_default();
    // Set no limit yet if deleting a file may spare the records, or if the cleanup moves the flood to another volume.
    let moves_growth =
        |step: &RouteStep| matches!(step, RouteStep::Cleanup(all) if all.iter().any(VolumeCleanup::moves_growth));
    if !harmless.is_empty() || steps.iter().any(moves_growth) {
        return ControlFlow::Continue(Vec::new());
    }
    let mut added: Vec<RouteStep> = losses.into_iter().map(RouteStep::Relieve).collect();
    for budget in space.budgets {
        if let Some(quota) = producers::before_start(space, budget, free_space::gain_of(budget, steps))? {
            added.push(quota);
            break;
        }
    }
    ControlFlow::Continue(added)
}

/// Adds the files, the quota, the limits and the moves that a stopped broker needs once it runs.
pub(in crate::route) fn add_steps_after_start(space: SpaceOptions<'_>, steps: &mut Vec<RouteStep>) -> Stage {
    let relief = rescue_after(space, steps, |planner| planner.relief)?.unwrap_or_default();
    if !space.has_quota() && !steps.iter().any(RouteStep::is_quota) {
        let quota_for = |budget| producers::after_start(space, budget, free_space::gain_of(budget, steps));
        let quota = space.budgets.iter().find_map(quota_for);
        steps.extend(quota);
    }
    if !space.choices.pending.is_empty() && !steps.iter().any(|step| matches!(step, RouteStep::SendLimits(_))) {
        steps.push(RouteStep::SendLimits(space.choices.pending.clone()));
    }
    steps.extend(relief.harmless);
    steps.extend(space.budgets.iter().filter(|budget| is_in_danger(budget)).find_map(keep_compacted));
    let limited: BTreeSet<String> = steps.iter().flat_map(RouteStep::limits).map(|limit| limit.topic).collect();
    let is_new = |step: &RouteStep| step.limits().iter().all(|limit| !limited.contains(&limit.topic));
    steps.extend(relief.losses.into_iter().map(RouteStep::Relieve).filter(is_new));
    steps.extend(relief.moves.into_iter().map(RouteStep::Relieve));
    if steps.iter().any(RouteStep::is_quota) {
        steps.push(RouteStep::LiftQuota);
    }
    ControlFlow::Continue(())
}

/// Returns the settings for a compacted topic that would fill the volume again.
fn keep_compacted(budget: &VolumeBudget) -> Option<RouteStep> {
    let pressure = budget.pressure.as_ref().filter(|pressure| !pressure.is_served)?;
    let topic = pressure.fastest()?.cause.topic()?;
    let action = RemedyAction::KeepCompacted { topic: topic.to_owned(), change: pressure.cleaner_change(topic)? };
    Some(RouteStep::Relieve(ClusterChange { dir: budget.dirs.first()?.clone(), remedy: Remedy::new(action, 0) }))
}

/// Returns the files on each volume that are not Kafka's, and that `steps` leave. No topic pays for their space.
fn other_files(space: SpaceOptions<'_>, steps: &[RouteStep]) -> Stage<Vec<(PathBuf, Vec<Remedy>)>> {
    if space.cleanups.is_none() && (space.broker.is_running || space.failed_listing().is_some()) {
        return ControlFlow::Continue(Vec::new());
    }
    let dirs = space.budgets.iter().filter(|budget| is_in_danger(budget)).filter_map(|budget| budget.dirs.first());
    let goals = dirs.map(|dir| VolumeGoal { dir: dir.clone(), bytes: 0, topic: None });
    let cleanups = need(space.cleanups, || Unread::Cleanups(goals.collect()))?;
    let is_left = |remedy: &&Remedy| {
        let deletes_it = |step: &RouteStep| matches!(step, RouteStep::AskAboutFiles(asked) if asked.files == **remedy);
        matches!(remedy.action, RemedyAction::Files { .. }) && !steps.iter().any(deletes_it)
    };
    let of_volume =
        |part: &VolumePart| (part.goal.dir.clone(), part.others.remedies.iter().filter(is_left).cloned().collect());
    ControlFlow::Continue(cleanups.volumes.iter().map(|volume| of_volume(&volume.part)).collect())
}

fn needs_attention(budget: &VolumeBudget) -> bool {
    budget.missing() > 0 || budget.pressure.as_ref().is_some_and(is_at_risk)
}

/// Returns a log dir of each volume, and where that volume is heading after `steps`.
pub(crate) fn headings(space: SpaceOptions<'_>, steps: &[RouteStep]) -> Vec<(PathBuf, Heading)> {
    let changes_volumes =
        |step: &RouteStep| matches!(step, RouteStep::Cleanup(_) | RouteStep::Relieve(_) | RouteStep::SendLimits(_));
    if !space.budgets.iter().any(needs_attention) && !steps.iter().any(changes_volumes) {
        return Vec::new();
    }
    let Planner { layout, volumes, .. } = Planner::after(space, steps, Horizon::Lasting);
    let named = |(volume, heading): (&Volume<'_>, Option<Heading>)| volume.budget.dirs.first().cloned().zip(heading);
    let mut all: Vec<_> = volumes.iter().zip(layout.headings()).filter_map(named).collect();
    all.order_by(|a, b| a.0.cmp(&b.0));
    all
}

/// Returns optional tips for the volumes at risk: to release the blocks reserved for root, or to lower `segment.ms`.
pub(crate) fn hints(space: SpaceOptions<'_>, steps: &[RouteStep]) -> Vec<Hint> {
    let mut hints = Vec::new();
    let mut savings = Vec::new();
    let limited: BTreeSet<String> = steps.iter().flat_map(RouteStep::limits).map(|limit| limit.topic).collect();
    let has_cleanup = steps.iter().any(|step| matches!(step, RouteStep::Cleanup(_)));
    for budget in space.budgets.iter().filter(|budget| needs_attention(budget)) {
        let lacking = budget.startup.saturating_sub(budget.free).saturating_add(budget.repairs);
        if has_cleanup
            && lacking > 0
            && budget.reserved >= lacking.max(MIN_ROOT_RESERVE)
            && let Some(dir) = budget.dirs.first()
        {
            hints.push(Hint::RootReserve { dir: dir.clone(), bytes: budget.reserved });
        }
        let found = budget.pressure.iter().flat_map(|pressure| pressure.projection.segment_savings());
        savings.extend(
            found.filter(|saving| saving.bytes >= budget.total / SAVING_DIVISOR && !limited.contains(&saving.topic)),
        );
    }
    savings.order_by_key(|saving| std::cmp::Reverse(saving.bytes));
    let mut topics = BTreeSet::new();
    savings.retain(|saving| topics.insert(saving.topic.clone()));
    hints.extend(savings.into_iter().take(MAX_SAVINGS).map(Hint::ShorterSegments));
    hints
}

impl<'a> Planner<'a> {
    /// Returns a planner whose layout has the expected effects of `steps`.
    fn after(space: SpaceOptions<'a>, steps: &[RouteStep], horizon: Horizon) -> Self {
        let mut planner = Self::new(space, horizon);
        for step in steps {
            match step {
                RouteStep::Cleanup(volumes) => volumes.iter().for_each(|cleanup| planner.clean_up(cleanup)),
                RouteStep::AskAboutFiles(asked) if !asked.files.is_unrecognized() => {
                    planner.apply(&asked.dir, &asked.files);
                }
                RouteStep::Relieve(ClusterChange { dir, remedy }) => planner.apply(dir, remedy),
                _ => {}
            }
        }
        planner
    }

    fn index_of(&self, dir: &Path) -> Option<usize> {
        self.volumes.iter().position(|volume| volume.budget.holds(dir))
    }

    fn clean_up(&mut self, cleanup: &VolumeCleanup) {
        let Some(volume) = self.index_of(&cleanup.dir) else { return };
        cleanup.deleted.remove_from(&mut self.layout, volume);
        for remedy in cleanup.selection.marked() {
            self.apply(&cleanup.dir, remedy);
        }
    }

    fn apply(&mut self, dir: &Path, remedy: &Remedy) {
        let Some(volume) = self.index_of(dir) else { return };
        match &remedy.action {
            RemedyAction::Fit(fit) => self.layout.set_limits(&fit.change()),
            RemedyAction::Retention(limit) => self.layout.set_limits(&limit.change()),
            RemedyAction::KeepCompacted { topic, change } => self.layout.set_cleaner(topic, *change),
            RemedyAction::DeleteRecords(cuts) => self.delete_before(volume, cuts),
            // Deleting a replica frees nothing for long, because Kafka fetches it again.
            RemedyAction::Replica { .. } => {}
            RemedyAction::Move { .. } | RemedyAction::Balance(_) => self.layout.apply_moves(&self.moves_of(remedy)),
            _ => self.layout.free(volume, remedy.freed),
        }
    }

    /// Returns the moves of `remedy` to the volumes of the layout.
    pub(super) fn moves_of(&self, remedy: &Remedy) -> Vec<VolumeMove> {
        let to_volume = |partition: &TopicPartition, dir: &Path| {
            Some(VolumeMove { partition: partition.clone(), to: self.index_of(dir)? })
        };
        match &remedy.action {
            RemedyAction::Move { partition, to, .. } => Vec::from_iter(to_volume(partition, to)),
            RemedyAction::Balance(all) => all.iter().filter_map(|one| to_volume(&one.partition, &one.to)).collect(),
            _ => Vec::new(),
        }
    }

    fn delete_before(&mut self, volume: usize, cuts: &[(TopicPartition, Offset)]) {
        let cuts: BTreeMap<_, _> = cuts.iter().cloned().collect();
        for log in self.space.lists.into_iter().flatten().flat_map(|list| &list.deletable) {
            let Some(before) = cuts.get(&log.topic_partition) else { continue };
            let deleted = log.segments.iter().take_while(|segment| segment.next_offset <= *before);
            let bytes = deleted.clone().map(|segment| segment.freed).sum();
            self.layout.delete_oldest(volume, &log.log_dir.join(&log.dir_name), deleted.count(), bytes);
        }
    }

    /// Adds the `moves` that a stopped broker makes once it runs.
    pub(super) fn add_later_moves(&mut self, volume: Volume<'a>, moves: &[VolumeMove]) {
        for VolumeMove { partition, to } in moves {
            let destination = self.volumes.get(*to).and_then(|other| other.budget.dirs.first());
            if let Some((from, to)) = volume.budget.dirs.first().cloned().zip(destination.cloned()) {
                let action = RemedyAction::Move { partition: partition.clone(), from, to, catch_up: 0 };
                self.relief.moves.push(volume.change(Remedy::new(action, self.layout.size_of(partition))));
            }
        }
        self.layout.apply_moves(moves);
    }
}
