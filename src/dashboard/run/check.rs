//! Schedules the *check*, which is the dashboard's automatic `krescue preflight`, and fits the operator's requests
//! around it. A check follows an *inspection*, which opens the broker and lists its log dirs. It scans the partitions
//! and ends with a next step. The scan stays in memory, so that a plan rereads only damaged or changed partitions. The
//! *route* is the series of steps back to a healthy broker. In a *run*, krescue takes these steps by itself, within the
//! `consent` that the operator has given.

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::Dashboard;
use super::workers::check::{CheckWorker, RunningCheck};
use super::workers::inspect::{InspectionPurpose, with_current_time};
use super::workers::message::{CheckMessage, CheckUpdate, OpenableStep};
use crate::check::health::Health;
use crate::check::health::facts::ClusterCounts;
use crate::check::report::ReportStage;
use crate::dashboard::event::Event;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::route;
use crate::dashboard::panes::volumes::text::current_pressure;
use crate::dashboard::state::view::PendingAction;
use crate::dashboard::verdict::CheckStage;
use crate::host::{Host, HostAccess};
use crate::log::{FindingCode, Severity};
use crate::ops::check::StartBans;
use crate::ops::clock::now;
use crate::plan::RecoveryPlan;
use crate::plan::preflight::{Problem, ProblemKind};
use crate::plan::volumes::LogDirState;
use crate::present::facts::LogDirOverview;
use crate::present::offline::request::Request;
use crate::route::is_at_risk;
use crate::terms::Timestamp;

/// A running broker with a problem is checked again after 5 s or 8 times the check's duration, whichever is longer.
const URGENT_PAUSE: Duration = Duration::from_secs(5);
const URGENT_PAUSE_PER_CHECK: u32 = 8;
/// The pause without such a problem is longer, because each check fetches the metadata of the whole cluster.
const CALM_PAUSE: Duration = Duration::from_mins(1);
const CALM_PAUSE_PER_CHECK: u32 = 50;

/// The state of the automatic check outside of the screen's state.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct AutoCheck {
    /// The inspection whose check has yet to start.
    due_host: Option<Arc<Host>>,
    worker: Option<RunningCheck>,
    /// Changes with each start and each cancellation, so that the late messages of an earlier check are ignored.
    id: u64,
    /// Whether the operator has asked for the check. It then tests whether the broker's ports are free, and counts its
    /// problems in a notice.
    is_requested: bool,
    /// Whether the next check ignores what `krescue prescan` has saved, because the operator has asked for a scan.
    rereads_everything: bool,
    /// The log dirs without the problems of the check.
    listing: Vec<LogDirOverview>,
    /// The problems that the screen lists with those log dirs.
    listed_problems: Option<Vec<Problem>>,
    /// The result of the last scan, until the host may have changed.
    pub(super) last_scan: Option<Arc<RecoveryPlan>>,
    /// The partitions for which that scan forbade a start. They are kept after it, to warn if the broker starts anyway.
    pub(super) start_bans: Option<StartBans>,
    /// The request that plans the next step on screen, for when the operator presses `R`.
    pub(super) advised_step: Option<Box<OpenableStep>>,
    started_at: Option<Instant>,
    cluster: ClusterComparison,
    /// Whether no check has started since the last result was discarded.
    is_outdated: bool,
    /// When a running broker is checked again.
    pub(super) recheck_at: Option<Instant>,
    /// The request that is planned when the check has ended.
    pub(super) waiting_request: Option<Request>,
    /// The log dirs that `recheck_on_space_change` last saw filling up, full or offline, and whether each was full.
    short_of_space: Vec<(PathBuf, bool)>,
}

/// Compares the cluster's samples with the answer that the last check used.
#[derive(Default)]
struct ClusterComparison {
    /// The leaders and ISRs that the last check used.
    checked: Option<ClusterCounts>,
    /// Only a sample from after this time is compared.
    compared_at: Option<Timestamp>,
    /// What the last compared sample showed. Only a change of it repeats the check, so that a check whose answer always
    /// differs from the samples does not run forever.
    latest: Option<ClusterCounts>,
}

