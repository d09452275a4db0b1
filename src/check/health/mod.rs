//! The verdict on a broker whose log dirs are in use, and its causes.
//!
//! `facts` has the inputs, and `rules` turns them into a `Health`. Each `HealthCause` maps to a `VerdictLabel`,
//! such as DEGRADED. *The check* is the inspection of the broker's files that `preflight` makes.

pub(crate) mod controller;
pub(crate) mod diagnosis;
pub(crate) mod facts;
mod rules;
pub(crate) mod startup;
mod writes;

use self::controller::{NodeKind, QuorumCause};
use self::diagnosis::{Diagnosis, Harm};
use self::facts::Membership;
use super::verdict::VerdictLabel;
use crate::check::judge::DiskDamage;
use crate::check::verdict::Urgency;
use crate::format::quantity::percent_of;
use crate::observe::cluster::LagCause;
use crate::observe::server_log::StartupPhase;
use crate::observe::{IsrCatchUp, StartupReport};
use crate::plan::preflight::{CheckSource, Problem};
use crate::plan::volumes::{LogDirState, Pressure};
use crate::terms::Timestamp;

pub(crate) use self::facts::{
    ClusterAnswer, DirHealthSample, EmergencySetting, HealthFacts, MAX_LAUNCH_MS, OngoingStartup, ProcessPhase,
};
pub(crate) use self::rules::{HEALTH_SOURCES, judge_health};
pub(crate) use self::writes::{PartitionReplication, WriteRefusals, WriteStatus};

/// The verdict on a starting or running broker, with what its headline and its next step need.
#[derive(Debug, Clone, PartialEq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct Health {
    pub(crate) label: VerdictLabel,
    pub(crate) urgency: Urgency,
    pub(crate) cause: HealthCause,
    pub(crate) writes: WriteStatus,
    /// Whether this broker is in danger or one of its volumes is filling, even if the verdict names another problem.
    pub(crate) needs_attention: bool,
    /// The worst problem that does not follow from `cause`.
    pub(crate) second_cause: Option<HealthCause>,
    /// A lost quorum or a dead peer, which must be back before this broker is restarted.
    pub(crate) restart_blocker: Option<HealthCause>,
    /// How many data losses Kafka reported in this startup, unless they are the cause.
    pub(crate) startup_losses: u64,
    pub(crate) node_kind: NodeKind,
    /// The error of a cluster that gave no answer.
    pub(crate) unreachable_reason: Option<String>,
    /// Whether the state is unknown for lack of a login that the broker has.
    pub(crate) lacks_login: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct StartupProgress {
    pub(crate) phase: StartupPhase,
    pub(crate) is_recovery: bool,
    /// The partitions to load, or 0 if that is unknown.
    pub(crate) partitions: u64,
    pub(crate) percent: Option<u64>,
    pub(crate) seconds_left: Option<u64>,
}

impl StartupProgress {
    fn of(report: &StartupReport) -> Self {
        let (loaded, partitions) = report.partitions_done_and_total();
        let by_bytes = report.progress.filter(|progress| progress.bytes_total > 0);
        let ms_left = by_bytes.and_then(|progress| u64::try_from(progress.left?.likely_ms).ok());
        Self {
            phase: report.phase,
            is_recovery: report.dirs.iter().any(|dir| dir.unclean == Some(true)),
            partitions,
            percent: match by_bytes {
                Some(progress) => percent_of(progress.bytes_done, progress.bytes_total),
                None => percent_of(loaded, partitions),
            },
            seconds_left: ms_left.map(|ms| ms.div_ceil(1000)),
        }
    }
}

/// The worst state of any partition, and how many partitions are in it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WorstPartitions {
    Leaderless(u64),
    BelowMinIsr(u64),
    UnderReplicated(u64),
}

