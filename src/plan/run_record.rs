//! The stored record that a run has not finished, by which a new dashboard notices the run after a lost connection.
//!
//! A *route* is the list of steps back to a broker that serves. A *run* applies a route that the operator has
//! confirmed.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// The stored part of a run. It holds no confirmation: the operator confirms the remaining steps again.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(crate) struct RunRecord {
    /// When it was written, in milliseconds since the Unix epoch.
    pub(crate) at: i64,
    /// The topics whose records the operator has excluded from deletion.
    pub(crate) spared: BTreeSet<String>,
}
