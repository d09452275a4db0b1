//! Applies a plan, which is a list of file operations (*steps*) for each partition. Each phase covers all log dirs
//! before the next one starts:
//!
//! 1. Run the checks and take the locks.
//! 2. Back up the data that will be deleted, write the temporary files, and sync.
//! 3. Apply the steps, partitions in parallel, with a sync wherever order matters and at the end.
//! 4. Write the checkpoints and the clean shutdown markers.
//!
//! A cleanup, which frees disk space, alternates between 2 and 3; see [`CleanupPieces`]. Its [`Compactions`] come last.
//! Phase 4 is the *hand-over* to Kafka. A *stage* is the steps of one partition between two syncs.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{Mutex, MutexGuard};
use std::time::Instant;

use super::ApplyFailure;
use super::changed_files::ChangeTracker;
use super::checks::{LockedPlan, check_and_lock};
use super::cleanup::CleanupPieces;
use super::compaction::Compactions;
use super::dir_files::{
    back_up_dir_files, clear_marker_epoch, revert_dir_files, verify_dir_backups, write_early_dir_files,
    write_final_dir_files,
};
use super::metadata_log::MetadataLogGuard;
use super::partition::{
    ApplyShared, PARTITIONS_PER_STAGING_DIR, PartitionApply, assign_staging_dirs, frees_before_writing,
};
use super::relocation::copied_bytes;
use super::repair::corrected_owner;
use crate::disk::{BrokerUser, DiskError, NewOwner, Storage};
use crate::engine::audit::Audit;
use crate::engine::backup::catalog::purge_planned_backups;
use crate::engine::backup::journal::{Journal, JournalLine};
use crate::engine::backup::quarantine::QuarantineDir;
use crate::engine::diagnostics::{log_apply_end, log_apply_start, short_hash};
use crate::engine::job::context::JobContext;
use crate::engine::job::spec::Confirmed;
use crate::engine::job::worker_pool::{ReadSize, WorkerTask};
use crate::engine::planning::dir_plan::needs_kafka_recovery;
use crate::engine::planning::plan_job::panic_text;
use crate::engine::store::plan_store::PlanStore;
use crate::engine::store::scans::{SegmentTrims, discard_after_job};
use crate::engine::store::skipped_store::SkippedStore;
use crate::engine::{JobEvent, JobOutcome, JobSpec, LogState, Phase, StoredPlan, lock};
use crate::plan::{HandOver, LogDirPlan, PartitionPlan, PlanKind, Policy, PolicyRequest, RecoveryPlan};
use crate::terms::CommandLine;

/// A background sync starts after this many partitions.
const PARTITIONS_PER_EARLY_SYNC: usize = 128;
/// A worker takes adjacent partitions as one batch. They share a *staging directory* for their new files, in which two
/// workers would block each other. With this many batches each, the workers still finish at about the same time.
const BATCHES_PER_WORKER: usize = 12;

/// Applies a stored plan in the current process.
///
/// `emit` receives the events and may be called from any thread. All changes are durable when this returns.
pub fn apply_here(
    storage: &dyn Storage,
    state_dir: &Path,
    stored: &StoredPlan,
    spec: &JobSpec,
    emit: impl FnMut(JobEvent) + Send + 'static,
) -> JobOutcome {
    let log_dirs: Vec<PathBuf> = stored.plan.log_dirs.iter().map(|dir| dir.path.clone()).collect();
    let context = JobContext::new(&log_dirs, Box::new(emit));
    apply_plan(storage, state_dir, stored, spec, &HostRules::default(), &context)
}

/// What the host that runs the job prescribes.
#[derive(Debug, Clone, Default)]
pub(in crate::engine) struct HostRules {
    pub(in crate::engine) policy: Policy,
    /// The user that the broker's service runs as.
    pub(in crate::engine) broker_user: Option<BrokerUser>,
}

/// Applies a stored plan, unless the host's policy forbids it.
pub(in crate::engine) fn apply_plan(
    storage: &dyn Storage,
    state_dir: &Path,
    stored: &StoredPlan,
    spec: &JobSpec,
    host: &HostRules,
    context: &JobContext,
) -> JobOutcome {
    let _span = tracing::info_span!(target: "engine", "apply", plan = %short_hash(&stored.hash)).entered();
    log_apply_start(stored, spec);
    let outcome = apply_with_audit(storage, state_dir, stored, spec, host, context);
    log_apply_end(&outcome, context.progress().steps_done);
    outcome
}

