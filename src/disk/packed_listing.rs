//! A directory listing in about 30 bytes for each entry, where a [`Listed`] takes 130.
//!
//! ```text
//! entry:  13 numbers | the end of the name that differs from the name before
//! number: XOR with the same number of the entry before, in groups of 7 bits, lowest first
//! ```

use super::storage::{EntryKind, FileStat, Listed};

pub(crate) struct PackedListing {
    entries: usize,
    bytes: Box<[u8]>,
}

impl PackedListing {
    pub(crate) fn of(listed: &[Listed]) -> Self {
        let mut bytes = Vec::with_capacity(64 + 40 * listed.len());
        let mut numbers_before = [0; 13];
        let mut name_before = "";
        for Listed { name, is_utf8, is_only_name, stat } in listed {
            let pairs = name.bytes().zip(name_before.bytes());
            let shared = pairs.take_while(|(a, b)| a == b).count();
            let numbers = [
                shared as u64,
                (name.len() - shared) as u64,
                u64::from(*is_utf8) | u64::from(*is_only_name) << 1,
                stat.kind as u64,
                stat.len,
                stat.allocated,
                stat.inode,
                stat.device,
                stat.mtime_ns.cast_unsigned(),
                stat.changed_ns.cast_unsigned(),
                stat.uid.into(),
                stat.gid.into(),
                stat.mode.into(),
            ];
            for (number, before) in numbers.iter().zip(numbers_before) {
                let mut rest: u64 = number ^ before;
                while rest > 0x7f {
                    bytes.push((rest & 0x7f) as u8 | 0x80);
                    rest >>= 7;
                }
                bytes.push((rest & 0x7f) as u8);
            }
            bytes.extend(name.bytes().skip(shared));
            (numbers_before, name_before) = (numbers, name.as_str());
        }
        Self { entries: listed.len(), bytes: bytes.into() }
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes.len()
    }

    pub(crate) fn unpack(&self) -> Option<Vec<Listed>> {
        let mut rest = &*self.bytes;
        let mut numbers = [0_u64; 13];
        let mut name = Vec::new();
        let mut listed = Vec::with_capacity(self.entries);
        while !rest.is_empty() {
            for number in &mut numbers {
                let mut shift = 0;
                while let [byte, after @ ..] = rest {
                    *number ^= u64::from(byte & 0x7f) << shift;
                    (rest, shift) = (after, shift + 7);
                    if *byte <= 0x7f {
                        break;
                    }
                }
            }
            let [shared, own, flags, kind, len, allocated, ..] = numbers;
            let [.., inode, device, mtime_ns, changed_ns, uid, gid, mode] = numbers;
            name.truncate(shared.try_into().ok()?);
            name.extend_from_slice(rest.split_off(..usize::try_from(own).ok()?)?);
            let mut kinds = [EntryKind::File, EntryKind::Dir, EntryKind::Other].into_iter();
            listed.push(Listed {
                name: String::from_utf8(name.clone()).ok()?,
                is_utf8: flags & 1 != 0,
                is_only_name: flags & 2 != 0,
                stat: FileStat {
                    kind: kinds.find(|candidate| *candidate as u64 == kind)?,
                    len,
                    allocated,
                    inode,
                    device,
                    mtime_ns: mtime_ns.cast_signed(),
                    changed_ns: changed_ns.cast_signed(),
                    uid: uid.try_into().ok()?,
                    gid: gid.try_into().ok()?,
                    mode: mode.try_into().ok()?,
                },
            });
        }
        Some(listed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::{RealStorage, Storage as _};

    #[test]
    fn a_listing_survives_the_round_trip() {
        let dir = tempfile::tempdir().unwrap();
        for name in ["0.log", "0.log.deleted", "ä", "ö"] {
            std::fs::write(dir.path().join(name), name).unwrap();
        }
        let mut listed = RealStorage.list(dir.path()).unwrap();
        (listed[1].stat.mtime_ns, listed[1].stat.inode) = (-1, u64::MAX);
        (listed[2].stat.kind, listed[2].is_utf8) = (EntryKind::Other, false);
        assert_eq!(PackedListing::of(&listed).unpack(), Some(listed));
    }
}
