//! The public items of `krescue::app` at commit `b715774f`. Generated: do not edit.

use jiff::tz::{TimeZone};
use krescue::app::{Action, Effect, Event, Level, PaneId, PlanRequest, Scope, State, Verified};
use krescue::app::act::{Act, ActItem};
use krescue::app::action::{FormKind};
use krescue::app::boot_words::{Told};
use krescue::app::cluster_volumes::{ClusterVolumesView};
use krescue::app::command::{CommandHelp};
use krescue::app::confirm::{Phrase, PlanSummary};
use krescue::app::crash_loop::{Basis, Forecast, ForecastInput, Kill};
use krescue::app::effect::{CleanupAsk, CleanupRequest, Copies, FreeChoice, FreeWhat, Shorten};
use krescue::app::event::{BytesView, CheckEvent, Field, RuleResults};
use krescue::app::facts::{BackupFacts, BrokerChoice, BrokerFacts, LogDirFacts, PartitionFacts, Presence, Supervisor};
use krescue::app::live_words::{OutcomeKind};
use krescue::app::mirror_act::{FailoverAct, FailoverWish};
use krescue::app::plan_text::{PlanLine, Tone};
use krescue::app::recording::{Fact, Header, Recorded};
use krescue::app::replica_words::{Advice};
use krescue::app::session::{Mode, Session};
use krescue::app::situation::{Situation, Urgency};
use krescue::app::state::{Beside, BootRow, BootTold, Choice, ClusterFacts, ClusterSums, ClusterView, CommandLine,
    Detail, DetailItem, DirRow, Direction, Ended, EventClock, FilesOfLog, Filter, Focus, FreeCandidates, FreeDialog,
    FreeLine, FreeOffer, FreePiece, FreeStage, Freeing, Frozen, HandOverChoice, HostKey, HostRow, Judged, KeptChange,
    KeptLeftover, KilledJob, LiveDialog, LiveWork, LogColumn, LogId, LogKey, LogRow, LogTable, Logs, MapCell, MapScale,
    MirrorColumn, MirrorFlow, MirrorPage, MirrorRead, MirrorRow, MirrorSort, MirrorView, MirrorWorld, Notice, Once,
    Overlay, Pending, Place, PlanDialog, Prompt, ReplicaColumn, ReplicaForecast, ReplicaScope, ReplicaTable,
    RetentionFacts, SegmentKey, SegmentsView, Setup, ShownPlan, StoredReplicas, Subject, UsageItem, UsageKey, View,
    VolumeColumn, VolumeSort, VolumeUpdate, VolumesFacts, VolumesView, WhatIfEdit, WhatIfExtent, WhatIfField, Work,
    WorkKind, World};
use krescue::app::state::forms::{AdminCheck, BrokerResults, CleanupSelection, ClusterChange, ClusterReview, DialogsView,
    Form, FormAnswer, FormReply, FormRequest, PartitionDir, Query, QueryAnswer, Rescue};
use krescue::client::{Quorum};
use krescue::cluster::{CleanupPolicy, EffectiveSetting, LogConfigValue, MetadataImage, NodeMetadata, SettingsTable};
use krescue::engine::{DirProgress, JobEvent, JobOutcome, LogState, Progress};
use krescue::log::{Finding, FindingCode, Severity, Usage, UsageKind};
use krescue::mirror::{Facts, FailoverPosition, Flow, FlowName, FlowState, FlowStatus, Lint, VersionSource};
use krescue::observe::{BootReport, CatchUp, DirReport, FirstPass, History, KernelKill, Span, WorkReport};
use krescue::observe::cluster::{BrokerVolume, Cause, HiddenTopics, ReplicaRow};
use krescue::observe::server_log::{BootEnd, BootPhase, BootProblem};
use krescue::plan::{AdminRequest, AskReason, BrokerFreed, Class, FileOwner, FreedSoFar, GroupBelow, HandOver, LivePlan,
    LossDecision, Mend, OnLoss, PartitionPlan, PlanAct, RecoveryPlan, Step, StopState, TruncationForecast,
    TruncationTarget, Verdict};
use krescue::plan::cleanup::{Alternative, CleanupPlan, DeletionCost, FreeableLog, GroupCommits, Leftover};
use krescue::plan::preflight::{Problem};
use krescue::plan::retention::{FactSources, HostRetention, LeftoverKind, LeftoverSegment, LogRetention, RetainedLog,
    RetentionReason, RetentionTotals, RetentionVerdict, SegmentFacts, TopicRetention, WhatIf, WhatIfScope};
use krescue::plan::volumes::{FileUsage, SpaceFacts, UsedSample, VolumeReport, VolumeRow};
use krescue::present::mirror::failover::{ChecklistRequest};
use krescue::terms::{KafkaVersion, Offset, Position, Timestamp, TopicPartition};
use serde::{Serialize};
use serde::de::{DeserializeOwned};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt::{Debug};
use std::hash::{Hash};
use std::path::{Path, PathBuf};
use std::sync::{Arc};
use tui_input::{Input, InputRequest};

use crate::released::pins::Auto;

items!(krescue: app);
items!(krescue::app: Action, Effect, Event, Level, PaneId, PlanRequest, Scope, State, Verified, act, action,
    boot_remedy, boot_words, cluster_volumes, command, confirm, crash_loop, effect, event, facts, free_words, killers,
    lines, live_words, metadata_words, mirror_act, operation, plan_text, recording, recovery_pane, replica_words,
    retention_words, session, situation, state, text, update, volume_pane, volume_words, words);
items!(krescue::app::act: Act, ActItem, MenuItem, Operation, Target, cleanup_refusal, menu, refusal, scope,
    selected_volume, tried);
items!(krescue::app::action: Action, FormKind, PaneId);
items!(krescue::app::boot_remedy: after, remedy);
items!(krescue::app::boot_words: Told, TroubleText, catch_up, end, ended, ended_by, first_pass, phase, sentence,
    situation, source_state, sources, spread, stale);
items!(krescue::app::cluster_volumes: CAVEAT, ClusterVolumesView, TITLES, cells, is_in_front, rows);
items!(krescue::app::command: COMMANDS, CommandHelp, complete, find_log, parse);
items!(krescue::app::confirm: Phrase, PlanSummary, class_word, class_words);
items!(krescue::app::crash_loop: Basis, Forecast, ForecastInput, Foresight, Kill, Prospect, forecast, forecast_report,
    foresee, foresee_report, while_down);
items!(krescue::app::effect: CleanupAsk, CleanupRequest, Copies, Effect, FreeChoice, FreeWhat, PlanRequest, Scope,
    Shorten, Target);
items!(krescue::app::event: BytesView, CheckEvent, Event, Field, Level, RuleResults, Verified);
items!(krescue::app::facts: BackupFacts, BrokerChoice, BrokerFacts, KeptFacts, LogDirFacts, PartitionFacts, Presence,
    Supervisor);
items!(krescue::app::free_words: at_boot, boot_needs, command_arguments, command_words, groups, letter, loses, offer,
    parse_target, request, short_dir, size, startup_effect, startup_needs, way);
items!(krescue::app::free_words::offer: CleanupCandidates, FreeLine, FreeOffer, FreePiece, KeptLeftover, free_lines);
items!(krescue::app::free_words::request: CleanupAsk, CleanupRequest, Copies, FreeChoice, FreeWhat, Shorten);
items!(krescue::app::killers: kill_risks, killers);
items!(krescue::app::lines: hand_over_word, lines, quote, short_hash, truncation_option);
items!(krescue::app::live_words: OutcomeKind, Told, class_text, class_words, freed_line, freed_so_far, freeing, loss,
    loss_phrase, next_check_countdown, next_check_text, next_pass, next_pass_in, outcome_lines, plan_lines, read_back,
    reminder, restore_arguments, restore_words, what_if_arguments, what_if_words);
items!(krescue::app::live_words::freeing: Freeing);
items!(krescue::app::metadata_words: features, lines);
items!(krescue::app::mirror_act: FailoverAct, FailoverWish);
items!(krescue::app::operation: MenuItem, Operation, Target, cleanup_refusal, menu, refusal, scope, selected_volume,
    tried);
items!(krescue::app::plan_text: PlanLine, Tone, plan_lines);
items!(krescue::app::recording: Fact, Header, Recorded, known);
items!(krescue::app::recovery_pane: row_finding, row_offsets);
items!(krescue::app::replica_words: Advice, advice, bytes_rate, cause, cluster_line, cut_sentence, facts, ids,
    in_sync_in, lag_bytes, lag_records, lag_time, missing_fact, move_left, next, note, quorum, remedy, sentence, state,
    state_text, state_words, title, truncation_note, truncation_summary, will_cut);
items!(krescue::app::replica_words::facts: ClusterFacts, ClusterTotals, ReplicaForecast);
items!(krescue::app::retention_words: backlog, budget, day, largest, leftover, limits, policy, reason, segment, setting,
    source, sources, verdict, why);
items!(krescue::app::session: ARMED_IDLE_MS, Mode, Session);
items!(krescue::app::situation: Situation, Urgency, do_not_start);
items!(krescue::app::state: Beside, Boot, BootDir, BootRow, BootTold, BrokerActivity, Choice, ClusterFacts, ClusterSums,
    ClusterView, CommandLine, Detail, DetailItem, DirRow, Direction, Ended, EventClock, FilesOfLog, Filter, FinishedJob,
    Focus, FreeCandidates, FreeDialog, FreeLine, FreeOffer, FreePiece, FreeStage, Freeing, Frozen, HandOverChoice,
    HostKey, HostRow, Judged, KeptChange, KeptLeftover, KilledJob, LiveDialog, LiveWork, LogColumn, LogId, LogKey,
    LogRow, LogTable, Logs, MapCell, MapScale, MirrorColumn, MirrorFlow, MirrorPage, MirrorRead, MirrorRow, MirrorSort,
    MirrorView, MirrorWorld, NOTICE_MS, Notice, Once, OneTimeEvents, Overlay, PROMPT_DEAF_MS, PROMPT_GUARD_MS, Pending,
    Place, PlanDialog, Prompt, ReplicaColumn, ReplicaForecast, ReplicaKey, ReplicaScope, ReplicaTable, RetentionFacts,
    SegmentKey, SegmentsView, Setup, ShownPlan, StartupProblem, State, StoredReplicas, Subject, TemporaryChange,
    UsageItem, UsageKey, View, VolumeColumn, VolumeSort, VolumeUpdate, VolumesFacts, VolumesView, WhatIfEdit,
    WhatIfExtent, WhatIfField, WhatIfReach, Work, WorkKind, World, forms, free_lines, is_log, is_same_dir, log_key,
    row_of, seconds, segment_keys, shortens);
items!(krescue::app::state::forms: AdminCheck, BrokerResults, CleanupSelection, ClusterChange, ClusterReview,
    DialogsView, Form, FormAnswer, FormReply, FormRequest, PartitionDir, Query, QueryAnswer, Rescue);
items!(krescue::app::text: UNKNOWN, age, bytes, bytes_of, clock, count, date_time, duration, offset, percent, plural,
    rate, until);
items!(krescue::app::volume_pane: failed, fills, full, full_in, fullest, item_note, label, rates, state_line, summary,
    trouble);
items!(krescue::app::volume_words: failed, fills, full, full_in, fullest, item_note, known, label, rates, state_line,
    summary, trouble);
items!(krescue::app::words: ask_reason, code, finding, hand_over, kept, loss, mend, owner, row_finding, row_offsets,
    severity, step, stop);

variants!(Action { Nothing, ShowPane { 0: PaneId }, BesidePane { 0: isize }, MoveBy { 0: isize }, First, Last, Enter,
    Back, JumpTo { 0: String }, ToggleMark, SortBeside { 0: isize }, SortBy { column: LogColumn, direction: Direction },
    SortReplicas { column: ReplicaColumn, direction: Direction }, SortVolumes { column: VolumeColumn, direction:
    Direction }, FreeSpace { target: Option<u64>, dir: Option<PathBuf> }, SortMirror { 0: MirrorSort }, NextScope,
    ClusterVolumes, TurnOrder, SetFilter { 0: String }, SetScale { 0: MapScale }, OpenWhatIf, OpenSettings, ShowFreed,
    OpenFilter, OpenCommand, OpenHelp, OpenActs, OpenLines, Refresh, Failover, Freeze, SaveScreen, Record { 0:
    Option<PathBuf> }, Quit, Edit { 0: InputRequest }, Complete { 0: isize }, Choose { 0: char }, Do { 0: Act },
    SetHandOver { 0: HandOver }, OpenForm { 0: FormKind } });
