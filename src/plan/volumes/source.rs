//! Projects one *source* of a volume's usage (a topic, a replica copy or other files): what it writes, and which whole
//! segments retention deletes. A *trace* is its past growth, and a *moment* is one future time of the volume's curve. A
//! *copy* is a follower's catch-up or a move between log dirs. `limits` are always a topic's retention and segment
//! settings, and `reach` decides whether a rate continues forever or only as long as its history supports.

use std::path::Path;

use super::growth::MAX_RECENT;
use super::projection::{BURST_DIVISOR, CurveTotals, DelayedDeletion};
use super::rate::{BRIEF_PAUSE, DAY, HOUR, MIN_PAUSE, Rate, RateReach, Trace, age, float, whole};
use super::source_log::{Cleaning, Log, LogEffects, Moment, SourceSegment};
use super::{QUOTA_EFFECT_SECONDS, Quota, ReplicaLoad, SizeLimits, UsageCause, VolumeLoad};
use crate::terms::Timestamp;

/// A quota can pause a client for this many seconds after one large request.
const QUOTA_PAUSE: f64 = 100.0;
/// The last write of a paused client can be this many seconds before the quota.
const QUOTA_SLACK: f64 = 5.0;
/// A full disk can stop a topic this many seconds before the last write to its volume.
const OUTAGE_PAUSE: f64 = 600.0;
/// A copy's rate is the average of this many seconds.
const COPY_WINDOW: f64 = 60.0;
/// A mostly intact newest cleaned segment may just mean that the key set is as large as a segment. It suggests new keys
/// only in a topic whose cleaned part takes this share of the volume.
const SMALL_KEY_SET: f64 = 0.1;

/// The replicas of a topic, the copies of one kind, or other files.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct UsageSource {
    pub(super) cause: UsageCause,
    pub(super) rate: Rate,
    /// The long-term rate, without bursts. `rate` is the current one.
    pub(super) lasting: Rate,
    /// The rate just before the quota that holds it back now.
    pub(super) before_quota: Option<f64>,
    /// While its writes pause, this is the long-term rate in case they do not resume. Otherwise it is `None`.
    pub(super) if_ended: Option<Rate>,
    /// The bytes that it has written above its usual rate, since that jumped.
    pub(super) jump_bytes: f64,
    /// Whether its rate is far above the usual one, and more than a burst.
    pub(super) has_jumped: bool,
    pub(super) limits: SizeLimits,
    /// The bytes after which a copy ends.
    end: f64,
    logs: Vec<Log>,
    /// Its growth in the last day, beyond what retention deleted.
    pub(super) grown: f64,
}

impl UsageSource {
    pub(super) fn new(cause: UsageCause, rate: Rate) -> Self {
        Self {
            cause,
            lasting: rate.clone(),
            rate,
            before_quota: None,
            if_ended: None,
            jump_bytes: 0.0,
            has_jumped: false,
            limits: SizeLimits::NONE,
            end: f64::MAX,
            logs: Vec::new(),
            grown: 0.0,
        }
    }

    /// Returns the source for the bytes that `replicas` have yet to copy. Without a rate, they get an hour for that.
    pub(super) fn of_copy(cause: UsageCause, replicas: &[&ReplicaLoad], until: Timestamp) -> Self {
        let end = float(replicas.iter().map(|replica| replica.incoming).sum());
        let traces = replicas.iter().map(|replica| replica.trace(until));
        let rate: f64 = traces.map(|trace| trace.rate(0.0..trace.span().min(COPY_WINDOW))).sum();
        Self { end, ..Self::new(cause, Rate::known(if rate > 0.0 { rate } else { end / HOUR })) }
    }

