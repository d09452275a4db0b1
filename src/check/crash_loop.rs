//! Detects crash loops, predicts a kill of the current startup, and compares waiting with an offline recovery.
//!
//! A *limit* here is whatever kills a slow startup: a systemd timeout, a Kubernetes probe or a lack of memory. Kafka
//! then begins its log recovery again. An *offline recovery* is `krescue recover` on the stopped broker.

use crate::format::quantity::{duration_text, plural_text};
use crate::observe::server_log::{StartupEnd, StartupPhase};
use crate::observe::{StartupAttempt, StartupHistory, StartupReport, TimeEstimate};
use crate::plan::preflight::ASSUMED_RATES;
use crate::terms::{CommandLine, Timestamp, shell};

const LABEL: &str = "CRASH LOOP: ";
const MIN_LOOP_FAILURES: usize = 2;
/// The recommended limit, as a multiple of the startup time.
const LIMIT_FACTOR: u64 = 2;
/// The assumed seconds for a shutdown plus a startup that recovers nothing.
const RESTART_S: u64 = 60;
/// Startups whose durations differ by at most this percentage were killed by the same limit.
const TOLERANCE_PERCENT: i64 = 25;
/// The ms that a JVM may take to log its first line.
const JVM_START_MS: u64 = 10_000;
const MORE_MEMORY: &str = "the memory limit (MemoryMax=, resources.limits.memory), or lower the heap (KAFKA_HEAP_OPTS)";
/// The assumed read rate of a log dir's disk, in bytes per second.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a whole, positive constant")]
const DISK_RATE: u64 = ASSUMED_RATES.disk_rate as u64;

#[derive(Debug, Clone, Copy)]
pub(crate) struct ForecastInput<'a> {
    /// The earlier startups and the supervisor.
    pub history: &'a StartupHistory,
    pub began: Option<Timestamp>,
    pub now: Timestamp,
    /// The time that Kafka still needs to load its partitions, if that is known.
    pub time_left: Option<TimeEstimate>,
    /// The seconds that krescue needs to read the same data, and the basis of that estimate.
    pub offline_read_estimate: Option<(u64, ReadRateBasis)>,
}

impl<'a> ForecastInput<'a> {
    pub(crate) fn of(report: &StartupReport, history: &'a StartupHistory, reads: OfflineReads) -> Self {
        let is_loading = report.phase <= StartupPhase::Loading;
        Self {
            history,
            began: report.began,
            now: report.at,
            time_left: if is_loading { report.progress.and_then(|progress| progress.left) } else { None },
            offline_read_estimate: estimate_offline_seconds(report, reads),
        }
    }

    /// Returns the seconds that Kafka still needs and those of an offline recovery, if a stop ends the outage sooner.
    ///
    /// A stop discards Kafka's progress, so it must win even against the best rate that Kafka has had.
    pub(crate) fn seconds_if_stop_is_faster(&self) -> Option<(u64, u64)> {
        let seconds = |ms: i64| Some(u64::try_from(ms).ok()?.div_ceil(1000));
        let (reading_s, _) = self.offline_read_estimate?;
        let offline = reading_s.saturating_add(RESTART_S);
        let left = self.time_left?;
        (offline < seconds(left.least_ms)?).then_some((seconds(left.likely_ms)?, offline))
    }
}

/// The basis of the estimate for an offline recovery.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReadRateBasis {
    /// krescue has read batches here.
    Measured,
    /// It is at least as fast as the broker.
    BrokerRate,
    /// The broker is CPU-bound, so krescue is assumed to read at the rate of a typical disk.
    UsualDisk,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct StartupForecast {
    /// The crash loop, as a sentence; `None` if there is none.
    pub crash_loop: Option<String>,
    /// The kill that will end this startup at its current rate.
    pub certain_kill: Option<PredictedKill>,
    /// The kill that may end this startup, if the time left is unknown.
    pub possible_kill: Option<PredictedKill>,
    pub advice: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PredictedKill {
    pub at: Timestamp,
    /// What kills the broker, and its limit.
    pub cause: String,
    /// The limit to raise and its new value, as the words that follow "raise".
    pub limit_to_raise: String,
}

/// Returns the forecast for a startup that is in progress or has just ended.
pub(crate) fn forecast(input: &ForecastInput<'_>) -> StartupForecast {
    let kill = certain_kill(input);
    StartupForecast {
        crash_loop: describe_loop(input, kill.as_ref()).map(|text| format!("{LABEL}{text}")),
        advice: advice(input, kill.as_ref()),
        possible_kill: possible_kill(input),
        certain_kill: kill,
    }
}

/// What is known about the reads of an offline recovery.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct OfflineReads {
    /// krescue's read rate on this host, if it was measured.
    pub rate: Option<u64>,
    /// About how many bytes it needs, if it can skip any.
    pub bytes: Option<u64>,
}

