//! The public items of `krescue::plan` at commit `b715774f`. Generated: do not edit.

use krescue::cli::args::{HandOverArg};
use krescue::cluster::{CleanupPolicy, MetadataImage};
use krescue::format::file_name::{DirName};
use krescue::format::leader_epoch_checkpoint::{EpochEntry};
use krescue::log::{CutFound, Finding, FindingCode, GapSearch, LeaderEpochs, Lookup, OffsetSearch, Replayed,
    SegmentLimits, SegmentScan, Severity, Split, SplitIndexing, Usage, UsageByKind, UsageKind, WalkUntil, Walked};
use krescue::plan::{AdminRequest, AskReason, Behind, BootPlace, BrokerFreed, Cap, CheckpointEntry, Class, ColdStartPlan,
    Content, CutCause, DirEntry, DirUndo, DownHost, EntryKind, EvidenceSource, FileOwner, FileStamp, FollowerLog,
    FreedSoFar, GroupBelow, GroupPosition, GroupPositions, HandOver, HeldEnd, HostVote, KeptCommit, KeptFile, KeyChange,
    LeaderAnswer, LeaderLog, LiveAct, LiveLoss, LiveMirrors, LivePlan, LogDirPlan, LossDecision, LoweredCheckpoints,
    Mend, MirrorBelow, MovedCheckpoints, NewestLog, OnLoss, PartitionPlan, PlanAct, Policy, PolicyRequest, Quarantine,
    QuorumOutlook, RecordsTo, RecoveryInputs, RecoveryPlan, ReplicaEvidence, ReplicaMove, ReplicaMoves, ReplicaSize,
    SegmentSummary, Step, StepAction, StopState, TransactionAbort, Truncation, TruncationForecast, TruncationSearch,
    TruncationTarget, Verdict};
use krescue::plan::cleanup::{Alternative, AlternativeAction, CleanupChoice, CleanupGoal, CleanupPlan, Deletion,
    DeletionCost, FreeableLog, FreeableSegment, GroupCommits, Leftover, LeftoverProof, MirrorCopy, MoveDestination,
    PartitionBytes};
use krescue::plan::metadata::{MetadataMethod};
use krescue::plan::preflight::{Access, AtBoot, BootFacts, BootRates, BootTime, BootUser, CheckpointFacts, ConfigFacts,
    ControllerFacts, DirReads, EntryFacts, ExpectedMount, Fix, FixInputs, Grace, HostFacts, Limit, LockFacts,
    LogDirFacts, MetadataKept, PartitionFacts, PortFacts, Problem, SmallFile, StopFacts, VolumeBacking};
use krescue::plan::recovery::{CutRequest, LogPart, LookupRequest, Need, Recovery, ReplayRequest, ScanRequest,
    SplitRequest, WalkRequest};
use krescue::plan::relocation::{FreeCapacity, Relocation, RelocationInputs, RelocationPlan, SourceFile, TargetCopy};
use krescue::plan::retention::{Amount, BrokerRules, CheckpointTimes, CleanerGaveUp, CompactionFacts, DirtyPart,
    FactSources, HighWatermark, HostRetention, LeftoverKind, LeftoverSegment, LogFacts, LogRetention, LogRole,
    OpenTransaction, Placement, PolicyEvidence, RetainedLog, RetentionEvidence, RetentionLimits, RetentionReason,
    RetentionTotals, RetentionVerdict, SegmentRetention, TimeSource, TopicBudget, TopicRetention, WhatIf, WhatIfScope};
use krescue::plan::salvage::{Salvage, TransactionOutcome};
use krescue::plan::volumes::{DirProblem, DirUsage, FileUsage, ForeignEntry, Growth, GrowthSource, HeldBytes, LogUsage,
    SegmentTimes, SpaceFacts, UsedSample, VolumeReport, VolumeRow, Written};
use krescue::terms::{KafkaVersion, LeaderEpoch, Offset, Position, ProducerEpoch, ProducerId, Timestamp, TopicPartition};
use serde::{Serialize};
use serde::de::{DeserializeOwned};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{Debug, Display};
use std::hash::{Hash};
use std::ops::{AddAssign};
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::path::{Path, PathBuf};
use std::sync::{Arc};

use crate::released::pins::Auto;

items!(krescue: plan);
items!(krescue::plan: AdminRequest, Ask, AskReason, Behind, BootPlace, BrokerFreed, CORDONED_LOG_DIRS, Cap,
    CheckpointEntry, Class, ColdStartPlan, Content, CutCause, DirEntry, DirUndo, DownHost, EntryKind, EvidenceSource,
    FALLBACK_TIMEOUT_MS, FileOwner, FileStamp, FollowerLog, FreedSoFar, FreeingProgress, GroupBelow, GroupPosition,
    GroupPositions, HandOver, HeldEnd, HostVote, KeptCommit, KeptFile, KeyChange, LaggingReplica, LeaderAnswer,
    LeaderLog, LiveAct, LiveAction, LiveLoss, LiveMirrors, LivePlan, LiveWish, LogConfig, LogDirPlan, LossDecision,
    LossReason, LoweredCheckpoints, Mend, MirrorBelow, MovedCheckpoints, NewestLog, OnLoss, PartitionPlan, PlanAct,
    PlanKind, Policy, PolicyRequest, Quarantine, QuorumOutlook, QuotaLimit, RecordsTo, RecoveryInputs, RecoveryPlan,
    Repair, ReplicaEnd, ReplicaEvidence, ReplicaMove, ReplicaMoves, ReplicaSize, Rule, SavedCommit, SavedFile,
    SegmentSummary, StartupSlot, Step, StepAction, StopState, TransactionAbort, Truncation, TruncationCause,
    TruncationForecast, TruncationSearch, TruncationTarget, UNTOLD_LIMIT_MS, Verdict, WholeCluster, Wish, cleanup,
    freed_by_broker, metadata, parse_rate, parse_size, parse_topic_setting, plan_cold_start, preflight, recovery,
    relocation, retention, salvage, size_text, verify_segments, volumes);
items!(krescue::plan::cleanup: Alternative, AlternativeAction, CleanupChoice, CleanupGoal, CleanupPlan, CleanupWish,
    Deletion, DeletionCost, FreeableLog, FreeableSegment, GroupCommits, Leftover, LeftoverProof, MirrorCopy,
    MoveDestination, OtherWay, PartitionBytes, Room, StaleFiles, StaleProof, WayAct, freeable, groups_in_words,
    groups_text, move_alternatives, move_ways, past_retention, plan_cleanup, retention_alternatives, shorten_ways);
items!(krescue::plan::metadata: MetadataMethod);
items!(krescue::plan::preflight: ASSUMED, ASSUMED_RATES, Access, AtBoot, BootFacts, BootRates, BootTime, BootUser,
    CheckpointFacts, ConfigFacts, ControllerFacts, DirReads, DirState, EntryFacts, ExpectedMount, Fix, FixInputs, Grace,
    HostFacts, Limit, LockFacts, LogDirFacts, MetadataKept, MetadataStore, PartitionFacts, PortFacts, Problem, RULES,
    Rule, SegmentFacts, SmallFile, StartupEffect, StartupFacts, StartupRates, StartupTime, StartupUser, StopFacts,
    VolumeBacking, VolumeFacts, VolumeKept, boot_time, check_boot, check_failed, check_startup, check_stop, crash_cost,
    dir_reads, estimate_startup_time, failed_verdict, needs_log_epochs, plan_fixes, stop_seconds, stop_verdict);
items!(krescue::plan::recovery: CutRequest, LogPart, LookupRequest, Need, Recovery, ReplayRequest, ScanRequest,
    SplitRequest, WalkRequest);
items!(krescue::plan::relocation: FreeCapacity, Relocation, RelocationInputs, RelocationPlan, Room, SourceFile,
    TargetCopy, plan_relocation);
items!(krescue::plan::retention: Amount, BrokerRules, CheckpointTimes, CleanerGaveUp, CompactionFacts, DirtyPart,
    FactSources, HighWatermark, HostRetention, LeftoverKind, LeftoverSegment, LogFacts, LogRetention, LogRole,
    OpenTransaction, Placement, PolicyEvidence, RetainedLog, RetentionEvidence, RetentionLimits, RetentionReason,
    RetentionTotals, RetentionVerdict, SegmentFacts, SegmentRetention, StaleSegment, StaleSegmentKind, TimeSource,
    TopicBudget, TopicRetention, WhatIf, WhatIfScope, cleaner_map_keys, is_internal, parse_retention_bytes,
    parse_retention_ms, plan_retention);
items!(krescue::plan::salvage: Salvage, TransactionOutcome);
items!(krescue::plan::volumes: DirProblem, DirState, DirUsage, FileUsage, ForeignEntry, Growth, GrowthSource, HeldBytes,
    LogUsage, OpenDeletedFiles, SegmentTimes, SpaceFacts, UsedSample, VolumeFacts, VolumeReport, VolumeRow, WINDOWS_MS,
    Written, growth);

