//! What the operator asks to have planned for the log dirs of a broker. The command line and the dashboard build the
//! same [`Request`]. The *hand-over* is how a recovery leaves a log dir to Kafka: `Verify` updates the recovery points,
//! and `Clean` also writes the clean shutdown marker.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use crate::format::file_name::DirName;
use crate::plan::cleanup::CleanupRequest;
use crate::plan::metadata::MetadataMethod;
use crate::plan::salvage::SalvageChoices;
use crate::plan::{HandOver, OnLoss, PartitionPlan, PlanKind, TruncationTarget, WrongIndex};
use crate::terms::TopicPartition;
use crate::terms::command_line::Subcommand;

/// An operation on the log dirs of a broker. The backup and the sources of facts come from the settings of the run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Request {
    Recover(RecoverRequest),
    Truncate {
        partition: TopicPartition,
        target: TruncationTarget,
        hand_over: Option<HandOver>,
    },
    Salvage(TopicPartition, SalvageChoices),
    /// Repairs the problems that the preflight rules find.
    Fix,
    /// Rebuilds the indexes that a verification of these partitions found wrong. No partitions means all.
    RebuildIndexes(Vec<TopicPartition>, BTreeSet<WrongIndex>),
    /// Accepts the losses that have already happened.
    AcceptLoss,
    Cleanup(CleanupRequest),
    Move {
        partition: TopicPartition,
        to: String,
    },
    Balance {
        tolerance: u8,
    },
    /// Copies a log dir off a failing disk, or salvages the copies.
    Evacuate(EvacuationRequest),
    Metadata(MetadataAction, MetadataInputs),
    /// Undoes the applied plan whose hash starts with these digits.
    Undo(String),
}

impl Request {
    /// Returns the recovery of the whole broker, without decisions.
    pub fn recovery(hand_over: HandOver) -> Self {
        Self::Recover(RecoverRequest::default().with_preferred_hand_over(hand_over))
    }

    /// Returns a repair of the metadata log without inputs from other nodes.
    pub(crate) fn metadata_repair() -> Self {
        Self::Metadata(MetadataAction::Repair { refetch: false }, MetadataInputs::default())
    }

    pub(crate) fn recovers_whole_broker(&self) -> bool {
        matches!(self, Self::Recover(recovery) if recovery.partitions.is_empty())
    }

    /// Returns the same recovery or truncation with another hand-over. No other request has one.
    pub(crate) fn with_hand_over(self, hand_over: HandOver) -> Self {
        match self {
            Self::Recover(recovery) => Self::Recover(recovery.with_preferred_hand_over(hand_over)),
            Self::Truncate { partition, target, .. } => {
                Self::Truncate { partition, target, hand_over: Some(hand_over) }
            }
            other => other,
        }
    }

    pub(crate) fn command_name(&self) -> &'static str {
        self.subcommand_kind().name()
    }

    pub(crate) fn subcommand_kind(&self) -> Subcommand {
        match self {
            Self::Recover(_) => Subcommand::Recover,
            Self::Truncate { .. } => Subcommand::Truncate,
            Self::Salvage(..) => Subcommand::Salvage,
            Self::Fix => Subcommand::Preflight,
            Self::RebuildIndexes(..) => Subcommand::Verify,
            Self::AcceptLoss => Subcommand::AcceptLoss,
            Self::Cleanup(_) => Subcommand::Cleanup,
            Self::Move { .. } => Subcommand::Move,
            Self::Balance { .. } => Subcommand::Balance,
            Self::Evacuate(_) => Subcommand::Evacuate,
            Self::Metadata(action, _) => action.method().subcommand(),
            Self::Undo(_) => Subcommand::Undo,
        }
    }

    /// Returns the kind of plan that answers the request; `None` for an undo, which has the kind of the undone plan.
    pub(crate) fn plan_kind(&self) -> Option<PlanKind> {
        Some(match self {
            Self::Recover(_) => PlanKind::Recover,
            Self::Truncate { .. } => PlanKind::Truncate,
            Self::Salvage(..) => PlanKind::Salvage,
            Self::Fix | Self::RebuildIndexes(..) | Self::AcceptLoss => PlanKind::Mend,
            Self::Cleanup(_) => PlanKind::CleanUp,
            Self::Move { .. } | Self::Balance { .. } | Self::Evacuate(_) => PlanKind::Move,
            Self::Metadata(action, _) => PlanKind::Metadata(action.method()),
            Self::Undo(_) => return None,
        })
    }

    pub(crate) fn takes_quarantine(&self) -> bool {
        self.subcommand_kind().takes_quarantine()
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct RecoverRequest {
    pub(crate) hand_over: Option<HandOver>,
    /// No partitions means all.
    pub(crate) partitions: Vec<TopicPartition>,
    /// The repair that the operator has chosen for each of these damaged partitions.
    pub(crate) decisions: Vec<(TopicPartition, OnLoss)>,
    pub(crate) unnamed: UnnamedPartitions,
    /// Whether the partitions without a decision get Kafka's result.
    pub(crate) like_kafka: bool,
    /// Whether to recover as after a crash, even where a clean shutdown marker exists.
    pub(crate) distrusts_marker: bool,
    /// A copy of a partition or of the log dir, from which a salvage takes the damaged batches.
    pub(crate) from: Option<PathBuf>,
}

/// The value of `--decide` that picks the repair with the least loss for every damaged partition that is not named.
pub(crate) const REST_BEST: &str = "rest=best";

/// What becomes of the damaged partitions that the operator has not named.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) enum UnnamedPartitions {
    #[default]
    Undecided,
    /// Planning finds the best option of each.
    Best,
    /// Planning has found these best options. They are also in `decisions`, and a printed command need not list them.
    Found(BTreeMap<TopicPartition, OnLoss>),
}

