//! Projects one *source* of a volume's usage: what it will write, and which whole segments retention will delete. A
//! source is a topic, a *copy* (a follower's catch-up or a move between log dirs), or files that are not Kafka's.
//!
//! A `Trace` is past growth, and a `Rate` is the future writes derived from it. Times and ages are seconds from now. A
//! rate is extended as far ahead as its history supports (`Proved`), or forever (`Sustained`). A log is *blocked* if
//! retention fails to delete its oldest segment, and *trimmed* if it has lost older segments.
//!
//! A *curve* has the bytes written and deleted until each of several future times. A *moment* (`RetentionProgress`)
//! says how many of the future bytes the size limit has seen (`checked`) and the time limit has deleted (`expired`) by
//! one such time, with `f64::MIN` for none. A *peak* is the space that the log cleaner briefly needs for its copy.
//! `SizeLimits` are a topic's retention settings, and their `delay_ms` is the longest time from reaching a limit to the
//! file's removal. `Rate::sustained` leaves out short bursts, and `Rate::newer_than(f64::MAX)` includes them.

use std::path::Path;

use super::growth::MAX_RECENT;
use super::projection::{BURST_DIVISOR, CurveTotals, DelayedDeletion};
use super::rate::{BRIEF_PAUSE, DAY, HOUR, MAX_PAUSE, Rate, RateReach, Trace, age, float, whole};
use super::source_log::{CleanerOutlook, LogEffects, ReplicaModel, RetentionProgress, SourceSegment};
use super::{QUOTA_EFFECT_SECONDS, Quota, ReplicaLoad, SizeLimits, UsageCause, VolumeLoad};
use crate::terms::Timestamp;

/// A quota can pause a client for this many seconds after one large request.
const QUOTA_PAUSE: f64 = 100.0;
/// The last write of a paused client can be this many seconds before the quota.
const QUOTA_SLACK: f64 = 5.0;
/// A full disk can stop a topic this many seconds before the last write to its volume.
const OUTAGE_PAUSE: f64 = 600.0;
/// A rate that is measured directly, such as a copy's, is the average of this many seconds.
const RATE_WINDOW: f64 = 60.0;
/// A key set is small if the topic's cleaned part takes less than this share of the volume.
const SMALL_KEY_SET: f64 = 0.1;

/// The replicas of a topic, the copies of one kind, or other files.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct UsageSource {
    pub(super) cause: UsageCause,
    pub(super) rate: Rate,
    /// The long-term rate, without bursts. `rate` is the current one.
    pub(super) lasting_rate: Rate,
    /// The rate just before the quota that holds it back now.
    pub(super) rate_before_quota: Option<f64>,
    /// While its writes pause, this is the long-term rate in case they do not resume. Otherwise it is `None`.
    pub(super) rate_if_ended: Option<Rate>,
    /// The bytes that it has written above its usual rate, since that jumped.
    pub(super) jump_bytes: f64,
    /// Whether its rate is far above the usual one, and more than a burst.
    pub(super) has_jumped: bool,
    pub(super) limits: SizeLimits,
    /// The bytes after which a copy ends. Other sources have `f64::MAX`.
    max_written: f64,
    logs: Vec<ReplicaModel>,
    /// Its growth in the last day, beyond what retention deleted.
    pub(super) last_day_growth: f64,
}

impl UsageSource {
    pub(super) fn new(cause: UsageCause, rate: Rate) -> Self {
        Self {
            cause,
            lasting_rate: rate.clone(),
            rate,
            rate_before_quota: None,
            rate_if_ended: None,
            jump_bytes: 0.0,
            has_jumped: false,
            limits: SizeLimits::NONE,
            max_written: f64::MAX,
            logs: Vec::new(),
            last_day_growth: 0.0,
        }
    }

    /// Returns the source for the bytes that `replicas` have yet to copy. Without a rate, they get an hour for that.
    pub(super) fn for_copy(cause: UsageCause, replicas: &[&ReplicaLoad], until: Timestamp) -> Self {
        let backlog = float(replicas.iter().map(|replica| replica.incoming).sum());
        let traces = replicas.iter().map(|replica| replica.trace(until));
        let rate: f64 = traces.map(|trace| trace.rate(0.0..trace.span().min(RATE_WINDOW))).sum();
        Self { max_written: backlog, ..Self::new(cause, Rate::fixed(if rate > 0.0 { rate } else { backlog / HOUR })) }
    }

