//! What a stopped KRaft node holds (its metadata log, partition dirs and settings), as the input for repairing that
//! log. "The log" is the metadata log, whereas `logs()` returns partition dirs.
//!
//! [`LocalNode`] is this host's node. [`NodeFacts`] is the form that `metadata export` writes for the other hosts, and
//! has no secrets. A *stray* is a partition dir that Kafka has renamed to `-stray`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::refusal::{MetadataRefusal, RefusalKind, listed};
use crate::format::file_name::{DirName, PartitionFile, REMOTE_LOG_INDEX_CACHE, leading_offset};
use crate::format::meta_properties::MetaProperties;
use crate::format::metadata_record::Voter;
use crate::format::quorum_state::QuorumState;
use crate::metadata::feature_levels;
use crate::metadata::inspection::{LogEnd, LogInspection, ReadableRecords};
use crate::metadata::release_support::is_newer_than_known;
use crate::plan::preflight::{
    DirListing, LogDirFacts, MetadataDiagnosis, MetadataLogFacts, PartitionFacts, StartupFacts, diagnose,
};
use crate::terms::{KafkaVersion, LeaderEpoch, Offset, Timestamp, Uuid};

pub(crate) const FACTS_KIND: &str = "metadata_facts";
pub(crate) const FACTS_SCHEMA: u32 = 1;
/// Kafka shortens the topic in the name of a `-stray` dir until the name has this many bytes.
const MAX_DIR_NAME: usize = 255;
/// The length of `.ID-stray`, with 32 hex digits.
const STRAY_SUFFIX_LEN: usize = 39;

/// The settings that a repair needs from each node. None of them is a secret.
const EXPORTED_SETTINGS: [&str; 15] = [
    "allow.everyone.if.no.acl.found",
    "authorizer.class.name",
    "confluent.tier.feature",
    "log.cleaner.max.compaction.lag.ms",
    "log.cleanup.policy",
    "log.retention.bytes",
    "log.retention.hours",
    "log.retention.minutes",
    "log.retention.ms",
    "offsets.topic.num.partitions",
    "offsets.topic.replication.factor",
    "remote.log.storage.system.enable",
    "share.coordinator.state.topic.num.partitions",
    "super.users",
    "transaction.state.log.num.partitions",
];

/// A voter that has lost its `quorum-state` skips this many epochs, to get past any in which it has voted. Elections
/// without a winner leave no trace in the log, and Kafka 3 holds about one a second while the quorum has no majority.
const LOST_VOTE_MARGIN: i32 = 1_000_000;

/// What one node knows about the cluster. It is only meant as input for `--facts` on another node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct NodeFacts {
    pub(crate) kind: String,
    pub(crate) schema: u32,
    pub(crate) cluster_id: String,
    pub(crate) node_id: i32,
    pub(crate) host: String,
    /// The entries of `process.roles`.
    pub(crate) roles: Vec<String>,
    pub(crate) log: MetadataLogCopy,
    pub(crate) replicas: Vec<ReplicaFacts>,
    /// The node's installation. Older versions of krescue did not export it.
    #[serde(default)]
    pub(crate) setup: Option<NodeSetup>,
}

/// How a node is installed and configured.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct NodeSetup {
    /// The release, unless it is a guess or another distribution.
    pub(crate) kafka_version: Option<KafkaVersion>,
    /// The settings of `server.properties` that a repair of the metadata needs.
    pub(crate) properties: BTreeMap<String, String>,
    /// The number of entries in `log.dirs`.
    pub(crate) log_dirs: usize,
    pub(crate) uses_scram: bool,
    pub(crate) has_remote_index_cache: bool,
    /// When a segment of a partition was last written, in ms since 1970.
    pub(crate) last_write: Option<Timestamp>,
    /// The principals with which the node connects to other nodes, or `None` for an unknown one. Older versions of
    /// krescue did not export them.
    #[serde(default)]
    pub(crate) principals: Option<BTreeSet<Option<String>>>,
}

