//! What an offline plan is asked to cover.

use std::path::PathBuf;

use crate::plan::{HandOver, OnLoss, TruncationTarget};
use crate::present::cleanup::request::CleanupRequest;

/// The partitions that a plan covers.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum PlanScope {
    /// All partitions of the broker.
    #[default]
    All,
    /// These partitions, each as its log dir and its dir name.
    Logs(Vec<(PathBuf, String)>),
    /// The segments that a recovery has skipped. They can only be verified.
    Skipped,
    /// The repairs of the preflight rules. No batch is read.
    Fixes,
    /// The recommended repair of the metadata log.
    Metadata,
    /// A cleanup that frees space. No batch is read.
    Cleanup(CleanupRequest),
    /// The moves that even out the log dirs. No batch is read.
    Balance,
}

/// The parameters of a scan or plan.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct PlanRequest {
    pub scope: PlanScope,
    /// What to do with a partition from which Kafka would delete valid records.
    pub on_loss: OnLoss,
    /// What is written after the recovery: recovery points, or a clean shutdown marker.
    pub hand_over: HandOver,
    /// The new end of the partition in scope, for a truncation.
    pub truncation: Option<TruncationTarget>,
    /// The hash prefix of the plan to undo. If it is set, the other fields are ignored.
    pub undoes: Option<String>,
    /// Whether every segment of the scope is verified. No plan results then.
    pub verifies: bool,
}

impl PlanRequest {
    /// Returns the choice that follows this request's. Only a recovery of the whole broker can mark a clean shutdown.
    pub(crate) fn next_hand_over(&self) -> HandOver {
        match self.hand_over {
            HandOver::Verify if self.scope == PlanScope::All => HandOver::Clean,
            HandOver::Verify | HandOver::Clean => HandOver::None,
            HandOver::None => HandOver::Verify,
        }
    }
}
