//! Measures how a volume has grown, and how fast it fills.
//!
//! `VolumeSamples` remembers the sizes that were seen on a volume, which show what the times of its files do not.
//! `RecentGrowth` has what was written in the last day, and how much the volume grew. Both figures come from *traces*
//! (bytes added over time), from which the forecast takes its rates too. A replica is *trimmed* if it has lost older
//! segments, and *copying* while it catches up or is moved.

use std::collections::{BTreeMap, HashMap};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::rate::{DAY, DETAILED_SPAN, MIN_PERIOD, age, float, whole};
use super::source::{growth_in_last_day, limits_of};
use super::{ReplicaLoad, Trace, UsageCause, VolumeFacts, VolumeLoad, Written};
use crate::log::UsageKind;
use crate::terms::{Order, Timestamp};

/// The windows over which rates are reported, in ms: 10 minutes and 24 hours.
pub(crate) const WINDOWS_MS: [i64; 2] = [600_000, 86_400_000];

/// Beyond the recent ones, two samples that are kept are about this share of their age apart.
const MIN_GAP: f64 = 0.15;
/// A log that has not changed for this many seconds was idle, and not just between two batches.
const IDLE_S: f64 = 10.0;
/// A sample that is older than this many seconds says little about the current rate.
pub(super) const MAX_RECENT: f64 = 90.0;

/// The growth is unknown if deletions that left no trace may amount to more than this share of the segments.
const MAX_DOUBT: f64 = 0.05;

/// How much of a volume was in use at a moment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UsedSample {
    pub at: Timestamp,
    /// The identifier of the volume.
    pub volume: String,
    pub used: u64,
}

/// A segment's `.log`, as far as growth depends on it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SegmentTimes {
    pub base_offset: i64,
    pub bytes: u64,
    /// When it was last written to.
    pub written_at: Timestamp,
}

impl Written {
    /// Estimates the recently appended bytes from segments in any order.
    ///
    /// A segment is assumed to have filled evenly between the previous segment's last write and its own. The first
    /// segment starts at `created`. If that is unknown, so is the age of its records, and they are not counted.
    pub fn of(segments: &mut [SegmentTimes], created: Option<Timestamp>, now: Timestamp) -> Self {
        segments.order_by_key(|segment| segment.base_offset);
        let replica = ReplicaLoad {
            segments: segments.to_vec(),
            begun_at: created.filter(|at| segments.first().is_some_and(|first| *at <= first.written_at)),
            ..ReplicaLoad::default()
        };
        replica.written(now)
    }
}

/// The data that a growth rate is computed from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum GrowthSource {
    /// Two usage samples of the volume, which give the net change.
    Samples,
    /// The times and sizes of segments, which show writes but not deletions.
    Segments,
}

/// The growth rate of a volume.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolumeGrowth {
    /// The rate in bytes per second. It is negative if usage is shrinking.
    pub bytes_per_s: i64,
    pub source: GrowthSource,
}

/// Returns the rate over `WINDOWS_MS[window]`, from a sample of about that age or else from `written`. Returns `None`
/// if neither is available.
pub(crate) fn growth_rate(
    samples: &[UsedSample],
    (volume, used, now): (&str, u64, Timestamp),
    written: Option<Written>,
    window: usize,
) -> Option<VolumeGrowth> {
    let span = WINDOWS_MS.get(window).copied()?;
    let age = |sample: &UsedSample| now.0.saturating_sub(sample.at.0);
    let nearest = samples
        .iter()
        .filter(|sample| sample.volume == volume)
        .filter(|sample| (span / 2..=span.saturating_mul(2)).contains(&age(sample)))
        .min_by_key(|sample| age(sample).abs_diff(span));
    let (bytes, ms, source) = match nearest {
        Some(sample) => (i128::from(used) - i128::from(sample.used), age(sample), GrowthSource::Samples),
        None if window == 0 => (i128::from(written?.minutes), span, GrowthSource::Segments),
        None => (i128::from(written?.day), span, GrowthSource::Segments),
    };
    let rate = bytes * 1000 / i128::from(ms.max(1));
    Some(VolumeGrowth { bytes_per_s: i64::try_from(rate).unwrap_or(i64::MAX), source })
}

