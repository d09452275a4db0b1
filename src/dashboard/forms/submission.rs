//! The requests that a form sends to a planning thread, and their results. A *next step* is the action that krescue
//! recommends, and a *hand-over* is the checkpoints and the marker that a recovery writes for Kafka's next startup.

use std::sync::Arc;

use crate::dashboard::state::advice::PlanFacts;
use crate::plan::{HandOver, OnLoss, RecoveryPlan};
use crate::present::offline::repair_options::PartitionRepairs;
use crate::present::offline::request::Request;
use crate::terms::TopicPartition;

/// A form's request for a plan or a preview. It changes nothing in a log dir.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Submission {
    Plan {
        request: Request,
        /// A running broker through which the other replicas are asked for damaged batches.
        bootstrap: Option<String>,
    },
    /// Counts what a request would delete, while it is typed.
    Preview(Request),
    /// Plans a next step that was offered, with the settings that it was chosen for. The arguments of its command
    /// identify it.
    NextStep(Vec<String>),
    /// Tries each repair option of the partitions with these dir names.
    CompareRepairs(Vec<String>),
    /// Plans the next step's recovery, or else that of the whole broker, with these choices.
    Recovery { decisions: Vec<(TopicPartition, OnLoss)>, hand_over: HandOver },
}

impl Submission {
    pub(crate) fn plan(request: Request) -> Self {
        Self::Plan { request, bootstrap: None }
    }
}

#[derive(Debug, Clone)]
pub(crate) enum FormResult {
    /// The bytes that were read so far, and those to read.
    Progress { done: u64, total: u64 },
    /// The compared options of the damaged partitions.
    ComparedRepairs(Vec<PartitionRepairs>),
    /// The plan was made. If it could not be stored, `why_not_stored` has the reason, and it cannot be applied.
    Planned { plan: Arc<RecoveryPlan>, hash: String, why_not_stored: Option<String> },
    /// The plan of a truncation with the records that it would lose. It is not stored.
    Preview(Box<RecoveryPlan>, Arc<PlanFacts>),
    /// The request failed, for this reason.
    Failed(String),
}
