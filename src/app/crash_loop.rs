//! Whether boots fail one after the other, who will end the present one, and what is shorter: to wait or to recover offline.

use crate::observe::server_log::{BootEnd, BootPhase};
use crate::observe::{Attempt, BootReport, History, Span};
use crate::plan::preflight::ASSUMED;
use crate::terms::Timestamp;

use super::text;

/// How much longer than a boot a limit is to be.
const MARGIN: u64 = 2;
/// What a stop, and a boot that has nothing to read, are assumed to take together, in seconds.
const RESTART_S: u64 = 60;
/// How far the ends of killed boots may lie apart and still be one limit, in percent.
const ALIKE: i64 = 25;
/// What is to be raised where the kernel kills.
const MORE_MEMORY: &str =
    "the memory limit (MemoryMax=, resources.limits.memory), or lower the heap (KAFKA_HEAP_OPTS)";
/// Bytes a second that the disk of a log dir is assumed to give.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "a whole, positive constant"
)]
const DISK_RATE: u64 = ASSUMED.disk as u64;

/// What is known of the present boot.
#[derive(Debug, Clone, Copy)]
pub struct Prospect<'a> {
    /// What came before, and who supervises.
    pub history: &'a History,
    /// When the process began.
    pub began: Option<Timestamp>,
    /// The present.
    pub now: Timestamp,
    /// How long the boot still takes; `None` if nobody knows.
    pub left: Option<Span>,
    /// How many seconds krescue takes to read what this boot reads, and how that is known.
    pub offline: Option<(u64, Basis)>,
}

/// What the time of an offline recovery rests on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Basis {
    /// krescue has read batches here.
    Measured,
    /// It is at least as fast as the broker.
    BrokerPace,
    /// The broker hangs on processors, so krescue is taken to go as fast as a usual disk.
    UsualDisk,
}

/// What follows.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Foresight {
    /// The crash loop, as a sentence; `None` if there is none.
    pub crash_loop: Option<String>,
    /// Who ends this boot before it is done, and when.
    pub killed: Option<Kill>,
    /// Who may end it, and when, where nobody knows how long it still takes.
    pub limit: Option<Kill>,
    /// What to do, a sentence.
    pub advice: Option<String>,
}

/// The end of a boot that something outside brings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Kill {
    /// When.
    pub at: Timestamp,
    /// What does it, with its limit.
    pub who: String,
    /// What is to be raised, and to how much.
    pub raise: String,
}

/// Judges a boot that goes on, or one that has just ended.
pub fn foresee(prospect: &Prospect<'_>) -> Foresight {
    let mut foresight = Foresight {
        killed: kill(prospect),
        limit: possible_kill(prospect),
        ..Foresight::default()
    };
    foresight.crash_loop = crash_loop(prospect, foresight.killed.as_ref());
    foresight.advice = advice(prospect, foresight.killed.as_ref());
    foresight
}

/// Judges the boot of a report; `rate` is that at which krescue reads batches here, if it was measured.
pub fn foresee_report(look: &BootReport, history: &History, rate: Option<u64>) -> Foresight {
    let loading = look.phase <= BootPhase::Loading;
    let mut foresight = foresee(&Prospect {
        history,
        began: look.began,
        now: look.at,
        left: look
            .progress
            .and_then(|progress| progress.left)
            .filter(|_| loading),
        offline: offline(look, rate),
    });
    foresight.limit.take_if(|_| !loading);
    foresight
}

/// Returns the crash loop of a broker that is down, as a sentence; `None` if there is none.
pub fn while_down(history: &History) -> Option<String> {
    let failed = &history.failed;
    (failed.len() >= 2).then(|| {
        format!(
            "CRASH LOOP: {} boots in a row, {}",
            failed.len(),
            ends(failed)
        )
    })
}

