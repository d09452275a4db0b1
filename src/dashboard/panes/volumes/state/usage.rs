//! The usage of each file system as the Volumes pane draws it: its sums now, and its history.
//!
//! The history is measured where there are *samples* of the used space. Before them, it is estimated from the segments
//! (`RecentGrowth`). A *walk* is the slow count of all files, from which the sums come.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::items::topic_of;
use crate::log::{Finding, UsageKind};
use crate::plan::volumes::{RecentGrowth, SpaceFacts, UsedSample, VolumeReport, VolumeRow, WINDOWS_MS};
use crate::present::volumes::NEARLY_FULL;
use crate::terms::{Order, Timestamp};

const MAX_LARGEST_TOPICS: usize = 40;
/// If Kafka has less than one part in this many of the used bytes, the history shows Kafka's bytes alone.
const MIN_KAFKA_SHARE: u64 = 20;

/// A history has this many intervals, and one point more.
const INTERVALS: i64 = 120;
/// The shortest and the usual time span of a history.
const MIN_SPAN_MS: i64 = WINDOWS_MS[0];
const DAY_MS: i64 = WINDOWS_MS[1];
/// Samples are kept at least this far apart, except for the newest one.
const SAMPLE_GAP_MS: i64 = 30_000;
/// The usage between two samples counts as measured if they are at most 1/N of the history apart, or ten minutes.
const MAX_GAP_DIVISOR: i64 = 12;

/// The facts about a log dir that need a pass over its partitions, and so are not computed for each frame.
#[derive(Debug, Clone, Default)]
pub(crate) struct DirNotes {
    /// Its findings, worst first.
    pub(crate) findings: Vec<Finding>,
    pub(crate) has_unreadable_parts: bool,
}

impl DirNotes {
    pub(super) fn collect(report: &VolumeReport, row: &VolumeRow) -> Self {
        let mut findings = report.findings(row);
        findings.order_by_key(|finding| Reverse(finding.severity));
        Self { findings, has_unreadable_parts: row.has_unreadable_parts() }
    }
}

/// One of the largest topics of a volume.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct TopicUsage {
    pub(crate) name: String,
    pub(crate) allocated: u64,
    pub(crate) written_last_day: u64,
}

/// A file system with all log dirs on it.
#[derive(Debug, Clone)]
pub(crate) struct VolumeSums {
    pub(crate) dir_indexes: Vec<usize>,
    pub(crate) space: Option<SpaceFacts>,
    /// The allocated bytes of Kafka's files, without the stale ones.
    pub(crate) non_stale: u64,
    /// The part of `non_stale` in internal topics, the metadata log and checkpoints.
    pub(crate) system: u64,
    /// The part of `non_stale` that the file system has reserved after the ends of segments. It is not in `system`.
    pub(crate) preallocated: u64,
    pub(crate) stale: u64,
    /// The bytes that are not Kafka's; `None` until all of Kafka's files are counted.
    pub(crate) other_files: Option<u64>,
    /// Whether much was deleted since the files were counted. Only the next walk shows from which part.
    pub(crate) has_shrunk: bool,
    pub(crate) largest_topics: Vec<TopicUsage>,
    pub(crate) history: Option<UsageHistory>,
}

impl VolumeSums {
    /// Groups the log dirs by file system, in the order of the configuration.
    pub(super) fn of_each_volume(report: &VolumeReport) -> Vec<Self> {
        let first_dirs = report.rows.iter().enumerate().filter(|(_, row)| row.shares_with.is_none());
        let sum_volume = |(first_index, first_dir): (usize, &VolumeRow)| {
            let is_member = |(index, row): &(usize, &VolumeRow)| {
                *index == first_index || row.shares_with.as_ref() == Some(&first_dir.facts.dir)
            };
            let members = report.rows.iter().enumerate().filter(is_member);
            let (dir_indexes, dirs): (Vec<usize>, Vec<&VolumeRow>) = members.unzip();
            let kafka: u64 = dirs.iter().map(|row| row.kafka()).sum();
            let stale: u64 = dirs.iter().map(|row| row.leftovers().allocated).sum();
            let user_topics: u64 = dirs.iter().map(|row| row.kinds.of(UsageKind::Topics).allocated).sum();
            let preallocated: u64 = dirs.iter().map(|row| row.facts.preallocated(|_| true)).sum();
            let system_reserved: u64 =
                dirs.iter().map(|row| row.facts.preallocated(|kind| kind != UsageKind::Topics)).sum();
            Self {
                dir_indexes,
                system: kafka.saturating_sub(stale).saturating_sub(user_topics).saturating_sub(system_reserved),
                preallocated,
                space: first_dir.facts.space,
                non_stale: kafka.saturating_sub(stale),
                stale,
                other_files: first_dir.foreign,
                has_shrunk: false,
                largest_topics: largest_topics(&dirs),
                history: None,
            }
        };
        first_dirs.map(sum_volume).collect()
    }