    /// Returns the source for the producers' writes to a topic, with its rate at the time `until`. The rate comes from
    /// the leaders if they were asked and otherwise from the files, and is corrected for an outage and for a quota.
    pub(super) fn of_topic(cause: UsageCause, replicas: &[&ReplicaLoad], load: &VolumeLoad, until: Timestamp) -> Self {
        let own = |replica: &&ReplicaLoad| {
            if replica.is_copying() { Trace::new([]) } else { replica.trace_before_cleaning(until) }
        };
        let mut traces: Vec<Trace> = replicas.iter().map(own).collect();
        let limits = limits_of(replicas, until);
        let grown = replicas.iter().zip(&traces).map(|(replica, trace)| grown(replica, trace, limits, until)).sum();
        let limits = replicas.iter().find_map(|replica| replica.new_limits).unwrap_or(limits);
        if let Some(started) = load.started {
            let min_bytes = float(load.space.total / BURST_DIVISOR / replicas.len().max(1) as u64);
            for trace in &mut traces {
                trace.fill_outage(age(started, until), min_bytes);
            }
        }
        // The leaders show the rate now, and the files show that of the last days.
        let has_leader = replicas.iter().any(|replica| replica.leader.is_some());
        let of_files = has_leader.then(|| sum_of(&mut traces.clone(), replicas)).filter(|sum| sum.span() > 0.0);
        for (trace, replica) in traces.iter_mut().zip(replicas) {
            if let Some(leader) = &replica.leader {
                trace.clone_from(leader);
            }
        }
        let sum = sum_of(&mut traces, replicas);
        let is_current = load.is_served || replicas.iter().all(|replica| replica.leader.is_some());
        // A burst before a stop, such as the fetches of a startup that failed, does not go on after the next start.
        let rate = if is_current { Rate::current(&sum) } else { Rate::of(&sum, OUTAGE_PAUSE).without_bursts() };
        // Split the topic's writes among its replicas by their bytes in the period that the rate was measured in.
        let basis = sum.idle() + rate.basis().max(MIN_PAUSE);
        let all = traces.iter().map(|trace| trace.within(basis)).sum::<f64>().max(1.0);
        let log = |(replica, trace): (&&ReplicaLoad, &Trace)| {
            let mut log = Log::of(replica, limits, trace.within(basis) / all, load);
            log.note_compaction(replica, limits, rate.sustained(), age(until, load.now));
            log
        };
        let mut logs: Vec<Log> = replicas.iter().zip(&traces).map(log).collect();
        let cleaned: f64 =
            logs.iter().filter_map(|log| log.compaction).map(|compaction| compaction.cleaned_bytes).sum();
        if cleaned < float(load.space.total) * SMALL_KEY_SET {
            for compaction in logs.iter_mut().filter_map(|log| log.compaction.as_mut()) {
                compaction.kept.at_most = compaction.kept.lasting;
            }
        }
        // A topic that had stopped before the quota was set was not stopped by it.
        let quota = load
            .quota
            .filter(|quota| quota.first_set > load.now || sum.idle() < age(quota.first_set, load.now) + QUOTA_SLACK);
        let slowed = quota.and_then(|quota| held_back(&sum, &rate, quota, load.now));
        let before_quota = if slowed.is_some()
            && let Some(quota) = quota
        {
            let since = age(quota.first_set, load.now);
            Some(sum.rate(since..sum.span().clamp(since, since + COPY_WINDOW)).max(sum.rate(0.0..COPY_WINDOW)))
        } else {
            None
        };
        let mut rate = slowed.unwrap_or(rate);
        if cause.topic().is_some_and(|topic| load.cleaned_up.contains(topic)) {
            rate.prolong();
        }
        let history = of_files.as_ref().unwrap_or(&sum);
        let in_pause = if is_current && before_quota.is_none() { rate_in_pause(&sum, &rate) } else { None };
        Self {
            lasting: Rate::lasting(history, &rate),
            if_ended: in_pause.map(|recent| Rate::lasting(history, &Rate::known(recent))),
            jump_bytes: rate.bytes_of_jump(&sum),
            before_quota,
            limits,
            logs,
            grown,
            ..Self::new(cause, rate)
        }
    }

    /// Returns its rate before a quota slowed it, if that rate had jumped or was more than twice the present one.
    pub(super) fn rate_without_quota(&self) -> Option<f64> {
        self.before_quota.filter(|before| self.has_jumped || *before > 2.0 * self.rate.sustained())
    }

