//! The public items of `krescue::ops` at commit `fc862af5`. Generated: do not edit.

use clap::{Args, FromArgMatches};
use krescue::cli::args::{GlobalArgs};
use krescue::client::{Client, ClientError};
use krescue::cluster::{InvalidConfig, LogConfig, MetadataImage, NodeMetadata, ReportedConfig, SettingsTable};
use krescue::engine::{Confirmed, EngineError, PlanSpec, StartupReadProgress, TopicConfigs, Who};
use krescue::log::{Finding};
use krescue::observe::{JarVersion};
use krescue::observe::cluster::{ClusterSample};
use krescue::ops::{Context, DataOrigin, ErrorCode, Exit, OpError};
use krescue::ops::admin::{LiveApply, MoveEnd};
use krescue::ops::broker::{Candidate, Identity, Inspection, Presence, ReadWhileRunning, SearchResult, TopicSettings,
    VersionBasis, VersionChoice};
use krescue::ops::cluster::{HostBroker, LiveClient, ReportedLogs};
use krescue::ops::mirror::{ClusterLocation, ClusterSource, MirrorSources};
use krescue::ops::preflight::{Ports};
use krescue::ops::recording::{Recorder, Recording};
use krescue::ops::retention::{EffectiveConfig, HostLogs, ReportedSettings, Unsure};
use krescue::plan::{AdminRequest, GroupPositions, LivePlan};
use krescue::plan::preflight::{Problem, StartupFacts};
use krescue::plan::retention::{BrokerRules, FactSources, HostRetention};
use krescue::present::mirror::{MirrorState};
use krescue::present::mirror::failover::{FailoverRequest};
use krescue::present::recording::{Fact, Header, Recorded};
use krescue::present::replicas::facts::{ReplicaForecast};
use krescue::settings::{BrokerConfig, Flags, Overrides, Settings, SettingsError, Sourced};
use krescue::terms::{KafkaVersion, Timestamp, TopicPartition};
use serde_json::{Value};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{Debug, Display};
use std::hash::{Hash};
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::process::{ExitCode};
use std::sync::{Arc};

use crate::released::pins::Auto;

items!(krescue: ops);
items!(krescue::ops: Context, DataOrigin, ErrorCode, Exit, OpError, admin, broker, cluster, fuzzing, mirror, preflight,
    recording, retention);
items!(krescue::ops::admin: LiveApply, MoveEnd, kafka_options, make_live_plan);
items!(krescue::ops::broker: Candidate, Identity, Inspection, NOT_DETECTED, Presence, ReadWhileRunning, SearchResult,
    TopicSettings, VersionBasis, VersionChoice, choose_version, find_candidates, only_candidate, presence_of,
    topic_settings);
items!(krescue::ops::cluster: HostBroker, LiveClient, ReportedLogs, forecast_truncations, live_client);
items!(krescue::ops::fuzzing: accepted_losses, gap_map, metadata_backup, mount, remote_log_record, rescue_pod,
    superblock);
items!(krescue::ops::mirror: ClusterLocation, ClusterSource, MirrorSources, failover_client, make_failover_plan,
    read_mirror);
items!(krescue::ops::preflight: Ports, startup_facts, startup_facts_with_progress, startup_problems);
items!(krescue::ops::recording: Recorder, Recording);
items!(krescue::ops::retention: EffectiveConfig, HostLogs, ReportedSettings, Unsure, read_host_logs,
    read_logs_with_answers);

fields!(Context { settings: Settings, now: Timestamp, now_given: bool, whose: DataOrigin, host: String, mirror:
    MirrorSources, bootstrap: Option<String>, command_config: Option<PathBuf> });
alias!(krescue::cli::Context = Context);
implements!(Context: Auto + Clone + Debug);
signature!(Context::read => fn(&GlobalArgs, Flags) -> Result<Context, OpError>);
signature!(Context::forbidden => fn(&Context) -> Option<String>);
signature!(Context::state_dir => for<'this> fn(&'this Context) -> Result<&'this Sourced<PathBuf>, OpError>);
signature!(Context::who => fn(&Context) -> Who);
signature!(Context::quarantine => fn(&Context, &[PathBuf]) -> Result<Option<PathBuf>, OpError>);

