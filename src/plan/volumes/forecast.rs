//! Forecasts when a volume will be full under its current load.
//!
//! Usage under retention is a saw-tooth, so one average cannot follow a new load and also span a whole tooth. The two
//! slopes are measured apart: the writes over the last seconds, and the deletions over the last retention passes.
//!
//! ```text
//! full ─────────────────────────────╳
//!                        ╱│      ╱
//!             ╱│      ╱   │   ╱
//!          ╱   │   ╱      │╱
//!       ╱      │╱ ◄─ a pass
//! ```

use std::collections::VecDeque;

use super::{ExpectedDeletion, SOON_SECONDS, SpaceFacts};
use crate::terms::{Order, Timestamp};

/// The write rate is the average of this many ms.
const LOAD_WINDOW_MS: i64 = 20_000;
/// A rate needs readings that span at least this many ms.
pub(crate) const MIN_MEASURED_MS: i64 = 3_000;
/// A single burst is spread over this many seconds.
pub(crate) const BURST_PERIOD_S: u64 = 60;
/// Readings are kept for this many ms, which holds several passes at Kafka's default interval of 5 minutes.
const HISTORY_MS: i64 = 3_600_000;
/// A smaller drop in usage is noise, such as a checkpoint file that is replaced.
const MIN_PASS_BYTES: u64 = 256 << 10;
/// At least this many passes are averaged, if there are so many.
const MIN_PASSES: usize = 4;
/// A pass is overdue after one and a half periods and this many seconds.
const PASS_GRACE_S: f64 = 5.0;
/// Deletions of this share of the writes count as keeping up. The rest is within the error of the two rates.
const KEEPING_UP: f64 = 0.85;
/// A volume that lasts longer than this many seconds gets no forecast.
pub(crate) const MAX_FORECAST_S: u64 = 365 * 86_400;

/// The outlook of a volume under its current load.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Forecast {
    /// The current write rate, before deletions.
    pub(crate) bytes_per_s: u64,
    /// The seconds until the volume is full. `None` if nothing is written, or retention keeps up.
    pub(crate) full_in: Option<u64>,
}

impl Forecast {
    pub(crate) fn is_soon(self) -> bool {
        self.full_in.is_some_and(|it| it <= SOON_SECONDS)
    }
}

#[derive(Debug, Clone, Copy)]
struct Reading {
    at: Timestamp,
    used: u64,
}

/// One drop in usage.
#[derive(Debug, Clone, Copy)]
struct Pass {
    at: Timestamp,
    bytes: f64,
}

/// Passes that repeat.
#[derive(Debug, Clone, Copy)]
struct Cycle {
    period_s: f64,
    bytes: f64,
    next_in_s: f64,
}

/// The recent usage of one volume.
#[derive(Debug, Clone, Default)]
pub(crate) struct LoadMeter {
    readings: VecDeque<Reading>,
    passes: VecDeque<Pass>,
}

impl LoadMeter {
    /// Adds a reading. If the clock has gone back, the meter starts again.
    pub(crate) fn note(&mut self, at: Timestamp, used: u64) {
        match self.readings.back().copied() {
            Some(last) if at == last.at => return,
            Some(last) if at < last.at => *self = Self::default(),
            Some(last) if is_pass(last.used, used) => {
                // The writes went on during the pass, and hide a part of what it deleted.
                let hidden = self.write_rate().unwrap_or(0.0) * seconds(last.at, at);
                let bytes = float(last.used - used) + hidden;
                self.passes.push_back(Pass { at, bytes });
            }
            _ => {}
        }
        self.readings.push_back(Reading { at, used });
        // One reading from before the window stays, so that the window is covered.
        let age = |then: Timestamp| at.0.saturating_sub(then.0);
        while (self.readings.get(1)).is_some_and(|it| age(it.at) >= LOAD_WINDOW_MS) {
            self.readings.pop_front();
        }
        self.passes.retain(|it| age(it.at) <= HISTORY_MS);
    }

    /// Returns the outlook for `free` bytes, or `None` before there are enough readings.
    ///
    /// `expected` stands in for the passes until they are seen to repeat. It is called only if it is needed.
    pub(crate) fn forecast(&self, free: u64, expected: impl FnOnce() -> Vec<ExpectedDeletion>) -> Option<Forecast> {
        let (first, last) = (self.readings.front()?, self.readings.back()?);
        if last.at.0.saturating_sub(first.at.0) < MIN_MEASURED_MS {
            return None;
        }
        let (rate, free) = (self.write_rate().unwrap_or(0.0), float(free));
        let full_in = match self.cycle(last.at) {
            _ if rate < 1.0 => None,
            Some(cycle) => cycle.full_in(free, rate),
            None => full_in(free, rate, expected()),
        };
        Some(Forecast { bytes_per_s: whole(rate), full_in: full_in.map(whole).filter(|it| *it < MAX_FORECAST_S) })
    }

    /// Checks whether one burst of a load with this average rate explains the readings.
    pub(super) fn is_burst_of(&self, bytes_per_s: u64) -> bool {
        let ends = self.readings.front().zip(self.readings.back());
        let span = ends.map_or(0.0, |(first, last)| seconds(first.at, last.at));
        self.write_rate().unwrap_or(0.0) * span <= float(bytes_per_s) * float(BURST_PERIOD_S)
    }

