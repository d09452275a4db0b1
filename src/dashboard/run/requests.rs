//! Starts the threads that answer the operator's requests.
//!
//! These are scans and plans, the reads of records and keys, reports, the start and stop of the broker, and the tasks
//! of a route. A *route* lists the steps to a serving broker, and a *run* takes them after one confirmation.

use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use super::workers::advice::error_text;
use super::workers::inspect::{InspectionPurpose, inspect_for_scan, with_current_time};
use super::workers::planning::{PlanningWorker, WorkerHandle, naming_the_broker};
use super::workers::route::{StepPlanner, plan_change, run_service};
use super::workers::work::{RunningScan, ScanPurpose};
use super::{Dashboard, terminal};
use crate::dashboard::event::Event;
use crate::dashboard::forms::route::state::{RouteEvent, RouteRunEnd, RouteTask};
use crate::dashboard::forms::service::state::ServiceEvent;
use crate::dashboard::forms::submission::{FormResult, Submission};
use crate::dashboard::panes::segments::state::facts::LogKey;
use crate::dashboard::query::{Query, QueryAnswer, ReportCommand};
use crate::dashboard::state::logs::{PartitionDir, VerifyScope};
use crate::dashboard::state::notice::NoticeLevel;
use crate::engine::CommitReach;
use crate::host::pod::Pod;
use crate::host::{BrokerCandidate, Host, HostAccess};
use crate::ops::admin::pending_limits;
use crate::ops::check::outline_after_stop;
use crate::ops::clock::now;
use crate::ops::listing::broker_facts;
use crate::ops::next_step::RequestStep;
use crate::ops::offline::account::commits_within;
use crate::ops::offline::global_arguments;
use crate::ops::preflight::stop::check_shutdown;
use crate::ops::records::PartitionRecords;
use crate::ops::retention::compaction::KeyReader;
use crate::ops::service::control;
use crate::ops::state_dir::with_spare_dir;
use crate::ops::{Context, OpError};
use crate::plan::RunRecord;
use crate::plan::preflight::{StopReport, StopVerdict};
use crate::present::offline::request::{RecoverRequest, Request};
use crate::present::service::{ServiceAction, ServiceOffer, ServiceOrder};
use crate::route::outline::OutlineStep;
use crate::route::run::Consent;
use crate::settings::{SettingSource, Sourced};
use crate::terms::KafkaVersion;
use crate::terms::printable::printable;

const NO_BROKER: &str = "No broker is open.";

/// A longer report keeps its last lines.
const MAX_REPORT_LINES: usize = 5000;

/// An unfinished run is shown for this many ms. After that, it belongs to another incident.
const UNFINISHED_RUN_MS: i64 = 6 * 3_600_000;

impl Dashboard {
    /// Makes the plan that `request` asks for. It replaces an earlier request that has no answer yet.
    pub(super) fn plan(&mut self, request: Request) {
        self.drop_unanswered_request();
        if !request.recovers_whole_broker() {
            self.start_planning(request);
        } else if !self.is_broker_down() {
            self.inspect_for_scan(ScanPurpose::Recovery(Box::new(request)));
        } else if !self.wait_for_check(&request) {
            self.start_planning(request);
        }
    }

    pub(super) fn verify(&mut self, scope: VerifyScope) {
        self.drop_unanswered_request();
        self.inspect_for_scan(ScanPurpose::Verify(scope));
    }

    fn drop_unanswered_request(&mut self) {
        self.planning = None;
        self.check.waiting = None;
    }

    pub(super) fn start_planning(&mut self, request: Request) {
        self.planning = self.start_worker(with_current_time(&self.context), request, None);
    }

    /// Cancels the previous submission of a form, and answers this one with an [`Event::FormAnswered`].
    pub(super) fn submit(&mut self, submission: Submission) {
        self.form = None;
        let Some((context, request)) = self.request_of(&submission) else {
            let cause = "This step is out of date. Press r to check again.".to_owned();
            return self.update(Event::FormAnswered(submission, Box::new(FormResult::Failed(cause))));
        };
        self.form = self.start_worker(context, request, Some(submission));
    }