variants!(DataOrigin { Broker, Demo });
alias!(krescue::cli::Whose = DataOrigin);
implements!(DataOrigin: Auto + Clone + Copy + Debug + Eq + PartialEq);

variants!(ErrorCode { Failed, Usage, Precondition, Interrupted, BadSetting, FileUnreadable, FileInvalid, FileUnwritable,
    InsideLogDir, BrokerNotFound, BrokerAmbiguous, LogDirMissing, LogDirInvalid, PartitionNotFound, BrokerRunning,
    BrokerStateUnknown, VersionUnknown, VersionUnsupported, ReadOnly, NoTerminal, NotConfirmed, StateDirUnusable,
    StateDamaged, NotEnoughSpace, PlanNotFound, PlanMismatch, PlanStale, CannotUndo, JobNotFound, ClusterUnreachable,
    ClusterMismatch, ProtocolMismatch, LoginFailed, TlsFailed, RequestRejected, MirrorInput, MetadataConflict,
    MetadataIncomplete, QuorumUnsafe, Internal; _ });
implements!(ErrorCode: Auto + Clone + Copy + Debug + Display + Eq + Hash + PartialEq);
compiles!(trait Pinned<'any>: From<&'any ClientError> + From<&'any EngineError> + From<&'any SettingsError> {}
    impl<'any> Pinned<'any> for ErrorCode {});
