//! The one check of a stopped, starting or running broker: its problems, verdict, loss account and next step.

mod bans;
mod decisions;
mod exit;
mod gather;
mod health;
mod restarts;
mod sources;
mod start_risk;
mod startup;

use std::sync::Arc;

pub(crate) use self::bans::Bans;
pub(crate) use self::decisions::OpenDecisions;
pub(crate) use self::exit::{FailPolicy, exit_of};
use self::gather::Scan;
pub(crate) use self::gather::rule_facts;
use self::health::ProcessSample;
pub(crate) use self::restarts::stop_first;
pub(crate) use self::sources::version_check;
pub(crate) use self::startup::StartupChecker;
use crate::check::health::Health;
use crate::check::health::diagnosis::Harm;
use crate::check::label::Label;
use crate::check::verdict::{Impact, StartVerdict};
use crate::check::{CheckFacts, judge};
use crate::engine::{DraftPlan, PlanHandle, Reading};
use crate::ops::deleted::diagnose_deleted;
use crate::ops::diagnosis::unattended_losses;
use crate::ops::volumes::pressure::pressures;
use crate::plan::volumes::Pressure;
use crate::present::health::cause_step;

use crate::check::report::{BrokerState, HostReport, Stage};
use crate::check::step::NextStep;
use crate::host::Host;
use crate::host::{HostAccess, Network};
use crate::ops::OpError;
use crate::ops::next_step::{Advisor, Proposal, Situation, Step};
use crate::ops::offline::account::Books;
use crate::ops::offline::inventory::Inventory;
use crate::ops::offline::prepare::{Observer, Unobserved};
use crate::ops::offline::repeated_options;
use crate::ops::startup::probe::{StartupProbe, probe_startup, starting_process};
use crate::plan::RecoveryPlan;
use crate::plan::preflight::Problem;
use crate::present::offline::options::PartitionRepairs;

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

    /// Returns what the caller has found, if it has read the parts of the partitions that a check does not read.
    fn verified(&mut self) -> Option<Vec<Problem>> {
        None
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
    /// The scan or the listing. It is `None` before the scan.
    pub(crate) plan: Option<Arc<RecoveryPlan>>,
    /// The request of the next step, if that is a plan.
    pub(crate) step: Option<Step>,
    /// The repair options that were compared.
    pub(crate) repairs: Vec<PartitionRepairs>,
    /// What stored plans found. They stand in for the batches if those are not read.
    pub(crate) decisions: Option<OpenDecisions>,
    pub(crate) probe: StartupProbe,
    /// What the scan holds against a start.
    pub(crate) bans: Option<Bans>,
}

/// Runs only the preflight rules.
pub(crate) fn check_rules(host: &Host) -> HostReport {
    judge(&gather::first_facts(host), None)
}

