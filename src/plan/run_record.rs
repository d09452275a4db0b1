//! How far a confirmed route has come. A new dashboard shows this after a lost connection.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// The stored part of a run. It holds no confirmation: the operator confirms the remaining steps again.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(crate) struct RunRecord {
    /// When it was written, in milliseconds since the Unix epoch.
    pub(crate) at: i64,
    pub(crate) taken: Vec<TakenStep>,
    /// The topics that the operator has spared.
    pub(crate) spared: BTreeSet<String>,
}

/// A step that a run has taken.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TakenStep {
    pub(crate) title: String,
    pub(crate) effect: String,
    /// The hash of its plan, if its job was still running. The job then shows whether the step is done.
    pub(crate) running_plan: Option<String>,
}
