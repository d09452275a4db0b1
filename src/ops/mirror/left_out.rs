//! Makes the warnings about the topics, partitions and groups that the result of a `mirror` command leaves out.
//!
//! Without them, a partial result would look complete. A *flow* is MirrorMaker 2's replication from one source cluster
//! to one target, and a *position* is the offset at which a group resumes on the target.

use std::collections::{BTreeMap, BTreeSet};

use super::sources::MirrorInspection;
use crate::mirror::{
    FailoverPosition, Flow, FlowState, FlowStatus, MirrorClusterFacts, POLICY_SPLIT, PolicyClass, PositionNote, lint,
};
use crate::present::mirror::MirrorFinding;
use crate::present::text::plural;
use crate::terms::{CommandLine, shell};

/// The partitions that do not exist on the target, by group and topic.
#[derive(Debug, Default)]
pub(super) struct LeftOut(BTreeMap<(String, String), BTreeSet<i32>>);

impl LeftOut {
    pub(super) fn of_positions(positions: &[FailoverPosition]) -> Self {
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

    /// Returns one sentence for each group and topic.
    pub(super) fn messages(&self, flow: &Flow) -> Vec<String> {
        let target = &flow.name.target;
        let message = |((group, topic), partitions): (&(String, String), &BTreeSet<i32>)| {
            let numbers: Vec<String> = partitions.iter().map(ToString::to_string).collect();
            let (noun, verb) = match numbers.len() {
                1 => ("partition", "does"),
                _ => ("partitions", "do"),
            };
            format!(
                "left out for group {group:?}: {noun} {} of topic {topic:?} {verb} not exist on {target}",
                numbers.join(", ")
            )
        };
        self.0.iter().map(message).collect()
    }

    pub(super) fn findings(&self, flow: &Flow) -> Vec<MirrorFinding> {
        let finding = |((group, topic), text): (&(String, String), String)| {
            MirrorFinding::warning("not_on_target", text).in_flow(flow).at(format!("{group} {topic}")).with_next(
                format!(
                    "if the group needs this topic, `{}` with the same options shows why it was not copied",
                    CommandLine::mirror_lint()
                ),
            )
        };
        self.0.keys().zip(self.messages(flow)).map(finding).collect()
    }
}

/// Warns that some partitions of the CSV files could not be checked against the target.
pub(super) fn unverified_finding(
    known: &MirrorInspection,
    flow: &Flow,
    positions: &[FailoverPosition],
) -> Option<MirrorFinding> {
    let alias = &flow.name.target;
    let target = known.facts.clusters.get(alias);
    let is_unknown = |position: &FailoverPosition| {
        let exists = target.and_then(|target| target.has_partition(&position.remote_topic, position.partition));
        position.can_be_set() && exists.is_none()
    };
    positions.iter().any(is_unknown).then(|| {
        let text = format!(
            "the topics of {alias} are unknown, so the CSV files may name partitions that do not exist there. \
             Kafka's tool rejects such a file completely"
        );
        MirrorFinding::warning("target_topics_unknown", text).in_flow(flow).with_next(format!(
            "add a broker of the target: --cluster {alias}=HOST:PORT",
            alias = shell::quote_display(&alias)
        ))
    })
}

/// Warns that the totals leave out topics for which it is unknown whether the flow copies them.
pub(crate) fn unknown_topics_finding(flow: &Flow, status: &FlowStatus) -> Option<MirrorFinding> {
    if flow.state != FlowState::Active {
        return None;
    }
    let text = if let PolicyClass::Other(class) = &flow.policy.class {
        format!(
            "the topic names of the replication policy {class:?} are unknown, so the lag and the group offsets are unknown too"
        )
    } else {
        let mut unknown = status.topics.iter().filter(|(_, verdict)| verdict.is_copied().is_none());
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
pub(crate) fn unknown_groups_finding(known: &MirrorInspection, flow: &Flow) -> Option<MirrorFinding> {
    let source = &flow.name.source;
    let target = &flow.name.target;
    let topic = flow.checkpoints_topic();
    let clusters = &known.facts.clusters;
    let groups = clusters.get(source).and_then(MirrorClusterFacts::groups);
    let checkpoints = clusters.get(target).and_then(|cluster| cluster.checkpoints(&topic));
    (groups.is_none() && checkpoints.is_none()).then(|| {
        let text = format!(
            "the groups of this flow are unknown: neither the groups of {source} nor {topic} on {target} could be read"
        );
        MirrorFinding::warning("groups_unknown", text).in_flow(flow).with_next(format!(
            "add the log dirs of the source: --cluster {source}=DIR[,DIR]",
            source = shell::quote_display(&source)
        ))
    })
}

/// Warns that MirrorMaker 2's own checkpoints use other topic names than the ones shown.
pub(super) fn policy_finding(known: &MirrorInspection, flow: &Flow) -> Option<MirrorFinding> {
    let lints = lint(&known.facts, std::slice::from_ref(flow)).lints;
    let split = lints.into_iter().find(|lint| lint.code == POLICY_SPLIT)?;
    let text = format!("{}. krescue leaves those names out and uses the names of the copied topics", split.text);
    let mut finding = MirrorFinding::warning("policy_mismatch", text).in_flow(flow);
    finding.place = split.place;
    Some(finding.with_next(split.next))
}
