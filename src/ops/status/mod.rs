//! Reports the state of a broker from names, sizes, checkpoints and locks.
//!
//! The status binds no port, and asks the cluster only about this broker's partitions. It reads batch headers only of a
//! stopped broker: where a segment seems to be missing, and on request at each log end. `status --merge` compares those
//! log ends, and each node's quorum state, between stopped brokers.

pub(crate) mod crash_cost;
pub(crate) mod merge;
pub(crate) mod textfile;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::check::health::diagnosis::{Harm, is_setting_replaced};
use crate::check::report::HostReport;
use crate::engine::{AdminStore, JobState, JobSummary, list_jobs, read_follower_logs};
use crate::format::quorum_state::QuorumState;
use crate::host::ports::{has_role, is_dedicated_controller, node_noun};
use crate::host::{Host, HostBrokerState, dir_and_error};
use crate::log::Severity;
use crate::metadata::{MetadataImage, PartitionImage};
use crate::observe::StartupReport;
use crate::observe::server_log::StartupPhase;
use crate::ops::admin::{apply_balance, pending_limits};
use crate::ops::check::{
    CheckDepth, CheckObserver, CheckedHost, OpenDecisions, check, exit_for_problems, version_check,
};
use crate::ops::diagnosis::FROZEN;
use crate::ops::listing::metadata_lines;
use crate::ops::next_step::Proposal;
use crate::ops::offline::killed_job_advice;
use crate::ops::scan::host_problems;
use crate::ops::startup::probe::StartupProbe;
use crate::ops::verify::unchecked_bytes;
use crate::ops::{Context, Exit, OpError, clock};
use crate::plan::loss::LossAccount;
use crate::plan::preflight::{DirListing, LogDirFacts, Problem, StartupFacts, crash_scan_bytes};
use crate::plan::{HostVote, RecoveryPlan, ReplicaEnd};
use crate::present::broker_verdict::{start_headline, unreachable_text};
use crate::present::controller::ControllerStatus;
use crate::present::startup::progress::status_startup;
use crate::present::status::{
    BrokerStatus, KnownDamage, PreflightCounts, ShutdownState, StatusLogDir, StatusMetadata, pending_text,
    segment_bytes, state_text, stopped_failure_text,
};
use crate::present::text::plural;
use crate::present::{account, admin, startup};
use crate::terms::{CommandLine, FileError, LeaderEpoch, Timestamp};

/// Whether the end of each partition is read. Only `status --merge` needs it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LogEnds {
    Read,
    Skip,
}

/// A status, and what only its text and its metrics show.
#[derive(Debug)]
pub(crate) struct StatusReport {
    pub(crate) status: BrokerStatus,
    /// Whether the broker is running, starting or stopped, as a sentence.
    pub(crate) state_text: String,
    /// The problems that are more than harmless notes, and the assumption about the Kafka version if one was made.
    pub(crate) problems: Vec<Problem>,
    pub(crate) exit: Exit,
    pub(crate) host_report: HostReport,
    pub(crate) proposal: Proposal,
    facts: Arc<StartupFacts>,
}

