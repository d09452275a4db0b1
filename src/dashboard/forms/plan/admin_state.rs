//! Changes to the running cluster: the checked plan, the request in progress, and temporary changes.

use crate::plan::{AdminPlan, LiveAction, LivePlan};
use crate::terms::Timestamp;

/// A plan for the running cluster, with the gate's answer.
#[derive(Debug)]
pub(crate) struct CheckedPlan {
    pub(crate) plan: AdminPlan,
    pub(crate) command: String,
    pub(crate) refusal: Option<String>,
}

/// The changes to the running cluster whose old values are saved.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ActiveChanges {
    /// The oldest comes first.
    pub(crate) all: Vec<TemporaryChange>,
    /// Those that are meant to stay.
    pub(crate) lasting: Vec<TemporaryChange>,
    /// The changes in effect of each plan for several topics.
    pub(crate) combined: Vec<Vec<LivePlan>>,
}

/// The request to the cluster that is in progress.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LiveWork {
    /// The description of the request.
    pub what: String,
    pub since: Timestamp,
}

/// A temporary change to the running cluster whose old values are not restored yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TemporaryChange {
    /// The plan that made it.
    pub plan: LivePlan,
    pub since: Timestamp,
}

impl TemporaryChange {
    /// Returns the topic whose settings it changed.
    pub(crate) fn topic(&self) -> Option<&String> {
        match &self.plan.act {
            LiveAction::TopicConfigs { topic, .. } => Some(topic),
            _ => None,
        }
    }
}
