//! The one action that krescue recommends next. The commands print it, and the dashboard binds a key to it.
//!
//! This file has only the data, and `present::next_step` has the text. A *cut* is a truncation of a log, a *remedy* is
//! one way to free space, and a volume is *served* if a running broker uses it.

use std::collections::BTreeSet;
use std::path::PathBuf;

use crate::check::health::diagnosis::Diagnosis;
use crate::log::FindingCode;
use crate::observe::cluster::LagCause;
use crate::plan::cleanup::{CleanerObstacle, FileInUse, Remedy};
use crate::plan::preflight::Problem;
use crate::plan::{AdminRequest, PlanCommand};
use crate::terms::command_line::Subcommand;
use crate::terms::{CommandLine, GlobalOptions, Timestamp, TopicPartition};

/// What the operator does next.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NextStep {
    pub(crate) kind: StepKind,
    /// The code of the finding or the error that the step is about.
    pub(crate) code: Option<String>,
    /// The options that name this broker in the commands that the step mentions.
    pub(crate) options: GlobalOptions,
    /// Whether this host's node is a dedicated controller, which the step must not call a broker.
    pub(crate) is_for_controller: bool,
}

/// Every step that krescue can name. All but a plan are taken by the operator, or by Kafka.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum StepKind {
    /// Applies a plan of krescue.
    Plan(PlanCommand),

    // Steps about the broker's process and its health.
    /// Nothing is left but to start the broker, with this command if its service is known.
    Start(Option<String>),
    /// Keeps a supervisor from starting the broker again, with this command of the service.
    EndCrashLoop(Option<String>),
    /// Ends a forbidden startup, with the command of the service or else by killing the process.
    StopNow { command: Option<String>, pid: Option<u32> },
    /// A stop, with this command of the service, and then the offline recovery.
    RecoverOffline(Option<String>),
    /// Waits for a startup that has begun.
    FollowStartup,
    /// Something to do about a broker that is starting or stopping.
    HandleStartup(StartupTask),
    /// Something to do about replicas that are down or behind.
    HandleReplicas(ReplicaTask),
    /// Finds out why the state of the replicas is unknown.
    FindWhyUnknown,
    /// Runs this command again with the login that the broker uses for its peers.
    LogIn(Subcommand),
    /// Frees a volume for which no step was planned yet. Kafka runs no retention in a log dir that it no longer serves.
    FreeSpace { is_served: bool },
    /// Repairs the disk of a log dir that has failed. Kafka may have taken that dir offline.
    RepairDisk { is_offline: bool },
    /// Decides about a temporary change of the cluster that is still in effect.
    RestoreOrKeepSetting,
    /// Follows a startup whose server log reports losses.
    ReviewStartupLosses,
    /// Looks at the damage that the list of problems shows.
    ReviewDamage,
    /// Runs the check again, after the operator has removed a cause if there is one.
    CheckAgain { has_cause: bool },
    /// The broker is healthy, and a stop would take this many partitions offline.
    Healthy { only_in_sync_here: u64 },
    /// There is nothing to do.
    Nothing,

    // Steps about this broker's files or configuration.
    /// Fixes a problem, and checks again. The text names the partition, and what the finding advises or reports.
    FixProblem(Box<Problem>),
    /// Follows the advice of a finding, which is shown word for word.
    FollowAdvice(Box<Problem>),
    /// Follows the advice of a diagnosis. The step's `code` is the diagnosis's `advice_code`.
    FollowDiagnosis { advice: String },
    /// Removes the cause of an error, as its `hints` say.
    RemoveErrorCause { cause: String, hints: Vec<String> },
    /// Names the Kafka version, without which a plan was refused.
    SpecifyKafkaVersion { cause: String, hints: Vec<String> },
    /// Removes the cause of the last failure, and then starts the broker with this command.
    FixFailureThenStart { failure: Box<Problem>, start: Option<String> },
    /// Removes the cause of the last failure, and then checks the batches.
    FixFailureThenCheck(Box<Problem>),
    /// Runs the check that reads batches, because only that can compare the repairs.
    ScanForRepair,
    /// Runs the check that reads batches, because nothing has read what the startup will read.
    CheckBatches,
    /// Reads all segments that may have lost their transaction indexes. That can take hours, so the operator starts it.
    VerifyTransactionIndexes(CommandLine),
    /// Continues a verification that has not read everything.
    ContinueVerification(CommandLine),
    /// Removes an unfinished swap from a partition's dir. `give_up` deletes the records instead.
    MoveSwapFilesOut { dir: PathBuf, give_up: CommandLine },
    /// Corrects a log start offset beyond the high watermark. `give_up` deletes the records instead.
    CorrectLogStart { partition: String, checkpoint: PathBuf, give_up: CommandLine },
    /// Removes the reason why damage cannot be salvaged. The damage does not forbid the start.
    AllowSalvage { partition: String, refusal: String },
    /// Makes the `copy` that a move has left the current replica.
    PutCopyInPlace { partition: TopicPartition, copy: PathBuf, place: PathBuf },
    /// Changes the broker's configuration after an evacuation. `keeps_old_disk` says that some partitions have no copy.
    ReplaceLogDir { change: String, keeps_old_disk: bool },

    // Steps about a volume. A `dir` is a log dir on it. An `amount` is the bytes to free in the `cleanup` command that
    // the step offers as an alternative. All but the previews get their code from `space_code`.
    /// Enlarges a served volume to `size` bytes, at which it no longer fills up.
    EnlargeVolume { dir: PathBuf, size: u64, amount: u64, cleaner: Option<CleanerObstacle> },
    /// Enlarges a volume by the `missing` bytes, because no cleanup frees them. Only root can use the `reserved` bytes.
    EnlargeForStart { dir: PathBuf, missing: u64, reserved: u64, obstacle: CleanupObstacle },
    /// Removes the links or snapshots that the sentence `held` names.
    ReleaseHeldSpace { dir: PathBuf, missing: u64, held: String },
    /// Removes the links to the files of a cleanup that has freed nothing. The command resumes the cleanup.
    ResumeCleanup { command: String },
    /// Frees the `missing` bytes by hand, because a cleanup would delete records in order to restore others.
    MakeRoomForUndo { path: PathBuf, missing: u64, undo: CommandLine },
    /// Chooses among the remedies that the operator has asked to see, because krescue can recommend none of them.
    ChooseRemedy { has_remedies: bool },
    /// Finds out why the best remedy cannot be planned.
    ExplainRefusal { remedy: Box<Remedy>, command: CommandLine },
    /// Stops the program that writes to `path`.
    StopWriter { path: PathBuf, dir: PathBuf, amount: u64 },
    /// Stops the producers, of `topic` if one floods the volume, before the step that starts the broker.
    StopProducers { topic: Option<String>, then: Box<NextStep> },
    /// Stops the producers of `topic` for a while, because no quota keeps them from filling a served volume.
    PauseProducers { topic: String, dir: PathBuf },
    /// Keeps the quota, because these topics would fill the volume at their earlier rates.
    KeepQuota { topics: BTreeSet<String>, dir: PathBuf },
    /// Stops the broker with this command, because it has taken `dir` offline or holds deleted files on its volume.
    Restart { dir: PathBuf, stop: Option<String>, cause: RestartCause },
    /// Asks about a file that krescue does not recognize.
    AskAboutUnknownFiles { files: Box<Remedy>, now: Timestamp, list: CommandLine },
    /// Asks about a file that only the operator can delete.
    AskAboutFileInUse { file: FileInUse, dir: PathBuf, amount: u64 },
    /// Decides whether to delete the broker's own dumps or logs, which frees `bytes` without deleting a record.
    DeleteOtherFiles { files: Box<Remedy>, bytes: u64, now: Timestamp, cleanup: CommandLine },
    /// Decides about a backup, which may be the only copy.
    DeleteBackupIfUnneeded { action: String, dir: PathBuf, amount: u64, command: String },
    /// Decides whether a topic with unknown settings may lose records. It may be compacted.
    AskAboutTopic { topic: String, action: String, arguments: Vec<String> },
    /// Waits until Kafka has moved or deleted these `bytes`.
    AwaitFreeing { dir: PathBuf, bytes: u64, within_ms: u64 },
    /// Waits for these `seconds`, after which the writes to `dir` show the effect of the quota.
    AwaitQuota { dir: PathBuf, seconds: u64 },
    /// Waits with lifting a quota until the copies that relieve `dir` have ended.
    AwaitMove { dir: PathBuf },
    /// Waits until Kafka has rolled the active segments of `topic`, which takes a new record.
    AwaitRoll { topic: String, dir: PathBuf, amount: u64 },
    /// Waits until the replicas are in sync, because their rates are unknown until then.
    AwaitCatchUp { dir: PathBuf },
    /// Waits, because the writes have risen too recently to size a limit by them.
    AwaitSteadyRate { dir: PathBuf },
    /// Waits until the leader of `partition` has removed the segments that it has deleted.
    AwaitLeaderDeletion { partition: TopicPartition, cleanup: CommandLine },
    /// Previews the moves that even out the log dirs.
    PreviewBalance,
    /// Previews the deletion of the stale files of a stopped broker.
    PreviewStaleFiles,

    // Steps about other brokers or clients.
    /// Starts brokers that may have the records which these partitions would lose. `give_up` proceeds without them.
    StartOtherBrokers { brokers: Vec<i32>, partitions: Vec<String>, give_up: CommandLine },
    /// Starts the other voters first, because this one has lost metadata records.
    StartVoters,
    /// Something that the operator of a dedicated controller does.
    Quorum(QuorumTask),
    /// Waits until one of the `brokers` leads. They have the records that the `partitions` would lose.
    AwaitLeader { brokers: Vec<i32>, partitions: Vec<String>, give_up: CommandLine },
    /// Brings back replicas that may have more than the running ones. `elect` proceeds without them.
    BringBackReplicas { brokers: BTreeSet<i32>, elect: String },
    /// Elects no leader while these running brokers do not answer.
    DelayElection { unanswered: Vec<i32> },
    /// Verifies and salvages the leader's replica. `is_here` says that this host has it.
    RepairLeader { leader: i32, is_here: bool, verify: String, salvage: String },
    /// Applies the remedy for a replica's cause. Its broker `may_be_gone` for good.
    FixReplica { partition: TopicPartition, broker: i32, remedy: &'static str, may_be_gone: bool },
    /// Checks this host's broker before it is started.
    CheckStoppedBroker,
    /// Checks a broker that does not answer. `is_here` says that it is this host's.
    CheckSilentBroker { id: i32, is_here: bool },
    /// Samples the replicas for longer, because the cause of their lag is not known yet.
    SampleLonger { broker: i32 },
    /// Waits until the replicas of `broker` are in sync.
    AwaitSync { broker: i32 },
    /// Gets access to the topics that this login may not see.
    AllowHiddenTopics,
    /// Lowers a `min.insync.replicas` that all replicas of `topic` together do not reach.
    LowerMinIsr { topic: String },
    /// Restores a temporary change of several topics once the volumes have room.
    RestoreTopics { count: usize, restore: CommandLine },
    /// Restores one temporary change, once the condition `when` holds.
    RestoreSetting { setting: String, when: RestoreCondition, restore: CommandLine },
    /// Keeps a change that was just applied, or restores it later.
    KeepOrRestoreLater { keeps: bool, command: String },
    /// Runs the reports on clients that lost records may have harmed. Each has its reason.
    CheckClients { reasons: Vec<&'static str>, commands: Vec<CommandLine> },
    /// Follows the `advice` about a transaction that hangs.
    ResolveTransaction { partition: TopicPartition, advice: String },
    /// Resets the groups that have committed beyond a cut. The `busy` ones have members.
    ResetGroups { busy: BTreeSet<String>, reset: CommandLine },
    /// Resets the groups that have committed beyond a cut, once the broker is running.
    ResetGroupsLater(CommandLine),
    /// Starts the broker, with this command of its service, while the `consumers` that need a reset stay stopped.
    StartWithoutConsumers { consumers: Consumers, start: Option<String> },
    /// Resets the consumers that `StartWithoutConsumers` kept stopped. Its plan needs the running broker.
    ResetAfterStart(Consumers),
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

/// Why to look at the replicas.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum ReplicaTask {
    /// The cluster does not use this broker.
    CheckNetwork,
    /// Replicas are down or behind, so that partitions are unavailable.
    BringBack,
    /// A follower does not catch up, for this cause if that is known.
    FixStuckFollower(Option<LagCause>),
    /// The replicas of this broker, or of a peer, are behind.
    WatchLag { is_peer: bool, is_shrinking: bool },
    /// Another broker is down, or else one of its log dirs is.
    HelpPeer { peer: i32, is_down: bool },
}

// No rate of a cause is NaN.
impl Eq for ReplicaTask {}

/// Why no cleanup frees enough.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum CleanupObstacle {
    /// The volume has nothing that a cleanup may delete.
    NothingToDelete,
    /// Only the topic that fills the volume may lose records. `any_topic` is the cleanup that takes others too.
    TopicFills { topic: String, any_topic: CommandLine },
    /// These sentences say which precondition of the plan has failed, or what a compaction lacks.
    Refused(String),
}

