//! Measures the startup progress of each log dir in bytes, from the server log and the read counters of the recovery
//! threads.
//!
//! Neither source is enough alone. Kafka logs nothing inside a segment, and it reads slightly more than the size of its
//! segments. So each thread's position comes from its counter, clamped to the segment that the server log shows.
//!
//! A *log* is a partition. *Cost* is bytes weighted by how slowly Kafka recovers them: small batches cost more.
//! `StartupWatch` calls `measure` at each poll.
//!
//! The meter also measures how many bytes Kafka truncated from a segment, because Kafka logs only the offset.

use std::collections::{BTreeMap, HashMap};
use std::path::Path;

use super::estimator::{
    BATCH_COST, DirCpuUse, ProgressSample, RemainingWork, SMALL_PARTITION_BYTES, StartupEstimator, TimeEstimate,
    time_until_all_done_ms,
};
use super::log_bytes::{PartitionToRecover, REREAD_HEADER_BYTES, as_float};
use super::report::{ProgressSource, RecoveryProgress};
use super::threads::ThreadReads;
use crate::format::file_name::{FileKind, segment_file_name};
use crate::observe::path_under_root;
use crate::observe::server_log::{
    FinishedPartition, LoggedProblem, LoggedStartup, RecoveringPartition, StartupEvent, StartupPhase,
};
use crate::terms::{Offset, Order};

/// The assumed bytes read per segment byte while the batch size is unknown.
const DEFAULT_READS_PER_BYTE: f64 = 1.004;
/// The bytes that must be recovered before the measured read ratio is trusted.
const MIN_CALIBRATION_BYTES: u64 = 64 << 20;
/// An upper bound for the recovery threads of one log dir.
const MAX_THREADS: usize = 256;

/// The read counters of the recovery threads, sampled before and after the server log was read.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct ReadCounters {
    /// Both samples list the threads in the order in which they started.
    pub before_log_read: Vec<ThreadReads>,
    pub after_log_read: Vec<ThreadReads>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct PartitionProgress {
    /// The bytes read so far. They never decrease.
    pub(super) bytes_done: u64,
    pub(super) bytes_total: u64,
    pub(super) segments: u64,
}

#[derive(Debug)]
pub(crate) struct StartupMeter {
    dirs: Vec<DirMeter>,
    /// The number of entries of [`LoggedStartup::finished`] that were counted.
    finished_counted: usize,
    /// Whether the thread counters gave the positions inside segments.
    uses_thread_counters: bool,
    /// The fraction of a core that the CPU quota allows, at most 1.
    core_share: f64,
}

impl StartupMeter {
    pub(crate) fn new(logs: Vec<PartitionToRecover>) -> Self {
        let mut meter = Self { dirs: Vec::new(), finished_counted: 0, uses_thread_counters: false, core_share: 1.0 };
        for log in logs {
            meter.add_dir_if_new(&log.dir);
            if let Some(dir) = meter.dirs.iter_mut().find(|dir| dir.path == log.dir) {
                dir.add(log);
            }
        }
        meter
    }

    fn add_dir_if_new(&mut self, path: &str) {
        if self.find_dir(path).is_none() {
            self.dirs.push(DirMeter { path: path.to_owned(), correction: 1.0, ..DirMeter::default() });
        }
    }

    fn find_dir(&self, path: &str) -> Option<&DirMeter> {
        self.dirs.iter().find(|dir| dir.path == path)
    }

    /// Sets the CPU quota in cores. Below one core, the JIT compiler *warms up* (speeds up recovery) proportionally
    /// less per byte read: at 22 % of a core, the warm-up of Kafka 4.4.0 lasted the whole startup.
    pub(super) fn with_cpu_quota(mut self, cores: Option<f64>) -> Self {
        self.core_share = cores.map_or(1.0, |cores| cores.min(1.0));
        self
    }

