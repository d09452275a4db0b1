//! Gives the engine what it needs from a `Host` to plan a recovery, and finds the jobs that applied earlier plans.
//!
//! A *plan* lists the changes to the log dirs, and making one scans the batches. Two things let a scan skip batches:
//! the *saved scans*, which are earlier results in krescue's state dir, and a crash of only Kafka's process, which the
//! page cache survives. A *check* is a plan that is only reported, never applied.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};

use super::Host;
use super::disk_errors::has_disk_errors;
use super::last_run::{server_logs, stopped_with_disk_error};
use crate::context::Context;
use crate::demo::slow_scan;
use crate::disk::FileVersion;
use crate::engine::{
    AcknowledgedCut, CrashWitness, EngineError, JobSummary, PlanHandle, PlanSources, PlanSpec, PlanUse, PrescanFolders,
    Reading, ScanLedger, ScanStore, StoredScan, interrupted_plan_time, list_jobs, lock, start_plan_with_sources,
};
use crate::format::file_name::{FileKind, segment_file_name};
use crate::observe::server_log::logged_follower_truncations;
use crate::plan::RecoveryPlan;
use crate::plan::preflight::StartupFacts;
use crate::plan::saved_scan::{SavedScanUse, UnusedReason};
use crate::settings::check_state_dir;
use crate::terms::{KafkaVersion, Timestamp, TopicPartition};

const DAY_MS: i64 = 86_400_000;
/// The first release with `producer.id.expiration.ms`.
const FIRST_WITH_PRODUCER_EXPIRY: KafkaVersion = KafkaVersion::new(3, 4, 0);

impl Host {
    /// Returns the time that plans are made with.
    ///
    /// This is `--now` if given. Otherwise it is the time of an apply that was interrupted within the last day, so that
    /// a second run has the same result, or else the current time.
    pub(crate) fn plan_time(&self, context: &Context) -> Timestamp {
        if context.is_now_given {
            return context.now;
        }
        let interrupted_at = context.state_path().and_then(|dir| interrupted_plan_time(dir, &self.log_dirs));
        let is_recent = |at: &Timestamp| (0..DAY_MS).contains(&context.now.0.saturating_sub(at.0));
        interrupted_at.filter(is_recent).unwrap_or(context.now)
    }

    /// Returns a plan spec with everything that is known about the host. The caller adds the command's options.
    pub(crate) fn plan_spec(&self, context: &Context) -> PlanSpec {
        let mut spec = PlanSpec::new(self.log_dirs.clone(), self.version.version, self.plan_time(context));
        spec.version_source.clone_from(&self.version.source);
        spec.is_version_guessed = self.version.is_guess();
        spec.producer_id_expiration_ms = self.producer_expiry_ms();
        spec.uses_zookeeper = self.topics().is_zookeeper || self.candidate.broker.uses_zookeeper();
        spec.topic_configs = self.topics().config_lookup();
        if self.candidate.broker.is_enabled("remote.log.storage.system.enable") {
            spec.tiered_topics = self.topics().tiered_lookup();
        }
        spec.replicas = self.replica_lookup();
        // The operator must decide about a damaged last batch below the high watermark.
        spec.salvage.on_acknowledged_cut = AcknowledgedCut::Ask;
        spec.salvage.other_replicas = Some(Arc::new(self.holders_lookup()));
        spec.damage_state_dir = context.state_path().map(Path::to_owned);
        spec.records_damage = context.read_only_reason().is_none();
        spec.threads = context.settings.threads.as_ref().map(|threads| threads.value);
        // `beside` tells whether a running broker uses the log dirs, which limits the read rate.
        spec.beside = self.broker_state.log_dir_use(context);
        spec
    }

    /// Returns how long the broker remembers an idle producer. Older releases use the limit for transactional ids,
    /// whose default is 7 days.
    fn producer_expiry_ms(&self) -> i64 {
        let broker = &self.candidate.broker;
        if self.version.version >= FIRST_WITH_PRODUCER_EXPIRY {
            return broker.producer_id_expiration_ms.value;
        }
        let configured = broker.properties.get("transactional.id.expiration.ms");
        configured.and_then(|ms| ms.trim().parse().ok()).unwrap_or(7 * DAY_MS)
    }

