//! Topics whose verdicts rest on settings that nothing here vouches for.

use std::collections::BTreeMap;

use super::topics::MetadataDamage;
use super::{EffectiveConfig, TopicSettings};
use crate::plan::retention::{LogFacts, RetainedLog};

/// How little is known of a topic's settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Unsure {
    /// It may have overrides that nothing tells of: what goes of it counts as good records.
    Presumed,
    /// Something speaks against the settings that it is judged by: nothing of it may go.
    Unknown,
}

/// Returns the topics whose settings the files here do not say; `has_file` says whether the operator has named overrides.
pub(super) fn unsure_topics(
    logs: &[RetainedLog],
    (topics, has_file): (&TopicSettings, bool),
    config: &EffectiveConfig,
) -> BTreeMap<String, Unsure> {
    let mut by_topic: BTreeMap<&str, bool> = BTreeMap::new();
    for log in logs {
        let topic = log.facts.topic_partition.topic.as_str();
        *by_topic.entry(topic).or_default() |= looks_compacted(&log.facts);
    }
    let unsure = |topic: &str, looks_compacted: bool| {
        if config.of(topic).1.is_some() {
            return Some(Unsure::Unknown);
        }
        let image = topics.image.as_ref();
        let in_image = image.is_some_and(|image| image.topic(topic).is_some());
        if in_image && topics.damage.is_none() {
            return None;
        }
        let named = topics.named.get(topic);
        let names_policy = named.is_some_and(|named| named.contains_key("cleanup.policy"));
        match topics.damage {
            _ if looks_compacted && !names_policy => Some(Unsure::Unknown),
            _ if named.is_some() => None,
            // Kafka's tools list only the topics that have overrides.
            None if has_file => None,
            Some(MetadataDamage::PartLost) if !in_image && !has_file => Some(Unsure::Unknown),
            _ => Some(Unsure::Presumed),
        }
    };
    by_topic
        .into_iter()
        .filter_map(|(topic, compacted)| Some((topic.to_owned(), unsure(topic, compacted)?)))
        .collect()
}

/// Says whether a log is internal, or one that the cleaner has worked on.
fn looks_compacted(log: &LogFacts) -> bool {
    log.topic_partition.topic.starts_with("__") || log.cleaner_offset.is_some()
}
