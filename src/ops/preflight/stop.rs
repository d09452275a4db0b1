//! Checks the consequences of stopping a broker, and of losing one of its log dirs.

use std::path::Path;

use super::config::{LISTENER_OUT_OF_REACH, LISTENER_UNCONFIRMED, other_log_dirs_in_use, own_voter_problem};
use super::rules::startup_problems;
use super::{edited_retention, isr_peers, voter_stop};
use crate::check::verdict::{fails_next_startup, is_unreadable};
use crate::client::Address;
use crate::host::Host;
use crate::host::launch::BrokerService;
use crate::host::pod::Pod;
use crate::host::ports::{Ports, controllers, has_role};
use crate::log::Severity;
use crate::ops::deleted::removed_before_stop;
use crate::ops::diagnosis::{flapping_before_stop, quorum};
use crate::ops::service::removal;
use crate::ops::startup::probe::starting_process;
use crate::ops::{Context, OpError};
use crate::plan::preflight::{
    CheckSource, CheckSources, Grace, Problem, SourceState, StartupFacts, StopEvidence, StopObjection, StopReport,
    StopVerdict, check_failed, failed_verdict, judge_stop, stop_risks, unknown_isr, without_metadata,
};
use crate::present::text::{duration, finding_sentence};
use crate::terms::{IoFailure, TopicPartition};

/// The result of a check.
#[derive(Debug)]
pub(crate) struct Checked {
    /// A sentence that begins with the verdict.
    pub(crate) headline: String,
    pub(crate) problems: Vec<Problem>,
}

/// Checks a shutdown. `grace_seconds` replaces the timeout of the broker's unit.
pub(crate) fn check_shutdown(context: &Context, host: &Host, grace_seconds: Option<u64>) -> StopReport {
    let facts = host.startup();
    let mut stop = host.stop_facts();
    if let Some(seconds) = grace_seconds {
        let source = "--grace".to_owned();
        stop.grace = Grace::Seconds { seconds, source };
    } else if let Some(BrokerService::Supervisord(program)) = &host.launch.service {
        let seconds = program.stop_seconds;
        let source = "stopwaitsecs of supervisord".to_owned();
        stop.grace = Grace::Seconds { seconds, source };
    } else if let Some(seconds) = host.launch.pod.and_then(Pod::grace_seconds) {
        stop.grace = Grace::Seconds { seconds, source: "terminationGracePeriodSeconds of the pod".to_owned() };
    } else if let Some((seconds, unit)) = host.launch.container_stop_seconds() {
        stop.grace = Grace::Seconds {
            seconds,
            source: format!("{}'s timeout in {unit}", host.launch.engine_container().unwrap_or_default().0.name()),
        };
    }
    let mut by_rules = stop_risks(&facts, &stop);
    let next_startup = next_startup_problems(host, &facts);
    let log_dirs = log_dirs_state(&next_startup);
    if log_dirs != SourceState::Read {
        // The notes hold times that were computed from the readable files only.
        by_rules.retain(|problem| problem.finding.severity > Severity::Routine);
    }
    let (of_quorum, controllers) = match lost_quorum(host) {
        Some(lost) => (Some(lost), SourceState::Read),
        None => voter_stop::check(host),
    };
    let never = |problem| StopObjection { verdict: StopVerdict::DoNotStop, problem };
    let not_yet = |problem| StopObjection { verdict: StopVerdict::NotYet, problem };
    let mut objections = Vec::from_iter(removed_before_stop(context, host).map(never));
    for problem in removal::problems(host) {
        let is_loss = problem.finding.severity == Severity::Loss;
        objections.push(if is_loss { never(problem) } else { not_yet(problem) });
    }
    objections.extend(flapping_before_stop(context, host, stop.min_isr).map(not_yet));
    objections.extend(of_quorum);
    objections.extend(failing_restart(host, &next_startup));
    objections.extend(doubtful_restart(host, &next_startup));
    objections
        .extend(other_log_dirs_in_use(host).into_iter().chain(edited_retention::problem(host, &facts)).map(not_yet));
    let sources = CheckSources::default()
        .with(CheckSource::LogDirs, log_dirs)
        .with(CheckSource::Metadata, metadata_state(host, &facts))
        .with(CheckSource::Peers, isr_peers::state(host, &facts))
        .with(CheckSource::Configuration, host.configuration_state())
        .with(CheckSource::Controllers, controllers);
    judge_stop(StopEvidence { by_rules, objections, sources })
}