    /// Returns the spec of a plan that reads names, sizes and checkpoints, but no batch.
    pub(crate) fn structure_spec(&self, context: &Context) -> PlanSpec {
        let mut spec = self.plan_spec(context);
        spec.reading = Reading::Structure;
        spec
    }

    /// Returns the storage and the caches through which a plan reads the log dirs.
    pub(crate) fn plan_sources(&self, plan_use: PlanUse) -> PlanSources {
        PlanSources {
            foreign_dirs: Vec::new(),
            broker_user: self.broker_state.is_down().then(|| self.broker_user().cloned()).flatten(),
            storage: Arc::new(self.disk().clone()),
            cache: self.reads.scan_cache.clone().unwrap_or_default(),
            earlier_scan: None,
            stored_scans: None,
            crash_witness: None,
            plan_use,
            bytes_per_second: None,
            recreated_topics: (self.topics().image.iter()).flat_map(|image| image.recreated_topics()).collect(),
        }
    }

    /// Returns the state dir, if a check may remember its results there.
    pub(crate) fn usable_state_dir<'a>(&self, context: &'a Context) -> Option<&'a Path> {
        let dir = context.settings.state_dir.as_ref()?;
        (context.read_only_reason().is_none() && check_state_dir(dir, &self.log_dirs).is_ok())
            .then_some(dir.value.as_path())
    }

    /// Returns the store of saved scans for one plan, or `None` without a state dir. The saved scans are ignored if the
    /// state dir is not usable, if the operator has asked for that, or if the broker's last run ended with a disk
    /// error. A log dir that has disk errors is not trusted either.
    pub(crate) fn scan_store(&self, context: &Context, spec: &PlanSpec) -> Option<ScanStore> {
        let dir = context.state_path()?;
        if self.usable_state_dir(context).is_none() {
            return Some(ScanStore::unwritable(dir, spec.reading, spec.records_damage));
        }
        let mut store = ScanStore::new(dir, spec.reading, |log_dir| !has_disk_errors(log_dir));
        let has_saved_scans = || self.log_dirs.iter().any(|log_dir| !PrescanFolders::find(dir, log_dir).is_empty());
        // `AsBoot` reads the segments that Kafka scans at startup. A follower's truncation can outdate a saved scan.
        if spec.reading == Reading::AsBoot && has_saved_scans() {
            let read = || logged_follower_truncations(&server_logs(self), self.candidate.unit.as_deref());
            store.logged_truncations.clone_from(self.reads.logged_truncations.get_or_init(read));
        }
        if self.reads.ignores_saved_scans.load(Ordering::Relaxed) {
            store.ignore_saved(UnusedReason::Requested);
        } else if spec.reading == Reading::AsBoot && has_saved_scans() && self.had_disk_error() {
            store.ignore_saved(UnusedReason::DiskError);
        }
        Some(store)
    }

    /// Makes later scans read everything again: they ignore the results that `krescue prescan` has saved, and skip no
    /// batch after a process crash.
    pub(crate) fn ignore_saved_scans(&self) {
        self.reads.ignores_saved_scans.store(true, Ordering::Relaxed);
    }

    /// Returns how much of the saved scans the latest `start_check` has used, and why it did not use the rest.
    pub(crate) fn saved_scan_use(&self, startup: &StartupFacts, plan: &RecoveryPlan) -> SavedScanUse {
        let Some(store) = lock(&self.reads.last_check_store).clone() else {
            return ScanLedger::default().summarize(plan);
        };
        // A partition whose leader epochs were rebuilt from its batches was read in full before the scan began. Record
        // its segments as read, so that the report does not count them as skipped.
        for dir in &startup.dirs {
            for log in dir.logs().filter(|log| log.epochs_in_log.is_some()) {
                for segment in log.segments_to_scan() {
                    let path = dir.path.join(&log.dir_name).join(segment_file_name(segment.base_offset, FileKind::Log));
                    if let Some(version) = FileVersion::of(&path) {
                        store.note_unused(&path, version, UnusedReason::BatchesNeeded);
                    }
                }
            }
        }
        store.ledger.summarize(plan)
    }

    /// Starts a plan that is only reported, and that uses the saved scans. A check resumes from them, and a
    /// verification reads everything and renews them.
    pub(crate) fn start_check(&self, context: &Context, spec: PlanSpec) -> Result<PlanHandle, EngineError> {
        let mut sources = self.plan_sources(PlanUse::Report);
        sources.stored_scans = self.scan_store(context, &spec).map(Arc::new);
        sources.crash_witness = self.crash_witness();
        // This is `None`, except when a demo slows down one scan.
        sources.bytes_per_second = slow_scan::take_scan_rate();
        lock(&self.reads.last_check_store).clone_from(&sources.stored_scans);
        start_plan_with_sources(spec, sources)
    }

    /// Returns the part of the latest check's scan that a recovery need not repeat.
    pub(crate) fn stored_scan(&self) -> StoredScan {
        lock(&self.reads.last_check_store).as_deref().map_or_default(ScanStore::totals)
    }

    /// Starts a plan that is only reported, and never stored. It uses no saved scan.
    pub(crate) fn start_plan(&self, spec: PlanSpec) -> Result<PlanHandle, EngineError> {
        start_plan_with_sources(spec, self.plan_sources(PlanUse::Report))
    }

    /// Returns the newest job that locked one of these log dirs.
    pub(crate) fn last_job(&self, context: &Context) -> Option<JobSummary> {
        self.jobs(context).next()
    }

    /// Returns the jobs that locked one of these log dirs, the newest first.
    pub(crate) fn jobs(&self, context: &Context) -> impl Iterator<Item = JobSummary> {
        let jobs = context.state_path().and_then(|state_dir| list_jobs(state_dir).ok());
        let is_ours = |dir: &PathBuf| self.log_dirs.contains(dir);
        jobs.into_iter().flatten().rev().filter(move |job| job.spec.also_locked.iter().any(is_ours))
    }

    /// Returns what lets a plan skip batches after a process crash; `None` if the operator has asked for a full read.
    pub(crate) fn crash_witness(&self) -> Option<Arc<dyn CrashWitness>> {
        if self.reads.ignores_saved_scans.load(Ordering::Relaxed) {
            return None;
        }
        Some(Arc::new(HostCrashWitness { host: self.clone(), without_producers: OnceLock::new() }))
    }

    fn had_disk_error(&self) -> bool {
        *self.reads.had_disk_error.get_or_init(|| stopped_with_disk_error(self))
    }
}

