//! Detects crash loops, predicts a kill of the current startup, and compares waiting with an offline recovery.
//!
//! A *limit* here is whatever kills a slow startup: a systemd timeout, a Kubernetes probe or a lack of memory. Kafka
//! then begins its log recovery anew. An *offline recovery* is `krescue recover` on the stopped broker.

use crate::observe::server_log::{StartupEnd, StartupPhase};
use crate::observe::{StartupAttempt, StartupHistory, StartupReport, TimeEstimate};
use crate::plan::preflight::ASSUMED_RATES;
use crate::terms::{CommandLine, Timestamp, shell};

use crate::format::quantity::{duration_text, plural_text};

const LABEL: &str = "CRASH LOOP: ";
/// The recommended limit, as a multiple of the startup time.
const MARGIN: u64 = 2;
/// The assumed seconds for a shutdown plus a startup that recovers nothing.
const RESTART_S: u64 = 60;
/// Startups whose durations differ by at most this percentage were killed by the same limit.
const TOLERANCE_PERCENT: i64 = 25;
/// The ms that a JVM may take to log its first line.
const JVM_START_MS: u64 = 10_000;
const MORE_MEMORY: &str = "the memory limit (MemoryMax=, resources.limits.memory), or lower the heap (KAFKA_HEAP_OPTS)";
/// The assumed read rate of a log dir's disk, in bytes per second.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a whole, positive constant")]
const DISK_RATE: u64 = ASSUMED_RATES.disk as u64;

/// What is known about the current startup.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ForecastInput<'a> {
    /// The earlier startups and the supervisor.
    pub history: &'a StartupHistory,
    pub began: Option<Timestamp>,
    pub now: Timestamp,
    /// The time left; `None` if it is unknown.
    pub left: Option<TimeEstimate>,
    /// The seconds that krescue needs to read the same data, and the basis of that estimate.
    pub offline: Option<(u64, Basis)>,
}

impl<'a> ForecastInput<'a> {
    pub(crate) fn of(report: &StartupReport, history: &'a StartupHistory, reads: OfflineReads) -> Self {
        let is_loading = report.phase <= StartupPhase::Loading;
        Self {
            history,
            began: report.began,
            now: report.at,
            left: if is_loading { report.progress.and_then(|progress| progress.left) } else { None },
            offline: offline(report, reads),
        }
    }

    /// Returns the seconds that Kafka still needs and those of an offline recovery, if a stop ends the outage sooner.
    ///
    /// A stop discards Kafka's progress, so it must win even against the best rate that Kafka has had.
    pub(crate) fn gain_of_stop(&self) -> Option<(u64, u64)> {
        let seconds = |ms: i64| Some(u64::try_from(ms).ok()?.div_ceil(1000));
        let offline = self.offline?.0.saturating_add(RESTART_S);
        let left = self.left?;
        (offline < seconds(left.least_ms)?).then_some((seconds(left.likely_ms)?, offline))
    }
}

/// The basis of the estimate for an offline recovery.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Basis {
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
    /// The kill that will end this startup before it finishes.
    pub killed: Option<Kill>,
    /// The kill that may end it, if the time left is unknown.
    pub limit: Option<Kill>,
    pub advice: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Kill {
    pub at: Timestamp,
    /// What kills the broker, and its limit.
    pub who: String,
    /// The limit to raise, and its new value.
    pub raise: String,
}