/// Returns the forecast for `report`. A possible kill is named only while the partitions are loading.
pub(crate) fn forecast_startup(
    report: &StartupReport,
    history: &StartupHistory,
    reads: OfflineReads,
) -> StartupForecast {
    let forecast = forecast(&ForecastInput::of(report, history, reads));
    if report.phase > StartupPhase::Loading { StartupForecast { possible_kill: None, ..forecast } } else { forecast }
}

/// Describes the crash loop of a broker that is down, after the label CRASH LOOP.
pub(crate) fn labeled_loop_while_down(history: &StartupHistory) -> Option<String> {
    describe_loop_while_down(history).map(|text| format!("{LABEL}{text}"))
}

/// Describes the crash loop of a broker that is down, without the label.
pub(crate) fn describe_loop_while_down(history: &StartupHistory) -> Option<String> {
    let failed = &history.failed;
    let is_loop = failed.len() >= MIN_LOOP_FAILURES;
    is_loop.then(|| format!("{} failed startups in a row, {}", failed.len(), describe_failures(failed)))
}

/// Describes the crash loop that a running startup is part of, without the label.
pub(crate) fn describe_loop_while_starting(report: &StartupReport, history: &StartupHistory) -> Option<String> {
    let input = ForecastInput::of(report, history, OfflineReads::default());
    describe_loop(&input, certain_kill(&input).as_ref())
}

/// Returns how many seconds krescue takes to read what it needs. It reads no faster than a disk-bound broker.
fn estimate_offline_seconds(report: &StartupReport, reads: OfflineReads) -> Option<(u64, ReadRateBasis)> {
    let progress = report.progress?;
    let needed_bytes = reads.bytes.unwrap_or(progress.bytes_total);
    if let Some(rate) = reads.rate {
        return Some((needed_bytes.checked_div(rate)?, ReadRateBasis::Measured));
    }
    let bytes_left = progress.bytes_total.saturating_sub(progress.bytes_done);
    let seconds_left = u64::try_from(progress.left?.likely_ms / 1000).ok()?;
    let at_broker_rate = needed_bytes.checked_div(bytes_left.checked_div(seconds_left)?)?;
    let dirs = report.dirs.iter().filter_map(|dir| dir.progress);
    let at_disk_rate = dirs.map(|dir| dir.bytes_total.min(needed_bytes) / DISK_RATE).max()?;
    if progress.on_processor && at_disk_rate < at_broker_rate {
        return Some((at_disk_rate, ReadRateBasis::UsualDisk));
    }
    Some((at_broker_rate, ReadRateBasis::BrokerRate))
}

/// Returns the kill that will end this startup at its current rate. A limit that is only inferred from earlier kills
/// counts only until the startup has outlived those.
fn certain_kill(input: &ForecastInput<'_>) -> Option<PredictedKill> {
    let began = input.began?;
    let age = input.now.0.saturating_sub(began.0);
    let needed_ms = u64::try_from(age.saturating_add(input.time_left?.likely_ms)).ok()?;
    let limit = startup_limit(input.history, MIN_LOOP_FAILURES).filter(|limit| limit.ms < needed_ms)?;
    // The unit's timeout is read from its configuration. Every other limit is inferred.
    let is_ahead = matches!(limit.setting, LimitSetting::Unit(..)) || may_be_killed_again(input.history, age);
    is_ahead.then(|| kill_by_limit(limit, began, needed_ms))
}

/// Checks whether a startup of `age_ms` can still be killed like the last two. Outliving them shows a raised limit.
pub(crate) fn may_be_killed_again(history: &StartupHistory, age_ms: i64) -> bool {
    let killed_in_load = |attempt: &StartupAttempt| attempt.was_killed() && had_partitions_left(attempt);
    let were_recoveries = history.failed.last_chunk::<2>().is_some_and(|last| last.iter().all(killed_in_load));
    were_recoveries && max_age_at_kill(history).is_some_and(|max_age_ms| age_ms <= max_age_ms)
}

