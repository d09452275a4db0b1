//! Translates group commits from the source to the target.
//!
//! The result is what `RemoteClusterUtils` would return after MirrorMaker 2's next pass: the retained syncs are loaded
//! as at its startup, and then its rule for writing checkpoints is applied.

use super::content::{CheckpointFact, GroupFacts};
use super::facts::MirrorFacts;
use super::filter::FilterResult;
use super::flow::{Flow, FlowState};
use super::syncs::{PartitionSyncs, SyncPair, Translated};
use crate::terms::{KafkaVersion, Offset, Timestamp};

/// One commit and its translation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Translation {
    pub group: String,
    /// The topic by its name on the source.
    pub topic: String,
    pub partition: i32,
    /// The topic by its name on the target; `None` where the policy is not known.
    pub remote_topic: Option<String>,
    /// The committed offset on the source.
    pub upstream: Offset,
    pub committed_at: Option<Timestamp>,
    /// The translation by the retained syncs; `None` if the offset syncs topic was not read.
    pub translated: Option<Translated>,
    pub checkpoint: Option<CheckpointFact>,
    /// The offset that `RemoteClusterUtils` would return; `None` if there would be no checkpoint.
    pub downstream: Option<Offset>,
    /// The reason for the value of `downstream`.
    pub why: TranslationReason,
    /// The maximum number of source offsets replayed; `None` if it is unknown.
    pub read_again: Option<u64>,
}

/// The reason for a translation's result.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum TranslationReason {
    /// A sync is exactly at the commit.
    Exact,
    /// The nearest retained sync is before the commit, so the result is the offset right after that sync.
    BehindSync(SyncPair),
    /// The existing checkpoint is at or past the new translation, so it stays.
    CheckpointStays,
    /// All retained syncs are newer than the commit, and there is no checkpoint.
    TooOld,
    /// The partition has no sync, and there is no checkpoint: nothing of it was copied yet, or its syncs are lost.
    NoSync,
    /// The offset syncs topic was not read, and there is no checkpoint.
    SyncsUnknown,
    /// The flow writes no checkpoints.
    NotEmitted,
    /// The partition has no sync, and a release up to 3.2 writes the commit as it is (KAFKA-12635).
    TakenOver,
}

/// Why a flow's commits cannot be translated at all.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CannotTranslate {
    #[error("cluster \"{0}\" is unknown")]
    NoCluster(String),
    #[error("the groups of cluster \"{0}\" are unknown: no partition of __consumer_offsets was read")]
    NoGroups(String),
    #[error("{0}")]
    Filter(String),
}

/// Translates the commits of a flow's source that its filters let pass, in the order of group, topic, partition; an
/// inactive flow has none.
pub fn translations(facts: &MirrorFacts, flow: &Flow) -> Result<Vec<Translation>, CannotTranslate> {
    if flow.state != FlowState::Active {
        return Ok(vec![]);
    }
    let alias = &flow.name.source;
    let source = facts.clusters.get(alias).ok_or_else(|| CannotTranslate::NoCluster(alias.clone()))?;
    let groups = source.groups().ok_or_else(|| CannotTranslate::NoGroups(alias.clone()))?;
    let mut all = vec![];
    for (name, group) in groups {
        if !is_consumer_group(group) || !passes(&flow.filter_group(name), "groups", name, flow)? {
            continue;
        }
        for (topic, partitions) in &group.commits {
            if !passes(&flow.filter_topic(topic), "topics", topic, flow)? {
                continue;
            }
            for (partition, commit) in partitions {
                let translation = translate(facts, flow, (name, topic, *partition), commit.offset);
                all.push(Translation { committed_at: commit.timestamp, ..translation });
            }
        }
    }
    Ok(all)
}

/// Returns whether Kafka lists the group as a consumer group. A group of Connect workers, for example, is not one.
pub(crate) fn is_consumer_group(group: &GroupFacts) -> bool {
    group.protocol_type.as_deref().is_none_or(|kind| kind.is_empty() || kind == "consumer")
}

fn passes(taken: &FilterResult, key: &str, name: &str, flow: &Flow) -> Result<bool, CannotTranslate> {
    taken.known().ok_or_else(|| {
        let filter = if key == "groups" { &flow.groups } else { &flow.topics };
        let cause = filter.error().map_or_else(
            || format!("cannot evaluate {key}.exclude or a custom filter class for \"{name}\""),
            ToString::to_string,
        );
        CannotTranslate::Filter(format!("the setting {key} of {}: {cause}", flow.name))
    })
}

