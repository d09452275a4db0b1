//! Rebuilds lost KRaft metadata: writes the records of a new snapshot from the readable records and from the *facts* of
//! each node, which list its partition dirs and come from `krescue metadata export`.
//!
//! Broker and controller registrations are left out. Every node registers again when it starts.
//!
//! If the records come from a backup, its topics are compared with the partition dirs, and the plan lists what has
//! changed since.
//!
//! # Feature levels
//!
//! The levels of `bootstrap.checkpoint` are those of the day of formatting, and the cluster may have been upgraded many
//! times since. Lost levels therefore become the defaults of the installed release, which fit everything that it wrote.
//!
//! # ACLs
//!
//! If ACLs may be lost, `allow.everyone.if.no.acl.found` could open their resources to everyone. That setting applies
//! only to a resource with no ACL at all, so the rebuild *closes* a resource with an ACL that denies one unused
//! principal. This grants nothing, and every ACL that the operator adds takes effect at once.

use std::collections::{BTreeMap, BTreeSet};

use super::node::{LocalNode, NodeFacts, recorded_brokers};
use super::notes;
use super::partitions::{Authority, EPOCH_MARGIN, KnownPartitions, MergedTopic, merge_topics};
use super::protection::{KnownSettings, TopicProtector, is_kafka_topic, is_protection_list_key, is_tiered};
use super::refusal::{MetadataRefusal, RefusalKind, listed, nodes_text};
use super::rewrite::MergeInputs;
use crate::format::metadata_record::encode::{self, AclResource, AclRule};
use crate::format::metadata_record::{PartitionRecord, PartitionTransition};
use crate::log::{Finding, FindingCode, Severity};
use crate::metadata::inspection::{AccessKind, ReadableRecords, encode_feature_levels};
use crate::metadata::release_support::{
    KRAFT_VERSION, METADATA_VERSION, default_features, newest_release_within_level, supported_levels,
};
use crate::metadata::{BootstrapFile, feature_levels};
use crate::plan::preflight::{PartitionHistory, QuorumRole};
use crate::terms::{CommandLine, KafkaVersion, ProducerId, TopicPartition};

/// Producer ids continue this far above the highest known one. Ids that wrote nothing recent leave no trace on disk.
const PRODUCER_ID_MARGIN: i64 = 1_000_000_000;
/// The most partitions that are created because they have no directory. More mean that a directory's name is wrong.
const MAX_MISSING_PARTITIONS: usize = 100_000;
const OFFSETS_TOPIC: &str = "__consumer_offsets";
/// The topics that map keys to partitions, each with the setting for its number of partitions, 50 by default.
const INTERNAL_TOPICS: [(&str, &str); 3] = [
    (OFFSETS_TOPIC, "offsets.topic.num.partitions"),
    ("__transaction_state", "transaction.state.log.num.partitions"),
    ("__share_group_state", "share.coordinator.state.topic.num.partitions"),
];

/// The first level of `metadata.version` (3.7-IV2) whose partitions have directories.
const FIRST_WITH_DIRECTORIES: i16 = 17;
const ELR_VERSION: &str = "eligible.leader.replicas.version";

/// The principal of the ACLs that close a resource.
const PLACEHOLDER_PRINCIPAL: &str = "User:krescue-acls-lost";
const CLUSTER: (AclResource, &str) = (AclResource::Cluster, "kafka-cluster");
const ALL_RESOURCES: [(AclResource, &str); 6] = [
    CLUSTER,
    (AclResource::Topic, "*"),
    (AclResource::Group, "*"),
    (AclResource::TransactionalId, "*"),
    (AclResource::DelegationToken, "*"),
    (AclResource::User, "*"),
];
/// The options of `kafka-acls.sh` that name [`ALL_RESOURCES`].
const ALL_OPTIONS: &str =
    "--cluster --topic '*' --group '*' --transactional-id '*' --delegation-token '*' --user-principal '*'";

/// The result of a rebuild: the encoded records of the snapshot, the replicas that they assign, and the messages.
#[derive(Default)]
pub(super) struct RebuiltSnapshot {
    pub(super) values: Vec<Vec<u8>>,
    pub(super) assignment: KnownPartitions,
    pub(super) findings: Vec<Finding>,
}

