//! How urgent a situation is. It decides the color of a verdict.

/// How urgent the situation is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Urgency {
    /// There is nothing to do.
    Fine,
    /// Something is in progress.
    Busy,
    /// The operator has something to do.
    Work,
    /// Data or availability is at risk.
    Danger,
}
