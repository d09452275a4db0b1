//! A krescue command line that is suggested to the operator as a next step.

use super::AdminRequest;

/// A command that is known to work: krescue has made its plan as a trial, and that plan has passed the safety checks
/// that precede an apply.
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
