//! The rule that no replication factor exceeds the number of brokers.

use super::config::place;
use super::rule::Rules;
use crate::format::quantity::counted;
use crate::mirror::deployment::{Deployment, setting};
use crate::mirror::flow::{ConfigOrigin, Flow, FlowName};

/// Replication factors of the worker's own topics (`DistributedConfig`).
const WORKER_FACTORS: [&str; 3] =
    ["config.storage.replication.factor", "offset.storage.replication.factor", "status.storage.replication.factor"];

/// Reports replication factors above the number of brokers.
pub(super) fn factors(rules: &mut Rules<'_>, flow: &Flow) {
    let FlowName { source, target } = &flow.name;
    if flow.origin == ConfigOrigin::Defaults {
        let missing = format!("the configuration of {} (pass --mm2 FILE)", flow.name);
        return rules.skip(&["E-RF"], missing);
    }
    let syncs_on = flow.offset_syncs_topic().0.to_owned();
    let of_flow = |key| flow.number(key, if key == "replication.factor" { 2 } else { 3 });
    let mut factors: Vec<(&str, Option<i64>, &str)> = [
        ("replication.factor", target.as_str()),
        ("checkpoints.topic.replication.factor", target),
        ("heartbeats.topic.replication.factor", target),
        ("offset-syncs.topic.replication.factor", &syncs_on),
    ]
    .map(|(key, alias)| (key, of_flow(key), alias))
    .to_vec();
    factors.retain(|(key, ..)| match *key {
        "checkpoints.topic.replication.factor" => flow.emits_checkpoints(),
        "heartbeats.topic.replication.factor" => flow.emits_heartbeats(),
        _ => true,
    });
    // Connect's own topics take the cluster's keys or the top-level ones. Without the file their settings are unknown.
    if let Some(file) = &rules.facts.properties {
        for key in WORKER_FACTORS {
            let value = file.get(&format!("{target}.{key}")).or_else(|| file.get(key));
            let factor = value.map_or(Some(3), |property| property.value.trim().parse().ok());
            factors.push((key, factor, target));
        }
    }
    for (key, factor, alias) in factors {
        let brokers =
            rules.cluster(alias).and_then(|cluster| cluster.metadata.as_ref()).map(|metadata| metadata.brokers.len());
        let Some(brokers) = brokers.filter(|brokers| *brokers > 0) else {
            rules.skip(&["E-RF"], format!("the brokers of {source} and {target} (pass their metadata logs)"));
            continue;
        };
        // −1 leaves it to the brokers.
        let too_many = factor.and_then(|factor| usize::try_from(factor).ok());
        if let Some(factor) = too_many.filter(|factor| *factor > brokers) {
            let at = place(rules, flow, key);
            let text = format!(
                "{key} is {factor}, but {alias} has {}. The topics cannot be created, and the \
                 worker exits after 60 s.",
                counted(brokers, "broker")
            );
            let next = match (Deployment::of(flow), WORKER_FACTORS.contains(&key)) {
                (Deployment::Strimzi, true) => {
                    format!("Set {key}: {brokers} in the config of the cluster {target}.")
                }
                (Deployment::Strimzi | Deployment::Connect, false) => {
                    format!("Set {}.", setting(flow, key, brokers))
                }
                _ => format!("Set {key} = {brokers} or less."),
            };
            rules.add_for_flow("E-RF", flow, at, text, next);
        }
    }
}
