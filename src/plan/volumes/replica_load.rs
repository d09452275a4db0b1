//! The facts from which a volume's future is projected: its replicas, their limits, and the growth of other files. A
//! *trace* is the bytes that were added to one of them over time.
//!
//! Write rates come from the modification times of the segments, and from *samples*: the sizes that an active segment
//! had at earlier times. File times mislead for a *copy*, a replica that got its records long after they were produced,
//! as in a reassignment. So *dating* replaces them with the times of the records, read from the time indexes. A
//! record's *lag* is how much older it is than its file.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::rate::{DAY, DETAILED_SPAN, HOUR, MIN_PERIOD, Trace, TracePoint, age, float};
use super::{CleanerProgress, CleanerSettings, HeldFiles, NEARLY_FULL, SegmentTimes, SpaceFacts, UsageCause};
use crate::plan::retention::kept_share::cleaned_segments;
use crate::terms::{Offset, Order, Timestamp};

/// Files that were all written within this many ms, as by a restore, show no rate.
pub(crate) const MIN_WRITING_MS: u64 = 5_000;
/// The writes show the effect of a quota after this many seconds.
pub(crate) const QUOTA_EFFECT_SECONDS: u64 = 15;
/// A record is old if its lag exceeds this many seconds.
const MAX_LAG: f64 = 600.0;
/// A fetch has ended if nothing was written for this many seconds.
const FETCH_PAUSE: f64 = 2.0;
/// A restart or a failover stops the writes for at least this many seconds.
const MIN_OUTAGE: f64 = 5.0;
/// A catch-up writes at least this many times as fast as the producers.
const CATCH_UP_SPEED: f64 = 4.0;
/// A copy is dated by about this many of its segments.
const PROBED_SEGMENTS: usize = 6;
/// Dating stops after this many replicas in a row that are not copies, or after `MAX_DATED` in all.
const MAX_ORIGINALS: usize = 64;
const MAX_DATED: usize = 2_000;
/// By default, Kafka indexes a segment once it has this many bytes.
const INDEX_INTERVAL: u64 = 4_096;
/// If the cleaner keeps less than this share, the cleaned segments do not show how fast they were written.
const MIN_TRACEABLE_SHARE: f64 = 0.05;
/// Replicas that hold less than one part in this many of the free space cannot fill it soon.
const NEGLIGIBLE_DIVISOR: u64 = 200;

/// The settings that bound the size of a replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "Kafka's own settings")]
pub(crate) struct SizeLimits {
    /// `retention.ms` and `retention.bytes`. `None` means unlimited.
    pub(crate) ms: Option<u64>,
    pub(crate) bytes: Option<u64>,
    /// Whether the cleanup policy applies those two limits.
    pub(crate) deletes: bool,
    pub(crate) is_compacted: bool,
    pub(crate) is_tiered: bool,
    pub(crate) segment_bytes: u64,
    pub(crate) min_segment_bytes: u64,
    pub(crate) segment_ms: u64,
    /// The longest time from reaching a limit to the removal of the file.
    pub(crate) delay_ms: u64,
    pub(crate) cleaner: CleanerSettings,
}

impl SizeLimits {
    /// Nothing is deleted. The segments and the delay are Kafka's defaults.
    pub(crate) const NONE: Self = Self {
        ms: None,
        bytes: None,
        deletes: false,
        is_compacted: false,
        is_tiered: false,
        segment_bytes: 1 << 30,
        min_segment_bytes: crate::metadata::DEFAULT_MIN_SEGMENT_BYTES,
        segment_ms: 7 * 86_400_000,
        delay_ms: 360_000,
        cleaner: CleanerSettings::DEFAULT,
    };
}

/// Whether the writes to a replica are those of the producers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum ReplicationState {
    InSync,
    CatchingUp,
    #[default]
    Unknown,
}

/// The times of the first and the last entry in a segment's time index.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RecordTimes {
    pub(crate) oldest: Timestamp,
    /// The index of an active segment is preallocated, so its end is unknown unless it was searched.
    pub(crate) newest: Option<Timestamp>,
}

/// The rate to which krescue has limited each producer for the time being.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Quota {
    pub(crate) bytes_per_s: u64,
    pub(crate) since: Timestamp,
    /// When the producers were first limited. That is before `since` if the quota was lowered.
    pub(crate) first_set: Timestamp,
}