/// Returns the problems of the next startup. A running broker keeps its connection to the controllers, so only a new one
/// shows whether the addresses in its configuration work. [`voter_stop`] asks those of a controller.
fn next_startup_problems(host: &Host, facts: &StartupFacts) -> Vec<Problem> {
    let broker = &host.candidate.broker;
    if !host.presence.is_running() || has_role(broker, "controller") {
        return startup_problems(host, facts);
    }
    let controllers = controllers(broker, Ports::Try);
    let refused = controllers.iter().filter(|controller| controller.refused.is_some());
    let refused: Vec<_> = refused.flat_map(|controller| Address::parse(&controller.address)).collect();
    if refused.is_empty() || !refused.iter().all(|address| host.launch.reaches_alike(address)) {
        return startup_problems(host, facts);
    }
    let mut facts = facts.clone();
    facts.config.controllers = controllers;
    startup_problems(host, &facts)
}

/// Returns what krescue could not confirm about the listeners and the address of a running node.
fn doubtful_restart(host: &Host, next_startup: &[Problem]) -> Vec<StopObjection> {
    if !host.presence.is_running() {
        return Vec::new();
    }
    let of_kind = |kind| next_startup.iter().filter(move |problem| problem.kind == kind).cloned();
    let doubts = of_kind(LISTENER_UNCONFIRMED).chain(own_voter_problem(host));
    let doubts = doubts.map(|problem| StopObjection { verdict: StopVerdict::WithCare, problem });
    let notes = of_kind(LISTENER_OUT_OF_REACH).map(|problem| StopObjection { verdict: StopVerdict::Safe, problem });
    doubts.chain(notes).collect()
}

/// A running broker deletes files while they are read, so a file that is gone does not count.
fn log_dirs_state(next_startup: &[Problem]) -> SourceState {
    let is_gone = |problem: &Problem| problem.finding.failure() == Some(IoFailure::NOT_FOUND);
    match next_startup.iter().find(|problem| is_unreadable(problem) && !is_gone(problem)) {
        Some(problem) => SourceState::Missing(Box::new(problem.clone().severity(Severity::Warning))),
        None => SourceState::Read,
    }
}

/// The ISRs must be complete and current. A broker that hangs or is cut off still has those of its last fetch.
fn metadata_state(host: &Host, facts: &StartupFacts) -> SourceState {
    let problem = if let Some(problem) = without_metadata(facts) {
        problem
    } else if host.metadata_log_state() != SourceState::Read {
        unknown_isr("a part of the metadata log could not be read")
    } else if let Some(seconds) = quorum::outdated_seconds(host) {
        unknown_isr(&format!("this node has received no metadata for {}", duration(seconds)))
    } else {
        return SourceState::Read;
    };
    SourceState::Missing(Box::new(problem))
}

/// Warns if the running broker would not come back.
fn failing_restart(host: &Host, next_startup: &[Problem]) -> Option<StopObjection> {
    if !host.presence.is_running() {
        return None;
    }
    let mut problem = next_startup.iter().find(|problem| fails_next_startup(problem))?.clone();
    problem.finding.cause = None;
    problem.finding.text =
        format!("The next startup needs a repair first. {}", finding_sentence(&problem.finding.text));
    Some(StopObjection { verdict: StopVerdict::WithCare, problem: problem.severity(Severity::Warning) })
}

/// Only a controller can move the leaders of a broker that shuts down.
fn lost_quorum(host: &Host) -> Option<StopObjection> {
    let is_serving = host.presence.is_running() && starting_process(host).is_err();
    if !is_serving {
        return None;
    }
    let lost = quorum::diagnose(host)?;
    Some(voter_stop::objection(StopVerdict::NotYet, lost.reason.clone(), lost.step_text()))
}

/// Reports what was on the failed log dir `dir`, and what to do about it.
///
/// # Errors
///
/// A usage error if `dir` is not one of the broker's log dirs.
pub(crate) fn check_failed_dir(host: &Host, dir: &Path) -> Result<Checked, OpError> {
    let facts = host.startup();
    let absolute = std::path::absolute(dir).unwrap_or_else(|_| dir.to_owned());
    let mut log_dirs = facts.dirs.iter().map(|log_dir| &log_dir.path);
    let view = host.launch.view();
    let known = log_dirs.clone().find(|path| **path == absolute || path.as_path() == dir);
    let known = known.or_else(|| log_dirs.find(|path| view.path(path) == dir));
    let failed = known.unwrap_or(&absolute);
    let problems = check_failed(&facts, failed, &view).map_err(|cause| {
        OpError::usage(format!("--failed: {cause}"))
            .hint("Spell the path as in log.dirs, and name server.properties with --config.")
    })?;
    let is_current = host.presence.is_running()
        && metadata_state(host, &facts) == SourceState::Read
        && isr_peers::state(host, &facts) == SourceState::Read;
    let is_copied = |partition: &TopicPartition| match host.cluster() {
        Some(cluster) => cluster.has_peer_in_sync(partition),
        None => is_current,
    };
    Ok(Checked { headline: failed_verdict(&facts, failed, is_copied), problems })
}
