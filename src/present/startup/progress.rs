//! The text for the progress and the problems of a broker's startup, for the dashboard, `watch` and `status`.
//! In a report, `refused` counts the registrations that the controller rejected, and `works` has the partitions that
//! are being recovered. `bytes_by` and `logs_by` name the source that counts the bytes and the partitions.

use jiff::tz::TimeZone;
use serde::Serialize;

use super::remedy;
use crate::observe::server_log::{LoggedProblem, StartupEnd, StartupEvent, StartupPhase, is_hang};
use crate::observe::{FirstRetentionPass, IsrCatchUp, KernelKill, ProgressSource, StartupReport, TimeEstimate};
use crate::present::text::{self, count, plural};
use crate::terms::Timestamp;

/// The age in ms from which the source of the progress is shown as stale.
const STALE_MS: i64 = 5000;

const KEEP_RECORDS: &str = "stop the broker before it writes to this partition, then check whether krescue's quarantine or another replica still has the records";

const REPAIR_LOG_DIR: &str = "repair the log dir, then start the broker again";

/// A controller refuses a restarted broker's registration until its old session expires. At the default timeout, up to
/// this many refusals are normal.
const MAX_NORMAL_REFUSALS: u64 = 9;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TroubleText {
    pub code: &'static str,
    pub dir: Option<String>,
    /// The partition dir's name, if it is known.
    pub partition: Option<String>,
    pub text: String,
    /// What to do next; empty if nothing needs to be done.
    pub next: &'static str,
}

impl TroubleText {
    pub fn of(trouble: &LoggedProblem) -> Self {
        let mut described = Self::of_event(&trouble.event);
        if let Some(bytes) = trouble.cut_bytes {
            described.text = format!("{} ({} bytes)", described.text, count(bytes));
        }
        if let Some(cause) = &trouble.cause {
            described.text = format!("{}: {cause}", described.text);
        }
        if let Some(next) = remedy::urgent_remedy(trouble) {
            described.next = next;
        } else if described.next.is_empty() {
            described.next = remedy::remedy(&described.text).unwrap_or_default();
        }
        described
    }

    fn of_event(event: &StartupEvent) -> Self {
        let described = |code, text: String, next| Self { code, dir: None, partition: None, text, next };
        match event {
            StartupEvent::Cut { log, dir, base_offset, offset } => {
                described("cut", format!("Kafka truncates segment {base_offset} at offset {offset}"), "").at(dir, log)
            }
            StartupEvent::InvalidMessages { file, position } => {
                described("invalid_batch", format!("{file} is invalid starting at byte {}", count(position.0)), "")
            }
            StartupEvent::EmptyTried { log, dir, base_offset } => {
                let what = format!(
                    "Kafka tries to empty segment {base_offset}: its offsets are out of order or, since Kafka 4.0, its \
                     recovery hit an I/O error"
                );
                described("segment_empty_tried", what, "").at(dir, log)
            }
            StartupEvent::Emptied { log, dir, base_offset } => {
                described("segment_emptied", format!("Kafka emptied segment {base_offset}"), KEEP_RECORDS).at(dir, log)
            }
            StartupEvent::SegmentsDeleted { log, dir, segments } => {
                let bytes = segments.iter().map(|segment| segment.bytes).sum();
                let count = plural(segments.len() as u64, "segment", "segments");
                let what = format!("Kafka deletes {count} after the truncation point, {}", text::bytes(bytes));
                described("segments_deleted", what, KEEP_RECORDS).at(dir, log)
            }
            StartupEvent::AllDeleted { log, dir, log_end_offset, log_start_offset } => {
                let what = format!(
                    "Kafka deletes all segments: the log end offset {log_end_offset} is below the log start offset \
                     {log_start_offset}"
                );
                described("all_deleted", what, KEEP_RECORDS).at(dir, log)
            }
            StartupEvent::Stray { from, to } => {
                let what = format!("{from} is not assigned to this broker, so Kafka renamed it to {to}");
                let next = "unless the topic was deleted or reassigned, stop the broker and run krescue metadata check";
                let (dir, log) = from.rsplit_once('/').unwrap_or_default();
                described("stray", what, next).at(dir, log)
            }
            StartupEvent::DirOffline { dir } => {
                let what = format!("the broker took {dir} offline and serves none of its partitions");
                described("dir_offline", what, REPAIR_LOG_DIR).at(dir, "")
            }
            StartupEvent::LogFailed { path, dir, .. } => {
                described("log_failed", format!("{path} could not be loaded"), REPAIR_LOG_DIR).at(dir, "")
            }
            StartupEvent::RecreatedEmpty { log } => described(
                "recreated_empty",
                "Kafka recreated the partition, empty, in another log dir".to_owned(),
                "delete the newer, empty copy, or the next startup fails on the duplicate directory",
            )
            .at("", log),
            StartupEvent::MetadataNotApplied { what } => described(
                "metadata_not_applied",
                format!("some partitions may not be served: {what}"),
                "repair the checkpoint that the cause names, then start the broker again",
            ),
            StartupEvent::CleanerDead => described(
                "cleaner_dead",
                "the log cleaner has died, so compacted topics keep growing".to_owned(),
                "repair cleaner-offset-checkpoint, then start the broker again",
            ),
            StartupEvent::Error(what) => described("error", what.clone(), ""),
            StartupEvent::Fatal(what) => described("fatal", what.clone(), ""),
            _ => described("other", String::new(), ""),
        }
    }

