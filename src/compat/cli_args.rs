//! The released command line, for programs that use the library. The binary parses its own, complete one.

use clap::{Args as ClapArgs, Parser, Subcommand, ValueEnum};

use crate::cli::args::{
    AuditArgs, CleanupArgs, CompletionsArgs, CordonArgs, DeleteRecordsArgs, DumpArgs, GlobalArgs, JobArgs, JobsArgs,
    MirrorArgs, MoveArgs, PreflightArgs, QuarantineArgs, QuotaArgs, RecoverArgs, ReplayArgs, ReplicasArgs,
    RetentionArgs, SalvageArgs, ScanArgs, SegmentsArgs, StatusArgs, StopArgs, TruncateArgs, UndoArgs, VerifyArgs,
    VolumesArgs, WatchArgs,
};
use crate::settings::parse_size;

/// Diagnose and recover a Kafka broker's storage, on the broker's host
#[derive(Debug, Parser)]
#[command(name = "krescue", version, max_term_width = 100)]
pub struct Args {
    /// The options that every command accepts.
    #[command(flatten)]
    pub global: GlobalArgs,
    /// The command. Without one, the dashboard opens.
    #[command(subcommand)]
    pub command: Option<Command>,
}

/// The commands.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Try the dashboard on sample data from real brokers
    Demo(DemoArgs),
    /// Check the batches, checksums and indexes of every partition
    Scan(ScanArgs),
    /// Check every batch and index entry; can resume and fix indexes
    Verify(VerifyArgs),
    /// Recover the partitions of a stopped broker after a crash
    Recover(RecoverArgs),
    /// Check whether it is safe to start or stop the broker
    Preflight(PreflightArgs),
    /// Truncate one partition of a stopped broker
    Truncate(TruncateArgs),
    /// Check, show, repair or rebuild the KRaft metadata log
    Metadata(crate::cli::args::MetadataArgs),
    /// Repair a corrupt partition, losing only the damaged bytes
    Salvage(SalvageArgs),
    /// Show which segments retention will delete, when and why
    Segments(SegmentsArgs),
    /// Decode a segment, index, snapshot or checkpoint file
    Dump(DumpArgs),
    /// Print a topic's records as JSON lines, also past damage
    Export(crate::cli::args::ExportArgs),
    /// Print a Kubernetes pod that mounts a broker's volumes
    RescuePod(crate::cli::args::RescuePodArgs),
    /// Show the state of the broker and its log dirs
    Status(StatusArgs),
    /// Show what fills each log dir's volume and when it will be full
    Volumes(VolumesArgs),
    /// Show which replicas lag, by how much and why
    Replicas(ReplicasArgs),
    /// Delete stale files or old segments, the safest first
    Cleanup(CleanupArgs),
    /// Show, change or restore a topic's retention
    Retention(RetentionArgs),
    /// Delete a partition's records before an offset or a time
    DeleteRecords(DeleteRecordsArgs),
    /// Limit how fast producers can write
    Quota(QuotaArgs),
    /// Move a replica to another log dir of the same broker
    Move(MoveArgs),
    /// Even out the log dirs of a broker with the fewest moves
    Balance(crate::cli::args::BalanceArgs),
    /// Find hanging transactions, or abort one
    Transactions(crate::cli::args::TransactionsArgs),
    /// Keep new replicas out of a log dir (Kafka 4.3 and later)
    Cordon(CordonArgs),
    /// Follow a broker's startup until it is up or has failed
    Watch(WatchArgs),
    /// Play a recording of the dashboard or of watch
    Replay(ReplayArgs),
    /// Undo an applied plan from its backup in the quarantine
    Undo(UndoArgs),
    /// List or delete the backups that undo uses
    Quarantine(QuarantineArgs),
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
}

/// The situation that the demo shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Scenario {
    /// One broker of three crashed and has three damaged partitions
    Crashed,
    /// The same broker, undamaged, with segments past their limits
    Retention,
    /// The same broker with a full volume (needs root to mount it)
    FullDisk,
    /// The only controller has lost its metadata log
    Metadata,
    /// A MirrorMaker 2 failover after the source cluster was lost
    Mirror,
    /// A scan of gigabytes in many partitions, some of them damaged
    Large,
    /// A recording of a broker that recovers 3.3 GiB at startup
    Boot,
    /// A recording of a broker that fails, restarts and catches up
    Cluster,
}

/// Arguments of `demo`.
#[derive(Debug, ClapArgs)]
pub struct DemoArgs {
    /// The scenario to show
    #[arg(value_enum, default_value = "crashed")]
    pub scenario: Scenario,
    /// How much data the scenario "large" writes [default: 8GiB]
    #[arg(long, value_name = "SIZE", value_parser = parse_size)]
    pub size: Option<u64>,
}