/// Why the broker is restarted without freeing the log dir first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RestartCause {
    /// The offline log dir has room, so it needs only the restart.
    DirIsOffline,
    /// The broker still has files of the offline log dir open.
    FilesAreOpen,
    /// Only moves can free the log dir, and those need a stopped broker.
    NeedsMoves,
    /// The log dir is in use, and the broker keeps deleted files of this size open.
    HoldsDeletedFiles(u64),
}

/// The consumers whose commits can be beyond the end of a log that has lost records.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Consumers {
    OfGroups(BTreeSet<String>),
    /// Not all commits were read, so it is any consumer of these partitions.
    OfPartitions(BTreeSet<String>),
}

/// What the operator of a dedicated controller does about its quorum.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum QuorumTask {
    /// Starts the voters with these ids.
    StartVoters(Vec<i32>),
    /// Finds out why this node does not fetch from the `leader`.
    CheckNetwork { leader: i32 },
    /// Removes the voter whose disk was replaced, and adds it with its new log dir.
    AddVoterAgain(i32),
    /// Waits until the node with this id has caught up.
    AwaitCatchUp(i32),
    /// Waits until the voters have elected a leader.
    AwaitElection,
    /// Gets access to the leader, which krescue could not ask.
    LogIn,
    /// The quorum works, but partitions refuse writes.
    BringBackBrokers,
}

