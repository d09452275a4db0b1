//! Reads the facts that a verdict rests on.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use super::decisions::{OpenDecisions, confirmed_cuts};
use super::restarts;
use super::sources::start_sources;
use crate::check::report::{BrokerState, Stage};
use crate::check::verdict::is_refetched;
use crate::check::{CheckFacts, judge_rules};
use crate::engine::Reading;
use crate::host::encoding::hidden_settings;
use crate::host::permissions::add_denials;
use crate::host::{Host, Presence};
use crate::log::{FindingCode, Severity};
use crate::ops::cleanup::{cleaner_shortages, refill_problems};
use crate::ops::cluster::missing::{MissingRecords, replicas};
use crate::ops::deleted::copy_back::copy_back;
use crate::ops::diagnosis::left_behind_warning;
use crate::ops::leaders::startup::{Leadership, last_copies};
use crate::ops::metadata::forgotten_topics;
use crate::ops::offline::account::{Books, Effort, has_copy};
use crate::ops::preflight::rules::run_rules;
use crate::ops::preflight::split::half_splits;
use crate::ops::scan::host_problems;
use crate::ops::startup::last_stop::last_stop;
use crate::plan::RecoveryPlan;
use crate::plan::loss::{Cause, Copies, LossAccount};
use crate::plan::preflight::{Problem, StartupFacts};

/// Returns what shows without a scan: the results of the preflight rules, an interrupted job, and the last stop.
pub(crate) fn rule_facts(host: &Host, startup: &StartupFacts) -> CheckFacts {
    let context = host.context();
    let mut facts = run_rules(host, startup);
    facts.broker = match host.presence {
        Presence::Down => BrokerState::Stopped,
        Presence::Running { .. } => BrokerState::Running,
        Presence::Unknown { .. } => BrokerState::Unknown,
    };
    facts.evidence.failing_dirs = host.failing_dirs();
    let recovered = startup.dirs.iter().filter(|dir| dir.is_clean() && !dir.was_closed_by_kafka(startup.version));
    facts.recovered_dirs = recovered.map(|dir| dir.path.clone()).collect();
    if !host.presence.is_down() {
        return facts;
    }
    // The images' scripts format only log dirs that are all new. After a restart, the script has already failed to, and
    // only an invalid setting explains that.
    let is_new = startup.dirs.iter().all(|dir| dir.entries.iter().all(|entry| entry.name == "lost+found"));
    let launch = &host.launch;
    let is_first_run =
        || launch.pending_start().is_some() && launch.container_run().is_none_or(|run| run.restarts == 0);
    let mut findings = facts.by_rules.iter().map(|problem| &problem.finding);
    let has_invalid_setting =
        findings.any(|finding| finding.code == FindingCode::ConfigInvalid && finding.severity == Severity::Fatal);
    if is_new && launch.settings_prefix().is_some() && (has_invalid_setting || is_first_run()) {
        facts.evidence.about_to_be_formatted = startup.dirs.iter().map(|dir| dir.path.clone()).collect();
    }
    let problems = &mut facts.by_rules;
    problems.splice(0..0, half_splits(context, host).unwrap_or_default());
    if !problems
        .iter()
        .any(|problem| problem.finding.code == FindingCode::MetadataLog && problem.finding.severity >= Severity::Loss)
    {
        problems.extend(forgotten_topics(context, host, startup));
    }
    problems.extend(left_behind_warning(host, startup));
    if let Some((stop, found)) = last_stop(host, startup, &judge_rules(problems, &facts.evidence)) {
        for problem in found.into_iter().rev() {
            let at = problems.iter().position(|other| other.finding.severity <= problem.finding.severity);
            problems.insert(at.unwrap_or(problems.len()), problem);
        }
        facts.last_stop = Some(stop);
    }
    facts
}

/// Works like [`rule_facts`], and also finds out whether a supervisor keeps restarting the broker.
pub(super) fn first_facts(host: &Host) -> CheckFacts {
    let mut facts = rule_facts(host, &host.startup());
    if let Some(stop) = &mut facts.last_stop {
        restarts::add_series(host, stop, &mut facts.by_rules);
    }
    facts
}

/// A scan or a listing, with what stands in for the batches that it has not read.
#[derive(Clone, Copy)]
pub(super) struct Scan<'a> {
    pub(super) plan: &'a Arc<RecoveryPlan>,
    pub(super) reading: Reading,
    pub(super) decisions: Option<&'a OpenDecisions>,
}

