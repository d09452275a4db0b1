//! Reads the facts from which `crate::check::judge` makes the verdict on a broker.
//!
//! The facts come from the preflight rules, which need no batches, and from a scan of the batches or a mere listing of
//! the files. The module also notes which sources were read, because SAFE TO START needs all of them.
//!
//! Between failed startups, the facts include whether another startup is coming, and what kills them.

use std::collections::{BTreeSet, HashSet};
use std::process::{Command, Stdio};
use std::sync::Arc;

use super::decisions::{OpenDecisions, confirmed_cuts};
use crate::check::crash_loop::recovery_killer;
use crate::check::report::{BrokerState, Stage};
use crate::check::verdict::is_refetched;
use crate::check::{CheckFacts, judge_rules};
use crate::client::KafkaError;
use crate::context::clock;
use crate::engine::Reading;
use crate::host::encoding::hidden_settings;
use crate::host::findings::add_denials;
use crate::host::launch::BrokerService;
use crate::host::{Host, HostBrokerState, VersionBasis};
use crate::log::{Finding, FindingCode, Severity};
use crate::observe::server_log::StartupEnd;
use crate::observe::{StartupAttempt, StartupHistory, SupervisedProgram, protected_program};
use crate::ops::DataOrigin;
use crate::ops::cleanup::{cleaner_shortages, refill_problems};
use crate::ops::cluster::missing::{MissingRecords, replicas};
use crate::ops::deleted::copy_back;
use crate::ops::diagnosis::left_behind_warning;
use crate::ops::leaders::startup::{Leadership, last_copies};
use crate::ops::metadata::{forgotten_topics, stopped_brokers};
use crate::ops::offline::account::{Books, Effort, has_copy};
use crate::ops::preflight::config::LISTENER_OUT_OF_REACH;
use crate::ops::preflight::rules::{half_splits, run_rules};
use crate::ops::scan::host_problems;
use crate::ops::startup::last_stop::last_stop;
use crate::plan::RecoveryPlan;
use crate::plan::loss::{LossAccount, LossCause, OtherCopies, Unchecked};
use crate::plan::preflight::{
    CheckSource, CheckSources, DirListing, Problem, ProblemKind, SourceState, StartupFacts, not_checked,
};
use crate::present::leaders::brokers;
use crate::present::startup::last_stop::LastStop;
use crate::terms::broker_login::{LoginOffer, general_step};
use crate::terms::{CommandLine, TopicPartition, rights};

/// The ms from the last line of a startup to the first line of the next that suggest a supervisor.
const RESTART_PAUSE_MS: std::ops::RangeInclusive<i64> = 300..=60_000;

/// Returns what shows without a scan: the results of the preflight rules, an interrupted job, and the last stop.
pub(crate) fn rule_facts(host: &Host, startup: &StartupFacts) -> CheckFacts {
    let context = host.context();
    let mut facts = run_rules(host, startup);
    facts.broker = match host.broker_state {
        HostBrokerState::Down => BrokerState::Stopped,
        HostBrokerState::Running { .. } => BrokerState::Running,
        HostBrokerState::Unknown { .. } => BrokerState::Unknown,
    };
    facts.evidence.failing_dirs = host.failing_dirs();
    let recovered = startup.dirs.iter().filter(|dir| dir.is_clean() && !dir.was_closed_by_kafka(startup.version));
    facts.recovered_dirs = recovered.map(|dir| dir.path.clone()).collect();
    if !host.broker_state.is_down() {
        return facts;
    }
    // A Kafka container image formats its log dirs before the first start, if all are empty. After a restart, its
    // script has already failed to format them, and only an invalid setting explains that.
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
    let is_lost_log =
        |finding: &Finding| finding.code == FindingCode::MetadataLog && finding.severity >= Severity::Loss;
    if !problems.iter().any(|problem| is_lost_log(&problem.finding)) {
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
        add_restart_series(host, stop, &mut facts.by_rules);
    }
    facts
}

/// The partitions as they were read. If only names and sizes were read, `decisions` has what earlier plans found.
#[derive(Clone, Copy)]
pub(super) struct Scan<'a> {
    pub(super) plan: &'a Arc<RecoveryPlan>,
    pub(super) reading: Reading,
    pub(super) decisions: Option<&'a OpenDecisions>,
}

