//! Checks the consequences of stopping a broker (`preflight --stop`), and of losing one of its log dirs (`--failed`).
//!
//! It collects *objections*, each a problem with a verdict such as "not yet", and `judge_stop` decides from them.
//!
//! The brokers that take over must be up. The ISR does not show that: a broker stays in it for some seconds after a
//! crash, and for good if only its listener is cut off. The controller quorum must outlast the stop of this node. An
//! edit of `server.properties` that makes the next startup delete records gets a warning.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use tokio::task::JoinSet;

use super::config::{LISTENER_OUT_OF_REACH, LISTENER_UNCONFIRMED, dropped_log_dirs_problem, own_voter_problem};
use super::rules::startup_problems;
use crate::check::verdict::{fails_next_startup, is_unreadable};
use crate::check::voters::{StopEffect, VoterAnswer, Voters};
use crate::client::Address;
use crate::format::quantity::short_list;
use crate::host::Host;
use crate::host::config_edits::ConfigEdits;
use crate::host::launch::BrokerService;
use crate::host::pod::Pod;
use crate::host::ports::{PortCheck, has_role, probe_controllers};
use crate::log::{FindingCode, Severity};
use crate::metadata::LogConfig;
use crate::ops::cluster::connection::{BlockingClient, lacks_controller_login};
use crate::ops::deleted::removed_before_stop;
use crate::ops::diagnosis::flapping_before_stop;
use crate::ops::diagnosis::outage::{self, ask_through_broker};
use crate::ops::metadata::stopped_brokers;
use crate::ops::quorum::VoterClients;
use crate::ops::retention::EffectiveConfig;
use crate::ops::service::container;
use crate::ops::startup::probe::starting_process;
use crate::ops::{Context, DataOrigin, OpError};
use crate::plan::preflight::{
    CheckSource, CheckSources, PartitionFacts, Problem, SourceState, StartupFacts, StopObjection, StopReport,
    StopTimeout, StopVerdict, failed_dir_problems, failed_dir_verdict, judge_stop, missing_metadata_warning,
    not_checked, stop_problem, stop_risks, unknown_isr_warning,
};
use crate::present::text::{bytes, duration, finding_sentence, plural, topic_list};
use crate::terms::{CommandLine, IoFailure, TopicPartition};

#[derive(Debug)]
pub(crate) struct FailedDirCheck {
    /// A sentence that begins with the verdict.
    pub(crate) headline: String,
    pub(crate) problems: Vec<Problem>,
}

/// Checks a shutdown. `grace_seconds` replaces the timeout of the broker's unit.
pub(crate) fn check_shutdown(context: &Context, host: &Host, grace_seconds: Option<u64>) -> StopReport {
    let facts = host.startup_facts();
    let mut stop = host.stop_facts();
    if let Some((seconds, source)) = stop_timeout(host, grace_seconds) {
        stop.grace = StopTimeout::Seconds { seconds, source };
    }
    let mut risks = stop_risks(&facts, &stop);
    let next_startup = next_startup_problems(host, &facts);
    let log_dirs = log_dirs_state(&next_startup);
    if log_dirs != SourceState::Read {
        // Drop the routine notes. Their time estimates would cover only the readable files.
        risks.retain(|problem| problem.finding.severity > Severity::Routine);
    }
    let (quorum_objection, controllers) = match lost_quorum_objection(host) {
        Some(lost) => (Some(lost), SourceState::Read),
        None => check_voter_stop(host),
    };
    let do_not_stop = |problem| StopObjection { verdict: StopVerdict::DoNotStop, problem };
    let not_yet = |problem| StopObjection { verdict: StopVerdict::NotYet, problem };
    let mut objections = Vec::from_iter(removed_before_stop(context, host).map(do_not_stop));
    for problem in container::removal_problems(host) {
        let is_loss = problem.finding.severity == Severity::Loss;
        objections.push(if is_loss { do_not_stop(problem) } else { not_yet(problem) });
    }
    objections.extend(flapping_before_stop(context, host, stop.min_isr).map(not_yet));
    objections.extend(quorum_objection);
    if host.broker_state.is_running() {
        objections.extend(failing_restart_objection(&next_startup));
        objections.extend(restart_doubts(host, &next_startup));
    }
    objections.extend(dropped_log_dirs_problem(host).map(not_yet));
    objections.extend(edited_retention_problem(host, &facts).map(not_yet));
    let sources = CheckSources::default()
        .with(CheckSource::LogDirs, log_dirs)
        .with(CheckSource::Metadata, metadata_state(host, &facts))
        .with(CheckSource::Peers, isr_peers_state(host, &facts))
        .with(CheckSource::Configuration, host.configuration_state())
        .with(CheckSource::Controllers, controllers);
    judge_stop(risks, objections, &sources)
}