/// Sizes over time, oldest first. The older they are, the fewer are kept.
#[derive(Debug, Clone, Default)]
pub(crate) struct SizeHistory(Vec<(Timestamp, u64)>);

impl SizeHistory {
    pub(crate) fn record(&mut self, at: Timestamp, size: u64) {
        push_sample(&mut self.0, (at, size), |sample| sample.0);
    }

    pub(crate) fn trace(&self) -> Trace {
        Trace::from_sizes(&self.0)
    }

    /// Returns the growth per second in the last `seconds`, or since the sample before them.
    pub(crate) fn rate(&self, seconds: f64) -> u64 {
        let trace = self.trace();
        whole(trace.rate(0.0..seconds.min(trace.span())))
    }
}

/// The files of one folder that is not Kafka's.
#[derive(Debug, Clone)]
pub(crate) struct FolderSample {
    pub(crate) dir: PathBuf,
    pub(crate) bytes: u64,
    /// The largest of the files that are being written, its size, and when it was created.
    pub(crate) file: PathBuf,
    pub(crate) file_bytes: u64,
    pub(crate) created: Option<Timestamp>,
}

#[derive(Debug, Default)]
struct LogSamples {
    /// The sizes at which its active segments were seen, oldest first.
    active: Vec<SegmentTimes>,
    /// The base offset of a segment that retention should have deleted, and when that was first seen.
    overdue: Option<(i64, Timestamp)>,
}

#[derive(Debug, Default)]
pub(crate) struct VolumeSamples {
    logs: HashMap<PathBuf, LogSamples>,
    /// The first size of each folder, and all its sizes.
    folders: HashMap<PathBuf, (u64, SizeHistory)>,
    outside_partitions: SizeHistory,
}

impl VolumeSamples {
    /// Records the current sizes of the active segments and of the `folders` that are not Kafka's. It then writes the
    /// history into `load`: each replica's samples, whether its retention is stuck, and the growth of other files.
    pub(crate) fn record(&mut self, load: &mut VolumeLoad, folders: &[FolderSample]) {
        let now = load.now;
        let mut earlier_logs = std::mem::take(&mut self.logs);
        for replica in load.replicas_mut() {
            let mut log = earlier_logs.remove(&replica.path).unwrap_or_default();
            if replica.is_copying() {
                continue;
            }
            let Some(mut active) = replica.segments.last().copied() else { continue };
            // The sample of an idle log is dated now, so that its next writes are not spread over the idle time.
            if age(active.written_at, now) > IDLE_S {
                active.written_at = now;
            }
            log.active.retain(|sample| (sample.base_offset, sample.bytes) < (active.base_offset, active.bytes));
            push_sample(&mut log.active, active, |sample| sample.written_at);
            replica.samples.clone_from(&log.active);
            let oldest = replica.segments.first().map(|segment| segment.base_offset);
            let overdue_offset = if replica.is_overdue(now) { oldest } else { None };
            if log.overdue.map(|(offset, _)| offset) != overdue_offset {
                log.overdue = overdue_offset.map(|offset| (offset, now));
            }
            // A limit that was just lowered leaves overdue segments too. So retention counts as blocked only after
            // twice the longest time that it needs to remove a file. Dividing ms by 500 gives twice the seconds.
            let grace = replica.limits.map_or(0.0, |limits| float(limits.delay_ms) / 500.0).max(MAX_RECENT);
            replica.is_blocked = log.overdue.is_some_and(|(_, since)| age(since, now) > grace);
            self.logs.insert(replica.path.clone(), log);
        }
        self.folders.retain(|dir, _| folders.iter().any(|folder| folder.dir == *dir));
        load.other_growth = folders.iter().filter_map(|folder| self.note_folder(folder, now)).collect();
        if load.replicas.is_some() {
            self.outside_partitions.record(now, load.other_bytes());
            load.other_growth.push((UsageCause::Unexplained, self.outside_partitions.trace()));
        }
    }