    pub(crate) fn dirs<'a>(&self, report: &'a VolumeReport) -> impl Iterator<Item = &'a VolumeRow> {
        self.dir_indexes.iter().filter_map(|&index| report.rows.get(index))
    }

    pub(crate) fn kafka_bytes(&self) -> u64 {
        self.non_stale.saturating_add(self.stale)
    }

    /// Updates what changes between two walks: the space and the history.
    pub(super) fn update_space_and_history(
        &mut self,
        report: &VolumeReport,
        samples: &UsageSamples,
        past: &[RecentGrowth],
    ) {
        let Some(first_dir) = self.dirs(report).next() else {
            return;
        };
        self.space = first_dir.facts.space;
        let Some(space) = self.space else {
            self.history = None;
            return;
        };
        let past = past.iter().find(|past| past.has_dir(&first_dir.facts.dir) && past.known_since().is_some());
        let is_kafka_tiny = self.other_files.is_some() && self.kafka_bytes() < space.used() / MIN_KAFKA_SHARE;
        self.history = if is_kafka_tiny && space.used_percent() < NEARLY_FULL && past.is_some() {
            UsageHistory::build(HistorySubject::Kafka, past, &[], report.at, self.non_stale)
        } else {
            let samples = first_dir.facts.volume.as_deref().map_or_default(|volume| samples.of_volume(volume));
            UsageHistory::build(HistorySubject::Volume, past, samples, report.at, space.used())
        };
    }
}

fn largest_topics(dirs: &[&VolumeRow]) -> Vec<TopicUsage> {
    let mut topics: BTreeMap<String, TopicUsage> = BTreeMap::new();
    for log in dirs.iter().flat_map(|row| &row.facts.usage.logs).filter(|log| !log.elsewhere) {
        if let UsageKind::Topics | UsageKind::Internal | UsageKind::Metadata = log.kind {
            let sums = topics.entry(topic_of(log)).or_default();
            sums.allocated = sums.allocated.saturating_add(log.usage.of(log.kind).allocated);
            sums.written_last_day = sums.written_last_day.saturating_add(log.written.day);
        }
    }
    let mut topics: Vec<_> = topics.into_iter().map(|(name, sums)| TopicUsage { name, ..sums }).collect();
    topics.order_by_key(|topic| Reverse(topic.allocated));
    topics.truncate(MAX_LARGEST_TOPICS);
    topics
}

/// The used bytes of each volume over time, oldest first.
#[derive(Debug, Clone, Default)]
pub(crate) struct UsageSamples {
    by_volume: BTreeMap<String, Vec<(Timestamp, u64)>>,
}

impl UsageSamples {
    /// Adds samples in any order. Samples that are older than two days are dropped.
    pub(crate) fn extend(&mut self, samples: impl IntoIterator<Item = UsedSample>) {
        for sample in samples {
            let points = self.by_volume.entry(sample.volume).or_default();
            points.push((sample.at, sample.used));
        }
        for points in self.by_volume.values_mut() {
            points.order_by_key(|(at, _)| *at);
            let Some((newest_at, newest_used)) = points.pop() else { continue };
            let oldest_ms = newest_at.0.saturating_sub(2 * DAY_MS);
            points.retain(|(at, _)| (oldest_ms..newest_at.0).contains(&at.0));
            points.dedup_by(|(later, _), (kept, _)| later.0.saturating_sub(kept.0) < SAMPLE_GAP_MS);
            points.push((newest_at, newest_used));
        }
    }

    /// Returns all samples in the form that growth rates are computed from.
    pub(crate) fn to_vec(&self) -> Vec<UsedSample> {
        let points =
            self.by_volume.iter().flat_map(|(volume, points)| points.iter().map(move |point| (volume, *point)));
        points.map(|(volume, (at, used))| UsedSample { at, volume: volume.clone(), used }).collect()
    }

