//! Finds and opens the broker of this machine. A [`Host`] reads each fact on first use, within its [`HostAccess`], and
//! remembers it, so that all parts of a command or of the dashboard see the same facts.
//!
//! A *candidate* is a broker's configuration as the search found it. Its *launch* is how it is started: by which
//! process, unit or container. The *broker state* is whether it is running. A *plan* is a list of changes to its
//! files, and a *job* is the process that applies one.

mod access;
pub(crate) mod broker_state;
pub(crate) mod candidate;
pub(crate) mod cluster;
pub(crate) mod config_edits;
pub(crate) mod connection;
pub(crate) mod disk_errors;
pub(crate) mod encoding;
pub(crate) mod findings;
pub(crate) mod identity;
pub(crate) mod last_run;
pub(crate) mod launch;
pub(crate) mod log_dirs;
pub(crate) mod metadata;
pub(crate) mod names;
mod plans;
pub(crate) mod pod;
pub(crate) mod ports;
pub(crate) mod search;
pub(crate) mod startup;
pub(crate) mod topics;
pub(crate) mod version;
pub(crate) mod zookeeper;

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, Mutex, OnceLock, Weak};

use self::cluster::ClusterEvidence;
use self::config_edits::ConfigEdits;
use self::disk_errors::DiskErrors;
use self::launch::{Launch, Launches};
use self::log_dirs::check_answering;
use self::ports::derive_listeners;
use self::version::LastRelease;
use crate::context::{Context, OpError};
use crate::disk::{CachedStorage, NamedBy};
use crate::engine::{CommitReach, FactsRequest, GroupsLookup, ScanCache, ScanLedger, ScanStore, read_commits};
use crate::log::Finding;
use crate::mirror::{GROUPS_TOPIC, Thinning};
use crate::plan::RecoveryPlan;
use crate::plan::cleanup::GroupCommits;
use crate::plan::preflight::{ControllerFacts, PortFacts, StartupFacts, StartupUser};
use crate::plan::volumes::Pressure;
use crate::settings::{SettingsError, check_state_dir};
use crate::terms::Offset;

pub(crate) use self::access::{Batches, HostAccess, Network, WhileRunning};
pub(crate) use self::broker_state::{HostBrokerState, broker_state_of};
pub(crate) use self::candidate::BrokerCandidate;
pub(crate) use self::findings::{broken_dir, has_problems, subfolder_finding};
pub(crate) use self::identity::BrokerIdentity;
pub(crate) use self::plans::overflow_dir;
pub(crate) use self::search::{SearchResult, choose_node, chosen_node, cluster_entry, find_candidates, only_candidate};
pub(crate) use self::topics::{TopicSettings, cluster_topic_settings, topic_settings};
pub(crate) use self::version::{VersionBasis, VersionChoice, choose_version};

/// A broker of this host, as it was when each fact was first read. A clone shares everything that is read.
#[derive(Debug, Clone)]
pub(crate) struct Host {
    /// The broker's configuration, and how it was found.
    pub(crate) candidate: BrokerCandidate,
    /// The node id and cluster id in the log dirs.
    pub(crate) identity: BrokerIdentity,
    /// The log dirs that can be read.
    pub(crate) log_dirs: Vec<PathBuf>,
    /// The log dirs that must not be locked or in use during a change. See [`BrokerCandidate::guarded`].
    pub(crate) guarded: Vec<PathBuf>,
    /// One error for each log dir that cannot be used.
    pub(crate) broken: Arc<Vec<SettingsError>>,
    pub(crate) broker_state: HostBrokerState,
    /// Whether the broker is only taken to be stopped, for the preview of the steps after a stop. No job may follow.
    pub(crate) assumes_stop: bool,
    /// The Kafka version whose startup is predicted.
    pub(crate) version: VersionChoice,
    /// The release that the broker last ran with, and the evidence for it. It is searched only if neither the operator
    /// nor the jars give the version.
    pub(crate) last_release: Option<LastRelease>,
    /// Whether the log dirs are from `--log-dirs` or from the configuration.
    pub(crate) named_by: NamedBy,
    pub(crate) launch: Launch,
    context: Arc<Context>,
    access: HostAccess,
    /// The topic settings that were read when the host was opened.
    first_topics: Arc<TopicSettings>,
    reads: Arc<DiskReads>,
    answers: Arc<HostAnswers>,
    /// Records how the plans that may be applied have used the saved results of earlier scans.
    pub(crate) plan_ledger: Arc<ScanLedger>,
}

impl Host {
    /// Opens the only broker of this host.
    pub(crate) fn find(context: &Context, access: HostAccess) -> Result<Self, OpError> {
        Self::open(context, only_candidate(find_candidates(context)?)?, access)
    }

