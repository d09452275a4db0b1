//! Finds and opens a broker. A [`Host`] reads each fact on first use, within its [`HostAccess`], and remembers it.

mod access;
pub(crate) mod candidate;
pub(crate) mod cluster;
mod comparisons;
pub(crate) mod config_edits;
pub(crate) mod connection;
mod crash_witness;
pub(crate) mod disk_errors;
pub(crate) mod encoding;
mod findings;
pub(crate) mod hung_dirs;
pub(crate) mod identity;
mod last_release;
pub(crate) mod last_run;
pub(crate) mod launch;
pub(crate) mod leader_copies;
pub(crate) mod lists;
mod log_dirs;
pub(crate) mod metadata;
pub(crate) mod names;
pub(crate) mod old_listeners;
pub(crate) mod partition_paths;
pub(crate) mod permissions;
mod plans;
pub(crate) mod pod;
pub(crate) mod ports;
pub(crate) mod presence;
mod reads;
mod replicas;
pub(crate) mod search;
mod sources;
pub(crate) mod startup;
mod stop;
pub(crate) mod topic_file;
pub(crate) mod topics;
pub(crate) mod version;
pub(crate) mod zookeeper;

use std::path::PathBuf;
use std::sync::Arc;

pub(crate) use self::access::{Batches, HostAccess, Network, WhileRunning};
pub(crate) use self::candidate::Candidate;
pub(crate) use self::findings::{broken_dir, has_problems, subfolder_finding};
use self::hung_dirs::check_answering;
pub(crate) use self::identity::Identity;
use self::last_release::LastRelease;
use self::launch::{Launch, Launches};
use self::old_listeners::derive_listeners;
pub(crate) use self::plans::overflow_dir;
pub(crate) use self::presence::{Presence, presence_of};
use self::reads::{Answers, DiskReads};
pub(crate) use self::search::{SearchResult, choose_node, chosen_node, cluster_entry, find_candidates, only_candidate};
pub(crate) use self::topics::{TopicSettings, cluster_topic_settings, topic_settings};
pub(crate) use self::version::{VersionBasis, VersionChoice, choose_version};
use crate::context::{Context, OpError};
use crate::disk::NamedBy;
use crate::engine::ScanLedger;
use crate::plan::version_source::guessed;
use crate::settings::{SettingsError, check_state_dir};

/// A broker of this host, as it was when each fact was first read. A clone shares everything that is read.
#[derive(Debug, Clone)]
pub(crate) struct Host {
    /// The broker's configuration, and how it was found.
    pub(crate) candidate: Candidate,
    /// The node id and cluster id in the log dirs.
    pub(crate) identity: Identity,
    /// The log dirs that can be read.
    pub(crate) log_dirs: Vec<PathBuf>,
    /// The log dirs that must not be locked or in use during a change. See [`Candidate::guarded`].
    pub(crate) guarded: Vec<PathBuf>,
    /// One error for each log dir that cannot be used.
    pub(crate) broken: Arc<Vec<SettingsError>>,
    pub(crate) presence: Presence,
    /// Whether the broker is only taken to be stopped, for the preview of the steps after a stop. No job may follow.
    pub(crate) assumes_stop: bool,
    /// The Kafka version whose startup is predicted.
    pub(crate) version: VersionChoice,
    /// What shows that version, if neither the operator nor the jars do.
    pub(crate) last_release: Option<LastRelease>,
    /// Who has named the log dirs.
    pub(crate) named_by: NamedBy,
    pub(crate) launch: Launch,
    context: Arc<Context>,
    access: HostAccess,
    /// The topic settings that were read when the host was opened.
    first_topics: Arc<TopicSettings>,
    reads: Arc<DiskReads>,
    answers: Arc<Answers>,
    /// What became of the saved scans in the plans that may be applied.
    pub(crate) plan_ledger: Arc<ScanLedger>,
}

impl Host {
    /// Opens the only broker of this host.
    ///
    /// # Errors
    ///
    /// There is no broker or more than one, and those of [`Self::open`].
    pub(crate) fn find(context: &Context, access: HostAccess) -> Result<Self, OpError> {
        Self::open(context, only_candidate(find_candidates(context)?)?, access)
    }

    /// Opens a broker that has a usable log dir.
    ///
    /// # Errors
    ///
    /// No log dir can be used, and those of [`Self::open_in_any_state`].
    pub(crate) fn open(context: &Context, candidate: Candidate, access: HostAccess) -> Result<Self, OpError> {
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
        mut candidate: Candidate,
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
        let presence = presence_of(&candidate, &guarded);
        // The metadata log has the Kafka version, so it cannot wait for its first use.
        let may_read = presence.is_down() || access.metadata == WhileRunning::Read;
        let topics = Arc::new(topic_settings(&context.settings, &candidate, &checked.usable, may_read)?);

        let mut version = choose_version(&context.settings, &candidate, topics.metadata_version);
        let identity = Identity::read(&checked.usable);
        let level =
            topics.image.as_ref().zip(candidate.node_id(&identity)).and_then(|(image, id)| image.highest_level_of(id));
        let last_release =
            (version.basis == VersionBasis::Assumed).then(|| LastRelease::find(&candidate, &launch, level)).flatten();
        if let Some(last) = &last_release {
            (version.version, version.source) = (last.version, guessed(&last.evidence));
        } else if let (VersionBasis::Assumed, Some(last)) = (version.basis, &launch.last_jar) {
            version.version = last.version;
            version.source = guessed(&format!("the broker last ran with {}", last.jar));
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
            presence,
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
    ///
    /// # Errors
    ///
    /// Those of [`Self::open_in_any_state`].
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
        let host = if self.presence.is_down() { self.clone() } else { self.refreshed().with_access(self.access) };
        Self { presence: Presence::Down, assumes_stop: true, ..host }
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
        self.log_dirs.iter().filter(|dir| self.presence.is_offline(dir))
    }
}
