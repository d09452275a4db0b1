//! Lint rules for MirrorMaker 2 and consumer groups: those that a flow filters out, that have no checkpoint (a commit
//! translated to the target), or that have a wrong offset on the target.

use std::collections::BTreeMap;

use super::Rules;
use crate::format::quantity::{counted, short_list};
use crate::mirror::deployment::Deployment;
use crate::mirror::facts::{GROUPS_TOPIC, MirrorClusterFacts};
use crate::mirror::failover::{PositionNote, failover_positions};
use crate::mirror::filter::FilterResult;
use crate::mirror::flow::Flow;
use crate::mirror::syncs::Translated;
use crate::mirror::translate::{Translation, TranslationReason, is_consumer_group, translations};
use crate::terms::CommandLine;

/// The number of names that a message lists. The rest are counted.
const MAX_LISTED: usize = 4;

pub(super) fn apply(rules: &mut Rules<'_>) {
    for flow in rules.active() {
        let source = rules.cluster(&flow.name.source).and_then(MirrorClusterFacts::groups);
        if !flow.emits_checkpoints() {
            rules.add_for_flow(
                "I-CP-OFF",
                flow,
                None,
                "The flow writes no checkpoints, so MirrorMaker 2 does not translate group \
                 offsets.",
                "If groups must fail over, run a MirrorCheckpointConnector with \
                 emit.checkpoints.enabled=true.",
            );
        } else if source.is_some() {
            left_out(rules, flow);
            without_checkpoint(rules, flow);
        } else {
            rules.skip(
                &["W-GRP-EXCL", "W-GRP-TOPIC", "W-NO-CP"],
                format!("the groups of {} (pass log dirs with {GROUPS_TOPIC})", flow.name.source),
            );
        }
        if rules.cluster(&flow.name.target).and_then(MirrorClusterFacts::groups).is_some() {
            on_target(rules, flow);
        } else {
            rules.skip(
                &["W-GRP-BUSY", "W-GRP-AHEAD", "W-GRP-NEG", "W-MULTI"],
                format!("the groups of {} (pass log dirs with {GROUPS_TOPIC})", flow.name.target),
            );
        }
    }
}

fn left_out(rules: &mut Rules<'_>, flow: &Flow) {
    let Some(groups) = rules.cluster(&flow.name.source).and_then(MirrorClusterFacts::groups) else {
        return;
    };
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
        rules.add_for_flow(
            "W-GRP-EXCL",
            flow,
            Some(short_list(&groups, MAX_LISTED)),
            text,
            format!(
                "If the groups must fail over, include them with {} and {}.",
                deployment.filter("groups"),
                deployment.filter("groups.exclude")
            ),
        );
    }
    for (topics, groups) in reads_nothing {
        let text = match &groups[..] {
            [_] => "The group gets no checkpoint because none of the topics that it reads is copied.".to_owned(),
            _ => format!(
                "{} groups read only topics that are not copied ({}), so they get no checkpoint.",
                groups.len(),
                short_list(&groups, MAX_LISTED)
            ),
        };
        let place = match &groups[..] {
            [group] => (*group).to_owned(),
            _ => short_list(&topics, MAX_LISTED),
        };
        rules.add_for_flow(
            "W-GRP-TOPIC",
            flow,
            Some(place),
            text,
            format!("Add {} to the flow's {} setting.", short_list(&topics, MAX_LISTED), deployment.filter("topics")),
        );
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
        rules.add_for_flow(
            "W-NO-CP",
            flow,
            Some(at),
            text,
            "Let the group commit again, or reset it by timestamp on the target.",
        );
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

/// Reports groups that are active on the target or have committed too far there, and workers that lack internal REST.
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
            let text = format!(
                "The group's offset on the target is {commit}, ahead of the translated offset \
                 {best}"
            );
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
        rules.add_for_flow(
            "W-GRP-BUSY",
            flow,
            Some(group.to_owned()),
            text,
            "Stop those consumers, unless they are part of the failover.",
        );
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
    let workers = format!("{}-mm2", flow.name.source);
    let groups = rules.cluster(&flow.name.target).and_then(MirrorClusterFacts::groups).unwrap_or_default();
    let members = groups.get(workers.as_str()).map_or(0, |group| group.members.len());
    let rest =
        rules.facts.properties.as_ref().and_then(|file| file.is_loosely_true("dedicated.mode.enable.internal.rest"));
    if members > 1 && rest != Some(true) {
        let text = format!(
            "{members} workers share {workers} without internal REST. Task changes from all but \
             the leader are lost."
        );
        rules.add_for_flow(
            "W-MULTI",
            flow,
            None,
            text,
            "Set dedicated.mode.enable.internal.rest = true and configure listeners.",
        );
    }
}
