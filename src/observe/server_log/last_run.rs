//! Reads how the last *run* (one Kafka process) of a stopped broker ended, from the end of its server log.

use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::path::{Path, PathBuf};

use super::cause_kind::ErrorCauseKind;
use super::files::{self, open_log};
use super::journal::journal_end;
use super::line::LineTime;
use super::reader::ServerLogReader;
use super::startup::{LoggedProblem, LoggedStartup, LoggedStartups, StartupEnd, StartupPhase};
use crate::observe::startup::attempts::{StartupAttempt, failed_of};
use crate::terms::{KafkaVersion, Timestamp, limits};

/// A file's mtime shows the log's time zone if the last line is at most this many ms away from it in that zone.
const MAX_WRITE_DELAY_MS: u64 = 120_000;
/// The largest offset of a time zone, in ms.
const MAX_ZONE_MS: u64 = 14 * 3_600_000;

/// How a broker's process ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ProcessEnd {
    /// The process got this signal, and Kafka began to shut down.
    Signal(String),
    /// Kafka logged this fatal error.
    Error(String),
    /// The log ends without a message.
    Silent,
    /// Only the log dirs show that Kafka shut down cleanly.
    Clean,
}

/// The last process in a server log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LastRun {
    pub(crate) end: ProcessEnd,
    /// The time of the signal or the error, or else of the last line.
    pub(crate) at: Timestamp,
    /// The time of the first line of the process, if the log has it.
    pub(crate) began_at: Option<Timestamp>,
    /// When Kafka last ran out of space, if that keeps it from starting or from staying up.
    pub(crate) out_of_space_at: Option<Timestamp>,
    /// Whether the last run that was up, and that no signal ended, died because a volume was full.
    pub(crate) has_served_until_full: bool,
    /// The error of the run before, if this startup was ended from outside. An operator does that to a crash loop.
    pub(crate) earlier_error: Option<String>,
    /// The time at which the log was last written.
    pub(crate) written_at: Timestamp,
    /// The number of startups in a row that did not finish, this one included. It is 0 if the broker was up.
    pub(crate) failed_startups: u64,
    /// Those startups, as far as the log shows them, oldest first.
    pub(crate) failed: Vec<StartupAttempt>,
    /// The log dirs, as the broker sees them, from the newest startup that has logged any.
    pub(crate) log_dirs: Vec<String>,
    /// The Kafka version that the last process has logged.
    pub(crate) version: Option<KafkaVersion>,
}

impl LastRun {
    /// Returns the newest error that no finished startup has followed.
    pub(crate) fn error(&self) -> Option<&str> {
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
        let (texts, written_at) = log_end(path, limits::LAST_RUN.bytes())?;
        Ok(written_at.and_then(|at| Self::parse(&texts, Some(at))))
    }

    /// Reads the end of the journal of `unit`. Returns `None` if it has no line of a broker, or cannot be read.
    pub(crate) fn of_journal(unit: &str) -> Option<Self> {
        Self::parse(&[journal_end(unit)?], None)
    }

    /// Folds `texts`, oldest first, into startups, and describes the newest. `written_at` is the log's mtime, which
    /// gives its time zone and stands in for missing timestamps.
    fn parse(texts: &[Vec<u8>], written_at: Option<Timestamp>) -> Option<Self> {
        let mut reader = ServerLogReader::written_around(written_at.map(|at| at.0));
        let mut startups = LoggedStartups::default();
        for text in texts {
            reader.feed(text, |event| startups.take(event));
            reader.finish(|event| startups.take(event));
        }
        let last = reader.last_time()?;
        let is_dated = last != LineTime::UNKNOWN;
        let to_utc = |time: LineTime| match time {
            LineTime::UNKNOWN => written_at,
            time => Some(Timestamp(time.0 - zone_ms(last, written_at)?)),
        };
        let ends = startups.last().map(|startup| end_of_startup(startup, !is_dated));
        let (end, time) = ends.unwrap_or((ProcessEnd::Silent, None));
        let all = || startups.all().iter().rev();
        let failed = all().take_while(|startup| !is_dated || is_unfinished(startup));
        let named = all().find(|startup| !startup.dirs.is_empty());
        let was_ended = !matches!(end, ProcessEnd::Error(_)) && startups.last().is_some_and(is_unfinished);
        let earlier_error = if was_ended
            && let Some(startup) = all().nth(1)
            && let ProcessEnd::Error(cause) = end_of_startup(startup, false).0
        {
            Some(cause)
        } else {
            None
        };
        Some(Self {
            earlier_error,
            end,
            at: to_utc(time.unwrap_or(last))?,
            began_at: startups.last().and_then(|startup| to_utc(startup.began?)),
            out_of_space_at: out_of_space_at(&startups).and_then(to_utc),
            has_served_until_full: has_served_until_full(&startups),
            written_at: written_at.or_else(|| to_utc(last))?,
            failed_startups: failed.count() as u64,
            failed: failed_of(startups.all()),
            version: startups.last().and_then(|startup| startup.version.as_ref()?.parse().ok()),
            log_dirs: named.map_or_else(Vec::new, |startup| startup.dirs.iter().map(|dir| dir.path.clone()).collect()),
        })
    }
}

