//! The text for the progress and the problems of a broker's startup, for the dashboard and `krescue watch`.

use jiff::tz::TimeZone;

use crate::observe::server_log::{BootEnd, BootEvent, BootPhase, BootProblem, is_hang};
use crate::observe::{BootReport, BootSource, CatchUp, FirstPass, KernelKill, TimeEstimate};
use crate::terms::Timestamp;

use super::{progress, remedy};
use crate::present::text;

/// The age in ms from which the source of the progress is shown as stale.
const STALE_MS: i64 = 5000;

/// The description of a problem during startup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TroubleText {
    /// The code for programs.
    pub code: &'static str,
    /// The log dir, if it is known.
    pub dir: Option<String>,
    /// The partition dir's name, if it is known.
    pub partition: Option<String>,
    pub text: String,
    /// What to do next; empty if nothing needs to be done.
    pub next: &'static str,
}

const KEEP: &str = "stop the broker before it writes to this partition, then check whether krescue's quarantine or another replica still has the records";
const REPAIR: &str = "repair the log dir, then start the broker again";

impl TroubleText {
    /// Describes `trouble`.
    pub fn of(trouble: &BootProblem) -> Self {
        let mut told = Self::of_event(&trouble.event);
        if let Some(bytes) = trouble.cut_bytes {
            told.text = format!("{} ({} bytes)", told.text, text::count(bytes));
        }
        if let Some(cause) = &trouble.cause {
            told.text = format!("{}: {cause}", told.text);
        }
        if let Some(next) = remedy::urgent(trouble) {
            told.next = next;
        } else if told.next.is_empty() {
            told.next = remedy::remedy(&told.text).unwrap_or_default();
        }
        told
    }

    fn of_event(event: &BootEvent) -> Self {
        let told = |code, text: String, next| Self { code, dir: None, partition: None, text, next };
        match event {
            BootEvent::Cut {
                log,
                dir,
                base_offset,
                offset,
            } => told(
                "cut",
                format!("Kafka truncates segment {base_offset} at offset {offset}"),
                "",
            )
            .at(dir, log),
            BootEvent::InvalidMessages { file, position } => told(
                "invalid_batch",
                format!("{file} is invalid starting at byte {}", text::count(position.0)),
                "",
            ),
            BootEvent::EmptyTried {
                log,
                dir,
                base_offset,
            } => told(
                "segment_empty_tried",
                format!(
                    "Kafka tries to empty segment {base_offset}: its offsets are out of order or, since Kafka 4.0, its recovery hit an I/O error"
                ),
                "",
            )
            .at(dir, log),
            BootEvent::Emptied {
                log,
                dir,
                base_offset,
            } => told(
                "segment_emptied",
                format!("Kafka emptied segment {base_offset}"),
                KEEP,
            )
            .at(dir, log),
            BootEvent::SegmentsDeleted { log, dir, segments } => {
                let bytes = segments.iter().map(|segment| segment.bytes).sum();
                let count = text::plural(segments.len() as u64, "segment", "segments");
                let what = format!("Kafka deletes {count} after the truncation point, {}", text::bytes(bytes));
                told("segments_deleted", what, KEEP).at(dir, log)
            }
            BootEvent::AllDeleted {
                log,
                dir,
                log_end_offset,
                log_start_offset,
            } => told(
                "all_deleted",
                format!("Kafka deletes all segments: the log end offset {log_end_offset} is below the log start offset {log_start_offset}"),
                KEEP,
            )
            .at(dir, log),
            BootEvent::Stray { from, to } => told(
                "stray",
                format!("{from} is not assigned to this broker, so Kafka renamed it to {to}"),
                "unless the topic was deleted or reassigned, stop the broker and run krescue metadata check",
            )
            .in_dir(from),
            BootEvent::DirOffline { dir } => {
                let what = format!("the broker took {dir} offline and serves none of its partitions");
                told("dir_offline", what, REPAIR).at(dir, "")
            }
            BootEvent::LogFailed { path, dir, .. } => {
                told("log_failed", format!("{path} could not be loaded"), REPAIR).at(dir, "")
            }
            BootEvent::RecreatedEmpty { log } => told(
                "recreated_empty",
                "Kafka recreated the partition, empty, in another log dir".to_owned(),
                "delete the newer, empty copy, or the next startup fails on the duplicate directory",
            )
            .at("", log),
            BootEvent::MetadataNotApplied { what } => told(
                "metadata_not_applied",
                format!("some partitions may not be served: {what}"),
                "repair the checkpoint that the cause names, then start the broker again",
            ),
            BootEvent::CleanerDead => told(
                "cleaner_dead",
                "the log cleaner has died, so compacted topics keep growing".to_owned(),
                "repair cleaner-offset-checkpoint, then start the broker again",
            ),
            BootEvent::Error(what) => told("error", what.clone(), ""),
            BootEvent::Fatal(what) => told("fatal", what.clone(), ""),
            _ => told("other", String::new(), ""),
        }
    }

