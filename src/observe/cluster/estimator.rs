//! Estimates when lagging replicas are in sync, where the mean rate of one replica would mislead.
//!
//! # A follower that fetches in bursts
//!
//! A throttled follower fetches until its rate over 11 one-second windows exceeds the quota, then waits for those
//! windows to expire (`ReplicationQuotaManager`). It gets megabytes at once, then nothing for ten seconds. A mean over
//! a window that is not a multiple of this period is off by up to one burst, so the estimate uses the size and the
//! period of the bursts instead. Sizes vary by a few percent: if the lag is close to a whole number of bursts, the
//! estimate may be one period off.
//!
//! ```text
//!  fetched               ┌──┄ the next one is due a period after this one began
//!        ┌───────────────┘
//!  ──────┘               T0   · now
//! ```
//!
//! # Replicas that catch up together
//!
//! The replicas on a broker share its fetchers and its throttle, and take turns. One that waits for its turn falls
//! behind for half a minute, and gets more bandwidth when others finish. Its own rate tells little, but the sum of the
//! lags, the broker's backlog, shrinks steadily.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use super::meter::seconds_at_rate;
use super::row::{InSyncEstimate, LagCause, ReplicaRow};
use crate::terms::Timestamp;

/// The pause between samples while a follower catches up. It is one quota window, so that bursts stay distinct.
pub(crate) const CATCH_UP_SAMPLE_PAUSE: Duration = Duration::from_secs(1);
const MAX_BURSTS: usize = 6;
/// The number of recent bursts that give the size of a burst.
const MEASURED_BURSTS: usize = 3;
/// Progress that lasts this many milliseconds without a pause is not a burst.
const CONTINUOUS_MS: i64 = 15_000;
/// How much later than its period a burst may come, in ms, before the estimate is dropped.
const MAX_LATENESS_MS: i64 = 5_000;
/// A remainder below this fraction of a burst is assumed to arrive with the previous burst.
const NEGLIGIBLE_BURST_SHARE: f64 = 0.05;

/// The window of a backlog's rate in milliseconds. It spans several bursts of a throttled follower.
const BACKLOG_WINDOW_MS: i64 = 60_000;

/// Consecutive samples that each showed progress.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Burst {
    /// The time of the last sample before the burst.
    idle_at: Timestamp,
    first_progress_at: Timestamp,
    last_progress_at: Timestamp,
    /// The records or bytes fetched so far.
    amount: u64,
}

impl Burst {
    /// Estimates the start as the midpoint of the samples before and after it.
    fn start_ms(&self) -> i64 {
        i64::midpoint(self.idle_at.0, self.first_progress_at.0)
    }

    fn lasted_ms(&self) -> i64 {
        self.last_progress_at.0 - self.first_progress_at.0
    }
}

/// Detects bursts in a replica's progress.
#[derive(Debug, Clone, Default)]
pub(super) struct BurstEstimator {
    last_sample: Option<(Timestamp, u64)>,
    bursts: VecDeque<Burst>,
}

impl BurstEstimator {
    /// Adds a sample of the replica's log end offset or size. A smaller one means a truncation and clears the history.
    pub(super) fn add_sample(&mut self, at: Timestamp, total: u64) {
        let Some((previous_at, previous_total)) = self.last_sample.replace((at, total)) else {
            return;
        };
        let Some(amount) = total.checked_sub(previous_total) else {
            self.bursts.clear();
            return;
        };
        if amount == 0 {
            return;
        }
        match self.bursts.back_mut() {
            Some(burst) if burst.last_progress_at == previous_at => {
                burst.last_progress_at = at;
                burst.amount += amount;
            }
            _ => self.bursts.push_back(Burst {
                idle_at: previous_at,
                first_progress_at: at,
                last_progress_at: at,
                amount,
            }),
        }
        while self.bursts.len() > MAX_BURSTS {
            self.bursts.pop_front();
        }
    }

    /// Returns the start of the current run of progress; `None` if the last sample showed none.
    pub(super) fn continuous_since(&self) -> Option<Timestamp> {
        let at = self.last_sample?.0;
        let burst = self.bursts.back()?;
        (burst.last_progress_at == at).then_some(burst.idle_at)
    }

