//! Replays every record of a metadata log that can still be read, and notes where records are lost. The repairs of the
//! metadata log start from the result.
//!
//! Unlike Kafka, this falls back to an older snapshot, and continues after the invalid bytes of a snapshot or segment.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;

use serde::{Deserialize, Serialize};

use super::segments::NO_OP_RECORD;
use super::state::SnapshotState;
use super::walk::{WalkItem, walk};
use super::{BadKind, MetadataLogFiles, MetadataSegmentFile, MetadataSnapshotFile};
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
    fn of(epoch: LeaderEpoch, offset: Offset) -> Self {
        Self { epoch: epoch.0, offset }
    }
}

/// A topic that the log creates while its name is in use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CreatedTwice {
    pub(crate) name: String,
    pub(crate) first: Uuid,
    pub(crate) second: Uuid,
}

/// A change of a partition's replicas.
pub(crate) struct ReplicaChange {
    pub(crate) time: Timestamp,
    pub(crate) replicas: BrokerIds,
    /// How much the leader epoch has risen since.
    pub(crate) later_epochs: i32,
}

/// What can be read from a metadata log. The values hold secrets and are never shown.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct ReadableRecords {
    pub(crate) image: MetadataImage,
    /// What the image does not hold.
    pub(crate) state: SnapshotState,
    pub(crate) applied: u64,
    pub(crate) created_twice: Vec<CreatedTwice>,
    /// The keys of each topic that were set after the last lost record.
    set_after_loss: BTreeMap<String, BTreeSet<String>>,
    pub(crate) deleted_topics: BTreeSet<Uuid>,
    /// The time at which the history begins, if the log's beginning has expired. Earlier deletions may have left no record.
    pub(crate) expired_until: Option<Timestamp>,
    /// Each change of a partition's replicas that the log still has, by topic id and partition.
    pub(crate) reassignments: BTreeMap<(Uuid, i32), Vec<ReplicaChange>>,
    /// The time from which the segments have every record.
    unbroken_since: Option<Timestamp>,
    /// Whether the segments have every record from offset 0 on.
    pub(crate) has_whole_history: bool,

    /// The topics that were created after the last lost record, so that all their overrides are known.
    pub(crate) complete_topics: BTreeSet<Uuid>,
    /// The voters of a dynamic quorum.
    pub(crate) voters: Option<Vec<Voter>>,
    /// The first offset of each lost range.
    pub(crate) losses: Vec<Offset>,
    /// Whether the log ends in an incomplete batch that is more than a no-op.
    pub(crate) has_torn_tail: bool,
    pub(crate) end: LogEnd,
    /// The end of the last change that outlives a restart of all nodes, or of the newest snapshot.
    pub(crate) last_change: LogEnd,
    /// Describes the first record that krescue cannot copy safely.
    pub(crate) unknown_record: Option<String>,
    /// The result with the segments that a truncation has renamed to `.deleted`, if they hold further records.
    pub(crate) with_truncated: Option<Box<Self>>,
}

impl ReadableRecords {
    /// Reads a metadata log. The arguments are those of [`inspect`](super::inspect).
    pub(crate) fn read<E>(
        names_and_sizes: &[(String, u64)],
        mut read: impl FnMut(&str, u64, usize) -> Result<Vec<u8>, E>,
    ) -> Result<Self, E> {
        let files = MetadataLogFiles::sort(names_and_sizes);
        let mut records = Self::replay(&files, &[], &mut read)?;
        if let Some(first) = files.segments.first().filter(|segment| segment.base_offset > Offset::ZERO)
            && let Some(oldest) = files.snapshots.iter().find(|snapshot| snapshot.end_offset >= first.base_offset)
        {
            // A running node may have just deleted it.
            let taken = snapshot_time(oldest, &mut read).ok().flatten();
            records.expired_until = taken.map(|time| time.min(records.unbroken_since.unwrap_or(time)));
        }
        let deleted = deleted_segments(names_and_sizes);
        if !deleted.is_empty() {
            let all = Self::replay(&files, &deleted, &mut read)?;
            records.with_truncated = (all.applied > records.applied).then(|| Box::new(all));
        }
        Ok(records)
    }

    /// Reads a metadata log from the names and the bytes of its files.
    pub(crate) fn of_files(files: &[(String, Vec<u8>)]) -> Self {
        let sizes: Vec<_> = files.iter().map(|(name, bytes)| (name.clone(), bytes.len() as u64)).collect();
        let Ok(records) = Self::read(&sizes, |name, position, count| read_from(files, name, position, count));
        records
    }

