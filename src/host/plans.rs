//! Gives the engine what it needs from a `Host` to plan a recovery, and finds the host's jobs.
//!
//! A *plan* lists the changes to the log dirs, and a *job* is the process that applies one. Planning *scans* the
//! batches. Saved or stored scans are earlier results in krescue's state dir, which spare reading a segment again.
//!
//! If only Kafka's process crashed, the page cache has survived and a plan may skip batches. The `CrashWitness`
//! supplies evidence for that: whether a disk has errors, and whether a partition's leader knows any producer.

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
    AcknowledgedCut, CrashWitness, EngineError, JobSummary, PlanHandle, PlanSources, PlanSpec, PlanUse, Reading,
    SavedFolders, ScanLedger, ScanStore, StoredScan, interrupted_clock, list_jobs, lock, start_plan_from,
};
use crate::format::file_name::{FileKind, segment_file_name};
use crate::observe::server_log::logged_truncations;
use crate::plan::RecoveryPlan;
use crate::plan::preflight::StartupFacts;
use crate::plan::saved_scan::{SavedScanUse, UnusedReason};
use crate::settings::check_state_dir;
use crate::terms::{KafkaVersion, Timestamp, TopicPartition};

const DAY_MS: i64 = 86_400_000;
/// The first release with `producer.id.expiration.ms`.
const OWN_PRODUCER_EXPIRY: KafkaVersion = KafkaVersion::new(3, 4, 0);

impl Host {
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

    /// Returns a plan spec with everything that is known about the host. The caller adds the command's options.
    pub(crate) fn spec(&self, context: &Context) -> PlanSpec {
        let now = self.now(context);
        let mut spec = PlanSpec::new(self.log_dirs.clone(), self.version.version, now);
        spec.version_source.clone_from(&self.version.source);
        spec.is_version_guessed = self.version.is_guess();
        spec.producer_id_expiration_ms = self.producer_expiry_ms();
        spec.uses_zookeeper = self.topics().is_zookeeper || self.candidate.broker.uses_zookeeper();
        spec.topic_configs = self.topics().lookup();
        if self.candidate.broker.is_enabled("remote.log.storage.system.enable") {
            spec.tiered_topics = self.topics().tiered_lookup();
        }
        spec.replicas = self.replicas();
        spec.salvage.acknowledged = AcknowledgedCut::Ask;
        spec.salvage.other_replicas = Some(Arc::new(self.holders()));
        let state_dir = context.settings.state_dir.as_ref();
        spec.damage_state_dir = state_dir.map(|dir| dir.value.clone());
        spec.records_damage = context.forbidden().is_none();
        spec.threads = context.settings.threads.as_ref().map(|threads| threads.value);
        spec.beside = self.broker_state.beside(context);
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

    /// Returns the storage and the caches through which a plan reads the log dirs.
    pub(crate) fn plan_sources(&self, usage: PlanUse) -> PlanSources {
        PlanSources {
            foreign_dirs: Vec::new(),
            broker_user: self.broker_state.is_down().then(|| self.broker_user().cloned()).flatten(),
            storage: Arc::new(self.disk().clone()),
            cache: self.reads.scans.clone().unwrap_or_default(),
            earlier: None,
            stored: None,
            crash_witness: None,
            usage,
            bytes_per_second: None,
            recreated: (self.topics().image.iter()).flat_map(|image| image.recreated_topics()).collect(),
        }
    }

    /// Returns the state dir, if a check may remember its results there.
    pub(crate) fn usable_state_dir<'a>(&self, context: &'a Context) -> Option<&'a Path> {
        let dir = context.settings.state_dir.as_ref()?;
        (context.forbidden().is_none() && check_state_dir(dir, &self.log_dirs).is_ok()).then_some(dir.value.as_path())
    }

    /// Returns the store of saved scans for one plan, or `None` without a state dir. The saved scans are ignored if the
    /// operator has asked for that, or if the broker's last run ended with a disk error.
    pub(crate) fn scan_store(&self, context: &Context, spec: &PlanSpec) -> Option<ScanStore> {
        let dir = context.settings.state_dir.as_ref()?;
        if self.usable_state_dir(context).is_none() {
            return Some(ScanStore::unwritable(&dir.value, spec.reading, spec.records_damage));
        }
        let mut store = ScanStore::new(&dir.value, spec.reading, |log_dir| !has_disk_errors(log_dir));
        let has_saved_scans =
            || self.log_dirs.iter().any(|log_dir| !SavedFolders::find(&dir.value, log_dir).is_empty());
        if spec.reading == Reading::AsBoot && has_saved_scans() {
            let read = || logged_truncations(&server_logs(self), self.candidate.unit.as_deref());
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
        let Some(store) = lock(&self.reads.checked_with).clone() else { return ScanLedger::default().measured(plan) };
        // A partition whose leader epochs were rebuilt from its batches was read in full before the scan began. Record
        // its segments as read, so that the report does not count them as skipped.
        for dir in &startup.dirs {
            for log in dir.logs().filter(|log| log.epochs_in_log.is_some()) {
                for segment in log.scanned() {
                    let path = dir.path.join(&log.dir_name).join(segment_file_name(segment.base_offset, FileKind::Log));
                    if let Some(version) = FileVersion::of(&path) {
                        store.note_unused(&path, version, UnusedReason::BatchesNeeded);
                    }
                }
            }
        }
        store.ledger.measured(plan)
    }

    /// Starts a plan that is only reported, and that uses the saved scans. A check resumes from them, and a
    /// verification reads everything and renews them.
    pub(crate) fn start_check(&self, context: &Context, spec: PlanSpec) -> Result<PlanHandle, EngineError> {
        let mut sources = self.plan_sources(PlanUse::Report);
        sources.stored = self.scan_store(context, &spec).map(Arc::new);
        sources.crash_witness = self.crash_witness();
        sources.bytes_per_second = slow_scan::take_scan_rate();
        lock(&self.reads.checked_with).clone_from(&sources.stored);
        start_plan_from(spec, sources)
    }

    /// Returns the part of the latest check's scan that a recovery need not repeat.
    pub(crate) fn stored_scan(&self) -> StoredScan {
        lock(&self.reads.checked_with).as_deref().map_or_default(ScanStore::stored)
    }

    /// Starts a plan that is only reported, and never stored. It uses no stored scan.
    pub(crate) fn start_plan(&self, spec: PlanSpec) -> Result<PlanHandle, EngineError> {
        start_plan_from(spec, self.plan_sources(PlanUse::Report))
    }

    /// Returns the newest job that locked one of these log dirs.
    pub(crate) fn last_job(&self, context: &Context) -> Option<JobSummary> {
        self.jobs(context).next()
    }

    /// Returns the jobs that locked one of these log dirs, the newest first.
    pub(crate) fn jobs(&self, context: &Context) -> impl Iterator<Item = JobSummary> {
        let jobs = context.settings.state_dir.as_ref().and_then(|state_dir| list_jobs(&state_dir.value).ok());
        let is_ours = |dir: &PathBuf| self.log_dirs.contains(dir);
        jobs.into_iter().flatten().rev().filter(move |job| job.spec.also_locked.iter().any(is_ours))
    }

    /// Returns what lets a plan skip batches after a process crash; `None` if the operator has asked for a full read.
    pub(crate) fn crash_witness(&self) -> Option<Arc<dyn CrashWitness>> {
        if self.reads.ignores_saved_scans.load(Ordering::Relaxed) {
            return None;
        }
        Some(Arc::new(HostWitness { host: self.clone(), without_producers: OnceLock::new() }))
    }

    fn had_disk_error(&self) -> bool {
        *self.reads.had_disk_error.get_or_init(|| stopped_with_disk_error(self))
    }
}

