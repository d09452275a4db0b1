//! The public items of `krescue::engine` at commit `b715774f`. Generated: do not edit.

use krescue::cli::{CliError};
use krescue::cluster::{Bootstrap, FoldedDir, FollowedDir, MetadataImage};
use krescue::disk::{DiskError, Storage};
use krescue::engine::{ActiveChange, AskGroups, AskPartition, AskProof, AuditAct, AuditContents, AuditEntry, AuditStep,
    AuditWho, Beside, BootDirsRead, BriefEvent, CleanupDraft, CleanupSpec, Confirmed, Decisions, DirProgress, DraftPlan,
    EngineError, FactsRequest, HeldLog, JobEvent, JobHandle, JobId, JobOutcome, JobSpec, JobState, JobSummary, KeptPlan,
    LiveStore, LogState, NodeFiles, ParseJobIdError, Phase, PlanHandle, PlanSpec, PlanStore, Progress, Reading,
    RelocationSpec, Replicas, RetentionReading, RetentionSpec, SalvageSpec, StoredPlan, SurveyEvent, Tail, TieredTopics,
    TopicConfigs, TruncationSpec, VerifiedLog, VerifyStore, Who, WrongIndex};
use krescue::format::file_name::{DirName};
use krescue::format::quorum_state::{QuorumState};
use krescue::log::{Finding, UsageKind};
use krescue::mirror::{ClusterFacts, CopyInspectionRequest, DetailRequest, Facts, Thinning};
use krescue::ops::{ErrorCode};
use krescue::plan::{Content, FileStamp, FollowerLog, HandOver, LivePlan, LogConfig, OnLoss, Policy, RecoveryPlan,
    ReplicaEvidence, ReplicaSize, TruncationTarget, Verdict};
use krescue::plan::cleanup::{CleanupGoal, CleanupPlan, FreeableLog, GroupCommits, Leftover, LeftoverProof,
    PartitionBytes};
use krescue::plan::preflight::{LogDirFacts};
use krescue::plan::retention::{CheckpointTimes, LogFacts};
use krescue::plan::salvage::{TransactionOutcome};
use krescue::plan::volumes::{DirUsage, FileUsage, LogUsage, UsedSample, VolumeFacts};
use krescue::terms::{KafkaVersion, Offset, Timestamp, TopicPartition, Uuid};
use serde::{Serialize};
use serde::de::{DeserializeOwned};
use std::collections::{BTreeMap, BTreeSet};
use std::error::{Error};
use std::fmt::{Debug, Display};
use std::hash::{Hash};
use std::num::{NonZeroUsize};
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::path::{Path, PathBuf};
use std::str::{FromStr};
use std::sync::{Arc};
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::mpsc::{Receiver};
use std::time::{Duration};

use crate::released::pins::Auto;

items!(krescue: engine);
items!(krescue::engine: AUDIT_FILE, ActiveChange, AskGroups, AskPartition, AskProof, AuditAct, AuditAction,
    AuditContents, AuditEntry, AuditStep, AuditText, AuditWho, Beside, BootDirsRead, BriefEvent, BrokerActivity,
    CleanupDraft, CleanupSpec, Confirmed, Decisions, DirProgress, DraftPlan, EngineError, FactsRequest, GroupsLookup,
    HeldLog, InForce, JOB_SUBCOMMAND, JobEvent, JobHandle, JobId, JobOutcome, JobSpec, JobState, JobSummary, KeptPlan,
    LiveStore, LogState, MadeCleanup, MadePlan, NodeFiles, ParseJobIdError, PartitionPredicate, Phase, PlanBackup,
    PlanHandle, PlanSpec, PlanStore, Progress, ProofLookup, Reading, RelocationSpec, ReplicaOnDisk, Replicas,
    RetentionReading, RetentionSpec, SalvageSpec, StartupReadProgress, StoredPlan, SurveyEvent, Tail, TieredTopics,
    ToldEvent, TopicConfigs, TruncationSpec, VerifiedLog, VerifyStore, Who, WrongIndex, apply_here, audit_live,
    audit_refusal, follow_metadata_dir, interrupted_clock, is_wrong_index, keep_volume_samples, kept_plans,
    list_backups, list_jobs, log_files, make_cleanup, make_relocation, plan_here, plan_indexes, plan_undo, purge_backup,
    purge_kept, read_audit, read_boot_dirs, read_cluster_facts, read_copied_facts, read_copies, read_follower_logs,
    read_group_commits, read_metadata_dir, read_node_files, read_retention, read_startup_facts, read_uncopied,
    request_stop, run_job, start_job, start_plan, survey, survey_all, verify_stamp, volume_facts, volume_samples);

