//! The steps about a volume that krescue cannot take for the operator.

use std::collections::BTreeSet;
use std::path::PathBuf;

use super::{NextStep, StepKind};
use crate::plan::cleanup::{CleanerObstacle, FileInUse, Remedy};
use crate::terms::{CommandLine, Timestamp, TopicPartition};

/// Something that the operator does about a volume. A `dir` is a log dir on it, and an `amount` is the size of the
/// cleanup that lists the other ways.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum SpaceStep {
    /// Enlarges a served volume to `size` bytes, with which it fits for good.
    EnlargeVolume {
        dir: PathBuf,
        size: u64,
        amount: u64,
        cleaner: Option<CleanerObstacle>,
    },
    /// Enlarges a volume by the `missing` bytes, because no cleanup frees them. It reserves some for root.
    EnlargeForStart {
        dir: PathBuf,
        missing: u64,
        reserved: u64,
        obstacle: CleanupObstacle,
    },
    /// Removes the links or snapshots that the sentence `held` names.
    ReleaseSpace {
        dir: PathBuf,
        missing: u64,
        held: String,
    },
    /// The same for the files of a cleanup that has freed nothing. The command resumes it.
    ResumeCleanup {
        command: String,
    },
    MakeRoomForUndo {
        path: PathBuf,
        missing: u64,
        undo: CommandLine,
    },
    /// Chooses from a list that the operator has asked for, and that has no best row.
    ChooseWay {
        has_ways: bool,
    },
    /// Finds out why the best remedy cannot be planned.
    ExplainRefusal {
        remedy: Remedy,
        command: CommandLine,
    },
    /// Stops the program that writes to `path`.
    StopWriter {
        path: PathBuf,
        dir: PathBuf,
        amount: u64,
    },
    /// Stops the producers, of `topic` if one floods the volume, before the step that starts the broker.
    StopProducers {
        topic: Option<String>,
        then: NextStep,
    },
    /// Stops the producers of `topic` for a while, because no quota keeps them from filling a served volume.
    PauseProducers {
        topic: String,
        dir: PathBuf,
    },
    /// Keeps the quota, because these topics would fill the volume at their earlier rates.
    KeepQuota {
        topics: BTreeSet<String>,
        dir: PathBuf,
    },
    /// Stops the broker with this command, because it has taken `dir` offline or holds deleted files on its volume.
    Restart {
        dir: PathBuf,
        stop: Option<String>,
        cause: RestartCause,
    },
    /// Asks about a file that krescue does not recognize.
    AskOwner {
        files: Remedy,
        now: Timestamp,
        list: CommandLine,
    },
    /// Asks about a file that only the operator can delete.
    AskAboutFileInUse {
        file: FileInUse,
        dir: PathBuf,
        amount: u64,
    },
    /// Decides about the broker's own dumps or logs, which spares `bytes` of records.
    DeleteOtherFiles {
        files: Remedy,
        bytes: u64,
        now: Timestamp,
        cleanup: CommandLine,
    },
    /// Decides about a backup, which may be the only copy.
    DeleteIfUnneeded {
        action: String,
        dir: PathBuf,
        amount: u64,
        command: String,
    },
    /// Decides whether a topic with unknown settings may lose records. It may be compacted.
    NameTopic {
        topic: String,
        action: String,
        arguments: Vec<String>,
    },
    /// Waits until Kafka has moved or deleted these `bytes`.
    AwaitFreeing {
        dir: PathBuf,
        bytes: u64,
        within_ms: u64,
    },
    /// Waits for these `seconds`, after which the writes to `dir` show the effect of the quota.
    AwaitQuota {
        dir: PathBuf,
        seconds: u64,
    },
    /// Waits with lifting a quota until the copies that relieve `dir` have ended.
    AwaitMove {
        dir: PathBuf,
    },
    AwaitRoll {
        topic: String,
        dir: PathBuf,
        amount: u64,
    },
    /// Waits until the replicas are in sync, because their rates are unknown until then.
    AwaitCatchUp {
        dir: PathBuf,
    },
    /// Waits, because the writes have risen too recently to size a limit by them.
    AwaitSteadyRate {
        dir: PathBuf,
    },
    /// Waits until the leader of `partition` has removed the segments that it has deleted.
    AwaitLeaders {
        partition: TopicPartition,
        cleanup: CommandLine,
    },
    PreviewBalance,
    PreviewStaleFiles,
}

/// Why no cleanup frees enough.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum CleanupObstacle {
    NothingToDelete,
    /// Only the topic that fills the volume may lose records. `any_topic` is the cleanup that takes others too.
    TopicFills {
        topic: String,
        any_topic: CommandLine,
    },
    /// These sentences say why the gate has refused the plan, or what a compaction lacks.
    Refused(String),
}

/// Why a log dir is not freed before the restart.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RestartCause {
    HasRoom,
    FilesAreOpen,
    NeedsMoves,
    /// The log dir is in use, and the broker keeps deleted files of this size open.
    HoldsDeletedFiles(u64),
}

impl SpaceStep {
    /// The code of the steps about files that are not Kafka's.
    pub(crate) const OTHER_FILES: &str = "other_files";
    pub(crate) const STOP_PRODUCERS: &str = "stop_producers";

    /// Checks whether the step is to wait for Kafka.
    pub(crate) fn is_wait(&self) -> bool {
        matches!(
            self,
            Self::AwaitFreeing { .. }
                | Self::AwaitQuota { .. }
                | Self::AwaitMove { .. }
                | Self::AwaitRoll { .. }
                | Self::AwaitCatchUp { .. }
                | Self::AwaitSteadyRate { .. }
                | Self::AwaitLeaders { .. }
        )
    }

    fn code(&self) -> Option<&str> {
        if self.is_wait() {
            return Some("freeing_space");
        }
        Some(match self {
            Self::StopProducers { then, .. } if matches!(then.kind, StepKind::Start(_)) => Self::STOP_PRODUCERS,
            Self::StopProducers { then, .. } => return then.code.as_deref(),
            Self::PauseProducers { .. } => Self::STOP_PRODUCERS,
            Self::KeepQuota { .. } => "keep_quota",
            Self::Restart { cause: RestartCause::HoldsDeletedFiles(_), .. } => "held_files",
            Self::Restart { .. } => "dir_offline",
            Self::AskOwner { .. }
            | Self::AskAboutFileInUse { .. }
            | Self::DeleteOtherFiles { .. }
            | Self::DeleteIfUnneeded { .. } => Self::OTHER_FILES,
            Self::NameTopic { .. } => "name_topic",
            Self::PreviewBalance | Self::PreviewStaleFiles => return None,
            _ => "no_space",
        })
    }
}

impl From<SpaceStep> for NextStep {
    fn from(step: SpaceStep) -> Self {
        Self { code: step.code().map(str::to_owned), ..StepKind::Space(Box::new(step)).into() }
    }
}
