//! Turns the past growth of a log, a file or a volume into future writes.
//!
//! A `Trace` has the past growth, and the periods in which its rate was the same. A `Rate` is a stack of *layers*, such
//! as the usual writes and a recent flood on top. Each is extended 20 times as far ahead as it has lasted: a flood of
//! 30 seconds counts for the next 10 minutes.
//!
//! ```text
//!  rate        ┌──┬────────────┐ a flood
//!              │  │            │
//!     ─────────┴──┼────────────┴────────────────────── the usual writes
//!                now
//! ```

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
const MAX_RECONNECT_S: f64 = 600.0;

/// A rate is extended over this many times as long as it has held.
pub(super) const LOOK_AHEAD: f64 = 20.0;
/// The busiest hours of a day may have this many times its average rate.
const MAX_DAILY_PEAK: f64 = 2.0;
/// A rate has jumped if it is this many times the usual one.
const JUMP_FACTOR: f64 = 3.0;
/// A rate has ended once the writes have paused for one part in this many of the time that it had lasted.
const PAUSE_DIVISOR: f64 = 6.0;
/// The pause that ends a rate is at least `BRIEF_PAUSE` and at most `MAX_PAUSE` seconds long.
pub(super) const BRIEF_PAUSE: f64 = 5.0;
pub(super) const MAX_PAUSE: f64 = 30.0;
/// A producer keeps its backlog for this many seconds, which is the default of `delivery.timeout.ms`.
const MAX_BACKLOG: f64 = 120.0;
/// It flushes that backlog within this many seconds.
const MAX_FLUSH: f64 = 30.0;
/// A long pause is usual if there were this many like it.
const MIN_REPEATS: usize = 4;
/// A rate of fewer seconds is a burst, which not even [`RateReach::Sustained`] extends.
const MIN_SUSTAINED: f64 = 10.0;
/// Growth without a known cause must last this many seconds, and show between this many pairs of samples.
const MIN_UNEXPLAINED: f64 = 25.0;
const MIN_RISES: usize = 3;
/// In a daily cycle, the current rate is that of this many seconds.
const CURRENT_WINDOW: f64 = 600.0;

/// The bytes that were added in the last `age` seconds.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct TracePoint {
    pub(super) age: f64,
    pub(super) bytes: f64,
}

/// Points in the order of their age, from now on. Growth between two points is taken to be even.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Trace(Vec<TracePoint>);

impl Trace {
    pub(super) fn new(points: impl IntoIterator<Item = TracePoint>) -> Self {
        let mut all = vec![TracePoint { age: 0.0, bytes: 0.0 }];
        let mut age = 0.0;
        for point in points.into_iter().filter(|point| point.age > 0.0 || point.bytes != 0.0) {
            age = point.age.max(age + TICK);
            all.push(TracePoint { age, ..point });
        }
        Self(all)
    }

    /// Returns the trace of sizes that were measured at these times, oldest first. The last one is of now.
    pub(crate) fn from_sizes(sizes: &[(Timestamp, u64)]) -> Self {
        let (now, current) = sizes.last().copied().unwrap_or((Timestamp(0), 0));
        let point =
            |&(at, size): &(Timestamp, u64)| TracePoint { age: age(at, now), bytes: float(current) - float(size) };
        Self::new(sizes.iter().rev().map(point))
    }

    /// Adds up traces over the last `span` seconds.
    pub(super) fn sum(traces: &[Self], span: f64) -> Self {
        // A bend is an age at which the total rate changes. Its field `bytes` holds that change.
        let mut bends = vec![TracePoint { age: span, bytes: 0.0 }];
        for trace in traces {
            let mut previous_rate = 0.0;
            for (ages, rate) in trace.intervals() {
                bends.push(TracePoint { age: ages.start, bytes: rate - previous_rate });
                previous_rate = rate;
            }
            bends.push(TracePoint { age: trace.span(), bytes: -previous_rate });
        }
        bends.retain(|bend| bend.age <= span);
        bends.order_by(|a, b| a.age.total_cmp(&b.age));
        let mut last = TracePoint { age: 0.0, bytes: 0.0 };
        let mut rate = 0.0;
        let mut points = vec![last];
        for bend in bends {
            if bend.age > last.age {
                last = TracePoint { age: bend.age, bytes: last.bytes + rate * (bend.age - last.age) };
                points.push(last);
            }
            rate += bend.bytes;
        }
        Self(points)
    }

