//! Reads a file sequentially, in windows, through one reused buffer.
//!
//! Reads use `pread`. Mapping the file would turn a bad sector, or a concurrent truncation by the broker, into SIGBUS.

use std::cell::Cell;
use std::io;
use std::path::Path;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering};

use memmap2::MmapMut;

use super::error::{DiskAction, DiskError};
use super::rate_limit::ReadRateLimiter;
use super::storage::ReadAt;

/// The default window size in bytes: large enough to amortize the system call, small enough for the L2 cache.
pub(crate) const WINDOW_BYTES: usize = 256 << 10;
/// The page cache is inspected and evicted in chunks of this many bytes.
const CACHE_CHUNK: u64 = 8 << 20;

/// The page size that the buffer is aligned to, in bytes.
const PAGE: usize = 4096;

/// A page-aligned read buffer that one thread reuses from file to file.
///
/// The buffer is anonymous memory, mapped on first use; no file is ever mapped. Each byte has the same offset within a
/// page as in the file, because some processors copy six times slower when the two offsets differ by a few bytes.
#[derive(Debug, Default)]
pub struct WindowBuffer(Option<MmapMut>);

thread_local! {
    /// This thread's last buffer. Mapping and unmapping a new one for each partition would stall all other threads.
    static SPARE: Cell<Option<MmapMut>> = const { Cell::new(None) };
}

impl Drop for WindowBuffer {
    fn drop(&mut self) {
        if let Some(map) = self.0.take().filter(|map| map.len() == WINDOW_BYTES + PAGE) {
            // This fails only while the thread ends.
            let _ = SPARE.try_with(|spare| spare.set(Some(map)));
        }
    }
}

impl WindowBuffer {
    #[inline]
    fn bytes(&self) -> &[u8] {
        self.0.as_deref().unwrap_or_default()
    }

    #[inline]
    fn bytes_mut(&mut self) -> &mut [u8] {
        self.0.as_deref_mut().unwrap_or_default()
    }
}

/// The rate limit, cache policy and progress counter for reading a file.
#[derive(Debug, Clone, Copy)]
pub struct ReadOptions<'a> {
    /// The limit on bytes read per second.
    pub pace: &'a ReadRateLimiter,
    /// Whether the page cache is left as it was found.
    pub keeps_cache: bool,
    /// Counts the bytes read.
    pub counter: &'a AtomicU64,
}

impl ReadOptions<'static> {
    /// Returns the options of a read that has no rate limit and shows no progress of its own.
    pub(crate) fn unlimited(keeps_cache: bool) -> Self {
        static NO_LIMIT: LazyLock<ReadRateLimiter> = LazyLock::new(ReadRateLimiter::unlimited);
        static UNUSED_COUNTER: AtomicU64 = AtomicU64::new(0);
        Self { pace: &NO_LIMIT, keeps_cache, counter: &UNUSED_COUNTER }
    }
}

/// Reads one file from front to back, and hands out its bytes one window at a time.
pub struct SegmentBytes<'a> {
    file: Box<dyn ReadAt>,
    path: &'a Path,
    /// The number of bytes to read. The file may grow beyond it meanwhile.
    len: u64,
    buffer: &'a mut WindowBuffer,
    /// The file position of the first valid byte in the buffer. `filled` counts the valid bytes.
    start: u64,
    filled: usize,
    /// The size of the next window, unless the caller needs more.
    next_window_len: usize,
    shrank: bool,
    options: ReadOptions<'a>,
    /// For each chunk of the file, whether it was cached before the first read. It is empty without `keeps_cache`.
    was_cached: Vec<bool>,
    evicted_up_to: u64,
}

impl<'a> SegmentBytes<'a> {
    /// Creates a reader of the first `len` bytes of `file`.
    pub fn new(
        file: Box<dyn ReadAt>,
        path: &'a Path,
        len: u64,
        buffer: &'a mut WindowBuffer,
        options: ReadOptions<'a>,
    ) -> Self {
        if len > WINDOW_BYTES as u64 {
            file.advise_sequential();
        }
        let was_cached = if options.keeps_cache { cached_chunks(file.as_ref(), len) } else { Vec::new() };
        Self {
            file,
            path,
            len,
            buffer,
            start: 0,
            filled: 0,
            next_window_len: WINDOW_BYTES,
            shrank: false,
            options,
            was_cached,
            evicted_up_to: 0,
        }
    }

