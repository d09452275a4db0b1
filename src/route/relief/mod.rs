//! Chooses how to free volumes that would fill while the broker runs. A *rescue* only makes them last 12 hours.
//! *Capacity advice*, the *lasting* fix, makes their usage level off for good.
//!
//! The planner works on a [`VolumeLayout`], which has the usage of all volumes until its [`Horizon`]. It takes the
//! fullest volume first, and applies each remedy to the layout before it chooses the next one:
//!
//! 1. Remedies that lose nothing, such as deleting a heap dump.
//! 2. Moves, if they are enough.
//! 3. A question about a file that may be needed, if that is enough or the file is large.
//! 4. A size limit for a topic that floods the volume. It is sized for the moves that it makes possible.
//! 5. For a rescue, the oldest records. For capacity, the same share of the retention of all large topics.
//! 6. For capacity, a larger volume.
//!
//! A *remedy* is one way to free space. A topic *floods* a volume if its writes are filling it, and a *limit* is a
//! lower retention setting. A topic *pays* if it loses records. A volume is *served* if a running broker uses it. It is
//! *tight*, and raises the *alarm*, if it is 90% full or will be full within a day. Its *peak* is its highest predicted
//! usage.

pub(super) mod ahead;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::{ClusterChange, RouteAttempt, RouteStep, SpaceOptions};
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{
    Candidates, Choices, DeletionCost, GroupCommits, Marks, Remedy, RemedyAction, RemedyList, RollEffect,
    SelectedSegments, Selection, VolumeRemedies,
};
use crate::plan::volumes::{
    Horizon, NEARLY_FULL, Pressure, Projection, RESCUE_SECONDS, UsageCause, VolumeChange, VolumeLayout, VolumeMove,
    WEEK_SECONDS, move_limit, size_for,
};
use crate::route::free_space::DeletedFiles;
use crate::route::next_step::StepKind;
use crate::route::{copy_seconds, free_space};
use crate::terms::Order;

/// A volume with less than one part in this many free is taken to be full.
const FULL_DIVISOR: u64 = 400;
/// A lasting fix is enough if the volume then peaks at this usage. That raises no alarm.
const ENOUGH_PERCENT: u64 = NEARLY_FULL - 2;
/// Before the alarm, only a volume that will reach this usage is a reason for a lasting loss.
const FILLS_PERCENT: u64 = 95;
/// A second deletion, or one on a served volume that is half empty, waits until only this many seconds are left.
const REPEAT_SECONDS: u64 = RESCUE_SECONDS / 2;
/// A file that may be needed is worth a question if it is enough, or has one part in this many of the volume.
pub(super) const QUESTION_DIVISOR: u64 = 5;

/// A deletion is sized for this many seconds, because the writes of the next hours are only estimated.
const DELETION_SECONDS: u64 = RESCUE_SECONDS + 600;
/// A rescue deletes at most one part in this many of a volume. Beyond that, a shorter retention loses less.
const MAX_DELETED_DIVISOR: u64 = 2;
/// The least deletion is found to within one part in this many.
const PRECISION_DIVISOR: u64 = 64;
/// This many of the topics that lose most are each checked for whether their loss helps.
const MAX_CHECKED_TOPICS: usize = 8;

/// Checks whether a volume needs attention: it raises the alarm, or its history shows that it will within a week.
pub(crate) fn is_at_risk(pressure: &Pressure) -> bool {
    pressure.is_tight() || reaches(pressure, NEARLY_FULL)
}

