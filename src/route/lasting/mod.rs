//! Stage 6: makes each volume fit for good.
//!
//! The planner works on a [`Layout`], which has the usage of all volumes over the coming days. It takes the fullest
//! volume first, and applies each remedy to the layout before it chooses the next one:
//!
//! 1. Remedies that lose nothing, such as deleting a heap dump.
//! 2. Moves, if they are enough.
//! 3. A question about a file that may be needed, if that is enough or the file is large.
//! 4. A size limit for a topic that floods the volume. Other topics pay only if the volume fills even so.
//! 5. The same share of the retention of all large topics.
//! 6. A larger volume.
//!
//! A limit is sized for the moves that it makes possible, so those follow it.

pub(super) mod ahead;
mod limits;

use std::path::Path;

use super::{Attempt, ClusterChange, Space, Step};
use crate::check::step::{NextStep, SpaceStep};
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{Remedy, RemedyAction, RemedyList, RollEffect};
use crate::plan::volumes::{
    Cause, Change, Layout, NEARLY_FULL, Pressure, Projection, ReplicaMove, WEEK_SECONDS, move_limit, size_for,
};
use crate::terms::TopicPartition;

/// Remedies are enough if the volume then peaks at this usage, in percent. That raises no alarm.
const ENOUGH_PERCENT: u64 = NEARLY_FULL - 2;
/// A volume that peaks at this usage is taken to fill. Only that is a reason for a loss before the alarm.
const FILLS_PERCENT: u64 = 95;
/// A run notices a flood, and sets a quota, within this many seconds.
const TRIAL_SECONDS: f64 = 60.0;
/// A file that may be needed is worth a question if it is enough, or has one part in this many of the volume.
pub(super) const QUESTION_DIVISOR: u64 = 5;

/// Checks whether a volume needs a look: it raises the alarm, or its history shows that it will within a week.
pub(crate) fn is_at_risk(pressure: &Pressure) -> bool {
    pressure.is_tight() || reaches(pressure, NEARLY_FULL)
}

