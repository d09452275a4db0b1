//! Looks past the steps of a route: what a stopped broker needs once it runs, and where the volumes end up.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use super::{FILLS_PERCENT, LastingFix, Planner, Volume, is_at_risk, reaches};
use crate::check::outline::Hint;
use crate::plan::budget::{MIN_ROOT_RESERVE, VolumeBudget};
use crate::plan::cleanup::{Remedy, RemedyAction, VolumeGoal, VolumePart};
use crate::plan::volumes::{Heading, ReplicaMove};
use crate::route::step::{Stage, need};
use crate::route::{ClusterChange, Space, Step, Unread, VolumeCleanup};
use crate::terms::Order;

/// A shorter `segment.ms` is worth a hint if it saves one part in this many of a volume.
const SAVING_DIVISOR: u64 = 100;
const MAX_SAVINGS: usize = 2;

/// Adds the files, the limits and the moves that a stopped broker needs once it runs.
pub(in crate::route) fn add_steps_after_start(space: Space<'_>, steps: &mut Vec<Step>) -> Stage {
    let mut fix = LastingFix::default();
    if space.budgets.iter().any(is_in_danger) {
        need(space.cluster, || Unread::Cluster)?;
        let files = other_files(space, steps)?;
        let mut planner = Planner::after(space, steps);
        planner.layout.allow_all_moves();
        let mut volumes = planner.volumes.clone();
        volumes.retain(|volume| is_in_danger(volume.budget));
        for volume in &mut volumes {
            let own = files.iter().find(|(dir, _)| volume.budget.holds(dir));
            volume.files = own.map_or(&[], |(_, files)| files);
        }
        fix = planner.plan(volumes);
    }
    if !space.choices.pending.is_empty() && !steps.iter().any(|step| matches!(step, Step::SendLimits(_))) {
        steps.push(Step::SendLimits(space.choices.pending.clone()));
    }
    steps.append(&mut fix.harmless);
    let limited: BTreeSet<String> = steps.iter().flat_map(Step::limits).map(|limit| limit.topic).collect();
    let is_new = |step: &Step| step.limits().iter().all(|limit| !limited.contains(&limit.topic));
    // Only the running cluster can show that a limit which can wait deletes nothing yet.
    let limits = fix.limits.into_iter().filter(|change| !change.can_wait);
    steps.extend(limits.map(Step::Relieve).filter(is_new));
    steps.extend(fix.moves.into_iter().map(Step::Relieve));
    ControlFlow::Continue(())
}

/// Returns the files on each volume that are not Kafka's, and that `steps` leave. No topic pays for their space.
fn other_files(space: Space<'_>, steps: &[Step]) -> Stage<Vec<(PathBuf, Vec<Remedy>)>> {
    if space.cleanups.is_none() && (space.broker.is_running || space.failed_listing().is_some()) {
        return ControlFlow::Continue(Vec::new());
    }
    let dirs = space.budgets.iter().filter(|budget| is_in_danger(budget)).filter_map(|budget| budget.dirs.first());
    let goals = dirs.map(|dir| VolumeGoal { dir: dir.clone(), bytes: 0, topic: None });
    let cleanups = need(space.cleanups, || Unread::Cleanups(goals.collect()))?;
    let is_left = |way: &&Remedy| {
        let deletes_it = |step: &Step| matches!(step, Step::AskAboutFiles { files, .. } if files == *way);
        matches!(way.action, RemedyAction::Files { .. }) && !steps.iter().any(deletes_it)
    };
    let of_volume =
        |part: &VolumePart| (part.goal.dir.clone(), part.others.ways.iter().filter(is_left).cloned().collect());
    ControlFlow::Continue(cleanups.volumes.iter().map(|volume| of_volume(&volume.part)).collect())
}

fn is_in_danger(budget: &VolumeBudget) -> bool {
    let Some(pressure) = &budget.pressure else { return false };
    pressure.is_tight() || budget.missing() > 0 || reaches(pressure, FILLS_PERCENT)
}

fn needs_look(budget: &VolumeBudget) -> bool {
    budget.missing() > 0 || budget.pressure.as_ref().is_some_and(is_at_risk)
}

