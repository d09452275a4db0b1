//! Reads segment files and feeds them to the parsers in [`crate::log`].
//!
//! Planning does all its scans through `SegmentReader`, which can avoid reading in two ways. A *stored scan* is the
//! scanner's state from an earlier run. A *shortcut* skips most batches of a segment if only the broker's process
//! crashed. A `summarizing` scanner may keep a summary of the producer events in place of all of them.

use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use super::process_crash::SkippableSegment;
use crate::disk::{DiskError, ReadOptions, ReadRateLimiter, SegmentBytes, Storage, WindowBuffer};
use crate::engine::EngineError;
use crate::engine::job::context::JobContext;
use crate::engine::retention::read_index;
use crate::engine::store::contents::PlanContents;
use crate::engine::store::scans::{ScanStore, ScanWriter};
use crate::format::file_name::{FileKind, PartitionFile, segment_file_name};
use crate::format::offset_index::{self, OffsetEntry};
use crate::log::{
    Feed, FullReadReason, ProducerReplay, RebuiltIndex, ReplayedEvents, ScanStop, SegmentParser, SegmentScan,
    SegmentScanner, Shortcut,
};
use crate::plan::recovery::{ReplayRequest, ScanRequest, SegmentLocation};
use crate::terms::FileError;

const COMPARE_WINDOW_BYTES: usize = 64 << 10;

/// How many times in a row a parser may request bytes that it already received.
const MAX_STALLS: u32 = 16;

/// Why a file was not read to its end.
#[derive(Debug, Clone)]
pub(in crate::engine) enum ReadFailure {
    /// The job was cancelled, or the result is no longer needed.
    Cancelled,
    /// The file could not be read. The message has the file, the position and the cause.
    Unreadable(FileError),
    /// The disk could not read a part of a segment, which a salvage can skip. The message is as for `Unreadable`.
    BadSector(FileError),
}

impl ReadFailure {
    /// Returns the error of the file, or fails if the job was cancelled.
    pub(in crate::engine) fn into_file_error(self) -> Result<FileError, EngineError> {
        match self {
            Self::Cancelled => Err(EngineError::Cancelled),
            Self::Unreadable(cause) | Self::BadSector(cause) => Ok(cause),
        }
    }
}

impl From<DiskError> for ReadFailure {
    fn from(error: DiskError) -> Self {
        let name = error.path.file_name().and_then(|name| name.to_str());
        let is_segment = name.is_some_and(|name| PartitionFile::parse(name).is_log());
        if is_segment && error.source.raw_os_error() == Some(nix::libc::EIO) {
            Self::BadSector(error.to_file_error())
        } else {
            Self::Unreadable(error.to_file_error())
        }
    }
}

/// The state that all readers of one job share.
pub(in crate::engine) struct SegmentReader<'a> {
    pub(in crate::engine) storage: &'a dyn Storage,
    pub(in crate::engine) context: &'a JobContext,
    pub(in crate::engine) plan_contents: &'a PlanContents,
    pub(in crate::engine) rate_limit: &'a ReadRateLimiter,
    /// Whether a broker may be using the files: the page cache is left as it is, and files may change meanwhile.
    pub(in crate::engine) is_broker_running: bool,
    /// The stored scans. A reader whose `storage` shows other bytes than the disk must have none.
    pub(in crate::engine) stored_scans: Option<&'a ScanStore>,
}

/// The partition that a read belongs to.
#[derive(Debug, Clone, Copy)]
pub(in crate::engine) struct ReadSource<'a> {
    pub(in crate::engine) dir: &'a Path,
    pub(in crate::engine) bytes_read: &'a AtomicU64,
    /// Set once the result is no longer needed.
    pub(in crate::engine) is_abandoned: &'a AtomicBool,
}

impl<'a> ReadSource<'a> {
    /// Returns the source of reads that count toward no progress, and are never abandoned.
    pub(in crate::engine) fn without_progress(dir: &'a Path) -> Self {
        static UNUSED: AtomicU64 = AtomicU64::new(0);
        static NEVER: AtomicBool = AtomicBool::new(false);
        Self { dir, bytes_read: &UNUSED, is_abandoned: &NEVER }
    }