/// The inputs of a rebuild. `authority` is `Records` if the records are complete up to their end, and `Dirs` if some
/// are lost, so that the partition dirs win. `known_settings` says which recorded topic settings can be trusted.
pub(super) struct Rebuild<'a> {
    pub(super) node: &'a LocalNode,
    pub(super) inputs: &'a MergeInputs<'a>,
    pub(super) records: &'a ReadableRecords,
    pub(super) authority: Authority,
    pub(super) known_settings: KnownSettings,
    /// The nodes that the operator has declared lost by choosing the command.
    pub(super) lost_nodes: BTreeSet<i32>,
}

impl Rebuild<'_> {
    /// Writes the feature levels, each topic with its partitions and protective settings, the ACLs and the next
    /// producer id. Refuses if nodes or partitions are missing without consent, or if a topic may be tiered.
    pub(super) fn run(&self) -> Result<RebuiltSnapshot, MetadataRefusal> {
        let records = self.records;
        let inputs = self.inputs;
        let nodes: Vec<&NodeFacts> = inputs.nodes().collect();
        let mut topics = merge_topics(records, &nodes, self.authority)?;
        let brokers: BTreeSet<i32> = inputs.brokers().map(|broker| broker.node_id).collect();
        let mut findings = notes::created_twice(records, inputs);
        if inputs.backup_time().is_some() {
            findings.extend(apply_changes_since_backup(&mut topics, records, inputs, &brokers));
        }
        let vanished = self.checkpoint_only_partitions(&topics);
        for partition in &vanished {
            if let Some(topic) = topics.get_mut(partition.topic.as_str()) {
                topic.last_checkpointed = topic.last_checkpointed.max(partition.partition);
            }
        }
        let mut lost_topics: BTreeSet<&str> = vanished.iter().map(|partition| partition.topic.as_str()).collect();
        lost_topics.retain(|name| !topics.contains_key(name));
        findings.extend(self.check_missing(&topics, &brokers)?);
        findings.extend(notes::lost_topics(&lost_topics));
        let (features, level_findings) = choose_levels(self.node, inputs, records)?;
        findings.extend(level_findings);
        let level = |name: &str| features.get(name).copied().unwrap_or(0);
        let mut values = encode_feature_levels(features.iter().map(|(name, level)| (name.as_str(), *level)));
        let mut assignment = KnownPartitions { deleted: records.deleted_topics.clone(), ..KnownPartitions::default() };
        let mut protection = TopicProtector::new(records, inputs, self.known_settings);
        let mut offline = Vec::new();
        let mut emptied = Vec::new();
        for (name, topic) in &topics {
            values.push(encode::topic(name, topic.id));
            assignment.topics.insert(topic.id, (*name).to_owned());
            for number in 0..self.partition_count(name, topic) {
                let mut record = topic.partition_record(number, &brokers);
                self.raise_above_own_epochs(name, &mut record);
                if !brokers.contains(&record.leader) {
                    offline.push(format!("{name}-{number}"));
                } else if !topic.holders.contains_key(&number) {
                    emptied.push(format!("{name}-{number}"));
                }
                // A follower that reads this record before its leader registers does not fetch until the next election.
                // Leaving the partition without a leader forces that election. With eligible leader replicas (ELR), the
                // leader stays: Kafka then holds an election anyway, but never for a leaderless partition.
                if record.replicas.len() > 1 && level(ELR_VERSION) == 0 {
                    record.leader = -1;
                }
                if level(METADATA_VERSION) < FIRST_WITH_DIRECTORIES {
                    record.directories.clear();
                }
                values.push(encode::partition(&record, &PartitionTransition::default()));
                assignment.replicas.insert((topic.id, number), record.replicas.to_vec());
            }
            let configs = protection.protect_topic(name, topic);
            values.extend(configs.iter().map(|(key, value)| encode::topic_config(name, key, value)));
        }
        protection.check_tiering()?;
        values.extend(records.state.setting_records(|key| !is_protection_list_key(key)));
        values.extend(protection.suspensions.encoded_records());
        let acls = self.added_acls(&topics)?;
        values.extend(acls.values);
        findings.extend(acls.findings);
        // The margin grows by one producer id for each millisecond that the cluster ran after the backup.
        values.push(producer_ids_after(records, inputs.nodes(), inputs.ms_after_backup())?);
        findings.extend(notes::offline_and_empty_partitions(&offline, &emptied));
        findings.extend(protection.findings());
        let given = inputs.topic_configs.keys();
        let unused: Vec<_> = given.filter(|name| !topics.contains_key(name.as_str())).collect();
        findings.extend(notes::unused_settings(&unused));
        Ok(RebuiltSnapshot { values, assignment, findings })
    }

    fn added_acls(&self, topics: &BTreeMap<&str, MergedTopic<'_>>) -> Result<AddedAcls, MetadataRefusal> {
        // The operator has chosen to return to the recorded state: by a copy or backup, or by trusting the records.
        let is_chosen_state = self.inputs.copy.is_some()
            || self.authority == Authority::Records
            || self.known_settings == KnownSettings::All;
        let unrecorded: Vec<&str> =
            topics.iter().filter(|(_, topic)| topic.recorded.is_none()).map(|(name, _)| *name).collect();
        AddedAcls::protect(
            self.inputs,
            self.records,
            is_chosen_state && self.records.is_gapless_metadata(),
            &unrecorded,
        )
    }

    /// Returns the partitions that this node's checkpoints name, but that have neither a directory nor a record.
    fn checkpoint_only_partitions(&self, topics: &BTreeMap<&str, MergedTopic<'_>>) -> BTreeSet<TopicPartition> {
        if self.authority == Authority::Records {
            return BTreeSet::new();
        }
        let mut served = PartitionHistory::from_checkpoints(&self.node.startup).with_watermark;
        for partition in self.node.startup.logs().filter_map(|(_, log)| log.parsed_name.partition()) {
            served.remove(partition);
        }
        served.retain(|partition| {
            topics.get(partition.topic.as_str()).is_none_or(|topic| partition.partition > topic.last_partition())
        });
        served
    }

    /// Raises the epochs of `record` above those in this node's own log, which may be newer than a copy.
    fn raise_above_own_epochs(&self, topic: &str, record: &mut PartitionRecord) {
        let own = self.node.records.image.topic(topic);
        if let Some(own) = own.and_then(|own| own.partitions.get(record.partition)) {
            record.leader_epoch.0 = record.leader_epoch.0.max(own.leader_epoch.0.saturating_add(EPOCH_MARGIN));
            record.partition_epoch = record.partition_epoch.max(own.partition_epoch.saturating_add(EPOCH_MARGIN));
        }
    }

    fn partition_count(&self, name: &str, topic: &MergedTopic<'_>) -> i32 {
        let internal = INTERNAL_TOPICS.iter().find(|(internal, _)| *internal == name && topic.recorded.is_none());
        let configured = internal.map_or(0, |(_, key)| self.broker_setting(key, 50));
        topic.last_partition().max(topic.last_checkpointed).saturating_add(1).max(configured)
    }

    /// Returns a setting of the brokers, which create the internal topics. This node's own stands in if none sets it.
    fn broker_setting(&self, key: &str, default: i32) -> i32 {
        let mut nodes = self.inputs.brokers().chain([self.inputs.own]);
        nodes.find_map(|node| node.property(key)?.parse().ok()).unwrap_or(default)
    }

    fn nodes_without_facts(&self) -> BTreeSet<i32> {
        let mut nodes: BTreeSet<i32> = self.inputs.nodes().flat_map(|node| node.log.brokers.iter().copied()).collect();
        nodes.extend(self.node.voters());
        nodes.extend(self.records.voters.iter().flatten().map(|voter| voter.id));
        nodes.extend(recorded_brokers(self.records));
        for reported in self.inputs.nodes() {
            nodes.remove(&reported.node_id);
        }
        nodes
    }

    /// Refuses missing nodes and partitions unless the operator accepts them. Returns what the plan says about them.
    fn check_missing(
        &self,
        topics: &BTreeMap<&str, MergedTopic<'_>>,
        brokers: &BTreeSet<i32>,
    ) -> Result<Vec<Finding>, MetadataRefusal> {
        let export_hint = notes::export_facts_hint();
        let without_facts = self.nodes_without_facts();
        let mut gaps = Vec::new();
        let unexpected: BTreeSet<i32> = without_facts.difference(&self.lost_nodes).copied().collect();
        if !unexpected.is_empty() {
            gaps.push(format!("there are no facts of {}", nodes_text(&unexpected)));
        }
        // The lost log of a dynamic quorum was the only list of its voters.
        let has_unknown_voters = self.node.diagnosis.role == QuorumRole::Voter
            && self.node.voters().is_empty()
            && self.records.voters.is_none()
            && !self.inputs.others.iter().any(|other| other.has_role("controller"));
        if has_unknown_voters && self.authority == Authority::Dirs {
            gaps.push("there are no facts of the other controllers".to_owned());
        }
        if brokers.is_empty() {
            let text = gaps.pop().unwrap_or_else(|| "there are no facts of any broker".to_owned());
            return Err(RefusalKind::Incomplete.because(text).hint(&export_hint).hint(notes::prefer_copy_hint()));
        }
        let missing = topics.iter().flat_map(|(name, topic)| {
            let is_missing =
                move |number: &i32| !topic.holders.contains_key(number) && topic.recorded_partition(*number).is_none();
            (0..self.partition_count(name, topic)).filter(is_missing).map(move |number| format!("{name}-{number}"))
        });
        let missing: Vec<String> = missing.take(MAX_MISSING_PARTITIONS + 1).collect();
        if let Some(last) = missing.get(MAX_MISSING_PARTITIONS) {
            return Err(RefusalKind::Conflict
                .because(format!("more than {MAX_MISSING_PARTITIONS} partitions have no directory, such as {last}"))
                .hint("Look for a directory of that topic with a wrong partition number, and move it out of the log dirs."));
        }
        if !missing.is_empty() {
            gaps.push(format!("no node has a directory for {}", listed(&missing)));
        }
        let factor = usize::try_from(self.broker_setting("offsets.topic.replication.factor", 3)).unwrap_or(0);
        let offsets = topics.get(OFFSETS_TOPIC).filter(|topic| topic.recorded.is_none());
        let found = offsets.and_then(|topic| topic.holders.values().map(Vec::len).min());
        if let Some(found) = found.filter(|found| *found < factor) {
            gaps.push(format!("{OFFSETS_TOPIC} has only {found} of the {factor} replicas that offsets.topic.replication.factor asks for"));
        }
        if gaps.is_empty() || self.inputs.allow_missing {
            let mut findings = Vec::from_iter(notes::missing_nodes(&without_facts));
            if self.authority == Authority::Dirs {
                findings.push(notes::brokers_included(brokers));
            }
            return Ok(findings);
        }
        let mut refusal = RefusalKind::Incomplete.because(gaps.join(", and ")).hint(&export_hint);
        if self.authority == Authority::Dirs {
            refusal = refusal.hint(notes::prefer_copy_hint());
        }
        if missing.iter().any(|name| name.starts_with("__")) {
            refusal = refusal.hint("If an internal topic was created with fewer partitions, put that number into server.properties, such as offsets.topic.num.partitions.");
        }
        Err(refusal.hint("If they are lost for good, add --allow-missing. Missing partitions are then created empty."))
    }
}