/// One volume at one moment.
#[derive(Debug, Clone)]
pub(crate) struct VolumeLoad {
    pub(crate) dirs: Vec<PathBuf>,
    /// Those of `dirs` that take no new replica.
    pub(crate) cordoned: Vec<PathBuf>,
    pub(crate) space: SpaceFacts,
    pub(crate) now: Timestamp,
    /// Whether a running broker writes to it.
    pub(crate) is_served: bool,
    /// When the process that serves it was started.
    pub(crate) broker_started: Option<Timestamp>,
    pub(crate) quota: Option<Quota>,
    /// The partition dirs on the volume. It is `None` if some cannot be listed, so that no topic is wrongly blamed.
    pub(crate) replicas: Option<Vec<ReplicaLoad>>,
    /// The growth outside of Kafka's files.
    pub(crate) other_growth: Vec<(UsageCause, Trace)>,
    pub(crate) held_files: Option<HeldFiles>,
    /// The topics whose oldest segments a cleanup has deleted. Their rates count for a day despite the short history.
    pub(crate) cleaned_up: BTreeSet<String>,
    /// The topics that have got a new retention from this host in the last day, each with the times.
    pub(crate) retention_changes: BTreeMap<String, BTreeSet<Timestamp>>,
}

impl VolumeLoad {
    pub(crate) fn new(dirs: Vec<PathBuf>, space: SpaceFacts, now: Timestamp) -> Self {
        Self {
            dirs,
            cordoned: Vec::new(),
            space,
            now,
            is_served: true,
            broker_started: None,
            quota: None,
            replicas: None,
            other_growth: Vec::new(),
            held_files: None,
            cleaned_up: BTreeSet::new(),
            retention_changes: BTreeMap::new(),
        }
    }

    pub(crate) fn replicas(&self) -> impl Iterator<Item = &ReplicaLoad> + Clone {
        self.replicas.iter().flatten()
    }

    pub(crate) fn replicas_mut(&mut self) -> impl Iterator<Item = &mut ReplicaLoad> {
        self.replicas.iter_mut().flatten()
    }

    /// Returns the bytes in use outside of the partition dirs.
    pub(crate) fn other_bytes(&self) -> u64 {
        self.space.used().saturating_sub(self.replicas().map(|replica| replica.bytes + replica.stale_bytes).sum())
    }

    /// Returns the time at which rates are measured: now, or the last write to a volume that Kafka does not serve.
    pub(crate) fn measured_at(&self) -> Timestamp {
        if self.is_served {
            return self.now;
        }
        self.replicas().filter_map(ReplicaLoad::written_at).max().unwrap_or(self.now)
    }

    /// Returns the replicas that were written in the last day, those with the most bytes of that day first. There are
    /// none if they are too small to matter, so that nothing more is read about them.
    pub(crate) fn busiest(&mut self) -> Vec<&mut ReplicaLoad> {
        let min_bytes = self.space.free / NEGLIGIBLE_DIVISOR;
        let all = self.recently_written();
        if all.iter().map(|replica| replica.bytes).sum::<u64>() < min_bytes {
            return Vec::new();
        }
        all
    }

    fn recently_written(&mut self) -> Vec<&mut ReplicaLoad> {
        let at = self.measured_at();
        let recent_bytes = |replica: &ReplicaLoad| -> u64 {
            let of_last_day = replica.segments.iter().rev().take_while(|segment| age(segment.written_at, at) < DAY);
            of_last_day.map(|segment| segment.bytes).sum()
        };
        let with_bytes = self.replicas_mut().map(|replica| (recent_bytes(replica), replica));
        let mut all: Vec<_> = with_bytes.filter(|(bytes, _)| *bytes > 0).collect();
        all.order_by_key(|(bytes, _)| std::cmp::Reverse(*bytes));
        all.into_iter().map(|(_, replica)| replica).collect()
    }

    /// Returns the replicas whose indexes [`Self::date_by_records`] may read, in that order.
    pub(crate) fn replicas_to_date(&mut self) -> impl Iterator<Item = &mut ReplicaLoad> {
        self.busiest().into_iter().filter(|replica| !replica.is_copying()).take(MAX_DATED)
    }

