//! What a form asks to have worked out, and the result.

use std::path::PathBuf;
use std::sync::Arc;

use crate::dashboard::query::RescueOrder;
use crate::dashboard::state::advice::{PlanFacts, RepairChoices};
use crate::dashboard::state::logs::PartitionDir;
use crate::plan::cleanup::RowName;
use crate::plan::{HandOver, OnLoss, RecoveryPlan, TruncationTarget};
use crate::present::cleanup::request::CleanupRequest;

/// What is selected in the form that frees space.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CleanupSelection {
    pub(crate) request: CleanupRequest,
    pub(crate) rows: Vec<RowName>,
}

/// What a form asks to have worked out. That changes nothing in a log dir.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Submission {
    /// Plans each repair option of damaged partitions.
    Repairs { partitions: Vec<PartitionDir>, hand_over: HandOver },
    /// Plans the recovery of the whole host. Partitions that did not change since the newest plan are not read again.
    Recovery { decisions: Vec<(PartitionDir, OnLoss)>, hand_over: HandOver },
    /// Previews a truncation.
    Truncation { partition: PartitionDir, target: TruncationTarget },
    /// Plans a next step that was offered. The arguments of its command identify it.
    Step(Vec<String>),
    /// Plans the acceptance of the losses that have already happened.
    AcceptLoss,
    /// Plans the evacuation of this log dir to the log dirs on other disks.
    Evacuate(PathBuf),
    /// Plans a cleanup with rows that are neither stale files nor old segments.
    Cleanup(CleanupSelection),
    /// Plans a salvage, an evacuation or a move with options.
    Rescue(RescueOrder),
}

/// The result of a [`Submission`].
#[derive(Debug, Clone)]
pub(crate) enum FormResult {
    /// The bytes that were read so far, and those to read.
    Progress {
        done: u64,
        total: u64,
    },
    /// The compared options of the damaged partitions.
    Choices(RepairChoices),
    Planned {
        plan: Arc<RecoveryPlan>,
        hash: String,
        /// Why the plan was not stored and cannot be applied.
        unstored: Option<String>,
    },
    /// The plan of a truncation with its loss account. It is not stored.
    Preview(Box<RecoveryPlan>, Arc<PlanFacts>),
    Failed(String),
}
