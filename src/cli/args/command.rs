//! A parsed command line: every command of the binary, and what the command means for output.

use std::io::{self, IsTerminal as _};
use std::path::{Path, PathBuf};

use clap::{ColorChoice, Parser, Subcommand};

use super::GlobalArgs;
use crate::cli::command::{
    accept_loss, audit, balance, cleanup, completions, cordon, delete_records, demo, dump, elect, evacuate, explain,
    export, groups, job, jobs, metadata, mirror, move_replica, preflight, prescan, quarantine, quota, recover, replay,
    replicas, rescue_pod, retention, salvage, scan, segments, status, stop, transactions, truncate, undo, verify,
    volumes, watch,
};
use crate::cli::output::{ColoredStreams, Console, HeartbeatMode, OutputOptions, terminal_columns};
use crate::settings::{SYSTEM_SETTINGS_FILE, SettingFlags, Settings};
use crate::terms::TopicPartition;

/// The commands.
#[derive(Debug, Subcommand)]
pub(in crate::cli) enum Command {
    /// Try the dashboard on sample data from real brokers
    Demo(demo::DemoArgs),
    /// Check the batches, checksums and indexes of every partition
    Scan(scan::ScanArgs),
    /// Check every batch and index entry; can resume and fix indexes
    Verify(verify::VerifyArgs),
    /// Recover the partitions of a stopped broker after a crash
    Recover(recover::RecoverArgs),
    /// Check whether it is safe to start or stop the broker
    Preflight(preflight::PreflightArgs),
    /// Keep scanning a running broker, so that recovery takes seconds
    Prescan(prescan::PrescanArgs),
    /// Delete a partition's newest records on a stopped broker
    Truncate(truncate::TruncateArgs),
    /// Check, show, repair or rebuild the KRaft metadata log
    Metadata(metadata::MetadataArgs),
    /// Repair a corrupt partition, losing only the damaged bytes
    Salvage(salvage::SalvageArgs),
    /// Show which segments retention will delete, when and why
    Segments(segments::SegmentsArgs),
    /// Decode a segment, index, snapshot or checkpoint file
    Dump(dump::DumpArgs),
    /// Print a topic's records as JSON lines, also past damage
    Export(export::ExportArgs),
    /// Print a Kubernetes pod that mounts a broker's volumes
    RescuePod(rescue_pod::RescuePodArgs),
    /// Show the state of the broker and its log dirs
    Status(status::StatusArgs),
    /// Show what fills each log dir's volume and when it will be full
    Volumes(volumes::VolumesArgs),
    /// Show which replicas lag, by how much and why
    Replicas(replicas::ReplicasArgs),
    /// Delete stale files or old segments, the safest first
    Cleanup(cleanup::CleanupArgs),
    /// Show, change or restore a topic's retention
    Retention(retention::RetentionArgs),
    /// Delete the oldest records of partitions or topics
    DeleteRecords(delete_records::DeleteRecordsArgs),
    /// Limit how fast producers can write
    Quota(quota::QuotaArgs),
    /// Move a replica to another log dir of the same broker
    Move(move_replica::MoveArgs),
    /// Even out the log dirs of a broker with the fewest moves
    Balance(balance::BalanceArgs),
    /// Find hanging transactions, or abort one
    Transactions(transactions::TransactionsArgs),
    /// Keep new replicas out of a log dir (Kafka 4.3 and later)
    Cordon(cordon::CordonArgs),
    /// Follow a broker's startup until it is up or has failed
    Watch(watch::WatchArgs),
    /// Play a recording of the dashboard or of watch
    Replay(replay::ReplayArgs),
    /// Undo an applied plan from its backup in the quarantine
    Undo(undo::UndoArgs),
    /// List or delete backups, or save deleted records
    #[command(subcommand)]
    Quarantine(quarantine::QuarantineCommand),
    /// Inspect flows, translate offsets and fail over consumer groups
    Mirror(mirror::args::MirrorArgs),
    /// Show who applied, undid or purged what
    Audit(audit::AuditArgs),
    /// List running and finished jobs
    Jobs(jobs::JobsArgs),
    /// Stop a job after its current step
    Stop(stop::StopArgs),
    /// Print a shell completion script
    Completions(completions::CompletionsArgs),
    /// Print the manual page in roff format
    Man,
    /// Runs a job from the state dir. Only krescue itself starts this.
    #[command(name = "__job", hide = true)]
    Job(job::JobArgs),
    /// Accept the loss of records that are gone, to allow a start
    AcceptLoss(accept_loss::AcceptLossArgs),
    /// Copy the partitions of a failing disk to other disks
    Evacuate(evacuate::EvacuateArgs),
    /// Make the best replica the leader of partitions that have none
    Elect(elect::ElectArgs),
    /// Show consumer groups, or reset those that would skip records
    Groups(groups::GroupsArgs),
    /// Explain a verdict or the code of a finding, lint or error
    Explain(explain::ExplainArgs),
    // clap's `help` accepts only commands, so each help topic is a hidden command.
    #[command(hide = true)]
    Json,
    #[command(hide = true)]
    Options,
    #[command(skip)]
    Incomplete(IncompleteCommand),
}

