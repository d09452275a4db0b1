//! The replica to move, and the log dirs that it can go to.

use crate::terms::{Offset, TopicPartition};

#[derive(Debug, Clone)]
pub(crate) struct MoveForm {
    pub(super) partition: TopicPartition,
    pub(super) broker: i32,
    /// Whether krescue moves the files itself, because the broker is stopped.
    pub(super) is_offline: bool,
    /// The first corrupt offset that a scan has found, if the broker is to copy the replica.
    pub(super) corrupt_at: Option<Offset>,
    pub(super) from: String,
    pub(super) bytes: Option<u64>,
    /// The other log dirs, the one with the most free space first.
    pub(super) targets: Vec<MoveTarget>,
    pub(super) selected: usize,
}

#[derive(Debug, Clone)]
pub(super) struct MoveTarget {
    pub(super) dir: String,
    pub(super) free: Option<u64>,
}
