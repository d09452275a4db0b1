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
    lossy_path, rfc3339_or_none,
};
pub(super) use parts::{Report, RunSummary};
pub(super) use progress::ProgressReport;
pub(super) use text::{TextReport, write_plan_lines, write_plan_log_dirs};
