//! Replays every record of a metadata log that can still be read, and notes where records are lost. The repairs of the
//! metadata log start from the result.
//!
//! Unlike Kafka, this falls back to an older snapshot, and continues after the invalid bytes of a snapshot or segment.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;

use serde::{Deserialize, Serialize};

use super::segments::NO_OP_RECORD;
use super::state::{REGISTER_CONTROLLER, SnapshotState};
use super::walk::{WalkItem, walk};
use super::{BadBytesKind, MetadataLogFiles, MetadataSegmentFile, MetadataSnapshotFile};
use crate::format::control_record::ControlType;
use crate::format::file_name::DELETED_SUFFIX;
use crate::format::metadata_record::{
    BrokerIds, ConfigRecord, MetadataRecord, ResourceType, Voter, decode_snapshot_header, decode_voters,
};
use crate::format::record::{Records, plain_records};
use crate::format::record_batch::Batch;
use crate::metadata::MetadataImage;
use crate::metadata::release_support::{is_known_record, is_metadata_version, is_vendor_feature};
use crate::terms::{LeaderEpoch, Offset, Order, Timestamp, Uuid, limits};

/// A position in a log. As in a Raft election, the higher epoch is newer, and then the higher offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct LogEnd {
    pub(crate) epoch: i32,
    /// The offset after the last record.
    pub(crate) offset: Offset,
}

impl LogEnd {
    fn new(epoch: LeaderEpoch, offset: Offset) -> Self {
        Self { epoch: epoch.0, offset }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TopicCreatedTwice {
    pub(crate) name: String,
    pub(crate) first_id: Uuid,
    pub(crate) second_id: Uuid,
}

/// The replicas that a record has assigned to a partition.
pub(crate) struct ReplicaChange {
    pub(crate) time: Timestamp,
    pub(crate) replicas: BrokerIds,
    /// The later leader changes, each of which has raised the leader epoch by 1.
    pub(crate) elections_since: i32,
}

/// What can be read from a metadata log. The values hold secrets and are never shown.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct ReadableRecords {
    pub(crate) image: MetadataImage,
    /// The state that the image does not hold, such as ACLs and credentials.
    pub(crate) state: SnapshotState,
    pub(crate) applied_count: u64,
    pub(crate) topics_created_twice: Vec<TopicCreatedTwice>,
    /// The keys of each topic that were set after the last lost record.
    set_after_loss: BTreeMap<String, BTreeSet<String>>,
    pub(crate) deleted_topics: BTreeSet<Uuid>,
    /// The time at which the history begins, if the log's beginning has expired. Earlier deletions may have left no
    /// record.
    pub(crate) history_begins_at: Option<Timestamp>,
    /// Each change of a partition's replicas that the log still has, by topic id and partition.
    pub(crate) reassignments: BTreeMap<(Uuid, i32), Vec<ReplicaChange>>,
    /// The time from which the segments have every record.
    unbroken_since: Option<Timestamp>,
    /// Whether the segments have every record from offset 0 on.
    pub(crate) has_whole_history: bool,
    /// The topics that were created after the last lost record, so that all their overrides are known.
    pub(crate) topics_with_known_settings: BTreeSet<Uuid>,
    /// The voters of a dynamic quorum.
    pub(crate) voters: Option<Vec<Voter>>,
    /// The first offset of each lost range.
    pub(crate) loss_offsets: Vec<Offset>,
    /// Whether the log ends in an incomplete batch that is more than a no-op.
    pub(crate) has_torn_tail: bool,
    pub(crate) end: LogEnd,
    /// The end of the last change that outlives a restart of all nodes, or of the newest snapshot. A backup or another
    /// node's copy that ends before this would lose metadata.
    pub(crate) last_lasting_change: LogEnd,
    /// Describes the first record that krescue cannot copy safely.
    pub(crate) unknown_record: Option<String>,
    /// The result with the segments that a truncation has renamed to `.deleted`, if they hold further records.
    pub(crate) with_deleted_segments: Option<Box<Self>>,
}

impl ReadableRecords {
    /// Reads a metadata log. The arguments are those of [`inspect`](super::inspect).
    pub(crate) fn read<E>(
        names_and_sizes: &[(String, u64)],
        mut read: impl FnMut(&str, u64, usize) -> Result<Vec<u8>, E>,
    ) -> Result<Self, E> {
        let files = MetadataLogFiles::classify(names_and_sizes);
        let mut records = Self::replay(&files, &[], &mut read)?;
        // If the first segments have expired, the oldest snapshot within the log dates the start of the history.
        if let Some(first) = files.segments.first().filter(|segment| segment.base_offset > Offset::ZERO)
            && let Some(oldest) = files.snapshots.iter().find(|snapshot| snapshot.end_offset >= first.base_offset)
        {
            // A read error is ignored, because a running node may have just deleted the snapshot.
            let taken = time_of_kafka_snapshot(oldest, &mut read).ok().flatten();
            records.history_begins_at = taken.map(|time| time.min(records.unbroken_since.unwrap_or(time)));
        }
        let deleted = deleted_segments(names_and_sizes);
        if !deleted.is_empty() {
            let extended = Self::replay(&files, &deleted, &mut read)?;
            records.with_deleted_segments =
                (extended.applied_count > records.applied_count).then(|| Box::new(extended));
        }
        Ok(records)
    }

