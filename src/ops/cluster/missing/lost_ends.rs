//! Finds the log ends that are lost without a trace in the files, as after a restore from a snapshot.
//!
//! There are three kinds of evidence:
//!
//! - **The log dir is older than the broker's last run.** Two states look alike and have lost nothing. A failed startup
//!   registers a new broker epoch without touching the log dirs, so the later run must have served. An offline log dir
//!   is not written, so the run must have had the dir online.
//! - **A consumer group has committed beyond the end.** A client can commit any offset, so that forbids the start only
//!   in a log dir that is known to be old.
//! - **The followers have records that the broker itself wrote as leader.** A killed process loses no write. So the
//!   host lost power, or the dir is from a snapshot taken during the last run.
//!
//! A single node that was restored together with its server log leaves no evidence. A snapshot from the broker's last
//! run looks like a crash, unless the server log, a follower or a group's commit shows later activity. A recovery
//! replaces the clean-shutdown marker. If its broker epoch was the only evidence, the warning disappears.

use std::cell::LazyCell;
use std::collections::{BTreeMap, HashMap};
use std::path::Path;

use tokio::time::{Instant, timeout_at};

use super::{AssignedReplica, LocalBroker, MissingRecords, TIMEOUT};
use crate::client::{EpochRequest, OffsetSpec};
use crate::engine::{CommitReadExtent, read_accepted_losses, read_broker_epoch};
use crate::format::file_name::{CLEAN_SHUTDOWN_MARKER, HIGH_WATERMARK_CHECKPOINT};
use crate::log::{Finding, FindingCode, Severity};
use crate::metadata::BrokerImage;
use crate::ops::metadata::committed_image;
use crate::ops::offline::account::{self, group_commits_within};
use crate::plan::RecoveryPlan;
use crate::plan::loss::{ACCEPTED_LOSSES, Count, LossCause, LossEntry, RecordState, is_dense};
use crate::plan::preflight::{LogDirFacts, Problem, ProblemKind, StartupEffect};
use crate::present::leaders::name_list;
use crate::present::startup::last_stop::LastStop;
use crate::terms::{CommandLine, Offset, Timestamp};

/// How late a running broker may write its high watermarks, in ms.
const CHECKPOINT_DELAY_MS: i64 = 60_000;
/// How much a file system may round a modification time, in ms.
const MTIME_PRECISION_MS: i64 = 2_000;
/// A replica that is this many leader epochs behind has missed a run: a stop, a return and a stop each begin one.
const EPOCHS_TO_NEXT_STOP: i32 = 3;

/// How long after its last metadata record a broker may have written, in ms. A segment that changed later was
/// repaired, so its end does not show what the broker wrote.
const MAX_WRITE_DELAY_MS: i64 = 2_000;

/// What shows that a log dir is old.
#[derive(Debug, Clone, Copy)]
pub(super) enum OldDirEvidence {
    /// The dir is from a run with an earlier broker epoch.
    EarlierRun { on_disk: i64, last: i64 },
    /// The server log continues after the dir's last write. A disk that hung leaves the same times.
    Unwritten { since: Timestamp, until: Timestamp },
}

pub(super) type OldDirs<'a> = BTreeMap<&'a Path, OldDirEvidence>;

/// Reports and returns the log dirs that are older than the broker's last run.
///
/// A dir is old if its broker epoch is below that of a later run which used it, or else if the server log continues
/// after Kafka's last write to it.
pub(super) fn report_old_dirs<'a>(
    broker: &LocalBroker<'a>,
    replicas: &[AssignedReplica<'_>],
    last_stop: Option<&LastStop>,
    found: &mut MissingRecords,
) -> OldDirs<'a> {
    let local_run = broker.facts.image.as_ref().and_then(|image| image.broker(broker.id));
    // `local_run` is the broker's registration in its own metadata log, and `cluster_run` that of the controllers.
    // Fetching that takes the whole metadata log, so it is done only if `has_led_since` suggests a later run.
    let cluster_run = LazyCell::new(|| {
        broker.host.cluster()?;
        committed_image(broker.context, broker.host)?.broker(broker.id).cloned()
    });
    let dirs = broker.facts.dirs.iter().filter(|dir| dir.logs().next().is_some());
    let marker_epoch = |dir: &LogDirFacts| dir.is_clean().then(|| read_broker_epoch(broker.host.disk(), &dir.path))?;
    let dirs: Vec<_> = dirs.map(|dir| (dir, marker_epoch(dir))).collect();
    // A failed startup stays fenced. So does a run after a clean shutdown, but that leaves its epoch in a marker.
    let has_served = |run: &BrokerImage| !run.fenced || dirs.iter().any(|(_, epoch)| *epoch == Some(run.broker_epoch));
    let mut old = OldDirs::new();
    for &(dir, marker_epoch) in &dirs {
        let in_dir: Vec<_> = replicas.iter().filter(|replica| replica.dir.path == dir.path).collect();
        let older_than = |run: &BrokerImage| {
            let on_disk = marker_epoch.or(local_run.map(|local| local.broker_epoch))?;
            let last = run.broker_epoch;
            (on_disk < last && was_online(broker, dir, Some(run)))
                .then_some(OldDirEvidence::EarlierRun { on_disk, last })
        };
        let age = if has_led_since(broker, &in_dir, marker_epoch.is_some()) {
            local_run.and_then(older_than).or_else(|| older_than(cluster_run.as_ref()?))
        } else {
            local_run.filter(|run| has_served(run)).and_then(older_than)
        };
        let by_file_times = || {
            let age = age_by_file_times(broker, dir, last_stop?)?;
            (!in_dir.is_empty() && was_online(broker, dir, local_run)).then_some(age)
        };
        if let Some(age) = age.or_else(by_file_times) {
            found.problems.push(old_dir_problem(broker, dir, &in_dir, age));
            old.insert(&dir.path, age);
        }
    }
    old
}