/// Returns the state dir if it is writable. The engine spills file contents there that do not fit in memory.
pub(crate) fn spill_dir(context: &Context) -> Option<PathBuf> {
    context.state_path().filter(|dir| crate::settings::can_create_files_in(dir)).map(Path::to_owned)
}

/// Supplies the evidence with which a plan decides that only Kafka's process has crashed, and skips batches.
#[derive(Debug)]
struct HostCrashWitness {
    host: Host,
    without_producers: OnceLock<BTreeSet<TopicPartition>>,
}

impl CrashWitness for HostCrashWitness {
    fn has_disk_errors(&self, log_dir: &Path) -> bool {
        self.host.disk_errors().on_device_of(log_dir).is_some() || self.host.had_disk_error()
    }

    fn leader_knows_no_producer(&self, partition: &TopicPartition) -> bool {
        self.without_producers
            .get_or_init(|| partitions_without_producers(&self.host).unwrap_or_default())
            .contains(partition)
    }
}

/// Returns the partitions whose leader is proved to have this host's records, and knows no producer. They have no
/// producer state to rebuild, so a scan may skip even their batches that have no sequence numbers.
fn partitions_without_producers(host: &Host) -> Option<BTreeSet<TopicPartition>> {
    let cluster = host.cluster()?;
    let mut by_leader: BTreeMap<i32, Vec<TopicPartition>> = BTreeMap::new();
    for partition in cluster.metadata.partitions.keys() {
        if let Some(proof) = cluster.copy_proof(partition) {
            by_leader.entry(proof.leader).or_default().push(partition.clone());
        }
    }
    cluster.query_again(async |client| {
        let mut found = BTreeSet::new();
        for (leader, partitions) in &by_leader {
            let answers = client.active_producers(*leader, partitions).await.unwrap_or_default();
            let without_producers = answers.into_iter().filter(|(_, producers)| producers.is_empty());
            found.extend(without_producers.map(|(partition, _)| partition));
        }
        found
    })
}
