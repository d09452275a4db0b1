//! Checks a stopped, starting or running broker. `preflight`, `status` and the dashboard all show this one check.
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

use self::gather::ScannedLogs;
use self::health::ProcessSample;
use crate::check::health::startup::StartupCheck;
use crate::check::report::{BrokerState, HostReport, ReportStage, StartRisk};
use crate::check::verdict::{StartVerdict, StartupImpact, VerdictLabel, is_unreadable};
use crate::check::{CheckFacts, judge};
use crate::engine::{DraftPlan, PlanHandle, Reading, read_follower_logs};
use crate::format::file_name::{DirName, HIGH_WATERMARK_CHECKPOINT};
use crate::host::ports::is_dedicated_controller;
use crate::host::{Host, HostAccess, MetadataLogAccess, NetworkAccess, has_problems};
use crate::ops::cluster::missing::MissingRecords;
use crate::ops::deleted::diagnose_deleted;
use crate::ops::diagnosis::{container_failures, refusals_while_stopped, unattended_losses};
use crate::ops::next_step::{Advisor, OutlineRequest, Proposal, broker_control};
use crate::ops::offline::account::AccountBuilder;
use crate::ops::offline::prepare::{Observer, Unobserved};
use crate::ops::offline::repeated_options;
use crate::ops::startup::probe::{StartupProbe, probe_startup, starting_process};
use crate::ops::volumes::pressure::{pressures, pressures_after_startup};
use crate::ops::{Exit, OpError};
use crate::plan::RecoveryPlan;
use crate::plan::preflight::{Problem, ProblemKind, StartupFacts, crash_scan_bytes, dir_reads};
use crate::present::confirm::PlanSummary;
use crate::present::offline::repair_options::PartitionRepairs;
use crate::route;
use crate::route::next_step::NextStep;
use crate::route::outline::Outline;
use crate::terms::{Offset, TopicPartition};

pub(crate) use self::decisions::OpenDecisions;
pub(crate) use self::gather::{rule_facts, version_check};
pub(crate) use self::startup::{StartBans, StartupChecker};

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
    pub(crate) fn reading(self, host: &Host) -> Reading {
        if self == Self::Batches && host.broker_state.is_down() { Reading::AsBoot } else { Reading::Structure }
    }
}

/// The caller's side of a check: it takes partial results, and says how much of the route it needs.
/// [`Observer::follow`] receives the trial plans of the next step.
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
    /// The problems that the preflight rules found before the scan.
    pub(crate) by_rules: Vec<Problem>,
    /// The scan of the batches, or a mere listing of the files. It is `None` until that has ended.
    pub(crate) scan: Option<Arc<RecoveryPlan>>,
    /// The next step. Before [`ReportStage::Complete`], this is set only to one that is needed whatever the scan finds.
    pub(crate) proposal: Option<Proposal>,
    pub(crate) repair_options: Vec<PartitionRepairs>,
    /// The damage that stored plans found. It is set only if this check reads no batches.
    pub(crate) open_decisions: Option<OpenDecisions>,
    pub(crate) probe: StartupProbe,
    /// The partitions in which the scan found damage that forbids a start. If the broker starts anyway, they are the
    /// reason to stop it.
    pub(crate) start_bans: Option<StartBans>,
}

impl CheckedHost {
    /// Reports the result of the rules, and a step that is needed whatever a scan will find.
    fn before_scan(
        host: &Host,
        facts: &mut CheckFacts,
        reads_batches: bool,
        observer: &mut dyn CheckObserver,
    ) -> Result<Self, OpError> {
        let context = host.context();
        let startup = host.startup_facts();
        if !host.broker_state.is_running() {
            facts.diagnoses = diagnose_deleted(context, host, startup.image.as_deref());
            if host.skips_batches() {
                facts.diagnoses.extend(unattended_losses(host));
            }
        }
        let step_awaits_scan = reads_batches && observer.wants_step();
        if step_awaits_scan {
            facts.start_risk = start_risk(host, &judge(facts, None));
        }
        let report = judge(facts, None);
        let mut checked = Self {
            by_rules: report.problems.clone(),
            report,
            scan: None,
            proposal: None,
            repair_options: Vec::new(),
            open_decisions: None,
            probe: StartupProbe::Unknown,
            start_bans: None,
        };
        observer.on_partial(&checked)?;
        if step_awaits_scan && route::is_first_step_known_before_scan(&checked.report, &broker_control(host)) {
            // `must_stop` means that a supervisor keeps restarting a broker that fails, so the first step stops it.
            let must_stop = route::step_to_end_crash_loop(&checked.report, &broker_control(host)).is_some();
            let spared = if observer.is_interactive() && !must_stop { observer.wants_outline() } else { None };
            let request = spared.map(|spared| outline_request(observer, spared, crash_scan_bytes(&startup, false)));
            let proposal = Advisor::new(context, host, None, observer).first_step(&checked.report, request);
            checked.proposal = Some(proposal);
            observer.on_partial(&checked)?;
        }
        Ok(checked)
    }