/// Returns the seconds and the source of a timeout that takes precedence over that of the broker's unit.
fn stop_timeout(host: &Host, given: Option<u64>) -> Option<(u64, String)> {
    if let Some(seconds) = given {
        return Some((seconds, "--grace".to_owned()));
    }
    if let Some(BrokerService::Supervisord(program)) = &host.launch.service {
        return Some((program.stop_timeout_seconds, "stopwaitsecs of supervisord".to_owned()));
    }
    if let Some(seconds) = host.launch.pod.and_then(Pod::grace_seconds) {
        return Some((seconds, "terminationGracePeriodSeconds of the pod".to_owned()));
    }
    let (seconds, unit) = host.launch.container_stop_seconds()?;
    Some((seconds, format!("{}'s timeout in {unit}", host.launch.engine_container().unwrap_or_default().0.name())))
}

/// Returns the problems of the next startup. A running broker keeps its connection to the controllers, so only a new
/// connection shows whether its configured addresses work. For a controller, [`check_voter_stop`] tests them.
fn next_startup_problems(host: &Host, facts: &StartupFacts) -> Vec<Problem> {
    let broker = &host.candidate.broker;
    if !host.broker_state.is_running() || has_role(broker, "controller") {
        return startup_problems(host, facts);
    }
    let controllers = probe_controllers(broker, PortCheck::Probe);
    let refused = controllers.iter().filter(|controller| controller.connect_error.is_some());
    let refused: Vec<_> = refused.flat_map(|controller| Address::parse(&controller.address)).collect();
    // A refusal counts only if krescue connects through the same network as the broker.
    if refused.is_empty() || !refused.iter().all(|address| host.launch.shares_route_to(address)) {
        return startup_problems(host, facts);
    }
    let mut facts = facts.clone();
    facts.config.controllers = controllers;
    startup_problems(host, &facts)
}

/// Returns what krescue could not confirm about the listeners and the address of a running node. An *unconfirmed*
/// listener may fail. One that is *out of reach* cannot be checked even on a healthy host, so it is only a note.
fn restart_doubts(host: &Host, next_startup: &[Problem]) -> Vec<StopObjection> {
    let of_kind = |kind| next_startup.iter().filter(move |problem| problem.kind == kind).cloned();
    let doubts = of_kind(LISTENER_UNCONFIRMED).chain(own_voter_problem(host));
    let doubts = doubts.map(|problem| StopObjection { verdict: StopVerdict::WithCare, problem });
    let notes = of_kind(LISTENER_OUT_OF_REACH).map(|problem| StopObjection { verdict: StopVerdict::Safe, problem });
    doubts.chain(notes).collect()
}

/// Returns whether the log dirs were fully read. A file that is gone does not count, as a running broker deletes some.
fn log_dirs_state(next_startup: &[Problem]) -> SourceState {
    let is_gone = |problem: &Problem| problem.finding.io_failure() == Some(IoFailure::NOT_FOUND);
    match next_startup.iter().find(|problem| is_unreadable(problem) && !is_gone(problem)) {
        Some(problem) => SourceState::Missing(Box::new(problem.clone().severity(Severity::Warning))),
        None => SourceState::Read,
    }
}

