//! Measures startup progress in one log dir.

use std::collections::{BTreeMap, HashMap};

use crate::observe::server_log::{Boot, BootPhase, DoneLog};
use crate::terms::Order;

use super::cpu_sharing::DirShare;
use super::estimator::{BATCH_COST, Estimator, RemainingWork, SMALL_PARTITION_BYTES, Sample};
use super::log_bytes::{LogBytes, as_float};
use super::report::BootProgress;
use super::threads::ThreadReads;

/// The assumed bytes read per segment byte while the batch size is unknown.
const READS_PER_BYTE: f64 = 1.004;
/// The bytes that must be recovered before the measured read ratio is trusted.
const MEASURABLE: u64 = 64 << 20;
/// An upper bound for the recovery threads of one log dir.
pub(super) const MAX_THREADS: usize = 256;

/// One recovery thread of a log dir.
#[derive(Debug, Clone, Copy, Default)]
struct Lane {
    /// The estimated bytes that the thread read for its finished partitions.
    done_reads: u64,
    /// `done_reads` plus the bytes read of its current partition, according to the server log.
    logged: u64,
    /// The estimated bytes to read for its current segment.
    current: u64,
}

/// The progress of one log dir and its recovery threads.
#[derive(Debug)]
pub(super) struct DirMeter {
    pub(super) path: String,
    pub(super) logs: Vec<LogBytes>,
    pub(super) by_name: HashMap<String, usize>,
    is_done: Vec<bool>,
    done_logs: u64,
    done_bytes: u64,
    done_cost: f64,
    lanes: Vec<Lane>,
    /// The measured bytes read per estimated byte.
    ratio: f64,
    /// The bytes read of each partition in progress, by index into `logs`. They never decrease.
    pub(super) in_progress: BTreeMap<usize, u64>,
    bytes_done: u64,
    estimator: Estimator,
    pub(super) progress: BootProgress,
}

impl DirMeter {
    pub(super) fn new(path: &str) -> Self {
        Self {
            path: path.to_owned(),
            logs: Vec::new(),
            by_name: HashMap::new(),
            is_done: Vec::new(),
            done_logs: 0,
            done_bytes: 0,
            done_cost: 0.0,
            lanes: Vec::new(),
            ratio: 1.0,
            in_progress: BTreeMap::new(),
            bytes_done: 0,
            estimator: Estimator::default(),
            progress: BootProgress::default(),
        }
    }

    pub(super) fn add(&mut self, log: LogBytes) {
        self.by_name.insert(log.name.clone(), self.logs.len());
        self.logs.push(log);
        self.is_done.push(false);
    }

    /// Computes the total after all partitions were added.
    pub(super) fn begin(&mut self) {
        self.progress.bytes_total = self.logs.iter().map(LogBytes::bytes).sum();
    }

    /// Drops the partitions: the dir was shut down cleanly, so Kafka recovers none.
    fn mark_clean(&mut self) {
        self.logs.clear();
        self.by_name.clear();
        self.is_done.clear();
        self.progress.bytes_total = 0;
    }

    fn lane(&mut self, lane: usize) -> Option<&mut Lane> {
        // Missing lines in the server log could otherwise create thousands of lanes.
        if lane < MAX_THREADS && self.lanes.len() <= lane {
            self.lanes.resize(lane + 1, Lane::default());
        }
        self.lanes.get_mut(lane)
    }

    pub(super) fn finish(&mut self, done: &DoneLog) {
        let at = self.by_name.get(&done.name).or_else(|| self.by_name.get(&done.partition));
        let Some(at) = at.copied() else { return };
        let Some(is_done) = self.is_done.get_mut(at) else {
            return;
        };
        if std::mem::replace(is_done, true) {
            return;
        }
        let Some(log) = self.logs.get(at) else { return };
        let bytes = log.bytes();
        let work = log.work();
        let cost = cost_factor(log);
        let reads = scaled(work, read_factor(log));
        self.done_logs += 1;
        self.done_bytes += bytes;
        self.done_cost += as_float(bytes) * cost;
        self.in_progress.remove(&at);
        if work < SMALL_PARTITION_BYTES
            && let Some(ms) = done.took_ms
        {
            self.estimator.add_load_time(ms);
        }
        if let Some(lane) = done.lane.and_then(|lane| self.lane(lane)) {
            lane.done_reads += reads;
        }
    }

