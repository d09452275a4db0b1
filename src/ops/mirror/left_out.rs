//! Makes the warnings about the topics, partitions and groups that the result of a `mirror` command leaves out.
//!
//! Without them, a partial result would look complete. A *flow* is MirrorMaker 2's replication from one source cluster
//! to one target, and a *position* is the offset at which a group resumes on the target.

use std::collections::{BTreeMap, BTreeSet};

use super::sources::MirrorInspection;
use crate::mirror::{
    FailoverPosition, Flow, FlowName, FlowState, FlowStatus, POLICY_SPLIT_CODE, PolicyClass, PositionNote, lint,
};
use crate::present::mirror::MirrorFinding;
use crate::present::text::plural;
use crate::terms::{CommandLine, shell};

/// The partitions that do not exist on the target, by group and topic.
#[derive(Debug, Default)]
pub(super) struct NotOnTarget(BTreeMap<(String, String), BTreeSet<i32>>);

impl NotOnTarget {
    pub(super) fn from_positions(positions: &[FailoverPosition]) -> Self {
        let mut left_out = Self::default();
        for position in positions {
            if position.notes.contains(&PositionNote::NotOnTarget) {
                left_out.add(&position.group, &position.remote_topic, position.partition);
            }
        }
        left_out
    }

    pub(super) fn add(&mut self, group: &str, topic: &str, partition: i32) {
        let key = (group.to_owned(), topic.to_owned());
        self.0.entry(key).or_default().insert(partition);
    }

    pub(super) fn messages(&self, flow: &Flow) -> Vec<String> {
        let target = &flow.name.target;
        let message = |((group, topic), partitions): (&(String, String), &BTreeSet<i32>)| {
            let numbers: Vec<String> = partitions.iter().map(ToString::to_string).collect();
            let (noun, verb) = if numbers.len() == 1 { ("partition", "does") } else { ("partitions", "do") };
            format!(
                "left out for group {group:?}: {noun} {} of topic {topic:?} {verb} not exist on {target}",
                numbers.join(", ")
            )
        };
        self.0.iter().map(message).collect()
    }

    pub(super) fn findings(&self, flow: &Flow) -> Vec<MirrorFinding> {
        let lint = CommandLine::mirror_lint();
        let next = format!("if the group needs this topic, `{lint}` with the same options shows why it was not copied");
        let finding = |((group, topic), text): (&(String, String), String)| {
            MirrorFinding::warning("not_on_target", text).in_flow(flow).at(format!("{group} {topic}")).with_next(&next)
        };
        self.0.keys().zip(self.messages(flow)).map(finding).collect()
    }
}

/// Warns that the totals leave out topics for which it is unknown whether the flow copies them.
pub(crate) fn unknown_topics_finding(flow: &Flow, status: &FlowStatus) -> Option<MirrorFinding> {
    if flow.state != FlowState::Active {
        return None;
    }
    let text = if let PolicyClass::Custom(class) = &flow.policy.class {
        format!(
            "the topic names of the replication policy {class:?} are unknown, so the lag and the group offsets are unknown too"
        )
    } else {
        let mut unknown = status.topic_verdicts.iter().filter(|(_, verdict)| verdict.is_copied().is_none());
        let (first, _) = unknown.next()?;
        format!(
            "krescue cannot evaluate the topic filter for {} (such as {first:?}), so the lag leaves them out",
            plural(unknown.count() as u64 + 1, "topic", "topics")
        )
    };
    let finding = MirrorFinding::warning("lag_incomplete", text).in_flow(flow);
    Some(finding.with_next("compare the log end offsets of both clusters with kafka-get-offsets.sh"))
}

/// Warns that neither the source's groups nor the checkpoints were read, so that an empty result means nothing.
pub(crate) fn unknown_groups_finding(inspection: &MirrorInspection, flow: &Flow) -> Option<MirrorFinding> {
    let FlowName { source, target } = &flow.name;
    let topic = flow.checkpoints_topic();
    let checkpoints = inspection.facts.clusters.get(target).and_then(|cluster| cluster.checkpoints(&topic));
    if inspection.facts.groups_of(source).is_some() || checkpoints.is_some() {
        return None;
    }
    let text = format!(
        "the groups of this flow are unknown: neither the groups of {source} nor {topic} on {target} could be read"
    );
    Some(MirrorFinding::warning("groups_unknown", text).in_flow(flow).with_next(add_source_text(flow)))
}

pub(super) fn add_source_text(flow: &Flow) -> String {
    format!("add the log dirs of the source: --cluster {}=DIR[,DIR]", shell::quote(&flow.name.source))
}

/// Warns that MirrorMaker 2's own checkpoints use other topic names than the ones shown.
pub(super) fn policy_finding(inspection: &MirrorInspection, flow: &Flow) -> Option<MirrorFinding> {
    let lints = lint(&inspection.facts, std::slice::from_ref(flow)).lints;
    // This lint reports that the source connector and the checkpoint connector name the remote topics differently.
    let split = lints.into_iter().find(|lint| lint.code == POLICY_SPLIT_CODE)?;
    let text = format!("{}. krescue leaves those names out and uses the names of the copied topics", split.text);
    let mut finding = MirrorFinding::warning("policy_mismatch", text).in_flow(flow);
    finding.place = split.place;
    Some(finding.with_next(split.next_step))
}
