//! Finds an outage: a frozen or hung broker, partitions without a leader, or a quorum without an active controller.
//!
//! A growing metadata log proves that the quorum works, so the controllers are asked only once it has stopped growing.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use super::{RunningFacts, last_write};
use crate::check::health::controller::{ControllerAnswer, MAX_SILENCE_SECONDS, NoLeaderView, QuorumFacts};
use crate::check::health::diagnosis::{Diagnosis, Harm};
use crate::context::clock;
use crate::disk::unless_hung;
use crate::format::file_name::HIGH_WATERMARK_CHECKPOINT;
use crate::format::quantity::short_list;
use crate::host::Host;
use crate::host::last_run::modified_at;
use crate::host::ports::{PortCheck, is_dedicated_controller, probe_controllers, voter_addresses};
use crate::observe::ProcessIdentity;
use crate::observe::cluster::Quorum;
use crate::ops::DataOrigin;
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::offline::planning_options;
use crate::ops::quorum::VoterClients;
use crate::ops::startup::catch_up::metadata_dir;
use crate::ops::startup::probe::{StartupProbe, starting_process};
use crate::plan::preflight::SourceState;
use crate::present::leaders::brokers_text;
use crate::present::replication::quorum_lost;
use crate::present::text::{capitalized, duration, plural};
use crate::terms::{CommandLine, Timestamp, rights};

/// The code of the diagnosis of a frozen process.
pub(crate) const FROZEN: &str = "broker_frozen";
/// A controller writes a record every 500 ms, so metadata that is older than this many ms may be outdated.
const MAX_IMAGE_AGE_MS: i64 = 30_000;
/// The default of `replica.high.watermark.checkpoint.interval.ms`.
const DEFAULT_CHECKPOINT_MS: u64 = 5_000;
/// A broker counts as hung once its checkpoint is this overdue. By default, the controller fences it after 9 seconds.
const MIN_HANG_SECONDS: u64 = 20;
/// The name of the threads that write the checkpoints. Linux keeps only its first 15 characters.
const SCHEDULER_THREAD: &str = "kafka-scheduler";

const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// Reports a broker that a signal such as SIGSTOP has frozen. Only the process state shows that, because a frozen
/// broker does not fetch the metadata record that fences it.
pub(super) fn diagnose_frozen(facts: &RunningFacts<'_>) -> Option<Diagnosis> {
    // A startup may have been frozen to keep it from truncating, and has its own verdict.
    let is_frozen = |pid: &u32| ProcessIdentity::is_suspended(Path::new("/proc"), *pid) && has_started(facts.host);
    let pid = facts.pid.filter(is_frozen)?;
    let (node, reason) = if is_dedicated_controller(&facts.host.candidate.broker) {
        ("controller", "A signal has frozen the controller, so it takes no part in the quorum.")
    } else {
        (
            "broker",
            "A signal has frozen the broker, so it serves no clients. The cluster counts it as down once its session expires.",
        )
    };
    let step = format!("Resume it, unless it was frozen on purpose: kill -CONT {pid}");
    let brief = format!("resume the {node}: kill -CONT {pid}");
    Some(Diagnosis::new(FROZEN, Harm::Outage, reason, step).with_dashboard_step(None, brief))
}

fn has_started(host: &Host) -> bool {
    matches!(starting_process(host), Err(StartupProbe::NotStarting))
}

/// Finds a JVM that hangs, which needs neither a peer nor a login.
///
/// Two independent threads write all the time: one the metadata log, and one the high watermarks. A lost quorum stops
/// only the first. A stalled data disk may stop only the second, whose thread then waits in the kernel.
pub(super) fn diagnose_hung(facts: &RunningFacts<'_>) -> Option<Diagnosis> {
    let host = facts.host;
    let checkpoints = host.log_dirs.iter().map(|dir| dir.join(HIGH_WATERMARK_CHECKPOINT));
    let written_at = checkpoints.filter_map(|file| unless_hung(&file, modified_at)?).max()?;
    // Kafka writes that file only after its startup, and only while it has partitions.
    if written_at < facts.started_at? || facts.own_partitions().next().is_none() {
        return None;
    }
    let setting = host.candidate.broker.properties.get("replica.high.watermark.checkpoint.interval.ms");
    let interval_ms = setting.map_or(Ok(DEFAULT_CHECKPOINT_MS), |value| value.trim().parse()).ok()?;
    let min_seconds = MIN_HANG_SECONDS + interval_ms / 1000;
    let seconds = facts.now.seconds_since(written_at);
    if seconds < min_seconds || !has_started(host) {
        return None;
    }
    let reason = if ProcessIdentity::waits_for_disk(Path::new("/proc"), facts.pid?, SCHEDULER_THREAD) {
        format!("The broker hangs on a disk: it has been unable to write its checkpoints for {}.", duration(seconds))
    } else {
        let seconds = seconds.min(silent_seconds(host)?);
        if seconds < min_seconds {
            return None;
        }
        format!(
            "The broker hangs: it has written neither its metadata log nor its checkpoints for {}.",
            duration(seconds)
        )
    };
    let brief = "check its GC log and its disks, and restart it if it stays hung.";
    let step = format!("{} This prints a thread dump to its output: kill -QUIT {}", capitalized(brief), facts.pid?);
    Some(Diagnosis::new("broker_hung", Harm::Outage, reason, step).with_dashboard_step(None, brief))
}