    /// Positions the threads according to the server log.
    pub(super) fn apply_server_log(&mut self, boot: &Boot) {
        let dir = boot.dirs.iter().find(|dir| dir.path == self.path);
        if dir.is_some_and(|dir| dir.unclean == Some(false)) && !self.logs.is_empty() {
            self.mark_clean();
        }
        for lane in &mut self.lanes {
            (lane.logged, lane.current) = (lane.done_reads, 0);
        }
        for (name, work) in &boot.working {
            if work.dir != self.path {
                continue;
            }
            let Some(&at) = self.by_name.get(name) else {
                continue;
            };
            let Some(log) = self.logs.get(at) else {
                continue;
            };
            let before = log.before(work.base_offset);
            let factor = read_factor(log);
            let logged = scaled(log.silent() + before, factor);
            let current = scaled(log.segment(work.base_offset), factor);
            let known = self.in_progress.entry(at).or_default();
            *known = before.max(*known);
            if let Some(lane) = self.lane(work.lane) {
                lane.logged += logged;
                lane.current = current;
            }
        }
    }

    /// Positions the threads by their read counters. `reads` holds the counters before and after the server log was
    /// read.
    ///
    /// Only the sum is reliable: threads are matched to partitions by their order, which may be wrong.
    pub(super) fn place(&mut self, boot: &Boot, reads: Option<&(Vec<ThreadReads>, Vec<ThreadReads>)>) {
        let mut in_work: u64 = 0;
        if let Some((before, after)) = reads {
            self.learn(before, after);
            let (logged, current) = self.logged();
            let all = over(sum(after), self.ratio).clamp(logged, logged + current) - logged;
            let within = self.spread(after, all);
            for (name, work) in boot.working.iter().filter(|(_, work)| work.dir == self.path) {
                let Some((at, log)) = self.by_name.get(name).and_then(|at| Some((*at, self.logs.get(*at)?))) else {
                    continue;
                };
                let within = within.get(work.lane).copied().unwrap_or(0);
                let bytes = log.before(work.base_offset) + over(within, read_factor(log));
                in_work += bytes;
                let known = self.in_progress.entry(at).or_default();
                *known = bytes.max(*known);
            }
        } else {
            // Count whole segments only: the earlier estimates for each thread do not add up.
            for (name, work) in boot.working.iter().filter(|(_, work)| work.dir == self.path) {
                let log = self.by_name.get(name).and_then(|at| self.logs.get(*at));
                in_work += log.map_or(0, |log| log.before(work.base_offset));
            }
        }
        let total = self.progress.bytes_total;
        let done = if boot.phase > BootPhase::Loading { total } else { (self.done_bytes + in_work).min(total) };
        self.bytes_done = self.bytes_done.max(done);
    }

    /// Returns the bytes read according to the server log, and the bytes of the segments in progress.
    fn logged(&self) -> (u64, u64) {
        let lanes = self.lanes.iter();
        lanes.fold((0, 0), |(logged, current), lane| (logged + lane.logged, current + lane.current))
    }

    /// Distributes `all`, the bytes read of the segments in progress, among the threads by their counters.
    fn spread(&self, after: &[ThreadReads], all: u64) -> Vec<u64> {
        let mut threads: Vec<u64> = after.iter().map(|thread| thread.bytes).collect();
        threads.sort_unstable_by(|a, b| b.cmp(a));
        let mut lanes: Vec<(usize, &Lane)> = self.lanes.iter().enumerate().collect();
        lanes.order_by_key(|(_, lane)| std::cmp::Reverse(lane.logged + lane.current / 2));
        let mut within = vec![0; lanes.len()];
        for ((at, lane), read) in lanes.into_iter().zip(threads) {
            let position = over(read, self.ratio).clamp(lane.logged, lane.logged + lane.current);
            if let Some(within) = within.get_mut(at) {
                *within = position - lane.logged;
            }
        }
        // Spread the remainder, or the excess, in proportion to the space in each segment.
        let shared: u64 = within.iter().sum();
        let (_, current) = self.logged();
        for (within, lane) in within.iter_mut().zip(&self.lanes) {
            if shared > all {
                *within = share(*within, all, shared);
            } else {
                *within += share(lane.current - *within, all - shared, current - shared);
            }
        }
        within
    }

    /// Narrows the read ratio: the counters cover at least the finished segments, and at most those plus the segments
    /// in progress.
    fn learn(&mut self, before: &[ThreadReads], after: &[ThreadReads]) {
        let (logged, current) = self.logged();
        let waits_silently = (self.logs.iter().zip(&self.is_done)).any(|(log, is_done)| !is_done && log.silent() > 0);
        if logged + current >= MEASURABLE && !waits_silently {
            self.ratio = self.ratio.max(as_float(sum(before)) / as_float(logged + current));
        }
        if logged >= MEASURABLE {
            self.ratio = self.ratio.min(as_float(sum(after)) / as_float(logged));
        }
        self.ratio = self.ratio.clamp(0.9, 1.25);
    }

