//! The reading pass of a salvage. It walks a partition's batches once, and chooses a repair for each damaged byte
//! range: copy it from a *donor* (another copy of the log), correct it by its checksum, or drop it. The offsets of a
//! dropped range form a *gap*. No file is changed here.
//!
//! A batch is *ambiguous* if its checksum is valid, but its offset, epoch or origin is in doubt. The operator decides
//! whether it stays.

use std::ops::Range;
use std::sync::atomic::Ordering;

use super::donors::{Donors, RangeToCopy};
use super::{AssessedRange, SalvageFailure, SalvageSpec};
use crate::disk::Storage;
use crate::engine::planning::log_driver::LogDriver;
use crate::engine::planning::log_target::LogTarget;
use crate::engine::planning::scan_cache::PartitionCache;
use crate::engine::read::dir_facts::read_whole;
use crate::engine::read::evidence::was_compacted;
use crate::engine::read::log_reader::{ReadFailure, ReadSource, SegmentReader};
use crate::engine::read::segment_file::{SegmentFile, read_segment_context};
use crate::format::batch::HEADER_UP_TO_MAGIC;
use crate::format::checksum::crc32c;
use crate::format::control_record::decode_end_txn_marker;
use crate::format::file_name::{FileKind, segment_file_name};
use crate::format::leader_epoch_checkpoint::EpochEntry;
use crate::format::offset_index;
use crate::format::producer_snapshot::SnapshotEntry;
use crate::format::record_batch::{BatchHeader, MAGIC, UncheckedBatch};
use crate::log::{
    BatchWalk, CorrectedBatch, Correction, DamagedRange, Defect, RangeDoubt, SegmentContext, SegmentPart,
    SegmentSource as _, correct, header_at, shows_compaction, valid_header_at,
};
use crate::plan::StepContent;
use crate::plan::salvage::{
    AbortTracker, DroppedOffsets, Neighbor, RangeRepair, SalvageRefusal, SalvagedRange, TransactionTracker,
    check_ambiguous, check_large_correction,
};
use crate::terms::{FileError, IoFailure, Offset, limits};

/// Progress is counted, and cancellation is checked, after this many bytes.
const PROGRESS_STEP: u64 = 1 << 20;
/// Real control batches have fewer than 100 bytes.
const MAX_CONTROL_BATCH: u64 = 1 << 20;

/// The most damaged ranges in one partition. Each is listed in the plan.
const MAX_RANGES: usize = 10_000;

/// What takes the place of some bytes of a segment.
#[derive(Debug)]
pub(super) enum Replacement {
    Bytes(Vec<StepContent>),
    /// The batches that fill the gap at this index of `transactions.gaps`. They are built after the whole log is read.
    Gap(usize),
}

/// A segment that has to be rewritten.
#[derive(Debug, Default)]
pub(super) struct DamagedSegment {
    pub(super) base_offset: Offset,
    pub(super) len: u64,
    pub(super) replacements: Vec<(Range<u64>, Replacement)>,
    /// The length of the torn tail, which stays.
    pub(super) tail: u64,
    pub(super) unreadable: Vec<Range<u64>>,
    /// Whether its indexes cannot be kept: positions change, or a startup may have indexed a wrong offset.
    pub(super) needs_indexes: bool,
}