fn apply_with_audit(
    storage: &dyn Storage,
    state_dir: &Path,
    stored: &StoredPlan,
    spec: &JobSpec,
    host: &HostRules,
    context: &JobContext,
) -> JobOutcome {
    context.enter_phase(Phase::Checking);
    let audit = match Audit::open(state_dir, spec) {
        Ok(audit) => audit,
        Err(error) => {
            return JobOutcome::Refused { cause: format!("cannot write the audit log: {}", error.message()) };
        }
    };
    let owner = NewOwner::new(corrected_owner(&stored.plan).or(host.broker_user));
    let forbidden = host.policy.forbids(PolicyRequest {
        plan: &stored.plan,
        yes_to_all: spec.confirmed == Confirmed::YesToAll,
        state_dir,
    });
    let checked = match forbidden {
        Some(cause) => Err(cause),
        None => check_and_lock(storage, state_dir, stored, spec, owner),
    };
    let outcome = match checked {
        Err(cause) => JobOutcome::Refused { cause },
        Ok(locked) => {
            for note in &locked.warnings {
                tracing::warn!(target: "engine", "Note from the safety checks: {note}");
                context.emit(JobEvent::Note { text: note.clone() });
            }
            with_journal(state_dir, &locked, stored, spec, |journal| {
                // An earlier job may have left unsynced changes or backups. Then the first sync covers whole volumes.
                let has_backups = locked.quarantine.as_ref().is_some_and(|dir| storage.stat(dir).is_ok());
                let follows_other_job = locked.is_resumed() || has_backups || stored.plan.undoes.is_some();
                let storage = &ChangeTracker::new(storage, follows_other_job);
                let quarantine = QuarantineDir { storage, root: locked.quarantine.as_deref() };
                let trims = SegmentTrims::default();
                let shared = ApplyShared { storage, stored, context, quarantine, journal, trims, owner };
                ApplyJob { shared, changed_files: storage, state_dir, audit: &audit, spec, locked: &locked }.run()
            })
        }
    };
    let Err(error) = audit.record_outcome(&outcome, PlanStore::new(state_dir).loss_of(stored)) else {
        return outcome;
    };
    let audit_error = error.message();
    let with_audit_error = |cause| format!("{cause}; the audit log cannot be written either: {audit_error}");
    match outcome {
        JobOutcome::Refused { cause } => JobOutcome::Refused { cause: with_audit_error(cause) },
        JobOutcome::Failed { cause } => JobOutcome::Failed { cause: with_audit_error(cause) },
        _ => JobOutcome::Failed { cause: format!("audit log: {audit_error}") },
    }
}

/// One run of a plan that has passed the checks.
pub(super) struct ApplyJob<'a> {
    pub(super) shared: ApplyShared<'a>,
    changed_files: &'a ChangeTracker<'a>,
    pub(super) state_dir: &'a Path,
    pub(super) audit: &'a Audit<'a>,
    spec: &'a JobSpec,
    locked: &'a LockedPlan,
}

/// A partition that has steps, with its progress. The worker that runs its next stage locks it.
pub(super) struct PartitionSlot<'a> {
    dir_index: usize,
    pub(super) plan: &'a PartitionPlan,
    apply: Mutex<PartitionApply<'a>>,
}

impl<'a> PartitionSlot<'a> {
    pub(super) fn lock(&self) -> MutexGuard<'_, PartitionApply<'a>> {
        lock(&self.apply)
    }
}

impl<'a> ApplyJob<'a> {
    /// Applies the plan, and turns a failure into the outcome of the job.
    fn run(&self) -> JobOutcome {
        let incomplete_copies = match self.plan().evacuation() {
            Some(plan) => super::evacuation::evacuate(&self.shared, self.audit, plan),
            None => self.run_phases().map(|()| 0),
        };
        match incomplete_copies.map(|incomplete| incomplete + unchanged_count(self.plan())) {
            Ok(0) => JobOutcome::Done,
            Ok(left) => JobOutcome::DoneButLeft { left },
            Err(ApplyFailure::Stopped) => JobOutcome::Stopped,
            // A backup or the stored plan is damaged, and this run found that out before its first change.
            Err(ApplyFailure::Damaged(cause)) if !self.locked.is_resumed() => {
                JobOutcome::Refused { cause: format!("nothing was changed: {cause}") }
            }
            Err(ApplyFailure::Damaged(cause) | ApplyFailure::Failed(cause)) => {
                // The stored segment scans may no longer describe the files. `&[]` names no log dir whose disk failed.
                discard_after_job(self.state_dir, &[]);
                JobOutcome::Failed { cause }
            }
            Err(ApplyFailure::DiskFailed(cause)) => {
                discard_after_job(self.state_dir, &self.plan().log_dirs);
                JobOutcome::Failed { cause }
            }
        }
    }

