//! Chooses how much to free on the volumes that no running broker uses, and how. This is one stage of a *route*, the
//! list of steps that brings a broker back into service.
//!
//! A *cleanup* is one plan of *remedies*, such as a deletion or a move to another log dir. `Candidates` lists what it
//! could take, and `Choices` says what it may take. `VolumePlanner` adds the steps for one volume, and `Chooser` picks
//! its amount and remedies.
//!
//! Lossless remedies make room for an hour of new records, and at least for the *headroom* of 5% of the volume. Moves
//! keep the broker down, so they aim only for two hours of room. Records are deleted only to last until a new *limit*
//! (a lower retention setting) acts, or as far as the volume needs it to last 12 hours. If one topic has caused the
//! shortage, as by a *flood* of writes, no other topic loses records, even if that one has none to give.
//!
//! A selection's *marked* remedies are those that it takes besides segments and stale files. `Choices::also` has the
//! kinds that it may take: backups, compactions, moves and replicas. `Marks::default()` preselects nothing.

use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use super::next_step::{RestartCause, StepKind};
use super::producers::is_flood;
use super::relief::ahead;
use super::repairs::scan_for_repair_step;
use super::step::{EarlyEnd, StageResult, end_with, need_fact};
use super::{
    AttemptOutcome, CleanupOptions, FilesQuestion, RouteAttempt, RouteStep, ShortVolume, SpaceContext, UnreadFact,
};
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

#[derive(Debug, Clone)]
pub(crate) struct VolumeCleanup {
    pub(crate) dir: PathBuf,
    pub(crate) target: u64,
    pub(crate) choices: Choices,
    pub(crate) selection: Selection,
    pub(crate) budget: VolumeBudget,
    /// The number of partitions that lose all their records, unless those had all expired.
    pub(crate) emptied_partitions: usize,
    pub(crate) deleted: DeletedFiles,
    /// Of the offline compactions that lack the space for their output, the one that lacks the least.
    pub(crate) blocked_compaction: Option<Remedy>,
}