    /// Dates the busiest replicas by their records. `read` takes a replica and the base offset of one of its segments.
    pub(crate) fn date_by_records(&mut self, read: impl Fn(&ReplicaLoad, i64) -> Option<RecordTimes>) {
        let mut originals = 0;
        let has_filled_up = self.has_filled_up();
        for replica in self.replicas_to_date() {
            let is_copy = replica.date_by_records(&read, has_filled_up) == Some(true);
            originals = if is_copy { 0 } else { originals + 1 };
            if originals == MAX_ORIGINALS {
                break;
            }
        }
    }

    /// Returns the replicas whose indexes [`Self::date_small_replicas`] reads, in that order.
    pub(crate) fn undated_replicas(&mut self) -> impl Iterator<Item = &mut ReplicaLoad> {
        let needs_dating = |replica: &&mut ReplicaLoad| {
            let is_indexed = replica.segments.first().is_some_and(|first| first.bytes >= INDEX_INTERVAL);
            is_indexed && !replica.is_dated && !replica.is_copying()
        };
        self.recently_written().into_iter().filter(needs_dating).take(MAX_DATED)
    }

    /// Dates the replicas that are too small to change the projection. The figures of their topics still need that.
    /// Only the first segment is read, unless its records are older than its file, as in a copy.
    pub(crate) fn date_small_replicas(&mut self, read: impl Fn(&ReplicaLoad, i64) -> Option<RecordTimes>) {
        let has_filled_up = self.has_filled_up();
        for replica in self.undated_replicas() {
            let Some(first) = replica.segments.first().copied() else { continue };
            let Some(head) = read(replica, first.base_offset) else { continue };
            let may_be_copy = head.newest.is_some_and(|newest| age(newest, first.written_at) > 2.0 * MIN_PERIOD);
            let read_if_needed = |replica: &ReplicaLoad, base_offset: i64| {
                if base_offset == first.base_offset {
                    return Some(head);
                }
                if may_be_copy { read(replica, base_offset) } else { None }
            };
            replica.date_by_records(&read_if_needed, has_filled_up);
        }
    }

    fn has_filled_up(&self) -> bool {
        !self.is_served && self.space.used_percent() >= NEARLY_FULL
    }
}

/// The size and the history of one partition dir.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct ReplicaLoad {
    pub(crate) path: PathBuf,
    pub(crate) cause: UsageCause,
    pub(crate) bytes: u64,
    pub(crate) stale_bytes: u64,
    /// The part of `bytes` and `stale_bytes` (files that are no longer part of the log) that Kafka frees by itself:
    /// deleted and temporary files, and preallocated blocks.
    pub(crate) self_freeing: u64,
    /// The segments in the order of their offsets.
    pub(crate) segments: Vec<SegmentTimes>,
    /// When the first segment was created, if that is known.
    pub(crate) begun_at: Option<Timestamp>,
    /// Whether the times of its records were looked up in its time indexes.
    pub(crate) is_dated: bool,
    /// The sizes at which the active segments were seen, oldest first.
    pub(crate) samples: Vec<SegmentTimes>,
    pub(crate) replication: ReplicationState,
    /// The bytes that it has still to copy.
    pub(crate) incoming: u64,
    /// The growth of the leader's log, if the leader was asked.
    pub(crate) leader_trace: Option<Trace>,
    /// `None` if the topic's settings are unknown.
    pub(crate) limits: Option<SizeLimits>,
    /// The limits that the cluster has now, which a stopped broker applies only once it runs.
    pub(crate) new_limits: Option<SizeLimits>,
    /// Whether retention is known not to delete its oldest segment when that is due.
    pub(crate) is_blocked: bool,
    /// How far the cleaner has got, and what it keeps. It is `None` unless a run or a sample of the keys shows that.
    pub(crate) cleaner_progress: Option<CleanerProgress>,
}

impl ReplicaLoad {
    pub(crate) fn new(path: PathBuf, cause: UsageCause) -> Self {
        Self { path, cause, ..Self::default() }
    }

    pub(crate) fn is_compacted(&self) -> bool {
        self.limits.is_some_and(|limits| limits.is_compacted)
    }

    pub(crate) fn log_bytes(&self) -> u64 {
        self.segments.iter().map(|segment| segment.bytes).sum()
    }

