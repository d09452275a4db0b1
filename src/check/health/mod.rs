//! The verdict on a broker whose log dirs are in use, and its causes.
//!
//! `facts` has the inputs, and `rules` turns them into a `Health`. Each `HealthCause` maps to a `Label`, such as
//! DEGRADED. *The check* is the inspection of the broker's files that `preflight` makes.

pub(crate) mod controller;
pub(crate) mod diagnosis;
pub(crate) mod facts;
mod rules;
pub(crate) mod startup;
mod writes;

use self::controller::{NodeKind, QuorumCause};
use self::diagnosis::{Diagnosis, Harm};
use self::facts::Membership;
use super::verdict::Label;
use crate::check::judge::DiskDamage;
use crate::check::verdict::Urgency;
use crate::format::quantity::percent_of;
use crate::observe::cluster::LagCause;
use crate::observe::server_log::StartupPhase;
use crate::observe::{CatchUp, StartupReport};
use crate::plan::preflight::{CheckSource, Problem};
use crate::plan::volumes::{LogDirState, Pressure};
use crate::terms::Timestamp;

pub(crate) use self::facts::{
    ClusterAnswer, DirSample, EmergencySetting, HealthFacts, MAX_LAUNCH_MS, OngoingStartup, ProcessPhase,
};
pub(crate) use self::rules::{HEALTH_SOURCES, judge_process};
pub(crate) use self::writes::{PartitionReplication, Refusals, Writes};

#[derive(Debug, Clone, PartialEq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct Health {
    pub(crate) label: Label,
    pub(crate) urgency: Urgency,
    pub(crate) cause: HealthCause,
    pub(crate) writes: Writes,
    /// Whether this broker is in danger or one of its volumes is filling, even if the verdict names another problem.
    pub(crate) needs_attention: bool,
    /// The worst problem that does not follow from the cause.
    pub(crate) also: Option<HealthCause>,
    /// What must be cured before this broker is restarted.
    pub(crate) before_restart: Option<HealthCause>,
    /// How many data losses Kafka reported in this startup, unless they are the cause.
    pub(crate) startup_losses: u64,
    pub(crate) node_kind: NodeKind,
    /// Why the cluster gave no answer.
    pub(crate) unreachable: Option<String>,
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
        let (done, partitions) = report.logs();
        let bytes = report.progress.filter(|progress| progress.bytes_total > 0);
        Self {
            phase: report.phase,
            is_recovery: report.dirs.iter().any(|dir| dir.unclean == Some(true)),
            partitions,
            percent: bytes.map_or_else(
                || percent_of(done, partitions),
                |progress| percent_of(progress.bytes_done, progress.bytes_total),
            ),
            seconds_left: bytes
                .and_then(|progress| u64::try_from(progress.left?.likely_ms).ok())
                .map(|ms| ms.div_ceil(1000)),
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

/// What a health rule has found. A `stop` is the command that stops the broker's service, and a `dir` is a name.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum HealthCause {
    /// The check forbids this startup.
    ForbiddenStartup {
        hazard: String,
        stop: Option<String>,
        pid: Option<u32>,
        is_in_loop: bool,
    },
    /// A limit will end this startup before its recovery is done.
    KillAhead {
        at: Timestamp,
        by: String,
        progress: StartupProgress,
        stop: Option<String>,
    },
    /// A limit has ended the recovery several times, and will again.
    DoomedLoop {
        history: String,
        stop: Option<String>,
    },
    /// A stop and an offline recovery would end the outage sooner than Kafka's recovery.
    SlowRecovery {
        kafka_seconds: u64,
        offline_seconds: u64,
        stop: Option<String>,
    },
    CannotRegister {
        remedy: &'static str,
    },
    /// Startups have failed, and only this one can show whether the cause remains.
    CrashLoop {
        history: String,
    },
    FailuresOvercome {
        failed: usize,
        progress: StartupProgress,
    },
    /// The startup has made no progress for this long.
    StalledStartup {
        seconds: u64,
        progress: StartupProgress,
    },
    /// The startup cannot go on without a controller.
    AwaitsQuorum(Box<Diagnosis>),
    Starting(StartupProgress),
    Launching,
    Stopping,
    /// The process with this id finishes its recovery before it exits.
    StoppingInRecovery(u32),
    OtherKrescue(u32),
    StartupLosses(u64),
    Diagnosed(Box<Diagnosis>),
    Full {
        dir: String,
        free: u64,
        is_offline: bool,
        pressure: Option<Pressure>,
    },
    FailedDir {
        dir: String,
        state: LogDirState,
    },
    /// A log dir lacks inodes or permissions.
    CannotWrite(Box<Problem>),
    /// The worst volume, and another one if only that is as urgent as the rule asks.
    Filling {
        worst: (String, Pressure),
        urgent: Option<Box<(String, Pressure)>>,
    },
    /// The cluster does not use this broker.
    Absent(Membership),
    /// Another broker is down, or only its log dir `dir` is.
    PeerFault {
        peer: i32,
        dir: Option<String>,
        effect: WorstPartitions,
    },
    /// Partitions reject writes, although every broker is up.
    Unavailable(WorstPartitions),
    /// A follower does not catch up. It is named with its cause if that is known.
    Stuck(Option<(i32, LagCause)>),
    /// The replicas are those of this broker, or else of `peer`. Only measured progress gives `seconds_left`.
    CatchingUp {
        peer: Option<i32>,
        replicas: u64,
        seconds_left: Option<u64>,
    },
    /// Only the local metadata log shows that the broker is not in sync.
    CatchingUpOnDisk(CatchUp),
    EmergencySetting {
        first: EmergencySetting,
        more: usize,
    },
    Damaged(DiskDamage),
    /// What a dedicated controller knows about its quorum.
    Quorum(QuorumCause),
    Awaited,
    Projecting,
    Unreachable,
    /// This listed broker does not answer, so the ISR may be old.
    UnconfirmedIsr(i32),
    HiddenTopics,
    /// All replicas are in sync, but the cluster does not list this node as a broker.
    NotListed,
    /// All replicas are in sync, but a source on this host could not be read.
    NotChecked(Box<Problem>),
    /// `only_here` counts the partitions that a stop takes offline. It is `None` without a broker on this host.
    InSync {
        partitions: u64,
        only_here: Option<u64>,
        out_of_reach: Vec<CheckSource>,
    },
}