/// Adds to `facts` what follows from a scan: the records that a start would lose, the risks of this broker becoming
/// leader, the missing records, and the volumes that would fill again. Returns whether the caller must still compare
/// the consumer groups' commits with the log ends, by calling `add_commits`.
pub(super) fn add_scan(facts: &mut CheckFacts, books: &Books<'_>, scan: Scan<'_>) -> bool {
    let context = books.context;
    let host = books.host;
    let plan = &**scan.plan;
    let startup = host.startup();
    facts.stage = Stage::Scanned;
    facts.scan = Some(Arc::clone(scan.plan));
    facts.start_risk = None;
    facts.on_host = problems_on_host(host, &startup, plan);
    let partitions = plan.log_dirs.iter().flat_map(|dir| dir.partitions.iter().map(move |log| (dir, log)));
    let with_findings = partitions.filter(|(_, log)| !log.findings.is_empty());
    let with_findings = with_findings.map(|(dir, log)| (dir.path.as_path(), log.dir_name.as_str()));
    add_denials(&mut facts.evidence.denials, with_findings);

    let (leadership, effort) = match scan.reading {
        Reading::Structure => (Leadership::default(), Effort::Given),
        _ => (Leadership::assess(context, (host, &startup), Some(plan), facts.last_stop.as_ref()), Effort::Full),
    };
    let (mut loss, indexes) = books.account_of_start(plan, effort);
    if !host.broker_state.is_running()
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
    if !host.broker_state.is_down() {
        return BTreeSet::new();
    }
    let copied = listing.partitions().filter(|log| has_copy(log, loss, cluster) == Some(true));
    let copied: BTreeSet<_> = copied.map(|log| log.dir_name.clone()).collect();
    for entry in &mut loss.entries {
        if entry.cause == LossCause::StartupRecovery && copied.contains(&entry.partition) {
            entry.other_copies = OtherCopies::Proved;
        }
    }
    copied
}

/// Returns the problems of the topic settings, and of each log dir that has answered the rules but not the scan.
fn problems_on_host(host: &Host, startup: &StartupFacts, plan: &RecoveryPlan) -> Vec<Problem> {
    // The rules check each key of the configuration, with its line number.
    let encoding = host.candidate.broker.path.as_deref().and_then(hidden_settings);
    let is_reported = |finding: &&Finding| finding.severity > Severity::Routine && encoding.as_ref() != Some(*finding);
    let of_topics = host.topics().findings.iter().filter(is_reported);
    let mut unscanned: HashSet<_> =
        startup.dirs.iter().filter_map(|dir| dir.logs().next().and(Some(&dir.path))).collect();
    for dir in plan.log_dirs.iter().filter(|dir| !dir.partitions.is_empty()) {
        unscanned.remove(&dir.path);
    }
    let causes = host_problems(host, plan).into_iter().filter(|problem| problem.finding.code == FindingCode::LogDir);
    let causes = causes.filter(|problem| problem.dir.iter().any(|dir| unscanned.contains(dir)));
    of_topics.map(|finding| Problem::of_finding(finding, None)).chain(causes).collect()
}

/// Notes in `stop` whether a supervisor is about to start the broker again. If a limit keeps killing Kafka's log
/// recovery, it names that limit in `stop` and in the problem that reports the last stop.
fn add_restart_series(host: &Host, stop: &mut LastStop, problems: &mut [Problem]) {
    let unit = host.candidate.unit.as_deref();
    let by_rhythm = || is_next_due(&stop.series.failed, clock::now().0 - stop.series.written_at?.0);
    stop.series.pending = host.launch.pending_start();
    let is_pending = if stop.series.pending.is_some() { Some(true) } else { host.launch.is_start_pending() };
    let by_engine =
        is_pending.filter(|pending| *pending || !matches!(host.launch.service, Some(BrokerService::Systemd(_))));
    let by_manager = || match &host.launch.service {
        Some(BrokerService::Supervisord(program)) => is_program_due(program),
        _ => unit.and_then(is_restart_pending),
    };
    stop.series.is_restarting = by_engine.or_else(by_manager).or_else(by_rhythm) == Some(true);
    if stop.series.failed.len() <= 1 {
        return;
    }
    let Some(problem) = problems.iter_mut().find(|problem| problem.kind == ProblemKind::LastStop) else {
        return;
    };
    let mut history = StartupHistory::of_stopped(stop.series.failed.clone(), unit);
    // The operator may have ended the last startup early, to get out of the loop.
    let killer = recovery_killer(&history).or_else(|| {
        history.failed.pop().filter(StartupAttempt::was_killed)?;
        recovery_killer(&history)
    });
    if let Some(killer) = killer {
        let next = format!("Raise that limit, or recover offline with {}.", CommandLine::recover());
        stop.text = format!("{killer} {}", stop.text);
        (stop.brief, stop.exception, stop.next) = (Some(killer), None, Some(next.clone()));
        stop.series.is_recovery_killed = true;
        problem.finding.text.clone_from(&stop.text);
        next.clone_into(&mut problem.finding.next);
    }
}

