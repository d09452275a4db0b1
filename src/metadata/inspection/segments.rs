//! Scans every segment of a metadata log once: finds damage, and replays what Kafka would keep. The newest snapshot
//! *covers* the offsets below `snapshot_end`, and Kafka replays only the log after those.
//!
//! The scan also predicts whether Kafka can rebuild a segment's indexes. Recovery does not compare the offsets of
//! neighboring batches. It notices a wrong base offset only if an index entry would be lower than the entry before it,
//! and then empties the segment.

use super::walk::{WalkItem, walk};
use super::{
    BadBytes, BatchLocation, LogInspection, MetadataLoader, MetadataLogDamage, MetadataLogDamageKind,
    MetadataSegmentFile, MetadataTruncation,
};
use crate::format::metadata_record::{MetadataRecord, RecordType};
use crate::format::record::Records;
use crate::format::record_batch::{Batch, BatchHeader, MAGIC};
use crate::terms::{LeaderEpoch, Offset, Timestamp};

/// The most damaged ranges of one kind that are kept below the snapshot, and again above it.
const MAX_DAMAGE_OF_KIND: usize = 10;
/// The type of the record that an idle leader writes twice a second.
pub(super) const NO_OP_RECORD: u32 = 20;

/// `index.interval.bytes` of the metadata log, which cannot be configured.
const INDEX_INTERVAL_BYTES: u64 = 4096;

pub(super) fn scan<E>(
    segments: &[MetadataSegmentFile],
    inspection: &mut LogInspection,
    loader: &mut MetadataLoader,
    read: &mut impl FnMut(&str, u64, usize) -> Result<Vec<u8>, E>,
) -> Result<(), E> {
    let snapshot_end = inspection.snapshot_end();
    let mut scan = Scan {
        inspection,
        loader,
        snapshot_end,
        next_offset: segments.first().map_or(snapshot_end, |first| first.base_offset),
        pending_jump: None,
        open_damage: None,
        is_after_bad_bytes: false,
        skips_segment: false,
        previous_epoch: None,
        epoch_before_previous: None,
    };
    for (index, segment) in segments.iter().enumerate() {
        let later = segments.get(index + 1..).unwrap_or_default();
        scan.scan_segment(segment, later, read)?;
    }
    scan.inspection.end_offset = scan.next_offset.max(snapshot_end);
    Ok(())
}

#[derive(Clone, Copy)]
struct Location<'a> {
    segment: &'a MetadataSegmentFile,
    position: u64,
    offset: Offset,
}

impl Location<'_> {
    fn to_batch_location(self) -> BatchLocation {
        BatchLocation { file: self.segment.name.clone(), position: self.position, offset: self.offset }
    }
}

/// A batch whose base offset is not the expected one. What follows the batch shows whether records are missing before
/// it or whether its base offset is corrupt.
struct BaseOffsetJump<'a> {
    at: Location<'a>,
    header: BatchHeader,
    /// Whether the snapshot covers the whole segment.
    is_covered: bool,
}

/// The state of the scan between batches. It adds damage to `inspection`, and gives `loader` the batches to replay.
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
struct Scan<'a> {
    inspection: &'a mut LogInspection,
    loader: &'a mut MetadataLoader,
    snapshot_end: Offset,
    next_offset: Offset,
    pending_jump: Option<BaseOffsetJump<'a>>,
    /// The index of the damage whose end is not known yet.
    open_damage: Option<usize>,
    is_after_bad_bytes: bool,
    /// Whether Kafka drops the rest of this segment but keeps the later ones.
    skips_segment: bool,
    previous_epoch: Option<(LeaderEpoch, Location<'a>)>,
    epoch_before_previous: Option<LeaderEpoch>,
}

