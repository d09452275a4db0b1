//! The end of a plan run that evacuates a log dir.

use super::{PlanRun, Shown};
use crate::check::step::{HostStep, NextStep};
use crate::cli::report::findings::write_next_step;
use crate::cli::report::{Advice, Summary};
use crate::log::FindingCode;
use crate::ops::offline::request::Request;
use crate::ops::{Exit, OpError};
use crate::present::offline::has_work;

impl PlanRun<'_> {
    /// Once the plan is applied or has nothing to do, sets the sequel or names the change to the configuration.
    ///
    /// Returns whether there is a sequel. That prints the summary, and the exit code is then that of the copy alone.
    pub(super) fn end_evacuation(&mut self, shown: Shown<'_>, summary: &mut Summary) -> Result<bool, OpError> {
        let (Request::Evacuate(request), Some(change)) = (&self.request, shown.plan.config_change()) else {
            return Ok(false);
        };
        let is_applied = summary.job.is_some() && summary.cause.is_none();
        if !is_applied && has_work(shown.plan) {
            return Ok(false);
        }
        let context = shown.plan.evacuation().and_then(|_| request.salvage_context(self.context, shown.host));
        self.sequel = context.map(|context| (context, shown.host.candidate.clone()));
        let is_partial = shown.plan.partitions().any(|log| log.verdict.is_unresolved());
        if self.sequel.is_some() {
            summary.exit = if is_partial { Exit::Findings } else { Exit::Ok };
            self.with_text(shown, |text| writeln!(text.out))?;
            return Ok(true);
        }
        let keeps_old_disk = is_partial && shown.plan.evacuation().is_some();
        let step = HostStep::ReplaceLogDir { change: change.to_owned(), keeps_old_disk };
        let next = NextStep::from(step).about(FindingCode::DuplicatePartition);
        summary.advice = Advice::of(&next, Some(shown.loss));
        self.with_text(shown, |text| {
            writeln!(text.out)?;
            write_next_step(text.out, &next)
        })?;
        Ok(false)
    }
}
