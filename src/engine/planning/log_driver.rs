//! Plans one partition's recovery. `Recovery` is a state machine that reproduces Kafka's startup without any I/O, and
//! the `LogDriver` performs the reads that it requests. A *scan* checks the batches of a segment, and a *replay*
//! collects only what they change in the producer state.
//!
//! A scan comes from the cache, from other workers that read ahead, or from the disk. A *stored scan* is one from an
//! earlier run. A *shortcut* lets a scan skip most batches if only the broker's process crashed. `Reading::AsBoot`
//! reads what Kafka's startup reads, and `Reading::Everything` verifies the other segments too.

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use super::log_damage::{ScanReason, ScannedDamage};
use super::log_target::LogTarget;
use super::log_verify;
use super::plan_spec::Reading;
use super::scan_cache::{PartitionCache, ScanKey};
use crate::disk::WindowBuffer;
use crate::engine::job::worker_pool::WorkerPool;
use crate::engine::read::dir_facts::read_whole;
use crate::engine::read::log_reader::{ReadFailure, ReadSource, SegmentReader};
use crate::engine::read::process_crash::SkippableSegment;
use crate::engine::read::segment_file::{SegmentFile, read_epoch_checkpoint};
use crate::engine::{EngineError, JobEvent, lock};
use crate::log::{
    CutSearch, Finding, FindingCode, FullReadReason, NextOffsetWalk, OffsetIndexSearch, ReplayedEvents, ScanStop,
    SegmentScan, Severity, Shortcut, SplitWalk, may_correct,
};
use crate::plan::PartitionPlan;
use crate::plan::recovery::{Need, Recovery, ReplayRequest, ScanRequest};
use crate::plan::salvage::{RewritePart, Salvage};
use crate::terms::{FileError, Offset, limits};

pub(in crate::engine) struct LogDriver<'a> {
    pub(in crate::engine) reader: &'a SegmentReader<'a>,
    pub(in crate::engine) target: &'a LogTarget,
    pub(in crate::engine) pool: &'a PlanPool,
    pub(in crate::engine) volume_index: usize,
    /// How many later segments are queued for other workers; 0 disables read-ahead.
    pub(in crate::engine) scans_ahead: usize,
    pub(in crate::engine) reading: Reading,
    pub(in crate::engine) cache: &'a PartitionCache,
    /// The planned repair of damaged batches, if `reader` shows its result in place of the files on disk.
    pub(in crate::engine) planned_salvage: Option<&'a Salvage>,
}