    /// Updates the progress at `now_ms`. `reads` is `None` if the thread counters are not readable.
    ///
    /// It counts the finished partitions, assigns the threads' counters to the log dirs, positions each thread, and
    /// then updates the time estimates.
    pub(crate) fn measure(&mut self, startup: &LoggedStartup, reads: Option<&ReadCounters>, now_ms: i64) {
        for done in startup.finished.get(self.finished_counted..).unwrap_or_default() {
            if let Some(dir) = self.dirs.iter_mut().find(|dir| dir.path == done.dir) {
                dir.finish_partition(done);
            }
        }
        self.finished_counted = startup.finished.len();
        for dir in &mut self.dirs {
            dir.apply_server_log(startup);
        }
        let reads = if startup.phase == StartupPhase::Loading { reads } else { None };
        let reads_by_dir = reads.and_then(|reads| self.reads_by_dir(startup, reads));
        self.uses_thread_counters = reads_by_dir.is_some();
        let reads_by_dir = reads_by_dir.unwrap_or_default();
        for (index, dir) in self.dirs.iter_mut().enumerate() {
            dir.update_bytes_done(startup, reads_by_dir.get(index));
        }
        if startup.phase >= StartupPhase::Loading {
            // All log dirs share one JIT compiler, so the work of all of them counts toward its warm-up.
            let warm_up_cost = |cost: fn(&DirMeter) -> f64| self.dirs.iter().map(cost).sum::<f64>() * self.core_share;
            let all_cost = warm_up_cost(DirMeter::cost_done);
            let all_left = warm_up_cost(DirMeter::cost_left);
            for (index, dir) in self.dirs.iter_mut().enumerate() {
                let threads = reads_by_dir.get(index).map(|reads| reads.after_log_read.as_slice());
                dir.update_estimate(now_ms, all_cost, all_left, threads);
            }
        }
        // Shorten the estimates, because the slowest dir gets more CPU time once the others have finished.
        let cpu_uses: Option<Vec<_>> = self.dirs.iter().map(DirMeter::cpu_use).collect();
        if let Some(end) = cpu_uses.as_deref().and_then(time_until_all_done_ms) {
            for left in self.dirs.iter_mut().filter_map(|dir| dir.progress.left.as_mut()) {
                left.likely_ms = left.likely_ms.min(end);
                left.least_ms = left.least_ms.min(end);
            }
        }
    }

    /// Returns the source of the last byte positions: the thread counters, or else `reported_by`.
    pub(super) fn bytes_source(&self, reported_by: ProgressSource) -> ProgressSource {
        if self.uses_thread_counters { ProgressSource::Threads } else { reported_by }
    }

    /// Returns the combined progress of all log dirs. The time left is that of the slowest.
    pub(crate) fn progress(&self) -> RecoveryProgress {
        let mut all = RecoveryProgress::default();
        for dir in &self.dirs {
            let progress = dir.progress;
            all.bytes_done += progress.bytes_done;
            all.bytes_total += progress.bytes_total;
            if let Some(rate) = progress.bytes_per_s
                && dir.is_busy()
            {
                all.bytes_per_s = Some(all.bytes_per_s.unwrap_or(0) + rate);
            }
        }
        let estimates: Option<Vec<_>> = self.dirs.iter().map(|dir| dir.progress.left).collect();
        all.left = estimates.into_iter().flatten().reduce(|one, other| TimeEstimate {
            least_ms: one.least_ms.max(other.least_ms),
            likely_ms: one.likely_ms.max(other.likely_ms),
            most_ms: one.most_ms.max(other.most_ms),
        });
        let mut busy = self.dirs.iter().filter(|dir| dir.is_busy()).peekable();
        all.on_processor = busy.peek().is_some() && busy.all(|dir| dir.progress.on_processor);
        all
    }

    pub(crate) fn dir_progress(&self, path: &str) -> Option<RecoveryProgress> {
        Some(self.find_dir(path)?.progress)
    }

    /// Returns the log dirs whose files were listed, with their partition counts.
    pub(super) fn listed_dirs(&self) -> impl Iterator<Item = (&str, u64)> {
        self.dirs.iter().map(|dir| (dir.path.as_str(), dir.logs.len() as u64))
    }

    pub(super) fn has_partition(&self, dir: &str, name: &str) -> bool {
        self.find_dir(dir).is_some_and(|dir| dir.by_name.contains_key(name))
    }

    /// Returns the size that a segment had before the startup, in bytes.
    fn segment_bytes(&self, dir: &str, name: &str, base_offset: Offset) -> Option<u64> {
        let (_, log) = self.find_dir(dir)?.log(name)?;
        Some(log.segments.iter().find(|segment| segment.base_offset == base_offset)?.bytes)
    }

    pub(super) fn partition_progress(&self, work: &RecoveringPartition, name: &str) -> Option<PartitionProgress> {
        let dir = self.find_dir(&work.dir)?;
        let (at, log) = dir.log(name)?;
        Some(PartitionProgress {
            bytes_done: dir.in_progress.get(&at).copied().unwrap_or(0),
            bytes_total: log.bytes(),
            segments: log.segments.len() as u64,
        })
    }

