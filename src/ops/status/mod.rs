//! Reports the state of a broker from names, sizes, checkpoints and locks.
//!
//! The status binds no port, and asks the cluster only about this broker's partitions. It reads batch headers only of a
//! stopped broker: before a suspected gap, and on request at each log end.

pub(crate) mod crash_cost;
mod log_ends;
pub(crate) mod merge;
pub(crate) mod textfile;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::check::health::diagnosis::{Harm, is_replaced};
use crate::check::report::HostReport;
use crate::engine::{JobState, JobSummary, LiveStore, list_jobs};
use crate::host::broken_dir;
use crate::host::ports::{is_dedicated_controller, node_noun};
use crate::host::{Host, Presence};
use crate::log::Severity;
use crate::observe::BootReport;
use crate::observe::server_log::BootPhase;
use crate::ops::check::{CheckObserver, Checked, Depth, OpenDecisions, check, exit_of, version_check};
use crate::ops::diagnosis::FROZEN;
use crate::ops::listing::metadata_lines;
use crate::ops::offline::killed_job_advice;
use crate::ops::scan::host_problems;
use crate::ops::startup::probe::StartupProbe;
use crate::ops::verify::skipped::unchecked_bytes;
use crate::ops::{Context, Exit, OpError, clock};
use crate::plan::RecoveryPlan;
use crate::plan::loss::LossAccount;
use crate::plan::preflight::{Problem, StartupFacts, crash_cost};
use crate::present::controller::ControllerStatus;
use crate::present::health::unreachable_text;
use crate::present::start_verdict::start_headline;
use crate::present::startup::summary::status_boot;
use crate::present::status::situation::{failure, pending_text, state_text};
use crate::present::status::{
    KnownDamage, PreflightCounts, ShutdownState, Status, StatusLogDir, StatusMetadata, segment_bytes,
};
use crate::present::{account, admin, startup};
use crate::terms::{CommandLine, FileError, Timestamp};

/// Whether the end of each partition is read. Only `status --merge` needs it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LogEnds {
    Read,
    Skip,
}

/// A status, and what only its text and its metrics show.
#[derive(Debug)]
pub(crate) struct StatusReport {
    pub(crate) status: Status,
    /// Whether the broker is running, starting or stopped, as a sentence.
    pub(crate) state_text: String,
    /// The problems that are more than harmless notes, and the assumption about the Kafka version if one was made.
    pub(crate) problems: Vec<Problem>,
    pub(crate) exit: Exit,
    pub(crate) host: HostReport,
    facts: Arc<StartupFacts>,
}

/// Checks the names and sizes of a broker, and adds its totals and its unfinished work.
///
/// # Errors
///
/// Those of [`check`].
pub(crate) fn inspect(
    context: &Context,
    host: &Host,
    log_ends: LogEnds,
    observer: &mut dyn CheckObserver,
) -> Result<StatusReport, OpError> {
    let facts = host.startup();
    let mut checked = check(host, Depth::Structure, observer)?;
    let report = &checked.report;
    let listing = checked.plan.as_deref().ok_or_else(|| OpError::failed("the log dirs were not listed"))?;
    checked.by_rules.retain(|problem| !report.is_own_lock(problem));
    let is_shown = |problem: &&Problem| problem.finding.severity > Severity::Routine && !report.is_own_lock(problem);
    let shown = report.problems.iter().filter(is_shown).cloned();
    let problems: Vec<_> = shown.chain(version_check(host)).collect();
    let is_sick = report.diagnoses.iter().any(|diagnosis| diagnosis.harm < Harm::Note)
        || report.health.iter().any(|health| health.needs_attention);
    let exit = if is_sick { Exit::Findings } else { exit_of(&problems) };
    let of_start = (!host.presence.is_running()).then_some(report);
    let unreadable = host.unreadable_dirs(&facts);

    let is_controller = is_dedicated_controller(&host.candidate.broker);
    let (state, progress) = match (&checked.probe, host.presence.pid()) {
        (StartupProbe::Starting(report), _) => (starting_text(report), Some(status_boot(report))),
        (_, Some(pid)) if report.diagnoses.iter().any(|diagnosis| diagnosis.code == FROZEN) => {
            (format!("The {} is frozen (pid {pid}).", node_noun(&host.candidate.broker)), None)
        }
        (_, Some(pid)) if is_controller => (format!("The controller is running (pid {pid})."), None),
        _ if let Some(start) = report.pending_start() => (pending_text(start), None),
        _ if is_controller && host.presence.is_down() && unreadable.is_empty() => {
            ("The controller is stopped.".to_owned(), None)
        }
        _ => (state_text(&host.presence.summary(), listing, &unreadable), None),
    };
    let reads_ends = log_ends == LogEnds::Read && unreadable.is_empty();
    let ends = reads_ends.then(|| log_ends::ends(host, &facts)).flatten();
    let total = |sum: u64| unreadable.is_empty().then_some(sum);
    let partitions = || listing.partitions();
    let state_dir = context.settings.state_dir.as_ref().map(|dir| &dir.value);
    let jobs = state_dir.and_then(|dir| list_jobs(dir).ok()).unwrap_or_default();
    let running = jobs.iter().filter(|job| job.state == JobState::Running);
    let status = Status {
        situation: alarm(host, &checked).unwrap_or_else(|| state.clone()),
        verdict: of_start.map(|report| report.assessment.verdict),
        label: report.label(),
        verdict_text: of_start.map(start_headline),
        damaged: report.problems.iter().filter_map(KnownDamage::of).collect(),
        logs: total(partitions().count() as u64),
        segments: total(partitions().map(|log| log.segments.len() as u64).sum()),
        bytes: total(partitions().map(segment_bytes).sum()),
        scan_bytes: total(partitions().map(|log| log.scan_bytes).sum()),
        unreadable: unreadable.iter().map(|path| path.display().to_string()).collect(),
        findings: (host_problems(host, listing).len() + partitions().flat_map(|log| &log.findings).count()) as u64,
        preflight: PreflightCounts::of(&checked.by_rules),
        crash_cost_bytes: total(crash_cost(&facts, host.presence.is_running())),
        unchecked_bytes: unchecked_bytes(host).try_into().ok(),
        undecided_asks: checked.decisions.as_ref().and_then(OpenDecisions::count),
        booting: checked.probe.is_starting(),
        container_state: report.pending_start().map(|start| start.phase),
        boot: progress,
        not_seen: not_checked(host, report, &facts, ends.is_some()),
        metadata: metadata(host),
        controller: report.controller().map(ControllerStatus::of),
        dirs: log_dirs(host, listing, &unreadable),
        running_jobs: running.map(|job| job.id.to_string()).collect(),
        killed_job: jobs.last().and_then(|job| killed_job(context, job)),
        in_force: [
            state_dir.map_or_else(Vec::new, |dir| active_changes(dir, report)),
            crate::ops::admin::throttle::reminders(context),
            crate::ops::admin::pending::reminders(context, host),
        ]
        .concat(),
        ends,
        vote: reads_ends.then(|| log_ends::vote(host, &facts)).flatten(),
        exit: exit.code(),
    };
    Ok(StatusReport { status, state_text: state, problems, exit, host: checked.report, facts })
}

