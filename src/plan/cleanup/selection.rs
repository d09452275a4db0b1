//! Selects what a cleanup deletes among everything that frees space on a volume, least loss first.
//!
//! The last resort is an active segment, whose deletion leaves its partition empty. If a selection frees less than it
//! was asked for, a [`SelectionObstacle`] says why. A cleanup of several volumes splits its list by volume, and joins
//! the selections.
//!
//! The *candidates* are all rows that could be selected: stale files, the oldest segments of each log, and the other
//! *remedies*, such as moves and compactions. The *marks* are the rows that the operator has selected. The selection
//! adds rows to those until the volume gains the requested bytes. `Choices` are the operator's limits: `also` allows
//! kinds of remedies, `is_lossless` forbids deleting valid records, and `spares` forbids it for one topic.
//!
//! A row's `freed` bytes are free at once. Its *gain* is what the volume has more once the broker has caught up: a move
//! also takes the partition's catch-up writes elsewhere, and an emptied replica is fetched again.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};

use super::inputs::is_protected;
use super::{
    Also, Choices, CleanupGoal, DeletionCost, FreeableLog, FreeableSegment, GroupCommits, MarkedRow, MoveDestination,
    Remedy, RemedyAction, RowName, StaleFiles, StaleProof, VolumeGoal, VolumeRemedies,
};
use crate::log::UsageKind;
use crate::plan::budget::VolumeBudget;
use crate::plan::retention::{PolicyEvidence, RetainedLog};
use crate::terms::{Offset, Order as _, Timestamp, TopicPartition};

/// Everything that can be selected: stale files, the oldest segments of `logs`, and the remedies in `volume`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Candidates<'a> {
    pub(crate) stale: &'a [StaleFiles],
    pub(crate) logs: &'a [FreeableLog],
    /// The partitions whose deletable segments are in tiered storage.
    pub(crate) uploaded: &'a BTreeSet<TopicPartition>,
    pub(crate) groups: &'a GroupCommits,
    pub(crate) volume: &'a VolumeRemedies,
}

/// The rows that are selected before the automatic selection begins, by their indexes in [`Candidates`].
#[derive(Debug, Clone, Default)]
pub(crate) struct Marks {
    pub(crate) stale: BTreeSet<usize>,
    /// The number of oldest segments of each log.
    pub(crate) segments: BTreeMap<usize, usize>,
    remedies: BTreeSet<usize>,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Selection {
    /// Kafka's stale files and segments. Its totals include the remedies.
    pub(crate) plan: CleanupPlan,
    /// All remedies, with their marks and the destinations of the moves.
    pub(crate) remedies: Vec<Remedy>,
    /// By how much the volume has more space once the broker has caught up.
    pub(crate) gain: u64,
}

impl Selection {
    pub(crate) fn marked(&self) -> impl Iterator<Item = &Remedy> + Clone {
        self.remedies.iter().filter(|remedy| remedy.is_marked)
    }

    pub(crate) fn also_kinds(&self) -> BTreeSet<Also> {
        self.marked().filter_map(Remedy::also_kind).collect()
    }

    pub(crate) fn deletes_records(&self) -> bool {
        self.plan.costs().any(|cost| cost == DeletionCost::Records)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.plan.is_empty() && self.marked().next().is_none()
    }

    /// Subtracts the selected moves from the free space of their destinations, before the next volume selects its own.
    pub(crate) fn reserve_destinations(&self, rooms: &mut [MoveDestination]) {
        for remedy in self.marked() {
            if let RemedyAction::Move { to, .. } = &remedy.action
                && let Some(room) = rooms.iter_mut().find(|room| room.dir == *to)
            {
                room.bytes = room.bytes.saturating_sub(remedy.gain());
            }
        }
    }
}

/// The oldest segments that a cleanup deletes from one log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SelectedSegments {
    pub count: usize,
    /// The highest cost among them.
    pub cost: DeletionCost,
    /// The bytes that those with valid records free.
    pub freed_by_records: u64,
}

/// The stale files and the segments that a cleanup deletes, by their indexes in [`Candidates`].
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct CleanupPlan {
    /// The stale files, in the order of selection.
    pub stale: Vec<usize>,
    pub segments: BTreeMap<usize, SelectedSegments>,
    pub freed: u64,
    /// The requested bytes that cannot be freed.
    pub missing: u64,
    /// The indexes of the logs whose segments are in tiered storage, whether or not they are selected.
    pub uploaded: BTreeSet<usize>,
}

impl CleanupPlan {
    pub(crate) fn is_empty(&self) -> bool {
        self.stale.is_empty() && self.segments.is_empty()
    }

    /// Returns how many of the oldest segments of log `index` are deleted.
    pub(crate) fn segment_count(&self, index: usize) -> usize {
        self.segments.get(&index).map_or(0, |segments| segments.count)
    }

    pub(crate) fn costs(&self) -> impl Iterator<Item = DeletionCost> {
        self.segments.values().map(|segments| segments.cost)
    }

    /// Returns the cost of those segments of log `index` that can be deleted without loss.
    pub(crate) fn lossless_cost(&self, index: usize) -> DeletionCost {
        if self.uploaded.contains(&index) { DeletionCost::Uploaded } else { DeletionCost::PastRetention }
    }
}

/// How much deleting a segment of valid records loses, in ascending order. `Read` means that every consumer group has
/// read it, and `SoleCopy` that no other broker is known to have an in-sync replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RecordRisk {
    Read,
    SoleCopyRead,
    Unread,
    SoleCopyUnread,
}

/// The reason why a cleanup keeps some segments.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SelectionObstacle {
    /// They are active segments of a topic that the operator has not named.
    Active,
    /// They have valid records, and the request allows no loss.
    Unexpired,
    /// The topic is compacted or internal.
    Protected,
    Tiered,
    UnknownSettings,
    /// They end after the high watermark, or it is unknown.
    Uncommitted,
    /// The other replicas are unknown, or the files are damaged, shared or in use.
    Unproved,
}

