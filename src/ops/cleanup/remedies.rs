//! Finds the *remedies*, or ways to free a volume, that lose no record: segments that the leader has deleted, moves,
//! replicas that can be fetched again, and compaction. `CleanupInspection` lists each as a *row* that can be selected.
//!
//! Only the keys show what a compaction frees, and a host can have terabytes of them. So the reading ends once enough
//! is found, and gives up on partitions that yield little. A partition that the operator names is read whole.

use std::cell::LazyCell;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::other_files::{backups, files};
use super::space::{Followers, budget_on};
use crate::disk::{ReadRateLimiter, VolumeSpace};
use crate::engine::{
    CleanupFiles, CleanupSpec, EngineError, PartitionOnDisk, ReadBounds, ReadGoal, RelocationSpec, make_relocations,
    read_follower_logs, staging_space,
};
use crate::format::file_name::META_PROPERTIES;
use crate::host::Host;
use crate::log::SegmentLimits;
use crate::ops::offline::backups::usable_bytes;
use crate::ops::offline::relocation::relocation_spec;
use crate::ops::retention::evidence::has_other_topic_id;
use crate::ops::state_dir::with_spare_dir;
use crate::ops::volumes::usage::cordoned;
use crate::ops::{Context, OpError};
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{
    Also, Candidates, Choices, Compaction, CompactionNeed, GroupCommits, Marks, MoveDestination, Remedy, RemedyAction,
    RowName, VolumePart, VolumeRemedies,
};
use crate::plan::copy_proof::CopyProof;
use crate::plan::loss::Holders;
use crate::plan::preflight::{LogDirFacts, SpaceNeed, StartupFacts};
use crate::plan::retention::{LogRole, PolicyEvidence, RetainedLog};
use crate::plan::volumes::Pressure;
use crate::plan::{RecoveryPlan, Verdict};
use crate::present::text::{bytes, plural};
use crate::terms::{Offset, Order, Timestamp, TopicPartition};

/// The most bytes whose keys are read without finding enough to remove: in one partition, and on a volume.
const MAX_IN_VAIN_PER_LOG: u64 = 1 << 30;
const MAX_IN_VAIN: u64 = 8 << 30;
/// The bytes that are read for a list from which no compaction is selected.
const MAX_READ_FOR_LIST: u64 = 1 << 30;
/// A compaction frees at most this many bytes beyond what the volume lacks. Kafka's cleaner does the rest later.
const MAX_HEADROOM: u64 = 4 << 30;
/// A partition with no more bytes than a block cannot get smaller.
const MIN_BYTES: u64 = 4096;
/// A smaller partition is left out without a warning.
const MIN_MENTIONED_BYTES: u64 = 1 << 20;
/// Kafka creates these topics as compacted ones, and reads them as tables whatever their settings are.
const COORDINATOR_TOPICS: [&str; 2] = ["__consumer_offsets", "__transaction_state"];

/// The facts from which the remedies of one volume are found.
pub(super) struct RemedyFinder<'a> {
    pub(super) context: &'a Context,
    pub(super) host: &'a Host,
    pub(super) spec: &'a CleanupSpec,
    /// The log dirs on the volume.
    pub(super) on: &'a [PathBuf],
    pub(super) files: &'a CleanupFiles,
    pub(super) followers: &'a Followers,
    /// The needs of all volumes.
    pub(super) needs: &'a [SpaceNeed],
}

