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
use super::space::{Followers, followers, space_needs, unknown_catch_up_warning};
use super::stale_files::StaleDirCheck;
use crate::disk::{CachedStorage, ReadRateLimiter, map_parallel_reads, pool_id_of};
use crate::engine::{
    CleanupFiles, CleanupSpec, CommitReadExtent, LogEndNeed, UNREAD_END, moves_a_log_start, read_log_end,
    read_segment_time,
};
use crate::host::{Host, HostBrokerState};
use crate::log::Finding;
use crate::ops::offline::account::{DiskReading, Inventory, group_commits_within};
use crate::ops::retention::RetentionDoubt;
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
    /// The planner's input. Its `on` has the log dirs to free, and `beside_broker` means that the broker keeps running.
    pub(super) spec: CleanupSpec,
    pub(super) files: CleanupFiles,
    /// The partitions whose deletable segments are in tiered storage.
    pub(super) uploaded: BTreeSet<TopicPartition>,
    /// The ways to free the first volume other than stale files and segments, such as moves and compactions.
    pub(super) first_volume: VolumeRemedies,
    /// Each volume to free, with its amount and its remedies. It is empty unless the request is for a number of bytes.
    pub(crate) parts: Vec<VolumePart>,
    pub(super) choices: Choices,
    pub(super) groups: GroupCommits,
    pub(crate) selection: Selection,
    /// The space on each volume to be freed.
    pub(super) needs: Vec<SpaceNeed>,
    followers: Followers,
    /// What was left out or counts as data loss.
    pub(crate) warnings: Vec<String>,
    pub(crate) has_unknown_retention: bool,
    /// The topics that are offered only if the operator names them, with the bytes that each would free.
    pub(crate) unknown_topics: BTreeMap<String, u64>,
    /// Findings about a log dir, or about the host if the path is `None`.
    pub(crate) findings: Vec<(Option<PathBuf>, Finding)>,
    /// The partitions whose retention could be shortened. It is empty if the request deletes no segments.
    pub(super) logs: Vec<RetainedLog>,
    /// The partitions that are not in `logs`: their settings are unknown, or their dir is on another volume.
    pub(super) unlisted_logs: Vec<RetainedLog>,
    pub(super) disk: CachedStorage,
    /// Whether the broker keeps serving the volume, so that only files that are not Kafka's can be selected.
    pub(super) is_served: bool,
    /// The rate limit while a broker is running.
    rate_limit: Option<ReadRateLimiter>,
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
        Self::inspect(context, host, request, LogEndNeed::Now, keys).map(|(inspection, _)| inspection)
    }

    /// Works like [`Self::read`], and also returns what the account of the plan's losses would otherwise read again.
    /// The result is only good for the selection that was asked for, because some log end offsets stay unread.
    pub(crate) fn read_with_disk_reading(
        context: &Context,
        host: &Host,
        request: &CleanupRequest,
    ) -> Result<(Self, DiskReading), OpError> {
        if can_select_without_ends(host, request) {
            let (mut inspection, on_disk) =
                Self::inspect(context, host, request, LogEndNeed::Later, KeyReading::ForRequest)?;
            if inspection.read_deferred_ends(host).is_some() {
                return Ok((inspection, on_disk));
            }
        }
        Self::inspect(context, host, request, LogEndNeed::Now, KeyReading::ForRequest)
    }

    /// Reads the deletable segments, the stale files and each volume's remedies, and then makes the selection. `ends`
    /// says whether log end offsets are read now, and `keys` how far compacted partitions are read.
    fn inspect(
        context: &Context,
        host: &Host,
        request: &CleanupRequest,
        ends: LogEndNeed,
        keys: KeyReading,
    ) -> Result<(Self, DiskReading), OpError> {
        let choices = &request.choices;
        let mut spec = cleanup_spec(context, host, request)?;
        let mut parts = Vec::new();
        if let Some(bytes) = request.goal.amount() {
            parts = volume_parts(host, &spec.on, bytes, choices)?;
            spec.on = parts.iter().flat_map(|part| part.log_dirs.clone()).collect();
        }
        // This reads the small files of all partitions in parallel, so that the later steps find them in memory.
        let startup = host.startup_facts();
        let may_read_batches = (host.broker_state.is_down() || request.beside_broker) && !host.skips_batches();
        let mut deletable = Deletable::default();
        let mut findings = Vec::new();
        let mut logs = Vec::new();
        let mut unlisted_logs = Vec::new();
        let mut logs_from_files = None;
        let is_served = request.beside_broker && spares_broker(host, request);
        if request.goal.takes_segments() && !is_served {
            let query = SegmentQuery { request, log_dirs: &spec.on, may_read_batches, ends };
            let host_logs;
            (host_logs, deletable) = query.find_deletable(context, host)?;
            // The loss account can reuse these partitions only if no broker was `asked`, so that they show the files.
            logs_from_files = host_logs.sources.asked.is_none().then(|| host_logs.clone());
            findings = host_logs.findings;
            let volumes: BTreeMap<_, _> = host.log_dirs.iter().map(|dir| (dir, pool_id_of(dir))).collect();
            (logs, unlisted_logs) = host_logs.host.logs.into_iter().partition(|RetainedLog { facts, .. }| {
                let has_settings = host_logs.uncertain_topics.get(&facts.topic_partition.topic)
                    != Some(&RetentionDoubt::PolicyUnknown);
                has_settings && Some(&pool_id_of(&facts.log_dir.join(&facts.dir_name))) == volumes.get(&facts.log_dir)
            });
        }

        let followers = followers(host, &startup);
        let needs = space_needs(host, &startup);
        let mut needs_to_meet = needs.clone();
        needs_to_meet.retain(|need| !is_served && need.dirs.iter().any(|dir| spec.on.contains(dir)));
        deletable.notes.extend(unknown_catch_up_warning(host, &startup, &needs_to_meet));
        spec.logs = deletable.logs;
        // A cleanup for an amount may also delete a follower's segments that its leader has already deleted.
        let deleted_by_leader =
            if request.goal.has_list() { add_deleted_by_leader(&mut spec, &logs, &followers) } else { BTreeSet::new() };
        let mut files = CleanupFiles::read(host.disk(), &spec)?;
        deletable.notes.extend(files.held_space.warnings());
        files.held_space.discount_retained_logs(&mut logs);
        deletable.notes.extend(segment_size_findings(&logs, &spec.on).into_values().map(|finding| finding.text));

        let rate_limit = (!host.broker_state.is_down())
            .then(|| ReadRateLimiter::with_rate(Some(context.settings.live_read_rate.value)));
        let mut compaction_refusals = BTreeMap::new();
        let mut first_volume = VolumeRemedies { active_bases: files.active_bases.clone(), ..VolumeRemedies::default() };
        if is_served && let Some(dir) = &request.volume_dir {
            files.stale_files.clear();
            first_volume.remedies = other_files::other_files_on(context, host, dir, &mut deletable.notes).remedies;
            first_volume.remedies.extend(other_files::backup_remedies(context, dir));
        } else {
            for part in &mut parts {
                let finder = RemedyFinder {
                    context,
                    host,
                    spec: &spec,
                    log_dirs: &part.log_dirs,
                    files: &files,
                    followers: &followers,
                    needs: &needs,
                };
                part.remedies = finder.find_without_compactions(deleted_by_leader.clone(), &mut deletable.notes);
                let unlimited = ReadRateLimiter::unlimited();
                let limiter = may_read_batches.then(|| rate_limit.as_ref().unwrap_or(&unlimited));
                let all_logs: Vec<_> = logs.iter().chain(&unlisted_logs).collect();
                let goal = CompactionGoal::new(keys, choices, part, &files);
                let compactions = finder.compactions(&all_logs, &startup, choices, goal, limiter);
                part.remedies.remedies.extend(compactions.remedies);
                part.remedies.unread_compacted_bytes = compactions.unread_bytes;
                compaction_refusals.extend(compactions.refusals);
                deletable.notes.extend(compactions.warnings);
            }
            first_volume = parts.first().map_or(first_volume, |part| part.remedies.clone());
        }
        check_named_compactions(choices, &compaction_refusals)?;

        let inventory = Inventory::take_from_facts(host, startup);
        let mut inspection = Self {
            spec,
            files,
            first_volume,
            parts,
            choices: choices.clone(),
            groups: GroupCommits::skipped(),
            selection: Selection::default(),
            needs: needs_to_meet,
            followers,
            warnings: deletable.notes,
            uploaded: deletable.uploaded,
            unknown_topics: deletable.unknown_topics,
            has_unknown_retention: deletable.has_unknown_retention,
            findings,
            logs,
            unlisted_logs,
            disk: host.disk().clone(),
            is_served,
            rate_limit,
        };
        inspection.make_selection(context, host, choices)?;
        Ok((inspection, DiskReading { inventory, logs: logs_from_files }))
    }

    /// Selects what to free. If that deletes valid records, it reads the consumer groups' commits and the segments'
    /// timestamps, which decide the order of deletion, and selects again. Otherwise the commits only name the affected
    /// groups, so it reads the recent ones, and only if that is cheap or retention is being shortened.
    fn make_selection(&mut self, context: &Context, host: &Host, choices: &Choices) -> Result<(), OpError> {
        self.selection = self.select(choices)?;
        if host.skips_batches() {
            return Ok(());
        }
        let shortens_retention = matches!(&self.spec.goal, CleanupGoal::Shorten { limits, .. } if !limits.is_empty());
        let are_commits_cheap = || CommitReadExtent::is_cheap(host.disk(), &host.log_dirs);
        if self.selection.deletes_records() {
            self.read_groups(context, host, CommitReadExtent::All);
            let lossless = Choices { is_lossless: true, ..choices.clone() };
            let without_loss = self.select(&lossless)?;
            for (part, gain) in self.parts.clone().iter().zip(self.gains_by_volume(&without_loss, &lossless)) {
                let may_lose = |log: &FreeableLog| {
                    part.log_dirs.contains(&log.log_dir)
                        && part.goal.topic.as_ref().is_none_or(|topic| *topic == log.topic_partition.topic)
                };
                self.read_until_freed(&without_loss, part.goal.bytes.saturating_sub(gain), may_lose);
            }
            self.selection = self.select(choices)?;
        } else if moves_a_log_start(&self.selection.plan) && (shortens_retention || are_commits_cheap()) {
            self.read_groups(context, host, CommitReadExtent::Recent);
        }
        let plan = self.selection.plan.clone();
        self.read_timestamps(|log| plan.segment_count(log));
        Ok(())
    }

    /// Reads what the dashboard needs to select any amount: all timestamps, and the consumer groups' commits if no
    /// lossless cleanup (the `true` below) frees enough. A selection that deletes records has read them already.
    pub(crate) fn read_groups_for_proposal(&mut self, context: &Context, host: &Host) {
        let missing = self.first_volume.budget.required_bytes();
        let proposal = free_space::choose_cleanup(
            &self.list(),
            missing,
            free_space::CleanupSize::Exact,
            &Choices::with_all_remedies(true),
        );
        if !self.selection.deletes_records() && !proposal.choices.is_lossless {
            self.read_groups(context, host, CommitReadExtent::All);
        }
        self.read_timestamps(|_| usize::MAX);
    }

    /// Reads the commits of the consumer groups, which decide the order of the valid records.
    fn read_groups(&mut self, context: &Context, host: &Host, reach: CommitReadExtent) {
        let partitions: Vec<_> = self.files.freeable_logs.iter().map(|log| log.topic_partition.clone()).collect();
        self.groups = if host.has_cluster_answer() {
            group_commits_within(context, host, &partitions, reach).0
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
            return Ok(list.select_on_volumes(&self.parts, choices).0);
        }
        let mut marks = list.find_marks(&choices.rows).map_err(|row| unknown_row_error(&row))?;
        if let CleanupGoal::Marked(marked) = &self.spec.goal {
            list.add_marks(marked, &mut marks);
        }
        let mut choices = choices.clone();
        if self.spec.beside_broker {
            choices.also.remove(&Also::Moves);
        }
        let selection = list.select(target, &choices, &marks);
        let selected: BTreeSet<RowName> = selection.marked().filter_map(Remedy::row_name).collect();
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
    pub(super) fn gains_by_volume(&self, selection: &Selection, choices: &Choices) -> Vec<u64> {
        if self.parts.len() > 1 { self.list().select_on_volumes(&self.parts, choices).1 } else { vec![selection.gain] }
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
    pub(crate) fn held_space_warning(&self) -> Option<String> {
        self.files.held_space.warnings().last()
    }

    pub(crate) fn list(&self) -> Candidates<'_> {
        Candidates {
            stale: &self.files.stale_files,
            logs: &self.files.freeable_logs,
            uploaded: &self.uploaded,
            groups: &self.groups,
            volume: &self.first_volume,
        }
    }

    /// Returns the log dirs in which files may be deleted.
    pub(crate) fn dirs(&self) -> &[PathBuf] {
        &self.spec.on
    }

    /// Finds the `RetainedLog` of each candidate log, as an index into `logs` followed by `unlisted_logs`.
    fn retained_indexes(&self) -> Vec<Option<usize>> {
        let retained = self.logs.iter().chain(&self.unlisted_logs).enumerate();
        let by_dir: HashMap<_, _> = retained.map(|(at, log)| ((&log.facts.log_dir, &log.facts.dir_name), at)).collect();
        self.files.freeable_logs.iter().map(|log| by_dir.get(&(&log.log_dir, &log.dir_name)).copied()).collect()
    }

    /// Reads the largest timestamp of the segment `index` of a candidate log. Returns `None` after its last segment.
    fn read_timestamp(&mut self, retained_indexes: &[Option<usize>], log: usize, index: usize) -> Option<Timestamp> {
        let segment = self.files.freeable_logs.get_mut(log)?.segments.get_mut(index)?;
        let retained = self.logs.iter_mut().chain(&mut self.unlisted_logs).nth((*retained_indexes.get(log)?)?)?;
        if let Some(read) = read_segment_time(&self.disk, self.rate_limit.as_ref(), &mut retained.facts, index) {
            segment.largest_timestamp = read.largest_timestamp;
            segment.bytes = read.bytes;
        }
        Some(segment.largest_timestamp)
    }

    /// Reads the timestamps of the `count` oldest segments of each candidate log.
    fn read_timestamps(&mut self, count: impl Fn(usize) -> usize) {
        let retained_indexes = self.retained_indexes();
        for log in 0..retained_indexes.len() {
            (0..count(log)).map_while(|index| self.read_timestamp(&retained_indexes, log, index)).for_each(drop);
        }
    }

    /// Reads segment timestamps in the order in which valid records are deleted, until those segments free `missing`
    /// bytes more than the `lossless` selection. The heap holds the next segment of each log that `may_lose` records.
    fn read_until_freed(&mut self, lossless: &Selection, mut missing: u64, may_lose: impl Fn(&FreeableLog) -> bool) {
        if missing == 0 {
            return;
        }
        let indexes = self.retained_indexes();
        let with_remedy: BTreeSet<_> =
            lossless.marked().filter_map(|remedy| Some(remedy.removed_partition()?.1)).collect();
        let mut heap_entry = |log: usize, index: usize, newest_so_far: Timestamp| {
            self.files
                .freeable_logs
                .get(log)
                .filter(|log| may_lose(log) && index < self.list().closed_segments(log).len())?;
            let newest = newest_so_far.max(self.read_timestamp(&indexes, log, index)?);
            let candidate =
                self.files.freeable_logs.get(log).filter(|log| !with_remedy.contains(&log.topic_partition))?;
            let segment = candidate.segments.get(index)?;
            let rank = self.list().deletion_rank(&candidate.topic_partition, segment.next_offset, newest);
            Some(Reverse((rank, newest, log, index, segment.freed)))
        };
        let mut heap: BinaryHeap<_> =
            (0..indexes.len()).filter_map(|log| heap_entry(log, 0, Timestamp(i64::MIN))).collect();
        while missing > 0
            && let Some(Reverse((_, newest, log, index, freed))) = heap.pop()
        {
            if index >= lossless.plan.segment_count(log) {
                missing = missing.saturating_sub(freed);
            }
            heap.extend(heap_entry(log, index + 1, newest));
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
        let unexpired_bytes = |log: &&RetainedLog| {
            let expired = plan_retention(&log.facts, &log.limits, now).deleted_count();
            let closed = log.facts.segments.iter().skip(expired).rev().skip(1);
            closed.map(|segment| segment.freed).sum::<u64>()
        };
        let max_gain = |logs: &[&RetainedLog]| target.min(logs.iter().map(unexpired_bytes).sum());
        let mut topics: Vec<_> =
            by_topic.iter().map(|(topic, logs)| ((Reverse(max_gain(logs)), *topic), logs)).collect();
        topics.order_by_key(|(rank, _)| *rank);
        let mut best: BTreeMap<(Reverse<u64>, &str), Remedy> = BTreeMap::new();
        for (rank @ (Reverse(bytes), topic), logs) in topics {
            let is_outranked = best.keys().nth(MAX_SUGGESTIONS - 1).is_some_and(|last| *last < rank);
            if bytes == 0 || is_outranked {
                break;
            }
            let mut logs: Vec<RetainedLog> = logs.iter().copied().cloned().collect();
            for RetainedLog { facts, .. } in &mut logs {
                // No suggestion counts the active segment.
                for index in 0..facts.segments.len().saturating_sub(1) {
                    read_segment_time(&self.disk, self.rate_limit.as_ref(), facts, index);
                }
            }
            if let Some(remedy) = shorter_retention(&logs, now, target) {
                best.insert((Reverse(remedy.freed.min(target)), topic), remedy);
            }
        }
        best.into_values().take(MAX_SUGGESTIONS).collect()
    }

    /// Reads the log end offsets that were put off (`UNREAD_END`), for the partitions that the plan deletes from or
    /// prints. Returns `None` if an end could change the selection, and the caller must then inspect again with all
    /// ends. That is so if an active segment may be deleted, or if a log's end is unreadable, leaves its active segment
    /// empty, is after the leader's end, or is below a checkpoint (`check_active_segments`).
    fn read_deferred_ends(&mut self, host: &Host) -> Option<()> {
        let chosen = &self.selection.plan;
        let lines = dir_deletions(&[], &self.files.freeable_logs, chosen, &self.groups, |_| None);
        let listed: HashSet<_> = lines.iter().map(|line| line.dir_name.as_str()).collect();
        let may_be_gone_on_leader = |log: &&FreeableLog| {
            let leader = host.cluster().and_then(|cluster| cluster.leader_copies.get(&log.topic_partition));
            leader.zip(log.segments.last()).is_some_and(|(leader, last)| leader.log_start > last.base_offset)
        };
        let mut may_be_emptied = self
            .files
            .freeable_logs
            .iter()
            .filter(may_be_gone_on_leader)
            .chain(self.list().emptied_logs(&self.selection));
        if may_be_emptied.any(|log| log.log_end_offset == Some(UNREAD_END)) {
            return None;
        }
        let retained_indexes = self.retained_indexes();
        let mut retained: Vec<_> = self.logs.iter_mut().chain(&mut self.unlisted_logs).map(Some).collect();
        let mut to_read = Vec::new();
        for (log, source) in self.files.freeable_logs.iter_mut().zip(retained_indexes) {
            if log.log_end_offset == Some(UNREAD_END) && listed.contains(log.dir_name.as_str()) {
                to_read.push((log, retained.get_mut(source?)?.take()?));
            }
        }
        let ends = map_parallel_reads(&to_read, |(_, source)| read_log_end(&self.disk, &source.facts));
        for ((log, source), end) in to_read.into_iter().zip(ends) {
            let active_start = source.facts.segments.last()?.base_offset.max(log.log_start_offset);
            let end = end.filter(|end| *end > active_start)?;
            log.log_end_offset = Some(end);
            source.facts.log_end_offset = Some(end);
            if is_ahead_of_leader(host, source) {
                return None;
            }
            if let Some(active) = log.segments.last_mut().filter(|segment| segment.next_offset == UNREAD_END) {
                active.next_offset = end;
            }
        }
        let active_count = self.files.active_bases.len();
        self.files.check_active_segments();
        (self.files.active_bases.len() == active_count).then_some(())
    }
}

/// Returns the log dirs that are on the same volume as the log dir `on`, or all log dirs if `on` is `None`.
pub(crate) fn dirs_of_volume(host: &Host, on: Option<&Path>) -> Result<Vec<PathBuf>, OpError> {
    let Some(on) = on else {
        return Ok(host.log_dirs.clone());
    };
    let canonical = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.to_owned());
    let Some(named) = host.log_dirs.iter().find(|dir| canonical(dir) == canonical(on)) else {
        let dirs = host.log_dirs.iter().map(|dir| dir.display().to_string());
        let dirs = dirs.collect::<Vec<_>>().join(", ");
        let message = format!("{} is not a log dir of this broker", on.display());
        return Err(OpError::usage(message)
            .code(ErrorCode::LogDirInvalid)
            .hint(format!("Pass one of these to --on: {dirs}")));
    };
    let device = pool_id_of(named);
    let is_on_volume = |dir: &&PathBuf| device.is_some() && pool_id_of(dir) == device;
    Ok(host.log_dirs.iter().filter(is_on_volume).cloned().collect())
}