/// Asks systemd whether it is about to restart `unit`.
fn is_restart_pending(unit: &str) -> Option<bool> {
    let output = Command::new(protected_program("systemctl")?)
        .args(["show", "--value", "-p", "SubState,Job", "--", unit])
        .stdin(Stdio::null())
        .output()
        .ok()?;
    let text = String::from_utf8_lossy(&output.stdout);
    // A stopped unit with a job waits for another one, such as krescue-recover.service.
    let is_waiting = text.lines().any(|line| matches!(line, "dead" | "failed"))
        && text.lines().any(|line| line.parse::<std::num::NonZeroU32>().is_ok());
    output.status.success().then(|| is_waiting || text.lines().any(|line| line.starts_with("auto-restart")))
}

/// Asks supervisord whether it has started `program` again, or is about to.
fn is_program_due(program: &SupervisedProgram) -> Option<bool> {
    let output = Command::new(protected_program("supervisorctl")?)
        .args(["status", &program.name])
        // supervisorctl prefers a configuration in the working directory, and loads the code that it names.
        .current_dir("/")
        .stdin(Stdio::null())
        .output()
        .ok()?;
    program.is_due(&String::from_utf8_lossy(&output.stdout))
}

/// Checks whether the last three startups came at regular pauses, and the next is not overdue after `quiet_ms`.
fn is_next_due(failed: &[StartupAttempt], quiet_ms: i64) -> Option<bool> {
    let [first, second, last] = failed.last_chunk()?;
    let pause = |from: &StartupAttempt, to: &StartupAttempt| {
        Some(to.began?.0 - from.began?.0 - from.lasted_ms?).filter(|millis| RESTART_PAUSE_MS.contains(millis))
    };
    let earlier = pause(first, second)?;
    let later = pause(second, last)?;
    let has_signal = |attempt: &StartupAttempt| matches!(attempt.end, StartupEnd::Stopped { .. });
    // The operator sent the last signal if the startup before got none, or ran more than a third longer.
    let was_stopped = has_signal(last) && (!has_signal(second) || last.lasted_ms? * 4 < second.lasted_ms? * 3);
    // Supervisors that back off double the pause.
    Some(!was_stopped && earlier.max(later) <= 3 * earlier.min(later) && quiet_ms < 2 * later)
}

/// Returns which of the sources that SAFE TO START needs were read.
///
/// `facts` has the results of the rules, of the scan and of the comparison with the cluster.
fn start_sources(host: &Host, reading: Reading, facts: &CheckFacts) -> CheckSources {
    let startup = host.startup();
    // A source whose own rule has reported it as unchecked needs no second entry.
    let is_reported = |kind| facts.by_rules.iter().chain(&facts.compared).any(|problem| problem.kind == kind);
    let configuration =
        if is_reported(ProblemKind::ConfigUnchecked) { SourceState::Read } else { host.configuration_state() };
    let listeners = if is_reported(LISTENER_OUT_OF_REACH) { SourceState::OutOfReach } else { SourceState::Read };
    let needs_leaders = reading != Reading::Structure
        && host.context().whose != DataOrigin::Demo
        && facts.loss.unchecked.contains(&Unchecked::Leader)
        && !is_reported(ProblemKind::LeaderUnknown);
    let version = version_check(host).map_or(SourceState::Read, |problem| SourceState::Missing(Box::new(problem)));
    CheckSources::default()
        .with(CheckSource::Batches, batches_state(host, reading))
        .with(CheckSource::Configuration, configuration)
        .with(CheckSource::Listeners, listeners)
        .with(CheckSource::Service, service_state(host))
        .with(CheckSource::KafkaVersion, version)
        .with(CheckSource::FreeSpace, free_space_state(&startup))
        .with(CheckSource::KernelLog, host.kernel_log_state())
        .with(CheckSource::Leaders, if needs_leaders { leaders_state(host, &startup) } else { SourceState::Read })
}

fn batches_state(host: &Host, reading: Reading) -> SourceState {
    if reading != Reading::Structure {
        return SourceState::Read;
    }
    let preflight = CommandLine::preflight();
    let next = match host.broker_state {
        HostBrokerState::Down => format!("Run {preflight} without --structure or --fix."),
        _ => format!("Run {preflight} while the broker is stopped."),
    };
    let unread = not_checked("Batches were not read, so it is unknown whether Kafka would truncate a partition.");
    SourceState::Missing(Box::new(unread.kind(ProblemKind::BatchesUnread).next(next)))
}

