//! Finds out why a cleanup frees less than it was asked for.

use std::collections::{BTreeMap, HashMap};

use super::freeable::is_protected;
use super::{Candidates, Choices, Remedy, RemedyAction, Selection};
use crate::plan::retention::{PolicyEvidence, RetainedLog};

/// The reason why a cleanup keeps some segments.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Obstacle {
    /// They are active segments of a topic that the operator has not named.
    Active,
    /// They have valid records, and the request allows no loss.
    Unexpired,
    /// The topic is compacted or internal.
    Protected,
    Tiered,
    UnknownSettings,
    /// They end after the high watermark, or it is unknown.
    Uncommitted,
    /// The other replicas are unknown, or the files are damaged, shared or in use.
    Unproved,
}

impl Candidates<'_> {
    /// Returns the obstacle that keeps the most bytes of one topic among `logs`, with that topic and the bytes.
    pub(crate) fn obstacle<'l>(
        &self,
        logs: impl Iterator<Item = &'l RetainedLog>,
        choices: &Choices,
        selection: &Selection,
    ) -> Option<(Obstacle, &'l str, u64)> {
        let selected = selection.plan.segments();
        let mut counts = HashMap::new();
        for (at, log) in self.logs.iter().enumerate() {
            let taken = selected.get(&at).map_or(0, |(count, _)| *count);
            counts.insert(log.log_dir.join(&log.dir_name), (taken, log.segments.len()));
        }
        let mut kept: BTreeMap<(Obstacle, &str), u64> = BTreeMap::new();
        for RetainedLog { facts, limits, .. } in logs {
            let topic = facts.topic_partition.topic.as_str();
            let is_taken_whole = || selection.marked().any(|remedy| remedy.takes(&facts.log_dir, &facts.dir_name));
            if choices.spares(topic) || is_taken_whole() {
                continue;
            }
            let is_its_compaction = |way: &&Remedy| matches!(&way.action, RemedyAction::Compact { partition, .. } if *partition == facts.topic_partition);
            if let Some(way) = selection.marked().find(is_its_compaction) {
                let size: u64 = facts.segments.iter().map(|segment| segment.allocated).sum();
                *kept.entry((Obstacle::Protected, topic)).or_default() += size.saturating_sub(way.freed);
                continue;
            }
            let (taken, offered) = counts.get(&facts.log_dir.join(&facts.dir_name)).copied().unwrap_or((0, 0));
            for (index, segment) in
                facts.segments.iter().enumerate().skip(taken).filter(|(_, segment)| segment.bytes > 0)
            {
                let obstacle = match () {
                    () if limits.may_be_tiered() => Obstacle::Tiered,
                    () if is_protected(facts, limits) => Obstacle::Protected,
                    () if limits.evidence.policy == PolicyEvidence::Unknown => Obstacle::UnknownSettings,
                    () if index + 1 == facts.segments.len() && choices.topic.is_none() => Obstacle::Active,
                    () if index < offered => Obstacle::Unexpired,
                    () if facts.next_offset(index) > facts.high_watermark.offset() => Obstacle::Uncommitted,
                    () => Obstacle::Unproved,
                };
                *kept.entry((obstacle, topic)).or_default() += segment.allocated;
            }
        }
        kept.into_iter().max_by_key(|(_, bytes)| *bytes).map(|((obstacle, topic), bytes)| (obstacle, topic, bytes))
    }
}