    /// Splits the counters among the log dirs that Kafka has logged.
    fn reads_by_dir(&self, startup: &LoggedStartup, reads: &ReadCounters) -> Option<Vec<ReadCounters>> {
        let mut before = reads.before_log_read.iter().copied();
        let mut after = reads.after_log_read.iter().copied();
        let next = |count| ReadCounters {
            before_log_read: before.by_ref().take(count).collect(),
            after_log_read: after.by_ref().take(count).collect(),
        };
        Some(self.threads_per_dir(startup, reads.after_log_read.len())?.into_iter().map(next).collect())
    }

    /// Returns the number of recovery threads of each log dir, in the meter's order.
    ///
    /// Kafka starts the threads dir by dir, one per partition up to `num.recovery.threads.per.data.dir`. This assumes
    /// the smallest setting that explains `total_threads`, and prefers one that also gives each dir as many threads as
    /// the server log shows. The result is `None` if no setting explains the total.
    fn threads_per_dir(&self, startup: &LoggedStartup, total_threads: usize) -> Option<Vec<usize>> {
        // The meter's dirs must be in the order in which Kafka logged them, which is also the order of their threads.
        let logged = startup.dirs.iter().map(|dir| dir.path.as_str());
        let metered = self.dirs.iter().take(startup.dirs.len());
        if !logged.eq(metered.map(|dir| dir.path.as_str())) {
            return None;
        }
        let counts_of = |setting: usize| {
            let mut unassigned = total_threads;
            let counts = startup.dirs.iter().map(|dir| {
                let logs = usize::try_from(dir.logs_total).unwrap_or(usize::MAX);
                let count = logs.min(setting).min(unassigned);
                unassigned -= count;
                count
            });
            let counts: Vec<usize> = counts.collect();
            (unassigned == 0).then_some(counts)
        };
        let fits = |counts: &Vec<usize>| {
            let mut both = counts.iter().zip(&self.dirs);
            both.all(|(count, dir)| *count >= dir.logged_threads.len())
        };
        let settings = || (1..=MAX_THREADS).filter_map(counts_of);
        settings().find(fits).or_else(|| settings().next())
    }

    /// Sorts the log dirs into the order in which Kafka logged them. `measure` relies on that order.
    pub(super) fn sort_dirs_as_logged(&mut self, startup: &LoggedStartup) {
        for dir in &startup.dirs {
            self.add_dir_if_new(&dir.path);
        }
        let logged_position = |path: &str| startup.dirs.iter().position(|dir| dir.path == path);
        self.dirs.order_by_key(|dir| logged_position(&dir.path).unwrap_or(usize::MAX));
    }
}

/// One recovery thread of a log dir, as the server log shows it. `ThreadReads` has what `/proc` shows.
#[derive(Debug, Clone, Copy, Default)]
struct LoggedThread {
    /// The estimated bytes that the thread read for its finished partitions.
    finished_bytes: u64,
    /// `finished_bytes` plus the bytes read of its current partition, according to the server log.
    logged_reads: u64,
    /// The estimated bytes to read for its current segment.
    segment_reads: u64,
}

/// The progress of one log dir and its recovery threads.
#[derive(Debug, Default)]
struct DirMeter {
    path: String,
    logs: Vec<PartitionToRecover>,
    by_name: HashMap<String, usize>,
    is_done: Vec<bool>,
    done_logs: u64,
    done_bytes: u64,
    done_cost: f64,
    logged_threads: Vec<LoggedThread>,
    /// The ratio of the bytes that the threads have really read to the estimates in `logged_threads`.
    correction: f64,
    /// The bytes read of each partition in progress, by index into `logs`. They never decrease.
    in_progress: BTreeMap<usize, u64>,
    estimator: StartupEstimator,
    progress: RecoveryProgress,
}

impl DirMeter {
    fn add(&mut self, log: PartitionToRecover) {
        self.by_name.insert(log.name.clone(), self.logs.len());
        self.progress.bytes_total += log.bytes();
        self.logs.push(log);
        self.is_done.push(false);
    }

    fn log(&self, name: &str) -> Option<(usize, &PartitionToRecover)> {
        let at = *self.by_name.get(name)?;
        Some((at, self.logs.get(at)?))
    }

    /// Drops the partitions: the dir was shut down cleanly, so Kafka recovers none.
    fn mark_clean(&mut self) {
        self.logs.clear();
        self.by_name.clear();
        self.is_done.clear();
        self.progress.bytes_total = 0;
    }