/// Returns how many seconds krescue takes for all that a boot reads. A broker that waits for its disks is not beaten.
fn offline(look: &BootReport, rate: Option<u64>) -> Option<(u64, Basis)> {
    let progress = look.progress?;
    if let Some(rate) = rate {
        return Some((progress.bytes_total.checked_div(rate)?, Basis::Measured));
    }
    let left = progress.bytes_total.saturating_sub(progress.bytes_done);
    let seconds = u64::try_from(progress.left?.likely_ms / 1000).ok()?;
    let as_broker = progress
        .bytes_total
        .checked_div(left.checked_div(seconds)?)?;
    let dirs = look.dirs.iter().filter_map(|dir| dir.progress);
    let by_disk = dirs.map(|dir| dir.bytes_total / DISK_RATE).max()?;
    Some(if progress.on_processor && by_disk < as_broker {
        (by_disk, Basis::UsualDisk)
    } else {
        (as_broker, Basis::BrokerPace)
    })
}

/// Returns the limit that this boot will not keep at its present rate.
fn kill(prospect: &Prospect<'_>) -> Option<Kill> {
    let began = prospect.began?;
    let age = prospect.now.0.saturating_sub(began.0);
    let needs = u64::try_from(age.saturating_add(prospect.left?.likely_ms)).ok()?;
    let limit = limit(prospect.history, 2).filter(|(ms, ..)| *ms < needs)?;
    Some(kill_by(limit, began, needs))
}

/// Returns the limit that lies ahead of a boot whose end is not known. One boot before is enough: a pod keeps no more.
fn possible_kill(prospect: &Prospect<'_>) -> Option<Kill> {
    let began = prospect.began.filter(|_| prospect.left.is_none())?;
    let limit = limit(prospect.history, 1)?;
    // How far the last boot came in its time is all that tells what a whole one needs.
    let needs = prospect.history.failed.last().and_then(|last| {
        let lasted = u64::try_from(last.lasted_ms?).ok()?;
        lasted.saturating_mul(100).checked_div(last.share()?)
    });
    let needs = needs.unwrap_or(0).max(limit.0);
    Some(kill_by(limit, began, needs)).filter(|kill| kill.at > prospect.now)
}

/// Returns what a limit does to a boot that `needs` so many ms.
fn kill_by((ms, who, setting): Limit<'_>, began: Timestamp, needs: u64) -> Kill {
    let minutes = needs.saturating_mul(MARGIN).div_ceil(60_000);
    let raise = match setting {
        Setting::Unit(unit, key) => format!(
            "systemctl edit {unit}: [Service] {key}={minutes}min, then systemctl daemon-reload; it counts from the next start on"
        ),
        Setting::Probe => format!(
            "the probe's budget to {minutes} min: startupProbe with periodSeconds: 10 and failureThreshold: {}",
            minutes * 6
        ),
        Setting::Memory => MORE_MEMORY.to_owned(),
        Setting::Unknown => format!(
            "whatever ends the broker (a pod's startupProbe, a unit's TimeoutStartSec), to more than {minutes} min"
        ),
    };
    Kill {
        at: Timestamp(began.0.saturating_add_unsigned(ms)),
        who,
        raise,
    }
}

/// What can be raised.
enum Setting<'a> {
    Unit(&'a str, &'static str),
    Probe,
    Memory,
    Unknown,
}

/// The limit of a boot in ms, what sets it, and where.
type Limit<'a> = (u64, String, Setting<'a>);

/// Says whether boots ended without a word, and the cgroup or the kernel tells of kills for memory that account for them.
fn lacks_memory(history: &History) -> bool {
    let supervision = &history.supervision;
    let silent = history
        .failed
        .iter()
        .filter(|of| of.end == BootEnd::Killed)
        .count();
    let in_cgroup = supervision.cgroup.as_ref().and_then(|of| of.oom_kills);
    silent > 0 && (in_cgroup > Some(0) || supervision.kills.len() >= silent)
}

