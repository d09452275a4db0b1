//! The command that makes a plan.

use super::AdminRequest;

/// A command whose trial plan has passed the gate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PlanCommand {
    /// What it does, as a command in lower case: `recover the broker`.
    pub(crate) action: String,
    /// The arguments after `krescue`, without `--apply`.
    pub(crate) arguments: Vec<String>,
    /// The request, if it changes the running cluster.
    pub(crate) change: Option<Box<AdminRequest>>,
    /// Whether the topic settings that it changes are meant to stay.
    pub(crate) is_lasting: bool,
}
