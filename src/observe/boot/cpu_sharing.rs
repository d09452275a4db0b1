//! Corrects the time estimate when log dirs compete for CPUs: the slowest dir speeds up as the others finish.
//!
//! On two cores, each of two log dirs of Kafka 3.9.1 loaded 50 small partitions a second. The last one alone loaded 95.

use super::estimator::whole_ms;
use super::log_bytes::as_float;

/// The largest share of the freed CPU time that the slowest dir gets. The JIT compiler and other processes take the
/// rest.
const MAX_GAIN: f64 = 0.75;

/// The CPU use of a log dir during the window of its estimate.
#[derive(Debug, Clone, Copy)]
pub(super) struct DirShare {
    /// The remaining time at the measured rate, in ms.
    pub(super) left_ms: u64,
    /// The fraction of the window in which the dir had work, from 0 to 1.
    pub(super) busy: f64,
    /// The fraction of the window in which its threads waited for a CPU, from 0 to 1.
    pub(super) waited: f64,
}

/// Returns when the last of `dirs` ends, in ms from now.
pub(super) fn last_end_ms(dirs: &[DirShare]) -> Option<i64> {
    let slowest = dirs.iter().max_by_key(|dir| dir.left_ms)?;
    let alone = as_float(slowest.left_ms);
    let work: f64 = dirs.iter().map(|dir| as_float(dir.left_ms)).sum();
    let evenly = work / dirs.iter().map(|dir| dir.busy).sum::<f64>().max(1.0);
    // Two threads on one CPU each wait half of the time. No thread can gain more than it waits.
    let gain = (alone - evenly) * (slowest.waited * 2.0).min(MAX_GAIN);
    Some(whole_ms(alone - gain.min(alone * slowest.waited)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn end(other: (u64, f64), waited: f64) -> Option<i64> {
        last_end_ms(&[(12_000, 1.0), other].map(|(left_ms, busy)| DirShare { left_ms, busy, waited }))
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
