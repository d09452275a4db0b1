//! Finds the risks of stopping a broker, for `stop_verdict.rs` to judge: a kill before the shutdown has finished, and
//! topics that depend on this broker's replicas. It also estimates the startup time after a crash.

use std::collections::{BTreeMap, BTreeSet};

use super::facts::StartupFacts;
use super::problem::{Problem, ProblemKind, StartupEffect};
use super::startup_time::{ASSUMED_RATES, DirReads, dir_reads, estimate_startup_time};
use crate::format::file_name::DirName;
use crate::format::quantity::{counted, short_list, size_text};
use crate::log::{FindingCode, Severity};
use crate::metadata::MetadataImage;
use crate::plan::duration_text;
use crate::terms::{KafkaVersion, Order, Timestamp};

/// The time that a shutdown may take before the broker is killed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum StopTimeout {
    /// The broker is killed after this timeout, which `source` sets.
    Seconds { seconds: u64, source: String },
    /// No timeout is known. The text explains why.
    Unlimited(String),
    /// The broker runs in a container, whose grace period is not visible.
    Container,
}

impl Default for StopTimeout {
    fn default() -> Self {
        Self::Unlimited("no stop timeout is known".to_owned())
    }
}

/// How the broker will be stopped.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct StopFacts {
    pub grace: StopTimeout,
    /// The stop signal and where it is set, if the unit does not use SIGTERM.
    pub signal: Option<(String, String)>,
    /// `controlled.shutdown.enable`, where it is set.
    pub controlled_shutdown: Option<bool>,
    /// Those of `controlled.shutdown.max.retries` and `retry.backoff.ms` that are set.
    pub retry_keys: Vec<&'static str>,
    /// `min.insync.replicas` of the static configuration.
    pub min_isr: Option<i32>,
    /// The host's unwritten page cache in bytes (`Dirty` in `/proc/meminfo`).
    pub dirty_bytes: Option<u64>,
    /// Whether the broker is running. Only then is the cost of a crash reported.
    pub is_running: bool,
}

/// Returns the shutdown time per log in ms, for closing, a snapshot and checkpoints. Measured with thousands of small
/// logs.
fn per_log_ms(version: KafkaVersion) -> u64 {
    if version >= KafkaVersion::new(4, 0, 0) { 8 } else { 15 }
}

/// The fixed part of a shutdown in seconds: leader handoff and closing the network.
const FIXED_SHUTDOWN_S: u64 = 5;
/// The assumed rate at which dirty pages are flushed, in bytes per second.
const FLUSH_RATE: u64 = 100_000_000;
/// How long a KRaft broker waits for the controller at shutdown, in seconds.
const CONTROLLED_SHUTDOWN_TIMEOUT_S: u64 = 300;

pub(crate) fn stop_seconds(facts: &StartupFacts, stop: &StopFacts) -> u64 {
    let logs = facts.logs().count() as u64;
    let flush = stop.dirty_bytes.unwrap_or(0) / FLUSH_RATE;
    FIXED_SHUTDOWN_S + logs * per_log_ms(facts.version) / 1000 + flush
}

/// Returns the risks and costs that the facts show. A missing fact gives no problem here.
pub(crate) fn stop_risks(facts: &StartupFacts, stop: &StopFacts) -> Vec<Problem> {
    let mut problems = vec![check_timeout(facts, stop)];
    problems.extend(check_signal(stop));
    problems.extend(check_controlled_shutdown(facts, stop));
    problems.extend(check_isrs(facts, stop));
    // A crash would leave every log dir unclean.
    let reads = dir_reads(facts, |_| true);
    problems.extend(stop.is_running.then(|| crash_cost_note(&reads)));
    problems.extend(startup_times_note(&reads));
    problems
}