    /// Returns the options and the request that answer `submission`. A next step is looked up by its arguments, in the
    /// step after a refused plan (`offered`) and in the check's (`advised`). It is `None` if neither matches any more.
    fn request_of(&self, submission: &Submission) -> Option<(Context, Request)> {
        match submission {
            Submission::Plan { request, bootstrap } => {
                let mut context = with_current_time(&self.context);
                context.bootstrap = bootstrap.clone().or(context.bootstrap);
                Some((context, request.clone()))
            }
            Submission::Preview(request) => Some((with_current_time(&self.context), request.clone())),
            Submission::Step(arguments) => {
                let mut offered = self.offered.iter().chain(&self.check.advised);
                let offered = offered.find(|offered| offered.arguments == *arguments)?;
                Some(self.for_session(offered.step.clone()))
            }
            Submission::Repairs(_) => {
                let (context, recovery) = self.advised_recovery();
                Some((context, Request::Recover(recovery)))
            }
            Submission::Recovery { decisions, hand_over } => {
                let (context, mut recovery) = self.advised_recovery();
                recovery.decisions.clone_from(decisions);
                Some((context, Request::Recover(recovery.preferring(*hand_over))))
            }
        }
    }

    /// Returns the next step if it is a recovery, and else the plain recovery of the whole broker.
    fn advised_recovery(&self) -> (Context, RecoverRequest) {
        match self.check.advised.as_ref().map(|advised| self.for_session(advised.step.clone())) {
            Some((context, Request::Recover(recovery))) => (context, recovery),
            _ => (with_current_time(&self.context), RecoverRequest::default()),
        }
    }

    /// Returns the options and the request of a next step, as this session applies it.
    pub(super) fn for_session(&self, step: RequestStep) -> (Context, Request) {
        let mut context = with_current_time(&step.context);
        // The step's options are those of a standalone command, so restore this session's `--read-only` and state dir.
        context.settings.policy = self.context.settings.policy.clone();
        context.settings.state_dir.clone_from(&self.context.settings.state_dir);
        match step.request {
            Request::Recover(recovery) => (context, Request::Recover(recovery.preferring(self.state.view.hand_over))),
            other => (context, other),
        }
    }

    fn start_worker(
        &mut self,
        context: Context,
        request: Request,
        submission: Option<Submission>,
    ) -> Option<WorkerHandle> {
        let Some(opened) = self.opened(self.is_snapshot_current()) else {
            self.update(Event::PlanFailed(NO_BROKER.to_owned()));
            return None;
        };
        let task = WorkerHandle::default();
        let worker = PlanningWorker {
            request,
            submission,
            context,
            opened,
            scan: self.check.scanned.clone(),
            is_cancelled: Arc::clone(&task.0),
            messages: self.messages.clone(),
        };
        std::thread::spawn(move || worker.run());
        Some(task)
    }

    /// Switches to another state dir if this one is full or read-only. It is called only before a change, so that the
    /// jobs of the first one stay visible until then.
    pub(super) fn leave_unusable_state_dir(&mut self) {
        if let Some((context, kept)) = with_spare_dir(&self.context) {
            self.context = Arc::new(context);
            self.notify(NoticeLevel::Warn, format!("The state dir is full or read-only. This session keeps {kept}."));
        }
    }

    /// Continues as if krescue had been started with `--kafka-version`.
    pub(super) fn use_version(&mut self, version: KafkaVersion) {
        let mut context = Context::clone(&self.context);
        let source = SettingSource::Flag { name: "--kafka-version" };
        context.settings.kafka_version = Some(Sourced::new(version, source));
        self.context = Arc::new(context);
        self.stop_check();
        self.start_inspection(InspectionPurpose::Again);
    }

    fn inspect_for_scan(&mut self, purpose: ScanPurpose) {
        let Some(candidate) = self.candidate().cloned() else {
            return self.update(Event::PlanFailed(NO_BROKER.to_owned()));
        };
        if self.requested.replace(purpose).is_none() {
            inspect_for_scan(&self.context, candidate, &self.messages);
        }
    }

    pub(super) fn on_inspected_for_scan(&mut self, host: Result<Arc<Host>, String>) {
        let Some(purpose) = self.requested.take() else {
            return;
        };
        let host = match host {
            Ok(host) => host,
            Err(cause) => return self.update(Event::PlanFailed(cause)),
        };
        self.on_broker_state(&host.broker_state);
        self.on_inspected(Arc::clone(&host));
        self.update(Event::Opened(Box::new(broker_facts(&self.context, &host, now()))));
        self.pause_check();
        match RunningScan::start(&self.context, &host, purpose) {
            Ok(scan) => {
                let kind = scan.kind();
                if let Some(earlier) = self.scan.replace(scan) {
                    earlier.cancel();
                }
                self.update(Event::WorkStarted { kind, at: now() });
            }
            Err(cause) => self.update(Event::PlanFailed(cause)),
        }
    }