    pub(super) fn scaled(&self, factor: f64) -> Self {
        Self(self.0.iter().map(|point| TracePoint { bytes: point.bytes * factor, ..*point }).collect())
    }

    /// Continues the trace back to `span` at its average rate.
    pub(super) fn extend_to(&mut self, span: f64) {
        if span > self.span() {
            self.0.push(TracePoint { age: span, bytes: self.rate(0.0..self.span()) * span });
        }
    }

    /// Adds what the producers could not write during an outage, which ended with a start at the age `started`.
    ///
    /// They are taken to have been as fast as before the outage and after it. Without that, the outage would pass for
    /// the pause of a bursty producer, and halve the rate of a flood that continues.
    /// Writes of fewer than `min_bytes` before it may have been a burst, and then nothing is added.
    pub(super) fn fill_outage(&mut self, started: f64, min_bytes: f64) {
        let Some((gap, _)) = self.intervals().find(|(ages, _)| ages.contains(&started)) else { return };
        let reconnect_ages = (started - MAX_RECONNECT_S).max(self.idle_seconds() + MIN_PERIOD)..=gap.start;
        if started > HOUR || reconnect_ages.is_empty() {
            return;
        }
        let Some(rate_before) = self.rate_until(gap.end, min_bytes) else { return };
        // The clients come back one by one.
        let returning = self.intervals().filter(|(ages, _)| reconnect_ages.contains(&ages.end));
        let at_full_rate = returning.filter(|(_, rate)| *rate > SLOW_SHARE * rate_before);
        let outage = at_full_rate.last().map_or(gap.start, |(ages, _)| ages.end)..gap.end;
        let window = (outage.start - self.idle_seconds()).min(NOISY_PERIOD);
        let rate_after = self.rate(outage.start - window..outage.start);
        let missing = (rate_before.min(rate_after) - self.rate(outage.clone())) * (outage.end - outage.start);
        // Much faster writes are a backlog or a batch, which the pause explains.
        if missing > 0.0 && rate_after * SLOW_SHARE < rate_before {
            self.0.retain(|point| point.age <= outage.start || point.age >= outage.end);
            self.0.iter_mut().filter(|point| point.age >= outage.end).for_each(|point| point.bytes += missing);
        }
    }

    /// Returns the rate of the period that was the newest one `age` seconds ago, if it has `min_bytes`.
    fn rate_until(&self, age: f64, min_bytes: f64) -> Option<f64> {
        let newer_bytes = self.bytes_within(age);
        let earlier = self.0.iter().filter(|point| point.age > age);
        let earlier =
            Self::new(earlier.map(|point| TracePoint { age: point.age - age, bytes: point.bytes - newer_bytes }));
        let newest = earlier.periods().into_iter().next()?;
        (earlier.bytes_within(newest.end) >= min_bytes).then(|| earlier.rate(newest))
    }

    pub(super) fn span(&self) -> f64 {
        self.0.last().map_or(0.0, |point| point.age)
    }

    /// Returns the seconds since the last change.
    pub(super) fn idle_seconds(&self) -> f64 {
        self.0.iter().take_while(|point| point.bytes == 0.0).last().map_or(0.0, |point| point.age)
    }

    /// Returns the bytes of the last `age` seconds.
    pub(super) fn bytes_within(&self, age: f64) -> f64 {
        let (newer, older) = self.0.split_at(self.0.partition_point(|point| point.age <= age));
        match (newer.last(), older.first()) {
            (Some(a), Some(b)) => a.bytes + (b.bytes - a.bytes) * (age - a.age) / (b.age - a.age),
            (last, _) => last.map_or(0.0, |point| point.bytes),
        }
    }

    pub(super) fn rate(&self, ages: Range<f64>) -> f64 {
        ((self.bytes_within(ages.end) - self.bytes_within(ages.start)) / (ages.end - ages.start).max(TICK)).max(0.0)
    }

    /// Returns the ages and the rate between each two points.
    fn intervals(&self) -> impl Iterator<Item = (Range<f64>, f64)> {
        self.0.iter().zip(self.0.iter().skip(1)).map(|(a, b)| (a.age..b.age, (b.bytes - a.bytes) / (b.age - a.age)))
    }

    /// Returns the bytes that were missing just before `age`, while the writes paused or were far below `usual`. A rise
    /// after that may only make up for them. It can have begun before `age`, so fast intervals up to twice that age are
    /// skipped.
    fn backlog_at(&self, age: f64, usual: f64) -> f64 {
        let earlier =
            self.intervals().skip_while(|(ages, rate)| ages.end <= age || ages.start < 2.0 * age && *rate > usual);
        let slow = earlier.take_while(|(_, rate)| *rate < SLOW_SHARE * usual);
        slow.map(|(ages, rate)| (ages.end - ages.start) * (usual - rate)).sum()
    }