/// Returns a warning if `facts` do not show which replicas are in sync.
pub(crate) fn missing_metadata_warning(facts: &StartupFacts) -> Option<Problem> {
    if facts.image.is_some() && facts.config.node_id.is_some() {
        return None;
    }
    let why = if facts.config.is_kraft() { "this host has no readable metadata log" } else { "ZooKeeper was not read" };
    Some(unknown_isr_warning(why))
}

pub(crate) fn unknown_isr_warning(why: &str) -> Problem {
    let text = format!("It is unknown whether other replicas are in sync: {why}.");
    let problem = stop_problem(FindingCode::BelowMinIsr, Severity::Warning, text);
    problem.next("Check the cluster: kafka-topics.sh --describe --under-min-isr-partitions")
}

/// Returns a problem of the shutdown, which does not affect the next startup.
pub(crate) fn stop_problem(code: FindingCode, severity: Severity, text: impl Into<String>) -> Problem {
    Problem::new(code, StartupEffect::Nothing, text).severity(severity).kind(ProblemKind::Other("stop"))
}

/// Compares the estimated shutdown time with the timeout after which the broker is killed.
fn check_timeout(facts: &StartupFacts, stop: &StopFacts) -> Problem {
    let seconds = stop_seconds(facts, stop);
    let partitions = counted(facts.logs().count() as u64, "partition");
    let estimate = format!("A shutdown takes about {seconds} s ({partitions}, including leader handoff)");
    // The estimate is rough, so a timeout must be twice as long to pass, and a suggested one is three times as long.
    let suggested = (seconds * 3).max(CONTROLLED_SHUTDOWN_TIMEOUT_S);
    let problem = |severity: Severity, text: String| stop_problem(FindingCode::StopTooSlow, severity, text);
    match &stop.grace {
        StopTimeout::Seconds { seconds: timeout, source } if *timeout < seconds * 2 => {
            let text = format!(
                "{estimate}, but the broker is killed after {timeout} s ({source}). The next startup \
                 then scans everything above the recovery points."
            );
            let severity = if *timeout < seconds { Severity::Fatal } else { Severity::Warning };
            problem(severity, text).next(format!(
                "Raise the timeout: TimeoutStopSec={suggested} in the unit, docker stop -t \
                 {suggested}, stopwaitsecs={suggested}, or terminationGracePeriodSeconds: {suggested}"
            ))
        }
        StopTimeout::Seconds { seconds: timeout, source } => {
            problem(Severity::Routine, format!("{estimate}. The timeout is {timeout} s ({source})."))
        }
        StopTimeout::Container => {
            let text = format!(
                "{estimate}. The container's grace period is not visible from here. By default Docker \
                 waits 10 s and Kubernetes 30 s."
            );
            problem(Severity::Warning, text).next(format!(
                "Use docker stop -t {suggested} or terminationGracePeriodSeconds: {suggested}. Give \
                 krescue the actual value with --grace SECONDS."
            ))
        }
        StopTimeout::Unlimited(why) => problem(Severity::Routine, format!("{estimate}; {why}.")),
    }
}

/// Reports a stop signal on which the JVM does not run Kafka's shutdown hook.
fn check_signal(stop: &StopFacts) -> Option<Problem> {
    let (signal, source) = stop.signal.as_ref()?;
    if ["SIGTERM", "TERM", "SIGINT", "INT", "SIGHUP", "HUP"].contains(&signal.as_str()) {
        return None;
    }
    let text = format!(
        "{signal} ({source}) does not shut a broker down cleanly. The broker dies at once or ignores the signal."
    );
    Some(stop_problem(FindingCode::StopTooSlow, Severity::Fatal, text).next("Set KillSignal=SIGTERM in the unit."))
}

