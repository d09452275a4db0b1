//! Looks past the steps of a route: what a stopped broker needs once it runs, and where the volumes end up.
//!
//! A *route* is the list of steps back to a broker that serves, and its *rescue* makes the volumes last 12 hours. This
//! file applies the steps chosen so far to the *layout*, a simulation of the volumes, and lets the parent's `Planner`
//! add what is still missing. A *flood* is a topic that is filling a volume, a *limit* is a lower retention setting,
//! and the *quota* throttles producers. A volume is *in danger* if it is short of space now, or would be if its flood
//! were not curbed. It is *at risk* if it is nearly full, or will be within a week.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use super::{Planner, ReliefSteps, Volume, is_at_risk, is_in_danger};
use crate::plan::budget::{MIN_ROOT_RESERVE, VolumeBudget};
use crate::plan::cleanup::{Candidates, Choices, Remedy, RemedyAction, VolumeGoal, VolumePart};
use crate::plan::volumes::{Heading, Horizon, RESCUE_SECONDS, VolumeMove};
use crate::route::outline::RouteHint;
use crate::route::step::{StageResult, need_fact};
use crate::route::{ClusterChange, RouteStep, SpaceContext, UnreadFact, VolumeCleanup, free_space, producers};
use crate::terms::{Offset, Order, TopicPartition};

/// A shorter `segment.ms` is worth a hint if it saves one part in this many of a volume.
const MIN_SAVING_DIVISOR: u64 = 100;
const MAX_SEGMENT_HINTS: usize = 2;