    /// Checks whether it is a catch-up that has bytes left to fetch.
    pub(super) fn is_fetching(&self) -> bool {
        self.cause == UsageCause::CatchUp && self.end > 0.0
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

    /// Returns the size of its largest replica.
    pub(super) fn largest(&self) -> f64 {
        self.logs.iter().map(Log::bytes).fold(0.0, f64::max)
    }

    /// Returns the most bytes that one of its replicas has after its oldest segment.
    pub(super) fn most_after_oldest(&self) -> f64 {
        let newer = |log: &Log| log.bytes() - log.segments.first().map_or(0.0, |oldest| oldest.end);
        self.logs.iter().map(newer).fold(0.0, f64::max)
    }

    pub(super) fn has_oversized_segment(&self, limits: SizeLimits) -> bool {
        self.logs.iter().any(|log| log.oversized_end(limits).is_some())
    }

    /// Returns what its size limit has yet to delete of oversized segments, in the logs that are being written.
    pub(super) fn delayed_deletions(&self) -> impl Iterator<Item = DelayedDeletion> {
        self.logs.iter().filter(|log| log.share > 0.0 && !log.is_blocked).filter_map(|log| {
            let end = log.oversized_end(self.limits)?;
            let after_writes = self.limits.bytes?.saturating_sub(whole(log.bytes() - end));
            Some(DelayedDeletion { bytes: whole(end), after_writes })
        })
    }

    pub(super) fn bytes(&self) -> f64 {
        self.logs.iter().map(Log::bytes).sum()
    }

    pub(super) fn partitions(&self) -> u64 {
        self.logs.len() as u64
    }

    /// Returns the age of its oldest record in seconds.
    pub(super) fn age(&self) -> f64 {
        self.logs.iter().map(|log| log.age).fold(0.0, f64::max)
    }

    /// Returns the seconds of records that its busiest replica holds in `bytes`, at its rate without a quota.
    pub(super) fn seconds_in(&self, bytes: u64) -> Option<f64> {
        let rate = self.rate_without_quota().unwrap_or(self.rate.sustained())
            * self.logs.iter().map(|log| log.share).fold(0.0, f64::max);
        (rate > 0.0).then(|| float(bytes) / rate)
    }

    /// Returns the age of the oldest segment that a size limit of `bytes` keeps of its largest replica.
    pub(super) fn age_of_newest(&self, bytes: u64) -> Option<f64> {
        let log = self.logs.iter().max_by(|a, b| a.bytes().total_cmp(&b.bytes())).filter(|log| !log.is_blocked)?;
        log.segments.iter().rfind(|segment| segment.end <= log.bytes() - float(bytes)).map(|segment| segment.age)
    }

    /// Adds its future under `limits` to `curve`, without the replica that is `moved` away.
    pub(super) fn add_to(&self, curve: &mut [CurveTotals], limits: SizeLimits, reach: RateReach, moved: Option<&str>) {
        let is_moved = |log: &&Log| moved.is_some_and(|name| log.path.ends_with(Path::new(name)));
        let staying = 1.0 - self.logs.iter().filter(is_moved).map(|log| log.share).sum::<f64>();
        let horizon = self.rate.horizon(reach);
        for totals in curve.iter_mut().take_while(|_| horizon > 0.0) {
            totals.written += (staying * self.rate.written(totals.time, reach)).min(self.end);
        }
        let moments = moments(curve.iter().map(|point| point.time), &self.rate, limits, reach);
        let mut effects = LogEffects::new(moments.len());
        for log in self.logs.iter().filter(|log| !is_moved(log)) {
            self.delete_from(log, &self.rate, limits, log.cleaning(reach), &moments, &mut effects);
        }
        let mut deleted = 0.0;
        for ((totals, step), peak) in curve.iter_mut().zip(effects.deleted).zip(effects.peaks) {
            deleted += step;
            totals.deleted += deleted;
            totals.written += peak;
        }
    }

    /// Returns the future of each replica at the `times`, if `rate` continues. Other sources have one, without a path.
    pub(super) fn futures(&self, times: &[f64], rate: &Rate, limits: SizeLimits) -> Vec<Future<'_>> {
        let written: Vec<f64> =
            times.iter().map(|time| rate.written(*time, RateReach::Sustained).min(self.end)).collect();
        if self.logs.is_empty() {
            return vec![Future { path: None, now: 0.0, bytes: written }];
        }
        let moments = moments(times.iter().copied(), rate, limits, RateReach::Sustained);
        let mut futures = Vec::with_capacity(self.logs.len());
        let mut effects = LogEffects::new(times.len());
        for log in &self.logs {
            // The peaks of all logs add up to the highest one.
            let earlier_peaks = effects.peaks.clone();
            effects.deleted.fill(0.0);
            // Expect the cleaner to keep only what it has kept so far, so that no limit is lowered on a mere guess.
            self.delete_from(log, rate, limits, log.cleaning(RateReach::Proved), &moments, &mut effects);
            let peaks = effects.peaks.iter().zip(earlier_peaks).map(|(peak, earlier)| peak - earlier);
            let mut bytes = Vec::with_capacity(times.len());
            let mut kept = log.allocated;
            for ((deleted, written), peak) in effects.deleted.iter().zip(&written).zip(peaks) {
                kept -= deleted;
                bytes.push(kept + log.share * written + peak);
            }
            futures.push(Future { path: Some(&log.path), now: log.allocated, bytes });
        }
        futures
    }

    /// Checks whether its curve has the peaks of the cleaner's runs.
    pub(super) fn has_cleaner_runs(&self) -> bool {
        self.logs.iter().any(|log| log.compaction.is_some())
    }