fn service_state(host: &Host) -> SourceState {
    let Some(service) = &host.launch.unclear_service else {
        return SourceState::Read;
    };
    SourceState::missing(
        format!("It is unknown whether {service} starts the broker with these log dirs."),
        "Read its start script, and name the log dirs with --config and --log-dirs.",
    )
}

/// Returns a skipped check if the Kafka version is unknown, or is one that krescue was not tested with.
pub(crate) fn version_check(host: &Host) -> Option<Problem> {
    let version = host.version.version;
    if let Some(last) = &host.last_release {
        let text =
            format!("The broker's jars were not found. The checks assume Kafka {version}, because {}.", last.evidence);
        return Some(not_checked(text).next("If another version will start, name it with --kafka-version."));
    }
    if host.version.basis == VersionBasis::Assumed {
        let text = format!("The Kafka version is unknown. The checks assume {version}.");
        return Some(not_checked(text).next("Name the version with --kafka-version."));
    }
    if version.is_compared() {
        return None;
    }
    Some(not_checked(format!("krescue was not tested against Kafka {version}.")))
}

fn free_space_state(startup: &StartupFacts) -> SourceState {
    let Some(dir) = startup.dirs.iter().find(|dir| dir.state == DirListing::Listed && dir.volume.is_none()) else {
        return SourceState::Read;
    };
    let text = format!("The free space of {} could not be read.", dir.path.display());
    SourceState::missing(text, rights::access_advice())
}

/// A follower deletes the records that its leader lacks, so each running leader must have been compared with it.
fn leaders_state(host: &Host, startup: &StartupFacts) -> SourceState {
    let partitions: Vec<_> = startup.logs().filter_map(|(_, log)| log.current_partition()).collect();
    if let Some(topic) = hidden_topic(host, &partitions) {
        return SourceState::missing(
            format!("The cluster does not describe topic {topic} to krescue, so its leaders were not asked."),
            match host.login_offer() {
                LoginOffer::Nothing => {
                    "Pass --command-config FILE with a login that has the Describe permission on all topics.".to_owned()
                }
                LoginOffer::Permissions | LoginOffer::Connection => general_step(),
            },
        );
    }
    let silent = silent_brokers(host, &partitions);
    if silent.is_empty() {
        return SourceState::Read;
    }
    let next = if host.has_cluster_answer() {
        format!("Run {} to see the state of the leaders, then check again.", CommandLine::replicas())
    } else if host.login_offer() == LoginOffer::Connection {
        general_step()
    } else {
        "Name a running broker with --bootstrap HOST:PORT, and add --command-config FILE if it needs a login."
            .to_owned()
    };
    let text = format!(
        "There is no answer from {}, so it is unknown what this broker would truncate to follow its leaders.",
        brokers(silent)
    );
    SourceState::missing(text, next)
}

/// Returns the brokers that may lead one of `partitions`, and were not compared with this broker.
fn silent_brokers(host: &Host, partitions: &[&TopicPartition]) -> BTreeSet<i32> {
    if let Some(cluster) = host.cluster() {
        let uncompared = partitions.iter().filter(|partition| !cluster.comparisons.contains_key(**partition));
        let leaders = uncompared.filter_map(|partition| cluster.metadata.partitions.get(*partition)?.leader);
        return leaders.filter(|leader| Some(*leader) != host.node_id()).collect();
    }
    let holders = host.holders();
    let others: BTreeSet<i32> = partitions.iter().filter_map(|partition| holders(partition).others).flatten().collect();
    let Some(image) = &host.topics().image else {
        return others;
    };
    // A stopped broker leads nothing. ZooKeeper has no registration of one.
    let stopped = stopped_brokers(image, &others);
    others.into_iter().filter(|id| image.broker(*id).is_some() && !stopped.contains(id)).collect()
}

/// Returns a topic of `partitions` that the cluster does not list, although it is not known to be deleted.
fn hidden_topic(host: &Host, partitions: &[&TopicPartition]) -> Option<String> {
    let cluster = host.cluster()?;
    let unlisted = partitions.iter().filter(|partition| !cluster.metadata.partitions.contains_key(**partition));
    let unlisted: BTreeSet<_> = unlisted.map(|partition| partition.topic.clone()).collect();
    let first = unlisted.first()?.clone();
    let names = Vec::from_iter(unlisted);
    let answer = cluster.ask_again(|client| async move { client.metadata(Some(&names)).await });
    let Some(Ok(answer)) = answer else {
        return Some(first);
    };
    let (topic, _) = answer.refused.into_iter().find(|(_, error)| *error != KafkaError::UNKNOWN_TOPIC_OR_PARTITION)?;
    Some(topic)
}