pub(super) fn had_partitions_left(attempt: &StartupAttempt) -> bool {
    let (loaded, total) = attempt.logs;
    loaded < total
}

/// Returns the age in ms by which a startup has ended if the same limit ends it as the last two. The margin is a
/// quarter of their lifetime, plus the start of the JVM.
pub(super) fn max_age_at_kill(history: &StartupHistory) -> Option<i64> {
    let [first, last] = history.failed.last_chunk()?;
    let lived = match last.end {
        // SIGKILL leaves no line in the log, so the time between the last two starts stands in for the lifetime.
        StartupEnd::Killed => last.began?.0.saturating_sub(first.began?.0),
        _ => last.lasted_ms?,
    };
    Some(lived.saturating_add(lived / 4).saturating_add_unsigned(JVM_START_MS))
}

/// Names what keeps killing the log recovery, in full sentences.
pub(crate) fn describe_recovery_kills(history: &StartupHistory) -> Option<String> {
    let Limit { ms, description, .. } = startup_limit(history, MIN_LOOP_FAILURES)?;
    // If the limit is much longer than the last startups lived, it was raised since, or something else ended them.
    let has_killed = ms > 0 && may_be_killed_again(history, i64::try_from(ms).ok()?);
    has_killed.then(|| format!("Log recovery keeps being killed by {description}. Each startup begins it again."))
}

/// Returns the next kill of a startup whose time left is unknown. One earlier kill is enough to infer the limit,
/// because a pod keeps the log of only one earlier container.
fn possible_kill(input: &ForecastInput<'_>) -> Option<PredictedKill> {
    if input.time_left.is_some() {
        return None;
    }
    let began = input.began?;
    let limit = startup_limit(input.history, 1)?;
    // Only the progress of the last startup shows how long a whole one takes.
    let needed_ms = input.history.failed.last().and_then(|last| {
        let lasted = u64::try_from(last.lasted_ms?).ok()?;
        lasted.saturating_mul(100).checked_div(last.percent_loaded()?)
    });
    let needed_ms = needed_ms.unwrap_or(0).max(limit.ms);
    Some(kill_by_limit(limit, began, needed_ms)).filter(|kill| kill.at > input.now)
}

/// Returns when `limit` kills a startup that needs `needed_ms`, and how to raise that limit.
fn kill_by_limit(limit: Limit<'_>, began: Timestamp, needed_ms: u64) -> PredictedKill {
    let minutes = needed_ms.saturating_mul(LIMIT_FACTOR).div_ceil(60_000);
    let limit_to_raise = match limit.setting {
        LimitSetting::Unit(unit, key) => format!(
            "the limit with systemctl edit {unit}: [Service] {key}={minutes}min, then run systemctl daemon-reload. It applies from the next start",
            unit = shell::quote_display(&unit)
        ),
        LimitSetting::Probe => format!(
            "the probe's budget to {minutes} min: startupProbe with periodSeconds: 10 and failureThreshold: {}",
            minutes * 6
        ),
        LimitSetting::Memory => MORE_MEMORY.to_owned(),
        LimitSetting::Unknown => format!(
            "the limit that kills the broker (a pod's startupProbe or a unit's TimeoutStartSec) to more than {minutes} min"
        ),
    };
    PredictedKill { at: Timestamp(began.0.saturating_add_unsigned(limit.ms)), cause: limit.description, limit_to_raise }
}

enum LimitSetting<'a> {
    /// The name of a systemd unit, and the key of its timeout.
    Unit(&'a str, &'static str),
    Probe,
    Memory,
    Unknown,
}

/// A limit on the startup time.
struct Limit<'a> {
    ms: u64,
    description: String,
    setting: LimitSetting<'a>,
}

/// Checks whether out-of-memory kills explain the startups that ended without a message: the broker's cgroup has had
/// such a kill, or the kernel has killed at least one Java process for each of those startups.
pub(super) fn lacks_memory(history: &StartupHistory) -> bool {
    let supervision = &history.supervision;
    let silent_ends = history.failed.iter().filter(|attempt| attempt.end == StartupEnd::Killed).count();
    let cgroup_kills = supervision.cgroup.as_ref().and_then(|cgroup| cgroup.oom_kills);
    silent_ends > 0 && (cgroup_kills > Some(0) || supervision.kills.len() >= silent_ends)
}

