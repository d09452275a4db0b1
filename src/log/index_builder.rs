//! Rebuilds a segment's offset and time index as Kafka's recovery does (`OffsetIndex.append`, `TimeIndex.maybeAppend`).
//!
//! The same scan verifies the existing offset index against the batches.

use super::parser::SegmentLimits;
use crate::format::offset_index::{self, OffsetEntry};
use crate::format::time_index;
use crate::terms::{Offset, Timestamp};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum IndexError {
    /// The offset does not increase: Kafka's `InvalidOffsetException`.
    OffsetsGoBack,
    /// The index is full: Kafka's `IllegalArgumentException`.
    Full(String),
}

/// Builds both indexes of one segment, batch by batch.
#[derive(Debug)]
pub(crate) struct IndexBuilder {
    base_offset: Offset,
    interval: u64,
    max_offset_entries: usize,
    max_time_entries: usize,
    pub(super) last_indexed_position: u64,
    pub(super) last_offset: Option<Offset>,
    pub(super) last_time: Option<(Timestamp, Offset)>,
    /// [`Timestamp::NONE`] as long as no batch has one.
    pub(super) largest_timestamp: Timestamp,
    pub(super) largest_offset: Offset,
    pub(super) offset_entries: Vec<u8>,
    pub(super) time_entries: Vec<u8>,
    verifier: Option<IndexVerifier>,
}

impl IndexBuilder {
    pub(crate) fn new(base_offset: Offset, limits: SegmentLimits) -> Self {
        let size = usize::try_from(limits.segment_index_bytes).unwrap_or(0);
        Self {
            base_offset,
            interval: u64::try_from(limits.index_interval_bytes).unwrap_or(0),
            max_offset_entries: size / offset_index::ENTRY_LEN,
            max_time_entries: size / time_index::ENTRY_LEN,
            last_indexed_position: 0,
            last_offset: None,
            last_time: None,
            largest_timestamp: Timestamp::NONE,
            largest_offset: base_offset,
            offset_entries: Vec::new(),
            time_entries: Vec::new(),
            verifier: None,
        }
    }

    /// Returns an empty builder that is full after as many entries as this one still takes.
    pub(super) fn with_space_left(&self) -> Self {
        let offsets = self.offset_entries.len() / offset_index::ENTRY_LEN;
        let times = self.time_entries.len() / time_index::ENTRY_LEN;
        Self {
            interval: self.interval,
            max_offset_entries: self.max_offset_entries.saturating_sub(offsets),
            max_time_entries: self.max_time_entries.saturating_sub(times),
            ..Self::new(self.base_offset, SegmentLimits::NONE)
        }
    }

    /// Verifies these entries against the following batches.
    pub(crate) fn verify_entries(&mut self, entries: Vec<OffsetEntry>) {
        self.verifier = Some(IndexVerifier::new(self.base_offset, entries));
    }

    /// Returns the first invalid entry among those passed to `verify_entries`.
    pub(crate) fn take_fault(&mut self) -> Option<IndexFault> {
        self.verifier.take()?.fault
    }

    /// Returns the largest timestamp so far and the last offset of its batch.
    pub(crate) fn largest_time(&self) -> Option<(Timestamp, Offset)> {
        (self.largest_timestamp > Timestamp::NONE).then_some((self.largest_timestamp, self.largest_offset))
    }

    /// Indexes the batch at `position`. The caller has checked that its last offset fits the segment.
    #[expect(clippy::inline_always, reason = "it runs for each batch, and a size-optimized build would call it")]
    #[inline(always)]
    pub(crate) fn on_batch(
        &mut self,
        position: u64,
        last_offset: Offset,
        max_timestamp: Timestamp,
    ) -> Result<(), IndexError> {
        if let Some(verifier) = &mut self.verifier {
            verifier.on_batch(position, last_offset);
        }
        self.on_timestamp(max_timestamp, last_offset);
        self.on_append(position, last_offset)
    }

    /// Updates the largest timestamp without adding an index entry.
    #[inline]
    pub(crate) fn on_timestamp(&mut self, max_timestamp: Timestamp, last_offset: Offset) {
        if max_timestamp > self.largest_timestamp {
            self.largest_timestamp = max_timestamp;
            self.largest_offset = last_offset;
        }
    }

    /// Adds index entries for `position` if the previous entry is more than the index interval away.
    #[inline]
    pub(crate) fn on_append(&mut self, position: u64, last_offset: Offset) -> Result<(), IndexError> {
        if position - self.last_indexed_position > self.interval {
            return self.append_entries(position, last_offset);
        }
        Ok(())
    }

    #[inline(never)]
    fn append_entries(&mut self, position: u64, last_offset: Offset) -> Result<(), IndexError> {
        self.append_offset(position, last_offset)?;
        let entries = self.time_entries.len() / time_index::ENTRY_LEN;
        // Kafka reserves the last slot for the final entry.
        if entries + 1 >= self.max_time_entries {
            return Err(IndexError::Full(format!("the time index is full with {entries} entries")));
        }
        self.append_time()?;
        self.last_indexed_position = position;
        Ok(())
    }

