//! The one check of a stopped, starting or running broker: its problems, verdict, loss account and next step.

mod bans;
mod decisions;
mod exit;
mod health;
mod problems;
mod restarts;
mod start_risk;
mod startup;
mod unscanned;

use std::collections::HashSet;
use std::sync::Arc;

pub(crate) use self::bans::Bans;
pub(crate) use self::decisions::OpenDecisions;
use self::decisions::accept_confirmed_cuts;
pub(crate) use self::exit::{FailPolicy, exit_of};
pub(crate) use self::problems::version_check;
use self::problems::{add_scanned, defer_epoch_repairs, settle_refetched, skipped_checks};
pub(crate) use self::restarts::stop_first;
pub(crate) use self::startup::StartupChecker;
use crate::check::health::Health;
use crate::check::health::diagnosis::Harm;
use crate::check::verdict::StartVerdict;
use crate::engine::{DraftPlan, PlanHandle, Reading};
use crate::log::Severity;
use crate::ops::cleanup::refill_problems;
use crate::ops::deleted::copy_back::advise_copy_back;
use crate::ops::deleted::diagnose_deleted;
use crate::ops::volumes::pressure::pressures;
use crate::plan::volumes::Pressure;

use crate::check::report::{BrokerState, HostReport, Stage};
use crate::check::step::NextStep;
use crate::host::HostAccess;
use crate::host::{Host, Presence};
use crate::ops::OpError;
use crate::ops::cluster::missing::MissingRecords;
use crate::ops::leaders::startup::{Leadership, last_copies};
use crate::ops::next_step::{Advisor, Proposal, Situation, Step};
use crate::ops::offline::account::{Books, Effort};
use crate::ops::offline::inventory::Inventory;
use crate::ops::offline::prepare::{Observer, Unobserved};
use crate::ops::offline::repeated_options;
use crate::ops::startup::last_stop::problems_and_last_stop;
use crate::ops::startup::probe::{StartupProbe, probe_startup, starting_process};
use crate::plan::RecoveryPlan;
use crate::plan::loss::{LossAccount, Outlook};
use crate::plan::preflight::Problem;
use crate::present::offline::options::PartitionRepairs;
use crate::present::start_verdict::Assessment;

/// How much of the partitions the caller wants read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Depth {
    /// Names, sizes and small files.
    Structure,
    /// Also the batches that startup would read. They are read only while the broker is stopped.
    Batches,
}

impl Depth {
    /// Returns what a check of this depth reads of the broker.
    pub(crate) fn reading(self, host: &Host) -> Reading {
        if self == Self::Batches && host.presence.is_down() { Reading::AsBoot } else { Reading::Structure }
    }
}

/// Follows a check. [`Observer::follow`] receives the trial plans of the next step.
pub(crate) trait CheckObserver: Observer {
    /// Waits for the scan that the verdict rests on.
    fn scan(&mut self, handle: PlanHandle) -> Result<DraftPlan, OpError> {
        self.follow(handle)
    }

    /// Takes the result so far, whenever it has grown. An error ends the check.
    fn on_partial(&mut self, _partial: &Checked) -> Result<(), OpError> {
        Ok(())
    }

    /// Takes the warnings that were found after the verdict. The complete report has them too.
    fn on_late(&mut self, _problems: &[Problem]) -> Result<(), OpError> {
        Ok(())
    }

    /// Returns what the caller has found in the parts of the partitions that a check does not read.
    fn verified(&mut self) -> Vec<Problem> {
        Vec::new()
    }

    /// Returns whether the check chooses a next step, which takes trial plans.
    fn wants_step(&self) -> bool {
        true
    }
}

impl CheckObserver for Unobserved {}

/// A report, and what it was made from.
#[derive(Debug)]
pub(crate) struct Checked {
    pub(crate) report: HostReport,
    /// The problems as the preflight rules gave them.
    pub(crate) by_rules: Vec<Problem>,
    /// How many of the report's last problems are skipped checks.
    pub(crate) skipped: usize,
    /// The scan or the listing. It is `None` before the scan.
    pub(crate) plan: Option<Arc<RecoveryPlan>>,
    /// The request of the next step, if that is a plan.
    pub(crate) step: Option<Step>,
    /// The request of the next step, if that changes the running cluster.
    pub(crate) admin: Option<crate::plan::AdminRequest>,
    /// The repair options that were compared.
    pub(crate) repairs: Vec<PartitionRepairs>,
    /// What stored plans found. They stand in for the batches if those are not read.
    pub(crate) decisions: Option<OpenDecisions>,
    pub(crate) probe: StartupProbe,
    /// What the scan holds against a start.
    pub(crate) bans: Option<Bans>,
    awaits_commits: bool,
}

