//! The fixed set of verdicts on a host, and the decision whether a broker may start.
//!
//! A *verdict* is the headline of `preflight`, `status` and the dashboard, such as DO NOT START or HEALTHY. A *source*
//! is something that a check must have read before it may call a start safe. A *job* applies a plan to the log dirs.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::log::{Finding, FindingCode, Severity};
use crate::plan::loss::{LossAccount, LossCause, LossEntry, OtherCopies};
use crate::plan::preflight::{CheckSource, CheckSources, Problem, ProblemKind, StartupEffect};
use crate::plan::{PartitionPlan, RecoveryPlan};
use crate::terms::IoFailure;

/// The sources that must have been read for SAFE TO START. The log dirs, the metadata log and the server log are not
/// listed, because their own rules report an unreadable file as a problem: Kafka may fail on that file too.
pub(crate) const START_SOURCES: &[CheckSource] = &[
    CheckSource::Batches,
    CheckSource::Configuration,
    CheckSource::Service,
    CheckSource::KafkaVersion,
    CheckSource::FreeSpace,
    CheckSource::KernelLog,
    CheckSource::Leaders,
];

/// Whether the broker can be started.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum StartVerdict {
    /// Startup fails, or loses records that have no proved copy.
    DoNotStart,
    /// Kafka starts, but there is a warning, something stays damaged, or something was not checked.
    StartWithCare,
    /// Everything was checked and no problem was found.
    SafeToStart,
}

impl StartVerdict {
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::DoNotStart => "DO NOT START",
            Self::StartWithCare => "START WITH CARE",
            Self::SafeToStart => "SAFE TO START",
        }
    }
}

/// What a problem means for the next startup, worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum StartupImpact {
    /// Startup fails, in whole or in part.
    Fatal,
    DataLoss,
    /// Records are damaged, and startup leaves them in place.
    Damage,
    /// Startup succeeds, but the operator should know.
    Warning,
    /// A check did not run.
    Unchecked,
    Note,
}

impl StartupImpact {
    pub(crate) fn of(problem: &Problem) -> Self {
        let finding = &problem.finding;
        let is_unchecked = is_unreadable(problem)
            || finding.code == FindingCode::NotLookedAt
            || problem.kind == ProblemKind::ConfigUnchecked;
        match finding.severity {
            Severity::Fatal => Self::Fatal,
            Severity::Loss if finding.survives_startup() => Self::Damage,
            Severity::Loss => Self::DataLoss,
            _ if is_unchecked => Self::Unchecked,
            Severity::Warning => Self::Warning,
            Severity::Routine => Self::Note,
        }
    }
}

pub(crate) fn is_unreadable(problem: &Problem) -> bool {
    problem.finding.code == FindingCode::Unreadable
}

/// Checks whether a problem of a running broker is fatal for its next startup. Kafka deletes and renames files while
/// they are read, so only a denied access or a disk failure counts as a read error.
pub(crate) fn fails_next_startup(problem: &Problem) -> bool {
    let is_lasting =
        problem.finding.io_failure().is_some_and(|failure| failure == IoFailure::DENIED || failure.is_disk_failure());
    StartupImpact::of(problem) == StartupImpact::Fatal && (!is_unreadable(problem) || is_lasting)
}

/// Checks whether startup deletes records of `log`, and `loss` proves that Kafka fetches all of them again.
///
/// A follower fetches only after its log end offset. It never fills a gap, and never lowers its log start offset. So
/// every deletion must be at the end of the log, and another replica must be proved to have each range that is lost.
pub(crate) fn is_refetched(log: &PartitionPlan, loss: &LossAccount) -> bool {
    let is_at_end = |finding: &Finding| match (finding.code, finding.offset.zip(log.log_end_offset)) {
        (FindingCode::LogStartBeyondEnd | FindingCode::SwapIncomplete, _) => false,
        (FindingCode::EndBelowHighWatermark, _) => true,
        // Without a position, Kafka truncates nothing: the bad batches stay in the file, and it appends after them.
        (FindingCode::OffsetsGoBack, _) if finding.position.is_none() => false,
        (_, offsets) => finding.removes_bytes() && offsets.is_some_and(|(first, end)| first >= end),
    };
    let is_deletion = |finding: &&Finding| finding.severity == Severity::Loss && !finding.survives_startup();
    let mut deleted = log.findings.iter().filter(is_deletion).peekable();
    let is_of_tail = |entry: &&LossEntry| {
        entry.cause == LossCause::StartupRecovery
            || entry.cause == LossCause::AlreadyLost && entry.first_offset >= log.log_end_offset
    };
    let mut entries = loss.entries.iter().filter(|entry| entry.partition == log.dir_name).filter(is_of_tail).peekable();
    deleted.peek().is_some()
        && deleted.all(is_at_end)
        && entries.peek().is_some()
        && entries.all(|entry| entry.other_copies == OtherCopies::Proved)
}