    pub(super) fn cost_done(&self) -> f64 {
        let in_work = self.in_progress.iter().filter_map(|(at, bytes)| {
            let log = self.logs.get(*at)?;
            Some(as_float(*bytes) * cost_factor(log))
        });
        self.done_cost + in_work.sum::<f64>()
    }

    pub(super) fn cost_left(&self) -> f64 {
        self.unfinished().map(|(log, bytes)| as_float(bytes) * cost_factor(log)).sum()
    }

    /// Returns the unfinished partitions with their remaining bytes.
    fn unfinished(&self) -> impl Iterator<Item = (&LogBytes, u64)> {
        let logs = self.logs.iter().enumerate().zip(&self.is_done);
        logs.filter(|(_, is_done)| !**is_done).map(|((at, log), _)| {
            let done = self.in_progress.get(&at).copied().unwrap_or(0);
            (log, log.bytes().saturating_sub(done))
        })
    }

    /// Returns the minimum number of threads that the server log implies.
    pub(super) fn min_threads(&self) -> usize {
        self.lanes.len()
    }

    /// Returns the dir's share of the CPUs, or `None` while there is no estimate.
    pub(super) fn share(&self) -> Option<DirShare> {
        self.estimator.share(self.progress.left?, self.lanes.len())
    }

    pub(super) fn is_busy(&self) -> bool {
        self.progress.bytes_done < self.progress.bytes_total
    }

    pub(super) fn update_estimate(
        &mut self,
        now_ms: Option<i64>,
        all_cost: f64,
        all_left: f64,
        threads: Option<&[ThreadReads]>,
    ) {
        self.progress.bytes_done = self.bytes_done;
        let Some(at_ms) = now_ms else { return };
        let work_cost = self.cost_done();
        self.estimator.add_sample(Sample {
            at_ms,
            bytes: self.bytes_done,
            cost: work_cost,
            all_cost,
            logs: self.done_logs,
            cpu_ms: threads.and_then(|all| all.iter().map(|thread| thread.cpu_ms).sum()),
            waited_ms: threads.map_or(0, |all| all.iter().map(|thread| thread.waited_ms).sum()),
        });
        let costs = self.unfinished().map(|(log, bytes)| as_float(bytes) * cost_factor(log));
        let largest = costs.fold(0.0, f64::max);
        let left = RemainingWork {
            bytes: self.progress.bytes_total.saturating_sub(self.bytes_done),
            cost: self.cost_left(),
            all_cost: all_left,
            logs: (self.logs.len() as u64).saturating_sub(self.done_logs),
            largest,
            threads: self.lanes.len().max(1),
        };
        self.progress.bytes_per_s = self.estimator.rate();
        self.progress.left = self.estimator.left(&left);
        self.progress.on_processor = self.estimator.is_cpu_bound(left.threads);
    }
}

/// Returns the cost of one byte of a partition, where 1 is the cost without per-batch overhead. A missing index doubles
/// it.
fn cost_factor(log: &LogBytes) -> f64 {
    let bytes = as_float(log.bytes().max(1));
    // Kafka reads 17 extra bytes per batch.
    let batches = log.reads_per_byte.map_or(1.0 / BATCH_COST, |ratio| (ratio - 1.0) / 17.0);
    (1.0 + BATCH_COST * batches) * as_float(log.work().max(1)) / bytes
}

/// Returns the bytes that Kafka reads per byte of a partition.
fn read_factor(log: &LogBytes) -> f64 {
    log.reads_per_byte.unwrap_or(READS_PER_BYTE)
}

fn sum(reads: &[ThreadReads]) -> u64 {
    reads.iter().map(|thread| thread.bytes).sum()
}

/// Returns `number * part / whole`.
fn share(number: u64, part: u64, whole: u64) -> u64 {
    let share = u128::from(number) * u128::from(part) / u128::from(whole.max(1));
    u64::try_from(share).unwrap_or(u64::MAX)
}

fn over(reads: u64, ratio: f64) -> u64 {
    scaled(reads, 1.0 / ratio)
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a product of two positive numbers")]
fn scaled(reads: u64, ratio: f64) -> u64 {
    (as_float(reads) * ratio).round() as u64
}