/// Returns the volumes that are at risk. If there is one, it adds those that fill at the lasting rates, which a pause
/// or a quota can hide, so that one fix covers them all.
pub(super) fn volumes_to_fix(space: SpaceOptions<'_>) -> Vec<&VolumeBudget> {
    if !space.pressures().any(|pressure| is_at_risk(pressure) || pressure.quota_age.is_some()) {
        return Vec::new();
    }
    let Planner { layout, volumes, .. } = Planner::new(space, Horizon::Lasting);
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

pub(super) fn full_at(budget: &VolumeBudget) -> u64 {
    budget.total - budget.total / FULL_DIVISOR
}

/// Returns the volumes as they would be without the quota, with the limits that are set or wait to be set.
pub(super) fn layout(space: SpaceOptions<'_>, horizon: Horizon) -> VolumeLayout {
    let mut layout = VolumeLayout::of(space.pressures().map(|pressure| &*pressure.projection));
    layout.horizon = horizon;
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
    layout.lift_quota();
    layout
}

/// The steps after which all volumes fit, by their kind.
#[derive(Default)]
pub(super) struct ReliefSteps {
    /// The steps that lose no record, apart from the moves.
    harmless: Vec<RouteStep>,
    /// The limits, and the deletions of records.
    losses: Vec<ClusterChange>,
    moves: Vec<ClusterChange>,
    /// What only the operator or Kafka can do about the rest.
    rest: Vec<RouteStep>,
}

impl ReliefSteps {
    /// Returns the steps for the served volumes that have a list of remedies.
    pub(super) fn while_served(space: SpaceOptions<'_>, lists: &[RemedyList], horizon: Horizon) -> Vec<RouteStep> {
        let mut planner = Planner::new(space, horizon);
        for list in lists.iter().filter(|list| list.broker.is_some()) {
            let is_open = |budget: &VolumeBudget| list.open_dirs.iter().any(|dir| budget.holds(dir));
            let destinations =
                planner.volumes.iter().filter(|volume| is_open(volume.budget)).map(|volume| volume.index);
            planner.layout.allow_moves(list.movable.keys().cloned(), destinations);
        }
        let mut volumes = planner.volumes.clone();
        for volume in &mut volumes {
            volume.list = lists.iter().find(|list| volume.budget.holds(&list.dir));
        }
        volumes.retain(|volume| volume.list.is_some());
        planner.plan(volumes);
        let Self { harmless, losses, moves, rest } = planner.relief;
        harmless.into_iter().chain(losses.into_iter().chain(moves).map(RouteStep::Relieve)).chain(rest).collect()
    }

    fn has(&self, remedy: &Remedy) -> bool {
        let is_harmless = self.harmless.iter().any(|step| step.remedy() == Some(remedy));
        is_harmless || self.losses.iter().any(|change| change.remedy == *remedy)
    }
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
        self.list.into_iter().flat_map(|list| &list.remedies).chain(self.files)
    }

    fn change(&self, remedy: Remedy) -> ClusterChange {
        let dir = self.list.map(|list| &list.dir).or(self.budget.dirs.first());
        ClusterChange { dir: dir.cloned().unwrap_or_default(), remedy }
    }

    fn fills_at(&self, peak: u64) -> bool {
        self.pressure.forecast.percent(peak) >= FILLS_PERCENT
    }

    fn projection(&self) -> &'a Projection {
        &self.pressure.projection
    }

    /// Checks whether it has a limit that makes it last 12 hours, by the history of its writes. That is a limit which
    /// this host has set in the last day, or a size limit on a flood, which any host may have set.
    ///
    /// Such a volume loses no more records. It is nearly full by design, so each short burst would otherwise cost some.
    fn is_held_by_limit(&self) -> bool {
        let has_limit = self.pressure.limit_age.is_some() || self.projection().limited_flood().is_some();
        let lasts = self.pressure.full_in().is_none_or(|seconds| seconds >= RESCUE_SECONDS);
        // Under a quota, the measured writes are too low to show that it lasts.
        has_limit && self.pressure.quota_age.is_none() && lasts
    }

    /// Checks whether its rates are unknown until its replicas are in sync, and it has the time for that.
    fn awaits_catch_up(&self) -> bool {
        self.projection().is_catching_up() && !self.pressure.is_soon_full()
    }
}

/// Checks whether a volume raises the alarm, lacks space, or has room only because its flood was restrained.
fn is_in_danger(budget: &VolumeBudget) -> bool {
    let Some(pressure) = &budget.pressure else { return false };
    let is_held_back = budget.growing_topic().is_some_and(|topic| pressure.is_restrained(topic));
    pressure.is_tight() || budget.missing() > 0 || is_held_back
}