impl VolumeCleanup {
    pub(crate) fn new(dir: &Path, list: &Candidates<'_>, target: u64, choices: Choices) -> Self {
        let selection = list.select(target, &choices, &list.find_marks(&choices.rows).unwrap_or_default());
        let emptied_logs = list.emptied_logs(&selection).into_iter();
        let emptied_partitions =
            emptied_logs.filter(|log| log.segments.iter().any(|segment| !segment.past_retention)).count();
        let deleted = DeletedFiles::of(list, &selection);
        let budget = list.volume.budget.clone();
        let blocked = list.volume.remedies.iter().filter(|remedy| remedy.missing_room() > 0);
        let blocked_compaction = blocked.min_by_key(|remedy| remedy.missing_room()).cloned();
        Self {
            dir: dir.to_owned(),
            target,
            choices,
            selection,
            budget,
            emptied_partitions,
            deleted,
            blocked_compaction,
        }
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
    pub(super) fn moves_flood(&self) -> bool {
        self.moves().filter_map(Remedy::topic).any(|topic| is_flood(&self.budget, topic))
    }
}

/// The segments and the stale files that a selection deletes.
#[derive(Debug, Clone, Default)]
pub(crate) struct DeletedFiles {
    segments: Vec<DeletedSegments>,
    stale_bytes: u64,
    /// The time of the newest valid record among them.
    pub(crate) newest_record_at: Option<Timestamp>,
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
                deleted.newest_record_at =
                    deleted.newest_record_at.max(segments.iter().map(|segment| segment.largest_timestamp).max());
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
    space: SpaceContext<'_>,
    goals: &[VolumeGoal],
    size: CleanupSize,
    steps: &mut Vec<RouteStep>,
) -> StageResult {
    if let Some(step) = space.step_after_failed_listing() {
        return end_with(steps, step.clone());
    }
    let cleanups = need_fact(space.cleanups, || UnreadFact::Cleanups(goals.to_vec()))?;
    let mut destinations = cleanups.candidates.volume.destinations.clone();
    let mut planners = Vec::new();
    let mut volumes = Vec::new();
    for volume in cleanups.volumes {
        let Some(goal) = goals.iter().find(|goal| volume.part.log_dirs.contains(&goal.dir)) else { continue };
        let mut list = cleanups.candidates.for_volume(&volume.part, &destinations);
        if space.choices.keeps_unknown_files {
            list.exclude_unrecognized_files();
        }
        let mut planner = VolumePlanner { space, cleanups, volume, list, needed: goal.bytes, size };
        if planner.delete_files(steps)? {
            continue;
        }
        let cleanup = planner.plan_cleanup(steps)?;
        cleanup.selection.reserve_destinations(&mut destinations);
        planners.push(planner);
        volumes.push(cleanup);
    }
    // If records must be deleted, limit the flood on the running cluster first. That deletes on all volumes, so it is
    // added only after the loop, in which any volume can end the route with a way to spare the records.
    if size == CleanupSize::WithHeadroom && volumes.iter().any(VolumeCleanup::loses_records) {
        let with_cleanup = [steps.as_slice(), &[RouteStep::Cleanup(volumes.clone())]].concat();
        steps.extend(ahead::steps_before_start(space, &with_cleanup)?);
    }
    for (planner, cleanup) in planners.iter().zip(&volumes) {
        planner.ask_before_loss(cleanup, steps)?;
    }
    let volumes = volumes_of_first_plan(volumes, space);
    let Some(first) = volumes.first() else { return ControlFlow::Continue(()) };
    match space.attempts.get(&RouteAttempt::Cleanup) {
        Some(AttemptOutcome::Blocked(step)) => return end_with(steps, step.clone()),
        Some(AttemptOutcome::FreesTooLittle(obstacle)) => {
            let dir = first.dir.clone();
            let missing = first.target.max(first.budget.goal_bytes());
            let reserved = first.budget.reserved;
            return end_with(steps, StepKind::EnlargeForStart { dir, missing, reserved, obstacle: obstacle.clone() });
        }
        _ => steps.push(RouteStep::Cleanup(volumes)),
    }
    ControlFlow::Continue(())
}

/// Works like [`add_steps`] for a broker that could start, but would run out of space before a new limit acts.
pub(super) fn add_steps_to_keep_running(
    space: SpaceContext<'_>,
    goals: &[VolumeGoal],
    steps: &mut Vec<RouteStep>,
) -> StageResult {
    // If planning the cleanup has failed, skip it, because stopping the producers helps too. That is not enough if a
    // volume lacks the space even for an idle broker's own writes.
    let holds_idle_broker = space.budgets.iter().all(VolumeBudget::fits_idle_broker);
    if has_cleanup_failed(space) && holds_idle_broker {
        return ControlFlow::Continue(());
    }
    add_steps(space, goals, CleanupSize::WithHeadroom, steps)
}

/// Adds the cleanup for a volume that lacks only the room for the log cleaner's copies, if that loses no valid record.
pub(super) fn add_step_for_cleaner(
    space: SpaceContext<'_>,
    cleaner: &CleanerNeed,
    steps: &mut Vec<RouteStep>,
) -> StageResult {
    if has_cleanup_failed(space) {
        return ControlFlow::Continue(());
    }
    let CleanerNeed { dir, min_bytes, bytes_with_margin } = cleaner;
    let goal = VolumeGoal { dir: dir.clone(), bytes: *bytes_with_margin, topic: None };
    let cleanups = need_fact(space.cleanups, || UnreadFact::Cleanups(vec![goal]))?;
    if let Some(volume) = cleanups.volumes.iter().find(|volume| volume.part.log_dirs.contains(dir)) {
        let list = cleanups.candidates.for_volume(&volume.part, &[]);
        let list = list.candidates();
        // Only stale files, expired segments and compactions may be taken.
        let allowed = &Choices { also: [Also::Compaction].into(), ..Choices::default() };
        let chooser = Chooser { list: &list, needed: *bytes_with_margin, allowed, losing_topic: None };
        let (selection, choices) = chooser.select_lossless(*bytes_with_margin);
        let target = selection.gain.min(*bytes_with_margin);
        if target >= *min_bytes {
            steps.push(RouteStep::Cleanup(vec![VolumeCleanup::new(dir, &list, target, choices)]));
        }
    }
    ControlFlow::Continue(())
}

pub(super) fn bytes_freed_by(budget: &VolumeBudget, steps: &[RouteStep]) -> u64 {
    let gain = |step: &RouteStep| match step {
        RouteStep::Cleanup(volumes) => {
            volumes.iter().filter(|volume| budget.has_dir(&volume.dir)).map(|volume| volume.selection.gain).sum()
        }
        RouteStep::AskAboutFiles(question) if budget.has_dir(&question.dir) => question.files.gain(),
        _ => 0,
    };
    steps.iter().map(gain).sum()
}

fn has_cleanup_failed(space: SpaceContext<'_>) -> bool {
    space.has_tried(RouteAttempt::Cleanup) || space.has_tried(RouteAttempt::Listing)
}

/// Returns the volumes that one plan can free. The others get a plan of their own after it.
fn volumes_of_first_plan(mut volumes: Vec<VolumeCleanup>, space: SpaceContext<'_>) -> Vec<VolumeCleanup> {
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
pub(crate) enum CleanupSize {
    Exact,
    /// Like `WithHeadroom`, but records are deleted only for what the repairs need. Repairs may make moves possible.
    ForRepair,
    WithHeadroom,
}

/// What to free on a volume that lacks space.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ChosenCleanup {
    pub(crate) target: u64,
    pub(crate) choices: Choices,
    /// The files to ask the operator about before any valid record is deleted, the recognized ones first.
    pub(crate) files_to_ask_about: Vec<Remedy>,
}

/// Decides what to free on one volume.
struct VolumePlanner<'a> {
    space: SpaceContext<'a>,
    cleanups: &'a CleanupOptions<'a>,
    volume: &'a ShortVolume,
    list: VolumeList<'a>,
    needed: u64,
    size: CleanupSize,
}