    /// Starts with a window of one page and doubles it up to [`WINDOW_BYTES`]. This suits callers that need only a
    /// header or two from each of thousands of files.
    #[must_use]
    pub(crate) fn with_growing_window(mut self) -> Self {
        self.next_window_len = PAGE;
        self
    }

    /// Returns the bytes from `position`: at least `needed`, unless the file ends earlier.
    ///
    /// A read error gives the position of the first unreadable byte.
    pub fn window(&mut self, position: u64, needed: usize) -> Result<&[u8], DiskError> {
        self.discard_before(position);
        let rest = usize::try_from(self.len.saturating_sub(position)).unwrap_or(usize::MAX);
        let min_len = needed.min(rest);
        if self.filled < min_len || self.filled == 0 {
            self.fill(min_len.max(self.next_window_len).min(rest), min_len)?;
            self.next_window_len = WINDOW_BYTES.min(self.next_window_len * 2);
        }
        let first = self.buffer_start();
        Ok(self.buffer.bytes().get(first..first + self.filled).unwrap_or_default())
    }

    /// Prepares for another pass from the start of the file, after which the page cache is restored too.
    pub(crate) fn rewind(&mut self) {
        self.evict_before(self.start + self.filled as u64);
        self.start = 0;
        self.filled = 0;
        self.evicted_up_to = 0;
    }

    /// Returns the end of the hole at `position`, or `position` if no hole is known there.
    pub(crate) fn hole_end(&self, position: u64) -> u64 {
        let data = self.file.next_data(position);
        let end = data.and_then(|start| start.map_or_else(|| self.file.file_len(), Ok));
        end.unwrap_or(position).min(self.len)
    }

    /// Returns the file, for a read that must not come from the buffer.
    pub(crate) fn file(&self) -> &dyn ReadAt {
        self.file.as_ref()
    }

    /// Returns whether the file ended before its `len` bytes.
    pub(crate) fn shrank(&self) -> bool {
        self.shrank
    }

    /// Moves the buffered bytes from `position` to the start of the buffer, or discards everything if `position` is not
    /// buffered.
    fn discard_before(&mut self, position: u64) {
        let skip = position.checked_sub(self.start).and_then(|skip| usize::try_from(skip).ok());
        let first = self.buffer_start();
        self.start = position;
        match skip.filter(|skip| *skip < self.filled) {
            Some(skip) => {
                let kept = first + skip..first + self.filled;
                self.filled -= skip;
                let first = self.buffer_start();
                self.buffer.bytes_mut().copy_within(kept, first);
            }
            None => self.filled = 0,
        }
    }

    /// Returns the buffer index of the first valid byte, which equals its offset within a page of the file.
    fn buffer_start(&self) -> usize {
        usize::try_from(self.start % PAGE as u64).unwrap_or(0)
    }

    /// Makes the buffer hold `size` bytes, keeping its valid bytes. Shrinks a buffer that one large batch has enlarged.
    fn reserve(&mut self, size: usize) -> io::Result<()> {
        // Untouched pages cost nothing, so even a small read maps a whole window.
        let needed = size.max(WINDOW_BYTES) + PAGE;
        let capacity = self.buffer.bytes().len();
        if capacity < needed || (capacity > 4 * WINDOW_BYTES && size <= WINDOW_BYTES) {
            let valid = self.buffer_start()..self.buffer_start() + self.filled;
            let spare = SPARE.take().filter(|map| map.len() == needed);
            let mut map = spare.map_or_else(|| MmapMut::map_anon(needed), Ok)?;
            if let (Some(new), Some(old)) = (map.get_mut(valid.clone()), self.buffer.bytes().get(valid)) {
                new.copy_from_slice(old);
            }
            self.buffer.0 = Some(map);
        }
        Ok(())
    }

