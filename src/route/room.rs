//! Stage 3: makes room on the volumes that Kafka does not serve.

use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use super::amount::{self, Amount, Size};
use super::relief::ahead;
use super::repairs::find_repair;
use super::step::{End, Stage, end_with, need};
use super::{Attempt, Cleanups, Outcome, ShortVolume, Space, Step, Unread};
use crate::check::step::{RestartCause, SpaceStep};
use crate::log::FindingCode;
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{
    Also, Candidates, Choices, CleanerNeed, CleanupChoice, DeletionCost, Marks, Remedy, Selection, VolumeGoal,
    VolumeList,
};
use crate::terms::{Order, Timestamp};

/// No record is deleted while more than one part in this many of the need may be records that leaders have deleted.
const DOUBTFUL_DIVISOR: u64 = 8;

/// What a cleanup frees on one volume.
#[derive(Debug, Clone)]
pub(crate) struct VolumeCleanup {
    pub(crate) dir: PathBuf,
    pub(crate) target: u64,
    pub(crate) choices: Choices,
    pub(crate) selection: Selection,
    pub(crate) budget: VolumeBudget,
    /// The number of partitions that lose all their records.
    pub(crate) emptied: usize,
    pub(crate) deleted: Vec<DeletedSegments>,
    pub(super) stale_bytes: u64,
    /// The compaction that lacks the least room for its first survivors, if any lacks some.
    pub(crate) blocked_compaction: Option<Remedy>,
}

/// The oldest segments that a cleanup deletes from one partition.
#[derive(Debug, Clone)]
pub(crate) struct DeletedSegments {
    pub(super) dir: PathBuf,
    pub(super) count: usize,
    pub(super) bytes: u64,
    /// The time of the newest valid record among them.
    pub(crate) newest: Option<Timestamp>,
}

impl VolumeCleanup {
    pub(crate) fn new(dir: &Path, list: &Candidates<'_>, target: u64, choices: Choices) -> Self {
        let selection = list.select(target, &choices, &list.marks(&choices.rows).unwrap_or_default());
        let emptied = list.emptied(&selection).into_iter();
        let emptied = emptied.filter(|log| log.segments.iter().any(|segment| !segment.past_retention)).count();
        let deleted = deleted_segments(list, &selection);
        let stale_bytes = stale_bytes(list, &selection);
        let budget = list.others.budget.clone();
        let blocked = list.others.ways.iter().filter(|way| way.lacks() > 0);
        let blocked_compaction = blocked.min_by_key(|way| way.lacks()).cloned();
        Self {
            dir: dir.to_owned(),
            target,
            choices,
            selection,
            budget,
            emptied,
            deleted,
            stale_bytes,
            blocked_compaction,
        }
    }

    pub(super) fn loses_records(&self) -> bool {
        !self.choices.is_lossless
    }

    fn is_short(&self) -> bool {
        self.selection.plan.missing > 0
    }

    pub(super) fn moves_growth(&self) -> bool {
        let mut moved = self.selection.marked().filter(|way| way.is_move()).filter_map(Remedy::topic);
        moved
            .any(|topic| self.budget.topic() == Some(topic) || self.budget.growers.iter().any(|grower| grower == topic))
    }
}

pub(super) fn deleted_segments(list: &Candidates<'_>, selection: &Selection) -> Vec<DeletedSegments> {
    let deleted = selection.plan.segments().into_iter().filter_map(|(log, (count, cost))| {
        let log = list.logs.get(log)?;
        let segments = log.segments.get(..count)?;
        let times = segments.iter().map(|segment| segment.largest_timestamp);
        Some(DeletedSegments {
            dir: log.log_dir.join(&log.dir_name),
            count,
            bytes: segments.iter().map(|segment| segment.freed).sum(),
            newest: if cost == DeletionCost::Records { times.max() } else { None },
        })
    });
    deleted.collect()
}

pub(super) fn stale_bytes(list: &Candidates<'_>, selection: &Selection) -> u64 {
    let stale = selection.plan.choices.iter().filter_map(|choice| match choice {
        CleanupChoice::Leftover(at) => list.stale.get(*at),
        CleanupChoice::Segments { .. } => None,
    });
    stale.map(|files| files.allocated).sum()
}

