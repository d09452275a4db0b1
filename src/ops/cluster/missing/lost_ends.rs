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

use super::{Holder, MissingRecords, Replica, TIMEOUT};
use crate::client::{EpochRequest, OffsetSpec};
use crate::engine::{CommitReach, read_accepted_losses, read_broker_epoch};
use crate::format::file_name::{CLEAN_SHUTDOWN_MARKER, HIGH_WATERMARK_CHECKPOINT};
use crate::log::{Finding, FindingCode, Severity};
use crate::metadata::BrokerImage;
use crate::ops::metadata::committed_image;
use crate::ops::offline::account::{self, commits_within};
use crate::plan::RecoveryPlan;
use crate::plan::loss::{ACCEPTED_LOSSES, Count, LossCause, LossEntry, RecordState, is_dense};
use crate::plan::preflight::{LogDirFacts, Problem, ProblemKind, StartupEffect};
use crate::present::leaders::names;
use crate::present::startup::last_stop::LastStop;
use crate::terms::{CommandLine, Offset, Timestamp};

/// How late a running broker may write its high watermarks, in ms.
const CHECKPOINT_DELAY_MS: i64 = 60_000;
/// How much a file system may round a modification time, in ms.
const MTIME_PRECISION_MS: i64 = 2_000;
/// A replica that is this many leader epochs behind has missed a run: a stop, a return and a stop each begin one.
const EPOCHS_TO_NEXT_STOP: i32 = 3;

/// How long after its last metadata record a broker may have written, in ms. A later change is a repair.
const LAST_WRITE_MS: i64 = 2_000;

/// What shows that a log dir is old.
#[derive(Debug, Clone, Copy)]
pub(super) enum Age {
    /// The dir is from a run with an earlier broker epoch.
    EarlierRun { on_disk: i64, last: i64 },
    /// The server log continues after the dir's last write. A disk that hung leaves the same times.
    Unwritten { since: Timestamp, until: Timestamp },
}

pub(super) type OldDirs<'a> = BTreeMap<&'a Path, Age>;

/// Reports and returns the log dirs that are older than the broker's last run.
///
/// A dir is old if its broker epoch is below that of a later run which used it, or else if the server log continues
/// after Kafka's last write to it.
pub(super) fn report_old_dirs<'a>(
    broker: &Holder<'a>,
    replicas: &[Replica<'_>],
    last_stop: Option<&LastStop>,
    found: &mut MissingRecords,
) -> OldDirs<'a> {
    let stored = broker.facts.image.as_ref().and_then(|image| image.broker(broker.id));
    // `stored` is the broker's registration in its own metadata log, and `current` the one that the controllers have.
    // Fetching that takes the whole metadata log, so it is done only if `has_led_since` suggests a later run.
    let current = LazyCell::new(|| {
        broker.host.cluster()?;
        committed_image(broker.context, broker.host)?.broker(broker.id).cloned()
    });
    let dirs = broker.facts.dirs.iter().filter(|dir| dir.logs().next().is_some());
    let marked = |dir: &LogDirFacts| dir.is_clean().then(|| read_broker_epoch(broker.host.disk(), &dir.path))?;
    let dirs: Vec<_> = dirs.map(|dir| (dir, marked(dir))).collect();
    let has_served = |run: &BrokerImage| !run.fenced || dirs.iter().any(|(_, epoch)| *epoch == Some(run.broker_epoch));
    let mut old = OldDirs::new();
    for &(dir, marked) in &dirs {
        let held: Vec<_> = replicas.iter().filter(|replica| replica.dir.path == dir.path).collect();
        let before = |run: &BrokerImage| {
            let on_disk = marked.or(stored.map(|stored| stored.broker_epoch))?;
            let last = run.broker_epoch;
            (on_disk < last && was_online(broker, dir, Some(run))).then_some(Age::EarlierRun { on_disk, last })
        };
        let age = if has_led_since(broker, &held, marked.is_some()) {
            stored.and_then(before).or_else(|| before(current.as_ref()?))
        } else {
            stored.filter(|run| has_served(run)).and_then(before)
        };
        let by_time = || {
            let age = unwritten(broker, dir, last_stop?)?;
            (!held.is_empty() && was_online(broker, dir, stored)).then_some(age)
        };
        if let Some(age) = age.or_else(by_time) {
            found.problems.push(old_dir_problem(broker, dir, &held, age));
            old.insert(&dir.path, age);
        }
    }
    old
}

/// Checks whether the broker used `dir` until the end of `run`. The controller drops a failed dir from the registration.
fn was_online(broker: &Holder<'_>, dir: &LogDirFacts, run: Option<&BrokerImage>) -> bool {
    match run.filter(|run| !run.log_dirs.is_empty()).zip(dir.directory_id()) {
        Some((run, id)) => run.log_dirs.contains(&id),
        None => broker.host.candidate.has_configured_log_dirs() && broker.facts.exits_on_failure_of(&dir.path),
    }
}

