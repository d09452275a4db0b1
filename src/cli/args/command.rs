//! Every command of the binary.

use std::path::PathBuf;

use clap::Subcommand;

use super::demo::DemoArgs;
use super::{
    AcceptLossArgs, AuditArgs, BalanceArgs, CleanupArgs, CleanupChoiceArgs, CompletionsArgs, CordonArgs,
    DeleteRecordsArgs, DumpArgs, ElectArgs, EvacuateArgs, ExportArgs, GroupsArgs, JobArgs, JobsArgs, MetadataArgs,
    MirrorArgs, MoreRecoverArgs, MoveArgs, PreflightArgs, PrescanArgs, QuarantineAction, QuotaArgs, ReassignmentArgs,
    RecoverArgs, ReplayArgs, ReplicasArgs, RescuePodArgs, RetentionArgs, SalvageArgs, ScanArgs, SegmentsArgs,
    StatusArgs, StopArgs, TransactionsArgs, TruncateArgs, UndoArgs, VerifyArgs, VolumesArgs, WatchArgs,
};
use crate::terms::TopicPartition;

/// The commands.
#[derive(Debug, Subcommand)]
pub(in crate::cli) enum Command {
    /// Try the dashboard on sample data from real brokers
    Demo(DemoArgs),
    /// Check the batches, checksums and indexes of every partition
    Scan(ScanArgs),
    /// Check every batch and index entry; can resume and fix indexes
    Verify(VerifyArgs),
    /// Recover the partitions of a stopped broker after a crash
    Recover {
        #[command(flatten)]
        args: RecoverArgs,
        #[command(flatten)]
        more: MoreRecoverArgs,
    },
    /// Check whether it is safe to start or stop the broker
    Preflight(PreflightArgs),
    /// Keep scanning a running broker, so that recovery takes seconds
    Prescan(PrescanArgs),
    /// Delete a partition's newest records on a stopped broker
    Truncate(TruncateArgs),
    /// Check, show, repair or rebuild the KRaft metadata log
    Metadata(MetadataArgs),
    /// Repair a corrupt partition, losing only the damaged bytes
    Salvage(SalvageArgs),
    /// Show which segments retention will delete, when and why
    Segments(SegmentsArgs),
    /// Decode a segment, index, snapshot or checkpoint file
    Dump(DumpArgs),
    /// Print a topic's records as JSON lines, also past damage
    Export(ExportArgs),
    /// Print a Kubernetes pod that mounts a broker's volumes
    RescuePod(RescuePodArgs),
    /// Show the state of the broker and its log dirs
    Status(StatusArgs),
    /// Show what fills each log dir's volume and when it will be full
    Volumes(VolumesArgs),
    /// Show which replicas lag, by how much and why
    Replicas {
        #[command(flatten)]
        args: ReplicasArgs,
        #[command(flatten)]
        reassignment: ReassignmentArgs,
    },
    /// Delete stale files or old segments, the safest first
    Cleanup {
        #[command(flatten)]
        args: CleanupArgs,
        #[command(flatten)]
        choices: CleanupChoiceArgs,
    },
    /// Show, change or restore a topic's retention
    Retention {
        #[command(flatten)]
        args: RetentionArgs,
        /// Further topics, which change in the same plan
        #[arg(value_name = "MORE", value_parser = crate::cli::value::parse_further_topic)]
        more_topics: Vec<String>,
        /// Keep krescue's changes of the topic for good, and forget the old values
        #[arg(long, conflicts_with_all = ["set", "reset", "restore", "wait_freed"])]
        keep: bool,
    },
    /// Delete a partition's records before an offset or a time
    DeleteRecords(DeleteRecordsArgs),
    /// Limit how fast producers can write
    Quota {
        #[command(flatten)]
        args: QuotaArgs,
        /// Keep krescue's quota for good, and forget the old value
        #[arg(long, group = "cap")]
        keep: bool,
    },
    /// Move a replica to another log dir of the same broker
    Move(MoveArgs),
    /// Even out the log dirs of a broker with the fewest moves
    Balance(BalanceArgs),
    /// Find hanging transactions, or abort one
    Transactions(TransactionsArgs),
    /// Keep new replicas out of a log dir (Kafka 4.3 and later)
    Cordon(CordonArgs),
    /// Follow a broker's startup until it is up or has failed
    Watch(WatchArgs),
    /// Play a recording of the dashboard or of watch
    Replay(ReplayArgs),
    /// Undo an applied plan from its backup in the quarantine
    Undo(UndoArgs),
    /// List or delete backups, or save deleted records
    #[command(subcommand)]
    Quarantine(QuarantineAction),
    /// Inspect flows, translate offsets and fail over consumer groups
    Mirror(MirrorArgs),
    /// Show who applied, undid or purged what
    Audit(AuditArgs),
    /// List running and finished jobs
    Jobs(JobsArgs),
    /// Stop a job after its current step
    Stop(StopArgs),
    /// Print a shell completion script
    Completions(CompletionsArgs),
    /// Print the manual page in roff format
    Man,
    /// Runs a job from the state dir. Only krescue itself starts this.
    #[command(name = "__job", hide = true)]
    Job(JobArgs),
    /// Accept the loss of records that are gone, to allow a start
    AcceptLoss(AcceptLossArgs),
    /// Copy the partitions of a failing disk to other disks
    Evacuate(EvacuateArgs),
    /// Make the best replica the leader of partitions that have none
    Elect(ElectArgs),
    /// Show consumer groups, or reset those that would skip records
    Groups(GroupsArgs),
    /// Explain the code of a finding, lint or error, and its fix
    Explain {
        /// The code to explain [default: list all codes]
        #[arg(value_name = "CODE")]
        code: Option<String>,
        /// Print JSON lines
        #[arg(long)]
        json: bool,
    },
    // clap's `help` accepts only commands, so each help topic is a hidden command.
    #[command(hide = true)]
    Json,
    #[command(hide = true)]
    Options,
    #[command(skip)]
    Incomplete(Incomplete),
}

/// A command that lacks the argument which says what to change.
#[derive(Debug)]
pub(in crate::cli) enum Incomplete {
    Undo,
    /// The value is that of `--on`.
    Cleanup(Option<PathBuf>),
    Truncate(TopicPartition),
}
