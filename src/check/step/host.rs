//! The steps on this host that krescue cannot take for the operator.

use std::path::PathBuf;

use super::{NextStep, StepKind};
use crate::plan::preflight::Problem;
use crate::terms::{CommandLine, TopicPartition};

/// Something that the operator does about this broker's files or configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum HostStep {
    /// Fixes a problem as its finding says, and checks again.
    FixProblem(Problem),
    /// Follows the advice of a finding that is a whole step.
    FollowAdvice(Problem),
    /// Follows the advice of a diagnosis. The step has its code.
    CureDiagnosis {
        advice: String,
    },
    RemoveRefusal {
        cause: String,
        hints: Vec<String>,
    },
    /// The same, if the cause is an unknown Kafka version.
    NameVersion {
        cause: String,
        hints: Vec<String>,
    },
    /// Removes the cause of the last failure, and then starts the broker with this command.
    CureThenStart {
        failure: Problem,
        start: Option<String>,
    },
    /// The same, with a check of the batches in place of the start.
    CureThenCheck(Problem),
    /// Runs the check that reads batches, because only that can compare the repairs.
    FindRepair,
    /// Runs that check, because nothing has read what the startup will read.
    CheckBatches,
    /// Reads all segments that may have lost their transaction indexes. That can take hours, so no trial plan does it.
    VerifyTransactionIndexes(CommandLine),
    ContinueVerification(CommandLine),
    /// Removes an unfinished swap from a partition's dir. `give_up` deletes the records instead.
    MoveSwapFilesOut {
        dir: PathBuf,
        give_up: CommandLine,
    },
    CorrectLogStart {
        partition: String,
        checkpoint: PathBuf,
        give_up: CommandLine,
    },
    /// Removes the reason why damage cannot be salvaged. The damage does not forbid the start.
    AllowSalvage {
        partition: String,
        refusal: String,
    },
    /// Makes the `copy` that a move has left the current replica.
    PutCopyInPlace {
        partition: TopicPartition,
        copy: PathBuf,
        place: PathBuf,
    },
    /// Changes the broker's configuration after an evacuation.
    ReplaceLogDir {
        change: String,
        keeps_old_disk: bool,
    },
}

/// What to do about a process that does not serve.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StartupTask {
    CheckDisks,
    CheckControllers,
    /// Applies this remedy for a known error of the registration.
    AllowRegistration(&'static str),
    AwaitExit,
    /// Kills the process with this id, whose recovery delays its shutdown.
    Kill(u32),
    /// Waits for another krescue, which has locked the log dirs.
    AwaitJob,
}

impl From<HostStep> for NextStep {
    fn from(step: HostStep) -> Self {
        StepKind::Host(Box::new(step)).into()
    }
}

impl NextStep {
    /// Returns the step that a finding names itself.
    pub(crate) fn fix(problem: &Problem) -> Self {
        Self::from(HostStep::FixProblem(problem.clone())).about(problem.finding.code)
    }
}