    /// Opens a broker that has a usable log dir.
    pub(crate) fn open(context: &Context, candidate: BrokerCandidate, access: HostAccess) -> Result<Self, OpError> {
        let mut host = Self::open_in_any_state(context, candidate, access)?;
        match Arc::get_mut(&mut host.broken).filter(|broken| !broken.is_empty()) {
            Some(broken) if host.log_dirs.is_empty() => Err(broken.swap_remove(0).into()),
            _ => Ok(host),
        }
    }

    /// Opens a broker, even if none of its log dirs can be used.
    ///
    /// # Errors
    ///
    /// The log dirs conflict with each other or with the state dir, or the `--topic-config` file is invalid.
    pub(crate) fn open_in_any_state(
        context: &Context,
        mut candidate: BrokerCandidate,
        access: HostAccess,
    ) -> Result<Self, OpError> {
        let mut checked = check_answering(&candidate.broker.log_dirs)?;
        if let Some(dir) = candidate.separate_controller_dir() {
            checked.usable.insert(0, dir);
        }
        if let Some(state_dir) = &context.settings.state_dir {
            check_state_dir(state_dir, &checked.usable)?;
            check_state_dir(state_dir, &candidate.replaced_log_dirs)?;
        }
        // This comes first, because ZooKeeper may be in the network of the broker's container.
        let launch = Launches::of_candidate(context, &candidate);
        if candidate.jar.is_none() && launch.is_in_container() {
            candidate.jar.clone_from(&launch.jar);
        }
        let guarded = candidate.guarded(&checked.usable);
        let broker_state = broker_state_of(&candidate, &guarded);
        // The metadata log has the Kafka version, so it cannot wait for its first use.
        let may_read = broker_state.is_down() || access.metadata == WhileRunning::Read;
        let topics = Arc::new(topic_settings(&context.settings, &candidate, &checked.usable, may_read)?);

        let mut version = choose_version(&context.settings, &candidate, topics.metadata_version);
        let identity = BrokerIdentity::read(&checked.usable);
        let level =
            topics.image.as_ref().zip(candidate.node_id(&identity)).and_then(|(image, id)| image.highest_level_of(id));
        let last_release = if version.is_guess() { LastRelease::find(&candidate, &launch, level) } else { None };
        if let Some(last) = &last_release {
            version = VersionChoice::guess(last.version, &last.evidence);
        } else if version.is_guess()
            && let Some(last) = &launch.last_jar
        {
            version = VersionChoice::guess(last.version, &format!("the broker last ran with {}", last.jar));
        }
        derive_listeners(&mut candidate.broker.properties, version.version);
        Ok(Self {
            launch,
            named_by: if context.settings.log_dirs.is_some() { NamedBy::Operator } else { NamedBy::Configuration },
            candidate,
            identity,
            last_release,
            log_dirs: checked.usable,
            guarded,
            broken: Arc::new(checked.broken),
            broker_state,
            assumes_stop: false,
            version,
            context: Arc::new(context.clone()),
            access,
            reads: Arc::new(DiskReads::starting_with(&topics)),
            first_topics: topics,
            answers: Arc::default(),
            plan_ledger: Arc::default(),
        })
    }

    /// Opens this broker again, so that every fact is new.
    pub(crate) fn reopen(&self, access: HostAccess) -> Result<Self, OpError> {
        Self::open_in_any_state(&self.context, self.candidate.clone(), access)
    }

    /// Returns this host with another access. It shares what was read from the disk, but asks the cluster again.
    pub(crate) fn with_access(&self, access: HostAccess) -> Self {
        Self { access, answers: Arc::default(), ..self.clone() }
    }

    /// Returns this host for a later time. It shares what was read from the disk, but asks the cluster again.
    pub(crate) fn at(&self, context: &Context, access: HostAccess) -> Self {
        Self { context: Arc::new(context.clone()), ..self.with_access(access) }
    }

    /// Returns this host after its files may have changed. It reads them again, and keeps the cluster's answer.
    pub(crate) fn refreshed(&self) -> Self {
        self.reading_through(DiskReads::remembering())
    }

    /// Returns this host as if its broker had been stopped for good.
    pub(crate) fn as_stopped(&self) -> Self {
        let host = if self.broker_state.is_down() { self.clone() } else { self.refreshed().with_access(self.access) };
        Self { broker_state: HostBrokerState::Down, assumes_stop: true, ..host }
    }

    /// Returns this host for code that waits for a change. Each listing and each small file is read from the disk.
    pub(crate) fn live(&self) -> Self {
        self.reading_through(DiskReads::default())
    }

