//! The released view of a [`Host`], whose facts a program loads by calling methods and may change.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;

use crate::engine::PlanSpec;
use crate::host::hung_dirs::check_answering;
use crate::host::{
    Candidate, Host, HostAccess, Identity, Presence, TopicSettings, VersionChoice, cluster_topic_settings,
};
use crate::log::Finding;
use crate::ops::cluster::{LiveClient, ReportedLogs};
use crate::ops::{Context, OpError};
use crate::settings::SettingsError;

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
    host: Host,
}

/// Whether batches may be read while the broker is running.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReadWhileRunning {
    /// Only names, sizes and checkpoints are read.
    StructureOnly,
    /// Batches are read too, at the configured rate limit.
    ReadBatches,
}

impl ReadWhileRunning {
    fn access(self) -> HostAccess {
        match self {
            Self::StructureOnly => HostAccess::FILES,
            Self::ReadBatches => HostAccess::ALL_FILES,
        }
    }
}

impl Inspection {
    /// Finds the broker and inspects it.
    ///
    /// # Errors
    ///
    /// There is no broker or more than one, or its configuration or its log dirs cannot be used.
    pub fn open(context: &Context, beside: ReadWhileRunning) -> Result<Self, OpError> {
        Host::find(context, beside.access()).map(Self::of_host)
    }

    /// Inspects the given broker.
    ///
    /// # Errors
    ///
    /// No log dir can be used, or the `--topic-config` file is invalid.
    pub fn of(context: &Context, candidate: Candidate, beside: ReadWhileRunning) -> Result<Self, OpError> {
        Host::open(context, candidate, beside.access()).map(Self::of_host)
    }

    /// Inspects the given broker, even if none of its log dirs can be used.
    ///
    /// # Errors
    ///
    /// The log dirs conflict with each other or with the state dir, or the `--topic-config` file is invalid.
    pub fn of_any_state(context: &Context, candidate: Candidate, beside: ReadWhileRunning) -> Result<Self, OpError> {
        Host::open_in_any_state(context, candidate, beside.access()).map(Self::of_host)
    }

    /// Reads the metadata log even while the broker is running. It is small, and names the other replicas of each
    /// partition. For a broker in ZooKeeper mode, it reads ZooKeeper.
    ///
    /// # Errors
    ///
    /// The `--topic-config` file is invalid.
    pub fn read_metadata(&mut self, context: &Context) -> Result<(), OpError> {
        if self.topics.image.is_none() {
            self.topics = cluster_topic_settings(&context.settings, &self.candidate, &self.log_dirs)?;
        }
        Ok(())
    }

    /// Asks the running cluster for the other replicas of each partition. Returns a finding if no broker answers.
    ///
    /// It asks the `--bootstrap` servers. Without them, and while this broker is stopped or has an offline log dir, it
    /// asks the other brokers that the metadata log or ZooKeeper names.
    pub fn ask_cluster(&mut self, context: &Context) -> Option<&Finding> {
        let asked = self.host().at(context, HostAccess::PLAN);
        self.topics = asked.topics().clone();
        self.host = asked;
        self.host.cluster_error()
    }

    /// Returns the findings that the inspection itself made, each with its log dir if it has one.
    pub fn findings(&self) -> Vec<(Option<PathBuf>, Finding)> {
        self.host().findings()
    }

    /// Returns a plan spec with everything that the inspection knows. The caller adds the command's options.
    pub fn spec(&self, context: &Context) -> PlanSpec {
        self.host().spec(context)
    }

    /// Returns the node id from the configuration, or else from the log dirs.
    pub fn node_id(&self) -> Option<i32> {
        self.candidate.node_id(&self.identity)
    }

    fn of_host(mut host: Host) -> Self {
        Self {
            candidate: host.candidate.clone(),
            identity: host.identity.clone(),
            log_dirs: host.log_dirs.clone(),
            guarded: host.guarded.clone(),
            broken: Arc::into_inner(std::mem::take(&mut host.broken)).unwrap_or_default(),
            presence: host.presence.clone(),
            version: host.version.clone(),
            topics: host.topics().clone(),
            host: host.with_access(HostAccess::FILES),
        }
    }

