//! Shares what was read among all users of one inspection: the check, the trial plans, the panes and the forms.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use super::config_edits::{self, ConfigEdits};
use super::{Inspection, TopicSettings, cluster_topic_settings};
use crate::disk::Snapshot;
use crate::engine::Reading;
use crate::engine::SavedFolders;
use crate::engine::{
    CommitReach, EngineError, FactsRequest, GroupsLookup, PlanHandle, PlanSources, PlanSpec, PlanUse, ScanCache,
    ScanStore, StoredScan, read_commits, start_plan_from,
};
use crate::mirror::{GROUPS_TOPIC, Thinning};
use crate::ops::context::story;
use crate::ops::metadata::substitute_settings;
use crate::ops::startup::last_stop::stopped_with_disk_error;
use crate::ops::volumes::usage::has_disk_errors;
use crate::ops::{Context, OpError};
use crate::plan::cleanup::GroupCommits;
use crate::plan::volumes::Pressure;
use crate::settings::check_state_dir;

#[derive(Debug, Default)]
pub(super) struct SharedFacts {
    disk: Snapshot,
    skips_batches: AtomicBool,
    ignores_saved_scans: AtomicBool,
    skipped_by_plans: AtomicU64,
    /// The store that the latest check scanned with.
    checked_with: Mutex<Option<Arc<ScanStore>>>,
    /// This is `None` while no snapshot is taken.
    decoded: Mutex<Option<Arc<Decoded>>>,
}

