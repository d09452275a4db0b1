//! Checks that a restored scanner is in a state that undamaged batches can lead to.
//!
//! A record's checksum does not prove its values. A wrong offset would make the next valid batch look like damage.

use super::producer_event::ProducerEvent;
use super::segment_scanner::SegmentScanner;
use crate::format::record_batch::BatchHeader;
use crate::format::{offset_index, time_index};
use crate::terms::{LeaderEpoch, Offset};

impl SegmentScanner {
    /// Checks that the fields agree with each other and show no damage, which only the batches can prove.
    pub(super) fn is_consistent(&self) -> bool {
        self.position <= self.len
            && self.has_consistent_offsets()
            && self.has_consistent_gaps()
            && self.has_consistent_offset_index()
            && self.has_consistent_time_index()
            && self.has_consistent_epochs()
            && self.has_consistent_producers()
    }

    /// Checks whether the batch with `header` can be the last that was scanned.
    pub(crate) fn ends_with(&self, header: &BatchHeader) -> bool {
        self.next_offset == header.last_offset().plus(1)
            && self.producer_end == Some(self.next_offset)
            && self.highest_epoch == header.partition_leader_epoch
            && self.index.largest_timestamp >= header.max_timestamp
    }

    fn has_scanned(&self, offset: Offset) -> bool {
        (self.base_offset..self.next_offset).contains(&offset)
    }

    fn has_consistent_offsets(&self) -> bool {
        let span = self.next_offset.0.saturating_sub(self.base_offset.0);
        let counts = [self.batches, self.records, self.wrappers, self.signs.order.gaps];
        u32::try_from(span).is_ok_and(|span| counts.iter().all(|count| *count <= span.into()))
            && self.next_offset == self.largest_next_offset
            && (self.batches == 0) == (self.position == 0)
    }

    fn has_consistent_gaps(&self) -> bool {
        let order = &self.signs.order;
        order.misplaced.is_empty()
            && order.last_jump.is_some() == (order.gaps > 0)
            && order.last_jump.is_none_or(|jump| {
                let place = jump.position.saturating_add(jump.size).cmp(&self.position);
                jump.is_gap()
                    && jump.span > 0
                    && self.has_scanned(jump.expected)
                    && place.is_le()
                    && place == jump.stored_end().cmp(&self.next_offset)
            })
    }

    fn has_consistent_offset_index(&self) -> bool {
        let index = &self.index;
        let mut entries = offset_index::decode(&index.offset_entries).map(|entry| {
            let position = u64::try_from(entry.position).unwrap_or(u64::MAX);
            (position, self.base_offset.plus(entry.relative_offset.into()))
        });
        let last = entries.clone().next_back();
        index.last_offset == last.map(|entry| entry.1)
            && index.last_indexed_position == last.map_or(0, |entry| entry.0)
            && entries.clone().is_sorted_by(|a, b| a.0 < b.0 && a.1 < b.1)
            && entries.all(|entry| entry.0 < self.position && self.has_scanned(entry.1))
    }

    fn has_consistent_time_index(&self) -> bool {
        let index = &self.index;
        let entries = time_index::decode(&index.time_entries)
            .map(|entry| (entry.timestamp, self.base_offset.plus(entry.relative_offset.into())));
        let last = entries.clone().next_back();
        let mut all = entries.chain(index.largest().filter(|largest| Some(*largest) != last));
        index.last_time == last
            && index.largest() >= last
            && all.clone().is_sorted_by(|a, b| a.0 < b.0 && a.1 < b.1)
            && all.all(|entry| self.has_scanned(entry.1))
    }

    fn has_consistent_epochs(&self) -> bool {
        let epochs = &self.epochs;
        let before = &self.signs.before_epochs;
        !self.signs.has_odd_header
            && self.highest_epoch == epochs.last().map_or(LeaderEpoch(-1), |entry| entry.epoch)
            && epochs.is_sorted_by(|a, b| a.epoch < b.epoch && a.start_offset < b.start_offset)
            && epochs.len() == before.len()
            && epochs.iter().zip(before).all(|(entry, before)| {
                entry.epoch.0 >= 0
                    && self.has_scanned(entry.start_offset)
                    && (self.base_offset..=entry.start_offset).contains(before)
                    && (*before == entry.start_offset || self.signs.order.gaps > 0)
            })
    }

    fn has_consistent_producers(&self) -> bool {
        let end = self.producer_end.unwrap_or(self.base_offset);
        let mut spans = self.producers.events.iter().filter_map(|event| match event {
            ProducerEvent::Data(run) => Some((run.first_base_offset, run.last_offset)),
            ProducerEvent::Marker(marker) => Some((marker.offset, marker.offset)),
            ProducerEvent::Emptied(_) => None,
        });
        let aborts = &self.producers.transactions.aborts;
        let mut named = aborts.iter().flat_map(|abort| [Some(abort.offset), abort.first, abort.oldest_other]).flatten();
        (self.base_offset..=self.next_offset).contains(&end)
            && aborts.is_sorted_by(|a, b| a.offset < b.offset)
            && named.all(|offset| self.has_scanned(offset))
            && spans.clone().is_sorted_by(|a, b| a.0 < b.0)
            && spans.all(|(first, last)| self.has_scanned(first) && (first..end).contains(&last))
    }
}
