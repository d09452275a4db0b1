//! The past growth of a log, a file or a volume, and the periods in which its rate was the same.

use std::ops::Range;

use crate::terms::{Order, Timestamp};

pub(super) const HOUR: f64 = 3_600.0;
pub(super) const DAY: f64 = 24.0 * HOUR;
/// Changes of the rate are searched in this many seconds of history. Two days show a daily cycle.
pub(super) const DETAILED_SPAN: f64 = 2.0 * DAY;
/// No rate is measured over fewer seconds.
pub(super) const MIN_PERIOD: f64 = 2.5;
/// Two rates that differ by less than this share are the same.
const TOLERANCE: f64 = 0.15;
/// Over less than a minute, batching alone can double a rate.
const NOISY_PERIOD: f64 = 60.0;
/// An earlier period is compared in this many slices.
const SLICES: u32 = 24;
/// The resolution of file times, in seconds.
const TICK: f64 = 0.001;
/// Writes have paused if they are below this share of their usual rate.
const SLOW_SHARE: f64 = 0.75;
/// Producers that have waited for a broker write within this many seconds after its start.
const MAX_RETURN: f64 = 600.0;

/// The bytes that were added in the last `age` seconds.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Point {
    pub(super) age: f64,
    pub(super) bytes: f64,
}

/// Points in the order of their age, from now on. Growth between two points is taken to be even.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Trace(Vec<Point>);

impl Trace {
    pub(super) fn new(points: impl IntoIterator<Item = Point>) -> Self {
        let mut all = vec![Point { age: 0.0, bytes: 0.0 }];
        let mut age = 0.0;
        for point in points.into_iter().filter(|point| point.age > 0.0 || point.bytes != 0.0) {
            age = point.age.max(age + TICK);
            all.push(Point { age, ..point });
        }
        Self(all)
    }

    /// Returns the trace of sizes that were measured at these times, oldest first. The last one is of now.
    pub(crate) fn of_sizes(sizes: &[(Timestamp, u64)]) -> Self {
        let (now, current) = sizes.last().copied().unwrap_or((Timestamp(0), 0));
        let point = |&(at, size): &(Timestamp, u64)| Point { age: age(at, now), bytes: float(current) - float(size) };
        Self::new(sizes.iter().rev().map(point))
    }

    /// Adds up traces over the last `span` seconds.
    pub(super) fn sum(traces: &[Self], span: f64) -> Self {
        let mut bends = vec![Point { age: span, bytes: 0.0 }];
        for trace in traces {
            let mut before = 0.0;
            for (ages, rate) in trace.intervals() {
                bends.push(Point { age: ages.start, bytes: rate - before });
                before = rate;
            }
            bends.push(Point { age: trace.span(), bytes: -before });
        }
        bends.retain(|bend| bend.age <= span);
        bends.order_by(|a, b| a.age.total_cmp(&b.age));
        let mut last = Point { age: 0.0, bytes: 0.0 };
        let mut rate = 0.0;
        let mut points = vec![last];
        for bend in bends {
            if bend.age > last.age {
                last = Point { age: bend.age, bytes: last.bytes + rate * (bend.age - last.age) };
                points.push(last);
            }
            rate += bend.bytes;
        }
        Self(points)
    }

    /// Returns the trace with `factor` times the bytes.
    pub(super) fn scaled(&self, factor: f64) -> Self {
        Self(self.0.iter().map(|point| Point { bytes: point.bytes * factor, ..*point }).collect())
    }

    /// Continues the trace back to `span` at its average rate.
    pub(super) fn extend_to(&mut self, span: f64) {
        if span > self.span() {
            self.0.push(Point { age: span, bytes: self.rate(0.0..self.span()) * span });
        }
    }