    pub(crate) fn written_at(&self) -> Option<Timestamp> {
        Some(self.segments.iter().rfind(|segment| segment.bytes > 0)?.written_at)
    }

    /// Checks whether it is written by a move or a catch-up, so that its files do not show the producers' rate.
    pub(super) fn is_copying(&self) -> bool {
        self.cause == UsageCause::Move || self.replication == ReplicationState::CatchingUp
    }

    /// Checks whether it has lost older segments.
    pub(super) fn is_trimmed(&self) -> bool {
        self.segments.first().is_some_and(|segment| segment.base_offset > 0)
    }

    /// Checks whether its oldest segment was past a limit two retention checks before `now`.
    pub(super) fn is_overdue(&self, now: Timestamp) -> bool {
        let (Some(limits), Some((first, later))) = (self.limits, self.segments.split_first()) else { return false };
        let due = now.0.saturating_sub_unsigned(limits.delay_ms.saturating_mul(2));
        let later_bytes_then =
            || later.iter().filter(|segment| segment.written_at.0 < due).map(|segment| segment.bytes).sum::<u64>();
        limits.ms.is_some_and(|ms| first.bytes > 0 && first.written_at.0.saturating_add_unsigned(ms) < due)
            || limits.bytes.is_some_and(|bytes| later_bytes_then() > bytes)
    }

    /// Counts the segments that the cleaner has finished.
    pub(super) fn cleaned_segments(&self) -> usize {
        let bases = self.segments.iter().map(|segment| Offset(segment.base_offset));
        self.cleaner_progress.map_or(0, |cleaned| cleaned_segments(bases, cleaned.first_dirty))
    }

    /// Works like `trace`, but includes the records that the cleaner has removed. It estimates them from `lasting`, the
    /// share of the written bytes that the cleaner keeps for good.
    pub(super) fn trace_before_cleaning(&self, until: Timestamp) -> Trace {
        let kept =
            self.cleaner_progress.map(|cleaned| cleaned.kept.lasting).filter(|kept| *kept >= MIN_TRACEABLE_SHARE);
        self.trace_if_long_enough(until, kept.unwrap_or(1.0))
    }

    /// Returns its writes until `until`, by the times of its files and by its samples.
    pub(super) fn trace(&self, until: Timestamp) -> Trace {
        self.trace_if_long_enough(until, 1.0)
    }

    /// Works like [`Self::full_trace`], but is empty if the writes were too brief to show a rate.
    fn trace_if_long_enough(&self, until: Timestamp, kept: f64) -> Trace {
        let trace = self.full_trace(until, kept);
        let min_seconds = if self.samples.is_empty() { float(MIN_WRITING_MS) / 1000.0 } else { MIN_PERIOD };
        if trace.span() - trace.idle_seconds() < min_seconds { Trace::new([]) } else { trace }
    }

    /// Builds the trace from the segments and the samples, newest first. The cleaned segments are taken to have the
    /// share `kept` of their original size.
    pub(super) fn full_trace(&self, until: Timestamp, kept: f64) -> Trace {
        let cleaned = self.cleaned_segments();
        let mut points = Vec::<TracePoint>::new();
        let mut newer_bytes = 0.0;
        let mut samples = self.samples.iter().rev().peekable();
        for (index, segment) in self.segments.iter().enumerate().rev() {
            let end = age(segment.written_at, until);
            // Changes of the rate matter only within `DETAILED_SPAN`. Beyond it, only the oldest segment gets a point.
            if segment.bytes > 0 && points.last().is_none_or(|point| point.age < DETAILED_SPAN || index == 0) {
                points.push(TracePoint { age: end, bytes: newer_bytes });
            }
            newer_bytes += float(segment.bytes) / if index < cleaned { kept } else { 1.0 };
            while let Some(sample) = samples.next_if(|sample| sample.base_offset >= segment.base_offset) {
                if sample.base_offset == segment.base_offset && sample.bytes < segment.bytes {
                    let bytes = newer_bytes - float(sample.bytes);
                    points.push(TracePoint { age: age(sample.written_at, until), bytes });
                }
            }
        }
        points.extend(self.begun_at.map(|at| TracePoint { age: age(at, until), bytes: newer_bytes }));
        Trace::new(points)
    }