/// Checks whether the broker has run again since the files of the `held` replicas were written. The sign is that every
/// partition which only it can lead has a much later leader epoch in the cluster than on disk. `is_marked` says whether
/// the log dir has a clean shutdown marker with a broker epoch.
fn has_led_since(broker: &Holder<'_>, held: &[&Replica<'_>], is_marked: bool) -> bool {
    // A recovery drops an epoch without records, so without Kafka's marker the local metadata has to be old too.
    let image = if is_marked { None } else { broker.facts.image.as_ref() };
    let lags = held.iter().filter(|replica| broker.is_last_in_sync(replica)).filter_map(|replica| {
        let stored = image.and_then(|image| image.partition(replica.partition));
        // An epoch without a leader is the one that the stop began.
        let led = stored.map(|state| state.leader_epoch.0.saturating_sub(state.leader.is_none().into()));
        let known = replica.log.last_epoch().map(|last| last.epoch.0).max(led)?;
        Some(replica.leader_epoch?.0.saturating_sub(known))
    });
    lags.min() >= Some(EPOCHS_TO_NEXT_STOP)
}

/// Returns `Age::Unwritten` if the broker served for longer after its last write to `dir` than the checkpoint interval
/// or the rounding of file times explains.
fn unwritten(broker: &Holder<'_>, dir: &LogDirFacts, stop: &LastStop) -> Option<Age> {
    let until = stop.served_until?;
    let marker = dir.entry(CLEAN_SHUTDOWN_MARKER);
    // A later marker without an epoch can be from a recovery.
    let marker = marker.filter(|marker| marker.len > 0 || marker.mtime_ns / 1_000_000 < until.0);
    let checkpoint = dir.entry(HIGH_WATERMARK_CHECKPOINT)?;
    let since = Timestamp(checkpoint.mtime_ns.max(marker.map_or(0, |marker| marker.mtime_ns)) / 1_000_000);
    let properties = &broker.host.candidate.broker.properties;
    let interval = properties.get("replica.high.watermark.checkpoint.interval.ms");
    let interval = interval.and_then(|text| text.trim().parse().ok()).unwrap_or(0);
    // Kafka writes the marker after the signal that stops it.
    let slack = if marker.is_some() && stop.was_asked_for() {
        MTIME_PRECISION_MS
    } else {
        CHECKPOINT_DELAY_MS.saturating_add(interval)
    };
    (until.0.saturating_sub(since.0) > slack).then_some(Age::Unwritten { since, until })
}