/// Chooses the remedies for one volume after the other, and applies each to its layout.
struct Planner<'a> {
    space: SpaceOptions<'a>,
    layout: VolumeLayout,
    volumes: Vec<Volume<'a>>,
    relief: ReliefSteps,
}

impl<'a> Planner<'a> {
    fn new(space: SpaceOptions<'a>, horizon: Horizon) -> Self {
        let known = space.budgets.iter().filter_map(|budget| Some((budget, budget.pressure.as_ref()?)));
        let volumes: Vec<_> = known
            .enumerate()
            .map(|(index, (budget, pressure))| Volume { index, budget, pressure, list: None, files: &[] })
            .collect();
        let mut layout = layout(space, horizon);
        for volume in &volumes {
            layout.occupy(volume.index, volume.budget.lasting_startup());
        }
        // Assume that a flood which has paused is over. Only a lasting fix assumes that it resumes, if a volume would
        // then be full within an hour.
        if horizon != Horizon::Lasting || !volumes.iter().any(|volume| volume.pressure.is_soon_full()) {
            layout.end_paused_floods();
        }
        Self { space, layout, volumes, relief: ReliefSteps::default() }
    }

    fn is_rescue(&self) -> bool {
        self.layout.horizon != Horizon::Lasting
    }

    fn peak(&self, volume: Volume<'_>) -> u64 {
        self.layout.peaks().get(volume.index).copied().unwrap_or(0)
    }

    /// Returns the peak that the best moves leave.
    fn peak_after_moves(&self, volume: Volume<'_>) -> u64 {
        self.layout.relief(volume.index, &VolumeChange::default()).peak
    }

    /// Returns the highest peak that needs no further remedy.
    fn enough(&self, volume: Volume<'_>) -> u64 {
        if self.is_rescue() { full_at(volume.budget) } else { self.layout.part(volume.index, ENOUGH_PERCENT) }
    }

    /// Chooses the remedies for `volumes`, the one with the highest peak first. A volume may lose records if it is in
    /// danger itself, or if another one is and this one will fill too.
    fn plan(&mut self, mut volumes: Vec<Volume<'a>>) {
        let is_rescue = self.is_rescue();
        let justifies_loss =
            |volume: &Volume<'_>| is_in_danger(volume.budget) || !is_rescue && reaches(volume.pressure, FILLS_PERCENT);
        let has_danger = volumes.iter().any(justifies_loss);
        while !volumes.is_empty() {
            let peaks = self.layout.peaks();
            let peak = |volume: &Volume<'_>| peaks.get(volume.index).copied().unwrap_or(0);
            let percent = |volume: &Volume<'_>| volume.pressure.forecast.percent(peak(volume));
            let fullest = volumes.iter().enumerate().max_by_key(|(_, volume)| percent(volume));
            let volume = volumes.remove(fullest.map_or(0, |(at, _)| at));
            let may_lose = justifies_loss(&volume) || has_danger && volume.fills_at(peak(&volume));
            if is_rescue {
                if may_lose && peak(&volume) > self.enough(volume) {
                    self.make_fit(volume, !volume.is_held_by_limit());
                }
                self.await_rescue(volume);
            } else if percent(&volume) >= NEARLY_FULL && volume.budget.limit_due_in().is_none() {
                self.make_fit(volume, may_lose);
            } else if volume.pressure.is_tight() {
                self.await_kafka(volume, peak(&volume));
            }
        }
    }

    /// Adds the remedies for a volume, in the order that the module's comment lists. Without `may_lose`, only lossless
    /// ones.
    fn make_fit(&mut self, volume: Volume<'a>, may_lose: bool) {
        let enough = self.enough(volume);
        if self.take_harmless(volume, self.peak(volume).saturating_sub(enough)) {
            return;
        }
        self.stop_other_writer(volume);
        let excess = self.peak_after_moves(volume).saturating_sub(enough);
        let needs_loss = may_lose && excess > 0;
        if needs_loss {
            self.ask_about_file(volume, excess);
            self.ask_about_file_in_use(volume);
            self.limit_topics(volume);
        }
        let relief = self.layout.relief(volume.index, &VolumeChange::default());
        self.add_moves(volume, &relief.moves);
        if !needs_loss || relief.peak <= enough {
            return;
        }
        if self.is_rescue() {
            return self.delete_records(volume);
        }
        // Ask for a larger volume if this one would still reach 90%. That is tolerated if it has got a limit in the
        // last day, is not tight now, and would never be full.
        let is_tolerated =
            volume.pressure.limit_age.is_some() && !volume.pressure.is_tight() && relief.peak < volume.budget.total;
        if volume.pressure.forecast.percent(relief.peak) >= NEARLY_FULL && !is_tolerated {
            self.give_up(volume, relief.peak);
        }
    }

