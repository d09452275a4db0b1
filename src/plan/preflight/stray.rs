//! Finds partition directories that the cluster metadata does not assign to this broker.

use std::cell::LazyCell;

use super::facts::{LockFacts, PartitionFacts, SmallFile, StartupFacts};
use super::history::History;
use super::partitions::{expected_topic_id, write_metadata};
use super::problem::{Problem, StartupEffect};
use crate::cluster::MetadataImage;
use crate::format::file_name::{DirName, PARTITION_METADATA};
use crate::format::leader_epoch_checkpoint;
use crate::format::partition_metadata::PartitionMetadata;
use crate::format::quantity::size_text;
use crate::log::FindingCode;
use crate::terms::{CommandLine, KafkaVersion, TopicPartition, Uuid};

/// From this release, a log without a topic id is marked as stray and no longer fails the startup.
pub(crate) const MISSING_ID_IS_STRAY: KafkaVersion = KafkaVersion::new(3, 7, 1);

/// Returns the topic id of a partition dir whose topic or partition `image` does not have.
pub(super) fn unknown_topic_id(image: &MetadataImage, log: &PartitionFacts) -> Option<Uuid> {
    let DirName::Normal(partition) = &log.parsed else {
        return None;
    };
    let topic_id = log.topic_id()?;
    let is_unknown = match image.topic_name(topic_id) {
        Some(name) => name == partition.topic && image.partition(partition).is_none(),
        None => true,
    };
    is_unknown.then_some(topic_id)
}

/// Returns the dirs that are stray according to `image`, except those for which `skip` is true. A log without a topic
/// id is stray regardless of the metadata.
pub(super) fn stray_except(
    facts: &StartupFacts,
    image: Option<&MetadataImage>,
    skip: &dyn Fn(&PartitionFacts) -> bool,
    is_deleted: &dyn Fn(Uuid) -> bool,
) -> Vec<Problem> {
    if !facts.config.is_kraft() {
        return Vec::new();
    }
    let as_of = match image {
        Some(image) => format!("metadata up to offset {}, {}", image.next_offset, image.timestamp.utc_text()),
        None => "no metadata log was found on this host".to_owned(),
    };
    let history = LazyCell::new(|| History::of(facts));
    let mut problems = Vec::new();
    for dir in &facts.dirs {
        let is_running = matches!(dir.lock, LockFacts::Held(_));
        for log in dir.logs() {
            let DirName::Normal(partition) = &log.parsed else {
                continue;
            };
            let Some(why) = why(facts, image, log, partition) else {
                continue;
            };
            if skip(log) {
                continue;
            }
            let is_missing = log.metadata == SmallFile::Missing;
            let at_boot = if is_missing && facts.version < MISSING_ID_IS_STRAY {
                StartupEffect::Exits
            } else {
                StartupEffect::MarksStray
            };
            let is_empty = || log.segments().iter().all(|segment| segment.bytes == 0 && segment.base_offset.0 == 0);
            let routine = if log.topic_id().is_some_and(is_deleted) {
                Some("its topic was deleted")
            } else if is_missing && is_empty() && (is_running || !history.had_records(partition)) {
                Some("Kafka had not finished creating it")
            } else {
                image.filter(|image| is_reassigned(image, log, partition)).map(|_| "it was reassigned to other brokers")
            };
            if at_boot == StartupEffect::MarksStray
                && let Some(cause) = routine
            {
                let text = format!("Kafka will rename the directory to -stray, because {cause}.");
                let note = Problem::new(FindingCode::StrayPartition, StartupEffect::Nothing, text);
                problems.push(note.dir(&dir.path).partition(&log.dir_name));
                continue;
            }
            if is_running && is_created_since(facts, log) {
                continue;
            }
            let fix = is_missing.then(|| write_metadata(facts, log)).flatten();
            let effect = match at_boot {
                StartupEffect::Exits => "Kafka will exit at startup".to_owned(),
                _ if expected_topic_id(facts, log).is_some() => format!(
                    "Kafka will rename the directory ({}) to -stray and create an empty partition",
                    size_text(log.bytes())
                ),
                _ => format!("Kafka will rename the directory ({}) to -stray", size_text(log.bytes())),
            };
            let next = if fix.is_some() {
                &format!(
                    "Run {} to write the file with the topic id from the cluster \
                 metadata.",
                    CommandLine::preflight().fix()
                )
            } else if is_missing {
                "To keep the data, write the file with the topic id from kafka-topics.sh \
                 --describe."
            } else {
                "This is expected if the topic was deleted or reassigned. Otherwise restore what \
                 is missing before you start the broker."
            };
            let problem = Problem::new(FindingCode::StrayPartition, at_boot, format!("{effect}: {why} ({as_of})."))
                .dir(&dir.path)
                .partition(&log.dir_name)
                .loses(log.bytes())
                .next(next)
                .fix(fix);
            problems.push(if is_missing { problem.file(PARTITION_METADATA) } else { problem });
        }
    }
    problems
}

/// Checks whether `image` is newer than a replica that it does not assign here. Removing a replica raises the leader epoch.
fn is_reassigned(image: &MetadataImage, log: &PartitionFacts, partition: &TopicPartition) -> bool {
    let Some(Ok(epochs)) = log.epochs.bytes().map(leader_epoch_checkpoint::parse) else {
        return false;
    };
    log.topic_id().and_then(|id| image.topic_name(id)) == Some(partition.topic.as_str())
        && image.partition(partition).is_some_and(|state| {
            !state.isr.is_empty() && epochs.last().map_or(0, |last| last.epoch.0) < state.leader_epoch.0
        })
}

/// Checks whether the partition was created during this check, and so after the metadata was read.
fn is_created_since(facts: &StartupFacts, log: &PartitionFacts) -> bool {
    let file = log.entries.iter().find(|file| file.name == PARTITION_METADATA);
    file.zip(facts.host.clock).is_some_and(|(file, began)| file.mtime_ns / 1_000_000 > began.0)
}

fn why(
    facts: &StartupFacts,
    image: Option<&MetadataImage>,
    log: &PartitionFacts,
    partition: &TopicPartition,
) -> Option<String> {
    let topic_id = match &log.metadata {
        SmallFile::Missing => return Some("partition.metadata is missing".to_owned()),
        SmallFile::Bytes(bytes) => PartitionMetadata::parse(bytes).ok()?.topic_id,
        SmallFile::Unreadable(_) => return None,
    };
    let image = image?;
    let Some(name) = image.topic_name(topic_id) else {
        return Some(format!("no topic in the cluster has the id {topic_id}"));
    };
    if name != partition.topic {
        return Some(format!("the id {topic_id} belongs to topic {name}"));
    }
    let Some(of_partition) = image.partition(partition) else {
        return Some(format!("topic {name} has no partition {}", partition.partition));
    };
    let node = facts.config.node_id?;
    (!of_partition.replicas.contains(&node))
        .then(|| format!("{partition} is assigned to brokers {:?}, not to {node}", of_partition.replicas))
}
