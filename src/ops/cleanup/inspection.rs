//! Reads what a cleanup request can free in the log dirs of a broker, and selects from it. `planning` makes the plan.
//!
//! The *candidates* are everything that can be selected: stale files, the oldest segments of each partition, and
//! *remedies* such as a move or a compaction. The operator sees them as the *rows* of a list. Selected ones are
//! *marked*.
//!
//! The timestamps of the segments that retention keeps are read only as far as the cleanup depends on them. Log end
//! offsets are read only for the partitions that it chooses or lists, because each costs two reads on a cold disk.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap, HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::deletable::{Deletable, SegmentQuery, first_mirror_dir, is_ahead_of_leader};
use super::other_files;
use super::remedies::{CompactionGoal, KeyReading, RemedyFinder, add_deleted_by_leader, check_named_compactions};
use super::running_broker::spares_broker;
use super::space::{Followers, followers, space_needs, unknown_catch_up};
use super::stale_files::StaleDirCheck;
use crate::disk::{CachedStorage, ReadRateLimiter, map_while_waiting, pool_of};
use crate::engine::{
    CleanupFiles, CleanupSpec, CommitReach, EndNeed, UNREAD_END, moves_a_log_start, read_log_end, read_segment_time,
};
use crate::host::{Host, HostBrokerState};
use crate::log::Finding;
use crate::ops::offline::account::{DiskReading, Inventory, commits_within};
use crate::ops::retention::Unsure;
use crate::ops::retention::segment_size::segment_size_findings;
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::budget::DoubtfulCatchUp;
use crate::plan::cleanup::{
    Also, BackupChoice, Candidates, Choices, CleanupGoal, CleanupRequest, FreeableLog, GroupCommits, MAX_SUGGESTIONS,
    Remedy, RowName, Selection, VolumeGoal, VolumePart, VolumeRemedies, can_shorten, shorter_retention,
};
use crate::plan::preflight::SpaceNeed;
use crate::plan::retention::{RetainedLog, plan_retention};
use crate::present::cleanup::offer::dir_deletions;
use crate::route::free_space;
use crate::terms::{CommandLine, Order, Timestamp, TopicPartition};

/// Everything that was read for one cleanup request, and what is selected of it.
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct CleanupInspection {
    /// The input of the planner.
    pub(super) spec: CleanupSpec,
    pub(super) files: CleanupFiles,
    /// The partitions whose deletable segments are in tiered storage.
    pub(super) uploaded: BTreeSet<TopicPartition>,
    /// The ways to free the first volume other than stale files and segments, such as moves and compactions.
    pub(super) others: VolumeRemedies,
    /// Each volume to free, with its amount and its remedies. It is empty unless the request is for a number of bytes.
    pub(crate) parts: Vec<VolumePart>,
    pub(super) choices: Choices,
    pub(super) groups: GroupCommits,
    pub(crate) selection: Selection,
    /// The space on each volume to be freed.
    pub(super) needs: Vec<SpaceNeed>,
    followers: Followers,
    /// Sentences about what was left out or counts as data loss.
    pub(crate) warnings: Vec<String>,
    /// Whether the retention of a requested topic is unknown.
    pub(crate) has_unknown_retention: bool,
    /// The topics that are offered only if the operator names them, with the bytes that each would free.
    pub(crate) unnamed: BTreeMap<String, u64>,
    /// Findings about a log dir, or about the host if the path is `None`.
    pub(crate) findings: Vec<(Option<PathBuf>, Finding)>,
    /// The partitions whose retention could be shortened. It is empty if the request deletes no segments.
    pub(super) logs: Vec<RetainedLog>,
    /// The partitions that are not in `logs`: their settings are unknown, or their dir is on another volume.
    pub(super) unlisted: Vec<RetainedLog>,
    pub(super) disk: CachedStorage,
    /// Whether the broker keeps serving the volume, so that only files that are not Kafka's can be selected.
    pub(super) is_served: bool,
    /// The rate limit while a broker is running.
    live_pace: Option<ReadRateLimiter>,
}

