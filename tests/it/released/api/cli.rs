//! The public items of `krescue::cli` at commit `fc862af5`. Generated: do not edit.

use clap::{CommandFactory, Error, FromArgMatches, Parser, Subcommand, ValueEnum};
use clap_complete::{Shell};
use krescue::cli::{HashPrefix};
use krescue::cli::args::{Answers, AuditArgs, BalanceArgs, CleanupArgs, CleanupWhat, Command, CompletionsArgs,
    CordonArgs, DeleteRecordsArgs, DemoArgs, DumpArgs, ExportArgs, FailOn, FailoverArgs, GlobalArgs, HandOverArg,
    JobArgs, JobsArgs, LsArgs, MetadataArgs, MetadataCommand, MetadataPlanArgs, MirrorArgs, MirrorCommand,
    MirrorFlowsArgs, MoveArgs, PreflightArgs, PromoteArgs, PurgeArgs, QuarantineArgs, QuarantineCommand, QuotaArgs,
    RecoverArgs, ReplayArgs, ReplicasArgs, RescuePodArgs, RetentionArgs, SalvageArgs, ScanArgs, Scenario, SegmentsArgs,
    StatusArgs, StopArgs, TargetArgs, TransactionsArgs, TranslateArgs, TruncateArgs, UndoArgs, VerifyArgs, VolumesArgs,
    WatchArgs};
use krescue::cli::command::{DumpDepth};
use krescue::mirror::{FlowName};
use krescue::ops::{Exit, OpError};
use krescue::ops::mirror::{MirrorSources};
use krescue::plan::{HandOver, OnLoss, TruncationTarget};
use krescue::plan::retention::{WhatIf};
use krescue::plan::salvage::{TransactionOutcome};
use krescue::settings::{Quarantine};
use krescue::terms::{KafkaVersion, Offset, Timestamp, TopicPartition};
use std::ffi::{OsString};
use std::fmt::{Debug};
use std::hash::{Hash};
use std::io::{Write};
use std::num::{NonZeroUsize};
use std::path::{Path, PathBuf};

use crate::released::pins::Auto;

items!(krescue: cli);
items!(krescue::cli: BesideBroker, CliError, Context, Exit, HashPrefix, HostBroker, LiveApply, LiveClient, LivingLogs,
    Look, MoveEnd, Recorder, Recording, Whose, args, audit_words, boot_facts, boot_ports, command, forecast_truncations,
    kafka_options, live_client, make_live_plan, run, target);
items!(krescue::cli::args: Answers, Args, AuditArgs, BalanceArgs, CleanupArgs, CleanupWhat, ClusterAt, ClusterPlace,
    Command, CompletionsArgs, CordonArgs, DeleteRecordsArgs, DemoArgs, DumpArgs, ExportArgs, FailOn, FailoverArgs,
    GlobalArgs, HandOverArg, JobArgs, JobsArgs, LsArgs, MetadataArgs, MetadataCommand, MetadataPlanArgs, MirrorArgs,
    MirrorCommand, MirrorFlowsArgs, MirrorSources, MoveArgs, PreflightArgs, PromoteArgs, PurgeArgs, QuarantineArgs,
    QuarantineCommand, QuotaArgs, RecoverArgs, ReplayArgs, ReplicasArgs, RescuePodArgs, RetentionArgs, SalvageArgs,
    ScanArgs, Scenario, SegmentsArgs, StatusArgs, StopArgs, TargetArgs, TransactionsArgs, TranslateArgs, TruncateArgs,
    UndoArgs, VerifyArgs, VolumesArgs, WatchArgs, normalized);
items!(krescue::cli::audit_words: audit_sentence);
items!(krescue::cli::boot_facts: Ports, boot_facts, boot_facts_counted, boot_problems);
items!(krescue::cli::boot_ports: Ports);
items!(krescue::cli::command: DumpDepth, Recording, dump, failover_client, make_failover_plan, read_mirror);
items!(krescue::cli::target: Candidate, EffectiveConfig, Found, HostLogs, Identity, NOT_DETECTED, Presence,
    TopicSettings, TopicsTold, Unsure, VersionBasis, VersionChoice, choose_version, find_candidates, only_candidate,
    presence_of, read_host_logs, read_living_logs, topic_settings);