/// Returns a log dir of each volume, and where that volume is heading after `steps`.
pub(crate) fn headings(space: Space<'_>, steps: &[Step]) -> Vec<(PathBuf, Heading)> {
    let changes_volumes = |step: &Step| matches!(step, Step::Cleanup(_) | Step::Relieve(_) | Step::SendLimits(_));
    if !space.budgets.iter().any(needs_look) && !steps.iter().any(changes_volumes) {
        return Vec::new();
    }
    let Planner { mut layout, volumes, .. } = Planner::after(space, steps);
    layout.lift_quota();
    let named = |(volume, heading): (&Volume<'_>, Option<Heading>)| volume.budget.dirs.first().cloned().zip(heading);
    let mut all: Vec<_> = volumes.iter().zip(layout.headings()).filter_map(named).collect();
    all.order_by(|a, b| a.0.cmp(&b.0));
    all
}

/// Returns what an expert would try on the volumes that need a look.
pub(crate) fn hints(space: Space<'_>, steps: &[Step]) -> Vec<Hint> {
    let (mut hints, mut savings) = (Vec::new(), Vec::new());
    let limited: BTreeSet<String> = steps.iter().flat_map(Step::limits).map(|limit| limit.topic).collect();
    let has_cleanup = steps.iter().any(|step| matches!(step, Step::Cleanup(_)));
    for budget in space.budgets.iter().filter(|budget| needs_look(budget)) {
        let lacking = budget.startup.saturating_sub(budget.free).saturating_add(budget.repairs);
        if has_cleanup
            && lacking > 0
            && budget.reserved >= lacking.max(MIN_ROOT_RESERVE)
            && let Some(dir) = budget.dirs.first()
        {
            hints.push(Hint::RootReserve { dir: dir.clone(), bytes: budget.reserved });
        }
        let found = budget.pressure.iter().flat_map(|pressure| pressure.projection.segment_savings());
        savings.extend(found.filter(|it| it.bytes >= budget.total / SAVING_DIVISOR && !limited.contains(&it.topic)));
    }
    savings.order_by_key(|saving| std::cmp::Reverse(saving.bytes));
    let mut topics = BTreeSet::new();
    savings.retain(|saving| topics.insert(saving.topic.clone()));
    hints.extend(savings.into_iter().take(MAX_SAVINGS).map(Hint::ShorterSegments));
    hints
}

impl<'a> Planner<'a> {
    /// Returns a planner whose layout has the expected effects of `steps`.
    fn after(space: Space<'a>, steps: &[Step]) -> Self {
        let mut planner = Self::new(space);
        for step in steps {
            match step {
                Step::Cleanup(volumes) => volumes.iter().for_each(|cleanup| planner.clean_up(cleanup)),
                Step::AskAboutFiles { dir, files, .. } if !files.is_unrecognized() => planner.apply(dir, files),
                Step::Relieve(ClusterChange { dir, remedy, .. }) => planner.apply(dir, remedy),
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
        for deleted in &cleanup.deleted {
            self.layout.delete_oldest(volume, &deleted.dir, deleted.count, deleted.bytes);
        }
        self.layout.delete_stale(volume, cleanup.stale_bytes);
        for remedy in cleanup.selection.marked() {
            self.apply(&cleanup.dir, remedy);
        }
    }

    fn apply(&mut self, dir: &Path, remedy: &Remedy) {
        let Some(volume) = self.index_of(dir) else { return };
        let moves = match &remedy.action {
            RemedyAction::Fit(fit) => return self.layout.set_limits(&fit.change()),
            RemedyAction::Retention(limit) => return self.layout.set_limits(&limit.change()),
            // Kafka fetches it again.
            RemedyAction::Replica { .. } => return,
            RemedyAction::Move { partition, to, .. } => vec![(partition, to)],
            RemedyAction::Balance(moves) => moves.iter().map(|it| (&it.partition, &it.to)).collect(),
            _ => return self.layout.free(volume, remedy.freed),
        };
        let moves = moves
            .into_iter()
            .filter_map(|(partition, to)| Some(ReplicaMove { partition: partition.clone(), to: self.index_of(to)? }));
        self.layout.apply_moves(&moves.collect::<Vec<_>>());
    }

    /// Adds the `moves` that a stopped broker makes once it runs.
    pub(super) fn add_later_moves(&mut self, volume: Volume<'a>, moves: &[ReplicaMove]) {
        for ReplicaMove { partition, to } in moves {
            let destination = self.volumes.get(*to).and_then(|other| other.budget.dirs.first());
            if let Some((from, to)) = volume.budget.dirs.first().cloned().zip(destination.cloned()) {
                let action = RemedyAction::Move { partition: partition.clone(), from, to, catch_up: 0 };
                self.fix.moves.push(volume.change(Remedy::new(action, self.layout.size_of(partition))));
            }
        }
        self.layout.apply_moves(moves);
    }
}
