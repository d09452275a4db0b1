//! Rules that need a live cluster's word: who may write to copies, whether brokers make topics by themselves.

use super::rule::Rules;
use crate::mirror::facts::Acls;
use crate::mirror::flow::{Flow, FlowName};
use crate::mirror::lag::flow_status;
use crate::mirror::translate::translations;

pub(super) fn apply(rules: &mut Rules<'_>) {
    for flow in rules.active() {
        auto_create(rules, flow);
        acls(rules, flow);
        new_groups(rules, flow);
        exactly_once(rules, flow);
    }
}

fn auto_create(rules: &mut Rules<'_>, flow: &Flow) {
    let FlowName { source, target } = &flow.name;
    for alias in [source, target] {
        let live = rules.cluster(alias).and_then(|it| it.live.as_ref());
        match live.and_then(|live| live.auto_create) {
            Some(true) => rules.tell_flow(
                "W-AUTOCREATE",
                (flow, Some(alias.clone())),
                "auto.create.topics.enable is on: a topic that is deleted while MirrorMaker 2 runs comes back, empty and with \
                 the brokers' defaults, and so do its own topics, not compacted",
                "set auto.create.topics.enable = false on its brokers",
            ),
            Some(false) => {}
            None => rules.silent(
                &["W-AUTOCREATE"],
                format!("the brokers' settings of {alias}: --cluster {alias}=HOST:PORT"),
            ),
        }
    }
}

fn acls(rules: &mut Rules<'_>, flow: &Flow) {
    let target = &flow.name.target;
    let live = rules.cluster(target).and_then(|it| it.live.as_ref());
    let all = match live.and_then(|live| live.acls.as_ref()) {
        None => {
            let missing = format!("the ACLs of {target}: --cluster {target}=HOST:PORT");
            return rules.silent(&["W-ACL-WRITE", "I-NO-AUTHZ"], missing);
        }
        Some(Acls::NoAuthorizer) => {
            return rules.tell_flow(
                "I-NO-AUTHZ",
                (flow, Some(target.clone())),
                "it has no authorizer: everybody may write to the copies",
                "let no producer know their names",
            );
        }
        Some(Acls::Rules(all)) => all,
    };
    let mut remote: Vec<String> = flow_status(rules.facts, flow)
        .partitions
        .into_iter()
        .filter(|lag| lag.target.is_some())
        .filter_map(|lag| lag.remote_topic)
        .collect();
    remote.sort_unstable();
    remote.dedup();
    for topic in remote {
        let mut who: Vec<&str> = all
            .iter()
            .filter(|rule| rule.allows && rule.names(&topic) && rule.is_to_write())
            .map(|rule| rule.principal.as_str())
            .collect();
        who.sort_unstable();
        who.dedup();
        // One principal is MirrorMaker 2 itself.
        if who.len() > 1 {
            let text = format!(
                "{} may write to it: each but MirrorMaker 2's makes it another log than the source's",
                who.join(", ")
            );
            let next = format!(
                "kafka-acls.sh --remove --operation Write --topic {topic} for all but MirrorMaker 2, until the failover"
            );
            rules.tell_flow("W-ACL-WRITE", (flow, Some(topic)), text, next);
        }
    }
}

/// Groups that the checkpoint task has perhaps not seen yet.
fn new_groups(rules: &mut Rules<'_>, flow: &Flow) {
    if flow.bool("refresh.groups.enabled", true) != Some(false) {
        return young_groups(rules, flow);
    }
    rules.tell_flow(
        "I-GRP-REFRESH",
        (flow, None),
        "refresh.groups.enabled is false: a group that is younger than the connector's start gets no checkpoint",
        "set refresh.groups.enabled = true, or restart MirrorMaker 2 after new groups came",
    );
}

/// Groups without any checkpoint that committed less than one refresh before the source was read.
fn young_groups(rules: &mut Rules<'_>, flow: &Flow) {
    let FlowName { source, target } = &flow.name;
    let (Some(cluster), Ok(all)) = (rules.cluster(source), translations(rules.facts, flow)) else {
        let missing = format!("the groups of {source} that the flow takes");
        return rules.silent(&["I-GRP-REFRESH"], missing);
    };
    let topic = flow.checkpoints_topic();
    let Some(checkpoints) = rules.cluster(target).and_then(|it| it.checkpoints(&topic)) else {
        return rules.silent(&["I-GRP-REFRESH"], format!("{topic} on {target}"));
    };
    let seconds = flow
        .number("refresh.groups.interval.seconds", 600)
        .unwrap_or(600);
    let read_at = cluster.sources.iter().map(|it| it.read_at).max();
    let young = all.iter().filter(|it| {
        let age = read_at
            .zip(it.committed_at)
            .map(|(now, at)| now.0.saturating_sub(at.0) / 1000);
        age.is_some_and(|age| (0..seconds).contains(&age))
            && it.downstream.is_some()
            && !checkpoints.contains_key(&it.group)
    });
    let mut groups: Vec<&String> = young.map(|it| &it.group).collect();
    groups.dedup();
    for group in groups {
        rules.tell_flow(
            "I-GRP-REFRESH",
            (flow, Some(group.clone())),
            format!("it has no checkpoint yet: new groups are looked for every {seconds} s"),
            "wait, or lower refresh.groups.interval.seconds",
        );
    }
}

fn exactly_once(rules: &mut Rules<'_>, flow: &Flow) {
    let Some(file) = rules.facts.properties.as_ref() else {
        return rules.silent(&["W-EOS"], "MirrorMaker 2's file: --mm2 FILE");
    };
    let target = &flow.name.target;
    let key = format!("{target}.exactly.once.source.support");
    let support = file
        .get(&key)
        .map(|it| it.value.trim().to_ascii_lowercase());
    let rest = file.is_loosely_true("dedicated.mode.enable.internal.rest");
    if matches!(support.as_deref(), Some("enabled" | "preparing")) && rest != Some(true) {
        rules.tell_flow(
            "W-EOS",
            (flow, None),
            format!("{key} is on without internal REST: one node works, a second one never starts its tasks"),
            "set dedicated.mode.enable.internal.rest = true and listeners, or run one node only",
        );
    }
}
