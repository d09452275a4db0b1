//! The fixed set of verdicts on a host.

use super::verdict::StartVerdict;
use crate::check::urgency::Urgency;
use crate::plan::RecoveryPlan;

/// The verdicts on a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Label {
    Checking,
    /// The verdict of `preflight` on a stopped broker.
    Start(StartVerdict),
    Starting,
    /// A recorded startup has succeeded, and the recording says nothing about the replicas.
    Started,
    Stopping,
    CrashLoop,
    StartupFailed,
    CatchingUp,
    DiskFilling,
    DiskFull,
    Degraded,
    /// The broker is degraded, and partitions refuse the writes of producers.
    WritesFail,
    Healthy,
    /// The facts that any other verdict needs are not available.
    Unknown,
    /// The host has no broker, and only MirrorMaker 2 is shown.
    NoBroker,
}

impl Label {
    pub(crate) const DO_NOT_START: Self = Self::Start(StartVerdict::DoNotStart);
    pub(crate) const START_WITH_CARE: Self = Self::Start(StartVerdict::StartWithCare);

    pub(crate) fn text(self) -> &'static str {
        match self {
            Self::Checking => "CHECKING",
            Self::Start(verdict) => verdict.label(),
            Self::Starting => "STARTING",
            Self::Started => "STARTED",
            Self::Stopping => "STOPPING",
            Self::CrashLoop => "CRASH LOOP",
            Self::StartupFailed => "STARTUP FAILED",
            Self::CatchingUp => "CATCHING UP",
            Self::DiskFilling => "DISK FILLING",
            Self::DiskFull => "DISK FULL",
            Self::Degraded => "DEGRADED",
            Self::WritesFail => "WRITES FAIL",
            Self::Healthy => "HEALTHY",
            Self::Unknown => "UNKNOWN",
            Self::NoBroker => "NO BROKER",
        }
    }

    /// Returns the name in JSON and in the metrics, which is a contract. It has one value for a broker without a problem.
    pub(crate) fn name(self) -> String {
        match self {
            Self::Healthy | Self::Unknown => "running".to_owned(),
            Self::WritesFail => Self::Degraded.name(),
            label => label.text().to_lowercase().replace(' ', "_"),
        }
    }

    /// Returns the verdict that a status line names. A name alone never shows that a broker is healthy.
    pub(crate) fn of_name(name: &str) -> Self {
        let known = [
            Self::Checking,
            Self::DO_NOT_START,
            Self::START_WITH_CARE,
            Self::Start(StartVerdict::SafeToStart),
            Self::Starting,
            Self::Stopping,
            Self::CrashLoop,
            Self::StartupFailed,
            Self::CatchingUp,
            Self::DiskFilling,
            Self::DiskFull,
            Self::Degraded,
        ];
        known.into_iter().find(|label| label.name() == name).unwrap_or(Self::Unknown)
    }

    pub(crate) fn urgency(self) -> Urgency {
        match self {
            Self::Healthy | Self::Started | Self::NoBroker | Self::Start(StartVerdict::SafeToStart) => Urgency::Fine,
            Self::Checking | Self::Starting | Self::Stopping => Urgency::Busy,
            Self::Start(StartVerdict::StartWithCare)
            | Self::CatchingUp
            | Self::DiskFilling
            | Self::Degraded
            | Self::Unknown => Urgency::Work,
            Self::Start(StartVerdict::DoNotStart)
            | Self::CrashLoop
            | Self::StartupFailed
            | Self::DiskFull
            | Self::WritesFail => Urgency::Danger,
        }
    }
}

/// How far the check of a broker that is not known to be running has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CheckProgress {
    Running,
    /// It is running, and has yet to judge what an unfinished job has left.
    AfterUnfinishedJob,
    /// It has ended early, or may not read the batches.
    Incomplete,
    /// It has no log dir to read.
    Impossible,
    Done,
}

impl Label {
    /// Returns the verdict while a check has reached `progress`. `so_far` is that of its newest report.
    pub(crate) fn of_check(so_far: Option<StartVerdict>, progress: CheckProgress) -> Self {
        match (so_far, progress) {
            (Some(StartVerdict::DoNotStart), _) | (_, CheckProgress::AfterUnfinishedJob) => Self::DO_NOT_START,
            (_, CheckProgress::Running) => Self::Checking,
            (_, CheckProgress::Impossible) => Self::Unknown,
            (Some(verdict), CheckProgress::Done) => Self::Start(verdict),
            (None, CheckProgress::Done) | (_, CheckProgress::Incomplete) => Self::START_WITH_CARE,
        }
    }

    /// Returns the verdict while a job applies `plan`. Only a cleanup can run while the broker is running.
    pub(crate) fn during_job(plan: Option<&RecoveryPlan>, is_broker_running: bool) -> Self {
        if !is_broker_running {
            return Self::DO_NOT_START;
        }
        match plan {
            Some(plan) if plan.is_outside_only() => Self::DiskFilling,
            Some(plan) if plan.beside_broker => Self::DiskFull,
            _ => Self::DO_NOT_START,
        }
    }
}