fn check_controlled_shutdown(facts: &StartupFacts, stop: &StopFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    if stop.controlled_shutdown == Some(false) {
        let text = "controlled.shutdown.enable=false: the broker does not hand off leadership, so its \
             partitions have no leader until its session expires.";
        let problem = stop_problem(FindingCode::ControlledShutdown, Severity::Warning, text);
        problems.push(problem.next("Set it to true. The change takes effect at the next startup."));
    }
    if facts.config.is_kraft() && !stop.retry_keys.is_empty() {
        let text = format!(
            "{} ignored by a KRaft broker ({}), which waits up to {CONTROLLED_SHUTDOWN_TIMEOUT_S} s for the \
             controller.",
            match stop.retry_keys.as_slice() {
                [one] => format!("{one} is"),
                keys => format!("{} are", keys.join(" and ")),
            },
            facts.version
        );
        problems.push(stop_problem(FindingCode::ControlledShutdown, Severity::Routine, text));
    }
    problems
}

pub(crate) fn min_isr_of(image: &MetadataImage, topic: &str, static_default: Option<i32>) -> i32 {
    const KEY: &str = "min.insync.replicas";
    let cluster_default = || image.broker_config(None, KEY);
    let text = image.topic_config(topic, KEY).or_else(cluster_default);
    let dynamic = text.and_then(|text| text.trim().parse().ok());
    dynamic.or(static_default).unwrap_or(1)
}

/// Reports each topic that would go offline, or fall below `min.insync.replicas`, once this broker leaves the ISR.
fn check_isrs(facts: &StartupFacts, stop: &StopFacts) -> Vec<Problem> {
    let (Some(image), Some(node)) = (facts.image.as_ref(), facts.config.node_id) else { return Vec::new() };
    let mut problems = Vec::new();
    let age = metadata_age_text(image.timestamp, facts.now);
    for (topic, state) in image.topics() {
        let min = min_isr_of(image, topic, stop.min_isr);
        let mut going_offline = Vec::new();
        let mut below_min = Vec::new();
        let mut dead_peer = None;
        for (number, partition) in state.partitions.numbered() {
            if !partition.isr.contains(&node) {
                continue;
            }
            let peers_in_sync = i32::try_from(partition.isr.len()).unwrap_or(i32::MAX) - 1;
            if peers_in_sync == 0 {
                going_offline.push(*number);
            } else if peers_in_sync < min {
                below_min.push(*number);
            } else {
                continue;
            }
            let is_dead = |id: &i32| *id != node && image.broker(*id).is_some_and(|broker| broker.fenced);
            dead_peer = dead_peer.or_else(|| partition.replicas.iter().copied().find(is_dead));
        }
        // No replica on a dead broker catches up by itself.
        let wait_advice = dead_peer.map_or_else(|| "Wait".to_owned(), |id| format!("Bring back broker {id}, and wait"));
        if !going_offline.is_empty() {
            let text = format!(
                "Topic {topic}: {} would have no in-sync replica and be offline until this broker is \
                 back ({age}).",
                partitions_text(&going_offline)
            );
            problems.push(stop_problem(FindingCode::BelowMinIsr, Severity::Loss, text).next(format!(
                "{wait_advice} until other replicas are in sync (kafka-topics.sh --describe \
                     --under-replicated-partitions), or accept the outage. It is unavoidable for \
                     a topic with one replica.",
            )));
        }
        if !below_min.is_empty() {
            let text = format!(
                "Topic {topic}: {} would fall below min.insync.replicas={min} and reject writes with \
                 acks=all ({age}).",
                partitions_text(&below_min)
            );
            let problem = stop_problem(FindingCode::BelowMinIsr, Severity::Warning, text);
            problems.push(problem.next(format!("{wait_advice} until the other replicas are in sync.")));
        }
    }
    problems
}

/// Describes the age of the metadata log, whose last record was written at `written`.
pub(super) fn metadata_age_text(written: Timestamp, now: Timestamp) -> String {
    let seconds = u64::try_from(now.0.saturating_sub(written.0) / 1000).unwrap_or(0);
    format!("the metadata is {} old", duration_text(seconds))
}

fn partitions_text(partitions: &[i32]) -> String {
    const MAX_LISTED: usize = 10;
    let noun = if partitions.len() == 1 { "partition" } else { "partitions" };
    format!("{noun} {}", short_list(partitions, MAX_LISTED))
}