/// Returns the systemd unit's timeout. Without one, it infers a limit from the latest killed startups, if `min_kills`
/// of them lasted about equally long.
fn startup_limit(history: &StartupHistory, min_kills: usize) -> Option<Limit<'_>> {
    let supervision = &history.supervision;
    if let Some(unit) = &supervision.unit
        && let Some((ms, key)) = unit.startup_deadline()
    {
        let description = format!("{key}={} of {}", duration_text(ms / 1000), unit.name);
        return Some(Limit { ms, description, setting: LimitSetting::Unit(&unit.name, key) });
    }
    let killed_attempts = history.failed.iter().filter(|attempt| attempt.was_killed());
    let mut ages: Vec<i64> = killed_attempts.filter_map(|attempt| attempt.lasted_ms).rev().collect();
    let newest = *ages.first()?;
    let kill_count = ages.len();
    // Older startups may have ended for another reason.
    let differs = |age: &i64| (age - newest).abs() * 100 > newest.max(*age) * TOLERANCE_PERCENT;
    ages.truncate(ages.iter().position(differs).unwrap_or(kill_count));
    // One kill shows a limit only if it is the only one. Of several, at least two must agree.
    if ages.len() < min_kills.max(kill_count.min(2)) {
        return None;
    }
    let longest = *ages.iter().max()?;
    let ms = u64::try_from(longest).ok()?;
    let age = duration_text(ms / 1000);
    let (who, setting) = if lacks_memory(history) {
        ("lack of memory, which", LimitSetting::Memory)
    } else if supervision.in_pod {
        ("a probe, which", LimitSetting::Probe)
    } else {
        ("a probe or a timeout, which", LimitSetting::Unknown)
    };
    let startups = if ages.len() == 1 { "startup".to_owned() } else { format!("{} startups", ages.len()) };
    Some(Limit { ms, description: format!("{who} ended the previous {startups} after about {age}"), setting })
}

/// Describes the failed startups and the prospects of the current one.
fn describe_loop(input: &ForecastInput<'_>, kill: Option<&PredictedKill>) -> Option<String> {
    let failed = &input.history.failed;
    if failed.len() < MIN_LOOP_FAILURES {
        return None;
    }
    let first = failed.first().and_then(|attempt| attempt.began);
    let last = failed.last().and_then(|attempt| Some(attempt.began?.0 + attempt.lasted_ms?));
    let span = first.zip(last).map(|(first, last)| last - first.0);
    let span_s = span.and_then(|ms| u64::try_from(ms / 1000).ok());
    let within = span_s.map_or_default(|seconds| format!(" in {}", duration_text(seconds)));
    let mut sentence = format!("{} failed startups{within}, {}", failed.len(), describe_failures(failed));
    let supervision = &input.history.supervision;
    if let Some(kills) = supervision.cgroup.as_ref().and_then(|group| group.oom_kills)
        && kills > 0
    {
        sentence = format!("{sentence}. Its cgroup had {} for memory", plural_text(kills, "kill", "kills"));
    }
    let needs = input.began.zip(input.time_left).map(|(began, left)| {
        let ms = input.now.0.saturating_sub(began.0).saturating_add(left.likely_ms);
        duration_text(u64::try_from(ms / 1000).unwrap_or(0))
    });
    sentence = match (kill, needs) {
        (Some(kill), Some(needs)) => {
            format!("{sentence}. This startup needs {needs} and will be killed by {}", kill.cause)
        }
        (None, Some(needs)) => format!("{sentence}. This startup needs about {needs}"),
        _ => sentence,
    };
    if let Some(unit) = &supervision.unit
        && let (Some(burst), Some(ms)) = (unit.burst.filter(|burst| *burst > 0), unit.burst_ms)
    {
        sentence = format!("{sentence}. systemd gives up after {burst} starts in {}", duration_text(ms / 1000));
    }
    Some(sentence)
}