/// Checks a broker.
///
/// # Errors
///
/// The scan failed or was cancelled, or `observer` returned an error.
pub(crate) fn check(host: &Host, depth: Depth, observer: &mut dyn CheckObserver) -> Result<Checked, OpError> {
    let (context, startup, reading) = (host.context(), host.startup(), depth.reading(host));
    let is_scan = reading != Reading::Structure;
    let (mut facts, mut checked, plan) = std::thread::scope(|scope| {
        // The host remembers the volumes. They are read here because the rules use only one core.
        if host.presence.is_down() {
            let _ = std::thread::Builder::new().spawn_scoped(scope, || pressures(context, host));
        }
        let mut facts = gather::first_facts(host);
        let checked = Checked::before_scan(host, &mut facts, is_scan, observer)?;
        let mut spec = host.spec(context);
        spec.reading = reading;
        Ok::<_, OpError>((facts, checked, Arc::new(observer.scan(host.start_check(context, spec)?)?.plan)))
    })?;
    facts.saved_scan = host.saved_scan_use(&startup);
    let starting = starting_process(host).ok().map(|_| startup::check_startup(host, &checked.by_rules, None));
    let is_forbidden = starting.iter().any(|it| !it.hazards.is_empty());
    checked.probe = probe_startup(host, &plan, is_forbidden);
    if checked.probe.is_starting() == Some(true) {
        facts.broker = BrokerState::Starting;
    } else {
        facts.pressure = pressures(context, host);
    }
    checked.decisions = (!is_scan).then(|| OpenDecisions::of(context, host, &plan)).flatten();
    checked.plan = Some(Arc::clone(&plan));

    let scan = Scan { plan: &plan, reading, decisions: checked.decisions.as_ref() };
    let books = Books { context, host, inventory: Inventory::of(host, &startup) };
    let mut awaits_commits = gather::add_scan(&mut facts, &books, scan);
    if !is_scan && let Some(with_answer) = with_answer_of_peers(host, &facts, scan) {
        facts = with_answer;
    }
    if is_forbidden && let Some(bans) = Bans::load(host) {
        bans.add_cuts(host, &mut facts, &plan);
    }
    if let Some(verified) = observer.verified() {
        facts.verified = verified;
        facts.sources.unread_txn_segments = 0;
    }
    let sample =
        host.presence.is_running().then(|| ProcessSample::take(host, &checked.probe, starting, &facts.pressure));
    if let Some(sample) = &sample {
        facts.diagnoses.clone_from(&sample.diagnosed.diagnoses);
    }
    checked.judge(&facts, sample.as_ref());
    checked.bans = is_scan.then(|| Bans::record(host, &checked.report)).flatten();

    // A commit beyond a log end is a warning, so only an all-clear must wait for the commits.
    if checked.report.assessment.verdict == StartVerdict::SafeToStart && std::mem::take(&mut awaits_commits) {
        gather::add_commits(&mut facts, host, &plan);
        checked.judge(&facts, sample.as_ref());
    }
    observer.on_partial(&checked)?;
    let late = if awaits_commits { gather::add_commits(&mut facts, host, &plan) } else { 0 };
    if late > 0 {
        checked.judge(&facts, sample.as_ref());
        observer.on_late(checked.report.problems.rchunks(late).next().unwrap_or_default())?;
    }
    if is_scan {
        books.name_groups_if_cheap(&mut facts.loss, &plan);
    }
    facts.stage = Stage::Complete;
    checked.judge(&facts, sample.as_ref());
    let proposal = checked.choose_step(host, is_scan.then_some(plan), observer);
    // The trial plans of the step can have read more.
    if std::mem::replace(&mut facts.saved_scan, host.saved_scan_use(&startup)) != facts.saved_scan {
        checked.judge(&facts, sample.as_ref());
    }
    Ok(checked.with_step(proposal))
}

/// Returns the facts of a listing again, with the answer of the other brokers. They are asked only if nothing but a
/// loss forbids the start, because the leaders may make up for it.
fn with_answer_of_peers(host: &Host, unasked: &CheckFacts, listing: Scan<'_>) -> Option<CheckFacts> {
    let worst = || judge(unasked, None).problems.iter().map(Impact::of).min();
    if !host.presence.is_down() || host.has_cluster_answer() || worst() != Some(Impact::DataLoss) {
        return None;
    }
    let host = &host.with_access(HostAccess { network: Network::Peers, ..host.access() });
    host.cluster()?;
    let startup = host.startup();
    let mut facts = CheckFacts {
        pressure: unasked.pressure.clone(),
        diagnoses: unasked.diagnoses.clone(),
        ..gather::first_facts(host)
    };
    gather::add_scan(
        &mut facts,
        &Books { context: host.context(), host, inventory: Inventory::of(host, &startup) },
        listing,
    );
    Some(facts)
}