    /// Appends the final time entry; returns offset index and time index, both trimmed.
    pub(crate) fn finish(mut self) -> Result<(Vec<u8>, Vec<u8>), IndexError> {
        self.append_time()?;
        Ok(self.into_entries())
    }

    /// Returns the entries of offset index and time index so far, without a final time entry.
    pub(crate) fn into_entries(self) -> (Vec<u8>, Vec<u8>) {
        (self.offset_entries, self.time_entries)
    }

    fn append_offset(&mut self, position: u64, last_offset: Offset) -> Result<(), IndexError> {
        let entries = self.offset_entries.len() / offset_index::ENTRY_LEN;
        if entries >= self.max_offset_entries {
            return Err(IndexError::Full(format!("the offset index is full with {entries} entries")));
        }
        if self.last_offset.is_some_and(|last| last_offset <= last) {
            return Err(IndexError::OffsetsGoBack);
        }
        self.offset_entries.extend_from_slice(&self.relative(last_offset).to_be_bytes());
        let position = i32::try_from(position).unwrap_or(i32::MAX);
        self.offset_entries.extend_from_slice(&position.to_be_bytes());
        self.last_offset = Some(last_offset);
        Ok(())
    }

    fn append_time(&mut self) -> Result<(), IndexError> {
        let Some((timestamp, offset)) = self.largest_time() else {
            return Ok(());
        };
        if self.last_time.is_some_and(|(_, last)| offset < last) {
            return Err(IndexError::OffsetsGoBack);
        }
        if self.last_time.is_none_or(|(last, _)| timestamp > last) {
            self.time_entries.extend_from_slice(&timestamp.0.to_be_bytes());
            self.time_entries.extend_from_slice(&self.relative(offset).to_be_bytes());
            self.last_time = Some((timestamp, offset));
        }
        Ok(())
    }

    fn relative(&self, offset: Offset) -> i32 {
        i32::try_from(offset.0.wrapping_sub(self.base_offset.0)).unwrap_or(i32::MAX)
    }
}

/// An invalid entry of an offset index.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IndexFault {
    /// The entry's index, starting at 0.
    pub entry: usize,
    pub text: String,
}

/// Checks the entries of one index in order, and keeps the first invalid one.
///
/// A leader indexes appends, which may hold several batches, while a rebuild indexes single batches. A valid entry
/// therefore points to the start of a batch, and its offset is at least that batch's last offset.
#[derive(Debug)]
struct IndexVerifier {
    base_offset: Offset,
    entries: Vec<OffsetEntry>,
    next_entry: usize,
    fault: Option<IndexFault>,
}

impl IndexVerifier {
    fn new(base_offset: Offset, entries: Vec<OffsetEntry>) -> Self {
        Self { base_offset, entries, next_entry: 0, fault: None }
    }

    /// Checks the entries up to the batch that starts at `position` and ends at `last_offset`.
    #[inline]
    fn on_batch(&mut self, position: u64, last_offset: Offset) {
        while let Some(entry) = self.entries.get(self.next_entry) {
            let at = u64::try_from(entry.position).unwrap_or(0);
            if at > position {
                return;
            }
            let offset = self.base_offset.plus(i64::from(entry.relative_offset));
            if at < position {
                self.record_fault(format_args!("points to offset {offset} at byte {at}, where no batch begins"));
            } else if offset < last_offset {
                self.record_fault(format_args!(
                    "points to offset {offset} at byte {at}, but the batch there ends at offset \
                     {last_offset}"
                ));
            }
            self.next_entry += 1;
        }
    }

    fn record_fault(&mut self, what: std::fmt::Arguments<'_>) {
        let entry = self.next_entry;
        self.fault
            .get_or_insert_with(|| IndexFault { entry, text: format!("entry {entry} of the offset index {what}") });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fault(entries: &[(i32, i32)]) -> Option<String> {
        let entries = entries
            .iter()
            .map(|(relative_offset, position)| OffsetEntry { relative_offset: *relative_offset, position: *position })
            .collect();
        let mut check = IndexVerifier::new(Offset(1000), entries);
        for (position, last) in [(0, 1009), (100, 1019), (200, 1029)] {
            check.on_batch(position, Offset(last));
        }
        check.fault.map(|fault| fault.text)
    }

    #[test]
    fn an_entry_must_point_to_the_start_of_a_batch() {
        assert_eq!(fault(&[(19, 100), (29, 200)]), None);
        assert_eq!(fault(&[(29, 100)]), None, "an append of two batches");
        let text = fault(&[(9, 0), (19, 150)]).unwrap();
        assert!(text.starts_with("entry 1") && text.contains("no batch begins"), "{text}");
        let text = fault(&[(9, 100)]).unwrap();
        assert!(text.contains("ends at offset 1019"), "{text}");
    }
}