/// Returns the unit's limit, else the age at which the boots before were ended, if they are `at_least` so many.
fn limit(history: &History, at_least: usize) -> Option<Limit<'_>> {
    let supervision = &history.supervision;
    if let Some(unit) = &supervision.unit
        && let Some((ms, key)) = unit.deadline()
    {
        let who = format!("{key}={} of {}", text::duration(ms / 1000), unit.name);
        return Some((ms, who, Setting::Unit(&unit.name, key)));
    }
    let ends = history.failed.iter().filter(|attempt| attempt.was_killed());
    let ages: Vec<i64> = ends.filter_map(|attempt| attempt.lasted_ms).collect();
    let (least, most) = (*ages.iter().min()?, *ages.iter().max()?);
    let alike = ages.len() >= at_least && (most - least) * 100 <= most * ALIKE;
    if !alike {
        return None;
    }
    let ms = u64::try_from(most).ok()?;
    let age = text::duration(ms / 1000);
    let (who, setting) = if lacks_memory(history) {
        ("lack of memory, which", Setting::Memory)
    } else if supervision.in_pod {
        ("a probe, which", Setting::Probe)
    } else {
        ("whatever", Setting::Unknown)
    };
    let boots = match ages.len() {
        1 => "boot".to_owned(),
        more => format!("{more} boots"),
    };
    Some((
        ms,
        format!("{who} ended the {boots} before at about {age}"),
        setting,
    ))
}

fn crash_loop(prospect: &Prospect<'_>, kill: Option<&Kill>) -> Option<String> {
    let failed = &prospect.history.failed;
    if failed.len() < 2 {
        return None;
    }
    let first = failed.first().and_then(|attempt| attempt.began);
    let last = failed
        .last()
        .and_then(|attempt| Some(attempt.began?.0 + attempt.lasted_ms?));
    let span = first.zip(last).map(|(first, last)| last - first.0);
    let within = span
        .and_then(|ms| u64::try_from(ms / 1000).ok())
        .map_or_else(String::new, |seconds| {
            format!(" after {}", text::duration(seconds))
        });
    let mut sentence = format!(
        "CRASH LOOP: {} boot{within}, {}",
        ordinal(failed.len() + 1),
        ends(failed)
    );
    let supervision = &prospect.history.supervision;
    if let Some(kills) = supervision
        .cgroup
        .as_ref()
        .and_then(|group| group.oom_kills)
        && kills > 0
    {
        sentence = format!(
            "{sentence}; {} for memory in its cgroup",
            text::plural(kills, "kill", "kills")
        );
    }
    let needs = prospect.began.zip(prospect.left).map(|(began, left)| {
        let ms = prospect
            .now
            .0
            .saturating_sub(began.0)
            .saturating_add(left.likely_ms);
        text::duration(u64::try_from(ms / 1000).unwrap_or(0))
    });
    sentence = match (kill, needs) {
        (Some(kill), Some(needs)) => format!(
            "{sentence}: {} is less than the {needs} that this boot needs",
            kill.who
        ),
        (None, Some(needs)) => format!("{sentence}: this boot needs about {needs}"),
        _ => sentence,
    };
    if let Some(unit) = &supervision.unit
        && let (Some(burst), Some(ms)) = (unit.burst.filter(|burst| *burst > 0), unit.burst_ms)
    {
        sentence = format!(
            "{sentence}; systemd gives up after {burst} starts in {}",
            text::duration(ms / 1000)
        );
    }
    Some(sentence)
}

/// Returns how boots ended, together: `each killed at about 58 %`.
fn ends(failed: &[Attempt]) -> String {
    let killed = failed.iter().filter(|attempt| attempt.was_killed()).count();
    let how = match killed {
        all if all == failed.len() => "each killed".to_owned(),
        0 => "each died by itself".to_owned(),
        some => format!("{some} of {} killed", failed.len()),
    };
    let shares: Vec<u64> = failed.iter().filter_map(Attempt::share).collect();
    let sum: u64 = shares.iter().sum();
    let how = match sum.checked_div(shares.len() as u64) {
        Some(share) => format!("{how} at about {share} % of its logs"),
        None => how,
    };
    match failed.last().map(|attempt| &attempt.end) {
        Some(BootEnd::Died { cause }) => format!("{how} (last failure: {cause})"),
        _ => how,
    }
}

