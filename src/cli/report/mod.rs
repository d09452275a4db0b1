//! The output of a command: text for people, JSON lines for programs, and progress on standard error.

pub(super) mod balance;
pub(super) mod findings;
mod json;
pub(super) mod line;
mod parts;
mod progress;
pub(super) mod startup;
mod text;

pub(super) use crate::present::offline::PartitionPlanState;
pub(super) use json::{JsonLine, JsonReport, PartitionContents};
pub(super) use line::{
    AdminPlanLine, AdminSummaryLine, FreedLine, MovingLine, ProgressLine, RunLine, StartupFindingLine, SummaryAdvice,
    path, time,
};
pub(super) use parts::{Report, Summary};
pub(super) use progress::ProgressReport;
pub(super) use text::{TextReport, write_lines, write_plan};
