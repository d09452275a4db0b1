//! Translates group commits from the source of a MirrorMaker 2 flow to its target. A *sync* pairs a record's offsets on
//! the source (upstream) and on the target (downstream), and a *checkpoint* is a stored translation.
//!
//! The result is what `RemoteClusterUtils` would return after MirrorMaker 2's next pass: the retained syncs are loaded
//! as at its startup, and then its rule for writing checkpoints is applied.

use super::content::{CheckpointFact, GroupFacts};
use super::facts::MirrorFacts;
use super::filter::FilterResult;
use super::flow::{Flow, FlowState};
use super::syncs::{PartitionSyncs, SyncPair, SyncTranslation};
use crate::terms::{KafkaVersion, Offset, Timestamp};

/// One commit and its translation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Translation {
    pub group: String,
    pub topic: String,
    pub partition: i32,
    /// The topic by its name on the target; `None` where the policy is not known.
    pub remote_topic: Option<String>,
    pub source_commit: Offset,
    pub committed_at: Option<Timestamp>,
    /// The translation by the retained syncs; `None` if the offset syncs topic was not read.
    pub by_syncs: Option<SyncTranslation>,
    pub checkpoint: Option<CheckpointFact>,
    /// The offset that `RemoteClusterUtils` would return; `None` if there would be no checkpoint.
    pub target_offset: Option<Offset>,
    pub reason: TranslationReason,
    /// The maximum number of source offsets replayed; `None` if it is unknown.
    pub max_replayed: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum TranslationReason {
    /// A sync is exactly at the commit.
    Exact,
    /// The nearest retained sync is before the commit, so the result is the offset right after that sync.
    AfterSync(SyncPair),
    /// The existing checkpoint is at or past the new translation, so it stays.
    CheckpointStays,
    /// All retained syncs are newer than the commit, and there is no checkpoint.
    TooOld,
    /// The partition has no sync, and there is no checkpoint: nothing of it was copied yet, or its syncs are lost.
    NoSync,
    /// The offset syncs topic was not read, and there is no checkpoint.
    SyncsUnknown,
    CheckpointsDisabled,
    /// The partition has no sync, and a release up to 3.2 writes the commit as it is (KAFKA-12635).
    WrittenUntranslated,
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
pub fn translate_commits(facts: &MirrorFacts, flow: &Flow) -> Result<Vec<Translation>, CannotTranslate> {
    if flow.state != FlowState::Active {
        return Ok(vec![]);
    }
    let alias = &flow.name.source;
    let source = facts.clusters.get(alias).ok_or_else(|| CannotTranslate::NoCluster(alias.clone()))?;
    let groups = source.groups().ok_or_else(|| CannotTranslate::NoGroups(alias.clone()))?;
    let mut all = vec![];
    for (name, group) in groups {
        if !is_consumer_group(group) || !is_included(&flow.filter_group(name), "groups", name, flow)? {
            continue;
        }
        for (topic, partitions) in &group.commits {
            if !is_included(&flow.filter_topic(topic), "topics", topic, flow)? {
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

/// Returns whether the filter `key` (`groups` or `topics`) includes `name`. Fails if its `result` is unknown.
fn is_included(result: &FilterResult, key: &str, name: &str, flow: &Flow) -> Result<bool, CannotTranslate> {
    result.is_included().ok_or_else(|| {
        let filter = if key == "groups" { &flow.group_filter } else { &flow.topic_filter };
        let cause = filter.pattern_error().map_or_else(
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
    let by_syncs =
        syncs.as_ref().map(|syncs| syncs.map_or(SyncTranslation::NoSync, |syncs| syncs.store.translate(commit)));
    let checkpoint =
        remote_topic.as_deref().and_then(|remote| known_checkpoint(facts, flow, (group, remote, partition))).cloned();
    let emits = flow.emits_checkpoints();
    // Without a sync, releases up to 3.2 write the commit as it is (KAFKA-12635).
    let is_untranslated = by_syncs == Some(SyncTranslation::NoSync) && flow.version < KafkaVersion::new(3, 3, 0);
    let new_offset =
        if emits { by_syncs.and_then(SyncTranslation::downstream).or(is_untranslated.then_some(commit)) } else { None };
    let (target_offset, reason_to_stay) = next_checkpoint(flow, commit, new_offset, checkpoint.as_ref());
    let reason = match reason_to_stay {
        Some(reason) => reason,
        None if !emits => TranslationReason::CheckpointsDisabled,
        None => match by_syncs {
            None => TranslationReason::SyncsUnknown,
            Some(SyncTranslation::NoSync) if is_untranslated => TranslationReason::WrittenUntranslated,
            Some(SyncTranslation::NoSync) => TranslationReason::NoSync,
            Some(SyncTranslation::TooOld { .. }) => TranslationReason::TooOld,
            Some(SyncTranslation::FromSync { pair, .. }) if pair.upstream == commit => TranslationReason::Exact,
            Some(SyncTranslation::FromSync { pair, .. }) => TranslationReason::AfterSync(pair),
        },
    };
    Translation {
        group: group.to_owned(),
        topic: topic.to_owned(),
        partition,
        remote_topic,
        source_commit: commit,
        committed_at: None,
        by_syncs,
        checkpoint,
        target_offset,
        reason,
        max_replayed: target_offset.and_then(|at| max_replayed_offsets(syncs.flatten(), commit, at)),
    }
}

/// Returns the checkpoint's target offset after MirrorMaker 2's next pass, with a reason if the existing one stays.
fn next_checkpoint(
    flow: &Flow,
    commit: Offset,
    new_offset: Option<Offset>,
    existing: Option<&CheckpointFact>,
) -> (Option<Offset>, Option<TranslationReason>) {
    let writes_every_checkpoint = flow.version < KafkaVersion::new(3, 4, 1);
    let Some(existing) = existing else { return (new_offset, None) };
    let was_rewound = commit < existing.upstream;
    if new_offset.is_some_and(|offset| writes_every_checkpoint || was_rewound || offset > existing.downstream) {
        return (new_offset, None);
    }
    // A checkpoint that equals the new translation is just as exact.
    let reason = (new_offset != Some(existing.downstream)).then_some(TranslationReason::CheckpointStays);
    (Some(existing.downstream), reason)
}

/// Returns the syncs of a source partition: `None` if the syncs topic was not read, and `Some(None)` if it has none.
#[expect(clippy::option_option, reason = "the topic or only the partition can lack syncs")]
pub(crate) fn partition_syncs<'a>(
    facts: &'a MirrorFacts,
    flow: &Flow,
    topic: &str,
    partition: i32,
) -> Option<Option<&'a PartitionSyncs>> {
    let (alias, name) = flow.syncs_alias_and_topic();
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

/// Returns how many source offsets before `commit` a group reads again, at most, if it resumes at `position` on the
/// target.
pub(crate) fn max_replayed_offsets(syncs: Option<&PartitionSyncs>, commit: Offset, position: Offset) -> Option<u64> {
    let pair = syncs?.pair_before_downstream(position)?;
    // Offsets grow at least as fast on the source as on the target, unless another producer writes to the target.
    let after_sync = position.0.checked_sub(pair.downstream.0)?;
    let position_on_source = pair.upstream.0.checked_add(after_sync)?;
    let replayed = commit.0.checked_sub(position_on_source)?;
    Some(u64::try_from(replayed).unwrap_or(0))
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
