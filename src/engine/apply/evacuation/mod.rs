//! Applies an evacuation. The disk may die at any moment, so the order is that of value and of cost:
//!
//! 1. What can be read at once of the metadata log, of the sole replicas, and of the other partitions.
//! 2. The ranges that were skipped after an error, page by page.
//!
//! A partition gets its name in the target as soon as it is complete. [`crate::plan::evacuation`] describes the files.

mod checks;
mod rescue;
mod staging;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};

pub(super) use self::checks::{check_targets, lock_targets};
use self::rescue::Rescue;
use self::staging::{BeginError, StagedFile, Staging};
use super::apply_log::ApplyShared;
use super::dir_files::{begin_arrival, finish_log_dir, write_owned};
use super::log_failure::ApplyFailure;
use crate::disk::{Ownership, unless_hung, watch_failing_dir};
use crate::engine::audit::job_audit::{Audit, PartitionAudit};
use crate::engine::read::dir_facts::read_whole;
use crate::engine::{JobEvent, LogState, Phase};
use crate::format::file_name::{DirName, PartitionFile};
use crate::format::quantity::{counted, size_text};
use crate::plan::evacuation::{Evacuation, GapState, marker_name};
use crate::plan::{PartitionPlan, Verdict};
use crate::terms::limits;
use crate::terms::{CommandLine, Order};

/// The copies are made durable after this many bytes. That is the most that a kill wastes, apart from one file.
const BATCH_BYTES: u64 = 512 << 20;
/// The same, for many small partitions.
const BATCH_PARTITIONS: usize = 512;
/// A controller reads this file from the dir of its metadata log.
const BOOTSTRAP_FILE: &str = "bootstrap.checkpoint";

/// Runs an evacuation, and returns the number of partitions whose copy lacks bytes of a segment.
pub(super) fn evacuate(shared: &ApplyShared<'_>, audit: &Audit<'_>, plan: Evacuation<'_>) -> Result<u64, ApplyFailure> {
    watch_failing_dir(&plan.source.path);
    let unknown = AtomicU64::new(0);
    let counters = shared.context.dir(0);
    let mut job = Job {
        shared,
        audit,
        plan,
        counter: counters.map_or(&unknown, |counters| &counters.bytes_done),
        open: Vec::new(),
        damaged: Vec::new(),
        unsealed: Vec::new(),
        unsealed_bytes: 0,
        failures: Vec::new(),
        incomplete: 0,
    };
    let mut logs: Vec<_> = plan.copies().map(|(log, _)| log).collect();
    logs.order_by_key(|log| (rank(log), copied_bytes(log)));
    if let Some(counters) = counters {
        let bytes = logs.iter().map(|log| copied_bytes(log)).sum();
        counters.bytes_total.store(bytes, Ordering::Relaxed);
        counters.logs_total.store(logs.len() as u64, Ordering::Relaxed);
    }
    shared.context.set_steps_total(logs.iter().map(|log| log.steps.len() as u64).sum());
    shared.context.enter(Phase::Applying);
    job.prepare_targets()?;
    let copied = logs.chunk_by(|a, b| rank(a) == rank(b)).try_for_each(|group| {
        group.iter().try_for_each(|log| job.first_pass(log))?;
        job.settle()
    });
    if matches!(copied, Err(ApplyFailure::Stopped)) {
        job.settle()?;
    }
    copied?;
    for log in std::mem::take(&mut job.damaged) {
        job.retry(log)?;
    }
    shared.context.enter(Phase::Syncing);
    job.sync()?;
    job.outcome()
}

fn rank(log: &PartitionPlan) -> u8 {
    match (DirName::parse(&log.dir_name), &log.verdict) {
        (name, _) if name.is_cluster_metadata() => 0,
        (DirName::Stray(_), _) => 3,
        (_, Verdict::Move(relocation)) if relocation.last_copy => 1,
        _ => 2,
    }
}

fn copied_bytes(log: &PartitionPlan) -> u64 {
    match &log.verdict {
        Verdict::Move(relocation) => relocation.copied_bytes,
        _ => 0,
    }
}

struct Job<'a> {
    shared: &'a ApplyShared<'a>,
    audit: &'a Audit<'a>,
    plan: Evacuation<'a>,
    counter: &'a AtomicU64,
    /// The partitions of the first pass that are not settled yet.
    open: Vec<Staging<'a>>,
    /// The partitions that wait for the second pass.
    damaged: Vec<Staging<'a>>,
    /// The files that may not be durable yet, as indexes into `open` and into its files.
    unsealed: Vec<(usize, usize)>,
    unsealed_bytes: u64,
    /// Why partitions have no copy in place.
    failures: Vec<String>,
    incomplete: u64,
}

