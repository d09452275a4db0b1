//! The inputs of the health verdict on a starting or running broker, which `rules` decides.
//!
//! The functions here total the cluster's answer, and detect a startup or a follower that has stalled. The operator
//! must then be told to act, not to wait.

use std::path::PathBuf;

use super::controller::NodeKind;
use super::diagnosis::Diagnosis;
use super::startup::StartupCheck;
use crate::check::cluster_facts::{ClusterFacts, ClusterTotals};
use crate::check::judge::DiskDamage;
use crate::observe::cluster::{BrokerVolume, InSyncIn, ReplicaRow};
use crate::observe::server_log::{LoggedProblem, StartupPhase};
use crate::observe::{CatchUp, ProgressSource, StartupHistory, StartupReport};
use crate::plan::preflight::{CheckSources, Problem, ProblemKind, freed_threshold, is_exhausted};
use crate::plan::volumes::{LogDirState, Pressure};
use crate::terms::broker_login::LoginOffer;
use crate::terms::{Timestamp, TopicPartition};

/// A JVM that has shown no startup after this many ms is judged like any running broker.
pub(crate) const MAX_LAUNCH_MS: i64 = 120_000;

const STARTUP_STALL_SECONDS: u64 = 120;
/// A follower fetches every 500 ms, and even a throttled one every 11 s.
const FOLLOWER_STALL_SECONDS: u64 = 20;

/// What the process that holds the log dirs shows by itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum ProcessPhase {
    /// The JVM has shown nothing of its startup yet.
    Launching,
    #[default]
    Running,
    Stopping,
    /// The process with this id got a signal to stop during its recovery, and is still recovering.
    StoppingInRecovery(u32),
    /// Kafka is shutting down, because its startup has failed.
    Failing,
    /// A job of the krescue with this process id changes the log dirs.
    OtherKrescue(u32),
}

/// The progress of a startup that is under way, and the failed ones before it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct OngoingStartup<'a> {
    pub(crate) report: &'a StartupReport,
    pub(crate) history: &'a StartupHistory,
    /// The problems that Kafka has logged in it.
    pub(crate) problems: &'a [LoggedProblem],
    pub(crate) watched_since: Timestamp,
    pub(crate) now: Timestamp,
}

/// What the cluster says about the replicas.
#[derive(Debug, Default, Clone, Copy)]
pub(crate) enum ClusterAnswer<'a> {
    #[default]
    Awaited,
    /// The request failed, for this reason.
    Unreachable(&'a str),
    Current(&'a ClusterHealth),
}

#[derive(Debug, Clone)]
pub(crate) struct DirSample {
    pub(crate) path: PathBuf,
    /// What the operator sees it as.
    pub(crate) name: String,
    pub(crate) state: LogDirState,
    /// The bytes that the broker can write.
    pub(crate) free: Option<u64>,
    pub(crate) pressure: Option<Pressure>,
}

/// A temporary change of the cluster that is still in effect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct EmergencySetting {
    /// The hash of the plan that made it.
    pub(crate) plan: String,
    pub(crate) since: Timestamp,
    pub(crate) seen_at: Timestamp,
    pub(crate) description: String,
}

/// What was sampled of a running broker. A fact that was not measured keeps its default, and raises no alarm.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct HealthFacts<'a> {
    pub(crate) node_kind: NodeKind,
    pub(crate) phase: ProcessPhase,
    pub(crate) startup: Option<OngoingStartup<'a>>,
    pub(crate) check: Option<&'a StartupCheck>,
    /// How many data losses Kafka reported in this process's startup.
    pub(crate) startup_losses: u64,
    pub(crate) dirs: Vec<DirSample>,
    /// Whether the first projection of the volumes is under way.
    pub(crate) is_projecting: bool,
    pub(crate) cluster: ClusterAnswer<'a>,
    /// Whether only a cluster is known, and no broker on this host.
    pub(crate) is_remote: bool,
    pub(crate) has_hidden_topics: bool,
    pub(crate) login_offer: LoginOffer,
    /// The time until this broker's replicas are in sync, from many samples.
    pub(crate) in_sync_in: Option<InSyncIn>,
    /// The replicas in the cluster's answer.
    pub(crate) replicas: &'a [ReplicaRow],
    /// The log dirs in that answer.
    pub(crate) volumes: &'a [BrokerVolume],
    pub(crate) diagnoses: &'a [Diagnosis],
    /// What the diagnosis could read. It is `None` until the first one has ended.
    pub(crate) sources: Option<CheckSources>,
    /// What the local metadata log shows. It stands in for the cluster's answer.
    pub(crate) catch_up: Option<CatchUp>,
    pub(crate) emergency_settings: Vec<EmergencySetting>,
    /// The damage that a scan has found since the last check.
    pub(crate) damage: Option<&'a DiskDamage>,
}