    /// Adds to `effects` what retention and the cleaner do to `log`.
    fn delete_from(
        &self,
        log: &Log,
        rate: &Rate,
        limits: SizeLimits,
        cleaning: Cleaning,
        moments: &[Moment],
        effects: &mut LogEffects,
    ) {
        if moments.is_empty() {
            return;
        }
        let bytes_per_s = log.share * rate.newer_than(f64::MAX);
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
        let kept = if log.is_blocked { f64::MAX } else { kept_seconds(limits) };
        let retention = Retention { log, limits, kept, rate: bytes_per_s, kept_by_cleaner: cleaning.kept };
        // What is overdue now waits for the next retention check.
        let checked = rate.written(-delay, RateReach::Sustained);
        let present = Moment { time: 0.0, checked, expired: f64::MIN, written: 0.0, settled: 0.0 };
        let is_overdue = log.segments.first().is_some_and(|segment| retention.is_due(segment, &present));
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
pub(super) struct Future<'a> {
    pub(super) path: Option<&'a Path>,
    pub(super) now: f64,
    pub(super) bytes: Vec<f64>,
}

/// Returns the seconds from a segment's last record to the removal of its file.
fn kept_seconds(limits: SizeLimits) -> f64 {
    limits.ms.map_or(f64::MAX, |ms| float(ms.saturating_add(limits.delay_ms)) / 1000.0)
}

/// Returns a moment for each of the `times`. There are none if nothing is ever deleted.
fn moments(times: impl Iterator<Item = f64>, rate: &Rate, limits: SizeLimits, reach: RateReach) -> Vec<Moment> {
    let has_size_limit = limits.bytes.is_some() || limits.is_compacted;
    if limits.ms.is_none() && !has_size_limit {
        return Vec::new();
    }
    let horizon = rate.horizon(reach);
    let kept = kept_seconds(limits);
    let checked =
        |time: f64| if has_size_limit { rate.written(time - float(limits.delay_ms) / 1000.0, reach) } else { 0.0 };
    let moment = |time: f64| {
        // Nothing is known beyond the horizon, so what was written until then stays.
        let expired = time.min(horizon) - kept;
        let expired = if expired > 0.0 { rate.written(expired, reach) } else { f64::MIN };
        let mut moment = Moment { time, checked: checked(time), expired, written: 0.0, settled: 0.0 };
        if limits.is_compacted {
            // No run has begun in the past, or it would show on the volume.
            let since_now = |time: f64| if time > 0.0 { rate.written(time, reach) } else { f64::MIN };
            moment.written = since_now(time);
            moment.settled = since_now(time - float(limits.cleaner.delete_delay_ms) / 1000.0);
        }
        moment
    };
    times.map(moment).collect()
}

/// Adds up the `traces` of `replicas`. The older writes of one whose history was deleted would otherwise be missing.
fn sum_of(traces: &mut [Trace], replicas: &[&ReplicaLoad]) -> Trace {
    let weighted = traces.iter().map(|trace| trace.span() * trace.within(trace.span())).sum::<f64>();
    let span = weighted / traces.iter().map(|trace| trace.within(trace.span())).sum::<f64>().max(1.0);
    for (trace, replica) in traces.iter_mut().zip(replicas) {
        if replica.is_trimmed() || replica.leader.is_some() {
            trace.extend_to(span);
        }
    }
    Trace::sum(traces, span)
}

/// Simulates retention for one log. `steps` has one entry for each moment: the bytes deleted since the one before.
struct Retention<'a> {
    log: &'a Log,
    limits: SizeLimits,
    /// The seconds from a segment's last record to the removal of its file.
    kept: f64,
    rate: f64,
    /// The share of the new writes that compaction leaves.
    kept_by_cleaner: f64,
}