    fn logged_thread(&mut self, number: usize) -> Option<&mut LoggedThread> {
        // Missing lines in the server log could otherwise create thousands of threads.
        if number < MAX_THREADS && self.logged_threads.len() <= number {
            self.logged_threads.resize(number + 1, LoggedThread::default());
        }
        self.logged_threads.get_mut(number)
    }

    fn finish_partition(&mut self, done: &FinishedPartition) {
        // Kafka renames a stray partition's dir while it loads it, so also try the name from before.
        let Some(&at) = self.by_name.get(&done.name).or_else(|| self.by_name.get(&done.partition)) else { return };
        let (Some(log), Some(is_done)) = (self.logs.get(at), self.is_done.get_mut(at)) else { return };
        if std::mem::replace(is_done, true) {
            return;
        }
        let bytes = log.bytes();
        let work = log.bytes_in_all_passes();
        let cost = cost_factor(log);
        let reads = scaled(work, read_factor(log));
        self.done_logs += 1;
        self.done_bytes += bytes;
        self.done_cost += as_float(bytes) * cost;
        self.in_progress.remove(&at);
        // A small partition takes almost no time to read, so it shows the fixed time that each partition costs.
        if work < SMALL_PARTITION_BYTES
            && let Some(ms) = done.took_ms
        {
            self.estimator.add_load_time(ms);
        }
        if let Some(thread) = done.thread.and_then(|number| self.logged_thread(number)) {
            thread.finished_bytes += reads;
        }
    }

    /// Positions the threads according to the server log.
    fn apply_server_log(&mut self, startup: &LoggedStartup) {
        let dir = startup.dirs.iter().find(|dir| dir.path == self.path);
        if dir.is_some_and(|dir| dir.unclean == Some(false)) && !self.logs.is_empty() {
            self.mark_clean();
        }
        for thread in &mut self.logged_threads {
            thread.logged_reads = thread.finished_bytes;
            thread.segment_reads = 0;
        }
        for (name, work) in &startup.recovering {
            if work.dir != self.path {
                continue;
            }
            let Some((at, log)) = self.log(name) else { continue };
            let finished_bytes = log.bytes_before(work.base_offset);
            let factor = read_factor(log);
            let logged = scaled(log.index_rebuild_bytes() + finished_bytes, factor);
            let current = scaled(log.segment_bytes(work.base_offset), factor);
            let bytes_read = self.in_progress.entry(at).or_default();
            *bytes_read = finished_bytes.max(*bytes_read);
            if let Some(thread) = self.logged_thread(work.thread) {
                thread.logged_reads += logged;
                thread.segment_reads = current;
            }
        }
    }

    /// Updates the bytes done. The server log gives the finished segments, and the read counters add the position
    /// inside the current ones. `reads` holds the counters before and after the server log was read.
    ///
    /// Only the sum is reliable, because `distribute` has to guess which counter belongs to which partition.
    fn update_bytes_done(&mut self, startup: &LoggedStartup, reads: Option<&ReadCounters>) {
        let mut partial: u64 = 0;
        if let Some(ReadCounters { before_log_read, after_log_read }) = reads {
            self.calibrate(before_log_read, after_log_read);
            let (logged, current) = self.logged_totals();
            let within_segments =
                unscaled(total_bytes(after_log_read), self.correction).clamp(logged, logged + current) - logged;
            let within = self.distribute(after_log_read, within_segments);
            for (name, work) in startup.recovering.iter().filter(|(_, work)| work.dir == self.path) {
                let Some((at, log)) = self.log(name) else { continue };
                let within = within.get(work.thread).copied().unwrap_or(0);
                let bytes = log.bytes_before(work.base_offset) + unscaled(within, read_factor(log));
                partial += bytes;
                let bytes_read = self.in_progress.entry(at).or_default();
                *bytes_read = bytes.max(*bytes_read);
            }
        } else {
            // Count whole segments only: the earlier estimates for each thread do not add up.
            for (name, work) in startup.recovering.iter().filter(|(_, work)| work.dir == self.path) {
                partial += self.log(name).map_or(0, |(_, log)| log.bytes_before(work.base_offset));
            }
        }
        let total = self.progress.bytes_total;
        let done = if startup.phase > StartupPhase::Loading { total } else { (self.done_bytes + partial).min(total) };
        self.progress.bytes_done = self.progress.bytes_done.max(done);
    }

