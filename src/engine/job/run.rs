//! The main function of a *job*, the separate process that applies a stored plan. It writes its progress, events and
//! outcome to its folder, where other krescue processes read them.

use std::fs::File;
use std::io::Write as _;
use std::mem::ManuallyDrop;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::Thread;
use std::time::Duration;

use nix::sys::signal::{SigSet, Signal};

use super::context::{EventSink, JobContext};
use super::folder::{JobDir, ProgressFile, SpecFile};
use super::spec::JobId;
use crate::disk::{DiskAction, DiskError, RealStorage, files, report_hangs_to, watch_log_dirs};
use crate::engine::apply::run::{HostRules, apply_plan};
use crate::engine::store::plan_store::{PlanStore, write_synced};
use crate::engine::{EngineError, JobEvent, JobOutcome, Phase, lock, prune_history};
use crate::plan::Policy;

/// The interval for writing the counters and checking for the stop file.
const TICK: Duration = Duration::from_millis(100);

/// Runs a job in this process, unless the host's policy forbids it. The outcome is on disk when this returns.
///
/// The process starts a new session, so that closing the terminal does not affect it. SIGTERM, SIGINT and SIGHUP stop
/// it after the current step.
pub(crate) fn run_job(state_dir: &Path, id: &JobId, policy: &Policy) -> Result<JobOutcome, EngineError> {
    let dir = JobDir::open(state_dir, id)?;
    // This fails only if the process already leads its group, which is just as good.
    let _ = nix::unistd::setsid();
    dir.write_pid(std::process::id())?;
    let _span = tracing::info_span!(target: "engine", "job", %id).entered();
    tracing::debug!(target: "engine", pid = std::process::id(), ?state_dir, "The job process started");
    let outcome = apply_and_report(state_dir, &dir, policy).unwrap_or_else(|error| {
        let cause = error.sentence();
        tracing::error!(target: "engine", "The job could not start: {cause}");
        JobOutcome::Failed { cause }
    });
    dir.write_outcome(&outcome)?;
    Ok(outcome)
}

/// Applies the job's plan. Meanwhile a *ticker* thread writes the counters and events, and looks for the stop file.
fn apply_and_report(state_dir: &Path, dir: &JobDir, policy: &Policy) -> Result<JobOutcome, EngineError> {
    let SpecFile { spec, broker_user } = dir.read_spec_file()?;
    let host = HostRules { policy: policy.clone(), broker_user };
    // The process exits after the job. Freeing a large plan would only delay that.
    let stored = ManuallyDrop::new(PlanStore::new(state_dir).find(&spec.plan)?);
    prune_history(state_dir);
    let log_dirs: Vec<_> = stored.plan.log_dirs.iter().map(|dir| dir.path.clone()).collect();
    let events = EventsFile::create(dir)?;
    let context = Arc::new(JobContext::new(&log_dirs, events.sink()));
    let progress_file = ProgressFile::create(&dir.path_of("progress"), &context.progress())?;
    stop_on_signals(&context);
    let reporter = Arc::clone(&context);
    report_hangs_to(move |text| reporter.emit(JobEvent::Note { text }));
    let has_ended = AtomicBool::new(false);
    let outcome = std::thread::scope(|scope| {
        let ticker = scope.spawn(|| {
            while !has_ended.load(Ordering::Relaxed) {
                if !context.is_cancelled() && dir.stop_requested() {
                    tracing::info!(target: "engine", "A stop was requested. The job ends after its current step.");
                    context.cancel();
                }
                let _ = progress_file.write(&context.progress());
                events.flush();
                std::thread::park_timeout(TICK);
            }
        });
        let _guard = TickerGuard { has_ended: &has_ended, ticker: ticker.thread() };
        // From here on, a system call on a log dir that hangs fails with an error instead of blocking the job.
        watch_log_dirs(&log_dirs);
        apply_plan(&RealStorage, state_dir, &stored, &spec, &host, &context)
    });
    if context.has_stalled.load(Ordering::Relaxed) {
        let _ = write_synced(&dir.path_of("stalled"), b"");
    }
    if let Some(bytes) = context.freed_bytes.get() {
        // Without this file, the result gives the planned figure as an estimate.
        let _ = write_synced(&dir.path_of("freed"), format!("{bytes}\n").as_bytes());
    }
    context.emit(JobEvent::Ended { outcome: outcome.clone() });
    context.enter_phase(Phase::Ended);
    events.flush();
    let _ = progress_file.write(&context.progress());
    Ok(outcome)
}

/// Stops the ticker thread when dropped, also after a panic.
struct TickerGuard<'a> {
    has_ended: &'a AtomicBool,
    ticker: &'a Thread,
}

impl Drop for TickerGuard<'_> {
    fn drop(&mut self) {
        self.has_ended.store(true, Ordering::Relaxed);
        self.ticker.unpark();
    }
}

/// The job's events file. Events are buffered, then serialized and appended at each tick, so that workers never wait
/// for it.
#[derive(Debug)]
struct EventsFile {
    file: File,
    buffered: Mutex<Vec<JobEvent>>,
}

impl EventsFile {
    fn create(dir: &JobDir) -> Result<Arc<Self>, DiskError> {
        let path = dir.path_of("events.jsonl");
        let file = files::open_append(&path).map_err(DiskError::of(DiskAction::Create, &path))?;
        Ok(Arc::new(Self { file, buffered: Mutex::default() }))
    }

    fn sink(self: &Arc<Self>) -> EventSink {
        let this = Arc::clone(self);
        Box::new(move |event| lock(&this.buffered).push(event))
    }

    fn flush(&self) {
        let events = std::mem::take(&mut *lock(&self.buffered));
        let mut lines = Vec::new();
        for event in events {
            if serde_json::to_writer(&mut lines, &event).is_ok() {
                lines.push(b'\n');
            }
        }
        // Events are only informational: a full state volume must not end the job.
        let _ = (&self.file).write_all(&lines);
    }
}

/// Turns signals into a stop request. Call this before other threads start, because they inherit the signal mask.
fn stop_on_signals(context: &Arc<JobContext>) {
    let signals = SigSet::from_iter([Signal::SIGTERM, Signal::SIGINT, Signal::SIGHUP]);
    if signals.thread_block().is_err() {
        return;
    }
    let context = Arc::clone(context);
    std::thread::spawn(move || {
        while let Ok(signal) = signals.wait() {
            context.cancel();
            tracing::info!(target: "engine", "Received {signal}. The job ends after its current step.");
        }
    });
}