/// Builds the result of `krescue status`: the check of file names and sizes, the totals, and unfinished work such as
/// killed jobs and temporary changes to the cluster.
pub(crate) fn inspect(
    context: &Context,
    host: &Host,
    log_ends: LogEnds,
    observer: &mut dyn CheckObserver,
) -> Result<StatusReport, OpError> {
    let facts = host.startup_facts();
    let mut checked = check(host, CheckDepth::Structure, observer)?;
    let report = &checked.report;
    let listing = checked.scan.as_deref().ok_or_else(|| OpError::failed("the log dirs were not listed"))?;
    // `by_rules` has the problems that the preflight rules found. That the running broker holds its own lock matters
    // only to someone who would start it.
    checked.by_rules.retain(|problem| !report.is_own_lock(problem));
    let is_shown = |problem: &&Problem| problem.finding.severity > Severity::Routine && !report.is_own_lock(problem);
    let shown = report.problems.iter().filter(is_shown).cloned();
    let problems: Vec<_> = shown.chain(version_check(host)).collect();
    // `Harm` sorts the worst first.
    let is_unhealthy = report.diagnoses.iter().any(|diagnosis| diagnosis.harm < Harm::Note)
        || report.health.iter().any(|health| health.needs_attention);
    let exit = if is_unhealthy { Exit::Findings } else { exit_for_problems(&problems) };
    let start_report = (!host.broker_state.is_running()).then_some(report);
    let unreadable = host.unreadable_dirs(&facts);

    let process_state = process_text(host, &checked, listing, &unreadable);
    let reads_ends = log_ends == LogEnds::Read && unreadable.is_empty() && host.broker_state.is_down();
    let ends = reads_ends.then(|| partition_ends(host, &facts));
    // A sum over only the readable log dirs would mislead.
    let total = |sum: u64| unreadable.is_empty().then_some(sum);
    let partitions = || listing.partitions();
    let state_dir = context.state_path();
    let jobs = state_dir.and_then(|dir| list_jobs(dir).ok()).unwrap_or_default();
    let running = jobs.iter().filter(|job| job.state == JobState::Running);
    let status = BrokerStatus {
        situation: alarm_text(host, &checked).unwrap_or_else(|| process_state.clone()),
        verdict: start_report.map(|report| report.assessment.verdict),
        label: report.label(),
        verdict_text: start_report.map(start_headline),
        damaged: report.problems.iter().filter_map(KnownDamage::of).collect(),
        logs: total(partitions().count() as u64),
        segments: total(partitions().map(|log| log.segments.len() as u64).sum()),
        bytes: total(partitions().map(segment_bytes).sum()),
        scan_bytes: total(partitions().map(|log| log.scan_bytes).sum()),
        unreadable: unreadable.iter().map(|path| path.display().to_string()).collect(),
        findings: (host_problems(host, listing).len() + partitions().flat_map(|log| &log.findings).count()) as u64,
        preflight: PreflightCounts::of(&checked.by_rules),
        crash_cost_bytes: total(crash_scan_bytes(&facts, host.broker_state.is_running())),
        unchecked_bytes: unchecked_bytes(host).try_into().ok(),
        undecided_asks: checked.open_decisions.as_ref().and_then(OpenDecisions::count),
        is_starting: checked.probe.is_starting(),
        container_state: report.pending_start().map(|start| start.phase),
        startup: match &checked.probe {
            StartupProbe::Starting(progress) => Some(status_startup(progress)),
            _ => None,
        },
        not_seen: not_checked(host, report, &facts, ends.is_some()),
        metadata: metadata_status(host),
        controller: report.controller().map(ControllerStatus::of),
        dirs: log_dir_statuses(host, listing, &unreadable),
        running_jobs: running.map(|job| job.id.to_string()).collect(),
        killed_job: jobs.last().and_then(|job| killed_job_text(context, job)),
        in_force: [
            state_dir.map_or_else(Vec::new, |dir| active_changes(dir, report)),
            apply_balance::reminders(context),
            pending_limits::reminders(context, host),
        ]
        .concat(),
        ends,
        vote: reads_ends.then(|| quorum_vote(host, &facts)).flatten(),
        exit: exit.code(),
    };
    let proposal = checked.proposal.unwrap_or(Proposal::NOTHING);
    Ok(StatusReport { status, state_text: process_state, problems, exit, host_report: checked.report, proposal, facts })
}

/// Says in one sentence whether the broker is starting, frozen, running or stopped.
fn process_text(host: &Host, checked: &CheckedHost, listing: &RecoveryPlan, unreadable: &[PathBuf]) -> String {
    if let StartupProbe::Starting(progress) = &checked.probe {
        return starting_text(progress);
    }
    let is_controller = is_dedicated_controller(&host.candidate.broker);
    let is_frozen = checked.report.diagnoses.iter().any(|diagnosis| diagnosis.code == FROZEN);
    let is_known_stopped = host.broker_state.is_down() && unreadable.is_empty();
    match (host.broker_state.pid(), checked.report.pending_start()) {
        (Some(pid), _) if is_frozen => format!("The {} is frozen (pid {pid}).", node_noun(&host.candidate.broker)),
        (Some(pid), _) if is_controller => format!("The controller is running (pid {pid})."),
        (_, Some(start)) => pending_text(start),
        _ if is_controller && is_known_stopped => "The controller is stopped.".to_owned(),
        _ => state_text(&host.broker_state.summary(), listing, unreadable),
    }
}

fn starting_text(report: &StartupReport) -> String {
    // `refused` counts how often the controller has rejected the broker's registration.
    if report.phase == StartupPhase::Starting && report.refused == 0 {
        return "The broker is starting, and has not begun to load its partitions.".to_owned();
    }
    let progress = startup::progress::progress_line(report, &jiff::tz::TimeZone::system());
    format!("The broker is starting: {progress}.")
}

/// Returns the sentence that replaces the broker's state in the status: a data loss for which the operator has yet to
/// choose a repair, or a reason why the startup fails. A running broker has none.
fn alarm_text(host: &Host, checked: &CheckedHost) -> Option<String> {
    let mut undecided = LossAccount::default();
    undecided.merge(checked.open_decisions.iter().flat_map(|decision| decision.loss.clone()));
    let reason = account::loss_statements(&undecided, None).into_iter().next();
    let danger = reason.map(|reason| format!("{}: {reason}", checked.report.assessment.verdict.label()));
    match (&host.broker_state, danger) {
        (HostBrokerState::Running { .. }, _) | (HostBrokerState::Unknown { .. }, None) => None,
        (_, Some(danger)) => Some(format!("{danger}. Choose a repair with {}.", CommandLine::recover())),
        (HostBrokerState::Down, None) => {
            stopped_failure_text(node_noun(&host.candidate.broker), &checked.by_rules, &checked.report.problems)
        }
    }
}