impl RemedyFinder<'_> {
    /// Returns the volume's remedies other than compaction: backups, other files, moves and replicas to drop.
    pub(super) fn find(
        &self,
        deleted_by_leader: BTreeSet<TopicPartition>,
        warnings: &mut Vec<String>,
    ) -> VolumeRemedies {
        let budget = |dir: &PathBuf| {
            let budget = budget_on(self.context, self.host, self.needs, dir);
            VolumeBudget { ordinary: budget.pressure.as_ref().and_then(Pressure::ordinary_growth), ..budget }
        };
        let rooms = self.rooms();
        let mut remedies = Vec::new();
        let mut file_in_use = None;
        if let Some(dir) = self.on.first() {
            remedies.extend(backups(self.context, dir));
            let files = files(self.context, self.host, dir, warnings);
            remedies.extend(files.remedies);
            file_in_use = files.in_use;
        }
        let on_disk = LazyCell::new(|| read_follower_logs(self.host.disk(), self.on));
        let log_end = |partition: &TopicPartition| Some(on_disk.get(partition)?.log.log_end);
        let replicas = self.files.partitions(self.on).filter_map(|log| self.replica(log, log_end));
        for mut of_kind in [self.moves(&rooms), replicas.collect()] {
            of_kind.order_by_key(|remedy| Reverse(remedy.gain()));
            remedies.extend(of_kind);
        }
        let partitions = self.files.logs.iter().map(|log| &log.topic_partition);
        let is_sole = |partition: &&TopicPartition| {
            (self.spec.replicas)(partition).is_none_or(|known| known.others().next().is_none())
        };
        VolumeRemedies {
            remedies,
            file_in_use,
            rooms,
            sole: partitions.filter(is_sole).cloned().collect(),
            deleted_by_leader,
            active: self.files.active.clone(),
            unread_compacted_bytes: 0,
            budget: self.on.first().map_or_default(budget),
        }
    }

    /// Returns what each other volume can take.
    fn rooms(&self) -> Vec<MoveDestination> {
        let closed = cordoned(self.host, self.host.topics().image.as_deref(), &self.host.log_dirs);
        let room = |need: &SpaceNeed| {
            let mut dirs = need.dirs.iter().filter(|dir| !closed.contains(dir));
            let dir = dirs.find(|dir| dir.join(META_PROPERTIES).exists())?;
            let is_other = need.dirs.iter().all(|dir| !self.spec.on.contains(dir));
            let is_offline = self.host.offline_dirs().any(|offline| offline == dir);
            if !is_other || is_offline {
                return None;
            }
            let bytes = budget_on(self.context, self.host, self.needs, dir).move_room();
            Some(MoveDestination { dir: dir.clone(), bytes })
        };
        self.needs.iter().filter_map(room).collect()
    }

    /// Returns the moves that `krescue move` would not refuse, and that fit on the volume with the most room.
    fn moves(&self, rooms: &[MoveDestination]) -> Vec<Remedy> {
        let Some(room) = rooms.iter().max_by_key(|room| room.bytes) else {
            return Vec::new();
        };
        let remedy = |log: PartitionOnDisk<'_>| {
            let action = RemedyAction::Move {
                partition: log.partition.clone(),
                from: log.log_dir.to_owned(),
                to: room.dir.clone(),
                catch_up: self.followers.get(log.partition).map_or(0, |follower| follower.catch_up),
            };
            Remedy::new(action, log.allocated)
        };
        let fits = |remedy: &Remedy| (1..=room.bytes).contains(&remedy.gain());
        let mut remedies: Vec<Remedy> = self.files.partitions(self.on).map(remedy).filter(fits).collect();
        let plan = plan_moves(self.context, self.host, remedies.iter()).ok().flatten();
        let logs = plan.iter().flat_map(RecoveryPlan::partitions);
        let movable = logs.filter(|log| matches!(log.verdict, Verdict::Move(_)));
        let movable: BTreeSet<_> = movable.filter_map(|log| log.topic_partition.as_ref()).collect();
        remedies.retain(|remedy| remedy.partition().is_some_and(|(_, partition)| movable.contains(partition)));
        remedies
    }

    /// Returns the drop of a replica if the leader is proved to have all its records, and the leader's copy is smaller.
    ///
    /// Kafka fetches the replica into the same log dir again, so a copy of the same size would gain nothing.
    fn replica(&self, log: PartitionOnDisk<'_>, log_end: impl Fn(&TopicPartition) -> Option<Offset>) -> Option<Remedy> {
        let follower = self.followers.get(log.partition)?;
        let proof = self.host.cluster()?.proof(log.partition)?;
        let freed = log.removable()?;
        // The indexes and the partly used blocks come back in the same proportion.
        let more = follower.leader.bytes.saturating_sub(follower.catch_up);
        let refetch = (u128::from(more) * u128::from(freed)).checked_div(follower.bytes.into())?;
        let action = RemedyAction::Replica {
            partition: log.partition.clone(),
            log_dir: log.log_dir.to_owned(),
            leader: proof.leader,
            refetch: u64::try_from(refetch).ok()?,
        };
        let remedy = Some(Remedy::new(action, freed)).filter(|remedy| remedy.gain() > 0)?;
        // Damage can hide the end of the log.
        let end = log_end(log.partition)?.max(log.high_watermark.unwrap_or_default());
        proof.covers(end).then_some(remedy)
    }

    /// Reads the keys of compacted partitions until `goal` is met, and returns a remedy for each that shrinks.
    /// It gives up after `MAX_IN_VAIN` bytes without a gain, but still reads the partitions that the operator has
    /// named. Without a `pace`, no batch may be read.
    pub(super) fn compactions(
        &self,
        logs: &[&RetainedLog],
        startup: &StartupFacts,
        choices: &Choices,
        goal: CompactionGoal,
        pace: Option<&ReadRateLimiter>,
    ) -> FoundCompactions {
        let holders = self.host.holders();
        let partitions = self.compacted_partitions(logs);
        let total: u64 = partitions.iter().map(|(_, log)| log.facts.bytes()).sum();
        let mut found = FoundCompactions::default();
        let mut tally = Tally::default();
        for (on_disk, log) in partitions {
            let name = on_disk.partition.to_string();
            let is_named = choices.rows.contains(&RowName::Compact(name.clone()));
            // An interrupted compaction has left records in the state dir. Naming the partition finishes that job.
            if on_disk.is_guarded() {
                found.remedies.extend(
                    is_named.then(|| self.compaction_remedy(&on_disk, Compaction::unchanged(compaction_limits(log)))),
                );
                continue;
            }
            let size = log.facts.bytes();
            let read_goal = match goal.left(tally.freed, size) {
                _ if is_named => ReadGoal::EVERYTHING,
                bytes @ 1.. if total >= goal.least_total => ReadGoal { bytes, max_in_vain: MAX_IN_VAIN_PER_LOG },
                _ => continue,
            };
            let has_given_up = tally.in_vain >= MAX_IN_VAIN || goal.is_for_list && tally.read >= MAX_READ_FOR_LIST;
            let remedy = match (self.bounds(&on_disk, log, &holders(on_disk.partition), startup), pace) {
                (Err(reason), _) => Err(reason.to_owned()),
                (Ok(_), None) => {
                    found.unread_bytes += size;
                    continue;
                }
                (Ok(_), Some(_)) if has_given_up && !is_named => {
                    tally.unread += size;
                    continue;
                }
                (Ok(bounds), Some(pace)) => self.read_keys(&on_disk, log, bounds, read_goal, pace, &mut tally),
            };
            match remedy {
                Ok(remedy) if remedy.freed > 0 => found.remedies.push(remedy),
                Ok(_) => {
                    _ = found.refusals.insert(name, "it has too few overwritten records to free a block".to_owned());
                }
                Err(reason) => {
                    tally.left_out.extend((size >= MIN_MENTIONED_BYTES).then(|| format!("{name}, because {reason}")));
                    found.refusals.insert(name, reason);
                }
            }
        }
        found.remedies.order_by_key(|remedy| Reverse(remedy.freed));
        if tally.freed < goal.needed {
            found.warnings = tally.warnings();
        }
        found
    }

    /// Reads one partition until `goal` is met by a compaction that has room to run, and counts that in `tally`.
    fn read_keys(
        &self,
        on_disk: &PartitionOnDisk<'_>,
        log: &RetainedLog,
        bounds: ReadBounds,
        mut goal: ReadGoal,
        pace: &ReadRateLimiter,
        tally: &mut Tally,
    ) -> Result<Remedy, String> {
        loop {
            let compaction =
                self.files.compaction(self.host.disk(), pace, on_disk, bounds, goal, compaction_limits(log))?;
            let read = compaction.read_bytes;
            let freed = compaction.freed();
            let is_partial = compaction.is_partial;
            let remedy = self.compaction_remedy(on_disk, compaction);
            // The compaction frees enough, but lacks the space to run. Read further: more keys leave fewer records in
            // the first segment, whose copy then needs less space.
            if remedy.lacks() > 0 && is_partial && freed >= goal.bytes {
                goal.bytes = freed.saturating_mul(2);
                continue;
            }
            tally.read += read;
            tally.in_vain += ReadGoal::in_vain(read, freed);
            tally.unread += if is_partial { log.facts.bytes().saturating_sub(read) } else { 0 };
            tally.freed += if remedy.lacks() == 0 { freed } else { 0 };
            return Ok(remedy);
        }
    }

    /// Returns the partitions that are or may be compacted. Those that Kafka's cleaner has left the most of come first.
    fn compacted_partitions<'l>(&self, logs: &[&'l RetainedLog]) -> Vec<(PartitionOnDisk<'_>, &'l RetainedLog)> {
        let current = logs.iter().filter(|log| log.facts.role == LogRole::Current);
        let by_place: BTreeMap<_, _> =
            current.map(|log| ((log.facts.log_dir.as_path(), &log.facts.topic_partition), *log)).collect();
        let mut partitions = Vec::new();
        for on_disk in self.files.partitions(self.on) {
            let Some(log) = by_place.get(&(on_disk.log_dir, on_disk.partition)) else {
                continue;
            };
            let may_be_compacted = log.limits.evidence.policy == PolicyEvidence::Unknown
                && (log.facts.cleaner_offset.is_some() || is_coordinator_topic(log));
            if log.limits.policy.compacts() || may_be_compacted || on_disk.is_guarded() {
                partitions.push((on_disk, *log));
            }
        }
        partitions.order_by_key(|(_, log)| Reverse(uncleaned_bytes(log)));
        partitions
    }

    /// Returns the part of a log that no truncation removes and that is old enough, or why nothing may be removed.
    fn bounds(
        &self,
        on_disk: &PartitionOnDisk<'_>,
        log: &RetainedLog,
        holders: &Holders,
        startup: &StartupFacts,
    ) -> Result<ReadBounds, &'static str> {
        if has_other_topic_id(self.host, self.host.topics(), &log.facts) {
            return Err("its topic id is not the one in the cluster metadata, so its settings are unknown");
        }
        let evidence = log.limits.evidence;
        let is_known = evidence.policy == PolicyEvidence::Known && evidence.compaction_lag_known;
        if !is_known && !is_coordinator_topic(log) {
            return Err("its settings are unknown");
        }
        if self.context.settings.policy.quarantine.is_some() {
            return Err("the host policy requires a backup, and a compaction keeps none");
        }
        if !log.limits.cleaner_enabled {
            return Err("log.cleaner.enable is false, so Kafka keeps its overwritten records");
        }
        if evidence.may_have_remote_data && is_known {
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
        let leader = self.host.cluster().and_then(|cluster| cluster.leaders.get(on_disk.partition));
        let on_leader = holders.proof.map(CopyProof::same_until).or(leader.map(|leader| leader.log_end));
        let lag = log.limits.min_compaction_lag_ms;
        Ok(ReadBounds {
            end: committed.min(on_leader.unwrap_or(committed)),
            newest: Timestamp(if lag > 0 { self.context.now.0.saturating_sub(lag) } else { i64::MAX }),
            written_until: on_disk.high_watermark.unwrap_or_default(),
        })
    }

    /// Returns the row of a compaction, with the bytes that it lacks if neither its volume nor the state dir has room.
    fn compaction_remedy(&self, on_disk: &PartitionOnDisk<'_>, compaction: Compaction) -> Remedy {
        let need = CompactionNeed::of(&compaction.rewrites);
        let free = VolumeSpace::of(on_disk.log_dir).map_or(0, |space| space.free);
        let is_possible = need.beside <= free || need.staged <= self.staging_room(on_disk);
        let lacks = if is_possible { 0 } else { need.beside - free };
        let freed = compaction.freed();
        let partition = on_disk.partition.clone();
        let log_dir = on_disk.log_dir.to_owned();
        Remedy::new(RemedyAction::Compact { partition, log_dir, compaction: compaction.into(), lacks }, freed)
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

/// Marks the segments of `spec` that the leaders have deleted as given up, and returns their partitions.
pub(super) fn add_deleted_by_leader(
    spec: &mut CleanupSpec,
    logs: &[RetainedLog],
    followers: &Followers,
) -> BTreeSet<TopicPartition> {
    let known = spec.logs.iter().enumerate();
    let known: BTreeMap<_, _> = known.map(|(at, log)| ((log.log_dir.clone(), log.dir_name.clone()), at)).collect();
    let mut partitions = BTreeSet::new();
    for retained @ RetainedLog { facts, .. } in logs {
        let Some(follower) = followers.get(&facts.topic_partition) else {
            continue;
        };
        let at = known.get(&(facts.log_dir.clone(), facts.dir_name.clone()));
        let before = at.and_then(|at| spec.logs.get(*at));
        let Some(log) = follower.leader.deleted_segments(retained, before) else {
            continue;
        };
        partitions.insert(facts.topic_partition.clone());
        match at.and_then(|at| spec.logs.get_mut(*at)) {
            Some(before) => *before = log,
            None => spec.logs.push(log),
        }
    }
    partitions
}

/// Plans the moves among `remedies`. Returns `None` if there is none.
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
    Ok(Some(make_relocations(host.disk(), first, others)?.plan))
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
    /// From `needed` up to this many bytes, only the partitions of at least `least_step` bytes are read.
    wanted: u64,
    /// The fewest bytes that are worth a cleanup: a fixed fraction of the volume.
    least_step: u64,
    /// No key is read if the compacted partitions together have fewer bytes.
    least_total: u64,
    /// Whether compactions are only shown, because the request does not allow selecting them.
    is_for_list: bool,
}