impl<'a> Job<'a> {
    /// Writes the targets' own files. Kafka ignores the checkpoint entries of a partition that is not there yet.
    fn prepare_targets(&self) -> Result<(), ApplyFailure> {
        let storage = self.shared.storage;
        let source = &self.plan.source.path;
        let used: BTreeSet<&Path> = self.plan.copies().map(|(_, to)| to).collect();
        let owner_of = |name: &str| unless_hung(&source.join(name), |path| Ownership::of(path).ok()).flatten();
        for dir in self.plan.others {
            if dir.mends.is_empty() && !used.contains(dir.path.as_path()) {
                continue;
            }
            finish_log_dir(self.shared, dir)?;
            if dir.stamps.is_empty() {
                for written in &dir.mends {
                    if let Some(owner) = owner_of(written.name()) {
                        let path = dir.path.join(written.name());
                        let owner = Ownership { mode: owner.mode, ..self.shared.owner.of_file(&dir.path, &path)? };
                        storage.set_owner(&path, &owner)?;
                    }
                }
            }
            begin_arrival(self.shared, dir)?;
        }
        let text = format!("{}\n", source.display());
        for dir in used {
            let name = marker_name(source);
            let owner = self.shared.owner.of_file(dir, &dir.join(&name))?;
            write_owned(self.shared.storage, dir, &name, text.as_bytes(), &owner)?;
        }
        let mut copies = self.plan.copies();
        if let Some((_, to)) = copies.find(|(log, _)| rank(log) == 0)
            && storage.stat(&to.join(BOOTSTRAP_FILE)).is_err()
            && let Ok(bytes) = read_whole(storage, &source.join(BOOTSTRAP_FILE), limits::SMALL_FILE.bytes())
            && let Some(owner) = owner_of(BOOTSTRAP_FILE)
        {
            write_owned(storage, to, BOOTSTRAP_FILE, &bytes, &owner)?;
        }
        Ok(())
    }