    /// Returns the source for the producers' writes to a topic, with its rate at the time `until`. The rate comes from
    /// the leaders if they were asked and otherwise from the files, and is corrected for an outage and for a quota.
    pub(super) fn for_topic(cause: UsageCause, replicas: &[&ReplicaLoad], load: &VolumeLoad, until: Timestamp) -> Self {
        let file_trace = |replica: &&ReplicaLoad| {
            if replica.is_copying() { Trace::new([]) } else { replica.trace_before_cleaning(until) }
        };
        let mut traces: Vec<Trace> = replicas.iter().map(file_trace).collect();
        let limits = limits_of(replicas, until);
        let last_day_growth = replicas
            .iter()
            .zip(&traces)
            .map(|(replica, trace)| growth_in_last_day(replica, trace, limits, until))
            .sum();
        // The future follows the cluster's current limits, which a stopped broker has not applied yet.
        let limits = replicas.iter().find_map(|replica| replica.new_limits).unwrap_or(limits);
        if let Some(started) = load.broker_started {
            // Make up for the writes that the broker's downtime prevented, unless those before it were only a burst.
            let min_bytes = float(load.space.total / BURST_DIVISOR / replicas.len().max(1) as u64);
            for trace in &mut traces {
                trace.fill_outage(age(started, until), min_bytes);
            }
        }
        // The leaders show the rate now, and the files show that of the last days.
        let has_leader = replicas.iter().any(|replica| replica.leader_trace.is_some());
        let files_sum = has_leader.then(|| sum_traces(&mut traces.clone(), replicas)).filter(|sum| sum.span() > 0.0);
        for (trace, replica) in traces.iter_mut().zip(replicas) {
            if let Some(leader) = &replica.leader_trace {
                trace.clone_from(leader);
            }
        }
        let sum = sum_traces(&mut traces, replicas);
        // The traces end now if the broker is running (`is_served`), or if all of them come from the leaders.
        let is_current = load.is_served || replicas.iter().all(|replica| replica.leader_trace.is_some());
        // A burst before a stop, such as the fetches of a startup that failed, does not go on after the next start.
        let mut rate =
            if is_current { Rate::current(&sum) } else { Rate::with_max_pause(&sum, OUTAGE_PAUSE).without_bursts() };
        let basis = sum.idle_seconds() + rate.basis_seconds().max(MAX_PAUSE);
        let total = traces.iter().map(|trace| trace.bytes_within(basis)).sum::<f64>().max(1.0);
        // Split the topic's writes among its replicas by their bytes in the period that the rate was measured in.
        let log = |(replica, trace): (&&ReplicaLoad, &Trace)| {
            let mut log = ReplicaModel::of(replica, limits, trace.bytes_within(basis) / total, load);
            log.note_compaction(replica, limits, rate.sustained(), age(until, load.now));
            log
        };
        let mut logs: Vec<ReplicaModel> = replicas.iter().zip(&traces).map(log).collect();
        expect_no_new_keys_if_small(&mut logs, load.space.total);

        // A topic that had stopped before the quota was set was not stopped by it.
        let was_writing = |quota: &Quota| {
            quota.first_set > load.now || sum.idle_seconds() < age(quota.first_set, load.now) + QUOTA_SLACK
        };
        let mut rate_before_quota = None;
        if let Some(quota) = load.quota.filter(was_writing)
            && let Some(slowed) = rate_under_quota(&sum, &rate, quota, load.now)
        {
            let since = age(quota.first_set, load.now);
            let earlier = sum.rate(since..sum.span().clamp(since, since + RATE_WINDOW));
            rate_before_quota = Some(earlier.max(sum.rate(0.0..RATE_WINDOW)));
            rate = slowed;
        }
        // A cleanup by krescue has deleted the history that would show how long this rate has held.
        if cause.topic().is_some_and(|topic| load.cleaned_up.contains(topic)) {
            rate.extend_to_a_day();
        }
        let history = files_sum.as_ref().unwrap_or(&sum);
        let in_pause = if is_current && rate_before_quota.is_none() { rate_in_pause(&sum, &rate) } else { None };
        Self {
            lasting_rate: Rate::lasting(history, &rate),
            rate_if_ended: in_pause.map(|recent| Rate::lasting(history, &Rate::fixed(recent))),
            jump_bytes: rate.bytes_of_jump(&sum),
            rate_before_quota,
            limits,
            logs,
            last_day_growth,
            ..Self::new(cause, rate)
        }
    }

