//! Finds the *remedies*, or ways to free a volume, that lose no record: segments that the leader has deleted, moves,
//! replicas that can be fetched again, and compaction. `CleanupInspection` lists each as a *row* that can be selected.
//!
//! Only the keys show what a compaction frees, and a host can have terabytes of them. So the reading ends once enough
//! is found, and gives up on partitions that yield little. A partition that the operator names is read whole.

use std::cell::LazyCell;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::other_files::{backup_remedies, other_files_on};
use super::space::{Followers, budget_on};
use crate::disk::{ReadRateLimiter, VolumeSpace};
use crate::engine::{
    CleanupFiles, CleanupSpec, EngineError, PartitionOnDisk, ReadBounds, ReadGoal, RelocationSpec, plan_relocations,
    read_follower_logs, staging_space,
};
use crate::format::file_name::META_PROPERTIES;
use crate::host::Host;
use crate::log::SegmentLimits;
use crate::ops::offline::backups::usable_bytes;
use crate::ops::offline::relocation::relocation_spec;
use crate::ops::retention::evidence::has_other_topic_id;
use crate::ops::state_dir::with_spare_dir;
use crate::ops::volumes::usage::cordoned_dirs;
use crate::ops::{Context, OpError};
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{
    Also, Candidates, Choices, Compaction, CompactionNeed, GroupCommits, Marks, MoveDestination, Remedy, RemedyAction,
    RowName, VolumePart, VolumeRemedies,
};
use crate::plan::copy_proof::CopyProof;
use crate::plan::loss::ReplicaHolders;
use crate::plan::preflight::{LogDirFacts, SpaceNeed, StartupFacts};
use crate::plan::retention::{LogRole, PolicyEvidence, RetainedLog};
use crate::plan::volumes::Pressure;
use crate::plan::{RecoveryPlan, Verdict};
use crate::present::text::{bytes, plural};
use crate::terms::{Offset, Order, Timestamp, TopicPartition};

/// The most bytes whose keys are read without finding enough to remove.
const MAX_WASTED_BYTES_PER_LOG: u64 = 1 << 30;
const MAX_WASTED_BYTES_PER_VOLUME: u64 = 8 << 30;
/// The bytes that are read for a list from which no compaction is selected.
const MAX_READ_FOR_LIST: u64 = 1 << 30;
/// A compaction frees at most this many bytes beyond what the volume lacks. Kafka's cleaner does the rest later.
const MAX_HEADROOM: u64 = 4 << 30;
/// A partition with no more bytes than a block cannot get smaller.
const BLOCK_BYTES: u64 = 4096;
/// A smaller partition is left out without a warning.
const MIN_MENTIONED_BYTES: u64 = 1 << 20;
/// Kafka creates these topics as compacted ones, and reads them as tables whatever their settings are.
const COORDINATOR_TOPICS: [&str; 2] = ["__consumer_offsets", "__transaction_state"];

/// The facts from which the remedies of one volume are found.
pub(super) struct RemedyFinder<'a> {
    pub(super) context: &'a Context,
    pub(super) host: &'a Host,
    pub(super) spec: &'a CleanupSpec,
    pub(super) log_dirs: &'a [PathBuf],
    pub(super) files: &'a CleanupFiles,
    pub(super) followers: &'a Followers,
    /// The needs of all volumes.
    pub(super) needs: &'a [SpaceNeed],
}

