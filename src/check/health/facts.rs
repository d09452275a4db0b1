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
use crate::observe::cluster::{BrokerVolume, InSyncEstimate, ReplicaRow};
use crate::observe::server_log::{LoggedProblem, StartupPhase};
use crate::observe::{IsrCatchUp, ProgressSource, StartupHistory, StartupReport};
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
pub(crate) struct DirHealthSample {
    pub(crate) path: PathBuf,
    pub(crate) name: String,
    pub(crate) state: LogDirState,
    /// The bytes that the broker can write.
    pub(crate) free: Option<u64>,
    pub(crate) pressure: Option<Pressure>,
}

/// A temporary change of the cluster that is still in effect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct EmergencySetting {
    pub(crate) plan_hash: String,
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
    /// What the check of the files has found for this startup, once it has ended.
    pub(crate) startup_check: Option<&'a StartupCheck>,
    /// How many data losses Kafka reported in this process's startup.
    pub(crate) startup_losses: u64,
    pub(crate) dirs: Vec<DirHealthSample>,
    pub(crate) awaits_volume_forecast: bool,
    pub(crate) cluster: ClusterAnswer<'a>,
    /// Whether only a cluster is known, and no broker on this host.
    pub(crate) is_remote: bool,
    pub(crate) has_hidden_topics: bool,
    pub(crate) login_offer: LoginOffer,
    /// The time until this broker's replicas are in sync, from many samples.
    pub(crate) in_sync_in: Option<InSyncEstimate>,
    /// `replicas` and `volumes` (the log dirs) come from the answer of the cluster.
    pub(crate) replicas: &'a [ReplicaRow],
    pub(crate) volumes: &'a [BrokerVolume],
    pub(crate) diagnoses: &'a [Diagnosis],
    /// What the diagnosis could read. It is `None` until the first one has ended.
    pub(crate) sources: Option<CheckSources>,
    /// What the local metadata log shows. It stands in for the cluster's answer.
    pub(crate) local_catch_up: Option<IsrCatchUp>,
    pub(crate) emergency_settings: Vec<EmergencySetting>,
    /// The damage that a scan has found since the last check.
    pub(crate) damage: Option<&'a DiskDamage>,
}

impl HealthFacts<'_> {
    /// Returns the startup if the phase is `Running`, which covers both a starting and a serving broker.
    pub(super) fn active_startup(&self) -> Option<OngoingStartup<'_>> {
        if self.phase == ProcessPhase::Running { self.startup } else { None }
    }

    pub(crate) fn is_serving(&self) -> bool {
        self.phase == ProcessPhase::Running && self.startup.is_none()
    }

    /// Checks whether the startup has failed, or is under way while the check of the files has no result yet.
    pub(super) fn is_startup_in_doubt(&self) -> bool {
        self.phase == ProcessPhase::Failing
            || self.startup_check.is_none()
                && (self.phase == ProcessPhase::Launching || self.active_startup().is_some())
    }

    /// Returns `Fenced` or `Silent` if the cluster does not use this broker.
    pub(super) fn fenced_or_silent(&self) -> Option<Membership> {
        if self.is_remote {
            return None;
        }
        let membership = self.cluster_health()?.membership;
        matches!(membership, Membership::Fenced | Membership::Silent).then_some(membership)
    }

    pub(super) fn cluster_health(&self) -> Option<&ClusterHealth> {
        if let ClusterAnswer::Current(health) = self.cluster { Some(health) } else { None }
    }
}

/// The input of each health rule: the samples, and the problems that `preflight` has found in the files if it has run.
#[derive(Debug, Clone, Copy)]
pub(super) struct HealthRuleInput<'a> {
    pub(super) facts: &'a HealthFacts<'a>,
    pub(super) problems: Option<&'a [Problem]>,
}

