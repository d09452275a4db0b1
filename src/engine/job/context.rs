//! The state that a job shares with its observers: progress counters, the cancellation flag and the event sink.

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, OnceLock};

use crate::engine::{DirProgress, EngineError, JobEvent, Phase, Progress, lock};

/// Receives a job's events from any of its threads.
pub(in crate::engine) type Emit = Box<dyn FnMut(JobEvent) + Send>;

/// The state that all threads of one job share.
pub(in crate::engine) struct JobContext {
    cancelled: AtomicBool,
    phase: Mutex<Phase>,
    steps_done: AtomicU64,
    steps_total: AtomicU64,
    dirs: Vec<DirCounters>,
    emit: Mutex<Emit>,
    /// The bytes that a cleanup was measured to free.
    pub(in crate::engine) freed: OnceLock<u64>,
    /// Whether a cleanup stopped because no space came back.
    pub(in crate::engine) stalled: AtomicBool,
    /// Whether the plan only shows if a suggested repair would work. One check makes many such plans, so their scans
    /// are not logged.
    pub(in crate::engine) is_trial: bool,
}

#[derive(Debug, Default)]
pub(in crate::engine) struct DirCounters {
    log_dir: PathBuf,
    pub(in crate::engine) bytes_done: AtomicU64,
    /// Total bytes to read. A scan sets it before it starts, and only lowers it at its end.
    pub(in crate::engine) bytes_total: AtomicU64,
    pub(in crate::engine) logs_done: AtomicU64,
    pub(in crate::engine) logs_total: AtomicU64,
}

impl JobContext {
    /// Creates the context with one set of counters for each of `log_dirs`, in order.
    pub(in crate::engine) fn new(log_dirs: &[PathBuf], emit: Emit) -> Self {
        let dirs = log_dirs.iter().map(|dir| DirCounters { log_dir: dir.clone(), ..DirCounters::default() }).collect();
        Self {
            cancelled: AtomicBool::new(false),
            phase: Mutex::default(),
            steps_done: AtomicU64::new(0),
            steps_total: AtomicU64::new(0),
            dirs,
            emit: Mutex::new(emit),
            freed: OnceLock::new(),
            stalled: AtomicBool::new(false),
            is_trial: false,
        }
    }

    pub(in crate::engine) fn cancel(&self) {
        self.cancelled.store(true, Ordering::Relaxed);
    }

    pub(in crate::engine) fn is_cancelled(&self) -> bool {
        self.cancelled.load(Ordering::Relaxed)
    }

    /// Returns an error if the job was asked to stop.
    pub(in crate::engine) fn check(&self) -> Result<(), EngineError> {
        if self.is_cancelled() {
            return Err(EngineError::Cancelled);
        }
        Ok(())
    }

    pub(in crate::engine) fn emit(&self, event: JobEvent) {
        let mut emit = lock(&self.emit);
        emit(event);
    }

    /// Sets the phase and emits the matching event.
    pub(in crate::engine) fn enter(&self, phase: Phase) {
        *lock(&self.phase) = phase;
        self.emit(JobEvent::Phase { phase });
    }

    pub(in crate::engine) fn set_steps_total(&self, steps: u64) {
        self.steps_total.store(steps, Ordering::Relaxed);
    }

    pub(in crate::engine) fn count_step(&self) {
        self.steps_done.fetch_add(1, Ordering::Relaxed);
    }

    /// Sets the counters of the log dirs back to zero, before a scan is repeated.
    pub(in crate::engine) fn restart_counters(&self) {
        for dir in &self.dirs {
            for counter in [&dir.bytes_done, &dir.bytes_total, &dir.logs_done, &dir.logs_total] {
                counter.store(0, Ordering::Relaxed);
            }
        }
    }

    /// Lowers the estimated totals to the bytes actually read, at the end of a scan.
    pub(in crate::engine) fn settle_totals(&self) {
        for dir in &self.dirs {
            let done = dir.bytes_done.load(Ordering::Relaxed);
            dir.bytes_total.fetch_min(done, Ordering::Relaxed);
        }
    }

    pub(in crate::engine) fn dir(&self, index: usize) -> Option<&DirCounters> {
        self.dirs.get(index)
    }

    pub(in crate::engine) fn progress(&self) -> Progress {
        let of = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        let dirs = self.dirs.iter().map(|dir| DirProgress {
            log_dir: dir.log_dir.clone(),
            bytes_done: of(&dir.bytes_done).min(of(&dir.bytes_total)),
            bytes_total: of(&dir.bytes_total),
            logs_done: of(&dir.logs_done),
            logs_total: of(&dir.logs_total),
        });
        Progress {
            phase: *lock(&self.phase),
            steps_done: of(&self.steps_done),
            steps_total: of(&self.steps_total),
            dirs: dirs.collect(),
        }
    }
}

impl std::fmt::Debug for JobContext {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("JobContext").field("progress", &self.progress()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_phase_survives_the_counter() {
        let context = JobContext::new(&[PathBuf::from("/d")], Box::new(|_| ()));
        for phase in [
            Phase::Listing,
            Phase::Scanning,
            Phase::Checking,
            Phase::Applying,
            Phase::Syncing,
            Phase::HandingOver,
            Phase::Ended,
        ] {
            context.enter(phase);
            assert_eq!(context.progress().phase, phase);
        }
    }
}
