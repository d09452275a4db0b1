//! The source of startup events: the server log, or inference from files if the log cannot be read.
//!
//! `StartupWatch` polls either kind through `EventSource`. *Signs* are what the process shows without a log: its
//! recovery threads, its open files and its ports.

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
    Signs(Box<InferredStartup>),
}

impl EventSource {
    /// Reads new events, waiting at most `timeout`. Returns whether the server log had new data. `threads` is the
    /// number of live recovery threads, or `None` once the process is gone.
    pub(super) fn take(
        &mut self,
        startups: &mut LoggedStartups,
        timeout: Duration,
        threads: Option<usize>,
        now: Timestamp,
    ) -> io::Result<bool> {
        match self {
            Self::Log(log) => log.take(startups, timeout),
            Self::Signs(signs) => {
                if let Some(threads) = threads {
                    std::thread::sleep(timeout);
                    signs.poll(startups, threads, now);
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

    pub(super) fn log(&self) -> Option<&LogSource> {
        match self {
            Self::Log(log) => Some(log),
            Self::Signs(_) => None,
        }
    }

    /// Returns the offset of the source's clock from UTC in ms; `None` if it is unknown.
    pub(super) fn zone_ms(&self) -> Option<i64> {
        self.log().map_or(Some(0), LogSource::zone_ms)
    }

    /// Converts a time in the server log to UTC. A stream has no mtime to show its time zone, so its last line is
    /// assumed to have been written about when it arrived, at `log_at`. Returns `None` if that fits no time zone.
    pub(super) fn to_utc(&self, time: LineTime, log_at: Timestamp) -> Option<Timestamp> {
        const FRESH_MS: u64 = 150_000;
        let zone = match self {
            Self::Log(log) if !log.is_file() => {
                let last = log.reader.last_time()?;
                let zone = LineTime::zone_of(last, log_at.0);
                ((last.0 - zone).abs_diff(log_at.0) <= FRESH_MS).then_some(zone)?
            }
            _ => self.zone_ms()?,
        };
        Some(Timestamp(time.0 - zone))
    }

    /// Returns the reason why the server log is unavailable, as a clause.
    pub(super) fn no_log(&self) -> Option<&str> {
        match self {
            Self::Log(_) => None,
            Self::Signs(signs) => Some(&signs.no_log),
        }
    }

    pub(super) fn source(&self) -> ProgressSource {
        match self {
            Self::Log(_) => ProgressSource::Log,
            Self::Signs(_) => ProgressSource::Files,
        }
    }

    /// Reports the health of the server log, and of the inference if it replaces the log. `log_at` is the time of the
    /// log's last new data. `is_unseen` means that no process is known for the log.
    pub(super) fn reports(&self, log_at: Option<Timestamp>, is_unseen: bool, now: Timestamp) -> Vec<SourceReport> {
        match self {
            Self::Log(log) => {
                let report = SourceReport::new(ProgressSource::Log, log_at, trouble(log, is_unseen, now));
                vec![SourceReport { turned: log.file_tail().map_or(0, |tail| tail.rotations), ..report }]
            }
            Self::Signs(signs) => vec![
                SourceReport::new(ProgressSource::Log, None, Some(signs.no_log.clone())),
                SourceReport::new(ProgressSource::Files, signs.at, None),
            ],
        }
    }
}

/// Describes the problems in reading a server log, as clauses.
fn trouble(log: &LogSource, is_unseen: bool, now: Timestamp) -> Option<String> {
    let mut clauses = Vec::new();
    let skipped = log.file_tail().map_or(0, |tail| tail.skipped);
    if skipped > 0 {
        clauses.push(format!("{} of the log skipped", size_text(skipped)));
    }
    match log.reader.cut_lines() {
        0 => {}
        1 => clauses.push("1 line was too long or malformed, and was only partly read".to_owned()),
        lines => clauses.push(format!("{lines} lines were too long or malformed, and were only partly read")),
    }
    if log.file_tail().is_some_and(|tail| tail.is_gone) {
        clauses.push("the log file was removed and has not been recreated".to_owned());
    }
    if is_unseen && log.quiet_ms(now.0).is_some_and(|quiet| quiet >= QUIET_MS) {
        clauses.push(
            "the log is quiet and no process is seen writing it: Kafka is either scanning a \
             segment or has exited"
                .to_owned(),
        );
    }
    (!clauses.is_empty()).then(|| clauses.join("; "))
}