    /// Sets the log dir and the partition dir from a path.
    fn in_dir(self, path: &str) -> Self {
        match path.rsplit_once('/') {
            Some((dir, log)) => self.at(dir, log),
            None => self,
        }
    }

    fn at(mut self, dir: &str, log: &str) -> Self {
        let some = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        self.dir = some(dir);
        self.partition = some(log);
        self
    }
}

/// Describes how a startup ended.
pub(crate) fn ended(end: &BootEnd) -> String {
    match end {
        BootEnd::Up => "the broker is up".to_owned(),
        BootEnd::Died { cause } if is_hang(cause) => cause.clone(),
        BootEnd::Died { cause } => format!("the startup failed: {cause}"),
        BootEnd::Stopped { signal } => {
            format!("{signal} ended the startup; the next startup repeats the whole recovery")
        }
        BootEnd::Killed => {
            "the process ended without a message, as if it was killed; the next startup repeats the whole recovery"
                .to_owned()
        }
    }
}

/// Describes how a startup ended, including a kill by the kernel.
pub(crate) fn ended_by(end: &BootEnd, kernel: Option<&KernelKill>) -> String {
    match kernel {
        Some(kill) => {
            let limit = if kill.by_cgroup {
                "its cgroup's memory limit was reached. Raise it, or lower the heap (KAFKA_HEAP_OPTS)"
            } else {
                "the host's memory was full. Free some, or lower the heap (KAFKA_HEAP_OPTS)"
            };
            format!(
                "the kernel killed process {} for memory: {limit}. The next startup repeats the whole recovery",
                kill.pid
            )
        }
        None => ended(end),
    }
}

/// Describes how far a broker has caught up, and the age of that information.
pub(crate) fn catch_up(seen: &CatchUp, now: Timestamp) -> String {
    let state = match seen.fenced {
        Some(true) => "fenced (no clients yet)",
        Some(false) => "registered",
        None => "not registered yet",
    };
    let partitions = text::plural(seen.partitions, "partition", "partitions");
    let first = seen.first.as_ref().map_or_else(String::new, |first| format!(" (such as {first})"));
    let sync = match seen.not_in_sync {
        _ if seen.fenced.is_none() => format!("ISR of {partitions} unknown"),
        0 => format!("all {partitions} in sync"),
        count => format!("{} of {partitions} not in sync yet{first}", text::count(count)),
    };
    let age = seen.as_of.map_or_else(|| "age unknown".to_owned(), |at| text::age(at, now));
    format!("{state}, {sync} (metadata log, {age})")
}

/// Describes what the first retention pass after startup deletes. Returns `None` if it is known to delete nothing.
pub(crate) fn first_pass(pass: &FirstPass) -> Option<String> {
    let unknown = (!pass.unknown_topics.is_empty()).then(|| {
        format!(
            "the retention of {} is unknown, so the first retention pass may delete from them (see krescue segments)",
            text::plural(pass.unknown_topics.len() as u64, "topic", "topics")
        )
    });
    match (known_deletions(pass), unknown) {
        (Some(known), Some(unknown)) => Some(format!("{known}; {unknown}")),
        (known, unknown) => known.or(unknown),
    }
}