/// A node's copy of the metadata log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct MetadataLogCopy {
    /// Whether the log has records, and has lost none.
    pub(crate) is_intact: bool,
    /// The end of the readable records.
    pub(crate) end: LogEnd,
    /// The end of the last change that outlives a restart of all nodes, such as a new topic but not a fenced broker.
    pub(crate) last_change: LogEnd,
    /// The highest epoch and the highest offset that any of the log's files mentions.
    pub(crate) highest: LogEnd,
    pub(crate) features: BTreeMap<String, i16>,
    pub(crate) topic_ids: BTreeSet<Uuid>,
    /// The brokers that are registered or have a replica.
    pub(crate) brokers: BTreeSet<i32>,
    pub(crate) next_producer_id: i64,
}

/// One partition directory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct ReplicaFacts {
    pub(crate) topic: String,
    pub(crate) partition: i32,
    pub(crate) topic_id: Uuid,
    /// The `directory.id` of its log dir.
    pub(crate) directory_id: Option<Uuid>,
    pub(crate) is_stray: bool,
    pub(crate) bytes: u64,
    #[serde(flatten)]
    pub(crate) end: ExportedEnd,
}

/// The end of a replica's log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct ExportedEnd {
    /// The leader epoch of the last record, or -1 without one.
    pub(crate) last_epoch: i32,
    /// The log end offset after Kafka's recovery.
    pub(crate) end_offset: Offset,
    /// The highest epoch in the batches and in `leader-epoch-checkpoint`.
    pub(crate) highest_epoch: i32,
    /// The highest id in the last batches and the newest producer snapshot, or -1.
    pub(crate) highest_producer_id: i64,
}

impl NodeFacts {
    pub(crate) fn has_role(&self, role: &str) -> bool {
        self.roles.iter().any(|own_role| own_role == role)
    }

    /// Returns one of [`EXPORTED_SETTINGS`].
    pub(super) fn property(&self, key: &str) -> Option<&str> {
        self.setup.as_ref()?.properties.get(key).map(String::as_str)
    }
}

impl ReplicaFacts {
    pub(super) fn name(&self) -> String {
        format!("{}-{}", self.topic, self.partition)
    }

    /// Returns whether the replica never had a record.
    pub(super) fn is_empty(&self) -> bool {
        self.bytes == 0 && self.end.end_offset == Offset::ZERO
    }

    /// Returns whether the directory's name may lack the end of the topic's name.
    pub(super) fn may_have_short_name(&self) -> bool {
        self.is_stray && self.name().len() + STRAY_SUFFIX_LEN >= MAX_DIR_NAME
    }
}

/// Chooses among one node's directories for one partition. A stray replaces only a replica that never had a record.
pub(super) fn choose_dir<T: Copy>(
    node_id: i32,
    dirs: &[T],
    facts: impl Fn(&T) -> &ReplicaFacts,
) -> Result<Option<T>, MetadataRefusal> {
    let (strays, live): (Vec<&T>, Vec<&T>) = dirs.iter().partition(|dir| facts(dir).is_stray);
    let has_records = |dir: &&T| !facts(dir).is_empty();
    let strays_with_records: Vec<&T> = strays.iter().copied().filter(has_records).collect();
    match (live.as_slice(), strays_with_records.as_slice()) {
        ([only], _) if has_records(only) => Ok(Some(**only)),
        ([] | [_], [only]) => Ok(Some(**only)),
        ([] | [_], []) => Ok(live.first().or(strays.first()).map(|dir| **dir)),
        ([one, ..], _) | (_, [one, ..]) => {
            let name = facts(one).name();
            Err(RefusalKind::Conflict.because(format!("node {node_id} has two directories for {name}")).hint(format!(
                "Keep the directory of {name} with the newest records, and move the other out of the log dirs."
            )))
        }
    }
}

/// Checks that `others` are distinct nodes of the cluster of `own`.
pub(crate) fn check_facts(own: &NodeFacts, others: &[NodeFacts]) -> Result<(), MetadataRefusal> {
    let mut node_ids = BTreeSet::from([own.node_id]);
    for other in others {
        let id = other.node_id;
        let host = &other.host;
        if other.cluster_id != own.cluster_id {
            return Err(RefusalKind::OtherCluster
                .because(format!(
                    "node {id} on {host} belongs to cluster {}, but this node belongs to {}",
                    other.cluster_id, own.cluster_id
                ))
                .hint("Pass only the facts of this cluster's nodes."));
        }
        if !node_ids.insert(id) {
            return Err(RefusalKind::Conflict
                .because(format!("two sets of facts are of node {id}"))
                .hint("Pass one file for each node: the one that was exported last."));
        }
    }
    Ok(())
}