/// Reports how much Kafka would scan at startup if the broker crashed now.
fn crash_cost_note(reads: &[DirReads]) -> Problem {
    let bytes = reads.iter().map(DirReads::bytes).sum();
    let time = estimate_startup_time(reads, 1, ASSUMED_RATES);
    let mut by_topic: BTreeMap<String, u64> = BTreeMap::new();
    for (name, bytes) in reads.iter().flat_map(|dir| &dir.logs) {
        let topic = DirName::parse(name).partition().map_or_else(|| name.clone(), |partition| partition.topic.clone());
        *by_topic.entry(topic).or_default() += bytes;
    }
    let mut topics: Vec<(String, u64)> = by_topic.into_iter().collect();
    topics.order_by_key(|(_, bytes)| std::cmp::Reverse(*bytes));
    let largest = topics.iter().take(5).filter(|(_, bytes)| *bytes > 0);
    let largest: Vec<String> = largest.map(|(topic, bytes)| format!("{topic} {}", size_text(*bytes))).collect();
    let text = format!(
        "After a crash now, startup would scan {}, which takes about {} with one recovery thread \
         per log dir.{}",
        size_text(bytes),
        seconds_text(time.seconds),
        if largest.is_empty() { String::new() } else { format!(" Largest topics: {}.", largest.join(", ")) }
    );
    stop_problem(FindingCode::CrashCost, Severity::Routine, text)
}

/// Reports the startup time after a crash for several recovery thread counts.
fn startup_times_note(reads: &[DirReads]) -> Option<Problem> {
    let (largest, bytes) = reads.iter().flat_map(|dir| &dir.logs).max_by_key(|(_, bytes)| *bytes)?;
    let time_with = |threads| estimate_startup_time(reads, threads, ASSUMED_RATES);
    let estimates = [1, 2, 4, 8].map(|threads| format!("{threads}: {}", seconds_text(time_with(threads).seconds)));
    let slowest = [1, 8].into_iter().filter_map(|threads| time_with(threads).slowest);
    let slowest: BTreeSet<String> = slowest.map(|dir| dir.display().to_string()).collect();
    #[expect(clippy::cast_precision_loss, reason = "an estimate")]
    let largest_seconds = *bytes as f64 / ASSUMED_RATES.thread_rate;
    let text = format!(
        "Startup time after a crash, by num.recovery.threads.per.data.dir: {}. Slowest log dir: \
         {}. {largest} ({}) alone takes {}. This assumes {} MB/s per disk and {} MB/s per thread.",
        estimates.join(", "),
        slowest.into_iter().collect::<Vec<_>>().join(", "),
        size_text(*bytes),
        seconds_text(largest_seconds),
        ASSUMED_RATES.disk_rate / 1e6,
        ASSUMED_RATES.thread_rate / 1e6
    );
    Some(stop_problem(FindingCode::BootTime, Severity::Routine, text))
}

fn seconds_text(seconds: f64) -> String {
    if seconds < 90.0 {
        format!("{seconds:.0} s")
    } else if seconds < 5400.0 {
        format!("{:.0} min", seconds / 60.0)
    } else {
        format!("{:.1} h", seconds / 3600.0)
    }
}

