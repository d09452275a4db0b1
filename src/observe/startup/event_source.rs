//! The source of startup events: the server log, or inference from files if the log cannot be read.
//! `StartupWatch` polls either kind through `EventSource`.

use std::io;
use std::time::Duration;

use crate::format::quantity::size_text;
use crate::observe::server_log::{LineTime, LogSource, LoggedStartups};
use crate::terms::Timestamp;

use super::inference::InferredStartup;
use super::report::{ProgressSource, SourceReport};

/// The silence in ms after which a server log without a known process is reported as quiet.
const QUIET_MS: i64 = 10_000;

#[derive(Debug)]
pub(crate) enum EventSource {
    Log(Box<LogSource>),
    /// Inference from threads, files and sockets.
    Inferred(Box<InferredStartup>),
}

impl EventSource {
    /// Reads new events, waiting at most `timeout`. Returns whether the server log had new data. `threads` is the
    /// number of live recovery threads, or `None` once the process is gone.
    pub(super) fn read_events(
        &mut self,
        startups: &mut LoggedStartups,
        timeout: Duration,
        threads: Option<usize>,
        now: Timestamp,
    ) -> io::Result<bool> {
        match self {
            Self::Log(log) => log.read_events(startups, timeout),
            Self::Inferred(inferred) => {
                if let Some(threads) = threads {
                    std::thread::sleep(timeout);
                    inferred.poll(startups, threads, now);
                }
                Ok(false)
            }
        }
    }

    pub(super) fn finish(&mut self, startups: &mut LoggedStartups) {
        if let Self::Log(log) = self {
            log.finish(startups);
        }
    }

    pub(super) fn server_log(&self) -> Option<&LogSource> {
        match self {
            Self::Log(log) => Some(log),
            Self::Inferred(_) => None,
        }
    }

    /// Returns the offset of the source's clock from UTC in ms; `None` if it is unknown.
    pub(super) fn utc_offset_ms(&self) -> Option<i64> {
        self.server_log().map_or(Some(0), LogSource::utc_offset_ms)
    }

    /// Converts a time in the server log to UTC. A stream has no mtime to show its time zone, so its last line is
    /// assumed to be from about `last_data_at`, when it arrived. Returns `None` if that fits no time zone.
    pub(super) fn to_utc(&self, time: LineTime, last_data_at: Timestamp) -> Option<Timestamp> {
        const FRESH_MS: u64 = 150_000;
        let zone = match self {
            Self::Log(log) if !log.is_file() => {
                let last = log.reader.last_time()?;
                let zone = LineTime::utc_offset_from_mtime(last, last_data_at.0);
                ((last.0 - zone).abs_diff(last_data_at.0) <= FRESH_MS).then_some(zone)?
            }
            _ => self.utc_offset_ms()?,
        };
        Some(Timestamp(time.0 - zone))
    }

    /// Returns the reason why the server log is unavailable, as a clause.
    pub(super) fn no_log_reason(&self) -> Option<&str> {
        match self {
            Self::Log(_) => None,
            Self::Inferred(inferred) => Some(&inferred.no_log_reason),
        }
    }

    pub(super) fn progress_source(&self) -> ProgressSource {
        match self {
            Self::Log(_) => ProgressSource::Log,
            Self::Inferred(_) => ProgressSource::Files,
        }
    }

    /// Reports the health of the server log, which last had new data at `data_at`, and of the inference if it is used.
    pub(super) fn source_reports(
        &self,
        data_at: Option<Timestamp>,
        no_process: bool,
        now: Timestamp,
    ) -> Vec<SourceReport> {
        match self {
            Self::Log(log) => {
                let report = SourceReport::new(ProgressSource::Log, data_at, reading_problems(log, no_process, now));
                vec![SourceReport { turned: log.file_tail().map_or(0, |tail| tail.rotations), ..report }]
            }
            Self::Inferred(inferred) => vec![
                SourceReport::new(ProgressSource::Log, None, Some(inferred.no_log_reason.clone())),
                SourceReport::new(ProgressSource::Files, inferred.last_event_at, None),
            ],
        }
    }
}

/// Describes the problems in reading a server log, as clauses.
fn reading_problems(log: &LogSource, no_process: bool, now: Timestamp) -> Option<String> {
    let mut clauses = Vec::new();
    let skipped = log.file_tail().map_or(0, |tail| tail.skipped_bytes);
    if skipped > 0 {
        clauses.push(format!("{} of the log skipped", size_text(skipped)));
    }
    match log.reader.partly_parsed_count() {
        0 => {}
        1 => clauses.push("1 line was too long or malformed, and was only partly read".to_owned()),
        lines => clauses.push(format!("{lines} lines were too long or malformed, and were only partly read")),
    }
    if log.file_tail().is_some_and(|tail| tail.is_gone) {
        clauses.push("the log file was removed and has not been recreated".to_owned());
    }
    if no_process && log.ms_since_last_write(now.0).is_some_and(|quiet| quiet >= QUIET_MS) {
        clauses.push(
            "the log is quiet and no process is seen writing it: Kafka is either scanning a \
             segment or has exited"
                .to_owned(),
        );
    }
    (!clauses.is_empty()).then(|| clauses.join("; "))
}
