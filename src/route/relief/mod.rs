//! Chooses how to free volumes that would fill while the broker runs. A *rescue* only makes them last 12 hours.
//! *Capacity advice*, the *lasting* fix, makes their usage level off for good.
//!
//! The planner works on a [`VolumeLayout`], which simulates the usage of all volumes until its [`Horizon`]. It takes
//! the volume with the highest *peak* (predicted usage) first, and simulates each remedy before it chooses the next:
//!
//! 1. Remedies that lose nothing, such as deleting a heap dump.
//! 2. Moves, if they are enough.
//! 3. A question about a file that may be needed, if that is enough or the file is large.
//! 4. A size limit (`retention.bytes`) for a *flood*, which is a topic whose writes are filling the volume.
//! 5. For a rescue, the oldest records. For capacity, the same share of the retention of all large topics.
//! 6. For capacity, a larger volume.
//!
//! A volume is *served* if a running broker uses it, and *tight* if it is 90% full or will be full within a day. The
//! *quota* is the temporary one with which krescue slows all producers. A served volume has a `RemedyList`, whose
//! `pending` bytes Kafka is already freeing. A kind of remedy is left out once its plan has failed (`has_tried`).

pub(super) mod ahead;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::{ClusterChange, RouteAttempt, RouteStep, SpaceContext};
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{
    Candidates, Choices, DeletionCost, GroupCommits, Marks, Remedy, RemedyAction, RemedyList, RollEffect,
    SelectedSegments, Selection, VolumeRemedies,
};
use crate::plan::volumes::{
    Horizon, NEARLY_FULL, Pressure, Projection, RESCUE_SECONDS, UsageCause, VolumeChange, VolumeLayout, VolumeMove,
    WEEK_SECONDS, move_limit, volume_size_for,
};
use crate::route::free_space::DeletedFiles;
use crate::route::next_step::StepKind;
use crate::route::{copy_seconds, free_space};
use crate::terms::Order;

/// A volume with less than one part in this many free is taken to be full.
const FULL_DIVISOR: u64 = 400;
/// A lasting fix is enough if the volume then peaks at this usage, at which it is not tight.
const ENOUGH_PERCENT: u64 = NEARLY_FULL - 2;
/// A volume that is not tight justifies a shorter retention only if it will reach this usage.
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

/// Checks whether a volume needs attention: it is tight, or its history shows that it will be within a week.
pub(crate) fn is_at_risk(pressure: &Pressure) -> bool {
    pressure.is_tight() || reaches_within_week(pressure, NEARLY_FULL)
}

