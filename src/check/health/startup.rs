//! Helps the health rules to judge a starting broker: whether it should be stopped, and whether earlier failures count.
//!
//! *The check* is the inspection of the files that `preflight` makes. A *hazard* is a failure or a data loss that it
//! predicts for this startup. The `logs` of a startup attempt are the number of partitions it loaded, and the total.

use super::OngoingStartup;
use super::diagnosis::Diagnosis;
use crate::check::crash_loop::{had_partitions_left, lacks_memory, max_age_at_kill};
use crate::observe::server_log::{
    ErrorCauseKind, ErrorSignature, LoggedProblem, StartupEnd, StartupEvent, StartupPhase,
};
use crate::observe::{StartupAttempt, StartupReport};

/// A reason why the check forbids a startup that is under way.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct StartupHazard {
    /// The harm and its cause, in full sentences.
    pub(crate) reason: String,
    pub(crate) stage: HazardStage,
}

/// The part of a startup that meets a hazard.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum HazardStage {
    /// Only a log recovery meets it. The files do not show whether one runs, because Kafka deletes the clean shutdown
    /// marker before it loads any partition.
    Recovery,
    Loading,
    /// The broker fails even after it has loaded its partitions.
    WholeStartup,
}

/// What the check has found on a starting broker.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct StartupCheck {
    /// The worst is first.
    pub(crate) hazards: Vec<StartupHazard>,
    /// Whether every log dir still has its clean shutdown marker.
    pub(crate) has_clean_shutdown: bool,
    pub(crate) stop_command: Option<String>,
    pub(crate) pid: Option<u32>,
    pub(crate) lost_quorum: Option<Diagnosis>,
    /// About how many bytes an offline recovery would read, if it could skip any.
    pub(crate) offline_read_bytes: Option<u64>,
}

impl StartupCheck {
    /// Returns the worst harm that a stop can still prevent.
    pub(crate) fn preventable_hazard(&self, report: &StartupReport) -> Option<&StartupHazard> {
        self.hazards.iter().find(|hazard| match hazard.stage {
            HazardStage::Recovery => may_run_recovery(report, Some(self)),
            HazardStage::Loading => report.phase <= StartupPhase::Loading,
            HazardStage::WholeStartup => true,
        })
    }
}

/// Counts the losses of a startup. An offline log dir or a dead cleaner is none, and has its own rule.
pub(crate) fn count_losses(problems: &[LoggedProblem]) -> u64 {
    let has_own_rule =
        |event: &StartupEvent| matches!(event, StartupEvent::DirOffline { .. } | StartupEvent::CleanerDead);
    problems.iter().filter(|problem| problem.is_loss() && !has_own_rule(&problem.event)).count() as u64
}

/// Checks whether a log recovery may be ahead or under way.
pub(super) fn may_run_recovery(report: &StartupReport, check: Option<&StartupCheck>) -> bool {
    report.phase <= StartupPhase::Loading && !needs_no_recovery(report, check)
}

/// Checks whether a startup is known to need no recovery. Kafka's log shows that once it has deleted the markers.
fn needs_no_recovery(report: &StartupReport, check: Option<&StartupCheck>) -> bool {
    let mut logged = report.dirs.iter().filter_map(|dir| dir.unclean).peekable();
    if logged.peek().is_none() {
        return check.is_some_and(|check| check.has_clean_shutdown);
    }
    logged.all(|is_unclean| !is_unclean)
}

/// Checks for evidence that `startup` will not fail as `earlier` did. What counts depends on the cause of that failure.
/// A hazard would have decided the verdict already, so a `check` that is given has found none.
pub(super) fn is_failure_overcome(
    earlier: &StartupAttempt,
    startup: OngoingStartup<'_>,
    check: Option<&StartupCheck>,
) -> bool {
    let StartupEnd::Died { cause } = &earlier.end else {
        return has_outlived(earlier, startup)
            || was_recovered_offline(startup, check) && !lacks_memory(startup.history);
    };
    let report = startup.report;
    let (loaded, total) = earlier.logs;
    let was_loaded = total > 0 && loaded >= total;
    let (loaded_now, _) = report.partitions_done_and_total();
    // This startup has finished loading, or has begun it while the earlier one had not.
    let is_further = !was_loaded && (report.phase > StartupPhase::Loading || total == 0 && loaded_now > 0);
    match ErrorCauseKind::classify(cause) {
        // A broker loads its partitions even while the controller refuses it.
        ErrorCauseKind::Registration => report.phase > StartupPhase::CatchingUp,
        // Only the check measures the free space. A startup may get further on a volume that is still full.
        ErrorCauseKind::Volume => check.is_some(),
        ErrorCauseKind::Lock => is_further || check.is_some(),
        ErrorCauseKind::Heap => has_outlived(earlier, startup),
        // The preflight rules miss some causes, such as an ACL, so their silence proves nothing.
        _ => is_further,
    }
}

/// Checks whether this startup has got further and lived longer than the failed ones. A limit on the time or the memory
/// ends each startup at another point, so getting further alone proves nothing.
fn has_outlived(earlier: &StartupAttempt, OngoingStartup { report, history, .. }: OngoingStartup<'_>) -> bool {
    let (Some(began), Some(max_age_ms)) = (report.began, max_age_at_kill(history)) else { return false };
    let is_further = report.phase > StartupPhase::Loading || report.partitions_done_and_total().0 > earlier.logs.0;
    is_further && report.at.0.saturating_sub(began.0) > max_age_ms
}

/// Checks whether the log dirs were recovered offline since a startup last failed to recover them.
fn was_recovered_offline(startup: OngoingStartup<'_>, check: Option<&StartupCheck>) -> bool {
    let last_load = startup.history.failed.iter().rfind(|attempt| attempt.logs.1 > 0);
    let was_recovering = last_load.is_some_and(|attempt| attempt.was_recovery && had_partitions_left(attempt));
    was_recovering && needs_no_recovery(startup.report, check)
}

/// Returns the remedy for a known exception of the broker's registration, while the startup has got no further.
pub(super) fn registration_remedy(startup: OngoingStartup<'_>) -> Option<&'static str> {
    if startup.report.phase != StartupPhase::Starting {
        return None;
    }
    let failed = startup.problems.iter().filter(|problem| problem.is_failed_registration());
    let cause = failed.rev().find_map(|problem| problem.cause.as_deref())?;
    ErrorSignature::find(cause)?.next.as_deref()
}