impl AutoCheck {
    pub(super) fn is_pending(&self) -> bool {
        self.due_host.is_some() || self.worker.is_some()
    }
}

impl Dashboard {
    pub(super) fn is_broker_down(&self) -> bool {
        self.host.as_ref().is_some_and(|host| host.broker_state.is_down())
    }

    fn is_broker_running(&self) -> bool {
        self.host.as_ref().is_some_and(|host| host.broker_state.is_running())
    }

    pub(super) fn is_check_scanning(&self) -> bool {
        self.state.world.logs.is_check_scanning()
    }

    /// Checks whether what the inspection has read still describes the host, as far as the polls can tell.
    pub(super) fn is_snapshot_current(&self) -> bool {
        self.check.last_scan.is_some() || self.is_check_scanning()
    }

    /// Lets the check follow a listing. A scan that is under way continues, because it may have read for hours.
    pub(super) fn on_listed(&mut self, host: Arc<Host>, listing: Vec<LogDirOverview>) {
        let needs_check = self.check.is_requested || !host.broker_state.is_running();
        self.check.listing = listing;
        self.check.listed_problems = None;
        self.check.due_host = (needs_check && !self.is_check_scanning()).then_some(host);
        self.start_due_check();
    }

    /// Checks the host again for `:preflight`. While the check is scanning, its next report is the answer.
    pub(super) fn request_check(&mut self) {
        self.check.is_requested = true;
        self.start_inspection(InspectionPurpose::Again);
    }

    /// Starts the check if it is due and nothing that the operator asked for is running.
    pub(super) fn start_due_check(&mut self) {
        // `gate` is the thread that checks a confirmed plan and then starts its job.
        let is_free = self.scan.is_none() && self.gate.is_none() && self.state.world.running_work().is_none();
        let Some(host) = self.check.due_host.take_if(|_| is_free) else {
            return;
        };
        self.discard_check_result();
        if host.broker_state.is_down() && !host.log_dirs.is_empty() {
            self.apply_event(Event::CheckScanStarted(now()));
        }
        if self.check.rereads_everything {
            host.ignore_saved_scans();
        }
        let is_read_only = self.context.read_only_reason().is_some();
        // A read-only session cannot record the damage that a verify has found, so the check gets it from the rows.
        let unrecorded = self.state.world.logs.rows().map(|row| {
            let lasting = row.findings.iter().filter(|finding| finding.survives_startup());
            (row.dir_name.clone(), lasting.cloned().collect())
        });
        let worker = CheckWorker {
            id: self.check.id,
            context: Arc::new(with_current_time(&self.context)),
            host,
            access: if self.check.is_requested { HostAccess::PREFLIGHT } else { HostAccess::DASHBOARD },
            unrecorded_damage: if is_read_only { unrecorded.collect() } else { HashMap::new() },
            spared_topics: self.state.view.route.spared_topics.clone(),
            consent: self.state.active_run().map(|active| active.run.consent.clone()),
            messages: self.messages.clone(),
            is_cancelled: Arc::default(),
        };
        self.check.worker = Some(worker.start());
        self.check.started_at = Some(Instant::now());
        self.check.recheck_at = None;
        self.check.is_outdated = false;
    }

    /// Checks the files of a running broker after each inspection, as `status` does, but not during Kafka's startup.
    /// Checks them again from time to time, because no poll sees that a segment has lost its records.
    pub(super) fn recheck_running_broker_if_due(&mut self) {
        let world = &self.state.world;
        // `diagnosis_run` is set once the running broker has been diagnosed.
        let is_serving = world.startup_in_progress().is_none() && world.logs.check.diagnosis_run.is_some();
        let is_resuming = self.state.view.route.last_run_end.is_some() && route::open::is_open(&self.state);
        // A dialog keeps the step that it was opened for, unless it is the route's dialog after a run has ended.
        let may_renew = self.state.view.overlays.iter().all(Overlay::only_shows_text) || is_resuming;
        let follows_inspection = self.check.is_outdated && is_serving;
        let is_due = may_renew && self.check.recheck_at.is_some_and(|at| at <= Instant::now());
        if !self.check.is_pending() && (follows_inspection || is_due) {
            self.check_running_broker();
        }
    }

