//! Turns past growth into future writes. A rate counts for 20 times as long as it has held.
//!
//! ```text
//!  rate        ┌──┬────────────┐ a flood
//!              │  │            │
//!     ─────────┴──┼────────────┴────────────────────── the usual writes
//!                now
//! ```

use std::ops::Range;

use super::trace::{DAY, HOUR, MIN_PERIOD, Point, Trace, float};
use crate::terms::Order;

/// A rate is extended over this many times as long as it has held.
pub(super) const LOOK_AHEAD: f64 = 20.0;
/// The busiest hours of a day may have this many times its average rate.
const MAX_DAILY_PEAK: f64 = 2.0;
/// A rate has jumped if it is this many times the usual one.
const JUMP: f64 = 3.0;
/// Writes have ended once they were slower for one part in this many of the time that they had lasted.
const PAUSE_DIVISOR: f64 = 6.0;
/// That time is at least the first, and at most the second of these numbers of seconds.
pub(super) const BRIEF_PAUSE: f64 = 5.0;
pub(super) const MIN_PAUSE: f64 = 30.0;
/// A producer keeps its backlog for this many seconds, which is the default of `delivery.timeout.ms`.
const MAX_BACKLOG: f64 = 120.0;
/// It flushes that backlog within this many seconds.
const MAX_FLUSH: f64 = 30.0;
/// A long pause is usual if there were this many like it.
const MIN_REPEATS: usize = 4;
/// A rate of fewer seconds is a burst, which not even [`Reach::Sustained`] extends.
const MIN_SUSTAINED: f64 = 10.0;
/// Growth without a known cause must last this many seconds, and show between this many pairs of samples.
const MIN_UNEXPLAINED: f64 = 25.0;
const MIN_RISES: usize = 3;
/// In a daily cycle, the current rate is that of this many seconds.
const CURRENT_WINDOW: f64 = 600.0;

/// Checks whether a history is long enough to look this far `ahead`. Both have the same unit.
pub(crate) fn is_proved_by(history: u64, ahead: u64) -> bool {
    float(history) * LOOK_AHEAD >= float(ahead)
}

/// How long the current rates are assumed to go on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Reach {
    /// As long as their history supports. An alarm may assume no more.
    Proved,
    /// For ever. A promise may assume no less.
    Sustained,
}

/// A part of the current rate, with the seconds for which it has held.
#[derive(Debug, Clone, PartialEq)]
struct Layer {
    bytes_per_s: f64,
    held: f64,
    /// Its daily cycle: how many seconds at the average rate the next hours are worth.
    cycle: Option<Trace>,
}

impl Layer {
    fn horizon(&self, reach: Reach) -> f64 {
        if reach == Reach::Sustained && self.held >= MIN_SUSTAINED { f64::MAX } else { self.held * LOOK_AHEAD }
    }

    fn written(&self, seconds: f64, reach: Reach) -> f64 {
        let seconds = seconds.min(self.horizon(reach));
        match &self.cycle {
            Some(cycle) if seconds > 0.0 => {
                let days = (seconds / DAY).floor() * DAY;
                self.bytes_per_s * (days + cycle.within(seconds - days))
            }
            _ => self.bytes_per_s * seconds,
        }
    }
}

/// The write rate of one source.
#[derive(Debug, Clone, PartialEq, Default)]
pub(super) struct Rate {
    /// The layer that has held longest comes first.
    layers: Vec<Layer>,
    pub(super) bytes_per_s: f64,
}

impl Rate {
    /// Finds the rates that still hold. The shorter one has lasted, the sooner a pause ends it.
    pub(super) fn current(trace: &Trace) -> Self {
        Self::surviving(trace, |length| (length / PAUSE_DIVISOR).clamp(BRIEF_PAUSE, MIN_PAUSE))
    }

    /// Works like [`Self::current`], but any rate survives a pause of `min_pause` seconds.
    pub(super) fn of(trace: &Trace, min_pause: f64) -> Self {
        Self::surviving(trace, |_| min_pause)
    }

