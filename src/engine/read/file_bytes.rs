//! Hashes and compares byte ranges of files, and detects zeros and holes.

use std::ops::Range;
use std::path::Path;

use ring::digest::{Context, SHA256};

use crate::disk::{DiskAction, DiskError, ReadAt, Storage};
use crate::format::zeros::are_zeros;
use crate::plan::hex;

const CHUNK_BYTES: usize = 256 << 10;
const BLOCK_BYTES: usize = 4096;

/// Returns the SHA-256 in lower-case hex of the range `from..until`, clipped to the end of the file.
pub(in crate::engine) fn hash_range(
    storage: &dyn Storage,
    path: &Path,
    from: u64,
    until: u64,
) -> Result<String, DiskError> {
    let file = storage.open(path)?;
    let mut hash = Context::new(&SHA256);
    let mut buffer = vec![0; CHUNK_BYTES];
    let mut position = from;
    while position < until {
        let read = read_chunk(&*file, path, &mut buffer, position, until)?;
        if read.is_empty() {
            break;
        }
        hash.update(read);
        position += read.len() as u64;
    }
    Ok(hex(hash.finish().as_ref()))
}

/// Checks whether the range `from..until` is all zeros. Holes are not read.
pub(in crate::engine) fn is_zeros(
    storage: &dyn Storage,
    path: &Path,
    from: u64,
    until: u64,
) -> Result<bool, DiskError> {
    let file = storage.open(path)?;
    // A small buffer is enough, because the first block of real data usually ends the search.
    let mut buffer = vec![0; BLOCK_BYTES];
    let mut position = from;
    loop {
        let next =
            file.next_data(position).map_err(|error| DiskError::new(DiskAction::Read, path, error).at(position))?;
        let Some(next) = next.filter(|next| *next < until) else {
            return Ok(true);
        };
        let read = read_chunk(&*file, path, &mut buffer, next, until)?;
        if !are_zeros(read) {
            return Ok(false);
        }
        if read.is_empty() {
            return Ok(true);
        }
        position = next + read.len() as u64;
    }
}

/// Returns the size of the hole at the end of a file of `len` bytes. It is 0 for a file of one block, and on file
/// systems that do not report holes.
pub(in crate::engine) fn trailing_hole_bytes(storage: &dyn Storage, path: &Path, len: u64) -> Result<u64, DiskError> {
    let data = data_ranges(storage, path, 0, len)?;
    Ok(len - data.last().map_or(0, |range| range.end))
}

/// Returns the parts of the range `from..until` that are not holes. A range of one block counts as data.
pub(in crate::engine) fn data_ranges(
    storage: &dyn Storage,
    path: &Path,
    from: u64,
    until: u64,
) -> Result<Vec<Range<u64>>, DiskError> {
    if until.saturating_sub(from) <= BLOCK_BYTES as u64 {
        return Ok(std::iter::once(from..until).collect());
    }
    let file = storage.open(path)?;
    let mut ranges = Vec::new();
    let mut end = from;
    while end < until {
        let failed = |error| DiskError::new(DiskAction::Read, path, error).at(end);
        let Some(data) = file.next_data(end).map_err(failed)?.filter(|start| *start < until) else {
            break;
        };
        end = file.data_end(data).map_err(failed)?.clamp(data + 1, until);
        ranges.push(data..end);
    }
    Ok(ranges)
}

/// Checks whether two files both have `len` equal bytes, each from its own start position.
pub(in crate::engine) fn have_same_bytes(
    storage: &dyn Storage,
    a: &Path,
    from_a: u64,
    b: &Path,
    from_b: u64,
    len: u64,
) -> Result<bool, DiskError> {
    let file_a = storage.open(a)?;
    let file_b = storage.open(b)?;
    let mut buffer_a = vec![0; CHUNK_BYTES];
    let mut buffer_b = vec![0; CHUNK_BYTES];
    let mut done = 0;
    while done < len {
        let chunk_a = read_chunk(&*file_a, a, &mut buffer_a, from_a + done, from_a + len)?;
        let chunk_b = read_chunk(&*file_b, b, &mut buffer_b, from_b + done, from_b + len)?;
        if chunk_a != chunk_b || chunk_a.is_empty() {
            return Ok(false);
        }
        done += chunk_a.len() as u64;
    }
    Ok(true)
}

/// Reads from `position` into `buffer`, but not past `until`.
fn read_chunk<'a>(
    file: &dyn ReadAt,
    path: &Path,
    buffer: &'a mut [u8],
    position: u64,
    until: u64,
) -> Result<&'a [u8], DiskError> {
    let left = usize::try_from(until.saturating_sub(position)).unwrap_or(usize::MAX);
    let size = left.min(buffer.len());
    let buffer = buffer.get_mut(..size).unwrap_or_default();
    let read =
        file.read_at(buffer, position).map_err(|error| DiskError::new(DiskAction::Read, path, error).at(position))?;
    Ok(buffer.get(..read).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::RealStorage;

    #[test]
    fn ranges_are_hashed_compared_and_checked_for_zeros() {
        let dir = tempfile::tempdir().unwrap();
        let a = dir.path().join("a");
        let b = dir.path().join("b");
        let mut bytes = vec![7; 5000];
        bytes.resize(1_000_000, 0);
        std::fs::write(&a, &bytes).unwrap();
        std::fs::write(&b, &bytes[100..]).unwrap();
        RealStorage.set_len(&a, 20 << 20).unwrap();
        let zeros = |from, until| is_zeros(&RealStorage, &a, from, until).unwrap();
        assert!(zeros(5000, 20 << 20));
        assert!(!zeros(4999, 20 << 20));
        assert!(zeros(2 << 20, 3 << 20));
        let same = |from_a, len| have_same_bytes(&RealStorage, &a, from_a, &b, 0, len).unwrap();
        assert!(same(100, 999_900));
        assert!(!same(101, 999_000));
        assert!(!same(100, 999_901), "one of them ends before");
        let hash = hash_range(&RealStorage, &b, 10, 4900).unwrap();
        assert_eq!(hash, crate::plan::sha256(&[7; 4890]));
    }
}