/// What a health rule has found. `stop` is the command that stops the broker, and `dir` names a log dir.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum HealthCause {
    /// The check predicts that this startup will fail or lose data, for the reason in `hazard`.
    ForbiddenStartup { hazard: String, stop: Option<String>, pid: Option<u32>, is_in_loop: bool },
    /// A timeout or a probe will kill this startup before its recovery is done.
    KillAhead { at: Timestamp, killed_by: String, progress: StartupProgress, stop: Option<String> },
    /// A timeout or a probe has killed the recovery several times, and will again.
    RecoveryKillLoop { history: String, stop: Option<String> },
    /// A stop and an offline recovery would end the outage sooner than Kafka's recovery.
    SlowRecovery { kafka_seconds: u64, offline_seconds: u64, stop: Option<String> },
    /// The broker fails to register with the controller, by an error that has this known `remedy`.
    CannotRegister { remedy: &'static str },
    /// Startups have failed, and only this one can show whether the cause remains.
    CrashLoop { history: String },
    /// Earlier startups have `failed`, but this one shows that their cause is gone.
    FailuresOvercome { failed: usize, progress: StartupProgress },
    /// The startup has made no progress for this long.
    StalledStartup { seconds: u64, progress: StartupProgress },
    /// The startup cannot go on without a controller.
    AwaitsQuorum(Box<Diagnosis>),
    /// The startup is under way, and nothing is wrong with it.
    Starting(StartupProgress),
    /// The JVM has shown nothing of its startup yet.
    Launching,
    /// The broker is shutting down.
    Stopping,
    /// The process with this id finishes its recovery before it exits.
    StoppingInRecovery(u32),
    /// The krescue with this process id has locked the log dirs.
    OtherKrescue(u32),
    /// Kafka reported this many data losses during its startup.
    StartupLosses(u64),
    /// A diagnosis has found the cause, and has advice for it.
    Diagnosed(Box<Diagnosis>),
    /// The volume of `dir` has only `free` bytes left.
    VolumeFull { dir: String, free: u64, is_offline: bool, pressure: Option<Pressure> },
    /// A log dir is read-only, failing, offline or gone.
    FailedDir { dir: String, state: LogDirState },
    /// A log dir lacks inodes or permissions.
    CannotWrite(Box<Problem>),
    /// Volumes are filling. `urgent` is the one that has triggered the rule, unless that is the `worst`.
    VolumeFilling { worst: (String, Pressure), urgent: Option<Box<(String, Pressure)>> },
    /// The cluster has fenced this broker, or the broker does not answer.
    FencedOrSilent(Membership),
    /// Another broker is down, or only its log dir `dir` is.
    PeerFault { peer: i32, dir: Option<String>, effect: WorstPartitions },
    /// Partitions reject writes, although every broker is up.
    PartitionsUnavailable(WorstPartitions),
    /// A follower does not catch up. It is named with its cause if that is known.
    StuckFollower(Option<(i32, LagCause)>),
    /// The replicas are those of this broker, or else of `peer`. Only measured progress gives `seconds_left`.
    CatchingUp { peer: Option<i32>, replicas: u64, seconds_left: Option<u64> },
    /// Only the local metadata log shows that the broker is not in sync.
    CatchingUpByLocalMetadata(IsrCatchUp),
    /// A temporary change of the cluster is still in effect, and so are `more` others.
    EmergencySetting { first: EmergencySetting, more: usize },
    /// Records on this broker's disk are damaged or missing.
    Damaged(DiskDamage),
    /// What a dedicated controller knows about its quorum.
    Quorum(QuorumCause),
    /// The cluster's answer or the first diagnosis has not arrived yet.
    AwaitsFirstSample,
    /// The first forecast of the volumes has not ended yet.
    AwaitsVolumeForecast,
    /// The cluster gave no answer.
    ClusterUnreachable,
    /// This listed broker does not answer, so the ISR may be old.
    UnconfirmedIsr(i32),
    /// The cluster has topics that this login may not see.
    HiddenTopics,
    /// All replicas are in sync, but the cluster does not list this node as a broker.
    NotListed,
    /// All replicas are in sync, but a source on this host could not be read.
    NotChecked(Box<Problem>),
    /// `only_in_sync_here` counts the partitions that a stop takes offline. It is `None` without a local broker.
    InSync { partitions: u64, only_in_sync_here: Option<u64>, inaccessible_sources: Vec<CheckSource> },
}