impl RemedyFinder<'_> {
    /// Returns the volume's remedies other than compaction: backups, other files, moves and replicas to drop.
    pub(super) fn find_without_compactions(
        &self,
        deleted_by_leader: BTreeSet<TopicPartition>,
        warnings: &mut Vec<String>,
    ) -> VolumeRemedies {
        let budget = |dir: &PathBuf| {
            let budget = budget_on(self.context, self.host, self.needs, dir);
            VolumeBudget { ordinary_growth: budget.pressure.as_ref().and_then(Pressure::ordinary_growth), ..budget }
        };
        let destinations = self.move_destinations();
        let mut remedies = Vec::new();
        let mut file_in_use = None;
        if let Some(dir) = self.log_dirs.first() {
            remedies.extend(backup_remedies(self.context, dir));
            let files = other_files_on(self.context, self.host, dir, warnings);
            remedies.extend(files.remedies);
            file_in_use = files.in_use;
        }
        let follower_logs = LazyCell::new(|| read_follower_logs(self.host.disk(), self.log_dirs));
        let log_end = |partition: &TopicPartition| Some(follower_logs.get(partition)?.log.log_end);
        let replicas = self.files.partitions_in(self.log_dirs).filter_map(|log| self.drop_row(log, log_end));
        for mut of_kind in [self.moves(&destinations), replicas.collect()] {
            of_kind.order_by_key(|remedy| Reverse(remedy.gain()));
            remedies.extend(of_kind);
        }
        let partitions = self.files.freeable_logs.iter().map(|log| &log.topic_partition);
        let is_sole_replica = |partition: &&TopicPartition| {
            (self.spec.replicas)(partition).is_none_or(|replicas| replicas.other_in_sync().next().is_none())
        };
        VolumeRemedies {
            remedies,
            file_in_use,
            destinations,
            sole_copies: partitions.filter(is_sole_replica).cloned().collect(),
            deleted_by_leader,
            active_bases: self.files.active_bases.clone(),
            unread_compacted_bytes: 0,
            budget: self.log_dirs.first().map_or_default(budget),
        }
    }

    fn move_destinations(&self) -> Vec<MoveDestination> {
        let cordoned_dirs = cordoned_dirs(self.host, self.host.topics().image.as_deref(), &self.host.log_dirs);
        let destination = |need: &SpaceNeed| {
            let mut dirs = need.dirs.iter().filter(|dir| !cordoned_dirs.contains(dir));
            let dir = dirs.find(|dir| dir.join(META_PROPERTIES).exists())?;
            let is_other_volume = need.dirs.iter().all(|dir| !self.spec.on.contains(dir));
            let is_offline = self.host.offline_dirs().any(|offline| offline == dir);
            if !is_other_volume || is_offline {
                return None;
            }
            let bytes = budget_on(self.context, self.host, self.needs, dir).move_room();
            Some(MoveDestination { dir: dir.clone(), bytes })
        };
        self.needs.iter().filter_map(destination).collect()
    }

    /// Returns the moves that `krescue move` would not refuse, and that fit on the volume with the most room.
    fn moves(&self, destinations: &[MoveDestination]) -> Vec<Remedy> {
        let Some(destination) = destinations.iter().max_by_key(|destination| destination.bytes) else {
            return Vec::new();
        };
        let remedy = |log: PartitionOnDisk<'_>| {
            let action = RemedyAction::Move {
                partition: log.partition.clone(),
                from: log.log_dir.to_owned(),
                to: destination.dir.clone(),
                catch_up: self.followers.get(log.partition).map_or(0, |follower| follower.catch_up),
            };
            Remedy::new(action, log.allocated_bytes)
        };
        let fits = |remedy: &Remedy| (1..=destination.bytes).contains(&remedy.gain());
        let mut remedies: Vec<Remedy> = self.files.partitions_in(self.log_dirs).map(remedy).filter(fits).collect();
        let plan = plan_moves(self.context, self.host, remedies.iter()).ok().flatten();
        let logs = plan.iter().flat_map(RecoveryPlan::partitions);
        let movable = logs.filter(|log| matches!(log.verdict, Verdict::Move(_)));
        let movable: BTreeSet<_> = movable.filter_map(|log| log.topic_partition.as_ref()).collect();
        remedies.retain(|remedy| remedy.removed_partition().is_some_and(|(_, partition)| movable.contains(partition)));
        remedies
    }

    /// Returns the drop of a replica if the leader is proved to have all its records, and the leader's copy is smaller.
    ///
    /// Kafka fetches the replica into the same log dir again, so a copy of the same size would gain nothing.
    fn drop_row(&self, log: PartitionOnDisk<'_>, end_of: impl Fn(&TopicPartition) -> Option<Offset>) -> Option<Remedy> {
        let follower = self.followers.get(log.partition)?;
        let proof = self.host.cluster()?.copy_proof(log.partition)?;
        let freed = log.removable_bytes()?;
        // `catch_up` is what the follower lacks and must fetch anyway, so only the rest is a cost of the drop. That is
        // scaled by `freed / follower.bytes`, because indexes and partly used blocks come back in the same proportion.
        let log_bytes_to_refetch = follower.leader.bytes.saturating_sub(follower.catch_up);
        let refetch = (u128::from(log_bytes_to_refetch) * u128::from(freed)).checked_div(follower.bytes.into())?;
        let action = RemedyAction::Replica {
            partition: log.partition.clone(),
            log_dir: log.log_dir.to_owned(),
            leader: proof.leader,
            refetch: u64::try_from(refetch).ok()?,
        };
        let remedy = Remedy::new(action, freed);
        if remedy.gain() == 0 {
            return None;
        }
        // Damage can hide the end of the log.
        let end = end_of(log.partition)?.max(log.high_watermark.unwrap_or_default());
        proof.covers(end).then_some(remedy)
    }

    /// Reads the keys of compacted partitions until `goal` is met, and returns a remedy for each that shrinks.
    /// It gives up after `MAX_WASTED_BYTES_PER_VOLUME`, but still reads the partitions that the operator has named.
    /// Without a `limiter`, no batch may be read.
    pub(super) fn compactions(
        &self,
        logs: &[&RetainedLog],
        startup: &StartupFacts,
        choices: &Choices,
        goal: CompactionGoal,
        limiter: Option<&ReadRateLimiter>,
    ) -> FoundCompactions {
        let holders = self.host.holders_lookup();
        let partitions = self.compacted_partitions(logs);
        let compacted_bytes: u64 = partitions.iter().map(|(_, log)| log.facts.bytes()).sum();
        let mut found = FoundCompactions::default();
        let mut totals = KeyReadTotals::default();
        for (on_disk, log) in partitions {
            let name = on_disk.partition.to_string();
            let is_named = choices.rows.contains(&RowName::Compact(name.clone()));
            // An interrupted compaction has left records in the state dir. Naming the partition finishes that job.
            if on_disk.has_unfinished_compaction() {
                if is_named {
                    let unchanged = Compaction::unchanged(compaction_limits(log));
                    found.remedies.push(self.compaction_remedy(&on_disk, unchanged));
                }
                continue;
            }
            let size = log.facts.bytes();
            let bytes_to_free = goal.bytes_to_find(totals.freed, size);
            let read_goal = if is_named {
                ReadGoal::EVERYTHING
            } else if bytes_to_free > 0 && compacted_bytes >= goal.min_compacted_bytes {
                ReadGoal { bytes_to_free, max_wasted_bytes: MAX_WASTED_BYTES_PER_LOG }
            } else {
                continue;
            };
            let remedy = match (self.removable_part(&on_disk, log, &holders(on_disk.partition), startup), limiter) {
                (Err(reason), _) => Err(reason.to_owned()),
                (Ok(_), None) => {
                    found.unread_bytes += size;
                    continue;
                }
                (Ok(_), Some(_)) if totals.is_over_limit(goal) && !is_named => {
                    totals.unread += size;
                    continue;
                }
                (Ok(bounds), Some(limiter)) => self.read_keys(&on_disk, log, bounds, read_goal, limiter, &mut totals),
            };
            match remedy {
                Ok(remedy) if remedy.freed > 0 => found.remedies.push(remedy),
                Ok(_) => {
                    _ = found.refusals.insert(name, "it has too few overwritten records to free a block".to_owned());
                }
                Err(reason) => {
                    totals.left_out.extend((size >= MIN_MENTIONED_BYTES).then(|| format!("{name}, because {reason}")));
                    found.refusals.insert(name, reason);
                }
            }
        }
        found.remedies.order_by_key(|remedy| Reverse(remedy.freed));
        if totals.freed < goal.needed {
            found.warnings = totals.warnings();
        }
        found
    }

    /// Reads one partition until `goal` is met by a compaction that has room to run, and counts that in `totals`.
    fn read_keys(
        &self,
        on_disk: &PartitionOnDisk<'_>,
        log: &RetainedLog,
        bounds: ReadBounds,
        mut goal: ReadGoal,
        limiter: &ReadRateLimiter,
        totals: &mut KeyReadTotals,
    ) -> Result<Remedy, String> {
        loop {
            let compaction =
                self.files.plan_compaction(self.host.disk(), limiter, on_disk, bounds, goal, compaction_limits(log))?;
            let read = compaction.read_bytes;
            let freed = compaction.freed();
            let is_partial = compaction.is_partial;
            let remedy = self.compaction_remedy(on_disk, compaction);
            // The compaction frees enough, but lacks the space to run. Read further: more keys leave fewer records in
            // the first segment, whose copy then needs less space.
            if remedy.missing_room() > 0 && is_partial && freed >= goal.bytes_to_free {
                goal.bytes_to_free = freed.saturating_mul(2);
                continue;
            }
            totals.read += read;
            totals.wasted += ReadGoal::wasted_bytes(read, freed);
            totals.unread += if is_partial { log.facts.bytes().saturating_sub(read) } else { 0 };
            totals.freed += if remedy.missing_room() == 0 { freed } else { 0 };
            return Ok(remedy);
        }
    }

    /// Returns the partitions that are or may be compacted. Those that Kafka's cleaner has left the most of come first.
    fn compacted_partitions<'l>(&self, logs: &[&'l RetainedLog]) -> Vec<(PartitionOnDisk<'_>, &'l RetainedLog)> {
        let current = logs.iter().filter(|log| log.facts.role == LogRole::Current);
        let by_place: BTreeMap<_, _> =
            current.map(|log| ((log.facts.log_dir.as_path(), &log.facts.topic_partition), *log)).collect();
        let mut partitions = Vec::new();
        for on_disk in self.files.partitions_in(self.log_dirs) {
            let Some(log) = by_place.get(&(on_disk.log_dir, on_disk.partition)) else {
                continue;
            };
            let may_be_compacted = log.limits.evidence.policy == PolicyEvidence::Unknown
                && (log.facts.cleaner_offset.is_some() || is_coordinator_topic(log));
            if log.limits.policy.compacts() || may_be_compacted || on_disk.has_unfinished_compaction() {
                partitions.push((on_disk, *log));
            }
        }
        partitions.order_by_key(|(_, log)| Reverse(uncleaned_bytes(log)));
        partitions
    }

    /// Returns the part of a log that no truncation removes and that is old enough, or why nothing may be removed.
    fn removable_part(
        &self,
        on_disk: &PartitionOnDisk<'_>,
        log: &RetainedLog,
        holders: &ReplicaHolders,
        startup: &StartupFacts,
    ) -> Result<ReadBounds, &'static str> {
        if has_other_topic_id(self.host, self.host.topics(), &log.facts) {
            return Err("its topic id is not the one in the cluster metadata, so its settings are unknown");
        }
        let evidence = log.limits.evidence;
        let has_known_settings = evidence.policy == PolicyEvidence::Known && evidence.compaction_lag_known;
        if !has_known_settings && !is_coordinator_topic(log) {
            return Err("its settings are unknown");
        }
        if self.context.settings.policy.quarantine.is_some() {
            return Err("the host policy requires a backup, and a compaction keeps none");
        }
        if !log.limits.cleaner_enabled {
            return Err("log.cleaner.enable is false, so Kafka keeps its overwritten records");
        }
        if evidence.may_have_remote_data && has_known_settings {
            return Err("it may have segments in tiered storage");
        }
        let dirs = startup.dirs.iter().filter(|dir| dir.path == on_disk.log_dir);
        let listed = dirs.flat_map(LogDirFacts::logs).find(|listed| listed.dir_name == log.facts.dir_name);
        if listed.is_some_and(|listed| !listed.gaps.gaps.is_empty() || !listed.emptied_segments().is_empty()) {
            return Err("one of its segments has lost records");
        }
        // A sole replica commits all its records once it leads.
        let committed = if holders.is_sole_replica() { Some(Offset(i64::MAX)) } else { on_disk.high_watermark };
        let committed = committed.ok_or("its high watermark is unknown")?;
        let leader = self.host.cluster().and_then(|cluster| cluster.leader_copies.get(on_disk.partition));
        let on_leader = holders.proof.map(CopyProof::same_until).or(leader.map(|leader| leader.log_end));
        let lag = log.limits.min_compaction_lag_ms;
        Ok(ReadBounds {
            end_offset: committed.min(on_leader.unwrap_or(committed)),
            max_timestamp: Timestamp(if lag > 0 { self.context.now.0.saturating_sub(lag) } else { i64::MAX }),
            // A broken batch below this offset is damage, not a torn tail.
            written_until: on_disk.high_watermark.unwrap_or_default(),
        })
    }

    /// Returns the row of a compaction, with the bytes that it lacks if neither its volume nor the state dir has room.
    fn compaction_remedy(&self, on_disk: &PartitionOnDisk<'_>, compaction: Compaction) -> Remedy {
        let need = CompactionNeed::for_rewrites(&compaction.rewrites);
        let free = VolumeSpace::of(on_disk.log_dir).map_or(0, |space| space.free);
        let is_possible = need.on_own_volume <= free || need.on_other_volume <= self.staging_room(on_disk);
        let lacks = if is_possible { 0 } else { need.on_own_volume - free };
        let freed = compaction.freed();
        let partition = on_disk.partition.clone();
        let log_dir = on_disk.log_dir.to_owned();
        Remedy::new(
            RemedyAction::Compact { partition, log_dir, compaction: compaction.into(), missing_room: lacks },
            freed,
        )
    }

    /// Returns the room in the state dir that the job will have.
    fn staging_room(&self, on_disk: &PartitionOnDisk<'_>) -> u64 {
        let spare = with_spare_dir(self.context);
        let context = spare.as_ref().map_or(self.context, |(context, _)| context);
        context
            .state_dir()
            .map_or(0, |dir| usable_bytes(context, &dir.value, staging_space(&dir.value, on_disk.log_dir)))
    }
}

