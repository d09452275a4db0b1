//! The public items of `krescue::present` at commit `fc862af5`. Generated: do not edit.

use jiff::tz::{TimeZone};
use krescue::app::{Event};
use krescue::client::{Quorum};
use krescue::cluster::{CleanupPolicy, EffectiveSetting, LogConfigValue, NodeMetadata};
use krescue::engine::{AuditEntry};
use krescue::log::{Finding, FindingCode, Severity, UsageKind};
use krescue::mirror::{Facts, FailoverPosition, Flow, FlowName, FlowState, FlowStatus, Lint, VersionSource};
use krescue::observe::{BootReport, CatchUp, FirstPass, History, KernelKill, TimeEstimate};
use krescue::observe::cluster::{BrokerVolume, Cause, HiddenTopics, ReplicaRow};
use krescue::observe::server_log::{Boot, BootEnd, BootPhase, BootProblem};
use krescue::plan::{BrokerFreed, Class, FileOwner, FreeingProgress, GroupBelow, HandOver, LivePlan, LossDecision,
    LossReason, RecoveryPlan, Repair, Step, StopState, TruncationForecast, TruncationTarget};
use krescue::plan::cleanup::{Alternative, CleanupPlan, DeletionCost, FreeableLog, GroupCommits, StaleFiles};
use krescue::plan::retention::{FactSources, LogRetention, RetainedLog, RetentionReason, RetentionVerdict, SegmentFacts,
    StaleSegment, TopicRetention, WhatIf};
use krescue::plan::volumes::{SpaceFacts, VolumeReport};
use krescue::present::admin::{OutcomeKind};
use krescue::present::admin::freeing::{Freeing};
use krescue::present::cleanup::offer::{CleanupCandidates, FreeLine, FreeOffer, FreePiece, KeptLeftover};
use krescue::present::cleanup::request::{CleanupAsk, CleanupRequest, Copies, FreeChoice, FreeWhat, Shorten};
use krescue::present::confirm::{Phrase, PlanSummary};
use krescue::present::facts::{BackupFacts, BrokerChoice, BrokerFacts, LogDirFacts, PartitionFacts, Presence,
    Supervisor};
use krescue::present::mirror::{MirrorFlow, MirrorState};
use krescue::present::mirror::failover::{ChecklistRequest, FailoverAction, FailoverRequest};
use krescue::present::recording::{Fact, Header, Recorded, Verified};
use krescue::present::replicas::{Advice};
use krescue::present::replicas::facts::{ClusterFacts, ClusterTotals, ReplicaForecast};
use krescue::present::startup::crash_loop::{Basis, Forecast, ForecastInput, Kill};
use krescue::present::startup::status::{TroubleText};
use krescue::present::urgency::{Urgency};
use krescue::present::volumes::{VolumesFacts};
use krescue::terms::{KafkaVersion, Offset, Timestamp, TopicPartition};
use serde::{Serialize};
use serde::de::{DeserializeOwned};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{Debug};
use std::path::{PathBuf};
use std::sync::{Arc};

use crate::released::pins::Auto;

items!(krescue: present);
items!(krescue::present: admin, audit, cleanup, command_line, confirm, facts, metadata, mirror, recording, recovery,
    replicas, retention, start_verdict, startup, text, urgency, volumes);
items!(krescue::present::admin: OutcomeKind, class_text, freed_line, freed_so_far, freeing, loss, loss_phrase,
    next_check_countdown, next_check_text, outcome_lines, plan_lines, read_back, reminder, restore_arguments,
    what_if_arguments);
items!(krescue::present::admin::freeing: Freeing);
items!(krescue::present::audit: audit_sentence);
items!(krescue::present::cleanup: command_arguments, groups, letter, loses, offer, parse_target, request, short_dir,
    size, startup_effect, startup_needs, way);
items!(krescue::present::cleanup::offer: CleanupCandidates, FreeLine, FreeOffer, FreePiece, KeptLeftover, free_lines);
items!(krescue::present::cleanup::request: CleanupAsk, CleanupRequest, Copies, FreeChoice, FreeWhat, Shorten);
items!(krescue::present::command_line: hand_over_word, quote, short_hash, truncation_option);
items!(krescue::present::confirm: Phrase, PlanSummary, class_word, class_words);
items!(krescue::present::facts: BackupFacts, BrokerChoice, BrokerFacts, LogDirFacts, PartitionFacts, Presence,
    Supervisor);
items!(krescue::present::metadata: features, lines);
items!(krescue::present::mirror: MirrorFlow, MirrorRead, MirrorState, failover);
items!(krescue::present::mirror::failover: ChecklistRequest, FailoverAction, FailoverRequest);
items!(krescue::present::recording: Fact, Header, Recorded, Verified);
items!(krescue::present::recovery: ask_reason, code, finding, hand_over, kept, loss, mend, owner, severity, step, stop);
items!(krescue::present::replicas: Advice, advice, bytes_rate, cause, cluster_line, facts, ids, in_sync_in, lag_bytes,
    lag_records, lag_time, missing_fact, move_left, note, quorum, remedy, sentence, state, state_text, title,
    truncation_note, truncation_summary);
items!(krescue::present::replicas::facts: ClusterFacts, ClusterTotals, ReplicaForecast);
items!(krescue::present::retention: backlog, budget, day, largest, leftover, limits, policy, reason, segment, setting,
    source, sources, verdict, why);
items!(krescue::present::start_verdict: do_not_start);
items!(krescue::present::startup: crash_loop, kill_risks, remedy, status);
items!(krescue::present::startup::crash_loop: Basis, Forecast, ForecastInput, Kill, forecast, forecast_report,
    while_down);
items!(krescue::present::startup::kill_risks: kill_risks);
items!(krescue::present::startup::remedy: after, remedy);
items!(krescue::present::startup::status: TroubleText, catch_up, end, ended, ended_by, first_pass, phase, sentence,
    situation, source_state, sources, spread, stale);