    /// Estimates the time to fetch `lag` while the leader adds `appended_per_s`. Returns `None` if the replica does not
    /// fetch in bursts, or has stopped.
    ///
    /// Each period reduces the lag by one burst minus what the leader appends meanwhile. The estimate is the wait for
    /// the next burst, plus the whole periods needed, plus the part of the last burst.
    #[expect(clippy::cast_precision_loss, clippy::cast_possible_truncation, reason = "an estimate in whole seconds")]
    pub(super) fn estimate_catch_up(&self, lag: u64, appended_per_s: f64, now: Timestamp) -> Option<InSyncEstimate> {
        let latest = self.bursts.back()?;
        let period = self.period()?;
        let has_stopped = now.0 - latest.last_progress_at.0 > 2 * period + MAX_LATENESS_MS;
        let is_continuous = latest.last_progress_at.0 - latest.idle_at.0 > CONTINUOUS_MS.max(2 * period);
        if has_stopped || is_continuous {
            return None;
        }
        let in_burst = self.last_sample.is_some_and(|(at, _)| at == latest.last_progress_at);
        let samples_show_each_burst = period > 3 * (latest.first_progress_at.0 - latest.idle_at.0);
        let newest_first = self.bursts.iter().rev();
        let (burst_size, burst_ms) = if samples_show_each_burst {
            // Take the largest recent burst, because the first one after a quota change is smaller.
            let recent = newest_first.take(MEASURED_BURSTS);
            (recent.clone().map(|burst| burst.amount).max()? as f64, recent.map(Burst::lasted_ms).max()? as f64)
        } else {
            // Two bursts can look like one, so take the mean of the finished ones.
            let finished = newest_first.skip(usize::from(in_burst));
            let count = finished.len() as f64;
            (finished.map(|burst| burst.amount).sum::<u64>() as f64 / count, 0.0)
        };
        let gain_per_period = burst_size - appended_per_s * period as f64 / 1000.0;
        if gain_per_period <= 0.0 {
            return Some(InSyncEstimate::Never);
        }
        // The last burst runs only as long as its remainder takes.
        let ms_to_fetch = |amount: f64| (burst_ms * amount / burst_size) as i64;
        let is_mid_burst = in_burst && samples_show_each_burst;
        let rest_of_burst = if is_mid_burst { (burst_size - latest.amount as f64).max(0.0) } else { 0.0 };
        let lag_after_burst = lag as f64 - rest_of_burst;
        let ms = if is_mid_burst && lag_after_burst <= burst_size * NEGLIGIBLE_BURST_SHARE {
            ms_to_fetch(lag as f64)
        } else {
            let whole_periods = (lag_after_burst / gain_per_period - NEGLIGIBLE_BURST_SHARE).ceil().max(1.0) - 1.0;
            // A late burst is expected at any moment.
            let until_next_burst = (latest.start_ms() + period - now.0).max(0);
            let until_last_burst = until_next_burst.saturating_add(period.saturating_mul(whole_periods as i64));
            until_last_burst.saturating_add(ms_to_fetch(lag_after_burst - whole_periods * gain_per_period))
        };
        Some(InSyncEstimate::Seconds(ms.max(1).unsigned_abs().div_ceil(1000)))
    }

    /// Returns the period of the bursts in ms, ignoring outliers; `None` until there are two bursts.
    fn period(&self) -> Option<i64> {
        let starts: Vec<i64> = self.bursts.iter().map(Burst::start_ms).collect();
        let mut gaps: Vec<i64> = starts.iter().zip(starts.iter().skip(1)).map(|(one, next)| next - one).collect();
        // A period cannot be shorter than a burst: such a gap predates a quota change.
        let longest_burst = self.bursts.iter().map(Burst::lasted_ms).max()?;
        gaps.retain(|gap| *gap > longest_burst);
        gaps.sort_unstable();
        let median = *gaps.get(gaps.len().checked_sub(1)? / 2)?;
        gaps.retain(|gap| (median / 2..=median * 2).contains(gap));
        let count = i64::try_from(gaps.len()).ok()?;
        let sum: i64 = gaps.iter().sum();
        sum.checked_div(count).filter(|period| *period > 0)
    }
}

/// Keeps the recent backlog of each broker that catches up.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct BacklogMeter {
    /// The backlogs by broker, and by whether they concern the broker in focus.
    brokers: BTreeMap<(i32, bool), Backlog>,
}

/// The lag in records of a broker's replicas outside the ISR, oldest first.
#[derive(Debug, Clone, Default, PartialEq)]
struct Backlog {
    samples: VecDeque<(Timestamp, u64)>,
}