impl CleanupInspection {
    /// Inspects the log dirs for `request`, selects what to free, and changes nothing.
    pub(crate) fn read(context: &Context, host: &Host, request: &CleanupRequest) -> Result<Self, OpError> {
        Self::read_for_proposal(context, host, request, KeyReading::ForRequest)
    }

    /// Works like [`Self::read`] for a list from which the amount is chosen later.
    pub(crate) fn read_for_proposal(
        context: &Context,
        host: &Host,
        request: &CleanupRequest,
        keys: KeyReading,
    ) -> Result<Self, OpError> {
        let (inspection, _) = Self::read_ends_when(context, host, request, EndNeed::Now, keys)?;
        Ok(inspection)
    }

    /// Works like [`Self::read`], and also returns what the loss account would otherwise read again. The result is
    /// only good for the selection that was asked for.
    pub(crate) fn read_with_facts(
        context: &Context,
        host: &Host,
        request: &CleanupRequest,
    ) -> Result<(Self, DiskReading), OpError> {
        if can_select_without_ends(host, request) {
            let (mut inspection, on_disk) =
                Self::read_ends_when(context, host, request, EndNeed::Later, KeyReading::ForRequest)?;
            if inspection.read_listed_ends(host).is_some() {
                return Ok((inspection, on_disk));
            }
        }
        Self::read_ends_when(context, host, request, EndNeed::Now, KeyReading::ForRequest)
    }

    /// Reads the deletable segments, the stale files and each volume's remedies, and then makes the selection. `ends`
    /// says whether log end offsets are read now, and `keys` how far compacted partitions are read.
    fn read_ends_when(
        context: &Context,
        host: &Host,
        request: &CleanupRequest,
        ends: EndNeed,
        keys: KeyReading,
    ) -> Result<(Self, DiskReading), OpError> {
        let choices = &request.choices;
        let mut from_files = None;
        let mut unlisted = Vec::new();
        let mut spec = cleanup_spec(context, host, request)?;
        let mut parts = Vec::new();
        if let Some(bytes) = request.goal.amount() {
            parts = volume_parts(host, &spec.on, bytes, choices)?;
            spec.on = parts.iter().flat_map(|part| part.log_dirs.clone()).collect();
        }
        // This reads the small files of all partitions in parallel, so that the later steps find them in memory.
        let facts = host.startup();
        let may_read = (host.broker_state.is_down() || request.beside_broker) && !host.skips_batches();
        let mut deletable = Deletable::default();
        let mut findings = Vec::new();
        let mut logs = Vec::new();
        let is_served = request.beside_broker && spares_broker(host, request);
        if request.goal.takes_segments() && !is_served {
            let query = SegmentQuery { request, on: &spec.on, may_read, ends };
            let read;
            (read, deletable) = query.answer(context, host)?;
            from_files = read.sources.asked.is_none().then(|| read.clone());
            findings = read.findings;
            let devices: BTreeMap<_, _> = host.log_dirs.iter().map(|dir| (dir, pool_of(dir))).collect();
            let all = read.host.logs.into_iter();
            (logs, unlisted) = all.partition(|RetainedLog { facts, .. }| {
                read.unsure.get(&facts.topic_partition.topic) != Some(&Unsure::Unknown)
                    && Some(&pool_of(&facts.log_dir.join(&facts.dir_name))) == devices.get(&facts.log_dir)
            });
        }
        let followers = followers(host, &facts);
        let needs = space_needs(host, &facts);
        let mut own_needs = needs.clone();
        own_needs.retain(|need| !is_served && need.dirs.iter().any(|dir| spec.on.contains(dir)));
        deletable.notes.extend(unknown_catch_up(host, &facts, &own_needs));
        spec.logs = deletable.logs;
        let deleted_by_leader =
            if request.goal.has_list() { add_deleted_by_leader(&mut spec, &logs, &followers) } else { BTreeSet::new() };
        let mut files = CleanupFiles::read(host.disk(), &spec)?;
        deletable.notes.extend(files.held.warnings());
        files.held.discount_facts(&mut logs);
        deletable.notes.extend(segment_size_findings(&logs, &spec.on).into_values().map(|finding| finding.text));
        let live_pace = (!host.broker_state.is_down())
            .then(|| ReadRateLimiter::limited(Some(context.settings.live_read_rate.value)));
        let mut uncompactable = BTreeMap::new();
        let mut others = VolumeRemedies { active: files.active.clone(), ..VolumeRemedies::default() };
        if let (Some(dir), true) = (&request.on, is_served) {
            files.leftovers.clear();
            others.remedies = other_files::files(context, host, dir, &mut deletable.notes).remedies;
            others.remedies.extend(other_files::backups(context, dir));
        } else {
            for part in &mut parts {
                let finder = RemedyFinder {
                    context,
                    host,
                    spec: &spec,
                    on: &part.log_dirs,
                    files: &files,
                    followers: &followers,
                    needs: &needs,
                };
                part.others = finder.find(deleted_by_leader.clone(), &mut deletable.notes);
                let unlimited = ReadRateLimiter::unlimited();
                let pace = may_read.then(|| live_pace.as_ref().unwrap_or(&unlimited));
                let all: Vec<_> = logs.iter().chain(&unlisted).collect();
                let goal = CompactionGoal::new(keys, choices, part, &files);
                let found = finder.compactions(&all, &facts, choices, goal, pace);
                part.others.remedies.extend(found.remedies);
                part.others.unread_compacted_bytes = found.unread_bytes;
                uncompactable.extend(found.refusals);
                deletable.notes.extend(found.warnings);
            }
            others = parts.first().map_or(others, |part| part.others.clone());
        }
        check_named_compactions(choices, &uncompactable)?;
        let inventory = Inventory::replacing(host, facts);
        let mut read = Self {
            spec,
            files,
            others,
            parts,
            choices: choices.clone(),
            groups: GroupCommits::skipped(),
            selection: Selection::default(),
            needs: own_needs,
            followers,
            warnings: deletable.notes,
            uploaded: deletable.uploaded,
            unnamed: deletable.unnamed,
            has_unknown_retention: deletable.has_unknown_retention,
            findings,
            logs,
            unlisted,
            disk: host.disk().clone(),
            is_served,
            live_pace,
        };
        read.choose(context, host, choices)?;
        Ok((read, DiskReading { inventory, logs: from_files }))
    }