    /// Returns its rate before a quota slowed it, if that rate had jumped or was more than twice the present one.
    pub(super) fn rate_without_quota(&self) -> Option<f64> {
        self.rate_before_quota.filter(|before| self.has_jumped || *before > 2.0 * self.rate.sustained())
    }

    /// Checks whether it is a catch-up that has bytes left to fetch.
    pub(super) fn is_fetching(&self) -> bool {
        self.cause == UsageCause::CatchUp && self.max_written > 0.0
    }

    /// Returns the dir of each replica, and the space that it takes.
    pub(super) fn sizes(&self) -> impl Iterator<Item = (&Path, f64)> {
        self.logs.iter().map(|log| (log.path.as_path(), log.allocated))
    }

    /// Returns the space that its replica with this dir name takes.
    pub(super) fn size_of(&self, dir_name: &str) -> Option<f64> {
        self.logs.iter().find(|log| log.path.ends_with(dir_name)).map(|log| log.allocated)
    }

    /// Deletes the `count` oldest segments of its replica in `dir`, which take `bytes`. An active one stays, empty.
    pub(super) fn delete_oldest(&mut self, dir: &Path, count: usize, bytes: f64) {
        let Some(log) = self.logs.iter_mut().find(|log| log.path == dir) else { return };
        let deleted = log.segments.iter().take(count).next_back().map_or(0.0, |segment| segment.end);
        log.segments.drain(..count.min(log.segments.len().saturating_sub(1)));
        for segment in &mut log.segments {
            segment.end -= deleted;
        }
        log.allocated = (log.allocated - bytes).max(0.0);
    }

    pub(super) fn largest_replica_bytes(&self) -> f64 {
        self.logs.iter().map(ReplicaModel::bytes).fold(0.0, f64::max)
    }

    /// Returns the most bytes that one of its replicas has after its oldest segment.
    pub(super) fn most_after_oldest(&self) -> f64 {
        let newer = |log: &ReplicaModel| log.bytes() - log.segments.first().map_or(0.0, |oldest| oldest.end);
        self.logs.iter().map(newer).fold(0.0, f64::max)
    }

    pub(super) fn has_oversized_segment(&self, limits: SizeLimits) -> bool {
        self.logs.iter().any(|log| log.oversized_end(limits).is_some())
    }

    /// Returns what its size limit has yet to delete of oversized segments, in the logs that are being written.
    pub(super) fn delayed_deletions(&self) -> impl Iterator<Item = DelayedDeletion> {
        self.logs.iter().filter(|log| log.write_share > 0.0 && !log.is_blocked).filter_map(|log| {
            let end = log.oversized_end(self.limits)?;
            let after_writes = self.limits.bytes?.saturating_sub(whole(log.bytes() - end));
            Some(DelayedDeletion { bytes: whole(end), after_writes })
        })
    }

    pub(super) fn bytes(&self) -> f64 {
        self.logs.iter().map(ReplicaModel::bytes).sum()
    }

    pub(super) fn partitions(&self) -> u64 {
        self.logs.len() as u64
    }

    /// Returns the age of its oldest record.
    pub(super) fn age(&self) -> f64 {
        self.logs.iter().map(|log| log.age).fold(0.0, f64::max)
    }

    /// Returns the seconds of records that its busiest replica holds in `bytes`, at its rate without a quota.
    pub(super) fn seconds_in(&self, bytes: u64) -> Option<f64> {
        let rate = self.rate_without_quota().unwrap_or(self.rate.sustained())
            * self.logs.iter().map(|log| log.write_share).fold(0.0, f64::max);
        (rate > 0.0).then(|| float(bytes) / rate)
    }

