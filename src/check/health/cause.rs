//! Why a running broker has its verdict.

use super::cluster::Membership;
use super::diagnosis::{Diagnosis, Harm};
use super::facts::EmergencySetting;
use crate::check::label::Label;
use crate::check::problems::DiskDamage;
use crate::observe::cluster::Cause;
use crate::observe::server_log::BootPhase;
use crate::observe::{BootReport, CatchUp};
use crate::plan::volumes::{DirState, Pressure};
use crate::present::text::percent;
use crate::present::urgency::Urgency;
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
        let bytes = report.progress.filter(|it| it.bytes_total > 0);
        Self {
            phase: report.phase,
            is_recovery: report.dirs.iter().any(|dir| dir.unclean == Some(true)),
            partitions,
            percent: bytes.map_or_else(|| percent(done, partitions), |it| percent(it.bytes_done, it.bytes_total)),
            seconds_left: bytes.and_then(|it| u64::try_from(it.left?.likely_ms).ok()).map(|ms| ms.div_ceil(1000)),
        }
    }
}

/// What a health rule has found. A `stop` is the command that stops the broker's service, and a `dir` is a name.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum HealthCause {
    /// The check forbids this startup.
    ForbiddenStartup {
        hazard: String,
        stop: Option<String>,
        pid: Option<u32>,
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
    Starting(StartupProgress),
    Launching,
    Stopping,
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
    /// The worst volume, and another one if only that is as urgent as the rule asks.
    Filling {
        worst: (String, Pressure),
        urgent: Option<Box<(String, Pressure)>>,
    },
    /// The cluster does not use this broker.
    Absent(Membership),
    Leaderless(u64),
    BelowMinIsr(u64),
    /// A follower does not catch up. It is named with its cause if that is known.
    Stuck(Option<(i32, Cause)>),
    CatchingUp {
        replicas: u64,
        seconds_left: Option<u64>,
        dead_peer: Option<i32>,
    },
    /// Only the local metadata log shows that the broker is not in sync.
    CatchingUpOnDisk(CatchUp),
    UnderReplicated {
        partitions: u64,
        dead_peer: Option<i32>,
    },
    EmergencySetting {
        first: EmergencySetting,
        more: usize,
    },
    Damaged(DiskDamage),
    NotAsked,
    /// A single answer shows replicas of live brokers out of sync.
    OutOfSync,
    Awaited,
    Unreachable,
    HiddenTopics,
    /// All replicas are in sync, but the cluster does not list this node as a broker.
    NotListed,
    /// `only_here` counts the partitions that a stop takes offline. It is `None` without a broker on this host.
    InSync {
        partitions: u64,
        only_here: Option<u64>,
    },
}

impl HealthCause {
    pub(super) fn verdict(&self) -> (Label, Urgency) {
        let usual = |label: Label| (label, label.urgency());
        match self {
            Self::ForbiddenStartup { .. } | Self::KillAhead { .. } | Self::CannotRegister { .. } => {
                (Label::Starting, Urgency::Danger)
            }
            Self::DoomedLoop { .. } | Self::CrashLoop { .. } => usual(Label::CrashLoop),
            Self::FailuresOvercome { .. } | Self::Starting(_) | Self::Launching => usual(Label::Starting),
            Self::Stopping => usual(Label::Stopping),
            Self::OtherKrescue(_) => (Label::DO_NOT_START, Urgency::Busy),
            Self::Full { .. } => usual(Label::DiskFull),
            Self::Filling { .. } => usual(Label::DiskFilling),
            Self::Diagnosed(found) if found.harm <= Harm::Outage => (Label::Degraded, Urgency::Danger),
            Self::StartupLosses(_)
            | Self::FailedDir { .. }
            | Self::Absent(_)
            | Self::Leaderless(_)
            | Self::BelowMinIsr(_) => (Label::Degraded, Urgency::Danger),
            Self::Diagnosed(_)
            | Self::Stuck(_)
            | Self::UnderReplicated { .. }
            | Self::EmergencySetting { .. }
            | Self::Damaged(_) => usual(Label::Degraded),
            Self::CatchingUp { .. } | Self::CatchingUpOnDisk(_) => usual(Label::CatchingUp),
            Self::NotAsked | Self::OutOfSync => usual(Label::Running),
            Self::Awaited => usual(Label::Checking),
            Self::Unreachable | Self::HiddenTopics | Self::NotListed => usual(Label::Unknown),
            Self::InSync { .. } => usual(Label::Healthy),
        }
    }

    /// Checks whether a rule has found this, and not only how much of the cluster is known.
    pub(crate) fn is_problem(&self) -> bool {
        !matches!(
            self,
            Self::NotAsked
                | Self::OutOfSync
                | Self::Awaited
                | Self::Unreachable
                | Self::HiddenTopics
                | Self::NotListed
                | Self::InSync { .. }
        )
    }
}