    /// Selects what to free. If that deletes valid records, it reads the consumer groups' commits and the segments'
    /// timestamps, which decide the order of deletion, and selects again.
    fn choose(&mut self, context: &Context, host: &Host, choices: &Choices) -> Result<(), OpError> {
        self.selection = self.select(choices)?;
        if host.skips_batches() {
            return Ok(());
        }
        if self.selection.deletes_records() {
            self.read_groups(context, host, CommitReach::All);
            let lossless = Choices { is_lossless: true, ..choices.clone() };
            let taken = self.select(&lossless)?;
            for (part, gain) in self.parts.clone().iter().zip(self.gains(&taken, &lossless)) {
                let may_lose = |log: &FreeableLog| {
                    part.log_dirs.contains(&log.log_dir)
                        && part.goal.topic.as_ref().is_none_or(|topic| *topic == log.topic_partition.topic)
                };
                self.read_ages_beyond(&taken, part.goal.bytes.saturating_sub(gain), may_lose);
            }
            self.selection = self.select(choices)?;
        } else if moves_a_log_start(&self.selection.plan)
            && (matches!(&self.spec.goal, CleanupGoal::Shorten { limits, .. } if !limits.is_empty())
                || CommitReach::is_cheap(host.disk(), &host.log_dirs))
        {
            self.read_groups(context, host, CommitReach::Recent);
        }
        let plan = self.selection.plan.clone();
        self.read_ages(|log| plan.segment_count(log));
        Ok(())
    }

    /// Reads what the dashboard needs to select any amount: all timestamps, and the commits if its proposal loses records.
    pub(crate) fn read_groups_for_proposal(&mut self, context: &Context, host: &Host) {
        let missing = self.others.budget.missing();
        let proposal = free_space::choose(&self.list(), missing, free_space::Size::Exact, &Choices::all(true));
        if !self.selection.deletes_records() && !proposal.choices.is_lossless {
            self.read_groups(context, host, CommitReach::All);
        }
        self.read_ages(|_| usize::MAX);
    }

