//! Rules for topic names that MirrorMaker 2 mistakes for remote topics, cycles or internal topics.

use std::collections::BTreeMap;

use super::Rules;
use crate::mirror::deployment::Deployment;
use crate::mirror::flow::{Flow, TopicVerdict};
use crate::mirror::policy::{HEARTBEATS, PolicyClass};

/// The longest topic name that Kafka accepts.
const MAX_NAME: usize = 249;
/// The number of name collisions reported per flow.
const SHOWN: usize = 20;
/// The rules that need the topics of the source.
const NEED_SOURCE_TOPICS: [&str; 8] = [
    "W-FALSE-CYCLE",
    "W-FALSE-REMOTE",
    "W-HB-NAME",
    "W-INTERNAL-NAME",
    "W-NAME-LEN",
    "W-NAME-COLLIDE",
    "E-LOOP",
    "W-RE-PARTIAL",
];

pub(super) fn apply(rules: &mut Rules<'_>) {
    for flow in rules.active() {
        heartbeats(rules, flow);
        let Some(source) = rules.cluster(&flow.name.source) else {
            rules.skip_without_topics(&NEED_SOURCE_TOPICS, &flow.name.source);
            continue;
        };
        let topics = source.user_topics();
        for topic in topics.iter().take(100_000) {
            check_topic(rules, flow, topic);
        }
        collisions(rules, flow, &topics);
    }
}

fn heartbeats(rules: &mut Rules<'_>, flow: &Flow) {
    let Some(target) = rules.cluster(&flow.name.target) else {
        return rules.skip_without_topics(&["I-HB-MISSING"], &flow.name.target);
    };
    if let Some(remote) = flow.remote_topic(HEARTBEATS)
        && target.log(&remote, 0).is_none()
    {
        let text = format!(
            "Topic {remote} does not exist on {}. No worker writes heartbeats to {}, so tools cannot \
             detect the replication path.",
            flow.name.target, flow.name.source
        );
        rules.add_for_flow("I-HB-MISSING", flow, None, text, "Also run a worker that writes heartbeats to the source.");
    }
}

/// Reports a source topic whose name MirrorMaker 2 misreads. For example, `b.orders` looks like a copy from cluster
/// `b`, so it is never copied to `b`.
fn check_topic(rules: &mut Rules<'_>, flow: &Flow, topic: &str) {
    let at = || Some(topic.to_owned());
    let policy = &flow.policy;
    let verdict = flow.topic(topic);
    if policy.class == PolicyClass::Default
        && let Some((source, upstream)) = policy.source(topic).zip(policy.upstream(topic))
    {
        // A real remote topic has its original on the source cluster.
        let lacks_original = rules.cluster(source).is_some_and(|cluster| !cluster.has_topic(upstream));
        if verdict == TopicVerdict::Cycle && source == flow.name.target && lacks_original {
            let text = format!(
                "The topic is never copied to {source}: it looks like a copy from there, but \
                 {source} has no {upstream}."
            );
            rules.add_for_flow("W-FALSE-CYCLE", flow, at(), text, "Rename the topic, or choose another separator.");
        } else if lacks_original || source == flow.name.source {
            let text = format!("The topic looks like a copy from {source} but is not one.");
            rules.add_for_flow("W-FALSE-REMOTE", flow, at(), text, "Rename the topic, or choose another separator.");
        }
        if upstream.strip_prefix(source).is_some_and(|rest| rest.starts_with(&policy.separator)) {
            let text = format!("\"{source}\" appears twice in a row in the name, which indicates a replication loop.");
            rules.add_for_flow("E-LOOP", flow, at(), text, "Use the same alias for a cluster in every deployment.");
        }
    }
    let is_path = policy.original(topic) == HEARTBEATS
        && rules.facts.clusters.keys().any(|alias| policy.source(topic) == Some(alias));
    let heartbeats = match policy.class {
        PolicyClass::Identity { .. } => topic.ends_with(HEARTBEATS),
        _ => policy.is_heartbeats(topic),
    };
    if heartbeats && topic != HEARTBEATS && !is_path {
        let text = "MirrorMaker 2 treats this as a heartbeats topic: it is copied regardless of filters, \
             and its prefix is read as a cluster alias.";
        rules.add_for_flow("W-HB-NAME", flow, at(), text, "Rename the topic.");
    }
    let silent = match &verdict {
        TopicVerdict::Internal => true,
        TopicVerdict::Excluded { .. } => {
            flow.value("topics.exclude").is_none() && flow.value("topics.blacklist").is_none()
        }
        _ => false,
    };
    if silent {
        let text = format!("The topic is silently not copied ({verdict}).");
        let key = Deployment::of(flow).filter("topics.exclude");
        let next = format!("Rename the topic, or set {key} explicitly.");
        rules.add_for_flow("W-INTERNAL-NAME", flow, at(), text, next);
    }
    if let Some(remote) =
        flow.remote_topic(topic).filter(|remote| remote.len() > MAX_NAME && verdict.is_copied() == Some(true))
    {
        let text = format!("The remote topic name has {} characters, above the limit of {MAX_NAME}.", remote.len());
        rules.add_for_flow("W-NAME-LEN", flow, at(), text, "Shorten the topic name or the alias.");
    }
}

/// Reports remote topic names that collide with existing topics on the target.
fn collisions(rules: &mut Rules<'_>, flow: &Flow, topics: &[&str]) {
    let Some(target) = rules.cluster(&flow.name.target) else {
        return rules.skip_without_topics(&["W-NAME-COLLIDE"], &flow.name.target);
    };
    let taken: BTreeMap<_, _> = target.topics().into_iter().map(|topic| (topic.replace('.', "_"), topic)).collect();
    let mut reported = 0;
    for topic in topics {
        let Some(remote) = flow.copy_of(topic) else {
            continue;
        };
        let same = taken.get(&remote.replace('.', "_")).filter(|other| **other != remote);
        if reported < SHOWN
            && let Some(other) = same
        {
            reported += 1;
            let text = format!(
                "The remote topic {remote} cannot be created: it collides with {other}, because . \
                 and _ are the same in metric names."
            );
            rules.add_for_flow("W-NAME-COLLIDE", flow, Some((*topic).to_owned()), text, "Rename one of the topics.");
        }
    }
}