/// Returns the volumes that are at risk. If there is one, it adds those that fill at the lasting rates, which a pause
/// can hide, so that one fix covers them all.
pub(super) fn volumes_to_fix(space: Space<'_>) -> Vec<&VolumeBudget> {
    if !space.budgets.iter().filter_map(|budget| budget.pressure.as_ref()).any(is_at_risk) {
        return Vec::new();
    }
    let Planner { layout, volumes, .. } = Planner::new(space);
    let needs_fix = |(volume, peak): &(Volume<'_>, u64)| is_at_risk(volume.pressure) || volume.fills_at(*peak);
    volumes.into_iter().zip(layout.peaks()).filter(needs_fix).map(|(volume, _)| volume.budget).collect()
}

/// Checks whether a volume reaches `percent` within a week. A flood whose rate has jumped is assumed to continue.
fn reaches(pressure: &Pressure, percent: u64) -> bool {
    let forecast = &pressure.forecast;
    let is_flooded = pressure.flood().is_some_and(|(_, share)| share.has_jumped);
    let growth = if is_flooded {
        forecast.sustained.need(pressure.projection.view_s().min(WEEK_SECONDS))
    } else {
        forecast.proved.need(WEEK_SECONDS)
    };
    forecast.percent(forecast.used.saturating_add(growth)) >= percent
}

/// The steps after which all volumes fit, by their kind.
#[derive(Default)]
pub(super) struct LastingFix {
    /// The steps that lose no record, apart from the moves.
    pub(super) harmless: Vec<Step>,
    limits: Vec<ClusterChange>,
    moves: Vec<ClusterChange>,
    /// What only the operator or Kafka can do about the rest.
    rest: Vec<Step>,
}

impl LastingFix {
    /// Returns the fix for the served volumes that have a list of remedies.
    pub(super) fn while_served(space: Space<'_>, lists: &[RemedyList]) -> Self {
        let mut planner = Planner::new(space);
        for list in lists {
            let is_open = |budget: &VolumeBudget| list.open_dirs.iter().any(|dir| budget.holds(dir));
            let destinations =
                planner.volumes.iter().filter(|volume| is_open(volume.budget)).map(|volume| volume.index);
            if list.broker.is_some() {
                planner.layout.allow_moves(list.movable.keys().cloned(), destinations);
            }
        }
        let mut volumes = planner.volumes.clone();
        for volume in &mut volumes {
            volume.list = lists.iter().find(|list| volume.budget.holds(&list.dir));
        }
        volumes.retain(|volume| volume.list.is_some());
        planner.plan(volumes)
    }

    /// Returns the fix for a stopped broker. It counts on the moves that are possible once the broker runs.
    pub(super) fn before_start(space: Space<'_>) -> Self {
        let mut planner = Planner::new(space);
        planner.layout.allow_all_moves();
        let mut volumes = planner.volumes.clone();
        // The catch-up can fill a volume that has room now.
        volumes.retain(|volume| is_at_risk(volume.pressure) || volume.budget.missing() > 0);
        planner.plan(volumes)
    }

    /// Returns the limit of the topic that floods a volume.
    pub(super) fn size_limit(&self, budget: &VolumeBudget) -> Option<Step> {
        let topic = budget.topic()?;
        let limit =
            self.limits.iter().find(|change| change.remedy.is_limit() && change.remedy.topic() == Some(topic))?;
        Some(Step::Relieve(ClusterChange { can_wait: false, ..limit.clone() }))
    }

    pub(super) fn shorter_retention(&self) -> Option<Step> {
        self.limits.iter().find(|change| change.remedy.fit().is_some()).cloned().map(Step::Relieve)
    }

    fn has(&self, remedy: &Remedy) -> bool {
        let is_harmless = self.harmless.iter().any(|step| matches!(step, Step::Relieve(it) if it.remedy == *remedy));
        is_harmless || self.limits.iter().any(|change| change.remedy == *remedy)
    }

    pub(super) fn into_steps(self) -> Vec<Step> {
        let changes = self.limits.into_iter().chain(self.moves).map(Step::Relieve);
        self.harmless.into_iter().chain(changes).chain(self.rest).collect()
    }
}

/// Returns the moves that spare the volume of `dir` a limit after the `planned` ones, or `None` if no moves do.
pub(super) fn lossless_moves<'a>(
    space: Space<'_>,
    dir: &Path,
    planned: impl Iterator<Item = &'a Remedy>,
) -> Option<Vec<TopicPartition>> {
    let Planner { mut layout, volumes, .. } = Planner::new(space);
    let index_of = |dir: &Path| volumes.iter().position(|volume| volume.budget.holds(dir));
    let mut moves = Vec::new();
    for remedy in planned {
        if let RemedyAction::Move { partition, to, .. } = &remedy.action {
            moves.push(ReplicaMove { partition: partition.clone(), to: index_of(to)? });
        }
    }
    layout.allow_all_moves();
    layout.apply_moves(&moves);
    let (index, peaks) = (index_of(dir)?, layout.peaks());
    let relief = layout.relief(index, &Change::default());
    let overfills = |it: &ReplicaMove| peaks.get(it.to) > Some(&layout.part(it.to, ENOUGH_PERCENT));
    if relief.peak > layout.part(index, ENOUGH_PERCENT) || moves.iter().any(overfills) {
        return None;
    }
    Some(relief.moves.into_iter().map(|it| it.partition).collect())
}

