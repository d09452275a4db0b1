//! Looks up entries in offset and time indexes without reading them whole. An index may end in preallocated zeros.

use std::io;
use std::path::Path;

use crate::disk::{DiskError, ReadAt, Storage};
use crate::engine::read::dir_facts::read_file_prefix;
use crate::format::offset_index::{self, OffsetEntry};
use crate::format::time_index;
use crate::terms::{Position, Timestamp, limits};

/// Returns the timestamp of a time index's last complete entry, as Kafka reads it; `None` if there is none.
///
/// If startup does not rebuild the index, Kafka takes trailing zeros for an entry from 1970.
pub(super) fn last_time(file: &dyn ReadAt, len: u64) -> io::Result<Option<Timestamp>> {
    let entry_len = time_index::ENTRY_LEN as u64;
    let Some(slot) = (len / entry_len).checked_sub(1) else {
        return Ok(None);
    };
    Ok(read_time_entry(file, slot)?.map(|(timestamp, _)| timestamp))
}

/// Returns the relative offset in the last entry of a closed segment's time index, if it can be read.
pub(crate) fn last_timed_offset(file: &dyn ReadAt) -> Option<i32> {
    let slots = file.opened_len().ok()? / time_index::ENTRY_LEN as u64;
    let (_, offset) = read_time_entry(file, slots.checked_sub(1)?).ok()??;
    Some(offset)
}

/// Returns the timestamp of a time index's last non-zero entry.
pub(in crate::engine) fn last_written_time(file: &dyn ReadAt, len: u64) -> io::Result<Option<Timestamp>> {
    let slots = data_len(file, len) / time_index::ENTRY_LEN as u64;
    let is_written = |entry: &(Timestamp, i32)| *entry != (Timestamp(0), 0);
    let last = last_matching_entry(slots, |slot| Ok(read_time_entry(file, slot)?.filter(is_written)))?;
    Ok(last.map(|(timestamp, _)| timestamp))
}

/// Returns the largest position below `limit` in an offset index, or 0 if there is none.
pub(in crate::engine) fn last_position_before(file: &dyn ReadAt, len: u64, limit: u64) -> io::Result<Position> {
    last_position_where(file, len, |entry| i128::from(entry.position) < i128::from(limit))
}

/// Returns the positions from which to look for the end of a segment of `log_len` bytes, in the order to try them.
///
/// The index of a running broker has moved on since that length was taken, and the length can end within the last
/// indexed batch. After a truncation, the index may point to no batch.
pub(in crate::engine) fn tail_starts(file: &dyn ReadAt, len: u64, log_len: u64) -> io::Result<Vec<Position>> {
    let last = last_position_before(file, len, log_len)?;
    let mut starts = vec![last, last_position_before(file, len, last.0)?, Position(0)];
    starts.dedup();
    Ok(starts)
}

/// Returns the position of the last indexed batch that ends before `relative_offset`, or 0 if there is none.
pub(in crate::engine) fn position_before_offset(
    file: &dyn ReadAt,
    len: u64,
    relative_offset: i64,
) -> io::Result<Position> {
    last_position_where(file, len, |entry| i64::from(entry.relative_offset) < relative_offset)
}

fn last_position_where(file: &dyn ReadAt, len: u64, is_before: impl Fn(&OffsetEntry) -> bool) -> io::Result<Position> {
    let slots = data_len(file, len) / offset_index::ENTRY_LEN as u64;
    let last = last_matching_entry(slots, |slot| {
        let mut bytes = [0; offset_index::ENTRY_LEN];
        file.fill(&mut bytes, slot * offset_index::ENTRY_LEN as u64)?;
        if bytes == [0; offset_index::ENTRY_LEN] {
            return Ok(None);
        }
        let entry = offset_index::decode(&bytes).next();
        Ok(entry.filter(&is_before).map(|entry| entry.position))
    })?;
    Ok(Position(last.and_then(|position| u64::try_from(position).ok()).unwrap_or(0)))
}

