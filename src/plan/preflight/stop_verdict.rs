//! Decides whether a broker may stop, from DO NOT STOP to SAFE TO STOP. The worst reason wins. The reasons are the
//! problems that `stop.rs` finds, the caller's *objections* about the host or the cluster, and each *source* of facts,
//! such as the other brokers, that could not be read.

use super::problem::Problem;
use super::sources::{CheckSource, CheckSources};
use crate::format::quantity::counted;
use crate::log::{FindingCode, Severity};
use crate::terms::Order;

/// The sources that must have been read for the verdict SAFE TO STOP.
pub(super) const STOP_SOURCES: &[CheckSource] = &[
    CheckSource::LogDirs,
    CheckSource::Metadata,
    CheckSource::Peers,
    CheckSource::Configuration,
    CheckSource::Controllers,
];

/// Whether the broker can be stopped, worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum StopVerdict {
    DoNotStop,
    /// The operator can remove the reason first.
    NotYet,
    Unknown,
    WithCare,
    Safe,
}

impl StopVerdict {
    fn label(self) -> &'static str {
        match self {
            Self::DoNotStop => "DO NOT STOP",
            Self::NotYet => "DO NOT STOP YET",
            Self::Unknown => "UNKNOWN",
            Self::WithCare => "STOP WITH CARE",
            Self::Safe => "SAFE TO STOP",
        }
    }
}

/// A problem of the host or the cluster that speaks against a stop. If it is only `Routine`, it can ask
/// for care, but forbids nothing.
#[derive(Debug, Clone)]
pub(crate) struct StopObjection {
    pub(crate) verdict: StopVerdict,
    pub(crate) problem: Problem,
}

/// The verdict on a stop, with its problems, worst first.
#[derive(Debug, Clone)]
pub(crate) struct StopReport {
    pub(crate) verdict: StopVerdict,
    pub(crate) reason: String,
    pub(crate) problems: Vec<Problem>,
}

impl StopReport {
    pub(crate) fn headline(&self) -> String {
        format!("{}: {}", self.verdict.label(), self.reason)
    }
}

/// Gives the verdict on a stop. Only this function says SAFE TO STOP.
///
/// `risks` has the problems of the shutdown itself, and of the partitions that depend on this broker. A missing
/// source makes the verdict UNKNOWN if its problem is a warning, and otherwise STOP WITH CARE.
pub(crate) fn judge_stop(risks: Vec<Problem>, objections: Vec<StopObjection>, sources: &CheckSources) -> StopReport {
    let missing = sources.missing_problems(STOP_SOURCES);
    let mut reasons = Vec::new();
    for StopObjection { verdict, problem } in &objections {
        if problem.finding.severity > Severity::Routine || *verdict == StopVerdict::WithCare {
            reasons.push((*verdict, problem.finding.first_sentence().to_owned()));
        }
    }
    for Problem { finding, .. } in &missing {
        let verdict = if finding.severity > Severity::Routine { StopVerdict::Unknown } else { StopVerdict::WithCare };
        let reason = match finding.code {
            FindingCode::Unreadable => "krescue could not read some files, so it cannot tell whether stopping is safe.",
            _ => finding.first_sentence(),
        };
        reasons.push((verdict, reason.to_owned()));
    }
    reasons.extend(summarize_risks(&risks));
    reasons.order_by_key(|(verdict, _)| *verdict);

    let mut reasons = reasons.into_iter();
    let (verdict, mut reason) = reasons.next().unwrap_or_else(|| (StopVerdict::Safe, "no risk was found.".to_owned()));
    // The headline also names every other reason that forbids the stop.
    for (_, other) in reasons.filter(|(verdict, _)| *verdict <= StopVerdict::NotYet) {
        reason = format!("{reason} {other}");
    }
    let objection_problems = objections.into_iter().map(|objection| objection.problem);
    let mut problems: Vec<_> = objection_problems.chain(risks).chain(missing).collect();
    problems.order_by_key(|problem| std::cmp::Reverse(problem.finding.severity));
    StopReport { verdict, reason, problems }
}

/// Sums up the problems of `stop.rs`. There, `Fatal` means an unclean shutdown, and `Loss` a topic that goes offline.
fn summarize_risks(problems: &[Problem]) -> Option<(StopVerdict, String)> {
    let findings = || problems.iter().map(|problem| &problem.finding);
    let count = |severity| findings().filter(|finding| finding.severity == severity).count();
    let offline = format!("{} would go offline", counted(count(Severity::Loss), "topic"));
    let unclean = "The broker would not shut down cleanly";
    match (count(Severity::Fatal), count(Severity::Loss)) {
        (0, 0) => {}
        (0, _) => return Some((StopVerdict::DoNotStop, format!("{offline}."))),
        (_, 0) => return Some((StopVerdict::DoNotStop, format!("{unclean}."))),
        _ => return Some((StopVerdict::DoNotStop, format!("{unclean}, and {offline}."))),
    }
    let below_min_isr = findings().filter(|finding| finding.code == FindingCode::BelowMinIsr).count();
    if below_min_isr > 0 {
        let topics = counted(below_min_isr, "topic");
        let reason = format!("{topics} would fall below min.insync.replicas and reject writes with acks=all.");
        return Some((StopVerdict::NotYet, reason));
    }
    match count(Severity::Warning) {
        0 => None,
        warnings => Some((StopVerdict::WithCare, format!("{}.", counted(warnings, "warning")))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stop_is_safe_only_with_every_source() {
        let judged = |read: &[CheckSource]| judge_stop(Vec::new(), Vec::new(), &CheckSources::read(read));
        assert_eq!(judged(STOP_SOURCES).verdict, StopVerdict::Safe);
        for left_out in 0..STOP_SOURCES.len() {
            let mut read = STOP_SOURCES.to_vec();
            read.remove(left_out);
            let report = judged(&read);
            assert_eq!((report.verdict, report.problems.len()), (StopVerdict::WithCare, 1));
        }
    }
}
