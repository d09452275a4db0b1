//! Reports what an interrupted job left half done.
//!
//! Every other recovery can be left to Kafka after any step. On a half-split segment, Kafka may reach another result.

use crate::engine::{PlanStore, StoredPlan};
use crate::host::Host;
use crate::log::{FindingCode, Severity};
use crate::ops::Context;
use crate::ops::offline::resume_command;
use crate::plan::PlanKind;
use crate::plan::preflight::{Problem, ProblemKind, StartupEffect};

/// Returns a problem for each half-split partition, or else one for the job.
///
/// There is none once the job cannot be resumed, because the scan of the
/// partition then predicts the startup.
pub(crate) fn half_splits(context: &Context, host: &Host) -> Option<Vec<Problem>> {
    let state_dir = &context.settings.state_dir.as_ref()?.value;
    let stored = StoredPlan::interrupted(state_dir, &host.log_dirs)?;
    let undone = stored.plan.undoes.as_ref();
    let undone = undone.and_then(|hash| PlanStore::new(state_dir).find(hash).ok());
    let logs = undone.as_ref().unwrap_or(&stored).plan.partitions();
    let splits = logs.filter(|log| {
        let mut findings = log.findings.iter();
        findings.any(|finding| finding.code == FindingCode::OffsetOverflow)
    });
    let splits: Vec<&str> = splits.map(|log| log.dir_name.as_str()).collect();
    // The check itself finds what a recovery or a cleanup has left to do.
    let is_replanned = stored.plan.undoes.is_none() && matches!(stored.plan.act, PlanKind::Recover | PlanKind::CleanUp);
    if is_replanned && splits.is_empty() {
        return None;
    }
    let resume = resume_command(context, &stored.plan, &stored.hash);
    let mut half = stored.half_applied(state_dir)?;
    half.retain(|(_, name)| splits.contains(name));
    if half.is_empty() && !is_replanned {
        let text = "The last job did not finish.";
        let mut problem = Problem::new(FindingCode::NotLookedAt, StartupEffect::Nothing, text);
        problem.kind = ProblemKind::UnfinishedJob;
        return Some(vec![problem.next(format!("Finish the job: {resume}"))]);
    }
    let problems = half.into_iter().map(|(dir, name)| {
        let text =
            "An interrupted job left a segment half split. Kafka may then index its aborted transactions differently.";
        let problem = Problem::new(FindingCode::OffsetOverflow, StartupEffect::FailsLater, text)
            .severity(Severity::Fatal)
            .dir(dir)
            .partition(name)
            .next(format!("Finish the job: {resume}"));
        Problem { kind: ProblemKind::HalfSplit, ..problem }
    });
    Some(problems.collect())
}