    /// Takes the remedies that lose nothing, apart from moves. Returns whether they free the `excess` bytes.
    fn take_harmless(&mut self, volume: Volume<'a>, mut excess: u64) -> bool {
        if self.space.has_tried(RouteAttempt::Remedy) {
            return false;
        }
        let filling = volume.pressure.fastest().and_then(|share| share.cause.topic());
        // If a compacted topic grows fastest, settings that make the log cleaner keep it small count as enough.
        if let Some(remedy) = volume.rows().find(|row| row.bounds_growth() && row.topic() == filling) {
            self.relief.harmless.push(RouteStep::Relieve(volume.change(remedy.clone())));
            return true;
        }
        for remedy in volume.rows().filter(|remedy| remedy.is_harmless() && !remedy.is_move()) {
            if excess > 0 && remedy.freed >= volume.budget.least_step().min(excess) {
                self.layout.free(volume.index, remedy.freed);
                self.relief.harmless.push(RouteStep::Relieve(volume.change(remedy.clone())));
                excess = excess.saturating_sub(remedy.freed);
            }
        }
        excess == 0
    }

    /// Asks the operator to stop the program that writes a growing file, so that no topic loses records for that file.
    fn stop_other_writer(&mut self, volume: Volume<'a>) {
        let mut growing = volume.pressure.shares.iter().filter(|share| share.bytes_per_s > 0);
        let is_notable = |next_hour: u64| next_hour.saturating_mul(WEEK_SECONDS / 3600) > volume.budget.headroom();
        let file = growing.find_map(|share| match &share.cause {
            UsageCause::File(path) if is_notable(share.next_hour) => Some(path.clone()),
            _ => None,
        });
        if let Some((path, list)) = file.zip(volume.list) {
            self.layout.stop_other_writers(volume.index);
            let step = StepKind::StopWriter { path, dir: list.dir.clone(), amount: list.target };
            self.relief.harmless.push(step.into());
        }
    }

    /// Asks about the largest file that may be needed, if all such files together free the `excess` bytes or it is
    /// large.
    fn ask_about_file(&mut self, volume: Volume<'a>, excess: u64) {
        if self.space.has_tried(RouteAttempt::Remedy) {
            return;
        }
        let all: u64 = volume.rows().filter(|remedy| remedy.may_be_needed()).map(|remedy| remedy.freed).sum();
        let least = if all >= excess { 0 } else { volume.budget.total / QUESTION_DIVISOR };
        let largest = volume.rows().filter(|remedy| remedy.may_be_needed()).max_by_key(|remedy| remedy.freed);
        if let Some(remedy) = largest
            && remedy.freed >= least
        {
            self.layout.free(volume.index, all);
            self.relief.harmless.push(RouteStep::Relieve(volume.change(remedy.clone())));
        }
    }

    fn ask_about_file_in_use(&mut self, volume: Volume<'a>) {
        let Some(list @ RemedyList { file_in_use: Some(file), .. }) = volume.list else { return };
        let excess = self.peak_after_moves(volume).saturating_sub(self.enough(volume));
        if excess > 0 && file.bytes >= excess.min(volume.budget.total / QUESTION_DIVISOR) {
            self.layout.free(volume.index, file.bytes);
            let step = StepKind::AskAboutFileInUse { file: file.clone(), dir: list.dir.clone(), amount: list.target };
            self.relief.harmless.push(step.into());
        }
    }