/// Adds the steps that free the bytes of each goal. The broker cannot start, or a plan cannot run, without them.
pub(super) fn add_steps(space: Space<'_>, goals: &[VolumeGoal], size: Size, steps: &mut Vec<Step>) -> Stage {
    if let Some(step) = space.failed_listing() {
        return end_with(steps, step.clone());
    }
    let cleanups = need(space.cleanups, || Unread::Cleanups(goals.to_vec()))?;
    let mut rooms = cleanups.candidates.others.rooms.clone();
    let mut planners = Vec::new();
    let mut volumes = Vec::new();
    for volume in cleanups.volumes {
        let Some(goal) = goals.iter().find(|goal| volume.part.log_dirs.contains(&goal.dir)) else { continue };
        let mut list = cleanups.candidates.on(&volume.part, &rooms);
        if space.choices.keeps_unknown_files {
            list.keep_unknown_files();
        }
        let mut planner = VolumePlanner { space, cleanups, volume, list, needed: goal.bytes, size };
        if planner.delete_files(steps)? {
            continue;
        }
        let cleanup = planner.cleanup(steps)?;
        cleanup.selection.occupy(&mut rooms);
        planners.push(planner);
        volumes.push(cleanup);
    }
    // A limit deletes records on all volumes, so it waits until none has a question or a wait that may spare them.
    if size == Size::WithHeadroom && volumes.iter().any(VolumeCleanup::loses_records) {
        let with_cleanup = [steps.as_slice(), &[Step::Cleanup(volumes.clone())]].concat();
        steps.extend(ahead::steps_before_start(space, &with_cleanup)?);
    }
    for (planner, cleanup) in planners.iter().zip(&volumes) {
        planner.ask_before(cleanup, steps)?;
    }
    let volumes = one_plan(volumes, space);
    let Some(first) = volumes.first() else {
        return ControlFlow::Continue(());
    };
    if let Some(Outcome::Blocked(step)) = space.attempts.get(&Attempt::Cleanup) {
        return end_with(steps, step.clone());
    }
    if let Some(Outcome::FreesTooLittle(obstacle)) = space.attempts.get(&Attempt::Cleanup) {
        let step = SpaceStep::EnlargeForStart {
            dir: first.dir.clone(),
            missing: first.target.max(first.budget.wanted()),
            reserved: first.budget.reserved,
            obstacle: obstacle.clone(),
        };
        return end_with(steps, step);
    }
    steps.push(Step::Cleanup(volumes));
    ControlFlow::Continue(())
}

/// Works like [`add_steps`] for a broker that could start, but would run out of space before a new limit acts.
pub(super) fn add_steps_to_run(space: Space<'_>, goals: &[VolumeGoal], steps: &mut Vec<Step>) -> Stage {
    // The producers can be stopped in place of the cleanup. Nothing stops the writes of an idle broker.
    let holds_idle_broker = space.budgets.iter().all(VolumeBudget::holds_idle_broker);
    if has_cleanup_failed(space) && holds_idle_broker {
        return ControlFlow::Continue(());
    }
    add_steps(space, goals, Size::WithHeadroom, steps)
}

/// Adds the cleanup for a volume that lacks only the room for the log cleaner's copies, if that loses no valid record.
pub(super) fn add_step_for_cleaner(space: Space<'_>, cleaner: &CleanerNeed, steps: &mut Vec<Step>) -> Stage {
    if has_cleanup_failed(space) {
        return ControlFlow::Continue(());
    }
    let CleanerNeed { dir, least, wanted } = cleaner;
    let goal = VolumeGoal { dir: dir.clone(), bytes: *wanted, topic: None };
    let cleanups = need(space.cleanups, || Unread::Cleanups(vec![goal]))?;
    if let Some(volume) = cleanups.volumes.iter().find(|volume| volume.part.log_dirs.contains(dir)) {
        let list = cleanups.candidates.on(&volume.part, &[]);
        let amount = amount::choose_in_place(&list.list(), *wanted);
        if amount.target >= *least {
            steps.push(Step::Cleanup(vec![VolumeCleanup::new(dir, &list.list(), amount.target, amount.choices)]));
        }
    }
    ControlFlow::Continue(())
}