    /// Returns the samples before its first one. `sizes` returns the earlier sizes of a segment, newest first.
    ///
    /// They cover the active segment, and the one before it if that was just closed: a flood may have begun in there.
    pub(crate) fn earlier_samples(&self, sizes: impl Fn(SegmentTimes) -> Vec<(Timestamp, u64)>) -> Vec<SegmentTimes> {
        let Some((active, closed)) = self.segments.split_last() else { return Vec::new() };
        let first = self.samples.first().unwrap_or(active);
        let previous =
            closed.last().filter(|segment| !self.is_compacted() && age(segment.written_at, active.written_at) < HOUR);
        let mut samples = Vec::new();
        for segment in previous.into_iter().chain([active]).filter(|segment| segment.base_offset <= first.base_offset) {
            let earlier = sizes(*segment).into_iter().rev();
            samples.extend(earlier.map(|(written_at, bytes)| SegmentTimes { bytes, written_at, ..*segment }));
        }
        samples.retain(|sample| {
            sample.written_at < first.written_at
                && (sample.base_offset, sample.bytes) < (first.base_offset, first.bytes)
        });
        samples
    }

    /// Gives the active segment the time of its `newest` record, if its last write was a fetch of older records just
    /// after the broker had `started`. The time of its file would make an idle topic look busy.
    pub(crate) fn date_fetched_end(
        &mut self,
        started: Timestamp,
        now: Timestamp,
        newest: impl FnOnce(&Self, i64) -> Option<Timestamp>,
    ) {
        let Some(active) = self.segments.last().copied() else { return };
        let follows_start = active.written_at >= started && age(started, active.written_at) < MAX_LAG;
        // A mirror writes old records too, but does not stop.
        if !follows_start || age(active.written_at, now) < FETCH_PAUSE {
            return;
        }
        let Some(newest) = newest(self, active.base_offset) else { return };
        if newest < started
            && let Some(segment) = self.segments.last_mut()
        {
            segment.written_at = newest;
            self.samples.clear();
        }
    }

    /// Checks whether it has one segment, whose `oldest` record is much older than its file.
    pub(crate) fn begins_with_old_records(&self, oldest: Timestamp) -> bool {
        self.segments.len() == 1 && self.begun_at.is_some_and(|begun| age(oldest, begun) > MAX_LAG)
    }

    /// Checks whether it was seen to grow about as fast as the times of its files say.
    fn grows_at_file_rate(&self) -> bool {
        let (Some(first), Some(last)) = (self.samples.first(), self.samples.last()) else { return false };
        let trace = self.trace(last.written_at);
        let sampled_seconds = age(first.written_at, last.written_at);
        let file_rate = trace.rate(0.0..trace.span()).max(trace.rate(0.0..trace.span().min(MAX_LAG)));
        trace.rate(0.0..sampled_seconds) > file_rate / 2.0
    }