/// Translates one commit of `(group, topic, partition)` with the retained offset syncs, and then decides, as
/// MirrorMaker 2 does, whether the result replaces the group's existing checkpoint.
pub fn translate(
    facts: &MirrorFacts,
    flow: &Flow,
    (group, topic, partition): (&str, &str, i32),
    commit: Offset,
) -> Translation {
    let remote_topic = flow.checkpoint_topic_name(topic);
    let syncs = partition_syncs(facts, flow, topic, partition);
    let translated =
        syncs.as_ref().map(|syncs| syncs.map_or(Translated::NoSync, |syncs| syncs.store.translate(commit)));
    let checkpoint =
        remote_topic.as_deref().and_then(|remote| known_checkpoint(facts, flow, (group, remote, partition))).cloned();
    let emits = flow.emits_checkpoints();
    let takes_over = translated == Some(Translated::NoSync) && flow.version < KafkaVersion::new(3, 3, 0);
    let fresh = if emits { translated.and_then(Translated::downstream).or(takes_over.then_some(commit)) } else { None };
    let (downstream, why) = next_checkpoint(flow, commit, fresh, checkpoint.as_ref());
    let why = match why {
        Some(why) => why,
        None if !emits => TranslationReason::NotEmitted,
        None => match translated {
            None => TranslationReason::SyncsUnknown,
            Some(Translated::NoSync) if takes_over => TranslationReason::TakenOver,
            Some(Translated::NoSync) => TranslationReason::NoSync,
            Some(Translated::TooOld { .. }) => TranslationReason::TooOld,
            Some(Translated::At { pair, .. }) if pair.upstream == commit => TranslationReason::Exact,
            Some(Translated::At { pair, .. }) => TranslationReason::BehindSync(pair),
        },
    };
    Translation {
        group: group.to_owned(),
        topic: topic.to_owned(),
        partition,
        remote_topic,
        upstream: commit,
        committed_at: None,
        translated,
        checkpoint,
        downstream,
        why,
        read_again: downstream.and_then(|at| read_again(syncs.flatten(), commit, at)),
    }
}

/// Applies MirrorMaker 2's rule for writing checkpoints. A reason is returned only if the old checkpoint stays.
fn next_checkpoint(
    flow: &Flow,
    commit: Offset,
    fresh: Option<Offset>,
    last: Option<&CheckpointFact>,
) -> (Option<Offset>, Option<TranslationReason>) {
    // Up to 3.4.0 every checkpoint was written.
    let always = flow.version < KafkaVersion::new(3, 4, 1);
    match (fresh, last) {
        (Some(fresh), Some(last)) if !always && last.upstream <= commit && fresh <= last.downstream => {
            // A checkpoint that equals the new translation is just as exact.
            let why = (fresh != last.downstream).then_some(TranslationReason::CheckpointStays);
            (Some(last.downstream), why)
        }
        (Some(fresh), _) => (Some(fresh), None),
        (None, Some(last)) => (Some(last.downstream), Some(TranslationReason::CheckpointStays)),
        (None, None) => (None, None),
    }
}

/// Returns the syncs of a partition of the flow's source; `None` where the topic of syncs is not known.
#[expect(clippy::option_option, reason = "the topic or only the partition can lack syncs")]
pub(crate) fn partition_syncs<'a>(
    facts: &'a MirrorFacts,
    flow: &Flow,
    topic: &str,
    partition: i32,
) -> Option<Option<&'a PartitionSyncs>> {
    let (alias, name) = flow.offset_syncs_topic();
    let syncs = facts.clusters.get(alias)?.offset_syncs(&name)?;
    Some(syncs.get(topic, partition))
}

/// Returns the checkpoint of a group for a partition of the target.
pub(crate) fn known_checkpoint<'a>(
    facts: &'a MirrorFacts,
    flow: &Flow,
    (group, remote_topic, partition): (&str, &str, i32),
) -> Option<&'a CheckpointFact> {
    let target = facts.clusters.get(&flow.name.target)?;
    let checkpoints = target.checkpoints(&flow.checkpoints_topic())?;
    checkpoints.get(group)?.get(remote_topic)?.get(&partition)
}

/// Returns how many of the source's offsets between a position on the target and the commit would be read again, at most.
pub(crate) fn read_again(syncs: Option<&PartitionSyncs>, commit: Offset, position: Offset) -> Option<u64> {
    let pair = syncs?.pair_before_downstream(position)?;
    // Offsets grow at least as fast on the source as on the target, unless another producer writes to the target.
    let ahead = position.0.checked_sub(pair.downstream.0)?;
    let upstream = pair.upstream.0.checked_add(ahead)?;
    let again = commit.0.checked_sub(upstream)?;
    Some(u64::try_from(again).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::mirror::{FlowConfigOrigin, FlowName};

    fn flow(version: KafkaVersion) -> Flow {
        Flow::new(
            FlowName::new("primary", "secondary"),
            FlowState::Active,
            FlowConfigOrigin::Defaults,
            BTreeMap::new(),
            version,
        )
    }

    #[test]
    fn a_checkpoint_is_written_when_the_target_moves_on_or_the_group_goes_back() {
        let last = CheckpointFact {
            upstream: Offset(250),
            downstream: Offset(201),
            highest_upstream: Offset(250),
            timestamp: Timestamp(0),
        };
        let next = |commit, fresh| {
            let flow = flow(KafkaVersion::new(4, 3, 1));
            next_checkpoint(&flow, Offset(commit), Some(Offset(fresh)), Some(&last))
        };
        for (commit, fresh, expected) in [(250, 176, 201), (370, 176, 201), (400, 376, 376), (240, 176, 176)] {
            assert_eq!(next(commit, fresh).0, Some(Offset(expected)), "{commit}");
        }
        let old = flow(KafkaVersion::new(3, 4, 0));
        assert_eq!(next_checkpoint(&old, Offset(250), Some(Offset(176)), Some(&last)).0, Some(Offset(176)));
        let flow = flow(KafkaVersion::new(4, 3, 1));
        assert_eq!(
            next_checkpoint(&flow, Offset(250), None, Some(&last)),
            (Some(Offset(201)), Some(TranslationReason::CheckpointStays))
        );
        assert_eq!(next_checkpoint(&flow, Offset(250), None, None), (None, None));
    }
}