/// Returns the forecast for a startup that is in progress or has just ended.
pub(crate) fn forecast(prospect: &ForecastInput<'_>) -> StartupForecast {
    let killed = kill(prospect);
    StartupForecast {
        crash_loop: crash_loop(prospect, killed.as_ref()).map(|text| format!("{LABEL}{text}")),
        advice: advice(prospect, killed.as_ref()),
        limit: possible_kill(prospect),
        killed,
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

pub(crate) fn forecast_report(
    report: &StartupReport,
    history: &StartupHistory,
    reads: OfflineReads,
) -> StartupForecast {
    let forecast = forecast(&ForecastInput::of(report, history, reads));
    if report.phase > StartupPhase::Loading { StartupForecast { limit: None, ..forecast } } else { forecast }
}

/// Returns the crash loop of a broker that is down, as a sentence; `None` if there is none.
pub(crate) fn while_down(history: &StartupHistory) -> Option<String> {
    failures_in_a_row(history).map(|text| format!("{LABEL}{text}"))
}

/// Works like [`while_down`], without the label.
pub(crate) fn failures_in_a_row(history: &StartupHistory) -> Option<String> {
    let failed = &history.failed;
    (failed.len() >= 2).then(|| format!("{} failed startups in a row, {}", failed.len(), ends(failed)))
}

/// Describes the crash loop that a running startup is part of, without the label.
pub(crate) fn crash_loop_of(report: &StartupReport, history: &StartupHistory) -> Option<String> {
    let input = ForecastInput::of(report, history, OfflineReads::default());
    crash_loop(&input, kill(&input).as_ref())
}

/// Returns how many seconds krescue takes to read what it needs. It reads no faster than a disk-bound broker.
fn offline(report: &StartupReport, reads: OfflineReads) -> Option<(u64, Basis)> {
    let progress = report.progress?;
    let needed = reads.bytes.unwrap_or(progress.bytes_total);
    if let Some(rate) = reads.rate {
        return Some((needed.checked_div(rate)?, Basis::Measured));
    }
    let left = progress.bytes_total.saturating_sub(progress.bytes_done);
    let seconds = u64::try_from(progress.left?.likely_ms / 1000).ok()?;
    let as_broker = needed.checked_div(left.checked_div(seconds)?)?;
    let dirs = report.dirs.iter().filter_map(|dir| dir.progress);
    let by_disk = dirs.map(|dir| dir.bytes_total.min(needed) / DISK_RATE).max()?;
    Some(if progress.on_processor && by_disk < as_broker {
        (by_disk, Basis::UsualDisk)
    } else {
        (as_broker, Basis::BrokerRate)
    })
}

/// Returns the kill that will end this startup at its current rate. A limit that is only inferred from earlier kills
/// counts only until the startup has outlived those.
fn kill(prospect: &ForecastInput<'_>) -> Option<Kill> {
    let began = prospect.began?;
    let age = prospect.now.0.saturating_sub(began.0);
    let needs = u64::try_from(age.saturating_add(prospect.left?.likely_ms)).ok()?;
    let limit = limit(prospect.history, 2).filter(|limit| limit.ms < needs)?;
    let is_ahead = matches!(limit.setting, Setting::Unit(..)) || is_kill_ahead(prospect.history, age);
    is_ahead.then(|| kill_by(limit, began, needs))
}

/// Checks whether a startup of `age` ms can still end as the last recoveries did. If it outlives them, the limit was raised.
pub(crate) fn is_kill_ahead(history: &StartupHistory, age: i64) -> bool {
    let was_loading = |attempt: &StartupAttempt| attempt.was_killed() && attempt.logs.0 < attempt.logs.1;
    let were_recoveries = history.failed.last_chunk::<2>().is_some_and(|last| last.iter().all(was_loading));
    were_recoveries && latest_end(history).is_some_and(|end| age <= end)
}

/// Returns the age in ms by which a startup has ended, if the same limit ends it as the last two.
pub(super) fn latest_end(history: &StartupHistory) -> Option<i64> {
    let [first, last] = history.failed.last_chunk()?;
    let lived = match last.end {
        // SIGKILL leaves no line in the log, so the time between the last two starts stands in for the lifetime.
        StartupEnd::Killed => last.began?.0.saturating_sub(first.began?.0),
        _ => last.lasted_ms?,
    };
    Some(lived.saturating_add(lived / 4).saturating_add_unsigned(JVM_START_MS))
}

/// Names what keeps killing the log recovery, in full sentences.
pub(crate) fn recovery_killer(history: &StartupHistory) -> Option<String> {
    let Limit { ms, description, .. } = limit(history, 2)?;
    // A limit that is much longer has been raised since, or did not end them.
    let has_killed = ms > 0 && is_kill_ahead(history, i64::try_from(ms).ok()?);
    has_killed.then(|| format!("Log recovery keeps being killed by {description}. Each startup begins it again."))
}

/// Returns the next limit of a startup whose end is unknown. One earlier startup is enough, because a pod keeps no more.
fn possible_kill(prospect: &ForecastInput<'_>) -> Option<Kill> {
    if prospect.left.is_some() {
        return None;
    }
    let began = prospect.began?;
    let limit = limit(prospect.history, 1)?;
    // Only the progress of the last startup shows how long a whole one takes.
    let needs = prospect.history.failed.last().and_then(|last| {
        let lasted = u64::try_from(last.lasted_ms?).ok()?;
        lasted.saturating_mul(100).checked_div(last.share()?)
    });
    let needs = needs.unwrap_or(0).max(limit.ms);
    Some(kill_by(limit, began, needs)).filter(|kill| kill.at > prospect.now)
}

/// Returns the kill of a startup that `needs` this many ms.
fn kill_by(limit: Limit<'_>, began: Timestamp, needs: u64) -> Kill {
    let minutes = needs.saturating_mul(MARGIN).div_ceil(60_000);
    let raise = match limit.setting {
        Setting::Unit(unit, key) => format!(
            "the limit with systemctl edit {unit}: [Service] {key}={minutes}min, then run systemctl daemon-reload. It applies from the next start",
            unit = shell::quote_display(&unit)
        ),
        Setting::Probe => format!(
            "the probe's budget to {minutes} min: startupProbe with periodSeconds: 10 and failureThreshold: {}",
            minutes * 6
        ),
        Setting::Memory => MORE_MEMORY.to_owned(),
        Setting::Unknown => format!(
            "the limit that kills the broker (a pod's startupProbe or a unit's TimeoutStartSec) to more than {minutes} min"
        ),
    };
    Kill { at: Timestamp(began.0.saturating_add_unsigned(limit.ms)), who: limit.description, raise }
}

/// What can be raised.
enum Setting<'a> {
    Unit(&'a str, &'static str),
    Probe,
    Memory,
    Unknown,
}

/// A limit on the startup time.
struct Limit<'a> {
    ms: u64,
    description: String,
    setting: Setting<'a>,
}