/// Returns the record that makes producer ids continue far above all in `records` and `nodes`, plus `extra_margin`.
pub(super) fn producer_ids_after<'a>(
    records: &ReadableRecords,
    nodes: impl Iterator<Item = &'a NodeFacts>,
    extra_margin: i64,
) -> Result<Vec<u8>, MetadataRefusal> {
    let ids = nodes.flat_map(|node| {
        let on_disk = node.replicas.iter().map(|replica| replica.end.highest_producer_id);
        on_disk.chain([node.log.next_producer_id])
    });
    let highest = ids.fold(records.state.next_producer_id, i64::max);
    let next = highest.checked_add(PRODUCER_ID_MARGIN.saturating_add(extra_margin)).ok_or_else(|| {
        RefusalKind::Conflict
            .because(format!("no producer ids are left after {highest}"))
            .hint(format!("Find the partition with that id: {}", CommandLine::verify()))
    })?;
    Ok(encode::producer_ids(ProducerId(next)))
}

/// The level of each feature, by its name.
type Levels = BTreeMap<String, i16>;

/// Returns the levels, and what the plan says about those that are not the recorded ones.
fn choose_levels(
    node: &LocalNode,
    inputs: &MergeInputs<'_>,
    records: &ReadableRecords,
) -> Result<(Levels, Vec<Finding>), MetadataRefusal> {
    // Every node must support the levels, so the oldest release decides.
    let releases = inputs.nodes().filter_map(|node| node.setup.as_ref()?.kafka_version);
    let release = releases.min();
    let (mut levels, source) = base_levels(node, inputs, records, release)?;
    let had_elr = levels.get(ELR_VERSION).is_some_and(|level| *level > 0);
    let mut sentences =
        Vec::from_iter(source.map(|source| format!("The feature levels are lost, so the plan uses {source}.")));
    levels.extend(inputs.features.clone());
    for (name, needed, reason) in needed_levels(node, inputs, records, release) {
        let is_possible = supported_levels(release.unwrap_or(node.startup.version), name).contains(&needed);
        let level = levels.get(name).copied().unwrap_or(0);
        if !is_possible || level >= needed {
            continue;
        }
        if inputs.features.contains_key(name) {
            return Err(RefusalKind::Conflict
                .because(format!("{name} cannot be {level}: {reason}, which needs level {needed}"))
                .hint(format!("Pass --feature {name}={needed} or higher, or leave it out.")));
        }
        levels.insert(name.to_owned(), needed);
        sentences.push(format!("{name} is raised to {needed}, because {reason}."));
    }
    levels.retain(|_, level| *level > 0);
    let turns_on = |name: &str| inputs.features.get(name).is_some_and(|level| *level > 0);
    if turns_on(KRAFT_VERSION) || turns_on(ELR_VERSION) && !had_elr {
        return Err(RefusalKind::NotApplicable
            .because(format!("only a running controller can turn on {KRAFT_VERSION} or {ELR_VERSION}"))
            .hint("Leave it out, and run kafka-features.sh upgrade after the startup."));
    }
    check_supported(&levels, inputs, release, node.startup.version)?;
    if sentences.is_empty() && inputs.features.is_empty() {
        return Ok((levels, Vec::new()));
    }
    let all = listed(levels.iter().map(|(name, level)| format!("{name} {level}")));
    sentences.push(format!("The new log has {all}."));
    let finding = Finding::new(FindingCode::MetadataLost, Severity::Warning, sentences.join(" "))
        .next("Kafka cannot lower most levels again. To choose others, add --feature NAME=LEVEL.");
    Ok((levels, vec![finding]))
}

