//! Lint rules for MirrorMaker 2 and consumer groups: those that a flow filters out, that have no checkpoint (a commit
//! translated to the target), or that have a wrong offset on the target.

use std::collections::BTreeMap;

use super::Rules;
use crate::format::quantity::{counted, short_list};
use crate::mirror::content::GroupFacts;
use crate::mirror::deployment::Deployment;
use crate::mirror::facts::GROUPS_TOPIC;
use crate::mirror::failover::{PositionNote, failover_positions};
use crate::mirror::filter::FilterResult;
use crate::mirror::flow::Flow;
use crate::mirror::lag::worker_count;
use crate::mirror::properties::MirrorProperties;
use crate::mirror::syncs::Translated;
use crate::mirror::translate::{Translation, TranslationReason, is_consumer_group, translations};
use crate::terms::CommandLine;

/// The number of names that a message lists. The rest are counted.
const MAX_LISTED: usize = 4;

pub(super) fn apply(rules: &mut Rules<'_>) {
    for flow in rules.active() {
        let missing = |alias: &str| format!("the groups of {alias} (pass log dirs with {GROUPS_TOPIC})");
        if !flow.emits_checkpoints() {
            let text = "The flow writes no checkpoints, so MirrorMaker 2 does not translate group offsets.";
            let next = "If groups must fail over, run a MirrorCheckpointConnector with emit.checkpoints.enabled=true.";
            rules.add_for_flow("I-CP-OFF", flow, None, text, next);
        } else if let Some(groups) = rules.facts.groups_of(&flow.name.source) {
            left_out(rules, flow, groups);
            without_checkpoint(rules, flow);
        } else {
            rules.skip(&["W-GRP-EXCL", "W-GRP-TOPIC", "W-NO-CP"], missing(&flow.name.source));
        }
        if let Some(workers) = worker_count(rules.facts, flow) {
            on_target(rules, flow);
            several_workers(rules, flow, workers);
        } else {
            rules.skip(&["W-GRP-BUSY", "W-GRP-AHEAD", "W-GRP-NEG", "W-MULTI"], missing(&flow.name.target));
        }
    }
}

