//! Finds and opens the broker of this machine. A [`Host`] reads each fact on first use, within its [`HostAccess`], and
//! caches it, so that all parts of a command or of the dashboard see the same facts.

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
use self::log_dirs::check_log_dirs_with_timeout;
use self::ports::{PortCheck, derive_listeners};
use self::version::LastRelease;
use crate::context::{Context, OpError};
use crate::disk::{CachedStorage, NamedBy};
use crate::engine::{CommitReadExtent, FactsRequest, GroupsLookup, ScanCache, ScanLedger, ScanStore, read_commits};
use crate::log::Finding;
use crate::mirror::{GROUPS_TOPIC, SyncThinning};
use crate::plan::RecoveryPlan;
use crate::plan::cleanup::GroupCommits;
use crate::plan::preflight::{ControllerFacts, PortFacts, StartupFacts, StartupUser};
use crate::plan::volumes::Pressure;
use crate::settings::{SettingsError, check_state_dir};
use crate::terms::Offset;

pub(crate) use self::broker_state::{HostBrokerState, broker_state_of};
pub(crate) use self::candidate::BrokerCandidate;
pub(crate) use self::findings::{dir_and_error, has_problems, subfolder_finding};
pub(crate) use self::identity::BrokerIdentity;
pub(crate) use self::plans::spill_dir;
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
    /// The log dirs that must not be locked or in use during a change. See [`BrokerCandidate::guarded_dirs`].
    pub(crate) guarded_dirs: Vec<PathBuf>,
    /// One error for each log dir that cannot be used.
    pub(crate) log_dir_errors: Arc<Vec<SettingsError>>,
    pub(crate) broker_state: HostBrokerState,
    /// Whether the broker is only taken to be stopped, to preview the steps after a stop. No plan may be applied then.
    pub(crate) assumes_stop: bool,
    /// The Kafka version whose startup is predicted.
    pub(crate) version: VersionChoice,
    /// The release that the broker last ran with, and the evidence for it. It is searched only if neither the operator
    /// nor the jars give the version.
    pub(crate) last_release: Option<LastRelease>,
    /// Whether the log dirs are from `--log-dirs` or from the configuration.
    pub(crate) log_dirs_named_by: NamedBy,
    /// How the broker is started: by which process, unit or container.
    pub(crate) launch: Launch,
    context: Arc<Context>,
    access: HostAccess,
    /// The topic settings that were read when the host was opened.
    initial_topics: Arc<TopicSettings>,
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
        if host.log_dirs.is_empty()
            && let Some(errors) = Arc::get_mut(&mut host.log_dir_errors).filter(|errors| !errors.is_empty())
        {
            return Err(errors.swap_remove(0).into());
        }
        Ok(host)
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
        let mut dirs = check_log_dirs_with_timeout(&candidate.broker.log_dirs)?;
        if let Some(dir) = candidate.separate_controller_dir() {
            dirs.usable.insert(0, dir);
        }
        if let Some(state_dir) = &context.settings.state_dir {
            check_state_dir(state_dir, &dirs.usable)?;
            check_state_dir(state_dir, &candidate.replaced_log_dirs)?;
        }
        // This comes first, because ZooKeeper may be in the network of the broker's container.
        let launch = Launches::enter_launch_of(context, &candidate);
        if candidate.jar.is_none() && launch.is_in_container() {
            candidate.jar.clone_from(&launch.jar);
        }
        let guarded_dirs = candidate.guarded_dirs(&dirs.usable);
        let broker_state = broker_state_of(&candidate, &guarded_dirs);
        // The metadata log is read at once, because the choice of the Kafka version depends on it.
        let reads_metadata_log = broker_state.is_down() || access.metadata_log == MetadataLogAccess::Read;
        let topics = Arc::new(topic_settings(&context.settings, &candidate, &dirs.usable, reads_metadata_log)?);

        let mut version = choose_version(&context.settings, &candidate, topics.metadata_version);
        let identity = BrokerIdentity::read(&dirs.usable);
        // Without jars, the version is a guess. Improve it from the last run and its highest `metadata.version`.
        let max_level =
            topics.image.as_ref().and_then(|image| image.highest_metadata_version_of(candidate.node_id(&identity)?));
        let last_release = if version.is_guess() { LastRelease::find(&candidate, &launch, max_level) } else { None };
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
            log_dirs_named_by: if context.settings.log_dirs.is_some() {
                NamedBy::Operator
            } else {
                NamedBy::Configuration
            },
            candidate,
            identity,
            last_release,
            log_dirs: dirs.usable,
            guarded_dirs,
            log_dir_errors: Arc::new(dirs.errors),
            broker_state,
            assumes_stop: false,
            version,
            context: Arc::new(context.clone()),
            access,
            reads: Arc::new(DiskReads::starting_with(&topics)),
            initial_topics: topics,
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
    pub(crate) fn with_context(&self, context: &Context, access: HostAccess) -> Self {
        Self { context: Arc::new(context.clone()), ..self.with_access(access) }
    }

    /// Returns this host after its files may have changed. It reads them again, and keeps the cluster's answer.
    pub(crate) fn refreshed(&self) -> Self {
        self.with_reads(DiskReads::with_caches())
    }

    /// Returns this host as if its broker had been stopped for good.
    pub(crate) fn as_stopped(&self) -> Self {
        let host = if self.broker_state.is_down() { self.clone() } else { self.refreshed().with_access(self.access) };
        Self { broker_state: HostBrokerState::Down, assumes_stop: true, ..host }
    }

    /// Returns this host for code that waits for a change. Each listing and each small file is read from the disk.
    pub(crate) fn uncached(&self) -> Self {
        self.with_reads(DiskReads::default())
    }

    fn with_reads(&self, reads: DiskReads) -> Self {
        Self { reads: Arc::new(reads), answers: Arc::new(self.answers.cluster_only()), ..self.clone() }
    }

    pub(crate) fn with_topics(&self, topics: TopicSettings) -> Self {
        Self { initial_topics: Arc::new(topics), answers: Arc::new(self.answers.cluster_only()), ..self.clone() }
    }

    pub(crate) fn with_cluster_answer_of(self, other: &Self) -> Self {
        Self { answers: Arc::new(other.answers.cluster_only()), ..self }
    }

    /// Returns the settings and the clock with which the facts are read.
    pub(crate) fn context(&self) -> &Context {
        &self.context
    }

    pub(crate) fn access(&self) -> HostAccess {
        self.access
    }

    pub(crate) fn skips_batches(&self) -> bool {
        self.access.batches == BatchAccess::Never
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
    /// allows reading it. `topics_with_log` and `topics_with_metadata` override that limit.
    pub(crate) fn topics(&self) -> &TopicSettings {
        let may_read_metadata = if self.initial_topics.is_zookeeper {
            self.access.network >= NetworkAccess::ZooKeeper
        } else {
            self.access.metadata_log == MetadataLogAccess::Read && !self.broker_state.is_down()
        };
        if may_read_metadata { self.topics_with_metadata() } else { &self.initial_topics }
    }

    /// Returns the topic settings with the metadata log, even while the broker is running. ZooKeeper is asked only if
    /// the access allows it.
    pub(crate) fn topics_with_log(&self) -> &TopicSettings {
        if self.initial_topics.is_zookeeper { self.topics() } else { self.topics_with_metadata() }
    }

    /// Returns the topic settings with the cluster metadata, from the metadata log or ZooKeeper, whatever the access.
    pub(crate) fn topics_with_metadata(&self) -> &TopicSettings {
        let initial = &self.initial_topics;
        // Nothing is left to read if the metadata is a substitute for an incomplete log (from the controllers or a
        // backup), came from ZooKeeper, or was read from the log of a stopped broker (`log_inspection`).
        let has_final_log = initial.log_inspection.is_some() && self.broker_state.is_down();
        if initial.is_substitute || initial.zookeeper.is_some() || has_final_log {
            return initial;
        }
        self.reads.topics.get_or_init(|| {
            // Only the `--topic-config` file can fail, and the settings that were read from it before stay in use.
            let read = cluster_topic_settings(&self.context.settings, &self.candidate, &self.log_dirs);
            read.map_or_else(|_| Arc::clone(initial), Arc::new)
        })
    }

    /// Returns this host with the topic settings that `find` gets from elsewhere, for a metadata log that is
    /// incomplete. `find` is called only once. Returns `None` if it has found none.
    pub(crate) fn with_substitute_topics(&self, find: impl FnOnce() -> Option<TopicSettings>) -> Option<Self> {
        let topics = self.reads.substitute_topics.get_or_init(find);
        Some(self.with_topics(topics.clone()?))
    }

    pub(crate) fn disk_errors(&self) -> &DiskErrors {
        self.reads.disk_errors.get_or_init(DiskErrors::read)
    }

    /// Compares `server.properties` with the running broker.
    pub(crate) fn config_edits(&self) -> ConfigEdits {
        let find = || config_edits::compare_if_edited(&self.context, self).unwrap_or(ConfigEdits::Unchanged);
        self.reads.config_edits.get_or_init(find).clone()
    }

    /// Returns how close the volumes are to filling up, which `read` finds on the first call.
    pub(crate) fn cached_pressures(&self, read: impl FnOnce() -> Vec<Pressure>) -> Vec<Pressure> {
        self.answers.pressures.get_or_init(read).clone()
    }

    /// Connects to each voter of the controller quorum, and returns the results by node id.
    pub(crate) fn probe_voters(&self) -> Vec<(i32, ControllerFacts)> {
        ports::probe_voters(&self.candidate.broker, &self.topics_with_log().voters)
    }

    /// Checks whether the broker's version is certain enough to apply `plan`.
    pub(crate) fn is_version_certain_for(&self, plan: &RecoveryPlan) -> bool {
        self.version.version == plan.kafka_version
            && (!self.version.is_guess()
                || self.last_release.as_ref().is_some_and(|last| last.is_certain_enough_for(plan)))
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
    /// `reach` limits how much of each partition's end is read. With `None`, no batch is read. A full read is cached
    /// and also answers later partial ones. Of the partial reads, `Recent` is cached, and the much smaller `Newest` is
    /// not.
    pub(crate) fn commit_reader(&self, context: &Context, reach: Option<CommitReadExtent>) -> GroupsLookup {
        let reach = if self.skips_batches() { None } else { reach };
        let image = self.topics().image.as_ref();
        let topic = image.and_then(|image| image.topic(GROUPS_TOPIC));
        // The number of partitions is unknown without the topic, unless no other broker can have created it.
        let partitions = match topic {
            Some(topic) => i32::try_from(topic.partitions.numbered().len()).ok(),
            None => self.is_only_broker().then_some(0),
        };
        let disk = self.disk().clone();
        let log_dirs = self.log_dirs.clone();
        let host = context.host_name.clone();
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
                thinning: SyncThinning::default(),
                counter: &AtomicU64::new(0),
            };
            let tail = reach.tail_bytes(&disk, &log_dirs);
            let read = || read_commits(&disk, request, partitions, tail);
            if tail.is_none() || reads.all_commits.get().is_some() {
                return reads.all_commits.get_or_init(read).clone();
            }
            if reach == CommitReadExtent::Newest { read() } else { reads.recent_commits.get_or_init(read).clone() }
        })
    }
}

