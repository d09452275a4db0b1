//! The handles of a scan that the operator has asked for, and of a *job*, the separate process that applies a plan. The
//! event loop polls both at each tick, and they return their news as events.

use std::path::Path;
use std::sync::Arc;

use super::inspect::with_current_time;
use super::message::MessageSender;
use crate::dashboard::event::Event;
use crate::dashboard::state::advice::PlanFacts;
use crate::dashboard::state::logs::{PartitionDir, VerifyScope};
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::work::WorkKind;
use crate::engine::{
    EngineError, JobEvent, JobHandle, JobId, JobOutcome, JobState, PlanHandle, PlanSpec, PlanStore, Reading, start_plan,
};
use crate::host::Host;
use crate::log::{Finding, Severity};
use crate::ops::Context;
use crate::ops::clock::now;
use crate::ops::offline::{self, PlanOptions};
use crate::ops::verify::unchecked_segments;
use crate::plan::{RecoveryPlan, Verdict};
use crate::present::offline::request::Request;
use crate::present::recording::Verified;

/// Why a scan reads batches. It never gives a plan that can be applied.
pub(crate) enum ScanPurpose {
    Verify(VerifyScope),
    /// The scan stands in for this recovery of the whole broker, which is not known to be stopped.
    Recovery(Box<Request>),
}

pub(crate) struct RunningScan {
    handle: PlanHandle,
    purpose: ScanPurpose,
}

impl RunningScan {
    pub(crate) fn start(context: &Context, host: &Host, purpose: ScanPurpose) -> Result<Self, String> {
        let mut spec = scan_spec(&with_current_time(context), host);
        if let ScanPurpose::Verify(scope) = &purpose {
            spec.reading = Reading::Everything;
            spec.verify = true;
            match scope {
                VerifyScope::All => {}
                VerifyScope::Partitions(dirs) => {
                    spec.selection = Some(dirs.iter().filter_map(PartitionDir::partition).collect());
                }
                VerifyScope::Skipped => spec.verify_only(&unchecked_segments(context, &host.log_dirs)),
            }
        }
        let handle = start_plan(spec).map_err(|error| error.sentence())?;
        Ok(Self { handle, purpose })
    }

    pub(crate) fn kind(&self) -> WorkKind {
        match self.purpose {
            ScanPurpose::Verify(_) => WorkKind::Verify,
            ScanPurpose::Recovery(_) => WorkKind::Scan,
        }
    }

    pub(crate) fn poll(&self) -> Vec<Event> {
        let mut events: Vec<Event> = self.handle.events().try_iter().map(Event::WorkReported).collect();
        events.push(Event::Progress { progress: self.handle.progress(), at: now() });
        events
    }

    pub(crate) fn is_finished(&self) -> bool {
        self.handle.is_finished()
    }

    pub(crate) fn cancel(&self) {
        self.handle.cancel();
    }

    /// Reports the result. The hash of a large plan is slow to compute, so a thread does it.
    pub(crate) fn finish(self, messages: &MessageSender) {
        messages.spawn_event(move || {
            let Self { handle, purpose } = self;
            match (handle.join(), purpose) {
                (Ok(draft), ScanPurpose::Verify(_)) => Event::Verified(verify_totals(&draft.plan)),
                (Ok(draft), ScanPurpose::Recovery(request)) => Event::Planned {
                    hash: draft.hash(),
                    plan: Arc::new(draft.plan),
                    request: *request,
                    why_not_stored: Some("the broker was not known to be stopped".to_owned()),
                    at: now(),
                },
                (Err(EngineError::Cancelled), _) => Event::PlanCancelled,
                (Err(error), _) => Event::PlanFailed(error.sentence()),
            }
        });
    }
}

/// Returns the engine's input for a scan that predicts Kafka's startup. Unlike a recovery, it salvages nothing.
fn scan_spec(context: &Context, host: &Host) -> PlanSpec {
    // An unusable quarantine prevents a recovery, but not a scan.
    let spec = offline::plan_spec(context, host, PlanOptions::default());
    let mut spec = spec.unwrap_or_else(|_| host.plan_spec(context));
    spec.reading = Reading::AsBoot;
    // A read-only session does not even write temporary files.
    spec.state_dir = offline::writable_state_dir(context);
    spec
}

