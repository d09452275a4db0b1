//! Reads how the last *run* (one Kafka process) of a stopped broker ended, from the end of its server log.

use std::io;
use std::path::Path;

use super::cause_kind::ErrorCauseKind;
use super::files::read_log_end;
use super::journal::read_journal_end;
use super::line::LineTime;
use super::reader::ServerLogReader;
use super::startup::{LoggedProblem, LoggedStartup, LoggedStartups, StartupEnd, StartupPhase};
use crate::observe::startup::attempts::{StartupAttempt, failed_attempts_in};
use crate::terms::{KafkaVersion, Timestamp, limits};

/// A file's mtime shows the log's time zone if the last line is at most this many ms away from it in that zone.
const MAX_WRITE_DELAY_MS: u64 = 120_000;
const MAX_ZONE_MS: u64 = 14 * 3_600_000;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ProcessEnd {
    /// The process got this signal, and Kafka began to shut down.
    Signal(String),
    /// Kafka logged this fatal error.
    Error(String),
    /// The log ends without a message.
    Silent,
    /// The log has no shutdown, but the log dirs show a clean one. Only a caller that has read them sets this.
    Clean,
}

impl ProcessEnd {
    fn is_full_volume(&self) -> bool {
        matches!(self, Self::Error(cause) if ErrorCauseKind::has_full_volume(cause))
    }
}

/// The last process in a server log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LastRun {
    pub(crate) end: ProcessEnd,
    /// The time of the signal or the error, or else of the last line.
    pub(crate) ended_at: Timestamp,
    /// The time of the first line of the process, if the log has it.
    pub(crate) began_at: Option<Timestamp>,
    /// When Kafka last ran out of space, if that keeps it from starting or from staying up.
    pub(crate) out_of_space_at: Option<Timestamp>,
    /// Whether the last run that was up, and that no signal ended, died because a volume was full.
    pub(crate) has_served_until_full: bool,
    /// The error that ended the previous run, if this run stopped during its startup without an error. That happens
    /// when an operator stops a crash loop.
    pub(crate) earlier_error: Option<String>,
    pub(crate) log_written_at: Timestamp,
    /// The number of startups in a row that did not finish, this one included. It is 0 if the broker was up.
    pub(crate) failed_startup_count: u64,
    /// Those startups, as far as the log shows them, oldest first.
    pub(crate) failed_attempts: Vec<StartupAttempt>,
    /// The log dirs, as the broker sees them, from the newest startup that has logged any.
    pub(crate) log_dirs: Vec<String>,
    pub(crate) version: Option<KafkaVersion>,
}

impl LastRun {
    /// Returns the newest error that no finished startup has followed.
    pub(crate) fn unresolved_error(&self) -> Option<&str> {
        match &self.end {
            ProcessEnd::Error(cause) => Some(cause),
            ProcessEnd::Signal(_) | ProcessEnd::Silent => self.earlier_error.as_deref(),
            ProcessEnd::Clean => None,
        }
    }

    /// Checks whether the broker stopped because a disk failed a call.
    pub(crate) fn ended_with_disk_error(&self) -> bool {
        const ERRORS: [&str; 3] = ["Input/output error", "I/O error", "Structure needs cleaning"];
        matches!(&self.end, ProcessEnd::Error(text) if ERRORS.iter().any(|error| text.contains(error)))
    }

    /// Reads the end of the log at `path` and of its rotated files. Returns `None` if that has no line of a broker.
    pub(crate) fn read(path: &Path) -> io::Result<Option<Self>> {
        let (texts, written_at) = read_log_end(path, limits::LAST_RUN.bytes())?;
        Ok(written_at.and_then(|at| Self::parse(&texts, Some(at))))
    }

    /// Reads the end of the journal of `unit`. Returns `None` if it has no line of a broker, or cannot be read.
    pub(crate) fn of_journal(unit: &str) -> Option<Self> {
        Self::parse(&[read_journal_end(unit)?], None)
    }

    /// Folds `texts`, oldest first, into startups, and describes the newest. `written_at` is the log's mtime, which
    /// gives its time zone and stands in for missing timestamps.
    fn parse(texts: &[Vec<u8>], written_at: Option<Timestamp>) -> Option<Self> {
        let mut reader = ServerLogReader::written_around(written_at.map(|at| at.0));
        let mut startups = LoggedStartups::default();
        for text in texts {
            reader.feed(text, |event| startups.add_event(event));
            reader.finish(|event| startups.add_event(event));
        }
        let last = reader.last_time()?;
        // A log without any timestamp is an excerpt, such as a pasted stack trace.
        let is_excerpt = last == LineTime::UNKNOWN;
        let to_utc = |time: LineTime| match time {
            LineTime::UNKNOWN => written_at,
            time => Some(Timestamp(time.0 - utc_offset_ms(last, written_at)?)),
        };
        let end_and_time = startups.last().map(|startup| end_of_startup(startup, is_excerpt));
        let (end, time) = end_and_time.unwrap_or((ProcessEnd::Silent, None));
        let newest_first = || startups.all().iter().rev();
        let failed = newest_first().take_while(|startup| is_excerpt || is_unfinished(startup));
        let with_dirs = newest_first().find(|startup| !startup.dirs.is_empty());
        let was_interrupted = !matches!(end, ProcessEnd::Error(_)) && startups.last().is_some_and(is_unfinished);
        let earlier_end = if was_interrupted { newest_first().nth(1).map(end_in_dated_log) } else { None };
        let earlier_error = if let Some(ProcessEnd::Error(cause)) = earlier_end { Some(cause) } else { None };
        Some(Self {
            earlier_error,
            end,
            ended_at: to_utc(time.unwrap_or(last))?,
            began_at: startups.last().and_then(|startup| to_utc(startup.began?)),
            out_of_space_at: out_of_space_at(&startups).and_then(to_utc),
            has_served_until_full: has_served_until_full(&startups),
            log_written_at: written_at.or_else(|| to_utc(last))?,
            failed_startup_count: failed.count() as u64,
            failed_attempts: failed_attempts_in(startups.all()),
            version: startups.last().and_then(|startup| startup.version.as_ref()?.parse().ok()),
            log_dirs: with_dirs.map_or_default(|startup| startup.dirs.iter().map(|dir| dir.path.clone()).collect()),
        })
    }
}