/// Returns the levels of the newest log that has topics. Without one, it returns substitutes and names their source.
fn base_levels(
    node: &LocalNode,
    inputs: &MergeInputs<'_>,
    records: &ReadableRecords,
    release: Option<KafkaVersion>,
) -> Result<(Levels, Option<String>), MetadataRefusal> {
    let has_topics = records.image.topics().next().is_some();
    let logs = inputs.nodes().map(|node| (!node.log.topic_ids.is_empty(), node.log.end, node.log.features.clone()));
    let logs = logs.chain([(has_topics, records.end, feature_levels(&records.image))]);
    // `max` prefers a log with topics, and then the latest end. A log without topics comes from a startup on an empty
    // directory, and has only the levels that `kafka-storage.sh format` chose.
    let formatted = match logs.filter(|(.., levels)| levels.contains_key(METADATA_VERSION)).max() {
        Some((has_topics, _, levels)) if has_topics => return Ok((levels, None)),
        Some((.., levels)) => Some(levels),
        None => node.log.bootstrap.bytes().and_then(|bytes| BootstrapFile::parse("", bytes).features.ok()),
    };
    let given = inputs.features.get(METADATA_VERSION).map(|level| newest_release_within_level(*level));
    match (given.or(release), formatted.filter(|levels| levels.contains_key(METADATA_VERSION))) {
        (Some(version), _) => {
            let levels = default_features(version).map(|(name, level)| (name.to_owned(), level));
            let source = format!("the defaults of Kafka {version}, without eligible leader replicas");
            Ok((levels.collect(), Some(source)))
        }
        (None, Some(levels)) => {
            let source = "those of the formatting, which lack any later upgrade: the installed release is unknown";
            Ok((levels, Some(source.to_owned())))
        }
        (None, None) => Err(RefusalKind::VersionUnknown
            .because("the cluster's feature levels are lost, and the Kafka release that would supply them is unknown")
            .hint("Name the Apache Kafka release that will start with --kafka-version, or the level with --feature metadata.version=LEVEL.")),
    }
}