    /// Reads the commits of the consumer groups, which decide the order of the valid records.
    fn read_groups(&mut self, context: &Context, host: &Host, reach: CommitReach) {
        let partitions: Vec<_> = self.files.logs.iter().map(|log| log.topic_partition.clone()).collect();
        self.groups = if host.has_cluster_answer() {
            commits_within(context, host, &partitions, reach).0
        } else {
            let may_read = host.broker_state.is_down() || self.spec.beside_broker;
            host.commit_reader(context, may_read.then_some(reach))()
        };
    }

    /// Selects candidates for the request's goal. It refuses if a row that the operator has named cannot be selected.
    fn select(&self, choices: &Choices) -> Result<Selection, OpError> {
        let list = self.list();
        let Some(target) = self.spec.goal.amount() else {
            return Ok(list.select_for(&self.spec.goal));
        };
        if self.parts.len() > 1 {
            return Ok(list.select_on(&self.parts, choices).0);
        }
        let mut marks = list.marks(&choices.rows).map_err(|row| unknown_row(&row))?;
        if let CleanupGoal::Marked(marked) = &self.spec.goal {
            list.add_marks(marked, &mut marks);
        }
        let mut choices = choices.clone();
        if self.spec.beside_broker {
            choices.also.remove(&Also::Moves);
        }
        let selection = list.select(target, &choices, &marks);
        let selected: BTreeSet<RowName> = selection.marked().filter_map(Remedy::name).collect();
        for row in &choices.rows {
            let refusal = match row {
                RowName::Move(_) if self.spec.beside_broker => OpError::refused(format!(
                    "{row} needs a stopped broker, because the running one uses the other log dir"
                ))
                .code(ErrorCode::BrokerRunning),
                RowName::Compact(_) | RowName::Move(_) | RowName::Replica(_) if !selected.contains(row) => {
                    OpError::refused(format!("{row} does not go with the other selected rows"))
                        .code(ErrorCode::NotEnoughSpace)
                        .hint("A partition is either compacted, moved or dropped, and all moves must fit on the other volumes.")
                }
                _ => continue,
            };
            return Err(refusal);
        }
        Ok(selection)
    }

    /// Returns what each volume gains by `selection`, which was made with `choices`.
    pub(super) fn gains(&self, selection: &Selection, choices: &Choices) -> Vec<u64> {
        if self.parts.len() > 1 { self.list().select_on(&self.parts, choices).1 } else { vec![selection.gain] }
    }

    /// Returns the size of the active segments in `log_dirs` whose topics can give up records.
    pub(crate) fn active_bytes(&self, log_dirs: &[PathBuf]) -> u64 {
        let logs = self.logs.iter().filter(|log| can_shorten(log, log_dirs));
        logs.filter_map(|log| log.facts.segments.last()).map(|segment| segment.freed).sum()
    }

    /// Returns the bytes that the followers in `log_dirs` seem to need from their leaders, where that is too high
    /// because the leader's size still includes segments that it is about to remove.
    pub(crate) fn doubtful_catch_up(&self, log_dirs: &[PathBuf]) -> Option<DoubtfulCatchUp> {
        // The first segment of a compacted log can stay empty for good.
        let logs = self.logs.iter().filter(|log| can_shorten(log, log_dirs));
        let followers = logs.filter_map(|log| self.followers.get_key_value(&log.facts.topic_partition));
        let doubtful = followers.filter(|(_, follower)| follower.leader.counts_deleted);
        let (partition, _) = doubtful.clone().max_by_key(|(_, follower)| follower.catch_up)?;
        let bytes = doubtful.map(|(_, follower)| follower.catch_up).sum();
        Some(DoubtfulCatchUp { bytes, partition: partition.clone() })
    }

    /// Returns a sentence about space that a link, a snapshot or a process keeps in use, if there is any.
    pub(crate) fn held_space(&self) -> Option<String> {
        self.files.held.warnings().last()
    }

