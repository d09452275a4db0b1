//! The state that the threads of a *job* (making a plan, or applying one) share with whoever watches it: progress
//! counters, the cancellation flag and the event sink.

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, OnceLock};

use crate::engine::{DirProgress, EngineError, JobEvent, Phase, Progress, lock};

/// Receives a job's events from any of its threads.
pub(in crate::engine) type EventSink = Box<dyn FnMut(JobEvent) + Send>;

pub(in crate::engine) struct JobContext {
    cancelled: AtomicBool,
    phase: Mutex<Phase>,
    steps_done: AtomicU64,
    steps_total: AtomicU64,
    dirs: Vec<DirCounters>,
    emit: Mutex<EventSink>,
    /// The bytes that a cleanup was measured to free.
    pub(in crate::engine) freed_bytes: OnceLock<u64>,
    /// Whether a cleanup stopped because deleting files freed no space.
    pub(in crate::engine) has_stalled: AtomicBool,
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
    pub(in crate::engine) partitions_done: AtomicU64,
    pub(in crate::engine) partitions_total: AtomicU64,
}

impl JobContext {
    /// Creates the context with one set of counters for each of `log_dirs`, in order.
    pub(in crate::engine) fn new(log_dirs: &[PathBuf], emit: EventSink) -> Self {
        let dirs = log_dirs.iter().map(|dir| DirCounters { log_dir: dir.clone(), ..DirCounters::default() }).collect();
        Self {
            cancelled: AtomicBool::new(false),
            phase: Mutex::default(),
            steps_done: AtomicU64::new(0),
            steps_total: AtomicU64::new(0),
            dirs,
            emit: Mutex::new(emit),
            freed_bytes: OnceLock::new(),
            has_stalled: AtomicBool::new(false),
            is_trial: false,
        }
    }

    pub(in crate::engine) fn cancel(&self) {
        self.cancelled.store(true, Ordering::Relaxed);
    }

    pub(in crate::engine) fn is_cancelled(&self) -> bool {
        self.cancelled.load(Ordering::Relaxed)
    }

    pub(in crate::engine) fn check_not_cancelled(&self) -> Result<(), EngineError> {
        if self.is_cancelled() { Err(EngineError::Cancelled) } else { Ok(()) }
    }

    pub(in crate::engine) fn emit(&self, event: JobEvent) {
        lock(&self.emit)(event);
    }

    pub(in crate::engine) fn enter_phase(&self, phase: Phase) {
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
            for counter in [&dir.bytes_done, &dir.bytes_total, &dir.partitions_done, &dir.partitions_total] {
                counter.store(0, Ordering::Relaxed);
            }
        }
    }

    /// Call this at the end of a scan, whose totals were estimates.
    pub(in crate::engine) fn lower_totals_to_bytes_read(&self) {
        for dir in &self.dirs {
            let done = dir.bytes_done.load(Ordering::Relaxed);
            dir.bytes_total.fetch_min(done, Ordering::Relaxed);
        }
    }

    pub(in crate::engine) fn dir_counters(&self, index: usize) -> Option<&DirCounters> {
        self.dirs.get(index)
    }

    pub(in crate::engine) fn progress(&self) -> Progress {
        let load = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        let dirs = self.dirs.iter().map(|dir| DirProgress {
            log_dir: dir.log_dir.clone(),
            bytes_done: load(&dir.bytes_done).min(load(&dir.bytes_total)),
            bytes_total: load(&dir.bytes_total),
            logs_done: load(&dir.partitions_done),
            logs_total: load(&dir.partitions_total),
        });
        Progress {
            phase: *lock(&self.phase),
            steps_done: load(&self.steps_done),
            steps_total: load(&self.steps_total),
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
            context.enter_phase(phase);
            assert_eq!(context.progress().phase, phase);
        }
    }
}
