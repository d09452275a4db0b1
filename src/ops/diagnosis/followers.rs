//! Finds followers that cannot reach their leader, keep leaving the ISR, or stay out of it, and a replication throttle
//! that keeps them from catching up. `super::diagnose_replication` calls these rules for a running broker.
//!
//! A follower is *flapping* if it keeps dropping out of the ISR without a restart, and each such exit is a *stall*.
//! `facts.image` is the cluster metadata. It can be missing, as in ZooKeeper mode.

use std::collections::BTreeMap;

use super::{FollowerCause, RunningFacts, last_write, outage};
use crate::check::health::diagnosis::Diagnosis;
use crate::check::health::facts::{OutOfSyncReplica, stalled_replicas};
use crate::format::file_name::QUORUM_STATE;
use crate::host::last_run::modified_at;
use crate::host::{Host, HostAccess, find_candidates, only_candidate};
use crate::log::{FindingCode, Severity};
use crate::observe::cluster::sample::{
    FOLLOWER_RATE_KEY, LEADER_RATE_KEY, THROTTLED_FOLLOWERS_KEY, THROTTLED_LEADERS_KEY, throttle_list_has_replica,
};
use crate::observe::cluster::{LagCause, ReplicaRow};
use crate::observe::server_log::{FailedFetches, Symptoms};
use crate::ops::Context;
use crate::ops::admin::kafka_options;
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::cluster::replicas::inspect_replicas;
use crate::ops::cluster::sampler::ReplicaScope;
use crate::ops::offline::planning_options;
use crate::ops::startup::catch_up::metadata_dir;
use crate::plan::preflight::{Problem, min_isr_of, stop_problem};
use crate::present::replicas::ReplicaReport;
use crate::present::replication::{self, alter_topics_command, perhaps_throttled, throttled};
use crate::present::text::plural;
use crate::route::next_step::NextStep;
use crate::terms::{CommandLine, Recurrence, TopicPartition};

/// A follower flaps from this many stalls on.
const MIN_STALLS: u64 = 3;
/// A follower that has not stalled for this many ms is steady again.
const STEADY_MS: i64 = 1_800_000;
/// The controller replaces a dead leader, and a stalled follower returns, within this many seconds.
const FAILOVER_SECONDS: u64 = 20;

/// Waiting is the better step if the throttle costs fewer seconds than this.
const MIN_THROTTLE_SECONDS: u64 = 120;