/// The verdict on a start, and its main cause.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct StartAssessment {
    pub(crate) verdict: StartVerdict,
    pub(crate) cause: StartCause,
    pub(crate) main_problem: Option<Problem>,
    /// The sources that this user can never read. They do not prevent SAFE TO START.
    pub(crate) inaccessible_sources: Vec<CheckSource>,
    /// How many flushed segments were not compared with their transaction indexes.
    pub(crate) unread_txn_segments: u64,
}

/// What decides the verdict on a start, worst first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum StartCause {
    /// Startup fails, or discards partitions.
    Failure,
    /// Startup loses data in these partitions or log dirs. The first loses most.
    Loss { places: Vec<Option<String>>, has_valid_records: bool },
    /// krescue could not read a file.
    Unreadable,
    /// Records are damaged, here and in `more` places.
    Damage { more: usize },
    /// The disk of a log dir has had I/O errors.
    FailingDisk,
    /// A volume would be full again soon after the start.
    VolumeRefills,
    /// The cause of the last failure may remain.
    LastStop,
    /// Nothing is wrong, but Kafka must fetch the partitions of a whole log dir.
    NewDisk,
    /// No single problem decides. There are only these numbers of warnings and skipped checks, which may be 0.
    NoMainProblem { warnings: usize, unchecked: usize },
}

impl StartAssessment {
    /// Gives the verdict on a start. Only this function says SAFE TO START.
    pub(crate) fn assess<'a>(problems: impl Iterator<Item = &'a Problem>, sources: &CheckSources) -> Self {
        let missing = sources.missing_problems(START_SOURCES);
        let inaccessible_sources = sources.out_of_reach();
        let unread_txn_segments = sources.unread_txn_segments;
        let mut by_impact: BTreeMap<StartupImpact, Vec<&Problem>> = BTreeMap::new();
        for problem in problems {
            by_impact.entry(StartupImpact::of(problem)).or_default().push(problem);
        }
        for problem in &missing {
            by_impact.entry(StartupImpact::Unchecked).or_default().push(problem);
        }
        let verdict = match by_impact.keys().next() {
            Some(StartupImpact::Fatal | StartupImpact::DataLoss) => StartVerdict::DoNotStart,
            Some(StartupImpact::Damage | StartupImpact::Warning | StartupImpact::Unchecked) => {
                StartVerdict::StartWithCare
            }
            Some(StartupImpact::Note) | None => StartVerdict::SafeToStart,
        };
        let with_impact = |impact| by_impact.get(&impact).map_or(&[][..], Vec::as_slice);
        let damage = with_impact(StartupImpact::Damage);
        let warnings = with_impact(StartupImpact::Warning);
        let unchecked = with_impact(StartupImpact::Unchecked);
        let warning = |kind| warnings.iter().copied().find(|problem| problem.kind == kind);
        let failure = with_impact(StartupImpact::Fatal).first().copied();
        let unreadable = unchecked.iter().copied().find(|problem| is_unreadable(problem));
        let failing_disk = warnings.iter().copied().find(|problem| problem.finding.code == FindingCode::FailedDisk);
        let new_disk =
            with_impact(StartupImpact::Note).iter().copied().find(|problem| problem.kind == ProblemKind::NewDisk);
        let is_safe = verdict == StartVerdict::SafeToStart;
        // The first of these that exists is the main cause.
        let main = (failure.map(|problem| (StartCause::Failure, problem)))
            .or_else(|| worst_loss(with_impact(StartupImpact::DataLoss)))
            .or_else(|| Some((StartCause::Unreadable, unreadable?)))
            .or_else(|| damage.first().map(|problem| (StartCause::Damage { more: damage.len() - 1 }, *problem)))
            .or_else(|| Some((StartCause::FailingDisk, failing_disk?)))
            .or_else(|| Some((StartCause::VolumeRefills, warning(ProblemKind::CleanerCopy)?)))
            .or_else(|| Some((StartCause::VolumeRefills, warning(ProblemKind::Refills)?)))
            .or_else(|| Some((StartCause::LastStop, warning(ProblemKind::LastStop)?)))
            .or_else(|| if is_safe { Some((StartCause::NewDisk, new_disk?)) } else { None });
        if let Some((cause, problem)) = main {
            return Self {
                verdict,
                cause,
                main_problem: Some(problem.clone()),
                inaccessible_sources,
                unread_txn_segments,
            };
        }
        // A dropped segment is part of a truncation and is not counted. Any warning still makes the count at least 1.
        let counted = warnings.iter().filter(|problem| problem.finding.code != FindingCode::SegmentDropped).count();
        let cause =
            StartCause::NoMainProblem { warnings: counted.max(warnings.len().min(1)), unchecked: unchecked.len() };
        let main_problem = warnings.first().or(unchecked.first()).copied().cloned();
        Self { verdict, cause, main_problem, inaccessible_sources, unread_txn_segments }
    }
}

