//! The large demo: the embedded broker with added partitions of any total size, some of them damaged.
//!
//! Their segments are copies of a [`Template`] of real batches. A batch's checksum covers neither its base offset nor
//! its leader epoch, so the same batches are valid at any offset.

use std::fs;
use std::io::Write as _;
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use super::tree::{
    DemoError, DemoTree, append_metadata_batch, first_partition_dir, is_segment, sorted_dir_entries, write_crashed,
    write_file,
};
use crate::disk::{VolumeSpace, files};
use crate::format::file_name::{
    FileKind, HIGH_WATERMARK_CHECKPOINT, LEADER_EPOCH_CHECKPOINT, PARTITION_METADATA, segment_file_name,
};
use crate::format::leader_epoch_checkpoint::{self, EpochEntry};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::format::partition_metadata::PartitionMetadataFile;
use crate::format::record_batch::{BatchHeader, UncheckedBatch};
use crate::format::{offset_index, producer_snapshot, time_index};
use crate::log::{Feed, RebuiltIndex, SegmentLimits, SegmentParser as _, SegmentScanner};
use crate::terms::{LeaderEpoch, Offset, TopicPartition, Uuid};

/// The topics whose batches are repeated. They cover every codec and both timestamp types.
const TOPICS: [&str; 6] = ["clicks", "metrics", "audit", "invoices", "telemetry", "notifications"];
const PARTITIONS_PER_TOPIC: u64 = 8;
/// The number of the first added partition of a topic, above those that the embedded broker has.
const FIRST_PARTITION: i32 = 10;
const SEGMENTS_PER_PARTITION: u64 = 4;
const MIN_SEGMENT_BYTES: u64 = 64 << 10;
const MAX_SEGMENT_BYTES: u64 = 64 << 20;
/// Kafka's defaults. They give the size of the preallocated indexes of an active segment.
const LIMITS: SegmentLimits = SegmentLimits { index_interval_bytes: 4096, segment_index_bytes: 10 << 20 };

/// The node id of the embedded broker.
const BROKER_ID: i32 = 1;

/// The byte range of a batch's leader epoch, which the checksum does not cover.
const EPOCH_FIELD: std::ops::Range<usize> = 12..16;

/// The parameters of the large demo.
#[derive(Debug, Clone, Copy)]
pub struct LargeSpec<'a> {
    /// The approximate total size of the added records, in bytes.
    pub size: u64,
    /// A flag that another thread sets to cancel the writing.
    pub cancel: &'a AtomicBool,
}

/// The damage that an added partition receives.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum AddedDamage {
    None,
    /// The last batch is incomplete.
    Torn,
    /// Zeros follow the last batch.
    Zeros,
    /// One bit of a batch in the middle of the second segment is flipped.
    Flipped,
}

impl AddedDamage {
    /// Returns the damage of the added partition with this running number. Every fourth partition gets some.
    fn for_partition(number: u64) -> Self {
        match number % 12 {
            3 => Self::Torn,
            6 => Self::Zeros,
            9 => Self::Flipped,
            _ => Self::None,
        }
    }
}

/// Unpacks the broker into `folder` and adds partitions. `on_progress` receives the bytes written and the total.
///
/// # Errors
///
/// Fails on an I/O error, on too little free space, or when it is canceled.
pub fn write_large(
    folder: &Path,
    spec: LargeSpec<'_>,
    on_progress: &mut dyn FnMut(u64, u64),
) -> Result<DemoTree, DemoError> {
    let free = VolumeSpace::of(folder)?.free;
    // Leave space for the indexes of the new segments and for the files that a recovery writes.
    let needed = spec.size + spec.size / 20 + (64 << 20);
    if free < needed {
        return Err(DemoError::NoSpace { path: folder.to_owned(), needed, free });
    }
    let tree = write_crashed(folder)?;
    let partition_count = TOPICS.len() as u64 * PARTITIONS_PER_TOPIC;
    let partition_bytes = spec.size / partition_count;
    let segment_bytes = (partition_bytes / SEGMENTS_PER_PARTITION).clamp(MIN_SEGMENT_BYTES, MAX_SEGMENT_BYTES);
    let mut writer = PartitionWriter { spec, on_progress, written: 0 };
    let mut high_watermarks_by_dir = vec![Vec::new(); tree.log_dirs.len()];
    let mut number = 0;
    for topic in TOPICS {
        let source = read_topic(&tree, topic)?;
        let len = usize::try_from(segment_bytes).unwrap_or(usize::MAX);
        let mut template =
            Template::new(&source.records, len).ok_or(DemoError::Missing("batch that can be repeated"))?;
        for partition in (FIRST_PARTITION..).take(usize::try_from(PARTITIONS_PER_TOPIC).unwrap_or(0)) {
            let dir_index = usize::try_from(number).unwrap_or(0) % tree.log_dirs.len().max(1);
            let Some(dir) = tree.log_dirs.get(dir_index) else {
                continue;
            };
            let name = TopicPartition::new(topic, partition);
            let dir = dir.join(name.to_string());
            let damage = AddedDamage::for_partition(number);
            let high_watermark = writer.write_partition(&dir, &source, &mut template, partition_bytes, damage)?;
            if let Some(high_watermarks) = high_watermarks_by_dir.get_mut(dir_index) {
                high_watermarks.push((name, high_watermark));
            }
            number += 1;
        }
    }
    add_high_watermarks(&tree, &high_watermarks_by_dir)?;
    Ok(tree)
}