/// The state of the pass over one partition.
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct SalvagePass<'a> {
    reader: &'a SegmentReader<'a>,
    target: &'a LogTarget,
    spec: &'a SalvageSpec,
    cache: &'a PartitionCache,
    pub(super) skipped_segments: usize,
    pub(super) donors: Donors<'a>,
    /// What is known about the whole log. Each segment's context is derived from it.
    pub(super) log: SegmentContext,
    /// The offsets of the snapshots, in ascending order.
    snapshots: Vec<Offset>,
    /// The last valid or repaired batch.
    last_batch: Option<BatchHeader>,
    /// The offset after the last batch or dropped range so far.
    pub(super) end: Offset,
    /// Whether no batch so far shows compaction, so that missing offsets are a loss.
    is_uncompacted: bool,
    /// The fewest bytes that an offset has taken so far. A gap with fewer bytes may include a lost segment.
    min_bytes_per_offset: u64,
    /// Whether no other broker has a replica of the partition.
    is_only_copy: bool,
    /// The segment and the position of `last_batch`, unless it was repaired.
    last_batch_place: Option<(Offset, u64)>,
    /// Each damaged range as it was found, for a damage report. `ranges` has the repairs, often several for one.
    pub(super) assessed_ranges: Vec<AssessedRange>,
    /// The ambiguous batches that stay by a decision, each with the name of its segment.
    pub(super) kept_ambiguous: Vec<(String, RangeDoubt)>,
    pub(super) aborts: AbortTracker,
    /// Why the log is not salvaged, if it has a message of magic 0 or 1.
    pub(super) legacy_refusal: Option<SalvageRefusal>,
    /// Whether the end of the log is dropped, so that `end` is from the checkpoints.
    pub(super) is_end_assumed: bool,
    pub(super) seen_epochs: Vec<EpochEntry>,
    pub(super) transactions: TransactionTracker,
    pub(super) ranges: Vec<SalvagedRange>,
    pub(super) damaged_segments: Vec<DamagedSegment>,
    /// The reasons to refuse that do not end the pass, so that the operator sees all of them at once.
    pub(super) refusals: Vec<SalvageRefusal>,
}

struct CurrentSegment<'a> {
    context: &'a SegmentContext,
    file: SegmentFile,
    damaged: DamagedSegment,
    /// The base offset and length of the next segment.
    next: Option<(Offset, u64)>,
}

impl<'a> SalvagePass<'a> {
    pub(super) fn new(driver: &LogDriver<'a>, spec: &'a SalvageSpec, is_only_copy: bool) -> Self {
        let reader = driver.reader;
        let target = driver.target;
        Self {
            reader,
            target,
            spec,
            cache: driver.cache,
            skipped_segments: 0,
            donors: Donors::new(reader, target, spec),
            log: SegmentContext { keeps_ambiguous: spec.keeps_ambiguous, ..target.read_log_context(reader.storage) },
            kept_ambiguous: Vec::new(),
            snapshots: target.snapshot_offsets().collect(),
            last_batch: None,
            end: Offset::ZERO,
            is_uncompacted: target.is_gapless,
            min_bytes_per_offset: u64::MAX,
            is_only_copy,
            last_batch_place: None,
            assessed_ranges: Vec::new(),
            aborts: AbortTracker::default(),
            legacy_refusal: None,
            is_end_assumed: false,
            seen_epochs: Vec::new(),
            transactions: TransactionTracker::default(),
            ranges: Vec::new(),
            damaged_segments: Vec::new(),
            refusals: Vec::new(),
        }
    }

    /// Takes the state of the log before `start` from the files around it.
    fn skip_to(&mut self, start: &PassStart) {
        let target = self.target;
        let end = start.last_batch.next_offset();
        self.skipped_segments = start.skipped;
        self.last_batch = Some(start.last_batch);
        self.last_batch_place = Some(start.last_batch_place);
        self.snapshots.retain(|offset| *offset >= end);
        let epochs = self.log.epochs.iter();
        self.seen_epochs.extend(epochs.filter(|entry| entry.start_offset < end));
        self.transactions.start_with(&start.producers);
        self.aborts.start_with(&start.producers);
        // Compaction works from the start of a log, so it has reached these segments before any later one.
        let earlier = target.segments.get(start.skipped.saturating_sub(2)..start.skipped);
        self.is_uncompacted = self.is_uncompacted
            && !shows_compaction(&start.last_batch, start.last_batch.base_offset)
            && !was_compacted(self.reader.storage, &target.path(), earlier.unwrap_or_default(), end);
    }