fn old_dir_problem(broker: &Holder<'_>, dir: &LogDirFacts, held: &[&Replica<'_>], age: Age) -> Problem {
    let evidence = match age {
        Age::EarlierRun { on_disk, last } => {
            format!("Its files are from broker epoch {on_disk}, and that run had epoch {last}")
        }
        Age::Unwritten { since, until } => {
            format!("Kafka last wrote to it at {}, and ran until {}", since.utc_text(), until.utc_text())
        }
    };
    let cluster = broker.host.cluster();
    let is_refetched =
        cluster.is_some_and(|cluster| held.iter().all(|replica| cluster.proof(replica.partition).is_some()));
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
    broker: &Holder<'_>,
    replicas: &[Replica<'_>],
    plan: &RecoveryPlan,
    old: &OldDirs<'_>,
    found: &mut MissingRecords,
) {
    // Only the logs that look whole are compared. The scan already reports a lost end that the files show.
    let whole = plan.partitions().filter(|log| {
        log.verdict.reaches_end()
            && log.log_end_offset >= log.high_watermark
            && !log.findings.iter().any(Finding::is_cut)
    });
    let whole: HashMap<_, _> = whole.map(|log| (&log.dir_name, log)).collect();
    let exposed = replicas
        .iter()
        .filter(|replica| {
            // A replica outside the ISR may only lag.
            broker.is_last_in_sync(replica) || replica.isr.is_empty() && old.contains_key(replica.dir.path.as_path())
        })
        .filter_map(|replica| {
            let log = *whole.get(&replica.log.dir_name)?;
            Some((replica, log, log.log_end_offset?))
        });
    let exposed: Vec<_> = exposed.collect();
    let partitions: Vec<_> = exposed.iter().map(|(replica, ..)| replica.partition.clone()).collect();
    if partitions.is_empty() {
        return;
    }
    // Without a suspicion, the disk is worth only a short read.
    let commits = if old.is_empty() {
        account::cluster_commits(broker.host, &partitions)
            .unwrap_or_else(|| broker.host.commit_reader(broker.context, Some(CommitReach::Newest))())
    } else {
        commits_within(broker.context, broker.host, &partitions, CommitReach::Recent).0
    };
    let acceptances = broker.facts.dirs.iter().filter_map(|dir| {
        let stamp = dir.entry(ACCEPTED_LOSSES).and(dir.entry(HIGH_WATERMARK_CHECKPOINT))?.mtime_ns;
        Some((&dir.path, (read_accepted_losses(broker.host.disk(), &dir.path), stamp)))
    });
    let acceptances: HashMap<_, _> = acceptances.collect();
    let holders = broker.host.holders();
    for (replica, log, end) in exposed {
        let age = old.get(replica.dir.path.as_path());
        let groups = commits.committed.get(replica.partition).into_iter().flatten();
        let beyond = groups.filter(|(_, offset)| **offset > end).max_by_key(|(_, offset)| *offset);
        let accepted = acceptances.get(&replica.dir.path);
        let mut entry = LossEntry {
            other_copies: holders(replica.partition).copies_of_range(),
            accepted: accepted.and_then(|(all, stamp)| all.end_of(&log.dir_name, *stamp)) == Some(end),
            ..LossEntry::new(&log.dir_name, (Some(end), None), LossCause::AlreadyLost, RecordState::Missing)
        };
        if let Some((group, committed)) = beyond {
            let is_certain = age.is_some() && broker.is_last_in_sync(replica);
            let severity = if is_certain { Severity::Loss } else { Severity::Warning };
            found.accepted_ends.extend(entry.accepted.then(|| log.dir_name.clone()));
            if is_dense(log) {
                entry.count = Count::AtLeast(committed.0.abs_diff(end.0));
            }
            found.problems.push(commit_problem(replica, end, group, *committed).severity(severity));
        }
        if beyond.is_some() || matches!(age, Some(Age::EarlierRun { .. })) {
            found.losses.push(entry);
        }
    }
}

fn restore_advice() -> String {
    format!("Restore a newer copy if there is one. Otherwise run {} after the start.", CommandLine::groups())
}

fn commit_problem(replica: &Replica<'_>, end: Offset, group: &str, committed: Offset) -> Problem {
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
    broker: &Holder<'_>,
    dir: &LogDirFacts,
    replicas: &[Replica<'_>],
    plan: &RecoveryPlan,
) -> Option<Problem> {
    let cluster = broker.host.cluster()?;
    let image = broker.facts.image.as_ref()?;
    let is_unled = |partition| !cluster.leaders.contains_key(partition);
    let exposed = dir.logs().filter(|log| log.current_partition().is_some_and(is_unled));
    let exposed: Vec<_> = exposed.map(|log| log.dir_name.clone()).collect();
    exposed.first()?;
    let whole = plan.partitions().filter(|log| log.verdict.reaches_end() && !log.findings.iter().any(Finding::is_cut));
    let ends: HashMap<_, _> =
        whole.filter_map(|log| Some((log.topic_partition.as_ref()?, log.log_end_offset?))).collect();
    let led = replicas
        .iter()
        .filter(|replica| replica.dir.path == dir.path && ends.contains_key(replica.partition))
        .filter_map(|replica| {
            let stored = image.partition(replica.partition).filter(|state| state.leader == Some(broker.id))?;
            let written = replica.log.segments().last()?.mtime_ns / 1_000_000;
            let request = EpochRequest { partition: replica.partition.clone(), epoch: stored.leader_epoch };
            let leader = cluster.leaders.get(replica.partition)?.leader;
            (written <= image.timestamp.0.saturating_add(LAST_WRITE_MS)).then_some((leader, request))
        });
    let mut requests: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (leader, request) in led {
        requests.entry(leader).or_default().push(request);
    }
    requests.first_key_value()?;
    let (partition, ours, theirs) = cluster.ask_again(|client| async move {
        let deadline = Instant::now() + TIMEOUT;
        for (leader, asked) in requests {
            let answers = timeout_at(deadline, client.epoch_ends(leader, &asked)).await.ok()?.unwrap_or_default();
            // A leader that has deleted all records of an epoch answers with its log start offset. That only grows, so
            // it is asked second.
            let partitions: Vec<_> = answers.keys().cloned().collect();
            let starts = client.known_offsets(leader, OffsetSpec::LogStart, &partitions);
            let starts = timeout_at(deadline, starts).await.ok()?.unwrap_or_default();
            let short = asked.iter().find_map(|request| {
                let start = *starts.get(&request.partition)?;
                let answer = answers.get(&request.partition)?.as_ref().ok()?;
                let ours = *ends.get(&request.partition)?;
                let theirs = answer.end?;
                (answer.epoch == Some(request.epoch) && ours.max(start) < theirs)
                    .then(|| (request.partition.clone(), ours, theirs))
            });
            if short.is_some() {
                return short;
            }
        }
        None
    })??;
    let text = format!(
        "This log dir lacks the broker's last writes, as after a power cut or a restore from a snapshot. As leader it \
         wrote {partition} up to offset {theirs}, but the log ends at {ours}. The newest records of {} can be lost too, \
         and no leader has them.",
        names(&exposed)
    );
    let problem = Problem::warning(FindingCode::HostAdvice, text).kind(ProblemKind::Other("own_writes"));
    Some(problem.dir(&dir.path).next(restore_advice()))
}