    pub(crate) fn from_memory(files: &[(String, Vec<u8>)]) -> Self {
        let sizes: Vec<_> = files.iter().map(|(name, bytes)| (name.clone(), bytes.len() as u64)).collect();
        let Ok(records) = Self::read(&sizes, |name, position, count| read_in_memory(files, name, position, count));
        records
    }

    /// Returns whether the records are a cluster's metadata, with none lost before their end.
    pub(crate) fn is_gapless_metadata(&self) -> bool {
        self.loss_offsets.is_empty() && self.image.features().any(|(name, _)| is_metadata_version(name))
    }

    /// Returns whether the topic with `id` exists, or is known to be deleted.
    pub(crate) fn knows_topic(&self, id: Uuid) -> bool {
        self.image.topic_name(id).is_some() || self.deleted_topics.contains(&id)
    }

    pub(crate) fn is_set_after_loss(&self, topic: &str, key: &str) -> bool {
        self.set_after_loss.get(topic).is_some_and(|keys| keys.contains(key))
    }

    /// Collects the deleted topics and the reassignments from all of `log`, also from before `snapshot_end`. A snapshot
    /// does not record them, but the partition dirs that they left behind can still be on disk.
    fn note_history(&mut self, log: &[Fragment], snapshot_end: Offset) {
        self.has_whole_history = log.first().is_some_and(|first| first.offset == Offset::ZERO);
        for (index, fragment) in log.iter().enumerate() {
            self.unbroken_since = self.unbroken_since.or(fragment.contents.time);
            self.note_batch(&fragment.contents, fragment.next_offset <= snapshot_end);
            // A gap can hide deletions and elections.
            if fragment.next_offset < log.get(index + 1).map_or(snapshot_end, |next| next.offset) {
                self.unbroken_since = None;
                self.has_whole_history = false;
                self.reassignments.clear();
            }
        }
    }

    fn note_batch(&mut self, contents: &BatchContents, is_in_snapshot: bool) {
        for value in &contents.values {
            match MetadataRecord::decode(value) {
                Ok(MetadataRecord::RemoveTopic { topic_id })
                    if is_in_snapshot && self.image.topic_name(topic_id).is_none() =>
                {
                    self.deleted_topics.insert(topic_id);
                }
                Ok(MetadataRecord::PartitionChange(change)) => {
                    let key = (change.topic_id, change.partition);
                    for earlier in self.reassignments.get_mut(&key).into_iter().flatten() {
                        earlier.elections_since += i32::from(change.leader.is_some());
                    }
                    if let Some((time, replicas)) = contents.time.zip(change.replicas) {
                        let entry = ReplicaChange { time, replicas, elections_since: 0 };
                        self.reassignments.entry(key).or_default().push(entry);
                    }
                }
                _ => {}
            }
        }
    }

    /// Forgets which topic settings are certain, because a lost record may have changed any of them.
    fn forget_certain_settings(&mut self) {
        self.topics_with_known_settings.clear();
        self.set_after_loss.clear();
    }

    /// Returns `with_deleted_segments` if the `.deleted` segments hold further records, and otherwise `self`.
    pub(crate) fn most_complete(&self) -> &Self {
        self.with_deleted_segments.as_deref().unwrap_or(self)
    }