#[derive(Debug, Clone)]
pub(crate) struct LocalReplica {
    pub(crate) log_dir: PathBuf,
    pub(crate) dir_name: String,
    /// Until the segments are read, the end is only what names and small files show.
    pub(crate) facts: ReplicaFacts,
}

/// The files and the configuration of this host's node.
pub(crate) struct LocalNode {
    pub(crate) startup: StartupFacts,
    pub(crate) log: MetadataLogFacts,
    pub(crate) properties: BTreeMap<String, String>,
    pub(crate) diagnosis: MetadataDiagnosis,
    pub(crate) records: ReadableRecords,
    /// The partition dirs that have a topic id, strays included.
    pub(crate) replicas: Vec<LocalReplica>,
    /// The names of the strays that the cluster gave up. They need no repair, but a repair can still use them.
    pub(crate) obsolete_strays: BTreeSet<String>,
    /// The principals with which the node connects to other nodes, once they have been read.
    pub(crate) principals: Option<BTreeSet<Option<String>>>,
}

impl LocalNode {
    pub(crate) fn new(
        startup: StartupFacts,
        log: MetadataLogFacts,
        properties: BTreeMap<String, String>,
        records: ReadableRecords,
    ) -> Self {
        let replicas = startup.dirs.iter().flat_map(|dir| {
            let directory_id = dir.directory_id();
            dir.logs().filter_map(move |log| local_replica(&dir.path, directory_id, log))
        });
        Self {
            diagnosis: diagnose(&startup, &log),
            replicas: replicas.collect(),
            obsolete_strays: BTreeSet::new(),
            principals: None,
            startup,
            log,
            properties,
            records,
        }
    }

    /// Returns the log dir that holds the metadata log, or should hold it.
    pub(crate) fn metadata_home(&self) -> Option<&LogDirFacts> {
        self.startup.metadata_log_dir()
    }

    pub(crate) fn dir(&self) -> Option<&PartitionFacts> {
        self.metadata_home()?.metadata_log()
    }

    pub(crate) fn inspection(&self) -> Option<&LogInspection> {
        self.log.inspection()
    }

    pub(crate) fn id(&self) -> i32 {
        self.startup.config.node_id.unwrap_or(-1)
    }

    pub(crate) fn meta(&self) -> Option<MetaProperties> {
        self.metadata_home()?.meta_properties()
    }

    pub(crate) fn cluster_id(&self) -> String {
        self.meta().and_then(|meta| meta.cluster_id).unwrap_or_default()
    }

    pub(crate) fn property(&self, key: &str) -> Option<&str> {
        self.properties.get(key).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    /// Returns the entries of a comma-separated setting.
    pub(crate) fn list_property(&self, key: &str) -> impl Iterator<Item = &str> + use<'_> {
        let entries = self.property(key).unwrap_or_default().split(',');
        entries.map(str::trim).filter(|entry| !entry.is_empty())
    }

    /// Returns the ids of the voters. Voter records take precedence over the configuration.
    pub(crate) fn voters(&self) -> Vec<i32> {
        match (&self.records.voters, &self.log.quorum) {
            (Some(voters), _) => voters.iter().map(|voter| voter.id).collect(),
            (None, Some(config)) => config.static_voters.clone(),
            (None, None) => Vec::new(),
        }
    }

    pub(crate) fn quorum_state(&self) -> Option<QuorumState> {
        QuorumState::parse(self.metadata_home()?.quorum_state.bytes()?).ok()
    }