    /// `pause_after` returns the seconds of a pause that a rate survives, given those for which it has lasted.
    fn surviving(trace: &Trace, pause_after: impl Fn(f64) -> f64) -> Self {
        let mut levels = Vec::new();
        let mut current = 0.0_f64;
        let mut since = 0.0_f64;
        for ages in trace.periods() {
            let length = (ages.end - ages.start).max(MIN_PERIOD);
            let own = without_backlog(trace, ages.start..ages.start + length.min(DAY));
            let bytes_per_s = if ages.start < pause_after(length) || is_usual_pause(trace, &ages) {
                current = current.max(own);
                own
            } else if ages.start < length {
                // A rate that has come back after an outage keeps its history.
                own.min(current)
            } else {
                own.min(since)
            };
            let held = if bytes_per_s <= since { ages.end } else { length };
            let cycle = (length >= DAY && bytes_per_s > 0.0).then(|| daily_cycle(trace, ages.start, own));
            levels.push(Layer { bytes_per_s, held, cycle });
            since = bytes_per_s;
        }
        levels.order_by(|a, b| b.held.total_cmp(&a.held));
        let mut rate = Self::default();
        for level in levels {
            rate.add(Layer { bytes_per_s: level.bytes_per_s - rate.bytes_per_s, ..level });
        }
        if let [Layer { cycle: Some(_), .. }] = rate.layers.as_slice() {
            rate.bytes_per_s = trace.rate(trace.idle()..trace.idle() + CURRENT_WINDOW);
        }
        rate
    }

    /// Returns the rate by which a lasting limit is sized: that of most of the last day, or a far higher one that has
    /// held for an hour and still does. A burst, an outage and a quota do not change it.
    pub(super) fn lasting(trace: &Trace, current: &Self) -> Self {
        let periods = trace.periods();
        let in_last_day = |ages: &Range<f64>| ages.end.min(DAY) - ages.start.min(DAY);
        let rate_of = |ages: &Range<f64>| trace.rate(ages.start..ages.end.min(ages.start + DAY));
        let mut rate = Self::default();
        let Some(mut usual) = periods.iter().max_by(|a, b| in_last_day(a).total_cmp(&in_last_day(b))) else {
            return rate;
        };
        let has_stopped = current.sustained() == 0.0 && trace.idle() > in_last_day(usual);
        if has_stopped || trace.span() < MIN_SUSTAINED {
            return rate;
        }
        let mut flood_end = f64::MAX;
        let since_usual = if usual.start > HOUR { trace.rate(0.0..usual.start) } else { f64::MAX };
        let before = usual.end.min(trace.span() / 2.0)..trace.span();
        if rate_of(usual) > JUMP * rate_of(&before) && rate_of(usual) > 2.0 * current.sustained().min(since_usual) {
            // Most of the last day was a flood, which has ended.
            flood_end = usual.start;
            usual = &before;
        }
        let long_enough = HOUR.min(trace.span() / LOOK_AHEAD).max(MIN_SUSTAINED);
        let newest =
            periods.iter().find(|ages| ages.end <= flood_end && ages.end - ages.start >= long_enough).unwrap_or(usual);
        let usual_rate = rate_of(usual);
        let backlog = trace.backlog_at(newest.end, usual_rate) / (newest.end - newest.start);
        let mut recent_rate = (rate_of(newest) - backlog).min(current.sustained());
        let previous = periods.iter().find(|ages| ages.end > newest.end);
        if previous.is_some_and(|ages| rate_of(ages) > JUMP * rate_of(newest)) {
            // The segment in which a flood has ended spreads its last bytes over the time after it.
            recent_rate = recent_rate.min(trace.rate(newest.start..newest.start + (newest.end - newest.start) / 4.0));
        }
        let still_holds = JUMP * current.sustained() > rate_of(newest);
        if still_holds && recent_rate > MAX_DAILY_PEAK * usual_rate {
            rate.add(Layer { bytes_per_s: recent_rate, held: trace.span(), cycle: None });
            return rate;
        }
        let has_cycle = usual.end - usual.start >= DAY && usual_rate > 0.0;
        let cycle = has_cycle.then(|| daily_cycle(trace, usual.start, usual_rate));
        rate.add(Layer { bytes_per_s: usual_rate, held: trace.span(), cycle });
        rate
    }

    /// Works like [`Self::current`], but counts only growth that persists.
    pub(super) fn persistent(trace: &Trace) -> Self {
        let mut rate = Self::default();
        for layer in Self::current(trace).layers {
            let recent = trace.intervals().take_while(|(ages, _)| ages.start < trace.idle() + layer.held);
            let rises = recent.filter(|(_, rate)| *rate > layer.bytes_per_s / 2.0).count();
            if layer.held >= MIN_UNEXPLAINED && rises >= MIN_RISES {
                rate.add(layer);
            }
        }
        rate
    }

    /// Returns a rate that something other than its history proves for a day.
    pub(super) fn known(bytes_per_s: f64) -> Self {
        let mut rate = Self::default();
        rate.add(Layer { bytes_per_s, held: DAY / LOOK_AHEAD, cycle: None });
        rate
    }

    /// Returns the rate without its bursts.
    pub(super) fn without_bursts(mut self) -> Self {
        self.bytes_per_s -= self.newer_than(MIN_SUSTAINED);
        self.layers.retain(|layer| layer.held >= MIN_SUSTAINED);
        self
    }