/// What must be true before a temporary change is restored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RestoreCondition {
    VolumesHaveSpace,
    ProducersCannotRefill,
    SegmentsAreDeleted,
    /// The restore may delete records or be refused, so the operator must read its plan first.
    PlanWasRead,
}

impl StepKind {
    /// Checks whether the step stops a startup, or a supervisor's restarts. It comes before any other step.
    pub(crate) fn is_stop(&self) -> bool {
        matches!(self, Self::EndCrashLoop(_) | Self::StopNow { .. } | Self::RecoverOffline(_))
    }

    pub(crate) fn is_about_volume(&self) -> bool {
        self.space_code().is_some()
            || matches!(self, Self::StopProducers { .. } | Self::PreviewBalance | Self::PreviewStaleFiles)
    }

    /// Checks whether the step is to wait until Kafka has relieved a volume.
    pub(crate) fn awaits_space(&self) -> bool {
        matches!(
            self,
            Self::AwaitFreeing { .. }
                | Self::AwaitQuota { .. }
                | Self::AwaitMove { .. }
                | Self::AwaitRoll { .. }
                | Self::AwaitCatchUp { .. }
                | Self::AwaitSteadyRate { .. }
                | Self::AwaitLeaderDeletion { .. }
        )
    }

    /// Returns the code of a step about a volume. A preview has none.
    fn space_code(&self) -> Option<&str> {
        if self.awaits_space() {
            return Some("freeing_space");
        }
        Some(match self {
            Self::EnlargeVolume { .. }
            | Self::EnlargeForStart { .. }
            | Self::ReleaseHeldSpace { .. }
            | Self::ResumeCleanup { .. }
            | Self::MakeRoomForUndo { .. }
            | Self::ChooseRemedy { .. }
            | Self::ExplainRefusal { .. }
            | Self::StopWriter { .. } => "no_space",
            Self::StopProducers { then, .. } if matches!(then.kind, Self::Start(_)) => NextStep::STOP_PRODUCERS,
            Self::StopProducers { then, .. } => return then.code.as_deref(),
            Self::PauseProducers { .. } => NextStep::STOP_PRODUCERS,
            Self::KeepQuota { .. } => "keep_quota",
            Self::Restart { cause: RestartCause::HoldsDeletedFiles(_), .. } => "held_files",
            Self::Restart { .. } => "dir_offline",
            Self::AskAboutUnknownFiles { .. }
            | Self::AskAboutFileInUse { .. }
            | Self::DeleteOtherFiles { .. }
            | Self::DeleteBackupIfUnneeded { .. } => NextStep::OTHER_FILES,
            Self::AskAboutTopic { .. } => "name_topic",
            _ => return None,
        })
    }
}