    /// Sets the log dir and the partition. An empty name stands for an unknown one.
    fn at(self, dir: &str, partition: &str) -> Self {
        let non_empty = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        Self { dir: non_empty(dir), partition: non_empty(partition), ..self }
    }
}

pub(crate) fn end_text(end: &StartupEnd) -> String {
    match end {
        StartupEnd::Up => "the broker is up".to_owned(),
        StartupEnd::Died { cause } if is_hang(cause) => cause.clone(),
        StartupEnd::Died { cause } => format!("the startup failed: {cause}"),
        StartupEnd::Stopped { signal } => {
            format!("{signal} ended the startup; the next startup repeats the whole recovery")
        }
        StartupEnd::Killed => {
            "the process ended without a message, as if it was killed; the next startup repeats the whole recovery"
                .to_owned()
        }
    }
}

/// Describes how a startup ended, including a kill by the kernel.
pub(crate) fn end_text_with_kill(end: &StartupEnd, kernel: Option<&KernelKill>) -> String {
    let Some(kill) = kernel else {
        return end_text(end);
    };
    let limit = if kill.by_cgroup {
        "its cgroup's memory limit was reached. Raise it, or lower the heap (KAFKA_HEAP_OPTS)"
    } else {
        "the host's memory was full. Free some, or lower the heap (KAFKA_HEAP_OPTS)"
    };
    format!("the kernel killed process {} for memory: {limit}. The next startup repeats the whole recovery", kill.pid)
}

/// Describes how far a broker has caught up, and the age of that information.
pub(crate) fn catch_up_text(catch_up: &IsrCatchUp, now: Timestamp) -> String {
    let state = match catch_up.fenced {
        Some(true) => "fenced (no clients yet)",
        Some(false) => "registered",
        None => "not registered yet",
    };
    let partitions = plural(catch_up.partitions, "partition", "partitions");
    let example = catch_up.first.as_ref().map_or_default(|example| format!(" (such as {example})"));
    let sync = match catch_up.not_in_sync {
        _ if catch_up.fenced.is_none() => format!("ISR of {partitions} unknown"),
        0 => format!("all {partitions} in sync"),
        count => format!("{} of {partitions} not in sync yet{example}", text::count(count)),
    };
    let age = catch_up.as_of.map_or_else(|| "age unknown".to_owned(), |at| text::age(at, now));
    format!("{state}, {sync} (metadata log, {age})")
}