impl<'a> Scan<'a> {
    fn scan_segment<E>(
        &mut self,
        segment: &'a MetadataSegmentFile,
        later: &[MetadataSegmentFile],
        read: &mut impl FnMut(&str, u64, usize) -> Result<Vec<u8>, E>,
    ) -> Result<(), E> {
        let next_base = later.first().map(|next| next.base_offset);
        let is_covered = next_base.is_some_and(|next| next <= self.snapshot_end);
        self.begin_segment(segment, later.is_empty());
        let mut index_order = IndexOrder::default();
        let read = |position, count| read(&segment.name, position, count);
        walk(segment.bytes, read, |position, item| match item {
            WalkItem::Batch(batch) => {
                if self.is_kept() {
                    index_order.add_batch(position, batch.header());
                }
                self.on_batch(segment, position, batch, is_covered);
            }
            WalkItem::Bad(bad) => self.on_bad_bytes(segment, position, bad, later.len()),
        })?;
        self.resolve_jump(next_base);
        if index_order.ends_out_of_order() {
            self.note_emptied_segment(segment, later.len(), is_covered);
        }
        Ok(())
    }

    /// Returns whether Kafka's recovery keeps a valid batch at the current position.
    fn is_kept(&self) -> bool {
        self.inspection.truncation.is_none() && !self.skips_segment
    }

    fn begin_segment(&mut self, segment: &'a MetadataSegmentFile, is_last: bool) {
        let base = segment.base_offset;
        self.skips_segment = false;
        self.end_bad_bytes(base);
        let at = Location { segment, position: 0, offset: self.next_offset };
        if base > self.next_offset {
            let is_at_end = is_last && segment.bytes == 0;
            let kind = if is_at_end { MetadataLogDamageKind::GapAtEnd } else { MetadataLogDamageKind::Gap };
            self.add_damage(at, Some(base), kind);
        } else if base < self.next_offset {
            let kind = MetadataLogDamageKind::BaseOffset {
                found: base,
                fits_segment: true,
                is_replayed: self.next_offset > self.snapshot_end,
            };
            self.add_damage(at, Some(self.next_offset), kind);
        }
        self.next_offset = base;
    }

    /// Checks a valid batch. It is replayed if Kafka keeps it, and counted as lost if it follows the truncation.
    fn on_batch(&mut self, segment: &'a MetadataSegmentFile, position: u64, batch: &Batch<'_>, is_covered: bool) {
        let header = batch.header();
        self.end_bad_bytes(header.base_offset);
        self.resolve_jump(Some(header.base_offset));
        let at = Location { segment, position, offset: self.next_offset };
        self.next_offset = at.offset.plus(i64::from(header.last_offset_delta) + 1);
        if header.base_offset != at.offset {
            self.pending_jump = Some(BaseOffsetJump { at, header: *header, is_covered });
        }
        if header.magic != MAGIC {
            self.add_damage(at, Some(self.next_offset), MetadataLogDamageKind::NewerMagic(header.magic));
        }
        if at.offset == self.snapshot_end {
            self.inspection.first_after_snapshot = Some(at.to_batch_location());
        }
        let is_after_snapshot = self.next_offset > self.snapshot_end;
        if self.is_kept() {
            self.check_epoch(at, header.partition_leader_epoch);
            if is_after_snapshot {
                self.loader.replay_log_batch(&segment.name, position, at.offset, batch);
            }
        } else if let Some(truncation) = &mut self.inspection.truncation {
            truncation.is_at_end = false;
            if is_after_snapshot {
                count_lost(truncation, batch);
            }
        }
    }

