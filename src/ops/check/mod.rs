//! The one check of a stopped, starting or running broker, behind `preflight`, `status` and the dashboard.
//!
//! It yields the problems, the verdict, the *loss account* (the records that are or will be lost), the exit code, and
//! the first step of the *route* back to a serving broker. That step is tested with *trial plans*, which are never
//! stored. An *outline* previews all steps of the route.
//!
//! The exit code depends only on problems that the report shows. A broker that its supervisor keeps starting can be
//! checked as if it had been stopped, to preview its route.

mod decisions;
mod gather;
mod health;
mod startup;

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use self::gather::Scan;
use self::health::ProcessSample;
use crate::check::report::{BrokerState, HostReport, Stage, StartRisk};
use crate::check::verdict::{Label, StartVerdict, StartupImpact, is_unreadable};
use crate::check::{CheckFacts, judge};
use crate::engine::{DraftPlan, PlanHandle, Reading, read_follower_logs};
use crate::format::file_name::{DirName, HIGH_WATERMARK_CHECKPOINT};
use crate::host::ports::is_dedicated_controller;
use crate::host::{Host, HostAccess, Network, WhileRunning, has_problems};
use crate::ops::cluster::missing::MissingRecords;
use crate::ops::deleted::diagnose_deleted;
use crate::ops::diagnosis::{container_failures, refusals_while_stopped, unattended_losses};
use crate::ops::next_step::{Advisor, OutlineRequest, Proposal, broker_of};
use crate::ops::offline::account::{Books, Inventory};
use crate::ops::offline::prepare::{Observer, Unobserved};
use crate::ops::offline::repeated_options;
use crate::ops::startup::probe::{StartupProbe, probe_startup, starting_process};
use crate::ops::volumes::pressure::{pressures, pressures_after_startup};
use crate::ops::{Exit, OpError};
use crate::plan::RecoveryPlan;
use crate::plan::preflight::{Problem, ProblemKind, StartupFacts, crash_cost, dir_reads};
use crate::present::confirm::PlanSummary;
use crate::present::offline::repair_options::PartitionRepairs;
use crate::route;
use crate::route::next_step::NextStep;
use crate::route::outline::Outline;
use crate::terms::{Offset, TopicPartition};

pub(crate) use self::decisions::OpenDecisions;
pub(crate) use self::gather::{rule_facts, version_check};
pub(crate) use self::startup::{Bans, StartupChecker};

/// A scan of fewer bytes ends so soon that `start_risk` does not report the risk of starting before its end.
const LONG_SCAN_BYTES: u64 = 64 << 20;

/// How much of the partitions the caller wants read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CheckDepth {
    /// Names, sizes and small files.
    Structure,
    /// Also the batches that startup would read. They are read only while the broker is stopped.
    Batches,
}

impl CheckDepth {
    /// Returns what a check of this depth reads of the broker.
    pub(crate) fn reading(self, host: &Host) -> Reading {
        if self == Self::Batches && host.broker_state.is_down() { Reading::AsBoot } else { Reading::Structure }
    }
}

/// Follows a check. [`Observer::follow`] receives the trial plans of the next step.
pub(crate) trait CheckObserver: Observer {
    /// Waits for the scan that the verdict rests on.
    fn scan(&mut self, handle: PlanHandle) -> Result<DraftPlan, OpError> {
        self.follow(handle)
    }