/// Returns the last `limit` bytes of a log and its rotated files, oldest file first, and the time of the last write.
pub(super) fn log_end(path: &Path, limit: u64) -> io::Result<(Vec<Vec<u8>>, Option<Timestamp>)> {
    let mut files = files::rotated_files(path);
    files.push(path.to_owned());
    ends_of(&files, limit)
}

/// Works like [`log_end`] for `files`, of which the oldest is the first.
pub(super) fn ends_of(files: &[PathBuf], limit: u64) -> io::Result<(Vec<Vec<u8>>, Option<Timestamp>)> {
    let mut left = limit;
    let mut written_at = None;
    let mut texts = Vec::new();
    for file in files.iter().rev() {
        let (text, modified) = match end_of(file, left) {
            Ok(read) => read,
            Err(error) if written_at.is_none() => return Err(error),
            Err(_) => break,
        };
        left = left.saturating_sub(text.len() as u64);
        written_at = written_at.or((!text.is_empty()).then_some(modified));
        texts.push(text);
        if left == 0 {
            break;
        }
    }
    texts.reverse();
    Ok((texts, written_at))
}

/// Returns at most `limit` bytes from the end of a file, and its mtime. A compressed file is read only if all of it fits.
pub(super) fn end_of(path: &Path, limit: u64) -> io::Result<(Vec<u8>, Timestamp)> {
    let mut file = open_log(path)?;
    let meta = file.metadata()?;
    let mut text = Vec::new();
    if files::is_compressed(path) {
        let plain = flate2::read::MultiGzDecoder::new(file);
        if plain.take(limit + 1).read_to_end(&mut text)? as u64 > limit {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
    } else {
        let position = file.seek(SeekFrom::Start(meta.len().saturating_sub(limit)))?;
        (&file).take(limit).read_to_end(&mut text)?;
        files::restore_utf_16_mark(&file, position, &mut text);
    }
    let modified = jiff::Timestamp::try_from(meta.modified()?).map_err(io::Error::other)?;
    Ok((text, Timestamp(modified.as_millisecond())))
}

/// Returns the offset of a log's clock from UTC. The mtime of a copied file shows nothing, so this host's zone is used then.
pub(super) fn zone_ms(last: LineTime, written_at: Option<Timestamp>) -> Option<i64> {
    let by_file = written_at.and_then(|at| {
        let zone = LineTime::zone_of(last, at.0);
        let fits = (last.0 - zone).abs_diff(at.0) <= MAX_WRITE_DELAY_MS;
        (fits && zone.unsigned_abs() <= MAX_ZONE_MS).then_some(zone)
    });
    by_file.or_else(|| {
        let time = jiff::Timestamp::from_millisecond(last.0).ok()?;
        Some(i64::from(jiff::tz::TimeZone::system().to_offset(time).seconds()) * 1000)
    })
}

/// Checks whether the lines are those of a startup that did not finish. Without the first line of the process, they may also
/// be those of a broker that was up.
fn is_unfinished(startup: &LoggedStartup) -> bool {
    let is_loading = startup.phase == StartupPhase::Loading || startup.logs().1 > 0;
    let says_so = startup.fatal_error().is_some_and(|error| error.contains("startup"));
    startup.end_if_gone() != StartupEnd::Up && (startup.began.is_some() || is_loading || says_so)
}

/// Returns the last death on a full volume, unless a later run has lasted. A run that the operator ended early
/// does not hide the ones before it.
fn out_of_space_at(startups: &LoggedStartups) -> Option<LineTime> {
    const LASTING_RUN_MS: i64 = 60_000;
    for startup in startups.all().iter().rev() {
        if matches!(end_of_startup(startup, false).0, ProcessEnd::Error(cause) if ErrorCauseKind::has_full_volume(&cause))
        {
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
    let end = served.map(|startup| end_of_startup(startup, false).0).find(|end| !matches!(end, ProcessEnd::Signal(_)));
    matches!(end, Some(ProcessEnd::Error(cause)) if ErrorCauseKind::has_full_volume(&cause))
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

/// Returns how the process of `startup` ended, and the time if a line shows it. `is_excerpt` marks a log without
/// timestamps, such as a pasted stack trace. A last error in it counts as the end even without a fatal line.
fn end_of_startup(startup: &LoggedStartup, is_excerpt: bool) -> (ProcessEnd, Option<LineTime>) {
    let fatal_at = startup.fatal_at();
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