    /// Returns the growth between the passes, or `None` if every interval had one.
    fn write_rate(&self) -> Option<f64> {
        let pairs = self.readings.iter().zip(self.readings.iter().skip(1));
        let (mut grown, mut elapsed) = (0.0, 0.0);
        for (before, after) in pairs.filter(|(before, after)| !is_pass(before.used, after.used)) {
            grown += float(after.used) - float(before.used);
            elapsed += seconds(before.at, after.at);
        }
        (elapsed > 0.0).then(|| (grown / elapsed).max(0.0))
    }

    /// Returns the rhythm of the recent passes, unless there are too few or the next one is overdue.
    fn cycle(&self, now: Timestamp) -> Option<Cycle> {
        let is_recent = |pass: &&Pass| now.0.saturating_sub(pass.at.0) <= LOAD_WINDOW_MS;
        let count = self.passes.iter().filter(is_recent).count().max(MIN_PASSES);
        let skipped = self.passes.len().saturating_sub(count);
        let passes: Vec<Pass> = self.passes.iter().skip(skipped).copied().collect();
        let (first, later) = passes.split_first()?;
        let last = later.last()?;
        // A deletion by hand does not repeat, so no pass counts for much more than the usual one.
        let mut sizes: Vec<f64> = passes.iter().map(|it| it.bytes).collect();
        sizes.order_by(f64::total_cmp);
        let limit = 2.0 * sizes.get(later.len() / 2)?;
        let deleted: f64 = later.iter().map(|it| it.bytes.min(limit)).sum();
        let cycles = float(later.len() as u64);
        let period_s = seconds(first.at, last.at) / cycles;
        let waited = seconds(last.at, now);
        (waited <= 1.5 * period_s + PASS_GRACE_S).then(|| Cycle {
            period_s,
            bytes: deleted / cycles,
            next_in_s: (period_s - waited).max(0.0),
        })
    }
}

impl Cycle {
    /// Returns the seconds until the first tooth that does not fit reaches the top.
    fn full_in(self, free: f64, rate: f64) -> Option<f64> {
        let spare = free - rate * self.next_in_s;
        if spare <= 0.0 {
            return Some(free / rate);
        }
        let tooth = rate * self.period_s;
        if self.bytes >= tooth * KEEPING_UP {
            return None;
        }
        let passes = (spare / (tooth - self.bytes)).ceil();
        Some((free + passes * self.bytes) / rate)
    }
}

/// Returns the seconds until `free` is used up, if each deletion slows the growth from its start on.
fn full_in(mut free: f64, rate: f64, mut expected: Vec<ExpectedDeletion>) -> Option<f64> {
    expected.order_by_key(|it| it.after_s);
    let (mut elapsed, mut net) = (0.0, rate);
    for deletion in expected {
        let start = float(deletion.after_s);
        let grown = net * (start - elapsed);
        if grown >= free {
            break;
        }
        (free, elapsed) = (free - grown, start);
        net -= float(deletion.bytes_per_s);
        if net <= rate * (1.0 - KEEPING_UP) {
            return None;
        }
    }
    Some(elapsed + free / net)
}

/// Returns the seconds that `free` bytes last at a rate, or `None` if they are not used up.
pub(super) fn lasts(free: u64, bytes_per_s: u64, expected: Vec<ExpectedDeletion>) -> Option<u64> {
    let seconds = (bytes_per_s > 0).then(|| full_in(float(free), float(bytes_per_s), expected))?;
    seconds.map(whole).filter(|it| *it < MAX_FORECAST_S)
}

impl SpaceFacts {
    /// Returns the free bytes below `full_at` percent.
    pub(crate) fn free_below(&self, full_at: u64) -> u64 {
        let whole = self.used().saturating_add(self.free);
        let kept = u128::from(whole) * u128::from(100 - full_at.min(100)) / 100;
        self.free.saturating_sub(u64::try_from(kept).unwrap_or(u64::MAX))
    }
}

fn is_pass(before: u64, after: u64) -> bool {
    before.saturating_sub(after) >= MIN_PASS_BYTES
}

fn seconds(from: Timestamp, to: Timestamp) -> f64 {
    float(to.0.abs_diff(from.0)) / 1000.0
}

