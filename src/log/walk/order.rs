//! Finds the batch whose base offset is wrong, where the offsets of neighbors contradict each other.

use super::placement::Placement;
use super::source::{SegmentSource, header_at, valid_at};
use super::{BatchWalk, Defect, is_one_bit_from, span};
use crate::format::record_batch::BatchHeader;
use crate::terms::Offset;

impl BatchWalk<'_> {
    /// Judges a batch that does not start where the previous one ended. A gap alone proves nothing: compaction leaves gaps.
    pub(super) fn misplaced(
        &mut self,
        source: &mut impl SegmentSource,
        header: &BatchHeader,
        end: u64,
    ) -> Option<(Defect, u64)> {
        let len = self.segment.len;
        let wrong_if = |is_wrong: bool| is_wrong.then_some((Defect::BaseOffset, end));
        let direct = valid_at(source, end, len).filter(|next| self.segment.can_hold(next));
        let is_continued = direct.is_some_and(|next| next.base_offset == header.next_offset());
        if header.base_offset < self.next_offset {
            // The first batch of a follower's log can start below the segment's base offset.
            let is_first = self.position == 0 && self.segment.previous_epoch.is_none();
            return wrong_if(!(is_first && self.segment.can_hold(header) && is_continued));
        }
        if is_continued || !self.segment.can_hold(header) {
            return wrong_if(!is_continued);
        }
        // The header of a damaged successor can still show where this batch ended.
        let following = header_at(source, end).map(|next| next.base_offset);
        if direct.is_none() && following == Some(self.next_offset.plus(span(header))) {
            return wrong_if(true);
        }
        let successor = direct.map(|next| (end, next)).or_else(|| {
            self.search.survey(source, self.position, self.next_offset);
            self.search.at_boundary(source, end, self.floor())
        });
        match successor {
            Some((_, next)) if next.base_offset >= header.next_offset() => None,
            Some((position, next)) => {
                let after_both = position + next.size();
                let third = valid_at(source, after_both, len);
                let limit = third.map(|third| third.base_offset).or(self.segment.next_base);
                let is_raised = self.causes_overlap(source, header, &next, limit);
                is_raised.map_or(Some((Defect::Overlap, after_both)), wrong_if)
            }
            None => wrong_if(self.segment.next_base.is_none() && self.raises_log_end(header)),
        }
    }

    /// Judges the first gap of a log, before a batch that overlaps no other.
    ///
    /// One flipped bit explains it as well as compaction does if the successor that would tell them apart is damaged,
    /// or was never written.
    pub(super) fn after_first_gap(&self, source: &mut impl SegmentSource, header: &BatchHeader, end: u64) -> Placement {
        let segment = self.segment;
        let other = self.next_offset;
        let placed = self.placed(self.position, header);
        let lacks_successor = if end < segment.len {
            let following = header_at(source, end).map(|next| next.base_offset);
            following != Some(header.next_offset())
                && valid_at(source, end, segment.len).is_none_or(|next| !segment.can_hold(&next))
        } else {
            segment.is_gapless && segment.next_base.is_none() && !header.attributes.is_control()
        };
        let is_open = lacks_successor
            && header.records_count > 0
            && is_one_bit_from(header.base_offset, other.0, other.0)
            && !segment.checkpoints.contains(&Some(header.next_offset()))
            && !placed.is_lowest();
        match placed.judge(source) {
            Placement::Unopposed if is_open => Placement::Ambiguous { other, until: end },
            placement => placement,
        }
    }

    /// Decides whether this batch was raised, or the `next` one lowered; `None` if both fit equally well. `limit` is the
    /// offset that follows both.
    fn causes_overlap(
        &self,
        source: &mut impl SegmentSource,
        header: &BatchHeader,
        next: &BatchHeader,
        limit: Option<Offset>,
    ) -> Option<bool> {
        let room = next.base_offset.0.saturating_sub(span(header));
        if room < self.next_offset.0 {
            return Some(false);
        }
        let highest = limit.map_or(i64::MAX, |limit| limit.0.saturating_sub(span(next)));
        let ends_log = limit.is_none() && self.segment.checkpoints.contains(&Some(next.next_offset()));
        if ends_log || highest < header.next_offset().0 {
            return Some(true);
        }
        let placed = self.placed(self.position, header);
        match placed.judge(source) {
            _ if placed.is_lowest() => return Some(false),
            Placement::Confirmed if limit.is_some() => return Some(false),
            Placement::Moved(_) => return Some(true),
            _ => {}
        }
        let may_be_raised = room == self.next_offset.0 || is_one_bit_from(header.base_offset, self.next_offset.0, room);
        let may_be_lowered = is_one_bit_from(next.base_offset, header.next_offset().0, highest);
        if may_be_raised == may_be_lowered {
            // Without compaction, the gap before this batch speaks against it.
            return self.is_gapless().then_some(true);
        }
        Some(may_be_raised)
    }

    /// Judges a gap before the last batch of the log, which no later batch can contradict.
    fn raises_log_end(&self, header: &BatchHeader) -> bool {
        let checkpoints = || self.segment.checkpoints.into_iter().flatten();
        let is_one_bit = is_one_bit_from(header.base_offset, self.next_offset.0, self.next_offset.0);
        let is_confirmed = checkpoints().any(|offset| offset == self.next_offset.plus(span(header)));
        let is_real_gap = checkpoints().any(|offset| offset == header.next_offset());
        // Salvage itself leaves a gap before an empty batch or a restored marker.
        let is_data = header.records_count > 0 && !header.attributes.is_control();
        !is_real_gap && is_confirmed && (is_one_bit || self.is_gapless() && is_data)
    }
}
