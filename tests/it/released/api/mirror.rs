//! The public items of `krescue::mirror` at commit `b715774f`. Generated: do not edit.

use foldhash::{HashMap};
use krescue::format::batch::{Frame};
use krescue::format::mirror_record::{OffsetSync};
use krescue::format::properties::{Properties};
use krescue::format::txn_index::{AbortedTxn};
use krescue::mirror::{AclFact, Acls, ByGroup, ByPartition, CannotTranslate, CheckpointFact, ClusterFacts,
    ClusterMetadata, CommitFact, CommittedRecords, ConfigOrigin, ConfigValue, ConnectFile, ConnectFileError, Content,
    CopiedTo, CopyFact, CopyInspectionRequest, CopyProducer, DetailRequest, ExcessFact, FactFinding, FactSource, Facts,
    FailoverPosition, FilterResult, Flow, FlowName, FlowState, FlowStatus, Folded, GroupFacts, Headroom, HeartbeatFact,
    HiddenMirror, HiddenWhy, InternalRecord, InternalTopic, Lint, LintReport, LintSeverity, LiveFacts, LogFacts,
    MirrorProperties, MirrorProperty, MissingPartition, NameFilter, NamePattern, PartitionLag, PartitionSyncs,
    PatternError, PolicyClass, PositionFact, PositionNote, PositionSource, ProducerFact, PromoteStep, ReplicationPolicy,
    RetainedBy, SilentLint, StatusFact, SyncEvent, SyncEventKind, SyncPair, SyncStore, SyncsFacts, SyncsLocation,
    Thinning, TopicMetadata, TopicVerdict, TransactionalIds, Translated, Translation, TranslationReason, UncopiedFact,
    UnlikeFact, VersionSource};
use krescue::terms::{KafkaVersion, LeaderEpoch, Offset, ProducerId, Timestamp, TopicPartition};
use serde::{Serialize};
use serde::de::{DeserializeOwned};
use std::collections::{BTreeMap, BTreeSet};
use std::error::{Error};
use std::fmt::{Debug, Display};
use std::hash::{Hash};

use crate::released::pins::Auto;

items!(krescue: mirror);
items!(krescue::mirror: AclFact, Acls, ByGroup, ByPartition, CannotTranslate, CheckpointFact, ClusterFacts,
    ClusterMetadata, CommitFact, CommittedRecords, ConfigOrigin, ConfigValue, ConnectFile, ConnectFileError, Content,
    CopiedTo, CopyFact, CopyInspectionRequest, CopyLook, CopyProducer, DetailRequest, ExcessFact, FACTS_SCHEMA,
    FactFinding, FactSource, Facts, FailoverPosition, FilterResult, Flow, FlowName, FlowState, FlowStatus, Folded,
    GROUPS_TOPIC, GroupFacts, HEARTBEATS, Headroom, HeartbeatFact, HiddenMirror, HiddenWhy, InternalRecord,
    InternalTopic, Lint, LintReport, LintSeverity, LiveFacts, LogFacts, MirrorEvidence, MirrorProperties,
    MirrorProperty, MissingPartition, NameFilter, NamePattern, PartitionLag, PartitionSyncs, PatternError, PolicyClass,
    PositionFact, PositionNote, PositionSource, ProducerFact, PromoteStep, ReplicationPolicy, RetainedBy, SecondLook,
    SilentLint, SkippedLint, StatusFact, SyncEvent, SyncEventKind, SyncPair, SyncStore, SyncsFacts, SyncsLocation,
    Taken, Thinning, TopicMetadata, TopicVerdict, TransactionalIds, Translated, Translation, TranslationReason,
    UncopiedFact, UnlikeFact, VersionSource, Why, client_properties, copied_to, copy_inspection_requests, copy_looks,
    default_topics_exclude, detail_requests, failover_positions, flow_keys, flow_status, flows_of_connectors,
    flows_of_file, hidden_mirrors, is_consumer_group, known_checkpoint, known_flows, lint, may_be_mirrored,
    partition_lag, partition_syncs, promote_steps, reaches_every_flow, read_again, records_copy_progress, second_look,
    shows_a_mirror, split_list, tells_what_is_copied, translate, translations, unread_syncs, version_of);

fields!(AclFact { topic: String, prefixed: bool, principal: String, operation: String, allows: bool });
implements!(AclFact: Auto + Clone + Debug + DeserializeOwned + Eq + Ord + PartialEq + PartialOrd + Serialize);