    /// Replays the newest whole snapshot, and then the valid batches after it, including those of the `deleted`
    /// segments. What is left of a newer, damaged snapshot is applied at its end offset, to make up for lost records.
    fn replay<E>(
        files: &MetadataLogFiles,
        deleted: &[MetadataSegmentFile],
        mut read: impl FnMut(&str, u64, usize) -> Result<Vec<u8>, E>,
    ) -> Result<Self, E> {
        let mut replay = LenientReplay::default();
        let mut damaged = Vec::new();
        let mut snapshot_end = LogEnd::default();
        for file in files.snapshots.iter().rev() {
            let (mut contents, is_whole) = read_snapshot(file, &mut read)?;
            if file.end_offset == Offset::ZERO {
                // Formatting wrote this snapshot. The first leader repeats its data records in the log.
                contents.values.clear();
            } else if !is_whole {
                damaged.push((file, contents));
                continue;
            }
            snapshot_end = LogEnd::new(file.epoch, file.end_offset);
            replay.apply_snapshot(file, contents);
            break;
        }
        let mut log = Fragments::read(&files.segments, &mut read)?;
        let is_after_snapshot =
            |fragment: &Fragment| fragment.next_offset > snapshot_end.offset && fragment.epoch.0 >= snapshot_end.epoch;
        replay.records.note_history(&log.all, snapshot_end.offset);
        let mut truncated = Fragments::read(deleted, &mut read)?.all;
        truncated.retain(is_after_snapshot);
        log.all.retain(is_after_snapshot);
        if !truncated.is_empty() {
            log.all.append(&mut truncated);
            log.all.order_by_key(|fragment| (fragment.epoch, fragment.offset));
        }
        for fragment in log.all {
            while let Some((file, contents)) = damaged.pop_if(|(file, _)| file.end_offset <= fragment.offset) {
                replay.apply_damaged_snapshot(file, contents);
            }
            replay.apply_fragment(fragment, snapshot_end.offset);
        }
        while let Some((file, contents)) = damaged.pop() {
            replay.apply_damaged_snapshot(file, contents);
        }
        let has_gap_at_end = files.segments.last().is_some_and(|last| last.base_offset > replay.next_offset);
        let is_torn = matches!(log.bad_tail, Some(BadBytesKind::Incomplete | BadBytesKind::Zeros));
        let has_corrupt_tail = log.bad_tail.is_some() && !is_torn;
        if has_gap_at_end || has_corrupt_tail {
            replay.note_loss();
        }
        let mut records = replay.records;
        records.has_torn_tail = is_torn;
        records.image.timestamp = log.timestamp;
        Ok(records)
    }

    /// Returns the time of the last batch of the log, if it has one.
    pub(crate) fn timestamp(&self) -> Timestamp {
        self.image.timestamp
    }
}

/// Reads up to `count` bytes at `position` from the file `name` among `files`, which are in memory.
#[expect(clippy::unnecessary_wraps, reason = "the readers of a log take a function that can fail")]
pub(crate) fn read_in_memory(
    files: &[(String, Vec<u8>)],
    name: &str,
    position: u64,
    count: usize,
) -> Result<Vec<u8>, Infallible> {
    let file = files.iter().find(|(file_name, _)| file_name == name);
    let rest = file.and_then(|(_, bytes)| bytes.get(usize::try_from(position).ok()?..));
    let rest = rest.unwrap_or_default();
    Ok(rest.get(..count).unwrap_or(rest).to_vec())
}

fn deleted_segments(names_and_sizes: &[(String, u64)]) -> Vec<MetadataSegmentFile> {
    let renamed: Vec<(String, u64)> = names_and_sizes
        .iter()
        .filter_map(|(name, bytes)| Some((name.strip_suffix(DELETED_SUFFIX)?.to_owned(), *bytes)))
        .collect();
    let mut segments = MetadataLogFiles::classify(&renamed).segments;
    for segment in &mut segments {
        segment.name.push_str(DELETED_SUFFIX);
    }
    segments
}

/// A replay in progress, which notes lost records and continues after them.
#[derive(Default)]
struct LenientReplay {
    records: ReadableRecords,
    next_offset: Offset,
    /// The records of the open transaction, each with its bytes.
    transaction: Option<Vec<(MetadataRecord, Vec<u8>)>>,
    /// The end of the batch or snapshot that is being applied.
    current_end: LogEnd,
}

impl LenientReplay {
    fn apply_snapshot(&mut self, file: &MetadataSnapshotFile, contents: BatchContents) {
        self.current_end = LogEnd::new(file.epoch, file.end_offset);
        self.apply_contents(contents);
        self.records.last_lasting_change = self.current_end;
        self.advance_to(self.current_end);
    }

