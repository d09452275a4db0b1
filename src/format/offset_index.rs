//! The offset index, `<base offset>.index`.
//!
//! ```text
//! 0 relative_offset i32   last offset of a batch minus the segment's base offset
//! 4 position        i32   where that batch begins in the .log
//! ```
//!
//! No checksum. Nothing marks the end: a file that was not trimmed continues with zeros, or with stale entries after a
//! truncation, and Kafka treats them all as entries. Bytes after the last whole entry are ignored.

pub(crate) const ENTRY_LEN: usize = 8;
const _: () = assert!(ENTRY_LEN == 4 + 4);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct OffsetEntry {
    /// The last offset of a batch minus the segment's base offset.
    pub relative_offset: i32,
    /// The byte position of the batch in the `.log` file.
    pub position: i32,
}

impl OffsetEntry {
    pub fn encode_into(self, out: &mut Vec<u8>) {
        out.extend(self.relative_offset.to_be_bytes());
        out.extend(self.position.to_be_bytes());
    }

    fn from_bytes(bytes: [u8; ENTRY_LEN]) -> Option<Self> {
        let (relative_offset, rest) = bytes.split_first_chunk()?;
        Some(Self {
            relative_offset: i32::from_be_bytes(*relative_offset),
            position: i32::from_be_bytes(*rest.first_chunk()?),
        })
    }
}

/// Returns the complete entries of `bytes`, in file order.
pub fn decode(bytes: &[u8]) -> impl DoubleEndedIterator<Item = OffsetEntry> + Clone + '_ {
    let (entries, _) = bytes.as_chunks::<ENTRY_LEN>();
    entries.iter().copied().filter_map(OffsetEntry::from_bytes)
}

pub fn encode(entries: &[OffsetEntry]) -> Vec<u8> {
    let mut out = Vec::with_capacity(entries.len().saturating_mul(ENTRY_LEN));
    for entry in entries {
        entry.encode_into(&mut out);
    }
    out
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn entries_are_big_endian_pairs() {
        // Relative offsets 4 and 8 at positions 4288 and 8576.
        let bytes = [0, 0, 0, 4, 0, 0, 0x10, 0xc0, 0, 0, 0, 8, 0, 0, 0x21, 0x80, 0xff];
        let entries: Vec<_> = decode(&bytes).collect();
        assert_eq!(
            entries,
            [OffsetEntry { relative_offset: 4, position: 4288 }, OffsetEntry { relative_offset: 8, position: 8576 },]
        );
        assert_eq!(encode(&entries), bytes[..16]);
    }

    proptest! {
        #[test]
        fn whole_entries_round_trip(bytes: Vec<u8>) {
            let entries: Vec<_> = decode(&bytes).collect();
            prop_assert_eq!(encode(&entries), &bytes[..bytes.len() / ENTRY_LEN * ENTRY_LEN]);
        }
    }
}