    /// Returns the growth of a folder, once it was seen to grow.
    fn note_folder(&mut self, folder: &FolderSample, now: Timestamp) -> Option<(UsageCause, Trace)> {
        let (first_size, sizes) = self.folders.entry(folder.dir.clone()).or_insert_with(|| {
            let created = folder.created.map(|at| (at, folder.bytes.saturating_sub(folder.file_bytes)));
            (folder.bytes, SizeHistory(created.into_iter().collect()))
        });
        sizes.record(now, folder.bytes);
        let grown = folder.bytes.checked_sub(*first_size).filter(|bytes| *bytes > 0)?;
        // Name the file if it alone explains the growth.
        let name = if folder.file_bytes >= grown { &folder.file } else { &folder.dir };
        Some((UsageCause::File(name.clone()), sizes.trace()))
    }

    pub(crate) fn folders(&self) -> impl Iterator<Item = &Path> {
        self.folders.keys().map(PathBuf::as_path)
    }

    /// Checks whether files outside of the partitions and the sampled folders would use up `free` bytes in two days.
    /// Growth up to twice the rate of the sampled folders counts as explained by them.
    pub(crate) fn has_unnamed_growth(&self, free: u64) -> bool {
        let named: u64 = self.folders.values().map(|(_, sizes)| sizes.rate(IDLE_S)).sum();
        float(self.outside_partitions.rate(IDLE_S).saturating_sub(2 * named)) * 2.0 * DAY > float(free)
    }

    /// Checks whether the samples show the rates at `now`. That needs one that is younger than `MAX_RECENT`, and at
    /// least 0.4 s older than `MIN_PERIOD`, the shortest time over which a rate is measured.
    pub(crate) fn is_current(&self, now: Timestamp) -> bool {
        self.outside_partitions.0.iter().any(|(at, _)| (MIN_PERIOD + 0.4..MAX_RECENT).contains(&age(*at, now)))
    }
}

/// Appends a sample, and thins out the older ones. If the clock has gone back, the later samples are dropped.
fn push_sample<T>(samples: &mut Vec<T>, new: T, time: impl Fn(&T) -> Timestamp) {
    let now = time(&new);
    samples.retain(|sample| time(sample) < now);
    let outdated = samples.iter().skip(1).take_while(|sample| age(time(sample), now) > DETAILED_SPAN).count();
    samples.drain(..outdated);
    samples.dedup_by(|later, kept| age(time(kept), time(later)) < MIN_GAP * (age(time(later), now) - MAX_RECENT));
    samples.push(new);
}

/// What was written to one volume in the last day, and how much it grew.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct RecentGrowth {
    dirs: Vec<PathBuf>,
    /// The writes by the path of each partition dir.
    written: BTreeMap<PathBuf, Written>,
    /// The time at which `growth` ends. For a stopped broker, that is its last write.
    until: Timestamp,
    /// The growth after deletions. It is `None` if the files do not show it.
    growth: Option<Trace>,
}

impl RecentGrowth {
    pub(crate) fn measure(load: &VolumeLoad) -> Self {
        let until = load.measured_at();
        let replicas = load.replicas().filter(|replica| replica.log_bytes() > 0);
        Self {
            dirs: load.dirs.clone(),
            written: replicas.clone().map(|replica| (replica.path.clone(), replica.written(load.now))).collect(),
            until,
            growth: net_growth(replicas, until),
        }
    }

    pub(crate) fn has_dir(&self, dir: &Path) -> bool {
        self.dirs.iter().any(|own_dir| own_dir == dir)
    }

    /// Gives each partition in `facts` its writes, from that of `all` volumes which holds it. A new one has none yet.
    pub(crate) fn add_writes(all: &[Self], facts: &mut VolumeFacts) {
        let past = all.iter().find(|past| past.has_dir(&facts.dir));
        for log in &mut facts.usage.logs {
            if matches!(log.kind, UsageKind::Topics | UsageKind::Internal | UsageKind::FutureDirs) {
                let written = past.and_then(|past| past.written.get(&facts.dir.join(&log.name)));
                log.written = written.copied().unwrap_or_default();
            }
        }
    }

    pub(crate) fn known_since(&self) -> Option<Timestamp> {
        let span_ms = whole(self.growth.as_ref()?.span() * 1000.0);
        Some(Timestamp(self.until.0.saturating_sub_unsigned(span_ms)))
    }