    /// Lets the usual rate count for at least a day, although its history is gone.
    pub(super) fn prolong(&mut self) {
        if let Some(usual) = self.layers.first_mut().filter(|layer| layer.held >= MIN_SUSTAINED) {
            usual.held = usual.held.max(DAY / LOOK_AHEAD);
        }
    }

    fn add(&mut self, layer: Layer) {
        if layer.bytes_per_s >= 1.0 {
            self.bytes_per_s += layer.bytes_per_s;
            self.layers.push(layer);
        }
    }

    /// Returns the bytes of the next `seconds`. For a time in the past, the result is negative.
    pub(super) fn written(&self, seconds: f64, reach: Reach) -> f64 {
        let mut sum = 0.0;
        for layer in &self.layers {
            sum += layer.written(seconds, reach);
        }
        sum
    }

    /// Returns the seconds after which nothing is known about the writes.
    pub(super) fn horizon(&self, reach: Reach) -> f64 {
        self.layers.first().map_or(0.0, |layer| layer.horizon(reach))
    }

    /// Returns the average rate without the bursts.
    pub(super) fn sustained(&self) -> f64 {
        self.newer_than(f64::MAX) - self.newer_than(MIN_SUSTAINED)
    }

    /// Returns the part of the rate that has held for less than `seconds`.
    pub(super) fn newer_than(&self, seconds: f64) -> f64 {
        self.layers.iter().filter(|layer| layer.held < seconds).map(|layer| layer.bytes_per_s).sum()
    }

    /// Returns the bytes that it has written since it jumped, beyond its earlier rate and a backlog in its `trace`.
    pub(super) fn bytes_of_jump(&self, trace: &Trace) -> f64 {
        let mut before = self.usual();
        for (at, layer) in self.layers.iter().enumerate().skip(1) {
            if layer.held >= MIN_SUSTAINED && before + layer.bytes_per_s > JUMP * before {
                let risen: f64 = self.layers.iter().skip(at).map(|layer| layer.bytes_per_s * layer.held).sum();
                let backlog = trace.backlog_at(trace.idle() + layer.held, before);
                return if risen > 2.0 * backlog { risen - backlog } else { 0.0 };
            }
            before += layer.bytes_per_s;
        }
        0.0
    }

    /// Returns the rate before its latest rises.
    pub(super) fn usual(&self) -> f64 {
        self.layers.first().map_or(0.0, |layer| layer.bytes_per_s)
    }

    /// Returns the seconds of history behind most of the next day's writes.
    pub(super) fn basis(&self) -> f64 {
        let bytes = |layer: &Layer| layer.written(DAY, Reach::Proved);
        self.layers.iter().max_by(|a, b| bytes(a).total_cmp(&bytes(b))).map_or(0.0, |layer| layer.held.min(DAY))
    }
}

/// Returns the rate of the period `ages`, or the earlier rate if the period only makes up for a stall just before it.
/// Producers flush their backlog like that after a failover.
fn without_backlog(trace: &Trace, ages: Range<f64>) -> f64 {
    let own = trace.rate(ages.clone());
    let usual = trace.rate(ages.end..trace.span().min(ages.end + CURRENT_WINDOW));
    if own <= usual || ages.end - ages.start > MAX_FLUSH {
        return own;
    }
    let earlier =
        trace.intervals().map(|interval| interval.0.end - ages.end).take_while(|seconds| *seconds <= MAX_BACKLOG);
    let missing = |seconds: f64| (usual - trace.rate(ages.end..ages.end + seconds)) * seconds;
    let backlog = earlier.filter(|seconds| *seconds > 0.0).map(missing).fold(0.0, f64::max);
    let risen = (own - usual) * (ages.end - ages.start);
    if risen > 2.0 * backlog { own } else { usual }
}

/// Checks whether the time since the period `ages` may be a pause like those that it had.
fn is_usual_pause(trace: &Trace, ages: &Range<f64>) -> bool {
    let end = ages.end.min(ages.start + DAY);
    let gaps = || trace.intervals().map(|interval| interval.0).filter(|gap| (ages.start..end).contains(&gap.start));
    let as_long = || gaps().filter(|gap| ages.start < 1.5 * (gap.end - gap.start)).count();
    let needed = if ages.start < (end - ages.start) / LOOK_AHEAD { 1 } else { MIN_REPEATS };
    ages.start < DAY / LOOK_AHEAD && as_long() >= needed
}

/// Repeats the day that ended `start` seconds ago, whose `average` rate is given.
fn daily_cycle(trace: &Trace, start: f64, average: f64) -> Trace {
    let worth = |time: f64| time - time % DAY - trace.within(start + DAY - time % DAY) / average;
    let hours = (1..=24).map(|hour| f64::from(hour) * HOUR);
    let now = worth(start);
    Trace::new(hours.map(|age| Point { age, bytes: worth(start + age) - now }))
}