variants!(Acls { NoAuthorizer, Rules { 0: Vec<AclFact> } });
implements!(Acls: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

alias!(where[T] krescue::mirror::ByGroup<T> = BTreeMap<String, ByPartition<T>>);

alias!(where[T] krescue::mirror::ByPartition<T> = BTreeMap<String, BTreeMap<i32, T>>);

variants!(CannotTranslate { NoCluster { 0: String }, NoGroups { 0: String }, Filter { 0: String } });
implements!(CannotTranslate: Auto + Clone + Debug + Display + Eq + Error + PartialEq);

fields!(CheckpointFact { upstream: Offset, downstream: Offset, highest_upstream: Offset, timestamp: Timestamp });
implements!(CheckpointFact: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(ClusterFacts { cluster_id: Option<String>, sources: Vec<FactSource>, metadata: Option<ClusterMetadata>, logs:
    ByPartition<LogFacts>, live: Option<LiveFacts>, live_groups: Option<BTreeMap<String, GroupFacts>>, uncopied:
    ByPartition<UncopiedFact>, copies: ByPartition<CopyFact>, transactional_ids: Option<TransactionalIds>, findings:
    Vec<FactFinding> });
implements!(ClusterFacts: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(ClusterFacts::checkpoints => for<'this> fn(&'this ClusterFacts, &str) -> Option<&'this BTreeMap<String,
    ByPartition<CheckpointFact>>>);
signature!(ClusterFacts::connectors => for<'this> fn(&'this ClusterFacts) -> Vec<(&'this str, &'this str, &'this
    BTreeMap<String, String>)>);
signature!(ClusterFacts::content => for<'this> fn(&'this ClusterFacts, &str, i32) -> Option<&'this Content>);
signature!(ClusterFacts::groups => for<'this> fn(&'this ClusterFacts) -> Option<BTreeMap<&'this str, &'this
    GroupFacts>>);
signature!(ClusterFacts::heartbeats => for<'this> fn(&'this ClusterFacts, &str) -> &'this [HeartbeatFact]);
signature!(ClusterFacts::log => for<'this> fn(&'this ClusterFacts, &str, i32) -> Option<&'this LogFacts>);
signature!(ClusterFacts::missing => fn(&ClusterFacts) -> Vec<MissingPartition>);
signature!(ClusterFacts::offset_syncs => for<'this> fn(&'this ClusterFacts, &str) -> Option<&'this SyncsFacts>);
signature!(ClusterFacts::own_alias => fn(&ClusterFacts) -> Option<String>);
signature!(ClusterFacts::partitions => fn(&ClusterFacts, &str) -> Vec<i32>);
signature!(ClusterFacts::position => for<'this> fn(&'this ClusterFacts, &str, &str, i32) -> Option<&'this
    PositionFact>);
signature!(ClusterFacts::put => fn(&mut ClusterFacts, &str, i32, LogFacts));
compiles!(fn pin<'this>(this: &'this ClusterFacts, is_wanted: impl Fn(&str) -> bool) -> Vec<&'this StatusFact> {
    ClusterFacts::statuses(this, is_wanted) });
signature!(ClusterFacts::topic => for<'this> fn(&'this ClusterFacts, &str) -> Option<&'this TopicMetadata>);
signature!(ClusterFacts::topic_config => for<'this> fn(&'this ClusterFacts, &str, &str) -> Option<&'this str>);
signature!(ClusterFacts::topic_setting => for<'this> fn(&'this ClusterFacts, &str, &str) -> Option<&'this str>);
signature!(ClusterFacts::topics => for<'this> fn(&'this ClusterFacts) -> Vec<&'this str>);

fields!(ClusterMetadata { timestamp: Option<Timestamp>, brokers: BTreeMap<i32, Option<String>>, hosts: BTreeMap<i32,
    String>, topics: BTreeMap<String, TopicMetadata> });
