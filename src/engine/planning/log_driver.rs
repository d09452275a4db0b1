//! Drives one partition's recovery state machine, and performs the reads that it requests.

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use super::log_damage::{ReadFor, ScannedDamage};
use super::log_target::LogTarget;
use super::log_verify;
use super::plan_spec::Reading;
use crate::disk::WindowBuffer;
use crate::engine::job::worker_pool::WorkerPool;
use crate::engine::read::dir_facts::read_whole;
use crate::engine::read::log_reader::{LogReader, ReadFailure, Source};
use crate::engine::{EngineError, JobEvent};
use crate::log::{Finding, FindingCode, OffsetIndexSearch, ScanStop, SegmentScan, Severity};
use crate::plan::recovery::{Need, Recovery, ScanRequest};
use crate::plan::{PartitionPlan, Verdict};
use crate::terms::{Offset, limits};

/// The work queue for planning: partition indexes, and scans that any worker may run.
pub(in crate::engine) type PlanPool = WorkerPool<usize, Arc<ScanTask>>;

/// The results that a scan must produce.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Depth {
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
        buffer: &mut WindowBuffer,
    ) -> Result<SegmentScan, ReadFailure> {
        match self {
            Self::Rebuild => reader.scan(source, request, buffer),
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
            result: Some(Err(ReadFailure::Unreadable(
                "the scan of a segment crashed".to_owned(),
            ))),
        };
        let unknown = AtomicU64::new(0);
        let counters = reader.context.dir(self.dir_index);
        let source = Source {
            dir: &self.dir,
            counter: counters.map_or(&unknown, |dir| &dir.bytes_done),
            abandoned: &self.abandoned,
        };
        guard.result = Some(self.depth.scan(reader, source, &self.request, buffer));
    }

    fn take_result(&self) -> Option<Result<SegmentScan, ReadFailure>> {
        self.result
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take()
    }
}

struct ResultGuard<'a> {
    task: &'a ScanTask,
    result: Option<Result<SegmentScan, ReadFailure>>,
}

impl Drop for ResultGuard<'_> {
    fn drop(&mut self) {
        *self
            .task
            .result
            .lock()
            .unwrap_or_else(PoisonError::into_inner) = self.result.take();
    }
}

/// Plans one partition.
pub(in crate::engine) struct LogDriver<'a> {
    pub(in crate::engine) reader: &'a LogReader<'a>,
    pub(in crate::engine) target: &'a LogTarget,
    pub(in crate::engine) pool: &'a PlanPool,
    /// The index of the partition's volume in the work queue.
    pub(in crate::engine) volume: usize,
    /// How many later segments are queued for other workers; 0 disables read-ahead.
    pub(in crate::engine) ahead: usize,
    pub(in crate::engine) reading: Reading,
}