/// Reads an index without its preallocated hole, which takes 10 MiB for each active segment.
pub(in crate::engine) fn read_index(storage: &dyn Storage, path: &Path) -> Result<Vec<u8>, DiskError> {
    read_file_prefix(storage, path, limits::INDEX.bytes(), data_len)
}

/// Returns the length of an index without its preallocated hole. A search there would fill the page cache with zeros.
fn data_len(file: &dyn ReadAt, len: u64) -> u64 {
    match file.data_end(0) {
        // The last entry can reach into the hole.
        Ok(end) if end < len && matches!(file.next_data(end), Ok(None)) => len.min(end + time_index::ENTRY_LEN as u64),
        _ => len,
    }
}

fn read_time_entry(file: &dyn ReadAt, slot: u64) -> io::Result<Option<(Timestamp, i32)>> {
    let mut bytes = [0; time_index::ENTRY_LEN];
    let read = file.fill(&mut bytes, slot * time_index::ENTRY_LEN as u64)?;
    let entry = time_index::decode(bytes.get(..read).unwrap_or_default()).next();
    Ok(entry.map(|entry| (entry.timestamp, entry.relative_offset)))
}

/// Finds the last slot for which `entry` returns a value, by binary search. Such slots must precede all others.
fn last_matching_entry<T>(slots: u64, entry: impl Fn(u64) -> io::Result<Option<T>>) -> io::Result<Option<T>> {
    let mut low = 0;
    let mut high = slots;
    let mut last = None;
    while low < high {
        // The last slot is tried first, because a trimmed index then takes one read.
        let slot = if high == slots { high - 1 } else { low + (high - low) / 2 };
        if let Some(found) = entry(slot)? {
            last = Some(found);
            low = slot + 1;
        } else {
            high = slot;
        }
    }
    Ok(last)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::RealStorage;
    use crate::format::time_index::TimeEntry;

    fn file(bytes: &[u8]) -> (Box<dyn ReadAt>, u64, tempfile::TempDir) {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("index");
        std::fs::write(&path, bytes).unwrap();
        (RealStorage.open(&path).unwrap(), bytes.len() as u64, dir)
    }

    #[test]
    fn kafka_s_last_entry_and_the_last_written_one_differ_where_zeros_follow() {
        let entries: Vec<TimeEntry> = (1..=5)
            .map(|n| TimeEntry { timestamp: Timestamp(n * 100), relative_offset: i32::try_from(n).unwrap() })
            .collect();
        let mut bytes = time_index::encode(&entries);
        let (trimmed, len, _dir) = file(&bytes);
        assert_eq!(last_time(trimmed.as_ref(), len).unwrap(), Some(Timestamp(500)));
        bytes.resize(12 * 1000 + 7, 0);
        let (full, len, _dir) = file(&bytes);
        assert_eq!(last_time(full.as_ref(), len).unwrap(), Some(Timestamp(0)));
        let written = last_written_time(full.as_ref(), len).unwrap();
        assert_eq!(written, Some(Timestamp(500)));
        let (empty, len, _dir) = file(&[]);
        assert_eq!(last_time(empty.as_ref(), len).unwrap(), None);
        assert_eq!(last_written_time(empty.as_ref(), len).unwrap(), None);
    }

    #[test]
    fn an_offset_index_of_zeros_points_to_the_start() {
        let entry = OffsetEntry { relative_offset: 49, position: 4604 };
        let mut bytes = Vec::new();
        entry.encode_into(&mut bytes);
        bytes.resize(8000, 0);
        let (index, len, _dir) = file(&bytes);
        let position = last_position_before(index.as_ref(), len, u64::MAX).unwrap();
        assert_eq!(position, Position(4604));
        let (index, len, _dir) = file(&[0; 80]);
        let position = last_position_before(index.as_ref(), len, u64::MAX).unwrap();
        assert_eq!(position, Position(0));
    }
}