    /// Applies `moves` to the layout and adds a step for each, or one step that balances all log dirs.
    fn add_moves(&mut self, volume: Volume<'a>, moves: &[VolumeMove]) {
        let Some(list) = volume.list else {
            return self.add_later_moves(volume, moves);
        };
        if moves.len() > 1 && self.take_balance(volume) {
            return;
        }
        self.layout.apply_moves(moves);
        for VolumeMove { partition, to } in moves {
            let destination = self.volumes.get(*to).map(|volume| volume.budget);
            let Some(to) = destination.and_then(|budget| list.open_dirs.iter().find(|dir| budget.holds(dir))) else {
                continue;
            };
            let from = list.dir.clone();
            let action = RemedyAction::Move { partition: partition.clone(), from, to: to.clone(), catch_up: 0 };
            let remedy = Remedy {
                within_ms: Some(list.pending_ms),
                brokers: list.broker.into_iter().collect(),
                ..Remedy::new(action, list.movable.get(partition).copied().unwrap_or(0))
            };
            // If the destination lacks the space now, wait for Kafka to free it, unless a limit or a deletion comes
            // first.
            let has_room = destination.is_some_and(|budget| budget.move_room() >= remedy.freed);
            if has_room || !self.relief.losses.is_empty() {
                self.relief.moves.push(volume.change(remedy));
            } else {
                let within_ms = volume.budget.retention_delay_s() * 1000;
                self.wait(StepKind::AwaitFreeing { dir: to.clone(), bytes: remedy.freed, within_ms });
            }
        }
    }

    /// Takes the balance in place of several moves, if it makes the volume fit and overfills no other.
    fn take_balance(&mut self, volume: Volume<'a>) -> bool {
        let Some(remedy) = volume.rows().find(|remedy| matches!(remedy.action, RemedyAction::Balance(_))) else {
            return false;
        };
        let moves = self.moves_of(remedy);
        let mut balanced = self.layout.clone();
        balanced.apply_moves(&moves);
        let peaks = balanced.peaks();
        let stays_below = |index: usize, bytes: u64| peaks.get(index).is_some_and(|peak| *peak <= bytes);
        let fits = |planned: &VolumeMove| stays_below(planned.to, move_limit(self.layout.part(planned.to, 100)));
        if !stays_below(volume.index, self.enough(volume)) || !moves.iter().all(fits) {
            return false;
        }
        self.layout = balanced;
        self.relief.moves.push(volume.change(remedy.clone()));
        true
    }

    fn wait(&mut self, step: StepKind) {
        self.relief.rest.push(step.into());
    }

    /// Adds a wait for a tight volume while a limit, a deletion or a move has yet to free its space, or while its
    /// replicas catch up and so hide the write rates. The wait keeps the rescue from counting as finished.
    fn await_rescue(&mut self, volume: Volume<'a>) {
        if !volume.pressure.is_tight() {
            return;
        }
        let Some(list) = volume.list else { return };
        let dir = list.dir.clone();
        let bytes = list.pending;
        let excess = self.peak(volume).saturating_sub(self.enough(volume));
        // Kafka is freeing more than routine retention would: over 5% of the volume, and twice the writes until its
        // check.
        let is_unusual = bytes > volume.budget.headroom().max(2 * self.layout.written_until_check(volume.index));
        if (bytes > 0 || excess > 0)
            && let Some(seconds) = volume.budget.limit_due_in()
        {
            self.wait(StepKind::AwaitFreeing { dir, bytes, within_ms: seconds * 1000 });
        } else if list.is_moving_away || is_unusual || (1..=bytes).contains(&excess) {
            self.wait(StepKind::AwaitFreeing { dir, bytes, within_ms: list.pending_ms });
        } else if volume.awaits_catch_up() {
            self.wait(StepKind::AwaitCatchUp { dir });
        }
    }

    /// Adds the wait for a volume that raises the alarm, but will fall to `peak` bytes by itself or has a new limit.
    fn await_kafka(&mut self, volume: Volume<'a>, peak: u64) {
        let Some(list) = volume.list else { return };
        let dir = list.dir.clone();
        let step = if list.pending > 0 || volume.budget.limit_due_in().is_some() {
            StepKind::AwaitFreeing { dir, bytes: list.pending, within_ms: list.pending_ms }
        } else if volume.pressure.is_nearly_full() {
            let bytes = volume.budget.used().saturating_sub(peak);
            let seconds =
                self.layout.seconds_until_below(volume.index, self.layout.part(volume.index, NEARLY_FULL - 1));
            StepKind::AwaitFreeing { dir, bytes, within_ms: seconds.unwrap_or(WEEK_SECONDS) * 1000 }
        } else if volume.projection().is_catching_up() {
            StepKind::AwaitCatchUp { dir }
        } else {
            StepKind::AwaitSteadyRate { dir }
        };
        self.wait(step);
    }