    /// Records invalid bytes. Kafka truncates the log at the first ones, or only the segment if that has no index.
    fn on_bad_bytes(
        &mut self,
        segment: &'a MetadataSegmentFile,
        position: u64,
        bad: BadBytes,
        later_segment_count: usize,
    ) {
        self.resolve_jump(None);
        self.is_after_bad_bytes = true;
        if self.skips_segment {
            return;
        }
        let at = Location { segment, position, offset: self.next_offset };
        let is_first = self.inspection.truncation.is_none();
        // Kafka recovers a segment without an index in an earlier step, which keeps the later segments.
        let truncates_log = segment.has_index || later_segment_count == 0;
        if is_first && truncates_log {
            let damage_index = self.push_damage(at, None, MetadataLogDamageKind::Bytes(bad));
            self.open_damage = Some(damage_index);
            self.inspection.truncation = Some(MetadataTruncation {
                damage_index,
                later_segment_count,
                is_at_end: true,
                // The bad bytes may be the record that ends an open transaction, all of whose changes are then lost.
                may_lose_more: self.loader.fold.is_in_transaction(),
                ..MetadataTruncation::default()
            });
        } else {
            self.open_damage = self.add_damage(at, None, MetadataLogDamageKind::Bytes(bad));
            self.skips_segment = is_first;
        }
    }

    /// Continues at `offset` after invalid bytes, whose number of records is unknown.
    fn end_bad_bytes(&mut self, offset: Offset) {
        if !self.is_after_bad_bytes {
            return;
        }
        self.next_offset = offset;
        // If Kafka drops the rest of this segment, the damage extends to the start of the next one.
        if self.skips_segment {
            return;
        }
        self.is_after_bad_bytes = false;
        let open = self.open_damage.take();
        if let Some(damage) = open.and_then(|index| self.inspection.damage.get_mut(index)) {
            damage.next_offset = Some(offset);
        }
    }

    /// Classifies the pending jump, given the offset of the batch or segment that follows it. If that offset continues
    /// the batch and the jump goes forward, records are missing before it. Otherwise the batch's base offset is
    /// corrupt.
    fn resolve_jump(&mut self, following: Option<Offset>) {
        let Some(BaseOffsetJump { at, header, is_covered }) = self.pending_jump.take() else {
            return;
        };
        let found = header.base_offset;
        // An index stores an offset as 32 bits relative to the segment's base, and recovery rejects any other.
        let relative = header.last_offset().0.checked_sub(at.segment.base_offset.0);
        let fits_segment = relative.is_some_and(|relative| (0..=i64::from(i32::MAX)).contains(&relative));
        let is_continued = following == Some(header.next_offset());
        if is_continued && found > at.offset && fits_segment {
            self.add_damage(at, Some(found), MetadataLogDamageKind::Gap);
        } else {
            let highest = self.next_offset.max(header.next_offset());
            let is_replayed = !is_covered && highest > self.snapshot_end;
            let kind = MetadataLogDamageKind::BaseOffset { found, fits_segment, is_replayed };
            self.add_damage(at, Some(self.next_offset), kind);
        }
        if is_continued {
            self.next_offset = header.next_offset();
        }
    }

    /// Records that Kafka empties `segment` because it cannot rebuild the segment's indexes.
    fn note_emptied_segment(&mut self, segment: &MetadataSegmentFile, later_segment_count: usize, is_covered: bool) {
        let damage_index = self.inspection.damage.iter().position(|damage| {
            damage.location.file == segment.name && matches!(damage.kind, MetadataLogDamageKind::BaseOffset { .. })
        });
        match (&mut self.inspection.truncation, damage_index) {
            (Some(truncation), _) => truncation.may_lose_more |= !is_covered,
            (None, Some(damage_index)) => {
                self.inspection.truncation = Some(MetadataTruncation {
                    damage_index,
                    later_segment_count,
                    may_lose_more: !is_covered,
                    ..MetadataTruncation::default()
                });
            }
            (None, None) => {}
        }
    }

