//! Lint rules for MirrorMaker 2 and consumer groups: those that a flow filters out, that have no checkpoint (a commit
//! translated to the target), or that have a wrong offset on the target.

use std::collections::BTreeMap;

use super::LintRun;
use crate::format::quantity::{counted, short_list};
use crate::mirror::content::GroupFacts;
use crate::mirror::deployment::Deployment;
use crate::mirror::facts::GROUPS_TOPIC;
use crate::mirror::failover::{PositionNote, failover_positions};
use crate::mirror::filter::FilterResult;
use crate::mirror::flow::Flow;
use crate::mirror::lag::worker_count;
use crate::mirror::properties::MirrorProperties;
use crate::mirror::syncs::SyncTranslation;
use crate::mirror::translate::{Translation, TranslationReason, is_consumer_group, translate_commits};
use crate::terms::CommandLine;

/// The number of names that a message lists. The rest are counted.
const MAX_LISTED: usize = 4;

pub(super) fn apply(rules: &mut LintRun<'_>) {
    for flow in rules.active_flows() {
        let missing = |alias: &str| format!("the groups of {alias} (pass log dirs with {GROUPS_TOPIC})");
        if !flow.emits_checkpoints() {
            let text = "The flow writes no checkpoints, so MirrorMaker 2 does not translate group offsets.";
            let next = "If groups must fail over, run a MirrorCheckpointConnector with emit.checkpoints.enabled=true.";
            rules.add_for_flow("I-CP-OFF", flow, None, text, next);
        } else if let Some(groups) = rules.facts.groups_of(&flow.name.source) {
            check_filtered_groups(rules, flow, groups);
            check_missing_checkpoints(rules, flow);
        } else {
            rules.skip(&["W-GRP-EXCL", "W-GRP-TOPIC", "W-NO-CP"], missing(&flow.name.source));
        }
        if let Some(workers) = worker_count(rules.facts, flow) {
            check_groups_on_target(rules, flow);
            check_several_workers(rules, flow, workers);
        } else {
            rules.skip(&["W-GRP-BUSY", "W-GRP-AHEAD", "W-GRP-NEG", "W-MULTI"], missing(&flow.name.target));
        }
    }
}

/// Reports the groups that get no checkpoint because the flow's filters exclude them, or all topics that they read.
fn check_filtered_groups(rules: &mut LintRun<'_>, flow: &Flow, groups: BTreeMap<&str, &GroupFacts>) {
    let deployment = Deployment::detect(flow);
    // Groups that read the same topics share one finding.
    let mut by_uncopied_topics: BTreeMap<Vec<&str>, Vec<&str>> = BTreeMap::new();
    // Groups that the same pattern excludes share one finding too.
    let mut excluded_by_cause: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (name, group) in groups {
        if group.commits.is_empty() || !is_consumer_group(group) {
            continue;
        }
        match flow.filter_group(name) {
            FilterResult::NotIncluded => {
                excluded_by_cause.entry("No pattern in groups matches".to_owned()).or_default().push(name);
            }
            FilterResult::Excluded { item } => {
                let item = item.map_or_else(String::new, |item| format!(" ({item})"));
                excluded_by_cause.entry(format!("groups.exclude{item} leaves out")).or_default().push(name);
            }
            FilterResult::Included => {
                let none_is_copied =
                    group.commits.keys().all(|topic| flow.filter_topic(topic).is_included() == Some(false));
                if none_is_copied {
                    let topics = group.commits.keys().map(String::as_str).collect();
                    by_uncopied_topics.entry(topics).or_default().push(name);
                }
            }
            FilterResult::Unknown => {}
        }
    }
    for (cause, groups) in excluded_by_cause {
        let text = match groups.len() {
            1 => format!("{cause} this group, so it gets no checkpoint."),
            count => format!("{cause} these {count} groups, so they get no checkpoint."),
        };
        let [include, exclude] = ["groups", "groups.exclude"].map(|key| deployment.filter_setting_name(key));
        let next = format!("If the groups must fail over, include them with {include} and {exclude}.");
        rules.add_for_flow("W-GRP-EXCL", flow, Some(short_list(&groups, MAX_LISTED)), text, next);
    }
    for (topics, groups) in by_uncopied_topics {
        let topics = short_list(&topics, MAX_LISTED);
        let next = format!("Add {topics} to the flow's {} setting.", deployment.filter_setting_name("topics"));
        if let [group] = groups[..] {
            let text = "The group gets no checkpoint because none of the topics that it reads is copied.";
            rules.add_for_flow("W-GRP-TOPIC", flow, Some(group.to_owned()), text, next);
        } else {
            let count = groups.len();
            let groups = short_list(&groups, MAX_LISTED);
            let text =
                format!("{count} groups read only topics that are not copied ({groups}), so they get no checkpoint.");
            rules.add_for_flow("W-GRP-TOPIC", flow, Some(topics), text, next);
        }
    }
}