impl LogDriver<'_> {
    /// Returns the partition's plan, and notes in `damage` what the scans find. An unreadable one gets no steps.
    pub(in crate::engine) fn plan_recovery(
        &self,
        damage: &mut ScannedDamage,
        buffer: &mut WindowBuffer,
    ) -> Result<PartitionPlan, EngineError> {
        let dir = self.target.path();
        let source = ReadSource::with_progress(&dir, self.reader.context, self.target.dir_index);
        let mut plan = match self.run_recovery(source, damage, buffer) {
            Ok(plan) => plan,
            Err(failure) => {
                let cause = damage.add_failure(failure, None)?;
                return Ok(damage.unreadable_plan(self.target, cause));
            }
        };
        if self.reading == Reading::Everything {
            self.verify_unscanned_segments(source, &mut plan, damage, buffer)?;
        } else {
            self.scan_if_end_is_suspect(ReadSource::without_progress(&dir), &plan, damage, buffer)?;
        }
        Ok(plan)
    }

    /// Scans the active segment of a cleanly stopped log if its end offset and its recovery point differ by a power of
    /// two, which suggests a flipped bit.
    ///
    /// After a clean stop, Kafka takes the log end offset from the last batch's header and checks nothing.
    fn scan_if_end_is_suspect(
        &self,
        source: ReadSource<'_>,
        plan: &PartitionPlan,
        damage: &mut ScannedDamage,
        buffer: &mut WindowBuffer,
    ) -> Result<(), EngineError> {
        let inputs = &self.target.inputs;
        // `is_clean` means a clean shutdown, and `truncation` is one that the operator has requested.
        let ends = plan.log_end_offset.zip(inputs.recovery_point);
        let suggests_bit_flip = ends.is_some_and(|(end, point)| end.0.abs_diff(point.0).is_power_of_two());
        if !inputs.is_clean() || inputs.truncation.is_some() || !suggests_bit_flip {
            return Ok(());
        }
        let Some(&(base, len)) = self.target.segments.last() else {
            return Ok(());
        };
        let request = self.target.scan_request(base, len);
        let mut scans = ReadAheadScans::new(self, ScanDepth::BatchesOnly);
        match scans.scan(std::slice::from_ref(&request), source, buffer) {
            Ok(scan) => damage.add_scan(self.target, &request, &scan, ScanReason::Verification),
            Err(ReadFailure::Cancelled) => return Err(EngineError::Cancelled),
            // Startup does not read these bytes, so the plan stays valid. `verify` reports the error.
            Err(ReadFailure::Unreadable(_) | ReadFailure::BadSector(_)) => {}
        }
        Ok(())
    }

    /// Scans the segments that startup would not read, and adds their findings to `plan`.
    fn verify_unscanned_segments(
        &self,
        source: ReadSource<'_>,
        plan: &mut PartitionPlan,
        damage: &mut ScannedDamage,
        buffer: &mut WindowBuffer,
    ) -> Result<(), EngineError> {
        let mut scans = ReadAheadScans::new(self, ScanDepth::BatchesOnly);
        let requests = log_verify::unscanned_segment_requests(self.target, plan);
        let mut rest = requests.as_slice();
        let mut epochs = None;
        while let Some((request, later)) = rest.split_first() {
            match scans.scan(rest, source, buffer) {
                Ok(scan) => {
                    self.emit_segment(&scan);
                    damage.add_scan(self.target, request, &scan, ScanReason::Verification);
                    // A running broker adds epochs while its active segment is scanned.
                    if epochs.is_none() || later.is_empty() {
                        epochs = read_epoch_checkpoint(self.reader.storage, source.dir, limits::INDEX);
                    }
                    damage.has_damage_signs |=
                        log_verify::add_scan_to_plan(self.reader, self.target, plan, &scan, epochs.as_deref());
                }
                Err(failure) => {
                    let file = &request.log.file;
                    let cause = damage.add_failure(failure, Some(file))?;
                    let finding = Finding::of_error(FindingCode::Unreadable, Severity::Fatal, &cause);
                    plan.findings.push(finding.file(file.clone()));
                }
            }
            rest = later;
        }
        Ok(())
    }

    /// Returns a segment's producer events from the cache, from a stored scan, or from the disk.
    fn replay(
        &self,
        source: ReadSource<'_>,
        request: &ReplayRequest,
        buffer: &mut WindowBuffer,
    ) -> Result<ReplayedEvents, ReadFailure> {
        // The cache and the stored scans describe the file on disk, and not its repaired form.
        if self.planned_salvage.is_some_and(|salvaged| salvaged.rewrite_of(&request.log.file).is_some()) {
            return self.reader.replay_producers(source, request, buffer);
        }
        let replays = &self.cache.replays;
        let start = request.from.offset;
        if let Some(cached) = replays.get(start, request) {
            return Ok(cached);
        }
        let replayed = match self.replay_by_scan(source, request, buffer)? {
            Some(replayed) => replayed,
            None => self.reader.replay_producers(source, request, buffer)?,
        };
        let bytes = size_of_val(replayed.events.as_slice());
        replays.insert(start, request.clone(), &replayed, bytes);
        Ok(replayed)
    }

    /// Answers the replay of a whole, intact segment with its scan, which is stored for the recovery and later runs.
    fn replay_by_scan(
        &self,
        source: ReadSource<'_>,
        request: &ReplayRequest,
        buffer: &mut WindowBuffer,
    ) -> Result<Option<ReplayedEvents>, ReadFailure> {
        let full_scan = self.target.scan_request(request.from.offset, request.log.len);
        let is_whole =
            full_scan.log == request.log && request.from.position.0 == 0 && self.target.inputs.truncation.is_none();
        if !is_whole || self.reading != Reading::AsBoot {
            return Ok(None);
        }
        // Kafka's replay can end elsewhere than the scan if the segment has compressed messages of magic 0 or 1
        // (`wrappers`), or offsets that go back. An odd header has an unknown magic or a falling leader epoch.
        let is_intact = |scan: &SegmentScan| {
            scan.stop == ScanStop::EndOfFile
                && scan.wrappers == 0
                && !scan.goes_back
                && !scan.signs.has_odd_header
                && request.to.is_none_or(|to| to.offset >= scan.next_offset)
        };
        let scan = self.reader.scan_if_storable(source, &full_scan, buffer)?;
        let Some(events) = scan.filter(is_intact).and_then(|scan| scan.producers) else {
            return Ok(None);
        };
        // Kafka finds the end of a replay through the offset index, and fails if that is wrong. An empty replay from
        // `to` to `to` makes the same lookup, and shows whether it fails.
        let search = |from| self.reader.replay_producers(source, &ReplayRequest { from, ..request.clone() }, buffer);
        let fatal = request.to.map(search).transpose()?.and_then(|replay| replay.fatal);
        Ok(Some(ReplayedEvents { events, fatal }))
    }

    /// Scans a segment that `reader` shows as `parts`, unless that was done before. Its indexes are not compared.
    pub(in crate::engine) fn scan_repaired(
        &self,
        source: ReadSource<'_>,
        request: &ScanRequest,
        parts: &[RewritePart],
        buffer: &mut WindowBuffer,
    ) -> Result<SegmentScan, ReadFailure> {
        let key = ScanKey::Repaired {
            parts: parts.iter().map(RewritePart::without_bytes).collect(),
            len: request.log.len,
            limits: request.limits,
        };
        if let Some(cached) = self.cache.scans.get(request.base_offset, &key) {
            return Ok(cached);
        }
        let scan = self.reader.scan_and_check_index(source, request, buffer)?;
        self.cache.add_scan(key, &scan);
        Ok(scan)
    }

    /// Checks whether a segment ends in acknowledged records that are lost for good: no other replica is known to have
    /// them, no valid batch follows, and the checksum cannot correct the damaged bytes.
    fn is_tail_beyond_repair(
        &self,
        source: ReadSource<'_>,
        request: &ScanRequest,
        scan: &SegmentScan,
    ) -> Result<bool, ReadFailure> {
        let target = self.target;
        let end = scan.next_offset;
        let mut other_ends = target.inputs.replicas.iter().flat_map(|replicas| &replicas.ends);
        // `protects_acknowledged` makes a truncation below the high watermark wait for the operator's decision. With
        // `has_named_repair`, the operator has already chosen a repair or a copy to take batches from.
        let needs_decision = target.protects_acknowledged
            && !target.has_named_repair
            && Some(end) < target.inputs.high_watermark
            && other_ends.all(|(_, other)| *other <= end);
        let no_valid_batch_follows = scan.tail.as_ref().is_some_and(|tail| !tail.may_hold_good_batches());
        // `producer_end` counts only batches of magic 2. `log.start` is above 0 for a piece of a split segment.
        let follows_old_format = scan.batches > 0 && scan.producer_end != Some(end);
        let can_judge = !follows_old_format && request.log.start == 0 && !self.reader.is_broker_running;
        if !needs_decision || !no_valid_batch_follows || !can_judge {
            return Ok(false);
        }
        if scan.tail.as_ref().is_some_and(|tail| tail.all_zero) {
            return Ok(true);
        }
        let path = source.dir.join(&request.log.file);
        let mut file = SegmentFile::open(self.reader.storage, &path, request.log.len)?.failing_at_bad_sectors();
        let is_lost = !may_correct(&mut file, scan.valid_up_to.0..request.log.len);
        file.check_reads()?;
        Ok(is_lost)
    }

    fn emit_segment(&self, scan: &SegmentScan) {
        // An intact segment is not logged, because a broker can have a million of them.
        if scan.stop != ScanStop::EndOfFile {
            tracing::trace!(
                target: "engine",
                base_offset = scan.base_offset.0, len = scan.file_len, valid_up_to = scan.valid_up_to.0,
                stop = ?scan.stop,
                "A segment scan stopped early"
            );
        }
        self.reader.context.emit(JobEvent::Segment {
            log_dir: self.target.log_dir.clone(),
            dir_name: self.target.dir_name.clone(),
            base_offset: scan.base_offset,
            bytes: scan.file_len,
        });
    }

    /// Runs the state machine to its end: performs each read that it asks for, and supplies the result. Every segment
    /// scan is also added to `damage`.
    fn run_recovery(
        &self,
        source: ReadSource<'_>,
        damage: &mut ScannedDamage,
        buffer: &mut WindowBuffer,
    ) -> Result<PartitionPlan, ReadFailure> {
        let target = self.target;
        let mut scans = ReadAheadScans::new(self, ScanDepth::RebuildIndexes);
        // The progress total includes only the segment scans, whose size is known from the listing.
        let uncounted = ReadSource::without_progress(source.dir);
        let mut recovery = Recovery::new(target.dir_name.clone(), target.entries.clone(), target.inputs.clone())
            .with_scans_ahead(self.scans_ahead);
        recovery.is_tiered = target.is_tiered;
        recovery.protects_acknowledged = target.protects_acknowledged;
        recovery.leader_proof = target.leader_proof;
        loop {
            match recovery.next() {
                Need::Read(file) => {
                    let path = source.dir.join(&file);
                    let bytes = match read_whole(self.reader.storage, &path, limits::PRODUCER_SNAPSHOT.bytes()) {
                        Ok(bytes) => Some(bytes),
                        Err(error) if error.is_not_found() => None,
                        Err(error) => return Err(error.into()),
                    };
                    recovery.supply_file(file, bytes);
                }
                Need::Scan(requests) => {
                    let base = requests.first().map(|request| request.base_offset);
                    let scan = scans.scan(&requests, source, buffer);
                    let scan = scan.inspect_err(|_| damage.mark_suspect(base))?;
                    damage.has_damage_signs |= self.reading == Reading::Everything
                        && log_verify::contradicts_epochs_or_snapshot(self.reader, target, &scan);
                    self.emit_segment(&scan);
                    if let Some(request) = requests.first() {
                        damage.add_scan(target, request, &scan, ScanReason::Recovery);
                        if self.is_tail_beyond_repair(source, request, &scan)? {
                            // No repair can restore these bytes, so truncating them needs no decision.
                            recovery.supply_lost_tail(&request.log.file);
                        }
                    }
                    recovery.supply_scan(scan);
                }
                Need::Replay(request) => {
                    let replayed = self.replay(uncounted, &request, buffer)?;
                    recovery.supply_replay(request, replayed);
                }
                // Reads batch headers from an index entry on, to find the offset after them.
                Need::Walk(request) => {
                    let walk = NextOffsetWalk::new(request.lookup, request.log.len, request.search, request.until);
                    let walk = self.reader.run_parser(uncounted, &request.log, walk, buffer)?;
                    recovery.supply_walk(request, walk.finish());
                }
                // Finds the byte position at which a segment is truncated to the target offset.
                Need::Cut(request) => {
                    let from = (request.from, request.timestamps_from);
                    let search = CutSearch::new(request.log.len, request.target, from, request.search);
                    let search = self.reader.run_parser(uncounted, &request.log, search, buffer)?;
                    recovery.supply_cut(request, search.finish());
                }
                Need::Lookup(request) => {
                    let path = source.dir.join(&request.file);
                    let bytes = read_whole(self.reader.storage, &path, limits::PRODUCER_SNAPSHOT.bytes())?;
                    let len = usize::try_from(request.len).unwrap_or(usize::MAX);
                    let bytes = bytes.get(..len).unwrap_or(&bytes);
                    let position = OffsetIndexSearch::new(bytes, request.base_offset).lookup(request.offset);
                    recovery.supply_lookup(request, position);
                }
                // Finds where Kafka would split a segment whose offsets overflow its index.
                Need::Split(request) => {
                    let walk = SplitWalk::new(request.log.len, request.limits, request.indexing);
                    let walk = self.reader.run_parser(uncounted, &request.log, walk, buffer)?;
                    recovery.supply_split(request, walk.finish());
                }
                Need::Done => return Ok(recovery.finish_plan()),
            }
        }
    }
}

