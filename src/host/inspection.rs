//! Inspects a broker before a plan is made: its log dirs, Kafka version, topic settings, and whether it is running.

use std::path::PathBuf;
use std::sync::Arc;

use super::hung_dirs::check_answering;
use super::launch::{Launch, Launches};
use super::old_listeners::derive_listeners;
use super::shared::SharedFacts;
use super::{
    Candidate, Identity, Presence, TopicSettings, VersionBasis, VersionChoice, choose_version, find_candidates,
    only_candidate, presence_of, topic_settings,
};
use crate::disk::{NamedBy, Storage};
use crate::engine::{AcknowledgedCut, JobSummary, PlanSpec, Reading, Replicas, interrupted_clock, list_jobs};
use crate::host::cluster::{ClusterEvidence, LocalBroker};
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::cluster::connection::client_properties_beside;
use crate::ops::{Context, OpError};
use crate::plan::loss::Holders;
use crate::plan::version_source::guessed;
use crate::plan::{EvidenceSource, ReplicaEvidence};
use crate::settings::SettingsError;
use crate::terms::{KafkaVersion, Timestamp, TopicPartition, shell};

const DAY_MS: i64 = 86_400_000;
/// The first release with `producer.id.expiration.ms`.
const OWN_PRODUCER_EXPIRY: KafkaVersion = KafkaVersion::new(3, 4, 0);

/// What is known about a broker before its partitions are read.
#[derive(Debug)]
pub struct Inspection {
    /// The broker's configuration, and how it was found.
    pub candidate: Candidate,
    /// The node id and cluster id in the log dirs.
    pub identity: Identity,
    /// The log dirs that can be read.
    pub log_dirs: Vec<PathBuf>,
    /// The log dirs that must not be locked or in use during a change. See [`Candidate::guarded`].
    pub guarded: Vec<PathBuf>,
    /// One error for each log dir that cannot be used.
    pub broken: Vec<SettingsError>,
    /// Whether the broker is running.
    pub presence: Presence,
    /// The Kafka version whose startup is predicted.
    pub version: VersionChoice,
    /// The settings of each topic.
    pub topics: TopicSettings,
    /// Who has named the log dirs.
    pub(crate) named_by: NamedBy,
    /// How the broker is started.
    pub(crate) launch: Launch,
    /// The running cluster's answer, after [`Self::ask_cluster`].
    pub(super) cluster: Option<Arc<ClusterEvidence>>,
    /// Why the running cluster did not answer.
    pub(super) cluster_error: Option<Finding>,
    /// What was read since [`Self::take_snapshot`].
    pub(super) shared: Arc<SharedFacts>,
}

/// Whether batches may be read while the broker is running.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReadWhileRunning {
    /// Only names, sizes and checkpoints are read.
    StructureOnly,
    /// Batches are read too, at the configured rate limit.
    ReadBatches,
}

impl Inspection {
    /// Finds the broker and inspects it.
    ///
    /// # Errors
    ///
    /// There is no broker or more than one, or its configuration or its log dirs cannot be used.
    pub fn open(context: &Context, beside: ReadWhileRunning) -> Result<Self, OpError> {
        let found = find_candidates(context)?;
        Self::of(context, only_candidate(found)?, beside)
    }

    /// Inspects the given broker.
    ///
    /// # Errors
    ///
    /// No log dir can be used, or the `--topic-config` file is invalid.
    pub fn of(context: &Context, candidate: Candidate, beside: ReadWhileRunning) -> Result<Self, OpError> {
        let mut inspection = Self::of_any_state(context, candidate, beside)?;
        if inspection.log_dirs.is_empty() && !inspection.broken.is_empty() {
            return Err(inspection.broken.swap_remove(0).into());
        }
        Ok(inspection)
    }