impl HealthCause {
    fn label_and_urgency(&self) -> (VerdictLabel, Urgency) {
        let usual = |label: VerdictLabel| (label, label.urgency());
        match self {
            Self::ForbiddenStartup { is_in_loop: false, .. }
            | Self::KillAhead { .. }
            | Self::CannotRegister { .. }
            | Self::StalledStartup { .. }
            | Self::AwaitsQuorum(_) => (VerdictLabel::Starting, Urgency::Danger),
            Self::ForbiddenStartup { is_in_loop: true, .. }
            | Self::RecoveryKillLoop { .. }
            | Self::CrashLoop { .. } => usual(VerdictLabel::CrashLoop),
            Self::FailuresOvercome { .. } | Self::SlowRecovery { .. } | Self::Starting(_) | Self::Launching => {
                usual(VerdictLabel::Starting)
            }
            Self::Stopping | Self::StoppingInRecovery(_) => usual(VerdictLabel::Stopping),
            Self::OtherKrescue(_) => (VerdictLabel::DO_NOT_START, Urgency::InProgress),
            Self::VolumeFull { .. } => usual(VerdictLabel::DiskFull),
            Self::VolumeFilling { .. } => usual(VerdictLabel::DiskFilling),
            Self::Diagnosed(found) if found.harm <= Harm::Outage => (VerdictLabel::Degraded, Urgency::Danger),
            Self::StartupLosses(_)
            | Self::FailedDir { .. }
            | Self::FencedOrSilent(_)
            | Self::PeerFault { effect: WorstPartitions::Leaderless(_) | WorstPartitions::BelowMinIsr(_), .. }
            | Self::PartitionsUnavailable(_) => (VerdictLabel::Degraded, Urgency::Danger),
            Self::Diagnosed(_)
            | Self::CannotWrite(_)
            | Self::StuckFollower(_)
            | Self::PeerFault { .. }
            | Self::EmergencySetting { .. }
            | Self::Damaged(_) => usual(VerdictLabel::Degraded),
            Self::CatchingUp { .. } | Self::CatchingUpByLocalMetadata(_) => usual(VerdictLabel::CatchingUp),
            Self::AwaitsFirstSample | Self::AwaitsVolumeForecast => usual(VerdictLabel::Checking),
            Self::ClusterUnreachable
            | Self::UnconfirmedIsr(_)
            | Self::HiddenTopics
            | Self::NotListed
            | Self::NotChecked(_) => usual(VerdictLabel::Unknown),
            Self::InSync { .. } => usual(VerdictLabel::Healthy),
            Self::Quorum(cause) => match cause {
                QuorumCause::AwaitsFirstSample => usual(VerdictLabel::Checking),
                QuorumCause::Unknown(_) => usual(VerdictLabel::Unknown),
                QuorumCause::NotFollowing { .. } | QuorumCause::VotersDown { may_fail: None, .. } => {
                    (VerdictLabel::Degraded, Urgency::Danger)
                }
                QuorumCause::VotersDown { .. } | QuorumCause::VotersUnreachable(_) | QuorumCause::DiskReplaced(_) => {
                    usual(VerdictLabel::Degraded)
                }
                QuorumCause::CatchingUp { .. } => usual(VerdictLabel::CatchingUp),
                QuorumCause::InSync { .. } => usual(VerdictLabel::Healthy),
            },
        }
    }

    pub(crate) fn diagnosis(&self) -> Option<&Diagnosis> {
        match self {
            Self::Diagnosed(found) | Self::AwaitsQuorum(found) => Some(found),
            _ => None,
        }
    }

    /// Checks whether something is wrong, as opposed to healthy, unknown or still being checked.
    pub(crate) fn is_problem(&self) -> bool {
        !matches!(self.label_and_urgency().0, VerdictLabel::Checking | VerdictLabel::Unknown | VerdictLabel::Healthy)
    }

    /// Checks whether this host's broker is in danger. The state of the other brokers does not count.
    fn is_local_danger(&self) -> bool {
        self.label_and_urgency().1 == Urgency::Danger
            && !matches!(self, Self::PeerFault { .. } | Self::PartitionsUnavailable(_))
    }
}

#[cfg(test)]
mod tests;