/// Returns the step that keeps the quota, if the producers that it holds back would fill a volume without it.
pub(super) fn keep_quota(space: Space<'_>) -> Option<NextStep> {
    let Planner { mut layout, volumes, .. } = Planner::new(space);
    // The quota has bought the time for the moves.
    if let Some(target) =
        volumes.iter().find(|volume| volume.pressure.has_quota && volume.projection().is_move_target())
    {
        return Some(SpaceStep::AwaitMove { dir: target.budget.dirs.first()?.clone() }.into());
    }
    let topics = layout.lift_quota();
    topics.first()?;
    let peaks = layout.peaks();
    let fills = |volume: &&Volume<'_>| peaks.get(volume.index) > Some(&layout.part(volume.index, FILLS_PERCENT));
    if let Some(volume) = volumes.iter().find(fills) {
        return Some(SpaceStep::KeepQuota { topics, dir: volume.budget.dirs.first()?.clone() }.into());
    }
    // A new limit has freed nothing before the next retention check.
    let is_too_early = |volume: &&Volume<'_>| layout.written_until_check(volume.index) >= volume.budget.free;
    let budget = volumes.iter().find(is_too_early)?.budget;
    let seconds = budget.retention_delay_s();
    let bytes = budget.pressure.as_ref()?.projection.deleted_at_check();
    Some(SpaceStep::AwaitFreeing { dir: budget.dirs.first()?.clone(), bytes, within_ms: seconds * 1000 }.into())
}

/// Checks whether a run that watches the volumes may lift its quota, because there would be time to set it again.
///
/// Only that shows whether the rate before the quota was a backlog or a flood.
pub(crate) fn may_lift_quota(space: Space<'_>) -> bool {
    let pressures = || space.budgets.iter().filter_map(|budget| budget.pressure.as_ref());
    let is_settled = |it: &Pressure| it.is_served && !it.is_nearly_full() && !it.projection.is_move_target();
    if !pressures().any(|it| it.has_quota) || !pressures().all(is_settled) || !space.choices.pending.is_empty() {
        return false;
    }
    let Planner { mut layout, volumes, .. } = Planner::new(space);
    layout.lift_quota();
    volumes.iter().all(|volume| layout.written_within(volume.index, TRIAL_SECONDS) < volume.budget.free)
}

/// A volume of the layout.
#[derive(Clone, Copy)]
struct Volume<'a> {
    index: usize,
    budget: &'a VolumeBudget,
    pressure: &'a Pressure,
    list: Option<&'a RemedyList>,
    /// The files that are not Kafka's, if it has no list because its broker is stopped.
    files: &'a [Remedy],
}

impl<'a> Volume<'a> {
    fn rows(&self) -> impl Iterator<Item = &'a Remedy> + use<'a> {
        self.list.into_iter().flat_map(|list| &list.ways).chain(self.files)
    }

    fn change(&self, remedy: Remedy) -> ClusterChange {
        let dir = self.list.map(|list| &list.dir).or(self.budget.dirs.first());
        ClusterChange { dir: dir.cloned().unwrap_or_default(), remedy, can_wait: false }
    }

    fn fills_at(&self, peak: u64) -> bool {
        self.pressure.forecast.percent(peak) >= FILLS_PERCENT
    }

    /// Checks whether its state or its history is a reason to give up records.
    fn is_in_danger(&self) -> bool {
        self.pressure.is_tight() || self.list.is_none() || reaches(self.pressure, FILLS_PERCENT)
    }

    fn projection(&self) -> &'a Projection {
        &self.pressure.projection
    }
}

struct Planner<'a> {
    space: Space<'a>,
    layout: Layout,
    volumes: Vec<Volume<'a>>,
    fix: LastingFix,
}

