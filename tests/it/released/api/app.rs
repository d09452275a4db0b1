//! The public items of `krescue::app` at commit `fc862af5`. Generated: do not edit.

use jiff::tz::{TimeZone};
use krescue::app::{Action, Effect, Event, Level, PaneId, PlanRequest, Scope, State};
use krescue::app::action::{FormKind};
use krescue::app::cluster_volumes::{ClusterVolumesView};
use krescue::app::command::{CommandHelp};
use krescue::app::event::{BytesView, CheckEvent, Field, RuleResults};
use krescue::app::operation::{MenuItem, Operation};
use krescue::app::plan_text::{PlanLine, Tone};
use krescue::app::session::{Mode, Session};
use krescue::app::situation::{Situation};
use krescue::app::state::{Boot, BootRow, BrokerActivity, Choice, ClusterView, CommandLine, Detail, DetailItem, DirRow,
    Direction, EventClock, FilesOfLog, Filter, FinishedJob, Focus, FreeDialog, FreeStage, Frozen, HandOverChoice,
    HostKey, HostRow, Judged, KilledJob, LiveDialog, LiveWork, LogColumn, LogId, LogKey, LogRow, LogTable, Logs,
    MapCell, MapScale, MirrorColumn, MirrorPage, MirrorRow, MirrorSort, MirrorView, Notice, OneTimeEvents, Overlay,
    Pending, Place, PlanDialog, Prompt, ReplicaColumn, ReplicaScope, ReplicaTable, RetentionFacts, SegmentKey,
    SegmentsView, Setup, ShownPlan, StartupProblem, StoredReplicas, Subject, TemporaryChange, UsageItem, UsageKey, View,
    VolumeColumn, VolumeSort, VolumeUpdate, VolumesView, WhatIfEdit, WhatIfExtent, WhatIfField, Work, WorkKind, World};
use krescue::app::state::forms::{AdminCheck, BrokerResults, CleanupSelection, ClusterChange, ClusterReview, DialogsView,
    Form, FormAnswer, FormReply, FormRequest, PartitionDir, Query, QueryAnswer, Rescue};
use krescue::cluster::{MetadataImage, SettingsTable};
use krescue::engine::{DirProgress, JobEvent, JobOutcome, LogState, Progress};
use krescue::log::{Finding, Severity, Usage, UsageKind};
use krescue::mirror::{FlowName};
use krescue::observe::{BootReport, DirReport, History, WorkReport};
use krescue::observe::cluster::{BrokerVolume, HiddenTopics};
use krescue::observe::server_log::{BootProblem};
use krescue::plan::{AdminRequest, Class, HandOver, LivePlan, LossDecision, OnLoss, PartitionPlan, PlanKind,
    RecoveryPlan, StopState, TruncationTarget, Verdict};
use krescue::plan::preflight::{Problem};
use krescue::plan::retention::{FactSources, HostRetention, LogRetention, RetainedLog, RetentionTotals, RetentionVerdict,
    StaleSegmentKind, TopicRetention, WhatIf, WhatIfScope};
use krescue::plan::volumes::{FileUsage, SpaceFacts, UsedSample, VolumeReport, VolumeRow};
use krescue::present::admin::freeing::{Freeing};
use krescue::present::cleanup::offer::{CleanupCandidates, FreeLine, FreeOffer};
use krescue::present::cleanup::request::{CleanupAsk, CleanupRequest, Copies, Shorten};
use krescue::present::confirm::{Phrase, PlanSummary};
use krescue::present::facts::{BackupFacts, BrokerChoice, BrokerFacts, LogDirFacts, Presence};
use krescue::present::mirror::{MirrorRead, MirrorState};
use krescue::present::mirror::failover::{ChecklistRequest, FailoverRequest};
use krescue::present::recording::{Fact, Verified};
use krescue::present::replicas::facts::{ClusterFacts};
use krescue::present::startup::crash_loop::{Forecast};
use krescue::present::startup::status::{TroubleText};
use krescue::present::urgency::{Urgency};
use krescue::present::volumes::{VolumesFacts};
use krescue::terms::{KafkaVersion, Offset, Position, Timestamp, TopicPartition};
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
    Option<PathBuf> }, Quit, Edit { 0: InputRequest }, Complete { 0: isize }, Choose { 0: char }, Do { 0: Operation },
    SetHandOver { 0: HandOver }, OpenForm { 0: FormKind } });
alias!(krescue::app::action::Action = Action);
implements!(Action: Auto + Clone + Debug + Eq + PartialEq);

