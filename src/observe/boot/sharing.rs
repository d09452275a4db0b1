//! Log dirs whose threads wait for processors: the slowest becomes faster as the others end.
//!
//! On two cores, each of two log dirs of 3.9.1 loaded 50 small logs a second, and the one that was left 95.

use super::log_bytes::as_float;
use super::pace::whole;

/// How much of what other dirs leave goes to the slowest at most: the compiler and other processes wait too.
const MOST: f64 = 0.75;

/// A log dir during the time that its pace was taken from.
#[derive(Debug, Clone, Copy)]
pub(super) struct DirShare {
    /// How long it still takes at that pace, in ms.
    pub(super) left_ms: u64,
    /// The part of the time in which it had work, 0 to 1.
    pub(super) busy: f64,
    /// The part of the time in which its threads waited for a processor, 0 to 1.
    pub(super) waited: f64,
}

/// Returns when the last of `dirs` ends, in ms from now.
pub(super) fn last_end_ms(dirs: &[DirShare]) -> Option<i64> {
    let slowest = dirs.iter().max_by_key(|dir| dir.left_ms)?;
    let alone = as_float(slowest.left_ms);
    let work: f64 = dirs.iter().map(|dir| as_float(dir.left_ms)).sum();
    let evenly = work / dirs.iter().map(|dir| dir.busy).sum::<f64>().max(1.0);
    // Two threads on one processor wait half of their time; none gains more than it waits.
    let gain = (alone - evenly) * (slowest.waited * 2.0).min(MOST);
    Some(whole(alone - gain.min(alone * slowest.waited)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn end(other: (u64, f64), waited: f64) -> Option<i64> {
        last_end_ms(&[(12_000, 1.0), other].map(|(left_ms, busy)| DirShare {
            left_ms,
            busy,
            waited,
        }))
    }

    #[test]
    fn only_who_waits_for_a_processor_gains_by_the_end_of_another() {
        assert_eq!(end((4_000, 1.0), 0.0), Some(12_000));
        assert_eq!(end((4_000, 1.0), 0.25), Some(10_000));
        assert_eq!(end((12_000, 1.0), 0.25), Some(12_000), "they end together");
    }

    #[test]
    fn a_dir_that_has_ended_counts_as_long_as_the_pace_remembers_it() {
        assert_eq!(end((0, 1.0), 0.25), Some(9_000));
        assert_eq!(end((0, 0.5), 0.25), Some(10_000));
        assert_eq!(end((0, 0.0), 0.25), Some(12_000));
    }
}