impl<'a> Planner<'a> {
    fn new(space: Space<'a>) -> Self {
        let known = space.budgets.iter().filter_map(|budget| Some((budget, budget.pressure.as_ref()?)));
        let volumes: Vec<_> = known
            .enumerate()
            .map(|(index, (budget, pressure))| Volume { index, budget, pressure, list: None, files: &[] })
            .collect();
        let mut layout = Layout::of(volumes.iter().map(Volume::projection));
        for topic in space.budgets.iter().filter_map(VolumeBudget::topic) {
            layout.add_flood(topic);
        }
        for (topic, limits) in space.cluster.iter().flat_map(|cluster| &cluster.limits) {
            layout.replace_limits(topic, *limits);
        }
        for limit in &space.choices.pending {
            layout.set_limits(&limit.change());
        }
        if let Some(cluster) = space.cluster {
            layout.share_limits_with(&cluster.brokers);
        }
        Self { space, layout, volumes, fix: LastingFix::default() }
    }

    fn plan(mut self, mut volumes: Vec<Volume<'a>>) -> LastingFix {
        let has_danger = volumes.iter().any(Volume::is_in_danger);
        while !volumes.is_empty() {
            let peaks = self.layout.peaks();
            let peak = |volume: &Volume<'_>| peaks.get(volume.index).copied().unwrap_or(0);
            let percent = |volume: &Volume<'_>| volume.pressure.forecast.percent(peak(volume));
            let fullest = volumes.iter().enumerate().max_by_key(|(_, volume)| percent(volume));
            let volume = volumes.remove(fullest.map_or(0, |(at, _)| at));
            if percent(&volume) >= NEARLY_FULL {
                let may_lose = volume.is_in_danger() || has_danger && volume.fills_at(peak(&volume));
                self.make_fit(volume, peak(&volume), may_lose);
            } else if volume.pressure.is_tight() {
                self.await_kafka(volume, peak(&volume));
            }
        }
        self.fix
    }

    /// Adds the remedies for a volume that would reach `peak` bytes. Without `may_lose`, only lossless ones.
    fn make_fit(&mut self, volume: Volume<'a>, peak: u64, may_lose: bool) {
        let enough = self.layout.part(volume.index, ENOUGH_PERCENT);
        if self.take_harmless(volume, peak.saturating_sub(enough)) {
            return;
        }
        self.stop_other_writer(volume);
        let mut relief = self.layout.relief(volume.index, &Change::default());
        if relief.peak > enough && self.move_if_flood_has_ended(volume) {
            return;
        }
        if relief.peak > enough && may_lose {
            self.ask_about_file(volume, relief.peak - enough);
            self.ask_about_file_in_use(volume, enough);
            self.limit_topics(volume);
            relief = self.layout.relief(volume.index, &Change::default());
        }
        self.add_moves(volume, &relief.moves);
        // A second cut needs a volume that would be full. One that only stays above the alarm after its cut must grow.
        let is_tolerated =
            volume.pressure.has_new_limit && !volume.pressure.is_tight() && relief.peak < volume.budget.total;
        if may_lose && volume.pressure.forecast.percent(relief.peak) >= NEARLY_FULL && !is_tolerated {
            self.give_up(volume, relief.peak);
        }
    }

    /// Takes the remedies that lose nothing, apart from moves. Returns whether they free the `excess` bytes.
    fn take_harmless(&mut self, volume: Volume<'a>, mut excess: u64) -> bool {
        if self.space.attempts.contains_key(&Attempt::Remedy) {
            return false;
        }
        for remedy in volume.rows().filter(|remedy| remedy.is_harmless() && !remedy.is_move()) {
            if excess > 0 && remedy.freed >= volume.budget.least_step().min(excess) {
                self.layout.free(volume.index, remedy.freed);
                self.fix.harmless.push(Step::Relieve(volume.change(remedy.clone())));
                excess = excess.saturating_sub(remedy.freed);
            }
        }
        excess == 0
    }

