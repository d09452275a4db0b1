//! Reads the facts from which `crate::check::judge` makes the verdict on a broker.
//!
//! The facts come from the preflight rules, which need no batches, and from a scan of the batches or a mere listing of
//! the files (`Reading::Structure`). The module also notes which sources were read: SAFE TO START needs all of them.
//!
//! Between failed startups, the facts include whether another startup is coming, and what kills them.

use std::collections::{BTreeSet, HashSet};
use std::process::{Command, Stdio};
use std::sync::Arc;

use super::decisions::{OpenDecisions, confirmed_cuts};
use crate::check::crash_loop::describe_recovery_kills;
use crate::check::report::{BrokerState, ReportStage};
use crate::check::verdict::is_refetched;
use crate::check::{CheckFacts, judge_rule_problems};
use crate::client::KafkaError;
use crate::context::clock;
use crate::engine::Reading;
use crate::host::encoding::encoding_warning;
use crate::host::findings::add_denials;
use crate::host::launch::BrokerService;
use crate::host::{Host, HostBrokerState, VersionBasis};
use crate::log::{Finding, FindingCode, Severity};
use crate::observe::server_log::StartupEnd;
use crate::observe::{StartupAttempt, StartupHistory, SupervisedProgram, protected_program};
use crate::ops::DataOrigin;
use crate::ops::cleanup::{cleaner_shortages, refill_problems};
use crate::ops::cluster::missing::{MissingRecords, replicas};
use crate::ops::deleted::copy_back_advice;
use crate::ops::diagnosis::left_behind_warning;
use crate::ops::leaders::startup::{Leadership, last_copy_problems};
use crate::ops::metadata::{forgotten_topics_problem, stopped_brokers};
use crate::ops::offline::account::{AccountBuilder, AccountEffort, leader_has_cut_records};
use crate::ops::preflight::config::LISTENER_OUT_OF_REACH;
use crate::ops::preflight::rules::{run_rules, unfinished_job_problems};
use crate::ops::scan::host_problems;
use crate::ops::startup::last_stop::explain_last_stop;
use crate::plan::RecoveryPlan;
use crate::plan::loss::{LossAccount, LossCause, OtherCopies, Unchecked};
use crate::plan::preflight::{
    CheckSource, CheckSources, DirListing, Problem, ProblemKind, SourceState, StartupFacts, not_checked,
};
use crate::present::leaders::brokers_text;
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
    if is_about_to_be_formatted(host, startup, &facts.rule_problems) {
        facts.evidence.about_to_be_formatted = startup.dirs.iter().map(|dir| dir.path.clone()).collect();
    }
    let problems = &mut facts.rule_problems;
    problems.splice(0..0, unfinished_job_problems(context, host).unwrap_or_default());
    // A metadata log that is already reported as lost needs no second problem about the topics that it lacks.
    let is_lost_log =
        |finding: &Finding| finding.code == FindingCode::MetadataLog && finding.severity >= Severity::Loss;
    if !problems.iter().any(|problem| is_lost_log(&problem.finding)) {
        problems.extend(forgotten_topics_problem(context, host, startup));
    }
    problems.extend(left_behind_warning(host, startup));
    if let Some((stop, stop_problems)) =
        explain_last_stop(host, startup, &judge_rule_problems(problems, &facts.evidence))
    {
        // Each goes before the other problems of its severity.
        for problem in stop_problems.into_iter().rev() {
            let at = problems.iter().position(|other| other.finding.severity <= problem.finding.severity);
            problems.insert(at.unwrap_or(problems.len()), problem);
        }
        facts.last_stop = Some(stop);
    }
    facts
}

/// Checks whether a Kafka container image will format the log dirs. An image that writes its configuration from
/// variables (`settings_prefix`) formats empty log dirs on its first run. If they are still empty after a restart, the
/// formatting has failed, and it counts as pending only if an invalid setting explains the failure.
fn is_about_to_be_formatted(host: &Host, startup: &StartupFacts, problems: &[Problem]) -> bool {
    let are_empty = startup.dirs.iter().all(|dir| dir.entries.iter().all(|entry| entry.name == "lost+found"));
    let launch = &host.launch;
    let is_first_run =
        || launch.pending_start().is_some() && launch.last_container_run().is_none_or(|run| run.restarts == 0);
    let mut findings = problems.iter().map(|problem| &problem.finding);
    let has_invalid_setting =
        findings.any(|finding| finding.code == FindingCode::ConfigInvalid && finding.severity == Severity::Fatal);
    are_empty && launch.settings_prefix().is_some() && (has_invalid_setting || is_first_run())
}