/// Adds to `spec` the segments that the leaders have deleted, as deletable without loss. Returns their partitions.
pub(super) fn add_deleted_by_leader(
    spec: &mut CleanupSpec,
    logs: &[RetainedLog],
    followers: &Followers,
) -> BTreeSet<TopicPartition> {
    let index_by_dir: BTreeMap<_, _> =
        spec.logs.iter().enumerate().map(|(at, log)| ((log.log_dir.clone(), log.dir_name.clone()), at)).collect();
    let mut partitions = BTreeSet::new();
    for retained @ RetainedLog { facts, .. } in logs {
        let Some(follower) = followers.get(&facts.topic_partition) else {
            continue;
        };
        let index = index_by_dir.get(&(facts.log_dir.clone(), facts.dir_name.clone()));
        let candidate = index.and_then(|at| spec.logs.get_mut(*at));
        let Some(log) = follower.leader.deleted_segments(retained, candidate.as_deref()) else {
            continue;
        };
        partitions.insert(facts.topic_partition.clone());
        match candidate {
            Some(candidate) => *candidate = log,
            None => spec.logs.push(log),
        }
    }
    partitions
}

pub(super) fn plan_moves<'a>(
    context: &Context,
    host: &Host,
    remedies: impl Iterator<Item = &'a Remedy>,
) -> Result<Option<RecoveryPlan>, EngineError> {
    let mut specs: Vec<RelocationSpec> = Vec::new();
    for remedy in remedies {
        let RemedyAction::Move { partition, to, .. } = &remedy.action else {
            continue;
        };
        specs.push(match specs.first() {
            Some(first) => RelocationSpec { partition: partition.clone(), to: to.clone(), ..first.clone() },
            None => relocation_spec(context, host, partition, to.clone()),
        });
    }
    let Some((first, others)) = specs.split_first() else {
        return Ok(None);
    };
    Ok(Some(plan_relocations(host.disk(), first, others)?.plan))
}