    /// Returns the age of the oldest segment that a size limit of `bytes` keeps of its largest replica.
    pub(super) fn age_kept_by(&self, bytes: u64) -> Option<f64> {
        let log = self.logs.iter().max_by(|a, b| a.bytes().total_cmp(&b.bytes())).filter(|log| !log.is_blocked)?;
        log.segments.iter().rfind(|segment| segment.end <= log.bytes() - float(bytes)).map(|segment| segment.age)
    }

    /// Adds its future under `limits` to `curve`, without the replica that is `moved` away.
    pub(super) fn add_to(&self, curve: &mut [CurveTotals], limits: SizeLimits, reach: RateReach, moved: Option<&str>) {
        let is_moved = |log: &&ReplicaModel| moved.is_some_and(|name| log.path.ends_with(Path::new(name)));
        let staying = 1.0 - self.logs.iter().filter(is_moved).map(|log| log.write_share).sum::<f64>();
        let horizon = self.rate.horizon(reach);
        for totals in curve.iter_mut().take_while(|_| horizon > 0.0) {
            totals.written += (staying * self.rate.written(totals.time, reach)).min(self.max_written);
        }
        let moments = moments_at(curve.iter().map(|point| point.time), &self.rate, limits, reach);
        let mut effects = LogEffects::new(moments.len());
        for log in self.logs.iter().filter(|log| !is_moved(log)) {
            self.simulate_log(log, &self.rate, limits, log.cleaner_outlook(reach), &moments, &mut effects);
        }
        let mut deleted = 0.0;
        for ((totals, step), peak) in curve.iter_mut().zip(effects.deleted).zip(effects.peaks) {
            deleted += step;
            totals.deleted += deleted;
            totals.written += peak;
        }
    }

    /// Returns the future of each replica at the `times`, if `rate` continues. Other sources have one, without a path.
    pub(super) fn size_forecasts(&self, times: &[f64], rate: &Rate, limits: SizeLimits) -> Vec<SizeForecast<'_>> {
        let written: Vec<f64> =
            times.iter().map(|time| rate.written(*time, RateReach::Sustained).min(self.max_written)).collect();
        if self.logs.is_empty() {
            return vec![SizeForecast { path: None, now: 0.0, bytes: written }];
        }
        let moments = moments_at(times.iter().copied(), rate, limits, RateReach::Sustained);
        let mut futures = Vec::with_capacity(self.logs.len());
        let mut effects = LogEffects::new(times.len());
        for log in &self.logs {
            // The cleaner compacts one log at a time, so `effects.peaks` keeps only the highest peak. Each log is
            // charged the amount by which it raises that.
            let earlier_peaks = effects.peaks.clone();
            effects.deleted.fill(0.0);
            // Expect the cleaner to keep only what it has kept so far, so that no limit is lowered on a mere guess.
            self.simulate_log(log, rate, limits, log.cleaner_outlook(RateReach::Proved), &moments, &mut effects);
            let peaks = effects.peaks.iter().zip(earlier_peaks).map(|(peak, earlier)| peak - earlier);
            let mut bytes = Vec::with_capacity(times.len());
            let mut kept = log.allocated;
            for ((deleted, written), peak) in effects.deleted.iter().zip(&written).zip(peaks) {
                kept -= deleted;
                bytes.push(kept + log.write_share * written + peak);
            }
            futures.push(SizeForecast { path: Some(&log.path), now: log.allocated, bytes });
        }
        futures
    }

    /// Checks whether its curve has the peaks of the cleaner's runs.
    pub(super) fn has_cleaner_runs(&self) -> bool {
        self.logs.iter().any(|log| log.compaction.is_some())
    }

    /// Adds to `effects` what retention and the cleaner do to `log`.
    fn simulate_log(
        &self,
        log: &ReplicaModel,
        rate: &Rate,
        limits: SizeLimits,
        cleaning: CleanerOutlook,
        moments: &[RetentionProgress],
        effects: &mut LogEffects,
    ) {
        if moments.is_empty() {
            return;
        }
        let bytes_per_s = log.write_share * rate.newer_than(f64::MAX);
        if limits.is_compacted
            && let Some(compaction) = cleaning.on_schedule
        {
            let runs = log.cleaner_runs(compaction, cleaning.kept, limits, bytes_per_s);
            let has_retention = limits.ms.is_some() || limits.bytes.is_some();
            log.add_runs(runs, has_retention, moments, effects);
            if !has_retention {
                return;
            }
        }
        let delay = float(limits.delay_ms) / 1000.0;
        let kept_s = if log.is_blocked { f64::MAX } else { seconds_until_removal(limits) };
        let retention = Retention { log, limits, kept_s, bytes_per_s, kept_by_cleaner: cleaning.kept };
        // A segment that is already past a limit is deleted only after `delay`. The size limit has seen the log as it
        // was that long ago, so `checked` is negative.
        let checked = rate.written(-delay, RateReach::Sustained);
        let present =
            RetentionProgress { time: 0.0, checked, expired: f64::MIN, written: 0.0, before_delete_delay: 0.0 };
        let is_overdue = log.segments.first().is_some_and(|segment| retention.is_due(segment, &present));
        // A blocked log stays blocked, unless it gets a new size limit.
        if is_overdue && log.is_blocked && limits.bytes == self.limits.bytes {
            return;
        }
        let first = moments.partition_point(|moment| moment.time <= if is_overdue { delay } else { 0.0 });
        if let Some((moments, steps)) = moments.get(first..).zip(effects.deleted.get_mut(first..)) {
            retention.delete_existing(moments, steps);
            retention.delete_future(moments, steps);
        }
    }
}