    /// Reads the log from the snapshot before the offset `suspect`, or all of it if that is `None`.
    pub(super) fn read_log(&mut self, source: ReadSource<'_>, suspect: Option<Offset>) -> Result<(), SalvageFailure> {
        if let Some(start) = suspect.and_then(|base| PassStart::find(self.reader.storage, self.target, base)) {
            self.skip_to(&start);
        }
        let mut snapshots = self.snapshots.clone().into_iter().peekable();
        let mut segments = self.target.segments.get(self.skipped_segments..).unwrap_or_default();
        while let Some((&(base, _), later)) = segments.split_first() {
            while let Some(offset) = snapshots.next_if(|offset| *offset <= base) {
                self.read_snapshot(offset, offset == base);
            }
            self.end = base;
            self.log.is_gapless = self.is_uncompacted;
            self.log.previous_epoch = self.last_batch.map(|header| header.partition_leader_epoch);
            let context = read_segment_context(self.reader.storage, source.dir, segments, &self.log);
            self.read_segment(source, &context, later.first().copied(), suspect.is_none())?;
            segments = later;
        }
        // A snapshot after the end describes batches that are gone, so it proves nothing about the gaps.
        let end = self.end;
        for offset in snapshots.take_while(|offset| *offset <= end) {
            self.read_snapshot(offset, false);
        }
        Ok(())
    }

    /// Returns the offset from which the pass must be repeated, if a transaction began before its start and may have
    /// lost its marker. For any other transaction, the entry in the snapshot is enough.
    pub(super) fn earlier_start(&self) -> Option<Offset> {
        let (start, _) = self.target.segments.get(self.skipped_segments)?;
        let first = self.transactions.first_in_doubt()?;
        (self.skipped_segments > 0 && first < *start).then_some(first)
    }

    /// Passes the producer snapshot at `offset` to the transaction tracker, unless it cannot be read.
    fn read_snapshot(&mut self, offset: Offset, is_at_next_segment: bool) {
        if let Some(entries) = self.target.read_snapshot(self.reader.storage, offset) {
            self.transactions.on_snapshot(offset, &entries, is_at_next_segment);
        }
    }

    fn read_segment(
        &mut self,
        source: ReadSource<'_>,
        context: &SegmentContext,
        next: Option<(Offset, u64)>,
        reads_all: bool,
    ) -> Result<(), SalvageFailure> {
        let base_offset = context.base_offset;
        let len = context.len;
        let name = segment_file_name(base_offset, FileKind::Log);
        // The cache has a segment's valid batch headers, under a key that says whether the segment is damaged. A pass
        // over the whole log must check the disk, so it uses only the entries of damaged segments.
        let look_up = |is_damaged| self.cache.valid_batches.get(base_offset, &is_damaged);
        let cached = if reads_all { look_up(true) } else { look_up(true).or_else(|| look_up(false)) };
        let is_cached = cached.is_some();
        let file = SegmentFile::open(self.reader.storage, &source.dir.join(&name), len)?;
        let mut segment = CurrentSegment {
            context,
            file: file.with_batch_cache(cached.unwrap_or_default()),
            damaged: DamagedSegment { base_offset, len, ..DamagedSegment::default() },
            next,
        };
        let mut walk = BatchWalk::new(context);
        let mut counted_up_to = 0;
        while let Some(found) = walk.next(&mut segment.file) {
            segment.file.check_reads()?;
            match found {
                SegmentPart::Batch { position, header } => {
                    self.add_valid_batch(&mut segment, position, &header);
                    if position - counted_up_to >= PROGRESS_STEP {
                        source.bytes_read.fetch_add(position - counted_up_to, Ordering::Relaxed);
                        self.reader.rate_limit.acquire(position - counted_up_to);
                        counted_up_to = position;
                        self.check_cancelled()?;
                    }
                }
                SegmentPart::Legacy { position, .. } => {
                    let offset = segment.file.read(position, 8).first_chunk();
                    self.end = offset.map_or(self.end, |bytes| Offset(i64::from_be_bytes(*bytes)).plus(1));
                    self.legacy_refusal.get_or_insert_with(|| {
                        SalvageRefusal::beyond_repair(format!(
                            "{name} has a message in a format from before Kafka 0.11 at byte {position}"
                        ))
                    });
                }
                SegmentPart::Damaged(range) => self.repair_range(&mut segment, range, &name)?,
            }
            segment.file.check_reads()?;
        }
        self.kept_ambiguous.extend(walk.kept_doubts().map(|doubt| (name.clone(), doubt)));
        let lacks_end = walk.has_lost_end(&mut segment.file);
        self.repair_end(&mut segment, lacks_end, &name)?;
        source.bytes_read.fetch_add(len - counted_up_to, Ordering::Relaxed);
        self.reader.rate_limit.acquire(len - counted_up_to);
        segment.damaged.unreadable = segment.file.bad_sectors().to_vec();
        let is_damaged = !segment.damaged.replacements.is_empty() || !segment.damaged.unreadable.is_empty();
        if is_damaged {
            self.damaged_segments.push(segment.damaged);
        }
        if !is_cached && (is_damaged || !reads_all) {
            let valid = segment.file.into_valid_batches();
            self.cache.valid_batches.insert(base_offset, is_damaged, &valid, valid.heap_bytes());
        }
        self.check_cancelled()
    }

