//! Records in the cluster's own metadata which topics a repair has protected, and reminds the operator of them.
//!
//! ```text
//! krescue.retention.off      TOPIC_ID:mb,TOPIC_ID:c     a dynamic default of all brokers, which Kafka ignores
//! krescue.retention.off.2    ...                        one more key for every 1,000 topics
//! ```
//!
//! Each letter stands for an override that the repair set. Every node sees the list, and a topic leaves the reminder as
//! soon as those overrides are changed.

use std::collections::{BTreeMap, BTreeSet};

use super::partitions::EPOCH_MARGIN;
use super::refusal::listed;
use crate::cluster::{ConfigKey, MetadataImage};
use crate::format::file_name::PartitionFile;
use crate::format::metadata_record::encode;
use crate::format::quantity::counted;
use crate::log::{FindingCode, Severity};
use crate::plan::preflight::{PartitionFacts, Problem, ProblemKind, StartupEffect};
use crate::terms::Uuid;

const MARKER: &str = "krescue.retention.off";
/// Kafka limits a value to 32,767 bytes.
const TOPICS_PER_KEY: usize = 1000;
pub(super) const UNLIMITED: &str = "-1";
pub(super) const FOREVER: &str = "9223372036854775807";
/// The letter, the key and the protective value of each override.
const OVERRIDES: [(char, &str, &str); 3] = [
    ('m', ConfigKey::RETENTION_MS.topic, UNLIMITED),
    ('b', ConfigKey::RETENTION_BYTES.topic, UNLIMITED),
    ('c', ConfigKey::MIN_COMPACTION_LAG_MS.topic, FOREVER),
];

/// The keys that keep Kafka from deleting or compacting, by topic id.
#[derive(Debug, Default)]
pub(super) struct Suspensions(BTreeMap<Uuid, BTreeSet<&'static str>>);

pub(super) fn is_marker(key: &str) -> bool {
    key.starts_with(MARKER)
}

impl Suspensions {
    /// Returns the overrides of earlier repairs that are still in effect.
    pub(super) fn of(image: &MetadataImage) -> Self {
        let mut this = Self::default();
        let lists = image.broker_configs(None).filter(|(key, _)| is_marker(key));
        for entry in lists.flat_map(|(_, list)| list.split(',')) {
            let (id, letters) = entry.split_once(':').unwrap_or_default();
            let Some((id, name)) = Uuid::parse(id).and_then(|id| Some((id, image.topic_name(id)?))) else {
                continue;
            };
            for (letter, key, value) in OVERRIDES {
                if letters.contains(letter) && image.topic_config(name, key) == Some(value) {
                    this.add(id, key);
                }
            }
        }
        this
    }

    pub(super) fn add(&mut self, topic: Uuid, key: &'static str) {
        self.0.entry(topic).or_default().insert(key);
    }

    /// Returns the records that store the list.
    pub(super) fn values(&self) -> Vec<Vec<u8>> {
        let entries = self.0.iter().map(|(id, keys)| {
            let set = OVERRIDES.iter().filter(|(_, key, _)| keys.contains(key));
            format!("{id}:{}", set.map(|(letter, ..)| letter).collect::<String>())
        });
        let entries: Vec<String> = entries.collect();
        let chunks = entries.chunks(TOPICS_PER_KEY).zip(1..);
        let values = chunks.map(|(chunk, number)| match number {
            1 => encode::broker_default(MARKER, &chunk.join(",")),
            _ => encode::broker_default(&format!("{MARKER}.{number}"), &chunk.join(",")),
        });
        values.collect()
    }
}

/// Returns whether the metadata log `dir` may come from a repair. Without that, it need not be read for a reminder.
pub(crate) fn may_be_repaired(dir: &PartitionFacts) -> bool {
    dir.entries.iter().any(|entry| {
        matches!(PartitionFile::parse(&entry.name), PartitionFile::MetadataSnapshot { epoch, .. } if epoch.0 >= EPOCH_MARGIN)
    })
}

/// Returns the reminder that topics still have the overrides of a repair.
pub(crate) fn retention_reminder(image: &MetadataImage) -> Option<Problem> {
    let Suspensions(topics) = Suspensions::of(image);
    let names: BTreeSet<&str> = topics.keys().filter_map(|id| image.topic_name(*id)).collect();
    names.first()?;
    let keys: BTreeSet<&str> = topics.values().flatten().copied().collect();
    let markers = image.broker_configs(None).map(|(key, _)| key);
    let markers: Vec<&str> = markers.filter(|key| is_marker(key)).collect();
    let text = format!(
        "Retention or compaction has been off for {} since a repair of the metadata log: {}. The disks fill until it is on again.",
        counted(names.len(), "topic"),
        listed(&names)
    );
    let next = format!(
        "Find out each topic's real settings first, because Kafka deletes records by the new values at once, and the \
         brokers' defaults may be lost too. A topic whose policy was unknown has cleanup.policy=delete: if it was \
         compacted, set that first. Then set these overrides with kafka-configs.sh: {}. To keep them for good, delete \
         the brokers' dynamic default {} instead.",
        listed(keys),
        markers.join(",")
    );
    let problem = Problem::new(FindingCode::RetentionSuspended, StartupEffect::Nothing, text);
    Some(Problem { kind: ProblemKind::Other("retention_off"), ..problem.severity(Severity::Warning).next(next) })
}