impl From<StepKind> for NextStep {
    fn from(kind: StepKind) -> Self {
        let code = if kind.is_stop() { Some("stop_broker") } else { kind.space_code() };
        Self { code: code.map(str::to_owned), kind, options: GlobalOptions::NONE, is_for_controller: false }
    }
}

impl NextStep {
    /// The code of the step that brings other nodes back first.
    pub(crate) const OTHER_REPLICAS: &str = "other_replicas";

    /// The code of the steps about commits that are beyond a cut.
    pub(crate) const BEYOND_CUT: &str = "commit_beyond_cut";

    /// The code of the steps about files that are not Kafka's.
    pub(crate) const OTHER_FILES: &str = "other_files";

    pub(crate) const STOP_PRODUCERS: &str = "stop_producers";

    pub(crate) const NOTHING: Self =
        Self { kind: StepKind::Nothing, code: None, options: GlobalOptions::NONE, is_for_controller: false };

    /// Returns the step that applies a plan for the files of this broker.
    pub(crate) fn plan(action: String, arguments: Vec<String>) -> Self {
        StepKind::Plan(PlanCommand { action, arguments, change: None, is_lasting: false }).into()
    }

    /// Returns the step that a finding names itself.
    pub(crate) fn fix_problem(problem: &Problem) -> Self {
        Self::from(StepKind::FixProblem(Box::new(problem.clone()))).with_finding_code(problem.finding.code)
    }

