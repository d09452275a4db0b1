//! Schedules the *check*, which is the dashboard's automatic `krescue preflight`, and fits the operator's requests
//! around it. A check follows an *inspection*, which opens the broker and lists its log dirs, and ends with a next
//! step.
//!
//! The scan of the check stays in memory, so that a plan reads again only the partitions that are damaged or have changed.

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::Dashboard;
use super::workers::advice::Offered;
use super::workers::check::{CheckWorker, RunningCheck};
use super::workers::inspect::{InspectionPurpose, with_current_time};
use super::workers::message::{CheckMessage, Reported};
use crate::check::health::Health;
use crate::check::health::facts::ClusterBasis;
use crate::check::report::Stage;
use crate::dashboard::event::Event;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::route;
use crate::dashboard::panes::volumes::text::pressure;
use crate::dashboard::state::view::Pending;
use crate::dashboard::verdict::CheckStage;
use crate::host::{Host, HostAccess};
use crate::log::{FindingCode, Severity};
use crate::ops::check::Bans;
use crate::ops::clock::now;
use crate::plan::RecoveryPlan;
use crate::plan::preflight::{Problem, ProblemKind};
use crate::plan::volumes::LogDirState;
use crate::present::facts::LogDirOverview;
use crate::present::offline::request::Request;
use crate::route::is_at_risk;
use crate::terms::Timestamp;

/// A running broker with a problem is checked again after this pause, or after this many times the check's duration.
const RENEWAL_PAUSE: Duration = Duration::from_secs(5);
const PAUSE_PER_CHECK: u32 = 8;
/// The pause without such a problem is longer, because each check fetches the metadata of the whole cluster.
const CALM_PAUSE: Duration = Duration::from_mins(1);
const CALM_PAUSE_PER_CHECK: u32 = 50;

/// The state of the automatic check outside of the screen's state.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct AutoCheck {
    /// The inspection whose check has yet to start.
    due: Option<Arc<Host>>,
    worker: Option<RunningCheck>,
    /// Changes with each start and each cancellation, so that the late messages of an earlier check are ignored.
    id: u64,
    /// Whether the operator has asked for the check. It then tests whether the broker's ports are free, and counts its
    /// problems in a notice.
    is_requested: bool,
    /// Whether the operator has asked to read what the saved scan covers.
    is_full: bool,
    /// The log dirs without the problems of the check.
    listing: Vec<LogDirOverview>,
    /// The problems that the screen lists with those log dirs.
    listed_problems: Option<Vec<Problem>>,
    /// The result of the last scan, until the host may have changed.
    pub(super) scanned: Option<Arc<RecoveryPlan>>,
    /// The partitions for which that scan forbade a start. They outlast the scan, to warn if the broker starts anyway.
    pub(super) bans: Option<Bans>,
    /// The request that plans the next step on screen, for when the operator presses `R`.
    pub(super) advised: Option<Box<Offered>>,
    started_at: Option<Instant>,
    cluster: ClusterChange,
    /// Whether no check has started since the last result was discarded.
    is_outdated: bool,
    /// When the check of a running broker is repeated.
    pub(super) renew_at: Option<Instant>,
    /// The request that is planned when the check has ended.
    pub(super) waiting: Option<Request>,
    /// The log dirs that were at risk, full or offline when the advice was last compared with them, and whether each was full.
    short_of_space: Vec<(PathBuf, bool)>,
}

/// Compares the cluster's samples with the answer that the last check used.
#[derive(Default)]
struct ClusterChange {
    checked: Option<ClusterBasis>,
    /// Only a sample from after this time is compared.
    compared_at: Option<Timestamp>,
    /// What the last compared sample showed. A check that cannot get the same answer is not repeated for it.
    sampled: Option<ClusterBasis>,
}

impl AutoCheck {
    /// Checks whether a check is due or under way.
    pub(super) fn is_pending(&self) -> bool {
        self.due.is_some() || self.worker.is_some()
    }
}

impl Dashboard {
    pub(super) fn is_broker_down(&self) -> bool {
        self.host.as_ref().is_some_and(|host| host.broker_state.is_down())
    }

    pub(super) fn is_check_scanning(&self) -> bool {
        self.state.world.logs.is_check_scanning()
    }

    /// Checks whether the snapshot of the inspection still describes the host, as far as the polls can tell.
    pub(super) fn is_snapshot_current(&self) -> bool {
        self.check.scanned.is_some() || self.is_check_scanning()
    }

