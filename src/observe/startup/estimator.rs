//! Estimates the remaining time of a startup.
//!
//! Recovery does not run at a constant rate:
//!
//! - A batch costs as much time as its bytes plus 16 KiB, so small batches are slow.
//! - A partition costs a few milliseconds whatever its size.
//! - JIT warm-up makes the first hundreds of megabytes several times slower than the rest.
//!
//! The *cost* of work is its bytes plus that overhead for each batch.
//!
//! Each effect is removed from the measured rate and applied to the remaining work. If the threads wait for the disk
//! rather than for a CPU, only bytes count.
//!
//! The constants were fitted to startups of 3.9.1, 4.0.2 and 4.4.0, with batches of 200 bytes to 32 KB and 1 and 2
//! threads.
//!
//! When log dirs compete for CPUs, the slowest dir speeds up as the others finish, and the estimate is corrected for
//! that. On two cores, each of two log dirs of Kafka 3.9.1 loaded 50 small partitions a second. The last one alone
//! loaded 95.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

use super::log_bytes::as_float;

/// The fixed cost of a batch, as the number of bytes that take equally long to read.
pub(super) const BATCH_COST: f64 = 16_384.0;
/// The extra time that a cold JVM needs for a byte, as a multiple of the time after JIT warm-up.
const COLD_PENALTY: f64 = 2.2;
/// The cost after which the extra time of `COLD_PENALTY` has fallen to about a third.
const WARM_UP_COST: f64 = 600e6;
/// The window of the displayed rate, in ms.
const WINDOW_MS: i64 = 10_000;
/// The shortest interval that gives a rate, in ms.
const MIN_INTERVAL_MS: i64 = 800;
/// The assumed fixed time per partition in ms, until small partitions have been timed.
const DEFAULT_PARTITION_MS: f64 = 10.0;
/// A partition with fewer bytes to read measures the fixed time per partition.
pub(super) const SMALL_PARTITION_BYTES: u64 = 256 << 10;
const MAX_LOAD_TIMES: usize = 64;
/// Samples are kept at least this many ms apart.
const MIN_SAMPLE_GAP_MS: i64 = 150;
/// The approximate number of samples that are kept.
const MAX_SAMPLES: usize = 1024;

/// The largest share of the freed CPU time that the slowest dir gets. The JIT compiler and other processes take the
/// rest.
const MAX_CPU_GAIN: f64 = 0.75;

/// An estimate of the remaining time, in ms.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::struct_field_names, reason = "recordings store these names")]
pub struct TimeEstimate {
    /// The optimistic bound, from the best recent rate.
    pub least_ms: i64,
    /// The expected time, from the average recent rate.
    pub likely_ms: i64,
    /// The pessimistic bound, from the worst recent rate.
    pub most_ms: i64,
}

/// The cumulative progress of a log dir at one time.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct ProgressSample {
    pub(super) at_ms: i64,
    pub(super) bytes: u64,
    /// Their cost: bytes plus the per-batch overhead.
    pub(super) cost: f64,
    /// The cost done in all log dirs, which drives the JIT warm-up.
    pub(super) all_dirs_cost: f64,
    pub(super) finished_partitions: u64,
    /// The time that the threads ran or waited for a CPU, in ms; `None` if it is not readable.
    pub(super) cpu_ms: Option<u64>,
    /// The part of `cpu_ms` spent waiting, in ms.
    pub(super) waited_ms: u64,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct RemainingWork {
    pub(super) bytes: u64,
    pub(super) cost: f64,
    pub(super) all_dirs_cost: f64,
    pub(super) partitions: u64,
    /// The cost of the largest partition, which one thread must recover alone.
    pub(super) largest_cost: f64,
    pub(super) threads: usize,
}

/// Estimates the rate and the remaining time of one log dir.
#[derive(Debug, Default)]
pub(super) struct StartupEstimator {
    samples: VecDeque<ProgressSample>,
    /// The load times of nearly empty partitions, in ms.
    load_times: VecDeque<u64>,
}

#[derive(Debug, Clone, Copy)]
struct Speed {
    /// The cost per ms and thread, corrected for warm-up.
    cost: f64,
    /// The bytes per ms and thread.
    bytes: f64,
    /// How CPU-bound the work was, from 0 to 1.
    cpu_bound: f64,
}