    /// Replaces the report with the verdict on `facts`.
    fn judge(&mut self, facts: &CheckFacts, sample: Option<&ProcessSample>) {
        let health = sample.map(|sample| sample.facts(&self.probe));
        self.report = judge(facts, health.as_ref());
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
            let step = route::first_step_without_plan(&self.report, &broker_control(host))?;
            let step = NextStep { is_for_controller, ..step };
            return Some(step.with_options(repeated_options(host.context())).into());
        }
        let is_interactive = observer.is_interactive();
        let must_stop =
            route::step_to_end_crash_loop(&self.report, &broker_control(host)).is_some() && host.broker_state.is_down();
        let spared = if must_stop && is_interactive { None } else { observer.wants_outline() };
        let startup_bytes = self.scan.as_deref().map_or(0, |plan| PlanSummary::of(plan).startup_reads);
        let request = spared.clone().map(|spared| outline_request(observer, spared, startup_bytes));
        // No trial plan passes its checks while a restart is coming, so the route is planned as if after the stop.
        let stopped = (must_stop && request.is_some()).then(|| host.as_stopped());
        let mut advisor = Advisor::new(host.context(), stopped.as_ref().unwrap_or(host), scan, observer);
        let mut proposal = advisor.first_step(&self.report, request);
        proposal.next_step.is_for_controller = is_for_controller;
        self.repair_options = advisor.repair_options;
        // The steps after the stop of a running broker show only in a second check, which takes it to be stopped.
        let stops_running_broker = !host.broker_state.is_down() && proposal.next_step.kind.is_stop();
        if let Some(spared) = spared
            && !is_interactive
            && stops_running_broker
            && (self.report.label() == VerdictLabel::CrashLoop || self.report.lack_of_space().is_some())
        {
            proposal.outline = outline_after_stop(host, spared).ok().or(proposal.outline);
        }
        Some(proposal)
    }

    /// Returns the next step, which is to do nothing if none was chosen.
    pub(crate) fn next_step(&self) -> &NextStep {
        static NOTHING: NextStep = NextStep::NOTHING;
        self.proposal.as_ref().map_or(&NOTHING, |proposal| &proposal.next_step)
    }
}

fn outline_request(
    observer: &dyn CheckObserver,
    spared_topics: BTreeSet<String>,
    startup_bytes: u64,
) -> OutlineRequest {
    OutlineRequest { spared_topics, keeps_unknown_files: observer.keeps_unknown_files(), startup_bytes }
}

/// Runs only the preflight rules.
pub(crate) fn check_rules(host: &Host) -> HostReport {
    judge(&gather::facts_before_scan(host), None)
}