impl LogDriver<'_> {
    /// Returns the partition's plan. An unreadable partition gets a plan without steps.
    pub(in crate::engine) fn plan(
        &self,
        damage: &mut ScannedDamage,
        buffer: &mut WindowBuffer,
    ) -> Result<PartitionPlan, EngineError> {
        let dir = self.target.path();
        let (unknown, wanted) = (AtomicU64::new(0), AtomicBool::new(false));
        let counters = self.reader.context.dir(self.target.dir_index);
        let source = Source {
            dir: &dir,
            counter: counters.map_or(&unknown, |dir| &dir.bytes_done),
            abandoned: &wanted,
        };
        let mut plan = match self.recover(source, damage, buffer) {
            Ok(plan) => plan,
            Err(failure) => {
                let cause = damage.add_failure(failure, None)?;
                return Ok(self.target.untouched(Verdict::Unreadable { cause }));
            }
        };
        if self.reading == Reading::Everything {
            self.read_the_rest(source, &mut plan, damage, buffer)?;
        } else {
            self.check_log_end(source, &plan, damage, buffer)?;
        }
        Ok(plan)
    }

    /// Scans the active segment of a cleanly stopped log if its end differs from the recovery point as one flipped bit would.
    ///
    /// After a clean stop, Kafka takes the log end offset from the last batch's header and checks nothing.
    fn check_log_end(
        &self,
        source: Source<'_>,
        plan: &PartitionPlan,
        damage: &mut ScannedDamage,
        buffer: &mut WindowBuffer,
    ) -> Result<(), EngineError> {
        let inputs = &self.target.inputs;
        let ends = plan.log_end_offset.zip(inputs.recovery_point);
        let is_suspect = inputs.is_clean()
            && inputs.truncation.is_none()
            && ends.is_some_and(|(end, flushed)| end.0.abs_diff(flushed.0).is_power_of_two());
        let Some(&(base, len)) = self.target.segments.last().filter(|_| is_suspect) else {
            return Ok(());
        };
        let request = self.target.scan_of(base, len);
        self.expect_bytes(len);
        match self.reader.scan_batches(source, &request, buffer) {
            Ok(scan) => damage.add(self.target, &request, &scan, ReadFor::Verification),
            Err(ReadFailure::Cancelled) => return Err(EngineError::Cancelled),
            // Startup does not read these bytes, so the plan stays valid. `verify` reports the error.
            Err(ReadFailure::Unreadable(_) | ReadFailure::BadSector(_)) => {}
        }
        Ok(())
    }

    /// Verifies the segments that startup would not read.
    fn read_the_rest(
        &self,
        source: Source<'_>,
        plan: &mut PartitionPlan,
        damage: &mut ScannedDamage,
        buffer: &mut WindowBuffer,
    ) -> Result<(), EngineError> {
        let mut ahead = self.scans_ahead(Depth::Batches);
        let requests = log_verify::requests(self.target, plan);
        let mut rest = requests.as_slice();
        let mut epochs = None;
        while let Some((request, later)) = rest.split_first() {
            match ahead.scan(rest, source, buffer) {
                Ok(scan) => {
                    self.emit_segment(&scan);
                    damage.add(self.target, request, &scan, ReadFor::Verification);
                    // A running broker adds epochs while its active segment is scanned.
                    if epochs.is_none() || later.is_empty() {
                        epochs = log_verify::read_epochs(self.reader, self.target);
                    }
                    damage.has_signs |= log_verify::take_scan(
                        self.reader,
                        self.target,
                        plan,
                        &scan,
                        epochs.as_deref(),
                    );
                }
                Err(failure) => {
                    let file = &request.log.file;
                    let cause = damage.add_failure(failure, Some(file))?;
                    let finding = Finding::new(FindingCode::Unreadable, Severity::Fatal, cause);
                    plan.findings.push(finding.file(file.clone()));
                }
            }
            rest = later;
        }
        Ok(())
    }

    fn scans_ahead(&self, depth: Depth) -> ScansAhead<'_> {
        ScansAhead {
            driver: self,
            depth,
            abandoned: Arc::new(AtomicBool::new(false)),
            tasks: HashMap::new(),
        }
    }

    /// Adds bytes to the progress total that the initial estimate did not include.
    fn expect_bytes(&self, bytes: u64) {
        if let Some(counters) = self.reader.context.dir(self.target.dir_index) {
            counters.bytes_total.fetch_add(bytes, Ordering::Relaxed);
        }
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

    fn recover(
        &self,
        source: Source<'_>,
        damage: &mut ScannedDamage,
        buffer: &mut WindowBuffer,
    ) -> Result<PartitionPlan, ReadFailure> {
        let target = self.target;
        let mut ahead = self.scans_ahead(Depth::Rebuild);
        let mut recovery = Recovery::new(
            target.dir_name.clone(),
            target.entries.clone(),
            target.inputs.clone(),
        )
        .tiered(target.is_tiered)
        .protecting_acknowledged(target.protects_acknowledged)
        .with_proof(target.proof)
        .reading_ahead(self.ahead);
        loop {
            match recovery.next() {
                Need::Read { file } => {
                    let path = source.dir.join(&file);
                    let bytes = match read_whole(
                        self.reader.storage,
                        &path,
                        limits::PRODUCER_SNAPSHOT.bytes(),
                    ) {
                        Ok(bytes) => Some(bytes),
                        Err(error) if error.is_not_found() => None,
                        Err(error) => return Err(error.into()),
                    };
                    recovery.supply_file(&file, bytes);
                }
                Need::Scan(requests) => {
                    let scan = ahead.scan(&requests, source, buffer)?;
                    self.emit_segment(&scan);
                    if let Some(request) = requests.first() {
                        damage.add(target, request, &scan, ReadFor::Recovery);
                    }
                    recovery.supply_scan(scan);
                }
                Need::Replay(request) => {
                    self.expect_bytes(request.log.len);
                    let replayed = self.reader.replay(source, &request, buffer)?;
                    recovery.supply_replay(&request, replayed);
                }
                Need::Walk(request) => {
                    let walked = self.reader.walk(source, &request, buffer)?;
                    recovery.supply_walk(&request, walked);
                }
                Need::Cut(request) => {
                    self.expect_bytes(request.log.len);
                    let found = self.reader.cut(source, &request, buffer)?;
                    recovery.supply_cut(&request, found);
                }
                Need::Lookup(request) => {
                    let path = source.dir.join(&request.file);
                    let bytes = read_whole(
                        self.reader.storage,
                        &path,
                        limits::PRODUCER_SNAPSHOT.bytes(),
                    )?;
                    let len = usize::try_from(request.len).unwrap_or(usize::MAX);
                    let bytes = bytes.get(..len).unwrap_or(&bytes);
                    let index = OffsetIndexSearch::new(bytes, request.base_offset);
                    recovery.supply_lookup(&request, index.lookup(request.offset));
                }
                Need::Split(request) => {
                    self.expect_bytes(request.log.len);
                    let split = self.reader.split(source, &request, buffer)?;
                    recovery.supply_split(&request, split);
                }
                Need::Done => return Ok(recovery.finish_plan()),
            }
        }
    }
}