/// Works like [`rule_facts`], and also finds out whether a supervisor keeps restarting the broker.
pub(super) fn facts_before_scan(host: &Host) -> CheckFacts {
    let mut facts = rule_facts(host, &host.startup_facts());
    if let Some(stop) = &mut facts.last_stop {
        add_restart_series(host, stop, &mut facts.rule_problems);
    }
    facts
}

/// The partitions as they were read. If only names and sizes were read, `decisions` has what earlier plans found.
#[derive(Clone, Copy)]
pub(super) struct ScannedLogs<'a> {
    pub(super) plan: &'a Arc<RecoveryPlan>,
    pub(super) reading: Reading,
    pub(super) decisions: Option<&'a OpenDecisions>,
}

/// Adds to `facts` what follows from a scan: the records that a start would lose, the risks of this broker becoming
/// leader, the missing records, and the volumes that would fill again. Returns whether the caller must still compare
/// the consumer groups' commits with the log ends, by calling `add_commits`.
pub(super) fn add_scan(facts: &mut CheckFacts, builder: &AccountBuilder<'_>, scan: ScannedLogs<'_>) -> bool {
    let &AccountBuilder { context, host, .. } = builder;
    let plan = &**scan.plan;
    let startup = host.startup_facts();
    facts.stage = ReportStage::Scanned;
    facts.scan = Some(Arc::clone(scan.plan));
    // The provisional risk of a start is shown only while the scan runs.
    facts.start_risk = None;
    facts.host_problems = problems_on_host(host, &startup, plan);
    let partitions = plan.log_dirs.iter().flat_map(|dir| dir.partitions.iter().map(move |log| (dir, log)));
    let with_findings = partitions.filter(|(_, log)| !log.findings.is_empty());
    let with_findings = with_findings.map(|(dir, log)| (dir.path.as_path(), log.dir_name.as_str()));
    add_denials(&mut facts.evidence.denials, with_findings);

    let (leadership, effort) = match scan.reading {
        Reading::Structure => (Leadership::default(), AccountEffort::NoReads),
        _ => (Leadership::assess(context, (host, &startup), Some(plan), facts.last_stop.as_ref()), AccountEffort::Full),
    };
    let (mut loss, index_check) = builder.account_of_start(plan, effort);
    if !host.broker_state.is_running()
        && let Some(decisions) = scan.decisions
    {
        facts.stored_plan_problems = decisions.problems();
        decisions.add_counts_to(&mut loss);
    }
    let evidence = &mut facts.evidence;
    // These are the partitions that this broker cannot lead, and that have no leader to compare them with.
    evidence.uncompared_followers = leadership.cannot_lead;
    evidence.confirmed_cuts = confirmed_cuts(host, plan, &mut loss).unwrap_or_default();
    evidence.refetched =
        plan.partitions().filter(|log| is_refetched(log, &loss)).map(|log| log.dir_name.clone()).collect();
    if scan.reading == Reading::Structure {
        evidence.unflushed_on_leader = mark_copies_on_leaders(host, plan, &mut loss);
    }

    let missing = MissingRecords::for_verdict(context, host, &startup, Some(plan), facts.last_stop.as_ref());
    let shortages = cleaner_shortages(host, &startup, &facts.pressure, scan.reading != Reading::Structure);
    facts.cleaner_needs = shortages.iter().map(|shortage| shortage.need.clone()).collect();
    let mut refills: Vec<_> = shortages.into_iter().filter_map(|shortage| shortage.warning).collect();
    refills.extend(refill_problems(host, &startup, &facts.pressure));
    facts.comparison_problems =
        [last_copy_problems(context, Some(plan), &loss), leadership.problems, refills, missing.problems].concat();
    facts.comparison_problems.extend(index_check.problems);
    facts.comparison_problems.extend(replicas::empty_leader_problem(
        host,
        &startup,
        &loss,
        &evidence.uncompared_followers,
    ));
    evidence.compared_gaps = missing.compared_gaps;
    evidence.accepted_ends = missing.accepted_ends;
    loss.merge_compared(missing.losses);
    if let Some((problem, saved)) = copy_back_advice(host, &loss, &facts.rule_problems) {
        facts.comparison_problems.push(problem);
        evidence.quarantined = saved;
    }
    loss.merge(leadership.losses);
    facts.loss = loss;
    facts.sources = sources_of_verdict(host, scan.reading, facts);
    facts.sources.unread_txn_segments = index_check.unread_segments;
    missing.awaits_commits
}

/// Adds the commits of the consumer groups that are beyond a log end. Returns how many problems that has added.
pub(super) fn add_commits(facts: &mut CheckFacts, host: &Host, plan: &RecoveryPlan) -> usize {
    let missing = MissingRecords::by_commits(host.context(), host, &host.startup_facts(), plan);
    if !missing.problems.is_empty() {
        facts.loss.merge(missing.losses);
        facts.evidence.accepted_ends.extend(missing.accepted_ends);
        facts.comparison_problems.extend_from_slice(&missing.problems);
    }
    missing.problems.len()
}