/// Says how to continue or undo `job`, if it was killed.
fn killed_job_text(context: &Context, job: &JobSummary) -> Option<String> {
    let state_dir = context.state_path()?;
    (job.state == JobState::Killed).then(|| {
        let advice = killed_job_advice(context, state_dir, &job.spec);
        format!("Job {}: {advice}", job.id)
    })
}

fn log_dir_statuses(host: &Host, listing: &RecoveryPlan, unreadable: &[PathBuf]) -> Vec<StatusLogDir> {
    let usable = listing.log_dirs.iter().map(|dir| {
        let totals = StatusLogDir::of(dir, listing.kafka_version);
        if unreadable.contains(&dir.path) { totals.without_sizes() } else { totals }
    });
    let broken = host.log_dir_errors.iter().map(|error| {
        let (dir, FileError { message: cause, .. }) = dir_and_error(error);
        StatusLogDir {
            dir: dir.map_or_else(String::new, |dir| dir.display().to_string()),
            state: ShutdownState::Unreadable,
            is_recovered: false,
            shown: (0, 0),
            logs: None,
            segments: None,
            bytes: None,
            scan_bytes: None,
            cause: Some(cause),
        }
    });
    usable.chain(broken).collect()
}

/// Returns the cluster metadata on disk, or `None` if nothing is known about it.
fn metadata_status(host: &Host) -> Option<StatusMetadata> {
    let node = host.topics().node.as_ref();
    if node.is_none() && !host.topics().is_zookeeper {
        return None;
    }
    let quorum = node.and_then(|node| node.quorum_state.as_ref()?.as_ref().ok());
    let voters = node.and_then(|node| node.voters.as_ref());
    let bootstrap = node.and_then(|node| node.bootstrap.as_ref());
    let as_of = node.and_then(|node| node.as_of);
    Some(StatusMetadata {
        mode: if node.is_some() { "kraft" } else { "zookeeper" },
        next_offset: as_of.map(|(offset, _)| offset.0),
        timestamp: as_of.and_then(|(_, at)| (at != Timestamp::NONE).then(|| at.rfc3339())),
        features: as_of.and(node).map(|node| node.features.clone()),
        leader_id: quorum.map(|quorum| quorum.leader_id).filter(|id| *id >= 0),
        leader_epoch: quorum.map(|quorum| quorum.leader_epoch.0),
        voters: voters.map(|(ids, _)| ids.clone()),
        voters_source: voters.map(|(_, source)| source.label()),
        bootstrap_file: bootstrap.map(|bootstrap| bootstrap.file.clone()),
        bootstrap_features: bootstrap.and_then(|bootstrap| bootstrap.features.clone().ok()),
        text: metadata_lines(host),
    })
}

/// Describes the changes to running clusters that were made from this host and have not been restored.
fn active_changes(state_dir: &Path, report: &HostReport) -> Vec<String> {
    let store = AdminStore::new(state_dir);
    let now = clock::now();
    store
        .temporary_changes()
        .iter()
        .filter(|saved| !is_setting_replaced(&report.diagnoses, &saved.hash))
        .map(|saved| admin::reminder_text(&saved.plan, Timestamp(saved.since), now))
        .chain(store.unreadable_change_warnings())
        .collect()
}

/// Returns a sentence for each thing that this inspection could not check.
fn not_checked(host: &Host, report: &HostReport, facts: &StartupFacts, read_ends: bool) -> Vec<String> {
    let read = if read_ends {
        "names, sizes, small files and the last batch headers of each partition"
    } else {
        "names, sizes and small files"
    };
    let mut lines = vec![format!("Batches were not checked. Only {read} were read.")];
    if !nix::unistd::geteuid().is_root() {
        lines.push("This user may not see the processes and files of other users.".to_owned());
    }
    if let HostBrokerState::Unknown { reason } = &host.broker_state {
        lines.push(format!("It is unknown whether the broker is running: {reason}."));
    }
    if host.broker_state.is_running() {
        lines.extend(report.health.as_ref().and_then(unreachable_text));
    } else if host.topics().is_zookeeper {
        let preflight = CommandLine::preflight();
        lines.push(format!("ZooKeeper and the other replicas were not checked. {preflight} checks them."));
    } else if facts.image.is_none() {
        lines.push("The other replicas are unknown: the metadata log was not read.".to_owned());
    }
    if host.context().settings.state_dir.is_none() {
        lines.push("Jobs and plans were not checked: there is no state dir.".to_owned());
    }
    for dir in &facts.dirs {
        let unreadable = dir.partitions.iter().filter(|log| log.list_error.is_some());
        let count = unreadable.count() as u64;
        if count > 0 {
            let partitions = plural(count, "partition", "partitions");
            lines.push(format!("{partitions} in {} could not be read.", dir.path.display()));
        }
    }
    lines
}