    /// Returns whether the records are a cluster's metadata, with none lost before their end.
    pub(crate) fn is_whole(&self) -> bool {
        self.losses.is_empty() && self.image.features().any(|(name, _)| is_metadata_version(name))
    }

    /// Returns whether the topic with `id` exists, or is known to be deleted.
    pub(crate) fn knows_topic(&self, id: Uuid) -> bool {
        self.image.topic_name(id).is_some() || self.deleted_topics.contains(&id)
    }

    /// Returns whether a record after the last lost one sets `key` of `topic`.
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
                        earlier.later_epochs += i32::from(change.leader.is_some());
                    }
                    if let Some((time, replicas)) = contents.time.zip(change.replicas) {
                        let entry = ReplicaChange { time, replicas, later_epochs: 0 };
                        self.reassignments.entry(key).or_default().push(entry);
                    }
                }
                _ => {}
            }
        }
    }

    /// Forgets which topic settings are certain, because a lost record may have changed any of them.
    fn doubt_settings(&mut self) {
        self.complete_topics.clear();
        self.set_after_loss.clear();
    }

    /// Returns `with_truncated` if the `.deleted` segments hold further records, and otherwise `self`.
    pub(crate) fn fullest(&self) -> &Self {
        self.with_truncated.as_deref().unwrap_or(self)
    }

    /// Replays the newest whole snapshot, and then the valid batches after it, including those of the `deleted`
    /// segments. What is left of a newer, damaged snapshot is applied at its end offset, to make up for lost records.
    fn replay<E>(
        files: &MetadataLogFiles,
        deleted: &[MetadataSegmentFile],
        mut read: impl FnMut(&str, u64, usize) -> Result<Vec<u8>, E>,
    ) -> Result<Self, E> {
        let mut replay = Replay::default();
        let mut damaged = Vec::new();
        let mut base = LogEnd::default();
        for file in files.snapshots.iter().rev() {
            let (mut contents, is_whole) = read_snapshot(file, &mut read)?;
            if file.end_offset == Offset::ZERO {
                // Formatting wrote this snapshot. The first leader repeats its data records in the log.
                contents.values.clear();
            } else if !is_whole {
                damaged.push((file, contents));
                continue;
            }
            base = LogEnd::of(file.epoch, file.end_offset);
            replay.snapshot(file, contents);
            break;
        }
        let mut log = Fragments::read(&files.segments, &mut read)?;
        let is_after_base = |fragment: &Fragment| fragment.next_offset > base.offset && fragment.epoch.0 >= base.epoch;
        replay.records.note_history(&log.all, base.offset);
        let mut truncated = Fragments::read(deleted, &mut read)?.all;
        truncated.retain(is_after_base);
        log.all.retain(is_after_base);
        if !truncated.is_empty() {
            log.all.append(&mut truncated);
            log.all.order_by_key(|fragment| (fragment.epoch, fragment.offset));
        }
        for fragment in log.all {
            while let Some((file, contents)) = damaged.pop_if(|(file, _)| file.end_offset <= fragment.offset) {
                replay.damaged_snapshot(file, contents);
            }
            replay.fragment(fragment, base.offset);
        }
        while let Some((file, contents)) = damaged.pop() {
            replay.damaged_snapshot(file, contents);
        }
        let last_base = files.segments.last().map(|last| last.base_offset);
        let is_torn = matches!(log.bad_tail, Some(BadKind::Incomplete | BadKind::Zeros));
        if last_base > Some(replay.next_offset) || log.bad_tail.is_some() && !is_torn {
            replay.lose();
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

#[expect(clippy::unnecessary_wraps, reason = "the readers of a log take a function that can fail")]
pub(crate) fn read_from(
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
    let mut segments = MetadataLogFiles::sort(&renamed).segments;
    for segment in &mut segments {
        segment.name.push_str(DELETED_SUFFIX);
    }
    segments
}

#[derive(Default)]
struct Replay {
    records: ReadableRecords,
    next_offset: Offset,
    /// The records of the open transaction.
    transaction: Option<Vec<(MetadataRecord, Vec<u8>)>>,
    /// The end of the batch or snapshot that is being applied.
    at: LogEnd,
}

impl Replay {
    fn snapshot(&mut self, file: &MetadataSnapshotFile, contents: BatchContents) {
        self.at = LogEnd::of(file.epoch, file.end_offset);
        self.contents(contents);
        self.records.last_change = self.at;
        self.advance(self.at);
    }

    /// Applies what is left of a snapshot, unless the log had all records up to its end.
    fn damaged_snapshot(&mut self, file: &MetadataSnapshotFile, contents: BatchContents) {
        if self.next_offset < file.end_offset {
            self.lose();
        }
        if !self.records.losses.is_empty() {
            self.snapshot(file, contents);
            self.records.doubt_settings();
        }
    }

    /// Applies a batch of the log, and notes a loss if offsets are missing before it. `start` is the snapshot's end.
    fn fragment(&mut self, fragment: Fragment, start: Offset) {
        if fragment.offset.max(start) != self.next_offset {
            self.lose();
        }
        if fragment.offset >= start {
            self.at = LogEnd::of(fragment.epoch, fragment.batch_end);
            self.contents(fragment.contents);
        }
        self.advance(LogEnd::of(fragment.epoch, fragment.next_offset));
    }

    fn advance(&mut self, end: LogEnd) {
        self.next_offset = end.offset;
        self.records.end = self.records.end.max(end);
    }

    /// Notes that records are lost from `next_offset` on, which makes all earlier topic settings doubtful.
    fn lose(&mut self) {
        // The end of the transaction may be among the lost records.
        self.commit();
        self.records.losses.push(self.next_offset);
        self.records.doubt_settings();
    }

    fn commit(&mut self) {
        for (record, value) in self.transaction.take().unwrap_or_default() {
            self.apply(record, value);
        }
    }

    fn contents(&mut self, contents: BatchContents) {
        if contents.voters.is_some() {
            self.records.voters = contents.voters;
        }
        for value in contents.values {
            match (decode(&value), &mut self.transaction) {
                (Err(what), _) => {
                    let text = format!("a record before offset {} {what}", self.at.offset);
                    self.records.unknown_record.get_or_insert(text);
                }
                (Ok(MetadataRecord::BeginTransaction), _) => self.transaction = Some(Vec::new()),
                (Ok(MetadataRecord::AbortTransaction), _) => self.transaction = None,
                (Ok(MetadataRecord::EndTransaction), _) => self.commit(),
                (Ok(record), Some(transaction)) => transaction.push((record, value)),
                (Ok(record), None) => self.apply(record, value),
            }
        }
    }

    /// Applies one record, whose bytes are `value`. A topic that is created under a name in use replaces the older one.
    fn apply(&mut self, record: MetadataRecord, value: Vec<u8>) {
        let records = &mut self.records;
        if is_lasting(&record, &records.image) {
            records.last_change = records.last_change.max(self.at);
        }
        let mut fits = true;
        match &record {
            MetadataRecord::Topic { name, topic_id } => {
                let older = records.image.topic(name).map(|topic| topic.topic_id);
                // A damaged snapshot repeats the topics of an older one.
                let is_repeated = records.image.topic_name(*topic_id).is_some();
                if (!is_repeated || records.losses.is_empty())
                    && let Some(first) = older
                {
                    records.created_twice.push(CreatedTwice { name: name.clone(), first, second: *topic_id });
                }
                if is_repeated {
                    return;
                }
                if let Some(topic_id) = older {
                    records.image.apply(MetadataRecord::RemoveTopic { topic_id });
                    records.deleted_topics.insert(topic_id);
                    fits = false;
                }
                remove_configs(&mut records.image, name);
                records.complete_topics.insert(*topic_id);
            }
            MetadataRecord::RemoveTopic { topic_id } => {
                records.deleted_topics.insert(*topic_id);
            }
            MetadataRecord::FeatureLevel { name, .. } if is_vendor_feature(name) => {
                let text = format!("a record before offset {} sets a feature of Confluent Server", self.at.offset);
                records.unknown_record.get_or_insert(text);
            }
            MetadataRecord::Config(config)
                if config.resource_type == ResourceType::Topic && !records.losses.is_empty() =>
            {
                let keys = records.set_after_loss.entry(config.resource_name.clone()).or_default();
                keys.insert(config.key.clone());
            }
            _ => {}
        }
        if records.state.apply(&record, value).is_err() {
            let text = format!("a record before offset {} cannot be parsed", self.at.offset);
            records.unknown_record.get_or_insert(text);
        }
        fits &= records.image.apply(record);
        // A record that does not fit the earlier ones shows that one of them is lost, unless one was not understood.
        if !fits && records.losses.is_empty() && records.unknown_record.is_none() {
            records.losses.push(self.at.offset);
            records.doubt_settings();
        }
        records.applied += 1;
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

/// Decodes a record. The error completes a sentence about it.
fn decode(value: &[u8]) -> Result<MetadataRecord, String> {
    let malformed = |_| "cannot be parsed".to_owned();
    let kind = MetadataRecord::decode_type(value).map_err(malformed)?;
    if !is_known_record(kind.key, kind.version) {
        return Err(format!("has type {} and version {}, which krescue does not know", kind.key, kind.version));
    }
    MetadataRecord::decode(value).map_err(malformed)
}

/// Returns whether the effect of a record outlives a restart of all nodes. Nodes register again after a restart, and a
/// partition with one replica can only get the same leader again.
fn is_lasting(record: &MetadataRecord, image: &MetadataImage) -> bool {
    match record {
        MetadataRecord::RegisterBroker(_)
        | MetadataRecord::FenceBroker { .. }
        | MetadataRecord::BrokerRegistrationChange(_) => false,
        MetadataRecord::PartitionChange(change) => {
            let topic = image.topic_name(change.topic_id).and_then(|name| image.topic(name));
            let partition = topic.and_then(|topic| topic.partitions.get(change.partition));
            change.replicas.is_some() || partition.is_none_or(|partition| partition.replicas.len() > 1)
        }
        // Type 27 registers a controller.
        MetadataRecord::Other(kind) => kind.key != 27,
        _ => true,
    }
}

/// The records of one or more valid batches.
#[derive(Debug, Default)]
struct BatchContents {
    /// The values of the data records, without no-ops. A record that cannot be parsed has an empty value.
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
fn snapshot_time<E>(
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
    bad_tail: Option<BadKind>,
    timestamp: Timestamp,
}

impl Fragments {
    fn read<E>(
        segments: &[MetadataSegmentFile],
        read: &mut impl FnMut(&str, u64, usize) -> Result<Vec<u8>, E>,
    ) -> Result<Self, E> {
        let mut this = Self { all: Vec::new(), bad_tail: None, timestamp: Timestamp::NONE };
        for segment in segments {
            // The checksum does not cover a base offset. `claimed` is the next offset by the previous batch's header,
            // and `expected` the one by counting, which invalid bytes make unknown. Use the count if a header breaks
            // `claimed`.
            let mut expected = Some(segment.base_offset);
            let mut claimed = segment.base_offset;
            let read = |position, count| read(&segment.name, position, count);
            walk(segment.bytes, read, |_, item| match (item, expected) {
                (WalkItem::Batch(batch), _) => {
                    let header = batch.header();
                    let offset =
                        if header.base_offset == claimed { claimed } else { expected.unwrap_or(header.base_offset) };
                    let end = offset.plus(i64::from(header.last_offset_delta) + 1);
                    let mut contents = BatchContents::default();
                    contents.add(batch);
                    this.push(header.partition_leader_epoch, offset, end, contents);
                    (this.bad_tail, this.timestamp) = (None, header.max_timestamp);
                    (expected, claimed) = (Some(end), header.next_offset());
                }
                (WalkItem::Bad(bad), Some(offset)) if bad.is_no_op() => {
                    let epoch = this.all.last().map_or(LeaderEpoch(0), |last| last.epoch);
                    if bad.kind != BadKind::Incomplete {
                        this.push(epoch, offset, offset.plus(1), BatchContents::default());
                    }
                    expected = None;
                }
                (WalkItem::Bad(bad), _) => (this.bad_tail, expected) = (Some(bad.kind), None),
            })?;
        }
        Ok(this)
    }

    fn push(&mut self, epoch: LeaderEpoch, offset: Offset, end: Offset, contents: BatchContents) {
        let is_idle = contents.values.is_empty() && contents.voters.is_none();
        match self.all.last_mut() {
            Some(last) if is_idle && last.epoch == epoch && last.next_offset == offset => {
                last.next_offset = end;
            }
            _ => self.all.push(Fragment { epoch, offset, batch_end: end, next_offset: end, contents }),
        }
    }
}
