//! Decides whether a broker may start.

use serde::Serialize;

use crate::log::{Finding, FindingCode, Severity};
use crate::plan::PartitionPlan;
use crate::plan::loss::{Cause, Copies, LossAccount};
use crate::plan::preflight::Problem;

/// The rule that reports a configuration which could not be checked.
pub(crate) const CONFIG_UNCHECKED: &str = "config_unchecked";

/// Whether the broker can be started. The names in JSON are a contract.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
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
    /// Judges a host. Each check that did not run must be among `problems`, as [`FindingCode::NotLookedAt`].
    pub(crate) fn of(problems: &[Problem]) -> Self {
        match problems.iter().map(Impact::of).min() {
            Some(Impact::Fatal | Impact::DataLoss) => Self::DoNotStart,
            Some(Impact::Damage | Impact::Warning | Impact::Unchecked) => Self::StartWithCare,
            Some(Impact::Note) | None => Self::SafeToStart,
        }
    }

    /// Returns the verdict as people read it.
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
pub(crate) enum Impact {
    /// Startup fails, in whole or in part.
    Fatal,
    /// Startup loses data.
    DataLoss,
    /// Records are damaged, and startup leaves them in place.
    Damage,
    /// Startup succeeds, but the operator should know.
    Warning,
    /// A check did not run.
    Unchecked,
    /// Harmless.
    Note,
}

impl Impact {
    pub(crate) fn of(problem: &Problem) -> Self {
        let finding = &problem.finding;
        match finding.severity {
            Severity::Fatal => Self::Fatal,
            Severity::Loss if finding.survives_startup() => Self::Damage,
            Severity::Loss => Self::DataLoss,
            _ if is_unreadable(problem)
                || finding.code == FindingCode::NotLookedAt
                || problem.rule == CONFIG_UNCHECKED =>
            {
                Self::Unchecked
            }
            Severity::Warning => Self::Warning,
            Severity::Routine => Self::Note,
        }
    }
}

/// Checks whether the problem is that krescue could not read a file.
pub(crate) fn is_unreadable(problem: &Problem) -> bool {
    problem.finding.code == FindingCode::Unreadable
}

/// Checks whether startup deletes records of `log`, and `loss` proves that Kafka fetches all of them again.
///
/// A follower fetches only after its log end offset. It never fills a gap, and never lowers its log start offset.
pub(crate) fn is_refetched(log: &PartitionPlan, loss: &LossAccount) -> bool {
    let is_at_end = |it: &Finding| match (it.code, it.offset.zip(log.log_end_offset)) {
        (FindingCode::LogStartBeyondEnd | FindingCode::SwapIncomplete, _) => false,
        (FindingCode::EndBelowHighWatermark, _) => true,
        // Kafka then appends after bytes that it has not removed.
        (FindingCode::OffsetsGoBack, _) if it.position.is_none() => false,
        (_, offsets) => it.is_cut() && offsets.is_some_and(|(first, end)| first >= end),
    };
    let mut deleted =
        log.findings.iter().filter(|it| it.severity == Severity::Loss && !it.survives_startup()).peekable();
    let mut entries = loss
        .entries
        .iter()
        .filter(|it| {
            it.partition == log.dir_name
                && (it.cause == Cause::StartupRecovery
                    || it.cause == Cause::AlreadyLost && it.first_offset >= log.log_end_offset)
        })
        .peekable();
    deleted.peek().is_some()
        && deleted.all(is_at_end)
        && entries.peek().is_some()
        && entries.all(|it| it.other_copies == Copies::Proved)
}