/// Returns the cause for a start that loses data, with a problem of the partition or log dir that loses most records.
fn worst_loss<'a>(losses: &[&'a Problem]) -> Option<(StartCause, &'a Problem)> {
    let first = *losses.first()?;
    // Kafka would rename whole partitions to `-stray` and create empty ones, which is reported as a failure.
    if first.at_startup == StartupEffect::MarksStray {
        return Some((StartCause::Failure, first));
    }
    let mut lost_by_place: BTreeMap<Option<String>, (u64, &Problem)> = BTreeMap::new();
    for problem in losses {
        let (sum, _) = lost_by_place.entry(partition_or_dir(problem)).or_insert((0, problem));
        *sum = sum.saturating_add(problem.finding.lost_records.unwrap_or(0));
    }
    let (worst, (lost_records, problem)) = lost_by_place.iter().rev().max_by_key(|(_, (lost, _))| *lost)?;
    let places = std::iter::once(worst).chain(lost_by_place.keys().filter(|place| *place != worst));
    Some((StartCause::Loss { places: places.cloned().collect(), has_valid_records: *lost_records > 0 }, problem))
}

pub(crate) fn partition_or_dir(problem: &Problem) -> Option<String> {
    let dir = || Some(problem.dir.as_ref()?.display().to_string());
    problem.partition.clone().or_else(dir)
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

/// How urgent a situation is. It decides the color of a verdict.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Urgency {
    Fine,
    InProgress,
    NeedsAction,
    /// Data or availability is at risk.
    Danger,
}

/// The verdict on a broker in any state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum VerdictLabel {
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

impl VerdictLabel {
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

    /// Returns the name in JSON and in the metrics, which must not change. HEALTHY and UNKNOWN share one.
    pub(crate) fn json_name(self) -> String {
        match self {
            Self::Healthy | Self::Unknown => "running".to_owned(),
            Self::WritesFail => Self::Degraded.json_name(),
            label => label.text().to_lowercase().replace(' ', "_"),
        }
    }

    /// Parses the verdict in another host's JSON status. `running` gives UNKNOWN, because it does not prove HEALTHY.
    pub(crate) fn from_json_name(name: &str) -> Self {
        let labels = [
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
        labels.into_iter().find(|label| label.json_name() == name).unwrap_or(Self::Unknown)
    }

    pub(crate) fn urgency(self) -> Urgency {
        match self {
            Self::Healthy | Self::Started | Self::NoBroker | Self::Start(StartVerdict::SafeToStart) => Urgency::Fine,
            Self::Checking | Self::Starting | Self::Stopping => Urgency::InProgress,
            Self::Start(StartVerdict::StartWithCare)
            | Self::CatchingUp
            | Self::DiskFilling
            | Self::Degraded
            | Self::Unknown => Urgency::NeedsAction,
            Self::Start(StartVerdict::DoNotStart)
            | Self::CrashLoop
            | Self::StartupFailed
            | Self::DiskFull
            | Self::WritesFail => Urgency::Danger,
        }
    }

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
            // An outside-only plan deletes no file of Kafka, so the broker still serves the volume. Any other plan that
            // runs `beside_broker` frees a log dir that the broker has taken offline.
            Some(plan) if plan.is_outside_only() => Self::DiskFilling,
            Some(plan) if plan.beside_broker => Self::DiskFull,
            _ => Self::DO_NOT_START,
        }
    }
}
