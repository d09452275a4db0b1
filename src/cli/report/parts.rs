//! The parts of a report, which its text form and its JSON form both print.

use std::io;
use std::path::Path;

use super::line::{RunLine, SummaryAdvice};
use crate::log::Finding;
use crate::ops::Exit;
use crate::plan::preflight::Problem;
use crate::plan::{LogDirPlan, PartitionPlan, RecoveryPlan};
use crate::present::offline::PartitionPlanState;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::cli) struct Summary {
    /// The plan's full hash; `None` where nothing was planned.
    pub(in crate::cli) plan: Option<String>,
    /// Whether the plan is in the store.
    pub(in crate::cli) stored: bool,
    pub(in crate::cli) exit: Exit,
    pub(in crate::cli) job: Option<String>,
    /// The bytes that a cleanup was measured to free.
    pub(in crate::cli) freed: Option<u64>,
    /// The reason why the run was refused, failed or stopped.
    pub(in crate::cli) cause: Option<String>,
    pub(in crate::cli) advice: SummaryAdvice,
}

impl Summary {
    /// Returns the summary of a run that planned nothing and found nothing.
    pub(in crate::cli) fn empty() -> Self {
        Self {
            plan: None,
            stored: false,
            exit: Exit::Ok,
            job: None,
            freed: None,
            cause: None,
            advice: SummaryAdvice::default(),
        }
    }
}

/// Prints the parts of a run as text or as JSON lines.
pub(in crate::cli) trait Report {
    /// Prints what is inspected. Text shows this only with `--verbose`.
    fn run(&mut self, run: &RunLine) -> io::Result<()>;
    /// Prints `parts` of each log dir of a plan. `reached` returns the state of a partition.
    fn log_dirs(
        &mut self,
        plan: &RecoveryPlan,
        parts: Parts,
        reached: &dyn Fn(&LogDirPlan, &PartitionPlan) -> PartitionPlanState,
    ) -> io::Result<()>;
    /// Prints a finding of a partition, of a log dir (`log` is `None`) or of the host (`dir` is `None`).
    fn finding(&mut self, dir: Option<&Path>, log: Option<&PartitionPlan>, finding: &Finding) -> io::Result<()>;
    fn problem(&mut self, problem: &Problem) -> io::Result<()>;
    /// Prints a message for people. With `--json` it goes to standard error.
    fn note(&mut self, text: &str) -> io::Result<()>;
    /// Prints the last line of JSON output.
    fn summary(&mut self, plan: &RecoveryPlan, summary: &Summary) -> io::Result<()>;
}

/// What is printed for a partition after its findings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::cli) enum PartitionContents {
    /// `scan`: its segments.
    Segments,
    /// `recover`: its steps.
    Steps,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::cli) enum Parts {
    /// The log dirs, the partitions, their findings, and their segments or steps.
    All(PartitionContents),
    /// The part before an apply: the log dirs, the findings, and the steps that will run.
    Steps,
    /// The part after an apply: the final state of each partition.
    Partitions,
}