impl BacklogMeter {
    /// Takes a sample, and estimates the replicas that share their broker with others that lag.
    ///
    /// It overwrites `in_sync_in` of those rows, so `causes` and each row's own estimate must be set already. `focus`
    /// is the broker being watched. Its partitions have backlogs of their own, so that their estimates do not depend on
    /// which other rows were sampled.
    pub(crate) fn update_estimates(&mut self, at: Timestamp, rows: &mut [ReplicaRow], focus: Option<i32>) {
        let mut lagging: BTreeMap<_, Vec<&mut ReplicaRow>> = BTreeMap::new();
        for row in rows.iter_mut().filter(|row| !row.is_in_sync()) {
            lagging.entry((row.broker, row.concerns_broker(focus))).or_default().push(row);
        }
        let mut previous = std::mem::take(&mut self.brokers);
        for (key, mut rows) in lagging {
            let Some(records) = rows.iter().try_fold(0_u64, |sum, row| Some(sum.saturating_add(row.lag_records?)))
            else {
                continue;
            };
            let mut backlog = previous.remove(&key).unwrap_or_default();
            backlog.note(at, records);
            // A stalled replica would not catch up with more bandwidth, so the shared backlog says nothing then.
            if rows.len() > 1 && !rows.iter().any(|row| row.is_stalled()) {
                backlog.apply_estimate(&mut rows);
            }
            self.brokers.insert(key, backlog);
        }
    }
}

impl Backlog {
    fn note(&mut self, at: Timestamp, records: u64) {
        // A replay can go back in time.
        self.samples.retain(|(earlier, _)| *earlier < at);
        self.samples.push_back((at, records));
        while self.samples.len() > 2
            && self.samples.front().is_some_and(|(first, _)| at.0.saturating_sub(first.0) > BACKLOG_WINDOW_MS)
        {
            self.samples.pop_front();
        }
    }

    /// Gives `rows` the estimate of their broker's backlog. The replica with the most lag is in sync when the backlog
    /// is gone, and no other one later. If the backlog does not shrink, each replica keeps its own estimate.
    fn apply_estimate(&self, rows: &mut [&mut ReplicaRow]) {
        let backlog_seconds = self
            .samples
            .back()
            .zip(self.shrink_rate())
            .and_then(|((_, records), rate)| seconds_at_rate(*records, rate));
        let most_lag = rows.iter().map(|row| row.lag_records).max().flatten();
        for row in rows {
            row.in_sync_in = match (row.in_sync_in, backlog_seconds) {
                (InSyncEstimate::Seconds(own), Some(backlog_seconds)) if row.lag_records < most_lag => {
                    InSyncEstimate::Seconds(own.min(backlog_seconds))
                }
                (_, Some(backlog_seconds)) => InSyncEstimate::Seconds(backlog_seconds),
                (InSyncEstimate::Never, None) if self.samples.len() < 2 => InSyncEstimate::Unknown,
                (_, None) => continue,
            };
            // The replica's own rate no longer decides, so it is no cause.
            row.causes.retain(|cause| !matches!(cause, LagCause::SlowerThanLeader { .. }));
        }
    }