/// Summarizes how the startups ended: `each killed at about 58 %`.
fn describe_failures(failed: &[StartupAttempt]) -> String {
    let killed = failed.iter().filter(|attempt| attempt.was_killed()).count();
    let how = match killed {
        all if all == failed.len() => "each killed".to_owned(),
        0 => "each with an error".to_owned(),
        some => format!("{some} of {} killed", failed.len()),
    };
    let percents: Vec<u64> = failed.iter().filter_map(StartupAttempt::percent_loaded).collect();
    let sum: u64 = percents.iter().sum();
    let how = match sum.checked_div(percents.len() as u64) {
        Some(share) => format!("{how} at about {share} % of its partitions"),
        None => how,
    };
    match failed.last().map(|attempt| &attempt.end) {
        Some(StartupEnd::Died { cause }) => format!("{how} (last failure: {cause})"),
        _ => how,
    }
}

/// Returns the advice: to add memory if the kernel has killed a JVM, and whether to wait or to recover offline. Both
/// are given, because the killed JVM may not have been this broker.
fn advice(input: &ForecastInput<'_>, kill: Option<&PredictedKill>) -> Option<String> {
    let advice = wait_or_recover_advice(input, kill);
    if !lacks_memory(input.history) {
        return advice;
    }
    let advice = advice.map_or_default(|advice| format!(". Otherwise, {advice}"));
    Some(format!(
        "memory: the kernel killed a Java process for lack of memory. If that was this broker, raise {MORE_MEMORY}{advice}"
    ))
}

/// Returns whether to wait or to recover offline, with what was assumed for it.
fn wait_or_recover_advice(input: &ForecastInput<'_>, kill: Option<&PredictedKill>) -> Option<String> {
    let advice = describe_faster_option(input, kill)?;
    let basis = match input.offline_read_estimate {
        None => return Some(advice),
        Some((_, ReadRateBasis::Measured)) => String::new(),
        Some((_, ReadRateBasis::BrokerRate)) => "the broker's own read rate, ".to_owned(),
        Some((_, ReadRateBasis::UsualDisk)) => {
            format!("{} MB/s per log dir, because the broker is CPU-bound, and ", DISK_RATE / 1_000_000)
        }
    };
    let restart = duration_text(RESTART_S);
    Some(format!("{advice} (assumed: {basis}{restart} to stop and start)"))
}