impl CompactionGoal {
    /// Works out the goal from the requested amount, or else from what the volume lacks plus some headroom. It
    /// subtracts what a lossless selection frees without any compaction.
    pub(super) fn new(reading: KeyReading, choices: &Choices, part: &VolumePart, files: &CleanupFiles) -> Self {
        let uploaded = BTreeSet::new();
        let groups = GroupCommits::skipped();
        let others = &part.others;
        let all =
            Candidates { stale: &files.leftovers, logs: &files.logs, uploaded: &uploaded, groups: &groups, others };
        let lossless = Choices { is_lossless: true, ..Choices::default() };
        let given_up = all.on(part, &[]).list().select(u64::MAX, &lossless, &Marks::default()).gain;
        let budget = &others.budget;
        let least_step = budget.least_step();
        let least = match reading {
            KeyReading::ForProposal(least) => least,
            KeyReading::ForRequest => {
                let needed = part.goal.bytes.saturating_sub(given_up);
                let is_for_list = !choices.also.contains(&Also::Compaction);
                let least_total = if is_for_list { needed.min(least_step) } else { 0 };
                return Self { needed, wanted: needed, least_step, least_total, is_for_list };
            }
            KeyReading::Skipped => {
                return Self { needed: 0, wanted: 0, least_step, least_total: 0, is_for_list: false };
            }
        };
        let with_room =
            |room: u64| budget.missing().saturating_add(room.min(MAX_HEADROOM)).max(least).saturating_sub(given_up);
        let lacking = with_room(0);
        Self {
            needed: with_room(budget.headroom()),
            wanted: with_room(budget.headroom().max(budget.wanted())),
            least_step,
            least_total: if lacking > 0 { lacking.min(least_step) } else { least_step },
            is_for_list: false,
        }
    }

    /// Returns the bytes to look for in a partition of `size` bytes, once others are `found` to free that much.
    fn left(&self, found: u64, size: u64) -> u64 {
        if size <= MIN_BYTES || found >= self.needed && size < self.least_step {
            return 0;
        }
        let left = self.wanted.saturating_sub(found);
        // The step after a list may propose a larger compaction, which would read the same keys again.
        if self.is_for_list && left > 0 { MAX_READ_FOR_LIST } else { left }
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

/// The compactions of a volume.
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
struct Tally {
    freed: u64,
    read: u64,
    in_vain: u64,
    unread: u64,
    /// Each partition that is worth a warning, with the reason.
    left_out: Vec<String>,
}

impl Tally {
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
            "The keys of {} of compacted partitions were not read. To read a whole partition, add --select compact:PARTITION.",
            bytes(self.unread)
        ));
        }
        warnings
    }
}