/// Returns the lowest levels that the disks, the records and the release need, as (feature, level, reason).
fn needed_levels(
    node: &LocalNode,
    inputs: &MergeInputs<'_>,
    records: &ReadableRecords,
    release: Option<KafkaVersion>,
) -> Vec<(&'static str, i16, &'static str)> {
    let has_several_dirs = inputs.brokers().any(|broker| {
        let mut ids = broker.replicas.iter().filter_map(|replica| replica.directory_id);
        let first = ids.next();
        ids.any(|id| Some(id) != first) || broker.setup.as_ref().is_some_and(|setup| setup.log_dirs > 1)
    });
    let is_dynamic = records.voters.is_some() || node.property("controller.quorum.voters").is_none();
    let has = |kind| records.state.access_count(kind) > 0;
    let uses_scram = inputs.nodes().any(|node| node.setup.as_ref().is_some_and(|setup| setup.uses_scram));
    let has_share_groups = inputs.replicas().any(|replica| replica.topic == "__share_group_state");
    let all = [
        (is_dynamic, METADATA_VERSION, 21, "the quorum is dynamic"),
        (has_several_dirs, METADATA_VERSION, FIRST_WITH_DIRECTORIES, "a broker has several log dirs"),
        (has(AccessKind::DelegationToken), METADATA_VERSION, 14, "the cluster has delegation tokens"),
        (uses_scram || has(AccessKind::ScramCredential), METADATA_VERSION, 11, "the cluster uses SCRAM"),
        (release.is_some_and(|release| release.major >= 4), METADATA_VERSION, 7, "the cluster runs Kafka 4"),
        (has_share_groups, "share.version", 1, "the disks hold share groups"),
    ];
    let needed = all.into_iter().filter(|(applies, ..)| *applies);
    needed.map(|(_, name, level, reason)| (name, level, reason)).collect()
}