impl<'a> Candidates<'a> {
    /// Ranks the records of `partition` below `end`. Without a committed offset, they count as unread.
    pub(crate) fn risk(&self, partition: &TopicPartition, end: Offset) -> RecordRisk {
        let commits = self.groups.committed.get(partition);
        let slowest = commits.and_then(|groups| groups.values().min());
        let is_read = slowest.is_some_and(|committed| *committed >= end);
        let is_sole_copy = self.volume.sole_copies.contains(partition);
        match (is_sole_copy, is_read) {
            (false, true) => RecordRisk::Read,
            (false, false) => RecordRisk::Unread,
            (true, true) => RecordRisk::SoleCopyRead,
            (true, false) => RecordRisk::SoleCopyUnread,
        }
    }

    /// Returns the sort key for deleting the records of `partition` below `end`, of which `newest` is the latest time.
    ///
    /// Records that every consumer group has read are deleted first. If the volume filled because all topics grew, the
    /// large topics come before the others, and each loses the same percentage of its retention time.
    pub(crate) fn deletion_rank(&self, partition: &TopicPartition, end: Offset, newest: Timestamp) -> impl Ord + use<> {
        let growth = self.volume.budget.ordinary_growth.as_ref();
        let lost_share = growth.and_then(|growth| growth.lost_permille(&partition.topic, newest));
        let risk = self.risk(partition, end);
        (lost_share.is_none(), risk >= RecordRisk::Unread, lost_share, risk)
    }

    /// Finds the rows with these names. The error is the first name that is not in the list.
    pub(crate) fn find_marks(&self, names: &[RowName]) -> Result<Marks, RowName> {
        let mut marks = Marks::default();
        let remedies = self.volume.remedies.iter().enumerate();
        let remedies: BTreeMap<RowName, usize> =
            remedies.filter_map(|(at, remedy)| Some((remedy.row_name()?, at))).collect();
        for name in names {
            let unknown = || name.clone();
            match name {
                RowName::Stale(dir) => {
                    let found = self.stale.iter().enumerate();
                    let found = found.filter(|(_, files)| files.dir_name == *dir && files.is_selectable());
                    let found: Vec<usize> = found.map(|(at, _)| at).collect();
                    if found.is_empty() {
                        return Err(unknown());
                    }
                    marks.stale.extend(found);
                }
                RowName::Segments(dir, count) => {
                    let is_named = |log: &FreeableLog| log.dir_name == *dir && log.segments.len() >= *count;
                    let at = self.logs.iter().position(is_named).ok_or_else(unknown)?;
                    let marked = marks.segments.entry(at).or_default();
                    *marked = (*marked).max(*count);
                }
                _ => {
                    marks.remedies.insert(*remedies.get(name).ok_or_else(unknown)?);
                }
            }
        }
        Ok(marks)
    }

    /// Marks the stale files and the segments that were selected in the dashboard. It skips those that are gone.
    pub(crate) fn add_marks(&self, rows: &[MarkedRow], marks: &mut Marks) {
        let mut stale = BTreeSet::new();
        let mut counts = BTreeMap::new();
        for row in rows {
            match row {
                MarkedRow::Stale { log_dir, dir_name, kind } => stale.extend([(log_dir, dir_name, *kind)]),
                MarkedRow::Segments { log_dir, dir_name, count } => counts.extend([((log_dir, dir_name), *count)]),
            }
        }
        for (at, files) in self.stale.iter().enumerate() {
            if files.is_selectable() && stale.contains(&(&files.log_dir, &files.dir_name, files.kind)) {
                marks.stale.insert(at);
            }
        }
        for (at, log) in self.logs.iter().enumerate() {
            let count = counts.get(&(&log.log_dir, &log.dir_name));
            marks.segments.extend(count.map(|count| (at, *count)));
        }
    }

    /// Adds rows to `marks` until the volume gains `target` bytes. A marked move that no volume has room for is
    /// unmarked.
    pub(crate) fn select(&self, target: u64, choices: &Choices, marks: &Marks) -> Selection {
        let selection = self.select_in_order(target, choices, marks);
        if selection.plan.missing == 0 || choices.is_lossless || !choices.also.contains(&Also::Replicas) {
            return selection;
        }
        // Kafka fetches an emptied replica again, so deleting only its oldest records can gain more than emptying it.
        let keeping_replicas = self.select_in_order(target, &choices.clone().without(Also::Replicas), marks);
        if keeping_replicas.gain > selection.gain { keeping_replicas } else { selection }
    }

    /// Uses up each kind of row before the next, the least loss first.
    fn select_in_order(&self, target: u64, choices: &Choices, marks: &Marks) -> Selection {
        let mut selector = Selector::new(*self, target);
        for at in &marks.stale {
            selector.take_stale(*at);
        }
        for (at, count) in &marks.segments {
            selector.take_segments(*at, *count);
        }
        for at in &marks.remedies {
            selector.take_remedy(*at);
        }
        selector.fill_with_stale_files();
        selector.fill_with_remedies(choices, Also::Backups);
        selector.fill_with_lossless_segments();
        if choices.also.contains(&Also::Compaction) {
            selector.fill_with_compactions();
        }
        selector.fill_with_remedies(choices, Also::Moves);
        selector.fill_with_remedies(choices, Also::Replicas);
        if !choices.is_lossless {
            selector.fill_with_records(choices);
            // Active segments are deleted only from a topic that the operator has named.
            if let Some(topic) = choices.topic.as_ref().filter(|topic| !choices.spares(topic)) {
                selector.fill_with_active_segments(topic);
            }
        }
        selector.finish()
    }

    /// Selects for `goal` with the default choices: as many bytes as it names, or all rows of the kind that it names.
    pub(crate) fn select_for(&self, goal: &CleanupGoal) -> Selection {
        let mut candidates = *self;
        let mut marks = Marks::default();
        let target = match goal {
            CleanupGoal::Free(target) => return self.select(*target, &Choices::default(), &marks),
            CleanupGoal::Marked(rows) => {
                self.add_marks(rows, &mut marks);
                0
            }
            CleanupGoal::PastRetention(_) | CleanupGoal::Shorten { .. } => {
                candidates.stale = &[];
                u64::MAX
            }
            CleanupGoal::Leftovers => {
                candidates.logs = &[];
                u64::MAX
            }
            CleanupGoal::Strays => {
                let is_stray =
                    |files: &StaleFiles| files.kind == UsageKind::StrayDirs && files.proof == StaleProof::Proved;
                let strays = self.stale.iter().enumerate().filter(|(_, files)| is_stray(files));
                marks.stale = strays.map(|(at, _)| at).collect();
                0
            }
        };
        let mut selection = candidates.select(target, &Choices::default(), &marks);
        // These goals name no amount, so nothing can be missing.
        selection.plan.missing = 0;
        selection
    }