alias!(krescue::app::action::Action = Action);
implements!(Action: Auto + Clone + Debug + Eq + PartialEq);

variants!(Effect { OpenBroker { 0: usize }, List, ReadRetention, ReadVolumes, SampleVolumes, ListFiles { dir: PathBuf,
    name: String }, OfferFree { dir: PathBuf, target: u64 }, Plan { 0: PlanRequest }, ListKept, Preflight, CancelPlan,
    Apply { plan: String }, StopJob { job: String }, ReadBytes { log: LogId, file: PathBuf, position: Position },
    WatchCluster { 0: bool }, AskCluster, PlanLive { 0: AdminRequest }, PlanFailover { 0: FailoverWish }, ApplyLive {
    hash: String }, ReadMirror, ReadForm { 0: FormRequest }, SaveScreen, Record { file: Option<PathBuf>, known:
    Vec<Fact> }, DrainInput, Log { target: krescue::app::effect::Target, level: Level, text: String }, Quit });
alias!(krescue::app::effect::Effect = Effect);
implements!(Effect: Auto + Clone + Debug + PartialEq);

variants!(Event { Action { action: Action, at: Timestamp }, Tick { 0: Timestamp }, Found { 0: Vec<BrokerChoice> },
    Opened { 0: Box<BrokerFacts> }, Present { 0: Timestamp }, Listed { 0: Vec<LogDirFacts> }, ListFailed { 0: String },
    Retention { 0: Result<Arc<RetentionFacts>, String> }, Volumes { 0: Result<Arc<VolumesFacts>, String> }, Files { dir:
    PathBuf, name: String, files: Result<Vec<FileUsage>, String> }, FreeOffer { 0: Result<Arc<FreeOffer>, String> },
    JobFound { kind: WorkKind, plan: Arc<RecoveryPlan>, hash: String, at: Timestamp }, JobKilled { 0: KilledJob },
    WorkStarted { kind: WorkKind, at: Timestamp }, Work { 0: JobEvent }, Progress { progress: Progress, at: Timestamp },
    Planned { plan: Arc<RecoveryPlan>, hash: String, request: PlanRequest, unstored: Option<String>, at: Timestamp },
    Verified { 0: Verified }, Preflight { 0: [u64; 3] }, PlanFailed { 0: String }, PlanCancelled, ApplyFailed { 0:
    String }, Boot { 0: Box<BootReport> }, PastBoots { 0: Box<History> }, Bytes { log: LogId, view: BytesView }, Kept {
    0: Vec<BackupFacts> }, Cluster { 0: Box<ClusterFacts> }, ClusterLost { cause: String, at: Timestamp }, HiddenTopics
    { 0: HiddenTopics }, LivePlanned { plan: Arc<LivePlan>, hash: String, line: String }, LivePlanFailed { 0: String },
    LiveEnded { hash: String, result: Result<Vec<String>, String> }, Freed { 0: Box<Freeing> }, InForce { 0:
    Vec<KeptChange> }, Mirror { 0: MirrorRead }, FormRead { 0: Box<FormReply> }, StoredReplicas { 0: Arc<StoredReplicas>
    }, VolumeUpdate { 0: Box<VolumeUpdate> }, Check { 0: CheckEvent }, Notice { level: Level, text: String } });
alias!(krescue::app::event::Event = Event);
implements!(Event: Auto + Clone + Debug);

variants!(Level { Note, Warn, Error });
alias!(krescue::app::event::Level = Level);
implements!(Level: Auto + Clone + Copy + Debug + Eq + Ord + PartialEq + PartialOrd);