    /// Asks the operator to enlarge a volume that reaches `peak` bytes after all lasting remedies. If Kafka is still
    /// freeing space or rolling a segment, it adds a wait instead.
    fn give_up(&mut self, volume: Volume<'a>, peak: u64) {
        let Some(list) = volume.list else { return };
        // A compaction that may free nothing loses nothing either, so it is worth a try before a larger volume.
        let may_shrink = |row: &&Remedy| matches!(row.action, RemedyAction::Roll { effect: RollEffect::MayShrink, .. });
        if let Some(roll) = volume.rows().filter(may_shrink).find(|row| !self.relief.has(row)) {
            self.relief.rest.push(RouteStep::Relieve(volume.change(roll.clone())));
        }
        let dir = list.dir.clone();
        let amount = list.target;
        let step = if list.pending > 0 {
            StepKind::AwaitFreeing { dir, bytes: list.pending, within_ms: list.pending_ms }
        } else if let Some(topic) = &list.rolling {
            StepKind::AwaitRoll { topic: topic.clone(), dir, amount }
        } else {
            StepKind::EnlargeVolume { dir, size: size_for(peak), amount, cleaner: list.cleaner_obstacle.clone() }
        };
        self.wait(step);
    }

    /// Limits the topic that floods the volume. As capacity advice, it then shortens all large topics if it must.
    fn limit_topics(&mut self, volume: Volume<'a>) {
        let mut tolerated = self.enough(volume);
        if self.peak_after_moves(volume) <= tolerated {
            return;
        }
        if let Some(topic) = self.flood_on(volume) {
            if !self.limit_flood(volume, &topic) {
                return;
            }
            tolerated = self.layout.part(volume.index, FILLS_PERCENT);
        }
        // After a limit in the last day, retention is shortened again only if the volume would be completely full.
        if volume.pressure.limit_age.is_some() {
            tolerated = volume.budget.total;
        }
        if !self.is_rescue() && self.peak_after_moves(volume) > tolerated {
            self.shorten_large_topics(volume);
        }
    }

    /// Returns the only topic that may lose records. A rescue limits it only while its flood continues.
    fn flood_on(&self, volume: Volume<'a>) -> Option<String> {
        let topic = self.layout.flood_on(volume.index).or_else(|| Some(volume.projection().limited_flood()?.0))?;
        let continues = self.space.budgets.iter().any(|budget| budget.growing_topic() == Some(topic));
        (continues || !self.is_rescue()).then(|| topic.to_owned())
    }

    /// Adds a size limit for the flooding `topic`, or else a segment roll. Returns whether it has a limit afterwards.
    fn limit_flood(&mut self, volume: Volume<'a>, topic: &str) -> bool {
        // Add nothing if the topic's limit is queued or has yet to act, or if the operator has spared the topic.
        let choices = self.space.choices;
        if choices.is_pending(topic) || choices.spared.contains(topic) || volume.budget.limit_due_in().is_some() {
            return false;
        }
        if self.is_rescue() {
            // The flood would fill the volume during a long move, so the limit must hold without it.
            let time_left = volume.pressure.full_in().unwrap_or(RESCUE_SECONDS);
            self.layout.forbid_moves(volume.index, |bytes| copy_seconds(bytes) > time_left);
        }
        let limit = self.layout.size_limit(volume.index, topic);
        let untried = if self.space.has_tried(RouteAttempt::SizeLimit) { None } else { limit };
        let Some(limit) = untried else {
            // Retention and compaction reach an active segment only once it is closed.
            let roll = volume.rows().find(|remedy| remedy.is_roll() && remedy.topic() == Some(topic));
            let new = roll.filter(|remedy| !self.relief.has(remedy));
            self.relief.losses.extend(new.map(|remedy| volume.change(remedy.clone())));
            return roll.is_none() && self.layout.has_size_limit(topic);
        };
        self.layout.set_limits(&limit.change());
        let freed = volume.projection().deleted_by(&limit.change());
        // Replace the limit that another volume got for this topic. The new one was sized with that one in effect.
        self.relief.losses.retain(|earlier| earlier.remedy.topic() != Some(topic));
        self.relief.losses.push(loss(volume, RemedyAction::Retention(limit), freed));
        true
    }