    /// Applies what is left of a snapshot, unless the log had all records up to its end.
    fn apply_damaged_snapshot(&mut self, file: &MetadataSnapshotFile, contents: BatchContents) {
        if self.next_offset < file.end_offset {
            self.note_loss();
        }
        if !self.records.loss_offsets.is_empty() {
            self.apply_snapshot(file, contents);
            self.records.forget_certain_settings();
        }
    }

    /// Applies a batch of the log, and notes a loss if offsets are missing before it.
    fn apply_fragment(&mut self, fragment: Fragment, snapshot_end: Offset) {
        if fragment.offset.max(snapshot_end) != self.next_offset {
            self.note_loss();
        }
        if fragment.offset >= snapshot_end {
            self.current_end = LogEnd::new(fragment.epoch, fragment.batch_end);
            self.apply_contents(fragment.contents);
        }
        self.advance_to(LogEnd::new(fragment.epoch, fragment.next_offset));
    }

    fn advance_to(&mut self, end: LogEnd) {
        self.next_offset = end.offset;
        self.records.end = self.records.end.max(end);
    }

    /// Notes that records are lost from `next_offset` on, which makes all earlier topic settings doubtful.
    fn note_loss(&mut self) {
        // The end of the transaction may be among the lost records.
        self.commit_transaction();
        self.records.loss_offsets.push(self.next_offset);
        self.records.forget_certain_settings();
    }

    fn commit_transaction(&mut self) {
        for (record, value) in self.transaction.take().unwrap_or_default() {
            self.apply(record, value);
        }
    }

    fn apply_contents(&mut self, contents: BatchContents) {
        if contents.voters.is_some() {
            self.records.voters = contents.voters;
        }
        for value in contents.values {
            match (decode_known(&value), &mut self.transaction) {
                (Err(what), _) => {
                    let text = format!("a record before offset {} {what}", self.current_end.offset);
                    self.records.unknown_record.get_or_insert(text);
                }
                (Ok(MetadataRecord::BeginTransaction), _) => self.transaction = Some(Vec::new()),
                (Ok(MetadataRecord::AbortTransaction), _) => self.transaction = None,
                (Ok(MetadataRecord::EndTransaction), _) => self.commit_transaction(),
                (Ok(record), Some(transaction)) => transaction.push((record, value)),
                (Ok(record), None) => self.apply(record, value),
            }
        }
    }