/// How much the caller wants compactions to free, which decides how many keys are read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum KeyReading {
    /// The amount and the rows of the request.
    ForRequest,
    /// An amount that is chosen later, from what the volume lacks. It is at least this many bytes.
    ForProposal(u64),
    /// No key is read, because the caller needs only the other rows of the list.
    Skipped,
}

/// How much compactions should free on a volume, after its stale files and its expired segments.
#[derive(Debug, Clone, Copy)]
pub(super) struct CompactionGoal {
    /// Until compactions free this many bytes, the keys of even a small partition are read.
    needed: u64,
    /// From `needed` up to this many bytes, only the partitions of at least `min_step` bytes are read.
    desired: u64,
    /// The fewest bytes that are worth a cleanup: a fixed fraction of the volume.
    min_step: u64,
    /// No key is read if the compacted partitions together have fewer bytes, because they could free too little.
    min_compacted_bytes: u64,
    /// Whether compactions are only shown, because the request does not allow selecting them.
    is_only_listed: bool,
}

impl CompactionGoal {
    /// Works out the goal from the requested amount, or else from what the volume lacks plus some headroom. It
    /// subtracts what a lossless selection frees without any compaction.
    pub(super) fn new(reading: KeyReading, choices: &Choices, part: &VolumePart, files: &CleanupFiles) -> Self {
        let uploaded = BTreeSet::new();
        let groups = GroupCommits::skipped();
        let volume = &part.remedies;
        let all = Candidates {
            stale: &files.stale_files,
            logs: &files.freeable_logs,
            uploaded: &uploaded,
            groups: &groups,
            volume,
        };
        let lossless = Choices { is_lossless: true, ..Choices::default() };
        let other_gain = all.for_volume(part, &[]).candidates().select(u64::MAX, &lossless, &Marks::default()).gain;
        let budget = &volume.budget;
        let min_step = budget.worthwhile_bytes();
        let min_amount = match reading {
            KeyReading::ForProposal(min_amount) => min_amount,
            KeyReading::ForRequest => {
                let needed = part.goal.bytes.saturating_sub(other_gain);
                let is_only_listed = !choices.also.contains(&Also::Compaction);
                let min_compacted_bytes = if is_only_listed { needed.min(min_step) } else { 0 };
                return Self { needed, desired: needed, min_step, min_compacted_bytes, is_only_listed };
            }
            KeyReading::Skipped => {
                return Self { needed: 0, desired: 0, min_step, min_compacted_bytes: 0, is_only_listed: false };
            }
        };
        let with_headroom = |headroom: u64| {
            budget
                .required_bytes()
                .saturating_add(headroom.min(MAX_HEADROOM))
                .max(min_amount)
                .saturating_sub(other_gain)
        };
        let lacking = with_headroom(0);
        Self {
            needed: with_headroom(budget.headroom()),
            desired: with_headroom(budget.headroom().max(budget.goal_bytes())),
            min_step,
            min_compacted_bytes: if lacking > 0 { lacking.min(min_step) } else { min_step },
            is_only_listed: false,
        }
    }

