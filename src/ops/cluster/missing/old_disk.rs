//! Finds the log dirs that are older than the broker's last run, as after a restore from a snapshot.
//!
//! Two states look alike and have lost nothing. A failed startup registers a new broker epoch without touching the log
//! dirs, so the later run must have served. An offline log dir is not written, so the run must have had the dir online.
//!
//! A single node that was restored together with its server log leaves no evidence. A snapshot from the broker's last
//! run looks like a crash, unless the server log, a follower or a group's commit shows later activity. A recovery
//! replaces the clean-shutdown marker. If its broker epoch was the only evidence, the warning disappears.

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::path::Path;

use super::{MissingRecords, Replica};
use crate::cluster::BrokerImage;
use crate::engine::read_broker_epoch;
use crate::format::file_name::{CLEAN_SHUTDOWN_MARKER, HIGH_WATERMARK_CHECKPOINT};
use crate::format::meta_properties::MetaProperties;
use crate::log::{FindingCode, Severity};
use crate::ops::cluster::missing::Holder;
use crate::ops::metadata::committed_image;
use crate::plan::preflight::{LogDirFacts, Problem, ProblemKind, StartupEffect};
use crate::present::startup::last_stop::LastStop;
use crate::terms::{CommandLine, Timestamp};

/// How late a running broker may write its high watermarks, in ms.
const CHECKPOINT_DELAY_MS: i64 = 60_000;
/// How much a file system may round a modification time, in ms.
const MTIME_PRECISION_MS: i64 = 2_000;
/// A leader's stop, its return and its next stop each begin a leader epoch.
const EPOCHS_TO_NEXT_STOP: i32 = 3;

/// What shows that a log dir is old.
#[derive(Debug, Clone, Copy)]
pub(super) enum Age {
    /// The dir is from a run with an earlier broker epoch.
    EarlierRun { on_disk: i64, last: i64 },
    /// The server log continues after the dir's last write. A disk that hung leaves the same times.
    Unwritten { since: Timestamp, until: Timestamp },
}

pub(super) type OldDirs<'a> = BTreeMap<&'a Path, Age>;

pub(super) fn report<'a>(
    broker: &Holder<'a>,
    replicas: &[Replica<'_>],
    last_stop: Option<&LastStop>,
    found: &mut MissingRecords,
) -> OldDirs<'a> {
    let stored = broker.facts.image.as_ref().and_then(|image| image.broker(broker.id));
    // This fetches the whole metadata log, so it only confirms a suspicion.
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
            found.problems.push(problem(broker, dir, &held, age));
            old.insert(&dir.path, age);
        }
    }
    old
}

/// Checks whether the broker used `dir` until the end of `run`. The controller drops a failed dir from the registration.
fn was_online(broker: &Holder<'_>, dir: &LogDirFacts, run: Option<&BrokerImage>) -> bool {
    let id = (dir.meta.bytes()).and_then(|bytes| MetaProperties::parse(bytes).ok()?.directory_id);
    match run.filter(|run| !run.log_dirs.is_empty()).zip(id) {
        Some((run, id)) => run.log_dirs.contains(&id),
        None => broker.host.candidate.has_configured_log_dirs() && broker.facts.exits_on_failure_of(&dir.path),
    }
}

/// Checks whether the partitions that only this broker can lead all had a leader that their files do not show.
fn has_led_since(broker: &Holder<'_>, held: &[&Replica<'_>], is_marked: bool) -> bool {
    // A recovery drops an epoch without records, so without Kafka's marker the local metadata has to be old too.
    let image = if is_marked { None } else { broker.facts.image.as_ref() };
    let lags = held.iter().filter(|replica| broker.is_last_in_sync(replica)).filter_map(|replica| {
        let stored = image.and_then(|image| image.partition(replica.partition));
        // An epoch without a leader is the one that the stop began.
        let led = stored.map(|state| state.leader_epoch.0.saturating_sub(state.leader.is_none().into()));
        let known = super::epochs(replica.log).last().map(|last| last.epoch.0).max(led)?;
        Some(replica.leader_epoch?.0.saturating_sub(known))
    });
    lags.min() >= Some(EPOCHS_TO_NEXT_STOP)
}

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

fn problem(broker: &Holder<'_>, dir: &LogDirFacts, held: &[&Replica<'_>], age: Age) -> Problem {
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
    let problem = Problem::new(FindingCode::HostAdvice, StartupEffect::Nothing, text);
    Problem { kind: ProblemKind::OldDisk, ..problem.severity(Severity::Warning).dir(&dir.path).next(next) }
}