/// Returns the partitions of a stopped broker whose leaders have what startup would delete, and marks that in `loss`.
fn mark_copies_on_leaders(host: &Host, listing: &RecoveryPlan, loss: &mut LossAccount) -> BTreeSet<String> {
    let Some(cluster) = host.cluster() else {
        return BTreeSet::new();
    };
    let is_stopped = host.broker_state.is_down();
    let copied =
        listing.partitions().filter(|log| is_stopped && leader_has_cut_records(log, loss, cluster) == Some(true));
    let copied: BTreeSet<_> = copied.map(|log| log.dir_name.clone()).collect();
    for entry in &mut loss.entries {
        if entry.cause == LossCause::StartupRecovery && copied.contains(&entry.partition) {
            entry.other_copies = OtherCopies::Proved;
        }
    }
    copied
}

/// Returns the problems of the topic settings, and of each log dir that the rules could list but the scan could not.
fn problems_on_host(host: &Host, startup: &StartupFacts, plan: &RecoveryPlan) -> Vec<Problem> {
    // The warning about the configuration's encoding is left out, because the rules report each key with its line.
    let encoding = host.candidate.broker.path.as_deref().and_then(encoding_warning);
    let is_reported = |finding: &&Finding| finding.severity > Severity::Routine && encoding.as_ref() != Some(*finding);
    let topic_findings = host.topics().findings.iter().filter(is_reported);
    let mut unscanned_dirs: HashSet<_> =
        startup.dirs.iter().filter_map(|dir| dir.logs().next().and(Some(&dir.path))).collect();
    for dir in plan.log_dirs.iter().filter(|dir| !dir.partitions.is_empty()) {
        unscanned_dirs.remove(&dir.path);
    }
    let causes = host_problems(host, plan).into_iter().filter(|problem| problem.finding.code == FindingCode::LogDir);
    let causes = causes.filter(|problem| problem.dir.iter().any(|dir| unscanned_dirs.contains(dir)));
    topic_findings.map(|finding| Problem::from_finding(finding, None)).chain(causes).collect()
}

/// Notes in `stop` whether a supervisor is about to start the broker again. If a limit keeps killing Kafka's log
/// recovery, it names that limit in `stop` and in the problem that reports the last stop.
fn add_restart_series(host: &Host, stop: &mut LastStop, problems: &mut [Problem]) {
    stop.series.pending_start = host.launch.pending_start();
    stop.series.is_restarting = stop.series.pending_start.is_some() || is_restart_coming(host, stop);
    if stop.series.failed.len() <= 1 {
        return;
    }
    let Some(problem) = problems.iter_mut().find(|problem| problem.kind == ProblemKind::LastStop) else {
        return;
    };
    let mut history = StartupHistory::of_stopped(stop.series.failed.clone(), host.candidate.unit.as_deref());
    // The operator may have ended the last startup early, to get out of the loop.
    let kill_text = describe_recovery_kills(&history).or_else(|| {
        history.failed.pop().filter(StartupAttempt::was_killed)?;
        describe_recovery_kills(&history)
    });
    if let Some(kill_text) = kill_text {
        let next = format!("Raise that limit, or recover offline with {}.", CommandLine::recover());
        stop.text = format!("{kill_text} {}", stop.text);
        stop.brief = Some(kill_text);
        stop.exception = None;
        stop.next = Some(next.clone());
        stop.series.is_recovery_killed = true;
        problem.finding.text.clone_from(&stop.text);
        next.clone_into(&mut problem.finding.next);
    }
}

/// Asks the container's engine and then the service manager. Without an answer, the timing of the failures decides.
fn is_restart_coming(host: &Host, stop: &LastStop) -> bool {
    let service = &host.launch.service;
    // systemd can start a container that its engine would leave stopped.
    let is_under_systemd = matches!(service, Some(BrokerService::Systemd(_)));
    if let Some(is_pending) = host.launch.is_start_pending()
        && (is_pending || !is_under_systemd)
    {
        return is_pending;
    }
    let by_manager = match service {
        Some(BrokerService::Supervisord(program)) => will_supervisord_restart(program),
        _ => host.candidate.unit.as_deref().and_then(will_systemd_restart),
    };
    let by_timing = || looks_like_restart_loop(&stop.series.failed, clock::now().0 - stop.series.log_written_at?.0);
    by_manager.or_else(by_timing) == Some(true)
}