/// Checks whether the broker used `dir` until the end of `run`. The controller removes a failed dir from `log_dirs`.
/// Without directory ids, that is certain only for a configured dir whose failure would have stopped the broker.
fn was_online(broker: &LocalBroker<'_>, dir: &LogDirFacts, run: Option<&BrokerImage>) -> bool {
    match run.filter(|run| !run.log_dirs.is_empty()).zip(dir.directory_id()) {
        Some((run, id)) => run.log_dirs.contains(&id),
        None => broker.host.candidate.has_configured_log_dirs() && broker.facts.exits_on_failure_of(&dir.path),
    }
}

/// Checks whether the broker has run again since the replicas `in_dir` were written. The sign is that every partition
/// which only it can lead has a much later leader epoch in the cluster than on disk. `has_marker` says whether the log
/// dir has a clean shutdown marker with a broker epoch.
fn has_led_since(broker: &LocalBroker<'_>, in_dir: &[&AssignedReplica<'_>], has_marker: bool) -> bool {
    // Without the marker, a recovery may have removed empty epochs from the leader epoch checkpoint. The epoch in the
    // local metadata log then counts too, if it is later.
    let image = if has_marker { None } else { broker.facts.image.as_ref() };
    let epoch_lags = in_dir.iter().filter(|replica| broker.is_last_in_sync(replica)).filter_map(|replica| {
        let stored = image.and_then(|image| image.partition(replica.partition));
        // An epoch without a leader is the one that the stop began.
        let last_led = stored.map(|state| state.leader_epoch.0.saturating_sub(state.leader.is_none().into()));
        let local_epoch = replica.log.last_epoch().map(|last| last.epoch.0).max(last_led)?;
        Some(replica.leader_epoch?.0.saturating_sub(local_epoch))
    });
    epoch_lags.min() >= Some(EPOCHS_TO_NEXT_STOP)
}

/// Returns evidence if the broker served for longer after its last write to `dir` than the checkpoint interval or the
/// rounding of file times explains.
fn age_by_file_times(broker: &LocalBroker<'_>, dir: &LogDirFacts, stop: &LastStop) -> Option<OldDirEvidence> {
    let until = stop.served_until?;
    let marker = dir.entry(CLEAN_SHUTDOWN_MARKER);
    // An empty marker that is newer than the run can be from krescue's recovery, so it is no write by Kafka.
    let marker = marker.filter(|marker| marker.len > 0 || marker.mtime_ns / 1_000_000 < until.0);
    let checkpoint = dir.entry(HIGH_WATERMARK_CHECKPOINT)?;
    let since = Timestamp(checkpoint.mtime_ns.max(marker.map_or(0, |marker| marker.mtime_ns)) / 1_000_000);
    let properties = &broker.host.candidate.broker.properties;
    let interval = properties.get("replica.high.watermark.checkpoint.interval.ms");
    let interval = interval.and_then(|text| text.trim().parse().ok()).unwrap_or(0);
    // Kafka writes the marker after the signal that stops it.
    let slack = if marker.is_some() && stop.was_requested() {
        MTIME_PRECISION_MS
    } else {
        CHECKPOINT_DELAY_MS.saturating_add(interval)
    };
    (until.0.saturating_sub(since.0) > slack).then_some(OldDirEvidence::Unwritten { since, until })
}