impl Checked {
    /// Reports the result of the rules, and a step that is needed whatever a scan will find.
    fn before_scan(
        host: &Host,
        facts: &mut CheckFacts,
        is_scan: bool,
        observer: &mut dyn CheckObserver,
    ) -> Result<Self, OpError> {
        let (context, startup) = (host.context(), host.startup());
        if !host.presence.is_running() {
            facts.diagnoses = diagnose_deleted(context, host, startup.image.as_deref());
            if host.skips_batches() {
                facts.diagnoses.extend(unattended_losses(host));
            }
        }
        let is_awaited = is_scan && observer.wants_step();
        if is_awaited {
            facts.start_risk = start_risk::start_risk(host, &judge(facts, None));
        }
        let report = judge(facts, None);
        let mut checked = Self {
            by_rules: report.problems.clone(),
            report,
            plan: None,
            step: None,

            repairs: Vec::new(),
            decisions: None,
            probe: StartupProbe::Unknown,
            bans: None,
        };
        observer.on_partial(&checked)?;
        if is_awaited {
            let stop = stop_first(host, &checked.report).map(Proposal::from);
            let mut advisor = Advisor::new(context, host, None, observer);
            if let Some(proposal) = stop.or_else(|| advisor.before_scan(Situation::of(&startup, &checked.report))) {
                checked = checked.with_step(Some(proposal));
                observer.on_partial(&checked)?;
            }
        }
        Ok(checked)
    }

    /// Replaces the report with the verdict on `facts`. A step that was certain stays.
    fn judge(&mut self, facts: &CheckFacts, sample: Option<&ProcessSample>) {
        let process = sample.map(|it| it.facts(&self.probe));
        self.report = judge(facts, process.as_ref()).with_next(self.report.next.take());
    }

    /// A startup that must not run is stopped before anything is repaired.
    fn choose_step(
        &mut self,
        host: &Host,
        scan: Option<Arc<RecoveryPlan>>,
        observer: &mut dyn CheckObserver,
    ) -> Option<Proposal> {
        let (context, report) = (host.context(), &self.report);
        let of_health = report.health.as_ref().filter(|it| it.label != Label::Healthy);
        let mut chosen = stop_first(host, report).map(Proposal::from);
        let is_busy =
            |it: &Health| matches!(it.label, Label::Starting | Label::CrashLoop | Label::Stopping | Label::Start(_));
        let must_wait = report.health.as_ref().is_some_and(is_busy);
        if chosen.is_none() && !must_wait && observer.wants_step() {
            let is_scan = scan.is_some();
            let mut advisor = Advisor::new(context, host, scan, observer);
            let proposal = advisor.for_broker(Situation::of(&host.startup(), report));
            let way_out = is_scan.then(|| restarts::way_out(&mut advisor, report, &proposal));
            self.repairs = advisor.repairs;
            chosen = Some(way_out.flatten().unwrap_or(proposal));
        }
        let shown = chosen.as_ref().map_or(report.next_step(), |it| &it.shown);
        let Some(health) = of_health else { return chosen };
        // Freeing a tight volume goes before any diagnosis but that of a loss.
        let frees_space = report.pressure.iter().any(Pressure::is_tight) && shown.arguments().is_some();
        let diagnosis = health.cause.diagnosis().filter(|it| it.harm == Harm::Loss || !frees_space);
        let own = (diagnosis.is_some() || *shown == NextStep::NOTHING).then(|| cause_step(&health.cause));
        let worded = |code: Option<&str>, step: &NextStep| {
            Some(NextStep::outside(code, step.text_with(&repeated_options(context))?))
        };
        let step = match health.prerequisite(own.as_ref().unwrap_or(shown)) {
            Some(first) => worded(Some(NextStep::OTHER_REPLICAS), &cause_step(first)),
            None if diagnosis.is_some() => own,
            None => own.and_then(|it| worded(it.code.as_deref(), &it)),
        };
        step.map(Proposal::from).or(chosen)
    }

    fn with_step(self, proposal: Option<Proposal>) -> Self {
        let Some(Proposal { shown, step }) = proposal else {
            return self;
        };
        Self { report: self.report.with_next(Some(shown)), step, ..self }
    }
}

/// Opens the broker of `earlier` again, and checks its names and sizes.
pub(crate) fn check_structure(earlier: &Host) -> Result<HostReport, OpError> {
    Ok(check(&earlier.reopen(HostAccess::PREFLIGHT_STRUCTURE)?, Depth::Structure, &mut Unobserved)?.report)
}
