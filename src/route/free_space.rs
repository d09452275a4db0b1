//! Stage 3 of a route (see `route`): chooses how much to free on the volumes that no running broker uses, and how.
//!
//! A *remedy* is one way to free space, such as a move to another log dir. A *cleanup* is one plan that applies such
//! remedies. `Candidates` lists what it could take, and `Choices` says what it may take. A topic *floods* a volume if
//! its writes are filling it, and *pays* if it loses records. A *limit* is a lower retention setting, which acts only
//! at Kafka's next retention check. *Headroom* is 5% of the volume, freed for new records. `VolumePlanner` adds the
//! steps for one volume, and `Chooser` picks its amount and remedies.
//!
//! Lossless remedies make room for an hour of new records. Moves keep the broker down, so they make room only for its
//! first hours. While topics flood the volume, only they pay. If they are compacted or internal, no topic does. If the
//! active segments of one topic are most of the volume, or nothing else is enough, only that topic pays. Records are
//! deleted only to last until a new limit acts, or as far as the volume needs it to last 12 hours.

use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use super::next_step::{RestartCause, StepKind};
use super::producers::is_flood;
use super::relief::ahead;
use super::repairs::find_repair;
use super::step::{End, Stage, end_with, need};
use super::{AttemptOutcome, Cleanups, FilesQuestion, RouteAttempt, RouteStep, ShortVolume, SpaceOptions, Unread};
use crate::log::FindingCode;
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{
    Also, Candidates, Choices, CleanerNeed, DeletionCost, Marks, Remedy, SelectedSegments, Selection, VolumeGoal,
    VolumeList,
};
use crate::plan::volumes::{MIN_KEPT_DIVISOR, VolumeLayout};
use crate::terms::{Order, Timestamp};

/// Leaders can still count records that they have deleted, which inflates the space that a catch-up needs. If that is
/// more than one part in this many of the need, the route waits for them before it deletes any record.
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
    pub(crate) deleted: DeletedFiles,
    /// Of the offline compactions that lack the space to write the records that they keep, the one that lacks the
    /// least.
    pub(crate) blocked_compaction: Option<Remedy>,
}

impl VolumeCleanup {
    pub(crate) fn new(dir: &Path, list: &Candidates<'_>, target: u64, choices: Choices) -> Self {
        let selection = list.select(target, &choices, &list.marks(&choices.rows).unwrap_or_default());
        let emptied = list.emptied(&selection).into_iter();
        let emptied = emptied.filter(|log| log.segments.iter().any(|segment| !segment.past_retention)).count();
        let deleted = DeletedFiles::of(list, &selection);
        let budget = list.others.budget.clone();
        let blocked = list.others.remedies.iter().filter(|remedy| remedy.lacks() > 0);
        let blocked_compaction = blocked.min_by_key(|remedy| remedy.lacks()).cloned();
        Self { dir: dir.to_owned(), target, choices, selection, budget, emptied, deleted, blocked_compaction }
    }

    pub(super) fn loses_records(&self) -> bool {
        !self.choices.is_lossless
    }

    fn is_short(&self) -> bool {
        self.selection.plan.missing > 0
    }

    pub(crate) fn moves(&self) -> impl Iterator<Item = &Remedy> {
        self.selection.marked().filter(|remedy| remedy.is_move())
    }

    /// Checks whether it moves a partition of a topic that fills the volume, so that the forecast no longer holds.
    pub(super) fn moves_growth(&self) -> bool {
        self.moves().filter_map(Remedy::topic).any(|topic| is_flood(&self.budget, topic))
    }
}

/// The segments and the stale files that a selection deletes.
#[derive(Debug, Clone, Default)]
pub(crate) struct DeletedFiles {
    segments: Vec<DeletedSegments>,
    stale_bytes: u64,
    /// The time of the newest valid record among them.
    pub(crate) newest: Option<Timestamp>,
}

/// The oldest segments of one partition.
#[derive(Debug, Clone)]
struct DeletedSegments {
    dir: PathBuf,
    count: usize,
    bytes: u64,
}

