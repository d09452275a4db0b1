//! Inspects `__cluster_metadata-0` in the order in which a starting node reads it.
//!
//! 1. Kafka recovers every segment, including those that a snapshot covers. At the first invalid
//!    batch it truncates the log and deletes all later segments.
//! 2. If the log now ends below the newest snapshot, Kafka empties the log.
//! 3. Kafka loads the newest snapshot and replays the log after it. It never falls back to an older
//!    snapshot, does not require the footer, and does not notice missing offsets.
//!
//! The inspection also checks the snapshot's header, checksums and footer. The result holds facts about the files. What
//! they mean for a node depends on its role and its release, and is decided in `plan::preflight`.

mod bootstrap;
mod readable;
mod segments;
mod state;
mod walk;

use std::collections::{BTreeMap, BTreeSet};

use self::walk::{WalkItem, walk};
use super::release_support::is_known_record;
use super::replay::{LoweredLimit, ReplayEvent, ReplayFault};
use super::{FoldedMetadata, ImageFold, MetadataImage, feature_levels};
use crate::format::control_record::ControlType;
use crate::format::file_name::{FileKind, PartitionFile};
use crate::format::metadata_record::Voter;
use crate::format::record::Records;
use crate::format::record_batch::{Batch, MAGIC};
use crate::terms::{LeaderEpoch, Offset, Order, Timestamp, Uuid};

pub(crate) use bootstrap::{BOOTSTRAP_FILE, BootstrapContents, inspect_bootstrap};
pub(crate) use readable::{LogEnd, ReadableRecords, TopicCreatedTwice, read_in_memory};
pub(crate) use state::{AccessKind, encode_feature_levels};
pub(crate) use walk::{BadBytes, BadBytesKind};

/// The most snapshots that are tried in place of a damaged one. Each try reads the whole log.
const MAX_FALLBACKS: usize = 3;

/// The most feature records and record types that are remembered. Kafka has a few dozen of each.
const MAX_REMEMBERED: usize = 256;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct BatchLocation {
    pub(crate) file: String,
    pub(crate) position: u64,
    /// The offset. A snapshot counts its own offsets from 0.
    pub(crate) offset: Offset,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MetadataLogDamage {
    /// Where the range begins. The offset follows from the batches before it.
    pub(crate) location: BatchLocation,
    /// The first offset after the range, or `None` if nothing valid follows.
    pub(crate) next_offset: Option<Offset>,
    pub(crate) kind: MetadataLogDamageKind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MetadataLogDamageKind {
    /// The bytes are not a valid batch, so Kafka's recovery truncates here.
    Bytes(BadBytes),
    /// Offsets are missing between two batches or segments.
    Gap,
    /// The last segment is empty, and offsets are missing before it.
    GapAtEnd,
    /// The base offset does not continue the batch before it.
    BaseOffset {
        found: Offset,
        /// Kafka's recovery rejects an offset that the segment's index cannot hold.
        fits_segment: bool,
        /// Whether Kafka reads this batch when it replays the log.
        is_replayed: bool,
    },
    /// The magic is above 2. Kafka's recovery accepts that, but its replay does not.
    NewerMagic(i8),
    /// The leader epoch is out of order.
    LeaderEpoch(LeaderEpoch),
}

/// What Kafka's recovery removes from the log.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(crate) struct MetadataTruncation {
    /// The index of the cause in [`LogInspection::damage`].
    pub(crate) damage_index: usize,
    pub(crate) later_segment_count: usize,
    /// Whether no valid batch follows the cause.
    pub(crate) is_at_end: bool,
    /// The number of valid records that are removed, are not in the snapshot, and are not no-ops.
    pub(crate) lost_changes: u64,
    /// The topics that those records create.
    pub(crate) lost_topics: Vec<String>,
    /// Whether more changes may be lost that could not be counted.
    pub(crate) may_lose_more: bool,
}

/// What Kafka replays: the newest snapshot, then the log up to the truncation.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(crate) struct ReplayedMetadata {
    /// The first record that sets each feature to each level.
    pub(crate) feature_records: BTreeMap<(String, i16), BatchLocation>,
    /// The feature levels after the last record.
    pub(crate) features: BTreeMap<String, i16>,
    /// The first record of each type and version.
    pub(crate) record_types: BTreeMap<(u32, u32), BatchLocation>,
    /// The first record that Kafka cannot apply.
    pub(crate) fault: Option<(BatchLocation, ReplayFault)>,
    /// The first topic that is created while its name is in use.
    pub(crate) duplicate_topic: Option<String>,
    /// Whether the log has a data record after the snapshot.
    pub(crate) has_log_records: bool,
    pub(crate) has_topics: bool,
    /// The voters of a dynamic quorum.
    pub(crate) voters: Option<Vec<Voter>>,
    pub(crate) brokers: Vec<i32>,
    /// The first producer id that no broker has been given.
    pub(crate) next_producer_id: i64,
    /// The retention limits that were set after the snapshot, oldest first.
    pub(crate) lowered_limits: Vec<(Timestamp, LoweredLimit)>,
    /// The topics that were deleted after the snapshot.
    pub(crate) deleted_topics: BTreeMap<Uuid, String>,
    /// The image that Kafka ends up with. It is kept only if the log is not intact.
    pub(crate) image: Option<MetadataImage>,
}

