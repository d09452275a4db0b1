//! A smoothed estimate of the time until a lag reaches zero.
//!
//! Followers fetch in bursts, and the partitions of a throttled broker take turns. The rate of a few seconds therefore swings
//! between "never" and minutes. This estimate uses the net progress of the last 30 to 60 seconds, averages it with the previous
//! estimate, and changes between a time and "never" only after the evidence has lasted.

use crate::observe::cluster::InSyncIn;
use crate::terms::Timestamp;

/// The start of the measured interval moves forward in steps of this length.
const STEP_MS: u64 = 30_000;
/// A shorter interval gives no estimate.
const MIN_INTERVAL_MS: u64 = 8_000;
/// The time for which the samples must contradict the estimate before it changes between a time and "never".
const CONFIRM_MS: u64 = 20_000;
/// A new value has half of the weight after this time.
const HALF_WEIGHT_MS: u64 = 4_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Point {
    at: Timestamp,
    lag: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Estimator {
    start: Point,
    next_start: Point,
    updated: Timestamp,
    eta: InSyncIn,
    contradicted_since: Option<Timestamp>,
}

fn elapsed_ms(from: Timestamp, to: Timestamp) -> u64 {
    u64::try_from(to.0.saturating_sub(from.0)).unwrap_or(0)
}

impl Estimator {
    /// Starts at the first sample. `initial` is the estimate until enough samples have arrived.
    pub(super) fn new(at: Timestamp, lag: u64, initial: InSyncIn) -> Self {
        Self {
            start: Point { at, lag },
            next_start: Point { at, lag },
            updated: at,
            eta: initial,
            contradicted_since: None,
        }
    }

    /// Adds a sample and returns the estimate. `is_stalled` means that a part of the lag is known not to shrink.
    pub(super) fn update(&mut self, at: Timestamp, lag: u64, is_stalled: bool) -> InSyncIn {
        let step_ms = elapsed_ms(std::mem::replace(&mut self.updated, at), at);
        if step_ms == 0 {
            return self.eta;
        }
        if elapsed_ms(self.next_start.at, at) >= STEP_MS {
            self.start = std::mem::replace(&mut self.next_start, Point { at, lag });
        }
        let interval_ms = elapsed_ms(self.start.at, at);
        if interval_ms < MIN_INTERVAL_MS {
            return self.eta;
        }
        let progress = self.start.lag.saturating_sub(lag);
        let left_ms = match (is_stalled, lag) {
            (true, _) => None,
            (false, 0) => Some(0),
            (false, _) => (u128::from(lag) * u128::from(interval_ms)).checked_div(u128::from(progress)),
        };
        let seconds = |ms: u128| u64::try_from(ms.div_ceil(1000)).unwrap_or(u64::MAX);
        let measured = left_ms.map_or(InSyncIn::Never, |ms| InSyncIn::Seconds(seconds(ms)));
        self.eta = match (self.eta, left_ms) {
            (InSyncIn::Seconds(before), Some(left_ms)) => {
                let expected = (u128::from(before) * 1000).saturating_sub(step_ms.into());
                let (old, new) = (u128::from(HALF_WEIGHT_MS), u128::from(step_ms.min(STEP_MS)));
                let weighted = (expected * old).saturating_add(left_ms.saturating_mul(new));
                InSyncIn::Seconds(seconds(weighted / (old + new)))
            }
            (InSyncIn::Never, None) | (InSyncIn::Unknown | InSyncIn::Now, Some(_)) => measured,
            _ if elapsed_ms(*self.contradicted_since.get_or_insert(at), at) < CONFIRM_MS => {
                return self.eta;
            }
            _ => measured,
        };
        self.contradicted_since = None;
        self.eta
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the estimate after each second.
    fn estimates(seconds: u64, lag: impl Fn(u64) -> u64) -> Vec<InSyncIn> {
        let mut estimator = Estimator::new(Timestamp(0), lag(0), InSyncIn::Unknown);
        let update = |s: u64| estimator.update(Timestamp(s.cast_signed() * 1000), lag(s), false);
        (0..=seconds).map(update).collect()
    }

    #[test]
    fn a_steady_rate_gives_the_exact_time() {
        let all = estimates(90, |s| 10_000 - 100 * s);
        assert_eq!(all[7], InSyncIn::Unknown);
        assert_eq!(all[8], InSyncIn::Seconds(92));
        assert_eq!(all[90], InSyncIn::Seconds(10));
    }

    #[test]
    fn the_pauses_between_bursts_never_read_as_never() {
        let all = estimates(200, |s| 100_000 + 50 * s - 3_000 * (s / 11));
        assert!(all[11..].iter().all(|it| matches!(it, InSyncIn::Seconds(_))));
    }

    #[test]
    fn a_growing_lag_becomes_never_and_recovers() {
        let lag = |s: u64| 20_000 + 100 * s.min(60) - 200 * s.saturating_sub(60);
        let mut all = estimates(150, lag);
        assert_eq!((all[27], all[28]), (InSyncIn::Unknown, InSyncIn::Never));
        assert!(matches!(all[150], InSyncIn::Seconds(35..=50)), "{all:?}");
        all.dedup_by_key(|it| std::mem::discriminant(it));
        assert_eq!(all.len(), 3, "{all:?}");
    }

    #[test]
    fn a_follower_that_stops_loses_its_estimate() {
        let all = estimates(120, |s| 10_000 - 100 * s.min(30));
        assert_eq!(all[120], InSyncIn::Never);
    }
}