impl DeletedFiles {
    pub(super) fn of(list: &Candidates<'_>, selection: &Selection) -> Self {
        let stale = selection.plan.stale.iter().filter_map(|at| list.stale.get(*at));
        let mut deleted = Self { stale_bytes: stale.map(|files| files.allocated).sum(), ..Self::default() };
        for (at, &SelectedSegments { count, cost, .. }) in &selection.plan.segments {
            let Some(log) = list.logs.get(*at) else { continue };
            let Some(segments) = log.segments.get(..count) else { continue };
            let bytes = segments.iter().map(|segment| segment.freed).sum();
            deleted.segments.push(DeletedSegments { dir: log.log_dir.join(&log.dir_name), count, bytes });
            if cost == DeletionCost::Records {
                deleted.newest = deleted.newest.max(segments.iter().map(|segment| segment.largest_timestamp).max());
            }
        }
        deleted
    }

    pub(super) fn remove_from(&self, layout: &mut VolumeLayout, volume: usize) {
        for oldest in &self.segments {
            layout.delete_oldest(volume, &oldest.dir, oldest.count, oldest.bytes);
        }
        layout.delete_stale(volume, self.stale_bytes);
    }
}

/// Adds the steps that free the bytes of each goal. Each volume gets deletions of files that are not Kafka's, and then
/// a cleanup. The route ends early at a question or a wait that may spare records.
pub(super) fn add_steps(
    space: SpaceOptions<'_>,
    goals: &[VolumeGoal],
    size: Size,
    steps: &mut Vec<RouteStep>,
) -> Stage {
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
    // If records must be deleted, limit the flood on the running cluster first. That deletes on all volumes, so it is
    // added only after the loop, in which any volume can end the route with a way to spare the records.
    if size == Size::WithHeadroom && volumes.iter().any(VolumeCleanup::loses_records) {
        let with_cleanup = [steps.as_slice(), &[RouteStep::Cleanup(volumes.clone())]].concat();
        steps.extend(ahead::steps_before_start(space, &with_cleanup)?);
    }
    for (planner, cleanup) in planners.iter().zip(&volumes) {
        planner.ask_before(cleanup, steps)?;
    }
    let volumes = one_plan(volumes, space);
    let Some(first) = volumes.first() else {
        return ControlFlow::Continue(());
    };
    match space.attempts.get(&RouteAttempt::Cleanup) {
        Some(AttemptOutcome::Blocked(step)) => return end_with(steps, step.clone()),
        Some(AttemptOutcome::FreesTooLittle(obstacle)) => {
            let dir = first.dir.clone();
            let missing = first.target.max(first.budget.wanted());
            let reserved = first.budget.reserved;
            return end_with(steps, StepKind::EnlargeForStart { dir, missing, reserved, obstacle: obstacle.clone() });
        }
        _ => steps.push(RouteStep::Cleanup(volumes)),
    }
    ControlFlow::Continue(())
}

/// Works like [`add_steps`] for a broker that could start, but would run out of space before a new limit acts.
pub(super) fn add_steps_to_run(space: SpaceOptions<'_>, goals: &[VolumeGoal], steps: &mut Vec<RouteStep>) -> Stage {
    // If planning the cleanup has failed, skip it, because stopping the producers helps too. That is not enough if a
    // volume lacks the space even for an idle broker's own writes.
    let holds_idle_broker = space.budgets.iter().all(VolumeBudget::holds_idle_broker);
    if has_cleanup_failed(space) && holds_idle_broker {
        return ControlFlow::Continue(());
    }
    add_steps(space, goals, Size::WithHeadroom, steps)
}

/// Adds the cleanup for a volume that lacks only the room for the log cleaner's copies, if that loses no valid record.
pub(super) fn add_step_for_cleaner(
    space: SpaceOptions<'_>,
    cleaner: &CleanerNeed,
    steps: &mut Vec<RouteStep>,
) -> Stage {
    if has_cleanup_failed(space) {
        return ControlFlow::Continue(());
    }
    let CleanerNeed { dir, least, wanted } = cleaner;
    let goal = VolumeGoal { dir: dir.clone(), bytes: *wanted, topic: None };
    let cleanups = need(space.cleanups, || Unread::Cleanups(vec![goal]))?;
    if let Some(volume) = cleanups.volumes.iter().find(|volume| volume.part.log_dirs.contains(dir)) {
        let list = cleanups.candidates.on(&volume.part, &[]);
        let list = list.list();
        // Only stale files, expired segments and compactions may be taken.
        let allowed = &Choices { also: [Also::Compaction].into(), ..Choices::default() };
        let (selection, choices) = Chooser { list: &list, needed: *wanted, allowed, culprit: None }.lossless(*wanted);
        let target = selection.gain.min(*wanted);
        if target >= *least {
            steps.push(RouteStep::Cleanup(vec![VolumeCleanup::new(dir, &list, target, choices)]));
        }
    }
    ControlFlow::Continue(())
}