impl RecoverRequest {
    /// Returns `Clean`, or `Verify` if the request leaves damage in place or covers only some partitions. The marker
    /// would make Kafka skip the recovery of the whole log dir, including the partitions that still need one.
    fn default_hand_over(&self) -> HandOver {
        let leaves_damage = self.decisions.iter().any(|(_, choice)| *choice == OnLoss::Leave);
        if leaves_damage || !self.partitions.is_empty() { HandOver::Verify } else { HandOver::Clean }
    }

    pub(crate) fn effective_hand_over(&self) -> HandOver {
        self.hand_over.unwrap_or_else(|| self.default_hand_over())
    }

    /// Sets the hand-over. `Clean` is stored as `None`, so that `default_hand_over` can still choose `Verify`.
    pub(crate) fn with_preferred_hand_over(mut self, hand_over: HandOver) -> Self {
        let is_default = hand_over == HandOver::Clean || hand_over == self.default_hand_over();
        self.hand_over = if is_default { None } else { Some(hand_over) };
        self
    }

    pub(crate) fn has_no_decision_for(&self, log: &PartitionPlan) -> bool {
        !self.decisions.iter().any(|(partition, _)| Some(partition) == log.topic_partition.as_ref())
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MetadataAction {
    /// The repair that fits the node's role. With `refetch`, even an undamaged log is replaced.
    Repair {
        refetch: bool,
    },
    Rebuild,
    SingleVoter,
}

impl MetadataAction {
    /// Returns a method that identifies the action's subcommand. For a repair, `Merge` stands for all its methods.
    pub(crate) fn method(self) -> MetadataMethod {
        match self {
            Self::Repair { .. } => MetadataMethod::Merge,
            Self::Rebuild => MetadataMethod::Rebuild,
            Self::SingleVoter => MetadataMethod::SingleVoter,
        }
    }
}

/// What the operator brings from other nodes.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct MetadataInputs {
    /// Another node's metadata log.
    pub(crate) from: Option<PathBuf>,
    /// The files of `metadata export`.
    pub(crate) facts: Vec<PathBuf>,
    /// The file that `metadata backup` wrote. The path `none` keeps a rebuild from using this host's newest backup.
    pub(crate) backup: Option<PathBuf>,
    pub(crate) features: BTreeMap<String, i16>,
    /// Whether to go on although nodes or partitions are missing.
    pub(crate) allow_missing: bool,
    /// Whether controllers that do not answer count as stopped.
    pub(crate) assume_stopped: bool,
    /// Whether the operator states that no topic setting changed after the last readable metadata record.
    pub(crate) trust_settings: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct EvacuationRequest {
    pub(crate) source: PathBuf,
    /// No targets means all other log dirs that are writable.
    pub(crate) targets: Vec<PathBuf>,
    /// A log dir of another broker, for the salvage.
    pub(crate) from: Option<PathBuf>,
    /// Whether the operator states that no other replica has the unreadable records, so they may be dropped.
    pub(crate) no_other_copy: bool,
}

impl EvacuationRequest {
    pub(crate) fn new(source: PathBuf, targets: Vec<PathBuf>) -> Self {
        Self { source, targets, from: None, no_other_copy: false }
    }
}

/// Returns the partition by which a request names the dir `dir_name`; `None` if that is no partition's dir.
pub(crate) fn partition_of_dir(dir_name: &str) -> Option<TopicPartition> {
    DirName::parse(dir_name).partition().cloned()
}