/// Checks whether out-of-memory kills explain the startups that ended without a message.
pub(super) fn lacks_memory(history: &StartupHistory) -> bool {
    let supervision = &history.supervision;
    let silent = history.failed.iter().filter(|of| of.end == StartupEnd::Killed).count();
    let in_cgroup = supervision.cgroup.as_ref().and_then(|of| of.oom_kills);
    silent > 0 && (in_cgroup > Some(0) || supervision.kills.len() >= silent)
}

/// Returns the systemd unit's timeout. Without one, it infers a limit from the latest killed startups, if `at_least` of
/// them lasted about equally long.
fn limit(history: &StartupHistory, at_least: usize) -> Option<Limit<'_>> {
    let supervision = &history.supervision;
    if let Some(unit) = &supervision.unit
        && let Some((ms, key)) = unit.deadline()
    {
        let description = format!("{key}={} of {}", duration_text(ms / 1000), unit.name);
        return Some(Limit { ms, description, setting: Setting::Unit(&unit.name, key) });
    }
    let ends = history.failed.iter().filter(|attempt| attempt.was_killed());
    let mut ages: Vec<i64> = ends.filter_map(|attempt| attempt.lasted_ms).rev().collect();
    let newest = *ages.first()?;
    let killed = ages.len();
    // Older startups may have ended for another reason.
    let differs = |age: &i64| (age - newest).abs() * 100 > newest.max(*age) * TOLERANCE_PERCENT;
    ages.truncate(ages.iter().position(differs).unwrap_or(killed));
    if ages.len() < at_least.max(killed.min(2)) {
        return None;
    }
    let most = *ages.iter().max()?;
    let ms = u64::try_from(most).ok()?;
    let age = duration_text(ms / 1000);
    let (who, setting) = if lacks_memory(history) {
        ("lack of memory, which", Setting::Memory)
    } else if supervision.in_pod {
        ("a probe, which", Setting::Probe)
    } else {
        ("a probe or a timeout, which", Setting::Unknown)
    };
    let startups = if ages.len() == 1 { "startup".to_owned() } else { format!("{} startups", ages.len()) };
    Some(Limit { ms, description: format!("{who} ended the previous {startups} after about {age}"), setting })
}