    /// Explains why `selection` frees no more of `logs`. Returns the reason and the topic that keep the most bytes,
    /// and those bytes.
    pub(crate) fn obstacle<'l>(
        &self,
        logs: impl Iterator<Item = &'l RetainedLog>,
        choices: &Choices,
        selection: &Selection,
    ) -> Option<(SelectionObstacle, &'l str, u64)> {
        let mut counts = HashMap::new();
        for (at, log) in self.logs.iter().enumerate() {
            counts.insert(log.log_dir.join(&log.dir_name), (selection.plan.segment_count(at), log.segments.len()));
        }
        let mut kept: BTreeMap<(SelectionObstacle, &str), u64> = BTreeMap::new();
        for RetainedLog { facts, limits, .. } in logs {
            let topic = facts.topic_partition.topic.as_str();
            let is_taken_whole =
                || selection.marked().any(|remedy| remedy.removes_dir(&facts.log_dir, &facts.dir_name));
            if choices.spares(topic) || is_taken_whole() {
                continue;
            }
            let is_its_compaction = |remedy: &&Remedy| match &remedy.action {
                RemedyAction::Compact { partition, .. } => *partition == facts.topic_partition,
                _ => false,
            };
            if let Some(remedy) = selection.marked().find(is_its_compaction) {
                let size: u64 = facts.segments.iter().map(|segment| segment.allocated).sum();
                *kept.entry((SelectionObstacle::Protected, topic)).or_default() += size.saturating_sub(remedy.freed);
                continue;
            }
            let (selected, deletable) = counts.get(&facts.log_dir.join(&facts.dir_name)).copied().unwrap_or((0, 0));
            let unselected = facts.segments.iter().enumerate().skip(selected);
            for (index, segment) in unselected.filter(|(_, segment)| segment.bytes > 0) {
                let obstacle = if limits.may_be_tiered() {
                    SelectionObstacle::Tiered
                } else if is_protected(facts, limits) {
                    SelectionObstacle::Protected
                } else if limits.evidence.policy == PolicyEvidence::Unknown {
                    SelectionObstacle::UnknownSettings
                } else if index + 1 == facts.segments.len() && choices.topic.is_none() {
                    SelectionObstacle::Active
                } else if index < deletable {
                    SelectionObstacle::Unexpired
                } else if facts.next_offset(index) > facts.high_watermark.offset() {
                    SelectionObstacle::Uncommitted
                } else {
                    SelectionObstacle::Unproved
                };
                *kept.entry((obstacle, topic)).or_default() += segment.allocated;
            }
        }
        kept.into_iter().max_by_key(|(_, bytes)| *bytes).map(|((obstacle, topic), bytes)| (obstacle, topic, bytes))
    }

    pub(crate) fn active_segment<'l>(&self, log: &'l FreeableLog) -> Option<&'l FreeableSegment> {
        log.segments
            .last()
            .filter(|segment| self.volume.active_bases.get(&log.topic_partition) == Some(&segment.base_offset))
    }

    /// Returns the deletable segments of `log` without the active one.
    pub(crate) fn closed_segments<'l>(&self, log: &'l FreeableLog) -> &'l [FreeableSegment] {
        let count = log.segments.len() - usize::from(self.active_segment(log).is_some());
        log.segments.get(..count).unwrap_or_default()
    }

    /// Returns the topic whose unexpired active segments free the most, and how much.
    pub(crate) fn topic_with_most_active_bytes(&self) -> Option<(&'a str, u64)> {
        let mut topics: BTreeMap<&str, u64> = BTreeMap::new();
        for log in self.logs {
            if let Some(active) = self.active_segment(log).filter(|segment| !segment.past_retention) {
                *topics.entry(&log.topic_partition.topic).or_default() += active.freed;
            }
        }
        topics.into_iter().max_by_key(|(_, bytes)| *bytes)
    }

    /// Returns the logs that `selection` leaves without a record.
    pub(crate) fn emptied_logs(&self, selection: &Selection) -> Vec<&'a FreeableLog> {
        let is_emptied =
            |(at, log): &(usize, &FreeableLog)| selection.plan.segment_count(*at) > self.closed_segments(log).len();
        self.logs.iter().enumerate().filter(is_emptied).map(|(_, log)| log).collect()
    }

    /// Returns the candidates of one volume. `rooms` is the space on other volumes that its moves can use.
    pub(crate) fn for_volume(&self, part: &VolumePart, rooms: &[MoveDestination]) -> VolumeList<'a> {
        let stale = self.stale.iter().enumerate().filter(|(_, files)| part.log_dirs.contains(&files.log_dir));
        let (stale_indexes, stale) = stale.map(|(at, files)| (at, files.clone())).unzip();
        let logs = self.logs.iter().enumerate().filter(|(_, log)| part.log_dirs.contains(&log.log_dir));
        let (log_indexes, logs) = logs.map(|(at, log)| (at, log.clone())).unzip();
        let remedies = VolumeRemedies { destinations: rooms.to_vec(), ..part.remedies.clone() };
        VolumeList { all: *self, stale, stale_indexes, logs, log_indexes, remedies }
    }

    /// Selects for the goal of each volume. Returns the joint selection, and the gain of each volume.
    pub(crate) fn select_on_volumes(&self, parts: &[VolumePart], choices: &Choices) -> (Selection, Vec<u64>) {
        let mut joint = Selection::default();
        let mut gains = Vec::new();
        let mut rooms = self.volume.destinations.clone();
        for part in parts {
            let volume = self.for_volume(part, &rooms);
            let choices = Choices { topic: part.goal.topic.clone(), ..choices.clone() };
            let selection = volume.candidates().select(part.goal.bytes, &choices, &Marks::default());
            selection.reserve_destinations(&mut rooms);
            gains.push(selection.gain);
            volume.add_to(&mut joint, selection);
        }
        (joint, gains)
    }
}

