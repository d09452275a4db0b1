//! Lint rules for topic names that MirrorMaker 2 mistakes for remote topics, cycles or internal topics. A *remote
//! topic* is the copy of a topic on the target, by default named `SOURCE_ALIAS.TOPIC`.

use std::collections::BTreeMap;

use super::LintRun;
use crate::mirror::deployment::Deployment;
use crate::mirror::flow::{Flow, TopicVerdict};
use crate::mirror::policy::{HEARTBEATS_TOPIC, PolicyClass};

/// The longest topic name that Kafka accepts.
const MAX_NAME_LEN: usize = 249;
const MAX_CHECKED_TOPICS: usize = 100_000;
const MAX_COLLISIONS_PER_FLOW: usize = 20;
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

pub(super) fn apply(rules: &mut LintRun<'_>) {
    for flow in rules.active_flows() {
        check_heartbeats_arrive(rules, flow);
        let Some(source) = rules.cluster(&flow.name.source) else {
            rules.skip_without_topics(&NEED_SOURCE_TOPICS, &flow.name.source);
            continue;
        };
        let topics = source.user_topics();
        for topic in topics.iter().take(MAX_CHECKED_TOPICS) {
            check_topic(rules, flow, topic);
        }
        check_collisions(rules, flow, &topics);
    }
}

fn check_heartbeats_arrive(rules: &mut LintRun<'_>, flow: &Flow) {
    let Some(target) = rules.cluster(&flow.name.target) else {
        return rules.skip_without_topics(&["I-HB-MISSING"], &flow.name.target);
    };
    if let Some(remote) = flow.remote_topic(HEARTBEATS_TOPIC)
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
fn check_topic(rules: &mut LintRun<'_>, flow: &Flow, topic: &str) {
    let place = || Some(topic.to_owned());
    let policy = &flow.policy;
    let verdict = flow.topic_verdict(topic);
    if policy.class == PolicyClass::Default
        && let Some((source, upstream)) = policy.source_alias(topic).zip(policy.upstream_topic(topic))
    {
        // A real remote topic has its original on the source cluster.
        let lacks_original = rules.cluster(source).is_some_and(|cluster| !cluster.has_topic(upstream));
        if verdict == TopicVerdict::Cycle && source == flow.name.target && lacks_original {
            let text = format!(
                "The topic is never copied to {source}: it looks like a copy from there, but \
                 {source} has no {upstream}."
            );
            rules.add_for_flow("W-FALSE-CYCLE", flow, place(), text, "Rename the topic, or choose another separator.");
        } else if lacks_original || source == flow.name.source {
            let text = format!("The topic looks like a copy from {source} but is not one.");
            rules.add_for_flow("W-FALSE-REMOTE", flow, place(), text, "Rename the topic, or choose another separator.");
        }
        if upstream.strip_prefix(source).is_some_and(|rest| rest.starts_with(&policy.separator)) {
            let text = format!("\"{source}\" appears twice in a row in the name, which indicates a replication loop.");
            rules.add_for_flow("E-LOOP", flow, place(), text, "Use the same alias for a cluster in every deployment.");
        }
    }
    let is_real_heartbeats_copy = policy.original_topic(topic) == HEARTBEATS_TOPIC
        && rules.facts.clusters.keys().any(|alias| policy.source_alias(topic) == Some(alias));
    let looks_like_heartbeats = match policy.class {
        PolicyClass::Identity { .. } => topic.ends_with(HEARTBEATS_TOPIC),
        _ => policy.is_heartbeats(topic),
    };
    if looks_like_heartbeats && topic != HEARTBEATS_TOPIC && !is_real_heartbeats_copy {
        let text = "MirrorMaker 2 treats this as a heartbeats topic: it is copied regardless of filters, \
             and its prefix is read as a cluster alias.";
        rules.add_for_flow("W-HB-NAME", flow, place(), text, "Rename the topic.");
    }
    let is_excluded_by_default = match &verdict {
        TopicVerdict::Internal => true,
        TopicVerdict::Excluded { .. } => {
            flow.setting("topics.exclude").is_none() && flow.setting("topics.blacklist").is_none()
        }
        _ => false,
    };
    if is_excluded_by_default {
        let text = format!("The topic is silently not copied ({verdict}).");
        let key = Deployment::detect(flow).filter_setting_name("topics.exclude");
        let next = format!("Rename the topic, or set {key} explicitly.");
        rules.add_for_flow("W-INTERNAL-NAME", flow, place(), text, next);
    }
    if let Some(remote) = flow.remote_topic(topic)
        && remote.len() > MAX_NAME_LEN
        && verdict.is_copied() == Some(true)
    {
        let text = format!("The remote topic name has {} characters, above the limit of {MAX_NAME_LEN}.", remote.len());
        rules.add_for_flow("W-NAME-LEN", flow, place(), text, "Shorten the topic name or the alias.");
    }
}

/// Reports remote topic names that collide with existing topics on the target.
fn check_collisions(rules: &mut LintRun<'_>, flow: &Flow, topics: &[&str]) {
    let Some(target) = rules.cluster(&flow.name.target) else {
        return rules.skip_without_topics(&["W-NAME-COLLIDE"], &flow.name.target);
    };
    let existing: BTreeMap<_, _> =
        target.topic_names().into_iter().map(|topic| (topic.replace('.', "_"), topic)).collect();
    let collisions = topics.iter().filter_map(|topic| {
        let remote = flow.remote_topic_if_copied(topic)?;
        let other = existing.get(&remote.replace('.', "_")).filter(|other| **other != remote)?;
        Some((*topic, remote, other))
    });
    for (topic, remote, other) in collisions.take(MAX_COLLISIONS_PER_FLOW) {
        let text = format!(
            "The remote topic {remote} cannot be created: it collides with {other}, because . \
             and _ are the same in metric names."
        );
        rules.add_for_flow("W-NAME-COLLIDE", flow, Some(topic.to_owned()), text, "Rename one of the topics.");
    }
}