    /// Returns a `quorum-state` in an epoch after `highest` in which this node has never voted, if it is one of
    /// several voters of `records`.
    ///
    /// Without the file, a voter can vote twice in one epoch, which allows two leaders. It also forgets that it was the
    /// leader, and Kafka 4 exits when another voter then tells it so.
    /// An observer must not get a higher epoch, because it cannot start an election.
    pub(super) fn next_quorum_state(&self, records: &ReadableRecords, highest: i32) -> Option<Vec<u8>> {
        let directory_id = self.meta().and_then(|meta| meta.directory_id);
        let is_voter = match (&records.voters, &self.log.quorum) {
            (Some(voters), _) => {
                let is_ours = |voter: &Voter| voter.id == self.id() && Some(voter.directory_id) == directory_id;
                voters.len() > 1 && voters.iter().any(is_ours)
            }
            (None, Some(config)) => config.static_voters.len() > 1 && config.static_voters.contains(&self.id()),
            (None, None) => false,
        };
        if !is_voter {
            return None;
        }
        let epoch = match self.quorum_state() {
            Some(state) => highest.max(state.leader_epoch.0).checked_add(1),
            None => highest.checked_add(LOST_VOTE_MARGIN),
        };
        // `None` means that no leader is known.
        Some(QuorumState::encode_without_vote(LeaderEpoch(epoch?), None))
    }

    /// Returns the topics that have records in `-stray` dirs, although the log is complete from offset 0 and never
    /// created them. They are from before this log began.
    pub(crate) fn topics_before_log(&self) -> BTreeSet<&str> {
        let records = &self.records;
        if !records.has_whole_history || !records.is_gapless_metadata() {
            return BTreeSet::new();
        }
        let strays =
            self.replicas.iter().map(|replica| &replica.facts).filter(|facts| facts.is_stray && !facts.is_empty());
        strays.filter(|stray| !records.knows_topic(stray.topic_id)).map(|stray| stray.topic.as_str()).collect()
    }

    pub(crate) fn stray_count(&self) -> u64 {
        self.replicas.iter().filter(|replica| replica.facts.is_stray).count() as u64
    }

    /// Returns when a segment of a partition on this host was last written.
    pub(super) fn last_write(&self) -> Option<Timestamp> {
        let entries = self.startup.logs().flat_map(|(_, log)| &log.entries);
        let segments = entries.filter(|file| file.len > 0 && PartitionFile::parse(&file.name).is_log());
        segments.map(|file| Timestamp(file.mtime_ns / 1_000_000)).max()
    }

    /// Returns whether records may be missing at the end of the log: its last batch is torn, or other files reach
    /// further.
    pub(super) fn may_lack_end(&self) -> bool {
        self.records.has_torn_tail
            || self.diagnosis.lacks_end
            || self.inspection().is_some_and(|log| log.file_beyond_end.is_some())
    }

    /// Returns the other brokers that the readable records name.
    pub(crate) fn other_brokers(&self) -> BTreeSet<i32> {
        let mut brokers = recorded_brokers(&self.records);
        brokers.remove(&self.id());
        brokers
    }

    /// Refuses a node whose identity or files rule out every repair.
    pub(crate) fn check_repairable(&self) -> Result<(), MetadataRefusal> {
        if self.diagnosis.is_confluent_server {
            return Err(RefusalKind::VersionUnsupported
                .because(
                    "the metadata is that of Confluent Server, which krescue does not understand and never repairs",
                )
                .hint("Nothing was changed. Follow the vendor's procedure."));
        }
        let (Some(home), Some(_)) = (self.metadata_home(), &self.log.quorum) else {
            return Err(RefusalKind::NotApplicable
                .because("the node's role is unknown, and the repair depends on it")
                .hint("Name the node's server.properties with --config."));
        };
        let Some((cluster_id, node_id)) = home.meta_properties().and_then(|meta| meta.cluster_id.zip(meta.node_id))
        else {
            return Err(RefusalKind::Incomplete
                .because(format!("{} has no meta.properties with a cluster id and a node id", home.path.display()))
                .hint("Check that the volume is mounted. If the disk was replaced, format it with kafka-storage.sh and the cluster's old id."));
        };
        for (dir, other) in self.startup.dirs.iter().filter_map(|dir| Some((dir, dir.meta_properties()?))) {
            let path = dir.path.display();
            let home = home.path.display();
            let hint = "Find out which node each disk belongs to. Do not edit the ids.";
            if let Some(theirs) = other.cluster_id.filter(|id| *id != cluster_id) {
                let text = format!("{path} belongs to cluster {theirs}, but {home} belongs to {cluster_id}");
                return Err(RefusalKind::OtherCluster.because(text).hint(hint));
            }
            if let Some(theirs) = other.node_id.filter(|id| *id != self.id() || *id != node_id) {
                let text = format!("{path} belongs to node {theirs}, but this is node {}", self.id());
                return Err(RefusalKind::Conflict.because(text).hint(hint));
            }
        }
        if let Some(problem) = &self.diagnosis.obstacle {
            let text =
                format!("the metadata log cannot be repaired yet. {}", problem.finding.text.trim_end_matches('.'));
            return Err(RefusalKind::NotApplicable.because(text).hint(&problem.finding.next));
        }
        Ok(())
    }