/// Returns the volumes that are at risk, and those that will fill at their long-term write rates, so that one fix
/// covers them all. A pause or the quota can hide those rates. Without a volume at risk or a quota, it returns none.
pub(super) fn volumes_to_fix(space: SpaceContext<'_>) -> Vec<&VolumeBudget> {
    if !space.pressures().any(|pressure| is_at_risk(pressure) || pressure.quota_age.is_some()) {
        return Vec::new();
    }
    let Planner { layout, volumes, .. } = Planner::new(space, Horizon::Lasting);
    let needs_fix = |(volume, peak): &(Volume<'_>, u64)| is_at_risk(volume.pressure) || volume.fills_at(*peak);
    volumes.into_iter().zip(layout.peaks()).filter(needs_fix).map(|(volume, _)| volume.budget).collect()
}

/// Checks whether the usage reaches `percent` within a week. A flood whose rate has jumped is assumed to continue.
/// Otherwise, each rate counts only as far ahead as its history supports.
fn reaches_within_week(pressure: &Pressure, percent: u64) -> bool {
    let forecast = &pressure.forecast;
    let is_flooded = pressure.flood().is_some_and(|(_, share)| share.has_jumped);
    let growth = if is_flooded {
        forecast.sustained.peak_need(pressure.projection.forecast_span_s().min(WEEK_SECONDS))
    } else {
        forecast.proved.peak_need(WEEK_SECONDS)
    };
    forecast.percent(forecast.used.saturating_add(growth)) >= percent
}

pub(super) fn full_threshold(budget: &VolumeBudget) -> u64 {
    budget.total - budget.total / FULL_DIVISOR
}

/// Returns the volumes as they would be without the quota, with the limits that are set or wait to be set.
pub(super) fn layout_without_quota(space: SpaceContext<'_>, horizon: Horizon) -> VolumeLayout {
    let mut layout = VolumeLayout::from_projections(space.pressures().map(|pressure| &*pressure.projection));
    layout.horizon = horizon;
    for topic in space.budgets.iter().filter_map(VolumeBudget::flood_topic) {
        layout.add_flood(topic);
    }
    for (topic, limits) in space.cluster.iter().flat_map(|cluster| &cluster.limits) {
        layout.replace_limits(topic, *limits);
    }
    for limit in &space.choices.pending_limits {
        layout.set_limits(&limit.volume_change());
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
    /// The waits for Kafka, and what only the operator can do.
    follow_ups: Vec<RouteStep>,
}

impl ReliefSteps {
    pub(super) fn for_served_volumes(
        space: SpaceContext<'_>,
        lists: &[RemedyList],
        horizon: Horizon,
    ) -> Vec<RouteStep> {
        let mut planner = Planner::new(space, horizon);
        for list in lists.iter().filter(|list| list.broker.is_some()) {
            let accepts_moves = |budget: &VolumeBudget| list.open_dirs.iter().any(|dir| budget.has_dir(dir));
            let destinations =
                planner.volumes.iter().filter(|volume| accepts_moves(volume.budget)).map(|volume| volume.index);
            planner.layout.allow_moves(list.movable.keys().cloned(), destinations);
        }
        let mut volumes = planner.volumes.clone();
        for volume in &mut volumes {
            volume.list = lists.iter().find(|list| volume.budget.has_dir(&list.dir));
        }
        volumes.retain(|volume| volume.list.is_some());
        planner.plan(volumes);
        let Self { harmless, losses, moves, follow_ups } = planner.steps;
        harmless
            .into_iter()
            .chain(losses.into_iter().chain(moves).map(RouteStep::ChangeCluster))
            .chain(follow_ups)
            .collect()
    }

    fn has_remedy(&self, remedy: &Remedy) -> bool {
        let is_harmless = self.harmless.iter().any(|step| step.remedy() == Some(remedy));
        is_harmless || self.losses.iter().any(|change| change.remedy == *remedy)
    }
}

/// A volume at `index` in the layout, and the remedies that can free it.
#[derive(Clone, Copy)]
struct Volume<'a> {
    index: usize,
    budget: &'a VolumeBudget,
    pressure: &'a Pressure,
    list: Option<&'a RemedyList>,
    /// The files that are not Kafka's, if it has no list because its broker is stopped.
    other_files: &'a [Remedy],
}

impl<'a> Volume<'a> {
    fn remedies(&self) -> impl Iterator<Item = &'a Remedy> + use<'a> {
        self.list.into_iter().flat_map(|list| &list.remedies).chain(self.other_files)
    }

    fn cluster_change(&self, remedy: Remedy) -> ClusterChange {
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
    fn lasts_by_limit(&self) -> bool {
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

/// Checks whether a volume is tight, lacks space, or has room only because a quota or a cleanup has curbed its flood.
fn is_in_danger(budget: &VolumeBudget) -> bool {
    let Some(pressure) = &budget.pressure else { return false };
    let is_held_back = budget.growing_topic().is_some_and(|topic| pressure.is_restrained(topic));
    pressure.is_tight() || budget.required_bytes() > 0 || is_held_back
}

/// Chooses the remedies for one volume after the other, and applies each to its layout.
struct Planner<'a> {
    space: SpaceContext<'a>,
    layout: VolumeLayout,
    volumes: Vec<Volume<'a>>,
    steps: ReliefSteps,
}

impl<'a> Planner<'a> {
    fn new(space: SpaceContext<'a>, horizon: Horizon) -> Self {
        let volume = |(index, (budget, pressure))| Volume { index, budget, pressure, list: None, other_files: &[] };
        let volumes: Vec<_> = space.measured_volumes().enumerate().map(volume).collect();
        let mut layout = layout_without_quota(space, horizon);
        for volume in &volumes {
            layout.occupy(volume.index, volume.budget.lasting_startup_bytes());
        }
        // Assume that a flood which has paused is over. Only a lasting fix assumes that it resumes, if a volume would
        // then be full within an hour.
        if horizon != Horizon::Lasting || !volumes.iter().any(|volume| volume.pressure.is_soon_full()) {
            layout.end_paused_floods();
        }
        Self { space, layout, volumes, steps: ReliefSteps::default() }
    }

    fn is_rescue(&self) -> bool {
        self.layout.horizon != Horizon::Lasting
    }

    fn peak(&self, volume: Volume<'_>) -> u64 {
        self.layout.peaks().get(volume.index).copied().unwrap_or(0)
    }

    fn peak_after_moves(&self, volume: Volume<'_>) -> u64 {
        self.layout.best_moves(volume.index, &VolumeChange::default()).peak
    }

    /// Returns the highest peak that needs no further remedy.
    fn allowed_peak(&self, volume: Volume<'_>) -> u64 {
        if self.is_rescue() {
            full_threshold(volume.budget)
        } else {
            self.layout.bytes_at_percent(volume.index, ENOUGH_PERCENT)
        }
    }

    /// Chooses the remedies for `volumes`, the one with the highest peak first. A volume may lose records if it is in
    /// danger itself, or if another one is and this one will fill too.
    fn plan(&mut self, mut volumes: Vec<Volume<'a>>) {
        let is_rescue = self.is_rescue();
        let justifies_loss = |volume: &Volume<'_>| {
            is_in_danger(volume.budget) || !is_rescue && reaches_within_week(volume.pressure, FILLS_PERCENT)
        };
        let has_danger = volumes.iter().any(justifies_loss);
        while !volumes.is_empty() {
            let peaks = self.layout.peaks();
            let peak = |volume: &Volume<'_>| peaks.get(volume.index).copied().unwrap_or(0);
            let percent = |volume: &Volume<'_>| volume.pressure.forecast.percent(peak(volume));
            let fullest = volumes.iter().enumerate().max_by_key(|(_, volume)| percent(volume));
            let volume = volumes.remove(fullest.map_or(0, |(at, _)| at));
            let may_lose = justifies_loss(&volume) || has_danger && volume.fills_at(peak(&volume));
            if is_rescue {
                if may_lose && peak(&volume) > self.allowed_peak(volume) {
                    self.make_fit(volume, !volume.lasts_by_limit());
                }
                self.add_wait_for_rescue(volume);
            } else if percent(&volume) >= NEARLY_FULL && volume.budget.limit_due_in().is_none() {
                self.make_fit(volume, may_lose);
            } else if volume.pressure.is_tight() {
                self.add_wait_for_lasting_fix(volume, peak(&volume));
            }
        }
    }

    /// Adds the remedies in the order that the module's comment lists. Without `may_lose`, it adds only lossless ones.
    fn make_fit(&mut self, volume: Volume<'a>, may_lose: bool) {
        let allowed_peak = self.allowed_peak(volume);
        if self.add_harmless_remedies(volume, self.peak(volume).saturating_sub(allowed_peak)) {
            return;
        }
        self.stop_other_writer(volume);
        let excess = self.peak_after_moves(volume).saturating_sub(allowed_peak);
        let needs_loss = may_lose && excess > 0;
        if needs_loss {
            self.ask_about_file(volume, excess);
            self.ask_about_file_in_use(volume);
            self.limit_topics(volume);
        }
        let after_moves = self.layout.best_moves(volume.index, &VolumeChange::default());
        self.add_moves(volume, &after_moves.moves);
        if !needs_loss || after_moves.peak <= allowed_peak {
            return;
        }
        if self.is_rescue() {
            return self.delete_records(volume);
        }
        // Ask for a larger volume if this one would still reach 90%. That is tolerated if it has got a limit in the
        // last day, is not tight now, and would never be full.
        let is_tolerated = volume.pressure.limit_age.is_some()
            && !volume.pressure.is_tight()
            && after_moves.peak < volume.budget.total;
        if volume.pressure.forecast.percent(after_moves.peak) >= NEARLY_FULL && !is_tolerated {
            self.ask_for_larger_volume(volume, after_moves.peak);
        }
    }

    /// Adds the remedies that lose nothing, apart from moves. Returns whether they free the `excess` bytes.
    fn add_harmless_remedies(&mut self, volume: Volume<'a>, mut excess: u64) -> bool {
        if self.space.has_tried(RouteAttempt::OtherRemedy) {
            return false;
        }
        let fastest_topic = volume.pressure.fastest().and_then(|share| share.cause.topic());
        // If a compacted topic grows fastest, settings that make the log cleaner keep it small count as enough.
        if let Some(remedy) = volume.remedies().find(|row| row.bounds_growth() && row.topic() == fastest_topic) {
            self.steps.harmless.push(RouteStep::ChangeCluster(volume.cluster_change(remedy.clone())));
            return true;
        }
        for remedy in volume.remedies().filter(|remedy| remedy.is_harmless() && !remedy.is_move()) {
            if excess > 0 && remedy.freed >= volume.budget.worthwhile_bytes().min(excess) {
                self.layout.free(volume.index, remedy.freed);
                self.steps.harmless.push(RouteStep::ChangeCluster(volume.cluster_change(remedy.clone())));
                excess = excess.saturating_sub(remedy.freed);
            }
        }
        excess == 0
    }

    /// Asks the operator to stop the program that writes a growing file, so that no topic loses records for that file.
    fn stop_other_writer(&mut self, volume: Volume<'a>) {
        let mut growing = volume.pressure.shares.iter().filter(|share| share.bytes_per_s > 0);
        // The file counts if a week of its growth exceeds the room that a cleanup leaves for new records.
        let is_notable = |next_hour: u64| next_hour.saturating_mul(WEEK_SECONDS / 3600) > volume.budget.headroom();
        let file = growing.find_map(|share| match &share.cause {
            UsageCause::File(path) if is_notable(share.next_hour) => Some(path.clone()),
            _ => None,
        });
        if let Some((path, list)) = file.zip(volume.list) {
            self.layout.stop_other_writers(volume.index);
            let step = StepKind::StopWriter { path, dir: list.dir.clone(), amount: list.target };
            self.steps.harmless.push(step.into());
        }
    }

    /// Asks about the largest file that may be needed, if it is large or all such files free the `excess` bytes.
    fn ask_about_file(&mut self, volume: Volume<'a>, excess: u64) {
        if self.space.has_tried(RouteAttempt::OtherRemedy) {
            return;
        }
        let all_bytes: u64 = volume.remedies().filter(|remedy| remedy.may_be_needed()).map(|remedy| remedy.freed).sum();
        let min_bytes = if all_bytes >= excess { 0 } else { volume.budget.total / QUESTION_DIVISOR };
        let largest = volume.remedies().filter(|remedy| remedy.may_be_needed()).max_by_key(|remedy| remedy.freed);
        if let Some(remedy) = largest
            && remedy.freed >= min_bytes
        {
            // The step asks about one file, but the remedies after it are planned as if all these files were deleted.
            self.layout.free(volume.index, all_bytes);
            self.steps.harmless.push(RouteStep::ChangeCluster(volume.cluster_change(remedy.clone())));
        }
    }

    /// Asks about a file that krescue does not delete because a program uses it, if the file is large or is enough.
    fn ask_about_file_in_use(&mut self, volume: Volume<'a>) {
        let Some(list @ RemedyList { file_in_use: Some(file), .. }) = volume.list else { return };
        let excess = self.peak_after_moves(volume).saturating_sub(self.allowed_peak(volume));
        if excess > 0 && file.bytes >= excess.min(volume.budget.total / QUESTION_DIVISOR) {
            self.layout.free(volume.index, file.bytes);
            let step = StepKind::AskAboutFileInUse { file: file.clone(), dir: list.dir.clone(), amount: list.target };
            self.steps.harmless.push(step.into());
        }
    }

    /// Applies `moves` to the layout and adds a step for each, or one step that balances all log dirs.
    fn add_moves(&mut self, volume: Volume<'a>, moves: &[VolumeMove]) {
        let Some(list) = volume.list else { return self.add_later_moves(volume, moves) };
        if moves.len() > 1 && self.try_balance(volume) {
            return;
        }
        self.layout.apply_moves(moves);
        for VolumeMove { partition, to } in moves {
            let destination = self.volumes.get(*to).map(|volume| volume.budget);
            let Some(to) = destination.and_then(|budget| list.open_dirs.iter().find(|dir| budget.has_dir(dir))) else {
                continue;
            };
            let from = list.dir.clone();
            let action = RemedyAction::Move { partition: partition.clone(), from, to: to.clone(), catch_up: 0 };
            let remedy = Remedy {
                within_ms: Some(list.pending_ms),
                brokers: list.broker.into_iter().collect(),
                ..Remedy::new(action, list.movable.get(partition).copied().unwrap_or(0))
            };
            // If the destination lacks the space, wait for Kafka to free it, unless a limit or a deletion comes first.
            let has_room = destination.is_some_and(|budget| budget.move_room() >= remedy.freed);
            if has_room || !self.steps.losses.is_empty() {
                self.steps.moves.push(volume.cluster_change(remedy));
            } else {
                let within_ms = volume.budget.retention_delay_s() * 1000;
                self.add_follow_up(StepKind::AwaitFreeing { dir: to.clone(), bytes: remedy.freed, within_ms });
            }
        }
    }

    /// Takes the balance in place of several moves, if it makes the volume fit and overfills no other.
    fn try_balance(&mut self, volume: Volume<'a>) -> bool {
        let Some(remedy) = volume.remedies().find(|remedy| matches!(remedy.action, RemedyAction::Balance(_))) else {
            return false;
        };
        let moves = self.moves_of(remedy);
        let mut balanced = self.layout.clone();
        balanced.apply_moves(&moves);
        let peaks = balanced.peaks();
        let stays_below = |index: usize, bytes: u64| peaks.get(index).is_some_and(|peak| *peak <= bytes);
        let fits =
            |planned: &VolumeMove| stays_below(planned.to, move_limit(self.layout.bytes_at_percent(planned.to, 100)));
        if !stays_below(volume.index, self.allowed_peak(volume)) || !moves.iter().all(fits) {
            return false;
        }
        self.layout = balanced;
        self.steps.moves.push(volume.cluster_change(remedy.clone()));
        true
    }

    fn add_follow_up(&mut self, step: StepKind) {
        self.steps.follow_ups.push(step.into());
    }

    /// Adds a wait for a tight volume while a limit, a deletion or a move has yet to free its space, or while its
    /// replicas catch up and so hide the write rates. The wait keeps the rescue from counting as finished.
    fn add_wait_for_rescue(&mut self, volume: Volume<'a>) {
        if !volume.pressure.is_tight() {
            return;
        }
        let Some(list) = volume.list else { return };
        let dir = list.dir.clone();
        let bytes = list.pending;
        let excess = self.peak(volume).saturating_sub(self.allowed_peak(volume));
        // Routine retention frees at most 5% of the volume, or twice the writes until the next retention check.
        let exceeds_routine = bytes > volume.budget.headroom().max(2 * self.layout.written_until_check(volume.index));
        let pending_covers_excess = (1..=bytes).contains(&excess);
        if (bytes > 0 || excess > 0)
            && let Some(seconds) = volume.budget.limit_due_in()
        {
            self.add_follow_up(StepKind::AwaitFreeing { dir, bytes, within_ms: seconds * 1000 });
        } else if list.is_moving_away || exceeds_routine || pending_covers_excess {
            self.add_follow_up(StepKind::AwaitFreeing { dir, bytes, within_ms: list.pending_ms });
        } else if volume.awaits_catch_up() {
            self.add_follow_up(StepKind::AwaitCatchUp { dir });
        }
    }

    /// Adds the wait for a tight volume that will fall to `peak` bytes by itself or has a new limit.
    fn add_wait_for_lasting_fix(&mut self, volume: Volume<'a>, peak: u64) {
        let Some(list) = volume.list else { return };
        let dir = list.dir.clone();
        let step = if list.pending > 0 || volume.budget.limit_due_in().is_some() {
            StepKind::AwaitFreeing { dir, bytes: list.pending, within_ms: list.pending_ms }
        } else if volume.pressure.is_nearly_full() {
            let bytes = volume.budget.used().saturating_sub(peak);
            let seconds = self
                .layout
                .seconds_until_below(volume.index, self.layout.bytes_at_percent(volume.index, NEARLY_FULL - 1));
            StepKind::AwaitFreeing { dir, bytes, within_ms: seconds.unwrap_or(WEEK_SECONDS) * 1000 }
        } else if volume.projection().is_catching_up() {
            StepKind::AwaitCatchUp { dir }
        } else {
            StepKind::AwaitSteadyRate { dir }
        };
        self.add_follow_up(step);
    }

    /// Asks the operator to enlarge a volume that reaches `peak` bytes after all lasting remedies. If Kafka is still
    /// freeing space or rolling a segment, it adds a wait instead.
    fn ask_for_larger_volume(&mut self, volume: Volume<'a>, peak: u64) {
        let Some(list) = volume.list else { return };
        // A compaction that may free nothing loses nothing either, so it is worth a try before a larger volume.
        let may_shrink = |row: &&Remedy| matches!(row.action, RemedyAction::Roll { effect: RollEffect::MayShrink, .. });
        if let Some(roll) = volume.remedies().filter(may_shrink).find(|row| !self.steps.has_remedy(row)) {
            self.steps.follow_ups.push(RouteStep::ChangeCluster(volume.cluster_change(roll.clone())));
        }
        let dir = list.dir.clone();
        let amount = list.target;
        let step = if list.pending > 0 {
            StepKind::AwaitFreeing { dir, bytes: list.pending, within_ms: list.pending_ms }
        } else if let Some(topic) = &list.rolling_topic {
            StepKind::AwaitRoll { topic: topic.clone(), dir, amount }
        } else {
            StepKind::EnlargeVolume { dir, size: volume_size_for(peak), amount, cleaner: list.cleaner_obstacle.clone() }
        };
        self.add_follow_up(step);
    }

    /// Limits the topic that floods the volume. As capacity advice, it then shortens all large topics if it must.
    fn limit_topics(&mut self, volume: Volume<'a>) {
        let mut tolerated_peak = self.allowed_peak(volume);
        if self.peak_after_moves(volume) <= tolerated_peak {
            return;
        }
        if let Some(topic) = self.flood_on(volume) {
            if !self.limit_flood(volume, &topic) {
                return;
            }
            // Once the flood is limited, the other topics keep their retention unless the volume still reaches 95%.
            tolerated_peak = self.layout.bytes_at_percent(volume.index, FILLS_PERCENT);
        }
        // After a limit in the last day, retention is shortened again only if the volume would be completely full.
        if volume.pressure.limit_age.is_some() {
            tolerated_peak = volume.budget.total;
        }
        if !self.is_rescue() && self.peak_after_moves(volume) > tolerated_peak {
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
        if choices.has_pending_limit(topic)
            || choices.spared_topics.contains(topic)
            || volume.budget.limit_due_in().is_some()
        {
            return false;
        }
        if self.is_rescue() {
            // The flood would fill the volume during a long move, so the limit must hold without it.
            let time_left = volume.pressure.full_in().unwrap_or(RESCUE_SECONDS);
            self.layout.forbid_moves(volume.index, |bytes| copy_seconds(bytes) > time_left);
        }
        // The limit is sized for the moves that it makes possible.
        let limit = self.layout.size_limit(volume.index, topic);
        let plannable = if self.space.has_tried(RouteAttempt::SizeLimit) { None } else { limit };
        let Some(limit) = plannable else {
            // Retention and compaction reach an active segment only once it is closed.
            let roll = volume.remedies().find(|remedy| remedy.is_roll() && remedy.topic() == Some(topic));
            let new_roll = roll.filter(|remedy| !self.steps.has_remedy(remedy));
            self.steps.losses.extend(new_roll.map(|remedy| volume.cluster_change(remedy.clone())));
            return roll.is_none() && self.layout.has_size_limit(topic);
        };
        self.layout.set_limits(&limit.change());
        let freed = volume.projection().deleted_by(&limit.change());
        // Replace the limit that another volume got for this topic. The new one was sized with that one in effect.
        self.steps.losses.retain(|earlier| earlier.remedy.topic() != Some(topic));
        self.steps.losses.push(lossy_change(volume, RemedyAction::Retention(limit), freed));
        true
    }

    /// Checks whether topics may lose records for the volume's growth. They may not for a move or an unknown cause.
    fn may_topics_lose_records(&self, volume: Volume<'a>) -> bool {
        let cause = volume.pressure.fastest().map(|share| &share.cause);
        !matches!(cause, Some(UsageCause::Move | UsageCause::Unexplained))
            && !volume.awaits_catch_up()
            && self.space.choices.pending_limits.is_empty()
    }

    /// Deletes the oldest records that a served volume cannot keep for the 12 hours.
    fn delete_records(&mut self, volume: Volume<'a>) {
        let Some(list) = volume.list else { return };
        if !self.may_topics_lose_records(volume) || self.space.has_tried(RouteAttempt::DeleteRecords) {
            return;
        }
        let mut logs = list.deletable.clone();
        logs.retain(|log| !self.layout.is_moved(&log.topic_partition));
        let budget = VolumeBudget { ordinary_growth: volume.pressure.ordinary_growth(), ..volume.budget.clone() };
        let no_commits = GroupCommits::default();
        let candidates = Candidates {
            stale: &[],
            logs: &logs,
            uploaded: &BTreeSet::new(),
            groups: self.space.cluster.and_then(|cluster| cluster.commits.as_ref()).unwrap_or(&no_commits),
            volume: &VolumeRemedies { budget, ..VolumeRemedies::default() },
        };
        let allowed = Choices { topics: self.space.choices.topic_choices(), ..Choices::default() };
        let choices = free_space::allow_record_loss(&candidates, &allowed);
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
            return self.add_follow_up(wait);
        }
        self.steps.losses.push(lossy_change(volume, RemedyAction::DeleteRecords(cuts), selection.gain));
    }

    /// Returns the fewest bytes to select from `list` so that the volume lasts the 12 hours, and the choices for that.
    /// Returns `None` if it needs no deletion, or if none is enough.
    fn least_deletion(
        &self,
        volume: Volume<'a>,
        list: &Candidates<'_>,
        mut choices: Choices,
    ) -> Option<(u64, Choices)> {
        // A flooded volume gets a size limit on the flood instead, because no other topic may lose records.
        if self.flood_on(volume).is_some() {
            return None;
        }
        let select = |bytes: u64, choices: &Choices| list.select(bytes, choices, &Marks::default());
        let lasts = |bytes: u64, choices: &Choices, seconds: u64| {
            let mut layout = self.layout.clone();
            layout.horizon = Horizon::Rescue(seconds);
            DeletedFiles::of(list, &select(bytes, choices)).remove_from(&mut layout, volume.index);
            layout.peaks().get(volume.index).is_some_and(|peak| *peak <= self.allowed_peak(volume))
        };
        let was_restrained = list.logs.iter().any(|log| volume.pressure.is_restrained(&log.topic_partition.topic));
        // A running broker's volume that is half empty, or has had a deletion or a quota already, needs to last only 6
        // hours before records are deleted. Deleting earlier would cost much and gain little time.
        let is_half_empty = volume.budget.used() < volume.budget.total / 2;
        let can_wait = volume.list.is_some() && (was_restrained || is_half_empty);
        let seconds = if can_wait { REPEAT_SECONDS } else { RESCUE_SECONDS };
        let max_bytes = volume.budget.total / MAX_DELETED_DIVISOR;
        if lasts(0, &choices, seconds) || !lasts(max_bytes, &choices, DELETION_SECONDS) {
            return None;
        }
        // What Kafka is about to delete may be enough, as after an earlier deletion.
        let lossless_bytes = select(u64::MAX, &Choices { is_lossless: true, ..Choices::default() }).gain;
        let awaits_effect = was_restrained && volume.list.is_some_and(|list| list.pending > 0);
        if awaits_effect || lasts(lossless_bytes, &choices, seconds) {
            return Some((lossless_bytes, choices));
        }
        // Spare the topics at their size limit, which have not grown and would soon refill. That requires the other
        // topics to be enough with a small deletion, at most a quarter of `max_bytes`.
        let mut sparing = choices.clone();
        for topic in volume.projection().topics_at_size_limit() {
            sparing.topics.insert(topic.to_owned(), false);
        }
        if sparing != choices && lasts(max_bytes / 4, &sparing, DELETION_SECONDS) {
            choices = sparing;
        }
        let fewest_bytes = bisect(max_bytes, |bytes| lasts(bytes, &choices, DELETION_SECONDS));
        let selection = select(fewest_bytes, &choices);
        let mut bytes = selection.gain;
        // Spare each topic whose loss does not help, as when its retention would delete those records within hours.
        for (topic, topic_bytes) in lost_by_topic(list, &selection).into_iter().take(MAX_CHECKED_TOPICS) {
            let mut sparing = choices.clone();
            sparing.topics.insert(topic.to_owned(), false);
            if lasts(bytes - topic_bytes, &sparing, DELETION_SECONDS) {
                bytes -= topic_bytes;
                choices = sparing;
            }
        }
        Some((bytes, choices))
    }

    /// Shortens the retention of all large topics by the same percentage (a `Fit`), so that the volume levels off.
    fn shorten_large_topics(&mut self, volume: Volume<'a>) {
        if !self.may_topics_lose_records(volume) || self.space.has_tried(RouteAttempt::ShortenRetention) {
            return;
        }
        let Some(mut fit) = self.layout.fit_time_limits(volume.index, &self.space.choices.topic_choices(), None) else {
            return;
        };
        // The shortened topics must hold enough of the volume to be its problem, unless the operator chose them.
        if !fit.is_proportionate {
            return;
        }
        self.layout.set_limits(&fit.change());
        // One plan shortens the topics of all volumes, so merge this into the step of an earlier volume.
        let mut first_volume = volume;
        if let Some(at) = self.steps.losses.iter().position(|change| change.remedy.fit().is_some())
            && let ClusterChange { dir, remedy: Remedy { action: RemedyAction::Fit(mut earlier), .. } } =
                self.steps.losses.remove(at)
        {
            earlier.merge(fit);
            fit = earlier;
            first_volume = self.volumes.iter().copied().find(|other| other.budget.has_dir(&dir)).unwrap_or(volume);
        }
        let freed = first_volume.projection().deleted_by(&fit.change());
        self.steps.losses.push(lossy_change(first_volume, RemedyAction::Fit(fit), freed));
    }
}

/// Returns about the fewest bytes for which `is_enough` holds, given an amount that is known to be `enough`.
fn bisect(mut enough: u64, is_enough: impl Fn(u64) -> bool) -> u64 {
    let mut too_few = 0;
    while enough - too_few > (enough / PRECISION_DIVISOR).max(1) {
        let middle = u64::midpoint(too_few, enough);
        if is_enough(middle) {
            enough = middle;
        } else {
            too_few = middle;
        }
    }
    enough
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

fn lossy_change(volume: Volume<'_>, action: RemedyAction, freed: u64) -> ClusterChange {
    volume.cluster_change(Remedy {
        within_ms: Some(volume.budget.retention_delay_s() * 1000),
        ..Remedy::new(action, freed)
    })
}