    fn of_volume(&self, volume: &str) -> &[(Timestamp, u64)] {
        self.by_volume.get(volume).map_or(&[], Vec::as_slice)
    }
}

/// What a history counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum HistorySubject {
    /// The used bytes of the volume.
    Volume,
    /// Kafka's bytes alone, where they are too few to show in the volume's usage.
    Kafka,
}

/// Bytes over time, at even intervals that end now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct UsageHistory {
    pub(crate) subject: HistorySubject,
    pub(crate) span_seconds: u64,
    /// The values, oldest first. The last one is the current value.
    pub(crate) points: Vec<UsagePoint>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct UsagePoint {
    pub(crate) bytes: u64,
    /// Whether samples show it. Otherwise it comes from the segments, or is between two distant samples.
    pub(crate) is_measured: bool,
}

impl UsageHistory {
    /// Draws the line through `samples` (oldest first) to `current`, and extends it backwards by the growth in `past`.
    /// Returns `None` if no sample is before `now` and `past` shows no growth.
    fn build(
        subject: HistorySubject,
        past: Option<&RecentGrowth>,
        samples: &[(Timestamp, u64)],
        now: Timestamp,
        current: u64,
    ) -> Option<Self> {
        let now = now.0;
        let earlier = samples.iter().filter(|(at, _)| at.0 < now);
        let mut measured: Vec<(i64, u64)> = earlier.map(|&(at, used)| (at.0, used)).collect();
        let measured_ms = measured.first().map(|(at, _)| now.saturating_sub(*at).min(DAY_MS));
        let estimated_ms =
            past.and_then(RecentGrowth::known_since).map(|since| now.saturating_sub(since.0).max(MIN_SPAN_MS));
        let span = measured_ms.max(estimated_ms)?;
        measured.push((now, current));
        let &(first_time, first_value) = measured.first()?;
        let grown_since = |time| past.map_or(0, |past| past.grown_since(Timestamp(time)));
        let point = |index: i64| {
            let time = now.saturating_sub(span.saturating_mul(INTERVALS - index) / INTERVALS);
            if time >= first_time {
                return interpolate(&measured, time, MIN_SPAN_MS.max(span / MAX_GAP_DIVISOR));
            }
            let grown = grown_since(time).saturating_sub(grown_since(first_time));
            UsagePoint { bytes: first_value.saturating_sub(grown), is_measured: false }
        };
        Some(Self { subject, span_seconds: span.unsigned_abs() / 1000, points: (0..=INTERVALS).map(point).collect() })
    }

    pub(crate) fn estimated_points(&self) -> usize {
        self.points.iter().filter(|point| !point.is_measured).count()
    }

    pub(crate) fn min_and_max(&self) -> (u64, u64) {
        let values = self.points.iter().map(|point| point.bytes);
        (values.clone().min().unwrap_or(0), values.max().unwrap_or(0))
    }

    /// Returns the current value minus the oldest one.
    pub(crate) fn change(&self) -> i64 {
        let value = |point: Option<&UsagePoint>| point.map_or(0, |point| point.bytes);
        let change = value(self.points.last()).checked_signed_diff(value(self.points.first()));
        change.unwrap_or(0)
    }

    /// Returns `count` values at even intervals, each as its height above the smallest value.
    pub(crate) fn heights_above_min(&self, count: u16) -> Vec<u64> {
        let count = usize::from(count);
        let lowest = self.min_and_max().0;
        let last = self.points.len().saturating_sub(1);
        let point = |column: usize| self.points.get((column + 1) * last / count);
        (0..count).filter_map(point).map(|point| point.bytes - lowest).collect()
    }
}

/// Returns the point at `time` on the line through the samples. It is measured unless they are over `max_gap` ms apart.
fn interpolate(samples: &[(i64, u64)], time: i64, max_gap: i64) -> UsagePoint {
    let (before, after) = samples.split_at(samples.partition_point(|sample| sample.0 <= time));
    match (before.last(), after.first()) {
        (Some(&(start, from)), Some(&(end, to))) => {
            let elapsed = time.saturating_sub(start);
            let length = end.saturating_sub(start);
            let change = fraction_of(from.abs_diff(to), elapsed, length);
            let bytes = if to > from { from + change } else { from - change };
            UsagePoint { bytes, is_measured: elapsed == 0 || length <= max_gap }
        }
        (Some(only), None) | (None, Some(only)) => UsagePoint { bytes: only.1, is_measured: true },
        (None, None) => UsagePoint { bytes: 0, is_measured: false },
    }
}