/// Plans the rescue of a stopped broker's volumes for the time after `steps`, and passes the planner to `result`.
fn plan_rescue_after<T>(
    space: SpaceContext<'_>,
    steps: &[RouteStep],
    result: impl FnOnce(Planner<'_>) -> T,
) -> StageResult<Option<T>> {
    if !space.budgets.iter().any(is_in_danger) {
        return ControlFlow::Continue(None);
    }
    need_fact(space.cluster, || UnreadFact::Cluster)?;
    let files = other_files(space, steps)?;
    let mut planner = Planner::after_steps(space, steps, Horizon::Rescue(RESCUE_SECONDS));
    planner.layout.allow_all_moves();
    let mut volumes = planner.volumes.clone();
    for volume in &mut volumes {
        let entry = files.iter().find(|(dir, _)| volume.budget.has_dir(dir));
        volume.other_files = entry.map_or(&[], |(_, files)| files);
    }
    planner.plan(volumes);
    ControlFlow::Continue(Some(result(planner)))
}

/// Returns the bytes to select from `list` so that the volume of `dir` lasts the 12 hours, if the lossless remedies
/// that can follow `steps` are not enough.
pub(in crate::route) fn least_deletion(
    space: SpaceContext<'_>,
    steps: &[RouteStep],
    dir: &Path,
    list: &Candidates<'_>,
    choices: Choices,
) -> StageResult<Option<(u64, Choices)>> {
    let least = plan_rescue_after(space, steps, |planner| {
        planner.least_deletion(*planner.volumes.get(planner.volume_index(dir)?)?, list, choices)
    })?;
    ControlFlow::Continue(least.flatten())
}

/// Returns the limits and the quota that the running cluster should get now, if the broker starts after `steps`.
///
/// The leaders then keep less for it to fetch, and they can count what a limit deletes.
pub(in crate::route) fn steps_before_start(
    space: SpaceContext<'_>,
    steps: &[RouteStep],
) -> StageResult<Vec<RouteStep>> {
    let has_flood = space.budgets.iter().any(|budget| budget.growing_topic().is_some() && is_in_danger(budget));
    let has_limit_or_quota = steps.iter().any(|step| step.remedy().is_some() || step.is_quota());
    if !has_flood || has_limit_or_quota || !need_fact(space.cluster, || UnreadFact::Cluster)?.is_reachable {
        return ControlFlow::Continue(Vec::new());
    }
    let ReliefSteps { harmless, losses, .. } =
        plan_rescue_after(space, steps, |planner| planner.steps)?.unwrap_or_default();
    // Set no limit yet if a step without loss may be enough, or if the cleanup moves the flood to another volume.
    let moves_growth =
        |step: &RouteStep| matches!(step, RouteStep::Cleanup(all) if all.iter().any(VolumeCleanup::moves_flood));
    if !harmless.is_empty() || steps.iter().any(moves_growth) {
        return ControlFlow::Continue(Vec::new());
    }
    let mut added: Vec<RouteStep> = losses.into_iter().map(RouteStep::ChangeCluster).collect();
    for budget in space.budgets {
        if let Some(quota) = producers::quota_before_start(space, budget, free_space::bytes_freed_by(budget, steps))? {
            added.push(quota);
            break;
        }
    }
    ControlFlow::Continue(added)
}

/// Adds the steps that a stopped broker needs once it runs: the quota, the limits that wait for a broker to answer, the
/// steps that lose no record, those that do, the moves, and the removal of the quota.
pub(in crate::route) fn add_steps_after_start(space: SpaceContext<'_>, steps: &mut Vec<RouteStep>) -> StageResult {
    let relief = plan_rescue_after(space, steps, |planner| planner.steps)?.unwrap_or_default();
    if !space.has_quota() && !steps.iter().any(RouteStep::is_quota) {
        let quota_for =
            |budget| producers::quota_or_pause_after_start(space, budget, free_space::bytes_freed_by(budget, steps));
        let quota = space.budgets.iter().find_map(quota_for);
        steps.extend(quota);
    }
    if !space.choices.pending_limits.is_empty() && !steps.iter().any(|step| matches!(step, RouteStep::SendLimits(_))) {
        steps.push(RouteStep::SendLimits(space.choices.pending_limits.clone()));
    }
    steps.extend(relief.harmless);
    steps.extend(space.budgets.iter().filter(|budget| is_in_danger(budget)).find_map(cleaner_settings_step));
    let limited = limited_topics(steps);
    let is_new = |step: &RouteStep| step.limits().iter().all(|limit| !limited.contains(&limit.topic));
    steps.extend(relief.losses.into_iter().map(RouteStep::ChangeCluster).filter(is_new));
    steps.extend(relief.moves.into_iter().map(RouteStep::ChangeCluster));
    if steps.iter().any(RouteStep::is_quota) {
        steps.push(RouteStep::LiftQuota);
    }
    ControlFlow::Continue(())
}

fn limited_topics(steps: &[RouteStep]) -> BTreeSet<String> {
    steps.iter().flat_map(RouteStep::limits).map(|limit| limit.topic).collect()
}

/// Returns the settings for a compacted topic that would fill the volume again.
fn cleaner_settings_step(budget: &VolumeBudget) -> Option<RouteStep> {
    let pressure = budget.pressure.as_ref().filter(|pressure| !pressure.is_served)?;
    let topic = pressure.fastest()?.cause.topic()?;
    let action = RemedyAction::KeepCompacted { topic: topic.to_owned(), change: pressure.cleaner_change(topic)? };
    Some(RouteStep::ChangeCluster(ClusterChange { dir: budget.dirs.first()?.clone(), remedy: Remedy::new(action, 0) }))
}

/// Returns the files on each volume that are not Kafka's, and that `steps` leave. They are deleted before any record.
/// If they are not listed yet, a listing is requested, unless the broker runs or an earlier listing was blocked.
fn other_files(space: SpaceContext<'_>, steps: &[RouteStep]) -> StageResult<Vec<(PathBuf, Vec<Remedy>)>> {
    if space.cleanups.is_none() && (space.broker.is_running || space.step_after_failed_listing().is_some()) {
        return ControlFlow::Continue(Vec::new());
    }
    let dirs = space.budgets.iter().filter(|budget| is_in_danger(budget)).filter_map(|budget| budget.dirs.first());
    let goals = dirs.map(|dir| VolumeGoal { dir: dir.clone(), bytes: 0, topic: None });
    let cleanups = need_fact(space.cleanups, || UnreadFact::Cleanups(goals.collect()))?;
    let is_left = |remedy: &&Remedy| {
        let deletes_it = |step: &RouteStep| matches!(step, RouteStep::AskAboutFiles(asked) if asked.files == **remedy);
        matches!(remedy.action, RemedyAction::Files { .. }) && !steps.iter().any(deletes_it)
    };
    let files_of =
        |part: &VolumePart| (part.goal.dir.clone(), part.remedies.remedies.iter().filter(is_left).cloned().collect());
    ControlFlow::Continue(cleanups.volumes.iter().map(|volume| files_of(&volume.part)).collect())
}

fn needs_attention(budget: &VolumeBudget) -> bool {
    budget.required_bytes() > 0 || budget.pressure.as_ref().is_some_and(is_at_risk)
}

/// Returns a log dir of each volume, and how the usage of that volume develops after `steps`.
pub(crate) fn usage_after_steps(space: SpaceContext<'_>, steps: &[RouteStep]) -> Vec<(PathBuf, Heading)> {
    let changes_volumes = |step: &RouteStep| {
        matches!(step, RouteStep::Cleanup(_) | RouteStep::ChangeCluster(_) | RouteStep::SendLimits(_))
    };
    if !space.budgets.iter().any(needs_attention) && !steps.iter().any(changes_volumes) {
        return Vec::new();
    }
    let Planner { layout, volumes, .. } = Planner::after_steps(space, steps, Horizon::Lasting);
    let with_dir = |(volume, heading): (&Volume<'_>, Option<Heading>)| volume.budget.dirs.first().cloned().zip(heading);
    let mut by_dir: Vec<_> = volumes.iter().zip(layout.headings()).filter_map(with_dir).collect();
    by_dir.order_by(|a, b| a.0.cmp(&b.0));
    by_dir
}

/// Returns optional tips for the volumes at risk: to release the blocks reserved for root, or to lower `segment.ms`.
pub(crate) fn hints(space: SpaceContext<'_>, steps: &[RouteStep]) -> Vec<RouteHint> {
    let mut hints = Vec::new();
    let mut savings = Vec::new();
    let limited = limited_topics(steps);
    let has_cleanup = steps.iter().any(|step| matches!(step, RouteStep::Cleanup(_)));
    for budget in space.budgets.iter().filter(|budget| needs_attention(budget)) {
        let lacking = budget.startup_bytes.saturating_sub(budget.free).saturating_add(budget.repair_shortfall);
        let reserve_is_enough = lacking > 0 && budget.reserved >= lacking.max(MIN_ROOT_RESERVE);
        if has_cleanup
            && reserve_is_enough
            && let Some(dir) = budget.dirs.first()
        {
            hints.push(RouteHint::RootReserve { dir: dir.clone(), bytes: budget.reserved });
        }
        let found = budget.pressure.iter().flat_map(|pressure| pressure.projection.segment_savings());
        let min_bytes = budget.total / MIN_SAVING_DIVISOR;
        savings.extend(found.filter(|saving| saving.bytes >= min_bytes && !limited.contains(&saving.topic)));
    }
    savings.order_by_key(|saving| std::cmp::Reverse(saving.bytes));
    let mut topics = BTreeSet::new();
    savings.retain(|saving| topics.insert(saving.topic.clone()));
    hints.extend(savings.into_iter().take(MAX_SEGMENT_HINTS).map(RouteHint::ShorterSegments));
    hints
}

impl<'a> Planner<'a> {
    /// Returns a planner whose layout has the expected effects of `steps`.
    fn after_steps(space: SpaceContext<'a>, steps: &[RouteStep], horizon: Horizon) -> Self {
        let mut planner = Self::new(space, horizon);
        for step in steps {
            match step {
                RouteStep::Cleanup(volumes) => volumes.iter().for_each(|cleanup| planner.simulate_cleanup(cleanup)),
                // Unrecognized files may be another program's data, so the simulation does not count on deleting them.
                RouteStep::AskAboutFiles(question) if !question.files.is_unrecognized() => {
                    planner.simulate_remedy(&question.dir, &question.files);
                }
                RouteStep::ChangeCluster(ClusterChange { dir, remedy }) => planner.simulate_remedy(dir, remedy),
                _ => {}
            }
        }
        planner
    }

    fn volume_index(&self, dir: &Path) -> Option<usize> {
        self.volumes.iter().position(|volume| volume.budget.has_dir(dir))
    }

    fn simulate_cleanup(&mut self, cleanup: &VolumeCleanup) {
        let Some(volume) = self.volume_index(&cleanup.dir) else { return };
        cleanup.deleted.remove_from(&mut self.layout, volume);
        for remedy in cleanup.selection.marked() {
            self.simulate_remedy(&cleanup.dir, remedy);
        }
    }

    fn simulate_remedy(&mut self, dir: &Path, remedy: &Remedy) {
        let Some(volume) = self.volume_index(dir) else { return };
        match &remedy.action {
            RemedyAction::Fit(fit) => self.layout.set_limits(&fit.change()),
            RemedyAction::Retention(limit) => self.layout.set_limits(&limit.change()),
            RemedyAction::KeepCompacted { topic, change } => self.layout.set_cleaner(topic, *change),
            RemedyAction::DeleteRecords(cuts) => self.simulate_record_deletion(volume, cuts),
            // Deleting a replica frees nothing for long, because Kafka fetches it again.
            RemedyAction::Replica { .. } => {}
            RemedyAction::Move { .. } | RemedyAction::Balance(_) => self.layout.apply_moves(&self.moves_of(remedy)),
            _ => self.layout.free(volume, remedy.freed),
        }
    }

    pub(super) fn moves_of(&self, remedy: &Remedy) -> Vec<VolumeMove> {
        let to_volume = |partition: &TopicPartition, dir: &Path| {
            Some(VolumeMove { partition: partition.clone(), to: self.volume_index(dir)? })
        };
        match &remedy.action {
            RemedyAction::Move { partition, to, .. } => Vec::from_iter(to_volume(partition, to)),
            RemedyAction::Balance(all) => all.iter().filter_map(|one| to_volume(&one.partition, &one.to)).collect(),
            _ => Vec::new(),
        }
    }

    fn simulate_record_deletion(&mut self, volume: usize, cuts: &[(TopicPartition, Offset)]) {
        let cuts: BTreeMap<_, _> = cuts.iter().cloned().collect();
        for log in self.space.remedy_lists.into_iter().flatten().flat_map(|list| &list.deletable) {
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
                self.steps.moves.push(volume.cluster_change(Remedy::new(action, self.layout.size_of(partition))));
            }
        }
        self.layout.apply_moves(moves);
    }
}
