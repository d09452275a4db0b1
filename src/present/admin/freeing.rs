//! The progress of a change that frees space on running brokers.

use crate::plan::{FreeingProgress, LivePlan};
use std::sync::Arc;

/// A change that makes Kafka delete segments. It is followed until they are deleted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Freeing {
    /// The hash of the plan that made the change.
    pub hash: String,
    /// The plan that made it.
    pub plan: Arc<LivePlan>,
    /// The results of the apply.
    pub(crate) done: Vec<super::ResultLine>,
    /// The space that the brokers have freed.
    pub so_far: FreeingProgress,
    /// Why the other segments remain; `None` until the deletion has finished.
    pub stays: Option<Vec<String>>,
}

impl Freeing {
    /// Checks whether the change is for `topic`.
    pub(crate) fn is_of(&self, topic: &str) -> bool {
        self.plan.frees().is_some_and(|(of, _)| of == topic)
    }
}