    /// Returns the bytes to look for in a partition of `size` bytes, if earlier partitions already free `freed` bytes.
    fn bytes_to_find(&self, freed: u64, size: u64) -> u64 {
        let is_not_worth_reading = freed >= self.needed && size < self.min_step;
        if size <= BLOCK_BYTES || is_not_worth_reading {
            return 0;
        }
        let left = self.desired.saturating_sub(freed);
        // A list asks for more than `left`. The result is cached, and the advice after the list may need a larger
        // compaction, which would otherwise read the same keys again.
        if self.is_only_listed && left > 0 { MAX_READ_FOR_LIST } else { left }
    }
}

/// Refuses a request that names a partition which cannot be compacted. `refusals` has the reasons.
pub(super) fn check_named_compactions(choices: &Choices, refusals: &BTreeMap<String, String>) -> Result<(), OpError> {
    for row in &choices.rows {
        if let RowName::Compact(name) = row
            && let Some(reason) = refusals.get(name)
        {
            return Err(OpError::refused(format!("cannot compact {name}, because {reason}"))
                .hint("To see the other ways to free space, replace --select with --free SIZE."));
        }
    }
    Ok(())
}

#[derive(Debug, Default)]
pub(super) struct FoundCompactions {
    pub(super) remedies: Vec<Remedy>,
    /// The reason why each other partition that was looked at has no row, by its name.
    pub(super) refusals: BTreeMap<String, String>,
    /// The size of the compacted partitions, if this check reads no batches.
    pub(super) unread_bytes: u64,
    pub(super) warnings: Vec<String>,
}