    /// Splits the time before the last write where the rate changed. The newest period comes first.
    fn periods(&self) -> Vec<Range<f64>> {
        let start = self.idle_seconds();
        let mut end = self.span();
        let mut periods = Vec::new();
        // A long window shows the large changes, and shorter ones show those that have just begun.
        let mut window = (end - start).min(DETAILED_SPAN);
        while window > MIN_PERIOD {
            match self.sharpest_bend(start..start + window).filter(|bend| self.has_own_rate(start..*bend, end)) {
                Some(bend) => {
                    periods.push(bend..end);
                    end = bend;
                    window = bend - start;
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
        let rate = self.bytes_within(ages.end) / (ages.end - ages.start);
        let mut max_distance = 0.0;
        let mut bend = None;
        for point in self.0.iter().take_while(|point| point.age < ages.end - TICK / 2.0) {
            let distance = (point.bytes - rate * (point.age - ages.start)).abs();
            if distance > max_distance && point.age >= ages.start + MIN_PERIOD {
                max_distance = distance;
                bend = Some(point.age);
            }
        }
        bend
    }

    /// Checks whether the `recent` period has a rate of its own: one above or below all slices of the day before it.
    /// That day reaches back to the age `end` at most.
    fn has_own_rate(&self, recent: Range<f64>, end: f64) -> bool {
        // The change itself is somewhere between two points, so the interval before `recent` has some of both rates.
        let next = self.0.get(self.0.partition_point(|point| point.age <= recent.end)).map(|point| point.age);
        let from = next.filter(|age| *age < f64::midpoint(recent.end, end)).unwrap_or(recent.end);
        let length = recent.end - recent.start;
        let earlier_length = (end - from).min(DAY);
        let slice_extremes = |from: f64, count: u32| {
            let edge = |slice: u32| from + earlier_length * f64::from(slice) / f64::from(count);
            let rates = (0..count).map(|slice| self.rate(edge(slice)..edge(slice + 1)));
            rates.fold((f64::MAX, 0.0_f64), |(low, high), rate| (low.min(rate), high.max(rate)))
        };
        let rate = self.rate(recent.clone());
        let average = self.rate(recent.end..from + earlier_length);
        let tolerance = if length < NOISY_PERIOD { 1.0 } else { TOLERANCE };
        if rate.max(average) <= rate.min(average) * (1.0 + tolerance) {
            return false;
        }
        let (low, high) = slice_extremes(from, SLICES);
        // Less than a day may be one side of a daily cycle.
        let cycle_margin = if earlier_length < DAY { high - low } else { 0.0 };
        // This many slices are each at least as long as `recent`.
        let equal_slices = (1..=SLICES).rfind(|count| f64::from(*count) * length <= earlier_length).unwrap_or(1);
        // A burst like those before it is part of the usual rate.
        let starts = self.0.iter().map(|point| point.age).filter(|age| (from..from + earlier_length).contains(age));
        let mut bursts = starts.map(|age| self.rate(age..age + length));
        let is_above = rate > high + cycle_margin.max(high * TOLERANCE);
        if is_above && bursts.all(|burst| rate > burst * (1.0 + TOLERANCE)) {
            return true;
        }
        // Short slices may include pauses, so a rate also counts if it is below a third of all `equal_slices`.
        rate < low - cycle_margin.max(low * TOLERANCE) || rate < slice_extremes(recent.end, equal_slices).0 / 3.0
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

/// Rounds to the nearest integer. A negative number becomes 0.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the cast saturates")]
pub(crate) fn whole(number: f64) -> u64 {
    number.round() as u64
}

/// Checks whether a history is long enough to look this far `ahead`. Both have the same unit.
pub(crate) fn is_proved_by(history: u64, ahead: u64) -> bool {
    float(history) * LOOK_AHEAD >= float(ahead)
}

/// How long the current rates are assumed to go on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RateReach {
    /// As long as their history supports. A warning that the volume will fill uses this.
    Proved,
    /// Forever. A statement that the space is enough uses this.
    Sustained,
}

/// A part of the current rate, with the seconds for which it has held.
#[derive(Debug, Clone, PartialEq)]
struct RateLayer {
    bytes_per_s: f64,
    held_s: f64,
    /// Its daily cycle, which maps the seconds ahead to the writes until then, divided by the average rate.
    cycle: Option<Trace>,
}

impl RateLayer {
    fn horizon(&self, reach: RateReach) -> f64 {
        if reach == RateReach::Sustained && self.held_s >= MIN_SUSTAINED { f64::MAX } else { self.held_s * LOOK_AHEAD }
    }

    fn written(&self, seconds: f64, reach: RateReach) -> f64 {
        let seconds = seconds.min(self.horizon(reach));
        match &self.cycle {
            Some(cycle) if seconds > 0.0 => {
                let days = (seconds / DAY).floor() * DAY;
                self.bytes_per_s * (days + cycle.bytes_within(seconds - days))
            }
            _ => self.bytes_per_s * seconds,
        }
    }
}

/// The write rate of one source.
#[derive(Debug, Clone, PartialEq, Default)]
pub(super) struct Rate {
    /// The layer that has held longest comes first.
    layers: Vec<RateLayer>,
    pub(super) bytes_per_s: f64,
}

impl Rate {
    /// Returns the rate of `trace` now, in layers. The shorter a layer has lasted, the shorter the pause that ends it.
    pub(super) fn current(trace: &Trace) -> Self {
        Self::from_periods(trace, |length| (length / PAUSE_DIVISOR).clamp(BRIEF_PAUSE, MAX_PAUSE))
    }

    /// Works like [`Self::current`], but any rate survives a pause of `min_pause` seconds.
    pub(super) fn with_max_pause(trace: &Trace, min_pause: f64) -> Self {
        Self::from_periods(trace, |_| min_pause)
    }

    /// Builds the layers from the periods of `trace`. A period keeps its rate if it has only just paused, and is
    /// otherwise capped by the newer rates. `max_pause` returns the seconds of a pause that a rate survives, given
    /// those for which it has lasted.
    fn from_periods(trace: &Trace, max_pause: impl Fn(f64) -> f64) -> Self {
        let mut levels = Vec::new();
        let mut highest_ongoing = 0.0_f64;
        let mut newer_rate = 0.0_f64;
        for ages in trace.periods() {
            let length = (ages.end - ages.start).max(MIN_PERIOD);
            let period_rate = without_backlog(trace, ages.start..ages.start + length.min(DAY));
            let bytes_per_s = if ages.start < max_pause(length) || is_usual_pause(trace, &ages) {
                highest_ongoing = highest_ongoing.max(period_rate);
                period_rate
            } else if ages.start < length {
                // A rate that has come back after an outage keeps its history.
                period_rate.min(highest_ongoing)
            } else {
                period_rate.min(newer_rate)
            };
            // A rate that is not above the newer one has held ever since its period began.
            let held_s = if bytes_per_s <= newer_rate { ages.end } else { length };
            let cycle = (length >= DAY && bytes_per_s > 0.0).then(|| daily_cycle(trace, ages.start, period_rate));
            levels.push(RateLayer { bytes_per_s, held_s, cycle });
            newer_rate = bytes_per_s;
        }
        // Each of `levels` is a total rate. Its layer has only what it adds to those that have held longer.
        levels.order_by(|a, b| b.held_s.total_cmp(&a.held_s));
        let mut rate = Self::default();
        for level in levels {
            rate.add(RateLayer { bytes_per_s: level.bytes_per_s - rate.bytes_per_s, ..level });
        }
        if let [RateLayer { cycle: Some(_), .. }] = rate.layers.as_slice() {
            rate.bytes_per_s = trace.rate(trace.idle_seconds()..trace.idle_seconds() + CURRENT_WINDOW);
        }
        rate
    }

    /// Returns the long-term rate, from which a permanent retention limit is computed: that of most of the last day, or
    /// a far higher one that has held for an hour and still does. A burst, an outage and a quota do not change it.
    pub(super) fn lasting(trace: &Trace, current: &Self) -> Self {
        let periods = trace.periods();
        let in_last_day = |ages: &Range<f64>| ages.end.min(DAY) - ages.start.min(DAY);
        let rate_of = |ages: &Range<f64>| trace.rate(ages.start..ages.end.min(ages.start + DAY));
        let mut rate = Self::default();
        let Some(mut usual) = periods.iter().max_by(|a, b| in_last_day(a).total_cmp(&in_last_day(b))) else {
            return rate;
        };
        let has_stopped = current.sustained() == 0.0 && trace.idle_seconds() > in_last_day(usual);
        if has_stopped || trace.span() < MIN_SUSTAINED {
            return rate;
        }
        // If most of the last day was a flood whose rate has since halved, the time `before` it is the usual one. That
        // time is at least the older half of the trace.
        let mut flood_end = f64::MAX;
        let since_usual = if usual.start > HOUR { trace.rate(0.0..usual.start) } else { f64::MAX };
        let before = usual.end.min(trace.span() / 2.0)..trace.span();
        let was_flood = rate_of(usual) > JUMP_FACTOR * rate_of(&before);
        let has_ended = rate_of(usual) > 2.0 * current.sustained().min(since_usual);
        if was_flood && has_ended {
            flood_end = usual.start;
            usual = &before;
        }
        // A recent period that is far above the usual rate takes its place.
        let min_length = HOUR.min(trace.span() / LOOK_AHEAD).max(MIN_SUSTAINED);
        let newest =
            periods.iter().find(|ages| ages.end <= flood_end && ages.end - ages.start >= min_length).unwrap_or(usual);
        let usual_rate = rate_of(usual);
        let backlog = trace.backlog_at(newest.end, usual_rate) / (newest.end - newest.start);
        let mut recent_rate = (rate_of(newest) - backlog).min(current.sustained());
        let previous = periods.iter().find(|ages| ages.end > newest.end);
        if previous.is_some_and(|ages| rate_of(ages) > JUMP_FACTOR * rate_of(newest)) {
            // The segment in which a flood has ended spreads its last bytes over the time after it. The newest quarter
            // of the period is least affected.
            recent_rate = recent_rate.min(trace.rate(newest.start..newest.start + (newest.end - newest.start) / 4.0));
        }
        let still_holds = JUMP_FACTOR * current.sustained() > rate_of(newest);
        if still_holds && recent_rate > MAX_DAILY_PEAK * usual_rate {
            rate.add(RateLayer { bytes_per_s: recent_rate, held_s: trace.span(), cycle: None });
            return rate;
        }
        let has_cycle = usual.end - usual.start >= DAY && usual_rate > 0.0;
        let cycle = has_cycle.then(|| daily_cycle(trace, usual.start, usual_rate));
        rate.add(RateLayer { bytes_per_s: usual_rate, held_s: trace.span(), cycle });
        rate
    }

    /// Works like [`Self::current`] for growth without a known cause. It drops brief layers and single jumps.
    pub(super) fn persistent(trace: &Trace) -> Self {
        let mut rate = Self::default();
        for layer in Self::current(trace).layers {
            let recent = trace.intervals().take_while(|(ages, _)| ages.start < trace.idle_seconds() + layer.held_s);
            let rises = recent.filter(|(_, rate)| *rate > layer.bytes_per_s / 2.0).count();
            if layer.held_s >= MIN_UNEXPLAINED && rises >= MIN_RISES {
                rate.add(layer);
            }
        }
        rate
    }

    /// Returns a rate that is given and not measured, such as a quota's. It counts for the next day.
    pub(super) fn fixed(bytes_per_s: f64) -> Self {
        let mut rate = Self::default();
        rate.add(RateLayer { bytes_per_s, held_s: DAY / LOOK_AHEAD, cycle: None });
        rate
    }

    pub(super) fn without_bursts(mut self) -> Self {
        self.bytes_per_s -= self.newer_than(MIN_SUSTAINED);
        self.layers.retain(|layer| layer.held_s >= MIN_SUSTAINED);
        self
    }

    /// Extends the oldest layer to at least a day ahead, for a topic whose history a cleanup has deleted.
    pub(super) fn extend_to_a_day(&mut self) {
        if let Some(usual) = self.layers.first_mut().filter(|layer| layer.held_s >= MIN_SUSTAINED) {
            usual.held_s = usual.held_s.max(DAY / LOOK_AHEAD);
        }
    }

    fn add(&mut self, layer: RateLayer) {
        if layer.bytes_per_s >= 1.0 {
            self.bytes_per_s += layer.bytes_per_s;
            self.layers.push(layer);
        }
    }

    /// Returns the bytes of the next `seconds`. For a time in the past, the result is negative.
    pub(super) fn written(&self, seconds: f64, reach: RateReach) -> f64 {
        self.layers.iter().fold(0.0, |sum, layer| sum + layer.written(seconds, reach))
    }

    /// Returns the seconds after which nothing is known about the writes.
    pub(super) fn horizon(&self, reach: RateReach) -> f64 {
        self.layers.first().map_or(0.0, |layer| layer.horizon(reach))
    }

    /// Returns the average rate without the bursts.
    pub(super) fn sustained(&self) -> f64 {
        self.newer_than(f64::MAX) - self.newer_than(MIN_SUSTAINED)
    }

    /// Returns the part of the rate that has held for less than `seconds`.
    pub(super) fn newer_than(&self, seconds: f64) -> f64 {
        self.layers.iter().filter(|layer| layer.held_s < seconds).map(|layer| layer.bytes_per_s).sum()
    }

    /// Returns the extra bytes written since the rate rose to `JUMP_FACTOR` times its earlier value. Returns 0 if it
    /// has not, or if the rise mostly makes up for a pause in `trace`.
    pub(super) fn bytes_of_jump(&self, trace: &Trace) -> f64 {
        let mut rate_before = self.usual();
        for (index, layer) in self.layers.iter().enumerate().skip(1) {
            if layer.held_s >= MIN_SUSTAINED && rate_before + layer.bytes_per_s > JUMP_FACTOR * rate_before {
                let risen: f64 = self.layers.iter().skip(index).map(|layer| layer.bytes_per_s * layer.held_s).sum();
                let backlog = trace.backlog_at(trace.idle_seconds() + layer.held_s, rate_before);
                return if risen > 2.0 * backlog { risen - backlog } else { 0.0 };
            }
            rate_before += layer.bytes_per_s;
        }
        0.0
    }

    /// Returns the rate before its latest rises.
    pub(super) fn usual(&self) -> f64 {
        self.layers.first().map_or(0.0, |layer| layer.bytes_per_s)
    }

    /// Returns the seconds of history behind most of the next day's writes.
    pub(super) fn basis_seconds(&self) -> f64 {
        let bytes = |layer: &RateLayer| layer.written(DAY, RateReach::Proved);
        self.layers.iter().max_by(|a, b| bytes(a).total_cmp(&bytes(b))).map_or(0.0, |layer| layer.held_s.min(DAY))
    }
}

/// Returns the rate of the period `ages`, or the earlier rate if at least half of the rise only makes up for a stall
/// just before it. Producers flush their backlog like that after a failover.
fn without_backlog(trace: &Trace, ages: Range<f64>) -> f64 {
    let period_rate = trace.rate(ages.clone());
    let usual = trace.rate(ages.end..trace.span().min(ages.end + CURRENT_WINDOW));
    if period_rate <= usual || ages.end - ages.start > MAX_FLUSH {
        return period_rate;
    }
    let earlier = trace.intervals().map(|(gap, _)| gap.end - ages.end).take_while(|seconds| *seconds <= MAX_BACKLOG);
    let missing = |seconds: f64| (usual - trace.rate(ages.end..ages.end + seconds)) * seconds;
    let backlog = earlier.filter(|seconds| *seconds > 0.0).map(missing).fold(0.0, f64::max);
    let risen = (period_rate - usual) * (ages.end - ages.start);
    if risen > 2.0 * backlog { period_rate } else { usual }
}

/// Checks whether the time since the period `ages` may be a usual pause: it had gaps over two thirds as long.
fn is_usual_pause(trace: &Trace, ages: &Range<f64>) -> bool {
    let end = ages.end.min(ages.start + DAY);
    let gaps = || trace.intervals().map(|(gap, _)| gap).filter(|gap| (ages.start..end).contains(&gap.start));
    let similar_gaps = || gaps().filter(|gap| ages.start < 1.5 * (gap.end - gap.start)).count();
    // One earlier gap is enough for a pause that is short beside the period.
    let needed = if ages.start < (end - ages.start) / LOOK_AHEAD { 1 } else { MIN_REPEATS };
    ages.start < DAY / LOOK_AHEAD && similar_gaps() >= needed
}

/// Returns the `cycle` of a layer: the day that ended `start` seconds ago, repeated from now on. Here `age` counts
/// seconds ahead, and `bytes` the writes until then, divided by the `average` rate.
fn daily_cycle(trace: &Trace, start: f64, average: f64) -> Trace {
    // `time` counts from the end of that day. Only differences matter: they are the writes between two times.
    let worth = |time: f64| time - time % DAY - trace.bytes_within(start + DAY - time % DAY) / average;
    let hours = (1..=24).map(|hour| f64::from(hour) * HOUR);
    let now = worth(start);
    Trace::new(hours.map(|age| TracePoint { age, bytes: worth(start + age) - now }))
}