/// Describes what the first retention pass after startup deletes. Returns `None` if it is known to delete nothing.
pub(crate) fn first_retention_text(pass: &FirstRetentionPass) -> Option<String> {
    let unknown = (!pass.unknown_topics.is_empty()).then(|| {
        format!(
            "the retention of {} is unknown, so the first retention pass may delete from them (see krescue segments)",
            plural(pass.unknown_topics.len() as u64, "topic", "topics")
        )
    });
    match (known_deletions(pass), unknown) {
        (Some(known), Some(unknown)) => Some(format!("{known}; {unknown}")),
        (known, unknown) => known.or(unknown),
    }
}

fn known_deletions(pass: &FirstRetentionPass) -> Option<String> {
    const MAX_TOPICS: usize = 3;
    if pass.segments == 0 {
        return None;
    }
    let named = pass.topics.iter().take(MAX_TOPICS);
    let mut named: Vec<String> = named.map(|(topic, bytes)| format!("{topic} {}", text::bytes(*bytes))).collect();
    if let more @ 1.. = pass.topics.len().saturating_sub(MAX_TOPICS) {
        named.push(plural(more as u64, "more topic", "more topics"));
    }
    Some(format!(
        "30 s after the partitions are loaded, retention deletes {}, {}: {}",
        plural(pass.segments, "segment", "segments"),
        text::bytes(pass.bytes),
        named.join(", ")
    ))
}

pub(crate) fn phase_label(phase: StartupPhase) -> &'static str {
    match phase {
        StartupPhase::Starting => "starting",
        StartupPhase::Loading => "loading",
        StartupPhase::CatchingUp => "catching up",
        StartupPhase::Opening => "opening",
        StartupPhase::Ended => "ended",
    }
}

/// Describes the progress of a startup in one line: `loading 120 of 400 partitions (42%), about 18 min, until 14:20:31`.
pub(crate) fn progress_line(report: &StartupReport, zone: &TimeZone) -> String {
    let activity = activity(report);
    let bytes = report.progress.filter(|progress| progress.bytes_total > 0 && report.phase == StartupPhase::Loading);
    let Some(bytes) = bytes else {
        return activity;
    };
    let percent = text::percent(bytes.bytes_done, bytes.bytes_total).unwrap_or(0);
    let left = bytes.left.map_or_else(|| "time left unknown".to_owned(), |left| time_left_text(left, report.at, zone));
    format!("{activity} ({percent}%), {left}")
}

/// Returns the time left, its range and the expected end: `about 18 min (15 min to 24 min), until 14:20:31`.
pub(crate) fn time_left_text(left: TimeEstimate, at: Timestamp, zone: &TimeZone) -> String {
    let until = Timestamp(at.0.saturating_add(left.likely_ms));
    format!("about {}, until {}", estimate_with_range(left), text::clock(until, zone))
}

/// Returns an estimate with its range: `18 min (15 min to 24 min)`.
pub(crate) fn estimate_with_range(left: TimeEstimate) -> String {
    let [min, likely, max] = [left.least_ms, left.likely_ms, left.most_ms].map(rounded_up);
    if min == max { likely } else { format!("{likely} ({min} to {max})") }
}

fn rounded_up(ms: i64) -> String {
    text::duration(u64::try_from(ms).unwrap_or(0).div_ceil(1000))
}

/// Returns each source of progress, such as the server log, with the numbers it provides, its problem and its file
/// rotations. Ages are left out, so that callers can detect a change.
pub(crate) fn source_state(report: &StartupReport) -> Vec<(&'static str, &'static str, Option<&str>, u64)> {
    let sources = report.sources.iter();
    sources
        .map(|status| {
            (status.source.name(), counted_by(report, status.source), status.trouble.as_deref(), status.turned)
        })
        .collect()
}