/// Refuses a level that the release cannot load. If the release is only `assumed`, just the operator's levels are
/// checked.
fn check_supported(
    levels: &Levels,
    inputs: &MergeInputs<'_>,
    release: Option<KafkaVersion>,
    assumed: KafkaVersion,
) -> Result<(), MetadataRefusal> {
    let version = release.unwrap_or(assumed);
    let mut checked = Vec::from_iter(inputs.features.iter());
    if release.is_some() {
        checked.extend(levels);
    }
    for (name, level) in checked {
        let supported = supported_levels(version, name);
        if !supported.contains(level) {
            let range = match supported.end() {
                0 => "has no such feature".to_owned(),
                highest => format!("supports levels {} to {highest}", supported.start()),
            };
            return Err(RefusalKind::Conflict
                .because(format!("{name} would be {level}, but Kafka {version} {range}"))
                .hint("Name the release that will start with --kafka-version, or a level that it supports with --feature NAME=LEVEL."));
        }
    }
    Ok(())
}

/// What a node does with a resource that has no ACL, the most dangerous first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum WithoutAcl {
    Allows,
    Unknown,
    Denies,
    HasNoAuthorizer,
}

impl WithoutAcl {
    fn of(node: &NodeFacts) -> Self {
        let allows = node.property("allow.everyone.if.no.acl.found").map(str::to_ascii_lowercase);
        match (node.property("authorizer.class.name"), allows.as_deref()) {
            _ if node.setup.is_none() => Self::Unknown,
            (None, _) => Self::HasNoAuthorizer,
            (Some(_), Some("true")) => Self::Allows,
            (Some(_), None | Some("false")) => Self::Denies,
            // A config provider supplies the value.
            (Some(_), Some(_)) => Self::Unknown,
        }
    }
}

/// The ACLs that a new snapshot gets in addition to the recorded ones, and what the plan says about them.
#[derive(Default)]
struct AddedAcls {
    values: Vec<Vec<u8>>,
    findings: Vec<Finding>,
}

impl AddedAcls {
    /// Adds deny ACLs for the resources that `allow.everyone.if.no.acl.found` could open, and ACLs that let the nodes
    /// reach each other. If the operator has chosen to return to the recorded state (`is_chosen_state`), as with a
    /// backup, only the `unrecorded_topics` are denied.
    fn protect(
        inputs: &MergeInputs<'_>,
        records: &ReadableRecords,
        is_chosen_state: bool,
        unrecorded_topics: &[&str],
    ) -> Result<Self, MetadataRefusal> {
        let mut acls = Self::default();
        let may_open = inputs.nodes().any(|node| WithoutAcl::of(node) <= WithoutAcl::Unknown);
        let has_no_acl = records.state.access_count(AccessKind::Acl) == 0;
        if may_open && !is_chosen_state {
            check_nodes_can_join(inputs)?;
            acls.close(&ALL_RESOURCES, "every resource", ALL_OPTIONS);
        } else if may_open && !unrecorded_topics.is_empty() {
            let topics: Vec<_> = unrecorded_topics.iter().map(|name| (AclResource::Topic, *name)).collect();
            acls.close(&topics, &format!("the newer topics ({})", listed(unrecorded_topics)), "--topic TOPIC");
        }
        if !is_chosen_state && (may_open || has_no_acl) {
            acls.admit_nodes(inputs);
        }
        // A controller exits on an ACL that it already has.
        acls.values.retain(|value| !records.state.has_acl(value));
        Ok(acls)
    }

