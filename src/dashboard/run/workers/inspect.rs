//! Inspects a broker in a thread: its identity, its log dirs, and the jobs on them. The result is a `Host`, which
//! caches what it has read (its *snapshot*). A *candidate* is a broker that was found on this host.

use std::path::Path;
use std::sync::Arc;

use super::host_watch::{HostFingerprint, find_candidate_again};
use super::log_view;
use super::message::{Message, MessageSender};
use crate::dashboard::event::Event;
use crate::dashboard::forms::service::state::ServiceEvent;
use crate::dashboard::state::lifecycle::{Lifecycle, LifecyclePhase};
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::world::KilledJob;
use crate::engine::{JobState, JobSummary};
use crate::host::broker_state::wait_for_job_exit;
use crate::host::{BrokerCandidate, Host, HostAccess};
use crate::log::Severity;
use crate::observe::StartupHistory;
use crate::ops::clock::now;
use crate::ops::listing::{broker_facts_with_job, list_log_dirs};
use crate::ops::offline::find_plan;
use crate::ops::service::control;
use crate::ops::startup::background::{broker_process, launched_at};
use crate::ops::startup::probe::locking_krescue;
use crate::ops::{Context, OpError};

/// The result of the dashboard's inspection, for a thread that reads more about the broker.
pub(crate) struct OpenedBroker {
    pub(crate) host: Arc<Host>,
    /// Whether the thread may reuse the snapshot of `host`. Otherwise it reads the disk again.
    pub(crate) shares_snapshot: bool,
}

impl OpenedBroker {
    /// Returns the host through which a pane reads the log dirs.
    pub(crate) fn host_for_pane(&self, context: &Context) -> Host {
        let host = self.host.with_context(context, HostAccess::FILES);
        if self.shares_snapshot { host } else { host.refreshed() }
    }