variants!(PaneId { Overview, Recovery, Segments, Volumes, Replicas, Mirror, Log });
alias!(krescue::app::action::PaneId = PaneId);
alias!(krescue::tui::pane::PaneId = PaneId);
implements!(PaneId: Auto + Clone + Copy + Debug + Default + Eq + Hash + Ord + PartialEq + PartialOrd);
constant!(PaneId::ALL => [PaneId; 7]);
signature!(PaneId::beside => fn(PaneId, isize) -> PaneId);
signature!(PaneId::digit => fn(PaneId) -> char);
signature!(PaneId::name => fn(PaneId) -> &'static str);

fields!(PlanRequest { scope: Scope, on_loss: OnLoss, hand_over: HandOver, truncation: Option<TruncationTarget>, undoes:
    Option<String>, verifies: bool });
alias!(krescue::app::effect::PlanRequest = PlanRequest);
implements!(PlanRequest: Auto + Clone + Debug + Default + Eq + PartialEq);

variants!(Scope { All, Logs { 0: Vec<(PathBuf, String)> }, Mends, Metadata, Cleanup { 0: CleanupRequest }, Balance });
alias!(krescue::app::effect::Scope = Scope);
implements!(Scope: Auto + Clone + Debug + Default + Eq + PartialEq);

fields!(State { setup: Setup, now: Timestamp, session: Session, world: World, frozen: Option<Box<Frozen>>, view: View
    });
alias!(krescue::app::state::State = State);
implements!(State: Auto + Clone + Debug);
signature!(State::freeing => for<'this> fn(&'this State, &str) -> Option<&'this Freeing>);
signature!(State::new => fn(Setup) -> State);
signature!(State::refresh => fn(&mut State));
signature!(State::selected_log => for<'this> fn(&'this State) -> Option<&'this LogRow>);
signature!(State::shown => for<'this> fn(&'this State) -> &'this World);

fields!(Verified { logs: u64, bytes: u64, bad: u64 });
alias!(krescue::app::event::Verified = Verified);
alias!(krescue::present::recording::Verified = Verified);
implements!(Verified: Auto + Clone + Copy + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);

variants!(Act { Scan, Verify { 0: krescue::app::act::Target }, Preflight, Mend, RepairMetadata, Recover { 0:
    krescue::app::act::Target }, Decide { 0: LogId, 1: OnLoss }, Leave { 0: LogId }, AskTruncate { 0: LogId }, Truncate
    { 0: LogId, 1: TruncationTarget }, AskFree, CleanUp { 0: CleanupAsk }, Balance, ListKept, Undo { 0: String }, Live {
    0: AdminRequest }, Failover { 0: FailoverWish }, AskLive { 0: String }, ShowPlan, Stop, Arm, Disarm, ReadOnly });
alias!(krescue::app::act::Operation = Act);
alias!(krescue::app::operation::Operation = Act);
implements!(Act: Auto + Clone + Debug + Eq + PartialEq);

fields!(ActItem { letter: char, act: Act, text: String, class: &'static str, refused: Option<String> });
alias!(krescue::app::act::MenuItem = ActItem);
alias!(krescue::app::operation::MenuItem = ActItem);
implements!(ActItem: Auto + Clone + Debug + Eq + PartialEq);

variants!(krescue::app::act::Target { All, Dir { 0: usize }, Marked, Log { 0: LogId } });
alias!(krescue::app::operation::Target = krescue::app::act::Target);
implements!(krescue::app::act::Target: Auto + Clone + Debug + Eq + PartialEq);

signature!(krescue::app::act::cleanup_refusal => fn(&State) -> Option<String>);
signature!(krescue::app::operation::cleanup_refusal => fn(&State) -> Option<String>);

signature!(krescue::app::act::menu => fn(&State) -> Vec<ActItem>);
signature!(krescue::app::operation::menu => fn(&State) -> Vec<ActItem>);

signature!(krescue::app::act::refusal => fn(&State, &Act) -> Option<String>);
signature!(krescue::app::operation::refusal => fn(&State, &Act) -> Option<String>);

signature!(krescue::app::act::scope => fn(&State, &krescue::app::act::Target) -> Scope);
signature!(krescue::app::operation::scope => fn(&State, &krescue::app::act::Target) -> Scope);

signature!(krescue::app::act::selected_volume => fn(&State) -> Option<PathBuf>);
signature!(krescue::app::operation::selected_volume => fn(&State) -> Option<PathBuf>);

signature!(krescue::app::act::tried => fn(&State, Copies) -> Option<Shorten>);
signature!(krescue::app::operation::tried => fn(&State, Copies) -> Option<Shorten>);

variants!(FormKind { Recover, Truncate, Retention, FreeSpace, Undo, AcceptLoss, Evacuate, Elect, ElectAll; _ });
implements!(FormKind: Auto + Clone + Copy + Debug + Eq + PartialEq);

signature!(krescue::app::boot_remedy::after => fn(&krescue::observe::server_log::Boot) -> Option<&'static str>);
signature!(krescue::present::startup::remedy::after => fn(&krescue::observe::server_log::Boot) -> Option<&'static str>);

signature!(krescue::app::boot_remedy::remedy => fn(&str) -> Option<&'static str>);
signature!(krescue::present::startup::remedy::remedy => fn(&str) -> Option<&'static str>);

fields!(Told { code: &'static str, dir: Option<String>, partition: Option<String>, text: String, next: &'static str });
alias!(krescue::app::boot_words::TroubleText = Told);
alias!(krescue::present::startup::status::TroubleText = Told);
implements!(Told: Auto + Clone + Debug + Eq + PartialEq);
signature!(Told::of => fn(&BootProblem) -> Told);

signature!(krescue::app::boot_words::catch_up => fn(&CatchUp, Timestamp) -> String);
signature!(krescue::present::startup::status::catch_up => fn(&CatchUp, Timestamp) -> String);

signature!(krescue::app::boot_words::end => fn(Span, Timestamp, &TimeZone) -> String);
signature!(krescue::present::startup::status::end => fn(Span, Timestamp, &TimeZone) -> String);

signature!(krescue::app::boot_words::ended => fn(&BootEnd) -> String);
signature!(krescue::present::startup::status::ended => fn(&BootEnd) -> String);

signature!(krescue::app::boot_words::ended_by => fn(&BootEnd, Option<&KernelKill>) -> String);
signature!(krescue::present::startup::status::ended_by => fn(&BootEnd, Option<&KernelKill>) -> String);

signature!(krescue::app::boot_words::first_pass => fn(&FirstPass) -> Option<String>);
signature!(krescue::present::startup::status::first_pass => fn(&FirstPass) -> Option<String>);

signature!(krescue::app::boot_words::phase => fn(BootPhase) -> &'static str);
signature!(krescue::present::startup::status::phase => fn(BootPhase) -> &'static str);

signature!(krescue::app::boot_words::sentence => fn(&BootReport, &TimeZone) -> String);
signature!(krescue::present::startup::status::sentence => fn(&BootReport, &TimeZone) -> String);

signature!(krescue::app::boot_words::situation => fn(&BootReport, &TimeZone) -> String);
signature!(krescue::present::startup::status::situation => fn(&BootReport, &TimeZone) -> String);

signature!(krescue::app::boot_words::source_state => fn(&BootReport) -> Vec<(&'static str, &'static str, Option<&str>,
    u64)>);
signature!(krescue::present::startup::status::source_state => fn(&BootReport) -> Vec<(&'static str, &'static str,
    Option<&str>, u64)>);

signature!(krescue::app::boot_words::sources => fn(&BootReport, Timestamp) -> String);
signature!(krescue::present::startup::status::sources => fn(&BootReport, Timestamp) -> String);

signature!(krescue::app::boot_words::spread => fn(Span) -> String);
signature!(krescue::present::startup::status::spread => fn(Span) -> String);

signature!(krescue::app::boot_words::stale => fn(&BootReport) -> Option<String>);
signature!(krescue::present::startup::status::stale => fn(&BootReport) -> Option<String>);

constant!(krescue::app::cluster_volumes::CAVEAT => &'static str);
constant!(krescue::present::volumes::CAVEAT => &'static str);

implements!(ClusterVolumesView: Auto + Clone + Debug + Default);

constant!(krescue::app::cluster_volumes::TITLES => [&'static str; 8]);
constant!(krescue::present::volumes::TITLES => [&'static str; 8]);

signature!(krescue::app::cluster_volumes::cells => fn(&BrokerVolume) -> [String; 8]);
signature!(krescue::present::volumes::cells => fn(&BrokerVolume) -> [String; 8]);

signature!(krescue::app::cluster_volumes::is_in_front => fn(&State) -> bool);

signature!(krescue::app::cluster_volumes::rows => fn(&State) -> (Vec<&BrokerVolume>, usize));

constant!(krescue::app::command::COMMANDS => [CommandHelp; 50]);

fields!(CommandHelp { name: &'static str, arguments: &'static str, does: &'static str });
implements!(CommandHelp: Auto + Clone + Copy + Debug + Eq + PartialEq);

signature!(krescue::app::command::complete => fn(&str, &State) -> Vec<String>);

signature!(krescue::app::command::find_log => fn(&str, &State) -> Option<LogId>);

signature!(krescue::app::command::parse => fn(&str, &State) -> Result<Action, String>);

variants!(Phrase { Yes, Exactly { 0: String } });
alias!(krescue::present::confirm::Phrase = Phrase);
implements!(Phrase: Auto + Clone + Debug + Eq + PartialEq);
signature!(Phrase::accepts => fn(&Phrase, &str) -> bool);
signature!(Phrase::of => fn(&RecoveryPlan, &str) -> Phrase);

fields!(PlanSummary { changed: u64, cut_logs: u64, cut_bytes: u64, removed_segments: u64, written_files: u64,
    quarantine_bytes: u64, freed_bytes: u64, moved_bytes: u64, unchanged: u64, asks: u64, ask_bytes: u64, lost_bytes:
    u64, lost_records: Option<u64>, refused: u64, unreadable: u64, boot_reads: u64 });
alias!(krescue::present::confirm::PlanSummary = PlanSummary);
implements!(PlanSummary: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);
signature!(PlanSummary::left => fn(&PlanSummary) -> u64);
signature!(PlanSummary::of => fn(&RecoveryPlan) -> PlanSummary);

signature!(krescue::app::confirm::class_word => fn(Option<Class>) -> &'static str);
signature!(krescue::present::confirm::class_word => fn(Option<Class>) -> &'static str);

signature!(krescue::app::confirm::class_words => fn(Option<Class>) -> &'static str);
signature!(krescue::present::confirm::class_words => fn(Option<Class>) -> &'static str);

variants!(Basis { Measured, BrokerPace, UsualDisk });
alias!(krescue::present::startup::crash_loop::Basis = Basis);
implements!(Basis: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(Forecast { crash_loop: Option<String>, killed: Option<Kill>, limit: Option<Kill>, advice: Option<String> });
alias!(krescue::app::crash_loop::Foresight = Forecast);
alias!(krescue::present::startup::crash_loop::Forecast = Forecast);
implements!(Forecast: Auto + Clone + Debug + Default + Eq + PartialEq);

fields!(where['a] ForecastInput<'a> { history: &'a History, began: Option<Timestamp>, now: Timestamp, left:
    Option<Span>, offline: Option<(u64, Basis)> });
alias!(where['a] krescue::app::crash_loop::Prospect<'a> = ForecastInput<'a>);
alias!(where['a] krescue::present::startup::crash_loop::ForecastInput<'a> = ForecastInput<'a>);
compiles!(trait Pinned: Auto + Clone + Copy + Debug {} impl<'a> Pinned for ForecastInput<'a> {});

fields!(Kill { at: Timestamp, who: String, raise: String });
alias!(krescue::present::startup::crash_loop::Kill = Kill);
implements!(Kill: Auto + Clone + Debug + Eq + PartialEq);

signature!(krescue::app::crash_loop::forecast => fn(&ForecastInput<'_>) -> Forecast);
signature!(krescue::app::crash_loop::foresee => fn(&ForecastInput<'_>) -> Forecast);
signature!(krescue::present::startup::crash_loop::forecast => fn(&ForecastInput<'_>) -> Forecast);

signature!(krescue::app::crash_loop::forecast_report => fn(&BootReport, &History, Option<u64>) -> Forecast);
signature!(krescue::app::crash_loop::foresee_report => fn(&BootReport, &History, Option<u64>) -> Forecast);
signature!(krescue::present::startup::crash_loop::forecast_report => fn(&BootReport, &History, Option<u64>) ->
    Forecast);

signature!(krescue::app::crash_loop::while_down => fn(&History) -> Option<String>);
signature!(krescue::present::startup::crash_loop::while_down => fn(&History) -> Option<String>);

variants!(CleanupAsk { Leftovers, Strays, PastRetention { 0: Vec<String> }, Shorten { 0: Shorten }, Free { 0: u64 },
    Marked { 0: Vec<FreeChoice> } });
alias!(krescue::app::free_words::request::CleanupAsk = CleanupAsk);
alias!(krescue::present::cleanup::request::CleanupAsk = CleanupAsk);
implements!(CleanupAsk: Auto + Clone + Debug + Eq + PartialEq);

fields!(CleanupRequest { ask: CleanupAsk, on: Option<PathBuf>, copies: Copies });
alias!(krescue::app::free_words::request::CleanupRequest = CleanupRequest);
alias!(krescue::present::cleanup::request::CleanupRequest = CleanupRequest);
implements!(CleanupRequest: Auto + Clone + Debug + Eq + PartialEq);

variants!(Copies { Kept, None });
alias!(krescue::app::free_words::request::Copies = Copies);
alias!(krescue::present::cleanup::request::Copies = Copies);
implements!(Copies: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);

fields!(FreeChoice { log_dir: PathBuf, dir_name: String, what: FreeWhat });
alias!(krescue::app::free_words::request::FreeChoice = FreeChoice);
alias!(krescue::present::cleanup::request::FreeChoice = FreeChoice);
implements!(FreeChoice: Auto + Clone + Debug + Eq + PartialEq);

variants!(FreeWhat { Leftover { 0: UsageKind }, Segments { 0: usize } });
alias!(krescue::app::free_words::request::FreeWhat = FreeWhat);
alias!(krescue::present::cleanup::request::FreeWhat = FreeWhat);
implements!(FreeWhat: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(Shorten { names: Vec<String>, limits: WhatIf, copies: Copies });
alias!(krescue::app::free_words::request::Shorten = Shorten);
alias!(krescue::present::cleanup::request::Shorten = Shorten);
implements!(Shorten: Auto + Clone + Debug + Eq + PartialEq);

variants!(krescue::app::effect::Target { Krescue, Finding, Job, Audit });
implements!(krescue::app::effect::Target: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(BytesView { file: PathBuf, position: Position, from: Position, bytes: Vec<u8>, file_len: u64, fields:
    Vec<Field>, error: Option<String> });
implements!(BytesView: Auto + Clone + Debug + Default + Eq + PartialEq);

variants!(CheckEvent { Started, Rules { 0: Arc<RuleResults> }, ScanStarted { 0: Timestamp }, Scanned { 0:
    Arc<RecoveryPlan> }, Accounted { 0: Arc<_> }, Advised { 0: Arc<_> }, Stopped, Failed { 0: String }, LastStop { 0:
    Arc<_> }, Lifecycle { 0: _ }, HostChanged; _ });
implements!(CheckEvent: Auto + Clone + Debug);

fields!(Field { name: &'static str, value: String, wrong: Option<String> });
implements!(Field: Auto + Clone + Debug + Eq + PartialEq);

fields!(RuleResults { problems: Vec<Problem>, is_broker_user: bool });
implements!(RuleResults: Auto + Clone + Debug + Default + Eq + PartialEq);

fields!(BackupFacts { plan: String, at: Timestamp, who: String, partitions: Vec<String>, bytes: u64, why_not:
    Option<String> });
alias!(krescue::app::facts::KeptFacts = BackupFacts);
alias!(krescue::present::facts::BackupFacts = BackupFacts);
implements!(BackupFacts: Auto + Clone + Debug + Eq + PartialEq);

fields!(BrokerChoice { label: String, source: String, log_dirs: Vec<PathBuf> });
alias!(krescue::present::facts::BrokerChoice = BrokerChoice);
implements!(BrokerChoice: Auto + Clone + Debug + Default + Eq + PartialEq);

fields!(BrokerFacts { node_id: Option<i32>, cluster_id: Option<String>, version: KafkaVersion, version_source: String,
    config: Option<PathBuf>, presence: Presence, supervisor: Option<Supervisor>, flags: Vec<String>, metadata:
    Vec<String>, act_refused: Option<String>, at: Timestamp });
alias!(krescue::present::facts::BrokerFacts = BrokerFacts);
implements!(BrokerFacts: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(LogDirFacts { path: PathBuf, stop: Option<StopState>, why: String, findings: Vec<Finding>, partitions:
    Vec<PartitionFacts> });
alias!(krescue::present::facts::LogDirFacts = LogDirFacts);
implements!(LogDirFacts: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(PartitionFacts { dir_name: String, segments: u64, bytes: u64, boot_reads: Option<u64>, findings: Vec<Finding>
    });
alias!(krescue::present::facts::PartitionFacts = PartitionFacts);
implements!(PartitionFacts: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);

variants!(Presence { Unknown { why: String }, Down, Running { pid: Option<u32> } });
alias!(krescue::present::facts::Presence = Presence);
implements!(Presence: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(Presence::refuses => fn(&Presence) -> Option<String>);
signature!(Presence::refusal => fn(&Presence) -> Option<String>);

fields!(Supervisor { name: String, hold: String, release: String });
alias!(krescue::present::facts::Supervisor = Supervisor);
implements!(Supervisor: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);

signature!(krescue::app::free_words::at_boot => fn(&FreeLine) -> String);
signature!(krescue::app::free_words::startup_effect => fn(&FreeLine) -> String);
signature!(krescue::present::cleanup::startup_effect => fn(&FreeLine) -> String);

signature!(krescue::app::free_words::boot_needs => fn(&FreeOffer) -> String);
signature!(krescue::app::free_words::startup_needs => fn(&FreeOffer) -> String);
signature!(krescue::present::cleanup::startup_needs => fn(&FreeOffer) -> String);

signature!(krescue::app::free_words::command_arguments => fn(&CleanupRequest, u64) -> Vec<String>);
signature!(krescue::app::free_words::command_words => fn(&CleanupRequest, u64) -> Vec<String>);
signature!(krescue::present::cleanup::command_arguments => fn(&CleanupRequest, u64) -> Vec<String>);

signature!(krescue::app::free_words::groups => fn(&FreeLine) -> Option<String>);
signature!(krescue::present::cleanup::groups => fn(&FreeLine) -> Option<String>);

signature!(krescue::app::free_words::letter => fn(Class) -> &'static str);
signature!(krescue::present::cleanup::letter => fn(Class) -> &'static str);

signature!(krescue::app::free_words::loses => fn(&FreeLine) -> String);
signature!(krescue::present::cleanup::loses => fn(&FreeLine) -> String);

signature!(krescue::app::free_words::parse_target => fn(&str) -> Result<u64, String>);
signature!(krescue::present::cleanup::parse_target => fn(&str) -> Result<u64, String>);

signature!(krescue::app::free_words::short_dir => fn(&str) -> String);
signature!(krescue::present::cleanup::short_dir => fn(&str) -> String);

signature!(krescue::app::free_words::size => fn(u64) -> String);
signature!(krescue::present::cleanup::size => fn(u64) -> String);

signature!(krescue::app::free_words::way => fn(&Alternative) -> (String, String));
signature!(krescue::present::cleanup::way => fn(&Alternative) -> (String, String));

signature!(krescue::app::killers::kill_risks => fn(&History) -> Vec<String>);
signature!(krescue::app::killers::killers => fn(&History) -> Vec<String>);
signature!(krescue::present::startup::kill_risks::kill_risks => fn(&History) -> Vec<String>);

signature!(krescue::app::lines::hand_over_word => fn(HandOver) -> &'static str);
signature!(krescue::present::command_line::hand_over_word => fn(HandOver) -> &'static str);

signature!(krescue::app::lines::lines => fn(&State) -> Vec<String>);

signature!(krescue::app::lines::quote => fn(&str) -> String);
signature!(krescue::present::command_line::quote => fn(&str) -> String);

signature!(krescue::app::lines::short_hash => fn(&str) -> &str);
signature!(krescue::present::command_line::short_hash => fn(&str) -> &str);

signature!(krescue::app::lines::truncation_option => fn(TruncationTarget) -> String);
signature!(krescue::present::command_line::truncation_option => fn(TruncationTarget) -> String);

variants!(OutcomeKind { Act, Done, Freed, Stays, Next });
alias!(krescue::app::live_words::Told = OutcomeKind);
alias!(krescue::present::admin::OutcomeKind = OutcomeKind);
implements!(OutcomeKind: Auto + Clone + Copy + Debug + Eq + PartialEq);

signature!(krescue::app::live_words::class_text => fn(&LivePlan) -> &'static str);
signature!(krescue::app::live_words::class_words => fn(&LivePlan) -> &'static str);
signature!(krescue::present::admin::class_text => fn(&LivePlan) -> &'static str);

signature!(krescue::app::live_words::freed_line => fn(&BrokerFreed, Option<u64>) -> String);
signature!(krescue::present::admin::freed_line => fn(&BrokerFreed, Option<u64>) -> String);

signature!(krescue::app::live_words::freed_so_far => fn(&Freeing, Timestamp) -> String);
signature!(krescue::present::admin::freed_so_far => fn(&Freeing, Timestamp) -> String);

signature!(krescue::app::live_words::loss => fn(&LivePlan) -> String);
signature!(krescue::present::admin::loss => fn(&LivePlan) -> String);

signature!(krescue::app::live_words::loss_phrase => fn(&LivePlan) -> String);
signature!(krescue::present::admin::loss_phrase => fn(&LivePlan) -> String);

signature!(krescue::app::live_words::next_check_countdown => fn(Timestamp, Option<u64>, Timestamp) -> String);
signature!(krescue::app::live_words::next_pass_in => fn(Timestamp, Option<u64>, Timestamp) -> String);
signature!(krescue::present::admin::next_check_countdown => fn(Timestamp, Option<u64>, Timestamp) -> String);

signature!(krescue::app::live_words::next_check_text => fn(Option<u64>) -> String);
signature!(krescue::app::live_words::next_pass => fn(Option<u64>) -> String);
signature!(krescue::present::admin::next_check_text => fn(Option<u64>) -> String);

signature!(krescue::app::live_words::outcome_lines => fn(&LivePlan, &[String], Option<&Freeing>, Timestamp) ->
    Vec<(OutcomeKind, &'static str, String)>);
signature!(krescue::present::admin::outcome_lines => fn(&LivePlan, &[String], Option<&Freeing>, Timestamp) ->
    Vec<(OutcomeKind, &'static str, String)>);

signature!(krescue::app::live_words::plan_lines => fn(&str, &LivePlan) -> Vec<String>);
signature!(krescue::present::admin::plan_lines => fn(&str, &LivePlan) -> Vec<String>);

signature!(krescue::app::live_words::read_back => fn(&[i32], &[i32]) -> Vec<String>);
signature!(krescue::present::admin::read_back => fn(&[i32], &[i32]) -> Vec<String>);

signature!(krescue::app::live_words::reminder => fn(&LivePlan, Timestamp, Timestamp) -> String);
signature!(krescue::present::admin::reminder => fn(&LivePlan, Timestamp, Timestamp) -> String);

signature!(krescue::app::live_words::restore_arguments => fn(&LivePlan) -> String);
signature!(krescue::app::live_words::restore_words => fn(&LivePlan) -> String);
signature!(krescue::present::admin::restore_arguments => fn(&LivePlan) -> String);

signature!(krescue::app::live_words::what_if_arguments => fn(&LivePlan) -> Option<String>);
signature!(krescue::app::live_words::what_if_words => fn(&LivePlan) -> Option<String>);
signature!(krescue::present::admin::what_if_arguments => fn(&LivePlan) -> Option<String>);

signature!(krescue::app::metadata_words::features => fn(&BTreeMap<String, i16>) -> String);
signature!(krescue::present::metadata::features => fn(&BTreeMap<String, i16>) -> String);

signature!(krescue::app::metadata_words::lines => fn(&NodeMetadata) -> Vec<String>);
signature!(krescue::present::metadata::lines => fn(&NodeMetadata) -> Vec<String>);

variants!(FailoverAct { Set { 0: Vec<String> }, Restore });
alias!(krescue::present::mirror::failover::FailoverAction = FailoverAct);
implements!(FailoverAct: Auto + Clone + Debug + Eq + PartialEq);

fields!(FailoverWish { flow: FlowName, act: FailoverAct });
alias!(krescue::present::mirror::failover::FailoverRequest = FailoverWish);
implements!(FailoverWish: Auto + Clone + Debug + Eq + PartialEq);

fields!(PlanLine { label: &'static str, text: String, tone: Tone });
implements!(PlanLine: Auto + Clone + Debug + Eq + PartialEq);

variants!(Tone { Plain, Good, Warn, Danger });
implements!(Tone: Auto + Clone + Copy + Debug + Eq + PartialEq);

signature!(krescue::app::plan_text::plan_lines => fn(&State, &ShownPlan) -> Vec<PlanLine>);

variants!(Fact { Broker { 0: Box<BrokerFacts> }, Listed { 0: Vec<LogDirFacts> }, Boot { 0: Box<BootReport> }, PastBoots
    { 0: Box<History> }, Volumes { 0: Box<VolumesFacts> }, Found { log_dir: PathBuf, dir_name: Option<String>, finding:
    Box<Finding> }, Verified { 0: Verified }, Cluster { 0: Box<ClusterFacts> }, ClusterLost { cause: String },
    HiddenTopics { 0: HiddenTopics } });
alias!(krescue::present::recording::Fact = Fact);
implements!(Fact: Auto + Clone + Debug + DeserializeOwned + PartialEq + Serialize);
signature!(Fact::of => fn(&Event) -> Option<Fact>);

fields!(Header { krescue: String, host: String, at: Timestamp; .. });
alias!(krescue::present::recording::Header = Header);
implements!(Header: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(Header::new => fn(&str, Timestamp) -> Header);
signature!(Header::parse => fn(&str) -> Result<Header, String>);

fields!(Recorded { at: Timestamp, fact: Fact });
alias!(krescue::present::recording::Recorded = Recorded);
implements!(Recorded: Auto + Clone + Debug + DeserializeOwned + PartialEq + Serialize);
signature!(Recorded::into_event => fn(Recorded) -> Event);
signature!(Recorded::parse => fn(&str) -> Result<Option<Recorded>, String>);

signature!(krescue::app::recording::known => fn(&World) -> Vec<Fact>);

signature!(krescue::app::recovery_pane::row_finding => fn(&LogRow) -> String);
signature!(krescue::app::words::row_finding => fn(&LogRow) -> String);

signature!(krescue::app::recovery_pane::row_offsets => fn(&LogRow, Option<&PartitionPlan>) -> String);
signature!(krescue::app::words::row_offsets => fn(&LogRow, Option<&PartitionPlan>) -> String);

variants!(Advice { Says, Next });
alias!(krescue::present::replicas::Advice = Advice);
implements!(Advice: Auto + Clone + Copy + Debug + Eq + PartialEq);

signature!(krescue::app::replica_words::advice => fn(&ReplicaRow, Option<&ReplicaForecast>) -> Vec<(String, Advice)>);
signature!(krescue::present::replicas::advice => fn(&ReplicaRow, Option<&ReplicaForecast>) -> Vec<(String, Advice)>);

signature!(krescue::app::replica_words::bytes_rate => fn(&ReplicaRow) -> String);
signature!(krescue::present::replicas::bytes_rate => fn(&ReplicaRow) -> String);

signature!(krescue::app::replica_words::cause => fn(&Cause) -> String);
signature!(krescue::present::replicas::cause => fn(&Cause) -> String);

signature!(krescue::app::replica_words::cluster_line => fn(&ClusterFacts) -> Option<String>);
signature!(krescue::present::replicas::cluster_line => fn(&ClusterFacts) -> Option<String>);

compiles!(fn pin<'a>(forecasts: impl Iterator<Item = &'a ReplicaForecast>) -> Option<String> {
    krescue::app::replica_words::cut_sentence(forecasts) });
compiles!(fn pin<'a>(forecasts: impl Iterator<Item = &'a ReplicaForecast>) -> Option<String> {
    krescue::app::replica_words::truncation_summary(forecasts) });
compiles!(fn pin<'a>(forecasts: impl Iterator<Item = &'a ReplicaForecast>) -> Option<String> {
    krescue::present::replicas::truncation_summary(forecasts) });

signature!(krescue::app::replica_words::ids => fn(&[i32]) -> String);
signature!(krescue::present::replicas::ids => fn(&[i32]) -> String);

signature!(krescue::app::replica_words::in_sync_in => fn(&ReplicaRow) -> String);
signature!(krescue::present::replicas::in_sync_in => fn(&ReplicaRow) -> String);

signature!(krescue::app::replica_words::lag_bytes => fn(&ReplicaRow) -> String);
signature!(krescue::present::replicas::lag_bytes => fn(&ReplicaRow) -> String);

signature!(krescue::app::replica_words::lag_records => fn(&ReplicaRow) -> String);
signature!(krescue::present::replicas::lag_records => fn(&ReplicaRow) -> String);

signature!(krescue::app::replica_words::lag_time => fn(&ReplicaRow) -> String);
signature!(krescue::present::replicas::lag_time => fn(&ReplicaRow) -> String);

signature!(krescue::app::replica_words::missing_fact => fn(&ReplicaRow) -> Option<&'static str>);
signature!(krescue::present::replicas::missing_fact => fn(&ReplicaRow) -> Option<&'static str>);

signature!(krescue::app::replica_words::move_left => fn(i64, Option<u64>) -> String);
signature!(krescue::present::replicas::move_left => fn(i64, Option<u64>) -> String);

signature!(krescue::app::replica_words::next => fn(&Cause) -> &'static str);
signature!(krescue::app::replica_words::remedy => fn(&Cause) -> &'static str);
signature!(krescue::present::replicas::remedy => fn(&Cause) -> &'static str);

signature!(krescue::app::replica_words::note => fn(&ReplicaRow, Option<&ReplicaForecast>) -> String);
signature!(krescue::present::replicas::note => fn(&ReplicaRow, Option<&ReplicaForecast>) -> String);

signature!(krescue::app::replica_words::quorum => fn(&Quorum) -> String);
signature!(krescue::present::replicas::quorum => fn(&Quorum) -> String);

signature!(krescue::app::replica_words::sentence => fn(&ReplicaRow, Timestamp) -> String);
signature!(krescue::present::replicas::sentence => fn(&ReplicaRow, Timestamp) -> String);

signature!(krescue::app::replica_words::state => fn(&ClusterFacts) -> String);
signature!(krescue::present::replicas::state => fn(&ClusterFacts) -> String);

signature!(krescue::app::replica_words::state_text => fn(&ClusterSums) -> String);
signature!(krescue::app::replica_words::state_words => fn(&ClusterSums) -> String);
signature!(krescue::present::replicas::state_text => fn(&ClusterSums) -> String);

signature!(krescue::app::replica_words::title => fn(&ClusterFacts, &str, Timestamp) -> String);
signature!(krescue::present::replicas::title => fn(&ClusterFacts, &str, Timestamp) -> String);

signature!(krescue::app::replica_words::truncation_note => fn(&ReplicaForecast) -> Option<String>);
signature!(krescue::app::replica_words::will_cut => fn(&ReplicaForecast) -> Option<String>);
signature!(krescue::present::replicas::truncation_note => fn(&ReplicaForecast) -> Option<String>);

signature!(krescue::app::retention_words::backlog => fn(&RetainedLog, &LogRetention) -> Option<String>);
signature!(krescue::present::retention::backlog => fn(&RetainedLog, &LogRetention) -> Option<String>);

signature!(krescue::app::retention_words::budget => fn(&RetainedLog) -> Option<String>);
signature!(krescue::present::retention::budget => fn(&RetainedLog) -> Option<String>);

signature!(krescue::app::retention_words::day => fn(Timestamp) -> String);
signature!(krescue::present::retention::day => fn(Timestamp) -> String);

signature!(krescue::app::retention_words::largest => fn(&SegmentFacts) -> String);
signature!(krescue::present::retention::largest => fn(&SegmentFacts) -> String);

signature!(krescue::app::retention_words::leftover => fn(&RetainedLog, &LeftoverSegment, Timestamp, bool) -> String);
signature!(krescue::present::retention::leftover => fn(&RetainedLog, &LeftoverSegment, Timestamp, bool) -> String);

signature!(krescue::app::retention_words::limits => fn(&RetainedLog) -> String);
signature!(krescue::present::retention::limits => fn(&RetainedLog) -> String);

signature!(krescue::app::retention_words::policy => fn(CleanupPolicy) -> &'static str);
signature!(krescue::present::retention::policy => fn(CleanupPolicy) -> &'static str);

signature!(krescue::app::retention_words::reason => fn(RetentionReason) -> &'static str);
signature!(krescue::present::retention::reason => fn(RetentionReason) -> &'static str);

signature!(krescue::app::retention_words::segment => fn(&RetainedLog, &LogRetention, usize, Timestamp) -> String);
signature!(krescue::present::retention::segment => fn(&RetainedLog, &LogRetention, usize, Timestamp) -> String);

signature!(krescue::app::retention_words::setting => fn(&EffectiveSetting) -> String);
signature!(krescue::present::retention::setting => fn(&EffectiveSetting) -> String);

compiles!(fn pin<T>(value: &LogConfigValue<T>) -> String { krescue::app::retention_words::source::<T>(value) });
compiles!(fn pin<T>(value: &LogConfigValue<T>) -> String { krescue::present::retention::source::<T>(value) });

signature!(krescue::app::retention_words::sources => fn(&RetainedLog, &FactSources, Timestamp) -> String);
signature!(krescue::present::retention::sources => fn(&RetainedLog, &FactSources, Timestamp) -> String);

signature!(krescue::app::retention_words::verdict => fn(RetentionVerdict) -> &'static str);
signature!(krescue::present::retention::verdict => fn(RetentionVerdict) -> &'static str);

signature!(krescue::app::retention_words::why => fn(&TopicRetention) -> String);
signature!(krescue::present::retention::why => fn(&TopicRetention) -> String);

constant!(krescue::app::session::ARMED_IDLE_MS => i64);

variants!(Mode { Looking, Armed { last_key: Timestamp } });
implements!(Mode: Auto + Clone + Copy + Debug + Eq + PartialEq);

implements!(Session: Auto + Clone + Debug + Eq + PartialEq);
signature!(Session::arm => fn(&mut Session, Timestamp) -> Result<(), String>);
signature!(Session::disarm => fn(&mut Session));
compiles!(fn pin(this: &mut Session, why: impl Into<String>) { Session::forbid(this, why) });
signature!(Session::forbidden => for<'this> fn(&'this Session) -> Option<&'this str>);
signature!(Session::is_armed => fn(&Session) -> bool);
signature!(Session::mode => fn(&Session) -> Mode);
signature!(Session::new => fn(Option<String>) -> Session);
signature!(Session::on_key => fn(&mut Session, Timestamp));
signature!(Session::on_tick => fn(&mut Session, Timestamp) -> bool);

fields!(Situation { urgency: Urgency, text: String, offer: &'static str });
implements!(Situation: Auto + Clone + Debug + Eq + PartialEq);
signature!(Situation::of => fn(&State) -> Situation);

variants!(Urgency { Fine, Busy, Work, Danger });
alias!(krescue::present::urgency::Urgency = Urgency);
implements!(Urgency: Auto + Clone + Copy + Debug + Eq + Ord + PartialEq + PartialOrd);

signature!(krescue::app::situation::do_not_start => fn(&mut [(&str, &LossDecision)]) -> Option<String>);
signature!(krescue::present::start_verdict::do_not_start => fn(&mut [(&str, &LossDecision)]) -> Option<String>);

variants!(Beside { Nobody, LiveBroker });
alias!(krescue::app::state::BrokerActivity = Beside);
implements!(Beside: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(krescue::app::state::Boot { report: BootReport, seen: Timestamp, troubles: Vec<BootTold>, history: History,
    once: Once });
implements!(krescue::app::state::Boot: Auto + Clone + Debug + PartialEq);
signature!(krescue::app::state::Boot::dir => for<'this> fn(&'this krescue::app::state::Boot, &DirRow) -> Option<&'this
    DirReport>);
signature!(krescue::app::state::Boot::foresight => fn(&krescue::app::state::Boot, Option<u64>) -> Forecast);
signature!(krescue::app::state::Boot::goes_on => fn(&krescue::app::state::Boot) -> bool);
signature!(krescue::app::state::Boot::has_logs_to_load => fn(&krescue::app::state::Boot) -> bool);
signature!(krescue::app::state::Boot::is_up => fn(&krescue::app::state::Boot) -> bool);
signature!(krescue::app::state::Boot::losses => fn(&krescue::app::state::Boot) -> u64);
signature!(krescue::app::state::Boot::whole => fn(&krescue::app::state::Boot) -> BootReport);
compiles!(fn pin<'this>(this: &'this krescue::app::state::Boot) -> impl Iterator<Item = (&'this DirReport, &'this
    WorkReport)> { krescue::app::state::Boot::works(this) });

fields!(BootRow { segments: Option<u64>, bytes: Option<u64>, word: Option<&'static str>, worst: Option<(Severity,
    String)> });
implements!(BootRow: Auto + Clone + Debug + Default + Eq + PartialEq);
signature!(BootRow::tell => fn(&mut BootRow, Severity, &Told));
signature!(BootRow::record_event => fn(&mut BootRow, Severity, &Told));

fields!(BootTold { log: Option<LogId>, severity: Severity, told: Told });
alias!(krescue::app::state::StartupProblem = BootTold);
implements!(BootTold: Auto + Clone + Debug + Eq + PartialEq);

variants!(Choice { Open, Leave });
implements!(Choice: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);

fields!(ClusterFacts { at: Timestamp, took_ms: u64, requests: u64, found_by: String, node_id: Option<i32>, brokers:
    Vec<(i32, Option<String>)>, rows: Vec<ReplicaRow>, forecasts: BTreeMap<TopicPartition, ReplicaForecast>, quorum:
    Option<Quorum>, features: BTreeMap<String, i16>, volumes: Vec<BrokerVolume> });
alias!(krescue::app::replica_words::facts::ClusterFacts = ClusterFacts);
alias!(krescue::present::replicas::facts::ClusterFacts = ClusterFacts);
implements!(ClusterFacts: Auto + Clone + Debug + DeserializeOwned + PartialEq + Serialize);
signature!(ClusterFacts::forecast => for<'this> fn(&'this ClusterFacts, &ReplicaRow) -> Option<&'this ReplicaForecast>);
signature!(ClusterFacts::sums => fn(&ClusterFacts) -> ClusterSums);
signature!(ClusterFacts::without_volumes => fn(&ClusterFacts) -> Vec<i32>);

fields!(ClusterSums { partitions: u64, out_of_sync: u64, under_min_isr: u64, without_leader: u64, only_here: u64,
    in_sync_in: Option<u64> });
alias!(krescue::app::replica_words::facts::ClusterTotals = ClusterSums);
alias!(krescue::present::replicas::facts::ClusterTotals = ClusterSums);
implements!(ClusterSums: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);

fields!(ClusterView { facts: Option<ClusterFacts>, lost: Option<(Timestamp, String)>, hidden: HiddenTopics });
implements!(ClusterView: Auto + Clone + Debug + Default + PartialEq);

fields!(CommandLine { input: Input, candidates: Vec<String>, picked: Option<usize>, error: Option<String> });
implements!(CommandLine: Auto + Clone + Debug + Default);

fields!(Detail { log: LogId, cursor: usize, bytes: Option<BytesView>, asked: Option<(PathBuf, Position)> });
implements!(Detail: Auto + Clone + Debug + PartialEq);
signature!(Detail::items => fn(&World, &LogRow) -> Vec<DetailItem>);
signature!(Detail::new => fn(LogId) -> Detail);
signature!(Detail::place => fn(&Detail, &World) -> Option<(PathBuf, Position)>);

variants!(DetailItem { Finding { 0: usize }, Segment { 0: usize } });
implements!(DetailItem: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(DirRow { path: PathBuf, label: String, stop: Option<StopState>, why: String, findings: Vec<Finding>, progress:
    Option<DirProgress>, hand_over: Option<HandOver> });
implements!(DirRow: Auto + Clone + Debug + PartialEq);

variants!(Direction { Natural, Turned });
implements!(Direction: Auto + Clone + Copy + Debug + Eq + PartialEq);
signature!(Direction::turned => fn(Direction) -> Direction);

fields!(Ended { job: String, outcome: JobOutcome, did: Option<PlanSummary>, hand_over: Option<HandOver>, quarantine:
    Option<PathBuf>, at: Timestamp });
alias!(krescue::app::state::FinishedJob = Ended);
implements!(Ended: Auto + Clone + Debug + PartialEq);

implements!(EventClock: Auto + Clone + Debug + Default);
signature!(EventClock::observe => fn(&mut EventClock, Timestamp, Timestamp));
signature!(EventClock::shown_at => fn(&EventClock, Timestamp) -> Timestamp);

fields!(FilesOfLog { dir: PathBuf, name: String, files: Result<Arc<[FileUsage]>, String> });
implements!(FilesOfLog: Auto + Clone + Debug + Eq + PartialEq);

implements!(Filter: Auto + Clone + Debug + Default + PartialEq);
signature!(Filter::error => for<'this> fn(&'this Filter) -> Option<&'this str>);
signature!(Filter::is_active => fn(&Filter) -> bool);
compiles!(fn pin<'a>(this: &Filter, texts: impl Iterator<Item = &'a str>) -> bool { Filter::lets_pass(this, texts) });
signature!(Filter::new => fn(&str) -> Filter);
signature!(Filter::text => for<'this> fn(&'this Filter) -> &'this str);

implements!(Focus: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);
signature!(Focus::pane => fn(Focus) -> PaneId);

fields!(FreeCandidates { dir: PathBuf, leftovers: Vec<Leftover>, logs: Vec<FreeableLog>, uploaded:
    BTreeSet<TopicPartition>, groups: GroupCommits, elsewhere: BTreeMap<TopicPartition, String>, quarantine:
    Option<PathBuf>; .. });
alias!(krescue::app::free_words::offer::CleanupCandidates = FreeCandidates);
alias!(krescue::present::cleanup::offer::CleanupCandidates = FreeCandidates);
implements!(FreeCandidates: Auto + Clone + Debug + Default);

fields!(FreeDialog { dir: PathBuf, input: Input, stage: FreeStage, lines: Vec<FreeLine>, cursor: usize, is_changed:
    bool, copies: Copies, error: Option<String>; .. });
implements!(FreeDialog: Auto + Clone + Debug);
signature!(FreeDialog::class => fn(&FreeDialog) -> Option<Class>);
signature!(FreeDialog::freed => fn(&FreeDialog) -> u64);
signature!(FreeDialog::lost => fn(&FreeDialog) -> u64);
signature!(FreeDialog::mark_by => fn(&mut FreeDialog, isize));
signature!(FreeDialog::new => fn(PathBuf, &str) -> FreeDialog);
signature!(FreeDialog::offer => for<'this> fn(&'this FreeDialog) -> Option<&'this Arc<FreeOffer>>);
compiles!(fn pin(this: &mut FreeDialog, is_wanted: impl Fn(&FreeLine) -> bool) { FreeDialog::prefer(this, is_wanted) });
signature!(FreeDialog::request => fn(&FreeDialog) -> CleanupRequest);
signature!(FreeDialog::toggle => fn(&mut FreeDialog));

fields!(FreeLine { log_dir: PathBuf, dir_name: String, cost: DeletionCost, pieces: Vec<FreePiece>, marked: usize,
    log_start: Option<Offset>, elsewhere: Option<String>, groups: Option<Vec<GroupBelow>>, groups_unasked: bool });
alias!(krescue::app::free_words::offer::FreeLine = FreeLine);
alias!(krescue::present::cleanup::offer::FreeLine = FreeLine);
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
alias!(krescue::app::free_words::offer::FreeOffer = FreeOffer);
alias!(krescue::present::cleanup::offer::FreeOffer = FreeOffer);
implements!(FreeOffer: Auto + Clone + Debug + PartialEq);
signature!(FreeOffer::boot_seconds => fn(&FreeOffer) -> u64);

fields!(FreePiece { freed: u64, bytes: u64, next_offset: Option<Offset> });
alias!(krescue::app::free_words::offer::FreePiece = FreePiece);
alias!(krescue::present::cleanup::offer::FreePiece = FreePiece);
implements!(FreePiece: Auto + Clone + Copy + Debug + Eq + PartialEq);

variants!(FreeStage { Asking, Looking, Ranked { 0: Arc<FreeOffer> } });
implements!(FreeStage: Auto + Clone + Debug + PartialEq);

fields!(Freeing { hash: String, plan: Arc<LivePlan>, done: Vec<String>, so_far: FreedSoFar, stays: Option<Vec<String>>
    });
alias!(krescue::app::live_words::freeing::Freeing = Freeing);
alias!(krescue::present::admin::freeing::Freeing = Freeing);
implements!(Freeing: Auto + Clone + Debug + Eq + PartialEq);
signature!(Freeing::is_of => fn(&Freeing, &str) -> bool);

fields!(Frozen { world: World, since: Timestamp });
implements!(Frozen: Auto + Clone + Debug);

fields!(HandOverChoice { 0: HandOver });
signature!(krescue::app::state::HandOverChoice => fn(HandOver) -> HandOverChoice);
implements!(HandOverChoice: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);
signature!(HandOverChoice::unless_clean => fn(HandOverChoice) -> HandOver);

variants!(HostKey { Topic { 0: String }, Log { 0: LogKey } });
implements!(HostKey: Auto + Clone + Debug + Eq + PartialEq);

variants!(HostRow { Topic { 0: usize }, Log { 0: usize } });
implements!(HostRow: Auto + Clone + Debug + Eq + PartialEq);

fields!(Judged { logs: Vec<LogRetention>, topics: Vec<TopicRetention>, totals: RetentionTotals, followed: u64 });
implements!(Judged: Auto + Clone + Debug + Default);

fields!(KeptChange { plan: LivePlan, since: Timestamp });
alias!(krescue::app::state::TemporaryChange = KeptChange);
implements!(KeptChange: Auto + Clone + Debug + Eq + PartialEq);
signature!(KeptChange::topic => for<'this> fn(&'this KeptChange) -> Option<&'this String>);

fields!(KeptLeftover { dir_name: String, allocated: u64, why: String });
alias!(krescue::app::free_words::offer::KeptLeftover = KeptLeftover);
alias!(krescue::present::cleanup::offer::KeptLeftover = KeptLeftover);
implements!(KeptLeftover: Auto + Clone + Debug + Eq + PartialEq);

fields!(KilledJob { job: String, act: Option<PlanAct>, plan: String, undoes: Option<String>, at: Timestamp });
implements!(KilledJob: Auto + Clone + Debug + Eq + PartialEq);

fields!(LiveDialog { hash: String, plan: Arc<LivePlan>, lines: Arc<[String]>, scroll: usize, prompt: Option<Prompt>,
    refused: Option<String>, applied: bool, outcome: Option<Result<Vec<String>, String>> });
implements!(LiveDialog: Auto + Clone + Debug);

fields!(LiveWork { what: String, since: Timestamp });
implements!(LiveWork: Auto + Clone + Debug + Eq + PartialEq);

variants!(LogColumn { Partition, Dir, State, Segments, Bytes, Offsets, Finding });
implements!(LogColumn: Auto + Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd);
constant!(LogColumn::ALL => [LogColumn; 7]);
signature!(LogColumn::beside => fn(LogColumn, isize) -> LogColumn);
signature!(LogColumn::descends => fn(LogColumn) -> bool);
signature!(LogColumn::parse => fn(&str) -> Option<LogColumn>);
signature!(LogColumn::title => fn(LogColumn) -> &'static str);

fields!(LogId { 0: u32 });
signature!(krescue::app::state::LogId => fn(u32) -> LogId);
implements!(LogId: Auto + Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd);

alias!(krescue::app::state::LogKey = (PathBuf, String));

fields!(LogRow { id: LogId, dir: usize, dir_name: String, segments: Option<u64>, bytes: Option<u64>, boot_reads:
    Option<u64>, state: Option<LogState>, segments_read: u64, bytes_read: u64, verdict: Option<Verdict>, findings:
    Vec<Finding>, plan: Option<(usize, usize)>, cuts: bool, choice: Choice, boot: Option<BootRow>, place: Place });
implements!(LogRow: Auto + Clone + Debug + PartialEq);
signature!(LogRow::is_decided_only => fn(&LogRow) -> bool);
signature!(LogRow::open_ask => for<'this> fn(&'this LogRow) -> Option<&'this LossDecision>);
signature!(LogRow::rank => fn(&LogRow) -> u8);
signature!(LogRow::severity => fn(&LogRow) -> Option<Severity>);
signature!(LogRow::word => fn(&LogRow) -> &'static str);
signature!(LogRow::worst => for<'this> fn(&'this LogRow) -> Option<&'this Finding>);

fields!(LogTable { sort: LogColumn, direction: Direction, filter: Filter, marks: BTreeSet<LogId>; .. });
implements!(LogTable: Auto + Clone + Debug + Default + PartialEq);
signature!(LogTable::cursor => fn(&LogTable) -> Option<usize>);
signature!(LogTable::move_by => fn(&mut LogTable, isize));
signature!(LogTable::order => for<'this> fn(&'this LogTable) -> &'this [LogId]);
signature!(LogTable::refresh => fn(&mut LogTable, &Logs));
signature!(LogTable::select => fn(&mut LogTable, LogId));
signature!(LogTable::selected => fn(&LogTable) -> Option<LogId>);
signature!(LogTable::toggle_mark => fn(&mut LogTable));
signature!(LogTable::touch => fn(&mut LogTable));

fields!(Logs { dirs: Vec<DirRow>; .. });
implements!(Logs: Auto + Clone + Debug + Default + PartialEq);
signature!(Logs::on_boot_broken_off => fn(&mut Logs));
signature!(Logs::on_boot_started => fn(&mut Logs));
signature!(Logs::on_apply_started => fn(&mut Logs));
signature!(Logs::on_plan => fn(&mut Logs, &RecoveryPlan));
signature!(Logs::on_scan_started => fn(&mut Logs));
signature!(Logs::dir_at => fn(&Logs, &Path) -> Option<usize>);
signature!(Logs::dir_of => for<'this> fn(&'this Logs, &LogRow) -> Option<&'this DirRow>);
signature!(Logs::id => fn(&Logs, usize, &str) -> Option<LogId>);
signature!(Logs::is_empty => fn(&Logs) -> bool);
signature!(Logs::len => fn(&Logs) -> u64);
signature!(Logs::longest_name => fn(&Logs) -> usize);
signature!(Logs::on_event => fn(&mut Logs, &JobEvent) -> bool);
signature!(Logs::on_listed => fn(&mut Logs, &[LogDirFacts]));
signature!(Logs::on_progress => fn(&mut Logs, &[DirProgress]));
signature!(Logs::row => for<'this> fn(&'this Logs, LogId) -> Option<&'this LogRow>);
signature!(Logs::row_mut => for<'this> fn(&'this mut Logs, LogId) -> Option<&'this mut LogRow>);
compiles!(fn pin<'this>(this: &'this Logs) -> impl Iterator<Item = &'this LogRow> + Clone { Logs::rows(this) });

variants!(MapCell { Nothing, Of { 0: RetentionVerdict }, NextDay });
implements!(MapCell: Auto + Clone + Copy + Debug + Eq + PartialEq);

variants!(MapScale { Bytes, Time });
implements!(MapScale: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);

variants!(MirrorColumn { Flow, State, Topics, Behind, LastSync, Checkpoint, Heartbeat, Tasks, Partition, CopiedTo,
    SourceEnd, Headroom, NewestCopied, Group, OnTarget, Commit, Position, Again, Note });
implements!(MirrorColumn: Auto + Clone + Copy + Debug + Default + Eq + Hash + Ord + PartialEq + PartialOrd);
signature!(MirrorColumn::word => fn(MirrorColumn) -> String);
constant!(MirrorColumn::FLOWS => [MirrorColumn; 8]);
constant!(MirrorColumn::GROUPS => [MirrorColumn; 6]);
constant!(MirrorColumn::PARTITIONS => [MirrorColumn; 6]);
signature!(MirrorColumn::command_name => fn(MirrorColumn) -> String);
signature!(MirrorColumn::descends => fn(MirrorColumn) -> bool);
signature!(MirrorColumn::parse => fn(&MirrorPage, &str) -> Option<MirrorColumn>);
signature!(MirrorColumn::title => fn(MirrorColumn) -> &'static str);

fields!(MirrorFlow { name: FlowName, state: FlowState, version: (KafkaVersion, VersionSource), status: FlowStatus,
    positions: Vec<FailoverPosition> });
alias!(krescue::present::mirror::MirrorFlow = MirrorFlow);
implements!(MirrorFlow: Auto + Clone + Debug);
signature!(MirrorFlow::partition_words => fn(&MirrorFlow, &str, i32, Timestamp) -> String);
signature!(MirrorFlow::position_words => fn(&MirrorFlow, &str, &str, i32) -> String);
signature!(MirrorFlow::state_words => fn(&MirrorFlow) -> &'static str);
signature!(MirrorFlow::partition_text => fn(&MirrorFlow, &str, i32, Timestamp) -> String);
signature!(MirrorFlow::position_text => fn(&MirrorFlow, &str, &str, i32) -> String);
signature!(MirrorFlow::state_text => fn(&MirrorFlow) -> &'static str);

variants!(MirrorPage { Flows, Partitions { 0: FlowName }, Groups { 0: FlowName, 1: Option<String> } });
implements!(MirrorPage: Auto + Clone + Debug + Default + Eq + PartialEq);
signature!(MirrorPage::columns => fn(&MirrorPage) -> &'static [MirrorColumn]);

alias!(krescue::app::state::MirrorRead = Result<Arc<MirrorWorld>, String>);
alias!(krescue::present::mirror::MirrorRead = Result<Arc<MirrorWorld>, String>);

variants!(MirrorRow { Flow { 0: FlowName }, Lint { 0: &'static str, 1: Option<FlowName>, 2: Option<String> }, Partition
    { 0: String, 1: i32 }, Group { 0: String, 1: String, 2: i32 } });
implements!(MirrorRow: Auto + Clone + Debug + Eq + PartialEq);

fields!(MirrorSort { column: MirrorColumn, direction: Direction });
implements!(MirrorSort: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(MirrorView { page: MirrorPage, filter: Filter, reading: bool; .. });
implements!(MirrorView: Auto + Clone + Debug + Default + PartialEq);
signature!(MirrorView::active_flow => fn(&MirrorView, &MirrorWorld) -> Result<FlowName, String>);
signature!(MirrorView::back => fn(&mut MirrorView) -> bool);
signature!(MirrorView::cursor => fn(&MirrorView) -> Option<usize>);
signature!(MirrorView::enter => fn(&mut MirrorView));
signature!(MirrorView::failover => fn(&mut MirrorView, &MirrorWorld) -> Result<(), String>);
signature!(MirrorView::move_by => fn(&mut MirrorView, &MirrorWorld, isize));
signature!(MirrorView::order => for<'this> fn(&'this MirrorView) -> &'this [usize]);
signature!(MirrorView::refresh => fn(&mut MirrorView, Option<&MirrorRead>));
signature!(MirrorView::selected => for<'this> fn(&'this MirrorView) -> Option<&'this MirrorRow>);
signature!(MirrorView::sort => fn(&MirrorView) -> MirrorSort);
signature!(MirrorView::sort_beside => fn(&mut MirrorView, isize));
signature!(MirrorView::sort_by => fn(&mut MirrorView, MirrorSort));
signature!(MirrorView::touch => fn(&mut MirrorView));
signature!(MirrorView::turn => fn(&mut MirrorView));

fields!(MirrorWorld { flows: Vec<MirrorFlow>, lints: Vec<Lint>, silent: usize, sources: Vec<String>, words: Vec<String>,
    living: Vec<String>, read_at: Option<Timestamp>, clock: Option<Timestamp> });
alias!(krescue::present::mirror::MirrorState = MirrorWorld);
implements!(MirrorWorld: Auto + Clone + Debug + Default);
signature!(MirrorWorld::flow => for<'this> fn(&'this MirrorWorld, &FlowName) -> Option<&'this MirrorFlow>);
signature!(MirrorWorld::lint_counts => fn(&MirrorWorld) -> (usize, usize));
signature!(MirrorWorld::new => fn(&Facts, &[Flow], Option<KafkaVersion>) -> MirrorWorld);

constant!(krescue::app::state::NOTICE_MS => i64);

fields!(Notice { level: Level, text: String, at: Timestamp });
implements!(Notice: Auto + Clone + Debug + Eq + PartialEq);

fields!(Once { finished: Vec<(usize, String)>, troubles: Vec<BootProblem> });
alias!(krescue::app::state::OneTimeEvents = Once);
implements!(Once: Auto + Clone + Debug + Default + Eq + PartialEq);

variants!(Overlay { Chooser { cursor: usize }, Help { input: Input, scroll: usize }, Command { 0: CommandLine }, Filter
    { input: Input, before: Filter }, Acts { items: Vec<ActItem>, cursor: usize, refused: Option<String> }, Kept {
    items: Vec<BackupFacts>, cursor: usize, refused: Option<String> }, Plan { 0: PlanDialog }, FreeSpace { 0: FreeDialog
    }, Live { 0: LiveDialog }, WhatIf, Form { 0: Box<Form> }, Quit, Lines { title: String, lines: Vec<String>, scroll:
    usize } });
implements!(Overlay: Auto + Clone + Debug);

constant!(krescue::app::state::PROMPT_DEAF_MS => i64);
constant!(krescue::app::state::PROMPT_GUARD_MS => i64);

variants!(Pending { Nothing, ShowPlan, ShowKept, Quit });
implements!(Pending: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);

variants!(Place { Listed, Gone });
implements!(Place: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(PlanDialog { hash: String, lines: Arc<[PlanLine]>, scroll: usize, prompt: Option<Prompt>, refused:
    Option<String> });
implements!(PlanDialog: Auto + Clone + Debug);

fields!(Prompt { phrase: Phrase, input: Input, opened: Timestamp, wrong: bool });
implements!(Prompt: Auto + Clone + Debug);
signature!(Prompt::is_deaf => fn(&Prompt, Timestamp) -> bool);
signature!(Prompt::new => fn(Phrase, Timestamp) -> Prompt);

variants!(ReplicaColumn { Partition, Leader, Isr, Replica, LagRecords, LagBytes, Rate, InSyncIn, Note });
implements!(ReplicaColumn: Auto + Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd);
constant!(ReplicaColumn::ALL => [ReplicaColumn; 9]);
signature!(ReplicaColumn::descends => fn(ReplicaColumn) -> bool);
signature!(ReplicaColumn::parse => fn(&str) -> Option<ReplicaColumn>);
signature!(ReplicaColumn::title => fn(ReplicaColumn) -> &'static str);

fields!(ReplicaForecast { forecast: TruncationForecast, is_recovered: bool });
alias!(krescue::app::replica_words::facts::ReplicaForecast = ReplicaForecast);
alias!(krescue::present::replicas::facts::ReplicaForecast = ReplicaForecast);
implements!(ReplicaForecast: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

alias!(krescue::app::state::ReplicaKey = (TopicPartition, i32));

variants!(ReplicaScope { Cluster, Following, Leading });
implements!(ReplicaScope: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);
signature!(ReplicaScope::next => fn(ReplicaScope) -> ReplicaScope);

fields!(ReplicaTable { scope: ReplicaScope, sort: ReplicaColumn, direction: Direction, filter: Filter; .. });
implements!(ReplicaTable: Auto + Clone + Debug + Default + PartialEq);
signature!(ReplicaTable::cursor => fn(&ReplicaTable, &ClusterFacts) -> Option<(usize, usize)>);
signature!(ReplicaTable::move_by => fn(&mut ReplicaTable, &ClusterView, isize));
signature!(ReplicaTable::order => for<'this> fn(&'this ReplicaTable) -> &'this [usize]);
signature!(ReplicaTable::refresh => fn(&mut ReplicaTable, &ClusterView));
signature!(ReplicaTable::sort_beside => fn(&mut ReplicaTable, isize));
signature!(ReplicaTable::touch => fn(&mut ReplicaTable));

fields!(RetentionFacts { host: HostRetention, settings_source: String, settings: Arc<SettingsTable>, sources:
    FactSources, notes: Vec<String>, at: Timestamp });
implements!(RetentionFacts: Auto + Clone + Debug + PartialEq);

variants!(SegmentKey { Segment { 0: Offset }, Leftover { 0: Option<Offset>, 1: LeftoverKind } });
implements!(SegmentKey: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(SegmentsView { open: Option<LogKey>, unfolded: Option<String>, host_selected: Option<HostKey>, selected:
    Option<SegmentKey>, scale: MapScale, what_if: WhatIfEdit, is_reading: bool, error: Option<String>; .. });
implements!(SegmentsView: Auto + Clone + Debug + Default);
signature!(SegmentsView::host_cursor => fn(&SegmentsView, &RetentionFacts) -> Option<usize>);
signature!(SegmentsView::judged => for<'this> fn(&'this SegmentsView) -> &'this Judged);
signature!(SegmentsView::key_of => fn(&SegmentsView, &RetentionFacts, &HostRow) -> Option<HostKey>);
signature!(SegmentsView::map => fn(&SegmentsView, &RetentionFacts, usize, u16) -> Vec<MapCell>);
compiles!(fn pin<'a>(this: &SegmentsView, facts: &'a RetentionFacts) -> Option<(usize, &'a RetainedLog)> {
    SegmentsView::open_log(this, facts) });
signature!(SegmentsView::refresh => fn(&mut SegmentsView, Option<&Arc<RetentionFacts>>));
signature!(SegmentsView::rows => for<'this> fn(&'this SegmentsView) -> &'this [HostRow]);
signature!(SegmentsView::scope => fn(&SegmentsView, &RetentionFacts) -> WhatIfScope);
signature!(SegmentsView::segment_cursor => fn(&SegmentsView, &RetainedLog) -> Option<usize>);
signature!(SegmentsView::topic => fn(&SegmentsView, &RetentionFacts) -> Option<String>);
signature!(SegmentsView::touch => fn(&mut SegmentsView));

fields!(Setup { host: String, zone: TimeZone, forbidden: Option<String>, armed: bool, now: Timestamp, subject: Subject
    });
implements!(Setup: Auto + Clone + Debug);

fields!(ShownPlan { plan: Arc<RecoveryPlan>, sum: PlanSummary, hash: String, request: PlanRequest, made: Timestamp,
    unstored: Option<String>, beside: Beside, applied: bool });
implements!(ShownPlan: Auto + Clone + Debug);
signature!(ShownPlan::changes_nothing => fn(&ShownPlan) -> bool);
signature!(ShownPlan::fate => fn(&ShownPlan) -> &'static str);

implements!(StoredReplicas: Auto + Clone + Debug + PartialEq);
signature!(StoredReplicas::new => fn(&MetadataImage, Option<i32>) -> StoredReplicas);

variants!(Subject { Host, Recording });
implements!(Subject: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(UsageItem { key: UsageKey, usage: Usage, logs: u64, segments: u64, written_at: Option<Timestamp>, note:
    Option<String> });
implements!(UsageItem: Auto + Clone + Debug + Eq + PartialEq);
signature!(UsageItem::name => fn(&UsageItem) -> String);

variants!(UsageKey { Kind { 0: UsageKind }, Topic { 0: String }, Log { 0: String }, Entry { 0: String }, Segment { 0:
    i64 }, File { 0: String } });
implements!(UsageKey: Auto + Clone + Debug + Eq + Ord + PartialEq + PartialOrd);

fields!(View { pane: PaneId, table: LogTable, replicas: ReplicaTable, detail: Option<Detail>, segments: SegmentsView,
    volumes: VolumesView, cluster_volumes: Option<ClusterVolumesView>, overlays: Vec<Overlay>, mirror: MirrorView,
    notice: Option<Notice>, hand_over: HandOverChoice, pending: Pending, focus: Focus, hint: Option<String>,
    event_clock: EventClock, dialogs: DialogsView });
implements!(View: Auto + Clone + Debug + Default);
compiles!(fn pin(this: &mut View, level: Level, text: impl Into<String>, at: Timestamp) { View::tell(this, level, text,
    at) });
signature!(View::top => for<'this> fn(&'this View) -> Option<&'this Overlay>);
signature!(View::top_mut => for<'this> fn(&'this mut View) -> Option<&'this mut Overlay>);

variants!(VolumeColumn { Name, State, Size, Free, Used, Kafka, Foreign, Imbalance, FullIn, Bytes, Length, Files, Written
    });
implements!(VolumeColumn: Auto + Clone + Copy + Debug + Eq + PartialEq);
constant!(VolumeColumn::OF_DIRS => [VolumeColumn; 9]);
constant!(VolumeColumn::OF_ITEMS => [VolumeColumn; 5]);
signature!(VolumeColumn::descends => fn(VolumeColumn) -> bool);
signature!(VolumeColumn::title => fn(VolumeColumn) -> &'static str);

fields!(VolumeSort { column: VolumeColumn, direction: Direction });
implements!(VolumeSort: Auto + Clone + Copy + Debug + Eq + PartialEq);

variants!(VolumeUpdate { Stored { 0: Vec<UsedSample> }, Space { at: Timestamp, dirs: BTreeMap<PathBuf, SpaceFacts> },
    Reclaimable { 0: BTreeMap<PathBuf, u64> }, Candidates { 0: Arc<FreeCandidates> }, Alternatives { 0: Box<FreeOffer>
    }, BackupSpace { 0: u64 }; _ });
implements!(VolumeUpdate: Auto + Clone + Debug);

fields!(VolumesFacts { report: VolumeReport, dirs_done: u64, dirs_total: u64, at: Timestamp });
alias!(krescue::present::volumes::VolumesFacts = VolumesFacts);
implements!(VolumesFacts: Auto + Clone + Debug + DeserializeOwned + PartialEq + Serialize);

fields!(VolumesView { open: Option<PathBuf>, path: Vec<UsageKey>, of_dirs: VolumeSort, of_items: VolumeSort, filter:
    Filter, is_reading: bool, error: Option<String>, files: Option<FilesOfLog>; .. });
implements!(VolumesView: Auto + Clone + Debug + Default);
signature!(VolumesView::covers => fn(&VolumesView, &VolumeReport, &FreeLine) -> bool);
signature!(VolumesView::is_marked => fn(&VolumesView, &UsageItem) -> bool);
signature!(VolumesView::marked => fn(&VolumesView) -> (u64, u64));
signature!(VolumesView::toggle_mark => fn(&mut VolumesView, &VolumeReport));
signature!(VolumesView::back => fn(&mut VolumesView, Option<&VolumeReport>) -> bool);
signature!(VolumesView::columns => fn(&VolumesView) -> &'static [VolumeColumn]);
compiles!(fn pin<'a>(this: &VolumesView, report: &'a VolumeReport) -> Option<&'a VolumeRow> { VolumesView::dir(this,
    report) });
signature!(VolumesView::dir_cursor => fn(&VolumesView, &VolumeReport) -> Option<usize>);
signature!(VolumesView::dirs => for<'this> fn(&'this VolumesView) -> &'this [usize]);
signature!(VolumesView::enter => fn(&mut VolumesView, &VolumeReport) -> Option<(PathBuf, String)>);
signature!(VolumesView::item_cursor => fn(&VolumesView) -> Option<usize>);
signature!(VolumesView::items => for<'this> fn(&'this VolumesView) -> &'this [UsageItem]);
signature!(VolumesView::move_by => fn(&mut VolumesView, &VolumeReport, isize));
signature!(VolumesView::refresh => fn(&mut VolumesView, Option<&VolumesFacts>));
signature!(VolumesView::sort => fn(&VolumesView) -> VolumeSort);
signature!(VolumesView::sort_beside => fn(&mut VolumesView, isize));
signature!(VolumesView::sort_mut => for<'this> fn(&'this mut VolumesView) -> &'this mut VolumeSort);
signature!(VolumesView::touch => fn(&mut VolumesView));

fields!(WhatIfEdit { ms: Input, bytes: Input, field: WhatIfField, reach: WhatIfExtent });
implements!(WhatIfEdit: Auto + Clone + Debug + Default);
signature!(WhatIfEdit::input_mut => for<'this> fn(&'this mut WhatIfEdit) -> &'this mut Input);
signature!(WhatIfEdit::wish => fn(&WhatIfEdit) -> (WhatIf, Option<String>));

variants!(WhatIfExtent { Partition, Topic, Host });
alias!(krescue::app::state::WhatIfReach = WhatIfExtent);
implements!(WhatIfExtent: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);
signature!(WhatIfExtent::beside => fn(WhatIfExtent, isize) -> WhatIfExtent);
signature!(WhatIfExtent::word => fn(WhatIfExtent) -> &'static str);

variants!(WhatIfField { Ms, Bytes });
implements!(WhatIfField: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);

fields!(Work { kind: WorkKind, started: Timestamp, progress: Progress, at: Timestamp, stopping: bool, outcome:
    Option<JobOutcome>; .. });
implements!(Work: Auto + Clone + Debug + PartialEq);
signature!(Work::dir_left => fn(&Work, usize) -> Option<u64>);
signature!(Work::dir_rate => fn(&Work, usize) -> Option<u64>);
signature!(Work::is_apply => fn(&Work) -> bool);
signature!(Work::left => fn(&Work) -> Option<u64>);
signature!(Work::mean_rate => fn(&Work) -> Option<u64>);
signature!(Work::new => fn(WorkKind, Timestamp) -> Work);
signature!(Work::on_progress => fn(&mut Work, Progress, Timestamp));
signature!(Work::rate => fn(&Work) -> Option<u64>);
signature!(Work::runs => fn(&Work) -> bool);

variants!(WorkKind { Scan, Verify, Preflight, Apply { job: String, plan: String } });
implements!(WorkKind: Auto + Clone + Debug + Eq + PartialEq);

fields!(World { choices: Vec<BrokerChoice>, broker: Option<BrokerFacts>, logs: Logs, listed: Option<Timestamp>,
    list_error: Option<String>, plan: Option<ShownPlan>, work: Option<Work>, ended: Option<Ended>, killed:
    Option<KilledJob>, retention: Option<Arc<RetentionFacts>>, volumes: Option<Arc<VolumesFacts>>, boot:
    Option<krescue::app::state::Boot>, past_boots: Option<History>, cluster: ClusterView, live_work: Option<LiveWork>,
    in_force: Vec<KeptChange>, freeing: Vec<Freeing>, mirror: Option<MirrorRead>, measured_rate: Option<u64>, health: _
    });
implements!(World: Auto + Clone + Debug + Default);
signature!(World::booting => for<'this> fn(&'this World) -> Option<&'this krescue::app::state::Boot>);
signature!(World::failed_boots => for<'this> fn(&'this World) -> Option<&'this History>);
signature!(World::planned => for<'this> fn(&'this World, &LogRow) -> Option<&'this PartitionPlan>);
signature!(World::presence => for<'this> fn(&'this World) -> Option<&'this Presence>);
signature!(World::running => for<'this> fn(&'this World) -> Option<&'this Work>);

implements!(AdminCheck: Auto + Clone + Debug);

implements!(BrokerResults: Auto + Clone + Debug);

implements!(CleanupSelection: Auto + Clone + Debug + Eq + PartialEq);

implements!(ClusterChange: Auto + Clone + Debug + Eq + PartialEq);

implements!(ClusterReview: Auto + Clone + Debug);

implements!(DialogsView: Auto + Clone + Debug + Default);

implements!(Form: Auto + Clone + Debug);

variants!(FormAnswer { Progress { done: u64, total: u64 }, Repairs { 0: Vec<(OnLoss, RecoveryPlan)> }, Choices { 0: _ },
    Recovery { plan: Arc<RecoveryPlan>, hash: String, unstored: Option<String> }, Truncation { 0: Box<RecoveryPlan> },
    Preview { 0: Box<RecoveryPlan>, 1: Arc<_> }, Failed { 0: String }; _ });
implements!(FormAnswer: Auto + Clone + Debug);

variants!(FormReply { Answer { 0: FormRequest, 1: FormAnswer }, AppliedTitles { 0: HashMap<String, String> }, PlanFacts
    { 0: Arc<_> }, Planning { done: u64, total: u64 }, Refused { 0: _ }, Admin { 0: AdminCheck }, Checklist { 0:
    ChecklistRequest, 1: Vec<String> }, Cluster { 0: Arc<ClusterReview> }, Freed { 0: BrokerResults }, Query { 0:
    QueryAnswer }; _ });
implements!(FormReply: Auto + Clone + Debug);

variants!(FormRequest { Cancel, Repairs { partitions: Vec<PartitionDir>, hand_over: HandOver }, Recovery { decisions:
    Vec<(PartitionDir, OnLoss)>, hand_over: HandOver }, Truncation { partition: PartitionDir, target: TruncationTarget
    }, Step { 0: Vec<String> }, AcceptLoss, Evacuate { 0: PathBuf }, Cleanup { 0: CleanupSelection }, Balance { broker:
    i32, throttle: Option<u64> }, Checklist { 0: ChecklistRequest }, Cluster { 0: ClusterChange }, ApplyCluster { 0:
    String }, UseVersion { 0: KafkaVersion }, Rescue { 0: Rescue }, Query { 0: Query }; _ });
implements!(FormRequest: Auto + Clone + Debug + PartialEq);

fields!(PartitionDir { log_dir: PathBuf, name: String });
implements!(PartitionDir: Auto + Clone + Debug + Eq + PartialEq);

implements!(Query: Auto + Clone + Debug + Eq + PartialEq);

implements!(QueryAnswer: Auto + Clone + Debug);

implements!(Rescue: Auto + Clone + Debug + Eq + PartialEq);

compiles!(fn pin(leftovers: &[Leftover], logs: &[FreeableLog], input_2: (&CleanupPlan, &GroupCommits), elsewhere: impl
    Fn(&TopicPartition) -> Option<String>) -> Vec<FreeLine> { krescue::app::state::free_lines(leftovers, logs, input_2,
    elsewhere) });
compiles!(fn pin(leftovers: &[Leftover], logs: &[FreeableLog], input_2: (&CleanupPlan, &GroupCommits), elsewhere: impl
    Fn(&TopicPartition) -> Option<String>) -> Vec<FreeLine> { krescue::app::free_words::offer::free_lines(leftovers,
    logs, input_2, elsewhere) });
compiles!(fn pin(leftovers: &[Leftover], logs: &[FreeableLog], input_2: (&CleanupPlan, &GroupCommits), elsewhere: impl
    Fn(&TopicPartition) -> Option<String>) -> Vec<FreeLine> { krescue::present::cleanup::offer::free_lines(leftovers,
    logs, input_2, elsewhere) });

signature!(krescue::app::state::is_log => fn(&str) -> bool);

signature!(krescue::app::state::is_same_dir => fn(&DirRow, &str) -> bool);

signature!(krescue::app::state::log_key => fn(&RetainedLog) -> LogKey);

compiles!(fn pin<'a>(report: &'a VolumeReport, dir: &Path) -> Option<&'a VolumeRow> {
    krescue::app::state::row_of(report, dir) });

signature!(krescue::app::state::seconds => fn(u64, u64) -> Option<u64>);

compiles!(fn pin(log: &RetainedLog) -> impl Iterator<Item = SegmentKey> + '_ { krescue::app::state::segment_keys(log)
    });

signature!(krescue::app::state::shortens => fn(&PartitionPlan) -> bool);

constant!(krescue::app::text::UNKNOWN => &'static str);
constant!(krescue::present::text::UNKNOWN => &'static str);

signature!(krescue::app::text::age => fn(Timestamp, Timestamp) -> String);
signature!(krescue::present::text::age => fn(Timestamp, Timestamp) -> String);

signature!(krescue::app::text::bytes => fn(u64) -> String);
signature!(krescue::present::text::bytes => fn(u64) -> String);

signature!(krescue::app::text::bytes_of => fn(u64, u64) -> String);
signature!(krescue::present::text::bytes_of => fn(u64, u64) -> String);

signature!(krescue::app::text::clock => fn(Timestamp, &TimeZone) -> String);
signature!(krescue::present::text::clock => fn(Timestamp, &TimeZone) -> String);

signature!(krescue::app::text::count => fn(u64) -> String);
signature!(krescue::present::text::count => fn(u64) -> String);

signature!(krescue::app::text::date_time => fn(Timestamp, &TimeZone) -> String);
signature!(krescue::present::text::date_time => fn(Timestamp, &TimeZone) -> String);

signature!(krescue::app::text::duration => fn(u64) -> String);
signature!(krescue::present::text::duration => fn(u64) -> String);

signature!(krescue::app::text::offset => fn(Offset) -> String);
signature!(krescue::present::text::offset => fn(Offset) -> String);

signature!(krescue::app::text::percent => fn(u64, u64) -> Option<u64>);
signature!(krescue::present::text::percent => fn(u64, u64) -> Option<u64>);

signature!(krescue::app::text::plural => fn(u64, &str, &str) -> String);
signature!(krescue::present::text::plural => fn(u64, &str, &str) -> String);

signature!(krescue::app::text::rate => fn(u64) -> String);
signature!(krescue::present::text::rate => fn(u64) -> String);

signature!(krescue::app::text::until => fn(Timestamp, Timestamp) -> String);
signature!(krescue::present::text::until => fn(Timestamp, Timestamp) -> String);

signature!(krescue::app::update => fn(&mut State, Event) -> Vec<Effect>);

signature!(krescue::app::volume_pane::failed => fn(&World) -> Option<(Urgency, String)>);
signature!(krescue::app::volume_words::failed => fn(&World) -> Option<(Urgency, String)>);

signature!(krescue::app::volume_pane::fills => fn(&VolumeRow) -> String);
signature!(krescue::app::volume_words::fills => fn(&VolumeRow) -> String);

signature!(krescue::app::volume_pane::full => fn(&World) -> Option<(Urgency, String)>);
signature!(krescue::app::volume_words::full => fn(&World) -> Option<(Urgency, String)>);

signature!(krescue::app::volume_pane::full_in => fn(&VolumeRow) -> String);
signature!(krescue::app::volume_words::full_in => fn(&VolumeRow) -> String);

signature!(krescue::app::volume_pane::fullest => fn(&World) -> Option<String>);
signature!(krescue::app::volume_words::fullest => fn(&World) -> Option<String>);

signature!(krescue::app::volume_pane::item_note => fn(&UsageItem) -> String);
signature!(krescue::app::volume_words::item_note => fn(&UsageItem) -> String);

signature!(krescue::app::volume_pane::label => fn(&World, &Path) -> String);
signature!(krescue::app::volume_words::label => fn(&World, &Path) -> String);

signature!(krescue::app::volume_pane::rates => fn(&VolumeRow) -> String);
signature!(krescue::app::volume_words::rates => fn(&VolumeRow) -> String);

signature!(krescue::app::volume_pane::state_line => fn(&VolumeRow, Timestamp) -> Option<String>);
signature!(krescue::app::volume_words::state_line => fn(&VolumeRow, Timestamp) -> Option<String>);

signature!(krescue::app::volume_pane::summary => fn(&World, usize) -> Vec<(Urgency, String)>);
signature!(krescue::app::volume_words::summary => fn(&World, usize) -> Vec<(Urgency, String)>);

signature!(krescue::app::volume_pane::trouble => fn(&World) -> Option<(Urgency, String)>);
signature!(krescue::app::volume_words::trouble => fn(&World) -> Option<(Urgency, String)>);

signature!(krescue::app::volume_words::known => fn(Option<u64>) -> String);
signature!(krescue::present::volumes::known => fn(Option<u64>) -> String);

signature!(krescue::app::words::ask_reason => fn(AskReason) -> &'static str);
signature!(krescue::present::recovery::ask_reason => fn(AskReason) -> &'static str);

signature!(krescue::app::words::code => fn(FindingCode) -> String);
signature!(krescue::present::recovery::code => fn(FindingCode) -> String);

signature!(krescue::app::words::finding => fn(&Finding) -> String);
signature!(krescue::present::recovery::finding => fn(&Finding) -> String);

signature!(krescue::app::words::hand_over => fn(HandOver) -> &'static str);
signature!(krescue::present::recovery::hand_over => fn(HandOver) -> &'static str);

signature!(krescue::app::words::kept => fn(&Step) -> &'static str);
signature!(krescue::present::recovery::kept => fn(&Step) -> &'static str);

signature!(krescue::app::words::loss => fn(&LossDecision) -> String);
signature!(krescue::present::recovery::loss => fn(&LossDecision) -> String);

signature!(krescue::app::words::mend => fn(&Mend) -> String);
signature!(krescue::present::recovery::mend => fn(&Mend) -> String);

signature!(krescue::app::words::owner => fn(&str, &FileOwner) -> String);
signature!(krescue::present::recovery::owner => fn(&str, &FileOwner) -> String);

signature!(krescue::app::words::severity => fn(Severity) -> &'static str);
signature!(krescue::present::recovery::severity => fn(Severity) -> &'static str);

signature!(krescue::app::words::step => fn(&Step) -> String);
signature!(krescue::present::recovery::step => fn(&Step) -> String);

signature!(krescue::app::words::stop => fn(Option<StopState>) -> &'static str);
signature!(krescue::present::recovery::stop => fn(Option<StopState>) -> &'static str);