    /// Checks whether the topics may pay for the volume's growth. They do not for a move, or for growth without a name.
    fn is_filled_by_topics(&self, volume: Volume<'a>) -> bool {
        let cause = volume.pressure.fastest().map(|share| &share.cause);
        !matches!(cause, Some(UsageCause::Move | UsageCause::Unexplained))
            && !volume.awaits_catch_up()
            && self.space.choices.pending.is_empty()
    }

    /// Deletes the oldest records that a served volume cannot keep for the 12 hours.
    fn delete_records(&mut self, volume: Volume<'a>) {
        let Some(list) = volume.list else { return };
        if !self.is_filled_by_topics(volume) || self.space.has_tried(RouteAttempt::DeleteRecords) {
            return;
        }
        let mut logs = list.deletable.clone();
        logs.retain(|log| !self.layout.is_moved(&log.topic_partition));
        let budget = VolumeBudget { ordinary: volume.pressure.ordinary_growth(), ..volume.budget.clone() };
        let unread = GroupCommits::default();
        let candidates = Candidates {
            stale: &[],
            logs: &logs,
            uploaded: &BTreeSet::new(),
            groups: self.space.cluster.and_then(|cluster| cluster.commits.as_ref()).unwrap_or(&unread),
            others: &VolumeRemedies { budget, ..VolumeRemedies::default() },
        };
        let allowed = Choices { topics: self.space.choices.topics(), ..Choices::default() };
        let choices = free_space::with_records(&candidates, &allowed);
        let Some((bytes, choices)) = self.least_deletion(volume, &candidates, choices) else { return };
        let selection = candidates.select(bytes, &choices, &Marks::default());
        let mut cuts = Vec::new();
        for (&log, &SelectedSegments { count, cost, .. }) in &selection.plan.segments {
            if cost == DeletionCost::Records
                && let Some(log) = logs.get(log)
            {
                let newest = log.segments.iter().take(count).next_back();
                cuts.extend(newest.map(|segment| (log.topic_partition.clone(), segment.next_offset)));
            }
        }
        if cuts.is_empty() {
            let wait =
                StepKind::AwaitFreeing { dir: list.dir.clone(), bytes: selection.gain, within_ms: list.pending_ms };
            return self.wait(wait);
        }
        self.relief.losses.push(loss(volume, RemedyAction::DeleteRecords(cuts), selection.gain));
    }