    /// Takes the result so far, whenever it has grown. An error ends the check.
    fn on_partial(&mut self, _partial: &CheckedHost) -> Result<(), OpError> {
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

    /// Returns the topics that the route must spare, if the caller wants its outline.
    fn wants_outline(&self) -> Option<BTreeSet<String>> {
        None
    }

    /// Checks whether the operator has confirmed a cleanup that leaves the unrecognized files.
    fn keeps_unknown_files(&self) -> bool {
        false
    }

    /// Returns whether an operator acts on each partial result, as in the dashboard. A step that is known before the
    /// scan then comes with its outline. A step that stops the broker comes at once and without one: the caller gets
    /// that from `outline_after_stop`.
    fn is_interactive(&self) -> bool {
        false
    }
}

impl CheckObserver for Unobserved {}

/// A report, and what it was made from.
#[derive(Debug)]
pub(crate) struct CheckedHost {
    pub(crate) report: HostReport,
    /// The problems as the preflight rules gave them.
    pub(crate) by_rules: Vec<Problem>,
    /// The scan or the listing. It is `None` before the scan.
    pub(crate) plan: Option<Arc<RecoveryPlan>>,
    /// The next step. Before [`Stage::Complete`], this is set only to one that is needed whatever the scan finds.
    pub(crate) proposal: Option<Proposal>,
    /// The repair options that were compared.
    pub(crate) repairs: Vec<PartitionRepairs>,
    /// What stored plans found. They stand in for the batches if those are not read.
    pub(crate) decisions: Option<OpenDecisions>,
    pub(crate) probe: StartupProbe,
    /// The partitions whose damage forbids the start. A startup that begins anyway is judged by them.
    pub(crate) bans: Option<Bans>,
}

impl CheckedHost {
    /// Reports the result of the rules, and a step that is needed whatever a scan will find.
    fn before_scan(
        host: &Host,
        facts: &mut CheckFacts,
        is_scan: bool,
        observer: &mut dyn CheckObserver,
    ) -> Result<Self, OpError> {
        let context = host.context();
        let startup = host.startup();
        if !host.broker_state.is_running() {
            facts.diagnoses = diagnose_deleted(context, host, startup.image.as_deref());
            if host.skips_batches() {
                facts.diagnoses.extend(unattended_losses(host));
            }
        }
        let is_awaited = is_scan && observer.wants_step();
        if is_awaited {
            facts.start_risk = start_risk(host, &judge(facts, None));
        }
        let report = judge(facts, None);
        let mut checked = Self {
            by_rules: report.problems.clone(),
            report,
            plan: None,
            proposal: None,
            repairs: Vec::new(),
            decisions: None,
            probe: StartupProbe::Unknown,
            bans: None,
        };
        observer.on_partial(&checked)?;
        if is_awaited && route::is_certain_before_scan(&checked.report, &broker_of(host)) {
            let is_stop = route::end_crash_loop(&checked.report, &broker_of(host)).is_some();
            let spared = if observer.is_interactive() && !is_stop { observer.wants_outline() } else { None };
            let request = spared.map(|spared| OutlineRequest {
                spared,
                keeps_unknown_files: observer.keeps_unknown_files(),
                startup_bytes: crash_cost(&startup, false),
            });
            let proposal = Advisor::new(context, host, None, observer).first_step(&checked.report, request);
            checked.proposal = Some(proposal);
            observer.on_partial(&checked)?;
        }
        Ok(checked)
    }

    /// Replaces the report with the verdict on `facts`. A step that was certain stays.
    fn judge(&mut self, facts: &CheckFacts, sample: Option<&ProcessSample>) {
        let process = sample.map(|sample| sample.facts(&self.probe));
        self.report = judge(facts, process.as_ref());
    }

    /// Returns the first step of the route. A caller that wants no trial plans gets only a step that needs none.
    fn first_step(
        &mut self,
        host: &Host,
        scan: Option<Arc<RecoveryPlan>>,
        observer: &mut dyn CheckObserver,
    ) -> Option<Proposal> {
        let is_for_controller = is_dedicated_controller(&host.candidate.broker);
        if !observer.wants_step() {
            let step = route::without_plans(&self.report, &broker_of(host))?;
            let step = NextStep { is_for_controller, ..step };
            return Some(step.with_options(repeated_options(host.context())).into());
        }
        let is_interactive = observer.is_interactive();
        let must_stop = route::end_crash_loop(&self.report, &broker_of(host)).is_some() && host.broker_state.is_down();
        let spared = if must_stop && is_interactive { None } else { observer.wants_outline() };
        let startup_bytes = self.plan.as_deref().map_or(0, |plan| PlanSummary::of(plan).startup_reads);
        let request = spared.clone().map(|spared| OutlineRequest {
            spared,
            keeps_unknown_files: observer.keeps_unknown_files(),
            startup_bytes,
        });
        // No trial plan passes its checks while a restart is coming, so the route is planned as if after the stop.
        let stopped = (must_stop && request.is_some()).then(|| host.as_stopped());
        let mut advisor = Advisor::new(host.context(), stopped.as_ref().unwrap_or(host), scan, observer);
        let mut proposal = advisor.first_step(&self.report, request);
        proposal.shown.is_for_controller = is_for_controller;
        self.repairs = advisor.repairs;
        if let Some(spared) = spared
            && !is_interactive
            && !host.broker_state.is_down()
            && proposal.shown.kind.is_stop()
            && (self.report.label() == Label::CrashLoop || self.report.lack_of_space().is_some())
        {
            proposal.outline = outline_after_stop(host, spared).ok().or(proposal.outline);
        }
        Some(proposal)
    }