    /// Returns everything that can be selected.
    pub(crate) fn list(&self) -> Candidates<'_> {
        Candidates {
            stale: &self.files.leftovers,
            logs: &self.files.logs,
            uploaded: &self.uploaded,
            groups: &self.groups,
            others: &self.others,
        }
    }

    /// Returns the log dirs in which files may be deleted.
    pub(crate) fn dirs(&self) -> &[PathBuf] {
        &self.spec.on
    }

    /// Returns for each candidate log its index in `logs` followed by `unlisted`.
    fn sources(&self) -> Vec<Option<usize>> {
        let all = self.logs.iter().chain(&self.unlisted).enumerate();
        let all: HashMap<_, _> = all.map(|(at, log)| ((&log.facts.log_dir, &log.facts.dir_name), at)).collect();
        let candidates = self.files.logs.iter();
        candidates.map(|log| all.get(&(&log.log_dir, &log.dir_name)).copied()).collect()
    }

    /// Reads the timestamp of one segment of a candidate log. Returns `None` after its last segment.
    fn read_age(&mut self, sources: &[Option<usize>], log: usize, index: usize) -> Option<Timestamp> {
        let segment = self.files.logs.get_mut(log)?.segments.get_mut(index)?;
        let source = self.logs.iter_mut().chain(&mut self.unlisted).nth((*sources.get(log)?)?)?;
        let read = read_segment_time(&self.disk, self.live_pace.as_ref(), &mut source.facts, index);
        if let Some(read) = read {
            (segment.largest_timestamp, segment.bytes) = (read.largest_timestamp, read.bytes);
        }
        Some(segment.largest_timestamp)
    }

    /// Reads the timestamps of the `count` oldest segments of each candidate log.
    fn read_ages(&mut self, count: impl Fn(usize) -> usize) {
        let sources = self.sources();
        for log in 0..sources.len() {
            (0..count(log)).map_while(|index| self.read_age(&sources, log, index)).for_each(drop);
        }
    }

    /// Reads segment timestamps in the order in which valid records are deleted, until those segments free `missing`
    /// bytes more than the `lossless` selection. The heap holds the next segment of each log that `may_lose` records.
    fn read_ages_beyond(&mut self, lossless: &Selection, mut missing: u64, may_lose: impl Fn(&FreeableLog) -> bool) {
        if missing == 0 {
            return;
        }
        let sources = self.sources();
        let whole = lossless.marked().filter_map(Remedy::partition);
        let whole: BTreeSet<_> = whole.map(|(_, partition)| partition).collect();
        let mut rank = |log: usize, index: usize, before: Timestamp| {
            self.files.logs.get(log).filter(|log| may_lose(log) && index < self.list().closed(log).len())?;
            let newest = before.max(self.read_age(&sources, log, index)?);
            let of_log = self.files.logs.get(log).filter(|log| !whole.contains(&log.topic_partition))?;
            let segment = of_log.segments.get(index)?;
            let rank = self.list().rank(&of_log.topic_partition, segment.next_offset, newest);
            Some(Reverse((rank, newest, log, index, segment.freed)))
        };
        let mut next: BinaryHeap<_> = (0..sources.len()).filter_map(|log| rank(log, 0, Timestamp(i64::MIN))).collect();
        while missing > 0
            && let Some(Reverse((_, newest, log, index, freed))) = next.pop()
        {
            if index >= lossless.plan.segment_count(log) {
                missing = missing.saturating_sub(freed);
            }
            next.extend(rank(log, index + 1, newest));
        }
    }

    /// Returns the topics whose shorter retention frees the most. A topic is read only while it can be among them.
    pub(super) fn shorter_retentions(&self, target: u64) -> Vec<Remedy> {
        let on = &self.spec.on;
        let now = self.spec.now;
        let mut by_topic: BTreeMap<&str, Vec<&RetainedLog>> = BTreeMap::new();
        for log in self.logs.iter().filter(|log| can_shorten(log, on)) {
            by_topic.entry(&log.facts.topic_partition.topic).or_default().push(log);
        }
        let kept_bytes = |log: &&RetainedLog| {
            let expired = plan_retention(&log.facts, &log.limits, now).deleted();
            let closed = log.facts.segments.iter().skip(expired).rev().skip(1);
            closed.map(|segment| segment.freed).sum::<u64>()
        };
        let at_most = |logs: &[&RetainedLog]| target.min(logs.iter().map(kept_bytes).sum());
        let mut topics: Vec<_> =
            by_topic.iter().map(|(topic, logs)| ((Reverse(at_most(logs)), *topic), logs)).collect();
        topics.order_by_key(|(rank, _)| *rank);
        let mut best: BTreeMap<(Reverse<u64>, &str), Remedy> = BTreeMap::new();
        for (rank @ (Reverse(bytes), topic), logs) in topics {
            if bytes == 0 || best.keys().nth(MAX_SUGGESTIONS - 1).is_some_and(|last| *last < rank) {
                break;
            }
            let mut logs: Vec<RetainedLog> = logs.iter().copied().cloned().collect();
            for RetainedLog { facts, .. } in &mut logs {
                // No suggestion counts the active segment.
                for index in 0..facts.segments.len().saturating_sub(1) {
                    read_segment_time(&self.disk, self.live_pace.as_ref(), facts, index);
                }
            }
            if let Some(remedy) = shorter_retention(&logs, now, target) {
                best.insert((Reverse(remedy.freed.min(target)), topic), remedy);
            }
        }
        best.into_values().take(MAX_SUGGESTIONS).collect()
    }

    /// Reads the log end offsets that were put off, for the chosen and the listed partitions. Returns `None` if one can
    /// change the selection or the list. The caller must then inspect again with all of them.
    fn read_listed_ends(&mut self, host: &Host) -> Option<()> {
        let chosen = &self.selection.plan;
        let lines = dir_deletions(&[], &self.files.logs, chosen, &self.groups, |_| None);
        let listed: HashSet<_> = lines.iter().map(|line| line.dir_name.as_str()).collect();
        let may_be_gone_on_leader = |log: &&FreeableLog| {
            let leader = host.cluster().and_then(|cluster| cluster.leaders.get(&log.topic_partition));
            leader.zip(log.segments.last()).is_some_and(|(leader, last)| leader.log_start > last.base_offset)
        };
        let mut whole =
            self.files.logs.iter().filter(may_be_gone_on_leader).chain(self.list().emptied(&self.selection));
        if whole.any(|log| log.log_end_offset == Some(UNREAD_END)) {
            return None;
        }
        let sources = self.sources();
        let mut retained: Vec<_> = self.logs.iter_mut().chain(&mut self.unlisted).map(Some).collect();
        let mut wanted = Vec::new();
        for (log, source) in self.files.logs.iter_mut().zip(sources) {
            if log.log_end_offset == Some(UNREAD_END) && listed.contains(log.dir_name.as_str()) {
                wanted.push((log, retained.get_mut(source?)?.take()?));
            }
        }
        let ends = map_while_waiting(&wanted, |(_, source)| read_log_end(&self.disk, &source.facts));
        for ((log, source), end) in wanted.into_iter().zip(ends) {
            let first = source.facts.segments.last()?.base_offset.max(log.log_start_offset);
            let end = end.filter(|end| *end > first)?;
            (log.log_end_offset, source.facts.log_end_offset) = (Some(end), Some(end));
            if is_ahead_of_leader(host, source) {
                return None;
            }
            if let Some(active) = log.segments.last_mut().filter(|segment| segment.next_offset == UNREAD_END) {
                active.next_offset = end;
            }
        }
        let offered = self.files.active.len();
        self.files.check_active_segments();
        (self.files.active.len() == offered).then_some(())
    }
}

