//! Whether the process that has locked the log dirs is a starting, running or stopping broker, or another krescue.

use crate::terms::Timestamp;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Lifecycle {
    /// The id that the lock of the log dirs shows.
    pub(crate) pid: Option<u32>,
    pub(crate) phase: LifecyclePhase,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LifecyclePhase {
    /// The broker's JVM started at this time, and has shown nothing of its startup yet.
    Launching(Timestamp),
    /// Nothing more is known.
    Running,
    /// The broker's shutdown was first seen at this time.
    Stopping(Timestamp),
    /// The process with this id is another krescue, whose job this one cannot follow.
    OtherKrescue(u32),
}