variants!(AdminRequest { Configs { topic: String, set: Vec<(String, String)>, reset: Vec<String> }, Restore { topic:
    String }, DeleteRecords { partition: TopicPartition, to: RecordsTo }, Move { partition: TopicPartition, broker: i32,
    to: Option<String> }, Quota { client_id: Option<String>, cap: Cap }, Cordon { broker: i32, dir: String, on: bool },
    AbortTransaction { partition: TopicPartition, start_offset: Offset }, Balance { broker: i32, tolerance: u8 } });
alias!(krescue::plan::LiveWish = AdminRequest);
implements!(AdminRequest: Auto + Clone + Debug + Eq + PartialEq);
signature!(AdminRequest::words => fn(&AdminRequest) -> String);
signature!(AdminRequest::command_text => fn(&AdminRequest) -> String);
signature!(AdminRequest::is_met_by => fn(&AdminRequest, &LivePlan) -> bool);

variants!(AskReason { BatchesBehindCut, LaterSegments, SegmentEmptied, LogStartBeyondEnd, SwapIncomplete,
    SegmentReplaced, NotLoaded });
alias!(krescue::plan::LossReason = AskReason);
implements!(AskReason: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + Hash + PartialEq + Serialize);

fields!(Behind { broker: i32, leader_epoch: LeaderEpoch, log_end_offset: Offset, records: u64, may_lead: bool });
alias!(krescue::plan::LaggingReplica = Behind);
implements!(Behind: Auto + Clone + Copy + Debug + Eq + PartialEq + Serialize);

fields!(BootPlace { broker: i32, host: String, is_voter: bool, newest_of: u64, behind_in: u64, endangers: Vec<String>
    });
alias!(krescue::plan::StartupSlot = BootPlace);
implements!(BootPlace: Auto + Clone + Debug + Eq + PartialEq + Serialize);

fields!(BrokerFreed { broker: i32, before: u64, now: Option<u64>, records: u64 });
implements!(BrokerFreed: Auto + Clone + Copy + Debug + Eq + PartialEq);
signature!(BrokerFreed::freed => fn(&BrokerFreed) -> Option<u64>);