    /// Has a running broker checked, unless that is under way.
    pub(super) fn check_running_broker(&mut self) {
        if self.check.worker.is_none()
            && !self.is_inspecting()
            && let Some(running) = self.host.clone().filter(|host| host.broker_state.is_running())
        {
            // Without a listing, `show_problems_in_listing` lists nothing. That is intended: a running broker's startup
            // problems are listed only on request.
            self.check.listing.clear();
            self.check.due_host = Some(running);
        }
    }

    /// Checks a stopped broker again when the cluster has changed, because that decides who has a copy and who would
    /// lead. The check reuses its scan.
    pub(super) fn recheck_on_cluster_change(&mut self) {
        let is_free = self.check.worker.is_none() && !self.is_inspecting() && self.state.allows_recheck();
        if !is_free || self.check.last_scan.is_none() || !self.is_broker_down() {
            return;
        }
        let cluster = &self.state.world.cluster;
        let comparison = &mut self.check.cluster;
        let latest = match (&cluster.unreachable_since, &cluster.facts) {
            (Some(_), _) => None,
            (None, Some(facts))
                if Some(facts.at) > comparison.compared_at
                    && let Some(id) = facts.node_id =>
            {
                comparison.compared_at = Some(facts.at);
                let local = facts.rows.iter().filter(|row| row.broker == id);
                Some(ClusterCounts::count(id, facts.brokers.len(), local.map(|row| (row.leader, row.isr.as_slice()))))
            }
            (None, _) => return,
        };
        let has_changed = std::mem::replace(&mut comparison.latest, latest) != latest;
        if has_changed && latest != comparison.checked {
            // `with_access` returns a copy that asks the cluster again.
            self.check.due_host = self.host.as_ref().map(|host| Arc::new(host.with_access(host.access())));
            self.apply_event(Event::RecheckDue);
        }
    }

    pub(super) fn on_check_message(&mut self, id: u64, message: CheckMessage) {
        match message {
            _ if id != self.check.id => {}
            CheckMessage::Progress(events) => events.into_iter().for_each(|event| self.apply_event(event)),
            CheckMessage::RulesRan(rules, files) => self.polls.on_rules(*rules, files),
            CheckMessage::Report(reported) => self.on_report(reported),
            CheckMessage::LateAnswer(host) => {
                // The other brokers have answered after the check had stopped waiting for them. The check begins again
                // with their answer, and the waiting request is kept.
                let waiting = self.check.waiting_request.take();
                self.stop_check();
                self.check.due_host = Some(host);
                self.check.waiting_request = waiting;
                self.start_due_check();
            }
            CheckMessage::BrokerStateChanged => {
                self.stop_check();
                self.inspect_new_broker_state();
            }
            CheckMessage::Failed(cause) => {
                self.check.worker = None;
                self.check.recheck_at = Some(Instant::now() + CALM_PAUSE);
                self.apply_event(Event::CheckFailed(cause.clone()));
                self.fail_waiting_request(cause);
            }
        }
    }