/// Selects for `goal` among stale files and segments alone, without remedies or consumer groups.
pub(crate) fn plan_cleanup(goal: &CleanupGoal, leftovers: &[StaleFiles], logs: &[FreeableLog]) -> CleanupPlan {
    let candidates = Candidates {
        stale: leftovers,
        logs,
        uploaded: &BTreeSet::new(),
        groups: &GroupCommits::default(),
        volume: &VolumeRemedies::default(),
    };
    candidates.select_for(goal).plan
}

/// What is selected in one directory of a log dir.
#[derive(Debug, Clone, Copy, Default)]
struct DirSelection {
    gain: u64,
    /// Whether a remedy takes the directory whole, which replaces everything else.
    is_whole: bool,
}

/// A selection that is under way. Each `take_*` method adds one row, and each `fill_with_*` method adds rows of one
/// kind until `gain` reaches `target`.
struct Selector<'a> {
    all: Candidates<'a>,
    target: u64,
    gain: u64,
    /// What is selected so far, by log dir and directory name.
    dirs: HashMap<(&'a Path, String), DirSelection>,
    /// The selected stale files, in the order of selection.
    stale: Vec<usize>,
    segments: BTreeMap<usize, usize>,
    remedies: Vec<Remedy>,
    rooms: Vec<MoveDestination>,
}

impl<'a> Selector<'a> {
    fn new(all: Candidates<'a>, target: u64) -> Self {
        Self {
            all,
            target,
            gain: 0,
            dirs: HashMap::new(),
            stale: Vec::new(),
            segments: BTreeMap::new(),
            remedies: all.volume.remedies.clone(),
            rooms: all.volume.destinations.clone(),
        }
    }

    fn is_done(&self) -> bool {
        self.gain >= self.target
    }

    fn selection_in(&self, log_dir: &'a Path, name: String) -> DirSelection {
        self.dirs.get(&(log_dir, name)).copied().unwrap_or_default()
    }

    /// Adds what a part of a directory frees to the gain. Returns `false` if a remedy has taken the directory whole.
    fn add_part(&mut self, log_dir: &'a Path, name: &str, freed: u64) -> bool {
        let taken = self.dirs.entry((log_dir, name.to_owned())).or_default();
        if !taken.is_whole {
            taken.gain = taken.gain.saturating_add(freed);
            self.gain = self.gain.saturating_add(freed);
        }
        !taken.is_whole
    }

    fn take_stale(&mut self, at: usize) {
        if let Some(stale) = self.all.stale.get(at)
            && self.add_part(&stale.log_dir, &stale.dir_name, stale.allocated)
        {
            self.stale.push(at);
        }
    }

    /// Extends the selected prefix of a log to `count` segments.
    fn take_segments(&mut self, at: usize, count: usize) {
        let Some(log) = self.all.logs.get(at) else { return };
        let selected = self.segments.get(&at).copied().unwrap_or(0);
        let more = log.segments.get(selected..count.min(log.segments.len())).unwrap_or_default();
        let freed = more.iter().fold(0_u64, |sum, segment| sum.saturating_add(segment.freed));
        if !more.is_empty() && self.add_part(&log.log_dir, &log.dir_name, freed) {
            self.segments.insert(at, selected + more.len());
        }
    }

    /// Returns the bytes that remedy `at` adds to the gain, or `None` if it cannot be taken.
    fn extra_gain(&self, at: usize) -> Option<u64> {
        let remedy = self.all.volume.remedies.get(at)?;
        let taken =
            remedy.removed_partition().map_or_default(|(dir, partition)| self.selection_in(dir, partition.to_string()));
        let fits = !remedy.is_move() || self.rooms.iter().any(|room| room.bytes >= remedy.gain());
        if !fits || taken.is_whole || self.remedies.get(at)?.is_marked {
            return None;
        }
        Some(remedy.gain().saturating_sub(taken.gain))
    }

    /// Marks remedy `at`. A move or an emptied replica replaces what was selected in its partition, and a move goes to
    /// the destination with the most room.
    fn take_remedy(&mut self, at: usize) {
        let (Some(_), Some(remedy)) = (self.extra_gain(at), self.all.volume.remedies.get(at)) else { return };
        let gain = remedy.gain();
        if let RemedyAction::Compact { partition, log_dir, .. } = &remedy.action {
            let is_taken = self.add_part(log_dir, &partition.to_string(), gain);
            if let Some(remedy) = self.remedies.get_mut(at) {
                remedy.is_marked = is_taken;
            }
            return;
        }
        if let Some((dir, partition)) = remedy.removed_partition() {
            let whole = DirSelection { gain, is_whole: true };
            let replaced = self.dirs.insert((dir, partition.to_string()), whole);
            self.gain = self.gain.saturating_sub(replaced.map_or(0, |taken| taken.gain));
        }
        self.gain = self.gain.saturating_add(gain);
        let Some(remedy) = self.remedies.get_mut(at) else { return };
        remedy.is_marked = true;
        if let RemedyAction::Move { to, .. } = &mut remedy.action
            && let Some(room) = self.rooms.iter_mut().max_by_key(|room| room.bytes)
        {
            room.bytes = room.bytes.saturating_sub(gain);
            to.clone_from(&room.dir);
        }
    }

    fn fill_with_stale_files(&mut self) {
        let marked: BTreeSet<usize> = self.stale.iter().copied().collect();
        let selectable = self.all.stale.iter().enumerate();
        let selectable = selectable.filter(|(at, files)| files.is_selectable() && !marked.contains(at));
        let mut by_size: Vec<_> = selectable.map(|(at, files)| (Reverse(files.allocated), at)).collect();
        by_size.sort_unstable();
        for (_, at) in by_size {
            if self.is_done() {
                return;
            }
            self.take_stale(at);
        }
    }

    /// Takes uploaded segments, then those that Kafka deletes anyway. It takes only what is needed, and begins with the
    /// log that has the most.
    fn fill_with_lossless_segments(&mut self) {
        let logs = self.all.logs.iter().enumerate();
        let key = |(at, log): (usize, &FreeableLog)| {
            let is_local = !self.all.uploaded.contains(&log.topic_partition);
            let count = log.lossless_count();
            (is_local, Reverse(log.freed_by(count)), at, count)
        };
        let mut order: Vec<_> = logs.map(key).collect();
        order.sort_unstable();
        for (_, _, at, lossless) in order {
            for count in 1..=lossless {
                if self.is_done() {
                    return;
                }
                self.take_segments(at, count);
            }
        }
    }