/// A topic of the embedded broker.
struct SourceTopic {
    records: Vec<u8>,
    metadata: Vec<u8>,
}

fn read_topic(tree: &DemoTree, topic: &str) -> Result<SourceTopic, DemoError> {
    let dir = first_partition_dir(tree, topic)?;
    let mut records = Vec::new();
    for path in sorted_dir_entries(&dir)?.into_iter().filter(|path| is_segment(path)) {
        // The last batch may be torn. Everything from the first invalid batch on is ignored.
        records.extend(fs::read(&path).map_err(DemoError::at(&path))?);
    }
    let path = dir.join(PARTITION_METADATA);
    let metadata = fs::read(&path).map_err(DemoError::at(&path))?;
    Ok(SourceTopic { records, metadata })
}

struct PartitionWriter<'a> {
    spec: LargeSpec<'a>,
    on_progress: &'a mut dyn FnMut(u64, u64),
    written: u64,
}

impl PartitionWriter<'_> {
    /// Writes a partition of `size` bytes and returns its high watermark.
    fn write_partition(
        &mut self,
        dir: &Path,
        source: &SourceTopic,
        template: &mut Template,
        size: u64,
        damage: AddedDamage,
    ) -> Result<Offset, DemoError> {
        files::create_dir(dir, 0o777).map_err(DemoError::at(dir))?;
        write_file(&dir.join(PARTITION_METADATA), &source.metadata)?;
        let epochs = leader_epoch_checkpoint::encode(&[EpochEntry { epoch: LeaderEpoch(0), start_offset: Offset(0) }]);
        write_file(&dir.join(LEADER_EPOCH_CHECKPOINT), &epochs)?;
        let mut base = Offset(0);
        let mut bytes_left = usize::try_from(size).unwrap_or(usize::MAX);
        let mut segment_index = 0;
        loop {
            if self.spec.cancel.load(Ordering::Relaxed) {
                return Err(DemoError::Cancelled);
            }
            let BatchStart { position: len, relative_offset: offset_count } = template.boundary_within(bytes_left);
            if len == 0 {
                break;
            }
            // A remainder of less than an eighth of a segment is not worth another one.
            let is_active = bytes_left - len < template.bytes.len() / 8;
            template.renumber_from(base);
            let segment_damage = match damage {
                AddedDamage::Flipped if segment_index == 1 => damage,
                AddedDamage::Torn | AddedDamage::Zeros if is_active => damage,
                _ => AddedDamage::None,
            };
            write_segment(dir, template, base, len, is_active, segment_damage)?;
            if base.0 > 0 {
                let path = dir.join(segment_file_name(base, FileKind::Snapshot));
                write_file(&path, producer_snapshot::encode(&[]))?;
            }
            // The broker never acknowledged a batch that it did not finish writing.
            base = base.plus(match segment_damage {
                AddedDamage::Torn => template.boundary_within(len - 1).relative_offset,
                _ => offset_count,
            });
            bytes_left -= len;
            segment_index += 1;
            self.written += len as u64;
            (self.on_progress)(self.written, self.spec.size);
            if is_active {
                break;
            }
        }
        Ok(base)
    }
}