/// Returns the age of the byte progress once it is stale: `threads 12 s ago`.
pub(crate) fn stale_age_text(report: &StartupReport) -> Option<String> {
    if report.phase != StartupPhase::Loading {
        return None;
    }
    let source = report.bytes_by?;
    let at = report.sources.iter().find(|status| status.source == source)?.at?;
    (report.at.0.saturating_sub(at.0) >= STALE_MS).then(|| format!("{} {}", source.name(), text::age(at, report.at)))
}

/// Names what a source of progress counts for this report, as a suffix such as ` (bytes, partitions)`.
fn counted_by(report: &StartupReport, source: ProgressSource) -> &'static str {
    let counts_partitions = report.dirs.iter().any(|dir| dir.logs_by == Some(source));
    match (report.bytes_by == Some(source), counts_partitions) {
        (true, true) => " (bytes, partitions)",
        (true, false) => " (bytes)",
        (false, true) => " (partitions)",
        (false, false) => "",
    }
}

/// Returns where a report's numbers come from and how old they are: `threads (bytes) now, log (partitions) 3 s ago`.
pub(crate) fn sources_text(report: &StartupReport, now: Timestamp) -> String {
    let parts = report.sources.iter().map(|source| {
        let name = format!("{}{}", source.source.name(), counted_by(report, source.source));
        let name = match source.turned {
            0 => name,
            1 => format!("{name} rotated once"),
            times => format!("{name} rotated {times} times"),
        };
        match (&source.trouble, source.at) {
            (Some(why), None) => format!("{name} unavailable: {why}"),
            (None, None) => format!("{name} no data yet"),
            (None, Some(at)) => format!("{name} {}", text::age(at, now)),
            (Some(why), Some(at)) => format!("{name} {}: {why}", text::age(at, now)),
        }
    });
    parts.collect::<Vec<_>>().join(", ")
}

/// Returns what the broker is doing, as a lower-case fragment: `loading 120 of 400 partitions`.
pub(crate) fn activity(report: &StartupReport) -> String {
    let (done, all) = report.partitions_done_and_total();
    let partitions = format!("{} of {}", count(done), plural(all, "partition", "partitions"));
    let loaded = if all > 0 { format!(" ({partitions} loaded)") } else { String::new() };
    match (report.phase, &report.catch_up) {
        (StartupPhase::Starting | StartupPhase::CatchingUp, _) if report.refused > MAX_NORMAL_REFUSALS => {
            "refused by the controller again and again: check whether another broker has this node.id".to_owned()
        }
        (StartupPhase::Starting, _) if report.refused > 0 => {
            "waiting for the previous session to expire, which is normal".to_owned()
        }
        (StartupPhase::Starting, _) => "starting".to_owned(),
        (StartupPhase::Loading, _) if all == 0 => "loading partitions".to_owned(),
        (StartupPhase::Loading, _) => format!("loading {partitions}"),
        (StartupPhase::CatchingUp, None) => format!("catching up with the cluster metadata{loaded}"),
        (StartupPhase::CatchingUp, Some(state)) => format!("catching up: {}", catch_up_text(state, report.at)),
        (StartupPhase::Opening, _) => format!("getting ready for clients{loaded}"),
        (StartupPhase::Ended, _) if report.end != Some(StartupEnd::Up) => format!("startup ended{loaded}"),
        (StartupPhase::Ended, None) => format!("started{loaded}"),
        (StartupPhase::Ended, Some(state)) => format!("started: {}", catch_up_text(state, report.at)),
    }
}

/// Returns the work that is done and the total: in bytes if they are known, or else in partitions.
pub(crate) fn done_and_total(report: &StartupReport) -> Option<(u64, u64)> {
    let bytes = report.progress.map(|progress| (progress.bytes_done, progress.bytes_total));
    let has_total = |(_, total): &(u64, u64)| *total > 0;
    bytes.filter(has_total).or(Some(report.partitions_done_and_total()).filter(has_total))
}