    /// Forwards the events of the requested scan, and finishes it when it has ended.
    pub(super) fn poll_scan(&mut self) {
        let Some(scan) = &self.scan else { return };
        let is_finished = scan.is_finished();
        for event in scan.poll() {
            self.update(event);
        }
        if let Some(scan) = self.scan.take_if(|_| is_finished) {
            scan.finish(&self.messages);
        }
    }

    /// Cancels what the operator asked for. The automatic check stops only if the operator stopped it by name.
    pub(super) fn cancel_plan(&mut self) {
        if let Some(scan) = &self.scan {
            scan.cancel();
        }
        if self.requested.take().is_some() | self.planning.take().is_some() {
            self.update(Event::PlanCancelled);
        }
        self.cancel_waiting_request();
        if self.is_check_scanning() && self.state.world.running().is_some_and(|work| work.stopping) {
            self.stop_check();
        }
    }

    pub(super) fn answer_query(&mut self, query: Query) {
        match query {
            Query::Records { id, partition, anchor, grain } => {
                let open = self.opener(partition);
                let task = WorkerHandle::default();
                let stop = Arc::clone(&task.0);
                self.reading = Some(task);
                self.messages.spawn_event(move || {
                    let window = open().map(|records| records.window(&anchor, grain, &stop).map(Arc::new));
                    Event::Answered(QueryAnswer::Records(id, window.map_err(|error| error_text(&error))))
                });
            }
            Query::StopReading => self.reading = None,
            Query::Keys { id, log, is_stopped } => self.read_keys(id, &log, is_stopped),
            Query::StopKeys => self.key_reading = None,
            Query::Commits(dir) => self.read_commits(dir),
            Query::Export(partition, from, file) => {
                let dirs = self.state.world.logs.dirs.iter();
                let log_dirs: Vec<_> = dirs.map(|dir| dir.path.clone()).collect();
                let open = self.opener(partition);
                self.messages.spawn(move |messages| {
                    match open().and_then(|records| records.export(from, &file, &log_dirs)) {
                        Ok(text) => messages.notify(NoticeLevel::Note, text),
                        Err(error) => messages.notify(NoticeLevel::Error, error_text(&error)),
                    }
                });
            }
            Query::OfferService(id, action) => self.offer_service(id, action),
            Query::RunService(order) => self.run_service(order),
            Query::UseBrokerLogin => self.use_broker_login(),
            Query::Report(report) => self.run_report(report),
            Query::Copy(text) => terminal::copy(&text),
        }
    }

    fn opener(&self, dir: PartitionDir) -> impl FnOnce() -> Result<PartitionRecords, OpError> + use<> {
        let context = Arc::clone(&self.context);
        let is_stopped = self.is_broker_down();
        move || PartitionRecords::open(&context, (&dir.log_dir, &dir.name), is_stopped)
    }

    fn read_keys(&mut self, id: u64, (log_dir, name): &LogKey, is_stopped: bool) {
        let mut logs = self.state.world.retention.iter().flat_map(|facts| &facts.host.logs).map(|log| &log.facts);
        let Some(log) = logs.find(|log| log.log_dir == *log_dir && log.dir_name == *name).cloned() else {
            let result = Err("the partition is gone".to_owned());
            return self.update(Event::Answered(QueryAnswer::Keys(id, result)));
        };
        let task = WorkerHandle::default();
        let stop = Arc::clone(&task.0);
        self.key_reading = Some(task);
        let context = Arc::clone(&self.context);
        self.messages.spawn(move |messages| {
            let shown = AtomicU64::new(0);
            let show = |percent| {
                if shown.swap(percent, Ordering::Relaxed) != percent {
                    messages.emit(Event::Answered(QueryAnswer::KeysProgress { id, percent }));
                }
            };
            let keys = KeyReader::new(&context, is_stopped, stop).read(&log, &show);
            messages.emit(Event::Answered(QueryAnswer::Keys(id, keys.map_err(|error| error.to_string()))));
        });
    }

    fn read_commits(&self, dir: PartitionDir) {
        let Some((opened, partition)) = self.opened(self.is_snapshot_current()).zip(dir.partition()) else {
            return;
        };
        let context = with_current_time(&self.context);
        self.messages.spawn_event(move || {
            let host = opened.for_pane(&context);
            let (mut commits, _) = commits_within(&context, &host, std::slice::from_ref(&partition), CommitReach::All);
            let groups = commits.committed.remove(&partition).unwrap_or_default();
            Event::Answered(QueryAnswer::Commits(dir, groups))
        });
    }