    fn rescue<'r>(&'r self, file: &'r mut StagedFile<'_>) -> Rescue<'r> {
        Rescue {
            storage: self.shared.storage,
            context: self.shared.context,
            counter: self.counter,
            source: &file.source,
            copy: &file.copy,
            map: &mut file.map,
        }
    }

    fn first_pass(&mut self, log: &'a PartitionPlan) -> Result<(), ApplyFailure> {
        let storage = self.shared.storage;
        self.emit(log, LogState::Applying);
        let mut staging = match Staging::begin(storage, &self.plan.source.path, log) {
            Ok(Some(staging)) => staging,
            Ok(None) => {
                self.counter.fetch_add(copied_bytes(log), Ordering::Relaxed);
                self.emit(log, LogState::Done);
                return Ok(());
            }
            Err(BeginError::Source(cause)) => {
                self.fail(log, cause);
                return Ok(());
            }
            Err(BeginError::Target(error)) => return Err(error.into()),
        };
        for number in 0..staging.files.len() {
            let Some(file) = staging.files.get_mut(number) else {
                break;
            };
            let len = file.stamp.len;
            if file.is_copied {
                let open = file.map.gaps().iter().filter(|gap| gap.state != GapState::Bad);
                let open: u64 = open.map(|gap| gap.range.end - gap.range.start).sum();
                self.counter.fetch_add(len - open, Ordering::Relaxed);
                continue;
            }
            file.create(storage)?;
            let copied = self.rescue(file).first_pass(len);
            if copied.is_err() {
                // A stop keeps the files of this partition that are done.
                self.open.push(staging);
                return copied;
            }
            file.is_copied = true;
            self.unsealed.push((self.open.len(), number));
            self.unsealed_bytes += len;
            if self.unsealed_bytes >= BATCH_BYTES {
                self.open.push(staging);
                self.seal()?;
                let Some(same) = self.open.pop() else {
                    return Ok(());
                };
                staging = same;
                self.settle()?;
            }
        }
        self.open.push(staging);
        if self.open.len() >= BATCH_PARTITIONS {
            self.settle()?;
        }
        Ok(())
    }

    /// Makes the copied files durable, and then marks them as such.
    fn seal(&mut self) -> Result<(), ApplyFailure> {
        if !self.unsealed.is_empty() {
            self.sync()?;
        }
        self.unsealed_bytes = 0;
        for (log, file) in std::mem::take(&mut self.unsealed) {
            if let Some(file) = self.open.get(log).and_then(|staging| staging.files.get(file)) {
                file.seal(self.shared.storage, false)?;
            }
        }
        Ok(())
    }

    /// Puts the open partitions that are complete in place, and queues those with gaps.
    fn settle(&mut self) -> Result<(), ApplyFailure> {
        self.seal()?;
        if !self.open.is_empty() {
            self.sync()?;
        }
        for log in std::mem::take(&mut self.open) {
            if log.files.iter().any(|file| !file.map.is_empty()) {
                self.damaged.push(log);
            } else if log.files.iter().all(|file| file.is_copied) {
                self.finish(&log)?;
            }
        }
        Ok(())
    }

    fn retry(&mut self, mut log: Staging<'a>) -> Result<(), ApplyFailure> {
        let storage = self.shared.storage;
        for file in log.files.iter_mut().filter(|file| !file.map.is_empty()) {
            self.rescue(file).retry()?;
            storage.sync_file(&file.copy)?;
            file.seal(storage, true)?;
        }
        self.sync()?;
        let Some(file) = log.files.iter().find(|file| !file.map.is_final()) else {
            return self.finish(&log);
        };
        let cause = format!(
            "{} of {} are not read yet, because the disk hangs or keeps failing there",
            size_text(file.map.bytes()),
            file.source.display()
        );
        self.fail(log.plan, cause);
        Ok(())
    }

    fn finish(&mut self, log: &Staging<'a>) -> Result<(), ApplyFailure> {
        let context = self.shared.context;
        let source = &self.plan.source.path;
        let dropped = log.finish(self.shared.storage)?;
        let mut lacks_records = false;
        for file in log.files.iter().filter(|file| !file.map.is_empty()) {
            let name = &file.stamp.name;
            let effect = if dropped.contains(name) {
                "The copy leaves the file out, and Kafka rebuilds it."
            } else if PartitionFile::parse(name).is_log() {
                lacks_records = true;
                "The copy has zeros there until it is repaired."
            } else {
                &format!("The copy has zeros there. {} names the repair.", CommandLine::preflight())
            };
            let size = size_text(file.map.bytes());
            let path = file.source.display();
            let text = format!("{size} of {path} cannot be read. {effect}");
            context.emit(JobEvent::Note { text });
        }
        self.incomplete += u64::from(lacks_records);
        let mut record = PartitionAudit::new(source, log.plan);
        for step in &log.plan.steps {
            record.add(step, None, None);
            context.count_step();
        }
        self.audit.log(&record)?;
        context.emit(JobEvent::Step {
            log_dir: source.clone(),
            dir_name: log.plan.dir_name.clone(),
            file: log.plan.dir_name.clone(),
            reason: format!("copied to {}", log.home.display()),
        });
        self.emit(log.plan, LogState::Done);
        Ok(())
    }

    fn fail(&mut self, log: &PartitionPlan, cause: String) {
        self.failures.push(cause);
        self.emit(log, LogState::Left);
    }

    fn sync(&self) -> Result<(), ApplyFailure> {
        let targets: BTreeSet<&Path> = self.plan.copies().map(|(_, to)| to).collect();
        let mut targets = targets.into_iter();
        Ok(targets.try_for_each(|target| self.shared.storage.sync_volume(target))?)
    }

    fn emit(&self, log: &PartitionPlan, state: LogState) {
        let context = self.shared.context;
        if state != LogState::Applying
            && let Some(counters) = context.dir(0)
        {
            counters.logs_done.fetch_add(1, Ordering::Relaxed);
        }
        context.emit(JobEvent::Log {
            log_dir: self.plan.source.path.clone(),
            dir_name: log.dir_name.clone(),
            state,
            verdict: Some(log.verdict.clone()),
        });
    }

    fn outcome(&self) -> Result<u64, ApplyFailure> {
        let Some(first) = self.failures.first() else {
            return Ok(self.incomplete);
        };
        Err(ApplyFailure::Failed(format!(
            "the copy of {} is not complete: {first}. A resumed job tries again, and gives up a range that fails in \
             the same way twice",
            counted(self.failures.len(), "partition")
        )))
    }
}
