//! The public items of `krescue::cli` at commit `b715774f`. Generated: do not edit.

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand, ValueEnum};
use clap_complete::{Shell};
use krescue::app::mirror_act::{FailoverWish};
use krescue::app::recording::{Fact, Header, Recorded};
use krescue::app::state::{MirrorWorld, ReplicaForecast};
use krescue::cli::{BesideBroker, CliError, Context, Exit, HashPrefix, HostBroker, LiveApply, LiveClient, LivingLogs,
    Look, MoveEnd, Recorder, Recording, Whose};
use krescue::cli::args::{Answers, AuditArgs, BalanceArgs, CleanupArgs, CleanupWhat, ClusterAt, ClusterPlace, Command,
    CompletionsArgs, CordonArgs, DeleteRecordsArgs, DemoArgs, DumpArgs, ExportArgs, FailOn, FailoverArgs, GlobalArgs,
    HandOverArg, JobArgs, JobsArgs, LsArgs, MetadataArgs, MetadataCommand, MetadataPlanArgs, MirrorArgs, MirrorCommand,
    MirrorFlowsArgs, MirrorSources, MoveArgs, PreflightArgs, PromoteArgs, PurgeArgs, QuarantineArgs, QuarantineCommand,
    QuotaArgs, RecoverArgs, ReplayArgs, ReplicasArgs, RescuePodArgs, RetentionArgs, SalvageArgs, ScanArgs, Scenario,
    SegmentsArgs, StatusArgs, StopArgs, TargetArgs, TransactionsArgs, TranslateArgs, TruncateArgs, UndoArgs, VerifyArgs,
    VolumesArgs, WatchArgs};
use krescue::cli::boot_facts::{Ports};
use krescue::cli::command::{DumpDepth};
use krescue::cli::target::{Candidate, EffectiveConfig, Found, HostLogs, Identity, Presence, TopicSettings, TopicsTold,
    Unsure, VersionBasis, VersionChoice};
use krescue::client::{Client, ClientError};
use krescue::cluster::{InvalidConfig, LogConfig, MetadataImage, NodeMetadata, ReportedConfig, SettingsTable};
use krescue::engine::{AuditEntry, BootDirsRead, Confirmed, EngineError, PlanSpec, TopicConfigs, Who};
use krescue::log::{Finding};
use krescue::mirror::{FlowName};
use krescue::observe::{JarVersion};
use krescue::observe::cluster::{ClusterSample};
use krescue::ops::{ErrorCode};
use krescue::plan::{AdminRequest, GroupPositions, HandOver, LivePlan, OnLoss, TruncationTarget};
use krescue::plan::preflight::{BootFacts, Problem};
use krescue::plan::retention::{BrokerRules, FactSources, HostRetention, WhatIf};
use krescue::plan::salvage::{TransactionOutcome};
use krescue::settings::{BrokerConfig, Flags, Overrides, Quarantine, Settings, SettingsError, Sourced};
use krescue::terms::{KafkaVersion, Offset, Timestamp, TopicPartition};
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsString};
use std::fmt::{Debug, Display};
use std::hash::{Hash};
use std::io::{Read, Write};
use std::num::{NonZeroUsize};
use std::path::{Path, PathBuf};
use std::process::{ExitCode};
use std::sync::{Arc};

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

