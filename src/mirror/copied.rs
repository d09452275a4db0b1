//! Finds how far mirrors have copied a cluster's topics, from the offset syncs stored on that cluster.

use super::content::{ByPartition, Folded, InternalTopic};
use super::facts::{ClusterFacts, MissingPartition};
use crate::terms::{Offset, Timestamp, TopicPartition};

/// The progress of one mirror.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CopiedTo {
    /// The target's alias, from the name of the offset syncs topic.
    pub mirror: String,
    /// The last offset of each partition that is certainly copied. More may be, because not every record has a sync.
    pub partitions: ByPartition<Offset>,
    /// When its newest sync was written.
    pub last_sync: Option<Timestamp>,
}

impl CopiedTo {
    /// Returns the last offset of `partition` that is certainly copied. The result is `Some(None)` if only other
    /// partitions of the topic have syncs, and `None` if the topic has none.
    #[expect(clippy::option_option, reason = "the topic or only the partition can lack syncs")]
    pub(crate) fn copied(&self, partition: &TopicPartition) -> Option<Option<Offset>> {
        let topic = self.partitions.get(&partition.topic)?;
        Some(topic.get(&partition.partition).copied())
    }
}

/// Returns whether [`copied_to`] needs the content of `topic`.
pub(crate) fn records_copy_progress(topic: &str) -> bool {
    matches!(InternalTopic::of(topic), Some(InternalTopic::OffsetSyncs | InternalTopic::Configs))
}

/// Returns the mirrors that store their offset syncs on this cluster. See [`super::hidden_mirrors`] for the others.
pub(crate) fn copied_to(facts: &ClusterFacts) -> Vec<CopiedTo> {
    let mut all = vec![];
    for name in facts.topics() {
        let mirror = alias(name);
        let Some(Folded::OffsetSyncs(syncs)) = facts.content(name, 0).map(|content| &content.folded) else {
            continue;
        };
        if is_a_source(facts, mirror) {
            continue;
        }
        let mut partitions = ByPartition::new();
        for (topic, of_topic) in &syncs.partitions {
            let last = of_topic.iter();
            let last = last.map(|(partition, syncs)| (*partition, syncs.last.upstream));
            partitions.insert(topic.clone(), last.collect());
        }
        all.push(CopiedTo { mirror: mirror.to_owned(), partitions, last_sync: syncs.newest() });
    }
    all
}

/// Returns the offset syncs topics that exist but were not read, so that their mirrors' progress is unknown. Syncs
/// about another cluster's topics are excluded.
pub(crate) fn unread_syncs(facts: &ClusterFacts) -> Vec<MissingPartition> {
    let mut missing = facts.missing();
    missing.retain(|absent| {
        InternalTopic::of(&absent.topic) == Some(InternalTopic::OffsetSyncs)
            && absent.partition == 0
            && !is_a_source(facts, alias(&absent.topic))
    });
    missing
}

/// Returns the alias in the name of an offset syncs topic, with any separator.
fn alias(name: &str) -> &str {
    let rest = name.strip_prefix("mm2-offset-syncs").unwrap_or(name);
    let rest = rest.strip_suffix("internal").unwrap_or(rest);
    rest.trim_matches(|character: char| !character.is_alphanumeric())
}

/// Returns whether a flow from `alias` stores its syncs on this cluster, its target. Those syncs describe the other
/// cluster's topics.
fn is_a_source(facts: &ClusterFacts, alias: &str) -> bool {
    let all = facts.connectors();
    let mut configs = all.iter().map(|(_, _, config)| config);
    configs.any(|config| {
        let value = |key: &str| config.get(key).map(|text| text.trim());
        value("source.cluster.alias") == Some(alias)
            && value("offset-syncs.topic.location").is_some_and(|place| place.eq_ignore_ascii_case("target"))
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::format::mirror_record::OffsetSync;
    use crate::mirror::facts::{ClusterMetadata, TopicMetadata};
    use crate::mirror::{Content, InternalRecord, LogFacts, SyncsFacts, Thinning};

    fn log(folded: Folded) -> LogFacts {
        let mut content = Content::new(InternalTopic::OffsetSyncs, Thinning::default());
        content.folded = folded;
        LogFacts {
            host: String::new(),
            dir: String::new(),
            leader_epoch: None,
            log_start_offset: Offset(0),
            log_end_offset: Offset(9),
            newest_timestamp: None,
            content: Some(content),
        }
    }

    fn syncs(pairs: &[(&str, i32, i64)]) -> Folded {
        let mut syncs = SyncsFacts::new(Thinning::default());
        for ((topic, partition, upstream), at) in pairs.iter().zip(0..) {
            let sync =
                OffsetSync { topic, partition: *partition, upstream: Offset(*upstream), downstream: Offset(*upstream) };
            let record = InternalRecord { offset: Offset(at), timestamp: Timestamp(1000 + at), key: &[], value: None };
            syncs.push(topic, *partition, Some(sync), &record);
        }
        Folded::OffsetSyncs(syncs)
    }

    #[test]
    fn the_last_sync_of_each_partition_is_copied_for_certain() {
        let mut facts = ClusterFacts::default();
        let pairs = [("orders", 0, 7), ("orders", 0, 19), ("clicks", 2, 3)];
        facts.put("mm2-offset-syncs.west.internal", 0, log(syncs(&pairs)));
        let all = copied_to(&facts);
        assert_eq!(all.len(), 1);
        assert_eq!(all[0].mirror, "west");
        assert_eq!(all[0].last_sync, Some(Timestamp(1002)));
        for (topic, partition, copied) in [
            ("orders", 0, Some(Some(Offset(19)))),
            ("orders", 1, Some(None)),
            ("clicks", 2, Some(Some(Offset(3)))),
            ("never", 0, None),
        ] {
            let of = TopicPartition::new(topic, partition);
            assert_eq!(all[0].copied(&of), copied, "{of}");
        }
    }

    #[test]
    fn syncs_of_another_clusters_topics_say_nothing_of_this_one() {
        let mut facts = ClusterFacts::default();
        facts.put("mm2-offset-syncs.east.internal", 0, log(syncs(&[("orders", 0, 7)])));
        let config = BTreeMap::from([
            ("source.cluster.alias".to_owned(), "east".to_owned()),
            ("offset-syncs.topic.location".to_owned(), "Target ".to_owned()),
        ]);
        let connectors = BTreeMap::from([("MirrorSourceConnector".to_owned(), config)]);
        assert_eq!(copied_to(&facts).len(), 1);
        facts.put("mm2-configs.east.internal", 0, log(Folded::Configs(connectors)));
        assert_eq!(copied_to(&facts), []);
    }

    #[test]
    fn unread_syncs_on_another_broker_are_reported() {
        let mut facts = ClusterFacts::default();
        let topic = TopicMetadata { replicas: BTreeMap::from([(0, vec![2, 3])]), ..TopicMetadata::default() };
        let name = "mm2-offset-syncs.west.internal";
        facts.metadata =
            Some(ClusterMetadata { topics: BTreeMap::from([(name.to_owned(), topic)]), ..ClusterMetadata::default() });
        assert_eq!(unread_syncs(&facts)[0].brokers, [2, 3]);
        facts.put(name, 0, log(syncs(&[])));
        assert_eq!(unread_syncs(&facts), []);
    }

    #[test]
    fn the_alias_is_found_whatever_the_separator() {
        for name in [
            "mm2-offset-syncs.us-west.internal",
            "mm2-offset-syncs_us-west_internal",
            "mm2-offset-syncs__us-west__internal",
        ] {
            assert_eq!(alias(name), "us-west", "{name}");
        }
    }
}