    /// Returns the bytes read according to the server log, and the bytes of the segments in progress.
    fn logged_totals(&self) -> (u64, u64) {
        let threads = self.logged_threads.iter();
        threads.fold((0, 0), |(logged, current), thread| (logged + thread.logged_reads, current + thread.segment_reads))
    }

    /// Distributes `total`, the bytes read of the segments in progress, among the threads by their counters.
    fn distribute(&self, after: &[ThreadReads], total: u64) -> Vec<u64> {
        // The thread that has read the most is matched to the logged one that should have read the most, and so on.
        let mut counters: Vec<u64> = after.iter().map(|thread| thread.bytes).collect();
        counters.sort_unstable_by(|a, b| b.cmp(a));
        let mut logged_threads: Vec<(usize, &LoggedThread)> = self.logged_threads.iter().enumerate().collect();
        logged_threads.order_by_key(|(_, thread)| std::cmp::Reverse(thread.logged_reads + thread.segment_reads / 2));
        let mut within = vec![0; logged_threads.len()];
        for ((at, thread), read) in logged_threads.into_iter().zip(counters) {
            let position =
                unscaled(read, self.correction).clamp(thread.logged_reads, thread.logged_reads + thread.segment_reads);
            if let Some(within) = within.get_mut(at) {
                *within = position - thread.logged_reads;
            }
        }
        // Spread the remainder, or the excess, in proportion to the space in each segment.
        let assigned: u64 = within.iter().sum();
        let (_, current) = self.logged_totals();
        for (within, thread) in within.iter_mut().zip(&self.logged_threads) {
            if assigned > total {
                *within = proportion(*within, total, assigned);
            } else {
                *within += proportion(thread.segment_reads - *within, total - assigned, current - assigned);
            }
        }
        within
    }

    /// Adjusts `correction`, within fixed limits, so that the counters cover at least the finished segments, and at
    /// most those plus the ones in progress. Kafka does not log index rebuilds, so one suspends the second bound.
    fn calibrate(&mut self, before: &[ThreadReads], after: &[ThreadReads]) {
        let (logged, current) = self.logged_totals();
        let has_index_to_rebuild =
            (self.logs.iter().zip(&self.is_done)).any(|(log, is_done)| !is_done && log.index_rebuild_bytes() > 0);
        if logged + current >= MIN_CALIBRATION_BYTES && !has_index_to_rebuild {
            self.correction = self.correction.max(as_float(total_bytes(before)) / as_float(logged + current));
        }
        if logged >= MIN_CALIBRATION_BYTES {
            self.correction = self.correction.min(as_float(total_bytes(after)) / as_float(logged));
        }
        self.correction = self.correction.clamp(0.9, 1.25);
    }

    fn cost_done(&self) -> f64 {
        let in_progress = self.in_progress.iter().filter_map(|(at, bytes)| {
            let log = self.logs.get(*at)?;
            Some(as_float(*bytes) * cost_factor(log))
        });
        self.done_cost + in_progress.sum::<f64>()
    }

    fn cost_left(&self) -> f64 {
        self.unfinished().map(|(log, bytes)| as_float(bytes) * cost_factor(log)).sum()
    }

    /// Returns the unfinished partitions with their remaining bytes.
    fn unfinished(&self) -> impl Iterator<Item = (&PartitionToRecover, u64)> {
        let logs = self.logs.iter().enumerate().zip(&self.is_done);
        logs.filter(|(_, is_done)| !**is_done).map(|((at, log), _)| {
            let done = self.in_progress.get(&at).copied().unwrap_or(0);
            (log, log.bytes().saturating_sub(done))
        })
    }

    /// Returns the dir's share of the CPUs, or `None` while there is no estimate.
    fn cpu_use(&self) -> Option<DirCpuUse> {
        self.estimator.cpu_use(self.progress.left?, self.logged_threads.len())
    }

    fn is_busy(&self) -> bool {
        self.progress.bytes_done < self.progress.bytes_total
    }