variants!(Effect { OpenBroker { 0: usize }, List, ReadRetention, ReadVolumes, SampleVolumes, ListFiles { dir: PathBuf,
    name: String }, OfferFree { dir: PathBuf, target: u64 }, Plan { 0: PlanRequest }, ListKept, Preflight, CancelPlan,
    Apply { plan: String }, StopJob { job: String }, ReadBytes { log: LogId, file: PathBuf, position: Position },
    WatchCluster { 0: bool }, AskCluster, PlanLive { 0: AdminRequest }, PlanFailover { 0: FailoverRequest }, ApplyLive {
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
    Vec<TemporaryChange> }, Mirror { 0: MirrorRead }, FormRead { 0: Box<FormReply> }, StoredReplicas { 0:
    Arc<StoredReplicas> }, VolumeUpdate { 0: Box<VolumeUpdate> }, Check { 0: CheckEvent }, Notice { level: Level, text:
    String } });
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

variants!(FormKind { Recover, Truncate, Retention, FreeSpace, Undo, AcceptLoss, Evacuate, Elect, ElectAll; _ });
implements!(FormKind: Auto + Clone + Copy + Debug + Eq + PartialEq);

implements!(ClusterVolumesView: Auto + Clone + Debug + Default);

signature!(krescue::app::cluster_volumes::is_in_front => fn(&State) -> bool);

signature!(krescue::app::cluster_volumes::rows => fn(&State) -> (Vec<&BrokerVolume>, usize));

constant!(krescue::app::command::COMMANDS => [CommandHelp; 50]);

