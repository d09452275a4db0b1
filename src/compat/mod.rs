//! The released paths and adapters, for other programs. A layer only re-exports them. The dashboard also calls
//! [`row_verdict`], because a recording holds no report.

pub mod app;
pub(crate) mod cli;
pub(crate) mod cli_args;
pub(crate) mod client;
pub(crate) mod cluster;
pub(crate) mod disk;
pub(crate) mod effect;
pub(crate) mod engine;
pub(crate) mod event;
pub(crate) mod forms;
pub(crate) mod inspection;
pub(crate) mod live_apply;
pub(crate) mod log;
pub(crate) mod mirror;
pub(crate) mod observe;
pub(crate) mod ops;
pub(crate) mod plan;
mod plan_text;
pub(crate) mod present;
pub(crate) mod row_verdict;
pub(crate) mod situation;
#[cfg(feature = "tui")]
pub mod tui;