/// Runs only the preflight rules.
pub(crate) fn check_rules(host: &Host) -> HostReport {
    let startup = host.startup();
    let (mut problems, mut last_stop) = problems_and_last_stop(host.context(), host, &host.startup());
    if let Some(stop) = &mut last_stop {
        restarts::judge(host, stop, &mut problems);
    }
    if host.skips_batches() {
        defer_epoch_repairs(host.context(), &mut problems);
    }
    let clean = startup.dirs.iter().filter(|it| it.is_clean());
    let recovered = clean.filter(|it| !it.was_closed_by_kafka(host.startup().version));
    HostReport {
        stage: Stage::Rules,
        broker: match host.presence {
            Presence::Down => BrokerState::Stopped,
            Presence::Running { .. } => BrokerState::Running,
            Presence::Unknown { .. } => BrokerState::Unknown,
        },
        assessment: Assessment::of(&problems),
        problems,
        loss: LossAccount::default(),
        start_risk: None,
        last_stop,
        recovered_dirs: recovered.map(|it| it.path.clone()).collect(),
        skipped_bytes: 0,
        health: None,
        diagnoses: Vec::new(),
        pressure: Vec::new(),
        next: None,
    }
}

/// Checks a broker.
///
/// # Errors
///
/// The scan failed or was cancelled, or `observer` returned an error.
pub(crate) fn check(host: &Host, depth: Depth, observer: &mut dyn CheckObserver) -> Result<Checked, OpError> {
    let context = host.context();
    // The facts are read once while they are held here.
    let _startup = host.startup();
    let reading = depth.reading(host);
    let is_scan = reading != Reading::Structure;
    let mut report = check_rules(host);
    if !host.presence.is_running() {
        report.diagnoses = diagnose_deleted(context, host, host.startup().image.as_deref());
    }
    if is_scan && observer.wants_step() {
        report.start_risk = start_risk::start_risk(host, &report);
    }
    let mut checked = Checked {
        by_rules: report.problems.clone(),
        report,
        skipped: 0,
        plan: None,
        step: None,
        admin: None,
        repairs: Vec::new(),
        decisions: None,
        awaits_commits: false,
        probe: StartupProbe::Unknown,
        bans: None,
    };
    observer.on_partial(&checked)?;
    if is_scan && observer.wants_step() {
        let mut advisor = Advisor::new(context, host, None, observer);
        let stop = stop_first(host, &checked.report).map(Proposal::from);
        if let Some(proposal) = stop.or_else(|| advisor.before_scan(Situation::of(&host.startup(), &checked.report))) {
            checked.set_step(proposal);
            observer.on_partial(&checked)?;
        }
    }
    let mut spec = host.spec(context);
    spec.reading = reading;
    let plan = observer.scan(host.start_check(context, spec)?)?.plan;
    checked.report.skipped_bytes = host.stored_scan().skipped_bytes;
    let starting = starting_process(host).ok();
    let startup = starting.map(|_| startup::check_startup(host, &checked.by_rules, None));
    checked.probe = probe_startup(host, &plan, startup.iter().any(|it| !it.hazards.is_empty()));
    if checked.probe.is_starting() == Some(true) {
        checked.report.broker = BrokerState::Starting;
    } else {
        checked.report.pressure = pressures(context, host);
    }
    if !is_scan {
        checked.decisions = OpenDecisions::of(context, host, &plan);
    }
    let plan = Arc::new(plan);
    checked.plan = Some(Arc::clone(&plan));
    let books = Books { context, host, inventory: Inventory::of(host, &host.startup()) };
    checked.judge(host, &books, &plan, reading);
    if startup.iter().any(|it| !it.hazards.is_empty())
        && let Some(bans) = Bans::load(host)
    {
        bans.add_cuts(host, &mut checked.report);
    }
    checked.add_verified(observer.verified());
    if host.presence.is_running() {
        health::judge(host, &mut checked.report, &checked.probe, startup.as_ref());
    } else if is_scan {
        checked.bans = Bans::record(host, &checked.report);
    }
    // A commit beyond a log end is a warning, so it can change no other verdict.
    if checked.report.assessment.verdict == StartVerdict::SafeToStart {
        checked.add_commits(host, &plan);
    }
    observer.on_partial(&checked)?;
    if let Some(late) = checked.add_commits(host, &plan) {
        observer.on_late(&late)?;
    }
    if is_scan {
        books.name_groups_if_cheap(&mut checked.report.loss, &plan);
    }
    checked.choose_step(host, is_scan.then_some(plan), observer);
    checked.report.stage = Stage::Complete;
    Ok(checked)
}