/// What was read from batches, each part on first use.
#[derive(Debug, Default)]
struct Decoded {
    scans: Arc<ScanCache>,
    doubts_saved_scans: OnceLock<bool>,
    topics: Mutex<Option<TopicSettings>>,
    substitute: OnceLock<Option<TopicSettings>>,
    all_commits: OnceLock<GroupCommits>,
    recent_commits: OnceLock<GroupCommits>,
    pressures: OnceLock<Vec<Pressure>>,
    config_edits: OnceLock<ConfigEdits>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Inspection {
    /// From now on, listings, small files, the metadata log and the group commits are read once. Code that waits for a
    /// change needs an inspection without a snapshot.
    pub(crate) fn take_snapshot(&self) {
        self.shared.disk.begin();
        lock(&self.shared.decoded).get_or_insert_default();
    }

    /// Keeps the preflight facts and the trial plans from reading batches, apart from the headers before a suspected gap.
    pub(crate) fn skip_batches(&mut self) {
        self.shared.skips_batches.store(true, Ordering::Relaxed);
    }

    pub(crate) fn skips_batches(&self) -> bool {
        self.shared.skips_batches.load(Ordering::Relaxed)
    }

    /// Frees the snapshot. Every later read goes to the disk.
    pub(crate) fn drop_snapshot(&self) {
        self.shared.disk.end();
        lock(&self.shared.decoded).take();
    }

    /// Returns the storage through which the log dirs are read.
    pub(crate) fn disk(&self) -> &Snapshot {
        &self.shared.disk
    }

    /// Returns what a plan reads through.
    pub(crate) fn plan_sources(&self, usage: PlanUse) -> PlanSources {
        let decoded = lock(&self.shared.decoded).clone().unwrap_or_default();
        PlanSources {
            foreign_dirs: Vec::new(),
            storage: Arc::new(self.disk().clone()),
            cache: Arc::clone(&decoded.scans),
            earlier: None,
            stored: None,
            usage,
            bytes_per_second: None,
            recreated: (self.topics.image.iter()).flat_map(|it| it.recreated_topics()).collect(),
        }
    }

    /// Returns the stored scans for one plan, unless this session may not write to the state dir.
    pub(crate) fn scan_store(&self, context: &Context, spec: &PlanSpec) -> Option<ScanStore> {
        let dir = context.settings.state_dir.as_ref()?;
        let is_usable = context.forbidden().is_none() && check_state_dir(dir, &self.log_dirs).is_ok();
        let mut store = is_usable.then(|| ScanStore::new(&dir.value, spec.reading, |it| !has_disk_errors(it)))?;
        let is_in_doubt = || {
            let mut saved = self.log_dirs.iter().map(|it| SavedFolders::find(&dir.value, it));
            saved.any(|it| !it.is_empty()) && stopped_with_disk_error(self)
        };
        let decoded = lock(&self.shared.decoded).clone().unwrap_or_default();
        if self.shared.ignores_saved_scans.load(Ordering::Relaxed)
            || spec.reading == Reading::AsBoot && *decoded.doubts_saved_scans.get_or_init(is_in_doubt)
        {
            store.ignore_saved();
        }
        Some(store)
    }

    /// Makes every later scan read the bytes that only `prescan` has read.
    #[cfg(feature = "tui")]
    pub(crate) fn ignore_saved_scans(&self) {
        self.shared.ignores_saved_scans.store(true, Ordering::Relaxed);
    }

    /// Returns the bytes that the plans of this inspection did not read, because `prescan` had.
    pub(crate) fn skipped_by_plans(&self) -> u64 {
        self.shared.skipped_by_plans.load(Ordering::Relaxed)
    }

    pub(crate) fn on_planned_with(&self, store: &ScanStore) {
        self.shared.skipped_by_plans.fetch_max(store.stored().skipped_bytes, Ordering::Relaxed);
    }

    /// Starts the scan of a check, which continues the stored scans, or of a verification, which renews them.
    pub(crate) fn start_check(&self, context: &Context, spec: PlanSpec) -> Result<PlanHandle, EngineError> {
        let mut sources = self.plan_sources(PlanUse::Report);
        sources.stored = self.scan_store(context, &spec).map(Arc::new);
        sources.bytes_per_second = story::take_scan_rate();
        lock(&self.shared.checked_with).clone_from(&sources.stored);
        start_plan_from(spec, sources)
    }

    /// Returns the part of the latest check's scan that a recovery need not repeat.
    pub(crate) fn stored_scan(&self) -> StoredScan {
        lock(&self.shared.checked_with).as_deref().map(ScanStore::stored).unwrap_or_default()
    }

    /// Starts a plan that is only reported, and never stored. It uses no stored scan.
    pub(crate) fn start_plan(&self, spec: PlanSpec) -> Result<PlanHandle, EngineError> {
        start_plan_from(spec, self.plan_sources(PlanUse::Report))
    }

    /// Returns the topic settings with the cluster metadata, even while the broker is running.
    pub(crate) fn cluster_topics(&self, context: &Context) -> Result<TopicSettings, OpError> {
        if self.topics.is_substitute {
            return Ok(self.topics.clone());
        }
        let read = || cluster_topic_settings(&context.settings, &self.candidate, &self.log_dirs);
        let Some(decoded) = lock(&self.shared.decoded).clone() else {
            return read();
        };
        if self.topics.inspected.is_some() || self.topics.zookeeper.is_some() {
            return Ok(self.topics.clone());
        }
        let mut known = lock(&decoded.topics);
        let topics = known.take().map_or_else(read, Ok)?;
        Ok(known.insert(topics).clone())
    }

    /// Returns a copy with the topic settings of the controllers or of a backup, if the metadata log has lost them.
    pub(crate) fn with_substitute_settings(&self, context: &Context) -> Option<Self> {
        let decoded = lock(&self.shared.decoded).clone().unwrap_or_default();
        let topics = decoded.substitute.get_or_init(|| substitute_settings(context, self));
        Some(Self { topics: topics.clone()?, cluster: self.cluster.clone(), ..self.sharing() })
    }

    /// Compares `server.properties` with the running broker, once for a snapshot.
    pub(crate) fn config_edits(&self, context: &Context) -> ConfigEdits {
        let decoded = lock(&self.shared.decoded).clone().unwrap_or_default();
        let find = || config_edits::find(context, self).unwrap_or(ConfigEdits::Unchanged);
        decoded.config_edits.get_or_init(find).clone()
    }

    /// Returns the state of the volumes, which `read` finds once for a snapshot.
    pub(crate) fn remembered_pressures(&self, read: impl FnOnce() -> Vec<Pressure>) -> Vec<Pressure> {
        let decoded = lock(&self.shared.decoded).clone().unwrap_or_default();
        decoded.pressures.get_or_init(read).clone()
    }

    /// Returns a function that reads the commits of the consumer groups on its first call. Without `reach`, no batch may
    /// be read.
    pub(crate) fn commit_reader(&self, context: &Context, reach: Option<CommitReach>) -> GroupsLookup {
        let reach = reach.filter(|_| !self.skips_batches());
        let image = self.topics.image.as_ref();
        let topic = image.and_then(|image| image.topic(GROUPS_TOPIC));
        let partitions = topic.and_then(|it| i32::try_from(it.partitions.numbered().len()).ok());
        let (disk, log_dirs) = (self.disk().clone(), self.log_dirs.clone());
        let (host, now) = (context.host.clone(), context.now);
        let decoded = lock(&self.shared.decoded).clone().unwrap_or_default();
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
            let known = match (tail, decoded.all_commits.get()) {
                (Some(_), None) => &decoded.recent_commits,
                _ => &decoded.all_commits,
            };
            known.get_or_init(|| read_commits(&disk, request, partitions, tail)).clone()
        })
    }
}