    /// Inspects the given broker, even if none of its log dirs can be used.
    ///
    /// # Errors
    ///
    /// The log dirs conflict with each other or with the state dir, or the `--topic-config` file is invalid.
    pub fn of_any_state(
        context: &Context,
        mut candidate: Candidate,
        beside: ReadWhileRunning,
    ) -> Result<Self, OpError> {
        let checked = check_answering(&candidate.broker.log_dirs)?;
        let broken = checked.broken;
        if let Some(state_dir) = &context.settings.state_dir {
            crate::settings::check_state_dir(state_dir, &checked.usable)?;
            crate::settings::check_state_dir(state_dir, &candidate.replaced_log_dirs)?;
        }
        let guarded = candidate.guarded(&checked.usable);
        let presence = presence_of(&candidate, &guarded);
        let may_read = presence.is_down() || beside == ReadWhileRunning::ReadBatches;
        let topics = topic_settings(&context.settings, &candidate, &checked.usable, may_read)?;
        let launch = Launches::of_candidate(context, &candidate);
        let mut version = choose_version(&context.settings, &candidate, topics.metadata_version);
        if let (VersionBasis::Assumed, Some(last)) = (version.basis, &launch.last_jar) {
            version.version = last.version;
            version.source = guessed(&format!("the broker last ran with {}", last.jar));
        }
        derive_listeners(&mut candidate.broker.properties, version.version);
        Ok(Self {
            launch,
            named_by: if context.settings.log_dirs.is_some() { NamedBy::Operator } else { NamedBy::Configuration },
            candidate,
            identity: Identity::read(&checked.usable),
            log_dirs: checked.usable,
            guarded,
            broken,
            presence,
            version,
            topics,
            cluster: None,
            cluster_error: None,
            shared: Arc::default(),
        })
    }

    /// Reads the metadata log even while the broker is running. It is small, and names the other replicas of each
    /// partition. For a broker in ZooKeeper mode, it reads ZooKeeper.
    ///
    /// # Errors
    ///
    /// The `--topic-config` file is invalid.
    pub fn read_metadata(&mut self, context: &Context) -> Result<(), OpError> {
        if self.topics.image.is_none() {
            self.topics = self.cluster_topics(context)?;
        }
        Ok(())
    }

    /// Reads the cluster metadata of a broker in ZooKeeper mode. The outcome is in the topic settings.
    pub(crate) fn read_zookeeper(&mut self, context: &Context) {
        if self.topics.is_zookeeper && self.topics.zookeeper.is_none() {
            // Only the `--topic-config` file can fail, and the settings that were read from it before stay in use.
            let _ = self.read_metadata(context);
        }
    }

    /// Asks the running cluster for the other replicas of each partition. Returns a finding if no broker answers.
    ///
    /// It asks the `--bootstrap` servers. Without them, and while this broker is stopped or has an offline log dir, it
    /// asks the other brokers that the metadata log or ZooKeeper names.
    pub fn ask_cluster(&mut self, context: &Context) -> Option<&Finding> {
        self.read_zookeeper(context);
        match self.query_cluster(context, self.disk()) {
            Ok(cluster) => self.cluster = cluster.map(Arc::new),
            Err(mut finding) => {
                let config = self.candidate.broker.path.as_ref();
                if let Some(file) = config
                    .filter(|_| context.command_config.is_none())
                    .and_then(|it| client_properties_beside(it, None))
                {
                    finding.next = format!(
                        "{} This file has a client's settings: --command-config {}",
                        finding.next,
                        shell::quote(file)
                    );
                }
                self.cluster_error = Some(*finding);
            }
        }
        self.cluster_error.as_ref()
    }

    /// Returns a new answer of the running cluster, and leaves the inspection as it is.
    pub(crate) fn query_cluster(
        &self,
        context: &Context,
        disk: &dyn Storage,
    ) -> Result<Option<ClusterEvidence>, Box<Finding>> {
        let asked = LocalBroker {
            disk,
            identity: &self.identity,
            node_id: self.node_id(),
            log_dirs: &self.log_dirs,
            is_down: self.presence.is_down() || self.offline_dirs().next().is_some(),
            image: self.topics.image.as_deref(),
            from_controllers: &|| crate::ops::metadata::image_if_lost(context, self),
            image_source: if self.topics.is_zookeeper { "ZooKeeper" } else { "this host's metadata log" },
        };
        ClusterEvidence::query(context, &asked)
    }

    /// Returns the log dirs that a running broker does not serve.
    pub(crate) fn offline_dirs(&self) -> impl Iterator<Item = &PathBuf> {
        self.log_dirs.iter().filter(|dir| self.presence.is_offline(dir))
    }