    /// Returns the bytes by which the segments have grown since `time`, after deletions.
    pub(crate) fn grown_since(&self, time: Timestamp) -> u64 {
        self.growth.as_ref().map_or(0, |growth| whole(growth.bytes_within(age(time, self.until))))
    }
}

impl ReplicaLoad {
    /// Returns the bytes of its segments that were written in each of the windows before `now`.
    pub(super) fn written(&self, now: Timestamp) -> Written {
        // With 1.0, compacted segments count at their present size, and not at their size before compaction.
        let trace = self.full_trace(now, 1.0);
        let [minutes, day] = WINDOWS_MS.map(|window| whole(trace.bytes_within(float(window.unsigned_abs()) / 1000.0)));
        Written { minutes, day }
    }
}

/// Adds up the growth of the `replicas` in the day before `until`. Returns `None` if too much of it is in doubt.
fn net_growth<'a>(replicas: impl Iterator<Item = &'a ReplicaLoad>, until: Timestamp) -> Option<Trace> {
    let mut traces = Vec::new();
    let mut bytes = 0.0;
    let mut doubt = 0.0;
    for replica in replicas {
        let writes = replica.full_trace(until, 1.0);
        let change = DayChange::of(replica, &writes, until);
        traces.push(writes.scaled(change.grown / writes.bytes_within(DAY).max(1.0)));
        bytes += float(replica.log_bytes());
        doubt += change.doubt;
    }
    if traces.is_empty() || doubt > MAX_DOUBT * bytes {
        return None;
    }
    let span = traces.iter().map(Trace::span).fold(0.0, f64::max);
    Some(Trace::sum(&traces, span.min(DAY)))
}

/// How the size of one replica has changed in a day.
struct DayChange {
    grown: f64,
    /// The bytes by which `grown` may be wrong.
    doubt: f64,
}