/// Returns whether this node's metadata has complete and current ISRs. A broker that hangs has only old ones.
fn metadata_state(host: &Host, facts: &StartupFacts) -> SourceState {
    let problem = if let Some(problem) = missing_metadata_warning(facts) {
        problem
    } else if host.metadata_log_state() != SourceState::Read {
        unknown_isr_warning("a part of the metadata log could not be read")
    } else if let Some(seconds) = outage::outdated_metadata_seconds(host) {
        unknown_isr_warning(&format!("this node has received no metadata for {}", duration(seconds)))
    } else {
        return SourceState::Read;
    };
    SourceState::Missing(Box::new(problem))
}

/// Warns if the running broker would not come back.
fn failing_restart_objection(next_startup: &[Problem]) -> Option<StopObjection> {
    let mut problem = next_startup.iter().find(|problem| fails_next_startup(problem))?.clone();
    problem.finding.cause = None;
    problem.finding.text =
        format!("The next startup needs a repair first. {}", finding_sentence(&problem.finding.text));
    Some(StopObjection { verdict: StopVerdict::WithCare, problem: problem.severity(Severity::Warning) })
}

/// Objects to a stop while the quorum is lost, because only a controller can move the broker's leaderships.
fn lost_quorum_objection(host: &Host) -> Option<StopObjection> {
    let is_serving = host.broker_state.is_running() && starting_process(host).is_err();
    if !is_serving {
        return None;
    }
    let lost = outage::diagnose_quorum(host)?;
    Some(voter_objection(StopVerdict::NotYet, lost.reason.clone(), lost.step_text()))
}

/// Reports what was on the failed log dir `dir`, and what to do about it.
pub(crate) fn check_failed_dir(host: &Host, dir: &Path) -> Result<FailedDirCheck, OpError> {
    let facts = host.startup_facts();
    let absolute = std::path::absolute(dir).unwrap_or_else(|_| dir.to_owned());
    let mut log_dirs = facts.dirs.iter().map(|log_dir| &log_dir.path);
    let view = host.launch.broker_view();
    let configured = log_dirs.clone().find(|path| **path == absolute || path.as_path() == dir);
    let configured = configured.or_else(|| log_dirs.find(|path| view.broker_path(path) == dir));
    let failed = configured.unwrap_or(&absolute);
    let problems = failed_dir_problems(&facts, failed, &view).map_err(|cause| {
        OpError::usage(format!("--failed: {cause}"))
            .hint("Spell the path as in log.dirs, and name server.properties with --config.")
    })?;
    let is_isr_current = host.broker_state.is_running()
        && metadata_state(host, &facts) == SourceState::Read
        && isr_peers_state(host, &facts) == SourceState::Read;
    let is_copied = |partition: &TopicPartition| match host.cluster() {
        Some(cluster) => cluster.has_peer_in_sync(partition),
        None => is_isr_current,
    };
    Ok(FailedDirCheck { headline: failed_dir_verdict(&facts, failed, is_copied), problems })
}

/// Returns whether each broker that shares an ISR with this running one has answered.
fn isr_peers_state(host: &Host, facts: &StartupFacts) -> SourceState {
    // Missing metadata is reported as a source of its own.
    let (Some(image), Some(node)) = (&facts.image, facts.config.node_id) else {
        return SourceState::Read;
    };
    let mut peers = BTreeSet::new();
    for (_, _, partition) in image.partitions().filter(|(_, _, partition)| partition.isr.contains(&node)) {
        peers.extend(partition.isr.iter().filter(|id| **id != node));
    }
    if peers.is_empty() || !host.broker_state.is_running() || host.context().data_origin == DataOrigin::Demo {
        return SourceState::Read;
    }
    // A closed port also shows without a login.
    let silent = match stopped_brokers(image, &peers).pop_first() {
        Some(id) => Ok(Some(id)),
        None => first_silent_broker(host, peers),
    };
    match silent {
        Ok(None) => SourceState::Read,
        Ok(Some(id)) => SourceState::Missing(Box::new(unknown_isr_warning(&format!(
            "broker {id} is in the ISR, but does not answer"
        )))),
        Err(error) => SourceState::missing(
            format!("krescue could not ask whether the other brokers are up. Cause: {}.", error.in_one_line()),
            format!("Run {} to see how to connect.", CommandLine::replicas()),
        ),
    }
}

