//! Starts the threads that answer the operator's requests.
//!
//! These are scans and plans, the reads of records and keys, reports, the start and stop of the broker, and the tasks
//! of a route. A *route* lists the steps to a serving broker, and a *run* takes them after one confirmation. The
//! *check* (`self.check`) is the preflight that the dashboard runs automatically. It ends with an advised next step.

use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use super::workers::inspect::{InspectionPurpose, spawn_inspection_for_scan, with_current_time};
use super::workers::message::error_text;
use super::workers::planning::{PlanningWorker, WorkerHandle, context_selecting_broker};
use super::workers::route::{StepPlanner, plan_admin_step, run_service_step};
use super::workers::work::{RunningScan, ScanPurpose};
use super::{Dashboard, terminal};
use crate::dashboard::event::Event;
use crate::dashboard::forms::route::state::{RouteEffect, RouteEvent, RouteRunEnd};
use crate::dashboard::forms::service::state::ServiceEvent;
use crate::dashboard::forms::submission::{FormResult, Submission};
use crate::dashboard::panes::segments::state::facts::PartitionDirKey;
use crate::dashboard::query::{Query, QueryAnswer, ReportCommand};
use crate::dashboard::state::logs::{PartitionDir, VerifyScope};
use crate::dashboard::state::notice::NoticeLevel;
use crate::engine::CommitReadExtent;
use crate::host::pod::Pod;
use crate::host::{BrokerCandidate, Host, HostAccess};
use crate::ops::admin::pending_limits;
use crate::ops::check::outline_after_stop;
use crate::ops::clock::now;
use crate::ops::listing::broker_facts;
use crate::ops::next_step::StepCommand;
use crate::ops::offline::account::group_commits_within;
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
use crate::present::service::{ConfirmedServiceAction, ServiceAction, ServiceOffer};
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
    /// Makes the plan that `request` asks for. It replaces an earlier request that has no answer yet. A recovery of
    /// the whole broker waits for the automatic preflight, or becomes a mere scan if the broker may be running.
    pub(super) fn request_plan(&mut self, request: Request) {
        self.drop_unanswered_request();
        if !request.recovers_whole_broker() {
            self.start_planning(request);
        } else if !self.is_broker_down() {
            self.inspect_for_scan(ScanPurpose::Recovery(Box::new(request)));
        } else if !self.queue_behind_check(&request) {
            self.start_planning(request);
        }
    }

    pub(super) fn request_verify(&mut self, scope: VerifyScope) {
        self.drop_unanswered_request();
        self.inspect_for_scan(ScanPurpose::Verify(scope));
    }

    fn drop_unanswered_request(&mut self) {
        self.plan_worker = None;
        self.check.waiting_request = None;
    }

    pub(super) fn start_planning(&mut self, request: Request) {
        self.plan_worker = self.start_planning_worker(with_current_time(&self.context), request, None);
    }

    /// Cancels the previous submission of a form, and answers this one with an [`Event::FormAnswered`].
    pub(super) fn submit_form(&mut self, submission: Submission) {
        self.form_worker = None;
        let Some((context, request)) = self.request_of(&submission) else {
            let cause = "This step is out of date. Press r to check again.".to_owned();
            return self.apply_event(Event::FormAnswered(submission, Box::new(FormResult::Failed(cause))));
        };
        self.form_worker = self.start_planning_worker(context, request, Some(submission));
    }

    /// Returns the options and the request that answer `submission`. A next step is looked up by its arguments, in the
    /// step after a refused plan and in that of the automatic preflight. It is `None` if neither matches any more.
    fn request_of(&self, submission: &Submission) -> Option<(Context, Request)> {
        match submission {
            Submission::Plan { request, bootstrap } => {
                let mut context = with_current_time(&self.context);
                context.bootstrap = bootstrap.clone().or(context.bootstrap);
                Some((context, request.clone()))
            }
            Submission::Preview(request) => Some((with_current_time(&self.context), request.clone())),
            Submission::NextStep(arguments) => {
                let mut steps = self.step_after_refusal.iter().chain(&self.check.advised_step);
                let same = steps.find(|step| step.arguments == *arguments)?;
                Some(self.adapt_step_to_session(same.request_step.clone()))
            }
            Submission::CompareRepairs(_) => {
                let (context, recovery) = self.advised_recovery();
                Some((context, Request::Recover(recovery)))
            }
            Submission::Recovery { decisions, hand_over } => {
                let (context, mut recovery) = self.advised_recovery();
                recovery.decisions.clone_from(decisions);
                Some((context, Request::Recover(recovery.with_preferred_hand_over(*hand_over))))
            }
        }
    }

    /// Returns the next step if it is a recovery, and else the plain recovery of the whole broker.
    fn advised_recovery(&self) -> (Context, RecoverRequest) {
        match self.check.advised_step.as_ref().map(|advised| self.adapt_step_to_session(advised.request_step.clone())) {
            Some((context, Request::Recover(recovery))) => (context, recovery),
            _ => (with_current_time(&self.context), RecoverRequest::default()),
        }
    }

    /// Returns the options and the request of a next step, as this session applies it.
    pub(super) fn adapt_step_to_session(&self, step: StepCommand) -> (Context, Request) {
        let mut context = with_current_time(&step.context);
        // The step's options are those of a standalone command, so restore this session's `--read-only` and state dir.
        context.settings.policy = self.context.settings.policy.clone();
        context.settings.state_dir.clone_from(&self.context.settings.state_dir);
        match step.request {
            Request::Recover(recovery) => {
                (context, Request::Recover(recovery.with_preferred_hand_over(self.state.view.hand_over)))
            }
            other => (context, other),
        }
    }

    fn start_planning_worker(
        &mut self,
        context: Context,
        request: Request,
        submission: Option<Submission>,
    ) -> Option<WorkerHandle> {
        let Some(broker) = self.opened_broker(self.is_snapshot_current()) else {
            self.apply_event(Event::PlanFailed(NO_BROKER.to_owned()));
            return None;
        };
        let task = WorkerHandle::default();
        let worker = PlanningWorker {
            request,
            submission,
            context,
            broker,
            scan: self.check.last_scan.clone(),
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
    pub(super) fn use_kafka_version(&mut self, version: KafkaVersion) {
        let mut context = Context::clone(&self.context);
        let source = SettingSource::Flag { name: "--kafka-version" };
        context.settings.kafka_version = Some(Sourced::new(version, source));
        self.context = Arc::new(context);
        self.stop_check();
        self.start_inspection(InspectionPurpose::Again);
    }

    /// Opens the broker again before a scan. If that is already under way, only the purpose is replaced.
    fn inspect_for_scan(&mut self, purpose: ScanPurpose) {
        let Some(candidate) = self.chosen_candidate().cloned() else {
            return self.apply_event(Event::PlanFailed(NO_BROKER.to_owned()));
        };
        if self.requested_scan.replace(purpose).is_none() {
            spawn_inspection_for_scan(&self.context, candidate, &self.messages);
        }
    }

    pub(super) fn on_inspected_for_scan(&mut self, host: Result<Arc<Host>, String>) {
        let Some(purpose) = self.requested_scan.take() else {
            return;
        };
        let host = match host {
            Ok(host) => host,
            Err(cause) => return self.apply_event(Event::PlanFailed(cause)),
        };
        self.on_broker_state(&host.broker_state);
        self.on_inspected(Arc::clone(&host));
        self.apply_event(Event::BrokerOpened(Box::new(broker_facts(&self.context, &host, now()))));
        self.pause_check();
        match RunningScan::start(&self.context, &host, purpose) {
            Ok(scan) => {
                let kind = scan.kind();
                if let Some(earlier) = self.scan.replace(scan) {
                    earlier.cancel();
                }
                self.apply_event(Event::WorkStarted { kind, at: now() });
            }
            Err(cause) => self.apply_event(Event::PlanFailed(cause)),
        }
    }

    /// Forwards the events of the requested scan, and finishes it when it has ended.
    pub(super) fn poll_scan(&mut self) {
        let Some(scan) = &self.scan else { return };
        let is_finished = scan.is_finished();
        for event in scan.poll() {
            self.apply_event(event);
        }
        if let Some(scan) = self.scan.take_if(|_| is_finished) {
            scan.finish(&self.messages);
        }
    }

    /// Cancels the scan or plan that the operator asked for. The check stops only on the operator's stop command.
    pub(super) fn cancel_plan(&mut self) {
        if let Some(scan) = &self.scan {
            scan.cancel();
        }
        let had_scan_request = self.requested_scan.take().is_some();
        let was_planning = self.plan_worker.take().is_some();
        if had_scan_request || was_planning {
            self.apply_event(Event::PlanCancelled);
        }
        self.cancel_waiting_request();
        if self.is_check_scanning() && self.state.world.running_work().is_some_and(|work| work.is_stopping) {
            self.stop_check();
        }
    }

    pub(super) fn answer_query(&mut self, query: Query) {
        match query {
            Query::Records { id, partition, anchor, grain } => {
                let open = self.records_opener(partition);
                let task = WorkerHandle::default();
                let stop = Arc::clone(&task.0);
                self.record_reader = Some(task);
                self.messages.spawn_event(move || {
                    let window = open().map(|records| records.window(&anchor, grain, &stop).map(Arc::new));
                    Event::QueryAnswered(QueryAnswer::Records(id, window.map_err(|error| error_text(&error))))
                });
            }
            Query::CancelRecords => self.record_reader = None,
            Query::RecordKeys { id, partition: log, is_broker_down } => self.read_keys(id, &log, is_broker_down),
            Query::CancelRecordKeys => self.key_reader = None,
            Query::GroupCommits(dir) => self.read_commits(dir),
            Query::Export(partition, from, file) => {
                let dirs = self.state.world.logs.dirs.iter();
                let log_dirs: Vec<_> = dirs.map(|dir| dir.path.clone()).collect();
                let open = self.records_opener(partition);
                self.messages.spawn(move |messages| {
                    match open().and_then(|records| records.export(from, &file, &log_dirs)) {
                        Ok(text) => messages.notify(NoticeLevel::Note, text),
                        Err(error) => messages.notify(NoticeLevel::Error, error_text(&error)),
                    }
                });
            }
            Query::PrepareService(id, action) => self.offer_service(id, action),
            Query::RunService(order) => self.run_service(order),
            Query::UseBrokerLogin => self.use_broker_login(),
            Query::Report(report) => self.run_report(report),
            Query::CopyToClipboard(text) => terminal::copy_to_clipboard(&text),
        }
    }

    fn records_opener(&self, dir: PartitionDir) -> impl FnOnce() -> Result<PartitionRecords, OpError> + use<> {
        let context = Arc::clone(&self.context);
        let is_stopped = self.is_broker_down();
        move || PartitionRecords::open(&context, (&dir.log_dir, &dir.name), is_stopped)
    }

    fn read_keys(&mut self, id: u64, (log_dir, name): &PartitionDirKey, is_stopped: bool) {
        let mut logs = self.state.world.retention.iter().flat_map(|facts| &facts.host.logs).map(|log| &log.facts);
        let Some(log) = logs.find(|log| log.log_dir == *log_dir && log.dir_name == *name).cloned() else {
            let result = Err("the partition is gone".to_owned());
            return self.apply_event(Event::QueryAnswered(QueryAnswer::RecordKeys(id, result)));
        };
        let task = WorkerHandle::default();
        let stop = Arc::clone(&task.0);
        self.key_reader = Some(task);
        let context = Arc::clone(&self.context);
        self.messages.spawn(move |messages| {
            let last_percent = AtomicU64::new(0);
            let show = |percent| {
                if last_percent.swap(percent, Ordering::Relaxed) != percent {
                    messages.emit(Event::QueryAnswered(QueryAnswer::RecordKeysProgress { id, percent }));
                }
            };
            let keys = KeyReader::new(&context, is_stopped, stop).read(&log, &show);
            messages.emit(Event::QueryAnswered(QueryAnswer::RecordKeys(id, keys.map_err(|error| error.to_string()))));
        });
    }

    fn read_commits(&self, dir: PartitionDir) {
        let Some((opened, partition)) = self.opened_broker(self.is_snapshot_current()).zip(dir.partition()) else {
            return;
        };
        let context = with_current_time(&self.context);
        self.messages.spawn_event(move || {
            let host = opened.host_for_pane(&context);
            let (mut commits, _) =
                group_commits_within(&context, &host, std::slice::from_ref(&partition), CommitReadExtent::All);
            let groups = commits.committed.remove(&partition).unwrap_or_default();
            Event::QueryAnswered(QueryAnswer::GroupCommits(dir, groups))
        });
    }

    /// Runs the command in a process of its own, so that both front ends show the same text.
    fn run_report(&self, report: ReportCommand) {
        let options = match &self.host {
            Some(host) => global_arguments(&context_selecting_broker(&self.context, host)),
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
            Event::QueryAnswered(QueryAnswer::Report(report, lines))
        });
    }

    /// Performs the I/O of a route. A *limit* is a retention setting that is stored until the broker has started.
    pub(super) fn run_route_task(&mut self, task: RouteEffect) {
        let context = with_current_time(&self.context);
        match task {
            RouteEffect::CheckIfIdle => self.check_running_broker(),
            RouteEffect::CheckAgain => self.check_for_route(),
            RouteEffect::Preview => {
                let Some(host) = self.host.as_ref().map(|host| host.with_context(&context, HostAccess::DASHBOARD))
                else {
                    return;
                };
                let spared = self.state.view.route.spared_topics.clone();
                self.spawn_route_event(move || {
                    RouteEvent::Previewed(outline_after_stop(&host, spared).map_err(|error| error_text(&error)))
                });
            }
            RouteEffect::PlanOffline(step, consent) => self.plan_step(*step, *consent),
            RouteEffect::PlanChange { step, consent, request } => {
                let Some(host) = self.host.clone() else { return };
                self.spawn_route_event(move || plan_admin_step(&context, &host, &request, &step, &consent));
            }
            RouteEffect::RunService(action, verdict) => {
                let is_serving = !self.is_broker_down() && !self.state.must_stop_broker();
                let Some(host) = self.host.clone() else { return };
                self.spawn_route_event(move || run_service_step(&context, &host, action, verdict, is_serving));
            }
            RouteEffect::StoreLimits(limits) => {
                let kept = self.host.as_ref().map(|host| pending_limits::keep(&context, host, &limits));
                self.warn_on_error(kept, "Cannot keep the limit for after the start.");
            }
            RouteEffect::ForgetLimits(topics) => {
                let host = if context.read_only_reason().is_none() { self.host.as_ref() } else { None };
                let forgotten = host.map(|host| {
                    topics.iter().try_for_each(|topic| pending_limits::forget(&context, host, topic).map(drop))
                });
                self.warn_on_error(forgotten, "Cannot drop the limit for after the start.");
            }
            RouteEffect::SaveRun(record) => self.save_run(record.as_ref()),
            // In a pod, `kubectl krescue` would replace the dashboard once the broker runs, and so lose the run.
            RouteEffect::StayOpen => {
                if let Some(Err(error)) = Pod::current().map(Pod::keep_dashboard_open) {
                    tracing::warn!(target: "krescue", %error, "Cannot tell the plugin to leave this dashboard open.");
                }
            }
        }
    }

    fn spawn_route_event(&self, make: impl FnOnce() -> RouteEvent + Send + 'static) {
        self.messages.spawn_event(move || Event::Route(make()));
    }

    fn warn_on_error(&mut self, result: Option<Result<(), OpError>>, what: &str) {
        if let Some(Err(error)) = result {
            self.notify(NoticeLevel::Warn, format!("{what} {}", error_text(&error)));
        }
    }

    /// Repeats the automatic preflight, so that the next step of a route rests on the present state of the host.
    fn check_for_route(&mut self) {
        if self.is_broker_down() {
            self.apply_event(Event::RecheckDue);
            self.stop_check();
            self.apply_event(Event::CheckStarted);
            self.start_inspection(InspectionPurpose::Again);
        } else {
            self.discard_check_result();
            self.check_running_broker();
        }
    }

    fn plan_step(&mut self, step: OutlineStep, consent: Consent) {
        let (Some(broker), Some(advised)) = (self.opened_broker(self.is_snapshot_current()), &self.check.advised_step)
        else {
            let cause = "the step is out of date".to_owned();
            return self.apply_event(Event::Route(RouteEvent::Ended(RouteRunEnd::Failed(cause))));
        };
        let (context, request) = self.adapt_step_to_session(advised.request_step.clone());
        let planner = StepPlanner { context, request, broker, scan: self.check.last_scan.clone(), step, consent };
        self.spawn_route_event(move || planner.run());
    }

    pub(super) fn configured_log_dirs(&self) -> Vec<PathBuf> {
        self.chosen_candidate().map_or_default(|candidate| candidate.broker.log_dirs.value.clone())
    }

    /// Stores that a run is under way, or with `None` that it has ended. If the session has left a full state dir, the
    /// record goes to both, because the next dashboard looks in the first one.
    fn save_run(&self, record: Option<&RunRecord>) {
        let state_dirs = [&self.context, &self.first_context].map(state_dir_for_run);
        let dirs = self.configured_log_dirs();
        for state_dir in state_dirs.into_iter().flatten().collect::<std::collections::BTreeSet<_>>() {
            let store = pending_limits::store_in(&state_dir);
            let saved = record.map_or_else(|| store.end_run(&dirs), |record| store.save_run(&dirs, record));
            if let Err(error) = saved {
                tracing::debug!(target: "krescue", "Cannot store that a run is under way: {}", error.sentence());
            }
        }
    }

    /// Checks whether a run was left unfinished, or a limit waits. A running broker is then checked often.
    pub(super) fn has_unfinished_route(&self, host: &Host) -> bool {
        self.state.view.route.last_run_end.as_ref().is_some_and(|end| *end != RouteRunEnd::Finished)
            || pending_limits::limits(&self.context, host).is_ok_and(|limits| !limits.is_empty())
    }

    pub(super) fn show_unfinished_run(&mut self) {
        let Some(state_dir) = self.context.settings.state_dir.as_ref().map(|dir| dir.value.clone()) else { return };
        let record = pending_limits::store_in(&state_dir).unfinished_run(&self.configured_log_dirs());
        let Some(record) = record.filter(|record| now().0 - record.at < UNFINISHED_RUN_MS) else { return };
        self.apply_event(Event::Route(RouteEvent::UnfinishedRunFound(record)));
    }

    /// Finds the command that starts or stops the broker, and what speaks against running it, for the confirmation.
    fn offer_service(&mut self, id: u64, action: ServiceAction) {
        self.spawn_service_task(self.host.clone(), move |context, host| {
            let command = host.as_ref().ok().and_then(|host| control::command(host, action));
            let kills_entry_script = host.as_ref().is_ok_and(|host| host.launch.engine_container().is_some());
            let checked = host.and_then(|host| control::check(context, &host, action));
            let refusal = checked.err().map(|error| error_text(&error));
            ServiceEvent::Prepared(id, ServiceOffer { command, kills_entry_script, refusal })
        });
        if action == ServiceAction::Stop {
            // The replicas that are in sync may have changed since the dashboard inspected the broker.
            self.spawn_service_task(None, move |context, host| {
                // `None` keeps the stop timeout of the broker's unit.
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

    fn run_service(&self, order: ConfirmedServiceAction) {
        self.spawn_service_task(self.host.clone(), move |context, host| {
            let result = host.and_then(|host| control::run(context, &host, &order));
            ServiceEvent::Ended(order, result.map_err(|error| error_text(&error)))
        });
    }

    /// Runs `work` in a thread, with the `inspected` host, or else with the broker opened again.
    fn spawn_service_task(
        &self,
        inspected: Option<Arc<Host>>,
        work: impl FnOnce(&Context, Result<Arc<Host>, OpError>) -> ServiceEvent + Send + 'static,
    ) {
        let context = with_current_time(&self.context);
        let candidate = self.chosen_candidate().cloned();
        self.messages.spawn_event(move || {
            let host = inspected.map_or_else(|| inspect_for_service(&context, candidate), Ok);
            Event::Service(work(&context, host))
        });
    }
}

/// Returns the state dir that keeps the record of a run. A read-only session has none.
fn state_dir_for_run(context: &Arc<Context>) -> Option<PathBuf> {
    if context.read_only_reason().is_some() {
        return None;
    }
    context.settings.state_dir.as_ref().map(|dir| dir.value.clone())
}

fn inspect_for_service(context: &Context, candidate: Option<BrokerCandidate>) -> Result<Arc<Host>, OpError> {
    let candidate = candidate.ok_or_else(|| OpError::refused("no broker is open"))?;
    // The check of a stop needs the metadata log of the running broker.
    Ok(Arc::new(Host::open_in_any_state(context, candidate, HostAccess::METADATA)?))
}
