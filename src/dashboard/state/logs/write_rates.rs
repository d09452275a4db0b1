//! How fast the running broker appends to each partition, measured between the samples of its files.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap, VecDeque};
use std::path::PathBuf;

use crate::dashboard::state::sample::{HostSample, SampledDir};
use crate::log::UsageKind;
use crate::plan::sample::PartitionSample;
use crate::terms::{Order, Timestamp, TopicPartition};

/// A rate is the mean of about this many ms, which evens out the batches of a producer.
const WINDOW_MS: i64 = 10_000;
/// The graph covers the shortest of these spans that holds all samples, and at most the last one.
const GRAPH_MINUTES: [i64; 4] = [1, 2, 5, 10];
const MAX_GRAPH_MS: i64 = 600_000;

/// What was appended in one log dir between two samples.
#[derive(Debug, Clone, Copy, PartialEq)]
struct Period {
    from: Timestamp,
    to: Timestamp,
    bytes: u64,
}

#[derive(Debug, Clone, PartialEq)]
struct Appends {
    period: Period,
    by_partition: Vec<(TopicPartition, u64)>,
}

/// The rates are in bytes per second. They count what leaders and followers append, and no deletion.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct WriteRates {
    /// The appends within the window by log dir, oldest first.
    recent: BTreeMap<PathBuf, VecDeque<Appends>>,
    /// The periods of all log dirs that the graph covers.
    periods: VecDeque<Period>,
    partitions: HashMap<TopicPartition, u64>,
    /// The topics that are being written, fastest first.
    topics: Vec<(String, u64)>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct WriteGraph {
    pub(crate) minutes: i64,
    /// The rates at even steps, oldest first. There is none for the time before the first sample.
    pub(crate) rates: Vec<Option<u64>>,
}

impl WriteRates {
    /// Takes a new sample. Without a `previous` one, the broker has just started or the dashboard has just opened.
    pub(crate) fn record(&mut self, previous: Option<&HostSample>, sample: &HostSample) {
        let Some(previous) = previous else {
            *self = Self::default();
            return;
        };
        for dir in &sample.dirs {
            let Some(old) = previous.dir(&dir.files.path) else { continue };
            if dir.at < old.at {
                // The clock was set back.
                *self = Self::default();
            } else if dir.at > old.at {
                let appends = Appends::between(old, dir);
                self.periods.push_back(appends.period);
                self.recent.entry(dir.files.path.clone()).or_default().push_back(appends);
            }
        }
        let Some(end) = self.newest_time() else { return };
        self.periods.retain(|period| period.to.0 > end.0 - MAX_GRAPH_MS);
        for appends in self.recent.values_mut() {
            appends.retain(|append| append.period.to.0 > end.0 - WINDOW_MS);
        }
        self.recompute_rates();
    }

    fn newest_time(&self) -> Option<Timestamp> {
        self.periods.iter().map(|period| period.to).max()
    }

    /// Recomputes the rate of each partition and of each topic from the appends within the window.
    fn recompute_rates(&mut self) {
        self.partitions.clear();
        for appends in self.recent.values() {
            let ms: i64 = appends.iter().map(|append| append.period.to.0 - append.period.from.0).sum();
            let mut bytes: HashMap<&TopicPartition, u64> = HashMap::new();
            for (partition, appended) in appends.iter().flat_map(|append| &append.by_partition) {
                *bytes.entry(partition).or_default() += appended;
            }
            let rates = bytes.into_iter().map(|(partition, bytes)| (partition.clone(), per_second(bytes, ms)));
            self.partitions.extend(rates);
        }
        let mut topics: BTreeMap<&str, u64> = BTreeMap::new();
        for (partition, rate) in &self.partitions {
            *topics.entry(&partition.topic).or_default() += rate;
        }
        self.topics = topics.into_iter().map(|(topic, rate)| (topic.to_owned(), rate)).collect();
        self.topics.order_by_key(|(_, rate)| Reverse(*rate));
    }