/// Whether the record batches of the partitions may be read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BatchAccess {
    /// No batch of a partition is read, apart from the headers before a suspected gap.
    Never,
    /// Batches are read when a check or the preview of a repair needs them.
    AsNeeded,
}

/// Whether the metadata log may be read while a broker is using it. That of a stopped broker is always read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MetadataLogAccess {
    Skip,
    Read,
}

/// Who may be asked over the network. Each level includes those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum NetworkAccess {
    Offline,
    ZooKeeper,
    /// The other brokers, while this one is stopped.
    PeersIfStopped,
    /// The other brokers, also while this one has an offline log dir, and the `--bootstrap` servers at any time.
    Peers,
}

/// The limits of what a [`Host`] reads, and of whom it asks over the network. Each kind of command uses one of the
/// constants, so that a cheap poll stays cheap.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct HostAccess {
    pub(crate) batches: BatchAccess,
    pub(crate) metadata_log: MetadataLogAccess,
    pub(crate) network: NetworkAccess,
    /// How the ports of a stopped broker are checked.
    pub(crate) listeners: PortCheck,
    /// Whether krescue connects to the controllers of a stopped broker. Only `PortCheck::Probe` does.
    pub(crate) controllers: PortCheck,
}

impl HostAccess {
    /// The files of this host, and no network.
    pub(crate) const FILES: Self = Self {
        batches: BatchAccess::AsNeeded,
        metadata_log: MetadataLogAccess::Skip,
        network: NetworkAccess::Offline,
        listeners: PortCheck::Skip,
        controllers: PortCheck::Skip,
    };