    /// Repairs the offsets that are missing after a segment, because its file was truncated between two batches or the
    /// next segment was deleted. `is_lost` says that other files prove a loss, even in a compacted log.
    ///
    /// At the end of the log, a replica fetches such offsets again. So they count as damage only if there is no other
    /// copy. Otherwise they are at most copied from a donor, in `krescue salvage` or with `--from`.
    fn repair_end(
        &mut self,
        segment: &mut CurrentSegment<'_>,
        is_lost: bool,
        name: &str,
    ) -> Result<(), SalvageFailure> {
        let context = segment.context;
        let target = self.target;
        let from = self.end.max(target.inputs.log_start_or_zero());
        let epoch = self.last_batch.map(|header| header.partition_leader_epoch);
        let range = DamagedRange::missing_end(context, self.end, epoch);
        if let Some(next) = context.next_base {
            if from < next && self.is_uncompacted && !is_lost {
                self.is_uncompacted = !was_compacted(self.reader.storage, &target.path(), &target.segments, next);
            }
            let is_damage = is_lost || self.is_uncompacted && from < next;
            return if self.end < next && is_damage { self.repair_range(segment, range, name) } else { Ok(()) };
        }
        let ends_early = context.checkpoints.into_iter().flatten().max() > Some(from);
        if ends_early && self.is_only_copy {
            return self.repair_range(segment, range, name);
        }
        // `is_standalone` means `krescue salvage`. `continued_after` finds later offsets in a checkpoint or index.
        let has_donor_dir = self.spec.from.is_some();
        let has_lost_all_batches = self.last_batch.is_none() && self.log.continued_after(from);
        if ends_early && (self.spec.is_standalone || has_donor_dir) || has_lost_all_batches && has_donor_dir {
            self.try_donors(segment, &range)?;
        }
        Ok(())
    }

    fn check_cancelled(&self) -> Result<(), SalvageFailure> {
        if self.reader.context.is_cancelled() {
            return Err(SalvageFailure::Read(ReadFailure::Cancelled));
        }
        Ok(())
    }

    /// Adds a valid batch. If it is on a bad sector, which was read as zeros, it counts as a corrected range.
    fn add_valid_batch(&mut self, segment: &mut CurrentSegment<'_>, position: u64, header: &BatchHeader) {
        let size = header.size();
        if !segment.file.is_readable(position..position + size) {
            let offsets = Some([header.base_offset, header.last_offset()]);
            let repair = RangeRepair::Correct { corrections: Vec::new() };
            self.add_range(segment, position..position + size, offsets, repair);
        }
        let is_marker = header.attributes.is_control() && size <= MAX_CONTROL_BATCH;
        self.track_batch(header, if is_marker { segment.file.read(position, size) } else { &[] });
        self.last_batch_place = Some((segment.context.base_offset, position));
    }

    /// Adds a batch of the repaired log. `bytes` are needed only for a control batch.
    fn track_batch(&mut self, header: &BatchHeader, bytes: &[u8]) {
        let is_control = header.attributes.is_control();
        let marker = is_control.then(|| decode_end_txn_marker(bytes).ok().flatten());
        self.transactions.on_batch(header, marker.flatten());
        self.aborts.on_batch(header, marker.flatten());
        self.last_batch_place = None;
        let epoch = header.partition_leader_epoch;
        let start_offset = header.base_offset;
        if self.seen_epochs.last().map_or(epoch.0 >= 0, |entry| entry.epoch < epoch) {
            self.seen_epochs.push(EpochEntry { epoch, start_offset });
        }
        let offsets = u64::from(header.last_offset_delta.unsigned_abs()) + 1;
        self.min_bytes_per_offset = self.min_bytes_per_offset.min(header.size() / offsets).max(1);
        self.is_uncompacted &= !shows_compaction(header, self.end);
        self.last_batch = Some(*header);
        self.end = header.next_offset();
    }