/// Returns the bytes that `steps` free on the volume of `budget`.
pub(super) fn gain_of(budget: &VolumeBudget, steps: &[RouteStep]) -> u64 {
    let gain = |step: &RouteStep| match step {
        RouteStep::Cleanup(volumes) => {
            volumes.iter().filter(|volume| budget.holds(&volume.dir)).map(|volume| volume.selection.gain).sum()
        }
        RouteStep::AskAboutFiles(question) if budget.holds(&question.dir) => question.files.gain(),
        _ => 0,
    };
    steps.iter().map(gain).sum()
}

fn has_cleanup_failed(space: SpaceOptions<'_>) -> bool {
    space.has_tried(RouteAttempt::Cleanup) || space.has_tried(RouteAttempt::Listing)
}

/// Returns the volumes that one plan can free. The others get a plan of their own after it.
fn one_plan(mut volumes: Vec<VolumeCleanup>, space: SpaceOptions<'_>) -> Vec<VolumeCleanup> {
    // Volumes that free too little come first, then those that lose records. Among equals, one that is not restricted
    // to a topic leads, because a plan applies the first volume's topic to all others that name none.
    volumes.order_by_key(|volume| (!volume.is_short(), !volume.loses_records(), volume.choices.topic.is_some()));
    // If the first volume frees too little and any volume loses records, the first gets a plan of its own. A plan with
    // moves keeps no backup, so this lets the later deletion have one.
    let is_split =
        volumes.first().is_some_and(VolumeCleanup::is_short) && volumes.iter().any(VolumeCleanup::loses_records);
    if is_split || space.has_tried(RouteAttempt::JointCleanup) {
        volumes.truncate(1);
    }
    volumes
}

/// How much more than the needed bytes a cleanup frees.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Size {
    Exact,
    /// Only what the repairs lack, if records must be deleted. More remedies may be open after them.
    ForRepair,
    /// Also room for new records.
    WithHeadroom,
}

/// What to free on a volume that lacks space.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ChosenCleanup {
    pub(crate) target: u64,
    pub(crate) choices: Choices,
    /// The files to ask the operator about before any valid record is deleted, the recognized ones first.
    pub(crate) files: Vec<Remedy>,
}

/// Decides what to free on one volume.
struct VolumePlanner<'a> {
    space: SpaceOptions<'a>,
    cleanups: &'a Cleanups<'a>,
    volume: &'a ShortVolume,
    list: VolumeList<'a>,
    needed: u64,
    size: Size,
}