    /// Returns the findings that the inspection itself made, each with its log dir if it has one.
    pub fn findings(&self) -> Vec<(Option<PathBuf>, Finding)> {
        let broken = self.broken.iter().map(|error| {
            if let Some((dir, finding)) = crate::ops::preflight::config::subfolder_finding(error) {
                return (Some(dir), finding);
            }
            let (dir, text) = broken_dir(error);
            let finding = Finding::new(FindingCode::LogDir, Severity::Fatal, text).next(
                "Mount or repair the log dir, or remove it from log.dirs. The other log dirs \
                     are still inspected.",
            );
            (dir, self.unknown_if_denied(finding))
        });
        let release = (!self.version.version.is_compared()).then(|| {
            let text = format!(
                "Kafka {} ({}) is outside the versions that recovery was tested with (2.8 to \
                 4.4). Its startup may behave differently.",
                self.version.version, self.version.source
            );
            let finding = Finding::new(FindingCode::ReleaseNotCompared, Severity::Routine, text)
                .next("recover --apply is refused for this version.");
            (None, finding)
        });
        let topics = self.topics.findings.iter().cloned().map(|finding| (None, finding));
        let silence = self.cluster_error.clone().map(|finding| (None, finding));
        broken.chain(release).chain(topics).chain(silence).collect()
    }

    /// Returns the time that plans are made with.
    ///
    /// This is `--now` if given. Otherwise it is the time of an apply that was interrupted within the last day, so that
    /// a second run has the same result, or else the current time.
    pub(crate) fn now(&self, context: &Context) -> Timestamp {
        let interrupted = || {
            let state_dir = context.settings.state_dir.as_ref()?;
            interrupted_clock(&state_dir.value, &self.log_dirs)
                .filter(|clock| (0..DAY_MS).contains(&context.now.0.saturating_sub(clock.0)))
        };
        let given = context.now_given.then_some(context.now);
        given.or_else(interrupted).unwrap_or(context.now)
    }

    /// Returns a plan spec with everything that the inspection knows. The caller adds the command's options.
    pub fn spec(&self, context: &Context) -> PlanSpec {
        let now = self.now(context);
        let mut spec = PlanSpec::new(self.log_dirs.clone(), self.version.version, now);
        spec.version_source.clone_from(&self.version.source);
        spec.producer_id_expiration_ms = self.producer_expiry_ms();
        spec.uses_zookeeper = self.topics.is_zookeeper || self.candidate.broker.uses_zookeeper();
        spec.topic_configs = self.topics.lookup();
        let properties = &self.candidate.broker.properties;
        let tiering = properties.get("remote.log.storage.system.enable");
        if tiering.is_some_and(|it| it.trim().eq_ignore_ascii_case("true")) {
            spec.tiered_topics = self.topics.tiered_lookup();
        }
        spec.replicas = self.replicas();
        spec.salvage.acknowledged = AcknowledgedCut::Ask;
        spec.salvage.other_replicas = Some(Arc::new(self.holders()));
        let state_dir = context.settings.state_dir.as_ref();
        spec.damage_state_dir = state_dir.map(|dir| dir.value.clone());
        spec.records_damage = context.forbidden().is_none();
        spec.threads = context.settings.threads.as_ref().map(|threads| threads.value);
        spec.beside = self.presence.beside(context);
        spec
    }

    /// Returns how long the broker remembers an idle producer. Older releases use the limit for transactional ids.
    fn producer_expiry_ms(&self) -> i64 {
        let broker = &self.candidate.broker;
        if self.version.version >= OWN_PRODUCER_EXPIRY {
            return broker.producer_id_expiration_ms.value;
        }
        let set = broker.properties.get("transactional.id.expiration.ms");
        set.and_then(|ms| ms.trim().parse().ok()).unwrap_or(7 * DAY_MS)
    }

    /// Returns the spec of a plan that reads names, sizes and checkpoints, but no batch.
    pub(crate) fn structure_spec(&self, context: &Context) -> PlanSpec {
        let mut spec = self.spec(context);
        spec.reading = Reading::Structure;
        spec
    }

    /// Returns the newest job that locked one of these log dirs.
    pub(crate) fn last_job(&self, context: &Context) -> Option<JobSummary> {
        self.jobs(context).next()
    }