impl ReplayedMetadata {
    /// Returns whether a record has a type or a version that krescue does not know.
    pub(crate) fn has_unknown_records(&self) -> bool {
        self.record_types.keys().any(|&(key, version)| !is_known_record(key, version))
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MetadataSegmentFile {
    pub(crate) name: String,
    pub(crate) base_offset: Offset,
    pub(crate) bytes: u64,
    pub(crate) has_index: bool,
}

/// A metadata snapshot, `OFFSET-EPOCH.checkpoint`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MetadataSnapshotFile {
    pub(crate) name: String,
    /// The first offset that the snapshot does not hold.
    pub(crate) end_offset: Offset,
    pub(crate) epoch: LeaderEpoch,
    pub(crate) bytes: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SnapshotFault {
    Empty,
    NoHeader,
    /// A batch is invalid, and Kafka fails on it.
    Corrupt(BadBytesKind),
    /// The records end before the footer. Kafka loads those that are there and reports no error.
    Incomplete,
    /// Only the footer is cut short, or stray bytes follow it. Kafka loads every record.
    OnlyEndDamaged,
}

/// The first fault of a snapshot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SnapshotDamage {
    pub(crate) position: u64,
    pub(crate) fault: SnapshotFault,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct LogInspection {
    /// The segments, oldest first.
    pub(crate) segments: Vec<MetadataSegmentFile>,
    /// The snapshots, oldest first.
    pub(crate) snapshots: Vec<MetadataSnapshotFile>,
    pub(crate) snapshot_damage: Option<SnapshotDamage>,
    /// How many of the newest snapshots must be removed so that Kafka loads all metadata from an
    /// older snapshot and the log. It is `None` if the newest is intact or if removal does not help.
    pub(crate) snapshots_to_remove: Option<usize>,
    /// The damaged ranges of the log, in order.
    pub(crate) damage: Vec<MetadataLogDamage>,
    pub(crate) has_more_damage: bool,
    pub(crate) truncation: Option<MetadataTruncation>,
    /// The batch that begins at the end offset of the newest snapshot.
    pub(crate) first_after_snapshot: Option<BatchLocation>,
    /// The first batch with the highest leader epoch, among those that recovery keeps.
    pub(crate) highest_epoch: Option<(LeaderEpoch, BatchLocation)>,
    /// The offset after the last valid batch, or the end of the newest snapshot if that is higher.
    pub(crate) end_offset: Offset,
    /// A producer snapshot or an index whose offset shows that the log once was longer.
    pub(crate) file_beyond_end: Option<(String, Offset)>,
    pub(crate) replayed: ReplayedMetadata,
}

impl LogInspection {
    /// Returns the end offset of the newest snapshot, or 0 without one.
    pub(crate) fn snapshot_end(&self) -> Offset {
        self.snapshots.last().map_or(Offset::ZERO, |newest| newest.end_offset)
    }

    /// Returns whether the newest snapshot covers all offsets of `damage`.
    pub(crate) fn is_covered_by_snapshot(&self, damage: &MetadataLogDamage) -> bool {
        damage.next_offset.is_some_and(|next| next <= self.snapshot_end())
    }

    /// Returns the first segment if it begins after the end of the newest snapshot.
    pub(crate) fn first_segment_after_gap(&self) -> Option<&MetadataSegmentFile> {
        self.segments.first().filter(|first| first.base_offset > self.snapshot_end())
    }

    /// Returns whether Kafka loads every record that this log ever held, apart from a torn last batch.
    pub(crate) fn is_complete(&self) -> bool {
        self.loads_all_up_to(Offset::ZERO) && self.file_beyond_end.is_none()
    }

    /// Returns whether the log continues after the newest snapshot, but with an older epoch. That is left by a follower
    /// that stopped between downloading a snapshot and emptying its log. Kafka empties such a log at startup.
    fn has_outdated_log(&self) -> bool {
        let (Some(newest), Some((epoch, _))) = (self.snapshots.last(), &self.highest_epoch) else { return false };
        self.truncation.is_none() && *epoch < newest.epoch && self.end_offset > newest.end_offset
    }

    fn is_intact(&self) -> bool {
        self.snapshot_damage.is_none()
            && self.damage.is_empty()
            && self.first_segment_after_gap().is_none()
            && self.replayed.fault.is_none()
    }

    /// Returns whether Kafka loads every change up to `end_offset` and after it.
    fn loads_all_up_to(&self, end_offset: Offset) -> bool {
        let is_harmless = |damage: &MetadataLogDamage| match damage.kind {
            MetadataLogDamageKind::Gap => self.is_covered_by_snapshot(damage),
            MetadataLogDamageKind::Bytes(bad) => bad.kind == BadBytesKind::Incomplete && damage.next_offset.is_none(),
            _ => false,
        };
        self.snapshot_damage.is_none()
            && self.damage.iter().all(is_harmless)
            && !self.has_more_damage
            && self.first_segment_after_gap().is_none()
            && self.replayed.fault.is_none()
            && self.end_offset >= end_offset
    }
}

/// Inspects a metadata log whose regular files have these names and sizes.
///
/// `read` returns the bytes of a file from a position on, as many as requested unless the file ends. An intact log is
/// read once, and the second result is then what [`fold_metadata_dir`](super::fold_metadata_dir) would return.
pub(crate) fn inspect_metadata_log<E>(
    names_and_sizes: &[(String, u64)],
    mut read: impl FnMut(&str, u64, usize) -> Result<Vec<u8>, E>,
) -> Result<(LogInspection, Option<FoldedMetadata>), E> {
    let mut files = MetadataLogFiles::classify(names_and_sizes);
    let (mut inspection, folded) = inspect_files(&files, &mut read)?;
    if inspection.snapshot_damage.is_some() {
        // Find out whether removing the newest snapshots would let Kafka load everything from an older one.
        for count in 1..=files.snapshots.len().min(MAX_FALLBACKS) {
            files.snapshots.pop();
            let (without_newest, _) = inspect_files(&files, &mut read)?;
            if without_newest.loads_all_up_to(inspection.snapshot_end()) {
                inspection.snapshots_to_remove = Some(count);
            }
            if without_newest.snapshot_damage.is_none() {
                break;
            }
        }
    }
    Ok((inspection, folded))
}

/// Inspects the log as Kafka would load it from the newest snapshot in `files`. Only an intact log gives a `FoldedMetadata`.
fn inspect_files<E>(
    files: &MetadataLogFiles,
    read: &mut impl FnMut(&str, u64, usize) -> Result<Vec<u8>, E>,
) -> Result<(LogInspection, Option<FoldedMetadata>), E> {
    let mut inspection = LogInspection {
        segments: files.segments.clone(),
        snapshots: files.snapshots.clone(),
        ..LogInspection::default()
    };
    let newest = files.snapshots.last();
    let mut loader = MetadataLoader { fold: ImageFold::with_trace(), replayed: ReplayedMetadata::default() };
    if let Some(newest) = newest {
        inspection.snapshot_damage = load_snapshot(newest, &mut loader, read)?;
    }
    segments::scan(&files.segments, &mut inspection, &mut loader, read)?;
    if inspection.has_outdated_log() {
        let without_log = MetadataLogFiles { snapshots: files.snapshots.clone(), ..MetadataLogFiles::default() };
        return inspect_files(&without_log, read);
    }
    inspection.file_beyond_end = files.file_beyond(inspection.end_offset);
    let (replayed, fold) = loader.finish();
    inspection.replayed = replayed;
    let is_empty = newest.is_none() && files.segments.is_empty();
    if is_empty || !inspection.is_intact() || inspection.replayed.has_unknown_records() {
        inspection.replayed.image = Some(fold.into_image());
        return Ok((inspection, None));
    }
    let folded = FoldedMetadata::from_fold(fold, newest.map(|newest| newest.name.clone()), Vec::new());
    Ok((inspection, Some(folded)))
}

#[derive(Debug, Default)]
struct MetadataLogFiles {
    segments: Vec<MetadataSegmentFile>,
    snapshots: Vec<MetadataSnapshotFile>,
    /// Indexes and producer snapshots.
    companions: Vec<(Offset, FileKind, String)>,
}

impl MetadataLogFiles {
    fn classify(names_and_sizes: &[(String, u64)]) -> Self {
        let mut files = Self::default();
        for (name, bytes) in names_and_sizes.iter().cloned() {
            match PartitionFile::parse(&name) {
                PartitionFile::Segment { offset, kind: FileKind::Log } => {
                    files.segments.push(MetadataSegmentFile { name, base_offset: offset, bytes, has_index: false });
                }
                PartitionFile::Segment { offset, kind } => files.companions.push((offset, kind, name)),
                PartitionFile::MetadataSnapshot { end_offset, epoch } => {
                    files.snapshots.push(MetadataSnapshotFile { name, end_offset, epoch, bytes });
                }
                _ => {}
            }
        }
        files.segments.order_by_key(|segment| segment.base_offset);
        files.snapshots.order_by_key(|snapshot| (snapshot.end_offset, snapshot.epoch));
        files.companions.sort();
        let indexes = files.companions.iter().filter(|(_, kind, _)| *kind == FileKind::Index);
        let with_index: BTreeSet<Offset> = indexes.map(|(offset, ..)| *offset).collect();
        for segment in &mut files.segments {
            segment.has_index = with_index.contains(&segment.base_offset);
        }
        files
    }

    /// Returns the file that best shows that the log once went beyond `end_offset`.
    ///
    /// Kafka writes a producer snapshot at the log end offset when it rolls a segment or stops cleanly, and deletes it
    /// when it truncates. An index without a segment shows that the segment was removed.
    fn file_beyond(&self, end_offset: Offset) -> Option<(String, Offset)> {
        let has_segment = |offset| self.segments.iter().any(|segment| segment.base_offset == offset);
        let found = self.companions.iter().rfind(|(offset, kind, _)| match kind {
            FileKind::Snapshot => *offset > end_offset,
            _ => *offset >= end_offset && !has_segment(*offset),
        });
        found.map(|(offset, _, name)| (name.clone(), *offset))
    }
}

/// Replays batches into an image and remembers where the notable records are.
struct MetadataLoader {
    fold: ImageFold,
    replayed: ReplayedMetadata,
}

impl MetadataLoader {
    fn snapshot_batch(&mut self, file: &str, position: u64, batch: &Batch<'_>) {
        self.fold.apply_snapshot_batch(batch);
        self.store_events(file, position, None);
    }

    /// Replays a batch of the log that belongs at `offset`.
    fn replay_log_batch(&mut self, file: &str, position: u64, offset: Offset, batch: &Batch<'_>) {
        self.replayed.has_log_records |= !batch.header().attributes.is_control();
        self.fold.apply_log_batch_at(batch, offset);
        self.store_events(file, position, Some(batch.header().max_timestamp));
    }

    /// Stores the replay's events with their location. `batch_time` is `None` for a snapshot.
    fn store_events(&mut self, file: &str, position: u64, batch_time: Option<Timestamp>) {
        let replayed = &mut self.replayed;
        for (offset, event) in self.fold.take_events() {
            let location = || BatchLocation { file: file.to_owned(), position, offset };
            match event {
                ReplayEvent::LoweredLimit(limit) => {
                    replayed.lowered_limits.extend(batch_time.map(|time| (time, limit)));
                }
                ReplayEvent::NextProducerId(id) => replayed.next_producer_id = replayed.next_producer_id.max(id),
                ReplayEvent::DuplicateTopic(name) => {
                    replayed.duplicate_topic.get_or_insert(name);
                }
                ReplayEvent::Fault(fault) => {
                    replayed.fault.get_or_insert_with(|| (location(), fault));
                }
                ReplayEvent::Feature { name, level } if replayed.feature_records.len() < MAX_REMEMBERED => {
                    replayed.feature_records.entry((name, level)).or_insert_with(location);
                }
                ReplayEvent::FirstOfType(kind) if replayed.record_types.len() < MAX_REMEMBERED => {
                    replayed.record_types.insert((kind.key, kind.version), location());
                }
                ReplayEvent::Feature { .. } | ReplayEvent::FirstOfType(_) => {}
            }
        }
    }

    fn finish(self) -> (ReplayedMetadata, ImageFold) {
        let image = self.fold.image();
        let replayed = ReplayedMetadata {
            features: feature_levels(image),
            has_topics: image.topics().next().is_some(),
            voters: self.fold.voters.clone(),
            brokers: image.brokers().map(|(id, _)| id).collect(),
            deleted_topics: self.fold.deleted_topics.clone(),
            ..self.replayed
        };
        (replayed, self.fold)
    }
}

/// Loads `snapshot` up to its first fault, and returns that fault.
fn load_snapshot<E>(
    snapshot: &MetadataSnapshotFile,
    loader: &mut MetadataLoader,
    read: &mut impl FnMut(&str, u64, usize) -> Result<Vec<u8>, E>,
) -> Result<Option<SnapshotDamage>, E> {
    let mut damage = None;
    let mut has_footer = false;
    let read = |position, count| read(&snapshot.name, position, count);
    walk(snapshot.bytes, read, |position, item| {
        let fault = match item {
            _ if damage.is_some() => return,
            WalkItem::Batch(batch) if batch.header().magic != MAGIC => {
                SnapshotFault::Corrupt(BadBytesKind::Magic(batch.header().magic))
            }
            WalkItem::Batch(batch) if position == 0 && control_type(batch) != Some(ControlType::SnapshotHeader) => {
                SnapshotFault::NoHeader
            }
            WalkItem::Batch(batch) => {
                has_footer = control_type(batch) == Some(ControlType::SnapshotFooter);
                return loader.snapshot_batch(&snapshot.name, position, batch);
            }
            WalkItem::Bad(bad) if !bad.looks_like_end => SnapshotFault::Corrupt(bad.kind),
            WalkItem::Bad(_) if position == 0 => SnapshotFault::NoHeader,
            WalkItem::Bad(bad) => {
                let is_footer = bad.is_footer(position, snapshot.bytes);
                if has_footer || is_footer { SnapshotFault::OnlyEndDamaged } else { SnapshotFault::Incomplete }
            }
        };
        damage = Some(SnapshotDamage { position, fault });
    })?;
    loader.fold.end_snapshot(snapshot.end_offset, snapshot.epoch);
    if damage.is_none() && !has_footer {
        let fault = if snapshot.bytes == 0 { SnapshotFault::Empty } else { SnapshotFault::Incomplete };
        damage = Some(SnapshotDamage { position: snapshot.bytes, fault });
    }
    Ok(damage)
}

fn control_type(batch: &Batch<'_>) -> Option<ControlType> {
    if !batch.header().attributes.is_control() {
        return None;
    }
    let record = Records::new(batch.header(), batch.payload()).next()?.ok()?;
    ControlType::decode_key(record.key?).ok()
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use proptest::prelude::*;

    use super::*;
    use crate::metadata::fold_metadata_dir;

    /// Returns the files of a real node's metadata log.
    fn real_log() -> BTreeMap<String, Vec<u8>> {
        let archive = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/damaged-metadata/combined-4.4.0.tar.zst");
        let folder = tempfile::tempdir().unwrap();
        crate::disk::unpack(&std::fs::read(archive).unwrap(), folder.path()).unwrap();
        let entries = std::fs::read_dir(folder.path().join("data1/__cluster_metadata-0")).unwrap();
        let files = entries.map(Result::unwrap).map(|entry| {
            let name = entry.file_name().into_string().unwrap();
            let bytes = if name.ends_with("index") { Vec::new() } else { std::fs::read(entry.path()).unwrap() };
            (name, bytes)
        });
        files.collect()
    }

    static REAL_LOG: std::sync::LazyLock<BTreeMap<String, Vec<u8>>> = std::sync::LazyLock::new(real_log);

    fn window(bytes: &[u8], position: u64, count: usize) -> Vec<u8> {
        bytes.iter().skip(usize::try_from(position).unwrap()).take(count).copied().collect()
    }

    /// Returns the results of the inspection, and the name of each file for each read.
    fn inspected(files: &BTreeMap<String, Vec<u8>>) -> (LogInspection, Option<FoldedMetadata>, Vec<String>) {
        let sizes: Vec<_> = files.iter().map(|(name, bytes)| (name.clone(), bytes.len() as u64)).collect();
        let mut reads = Vec::new();
        let Ok((inspection, folded)) = inspect_metadata_log::<Infallible>(&sizes, |name, position, count| {
            reads.push(name.to_owned());
            Ok(window(&files[name], position, count))
        });
        (inspection, folded, reads)
    }

    fn segment_names() -> Vec<String> {
        let names = REAL_LOG.keys().filter(|name| PartitionFile::parse(name).is_log());
        names.cloned().collect()
    }

    #[test]
    fn an_intact_log_is_read_once() {
        let (_, _, reads) = inspected(&REAL_LOG);
        let snapshot = "00000000000000000193-0000000002.checkpoint".to_owned();
        assert_eq!(reads, [vec![snapshot], segment_names()].concat());
    }

    #[test]
    fn an_intact_log_gives_the_same_image_as_a_fold() {
        let names: Vec<String> = REAL_LOG.keys().cloned().collect();
        let Ok(expected) = fold_metadata_dir::<Infallible>(&names, None, |name, position, count| {
            Ok(window(&REAL_LOG[name], position, count))
        });
        assert!(expected.is_some());
        assert_eq!(inspected(&REAL_LOG).1, expected);
    }

    proptest! {
        #[test]
        fn a_flipped_bit_in_any_segment_is_found(segment: prop::sample::Index, byte: prop::sample::Index, bit in 0..8_u8) {
            let mut files = REAL_LOG.clone();
            let name = segment.get(&segment_names()).clone();
            let bytes = files.get_mut(&name).unwrap();
            let position = byte.index(bytes.len());
            bytes[position] ^= 1_u8 << bit;
            let (inspection, ..) = inspected(&files);
            // A changed leader epoch can still be in order, so it is not always found here.
            let mut start = 0;
            let original = &REAL_LOG[&name];
            let size = |start: usize| 12 + u32::from_be_bytes(original[start + 8..start + 12].try_into().unwrap()) as usize;
            while start + size(start) <= position {
                start += size(start);
            }
            let is_epoch = (12..16).contains(&(position - start));
            prop_assert!(is_epoch || !inspection.damage.is_empty(), "{name} byte {position}");
        }
    }
}