fn first_silent_broker(host: &Host, peers: BTreeSet<i32>) -> Result<Option<i32>, OpError> {
    let connection = BlockingClient::of_host(host)?;
    connection.block_on(async {
        connection.client.metadata(Some(&[])).await?;
        let mut requests = JoinSet::new();
        for id in peers {
            let client = Arc::clone(&connection.client);
            requests.spawn(async move { client.api_versions(id).await.is_err().then_some(id) });
        }
        Ok(requests.join_all().await.into_iter().flatten().min())
    })
}

/// Returns what the controller quorum holds against the stop, and whether the other controllers were checked.
fn check_voter_stop(host: &Host) -> (Option<StopObjection>, SourceState) {
    let names = |ids: &[i32]| short_list(ids.iter().map(|id| format!("controller {id}")), 3);
    match effect_on_quorum(host) {
        StopEffect::Harmless => (None, SourceState::Read),
        StopEffect::EndsQuorum { voters, down } if down.is_empty() => {
            let size = plural(voters as u64, "controller", "controllers");
            let text = format!(
                "A stop would end the controller quorum, because it has only {size}. No leader can be elected until \
                 this node is back."
            );
            let next = "Add controllers, or accept the outage. It is unavoidable with fewer than three.";
            let mut objection = voter_objection(StopVerdict::DoNotStop, text, next.to_owned());
            if voters == 1 {
                // A cluster with one controller is built for this pause, so that must not fail a script.
                objection.verdict = StopVerdict::WithCare;
                objection.problem.finding.severity = Severity::Routine;
            }
            (Some(objection), SourceState::Read)
        }
        StopEffect::EndsQuorum { voters, down } => {
            let text = format!(
                "A stop would end the controller quorum, because {} of {voters} controllers cannot be reached.",
                down.len()
            );
            let next = format!("Bring back {} first.", names(&down));
            (Some(voter_objection(StopVerdict::NotYet, text, next)), SourceState::Read)
        }
        StopEffect::Unconfirmed(ids) => {
            let who = if ids.is_empty() { "the other controllers".to_owned() } else { names(&ids) };
            let text = format!(
                "It is unknown whether enough controllers would remain, because krescue could not check {who}."
            );
            let next = "Check the other controllers. If the cluster needs a login, pass --broker-login or --command-config FILE.";
            // A missing login is no sign of a fault, so it does not change the exit code.
            let lacks_login = lacks_controller_login(host.context(), &host.candidate);
            let severity = if lacks_login { Severity::Routine } else { Severity::Warning };
            (None, SourceState::Missing(Box::new(not_checked(text).severity(severity).next(next))))
        }
    }
}

fn voter_objection(verdict: StopVerdict, text: String, next: String) -> StopObjection {
    StopObjection { verdict, problem: stop_problem(FindingCode::ControllerAway, Severity::Warning, text).next(next) }
}