    /// Returns the host from which a plan is made. It reuses the snapshot if the broker is still stopped. That is safe,
    /// because the job that applies the plan first compares it with the disk.
    pub(super) fn host_for_plan(&self, context: &Context, access: HostAccess) -> Result<Host, OpError> {
        let opened = &self.host;
        if self.shares_snapshot && crate::host::broker_state_of(&opened.candidate, &opened.guarded_dirs).is_down() {
            return Ok(opened.with_context(context, access));
        }
        Host::open(context, opened.candidate.clone(), access)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum InspectionPurpose {
    /// The broker is opened. Running and killed jobs are looked up too.
    First,
    /// Something may have changed.
    Again,
    /// A job has ended, and its process may still hold the locks.
    AfterJob,
}

/// Inspects a broker and lists its log dirs, in a thread. All its messages carry `id`.
pub(crate) fn spawn_inspection(
    context: &Arc<Context>,
    candidate: BrokerCandidate,
    purpose: InspectionPurpose,
    id: u64,
    messages: &MessageSender,
) {
    let worker = InspectionThread { context: Arc::clone(context), purpose, id, messages: messages.clone() };
    std::thread::spawn(move || {
        worker.run(candidate);
        worker.send(Message::InspectionEnded);
        // Show the new entries of the audit log in the dashboard's log. This comes last, because nothing waits for it.
        if let Some(state_dir) = &worker.context.settings.state_dir {
            log_view::log_audit(&state_dir.value);
        }
    });
}

struct InspectionThread {
    context: Arc<Context>,
    purpose: InspectionPurpose,
    id: u64,
    messages: MessageSender,
}

impl InspectionThread {
    /// Opens the broker and reports its state, any running or killed job, and its log dirs. Unless a job is running, it
    /// then sends `Message::Listed`, after which the dashboard checks the broker for problems.
    fn run(&self, candidate: BrokerCandidate) {
        if self.purpose == InspectionPurpose::AfterJob {
            wait_for_job_exit(&candidate);
        }
        let context = &*self.context;
        let candidate = match self.purpose {
            InspectionPurpose::Again => find_candidate_again(context, candidate),
            InspectionPurpose::First | InspectionPurpose::AfterJob => candidate,
        };
        self.send(Message::InspectionBegan(Box::new(candidate.clone()), HostFingerprint::read(&candidate, false)));
        let host = match Host::open(context, candidate.clone(), HostAccess::FILES) {
            Ok(host) => Arc::new(host),
            Err(error) => return self.report_unusable_log_dirs(candidate, error.to_string()),
        };
        // A krescue job also locks the log dirs, so it looks like a running broker, but without a process id.
        let may_be_job = host.broker_state.is_running() && host.broker_state.pid().is_none();
        let is_first = self.purpose == InspectionPurpose::First;
        let job = if is_first || may_be_job { host.last_job(context) } else { None };
        // A killed job is reported only once, when the broker is opened.
        let job = job.filter(|job| is_first || job.state == JobState::Running);
        if may_be_job {
            let other = locking_krescue(&host.broker_state);
            let phase = other.map_or(LifecyclePhase::Running, LifecyclePhase::OtherKrescue);
            self.emit(Event::Lifecycle(Lifecycle { pid: None, phase }));
        }
        let facts = broker_facts_with_job(context, &host, job.as_ref(), now());
        let job = job.and_then(|job| job_message(context, job));
        let is_job_running = matches!(job, Some(Message::JobRunning(_)));
        if let Some(process) = broker_process(host.broker_state.pid())
            && let Some(at) = launched_at(&host, process)
        {
            self.emit(Event::Lifecycle(Lifecycle { pid: Some(process.pid), phase: LifecyclePhase::Launching(at) }));
        }
        self.send(Message::Inspected(Arc::clone(&host)));
        self.emit(Event::BrokerOpened(Box::new(facts)));
        let is_available = control::is_available(context, &host);
        self.emit(Event::Service(ServiceEvent::Available(is_available)));
        let check_follows = host.broker_state.is_down() && !is_job_running;
        if check_follows {
            self.emit(Event::CheckStarted);
        }
        let listed = list_log_dirs(context, &host);
        // The check sends this listing again with its problems. Sending it now would hide the old ones until then.
        match &listed {
            Ok(listed) if is_first || !check_follows => self.emit(Event::LogDirsListed(listed.clone())),
            Ok(_) => {}
            Err(error) => self.emit(Event::ListFailed(error.sentence())),
        }
        if let Some(job) = job {
            // Send this without `id`. The dashboard ignores the messages of a superseded inspection, and a later one
            // may not look for jobs.
            self.messages.send(job);
        }
        if let Ok(listed) = listed
            && !is_job_running
        {
            self.send(Message::Listed(Arc::clone(&host), listed));
        }
        if let (Some(unit), crate::host::HostBrokerState::Down) = (&host.candidate.unit, &host.broker_state) {
            let history = StartupHistory::of_unit(Path::new("/"), unit);
            self.emit(Event::PastStartups(Box::new(history)));
        }
    }

    /// Reports a broker without a usable log dir. If it is stopped, an empty listing still triggers the check, which
    /// says whether it would start.
    fn report_unusable_log_dirs(&self, candidate: BrokerCandidate, cause: String) {
        let host = Host::open_in_any_state(&self.context, candidate, HostAccess::FILES);
        if let Some(host) = host.ok().filter(|host| host.broker_state.is_down()) {
            self.send(Message::Listed(Arc::new(host), Vec::new()));
        }
        self.emit(Event::ListFailed(cause));
    }

    fn emit(&self, event: Event) {
        self.send(Message::Event(event));
    }

    fn send(&self, item: Message) {
        self.messages.send(Message::Inspection(self.id, Box::new(item)));
    }
}

/// Inspects the broker for a requested scan, in a thread. Who uses the log dirs decides how fast batches may be read.
pub(crate) fn spawn_inspection_for_scan(context: &Arc<Context>, candidate: BrokerCandidate, messages: &MessageSender) {
    let context = Arc::clone(context);
    messages.spawn(move |messages| {
        let host = Host::open(&context, candidate, HostAccess::PLAN_WITH_METADATA).map(|host| {
            if let Some(finding) = host.cluster_error() {
                let level = if finding.severity == Severity::Routine { NoticeLevel::Note } else { NoticeLevel::Warn };
                messages.notify(level, finding.text.clone());
            }
            Arc::new(host)
        });
        messages.send(Message::ReadyToScan(host.map_err(|error| error.to_string())));
    });
}

/// Checks whether the broker is running, in a thread. With `reads_files`, it also takes a `HostFingerprint`, a summary
/// of the broker's files that shows whether they have changed.
pub(crate) fn spawn_broker_state_poll(
    candidate: &BrokerCandidate,
    host: Option<&Arc<Host>>,
    reads_files: bool,
    messages: &MessageSender,
) {
    let candidate = candidate.clone();
    let host = host.cloned();
    messages.spawn(move |messages| {
        let is_running = host.as_ref().is_some_and(|host| !host.broker_state.is_down());
        let broker_state = host.map(|host| crate::host::broker_state_of(&host.candidate, &host.guarded_dirs));
        messages.send(Message::BrokerPolled(
            broker_state,
            reads_files.then(|| HostFingerprint::read(&candidate, is_running)),
        ));
    });
}

/// Returns the message that the last job on these log dirs is running or was killed.
fn job_message(context: &Context, last: JobSummary) -> Option<Message> {
    match last.state {
        JobState::Running => Some(Message::JobRunning(last.id)),
        JobState::Killed => Some(Message::Event(Event::JobKilled(KilledJob {
            job: last.id.to_string(),
            plan_kind: find_plan(context, &last.spec.plan).ok().map(|stored| stored.plan.act),
            undoes: last.spec.undoes,
            noticed_at: now(),
        }))),
        JobState::Ended(_) => None,
    }
}

/// Returns the context with the current time, in place of the time at which the dashboard opened. A time from `--now`
/// stays.
pub(crate) fn with_current_time(context: &Context) -> Context {
    let mut context = context.clone();
    if !context.is_now_given {
        context.now = now();
    }
    context
}