constant!(krescue::engine::AUDIT_FILE => &'static str);

fields!(ActiveChange { hash: String, since: i64, who: String, plan: LivePlan, before: Vec<ReplicaSize> });
alias!(krescue::engine::InForce = ActiveChange);
implements!(ActiveChange: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

alias!(krescue::engine::AskGroups = Arc<dyn Fn() -> GroupCommits + Send + Sync>);
alias!(krescue::engine::GroupsLookup = Arc<dyn Fn() -> GroupCommits + Send + Sync>);

alias!(krescue::engine::AskPartition = Arc<dyn Fn(&TopicPartition) -> bool + Send + Sync>);
alias!(krescue::engine::PartitionPredicate = Arc<dyn Fn(&TopicPartition) -> bool + Send + Sync>);

alias!(krescue::engine::AskProof = Arc<dyn Fn(&Path, &DirName, Option<Uuid>) -> LeftoverProof + Send + Sync>);
alias!(krescue::engine::ProofLookup = Arc<dyn Fn(&Path, &DirName, Option<Uuid>) -> LeftoverProof + Send + Sync>);

variants!(AuditAct { Log { dir: PathBuf, partition: String, log_start_offset: Option<i64>, log_end_offset: Option<i64>,
    steps: Vec<AuditStep>, lost_offsets: Vec<[i64; 2]> }, HandOver { dir: PathBuf, hand_over: HandOver }, End { outcome:
    JobOutcome }, Purge { dir: PathBuf, bytes: u64 }, Live { cluster_id: Option<String>, what: String, line: String,
    outcome: String }, Refused { what: String, cause: String } });
alias!(krescue::engine::AuditAction = AuditAct);
implements!(AuditAct: Auto + Clone + Debug + DeserializeOwned + PartialEq + Serialize);

fields!(AuditContents { entries: Vec<AuditEntry>, damaged: u64 });
alias!(krescue::engine::AuditText = AuditContents);
implements!(AuditContents: Auto + Clone + Debug + Default + PartialEq);

fields!(AuditEntry { at: String, who: AuditWho, confirmed: Option<Confirmed>, plan: Option<String>, undoes:
    Option<String>, act: AuditAct });
implements!(AuditEntry: Auto + Clone + Debug + DeserializeOwned + PartialEq + Serialize);

fields!(AuditStep { file: String, action: String, before: Option<u64>, after: Option<u64>, cut_sha256: Option<String>,
    kept: Option<PathBuf> });
implements!(AuditStep: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(AuditWho { user: String, terminal: Option<String>, sudo_user: Option<String>, ssh_connection: Option<String>,
    host: String });
implements!(AuditWho: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);
compiles!(trait Pinned<'any>: From<&'any Who> {} impl<'any> Pinned<'any> for AuditWho {});

variants!(Beside { Nobody, LiveBroker { bytes_per_second: Option<u64> } });
alias!(krescue::engine::BrokerActivity = Beside);
implements!(Beside: Auto + Clone + Copy + Debug + Default + Eq + Hash + PartialEq);

alias!(krescue::engine::StartupReadProgress = BootDirsRead);
implements!(BootDirsRead: Auto + Debug + Default);
signature!(BootDirsRead::is_stopped => fn(&BootDirsRead) -> bool);
signature!(BootDirsRead::logs => fn(&BootDirsRead) -> (u64, u64));
signature!(BootDirsRead::stop => fn(&BootDirsRead));

fields!(BriefEvent { event: String, log_dir: Option<PathBuf>, dir_name: Option<String>, state: Option<LogState>, text:
    Option<String> });
alias!(krescue::engine::ToldEvent = BriefEvent);
implements!(BriefEvent: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq);

fields!(CleanupDraft { made: DraftPlan, chosen: CleanupPlan, leftovers: Vec<Leftover>, logs: Vec<FreeableLog>, boot: _,
    groups: GroupCommits, partitions: Vec<PartitionBytes> });
alias!(krescue::engine::MadeCleanup = CleanupDraft);
implements!(CleanupDraft: Auto + Debug);

fields!(CleanupSpec { log_dirs: Vec<PathBuf>, on: Vec<PathBuf>, wish: CleanupGoal, only: Option<BTreeSet<(PathBuf,
    String, UsageKind)>>, logs: Vec<FreeableLog>, kafka_version: KafkaVersion, version_source: String, now: Timestamp,
    quarantine: Option<PathBuf>, beside_broker: bool, replicas: Replicas, proof: AskProof, groups: AskGroups });
implements!(CleanupSpec: Clone + Debug + Send + Sync + Unpin);

variants!(Confirmed { Typed, ByHash, YesToAll });
implements!(Confirmed: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + Hash + PartialEq + Serialize);

fields!(Decisions { others: OnLoss, by_partition: BTreeMap<TopicPartition, OnLoss>, by_dir: BTreeMap<(PathBuf, String),
    OnLoss> });
implements!(Decisions: Auto + Clone + Debug + Default + Eq + PartialEq);

fields!(DirProgress { log_dir: PathBuf, bytes_done: u64, bytes_total: u64, logs_done: u64, logs_total: u64 });
implements!(DirProgress: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(DraftPlan { plan: RecoveryPlan; .. });
alias!(krescue::engine::MadePlan = DraftPlan);
implements!(DraftPlan: Auto + Debug);
signature!(DraftPlan::content => fn(&DraftPlan, &Content) -> Result<Arc<[u8]>, EngineError>);
signature!(DraftPlan::hash => fn(&DraftPlan) -> String);
signature!(DraftPlan::of => fn(RecoveryPlan) -> DraftPlan);

variants!(EngineError { Disk { 0: DiskError }, Cancelled, WorkerDied { cause: String }, ReadOnly { why: &'static str },
    BadPlanHash { prefix: String }, NoSuchPlan { prefix: String, plans: PathBuf }, AmbiguousPlan { prefix: String,
    count: usize }, StateDamaged { path: PathBuf, cause: String }, CannotUndo { plan: String, cause: String }, Refused {
    cause: String }, NoSuchJob { id: String, jobs: PathBuf }, StateInsideLogDir { state_dir: PathBuf, log_dir: PathBuf
    }; _ });
implements!(CliError: From<EngineError>);
implements!(EngineError: Debug + Display + Error + From<DiskError> + Send + Sync + Unpin);
compiles!(trait Pinned<'any>: From<&'any EngineError> {} impl<'any> Pinned<'any> for ErrorCode {});
signature!(EngineError::sentence => fn(&EngineError) -> String);

fields!(where['a] FactsRequest<'a> { log_dirs: &'a [PathBuf], host: &'a str, now: Timestamp, thinning: Thinning,
    counter: &'a AtomicU64 });
compiles!(trait Pinned: Auto + Clone + Copy + Debug {} impl<'a> Pinned for FactsRequest<'a> {});

fields!(HeldLog { log_dir: PathBuf, topic_id: Option<Uuid>, log: FollowerLog, is_recovered: bool });
alias!(krescue::engine::ReplicaOnDisk = HeldLog);
implements!(HeldLog: Auto + Clone + Debug + Eq + PartialEq);

constant!(krescue::engine::JOB_SUBCOMMAND => &'static str);

variants!(JobEvent { Phase { phase: Phase }, Log { log_dir: PathBuf, dir_name: String, state: LogState, verdict:
    Option<Verdict> }, Segment { log_dir: PathBuf, dir_name: String, base_offset: Offset, bytes: u64 }, Finding {
    log_dir: PathBuf, dir_name: Option<String>, finding: Finding }, Step { log_dir: PathBuf, dir_name: String, file:
    String, reason: String }, Note { text: String }, Ended { outcome: JobOutcome } });
implements!(JobEvent: Auto + Clone + Debug + DeserializeOwned + PartialEq + Serialize);

implements!(JobHandle: Auto + Debug);
signature!(JobHandle::brief_tail => fn(&mut JobHandle) -> Result<Tail<BriefEvent>, EngineError>);
signature!(JobHandle::id => for<'this> fn(&'this JobHandle) -> &'this JobId);
signature!(JobHandle::open => fn(&Path, &JobId) -> Result<JobHandle, EngineError>);
signature!(JobHandle::request_stop => fn(&JobHandle) -> Result<(), EngineError>);
signature!(JobHandle::state => fn(&mut JobHandle) -> JobState);
signature!(JobHandle::stderr_path => fn(&JobHandle) -> PathBuf);
signature!(JobHandle::tail => fn(&mut JobHandle) -> Result<Tail, EngineError>);
signature!(JobHandle::wait => fn(&JobHandle, Duration));

implements!(JobId: Auto + Clone + Debug + DeserializeOwned + Display + Eq + FromStr<Err = ParseJobIdError> + Hash + Ord
    + PartialEq + PartialOrd + Serialize);

variants!(JobOutcome { Done, DoneButLeft { left: u64 }, Refused { cause: String }, Stopped, Failed { cause: String } });
implements!(JobOutcome: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(JobSpec { plan: String, also_locked: Vec<PathBuf>, started_at: Timestamp, who: Who, confirmed: Confirmed,
    threads: Option<usize>, undoes: Option<String> });
implements!(JobSpec: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(JobSpec::of => fn(&StoredPlan, Timestamp, Who, Confirmed) -> JobSpec);

variants!(JobState { Running, Ended { 0: JobOutcome }, Killed });
implements!(JobState: Auto + Clone + Debug + Eq + PartialEq);

fields!(JobSummary { id: JobId, spec: JobSpec, state: JobState, progress: Option<Progress> });
implements!(JobSummary: Auto + Clone + Debug + PartialEq);

fields!(KeptPlan { plan: String, at: Timestamp, who: Who, dir: PathBuf, bytes: u64, files: u64, partitions: Vec<String>,
    ended: Option<JobOutcome>, why_not: Option<String> });
alias!(krescue::engine::PlanBackup = KeptPlan);
implements!(KeptPlan: Auto + Clone + Debug + PartialEq);

implements!(LiveStore: Auto + Clone + Debug);
signature!(LiveStore::carried_out => fn(&LiveStore, (&str, &LivePlan), &[ReplicaSize], &Who, Timestamp) -> Result<(),
    EngineError>);
signature!(LiveStore::in_force => fn(&LiveStore) -> Vec<ActiveChange>);
signature!(LiveStore::active_changes => fn(&LiveStore) -> Vec<ActiveChange>);
signature!(LiveStore::drop_old_values => fn(&LiveStore, &str) -> Result<(), EngineError>);
signature!(LiveStore::find => fn(&LiveStore, &str) -> Result<(String, LivePlan), EngineError>);
signature!(LiveStore::keep => fn(&LiveStore, &LivePlan) -> Result<String, EngineError>);
signature!(LiveStore::keep_old_values => fn(&LiveStore, (&str, &LivePlan), &[ReplicaSize], &Who, Timestamp) ->
    Result<(), EngineError>);
signature!(LiveStore::mark_applied => fn(&LiveStore, (&str, &LivePlan), &[ReplicaSize], &Who, Timestamp) -> Result<(),
    EngineError>);
signature!(LiveStore::new => fn(&Path) -> LiveStore);

variants!(LogState { Waiting, Scanning, Planned, Applying, Done, Left });
implements!(LogState: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + Hash + PartialEq + Serialize);

fields!(NodeFiles { quorum: Option<Result<QuorumState, String>>, bootstrap: Option<Bootstrap> });
implements!(NodeFiles: Auto + Clone + Debug + Default + Eq + PartialEq);

implements!(ParseJobIdError: Auto + Clone + Debug + Display + Eq + Error + PartialEq);

variants!(Phase { Listing, Scanning, Checking, Applying, Syncing, HandingOver, Ended });
implements!(Phase: Auto + Clone + Copy + Debug + Default + DeserializeOwned + Eq + Hash + PartialEq + Serialize);

implements!(PlanHandle: Debug + Send + Unpin);
signature!(PlanHandle::cancel => fn(&PlanHandle));
signature!(PlanHandle::events => for<'this> fn(&'this PlanHandle) -> &'this Receiver<JobEvent>);
signature!(PlanHandle::is_finished => fn(&PlanHandle) -> bool);
signature!(PlanHandle::join => fn(PlanHandle) -> Result<DraftPlan, EngineError>);
signature!(PlanHandle::progress => fn(&PlanHandle) -> Progress);

fields!(PlanSpec { log_dirs: Vec<PathBuf>, selection: Option<BTreeSet<TopicPartition>>, reading: Reading, beside:
    Beside, kafka_version: KafkaVersion, version_source: String, now: Timestamp, producer_id_expiration_ms: i64,
    hand_over: HandOver, quarantine: Option<PathBuf>, decisions: Decisions, truncation: Option<TruncationSpec>, salvage:
    SalvageSpec, distrusts_marker: bool, verify: bool, topic_configs: TopicConfigs, tiered_topics: TieredTopics,
    replicas: Replicas, threads: Option<NonZeroUsize>, state_dir: Option<PathBuf>, damage_state_dir: Option<PathBuf>,
    records_damage: bool, uses_zookeeper: bool });
implements!(PlanSpec: Clone + Debug + Send + Sync + Unpin);
signature!(PlanSpec::new => fn(Vec<PathBuf>, KafkaVersion, Timestamp) -> PlanSpec);

implements!(PlanStore: Auto + Clone + Debug);
signature!(PlanStore::find => fn(&PlanStore, &str) -> Result<StoredPlan, EngineError>);
signature!(PlanStore::hashes => fn(&PlanStore) -> Result<Vec<String>, EngineError>);
signature!(PlanStore::new => fn(&Path) -> PlanStore);
compiles!(fn pin<'a>(this: &'a PlanStore, log_dirs: &'a [PathBuf]) -> impl Iterator<Item = RecoveryPlan> + 'a {
    PlanStore::recoveries(this, log_dirs) });
signature!(PlanStore::save => fn(&PlanStore, DraftPlan) -> Result<StoredPlan, EngineError>);

fields!(Progress { phase: Phase, steps_done: u64, steps_total: u64, dirs: Vec<DirProgress> });
implements!(Progress: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(Progress::bytes => fn(&Progress) -> (u64, u64));
signature!(Progress::logs => fn(&Progress) -> (u64, u64));

variants!(Reading { Structure, AsBoot, Everything });
implements!(Reading: Auto + Clone + Copy + Debug + Default + Eq + Hash + PartialEq);

fields!(RelocationSpec { log_dirs: Vec<PathBuf>, partition: TopicPartition, to: PathBuf, kafka_version: KafkaVersion,
    version_source: String, now: Timestamp, replicas: Replicas });
implements!(RelocationSpec: Clone + Debug + Send + Sync + Unpin);

alias!(krescue::engine::Replicas = Arc<dyn Fn(&TopicPartition) -> Option<ReplicaEvidence> + Send + Sync>);

fields!(RetentionReading { logs: Vec<LogFacts>, findings: Vec<(PathBuf, Finding)>, newest_write: Option<Timestamp>,
    checkpoints: BTreeMap<PathBuf, CheckpointTimes> });
implements!(RetentionReading: Auto + Clone + Debug + Default + PartialEq);

fields!(RetentionSpec { log_dirs: Vec<PathBuf>, selection: Option<BTreeSet<TopicPartition>>, beside: Beside,
    is_sole_in_sync: AskPartition, is_compacted: AskPartition, threads: Option<NonZeroUsize> });
implements!(RetentionSpec: Clone + Debug + Send + Sync + Unpin);

fields!(SalvageSpec { is_standalone: bool, from: Option<PathBuf>, no_other_copy: bool, accepts_large_correction: bool,
    transactions: BTreeMap<Offset, TransactionOutcome>, drops_ambiguous: bool; .. });
implements!(SalvageSpec: Clone + Debug + Default + Send + Sync + Unpin);

fields!(StoredPlan { hash: String, plan: RecoveryPlan; .. });
implements!(StoredPlan: Auto + Debug);
signature!(StoredPlan::content => fn(&StoredPlan, &Content) -> Result<Arc<[u8]>, EngineError>);

variants!(SurveyEvent { Begun { dir: usize, usage: DirUsage, logs: usize }, Log { dir: usize, usage: Box<LogUsage> },
    Failed { dir: usize, cause: String } });
implements!(SurveyEvent: Auto + Clone + Debug + Eq + PartialEq);

fields!(where[E] Tail<E> { events: Vec<E>, progress: Option<Progress>, state: JobState });
compiles!(trait Pinned: Clone {} impl<E: Clone> Pinned for Tail<E> {});
compiles!(trait Pinned: PartialEq {} impl<E: PartialEq> Pinned for Tail<E> {});
compiles!(trait Pinned: Debug {} impl<E: Debug> Pinned for Tail<E> {});
compiles!(trait Pinned: Send {} impl<E> Pinned for Tail<E> where E: Send {});
compiles!(trait Pinned: Sync {} impl<E> Pinned for Tail<E> where E: Sync {});
compiles!(trait Pinned: Unpin {} impl<E> Pinned for Tail<E> where E: Unpin {});
compiles!(trait Pinned: RefUnwindSafe {} impl<E> Pinned for Tail<E> where E: RefUnwindSafe {});
compiles!(trait Pinned: UnwindSafe {} impl<E> Pinned for Tail<E> where E: UnwindSafe {});

alias!(krescue::engine::TieredTopics = Arc<dyn Fn(&str) -> Option<bool> + Send + Sync>);

alias!(krescue::engine::TopicConfigs = Arc<dyn Fn(&str) -> LogConfig + Send + Sync>);

fields!(TruncationSpec { targets: BTreeMap<TopicPartition, TruncationTarget> });
implements!(TruncationSpec: Auto + Clone + Debug + Default + Eq + PartialEq);

fields!(VerifiedLog { log_dir: PathBuf, dir_name: String, stamp: String, findings: Vec<Finding>, bytes: u64, segments:
    u64 });
implements!(VerifiedLog: Auto + Clone + Debug + DeserializeOwned + PartialEq + Serialize);

implements!(VerifyStore: Auto + Debug);
signature!(VerifyStore::add => fn(&mut VerifyStore, &VerifiedLog) -> Result<(), EngineError>);
signature!(VerifyStore::known => for<'this> fn(&'this VerifyStore, &Path, &str, &str) -> Option<&'this VerifiedLog>);
signature!(VerifyStore::open => fn(&Path, &[PathBuf], bool) -> Result<VerifyStore, EngineError>);

fields!(Who { user: String, terminal: Option<String>, sudo_user: Option<String>, ssh_connection: Option<String>, host:
    String });
implements!(Who: Auto + Clone + Debug + Default + DeserializeOwned + Display + Eq + PartialEq + Serialize);
compiles!(trait Pinned<'any>: From<&'any Who> {} impl<'any> Pinned<'any> for AuditWho {});
signature!(Who::named => fn(&str) -> Who);

fields!(WrongIndex { log_dir: PathBuf, dir_name: String, file: String });
implements!(WrongIndex: Auto + Clone + Debug + Eq + Ord + PartialEq + PartialOrd);

compiles!(fn pin(storage: &dyn Storage, state_dir: &Path, stored: &StoredPlan, spec: &JobSpec, emit: impl
    FnMut(JobEvent) + Send + 'static) -> JobOutcome { krescue::engine::apply_here(storage, state_dir, stored, spec,
    emit) });

signature!(krescue::engine::audit_live => fn(&Path, (&Who, Timestamp), (&str, &LivePlan), Confirmed, (&str, &str)) ->
    Result<(), EngineError>);

signature!(krescue::engine::audit_refusal => fn(&Path, (&Who, Timestamp), &str, &str) -> Result<(), EngineError>);

compiles!(fn pin<'a>(storage: &dyn Storage, dir: &Path, followed: &'a mut FollowedDir) -> Result<Option<&'a
    MetadataImage>, DiskError> { krescue::engine::follow_metadata_dir(storage, dir, followed) });

signature!(krescue::engine::interrupted_clock => fn(&Path, &[PathBuf]) -> Option<Timestamp>);

signature!(krescue::engine::is_wrong_index => fn(&Finding) -> bool);

signature!(krescue::engine::keep_volume_samples => fn(&Path, &[UsedSample], &[UsedSample]) -> Result<(), DiskError>);

signature!(krescue::engine::kept_plans => fn(&Path, Timestamp) -> Result<Vec<KeptPlan>, EngineError>);
signature!(krescue::engine::list_backups => fn(&Path, Timestamp) -> Result<Vec<KeptPlan>, EngineError>);

signature!(krescue::engine::list_jobs => fn(&Path) -> Result<Vec<JobSummary>, EngineError>);

signature!(krescue::engine::log_files => fn(&dyn Storage, &Path, &str) -> Result<Vec<FileUsage>, String>);

signature!(krescue::engine::make_cleanup => fn(&dyn Storage, &CleanupSpec) -> Result<CleanupDraft, EngineError>);

signature!(krescue::engine::make_relocation => fn(&dyn Storage, &RelocationSpec) -> Result<DraftPlan, EngineError>);

signature!(krescue::engine::plan_here => fn(&dyn Storage, &PlanSpec) -> Result<DraftPlan, EngineError>);

signature!(krescue::engine::plan_indexes => fn(&PlanSpec, &BTreeSet<WrongIndex>) -> Result<DraftPlan, EngineError>);

signature!(krescue::engine::plan_undo => fn(&Path, &str, Timestamp) -> Result<DraftPlan, EngineError>);

signature!(krescue::engine::purge_backup => fn(&Path, &KeptPlan, (&Who, Timestamp), &Policy) -> Result<(),
    EngineError>);
signature!(krescue::engine::purge_kept => fn(&Path, &KeptPlan, (&Who, Timestamp), &Policy) -> Result<(), EngineError>);

signature!(krescue::engine::read_audit => fn(&Path) -> Result<AuditContents, EngineError>);

signature!(krescue::engine::read_boot_dirs => fn(&dyn Storage, &[PathBuf], Option<&Path>, &BootDirsRead) ->
    Vec<LogDirFacts>);
signature!(krescue::engine::read_startup_facts => fn(&dyn Storage, &[PathBuf], Option<&Path>, &BootDirsRead) ->
    Vec<LogDirFacts>);

signature!(krescue::engine::read_cluster_facts => fn(&dyn Storage, FactsRequest<'_>) -> Result<ClusterFacts,
    DiskError>);

signature!(krescue::engine::read_copied_facts => fn(&dyn Storage, FactsRequest<'_>, Option<&MetadataImage>) ->
    Result<ClusterFacts, DiskError>);

signature!(krescue::engine::read_copies => fn(&dyn Storage, &[CopyInspectionRequest], &str, &mut Facts));

signature!(krescue::engine::read_follower_logs => fn(&dyn Storage, &[PathBuf]) -> BTreeMap<TopicPartition, HeldLog>);

signature!(krescue::engine::read_group_commits => fn(&dyn Storage, FactsRequest<'_>, Option<i32>) -> GroupCommits);

signature!(krescue::engine::read_metadata_dir => fn(&dyn Storage, &Path, Option<Offset>) -> Result<Option<FoldedDir>,
    DiskError>);

signature!(krescue::engine::read_node_files => fn(&dyn Storage, &Path, &[PathBuf]) -> NodeFiles);

signature!(krescue::engine::read_retention => fn(&dyn Storage, &RetentionSpec, &(dyn Fn() -> bool + Sync)) ->
    Result<RetentionReading, EngineError>);

signature!(krescue::engine::read_uncopied => fn(&dyn Storage, &DetailRequest, &str, &mut ClusterFacts));

signature!(krescue::engine::request_stop => fn(&Path, &JobId) -> Result<(), EngineError>);

signature!(krescue::engine::run_job => fn(&Path, &JobId, &Policy) -> Result<JobOutcome, EngineError>);

signature!(krescue::engine::start_job => fn(&Path, &JobSpec) -> Result<JobHandle, EngineError>);

signature!(krescue::engine::start_plan => fn(PlanSpec) -> Result<PlanHandle, EngineError>);

compiles!(fn pin(storage: &dyn Storage, dirs: &[PathBuf], now: Timestamp, stop: &AtomicBool, emit: impl
    FnMut(SurveyEvent) + Send) { krescue::engine::survey(storage, dirs, now, stop, emit) });

signature!(krescue::engine::survey_all => fn(&dyn Storage, &[PathBuf], Timestamp) -> Vec<Result<DirUsage, String>>);

signature!(krescue::engine::verify_stamp => fn(&[FileStamp]) -> String);

signature!(krescue::engine::volume_facts => fn(&[PathBuf]) -> Vec<VolumeFacts>);

signature!(krescue::engine::volume_samples => fn(&Path) -> Vec<UsedSample>);