/// Reports the commits that cannot be translated, with one finding for each group, topic and cause.
fn check_missing_checkpoints(rules: &mut LintRun<'_>, flow: &Flow) {
    let Ok(translations) = translate_commits(rules.facts, flow) else {
        return;
    };
    let mut are_syncs_unknown = false;
    let mut untranslated: BTreeMap<(&str, &str, &str), Vec<&Translation>> = BTreeMap::new();
    for translation in translations.iter().filter(|translation| translation.target_offset.is_none()) {
        let why = match (translation.reason, translation.by_syncs) {
            (TranslationReason::NoSync, _) => {
                "the partition has no offset sync, so either nothing was copied yet or the syncs are lost"
            }
            (_, Some(SyncTranslation::TooOld { .. })) => "all remaining offset syncs are newer than the commit",
            _ => {
                are_syncs_unknown = true;
                continue;
            }
        };
        let key = (translation.group.as_str(), translation.topic.as_str(), why);
        untranslated.entry(key).or_default().push(translation);
    }
    for ((group, topic, why), partitions) in untranslated {
        let Some(first) = partitions.first() else { continue };
        let place = group_place(group, topic, first.partition, partitions.len());
        let more = more_partitions_text(partitions.len());
        let text = format!("Committed offset {} has no checkpoint{more}: {why}.", first.source_commit);
        let next = "Let the group commit again, or reset it by timestamp on the target.";
        rules.add_for_flow("W-NO-CP", flow, Some(place), text, next);
    }
    if are_syncs_unknown {
        let (alias, topic) = flow.syncs_alias_and_topic();
        rules.skip(&["W-NO-CP"], format!("{topic} on {alias}"));
    }
}

/// Names the partition, or only its topic if `count` partitions are affected.
fn group_place(group: &str, topic: &str, partition: i32, count: usize) -> String {
    if count == 1 { format!("{group} {topic}-{partition}") } else { format!("{group} {topic}") }
}

/// Describes how many more partitions have the same problem.
fn more_partitions_text(count: usize) -> String {
    match count.saturating_sub(1) {
        0 => String::new(),
        more => format!(" (plus {} like it)", counted(more, "partition")),
    }
}

/// The affected partitions with their messages, by rule, group and topic.
type ProblemsByTopic<'a> = BTreeMap<(&'static str, &'a str, &'a str), Vec<(i32, String)>>;

/// Reports groups that are active on the target or have committed too far there.
fn check_groups_on_target(rules: &mut LintRun<'_>, flow: &Flow) {
    let positions = failover_positions(rules.facts, flow);
    let mut active_partitions: BTreeMap<&str, usize> = BTreeMap::new();
    let mut problems: ProblemsByTopic<'_> = BTreeMap::new();
    let target = rules.cluster(&flow.name.target);
    for failover in &positions {
        let is_active = failover.notes.contains(&PositionNote::ActiveOnTarget);
        if is_active {
            *active_partitions.entry(&failover.group).or_default() += 1;
        }
        let Some(commit) = failover.target_commit else {
            continue;
        };
        let log = target.and_then(|target| target.log(&failover.remote_topic, failover.partition));
        let end = log.map(|log| log.log_end_offset);
        let mut add = |code, text| {
            let key = (code, failover.group.as_str(), failover.remote_topic.as_str());
            problems.entry(key).or_default().push((failover.partition, text));
        };
        let expected = failover.resume_offset.or(failover.checkpoint_offset);
        if let Some(expected) = expected.filter(|expected| commit > *expected)
            && !is_active
            && !failover.notes.contains(&PositionNote::BeyondEnd)
        {
            let text =
                format!("The group's offset on the target is {commit}, ahead of the translated offset {expected}");
            add("W-GRP-AHEAD", text);
        }
        if let Some(end) = end.filter(|end| commit > *end) {
            let text = format!("The group's offset on the target is {commit}, past the log end offset {end}");
            add("W-GRP-NEG", text);
        }
    }
    for (group, partitions) in active_partitions {
        let text = format!(
            "Group sync is rejected because the group has active members on the target ({}).",
            counted(partitions, "partition")
        );
        let next = "Stop those consumers, unless they are part of the failover.";
        rules.add_for_flow("W-GRP-BUSY", flow, Some(group.to_owned()), text, next);
    }
    for ((code, group, topic), partitions) in problems {
        let Some((partition, text)) = partitions.first() else {
            continue;
        };
        let place = Some(group_place(group, topic, *partition, partitions.len()));
        let more = more_partitions_text(partitions.len());
        let (consequence, next) = if code == "W-GRP-AHEAD" {
            (
                "Group sync never moves it back",
                &*format!("Stop MirrorMaker 2, then reset the group with {}.", CommandLine::mirror_failover()),
            )
        } else {
            ("The lag is negative", "Reset the group to the log end or to its translated offset.")
        };
        rules.add_for_flow(code, flow, place, format!("{text}{more}. {consequence}."), next);
    }
}

/// Reports workers of a dedicated MirrorMaker 2 that cannot forward task changes to their leader.
fn check_several_workers(rules: &mut LintRun<'_>, flow: &Flow, workers: usize) {
    if workers > 1 && !rules.facts.properties.as_ref().is_some_and(MirrorProperties::has_internal_rest) {
        let text = format!(
            "{workers} workers share {}-mm2 without internal REST. Task changes from all but the leader are lost.",
            flow.name.source
        );
        let next = "Set dedicated.mode.enable.internal.rest = true and configure listeners.";
        rules.add_for_flow("W-MULTI", flow, None, text, next);
    }
}