impl VolumePlanner<'_> {
    /// Adds the deletion of the broker's own dumps and logs, as far as that spares records. Returns whether it is
    /// enough.
    fn delete_files(&mut self, steps: &mut Vec<RouteStep>) -> Stage<bool> {
        loop {
            let ChosenCleanup { files, choices, .. } = self.amount(steps)?;
            let Some(files) = files.into_iter().next() else {
                return ControlFlow::Continue(false);
            };
            let dir = self.volume.part.goal.dir.clone();
            let question = FilesQuestion { dir, needed: self.needed, files: files.clone(), choices };
            steps.push(RouteStep::AskAboutFiles(question));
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

    /// Returns the remedies that the cleanup may take by itself.
    fn allowed(&self) -> Choices {
        Choices { topics: self.space.choices.topics(), ..Choices::all(true) }
    }

    /// Returns the cleanup of the volume, or ends the route with a question or a wait that may spare records.
    fn cleanup(&self, steps: &mut Vec<RouteStep>) -> Stage<VolumeCleanup> {
        let dir = self.volume.part.goal.dir.clone();
        let needed = self.needed;
        let amount = self.amount(steps)?;
        let cleanup = VolumeCleanup::new(&dir, &self.list.list(), amount.target, amount.choices);
        let cleanup = self.for_rescue(cleanup, steps)?;
        let is_enough = cleanup.selection.gain >= needed;
        // Ask about a large file that a program still uses, if the cleanup would delete records or free too little.
        if let Some(file) = &self.volume.part.others.file_in_use
            && file.bytes >= needed.max(cleanup.budget.headroom())
            && (cleanup.loses_records() || cleanup.selection.gain < cleanup.budget.headroom())
        {
            return end_with(steps, StepKind::AskAboutFileInUse { file: file.clone(), dir, amount: needed });
        }
        if (cleanup.loses_records() || !is_enough)
            && let Some(doubtful) = &cleanup.budget.doubtful
            && doubtful.bytes > needed / DOUBTFUL_DIVISOR
        {
            return end_with(steps, RouteStep::AwaitLeaders { dir, needed, partition: doubtful.partition.clone() });
        }
        if self.needs_active_segments(&cleanup) || self.needs_keys(&cleanup) {
            return end_with(steps, find_repair(FindingCode::NoSpace));
        }
        ControlFlow::Continue(cleanup)
    }

    /// Ends the route with the decision that must come before `cleanup`, if there is one.
    fn ask_before(&self, cleanup: &VolumeCleanup, steps: &mut Vec<RouteStep>) -> Stage {
        let dir = cleanup.dir.clone();
        let needed = self.needed;
        if !cleanup.loses_records() {
            return ControlFlow::Continue(());
        }
        if let Some(topic) = self.unknown_topic() {
            return end_with(steps, RouteStep::NameTopic { dir, needed, topic });
        }
        if cleanup.selection.gain < needed
            && let Some(held) = &self.cleanups.held
        {
            return end_with(steps, StepKind::ReleaseSpace { dir, missing: needed, held: held.clone() });
        }
        ControlFlow::Continue(())
    }

    /// Returns `cleanup`, or a larger one if the volume would not last 12 hours without deleting more records.
    fn for_rescue(&self, cleanup: VolumeCleanup, steps: &[RouteStep]) -> Stage<VolumeCleanup> {
        // A cleanup with a move or a compaction is not enlarged. The check after it shows whether more must be freed.
        if self.size != Size::WithHeadroom || cleanup.selection.marked().any(Remedy::has_no_undo) {
            return ControlFlow::Continue(cleanup);
        }
        let list = self.list.list();
        let choices = with_records(&list, &cleanup.choices);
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

    /// Returns how much to free, and by which remedies. A running broker must be stopped if only moves spare its records.
    fn amount(&self, steps: &mut Vec<RouteStep>) -> Stage<ChosenCleanup> {
        let amount = choose(&self.list.list(), self.needed, self.size, &self.allowed());
        if !self.space.broker.is_running || !amount.choices.also.contains(&Also::Moves) {
            return ControlFlow::Continue(amount);
        }
        let in_place = self.allowed().without(Also::Moves);
        if self.list.list().select(self.needed, &in_place, &Marks::default()).plan.missing > 0 {
            let dir = self.volume.part.goal.dir.clone();
            let stop = self.space.broker.hold.clone();
            return end_with(steps, StepKind::Restart { dir, stop, cause: RestartCause::NeedsMoves });
        }
        ControlFlow::Continue(choose(&self.list.list(), self.needed, self.size, &in_place))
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
        if !is_enough || self.space.has_tried(RouteAttempt::NameTopic) {
            return None;
        }
        match self.volume.part.others.budget.topic() {
            Some(flood) => unknown.contains_key(flood).then(|| flood.to_owned()),
            None => (of_known < self.needed).then(|| largest.clone()),
        }
    }
}

/// Returns the way to gain `needed` bytes that loses the least, with the `allowed` kinds.
pub(crate) fn choose(list: &Candidates<'_>, needed: u64, size: Size, allowed: &Choices) -> ChosenCleanup {
    if is_compaction_small(list) {
        let without = choose_among(list, needed, size, &allowed.clone().without(Also::Compaction));
        if without.choices.is_lossless {
            return without;
        }
    }
    choose_among(list, needed, size, allowed)
}

/// Returns `choices` with the permission to delete the records of the topics that pay for the space.
pub(super) fn with_records(list: &Candidates<'_>, choices: &Choices) -> Choices {
    let topic = choices.topic.as_deref().or_else(|| paying_topic(list, 0, choices));
    Choices { is_lossless: false, topic: topic.map(str::to_owned), ..choices.clone() }
}

/// Checks whether all compactions together free less than the headroom. A compaction cannot be undone, so such a small
/// one is taken only if it spares valid records.
fn is_compaction_small(list: &Candidates<'_>) -> bool {
    let freed: u64 =
        list.others.remedies.iter().filter(|remedy| remedy.is_compaction()).map(|remedy| remedy.freed).sum();
    freed > 0 && freed < list.others.budget.headroom()
}

fn choose_among(list: &Candidates<'_>, needed: u64, size: Size, allowed: &Choices) -> ChosenCleanup {
    let chooser = Chooser { list, needed, allowed, culprit: paying_topic(list, needed, allowed) };
    if size == Size::Exact {
        return chooser.exact();
    }
    let amount = chooser.with_headroom();
    let repairs = list.others.budget.repairs;
    if size == Size::ForRepair && !amount.choices.is_lossless && repairs > 0 {
        return Chooser { needed: repairs, ..chooser }.exact();
    }
    amount
}

/// Chooses the amount and the remedies for one volume.
#[derive(Clone, Copy)]
struct Chooser<'a> {
    list: &'a Candidates<'a>,
    needed: u64,
    allowed: &'a Choices,
    /// The only topic that may lose records.
    culprit: Option<&'a str>,
}

impl Chooser<'_> {
    fn select(&self, target: u64, choices: &Choices) -> Selection {
        self.list.select(target, choices, &Marks::default())
    }

    /// Returns the lossless selection for `target`, and its choices. They allow only the kinds of remedies that it takes.
    fn lossless(&self, target: u64) -> (Selection, Choices) {
        let choices = Choices { is_lossless: true, ..self.allowed.clone() };
        let selection = self.select(target, &choices);
        let also = selection.also();
        (selection, Choices { also, ..choices })
    }

    /// Chooses only the needed bytes: by lossless remedies if they are worth a plan, and else by files or records.
    fn exact(&self) -> ChosenCleanup {
        let (selection, choices) = self.lossless(self.needed);
        if self.is_a_step(&selection) {
            return ChosenCleanup { target: self.needed, choices, files: Vec::new() };
        }
        self.files_or_records(selection.plan.missing, choices, self.needed, self.needed)
    }

    /// Chooses the needed bytes plus room for new records. The extra room comes from lossless remedies. If those cannot
    /// free the needed bytes, the result is a question about other files, or else a deletion of records.
    fn with_headroom(&self) -> ChosenCleanup {
        let budget = &self.list.others.budget;
        let roomy = self.needed.saturating_add(budget.headroom());
        let hour = budget.wanted().max(self.needed);
        // Only the kinds of remedies that the needed bytes take may free the extra room, so it costs no backup or
        // replica.
        let (mut selection, mut choices) = self.lossless(self.needed);
        let mut wanted = hour.max(roomy).max(budget.cleaner);
        if self.compaction_adds_headroom(wanted, &choices) {
            choices.also.insert(Also::Compaction);
        }
        if has_move(&selection) {
            // A move takes the growth with it, so it should leave half of the room at its destination.
            let spare: u64 = self.list.others.rooms.iter().map(|room| room.bytes / 2).sum();
            wanted = budget.wanted_by_moves().min(spare).max(self.needed);
            let is_tight = self.select(wanted, &choices).gain > spare;
            let files = files_for(self.list, if is_tight { self.needed } else { u64::MAX });
            if (is_tight || hour > wanted) && files.iter().map(Remedy::gain).sum::<u64>() >= self.needed {
                choices.also.clear();
                return ChosenCleanup { target: self.needed, choices, files };
            }
        }
        let gain = self.select(wanted, &choices).gain.min(wanted);
        // If the volume would fill before a new limit acts, allow the other lossless kinds for that amount too.
        if self.needed > 0 && gain < self.until_limit() && budget.is_short(gain) {
            (selection, choices) = self.lossless(self.until_limit());
        }
        let target = gain.max(self.needed).max(selection.gain.min(roomy));
        if selection.plan.missing > 0
            && has_move(&selection)
            && let Some(amount) = self.without_moves()
        {
            return amount;
        }
        if self.is_a_step(&selection) {
            return ChosenCleanup { target, choices, files: Vec::new() };
        }
        self.files_or_records(selection.plan.missing, choices, target, self.until_limit())
    }

    /// Returns the bytes to free so that the volume lasts until a limit on the `culprit` acts. That is at least the
    /// needed bytes, and otherwise at most three quarters of that topic's deletable segments.
    fn until_limit(&self) -> u64 {
        let logs = self.list.logs.iter().filter(|log| Some(log.topic_partition.topic.as_str()) == self.culprit);
        let bytes: u64 = logs.flat_map(|log| &log.segments).map(|segment| segment.freed).sum();
        self.list.others.budget.missing_until_limit().min(bytes - bytes / MIN_KEPT_DIVISOR).max(self.needed)
    }

    /// Checks whether allowing compactions frees notably more of the `wanted` bytes, on a volume that lacks space. This
    /// is not left to Kafka's log cleaner, because that needs free space for its own copy.
    fn compaction_adds_headroom(&self, wanted: u64, choices: &Choices) -> bool {
        if self.needed == 0 || !self.allowed.also.contains(&Also::Compaction) {
            return false;
        }
        let mut with_compaction = choices.clone();
        with_compaction.also.insert(Also::Compaction);
        let added = self.select(wanted, &with_compaction).gain.saturating_sub(self.select(wanted, choices).gain);
        added > self.list.others.budget.least_step()
    }

    /// Returns a cleanup without moves, if that is enough. When the culprit loses records either way, the moves would
    /// only delay the start.
    fn without_moves(&self) -> Option<ChosenCleanup> {
        self.culprit?;
        let allowed = &self.allowed.clone().without(Also::Moves);
        let amount =
            Chooser { allowed, culprit: paying_topic(self.list, self.needed, allowed), ..*self }.with_headroom();
        (self.select(amount.target, &amount.choices).gain >= self.needed).then_some(amount)
    }

    /// Returns the question about files that could spare the `missing` bytes, or else the deletion of records.
    ///
    /// `target` is the amount of the question, and `wanted` that of the deletion.
    fn files_or_records(&self, missing: u64, choices: Choices, target: u64, wanted: u64) -> ChosenCleanup {
        let files = files_for(self.list, missing);
        if !files.is_empty() {
            return ChosenCleanup { target, choices, files };
        }
        let mut choices = Choices { is_lossless: false, topic: self.culprit.map(str::to_owned), ..choices };
        // Leave the compactions out if the records are enough, because a plan with a compaction keeps no backup.
        let without_compaction = choices.clone().without(Also::Compaction);
        if self.select(self.needed, &without_compaction).plan.missing == 0 {
            choices = without_compaction;
        }
        ChosenCleanup { target: self.select(wanted, &choices).gain.min(wanted).max(self.needed), choices, files }
    }

    /// Checks whether the `lossless` selection deserves a plan of its own. It does if it is enough. Sizable moves and
    /// compactions do even if they are not, so that the later deletion of records can have a backup.
    fn is_a_step(&self, lossless: &Selection) -> bool {
        let has_no_undo = lossless.marked().any(Remedy::has_no_undo);
        lossless.plan.missing == 0 || has_no_undo && lossless.gain >= self.list.others.budget.least_step()
    }
}

