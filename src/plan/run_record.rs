//! The mark of a confirmed route that has not finished. A new dashboard notices it after a lost connection.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// The stored part of a run. It holds no confirmation: the operator confirms the remaining steps again.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(crate) struct RunRecord {
    /// When it was written, in milliseconds since the Unix epoch.
    pub(crate) at: i64,
    /// The topics that the operator has spared.
    pub(crate) spared: BTreeSet<String>,
}