    /// Tracks the highest leader epoch, and reports an epoch that is lower than the one before it.
    fn check_epoch(&mut self, at: Location<'a>, epoch: LeaderEpoch) {
        let highest = &mut self.inspection.highest_epoch;
        if highest.as_ref().is_none_or(|(highest, _)| epoch > *highest) {
            *highest = Some((epoch, at.to_batch_location()));
        }
        let Some((previous_epoch, previous_at)) = self.previous_epoch.replace((epoch, at)) else {
            return;
        };
        let earlier_epoch = self.epoch_before_previous.replace(previous_epoch);
        if epoch >= previous_epoch {
            return;
        }
        // The batch to blame is the one whose removal restores the order.
        if earlier_epoch.is_none_or(|earlier| earlier <= epoch) {
            self.add_damage(previous_at, Some(at.offset), MetadataLogDamageKind::LeaderEpoch(previous_epoch));
        } else {
            self.add_damage(at, Some(self.next_offset), MetadataLogDamageKind::LeaderEpoch(epoch));
        }
    }

    /// Records damage, unless enough of the same kind is recorded. Returns its index.
    fn add_damage(
        &mut self,
        at: Location<'_>,
        next_offset: Option<Offset>,
        kind: MetadataLogDamageKind,
    ) -> Option<usize> {
        let is_covered = next_offset.unwrap_or(at.offset.plus(1)) <= self.snapshot_end;
        let similar = self.inspection.damage.iter().filter(|other| {
            std::mem::discriminant(&other.kind) == std::mem::discriminant(&kind)
                && self.inspection.is_covered_by_snapshot(other) == is_covered
        });
        if similar.count() < MAX_DAMAGE_OF_KIND {
            return Some(self.push_damage(at, next_offset, kind));
        }
        self.inspection.has_more_damage = true;
        None
    }

    fn push_damage(&mut self, at: Location<'_>, next_offset: Option<Offset>, kind: MetadataLogDamageKind) -> usize {
        self.inspection.damage.push(MetadataLogDamage { location: at.to_batch_location(), next_offset, kind });
        self.inspection.damage.len() - 1
    }
}

/// Adds the records of a valid batch that Kafka removes.
fn count_lost(truncation: &mut MetadataTruncation, batch: &Batch<'_>) {
    if batch.header().attributes.is_control() {
        return;
    }
    for record in Records::new(batch.header(), batch.payload()) {
        let value = record.ok().and_then(|record| record.value);
        match MetadataRecord::decode(value.unwrap_or_default()) {
            Ok(MetadataRecord::Other(RecordType { key: NO_OP_RECORD, .. })) => continue,
            Ok(MetadataRecord::Topic { name, .. }) => truncation.lost_topics.push(name),
            _ => {}
        }
        truncation.lost_changes += 1;
    }
}

/// Simulates how Kafka rebuilds the offset index and the time index of one segment. It keeps only their last entries.
#[derive(Debug, Default)]
struct IndexOrder {
    last_entry_position: u64,
    last_offset_entry: Option<Offset>,
    last_time_entry: Option<(Timestamp, Offset)>,
    max_timestamp: Option<(Timestamp, Offset)>,
    is_violated: bool,
}

impl IndexOrder {
    fn add_batch(&mut self, position: u64, header: &BatchHeader) {
        let offset = header.last_offset();
        if self.max_timestamp.is_none_or(|(max, _)| header.max_timestamp > max) {
            self.max_timestamp = Some((header.max_timestamp, offset));
        }
        if position - self.last_entry_position > INDEX_INTERVAL_BYTES {
            self.is_violated |= self.last_offset_entry.is_some_and(|last| offset <= last);
            self.last_offset_entry = Some(offset);
            self.last_entry_position = position;
            self.append_time_entry();
        }
    }

    /// Ends the segment. Returns whether an index entry was out of order.
    fn ends_out_of_order(mut self) -> bool {
        self.append_time_entry();
        self.is_violated
    }

    fn append_time_entry(&mut self) {
        if let (Some((_, last)), Some((_, offset))) = (self.last_time_entry, self.max_timestamp) {
            self.is_violated |= offset < last;
        }
        self.last_time_entry = self.max_timestamp;
    }
}