    /// Returns the records a second by which the backlog shrinks; `None` before the second sample.
    ///
    /// A least-squares fit depends little on where between two bursts the first and the last sample fall.
    #[expect(clippy::cast_precision_loss, reason = "an estimate in whole seconds")]
    fn shrink_rate(&self) -> Option<f64> {
        let &(first_at, first_records) = self.samples.front()?;
        let points = self.samples.iter().map(|(at, records)| {
            (at.0.saturating_sub(first_at.0) as f64 / 1000.0, first_records as f64 - *records as f64)
        });
        let mean_time = points.clone().map(|(time, _)| time).sum::<f64>() / self.samples.len() as f64;
        let variance: f64 = points.clone().map(|(time, _)| (time - mean_time).powi(2)).sum();
        let covariance: f64 = points.map(|(time, progress)| (time - mean_time) * progress).sum();
        (variance > 0.0).then(|| covariance / variance)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The lag of a Kafka 4.4.0 follower as (ms, records), recorded by `replicas --wait-in-sync` with
    /// `follower.replication.throttled.rate=350000` and records of 1,000 bytes. It was in sync at 30,673 ms.
    const THROTTLED: [(i64, u64); 34] = [
        (-4000, 11_424),
        (-3000, 9248),
        (-2000, 8928),
        (-1000, 8608),
        (0, 8224),
        (805, 8224),
        (1861, 8224),
        (2867, 8224),
        (3925, 8224),
        (4932, 8224),
        (5990, 8224),
        (6997, 7840),
        (8054, 5728),
        (9131, 5408),
        (10_138, 5088),
        (11_147, 4704),
        (12_155, 4704),
        (13_161, 4704),
        (14_223, 4704),
        (15_236, 4704),
        (16_294, 4704),
        (17_309, 4704),
        (18_318, 4320),
        (19_378, 2208),
        (20_386, 1888),
        (21_398, 1568),
        (22_406, 1568),
        (23_418, 1568),
        (24_476, 1568),
        (25_484, 1568),
        (26_491, 1568),
        (27_501, 1568),
        (28_563, 1184),
        (29_654, 800),
    ];
    const IN_SYNC: i64 = 30_673;

    fn estimated_seconds(estimate: Option<InSyncEstimate>) -> Option<u64> {
        match estimate {
            Some(InSyncEstimate::Seconds(seconds)) => Some(seconds),
            _ => None,
        }
    }

    /// Returns the estimate and the actual remaining time in ms, using only every `every`th sample.
    fn estimates(every: usize) -> Vec<(i64, i64, u64)> {
        let mut estimator = BurstEstimator::default();
        let mut all = Vec::new();
        for (at, lag) in THROTTLED.iter().step_by(every) {
            estimator.add_sample(Timestamp(*at), 15_000 - lag);
            if *lag <= THROTTLED[0].1 / 2 {
                let estimate = estimated_seconds(estimator.estimate_catch_up(*lag, 0.0, Timestamp(*at)));
                let estimate = estimate.unwrap_or_else(|| panic!("no estimate at {at}"));
                all.push((i64::try_from(estimate).unwrap() * 1000, IN_SYNC - at, *lag));
            }
        }
        all
    }

    #[test]
    fn a_throttled_estimate_is_within_30_percent_after_half() {
        // The sampling rate of the command and the pane, and a slow one that locates a burst only to within 3 s.
        for (every, least) in [(1, 0), (3, 6_000)] {
            let all = estimates(every);
            assert!(all.len() > 5);
            for (estimate, was, lag) in all {
                let tolerance = least.max(was * 3 / 10);
                assert!((estimate - was).abs() <= tolerance, "{estimate} for {was}, {lag} behind, {every}");
            }
        }
    }

    #[test]
    fn the_estimate_also_decreases_between_bursts() {
        let all = estimates(1);
        let between: Vec<i64> = all.iter().filter(|(_, _, lag)| *lag == 1568).map(|(estimate, ..)| *estimate).collect();
        assert!(between.windows(2).all(|pair| pair[1] < pair[0]), "{between:?}");
    }

    #[test]
    fn continuous_progress_is_not_a_burst() {
        let mut estimator = BurstEstimator::default();
        for second in 0..40 {
            estimator.add_sample(Timestamp(second * 1000), second.unsigned_abs() * 100);
        }
        assert_eq!(estimator.estimate_catch_up(5000, 0.0, Timestamp(39_000)), None);
        assert_eq!(estimator.continuous_since(), Some(Timestamp(0)));
        estimator.add_sample(Timestamp(40_000), 3900);
        assert_eq!(estimator.continuous_since(), None);
    }

    #[test]
    fn a_leader_that_appends_more_than_a_burst_brings_is_never_reached() {
        let mut estimator = BurstEstimator::default();
        for (second, had) in [(0, 0), (1, 1000), (2, 1000), (10, 1000), (11, 2000), (12, 2000)] {
            estimator.add_sample(Timestamp(second * 1000), had);
        }
        let at = Timestamp(12_000);
        assert_eq!(estimator.estimate_catch_up(900, 200.0, at), Some(InSyncEstimate::Never));
        // Each 10 s burst fetches 1,000 and gains 500. Two more are needed, and the next is due in 8.5 s.
        assert_eq!(estimated_seconds(estimator.estimate_catch_up(900, 50.0, at)), Some(19));
        // There is no estimate after the bursts have stopped.
        assert_eq!(estimator.estimate_catch_up(900, 50.0, Timestamp(60_000)), None);
    }

    /// Recorded from a 3.9.1 follower: a last fetch under the old quota, then 352 records a second for ten seconds out
    /// of eleven.
    #[test]
    fn a_gap_from_before_the_quota_was_raised_is_no_period() {
        let mut estimator = BurstEstimator::default();
        let mut had = 64;
        estimator.add_sample(Timestamp(-2000), 0);
        estimator.add_sample(Timestamp(-1000), had);
        for second in 0..=17 {
            had += if second % 11 == 0 { 0 } else { 352 };
            estimator.add_sample(Timestamp(second * 1000), had);
        }
        let estimate = estimated_seconds(estimator.estimate_catch_up(5536, 0.0, Timestamp(17_000))).unwrap();
        assert!((16..=20).contains(&estimate), "{estimate} s for 18");
    }

    #[test]
    fn a_truncation_clears_the_bursts() {
        let mut estimator = BurstEstimator::default();
        for (second, had) in [(0, 0), (1, 10), (2, 10), (5, 20), (6, 20), (7, 5)] {
            estimator.add_sample(Timestamp(second * 1000), had);
        }
        assert_eq!(estimator.estimate_catch_up(100, 0.0, Timestamp(7_000)), None);
    }
}
