//! Puts topics and partitions into the form that requests list them in.

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::messages::TopicName;
use kafka_protocol::protocol::StrBytes;

use crate::terms::TopicPartition;

pub(super) fn protocol_string(text: &str) -> StrBytes {
    StrBytes::from_string(text.to_owned())
}

pub(super) fn topic_name(name: &str) -> TopicName {
    TopicName(protocol_string(name))
}

pub(super) fn partition_numbers_by_topic(partitions: &[TopicPartition]) -> BTreeMap<&str, Vec<i32>> {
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