    /// Runs the command in a process of its own, so that both front ends show the same text.
    fn run_report(&self, report: ReportCommand) {
        let options = match &self.host {
            Some(host) => global_arguments(&naming_the_broker(&self.context, host)),
            None => global_arguments(&self.context),
        };
        self.messages.spawn_event(move || {
            let mut command = Command::new("/proc/self/exe");
            command.args(options).args(["--color", "never"]).args(&report.arguments);
            let text = match command.stdin(Stdio::null()).output() {
                Ok(output) => String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
                Err(error) => format!("Cannot run the command: {error}"),
            };
            let mut lines: Vec<_> = text.lines().map(|line| printable(line).into_owned()).collect();
            if let Some(hidden @ 1..) = lines.len().checked_sub(MAX_REPORT_LINES) {
                let command = report.arguments.join(" ");
                let note = format!("The first {hidden} lines are hidden. To see all, run: krescue {command}");
                lines.splice(..hidden, [note]);
            }
            Event::Answered(QueryAnswer::Report(report, lines))
        });
    }

    /// Performs the I/O of a route. A *limit* is a retention setting that is stored until the broker can take it.
    pub(super) fn run_route_task(&mut self, task: RouteTask) {
        let context = with_current_time(&self.context);
        match task {
            RouteTask::CheckIfIdle => self.check_running_broker(),
            RouteTask::CheckAgain => self.check_for_route(),
            RouteTask::Preview => {
                let Some(host) = self.host.as_ref().map(|host| host.at(&context, HostAccess::DASHBOARD)) else {
                    return;
                };
                let spared = self.state.view.route.spared.clone();
                self.spawn_route_event(move || {
                    RouteEvent::Previewed(outline_after_stop(&host, spared).map_err(|error| error_text(&error)))
                });
            }
            RouteTask::PlanOffline(step, consent) => self.plan_step(*step, *consent),
            RouteTask::PlanChange { step, consent, request } => {
                let Some(host) = self.host.clone() else { return };
                self.spawn_route_event(move || plan_change(&context, &host, &request, &step, &consent));
            }
            RouteTask::Service(action, verdict) => {
                let is_serving = !self.is_broker_down() && !self.state.must_stop();
                let Some(host) = self.host.clone() else { return };
                self.spawn_route_event(move || run_service(&context, &host, action, verdict, is_serving));
            }
            RouteTask::KeepLimits(limits) => {
                let kept = self.host.as_ref().map(|host| pending_limits::keep(&context, host, &limits));
                self.warn_about(kept, "Cannot keep the limit for after the start.");
            }
            RouteTask::ForgetLimits(topics) => {
                let host = if context.forbidden().is_none() { self.host.as_ref() } else { None };
                let forgotten = host.map(|host| {
                    topics.iter().try_for_each(|topic| pending_limits::forget(&context, host, topic).map(drop))
                });
                self.warn_about(forgotten, "Cannot drop the limit for after the start.");
            }
            RouteTask::Save(record) => self.save_run(record.as_ref()),
            RouteTask::StayOpen => {
                if let Some(Err(error)) = Pod::of_session().map(Pod::keep_dashboard) {
                    tracing::warn!(target: "krescue", %error, "Cannot tell the plugin to leave this dashboard open.");
                }
            }
        }
    }

    fn spawn_route_event(&self, make: impl FnOnce() -> RouteEvent + Send + 'static) {
        self.messages.spawn_event(move || Event::Route(make()));
    }

    fn warn_about(&mut self, result: Option<Result<(), OpError>>, what: &str) {
        if let Some(Err(error)) = result {
            self.notify(NoticeLevel::Warn, format!("{what} {}", error_text(&error)));
        }
    }

    fn check_for_route(&mut self) {
        if self.is_broker_down() {
            self.update(Event::RecheckDue);
            self.stop_check();
            self.update(Event::CheckStarted);
            self.start_inspection(InspectionPurpose::Again);
        } else {
            self.discard_check_result();
            self.check_running_broker();
        }
    }

    fn plan_step(&mut self, step: OutlineStep, consent: Consent) {
        let (Some(opened), Some(advised)) = (self.opened(self.is_snapshot_current()), &self.check.advised) else {
            let cause = "the step is out of date".to_owned();
            return self.update(Event::Route(RouteEvent::Ended(RouteRunEnd::Failed(cause))));
        };
        let (context, request) = self.for_session(advised.step.clone());
        let work = StepPlanner { context, request, opened, scan: self.check.scanned.clone(), step, consent };
        self.spawn_route_event(move || work.run());
    }

