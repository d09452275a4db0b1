//! The ways to repair a metadata log.

use serde::{Deserialize, Serialize};

use crate::plan::Class;
use crate::terms::command_line::Subcommand;

/// The file that keeps Kafka from starting while `__cluster_metadata-0` is being changed.
///
/// Kafka reads an offset from the name of every `.cleaned` file before it loads or recovers a segment, and exits if
/// there is none. Its error message quotes the name.
pub(crate) const GUARD_FILE: &str = "krescue-is-repairing.cleaned";

/// How a plan repairs the metadata log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum MetadataMethod {
    /// Removes damaged files. The remaining files hold all metadata.
    RemoveFiles,
    /// Replaces the log with the quorum leader's, or else empties it so that the node fetches it.
    Refetch,
    /// Replaces the log with the copy of another node.
    Copy,
    /// Writes all records into one new snapshot.
    Merge,
    /// Writes the valid records into one new snapshot, and replaces the lost ones from the partition dirs.
    MergeWithLoss,
    /// Writes a new snapshot from the partition dirs.
    Rebuild,
    /// Makes this node the only voter.
    SingleVoter,
    /// Leaves the log as it is, and only renames `-stray` dirs back.
    RestoreStrays,
}

impl MetadataMethod {
    /// Returns the risk class: C if committed metadata may be lost.
    pub(crate) fn class(self) -> Class {
        match self {
            Self::MergeWithLoss | Self::Rebuild | Self::SingleVoter => Class::C,
            _ => Class::B,
        }
    }

    /// Returns the subcommand that makes and applies such a plan.
    pub(crate) fn subcommand(self) -> Subcommand {
        match self {
            Self::Rebuild => Subcommand::MetadataRebuild,
            Self::SingleVoter => Subcommand::MetadataQuorum,
            _ => Subcommand::MetadataRepair,
        }
    }
}
