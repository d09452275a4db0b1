//! Finds a replication throttle that keeps a follower from catching up.

use std::collections::BTreeMap;

use super::{FollowerCause, RunningFacts};
use crate::check::step::NextStep;
use crate::observe::cluster::configs::{
    FOLLOWER_RATE, LEADER_RATE, THROTTLED_FOLLOWERS, THROTTLED_LEADERS, lists_replica,
};
use crate::observe::cluster::{Cause, ReplicaRow};
use crate::ops::Context;
use crate::ops::admin::kafka_options;
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::cluster::replicas::inspect_replicas;
use crate::ops::cluster::sampler::ReplicaScope;
use crate::ops::offline::planning_options;
use crate::present::replicas::report::ReplicaReport;
use crate::present::replication::{alter_topics, perhaps_throttled, throttled};
use crate::terms::CommandLine;

/// Waiting is the better step if the throttle costs fewer seconds than this.
const MIN_SECONDS: u64 = 120;

pub(super) fn holding_back(facts: &RunningFacts<'_>) -> Option<FollowerCause> {
    let image = facts.image.as_ref()?;
    let node = facts.host.node_id()?;
    let mut topics = Vec::new();
    for (topic, number, state) in facts.own_partitions().filter(|(_, _, state)| state.isr.len() < state.replicas.len())
    {
        let Some(leader) = state.leader else { continue };
        let applies = |list, rate, broker| {
            image.topic_config(topic, list).is_some_and(|replicas| lists_replica(replicas, number, broker))
                && [Some(broker), None].iter().any(|id| image.broker_config(*id, rate).is_some())
        };
        let behind = state.replicas.iter().filter(|id| !state.isr.contains(id) && !facts.is_down(**id));
        let ours = behind.filter(|id| [**id, leader].contains(&node));
        let held = ours.filter(|id| {
            applies(THROTTLED_FOLLOWERS, FOLLOWER_RATE, **id) || applies(THROTTLED_LEADERS, LEADER_RATE, leader)
        });
        topics.extend(held.map(|_| topic.to_owned()));
    }
    let replicas = Some(topics.len() as u64).filter(|count| *count > 0)?;
    topics.dedup();
    let scope = ReplicaScope { topics, ..ReplicaScope::default() };
    let measured = facts.ask(async |live: &BlockingClient| {
        let report = inspect_replicas(facts.context, live, &scope).await.ok()?;
        Some(in_sample(facts.context, &report, &live.bootstrap()))
    });
    measured.unwrap_or_else(|| {
        let diagnosis =
            perhaps_throttled(replicas, &CommandLine::replicas().with(&planning_options(facts.context)).to_string());
        Some(FollowerCause { follower: None, diagnosis })
    })
}

/// Returns the step that removes a throttle, if one holds a follower of `report` back.
pub(crate) fn removal(context: &Context, report: &ReplicaReport, bootstrap: &str) -> Option<NextStep> {
    Some(in_sample(context, report, bootstrap)?.diagnosis.step)
}

/// A throttled follower fetches in bursts, and producers write in bursts, so the rates of a short sample show little.
/// The limit gives a lower bound of the time. The throttle of a running reassignment is intended.
fn in_sample(context: &Context, report: &ReplicaReport, bootstrap: &str) -> Option<FollowerCause> {
    // The replicas that a follower fetches from one leader share the limit, on whichever side it is set.
    let mut groups: BTreeMap<_, Vec<&ReplicaRow>> = BTreeMap::new();
    for row in report.rows.iter().filter(|row| row.catches_up()) {
        for cause in &row.causes {
            if let Cause::Throttled { rate } = cause {
                groups.entry((row.broker, row.leader, *rate)).or_default().push(row);
            }
        }
    }
    groups.into_iter().find_map(|((follower, _, limit), rows)| {
        let lag = rows.iter().filter_map(|row| row.lag_bytes).fold(0, u64::saturating_add);
        let seconds = lag / limit.max(1);
        if seconds < MIN_SECONDS || rows.iter().any(|row| report.reassignment(row).is_some()) {
            return None;
        }
        let remove = remove_command(report, &rows, &kafka_options(context, bootstrap))?;
        let diagnosis = throttled(follower, limit, seconds, &remove);
        Some(FollowerCause { follower: Some(follower), diagnosis })
    })
}

/// Kafka's tool refuses to delete a key that is not set, so the command covers the topics that have the same keys.
fn remove_command(report: &ReplicaReport, rows: &[&ReplicaRow], connection: &str) -> Option<String> {
    let keys_of = |topic: &str| {
        let (leaders, followers) = report.sample.configs.throttled.get(topic)?;
        let lists = [(THROTTLED_LEADERS, leaders), (THROTTLED_FOLLOWERS, followers)];
        let keys: Vec<_> = lists.iter().filter(|(_, list)| !list.is_empty()).map(|(key, _)| *key).collect();
        Some(keys.join(","))
    };
    let mut topics: Vec<_> = rows.iter().map(|row| row.partition.topic.as_str()).collect();
    topics.dedup();
    let keys = keys_of(topics.first()?)?;
    topics.retain(|topic| keys_of(topic).as_ref() == Some(&keys));
    Some(alter_topics(connection, &topics, &format!("--delete-config {keys}")))
}
