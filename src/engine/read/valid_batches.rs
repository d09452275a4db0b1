//! Remembers the headers of a segment's valid batches, so that a second walk need not read them.
//!
//! Neighboring headers differ in few bytes. Their differences are compressed column by column, to about 10 bytes each.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::format::record_batch::{BatchHeader, HEADER_LEN};

const RUN_BATCHES: usize = 512;
/// The memory for the runs of all threads. Further batches are read again.
const MAX_BYTES: usize = 48 << 20;
static HELD_BYTES: AtomicUsize = AtomicUsize::new(0);

/// Positions and headers, in ascending order.
type Headers = Vec<(u64, BatchHeader)>;

#[derive(Clone, Default)]
pub(in crate::engine) struct ValidBatches {
    runs: Vec<Arc<PackedRun>>,
    /// The adjacent batches after the last run.
    newest: Headers,
    /// The run that was looked at last.
    unpacked: Headers,
    /// The position after the last batch.
    end: u64,
}

impl ValidBatches {
    /// Adds a batch, unless it begins before the end of the last one.
    pub(super) fn push(&mut self, position: u64, header: &BatchHeader) {
        if position < self.end {
            return;
        }
        if position > self.end || self.newest.len() == RUN_BATCHES {
            self.runs.extend(PackedRun::of(&self.newest, self.end).map(Arc::new));
            self.newest.clear();
        }
        self.newest.push((position, *header));
        self.end = position + header.size();
    }

    #[inline]
    pub(super) fn get(&mut self, position: u64) -> Option<BatchHeader> {
        if position >= self.end {
            return None;
        }
        let at = self.runs.partition_point(|run| run.place.end <= position);
        let headers = match self.runs.get(at) {
            None => &self.newest,
            Some(run) if position < run.place.start => return None,
            Some(run) => {
                if self.unpacked.first().is_none_or(|batch| batch.0 != run.place.start) {
                    self.unpacked = run.unpack()?;
                }
                &self.unpacked
            }
        };
        let at = headers.binary_search_by_key(&position, |batch| batch.0).ok()?;
        headers.get(at).map(|batch| batch.1)
    }

    pub(in crate::engine) fn heap_bytes(&self) -> usize {
        let packed: usize = self.runs.iter().map(|run| run.bytes()).sum();
        packed + size_of_val(self.newest.as_slice()) + size_of_val(self.unpacked.as_slice())
    }
}

/// The headers of adjacent batches.
struct PackedRun {
    place: Range<u64>,
    packed: Box<[u8]>,
}

impl PackedRun {
    fn of(headers: &[(u64, BatchHeader)], end: u64) -> Option<Self> {
        if HELD_BYTES.load(Ordering::Relaxed) >= MAX_BYTES {
            return None;
        }
        let (start, _) = headers.first()?;
        let mut columns = vec![0; headers.len() * HEADER_LEN];
        let mut previous = [0; HEADER_LEN];
        for (mut at, (_, header)) in headers.iter().enumerate() {
            let bytes = header.encode();
            for (byte, before) in bytes.iter().zip(&previous) {
                *columns.get_mut(at)? = byte.wrapping_sub(*before);
                at += headers.len();
            }
            previous = bytes;
        }
        let run =
            Self { place: *start..end, packed: lz4_flex::block::compress_prepend_size(&columns).as_slice().into() };
        HELD_BYTES.fetch_add(run.bytes(), Ordering::Relaxed);
        Some(run)
    }

    fn unpack(&self) -> Option<Headers> {
        let columns = lz4_flex::block::decompress_size_prepended(&self.packed).ok()?;
        let count = columns.len() / HEADER_LEN;
        let mut bytes = [0_u8; HEADER_LEN];
        let mut position = self.place.start;
        let mut headers = Vec::with_capacity(count);
        for mut at in 0..count {
            for byte in &mut bytes {
                *byte = byte.wrapping_add(*columns.get(at)?);
                at += count;
            }
            let header = BatchHeader::decode(&bytes)?;
            headers.push((position, header));
            position += header.size();
        }
        Some(headers)
    }

    fn bytes(&self) -> usize {
        size_of::<Self>() + self.packed.len()
    }
}

impl Drop for PackedRun {
    fn drop(&mut self) {
        HELD_BYTES.fetch_sub(self.bytes(), Ordering::Relaxed);
    }
}