impl VolumePlanner<'_> {
    /// Adds steps that ask the operator to delete other files, such as heap dumps, where that spares records. Returns
    /// whether those free enough. An unrecognized file may be needed, so the route ends there to await the answer.
    fn delete_files(&mut self, steps: &mut Vec<RouteStep>) -> StageResult<bool> {
        loop {
            let ChosenCleanup { files_to_ask_about, choices, .. } = self.choose_amount(steps)?;
            let Some(files_to_ask_about) = files_to_ask_about.into_iter().next() else {
                return ControlFlow::Continue(false);
            };
            let dir = self.volume.part.goal.dir.clone();
            let question = FilesQuestion { dir, needed: self.needed, files: files_to_ask_about.clone(), choices };
            steps.push(RouteStep::AskAboutFiles(question));
            if files_to_ask_about.is_unrecognized() {
                return ControlFlow::Break(EarlyEnd::Open);
            }
            self.list.assume_deleted(&files_to_ask_about);
            self.needed = self.needed.saturating_sub(files_to_ask_about.gain());
            if self.needed == 0 {
                return ControlFlow::Continue(true);
            }
        }
    }

    /// Returns the remedies that the cleanup may take by itself: every kind, but only without a loss of records.
    fn allowed(&self) -> Choices {
        Choices { topics: self.space.choices.topic_choices(), ..Choices::with_all_remedies(true) }
    }

    /// Returns the cleanup of the volume, or ends the route with a question or a wait that may spare records.
    fn plan_cleanup(&self, steps: &mut Vec<RouteStep>) -> StageResult<VolumeCleanup> {
        let dir = self.volume.part.goal.dir.clone();
        let needed = self.needed;
        let amount = self.choose_amount(steps)?;
        let cleanup = VolumeCleanup::new(&dir, &self.list.candidates(), amount.target, amount.choices);
        let cleanup = self.enlarge_to_last_12_hours(cleanup, steps)?;
        let is_enough = cleanup.selection.gain >= needed;
        // Ask about a large file that a program still uses, if the cleanup would delete records or free too little.
        let headroom = cleanup.budget.headroom();
        if let Some(file) = &self.volume.part.remedies.file_in_use
            && file.bytes >= needed.max(headroom)
            && (cleanup.loses_records() || cleanup.selection.gain < headroom)
        {
            return end_with(steps, StepKind::AskAboutFileInUse { file: file.clone(), dir, amount: needed });
        }
        if (cleanup.loses_records() || !is_enough)
            && let Some(doubtful) = &cleanup.budget.doubtful_catch_up
            && doubtful.bytes > needed / DOUBTFUL_DIVISOR
        {
            return end_with(
                steps,
                RouteStep::AwaitLeaderDeletion { dir, needed, partition: doubtful.partition.clone() },
            );
        }
        if self.needs_active_segment_scan(&cleanup) || self.needs_key_scan(&cleanup) {
            return end_with(steps, scan_for_repair_step(FindingCode::NoSpace));
        }
        ControlFlow::Continue(cleanup)
    }

    /// Ends the route with the decision that must come before `cleanup`, if there is one.
    fn ask_before_loss(&self, cleanup: &VolumeCleanup, steps: &mut Vec<RouteStep>) -> StageResult {
        let dir = cleanup.dir.clone();
        let needed = self.needed;
        if !cleanup.loses_records() {
            return ControlFlow::Continue(());
        }
        if let Some(topic) = self.unknown_topic_to_ask_about() {
            return end_with(steps, RouteStep::AskAboutTopic { dir, needed, topic });
        }
        if cleanup.selection.gain < needed
            && let Some(held) = &self.cleanups.held_space_text
        {
            return end_with(steps, StepKind::ReleaseHeldSpace { dir, missing: needed, held: held.clone() });
        }
        ControlFlow::Continue(())
    }

    /// Returns `cleanup`, or a larger one if the volume would not last 12 hours without deleting more records.
    fn enlarge_to_last_12_hours(&self, cleanup: VolumeCleanup, steps: &[RouteStep]) -> StageResult<VolumeCleanup> {
        // A cleanup with a move or a compaction is not enlarged. The check after it shows whether more must be freed.
        if self.size != CleanupSize::WithHeadroom || cleanup.selection.marked().any(Remedy::has_no_undo) {
            return ControlFlow::Continue(cleanup);
        }
        let list = self.list.candidates();
        let choices = allow_record_loss(&list, &cleanup.choices);
        let least = ahead::least_deletion(self.space, steps, &cleanup.dir, &list, choices.clone())?;
        ControlFlow::Continue(match least {
            Some((bytes, sparing_topics)) if bytes > cleanup.selection.gain => {
                // A plan for several volumes cannot spare a topic on only one of them.
                let choices = if self.cleanups.volumes.len() == 1 { sparing_topics } else { choices };
                let larger = VolumeCleanup::new(&cleanup.dir, &list, bytes, choices);
                if larger.is_short() { cleanup } else { larger }
            }
            _ => cleanup,
        })
    }

    /// Returns how much to free, and by which remedies. Moves need a stopped broker, so a running one gets a cleanup
    /// without them. If no lossless cleanup is enough then, the route ends with a step that stops the broker.
    fn choose_amount(&self, steps: &mut Vec<RouteStep>) -> StageResult<ChosenCleanup> {
        let amount = choose_cleanup(&self.list.candidates(), self.needed, self.size, &self.allowed());
        if !self.space.broker.is_running || !amount.choices.also.contains(&Also::Moves) {
            return ControlFlow::Continue(amount);
        }
        let without_moves = self.allowed().without(Also::Moves);
        if self.list.candidates().select(self.needed, &without_moves, &Marks::default()).plan.missing > 0 {
            let dir = self.volume.part.goal.dir.clone();
            let stop = self.space.broker.keep_stopped.clone();
            return end_with(steps, StepKind::Restart { dir, stop, cause: RestartCause::NeedsMoves });
        }
        ControlFlow::Continue(choose_cleanup(&self.list.candidates(), self.needed, self.size, &without_moves))
    }

    /// Checks whether to scan the active segments before records are deleted. They can be deleted only once a scan has
    /// found their end, which is worthwhile if they are most of the used space or could free the missing bytes.
    fn needs_active_segment_scan(&self, cleanup: &VolumeCleanup) -> bool {
        if !cleanup.loses_records() {
            return false;
        }
        let active_bytes = self.volume.unread_active_bytes;
        let missing = self.needed.saturating_sub(cleanup.selection.gain);
        let could_free_the_rest = (1..=active_bytes).contains(&missing);
        active_bytes > cleanup.budget.used() / 2 || could_free_the_rest
    }

    /// Checks whether a compaction may spare records or a larger volume. Only the keys show what it frees.
    fn needs_key_scan(&self, cleanup: &VolumeCleanup) -> bool {
        let unread = self.volume.part.remedies.unread_compacted_bytes;
        let may_matter = unread > 0 && unread >= self.needed.min(cleanup.budget.worthwhile_bytes());
        may_matter && (cleanup.loses_records() || cleanup.selection.gain < self.needed)
    }

    /// Returns a topic with unknown settings, whose records are deleted only if the operator names it: the flooding
    /// one, or without a flood the largest if the other topics free too little. Sparing one of them ends the questions.
    fn unknown_topic_to_ask_about(&self) -> Option<String> {
        let unknown = &self.volume.unknown_topics;
        if unknown.keys().any(|topic| self.space.choices.spared_topics.contains(topic)) {
            return None;
        }
        let (largest, _) = unknown.iter().max_by_key(|(_, bytes)| **bytes)?;
        let freed_by_others =
            self.list.candidates().select(self.needed, &Choices::with_all_remedies(false), &Marks::default()).gain;
        let is_enough = freed_by_others + unknown.values().sum::<u64>() >= self.needed;
        if !is_enough || self.space.has_tried(RouteAttempt::AskAboutTopic) {
            return None;
        }
        match self.volume.part.remedies.budget.flood_topic() {
            Some(flood) => unknown.contains_key(flood).then(|| flood.to_owned()),
            None => (freed_by_others < self.needed).then(|| largest.clone()),
        }
    }
}