impl Checked {
    /// A startup that must not run is stopped before anything is repaired.
    fn choose_step(&mut self, host: &Host, scan: Option<Arc<RecoveryPlan>>, observer: &mut dyn CheckObserver) {
        let context = host.context();
        let code = self.report.health.as_ref().and_then(|it| it.step.stop_code());
        if let Some(stop) = stop_first(host, &self.report) {
            self.set_step(stop.into());
        } else if code.is_none() && self.report.broker != BrokerState::Starting && observer.wants_step() {
            let is_scan = scan.is_some();
            let mut advisor = Advisor::new(context, host, scan, observer);
            let proposal = advisor.for_broker(Situation::of(&host.startup(), &self.report));
            let way_out = is_scan.then(|| restarts::way_out(&mut advisor, &self.report, &proposal));
            self.repairs = advisor.repairs;
            self.set_step(way_out.flatten().unwrap_or(proposal));
        }
        // Freeing a tight volume goes before any diagnosis but that of a loss.
        let is_tight = self.report.pressure.iter().any(Pressure::is_tight);
        if let Some(found) = self.report.health.as_ref().and_then(Health::diagnosis)
            && (found.harm == Harm::Loss || !is_tight || self.report.next_step().arguments().is_none())
        {
            self.set_step(found.step.clone().into());
        } else if *self.report.next_step() == NextStep::NOTHING
            && let Some(health) = &self.report.health
            && let Some(text) = health.step.text(&format!("krescue{}", repeated_options(context)))
        {
            self.set_step(NextStep::outside(code, text).into());
        }
    }

    fn set_step(&mut self, proposal: Proposal) {
        self.report.next = Some(proposal.shown);
        self.step = proposal.step;
        self.admin = proposal.admin;
    }

    /// Asks the cluster for commits beyond the log ends, once. Returns the new problems, if there are any.
    fn add_commits(&mut self, host: &Host, plan: &RecoveryPlan) -> Option<Vec<Problem>> {
        let find = || MissingRecords::by_commits(host.context(), host, &host.startup(), plan);
        let found = std::mem::take(&mut self.awaits_commits).then(find).filter(|it| !it.problems.is_empty())?;
        let report = &mut self.report;
        let at = report.problems.len().saturating_sub(self.skipped);
        report.problems.splice(at..at, found.problems.iter().cloned());
        report.loss.merge(found.losses);
        report.assessment = Assessment::of(&report.problems).with_account(&report.loss);
        Some(found.problems)
    }

    /// Adds the problems of partitions in which the check found none. Startup does not meet them, so they are warnings.
    fn add_verified(&mut self, mut found: Vec<Problem>) {
        let report = &mut self.report;
        let is_serious = |it: &&Problem| it.finding.severity > Severity::Routine;
        let known = report.problems.iter().filter(is_serious);
        let known: HashSet<_> = known.map(|it| &it.partition).collect();
        found.retain(|it| is_serious(&it) && !known.contains(&it.partition));
        for problem in found.iter_mut().filter(|it| !it.finding.survives_startup()) {
            problem.finding.severity = Severity::Warning;
        }
        if !found.is_empty() {
            report.problems.splice(0..0, found);
            report.assessment = Assessment::of(&report.problems).with_account(&report.loss);
        }
    }

    /// Completes the problems and the loss account with what `plan` has read, and gives the verdict.
    fn judge(&mut self, host: &Host, books: &Books<'_>, plan: &RecoveryPlan, reading: Reading) {
        let context = host.context();
        let problems = &mut self.report.problems;
        add_scanned(host, plan, problems);
        let (leadership, effort) = match reading {
            Reading::Structure => (Leadership::default(), Effort::Given),
            _ => (Leadership::assess(context, (host, &host.startup()), Some(plan)), Effort::Full),
        };
        let mut loss = books.account(Some(plan), Outlook::StartNow, effort);
        if let Some(decisions) = self.decisions.as_ref().filter(|_| !host.presence.is_running()) {
            decisions.add_to(problems);
            decisions.count_in(&mut loss);
        }
        accept_confirmed_cuts(host, plan, problems, &mut loss);
        settle_refetched(plan, &loss, problems);
        problems.extend(last_copies(context, Some(plan), &loss));
        leadership.settle(problems);
        problems.extend(leadership.problems);
        problems.extend(refill_problems(host, &host.startup(), &self.report.pressure));
        let missing =
            MissingRecords::for_verdict(context, host, &host.startup(), Some(plan), self.report.last_stop.as_ref());
        self.awaits_commits = missing.awaits_commits;
        missing.replace_in(problems, &mut loss);
        advise_copy_back(context, host, &loss, problems);
        let skipped = skipped_checks(host, reading, &self.by_rules);
        self.skipped = skipped.len();
        problems.extend(skipped);
        loss.merge(leadership.losses);
        let was_asked = reading == Reading::Structure
            && unscanned::ask_about_losses(host, plan, &loss, &self.by_rules, problems).is_some();
        self.report.assessment =
            if was_asked { unscanned::assess(problems, &loss) } else { Assessment::of(problems).with_account(&loss) };
        self.report.loss = loss;
        self.report.start_risk = None;
        self.report.stage = Stage::Scanned;
    }
}

/// Opens the broker of `earlier` again, and checks its names and sizes.
pub(crate) fn check_structure(earlier: &Host) -> Result<HostReport, OpError> {
    Ok(check(&earlier.reopen(HostAccess::PREFLIGHT_STRUCTURE)?, Depth::Structure, &mut Unobserved)?.report)
}