    /// Finds when its first segment began. If the records are much older than their files, the replica is a copy, and
    /// its segments get the times of their records. Returns whether it is one, or `None` if the times cannot be read.
    fn date_by_records(
        &mut self,
        read: &impl Fn(&Self, i64) -> Option<RecordTimes>,
        has_filled_up: bool,
    ) -> Option<bool> {
        self.is_dated = true;
        // MirrorMaker writes old records too, and then the file times show the true rate. Assume such a producer if the
        // replica is in sync, and either still grows at that rate or has filled the volume.
        let is_produced = self.replication == ReplicationState::InSync && (has_filled_up || self.grows_at_file_rate());
        let first = *self.segments.first()?;
        let closed = self.segments.len() - 1;
        let head = read(self, first.base_offset)?;
        let probe = |index: usize| {
            let segment = self.segments.get(index)?;
            let times = if index == 0 { head } else { read(self, segment.base_offset)? };
            Some((index, times.newest?.min(segment.written_at)))
        };
        // Measure the lag in the last closed segment (the tail) and in the first one (the head).
        let tail = closed.checked_sub(1).and_then(probe);
        let tail_lag = tail.and_then(|(index, at)| Some(age(at, self.segments.get(index)?.written_at))).unwrap_or(0.0);
        // A copy that has caught up within its first segment is late only at the start of that.
        let start_lag = self.begun_at.map_or(0.0, |begun| age(head.oldest, begun));
        let head_lag = head.newest.map_or(0.0, |newest| age(newest, first.written_at)).max(start_lag);
        // A copy is written much faster than its records were, so its lag shrinks. It must shrink by a quarter of the
        // writing time, limited to between twice the shortest measurable period (`MIN_PERIOD`) and `MAX_LAG`.
        let writing_time = age(self.begun_at.unwrap_or(first.written_at), self.written_at()?);
        let is_tail_late = tail_lag > MAX_LAG;
        let is_copy = is_tail_late || head_lag - tail_lag > (writing_time / 4.0).clamp(2.0 * MIN_PERIOD, MAX_LAG);
        let head_end = head.newest.unwrap_or(first.written_at).min(first.written_at);
        let begun = (head.oldest < head_end).then_some(head.oldest);
        if !is_copy {
            // A startup deletes the snapshot that showed when the oldest segment began, so use the time of its first
            // record. `shift` converts that from the records' time to the file's.
            let shift = head.newest.map_or(0, |newest| first.written_at.0.saturating_sub(newest.0).max(0));
            self.begun_at = self.begun_at.max(begun.map(|time| Timestamp(time.0.saturating_add(shift))));
            // Records with timestamps in the future keep retention from deleting their segment.
            let is_ahead = head.newest.is_some_and(|newest| age(first.written_at, newest) > MAX_LAG);
            self.is_blocked |= is_ahead && self.is_overdue(self.written_at()?);
            self.date_catch_ups(read);
            return Some(false);
        }
        // Old records that current ones have followed are no longer arriving, whoever wrote them.
        let has_caught_up = head.newest.is_some_and(|newest| age(newest, first.written_at) <= MAX_LAG);
        let gets_old_records = is_tail_late || closed == 0 && !has_caught_up;
        if is_produced && gets_old_records {
            return Some(false);
        }
        let earlier = (0..closed.saturating_sub(1)).step_by(closed.div_ceil(PROBED_SEGMENTS).max(1));
        let probes: Vec<_> = earlier.filter_map(probe).chain(tail).collect();
        self.date_between(&probes, is_tail_late);
        self.begun_at = begun;
        if self.replication != ReplicationState::InSync {
            self.samples.clear();
        }
        Some(true)
    }

    /// Spaces the segments evenly between the `probes`, each of which is a segment's index and its last record's time.
    fn date_between(&mut self, probes: &[(usize, Timestamp)], is_tail_late: bool) {
        for (&(from, start), &(to, end)) in probes.iter().zip(probes.iter().skip(1).chain(probes.last())) {
            // Segments that came after the copy have their own times.
            let is_original =
                self.segments.get(from).is_some_and(|segment| age(start, segment.written_at) < MIN_PERIOD);
            if is_original && !is_tail_late {
                continue;
            }
            let step = end.0.saturating_sub(start.0) / i64::try_from(to - from).unwrap_or(1).max(1);
            for (count, segment) in (0..).zip(self.segments.iter_mut().take(to.max(from + 1)).skip(from)) {
                segment.written_at = segment.written_at.min(Timestamp(start.0.saturating_add(step * count)));
            }
        }
    }

    /// Gives the segments that a catch-up of the last day has written the times of their records. By the times of
    /// their files, they are a flood after a pause. That is done for the longest pause, and for the latest one.
    fn date_catch_ups(&mut self, read: &impl Fn(&Self, i64) -> Option<RecordTimes>) {
        let Some(now) = self.written_at() else { return };
        // Each pause has its seconds and the index of the segment after it. The latest comes first.
        let mut pauses: Vec<(f64, usize)> = Vec::new();
        for (index, three) in self.segments.windows(3).enumerate().rev() {
            let [before, first, next] = three else { continue };
            if age(first.written_at, now) > DAY {
                break;
            }
            let pause = age(before.written_at, first.written_at);
            if pause > MIN_OUTAGE && pause > CATCH_UP_SPEED * age(first.written_at, next.written_at) {
                pauses.push((pause, index + 1));
            }
        }
        let is_recent = |index: usize| self.segments.get(index).is_some_and(|next| age(next.written_at, now) < MAX_LAG);
        let latest = pauses.first().filter(|(_, index)| is_recent(*index));
        let others = pauses.iter().filter(|pause| Some(*pause) != latest);
        let longest = others.filter(|(seconds, _)| *seconds > MAX_LAG).max_by(|(a, _), (b, _)| a.total_cmp(b));
        for &(pause, first) in latest.into_iter().chain(longest) {
            self.date_catch_up(first, pause, read);
        }
    }