impl StartupEstimator {
    /// Adds a sample, and drops those outside the window: a third of the kept samples' span, at least `WINDOW_MS`.
    pub(super) fn add_sample(&mut self, sample: ProgressSample) {
        // If the clock was set back, shift the older samples so that the intervals stay correct.
        let set_back = self.samples.back().map_or(0, |last| last.at_ms - sample.at_ms);
        if set_back > 0 {
            for older in &mut self.samples {
                older.at_ms -= set_back;
            }
        }
        let elapsed = self.samples.front().map_or(0, |first| sample.at_ms - first.at_ms);
        let min_gap_ms = (elapsed / i64::try_from(MAX_SAMPLES).unwrap_or(i64::MAX)).max(MIN_SAMPLE_GAP_MS);
        if let Some(second_last) = self.samples.iter().rev().nth(1)
            && sample.at_ms - second_last.at_ms < min_gap_ms
        {
            // The newest sample is provisional until enough time has passed.
            self.samples.pop_back();
        }
        self.samples.push_back(sample);
        let window_ms = (elapsed / 3).max(WINDOW_MS);
        while self.samples.get(1).is_some_and(|second| sample.at_ms - second.at_ms > window_ms) {
            self.samples.pop_front();
        }
    }

    pub(super) fn add_load_time(&mut self, ms: u64) {
        if self.load_times.len() == MAX_LOAD_TIMES {
            self.load_times.pop_front();
        }
        self.load_times.push_back(ms);
    }

    pub(super) fn bytes_per_second(&self) -> Option<u64> {
        let last = self.samples.back()?;
        let first = self.first_sample_since(last.at_ms - WINDOW_MS)?;
        let ms = u64::try_from(last.at_ms - first.at_ms).ok()?;
        let bytes = last.bytes.saturating_sub(first.bytes);
        (ms > 0 && bytes > 0).then(|| bytes.saturating_mul(1000) / ms)
    }

    /// Estimates the time for `left`, or returns `None` until a speed is known.
    pub(super) fn time_left(&self, left: &RemainingWork) -> Option<TimeEstimate> {
        if left.bytes == 0 && left.partitions == 0 {
            return Some(TimeEstimate { least_ms: 0, likely_ms: 0, most_ms: 0 });
        }
        let first = self.samples.front()?;
        let last = self.samples.back()?;
        let window_speed = self.usable_speed(first, last, left)?;
        let likely = self.time_needed(left, window_speed, last.all_dirs_cost);
        // The speeds in the four quarters of the window give the bounds, which start at 10% around the estimate.
        let quarter = (last.at_ms - first.at_ms) / 4;
        let mut times: Vec<f64> = (0..4)
            .filter_map(|at| {
                let from = self.first_sample_since(first.at_ms + at * quarter)?;
                let to = self.first_sample_since(first.at_ms + (at + 1) * quarter)?;
                let speed = self.usable_speed(from, to, left)?;
                Some(self.time_needed(left, speed, last.all_dirs_cost))
            })
            .collect();
        times.push(likely);
        let (best, worst) =
            times.iter().fold((likely * 0.9, likely * 1.1), |(best, worst), time| (best.min(*time), worst.max(*time)));
        // Warm-up shortens the remaining time by this factor. The pessimistic bound takes it out again, because the
        // speed never improves if the JIT compiler gets no CPU time. That bound is at most five times the estimate.
        let warm_up_gain = remaining_slowdown(last.all_dirs_cost, left.all_dirs_cost) / slowdown(last.all_dirs_cost);
        Some(TimeEstimate {
            least_ms: whole_ms(f64::midpoint(best, likely)),
            likely_ms: whole_ms(likely),
            most_ms: whole_ms(f64::midpoint(worst, likely).max(likely / warm_up_gain.max(0.2))),
        })
    }

    /// Returns whether the `threads` were CPU-bound, so that the disk could deliver more.
    pub(super) fn is_cpu_bound(&self, threads: usize) -> bool {
        let first = self.samples.iter().find(|first| first.cpu_ms.is_some());
        let last = self.samples.back().filter(|last| last.cpu_ms.is_some());
        let speed = first.zip(last).and_then(|(first, last)| self.speed(first, last, threads));
        speed.is_some_and(|speed| speed.bytes.is_finite() && speed.cpu_bound >= 1.0)
    }