fn has_move(selection: &Selection) -> bool {
    selection.marked().any(Remedy::is_move)
}

/// Returns the one topic that pays for the space. If the operator spares the culprit, the others share the cost.
fn paying_topic<'a>(list: &Candidates<'a>, needed: u64, allowed: &Choices) -> Option<&'a str> {
    culprit(list, needed, allowed).filter(|topic| allowed.topics.get(*topic) != Some(&false))
}

/// Returns the topic that has caused the shortage, if any has.
fn culprit<'a>(list: &Candidates<'a>, needed: u64, allowed: &Choices) -> Option<&'a str> {
    let budget = &list.others.budget;
    if let Some(flood) = budget.topic() {
        return Some(flood);
    }
    // Of the topics that fill the volume together, prefer one with a deletable segment. If none has one, the first is
    // still named, so that no other topic loses records.
    let deletable =
        budget.growers.iter().find(|topic| list.logs.iter().any(|log| log.topic_partition.topic == **topic));
    if let Some(grower) = deletable.or(budget.growers.first()) {
        return Some(grower);
    }
    let (topic, active_bytes) = list.most_active()?;
    let is_enough = |topic: Option<&str>| {
        let choices = Choices { is_lossless: false, topic: topic.map(str::to_owned), ..allowed.clone() };
        list.select(needed, &choices, &Marks::default()).plan.missing == 0
    };
    let is_most_of_volume = budget.total > 0 && active_bytes > budget.used() / 2;
    (is_most_of_volume || !is_enough(None) && is_enough(Some(topic))).then_some(topic)
}

/// Returns the files that are not Kafka's. One that krescue does not recognize may be needed, so it is included only if
/// all files together free the `missing` bytes.
fn files_for(list: &Candidates<'_>, missing: u64) -> Vec<Remedy> {
    let other_files = list.others.remedies.iter().filter(|remedy| remedy.also().is_none());
    let is_enough = other_files.clone().map(Remedy::gain).sum::<u64>() >= missing;
    other_files.filter(|files| is_enough || !files.is_unrecognized()).cloned().collect()
}