/// Compares the rest of this startup with a shutdown, an offline recovery and a startup that recovers nothing.
fn describe_faster_option(input: &ForecastInput<'_>, kill: Option<&PredictedKill>) -> Option<String> {
    input.time_left?;
    let offline = input.offline_read_estimate.map(|(seconds, _)| seconds.saturating_add(RESTART_S));
    let offline_text = offline.map_or_else(|| "an unknown time".to_owned(), |s| format!("about {}", duration_text(s)));
    let stop = "Stopping discards all progress";
    let recover = CommandLine::recover();
    Some(if kill.is_some() {
        format!(
            "this startup will not finish: raise the limit, or stop the broker, run {recover} and start it again \
             ({offline_text} in total)"
        )
    } else if input.seconds_if_stop_is_faster().is_some() {
        format!(
            "recovering offline is faster: it takes {offline_text}. Stop the broker, and kill it if it keeps \
             recovering. Then run {recover} and start it again. {stop}"
        )
    } else {
        format!("wait: an offline recovery takes {offline_text}. {stop}")
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::observe::server_log::LineTime;
    use crate::observe::supervisor::systemd::UnitLimits;
    use crate::observe::supervisor::{Cgroup, Supervision};

    const MIN: i64 = 60_000;

    fn attempt(began_min: i64, lasted_min: i64, done: u64, end: StartupEnd) -> StartupAttempt {
        StartupAttempt {
            began: Some(LineTime(began_min * MIN)),
            lasted_ms: Some(lasted_min * MIN),
            logs: (done, 400),
            end,
            was_recovery: true,
        }
    }

    fn killed_twice() -> StartupHistory {
        StartupHistory {
            failed: vec![
                attempt(0, 15, 230, StartupEnd::Killed),
                attempt(16, 15, 234, StartupEnd::Stopped { signal: "SIGTERM".to_owned() }),
            ],
            supervision: Supervision::default(),
        }
    }

    fn prospect(history: &StartupHistory, left_min: i64) -> ForecastInput<'_> {
        ForecastInput {
            history,
            began: Some(Timestamp(0)),
            now: Timestamp(2 * MIN),
            time_left: Some(TimeEstimate {
                least_ms: left_min * MIN,
                likely_ms: left_min * MIN,
                most_ms: left_min * MIN,
            }),
            offline_read_estimate: Some((600, ReadRateBasis::Measured)),
        }
    }

    fn unit(kind: &str) -> UnitLimits {
        UnitLimits {
            name: "kafka.service".to_owned(),
            kind: Some(kind.to_owned()),
            start_ms: Some(900_000),
            burst: Some(5),
            burst_ms: Some(3_600_000),
            ..UnitLimits::default()
        }
    }

    #[test]
    fn systemd_s_limit_is_named_with_what_to_raise() {
        let mut history = killed_twice();
        history.supervision.unit = Some(unit("notify"));
        let seen = forecast(&prospect(&history, 29));
        let kill = seen.certain_kill.unwrap();
        assert_eq!(kill.at, Timestamp(15 * MIN));
        assert!(
            kill.limit_to_raise.contains("systemctl edit kafka.service: [Service] TimeoutStartSec=62min"),
            "{kill:?}"
        );
        assert_eq!(
            seen.crash_loop.unwrap(),
            "CRASH LOOP: 2 failed startups in 31 min, each killed at about 57 % of its partitions. This startup needs \
             31 min and will be killed by TimeoutStartSec=15 min of kafka.service. systemd gives up after 5 starts in 1 h 0 min"
        );
        assert!(seen.advice.unwrap().starts_with("this startup will not finish"));
    }

    #[test]
    fn a_simple_unit_kills_nothing_but_what_killed_before_will_again() {
        let mut history = killed_twice();
        history.supervision.unit = Some(unit("simple"));
        history.supervision.in_pod = true;
        let kill = forecast(&prospect(&history, 29)).certain_kill.unwrap();
        assert!(kill.cause.starts_with("a probe") && kill.limit_to_raise.contains("failureThreshold: 372"), "{kill:?}");
        // It is done before that.
        assert_eq!(forecast(&prospect(&history, 5)).certain_kill, None);
    }

    #[test]
    fn ends_that_are_not_alike_are_no_limit() {
        let mut history = killed_twice();
        history.failed[1].lasted_ms = Some(3 * MIN);
        let seen = forecast(&prospect(&history, 29));
        assert_eq!(seen.certain_kill, None);
        assert!(seen.crash_loop.unwrap().ends_with("This startup needs about 31 min"));
    }

    #[test]
    fn one_failed_startup_is_no_loop_and_memory_is_named() {
        let mut history = killed_twice();
        history.supervision.cgroup = Some(Cgroup { oom_kills: Some(2), ..Cgroup::default() });
        assert!(forecast(&prospect(&history, 5)).crash_loop.unwrap().contains("2 kills for memory"));
        history.failed.pop();
        assert_eq!(forecast(&prospect(&history, 5)).crash_loop, None);
    }

    #[test]
    fn the_shorter_way_is_advised() {
        let history = StartupHistory::default();
        // 11 min with the restart.
        let long = forecast(&prospect(&history, 90)).advice.unwrap();
        assert!(long.starts_with("recovering offline is faster: it takes about 11 min"), "{long}");
        let short = forecast(&prospect(&history, 5)).advice.unwrap();
        assert!(
            short.starts_with("wait: an offline recovery takes about 11 min")
                && short.ends_with("Stopping discards all progress (assumed: 1 min to stop and start)"),
            "{short}"
        );
    }

    #[test]
    fn kills_for_memory_are_not_blamed_on_a_probe() {
        let mut history = killed_twice();
        history.supervision.in_pod = true;
        history.supervision.cgroup = Some(Cgroup { oom_kills: Some(2), ..Cgroup::default() });
        let seen = forecast(&prospect(&history, 29));
        let kill = seen.certain_kill.unwrap();
        assert!(kill.cause.starts_with("lack of memory"), "{kill:?}");
        assert_eq!(kill.limit_to_raise, MORE_MEMORY);
        assert!(seen.advice.unwrap().starts_with("memory:"));
        // The kernel sends no SIGTERM.
        history.failed[0].end = history.failed[1].end.clone();
        let kill = forecast(&prospect(&history, 29)).certain_kill.unwrap();
        assert!(kill.cause.starts_with("a probe"), "{kill:?}");
    }
}