/// The work queue for planning: partition indexes, and scans that any worker may run.
pub(in crate::engine) type PlanPool = WorkerPool<usize, Arc<ScanTask>>;

/// What a scan does besides checking the batches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ScanDepth {
    RebuildIndexes,
    BatchesOnly,
}

impl ScanDepth {
    fn scan(
        self,
        reader: &SegmentReader<'_>,
        source: ReadSource<'_>,
        request: &ScanRequest,
        shortcut: Option<&Result<SkippableSegment, FullReadReason>>,
        buffer: &mut WindowBuffer,
    ) -> Result<SegmentScan, ReadFailure> {
        match self {
            Self::RebuildIndexes => reader.scan_with_indexes(source, request, shortcut, buffer),
            Self::BatchesOnly => reader.scan_batches_only(source, request, buffer),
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
    depth: ScanDepth,
    abandoned: Arc<AtomicBool>,
    result: Mutex<Option<Result<SegmentScan, ReadFailure>>>,
}

impl ScanTask {
    /// Runs the scan and stores the result for the driver that queued it.
    pub(in crate::engine) fn run(&self, reader: &SegmentReader<'_>, buffer: &mut WindowBuffer) {
        // A scan that panics must not leave its driver waiting.
        let mut guard = ResultGuard {
            task: self,
            result: Some(Err(ReadFailure::Unreadable(FileError::other("the scan of a segment crashed")))),
        };
        let counted = ReadSource::with_progress(&self.dir, reader.context, self.dir_index);
        let source = ReadSource { is_abandoned: &self.abandoned, ..counted };
        guard.result = Some(self.depth.scan(reader, source, &self.request, self.shortcut.as_ref(), buffer));
    }

    fn take_result(&self) -> Option<Result<SegmentScan, ReadFailure>> {
        lock(&self.result).take()
    }
}

/// Stores its result in the task when it is dropped, also by a panic.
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
struct ReadAheadScans<'a> {
    driver: &'a LogDriver<'a>,
    depth: ScanDepth,
    abandoned: Arc<AtomicBool>,
    tasks: HashMap<Offset, Arc<ScanTask>>,
}

impl<'a> ReadAheadScans<'a> {
    fn new(driver: &'a LogDriver<'a>, depth: ScanDepth) -> Self {
        Self { driver, depth, abandoned: Arc::default(), tasks: HashMap::new() }
    }