    /// Lets the check follow a listing. A scan that is under way continues, because it may have read for hours.
    pub(super) fn on_listed(&mut self, host: Arc<Host>, listing: Vec<LogDirOverview>) {
        let is_wanted = self.check.is_requested || !host.broker_state.is_running();
        (self.check.listing, self.check.listed_problems) = (listing, None);
        self.check.due = (is_wanted && !self.is_check_scanning()).then_some(host);
        self.start_due_check();
    }

    /// Checks the host again for `:preflight`. While the check is scanning, its next report is the answer.
    pub(super) fn request_check(&mut self) {
        self.check.is_requested = true;
        self.start_inspection(InspectionPurpose::Again);
    }

    /// Starts the check if it is due and nothing that the operator asked for is running.
    pub(super) fn start_due_check(&mut self) {
        let is_free = self.scan.is_none() && self.gate.is_none() && self.state.world.running().is_none();
        let Some(host) = self.check.due.take_if(|_| is_free) else {
            return;
        };
        self.discard_check_result();
        if host.broker_state.is_down() && !host.log_dirs.is_empty() {
            self.update(Event::CheckScanStarted(now()));
        }
        if self.check.is_full {
            host.ignore_saved_scans();
        }
        let is_read_only = self.context.forbidden().is_some();
        let rows = self.state.world.logs.rows();
        let unrecorded = rows.map(|row| {
            let lasting = row.findings.iter().filter(|finding| finding.survives_startup());
            (row.dir_name.clone(), lasting.cloned().collect())
        });
        let worker = CheckWorker {
            id: self.check.id,
            context: Arc::new(with_current_time(&self.context)),
            host,
            access: if self.check.is_requested { HostAccess::PREFLIGHT } else { HostAccess::DASHBOARD },
            unrecorded: if is_read_only { unrecorded.collect() } else { HashMap::new() },
            spared: self.state.view.route.spared.clone(),
            consent: self.state.route_run().map(|active| active.run.consent.clone()),
            messages: self.messages.clone(),
            is_cancelled: Arc::default(),
        };
        self.check.worker = Some(worker.start());
        (self.check.started_at, self.check.renew_at, self.check.is_outdated) = (Some(Instant::now()), None, false);
    }

    /// Checks the files of a running broker after each inspection, as `status` does, but not during Kafka's startup.
    /// Checks them again from time to time, because no poll sees that a segment has lost its records.
    pub(super) fn renew_step(&mut self) {
        let world = &self.state.world;
        let is_serving = world.is_starting().is_none() && world.logs.check.diagnosed.is_some();
        let is_resuming = self.state.view.route.end.is_some() && route::open::is_open(&self.state);
        // A dialog keeps the step that it was opened for.
        let may_renew = self.state.view.overlays.iter().all(Overlay::is_text) || is_resuming;
        let is_due = self.check.renew_at.is_some_and(|at| at <= Instant::now());
        if !self.check.is_pending() && (self.check.is_outdated && is_serving || is_due && may_renew) {
            self.check_running_broker();
        }
    }

    /// Has a running broker checked, unless that is under way.
    pub(super) fn check_running_broker(&mut self) {
        if self.check.worker.is_none()
            && !self.is_inspecting()
            && let Some(running) = self.host.clone().filter(|host| host.broker_state.is_running())
        {
            // Without a listing, `list_problems` shows nothing. A running broker's startup problems show only on
            // request.
            self.check.listing.clear();
            self.check.due = Some(running);
        }
    }

    /// Checks a stopped broker again when the cluster has changed, because that decides who has a copy and who would
    /// lead. The check reuses its scan.
    pub(super) fn follow_cluster(&mut self) {
        let is_free = self.check.worker.is_none() && !self.is_inspecting() && self.state.allows_recheck();
        if !is_free || self.check.scanned.is_none() || !self.is_broker_down() {
            return;
        }
        let cluster = &self.state.world.cluster;
        let change = &mut self.check.cluster;
        let sampled = match (&cluster.lost, &cluster.facts) {
            (Some(_), _) => None,
            (None, Some(facts))
                if Some(facts.at) > change.compared_at
                    && let Some(id) = facts.node_id =>
            {
                change.compared_at = Some(facts.at);
                let own = facts.rows.iter().filter(|row| row.broker == id);
                Some(ClusterBasis::of(id, facts.brokers.len(), own.map(|row| (row.leader, row.isr.as_slice()))))
            }
            (None, _) => return,
        };
        if std::mem::replace(&mut change.sampled, sampled) != sampled && sampled != change.checked {
            self.check.due = self.host.as_ref().map(|host| Arc::new(host.with_access(host.access())));
            self.update(Event::RecheckDue);
        }
    }