/// Returns the state dir if it is writable. The engine spills file contents there that do not fit in memory.
pub(crate) fn overflow_dir(context: &Context) -> Option<PathBuf> {
    let dir = &context.settings.state_dir.as_ref()?.value;
    crate::settings::is_writable(dir).then(|| dir.clone())
}

/// Supplies the evidence with which a plan decides that only Kafka's process has crashed, and skips batches.
#[derive(Debug)]
struct HostWitness {
    host: Host,
    without_producers: OnceLock<BTreeSet<TopicPartition>>,
}

impl CrashWitness for HostWitness {
    fn has_disk_errors(&self, log_dir: &Path) -> bool {
        self.host.disk_errors().of(log_dir).is_some() || self.host.had_disk_error()
    }

    fn leader_knows_no_producer(&self, partition: &TopicPartition) -> bool {
        self.without_producers
            .get_or_init(|| partitions_without_producers(&self.host).unwrap_or_default())
            .contains(partition)
    }
}

/// Returns the partitions whose leader has a proved copy and knows no producer. Each leader is asked once.
fn partitions_without_producers(host: &Host) -> Option<BTreeSet<TopicPartition>> {
    let cluster = host.cluster()?;
    let mut by_leader: BTreeMap<i32, Vec<TopicPartition>> = BTreeMap::new();
    for partition in cluster.metadata.partitions.keys() {
        if let Some(proof) = cluster.proof(partition) {
            by_leader.entry(proof.leader).or_default().push(partition.clone());
        }
    }
    cluster.ask_again(async |client| {
        let mut found = BTreeSet::new();
        for (leader, partitions) in &by_leader {
            let answers = client.producers(*leader, partitions).await.unwrap_or_default();
            found.extend(
                answers.into_iter().filter(|(_, producers)| producers.is_empty()).map(|(partition, _)| partition),
            );
        }
        found
    })
}