    /// Returns the scan for the first request, and queues the following ones.
    fn scan(
        &mut self,
        requests: &[ScanRequest],
        source: ReadSource<'_>,
        buffer: &mut WindowBuffer,
    ) -> Result<SegmentScan, ReadFailure> {
        let Some((first, later)) = requests.split_first() else {
            return Err(ReadFailure::Unreadable(FileError::other("empty request (a bug in krescue)")));
        };
        self.queue_for_workers(later);
        let driver = self.driver;
        if let Some(rewrite) = driver.planned_salvage.and_then(|salvaged| salvaged.rewrite_of(&first.log.file)) {
            if self.depth == ScanDepth::BatchesOnly {
                return self.scan_or_wait(first, source, buffer);
            }
            let scan = driver.scan_repaired(source, first, &rewrite.parts, buffer)?;
            return Ok(driver.reader.with_compared_indexes(source, first, scan));
        }
        let key = self.cache_key(first);
        if self.is_cached(first)
            && let Some(scan) = driver.cache.scans.get(first.base_offset, &key)
        {
            source.bytes_read.fetch_add(first.log.len, Ordering::Relaxed);
            return Ok(scan);
        }
        let scan = self.scan_or_wait(first, source, buffer)?;
        // A scan that skipped batches is not cached, because a later plan may need every batch. Of a verification, only
        // the scans that Kafka's recovery makes too are cached.
        let is_whole = !matches!(scan.shortcut, Some(Shortcut::Skipped(_)));
        if is_whole && (driver.reading == Reading::AsBoot || self.depth == ScanDepth::RebuildIndexes) {
            driver.cache.add_scan(key, &scan);
        }
        Ok(scan)
    }

