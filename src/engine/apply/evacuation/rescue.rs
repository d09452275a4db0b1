//! Copies the readable bytes of one file, and maps the others.

use std::ops::Range;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::disk::{DiskError, PAGE_BYTES, Piece, Storage};
use crate::engine::apply::log_failure::ApplyFailure;
use crate::engine::job::context::JobContext;
use crate::plan::evacuation::{GapMap, GapState};

/// Bytes that are copied between two checks for a stop request.
const CHUNK_BYTES: u64 = 8 << 20;
/// Bad sectors come in clusters. The first pass skips this much after an error, and twice as much after each further one.
const MIN_SKIP_BYTES: u64 = 64 << 10;
const MAX_SKIP_BYTES: u64 = 64 << 20;
/// The size of the read that a hang is blamed on.
const HUNG_BYTES: u64 = 1 << 20;
/// A longer run of bad sectors may mean that the disk is gone, so the first run does not give it up.
const MAX_BAD_RUN_BYTES: u64 = 1 << 20;

/// The copy of one file, which exists and has the length of its source.
pub(super) struct Rescue<'a> {
    pub(super) storage: &'a dyn Storage,
    pub(super) context: &'a JobContext,
    /// Counts the bytes that are copied or given up.
    pub(super) counter: &'a AtomicU64,
    pub(super) source: &'a Path,
    pub(super) copy: &'a Path,
    pub(super) map: &'a mut GapMap,
}

impl Rescue<'_> {
    /// Copies what can be read at once. It skips holes, and the surroundings of each error.
    pub(super) fn first_pass(&mut self, len: u64) -> Result<(), ApplyFailure> {
        let mut position = 0;
        let mut skip = MIN_SKIP_BYTES;
        for data in self.data_ranges(len) {
            self.count(data.start.saturating_sub(position));
            position = position.max(data.start);
            while position < data.end {
                let Some((at, error)) = self.copy(position..data.end)? else {
                    position = data.end;
                    break;
                };
                if error.is_hang() {
                    self.on_hang(at..len, &error, GapState::Postponed);
                    return Ok(());
                }
                skip = if at > position { MIN_SKIP_BYTES } else { MAX_SKIP_BYTES.min(2 * skip) };
                position = len.min(page_start(at) + skip);
                self.map.add(at..position, GapState::Skipped);
            }
        }
        self.count(len.saturating_sub(position));
        Ok(())
    }

    /// Narrows each gap to its bad sectors, and tries each of those twice.
    pub(super) fn retry(&mut self) -> Result<(), ApplyFailure> {
        let postponed = self.map.take(GapState::Postponed);
        for range in self.map.take(GapState::Skipped) {
            self.scrape(range, GapState::Postponed)?;
        }
        let bad = self.map.take(GapState::Bad);
        let given_up: u64 = bad.iter().map(|range| range.end - range.start).sum();
        let _ = (self.counter).try_update(Ordering::Relaxed, Ordering::Relaxed, |done| done.checked_sub(given_up));
        for range in bad.into_iter().chain(postponed) {
            self.scrape(range, GapState::Bad)?;
        }
        Ok(())
    }

    /// Copies every page of `range` that can be read. A hang or a long run of errors gives its range the state `worst`.
    fn scrape(&mut self, range: Range<u64>, worst: GapState) -> Result<(), ApplyFailure> {
        let mut position = range.start;
        let mut run_start = range.start;
        while let Some((at, error)) = self.copy(position..range.end)? {
            if error.is_hang() {
                self.on_hang(at..range.end, &error, worst);
                break;
            }
            if at > position {
                run_start = at;
            }
            if worst == GapState::Postponed && at - run_start >= MAX_BAD_RUN_BYTES {
                self.map.add(at..range.end, worst);
                break;
            }
            position = range.end.min(page_start(at) + PAGE_BYTES);
            self.map.add(at..position, GapState::Bad);
            self.count(position - at);
        }
        Ok(())
    }

    /// Blames the hang on the start of `range`, unless the disk was not even asked. The rest stays for the next run.
    fn on_hang(&mut self, range: Range<u64>, error: &DiskError, state: GapState) {
        let blamed = match error.position {
            _ if error.was_skipped() => range.start,
            Some(_) => range.end.min(range.start + HUNG_BYTES),
            // The file could not be opened.
            None => range.end,
        };
        self.map.add(range.start..blamed, state);
        self.map.add(blamed..range.end, GapState::Skipped);
    }

    /// Copies `range` up to the first failure of the source, and returns that with its position.
    fn copy(&self, range: Range<u64>) -> Result<Option<(u64, DiskError)>, ApplyFailure> {
        let mut from = range.start;
        while from < range.end {
            if self.context.is_cancelled() {
                return Err(ApplyFailure::Stopped);
            }
            let len = CHUNK_BYTES.min(range.end - from);
            let piece = Piece { from, len, to: from };
            match self.storage.copy_into(self.source, piece, self.copy) {
                Ok(()) => self.count(len),
                Err(error) if error.path == self.source && error.is_disk_failure() => {
                    let at = error.position.map_or(from, |position| position.0);
                    self.count(at - from);
                    return Ok(Some((at, error)));
                }
                Err(error) => return Err(error.into()),
            }
            from += len;
        }
        Ok(None)
    }

    /// Returns the parts of the file that are not holes. After an error, the rest counts as data.
    fn data_ranges(&self, len: u64) -> Vec<Range<u64>> {
        let file = (len > PAGE_BYTES).then(|| self.storage.open(self.source).ok());
        let mut ranges = Vec::new();
        let mut end = 0;
        while end < len
            && let Some(Some(file)) = &file
        {
            let start = match file.next_data(end) {
                Ok(Some(start)) => start,
                Ok(None) => return ranges,
                Err(_) => break,
            };
            end = file.data_end(start).ok().filter(|data_end| *data_end > start).unwrap_or(len);
            ranges.push(start.min(len)..end.min(len));
        }
        ranges.push(end.min(len)..len);
        ranges
    }

    fn count(&self, bytes: u64) {
        self.counter.fetch_add(bytes, Ordering::Relaxed);
    }
}

fn page_start(position: u64) -> u64 {
    position - position % PAGE_BYTES
}
