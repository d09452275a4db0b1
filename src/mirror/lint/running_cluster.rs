//! MirrorMaker 2 lint rules that need a running cluster: write access to the copies, topic auto-creation, new groups.

use std::collections::BTreeSet;

use super::Rules;
use crate::mirror::deployment::setting;
use crate::mirror::facts::{Acls, write_principals};
use crate::mirror::flow::{Flow, FlowName};
use crate::mirror::lag::flow_status;
use crate::mirror::translate::translations;
use crate::terms::shell;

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
        match rules.facts.live(alias).and_then(|live| live.auto_create) {
            Some(true) => {
                let text = "auto.create.topics.enable is on. A topic that is deleted while MirrorMaker 2 runs comes back \
                     empty, with broker defaults. MirrorMaker 2's internal topics come back uncompacted.";
                let next = "Set auto.create.topics.enable = false on the cluster's brokers.";
                rules.add_for_flow("W-AUTOCREATE", flow, Some(alias.clone()), text, next);
            }
            Some(false) => {}
            None => rules.skip(&["W-AUTOCREATE"], from_running_cluster("the broker settings", alias)),
        }
    }
}

/// Describes a missing fact that only the running cluster `alias` reports.
fn from_running_cluster(fact: &str, alias: &str) -> String {
    format!("{fact} of {alias} (pass --cluster {alias}=HOST:PORT)", alias = shell::quote(alias))
}

fn acls(rules: &mut Rules<'_>, flow: &Flow) {
    let target = &flow.name.target;
    let all = match rules.facts.live(target).and_then(|live| live.acls.as_ref()) {
        None => return rules.skip(&["W-ACL-WRITE", "I-NO-AUTHZ"], from_running_cluster("the ACLs", target)),
        Some(Acls::NoAuthorizer) => {
            let text = "The cluster has no authorizer, so anyone can write to the remote topics.";
            let next = "Make sure that no producer uses the remote topic names.";
            return rules.add_for_flow("I-NO-AUTHZ", flow, Some(target.clone()), text, next);
        }
        Some(Acls::Rules(all)) => all,
    };
    let on_target = flow_status(rules.facts, flow).partitions.into_iter().filter(|lag| lag.target.is_some());
    let remote: BTreeSet<String> = on_target.filter_map(|lag| lag.remote_topic).collect();
    for topic in remote {
        let who = Vec::from_iter(write_principals(all.iter().filter(|rule| rule.allows), &topic));
        // One principal is MirrorMaker 2 itself.
        if who.len() > 1 {
            let text = format!(
                "{} can write to this topic. Any writer other than MirrorMaker 2 makes it diverge \
                 from the source.",
                who.join(", ")
            );
            let next = format!(
                "Until the failover, run kafka-acls.sh --remove --operation Write {topic} \
                 for every principal except MirrorMaker 2.",
                topic = shell::quote_option("--topic", &topic)
            );
            rules.add_for_flow("W-ACL-WRITE", flow, Some(topic), text, next);
        }
    }
}

/// Reports groups that the checkpoint task may not have discovered yet.
fn new_groups(rules: &mut Rules<'_>, flow: &Flow) {
    if flow.bool("refresh.groups.enabled", true) != Some(false) {
        return young_groups(rules, flow);
    }
    let text = "refresh.groups.enabled is false, so groups created after the connector started get no checkpoint.";
    let next = format!("Set {}.", setting(flow, "refresh.groups.enabled", true));
    rules.add_for_flow("I-GRP-REFRESH", flow, None, text, next);
}

/// Reports groups without a checkpoint that committed less than one refresh interval before the source was read.
fn young_groups(rules: &mut Rules<'_>, flow: &Flow) {
    let FlowName { source, target } = &flow.name;
    let (Some(cluster), Ok(all)) = (rules.cluster(source), translations(rules.facts, flow)) else {
        let missing = format!("the groups of {source} that the flow includes");
        return rules.skip(&["I-GRP-REFRESH"], missing);
    };
    let topic = flow.checkpoints_topic();
    let Some(checkpoints) = rules.cluster(target).and_then(|cluster| cluster.checkpoints(&topic)) else {
        return rules.skip(&["I-GRP-REFRESH"], format!("{topic} on {target}"));
    };
    let seconds = flow.number("refresh.groups.interval.seconds", 600).unwrap_or(600);
    let read_at = cluster.sources.iter().map(|source| source.read_at).max();
    let young = all.iter().filter(|translation| {
        let age = read_at.zip(translation.committed_at).map(|(now, at)| now.0.saturating_sub(at.0) / 1000);
        age.is_some_and(|age| (0..seconds).contains(&age))
            && translation.downstream.is_some()
            && !checkpoints.contains_key(&translation.group)
    });
    let mut groups: Vec<&String> = young.map(|translation| &translation.group).collect();
    groups.dedup();
    for group in groups {
        let text = format!("The group has no checkpoint yet. MirrorMaker 2 checks for new groups every {seconds} s.");
        let next = "Wait, or lower refresh.groups.interval.seconds.";
        rules.add_for_flow("I-GRP-REFRESH", flow, Some(group.clone()), text, next);
    }
}

fn exactly_once(rules: &mut Rules<'_>, flow: &Flow) {
    let Some(file) = rules.facts.properties.as_ref() else {
        return rules.skip(&["W-EOS"], "MirrorMaker 2's properties file (--mm2 FILE)");
    };
    if flow.has_exactly_once(file) && !file.has_internal_rest() {
        let key = format!("{}.exactly.once.source.support", flow.name.target);
        let text =
            format!("{key} is on without internal REST. One node works, but a second node never starts its tasks.");
        let next = "Set dedicated.mode.enable.internal.rest = true and configure listeners, or run only one node.";
        rules.add_for_flow("W-EOS", flow, None, text, next);
    }
}