/// Returns `part / whole` of `bytes`, from none to all of them.
fn fraction_of(bytes: u64, part: i64, whole: i64) -> u64 {
    let whole = whole.max(1);
    let part = u128::from(part.clamp(0, whole).unsigned_abs());
    let scaled = u128::from(bytes) * part / u128::from(whole.unsigned_abs());
    u64::try_from(scaled).unwrap_or(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::volumes::{ReplicaLoad, SegmentTimes, SizeLimits, SpaceFacts, UsageCause, VolumeLoad};

    const HOUR: i64 = 3_600_000;
    const NOW: Timestamp = Timestamp(1000 * HOUR);

    fn hours_ago(hours: i64) -> Timestamp {
        Timestamp(NOW.0 - hours * HOUR)
    }

    /// Returns the past of a partition that gets 100 bytes an hour, and has the `hours` that its retention keeps.
    fn past(hours: i64, first_offset: i64) -> RecentGrowth {
        let segment = |hour| SegmentTimes {
            base_offset: first_offset + hour,
            bytes: 100,
            written_at: hours_ago(hours - 1 - hour),
        };
        let replica = ReplicaLoad {
            segments: (0..hours).map(segment).collect(),
            begun_at: Some(hours_ago(hours)),
            limits: Some(SizeLimits { ms: Some((hours * HOUR).unsigned_abs()), deletes: true, ..SizeLimits::NONE }),
            ..ReplicaLoad::new("/d1/a-0".into(), UsageCause::Topic("a".to_owned()))
        };
        let space = SpaceFacts { total: 90_000, free: 80_000, free_root: 80_000, inodes: None, free_inodes: None };
        RecentGrowth::measure(&VolumeLoad {
            replicas: Some(vec![replica]),
            ..VolumeLoad::new(vec!["/d1".into()], space, NOW)
        })
    }

    fn history(past: &RecentGrowth, samples: &[(Timestamp, u64)]) -> Option<UsageHistory> {
        UsageHistory::build(HistorySubject::Volume, Some(past), samples, NOW, 10_000)
    }

    #[test]
    fn without_samples_the_segments_give_an_estimate() {
        let history = history(&past(72, 0), &[]).unwrap();
        assert_eq!((history.span_seconds, history.estimated_points()), (86_400, 120));
        let points = [0, 30, 60, 120].map(|index| history.points[index].bytes);
        assert_eq!(points, [7600, 8200, 8800, 10_000]);
    }

    #[test]
    fn a_volume_whose_retention_keeps_up_is_level() {
        assert_eq!(history(&past(72, 500), &[]).unwrap().min_and_max(), (10_000, 10_000));
    }

    #[test]
    fn samples_replace_the_estimate_from_the_first_one_on() {
        let samples = [(hours_ago(12), 20_000), (hours_ago(1), 9_000)];
        let history = history(&past(72, 0), &samples).unwrap();
        let points = [0, 60, 90, 118].map(|index| (history.points[index].bytes, history.points[index].is_measured));
        assert_eq!(points, [(18_800, false), (20_000, true), (14_000, false), (9_600, true)]);
    }

    #[test]
    fn with_unknown_deletions_the_history_begins_at_the_first_sample() {
        assert_eq!(history(&past(6, 500), &[]), None);
        let history = history(&past(6, 500), &[(Timestamp(NOW.0 - 60_000), 9_000)]).unwrap();
        assert_eq!((history.span_seconds, history.estimated_points(), history.change()), (60, 0, 1000));
    }

    #[test]
    fn samples_are_thinned_and_the_newest_stays() {
        let mut samples = UsageSamples::default();
        for second in (0..=70).step_by(5) {
            samples.extend([UsedSample { at: Timestamp(second * 1000), volume: "v".to_owned(), used: 1 }]);
        }
        let times: Vec<i64> = samples.of_volume("v").iter().map(|sample| sample.0.0 / 1000).collect();
        assert_eq!(times, [0, 30, 60, 70]);
    }
}
