//! Finds followers that cannot reach their leader, keep leaving the ISR, or stay out of it.

use std::collections::BTreeMap;

use super::{FollowerCause, RunningFacts, last_write, quorum};
use crate::check::health::diagnosis::Diagnosis;
use crate::check::health::progress::{OutOfSyncReplica, stalled_replicas};
use crate::format::file_name::QUORUM_STATE;
use crate::host::HostAccess;
use crate::host::last_run::modified_at;
use crate::host::{Host, find_candidates, only_candidate};
use crate::log::{FindingCode, Severity};
use crate::observe::server_log::{FailedFetches, Symptoms};
use crate::ops::Context;
use crate::ops::offline::planning_options;
use crate::ops::startup::catch_up::metadata_dir;
use crate::plan::preflight::{Problem, ProblemKind, StartupEffect, min_isr_of};
use crate::present::replicas::report::ReplicaReport;
use crate::present::replication;
use crate::present::text::plural;
use crate::terms::{CommandLine, Recurrence, TopicPartition};

/// A follower flaps from this many stalls on.
const MIN_STALLS: u64 = 3;
/// A follower that has not stalled for this many ms is steady again.
const STEADY_MS: i64 = 1_800_000;
/// The controller replaces a dead leader, and a stalled follower returns, within this many seconds.
const FAILOVER_SECONDS: u64 = 20;

pub(super) fn cannot_connect(facts: &RunningFacts<'_>) -> Vec<FollowerCause> {
    let leads =
        |leader: i32| facts.image.is_none() || facts.own_partitions().any(|(_, _, state)| state.leader == Some(leader));
    // A new controller gives a dead leader a whole session before it replaces it.
    let could_fail_over = || {
        let elected_at = metadata_dir(facts.host).and_then(|dir| modified_at(&dir.join(QUORUM_STATE)));
        elected_at.is_none_or(|at| facts.now.seconds_since(at) >= FAILOVER_SECONDS)
    };
    let failing = facts.log.failed_fetches.iter().filter(|(leader, fetches)| {
        fetches.times.seconds() >= FAILOVER_SECONDS
            && fetches.times.is_ongoing(facts.now, FailedFetches::MAX_SILENCE_MS)
            && leads(**leader)
            && could_fail_over()
    });
    let follower = facts.host.node_id();
    failing
        .map(|(leader, fetches)| FollowerCause { follower, diagnosis: replication::cannot_connect(*leader, fetches) })
        .collect()
}

/// Returns the flapping brokers that share a partition with this one. The server log shows only the partitions that
/// this broker leads, and the metadata log only the time since its last snapshot.
fn flappers<'a>(facts: &'a RunningFacts<'_>) -> BTreeMap<i32, &'a Recurrence> {
    let shares =
        |id: i32| facts.image.is_none() || facts.own_partitions().any(|(_, _, state)| state.replicas.contains(&id));
    let by_metadata = facts.image.iter().flat_map(|image| image.isr_exits.all());
    // The server log does not show a follower's restart, so it also counts the stalls of the former process.
    let has_restarted = |id| facts.image.iter().any(|image| image.isr_exits.has_restarted(id));
    let by_log = facts.log.isr_exits.all().filter(|(id, _)| !has_restarted(*id));
    let all = by_metadata.chain(by_log);
    all.filter(|(id, exits)| {
        exits.count() >= MIN_STALLS
            && exits.without_longest_pause().is_ongoing(facts.now, STEADY_MS)
            && !facts.is_down(*id)
            && shares(*id)
    })
    .collect()
}

pub(super) fn flapping(facts: &RunningFacts<'_>) -> Vec<FollowerCause> {
    let found = flappers(facts).into_iter();
    found.map(|(id, exits)| FollowerCause { follower: Some(id), diagnosis: replication::flapping(id, exits) }).collect()
}

/// Returns a lost quorum, or a flapping follower of `report`. A sample shows neither, so this needs a running broker of
/// the same cluster on this host.
pub(crate) fn cause_in_sample(context: &Context, report: &ReplicaReport) -> Option<Diagnosis> {
    report.node_id?;
    let candidate = find_candidates(context).and_then(only_candidate).ok()?;
    let host = Host::open_in_any_state(context, candidate, HostAccess::FILES)
        .ok()
        .filter(|host| host.presence.is_running() && host.identity.cluster_id == report.sample.metadata.cluster_id)?;
    if report.quorum.is_none()
        && let Some(lost) = quorum::diagnose(&host)
    {
        return Some(lost);
    }
    let found = flapping(&RunningFacts::read(context, &host));
    let is_shown = |cause: &FollowerCause| {
        report.rows.iter().any(|row| Some(row.broker) == cause.follower && row.replicas.len() > 1)
    };
    found.into_iter().find(is_shown).map(|cause| cause.diagnosis)
}

