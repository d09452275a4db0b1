//! Scans the batches that a running broker has appended to a segment.

use std::cell::Cell;
use std::sync::atomic::AtomicU64;

use nix::sys::resource::{UsageWho, getrusage};

use super::proof::{OpenSegment, ScannedPrefix};
use super::record::Evidence;
use crate::disk::{DiskAction, DiskError, ReadOptions, ReadRateLimiter, SegmentBytes, WindowBuffer};
use crate::format::record_batch::{BatchHeader, HEADER_LEN, MAGIC};
use crate::log::{Feed, SegmentParser as _, SegmentScanner};

/// A longer read leaves the page cache as it was. For a shorter one, finding that out costs more than it saves.
const LONG_READ_BYTES: u64 = 32 << 20;

/// How far after an invalid batch a valid one is searched.
const SEARCH_BYTES: u64 = 4 << 20;

/// The limits on a read while the broker is running.
pub(super) struct ReadLimits<'a> {
    pace: &'a ReadRateLimiter,
    charged: Cell<u64>,
    pub(super) stop: &'a dyn Fn() -> bool,
}

impl<'a> ReadLimits<'a> {
    pub(super) fn new(pace: &'a ReadRateLimiter, stop: &'a dyn Fn() -> bool) -> Self {
        Self { pace, charged: Cell::new(disk_read_bytes()), stop }
    }

    /// Waits until the rate allows the reads that have missed the page cache.
    fn wait(&self) {
        let total = disk_read_bytes();
        self.pace.acquire(total.saturating_sub(self.charged.replace(total)));
    }
}

/// The result of a read.
pub(super) enum Growth {
    /// The scanner holds only what is new.
    Batches(Box<ScannedPrefix>),
    /// No valid batch follows. Only zeros do in a preallocated segment.
    Nothing { is_preallocated: bool },
    /// An invalid batch follows, and the broker seems to have finished writing it.
    Invalid,
    /// The broker truncated the segment during the read.
    Truncated,
    /// A batch follows after which no scan can be saved, such as one of an old message format.
    Unsupported { is_corrupt: bool },
}

/// A batch's header and its place in the file.
#[derive(Clone, Copy)]
struct Anchor {
    start: u64,
    end: u64,
    header: [u8; HEADER_LEN],
}

impl Anchor {
    fn at(start: u64, bytes: &[u8]) -> Option<Self> {
        let size = BatchHeader::decode(bytes).filter(|header| header.magic == MAGIC)?.size();
        Some(Self { start, end: start + size, header: *bytes.first_chunk()? })
    }

    fn ending(prefix: &ScannedPrefix) -> Option<Self> {
        let header = &prefix.evidence.last_header;
        Self::at(prefix.position.checked_sub(BatchHeader::decode(header)?.size())?, header)
    }
}

/// The last two batches that the scanner has begun. The newer one may be incomplete.
struct Anchors {
    older: Option<Anchor>,
    newer: Option<Anchor>,
}

impl Anchors {
    /// Notes the batches that start before `until` in a window that starts at `at`.
    fn advance(&mut self, window: &[u8], at: u64, until: u64) -> Option<()> {
        while let Some(next) = Some(self.newer.map_or(0, |batch| batch.end)).filter(|start| *start < until) {
            let bytes = window.get(usize::try_from(next.checked_sub(at)?).ok()?..)?;
            self.older = self.newer.replace(Anchor::at(next, bytes)?);
        }
        Some(())
    }
}

/// Returns the bytes that the disks have read for this process, including readahead.
fn disk_read_bytes() -> u64 {
    let blocks = getrusage(UsageWho::RUSAGE_SELF).map_or(0, |usage| usage.block_reads());
    u64::try_from(blocks).unwrap_or(0).saturating_mul(512)
}

/// Reads on from a proved prefix, or from the start, up to the first invalid batch.
pub(super) fn read_growth(
    segment: OpenSegment<'_>,
    prefix: Option<&ScannedPrefix>,
    limits: &ReadLimits<'_>,
) -> Result<Growth, DiskError> {
    let place = segment.place;
    let len = segment.data_len;
    let from = prefix.map_or(0, |prefix| prefix.position);
    let fresh = || Some(SegmentScanner::summarizing(place.base_offset, len, place.limits));
    let Some(mut scanner) = prefix.map_or_else(fresh, |prefix| prefix.scanner.continued(len)) else {
        return Ok(Growth::Truncated);
    };
    let options = ReadOptions {
        pace: &ReadRateLimiter::unlimited(),
        keeps_cache: len - from > LONG_READ_BYTES,
        counter: &AtomicU64::new(0),
    };
    let mut buffer = WindowBuffer::default();
    let mut bytes = SegmentBytes::new(segment.opened.file, &place.path, len, &mut buffer, options);
    let mut anchors = Anchors { older: None, newer: prefix.and_then(Anchor::ending) };
    let mut needed = 0;
    while !(limits.stop)() {
        let at = scanner.position().0;
        let before = anchors.newer;
        let window = bytes.window(at, needed)?;
        let feed = scanner.feed(window);
        let is_followed = anchors.advance(window, at, scanner.position().0).is_some();
        // If the batch before a window is still there, the window does not continue another history of the log.
        if let Some(before) = before {
            let mut header = [0; HEADER_LEN];
            bytes.file().fill(&mut header, before.start).map_err(DiskError::of(DiskAction::Read, &place.path))?;
            if header != before.header {
                return Ok(Growth::Truncated);
            }
        }
        if bytes.shrank() {
            return Ok(Growth::Truncated);
        } else if !is_followed {
            return Ok(Growth::Unsupported { is_corrupt: false });
        }
        limits.wait();
        match feed {
            Feed::More { needed: more } if scanner.tail_search().is_none() => needed = more,
            _ => break,
        }
    }
    let position = scanner.resumable_position();
    if position == Some(from) {
        if scanner.has_rejected_whole_batch(segment.opened.version.len) || finds_later_batch(&mut scanner, &mut bytes)?
        {
            return Ok(Growth::Invalid);
        }
        return Ok(Growth::Nothing { is_preallocated: scanner.has_met_zeros() });
    }
    let mut begun = [anchors.newer, anchors.older].into_iter().flatten();
    let Some(last) = begun.find(|batch| Some(batch.end) == position) else {
        return Ok(Growth::Unsupported { is_corrupt: position.is_none() });
    };
    Ok(Growth::Batches(Box::new(ScannedPrefix {
        scanner,
        position: last.end,
        version: segment.opened.version,
        evidence: Evidence {
            mount: place.mount,
            last_header: last.header,
            snapshots: place.snapshots.clone(),
            high_watermark: place.high_watermark,
        },
    })))
}

/// Checks whether a valid batch follows the one at which the scan has stopped.
fn finds_later_batch(scanner: &mut SegmentScanner, bytes: &mut SegmentBytes<'_>) -> Result<bool, DiskError> {
    // Zeros are nearly always preallocated space, so they get one read.
    let end = scanner.position().0 + if scanner.has_met_zeros() { 1 } else { SEARCH_BYTES };
    let Some(tail) = scanner.tail_search() else {
        return Ok(false);
    };
    let mut needed = tail.first_need();
    while tail.position().0 < end && tail.report().good_batches == 0 && !bytes.shrank() {
        let window = bytes.window(tail.position().0, needed)?;
        let Feed::More { needed: more } = tail.feed(window) else {
            break;
        };
        needed = more;
    }
    Ok(tail.report().good_batches > 0)
}