/// The size of one replica over time.
pub(super) struct SizeForecast<'a> {
    pub(super) path: Option<&'a Path>,
    pub(super) now: f64,
    pub(super) bytes: Vec<f64>,
}

/// Expects the cleaner to keep only its usual share of a topic with a small key set. A mostly intact newest cleaned
/// segment then suggests no new keys: the key set may just be as large as a segment.
fn expect_no_new_keys_if_small(logs: &mut [ReplicaModel], volume_bytes: u64) {
    let cleaned: f64 = logs.iter().filter_map(|log| log.compaction).map(|compaction| compaction.cleaned_bytes).sum();
    if cleaned < float(volume_bytes) * SMALL_KEY_SET {
        for compaction in logs.iter_mut().filter_map(|log| log.compaction.as_mut()) {
            compaction.kept.at_most = compaction.kept.lasting;
        }
    }
}

/// Returns the seconds from a segment's last record to the removal of its file.
fn seconds_until_removal(limits: SizeLimits) -> f64 {
    limits.ms.map_or(f64::MAX, |ms| float(ms.saturating_add(limits.delay_ms)) / 1000.0)
}

/// Returns the moment for each of the `times`, or none if the topic has neither retention nor compaction.
fn moments_at(
    times: impl Iterator<Item = f64>,
    rate: &Rate,
    limits: SizeLimits,
    reach: RateReach,
) -> Vec<RetentionProgress> {
    let has_size_limit = limits.bytes.is_some() || limits.is_compacted;
    if limits.ms.is_none() && !has_size_limit {
        return Vec::new();
    }
    let horizon = rate.horizon(reach);
    let kept = seconds_until_removal(limits);
    let checked =
        |time: f64| if has_size_limit { rate.written(time - float(limits.delay_ms) / 1000.0, reach) } else { 0.0 };
    let moment = |time: f64| {
        // Nothing is known beyond the horizon, so what was written until then stays.
        let expired = time.min(horizon) - kept;
        let expired = if expired > 0.0 { rate.written(expired, reach) } else { f64::MIN };
        let mut moment =
            RetentionProgress { time, checked: checked(time), expired, written: 0.0, before_delete_delay: 0.0 };
        if limits.is_compacted {
            // Only future runs of the cleaner count. The copy of an earlier one is already part of the usage.
            let since_now = |time: f64| if time > 0.0 { rate.written(time, reach) } else { f64::MIN };
            moment.written = since_now(time);
            moment.before_delete_delay = since_now(time - float(limits.cleaner.delete_delay_ms) / 1000.0);
        }
        moment
    };
    times.map(moment).collect()
}