/// Returns the volumes of a request for an amount, without their remedies. The first one has the log dirs `dirs`.
fn volume_parts(host: &Host, dirs: &[PathBuf], bytes: u64, choices: &Choices) -> Result<Vec<VolumePart>, OpError> {
    let goal = VolumeGoal { dir: dirs.first().cloned().unwrap_or_default(), bytes, topic: choices.topic.clone() };
    let mut parts = vec![VolumePart { goal, log_dirs: dirs.to_vec(), remedies: VolumeRemedies::default() }];
    for goal in &choices.volumes {
        let log_dirs = proven_log_dirs(host, Some(&goal.dir))?;
        if parts.iter().any(|part| part.log_dirs == log_dirs) {
            return Err(OpError::usage(format!("the volume of {} is named twice", goal.dir.display()))
                .hint("Give one amount for each volume."));
        }
        let goal = VolumeGoal { topic: goal.topic.clone().or_else(|| choices.topic.clone()), ..goal.clone() };
        parts.push(VolumePart { goal, log_dirs, remedies: VolumeRemedies::default() });
    }
    Ok(parts)
}

/// Works like [`dirs_of_volume`], without the directories that are not provably log dirs.
fn proven_log_dirs(host: &Host, on: Option<&Path>) -> Result<Vec<PathBuf>, OpError> {
    let (foreign, own): (Vec<_>, Vec<_>) =
        dirs_of_volume(host, on)?.into_iter().partition(|dir| host.lacks_kafka_files(dir));
    if let (Some(dir), []) = (foreign.first(), own.as_slice()) {
        host.check_log_dir(dir)?;
    }
    Ok(own)
}

/// Returns the planner's input for `request`, without any segments.
pub(super) fn cleanup_spec(context: &Context, host: &Host, request: &CleanupRequest) -> Result<CleanupSpec, OpError> {
    let beside_broker = request.beside_broker;
    let on = proven_log_dirs(host, request.volume_dir.as_deref())?;
    let may_read = host.broker_state == HostBrokerState::Down || beside_broker;
    let stale_check = StaleDirCheck::of(host);
    let quarantine = context.quarantine_dir(&host.log_dirs)?;
    Ok(CleanupSpec {
        log_dirs: if beside_broker { on.clone() } else { host.log_dirs.clone() },
        on,
        goal: request.goal.clone(),
        logs: Vec::new(),
        kafka_version: host.version.version,
        version_source: host.version.source.clone(),
        is_version_guessed: host.version.is_guess(),
        now: context.now,
        quarantine: if request.backup == BackupChoice::Kept { quarantine } else { None },
        beside_broker,
        replicas: host.replica_lookup(),
        proof: Arc::new(move |dir, name, topic_id| stale_check.proof(dir, name, topic_id)),
        groups: host.commit_reader(context, may_read.then_some(CommitReadExtent::All)),
    })
}

fn unknown_row_error(row: &RowName) -> OpError {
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
