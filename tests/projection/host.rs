//! A model of one broker's volume, with Kafka's default timers. It uses none of krescue's code, and has no size limit.

use std::collections::VecDeque;
use std::f64::consts::TAU;

pub(super) const HOUR: f64 = 3_600.0;
pub(super) const DAY: f64 = 24.0 * HOUR;
pub(super) const GIB: f64 = 1_073_741_824.0;
pub(super) const SEGMENT_SECONDS: f64 = 7.0 * DAY;
pub(super) const CHECK_SECONDS: f64 = 300.0;
pub(super) const DELETE_DELAY: f64 = 60.0;
/// The bytes that the cleaner writes in a second.
const CLEANER_RATE: f64 = 150e6;

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Shape {
    Steady,
    /// The rate swings by this share around its average.
    Daily(f64),
    /// Everything is written in the first fifth of each period of this many seconds.
    Bursty(f64),
}

impl Shape {
    /// Returns the bytes written until `time` at an average of one byte a second.
    pub(super) fn seconds(self, time: f64) -> f64 {
        match self {
            Self::Steady => time,
            Self::Daily(swing) => time - swing * DAY / TAU * (time * TAU / DAY).cos(),
            Self::Bursty(period) => time - time % period + (time % period * 5.0).min(period),
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Policy {
    Time(f64),
    /// The bytes of each partition.
    Size(f64),
    Compact(Keys),
    DeadCleaner,
    ForEver,
}

/// The keys of a compacted partition.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Keys {
    /// The share of the records that have a key of their own.
    pub(super) new_share: f64,
    /// The bytes that the other keys need. They are written in turn.
    pub(super) reused: f64,
}

impl Keys {
    pub(super) fn fixed(reused: f64) -> Self {
        Self { new_share: 0.0, reused }
    }

    /// Returns what a compaction leaves of the last `bytes` that were written before its end.
    pub(super) fn kept_of_last(self, bytes: f64) -> f64 {
        bytes * self.new_share + (bytes * (1.0 - self.new_share)).min(self.reused)
    }
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Segment {
    pub(super) number: i64,
    pub(super) bytes: f64,
    /// Its size before any compaction.
    pub(super) written: f64,
    pub(super) first_record: f64,
    pub(super) last_record: f64,
    /// When a copy began and finished the file.
    pub(super) copied: Option<(f64, f64)>,
}

#[derive(Debug, Clone)]
pub(super) struct Partition {
    share: f64,
    /// The leader's log. This volume has all of it, unless a copy is under way.
    pub(super) segments: VecDeque<Segment>,
    pub(super) bytes: f64,
    /// The number of segments that the cleaner has compacted, and their keys.
    pub(super) cleaned: Option<(usize, Keys)>,
    /// The bytes that a copy has still to fetch, and its rate.
    pub(super) missing: f64,
    pub(super) copy_rate: f64,
}

#[derive(Debug, Clone)]
pub(super) struct Topic {
    pub(super) rate: f64,
    pub(super) shape: Shape,
    pub(super) policy: Policy,
    /// A further steady rate.
    pub(super) extra: f64,
    pub(super) partitions: Vec<Partition>,
    pub(super) is_moved: bool,
}

impl Topic {
    pub(super) fn new(rate: f64, shape: Shape, policy: Policy, weights: &[f64]) -> Self {
        let sum: f64 = weights.iter().sum();
        let partition = |weight: &f64| Partition {
            share: weight / sum,
            segments: VecDeque::new(),
            bytes: 0.0,
            cleaned: None,
            missing: 0.0,
            copy_rate: 0.0,
        };
        Self { rate, shape, policy, extra: 0.0, partitions: weights.iter().map(partition).collect(), is_moved: false }
    }

    /// Returns the bytes that a partition gets between two times.
    pub(super) fn written(&self, partition: &Partition, from: f64, to: f64) -> f64 {
        partition.share * (self.total(to) - self.total(from))
    }

    fn total(&self, time: f64) -> f64 {
        self.rate * self.shape.seconds(time) + self.extra * time
    }

    /// Empties the replicas, and fetches them again in about `seconds`.
    pub(super) fn copy(&mut self, now: f64, seconds: f64) {
        for partition in &mut self.partitions {
            (partition.missing, partition.copy_rate) = (partition.bytes, partition.bytes / seconds);
            let mut at = now;
            for segment in &mut partition.segments {
                let end = at + segment.bytes / partition.copy_rate;
                (segment.copied, at) = (Some((at, end)), end);
            }
        }
    }
}

impl Partition {
    fn append(&mut self, mut bytes: f64, mut from: f64, to: f64) {
        let seconds_per_byte = (to - from) / bytes;
        self.bytes += bytes;
        while bytes > 0.5 {
            match self.segments.back_mut() {
                Some(last) if last.bytes < GIB - 0.5 && from - last.first_record < SEGMENT_SECONDS => {
                    let part = bytes.min(GIB - last.bytes);
                    (bytes, from) = (bytes - part, from + part * seconds_per_byte);
                    (last.bytes, last.last_record) = (last.bytes + part, from);
                    last.written = last.bytes;
                }
                last => {
                    let number = last.map_or(0, |segment| segment.number + 1);
                    self.segments.push_back(Segment {
                        number,
                        bytes: 0.0,
                        written: 0.0,
                        first_record: from,
                        last_record: from,
                        copied: None,
                    });
                }
            }
        }
    }

    /// Compacts the closed segments if more than half of their bytes are dirty. Returns the bytes of the old files
    /// that are on the volume beside the result.
    fn compact(&mut self, keys: Keys) -> f64 {
        let Some(active) = self.segments.back().copied() else { return 0.0 };
        let count = self.cleaned.map_or(0, |(count, _)| count);
        let dirty: f64 = self.segments.range(count..self.segments.len() - 1).map(|segment| segment.bytes).sum();
        if dirty <= (self.bytes - active.bytes) / 2.0 || count + 1 == self.segments.len() {
            return 0.0;
        }
        self.segments.pop_back();
        let mut groups: Vec<Segment> = Vec::new();
        for segment in self.segments.drain(..) {
            match groups.last_mut() {
                Some(group) if group.bytes + segment.bytes <= GIB => {
                    group.bytes += segment.bytes;
                    group.written += segment.written;
                    group.last_record = segment.last_record;
                }
                _ => groups.push(segment),
            }
        }
        let mut later = 0.0;
        for group in groups.iter_mut().rev() {
            group.bytes = keys.kept_of_last(later + group.written) - keys.kept_of_last(later);
            later += group.written;
        }
        let before = self.bytes;
        let kept = keys.kept_of_last(later);
        self.cleaned = Some((groups.len(), keys));
        self.segments = groups.into_iter().chain([active]).collect();
        self.bytes = kept + active.bytes;
        before - self.bytes + kept.min(GIB + CLEANER_RATE * DELETE_DELAY)
    }

    /// Runs retention or the cleaner, and returns the deleted bytes.
    fn clean(&mut self, policy: Policy, now: f64) -> f64 {
        if let Policy::Compact(keys) = policy {
            return self.compact(keys);
        }
        let before = self.bytes;
        while self.segments.len() > 1 {
            let oldest = self.segments[0];
            match policy {
                Policy::Time(seconds) if now - oldest.last_record > seconds => {}
                Policy::Size(bytes) if self.bytes - oldest.bytes >= bytes => {}
                _ => break,
            }
            self.bytes -= oldest.bytes;
            self.segments.pop_front();
        }
        before - self.bytes
    }
}

#[derive(Debug, Clone, Default)]
pub(super) struct SimulatedVolume {
    pub(super) now: f64,
    pub(super) topics: Vec<Topic>,
    /// The `.deleted` files, and when they were renamed.
    pub(super) deleted: f64,
    checked_at: f64,
    /// A file that is not Kafka's.
    pub(super) file_bytes: f64,
    pub(super) file_rate: f64,
    /// The time and the used bytes after each step.
    pub(super) usage: Vec<(f64, f64)>,
}

impl SimulatedVolume {
    pub(super) fn new(now: f64, topics: Vec<Topic>) -> Self {
        Self { now, checked_at: now, topics, ..Self::default() }
    }

    pub(super) fn used(&self) -> f64 {
        self.usage.last().map_or(0.0, |sample| sample.1)
    }

    pub(super) fn run(&mut self, seconds: f64) {
        self.run_until(self.now + seconds, CHECK_SECONDS);
    }

    /// Runs in steps of at most `step` seconds. A step longer than Kafka's check interval delays the checks.
    pub(super) fn run_until(&mut self, end: f64, step: f64) {
        while self.now < end {
            let check = self.checked_at + step.max(CHECK_SECONDS);
            let from = self.now;
            let to = end.min(self.now + step).min(check.max(self.now + 1.0));
            if to > self.checked_at + DELETE_DELAY {
                self.deleted = 0.0;
            }
            self.file_bytes += self.file_rate * (to - from);
            let mut used = self.file_bytes;
            for topic in &mut self.topics {
                let bytes = topic.total(to) - topic.total(from);
                for partition in &mut topic.partitions {
                    partition.append(bytes * partition.share, from, to);
                    let deleted = if to >= check { partition.clean(topic.policy, to) } else { 0.0 };
                    partition.missing =
                        (partition.missing - partition.copy_rate * (to - from)).clamp(0.0, partition.bytes);
                    self.deleted += if partition.missing > 0.0 { 0.0 } else { deleted };
                    used += partition.bytes - partition.missing;
                }
            }
            if to >= check {
                self.checked_at = to;
            }
            self.now = to;
            self.usage.push((to, used + self.deleted));
        }
    }

    /// Returns the highest usage from the time `from` on.
    pub(super) fn peak(&self, from: f64) -> f64 {
        self.usage.iter().filter(|sample| sample.0 >= from).map(|sample| sample.1).fold(0.0, f64::max)
    }
}