    /// Returns the jobs that locked one of these log dirs, the newest first.
    pub(crate) fn jobs(&self, context: &Context) -> impl Iterator<Item = JobSummary> {
        let jobs = context.settings.state_dir.as_ref().and_then(|it| list_jobs(&it.value).ok());
        let is_ours = |dir: &PathBuf| self.log_dirs.contains(dir);
        jobs.into_iter().flatten().rev().filter(move |job| job.spec.also_locked.iter().any(is_ours))
    }

    /// Returns the node id from the configuration, or else from the log dirs.
    pub fn node_id(&self) -> Option<i32> {
        let configured = self.candidate.broker.node_id.as_ref().map(|id| id.value);
        configured.or(self.identity.node_id)
    }

    /// Checks whether the running cluster has answered [`Self::ask_cluster`].
    pub(crate) fn has_cluster_answer(&self) -> bool {
        self.cluster.is_some()
    }

    /// Returns the running cluster's answer to [`Self::ask_cluster`].
    pub(crate) fn cluster(&self) -> Option<&ClusterEvidence> {
        self.cluster.as_deref()
    }

    /// Returns a lookup of the other brokers that each partition is assigned to, and of the evidence about them.
    pub(crate) fn holders(&self) -> impl Fn(&TopicPartition) -> Holders + Send + Sync + use<> {
        let (node_id, replicas) = (self.node_id(), self.replicas());
        let cluster = self.cluster.clone();
        // A damaged metadata log can lack the record that added a replica.
        let image = (self.topics.image.clone()).filter(|_| self.topics.damage.is_none());
        move |partition| {
            let evidence = replicas(partition);
            let others = || {
                let mut brokers = image.as_ref()?.partition(partition)?.replicas.to_vec();
                if let Some(known) = &evidence {
                    brokers.extend(known.isr.iter().chain(known.ends.iter().map(|(id, _)| id)));
                }
                let ours = node_id?;
                brokers.retain(|id| *id != ours);
                brokers.sort_unstable();
                brokers.dedup();
                Some(brokers)
            };
            Holders { others: others(), proof: cluster.as_ref().and_then(|it| it.proof(partition)), evidence }
        }
    }

    /// Returns a lookup of each partition's replicas. It uses the running cluster's answer, or else the metadata
    /// log or ZooKeeper.
    pub(crate) fn replicas(&self) -> Replicas {
        let cluster = self.cluster.clone();
        let image = self.topics.image.clone();
        let broker = self.node_id();
        let source = if self.topics.is_zookeeper { EvidenceSource::ZooKeeper } else { EvidenceSource::Disk };
        Arc::new(move |partition| {
            let asked = cluster.as_ref();
            if let Some(found) = asked.and_then(|cluster| cluster.replicas(broker, partition)) {
                return Some(found);
            }
            let image = image.as_ref()?;
            let of_partition = image.partition(partition)?;
            Some(ReplicaEvidence {
                broker,
                isr: of_partition.isr.to_vec(),
                leader: of_partition.leader,
                as_of: image.timestamp,
                source,
                ends: Vec::new(),
            })
        })
    }
}

/// Returns the log dir that an error is about, and the error's text.
pub(crate) fn broken_dir(error: &SettingsError) -> (Option<PathBuf>, String) {
    let dir = match error {
        SettingsError::LogDirMissing { path, .. }
        | SettingsError::LogDirDangling { path, .. }
        | SettingsError::LogDirNoDirectory { path, .. }
        | SettingsError::LogDirUnreadable { path, .. }
        | SettingsError::LogDirInSubfolder { path, .. }
        | SettingsError::LogDirIsPartition { path, .. } => Some(path.clone()),
        _ => None,
    };
    let text = match std::error::Error::source(error) {
        Some(cause) => format!("{error}: {cause}"),
        None => error.to_string(),
    };
    let text = match crate::ops::preflight::config::subfolder_advice(error) {
        Some(advice) => format!("{text}. {advice}"),
        None => text,
    };
    (dir, text)
}

/// Checks whether any finding is more than a harmless note.
pub(crate) fn has_problems<'a>(findings: impl IntoIterator<Item = &'a Finding>) -> bool {
    findings.into_iter().any(|finding| finding.severity > Severity::Routine)
}

/// Returns the state dir if it is writable. The engine spills file contents there that do not fit in memory.
pub(crate) fn overflow_dir(context: &Context) -> Option<PathBuf> {
    let dir = &context.settings.state_dir.as_ref()?.value;
    crate::settings::is_writable(dir).then(|| dir.clone())
}