    fn plan(&self) -> &'a RecoveryPlan {
        &self.shared.stored.plan
    }

    /// Runs phases 2 to 4 of the module comment.
    fn run_phases(&self) -> Result<(), ApplyFailure> {
        let context = self.shared.context;
        let slots = self.make_slots();
        let steps = slots.iter().map(|slot| slot.lock().pending_step_count());
        let mut compactions = Compactions::from_plan(self.plan());
        context.set_steps_total(steps.sum::<u64>() + compactions.step_count());
        context.enter_phase(Phase::Applying);
        if self.locked.is_resumed() {
            tracing::info!(target: "engine", "An earlier run of this plan was interrupted. Resuming it.");
        }
        let has_deletions = slots.iter().any(|slot| frees_before_writing(slot.plan));
        let moves_to_free_space = self.plan().has_move() && self.plan().act == PlanKind::CleanUp;
        let mut pieces = (has_deletions || moves_to_free_space).then(|| CleanupPieces::new(self, &slots));
        let result = self.prepare_steps(&slots).and_then(|()| {
            purge_planned_backups(self.state_dir, self.plan(), &self.spec.who, self.spec.started_at)?;
            self.run_steps(&slots, pieces.as_mut()).map_err(ApplyFailure::into_failure_after_changes)
        });
        // Each part of a cleanup adds the bytes that it has freed, or `None` if it cannot measure them.
        let mut freed: Vec<Option<u64>> = pieces.iter().map(CleanupPieces::freed_bytes).collect();
        let result = result.and_then(|()| compactions.apply(self));
        if !compactions.is_empty() {
            freed.push(compactions.freed_bytes());
        }
        if !freed.is_empty()
            && let Some(bytes) = freed.into_iter().sum::<Option<u64>>()
        {
            let _ = context.freed_bytes.set(bytes);
        }
        if result.is_err() {
            self.clean_up_after_failure(&slots)?;
        }
        result?;
        tracing::debug!(target: "engine", partitions = slots.len(), "Applied all steps");
        self.sync_and_hand_over()
    }

    /// Removes the temporary files after a failure, and audits the partitions that got only some of their steps.
    fn clean_up_after_failure(&self, slots: &[PartitionSlot<'a>]) -> Result<(), DiskError> {
        for slot in slots {
            let mut log = slot.lock();
            log.remove_temp_files(self.shared.storage);
            if !log.is_done() && !log.audit_record.is_empty() {
                self.audit.record_partition(&log.audit_record)?;
            }
        }
        Ok(())
    }

    /// Makes all steps durable, and then writes the checkpoints and the clean shutdown markers.
    fn sync_and_hand_over(&self) -> Result<(), ApplyFailure> {
        let context = self.shared.context;
        context.enter_phase(Phase::Syncing);
        // Record the segments whose batches the recovery has skipped, for a later `verify`. A failure is only a note,
        // because the broker must come back even if the state dir is full.
        if let Err(error) = SkippedStore::add(self.state_dir, self.plan()) {
            let cause = error.message();
            let verify = CommandLine::verify();
            let text =
                format!("krescue cannot record which batches it has skipped: {cause}. After the start, run {verify}.");
            context.emit(JobEvent::Note { text });
        }
        // Sync Kafka's own files too, because a recovery point or a clean shutdown marker says that they are durable.
        let dirs = self.plan().log_dirs.iter();
        for dir in dirs.filter(|dir| dir.hand_over != HandOver::None || dir.recovery_points.is_some()) {
            self.changed_files.add_log_dir(&dir.path)?;
        }
        self.sync()?;
        context.enter_phase(Phase::HandingOver);
        for dir in &self.plan().log_dirs {
            write_final_dir_files(&self.shared, dir)
                .map_err(|error| ApplyFailure::from(error).into_failure_after_changes())?;
            tracing::debug!(target: "engine", log_dir = ?dir.path, hand_over = ?dir.hand_over, "Finished a log dir");
            self.audit.record_hand_over(&dir.path, dir.hand_over)?;
        }
        self.shared.trims.save(self.state_dir);
        if let Some(log) = MetadataLogGuard::for_plan(self.shared.storage, self.plan()) {
            log.remove_guard_file()?;
        }
        Ok(())
    }

    /// Writes and syncs the backups and the temporary files. Kafka's files do not change.
    fn prepare_steps(&self, slots: &[PartitionSlot<'a>]) -> Result<(), ApplyFailure> {
        let storage = self.shared.storage;
        let journal = self.shared.journal;
        for dir in &self.plan().log_dirs {
            verify_dir_backups(storage, dir)?;
            back_up_dir_files(storage, self.shared.quarantine, journal, dir)?;
        }
        if let Some(log) = MetadataLogGuard::for_plan(storage, self.plan()) {
            log.create_or_back_up_dir(self.shared.quarantine.root, self.shared.owner)?;
        }
        let all: Vec<&PartitionSlot<'a>> = slots.iter().collect();
        self.for_each_in_parallel(&all, |slot| slot.lock().prepare(&self.shared))?;
        self.sync()?;
        journal.sync()?;
        tracing::debug!(target: "engine", "The backups and the temporary files are durable");
        Ok(())
    }

    /// Changes the top-level files that must come first, and runs all steps. A cleanup runs them through `pieces`. The
    /// guard file keeps Kafka from starting on a half-changed metadata log.
    fn run_steps(
        &self,
        slots: &[PartitionSlot<'a>],
        pieces: Option<&mut CleanupPieces<'_, 'a>>,
    ) -> Result<(), ApplyFailure> {
        let mut unfinished: Vec<&PartitionSlot<'a>> = slots.iter().collect();
        let storage = self.shared.storage;
        if let Some(log) = MetadataLogGuard::for_plan(storage, self.plan()) {
            log.write_guard_file(&self.shared.stored.hash, self.shared.owner)?;
        }
        for dir in &self.plan().log_dirs {
            revert_dir_files(storage, dir)?;
            clear_marker_epoch(storage, dir)?;
            write_early_dir_files(&self.shared, dir)?;
        }
        if let Some(pieces) = pieces {
            return pieces.apply(self);
        }
        // Run one stage of every partition, then sync once. Syncing each partition would take thousands of syncs.
        while !unfinished.is_empty() {
            self.run_next_stages(&unfinished)?;
            unfinished.retain(|slot| !slot.lock().is_done());
            if !unfinished.is_empty() {
                self.sync()?;
            }
        }
        Ok(())
    }

    pub(super) fn run_next_stages(&self, slots: &[&PartitionSlot<'a>]) -> Result<(), ApplyFailure> {
        self.for_each_in_parallel(slots, |slot| {
            let mut log = slot.lock();
            let is_first_stage = log.audit_record.is_empty();
            if is_first_stage {
                self.shared.emit_partition_state(slot.dir_index, slot.plan, LogState::Applying);
            }
            log.run_next_stage(&self.shared)?;
            if log.is_done() {
                self.audit.record_partition(&log.audit_record)?;
                self.shared.emit_partition_state(slot.dir_index, slot.plan, LogState::Done);
            }
            Ok(())
        })
    }

    /// Returns the partitions that have steps, and emits the final state of the others.
    fn make_slots(&self) -> Vec<PartitionSlot<'a>> {
        let mut slots = Vec::new();
        for (index, dir) in self.plan().log_dirs.iter().enumerate() {
            let counters = self.shared.context.dir_counters(index);
            for (plan, staging) in assign_staging_dirs(dir) {
                if let Some(counters) = counters {
                    counters.partitions_total.fetch_add(1, Ordering::Relaxed);
                    counters.bytes_total.fetch_add(copied_bytes(plan), Ordering::Relaxed);
                }
                // `Compactions` applies these after all other steps.
                if plan.is_compaction() {
                    continue;
                }
                if plan.is_changed() {
                    let applied = self.locked.already_applied(&dir.path, &plan.dir_name);
                    let apply = Mutex::new(PartitionApply::new(&dir.path, plan, applied, staging));
                    slots.push(PartitionSlot { dir_index: index, plan, apply });
                    continue;
                }
                // `reaches_end` is false if the partition is skipped, undecided, unreadable or cannot be loaded.
                let state = if plan.verdict.reaches_end() { LogState::Done } else { LogState::Left };
                self.shared.emit_partition_state(index, plan, state);
            }
        }
        slots
    }

    /// Runs `work` on every partition in parallel, and stops at the first failure.
    ///
    /// The calling thread syncs in the background, so that little is left for the final sync.
    pub(super) fn for_each_in_parallel(
        &self,
        slots: &[&PartitionSlot<'a>],
        work: impl Fn(&PartitionSlot<'a>) -> Result<(), ApplyFailure> + Sync,
    ) -> Result<(), ApplyFailure> {
        let threads =
            self.spec.threads.and_then(NonZeroUsize::new).map_or_else(crate::disk::cpu_thread_count, NonZeroUsize::get);
        let batch_len = (slots.len() / (threads * BATCHES_PER_WORKER)).clamp(1, PARTITIONS_PER_STAGING_DIR);
        let by_dir = slots.chunk_by(|a, b| a.dir_index == b.dir_index);
        let batches: Vec<_> = by_dir.flat_map(|logs| logs.chunks(batch_len)).collect();
        let first_slots = batches.iter().filter_map(|batch| batch.first());
        let pool = self.locked.scheduler.worker_pool::<()>(first_slots.map(|slot| (slot.dir_index, ReadSize::Long)));
        let failure: Mutex<Option<ApplyFailure>> = Mutex::new(None);
        let fail = |error| {
            pool.stop();
            // A real failure takes precedence over a stop.
            let mut failure = lock(&failure);
            if matches!(*failure, None | Some(ApplyFailure::Stopped)) {
                *failure = Some(error);
            }
        };
        let finished = AtomicUsize::new(0);
        let span = tracing::Span::current();
        let run_worker = |request_sync: SyncSender<()>| {
            let _span = span.enter();
            while let Some((task, _permit)) = pool.next_task() {
                let WorkerTask::Partition(batch_index) = task else { continue };
                let batch = batches.get(batch_index).copied().unwrap_or_default().iter();
                for slot in batch.take_while(|_| lock(&failure).is_none()) {
                    let dir = &slot.plan.dir_name;
                    let _span = tracing::debug_span!(target: "engine", "partition", ?dir).entered();
                    if let Err(error) = work(slot) {
                        tracing::debug!(target: "engine", ?error, "The partition was not finished");
                        fail(error);
                    }
                    let finished_before = finished.fetch_add(1, Ordering::Relaxed);
                    if (finished_before + 1).is_multiple_of(PARTITIONS_PER_EARLY_SYNC) {
                        // The request is dropped if a sync is already running.
                        let _ = request_sync.try_send(());
                    }
                }
            }
        };
        std::thread::scope(|scope| {
            let (request_sync, sync_requests) = sync_channel(0);
            let workers: Vec<_> = std::iter::repeat_n(request_sync, threads.min(batches.len()))
                .map(|request_sync| scope.spawn(move || run_worker(request_sync)))
                .collect();
            // The kernel reports a failed write only once, so this error must not be ignored.
            if let Err(error) = sync_requests.iter().try_for_each(|()| self.sync()) {
                fail(error);
            }
            for worker in workers {
                if let Err(panic) = worker.join() {
                    let text = panic_text(panic.as_ref());
                    *lock(&failure) = Some(ApplyFailure::Failed(format!("a worker thread crashed: {text}")));
                }
            }
        });
        lock(&failure).take().map_or(Ok(()), Err)
    }

    /// Makes the changes so far durable, in the log dirs and in the quarantine.
    pub(super) fn sync(&self) -> Result<(), ApplyFailure> {
        let started = Instant::now();
        self.changed_files.sync(self.locked.sync_paths.values())?;
        tracing::debug!(target: "engine", elapsed = ?started.elapsed(), "Synced the changes");
        Ok(())
    }
}

/// Calls `run`, and records its start and its outcome in the plan's journal. An undo records both in the journal of the
/// undone plan too.
fn with_journal(
    state_dir: &Path,
    locked: &LockedPlan,
    stored: &StoredPlan,
    spec: &JobSpec,
    run: impl FnOnce(&Journal) -> JobOutcome,
) -> JobOutcome {
    let at = spec.started_at;
    let record_undo = |line: &dyn Fn(String) -> JournalLine| -> Result<(), DiskError> {
        let Some(undone) = &stored.plan.undoes else {
            return Ok(());
        };
        let journal = Journal::append_to(state_dir, undone)?;
        journal.write(&line(stored.hash.clone()))?;
        journal.sync()
    };
    let begun = Journal::begin(state_dir, stored, spec, locked.quarantine.as_deref())
        .and_then(|journal| record_undo(&|by| JournalLine::Undoing { by, at }).map(|()| journal));
    let journal = match begun {
        Ok(journal) => journal,
        Err(error) => return JobOutcome::Refused { cause: format!("cannot write the journal: {}", error.message()) },
    };
    let outcome = run(&journal);
    let record_end = || -> Result<(), DiskError> {
        journal.write(&JournalLine::End { outcome: outcome.clone() })?;
        journal.sync()?;
        match outcome {
            JobOutcome::Done | JobOutcome::DoneButLeft { .. } => record_undo(&|by| JournalLine::Undone { by, at }),
            _ => Ok(()),
        }
    };
    match record_end() {
        Ok(()) => outcome,
        Err(error) => JobOutcome::Failed { cause: format!("journal: {}", error.message()) },
    }
}

/// Counts the requested partitions that stay unchanged. A log dir that could not be listed counts as one.
fn unchanged_count(plan: &RecoveryPlan) -> u64 {
    let count_in_dir = |dir: &LogDirPlan| {
        if is_unlisted_log_dir(dir) {
            return 1;
        }
        // An unselected partition counts too if it kept its dir from getting the requested marker (`Clean`).
        let lacks_marker = plan.hand_over == HandOver::Clean && dir.hand_over == HandOver::Verify;
        let is_left = |log: &&PartitionPlan| log.verdict.is_unresolved() || (lacks_marker && needs_kafka_recovery(log));
        dir.partitions.iter().filter(is_left).count()
    };
    plan.log_dirs.iter().map(count_in_dir).sum::<usize>() as u64
}

/// Checks whether planning could not read this path as a log dir.
pub(crate) fn is_unlisted_log_dir(dir: &LogDirPlan) -> bool {
    dir.partitions.is_empty()
        && dir.stamps.is_empty()
        && dir.findings.iter().any(|finding| finding.code == crate::log::FindingCode::LogDir)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::RealStorage;
    use crate::engine::{PlanSpec, Who, start_plan};
    use crate::terms::{KafkaVersion, Timestamp};

    #[test]
    fn a_job_that_is_asked_to_stop_before_its_first_step_changes_nothing() {
        let dir = tempfile::tempdir().unwrap();
        let state = dir.path().join("state");
        let log_dir = dir.path().join("d1");
        let partition = log_dir.join("t-0");
        std::fs::create_dir_all(&partition).unwrap();
        std::fs::write(partition.join("00000000000000000000.log"), b"junk").unwrap();
        std::fs::write(log_dir.join("meta.properties"), b"version=1\n").unwrap();
        let version = KafkaVersion::NEWEST_KNOWN;
        let spec = PlanSpec::new(vec![log_dir.clone()], version, Timestamp(1_796_033_700_000));
        let made = start_plan(spec).unwrap().join().unwrap();
        let stored = PlanStore::new(&state).save(made).unwrap();
        let at = Timestamp(1_796_033_700_000);
        let spec = JobSpec::of(&stored, at, Who::named("tester"), Confirmed::Typed);
        let context = JobContext::new(std::slice::from_ref(&log_dir), Box::new(|_| ()));
        context.cancel();
        let outcome = apply_plan(&RealStorage, &state, &stored, &spec, &HostRules::default(), &context);
        assert_eq!(outcome, JobOutcome::Stopped);
        let names = std::fs::read_dir(&partition).unwrap().count();
        assert_eq!(names, 1, "no file of krescue's own is left");

        let context = JobContext::new(std::slice::from_ref(&log_dir), Box::new(|_| ()));
        let outcome = apply_plan(&RealStorage, &state, &stored, &spec, &HostRules::default(), &context);
        assert_eq!(outcome, JobOutcome::Done);
        let log = std::fs::metadata(partition.join("00000000000000000000.log")).unwrap();
        assert_eq!(log.len(), 0);
        assert_eq!(context.progress().logs(), (1, 1));
        let progress = context.progress();
        assert_eq!(progress.steps_done, progress.steps_total);
    }
}