    /// The files of this host, with the metadata log of a running broker.
    pub(crate) const ALL_FILES: Self = Self { metadata_log: MetadataLogAccess::Read, ..Self::FILES };

    /// The files and the cluster metadata, wherever that is kept.
    pub(crate) const METADATA: Self = Self { network: NetworkAccess::ZooKeeper, ..Self::ALL_FILES };

    /// A check that runs by itself. It binds no port, because a broker that starts at that moment would fail on it.
    pub(crate) const POLL: Self = Self { listeners: PortCheck::Inspect, ..Self::FILES };

    /// The check of a stopped broker that the dashboard runs by itself. It binds no port either.
    pub(crate) const DASHBOARD: Self =
        Self { network: NetworkAccess::PeersIfStopped, controllers: PortCheck::Probe, ..Self::POLL };

    /// Names, sizes and small files, which are cheap enough for a timer.
    pub(crate) const STATUS: Self = Self { batches: BatchAccess::Never, ..Self::POLL };

    /// A check that a person has requested.
    pub(crate) const PREFLIGHT: Self = Self {
        network: NetworkAccess::PeersIfStopped,
        listeners: PortCheck::Probe,
        controllers: PortCheck::Probe,
        ..Self::FILES
    };

    /// A requested check that does not scan the partitions, and so need not ask other brokers for their copies.
    pub(crate) const PREFLIGHT_STRUCTURE: Self = Self { network: NetworkAccess::ZooKeeper, ..Self::PREFLIGHT };