    /// Shows a partial or complete report, and schedules the next check of a running broker. A complete report also
    /// starts the plan that has waited for the check.
    fn on_report(&mut self, reported: CheckUpdate) {
        let stage = reported.report.stage;
        let pending = self.state.view.pending;
        self.check.cluster.checked = reported.cluster_basis;
        self.check.cluster.compared_at = Some(now());
        self.show_problems_in_listing(&reported.report.problems);
        if self.is_broker_running() {
            // The step on screen stays until the new one is known.
            if stage != ReportStage::Complete && self.state.world.logs.advice().is_some() {
                return;
            }
            let pause = self.pause_until_recheck(&reported);
            self.check.recheck_at = Some(Instant::now() + pause);
        }
        let scan = if stage > ReportStage::RulesOnly && self.is_check_scanning() { reported.scan } else { None };
        self.check.advised_step = reported.openable_step;
        self.apply_event(Event::CheckReported(reported.report, reported.advice));
        if let Some(plan) = scan {
            self.check.start_bans = reported.start_bans;
            self.check.rereads_everything = false;
            self.check.last_scan = Some(Arc::clone(&plan));
            self.apply_event(Event::CheckScanned(plan));
        }
        // `pending` is what the operator waits for. If the report has changed it, a form has opened the next step,
        // which replaces the waiting request.
        if self.state.view.pending != pending {
            self.check.waiting_request = None;
        }
        if stage == ReportStage::Complete {
            self.check.worker = None;
            if let Some(request) = self.check.waiting_request.take() {
                self.start_planning(request);
            }
        }
    }

    /// Returns the pause until a running broker is checked again. It is short while something needs attention.
    fn pause_until_recheck(&self, reported: &CheckUpdate) -> Duration {
        let is_about_volume = reported.advice.as_ref().is_some_and(|advice| advice.step.kind.is_about_volume());
        let is_short_of_space = is_about_volume || reported.report.pressure.iter().any(is_at_risk);
        let has_route = self.host.as_ref().is_some_and(|host| self.has_unfinished_route(host));
        let has_file_fault = reported.report.health.as_ref().is_some_and(Health::has_file_fault);
        let took = self.check.started_at.map_or_default(|at| at.elapsed());
        if is_short_of_space || has_route || has_file_fault {
            URGENT_PAUSE.max(took * URGENT_PAUSE_PER_CHECK)
        } else {
            CALM_PAUSE.max(took * CALM_PAUSE_PER_CHECK)
        }
    }

    /// Shows the problems that the rows of the partitions do not show, and counts them if the operator asked for them.
    fn show_problems_in_listing(&mut self, problems: &[Problem]) {
        let is_listed =
            |problem: &&Problem| problem.kind != ProblemKind::Log && problem.finding.severity > Severity::Routine;
        let problems: Vec<_> = problems.iter().filter(is_listed).cloned().collect();
        if std::mem::take(&mut self.check.is_requested) {
            let count =
                |severity| problems.iter().filter(|problem| problem.finding.severity == severity).count() as u64;
            let counts = [Severity::Fatal, Severity::Loss, Severity::Warning].map(count);
            self.apply_event(Event::PreflightEnded(counts));
        }
        if !self.check.listing.is_empty() && self.check.listed_problems.as_ref() != Some(&problems) {
            let mut listing = self.check.listing.clone();
            add_problems(&mut listing, &problems);
            self.check.listed_problems = Some(problems);
            self.apply_event(Event::LogDirsListed(listing));
        }
    }

    pub(super) fn stop_check(&mut self) {
        self.apply_event(Event::CheckStopped);
        self.discard_check_result();
        self.cancel_waiting_request();
    }

    /// Forgets the last scan and cancels the check's thread, because the host may have changed. A running scan goes on.
    pub(super) fn discard_check_result(&mut self) {
        if !self.is_check_scanning() {
            self.check.due_host = None;
            self.check.worker = None;
            self.check.last_scan = None;
            self.check.id += 1;
            self.check.is_outdated = true;
        }
    }

    pub(super) fn cancel_waiting_request(&mut self) {
        if self.check.waiting_request.take().is_some() {
            self.apply_event(Event::PlanCancelled);
        }
    }

    pub(super) fn fail_waiting_request(&mut self, cause: String) {
        if self.check.waiting_request.take().is_some() {
            self.apply_event(Event::PlanFailed(cause));
        }
    }