    /// Refuses to write or to describe records if krescue does not know the node's release or one of its records.
    pub(crate) fn check_understood(&self) -> Result<(), MetadataRefusal> {
        check_release(self.id(), self.startup.version)?;
        check_records_known(&self.records, "the metadata log")
    }

    /// Refuses unless every partition on this host is among [`Self::replicas`].
    pub(crate) fn check_partitions_known(&self) -> Result<(), MetadataRefusal> {
        let is_broker = self.log.quorum.as_ref().is_some_and(|config| config.is_broker);
        let is_absent = |dir: &&LogDirFacts| dir.listing != DirListing::Listed || dir.meta_properties().is_none();
        if is_broker && let Some(dir) = self.startup.dirs.iter().find(is_absent) {
            return Err(RefusalKind::Incomplete
                .because(format!(
                    "the log dir {} cannot be listed or has no valid meta.properties, so its partitions are unknown",
                    dir.path.display()
                ))
                .hint("Mount the log dir, or remove it from log.dirs if it is lost."));
        }
        let logs = || self.startup.dirs.iter().flat_map(LogDirFacts::logs);
        let live: BTreeSet<_> = logs()
            .filter(|log| matches!(log.parsed_name, DirName::Normal(_) | DirName::Stray(_)))
            .filter_map(|log| log.parsed_name.partition())
            .collect();
        let is_unusable = |log: &&PartitionFacts| match &log.parsed_name {
            DirName::Normal(_) => log.list_error.is_some() || log.bytes() > 0 && log.topic_id().is_none(),
            DirName::Stray(_) => log.list_error.is_some(),
            DirName::Future(partition) => !live.contains(partition),
            _ => false,
        };
        let unusable: Vec<&str> = logs().filter(is_unusable).map(|log| log.dir_name.as_str()).collect();
        if unusable.is_empty() {
            return Ok(());
        }
        Err(RefusalKind::Incomplete
            .because(format!(
                "these directories are unreadable, have no valid partition.metadata, or are a -future copy without its original: {}",
                listed(unusable)
            ))
            .hint("Copy partition.metadata from another partition of the same topic, or move the directory out of the log dirs."))
    }

    /// Returns the facts that other nodes need. The ends of the replicas must have been read.
    pub(crate) fn facts(&self, host: &str) -> NodeFacts {
        NodeFacts {
            kind: FACTS_KIND.to_owned(),
            schema: FACTS_SCHEMA,
            cluster_id: self.cluster_id(),
            node_id: self.id(),
            host: host.to_owned(),
            roles: self.list_property("process.roles").map(str::to_owned).collect(),
            log: self.log_copy(),
            replicas: self.replicas.iter().map(|replica| replica.facts.clone()).collect(),
            setup: Some(self.setup()),
        }
    }

    /// Summarizes the metadata log. Other files can prove that it once reached further: a broker's epoch is the offset
    /// of its registration, and a partition may hold a producer id that the readable records never allocated.
    fn log_copy(&self) -> MetadataLogCopy {
        let records = &self.records;
        let is_complete = self.inspection().is_some_and(LogInspection::is_complete) && !self.diagnosis.lacks_end;
        let traces = self.log.evidence.as_ref();
        let unallocated = traces.and_then(|traces| traces.unallocated_producer.as_ref());
        let next_id = records.state.next_producer_id;
        let registration_offset = traces.and_then(|traces| traces.broker_epoch).map(Offset);
        let entries = self.dir().into_iter().flat_map(|dir| &dir.entries);
        let highest_in_names = entries.filter_map(|entry| leading_offset(&entry.name)).max();
        let vote_epoch = self.quorum_state().map_or(0, |state| state.leader_epoch.0);
        MetadataLogCopy {
            is_intact: is_complete && self.diagnosis.has_records,
            end: records.end,
            last_change: records.last_lasting_change,
            highest: LogEnd {
                epoch: records.end.epoch.max(vote_epoch),
                offset: records.end.offset.max(highest_in_names.max(registration_offset).unwrap_or_default()),
            },
            features: feature_levels(&records.image),
            topic_ids: records.image.topics().map(|(_, topic)| topic.topic_id).collect(),
            brokers: recorded_brokers(records),
            next_producer_id: unallocated.map_or(next_id, |(id, _)| next_id.max(*id)),
        }
    }