impl HealthRuleInput<'_> {
    /// Checks whether a problem of `dir` `matches`. Returns `None` if the files have not been checked.
    fn has_problem(self, dir: &DirHealthSample, matches: impl Fn(&Problem) -> bool) -> Option<bool> {
        Some(self.problems?.iter().any(|problem| problem.dir.as_ref() == Some(&dir.path) && matches(problem)))
    }

    /// Returns the free bytes of `dir` if it counts as full. The preflight rules decide that, or a fixed minimum until
    /// they have run. A failed write leaves a little space, so a dir that the broker does not serve has a higher
    /// threshold.
    pub(super) fn free_bytes_if_full(self, dir: &DirHealthSample) -> Option<u64> {
        let is_unserved = self.dir_state(dir) == LogDirState::Offline
            || self.facts.fenced_or_silent().is_some()
            || self.facts.is_startup_in_doubt();
        let min_free =
            if is_unserved && let Some(pressure) = &dir.pressure { freed_threshold(pressure.space.total) } else { 0 };
        let is_reported = self.has_problem(dir, Problem::is_lack_of_space);
        dir.free.filter(|free| *free < min_free || is_reported.unwrap_or_else(|| is_exhausted(*free)))
    }

    pub(super) fn dir_state(self, dir: &DirHealthSample) -> LogDirState {
        let is_offline = self.has_problem(dir, |problem| problem.kind == ProblemKind::Offline) == Some(true);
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

/// The summary of one sample of the cluster, as the health rules read it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct ClusterHealth {
    /// This host's broker. Only the partitions that concern it are counted.
    pub(crate) node_id: Option<i32>,
    pub(crate) totals: ClusterTotals,
    pub(crate) membership: Membership,
    pub(crate) brokers_up: u64,
    pub(crate) under_replicated: u64,
    pub(crate) out_of_sync_here: u64,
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
        let local_rows = || facts.rows.iter().filter(|row| Some(row.broker) == facts.node_id);
        let own_entry = facts.brokers.iter().find(|(id, _)| Some(*id) == facts.node_id);
        let partitions = facts.rows.chunk_by(|a, b| a.partition == b.partition);
        let under_replicated =
            partitions.filter(|rows| rows.iter().any(|row| row.concerns_broker(facts.node_id) && !row.is_in_sync()));
        let is_alive = |id: &i32| facts.brokers.iter().any(|(alive, _)| alive == id);
        let replica_brokers = facts.relevant_rows().map(|row| row.broker);
        let silent = facts.brokers.iter().find(|(_, failure)| failure.is_some());
        // Only a KRaft cluster has this feature, and such a cluster reports its quorum if a controller answers.
        let lacks_controller = facts.quorum.is_none() && facts.features.contains_key("metadata.version");
        let lagging = facts.relevant_rows().filter(|row| !row.is_in_sync()).map(|row| row.broker);
        Self {
            silent_peer: silent.map(|(id, _)| *id),
            is_isr_frozen: silent.is_some() && lacks_controller,
            lacks_min_isr: facts.relevant_rows().any(|row| row.min_isr.is_none()),
            lagging_broker: lagging.filter(is_alive).min(),
            dead_peer: replica_brokers.filter(|id| Some(*id) != facts.node_id && !is_alive(id)).min(),
            node_id: facts.node_id,
            totals: facts.totals_of(facts.relevant_rows()),
            membership: match own_entry {
                Some((_, None)) => Membership::Active,
                Some((_, Some(_))) => Membership::Silent,
                None if local_rows().next().is_some() => Membership::Fenced,
                None => Membership::Unknown,
            },
            brokers_up: facts.brokers.iter().filter(|(_, failure)| failure.is_none()).count() as u64,
            under_replicated: under_replicated.count() as u64,
            out_of_sync_here: local_rows().filter(|row| !row.is_in_sync()).count() as u64,
        }
    }

    /// Checks whether a broker came or went, or under-replication began or ended.
    pub(crate) fn differs_notably_from(&self, other: &Self) -> bool {
        self.brokers_up != other.brokers_up || (self.under_replicated == 0) != (other.under_replicated == 0)
    }
}

/// The counts of the cluster on which the verdict on a stopped broker rests. A change makes that verdict stale.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct ClusterCounts {
    brokers: usize,
    in_isr: usize,
    leaderless: usize,
}

impl ClusterCounts {
    /// `partitions` has the leader and the ISR of each partition of broker `id`.
    pub(crate) fn count<'a>(
        id: i32,
        brokers: usize,
        partitions: impl Iterator<Item = (Option<i32>, &'a [i32])>,
    ) -> Self {
        partitions.fold(Self { brokers, ..Self::default() }, |sum, (leader, isr)| Self {
            in_isr: sum.in_isr + usize::from(isr.contains(&id)),
            leaderless: sum.leaderless + usize::from(leader.is_none()),
            ..sum
        })
    }
}

/// Returns for how many seconds a startup has made no progress, if that is too long. Progress is a change in the
/// counters of the recovery threads, last seen at `threads.at`. The `Starting` phase counts from its beginning.
pub(super) fn stalled_seconds(OngoingStartup { report, watched_since, now, .. }: OngoingStartup<'_>) -> Option<u64> {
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

/// Returns the failed replicas, or all replicas if all are idle. One idle replica may just wait for its turn to fetch.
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