    /// Chooses the repair of a range, and adds it to the segment. A donor's copy is preferred. Without one, the range
    /// is handled batch by batch: each is corrected if possible, and dropped otherwise. A torn tail stays for the
    /// recovery to trim.
    fn repair_range(
        &mut self,
        segment: &mut CurrentSegment<'_>,
        range: DamagedRange,
        name: &str,
    ) -> Result<(), SalvageFailure> {
        // The search for the next valid batch hit its limit, so the range may still contain valid batches.
        if range.gave_up {
            let cause =
                format!("{name} has too many false batch headers after byte {} to search them all", range.position);
            return Err(SalvageRefusal::beyond_repair(cause).into());
        }
        // The other defects can be a wrong base offset, which an earlier startup may have written to the indexes.
        segment.damaged.needs_indexes |= !matches!(range.defect, Defect::Invalid | Defect::Epoch(_));
        let has_offsets = range.resume_offset.is_none_or(|resume| resume > range.first_offset);
        if has_offsets && !range.is_torn_tail(segment.context) && self.try_donors(segment, &range)? {
            return Ok(());
        }
        let whole = range;
        let mut is_repairable = true;
        let mut rest = Some(range);
        while let Some(range) = rest {
            if self.ranges.len() >= MAX_RANGES {
                let cause = format!("the partition has more than {MAX_RANGES} damaged ranges");
                return Err(SalvageRefusal::beyond_repair(cause).into());
            }
            if range.is_torn_tail(segment.context) {
                segment.damaged.tail = range.len;
                break;
            }
            rest = if let Some(corrected) = correct(&mut segment.file, segment.context, &range) {
                self.add_correction(segment, range.position, &corrected);
                let epoch_before = Some(corrected.header.partition_leader_epoch);
                range.without_first_batch(&corrected.header).map(|rest| DamagedRange { epoch_before, ..rest })
            } else {
                if !self.spec.drops_ambiguous {
                    let refusal = check_ambiguous(&mut segment.file, &range, name, self.spec.keeps_ambiguous);
                    if refusal.as_ref() != self.refusals.last() {
                        self.refusals.extend(refusal);
                    }
                }
                is_repairable = false;
                self.drop_range(segment, &range)
            };
        }
        if !whole.is_torn_tail(segment.context) {
            self.assessed_ranges.push(AssessedRange {
                segment: segment.context.base_offset,
                range: whole,
                stored_offset: header_at(&mut segment.file, whole.position).map(|header| header.base_offset),
                next_offset: self.end,
                is_repairable,
            });
        }
        Ok(())
    }