    fn setup(&self) -> NodeSetup {
        let version = self.startup.version;
        let dirs = &self.startup.dirs;
        let setting = |key: &str| Some((key.to_owned(), self.property(key)?.to_owned()));
        let mut mechanisms =
            self.properties.iter().filter(|(key, _)| key.contains("sasl.") && key.contains("mechanism"));
        NodeSetup {
            // A release that is too new is exported even if uncertain, so that a repair on another node refuses it.
            kafka_version: (self.log.is_release_certain || is_newer_than_known(version)).then_some(version),
            properties: EXPORTED_SETTINGS.into_iter().filter_map(setting).collect(),
            log_dirs: dirs.iter().filter(|dir| dir.has_logs).count(),
            uses_scram: mechanisms.any(|(_, value)| value.to_ascii_uppercase().contains("SCRAM")),
            has_remote_index_cache: dirs.iter().any(|dir| dir.entry(REMOTE_LOG_INDEX_CACHE).is_some()),
            last_write: self.last_write(),
            principals: self.principals.clone(),
        }
    }
}

/// Refuses a release that krescue does not know, on the node `id`.
pub(super) fn check_release(id: i32, version: KafkaVersion) -> Result<(), MetadataRefusal> {
    if !is_newer_than_known(version) {
        return Ok(());
    }
    Err(RefusalKind::VersionUnsupported
        .because(format!(
            "node {id} runs Kafka {version}, which krescue was not tested with, and this repair writes metadata records"
        ))
        .hint("Use a version of krescue that supports this release.")
        .hint("To use the rules of a tested version at your own risk, name that version with --kafka-version."))
}

/// Refuses records that krescue cannot copy. `place` names their log.
pub(super) fn check_records_known(records: &ReadableRecords, place: &str) -> Result<(), MetadataRefusal> {
    let Some(what) = &records.unknown_record else { return Ok(()) };
    Err(RefusalKind::Conflict.because(format!("in {place}, {what}")).hint(
        "A newer Kafka release or another distribution wrote this log. Use a version of krescue that supports it.",
    ))
}

pub(super) fn recorded_brokers(records: &ReadableRecords) -> BTreeSet<i32> {
    let partitions = records.image.topics().flat_map(|(_, topic)| topic.partitions.values());
    let assigned = partitions.flat_map(|partition| partition.replicas.iter().copied());
    assigned.chain(records.image.brokers().map(|(id, _)| id)).collect()
}

fn local_replica(log_dir: &Path, directory_id: Option<Uuid>, log: &PartitionFacts) -> Option<LocalReplica> {
    let (DirName::Normal(partition) | DirName::Stray(partition)) = &log.parsed_name else { return None };
    let checkpointed = log.leader_epochs();
    let epochs = checkpointed.iter().chain(&log.epochs_in_log).flatten();
    let highest_epoch = epochs.map(|entry| entry.epoch.0).max().unwrap_or(-1);
    let end_offset = log.segments().last().map_or(Offset::ZERO, |last| last.base_offset);
    Some(LocalReplica {
        log_dir: log_dir.to_owned(),
        dir_name: log.dir_name.clone(),
        facts: ReplicaFacts {
            topic: partition.topic.clone(),
            partition: partition.partition,
            topic_id: log.topic_id()?,
            directory_id,
            is_stray: matches!(log.parsed_name, DirName::Stray(_)),
            bytes: log.bytes(),
            end: ExportedEnd {
                last_epoch: if end_offset > Offset::ZERO { highest_epoch } else { -1 },
                end_offset,
                highest_epoch,
                highest_producer_id: -1,
            },
        },
    })
}