impl HealthFacts<'_> {
    /// Returns the startup, unless the process shows that it does something else.
    pub(super) fn starting(&self) -> Option<OngoingStartup<'_>> {
        if self.phase == ProcessPhase::Running { self.startup } else { None }
    }

    pub(crate) fn is_serving(&self) -> bool {
        self.phase == ProcessPhase::Running && self.startup.is_none()
    }

    /// Checks whether a startup has failed, or its check has not ended. That can take longer than the startup.
    pub(super) fn is_startup_in_doubt(&self) -> bool {
        self.phase == ProcessPhase::Failing
            || self.check.is_none() && (self.phase == ProcessPhase::Launching || self.starting().is_some())
    }

    /// Returns why the cluster does not use this broker.
    pub(super) fn absence(&self) -> Option<Membership> {
        if self.is_remote {
            return None;
        }
        let membership = self.answer()?.membership;
        matches!(membership, Membership::Fenced | Membership::Silent).then_some(membership)
    }

    pub(super) fn answer(&self) -> Option<&ClusterHealth> {
        if let ClusterAnswer::Current(health) = self.cluster { Some(health) } else { None }
    }
}

/// The samples, and the problems of the check if one has run.
#[derive(Debug, Clone, Copy)]
pub(super) struct KnownHealth<'a> {
    pub(super) facts: &'a HealthFacts<'a>,
    pub(super) problems: Option<&'a [Problem]>,
}

impl KnownHealth<'_> {
    fn reports(self, dir: &DirSample, matches: impl Fn(&Problem) -> bool) -> Option<bool> {
        Some(self.problems?.iter().any(|problem| problem.dir.as_ref() == Some(&dir.path) && matches(problem)))
    }

    /// Returns the free bytes of `dir` if it counts as full. The preflight rules decide that, or a fixed minimum until
    /// they have run. A failed write leaves a little space, so a dir that the broker does not serve has a higher
    /// threshold.
    pub(super) fn full_at(self, dir: &DirSample) -> Option<u64> {
        let is_unserved = self.state(dir) == LogDirState::Offline
            || self.facts.absence().is_some()
            || self.facts.is_startup_in_doubt();
        let least =
            if is_unserved && let Some(pressure) = &dir.pressure { freed_threshold(pressure.space.total) } else { 0 };
        let is_reported = self.reports(dir, Problem::is_lack_of_space);
        dir.free.filter(|free| *free < least || is_reported.unwrap_or_else(|| is_exhausted(*free)))
    }

    pub(super) fn state(self, dir: &DirSample) -> LogDirState {
        let is_offline = self.reports(dir, |problem| problem.kind == ProblemKind::Offline) == Some(true);
        if is_offline { LogDirState::Offline } else { dir.state }
    }
}

/// How the cluster sees this host's broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Membership {
    /// The broker's id is unknown, or the cluster has no such broker and no replica on it.
    #[default]
    Unknown,
    Active,
    /// The cluster lists the broker, but the broker does not answer.
    Silent,
    /// The broker holds replicas, and the cluster does not list it as alive.
    Fenced,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct ClusterHealth {
    /// This host's broker. Only the partitions that concern it are counted.
    pub(crate) node_id: Option<i32>,
    pub(crate) sums: ClusterTotals,
    pub(crate) membership: Membership,
    pub(crate) brokers_up: u64,
    pub(crate) under_replicated: u64,
    /// The replicas of this host's broker that are not in the ISR.
    pub(crate) behind_here: u64,
    /// The lowest id of another broker that holds replicas and is not alive.
    pub(crate) dead_peer: Option<i32>,
    /// A listed broker that does not answer.
    pub(crate) silent_peer: Option<i32>,
    /// Whether no controller answers either. Only a controller can shrink an ISR.
    pub(crate) is_isr_frozen: bool,
    /// Whether `min.insync.replicas` of some partition is unknown.
    pub(crate) lacks_min_isr: bool,
    /// The lowest id of a live broker with a replica outside the ISR.
    pub(crate) lagging_broker: Option<i32>,
}