/// Returns the log dirs that are on the same volume as the log dir `on`, or all log dirs if `on` is `None`.
pub(crate) fn dirs_of_volume(host: &Host, on: Option<&Path>) -> Result<Vec<PathBuf>, OpError> {
    let Some(on) = on else {
        return Ok(host.log_dirs.clone());
    };
    let real = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.to_owned());
    let Some(named) = host.log_dirs.iter().find(|dir| real(dir) == real(on)) else {
        let dirs = host.log_dirs.iter().map(|dir| dir.display().to_string());
        let dirs = dirs.collect::<Vec<_>>().join(", ");
        let message = format!("{} is not a log dir of this broker", on.display());
        return Err(OpError::usage(message)
            .code(ErrorCode::LogDirInvalid)
            .hint(format!("Pass one of these to --on: {dirs}")));
    };
    let device = pool_of(named);
    let same = |dir: &&PathBuf| device.is_some() && pool_of(dir) == device;
    Ok(host.log_dirs.iter().filter(same).cloned().collect())
}

/// Returns the volumes of a request for an amount, without their remedies. `first` has the log dirs of the first one.
fn volume_parts(host: &Host, first: &[PathBuf], bytes: u64, choices: &Choices) -> Result<Vec<VolumePart>, OpError> {
    let goal = VolumeGoal { dir: first.first().cloned().unwrap_or_default(), bytes, topic: choices.topic.clone() };
    let mut parts = vec![VolumePart { goal, log_dirs: first.to_vec(), others: VolumeRemedies::default() }];
    for goal in &choices.volumes {
        let log_dirs = own_dirs(host, Some(&goal.dir))?;
        if parts.iter().any(|part| part.log_dirs == log_dirs) {
            return Err(OpError::usage(format!("the volume of {} is named twice", goal.dir.display()))
                .hint("Give one amount for each volume."));
        }
        let goal = VolumeGoal { topic: goal.topic.clone().or_else(|| choices.topic.clone()), ..goal.clone() };
        parts.push(VolumePart { goal, log_dirs, others: VolumeRemedies::default() });
    }
    Ok(parts)
}