    /// Applies one record, whose bytes are `value`. A topic that is created under a name in use replaces the older one.
    fn apply(&mut self, record: MetadataRecord, value: Vec<u8>) {
        let records = &mut self.records;
        if outlives_restart(&record, &records.image) {
            records.last_lasting_change = records.last_lasting_change.max(self.current_end);
        }
        let mut is_consistent = true;
        match &record {
            MetadataRecord::Topic { name, topic_id } => {
                let older = records.image.topic(name).map(|topic| topic.topic_id);
                // A damaged snapshot repeats the topics of an older one.
                let is_repeated = records.image.topic_name(*topic_id).is_some();
                let is_expected_repeat = is_repeated && !records.loss_offsets.is_empty();
                if !is_expected_repeat && let Some(first_id) = older {
                    records.topics_created_twice.push(TopicCreatedTwice {
                        name: name.clone(),
                        first_id,
                        second_id: *topic_id,
                    });
                }
                if is_repeated {
                    return;
                }
                if let Some(topic_id) = older {
                    records.image.apply(MetadataRecord::RemoveTopic { topic_id });
                    records.deleted_topics.insert(topic_id);
                    is_consistent = false;
                }
                remove_configs(&mut records.image, name);
                records.topics_with_known_settings.insert(*topic_id);
            }
            MetadataRecord::RemoveTopic { topic_id } => {
                records.deleted_topics.insert(*topic_id);
            }
            MetadataRecord::FeatureLevel { name, .. } if is_vendor_feature(name) => {
                let text =
                    format!("a record before offset {} sets a feature of Confluent Server", self.current_end.offset);
                records.unknown_record.get_or_insert(text);
            }
            MetadataRecord::Config(config)
                if config.resource_type == ResourceType::Topic && !records.loss_offsets.is_empty() =>
            {
                let keys = records.set_after_loss.entry(config.resource_name.clone()).or_default();
                keys.insert(config.key.clone());
            }
            _ => {}
        }
        if records.state.apply(&record, value).is_err() {
            let text = format!("a record before offset {} cannot be parsed", self.current_end.offset);
            records.unknown_record.get_or_insert(text);
        }
        is_consistent &= records.image.apply(record);
        // A record that does not fit the earlier ones shows that one of them is lost, unless one was not understood.
        if !is_consistent && records.loss_offsets.is_empty() && records.unknown_record.is_none() {
            records.loss_offsets.push(self.current_end.offset);
            records.forget_certain_settings();
        }
        records.applied_count += 1;
    }
}

/// Removes the settings that an earlier topic left under `name` because its own record is lost.
fn remove_configs(image: &mut MetadataImage, name: &str) {
    let keys: Vec<String> = image.topic_configs(name).map(|(key, _)| key.to_owned()).collect();
    for key in keys {
        image.apply(MetadataRecord::Config(ConfigRecord {
            resource_type: ResourceType::Topic,
            resource_name: name.to_owned(),
            key,
            value: None,
        }));
    }
}

/// Decodes a record of a known type and version. The error completes a sentence about it.
fn decode_known(value: &[u8]) -> Result<MetadataRecord, String> {
    let malformed = |_| "cannot be parsed".to_owned();
    let kind = MetadataRecord::decode_type(value).map_err(malformed)?;
    if !is_known_record(kind.key, kind.version) {
        return Err(format!("has type {} and version {}, which krescue does not know", kind.key, kind.version));
    }
    MetadataRecord::decode(value).map_err(malformed)
}

/// Returns whether the effect of a record outlives a restart of all nodes. Nodes register again after a restart, and a
/// partition with one replica can only get the same leader again.
fn outlives_restart(record: &MetadataRecord, image: &MetadataImage) -> bool {
    match record {
        MetadataRecord::RegisterBroker(_)
        | MetadataRecord::FenceBroker { .. }
        | MetadataRecord::BrokerRegistrationChange(_) => false,
        MetadataRecord::PartitionChange(change) => {
            let topic = image.topic_name(change.topic_id).and_then(|name| image.topic(name));
            let partition = topic.and_then(|topic| topic.partitions.get(change.partition));
            change.replicas.is_some() || partition.is_none_or(|partition| partition.replicas.len() > 1)
        }
        MetadataRecord::Other(kind) => kind.key != REGISTER_CONTROLLER,
        _ => true,
    }
}

/// The records of one or more valid batches.
#[derive(Debug, Default)]
struct BatchContents {
    /// The values of the data records, without no-ops. An empty value makes the replay report an unparsable record.
    values: Vec<Vec<u8>>,
    voters: Option<Vec<Voter>>,
    /// The time of the last batch.
    time: Option<Timestamp>,
    has_footer: bool,
}

impl BatchContents {
    fn add(&mut self, batch: &Batch<'_>) {
        let header = batch.header();
        self.time = Some(header.max_timestamp);
        let Ok(plain) = plain_records(header, batch.payload(), limits::METADATA_BATCH.len()) else {
            return self.values.push(Vec::new());
        };
        for record in Records::new(header, &plain) {
            let Ok(record) = record else {
                return self.values.push(Vec::new());
            };
            let value = record.value.unwrap_or_default();
            if header.attributes.is_control() {
                match record.key.map(ControlType::decode_key) {
                    Some(Ok(ControlType::KRaftVoters)) => self.voters = decode_voters(value).ok(),
                    Some(Ok(ControlType::SnapshotFooter)) => self.has_footer = true,
                    _ => {}
                }
            } else if !MetadataRecord::decode_type(value).is_ok_and(|kind| kind.key == NO_OP_RECORD) {
                self.values.push(value.to_vec());
            }
        }
    }
}

/// Returns the readable records of a snapshot, and whether they are all of its records.
fn read_snapshot<E>(
    file: &MetadataSnapshotFile,
    read: &mut impl FnMut(&str, u64, usize) -> Result<Vec<u8>, E>,
) -> Result<(BatchContents, bool), E> {
    let mut contents = BatchContents::default();
    let mut has_loss = false;
    let read = |position, count| read(&file.name, position, count);
    walk(file.bytes, read, |position, item| match item {
        WalkItem::Batch(batch) => contents.add(batch),
        WalkItem::Bad(_) if contents.has_footer => {}
        WalkItem::Bad(bad) if bad.is_footer(position, file.bytes) => contents.has_footer = true,
        WalkItem::Bad(_) => has_loss = true,
    })?;
    let is_whole = contents.has_footer && !has_loss;
    Ok((contents, is_whole))
}

/// Returns the time of the last record in a snapshot that Kafka took. One that a repair wrote gives `None`: it has
/// the same time in its header and in its batches.
fn time_of_kafka_snapshot<E>(
    file: &MetadataSnapshotFile,
    read: &mut impl FnMut(&str, u64, usize) -> Result<Vec<u8>, E>,
) -> Result<Option<Timestamp>, E> {
    const HEAD_BYTES: u64 = 4096;
    let mut time = None;
    let read = |position, count| read(&file.name, position, count);
    walk(file.bytes.min(HEAD_BYTES), read, |position, item| {
        if let (0, WalkItem::Batch(batch)) = (position, item) {
            time = Records::new(batch.header(), batch.payload())
                .next()
                .and_then(|record| decode_snapshot_header(record.ok()?.value?).ok())
                .map(|header| header.last_contained_log_timestamp)
                .filter(|timestamp| *timestamp != batch.header().max_timestamp);
        }
    })?;
    Ok(time)
}

/// A valid batch of the log, with the no-ops that directly follow it.
#[derive(Debug)]
struct Fragment {
    epoch: LeaderEpoch,
    offset: Offset,
    /// The offset after the batch itself.
    batch_end: Offset,
    /// The offset after the no-ops.
    next_offset: Offset,
    contents: BatchContents,
}

/// The valid batches of some segments, in file order.
#[derive(Debug)]
struct Fragments {
    all: Vec<Fragment>,
    /// What is wrong with the bytes after the last valid batch, unless they are only a no-op.
    bad_tail: Option<BadBytesKind>,
    timestamp: Timestamp,
}

impl Fragments {
    fn read<E>(
        segments: &[MetadataSegmentFile],
        read: &mut impl FnMut(&str, u64, usize) -> Result<Vec<u8>, E>,
    ) -> Result<Self, E> {
        let mut fragments = Self { all: Vec::new(), bad_tail: None, timestamp: Timestamp::NONE };
        for segment in segments {
            // The checksum does not cover a base offset. So if one does not continue the previous header, the count of
            // records is trusted instead. Invalid bytes make that count unknown.
            let mut next_by_count = Some(segment.base_offset);
            let mut next_by_header = segment.base_offset;
            let read = |position, count| read(&segment.name, position, count);
            walk(segment.bytes, read, |_, item| match (item, next_by_count) {
                (WalkItem::Batch(batch), _) => {
                    let header = batch.header();
                    let offset = match next_by_count {
                        Some(counted) if header.base_offset != next_by_header => counted,
                        _ => header.base_offset,
                    };
                    let end = offset.plus(i64::from(header.last_offset_delta) + 1);
                    let mut contents = BatchContents::default();
                    contents.add(batch);
                    fragments.push(header.partition_leader_epoch, offset, end, contents);
                    fragments.bad_tail = None;
                    fragments.timestamp = header.max_timestamp;
                    next_by_count = Some(end);
                    next_by_header = header.next_offset();
                }
                // Invalid bytes with the size of a no-op batch cannot have held a change, so they are no loss.
                (WalkItem::Bad(bad), Some(offset)) if bad.has_no_op_size() => {
                    let epoch = fragments.all.last().map_or(LeaderEpoch(0), |last| last.epoch);
                    if bad.kind != BadBytesKind::Incomplete {
                        fragments.push(epoch, offset, offset.plus(1), BatchContents::default());
                    }
                    next_by_count = None;
                }
                (WalkItem::Bad(bad), _) => {
                    fragments.bad_tail = Some(bad.kind);
                    next_by_count = None;
                }
            })?;
        }
        Ok(fragments)
    }

    /// Adds a batch. One without changes only extends the fragment that it continues.
    fn push(&mut self, epoch: LeaderEpoch, offset: Offset, end: Offset, contents: BatchContents) {
        let is_idle = contents.values.is_empty() && contents.voters.is_none();
        match self.all.last_mut() {
            Some(last) if is_idle && last.epoch == epoch && last.next_offset == offset => last.next_offset = end,
            _ => self.all.push(Fragment { epoch, offset, batch_end: end, next_offset: end, contents }),
        }
    }
}