fn starting_text(report: &BootReport) -> String {
    if report.phase == BootPhase::Starting && report.refused == 0 {
        return "The broker is starting, and has not begun to load its partitions.".to_owned();
    }
    let progress = startup::status::sentence(report, &jiff::tz::TimeZone::system());
    format!("The broker is starting: {progress}.")
}

/// Returns what matters more than the broker's state: an open decision, or a reason why startup fails.
fn alarm(host: &Host, checked: &Checked) -> Option<String> {
    let mut open = LossAccount::default();
    open.merge(checked.decisions.iter().flat_map(|decision| decision.loss.clone()));
    let reason = account::outlook(&open, None).into_iter().next();
    let danger = reason.map(|reason| format!("{}: {reason}", checked.report.assessment.verdict.label()));
    match (&host.presence, danger) {
        (Presence::Running { .. }, _) | (Presence::Unknown { .. }, None) => None,
        (_, Some(danger)) => Some(format!("{danger}. Choose a repair with {}.", CommandLine::recover())),
        (Presence::Down, None) => {
            failure(node_noun(&host.candidate.broker), &checked.by_rules, &checked.report.problems)
        }
    }
}

/// Says how to continue or undo `job`, if it was killed.
fn killed_job(context: &Context, job: &JobSummary) -> Option<String> {
    let state_dir = &context.settings.state_dir.as_ref()?.value;
    (job.state == JobState::Killed).then(|| {
        let advice = killed_job_advice(context, state_dir, &job.spec);
        format!("Job {}: {advice}", job.id)
    })
}

fn log_dirs(host: &Host, listing: &RecoveryPlan, unreadable: &[PathBuf]) -> Vec<StatusLogDir> {
    let usable = listing.log_dirs.iter().map(|dir| {
        let totals = StatusLogDir::of(dir, listing.kafka_version);
        if unreadable.contains(&dir.path) { totals.without_sizes() } else { totals }
    });
    let broken = host.broken.iter().map(|error| {
        let (dir, FileError { message: cause, .. }) = broken_dir(error);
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
fn metadata(host: &Host) -> Option<StatusMetadata> {
    let node = host.topics().node.as_ref();
    if node.is_none() && !host.topics().is_zookeeper {
        return None;
    }
    let quorum = node.and_then(|node| node.quorum.as_ref()?.as_ref().ok());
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
    let store = LiveStore::new(state_dir);
    let now = clock::now();
    store
        .temporary_changes()
        .iter()
        .filter(|saved| !is_replaced(&report.diagnoses, &saved.hash))
        .map(|saved| admin::reminder(&saved.plan, Timestamp(saved.since), now))
        .chain(store.unreadable())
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
    if let Presence::Unknown { why } = &host.presence {
        lines.push(format!("It is unknown whether the broker is running: {why}."));
    }
    if host.presence.is_running() {
        lines.extend(report.health.as_ref().and_then(unreachable_text));
    } else if host.topics().is_zookeeper {
        lines.push(format!(
            "ZooKeeper and the other replicas were not checked. {} checks them.",
            CommandLine::preflight()
        ));
    } else if facts.image.is_none() {
        lines.push("The other replicas are unknown: the metadata log was not read.".to_owned());
    }
    if host.context().settings.state_dir.is_none() {
        lines.push("Jobs and plans were not checked: there is no state dir.".to_owned());
    }
    for dir in &facts.dirs {
        let unreadable = dir.partitions.iter().filter(|log| log.unreadable.is_some());
        let count = unreadable.count() as u64;
        if count > 0 {
            let partitions = crate::present::text::plural(count, "partition", "partitions");
            let dir = dir.path.display();
            lines.push(format!("{partitions} in {dir} could not be read."));
        }
    }
    lines
}