/// Works like [`dirs_of_volume`], without the directories that are not provably log dirs.
fn own_dirs(host: &Host, on: Option<&Path>) -> Result<Vec<PathBuf>, OpError> {
    let (foreign, own): (Vec<_>, Vec<_>) =
        dirs_of_volume(host, on)?.into_iter().partition(|dir| host.is_foreign_dir(dir));
    if let (Some(dir), []) = (foreign.first(), own.as_slice()) {
        host.check_log_dir(dir)?;
    }
    Ok(own)
}

/// Returns the planner's input for `request`, without any segments.
pub(super) fn cleanup_spec(context: &Context, host: &Host, request: &CleanupRequest) -> Result<CleanupSpec, OpError> {
    let beside_broker = request.beside_broker;
    let on = own_dirs(host, request.on.as_deref())?;
    let may_read = host.broker_state == HostBrokerState::Down || beside_broker;
    let judge = StaleDirCheck::of(host);
    let quarantine = context.quarantine(&host.log_dirs)?;
    Ok(CleanupSpec {
        log_dirs: if beside_broker { on.clone() } else { host.log_dirs.clone() },
        on,
        goal: request.goal.clone(),
        logs: Vec::new(),
        kafka_version: host.version.version,
        version_source: host.version.source.clone(),
        is_version_guessed: host.version.is_guess(),
        now: context.now,
        quarantine: if request.copies == BackupChoice::Kept { quarantine } else { None },
        beside_broker,
        replicas: host.replicas(),
        proof: Arc::new(move |dir, name, topic_id| judge.proof(dir, name, topic_id)),
        groups: host.commit_reader(context, may_read.then_some(CommitReach::All)),
    })
}

fn unknown_row(row: &RowName) -> OpError {
    if let RowName::Compact(name) = row {
        return OpError::usage(format!("this volume has no compacted partition {name} that can be changed now"))
            .hint(format!("A compaction needs a stopped broker. {} lists the partitions.", CommandLine::segments()));
    }
    OpError::usage(format!("{row} is not in the list of what can be freed on this volume"))
        .hint("The list leaves out files that are open, have another hard link, or are in a snapshot.")
        .hint("To see the whole list, replace --select with --free SIZE --verbose.")
}

/// Checks whether the selection can be made before the log end offsets are read. A named active segment needs them, and
/// so does a MirrorMaker 2 flow.
fn can_select_without_ends(host: &Host, request: &CleanupRequest) -> bool {
    let choices = &request.choices;
    matches!(request.goal, CleanupGoal::Free(_) | CleanupGoal::PastRetention(_))
        && choices.rows.is_empty()
        && choices.topic.is_none()
        && choices.volumes.is_empty()
        && host.broker_state.is_down()
        && first_mirror_dir(host).is_none()
}