fn old_dir_problem(
    broker: &LocalBroker<'_>,
    dir: &LogDirFacts,
    in_dir: &[&AssignedReplica<'_>],
    age: OldDirEvidence,
) -> Problem {
    let evidence = match age {
        OldDirEvidence::EarlierRun { on_disk, last } => {
            format!("Its files are from broker epoch {on_disk}, and that run had epoch {last}")
        }
        OldDirEvidence::Unwritten { since, until } => {
            format!("Kafka last wrote to it at {}, and ran until {}", since.utc_text(), until.utc_text())
        }
    };
    let cluster = broker.host.cluster();
    let is_refetched =
        cluster.is_some_and(|cluster| in_dir.iter().all(|replica| cluster.copy_proof(replica.partition).is_some()));
    let (effect, next) = if is_refetched {
        ("Kafka will fetch the newer records from the leaders", "")
    } else {
        (
            "Newer records are lost unless another replica has them",
            &*format!(
                "Mount the newer disk or snapshot if there is one. Otherwise start the other brokers first, then this one, \
             and run {} before producers write again.",
                CommandLine::groups()
            ),
        )
    };
    let text = format!(
        "This log dir is older than the broker's last run, as after a restore from a snapshot. {evidence}. {effect}."
    );
    Problem::warning(FindingCode::HostAdvice, text).kind(ProblemKind::OldDisk).dir(&dir.path).next(next)
}

/// Reports the partitions in which a consumer group has committed beyond the log end.
pub(super) fn report_commits_beyond_end(
    broker: &LocalBroker<'_>,
    replicas: &[AssignedReplica<'_>],
    plan: &RecoveryPlan,
    old: &OldDirs<'_>,
    found: &mut MissingRecords,
) {
    // Only the logs that look intact are compared. The scan already reports a lost end that the files show.
    // `reaches_end` excludes the logs that the plan cannot recover.
    let intact = plan.partitions().filter(|log| {
        log.verdict.reaches_end()
            && log.log_end_offset >= log.high_watermark
            && !log.findings.iter().any(Finding::removes_bytes)
    });
    let intact: HashMap<_, _> = intact.map(|log| (&log.dir_name, log)).collect();
    let with_end = replicas.iter().filter_map(|replica| {
        let is_in_old_dir = old.contains_key(replica.dir.path.as_path());
        // Only the end of a possible leader counts. Any other replica may be short just because it lags.
        let may_lead = broker.is_last_in_sync(replica) || (replica.isr.is_empty() && is_in_old_dir);
        let log = *intact.get(&replica.log.dir_name)?;
        may_lead.then_some((replica, log, log.log_end_offset?))
    });
    let candidates: Vec<_> = with_end.collect();
    let partitions: Vec<_> = candidates.iter().map(|(replica, ..)| replica.partition.clone()).collect();
    if partitions.is_empty() {
        return;
    }
    // Without an old log dir, the commits on the disk are worth only a short read.
    let commits = if old.is_empty() {
        account::ask_cluster_commits(broker.host, &partitions)
            .unwrap_or_else(|| broker.host.commit_reader(broker.context, Some(CommitReadExtent::Newest))())
    } else {
        group_commits_within(broker.context, broker.host, &partitions, CommitReadExtent::Recent).0
    };
    // A loss that the operator has accepted stays so until Kafka rewrites the checkpoint, whose time is the `stamp`.
    let acceptances = broker.facts.dirs.iter().filter_map(|dir| {
        let stamp = dir.entry(ACCEPTED_LOSSES).and(dir.entry(HIGH_WATERMARK_CHECKPOINT))?.mtime_ns;
        Some((&dir.path, (read_accepted_losses(broker.host.disk(), &dir.path), stamp)))
    });
    let acceptances: HashMap<_, _> = acceptances.collect();
    let holders = broker.host.holders_lookup();
    for (replica, log, end) in candidates {
        let age = old.get(replica.dir.path.as_path());
        let groups = commits.committed.get(replica.partition).into_iter().flatten();
        let furthest = groups.filter(|(_, offset)| **offset > end).max_by_key(|(_, offset)| *offset);
        let accepted = acceptances.get(&replica.dir.path);
        let mut entry = LossEntry {
            other_copies: holders(replica.partition).copies_of_range(),
            accepted: accepted.and_then(|(all, stamp)| all.accepted_end(&log.dir_name, *stamp)) == Some(end),
            ..LossEntry::new(&log.dir_name, (Some(end), None), LossCause::AlreadyLost, RecordState::Missing)
        };
        if let Some((group, committed)) = furthest {
            let is_certain = age.is_some() && broker.is_last_in_sync(replica);
            let severity = if is_certain { Severity::Loss } else { Severity::Warning };
            found.accepted_ends.extend(entry.accepted.then(|| log.dir_name.clone()));
            // The offsets count the records only in a log where every offset holds one.
            if is_dense(log) {
                entry.count = Count::AtLeast(committed.0.abs_diff(end.0));
            }
            found.problems.push(commit_problem(replica, end, group, *committed).severity(severity));
        }
        if furthest.is_some() || matches!(age, Some(OldDirEvidence::EarlierRun { .. })) {
            found.losses.push(entry);
        }
    }
}

fn restore_advice() -> String {
    format!("Restore a newer copy if there is one. Otherwise run {} after the start.", CommandLine::groups())
}

fn commit_problem(replica: &AssignedReplica<'_>, end: Offset, group: &str, committed: Offset) -> Problem {
    let text = format!(
        "The log ends at offset {end}, but group {group} has committed offset {committed}. The records between are not on \
         this disk. Kafka will give their offsets to new records, which the group can skip."
    );
    let mut problem = Problem::new(FindingCode::EndBelowHighWatermark, StartupEffect::Nothing, text)
        .dir(&replica.dir.path)
        .partition(&replica.log.dir_name)
        .next(restore_advice());
    problem.finding = problem.finding.offset(end).loses(0, None);
    problem.kind = ProblemKind::Other("commit_beyond_end");
    problem
}

/// Returns a warning if `dir` lacks records that the broker wrote as leader, and also has partitions that no leader
/// refills.
///
/// The evidence is a current leader in whose log this broker's last leader epoch ends later than it does here.
pub(super) fn own_writes_problem(
    broker: &LocalBroker<'_>,
    dir: &LogDirFacts,
    replicas: &[AssignedReplica<'_>],
    plan: &RecoveryPlan,
) -> Option<Problem> {
    let cluster = broker.host.cluster()?;
    let image = broker.facts.image.as_ref()?;
    let has_no_leader = |partition| !cluster.leader_copies.contains_key(partition);
    let leaderless = dir.logs().filter(|log| log.current_partition().is_some_and(has_no_leader));
    let leaderless: Vec<_> = leaderless.map(|log| log.dir_name.clone()).collect();
    if leaderless.is_empty() {
        return None;
    }
    let intact =
        plan.partitions().filter(|log| log.verdict.reaches_end() && !log.findings.iter().any(Finding::removes_bytes));
    let ends: HashMap<_, _> =
        intact.filter_map(|log| Some((log.topic_partition.as_ref()?, log.log_end_offset?))).collect();
    let epoch_request = |replica: &AssignedReplica<'_>| {
        let stored = image.partition(replica.partition).filter(|state| state.leader == Some(broker.id))?;
        let written = replica.log.segments().last()?.mtime_ns / 1_000_000;
        let request = EpochRequest { partition: replica.partition.clone(), epoch: stored.leader_epoch };
        let leader = cluster.leader_copies.get(replica.partition)?.leader;
        (written <= image.timestamp.0.saturating_add(MAX_WRITE_DELAY_MS)).then_some((leader, request))
    };
    let in_dir = replicas.iter().filter(|replica| replica.dir.path == dir.path && ends.contains_key(replica.partition));
    let mut requests: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (leader, request) in in_dir.filter_map(epoch_request) {
        requests.entry(leader).or_default().push(request);
    }
    if requests.is_empty() {
        return None;
    }
    let (partition, local_end, leader_end) = cluster.query_again(|client| async move {
        let deadline = Instant::now() + TIMEOUT;
        for (leader, asked) in requests {
            let answers = timeout_at(deadline, client.epoch_ends(leader, &asked)).await.ok()?.unwrap_or_default();
            // A leader that has deleted all records of an epoch answers with its log start offset. That only grows, so
            // it is asked second.
            let partitions: Vec<_> = answers.keys().cloned().collect();
            let starts = client.known_offsets(leader, OffsetSpec::LogStart, &partitions);
            let starts = timeout_at(deadline, starts).await.ok()?.unwrap_or_default();
            let shortfall = asked.iter().find_map(|request| {
                let start = *starts.get(&request.partition)?;
                let answer = answers.get(&request.partition)?.as_ref().ok()?;
                let local_end = *ends.get(&request.partition)?;
                let leader_end = answer.end_offset?;
                (answer.epoch == Some(request.epoch) && local_end.max(start) < leader_end)
                    .then(|| (request.partition.clone(), local_end, leader_end))
            });
            if shortfall.is_some() {
                return shortfall;
            }
        }
        None
    })??;
    let text = format!(
        "This log dir lacks the broker's last writes, as after a power cut or a restore from a snapshot. As leader it \
         wrote {partition} up to offset {leader_end}, but the log ends at {local_end}. The newest records of {} can be \
         lost too, and no leader has them.",
        name_list(&leaderless)
    );
    let problem = Problem::warning(FindingCode::HostAdvice, text).kind(ProblemKind::Other("own_writes"));
    Some(problem.dir(&dir.path).next(restore_advice()))
}
