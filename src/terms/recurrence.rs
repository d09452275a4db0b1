//! The times at which one kind of event has occurred, and whether it still occurs.

use std::collections::VecDeque;

use super::Timestamp;

/// A pause of this many ms ends a series. Earlier events no longer count.
const SERIES_END_MS: i64 = 1_800_000;
/// The number of pauses that show the rhythm of a series.
const KEPT_PAUSES: usize = 8;
/// Events less than this many ms apart come from one attempt, and show no rhythm.
const MIN_PAUSE_MS: i64 = 200;
/// A series is over after this many of its longest pauses, plus [`SLACK_MS`].
const MISSED_PAUSES: i64 = 3;
const SLACK_MS: i64 = 5000;

/// The newest series of an event: its occurrences since the last long pause.
#[derive(Debug, Clone, Default)]
pub(crate) struct Recurrence {
    count: u64,
    first_ms: i64,
    last_ms: i64,
    /// The times between the newest events in ms, newest first.
    pauses: VecDeque<i64>,
}

impl Recurrence {
    pub(crate) fn add(&mut self, at: Timestamp) {
        let pause = at.0.saturating_sub(self.last_ms);
        if self.count == 0 || pause > SERIES_END_MS {
            *self = Self { first_ms: at.0, ..Self::default() };
        } else if pause >= MIN_PAUSE_MS {
            self.pauses.push_front(pause);
            self.pauses.truncate(KEPT_PAUSES);
        }
        self.count += 1;
        self.last_ms = at.0;
    }

    pub(crate) fn count(&self) -> u64 {
        self.count
    }

    pub(crate) fn last(&self) -> Timestamp {
        Timestamp(self.last_ms)
    }

    /// Returns the seconds from the first event to the last.
    pub(crate) fn seconds(&self) -> u64 {
        self.last_ms.abs_diff(self.first_ms) / 1000
    }

    /// Checks whether the silence before `now` fits the rhythm of the series, and is at most `max_silence_ms` long.
    pub(crate) fn is_ongoing(&self, now: Timestamp, max_silence_ms: i64) -> bool {
        let expected_silence = self.pauses.iter().max().map(|pause| pause * MISSED_PAUSES + SLACK_MS);
        now.0.saturating_sub(self.last_ms) <= expected_silence.unwrap_or(i64::MAX).min(max_silence_ms)
    }

    /// Returns the series without its longest pause, if two others remain. One stray event then sets no rhythm.
    pub(crate) fn without_longest_pause(&self) -> Self {
        let mut series = self.clone();
        let longest = self.pauses.iter().enumerate().max_by_key(|(_, pause)| **pause);
        if self.pauses.len() > 2
            && let Some((index, _)) = longest
        {
            series.pauses.remove(index);
        }
        series
    }

    /// Converts the times from a clock that is `zone_ms` ahead of UTC.
    pub(crate) fn remove_zone(&mut self, zone_ms: i64) {
        self.first_ms = self.first_ms.saturating_sub(zone_ms);
        self.last_ms = self.last_ms.saturating_sub(zone_ms);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at_seconds(times: &[i64]) -> Recurrence {
        let mut series = Recurrence::default();
        for time in times {
            series.add(Timestamp(time * 1000));
        }
        series
    }

    #[test]
    fn a_fast_series_is_over_sooner_than_a_slow_one() {
        let now = Timestamp(120_000);
        assert!(!at_seconds(&[98, 99, 100]).is_ongoing(now, 60_000));
        assert!(at_seconds(&[40, 70, 100]).is_ongoing(now, 60_000));
        assert!(!at_seconds(&[40, 70, 100]).is_ongoing(now, 10_000));
    }

    #[test]
    fn one_long_pause_sets_no_rhythm_but_two_do() {
        let lasts =
            |times: &[i64]| at_seconds(times).without_longest_pause().is_ongoing(Timestamp(1_100_000), 1_800_000);
        assert!(!lasts(&[0, 980, 990, 1000]));
        assert!(lasts(&[0, 500, 990, 1000]));
        assert!(lasts(&[0, 990, 1000]));
    }

    #[test]
    fn events_before_a_long_pause_do_not_count() {
        let series = at_seconds(&[0, 10, 7200, 7230]);
        assert_eq!((series.count(), series.seconds()), (2, 30));
    }
}
