//! Finds partition directories that the cluster metadata does not assign to this broker.
//!
//! Kafka renames such a *stray* to `-stray` at startup. [`PartitionHistory`] says which partitions the broker had
//! before, to tell a dir that lost its records from one that Kafka had not finished creating.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use super::facts::{LockFacts, LogDirFacts, PartitionFacts, SmallFile, StartupFacts};
use super::partitions::{expected_topic_id, metadata_file_fix};
use super::problem::{Problem, StartupEffect};
use crate::format::file_name::{
    DirName, HIGH_WATERMARK_CHECKPOINT, META_PROPERTIES, PARTITION_METADATA, RECOVERY_POINT_CHECKPOINT,
};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::format::partition_metadata::PartitionMetadataFile;
use crate::format::quantity::size_text;
use crate::log::FindingCode;
use crate::metadata::MetadataImage;
use crate::plan::recreated::{CurrentDir, PartitionPast, has_times_of_copy};
use crate::terms::{CommandLine, KafkaVersion, TopicPartition, Uuid};

/// From this release, a log without a topic id is marked as stray and no longer fails the startup.
pub(crate) const MISSING_ID_IS_STRAY: KafkaVersion = KafkaVersion::new(3, 7, 1);

/// Returns the topic id of a partition dir whose topic or partition `image` does not have.
pub(super) fn unknown_topic_id(image: &MetadataImage, log: &PartitionFacts) -> Option<Uuid> {
    let partition = log.current_partition()?;
    let topic_id = log.topic_id()?;
    let is_unknown = match image.topic_name(topic_id) {
        Some(name) => name == partition.topic && image.partition(partition).is_none(),
        None => true,
    };
    is_unknown.then_some(topic_id)
}

/// Reports the dirs that are stray according to `image`, unless another problem covers one (`is_explained`). A log
/// without a topic id is stray regardless of the metadata. A stray with a harmless cause is only a note.
pub(super) fn check_strays(
    facts: &StartupFacts,
    image: Option<&MetadataImage>,
    is_explained: &dyn Fn(&PartitionFacts) -> bool,
    is_topic_deleted: &dyn Fn(Uuid) -> bool,
) -> Vec<Problem> {
    if !facts.config.is_kraft() {
        return Vec::new();
    }
    let as_of = match image {
        Some(image) => format!("metadata up to offset {}, {}", image.next_offset, image.timestamp.utc_text()),
        None => "no metadata log was found on this host".to_owned(),
    };
    let history = LazyCell::new(|| PartitionHistory::from_checkpoints(facts));
    let mut problems = Vec::new();
    for (dir, log) in facts.logs() {
        let is_running = matches!(dir.lock, LockFacts::Held(_));
        let Some(partition) = log.current_partition() else { continue };
        let Some(why) = stray_reason(facts, image, log, partition) else { continue };
        if is_explained(log) {
            continue;
        }
        let lacks_topic_id = log.metadata == SmallFile::Missing;
        let at_startup = if lacks_topic_id && facts.version < MISSING_ID_IS_STRAY {
            StartupEffect::Exits
        } else {
            StartupEffect::MarksStray
        };
        let is_empty = || log.segments().iter().all(|segment| segment.bytes == 0 && segment.base_offset.0 == 0);
        let harmless_cause = if log.topic_id().is_some_and(is_topic_deleted) {
            Some("its topic was deleted")
        } else if lacks_topic_id && is_empty() && (is_running || !history.had_records(partition)) {
            Some("Kafka had not finished creating it")
        } else if image.is_some_and(|image| is_reassigned(image, log, partition)) {
            Some("it was reassigned to other brokers")
        } else {
            None
        };
        if at_startup == StartupEffect::MarksStray
            && let Some(cause) = harmless_cause
        {
            let text = format!("Kafka will rename the directory to -stray, because {cause}.");
            let note = Problem::new(FindingCode::StrayPartition, StartupEffect::Nothing, text);
            problems.push(note.dir(&dir.path).partition(&log.dir_name));
            continue;
        }
        if is_running && is_created_during_check(facts, log) {
            continue;
        }
        let problem = harmful_stray_problem(facts, log, at_startup, &format!("{why} ({as_of})"));
        problems.push(problem.dir(&dir.path).partition(&log.dir_name));
    }
    problems
}