/// Returns the way to gain `needed` bytes that loses the least, with the `allowed` kinds.
pub(crate) fn choose_cleanup(
    list: &Candidates<'_>,
    needed: u64,
    size: CleanupSize,
    allowed: &Choices,
) -> ChosenCleanup {
    if is_compaction_small(list) {
        let without = choose_among(list, needed, size, &allowed.clone().without(Also::Compaction));
        if without.choices.is_lossless {
            return without;
        }
    }
    choose_among(list, needed, size, allowed)
}

/// Returns `choices` with the permission to delete records, of one topic only if that has caused the shortage.
pub(super) fn allow_record_loss(list: &Candidates<'_>, choices: &Choices) -> Choices {
    let topic = choices.topic.as_deref().or_else(|| only_losing_topic(list, 0, choices));
    Choices { is_lossless: false, topic: topic.map(str::to_owned), ..choices.clone() }
}

/// Checks whether all compactions together free less than the headroom. A compaction cannot be undone, so such a small
/// one is taken only if it spares valid records.
fn is_compaction_small(list: &Candidates<'_>) -> bool {
    let freed: u64 =
        list.volume.remedies.iter().filter(|remedy| remedy.is_compaction()).map(|remedy| remedy.freed).sum();
    freed > 0 && freed < list.volume.budget.headroom()
}