    /// Returns the fewest bytes to select from `list` so that the volume lasts the 12 hours, and the choices for that.
    /// Returns `None` if it needs no deletion, or if none is enough.
    fn least_deletion(
        &self,
        volume: Volume<'a>,
        list: &Candidates<'_>,
        mut choices: Choices,
    ) -> Option<(u64, Choices)> {
        if self.flood_on(volume).is_some() {
            return None;
        }
        let lasts = |bytes: u64, choices: &Choices, seconds: u64| {
            let mut layout = self.layout.clone();
            layout.horizon = Horizon::Rescue(seconds);
            let selection = list.select(bytes, choices, &Marks::default());
            DeletedFiles::of(list, &selection).remove_from(&mut layout, volume.index);
            layout.peaks().get(volume.index).is_some_and(|peak| *peak <= self.enough(volume))
        };
        let is_repeated = list.logs.iter().any(|log| volume.pressure.is_restrained(&log.topic_partition.topic));
        // A running broker's volume that is half empty, or has had a deletion or a quota already, needs to last only 6
        // hours before records are deleted. Deleting earlier would cost much and gain little time.
        let is_half_empty = volume.budget.used() < volume.budget.total / 2;
        let can_wait = volume.list.is_some() && (is_repeated || is_half_empty);
        let seconds = if can_wait { REPEAT_SECONDS } else { RESCUE_SECONDS };
        let mut too_few = 0;
        let mut enough = volume.budget.total / MAX_DELETED_DIVISOR;
        if lasts(0, &choices, seconds) || !lasts(enough, &choices, DELETION_SECONDS) {
            return None;
        }
        // What Kafka is about to delete may be enough, as after an earlier deletion.
        let given_up = list.select(u64::MAX, &Choices { is_lossless: true, ..Choices::default() }, &Marks::default());
        let awaits_effect = is_repeated && volume.list.is_some_and(|list| list.pending > 0);
        if awaits_effect || lasts(given_up.gain, &choices, seconds) {
            return Some((given_up.gain, choices));
        }
        // Spare the topics at their size limit if the others are enough. They have not grown, and would soon refill.
        let mut sparing = choices.clone();
        for topic in volume.projection().topics_at_size_limit() {
            sparing.topics.insert(topic.to_owned(), false);
        }
        if sparing != choices && lasts(enough / 4, &sparing, DELETION_SECONDS) {
            choices = sparing;
        }
        while enough - too_few > (enough / PRECISION_DIVISOR).max(1) {
            let middle = u64::midpoint(too_few, enough);
            if lasts(middle, &choices, DELETION_SECONDS) {
                enough = middle;
            } else {
                too_few = middle;
            }
        }
        // Spare each topic whose loss does not help, as when its retention would delete those records within hours
        // anyway.
        let selection = list.select(enough, &choices, &Marks::default());
        enough = selection.gain;
        for (topic, bytes) in lost_by_topic(list, &selection).into_iter().take(MAX_CHECKED_TOPICS) {
            let mut sparing = choices.clone();
            sparing.topics.insert(topic.to_owned(), false);
            if lasts(enough - bytes, &sparing, DELETION_SECONDS) {
                (enough, choices) = (enough - bytes, sparing);
            }
        }
        Some((enough, choices))
    }

    /// Shortens the retention of all large topics by the same percentage (a `Fit`), so that the volume levels off.
    fn shorten_large_topics(&mut self, volume: Volume<'a>) {
        if !self.is_filled_by_topics(volume) || self.space.has_tried(RouteAttempt::Fit) {
            return;
        }
        let Some(mut fit) = self.layout.fit(volume.index, &self.space.choices.topics(), None) else { return };
        if !fit.is_proportionate {
            return;
        }
        self.layout.set_limits(&fit.change());
        // One plan shortens the topics of all volumes.
        let mut first = volume;
        if let Some(at) = self.relief.losses.iter().position(|change| change.remedy.fit().is_some())
            && let ClusterChange { dir, remedy: Remedy { action: RemedyAction::Fit(mut earlier), .. } } =
                self.relief.losses.remove(at)
        {
            earlier.merge(fit);
            fit = earlier;
            first = self.volumes.iter().copied().find(|other| other.budget.holds(&dir)).unwrap_or(volume);
        }
        let freed = first.projection().deleted_by(&fit.change());
        self.relief.losses.push(loss(first, RemedyAction::Fit(fit), freed));
    }
}

/// Returns the bytes of valid records that each topic loses, the most first.
fn lost_by_topic<'l>(list: &Candidates<'l>, selection: &Selection) -> Vec<(&'l str, u64)> {
    let mut topics: BTreeMap<&str, u64> = BTreeMap::new();
    for (at, segments) in &selection.plan.segments {
        if segments.cost == DeletionCost::Records
            && let Some(log) = list.logs.get(*at)
        {
            *topics.entry(&log.topic_partition.topic).or_default() += segments.freed_by_records;
        }
    }
    let mut topics = Vec::from_iter(topics);
    topics.order_by_key(|(_, bytes)| Reverse(*bytes));
    topics
}

fn loss(volume: Volume<'_>, action: RemedyAction, freed: u64) -> ClusterChange {
    volume.change(Remedy { within_ms: Some(volume.budget.retention_delay_s() * 1000), ..Remedy::new(action, freed) })
}
