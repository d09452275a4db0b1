//! Finds the settings with which a compacted topic and the log cleaner's copies fit their volume.
//!
//! Each candidate is judged by the volume's projection, so a topic that has the settings is no longer expected to fill it.

use std::iter::{once, successors};

use super::curve::next_time;
use super::rate::{Rate, Reach};
use super::source::Source;
use super::trace::{HOUR, float};
use super::{Change, CleanerSettings, NEARLY_FULL, Pressure, Projection, SizeLimits, WEEK_SECONDS};
use crate::plan::retention::segment_size::smaller_segment_bytes;

/// The settings are judged for this many seconds.
const HORIZON: f64 = 12.0 * HOUR;
/// After this many seconds, the cleaner has caught up.
const SETTLED: f64 = 600.0;
/// An idle cleaner looks for work this often by default, in ms.
pub(crate) const CLEANER_BACKOFF_MS: u64 = 15_000;
/// The mildest settings are taken that keep the volume at this share of its size.
const GOAL: f64 = 0.8;
/// Settings that do not prevent a full volume must lower its level by this share, or make it last this many times as long.
const MIN_SAVING: f64 = 0.05;
const MIN_POSTPONEMENT: f64 = 1.5;
/// The values of `max.compaction.lag.ms` that are tried. Each run rewrites all live records, so a long one is better.
const LAGS_MS: [u64; 3] = [3_600_000, 300_000, 60_000];
/// The segments are made smaller at most this many times.
const SEGMENT_STEPS: usize = 3;

/// The new settings of a compacted topic.
///
/// They always include `file.delete.delay.ms=0`. Otherwise the old files of several runs can be on the volume together.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct CleanerChange {
    pub(crate) segment_bytes: Option<u64>,
    lag_ms: Option<u64>,
}

impl CleanerChange {
    /// Returns the names and the values of the topic's settings.
    pub(crate) fn settings(self) -> Vec<(String, String)> {
        let all = [
            ("file.delete.delay.ms", Some(0)),
            ("segment.bytes", self.segment_bytes),
            ("max.compaction.lag.ms", self.lag_ms),
        ];
        all.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?.to_string()))).collect()
    }

    /// Returns each setting as `key=value`.
    pub(crate) fn assignments(self) -> Vec<String> {
        self.settings().iter().map(|(key, value)| format!("{key}={value}")).collect()
    }

    pub(super) fn applied_to(self, limits: SizeLimits) -> SizeLimits {
        let max_lag_ms = self.lag_ms.unwrap_or(limits.cleaner.max_lag_ms);
        SizeLimits {
            segment_bytes: self.segment_bytes.unwrap_or(limits.segment_bytes),
            segment_ms: limits.segment_ms.min(max_lag_ms),
            cleaner: CleanerSettings { max_lag_ms, delete_delay_ms: 0, ..limits.cleaner },
            ..limits
        }
    }
}

/// What one topic does to a volume on which nothing else grows.
#[derive(Debug, Clone, Copy)]
struct Effect {
    /// The seconds until the volume is full.
    full_in: Option<f64>,
    /// The highest share of the volume that is used once the cleaner has caught up.
    level: f64,
}

impl Projection {
    /// Checks whether the volume gets nearly full within a week, if the cleaner keeps the most that it may.
    pub(crate) fn depends_on_cleaner(&self) -> bool {
        let need = self.curve(&Change::default(), Reach::Sustained).need(WEEK_SECONDS);
        self.used.saturating_add(need) >= self.capacity / 100 * NEARLY_FULL
    }
}