items!(krescue::present::text: UNKNOWN, age, bytes, bytes_of, clock, count, date_time, duration, offset, percent,
    plural, rate, until);
items!(krescue::present::urgency: Urgency);
items!(krescue::present::volumes: CAVEAT, TITLES, VolumesFacts, cells, known);

variants!(OutcomeKind { Act, Done, Freed, Stays, Next });
alias!(krescue::app::live_words::OutcomeKind = OutcomeKind);
alias!(krescue::app::live_words::Told = OutcomeKind);
implements!(OutcomeKind: Auto + Clone + Copy + Debug + Eq + PartialEq);

signature!(krescue::present::admin::class_text => fn(&LivePlan) -> &'static str);
signature!(krescue::app::live_words::class_text => fn(&LivePlan) -> &'static str);
signature!(krescue::app::live_words::class_words => fn(&LivePlan) -> &'static str);

signature!(krescue::present::admin::freed_line => fn(&BrokerFreed, Option<u64>) -> String);
signature!(krescue::app::live_words::freed_line => fn(&BrokerFreed, Option<u64>) -> String);

signature!(krescue::present::admin::freed_so_far => fn(&Freeing, Timestamp) -> String);
signature!(krescue::app::live_words::freed_so_far => fn(&Freeing, Timestamp) -> String);

fields!(Freeing { hash: String, plan: Arc<LivePlan>, done: Vec<String>, so_far: FreeingProgress, stays:
    Option<Vec<String>> });
alias!(krescue::app::state::Freeing = Freeing);
alias!(krescue::app::live_words::freeing::Freeing = Freeing);
implements!(Freeing: Auto + Clone + Debug + Eq + PartialEq);
signature!(Freeing::is_of => fn(&Freeing, &str) -> bool);

signature!(krescue::present::admin::loss => fn(&LivePlan) -> String);
signature!(krescue::app::live_words::loss => fn(&LivePlan) -> String);

signature!(krescue::present::admin::loss_phrase => fn(&LivePlan) -> String);
signature!(krescue::app::live_words::loss_phrase => fn(&LivePlan) -> String);

signature!(krescue::present::admin::next_check_countdown => fn(Timestamp, Option<u64>, Timestamp) -> String);
signature!(krescue::app::live_words::next_check_countdown => fn(Timestamp, Option<u64>, Timestamp) -> String);
signature!(krescue::app::live_words::next_pass_in => fn(Timestamp, Option<u64>, Timestamp) -> String);

signature!(krescue::present::admin::next_check_text => fn(Option<u64>) -> String);
signature!(krescue::app::live_words::next_check_text => fn(Option<u64>) -> String);
signature!(krescue::app::live_words::next_pass => fn(Option<u64>) -> String);

signature!(krescue::present::admin::outcome_lines => fn(&LivePlan, &[String], Option<&Freeing>, Timestamp) ->
    Vec<(OutcomeKind, &'static str, String)>);
signature!(krescue::app::live_words::outcome_lines => fn(&LivePlan, &[String], Option<&Freeing>, Timestamp) ->
    Vec<(OutcomeKind, &'static str, String)>);

signature!(krescue::present::admin::plan_lines => fn(&str, &LivePlan) -> Vec<String>);
signature!(krescue::app::live_words::plan_lines => fn(&str, &LivePlan) -> Vec<String>);

signature!(krescue::present::admin::read_back => fn(&[i32], &[i32]) -> Vec<String>);
signature!(krescue::app::live_words::read_back => fn(&[i32], &[i32]) -> Vec<String>);

signature!(krescue::present::admin::reminder => fn(&LivePlan, Timestamp, Timestamp) -> String);
signature!(krescue::app::live_words::reminder => fn(&LivePlan, Timestamp, Timestamp) -> String);

signature!(krescue::present::admin::restore_arguments => fn(&LivePlan) -> String);
signature!(krescue::app::live_words::restore_arguments => fn(&LivePlan) -> String);
signature!(krescue::app::live_words::restore_words => fn(&LivePlan) -> String);

signature!(krescue::present::admin::what_if_arguments => fn(&LivePlan) -> Option<String>);
signature!(krescue::app::live_words::what_if_arguments => fn(&LivePlan) -> Option<String>);
signature!(krescue::app::live_words::what_if_words => fn(&LivePlan) -> Option<String>);

signature!(krescue::present::audit::audit_sentence => fn(&AuditEntry) -> String);
signature!(krescue::cli::audit_words::audit_sentence => fn(&AuditEntry) -> String);

signature!(krescue::present::cleanup::command_arguments => fn(&CleanupRequest, u64) -> Vec<String>);
signature!(krescue::app::free_words::command_arguments => fn(&CleanupRequest, u64) -> Vec<String>);
signature!(krescue::app::free_words::command_words => fn(&CleanupRequest, u64) -> Vec<String>);

signature!(krescue::present::cleanup::groups => fn(&FreeLine) -> Option<String>);
signature!(krescue::app::free_words::groups => fn(&FreeLine) -> Option<String>);

signature!(krescue::present::cleanup::letter => fn(Class) -> &'static str);
signature!(krescue::app::free_words::letter => fn(Class) -> &'static str);

signature!(krescue::present::cleanup::loses => fn(&FreeLine) -> String);
signature!(krescue::app::free_words::loses => fn(&FreeLine) -> String);

fields!(CleanupCandidates { dir: PathBuf, leftovers: Vec<StaleFiles>, logs: Vec<FreeableLog>, uploaded:
    BTreeSet<TopicPartition>, groups: GroupCommits, elsewhere: BTreeMap<TopicPartition, String>, quarantine:
    Option<PathBuf>; .. });
alias!(krescue::app::state::FreeCandidates = CleanupCandidates);
alias!(krescue::app::free_words::offer::CleanupCandidates = CleanupCandidates);
implements!(CleanupCandidates: Auto + Clone + Debug + Default);

fields!(FreeLine { log_dir: PathBuf, dir_name: String, cost: DeletionCost, pieces: Vec<FreePiece>, marked: usize,
    log_start: Option<Offset>, elsewhere: Option<String>, groups: Option<Vec<GroupBelow>>, groups_unasked: bool });
alias!(krescue::app::state::FreeLine = FreeLine);
alias!(krescue::app::free_words::offer::FreeLine = FreeLine);
implements!(FreeLine: Auto + Clone + Debug + Eq + PartialEq);
signature!(FreeLine::freed => fn(&FreeLine) -> u64);
signature!(FreeLine::groups_below => fn(&FreeLine) -> Option<Vec<GroupBelow>>);
signature!(FreeLine::lost => fn(&FreeLine) -> u64);
signature!(FreeLine::next_start => fn(&FreeLine) -> Option<Offset>);
signature!(FreeLine::whole => fn(&FreeLine) -> u64);
signature!(FreeLine::whole_line => fn(&FreeLine) -> FreeLine);

fields!(FreeOffer { dir: PathBuf, target: u64, space: Option<SpaceFacts>, costless: Vec<Finding>, lines: Vec<FreeLine>,
    ways: Vec<Alternative>, kept: Vec<KeptLeftover>, boot_free: u64, boot_reads: u64, boot_rate: u64, copies_here: bool,
    notes: Vec<String>, at: Timestamp });
alias!(krescue::app::state::FreeOffer = FreeOffer);
alias!(krescue::app::free_words::offer::FreeOffer = FreeOffer);
implements!(FreeOffer: Auto + Clone + Debug + PartialEq);
signature!(FreeOffer::boot_seconds => fn(&FreeOffer) -> u64);

fields!(FreePiece { freed: u64, bytes: u64, next_offset: Option<Offset> });
alias!(krescue::app::state::FreePiece = FreePiece);
alias!(krescue::app::free_words::offer::FreePiece = FreePiece);
implements!(FreePiece: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(KeptLeftover { dir_name: String, allocated: u64, why: String });
alias!(krescue::app::state::KeptLeftover = KeptLeftover);
alias!(krescue::app::free_words::offer::KeptLeftover = KeptLeftover);
implements!(KeptLeftover: Auto + Clone + Debug + Eq + PartialEq);

compiles!(fn pin(leftovers: &[StaleFiles], logs: &[FreeableLog], input_2: (&CleanupPlan, &GroupCommits), elsewhere: impl
    Fn(&TopicPartition) -> Option<String>) -> Vec<FreeLine> { krescue::present::cleanup::offer::free_lines(leftovers,
    logs, input_2, elsewhere) });
compiles!(fn pin(leftovers: &[StaleFiles], logs: &[FreeableLog], input_2: (&CleanupPlan, &GroupCommits), elsewhere: impl
    Fn(&TopicPartition) -> Option<String>) -> Vec<FreeLine> { krescue::app::state::free_lines(leftovers, logs, input_2,
    elsewhere) });
compiles!(fn pin(leftovers: &[StaleFiles], logs: &[FreeableLog], input_2: (&CleanupPlan, &GroupCommits), elsewhere: impl
    Fn(&TopicPartition) -> Option<String>) -> Vec<FreeLine> { krescue::app::free_words::offer::free_lines(leftovers,
    logs, input_2, elsewhere) });

signature!(krescue::present::cleanup::parse_target => fn(&str) -> Result<u64, String>);
signature!(krescue::app::free_words::parse_target => fn(&str) -> Result<u64, String>);

variants!(CleanupAsk { Leftovers, Strays, PastRetention { 0: Vec<String> }, Shorten { 0: Shorten }, Free { 0: u64 },
    Marked { 0: Vec<FreeChoice> } });
alias!(krescue::app::effect::CleanupAsk = CleanupAsk);
alias!(krescue::app::free_words::request::CleanupAsk = CleanupAsk);
implements!(CleanupAsk: Auto + Clone + Debug + Eq + PartialEq);

fields!(CleanupRequest { ask: CleanupAsk, on: Option<PathBuf>, copies: Copies });
alias!(krescue::app::effect::CleanupRequest = CleanupRequest);
alias!(krescue::app::free_words::request::CleanupRequest = CleanupRequest);
implements!(CleanupRequest: Auto + Clone + Debug + Eq + PartialEq);

variants!(Copies { Kept, None });
alias!(krescue::app::effect::Copies = Copies);
alias!(krescue::app::free_words::request::Copies = Copies);
implements!(Copies: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);

fields!(FreeChoice { log_dir: PathBuf, dir_name: String, what: FreeWhat });
alias!(krescue::app::effect::FreeChoice = FreeChoice);
alias!(krescue::app::free_words::request::FreeChoice = FreeChoice);
implements!(FreeChoice: Auto + Clone + Debug + Eq + PartialEq);

variants!(FreeWhat { Leftover { 0: UsageKind }, Segments { 0: usize } });
alias!(krescue::app::effect::FreeWhat = FreeWhat);
alias!(krescue::app::free_words::request::FreeWhat = FreeWhat);
implements!(FreeWhat: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(Shorten { names: Vec<String>, limits: WhatIf, copies: Copies });
alias!(krescue::app::effect::Shorten = Shorten);
alias!(krescue::app::free_words::request::Shorten = Shorten);
implements!(Shorten: Auto + Clone + Debug + Eq + PartialEq);

signature!(krescue::present::cleanup::short_dir => fn(&str) -> String);
signature!(krescue::app::free_words::short_dir => fn(&str) -> String);

signature!(krescue::present::cleanup::size => fn(u64) -> String);
signature!(krescue::app::free_words::size => fn(u64) -> String);

signature!(krescue::present::cleanup::startup_effect => fn(&FreeLine) -> String);
signature!(krescue::app::free_words::at_boot => fn(&FreeLine) -> String);
signature!(krescue::app::free_words::startup_effect => fn(&FreeLine) -> String);

signature!(krescue::present::cleanup::startup_needs => fn(&FreeOffer) -> String);
signature!(krescue::app::free_words::boot_needs => fn(&FreeOffer) -> String);
signature!(krescue::app::free_words::startup_needs => fn(&FreeOffer) -> String);

signature!(krescue::present::cleanup::way => fn(&Alternative) -> (String, String));
signature!(krescue::app::free_words::way => fn(&Alternative) -> (String, String));

signature!(krescue::present::command_line::hand_over_word => fn(HandOver) -> &'static str);
signature!(krescue::app::lines::hand_over_word => fn(HandOver) -> &'static str);

signature!(krescue::present::command_line::quote => fn(&str) -> String);
signature!(krescue::app::lines::quote => fn(&str) -> String);

signature!(krescue::present::command_line::short_hash => fn(&str) -> &str);
signature!(krescue::app::lines::short_hash => fn(&str) -> &str);

signature!(krescue::present::command_line::truncation_option => fn(TruncationTarget) -> String);
signature!(krescue::app::lines::truncation_option => fn(TruncationTarget) -> String);

variants!(Phrase { Yes, Exactly { 0: String } });
alias!(krescue::app::confirm::Phrase = Phrase);
implements!(Phrase: Auto + Clone + Debug + Eq + PartialEq);
signature!(Phrase::accepts => fn(&Phrase, &str) -> bool);
signature!(Phrase::of => fn(&RecoveryPlan, &str) -> Phrase);

fields!(PlanSummary { changed: u64, cut_logs: u64, cut_bytes: u64, removed_segments: u64, written_files: u64,
    quarantine_bytes: u64, freed_bytes: u64, moved_bytes: u64, unchanged: u64, asks: u64, ask_bytes: u64, lost_bytes:
    u64, lost_records: Option<u64>, refused: u64, unreadable: u64, boot_reads: u64 });
alias!(krescue::app::confirm::PlanSummary = PlanSummary);
implements!(PlanSummary: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);
signature!(PlanSummary::left => fn(&PlanSummary) -> u64);
signature!(PlanSummary::of => fn(&RecoveryPlan) -> PlanSummary);

signature!(krescue::present::confirm::class_word => fn(Option<Class>) -> &'static str);
signature!(krescue::app::confirm::class_word => fn(Option<Class>) -> &'static str);

signature!(krescue::present::confirm::class_words => fn(Option<Class>) -> &'static str);
signature!(krescue::app::confirm::class_words => fn(Option<Class>) -> &'static str);

fields!(BackupFacts { plan: String, at: Timestamp, who: String, partitions: Vec<String>, bytes: u64, why_not:
    Option<String> });
alias!(krescue::app::facts::BackupFacts = BackupFacts);
alias!(krescue::app::facts::KeptFacts = BackupFacts);
implements!(BackupFacts: Auto + Clone + Debug + Eq + PartialEq);

fields!(BrokerChoice { label: String, source: String, log_dirs: Vec<PathBuf> });
alias!(krescue::app::facts::BrokerChoice = BrokerChoice);
implements!(BrokerChoice: Auto + Clone + Debug + Default + Eq + PartialEq);

fields!(BrokerFacts { node_id: Option<i32>, cluster_id: Option<String>, version: KafkaVersion, version_source: String,
    config: Option<PathBuf>, presence: Presence, supervisor: Option<Supervisor>, flags: Vec<String>, metadata:
    Vec<String>, act_refused: Option<String>, at: Timestamp });
alias!(krescue::app::facts::BrokerFacts = BrokerFacts);
implements!(BrokerFacts: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(LogDirFacts { path: PathBuf, stop: Option<StopState>, why: String, findings: Vec<Finding>, partitions:
    Vec<PartitionFacts> });
alias!(krescue::app::facts::LogDirFacts = LogDirFacts);
implements!(LogDirFacts: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(PartitionFacts { dir_name: String, segments: u64, bytes: u64, boot_reads: Option<u64>, findings: Vec<Finding>
    });
alias!(krescue::app::facts::PartitionFacts = PartitionFacts);
implements!(PartitionFacts: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);

variants!(Presence { Unknown { why: String }, Down, Running { pid: Option<u32> } });
alias!(krescue::app::facts::Presence = Presence);
implements!(Presence: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(Presence::refuses => fn(&Presence) -> Option<String>);
signature!(Presence::refusal => fn(&Presence) -> Option<String>);

fields!(Supervisor { name: String, hold: String, release: String });
alias!(krescue::app::facts::Supervisor = Supervisor);
implements!(Supervisor: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);

signature!(krescue::present::metadata::features => fn(&BTreeMap<String, i16>) -> String);
signature!(krescue::app::metadata_words::features => fn(&BTreeMap<String, i16>) -> String);

signature!(krescue::present::metadata::lines => fn(&NodeMetadata) -> Vec<String>);
signature!(krescue::app::metadata_words::lines => fn(&NodeMetadata) -> Vec<String>);

fields!(MirrorFlow { name: FlowName, state: FlowState, version: (KafkaVersion, VersionSource), status: FlowStatus,
    positions: Vec<FailoverPosition> });
alias!(krescue::app::state::MirrorFlow = MirrorFlow);
implements!(MirrorFlow: Auto + Clone + Debug);
signature!(MirrorFlow::partition_words => fn(&MirrorFlow, &str, i32, Timestamp) -> String);
signature!(MirrorFlow::position_words => fn(&MirrorFlow, &str, &str, i32) -> String);
signature!(MirrorFlow::state_words => fn(&MirrorFlow) -> &'static str);
signature!(MirrorFlow::partition_text => fn(&MirrorFlow, &str, i32, Timestamp) -> String);
signature!(MirrorFlow::position_text => fn(&MirrorFlow, &str, &str, i32) -> String);
signature!(MirrorFlow::state_text => fn(&MirrorFlow) -> &'static str);

alias!(krescue::present::mirror::MirrorRead = Result<Arc<MirrorState>, String>);
alias!(krescue::app::state::MirrorRead = Result<Arc<MirrorState>, String>);

fields!(MirrorState { flows: Vec<MirrorFlow>, lints: Vec<Lint>, silent: usize, sources: Vec<String>, words: Vec<String>,
    living: Vec<String>, read_at: Option<Timestamp>, clock: Option<Timestamp> });
alias!(krescue::app::state::MirrorWorld = MirrorState);
implements!(MirrorState: Auto + Clone + Debug + Default);
signature!(MirrorState::flow => for<'this> fn(&'this MirrorState, &FlowName) -> Option<&'this MirrorFlow>);
signature!(MirrorState::lint_counts => fn(&MirrorState) -> (usize, usize));
signature!(MirrorState::new => fn(&Facts, &[Flow], Option<KafkaVersion>) -> MirrorState);

implements!(ChecklistRequest: Auto + Clone + Debug + Eq + PartialEq);

variants!(FailoverAction { Set { 0: Vec<String> }, Restore });
alias!(krescue::app::mirror_act::FailoverAct = FailoverAction);
implements!(FailoverAction: Auto + Clone + Debug + Eq + PartialEq);

fields!(FailoverRequest { flow: FlowName, act: FailoverAction });
alias!(krescue::app::mirror_act::FailoverWish = FailoverRequest);
implements!(FailoverRequest: Auto + Clone + Debug + Eq + PartialEq);

variants!(Fact { Broker { 0: Box<BrokerFacts> }, Listed { 0: Vec<LogDirFacts> }, Boot { 0: Box<BootReport> }, PastBoots
    { 0: Box<History> }, Volumes { 0: Box<VolumesFacts> }, Found { log_dir: PathBuf, dir_name: Option<String>, finding:
    Box<Finding> }, Verified { 0: Verified }, Cluster { 0: Box<ClusterFacts> }, ClusterLost { cause: String },
    HiddenTopics { 0: HiddenTopics } });
alias!(krescue::app::recording::Fact = Fact);
implements!(Fact: Auto + Clone + Debug + DeserializeOwned + PartialEq + Serialize);
signature!(Fact::of => fn(&Event) -> Option<Fact>);

fields!(Header { krescue: String, host: String, at: Timestamp; .. });
alias!(krescue::app::recording::Header = Header);
implements!(Header: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(Header::new => fn(&str, Timestamp) -> Header);
signature!(Header::parse => fn(&str) -> Result<Header, String>);

fields!(Recorded { at: Timestamp, fact: Fact });
alias!(krescue::app::recording::Recorded = Recorded);
implements!(Recorded: Auto + Clone + Debug + DeserializeOwned + PartialEq + Serialize);
signature!(Recorded::into_event => fn(Recorded) -> Event);
signature!(Recorded::parse => fn(&str) -> Result<Option<Recorded>, String>);

fields!(Verified { logs: u64, bytes: u64, bad: u64 });
alias!(krescue::app::Verified = Verified);
alias!(krescue::app::event::Verified = Verified);
implements!(Verified: Auto + Clone + Copy + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);

signature!(krescue::present::recovery::ask_reason => fn(LossReason) -> &'static str);
signature!(krescue::app::words::ask_reason => fn(LossReason) -> &'static str);

signature!(krescue::present::recovery::code => fn(FindingCode) -> String);
signature!(krescue::app::words::code => fn(FindingCode) -> String);

signature!(krescue::present::recovery::finding => fn(&Finding) -> String);
signature!(krescue::app::words::finding => fn(&Finding) -> String);

signature!(krescue::present::recovery::hand_over => fn(HandOver) -> &'static str);
signature!(krescue::app::words::hand_over => fn(HandOver) -> &'static str);

signature!(krescue::present::recovery::kept => fn(&Step) -> &'static str);
signature!(krescue::app::words::kept => fn(&Step) -> &'static str);

signature!(krescue::present::recovery::loss => fn(&LossDecision) -> String);
signature!(krescue::app::words::loss => fn(&LossDecision) -> String);

signature!(krescue::present::recovery::mend => fn(&Repair) -> String);
signature!(krescue::app::words::mend => fn(&Repair) -> String);

signature!(krescue::present::recovery::owner => fn(&str, &FileOwner) -> String);
signature!(krescue::app::words::owner => fn(&str, &FileOwner) -> String);

signature!(krescue::present::recovery::severity => fn(Severity) -> &'static str);
signature!(krescue::app::words::severity => fn(Severity) -> &'static str);

signature!(krescue::present::recovery::step => fn(&Step) -> String);
signature!(krescue::app::words::step => fn(&Step) -> String);

signature!(krescue::present::recovery::stop => fn(Option<StopState>) -> &'static str);
signature!(krescue::app::words::stop => fn(Option<StopState>) -> &'static str);

variants!(Advice { Says, Next });
alias!(krescue::app::replica_words::Advice = Advice);
implements!(Advice: Auto + Clone + Copy + Debug + Eq + PartialEq);

signature!(krescue::present::replicas::advice => fn(&ReplicaRow, Option<&ReplicaForecast>) -> Vec<(String, Advice)>);
signature!(krescue::app::replica_words::advice => fn(&ReplicaRow, Option<&ReplicaForecast>) -> Vec<(String, Advice)>);

signature!(krescue::present::replicas::bytes_rate => fn(&ReplicaRow) -> String);
signature!(krescue::app::replica_words::bytes_rate => fn(&ReplicaRow) -> String);

signature!(krescue::present::replicas::cause => fn(&Cause) -> String);
signature!(krescue::app::replica_words::cause => fn(&Cause) -> String);

signature!(krescue::present::replicas::cluster_line => fn(&ClusterFacts) -> Option<String>);
signature!(krescue::app::replica_words::cluster_line => fn(&ClusterFacts) -> Option<String>);

fields!(ClusterFacts { at: Timestamp, took_ms: u64, requests: u64, found_by: String, node_id: Option<i32>, brokers:
    Vec<(i32, Option<String>)>, rows: Vec<ReplicaRow>, forecasts: BTreeMap<TopicPartition, ReplicaForecast>, quorum:
    Option<Quorum>, features: BTreeMap<String, i16>, volumes: Vec<BrokerVolume> });
alias!(krescue::app::state::ClusterFacts = ClusterFacts);
alias!(krescue::app::replica_words::facts::ClusterFacts = ClusterFacts);
implements!(ClusterFacts: Auto + Clone + Debug + DeserializeOwned + PartialEq + Serialize);
signature!(ClusterFacts::forecast => for<'this> fn(&'this ClusterFacts, &ReplicaRow) -> Option<&'this ReplicaForecast>);
signature!(ClusterFacts::sums => fn(&ClusterFacts) -> ClusterTotals);
signature!(ClusterFacts::without_volumes => fn(&ClusterFacts) -> Vec<i32>);

fields!(ClusterTotals { partitions: u64, out_of_sync: u64, under_min_isr: u64, without_leader: u64, only_here: u64,
    in_sync_in: Option<u64> });
alias!(krescue::app::state::ClusterSums = ClusterTotals);
alias!(krescue::app::replica_words::facts::ClusterTotals = ClusterTotals);
implements!(ClusterTotals: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);

fields!(ReplicaForecast { forecast: TruncationForecast, is_recovered: bool });
alias!(krescue::app::state::ReplicaForecast = ReplicaForecast);
alias!(krescue::app::replica_words::facts::ReplicaForecast = ReplicaForecast);
implements!(ReplicaForecast: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

signature!(krescue::present::replicas::ids => fn(&[i32]) -> String);
signature!(krescue::app::replica_words::ids => fn(&[i32]) -> String);

signature!(krescue::present::replicas::in_sync_in => fn(&ReplicaRow) -> String);
signature!(krescue::app::replica_words::in_sync_in => fn(&ReplicaRow) -> String);

signature!(krescue::present::replicas::lag_bytes => fn(&ReplicaRow) -> String);
signature!(krescue::app::replica_words::lag_bytes => fn(&ReplicaRow) -> String);

signature!(krescue::present::replicas::lag_records => fn(&ReplicaRow) -> String);
signature!(krescue::app::replica_words::lag_records => fn(&ReplicaRow) -> String);

signature!(krescue::present::replicas::lag_time => fn(&ReplicaRow) -> String);
signature!(krescue::app::replica_words::lag_time => fn(&ReplicaRow) -> String);

signature!(krescue::present::replicas::missing_fact => fn(&ReplicaRow) -> Option<&'static str>);
signature!(krescue::app::replica_words::missing_fact => fn(&ReplicaRow) -> Option<&'static str>);

signature!(krescue::present::replicas::move_left => fn(i64, Option<u64>) -> String);
signature!(krescue::app::replica_words::move_left => fn(i64, Option<u64>) -> String);

signature!(krescue::present::replicas::note => fn(&ReplicaRow, Option<&ReplicaForecast>) -> String);
signature!(krescue::app::replica_words::note => fn(&ReplicaRow, Option<&ReplicaForecast>) -> String);

signature!(krescue::present::replicas::quorum => fn(&Quorum) -> String);
signature!(krescue::app::replica_words::quorum => fn(&Quorum) -> String);

signature!(krescue::present::replicas::remedy => fn(&Cause) -> &'static str);
signature!(krescue::app::replica_words::next => fn(&Cause) -> &'static str);
signature!(krescue::app::replica_words::remedy => fn(&Cause) -> &'static str);

signature!(krescue::present::replicas::sentence => fn(&ReplicaRow, Timestamp) -> String);
signature!(krescue::app::replica_words::sentence => fn(&ReplicaRow, Timestamp) -> String);

signature!(krescue::present::replicas::state => fn(&ClusterFacts) -> String);
signature!(krescue::app::replica_words::state => fn(&ClusterFacts) -> String);

signature!(krescue::present::replicas::state_text => fn(&ClusterTotals) -> String);
signature!(krescue::app::replica_words::state_text => fn(&ClusterTotals) -> String);
signature!(krescue::app::replica_words::state_words => fn(&ClusterTotals) -> String);

signature!(krescue::present::replicas::title => fn(&ClusterFacts, &str, Timestamp) -> String);
signature!(krescue::app::replica_words::title => fn(&ClusterFacts, &str, Timestamp) -> String);

signature!(krescue::present::replicas::truncation_note => fn(&ReplicaForecast) -> Option<String>);
signature!(krescue::app::replica_words::truncation_note => fn(&ReplicaForecast) -> Option<String>);
signature!(krescue::app::replica_words::will_cut => fn(&ReplicaForecast) -> Option<String>);

compiles!(fn pin<'a>(forecasts: impl Iterator<Item = &'a ReplicaForecast>) -> Option<String> {
    krescue::present::replicas::truncation_summary(forecasts) });
compiles!(fn pin<'a>(forecasts: impl Iterator<Item = &'a ReplicaForecast>) -> Option<String> {
    krescue::app::replica_words::cut_sentence(forecasts) });
compiles!(fn pin<'a>(forecasts: impl Iterator<Item = &'a ReplicaForecast>) -> Option<String> {
    krescue::app::replica_words::truncation_summary(forecasts) });

signature!(krescue::present::retention::backlog => fn(&RetainedLog, &LogRetention) -> Option<String>);
signature!(krescue::app::retention_words::backlog => fn(&RetainedLog, &LogRetention) -> Option<String>);

signature!(krescue::present::retention::budget => fn(&RetainedLog) -> Option<String>);
signature!(krescue::app::retention_words::budget => fn(&RetainedLog) -> Option<String>);

signature!(krescue::present::retention::day => fn(Timestamp) -> String);
signature!(krescue::app::retention_words::day => fn(Timestamp) -> String);

signature!(krescue::present::retention::largest => fn(&SegmentFacts) -> String);
signature!(krescue::app::retention_words::largest => fn(&SegmentFacts) -> String);

signature!(krescue::present::retention::leftover => fn(&RetainedLog, &StaleSegment, Timestamp, bool) -> String);
signature!(krescue::app::retention_words::leftover => fn(&RetainedLog, &StaleSegment, Timestamp, bool) -> String);

signature!(krescue::present::retention::limits => fn(&RetainedLog) -> String);
signature!(krescue::app::retention_words::limits => fn(&RetainedLog) -> String);

signature!(krescue::present::retention::policy => fn(CleanupPolicy) -> &'static str);
signature!(krescue::app::retention_words::policy => fn(CleanupPolicy) -> &'static str);

signature!(krescue::present::retention::reason => fn(RetentionReason) -> &'static str);
signature!(krescue::app::retention_words::reason => fn(RetentionReason) -> &'static str);

signature!(krescue::present::retention::segment => fn(&RetainedLog, &LogRetention, usize, Timestamp) -> String);
signature!(krescue::app::retention_words::segment => fn(&RetainedLog, &LogRetention, usize, Timestamp) -> String);

signature!(krescue::present::retention::setting => fn(&EffectiveSetting) -> String);
signature!(krescue::app::retention_words::setting => fn(&EffectiveSetting) -> String);

compiles!(fn pin<T>(value: &LogConfigValue<T>) -> String { krescue::present::retention::source::<T>(value) });
compiles!(fn pin<T>(value: &LogConfigValue<T>) -> String { krescue::app::retention_words::source::<T>(value) });

signature!(krescue::present::retention::sources => fn(&RetainedLog, &FactSources, Timestamp) -> String);
signature!(krescue::app::retention_words::sources => fn(&RetainedLog, &FactSources, Timestamp) -> String);

signature!(krescue::present::retention::verdict => fn(RetentionVerdict) -> &'static str);
signature!(krescue::app::retention_words::verdict => fn(RetentionVerdict) -> &'static str);

signature!(krescue::present::retention::why => fn(&TopicRetention) -> String);
signature!(krescue::app::retention_words::why => fn(&TopicRetention) -> String);

signature!(krescue::present::start_verdict::do_not_start => fn(&mut [(&str, &LossDecision)]) -> Option<String>);
signature!(krescue::app::situation::do_not_start => fn(&mut [(&str, &LossDecision)]) -> Option<String>);

variants!(Basis { Measured, BrokerPace, UsualDisk });
alias!(krescue::app::crash_loop::Basis = Basis);
implements!(Basis: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(Forecast { crash_loop: Option<String>, killed: Option<Kill>, limit: Option<Kill>, advice: Option<String> });
alias!(krescue::app::crash_loop::Forecast = Forecast);
alias!(krescue::app::crash_loop::Foresight = Forecast);
implements!(Forecast: Auto + Clone + Debug + Default + Eq + PartialEq);

fields!(where['a] ForecastInput<'a> { history: &'a History, began: Option<Timestamp>, now: Timestamp, left:
    Option<TimeEstimate>, offline: Option<(u64, Basis)> });
alias!(where['a] krescue::app::crash_loop::ForecastInput<'a> = ForecastInput<'a>);
alias!(where['a] krescue::app::crash_loop::Prospect<'a> = ForecastInput<'a>);
compiles!(trait Pinned: Auto + Clone + Copy + Debug {} impl<'a> Pinned for ForecastInput<'a> {});

fields!(Kill { at: Timestamp, who: String, raise: String });
alias!(krescue::app::crash_loop::Kill = Kill);
implements!(Kill: Auto + Clone + Debug + Eq + PartialEq);

signature!(krescue::present::startup::crash_loop::forecast => fn(&ForecastInput<'_>) -> Forecast);
signature!(krescue::app::crash_loop::forecast => fn(&ForecastInput<'_>) -> Forecast);
signature!(krescue::app::crash_loop::foresee => fn(&ForecastInput<'_>) -> Forecast);

signature!(krescue::present::startup::crash_loop::forecast_report => fn(&BootReport, &History, Option<u64>) ->
    Forecast);
signature!(krescue::app::crash_loop::forecast_report => fn(&BootReport, &History, Option<u64>) -> Forecast);
signature!(krescue::app::crash_loop::foresee_report => fn(&BootReport, &History, Option<u64>) -> Forecast);

signature!(krescue::present::startup::crash_loop::while_down => fn(&History) -> Option<String>);
signature!(krescue::app::crash_loop::while_down => fn(&History) -> Option<String>);

signature!(krescue::present::startup::kill_risks::kill_risks => fn(&History) -> Vec<String>);
signature!(krescue::app::killers::kill_risks => fn(&History) -> Vec<String>);
signature!(krescue::app::killers::killers => fn(&History) -> Vec<String>);

signature!(krescue::present::startup::remedy::after => fn(&Boot) -> Option<&'static str>);
signature!(krescue::app::boot_remedy::after => fn(&Boot) -> Option<&'static str>);

signature!(krescue::present::startup::remedy::remedy => fn(&str) -> Option<&'static str>);
signature!(krescue::app::boot_remedy::remedy => fn(&str) -> Option<&'static str>);

fields!(TroubleText { code: &'static str, dir: Option<String>, partition: Option<String>, text: String, next: &'static
    str });
alias!(krescue::app::boot_words::Told = TroubleText);
alias!(krescue::app::boot_words::TroubleText = TroubleText);
implements!(TroubleText: Auto + Clone + Debug + Eq + PartialEq);
signature!(TroubleText::of => fn(&BootProblem) -> TroubleText);

signature!(krescue::present::startup::status::catch_up => fn(&CatchUp, Timestamp) -> String);
signature!(krescue::app::boot_words::catch_up => fn(&CatchUp, Timestamp) -> String);

signature!(krescue::present::startup::status::end => fn(TimeEstimate, Timestamp, &TimeZone) -> String);
signature!(krescue::app::boot_words::end => fn(TimeEstimate, Timestamp, &TimeZone) -> String);

signature!(krescue::present::startup::status::ended => fn(&BootEnd) -> String);
signature!(krescue::app::boot_words::ended => fn(&BootEnd) -> String);

signature!(krescue::present::startup::status::ended_by => fn(&BootEnd, Option<&KernelKill>) -> String);
signature!(krescue::app::boot_words::ended_by => fn(&BootEnd, Option<&KernelKill>) -> String);

signature!(krescue::present::startup::status::first_pass => fn(&FirstPass) -> Option<String>);
signature!(krescue::app::boot_words::first_pass => fn(&FirstPass) -> Option<String>);

signature!(krescue::present::startup::status::phase => fn(BootPhase) -> &'static str);
signature!(krescue::app::boot_words::phase => fn(BootPhase) -> &'static str);

signature!(krescue::present::startup::status::sentence => fn(&BootReport, &TimeZone) -> String);
signature!(krescue::app::boot_words::sentence => fn(&BootReport, &TimeZone) -> String);

signature!(krescue::present::startup::status::situation => fn(&BootReport, &TimeZone) -> String);
signature!(krescue::app::boot_words::situation => fn(&BootReport, &TimeZone) -> String);

signature!(krescue::present::startup::status::source_state => fn(&BootReport) -> Vec<(&'static str, &'static str,
    Option<&str>, u64)>);
signature!(krescue::app::boot_words::source_state => fn(&BootReport) -> Vec<(&'static str, &'static str, Option<&str>,
    u64)>);

signature!(krescue::present::startup::status::sources => fn(&BootReport, Timestamp) -> String);
signature!(krescue::app::boot_words::sources => fn(&BootReport, Timestamp) -> String);

signature!(krescue::present::startup::status::spread => fn(TimeEstimate) -> String);
signature!(krescue::app::boot_words::spread => fn(TimeEstimate) -> String);

signature!(krescue::present::startup::status::stale => fn(&BootReport) -> Option<String>);
signature!(krescue::app::boot_words::stale => fn(&BootReport) -> Option<String>);

constant!(krescue::present::text::UNKNOWN => &'static str);
constant!(krescue::app::text::UNKNOWN => &'static str);

signature!(krescue::present::text::age => fn(Timestamp, Timestamp) -> String);
signature!(krescue::app::text::age => fn(Timestamp, Timestamp) -> String);

signature!(krescue::present::text::bytes => fn(u64) -> String);
signature!(krescue::app::text::bytes => fn(u64) -> String);

signature!(krescue::present::text::bytes_of => fn(u64, u64) -> String);
signature!(krescue::app::text::bytes_of => fn(u64, u64) -> String);

signature!(krescue::present::text::clock => fn(Timestamp, &TimeZone) -> String);
signature!(krescue::app::text::clock => fn(Timestamp, &TimeZone) -> String);

signature!(krescue::present::text::count => fn(u64) -> String);
signature!(krescue::app::text::count => fn(u64) -> String);

signature!(krescue::present::text::date_time => fn(Timestamp, &TimeZone) -> String);
signature!(krescue::app::text::date_time => fn(Timestamp, &TimeZone) -> String);

signature!(krescue::present::text::duration => fn(u64) -> String);
signature!(krescue::app::text::duration => fn(u64) -> String);

signature!(krescue::present::text::offset => fn(Offset) -> String);
signature!(krescue::app::text::offset => fn(Offset) -> String);

signature!(krescue::present::text::percent => fn(u64, u64) -> Option<u64>);
signature!(krescue::app::text::percent => fn(u64, u64) -> Option<u64>);

signature!(krescue::present::text::plural => fn(u64, &str, &str) -> String);
signature!(krescue::app::text::plural => fn(u64, &str, &str) -> String);

signature!(krescue::present::text::rate => fn(u64) -> String);
signature!(krescue::app::text::rate => fn(u64) -> String);

signature!(krescue::present::text::until => fn(Timestamp, Timestamp) -> String);
signature!(krescue::app::text::until => fn(Timestamp, Timestamp) -> String);

variants!(Urgency { Fine, Busy, Work, Danger });
alias!(krescue::app::situation::Urgency = Urgency);
implements!(Urgency: Auto + Clone + Copy + Debug + Eq + Ord + PartialEq + PartialOrd);

constant!(krescue::present::volumes::CAVEAT => &'static str);
constant!(krescue::app::cluster_volumes::CAVEAT => &'static str);

constant!(krescue::present::volumes::TITLES => [&'static str; 8]);
constant!(krescue::app::cluster_volumes::TITLES => [&'static str; 8]);

fields!(VolumesFacts { report: VolumeReport, dirs_done: u64, dirs_total: u64, at: Timestamp });
alias!(krescue::app::state::VolumesFacts = VolumesFacts);
implements!(VolumesFacts: Auto + Clone + Debug + DeserializeOwned + PartialEq + Serialize);

signature!(krescue::present::volumes::cells => fn(&BrokerVolume) -> [String; 8]);
signature!(krescue::app::cluster_volumes::cells => fn(&BrokerVolume) -> [String; 8]);

signature!(krescue::present::volumes::known => fn(Option<u64>) -> String);
signature!(krescue::app::volume_words::known => fn(Option<u64>) -> String);