impl Retention<'_> {
    /// Returns how many bytes from the start of the log are beyond the size limit.
    fn excess(&self, moment: &Moment) -> f64 {
        match self.limits.bytes {
            Some(limit) => self.log.bytes() + self.log.share * moment.checked - float(limit),
            None => f64::MIN,
        }
    }

    fn is_due(&self, segment: &SourceSegment, moment: &Moment) -> bool {
        segment.age + moment.time >= self.kept || segment.end <= self.excess(moment)
    }

    /// Adds each segment that is on disk now to the step of the first moment at which a limit deletes it.
    fn delete_existing(&self, moments: &[Moment], steps: &mut [f64]) {
        // The active segment expires only if it is no longer written.
        let count = self.log.segments.len().saturating_sub(usize::from(self.rate > 0.0));
        let mut left = self.log.segments.get(..count).unwrap_or_default();
        let mut deleted = 0.0;
        while let Some(oldest) = left.first() {
            let at = moments.partition_point(|moment| !self.is_due(oldest, moment));
            let Some((moment, step)) = moments.get(at).zip(steps.get_mut(at)) else { return };
            let (due, rest) = left.split_at(left.partition_point(|segment| self.is_due(segment, moment)).max(1));
            let end = due.last().map_or(deleted, |segment| segment.end);
            *step += end - deleted;
            (left, deleted) = (rest, end);
        }
    }

    /// Deletes the active segment and those after it. The cleaner is taken to compact each one when it is closed.
    fn delete_future(&self, moments: &[Moment], steps: &mut [f64]) {
        if self.rate <= 0.0 {
            return;
        }
        let log = self.log;
        let limits = self.limits;
        let bytes = self.log.bytes();
        let active = log.active_bytes();
        let (until_roll, size) = log.rolls(limits, self.rate);
        let mut deleted = 0.0;
        for (moment, step) in moments.iter().zip(steps) {
            let mut removed = if log.is_blocked { f64::MIN } else { moment.expired };
            if limits.is_compacted {
                removed = self.kept_by_cleaner * removed.max(0.0) + (1.0 - self.kept_by_cleaner) * moment.checked;
            }
            let removed = (log.share * removed).max(self.excess(moment) - bytes);
            let beyond = removed - until_roll;
            if beyond >= 0.0 {
                let end = active + until_roll + (beyond / size).floor() * size;
                let end = if limits.is_compacted { end.min(removed) } else { end };
                *step += end - deleted;
                deleted = end;
            }
        }
    }
}

/// Returns the recent rate if the writes have fallen far below `rate`, which assumes that they will resume.
fn rate_in_pause(trace: &Trace, rate: &Rate) -> Option<f64> {
    // The average of a minute is also far below a flood that has just begun.
    let last_minute = trace.rate(0.0..COPY_WINDOW).max(trace.rate(0.0..BRIEF_PAUSE));
    // Older samples are thinned out, and their gaps would pass for usual pauses.
    let sampled = Trace::sum(std::slice::from_ref(trace), trace.span().min(MAX_RECENT));
    let recent = last_minute.min(Rate::of(&sampled, BRIEF_PAUSE).newer_than(f64::MAX));
    if recent < rate.sustained() / 4.0 {
        return Some(recent);
    }
    // The longer windows may hold an outage, after which the writes have come back.
    if last_minute > rate.sustained() * 0.75 {
        return None;
    }
    let windows = [OUTAGE_PAUSE, HOUR].into_iter().filter(|window| *window < rate.basis() / 4.0);
    windows.map(|window| trace.rate(0.0..window)).find(|recent| *recent < rate.sustained() / 2.0)
}

/// Returns the rate of producers that `quota` holds back. They write in rare bursts, and go on as long as it lasts.
///
/// Kafka gives the quota to each client id on each broker, so only the writes since then show what it allows.
fn held_back(trace: &Trace, rate: &Rate, quota: Quota, now: Timestamp) -> Option<Rate> {
    let wanted = Rate::of(trace, QUOTA_PAUSE).sustained();
    let allowed = float(quota.bytes_per_s);
    if wanted < allowed / 4.0 {
        return None;
    }
    let elapsed = age(quota.since, now);
    let measured = if elapsed >= float(QUOTA_EFFECT_SECONDS) {
        trace.rate(0.0..(elapsed - QUOTA_SLACK).min(COPY_WINDOW))
    } else {
        rate.sustained()
    };
    Some(Rate::known(measured.max(wanted.min(allowed))))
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

/// Returns the growth of a replica in the last day. A time limit has deleted at about the rate of its oldest records.
pub(super) fn grown(replica: &ReplicaLoad, trace: &Trace, limits: SizeLimits, until: Timestamp) -> f64 {
    let cleaned = replica.cleaned.map(|_| replica.trace(until));
    let trace = cleaned.as_ref().unwrap_or(trace);
    let span = trace.span();
    // A limit that was just set has not deleted anything yet.
    let is_at_limit = limits.bytes.is_some_and(|limit| replica.log_bytes() >= limit)
        && replica.is_trimmed()
        && !replica.is_overdue(until);
    if replica.is_copying() || is_at_limit {
        0.0
    } else if replica.is_trimmed() && limits.ms.is_some_and(|ms| span >= float(ms) / 2000.0) {
        let window = DAY.min(span / 2.0);
        (trace.within(window) - trace.rate(span - window..span) * window).max(0.0)
    } else if span < DAY && replica.written_at().is_some_and(|at| age(at, until) < DAY) {
        float(replica.log_bytes())
    } else {
        trace.within(DAY)
    }
}
