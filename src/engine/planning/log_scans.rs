//! Gets the scans of one partition's segments: from the cache, from other workers that read ahead, or from the disk.

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use super::log_driver::LogDriver;
use super::plan_spec::Reading;
use super::scan_cache::{ScanKey, lock};
use crate::disk::WindowBuffer;
use crate::engine::job::worker_pool::WorkerPool;
use crate::engine::read::log_reader::{LogReader, ReadFailure, Source};
use crate::engine::read::process_crash::SkippableSegment;
use crate::log::{FullReadReason, SegmentScan, Shortcut};
use crate::plan::recovery::ScanRequest;
use crate::terms::{FileError, Offset};

/// The work queue for planning: partition indexes, and scans that any worker may run.
pub(in crate::engine) type PlanPool = WorkerPool<usize, Arc<ScanTask>>;

/// The results that a scan must produce.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Depth {
    /// Check the batches and rebuild the indexes as Kafka would.
    Rebuild,
    /// Only check the batches.
    Batches,
}

impl Depth {
    fn scan(
        self,
        reader: &LogReader<'_>,
        source: Source<'_>,
        request: &ScanRequest,
        shortcut: Option<&Result<SkippableSegment, FullReadReason>>,
        buffer: &mut WindowBuffer,
    ) -> Result<SegmentScan, ReadFailure> {
        match self {
            Self::Rebuild => reader.scan(source, request, shortcut, buffer),
            Self::Batches => reader.scan_batches(source, request, buffer),
        }
    }
}

/// A queued scan of a segment that a partition's driver will need soon.
#[derive(Debug)]
pub(in crate::engine) struct ScanTask {
    dir: PathBuf,
    dir_index: usize,
    request: ScanRequest,
    shortcut: Option<Result<SkippableSegment, FullReadReason>>,
    depth: Depth,
    abandoned: Arc<AtomicBool>,
    result: Mutex<Option<Result<SegmentScan, ReadFailure>>>,
}

impl ScanTask {
    /// Runs the scan and stores the result for the driver that queued it.
    pub(in crate::engine) fn run(&self, reader: &LogReader<'_>, buffer: &mut WindowBuffer) {
        // A scan that panics must not leave its driver waiting.
        let mut guard = ResultGuard {
            task: self,
            result: Some(Err(ReadFailure::Unreadable(FileError::other("the scan of a segment crashed")))),
        };
        let unknown = AtomicU64::new(0);
        let counters = reader.context.dir(self.dir_index);
        let source = Source {
            dir: &self.dir,
            counter: counters.map_or(&unknown, |dir| &dir.bytes_done),
            abandoned: &self.abandoned,
        };
        guard.result = Some(self.depth.scan(reader, source, &self.request, self.shortcut.as_ref(), buffer));
    }

    fn take_result(&self) -> Option<Result<SegmentScan, ReadFailure>> {
        lock(&self.result).take()
    }
}

struct ResultGuard<'a> {
    task: &'a ScanTask,
    result: Option<Result<SegmentScan, ReadFailure>>,
}

impl Drop for ResultGuard<'_> {
    fn drop(&mut self) {
        *lock(&self.task.result) = self.result.take();
    }
}

/// The read-ahead scans of one partition: queued, running or finished.
pub(super) struct ScansAhead<'a> {
    driver: &'a LogDriver<'a>,
    depth: Depth,
    abandoned: Arc<AtomicBool>,
    tasks: HashMap<Offset, Arc<ScanTask>>,
}

impl<'a> ScansAhead<'a> {
    pub(super) fn new(driver: &'a LogDriver<'a>, depth: Depth) -> Self {
        Self { driver, depth, abandoned: Arc::default(), tasks: HashMap::new() }
    }