    /// Queues a recovery of the whole host until the check ends, and starts a check if need be. Returns `false` if the
    /// last scan can be used at once. If the operator wants a scan and not a plan (`PendingAction::Nothing`), the new
    /// check also reads what the last one skipped because of `krescue prescan`.
    pub(super) fn queue_behind_check(&mut self, request: &Request) -> bool {
        let world = &self.state.world;
        let is_preparing = world.logs.check.stage == CheckStage::Preparing && world.list_error.is_none();
        let has_skipped = world.logs.report().is_some_and(|report| report.saved_scan.has_skipped_reads());
        if has_skipped && self.state.view.pending == PendingAction::Nothing {
            self.stop_check();
            self.check.rereads_everything = true;
            self.start_inspection(InspectionPurpose::Again);
        } else if !is_preparing && self.check.worker.is_none() {
            // Reuse the last scan if the operator waits for a plan. Otherwise the request is for a new scan.
            if self.check.last_scan.is_some() && self.state.view.pending == PendingAction::ShowPlan {
                return false;
            }
            self.start_inspection(InspectionPurpose::Again);
        }
        self.check.waiting_request = Some(request.clone());
        true
    }

    /// Stops a scanning check, so that another scan can report into the partitions' rows. The check restarts afterward.
    pub(super) fn pause_check(&mut self) {
        if self.is_check_scanning() {
            self.stop_check();
            // The answer of the cluster will be old by then.
            self.check.due_host = self.host.as_ref().map(|host| Arc::new(host.refreshed()));
        }
    }

    /// Repeats the check when a volume has filled up, gone offline or got space again, which changes the verdict.
    pub(super) fn recheck_on_space_change(&mut self) {
        let world = &self.state.world;
        let rows = world.volumes.iter().flat_map(|facts| &facts.report.rows);
        let needs_step = |row| {
            !self.is_broker_down() && current_pressure(&self.state, row).is_some_and(|pressure| is_at_risk(&pressure))
        };
        let short = rows.filter(|&row| row.is_exhausted() || row.state == LogDirState::Offline || needs_step(row));
        let short: Vec<_> = short.map(|row| (row.facts.dir.clone(), row.is_exhausted())).collect();
        let is_free = world.running_work().is_none() && !self.is_inspecting() && self.replay.is_none();
        if short == self.check.short_of_space || !is_free {
            return;
        }
        if self.is_broker_running() {
            self.discard_check_result();
            self.check_running_broker();
        } else {
            // Compare again later if the check has not chosen its next step yet.
            let (Some(_), Some(report)) = (world.logs.advice(), world.logs.report()) else { return };
            let has_full_dir = short.iter().any(|(_, is_full)| *is_full);
            if report.full_dir().is_some() != has_full_dir {
                self.apply_event(Event::RecheckDue);
                self.start_inspection(InspectionPurpose::Again);
            }
        }
        self.check.short_of_space = short;
    }

    /// Ends the scan before the program exits.
    pub(super) fn shut_down_check(&mut self) {
        if let Some(worker) = self.check.worker.take() {
            worker.cancel_and_wait();
        }
    }
}

/// Adds each problem to its log dir, in place of the listing's less precise finding about the same file.
/// A problem of the host is added to the first log dir.
fn add_problems(listing: &mut [LogDirOverview], problems: &[Problem]) {
    for problem in problems {
        let mut finding = problem.finding.clone();
        if let Some(partition) = &problem.partition {
            finding.file = Some(match &finding.file {
                Some(file) if file != "." => format!("{partition}/{file}"),
                _ => partition.clone(),
            });
        }
        let index = listing.iter().position(|dir| Some(&dir.path) == problem.dir.as_ref()).unwrap_or(0);
        let Some(dir) = listing.get_mut(index) else {
            continue;
        };
        dir.findings.retain(|old| {
            // One configuration file can have several problems.
            let is_same_file = old.file == finding.file && old.file.is_some();
            let is_replaced =
                is_same_file && old.severity == finding.severity && finding.code != FindingCode::ConfigInvalid;
            !is_replaced && old.text != finding.text
        });
        dir.findings.push(finding);
    }
}