/// Returns a cause for each leader from which this broker's fetches have failed for longer than a failover takes.
pub(super) fn cannot_connect(facts: &RunningFacts<'_>) -> Vec<FollowerCause> {
    let leads_own_partition =
        |leader: i32| facts.image.is_none() || facts.own_partitions().any(|(_, _, state)| state.leader == Some(leader));
    // A newly elected controller waits for a whole `broker.session.timeout.ms` before it replaces a dead leader.
    let could_fail_over = || {
        let elected_at = metadata_dir(facts.host).and_then(|dir| modified_at(&dir.join(QUORUM_STATE)));
        elected_at.is_none_or(|at| facts.now.seconds_since(at) >= FAILOVER_SECONDS)
    };
    let failing = facts.log.failed_fetches.iter().filter(|(leader, fetches)| {
        fetches.times.seconds() >= FAILOVER_SECONDS
            && fetches.times.is_ongoing(facts.now, FailedFetches::MAX_SILENCE_MS)
            && leads_own_partition(**leader)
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
    let shares_partition =
        |id: i32| facts.image.is_none() || facts.own_partitions().any(|(_, _, state)| state.replicas.contains(&id));
    let by_metadata = facts.image.iter().flat_map(|image| image.isr_exits.all());
    // The server log does not show a follower's restart, so it also counts the stalls of the former process.
    let has_restarted = |id| facts.image.iter().any(|image| image.isr_exits.has_restarted(id));
    let by_log = facts.log.isr_exits.all().filter(|(id, _)| !has_restarted(*id));
    let all = by_metadata.chain(by_log);
    all.filter(|(id, exits)| {
        exits.count() >= MIN_STALLS
            // The pauses between stalls set how long the flapping counts as ongoing. One outlier must not extend that.
            && exits.without_longest_pause().is_ongoing(facts.now, STEADY_MS)
            && !facts.is_down(*id)
            && shares_partition(*id)
    })
    .collect()
}

pub(super) fn diagnose_flapping(facts: &RunningFacts<'_>) -> Vec<FollowerCause> {
    let found = flappers(facts).into_iter();
    found.map(|(id, exits)| FollowerCause { follower: Some(id), diagnosis: replication::flapping(id, exits) }).collect()
}

/// Returns a cause that the replicas' `report` cannot show: a lost controller quorum, or a flapping follower. It reads
/// the logs of this host's broker, which must be running and in the same cluster.
pub(crate) fn cause_in_sample(context: &Context, report: &ReplicaReport) -> Option<Diagnosis> {
    // Without a broker on this host, there are no logs to read.
    report.node_id?;
    let candidate = find_candidates(context).and_then(only_candidate).ok()?;
    let host = Host::open_in_any_state(context, candidate, HostAccess::FILES).ok()?;
    if !host.broker_state.is_running() || host.identity.cluster_id != report.sample.metadata.cluster_id {
        return None;
    }
    if report.quorum.is_none()
        && let Some(lost) = outage::diagnose_quorum(&host)
    {
        return Some(lost);
    }
    let found = diagnose_flapping(&RunningFacts::read(context, &host));
    let is_in_report = |cause: &FollowerCause| {
        report.rows.iter().any(|row| Some(row.broker) == cause.follower && row.replicas.len() > 1)
    };
    found.into_iter().find(is_in_report).map(|cause| cause.diagnosis)
}

/// Reports this broker's out-of-sync replicas whose files are no longer written. Unlike a stall, that state lasts.
pub(super) fn diagnose_stalled(facts: &RunningFacts<'_>) -> Option<FollowerCause> {
    let host = facts.host;
    let image = facts.image.as_ref()?;
    let node = host.node_id().filter(|id| !facts.is_down(*id) && !host.topics().is_zookeeper)?;
    // The idle time starts no earlier than the broker's start, its unfencing, or a new leader of one of its partitions.
    let could_fetch_since = image.isr_exits.last_chance(node).max(facts.started_at)?;
    let online_dirs: Vec<_> = host.log_dirs.iter().filter(|dir| !host.broker_state.is_offline(dir)).collect();
    let out = facts.own_partitions().filter(|(_, _, state)| state.leader.is_some() && !state.isr.contains(&node));
    let lagging = out.filter_map(|(topic, number, _)| {
        let partition = TopicPartition::new(topic, number);
        let written = online_dirs.iter().find_map(|dir| last_write(&dir.join(partition.to_string())))?;
        // A failure counts unless the replica was written at least a second later. The two clocks differ in precision.
        let failed = facts.log.failed_partitions.get(&partition);
        let failed = failed.filter(|failure| written.seconds_since(failure.times.last()) == 0);
        let idle_seconds = facts.now.seconds_since(written.max(could_fetch_since));
        Some(OutOfSyncReplica { failure: failed.map(|failure| failure.error.clone()), partition, idle_seconds })
    });
    let replicas = CommandLine::replicas().with(&planning_options(facts.context)).to_string();
    let diagnosis = replication::follower_stalled(&stalled_replicas(lagging.collect()), &replicas)?;
    Some(FollowerCause { follower: Some(node), diagnosis })
}

/// Returns the running followers that this leader has removed from an ISR, and that have not restarted since.
pub(super) fn diagnose_behind(facts: &RunningFacts<'_>) -> Vec<FollowerCause> {
    let node = facts.host.node_id();
    let still_out = facts.image.iter().flat_map(|image| image.isr_exits.still_out());
    let found = still_out.filter_map(|(id, at)| {
        let seconds = u64::try_from(facts.now.0.saturating_sub(at.0) / 1000).ok()?;
        let is_missing_from_isr = facts
            .own_partitions()
            .any(|(_, _, state)| state.leader == node && state.replicas.contains(&id) && !state.isr.contains(&id));
        (seconds >= FAILOVER_SECONDS && is_missing_from_isr && !facts.is_down(id))
            .then(|| FollowerCause { follower: Some(id), diagnosis: replication::follower_behind(id, Some(seconds)) })
    });
    found.collect()
}

/// Returns the failing fetches and the ISR exits that a server log shows by itself, without the broker's metadata.
pub(super) fn in_log(log: &Symptoms) -> Vec<Diagnosis> {
    let is_ongoing =
        |fetches: &FailedFetches| fetches.times.is_ongoing(log.last_line_time(), FailedFetches::MAX_SILENCE_MS);
    let fetches = log.failed_fetches.iter().filter(|(_, fetches)| is_ongoing(fetches));
    let fetches = fetches.map(|(id, fetches)| replication::cannot_connect(*id, fetches));
    let exits = log.isr_exits.all().filter_map(|(id, stalls)| {
        if stalls.count() >= MIN_STALLS {
            return Some(replication::flapping(id, stalls));
        }
        log.isr_exits.still_out().any(|(follower, _)| follower == id).then(|| replication::follower_behind(id, None))
    });
    fetches.chain(exits).collect()
}

/// Returns a problem if partitions would depend on a flapping follower once this broker is stopped. `min_isr` is the
/// broker's static setting.
pub(crate) fn flapping_before_stop(context: &Context, host: &Host, min_isr: Option<i32>) -> Option<Problem> {
    if !host.broker_state.is_running() {
        return None;
    }
    let facts = RunningFacts::read(context, host);
    let node = host.node_id()?;
    let image = facts.image.as_ref()?;
    let flappers = flappers(&facts);
    flappers.iter().filter(|(id, _)| **id != node).find_map(|(id, stalls)| {
        let exposed = facts.own_partitions().filter(|(topic, _, state)| {
            let steady = state.isr.iter().filter(|other| **other != node && !flappers.contains_key(*other));
            state.replicas.contains(id)
                && steady.count() < usize::try_from(min_isr_of(image, topic, min_isr)).unwrap_or(1)
        });
        let count = exposed.count() as u64;
        if count == 0 {
            return None;
        }
        let found = replication::flapping(*id, stalls);
        let partitions = plural(count, "partition", "partitions");
        let text = format!("{} Without this broker, {partitions} would refuse writes each time.", found.reason);
        Some(stop_problem(FindingCode::BelowMinIsr, Severity::Warning, text).next(found.step_text()))
    })
}

/// Reports a replication throttle that keeps a follower from catching up. The metadata shows which out-of-sync replicas
/// are throttled, and a sample of the cluster measures the delay. Without a sample, it is only a suspicion.
pub(super) fn throttle_holding_back(facts: &RunningFacts<'_>) -> Option<FollowerCause> {
    let image = facts.image.as_ref()?;
    let node = facts.host.node_id()?;
    let mut topics = Vec::new();
    for (topic, number, state) in facts.own_partitions().filter(|(_, _, state)| state.isr.len() < state.replicas.len())
    {
        let Some(leader) = state.leader else { continue };
        let throttles = |list_key, rate_key, broker| {
            image
                .topic_config(topic, list_key)
                .is_some_and(|replicas| throttle_list_has_replica(replicas, number, broker))
                && [Some(broker), None].iter().any(|id| image.broker_config(*id, rate_key).is_some())
        };
        let behind = state.replicas.iter().filter(|id| !state.isr.contains(id) && !facts.is_down(**id));
        let with_this_broker = behind.filter(|id| [**id, leader].contains(&node));
        let throttled_ids = with_this_broker.filter(|id| {
            throttles(THROTTLED_FOLLOWERS_KEY, FOLLOWER_RATE_KEY, **id)
                || throttles(THROTTLED_LEADERS_KEY, LEADER_RATE_KEY, leader)
        });
        topics.extend(throttled_ids.map(|_| topic.to_owned()));
    }
    if topics.is_empty() {
        return None;
    }
    // So far, `topics` has one entry for each throttled replica.
    let replicas = topics.len() as u64;
    topics.dedup();
    let scope = ReplicaScope { topics, ..ReplicaScope::default() };
    let measured = facts.ask_cluster(async |live: &BlockingClient| {
        let report = inspect_replicas(facts.context, live, &scope).await.ok()?;
        Some(throttle_in_sample(facts.context, &report, &live.bootstrap()))
    });
    measured.unwrap_or_else(|| {
        let diagnosis =
            perhaps_throttled(replicas, &CommandLine::replicas().with(&planning_options(facts.context)).to_string());
        Some(FollowerCause { follower: None, diagnosis })
    })
}

/// Returns the step that removes a throttle, if one holds a follower of `report` back.
pub(crate) fn throttle_removal(context: &Context, report: &ReplicaReport, bootstrap: &str) -> Option<NextStep> {
    Some(throttle_in_sample(context, report, bootstrap)?.diagnosis.step())
}

/// Returns the first throttle in `report` that delays a follower by at least `MIN_THROTTLE_SECONDS`.
///
/// Followers and producers both work in bursts, so the rates of a short sample show little. The lag divided by the
/// limit gives a lower bound of the time instead. The throttle of a running reassignment is intended, and is left out.
fn throttle_in_sample(context: &Context, report: &ReplicaReport, bootstrap: &str) -> Option<FollowerCause> {
    // The replicas that a follower fetches from one leader share the limit, on whichever side it is set.
    let mut rows_by_throttle: BTreeMap<_, Vec<&ReplicaRow>> = BTreeMap::new();
    for row in report.rows.iter().filter(|row| row.is_catching_up()) {
        for cause in &row.causes {
            if let LagCause::Throttled { rate } = cause {
                rows_by_throttle.entry((row.broker, row.leader, *rate)).or_default().push(row);
            }
        }
    }
    rows_by_throttle.into_iter().find_map(|((follower, _, limit), rows)| {
        let lag = rows.iter().filter_map(|row| row.lag_bytes).fold(0, u64::saturating_add);
        let seconds = lag / limit.max(1);
        if seconds < MIN_THROTTLE_SECONDS || rows.iter().any(|row| report.reassignment(row).is_some()) {
            return None;
        }
        let remove = throttle_removal_command(report, &rows, &kafka_options(context, bootstrap))?;
        let diagnosis = throttled(follower, limit, seconds, &remove);
        Some(FollowerCause { follower: Some(follower), diagnosis })
    })
}

/// Returns the command that removes the throttled-replica lists from the topics of `rows`. Kafka's tool refuses to
/// delete a key that is not set, so it covers only the topics that have the same keys as the first.
fn throttle_removal_command(report: &ReplicaReport, rows: &[&ReplicaRow], connection: &str) -> Option<String> {
    let keys_of = |topic: &str| {
        let (leaders, followers) = report.sample.configs.throttled_replica_lists.get(topic)?;
        let lists = [(THROTTLED_LEADERS_KEY, leaders), (THROTTLED_FOLLOWERS_KEY, followers)];
        let keys: Vec<_> = lists.iter().filter(|(_, list)| !list.is_empty()).map(|(key, _)| *key).collect();
        Some(keys.join(","))
    };
    let mut topics: Vec<_> = rows.iter().map(|row| row.partition.topic.as_str()).collect();
    topics.dedup();
    let keys = keys_of(topics.first()?)?;
    topics.retain(|topic| keys_of(topic).as_ref() == Some(&keys));
    Some(alter_topics_command(connection, &topics, &format!("--delete-config {keys}")))
}