    fn update_estimate(&mut self, at_ms: i64, all_dirs_cost: f64, all_left: f64, threads: Option<&[ThreadReads]>) {
        self.estimator.add_sample(ProgressSample {
            at_ms,
            bytes: self.progress.bytes_done,
            cost: self.cost_done(),
            all_dirs_cost,
            finished_partitions: self.done_logs,
            cpu_ms: threads.and_then(|all| all.iter().map(|thread| thread.cpu_ms).sum()),
            waited_ms: threads.map_or(0, |all| all.iter().map(|thread| thread.waited_ms).sum()),
        });
        let costs = self.unfinished().map(|(log, bytes)| as_float(bytes) * cost_factor(log));
        let largest_cost = costs.fold(0.0, f64::max);
        let left = RemainingWork {
            bytes: self.progress.bytes_total.saturating_sub(self.progress.bytes_done),
            cost: self.cost_left(),
            all_dirs_cost: all_left,
            partitions: (self.logs.len() as u64).saturating_sub(self.done_logs),
            largest_cost,
            threads: self.logged_threads.len().max(1),
        };
        self.progress.bytes_per_s = self.estimator.bytes_per_second();
        self.progress.left = self.estimator.time_left(&left);
        self.progress.on_processor = self.estimator.is_cpu_bound(left.threads);
    }
}

/// Returns the cost of one byte of a partition: 1, plus its share of the `BATCH_COST` of each batch, times the number
/// of passes (a missing index needs a second one). Kafka reads `REREAD_HEADER_BYTES` of each batch twice, so the read
/// ratio gives the number of batches. Without a ratio, a batch is assumed to have `BATCH_COST` bytes.
fn cost_factor(log: &PartitionToRecover) -> f64 {
    let bytes = as_float(log.bytes().max(1));
    let batches_per_byte = log.reads_per_byte.map_or(1.0 / BATCH_COST, |ratio| (ratio - 1.0) / REREAD_HEADER_BYTES);
    (1.0 + BATCH_COST * batches_per_byte) * as_float(log.bytes_in_all_passes().max(1)) / bytes
}

/// Returns the bytes that Kafka reads per byte of a partition.
fn read_factor(log: &PartitionToRecover) -> f64 {
    log.reads_per_byte.unwrap_or(DEFAULT_READS_PER_BYTE)
}

fn total_bytes(reads: &[ThreadReads]) -> u64 {
    reads.iter().map(|thread| thread.bytes).sum()
}

fn proportion(number: u64, part: u64, whole: u64) -> u64 {
    let share = u128::from(number) * u128::from(part) / u128::from(whole.max(1));
    u64::try_from(share).unwrap_or(u64::MAX)
}

