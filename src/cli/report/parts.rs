//! The parts of a report, which its text form and its JSON form both print.

use std::io;
use std::path::Path;

use super::line::{RunLine, SummaryAdvice};
use crate::log::Finding;
use crate::ops::Exit;
use crate::plan::preflight::Problem;

/// The outcome of a run, which becomes its last JSON line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::cli) struct RunSummary {
    /// The plan's full hash; `None` where nothing was planned.
    pub(in crate::cli) plan_hash: Option<String>,
    pub(in crate::cli) is_stored: bool,
    pub(in crate::cli) exit: Exit,
    pub(in crate::cli) job_id: Option<String>,
    /// The bytes that a cleanup was measured to free.
    pub(in crate::cli) freed_bytes: Option<u64>,
    /// The reason why the run was refused, failed or stopped.
    pub(in crate::cli) cause: Option<String>,
    pub(in crate::cli) advice: SummaryAdvice,
}

impl RunSummary {
    /// Returns the summary of a run that planned nothing and found nothing.
    pub(in crate::cli) fn empty() -> Self {
        Self {
            plan_hash: None,
            is_stored: false,
            exit: Exit::Ok,
            job_id: None,
            freed_bytes: None,
            cause: None,
            advice: SummaryAdvice::default(),
        }
    }
}

/// The parts of a run that have a form both as text and as JSON lines.
pub(in crate::cli) trait Report {
    /// Prints what is inspected. Text shows this only with `--verbose`.
    fn run(&mut self, run: &RunLine) -> io::Result<()>;
    /// Prints a finding of a partition, of a log dir (`partition` is `None`) or of the host (`dir` is `None`).
    fn finding(&mut self, dir: Option<&Path>, partition: Option<&str>, finding: &Finding) -> io::Result<()>;
    fn problem(&mut self, problem: &Problem) -> io::Result<()>;
}