    /// A requested check of the metadata log, which asks no broker.
    pub(crate) const NODE_CHECK: Self =
        Self { listeners: PortCheck::Probe, controllers: PortCheck::Probe, ..Self::ALL_FILES };

    /// A repair plan, which reports whether other brokers have copies of the records that it deletes.
    pub(crate) const PLAN: Self = Self { network: NetworkAccess::Peers, ..Self::FILES };

    /// A plan that needs the topic settings even while the broker is running, as one that frees space does.
    pub(crate) const PLAN_WITH_METADATA: Self = Self { metadata_log: MetadataLogAccess::Read, ..Self::PLAN };

    pub(crate) fn limited_to(self, network: NetworkAccess) -> Self {
        Self { network: self.network.min(network), ..self }
    }
}

/// What was read from the files of a host.
#[derive(Debug, Default)]
struct DiskReads {
    disk: CachedStorage,
    /// The results of this host's scans of segments. It is `None` after [`Host::uncached`].
    scan_cache: Option<Arc<ScanCache>>,
    ignores_saved_scans: AtomicBool,
    /// Whether the broker's last run ended with a disk error. The scans that `prescan` has saved are then not used.
    had_disk_error: OnceLock<bool>,
    /// The offsets to which the server log shows follower truncations, by partition dir. They can outdate a saved scan.
    logged_truncations: OnceLock<HashMap<String, Vec<Offset>>>,
    /// The store of saved scans that the latest check has used, which records how much of them was usable.
    last_check_store: Mutex<Option<Arc<ScanStore>>>,
    /// The newest startup facts that were read with batches. A clone with another access reuses their log dirs.
    startup: Mutex<Weak<StartupFacts>>,
    /// Whether each controller accepted a connection.
    controllers: OnceLock<Vec<ControllerFacts>>,
    broker_user: OnceLock<Option<StartupUser>>,
    topics: OnceLock<Arc<TopicSettings>>,
    substitute_topics: OnceLock<Option<TopicSettings>>,
    all_commits: OnceLock<GroupCommits>,
    recent_commits: OnceLock<GroupCommits>,
    disk_errors: OnceLock<DiskErrors>,
    config_edits: OnceLock<ConfigEdits>,
}

impl DiskReads {
    fn with_caches() -> Self {
        Self { disk: CachedStorage::with_cache(), scan_cache: Some(Arc::default()), ..Self::default() }
    }

    /// Works like [`Self::with_caches`], and keeps `topics` if they include the metadata log.
    fn starting_with(topics: &Arc<TopicSettings>) -> Self {
        let with_metadata_log = topics.log_inspection.as_ref().map(|_| Arc::clone(topics));
        Self { topics: with_metadata_log.map_or_default(OnceLock::from), ..Self::with_caches() }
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
    fn cluster_only(&self) -> Self {
        Self { cluster: self.cluster.clone(), ..Self::default() }
    }
}
