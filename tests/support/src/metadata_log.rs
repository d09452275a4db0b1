//! Edits the files of a metadata log.

use std::fs;
use std::path::{Path, PathBuf};

use crate::REPOSITORY;

/// The newest snapshot of `combined-4.4.0`.
pub const SNAPSHOT_193: &str = "00000000000000000193-0000000002.checkpoint";
/// The offset of the magic in a batch.
pub const MAGIC: usize = 16;
/// The offset of the leader epoch in a batch.
pub const EPOCH: usize = 12;
/// An offset in a batch that the checksum covers.
pub const PAYLOAD: usize = 70;

/// Unpacks one archive of `tests/golden/damaged-metadata` into `folder`.
pub fn unpack(name: &str, folder: &Path) {
    let archive = format!("{REPOSITORY}/tests/golden/damaged-metadata/{name}.tar.zst");
    krescue::testing::disk::unpack(&fs::read(archive).unwrap(), folder).unwrap();
}

pub fn segment(base_offset: i64) -> String {
    format!("{base_offset:020}.log")
}

/// A directory `__cluster_metadata-0`.
pub struct Log(pub PathBuf);

impl Log {
    pub fn of(folder: &Path) -> Self {
        Self(folder.join("data1/__cluster_metadata-0"))
    }

    pub fn read(&self, file: &str) -> Vec<u8> {
        fs::read(self.0.join(file)).unwrap()
    }

    /// Replaces a file. Snapshots are read-only, so the old file is removed first.
    pub fn write(&self, file: &str, bytes: impl AsRef<[u8]>) {
        let _ = fs::remove_file(self.0.join(file));
        fs::write(self.0.join(file), bytes).unwrap();
    }

    pub fn edit(&self, file: &str, change: impl FnOnce(&mut Vec<u8>)) {
        let mut bytes = self.read(file);
        change(&mut bytes);
        self.write(file, bytes);
    }

    pub fn flip(&self, file: &str, position: usize, mask: u8) {
        self.edit(file, |bytes| bytes[position] ^= mask);
    }

    pub fn truncate(&self, file: &str, len: usize) {
        self.edit(file, |bytes| bytes.truncate(len));
    }

    pub fn remove(&self, file: &str) {
        fs::remove_file(self.0.join(file)).unwrap();
    }

    /// Removes the files whose offset and name satisfy `is_removed`.
    pub fn remove_where(&self, is_removed: impl Fn(i64, &str) -> bool) {
        for entry in fs::read_dir(&self.0).unwrap() {
            let name = entry.unwrap().file_name().into_string().unwrap();
            let offset = name.get(..20).and_then(|digits| digits.parse().ok());
            if offset.is_some_and(|offset| is_removed(offset, &name)) {
                self.remove(&name);
            }
        }
    }

    /// Removes the segments in `range`, with their indexes and producer snapshots.
    pub fn remove_segments(&self, range: impl std::ops::RangeBounds<i64>) {
        self.remove_where(|offset, name| range.contains(&offset) && !name.contains(".checkpoint"));
    }

    /// Removes the metadata snapshots that end below `offset`.
    pub fn remove_snapshots_below(&self, offset: i64) {
        self.remove_where(|end, name| end < offset && name.contains(".checkpoint"));
    }

    /// Appends one record to the log of `combined-4.4.0`, at offset 352 and byte 360 of its last segment.
    pub fn append(&self, value: &[u8]) {
        self.edit(&segment(347), |bytes| bytes.extend(batch(352, 3, value)));
    }
}

/// Returns a batch of one record without a key. `value` has at most 57 bytes.
pub fn batch(offset: i64, epoch: i32, value: &[u8]) -> Vec<u8> {
    let varint = |number: usize| u8::try_from(number * 2).unwrap();
    let record = [&[varint(value.len() + 6), 0, 0, 0, 1, varint(value.len())], value, &[0]].concat();
    let timestamp = 1_798_262_000_000_i64.to_be_bytes();
    let checked = [&[0; 6][..], &timestamp, &timestamp, &[0xff; 14], &1_i32.to_be_bytes(), &record].concat();
    let length = i32::try_from(checked.len() + 9).unwrap().to_be_bytes();
    let crc = crc32c::crc32c(&checked).to_be_bytes();
    [&offset.to_be_bytes()[..], &length, &epoch.to_be_bytes(), &[2], &crc, &checked].concat()
}

pub fn compact(text: &str) -> Vec<u8> {
    [&[u8::try_from(text.len() + 1).unwrap()], text.as_bytes()].concat()
}

/// Returns the value of a `FeatureLevelRecord`.
pub fn feature(name: &str, level: i16) -> Vec<u8> {
    [&[1, 12, 0][..], &compact(name), &level.to_be_bytes(), &[0]].concat()
}

/// Returns the value of a `TopicRecord` that claims to have `version`.
pub fn topic(name: &str, version: u8) -> Vec<u8> {
    [&[1, 2, version][..], &compact(name), &[7; 16], &[0]].concat()
}

/// Returns the value of a `PartitionRecord` for a topic id that no log has.
pub fn orphan_partition() -> Vec<u8> {
    let brokers = [2, 0, 0, 0, 1];
    [&[1, 3, 0][..], &[0; 4], &[9; 16], &brokers, &brokers, &[1, 1], &[0, 0, 0, 1], &[0; 8], &[0]].concat()
}