    /// A flood that pauses may have ended. If moves are then enough, they come first. Returns whether they are.
    fn move_if_flood_has_ended(&mut self, volume: Volume<'a>) -> bool {
        let mut layout = self.layout.clone();
        if !layout.end_paused_floods() {
            return false;
        }
        let relief = layout.relief(volume.index, &Change::default());
        let is_under_way = volume.list.is_some_and(|list| list.is_moving_away);
        let needs_nothing = is_under_way || !volume.pressure.is_soon_full();
        if relief.peak > layout.part(volume.index, ENOUGH_PERCENT) || relief.moves.is_empty() && !needs_nothing {
            return false;
        }
        self.layout = layout;
        self.add_moves(volume, &relief.moves);
        if relief.moves.is_empty() && volume.pressure.is_tight() {
            self.await_kafka(volume, relief.peak);
        }
        true
    }

    /// No topic pays for a file that keeps growing.
    fn stop_other_writer(&mut self, volume: Volume<'a>) {
        let mut growing = volume.pressure.shares.iter().filter(|share| share.bytes_per_s > 0);
        let is_notable = |next_hour: u64| next_hour.saturating_mul(WEEK_SECONDS / 3600) > volume.budget.headroom();
        let file = growing.find_map(|share| match &share.cause {
            Cause::File(path) if is_notable(share.next_hour) => Some(path.clone()),
            _ => None,
        });
        if let Some((path, list)) = file.zip(volume.list) {
            self.layout.stop_other_writers(volume.index);
            self.fix.harmless.push(SpaceStep::StopWriter { path, dir: list.dir.clone(), amount: list.target }.into());
        }
    }

    fn ask_about_file(&mut self, volume: Volume<'a>, excess: u64) {
        if self.space.attempts.contains_key(&Attempt::Remedy) {
            return;
        }
        let all: u64 = volume.rows().filter(|remedy| remedy.may_be_needed()).map(|remedy| remedy.freed).sum();
        let least = if all >= excess { 0 } else { volume.budget.total / QUESTION_DIVISOR };
        let largest = volume.rows().filter(|remedy| remedy.may_be_needed()).max_by_key(|remedy| remedy.freed);
        if let Some(remedy) = largest
            && remedy.freed >= least
        {
            self.layout.free(volume.index, all);
            self.fix.harmless.push(Step::Relieve(volume.change(remedy.clone())));
        }
    }

    fn ask_about_file_in_use(&mut self, volume: Volume<'a>, enough: u64) {
        let Some(list @ RemedyList { file_in_use: Some(file), .. }) = volume.list else { return };
        let excess = self.layout.relief(volume.index, &Change::default()).peak.saturating_sub(enough);
        if excess > 0 && file.bytes >= excess.min(volume.budget.total / QUESTION_DIVISOR) {
            self.layout.free(volume.index, file.bytes);
            let step = SpaceStep::AskAboutFileInUse { file: file.clone(), dir: list.dir.clone(), amount: list.target };
            self.fix.harmless.push(step.into());
        }
    }

    fn add_moves(&mut self, volume: Volume<'a>, moves: &[ReplicaMove]) {
        let Some(list) = volume.list else {
            return self.add_later_moves(volume, moves);
        };
        if moves.len() > 1 && self.take_balance(volume) {
            return;
        }
        self.layout.apply_moves(moves);
        for ReplicaMove { partition, to } in moves {
            let destination = self.volumes.get(*to).map(|it| it.budget);
            let Some(to) = destination.and_then(|budget| list.open_dirs.iter().find(|dir| budget.holds(dir))) else {
                continue;
            };
            let action = RemedyAction::Move {
                partition: partition.clone(),
                from: list.dir.clone(),
                to: to.clone(),
                catch_up: 0,
            };
            let remedy = Remedy {
                within_ms: Some(list.pending_ms),
                brokers: list.broker.into_iter().collect(),
                ..Remedy::new(action, list.movable.get(partition).copied().unwrap_or(0))
            };
            // A new limit has yet to free the space that this move counts on.
            let has_room = destination.is_some_and(|budget| budget.move_room() >= remedy.freed);
            if has_room || !self.fix.limits.is_empty() {
                self.fix.moves.push(volume.change(remedy));
            } else {
                let wait = SpaceStep::AwaitFreeing {
                    dir: to.clone(),
                    bytes: remedy.freed,
                    within_ms: volume.budget.retention_delay_s() * 1000,
                };
                self.fix.rest.push(wait.into());
            }
        }
    }