    /// Dates the segments from the index `first` on, which follow a `pause` in seconds, while their records lag by more
    /// than a tenth of that pause. That threshold is at most a minute.
    fn date_catch_up(
        &mut self,
        first: usize,
        pause: f64,
        read: &impl Fn(&Self, i64) -> Option<RecordTimes>,
    ) -> Option<()> {
        let lagging_time = |segment: &SegmentTimes| {
            let newest = read(self, segment.base_offset)?.newest?;
            (age(newest, segment.written_at) > (pause / 10.0).clamp(MIN_PERIOD, MAX_LAG / 10.0)).then_some(newest)
        };
        let later = self.segments.get(first..)?;
        let start = lagging_time(later.first()?)?;
        let count = later.partition_point(|segment| lagging_time(segment).is_some()).max(1);
        let last = *later.get(count - 1)?;
        let end = lagging_time(&last)?;
        // A catch-up gains on the present. A flood of records that are all equally late does not.
        let took = age(later.first()?.written_at, last.written_at);
        if age(start, end) < 2.0 * took {
            return None;
        }
        let step = end.0.saturating_sub(start.0) / i64::try_from(count - 1).ok()?.max(1);
        for (number, segment) in (0..).zip(self.segments.iter_mut().skip(first).take(count)) {
            segment.written_at = Timestamp(start.0.saturating_add(step * number));
        }
        self.samples.retain(|sample| sample.written_at < start || sample.base_offset > last.base_offset);
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the bytes per second of the last 12 s of a replica with a segment of 1,000 bytes a second, which got
    /// nothing from second 300 to 400, and then ten segments a second. `record_time` dates those by their number.
    fn rate_after_a_pause(record_time: impl Fn(i64) -> i64) -> f64 {
        let file_time = |number: i64| if number < 300 { number * 1000 } else { 400_000 + (number - 300) * 100 };
        let mut replica = ReplicaLoad::new(PathBuf::new(), UsageCause::Topic("events".to_owned()));
        let segment =
            |number| SegmentTimes { base_offset: number, bytes: 1000, written_at: Timestamp(file_time(number)) };
        replica.segments = (1..=411).map(segment).collect();
        let read = |_: &ReplicaLoad, number: i64| {
            let newest = if number < 300 { file_time(number) } else { record_time(number) };
            Some(RecordTimes { oldest: Timestamp(newest - 100), newest: (number < 411).then_some(Timestamp(newest)) })
        };
        replica.date_by_records(&read, false);
        replica.trace(Timestamp(411_100)).rate(0.0..12.0)
    }

    #[test]
    fn a_short_catch_up_has_the_rate_of_its_records_and_a_flood_of_late_records_that_of_its_files() {
        let caught_up = rate_after_a_pause(|number| number * 1000);
        assert!((900.0..1100.0).contains(&caught_up), "{caught_up}");
        for lag_ms in [0, 60_000] {
            let flood = rate_after_a_pause(|number| 400_000 + (number - 300) * 100 - lag_ms);
            assert!(flood > 9000.0, "{flood} at a lag of {lag_ms} ms");
        }
    }

    #[test]
    fn only_an_ended_fetch_of_records_from_before_the_start_is_dated_back() {
        // The broker started at second 1,000.
        let dated = |written: i64, newest: i64, now: i64| {
            let at = |seconds: i64| Timestamp(seconds * 1000);
            let mut replica = ReplicaLoad::new(PathBuf::new(), UsageCause::Topic("video".to_owned()));
            replica.segments.push(SegmentTimes { base_offset: 0, bytes: 1 << 20, written_at: at(written) });
            replica.date_fetched_end(at(1_000), at(now), |_, _| Some(at(newest)));
            replica.written_at().unwrap().0 / 1000
        };
        assert_eq!(dated(1_010, 700, 1_015), 700);
        assert_eq!(dated(1_010, 700, 1_011), 1_010, "it is still being written");
        assert_eq!(dated(1_010, 1_005, 1_015), 1_010, "a producer has written since the start");
        assert_eq!(dated(5_000, 700, 5_015), 5_000, "the catch-up has long ended");
    }
}