/// Describes the loss of a stray `log`. If only its `partition.metadata` is missing, the fix writes that file.
fn harmful_stray_problem(facts: &StartupFacts, log: &PartitionFacts, at_startup: StartupEffect, why: &str) -> Problem {
    let lacks_topic_id = log.metadata == SmallFile::Missing;
    let fix = if lacks_topic_id { metadata_file_fix(facts, log) } else { None };
    let size = size_text(log.bytes());
    let effect = if at_startup == StartupEffect::Exits {
        "Kafka will exit at startup".to_owned()
    } else if expected_topic_id(facts, log).is_some() {
        format!("Kafka will rename the directory ({size}) to -stray and create an empty partition")
    } else {
        format!("Kafka will rename the directory ({size}) to -stray")
    };
    let next = if fix.is_some() {
        let command = CommandLine::preflight().fix();
        &format!("Run {command} to write the file with the topic id from the cluster metadata.")
    } else if lacks_topic_id {
        "To keep the data, write the file with the topic id from kafka-topics.sh --describe."
    } else {
        "This is expected if the topic was deleted or reassigned. Otherwise restore what \
         is missing before you start the broker."
    };
    let problem = Problem::new(FindingCode::StrayPartition, at_startup, format!("{effect}: {why}."));
    let problem = problem.loses(log.bytes()).next(next).fix(fix);
    if lacks_topic_id { problem.file(PARTITION_METADATA) } else { problem }
}

/// Checks whether `image` is newer than a replica that it does not assign here. Removing a replica raises the leader
/// epoch.
fn is_reassigned(image: &MetadataImage, log: &PartitionFacts, partition: &TopicPartition) -> bool {
    let Some(epochs) = log.leader_epochs() else { return false };
    let is_same_topic = log.topic_id().and_then(|id| image.topic_name(id)) == Some(partition.topic.as_str());
    let local_epoch = epochs.last().map_or(0, |last| last.epoch.0);
    is_same_topic
        && image.partition(partition).is_some_and(|state| !state.isr.is_empty() && local_epoch < state.leader_epoch.0)
}

/// Checks whether the partition was created during this check, and so after the metadata was read.
fn is_created_during_check(facts: &StartupFacts, log: &PartitionFacts) -> bool {
    let file = log.entries.iter().find(|file| file.name == PARTITION_METADATA);
    file.zip(facts.host.clock).is_some_and(|(file, began)| file.mtime_ns / 1_000_000 > began.0)
}

/// Returns why Kafka takes `log` for a stray, or `None` if it does not or that is unknown.
fn stray_reason(
    facts: &StartupFacts,
    image: Option<&MetadataImage>,
    log: &PartitionFacts,
    partition: &TopicPartition,
) -> Option<String> {
    let topic_id = match &log.metadata {
        SmallFile::Missing => return Some("partition.metadata is missing".to_owned()),
        SmallFile::Bytes(bytes) => PartitionMetadataFile::parse(bytes).ok()?.topic_id,
        SmallFile::Unreadable(_) => return None,
    };
    let image = image?;
    let Some(name) = image.topic_name(topic_id) else {
        return Some(format!("no topic in the cluster has the id {topic_id}"));
    };
    if name != partition.topic {
        return Some(format!("the id {topic_id} belongs to topic {name}"));
    }
    let Some(state) = image.partition(partition) else {
        return Some(format!("topic {name} has no partition {}", partition.partition));
    };
    let node = facts.config.node_id?;
    (!state.replicas.contains(&node))
        .then(|| format!("{partition} is assigned to brokers {:?}, not to {node}", state.replicas))
}

