//! The facts needed to predict how a KRaft node starts on its metadata log. The most important is its role in the
//! quorum: an observer or one of several voters can fetch a lost log again, and the only voter cannot.

use std::sync::Arc;

use serde::Serialize;

use crate::format::file_name::PartitionFile;
use crate::format::metadata_record::Voter;
use crate::format::quorum_state::QuorumState;
use crate::metadata::MetadataImage;
use crate::metadata::inspection::{BootstrapContents, LogInspection, inspect_bootstrap};
use crate::metadata::release_support::is_vendor_feature;
use crate::plan::metadata::GUARD_FILE;
use crate::plan::preflight::{LogDirFacts, MetadataStore, PartitionFacts, SmallFile, StartupFacts};
use crate::terms::{FileError, Offset};

/// What the check of the metadata log needs in addition to [`StartupFacts`].
#[derive(Debug, Clone, Default)]
pub(crate) struct MetadataLogFacts {
    /// The quorum settings, or `None` without a configuration file.
    pub(crate) quorum: Option<QuorumConfig>,
    /// Whether the node is known to run this Apache Kafka release with only its stable features.
    pub(crate) is_release_certain: bool,
    /// What the name of the installed jar shows.
    pub(crate) installed: Distribution,
    pub(crate) bootstrap: SmallFile,
    pub(crate) contents: LogContents,
    /// The evidence is read only on a stopped broker that may be the only voter.
    pub(crate) evidence: Option<MetadataEvidence>,
}

impl MetadataLogFacts {
    pub(crate) fn inspection(&self) -> Option<&LogInspection> {
        if let LogContents::Inspected(inspection) = &self.contents { Some(inspection) } else { None }
    }
}

/// Signs in the log dirs of metadata that the broker has acted on. If the log lacks that metadata, its end is lost.
#[derive(Debug, Clone)]
pub(crate) struct MetadataEvidence {
    /// The highest broker epoch in the clean shutdown markers. It is the offset of a registration in the metadata log.
    pub(crate) broker_epoch: Option<i64>,
    /// A producer id that the log never allocated, and the partition dir that has it.
    pub(crate) unallocated_producer: Option<(i64, String)>,
}

/// Whose build of Kafka a node runs.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Distribution {
    /// No jar was found. A version number does not tell.
    #[default]
    Unknown,
    /// Apache Kafka, or a build of its code such as Confluent's community edition.
    Apache,
    ConfluentServer,
}

/// What the configuration says about the node and its quorum.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(crate) struct QuorumConfig {
    pub(crate) is_broker: bool,
    pub(crate) is_controller: bool,
    /// The ids in `controller.quorum.voters`. The list is empty for a dynamic quorum.
    pub(crate) static_voters: Vec<i32>,
    /// The number of entries in `controller.quorum.bootstrap.servers`.
    pub(crate) bootstrap_servers: usize,
    /// Whether the only one of those entries is this node.
    pub(crate) bootstraps_from_itself: bool,
}

/// What is known about the segments and snapshots.
#[derive(Debug, Clone, Default)]
pub(crate) enum LogContents {
    /// The caller checks only names and small files.
    #[default]
    NotRequested,
    /// There is no metadata log to read.
    Absent,
    /// The log was not read because a broker is using it.
    BrokerRunning,
    /// The log was not read because a broker may be using it.
    BrokerStateUnknown,
    Unreadable(FileError),
    Inspected(Arc<LogInspection>),
}

/// The part that a node plays in the metadata quorum.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum QuorumRole {
    /// The node's log is the cluster's metadata. Nothing restores what the node loses.
    OnlyVoter,
    /// The node is one of several voters.
    Voter,
    /// The node only fetches the log: a broker-only node, or a controller that is not a voter.
    Observer,
    /// Neither a configuration nor the files name the voters. The node may be the only one.
    Unknown,
}

/// One node, as the predictions see it.
pub(super) struct MetadataNode<'a> {
    pub(super) facts: &'a StartupFacts,
    pub(super) log: &'a MetadataLogFacts,
    /// The log dir that holds the metadata log, or should hold it.
    pub(super) log_dir: Option<&'a LogDirFacts>,
    /// The directory `__cluster_metadata-0`.
    pub(super) dir: Option<&'a PartitionFacts>,
    pub(super) inspection: Option<&'a LogInspection>,
    pub(super) quorum_state: Option<QuorumState>,
    pub(super) role: QuorumRole,
    /// Whether the metadata is that of Confluent Server, which krescue does not understand.
    pub(super) is_confluent_server: bool,
}

impl<'a> MetadataNode<'a> {
    pub(super) fn of(facts: &'a StartupFacts, log: &'a MetadataLogFacts) -> Self {
        let log_dir = facts.metadata_log_dir();
        let quorum_state = log_dir.and_then(|log_dir| QuorumState::parse(log_dir.quorum_state.bytes()?).ok());
        let mut node = Self {
            facts,
            log,
            log_dir,
            dir: log_dir.and_then(LogDirFacts::metadata_log),
            inspection: log.inspection(),
            quorum_state,
            role: QuorumRole::Unknown,
            is_confluent_server: false,
        };
        node.role = node.find_role();
        node.is_confluent_server = node.has_vendor_metadata();
        node
    }