variants!(BesideBroker { StructureOnly, ReadBatches });
alias!(krescue::ops::broker::ReadWhileRunning = BesideBroker);
implements!(BesideBroker: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(CliError { exit: Exit, code: ErrorCode, message: String, causes: Vec<String>, hints: Vec<String> });
alias!(krescue::ops::OpError = CliError);
implements!(CliError: Auto + Debug + Display + std::error::Error + From<ClientError> + From<EngineError> +
    From<SettingsError> + From<std::io::Error>);
signature!(CliError::write => fn(&CliError, &mut dyn Write) -> std::io::Result<()>);
signature!(CliError::because => fn(CliError, &dyn std::error::Error) -> CliError);
signature!(CliError::code => fn(CliError, ErrorCode) -> CliError);
compiles!(fn pin(message: impl Into<String>) -> CliError { CliError::failed(message) });
compiles!(fn pin(this: CliError, hint: impl Into<String>) -> CliError { CliError::hint(this, hint) });
signature!(CliError::in_one_line => fn(&CliError) -> String);
compiles!(fn pin(exit: Exit, message: impl Into<String>) -> CliError { CliError::new(exit, message) });
compiles!(fn pin(message: impl Into<String>) -> CliError { CliError::refused(message) });
compiles!(fn pin(message: impl Into<String>) -> CliError { CliError::usage(message) });

fields!(Context { settings: Settings, now: Timestamp, now_given: bool, whose: Whose, host: String, mirror:
    MirrorSources, bootstrap: Option<String>, command_config: Option<PathBuf> });
alias!(krescue::ops::Context = Context);
implements!(Context: Auto + Clone + Debug);
signature!(Context::read => fn(&GlobalArgs, Flags) -> Result<Context, CliError>);
signature!(Context::forbidden => fn(&Context) -> Option<String>);
signature!(Context::state_dir => for<'this> fn(&'this Context) -> Result<&'this Sourced<PathBuf>, CliError>);
signature!(Context::who => fn(&Context) -> Who);
signature!(Context::quarantine => fn(&Context, &[PathBuf]) -> Result<Option<PathBuf>, CliError>);

variants!(Exit { Ok, Failed, Usage, Findings, Refused, Stopped });
alias!(krescue::ops::Exit = Exit);
implements!(Exit: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);
implements!(ExitCode: From<Exit>);
signature!(Exit::code => fn(Exit) -> u8);

fields!(HashPrefix { 0: String });
signature!(krescue::cli::HashPrefix => fn(String) -> HashPrefix);
implements!(HashPrefix: Auto + Clone + Debug + Eq + PartialEq);

fields!(HostBroker { node_id: i32, cluster_id: Option<String>, log_dirs: Vec<PathBuf> });
alias!(krescue::ops::cluster::HostBroker = HostBroker);
implements!(HostBroker: Auto + Clone + Debug + Eq + PartialEq);

fields!(where['a] LiveApply<'a> { context: &'a Context, client: &'a Client, hash: &'a str, plan: &'a LivePlan,
    confirmed: Confirmed, words: &'a str, line: &'a str });
alias!(where['a] krescue::ops::admin::LiveApply<'a> = LiveApply<'a>);
compiles!(trait Pinned: Send + Sync + Unpin {} impl<'a> Pinned for LiveApply<'a> {});
compiles!(async fn pin<'any>(this: &LiveApply<'any>, end: MoveEnd<'_>) { let _: Result<_, CliError> =
    <LiveApply<'any>>::run(this, end).await; });

fields!(LiveClient { client: Arc<Client>, found_by: String, node_id: Option<i32>, host: Option<HostBroker> });
alias!(krescue::ops::cluster::LiveClient = LiveClient);
implements!(LiveClient: Send + Sync + Unpin);

alias!(krescue::ops::cluster::ReportedLogs = LivingLogs);
implements!(LivingLogs: Auto + Clone + Debug);
compiles!(async fn pin(live: &LiveClient, inspection: &Look) -> Result<LivingLogs, CliError> {
    LivingLogs::query_with(live, inspection).await });
compiles!(async fn pin(live: &LiveClient, look: &Look) -> Result<LivingLogs, CliError> { LivingLogs::ask_by(live,
    look).await });

fields!(Look { candidate: Candidate, identity: Identity, log_dirs: Vec<PathBuf>, guarded: Vec<PathBuf>, broken:
    Vec<SettingsError>, presence: Presence, version: VersionChoice, topics: TopicSettings; .. });
alias!(krescue::ops::broker::Inspection = Look);
implements!(Look: Debug + Send + Sync + Unpin);
signature!(Look::ask_cluster => for<'this> fn(&'this mut Look, &Context) -> Option<&'this Finding>);
signature!(Look::findings => fn(&Look) -> Vec<(Option<PathBuf>, Finding)>);
signature!(Look::node_id => fn(&Look) -> Option<i32>);
signature!(Look::of => fn(&Context, Candidate, BesideBroker) -> Result<Look, CliError>);
signature!(Look::of_any_state => fn(&Context, Candidate, BesideBroker) -> Result<Look, CliError>);
signature!(Look::open => fn(&Context, BesideBroker) -> Result<Look, CliError>);
signature!(Look::read_metadata => fn(&mut Look, &Context) -> Result<(), CliError>);
signature!(Look::spec => fn(&Look, &Context) -> PlanSpec);
signature!(Look::whatever_is_there => fn(&Context, Candidate, BesideBroker) -> Result<Look, CliError>);

variants!(where['a] MoveEnd<'a> { Follow { 0: &'a mut dyn FnMut(i64, Option<u64>) }, LeaveRunning });
alias!(where['a] krescue::ops::admin::MoveEnd<'a> = MoveEnd<'a>);
compiles!(trait Pinned: Unpin {} impl<'a> Pinned for MoveEnd<'a> {});

alias!(krescue::ops::recording::Recorder = Recorder);
implements!(Recorder: Auto + Debug);
signature!(Recorder::create => fn(&Path, &str, Timestamp, &[PathBuf]) -> Result<Recorder, CliError>);
signature!(Recorder::path => for<'this> fn(&'this Recorder) -> &'this Path);
signature!(Recorder::take => fn(&mut Recorder, Timestamp, Fact) -> std::io::Result<()>);

fields!(Recording { header: Header, facts: Vec<Recorded>, is_torn: bool, unknown: u64 });
alias!(krescue::cli::command::Recording = Recording);
alias!(krescue::ops::recording::Recording = Recording);
implements!(Recording: Auto + Debug);
signature!(Recording::is_of_a_cluster => fn(&Recording) -> bool);
signature!(Recording::left_out => fn(&Recording) -> Option<String>);
compiles!(fn pin(source: impl Read, name: &str) -> Result<Recording, CliError> { Recording::read(source, name) });

variants!(Whose { Broker, Demo });
alias!(krescue::ops::DataOrigin = Whose);
implements!(Whose: Auto + Clone + Copy + Debug + Eq + PartialEq);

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

variants!(ClusterAt { LogDirs { 0: Vec<PathBuf> }, Live { 0: String } });
alias!(krescue::ops::mirror::ClusterLocation = ClusterAt);
implements!(ClusterAt: Auto + Clone + Debug + Display + Eq + PartialEq);

fields!(ClusterPlace { alias: String, at: ClusterAt });
alias!(krescue::ops::mirror::ClusterSource = ClusterPlace);
implements!(ClusterPlace: Auto + Clone + Debug + Eq + PartialEq);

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

fields!(MirrorSources { mm2: Option<PathBuf>, cluster: Vec<ClusterPlace>, facts: Vec<PathBuf>, mm2_version:
    Option<KafkaVersion> });
alias!(krescue::ops::mirror::MirrorSources = MirrorSources);
implements!(MirrorSources: clap::Args + Auto + Clone + Debug + Default + FromArgMatches);
signature!(MirrorSources::is_empty => fn(&MirrorSources) -> bool);
signature!(MirrorSources::words => fn(&MirrorSources) -> Vec<String>);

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

signature!(krescue::cli::args::normalized => fn(Vec<OsString>) -> Result<Vec<OsString>, clap::Error>);

signature!(krescue::cli::audit_words::audit_sentence => fn(&AuditEntry) -> String);
signature!(krescue::present::audit::audit_sentence => fn(&AuditEntry) -> String);

variants!(Ports { Try, Look, Leave });
alias!(krescue::cli::boot_ports::Ports = Ports);
alias!(krescue::ops::preflight::Ports = Ports);
implements!(Ports: Auto + Clone + Copy + Debug + Eq + PartialEq);

signature!(krescue::cli::boot_facts::boot_facts => fn(&Context, &Look, Ports) -> BootFacts);
signature!(krescue::ops::preflight::startup_facts => fn(&Context, &Look, Ports) -> BootFacts);

signature!(krescue::cli::boot_facts::boot_facts_counted => fn(&Context, &Look, Ports, &BootDirsRead) -> BootFacts);
signature!(krescue::ops::preflight::startup_facts_with_progress => fn(&Context, &Look, Ports, &BootDirsRead) ->
    BootFacts);

signature!(krescue::cli::boot_facts::boot_problems => fn(&Look, &BootFacts) -> Vec<Problem>);
signature!(krescue::ops::preflight::startup_problems => fn(&Look, &BootFacts) -> Vec<Problem>);

variants!(DumpDepth { Batches, Records });
implements!(DumpDepth: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);

signature!(krescue::cli::command::dump => fn(&Path, DumpDepth, bool, &mut dyn Write) -> Result<Exit, CliError>);

signature!(krescue::cli::command::failover_client => fn(&Context, &GroupPositions) -> Result<LiveClient, CliError>);
signature!(krescue::ops::mirror::failover_client => fn(&Context, &GroupPositions) -> Result<LiveClient, CliError>);

signature!(krescue::cli::command::make_failover_plan => fn(&Context, &FailoverWish) -> Result<LivePlan, CliError>);
signature!(krescue::ops::mirror::make_failover_plan => fn(&Context, &FailoverWish) -> Result<LivePlan, CliError>);

signature!(krescue::cli::command::read_mirror => fn(&Context, &[PathBuf]) -> Result<MirrorWorld, CliError>);
signature!(krescue::ops::mirror::read_mirror => fn(&Context, &[PathBuf]) -> Result<MirrorWorld, CliError>);

compiles!(async fn pin(client: &Client, sample: &ClusterSample, host: &HostBroker) -> BTreeMap<TopicPartition,
    ReplicaForecast> { krescue::cli::forecast_truncations(client, sample, host).await });
compiles!(async fn pin(client: &Client, sample: &ClusterSample, host: &HostBroker) -> BTreeMap<TopicPartition,
    ReplicaForecast> { krescue::ops::cluster::forecast_truncations(client, sample, host).await });

signature!(krescue::cli::kafka_options => fn(&Context, &str) -> String);
signature!(krescue::ops::admin::kafka_options => fn(&Context, &str) -> String);

signature!(krescue::cli::live_client => fn(&Context, Result<Candidate, CliError>) -> Result<LiveClient, CliError>);
signature!(krescue::ops::cluster::live_client => fn(&Context, Result<Candidate, CliError>) -> Result<LiveClient,
    CliError>);

compiles!(async fn pin(context: &Context, client: &Client, wish: &AdminRequest) -> Result<LivePlan, CliError> {
    krescue::cli::make_live_plan(context, client, wish).await });
compiles!(async fn pin(context: &Context, client: &Client, wish: &AdminRequest) -> Result<LivePlan, CliError> {
    krescue::ops::admin::make_live_plan(context, client, wish).await });

compiles!(fn pin(words: impl IntoIterator<Item = OsString>) -> Exit { krescue::cli::run(words) });

fields!(Candidate { found_by: String, broker: BrokerConfig, replaced_log_dirs: Vec<PathBuf>, pid: Option<u32>, unit:
    Option<String>, jar: Option<(JarVersion, String)> });
alias!(krescue::ops::broker::Candidate = Candidate);
implements!(Candidate: Auto + Clone + Debug + Eq + PartialEq);
signature!(Candidate::own_log_dirs => fn(&Candidate) -> bool);
signature!(Candidate::guarded => fn(&Candidate, &[PathBuf]) -> Vec<PathBuf>);
signature!(Candidate::has_configured_log_dirs => fn(&Candidate) -> bool);
signature!(Candidate::label => fn(&Candidate) -> String);
compiles!(fn pin(found_by: impl Into<String>, broker: BrokerConfig) -> Candidate { Candidate::new(found_by, broker) });

alias!(krescue::ops::retention::EffectiveConfig = EffectiveConfig);
implements!(EffectiveConfig: Auto + Clone + Debug);
signature!(EffectiveConfig::told => fn(EffectiveConfig, TopicsTold) -> EffectiveConfig);
signature!(EffectiveConfig::broker_rules => fn(&EffectiveConfig) -> BrokerRules);
compiles!(fn pin<'a>(this: &EffectiveConfig, topics: impl IntoIterator<Item = &'a str>) -> Vec<Finding> {
    EffectiveConfig::findings(this, topics) });
signature!(EffectiveConfig::is_sole_in_sync => fn(&EffectiveConfig, &TopicPartition) -> bool);
signature!(EffectiveConfig::new => fn(&Candidate, &TopicSettings, Option<i32>, KafkaVersion) -> EffectiveConfig);
signature!(EffectiveConfig::of => fn(&EffectiveConfig, &str) -> (LogConfig, Option<InvalidConfig>));
signature!(EffectiveConfig::table => fn(&EffectiveConfig) -> SettingsTable);
signature!(EffectiveConfig::with_reported => fn(EffectiveConfig, TopicsTold) -> EffectiveConfig);

fields!(Found { candidates: Vec<Candidate>, notes: Vec<String> });
alias!(krescue::ops::broker::SearchResult = Found);
implements!(Found: Auto + Debug + Default);

fields!(HostLogs { host: HostRetention, findings: Vec<(Option<PathBuf>, Finding)>, newest_write: Option<Timestamp>,
    settings_source: String, unsure: BTreeMap<String, Unsure>, settings: Arc<SettingsTable>, sources: FactSources });
alias!(krescue::ops::retention::HostLogs = HostLogs);
implements!(HostLogs: Auto + Clone + Debug);

fields!(Identity { node_id: Option<i32>, cluster_id: Option<String> });
alias!(krescue::ops::broker::Identity = Identity);
implements!(Identity: Auto + Clone + Debug + Default + Eq + PartialEq);
signature!(Identity::read => fn(&[PathBuf]) -> Identity);

constant!(krescue::cli::target::NOT_DETECTED => &'static str);
constant!(krescue::ops::broker::NOT_DETECTED => &'static str);

variants!(Presence { Down, Running { pid: Option<u32>, how: String, locked: Vec<PathBuf> }, Unknown { why: String } });
alias!(krescue::ops::broker::Presence = Presence);
implements!(Presence: Auto + Clone + Debug + Eq + PartialEq);
signature!(Presence::word => fn(&Presence) -> &'static str);
signature!(Presence::label => fn(&Presence) -> &'static str);
signature!(Presence::pid => fn(&Presence) -> Option<u32>);

fields!(TopicSettings { named: BTreeMap<String, Overrides>, image: Option<Arc<MetadataImage>>, node:
    Option<NodeMetadata>, is_zookeeper: bool, metadata_version: Option<i16>, findings: Vec<Finding>, source: String; ..
    });
alias!(krescue::ops::broker::TopicSettings = TopicSettings);
implements!(TopicSettings: Auto + Clone + Debug + Default);
signature!(TopicSettings::lookup => fn(&TopicSettings) -> TopicConfigs);

alias!(krescue::cli::target::TopicsTold = BTreeMap<String, BTreeMap<String, ReportedConfig>>);
alias!(krescue::ops::retention::ReportedSettings = BTreeMap<String, BTreeMap<String, ReportedConfig>>);

variants!(Unsure { Presumed, Unknown });
alias!(krescue::ops::retention::Unsure = Unsure);
implements!(Unsure: Auto + Clone + Copy + Debug + Eq + Ord + PartialEq + PartialOrd);

variants!(VersionBasis { Given, Detected, Assumed });
alias!(krescue::ops::broker::VersionBasis = VersionBasis);
implements!(VersionBasis: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(VersionChoice { version: KafkaVersion, source: String, basis: VersionBasis });
alias!(krescue::ops::broker::VersionChoice = VersionChoice);
implements!(VersionChoice: Auto + Clone + Debug + Eq + PartialEq);

signature!(krescue::cli::target::choose_version => fn(&Settings, &Candidate, Option<i16>) -> VersionChoice);
signature!(krescue::ops::broker::choose_version => fn(&Settings, &Candidate, Option<i16>) -> VersionChoice);

signature!(krescue::cli::target::find_candidates => fn(&Context) -> Result<Found, CliError>);
signature!(krescue::ops::broker::find_candidates => fn(&Context) -> Result<Found, CliError>);

signature!(krescue::cli::target::only_candidate => fn(Found) -> Result<Candidate, CliError>);
signature!(krescue::ops::broker::only_candidate => fn(Found) -> Result<Candidate, CliError>);

signature!(krescue::cli::target::presence_of => fn(&Candidate, &[PathBuf]) -> Presence);
signature!(krescue::ops::broker::presence_of => fn(&Candidate, &[PathBuf]) -> Presence);

signature!(krescue::cli::target::read_host_logs => fn(&Context, &Look, Option<BTreeSet<TopicPartition>>, &(dyn Fn() ->
    bool + Sync)) -> Result<HostLogs, CliError>);
signature!(krescue::ops::retention::read_host_logs => fn(&Context, &Look, Option<BTreeSet<TopicPartition>>, &(dyn Fn()
    -> bool + Sync)) -> Result<HostLogs, CliError>);

signature!(krescue::cli::target::read_living_logs => fn(&Context, &Look, (Option<BTreeSet<TopicPartition>>,
    Option<&LivingLogs>), &(dyn Fn() -> bool + Sync)) -> Result<HostLogs, CliError>);
signature!(krescue::ops::retention::read_logs_with_answers => fn(&Context, &Look, (Option<BTreeSet<TopicPartition>>,
    Option<&LivingLogs>), &(dyn Fn() -> bool + Sync)) -> Result<HostLogs, CliError>);

signature!(krescue::cli::target::topic_settings => fn(&Settings, &Candidate, &[PathBuf], bool) -> Result<TopicSettings,
    CliError>);
signature!(krescue::ops::broker::topic_settings => fn(&Settings, &Candidate, &[PathBuf], bool) -> Result<TopicSettings,
    CliError>);