    pub(super) fn on_check_message(&mut self, id: u64, message: CheckMessage) {
        match message {
            _ if id != self.check.id => {}
            CheckMessage::Progress(events) => events.into_iter().for_each(|event| self.update(event)),
            CheckMessage::Digest(rules, files) => self.changes.on_rules(*rules, files),
            CheckMessage::Report(reported) => self.on_report(reported),
            CheckMessage::LateAnswer(host) => {
                let waiting = self.check.waiting.take();
                self.stop_check();
                (self.check.due, self.check.waiting) = (Some(host), waiting);
                self.start_due_check();
            }
            CheckMessage::BrokerStateChanged => {
                self.stop_check();
                self.inspect_new_broker_state();
            }
            CheckMessage::Failed(cause) => {
                (self.check.worker, self.check.renew_at) = (None, Some(Instant::now() + CALM_PAUSE));
                self.update(Event::CheckFailed(cause.clone()));
                self.fail_waiting_request(cause);
            }
        }
    }

    /// Shows a partial or complete report, and schedules the next check of a running broker. A complete report also
    /// starts the plan that has waited for the check.
    fn on_report(&mut self, reported: Reported) {
        let stage = reported.report.stage;
        let pending = self.state.view.pending;
        (self.check.cluster.checked, self.check.cluster.compared_at) = (reported.basis, Some(now()));
        self.list_problems(&reported.report.problems);
        if self.host.as_ref().is_some_and(|host| host.broker_state.is_running()) {
            // The step on screen stays until the new one is known.
            if stage != Stage::Complete && self.state.world.logs.advice().is_some() {
                return;
            }
            let is_about_volume = reported.advice.as_ref().is_some_and(|advice| advice.step.kind.is_about_volume());
            let is_tight = is_about_volume || reported.report.pressure.iter().any(is_at_risk);
            let has_route = self.host.as_ref().is_some_and(|host| self.has_route_left(host));
            let has_file_fault = reported.report.health.as_ref().is_some_and(Health::has_file_fault);
            let took = self.check.started_at.map_or_default(|at| at.elapsed());
            let pause = if is_tight || has_route || has_file_fault {
                RENEWAL_PAUSE.max(took * PAUSE_PER_CHECK)
            } else {
                CALM_PAUSE.max(took * CALM_PAUSE_PER_CHECK)
            };
            self.check.renew_at = Some(Instant::now() + pause);
        }
        let scan = if stage > Stage::Rules && self.is_check_scanning() { reported.plan } else { None };
        self.check.advised = reported.offered;
        self.update(Event::Report(reported.report, reported.advice));
        if let Some(plan) = scan {
            (self.check.bans, self.check.is_full) = (reported.bans, false);
            self.check.scanned = Some(Arc::clone(&plan));
            self.update(Event::CheckScanned(plan));
        }
        // A form that waited for the check may have opened the next step instead of its recovery.
        if self.state.view.pending != pending {
            self.check.waiting = None;
        }
        if stage == Stage::Complete {
            self.check.worker = None;
            if let Some(request) = self.check.waiting.take() {
                self.start_planning(request);
            }
        }
    }

    /// Shows the problems that the rows of the partitions do not show, and counts them if the operator asked for them.
    fn list_problems(&mut self, problems: &[Problem]) {
        let is_listed =
            |problem: &&Problem| problem.kind != ProblemKind::Log && problem.finding.severity > Severity::Routine;
        let problems: Vec<_> = problems.iter().filter(is_listed).cloned().collect();
        if std::mem::take(&mut self.check.is_requested) {
            let count =
                |severity| problems.iter().filter(|problem| problem.finding.severity == severity).count() as u64;
            let counts = [Severity::Fatal, Severity::Loss, Severity::Warning].map(count);
            self.update(Event::Preflight(counts));
        }
        if !self.check.listing.is_empty() && self.check.listed_problems.as_ref() != Some(&problems) {
            let mut listing = self.check.listing.clone();
            add_problems(&mut listing, &problems);
            self.check.listed_problems = Some(problems);
            self.update(Event::Listed(listing));
        }
    }