    fn cache_key(&self, request: &ScanRequest) -> ScanKey {
        match self.depth {
            ScanDepth::RebuildIndexes => ScanKey::Recovered(request.clone()),
            ScanDepth::BatchesOnly => ScanKey::Verified(request.clone()),
        }
    }

    /// Checks whether an earlier scan answers a request, and this plan has access to the indexes that it rebuilt. Only
    /// `Reading::AsBoot` takes scans from the cache, because a verification must read the disk again.
    fn is_cached(&self, request: &ScanRequest) -> bool {
        let contents = self.driver.reader.plan_contents;
        let scans = &self.driver.cache.scans;
        let is_usable = |scan: &SegmentScan| {
            contents.can_reuse_index(&scan.offset_index) && contents.can_reuse_index(&scan.time_index)
        };
        self.driver.reading == Reading::AsBoot
            && scans.with_value(request.base_offset, &self.cache_key(request), is_usable) == Some(true)
    }

    fn scan_or_wait(
        &mut self,
        request: &ScanRequest,
        source: ReadSource<'_>,
        buffer: &mut WindowBuffer,
    ) -> Result<SegmentScan, ReadFailure> {
        let shortcut = self.driver.target.shortcut_for(request);
        // A piece of a split segment can have the same base offset as an earlier request.
        let task = self.tasks.remove(&request.base_offset);
        let task = task.filter(|task| task.request == *request);
        let LogDriver { pool, volume_index, .. } = *self.driver;
        // A task that is still in the queue is taken out of it, and this thread does the scan.
        let started = task.filter(|task| pool.dequeue_scan(volume_index, |other| Arc::ptr_eq(other, task)).is_none());
        let Some(task) = started else {
            return self.depth.scan(self.driver.reader, source, request, shortcut, buffer);
        };
        loop {
            if let Some(result) = task.take_result() {
                return result;
            }
            // Another worker is running this scan, so run one of the later ones in the meantime.
            match pool.dequeue_scan(volume_index, |other| self.has_queued(other)) {
                Some(other) => other.run(self.driver.reader, buffer),
                None => return pool.wait_for(|| task.take_result()),
            }
        }
    }

    fn queue_for_workers(&mut self, later: &[ScanRequest]) {
        for request in later.iter().take(self.driver.scans_ahead) {
            let queued = self.tasks.get(&request.base_offset);
            if queued.is_some_and(|task| task.request == *request) || self.is_cached(request) {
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
            self.driver.pool.queue_scan(self.driver.volume_index, task);
        }
    }

    /// Checks whether `task` is one of these scans, which all share one `abandoned` flag.
    fn has_queued(&self, task: &Arc<ScanTask>) -> bool {
        Arc::ptr_eq(&task.abandoned, &self.abandoned)
    }
}

impl Drop for ReadAheadScans<'_> {
    /// Cancels the scans that are no longer needed, such as those after a truncation point.
    fn drop(&mut self) {
        self.abandoned.store(true, Ordering::Relaxed);
        let LogDriver { pool, volume_index, .. } = *self.driver;
        while pool.dequeue_scan(volume_index, |other| self.has_queued(other)).is_some() {}
    }
}
