//! Groups partitions by topic, as requests list them.

use std::collections::{BTreeMap, BTreeSet};

use crate::terms::TopicPartition;

/// Returns the partition numbers of each topic.
pub(super) fn by_topic(partitions: &[TopicPartition]) -> BTreeMap<&str, Vec<i32>> {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for partition in partitions {
        topics.entry(&partition.topic).or_default().push(partition.partition);
    }
    topics
}

/// Returns the topics of `partitions`, sorted and each once.
pub(crate) fn topic_names<'a>(partitions: impl IntoIterator<Item = &'a TopicPartition>) -> Vec<String> {
    let names: BTreeSet<_> = partitions.into_iter().map(|partition| &partition.topic).collect();
    names.into_iter().cloned().collect()
}