/// Returns the bytes that `steps` free on the volume of `budget`.
pub(super) fn gain_of(budget: &VolumeBudget, steps: &[Step]) -> u64 {
    let gain = |step: &Step| match step {
        Step::Cleanup(volumes) => {
            volumes.iter().filter(|volume| budget.holds(&volume.dir)).map(|volume| volume.selection.gain).sum()
        }
        Step::AskAboutFiles { dir, files, .. } if budget.holds(dir) => files.gain(),
        _ => 0,
    };
    steps.iter().map(gain).sum()
}

fn has_cleanup_failed(space: Space<'_>) -> bool {
    space.attempts.contains_key(&Attempt::Cleanup) || space.attempts.contains_key(&Attempt::Listing)
}

/// Returns the volumes that one plan can free. The others get a plan of their own after it.
fn one_plan(mut volumes: Vec<VolumeCleanup>, space: Space<'_>) -> Vec<VolumeCleanup> {
    // The topic of the first volume applies to every other one that names none.
    volumes.order_by_key(|volume| (!volume.is_short(), !volume.loses_records(), volume.choices.topic.is_some()));
    // Moves that are not enough stay without a loss, so that the later deletion can have a backup.
    let is_split =
        volumes.first().is_some_and(VolumeCleanup::is_short) && volumes.iter().any(VolumeCleanup::loses_records);
    if is_split || space.attempts.contains_key(&Attempt::JointCleanup) {
        volumes.truncate(1);
    }
    volumes
}

/// Decides what to free on one volume.
struct VolumePlanner<'a> {
    space: Space<'a>,
    cleanups: &'a Cleanups<'a>,
    volume: &'a ShortVolume,
    list: VolumeList<'a>,
    needed: u64,
    size: Size,
}