/// Returns the replicas of this broker that do not catch up. Their files show that without a second sample.
pub(super) fn stalled(facts: &RunningFacts<'_>) -> Option<FollowerCause> {
    let host = facts.host;
    let image = facts.image.as_ref()?;
    let node = host.node_id().filter(|id| !facts.is_down(*id) && !host.topics().is_zookeeper)?;
    let able_since = image.isr_exits.last_chance(node).max(facts.started_at)?;
    let served: Vec<_> = host.log_dirs.iter().filter(|dir| !host.presence.is_offline(dir)).collect();
    let out = facts.own_partitions().filter(|(_, _, state)| state.leader.is_some() && !state.isr.contains(&node));
    let lagging = out.filter_map(|(topic, number, _)| {
        let partition = TopicPartition::new(topic, number);
        let written = served.iter().find_map(|dir| last_write(&dir.join(partition.to_string())))?;
        // The mtime of a file and the time of a log line come from clocks of different precision.
        let failed = facts
            .log
            .failed_partitions
            .get(&partition)
            .filter(|failure| written.seconds_since(failure.times.last()) == 0);
        let idle_seconds = facts.now.seconds_since(written.max(able_since));
        Some(OutOfSyncReplica { failure: failed.map(|failure| failure.error.clone()), partition, idle_seconds })
    });
    let replicas = CommandLine::replicas().with(&planning_options(facts.context)).to_string();
    let diagnosis = replication::follower_stalled(&stalled_replicas(lagging.collect()), &replicas)?;
    Some(FollowerCause { follower: Some(node), diagnosis })
}

/// Returns the running followers that this leader has removed from an ISR, and that have not restarted since.
pub(super) fn behind(facts: &RunningFacts<'_>) -> Vec<FollowerCause> {
    let node = facts.host.node_id();
    let out = facts.image.iter().flat_map(|image| image.isr_exits.still_out());
    let found = out.filter_map(|(id, at)| {
        let seconds = u64::try_from(facts.now.0.saturating_sub(at.0) / 1000).ok()?;
        let is_missed = facts
            .own_partitions()
            .any(|(_, _, state)| state.leader == node && state.replicas.contains(&id) && !state.isr.contains(&id));
        (seconds >= FAILOVER_SECONDS && is_missed && !facts.is_down(id))
            .then(|| FollowerCause { follower: Some(id), diagnosis: replication::follower_behind(id, Some(seconds)) })
    });
    found.collect()
}

pub(super) fn in_log(log: &Symptoms) -> Vec<Diagnosis> {
    let fetches = log
        .failed_fetches
        .iter()
        .filter(|(_, fetches)| fetches.times.is_ongoing(log.now(), FailedFetches::MAX_SILENCE_MS))
        .map(|(id, fetches)| replication::cannot_connect(*id, fetches));
    let exits = log.isr_exits.all().filter_map(|(id, stalls)| {
        if stalls.count() >= MIN_STALLS {
            return Some(replication::flapping(id, stalls));
        }
        log.isr_exits.still_out().any(|follower| follower.0 == id).then(|| replication::follower_behind(id, None))
    });
    fetches.chain(exits).collect()
}

/// Returns a problem if partitions would depend on a flapping follower once this broker is stopped. `min_isr` is the
/// broker's static setting.
pub(crate) fn flapping_before_stop(context: &Context, host: &Host, min_isr: Option<i32>) -> Option<Problem> {
    let facts = host.presence.is_running().then(|| RunningFacts::read(context, host))?;
    let node = host.node_id()?;
    let image = facts.image.as_ref()?;
    let flappers = flappers(&facts);
    flappers.iter().filter(|(id, _)| **id != node).find_map(|(id, stalls)| {
        let exposed = facts.own_partitions().filter(|(topic, _, state)| {
            let steady = state.isr.iter().filter(|other| **other != node && !flappers.contains_key(*other));
            state.replicas.contains(id)
                && steady.count() < usize::try_from(min_isr_of(image, topic, min_isr)).unwrap_or(1)
        });
        let count = Some(exposed.count() as u64).filter(|count| *count > 0)?;
        let found = replication::flapping(*id, stalls);
        let partitions = plural(count, "partition", "partitions");
        let text = format!("{} Without this broker, {partitions} would refuse writes each time.", found.reason);
        let problem = Problem::new(FindingCode::BelowMinIsr, StartupEffect::Nothing, text);
        Some(Problem {
            kind: ProblemKind::Other("stop"),
            ..problem.severity(Severity::Warning).next(found.step_text())
        })
    })
}