/// Writes one segment with its indexes. The active segment's indexes are preallocated, as a broker leaves them.
fn write_segment(
    dir: &Path,
    template: &Template,
    base: Offset,
    len: usize,
    is_active: bool,
    damage: AddedDamage,
) -> Result<(), DemoError> {
    let path = dir.join(segment_file_name(base, FileKind::Log));
    let file = files::create(&path, files::SHARED_MODE).map_err(DemoError::at(&path))?;
    let bytes = template.bytes.get(..len).unwrap_or_default();
    let write_with_damage = || -> std::io::Result<()> {
        (&file).write_all(bytes)?;
        match damage {
            AddedDamage::None => Ok(()),
            AddedDamage::Torn => file.set_len((len as u64).saturating_sub(23)),
            AddedDamage::Zeros => file.set_len(len as u64 + 8192),
            AddedDamage::Flipped => {
                // Byte 70 is in the records, after the batch header of 61 bytes.
                let at = template.middle_batch_position(len) + 70;
                let byte = bytes.get(at).copied().unwrap_or(0) ^ 0x10;
                file.write_all_at(&[byte], at as u64)
            }
        }
    };
    write_with_damage().map_err(DemoError::at(&path))?;
    let offset_entries: Vec<_> = offset_index::decode(&template.offset_index)
        .filter(|entry| usize::try_from(entry.position).is_ok_and(|at| at < len))
        .collect();
    let offset_index_path = dir.join(segment_file_name(base, FileKind::Index));
    let time_index_path = dir.join(segment_file_name(base, FileKind::TimeIndex));
    if !is_active {
        write_file(&offset_index_path, offset_index::encode(&offset_entries))?;
        return write_file(&time_index_path, &template.time_index);
    }
    let size = u64::from(LIMITS.segment_index_bytes.unsigned_abs());
    write_sparse(&offset_index_path, &offset_index::encode(&offset_entries), size)?;
    let last_indexed = offset_entries.last().map_or(0, |entry| entry.relative_offset);
    let time_entries: Vec<_> =
        time_index::decode(&template.time_index).filter(|entry| entry.relative_offset <= last_indexed).collect();
    // Kafka rounds the size down to whole entries, which have 12 bytes in a time index.
    write_sparse(&time_index_path, &time_index::encode(&time_entries), size / 12 * 12)
}

fn write_sparse(path: &Path, bytes: &[u8], len: u64) -> Result<(), DemoError> {
    write_file(path, bytes)?;
    files::open_read_write(path).and_then(|file| file.set_len(len)).map_err(DemoError::at(path))
}

/// Adds the new partitions to the high watermark checkpoints. They get no recovery point, so recovery reads them in
/// full.
fn add_high_watermarks(tree: &DemoTree, by_dir: &[Vec<(TopicPartition, Offset)>]) -> Result<(), DemoError> {
    for (dir, added) in tree.log_dirs.iter().zip(by_dir) {
        let path = dir.join(HIGH_WATERMARK_CHECKPOINT);
        let bytes = fs::read(&path).unwrap_or_default();
        let existing = OffsetCheckpoint::parse(&bytes).unwrap_or_default();
        let checkpoint = OffsetCheckpoint::new([existing.entries(), added].concat());
        write_file(&path, checkpoint.encode())?;
    }
    Ok(())
}

/// Appends a `PartitionRecord` for each added partition to the metadata log. Kafka would otherwise treat them as
/// strays.
pub(crate) fn register_added_partitions(tree: &DemoTree) -> Result<(), DemoError> {
    let mut values = Vec::new();
    for topic in TOPICS {
        let topic_id = topic_id(&first_partition_dir(tree, topic)?)?;
        for (partition, _) in (FIRST_PARTITION..).zip(0..PARTITIONS_PER_TOPIC) {
            values.push(partition_record(topic_id, partition));
        }
    }
    append_metadata_batch(tree, &values)
}

fn topic_id(partition: &Path) -> Result<Uuid, DemoError> {
    let path = partition.join(PARTITION_METADATA);
    let bytes = fs::read(&path).map_err(DemoError::at(&path))?;
    let metadata = PartitionMetadataFile::parse(&bytes).map_err(|_| DemoError::Missing("topic id"))?;
    Ok(metadata.topic_id)
}

/// Encodes version 0 of a `PartitionRecord` whose only replica is the embedded broker. Array lengths are stored plus one.
fn partition_record(topic_id: Uuid, partition: i32) -> Vec<u8> {
    const FRAME_TYPE_VERSION: [u8; 3] = [1, 3, 0];
    const NO_REASSIGNMENT: [u8; 2] = [1, 1];
    const LEADER_AND_PARTITION_EPOCH: [u8; 8] = [0; 8];
    const NO_TAGGED_FIELDS: [u8; 1] = [0];
    let leader = BROKER_ID.to_be_bytes();
    let replicas = [&[2][..], &leader].concat();
    let isr = &replicas;
    [
        &FRAME_TYPE_VERSION[..],
        &partition.to_be_bytes(),
        &topic_id.0,
        &replicas,
        isr,
        &NO_REASSIGNMENT,
        &leader,
        &LEADER_AND_PARTITION_EPOCH,
        &NO_TAGGED_FIELDS,
    ]
    .concat()
}