impl Pressure {
    /// Returns the mildest settings that keep a compacted `topic` from filling the volume. If there are none, it returns
    /// those that make room for the cleaner's next copy. It returns `None` if the topic fits, or if no setting helps.
    pub(crate) fn cleaner_change(&self, topic: &str) -> Option<CleanerChange> {
        let is_topic = |source: &&Source| source.cause.topic() == Some(topic) && source.has_cleaner_runs();
        let source = self.projection.sources.iter().find(is_topic)?;
        let before_quota = source.before_quota.filter(|rate| rate.is_finite());
        let bytes_per_s = source.rate.sustained().max(before_quota.unwrap_or(0.0));
        let present = self.effect(source, bytes_per_s, source.limits);
        if bytes_per_s <= 0.0 || present.full_in.is_none() && present.level * 100.0 < float(NEARLY_FULL) {
            return None;
        }
        let judge =
            |change: CleanerChange| (change, self.effect(source, bytes_per_s, change.applied_to(source.limits)));
        let judged: Vec<_> = self.candidates(source).into_iter().map(judge).collect();

        let fitting = judged.iter().filter(|(_, effect)| effect.full_in.is_none());
        let Some(lowest) = fitting.clone().map(|(_, effect)| effect.level).min_by(f64::total_cmp) else {
            if source.limits.cleaner.delete_delay_ms == 0 {
                return None;
            }
            let wanted = present.full_in? * MIN_POSTPONEMENT;
            let postpones = |effect: &Effect| effect.full_in.is_some_and(|seconds| seconds > wanted);
            let postponing = judged.iter().find(|(change, effect)| change.lag_ms.is_none() && postpones(effect));
            return postponing.map(|(change, _)| *change);
        };
        // The projection has no time between a log becoming due and its run.
        let backlog = bytes_per_s * float(CLEANER_BACKOFF_MS) / 1000.0 / float(self.projection.capacity);
        let enough = (GOAL - backlog).max(lowest + MIN_SAVING / 2.0);
        let (change, effect) = fitting.into_iter().find(|(_, effect)| effect.level <= enough)?;
        (present.full_in.is_some() || effect.level <= present.level - MIN_SAVING).then_some(*change)
    }

    /// Returns the settings that are worth a try, the mildest first.
    fn candidates(&self, source: &Source) -> Vec<CleanerChange> {
        let SizeLimits { segment_bytes, cleaner, .. } = source.limits;
        let smaller = |bytes: &u64| smaller_segment_bytes(*bytes, source.limits.min_segment_bytes);
        let largest = segment_bytes.min(self.projection.capacity / source.partitions().max(1));
        let sizes = successors(smaller(&largest), smaller).take(SEGMENT_STEPS);
        let sizes: Vec<_> = once(None).chain(sizes.map(Some)).collect();
        // Kafka rejects a maximum lag below the minimum.
        let lags = LAGS_MS.into_iter().map(|lag| lag.max(cleaner.min_lag_ms)).filter(|lag| *lag < cleaner.max_lag_ms);
        let with_lag = |lag_ms| sizes.iter().map(move |&segment_bytes| CleanerChange { segment_bytes, lag_ms });
        once(None).chain(lags.map(Some)).flat_map(with_lag).collect()
    }

    fn effect(&self, source: &Source, bytes_per_s: f64, limits: SizeLimits) -> Effect {
        let times = successors(Some(next_time(0.0)), |time| Some(next_time(*time)));
        let times: Vec<f64> = times.take_while(|time| *time <= HORIZON).collect();
        let Projection { used, returning, capacity, .. } = *self.projection;
        let mut used = vec![float(used.saturating_sub(returning)); times.len()];
        for future in source.futures(&times, &Rate::known(bytes_per_s), limits) {
            for (used, bytes) in used.iter_mut().zip(&future.bytes) {
                *used += bytes - future.now;
            }
        }
        let shares = || times.iter().zip(&used).map(|(time, used)| (*time, used / float(capacity)));
        // Before a start, a cleanup makes the room for the cleaner's first runs.
        let from = if self.is_served { 0.0 } else { SETTLED };
        Effect {
            full_in: shares().find(|(time, share)| *time >= from && *share >= 1.0).map(|(time, _)| time),
            level: shares().filter(|(time, _)| *time >= SETTLED).map(|(_, share)| share).fold(0.0, f64::max),
        }
    }
}