    fn reading_through(&self, reads: DiskReads) -> Self {
        Self { reads: Arc::new(reads), answers: Arc::new(self.answers.of_cluster()), ..self.clone() }
    }

    /// Returns this host with the given topic settings, in place of its own.
    pub(crate) fn with_topics(&self, topics: TopicSettings) -> Self {
        Self { first_topics: Arc::new(topics), answers: Arc::new(self.answers.of_cluster()), ..self.clone() }
    }

    /// Returns this host with the answer that the cluster has given to `other`.
    pub(crate) fn with_answer_of(self, other: &Self) -> Self {
        Self { answers: Arc::new(other.answers.of_cluster()), ..self }
    }

    /// Returns the settings and the clock with which the facts are read.
    pub(crate) fn context(&self) -> &Context {
        &self.context
    }

    pub(crate) fn access(&self) -> HostAccess {
        self.access
    }

    pub(crate) fn skips_batches(&self) -> bool {
        self.access.batches == Batches::Never
    }

    /// Returns the node id from the configuration, or else from the log dirs.
    pub(crate) fn node_id(&self) -> Option<i32> {
        self.candidate.node_id(&self.identity)
    }

    /// Returns the log dirs that a running broker does not serve.
    pub(crate) fn offline_dirs(&self) -> impl Iterator<Item = &PathBuf> {
        self.log_dirs.iter().filter(|dir| self.broker_state.is_offline(dir))
    }

    /// Returns the storage through which the log dirs are read.
    pub(crate) fn disk(&self) -> &CachedStorage {
        &self.reads.disk
    }

    /// Returns the topic settings. They include the cluster metadata (the metadata log or ZooKeeper) only if the access
    /// allows reading it. `current_topics` and `all_topics` override that limit.
    pub(crate) fn topics(&self) -> &TopicSettings {
        let may_read = if self.first_topics.is_zookeeper {
            self.access.network >= Network::ZooKeeper
        } else {
            self.access.metadata == WhileRunning::Read && !self.broker_state.is_down()
        };
        if may_read { self.all_topics() } else { &self.first_topics }
    }

    /// Returns the topic settings with the metadata log, even while the broker is running. ZooKeeper is asked only if
    /// the access allows it.
    pub(crate) fn current_topics(&self) -> &TopicSettings {
        if self.first_topics.is_zookeeper { self.topics() } else { self.all_topics() }
    }

    /// Returns the topic settings with the cluster metadata, from the metadata log or ZooKeeper, whatever the access.
    pub(crate) fn all_topics(&self) -> &TopicSettings {
        let first = &self.first_topics;
        if first.is_substitute || first.zookeeper.is_some() || first.inspected.is_some() && self.broker_state.is_down()
        {
            return first;
        }
        self.reads.topics.get_or_init(|| {
            // Only the `--topic-config` file can fail, and the settings that were read from it before stay in use.
            let read = cluster_topic_settings(&self.context.settings, &self.candidate, &self.log_dirs);
            read.map_or_else(|_| Arc::clone(first), Arc::new)
        })
    }

    /// Returns this host with the topic settings that `find` gets from elsewhere, for a metadata log that is
    /// incomplete. `find` is called only once. Returns `None` if it has found none.
    pub(crate) fn with_substitute(&self, find: impl FnOnce() -> Option<TopicSettings>) -> Option<Self> {
        let topics = self.reads.substitute.get_or_init(find);
        Some(self.with_topics(topics.clone()?))
    }

    pub(crate) fn disk_errors(&self) -> &DiskErrors {
        self.reads.disk_errors.get_or_init(DiskErrors::read)
    }

    /// Compares `server.properties` with the running broker.
    pub(crate) fn config_edits(&self) -> ConfigEdits {
        let find = || config_edits::find(&self.context, self).unwrap_or(ConfigEdits::Unchanged);
        self.reads.config_edits.get_or_init(find).clone()
    }

    /// Returns the state of the volumes, which `read` finds on the first call.
    pub(crate) fn remembered_pressures(&self, read: impl FnOnce() -> Vec<Pressure>) -> Vec<Pressure> {
        self.answers.pressures.get_or_init(read).clone()
    }

    /// Calls [`ports::reach_voters`] with the voters in this host's metadata log.
    pub(crate) fn reach_voters(&self) -> Vec<(i32, ControllerFacts)> {
        ports::reach_voters(&self.candidate.broker, &self.current_topics().voters)
    }

    /// Checks whether the broker's version is certain enough for `plan`.
    pub(crate) fn settles_version_of(&self, plan: &RecoveryPlan) -> bool {
        self.version.version == plan.kafka_version
            && (!self.version.is_guess() || self.last_release.as_ref().is_some_and(|last| last.is_enough_for(plan)))
    }

