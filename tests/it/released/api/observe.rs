//! The public items of `krescue::observe` at commit `b715774f`. Generated: do not edit.

use krescue::client::{Client, ClientError, ClusterMetadata, KafkaError, LogDirReport};
use krescue::mirror::{ClusterFacts, DetailRequest, Thinning};
use krescue::observe::{AgentKind, Attempt, BootMeter, BootMetrics, BootProgress, BootReport, BootSigns, BootSource,
    BootSources, BootWatch, BrokerProcess, BrokerSearch, BrokerUnit, CatchUp, Cgroup, DeviceErrors, DirReport,
    EventSource, FirstPass, Heap, History, InferenceSources, JarVersion, KernelKill, LoadedDir, LogBytes, LookDistance,
    MetricsAgent, MetricsAnswer, MetricsPoll, NamedMount, Origin, ProcessConfig, ProcessIdentity, Reads,
    RecoveryThreads, SegmentBytes, SegmentsLeft, SourceReport, Span, Supervision, ThreadReads, UnitLimits, UnitSetting,
    WorkReport};
use krescue::observe::cluster::{BrokerSample, BrokerVolume, Cause, ClusterSample, Configs, DirState, HiddenTopics,
    InSyncIn, MoveMeter, ReplicaMeter, ReplicaRow, ReplicaSample, Throttle};
use krescue::observe::mirror::{LiveRequest};
use krescue::observe::server_log::{Boot, BootDir, BootEnd, BootEvent, BootLog, BootPhase, BootProblem, Boots,
    CleanerLog, DirFailure, DoneLog, GivenUp, Level, LineTime, LoadedLog, LogLine, LogReader, LogSource, RemovedSegment,
    Tail, TimedEvent};
use krescue::terms::{KafkaVersion, LeaderEpoch, Offset, Position, Timestamp, TopicPartition};
use serde::{Serialize};
use serde::de::{DeserializeOwned};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{Debug, Display};
use std::hash::{Hash};
use std::net::{IpAddr};
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::path::{Path, PathBuf};
use std::sync::{Arc};
use std::time::{Duration};

use crate::released::pins::Auto;

items!(krescue: observe);
items!(krescue::observe: AgentKind, Attempt, BootMeter, BootMetrics, BootProgress, BootReport, BootSigns, BootSource,
    BootSources, BootWatch, BrokerProcess, BrokerSearch, BrokerUnit, CatchUp, Cgroup, DeviceErrors, DirReport,
    EventSource, FirstPass, Heap, History, InferenceSources, InferredBoot, JarVersion, KernelKill, LoadedDir, LogBytes,
    LookDistance, MetricsAgent, MetricsAnswer, MetricsPoll, NamedMount, Origin, PollInterval, ProcessConfig,
    ProcessIdentity, ProcessLife, Reads, RecoveryThreads, SETTLE, SegmentBytes, SegmentsLeft, SignSources, SourceReport,
    Span, Supervision, ThreadReads, TimeEstimate, ToldBy, USUAL_CONFIGS, UnitLimits, UnitSetting, WorkReport,
    agents_of_process, cluster, find_brokers, find_units, fuzzing, heap_of, is_broker, is_listening, kernel_io_errors,
    listening_here, log_file_of, max_map_count, mirror, mount_error, named_mounts, open_files_of, open_under,
    reads_per_byte, seconds_of, server_log, supervision_of, unit_setting, usual_configs, version_of_class_path,
    version_of_jar_dir, version_of_jar_name);
items!(krescue::observe::cluster: BrokerSample, BrokerVolume, CATCH_UP_PAUSE, Cause, ClusterSample, Configs, DirState,
    HiddenTopics, InSyncIn, LOOK_LIMIT, MoveMeter, Quorum, QuorumReplica, ReplicaMeter, ReplicaRow, ReplicaSample,
    SAMPLE_TIMEOUT, Throttle, look_at_cluster, read_configs, sample_cluster);
items!(krescue::observe::fuzzing: metrics, shell_script, unit_words);
items!(krescue::observe::mirror: LiveRequest, look_again, read_copied, read_details, read_live_facts);
items!(krescue::observe::server_log: Boot, BootDir, BootEnd, BootEvent, BootLog, BootPhase, BootProblem, BootTrouble,
    Boots, CleanerLog, DirFailure, DoneLog, GivenUp, Level, LineTime, LoadedLog, LogLine, LogReader, LogSource,
    RemovedSegment, Tail, TimedEvent, UncleanablePartition, cause, dir_failures);