impl HealthCause {
    fn verdict(&self) -> (Label, Urgency) {
        let usual = |label: Label| (label, label.urgency());
        match self {
            Self::ForbiddenStartup { is_in_loop: false, .. }
            | Self::KillAhead { .. }
            | Self::CannotRegister { .. }
            | Self::StalledStartup { .. }
            | Self::AwaitsQuorum(_) => (Label::Starting, Urgency::Danger),
            Self::ForbiddenStartup { is_in_loop: true, .. } | Self::DoomedLoop { .. } | Self::CrashLoop { .. } => {
                usual(Label::CrashLoop)
            }
            Self::FailuresOvercome { .. } | Self::SlowRecovery { .. } | Self::Starting(_) | Self::Launching => {
                usual(Label::Starting)
            }
            Self::Stopping | Self::StoppingInRecovery(_) => usual(Label::Stopping),
            Self::OtherKrescue(_) => (Label::DO_NOT_START, Urgency::Busy),
            Self::Full { .. } => usual(Label::DiskFull),
            Self::Filling { .. } => usual(Label::DiskFilling),
            Self::Diagnosed(found) if found.harm <= Harm::Outage => (Label::Degraded, Urgency::Danger),
            Self::StartupLosses(_)
            | Self::FailedDir { .. }
            | Self::Absent(_)
            | Self::PeerFault { effect: WorstPartitions::Leaderless(_) | WorstPartitions::BelowMinIsr(_), .. }
            | Self::Unavailable(_) => (Label::Degraded, Urgency::Danger),
            Self::Diagnosed(_)
            | Self::CannotWrite(_)
            | Self::Stuck(_)
            | Self::PeerFault { .. }
            | Self::EmergencySetting { .. }
            | Self::Damaged(_) => usual(Label::Degraded),
            Self::CatchingUp { .. } | Self::CatchingUpOnDisk(_) => usual(Label::CatchingUp),
            Self::Awaited | Self::Projecting => usual(Label::Checking),
            Self::Unreachable
            | Self::UnconfirmedIsr(_)
            | Self::HiddenTopics
            | Self::NotListed
            | Self::NotChecked(_) => usual(Label::Unknown),
            Self::InSync { .. } => usual(Label::Healthy),
            Self::Quorum(cause) => match cause {
                QuorumCause::Awaited => usual(Label::Checking),
                QuorumCause::Unknown(_) => usual(Label::Unknown),
                QuorumCause::NotFollowing { .. } | QuorumCause::VotersDown { may_fail: None, .. } => {
                    (Label::Degraded, Urgency::Danger)
                }
                QuorumCause::VotersDown { .. } | QuorumCause::VotersUnreachable(_) | QuorumCause::DiskReplaced(_) => {
                    usual(Label::Degraded)
                }
                QuorumCause::CatchingUp { .. } => usual(Label::CatchingUp),
                QuorumCause::InSync { .. } => usual(Label::Healthy),
            },
        }
    }

    pub(crate) fn diagnosis(&self) -> Option<&Diagnosis> {
        match self {
            Self::Diagnosed(found) | Self::AwaitsQuorum(found) => Some(found),
            _ => None,
        }
    }

    /// Checks whether a rule has found this, and not only how much of the cluster is known.
    pub(crate) fn is_problem(&self) -> bool {
        !matches!(self.verdict().0, Label::Checking | Label::Unknown | Label::Healthy)
    }

    /// Checks whether this host's broker is in danger. The state of the other brokers does not count.
    fn is_local_danger(&self) -> bool {
        self.verdict().1 == Urgency::Danger && !matches!(self, Self::PeerFault { .. } | Self::Unavailable(_))
    }
}

#[cfg(test)]
mod tests;