impl VolumePlanner<'_> {
    /// Adds the deletion of the broker's own dumps and logs, as far as that spares records. Returns whether it is enough.
    fn delete_files(&mut self, steps: &mut Vec<Step>) -> Stage<bool> {
        loop {
            let Amount { files, choices, .. } = self.amount(steps)?;
            let Some(files) = files.into_iter().next() else {
                return ControlFlow::Continue(false);
            };
            let dir = self.volume.part.goal.dir.clone();
            steps.push(Step::AskAboutFiles { dir, needed: self.needed, files: files.clone(), choices });
            if files.is_unrecognized() {
                return ControlFlow::Break(End::Open);
            }
            self.list.delete(&files);
            self.needed = self.needed.saturating_sub(files.gain());
            if self.needed == 0 {
                return ControlFlow::Continue(true);
            }
        }
    }

    /// Returns the ways that the cleanup may take by itself.
    fn allowed(&self) -> Choices {
        Choices { topics: self.space.choices.topics(), ..Choices::all(true) }
    }

    /// Returns the cleanup of the volume, or ends the route with a question or a wait that may spare records.
    fn cleanup(&self, steps: &mut Vec<Step>) -> Stage<VolumeCleanup> {
        let dir = self.volume.part.goal.dir.clone();
        let needed = self.needed;
        let amount = self.amount(steps)?;
        let cleanup = VolumeCleanup::new(&dir, &self.list.list(), amount.target, amount.choices);
        let cleanup = self.for_rescue(cleanup, steps)?;
        let is_enough = cleanup.selection.gain >= needed;
        // A file that is still written would take the little that a lossless cleanup frees.
        if let Some(file) = &self.volume.part.others.file_in_use
            && file.bytes >= needed.max(cleanup.budget.headroom())
            && (cleanup.loses_records() || cleanup.selection.gain < cleanup.budget.headroom())
        {
            return end_with(steps, SpaceStep::AskAboutFileInUse { file: file.clone(), dir, amount: needed });
        }
        if (cleanup.loses_records() || !is_enough)
            && let Some(doubtful) = &cleanup.budget.doubtful
            && doubtful.bytes > needed / DOUBTFUL_DIVISOR
        {
            return end_with(steps, Step::AwaitLeaders { dir, needed, partition: doubtful.partition.clone() });
        }
        if self.needs_active_segments(&cleanup) || self.needs_keys(&cleanup) {
            return end_with(steps, find_repair(FindingCode::NoSpace));
        }
        ControlFlow::Continue(cleanup)
    }

    /// Ends the route with the decision that must come before `cleanup`, if there is one.
    fn ask_before(&self, cleanup: &VolumeCleanup, steps: &mut Vec<Step>) -> Stage {
        let dir = cleanup.dir.clone();
        let needed = self.needed;
        if !cleanup.loses_records() {
            return ControlFlow::Continue(());
        }
        if let Some(topic) = self.unknown_topic() {
            return end_with(steps, Step::NameTopic { dir, needed, topic });
        }
        if cleanup.selection.gain < needed
            && let Some(held) = &self.cleanups.held
        {
            return end_with(steps, SpaceStep::ReleaseSpace { dir, missing: needed, held: held.clone() });
        }
        ControlFlow::Continue(())
    }

    /// Returns `cleanup`, or a larger one if the 12 hours require more records than the start does.
    fn for_rescue(&self, cleanup: VolumeCleanup, steps: &[Step]) -> Stage<VolumeCleanup> {
        // The check after a move or a compaction decides on the rest.
        if self.size != Size::WithHeadroom || cleanup.selection.marked().any(Remedy::has_no_undo) {
            return ControlFlow::Continue(cleanup);
        }
        let list = self.list.list();
        let choices = amount::with_records(&list, &cleanup.choices);
        let least = ahead::least_deletion(self.space, steps, &cleanup.dir, &list, choices.clone())?;
        ControlFlow::Continue(match least {
            Some((bytes, sparing)) if bytes > cleanup.selection.gain => {
                // A plan for several volumes cannot spare a topic on only one of them.
                let choices = if self.cleanups.volumes.len() == 1 { sparing } else { choices };
                let larger = VolumeCleanup::new(&cleanup.dir, &list, bytes, choices);
                if larger.is_short() { cleanup } else { larger }
            }
            _ => cleanup,
        })
    }

    /// Returns how much to free, and by which ways. A running broker must be stopped if only moves spare its records.
    fn amount(&self, steps: &mut Vec<Step>) -> Stage<Amount> {
        let amount = amount::choose(&self.list.list(), self.needed, self.size, &self.allowed());
        if !self.space.broker.is_running || !amount.choices.also.contains(&Also::Moves) {
            return ControlFlow::Continue(amount);
        }
        let in_place = self.allowed().without(Also::Moves);
        if self.list.list().select(self.needed, &in_place, &Marks::default()).plan.missing > 0 {
            let dir = self.volume.part.goal.dir.clone();
            let stop = self.space.broker.hold.clone();
            return end_with(steps, SpaceStep::Restart { dir, stop, cause: RestartCause::NeedsMoves });
        }
        ControlFlow::Continue(amount::choose(&self.list.list(), self.needed, self.size, &in_place))
    }

    /// Checks whether the choice depends on active segments. Only their batches show where they end.
    fn needs_active_segments(&self, cleanup: &VolumeCleanup) -> bool {
        if !cleanup.loses_records() {
            return false;
        }
        let active = self.volume.unread_active_bytes;
        let missing = self.needed.saturating_sub(cleanup.selection.gain);
        active > cleanup.budget.used() / 2 || (1..=active).contains(&missing)
    }

    /// Checks whether a compaction may spare records or a larger volume. Only the keys show what it frees.
    fn needs_keys(&self, cleanup: &VolumeCleanup) -> bool {
        let unread = self.volume.part.others.unread_compacted_bytes;
        let may_matter = unread > 0 && unread >= self.needed.min(cleanup.budget.least_step());
        may_matter && (cleanup.loses_records() || cleanup.selection.gain < self.needed)
    }

    /// Returns the flooding topic if its settings are unknown, or the largest such topic if the others are not enough.
    fn unknown_topic(&self) -> Option<String> {
        let unknown = &self.volume.unknown_topics;
        if unknown.keys().any(|topic| self.space.choices.spared.contains(topic)) {
            return None;
        }
        let (largest, _) = unknown.iter().max_by_key(|(_, bytes)| **bytes)?;
        let of_known = self.list.list().select(self.needed, &Choices::all(false), &Marks::default()).gain;
        let is_enough = of_known + unknown.values().sum::<u64>() >= self.needed;
        if !is_enough || self.space.attempts.contains_key(&Attempt::NameTopic) {
            return None;
        }
        match self.volume.part.others.budget.topic() {
            Some(flood) => unknown.contains_key(flood).then(|| flood.to_owned()),
            None => (of_known < self.needed).then(|| largest.clone()),
        }
    }
}
