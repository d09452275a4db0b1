//! Collects what the verdict of `status` on starting the broker rests on.

use super::decisions::OpenDecisions;
use crate::engine::Reading;
use crate::log::{FindingCode, Severity};
use crate::ops::broker::Inspection;
use crate::ops::preflight::checks::skipped_checks;
use crate::plan::preflight::{Problem, StartupEffect};

/// Returns the problems that `preflight --structure` would assess, and the losses that stored plans predict. `found` holds
/// the problems of the rules and of the partitions.
pub(super) fn problems(
    inspection: &Inspection,
    found: &[Problem],
    decisions: Option<&OpenDecisions>,
) -> Vec<Problem> {
    let mut problems = found.to_vec();
    let stored = decisions.into_iter();
    for (partition, ask) in stored.flat_map(|it| it.open.iter().chain(&it.unapplied)) {
        let mut problem = Problem::new(FindingCode::SegmentDropped, StartupEffect::Nothing, "")
            .severity(Severity::Loss)
            .partition(partition);
        // After a decision, the numbers are those of the decision and not Kafka's.
        problem.finding.lost_records = ask.lost_records.filter(|_| !ask.accepted);
        problems.push(problem);
    }
    problems.extend(skipped_checks(inspection, Reading::Structure, found));
    problems
}