/// Checks a broker. It runs the preflight rules, scans or lists the partitions, samples a running process, and chooses
/// the next step. `observer` gets the report as it grows, so a front end can show it early.
pub(crate) fn check(host: &Host, depth: CheckDepth, observer: &mut dyn CheckObserver) -> Result<CheckedHost, OpError> {
    let context = host.context();
    let startup = host.startup_facts();
    let reading = depth.reading(host);
    let reads_batches = reading != Reading::Structure;
    let (mut facts, mut checked, plan) = std::thread::scope(|scope| {
        // The rules use only one core, so a second thread reads the volumes' usage, which `host` caches for later.
        if host.broker_state.is_down() {
            let _ = std::thread::Builder::new().spawn_scoped(scope, || pressures(context, host));
        }
        let mut facts = gather::facts_before_scan(host);
        let checked = CheckedHost::before_scan(host, &mut facts, reads_batches, observer)?;
        let mut spec = host.plan_spec(context);
        spec.reading = reading;
        let plan = observer.scan(host.start_check(context, spec)?)?.plan;
        Ok::<_, OpError>((facts, checked, Arc::new(plan)))
    })?;
    facts.saved_scan = host.saved_scan_use(&startup, &plan);
    let startup_check = starting_process(host).ok().map(|_| startup::check_startup(host, &checked.by_rules, None));
    let has_hazards = startup_check.as_ref().is_some_and(|check| !check.hazards.is_empty());
    checked.probe = probe_startup(host, &plan, has_hazards);
    match checked.probe {
        StartupProbe::Starting(_) => facts.broker = BrokerState::Starting,
        StartupProbe::NotStarting | StartupProbe::StoppedInRecovery => {
            facts.pressure = pressures_after_startup(context, host);
        }
        StartupProbe::Unknown => facts.pressure = pressures(context, host),
    }
    checked.open_decisions = (!reads_batches).then(|| OpenDecisions::load(context, host, &plan)).flatten();
    checked.scan = Some(Arc::clone(&plan));

    let scan = ScannedLogs { plan: &plan, reading, decisions: checked.open_decisions.as_ref() };
    let builder = AccountBuilder::new(context, host, &startup);
    let awaits_commits = gather::add_scan(&mut facts, &builder, scan);
    if !reads_batches && let Some(new_facts) = facts_after_asking_peers(host, &facts, scan) {
        facts = new_facts;
    }
    // A hazard is a reason to stop the startup that is under way. This check has read no batch, so it takes the losses
    // that the startup has yet to cause from the last scan of the stopped broker (`StartBans`).
    if has_hazards && let Some(bans) = StartBans::load(host) {
        bans.add_coming_cuts(host, &mut facts, &plan);
    }
    if let Some(verified) = observer.verified() {
        facts.verification_problems = verified;
        // The caller has read the flushed segments, so none is left to compare with its transaction index.
        facts.sources.unread_txn_segments = 0;
    }
    facts.write_refusals = refusals_while_stopped(host).unwrap_or_default();
    let sample = sample_process(host, &checked.probe, startup_check, &mut facts);
    checked.judge(&facts, sample.as_ref());
    checked.start_bans = reads_batches.then(|| StartBans::record(host, &checked.report)).flatten();

    // `awaits_commits` means that the consumer groups' committed offsets are not yet compared with the log ends. That
    // can only add warnings, so only a safe verdict waits for it. Any other verdict is reported first.
    let is_all_clear = checked.report.assessment.verdict == StartVerdict::SafeToStart;
    if awaits_commits && is_all_clear {
        gather::add_commits(&mut facts, host, &plan);
        checked.judge(&facts, sample.as_ref());
    }
    observer.on_partial(&checked)?;
    let late_count = if awaits_commits && !is_all_clear { gather::add_commits(&mut facts, host, &plan) } else { 0 };
    if late_count > 0 {
        checked.judge(&facts, sample.as_ref());
        observer.on_late(checked.report.problems.rchunks(late_count).next().unwrap_or_default())?;
    }
    if reads_batches {
        builder.add_groups_if_cheap(&mut facts.loss, &plan);
    }
    facts.stage = ReportStage::Complete;
    checked.judge(&facts, sample.as_ref());
    let proposal = checked.first_step(host, reads_batches.then(|| Arc::clone(&plan)), observer);
    // The trial plans of the step can have read more.
    let saved_scan = host.saved_scan_use(&startup, &plan);
    if saved_scan != facts.saved_scan {
        facts.saved_scan = saved_scan;
        checked.judge(&facts, sample.as_ref());
    }
    checked.proposal = proposal.or(checked.proposal);
    Ok(checked)
}

/// Samples the broker's process if it is running, and puts its diagnoses into `facts`.
fn sample_process(
    host: &Host,
    probe: &StartupProbe,
    startup_check: Option<StartupCheck>,
    facts: &mut CheckFacts,
) -> Option<ProcessSample> {
    if !host.broker_state.is_running() {
        return None;
    }
    let sample = ProcessSample::take(host, probe, startup_check, &facts.pressure);
    facts.diagnoses.clone_from(&sample.diagnosed.diagnoses);
    if !sample.facts(probe).is_serving() {
        facts.diagnoses.extend(container_failures(host));
    }
    Some(sample)
}

/// Gathers the facts of a quick check again, this time asking the other brokers. Returns `None` unless the broker is
/// stopped and its worst problem is a data loss, because then the leaders may have the lost records.
fn facts_after_asking_peers(host: &Host, local_facts: &CheckFacts, listing: ScannedLogs<'_>) -> Option<CheckFacts> {
    let worst_impact = || judge(local_facts, None).problems.iter().map(StartupImpact::of).min();
    let may_ask = host.broker_state.is_down() && !host.has_cluster_answer();
    if !may_ask || worst_impact() != Some(StartupImpact::DataLoss) {
        return None;
    }
    let host = &host.with_access(HostAccess { network: NetworkAccess::Peers, ..host.access() });
    host.cluster()?;
    let startup = host.startup_facts();
    let mut facts = CheckFacts {
        pressure: local_facts.pressure.clone(),
        diagnoses: local_facts.diagnoses.clone(),
        ..gather::facts_before_scan(host)
    };
    let builder = AccountBuilder::new(host.context(), host, &startup);
    gather::add_scan(&mut facts, &builder, listing);
    Some(facts)
}