/// A command that lacks the argument which says what to change.
#[derive(Debug)]
pub(in crate::cli) enum IncompleteCommand {
    Undo,
    /// The value is that of `--on`.
    Cleanup(Option<PathBuf>),
    Truncate(TopicPartition),
}

/// Diagnose and recover a Kafka broker's storage, on the broker's host
#[derive(Debug, Parser)]
#[command(name = "krescue", version, max_term_width = 100)]
pub(in crate::cli) struct Invocation {
    #[command(flatten)]
    pub(in crate::cli) global: GlobalArgs,
    /// Without a command, the dashboard opens.
    #[command(subcommand)]
    pub(in crate::cli) command: Option<Command>,
    /// The command's name, or an empty string if none was given.
    #[arg(skip)]
    pub(in crate::cli) name: String,
    /// The partitions that were named by the path of their dir.
    #[arg(skip)]
    pub(in crate::cli) partition_paths: Vec<PathBuf>,
    #[arg(skip)]
    pub(in crate::cli) json: bool,
}

impl Invocation {
    /// Returns whether standard output carries data that `--ascii` must not change.
    pub(in crate::cli) fn prints_verbatim_data(&self) -> bool {
        self.json
            || matches!(
                self.command,
                Some(Command::Dump(_) | Command::RescuePod(_) | Command::Completions(_) | Command::Man)
            )
    }

    /// Returns whether standard output is JSON, a shell script or roff, which must not be escaped for a terminal.
    pub(in crate::cli) fn prints_machine_format(&self) -> bool {
        self.json || matches!(self.command, Some(Command::Completions(_) | Command::Man))
    }

    /// Returns whether the command prints JSON lines that must end with a `summary`, even after an error.
    pub(in crate::cli) fn ends_in_summary(&self) -> bool {
        self.json
            && !matches!(
                self.command,
                Some(
                    Command::Audit(_)
                        | Command::Dump(_)
                        | Command::Explain(_)
                        | Command::Export(_)
                        | Command::Jobs(_)
                        | Command::Quarantine(_)
                        | Command::Replay(_)
                        | Command::RescuePod(_)
                        | Command::Status(_)
                        | Command::Stop(_)
                )
            )
    }

    /// Returns for how long the command shows that it is working while it prints nothing else.
    pub(in crate::cli) fn heartbeat_mode(&self) -> Option<HeartbeatMode> {
        if self.console() == Console::Dashboard {
            return None;
        }
        match &self.command {
            // These commands wait for input or for time to pass, or no person reads their output.
            Some(
                Command::Demo(_) | Command::Job(_) | Command::Prescan(_) | Command::Replay(_) | Command::RescuePod(_),
            ) => None,
            Some(Command::Balance(args)) if args.as_guard => None,
            // Its JSON report goes to standard error, and its records bypass the status line.
            Some(Command::Export(_)) if self.json || io::stdout().is_terminal() => None,
            Some(Command::Watch(_)) => Some(HeartbeatMode::UntilOutput),
            _ => Some(HeartbeatMode::Always),
        }
    }

    /// Returns whether the terminal shows the dashboard or text.
    pub(in crate::cli) fn console(&self) -> Console {
        let has_dashboard = match &self.command {
            None | Some(Command::Demo(_) | Command::Replay(_)) => true,
            Some(Command::Mirror(mirror)) => mirror.command.is_none(),
            Some(_) => false,
        };
        if has_dashboard && io::stdout().is_terminal() { Console::Dashboard } else { Console::Text }
    }

    /// Decides how text is shown, from the options, the environment and the terminal.
    pub(in crate::cli) fn output_options(&self) -> OutputOptions {
        let is_terminal = io::stdout().is_terminal();
        let no_color = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty())
            || std::env::var_os("TERM").is_some_and(|term| term == "dumb");
        let color = match self.global.color {
            // Text that is built for people also ends up in JSON strings.
            _ if self.json => ColoredStreams::Neither,
            ColorChoice::Always => ColoredStreams::Both,
            ColorChoice::Never => ColoredStreams::Neither,
            ColorChoice::Auto if no_color || !is_terminal => ColoredStreams::Neither,
            ColorChoice::Auto if io::stderr().is_terminal() => ColoredStreams::Both,
            ColorChoice::Auto => ColoredStreams::Stdout,
        };
        OutputOptions {
            verbosity: self.global.verbose,
            color,
            ascii: self.global.ascii || (is_terminal && terminal_needs_ascii()),
            columns: terminal_columns(io::stdout()),
        }
    }
}

/// Returns the `ascii` setting, which follows the locale by default. The command reports settings that are invalid.
fn terminal_needs_ascii() -> bool {
    Settings::read(Path::new(SYSTEM_SETTINGS_FILE), std::env::vars_os(), &SettingFlags::default())
        .is_ok_and(|settings| settings.ascii.value)
}
