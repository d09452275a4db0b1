//! What the rules know about a startup besides its progress: what forbids it, and whether earlier failures still count.

use super::Startup;
use super::diagnosis::Diagnosis;
use crate::observe::server_log::{BootEnd, BootEvent, BootPhase, BootProblem, CauseKind, Signature};
use crate::observe::{Attempt, BootReport};

/// A reason why the check forbids a startup that is under way.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Hazard {
    /// The harm and its cause, in full sentences.
    pub(crate) reason: String,
    pub(crate) reach: Reach,
}

/// The part of a startup that meets a hazard.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reach {
    /// Only a recovery does. Kafka deletes the clean shutdown marker first, so the files do not show whether one runs.
    Recovery,
    Loading,
    /// The broker fails even after it has loaded its partitions.
    Whole,
}

/// What the check has found on a starting broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct StartupCheck {
    /// The worst is first.
    pub(crate) hazards: Vec<Hazard>,
    /// Whether every log dir still has its clean shutdown marker.
    pub(crate) is_clean: bool,
    pub(crate) stop_command: Option<String>,
    pub(crate) pid: Option<u32>,
    pub(crate) lost_quorum: Option<Diagnosis>,
}

impl StartupCheck {
    /// Returns the worst harm that a stop can still prevent.
    pub(crate) fn hazard_at(&self, report: &BootReport) -> Option<&Hazard> {
        self.hazards.iter().find(|it| match it.reach {
            Reach::Recovery => may_recover(report, Some(self)),
            Reach::Loading => report.phase <= BootPhase::Loading,
            Reach::Whole => true,
        })
    }
}

/// Counts the losses of a startup. An offline log dir or a dead cleaner is none, and has its own rule.
pub(crate) fn count_losses(problems: &[BootProblem]) -> u64 {
    let losses = problems.iter().filter(|it| it.is_loss());
    losses.filter(|it| !matches!(it.event, BootEvent::DirOffline { .. } | BootEvent::CleanerDead)).count() as u64
}

/// Checks whether a log recovery may be ahead or under way.
pub(super) fn may_recover(report: &BootReport, check: Option<&StartupCheck>) -> bool {
    let mut logged = report.dirs.iter().filter_map(|it| it.unclean).peekable();
    match logged.peek() {
        _ if report.phase > BootPhase::Loading => false,
        Some(_) => logged.any(|is_unclean| is_unclean),
        None => !check.is_some_and(|it| it.is_clean),
    }
}

/// Checks for evidence that the startup of `report` will not end as `earlier` did. Nothing forbids that startup.
pub(super) fn is_overcome(earlier: &Attempt, report: &BootReport, check: Option<&StartupCheck>) -> bool {
    let (done, total) = earlier.logs;
    let was_loaded = total > 0 && done >= total;
    let is_further = !was_loaded && (report.phase > BootPhase::Loading || total == 0 && report.logs().0 > 0);
    match &earlier.end {
        BootEnd::Died { cause } => match CauseKind::of(cause) {
            // A broker loads its partitions even while the controller refuses it.
            CauseKind::Registration => report.phase > BootPhase::CatchingUp,
            // Only the check measures the free space. A startup may get further on a volume that is still full.
            CauseKind::Volume => check.is_some(),
            CauseKind::Lock => is_further || check.is_some(),
            // The preflight rules miss some causes, such as an ACL, so their silence proves nothing.
            _ => is_further,
        },
        BootEnd::Stopped { .. } if total == 0 => true,
        _ => is_further || done < total && !may_recover(report, check),
    }
}

/// Returns the remedy for a known exception of the broker's registration, while the startup has got no further.
pub(super) fn registration_remedy(startup: Startup<'_>) -> Option<&'static str> {
    if startup.report.phase != BootPhase::Starting {
        return None;
    }
    let failed = startup.problems.iter().filter(|it| it.is_failed_registration());
    let cause = failed.rev().find_map(|it| it.cause.as_deref())?;
    Signature::of(cause)?.next.as_deref()
}