fn choose_among(list: &Candidates<'_>, needed: u64, size: CleanupSize, allowed: &Choices) -> ChosenCleanup {
    let chooser = Chooser { list, needed, allowed, losing_topic: only_losing_topic(list, needed, allowed) };
    if size == CleanupSize::Exact {
        return chooser.choose_exact();
    }
    let amount = chooser.choose_with_headroom();
    let repairs = list.volume.budget.repair_shortfall;
    if size == CleanupSize::ForRepair && !amount.choices.is_lossless && repairs > 0 {
        return Chooser { needed: repairs, ..chooser }.choose_exact();
    }
    amount
}

/// Chooses the amount and the remedies for one volume.
#[derive(Clone, Copy)]
struct Chooser<'a> {
    list: &'a Candidates<'a>,
    needed: u64,
    allowed: &'a Choices,
    /// The only topic that may lose records. With `None`, any topic may.
    losing_topic: Option<&'a str>,
}

impl Chooser<'_> {
    fn select(&self, target: u64, choices: &Choices) -> Selection {
        self.list.select(target, choices, &Marks::default())
    }

    /// Returns the lossless selection for `target`, and choices that allow only the kinds of remedies that it takes.
    fn select_lossless(&self, target: u64) -> (Selection, Choices) {
        let choices = Choices { is_lossless: true, ..self.allowed.clone() };
        let selection = self.select(target, &choices);
        let also = selection.also_kinds();
        (selection, Choices { also, ..choices })
    }

    /// Chooses only the needed bytes: by lossless remedies if they are worth a plan, and else by files or records.
    fn choose_exact(&self) -> ChosenCleanup {
        let (selection, choices) = self.select_lossless(self.needed);
        if self.deserves_own_plan(&selection) {
            return ChosenCleanup { target: self.needed, choices, files_to_ask_about: Vec::new() };
        }
        self.files_or_records(selection.plan.missing, choices, self.needed, self.needed)
    }

    /// Chooses the needed bytes plus room for new records. The extra room comes from lossless remedies. If those cannot
    /// free the needed bytes, the result is a question about other files, or else a deletion of records.
    fn choose_with_headroom(&self) -> ChosenCleanup {
        let budget = &self.list.volume.budget;
        let needed_with_headroom = self.needed.saturating_add(budget.headroom());
        let bytes_for_hour = budget.goal_bytes().max(self.needed);
        // The extra room must cost no backup or replica, so it allows no further kind of remedy.
        let (mut selection, mut choices) = self.select_lossless(self.needed);
        let mut goal = bytes_for_hour.max(needed_with_headroom).max(budget.cleaner_shortfall);
        if self.compaction_adds_headroom(goal, &choices) {
            choices.also.insert(Also::Compaction);
        }
        if has_move(&selection) {
            // A moved partition keeps growing, so the moves should use only half of the room at each destination.
            let movable_bytes: u64 = self.list.volume.destinations.iter().map(|room| room.bytes / 2).sum();
            goal = budget.goal_bytes_of_moves().min(movable_bytes).max(self.needed);
            let crowds_destinations = self.select(goal, &choices).gain > movable_bytes;
            let files_to_ask_about =
                other_files_for(self.list, if crowds_destinations { self.needed } else { u64::MAX });
            // If the moves need more than that half or make room for less than an hour, prefer deleting other files.
            let moves_fall_short = crowds_destinations || bytes_for_hour > goal;
            if moves_fall_short && files_to_ask_about.iter().map(Remedy::gain).sum::<u64>() >= self.needed {
                choices.also.clear();
                return ChosenCleanup { target: self.needed, choices, files_to_ask_about };
            }
        }
        let gain = self.select(goal, &choices).gain.min(goal);
        // If the volume would fill before a new limit acts, allow the other lossless kinds for that amount too.
        if self.needed > 0 && gain < self.bytes_until_limit() && budget.fills_before_limit(gain) {
            (selection, choices) = self.select_lossless(self.bytes_until_limit());
        }
        let target = gain.max(self.needed).max(selection.gain.min(needed_with_headroom));
        if selection.plan.missing > 0
            && has_move(&selection)
            && let Some(amount) = self.choose_without_moves()
        {
            return amount;
        }
        if self.deserves_own_plan(&selection) {
            return ChosenCleanup { target, choices, files_to_ask_about: Vec::new() };
        }
        self.files_or_records(selection.plan.missing, choices, target, self.bytes_until_limit())
    }

    /// Returns the bytes to free so that the volume lasts until a limit on `losing_topic` acts. That is at least the
    /// needed bytes, and otherwise at most three quarters of that topic's deletable segments.
    fn bytes_until_limit(&self) -> u64 {
        let logs = self.list.logs.iter().filter(|log| Some(log.topic_partition.topic.as_str()) == self.losing_topic);
        let bytes: u64 = logs.flat_map(|log| &log.segments).map(|segment| segment.freed).sum();
        self.list.volume.budget.required_until_limit().min(bytes - bytes / MIN_KEPT_DIVISOR).max(self.needed)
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
        added > self.list.volume.budget.worthwhile_bytes()
    }

    /// Returns a cleanup without moves, if that is enough. When one topic loses records either way, the moves would
    /// only delay the start.
    fn choose_without_moves(&self) -> Option<ChosenCleanup> {
        self.losing_topic?;
        let allowed = &self.allowed.clone().without(Also::Moves);
        let losing_topic = only_losing_topic(self.list, self.needed, allowed);
        let amount = Chooser { allowed, losing_topic, ..*self }.choose_with_headroom();
        (self.select(amount.target, &amount.choices).gain >= self.needed).then_some(amount)
    }

    /// Returns the question about files that could spare the `missing` bytes, or else the deletion of records.
    fn files_or_records(&self, missing: u64, choices: Choices, file_target: u64, record_target: u64) -> ChosenCleanup {
        let files_to_ask_about = other_files_for(self.list, missing);
        if !files_to_ask_about.is_empty() {
            return ChosenCleanup { target: file_target, choices, files_to_ask_about };
        }
        let mut choices = Choices { is_lossless: false, topic: self.losing_topic.map(str::to_owned), ..choices };
        // Leave the compactions out if the records are enough, because a plan with a compaction keeps no backup.
        let without_compaction = choices.clone().without(Also::Compaction);
        if self.select(self.needed, &without_compaction).plan.missing == 0 {
            choices = without_compaction;
        }
        let target = self.select(record_target, &choices).gain.min(record_target).max(self.needed);
        ChosenCleanup { target, choices, files_to_ask_about }
    }

    /// Checks whether the `lossless` selection deserves a plan of its own. It does if it is enough. Sizable moves and
    /// compactions do even if they are not, so that the later deletion of records can have a backup.
    fn deserves_own_plan(&self, lossless: &Selection) -> bool {
        let has_no_undo = lossless.marked().any(Remedy::has_no_undo);
        lossless.plan.missing == 0 || has_no_undo && lossless.gain >= self.list.volume.budget.worthwhile_bytes()
    }
}

