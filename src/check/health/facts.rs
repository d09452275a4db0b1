//! The samples that the health rests on, and what follows from them together.

use std::path::PathBuf;

use super::cluster::{ClusterHealth, Membership};
use super::controller::NodeKind;
use super::diagnosis::Diagnosis;
use super::startup::StartupCheck;
use crate::check::problems::DiskDamage;
use crate::log::{FindingCode, Severity};
use crate::observe::cluster::{BrokerVolume, InSyncIn, ReplicaRow};
use crate::observe::server_log::BootProblem;
use crate::observe::{BootReport, CatchUp, History};
use crate::plan::preflight::freed_threshold;
use crate::plan::preflight::{CheckSources, Problem, ProblemKind, is_exhausted};
use crate::plan::volumes::{DirState, Pressure};
use crate::terms::Timestamp;
use crate::terms::broker_login::LoginOffer;

/// A JVM that has shown no startup after this many ms is judged like any running broker.
pub(crate) const MAX_LAUNCH_MS: i64 = 120_000;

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
pub(crate) struct Startup<'a> {
    pub(crate) report: &'a BootReport,
    pub(crate) history: &'a History,
    /// The problems that Kafka has logged in it.
    pub(crate) problems: &'a [BootProblem],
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

/// A log dir and the space of its volume.
#[derive(Debug, Clone)]
pub(crate) struct DirSample {
    pub(crate) path: PathBuf,
    /// What the operator sees it as.
    pub(crate) name: String,
    pub(crate) state: DirState,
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
    pub(crate) startup: Option<Startup<'a>>,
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
    pub(super) fn starting(&self) -> Option<Startup<'_>> {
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
        match self.cluster {
            ClusterAnswer::Current(health) => Some(health),
            _ => None,
        }
    }
}

/// The samples, and the problems of the check if one has run.
#[derive(Debug, Clone, Copy)]
pub(super) struct Known<'a> {
    pub(super) facts: &'a HealthFacts<'a>,
    pub(super) problems: Option<&'a [Problem]>,
}

impl Known<'_> {
    fn reports(self, dir: &DirSample, matches: impl Fn(&Problem) -> bool) -> Option<bool> {
        Some(self.problems?.iter().any(|problem| problem.dir.as_ref() == Some(&dir.path) && matches(problem)))
    }

    /// Returns the free bytes of `dir` if they are too few. Until the preflight rules have run, only the least that
    /// any startup needs is known. A failed write leaves a little more, so a dir that is not served is full with that too.
    pub(super) fn full_at(self, dir: &DirSample) -> Option<u64> {
        let lacks_space = |problem: &Problem| {
            problem.finding.code == FindingCode::NoSpace && problem.finding.severity > Severity::Routine
        };
        let is_unserved =
            self.state(dir) == DirState::Offline || self.facts.absence().is_some() || self.facts.is_startup_in_doubt();
        let least =
            if is_unserved && let Some(pressure) = &dir.pressure { freed_threshold(pressure.space.total) } else { 0 };
        dir.free.filter(|free| *free < least || self.reports(dir, lacks_space).unwrap_or_else(|| is_exhausted(*free)))
    }

    pub(super) fn state(self, dir: &DirSample) -> DirState {
        if self.reports(dir, |problem| problem.kind == ProblemKind::Offline) == Some(true) {
            DirState::Offline
        } else {
            dir.state
        }
    }
}
