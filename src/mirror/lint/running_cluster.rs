//! Lint rules for MirrorMaker 2 that mostly need a running cluster: topic auto-creation, write access to the *remote
//! topics* (the copies on the target), groups that are not discovered yet, and exactly-once.

use std::collections::BTreeSet;

use super::LintRun;
use crate::mirror::deployment::setting_instruction;
use crate::mirror::facts::{Acls, write_principals};
use crate::mirror::flow::{Flow, FlowName};
use crate::mirror::lag::flow_status;
use crate::mirror::translate::translate_commits;
use crate::terms::shell;

pub(super) fn apply(rules: &mut LintRun<'_>) {
    for flow in rules.active_flows() {
        check_auto_create(rules, flow);
        check_write_acls(rules, flow);
        check_group_refresh(rules, flow);
        check_exactly_once(rules, flow);
    }
}

fn check_auto_create(rules: &mut LintRun<'_>, flow: &Flow) {
    let FlowName { source, target } = &flow.name;
    for alias in [source, target] {
        match rules.facts.live_facts_of(alias).and_then(|live| live.auto_create) {
            Some(true) => {
                let text = "auto.create.topics.enable is on. A topic that is deleted while MirrorMaker 2 runs comes back \
                     empty, with broker defaults. MirrorMaker 2's internal topics come back uncompacted.";
                let next = "Set auto.create.topics.enable = false on the cluster's brokers.";
                rules.add_for_flow("W-AUTOCREATE", flow, Some(alias.clone()), text, next);
            }
            Some(false) => {}
            None => rules.skip(&["W-AUTOCREATE"], missing_live_fact("the broker settings", alias)),
        }
    }
}

/// Describes a missing fact that only the running cluster `alias` reports.
fn missing_live_fact(fact: &str, alias: &str) -> String {
    format!("{fact} of {alias} (pass --cluster {alias}=HOST:PORT)", alias = shell::quote(alias))
}

fn check_write_acls(rules: &mut LintRun<'_>, flow: &Flow) {
    let target = &flow.name.target;
    let acls = match rules.facts.live_facts_of(target).and_then(|live| live.acls.as_ref()) {
        None => return rules.skip(&["W-ACL-WRITE", "I-NO-AUTHZ"], missing_live_fact("the ACLs", target)),
        Some(Acls::NoAuthorizer) => {
            let text = "The cluster has no authorizer, so anyone can write to the remote topics.";
            let next = "Make sure that no producer uses the remote topic names.";
            return rules.add_for_flow("I-NO-AUTHZ", flow, Some(target.clone()), text, next);
        }
        Some(Acls::Rules(acls)) => acls,
    };
    let on_target = flow_status(rules.facts, flow).partitions.into_iter().filter(|lag| lag.target_range.is_some());
    let remote: BTreeSet<String> = on_target.filter_map(|lag| lag.remote_topic).collect();
    for topic in remote {
        let writers = Vec::from_iter(write_principals(acls.iter().filter(|rule| rule.allows), &topic));
        // One principal is MirrorMaker 2 itself.
        if writers.len() > 1 {
            let text = format!(
                "{} can write to this topic. Any writer other than MirrorMaker 2 makes it diverge \
                 from the source.",
                writers.join(", ")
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

/// Reports groups that get no checkpoint (a translated commit), because MirrorMaker 2 has not discovered them.
fn check_group_refresh(rules: &mut LintRun<'_>, flow: &Flow) {
    if flow.bool_setting("refresh.groups.enabled", true) != Some(false) {
        return check_undiscovered_groups(rules, flow);
    }
    let text = "refresh.groups.enabled is false, so groups created after the connector started get no checkpoint.";
    let next = format!("Set {}.", setting_instruction(flow, "refresh.groups.enabled", true));
    rules.add_for_flow("I-GRP-REFRESH", flow, None, text, next);
}

/// Reports groups without a checkpoint that committed less than one refresh interval before the source was read.
fn check_undiscovered_groups(rules: &mut LintRun<'_>, flow: &Flow) {
    let FlowName { source, target } = &flow.name;
    let (Some(cluster), Ok(translations)) = (rules.cluster(source), translate_commits(rules.facts, flow)) else {
        let missing = format!("the groups of {source} that the flow includes");
        return rules.skip(&["I-GRP-REFRESH"], missing);
    };
    let topic = flow.checkpoints_topic();
    let Some(checkpoints) = rules.cluster(target).and_then(|cluster| cluster.checkpoints(&topic)) else {
        return rules.skip(&["I-GRP-REFRESH"], format!("{topic} on {target}"));
    };
    let seconds = flow.number_setting("refresh.groups.interval.seconds", 600).unwrap_or(600);
    let read_at = cluster.sources.iter().map(|source| source.read_at).max();
    let undiscovered = translations.iter().filter(|translation| {
        let age_s = read_at.zip(translation.committed_at).map(|(now, at)| now.0.saturating_sub(at.0) / 1000);
        age_s.is_some_and(|age_s| (0..seconds).contains(&age_s))
            && translation.target_offset.is_some()
            && !checkpoints.contains_key(&translation.group)
    });
    let mut groups: Vec<&String> = undiscovered.map(|translation| &translation.group).collect();
    groups.dedup();
    for group in groups {
        let text = format!("The group has no checkpoint yet. MirrorMaker 2 checks for new groups every {seconds} s.");
        let next = "Wait, or lower refresh.groups.interval.seconds.";
        rules.add_for_flow("I-GRP-REFRESH", flow, Some(group.clone()), text, next);
    }
}

/// Reports exactly-once without the internal REST API, which its workers need to reach their leader.
fn check_exactly_once(rules: &mut LintRun<'_>, flow: &Flow) {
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