fn is_coordinator_topic(log: &RetainedLog) -> bool {
    COORDINATOR_TOPICS.contains(&log.facts.topic_partition.topic.as_str())
}

pub(super) fn compaction_limits(log: &RetainedLog) -> SegmentLimits {
    SegmentLimits {
        index_interval_bytes: log.config.index_interval_bytes.value,
        segment_index_bytes: log.config.segment_index_bytes.value,
    }
}

fn uncleaned_bytes(log: &RetainedLog) -> u64 {
    let segments = log.facts.segments.iter();
    segments.filter(|segment| Some(segment.base_offset) >= log.facts.cleaner_offset).map(|segment| segment.bytes).sum()
}

/// What the partitions of a volume have yielded so far, in bytes.
#[derive(Debug, Default)]
struct KeyReadTotals {
    freed: u64,
    read: u64,
    /// The part of `read` in which too little could be removed.
    wasted: u64,
    unread: u64,
    /// Each partition that is worth a warning, with the reason.
    left_out: Vec<String>,
}

impl KeyReadTotals {
    fn is_over_limit(&self, goal: CompactionGoal) -> bool {
        self.wasted >= MAX_WASTED_BYTES_PER_VOLUME || (goal.is_only_listed && self.read >= MAX_READ_FOR_LIST)
    }

    fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        if let Some((first, others)) = self.left_out.split_first() {
            let more = match others.len() as u64 {
                0 => String::new(),
                count => format!(" It leaves out {} as well.", plural(count, "other partition", "other partitions")),
            };
            warnings.push(format!("krescue cannot compact {first}.{more}"));
        }
        if self.unread > 0 {
            warnings.push(format!(
                "The keys of {} of compacted partitions were not read. To read a whole partition, add --select \
                 compact:PARTITION.",
                bytes(self.unread)
            ));
        }
        warnings
    }
}