    pub(super) fn configured_log_dirs(&self) -> Vec<PathBuf> {
        self.candidate().map_or_default(|candidate| candidate.broker.log_dirs.value.clone())
    }

    /// Stores that a run is under way, or with `None` that it has ended. If the session has left a full state dir, the
    /// record goes to both, because the next dashboard looks in the first one.
    fn save_run(&self, record: Option<&RunRecord>) {
        let state_dirs = [&self.context, &self.first_context].map(state_dir_for_run);
        let dirs = self.configured_log_dirs();
        for state_dir in state_dirs.into_iter().flatten().collect::<std::collections::BTreeSet<_>>() {
            let store = pending_limits::store_in(&state_dir);
            let saved = record.map_or_else(|| store.end_run(&dirs), |record| store.keep_run(&dirs, record));
            if let Err(error) = saved {
                tracing::debug!(target: "krescue", "Cannot store that a run is under way: {}", error.sentence());
            }
        }
    }

    /// Checks whether a run was left unfinished, or a limit waits. A running broker is then checked often.
    pub(super) fn has_route_left(&self, host: &Host) -> bool {
        self.state.view.route.end.as_ref().is_some_and(|end| *end != RouteRunEnd::Finished)
            || pending_limits::limits(&self.context, host).is_ok_and(|limits| !limits.is_empty())
    }

    /// Shows the run that an earlier dashboard has left unfinished.
    pub(super) fn find_run(&mut self) {
        let Some(state_dir) = self.context.settings.state_dir.as_ref().map(|dir| dir.value.clone()) else { return };
        let record = pending_limits::store_in(&state_dir).run(&self.configured_log_dirs());
        let Some(record) = record.filter(|record| now().0 - record.at < UNFINISHED_RUN_MS) else { return };
        self.update(Event::Route(RouteEvent::Found(record)));
    }

    fn offer_service(&mut self, id: u64, action: ServiceAction) {
        self.with_broker(self.host.clone(), move |context, host| {
            let command = host.as_ref().ok().and_then(|host| control::command(host, action));
            let kills_entry_script = host.as_ref().is_ok_and(|host| host.launch.engine_container().is_some());
            let checked = host.and_then(|host| control::check(context, &host, action));
            let refusal = checked.err().map(|error| error_text(&error));
            ServiceEvent::Offered(id, ServiceOffer { command, kills_entry_script, refusal })
        });
        if action == ServiceAction::Stop {
            // The replicas that are in sync may have changed since the dashboard inspected the broker.
            self.with_broker(None, move |context, host| {
                let report = match host {
                    Ok(host) => check_shutdown(context, &host, None),
                    Err(error) => {
                        StopReport { verdict: StopVerdict::Unknown, reason: error_text(&error), problems: Vec::new() }
                    }
                };
                ServiceEvent::StopChecked(id, report)
            });
        }
    }

    fn run_service(&self, order: ServiceOrder) {
        self.with_broker(self.host.clone(), move |context, host| {
            let result = host.and_then(|host| control::run(context, &host, &order));
            ServiceEvent::Ended(order, result.map_err(|error| error_text(&error)))
        });
    }

    /// Runs `work` in a thread, with the `known` inspection or else a new one.
    fn with_broker(
        &self,
        known: Option<Arc<Host>>,
        work: impl FnOnce(&Context, Result<Arc<Host>, OpError>) -> ServiceEvent + Send + 'static,
    ) {
        let context = with_current_time(&self.context);
        let candidate = self.candidate().cloned();
        self.messages.spawn_event(move || {
            let host = known.map_or_else(|| inspect_for_service(&context, candidate), Ok);
            Event::Service(work(&context, host))
        });
    }
}

/// Returns the state dir that keeps the record of a run. A read-only session has none.
fn state_dir_for_run(context: &Arc<Context>) -> Option<PathBuf> {
    if context.forbidden().is_some() {
        return None;
    }
    context.settings.state_dir.as_ref().map(|dir| dir.value.clone())
}

fn inspect_for_service(context: &Context, candidate: Option<BrokerCandidate>) -> Result<Arc<Host>, OpError> {
    let candidate = candidate.ok_or_else(|| OpError::refused("no broker is open"))?;
    // The check of a stop needs the metadata log of the running broker.
    Ok(Arc::new(Host::open_in_any_state(context, candidate, HostAccess::METADATA)?))
}
