//! Verifies an offset index against the batches of its segment during a scan.

use crate::format::offset_index::OffsetEntry;
use crate::terms::Offset;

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
pub(super) struct IndexCheck {
    base_offset: Offset,
    entries: Vec<OffsetEntry>,
    next: usize,
    fault: Option<IndexFault>,
}

impl IndexCheck {
    pub(super) fn new(base_offset: Offset, entries: Vec<OffsetEntry>) -> Self {
        Self { base_offset, entries, next: 0, fault: None }
    }

    /// Checks the entries up to the batch that starts at `position` and ends at `last_offset`.
    #[inline]
    pub(super) fn on_batch(&mut self, position: u64, last_offset: Offset) {
        while let Some(entry) = self.entries.get(self.next) {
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
            self.next += 1;
        }
    }

    fn record_fault(&mut self, what: std::fmt::Arguments<'_>) {
        let entry = self.next;
        self.fault
            .get_or_insert_with(|| IndexFault { entry, text: format!("entry {entry} of the offset index {what}") });
    }

    /// Returns the first invalid entry.
    pub(super) fn into_fault(self) -> Option<IndexFault> {
        self.fault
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
        let mut check = IndexCheck::new(Offset(1000), entries);
        for (position, last) in [(0, 1009), (100, 1019), (200, 1029)] {
            check.on_batch(position, Offset(last));
        }
        check.into_fault().map(|fault| fault.text)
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