/// Returns the bytes that Kafka would scan after a crash now. A clean dir counts only if the broker is running.
pub(crate) fn crash_scan_bytes(facts: &StartupFacts, is_running: bool) -> u64 {
    dir_reads(facts, |dir| is_running || !dir.is_clean()).iter().map(DirReads::bytes).sum()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::metadata::image_of;
    use crate::plan::preflight::stop_verdict::STOP_SOURCES;
    use crate::plan::preflight::testing::{facts, log, log_dir};
    use crate::plan::preflight::{CheckSource, CheckSources, SourceState, judge_stop};

    /// Returns two dirs, the first with larger logs. After a crash, Kafka scans the last two segments of each log.
    fn two_dirs() -> StartupFacts {
        let logs = |names: [&str; 2], bytes: u64| {
            let logs = names.map(|name| log(name, 1500, &[bytes; 3]));
            logs.to_vec()
        };
        facts(vec![
            log_dir("/a", false, logs(["t-0", "t-1"], 700_000_000)),
            log_dir("/b", true, logs(["u-0", "u-1"], 100_000_000)),
        ])
    }

    fn of(problems: &[Problem], code: FindingCode) -> Vec<(Severity, String)> {
        let problems = problems.iter().filter(|problem| problem.finding.code == code);
        problems.map(|problem| (problem.finding.severity, problem.finding.text.clone())).collect()
    }

    fn with_grace(seconds: u64) -> StopFacts {
        StopFacts {
            grace: StopTimeout::Seconds { seconds, source: "TimeoutStopSec= of kafka.service".to_owned() },
            ..StopFacts::default()
        }
    }

    fn check_stop(facts: &StartupFacts, stop: &StopFacts) -> Vec<Problem> {
        stop_risks(facts, stop).into_iter().chain(missing_metadata_warning(facts)).collect()
    }

    #[test]
    fn a_grace_is_compared_with_what_a_stop_takes() {
        let facts = two_dirs();
        // Four logs add nothing to the fixed time.
        assert_eq!(stop_seconds(&facts, &StopFacts::default()), 5);
        let severity = |seconds| {
            let problems = check_stop(&facts, &with_grace(seconds));
            of(&problems, FindingCode::StopTooSlow)[0].0
        };
        assert_eq!(severity(4), Severity::Fatal);
        assert_eq!(severity(5), Severity::Warning);
        assert_eq!(severity(9), Severity::Warning);
        assert_eq!(severity(10), Severity::Routine);
        let mut stop = with_grace(10);
        stop.dirty_bytes = Some(1_000_000_000);
        assert_eq!(stop_seconds(&facts, &stop), 15, "dirty pages are written first");
        let problems = check_stop(&facts, &stop);
        assert_eq!(of(&problems, FindingCode::StopTooSlow)[0].0, Severity::Fatal);
        stop.grace = StopTimeout::Container;
        let problems = check_stop(&facts, &stop);
        let reported = &of(&problems, FindingCode::StopTooSlow)[0];
        assert_eq!(reported.0, Severity::Warning);
        assert!(reported.1.contains("Docker waits 10 s and Kubernetes 30 s"), "{}", reported.1);
    }

    #[test]
    fn many_logs_take_longer_on_3_x() {
        let logs = (0..2000).map(|number| log(&format!("t-{number}"), 0, &[1]));
        let mut facts = facts(vec![log_dir("/a", false, logs.collect())]);
        assert_eq!(stop_seconds(&facts, &StopFacts::default()), 5 + 16);
        facts.version = KafkaVersion::new(3, 9, 1);
        assert_eq!(stop_seconds(&facts, &StopFacts::default()), 5 + 30);
    }

    #[test]
    fn a_wrong_signal_and_ignored_keys_are_reported() {
        let mut stop = StopFacts {
            signal: Some(("SIGQUIT".to_owned(), "KillSignal= of x".to_owned())),
            controlled_shutdown: Some(false),
            retry_keys: vec!["controlled.shutdown.max.retries"],
            ..StopFacts::default()
        };
        let mut facts = two_dirs();
        let problems = check_stop(&facts, &stop);
        let reported = of(&problems, FindingCode::StopTooSlow);
        assert!(reported.iter().any(|of| of.0 == Severity::Fatal && of.1.contains("SIGQUIT")));
        // Brokers in ZooKeeper mode use the key.
        assert_eq!(of(&problems, FindingCode::ControlledShutdown).len(), 1);
        facts.config.metadata = crate::plan::preflight::facts::MetadataStore::Quorum;
        let problems = check_stop(&facts, &stop);
        let reported = of(&problems, FindingCode::ControlledShutdown);
        assert_eq!(reported.len(), 2);
        assert!(reported[1].1.contains("max.retries is ignored by a KRaft broker (4.4.0)"), "{reported:?}");
        stop.signal = Some(("SIGTERM".to_owned(), "KillSignal= of x".to_owned()));
        let problems = check_stop(&facts, &stop);
        let fatal = problems.iter().filter(|of| of.finding.severity == Severity::Fatal);
        assert_eq!(fatal.count(), 0);
    }

    #[test]
    fn partitions_without_enough_others_in_sync_are_named() {
        let mut facts = two_dirs();
        facts.config.node_id = Some(1);
        let unknown = check_stop(&facts, &StopFacts::default());
        assert_eq!(of(&unknown, FindingCode::BelowMinIsr)[0].0, Severity::Warning);
        let isr = [("alone", vec![1]), ("two", vec![1, 2]), ("three", vec![1, 2, 3]), ("elsewhere", vec![2])];
        facts.image = Some(Arc::new(image_of(&isr)));
        let stop = StopFacts { min_isr: Some(2), ..StopFacts::default() };
        let problems = check_stop(&facts, &stop);
        let reported = of(&problems, FindingCode::BelowMinIsr);
        assert_eq!(reported.len(), 2, "{reported:?}");
        assert_eq!(reported[0].0, Severity::Loss);
        assert!(reported[0].1.starts_with("Topic alone: partition 0 would have no in-sync replica"), "{reported:?}");
        assert_eq!(reported[1].0, Severity::Warning);
        assert!(reported[1].1.starts_with("Topic two: partition 0 would fall below"), "{reported:?}");
    }

    #[test]
    fn a_crash_costs_the_bytes_above_the_recovery_points() {
        let facts = two_dirs();
        assert_eq!(crash_scan_bytes(&facts, false), 2_800_000_000, "the second dir is clean");
        assert_eq!(crash_scan_bytes(&facts, true), 3_200_000_000, "a broker that runs has no marker");
        let stop = StopFacts { is_running: true, ..StopFacts::default() };
        let problems = check_stop(&facts, &stop);
        let cost = &of(&problems, FindingCode::CrashCost)[0].1;
        assert!(cost.contains("would scan 2.97 GiB"), "{cost}");
        assert!(cost.ends_with("t 2.60 GiB, u 381 MiB."), "{cost}");
        let times = &of(&problems, FindingCode::BootTime)[0].1;
        // 2.8 GB at 400 MB/s: the disk is the limit for any number of threads.
        assert!(times.contains("1: 7 s, 2: 7 s, 4: 7 s, 8: 7 s. Slowest log dir: /a"), "{times}");
        let down = check_stop(&facts, &StopFacts::default());
        assert_eq!(of(&down, FindingCode::CrashCost), []);
    }

    #[test]
    fn only_enough_others_in_sync_make_a_stop_safe() {
        let verdict = |isr: Option<Vec<i32>>| {
            let mut facts = two_dirs();
            facts.config.node_id = Some(1);
            facts.image = isr.map(|isr| Arc::new(image_of(&[("t", isr)])));
            let stop = StopFacts { min_isr: Some(2), ..with_grace(300) };
            let mut sources = CheckSources::read(STOP_SOURCES);
            if let Some(unknown) = missing_metadata_warning(&facts) {
                sources = sources.with(CheckSource::Metadata, SourceState::Missing(Box::new(unknown)));
            }
            judge_stop(stop_risks(&facts, &stop), Vec::new(), &sources).headline()
        };
        assert!(verdict(Some(vec![1, 2, 3])).starts_with("SAFE TO STOP"));
        assert!(verdict(Some(vec![1, 2])).starts_with("DO NOT STOP YET: 1 topic "));
        assert!(verdict(Some(vec![1])).starts_with("DO NOT STOP: 1 topic "));
        assert!(verdict(None).starts_with("UNKNOWN"));
    }
}