    /// Takes compactions, the largest first. One that lacks space for its work (`missing_room`) can be taken only once
    /// the earlier rows have gained that much.
    fn fill_with_compactions(&mut self) {
        let remedies = self.all.volume.remedies.iter().enumerate();
        let mut left: Vec<_> = remedies.filter(|(_, remedy)| remedy.is_compaction()).collect();
        left.order_by_key(|(_, remedy)| Reverse(remedy.freed));
        while !self.is_done()
            && let Some(next) = left.iter().position(|(_, remedy)| remedy.missing_room() <= self.gain)
        {
            self.take_remedy(left.remove(next).0);
        }
    }

    /// Takes the largest remedies of a kind that `choices` allow, and ends with the smallest one that is enough.
    fn fill_with_remedies(&mut self, choices: &Choices, kind: Also) {
        if !choices.also.contains(&kind) {
            return;
        }
        let of_kind = self.all.volume.remedies.iter().enumerate();
        let of_kind = of_kind.filter(|(_, remedy)| remedy.also_kind() == Some(kind));
        let mut order: Vec<_> = of_kind.filter_map(|(at, _)| Some((Reverse(self.extra_gain(at)?), at))).collect();
        order.sort_unstable();
        for (Reverse(added), at) in &order {
            if self.is_done() || *added == 0 {
                return;
            }
            if self.extra_gain(*at).is_none() {
                continue;
            }
            let missing = self.target - self.gain;
            // If this one is enough, take the smallest that is.
            let is_enough = |at: &usize| self.extra_gain(*at).is_some_and(|added| added >= missing);
            let smallest = if *added >= missing { order.iter().rev().map(|(_, at)| *at).find(is_enough) } else { None };
            self.take_remedy(smallest.unwrap_or(*at));
        }
    }

    /// Takes segments of valid records one at a time, by rank and then by age. Only a prefix of a log can be deleted,
    /// so a segment ranks by the newest timestamp in it or before it.
    fn fill_with_records(&mut self, choices: &Choices) {
        if self.is_done() {
            return;
        }
        let mut order = Vec::new();
        for (at, log) in self.all.logs.iter().enumerate() {
            if choices.spares(&log.topic_partition.topic) {
                continue;
            }
            let mut newest = Timestamp(i64::MIN);
            for (index, segment) in self.all.closed_segments(log).iter().enumerate() {
                newest = newest.max(segment.largest_timestamp);
                let rank = self.all.deletion_rank(&log.topic_partition, segment.next_offset, newest);
                order.push((rank, newest, at, index));
            }
        }
        order.sort_unstable();
        for (_, _, at, index) in order {
            if self.is_done() {
                return;
            }
            self.take_segments(at, index + 1);
        }
    }

    /// Empties partitions of `topic`, by risk and then the largest first, so that few are emptied.
    fn fill_with_active_segments(&mut self, topic: &str) {
        let logs = self.all.logs.iter().enumerate().filter(|(_, log)| log.topic_partition.topic == topic);
        let ranked = logs.filter_map(|(at, log)| {
            let active = self.all.active_segment(log)?;
            Some((self.all.risk(&log.topic_partition, active.next_offset), Reverse(active.freed), at))
        });
        for (_, _, at) in ranked.collect::<BTreeSet<_>>() {
            if self.is_done() {
                return;
            }
            self.take_segments(at, usize::MAX);
        }
    }

    /// Builds the result. It drops the parts of each partition that a move or a refetch has since taken whole.
    fn finish(mut self) -> Selection {
        let all = self.all;
        for remedy in &mut self.remedies {
            if let RemedyAction::Compact { partition, log_dir, .. } = &remedy.action {
                let taken = self.dirs.get(&(log_dir.as_path(), partition.to_string()));
                remedy.is_marked &= taken.is_some_and(|taken| !taken.is_whole);
            }
        }
        let mut plan = CleanupPlan { missing: self.target.saturating_sub(self.gain), ..CleanupPlan::default() };
        let logs = all.logs.iter().enumerate();
        let uploaded = logs.filter(|(_, log)| all.uploaded.contains(&log.topic_partition));
        plan.uploaded = uploaded.map(|(at, _)| at).collect();
        for at in &self.stale {
            if let Some(stale) = all.stale.get(*at)
                && !self.selection_in(&stale.log_dir, stale.dir_name.clone()).is_whole
            {
                plan.stale.push(*at);
                plan.freed = plan.freed.saturating_add(stale.allocated);
            }
        }
        for (at, count) in &self.segments {
            let stays = |log: &&'a FreeableLog| !self.selection_in(&log.log_dir, log.dir_name.clone()).is_whole;
            let Some(log) = all.logs.get(*at).filter(stays) else { continue };
            let lossless_count = log.lossless_count().min(*count);
            let freed = log.freed_by(*count);
            let cost = if *count > lossless_count { DeletionCost::Records } else { plan.lossless_cost(*at) };
            let freed_by_records = freed - log.freed_by(lossless_count);
            plan.segments.insert(*at, SelectedSegments { count: *count, cost, freed_by_records });
            plan.freed = plan.freed.saturating_add(freed);
        }
        let marked = self.remedies.iter().filter(|remedy| remedy.is_marked);
        plan.freed = marked.map(|remedy| remedy.freed).fold(plan.freed, u64::saturating_add);
        Selection { plan, remedies: self.remedies, gain: self.gain }
    }
}

/// One of the volumes of a cleanup.
#[derive(Debug, Clone)]
pub(crate) struct VolumePart {
    pub(crate) goal: VolumeGoal,
    pub(crate) log_dirs: Vec<PathBuf>,
    pub(crate) remedies: VolumeRemedies,
}

/// The candidates of one volume, with their indexes in the list of all volumes.
pub(crate) struct VolumeList<'a> {
    all: Candidates<'a>,
    stale: Vec<StaleFiles>,
    stale_indexes: Vec<usize>,
    logs: Vec<FreeableLog>,
    log_indexes: Vec<usize>,
    remedies: VolumeRemedies,
}