    /// Adds what the producers could not write during an outage, which ended with a start at the age `started`.
    ///
    /// They are taken to have been as fast as before the outage and after it. Without that, the outage would pass for
    /// the pause of a bursty producer, and halve the rate of a flood that continues.
    /// Writes of fewer than `min_bytes` before it may have been a burst, and then nothing is added.
    pub(super) fn fill_outage(&mut self, started: f64, min_bytes: f64) {
        let Some((gap, _)) = self.intervals().find(|(ages, _)| ages.contains(&started)) else { return };
        let returns = (started - MAX_RETURN).max(self.idle() + MIN_PERIOD)..=gap.start;
        if started > HOUR || returns.is_empty() {
            return;
        }
        let Some(before) = self.rate_until(gap.end, min_bytes) else { return };
        // The clients come back one by one.
        let fast = self.intervals().filter(|(ages, rate)| returns.contains(&ages.end) && *rate > SLOW_SHARE * before);
        let outage = fast.last().map_or(gap.start, |(ages, _)| ages.end)..gap.end;
        let since = (outage.start - self.idle()).min(NOISY_PERIOD);
        let after = self.rate(outage.start - since..outage.start);
        let missing = (before.min(after) - self.rate(outage.clone())) * (outage.end - outage.start);
        // Much faster writes are a backlog or a batch, which the pause explains.
        if missing > 0.0 && after * SLOW_SHARE < before {
            self.0.retain(|point| point.age <= outage.start || point.age >= outage.end);
            self.0.iter_mut().filter(|point| point.age >= outage.end).for_each(|point| point.bytes += missing);
        }
    }

    /// Returns the rate of the period that was the newest one `age` seconds ago, if it has `min_bytes`.
    fn rate_until(&self, age: f64, min_bytes: f64) -> Option<f64> {
        let since = self.within(age);
        let earlier = self.0.iter().filter(|point| point.age > age);
        let earlier = Self::new(earlier.map(|point| Point { age: point.age - age, bytes: point.bytes - since }));
        let newest = earlier.periods().into_iter().next()?;
        (earlier.within(newest.end) >= min_bytes).then(|| earlier.rate(newest))
    }

    pub(super) fn span(&self) -> f64 {
        self.0.last().map_or(0.0, |point| point.age)
    }

    /// Returns the seconds since the last change.
    pub(super) fn idle(&self) -> f64 {
        self.0.iter().take_while(|point| point.bytes == 0.0).last().map_or(0.0, |point| point.age)
    }

    /// Returns the bytes of the last `age` seconds.
    pub(super) fn within(&self, age: f64) -> f64 {
        let (newer, older) = self.0.split_at(self.0.partition_point(|point| point.age <= age));
        match (newer.last(), older.first()) {
            (Some(a), Some(b)) => a.bytes + (b.bytes - a.bytes) * (age - a.age) / (b.age - a.age),
            (last, _) => last.map_or(0.0, |point| point.bytes),
        }
    }

    pub(super) fn rate(&self, ages: Range<f64>) -> f64 {
        ((self.within(ages.end) - self.within(ages.start)) / (ages.end - ages.start).max(TICK)).max(0.0)
    }

    /// Returns the ages and the rate between each two points.
    pub(super) fn intervals(&self) -> impl Iterator<Item = (Range<f64>, f64)> {
        self.0.iter().zip(self.0.iter().skip(1)).map(|(a, b)| (a.age..b.age, (b.bytes - a.bytes) / (b.age - a.age)))
    }

    /// Returns the bytes that were missing just before `age`, while the writes paused or were far below `usual`.
    ///
    /// A rise after that is a catch-up or a batch, as far as it only makes up for them.
    pub(super) fn backlog_at(&self, age: f64, usual: f64) -> f64 {
        let earlier =
            self.intervals().skip_while(|(ages, rate)| ages.end <= age || ages.start < 2.0 * age && *rate > usual);
        let slow = earlier.take_while(|(_, rate)| *rate < SLOW_SHARE * usual);
        slow.map(|(ages, rate)| (ages.end - ages.start) * (usual - rate)).sum()
    }

