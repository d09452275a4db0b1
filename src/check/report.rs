//! The result of checking a broker. The commands, the metrics and the dashboard show it, and judge nothing themselves.

use std::path::{Path, PathBuf};

use crate::check::facts::LastStop;
use crate::check::health::controller::ControllerSample;
use crate::check::health::diagnosis::Diagnosis;
use crate::check::health::{Health, WorstPartitions, WriteStatus};
use crate::check::verdict::{StartAssessment, StartVerdict, StartupImpact, VerdictLabel};
use crate::log::{FindingCode, Severity};
use crate::observe::container_engine::PendingStart;
use crate::plan::cleanup::CleanerNeed;
use crate::plan::loss::{LossAccount, has_lost_tail};
use crate::plan::preflight::{Problem, ProblemKind};
use crate::plan::saved_scan::SavedScanUse;
use crate::plan::volumes::Pressure;

/// How far a check has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(crate) enum ReportStage {
    /// The preflight rules have run. No partition has been scanned.
    #[default]
    RulesOnly,
    /// The verdict is final. The next step is being chosen.
    Scanned,
    Complete,
}

/// What the broker was doing when it was checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum BrokerState {
    Stopped,
    Starting,
    Running,
    #[default]
    Unknown,
}

/// What a start risks while the scan is still running.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StartRisk {
    /// Each partition follows a leader that has all its records, so Kafka refetches whatever it truncates.
    Nothing,
    /// This many partitions lack that proof.
    Unproved(u64),
}

/// What a check has found so far. Unless the broker is stopped, the verdict is about its next startup.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct HostReport {
    pub(crate) stage: ReportStage,
    pub(crate) broker: BrokerState,
    pub(crate) problems: Vec<Problem>,
    pub(crate) skipped_checks: Vec<Problem>,
    /// The verdict on a start, and its main cause.
    pub(crate) assessment: StartAssessment,
    /// The verdict while the log dirs are in use.
    pub(crate) health: Option<Health>,
    /// What is wrong with a broker that serves clients, worst first.
    pub(crate) diagnoses: Vec<Diagnosis>,
    /// The partitions of a stopped broker that refuse writes. The health names those of a running one.
    pub(crate) refusing_partitions: Option<WorstPartitions>,
    /// The state of each volume, worst first. It is empty before the scan has ended, and during a startup.
    pub(crate) pressure: Vec<Pressure>,
    /// What each volume must gain, so that the log cleaner has room for its copies right after the start.
    pub(crate) cleaner_needs: Vec<CleanerNeed>,
    /// What is lost if the broker starts now.
    pub(crate) loss: LossAccount,
    /// Set only during a long scan.
    pub(crate) start_risk: Option<StartRisk>,
    pub(crate) last_stop: Option<LastStop>,
    /// The log dirs whose clean shutdown marker is krescue's.
    pub(crate) recovered_dirs: Vec<PathBuf>,
    pub(crate) saved_scan: SavedScanUse,
}

impl HostReport {
    /// Returns the sample of a dedicated controller that is running.
    pub(crate) fn controller(&self) -> Option<&ControllerSample> {
        self.health.as_ref()?.node_kind.controller_sample()
    }

    pub(crate) fn problems_and_skipped(&self) -> impl Iterator<Item = &Problem> {
        self.problems.iter().chain(&self.skipped_checks)
    }

    /// Returns the verdict, or `None` while the scan can still change it.
    pub(crate) fn verdict(&self) -> Option<StartVerdict> {
        // A log that ends below its high watermark may not forbid the start. Only the scan compares it with its leader.
        let forbids = |problem: &Problem| {
            StartupImpact::of(problem) <= StartupImpact::DataLoss && !has_lost_tail(&problem.finding)
        };
        (self.stage > ReportStage::RulesOnly || self.problems.iter().any(forbids)).then_some(self.assessment.verdict)
    }

    /// Returns the verdict on the broker in its present state.
    pub(crate) fn label(&self) -> VerdictLabel {
        self.health.as_ref().map_or(VerdictLabel::Start(self.assessment.verdict), |health| health.label)
    }

    /// Returns what is known about the writes of producers. A stopped broker shows only that they are refused.
    pub(crate) fn writes(&self) -> Option<WriteStatus> {
        self.health.as_ref().map(|health| health.writes).or(self.refusing_partitions.map(WriteStatus::Refused))
    }

    /// Returns the start that the engine of a stopped broker's container has begun.
    pub(crate) fn pending_start(&self) -> Option<&PendingStart> {
        self.last_stop.as_ref()?.series.pending_start.as_ref()
    }

    pub(crate) fn health_if_problem(&self) -> Option<&Health> {
        self.health.as_ref().filter(|health| health.cause.is_problem())
    }

    /// Returns a nearly full volume of a stopped broker. The health names that of a running one.
    pub(crate) fn nearly_full_volume(&self) -> Option<&Pressure> {
        self.pressure.iter().find(|volume| self.health.is_none() && volume.is_nearly_full())
    }

    /// Checks whether the running broker has taken the log dir `dir` offline.
    pub(crate) fn is_offline(&self, dir: &Path) -> bool {
        self.problems.iter().any(|problem| problem.kind == ProblemKind::Offline && problem.dir.as_deref() == Some(dir))
    }

    pub(crate) fn full_dir(&self) -> Option<&Path> {
        self.problems.iter().find(|problem| problem.is_lack_of_space())?.dir.as_deref()
    }

    /// Checks whether `problem` only says that the broker is running, which matters only to someone who would start it.
    pub(crate) fn is_own_lock(&self, problem: &Problem) -> bool {
        matches!(self.broker, BrokerState::Starting | BrokerState::Running)
            && (problem.finding.code, problem.finding.severity) == (FindingCode::LockHeld, Severity::Warning)
    }
}
