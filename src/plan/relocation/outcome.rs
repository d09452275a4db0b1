//! The result of planning a move between log dirs.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::log::Finding;
use crate::plan::{Class, Step, Verdict};
use crate::terms::Offset;

/// The summary of a planned move.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Relocation {
    pub to: PathBuf,
    /// The temporary `-delete` name: first of the incomplete copy, then of the source once the copy is in place.
    pub aside: String,
    /// The bytes to copy. 0 if the directory is renamed or the copy already exists.
    pub copied_bytes: u64,
    /// Bytes that become free on the volume that it leaves.
    pub freed: u64,
    /// Whether no other replica is known to be in sync.
    pub last_copy: bool,
    /// Bytes of its `.log` files.
    pub bytes: u64,
}

impl Relocation {
    /// Returns the risk class: B, because only files that were compared with their copy are deleted, or C for the last
    /// in-sync replica.
    pub fn class(&self) -> Class {
        if self.last_copy { Class::C } else { Class::B }
    }
}

/// The verdict, steps and findings of a move.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct RelocationPlan {
    /// [`Verdict::Move`], or the reason why the move is refused.
    pub verdict: Verdict,
    /// The steps in execution order.
    pub steps: Vec<Step>,
    /// What the operator should know.
    pub findings: Vec<Finding>,
    /// Whether the destination's clean shutdown marker must be removed, so that Kafka recovers the moved log.
    pub removes_target_marker: bool,
    /// The log start offset, according to the checkpoint and the file names.
    pub log_start_offset: Option<Offset>,
    /// The log end offset (exclusive). `None` if finding it would need a scan.
    pub log_end_offset: Option<Offset>,
}