impl DayChange {
    /// Estimates the growth after deletions. If the files do not show what was deleted, all writes count as `doubt`.
    fn of(replica: &ReplicaLoad, writes: &Trace, until: Timestamp) -> Self {
        let limits = limits_of(&[replica], until);
        let span = writes.span();
        let written = writes.bytes_within(DAY);
        let unknown = Self { grown: 0.0, doubt: written };
        let may_be_cleaned = limits.is_compacted && replica.segments.len() > 1;
        if replica.is_copying() || may_be_cleaned {
            return unknown;
        }
        if !replica.is_trimmed() {
            return Self { grown: written, doubt: 0.0 };
        }
        // Only a log that reaches back two days shows both the last day and the rate at which retention deletes.
        if span < 2.0 * DAY || replica.is_blocked {
            return unknown;
        }
        let grown = growth_in_last_day(replica, writes, limits, until);
        // A log at its size limit loses as much as it gains, so its growth is not in doubt.
        if limits.bytes.is_some_and(|limit| replica.log_bytes() >= limit) {
            return Self { grown, doubt: 0.0 };
        }
        // If the log spans half of `retention.ms` (ms / 2000), that limit is taken to have trimmed it. The writes of
        // its oldest day then estimate a day's deletions. `grown` cannot be negative, so a shrinkage is doubt.
        let spans_half_of_retention = limits.ms.is_some_and(|ms| span >= float(ms) / 2000.0);
        if spans_half_of_retention {
            let deleted = writes.rate(span - DAY..span) * DAY;
            return Self { grown, doubt: (deleted - written).max(0.0) };
        }
        unknown
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::volumes::{RecordTimes, ReplicationState, SegmentTimes, SizeLimits, SpaceFacts};

    fn sample(volume: &str, minutes_ago: i64, used: u64) -> UsedSample {
        UsedSample { at: Timestamp(1_000_000_000 - minutes_ago * 60_000), volume: volume.to_owned(), used }
    }

    const NOW: Timestamp = Timestamp(1_000_000_000);

    #[test]
    fn the_sample_nearest_to_the_span_counts_and_only_of_its_volume() {
        let samples = [sample("a", 30, 0), sample("a", 12, 1_000_000), sample("a", 1, 9_000_000), sample("b", 10, 5)];
        let rate = |used| growth_rate(&samples, ("a", used, NOW), None, 0);
        let of = |bytes_per_s| Some(VolumeGrowth { bytes_per_s, source: GrowthSource::Samples });
        assert_eq!(rate(1_720_000), of(1000));
        assert_eq!(rate(280_000), of(-1000));
        assert_eq!(growth_rate(&samples, ("a", 1, NOW), None, 1), None);
    }

    #[test]
    fn a_segment_counts_by_the_share_of_its_time_in_the_span() {
        let segment = |base_offset, bytes, minutes_ago: i64| SegmentTimes {
            base_offset,
            bytes,
            written_at: Timestamp(NOW.0 - minutes_ago * 60_000),
        };
        let mut segments = [segment(20, 1000, 0), segment(0, 500, 3000), segment(10, 4000, 20)];
        let created = Some(Timestamp(NOW.0 - 4000 * 60_000));
        let written = Written::of(&mut segments, created, NOW);
        // 1000 bytes in 20 minutes, and 4000 in 2980 minutes, of which 1420 are within the day.
        assert_eq!(written, Written { minutes: 500, day: 1000 + 4000 * 1420 / 2980 });
        let alone = Written::of(&mut [segment(0, 700, 5)], None, NOW);
        assert_eq!(alone, Written::default());
    }

    #[test]
    fn without_samples_the_rate_comes_from_segments() {
        let written = Written { minutes: 600_000, day: 8_640_000_000 };
        let rates = [0, 1].map(|window| {
            growth_rate(&[sample("a", 1, 0)], ("a", 7, NOW), Some(written), window)
                .map(|growth| (growth.bytes_per_s, growth.source))
        });
        assert_eq!(rates, [Some((1000, GrowthSource::Segments)), Some((100_000, GrowthSource::Segments))]);
        assert_eq!(growth_rate(&[], ("a", 7, NOW), None, 0), None);
    }

    const HOUR: i64 = 3_600_000;
    const PAST_END: Timestamp = Timestamp(10_000 * HOUR);
    const MIB: u64 = 1 << 20;

    fn hours_ago(hours: i64) -> Timestamp {
        Timestamp(PAST_END.0 - hours * HOUR)
    }

    /// Returns a replica that has got 1 MiB in each of the last `hours`, and keeps its records for that long.
    fn hourly(hours: i64, first_offset: i64) -> ReplicaLoad {
        let segment = |hour| SegmentTimes {
            base_offset: first_offset + hour,
            bytes: MIB,
            written_at: hours_ago(hours - 1 - hour),
        };
        ReplicaLoad {
            segments: (0..hours).map(segment).collect(),
            begun_at: Some(hours_ago(hours)),
            limits: Some(SizeLimits { ms: Some((hours * HOUR).unsigned_abs()), deletes: true, ..SizeLimits::NONE }),
            ..ReplicaLoad::new("/d/a-0".into(), UsageCause::Topic("a".to_owned()))
        }
    }

    fn volume(replicas: Vec<ReplicaLoad>) -> VolumeLoad {
        let space = SpaceFacts { total: 1 << 41, free: 1 << 40, free_root: 1 << 40, inodes: None, free_inodes: None };
        VolumeLoad { replicas: Some(replicas), ..VolumeLoad::new(vec!["/d".into()], space, PAST_END) }
    }

    #[test]
    fn a_log_at_its_time_limit_is_written_but_does_not_grow() {
        let past = RecentGrowth::measure(&volume(vec![hourly(168, 500)]));
        assert_eq!(past.written[Path::new("/d/a-0")], Written { minutes: MIB.div_ceil(6), day: 24 * MIB });
        assert_eq!(past.known_since(), Some(hours_ago(24)));
        assert_eq!(past.grown_since(hours_ago(24)), 0);
    }

    #[test]
    fn a_log_that_has_lost_no_segment_grows_by_its_writes() {
        let past = RecentGrowth::measure(&volume(vec![hourly(10, 0)]));
        assert_eq!(past.known_since(), Some(hours_ago(10)));
        assert_eq!([10, 4].map(|hours| past.grown_since(hours_ago(hours))), [10 * MIB, 4 * MIB]);
    }

    #[test]
    fn a_flood_is_the_only_growth_of_a_log_at_its_limit() {
        let mut replica = hourly(168, 500);
        replica.segments[167].bytes += 50 * MIB;
        assert_eq!(RecentGrowth::measure(&volume(vec![replica])).grown_since(hours_ago(24)), 50 * MIB);
    }

    #[test]
    fn the_growth_is_unknown_if_the_deleted_segments_were_recent() {
        assert_eq!(RecentGrowth::measure(&volume(vec![hourly(6, 500)])).known_since(), None);
        let beside_a_large_log = volume(vec![hourly(6, 500), hourly(168, 500)]);
        assert_eq!(RecentGrowth::measure(&beside_a_large_log).known_since(), Some(hours_ago(24)));
    }

    #[test]
    fn a_log_that_was_written_here_costs_one_index() {
        // The dir is far older than the oldest segment, which would hide what retention deletes.
        let mut load = volume(vec![ReplicaLoad { begun_at: Some(hours_ago(9_000)), ..hourly(168, 500) }]);
        let read = std::cell::RefCell::new(Vec::new());
        load.date_small_replicas(|_, base_offset| {
            read.borrow_mut().push(base_offset);
            Some(RecordTimes { oldest: hours_ago(168), newest: Some(hours_ago(167)) })
        });
        assert_eq!(read.into_inner(), [500]);
        assert_eq!(RecentGrowth::measure(&load).grown_since(hours_ago(24)), 0);
    }

    #[test]
    fn a_copy_that_has_caught_up_and_rolled_is_dated_by_its_records() {
        // A week of records arrived two hours ago. The segment then took new ones for an hour.
        let segments = vec![
            SegmentTimes { base_offset: 500, bytes: 168 * MIB, written_at: hours_ago(1) },
            SegmentTimes { base_offset: 900, bytes: MIB, written_at: PAST_END },
        ];
        let mut load = volume(vec![ReplicaLoad { segments, begun_at: Some(hours_ago(2)), ..hourly(168, 500) }]);
        load.date_small_replicas(|_, _| Some(RecordTimes { oldest: hours_ago(169), newest: Some(hours_ago(1)) }));
        assert_eq!(RecentGrowth::measure(&load).written[Path::new("/d/a-0")].day, 24 * MIB);
    }

    #[test]
    fn old_records_on_a_full_volume_are_a_flood_only_until_current_ones_follow() {
        let written = |newest: Timestamp| {
            let segments = vec![SegmentTimes { base_offset: 0, bytes: 168 * MIB, written_at: PAST_END }];
            let replica = ReplicaLoad {
                segments,
                begun_at: Some(hours_ago(1)),
                replication: ReplicationState::InSync,
                ..hourly(168, 0)
            };
            let mut load = VolumeLoad { is_served: false, ..volume(vec![ReplicaLoad { bytes: 168 * MIB, ..replica }]) };
            (load.space.free, load.space.free_root) = (MIB, MIB);
            load.date_by_records(|_, _| Some(RecordTimes { oldest: hours_ago(168), newest: Some(newest) }));
            RecentGrowth::measure(&load).written[Path::new("/d/a-0")].day
        };
        assert_eq!([written(hours_ago(100)), written(PAST_END)], [168 * MIB, 24 * MIB]);
    }

    #[test]
    fn every_restored_log_is_dated_by_its_records_however_small() {
        // Each has 30 days of records in one segment, in a dir that was created an hour ago.
        let replica = |number: u32| ReplicaLoad {
            segments: vec![SegmentTimes { base_offset: 0, bytes: 30 * MIB, written_at: PAST_END }],
            begun_at: Some(hours_ago(1)),
            ..ReplicaLoad::new(format!("/d/a-{number}").into(), UsageCause::Topic("a".to_owned()))
        };
        let mut load = volume((0..100).map(replica).collect());
        load.date_small_replicas(|_, _| Some(RecordTimes { oldest: hours_ago(30 * 24), newest: None }));
        let days: Vec<u64> = RecentGrowth::measure(&load).written.values().map(|written| written.day).collect();
        assert_eq!(days, [MIB; 100]);
    }
}
