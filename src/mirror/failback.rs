//! The last steps of a promotion: the topics that only the target has, and failing back to the source.

use crate::format::quantity::counted;
use std::collections::{BTreeMap, BTreeSet};

use super::content::InternalTopic;
use super::deployment::Deployment;
use super::facts::Facts;
use super::failover::FailoverPosition;
use super::filter::FilterResult;
use super::flow::{ConfigOrigin, Flow, FlowName, FlowState};
use super::known_flows::known_flows;
use super::lag::{FlowStatus, flow_status};
use super::policy::PolicyClass;
use super::promote::{PromoteStep, SHOWN_GROUPS, list};
use crate::terms::shell;

/// Returns the step that names the target's own topics.
pub(super) fn target_only_step(facts: &Facts, flow: &Flow) -> PromoteStep {
    let own = own_topics(facts, flow);
    let source = &flow.name.source;
    let target = &flow.name.target;
    let mut notes = vec![if !facts.clusters.contains_key(target) {
        format!(
            "not checked, because {target} was not read: pass --cluster {target}=HOST:PORT",
            target = shell::quote_display(&target)
        )
    } else if own.is_empty() {
        format!("none found among the topics that were read from {target}")
    } else {
        own.join(", ")
    }];
    if keeps_names(flow) && !own.is_empty() && !facts.clusters.contains_key(source) {
        notes.push(format!(
            "remote topics keep their names, so some of these may be copies: pass the log dirs of \
             {source}"
        ));
    }
    PromoteStep {
        title: "check topics that only the target has",
        why: "topics created on the target reach the source only through the reverse flow".to_owned(),
        facts: notes,
        lines: vec![],
    }
}

fn keeps_names(flow: &Flow) -> bool {
    matches!(flow.policy.class, PolicyClass::Identity { .. })
}

/// Returns the target's topics that are neither internal nor copies of this flow.
fn own_topics<'a>(facts: &'a Facts, flow: &Flow) -> Vec<&'a str> {
    let Some(target) = facts.clusters.get(&flow.name.target) else {
        return vec![];
    };
    let alias = flow.name.source.as_str();
    let positions = target.positions_of(alias);
    let is_copy = |topic: &str| {
        if !keeps_names(flow) {
            return flow.policy.source(topic) == Some(alias);
        }
        let source = facts.clusters.get(alias);
        let is_there = source.is_some_and(|cluster| !cluster.partitions(topic).is_empty());
        let mut partitions = target.partitions(topic).into_iter();
        (is_there && flow.topic(topic).is_copied() != Some(false))
            || partitions.any(|partition| positions.get(topic, partition).is_some())
    };
    let mut topics = target.topics();
    topics.retain(|topic| !topic.starts_with("__") && InternalTopic::of(topic).is_none() && !is_copy(topic));
    topics
}

/// Returns the step that sets up the reverse flow.
pub(super) fn failback_step(facts: &Facts, flow: &Flow, positions: &[FailoverPosition]) -> PromoteStep {
    let FlowName { source, target } = &flow.name;
    let name = FlowName::new(target, source);
    let flows = known_flows(facts, Some(flow.version));
    // A flow that is known only from topic names has no settings to rely on.
    let reverse = flows.iter().find(|other| other.name == name && other.origin != ConfigOrigin::Defaults);
    let runs = reverse.is_some_and(|reverse| reverse.state == FlowState::Active);
    let mut notes = vec![match reverse {
        Some(_) if runs => format!("{name} is already ACTIVE"),
        Some(reverse) => format!("{name} is not set up: it is {}", reverse.state),
        None => format!(
            "the settings of {name} are unknown (pass --mm2 FILE): keep any topics that it \
             already lists"
        ),
    }];

    // Producers write to the original names of the copied topics, and to the target's own topics.
    let status = flow_status(facts, flow);
    let copied = status.partitions.iter().map(|lag| lag.topic.as_str());
    let mut written: BTreeSet<&str> = copied.chain(own_topics(facts, flow)).collect();
    let is_alias = |alias: &str| alias == source || flows.iter().any(|flow| flow.name.source == alias);
    written.retain(|topic| {
        let is_remote = !keeps_names(flow) && flow.policy.source(topic).is_some_and(is_alias);
        !is_remote && !flow.policy.is_heartbeats(topic)
    });
    let mut excluded = written.clone();
    excluded.retain(|topic| {
        reverse.is_some_and(|reverse| matches!(reverse.filter_topic(topic), FilterResult::Excluded { .. }))
    });
    if !excluded.is_empty() {
        notes.push(format!("its topics.exclude excludes {}", list(&excluded)));
    }
    notes.extend(failback_notes(flow, &status, positions));

    let deployment = Deployment::of(flow);
    let set = |key: &'static str, value: &str| {
        if deployment.is_connect() {
            format!("\"{}\": \"{value}\"", deployment.filter(key))
        } else {
            format!("{name}.{key} = {value}")
        }
    };
    let mut lines = vec![];
    match (deployment.is_connect(), runs) {
        (false, false) => lines.push(set("enabled", "true")),
        (true, false) => notes.push(format!(
            "add a source and a checkpoint connector for {name} to a Connect cluster of {source}, with the settings below"
        )),
        (_, true) => {}
    }
    let filtered = reverse.filter(|reverse| runs || reverse.value("topics").is_some());
    lines.extend(topics_value(filtered, &written).map(|topics| set("topics", &topics)));
    if flow.state == FlowState::Active && !deployment.is_connect() {
        lines.push(format!("{}.enabled = false", flow.name));
    }
    if reverse.and_then(|reverse| reverse.bool("sync.group.offsets.enabled", false)) != Some(true) {
        lines.push(set("sync.group.offsets.enabled", "true"));
    }
    PromoteStep {
        title: "fail back once the source is up again",
        why: format!("records written on {target} in the meantime must reach {source}"),
        facts: notes,
        lines,
    }
}