    /// Repairs a range with a donor's copy. Returns `false` if no donor supplies it.
    fn try_donors(&mut self, segment: &mut CurrentSegment<'_>, range: &DamagedRange) -> Result<bool, SalvageFailure> {
        if !self.spec.has_donors() {
            return Ok(false);
        }
        let read_neighbor = |base: Offset, position: u64| {
            let at = self.target.segments.binary_search_by_key(&base, |(base, _)| *base);
            let (_, len) = *self.target.segments.get(at.ok()?)?;
            let path = self.target.file_path(base, FileKind::Log);
            let mut file = SegmentFile::open(self.reader.storage, &path, len).ok()?;
            let header = valid_header_at(&mut file, position, len).filter(|header| header.base_offset >= base)?;
            Some(Neighbor::new(header, file.read(position, header.size())))
        };
        // Only in a compacted log are the records of a neighbor compared, and not just its header.
        let neighbor = |header: Option<BatchHeader>, place: Option<(Offset, u64)>| {
            let place = if self.is_uncompacted { None } else { place };
            let read = place.and_then(|(base, position)| read_neighbor(base, position));
            header.map(|header| read.unwrap_or_else(|| Neighbor::new(header, &[])))
        };
        let after = neighbor(range.next_batch, Some((segment.context.base_offset, range.end())));
        let before = neighbor(self.last_batch, self.last_batch_place);
        let neighbors = [before, after.or_else(|| read_neighbor(segment.next?.0, 0))];
        let request = RangeToCopy { segment: segment.context, range, neighbors, is_only_copy: self.is_only_copy };
        let copied = self.donors.copy(request, &mut segment.file);
        self.check_cancelled()?;
        let Some(copied) = copied? else {
            return Ok(false);
        };
        let lookup = self.reader.plan_contents.lookup();
        for content in &copied.contents {
            let failed = |error| FileError { failure: IoFailure::of(&error), message: error.to_string() };
            let bytes = lookup(content).map_err(failed).map_err(ReadFailure::Unreadable)?;
            let mut rest = &*bytes;
            while let Ok((batch, after)) = UncheckedBatch::split_first(rest) {
                self.track_batch(batch.header(), rest.get(..rest.len() - after.len()).unwrap_or_default());
                rest = after;
            }
        }
        let len: u64 = copied.contents.iter().map(|content| content.len).sum();
        segment.damaged.tail = copied.tail;
        segment.damaged.needs_indexes |= len + copied.tail != range.len;
        let byte_range = range.position..range.end() - segment.damaged.tail;
        let offsets = [range.first_offset, self.end.plus(-1)];
        let repair = RangeRepair::Copy { donor: copied.donor, is_proven: copied.is_proven };
        self.add_range(segment, byte_range.clone(), Some(offsets), repair);
        segment.damaged.replacements.push((byte_range, Replacement::Bytes(copied.contents)));
        Ok(true)
    }

    /// Replaces the bytes that a correction can have changed: the start of the header, and each flipped bit.
    fn add_correction(&mut self, segment: &mut CurrentSegment<'_>, position: u64, corrected: &CorrectedBatch) {
        let CorrectedBatch { header, bytes, corrections } = corrected;
        if !self.spec.accepts_large_correction {
            self.refusals.extend(check_large_correction(corrected));
        }
        let bits = corrections.iter().filter_map(|correction| match correction {
            Correction::Bit { byte, .. } => Some(*byte..byte + 1),
            _ => None,
        });
        for byte_range in std::iter::once(position..position + HEADER_UP_TO_MAGIC as u64).chain(bits) {
            let new = bytes.as_slice().read(byte_range.start - position, byte_range.end - byte_range.start).to_vec();
            segment.damaged.replacements.push((byte_range, Replacement::Bytes(vec![StepContent::new(new)])));
        }
        let offsets = Some([header.base_offset, header.last_offset()]);
        let repair = RangeRepair::Correct { corrections: corrections.clone() };
        self.add_range(segment, position..position + header.size(), offsets, repair);
        self.track_batch(header, bytes);
    }

    /// Drops a range. If its first batch ends at another header, only that batch is dropped and the rest is returned.
    fn drop_range(&mut self, segment: &mut CurrentSegment<'_>, whole: &DamagedRange) -> Option<DamagedRange> {
        let header = header_at(&mut segment.file, whole.position);
        // Foreign bytes may be from another log, so their header says nothing about this one.
        let header = if whole.starts_foreign() { None } else { header };
        let rest = header.and_then(|header| rest_after_first_batch(&mut segment.file, whole, &header));
        let range = rest.map_or(*whole, |rest| DamagedRange {
            len: whole.len - rest.len,
            resume_offset: Some(rest.first_offset),
            ..*whole
        });
        self.is_end_assumed = range.resume_offset.is_none();
        self.end = range.resume_offset.unwrap_or_else(|| {
            let reached = self.log.checkpoints.iter().flatten().chain(self.snapshots.last());
            // No checkpoint knows the newest records, but an unreadable end had at least one.
            let min_end = range.first_offset.plus(i64::from(range.is_unreadable));
            reached.fold(min_end, |end, offset| end.max(*offset))
        });
        let offsets = (range.first_offset < self.end).then(|| [range.first_offset, self.end.plus(-1)]);
        let replacement = offsets.map_or(Replacement::Bytes(Vec::new()), |[_, last]| {
            let gaps = &mut self.transactions.gaps;
            let before = self.last_batch.as_ref();
            gaps.push(DroppedOffsets::new(segment.context, &range, header, last, before, self.min_bytes_per_offset));
            Replacement::Gap(gaps.len() - 1)
        });
        let byte_range = range.position..range.end();
        self.add_range(segment, byte_range.clone(), offsets, RangeRepair::Drop { markers: Vec::new() });
        segment.damaged.replacements.push((byte_range, replacement));
        segment.damaged.needs_indexes = true;
        rest
    }