/// Opens the broker of `earlier` again, and checks its names and sizes.
pub(crate) fn check_structure(earlier: &Host) -> Result<CheckedHost, OpError> {
    check(&earlier.reopen(HostAccess::PREFLIGHT_STRUCTURE)?, CheckDepth::Structure, &mut Unobserved)
}

/// An observer that only asks for an outline which spares these topics.
struct OutlineOnly(BTreeSet<String>);

impl Observer for OutlineOnly {}

impl CheckObserver for OutlineOnly {
    fn wants_outline(&self) -> Option<BTreeSet<String>> {
        Some(self.0.clone())
    }
}

/// Returns the route that begins with the stop. It scans no batch, because each startup rewrites the files.
pub(crate) fn outline_after_stop(host: &Host, spared: BTreeSet<String>) -> Result<Arc<Outline>, OpError> {
    let host = host.reopen(HostAccess { metadata_log: MetadataLogAccess::Read, ..host.access() })?.as_stopped();
    let proposal = check(&host, CheckDepth::Structure, &mut OutlineOnly(spared))?.proposal;
    let outline = proposal.and_then(|proposal| proposal.outline);
    outline.ok_or_else(|| OpError::failed("the check has chosen no route"))
}

/// Returns what an operator risks by starting the broker before the scan has ended: nothing, or the records of the
/// partitions that their leaders are not proved to have. Returns `None`, so that the report says neither, if the scan
/// is short or the rules have found a reason to wait.
fn start_risk(host: &Host, report: &HostReport) -> Option<StartRisk> {
    let startup = host.startup_facts();
    let reads = dir_reads(&startup, |dir| !dir.is_clean());
    let unflushed = reads.iter().flat_map(|dir| &dir.logs).map(|(_, bytes)| *bytes);
    if unflushed.fold(0, u64::saturating_add) < LONG_SCAN_BYTES || report.verdict().is_some() {
        return None;
    }

    // The start risks nothing if each leader is proved to have all records of this broker's replica.
    let proof = |partition: &TopicPartition| host.cluster()?.copy_proof(partition);
    let mut unproved_ends = checkpointed_ends(&startup);
    // A log can end after its checkpoints. Its true end costs a read, which is useful only if all have a proof.
    if unproved_ends.keys().all(|partition| proof(partition).is_some()) {
        let logs = read_follower_logs(host.disk(), &host.log_dirs);
        for (partition, end) in &mut unproved_ends {
            *end = logs.get(*partition).map_or(Offset(i64::MAX), |replica| replica.log.log_end.max(*end));
        }
    }
    unproved_ends.retain(|partition, end| !proof(partition).is_some_and(|proof| proof.covers(*end)));
    if !unproved_ends.is_empty() {
        return Some(StartRisk::Unproved(unproved_ends.len() as u64));
    }
    // A follower refetches only what comes after its log end offset, so no other loss or damage may exist.
    let last_stop = report.last_stop.as_ref();
    let missing = MissingRecords::for_verdict(host.context(), host, &host.startup_facts(), None, last_stop);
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
        let watermarks = dir.offset_checkpoint(HIGH_WATERMARK_CHECKPOINT);
        for log in dir.logs() {
            if let DirName::Normal(partition) = &log.parsed_name {
                let watermark = watermarks.as_ref().and_then(|watermarks| watermarks.get(partition));
                ends.insert(partition, log.recovery_point.max(watermark.unwrap_or_default()));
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
        let has_skipped_batches = depth == CheckDepth::Batches && report.broker != BrokerState::Stopped;
        let is_unknown = has_skipped_batches || report.problems.iter().any(is_unreadable);
        let may_lose = report.verdict() == Some(StartVerdict::DoNotStart) || is_unknown;
        match self {
            Self::Loss | Self::Warning if may_lose => Exit::Findings,
            Self::Loss => Exit::Ok,
            Self::Findings | Self::Warning => exit_for_problems(&report.problems),
        }
    }
}

pub(crate) fn exit_for_problems(problems: &[Problem]) -> Exit {
    if has_problems(problems.iter().map(|problem| &problem.finding)) { Exit::Findings } else { Exit::Ok }
}