/// Returns a `topics` value for a properties file: the list of `reverse` plus `written`. Returns `None` if nothing
/// needs adding.
fn topics_value(reverse: Option<&Flow>, written: &BTreeSet<&str>) -> Option<String> {
    let lacks = |topic: &str| {
        reverse.is_none_or(|reverse| {
            matches!(reverse.topics.takes(topic), FilterResult::NotIncluded | FilterResult::Unknown)
        })
    };
    let added = written.iter().filter(|topic| lacks(topic));
    let mut items: Vec<String> = added.map(|topic| topic.replace('.', "[.]")).collect();
    if items.is_empty() {
        return None;
    }
    let kept = reverse.map(|reverse| reverse.value("topics").unwrap_or(".*"));
    if let Some(kept) = kept.filter(|topics| !topics.is_empty()) {
        items.insert(0, kept.replace('\\', "\\\\"));
    }
    Some(items.join(", "))
}

/// Describes what groups must read on the source after failing back.
fn failback_notes(flow: &Flow, status: &FlowStatus, positions: &[FailoverPosition]) -> Vec<String> {
    let FlowName { source, target } = &flow.name;
    let (behind, unknown) = status.behind();
    let mut notes = vec![];
    if behind > 0 {
        notes.push(format!(
            "{} only on {source}: groups find them there after what they have read here",
            counted(behind, "record")
        ));
    }
    if unknown > 0 {
        notes
            .push(format!("unknown for {} what is only on {source}: pass its log dirs", counted(unknown, "partition")));
    }
    if keeps_names(flow) {
        notes.push(format!(
            "topic names are kept, so the copies return too, after their originals on {source}; \
             group sync moves groups there past the records that were never copied"
        ));
        return notes;
    }
    notes.push(format!(
        "records written here return as {target}{}TOPIC: groups on {source} must subscribe to \
         both names",
        flow.policy.separator
    ));
    notes.push(format!(
        "progress on remote topics is not synced back: on {source}, groups resume at their old \
         offsets"
    ));
    let lags = status.partitions.iter();
    let copied: BTreeMap<_, _> = lags.filter_map(|lag| Some(((&lag.topic, lag.partition), lag.copied?))).collect();
    let mut again: BTreeMap<&str, Option<i64>> = BTreeMap::new();
    for position in positions {
        let ends = copied.get(&(&position.topic, position.partition)).zip(position.upstream);
        let more = ends.map(|(last, commit)| last.plus(1).0.saturating_sub(commit.0).max(0));
        let sum = again.entry(&position.group).or_insert(Some(0));
        *sum = sum.zip(more).map(|(sum, more)| sum.saturating_add(more));
    }
    let mut known: Vec<(i64, &str)> =
        again.iter().filter_map(|(group, count)| Some(((*count)?, *group))).filter(|(count, _)| *count > 0).collect();
    known.sort_unstable_by_key(|(count, group)| (std::cmp::Reverse(*count), *group));
    for (count, group) in known.iter().take(SHOWN_GROUPS) {
        notes.push(format!("group {group} replays {} on {source} if it has read all copies", counted(count, "offset")));
    }
    if known.len() > SHOWN_GROUPS {
        notes.push(format!("and {} more groups, each with fewer", known.len() - SHOWN_GROUPS));
    }
    let unsure = again.values().filter(|count| count.is_none()).count();
    if unsure > 0 {
        notes.push(format!("unknown for {} how much is replayed", counted(unsure, "group")));
    }
    notes
}