    /// Returns how busy this log dir's `threads` were in the window, and how long they waited for a CPU. `left` is the
    /// dir's own estimate: if it is 0, the work ended with the last new byte. Returns `None` without two samples.
    pub(super) fn cpu_use(&self, left: TimeEstimate, threads: usize) -> Option<DirCpuUse> {
        let first = self.samples.front()?;
        let last = self.samples.back()?;
        let ms_until = |sample: &ProgressSample| as_float(sample.at_ms.abs_diff(first.at_ms));
        let work_end = match left.likely_ms {
            0 => self.samples.iter().find(|sample| sample.bytes == last.bytes)?,
            _ => last,
        };
        let waited = as_float(last.waited_ms.saturating_sub(first.waited_ms));
        (last.at_ms > first.at_ms).then(|| DirCpuUse {
            left_ms: left.likely_ms.unsigned_abs(),
            busy_fraction: ms_until(work_end) / ms_until(last),
            waiting_fraction: waited / ms_until(last) / as_float(threads.max(1) as u64),
        })
    }

    fn first_sample_since(&self, at_ms: i64) -> Option<&ProgressSample> {
        self.samples.iter().find(|sample| sample.at_ms >= at_ms)
    }

    /// Returns the fixed time per partition: the median load time of nearly empty ones.
    fn partition_ms(&self) -> f64 {
        let mut times: Vec<u64> = self.load_times.iter().copied().collect();
        times.sort_unstable();
        times.get(times.len() / 2).map_or(DEFAULT_PARTITION_MS, |ms| as_float(*ms))
    }

    /// Returns the speed between two samples. Returns `None` if only nearly empty partitions were read (under 16 KiB on
    /// average) and large ones remain, because the former show nothing about the speed of reading.
    fn usable_speed(&self, first: &ProgressSample, last: &ProgressSample, left: &RemainingWork) -> Option<Speed> {
        let logs = last.finished_partitions.saturating_sub(first.finished_partitions);
        let were_empty = last.bytes.saturating_sub(first.bytes) < logs * SMALL_PARTITION_BYTES / 16;
        if were_empty && left.bytes > left.partitions * SMALL_PARTITION_BYTES {
            return None;
        }
        self.speed(first, last, left.threads)
    }

    /// Measures one thread's speed between two samples, without the fixed time per partition and the JIT warm-up.
    /// Threads that ran or waited for a CPU under 30% of the time count as disk-bound, and over 70% as CPU-bound.
    fn speed(&self, first: &ProgressSample, last: &ProgressSample, threads: usize) -> Option<Speed> {
        let elapsed = last.at_ms - first.at_ms;
        if elapsed < MIN_INTERVAL_MS {
            return None;
        }
        let fixed_ms =
            as_float(last.finished_partitions.saturating_sub(first.finished_partitions)) * self.partition_ms();
        let thread_ms = as_float(elapsed.unsigned_abs()) * as_float(threads.max(1) as u64);
        // The fixed time is an estimate and can exceed the interval, so at least a tenth counts as reading.
        let reading_ms = (thread_ms - fixed_ms).max(thread_ms * 0.1);
        let bytes = last.bytes.saturating_sub(first.bytes);
        let cost = last.cost - first.cost;
        if bytes == 0 || cost <= 0.0 {
            // Only partitions with nothing to read were finished.
            return (fixed_ms > 0.0).then_some(Speed { cost: f64::INFINITY, bytes: f64::INFINITY, cpu_bound: 1.0 });
        }
        let cpu_share = match (first.cpu_ms, last.cpu_ms) {
            (Some(first), Some(last)) => as_float(last.saturating_sub(first)) / thread_ms,
            _ => 1.0,
        };
        let warm_up_factor = mean_slowdown(first.all_dirs_cost, last.all_dirs_cost);
        Some(Speed {
            cost: cost * warm_up_factor / reading_ms,
            bytes: as_float(bytes) / reading_ms,
            cpu_bound: ((cpu_share - 0.3) / 0.4).clamp(0.0, 1.0),
        })
    }

