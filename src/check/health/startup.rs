//! What the rules know about a startup besides its progress: what forbids it, and whether earlier failures still count.

use crate::check::health::Startup;
use crate::observe::server_log::{BootEnd, BootPhase, CauseKind, Signature};
use crate::observe::{Attempt, BootReport};

/// A reason why the check forbids a startup that is under way.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Hazard {
    /// The harm and its cause, in full sentences.
    pub(crate) reason: String,
    /// Whether only a recovery meets it. Kafka deletes the clean shutdown marker first, so the files do not show that.
    pub(crate) needs_recovery: bool,
}

/// What the check has found on a starting broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct StartupCheck {
    /// The worst is first.
    pub(crate) hazards: Vec<Hazard>,
    /// Whether every log dir still has its clean shutdown marker.
    pub(crate) is_clean: bool,
    /// The command that stops the broker's service.
    pub(crate) stop_command: Option<String>,
    pub(crate) pid: Option<u32>,
}

impl StartupCheck {
    /// Returns the worst harm that a stop can still prevent.
    pub(crate) fn hazard_at(&self, report: &BootReport) -> Option<&Hazard> {
        let mut hazards = self.hazards.iter().filter(|_| report.phase <= BootPhase::Loading);
        hazards.find(|it| !it.needs_recovery || may_recover(report, Some(self)))
    }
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
    // A broker loads its partitions even while the controller refuses it.
    if matches!(&earlier.end, BootEnd::Died { cause } if CauseKind::of(cause) == CauseKind::Registration) {
        return report.phase > BootPhase::CatchingUp;
    }
    let (done, total) = earlier.logs;
    let was_loaded = total > 0 && done >= total;
    let is_further = !was_loaded && (report.phase > BootPhase::Loading || total == 0 && report.logs().0 > 0);
    is_further
        || match &earlier.end {
            // The preflight rules see each of these causes while it lasts.
            BootEnd::Died { cause } => {
                use CauseKind::{Access, Files, Lock, MapCount, OpenFiles, Volume};
                check.is_some() && matches!(CauseKind::of(cause), Volume | Lock | Access | Files | OpenFiles | MapCount)
            }
            BootEnd::Stopped { .. } if total == 0 => true,
            _ => done < total && !may_recover(report, check),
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
