//! Checks, shows and repairs a node's KRaft metadata log.

mod backup;
pub(crate) mod follower;
mod node;
mod other_nodes;
mod plans;

use super::{ErrorCode, OpError};
use crate::plan::metadata::{MetadataRefusal, RefusalKind};

pub(crate) use crate::host::metadata::{committed_image, read_local_node};
pub(crate) use backup::{
    better_backup, forgotten_text, forgotten_topics_problem, read_backup, save_backup, with_substitute_settings,
};
pub(crate) use node::{export_facts, inspect_for_plan, inspect_node, ways_to_end_repair};
pub(crate) use other_nodes::stopped_brokers;
pub(crate) use plans::{MetadataPlanner, check_still_safe, recommended_request};

impl From<MetadataRefusal> for OpError {
    fn from(refusal: MetadataRefusal) -> Self {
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