fields!(CommandHelp { name: &'static str, arguments: &'static str, does: &'static str });
implements!(CommandHelp: Auto + Clone + Copy + Debug + Eq + PartialEq);

signature!(krescue::app::command::complete => fn(&str, &State) -> Vec<String>);

signature!(krescue::app::command::find_log => fn(&str, &State) -> Option<LogId>);

signature!(krescue::app::command::parse => fn(&str, &State) -> Result<Action, String>);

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

signature!(krescue::app::lines::lines => fn(&State) -> Vec<String>);

fields!(MenuItem { letter: char, act: Operation, text: String, class: &'static str, refused: Option<String> });
alias!(krescue::app::act::ActItem = MenuItem);
alias!(krescue::app::act::MenuItem = MenuItem);
implements!(MenuItem: Auto + Clone + Debug + Eq + PartialEq);

variants!(Operation { Scan, Verify { 0: krescue::app::operation::Target }, Preflight, Mend, RepairMetadata, Recover { 0:
    krescue::app::operation::Target }, Decide { 0: LogId, 1: OnLoss }, Leave { 0: LogId }, AskTruncate { 0: LogId },
    Truncate { 0: LogId, 1: TruncationTarget }, AskFree, CleanUp { 0: CleanupAsk }, Balance, ListKept, Undo { 0: String
    }, Live { 0: AdminRequest }, Failover { 0: FailoverRequest }, AskLive { 0: String }, ShowPlan, Stop, Arm, Disarm,
    ReadOnly });
alias!(krescue::app::act::Act = Operation);
alias!(krescue::app::act::Operation = Operation);
implements!(Operation: Auto + Clone + Debug + Eq + PartialEq);

variants!(krescue::app::operation::Target { All, Dir { 0: usize }, Marked, Log { 0: LogId } });
alias!(krescue::app::act::Target = krescue::app::operation::Target);
implements!(krescue::app::operation::Target: Auto + Clone + Debug + Eq + PartialEq);

signature!(krescue::app::operation::cleanup_refusal => fn(&State) -> Option<String>);
signature!(krescue::app::act::cleanup_refusal => fn(&State) -> Option<String>);

signature!(krescue::app::operation::menu => fn(&State) -> Vec<MenuItem>);
signature!(krescue::app::act::menu => fn(&State) -> Vec<MenuItem>);

signature!(krescue::app::operation::refusal => fn(&State, &Operation) -> Option<String>);
signature!(krescue::app::act::refusal => fn(&State, &Operation) -> Option<String>);

signature!(krescue::app::operation::scope => fn(&State, &krescue::app::operation::Target) -> Scope);
signature!(krescue::app::act::scope => fn(&State, &krescue::app::operation::Target) -> Scope);

signature!(krescue::app::operation::selected_volume => fn(&State) -> Option<PathBuf>);
signature!(krescue::app::act::selected_volume => fn(&State) -> Option<PathBuf>);

signature!(krescue::app::operation::tried => fn(&State, Copies) -> Option<Shorten>);
signature!(krescue::app::act::tried => fn(&State, Copies) -> Option<Shorten>);

fields!(PlanLine { label: &'static str, text: String, tone: Tone });
implements!(PlanLine: Auto + Clone + Debug + Eq + PartialEq);

variants!(Tone { Plain, Good, Warn, Danger });
implements!(Tone: Auto + Clone + Copy + Debug + Eq + PartialEq);

signature!(krescue::app::plan_text::plan_lines => fn(&State, &ShownPlan) -> Vec<PlanLine>);

signature!(krescue::app::recording::known => fn(&World) -> Vec<Fact>);

signature!(krescue::app::recovery_pane::row_finding => fn(&LogRow) -> String);
signature!(krescue::app::words::row_finding => fn(&LogRow) -> String);

signature!(krescue::app::recovery_pane::row_offsets => fn(&LogRow, Option<&PartitionPlan>) -> String);
signature!(krescue::app::words::row_offsets => fn(&LogRow, Option<&PartitionPlan>) -> String);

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

fields!(Boot { report: BootReport, seen: Timestamp, troubles: Vec<StartupProblem>, history: History, once: OneTimeEvents
    });
implements!(Boot: Auto + Clone + Debug + PartialEq);
signature!(Boot::dir => for<'this> fn(&'this Boot, &DirRow) -> Option<&'this DirReport>);
signature!(Boot::foresight => fn(&Boot, Option<u64>) -> Forecast);
signature!(Boot::goes_on => fn(&Boot) -> bool);
signature!(Boot::has_logs_to_load => fn(&Boot) -> bool);
signature!(Boot::is_up => fn(&Boot) -> bool);
signature!(Boot::losses => fn(&Boot) -> u64);
signature!(Boot::whole => fn(&Boot) -> BootReport);
compiles!(fn pin<'this>(this: &'this Boot) -> impl Iterator<Item = (&'this DirReport, &'this WorkReport)> {
    Boot::works(this) });

fields!(BootRow { segments: Option<u64>, bytes: Option<u64>, word: Option<&'static str>, worst: Option<(Severity,
    String)> });
implements!(BootRow: Auto + Clone + Debug + Default + Eq + PartialEq);
signature!(BootRow::tell => fn(&mut BootRow, Severity, &TroubleText));
signature!(BootRow::record_event => fn(&mut BootRow, Severity, &TroubleText));

variants!(BrokerActivity { Nobody, LiveBroker });
alias!(krescue::app::state::Beside = BrokerActivity);
implements!(BrokerActivity: Auto + Clone + Copy + Debug + Eq + PartialEq);

variants!(Choice { Open, Leave });
implements!(Choice: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);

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

fields!(FinishedJob { job: String, outcome: JobOutcome, did: Option<PlanSummary>, hand_over: Option<HandOver>,
    quarantine: Option<PathBuf>, at: Timestamp });
alias!(krescue::app::state::Ended = FinishedJob);
implements!(FinishedJob: Auto + Clone + Debug + PartialEq);

implements!(Focus: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);
signature!(Focus::pane => fn(Focus) -> PaneId);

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

variants!(FreeStage { Asking, Looking, Ranked { 0: Arc<FreeOffer> } });
implements!(FreeStage: Auto + Clone + Debug + PartialEq);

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

fields!(KilledJob { job: String, act: Option<PlanKind>, plan: String, undoes: Option<String>, at: Timestamp });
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

variants!(MirrorPage { Flows, Partitions { 0: FlowName }, Groups { 0: FlowName, 1: Option<String> } });
implements!(MirrorPage: Auto + Clone + Debug + Default + Eq + PartialEq);
signature!(MirrorPage::columns => fn(&MirrorPage) -> &'static [MirrorColumn]);

variants!(MirrorRow { Flow { 0: FlowName }, Lint { 0: &'static str, 1: Option<FlowName>, 2: Option<String> }, Partition
    { 0: String, 1: i32 }, Group { 0: String, 1: String, 2: i32 } });
implements!(MirrorRow: Auto + Clone + Debug + Eq + PartialEq);

fields!(MirrorSort { column: MirrorColumn, direction: Direction });
implements!(MirrorSort: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(MirrorView { page: MirrorPage, filter: Filter, reading: bool; .. });
implements!(MirrorView: Auto + Clone + Debug + Default + PartialEq);
signature!(MirrorView::active_flow => fn(&MirrorView, &MirrorState) -> Result<FlowName, String>);
signature!(MirrorView::back => fn(&mut MirrorView) -> bool);
signature!(MirrorView::cursor => fn(&MirrorView) -> Option<usize>);
signature!(MirrorView::enter => fn(&mut MirrorView));
signature!(MirrorView::failover => fn(&mut MirrorView, &MirrorState) -> Result<(), String>);
signature!(MirrorView::move_by => fn(&mut MirrorView, &MirrorState, isize));
signature!(MirrorView::order => for<'this> fn(&'this MirrorView) -> &'this [usize]);
signature!(MirrorView::refresh => fn(&mut MirrorView, Option<&MirrorRead>));
signature!(MirrorView::selected => for<'this> fn(&'this MirrorView) -> Option<&'this MirrorRow>);
signature!(MirrorView::sort => fn(&MirrorView) -> MirrorSort);
signature!(MirrorView::sort_beside => fn(&mut MirrorView, isize));
signature!(MirrorView::sort_by => fn(&mut MirrorView, MirrorSort));
signature!(MirrorView::touch => fn(&mut MirrorView));
signature!(MirrorView::turn => fn(&mut MirrorView));

constant!(krescue::app::state::NOTICE_MS => i64);

fields!(Notice { level: Level, text: String, at: Timestamp });
implements!(Notice: Auto + Clone + Debug + Eq + PartialEq);

fields!(OneTimeEvents { finished: Vec<(usize, String)>, troubles: Vec<BootProblem> });
alias!(krescue::app::state::Once = OneTimeEvents);
implements!(OneTimeEvents: Auto + Clone + Debug + Default + Eq + PartialEq);

variants!(Overlay { Chooser { cursor: usize }, Help { input: Input, scroll: usize }, Command { 0: CommandLine }, Filter
    { input: Input, before: Filter }, Acts { items: Vec<MenuItem>, cursor: usize, refused: Option<String> }, Kept {
    items: Vec<BackupFacts>, cursor: usize, refused: Option<String> }, Plan { 0: PlanDialog }, FreeSpace { 0: FreeDialog
    }, Live { 0: LiveDialog }, WhatIf, Form { 0: Box<Form> }, Quit, Lines { title: String, lines: Vec<String>, scroll:
    usize } });
implements!(Overlay: Auto + Clone + Debug);

constant!(krescue::app::state::PROMPT_GUARD_MS => i64);
constant!(krescue::app::state::PROMPT_DEAF_MS => i64);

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

variants!(SegmentKey { Segment { 0: Offset }, Leftover { 0: Option<Offset>, 1: StaleSegmentKind } });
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
    unstored: Option<String>, beside: BrokerActivity, applied: bool });
implements!(ShownPlan: Auto + Clone + Debug);
signature!(ShownPlan::changes_nothing => fn(&ShownPlan) -> bool);
signature!(ShownPlan::fate => fn(&ShownPlan) -> &'static str);

fields!(StartupProblem { log: Option<LogId>, severity: Severity, told: TroubleText });
alias!(krescue::app::state::BootTold = StartupProblem);
implements!(StartupProblem: Auto + Clone + Debug + Eq + PartialEq);

implements!(StoredReplicas: Auto + Clone + Debug + PartialEq);
signature!(StoredReplicas::new => fn(&MetadataImage, Option<i32>) -> StoredReplicas);

variants!(Subject { Host, Recording });
implements!(Subject: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(TemporaryChange { plan: LivePlan, since: Timestamp });
alias!(krescue::app::state::KeptChange = TemporaryChange);
implements!(TemporaryChange: Auto + Clone + Debug + Eq + PartialEq);
signature!(TemporaryChange::topic => for<'this> fn(&'this TemporaryChange) -> Option<&'this String>);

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
    Reclaimable { 0: BTreeMap<PathBuf, u64> }, Candidates { 0: Arc<CleanupCandidates> }, Alternatives { 0:
    Box<FreeOffer> }, BackupSpace { 0: u64 }; _ });
implements!(VolumeUpdate: Auto + Clone + Debug);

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
    list_error: Option<String>, plan: Option<ShownPlan>, work: Option<Work>, ended: Option<FinishedJob>, killed:
    Option<KilledJob>, retention: Option<Arc<RetentionFacts>>, volumes: Option<Arc<VolumesFacts>>, boot: Option<Boot>,
    past_boots: Option<History>, cluster: ClusterView, live_work: Option<LiveWork>, in_force: Vec<TemporaryChange>,
    freeing: Vec<Freeing>, mirror: Option<MirrorRead>, measured_rate: Option<u64>, health: _ });
implements!(World: Auto + Clone + Debug + Default);
signature!(World::booting => for<'this> fn(&'this World) -> Option<&'this Boot>);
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

signature!(krescue::app::state::is_log => fn(&str) -> bool);

signature!(krescue::app::state::is_same_dir => fn(&DirRow, &str) -> bool);

signature!(krescue::app::state::log_key => fn(&RetainedLog) -> LogKey);

compiles!(fn pin<'a>(report: &'a VolumeReport, dir: &Path) -> Option<&'a VolumeRow> {
    krescue::app::state::row_of(report, dir) });

signature!(krescue::app::state::seconds => fn(u64, u64) -> Option<u64>);

compiles!(fn pin(log: &RetainedLog) -> impl Iterator<Item = SegmentKey> + '_ { krescue::app::state::segment_keys(log)
    });

signature!(krescue::app::state::shortens => fn(&PartitionPlan) -> bool);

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