fn unscaled(reads: u64, ratio: f64) -> u64 {
    scaled(reads, 1.0 / ratio)
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a product of two positive numbers")]
fn scaled(reads: u64, ratio: f64) -> u64 {
    (as_float(reads) * ratio).round() as u64
}

/// Returns the segment's size before the startup, which `meter` knows, minus its size now. Kafka truncates the file
/// before it logs the event. It is `None` for other events, and if the truncation happened before the first sample.
///
/// `root` is the root dir of the broker's process, because a container's log dirs have other paths on the host.
pub(super) fn truncated_bytes(problem: &LoggedProblem, meter: &StartupMeter, root: Option<&Path>) -> Option<u64> {
    let StartupEvent::Cut { log, dir, base_offset, .. } = &problem.event else {
        return None;
    };
    let old_size = meter.segment_bytes(dir, log, *base_offset)?;
    let file = segment_file_name(*base_offset, FileKind::Log);
    let path = Path::new(dir).join(log).join(file);
    let inside = root.and_then(|root| std::fs::metadata(path_under_root(root, &path)).ok());
    let new_size = inside.or_else(|| std::fs::metadata(&path).ok())?.len();
    old_size.checked_sub(new_size).filter(|cut| *cut > 0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::observe::SegmentToRecover;
    use crate::observe::server_log::{LineTime, LoggedStartups, ServerLogReader};

    const MB: u64 = 1 << 20;

    fn log(dir: &str, name: &str, segments: &[(i64, u64)]) -> PartitionToRecover {
        PartitionToRecover {
            dir: dir.to_owned(),
            name: name.to_owned(),
            segments: segments
                .iter()
                .map(|(base, mb)| SegmentToRecover { base_offset: Offset(*base), bytes: mb * MB, passes: 1 })
                .collect(),
            reads_per_byte: None,
        }
    }

    /// A startup that is fed line by line and measured each second.
    struct Simulation {
        meter: StartupMeter,
        startups: LoggedStartups,
        reader: ServerLogReader,
        ms: i64,
    }

    impl Simulation {
        fn of(logs: Vec<PartitionToRecover>) -> Self {
            Self {
                meter: StartupMeter::new(logs),
                startups: LoggedStartups::default(),
                reader: ServerLogReader::new(),
                ms: 0,
            }
        }

        fn feed(&mut self, text: &str) {
            let line = format!("[2026-11-30 07:51:11,146] INFO {text} (x)\n");
            let startups = &mut self.startups;
            self.reader.feed(line.as_bytes(), |event| startups.add_event(event));
        }

        fn begin(&mut self, dir: &str, log: &str, base: i64) {
            self.feed(&format!(
                "[LogLoader partition={log}, dir={dir}] Recovering unflushed segment {base}. 0 recovered for {log}."
            ));
        }

        fn wrote(&mut self, log: &str, offset: i64) {
            self.feed(&format!(
                "[ProducerStateManager partition={log}] Wrote producer snapshot at offset {offset} with 1 producer ids in 1 ms."
            ));
        }

        fn load(&mut self, dir: &str, log: &str, stray: &str, done: (u64, u64)) {
            let (topic, partition) = log.rsplit_once('-').unwrap();
            self.feed(&format!(
                "Completed load of Log(dir={dir}/{log}{stray}, topic={topic}, partition={partition}, highWatermark=0, \
                 lastStableOffset=0, logStartOffset=0, logEndOffset=99) with 2 segments, local-log-start-offset 0 and \
                 log-end-offset 99 in 9ms ({}/{} completed in {dir})",
                done.0, done.1
            ));
        }

        /// Measures one second later. `reads` is in MB, by thread.
        fn at(&mut self, reads: &[u64]) -> RecoveryProgress {
            let reads: Vec<ThreadReads> =
                reads.iter().map(|mb| ThreadReads { bytes: mb * MB, ..ThreadReads::default() }).collect();
            let reads = ReadCounters { before_log_read: reads.clone(), after_log_read: reads };
            self.ms += 1000;
            let startup = self.startups.last().unwrap();
            self.meter.sort_dirs_as_logged(startup);
            self.meter.measure(startup, Some(&reads), self.ms);
            self.meter.progress()
        }
    }

    const UNCLEAN: &str = "since no clean shutdown file was found";

    #[test]
    fn counters_refine_the_server_log_and_progress_never_decreases() {
        let mut startup = Simulation::of(vec![log("/d", "a-0", &[(0, 100), (50, 100)]), log("/d", "b-0", &[(0, 10)])]);
        startup.feed(&format!("Recovering 2 logs from /d {UNCLEAN}"));
        startup.begin("/d", "a-0", 0);
        assert!(startup.at(&[1]).bytes_done <= MB);
        let half = startup.at(&[51]);
        assert!((48 * MB..=51 * MB).contains(&half.bytes_done), "{half:?}");
        assert_eq!(half.bytes_total, 210 * MB);
        let rate = half.bytes_per_s.unwrap();
        assert!((48 * MB..=51 * MB).contains(&rate), "{rate}");
        // Progress never exceeds the current segment, whatever else the thread reads.
        assert_eq!(startup.at(&[151]).bytes_done, 100 * MB);
        startup.wrote("a-0", 50);
        let next = startup.at(&[152]).bytes_done;
        assert!((100 * MB..=152 * MB).contains(&next));
        startup.load("/d", "a-0", ".0123456789abcdef0123456789abcdef-stray", (1, 2));
        assert_eq!(startup.at(&[201]).bytes_done, 200 * MB);
        startup.feed("Loaded 2 logs in 5000ms (unclean log dirs = [/d])");
        let end = startup.at(&[]);
        assert_eq!(end.bytes_done, end.bytes_total);
    }

    #[test]
    fn threads_are_assigned_to_log_dirs_by_start_order() {
        let mut startup = Simulation::of(vec![
            log("/2", "b-0", &[(0, 100)]),
            log("/1", "a-0", &[(0, 100)]),
            log("/1", "a-1", &[(0, 100)]),
        ]);
        startup.feed(&format!("Recovering 2 logs from /1 {UNCLEAN}"));
        startup.feed(&format!("Recovering 1 logs from /2 {UNCLEAN}"));
        startup.begin("/1", "a-0", 0);
        startup.begin("/1", "a-1", 0);
        startup.begin("/2", "b-0", 0);
        // Two for /1, one for /2.
        startup.at(&[20, 30, 70]);
        let one = startup.meter.dir_progress("/1").unwrap().bytes_done / MB;
        let two = startup.meter.dir_progress("/2").unwrap().bytes_done / MB;
        assert!((49..=50).contains(&one) && (69..=70).contains(&two), "{one} {two}");
    }

    #[test]
    fn finishing_a_partition_keeps_the_other_thread_s_progress() {
        let mut startup = Simulation::of(vec![
            log("/d", "a-0", &[(0, 1000)]),
            log("/d", "b-0", &[(0, 100)]),
            log("/d", "c-0", &[(0, 100)]),
        ]);
        startup.feed(&format!("Recovering 3 logs from /d {UNCLEAN}"));
        startup.begin("/d", "a-0", 0);
        startup.begin("/d", "b-0", 0);
        let before = startup.at(&[400, 90]).bytes_done;
        startup.load("/d", "b-0", "", (1, 3));
        startup.begin("/d", "c-0", 0);
        let after = startup.at(&[450, 120]).bytes_done;
        assert!(before > 480 * MB && after > 560 * MB, "{before} {after}");
        let work = startup.startups.last().unwrap().recovering["a-0"].clone();
        let in_progress = startup.meter.partition_progress(&work, "a-0").unwrap();
        assert!((440 * MB..=450 * MB).contains(&in_progress.bytes_done));
    }

    #[test]
    fn the_broker_s_own_ratio_is_learned() {
        // Tiny batches: 1.10 bytes are read for a byte.
        let logs = (0..20).map(|at| log("/d", &format!("a-{at}"), &[(0, 100)]));
        let mut startup = Simulation::of(logs.collect());
        startup.feed(&format!("Recovering 20 logs from /d {UNCLEAN}"));
        for at in 0..10 {
            let name = format!("a-{at}");
            startup.begin("/d", &name, 0);
            startup.at(&[at * 110 + 55]);
            startup.load("/d", &name, "", (at + 1, 20));
            startup.at(&[(at + 1) * 110]);
        }
        startup.begin("/d", "a-10", 0);
        let done = startup.at(&[1100 + 55]).bytes_done / MB;
        assert!((1045..=1055).contains(&done), "{done}");
    }

    #[test]
    fn a_clean_dir_is_not_read() {
        let mut startup = Simulation::of(vec![log("/d", "a-0", &[(0, 100)])]);
        startup.feed("Skipping recovery of 1 logs from /d since clean shutdown file was found");
        let progress = startup.at(&[1]);
        assert_eq!((progress.bytes_done, progress.bytes_total), (0, 0));
    }

    #[test]
    fn a_cpu_quota_prolongs_the_warm_up() {
        let left_ms = |cores| {
            let mut startup = Simulation::of(vec![log("/a", "t-0", &[(0, 6000)])]);
            startup.meter = startup.meter.with_cpu_quota(cores);
            startup.feed("Loading logs from log dirs ArrayBuffer(/a)");
            startup.feed("Recovering 1 logs from /a since no clean shutdown file was found");
            startup.begin("/a", "t-0", 0);
            for second in 0..20 {
                startup.at(&[second * 60]);
            }
            startup.meter.progress().left.unwrap().likely_ms
        };
        assert_eq!(left_ms(Some(4.0)), left_ms(None));
        let quota = left_ms(Some(0.22));
        let free = left_ms(None);
        assert!(quota * 4 < free * 3, "{quota} {free}");
    }

    #[test]
    fn truncated_bytes_are_the_difference_in_file_size() {
        let tmp = tempfile::tempdir().unwrap();
        let dir = tmp.path().to_str().unwrap().to_owned();
        std::fs::create_dir(tmp.path().join("t-0")).unwrap();
        let file = tmp.path().join("t-0/00000000000000000700.log");
        std::fs::write(&file, [0; 60]).unwrap();
        let meter = StartupMeter::new(vec![PartitionToRecover {
            dir: dir.clone(),
            name: "t-0".to_owned(),
            segments: vec![SegmentToRecover { base_offset: Offset(700), bytes: 100, passes: 1 }],
            reads_per_byte: None,
        }]);
        let truncated = |base: i64| {
            let problem = LoggedProblem {
                time: LineTime(0),
                event: StartupEvent::Cut {
                    log: "t-0".to_owned(),
                    dir: dir.clone(),
                    base_offset: Offset(base),
                    offset: Offset(750),
                },
                cause: None,
                cut_bytes: None,
            };
            truncated_bytes(&problem, &meter, None)
        };
        assert_eq!(truncated(700), Some(40));
        assert_eq!(truncated(0), None, "its size before is not known");
        std::fs::write(&file, [0; 100]).unwrap();
        assert_eq!(truncated(700), None, "it was truncated before the first sample");
        std::fs::remove_file(&file).unwrap();
        assert_eq!(truncated(700), None);
    }
}