fn known_deletions(pass: &FirstPass) -> Option<String> {
    if pass.segments == 0 {
        return None;
    }
    let named = pass.topics.iter().take(3);
    let mut named: Vec<String> = named.map(|(topic, bytes)| format!("{topic} {}", text::bytes(*bytes))).collect();
    if let Some(more) = pass.topics.len().checked_sub(3).filter(|more| *more > 0) {
        named.push(text::plural(more as u64, "more topic", "more topics"));
    }
    Some(format!(
        "30 s after the partitions are loaded, retention deletes {}, {}: {}",
        text::plural(pass.segments, "segment", "segments"),
        text::bytes(pass.bytes),
        named.join(", ")
    ))
}

/// Returns the name of a phase.
pub(crate) fn phase(phase: BootPhase) -> &'static str {
    match phase {
        BootPhase::Starting => "starting",
        BootPhase::Loading => "loading",
        BootPhase::CatchingUp => "catching up",
        BootPhase::Opening => "opening",
        BootPhase::Ended => "ended",
    }
}

/// Describes the progress of a startup in one line: `loading 120 of 400 partitions (42%), about 18 min, until 14:20:31`.
pub(crate) fn sentence(report: &BootReport, zone: &TimeZone) -> String {
    let activity = progress::activity(report);
    let bytes = report.progress.filter(|progress| progress.bytes_total > 0 && report.phase == BootPhase::Loading);
    let Some(bytes) = bytes else {
        return activity;
    };
    let percent = text::percent(bytes.bytes_done, bytes.bytes_total).unwrap_or(0);
    let left = bytes.left.map_or_else(|| "time left unknown".to_owned(), |left| end(left, report.at, zone));
    format!("{activity} ({percent}%), {left}")
}

/// Returns the time left, its range and the expected end: `about 18 min (15 min to 24 min), until 14:20:31`.
pub(crate) fn end(left: TimeEstimate, at: Timestamp, zone: &TimeZone) -> String {
    let until = Timestamp(at.0.saturating_add(left.likely_ms));
    format!("about {}, until {}", spread(left), text::clock(until, zone))
}

/// Returns an estimate with its range: `18 min (15 min to 24 min)`.
pub(crate) fn spread(left: TimeEstimate) -> String {
    let of = |ms: i64| text::duration(u64::try_from(ms).unwrap_or(0).div_ceil(1000));
    let min = of(left.least_ms);
    let likely = of(left.likely_ms);
    let max = of(left.most_ms);
    if min == max {
        return likely;
    }
    format!("{likely} ({min} to {max})")
}

/// Returns each source with the numbers it provides, its problem and its file rotations. Ages are left out, so that
/// callers can detect a change.
pub(crate) fn source_state(report: &BootReport) -> Vec<(&'static str, &'static str, Option<&str>, u64)> {
    let sources = report.sources.iter();
    sources.map(|of| (of.source.name(), provided(report, of.source), of.trouble.as_deref(), of.turned)).collect()
}

/// Returns the age of the byte progress once it is stale: `threads 12 s ago`.
pub(crate) fn stale(report: &BootReport) -> Option<String> {
    if report.phase != BootPhase::Loading {
        return None;
    }
    let by = report.bytes_by?;
    let source = report.sources.iter().find(|of| of.source == by)?;
    let at = source.at?;
    (report.at.0.saturating_sub(at.0) >= STALE_MS).then(|| format!("{} {}", by.name(), text::age(at, report.at)))
}

/// Returns the numbers that a source provides, in brackets.
fn provided(report: &BootReport, source: BootSource) -> &'static str {
    let logs = report.dirs.iter().any(|dir| dir.logs_by == Some(source));
    match (report.bytes_by == Some(source), logs) {
        (true, true) => " (bytes, partitions)",
        (true, false) => " (bytes)",
        (false, true) => " (partitions)",
        (false, false) => "",
    }
}

/// Returns where a report's numbers come from and how old they are: `threads (bytes) now, log (partitions) 3 s ago`.
pub(crate) fn sources(report: &BootReport, now: Timestamp) -> String {
    let parts = report.sources.iter().map(|source| {
        let name = format!("{}{}", source.source.name(), provided(report, source.source));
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