/// Adds a scan to `facts`, with the loss account and the comparisons with the cluster. Returns whether the groups'
/// commits have yet to be compared.
pub(super) fn add_scan(facts: &mut CheckFacts, books: &Books<'_>, scan: Scan<'_>) -> bool {
    let context = books.context;
    let host = books.host;
    let plan = &**scan.plan;
    let startup = host.startup();
    (facts.stage, facts.scan, facts.start_risk) = (Stage::Scanned, Some(Arc::clone(scan.plan)), None);
    facts.on_host = problems_on_host(host, &startup, plan);
    let partitions = plan.log_dirs.iter().flat_map(|dir| dir.partitions.iter().map(move |log| (dir, log)));
    let with_findings = partitions.filter(|(_, log)| !log.findings.is_empty());
    add_denials(
        &mut facts.evidence.denials,
        with_findings.map(|(dir, log)| (dir.path.as_path(), log.dir_name.as_str())),
    );

    let (leadership, effort) = match scan.reading {
        Reading::Structure => (Leadership::default(), Effort::Given),
        _ => (Leadership::assess(context, (host, &startup), Some(plan), facts.last_stop.as_ref()), Effort::Full),
    };
    let (mut loss, indexes) = books.account_of_start(plan, effort);
    if !host.presence.is_running()
        && let Some(decisions) = scan.decisions
    {
        facts.planned = decisions.problems();
        decisions.count_in(&mut loss);
    }
    let evidence = &mut facts.evidence;
    evidence.followed = leadership.followed;
    evidence.confirmed_cuts = confirmed_cuts(host, plan, &mut loss).unwrap_or_default();
    evidence.refetched =
        plan.partitions().filter(|log| is_refetched(log, &loss)).map(|log| log.dir_name.clone()).collect();
    if scan.reading == Reading::Structure {
        evidence.copied = prove_copies(host, plan, &mut loss);
    }

    let missing = MissingRecords::for_verdict(context, host, &startup, Some(plan), facts.last_stop.as_ref());
    let shortages = cleaner_shortages(host, &startup, &facts.pressure, scan.reading != Reading::Structure);
    facts.cleaner_needs = shortages.iter().map(|shortage| shortage.need.clone()).collect();
    let mut refills: Vec<_> = shortages.into_iter().filter_map(|shortage| shortage.warning).collect();
    refills.extend(refill_problems(host, &startup, &facts.pressure));
    facts.compared = [last_copies(context, Some(plan), &loss), leadership.problems, refills, missing.problems].concat();
    facts.compared.extend(indexes.problems);
    facts.compared.extend(replicas::empty_leader(host, &startup, &loss, &evidence.followed));
    (evidence.compared_gaps, evidence.accepted_ends) = (missing.compared_gaps, missing.accepted_ends);
    loss.merge_compared(missing.losses);
    if let Some((problem, saved)) = copy_back(host, &loss, &facts.by_rules) {
        facts.compared.push(problem);
        evidence.saved = saved;
    }
    loss.merge(leadership.losses);
    facts.loss = loss;
    facts.sources = start_sources(host, scan.reading, facts);
    facts.sources.unread_txn_segments = indexes.unread_segments;
    missing.awaits_commits
}

/// Adds the commits of the consumer groups that are beyond a log end. Returns how many problems that has added.
pub(super) fn add_commits(facts: &mut CheckFacts, host: &Host, plan: &RecoveryPlan) -> usize {
    let found = MissingRecords::by_commits(host.context(), host, &host.startup(), plan);
    if !found.problems.is_empty() {
        facts.loss.merge(found.losses);
        facts.evidence.accepted_ends.extend(found.accepted_ends);
        facts.compared.extend_from_slice(&found.problems);
    }
    found.problems.len()
}

/// Returns the listed partitions of a stopped broker whose leaders have what startup would delete, and says so in `loss`.
fn prove_copies(host: &Host, listing: &RecoveryPlan, loss: &mut LossAccount) -> BTreeSet<String> {
    let Some(cluster) = host.cluster() else {
        return BTreeSet::new();
    };
    if !host.presence.is_down() {
        return BTreeSet::new();
    }
    let copied = listing.partitions().filter(|log| has_copy(log, loss, cluster) == Some(true));
    let copied: BTreeSet<_> = copied.map(|log| log.dir_name.clone()).collect();
    for entry in &mut loss.entries {
        if entry.cause == Cause::StartupRecovery && copied.contains(&entry.partition) {
            entry.other_copies = Copies::Proved;
        }
    }
    copied
}

/// Returns the problems of the topic settings, and of each log dir that has answered the rules but not the scan.
fn problems_on_host(host: &Host, startup: &StartupFacts, plan: &RecoveryPlan) -> Vec<Problem> {
    // The rules check each key of the configuration, with its line number.
    let encoding = host.candidate.broker.path.as_deref().and_then(hidden_settings);
    let of_topics = host
        .topics()
        .findings
        .iter()
        .filter(|finding| finding.severity > Severity::Routine && encoding.as_ref() != Some(*finding));
    let mut unscanned: HashSet<_> =
        startup.dirs.iter().filter_map(|dir| dir.logs().next().and(Some(&dir.path))).collect();
    for dir in plan.log_dirs.iter().filter(|dir| !dir.partitions.is_empty()) {
        unscanned.remove(&dir.path);
    }
    let causes = host_problems(host, plan).into_iter().filter(|problem| problem.finding.code == FindingCode::LogDir);
    let causes = causes.filter(|problem| problem.dir.iter().any(|dir| unscanned.contains(dir)));
    of_topics.map(|finding| Problem::of_finding(finding, None)).chain(causes).collect()
}
