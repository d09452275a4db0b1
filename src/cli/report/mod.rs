//! The output of a command: text for people, JSON lines for programs, and progress on standard error.

pub(super) mod balance;
mod finding_text;
pub(super) mod findings;
mod json;
mod line;
mod live;
pub(super) mod nodes;
mod parts;
mod plan;
mod progress;
mod range_line;
pub(super) mod repair_options;
pub(super) mod route;
pub(super) mod startup;
mod text;

pub(super) use crate::present::offline::PartitionState;
pub(super) use json::{JsonReport, Line};
pub(super) use line::{Advice, BootFindingLine, ProgressLine, RunLine, path, time};
pub(super) use live::{AdminPlanLine, FreedLine, LiveSummaryLine, MovingLine};
pub(super) use parts::{Detail, Parts, Report, Summary, write_plan};
pub(super) use plan::{MAX_NAMES, write_lines};
pub(super) use progress::ProgressReport;
pub(super) use text::TextReport;

use std::io;

use crate::ops::OpError;

/// Lets `f` report as JSON lines or as text.
pub(super) fn with_report(
    json: bool,
    out: &mut dyn io::Write,
    f: impl FnOnce(&mut dyn Report) -> Result<(), OpError>,
) -> Result<(), OpError> {
    if json { f(&mut JsonReport::new(out)) } else { f(&mut TextReport::new(out)) }
}