/// Returns the end of each partition of a stopped broker. It reads the batch headers after the last index entry.
fn partition_ends(host: &Host, facts: &StartupFacts) -> Vec<ReplicaEnd> {
    let image = facts.image.as_ref();
    let logs = read_follower_logs(host.disk(), &host.log_dirs).into_iter();
    let ends = logs.map(|(partition, replica)| ReplicaEnd {
        isr: image.and_then(|image| image.partition(&partition)).map(|state| state.isr.to_vec()),
        elr: image.and_then(|image| image.partition(&partition)).map_or_default(eligible_leaders),
        topic: partition.topic,
        partition: partition.partition,
        topic_id: replica.topic_id,
        dir: replica.log_dir.display().to_string(),
        leader_epoch: replica.log.epochs.latest().unwrap_or(LeaderEpoch(-1)),
        log_end_offset: replica.log.log_end,
        recovered_first: replica.needs_recovery,
    });
    ends.collect()
}

/// Returns the brokers outside the ISR that the controller may elect once the ISR is empty: the eligible leader
/// replicas (ELR). If the ISR and the ELR are both empty already, it returns the last known ELR.
fn eligible_leaders(partition: &PartitionImage) -> Vec<i32> {
    if partition.isr.is_empty() { partition.leader_candidates().to_vec() } else { partition.elr.to_vec() }
}

/// Returns a stopped node's state in the controller quorum, or `None` unless its metadata log is readable or lost.
fn quorum_vote(host: &Host, facts: &StartupFacts) -> Option<HostVote> {
    let inspection = host.topics().log_inspection.as_ref().and_then(|log| log.result.as_ref().ok());
    let replayed = inspection.map(|log| &log.replayed);
    let empty = is_metadata_log_lost(facts).then(MetadataImage::default);
    // The image that Kafka would load is preferred, because krescue can read more of a damaged log than Kafka does.
    let image = replayed.and_then(|replayed| replayed.image.as_ref()).or(facts.image.as_deref()).or(empty.as_ref())?;
    let is_understood = replayed.is_none_or(|replayed| !replayed.has_unknown_records());
    let topics = image.topics().map(|(_, topic)| (topic.topic_id, topic.partitions.numbered().len()));
    let state = facts.dirs.iter().find_map(|dir| QuorumState::parse(dir.quorum_state.bytes()?).ok());
    let in_quorum_state = state.as_ref().map(|state| state.current_voters.clone());
    let in_config = || {
        let text = host.candidate.broker.properties.get("controller.quorum.voters")?;
        let id = |voter: &str| voter.split_once('@')?.0.trim().parse().ok();
        text.split(',').map(id).collect::<Option<Vec<i32>>>()
    };
    let with_source = |voters: Option<Vec<i32>>, source: &'static str| {
        let voters = voters.filter(|voters| !voters.is_empty())?;
        Some((voters, source))
    };
    // With a dynamic quorum, the voters are in the metadata log and no longer in `quorum-state`.
    let (mut voters, source) = with_source(Some(image.voters.clone()), "the metadata log")
        .or_else(|| with_source(in_quorum_state, "quorum-state"))
        .or_else(|| with_source(in_config(), "controller.quorum.voters"))
        .unwrap_or_default();
    voters.sort_unstable();
    Some(HostVote {
        voters,
        voters_source: source.to_owned(),
        quorum_epoch: state.map_or(LeaderEpoch(-1), |state| state.leader_epoch),
        log_epoch: image.epoch,
        log_end_offset: image.next_offset,
        is_controller: has_role(&host.candidate.broker, "controller"),
        topics: is_understood.then(|| topics.collect()),
        deleted_topics: replayed.iter().flat_map(|replayed| replayed.deleted_topics.keys().copied()).collect(),
    })
}

/// Checks whether a KRaft node's metadata dir could be listed, and has no metadata log.
fn is_metadata_log_lost(facts: &StartupFacts) -> bool {
    let lacks_log = |home: &LogDirFacts| home.listing == DirListing::Listed && home.metadata_log().is_none();
    facts.config.is_kraft() && facts.metadata_log_dir().is_some_and(lacks_log)
}