    fn has_vendor_metadata(&self) -> bool {
        let replayed = self.inspection.map(|log| &log.replayed);
        replayed.is_some_and(|replayed| replayed.feature_records.keys().any(|(name, _)| is_vendor_feature(name)))
            || self
                .log
                .bootstrap
                .bytes()
                .is_some_and(|bytes| inspect_bootstrap(bytes) == BootstrapContents::HasVendorFeature)
            || self.log.installed == Distribution::ConfluentServer
    }

    fn find_role(&self) -> QuorumRole {
        let config = self.log.quorum.as_ref();
        if config.is_some_and(|config| !config.is_controller) {
            return QuorumRole::Observer;
        }
        // Voter records take precedence over the configuration.
        let voters: Vec<i32> = match (self.dynamic_voters(), config, &self.quorum_state) {
            (Some(voters), ..) => voters.iter().map(|voter| voter.id).collect(),
            (None, Some(config), _) => config.static_voters.clone(),
            (None, None, Some(state)) => state.current_voters.clone(),
            (None, None, None) => Vec::new(),
        };
        if voters.is_empty() {
            // Only the bootstrap servers hint at the quorum.
            return match config {
                Some(config) if config.bootstraps_from_itself => QuorumRole::OnlyVoter,
                Some(config) if config.bootstrap_servers > 0 => QuorumRole::Voter,
                _ if self.facts.config.metadata == MetadataStore::OnlyThisNode => QuorumRole::OnlyVoter,
                _ => QuorumRole::Unknown,
            };
        }
        match self.facts.config.node_id {
            None => QuorumRole::Unknown,
            Some(id) if !voters.contains(&id) => QuorumRole::Observer,
            Some(_) if voters.len() == 1 => QuorumRole::OnlyVoter,
            Some(_) => QuorumRole::Voter,
        }
    }

    /// Returns the voters that the records of a dynamic quorum name.
    pub(super) fn dynamic_voters(&self) -> Option<&'a [Voter]> {
        self.inspection?.replayed.voters.as_deref()
    }

    /// Returns whether the configuration leaves it to the metadata log to name the voters.
    pub(super) fn needs_voter_records(&self) -> bool {
        let config = self.log.quorum.as_ref();
        config.is_some_and(|config| config.static_voters.is_empty() && config.bootstrap_servers > 0)
    }

    /// Returns whether other nodes hold the log, so that this node can fetch it again.
    pub(super) fn can_refetch(&self) -> bool {
        matches!(self.role, QuorumRole::Voter | QuorumRole::Observer)
    }

    pub(super) fn is_controller(&self) -> bool {
        let config = self.log.quorum.as_ref();
        config.map_or(self.role != QuorumRole::Observer, |config| config.is_controller)
    }

    pub(super) fn is_broker(&self) -> bool {
        self.log.quorum.as_ref().is_none_or(|config| config.is_broker)
    }

    /// Returns whether partitions on other hosts may depend on this log.
    pub(super) fn serves_other_brokers(&self) -> bool {
        let mut brokers = self.inspection.iter().flat_map(|log| &log.replayed.brokers);
        !self.is_broker() || brokers.any(|id| Some(*id) != self.facts.config.node_id)
    }

    /// Returns whether some of the other voters answer and some do not. Starting this node can then
    /// complete a majority that lacks the records of the missing voters.
    pub(super) fn has_partial_quorum(&self) -> bool {
        let others = self.facts.config.controllers.iter().filter(|peer| !peer.is_self);
        others.clone().any(|peer| peer.connect_error.is_some())
            && others.clone().any(|peer| peer.connect_error.is_none())
    }

    /// Returns whether a repair of the log has begun and not ended.
    pub(super) fn is_being_repaired(&self) -> bool {
        self.dir.is_some_and(|dir| dir.entries.iter().any(|entry| entry.name == GUARD_FILE))
    }

    /// Returns whether the log holds more than `kafka-storage.sh format` writes, which is a snapshot at offset 0.
    pub(super) fn has_records(&self) -> bool {
        let is_later_snapshot = |name: &str| match PartitionFile::parse(name) {
            PartitionFile::MetadataSnapshot { end_offset, .. } => end_offset > Offset::ZERO,
            _ => false,
        };
        self.dir.is_some_and(|dir| dir.entries.iter().any(|entry| is_later_snapshot(&entry.name)) || dir.bytes() > 0)
    }

    /// Returns the metadata that the node loads from its disk. Without replayed records, `StartupFacts` supplies it.
    pub(super) fn image(&self) -> Option<&'a MetadataImage> {
        let replayed = self.inspection.and_then(|log| log.replayed.image.as_ref());
        if replayed.is_some() && self.has_records() { replayed } else { self.facts.image.as_deref() }
    }
}