fn verify_totals(plan: &RecoveryPlan) -> Verified {
    let mut totals = Verified::default();
    for log in plan.partitions() {
        // While the broker is running, a partition is read although its plan is skipped.
        let is_read = log.segments.iter().any(|segment| segment.scanned);
        if matches!(log.verdict, Verdict::Skipped { .. }) && !is_read {
            continue;
        }
        totals.logs += 1;
        let read = log.segments.iter().filter(|segment| segment.valid_bytes.is_some());
        totals.bytes += read.map(|segment| segment.bytes).sum::<u64>();
        let is_problem = |finding: &Finding| finding.severity > Severity::Routine;
        totals.bad += u64::from(log.findings.iter().any(is_problem));
    }
    totals
}

/// The thread that checks the preconditions of the plan `hash` against the disk, and then starts its job.
pub(crate) struct RunningGate {
    pub(crate) hash: String,
    pub(crate) thread: std::thread::JoinHandle<Result<JobHandle, crate::ops::OpError>>,
}

pub(crate) struct WatchedJob {
    handle: JobHandle,
    has_ended: bool,
}

impl WatchedJob {
    pub(crate) fn new(handle: JobHandle) -> Self {
        Self { handle, has_ended: false }
    }

    /// Opens a job that another session has started. The events give the screen the plan that the job applies.
    pub(crate) fn open(state_dir: &Path, id: &JobId) -> Result<(Self, [Event; 2]), EngineError> {
        let jobs = crate::engine::list_jobs(state_dir)?;
        let handle = JobHandle::open(state_dir, id)?;
        let summary = jobs.into_iter().find(|job| &job.id == id);
        let spec = summary.map(|summary| summary.spec);
        let (hash, at) = spec.map_or_else(|| (String::new(), now()), |spec| (spec.plan, spec.started_at));
        let store = PlanStore::new(state_dir);
        let stored = store.find(&hash)?;
        let facts = PlanFacts::of_loss(&stored.hash, store.loss_of(&stored));
        let facts = Event::PlanFacts(Arc::new(facts));
        let event = Event::JobFound {
            kind: job_work_kind(id, &stored.hash),
            plan: Arc::new(stored.plan),
            hash: stored.hash,
            at,
        };
        Ok((Self::new(handle), [facts, event]))
    }

    pub(crate) fn id(&self) -> &JobId {
        self.handle.id()
    }

    /// Asks the job to stop after its current step.
    pub(crate) fn stop(&self) -> Result<(), EngineError> {
        self.handle.request_stop()
    }

    /// Checks whether the job was running at the last poll.
    pub(crate) fn is_running(&self) -> bool {
        !self.has_ended
    }

    pub(crate) fn poll(&mut self) -> Vec<Event> {
        if self.has_ended {
            return Vec::new();
        }
        let events = self.new_events();
        let freed = if self.has_ended { self.handle.freed_bytes() } else { None };
        freed.map(Event::SpaceFreed).into_iter().chain(events).collect()
    }

    /// Returns what the job has reported since the last poll. A job that was killed gets an `Ended` event here.
    fn new_events(&mut self) -> Vec<Event> {
        let tail = match self.handle.tail() {
            Ok(tail) => tail,
            Err(error) => {
                let text = format!("Cannot follow the job: {}", error.sentence());
                return vec![Event::Notice { level: NoticeLevel::Error, text }];
            }
        };
        let mut events: Vec<Event> = Vec::new();
        if let Some(progress) = tail.progress {
            events.push(Event::Progress { progress, at: now() });
        }
        for event in tail.events {
            self.has_ended |= matches!(event, JobEvent::Ended { .. });
            events.push(Event::WorkReported(event));
        }
        let outcome = match tail.state {
            JobState::Running => None,
            JobState::Ended(outcome) => Some(outcome),
            JobState::Killed => Some(JobOutcome::Failed { cause: offline::killed_cause(&self.handle.stderr_path()) }),
        };
        if !self.has_ended
            && let Some(outcome) = outcome
        {
            self.has_ended = true;
            events.push(Event::WorkReported(JobEvent::Ended { outcome }));
        }
        events
    }
}

pub(crate) fn job_work_kind(id: &JobId, plan: &str) -> WorkKind {
    WorkKind::Apply { job: id.to_string(), plan_hash: plan.to_owned() }
}