implements!(ClusterMetadata: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(CommitFact { offset: Offset, leader_epoch: Option<LeaderEpoch>, metadata: String, timestamp: Option<Timestamp>,
    record_offset: Offset });
implements!(CommitFact: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

implements!(CommittedRecords: Auto);
signature!(CommittedRecords::dropped => fn(&CommittedRecords) -> u64);
signature!(CommittedRecords::is_to_abort => fn(&mut CommittedRecords, ProducerId, Offset));
signature!(CommittedRecords::log_end_offset => fn(&CommittedRecords) -> Option<Offset>);
signature!(CommittedRecords::newest_timestamp => fn(&CommittedRecords) -> Option<Timestamp>);
signature!(CommittedRecords::of_broker => fn() -> CommittedRecords);
signature!(CommittedRecords::on_disk => fn(Vec<AbortedTxn>, Offset) -> CommittedRecords);
signature!(CommittedRecords::push => fn(&mut CommittedRecords, Frame, &[u8], &mut dyn FnMut(&InternalRecord<'_>)) ->
    Result<(), String>);
signature!(CommittedRecords::reaches => fn(&mut CommittedRecords, Offset));

variants!(ConfigOrigin { File { 0: String }, Connectors { topic: String }, Defaults });
implements!(ConfigOrigin: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(ConfigValue { value: String, line: Option<usize> });
implements!(ConfigValue: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(ConnectFile { properties: Properties, version: Option<KafkaVersion>, halted: Vec<(usize, String)>; .. });
implements!(ConnectFile: Auto + Clone + Debug + Eq + PartialEq);
signature!(ConnectFile::parse => fn(&str) -> Result<Option<ConnectFile>, ConnectFileError>);

fields!(ConnectFileError { line: usize, cause: String; .. });
implements!(ConnectFileError: Auto + Clone + Debug + Display + Eq + Error + PartialEq);

fields!(Content { folded: Folded, records: u64, undecodable: u64, first_error: Option<String>, newest_timestamp:
    Option<Timestamp> });
implements!(Content: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(Content::new => fn(InternalTopic, Thinning) -> Content);
signature!(Content::push => fn(&mut Content, &InternalRecord<'_>));

fields!(CopiedTo { mirror: String, partitions: ByPartition<Offset>, last_sync: Option<Timestamp> });
implements!(CopiedTo: Auto + Clone + Debug + Eq + PartialEq);
signature!(CopiedTo::copied => fn(&CopiedTo, &TopicPartition) -> Option<Option<Offset>>);

fields!(CopyFact { from: Offset, producers: BTreeMap<i64, CopyProducer>, codecs: BTreeSet<String>, excesses:
    BTreeMap<i64, ExcessFact>, unlike: Option<UnlikeFact> });
implements!(CopyFact: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(CopyInspectionRequest { source: (String, TopicPartition), target: (String, TopicPartition), excesses:
    Vec<(SyncPair, SyncPair)>, comparable: Option<(Offset, Offset)> });
alias!(krescue::mirror::CopyLook = CopyInspectionRequest);
implements!(CopyInspectionRequest: Auto + Clone + Debug + Eq + PartialEq);

fields!(CopyProducer { first_offset: Offset, last_offset: Offset, last_timestamp: Timestamp });
implements!(CopyProducer: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(DetailRequest { uncopied: BTreeMap<TopicPartition, Offset>, copies: Vec<TopicPartition> });
alias!(krescue::mirror::SecondLook = DetailRequest);
implements!(DetailRequest: Auto + Clone + Debug + Default + Eq + PartialEq);

fields!(ExcessFact { markers: u64, copied_again: bool });
implements!(ExcessFact: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

constant!(krescue::mirror::FACTS_SCHEMA => u32);

fields!(FactFinding { place: String, text: String });
implements!(FactFinding: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(FactSource { host: String, places: Vec<String>, node_id: Option<i32>, read_at: Timestamp, live: bool });
implements!(FactSource: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(Facts { properties: Option<MirrorProperties>, clusters: BTreeMap<String, ClusterFacts>, unreached:
    BTreeMap<String, String> });
implements!(Facts: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(Facts::merge => fn(&mut Facts, Facts));
signature!(Facts::merge_cluster => fn(&mut Facts, &str, ClusterFacts));

fields!(FailoverPosition { group: String, topic: String, remote_topic: String, partition: i32, upstream: Option<Offset>,
    committed_at: Option<Timestamp>, target_commit: Option<Offset>, checkpoint: Option<Offset>, position:
    Option<Offset>, source: Option<PositionSource>, read_again: Option<u64>, notes: Vec<PositionNote> });
implements!(FailoverPosition: Auto + Clone + Debug + Eq + PartialEq);
signature!(FailoverPosition::can_be_set => fn(&FailoverPosition) -> bool);

variants!(FilterResult { Yes, NotIncluded, Excluded { item: Option<String> }, Unknown });
alias!(krescue::mirror::Taken = FilterResult);
implements!(FilterResult: Auto + Clone + Debug + Eq + PartialEq);
signature!(FilterResult::known => fn(&FilterResult) -> Option<bool>);

fields!(Flow { name: FlowName, state: FlowState, origin: ConfigOrigin, version: KafkaVersion, config: BTreeMap<String,
    ConfigValue>, topics: NameFilter, groups: NameFilter, policy: ReplicationPolicy, syncs_location: SyncsLocation });
implements!(Flow: Auto + Clone + Debug);
signature!(Flow::bool => fn(&Flow, &str, bool) -> Option<bool>);
signature!(Flow::checkpoint_topic_name => fn(&Flow, &str) -> Option<String>);
signature!(Flow::checkpoints_topic => fn(&Flow) -> String);
signature!(Flow::filter_group => fn(&Flow, &str) -> FilterResult);
signature!(Flow::filter_topic => fn(&Flow, &str) -> FilterResult);
signature!(Flow::new => fn(FlowName, FlowState, ConfigOrigin, BTreeMap<String, ConfigValue>, KafkaVersion) -> Flow);
signature!(Flow::number => fn(&Flow, &str, i64) -> Option<i64>);
signature!(Flow::offset_syncs_topic => for<'this> fn(&'this Flow) -> (&'this str, String));
signature!(Flow::remote_topic => fn(&Flow, &str) -> Option<String>);
signature!(Flow::topic => fn(&Flow, &str) -> TopicVerdict);
signature!(Flow::value => for<'this> fn(&'this Flow, &str) -> Option<&'this str>);

fields!(FlowName { source: String, target: String });
implements!(FlowName: Auto + Clone + Debug + DeserializeOwned + Display + Eq + Hash + Ord + PartialEq + PartialOrd +
    Serialize);
compiles!(fn pin(source: impl Into<String>, target: impl Into<String>) -> FlowName { FlowName::new(source, target) });
signature!(FlowName::parse => fn(&str) -> Option<FlowName>);

variants!(FlowState { Active, HeartbeatOnly, Off, Invalid });
implements!(FlowState: Auto + Clone + Copy + Debug + DeserializeOwned + Display + Eq + Hash + Ord + PartialEq +
    PartialOrd + Serialize);

fields!(FlowStatus { topics: Vec<(String, TopicVerdict)>, partitions: Vec<PartitionLag>, last_sync: Option<Timestamp>,
    last_checkpoint: Option<Timestamp>, heartbeat: Option<Timestamp>, worker_heartbeat: Option<Timestamp>, tasks:
    Vec<StatusFact>, hops: BTreeMap<String, u32>, workers: Option<usize> });
implements!(FlowStatus: Auto + Clone + Debug);
signature!(FlowStatus::behind => fn(&FlowStatus) -> (u64, usize));
signature!(FlowStatus::copied_topics => fn(&FlowStatus) -> usize);
signature!(FlowStatus::task_state => for<'this> fn(&'this FlowStatus) -> Option<&'this StatusFact>);

variants!(Folded { OffsetSyncs { 0: SyncsFacts }, Checkpoints { 0: ByGroup<CheckpointFact> }, Heartbeats { 0:
    Vec<HeartbeatFact> }, Positions { 0: ByGroup<PositionFact> }, Configs { 0: BTreeMap<String, BTreeMap<String,
    String>> }, Statuses { 0: Vec<StatusFact> }, Groups { 0: BTreeMap<String, GroupFacts> } });
implements!(Folded: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

constant!(krescue::mirror::GROUPS_TOPIC => &'static str);

fields!(GroupFacts { protocol_type: Option<String>, members: Vec<String>, state: Option<String>, state_timestamp:
    Option<Timestamp>, commits: ByPartition<CommitFact> });
implements!(GroupFacts: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(GroupFacts::is_active => fn(&GroupFacts) -> bool);

constant!(krescue::mirror::HEARTBEATS => &'static str);

fields!(Headroom { by_time: Option<Timestamp>, bytes: Option<i64>, by_size: Option<Timestamp>, by_default: bool });
implements!(Headroom: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);
signature!(Headroom::first => fn(&Headroom) -> Option<(Timestamp, RetainedBy)>);
signature!(Headroom::is_assumed => fn(&Headroom) -> bool);

fields!(HeartbeatFact { source: String, target: String, timestamp: Timestamp });
implements!(HeartbeatFact: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(HiddenMirror { mirror: String, why: HiddenWhy; .. });
implements!(HiddenMirror: Auto + Clone + Debug + Display);
signature!(HiddenMirror::may_copy => fn(&HiddenMirror, &str) -> bool);

variants!(HiddenWhy { SyncsOnTarget, HeartbeatsOnly, ConfigsUnknown { 0: String } });
alias!(krescue::mirror::MirrorEvidence = HiddenWhy);
implements!(HiddenWhy: Auto + Clone + Debug + Eq + PartialEq);

fields!(where['a] InternalRecord<'a> { offset: Offset, timestamp: Timestamp, key: &'a [u8], value: Option<&'a [u8]> });
compiles!(trait Pinned: Auto + Clone + Copy + Debug {} impl<'a> Pinned for InternalRecord<'a> {});

variants!(InternalTopic { OffsetSyncs, Checkpoints, Heartbeats, Positions, Configs, Statuses, Groups });
implements!(InternalTopic: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);
signature!(InternalTopic::of => fn(&str) -> Option<InternalTopic>);

fields!(Lint { code: &'static str, flow: Option<FlowName>, place: Option<String>, text: String, next: String });
implements!(Lint: Auto + Clone + Debug + Eq + PartialEq);
signature!(Lint::severity => fn(&Lint) -> LintSeverity);

fields!(LintReport { lints: Vec<Lint>, silent: BTreeSet<SilentLint> });
implements!(LintReport: Auto + Clone + Debug + Default + Eq + PartialEq);

variants!(LintSeverity { Error, Warning, Info });
implements!(LintSeverity: Auto + Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd);

fields!(LiveFacts { auto_create: Option<bool>, acls: Option<Acls>, offsets_retention_ms: Option<i64>, producers:
    ByPartition<Vec<ProducerFact>> });
implements!(LiveFacts: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(LogFacts { host: String, dir: String, leader_epoch: Option<LeaderEpoch>, log_start_offset: Offset,
    log_end_offset: Offset, newest_timestamp: Option<Timestamp>, content: Option<Content> });
implements!(LogFacts: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(MirrorProperties { file: String, properties: Vec<MirrorProperty> });
implements!(MirrorProperties: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(MirrorProperties::aliases => fn(&MirrorProperties) -> Vec<String>);
compiles!(fn pin<'a>(this: &'a MirrorProperties, prefix: &'a str) -> impl Iterator<Item = (&'a str, &'a MirrorProperty)>
    { MirrorProperties::below(this, prefix) });
signature!(MirrorProperties::bootstrap => for<'this> fn(&'this MirrorProperties, &str) -> Option<&'this
    MirrorProperty>);
signature!(MirrorProperties::connector_config => fn(&MirrorProperties, &str, &str) -> BTreeMap<String, ConfigValue>);
signature!(MirrorProperties::get => for<'this> fn(&'this MirrorProperties, &str) -> Option<&'this MirrorProperty>);
signature!(MirrorProperties::is_loosely_true => fn(&MirrorProperties, &str) -> Option<bool>);
compiles!(fn pin(file: impl Into<String>, properties: &Properties, text: &[u8]) -> MirrorProperties {
    MirrorProperties::new(file, properties, text) });

fields!(MirrorProperty { key: String, value: String, line: usize, earlier_lines: Vec<usize>, lost_backslash: bool });
implements!(MirrorProperty: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(MissingPartition { topic: String, partition: i32, brokers: Vec<i32> });
implements!(MissingPartition: Auto + Clone + Debug + Eq + PartialEq);

fields!(NameFilter { include: Result<NamePattern, PatternError>, exclude: Result<NamePattern, PatternError> });
implements!(NameFilter: Auto + Clone + Debug);
signature!(NameFilter::error => for<'this> fn(&'this NameFilter) -> Option<&'this PatternError>);
signature!(NameFilter::parse => fn(&str, &str) -> NameFilter);
signature!(NameFilter::takes => fn(&NameFilter, &str) -> FilterResult);

implements!(NamePattern: Auto + Clone + Debug);
signature!(NamePattern::item_that_matches => for<'this> fn(&'this NamePattern, &str) -> Option<&'this str>);
signature!(NamePattern::items => for<'this> fn(&'this NamePattern) -> &'this [String]);
signature!(NamePattern::matches => fn(&NamePattern, &str) -> Option<bool>);
signature!(NamePattern::parse => fn(&str) -> Result<NamePattern, PatternError>);

fields!(PartitionLag { topic: String, partition: i32, remote_topic: Option<String>, source: Option<(Offset, Offset)>,
    target: Option<(Offset, Offset)>, position: Option<Offset>, last_sync: Option<SyncPair>, copied: Option<Offset>,
    behind: Option<u64>, behind_at_most: Option<u64>, headroom: Option<i64>, retention: Headroom, newest_copied:
    Option<Timestamp>, newest_written: Option<Timestamp> });
implements!(PartitionLag: Auto + Clone + Debug + Eq + PartialEq);

fields!(PartitionSyncs { store: SyncStore, history: Vec<SyncPair>, last: SyncPair, last_timestamp: Timestamp, events:
    Vec<SyncEvent> });
implements!(PartitionSyncs: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(PartitionSyncs::best_pair => fn(&PartitionSyncs, Offset) -> Option<SyncPair>);
signature!(PartitionSyncs::last_reset => for<'this> fn(&'this PartitionSyncs) -> Option<&'this SyncEvent>);
signature!(PartitionSyncs::pair_before_downstream => fn(&PartitionSyncs, Offset) -> Option<SyncPair>);

fields!(PatternError { pattern: String, detail: String });
implements!(PatternError: Auto + Clone + Debug + Display + Eq + Error + PartialEq);

variants!(PolicyClass { Default, Identity { source: Option<String> }, Other { 0: String } });
implements!(PolicyClass: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(PositionFact { connector: String, offset: Offset, timestamp: Timestamp });
implements!(PositionFact: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

variants!(PositionNote { Active, Rewound, TargetAhead, BeyondEnd, BeforeStart, TargetReset, FilterUnknown, NotOnTarget
    });
implements!(PositionNote: Auto + Clone + Copy + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd);

variants!(PositionSource { TargetCommit, Checkpoint, Translation, AllSyncs });
implements!(PositionSource: Auto + Clone + Copy + Debug + Display + Eq + Hash + Ord + PartialEq + PartialOrd);

fields!(ProducerFact { producer_id: ProducerId, last_timestamp: Timestamp });
implements!(ProducerFact: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(PromoteStep { title: &'static str, why: String, facts: Vec<String>, lines: Vec<String> });
implements!(PromoteStep: Auto + Clone + Debug + Eq + PartialEq);

fields!(ReplicationPolicy { class: PolicyClass, separator: String, internal_separator: String, version: KafkaVersion });
implements!(ReplicationPolicy: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(ReplicationPolicy::checkpoint_topic_name => fn(&ReplicationPolicy, &str, &str, &str) -> Option<String>);
signature!(ReplicationPolicy::checkpoints_topic => fn(&ReplicationPolicy, &str) -> String);
signature!(ReplicationPolicy::default_of => fn(KafkaVersion) -> ReplicationPolicy);
signature!(ReplicationPolicy::hops => fn(&ReplicationPolicy, &str, &str) -> Option<u32>);
signature!(ReplicationPolicy::is_checkpoints => fn(&ReplicationPolicy, &str) -> bool);
signature!(ReplicationPolicy::is_cycle => fn(&ReplicationPolicy, &str, &str) -> bool);
signature!(ReplicationPolicy::is_heartbeats => fn(&ReplicationPolicy, &str) -> bool);
signature!(ReplicationPolicy::is_internal => fn(&ReplicationPolicy, &str) -> bool);
signature!(ReplicationPolicy::offset_syncs_topic => fn(&ReplicationPolicy, &str) -> String);
compiles!(fn pin<'a>(this: &'a ReplicationPolicy, topic: &'a str) -> &'a str { ReplicationPolicy::original(this, topic)
    });
signature!(ReplicationPolicy::remote_topic => fn(&ReplicationPolicy, &str, &str) -> Option<String>);
compiles!(fn pin<'a>(this: &'a ReplicationPolicy, topic: &'a str) -> Option<&'a str> { ReplicationPolicy::source(this,
    topic) });
compiles!(fn pin<'a>(this: &'a ReplicationPolicy, topic: &'a str) -> Option<&'a str> { ReplicationPolicy::upstream(this,
    topic) });

variants!(RetainedBy { Time, Size });
implements!(RetainedBy: Auto + Clone + Copy + Debug + Eq + Hash + Ord + PartialEq + PartialOrd);
signature!(RetainedBy::word => fn(RetainedBy) -> &'static str);
signature!(RetainedBy::label => fn(RetainedBy) -> &'static str);

fields!(SilentLint { code: &'static str, missing: String });
alias!(krescue::mirror::SkippedLint = SilentLint);
implements!(SilentLint: Auto + Clone + Debug + Eq + Ord + PartialEq + PartialOrd);

fields!(StatusFact { connector: String, task: Option<i32>, state: String, cause: Option<String>, worker_id: String,
    version: Option<String>, timestamp: Timestamp });
implements!(StatusFact: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(SyncEvent { kind: SyncEventKind, before: SyncPair, after: SyncPair, offset: Offset, timestamp: Timestamp });
implements!(SyncEvent: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

variants!(SyncEventKind { UpstreamRewind, DownstreamReset, Gap, Excess });
implements!(SyncEventKind: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + Hash + PartialEq + Serialize);

fields!(SyncPair { upstream: Offset, downstream: Offset });
implements!(SyncPair: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + Hash + PartialEq + Serialize);
signature!(SyncPair::new => fn(i64, i64) -> SyncPair);
compiles!(const fn pin(upstream: i64, downstream: i64) -> SyncPair { SyncPair::new(upstream, downstream) });

implements!(SyncStore: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(SyncStore::new => fn(Thinning) -> SyncStore);
compiles!(fn pin(this: &SyncStore) -> impl Iterator<Item = SyncPair> { SyncStore::pairs(this) });
signature!(SyncStore::push => fn(&mut SyncStore, SyncPair));
signature!(SyncStore::translate => fn(&SyncStore, Offset) -> Translated);

fields!(SyncsFacts { thinning: Thinning, partitions: HashMap<String, BTreeMap<i32, PartitionSyncs>> });
implements!(SyncsFacts: Auto + Clone + Debug + DeserializeOwned + Eq + PartialEq + Serialize);
signature!(SyncsFacts::get => for<'this> fn(&'this SyncsFacts, &str, i32) -> Option<&'this PartitionSyncs>);
signature!(SyncsFacts::new => fn(Thinning) -> SyncsFacts);
signature!(SyncsFacts::newest => fn(&SyncsFacts) -> Option<Timestamp>);
signature!(SyncsFacts::push => fn(&mut SyncsFacts, &str, i32, Option<OffsetSync<'_>>, &InternalRecord<'_>));

variants!(SyncsLocation { Source, Target });
implements!(SyncsLocation: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + Hash + PartialEq + Serialize);

variants!(Thinning { Latest, Neighbour, Cursor });
implements!(Thinning: Auto + Clone + Copy + Debug + Default + DeserializeOwned + Eq + Hash + PartialEq + Serialize);
signature!(Thinning::of => fn(KafkaVersion) -> Thinning);

fields!(TopicMetadata { replicas: BTreeMap<i32, Vec<i32>>, directories: BTreeMap<i32, BTreeMap<i32, String>>, configs:
    BTreeMap<String, String>, in_force: BTreeMap<String, String> });
implements!(TopicMetadata: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);

variants!(TopicVerdict { Copied, Heartbeats, Internal, Cycle, NotIncluded, Excluded { item: Option<String> }, Unknown
    });
implements!(TopicVerdict: Auto + Clone + Debug + Display + Eq + PartialEq);
signature!(TopicVerdict::is_copied => fn(&TopicVerdict) -> Option<bool>);

fields!(TransactionalIds { by_producer: BTreeMap<i64, String>, complete: bool });
implements!(TransactionalIds: Auto + Clone + Debug + Default + DeserializeOwned + Eq + PartialEq + Serialize);

variants!(Translated { NoSync, TooOld { oldest: SyncPair }, At { downstream: Offset, pair: SyncPair } });
implements!(Translated: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + Hash + PartialEq + Serialize);
signature!(Translated::downstream => fn(Translated) -> Option<Offset>);

fields!(Translation { group: String, topic: String, partition: i32, remote_topic: Option<String>, upstream: Offset,
    committed_at: Option<Timestamp>, translated: Option<Translated>, checkpoint: Option<CheckpointFact>, downstream:
    Option<Offset>, why: TranslationReason, read_again: Option<u64> });
implements!(Translation: Auto + Clone + Debug + Eq + PartialEq);

variants!(TranslationReason { Exact, BehindSync { 0: SyncPair }, CheckpointStays, TooOld, NoSync, SyncsUnknown,
    NotEmitted, TakenOver });
alias!(krescue::mirror::Why = TranslationReason);
implements!(TranslationReason: Auto + Clone + Copy + Debug + Eq + Hash + PartialEq);

fields!(UncopiedFact { offset: Offset, timestamp: Timestamp, bytes_behind: Option<u64> });
implements!(UncopiedFact: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

fields!(UnlikeFact { compared: u64, unlike: u64, first: Option<Offset> });
implements!(UnlikeFact: Auto + Clone + Copy + Debug + DeserializeOwned + Eq + PartialEq + Serialize);

variants!(VersionSource { Given, Status, StatusWithout, Assumed });
implements!(VersionSource: Auto + Clone + Copy + Debug + Display + Eq + Hash + PartialEq);

signature!(krescue::mirror::client_properties => fn(&Properties, &str) -> Properties);

signature!(krescue::mirror::copied_to => fn(&ClusterFacts) -> Vec<CopiedTo>);

signature!(krescue::mirror::copy_inspection_requests => fn(&Facts, &[Flow]) -> Vec<CopyInspectionRequest>);
signature!(krescue::mirror::copy_looks => fn(&Facts, &[Flow]) -> Vec<CopyInspectionRequest>);

signature!(krescue::mirror::default_topics_exclude => fn(KafkaVersion) -> &'static str);

signature!(krescue::mirror::detail_requests => fn(&Facts, &[Flow]) -> BTreeMap<String, DetailRequest>);
signature!(krescue::mirror::second_look => fn(&Facts, &[Flow]) -> BTreeMap<String, DetailRequest>);

signature!(krescue::mirror::failover_positions => fn(&Facts, &Flow) -> Vec<FailoverPosition>);

compiles!(fn pin() -> impl Iterator<Item = &'static str> { krescue::mirror::flow_keys() });

signature!(krescue::mirror::flow_status => fn(&Facts, &Flow) -> FlowStatus);

signature!(krescue::mirror::flows_of_connectors => fn(&ClusterFacts, KafkaVersion) -> Vec<Flow>);

signature!(krescue::mirror::flows_of_file => fn(&MirrorProperties, KafkaVersion) -> Vec<Flow>);

signature!(krescue::mirror::hidden_mirrors => fn(&ClusterFacts) -> Vec<HiddenMirror>);

signature!(krescue::mirror::is_consumer_group => fn(&GroupFacts) -> bool);

compiles!(fn pin<'a>(facts: &'a Facts, flow: &Flow, input_2: (&str, &str, i32)) -> Option<&'a CheckpointFact> {
    krescue::mirror::known_checkpoint(facts, flow, input_2) });

signature!(krescue::mirror::known_flows => fn(&Facts, Option<KafkaVersion>) -> Vec<Flow>);

signature!(krescue::mirror::lint => fn(&Facts, &[Flow]) -> LintReport);

signature!(krescue::mirror::may_be_mirrored => fn(&str) -> bool);

signature!(krescue::mirror::partition_lag => fn(&Facts, &Flow, &str, i32) -> PartitionLag);

compiles!(fn pin<'a>(facts: &'a Facts, flow: &Flow, topic: &str, partition: i32) -> Option<Option<&'a PartitionSyncs>> {
    krescue::mirror::partition_syncs(facts, flow, topic, partition) });

signature!(krescue::mirror::promote_steps => fn(&Facts, &Flow, Timestamp) -> Vec<PromoteStep>);

signature!(krescue::mirror::reaches_every_flow => fn(&str) -> bool);

signature!(krescue::mirror::read_again => fn(Option<&PartitionSyncs>, Offset, Offset) -> Option<u64>);

signature!(krescue::mirror::records_copy_progress => fn(&str) -> bool);
signature!(krescue::mirror::tells_what_is_copied => fn(&str) -> bool);

signature!(krescue::mirror::shows_a_mirror => fn(&str) -> bool);

signature!(krescue::mirror::split_list => fn(&str) -> Vec<String>);

signature!(krescue::mirror::translate => fn(&Facts, &Flow, (&str, &str, i32), Offset) -> Translation);

signature!(krescue::mirror::translations => fn(&Facts, &Flow) -> Result<Vec<Translation>, CannotTranslate>);

signature!(krescue::mirror::unread_syncs => fn(&ClusterFacts) -> Vec<MissingPartition>);

signature!(krescue::mirror::version_of => fn(Option<&ClusterFacts>, Option<KafkaVersion>) -> (KafkaVersion,
    VersionSource));