    /// Reads until the buffer has `size` valid bytes. A read error counts only if it comes before `min_len` of them.
    fn fill(&mut self, size: usize, min_len: usize) -> Result<(), DiskError> {
        self.reserve(size).map_err(|error| DiskError::new(DiskAction::Read, self.path, error))?;
        let first = self.buffer_start();
        while self.filled < size {
            let at = self.start + self.filled as u64;
            let space = self.buffer.bytes_mut().get_mut(first + self.filled..first + size).unwrap_or_default();
            self.options.pace.acquire(space.len() as u64);
            match self.file.read_at(space, at) {
                Ok(0) => {
                    self.shrank = true;
                    break;
                }
                Ok(read) => {
                    self.filled += read;
                    self.options.counter.fetch_add(read as u64, Ordering::Relaxed);
                }
                // The needed bytes were read, and the caller may never reach the unreadable ones.
                Err(_) if self.filled >= min_len && self.filled > 0 => break,
                Err(error) => return Err(DiskError::new(DiskAction::Read, self.path, error).at(at)),
            }
        }
        // Only whole chunks are evicted while the reader is still in the file.
        self.evict_before(self.start - self.start % CACHE_CHUNK);
        Ok(())
    }

    /// Evicts the chunks before `position` from the page cache, unless they were cached before the first read.
    fn evict_before(&mut self, position: u64) {
        while self.evicted_up_to < position {
            let chunk = usize::try_from(self.evicted_up_to / CACHE_CHUNK).unwrap_or(usize::MAX);
            if self.was_cached.get(chunk) == Some(&false) {
                self.file.drop_cached(self.evicted_up_to, CACHE_CHUNK);
            }
            self.evicted_up_to += CACHE_CHUNK;
        }
    }
}

impl Drop for SegmentBytes<'_> {
    fn drop(&mut self) {
        self.evict_before(self.start + self.filled as u64);
    }
}