fn will_systemd_restart(unit: &str) -> Option<bool> {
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
fn will_supervisord_restart(program: &SupervisedProgram) -> Option<bool> {
    let output = Command::new(protected_program("supervisorctl")?)
        .args(["status", &program.name])
        // supervisorctl prefers a configuration in the working directory, and loads the code that it names.
        .current_dir("/")
        .stdin(Stdio::null())
        .output()
        .ok()?;
    program.is_about_to_start(&String::from_utf8_lossy(&output.stdout))
}

/// Checks whether the last three startups came at regular pauses, and the next is not overdue after `quiet_ms`.
fn looks_like_restart_loop(failed: &[StartupAttempt], quiet_ms: i64) -> Option<bool> {
    let [first, second, last] = failed.last_chunk()?;
    let pause = |from: &StartupAttempt, to: &StartupAttempt| {
        Some(to.began?.0 - from.began?.0 - from.lasted_ms?).filter(|millis| RESTART_PAUSE_MS.contains(millis))
    };
    let first_pause = pause(first, second)?;
    let last_pause = pause(second, last)?;
    let has_signal = |attempt: &StartupAttempt| matches!(attempt.end, StartupEnd::Stopped { .. });
    // The operator sent the last signal if the startup before got none, or ran more than a third longer.
    let was_stopped = has_signal(last) && (!has_signal(second) || last.lasted_ms? * 4 < second.lasted_ms? * 3);
    // Supervisors that back off double the pause.
    let is_regular = first_pause.max(last_pause) <= 3 * first_pause.min(last_pause);
    Some(!was_stopped && is_regular && quiet_ms < 2 * last_pause)
}

/// Returns which of the sources that SAFE TO START needs were read.
///
/// `facts` has the results of the rules, of the scan and of the comparison with the cluster.
fn sources_of_verdict(host: &Host, reading: Reading, facts: &CheckFacts) -> CheckSources {
    let startup = host.startup_facts();
    // If a rule has reported a source as unchecked, it counts as `Read` here, so that it is not reported twice.
    // `OutOfReach` means that even a healthy host does not show the source, so SAFE TO START remains possible.
    let is_reported =
        |kind| facts.rule_problems.iter().chain(&facts.comparison_problems).any(|problem| problem.kind == kind);
    let configuration =
        if is_reported(ProblemKind::ConfigUnchecked) { SourceState::Read } else { host.configuration_state() };
    let listeners = if is_reported(LISTENER_OUT_OF_REACH) { SourceState::OutOfReach } else { SourceState::Read };
    let needs_leaders = reading != Reading::Structure
        && host.context().data_origin != DataOrigin::Demo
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
    let Some(service) = &host.launch.ambiguous_service else {
        return SourceState::Read;
    };
    SourceState::missing(
        format!("It is unknown whether {service} starts the broker with these log dirs."),
        "Read its start script, and name the log dirs with --config and --log-dirs.",
    )
}

/// Returns a skipped check if the Kafka version is unknown, inferred from the last run, or not tested with krescue.
pub(crate) fn version_check(host: &Host) -> Option<Problem> {
    let version = host.version.version;
    if let Some(last) = &host.last_release {
        let text =
            format!("The broker's jars were not found. The checks assume Kafka {version}, because {}.", last.evidence);
        return Some(not_checked(text).next("If another version will start, name it with --kafka-version."));
    }
    if host.version.basis == VersionBasis::Guessed {
        let text = format!("The Kafka version is unknown. The checks assume {version}.");
        return Some(not_checked(text).next("Name the version with --kafka-version."));
    }
    if version.is_compared() {
        return None;
    }
    Some(not_checked(format!("krescue was not tested against Kafka {version}.")))
}

fn free_space_state(startup: &StartupFacts) -> SourceState {
    let Some(dir) = startup.dirs.iter().find(|dir| dir.listing == DirListing::Listed && dir.volume.is_none()) else {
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
    let uncompared = uncompared_leaders(host, &partitions);
    if uncompared.is_empty() {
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
        brokers_text(uncompared)
    );
    SourceState::missing(text, next)
}

/// Returns the brokers that may lead one of `partitions`, and were not compared with this broker.
fn uncompared_leaders(host: &Host, partitions: &[&TopicPartition]) -> BTreeSet<i32> {
    if let Some(cluster) = host.cluster() {
        let uncompared = partitions.iter().filter(|partition| !cluster.comparisons.contains_key(**partition));
        let leaders = uncompared.filter_map(|partition| cluster.metadata.partitions.get(*partition)?.leader);
        return leaders.filter(|leader| Some(*leader) != host.node_id()).collect();
    }
    let holders = host.holders_lookup();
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
    let answer = cluster.query_again(|client| async move { client.metadata(Some(&names)).await });
    let Some(Ok(answer)) = answer else {
        return Some(first);
    };
    let (topic, _) =
        answer.topic_errors.into_iter().find(|(_, error)| *error != KafkaError::UNKNOWN_TOPIC_OR_PARTITION)?;
    Some(topic)
}