constant!(krescue::plan::CORDONED_LOG_DIRS => &'static str);

variants!(Cap { Rate { 0: u64 }, None, Restore });
alias!(krescue::plan::QuotaLimit = Cap);
implements!(Cap: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(CheckpointEntry { topic_partition: TopicPartition, offset: Offset });
implements!(CheckpointEntry: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

variants!(Class { A, B, C });
implements!(Class: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + Hash + Ord + PartialEq + PartialOrd +
    Serialize);

fields!(ColdStartPlan { partitions: Vec<NewestLog>, quorum: Option<QuorumOutlook>, order: Vec<BootPlace> });
alias!(krescue::plan::WholeCluster = ColdStartPlan);
implements!(ColdStartPlan: Auto + Clone + Debug + Eq + PartialEq);

fields!(Content { len: u64, sha256: String, bytes: Option<Arc<[u8]>> });
implements!(Content: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(Content::new => fn(Vec<u8>) -> Content);

variants!(CutCause { Diverged, LeaderEndsBefore, LeaderStartsBehind, HighWatermark });
alias!(krescue::plan::TruncationCause = CutCause);
implements!(CutCause: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(DirEntry { kind: EntryKind, stamp: FileStamp });
implements!(DirEntry: Auto + Clone + Debug + Eq + PartialEq);

fields!(DirUndo { checkpoints: Vec<Step>, marker: Option<Step>, late: Vec<Step>, mends: Vec<Mend> });
implements!(DirUndo: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(DownHost { host: String, node_id: i32, ends: Vec<HeldEnd>, vote: Option<HostVote> });
implements!(DownHost: Auto + Clone + Debug + Eq + PartialEq);

variants!(EntryKind { File, Dir, Other });
implements!(EntryKind: Auto + Clone + Copy + Debug + Eq + PartialEq);

variants!(EvidenceSource { Disk, Cluster, ZooKeeper });
implements!(EvidenceSource: Auto + Clone + Copy + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);

constant!(krescue::plan::FALLBACK_TIMEOUT_MS => u64);
constant!(krescue::plan::UNTOLD_LIMIT_MS => u64);

fields!(FileOwner { uid: u32, gid: u32, mode: u32, attributes: Vec<(String, String)> });
implements!(FileOwner: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(FileStamp { name: String, inode: u64, len: u64, mtime_ns: i64 });
implements!(FileStamp: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(FollowerLog { log_start: Offset, log_end: Offset, epochs: LeaderEpochs, high_watermark: Option<Offset> });
implements!(FollowerLog: Auto + Clone + Debug + Eq + PartialEq);

fields!(FreedSoFar { since: Timestamp, at: Timestamp, every_ms: Option<u64>, delay_ms: Option<u64>, promised:
    Option<u64>, brokers: Vec<BrokerFreed> });
alias!(krescue::plan::FreeingProgress = FreedSoFar);
implements!(FreedSoFar: Auto + Clone + Debug + Eq + PartialEq);
signature!(FreedSoFar::due => fn(&FreedSoFar) -> Option<Timestamp>);
signature!(FreedSoFar::is_all_freed => fn(&FreedSoFar) -> bool);
signature!(FreedSoFar::is_over => fn(&FreedSoFar) -> bool);

fields!(GroupBelow { group: String, partition: TopicPartition, committed: Offset });
implements!(GroupBelow: Auto + Clone + Debug + DeserializeOwned + Eq + Ord + PartialEq + PartialOrd + Serialize);

fields!(GroupPosition { group: String, partition: TopicPartition, to: KeptCommit, before: Option<KeptCommit> });
implements!(GroupPosition: Auto + Clone + Debug + DeserializeOwned + Eq + Ord + PartialEq + PartialOrd + Serialize);

fields!(GroupPositions { flow: String, target: String, changes: Vec<GroupPosition> });
implements!(GroupPositions: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(GroupPositions::sentence => fn(&GroupPositions) -> String);
signature!(GroupPositions::description => fn(&GroupPositions) -> String);
signature!(GroupPositions::groups => for<'this> fn(&'this GroupPositions) -> Vec<&'this str>);
signature!(GroupPositions::inverse => fn(&GroupPositions) -> GroupPositions);
signature!(GroupPositions::overwrites => fn(&GroupPositions) -> bool);

variants!(HandOver { None, Verify, Clean });
implements!(HandOver: Auto + Clone + Copy + Debug + Default + DeserializeOwned + Eq + From<HandOverArg> + Hash +
    PartialEq + Serialize);

fields!(HeldEnd { topic: String, partition: i32, dir: String, leader_epoch: LeaderEpoch, log_end_offset: Offset,
    recovered_first: bool, isr: Option<Vec<i32>>, elr: Vec<i32> });
alias!(krescue::plan::ReplicaEnd = HeldEnd);
implements!(HeldEnd: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(HostVote { voters: Vec<i32>, voters_source: String, quorum_epoch: LeaderEpoch, log_epoch: LeaderEpoch,
    log_end_offset: Offset });
implements!(HostVote: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(KeptCommit { offset: Offset, leader_epoch: Option<LeaderEpoch>, metadata: String });
alias!(krescue::plan::SavedCommit = KeptCommit);
implements!(KeptCommit: Auto + Clone + Debug + DeserializeOwned + Eq + Ord + PartialEq + PartialOrd + Serialize);

fields!(KeptFile { path: Option<PathBuf>, len: u64, hole: u64, sha256: Option<String>, mtime_ns: i64, owner: FileOwner
    });
alias!(krescue::plan::SavedFile = KeptFile);
implements!(KeptFile: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(KeyChange { key: String, value: Option<String>, before: Option<String>, in_force: Option<(String, String)> });
implements!(KeyChange: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(LeaderAnswer { epoch: Option<LeaderEpoch>, end: Option<Offset> });
implements!(LeaderAnswer: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(LeaderLog { log_start: Offset, log_end: Offset });
implements!(LeaderLog: Auto + Clone + Copy + Debug + Eq + PartialEq);

variants!(LiveAct { TopicConfigs { topic: String, changes: Vec<KeyChange> }, DeleteRecords { partition: TopicPartition,
    before: Offset, log_start: Offset, found_by: Option<RecordsTo> }, MoveReplica { partition: TopicPartition, broker:
    i32, from: String, to: String }, ProducerQuota { client_id: Option<String>, bytes_per_s: Option<u64>, before:
    Option<u64> }, Cordon { broker: i32, dir: String, on: bool, value: Option<String>, before: Option<String> },
    GroupPositions { 0: GroupPositions }, AbortTransaction { 0: TransactionAbort }, Balance { 0: ReplicaMoves } });
alias!(krescue::plan::LiveAction = LiveAct);
implements!(LiveAct: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(LiveLoss { bytes: Option<u64>, records: Option<u64> });
implements!(LiveLoss: Auto + Clone + Copy + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(LiveMirrors { below: Vec<MirrorBelow>, unread: Vec<String> });
implements!(LiveMirrors: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(LiveMirrors::is_empty => fn(&LiveMirrors) -> bool);

fields!(LivePlan { schema: u32, cluster_id: Option<String>, topic_id: Option<String>, made_anew: bool, act: LiveAct,
    restores: Option<String>, loss: LiveLoss, groups: Vec<GroupBelow>, groups_unasked: Vec<String>, notes: Vec<String>,
    mirrors: LiveMirrors });
implements!(LivePlan: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(LivePlan::kafka_line => fn(&LivePlan, &str) -> String);
signature!(LivePlan::sentence => fn(&LivePlan) -> String);
signature!(LivePlan::frees => for<'this> fn(&'this LivePlan) -> Option<(&'this str, Option<i32>)>);
signature!(LivePlan::can_be_restored => fn(&LivePlan) -> bool);
signature!(LivePlan::class => fn(&LivePlan) -> Class);
signature!(LivePlan::description => fn(&LivePlan) -> String);
signature!(LivePlan::hash => fn(&LivePlan) -> String);
signature!(LivePlan::inverse => fn(&LivePlan) -> Option<LiveAct>);
signature!(LivePlan::kafka_command => fn(&LivePlan, &str) -> String);
signature!(LivePlan::loses_nothing => fn(&LivePlan) -> bool);
signature!(LivePlan::object => fn(&LivePlan) -> String);
signature!(LivePlan::topic => for<'this> fn(&'this LivePlan) -> Option<&'this str>);

fields!(krescue::plan::LogConfig { index_interval_bytes: i32, segment_index_bytes: i32, segment_bytes: i32, preallocate:
    bool, compact: bool });
implements!(krescue::plan::LogConfig: Auto + Clone + Copy + Debug + Default + DeserializeOwned + Eq + Hash + PartialEq +
    Serialize);
signature!(krescue::plan::LogConfig::is_compact => fn(&str) -> bool);
signature!(krescue::plan::LogConfig::limits => fn(&krescue::plan::LogConfig) -> SegmentLimits);

fields!(LogDirPlan { path: PathBuf, stop: StopState, hand_over: HandOver, recovery_points: Option<Vec<CheckpointEntry>>,
    lowered: Option<LoweredCheckpoints>, log_starts: Option<Vec<CheckpointEntry>>, arrival: Option<MovedCheckpoints>,
    departure: Option<MovedCheckpoints>, removes_marker: bool, findings: Vec<Finding>, partitions: Vec<PartitionPlan>,
    stamps: Vec<FileStamp>, mends: Vec<Mend>, undo: Option<DirUndo> });
implements!(LogDirPlan: Auto + Clone + Debug + DeserializeOwned + PartialEq + Serialize);

fields!(LossDecision { reason: AskReason, lost_bytes: u64, lost_records: Option<u64>, lost_segments: u64, accepted:
    bool, decided: OnLoss, replicas: Option<Box<ReplicaEvidence>>, no_set_aside: Option<String> });
alias!(krescue::plan::Ask = LossDecision);
implements!(LossDecision: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(LossDecision::can_cut_here => fn(&LossDecision) -> bool);
signature!(LossDecision::can_leave => fn(&LossDecision) -> bool);

fields!(LoweredCheckpoints { recovery_points: Option<Vec<CheckpointEntry>>, high_watermarks:
    Option<Vec<CheckpointEntry>>, cleaner_offsets: Option<Vec<CheckpointEntry>> });
implements!(LoweredCheckpoints: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);

variants!(Mend { Write { file: String, text: String, replaces: Option<u64>, reason: String }, SetOwner { file: String,
    from: FileOwner, to: FileOwner, reason: String }, RemoveDir { name: String, owner: FileOwner, reason: String },
    CreateDir { name: String, owner: FileOwner }, RenameDir { name: String, to: String, reason: String } });
alias!(krescue::plan::Repair = Mend);
implements!(Mend: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(Mend::backwards => fn(&Mend) -> Option<Mend>);
signature!(Mend::inverse => fn(&Mend) -> Option<Mend>);
signature!(Mend::name => for<'this> fn(&'this Mend) -> &'this str);
signature!(Mend::reason => for<'this> fn(&'this Mend) -> &'this str);

fields!(MirrorBelow { mirror: String, partition: TopicPartition, copied: Option<Offset>, uncopied: u64, last_sync:
    Option<Timestamp> });
implements!(MirrorBelow: Auto + Clone + Debug + DeserializeOwned + Eq + Ord + PartialEq + PartialOrd + Serialize);

fields!(MovedCheckpoints { recovery_points: Option<Vec<CheckpointEntry>>, log_starts: Option<Vec<CheckpointEntry>>,
    high_watermarks: Option<Vec<CheckpointEntry>>, cleaner_offsets: Option<Vec<CheckpointEntry>> });
implements!(MovedCheckpoints: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(NewestLog { topic: String, partition: i32, leader_epoch: LeaderEpoch, log_end_offset: Offset, newest_on:
    Vec<i32>, behind: Vec<Behind>, not_told: Vec<i32> });
implements!(NewestLog: Auto + Clone + Debug + Eq + PartialEq + Serialize);

variants!(OnLoss { Ask, LikeKafka, CutHere, Leave, SetAside, Salvage });
implements!(OnLoss: Auto + Clone + Copy + Debug + Default + DeserializeOwned + Eq + Hash + PartialEq + Serialize);

fields!(PartitionPlan { dir_name: String, topic_partition: Option<TopicPartition>, verdict: Verdict, findings:
    Vec<Finding>, steps: Vec<Step>, segments: Vec<SegmentSummary>, log_start_offset: Option<Offset>, log_end_offset:
    Option<Offset>, recovery_point: Option<Offset>, high_watermark: Option<Offset>, config: krescue::plan::LogConfig,
    scan_bytes: u64, stamps: Vec<FileStamp> });
implements!(PartitionPlan: Auto + Clone + Debug + DeserializeOwned + PartialEq + Serialize);
signature!(PartitionPlan::of => fn(String, Option<TopicPartition>, Verdict) -> PartitionPlan);

variants!(PlanAct { Recover, Truncate, CleanUp, Mend, Salvage, Metadata { 0: MetadataMethod }, Move });
alias!(krescue::plan::PlanKind = PlanAct);
implements!(PlanAct: Auto + Clone + Copy + Debug + Default + DeserializeOwned + Eq + Hash + PartialEq + Serialize);

fields!(Policy { broken: Option<String>, read_only: Option<krescue::plan::Rule<()>>, no_yes_to_all:
    Option<krescue::plan::Rule<()>>, no_like_kafka: Option<krescue::plan::Rule<()>>, no_classes:
    Vec<krescue::plan::Rule<Class>>, state_dir: Option<krescue::plan::Rule<PathBuf>>, quarantine:
    Option<krescue::plan::Rule<PathBuf>> });
implements!(Policy: Auto + Clone + Debug + Default + Eq + PartialEq);
signature!(Policy::forbids_acting => fn(&Policy) -> Option<String>);
signature!(Policy::forbids => fn(&Policy, PolicyRequest<'_>) -> Option<String>);
signature!(Policy::forbids_changes => fn(&Policy) -> Option<String>);
signature!(Policy::forbids_like_kafka => fn(&Policy) -> Option<String>);
signature!(Policy::forbids_yes_to_all => fn(&Policy) -> Option<String>);

fields!(where['a] PolicyRequest<'a> { plan: &'a RecoveryPlan, yes_to_all: bool, state_dir: &'a Path });
alias!(where['a] krescue::plan::Wish<'a> = PolicyRequest<'a>);
compiles!(trait Pinned: Auto + Clone + Copy + Debug {} impl<'a> Pinned for PolicyRequest<'a> {});

variants!(Quarantine { Regenerable, Keep });
implements!(Quarantine: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + Hash + PartialEq + Serialize);

fields!(QuorumOutlook { voters: Vec<i32>, voters_source: String, present: Vec<i32>, needed: usize, can_form:
    Option<bool>, newest_epoch: LeaderEpoch, newest_end: Offset });
implements!(QuorumOutlook: Auto + Clone + Debug + Eq + PartialEq + Serialize);

variants!(RecordsTo { Offset { 0: Offset }, Time { 0: Timestamp }, Free { 0: u64 } });
implements!(RecordsTo: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(RecoveryInputs { topic_partition: TopicPartition, version: KafkaVersion, now: Timestamp,
    producer_id_expiration_ms: i64, stop: StopState, recovery_point: Option<Offset>, log_start_offset: Option<Offset>,
    high_watermark: Option<Offset>, config: krescue::plan::LogConfig, on_loss: OnLoss, hand_over: HandOver,
    checkpoint_io_error: bool, truncation: Option<TruncationTarget>, replicas: Option<ReplicaEvidence>, quarantine:
    Option<PathBuf> });
implements!(RecoveryInputs: Auto + Clone + Debug + Eq + PartialEq);
signature!(RecoveryInputs::is_clean => fn(&RecoveryInputs) -> bool);
signature!(RecoveryInputs::log_start_or_zero => fn(&RecoveryInputs) -> Offset);
signature!(RecoveryInputs::recovery_point_or_zero => fn(&RecoveryInputs) -> Offset);

fields!(RecoveryPlan { schema: u32, act: PlanAct, kafka_version: KafkaVersion, version_source: String, now: Timestamp,
    hand_over: HandOver, quarantine: Option<PathBuf>, undoes: Option<String>, beside_broker: bool, log_dirs:
    Vec<LogDirPlan> });
implements!(RecoveryPlan: Auto + Clone + Debug + DeserializeOwned + PartialEq + Serialize);
signature!(RecoveryPlan::class => fn(&RecoveryPlan) -> Option<Class>);
compiles!(fn pin<'this>(this: &'this RecoveryPlan) -> impl Iterator<Item = &'this PartitionPlan> {
    RecoveryPlan::partitions(this) });

fields!(ReplicaEvidence { broker: Option<i32>, isr: Vec<i32>, leader: Option<i32>, as_of: Timestamp, source:
    EvidenceSource, ends: Vec<(i32, Offset)> });
implements!(ReplicaEvidence: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(ReplicaEvidence::others_in_words => fn(&ReplicaEvidence) -> Option<String>);
signature!(ReplicaEvidence::elsewhere => fn(&ReplicaEvidence, Timestamp) -> String);
signature!(ReplicaEvidence::finding => fn(&ReplicaEvidence, Timestamp) -> Finding);
signature!(ReplicaEvidence::forbids_set_aside => fn(&ReplicaEvidence, Timestamp) -> Option<String>);
compiles!(fn pin<'this>(this: &'this ReplicaEvidence) -> impl Iterator<Item = i32> + 'this {
    ReplicaEvidence::others(this) });
signature!(ReplicaEvidence::others_text => fn(&ReplicaEvidence) -> Option<String>);
signature!(ReplicaEvidence::source => fn(&ReplicaEvidence, Timestamp) -> String);

fields!(ReplicaMove { partition: TopicPartition, from: String, to: String, bytes: u64, replicas: Vec<i32>; .. });
implements!(ReplicaMove: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(ReplicaMoves { broker: i32, moves: Vec<ReplicaMove>; .. });
implements!(ReplicaMoves: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(ReplicaSize { broker: i32, partition: i32, bytes: u64, log_start: Option<Offset> });
implements!(ReplicaSize: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(where[T] krescue::plan::Rule<T> { value: T, place: String });
compiles!(trait Pinned: Clone {} impl<T: Clone> Pinned for krescue::plan::Rule<T> {});
compiles!(trait Pinned: Eq {} impl<T: Eq> Pinned for krescue::plan::Rule<T> {});
compiles!(trait Pinned: PartialEq {} impl<T: PartialEq> Pinned for krescue::plan::Rule<T> {});
compiles!(trait Pinned: Debug {} impl<T: Debug> Pinned for krescue::plan::Rule<T> {});
compiles!(trait Pinned: Send {} impl<T> Pinned for krescue::plan::Rule<T> where T: Send {});
compiles!(trait Pinned: Sync {} impl<T> Pinned for krescue::plan::Rule<T> where T: Sync {});
compiles!(trait Pinned: Unpin {} impl<T> Pinned for krescue::plan::Rule<T> where T: Unpin {});
compiles!(trait Pinned: RefUnwindSafe {} impl<T> Pinned for krescue::plan::Rule<T> where T: RefUnwindSafe {});
compiles!(trait Pinned: UnwindSafe {} impl<T> Pinned for krescue::plan::Rule<T> where T: UnwindSafe {});

fields!(SegmentSummary { base_offset: Offset, next_offset: Option<Offset>, bytes: u64, valid_bytes: Option<u64>,
    batches: u64, records: u64, largest_timestamp: Option<Timestamp>, scanned: bool });
implements!(SegmentSummary: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(Step { file: String, action: StepAction, quarantine: Quarantine, after_sync: bool, reason: String });
implements!(Step: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(Step::removed_bytes => fn(&Step) -> u64);

variants!(StepAction { Remove { len: u64 }, SetLen { from: u64, to: u64 }, Write { content: Content, replaces:
    Option<u64> }, CopyPart { source: String, start: u64, len: u64, replaces: Option<u64> }, Allocate { len: u64,
    replaces: Option<u64> }, RemoveDir, Rename { to: String }, Restore { kept: Box<KeptFile>, replaces: Option<u64> },
    Append { from: u64, to: u64, kept: Box<KeptFile> }, CopyOut { to: PathBuf, len: u64, allocated: u64 }, MoveDir {
    from: PathBuf, to: PathBuf }, SetOwner { from: Box<FileOwner>, to: Box<FileOwner> } });
implements!(StepAction: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

variants!(StopState { Clean, Unclean });
implements!(StopState: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + Hash + PartialEq + Serialize);

fields!(TransactionAbort { partition: TopicPartition, start_offset: Offset, producer_id: ProducerId, producer_epoch:
    ProducerEpoch; .. });
implements!(TransactionAbort: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(Truncation { asked: TruncationTarget, offset: Offset, end_before: Offset, active_base: Offset,
    active_base_before: Offset, lost_bytes: u64, lost_records: Option<u64>, lost_segments: u64 });
implements!(Truncation: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(TruncationForecast { log_end: Offset, cut_to: Offset, records: u64, acknowledged: u64, epoch:
    Option<LeaderEpoch>, cause: Option<CutCause> });
implements!(TruncationForecast: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

implements!(TruncationSearch: Auto + Clone + Debug);
signature!(TruncationSearch::answer => fn(&mut TruncationSearch, LeaderAnswer));
signature!(TruncationSearch::forecast => fn(&TruncationSearch) -> TruncationForecast);
signature!(TruncationSearch::new => fn(FollowerLog, LeaderLog) -> TruncationSearch);
signature!(TruncationSearch::question => fn(&TruncationSearch) -> Option<LeaderEpoch>);

variants!(TruncationTarget { Offset { 0: Offset }, HighWatermark, LastStable, Epoch { 0: LeaderEpoch } });
implements!(TruncationTarget: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + Hash + PartialEq + Serialize);
signature!(TruncationTarget::is_mark => fn(TruncationTarget) -> bool);
signature!(TruncationTarget::words => fn(TruncationTarget) -> String);
signature!(TruncationTarget::label => fn(TruncationTarget) -> String);
signature!(TruncationTarget::uses_checkpoint => fn(TruncationTarget) -> bool);

variants!(Verdict { Nothing, Recover, Mend, TakeBack, Ask { 0: LossDecision }, Truncate { 0: Truncation }, Delete { 0:
    Deletion }, Move { 0: Relocation }, Salvage { 0: Box<Salvage> }, Refused { cause: String }, Unreadable { cause:
    String }, Skipped { why: String } });
implements!(Verdict: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(Verdict::is_left => fn(&Verdict) -> bool);
signature!(Verdict::is_applied => fn(&Verdict) -> bool);
signature!(Verdict::is_unresolved => fn(&Verdict) -> bool);
signature!(Verdict::reaches_end => fn(&Verdict) -> bool);
signature!(Verdict::salvage => for<'this> fn(&'this Verdict) -> Option<&'this Salvage>);

fields!(Alternative { class: Class, freed: u64, act: AlternativeAction });
alias!(krescue::plan::cleanup::OtherWay = Alternative);
implements!(Alternative: Auto + Clone + Debug + Eq + PartialEq);

variants!(AlternativeAction { Shorten { topic: String, limits: WhatIf }, Move { partition: TopicPartition, to: PathBuf }
    });
alias!(krescue::plan::cleanup::WayAct = AlternativeAction);
implements!(AlternativeAction: Auto + Clone + Debug + Eq + PartialEq);

variants!(CleanupChoice { Leftover { 0: usize }, Segments { log: usize, count: usize, cost: DeletionCost, freed: u64 }
    });
implements!(CleanupChoice: Auto + Clone + Debug + Eq + PartialEq);

variants!(CleanupGoal { Leftovers, Strays, PastRetention, Free { 0: u64 } });
alias!(krescue::plan::cleanup::CleanupWish = CleanupGoal);
implements!(CleanupGoal: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(CleanupPlan { choices: Vec<CleanupChoice>, freed: u64, missing: u64, uploaded: BTreeSet<usize> });
implements!(CleanupPlan: Auto + Clone + Debug + Default + Eq + PartialEq);
signature!(CleanupPlan::segments => fn(&CleanupPlan) -> BTreeMap<usize, (usize, DeletionCost)>);

fields!(Deletion { cost: DeletionCost, freed: u64, lost_bytes: u64, lost_offsets: Option<u64>, deleted_segments: u64,
    log_start_before: Option<Offset>, removes_dir: bool, groups: Option<Vec<GroupBelow>> });
implements!(Deletion: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

variants!(DeletionCost { Leftover { 0: UsageKind }, Uploaded, Stray, PastRetention, Records });
implements!(DeletionCost: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + Hash + Ord + PartialEq + PartialOrd +
    Serialize);
signature!(DeletionCost::words => fn(DeletionCost) -> String);
signature!(DeletionCost::class => fn(DeletionCost) -> Class);
signature!(DeletionCost::label => fn(DeletionCost) -> String);

fields!(FreeableLog { log_dir: PathBuf, dir_name: String, topic_partition: TopicPartition, log_start_offset: Offset,
    log_end_offset: Option<Offset>, segments: Vec<FreeableSegment>, mirrors: Vec<MirrorCopy>, unknown_mirrors:
    Vec<String>, presumed_past: usize });
implements!(FreeableLog: Auto + Clone + Debug + Eq + PartialEq);
signature!(FreeableLog::doubt_verdicts => fn(&mut FreeableLog));
signature!(FreeableLog::mirrored_by => fn(FreeableLog, Vec<MirrorCopy>, Vec<String>) -> FreeableLog);

fields!(FreeableSegment { base_offset: Offset, next_offset: Offset, bytes: u64, freed: u64, largest_timestamp:
    Timestamp, past_retention: bool });
implements!(FreeableSegment: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(GroupCommits { committed: BTreeMap<TopicPartition, BTreeMap<String, Offset>>, read: BTreeSet<i32>, partitions:
    Option<i32>, unread: Vec<String>, is_unasked: bool });
implements!(GroupCommits: Auto + Clone + Debug + Default + Eq + PartialEq);
signature!(GroupCommits::unasked => fn() -> GroupCommits);
signature!(GroupCommits::below => fn(&GroupCommits, &TopicPartition, Offset) -> Option<Vec<GroupBelow>>);
signature!(GroupCommits::gaps => fn(&GroupCommits) -> Option<String>);
signature!(GroupCommits::skipped => fn() -> GroupCommits);

fields!(Leftover { log_dir: PathBuf, dir_name: String, files: Vec<String>, kind: UsageKind, removes_dir: bool,
    allocated: u64, log_bytes: u64, proof: LeftoverProof });
alias!(krescue::plan::cleanup::StaleFiles = Leftover);
implements!(Leftover: Auto + Clone + Debug + Eq + PartialEq);

variants!(LeftoverProof { Proved, Missing { 0: String } });
alias!(krescue::plan::cleanup::StaleProof = LeftoverProof);
implements!(LeftoverProof: Auto + Clone + Debug + Eq + PartialEq);

fields!(MirrorCopy { mirror: String, copied: Option<Offset>, last_sync: Option<Timestamp> });
implements!(MirrorCopy: Auto + Clone + Debug + Eq + PartialEq);
signature!(MirrorCopy::uncopied => fn(&MirrorCopy, Offset, Offset) -> u64);

fields!(MoveDestination { dir: PathBuf, bytes: u64 });
alias!(krescue::plan::cleanup::Room = MoveDestination);
implements!(MoveDestination: Auto + Clone + Debug + Eq + PartialEq);

fields!(PartitionBytes { partition: TopicPartition, allocated: u64 });
implements!(PartitionBytes: Auto + Clone + Debug + Eq + PartialEq);

signature!(krescue::plan::cleanup::freeable => fn(&LogFacts, &RetentionLimits, &LogRetention) -> Option<FreeableLog>);

signature!(krescue::plan::cleanup::groups_in_words => fn(&[GroupBelow]) -> String);
signature!(krescue::plan::cleanup::groups_text => fn(&[GroupBelow]) -> String);

compiles!(fn pin(partitions: &[PartitionBytes], destinations: &[MoveDestination], target: u64, class: impl
    Fn(&TopicPartition) -> Option<Class>) -> Vec<Alternative> { krescue::plan::cleanup::move_alternatives(partitions,
    destinations, target, class) });
compiles!(fn pin(partitions: &[PartitionBytes], destinations: &[MoveDestination], target: u64, class: impl
    Fn(&TopicPartition) -> Option<Class>) -> Vec<Alternative> { krescue::plan::cleanup::move_ways(partitions,
    destinations, target, class) });

signature!(krescue::plan::cleanup::past_retention => fn(&LogFacts, &LogRetention, bool) -> Option<FreeableLog>);

signature!(krescue::plan::cleanup::plan_cleanup => fn(CleanupGoal, &[Leftover], &[FreeableLog]) -> CleanupPlan);

signature!(krescue::plan::cleanup::retention_alternatives => fn(&[RetainedLog], &[PathBuf], Timestamp, u64) ->
    Vec<Alternative>);
signature!(krescue::plan::cleanup::shorten_ways => fn(&[RetainedLog], &[PathBuf], Timestamp, u64) -> Vec<Alternative>);

signature!(krescue::plan::freed_by_broker => fn(&[ReplicaSize], &[ReplicaSize]) -> Vec<BrokerFreed>);

variants!(MetadataMethod { RemoveFiles, Refetch, Copy, Merge, MergeWithLoss, Rebuild, SingleVoter, RestoreStrays; _ });
implements!(MetadataMethod: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + Hash + PartialEq + Serialize);

signature!(krescue::plan::parse_rate => fn(&str) -> Result<u64, String>);
signature!(krescue::settings::parse_rate => fn(&str) -> Result<u64, String>);
signature!(krescue::format::quantity::parse_rate => fn(&str) -> Result<u64, String>);

signature!(krescue::plan::parse_size => fn(&str) -> Result<u64, String>);
signature!(krescue::settings::parse_size => fn(&str) -> Result<u64, String>);
signature!(krescue::format::quantity::parse_size => fn(&str) -> Result<u64, String>);

signature!(krescue::plan::parse_topic_setting => fn(&str) -> Result<(String, String), String>);

signature!(krescue::plan::plan_cold_start => fn(&[DownHost]) -> ColdStartPlan);

constant!(krescue::plan::preflight::ASSUMED => BootRates);
constant!(krescue::plan::preflight::ASSUMED_RATES => BootRates);

fields!(Access { uid: u32, gid: u32, mode: u32 });
implements!(Access: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);

variants!(AtBoot { Nothing, TakesLonger, FailsLater, CleanerDies, ServesSome, MarksStray, DirOffline, Exits,
    EmptiesSegments });
alias!(krescue::plan::preflight::StartupEffect = AtBoot);
implements!(AtBoot: Auto + Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd + Serialize);
signature!(AtBoot::severity => fn(AtBoot) -> Severity);

fields!(BootFacts { version: KafkaVersion, now: Timestamp, config: ConfigFacts, user: Option<BootUser>, dirs:
    Vec<LogDirFacts>, host: HostFacts, image: Option<Arc<MetadataImage>> });
alias!(krescue::plan::preflight::StartupFacts = BootFacts);
implements!(BootFacts: Auto + Clone + Debug);
signature!(BootFacts::ends_with => fn(&BootFacts, &Path) -> bool);
signature!(BootFacts::empties_on_io_error => fn(&BootFacts) -> bool);
signature!(BootFacts::exits_on_failure_of => fn(&BootFacts, &Path) -> bool);

fields!(BootRates { thread: f64, disk: f64, per_log: f64 });
alias!(krescue::plan::preflight::StartupRates = BootRates);
implements!(BootRates: Auto + Clone + Copy + Debug + PartialEq);

fields!(BootTime { threads: usize, seconds: f64, slowest: Option<PathBuf> });
alias!(krescue::plan::preflight::StartupTime = BootTime);
implements!(BootTime: Auto + Clone + Debug + PartialEq);

fields!(BootUser { uid: u32, gids: Vec<u32>, name: String, source: String });
alias!(krescue::plan::preflight::StartupUser = BootUser);
implements!(BootUser: Auto + Clone + Debug + Eq + PartialEq);
signature!(BootUser::may => fn(&BootUser, Access, u32) -> bool);

fields!(CheckpointFacts { name: &'static str, file: SmallFile, tmp: SmallFile });
implements!(CheckpointFacts: Auto + Clone + Debug);

fields!(ConfigFacts { file: Option<PathBuf>, node_id: Option<i32>, metadata_dir: Option<PathBuf>, metadata:
    MetadataKept, log_dirs_line: Option<usize>, ports: Vec<PortFacts>, controllers: Vec<ControllerFacts>, dedupe_buffer:
    Option<u64>, is_dynamic_controller: bool });
implements!(ConfigFacts: Auto + Clone + Debug + Default);
signature!(ConfigFacts::is_kraft => fn(&ConfigFacts) -> bool);

fields!(ControllerFacts { address: String, key: &'static str, is_self: bool, refused: Option<String> });
implements!(ControllerFacts: Auto + Clone + Debug + Eq + PartialEq);

fields!(DirReads { dir: PathBuf, logs: Vec<(String, u64)>, count: u64 });
implements!(DirReads: Auto + Clone + Debug + Eq + PartialEq);

variants!(krescue::plan::preflight::DirState { Listed, Missing, NotADir, Unreadable { 0: String } });
implements!(krescue::plan::preflight::DirState: Auto + Clone + Debug + Eq + PartialEq);

fields!(EntryFacts { name: String, kind: EntryKind, access: Access, len: u64, mtime_ns: i64, inode: u64, children:
    Option<u64> });
implements!(EntryFacts: Auto + Clone + Debug + Eq + PartialEq);

fields!(ExpectedMount { mount_point: PathBuf, source: String, told_by: String, is_mounted: bool, error: Option<String>
    });
implements!(ExpectedMount: Auto + Clone + Debug + Eq + PartialEq);

variants!(Fix { Dir { 0: Mend }, Log { 0: Step } });
implements!(Fix: Auto + Clone + Debug + Eq + PartialEq);

fields!(FixInputs { version_source: String, quarantine: Option<PathBuf> });
implements!(FixInputs: Auto + Clone + Debug);

variants!(Grace { Seconds { seconds: u64, source: String }, Unlimited { 0: String }, Container });
implements!(Grace: Auto + Clone + Debug + Default + Eq + PartialEq);

fields!(HostFacts { open_files: Option<Limit>, map_count: Option<u64>, heap: Option<Limit>, mounts: Vec<ExpectedMount>,
    clock: Option<Timestamp> });
implements!(HostFacts: Auto + Clone + Debug + Default);

fields!(Limit { value: u64, source: String });
implements!(Limit: Auto + Clone + Debug + Eq + PartialEq);

variants!(LockFacts { Absent, Free, Held { 0: Option<u32> }, Unknown });
implements!(LockFacts: Auto + Clone + Debug + Eq + PartialEq);

fields!(LogDirFacts { path: PathBuf, has_logs: bool, state: krescue::plan::preflight::DirState, access: Access, volume:
    Option<krescue::plan::preflight::VolumeFacts>, entries: Vec<EntryFacts>, meta: SmallFile, checkpoints:
    Vec<CheckpointFacts>, lock: LockFacts, partitions: Vec<PartitionFacts>, quorum_state: SmallFile });
implements!(LogDirFacts: Auto + Clone + Debug);
signature!(LogDirFacts::entry => for<'this> fn(&'this LogDirFacts, &str) -> Option<&'this EntryFacts>);
signature!(LogDirFacts::is_clean => fn(&LogDirFacts) -> bool);
compiles!(fn pin<'this>(this: &'this LogDirFacts) -> impl Iterator<Item = &'this PartitionFacts> {
    LogDirFacts::logs(this) });

variants!(MetadataKept { ZooKeeper, Quorum, HereAlone });
alias!(krescue::plan::preflight::MetadataStore = MetadataKept);
implements!(MetadataKept: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);

fields!(PartitionFacts { dir_name: String, parsed: DirName, access: Access, unreadable: Option<String>, entries:
    Vec<EntryFacts>, metadata: SmallFile, epochs: SmallFile, epochs_in_log: Option<Vec<EpochEntry>>, recovery_point:
    Offset, gaps: GapSearch });
implements!(PartitionFacts: Auto + Clone + Debug);
signature!(PartitionFacts::bytes => fn(&PartitionFacts) -> u64);
signature!(PartitionFacts::is_metadata_log => fn(&PartitionFacts) -> bool);
signature!(PartitionFacts::scanned => fn(&PartitionFacts) -> Vec<krescue::plan::preflight::SegmentFacts>);
signature!(PartitionFacts::segments => fn(&PartitionFacts) -> Vec<krescue::plan::preflight::SegmentFacts>);

fields!(PortFacts { listener: String, is_controller: bool, refused: Option<String> });
implements!(PortFacts: Auto + Clone + Debug + Eq + PartialEq);

fields!(Problem { rule: &'static str, dir: Option<PathBuf>, partition: Option<String>, finding: Finding, line:
    Option<usize>, at_boot: AtBoot, fixes: Vec<Fix> });
implements!(Problem: Auto + Clone + Debug + Eq + PartialEq);
signature!(Problem::dir => fn(Problem, &Path) -> Problem);
compiles!(fn pin(this: Problem, name: impl Into<String>) -> Problem { Problem::file(this, name) });
compiles!(fn pin(this: Problem, fixes: impl IntoIterator<Item = Fix>) -> Problem { Problem::fix(this, fixes) });
signature!(Problem::line => fn(Problem, Option<usize>) -> Problem);
signature!(Problem::loses => fn(Problem, u64) -> Problem);
compiles!(fn pin(code: FindingCode, at_boot: AtBoot, text: impl Into<String>) -> Problem { Problem::new(code, at_boot,
    text) });
compiles!(fn pin(this: Problem, next: impl Into<String>) -> Problem { Problem::next(this, next) });
signature!(Problem::partition => fn(Problem, &str) -> Problem);
signature!(Problem::severity => fn(Problem, Severity) -> Problem);

constant!(krescue::plan::preflight::RULES => &'static [krescue::plan::preflight::Rule]);

fields!(krescue::plan::preflight::Rule { name: &'static str, check: fn(&BootFacts) -> Vec<Problem> });
implements!(krescue::plan::preflight::Rule: Auto + Clone + Copy + Debug);

fields!(krescue::plan::preflight::SegmentFacts { base_offset: Offset, bytes: u64, index: Option<u64>, mtime_ns: i64 });
implements!(krescue::plan::preflight::SegmentFacts: Auto + Clone + Copy + Debug + Eq + PartialEq);

variants!(SmallFile { Missing, Bytes { 0: Vec<u8> }, Unreadable { 0: String } });
implements!(SmallFile: Auto + Clone + Debug + Default + Eq + PartialEq);
signature!(SmallFile::bytes => for<'this> fn(&'this SmallFile) -> Option<&'this [u8]>);

fields!(StopFacts { grace: Grace, signal: Option<(String, String)>, controlled_shutdown: Option<bool>, retry_keys:
    Vec<&'static str>, min_isr: Option<i32>, dirty_bytes: Option<u64>, runs: bool });
implements!(StopFacts: Auto + Clone + Debug + Default + Eq + PartialEq);

variants!(VolumeBacking { Disk, Elsewhere, Memory });
alias!(krescue::plan::preflight::VolumeKept = VolumeBacking);
implements!(VolumeBacking: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(krescue::plan::preflight::VolumeFacts { device: u64, mount_point: PathBuf, fs_type: String, options: String,
    read_only: bool, kept: VolumeBacking, available: u64, free: u64, block: u64, free_inodes: Option<u64> });
implements!(krescue::plan::preflight::VolumeFacts: Auto + Clone + Debug + Eq + PartialEq);

signature!(krescue::plan::preflight::boot_time => fn(&[DirReads], usize, BootRates) -> BootTime);
signature!(krescue::plan::preflight::estimate_startup_time => fn(&[DirReads], usize, BootRates) -> BootTime);

signature!(krescue::plan::preflight::check_boot => fn(&BootFacts) -> Vec<Problem>);
signature!(krescue::plan::preflight::check_startup => fn(&BootFacts) -> Vec<Problem>);

signature!(krescue::plan::preflight::check_failed => fn(&BootFacts, &Path) -> Result<Vec<Problem>, String>);

signature!(krescue::plan::preflight::check_stop => fn(&BootFacts, &StopFacts) -> Vec<Problem>);

signature!(krescue::plan::preflight::crash_cost => fn(&BootFacts, bool) -> u64);

compiles!(fn pin(facts: &BootFacts, unclean: impl Fn(&LogDirFacts) -> bool) -> Vec<DirReads> {
    krescue::plan::preflight::dir_reads(facts, unclean) });

signature!(krescue::plan::preflight::failed_verdict => fn(&BootFacts, &Path) -> String);

signature!(krescue::plan::preflight::needs_log_epochs => fn(&SmallFile) -> bool);

signature!(krescue::plan::preflight::plan_fixes => fn(&BootFacts, &[Problem], FixInputs) -> RecoveryPlan);

signature!(krescue::plan::preflight::stop_seconds => fn(&BootFacts, &StopFacts) -> u64);

signature!(krescue::plan::preflight::stop_verdict => fn(&BootFacts, &[Problem]) -> String);

fields!(CutRequest { log: LogPart, from: Position, timestamps_from: Position, target: Offset, search: OffsetSearch });
implements!(CutRequest: Auto + Clone + Debug + Eq + Hash + PartialEq);

fields!(LogPart { file: String, start: u64, len: u64 });
implements!(LogPart: Auto + Clone + Debug + Eq + Hash + PartialEq);

fields!(LookupRequest { file: String, len: u64, base_offset: Offset, offset: Offset });
implements!(LookupRequest: Auto + Clone + Debug + Eq + Hash + PartialEq);

variants!(Need { Read { file: String }, Lookup { 0: LookupRequest }, Scan { 0: Vec<ScanRequest> }, Replay { 0:
    ReplayRequest }, Walk { 0: WalkRequest }, Cut { 0: CutRequest }, Split { 0: SplitRequest }, Done });
implements!(Need: Auto + Clone + Debug + Eq + PartialEq);

implements!(Recovery: Auto + Debug);
signature!(Recovery::finish_plan => fn(Recovery) -> PartitionPlan);
compiles!(fn pin(dir_name: impl Into<String>, listing: Vec<DirEntry>, inputs: RecoveryInputs) -> Recovery {
    Recovery::new(dir_name, listing, inputs) });
signature!(Recovery::next => fn(&mut Recovery) -> Need);
signature!(Recovery::supply_cut => fn(&mut Recovery, &CutRequest, CutFound));
signature!(Recovery::supply_file => fn(&mut Recovery, &str, Option<Vec<u8>>));
signature!(Recovery::supply_lookup => fn(&mut Recovery, &LookupRequest, Position));
signature!(Recovery::supply_replay => fn(&mut Recovery, &ReplayRequest, Replayed));
signature!(Recovery::supply_scan => fn(&mut Recovery, SegmentScan));
signature!(Recovery::supply_split => fn(&mut Recovery, &SplitRequest, Split));
signature!(Recovery::supply_walk => fn(&mut Recovery, &WalkRequest, Walked));

fields!(ReplayRequest { log: LogPart, from: Lookup, to: Option<Lookup>, search: OffsetSearch });
implements!(ReplayRequest: Auto + Clone + Debug + Eq + Hash + PartialEq);

fields!(ScanRequest { base_offset: Offset, log: LogPart, offset_index_file: Option<String>, time_index_file:
    Option<String>, limits: SegmentLimits });
implements!(ScanRequest: Auto + Clone + Debug + Eq + PartialEq);

fields!(SplitRequest { log: LogPart, limits: SegmentLimits, indexing: SplitIndexing });
implements!(SplitRequest: Auto + Clone + Debug + Eq + Hash + PartialEq);

fields!(WalkRequest { log: LogPart, lookup: Lookup, search: OffsetSearch, until: WalkUntil });
implements!(WalkRequest: Auto + Clone + Debug + Eq + Hash + PartialEq);

fields!(FreeCapacity { bytes: Option<u64>, inodes: Option<u64> });
alias!(krescue::plan::relocation::Room = FreeCapacity);
implements!(FreeCapacity: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(Relocation { to: PathBuf, aside: String, copied_bytes: u64, freed: u64, last_copy: bool, bytes: u64 });
implements!(Relocation: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(Relocation::class => fn(&Relocation) -> Class);

fields!(RelocationInputs { topic_partition: TopicPartition, from: PathBuf, to: PathBuf, files: Vec<SourceFile>,
    immovable: Option<String>, same_volume: bool, target: TargetCopy, future_in: Option<PathBuf>, room: FreeCapacity,
    stop: StopState, target_stop: StopState, target_reads: u64, recovery_point: Option<Offset>, log_start_offset:
    Option<Offset>, replicas: Option<ReplicaEvidence>, id: String, now: Timestamp });
implements!(RelocationInputs: Auto + Clone + Debug + Eq + PartialEq);

fields!(RelocationPlan { verdict: Verdict, steps: Vec<Step>, findings: Vec<Finding>, removes_target_marker: bool,
    log_start_offset: Option<Offset>, log_end_offset: Option<Offset> });
implements!(RelocationPlan: Auto + Clone + Debug + PartialEq);

fields!(SourceFile { name: String, len: u64, allocated: u64, is_plain: bool });
implements!(SourceFile: Auto + Clone + Debug + Eq + PartialEq);

variants!(TargetCopy { Nothing, Whole, Other });
implements!(TargetCopy: Auto + Clone + Debug + Eq + PartialEq);

signature!(krescue::plan::relocation::plan_relocation => fn(&RelocationInputs) -> RelocationPlan);

fields!(Amount { segments: u64, bytes: u64 });
implements!(Amount: AddAssign + Auto + Clone + Copy + Debug + Default + Eq + PartialEq);

fields!(BrokerRules { cleaner_enabled: bool, remote_storage: bool, check_interval_ms: i64, cleaner_map_keys: i64 });
implements!(BrokerRules: Auto + Clone + Copy + Debug + Default + Eq + Hash + PartialEq);

fields!(CheckpointTimes { high_watermarks: Option<Timestamp>, log_starts: Option<Timestamp> });
implements!(CheckpointTimes: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);

fields!(CleanerGaveUp { at: String, cause: Option<String> });
implements!(CleanerGaveUp: Auto + Clone + Debug + Eq + PartialEq);

fields!(where['a] CompactionFacts<'a> { log: &'a LogFacts, limits: &'a RetentionLimits, now: Timestamp });
compiles!(trait Pinned: Auto + Clone + Copy + Debug {} impl<'a> Pinned for CompactionFacts<'a> {});
signature!(where['any] <CompactionFacts<'any>>::dirty_part => fn(&CompactionFacts<'any>) -> Option<DirtyPart>);

fields!(DirtyPart { clean_bytes: u64, dirty_bytes: u64, first_dirty: Offset, first_uncleanable: Offset, limited_by:
    RetentionReason, ratio: f64, is_due: bool, dirty_offsets: u64, is_dense: bool, is_passed_over: bool });
implements!(DirtyPart: Auto + Clone + Copy + Debug + PartialEq);

fields!(FactSources { asked: Option<Timestamp>, silence: Option<String>, log_starts: BTreeSet<TopicPartition>, settings:
    BTreeSet<String>, checkpoints: BTreeMap<PathBuf, CheckpointTimes>, metadata: Option<Timestamp>, from_zookeeper: bool
    });
implements!(FactSources: Auto + Clone + Debug + Default + Eq + PartialEq);

variants!(HighWatermark { SoleInSync { 0: Offset }, Told { 0: Offset }, Checkpoint { 0: Offset }, Unknown });
implements!(HighWatermark: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);
signature!(HighWatermark::offset => fn(HighWatermark) -> Option<Offset>);

fields!(HostRetention { logs: Vec<RetainedLog>, broker: BrokerRules, now: Timestamp, is_served: bool });
implements!(HostRetention: Auto + Clone + Debug + PartialEq);
signature!(HostRetention::judge => fn(&HostRetention, WhatIf, &WhatIfScope) -> Vec<LogRetention>);
signature!(HostRetention::topics => fn(&HostRetention, &[LogRetention]) -> Vec<TopicRetention>);

variants!(LeftoverKind { Deleted, Cleaned, Swap });
alias!(krescue::plan::retention::StaleSegmentKind = LeftoverKind);
implements!(LeftoverKind: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);

fields!(LeftoverSegment { base_offset: Option<Offset>, kind: LeftoverKind, bytes: u64, allocated: u64, changed_at:
    Timestamp });
alias!(krescue::plan::retention::StaleSegment = LeftoverSegment);
implements!(LeftoverSegment: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(LogFacts { log_dir: PathBuf, dir_name: String, topic_partition: TopicPartition, role: LogRole, segments:
    Vec<krescue::plan::retention::SegmentFacts>, log_start_offset: Offset, log_end_offset: Option<Offset>,
    high_watermark: HighWatermark, active_since: Option<Timestamp>, cleaner_offset: Option<Offset>, cleaner_written_at:
    Option<Timestamp>, open_transaction: Option<OpenTransaction>, recovered_from: Option<Offset>, leftovers:
    Vec<LeftoverSegment>, findings: Vec<Finding> });
implements!(LogFacts: Auto + Clone + Debug + PartialEq);
signature!(LogFacts::bytes => fn(&LogFacts) -> u64);
signature!(LogFacts::next_offset => fn(&LogFacts, usize) -> Option<Offset>);

fields!(LogRetention { segments: Vec<SegmentRetention>, log_start_offset: Offset, rolls_at: Option<Offset>,
    active_rolls_at: Option<Timestamp>, active_rolls_from: Option<Timestamp>, dirty: Option<DirtyPart>, totals:
    RetentionTotals });
implements!(LogRetention: Auto + Clone + Debug + PartialEq);
signature!(LogRetention::deleted => fn(&LogRetention) -> usize);

variants!(LogRole { Current, Future });
implements!(LogRole: Auto + Clone + Copy + Debug + Default + Eq + Hash + PartialEq);

fields!(OpenTransaction { producer_id: ProducerId, first_offset: Offset, timestamp: Timestamp });
implements!(OpenTransaction: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(Placement { partitions: u64, replicas: u64 });
implements!(Placement: Auto + Clone + Copy + Debug + Eq + PartialEq);

variants!(PolicyEvidence { Known, NeverCompacted, Unknown; _ });
implements!(PolicyEvidence: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(RetainedLog { facts: LogFacts, config: Arc<krescue::cluster::LogConfig>, limits: RetentionLimits, leads:
    Option<bool>, placement: Option<Placement>, gave_up: Option<CleanerGaveUp> });
implements!(RetainedLog: Auto + Clone + Debug + PartialEq);
signature!(RetainedLog::set_limits => fn(&mut RetainedLog, WhatIf));

fields!(RetentionEvidence { time_known: bool, size_known: bool, policy: PolicyEvidence, may_have_remote_data: bool,
    from_other_brokers: bool, uploaded_until: Option<Offset>; .. });
implements!(RetentionEvidence: Auto + Clone + Copy + Debug + Eq + PartialEq);
constant!(RetentionEvidence::COMPLETE => RetentionEvidence);

fields!(RetentionLimits { retention_ms: i64, retention_bytes: i64, policy: CleanupPolicy, tiered: bool, cleaner_enabled:
    bool, cleaner_gave_up: bool, cleaner_map_keys: i64, segment_ms: i64, segment_jitter_ms: i64, min_compaction_lag_ms:
    i64, max_compaction_lag_ms: i64, min_cleanable_dirty_ratio: f64, evidence: RetentionEvidence });
implements!(RetentionLimits: Auto + Clone + Copy + Debug + PartialEq);
signature!(RetentionLimits::most_jitter_ms => fn(&RetentionLimits) -> i64);
signature!(RetentionLimits::deletes => fn(&RetentionLimits) -> bool);
signature!(RetentionLimits::is_visited => fn(&RetentionLimits) -> bool);
signature!(RetentionLimits::max_jitter_ms => fn(&RetentionLimits) -> i64);
signature!(RetentionLimits::of => fn(&str, &krescue::cluster::LogConfig, BrokerRules) -> RetentionLimits);
signature!(RetentionLimits::what_if => fn(RetentionLimits, WhatIf) -> RetentionLimits);

variants!(RetentionReason { LogStart, Size, Time, Active, HighWatermark, FutureTimestamp, OlderSegment, Policy,
    Unlimited, NotUploaded, CleanerOff, CleanerGaveUp, DirtyRatio, Compacted, CompactionLag, OpenTransaction, Deleted,
    Cleaned, Swap, RetentionUnknown });
implements!(RetentionReason: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + Hash + Ord + PartialEq + PartialOrd +
    Serialize);
signature!(RetentionReason::name => fn(RetentionReason) -> &'static str);

fields!(RetentionTotals { all: Amount, delete: Amount, next_day: Amount, held: Amount, keep: Amount, compact: Amount });
implements!(RetentionTotals: AddAssign + Auto + Clone + Copy + Debug + Default + Eq + PartialEq);

variants!(RetentionVerdict { Delete, Keep, Held, Compact, Leftover });
implements!(RetentionVerdict: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + Hash + Ord + PartialEq + PartialOrd
    + Serialize);
signature!(RetentionVerdict::name => fn(RetentionVerdict) -> &'static str);

fields!(krescue::plan::retention::SegmentFacts { base_offset: Offset, bytes: u64, allocated: u64, freed: u64,
    largest_timestamp: Timestamp, time_source: TimeSource });
implements!(krescue::plan::retention::SegmentFacts: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(SegmentRetention { verdict: RetentionVerdict, reason: RetentionReason, also: Option<RetentionReason>, over_ms:
    Option<i64>, over_bytes: Option<i64>, changes_at: Option<Timestamp>, held_by: Option<Offset> });
implements!(SegmentRetention: Auto + Clone + Copy + Debug + Eq + PartialEq);

variants!(TimeSource { TimeIndex, Batches, FileTime });
implements!(TimeSource: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);

fields!(TopicBudget { partitions: u64, replicas: u64, limit: u64, segment_bytes: u64 });
implements!(TopicBudget: Auto + Clone + Copy + Debug + Eq + PartialEq);
signature!(TopicBudget::nominal => fn(TopicBudget) -> u64);
signature!(TopicBudget::of => fn(&RetainedLog) -> Option<TopicBudget>);
signature!(TopicBudget::peak => fn(TopicBudget) -> u64);
signature!(TopicBudget::pending => fn(TopicBudget) -> u64);

fields!(TopicRetention { topic: String, logs: Vec<usize>, totals: RetentionTotals, followed: Amount, held_by:
    Vec<(RetentionReason, Amount)>, kept_by: Vec<(RetentionReason, Amount)> });
implements!(TopicRetention: Auto + Clone + Debug + PartialEq);

fields!(WhatIf { retention_ms: Option<i64>, retention_bytes: Option<i64> });
implements!(WhatIf: Auto + Clone + Copy + Debug + Default + Display + Eq + Hash + PartialEq);
signature!(WhatIf::is_empty => fn(WhatIf) -> bool);
signature!(WhatIf::parse => fn(&str) -> Result<WhatIf, String>);

variants!(WhatIfScope { Partition { 0: TopicPartition }, Topic { 0: String }, Host });
implements!(WhatIfScope: Auto + Clone + Debug + Eq + Hash + PartialEq);
signature!(WhatIfScope::contains => fn(&WhatIfScope, &TopicPartition) -> bool);

signature!(krescue::plan::retention::cleaner_map_keys => fn(i64, i64, f64) -> i64);

signature!(krescue::plan::retention::is_internal => fn(&str) -> bool);

signature!(krescue::plan::retention::parse_retention_bytes => fn(&str) -> Result<i64, String>);

signature!(krescue::plan::retention::parse_retention_ms => fn(&str) -> Result<i64, String>);

signature!(krescue::plan::retention::plan_retention => fn(&LogFacts, &RetentionLimits, Timestamp) -> LogRetention);

implements!(Salvage: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(Salvage::lost_offsets => fn(&Salvage) -> Vec<[Offset; 2]>);
signature!(Salvage::lost_records => fn(&Salvage) -> u64);

variants!(TransactionOutcome { Commit, Abort; _ });
implements!(TransactionOutcome: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

signature!(krescue::plan::size_text => fn(u64) -> String);
signature!(krescue::format::quantity::size_text => fn(u64) -> String);

signature!(krescue::plan::verify_segments => fn(&PartitionPlan, Timestamp) -> Vec<Finding>);

variants!(DirProblem { Missing { cause: String }, NotMounted { mount_point: PathBuf }, Offline { since:
    Option<Timestamp>, cause: Option<String> }, ReadOnly, Failing { errors: u64, last: String }, Cordoned });
implements!(DirProblem: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

variants!(krescue::plan::volumes::DirState { Online, Cordoned, ReadOnly, Failing, Offline, Missing, NotMounted, Unknown
    });
implements!(krescue::plan::volumes::DirState: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + Hash + Ord +
    PartialEq + PartialOrd + Serialize);
signature!(krescue::plan::volumes::DirState::word => fn(krescue::plan::volumes::DirState) -> &'static str);
signature!(krescue::plan::volumes::DirState::label => fn(krescue::plan::volumes::DirState) -> &'static str);

fields!(DirUsage { logs: Vec<LogUsage>, own: Usage, foreign: Vec<ForeignEntry>, is_whole: bool });
implements!(DirUsage: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(DirUsage::by_kind => fn(&DirUsage) -> UsageByKind);

fields!(FileUsage { name: String, kind: UsageKind, base_offset: Option<i64>, is_log: bool, usage: Usage, written_at:
    Timestamp });
implements!(FileUsage: Auto + Clone + Debug + Eq + PartialEq);

fields!(ForeignEntry { name: String, usage: Usage, stops_boot: bool });
implements!(ForeignEntry: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(Growth { bytes_per_s: i64, source: GrowthSource });
implements!(Growth: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

variants!(GrowthSource { Samples, Segments });
implements!(GrowthSource: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(HeldBytes { pid: u32, command: String, files: u64, allocated: u64, largest: PathBuf });
alias!(krescue::plan::volumes::OpenDeletedFiles = HeldBytes);
implements!(HeldBytes: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(LogUsage { name: String, kind: UsageKind, usage: UsageByKind, segments: u64, data: Usage, indexes: Usage, holes:
    u64, written_at: Option<Timestamp>, written: Written, elsewhere: bool, error: Option<String>, gaps: GapSearch });
implements!(LogUsage: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(LogUsage::allocated => fn(&LogUsage) -> u64);
signature!(LogUsage::topic => fn(&LogUsage) -> Option<String>);

fields!(SegmentTimes { base_offset: i64, bytes: u64, written_at: Timestamp });
implements!(SegmentTimes: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(SpaceFacts { total: u64, free: u64, free_root: u64, inodes: Option<u64>, free_inodes: Option<u64> });
implements!(SpaceFacts: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(SpaceFacts::reserved => fn(&SpaceFacts) -> u64);
signature!(SpaceFacts::used => fn(&SpaceFacts) -> u64);
signature!(SpaceFacts::used_percent => fn(&SpaceFacts) -> u64);

fields!(UsedSample { at: Timestamp, volume: String, used: u64 });
implements!(UsedSample: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(krescue::plan::volumes::VolumeFacts { dir: PathBuf, volume: Option<String>, mount_point: Option<PathBuf>,
    fs_type: Option<String>, source: Option<String>, options: String, space: Option<SpaceFacts>, device_bytes:
    Option<u64>, problems: Vec<DirProblem>, usage: DirUsage, held: Vec<HeldBytes> });
implements!(krescue::plan::volumes::VolumeFacts: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(VolumeReport { rows: Vec<VolumeRow>, at: Timestamp, full_at: u64 });
implements!(VolumeReport: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(VolumeReport::findings => fn(&VolumeReport, &VolumeRow) -> Vec<Finding>);
signature!(VolumeReport::growable => fn(&VolumeRow) -> Option<u64>);
signature!(VolumeReport::is_whole => fn(&VolumeReport) -> bool);
signature!(VolumeReport::of => fn(Vec<krescue::plan::volumes::VolumeFacts>, &[UsedSample], Timestamp, u64) ->
    VolumeReport);

fields!(VolumeRow { facts: krescue::plan::volumes::VolumeFacts, state: krescue::plan::volumes::DirState, shares_with:
    Option<PathBuf>, kinds: UsageByKind, foreign: Option<u64>, imbalance: Option<i64>, growth: [Option<Growth>; 2],
    full_in: [Option<u64>; 2], takes_next: bool });
implements!(VolumeRow: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(VolumeRow::is_full => fn(&VolumeRow) -> bool);
signature!(VolumeRow::held => fn(&VolumeRow) -> u64);
signature!(VolumeRow::holes => fn(&VolumeRow) -> u64);
signature!(VolumeRow::kafka => fn(&VolumeRow) -> u64);
signature!(VolumeRow::leftovers => fn(&VolumeRow) -> Usage);
signature!(VolumeRow::sparse_indexes => fn(&VolumeRow) -> u64);

constant!(krescue::plan::volumes::WINDOWS_MS => [i64; 2]);

fields!(Written { minutes: u64, day: u64 });
implements!(Written: Auto + Clone + Copy + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(Written::of => fn(&mut [SegmentTimes], Option<Timestamp>, Timestamp) -> Written);

signature!(krescue::plan::volumes::growth => fn(&[UsedSample], (&str, u64, Timestamp), Option<Written>, usize) ->
    Option<Growth>);