    /// Returns the ms that `left` takes at `speed`, after the cost `cost_done`. The threads share the work, but cannot
    /// finish before one thread has recovered the largest partition.
    fn time_needed(&self, left: &RemainingWork, speed: Speed, cost_done: f64) -> f64 {
        let cpu_ms = |cost: f64| cost * remaining_slowdown(cost_done, left.all_dirs_cost) / speed.cost;
        let disk_ms = |bytes: f64| bytes / speed.bytes;
        let blended_ms =
            |cost: f64, bytes: f64| speed.cpu_bound * cpu_ms(cost) + (1.0 - speed.cpu_bound) * disk_ms(bytes);
        let threads = as_float(left.threads.max(1) as u64);
        let total_ms = blended_ms(left.cost, as_float(left.bytes)) + as_float(left.partitions) * self.partition_ms();
        let largest_share = if left.cost > 0.0 { left.largest_cost / left.cost } else { 0.0 };
        let largest_ms = blended_ms(left.largest_cost, as_float(left.bytes) * largest_share);
        (total_ms / threads).max(largest_ms)
    }
}

/// Returns how many times slower the next byte is than after warm-up, once `cost` is done.
fn slowdown(cost: f64) -> f64 {
    1.0 + COLD_PENALTY * (-cost / WARM_UP_COST).exp()
}

fn mean_slowdown(from: f64, to: f64) -> f64 {
    if to - from < 1.0 {
        return slowdown(from);
    }
    let cold = (-from / WARM_UP_COST).exp() - (-to / WARM_UP_COST).exp();
    1.0 + COLD_PENALTY * WARM_UP_COST * cold / (to - from)
}

fn remaining_slowdown(done: f64, left: f64) -> f64 {
    mean_slowdown(done, done + left)
}

#[expect(clippy::cast_possible_truncation, reason = "a time in ms; what does not fit is the largest there is")]
fn whole_ms(ms: f64) -> i64 {
    ms.min(1e15) as i64
}

/// The CPU use of a log dir during the window of its estimate.
#[derive(Debug, Clone, Copy)]
pub(super) struct DirCpuUse {
    /// The remaining time at the measured rate, in ms.
    pub(super) left_ms: u64,
    /// The fraction of the window in which the dir had work, from 0 to 1.
    pub(super) busy_fraction: f64,
    /// The fraction of the window in which its threads waited for a CPU, from 0 to 1.
    pub(super) waiting_fraction: f64,
}

