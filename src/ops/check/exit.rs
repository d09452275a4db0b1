//! The exit code of a check. It depends only on problems that the report shows.

use super::Depth;
use crate::check::report::{BrokerState, HostReport};
use crate::check::verdict::is_unreadable;
use crate::host::has_problems;
use crate::ops::Exit;
use crate::ops::check::StartVerdict;
use crate::plan::preflight::Problem;

/// The results that make a check exit with [`Exit::Findings`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FailPolicy {
    /// Any finding that is not harmless.
    Findings,
    /// The verdict DO NOT START, or an unknown outcome.
    Loss,
    /// Either of the above.
    Warning,
}

impl FailPolicy {
    /// Returns the exit code for the report of a check that was asked for `depth`.
    pub(crate) fn exit(self, report: &HostReport, depth: Depth) -> Exit {
        let may_lose = report.verdict() == Some(StartVerdict::DoNotStart)
            || depth == Depth::Batches && report.broker != BrokerState::Stopped
            || report.problems.iter().any(is_unreadable);
        match self {
            Self::Loss | Self::Warning if may_lose => Exit::Findings,
            Self::Loss => Exit::Ok,
            Self::Findings | Self::Warning => exit_of(&report.problems),
        }
    }
}

/// Returns [`Exit::Findings`] if any problem is more than a harmless note.
pub(crate) fn exit_of(problems: &[Problem]) -> Exit {
    if has_problems(problems.iter().map(|problem| &problem.finding)) { Exit::Findings } else { Exit::Ok }
}