    /// Returns a host with the current values of the fields. It reads the disk as it is now.
    fn host(&self) -> Host {
        let mut host = self.host.live().with_topics(self.topics.clone());
        // An error cannot be cloned.
        let checked = self.broken.first().and_then(|_| check_answering(&self.candidate.broker.log_dirs).ok());
        host.broken = Arc::new(checked.map(|it| it.broken).unwrap_or_default());
        host.candidate.clone_from(&self.candidate);
        host.identity.clone_from(&self.identity);
        host.log_dirs.clone_from(&self.log_dirs);
        host.guarded.clone_from(&self.guarded);
        host.presence.clone_from(&self.presence);
        host.version.clone_from(&self.version);
        host
    }
}

impl ReportedLogs {
    /// Queries the brokers with an existing client. While this host's broker is down, only topic configs are fetched.
    ///
    /// # Errors
    ///
    /// No broker answers, or the brokers belong to another cluster.
    pub async fn query_with(live: &LiveClient, inspection: &Inspection) -> Result<Self, OpError> {
        Self::query(live, &inspection.host()).await
    }
}

pub(crate) mod preflight {
    use super::Inspection;
    use crate::engine::StartupReadProgress;
    use crate::host::HostAccess;
    use crate::host::ports::Ports;
    use crate::ops::Context;
    use crate::plan::preflight::{Problem, StartupFacts};

    /// Collects the inputs of the preflight rules. It changes nothing.
    pub fn startup_facts(context: &Context, inspection: &Inspection, ports: Ports) -> StartupFacts {
        startup_facts_with_progress(context, inspection, ports, &StartupReadProgress::default())
    }

    /// Works like [`startup_facts`]. `read` receives the progress, and can cancel the reading.
    pub fn startup_facts_with_progress(
        context: &Context,
        inspection: &Inspection,
        ports: Ports,
        read: &StartupReadProgress,
    ) -> StartupFacts {
        let host = inspection.host();
        let host = host
            .at(context, HostAccess { listeners: ports, controllers: ports, ..host.access() })
            .with_answer_of(&host);
        host.startup_of_dirs(host.read_dirs(read), true)
    }

    /// Runs all preflight rules. For a running broker, the problems apply to its next startup.
    pub fn startup_problems(inspection: &Inspection, facts: &StartupFacts) -> Vec<Problem> {
        crate::ops::preflight::rules::startup_problems(&inspection.host(), facts)
    }
}

pub(crate) mod retention {
    use super::{BTreeSet, Context, Inspection, OpError, ReportedLogs};
    use crate::ops::retention::extent::Extent;
    use crate::ops::retention::host_logs::{HostLogs, read_logs};
    use crate::terms::TopicPartition;

    /// Like [`read_logs_with_answers`], but asks no broker.
    ///
    /// # Errors
    ///
    /// Fails if the file of topic overrides is invalid, or if `is_wanted` returns `false`.
    pub fn read_host_logs(
        context: &Context,
        inspection: &Inspection,
        selection: Option<BTreeSet<TopicPartition>>,
        is_wanted: &(dyn Fn() -> bool + Sync),
    ) -> Result<HostLogs, OpError> {
        read_logs_with_answers(context, inspection, (selection, None), is_wanted)
    }

    /// Reads the partitions of a broker for retention. What brokers reported takes precedence over the files.
    ///
    /// The metadata log is read even while the broker is running: it is small, and no verdict is possible without it.
    ///
    /// # Errors
    ///
    /// Fails if the file of topic overrides is invalid, or if `is_wanted` returns `false`.
    pub fn read_logs_with_answers(
        context: &Context,
        inspection: &Inspection,
        (selection, live): (Option<BTreeSet<TopicPartition>>, Option<&ReportedLogs>),
        is_wanted: &(dyn Fn() -> bool + Sync),
    ) -> Result<HostLogs, OpError> {
        read_logs(context, &inspection.host(), (selection, live), Extent::Everything, is_wanted)
    }
}