/// Returns for each chunk whether it is cached. Call it before the first read, whose readahead fills the cache.
fn cached_chunks(file: &dyn ReadAt, len: u64) -> Vec<bool> {
    (0..len.div_ceil(CACHE_CHUNK))
        .map(|chunk| file.is_cached(chunk * CACHE_CHUNK, CACHE_CHUNK))
        // If the kernel cannot report it, evict nothing: the broker may need those pages.
        .map(|cached| cached.unwrap_or(true))
        .collect()
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::*;

    /// A file with known contents and an optional unreadable position. It records cache evictions.
    struct Fake {
        len: u64,
        bad: Option<u64>,
        dropped: &'static Mutex<Vec<u64>>,
    }

    fn byte_at(position: u64) -> u8 {
        u8::try_from(position % 251).unwrap()
    }

    impl ReadAt for Fake {
        fn read_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize> {
            if self.bad == Some(position) {
                return Err(io::Error::from_raw_os_error(5));
            }
            let end = self.bad.filter(|bad| *bad > position).unwrap_or(self.len).min(self.len);
            let count = buffer.len().min(usize::try_from(end.saturating_sub(position)).unwrap());
            for (place, byte) in buffer[..count].iter_mut().enumerate() {
                *byte = byte_at(position + place as u64);
            }
            Ok(count)
        }

        fn file_len(&self) -> io::Result<u64> {
            Ok(self.len)
        }

        fn is_cached(&self, position: u64, _len: u64) -> Option<bool> {
            Some(position == CACHE_CHUNK)
        }

        fn drop_cached(&self, position: u64, _len: u64) {
            self.dropped.lock().unwrap().push(position);
        }
    }

    fn fake(len: u64, bad: Option<u64>) -> Fake {
        Fake { len, bad, dropped: Box::leak(Box::default()) }
    }

    fn with<R>(file: Fake, len: u64, run: impl FnOnce(&mut SegmentBytes<'_>) -> R) -> R {
        let counter = AtomicU64::new(0);
        let pace = ReadRateLimiter::unlimited();
        let manner = ReadOptions { pace: &pace, keeps_cache: true, counter: &counter };
        let mut buffer = WindowBuffer::default();
        let mut bytes = SegmentBytes::new(Box::new(file), Path::new("f"), len, &mut buffer, manner);
        run(&mut bytes)
    }

    #[test]
    fn growing_windows_begin_with_a_page_and_keep_what_was_not_used() {
        let len = 4 * WINDOW_BYTES as u64;
        let counter = AtomicU64::new(0);
        let pace = ReadRateLimiter::unlimited();
        let manner = ReadOptions { pace: &pace, keeps_cache: false, counter: &counter };
        let file = Box::new(fake(len, None));
        let mut buffer = WindowBuffer::default();
        let mut bytes = SegmentBytes::new(file, Path::new("f"), len, &mut buffer, manner).with_growing_window();
        let mut position = 7;
        for kib in [4, 8, 16, 32, 64, 128, 256, 256] {
            let window = bytes.window(position, 61).unwrap();
            assert!(window.iter().copied().eq((position..position + kib * 1024).map(byte_at)));
            position += kib * 1024 - 30;
        }
    }

    #[test]
    fn windows_carry_their_tail_and_grow_to_what_is_needed() {
        let len = 3 * WINDOW_BYTES as u64 + 7;
        with(fake(len, None), len, |bytes| {
            assert_eq!(bytes.window(0, 1).unwrap().len(), WINDOW_BYTES);
            let position = WINDOW_BYTES as u64 - 10;
            let window = bytes.window(position, 2 * WINDOW_BYTES).unwrap();
            assert_eq!(window.len(), 2 * WINDOW_BYTES);
            assert!(window.iter().enumerate().all(|(place, byte)| *byte == byte_at(position + place as u64)));
            let last = bytes.window(len - 5, 100).unwrap();
            assert_eq!(last.len(), 5);
            assert!(bytes.window(len, 0).unwrap().is_empty());
        });
    }

    #[test]
    fn a_window_has_the_same_page_offset_as_in_the_file() {
        let len = 12 * WINDOW_BYTES as u64;
        with(fake(len, None), len, |bytes| {
            // The buffer is mapped, enlarged, and then shrunk with valid bytes in it.
            for (position, needed) in [(7, 1), (PAGE - 1, 8 * WINDOW_BYTES), (8 * WINDOW_BYTES + 100, WINDOW_BYTES)] {
                let window = bytes.window(position as u64, needed).unwrap();
                assert_eq!(window.as_ptr().addr() % PAGE, position % PAGE);
                assert!(window.len() >= needed);
                let expected = (position as u64..).map(byte_at).take(window.len());
                assert!(window.iter().copied().eq(expected));
            }
            assert_eq!(bytes.buffer.bytes().len(), WINDOW_BYTES + PAGE);
        });
    }

    #[test]
    fn a_read_error_has_its_position_and_follows_the_readable_prefix() {
        with(fake(100_000, Some(8192)), 100_000, |bytes| {
            assert_eq!(bytes.window(0, 61).unwrap().len(), 8192);
            let error = bytes.window(8000, 1000).unwrap_err();
            assert_eq!(error.position, Some(crate::terms::Position(8192)));
        });
    }

    #[test]
    fn a_file_that_shrank_gives_a_short_window_and_is_flagged() {
        with(fake(1000, None), 5000, |bytes| {
            assert_eq!(bytes.window(0, 2000).unwrap().len(), 1000);
            assert!(bytes.shrank());
        });
    }

    #[test]
    fn only_what_was_not_cached_before_is_dropped() {
        let len = 3 * CACHE_CHUNK;
        let file = fake(len, None);
        let dropped = file.dropped;
        with(file, len, |bytes| {
            let mut position = 0;
            while position < len {
                position += bytes.window(position, 1).unwrap().len() as u64;
            }
        });
        assert_eq!(*dropped.lock().unwrap(), [0, 2 * CACHE_CHUNK]);
    }
}