/// The place in a segment at which a batch starts, which is also where the previous one ends.
#[derive(Debug, Clone, Copy, Default)]
struct BatchStart {
    position: usize,
    relative_offset: i64,
}

/// A segment that repeats real batches.
#[derive(Debug, Default)]
struct Template {
    bytes: Vec<u8>,
    batch_starts: Vec<BatchStart>,
    offset_count: i64,
    /// The offset index. Its entries are relative, so it fits any base offset.
    offset_index: Vec<u8>,
    time_index: Vec<u8>,
}

impl Template {
    /// Fills a segment of at most `len` bytes with those batches of `source` that have no producer id. Returns `None`
    /// if none fits.
    fn new(source: &[u8], len: usize) -> Option<Self> {
        let batches = repeatable_batches(source);
        let mut template = Self { bytes: Vec::with_capacity(len), ..Self::default() };
        for (header, batch) in batches.iter().cycle() {
            if template.bytes.len() + batch.len() > len {
                break;
            }
            let at = template.bytes.len();
            template.batch_starts.push(BatchStart { position: at, relative_offset: template.offset_count });
            template.bytes.extend_from_slice(batch);
            if let Some(epoch) = template.bytes.get_mut(at + EPOCH_FIELD.start..at + EPOCH_FIELD.end) {
                epoch.fill(0);
            }
            template.offset_count += i64::from(header.last_offset_delta) + 1;
        }
        if template.batch_starts.is_empty() {
            return None;
        }
        template.renumber_from(Offset(0));
        template.build_indexes();
        Some(template)
    }

    fn renumber_from(&mut self, base: Offset) {
        for start in &self.batch_starts {
            let offset = base.plus(start.relative_offset).0.to_be_bytes();
            if let Some(field) = self.bytes.get_mut(start.position..start.position + offset.len()) {
                field.copy_from_slice(&offset);
            }
        }
    }

    /// Returns where the complete batches within the first `max_len` bytes end.
    fn boundary_within(&self, max_len: usize) -> BatchStart {
        if max_len >= self.bytes.len() {
            return BatchStart { position: self.bytes.len(), relative_offset: self.offset_count };
        }
        self.batch_starts.iter().rfind(|start| start.position <= max_len).copied().unwrap_or_default()
    }

    /// Returns the position of the middle batch of the first `len` bytes.
    fn middle_batch_position(&self, len: usize) -> usize {
        self.batch_starts.iter().find(|start| start.position >= len / 2).map_or(0, |start| start.position)
    }

    fn build_indexes(&mut self) {
        let mut scanner = SegmentScanner::new(Offset(0), self.bytes.len() as u64, LIMITS);
        loop {
            let from = usize::try_from(scanner.position().0).unwrap_or(usize::MAX);
            if let Feed::Done = scanner.feed(self.bytes.get(from..).unwrap_or_default()) {
                break;
            }
        }
        let scan = scanner.finish();
        let bytes = |index| match index {
            RebuiltIndex::Bytes(bytes) => bytes,
            RebuiltIndex::OnDisk { .. } | RebuiltIndex::Stored { .. } => Vec::new(),
        };
        self.offset_index = bytes(scan.offset_index);
        self.time_index = bytes(scan.time_index);
    }
}

/// Returns the valid data batches without a producer id. A producer's batches would repeat its sequence numbers.
fn repeatable_batches(mut source: &[u8]) -> Vec<(BatchHeader, &[u8])> {
    let mut batches = Vec::new();
    while let Ok((batch, rest)) = UncheckedBatch::split_first(source) {
        source = rest;
        let header = *batch.header();
        let is_repeatable = !header.producer_id.is_some() && !header.attributes.is_control();
        if is_repeatable && let Ok(batch) = batch.check_crc() {
            batches.push((header, batch.bytes()));
        }
    }
    batches
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn damage_is_spread_the_same_way_each_time() {
        let damaged = (0..48).filter(|n| AddedDamage::for_partition(*n) != AddedDamage::None).count();
        assert_eq!(damaged, 12);
    }

    #[test]
    fn cancellation_stops_the_writing() {
        let folder = tempfile::tempdir().unwrap();
        let spec = LargeSpec { size: 4 << 20, cancel: &AtomicBool::new(true) };
        let error = write_large(folder.path(), spec, &mut |_, _| {}).unwrap_err();
        assert!(matches!(error, DemoError::Cancelled), "{error}");
    }
}