fn ordinal(number: usize) -> String {
    match number {
        2 => "second".to_owned(),
        3 => "third".to_owned(),
        4 => "fourth".to_owned(),
        5 => "fifth".to_owned(),
        _ => format!("{number}th"),
    }
}

/// Returns what to do. The kernel's kills may be those of another JVM, so they come before the other ways, not instead.
fn advice(prospect: &Prospect<'_>, kill: Option<&Kill>) -> Option<String> {
    let ways = ways(prospect, kill);
    if !lacks_memory(prospect.history) {
        return ways;
    }
    let ways = ways
        .map(|ways| format!("; else {ways}"))
        .unwrap_or_default();
    Some(format!(
        "memory: the kernel has killed for it; if that was this broker, raise {MORE_MEMORY}{ways}"
    ))
}

/// Returns whether to wait or to recover offline, with what was assumed for it.
fn ways(prospect: &Prospect<'_>, kill: Option<&Kill>) -> Option<String> {
    let ways = shorter_way(prospect, kill)?;
    let pace = match prospect.offline {
        None => return Some(ways),
        Some((_, Basis::Measured)) => String::new(),
        Some((_, Basis::BrokerPace)) => "the broker's own pace, ".to_owned(),
        Some((_, Basis::UsualDisk)) => format!(
            "{} MB/s a log dir, as the broker waits for processors and not for disks; ",
            DISK_RATE / 1_000_000
        ),
    };
    let restart = text::duration(RESTART_S);
    Some(format!(
        "{ways} (assumed: {pace}{restart} to stop and start)"
    ))
}