    /// Returns the next step, which is to do nothing if none was chosen.
    pub(crate) fn next_step(&self) -> &NextStep {
        static NOTHING: NextStep = NextStep::NOTHING;
        self.proposal.as_ref().map_or(&NOTHING, |proposal| &proposal.shown)
    }
}

/// Runs only the preflight rules.
pub(crate) fn check_rules(host: &Host) -> HostReport {
    judge(&gather::first_facts(host), None)
}

/// Checks a broker. It runs the preflight rules, scans or lists the partitions, samples a running process, and chooses
/// the next step. `observer` gets the report as it grows, so a front end can show it early.
pub(crate) fn check(host: &Host, depth: CheckDepth, observer: &mut dyn CheckObserver) -> Result<CheckedHost, OpError> {
    let context = host.context();
    let startup = host.startup();
    let reading = depth.reading(host);
    let is_scan = reading != Reading::Structure;
    let (mut facts, mut checked, plan) = std::thread::scope(|scope| {
        // The rules use only one core, so a second thread reads the volumes' usage, which `host` caches for later.
        if host.broker_state.is_down() {
            let _ = std::thread::Builder::new().spawn_scoped(scope, || pressures(context, host));
        }
        let mut facts = gather::first_facts(host);
        let checked = CheckedHost::before_scan(host, &mut facts, is_scan, observer)?;
        let mut spec = host.spec(context);
        spec.reading = reading;
        Ok::<_, OpError>((facts, checked, Arc::new(observer.scan(host.start_check(context, spec)?)?.plan)))
    })?;
    facts.saved_scan = host.saved_scan_use(&startup, &plan);
    let starting = starting_process(host).ok().map(|_| startup::check_startup(host, &checked.by_rules, None));
    let is_forbidden = starting.iter().any(|startup| !startup.hazards.is_empty());
    checked.probe = probe_startup(host, &plan, is_forbidden);
    match checked.probe {
        StartupProbe::Starting(_) => facts.broker = BrokerState::Starting,
        StartupProbe::NotStarting | StartupProbe::StoppedInRecovery => {
            facts.pressure = pressures_after_startup(context, host);
        }
        StartupProbe::Unknown => facts.pressure = pressures(context, host),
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
    facts.refusals = refusals_while_stopped(host).unwrap_or_default();
    let sample =
        host.broker_state.is_running().then(|| ProcessSample::take(host, &checked.probe, starting, &facts.pressure));
    if let Some(sample) = &sample {
        facts.diagnoses.clone_from(&sample.diagnosed.diagnoses);
        if !sample.facts(&checked.probe).is_serving() {
            facts.diagnoses.extend(container_failures(host));
        }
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
    let proposal = checked.first_step(host, is_scan.then(|| Arc::clone(&plan)), observer);
    // The trial plans of the step can have read more.
    if std::mem::replace(&mut facts.saved_scan, host.saved_scan_use(&startup, &plan)) != facts.saved_scan {
        checked.judge(&facts, sample.as_ref());
    }
    checked.proposal = proposal.or(checked.proposal);
    Ok(checked)
}

/// Gathers the facts of a quick check again, this time asking the other brokers. Returns `None` unless the broker is
/// stopped and its worst problem is a data loss, because then the leaders may have the lost records.
fn with_answer_of_peers(host: &Host, unasked: &CheckFacts, listing: Scan<'_>) -> Option<CheckFacts> {
    let worst = || judge(unasked, None).problems.iter().map(StartupImpact::of).min();
    if !host.broker_state.is_down() || host.has_cluster_answer() || worst() != Some(StartupImpact::DataLoss) {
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
    let books = Books { context: host.context(), host, inventory: Inventory::of(host, &startup) };
    gather::add_scan(&mut facts, &books, listing);
    Some(facts)
}

/// Opens the broker of `earlier` again, and checks its names and sizes.
pub(crate) fn check_structure(earlier: &Host) -> Result<CheckedHost, OpError> {
    check(&earlier.reopen(HostAccess::PREFLIGHT_STRUCTURE)?, CheckDepth::Structure, &mut Unobserved)
}

/// An observer that only asks for an outline which spares these topics.
struct Sparing(BTreeSet<String>);

impl Observer for Sparing {}

impl CheckObserver for Sparing {
    fn wants_outline(&self) -> Option<BTreeSet<String>> {
        Some(self.0.clone())
    }
}

/// Returns the route that begins with the stop. It scans no batch, because each startup rewrites the files.
pub(crate) fn outline_after_stop(host: &Host, spared: BTreeSet<String>) -> Result<Arc<Outline>, OpError> {
    let host = host.reopen(HostAccess { metadata: WhileRunning::Read, ..host.access() })?.as_stopped();
    let proposal = check(&host, CheckDepth::Structure, &mut Sparing(spared))?.proposal;
    let outline = proposal.and_then(|proposal| proposal.outline);
    outline.ok_or_else(|| OpError::failed("the check has chosen no route"))
}

/// Returns what an operator risks by starting the broker before the scan has ended. Returns `None` if the scan is short,
/// or the rules have already found a reason to wait.
fn start_risk(host: &Host, report: &HostReport) -> Option<StartRisk> {
    let startup = host.startup();
    let reads = dir_reads(&startup, |dir| !dir.is_clean());
    let unflushed = reads.iter().flat_map(|dir| &dir.logs).map(|(_, bytes)| *bytes);
    if unflushed.fold(0, u64::saturating_add) < LONG_SCAN_BYTES || report.verdict().is_some() {
        return None;
    }

    let proof = |partition: &TopicPartition| host.cluster()?.proof(partition);
    let mut ends = checkpointed_ends(&startup);
    // The log ends cost a read in each partition, which only an all-clear is worth.
    if ends.keys().all(|partition| proof(partition).is_some()) {
        let logs = read_follower_logs(host.disk(), &host.log_dirs);
        for (partition, end) in &mut ends {
            *end = logs.get(*partition).map_or(Offset(i64::MAX), |replica| replica.log.log_end.max(*end));
        }
    }
    ends.retain(|partition, end| !proof(partition).is_some_and(|proof| proof.covers(*end)));
    if !ends.is_empty() {
        return Some(StartRisk::Unproved(ends.len() as u64));
    }
    // A follower fetches only after its log end offset, so its leader makes up for no other loss.
    let last_stop = report.last_stop.as_ref();
    let missing = MissingRecords::for_verdict(host.context(), host, &host.startup(), None, last_stop);
    let is_doubt = |problem: &Problem| {
        StartupImpact::of(problem) <= StartupImpact::Damage
            || is_unreadable(problem)
            || matches!(problem.kind, ProblemKind::UnfinishedJob | ProblemKind::LastStop | ProblemKind::Blocks)
    };
    (missing.problems.is_empty() && !report.problems.iter().any(is_doubt)).then_some(StartRisk::Nothing)
}

/// Returns the offset that each partition has reached according to its checkpoints.
fn checkpointed_ends(facts: &StartupFacts) -> HashMap<&TopicPartition, Offset> {
    let mut ends = HashMap::new();
    for dir in &facts.dirs {
        let marks = dir.offset_checkpoint(HIGH_WATERMARK_CHECKPOINT);
        for log in dir.logs() {
            if let DirName::Normal(partition) = &log.parsed {
                let mark = marks.as_ref().and_then(|marks| marks.get(partition));
                ends.insert(partition, log.recovery_point.max(mark.unwrap_or_default()));
            }
        }
    }
    ends
}

/// The results that make a check exit with [`Exit::Findings`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FailPolicy {
    /// Any finding that is not harmless.
    Findings,
    /// The verdict DO NOT START, or an unknown outcome.
    Loss,
    /// Either of the above.
    Warning,
}

impl FailPolicy {
    /// Returns the exit code for the report of a check that was asked for `depth`.
    pub(crate) fn exit(self, report: &HostReport, depth: CheckDepth) -> Exit {
        let may_lose = report.verdict() == Some(StartVerdict::DoNotStart)
            || depth == CheckDepth::Batches && report.broker != BrokerState::Stopped
            || report.problems.iter().any(is_unreadable);
        match self {
            Self::Loss | Self::Warning if may_lose => Exit::Findings,
            Self::Loss => Exit::Ok,
            Self::Findings | Self::Warning => exit_of(&report.problems),
        }
    }
}

pub(crate) fn exit_of(problems: &[Problem]) -> Exit {
    if has_problems(problems.iter().map(|problem| &problem.finding)) { Exit::Findings } else { Exit::Ok }
}