    /// Denies `resources` to a placeholder. `described` names them in the message, and `options` for `kafka-acls.sh`.
    fn close(&mut self, resources: &[(AclResource, &str)], described: &str, options: &str) {
        let deny =
            |(kind, name): &(AclResource, &str)| encode::acl(*kind, name, PLACEHOLDER_PRINCIPAL, AclRule::DenyAll);
        self.values.extend(resources.iter().map(deny));
        let text = format!(
            "The plan keeps {described} closed, because allow.everyone.if.no.acl.found could open what has lost its ACLs. \
             Only super.users and the principals that an ACL allows have access."
        );
        let next = format!(
            "After the startup, add the lost ACLs as one of super.users. Then let that setting apply again: kafka-acls.sh \
             --bootstrap-server HOST:PORT --remove --deny-principal {PLACEHOLDER_PRINCIPAL} --operation All {options}"
        );
        self.findings.push(Finding::new(FindingCode::ManualStep, Severity::Warning, text).next(next));
    }

    /// Allows the nodes what they need from each other, unless they are super users.
    fn admit_nodes(&mut self, inputs: &MergeInputs<'_>) {
        let authorizing = || inputs.nodes().filter(|node| WithoutAcl::of(node) != WithoutAcl::HasNoAuthorizer);
        let mut principals: BTreeSet<&str> = inputs.nodes().flat_map(principals).flatten().collect();
        principals.retain(|principal| authorizing().any(|node| !super_users(node).any(|user| user == *principal)));
        let mut needs = vec![(CLUSTER, AclRule::AllowClusterAction)];
        // A broker creates these topics in its own name.
        needs.extend(INTERNAL_TOPICS.map(|(name, _)| ((AclResource::Topic, name), AclRule::AllowCreate)));
        if inputs.brokers().count() > 1 {
            // A follower whose offset is out of range asks its leader with ListOffsets.
            needs.push(((AclResource::Topic, "*"), AclRule::AllowDescribe));
        }
        for principal in &principals {
            self.values.extend(needs.iter().map(|((kind, name), rule)| encode::acl(*kind, name, principal, *rule)));
        }
        if !principals.is_empty() {
            let text = format!(
                "The nodes connect to each other as {}. The plan allows that principal ClusterAction from any host, and the \
                 creation of Kafka's internal topics. With several brokers, it may also describe topics.",
                listed(principals)
            );
            self.findings.push(Finding::new(FindingCode::ManualStep, Severity::Warning, text));
        }
    }
}

/// Returns the principals with which `node` connects to other nodes. `None` stands for an unknown one.
fn principals(node: &NodeFacts) -> Vec<Option<&str>> {
    match node.setup.as_ref().and_then(|setup| setup.principals.as_ref()) {
        Some(all) => all.iter().map(Option::as_deref).collect(),
        None => vec![None],
    }
}

fn super_users(node: &NodeFacts) -> impl Iterator<Item = &str> {
    node.property("super.users").into_iter().flat_map(|list| list.split(';')).map(str::trim)
}

fn unidentified_nodes(inputs: &MergeInputs<'_>) -> BTreeSet<i32> {
    inputs.nodes().filter(|node| principals(node).contains(&None)).map(|node| node.node_id).collect()
}

/// Refuses if closing the cluster is certain to lock out one of its own nodes. No ACL can admit a node whose principal
/// is unknown, so only `super.users` can.
fn check_nodes_can_join(inputs: &MergeInputs<'_>) -> Result<(), MetadataRefusal> {
    let unidentified = unidentified_nodes(inputs);
    let mut open = inputs.nodes().filter(|node| WithoutAcl::of(node) == WithoutAcl::Allows);
    if unidentified.is_empty() || open.all(|node| super_users(node).next().is_some()) {
        return Ok(());
    }
    Err(RefusalKind::Incomplete
        .because(format!(
            "the cluster must stay closed until its ACLs are back, but the principal of {} is unknown, and super.users is not set",
            nodes_text(&unidentified)
        ))
        .hint("With allow.everyone.if.no.acl.found=true and no ACL, every client would have full access.")
        .hint(format!(
            "On every node, add the principals of the nodes and of an administrator to super.users. Then run {} again on the other nodes.",
            CommandLine::metadata_export()
        )))
}