/// Finds out whether the quorum survives the stop of this node, by asking which of the other voters are up.
fn effect_on_quorum(host: &Host) -> StopEffect {
    if host.broker_state.is_down() || !has_role(&host.candidate.broker, "controller") {
        return StopEffect::Harmless;
    }
    let Some(own_id) = host.node_id() else {
        return StopEffect::Unconfirmed(Vec::new());
    };
    let image = host.topics_with_log().image.as_ref();
    let mut brokers = image.iter().flat_map(|image| image.brokers());
    let mut voters = Voters {
        own_id,
        serves_other_brokers: brokers.any(|(id, broker)| id != own_id && !broker.fenced),
        ..Voters::default()
    };
    let mut listening = Vec::new();
    for (id, controller) in host.probe_voters() {
        if controller.connect_error.is_some() {
            voters.answers.insert(id, VoterAnswer::Unreachable);
        } else {
            voters.answers.insert(id, VoterAnswer::Listening);
            listening.push((id, controller.address));
        }
    }
    // A closed port shows a dead voter at once, and without a login. Only a request shows a frozen one.
    if matches!(voters.stop_effect(), StopEffect::Unconfirmed(_)) {
        let answers = VoterClients::new(host.context(), &host.candidate).ask(&listening);
        voters.answers.extend(answers.silent.iter().map(|id| (*id, VoterAnswer::TimedOut)));
        voters.leader_view = answers.leader_view.ok().or_else(|| ask_through_broker(host)?.ok());
    }
    voters.stop_effect()
}

/// Warns if an edit of `server.properties` makes the next startup delete records.
fn edited_retention_problem(host: &Host, facts: &StartupFacts) -> Option<Problem> {
    let path = host.candidate.broker.path.as_ref()?.display();
    let (edits, running) = match host.config_edits() {
        ConfigEdits::Unchanged => return None,
        ConfigEdits::Unknown => {
            let text =
                "The configuration file changed after the broker started, and the effect on retention is unknown.";
            let next = format!("Run {} before the next start.", CommandLine::preflight());
            return Some(stop_problem(FindingCode::HostAdvice, Severity::Routine, text).next(next));
        }
        ConfigEdits::Compared { edits, in_effect } => (edits, in_effect),
    };
    let mut edited = running.clone();
    for edit in &edits {
        edited.remove(edit.key);
        edited.extend(edit.file_value.clone().map(|value| (edit.key.to_owned(), value)));
    }
    // Builds the topics' settings as if the broker were running with the properties `in_effect`.
    let config = |in_effect| {
        EffectiveConfig::new(host, host.topics()).without_edits(ConfigEdits::Compared { edits: Vec::new(), in_effect })
    };
    let running = config(running);
    let edited = config(edited);
    let mut topics = BTreeSet::new();
    let mut total_bytes = 0;
    for (_, log) in facts.logs() {
        let Some(partition) = log.current_partition() else { continue };
        // A topic is left out if one of its settings is invalid.
        let ((before, None), (after, None)) = (running.for_topic(&partition.topic), edited.for_topic(&partition.topic))
        else {
            continue;
        };
        let extra_bytes = expired_bytes(log, &after, facts).saturating_sub(expired_bytes(log, &before, facts));
        if extra_bytes > 0 {
            topics.insert(partition.topic.as_str());
            total_bytes += extra_bytes;
        }
    }
    if topics.is_empty() {
        return None;
    }
    let text = format!(
        "After a restart, the edited configuration deletes about {} of {}. Edited: {}.",
        bytes(total_bytes),
        topic_list(topics),
        topic_list(edits.iter().map(|edit| edit.key))
    );
    let next = format!("Unless that is intended, revert the edit in {path}");
    Some(stop_problem(FindingCode::HostAdvice, Severity::Warning, text).next(next))
}

/// Estimates the bytes that retention deletes. File times stand in for timestamps, so that no file is opened.
fn expired_bytes(log: &PartitionFacts, config: &LogConfig, facts: &StartupFacts) -> u64 {
    if !config.cleanup_policy.value.deletes() {
        return 0;
    }
    let mut remaining_bytes = log.bytes();
    let segments = log.segments().into_iter().take_while(|segment| {
        remaining_bytes = remaining_bytes.saturating_sub(segment.bytes);
        let age = facts.now.0.saturating_sub(segment.mtime_ns / 1_000_000);
        // A negative value is no limit.
        let is_too_old = (0..age).contains(&config.retention_ms.value);
        is_too_old || u64::try_from(config.retention_bytes.value).is_ok_and(|limit| remaining_bytes >= limit)
    });
    segments.map(|segment| segment.bytes).sum()
}