variants!(AgentKind { JmxExporter, Jolokia });
implements!(AgentKind: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);

fields!(Attempt { began: Option<LineTime>, lasted_ms: Option<i64>, logs: (u64, u64), end: BootEnd });
implements!(Attempt: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(Attempt::share => fn(&Attempt) -> Option<u64>);
signature!(Attempt::was_killed => fn(&Attempt) -> bool);

implements!(BootMeter: Auto + Debug);
signature!(BootMeter::dir => fn(&BootMeter, &str) -> Option<BootProgress>);
signature!(BootMeter::measure => fn(&mut BootMeter, &Boot, Option<&Reads>, i64));
signature!(BootMeter::new => fn(Vec<LogBytes>) -> BootMeter);
signature!(BootMeter::progress => fn(&BootMeter) -> BootProgress);

fields!(BootMetrics { logs_left: Vec<(String, u64)>, segments_left: Vec<SegmentsLeft> });
implements!(BootMetrics: Auto + Clone + Debug + Default + Eq + PartialEq);

fields!(BootProgress { bytes_done: u64, bytes_total: u64, bytes_per_s: Option<u64>, left: Option<Span>, on_processor:
    bool });
implements!(BootProgress: Auto + Clone + Copy + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(BootReport { at: Timestamp, phase: BootPhase, dirs: Vec<DirReport>, works: Vec<WorkReport>, finished:
    Vec<(usize, String)>, segments_done: u64, progress: Option<BootProgress>, bytes_by: Option<BootSource>, began:
    Option<Timestamp>, history: Option<History>, troubles: Vec<BootProblem>, refused: u64, catch_up: Option<CatchUp>,
    first_pass: Option<FirstPass>, sources: Vec<SourceReport>, end: Option<BootEnd>, kernel_kill: Option<KernelKill> });
implements!(BootReport: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(BootReport::absorb => fn(&mut BootReport, BootReport));
signature!(BootReport::logs => fn(&BootReport) -> (u64, u64));
signature!(BootReport::slowest => for<'this> fn(&'this BootReport) -> Option<&'this DirReport>);

alias!(krescue::observe::InferredBoot = BootSigns);
implements!(BootSigns: Auto + Debug);
signature!(BootSigns::new => fn(InferenceSources) -> BootSigns);

variants!(BootSource { Threads, Log, Metrics, Files });
implements!(BootSource: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + Hash + Ord + PartialEq + PartialOrd +
    Serialize);
signature!(BootSource::name => fn(BootSource) -> &'static str);

fields!(BootSources { process: Option<ProcessIdentity>, told_by: EventSource, logs: Option<Vec<LogBytes>>, origin:
    Origin, metrics: Option<MetricsPoll> });
implements!(BootSources: Debug + RefUnwindSafe + Send + Unpin + UnwindSafe);

implements!(BootWatch: Debug + RefUnwindSafe + Send + Unpin + UnwindSafe);
signature!(BootWatch::lives => fn(&BootWatch) -> bool);
signature!(BootWatch::look => fn(&mut BootWatch, Timestamp, Duration) -> std::io::Result<Option<BootReport>>);
signature!(BootWatch::may_tell_more => fn(&BootWatch) -> bool);
signature!(BootWatch::boot => for<'this> fn(&'this BootWatch) -> Option<&'this Boot>);
signature!(BootWatch::boots => for<'this> fn(&'this BootWatch) -> &'this Boots);
signature!(BootWatch::give_up => fn(&mut BootWatch));
signature!(BootWatch::has_process => fn(&BootWatch) -> bool);
signature!(BootWatch::is_by_file_alone => fn(&BootWatch) -> bool);
signature!(BootWatch::is_foreign => fn(&BootWatch) -> bool);
signature!(BootWatch::is_ours => fn(&BootWatch) -> bool);
signature!(BootWatch::is_running => fn(&BootWatch) -> bool);
signature!(BootWatch::may_grow => fn(&BootWatch) -> bool);
signature!(BootWatch::new => fn(BootSources) -> BootWatch);
signature!(BootWatch::no_log => for<'this> fn(&'this BootWatch) -> Option<&'this str>);
signature!(BootWatch::poll => fn(&mut BootWatch, Timestamp, Duration) -> std::io::Result<Option<BootReport>>);
signature!(BootWatch::take_logs => fn(&mut BootWatch, Option<Vec<LogBytes>>));

fields!(BrokerProcess { pid: u32, uid: u32, config: ProcessConfig, cwd: Option<PathBuf>, overrides: Vec<(String,
    String)>, version: Option<JarVersion>, unit: Option<String> });
implements!(BrokerProcess: Auto + Clone + Debug + Eq + PartialEq);

fields!(BrokerSearch { brokers: Vec<BrokerProcess>, hidden: u64 });
implements!(BrokerSearch: Auto + Clone + Debug + Default + Eq + PartialEq);

fields!(BrokerUnit { name: String, file: PathBuf, config: Option<PathBuf>, overrides: Vec<(String, String)>, cwd:
    Option<PathBuf>, version: Option<JarVersion>, server_log: Option<PathBuf> });
implements!(BrokerUnit: Auto + Clone + Debug + Eq + PartialEq);

fields!(CatchUp { fenced: Option<bool>, partitions: u64, not_in_sync: u64, first: Option<String>, as_of:
    Option<Timestamp> });
implements!(CatchUp: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(CatchUp::is_behind => fn(&CatchUp) -> bool);

fields!(Cgroup { path: String, memory_max: Option<u64>, memory_now: Option<u64>, oom_kills: Option<u64> });
implements!(Cgroup: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(DeviceErrors { count: u64, last: String });
implements!(DeviceErrors: Auto + Clone + Debug + Default + Eq + PartialEq);

fields!(DirReport { path: String, unclean: Option<bool>, offline: bool, logs_done: u64, logs_total: Option<u64>,
    logs_by: Option<BootSource>, failed: u64, progress: Option<BootProgress> });
alias!(krescue::app::state::BootDir = DirReport);
implements!(DirReport: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

variants!(EventSource { Log { 0: Box<LogSource> }, Signs { 0: Box<BootSigns> } });
alias!(krescue::observe::ToldBy = EventSource);
implements!(EventSource: Debug + RefUnwindSafe + Send + Unpin + UnwindSafe);

fields!(FirstPass { segments: u64, bytes: u64, topics: Vec<(String, u64)>, unknown_topics: Vec<String> });
implements!(FirstPass: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(Heap { bytes: u64, source: String });
implements!(Heap: Auto + Clone + Debug + Eq + PartialEq);
signature!(Heap::of_session => fn() -> Option<Heap>);

fields!(History { failed: Vec<Attempt>, supervision: Supervision });
implements!(History: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(History::of_unit => fn(&Path, &str) -> History);

fields!(InferenceSources { life: ProcessIdentity, dirs: Vec<LoadedDir>, ports: Vec<u16>, no_log: String });
alias!(krescue::observe::SignSources = InferenceSources);
implements!(InferenceSources: Auto + Debug);

fields!(JarVersion { version: KafkaVersion, jar: String, vendor: Option<String> });
implements!(JarVersion: Auto + Clone + Debug + Eq + PartialEq);

fields!(KernelKill { pid: u32, at_s: u64, by_cgroup: bool });
implements!(KernelKill: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(LoadedDir { path: String, here: PathBuf, is_clean: bool, logs: Vec<LogBytes> });
implements!(LoadedDir: Auto + Clone + Debug + PartialEq);

fields!(LogBytes { dir: String, name: String, segments: Vec<SegmentBytes>, reads_per_byte: Option<f64> });
implements!(LogBytes: Auto + Clone + Debug + PartialEq);
signature!(LogBytes::before => fn(&LogBytes, Offset) -> u64);
signature!(LogBytes::bytes => fn(&LogBytes) -> u64);
signature!(LogBytes::segment => fn(&LogBytes, Offset) -> u64);
signature!(LogBytes::silent => fn(&LogBytes) -> u64);
signature!(LogBytes::work => fn(&LogBytes) -> u64);

alias!(krescue::observe::PollInterval = LookDistance);
implements!(LookDistance: Auto + Debug + Default);
signature!(LookDistance::keep => fn(&mut LookDistance, &BootWatch, Duration) -> Duration);

fields!(MetricsAgent { kind: AgentKind, host: String, port: u16, path: String });
implements!(MetricsAgent: Auto + Clone + Debug + Display + Eq + Hash + PartialEq);
signature!(MetricsAgent::parse_url => fn(&str) -> Result<MetricsAgent, String>);

fields!(MetricsAnswer { number: u64, said: Result<BootMetrics, String> });
implements!(MetricsAnswer: Auto + Clone + Debug + Eq + PartialEq);

implements!(MetricsPoll: Auto + Debug);
signature!(MetricsPoll::answer => fn(&MetricsPoll) -> Option<MetricsAnswer>);
signature!(MetricsPoll::start => fn(Vec<MetricsAgent>) -> Option<MetricsPoll>);

fields!(NamedMount { mount_point: PathBuf, source: String, told_by: String });
implements!(NamedMount: Auto + Clone + Debug + Eq + PartialEq);

variants!(Origin { Own, Perhaps });
implements!(Origin: Auto + Clone + Copy + Debug + Eq + PartialEq);

variants!(ProcessConfig { Path { 0: PathBuf }, UnknownDir { named: PathBuf }, Elsewhere { inside: PathBuf }, Unnamed });
implements!(ProcessConfig: Auto + Clone + Debug + Eq + PartialEq);

fields!(ProcessIdentity { pid: u32; .. });
alias!(krescue::observe::ProcessLife = ProcessIdentity);
implements!(ProcessIdentity: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);
signature!(ProcessIdentity::goes_on => fn(&ProcessIdentity, &Path) -> bool);
signature!(ProcessIdentity::began_ms => fn(&ProcessIdentity, &Path) -> Option<i64>);
signature!(ProcessIdentity::began_s => fn(&ProcessIdentity) -> u64);
signature!(ProcessIdentity::is_running => fn(&ProcessIdentity, &Path) -> bool);
signature!(ProcessIdentity::of => fn(&Path, u32) -> Option<ProcessIdentity>);

fields!(Reads { before: Vec<ThreadReads>, after: Vec<ThreadReads> });
implements!(Reads: Auto + Clone + Debug + Default + Eq + PartialEq);

implements!(RecoveryThreads: Auto + Debug + Default);
signature!(RecoveryThreads::look => fn(&mut RecoveryThreads, &Path, u32) -> std::io::Result<()>);
signature!(RecoveryThreads::alive => fn(&RecoveryThreads) -> usize);
signature!(RecoveryThreads::mark => fn(&mut RecoveryThreads));
signature!(RecoveryThreads::poll => fn(&mut RecoveryThreads, &Path, u32) -> std::io::Result<()>);
signature!(RecoveryThreads::reads => fn(&RecoveryThreads) -> Reads);

constant!(krescue::observe::SETTLE => Duration);

fields!(SegmentBytes { base_offset: Offset, bytes: u64, passes: u64 });
implements!(SegmentBytes: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(SegmentsLeft { dir: String, thread: u64, segments: u64 });
implements!(SegmentsLeft: Auto + Clone + Debug + Eq + PartialEq);

fields!(SourceReport { source: BootSource, at: Option<Timestamp>, trouble: Option<String>, turned: u64 });
implements!(SourceReport: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(Span { least_ms: i64, likely_ms: i64, most_ms: i64 });
alias!(krescue::observe::TimeEstimate = Span);
implements!(Span: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(Supervision { unit: Option<UnitLimits>, cgroup: Option<Cgroup>, in_pod: bool, kills: Vec<KernelKill>, unseen:
    Vec<String> });
implements!(Supervision: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(ThreadReads { bytes: u64, cpu_ms: Option<u64>, waited_ms: u64 });
implements!(ThreadReads: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);

constant!(krescue::observe::USUAL_CONFIGS => [&'static str; 11]);

fields!(UnitLimits { name: String, kind: Option<String>, start_ms: Option<u64>, stop_ms: Option<u64>, life_ms:
    Option<u64>, restarts: Option<u64>, burst: Option<u64>, burst_ms: Option<u64> });
implements!(UnitLimits: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(UnitLimits::deadline => fn(&UnitLimits) -> Option<(u64, &'static str)>);

fields!(UnitSetting { value: String, file: PathBuf, line: usize });
implements!(UnitSetting: Auto + Clone + Debug + Eq + PartialEq);
signature!(UnitSetting::source => fn(&UnitSetting, &str) -> String);

fields!(WorkReport { dir: usize, thread: usize, name: String, base_offset: Offset, segments_done: u64, segments:
    Option<u64>, bytes_done: u64, bytes_total: Option<u64> });
implements!(WorkReport: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

signature!(krescue::observe::agents_of_process => fn(&Path, u32) -> Option<Vec<MetricsAgent>>);

fields!(BrokerSample { log_dirs: Option<Vec<LogDirReport>>, failure: Option<String> });
implements!(BrokerSample: Auto + Clone + Debug + Default + PartialEq);

fields!(BrokerVolume { broker: i32, dir: String, state: DirState, total: Option<u64>, free: Option<u64>, used_percent:
    Option<u64>, kafka: Option<u64>, replicas: u64, moving_here: u64 });
implements!(BrokerVolume: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(BrokerVolume::needs_attention => fn(&BrokerVolume, u8) -> bool);
compiles!(fn pin<'a>(reports: impl Iterator<Item = (i32, &'a [LogDirReport])>) -> Vec<BrokerVolume> {
    BrokerVolume::worst_first(reports) });

constant!(krescue::observe::cluster::CATCH_UP_PAUSE => Duration);

variants!(Cause { BrokerGone, NoAnswer { failure: String }, DirOffline { dir: Option<PathBuf> }, LeaderSilent, NoLeader,
    UncleanElection, Throttled { rate: u64 }, SlowerThanLeader { takes: f64, appends: f64 }, StandsStill { seconds: u64
    }, LeaderCorrupt { leader: i32, offset: Offset }, AheadOfLeader { records: u64 }, NotTakenIn { seconds: u64 },
    Refused { error: KafkaError } });
implements!(Cause: Auto + Clone + Debug + DeserializeOwned + PartialEq + Serialize);

fields!(ClusterSample { at: Timestamp, took_ms: u64, requests: u64, metadata: ClusterMetadata, brokers: BTreeMap<i32,
    BrokerSample>, replicas: BTreeMap<(TopicPartition, i32), ReplicaSample>, high_watermarks: BTreeMap<TopicPartition,
    Offset>, configs: Configs });
implements!(ClusterSample: Auto + Clone + Debug + PartialEq);
signature!(ClusterSample::new => fn(Timestamp) -> ClusterSample);

fields!(Configs { at: Option<Timestamp>, min_isr: BTreeMap<String, i32>, unclean: BTreeSet<String>, throttled:
    BTreeMap<String, (String, String)>, throttles: BTreeMap<i32, Throttle> });
implements!(Configs: Auto + Clone + Debug + Default + PartialEq);

variants!(DirState { Online, Offline });
implements!(DirState: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + Ord + PartialEq + PartialOrd + Serialize);

fields!(HiddenTopics { topics: Vec<String>, partitions: u64, may_be_more: bool; .. });
implements!(HiddenTopics: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(HiddenTopics::is_empty => fn(&HiddenTopics) -> bool);

variants!(InSyncIn { Now, Seconds { 0: u64 }, Never, Unknown });
implements!(InSyncIn: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

constant!(krescue::observe::cluster::LOOK_LIMIT => Duration);
constant!(krescue::observe::cluster::SAMPLE_TIMEOUT => Duration);

implements!(MoveMeter: Auto + Debug + Default);
signature!(MoveMeter::moved_in => fn(&MoveMeter) -> Option<u64>);
signature!(MoveMeter::note => fn(&mut MoveMeter, Timestamp, i64));

implements!(ReplicaMeter: Auto + Debug + Default);
signature!(ReplicaMeter::new => fn() -> ReplicaMeter);
signature!(ReplicaMeter::take => fn(&mut ReplicaMeter, &ClusterSample) -> Vec<ReplicaRow>);

fields!(ReplicaRow { partition: TopicPartition, broker: i32, leader: Option<i32>, leader_epoch: Option<LeaderEpoch>,
    replicas: Vec<i32>, isr: Vec<i32>, eligible: Option<Vec<i32>>, min_isr: Option<usize>, offline: bool, log_end:
    Option<Offset>, log_end_at: Option<Timestamp>, log_start: Option<Offset>, bytes: Option<u64>, dir: Option<PathBuf>,
    moving: Option<(PathBuf, i64)>, moved_in_s: Option<u64>, lag_records: Option<u64>, lag_records_most: Option<u64>,
    lag_bytes: Option<u64>, lag_bytes_exact: bool, lag_ms: Option<u64>, lag_ms_exact: bool, records_per_s: Option<f64>,
    bytes_per_s: Option<f64>, leader_records_per_s: Option<f64>, in_sync_in: InSyncIn, causes: Vec<Cause> });
implements!(ReplicaRow: Auto + Clone + Debug + DeserializeOwned + PartialEq + Serialize);
signature!(ReplicaRow::catches_up => fn(&ReplicaRow) -> bool);
signature!(ReplicaRow::is_eligible => fn(&ReplicaRow) -> bool);
signature!(ReplicaRow::is_in_sync => fn(&ReplicaRow) -> bool);
signature!(ReplicaRow::is_leader => fn(&ReplicaRow) -> bool);
signature!(ReplicaRow::is_only_in_sync => fn(&ReplicaRow) -> bool);
signature!(ReplicaRow::is_under_min_isr => fn(&ReplicaRow) -> Option<bool>);
signature!(ReplicaRow::needs_attention => fn(&ReplicaRow) -> bool);

fields!(ReplicaSample { log_end: Option<(Offset, Timestamp)>, log_end_after: Option<(Offset, Timestamp)>, log_start:
    Option<Offset>, bytes: Option<u64>, dir: Option<PathBuf>, moving: Option<(PathBuf, i64)>, error: Option<KafkaError>
    });
implements!(ReplicaSample: Auto + Clone + Debug + Default + PartialEq);

fields!(Throttle { leader: Option<u64>, follower: Option<u64> });
implements!(Throttle: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);

compiles!(async fn pin(client: &Arc<Client>, topics: Option<&[String]>, configs: &Configs, clock: fn() -> Timestamp) ->
    Result<ClusterSample, ClientError> { krescue::observe::cluster::look_at_cluster(client, topics, configs,
    clock).await });
compiles!(async fn pin(client: &Arc<Client>, topics: Option<&[String]>, configs: &Configs, clock: fn() -> Timestamp) ->
    Result<ClusterSample, ClientError> { krescue::observe::cluster::sample_cluster(client, topics, configs, clock).await
    });

compiles!(async fn pin(client: &Arc<Client>, metadata: &ClusterMetadata, at: Timestamp) -> Result<Configs, ClientError>
    { krescue::observe::cluster::read_configs(client, metadata, at).await });

signature!(krescue::observe::find_brokers => fn(&Path) -> BrokerSearch);

signature!(krescue::observe::find_units => fn(&Path) -> Vec<BrokerUnit>);

signature!(krescue::observe::fuzzing::metrics => fn(&[u8]) -> bool);

signature!(krescue::observe::fuzzing::shell_script => fn(&str) -> usize);

signature!(krescue::observe::fuzzing::unit_words => fn(&str) -> Vec<String>);

signature!(krescue::observe::heap_of => fn(&Path, Option<&str>, Option<u32>) -> Option<Heap>);

signature!(krescue::observe::is_broker => fn(&Path, u32) -> bool);

signature!(krescue::observe::is_listening => fn(&Path, u32, &[u16]) -> bool);

signature!(krescue::observe::kernel_io_errors => fn(&Path) -> BTreeMap<String, DeviceErrors>);

signature!(krescue::observe::listening_here => fn(&Path) -> Vec<(IpAddr, u16)>);

signature!(krescue::observe::log_file_of => fn(&Path, u32) -> std::io::Result<Option<PathBuf>>);

signature!(krescue::observe::max_map_count => fn(&Path) -> Option<u64>);

fields!(where['a] LiveRequest<'a> { address: &'a str, now: Timestamp, thinning: Thinning });
compiles!(trait Pinned: Auto + Clone + Copy + Debug {} impl<'a> Pinned for LiveRequest<'a> {});

compiles!(async fn pin(client: &Client, request: &DetailRequest, facts: &mut ClusterFacts) -> Result<(), ClientError> {
    krescue::observe::mirror::look_again(client, request, facts).await });
compiles!(async fn pin(client: &Client, request: &DetailRequest, facts: &mut ClusterFacts) -> Result<(), ClientError> {
    krescue::observe::mirror::read_details(client, request, facts).await });

compiles!(async fn pin(client: &Client, now: Timestamp) -> Result<ClusterFacts, ClientError> {
    krescue::observe::mirror::read_copied(client, now).await });

compiles!(async fn pin(client: &Client, request: LiveRequest<'_>) -> Result<ClusterFacts, ClientError> {
    krescue::observe::mirror::read_live_facts(client, request).await });

signature!(krescue::observe::mount_error => fn(&Path, &str) -> Option<String>);

signature!(krescue::observe::named_mounts => fn(&Path) -> Vec<NamedMount>);

signature!(krescue::observe::open_files_of => fn(&Path, u32) -> Option<u64>);

signature!(krescue::observe::open_under => fn(&Path, &Path) -> PathBuf);

signature!(krescue::observe::reads_per_byte => fn(u64, u64, u64) -> Option<f64>);

signature!(krescue::observe::seconds_of => fn(&str) -> Option<u64>);

fields!(Boot { began: Option<LineTime>, last: Option<LineTime>, phase: BootPhase, dirs: Vec<BootDir>, working:
    BTreeMap<String, BootLog>, finished: Vec<DoneLog>, segments_done: u64, incarnation: Option<String>, refused: u64,
    troubles: Vec<BootProblem>, loaded_in_ms: Option<u64>, version: Option<String>, end: Option<BootEnd>; .. });
implements!(Boot: Auto + Clone + Debug + Eq + PartialEq);
signature!(Boot::logs => fn(&Boot) -> (u64, u64));
compiles!(fn pin<'this>(this: &'this Boot) -> impl Iterator<Item = &'this BootProblem> { Boot::losses(this) });

fields!(BootDir { path: String, unclean: Option<bool>, logs: u64, done: u64, failed: u64, offline: bool });
implements!(BootDir: Auto + Clone + Debug + Default + Eq + PartialEq);

variants!(BootEnd { Up, Died { cause: String }, Stopped { signal: String }, Killed });
implements!(BootEnd: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

variants!(BootEvent { ProcessStarted, LoadingLogs, DirUnclean { dir: String, logs: u64 }, DirClean { dir: String, logs:
    u64 }, DirEmpty { dir: String }, SegmentBegun { log: String, dir: String, base_offset: Offset, of: Option<(u64,
    u64)> }, SnapshotWritten { log: String, offset: Offset }, LogLoaded { log: LoadedLog, dir: String, done: u64, total:
    u64 }, LogDone { dir: String, name: String, done: u64, total: u64 }, LogFailed { path: String, dir: String, done:
    u64, total: u64 }, LogsLoaded { logs: u64, took_ms: u64 }, Cut { log: String, dir: String, base_offset: Offset,
    offset: Offset }, InvalidMessages { file: String, position: Position }, EmptyTried { log: String, dir: String,
    base_offset: Offset }, Emptied { log: String, dir: String, base_offset: Offset }, SegmentsDeleted { log: String,
    dir: String, segments: Vec<RemovedSegment> }, AllDeleted { log: String, dir: String, log_end_offset: Offset,
    log_start_offset: Offset }, Stray { from: String, to: String }, DirOffline { dir: String }, RecreatedEmpty { log:
    String }, CleanerDead, MetadataNotApplied { what: String }, Registering { 0: String }, RegistrationRefused { error:
    String }, Unfenced, Version { 0: String }, Started, Signal { 0: String }, Fatal { 0: String }, Error { 0: String },
    Cause { 0: String } });
implements!(BootEvent: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(BootEvent::parse => fn(&LogLine<'_>) -> Option<BootEvent>);

fields!(BootLog { dir: String, base_offset: Offset, segments_done: u64, segments: Option<u64>, since: LineTime, lane:
    usize });
implements!(BootLog: Auto + Clone + Debug + Eq + PartialEq);

variants!(BootPhase { Starting, Loading, CatchingUp, Opening, Ended });
implements!(BootPhase: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + Hash + Ord + PartialEq + PartialOrd +
    Serialize);

fields!(BootProblem { time: LineTime, event: BootEvent, cause: Option<String>, cut_bytes: Option<u64> });
alias!(krescue::observe::server_log::BootTrouble = BootProblem);
implements!(BootProblem: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(BootProblem::is_loss => fn(&BootProblem) -> bool);

implements!(Boots: Auto + Clone + Debug + Default + Eq + PartialEq);
signature!(Boots::all => for<'this> fn(&'this Boots) -> &'this [Boot]);
signature!(Boots::last => for<'this> fn(&'this Boots) -> Option<&'this Boot>);
signature!(Boots::take => fn(&mut Boots, TimedEvent));

fields!(CleanerLog { given_up: Vec<GivenUp>, died: Option<String> });
implements!(CleanerLog: Auto + Clone + Debug + Default + Eq + PartialEq);
signature!(CleanerLog::read => fn(&Path, Option<i64>) -> CleanerLog);

fields!(DirFailure { dir: String, at: LineTime, cause: Option<String> });
implements!(DirFailure: Auto + Clone + Debug + Eq + PartialEq);

fields!(DoneLog { dir: String, name: String, partition: String, lane: Option<usize>, took_ms: Option<u64> });
implements!(DoneLog: Auto + Clone + Debug + Eq + PartialEq);

fields!(GivenUp { partition: TopicPartition, at: String, cause: Option<String> });
alias!(krescue::observe::server_log::UncleanablePartition = GivenUp);
implements!(GivenUp: Auto + Clone + Debug + Eq + PartialEq);

variants!(Level { Trace, Debug, Info, Warn, Error, Fatal });
implements!(Level: Auto + Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd);

fields!(LineTime { 0: i64 });
signature!(krescue::observe::server_log::LineTime => fn(i64) -> LineTime);
implements!(LineTime: Auto + Clone + Copy + Debug + DeserializeOwned + Display + Eq + Hash + Ord + PartialEq +
    PartialOrd + Serialize);
signature!(LineTime::parse => fn(&str) -> Option<LineTime>);
signature!(LineTime::zone_of => fn(LineTime, i64) -> i64);

fields!(LoadedLog { path: String, partition: TopicPartition, segments: u64, log_end_offset: Offset, took_ms: u64 });
implements!(LoadedLog: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(where['a] LogLine<'a> { time: &'a str, level: Level, message: &'a str, logger: &'a str });
compiles!(trait Pinned: Auto + Clone + Copy + Debug + Eq + PartialEq {} impl<'a> Pinned for LogLine<'a> {});
signature!(where['a] <LogLine<'a>>::parse => fn(&'a str) -> Option<LogLine<'a>>);

implements!(LogReader: Auto + Debug + Default);
signature!(LogReader::cut_lines => fn(&LogReader) -> u64);
compiles!(fn pin(this: &mut LogReader, bytes: &[u8], emit: impl FnMut(TimedEvent)) { LogReader::feed(this, bytes, emit)
    });
compiles!(fn pin(this: &mut LogReader, emit: impl FnMut(TimedEvent)) { LogReader::finish(this, emit) });
signature!(LogReader::is_foreign => fn(&LogReader) -> bool);
signature!(LogReader::last_time => fn(&LogReader) -> Option<LineTime>);
signature!(LogReader::lines => fn(&LogReader) -> u64);
signature!(LogReader::new => fn() -> LogReader);

implements!(LogSource: Debug + RefUnwindSafe + Send + Unpin + UnwindSafe);
signature!(LogSource::cut_lines => fn(&LogSource) -> u64);
signature!(LogSource::file => fn(&Path) -> std::io::Result<LogSource>);
signature!(LogSource::finish => fn(&mut LogSource, &mut Boots));
signature!(LogSource::input => fn() -> LogSource);
signature!(LogSource::is_file => fn(&LogSource) -> bool);
signature!(LogSource::is_foreign => fn(&LogSource) -> bool);
signature!(LogSource::is_gone => fn(&LogSource) -> bool);
signature!(LogSource::is_over => fn(&LogSource, i64) -> bool);
signature!(LogSource::is_silent => fn(&LogSource) -> bool);
signature!(LogSource::last_time => fn(&LogSource) -> Option<LineTime>);
signature!(LogSource::quiet_ms => fn(&LogSource, i64) -> Option<i64>);
signature!(LogSource::skipped => fn(&LogSource) -> u64);
signature!(LogSource::take => fn(&mut LogSource, &mut Boots, Duration) -> std::io::Result<bool>);
signature!(LogSource::turned => fn(&LogSource) -> u64);
signature!(LogSource::zone_ms => fn(&LogSource) -> Option<i64>);

fields!(RemovedSegment { base_offset: Offset, bytes: u64 });
implements!(RemovedSegment: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

implements!(Tail: Auto + Debug);
signature!(Tail::is_gone => fn(&Tail) -> bool);
signature!(Tail::open => fn(&Path) -> std::io::Result<Tail>);
signature!(Tail::read => fn(&mut Tail, &mut Vec<u8>) -> std::io::Result<()>);
signature!(Tail::skipped => fn(&Tail) -> u64);
signature!(Tail::turned => fn(&Tail) -> u64);
signature!(Tail::unread => fn(&Tail) -> std::io::Result<u64>);
signature!(Tail::written_at => fn(&Tail) -> std::io::Result<i64>);

fields!(TimedEvent { time: LineTime, event: BootEvent });
implements!(TimedEvent: Auto + Clone + Debug + Eq + PartialEq);

signature!(krescue::observe::server_log::cause => fn(&str) -> Option<&str>);

signature!(krescue::observe::server_log::dir_failures => fn(&Boots) -> Vec<DirFailure>);

signature!(krescue::observe::supervision_of => fn(&Path, u32) -> Supervision);

signature!(krescue::observe::unit_setting => fn(&Path, &str, &str) -> Option<UnitSetting>);

signature!(krescue::observe::usual_configs => fn(&Path) -> Vec<PathBuf>);

signature!(krescue::observe::version_of_class_path => fn(&str, &dyn Fn(&Path) -> PathBuf) -> Option<JarVersion>);

signature!(krescue::observe::version_of_jar_dir => fn(&Path) -> Option<JarVersion>);

signature!(krescue::observe::version_of_jar_name => fn(&str) -> Option<JarVersion>);