    pub(super) fn follow_advice(problem: &Problem) -> Self {
        Self::from(StepKind::FollowAdvice(Box::new(problem.clone()))).with_finding_code(problem.finding.code)
    }

    pub(crate) fn with_code(self, code: &str) -> Self {
        Self { code: Some(code.to_owned()), ..self }
    }

    pub(crate) fn with_finding_code(self, code: FindingCode) -> Self {
        Self { code: Some(code.name()), ..self }
    }

    pub(crate) fn with_options(self, options: GlobalOptions) -> Self {
        Self { options, ..self }
    }

    pub(crate) fn plan_command(&self) -> Option<&PlanCommand> {
        if let StepKind::Plan(command) = &self.kind { Some(command) } else { None }
    }

    /// Returns the request of a step that changes the running cluster.
    pub(crate) fn admin_request(&self) -> Option<&AdminRequest> {
        self.plan_command()?.change.as_deref()
    }

    pub(crate) fn arguments(&self) -> Option<&[String]> {
        Some(&self.plan_command()?.arguments)
    }

    pub(crate) fn has_code(&self, code: &str) -> bool {
        self.code.as_deref() == Some(code)
    }

    /// Checks whether a plan depends on the Kafka version, which the operator must name.
    pub(crate) fn asks_for_version(&self) -> bool {
        matches!(self.kind, StepKind::SpecifyKafkaVersion { .. })
    }
}

impl Diagnosis {
    /// Returns the step that fixes the diagnosed problem: krescue's plan if there is one, or else the advice.
    pub(crate) fn step(&self) -> NextStep {
        let kind = match &self.command {
            Some(command) => StepKind::Plan(command.clone()),
            None => StepKind::FollowDiagnosis { advice: self.advice.clone() },
        };
        NextStep::from(kind).with_code(self.advice_code)
    }
}