#[expect(clippy::cast_precision_loss, reason = "a forecast has two digits")]
fn float(number: u64) -> f64 {
    number as f64
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the cast saturates")]
fn whole(number: f64) -> u64 {
    number.round() as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    /// A volume with a fake clock. The truth is found by running it on until it is full.
    #[derive(Clone)]
    struct Disk {
        meter: LoadMeter,
        second: u64,
        used: u64,
        size: u64,
        rate: u64,
        /// The seconds between two retention passes, and the bytes that each deletes.
        retention: Option<(u64, u64)>,
    }

    impl Disk {
        fn new(free_mib: u64, rate: u64, retention: Option<(u64, u64)>) -> Self {
            Self {
                meter: LoadMeter::default(),
                second: 0,
                used: 100_000 * MIB,
                size: (100_000 + free_mib) * MIB,
                rate,
                retention,
            }
        }

        fn step(&mut self) {
            self.second += 1;
            self.used += self.rate;
            if let Some((period, bytes)) = self.retention
                && self.second.is_multiple_of(period)
                && self.used < self.size
            {
                self.used -= bytes;
            }
        }

        fn run(&mut self, seconds: u64) {
            for _ in 0..seconds {
                self.step();
                if self.second.is_multiple_of(2) {
                    let at = Timestamp(self.second.cast_signed() * 1000);
                    self.meter.note(at, self.used);
                }
            }
        }

        fn forecast(&self) -> Option<u64> {
            let forecast = self.meter.forecast(self.size - self.used, Vec::new);
            forecast.unwrap().full_in
        }

        fn truth(&self) -> u64 {
            let mut future = self.clone();
            while future.used < future.size {
                future.step();
            }
            future.second - self.second
        }

        #[track_caller]
        fn assert_close(&self) {
            let (shown, truth) = (self.forecast(), self.truth());
            let is_close = shown.is_some_and(|it| it.abs_diff(truth) * 4 <= truth);
            assert!(is_close, "second {}: {shown:?} for {truth}", self.second);
        }
    }

    #[test]
    fn a_new_rate_is_followed_within_30_seconds() {
        for (before, after) in [(0, 2), (1, 20), (20, 1), (5, 7)] {
            let mut disk = Disk::new(50_000, before * MIB, None);
            disk.run(901);
            disk.rate = after * MIB;
            disk.run(29);
            disk.assert_close();
        }
    }

    #[test]
    fn the_forecast_ends_within_30_seconds_of_the_load() {
        let mut disk = Disk::new(50_000, 20 * MIB, None);
        disk.run(900);
        disk.assert_close();
        disk.rate = 0;
        disk.run(30);
        assert_eq!(disk.forecast(), None);
    }

    #[test]
    fn a_saw_tooth_that_fits_has_no_forecast_at_any_moment() {
        for period in [5, 7, 30, 300] {
            let mut disk = Disk::new(5_000, 2 * MIB, Some((period, period * 2 * MIB)));
            disk.run(2 * period + 4);
            for _ in 0..3 * period {
                disk.run(1);
                assert_eq!(disk.forecast(), None, "{period}: {}", disk.second);
            }
        }
    }

    #[test]
    fn a_new_rate_on_a_saw_tooth_is_followed_at_any_moment_of_the_tooth() {
        for period in [5, 30, 300] {
            for phase in (0..period).step_by(3) {
                let mut disk = Disk::new(9_000, 2 * MIB, Some((period, period * 2 * MIB)));
                disk.run(5 * period + 20 + phase);
                disk.rate = 5 * MIB;
                disk.run(30);
                disk.assert_close();
                disk.rate = 2 * MIB;
                disk.run(30);
                assert_eq!(disk.forecast(), None, "{period}: {}", disk.second);
            }
        }
    }

    #[test]
    fn a_tooth_that_does_not_fit_fills_the_volume_although_retention_keeps_up() {
        let mut disk = Disk::new(700, 2 * MIB, Some((300, 600 * MIB)));
        disk.run(910);
        disk.used += 200 * MIB;
        disk.run(30);
        disk.assert_close();
    }

    #[test]
    fn passes_that_have_stopped_are_no_longer_counted_on() {
        let mut disk = Disk::new(5_000, 2 * MIB, Some((10, 20 * MIB)));
        disk.run(100);
        disk.retention = None;
        disk.run(30);
        disk.assert_close();
    }

    #[test]
    fn a_deletion_by_hand_is_not_expected_again() {
        for retention in [None, Some((30, 15 * MIB))] {
            let mut disk = Disk::new(5_000, 4 * MIB, retention);
            disk.run(131);
            disk.used -= 9_000 * MIB;
            disk.run(30);
            disk.assert_close();
        }
    }

    #[test]
    fn expected_deletions_count_until_passes_are_seen() {
        let mut disk = Disk::new(1_020, 2 * MIB, None);
        disk.run(10);
        let full_in = |after_s, bytes_per_s| {
            let expected = || vec![ExpectedDeletion { after_s, bytes_per_s }];
            disk.meter.forecast(1_000 * MIB, expected).unwrap().full_in
        };
        assert_eq!(full_in(100, 2 * MIB), None);
        // 200 MiB in the first 100 s, and the other 800 at 1 MiB/s.
        assert_eq!(full_in(100, MIB), Some(900));
        assert_eq!(full_in(600, 2 * MIB), Some(500));
    }

    #[test]
    fn too_few_readings_and_a_clock_that_goes_back_give_nothing() {
        let mut meter = LoadMeter::default();
        let mut note = |ms, used| {
            meter.note(Timestamp(ms), used);
            meter.forecast(MIB, Vec::new).map(|it| it.bytes_per_s)
        };
        let rates = [note(0, 0), note(2000, 20), note(4000, 40), note(1000, 90)];
        assert_eq!(rates, [None, None, Some(10), None]);
    }
}
