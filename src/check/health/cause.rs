//! Why a running broker has its verdict.

use super::cluster::Membership;
use super::controller::QuorumCause;
use super::diagnosis::{Diagnosis, Harm};
use super::facts::EmergencySetting;
use crate::check::label::Label;
use crate::check::problems::DiskDamage;
use crate::check::urgency::Urgency;
use crate::format::quantity::percent_of;
use crate::observe::cluster::Cause;
use crate::observe::server_log::BootPhase;
use crate::observe::{BootReport, CatchUp};
use crate::plan::preflight::{CheckSource, Problem};
use crate::plan::volumes::{DirState, Pressure};
use crate::terms::Timestamp;

/// How far a startup is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct StartupProgress {
    pub(crate) phase: BootPhase,
    pub(crate) is_recovery: bool,
    /// The partitions to load, or 0 if that is unknown.
    pub(crate) partitions: u64,
    pub(crate) percent: Option<u64>,
    pub(crate) seconds_left: Option<u64>,
}

impl StartupProgress {
    pub(super) fn of(report: &BootReport) -> Self {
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
pub(crate) enum PartitionState {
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
        state: DirState,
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
        effect: PartitionState,
    },
    /// Partitions reject writes, although every broker is up.
    Unavailable(PartitionState),
    /// A follower does not catch up. It is named with its cause if that is known.
    Stuck(Option<(i32, Cause)>),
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
    pub(super) fn verdict(&self) -> (Label, Urgency) {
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
            | Self::PeerFault { effect: PartitionState::Leaderless(_) | PartitionState::BelowMinIsr(_), .. }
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
    pub(super) fn is_local_danger(&self) -> bool {
        self.verdict().1 == Urgency::Danger && !matches!(self, Self::PeerFault { .. } | Self::Unavailable(_))
    }
}