    /// Returns the source of reads that count toward the progress of the log dir `dir_index`.
    pub(in crate::engine) fn with_progress(dir: &'a Path, context: &'a JobContext, dir_index: usize) -> Self {
        let uncounted = Self::without_progress(dir);
        context
            .dir_counters(dir_index)
            .map_or(uncounted, |counters| Self { bytes_read: &counters.bytes_done, ..uncounted })
    }
}

impl SegmentReader<'_> {
    /// Scans a segment from where its stored scan ends, and compares its indexes with those on disk. Without a stored
    /// scan, it tries the `shortcut`.
    pub(in crate::engine) fn scan_with_indexes(
        &self,
        source: ReadSource<'_>,
        request: &ScanRequest,
        shortcut: Option<&Result<SkippableSegment, FullReadReason>>,
        buffer: &mut WindowBuffer,
    ) -> Result<SegmentScan, ReadFailure> {
        let mut scanner = SegmentScanner::summarizing(request.base_offset, request.log.len, request.limits);
        let writer = self.stored_scans.and_then(|scans| scans.resume(source.dir, request, &mut scanner));
        let stored_bytes = scanner.position().0;
        source.bytes_read.fetch_add(stored_bytes, Ordering::Relaxed);
        let shortcut = if stored_bytes == 0 { shortcut } else { None };
        let full_read_reason = match shortcut {
            Some(Ok(segment)) => match self.scan_skipping(source, request, segment, buffer) {
                Ok(scan) => return Ok(self.with_compared_indexes(source, request, scan)),
                Err(reason) => Some(reason),
            },
            Some(Err(reason)) => Some(*reason),
            None => None,
        };
        let mut scan = self.run_scanner(source, &request.log, scanner, writer, buffer)?;
        scan.shortcut = full_read_reason.map(Shortcut::Refused);
        Ok(self.with_compared_indexes(source, request, scan))
    }

    /// Scans only a sample and the end of a segment. The result is not stored, because the rest stays unchecked.
    fn scan_skipping(
        &self,
        source: ReadSource<'_>,
        request: &ScanRequest,
        segment: &SkippableSegment,
        buffer: &mut WindowBuffer,
    ) -> Result<SegmentScan, FullReadReason> {
        let path = source.dir.join(&request.log.file);
        let prefix = segment.skip_prefix(self.storage, source.dir, request)?;
        let uncounted = ReadSource { bytes_read: &AtomicU64::new(0), ..source };
        // After a failure the caller reads the whole segment, which meets the same failure and reports it.
        let scan = self
            .run_scanner(uncounted, &request.log, prefix.scanner, None, buffer)
            .or(Err(FullReadReason::DiskError))?;
        segment.check_scanned_end(&path, &scan)?;
        source.bytes_read.fetch_add(request.log.len, Ordering::Relaxed);
        // The ledger says why a stored scan was not used. That does not matter for a segment that was mostly skipped.
        if let Some(scans) = self.stored_scans {
            scans.ledger.note_skipped(&path);
        }
        Ok(SegmentScan { shortcut: Some(Shortcut::Skipped(prefix.skipped_bytes)), ..scan })
    }

    /// Completes the stored scan of a segment. Reads nothing and returns `None` if no scan of it can be stored.
    pub(in crate::engine) fn scan_if_storable(
        &self,
        source: ReadSource<'_>,
        request: &ScanRequest,
        buffer: &mut WindowBuffer,
    ) -> Result<Option<SegmentScan>, ReadFailure> {
        let mut scanner = SegmentScanner::summarizing(request.base_offset, request.log.len, request.limits);
        let writer = self.stored_scans.and_then(|scans| scans.resume(source.dir, request, &mut scanner));
        writer.map(|writer| self.run_scanner(source, &request.log, scanner, Some(writer), buffer)).transpose()
    }

    /// Reduces the memory that a scan's rebuilt indexes take. If the file on disk starts with the same bytes, only
    /// their length is kept. Any other index goes to `plan_contents`, which writes it to a file if memory is short.
    pub(in crate::engine) fn with_compared_indexes(
        &self,
        source: ReadSource<'_>,
        request: &ScanRequest,
        mut scan: SegmentScan,
    ) -> SegmentScan {
        // Keep the index bytes of a segment that will be split, because the split needs their entries.
        if matches!(scan.stop, ScanStop::OffsetOverflow { .. }) {
            return scan;
        }
        for (file, index) in
            [(&request.offset_index_file, &mut scan.offset_index), (&request.time_index_file, &mut scan.time_index)]
        {
            let path = file.as_ref().map(|file| source.dir.join(file));
            let RebuiltIndex::Bytes(bytes) = index else { continue };
            *index = if path.is_some_and(|path| bytes.is_empty() || self.begins_with(&path, bytes)) {
                RebuiltIndex::OnDisk { len: bytes.len() as u64 }
            } else {
                self.plan_contents.keep_index(std::mem::take(bytes))
            };
        }
        scan
    }

    /// Scans a segment whose indexes are not to be rebuilt.
    pub(in crate::engine) fn scan_batches_only(
        &self,
        source: ReadSource<'_>,
        request: &ScanRequest,
        buffer: &mut WindowBuffer,
    ) -> Result<SegmentScan, ReadFailure> {
        let mut scan = self.scan_and_check_index(source, request, buffer)?;
        scan.offset_index = RebuiltIndex::Bytes(Vec::new());
        scan.time_index = RebuiltIndex::Bytes(Vec::new());
        scan.producers = None;
        Ok(scan)
    }

    /// Scans a segment and checks the entries of its offset index. The rebuilt indexes stay in memory.
    pub(in crate::engine) fn scan_and_check_index(
        &self,
        source: ReadSource<'_>,
        request: &ScanRequest,
        buffer: &mut WindowBuffer,
    ) -> Result<SegmentScan, ReadFailure> {
        let mut scanner = SegmentScanner::summarizing(request.base_offset, request.log.len, request.limits);
        let index = segment_file_name(request.base_offset, FileKind::Index);
        // An unreadable or malformed index is reported by the separate index check.
        if let Ok(bytes) = read_index(self.storage, &source.dir.join(index)) {
            let is_entry = |entry: &OffsetEntry| entry.position > 0 || entry.relative_offset > 0;
            scanner.check_index(offset_index::decode(&bytes).take_while(is_entry).collect());
        }
        self.run_scanner(source, &request.log, scanner, None, buffer)
    }

    /// Feeds the rest of a segment to `scanner`, and saves its progress through `writer`, also after a cancellation. If
    /// a read from the start finds a sign of damage, the stored scans that it puts in doubt are deleted.
    fn run_scanner(
        &self,
        source: ReadSource<'_>,
        log: &SegmentLocation,
        mut scanner: SegmentScanner,
        mut writer: Option<ScanWriter<'_>>,
        buffer: &mut WindowBuffer,
    ) -> Result<SegmentScan, ReadFailure> {
        let before_read = |scanner: &mut SegmentScanner, bytes: &SegmentBytes<'_>| {
            if let Some(writer) = &mut writer {
                writer.on_progress(scanner);
            }
            // A preallocated segment ends in a hole of up to a gigabyte.
            if let Some(tail) = scanner.tail_search() {
                let end = bytes.hole_end(log.start + tail.position().0);
                let skipped = tail.skip_zeros(end.saturating_sub(log.start));
                source.bytes_read.fetch_add(skipped, Ordering::Relaxed);
            }
        };
        let reads_from_start = scanner.position().0 == 0;
        let feed_result = self.feed(source, log, &mut scanner, buffer, before_read);
        if let (Some(writer), Ok(()) | Err(ReadFailure::Cancelled)) = (&mut writer, &feed_result) {
            writer.save(&mut scanner);
        }
        feed_result?;
        let scan = scanner.finish();
        // Irregular means invalid bytes, offset gaps or a wrong index. An odd header has a bad magic or leader epoch.
        let casts_doubt = reads_from_start && (scan.is_irregular() || scan.signs.has_odd_header);
        if casts_doubt && let Some(scans) = self.stored_scans {
            scans.discard_contradicted(&source.dir.join(&log.file), &scan, writer.is_some());
        }
        Ok(scan)
    }

    /// Reads what the batches of a segment change in the producer state.
    pub(in crate::engine) fn replay_producers(
        &self,
        source: ReadSource<'_>,
        request: &ReplayRequest,
        buffer: &mut WindowBuffer,
    ) -> Result<ReplayedEvents, ReadFailure> {
        let replay = ProducerReplay::new(request.from, request.to, request.log.len, request.search);
        Ok(self.run_parser(source, &request.log, replay, buffer)?.finish())
    }

    /// Feeds a parser with a segment's bytes until it is done, and returns it.
    pub(in crate::engine) fn run_parser<P: SegmentParser>(
        &self,
        source: ReadSource<'_>,
        log: &SegmentLocation,
        mut parser: P,
        buffer: &mut WindowBuffer,
    ) -> Result<P, ReadFailure> {
        self.feed(source, log, &mut parser, buffer, |_, _| ())?;
        Ok(parser)
    }

    /// Feeds a parser with a segment's bytes. `before_read` may move it forward.
    fn feed<P: SegmentParser>(
        &self,
        source: ReadSource<'_>,
        log: &SegmentLocation,
        parser: &mut P,
        buffer: &mut WindowBuffer,
        mut before_read: impl FnMut(&mut P, &SegmentBytes<'_>),
    ) -> Result<(), ReadFailure> {
        let path = source.dir.join(&log.file);
        let len = log.start + log.len;
        let options =
            ReadOptions { pace: self.rate_limit, keeps_cache: self.is_broker_running, counter: source.bytes_read };
        let file = self.storage.open(&path)?;
        let mut bytes = SegmentBytes::new(file, &path, len, buffer, options);
        let mut needed = 0;
        let mut stalls = 0;
        loop {
            if self.context.is_cancelled() || source.is_abandoned.load(Ordering::Relaxed) {
                return Err(ReadFailure::Cancelled);
            }
            before_read(parser, &bytes);
            let position = parser.position().0;
            let window = bytes.window(log.start + position, needed)?;
            let window_len = window.len();
            let feed = parser.feed(window);
            if bytes.shrank() && !self.is_broker_running {
                return Err(ReadFailure::Unreadable(FileError::other(format!(
                    "{} shrank from {len} bytes during the scan: another process is changing it",
                    path.display()
                ))));
            }
            let Feed::More { needed: needed_next } = feed else {
                return Ok(());
            };
            // A parser may switch phases without advancing, but only a few times.
            stalls = if parser.position().0 == position && needed_next <= window_len { stalls + 1 } else { 0 };
            if stalls > MAX_STALLS {
                let text =
                    format!("{}: no progress at byte {} (a bug in krescue)", path.display(), log.start + position);
                return Err(ReadFailure::Unreadable(FileError::other(text)));
            }
            needed = needed_next;
        }
    }

    /// Checks whether a file starts with `bytes`. A read error counts as a mismatch.
    fn begins_with(&self, path: &Path, bytes: &[u8]) -> bool {
        let Ok(file) = self.storage.open(path) else {
            return false;
        };
        if file.opened_len().is_ok_and(|len| len < bytes.len() as u64) {
            return false;
        }
        let mut window = vec![0; COMPARE_WINDOW_BYTES.min(bytes.len())];
        let mut position = 0;
        for chunk in bytes.chunks(COMPARE_WINDOW_BYTES) {
            let window = window.get_mut(..chunk.len()).unwrap_or_default();
            if !matches!(file.fill(window, position), Ok(read) if read == chunk.len()) || window != chunk {
                return false;
            }
            position += chunk.len() as u64;
        }
        true
    }
}
