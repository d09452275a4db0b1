//! Every command of the binary.

use std::path::PathBuf;

use clap::Subcommand;

use crate::cli::command::accept_loss::AcceptLossArgs;
use crate::cli::command::audit::AuditArgs;
use crate::cli::command::balance::BalanceArgs;
use crate::cli::command::cleanup::args::CleanupArgs;
use crate::cli::command::completions::CompletionsArgs;
use crate::cli::command::cordon::CordonArgs;
use crate::cli::command::delete_records::DeleteRecordsArgs;
use crate::cli::command::demo::args::DemoArgs;
use crate::cli::command::dump::args::DumpArgs;
use crate::cli::command::elect::ElectArgs;
use crate::cli::command::evacuate::EvacuateArgs;
use crate::cli::command::explain::ExplainArgs;
use crate::cli::command::export::args::ExportArgs;
use crate::cli::command::groups::GroupsArgs;
use crate::cli::command::job::JobArgs;
use crate::cli::command::jobs::JobsArgs;
use crate::cli::command::metadata::args::MetadataArgs;
use crate::cli::command::mirror::args::MirrorArgs;
use crate::cli::command::move_replica::MoveArgs;
use crate::cli::command::preflight::PreflightArgs;
use crate::cli::command::prescan::PrescanArgs;
use crate::cli::command::quarantine::QuarantineCommand;
use crate::cli::command::quota::QuotaArgs;
use crate::cli::command::recover::RecoverArgs;
use crate::cli::command::replay::ReplayArgs;
use crate::cli::command::replicas::args::ReplicasArgs;
use crate::cli::command::rescue_pod::RescuePodArgs;
use crate::cli::command::retention::RetentionArgs;
use crate::cli::command::salvage::SalvageArgs;
use crate::cli::command::scan::ScanArgs;
use crate::cli::command::segments::args::SegmentsArgs;
use crate::cli::command::status::args::StatusArgs;
use crate::cli::command::stop::StopArgs;
use crate::cli::command::transactions::TransactionsArgs;
use crate::cli::command::truncate::TruncateArgs;
use crate::cli::command::undo::UndoArgs;
use crate::cli::command::verify::VerifyArgs;
use crate::cli::command::volumes::args::VolumesArgs;
use crate::cli::command::watch::args::WatchArgs;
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
    Recover(RecoverArgs),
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
    Replicas(ReplicasArgs),
    /// Delete stale files or old segments, the safest first
    Cleanup(CleanupArgs),
    /// Show, change or restore a topic's retention
    Retention(RetentionArgs),
    /// Delete the oldest records of partitions or topics
    DeleteRecords(DeleteRecordsArgs),
    /// Limit how fast producers can write
    Quota(QuotaArgs),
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
    Quarantine(QuarantineCommand),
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
    /// Explain a verdict or the code of a finding, lint or error
    Explain(ExplainArgs),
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