/// Describes the failed startups and the prospects of the current one. Fewer than two failures are no loop.
fn crash_loop(prospect: &ForecastInput<'_>, kill: Option<&Kill>) -> Option<String> {
    let failed = &prospect.history.failed;
    if failed.len() < 2 {
        return None;
    }
    let first = failed.first().and_then(|attempt| attempt.began);
    let last = failed.last().and_then(|attempt| Some(attempt.began?.0 + attempt.lasted_ms?));
    let span = first.zip(last).map(|(first, last)| last - first.0);
    let within = span
        .and_then(|ms| u64::try_from(ms / 1000).ok())
        .map_or_else(String::new, |seconds| format!(" in {}", duration_text(seconds)));
    let mut sentence = format!("{} failed startups{within}, {}", failed.len(), ends(failed));
    let supervision = &prospect.history.supervision;
    if let Some(kills) = supervision.cgroup.as_ref().and_then(|group| group.oom_kills)
        && kills > 0
    {
        sentence = format!("{sentence}. Its cgroup had {} for memory", plural_text(kills, "kill", "kills"));
    }
    let needs = prospect.began.zip(prospect.left).map(|(began, left)| {
        let ms = prospect.now.0.saturating_sub(began.0).saturating_add(left.likely_ms);
        duration_text(u64::try_from(ms / 1000).unwrap_or(0))
    });
    sentence = match (kill, needs) {
        (Some(kill), Some(needs)) => {
            format!("{sentence}. This startup needs {needs} and will be killed by {}", kill.who)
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
fn ends(failed: &[StartupAttempt]) -> String {
    let killed = failed.iter().filter(|attempt| attempt.was_killed()).count();
    let how = match killed {
        all if all == failed.len() => "each killed".to_owned(),
        0 => "each with an error".to_owned(),
        some => format!("{some} of {} killed", failed.len()),
    };
    let shares: Vec<u64> = failed.iter().filter_map(StartupAttempt::share).collect();
    let sum: u64 = shares.iter().sum();
    let how = match sum.checked_div(shares.len() as u64) {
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
fn advice(prospect: &ForecastInput<'_>, kill: Option<&Kill>) -> Option<String> {
    let advice = comparison(prospect, kill);
    if !lacks_memory(prospect.history) {
        return advice;
    }
    let advice = advice.map_or_default(|advice| format!(". Otherwise, {advice}"));
    Some(format!(
        "memory: the kernel killed a Java process for lack of memory. If that was this broker, raise {MORE_MEMORY}{advice}"
    ))
}

/// Returns whether to wait or to recover offline, with what was assumed for it.
fn comparison(prospect: &ForecastInput<'_>, kill: Option<&Kill>) -> Option<String> {
    let advice = faster_option(prospect, kill)?;
    let basis = match prospect.offline {
        None => return Some(advice),
        Some((_, Basis::Measured)) => String::new(),
        Some((_, Basis::BrokerRate)) => "the broker's own read rate, ".to_owned(),
        Some((_, Basis::UsualDisk)) => {
            format!("{} MB/s per log dir, because the broker is CPU-bound, and ", DISK_RATE / 1_000_000)
        }
    };
    let restart = duration_text(RESTART_S);
    Some(format!("{advice} (assumed: {basis}{restart} to stop and start)"))
}

/// Compares the rest of this startup with a shutdown, an offline recovery and a startup that recovers nothing.
fn faster_option(prospect: &ForecastInput<'_>, kill: Option<&Kill>) -> Option<String> {
    prospect.left?;
    let offline = prospect.offline.map(|(seconds, _)| seconds.saturating_add(RESTART_S));
    let offline_text = offline.map_or_else(|| "an unknown time".to_owned(), |s| format!("about {}", duration_text(s)));
    let stop = "Stopping discards all progress";
    let recover = CommandLine::recover();
    Some(if kill.is_some() {
        format!(
            "this startup will not finish: raise the limit, or stop the broker, run {recover} and start it again \
             ({offline_text} in total)"
        )
    } else if prospect.gain_of_stop().is_some() {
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
            left: Some(TimeEstimate { least_ms: left_min * MIN, likely_ms: left_min * MIN, most_ms: left_min * MIN }),
            offline: Some((600, Basis::Measured)),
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
        let kill = seen.killed.unwrap();
        assert_eq!(kill.at, Timestamp(15 * MIN));
        assert!(kill.raise.contains("systemctl edit kafka.service: [Service] TimeoutStartSec=62min"), "{kill:?}");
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
        let kill = forecast(&prospect(&history, 29)).killed.unwrap();
        assert!(kill.who.starts_with("a probe") && kill.raise.contains("failureThreshold: 372"), "{kill:?}");
        // It is done before that.
        assert_eq!(forecast(&prospect(&history, 5)).killed, None);
    }

    #[test]
    fn ends_that_are_not_alike_are_no_limit() {
        let mut history = killed_twice();
        history.failed[1].lasted_ms = Some(3 * MIN);
        let seen = forecast(&prospect(&history, 29));
        assert_eq!(seen.killed, None);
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
        let kill = seen.killed.unwrap();
        assert!(kill.who.starts_with("lack of memory"), "{kill:?}");
        assert_eq!(kill.raise, MORE_MEMORY);
        assert!(seen.advice.unwrap().starts_with("memory:"));
        // The kernel sends no SIGTERM.
        history.failed[0].end = history.failed[1].end.clone();
        let kill = forecast(&prospect(&history, 29)).killed.unwrap();
        assert!(kill.who.starts_with("a probe"), "{kill:?}");
    }
}