impl VolumeList<'_> {
    pub(crate) fn candidates(&self) -> Candidates<'_> {
        Candidates { stale: &self.stale, logs: &self.logs, volume: &self.remedies, ..self.all }
    }

    /// Takes `files` out of the list, and gives the volume their space.
    pub(crate) fn assume_deleted(&mut self, files: &Remedy) {
        self.remedies.remedies.retain(|remedy| remedy != files);
        let budget = &mut self.remedies.budget;
        *budget = VolumeBudget {
            repair_shortfall: budget.repair_shortfall.saturating_sub(files.gain()),
            ..budget.without_files(files.gain())
        };
    }

    /// Takes the files that may be another program's data out of the list.
    pub(crate) fn exclude_unrecognized_files(&mut self) {
        self.remedies.remedies.retain(|remedy| !remedy.is_unrecognized());
    }

    /// Adds a selection from this list to one from the list of all volumes.
    fn add_to(&self, joint: &mut Selection, selection: Selection) {
        let log_index = |at: usize| self.log_indexes.get(at).copied();
        joint.plan.stale.extend(selection.plan.stale.iter().filter_map(|at| self.stale_indexes.get(*at)));
        let segments = selection.plan.segments.into_iter();
        joint.plan.segments.extend(segments.filter_map(|(at, segments)| Some((log_index(at)?, segments))));
        joint.plan.uploaded.extend(selection.plan.uploaded.into_iter().filter_map(log_index));
        joint.plan.freed = joint.plan.freed.saturating_add(selection.plan.freed);
        joint.plan.missing = joint.plan.missing.saturating_add(selection.plan.missing);
        joint.gain = joint.gain.saturating_add(selection.gain);
        joint.remedies.extend(selection.remedies);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::format::other_file::OtherFileKind;
    use crate::plan::budget::Flood;
    use crate::plan::cleanup::MirrorCopy;
    use crate::route::free_space::{CleanupSize, choose_cleanup};

    fn partition(topic: &str) -> TopicPartition {
        TopicPartition::new(topic, 0)
    }

    /// Returns a log with three segments of 10 bytes and 10 offsets, of which `expired` are past retention.
    fn log(topic: &str, time: i64, expired: i64) -> FreeableLog {
        let segment = |number: i64| FreeableSegment {
            base_offset: Offset(number * 10),
            next_offset: Offset(number * 10 + 10),
            bytes: 10,
            freed: 10,
            largest_timestamp: Timestamp(time + number),
            past_retention: number < expired,
        };
        FreeableLog {
            log_dir: "/d1".into(),
            dir_name: format!("{topic}-0"),
            topic_partition: partition(topic),
            log_start_offset: Offset(0),
            log_end_offset: None,
            segments: (0..3).map(segment).collect(),
            mirrors: Vec::new(),
            unknown_mirrors: Vec::new(),
            presumed_past: 0,
        }
    }

    fn moved(topic: &str, freed: u64, catch_up: u64) -> Remedy {
        let action = RemedyAction::Move { partition: partition(topic), from: "/d1".into(), to: "/d2".into(), catch_up };
        Remedy::new(action, freed)
    }

    fn room(dir: &str, bytes: u64) -> MoveDestination {
        let dir = dir.into();
        MoveDestination { dir, bytes }
    }

    fn file(name: &str, kind: OtherFileKind, freed: u64) -> Remedy {
        let action = RemedyAction::Files {
            dir: "/".into(),
            names: vec![name.to_owned()],
            kind,
            modified: Timestamp(0),
            owner: "kafka".to_owned(),
            is_recognized: kind != OtherFileKind::Unknown,
        };
        Remedy::new(action, freed)
    }

    #[derive(Default)]
    struct Volume {
        logs: Vec<FreeableLog>,
        uploaded: BTreeSet<TopicPartition>,
        groups: GroupCommits,
        others: VolumeRemedies,
    }

    impl Volume {
        fn candidates(&self) -> Candidates<'_> {
            Candidates {
                stale: &[],
                logs: &self.logs,
                uploaded: &self.uploaded,
                groups: &self.groups,
                volume: &self.others,
            }
        }

        /// Returns the names of the selected rows.
        fn select(&self, target: u64, choices: &Choices) -> String {
            let marks = self.candidates().find_marks(&choices.rows).unwrap();
            let selected = self.candidates().select(target, choices, &marks);
            let segments = selected.plan.segments.iter();
            let segments = segments.map(|(at, segments)| format!("{}:{}", self.logs[*at].dir_name, segments.count));
            let remedies = selected.marked().map(|remedy| remedy.row_name().unwrap().to_string());
            segments.chain(remedies).collect::<Vec<_>>().join(" ")
        }
    }

    #[test]
    fn read_records_go_first_and_sole_copies_last_whatever_their_age() {
        let mut volume =
            Volume { logs: vec![log("audit", 0, 0), log("unread", 50, 0), log("read", 90, 0)], ..Volume::default() };
        volume.others.sole_copies.insert(partition("audit"));
        let commits = [("fast".to_owned(), Offset(30)), ("slow".to_owned(), Offset(25))];
        (volume.groups.committed).insert(partition("read"), commits.into());
        let select = |target| volume.select(target, &Choices::default());
        assert_eq!(select(20), "read-0:2");
        assert_eq!(select(30), "unread-0:1 read-0:2");
        assert_eq!(select(60), "unread-0:3 read-0:3");
        assert_eq!(select(61), "audit-0:1 unread-0:3 read-0:3");
    }

    #[test]
    fn each_kind_is_used_up_before_the_next_and_files_are_never_selected() {
        let backup = RemedyAction::Backup { plan: "0123abcd99".to_owned(), dir: "/q".into(), at: Timestamp(0) };
        let replica =
            RemedyAction::Replica { partition: partition("follower"), log_dir: "/d1".into(), leader: 2, refetch: 25 };
        let mut volume = Volume { logs: vec![log("a", 0, 1)], ..Volume::default() };
        volume.others.remedies = vec![
            Remedy::new(backup, 5),
            file("dump", OtherFileKind::HeapDump, 1000),
            moved("m", 20, 0),
            Remedy::new(replica, 30),
        ];
        volume.others.destinations = vec![room("/d2", 20)];
        let select = |target| volume.select(target, &Choices::with_all_remedies(false));
        assert_eq!(select(5), "backup:0123abcd");
        assert_eq!(select(15), "a-0:1 backup:0123abcd");
        assert_eq!(select(35), "a-0:1 backup:0123abcd move:m-0");
        let remedies = "backup:0123abcd move:m-0 replica:follower-0";
        assert_eq!(select(40), format!("a-0:1 {remedies}"));
        // The replica counts with only the 5 bytes that do not come back.
        assert_eq!(select(41), format!("a-0:2 {remedies}"));
        assert_eq!(volume.select(999, &Choices::with_all_remedies(true)), format!("a-0:1 {remedies}"));
        assert_eq!(volume.select(15, &Choices::default()), "a-0:2");
        let by_hand = Choices { rows: vec!["file:/dump".parse().unwrap()], ..Choices::with_all_remedies(false) };
        assert_eq!(volume.select(41, &by_hand), "file:/dump");
    }

    #[test]
    fn a_replica_is_not_dropped_if_only_its_records_are_enough() {
        let replica =
            RemedyAction::Replica { partition: partition("a"), log_dir: "/d1".into(), leader: 2, refetch: 19 };
        let mut volume = Volume { logs: vec![log("a", 0, 1)], ..Volume::default() };
        volume.others.remedies = vec![Remedy::new(replica, 30)];
        assert_eq!(volume.select(11, &Choices::with_all_remedies(false)), "replica:a-0");
        assert_eq!(volume.select(12, &Choices::with_all_remedies(false)), "a-0:2");
    }

    #[test]
    fn moves_copy_little_and_fit_their_destinations() {
        let mut volume = Volume { logs: vec![log("a", 0, 1)], ..Volume::default() };
        volume.others.remedies =
            vec![moved("huge", 500, 0), moved("lagging", 10, 80), moved("a", 40, 0), moved("small", 8, 0)];
        volume.others.destinations = vec![room("/d2", 50), room("/d3", 100)];
        let select = |target| volume.select(target, &Choices::with_all_remedies(true));
        assert_eq!(select(15), "a-0:1 move:small-0");
        // A move takes the expired segment with it.
        assert_eq!(select(40), "move:a-0");
        assert_eq!(select(100), "a-0:1 move:lagging-0");
        let all = (volume.candidates()).select(999, &Choices::with_all_remedies(true), &Marks::default());
        assert_eq!((all.gain, all.plan.freed), (138, 58));
        let to = all.marked().map(|remedy| match &remedy.action {
            RemedyAction::Move { to, .. } => to.to_str().unwrap(),
            _ => "",
        });
        assert_eq!(to.collect::<Vec<_>>(), ["/d3", "/d2", "/d3"]);
    }

    #[test]
    fn a_flood_gives_up_its_own_records_even_if_that_is_not_enough() {
        let mut volume = Volume { logs: vec![log("orders", 0, 0), log("bulk", 50, 0)], ..Volume::default() };
        volume.others.budget = VolumeBudget {
            // The writes until a limit acts take 15 bytes more than are free.
            total: 200,
            free: 135,
            bytes_per_second: 1,
            curve: crate::plan::volumes::Curve::steady(1),
            flood: Some(Flood { topic: "bulk".to_owned(), has_ended: false }),
            ..VolumeBudget::default()
        };
        for (needed, size, rows) in [
            (5, CleanupSize::WithHeadroom, "bulk-0:2"),
            (50, CleanupSize::WithHeadroom, "bulk-0:3"),
            (5, CleanupSize::Exact, "bulk-0:1"),
        ] {
            let chosen = choose_cleanup(&volume.candidates(), needed, size, &Choices::with_all_remedies(true));
            assert_eq!(volume.select(chosen.target, &chosen.choices), rows);
        }
        volume.others.budget.flood = None;
        for (topic, rows) in [("bulk", "bulk-0:2"), ("__consumer_offsets", "")] {
            volume.others.budget.growing_topics = vec![topic.to_owned()];
            let chosen =
                choose_cleanup(&volume.candidates(), 5, CleanupSize::WithHeadroom, &Choices::with_all_remedies(true));
            assert_eq!(volume.select(chosen.target, &chosen.choices), rows);
        }
    }

    #[test]
    fn a_dump_goes_before_a_move_that_would_fill_its_destination() {
        let mut volume = Volume::default();
        volume.others.remedies = vec![file("core.1", OtherFileKind::CoreDump, 186), moved("a", 20, 0)];
        volume.others.budget = VolumeBudget::of_size(300, 300);
        for (free, files) in [(24, 1), (500, 0)] {
            volume.others.destinations = vec![room("/d2", free)];
            let chosen =
                choose_cleanup(&volume.candidates(), 2, CleanupSize::WithHeadroom, &Choices::with_all_remedies(true));
            assert_eq!((chosen.files_to_ask_about.len(), chosen.choices.also.len()), (files, 1 - files));
        }
    }

    #[test]
    fn the_operator_is_asked_about_files_before_a_record_is_proposed() {
        let mut volume = Volume { logs: vec![log("a", 0, 1)], ..Volume::default() };
        let unknown = file("data.tar", OtherFileKind::Unknown, 15);
        volume.others.remedies = vec![unknown.clone()];
        volume.others.budget = VolumeBudget::of_size(2000, 2000);
        let propose = |volume: &Volume, needed| {
            let chosen = choose_cleanup(
                &volume.candidates(),
                needed,
                CleanupSize::WithHeadroom,
                &Choices::with_all_remedies(false),
            );
            (chosen.target, chosen.choices.is_lossless, chosen.files_to_ask_about)
        };
        assert_eq!(propose(&volume, 4), (10, true, vec![]));
        assert_eq!(propose(&volume, 25), (25, true, vec![unknown]));
        assert_eq!(propose(&volume, 26), (26, false, vec![]));
        let dump = file("a.hprof", OtherFileKind::HeapDump, 1);
        volume.others.remedies.push(dump.clone());
        assert_eq!(propose(&volume, 30), (30, true, vec![dump]));
    }

    fn log_with_segments(name: &str, segments: &[(i64, u64, bool)]) -> FreeableLog {
        let segments = segments.iter().zip(0..).map(|((time, freed, past), base)| FreeableSegment {
            base_offset: Offset(base * 10),
            next_offset: Offset(base * 10 + 10),
            bytes: *freed,
            freed: *freed,
            largest_timestamp: Timestamp(*time),
            past_retention: *past,
        });
        FreeableLog {
            log_dir: "/d1".into(),
            dir_name: format!("{name}-0"),
            topic_partition: TopicPartition::new(name, 0),
            log_start_offset: Offset(0),
            log_end_offset: None,
            segments: segments.collect(),
            mirrors: Vec::new(),
            unknown_mirrors: Vec::new(),
            presumed_past: 0,
        }
    }

    fn leftover(kind: UsageKind, allocated: u64, proof: StaleProof) -> StaleFiles {
        StaleFiles {
            log_dir: "/d1".into(),
            dir_name: "t-9.x-delete".to_owned(),
            files: Vec::new(),
            kind,
            removes_dir: true,
            allocated,
            log_bytes: allocated,
            proof,
        }
    }

    #[test]
    fn stale_files_are_chosen_first_and_unconfirmed_ones_never() {
        let leftovers = [
            leftover(UsageKind::DeleteDirs, 10, StaleProof::Proved),
            leftover(UsageKind::DeleteDirs, 30, StaleProof::Proved),
            leftover(UsageKind::FutureDirs, 99, StaleProof::Missing("?".to_owned())),
            leftover(UsageKind::StrayDirs, 50, StaleProof::Proved),
        ];
        let logs = [log_with_segments("a", &[(1, 5, false)])];
        let stale = |goal| {
            let plan = plan_cleanup(&goal, &leftovers, &logs);
            assert!(plan.segments.is_empty());
            plan.stale
        };
        assert_eq!(stale(CleanupGoal::Leftovers), [1, 0]);
        assert_eq!(stale(CleanupGoal::Strays), [3]);
        assert_eq!(stale(CleanupGoal::Free(25)), [1]);
        let all = plan_cleanup(&CleanupGoal::Free(44), &leftovers, &logs);
        assert_eq!((all.freed, all.missing, all.stale.len(), all.segments.len()), (45, 0, 2, 1));
        let more = plan_cleanup(&CleanupGoal::Free(50), &leftovers, &logs);
        assert_eq!((more.freed, more.missing), (45, 5));
    }

    #[test]
    fn expired_segments_are_chosen_before_the_oldest() {
        let logs = [
            log_with_segments("a", &[(50, 10, false), (60, 10, false)]),
            log_with_segments("b", &[(10, 10, true), (20, 10, true), (55, 10, false)]),
            // An old segment after a newer one ranks with the newer one.
            log_with_segments("c", &[(58, 10, false), (1, 10, false)]),
        ];
        let plan = |bytes| {
            let plan = plan_cleanup(&CleanupGoal::Free(bytes), &[], &logs);
            let mut of_logs: Vec<(usize, usize)> = Vec::new();
            for (log, segments) in plan.segments {
                of_logs.push((log, segments.count));
            }
            (plan.freed, of_logs)
        };
        assert_eq!(plan(5), (10, vec![(1, 1)]));
        assert_eq!(plan(20), (20, vec![(1, 2)]));
        assert_eq!(plan(21), (30, vec![(0, 1), (1, 2)]));
        assert_eq!(plan(50), (50, vec![(0, 1), (1, 3), (2, 1)]));
        assert_eq!(plan(60), (60, vec![(0, 1), (1, 3), (2, 2)]));
        assert_eq!(plan(70), (70, vec![(0, 2), (1, 3), (2, 2)]));
        let segments = plan_cleanup(&CleanupGoal::Free(70), &[], &logs).segments;
        assert_eq!(segments[&1], SelectedSegments { count: 3, cost: DeletionCost::Records, freed_by_records: 10 });
    }

    #[test]
    fn deleting_unmirrored_segments_is_data_loss() {
        let past = || log_with_segments("a", &[(10, 10, true), (20, 10, true), (55, 10, false)]);
        let west =
            |copied: Option<i64>| MirrorCopy { mirror: "west".to_owned(), copied: copied.map(Offset), last_sync: None };
        // Segments of ten offsets each.
        for (copied, count, uncopied) in
            [(Some(29), 2, 0), (Some(19), 2, 0), (Some(18), 1, 1), (Some(9), 1, 10), (Some(8), 0, 11), (None, 0, 20)]
        {
            let log = past().mirrored_by(vec![west(copied)], vec![]);
            let cheap = log.segments.iter().take_while(|of| of.past_retention);
            assert_eq!(cheap.count(), count, "{copied:?}");
            assert_eq!(log.mirrors[0].uncopied(Offset(0), Offset(20)), uncopied);
            let plan = plan_cleanup(&CleanupGoal::Free(20), &[], &[log]);
            let SelectedSegments { count: taken, cost, .. } = plan.segments[&0];
            assert_eq!(taken, 2);
            let want = if count == 2 { DeletionCost::PastRetention } else { DeletionCost::Records };
            assert_eq!(cost, want, "{copied:?}");
        }
        let unknown = past().mirrored_by(vec![west(Some(29))], vec!["?".to_owned()]);
        assert!(!unknown.segments.iter().any(|of| of.past_retention));
        // Offsets that were already deleted do not count as a loss.
        let mut log = past();
        log.log_start_offset = Offset(7);
        let log = log.mirrored_by(vec![west(Some(6))], vec![]);
        assert_eq!(log.mirrors[0].uncopied(Offset(7), Offset(10)), 3);
        assert!(!log.segments[0].past_retention);
    }

    proptest! {
        #[test]
        fn what_is_asked_for_is_freed_and_the_last_choice_was_needed(
            segments in prop::collection::vec(prop::collection::vec((0..50_i64, 1..20_u64, any::<bool>()), 0..6), 0..5),
            wanted in 0..200_u64,
        ) {
            let logs: Vec<FreeableLog> = segments.iter().map(|of| log_with_segments("t", of)).collect();
            let all: u64 = segments.iter().flatten().map(|(_, freed, _)| freed).sum();
            let plan = plan_cleanup(&CleanupGoal::Free(wanted), &[], &logs);
            prop_assert!(plan.freed >= wanted.min(all));
            prop_assert_eq!(plan.missing, wanted.saturating_sub(all));
            // Each choice is a prefix, and without the last segment it would not be enough.
            let counted: u64 = plan.segments.iter().map(|(number, selected)| {
                logs[*number].segments[..selected.count].iter().map(|of| of.freed).sum::<u64>()
            }).sum();
            prop_assert_eq!(counted, plan.freed);
            prop_assert!(plan.freed < wanted + 20);
        }
    }
}
