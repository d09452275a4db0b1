//! Finds the ways to free a volume that lose no record: segments that the leader has deleted, moves, and replicas that
//! can be fetched again.

use std::cell::LazyCell;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::other_files::{backups, files};
use super::refill::budget_on;
use super::space::Followers;
use crate::engine::{
    CleanupFiles, CleanupSpec, EngineError, PartitionOnDisk, RelocationSpec, make_relocations, read_follower_logs,
};
use crate::format::file_name::META_PROPERTIES;
use crate::host::Host;
use crate::ops::Context;
use crate::ops::offline::relocation::relocation_spec;
use crate::ops::volumes::usage::cordoned;
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{MoveDestination, Remedy, RemedyAction, VolumeRemedies};
use crate::plan::preflight::SpaceNeed;
use crate::plan::retention::{LogRole, RetainedLog};
use crate::plan::volumes::Pressure;
use crate::plan::{RecoveryPlan, Verdict};
use crate::terms::{Offset, Order, TopicPartition};

/// Marks the segments of `spec` that the leaders have deleted as given up, and returns their partitions.
pub(super) fn add_deleted_by_leader(
    spec: &mut CleanupSpec,
    logs: &[RetainedLog],
    followers: &Followers,
) -> BTreeSet<TopicPartition> {
    let known = spec.logs.iter().enumerate();
    let known: BTreeMap<_, _> = known.map(|(at, log)| ((log.log_dir.clone(), log.dir_name.clone()), at)).collect();
    let mut partitions = BTreeSet::new();
    for RetainedLog { facts, limits, .. } in logs {
        if facts.role != LogRole::Current {
            continue;
        }
        let Some(follower) = followers.get(&facts.topic_partition) else {
            continue;
        };
        let at = known.get(&(facts.log_dir.clone(), facts.dir_name.clone()));
        let before = at.and_then(|at| spec.logs.get(*at));
        let Some(log) = follower.leader.deleted_segments((facts, limits), before) else {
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

/// Plans the moves among `ways`. Returns `None` if there is none.
pub(super) fn plan_moves<'a>(
    context: &Context,
    host: &Host,
    ways: impl Iterator<Item = &'a Remedy>,
) -> Result<Option<RecoveryPlan>, EngineError> {
    let mut specs: Vec<RelocationSpec> = Vec::new();
    for way in ways {
        let RemedyAction::Move { partition, to, .. } = &way.action else {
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

/// The facts from which the ways of one volume are found.
pub(super) struct WayFinder<'a> {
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

impl WayFinder<'_> {
    pub(super) fn find(
        &self,
        deleted_by_leader: BTreeSet<TopicPartition>,
        warnings: &mut Vec<String>,
    ) -> VolumeRemedies {
        let budget = |dir: &PathBuf| {
            let budget = budget_on(self.context, self.host, self.needs, dir);
            VolumeBudget { ordinary: budget.pressure.as_ref().and_then(Pressure::ordinary_growth), ..budget }
        };
        let context = self.context;
        let spec = self.spec;
        let rooms = self.rooms();
        let mut ways = Vec::new();
        let mut file_in_use = None;
        if let Some(dir) = self.on.first() {
            ways.extend(backups(context, dir));
            let files = files(context, self.host, dir, warnings);
            ways.extend(files.remedies);
            file_in_use = files.in_use;
        }
        let on_disk = LazyCell::new(|| read_follower_logs(self.host.disk(), self.on));
        let log_end = |partition: &TopicPartition| Some(on_disk.get(partition)?.log.log_end);
        let replicas = self.partitions().filter_map(|log| self.replica(log, log_end));
        for mut of_kind in [self.moves(&rooms), replicas.collect()] {
            of_kind.order_by_key(|way| Reverse(way.gain()));
            ways.extend(of_kind);
        }
        let partitions = self.files.logs.iter().map(|log| &log.topic_partition);
        let is_sole = |partition: &&TopicPartition| {
            (spec.replicas)(partition).is_none_or(|known| known.others().next().is_none())
        };
        VolumeRemedies {
            ways,
            file_in_use,
            rooms,
            sole: partitions.filter(is_sole).cloned().collect(),
            deleted_by_leader,
            active: self.files.active.clone(),
            unread_compacted_bytes: 0,
            budget: self.on.first().map_or_default(budget),
        }
    }

    fn partitions(&self) -> impl Iterator<Item = PartitionOnDisk<'_>> {
        self.files.partitions(self.on)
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
        let way = |log: PartitionOnDisk<'_>| {
            let action = RemedyAction::Move {
                partition: log.partition.clone(),
                from: log.log_dir.to_owned(),
                to: room.dir.clone(),
                catch_up: self.followers.get(log.partition).map_or(0, |follower| follower.catch_up),
            };
            Remedy::new(action, log.allocated)
        };
        let fits = |way: &Remedy| (1..=room.bytes).contains(&way.gain());
        let mut ways: Vec<Remedy> = self.partitions().map(way).filter(fits).collect();
        let plan = plan_moves(self.context, self.host, ways.iter());
        let plan = plan.ok().flatten();
        let logs = plan.iter().flat_map(RecoveryPlan::partitions);
        let movable = logs.filter(|log| matches!(log.verdict, Verdict::Move(_)));
        let movable: BTreeSet<_> = movable.filter_map(|log| log.topic_partition.as_ref()).collect();
        ways.retain(|way| way.partition().is_some_and(|(_, partition)| movable.contains(partition)));
        ways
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
        let way = Some(Remedy::new(action, freed)).filter(|way| way.gain() > 0)?;
        // Damage can hide the end of the log.
        let end = log_end(log.partition)?.max(log.high_watermark.unwrap_or_default());
        proof.covers(end).then_some(way)
    }
}