/// Reports the partitions without a leader. It is only a note, because the verdict is about this broker.
pub(super) fn diagnose_leaderless(facts: &RunningFacts<'_>) -> Option<Diagnosis> {
    let age_ms = |at: Timestamp| facts.now.0.saturating_sub(at.0);
    let image = facts.image.as_ref().filter(|image| age_ms(image.timestamp) <= MAX_IMAGE_AGE_MS)?;
    let mut names = Vec::new();
    let mut down = BTreeSet::new();
    for (topic, number, state) in image.partitions().filter(|(_, _, state)| state.leader.is_none()) {
        names.push(format!("{topic}-{number}"));
        down.extend(state.leader_candidates().iter().copied().filter(|id| facts.is_down(*id)));
    }
    if names.is_empty() {
        return None;
    }
    let awaited = (!down.is_empty()).then(|| format!(" The cluster waits for {}.", brokers_text(down)));
    let reason = format!(
        "{} offline, without a leader: {}.{}",
        plural(names.len() as u64, "partition is", "partitions are"),
        short_list(names, 3),
        awaited.unwrap_or_default()
    );
    let step = format!("See how to get a leader: {}", CommandLine::replicas().with(&planning_options(facts.context)));
    Some(Diagnosis::new("partitions_offline", Harm::Note, reason, step))
}

/// Returns the seconds since the metadata log was last written, if that is longer than a working quorum allows.
fn silent_seconds(host: &Host) -> Option<u64> {
    // A broker that is migrating has a metadata log too.
    if host.topics().is_zookeeper {
        return None;
    }
    let seconds = clock::now().seconds_since(last_write(&metadata_dir(host)?)?);
    (seconds >= MAX_SILENCE_SECONDS).then_some(seconds)
}

/// Reports a controller quorum without a leader. The controllers are asked only if the metadata log is silent.
pub(crate) fn diagnose_quorum(host: &Host) -> Option<Diagnosis> {
    silent_seconds(host)?;
    let state = host.topics().node.as_ref().and_then(|node| node.quorum_state.as_ref()?.as_ref().ok());
    let voters: Vec<_> = host.probe_voters().into_iter().map(|(_, voter)| voter).collect();
    let voters = if voters.is_empty() { probe_controllers(&host.candidate.broker, PortCheck::Probe) } else { voters };
    let facts = QuorumFacts {
        controllers: voters.len(),
        unreachable: voters
            .into_iter()
            .filter(|voter| voter.connect_error.is_some())
            .map(|voter| voter.address)
            .collect(),
        is_leaderless: state.is_some_and(|state| state.leader_id < 0),
        answer: match ask_controller(host) {
            Some(Ok(_)) => ControllerAnswer::Answered,
            Some(Err(_)) => ControllerAnswer::TimedOut,
            None => ControllerAnswer::Unknown,
        },
        // A leader may have been elected in the meantime.
        silent_seconds: silent_seconds(host)?,
    };
    facts.is_lost().then(|| quorum_lost(&facts))
}

/// Returns whether the quorum could be checked. `quorum-state` is needed only if the metadata log has stopped growing.
pub(super) fn quorum_state_file(host: &Host) -> SourceState {
    let state = host.topics().node.as_ref().and_then(|node| node.quorum_state.as_ref());
    match state {
        Some(Err(cause)) if silent_seconds(host).is_some() => SourceState::missing(
            format!("It is unknown whether the controller quorum has a leader: {cause}."),
            rights::access_advice(),
        ),
        _ => SourceState::Read,
    }
}

/// Returns the age of a running node's metadata, unless the node is known to have the newest records.
pub(crate) fn outdated_metadata_seconds(host: &Host) -> Option<u64> {
    if !host.broker_state.is_running() || host.context().data_origin == DataOrigin::Demo {
        return None;
    }
    let seconds = silent_seconds(host)?;
    let end = host.topics_with_log().image.as_ref()?.next_offset;
    // A controller may be set to write nothing while idle. A silent log is then current if it has all records.
    let is_current = matches!(ask_controller(host), Some(Ok(quorum)) if quorum.high_watermark <= end);
    (!is_current).then_some(seconds)
}

/// No active controller has answered, although the node that was asked works.
pub(crate) struct NoActiveController;

/// Asks for the state of the quorum. Returns `None` if it is unknown whether there is an active controller.
fn ask_controller(host: &Host) -> Option<Result<Quorum, NoActiveController>> {
    if !is_dedicated_controller(&host.candidate.broker) {
        return ask_through_broker(host);
    }
    let voters = voter_addresses(&host.candidate.broker, &host.topics_with_log().voters);
    match VoterClients::new(host.context(), &host.candidate).ask(&voters).leader_view {
        Ok(quorum) => Some(Ok(quorum)),
        Err(NoLeaderView::NoLeader) => Some(Err(NoActiveController)),
        Err(NoLeaderView::NeedsLogin | NoLeaderView::Failed(_)) => None,
    }
}

/// Asks the broker for the state of the quorum. Returns `None` if the broker itself gives no answer, or refuses.
pub(crate) fn ask_through_broker(host: &Host) -> Option<Result<Quorum, NoActiveController>> {
    let live = BlockingClient::of_host(host).ok()?;
    live.block_on(async {
        tokio::time::timeout(ANSWER_TIMEOUT, live.client.metadata(Some(&[]))).await.ok()?.ok()?;
        // The broker forwards this request to the active controller, so a timeout means that there is none.
        match tokio::time::timeout(ANSWER_TIMEOUT, live.client.quorum()).await {
            Ok(answer) => answer.ok().map(Ok),
            Err(_) => Some(Err(NoActiveController)),
        }
    })
}
