//! Checks, shows and repairs a node's KRaft metadata log.

mod backup;
pub(crate) mod follower;
mod inputs;
mod leader;
mod node;
mod plans;
mod restore;
mod silence;
mod substitute;

pub(crate) use self::silence::stopped_brokers;
pub(crate) use backup::{read_backup, save_backup};
pub(crate) use node::{export, inspect, inspect_for_plan, interrupted_repair};
pub(crate) use plans::{MetadataRequest, Sources, check_still_safe, recommended_request};
pub(crate) use restore::{better_backup, forgotten_topics};

use super::{ErrorCode, OpError};
pub(crate) use crate::host::metadata::{committed_image, read_node};
use crate::plan::metadata::{Refusal, RefusalKind};

impl From<Refusal> for OpError {
    fn from(refusal: Refusal) -> Self {
        let code = match refusal.kind {
            RefusalKind::OtherCluster => ErrorCode::ClusterMismatch,
            RefusalKind::Conflict => ErrorCode::MetadataConflict,
            RefusalKind::Incomplete => ErrorCode::MetadataIncomplete,
            RefusalKind::Quorum => ErrorCode::QuorumUnsafe,
            RefusalKind::VersionUnknown => ErrorCode::VersionUnknown,
            RefusalKind::VersionUnsupported => ErrorCode::VersionUnsupported,
            RefusalKind::NotApplicable => ErrorCode::Precondition,
        };
        let error = Self::refused(refusal.message).code(code);
        refusal.hints.into_iter().fold(error, Self::hint)
    }
}