/// Returns the percentage, the rate and the time left of a startup that is loading partitions.
pub(crate) fn figures(report: &StartupReport) -> Vec<String> {
    if report.phase != StartupPhase::Loading {
        return vec![];
    }
    let percent = done_and_total(report).and_then(|(done, total)| text::percent(done, total));
    let progress = report.progress.filter(|progress| progress.bytes_total > 0);
    let left = progress.and_then(|progress| progress.left).map(|left| format!("{} left", rounded_up(left.likely_ms)));
    let figures = [
        percent.map(|percent| format!("{percent}%")),
        progress.and_then(|progress| progress.bytes_per_s).map(text::rate),
        left,
        stale_age_text(report).map(|age| format!("(last update: {age})")),
    ];
    figures.into_iter().flatten().collect()
}

/// Returns sentences about the bytes, the expected end, the slowest log dir and the current segment while loading.
pub(crate) fn details(report: &StartupReport, zone: &TimeZone) -> Vec<String> {
    if report.phase != StartupPhase::Loading {
        return vec![];
    }
    let mut lines = vec![];
    if let Some(progress) = report.progress.filter(|progress| progress.bytes_total > 0) {
        let read = text::bytes_out_of(progress.bytes_done, progress.bytes_total);
        let left =
            progress.left.map_or_default(|left| format!(" Time left: {}.", time_left_text(left, report.at, zone)));
        lines.push(format!("Read {read}.{left}"));
    }
    lines.extend(report.slowest_dir().map(|dir| format!("The slowest log dir is {}.", dir.path)));
    match report.works.split_first() {
        Some((work, others)) => {
            let more = match others.len() as u64 {
                0 => String::new(),
                more => format!(", and {}", plural(more, "more partition", "more partitions")),
            };
            lines.push(format!("Recovering {} at segment {}{more}.", work.name, work.base_offset));
        }
        None if (1..=MAX_NORMAL_REFUSALS).contains(&report.refused) => {
            lines.push("The broker's previous session has not expired yet, which is normal.".to_owned());
        }
        None => {}
    }
    lines
}

/// Returns the problems of the sources that the numbers come from, one a line.
pub(crate) fn source_problems(report: &StartupReport) -> Vec<String> {
    let problems = report.sources.iter().filter_map(|status| {
        let problem = status.trouble.as_ref()?;
        Some(format!("{}: {}", status.source.name(), text::sentence(problem)))
    });
    problems.collect()
}

pub(crate) fn phase_name(phase: StartupPhase) -> &'static str {
    match phase {
        StartupPhase::Starting => "starting",
        StartupPhase::Loading => "loading",
        StartupPhase::CatchingUp => "catching_up",
        StartupPhase::Opening => "opening",
        StartupPhase::Ended => "ended",
    }
}

/// The progress of a startup, as in the `progress` line of `watch`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct StatusStartup {
    pub(crate) phase: &'static str,
    pub(crate) bytes_done: Option<u64>,
    pub(crate) bytes_total: Option<u64>,
    pub(crate) bytes_per_s: Option<u64>,
    pub(crate) logs_done: u64,
    pub(crate) logs_total: u64,
    /// When the partitions will be loaded. It is `None` until there is a rate.
    pub(crate) end_time: Option<String>,
    /// The same time in Unix seconds, for Prometheus.
    #[serde(skip)]
    pub(crate) end_s: Option<i64>,
}

pub(crate) fn status_startup(report: &StartupReport) -> StatusStartup {
    let progress = report.progress;
    let (logs_done, logs_total) = report.partitions_done_and_total();
    let left = progress.and_then(|progress| progress.left);
    let end = left.map(|left| Timestamp(report.at.0.saturating_add(left.likely_ms)));
    StatusStartup {
        phase: phase_name(report.phase),
        bytes_done: progress.map(|progress| progress.bytes_done),
        bytes_total: progress.map(|progress| progress.bytes_total),
        bytes_per_s: progress.and_then(|progress| progress.bytes_per_s),
        logs_done,
        logs_total,
        end_time: end.map(Timestamp::rfc3339),
        end_s: end.map(|end| end.0 / 1000),
    }
}