/// Describes the access to a cluster that keeps `acls` ACLs and may have lost others.
pub(super) fn describe_access(inputs: &MergeInputs<'_>, acls: u64) -> Finding {
    let mut brokers: BTreeMap<WithoutAcl, BTreeSet<i32>> = BTreeMap::new();
    for broker in inputs.brokers() {
        brokers.entry(WithoutAcl::of(broker)).or_default().insert(broker.node_id);
    }
    let describe = |(rule, ids): (&WithoutAcl, &BTreeSet<i32>)| {
        let nodes = nodes_text(ids);
        match rule {
            WithoutAcl::Unknown => format!("The authorizer settings of {nodes} are unknown."),
            WithoutAcl::Denies if acls == 0 => {
                format!("On {nodes}, only super.users have access until the ACLs are back.")
            }
            WithoutAcl::Allows | WithoutAcl::Denies => format!(
                "On {nodes}, clients that depend on a lost ACL are denied access, and a lost DENY rule no longer applies."
            ),
            WithoutAcl::HasNoAuthorizer => {
                format!("Lost ACLs change nothing on {nodes}, where no authorizer is set.")
            }
        }
    };
    let mut sentences: Vec<String> = brokers.iter().map(describe).collect();
    let unidentified = unidentified_nodes(inputs);
    if !unidentified.is_empty() && inputs.nodes().any(|node| WithoutAcl::of(node) != WithoutAcl::HasNoAuthorizer) {
        sentences.push(format!(
            "The principal of {} is unknown. Check that super.users has it on every node, or it cannot join the cluster.",
            nodes_text(&unidentified)
        ));
    }
    if inputs.nodes().any(|node| node.setup.as_ref().is_some_and(|setup| setup.uses_scram)) {
        sentences.push("Users whose SCRAM credentials are lost cannot log in, and that includes brokers. Create them again over a listener without SCRAM, or with kafka-configs.sh --bootstrap-controller.".to_owned());
    }
    Finding::new(FindingCode::MetadataLost, Severity::Warning, sentences.join(" "))
}

/// Removes the topics that were deleted since the backup, and returns the findings for all changes.
///
/// A topic counts as deleted only if every broker that had a replica gave its facts and has no directory of it. A
/// tiered topic stays, because its records may be in remote storage.
fn apply_changes_since_backup(
    topics: &mut BTreeMap<&str, MergedTopic<'_>>,
    records: &ReadableRecords,
    inputs: &MergeInputs<'_>,
    brokers: &BTreeSet<i32>,
) -> Vec<Finding> {
    let on_disk = inputs.topics_on_disk();
    let [mut created, mut recreated, mut deleted, mut grown, mut moved] = [const { Vec::<String>::new() }; 5];
    topics.retain(|name, topic| {
        let Some(recorded) = topic.recorded else {
            let list = if records.image.topic(name).is_some() { &mut recreated } else { &mut created };
            list.push((*name).to_owned());
            return true;
        };
        let mut replicas = recorded.partitions.values().flat_map(|partition| &partition.replicas);
        let is_gone = !on_disk.contains(&topic.id) && replicas.all(|id| brokers.contains(id));
        if is_gone && !is_kafka_topic(name) && !is_tiered(records.image.topic_configs(name)) {
            deleted.push((*name).to_owned());
            return false;
        }
        let before = recorded.partitions.numbered().len();
        let now = i64::from(topic.last_partition()) + 1;
        if usize::try_from(now).is_ok_and(|now| now > before) {
            grown.push(format!("{name} ({before} to {now} partitions)"));
        }
        let numbers = recorded.partitions.numbered().iter().map(|(number, _)| *number);
        let numbers = numbers.filter(|number| topic.unassigned_holders(*number).next().is_some());
        moved.extend(numbers.map(|number| format!("{name}-{number}")));
        true
    });
    let changes = [
        ("Created since the backup, and taken from the disks without settings", created),
        ("Deleted and created again since the backup, and taken from the disks without settings", recreated),
        ("Left out as deleted since the backup, because no broker has a directory", deleted),
        ("Grown since the backup", grown),
        ("Moved to other brokers since the backup", moved),
    ];
    let mut findings = Vec::new();
    for (what, names) in changes.iter().filter(|(_, names)| !names.is_empty()) {
        let finding =
            |severity, names: &str| Finding::new(FindingCode::MetadataLost, severity, format!("{what}: {names}."));
        let short = listed(names);
        let all = names.join(", ");
        findings.push(finding(Severity::Warning, &short));
        findings.extend((short != all).then(|| finding(Severity::Routine, &all)));
    }
    findings
}