/// Compares what is left of this boot with a stop, an offline recovery and a boot that reads nothing.
fn shorter_way(prospect: &Prospect<'_>, kill: Option<&Kill>) -> Option<String> {
    let left = u64::try_from(prospect.left?.likely_ms).ok()?.div_ceil(1000);
    let offline = prospect
        .offline
        .map(|(seconds, _)| seconds.saturating_add(RESTART_S));
    let offline_text = offline.map_or_else(
        || "an unknown time".to_owned(),
        |s| format!("about {}", text::duration(s)),
    );
    let stop = "stopping throws all progress away";
    if kill.is_some() {
        return Some(format!(
            "this boot will not end: raise the limit, or stop it, recover offline (:recover) and boot, {offline_text} in all"
        ));
    }
    Some(match offline {
        Some(offline) if offline < left => format!(
            "stop, recover offline and boot is shorter: {offline_text} against {}, though {stop}",
            text::duration(left)
        ),
        _ => format!(
            "wait: {} are left, stop and offline recovery take {offline_text}, and {stop}",
            text::duration(left)
        ),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::observe::server_log::LineTime;
    use crate::observe::{Cgroup, Supervision, UnitLimits};

    const MIN: i64 = 60_000;

    fn attempt(began_min: i64, lasted_min: i64, done: u64, end: BootEnd) -> Attempt {
        Attempt {
            began: Some(LineTime(began_min * MIN)),
            lasted_ms: Some(lasted_min * MIN),
            logs: (done, 400),
            end,
        }
    }

    fn killed_twice() -> History {
        History {
            failed: vec![
                attempt(0, 15, 230, BootEnd::Killed),
                attempt(
                    16,
                    15,
                    234,
                    BootEnd::Stopped {
                        signal: "SIGTERM".to_owned(),
                    },
                ),
            ],
            supervision: Supervision::default(),
        }
    }

    fn prospect(history: &History, left_min: i64) -> Prospect<'_> {
        Prospect {
            history,
            began: Some(Timestamp(0)),
            now: Timestamp(2 * MIN),
            left: Some(Span {
                least_ms: left_min * MIN,
                likely_ms: left_min * MIN,
                most_ms: left_min * MIN,
            }),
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
        let seen = foresee(&prospect(&history, 29));
        let kill = seen.killed.unwrap();
        assert_eq!(kill.at, Timestamp(15 * MIN));
        assert!(
            kill.raise
                .contains("systemctl edit kafka.service: [Service] TimeoutStartSec=62min"),
            "{kill:?}"
        );
        assert_eq!(
            seen.crash_loop.unwrap(),
            "CRASH LOOP: third boot after 31 min, each killed at about 57 % of its logs: TimeoutStartSec=15 min of \
             kafka.service is less than the 31 min that this boot needs; systemd gives up after 5 starts in 1 h 0 min"
        );
        assert!(seen.advice.unwrap().starts_with("this boot will not end"));
    }

    #[test]
    fn a_simple_unit_kills_nothing_but_what_killed_before_will_again() {
        let mut history = killed_twice();
        history.supervision.unit = Some(unit("simple"));
        history.supervision.in_pod = true;
        let kill = foresee(&prospect(&history, 29)).killed.unwrap();
        assert!(
            kill.who.starts_with("a probe") && kill.raise.contains("failureThreshold: 372"),
            "{kill:?}"
        );
        // It is done before that.
        assert_eq!(foresee(&prospect(&history, 5)).killed, None);
    }

    #[test]
    fn ends_that_are_not_alike_are_no_limit() {
        let mut history = killed_twice();
        history.failed[1].lasted_ms = Some(3 * MIN);
        let seen = foresee(&prospect(&history, 29));
        assert_eq!(seen.killed, None);
        assert!(
            seen.crash_loop
                .unwrap()
                .ends_with("this boot needs about 31 min")
        );
    }

    #[test]
    fn one_failed_boot_is_no_loop_and_memory_is_named() {
        let mut history = killed_twice();
        history.supervision.cgroup = Some(Cgroup {
            oom_kills: Some(2),
            ..Cgroup::default()
        });
        assert!(
            foresee(&prospect(&history, 5))
                .crash_loop
                .unwrap()
                .contains("2 kills for memory")
        );
        history.failed.pop();
        assert_eq!(foresee(&prospect(&history, 5)).crash_loop, None);
    }

    #[test]
    fn the_shorter_way_is_advised() {
        let history = History::default();
        // 11 min with the restart.
        let long = foresee(&prospect(&history, 90)).advice.unwrap();
        assert!(
            long.starts_with(
                "stop, recover offline and boot is shorter: about 11 min against 1 h 30 min"
            ),
            "{long}"
        );
        let short = foresee(&prospect(&history, 5)).advice.unwrap();
        assert!(
            short.starts_with("wait: 5 min are left")
                && short.ends_with(
                    "stopping throws all progress away (assumed: 1 min to stop and start)"
                ),
            "{short}"
        );
    }

    #[test]
    fn kills_for_memory_are_not_blamed_on_a_probe() {
        let mut history = killed_twice();
        history.supervision.in_pod = true;
        history.supervision.cgroup = Some(Cgroup {
            oom_kills: Some(2),
            ..Cgroup::default()
        });
        let seen = foresee(&prospect(&history, 29));
        let kill = seen.killed.unwrap();
        assert!(kill.who.starts_with("lack of memory"), "{kill:?}");
        assert_eq!(kill.raise, MORE_MEMORY);
        assert!(seen.advice.unwrap().starts_with("memory:"));
        // The kernel sends no SIGTERM.
        history.failed[0].end = history.failed[1].end.clone();
        let kill = foresee(&prospect(&history, 29)).killed.unwrap();
        assert!(kill.who.starts_with("a probe"), "{kill:?}");
    }
}