impl ClusterHealth {
    pub(crate) fn of(facts: &ClusterFacts) -> Self {
        let here = || facts.rows.iter().filter(|row| Some(row.broker) == facts.node_id);
        let listed = facts.brokers.iter().find(|(id, _)| Some(*id) == facts.node_id);
        let partitions = facts.rows.chunk_by(|a, b| a.partition == b.partition);
        let incomplete =
            partitions.filter(|rows| rows.iter().any(|row| row.concerns(facts.node_id) && !row.is_in_sync()));
        let is_alive = |id: &i32| facts.brokers.iter().any(|(alive, _)| alive == id);
        let holders = facts.judged_rows().map(|row| row.broker);
        let silent = facts.brokers.iter().find(|(_, failure)| failure.is_some());
        let lacks_controller = facts.quorum.is_none() && facts.features.contains_key("metadata.version");
        let lagging = facts.judged_rows().filter(|row| !row.is_in_sync()).map(|row| row.broker);
        Self {
            silent_peer: silent.map(|(id, _)| *id),
            is_isr_frozen: silent.is_some() && lacks_controller,
            lacks_min_isr: facts.judged_rows().any(|row| row.min_isr.is_none()),
            lagging_broker: lagging.filter(is_alive).min(),
            dead_peer: holders.filter(|id| Some(*id) != facts.node_id && !is_alive(id)).min(),
            node_id: facts.node_id,
            sums: facts.sums_of(facts.judged_rows()),
            membership: match listed {
                Some((_, None)) => Membership::Active,
                Some((_, Some(_))) => Membership::Silent,
                None if here().next().is_some() => Membership::Fenced,
                None => Membership::Unknown,
            },
            brokers_up: facts.brokers.iter().filter(|(_, failure)| failure.is_none()).count() as u64,
            under_replicated: incomplete.count() as u64,
            behind_here: here().filter(|row| !row.is_in_sync()).count() as u64,
        }
    }

    /// Checks whether a broker came or went, or under-replication began or ended.
    pub(crate) fn differs_from(&self, other: &Self) -> bool {
        self.brokers_up != other.brokers_up || (self.under_replicated == 0) != (other.under_replicated == 0)
    }
}

/// What the verdict on a stopped broker takes from the cluster. The verdict is old once that has changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct ClusterBasis {
    brokers: usize,
    in_isr: usize,
    leaderless: usize,
}

impl ClusterBasis {
    /// `partitions` has the leader and the ISR of each partition of broker `id`.
    pub(crate) fn of<'a>(id: i32, brokers: usize, partitions: impl Iterator<Item = (Option<i32>, &'a [i32])>) -> Self {
        partitions.fold(Self { brokers, ..Self::default() }, |sum, (leader, isr)| Self {
            in_isr: sum.in_isr + usize::from(isr.contains(&id)),
            leaderless: sum.leaderless + usize::from(leader.is_none()),
            ..sum
        })
    }
}

/// Returns for how many seconds a startup has made no progress, if that is too long.
pub(super) fn startup_stall(OngoingStartup { report, watched_since, now, .. }: OngoingStartup<'_>) -> Option<u64> {
    let threads = report.sources.iter().find(|status| status.source == ProgressSource::Threads)?;
    let since = match report.phase {
        StartupPhase::Starting => report.began?,
        // Without the counters of the recovery threads, a large segment shows no progress.
        _ if threads.trouble.is_some() => return None,
        StartupPhase::Loading => threads.at?,
        _ => threads.at.unwrap_or(watched_since),
    };
    Some(now.seconds_since(since)).filter(|seconds| *seconds >= STARTUP_STALL_SECONDS)
}

/// A replica on this host that is outside the ISR, although its leader is up.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OutOfSyncReplica {
    pub(crate) partition: TopicPartition,
    /// The time since its last write, or since it could first fetch if that was later.
    pub(crate) idle_seconds: u64,
    /// The error for which Kafka marked it as failed, unless it was written to afterward.
    pub(crate) failure: Option<String>,
}

/// Returns the replicas that will not catch up. Replicas take turns, so an idle one counts only if all are idle.
pub(crate) fn stalled_replicas(mut lagging: Vec<OutOfSyncReplica>) -> Vec<OutOfSyncReplica> {
    if lagging.iter().any(|replica| replica.failure.is_some() || replica.idle_seconds < FOLLOWER_STALL_SECONDS) {
        lagging.retain(|replica| replica.failure.is_some());
    }
    lagging
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stalled(replicas: &[(u64, bool)]) -> Vec<i32> {
        let lagging = (0..).zip(replicas).map(|(number, (idle_seconds, has_failed))| OutOfSyncReplica {
            partition: TopicPartition::new("orders", number),
            idle_seconds: *idle_seconds,
            failure: has_failed.then(String::new),
        });
        stalled_replicas(lagging.collect()).iter().map(|replica| replica.partition.partition).collect()
    }

    #[test]
    fn an_idle_replica_is_stalled_unless_it_waits_for_its_turn() {
        assert_eq!(stalled(&[(60, false), (25, false)]), [0, 1]);
        assert!(stalled(&[(60, false), (1, false)]).is_empty());
        assert_eq!(stalled(&[(1, false), (2, true)]), [1]);
    }
}