    /// Stops the check and forgets its scan.
    pub(super) fn stop_check(&mut self) {
        self.update(Event::CheckStopped);
        self.discard_check_result();
        self.cancel_waiting_request();
    }

    /// Forgets the last scan and cancels the check's thread, because the host may have changed. A running scan goes on.
    pub(super) fn discard_check_result(&mut self) {
        if !self.is_check_scanning() {
            (self.check.due, self.check.worker, self.check.scanned) = (None, None, None);
            self.check.id += 1;
            self.check.is_outdated = true;
        }
    }

    pub(super) fn cancel_waiting_request(&mut self) {
        if self.check.waiting.take().is_some() {
            self.update(Event::PlanCancelled);
        }
    }

    pub(super) fn fail_waiting_request(&mut self, cause: String) {
        if self.check.waiting.take().is_some() {
            self.update(Event::PlanFailed(cause));
        }
    }

    /// Queues a recovery of the whole host until the check ends, and starts a check if need be. Returns `false` if the
    /// last scan can be used at once. An explicit scan also rereads what a saved scan let the last check skip.
    pub(super) fn wait_for_check(&mut self, request: &Request) -> bool {
        let world = &self.state.world;
        let is_preparing = world.logs.check.stage == CheckStage::Preparing && world.list_error.is_none();
        let has_skipped = world.logs.report().is_some_and(|report| report.saved_scan.was_trusted());
        if has_skipped && self.state.view.pending == Pending::Nothing {
            self.stop_check();
            self.check.is_full = true;
            self.start_inspection(InspectionPurpose::Again);
        } else if !is_preparing && self.check.worker.is_none() {
            // Reuse the last scan if the operator waits for a plan. Otherwise the request is for a new scan.
            if self.check.scanned.is_some() && self.state.view.pending == Pending::ShowPlan {
                return false;
            }
            self.start_inspection(InspectionPurpose::Again);
        }
        self.check.waiting = Some(request.clone());
        true
    }

    /// Makes way for a scan that reports into the rows. A check that is stopped for it starts again afterward.
    pub(super) fn pause_check(&mut self) {
        if self.is_check_scanning() {
            self.stop_check();
            // The answer of the cluster will be old by then.
            self.check.due = self.host.as_ref().map(|host| Arc::new(host.refreshed()));
        }
    }

    /// Repeats the check when a volume has filled up, gone offline or got space again, because that changes the
    /// verdict.
    pub(super) fn watch_space(&mut self) {
        let world = &self.state.world;
        let rows = world.volumes.iter().flat_map(|facts| &facts.report.rows);
        let needs_step =
            |row| !self.is_broker_down() && pressure(&self.state, row).is_some_and(|pressure| is_at_risk(&pressure));
        let short = rows.filter(|&row| row.is_exhausted() || row.state == LogDirState::Offline || needs_step(row));
        let short: Vec<_> = short.map(|row| (row.facts.dir.clone(), row.is_exhausted())).collect();
        let is_free = world.running().is_none() && !self.is_inspecting() && self.replay.is_none();
        if short == self.check.short_of_space || !is_free {
            return;
        }
        let is_full = short.iter().any(|(_, is_full)| *is_full);
        if self.host.as_ref().is_some_and(|host| host.broker_state.is_running()) {
            self.discard_check_result();
            self.check_running_broker();
        } else {
            match world.logs.advice().and(world.logs.report()).map(|report| report.full_dir().is_some()) {
                None => return,
                Some(was_full) if was_full != is_full => {
                    self.update(Event::RecheckDue);
                    self.start_inspection(InspectionPurpose::Again);
                }
                Some(_) => {}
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
fn add_problems(facts: &mut [LogDirOverview], problems: &[Problem]) {
    for problem in problems {
        let mut finding = problem.finding.clone();

        if let Some(partition) = &problem.partition {
            finding.file = Some(match &finding.file {
                Some(file) if file != "." => format!("{partition}/{file}"),
                _ => partition.clone(),
            });
        }
        let place = facts.iter().position(|dir| Some(&dir.path) == problem.dir.as_ref()).unwrap_or(0);
        let Some(dir) = facts.get_mut(place) else {
            continue;
        };
        dir.findings.retain(|known| {
            let is_same =
                known.file == finding.file && known.file.is_some() && finding.code != FindingCode::ConfigInvalid;
            !(is_same && known.severity == finding.severity) && known.text != finding.text
        });
        dir.findings.push(finding);
    }
}