/// Adds up the `traces` of `replicas` over their average span, weighted by bytes. A shorter trace of a trimmed replica
/// or of a leader lacks older writes, so it is first extended back at its average rate.
fn sum_traces(traces: &mut [Trace], replicas: &[&ReplicaLoad]) -> Trace {
    let weighted = traces.iter().map(|trace| trace.span() * trace.bytes_within(trace.span())).sum::<f64>();
    let span = weighted / traces.iter().map(|trace| trace.bytes_within(trace.span())).sum::<f64>().max(1.0);
    for (trace, replica) in traces.iter_mut().zip(replicas) {
        if replica.is_trimmed() || replica.leader_trace.is_some() {
            trace.extend_to(span);
        }
    }
    Trace::sum(traces, span)
}

/// Simulates retention for one log. `steps` has one entry for each moment: the bytes deleted since the one before.
struct Retention<'a> {
    log: &'a ReplicaModel,
    limits: SizeLimits,
    /// The seconds from a segment's last record to the removal of its file.
    kept_s: f64,
    bytes_per_s: f64,
    /// The share of the new writes that compaction leaves.
    kept_by_cleaner: f64,
}

impl Retention<'_> {
    /// Returns how many bytes from the start of the log are beyond the size limit.
    fn excess(&self, moment: &RetentionProgress) -> f64 {
        match self.limits.bytes {
            Some(limit) => self.log.bytes() + self.log.write_share * moment.checked - float(limit),
            None => f64::MIN,
        }
    }

    fn is_due(&self, segment: &SourceSegment, moment: &RetentionProgress) -> bool {
        segment.age + moment.time >= self.kept_s || segment.end <= self.excess(moment)
    }

    /// Adds each segment that is on disk now to the step of the first moment at which a limit deletes it.
    fn delete_existing(&self, moments: &[RetentionProgress], steps: &mut [f64]) {
        // The active segment expires only if it is no longer written.
        let count = self.log.segments.len().saturating_sub(usize::from(self.bytes_per_s > 0.0));
        let mut left = self.log.segments.get(..count).unwrap_or_default();
        let mut deleted = 0.0;
        while let Some(oldest) = left.first() {
            let at = moments.partition_point(|moment| !self.is_due(oldest, moment));
            let Some((moment, step)) = moments.get(at).zip(steps.get_mut(at)) else { return };
            let (due, rest) = left.split_at(left.partition_point(|segment| self.is_due(segment, moment)).max(1));
            let end = due.last().map_or(deleted, |segment| segment.end);
            *step += end - deleted;
            left = rest;
            deleted = end;
        }
    }

    /// Deletes the active segment and those after it. The cleaner is taken to compact each one when it is closed.
    fn delete_future(&self, moments: &[RetentionProgress], steps: &mut [f64]) {
        if self.bytes_per_s <= 0.0 {
            return;
        }
        let Self { log, limits, .. } = *self;
        let bytes = log.bytes();
        let active = log.active_bytes();
        let (until_roll, segment_size) = log.roll_sizes(limits, self.bytes_per_s);
        let mut deleted = 0.0;
        for (moment, step) in moments.iter().zip(steps) {
            // `removed` counts the future bytes of which retention or the cleaner could have freed the space by now.
            let mut removed = if log.is_blocked { f64::MIN } else { moment.expired };
            if limits.is_compacted {
                removed = self.kept_by_cleaner * removed.max(0.0) + (1.0 - self.kept_by_cleaner) * moment.checked;
            }
            let removed = (log.write_share * removed).max(self.excess(moment) - bytes);
            let after_roll = removed - until_roll;
            // Kafka deletes only whole segments.
            if after_roll >= 0.0 {
                let end = active + until_roll + (after_roll / segment_size).floor() * segment_size;
                let end = if limits.is_compacted { end.min(removed) } else { end };
                *step += end - deleted;
                deleted = end;
            }
        }
    }
}