fields!(HashPrefix { 0: String });
signature!(krescue::cli::HashPrefix => fn(String) -> HashPrefix);
implements!(HashPrefix: Auto + Clone + Debug + Eq + PartialEq);

fields!(Answers { apply: bool, yes: Option<HashPrefix>, yes_to_all: bool });
implements!(Answers: clap::Args + Auto + Clone + Debug + Default + FromArgMatches);
signature!(Answers::stored => for<'this> fn(&'this Answers) -> Option<&'this HashPrefix>);

fields!(krescue::cli::args::Args { global: GlobalArgs, command: Option<Command> });
implements!(krescue::cli::args::Args: clap::Args + Auto + CommandFactory + Debug + FromArgMatches + Parser);

fields!(AuditArgs { json: bool, plan: Option<HashPrefix> });
implements!(AuditArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(BalanceArgs { tolerance: u8, broker: Option<i32>, json: bool, answers: Answers; .. });
implements!(BalanceArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(CleanupArgs { what: CleanupWhat, on: Option<PathBuf>, beside_broker: bool, what_if: Option<WhatIf>, json: bool,
    answers: Answers, quarantine: Option<Quarantine> });
implements!(CleanupArgs: clap::Args + Auto + Debug + FromArgMatches);
signature!(CleanupArgs::words => fn(&CleanupArgs) -> String);

fields!(CleanupWhat { free: Option<u64>, leftovers: bool, past_retention: Option<Vec<String>>, strays: bool });
implements!(CleanupWhat: clap::Args + Auto + Clone + Debug + FromArgMatches);

variants!(Command { Demo { 0: DemoArgs }, Scan { 0: ScanArgs }, Verify { 0: VerifyArgs }, Recover { 0: RecoverArgs },
    Preflight { 0: PreflightArgs }, Truncate { 0: TruncateArgs }, Metadata { 0: MetadataArgs }, Salvage { 0: SalvageArgs
    }, Segments { 0: SegmentsArgs }, Dump { 0: DumpArgs }, Export { 0: ExportArgs }, RescuePod { 0: RescuePodArgs },
    Status { 0: StatusArgs }, Volumes { 0: VolumesArgs }, Replicas { 0: ReplicasArgs }, Cleanup { 0: CleanupArgs },
    Retention { 0: RetentionArgs }, DeleteRecords { 0: DeleteRecordsArgs }, Quota { 0: QuotaArgs }, Move { 0: MoveArgs
    }, Balance { 0: BalanceArgs }, Transactions { 0: TransactionsArgs }, Cordon { 0: CordonArgs }, Watch { 0: WatchArgs
    }, Replay { 0: ReplayArgs }, Undo { 0: UndoArgs }, Quarantine { 0: QuarantineArgs }, Mirror { 0: MirrorArgs }, Audit
    { 0: AuditArgs }, Jobs { 0: JobsArgs }, Stop { 0: StopArgs }, Completions { 0: CompletionsArgs }, Man, Job { 0:
    JobArgs } });
implements!(Command: Auto + Debug + FromArgMatches + Subcommand);

fields!(CompletionsArgs { shell: Shell });
implements!(CompletionsArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(CordonArgs { dir: String, lift: bool, broker: Option<i32>, json: bool, answers: Answers });
implements!(CordonArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(DeleteRecordsArgs { partition: TopicPartition, to_offset: Option<i64>, to_time: Option<Timestamp>, free:
    Option<u64>, wait_freed: Option<u64>, json: bool, answers: Answers });
implements!(DeleteRecordsArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(DemoArgs { scenario: Scenario, size: Option<u64> });
implements!(DemoArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(DumpArgs { file: PathBuf, records: bool, json: bool });
implements!(DumpArgs: clap::Args + Auto + Debug + FromArgMatches);

implements!(ExportArgs: clap::Args + Auto + Debug + FromArgMatches);

variants!(FailOn { Loss, Warning; _ });
implements!(FailOn: Auto + Clone + Copy + Debug + Eq + PartialEq + ValueEnum);

fields!(FailoverArgs { flow: FlowName, csv: Option<PathBuf>, group: Vec<String>, set: bool, restore: bool, answers:
    Answers });
implements!(FailoverArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(GlobalArgs { config: Option<PathBuf>, log_dirs: Option<Vec<PathBuf>>, bootstrap: Option<String>, command_config:
    Option<PathBuf>, kafka_version: Option<KafkaVersion>, now: Option<Timestamp>, topic_config: Option<PathBuf>,
    state_dir: Option<PathBuf>, threads: Option<NonZeroUsize>, read_only: bool, allow_write: bool, record:
    Option<PathBuf>, ascii: bool });
implements!(GlobalArgs: clap::Args + Auto + Clone + Debug + Default + FromArgMatches);

variants!(HandOverArg { None, Verify, Clean });
implements!(HandOverArg: Auto + Clone + Copy + Debug + Default + Eq + PartialEq + ValueEnum);
implements!(HandOver: From<HandOverArg>);

fields!(JobArgs { id: String });
implements!(JobArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(JobsArgs { json: bool });
implements!(JobsArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(LsArgs { json: bool });
implements!(LsArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(MetadataArgs { json: bool, command: MetadataCommand; .. });
implements!(MetadataArgs: clap::Args + Auto + Debug + FromArgMatches);

variants!(MetadataCommand { Check, Show, Repair { refetch: bool, plan: MetadataPlanArgs }, Rebuild { 0: MetadataPlanArgs
    }, Quorum { 0: MetadataPlanArgs }, Export, Backup { to: Option<PathBuf>, keep: NonZeroUsize, verify:
    Option<PathBuf>; .. }; _ });
implements!(MetadataCommand: Auto + Debug + FromArgMatches + Subcommand);

fields!(MetadataPlanArgs { from: Option<PathBuf>, facts: Vec<PathBuf>, allow_missing: bool, answers: Answers,
    quarantine: Option<Quarantine>; .. });
implements!(MetadataPlanArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(MirrorArgs { sources: MirrorSources, json: bool, command: Option<MirrorCommand> });
implements!(MirrorArgs: clap::Args + Auto + Debug + FromArgMatches);

variants!(MirrorCommand { Flows { 0: MirrorFlowsArgs }, Translate { 0: TranslateArgs }, Failover { 0: FailoverArgs },
    Lint, Promote { 0: PromoteArgs }, Facts });
implements!(MirrorCommand: Auto + Debug + FromArgMatches + Subcommand);

fields!(MirrorFlowsArgs { partitions: bool });
implements!(MirrorFlowsArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(MoveArgs { partition: TopicPartition, to: Option<String>, cancel: bool, broker: Option<i32>, json: bool,
    answers: Answers });
implements!(MoveArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(PreflightArgs { json: bool, fail_on: Option<FailOn>, structure: bool, stop: bool, grace: Option<u64>, failed:
    Option<PathBuf>, fix: bool, answers: Answers, quarantine: Option<Quarantine> });
implements!(PreflightArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(PromoteArgs { flow: FlowName });
implements!(PromoteArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(PurgeArgs { older_than: Option<u64>, plan: Option<HashPrefix>, yes_to_all: bool, json: bool });
implements!(PurgeArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(QuarantineArgs { command: QuarantineCommand });
implements!(QuarantineArgs: clap::Args + Auto + Debug + FromArgMatches);

variants!(QuarantineCommand { Ls { 0: LsArgs }, Purge { 0: PurgeArgs } });
implements!(QuarantineCommand: Auto + Debug + FromArgMatches + Subcommand);

fields!(QuotaArgs { producer_rate: Option<u64>, none: bool, restore: bool, client_id: Option<String>, json: bool,
    answers: Answers });
implements!(QuotaArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(RecoverArgs { json: bool, answers: Answers, hand_over: Option<HandOverArg>, quarantine: Option<Quarantine>,
    partition: Vec<TopicPartition>, like_kafka: bool, distrust_marker: bool, decide: Vec<(TopicPartition, OnLoss)> });
implements!(RecoverArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(ReplayArgs { file: PathBuf, speed: u32 });
implements!(ReplayArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(ReplicasArgs { topic: Vec<String>, broker: Option<i32>, json: bool, wait_in_sync: Option<u64>, all: bool });
implements!(ReplicasArgs: clap::Args + Auto + Debug + FromArgMatches);

implements!(RescuePodArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(RetentionArgs { topic: String, set: Vec<(String, String)>, reset: Vec<String>, restore: bool, wait_freed:
    Option<u64>, json: bool, answers: Answers });
implements!(RetentionArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(SalvageArgs { partition: TopicPartition, from: Option<PathBuf>, no_other_copy: bool, transaction: Vec<(Offset,
    TransactionOutcome)>, accept_large_correction: bool, drop_ambiguous: bool, json: bool, answers: Answers, quarantine:
    Option<Quarantine>; .. });
implements!(SalvageArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(ScanArgs { json: bool, structure: bool, read_batches: bool, rate: Option<u64>, partition: Vec<TopicPartition>
    });
implements!(ScanArgs: clap::Args + Auto + Debug + FromArgMatches);

variants!(Scenario { Crashed, Retention, FullDisk, Metadata, Mirror, Large, Boot, Cluster });
implements!(Scenario: Auto + Clone + Copy + Debug + Eq + PartialEq + ValueEnum);

fields!(SegmentsArgs { partition: Vec<TopicPartition>, what_if: Option<WhatIf>, json: bool });
implements!(SegmentsArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(StatusArgs { json: bool, merge: Option<PathBuf>, prometheus: Option<PathBuf> });
implements!(StatusArgs: clap::Args + Auto + Debug + Default + FromArgMatches);

fields!(StopArgs { id: String });
implements!(StopArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(TargetArgs { to_offset: Option<i64>, to_high_watermark: bool, to_last_stable: bool, to_epoch: Option<i32> });
implements!(TargetArgs: clap::Args + Auto + Clone + Debug + FromArgMatches);
signature!(TargetArgs::target => fn(&TargetArgs) -> TruncationTarget);
signature!(TargetArgs::words => fn(&TargetArgs) -> String);

fields!(TransactionsArgs { topic: Vec<String>, abort: Option<TopicPartition>, start_offset: Option<i64>, json: bool,
    answers: Answers; .. });
implements!(TransactionsArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(TranslateArgs { group: Option<String>, all: bool, flow: Option<FlowName> });
implements!(TranslateArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(TruncateArgs { partition: TopicPartition, target: TargetArgs, json: bool, answers: Answers, hand_over:
    Option<HandOverArg>, quarantine: Option<Quarantine> });
implements!(TruncateArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(UndoArgs { plan: HashPrefix, json: bool, answers: Answers });
implements!(UndoArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(VerifyArgs { json: bool, resume: bool, rate: Option<u64>, fix: bool, answers: Answers, quarantine:
    Option<Quarantine>, partition: Vec<TopicPartition> });
implements!(VerifyArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(VolumesArgs { json: bool, full_at: u8, log: Option<PathBuf> });
implements!(VolumesArgs: clap::Args + Auto + Debug + FromArgMatches);

fields!(WatchArgs { log: Option<PathBuf>, metrics: Option<String>, until_in_sync: bool, json: bool });
implements!(WatchArgs: clap::Args + Auto + Debug + FromArgMatches);

signature!(krescue::cli::args::normalized => fn(Vec<OsString>) -> Result<Vec<OsString>, Error>);

variants!(DumpDepth { Batches, Records });
implements!(DumpDepth: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);

signature!(krescue::cli::command::dump => fn(&Path, DumpDepth, bool, &mut dyn Write) -> Result<Exit, OpError>);

compiles!(fn pin(words: impl IntoIterator<Item = OsString>) -> Exit { krescue::cli::run(words) });