    /// Checks whether intact metadata shows no other broker.
    pub(crate) fn is_only_broker(&self) -> bool {
        let topics = self.topics();
        topics.damage.is_none()
            && topics.image.as_ref().is_some_and(|image| image.brokers().all(|(id, _)| Some(id) == self.node_id()))
    }

    /// Returns a function that reads the consumer groups' commits from the local `__consumer_offsets` on its first
    /// call.
    ///
    /// `reach` limits how much of each partition's end is read. With `None`, no batch is read. A full read is
    /// remembered and also answers later partial ones. A partial read for `Newest` is not remembered.
    pub(crate) fn commit_reader(&self, context: &Context, reach: Option<CommitReach>) -> GroupsLookup {
        let reach = if self.skips_batches() { None } else { reach };
        let image = self.topics().image.as_ref();
        let topic = image.and_then(|image| image.topic(GROUPS_TOPIC));
        let partitions = match topic {
            Some(topic) => i32::try_from(topic.partitions.numbered().len()).ok(),
            None => self.is_only_broker().then_some(0),
        };
        let disk = self.disk().clone();
        let log_dirs = self.log_dirs.clone();
        let host = context.host.clone();
        let now = context.now;
        let reads = Arc::clone(&self.reads);
        Arc::new(move || {
            let Some(reach) = reach else {
                return GroupCommits {
                    partitions,
                    unread: vec!["batches are not read while the broker is running".to_owned()],
                    ..GroupCommits::default()
                };
            };
            let request = FactsRequest {
                log_dirs: &log_dirs,
                host: &host,
                now,
                thinning: Thinning::default(),
                counter: &AtomicU64::new(0),
            };
            let tail = reach.tail_bytes(&disk, &log_dirs);
            let known = match (tail, reads.all_commits.get()) {
                (Some(_), None) if reach == CommitReach::Newest => {
                    return read_commits(&disk, request, partitions, tail);
                }
                (Some(_), None) => &reads.recent_commits,
                _ => &reads.all_commits,
            };
            known.get_or_init(|| read_commits(&disk, request, partitions, tail)).clone()
        })
    }
}

/// What was read from the files of a host.
#[derive(Debug, Default)]
struct DiskReads {
    disk: CachedStorage,
    /// The results of this host's scans of segments. It is `None` for a `live` host, which caches no file.
    scans: Option<Arc<ScanCache>>,
    ignores_saved_scans: AtomicBool,
    /// Whether the broker's last run ended with a disk error.
    had_disk_error: OnceLock<bool>,
    logged_truncations: OnceLock<HashMap<String, Vec<Offset>>>,
    /// The store of saved scans that the latest `start_check` has used.
    checked_with: Mutex<Option<Arc<ScanStore>>>,
    /// The newest startup facts that were read with batches. A clone with another access reuses their log dirs.
    startup: Mutex<Weak<StartupFacts>>,
    /// What the controllers answered to a connection.
    controllers: OnceLock<Vec<ControllerFacts>>,
    broker_user: OnceLock<Option<StartupUser>>,
    topics: OnceLock<Arc<TopicSettings>>,
    substitute: OnceLock<Option<TopicSettings>>,
    all_commits: OnceLock<GroupCommits>,
    recent_commits: OnceLock<GroupCommits>,
    disk_errors: OnceLock<DiskErrors>,
    config_edits: OnceLock<ConfigEdits>,
}

impl DiskReads {
    fn remembering() -> Self {
        Self { disk: CachedStorage::remembering(), scans: Some(Arc::default()), ..Self::default() }
    }

    /// Works like [`Self::remembering`], and keeps `topics` if they include the metadata log.
    fn starting_with(topics: &Arc<TopicSettings>) -> Self {
        let known = topics.inspected.as_ref().map(|_| Arc::clone(topics));
        Self { topics: known.map_or_default(OnceLock::from), ..Self::remembering() }
    }
}

/// The answer of the other brokers. It is `Ok(None)` if none may be asked, or none is known.
type ClusterAnswer = Result<Option<Arc<ClusterEvidence>>, Box<Finding>>;

/// The facts that depend on a host's access.
#[derive(Debug, Default)]
struct HostAnswers {
    cluster: OnceLock<ClusterAnswer>,
    listeners: OnceLock<Vec<PortFacts>>,
    pressures: OnceLock<Vec<Pressure>>,
    /// These facts list every file, so they are kept only while they are in use.
    startup: Mutex<Weak<StartupFacts>>,
}

impl HostAnswers {
    fn of_cluster(&self) -> Self {
        Self { cluster: self.cluster.clone(), ..Self::default() }
    }
}