/// Returns the recent rate if the writes have fallen far below `rate`, which assumes that they will resume. Far below
/// means under a quarter in the last minute, or under half in the last ten minutes or the last hour.
fn rate_in_pause(trace: &Trace, rate: &Rate) -> Option<f64> {
    // Also look at the last seconds, or a flood that has just begun would pass for a pause.
    let last_minute = trace.rate(0.0..RATE_WINDOW).max(trace.rate(0.0..BRIEF_PAUSE));
    // Older samples are thinned out, and their gaps would pass for usual pauses.
    let sampled = Trace::sum(std::slice::from_ref(trace), trace.span().min(MAX_RECENT));
    let recent = last_minute.min(Rate::with_max_pause(&sampled, BRIEF_PAUSE).newer_than(f64::MAX));
    if recent < rate.sustained() / 4.0 {
        return Some(recent);
    }
    // The longer windows may hold an outage, after which the writes have come back.
    if last_minute > rate.sustained() * 0.75 {
        return None;
    }
    let windows = [OUTAGE_PAUSE, HOUR].into_iter().filter(|window| *window < rate.basis_seconds() / 4.0);
    windows.map(|window| trace.rate(0.0..window)).find(|recent| *recent < rate.sustained() / 2.0)
}

/// Returns the rate of producers that `quota` holds back. They write in rare bursts, and go on as long as it lasts.
///
/// Kafka gives the quota to each client id on each broker, so only the writes since then show what it allows.
fn rate_under_quota(trace: &Trace, rate: &Rate, quota: Quota, now: Timestamp) -> Option<Rate> {
    let demand = Rate::with_max_pause(trace, QUOTA_PAUSE).sustained();
    let allowed = float(quota.bytes_per_s);
    // The quota does not hold back a topic that writes this far below it.
    if demand < allowed / 4.0 {
        return None;
    }
    let elapsed = age(quota.since, now);
    let measured = if elapsed >= float(QUOTA_EFFECT_SECONDS) {
        trace.rate(0.0..(elapsed - QUOTA_SLACK).min(RATE_WINDOW))
    } else {
        rate.sustained()
    };
    Some(Rate::fixed(measured.max(demand.min(allowed))))
}

/// Returns the topic's settings. If they are unknown, an active topic that has lost its first segments is taken to have
/// the age of its oldest segment as its time limit.
pub(super) fn limits_of(replicas: &[&ReplicaLoad], until: Timestamp) -> SizeLimits {
    replicas.iter().find_map(|replica| replica.limits).unwrap_or_else(|| {
        let kept = |replica: &&ReplicaLoad| {
            let oldest = age(replica.segments.first()?.written_at, until);
            (replica.is_trimmed() && age(replica.written_at()?, until) < oldest / 2.0).then(|| whole(oldest * 1000.0))
        };
        SizeLimits { ms: replicas.iter().filter_map(kept).max(), ..SizeLimits::NONE }
    })
}

/// Returns the net growth of a replica in the last day. One that is being copied or is at its size limit has none. If a
/// time limit has trimmed it, the deleted bytes are estimated from the rate at which its oldest records were written.
pub(super) fn growth_in_last_day(replica: &ReplicaLoad, trace: &Trace, limits: SizeLimits, until: Timestamp) -> f64 {
    let cleaned = replica.cleaner_progress.map(|_| replica.trace(until));
    let trace = cleaned.as_ref().unwrap_or(trace);
    let span = trace.span();
    // A limit that was just set has not deleted anything yet.
    let is_at_limit = limits.bytes.is_some_and(|limit| replica.log_bytes() >= limit)
        && replica.is_trimmed()
        && !replica.is_overdue(until);
    let spans_half_of_retention = limits.ms.is_some_and(|ms| span >= float(ms) / 2000.0);
    if replica.is_copying() || is_at_limit {
        0.0
    } else if replica.is_trimmed() && spans_half_of_retention {
        let window = DAY.min(span / 2.0);
        (trace.bytes_within(window) - trace.rate(span - window..span) * window).max(0.0)
    } else if span < DAY && replica.written_at().is_some_and(|at| age(at, until) < DAY) {
        float(replica.log_bytes())
    } else {
        trace.bytes_within(DAY)
    }
}
