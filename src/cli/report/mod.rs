//! The output of a command: text for people, JSON lines for programs, and progress on standard error.

pub(super) mod findings;
mod json;
mod line;
mod live;
mod plan;
mod progress;
mod range_line;
pub(super) mod repair_options;
pub(super) mod startup;
mod text;

pub(super) use crate::present::offline::PartitionState;
pub(super) use json::JsonReport;
pub(super) use line::{Advice, BootFindingLine, Line, ProgressLine, RunLine, path, time};
pub(super) use live::{AdminPlanLine, FreedLine, LiveSummaryLine, MovingLine};
pub(super) use plan::{MAX_NAMES, write_lines};
pub(super) use progress::ProgressReport;
pub(super) use text::TextReport;

use std::io;
use std::path::Path;

use crate::log::Finding;
use crate::ops::{Exit, OpError};
use crate::plan::preflight::Problem;
use crate::plan::{LogDirPlan, PartitionPlan, RecoveryPlan};

/// Lets `f` report as JSON lines or as text.
pub(super) fn with_report(
    json: bool,
    out: &mut dyn io::Write,
    f: impl FnOnce(&mut dyn Report) -> Result<(), OpError>,
) -> Result<(), OpError> {
    if json { f(&mut JsonReport::new(out)) } else { f(&mut TextReport::new(out)) }
}

/// The result of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Summary {
    /// The plan's full hash; `None` where nothing was planned.
    pub(super) plan: Option<String>,
    /// Whether the plan is in the store.
    pub(super) stored: bool,
    pub(super) exit: Exit,
    /// The job's id, if one ran.
    pub(super) job: Option<String>,
    /// The bytes that a cleanup was measured to free.
    pub(super) freed: Option<u64>,
    /// The reason why the run was refused, failed or stopped.
    pub(super) cause: Option<String>,
    pub(super) advice: Advice,
}

impl Summary {
    /// Returns the summary of a run that planned nothing and found nothing.
    pub(super) fn empty() -> Self {
        Self {
            plan: None,
            stored: false,
            exit: Exit::Ok,
            job: None,
            freed: None,
            cause: None,
            advice: Advice::default(),
        }
    }
}

/// Prints the parts of a run as text or as JSON lines.
pub(super) trait Report {
    /// Prints what is inspected. Text shows this only with `--verbose`.
    fn run(&mut self, run: &RunLine) -> io::Result<()>;
    /// Prints `parts` of each log dir of a plan. `reached` returns the state of a partition.
    fn log_dirs(
        &mut self,
        plan: &RecoveryPlan,
        parts: Parts,
        reached: &dyn Fn(&LogDirPlan, &PartitionPlan) -> PartitionState,
    ) -> io::Result<()>;
    /// Prints a finding of a partition, of a log dir (`log` is `None`) or of the host (`dir` is `None`).
    fn finding(&mut self, dir: Option<&Path>, log: Option<&PartitionPlan>, finding: &Finding) -> io::Result<()>;
    /// Prints a problem that `preflight` found.
    fn problem(&mut self, problem: &Problem) -> io::Result<()>;
    /// Prints a message for people. With `--json` it goes to standard error.
    fn note(&mut self, text: &str) -> io::Result<()>;
    /// Prints the last line of JSON output.
    fn summary(&mut self, plan: &RecoveryPlan, summary: &Summary) -> io::Result<()>;
}

/// What is printed for a partition after its findings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Detail {
    /// `scan`: its segments.
    Segments,
    /// `recover`: its steps.
    Steps,
}

/// Which parts of a plan are printed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Parts {
    /// The log dirs, the partitions, their findings, and their segments or steps.
    All(Detail),
    /// The part before an apply: the log dirs, the findings, and the steps that will run.
    Steps,
    /// The part after an apply: the final state of each partition.
    Partitions,
}

/// Prints the log dirs of a plan with their partitions and findings. `reached` returns the state of a partition.
pub(super) fn write_plan(
    report: &mut dyn Report,
    plan: &RecoveryPlan,
    parts: Parts,
    reached: &dyn Fn(&LogDirPlan, &PartitionPlan) -> PartitionState,
) -> io::Result<()> {
    report.log_dirs(plan, parts, reached)
}