    /// Takes the balance in place of several moves, if it makes the volume fit and overfills no other.
    fn take_balance(&mut self, volume: Volume<'a>) -> bool {
        let Some(remedy @ Remedy { action: RemedyAction::Balance(planned), .. }) =
            volume.rows().find(|remedy| matches!(remedy.action, RemedyAction::Balance(_)))
        else {
            return false;
        };
        let index_of = |dir| self.volumes.iter().position(|other| other.budget.holds(dir));
        let moves = planned
            .iter()
            .filter_map(|it| Some(ReplicaMove { partition: it.partition.clone(), to: index_of(&it.to)? }));
        let moves: Vec<_> = moves.collect();
        let mut balanced = self.layout.clone();
        balanced.apply_moves(&moves);
        let peaks = balanced.peaks();
        let stays_below = |index: usize, bytes: u64| peaks.get(index).is_some_and(|peak| *peak <= bytes);
        let fits = |it: &ReplicaMove| stays_below(it.to, move_limit(self.layout.part(it.to, 100)));
        if !stays_below(volume.index, self.layout.part(volume.index, ENOUGH_PERCENT)) || !moves.iter().all(fits) {
            return false;
        }
        self.layout = balanced;
        self.fix.moves.push(volume.change(remedy.clone()));
        true
    }

    /// Adds the wait for a volume that raises the alarm, but will fall to `peak` bytes by itself.
    fn await_kafka(&mut self, volume: Volume<'a>, peak: u64) {
        let Some(list) = volume.list else { return };
        let dir = list.dir.clone();
        let step = if list.pending > 0 {
            SpaceStep::AwaitFreeing { dir, bytes: list.pending, within_ms: list.pending_ms }
        } else if volume.pressure.is_nearly_full() {
            let bytes = volume.budget.used().saturating_sub(peak);
            let seconds =
                self.layout.seconds_until_below(volume.index, self.layout.part(volume.index, NEARLY_FULL - 1));
            SpaceStep::AwaitFreeing { dir, bytes, within_ms: seconds.unwrap_or(WEEK_SECONDS) * 1000 }
        } else if volume.projection().is_catching_up() {
            SpaceStep::AwaitCatchUp { dir }
        } else {
            SpaceStep::AwaitSteadyRate { dir }
        };
        self.fix.rest.push(step.into());
    }

    /// Adds the step for a volume that reaches `peak` bytes after all remedies.
    fn give_up(&mut self, volume: Volume<'a>, peak: u64) {
        let Some(list) = volume.list else { return };
        // A compaction that may free nothing loses nothing either, so it is worth a try before a larger volume.
        let may_shrink = |row: &&Remedy| matches!(row.action, RemedyAction::Roll { effect: RollEffect::MayShrink, .. });
        if let Some(roll) = volume.rows().filter(may_shrink).find(|row| !self.fix.has(row)) {
            self.fix.rest.push(Step::Relieve(volume.change(roll.clone())));
        }
        let (dir, amount) = (list.dir.clone(), list.target);
        let step = if list.pending > 0 {
            SpaceStep::AwaitFreeing { dir, bytes: list.pending, within_ms: list.pending_ms }
        } else if let Some(topic) = &list.rolling {
            SpaceStep::AwaitRoll { topic: topic.clone(), dir, amount }
        } else if volume.projection().is_catching_up() && !volume.pressure.is_soon_full() {
            SpaceStep::AwaitCatchUp { dir }
        } else {
            SpaceStep::EnlargeVolume { dir, size: size_for(peak), amount, cleaner: list.cleaner_obstacle.clone() }
        };
        self.fix.rest.push(step.into());
    }
}