    fn add_range(
        &mut self,
        segment: &mut CurrentSegment<'_>,
        byte_range: Range<u64>,
        offsets: Option<[Offset; 2]>,
        repair: RangeRepair,
    ) {
        let position = byte_range.start;
        let len = byte_range.end - byte_range.start;
        self.ranges.push(SalvagedRange {
            file: segment_file_name(segment.context.base_offset, FileKind::Log),
            position,
            len,
            checksum: crc32c(segment.file.read(position, len.min(SalvagedRange::CHECKED_BYTES))),
            offsets,
            repair,
        });
    }
}

/// Returns the rest of `range` after its `first` batch, if a header follows that batch and the offsets of both fit.
fn rest_after_first_batch(file: &mut SegmentFile, range: &DamagedRange, first: &BatchHeader) -> Option<DamagedRange> {
    let rest = range.without_first_batch(first)?;
    let next = header_at(file, rest.position)?;
    let is_this_log = first.magic == MAGIC && next.magic == MAGIC && !rest.starts_foreign() && range.doubt.is_none();
    let headers_fit = first.base_offset == range.first_offset && next.base_offset == rest.first_offset;
    let both_have_offsets =
        rest.first_offset > range.first_offset && range.resume_offset.is_none_or(|resume| rest.first_offset < resume);
    (is_this_log && headers_fit && both_have_offsets).then_some(rest)
}

/// The start of a segment other than the first, at which a producer snapshot stands in for all earlier batches.
struct PassStart {
    skipped: usize,
    producers: Vec<SnapshotEntry>,
    last_batch: BatchHeader,
    /// The segment and the position of `last_batch`, which is the batch before the start.
    last_batch_place: (Offset, u64),
}

impl PassStart {
    /// Returns the start for damage at or after `suspect`; `None` if the whole log must be read.
    fn find(storage: &dyn Storage, target: &LogTarget, suspect: Offset) -> Option<Self> {
        let segments = &target.segments;
        let count = segments.partition_point(|(base, _)| *base <= suspect);
        (1..count).rev().find_map(|skipped| {
            let &(previous, len) = segments.get(skipped - 1)?;
            let &(base, _) = segments.get(skipped)?;
            let producers = target.read_snapshot(storage, base)?;
            let (position, last_batch) = read_last_batch(storage, target, previous, len)?;
            let end = last_batch.next_offset();
            let reaches_base = end == base || end < base && !target.is_gapless;
            reaches_base.then_some(Self { skipped, producers, last_batch, last_batch_place: (previous, position) })
        })
    }
}

/// Reads a segment from its last index entry, and returns its last batch with the position if all those are valid.
fn read_last_batch(storage: &dyn Storage, target: &LogTarget, base: Offset, len: u64) -> Option<(u64, BatchHeader)> {
    let path = |kind| target.file_path(base, kind);
    let index = read_whole(storage, &path(FileKind::Index), limits::INDEX.bytes()).unwrap_or_default();
    let entry = offset_index::decode(&index).rfind(|entry| entry.position > 0);
    let mut position = u64::try_from(entry.map_or(0, |entry| entry.position)).ok()?;
    let mut file = SegmentFile::open(storage, &path(FileKind::Log), len).ok()?.failing_at_bad_sectors();
    loop {
        let header = valid_header_at(&mut file, position, len)?;
        if position + header.size() == len {
            return Some((position, header));
        }
        position += header.size();
    }
}