/// Returns the offset of a log's clock from UTC, by its mtime. For a copied file, it takes this host's zone.
pub(super) fn utc_offset_ms(last: LineTime, written_at: Option<Timestamp>) -> Option<i64> {
    let by_file = written_at.and_then(|at| {
        let zone = LineTime::utc_offset_from_mtime(last, at.0);
        let fits = (last.0 - zone).abs_diff(at.0) <= MAX_WRITE_DELAY_MS;
        (fits && zone.unsigned_abs() <= MAX_ZONE_MS).then_some(zone)
    });
    by_file.or_else(|| {
        let time = jiff::Timestamp::from_millisecond(last.0).ok()?;
        Some(i64::from(jiff::tz::TimeZone::system().to_offset(time).seconds()) * 1000)
    })
}

/// Checks whether the lines are those of a startup that did not finish. If the log lacks the first line of the process,
/// the broker may have been up long before, so the loading of partitions or the error must show a startup.
fn is_unfinished(startup: &LoggedStartup) -> bool {
    let (_, partitions) = startup.partitions_done_and_total();
    let is_loading = startup.phase == StartupPhase::Loading || partitions > 0;
    let error_names_startup = startup.fatal_error().is_some_and(|error| error.contains("startup"));
    startup.end_if_gone() != StartupEnd::Up && (startup.began.is_some() || is_loading || error_names_startup)
}

/// Returns when Kafka last died on a full volume, unless a later run has started up and lasted for over a minute. A
/// shorter run may have been stopped before it could fail.
fn out_of_space_at(startups: &LoggedStartups) -> Option<LineTime> {
    const LASTING_RUN_MS: i64 = 60_000;
    for startup in startups.all().iter().rev() {
        if end_in_dated_log(startup).is_full_volume() {
            return startup.ended_at();
        }
        if !is_unfinished(startup) && startup.ended_at()?.0 - startup.began?.0 > LASTING_RUN_MS {
            break;
        }
    }
    None
}

/// Checks whether the newest run that was up, and that no signal ended, died on a full volume. Failed startups are
/// skipped: one on a full volume says nothing about the end of the run before it, which may have been a power cut.
fn has_served_until_full(startups: &LoggedStartups) -> bool {
    let served = startups.all().iter().rev().filter(|startup| !is_unfinished(startup));
    let end = served.map(end_in_dated_log).find(|end| !matches!(end, ProcessEnd::Signal(_)));
    end.is_some_and(|end| end.is_full_volume())
}

/// Returns the line with the error that has ended the last run. If that run is a startup without an error so far, this
/// is the error of the run before it.
pub(super) fn newest_failure(startups: &LoggedStartups) -> Option<&LoggedProblem> {
    fn failure(startup: &LoggedStartup) -> Option<&LoggedProblem> {
        let (end, _) = end_of_startup(startup, startup.ended_at().is_none());
        if matches!(end, ProcessEnd::Error(_)) { startup.failure_line() } else { None }
    }
    let mut newest_first = startups.all().iter().rev();
    let last = newest_first.next()?;
    if failure(last).is_none() && is_unfinished(last) {
        return failure(newest_first.next()?);
    }
    failure(last)
}

/// Returns how the process ended, in a log that has timestamps.
fn end_in_dated_log(startup: &LoggedStartup) -> ProcessEnd {
    end_of_startup(startup, false).0
}

/// Returns how the process of `startup` ended, and the time if a line shows it. `is_excerpt` marks a log without
/// timestamps, such as a pasted stack trace. A last error in it counts as the end even without a fatal line.
fn end_of_startup(startup: &LoggedStartup, is_excerpt: bool) -> (ProcessEnd, Option<LineTime>) {
    let fatal_at = startup.fatal_at();
    // A broker that is up survives most errors, so its error counts as the end only with a fatal line.
    if let StartupEnd::Died { cause } = startup.end_if_gone()
        && (is_excerpt || fatal_at.is_some() || is_unfinished(startup))
    {
        return (ProcessEnd::Error(cause), fatal_at);
    }
    match (&startup.signal, startup.fatal_error()) {
        (Some((at, signal)), _) if fatal_at.is_none_or(|fatal_at| *at <= fatal_at) => {
            (ProcessEnd::Signal(signal.clone()), Some(*at))
        }
        (_, Some(cause)) => (ProcessEnd::Error(cause), fatal_at),
        (_, None) => (ProcessEnd::Silent, None),
    }
}