/// The read-ahead scans of one partition: queued, running or finished.
struct ScansAhead<'a> {
    driver: &'a LogDriver<'a>,
    depth: Depth,
    abandoned: Arc<AtomicBool>,
    tasks: HashMap<Offset, Arc<ScanTask>>,
}

impl ScansAhead<'_> {
    /// Returns the scan for the first request, and queues the following ones.
    fn scan(
        &mut self,
        requests: &[ScanRequest],
        source: Source<'_>,
        buffer: &mut WindowBuffer,
    ) -> Result<SegmentScan, ReadFailure> {
        let Some((first, later)) = requests.split_first() else {
            return Err(ReadFailure::Unreadable(
                "empty request (a bug in krescue)".to_owned(),
            ));
        };
        self.queue_later(later);
        // A piece of a split segment can have the same base offset as an earlier request.
        let task = self.tasks.remove(&first.base_offset);
        let Some(task) = task.filter(|task| task.request == *first) else {
            return self.depth.scan(self.driver.reader, source, first, buffer);
        };
        let (pool, volume) = (self.driver.pool, self.driver.volume);
        if pool
            .dequeue_scan(volume, |other| Arc::ptr_eq(other, &task))
            .is_some()
        {
            return self.depth.scan(self.driver.reader, source, first, buffer);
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
            if known.is_some_and(|task| task.request == *request) {
                continue;
            }
            let task = Arc::new(ScanTask {
                dir: self.driver.target.path(),
                dir_index: self.driver.target.dir_index,
                request: request.clone(),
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
        let (pool, volume) = (self.driver.pool, self.driver.volume);
        while pool
            .dequeue_scan(volume, |other| self.is_ours(other))
            .is_some()
        {}
    }
}