    /// Returns the scan for the first request, and queues the following ones.
    pub(super) fn scan(
        &mut self,
        requests: &[ScanRequest],
        source: Source<'_>,
        buffer: &mut WindowBuffer,
    ) -> Result<SegmentScan, ReadFailure> {
        let Some((first, later)) = requests.split_first() else {
            return Err(ReadFailure::Unreadable(FileError::other("empty request (a bug in krescue)")));
        };
        self.queue_later(later);
        let driver = self.driver;
        if let Some(rewrite) = driver.salvaged.and_then(|salvaged| salvaged.rewrite_of(&first.log.file)) {
            if self.depth == Depth::Batches {
                return self.read(first, source, buffer);
            }
            let scan = driver.scan_repaired(source, first, &rewrite.parts, buffer)?;
            return Ok(driver.reader.with_compared_indexes(source, first, scan));
        }
        let key = self.key(first);
        if self.is_cached(first)
            && let Some(scan) = driver.cache.scans.get(first.base_offset, &key)
        {
            source.counter.fetch_add(first.log.len, Ordering::Relaxed);
            return Ok(scan);
        }
        let scan = self.read(first, source, buffer)?;
        // A later plan may need every batch.
        let is_whole = !matches!(scan.shortcut, Some(Shortcut::Skipped(_)));
        if is_whole && (driver.reading == Reading::AsBoot || self.depth == Depth::Rebuild) {
            driver.cache.add_scan(key, &scan);
        }
        Ok(scan)
    }

    fn key(&self, request: &ScanRequest) -> ScanKey {
        match self.depth {
            Depth::Rebuild => ScanKey::Recovered(request.clone()),
            Depth::Batches => ScanKey::Verified(request.clone()),
        }
    }

    /// Checks whether an earlier scan answers a request. A verification reads the disk again.
    fn is_cached(&self, request: &ScanRequest) -> bool {
        let contents = self.driver.reader.contents;
        let scans = &self.driver.cache.scans;
        let is_usable = |scan: &SegmentScan| contents.accepts(&scan.offset_index) && contents.accepts(&scan.time_index);
        self.driver.reading == Reading::AsBoot
            && scans.view(request.base_offset, &self.key(request), is_usable) == Some(true)
    }

    /// Scans a segment, or waits for the worker that does.
    fn read(
        &mut self,
        first: &ScanRequest,
        source: Source<'_>,
        buffer: &mut WindowBuffer,
    ) -> Result<SegmentScan, ReadFailure> {
        let shortcut = self.driver.target.shortcut_for(first);
        // A piece of a split segment can have the same base offset as an earlier request.
        let task = self.tasks.remove(&first.base_offset);
        let Some(task) = task.filter(|task| task.request == *first) else {
            return self.depth.scan(self.driver.reader, source, first, shortcut, buffer);
        };
        let pool = self.driver.pool;
        let volume = self.driver.volume;
        if pool.dequeue_scan(volume, |other| Arc::ptr_eq(other, &task)).is_some() {
            return self.depth.scan(self.driver.reader, source, first, shortcut, buffer);
        }
        loop {
            if let Some(result) = task.take_result() {
                return result;
            }
            // Another worker is running this scan, so run one of the later ones in the meantime.
            match pool.dequeue_scan(volume, |other| self.is_ours(other)) {
                Some(other) => other.run(self.driver.reader, buffer),
                None => return pool.wait_for(|| task.take_result()),
            }
        }
    }

    fn queue_later(&mut self, later: &[ScanRequest]) {
        for request in later.iter().take(self.driver.ahead) {
            let known = self.tasks.get(&request.base_offset);
            if known.is_some_and(|task| task.request == *request) || self.is_cached(request) {
                continue;
            }
            let task = Arc::new(ScanTask {
                dir: self.driver.target.path(),
                dir_index: self.driver.target.dir_index,
                request: request.clone(),
                shortcut: self.driver.target.shortcut_for(request).cloned(),
                depth: self.depth,
                abandoned: Arc::clone(&self.abandoned),
                result: Mutex::new(None),
            });
            self.tasks.insert(request.base_offset, Arc::clone(&task));
            self.driver.pool.queue_scan(self.driver.volume, task);
        }
    }

    fn is_ours(&self, task: &Arc<ScanTask>) -> bool {
        Arc::ptr_eq(&task.abandoned, &self.abandoned)
    }
}

impl Drop for ScansAhead<'_> {
    /// Cancels the scans that are no longer needed, such as those after a truncation point.
    fn drop(&mut self) {
        self.abandoned.store(true, Ordering::Relaxed);
        let pool = self.driver.pool;
        let volume = self.driver.volume;
        while pool.dequeue_scan(volume, |other| self.is_ours(other)).is_some() {}
    }
}
