//! What a host has read, each part on first use. The check, the trial plans, the panes and the forms share it.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, Weak};

use super::cluster::ClusterEvidence;
use super::config_edits::{self, ConfigEdits};
use super::disk_errors::DiskErrors;
use super::{Host, Network, TopicSettings, WhileRunning, cluster_topic_settings};
use crate::context::Context;
use crate::disk::Snapshot;
use crate::engine::{CommitReach, FactsRequest, GroupsLookup, ScanCache, ScanStore, read_commits};
use crate::log::Finding;
use crate::mirror::{GROUPS_TOPIC, Thinning};
use crate::plan::cleanup::GroupCommits;
use crate::plan::preflight::{ControllerFacts, PortFacts, StartupFacts, StartupUser};
use crate::plan::volumes::Pressure;
use crate::terms::Offset;

/// What was read from the files of a host.
#[derive(Debug, Default)]
pub(super) struct DiskReads {
    disk: Snapshot,
    /// This is `None` for a host that remembers no file.
    pub(super) scans: Option<Arc<ScanCache>>,
    pub(super) ignores_saved_scans: AtomicBool,
    /// Whether the broker's last run ended with a disk error.
    pub(super) had_disk_error: OnceLock<bool>,
    pub(super) logged_truncations: OnceLock<HashMap<String, Vec<Offset>>>,
    pub(super) checked_with: Mutex<Option<Arc<ScanStore>>>,
    /// The newest startup facts that were read with batches. Another access takes their log dirs.
    pub(super) startup: Mutex<Weak<StartupFacts>>,
    /// What the controllers answered to a connection.
    pub(super) controllers: OnceLock<Vec<ControllerFacts>>,
    pub(super) broker_user: OnceLock<Option<StartupUser>>,
    topics: OnceLock<Arc<TopicSettings>>,
    substitute: OnceLock<Option<TopicSettings>>,
    all_commits: OnceLock<GroupCommits>,
    recent_commits: OnceLock<GroupCommits>,
    disk_errors: OnceLock<DiskErrors>,
    config_edits: OnceLock<ConfigEdits>,
}

impl DiskReads {
    pub(super) fn remembering() -> Self {
        Self { disk: Snapshot::remembering(), scans: Some(Arc::default()), ..Self::default() }
    }

    /// Works like [`Self::remembering`], and keeps `topics` if they include the metadata log.
    pub(super) fn starting_with(topics: &Arc<TopicSettings>) -> Self {
        let known = topics.inspected.as_ref().map(|_| Arc::clone(topics));
        Self { topics: known.map_or_default(OnceLock::from), ..Self::remembering() }
    }
}

/// The answer of the other brokers. It is `Ok(None)` if none may be asked, or none is known.
pub(super) type ClusterAnswer = Result<Option<Arc<ClusterEvidence>>, Box<Finding>>;

/// The facts that depend on a host's access.
#[derive(Debug, Default)]
pub(super) struct Answers {
    pub(super) cluster: OnceLock<ClusterAnswer>,
    pub(super) listeners: OnceLock<Vec<PortFacts>>,
    pressures: OnceLock<Vec<Pressure>>,
    /// These facts list every file, so they are kept only while they are in use.
    pub(super) startup: Mutex<Weak<StartupFacts>>,
}

impl Answers {
    pub(super) fn of_cluster(&self) -> Self {
        Self { cluster: self.cluster.clone(), ..Self::default() }
    }
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Host {
    /// Returns the storage through which the log dirs are read.
    pub(crate) fn disk(&self) -> &Snapshot {
        &self.reads.disk
    }

    /// Returns the topic settings, with the cluster metadata if the access allows reading it.
    pub(crate) fn topics(&self) -> &TopicSettings {
        let may_read = if self.first_topics.is_zookeeper {
            self.access.network >= Network::ZooKeeper
        } else {
            self.access.metadata == WhileRunning::Read && !self.presence.is_down()
        };
        if may_read { self.all_topics() } else { &self.first_topics }
    }

    /// Returns the topic settings with the metadata log, even while the broker is running. ZooKeeper is asked only if
    /// the access allows it.
    pub(crate) fn current_topics(&self) -> &TopicSettings {
        if self.first_topics.is_zookeeper { self.topics() } else { self.all_topics() }
    }

    /// Returns the topic settings with the cluster metadata, for a caller that cannot do without it.
    pub(crate) fn all_topics(&self) -> &TopicSettings {
        let first = &self.first_topics;
        if first.is_substitute || first.zookeeper.is_some() || first.inspected.is_some() && self.presence.is_down() {
            return first;
        }
        self.reads.topics.get_or_init(|| {
            // Only the `--topic-config` file can fail, and the settings that were read from it before stay in use.
            let read = cluster_topic_settings(&self.context.settings, &self.candidate, &self.log_dirs);
            read.map_or_else(|_| Arc::clone(first), Arc::new)
        })
    }

    /// Returns this host with the topic settings that `find` gives in place of its own. The first answer is remembered.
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

    /// Checks whether intact metadata shows no other broker.
    pub(crate) fn is_only_broker(&self) -> bool {
        let topics = self.topics();
        topics.damage.is_none()
            && topics.image.as_ref().is_some_and(|image| image.brokers().all(|(id, _)| Some(id) == self.node_id()))
    }

    /// Returns a function that reads the commits of the consumer groups on its first call. Without `reach`, no batch may
    /// be read.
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