constant!(ErrorCode::ALL => &'static [ErrorCode]);
signature!(ErrorCode::name => fn(ErrorCode) -> &'static str);

variants!(Exit { Ok, Failed, Usage, Findings, Refused, Stopped });
alias!(krescue::cli::Exit = Exit);
implements!(Exit: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);
implements!(ExitCode: From<Exit>);
signature!(Exit::code => fn(Exit) -> u8);

fields!(OpError { exit: Exit, code: ErrorCode, message: String, causes: Vec<String>, hints: Vec<String> });
alias!(krescue::cli::CliError = OpError);
implements!(OpError: Auto + Debug + Display + std::error::Error + From<ClientError> + From<EngineError> +
    From<SettingsError> + From<std::io::Error>);
signature!(OpError::write => fn(&OpError, &mut dyn Write) -> std::io::Result<()>);
signature!(OpError::because => fn(OpError, &dyn std::error::Error) -> OpError);
signature!(OpError::code => fn(OpError, ErrorCode) -> OpError);
compiles!(fn pin(message: impl Into<String>) -> OpError { OpError::failed(message) });
compiles!(fn pin(this: OpError, hint: impl Into<String>) -> OpError { OpError::hint(this, hint) });
signature!(OpError::in_one_line => fn(&OpError) -> String);
compiles!(fn pin(exit: Exit, message: impl Into<String>) -> OpError { OpError::new(exit, message) });
compiles!(fn pin(message: impl Into<String>) -> OpError { OpError::refused(message) });
compiles!(fn pin(message: impl Into<String>) -> OpError { OpError::usage(message) });

fields!(where['a] LiveApply<'a> { context: &'a Context, client: &'a Client, hash: &'a str, plan: &'a LivePlan,
    confirmed: Confirmed, words: &'a str, line: &'a str });
alias!(where['a] krescue::cli::LiveApply<'a> = LiveApply<'a>);
compiles!(trait Pinned: Send + Sync + Unpin {} impl<'a> Pinned for LiveApply<'a> {});
compiles!(async fn pin<'any>(this: &LiveApply<'any>, end: MoveEnd<'_>) { let _: Result<_, OpError> =
    <LiveApply<'any>>::run(this, end).await; });

variants!(where['a] MoveEnd<'a> { Follow { 0: &'a mut dyn FnMut(i64, Option<u64>) }, LeaveRunning });
alias!(where['a] krescue::cli::MoveEnd<'a> = MoveEnd<'a>);
compiles!(trait Pinned: Unpin {} impl<'a> Pinned for MoveEnd<'a> {});

signature!(krescue::ops::admin::kafka_options => fn(&Context, &str) -> String);
signature!(krescue::cli::kafka_options => fn(&Context, &str) -> String);

compiles!(async fn pin(context: &Context, client: &Client, wish: &AdminRequest) -> Result<LivePlan, OpError> {
    krescue::ops::admin::make_live_plan(context, client, wish).await });
compiles!(async fn pin(context: &Context, client: &Client, wish: &AdminRequest) -> Result<LivePlan, OpError> {
    krescue::cli::make_live_plan(context, client, wish).await });

fields!(Candidate { found_by: String, broker: BrokerConfig, replaced_log_dirs: Vec<PathBuf>, pid: Option<u32>, unit:
    Option<String>, jar: Option<(JarVersion, String)> });
alias!(krescue::cli::target::Candidate = Candidate);
implements!(Candidate: Auto + Clone + Debug + Eq + PartialEq);
signature!(Candidate::guarded => fn(&Candidate, &[PathBuf]) -> Vec<PathBuf>);
signature!(Candidate::has_configured_log_dirs => fn(&Candidate) -> bool);
signature!(Candidate::label => fn(&Candidate) -> String);
compiles!(fn pin(found_by: impl Into<String>, broker: BrokerConfig) -> Candidate { Candidate::new(found_by, broker) });
signature!(Candidate::own_log_dirs => fn(&Candidate) -> bool);

fields!(Identity { node_id: Option<i32>, cluster_id: Option<String> });
alias!(krescue::cli::target::Identity = Identity);
implements!(Identity: Auto + Clone + Debug + Default + Eq + PartialEq);
signature!(Identity::read => fn(&[PathBuf]) -> Identity);

fields!(Inspection { candidate: Candidate, identity: Identity, log_dirs: Vec<PathBuf>, guarded: Vec<PathBuf>, broken:
    Vec<SettingsError>, presence: Presence, version: VersionChoice, topics: TopicSettings; .. });
alias!(krescue::cli::Look = Inspection);
implements!(Inspection: Debug + Send + Sync + Unpin);
signature!(Inspection::ask_cluster => for<'this> fn(&'this mut Inspection, &Context) -> Option<&'this Finding>);
signature!(Inspection::findings => fn(&Inspection) -> Vec<(Option<PathBuf>, Finding)>);
signature!(Inspection::node_id => fn(&Inspection) -> Option<i32>);
signature!(Inspection::of => fn(&Context, Candidate, ReadWhileRunning) -> Result<Inspection, OpError>);
signature!(Inspection::of_any_state => fn(&Context, Candidate, ReadWhileRunning) -> Result<Inspection, OpError>);
signature!(Inspection::open => fn(&Context, ReadWhileRunning) -> Result<Inspection, OpError>);
signature!(Inspection::read_metadata => fn(&mut Inspection, &Context) -> Result<(), OpError>);
signature!(Inspection::spec => fn(&Inspection, &Context) -> PlanSpec);
signature!(Inspection::whatever_is_there => fn(&Context, Candidate, ReadWhileRunning) -> Result<Inspection, OpError>);

constant!(krescue::ops::broker::NOT_DETECTED => &'static str);
constant!(krescue::cli::target::NOT_DETECTED => &'static str);

variants!(Presence { Down, Running { pid: Option<u32>, how: String, locked: Vec<PathBuf> }, Unknown { why: String } });
alias!(krescue::cli::target::Presence = Presence);
implements!(Presence: Auto + Clone + Debug + Eq + PartialEq);
signature!(Presence::label => fn(&Presence) -> &'static str);
signature!(Presence::pid => fn(&Presence) -> Option<u32>);
signature!(Presence::word => fn(&Presence) -> &'static str);

variants!(ReadWhileRunning { StructureOnly, ReadBatches });
alias!(krescue::cli::BesideBroker = ReadWhileRunning);
implements!(ReadWhileRunning: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(SearchResult { candidates: Vec<Candidate>, notes: Vec<String> });
alias!(krescue::cli::target::Found = SearchResult);
implements!(SearchResult: Auto + Debug + Default);

fields!(TopicSettings { named: BTreeMap<String, Overrides>, image: Option<Arc<MetadataImage>>, node:
    Option<NodeMetadata>, is_zookeeper: bool, metadata_version: Option<i16>, findings: Vec<Finding>, source: String; ..
    });
alias!(krescue::cli::target::TopicSettings = TopicSettings);
implements!(TopicSettings: Auto + Clone + Debug + Default);
signature!(TopicSettings::lookup => fn(&TopicSettings) -> TopicConfigs);

variants!(VersionBasis { Given, Detected, Assumed });
alias!(krescue::cli::target::VersionBasis = VersionBasis);
implements!(VersionBasis: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(VersionChoice { version: KafkaVersion, source: String, basis: VersionBasis });
alias!(krescue::cli::target::VersionChoice = VersionChoice);
implements!(VersionChoice: Auto + Clone + Debug + Eq + PartialEq);

signature!(krescue::ops::broker::choose_version => fn(&Settings, &Candidate, Option<i16>) -> VersionChoice);
signature!(krescue::cli::target::choose_version => fn(&Settings, &Candidate, Option<i16>) -> VersionChoice);

signature!(krescue::ops::broker::find_candidates => fn(&Context) -> Result<SearchResult, OpError>);
signature!(krescue::cli::target::find_candidates => fn(&Context) -> Result<SearchResult, OpError>);

signature!(krescue::ops::broker::only_candidate => fn(SearchResult) -> Result<Candidate, OpError>);
signature!(krescue::cli::target::only_candidate => fn(SearchResult) -> Result<Candidate, OpError>);

signature!(krescue::ops::broker::presence_of => fn(&Candidate, &[PathBuf]) -> Presence);
signature!(krescue::cli::target::presence_of => fn(&Candidate, &[PathBuf]) -> Presence);

signature!(krescue::ops::broker::topic_settings => fn(&Settings, &Candidate, &[PathBuf], bool) -> Result<TopicSettings,
    OpError>);
signature!(krescue::cli::target::topic_settings => fn(&Settings, &Candidate, &[PathBuf], bool) -> Result<TopicSettings,
    OpError>);

fields!(HostBroker { node_id: i32, cluster_id: Option<String>, log_dirs: Vec<PathBuf> });
alias!(krescue::cli::HostBroker = HostBroker);
implements!(HostBroker: Auto + Clone + Debug + Eq + PartialEq);

fields!(LiveClient { client: Arc<Client>, found_by: String, node_id: Option<i32>, host: Option<HostBroker> });
alias!(krescue::cli::LiveClient = LiveClient);
implements!(LiveClient: Send + Sync + Unpin);

alias!(krescue::cli::LivingLogs = ReportedLogs);
implements!(ReportedLogs: Auto + Clone + Debug);
compiles!(async fn pin(live: &LiveClient, inspection: &Inspection) -> Result<ReportedLogs, OpError> {
    ReportedLogs::query_with(live, inspection).await });
compiles!(async fn pin(live: &LiveClient, look: &Inspection) -> Result<ReportedLogs, OpError> {
    ReportedLogs::ask_by(live, look).await });

compiles!(async fn pin(client: &Client, sample: &ClusterSample, host: &HostBroker) -> BTreeMap<TopicPartition,
    ReplicaForecast> { krescue::ops::cluster::forecast_truncations(client, sample, host).await });
compiles!(async fn pin(client: &Client, sample: &ClusterSample, host: &HostBroker) -> BTreeMap<TopicPartition,
    ReplicaForecast> { krescue::cli::forecast_truncations(client, sample, host).await });

signature!(krescue::ops::cluster::live_client => fn(&Context, Result<Candidate, OpError>) -> Result<LiveClient,
    OpError>);
signature!(krescue::cli::live_client => fn(&Context, Result<Candidate, OpError>) -> Result<LiveClient, OpError>);

signature!(krescue::ops::fuzzing::accepted_losses => fn(&[u8]) -> String);

signature!(krescue::ops::fuzzing::gap_map => fn(&[u8]) -> Option<String>);

signature!(krescue::ops::fuzzing::metadata_backup => fn(&[u8]) -> Option<(Vec<u8>, String)>);

signature!(krescue::ops::fuzzing::mount => fn(&[u8]) -> bool);

signature!(krescue::ops::fuzzing::remote_log_record => fn(&[u8]) -> bool);

signature!(krescue::ops::fuzzing::rescue_pod => fn(&[u8]) -> Option<Value>);

signature!(krescue::ops::fuzzing::superblock => fn(&[u8]) -> Option<u64>);

variants!(ClusterLocation { LogDirs { 0: Vec<PathBuf> }, Live { 0: String } });
alias!(krescue::cli::args::ClusterAt = ClusterLocation);
implements!(ClusterLocation: Auto + Clone + Debug + Display + Eq + PartialEq);

fields!(ClusterSource { alias: String, at: ClusterLocation });
alias!(krescue::cli::args::ClusterPlace = ClusterSource);
implements!(ClusterSource: Auto + Clone + Debug + Eq + PartialEq);

fields!(MirrorSources { mm2: Option<PathBuf>, cluster: Vec<ClusterSource>, facts: Vec<PathBuf>, mm2_version:
    Option<KafkaVersion> });
alias!(krescue::cli::args::MirrorSources = MirrorSources);
implements!(MirrorSources: Args + Auto + Clone + Debug + Default + FromArgMatches);
signature!(MirrorSources::is_empty => fn(&MirrorSources) -> bool);
signature!(MirrorSources::words => fn(&MirrorSources) -> Vec<String>);

signature!(krescue::ops::mirror::failover_client => fn(&Context, &GroupPositions) -> Result<LiveClient, OpError>);
signature!(krescue::cli::command::failover_client => fn(&Context, &GroupPositions) -> Result<LiveClient, OpError>);

signature!(krescue::ops::mirror::make_failover_plan => fn(&Context, &FailoverRequest) -> Result<LivePlan, OpError>);
signature!(krescue::cli::command::make_failover_plan => fn(&Context, &FailoverRequest) -> Result<LivePlan, OpError>);

signature!(krescue::ops::mirror::read_mirror => fn(&Context, &[PathBuf]) -> Result<MirrorState, OpError>);
signature!(krescue::cli::command::read_mirror => fn(&Context, &[PathBuf]) -> Result<MirrorState, OpError>);

variants!(Ports { Try, Look, Leave });
alias!(krescue::cli::boot_facts::Ports = Ports);
alias!(krescue::cli::boot_ports::Ports = Ports);
implements!(Ports: Auto + Clone + Copy + Debug + Eq + PartialEq);

signature!(krescue::ops::preflight::startup_facts => fn(&Context, &Inspection, Ports) -> StartupFacts);
signature!(krescue::cli::boot_facts::boot_facts => fn(&Context, &Inspection, Ports) -> StartupFacts);

signature!(krescue::ops::preflight::startup_facts_with_progress => fn(&Context, &Inspection, Ports,
    &StartupReadProgress) -> StartupFacts);
signature!(krescue::cli::boot_facts::boot_facts_counted => fn(&Context, &Inspection, Ports, &StartupReadProgress) ->
    StartupFacts);

signature!(krescue::ops::preflight::startup_problems => fn(&Inspection, &StartupFacts) -> Vec<Problem>);
signature!(krescue::cli::boot_facts::boot_problems => fn(&Inspection, &StartupFacts) -> Vec<Problem>);

alias!(krescue::cli::Recorder = Recorder);
implements!(Recorder: Auto + Debug);
signature!(Recorder::create => fn(&Path, &str, Timestamp, &[PathBuf]) -> Result<Recorder, OpError>);
signature!(Recorder::path => for<'this> fn(&'this Recorder) -> &'this Path);
signature!(Recorder::take => fn(&mut Recorder, Timestamp, Fact) -> std::io::Result<()>);

fields!(Recording { header: Header, facts: Vec<Recorded>, is_torn: bool, unknown: u64 });
alias!(krescue::cli::Recording = Recording);
alias!(krescue::cli::command::Recording = Recording);
implements!(Recording: Auto + Debug);
signature!(Recording::is_of_a_cluster => fn(&Recording) -> bool);
signature!(Recording::left_out => fn(&Recording) -> Option<String>);
compiles!(fn pin(source: impl Read, name: &str) -> Result<Recording, OpError> { Recording::read(source, name) });

alias!(krescue::cli::target::EffectiveConfig = EffectiveConfig);
implements!(EffectiveConfig: Auto + Clone + Debug);
signature!(EffectiveConfig::told => fn(EffectiveConfig, ReportedSettings) -> EffectiveConfig);
signature!(EffectiveConfig::broker_rules => fn(&EffectiveConfig) -> BrokerRules);
compiles!(fn pin<'a>(this: &EffectiveConfig, topics: impl IntoIterator<Item = &'a str>) -> Vec<Finding> {
    EffectiveConfig::findings(this, topics) });
signature!(EffectiveConfig::is_sole_in_sync => fn(&EffectiveConfig, &TopicPartition) -> bool);
signature!(EffectiveConfig::new => fn(&Candidate, &TopicSettings, Option<i32>, KafkaVersion) -> EffectiveConfig);
signature!(EffectiveConfig::of => fn(&EffectiveConfig, &str) -> (LogConfig, Option<InvalidConfig>));
signature!(EffectiveConfig::table => fn(&EffectiveConfig) -> SettingsTable);
signature!(EffectiveConfig::with_reported => fn(EffectiveConfig, ReportedSettings) -> EffectiveConfig);

fields!(HostLogs { host: HostRetention, findings: Vec<(Option<PathBuf>, Finding)>, newest_write: Option<Timestamp>,
    settings_source: String, unsure: BTreeMap<String, Unsure>, settings: Arc<SettingsTable>, sources: FactSources });
alias!(krescue::cli::target::HostLogs = HostLogs);
implements!(HostLogs: Auto + Clone + Debug);

alias!(krescue::ops::retention::ReportedSettings = BTreeMap<String, BTreeMap<String, ReportedConfig>>);
alias!(krescue::cli::target::TopicsTold = BTreeMap<String, BTreeMap<String, ReportedConfig>>);

variants!(Unsure { Presumed, Unknown });
alias!(krescue::cli::target::Unsure = Unsure);
implements!(Unsure: Auto + Clone + Copy + Debug + Eq + Ord + PartialEq + PartialOrd);

signature!(krescue::ops::retention::read_host_logs => fn(&Context, &Inspection, Option<BTreeSet<TopicPartition>>, &(dyn
    Fn() -> bool + Sync)) -> Result<HostLogs, OpError>);
signature!(krescue::cli::target::read_host_logs => fn(&Context, &Inspection, Option<BTreeSet<TopicPartition>>, &(dyn
    Fn() -> bool + Sync)) -> Result<HostLogs, OpError>);

signature!(krescue::ops::retention::read_logs_with_answers => fn(&Context, &Inspection,
    (Option<BTreeSet<TopicPartition>>, Option<&ReportedLogs>), &(dyn Fn() -> bool + Sync)) -> Result<HostLogs,
    OpError>);
signature!(krescue::cli::target::read_living_logs => fn(&Context, &Inspection, (Option<BTreeSet<TopicPartition>>,
    Option<&ReportedLogs>), &(dyn Fn() -> bool + Sync)) -> Result<HostLogs, OpError>);
