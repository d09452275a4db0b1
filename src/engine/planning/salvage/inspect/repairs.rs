//! Repairs one damaged range: from a donor, from its checksum, or by dropping it.

use std::ops::Range;

use super::{Current, Inspection, Replacement};
use crate::engine::planning::salvage::Failure;
use crate::engine::planning::salvage::assess::AssessedRange;
use crate::engine::planning::salvage::donors::Wanted;
use crate::engine::read::log_reader::ReadFailure;
use crate::engine::read::segment_file::SegmentFile;
use crate::format::batch::HEADER_UP_TO_MAGIC;
use crate::format::checksum::crc32c;
use crate::format::file_name::{FileKind, segment_file_name};
use crate::format::record_batch::{BatchHeader, MAGIC, UncheckedBatch};
use crate::log::{Corrected, Correction, DamagedRange, Defect, SegmentSource as _, correct, header_at, valid_at};
use crate::plan::Content;
use crate::plan::salvage::{
    Gap, Neighbor, RangeRepair, Refusal, SalvagedRange, check_ambiguous, check_large_correction,
};
use crate::terms::{FileError, IoFailure, Offset};

/// The most damaged ranges in one partition. Each is listed in the plan.
const MAX_RANGES: usize = 10_000;

impl Inspection<'_> {
    /// Chooses the repair of a range, and adds it to the segment.
    pub(super) fn on_damage(
        &mut self,
        segment: &mut Current<'_>,
        range: DamagedRange,
        name: &str,
    ) -> Result<(), Failure> {
        if range.gave_up {
            let cause =
                format!("{name} has too many false batch headers after byte {} to search them all", range.position);
            return Err(Refusal::beyond_repair(cause).into());
        }
        // A startup can have indexed a wrong base offset.
        segment.damaged.needs_indexes |= !matches!(range.defect, Defect::Invalid | Defect::Epoch(_));
        let has_offsets = range.resume_offset.is_none_or(|resume| resume > range.first_offset);
        if has_offsets && !range.is_torn_tail(segment.context) && self.copy(segment, &range)? {
            return Ok(());
        }
        let whole = range;
        let mut is_repairable = true;
        let mut rest = Some(range);
        while let Some(range) = rest {
            if self.ranges.len() >= MAX_RANGES {
                let cause = format!("the partition has more than {MAX_RANGES} damaged ranges");
                return Err(Refusal::beyond_repair(cause).into());
            }
            if range.is_torn_tail(segment.context) {
                segment.damaged.tail = range.len;
                break;
            }
            rest = if let Some(corrected) = correct(&mut segment.file, segment.context, &range) {
                self.add_correction(segment, range.position, &corrected);
                range
                    .after_first(&corrected.header)
                    .map(|rest| DamagedRange { epoch_before: Some(corrected.header.partition_leader_epoch), ..rest })
            } else {
                if !self.spec.drops_ambiguous {
                    let refusal = check_ambiguous(&mut segment.file, &range, name, self.spec.keeps_ambiguous);
                    if refusal.as_ref() != self.refusals.last() {
                        self.refusals.extend(refusal);
                    }
                }
                is_repairable = false;
                self.drop_start(segment, &range)
            };
        }
        if !whole.is_torn_tail(segment.context) {
            self.assessed.push(AssessedRange {
                segment: segment.context.base_offset,
                range: whole,
                stored_offset: header_at(&mut segment.file, whole.position).map(|header| header.base_offset),
                next_offset: self.end,
                is_repairable,
            });
        }
        Ok(())
    }

    /// Repairs a range from a donor. Returns `false` if none can be asked.
    pub(super) fn copy(&mut self, segment: &mut Current<'_>, range: &DamagedRange) -> Result<bool, Failure> {
        if !self.donors.are_given() {
            return Ok(false);
        }
        let neighbor = |base: Offset, position: u64| {
            let at = self.target.segments.binary_search_by_key(&base, |segment| segment.0);
            let (_, len) = *self.target.segments.get(at.ok()?)?;
            let name = segment_file_name(base, FileKind::Log);
            let mut file = SegmentFile::open(self.reader.storage, &self.target.path().join(name), len).ok()?;
            let header = valid_at(&mut file, position, len).filter(|header| header.base_offset >= base)?;
            Some(Neighbor::new(header, file.read(position, header.size())))
        };
        // Only in a compacted log are the records of a neighbor compared, and not just its header.
        let known = |header: Option<BatchHeader>, place: Option<(Offset, u64)>| {
            let place = if self.is_dense { None } else { place };
            let read = place.and_then(|(base, position)| neighbor(base, position));
            header.map(|header| read.unwrap_or_else(|| Neighbor::new(header, &[])))
        };
        let after = known(range.after, Some((segment.context.base_offset, range.end())));
        let wanted = Wanted {
            segment: segment.context,
            range,
            is_only_copy: self.is_only_copy,
            neighbors: [known(self.before, self.before_place), after.or_else(|| neighbor(segment.next?.0, 0))],
        };
        let copied = self.donors.copy(wanted, &mut segment.file);
        self.check_cancelled()?;
        let Some(copied) = copied? else {
            return Ok(false);
        };
        let lookup = self.reader.contents.lookup();
        for content in &copied.contents {
            let failed = |error| FileError { failure: IoFailure::of(&error), message: error.to_string() };
            let bytes = lookup(content).map_err(failed).map_err(ReadFailure::Unreadable)?;
            let mut rest = &*bytes;
            while let Ok((batch, after)) = UncheckedBatch::split_first(rest) {
                self.on_batch(batch.header(), rest.get(..rest.len() - after.len()).unwrap_or_default());
                rest = after;
            }
        }
        let len: u64 = copied.contents.iter().map(|content| content.len).sum();
        segment.damaged.tail = copied.tail;
        segment.damaged.needs_indexes |= len + copied.tail != range.len;
        let place = range.position..range.end() - segment.damaged.tail;
        let offsets = [range.first_offset, self.end.plus(-1)];
        let repair = RangeRepair::Copy { donor: copied.donor, is_proven: copied.is_proven };
        self.add_range(segment, place.clone(), Some(offsets), repair);
        segment.damaged.replacements.push((place, Replacement::Bytes(copied.contents)));
        Ok(true)
    }

    fn add_correction(&mut self, segment: &mut Current<'_>, position: u64, corrected: &Corrected) {
        let Corrected { header, bytes, corrections } = corrected;
        if !self.spec.accepts_large_correction {
            self.refusals.extend(check_large_correction(corrected));
        }
        let bits = corrections.iter().filter_map(|correction| match correction {
            Correction::Bit { byte, .. } => Some(*byte..byte + 1),
            _ => None,
        });
        for place in std::iter::once(position..position + HEADER_UP_TO_MAGIC as u64).chain(bits) {
            let new = bytes.as_slice().read(place.start - position, place.end - place.start).to_vec();
            segment.damaged.replacements.push((place, Replacement::Bytes(vec![Content::new(new)])));
        }
        let offsets = Some([header.base_offset, header.last_offset()]);
        let repair = RangeRepair::Correct { corrections: corrections.clone() };
        self.add_range(segment, position..position + header.size(), offsets, repair);
        self.on_batch(header, bytes);
    }

    /// Drops a range. If its first batch ends at another header, only that batch is dropped and the rest is returned.
    fn drop_start(&mut self, segment: &mut Current<'_>, whole: &DamagedRange) -> Option<DamagedRange> {
        let header = header_at(&mut segment.file, whole.position);
        let header = if whole.starts_foreign() { None } else { header };
        let rest = header.and_then(|header| {
            let rest = whole.after_first(&header)?;
            let next = header_at(&mut segment.file, rest.position)?;
            let is_boundary = [header.magic, next.magic] == [MAGIC; 2]
                && !rest.starts_foreign()
                && whole.doubt.is_none()
                && header.base_offset == whole.first_offset
                && next.base_offset == rest.first_offset
                && rest.first_offset > whole.first_offset
                && whole.resume_offset.is_none_or(|resume| rest.first_offset < resume);
            is_boundary.then_some(rest)
        });
        let range = rest.map_or(*whole, |rest| DamagedRange {
            len: whole.len - rest.len,
            resume_offset: Some(rest.first_offset),
            ..*whole
        });
        self.is_end_assumed = range.resume_offset.is_none();
        self.end = range.resume_offset.unwrap_or_else(|| {
            let known = self.log.checkpoints.iter().flatten().chain(self.snapshots.last());
            // No checkpoint knows the newest records, but an unreadable end had at least one.
            let least = range.first_offset.plus(i64::from(range.is_unreadable));
            known.fold(least, |end, offset| end.max(*offset))
        });
        let offsets = (range.first_offset < self.end).then(|| [range.first_offset, self.end.plus(-1)]);
        let replacement = offsets.map_or(Replacement::Bytes(Vec::new()), |[_, last]| {
            let gaps = &mut self.transactions.gaps;
            gaps.push(Gap::new(segment.context, &range, header, last, self.before.as_ref(), self.min_bytes_per_offset));
            Replacement::Gap(gaps.len() - 1)
        });
        let place = range.position..range.end();
        self.add_range(segment, place.clone(), offsets, RangeRepair::Drop { markers: Vec::new() });
        segment.damaged.replacements.push((place, replacement));
        segment.damaged.needs_indexes = true;
        rest
    }

    pub(super) fn add_range(
        &mut self,
        segment: &mut Current<'_>,
        place: Range<u64>,
        offsets: Option<[Offset; 2]>,
        repair: RangeRepair,
    ) {
        let position = place.start;
        let len = place.end - place.start;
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