/// Returns when the last of `dirs` ends, in ms from now. That is the slowest dir's own estimate, moved toward the time
/// that all dirs would need with evenly shared CPUs, as far as its threads now wait for a CPU.
pub(super) fn time_until_all_done_ms(dirs: &[DirCpuUse]) -> Option<i64> {
    let slowest = dirs.iter().max_by_key(|dir| dir.left_ms)?;
    let alone = as_float(slowest.left_ms);
    let work: f64 = dirs.iter().map(|dir| as_float(dir.left_ms)).sum();
    let evenly = work / dirs.iter().map(|dir| dir.busy_fraction).sum::<f64>().max(1.0);
    // Two threads on one CPU each wait half of the time. No thread can gain more than it waits.
    let gain = (alone - evenly) * (slowest.waiting_fraction * 2.0).min(MAX_CPU_GAIN);
    Some(whole_ms(alone - gain.min(alone * slowest.waiting_fraction)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const MB: f64 = 1e6;

    /// Simulates one thread that reads `until` MB of large batches, at `warm` MB/s after warm-up.
    fn fed(warm: f64, until: f64) -> (StartupEstimator, f64) {
        let mut pace = StartupEstimator::default();
        let mut cost = 0.0;
        let mut ms = 0.0;
        while cost < until * MB {
            pace.add_sample(ProgressSample {
                at_ms: whole_ms(ms),
                bytes: whole_ms(cost).unsigned_abs(),
                cost,
                all_dirs_cost: cost,
                finished_partitions: 0,
                cpu_ms: Some(whole_ms(ms).unsigned_abs()),
                waited_ms: 0,
            });
            cost += warm * MB * 0.1 / slowdown(cost);
            ms += 100.0;
        }
        (pace, ms)
    }

    fn left(bytes: f64) -> RemainingWork {
        RemainingWork {
            bytes: whole_ms(bytes).unsigned_abs(),
            cost: bytes,
            all_dirs_cost: bytes,
            partitions: 1,
            largest_cost: 0.0,
            threads: 1,
        }
    }

    #[test]
    fn the_first_estimate_accounts_for_jit_warm_up() {
        // The model's time for all 10 GB.
        let (_, total_ms) = fed(500.0, 10_000.0);
        let (pace, ms) = fed(500.0, 400.0);
        let span = pace.time_left(&left(9_600.0 * MB)).unwrap();
        let truth = whole_ms(total_ms - ms);
        let off = (span.likely_ms - truth).abs() * 100 / truth;
        assert!(off < 5, "{span:?}, truth {truth}");
        assert!(span.least_ms <= span.likely_ms && span.likely_ms <= span.most_ms);
        // A plain rate would predict more than twice that.
        let plain = 9_600_000 / i64::try_from(pace.bytes_per_second().unwrap() / 1_000_000).unwrap();
        assert!(plain > truth * 2, "{plain} {truth}");
    }

    #[test]
    fn empty_partitions_take_time_too() {
        let mut pace = StartupEstimator::default();
        for step in 0_u32..20 {
            pace.add_sample(ProgressSample {
                at_ms: i64::from(step) * 200,
                bytes: u64::from(step),
                cost: f64::from(step),
                all_dirs_cost: f64::from(step),
                finished_partitions: u64::from(step) * 20,
                cpu_ms: None,
                waited_ms: 0,
            });
            pace.add_load_time(10);
        }
        let span = pace.time_left(&RemainingWork { partitions: 1000, ..left(10.0) }).unwrap();
        assert!((9_000..=12_000).contains(&span.likely_ms), "{span:?}");
        assert_eq!(pace.time_left(&left(1000.0 * MB)), None, "empty partitions do not predict a large one");
    }

    #[test]
    fn the_largest_log_is_a_floor_for_any_number_of_threads() {
        let (pace, _) = fed(1000.0, 8_000.0);
        let many = RemainingWork { threads: 8, largest_cost: 4_000.0 * MB, ..left(4_000.0 * MB) };
        let one = RemainingWork { threads: 8, ..left(4_000.0 * MB) };
        let of = |left: &RemainingWork| pace.time_left(left).unwrap().likely_ms;
        assert!(of(&many) > of(&one) * 6);
    }

    #[test]
    fn no_work_takes_no_time_and_no_samples_give_no_estimate() {
        let none = RemainingWork { partitions: 0, ..left(0.0) };
        assert_eq!(StartupEstimator::default().time_left(&none).map(|span| span.most_ms), Some(0));
        assert_eq!(StartupEstimator::default().time_left(&left(1.0)), None);
    }

    #[test]
    fn a_clock_that_is_set_back_leaves_the_time_left_as_it_was() {
        let (mut pace, _) = fed(500.0, 4_000.0);
        let rest = left(6_000.0 * MB);
        let before = pace.time_left(&rest).unwrap().likely_ms;
        let mut last = *pace.samples.back().unwrap();
        last.at_ms -= 3_600_000;
        pace.add_sample(last);
        assert_eq!(pace.time_left(&rest).unwrap().likely_ms, before);
    }

    #[test]
    fn only_busy_threads_count_as_cpu_bound() {
        let (mut pace, _) = fed(500.0, 4_000.0);
        assert!(pace.is_cpu_bound(1));
        assert!(!pace.is_cpu_bound(4), "each waits most of the time");
        for sample in &mut pace.samples {
            sample.cpu_ms = None;
        }
        assert!(!pace.is_cpu_bound(1));
    }

    fn end(other: (u64, f64), waiting_fraction: f64) -> Option<i64> {
        time_until_all_done_ms(&[(12_000, 1.0), other].map(|(left_ms, busy_fraction)| DirCpuUse {
            left_ms,
            busy_fraction,
            waiting_fraction,
        }))
    }

    #[test]
    fn only_a_dir_that_waits_for_a_cpu_speeds_up() {
        assert_eq!(end((4_000, 1.0), 0.0), Some(12_000));
        assert_eq!(end((4_000, 1.0), 0.25), Some(10_000));
        assert_eq!(end((12_000, 1.0), 0.25), Some(12_000), "they end together");
    }

    #[test]
    fn a_finished_dir_counts_while_it_is_in_the_window() {
        assert_eq!(end((0, 1.0), 0.25), Some(9_000));
        assert_eq!(end((0, 0.5), 0.25), Some(10_000));
        assert_eq!(end((0, 0.0), 0.25), Some(12_000));
    }
}