    /// Splits the time before the last write where the rate changed. The newest period comes first.
    pub(super) fn periods(&self) -> Vec<Range<f64>> {
        let start = self.idle();
        let mut end = self.span();
        let mut periods = Vec::new();
        // A long window shows the large changes, and shorter ones show those that have just begun.
        let mut window = (end - start).min(DETAILED_SPAN);
        while window > MIN_PERIOD {
            match self.sharpest_bend(start..start + window).filter(|bend| self.differs(start..*bend, end)) {
                Some(bend) => {
                    periods.push(bend..end);
                    (end, window) = (bend, bend - start);
                }
                None => window /= 3.0,
            }
        }
        periods.push(start..end);
        periods.reverse();
        periods
    }

    /// Returns the age of the point that is furthest from an even growth.
    fn sharpest_bend(&self, ages: Range<f64>) -> Option<f64> {
        let rate = self.within(ages.end) / (ages.end - ages.start);
        let mut best = (0.0, None);
        for point in self.0.iter().take_while(|point| point.age < ages.end - TICK / 2.0) {
            let distance = (point.bytes - rate * (point.age - ages.start)).abs();
            if distance > best.0 && point.age >= ages.start + MIN_PERIOD {
                best = (distance, Some(point.age));
            }
        }
        best.1
    }

    /// Checks whether the `recent` rate is outside of the ups and downs of the day before it, back to `end` at most.
    fn differs(&self, recent: Range<f64>, end: f64) -> bool {
        // The change itself is somewhere between two points, so the interval before `recent` has some of both rates.
        let next = self.0.get(self.0.partition_point(|point| point.age <= recent.end)).map(|point| point.age);
        let from = next.filter(|age| *age < f64::midpoint(recent.end, end)).unwrap_or(recent.end);
        let length = recent.end - recent.start;
        let earlier = (end - from).min(DAY);
        let extremes = |from: f64, count: u32| {
            let edge = |slice: u32| from + earlier * f64::from(slice) / f64::from(count);
            let rates = (0..count).map(|slice| self.rate(edge(slice)..edge(slice + 1)));
            rates.fold((f64::MAX, 0.0_f64), |(low, high), rate| (low.min(rate), high.max(rate)))
        };
        let rate = self.rate(recent.clone());
        let average = self.rate(recent.end..from + earlier);
        let tolerance = if length < NOISY_PERIOD { 1.0 } else { TOLERANCE };
        if rate.max(average) <= rate.min(average) * (1.0 + tolerance) {
            return false;
        }
        let (low, high) = extremes(from, SLICES);
        // Less than a day may be one side of a daily cycle.
        let unseen = if earlier < DAY { high - low } else { 0.0 };
        let equally_long = (1..=SLICES).rfind(|count| f64::from(*count) * length <= earlier).unwrap_or(1);
        // A burst like those before it is part of the usual rate.
        let starts = self.0.iter().map(|point| point.age).filter(|age| (from..from + earlier).contains(age));
        let mut bursts = starts.map(|age| self.rate(age..age + length));
        rate > high + unseen.max(high * TOLERANCE) && bursts.all(|burst| rate > burst * (1.0 + TOLERANCE))
            || rate < low - unseen.max(low * TOLERANCE)
            || rate < extremes(recent.end, equally_long).0 / 3.0
    }
}

/// Returns the seconds from `at` until `now`, or 0 if `at` is later.
pub(super) fn age(at: Timestamp, now: Timestamp) -> f64 {
    if at.0 < now.0 { float(now.0.abs_diff(at.0)) / 1000.0 } else { 0.0 }
}

#[expect(clippy::cast_precision_loss, reason = "a forecast has two digits")]
pub(crate) fn float(number: u64) -> f64 {
    number as f64
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the cast saturates")]
pub(crate) fn whole(number: f64) -> u64 {
    number.round() as u64
}
