//! Holds a crash loop as one state. Its broker is down, launching, starting and failing by turns.

use std::collections::BTreeSet;

use crate::terms::Timestamp;

/// What the dashboard knows of a crash loop.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct LoopWatch {
    pub(super) current: Option<CrashLoop>,
    /// The last loop, if it has ended because its broker came up.
    pub(super) paused: Option<CrashLoop>,
    /// When this dashboard has last stopped the broker. What was seen until then shows no loop.
    pub(super) stopped_at: Option<Timestamp>,
    /// The startups in a row that this dashboard has seen fail. They count where there is no server log.
    pub(super) failures: usize,
    /// When each process of the last minute began, as far as no startup has succeeded since.
    pub(super) launches: BTreeSet<Timestamp>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CrashLoop {
    /// Why the startups fail, in full sentences.
    pub(crate) cause: String,
    /// Whether the check finds that cause. A startup in which it finds none may then succeed.
    pub(crate) is_forbidden: bool,
    /// The command of the service that ends it.
    pub(crate) stop: Option<String>,
    /// When it was last seen to go on.
    pub(crate) seen_at: Timestamp,
}