fn has_move(selection: &Selection) -> bool {
    selection.marked().any(Remedy::is_move)
}

/// Returns the only topic that may lose records. If the operator spares that topic, the others share the loss.
fn only_losing_topic<'a>(list: &Candidates<'a>, needed: u64, allowed: &Choices) -> Option<&'a str> {
    topic_causing_shortage(list, needed, allowed).filter(|topic| allowed.topics.get(*topic) != Some(&false))
}

/// Returns the topic that floods the volume. Without one, it returns the topic with the largest active segments, if
/// those are most of the volume or nothing else is enough.
fn topic_causing_shortage<'a>(list: &Candidates<'a>, needed: u64, allowed: &Choices) -> Option<&'a str> {
    let budget = &list.volume.budget;
    if let Some(flood) = budget.flood_topic() {
        return Some(flood);
    }
    // Of the topics that fill the volume together, prefer one with a deletable segment. If none has one, the first is
    // still named, so that no other topic loses records.
    let deletable =
        budget.growing_topics.iter().find(|topic| list.logs.iter().any(|log| log.topic_partition.topic == **topic));
    if let Some(grower) = deletable.or(budget.growing_topics.first()) {
        return Some(grower);
    }
    let (topic, active_bytes) = list.topic_with_most_active_bytes()?;
    let is_enough = |topic: Option<&str>| {
        let choices = Choices { is_lossless: false, topic: topic.map(str::to_owned), ..allowed.clone() };
        list.select(needed, &choices, &Marks::default()).plan.missing == 0
    };
    let is_most_of_volume = budget.total > 0 && active_bytes > budget.used() / 2;
    (is_most_of_volume || !is_enough(None) && is_enough(Some(topic))).then_some(topic)
}

/// Returns the files that are not Kafka's. One that krescue does not recognize may be needed, so it is included only if
/// all files together free the `missing` bytes.
fn other_files_for(list: &Candidates<'_>, missing: u64) -> Vec<Remedy> {
    let other_files = list.volume.remedies.iter().filter(|remedy| remedy.also_kind().is_none());
    let is_enough = other_files.clone().map(Remedy::gain).sum::<u64>() >= missing;
    other_files.filter(|files| is_enough || !files.is_unrecognized()).cloned().collect()
}