/// Reports the groups that get no checkpoint because the flow's filters exclude them, or all topics that they read.
fn left_out(rules: &mut Rules<'_>, flow: &Flow, groups: BTreeMap<&str, &GroupFacts>) {
    let deployment = Deployment::of(flow);
    // Groups that read the same topics share one finding.
    let mut reads_nothing: BTreeMap<Vec<&str>, Vec<&str>> = BTreeMap::new();
    // Groups that the same pattern excludes share one finding too.
    let mut left_out: BTreeMap<(String, &str), Vec<&str>> = BTreeMap::new();
    for (name, group) in groups {
        if group.commits.is_empty() || !is_consumer_group(group) {
            continue;
        }
        match flow.filter_group(name) {
            FilterResult::NotIncluded => {
                let why = "No pattern in groups matches".to_owned();
                left_out.entry((why, "")).or_default().push(name);
            }
            FilterResult::Excluded { item } => {
                let item = item.map_or_else(String::new, |item| format!(" ({item})"));
                let why = format!("groups.exclude{item} leaves");
                left_out.entry((why, " out")).or_default().push(name);
            }
            FilterResult::Yes => {
                let none = group.commits.keys().all(|topic| flow.filter_topic(topic).known() == Some(false));
                if none {
                    let topics = group.commits.keys().map(String::as_str).collect();
                    reads_nothing.entry(topics).or_default().push(name);
                }
            }
            FilterResult::Unknown => {}
        }
    }
    for ((why, how), groups) in left_out {
        let text = match groups.len() {
            1 => format!("{why}{how} this group, so it gets no checkpoint."),
            count => format!("{why}{how} these {count} groups, so they get no checkpoint."),
        };
        let [include, exclude] = ["groups", "groups.exclude"].map(|key| deployment.filter(key));
        let next = format!("If the groups must fail over, include them with {include} and {exclude}.");
        rules.add_for_flow("W-GRP-EXCL", flow, Some(short_list(&groups, MAX_LISTED)), text, next);
    }
    for (topics, groups) in reads_nothing {
        let topics = short_list(&topics, MAX_LISTED);
        let next = format!("Add {topics} to the flow's {} setting.", deployment.filter("topics"));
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

fn without_checkpoint(rules: &mut Rules<'_>, flow: &Flow) {
    let Ok(all) = translations(rules.facts, flow) else {
        return;
    };
    let mut unknown = false;
    let mut without: BTreeMap<(&str, &str, &str), Vec<&Translation>> = BTreeMap::new();
    for translation in all.iter().filter(|translation| translation.downstream.is_none()) {
        let why = match (translation.why, translation.translated) {
            (TranslationReason::NoSync, _) => {
                "the partition has no offset sync, so either nothing was copied yet or the syncs \
                 are lost"
            }
            (_, Some(Translated::TooOld { .. })) => "all remaining offset syncs are newer than the commit",
            _ => {
                unknown = true;
                continue;
            }
        };
        let key = (translation.group.as_str(), translation.topic.as_str(), why);
        without.entry(key).or_default().push(translation);
    }
    for ((group, topic, why), all) in without {
        let Some(first) = all.first() else { continue };
        let at = place(group, topic, first.partition, all.len());
        let more = others(all.len());
        let text = format!("Committed offset {} has no checkpoint{more}: {why}.", first.upstream);
        let next = "Let the group commit again, or reset it by timestamp on the target.";
        rules.add_for_flow("W-NO-CP", flow, Some(at), text, next);
    }
    if unknown {
        let (alias, topic) = flow.offset_syncs_topic();
        rules.skip(&["W-NO-CP"], format!("{topic} on {alias}"));
    }
}

/// Names the partition, or only its topic if `count` partitions are affected.
fn place(group: &str, topic: &str, partition: i32, count: usize) -> String {
    if count == 1 { format!("{group} {topic}-{partition}") } else { format!("{group} {topic}") }
}

/// Describes how many more partitions have the same problem.
fn others(count: usize) -> String {
    match count.saturating_sub(1) {
        0 => String::new(),
        more => format!(" (plus {} like it)", counted(more, "partition")),
    }
}

/// The affected partitions with their messages, by rule, group and topic.
type ProblemsByTopic<'a> = BTreeMap<(&'static str, &'a str, &'a str), Vec<(i32, String)>>;

/// Reports groups that are active on the target or have committed too far there.
fn on_target(rules: &mut Rules<'_>, flow: &Flow) {
    let positions = failover_positions(rules.facts, flow);
    let mut busy: BTreeMap<&str, usize> = BTreeMap::new();
    let mut wrong: ProblemsByTopic<'_> = BTreeMap::new();
    let target = rules.cluster(&flow.name.target);
    for failover in &positions {
        let is_busy = failover.notes.contains(&PositionNote::Active);
        if is_busy {
            *busy.entry(&failover.group).or_default() += 1;
        }
        let Some(commit) = failover.target_commit else {
            continue;
        };
        let log = target.and_then(|target| target.log(&failover.remote_topic, failover.partition));
        let end = log.map(|log| log.log_end_offset);
        let mut add = |code, text| {
            let key = (code, failover.group.as_str(), failover.remote_topic.as_str());
            wrong.entry(key).or_default().push((failover.partition, text));
        };
        let best = failover.position.or(failover.checkpoint);
        if let Some(best) = best.filter(|best| commit > *best)
            && !is_busy
            && !failover.notes.contains(&PositionNote::BeyondEnd)
        {
            let text = format!("The group's offset on the target is {commit}, ahead of the translated offset {best}");
            add("W-GRP-AHEAD", text);
        }
        if let Some(end) = end.filter(|end| commit > *end) {
            let text = format!("The group's offset on the target is {commit}, past the log end offset {end}");
            add("W-GRP-NEG", text);
        }
    }
    for (group, partitions) in busy {
        let text = format!(
            "Group sync is rejected because the group has active members on the target ({}).",
            counted(partitions, "partition")
        );
        let next = "Stop those consumers, unless they are part of the failover.";
        rules.add_for_flow("W-GRP-BUSY", flow, Some(group.to_owned()), text, next);
    }
    for ((code, group, topic), all) in wrong {
        let Some((partition, text)) = all.first() else {
            continue;
        };
        let at = Some(place(group, topic, *partition, all.len()));
        let more = others(all.len());
        let (follows, next) = if code == "W-GRP-AHEAD" {
            (
                "Group sync never moves it back",
                &*format!("Stop MirrorMaker 2, then reset the group with {}.", CommandLine::mirror_failover()),
            )
        } else {
            ("The lag is negative", "Reset the group to the log end or to its translated offset.")
        };
        rules.add_for_flow(code, flow, at, format!("{text}{more}. {follows}."), next);
    }
}

fn several_workers(rules: &mut Rules<'_>, flow: &Flow, workers: usize) {
    if workers > 1 && !rules.facts.properties.as_ref().is_some_and(MirrorProperties::has_internal_rest) {
        let text = format!(
            "{workers} workers share {}-mm2 without internal REST. Task changes from all but the leader are lost.",
            flow.name.source
        );
        let next = "Set dedicated.mode.enable.internal.rest = true and configure listeners.";
        rules.add_for_flow("W-MULTI", flow, None, text, next);
    }
}