/// What the checkpoints and the `-delete` dirs show about the past of a broker's partitions.
#[derive(Default)]
pub(crate) struct PartitionHistory {
    in_any_checkpoint: BTreeSet<TopicPartition>,
    /// The partitions with an offset above 0 in a checkpoint.
    with_records: BTreeSet<TopicPartition>,
    /// The partitions in the high watermarks. The other checkpoints can keep the entry of a deleted partition.
    pub(crate) with_watermark: BTreeSet<TopicPartition>,
    /// Whether every log dir has its high watermarks, which list all of its partitions.
    is_complete: bool,
}

impl PartitionHistory {
    /// Collects the entries of all offset checkpoints, except those that a deleted partition has left.
    pub(crate) fn from_checkpoints(facts: &StartupFacts) -> Self {
        let mut history = Self { is_complete: true, ..Self::default() };
        for dir in facts.dirs.iter().filter(|dir| dir.has_logs) {
            let deleted_partitions = deleted_dirs(facts, dir);
            let recovery_points = parse_recovery_points(dir);
            let modified_at = |name: &str| dir.entry(name).map(|file| file.mtime_ns);
            let checkpointed_at = modified_at(HIGH_WATERMARK_CHECKPOINT);
            let flushed_at = modified_at(RECOVERY_POINT_CHECKPOINT);
            // If the log dir is a copy, its file times do not show which checkpoint Kafka wrote last.
            let is_copy =
                LazyCell::new(|| has_times_of_copy(dir.meta.bytes()?, modified_at(META_PROPERTIES)?, checkpointed_at?));
            let mut has_watermarks = false;
            for file in &dir.checkpoints {
                let Some(Ok(checkpoint)) = file.file.bytes().map(OffsetCheckpoint::parse) else { continue };
                let is_watermarks = file.name == HIGH_WATERMARK_CHECKPOINT;
                has_watermarks |= is_watermarks;
                for (partition, offset) in checkpoint.into_entries() {
                    // Kafka drops a deleted partition from the recovery points at once, and from the watermarks later.
                    let is_dropped = is_watermarks
                        && recovery_points.as_ref().is_some_and(|points| points.get(&partition).is_none());
                    let past = PartitionPast {
                        checkpointed_at,
                        dropped_at: if is_dropped { flushed_at } else { None },
                        has_deleted_dir: deleted_partitions.contains(&partition),
                        is_moving_in: false,
                        recreated_at: None,
                    };
                    // The history is only asked about partitions that have no records on disk, and such a dir counts as
                    // `Absent`.
                    if !past.is_checkpoint_of_deleted_dir(|| Some(CurrentDir::Absent), || *is_copy == Some(true)) {
                        history.with_records.extend((offset.0 > 0).then(|| partition.clone()));
                        history.with_watermark.extend(is_watermarks.then(|| partition.clone()));
                        history.in_any_checkpoint.insert(partition);
                    }
                }
            }
            history.is_complete &= has_watermarks;
        }
        history
    }

    pub(crate) fn had_records(&self, partition: &TopicPartition) -> bool {
        self.with_records.contains(partition)
    }

    /// Checks whether the broker did not have the partition at its last checkpoint.
    pub(crate) fn is_new(&self, partition: &TopicPartition) -> bool {
        self.is_complete && !self.in_any_checkpoint.contains(partition)
    }
}

/// Returns the partitions whose `-delete` dir is from a deleted topic. A `-delete` dir with the id of the current
/// topic, as after a reassignment, does not count.
fn deleted_dirs<'a>(facts: &StartupFacts, dir: &'a LogDirFacts) -> BTreeSet<&'a TopicPartition> {
    let deleted = dir.logs().filter_map(|log| {
        let DirName::Delete(partition) = &log.parsed_name else { return None };
        let topic = facts.image.as_ref().and_then(|image| image.topic(&partition.topic));
        topic.is_none_or(|topic| Some(topic.topic_id) != log.topic_id()).then_some(partition)
    });
    deleted.collect()
}

fn parse_recovery_points(dir: &LogDirFacts) -> Option<OffsetCheckpoint> {
    let points = dir.checkpoints.iter().find(|checkpoint| checkpoint.name == RECOVERY_POINT_CHECKPOINT)?;
    OffsetCheckpoint::parse(points.file.bytes().filter(|bytes| !bytes.is_empty())?).ok()
}