    /// Checks whether two samples were compared. Until then no rate is known, not even a rate of zero.
    pub(super) fn is_measured(&self) -> bool {
        !self.periods.is_empty()
    }

    pub(crate) fn total(&self) -> u64 {
        self.topics.iter().map(|(_, rate)| rate).sum()
    }

    pub(crate) fn topic_rates(&self) -> &[(String, u64)] {
        &self.topics
    }

    pub(crate) fn partition_rate(&self, partition: &TopicPartition) -> u64 {
        self.partitions.get(partition).copied().unwrap_or(0)
    }

    /// Returns when the newest period with an append ended, or else when the graph begins.
    pub(crate) fn idle_since(&self) -> Option<Timestamp> {
        let last_write = self.periods.iter().filter(|period| period.bytes > 0).map(|period| period.to).max();
        last_write.or(self.periods.front().map(|period| period.from))
    }

    /// Returns the write rate of the host over the last minutes, divided into `steps` equal spans.
    pub(crate) fn graph(&self, steps: u16) -> WriteGraph {
        let start = self.periods.iter().map(|period| period.from.0).min().unwrap_or(0);
        let end = self.newest_time().map_or(0, |time| time.0);
        let minutes =
            GRAPH_MINUTES.into_iter().find(|minutes| minutes * 60_000 >= end - start).unwrap_or(MAX_GRAPH_MS / 60_000);
        let time_of = |step: u16| end - minutes * 60_000 * i64::from(steps - step) / i64::from(steps);
        let rate = |step: u16| {
            let from = time_of(step).max(start);
            let to = time_of(step + 1);
            let bytes = self.periods.iter().map(|period| period.bytes_between(from, to)).sum();
            (to > from).then(|| per_second(bytes, to - from))
        };
        WriteGraph { minutes, rates: (0..steps).map(rate).collect() }
    }
}

impl Period {
    /// Returns its share of the bytes between two times, as if they had been written evenly.
    fn bytes_between(&self, from: i64, to: i64) -> u64 {
        let overlap = to.min(self.to.0) - from.max(self.from.0);
        if overlap <= 0 {
            return 0;
        }
        self.bytes.saturating_mul(overlap.unsigned_abs()).div_ceil(self.to.0.abs_diff(self.from.0))
    }
}

impl Appends {
    /// Returns what was appended between two samples. It skips `-future` dirs, which only copy old data, and partitions
    /// that the older sample lacks, whose size need not be new writes.
    fn between(old: &SampledDir, new: &SampledDir) -> Self {
        let mut by_partition = Vec::new();
        for sampled in new.files.partitions.iter().filter(|partition| partition.usage.kind != UsageKind::FutureDirs) {
            if let Some(partition) = &sampled.partition
                && let Some(old_sample) = old.files.partition(&sampled.usage.name)
                && let bytes @ 1.. = appended_bytes(old_sample, sampled)
            {
                by_partition.push((partition.clone(), bytes));
            }
        }
        let bytes = by_partition.iter().map(|(_, bytes)| bytes).sum();
        Self { period: Period { from: old.at, to: new.at, bytes }, by_partition }
    }
}

/// Returns what the formerly active segment has gained, and the segments after it. Older ones only shrink or disappear.
fn appended_bytes(old: &PartitionSample, new: &PartitionSample) -> u64 {
    let Some(active) = old.segments.last() else { return 0 };
    let newest = new.segments.iter().rev().take_while(|segment| segment.base_offset >= active.base_offset);
    let gains = newest.map(|segment| {
        let old_bytes = if segment.base_offset == active.base_offset { active.bytes } else { 0 };
        segment.bytes.saturating_sub(old_bytes)
    });
    gains.sum()
}

/// Rounds up, so that a slow topic does not look idle.
fn per_second(bytes: u64, ms: i64) -> u64 {
    bytes.saturating_mul(1000).div_ceil(ms.unsigned_abs().max(1))
}
