//! Finds the records that Kafka's log recovery has deleted, in any startup that the server log still shows, and the
//! partitions that Kafka has created.
//!
//! The first startup that succeeds lowers the checkpoints. After that, no file in the log dir shows the loss.

use std::collections::{BTreeMap, HashMap};
use std::io;
use std::path::Path;

use memchr::memmem;
use serde::{Deserialize, Serialize};

use super::event::BootEvent;
use super::last_run::{journal_end, log_end};
use super::line::LineTime;
use super::problem::is_checksum_error;
use super::reader::{LogReader, TimedEvent};
use crate::terms::{Offset, limits};

/// Each loss has a line with these words. A log without them is not parsed.
const TRUNCATION: &[u8] = b"Corruption found in segment ";
/// These words are followed by the name of a partition whose earlier records no longer matter.
const CREATION: &[u8] = b"Created log for partition ";
/// One of these is in the lines of any startup.
const STARTUP: [&[u8]; 3] = [b"Log4jController", b"Completed load of ", b"Kafka Server started"];

/// Why a truncation has deleted more than a torn tail.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum LoggedCause {
    EmptiedSegment,
    CorruptBatch,
    LaterSegments,
}

/// A truncation at startup that has deleted records. The state dir stores it under these field names.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LoggedLoss {
    pub(crate) partition: String,
    /// The log dir, as the broker sees it.
    pub(crate) dir: String,
    /// The base offset of the truncated segment.
    pub(crate) segment: Offset,
    pub(crate) first_offset: Offset,
    pub(crate) time: LineTime,
    pub(crate) cause: LoggedCause,
    /// Whether this startup or a later one has succeeded.
    pub(crate) has_served_since: bool,
}

impl LoggedLoss {
    /// Reads the end of the log at `path` and of its rotated files.
    pub(crate) fn read(path: &Path) -> io::Result<Vec<Self>> {
        let (mut texts, written_at) = log_end(path, limits::LAST_RUN.bytes())?;
        // A crash loop, or one startup of a large broker, logs more than that.
        let is_partial = texts.iter().map(|text| text.len() as u64).sum::<u64>() >= limits::LAST_RUN.bytes();
        if is_partial && STARTUP.iter().any(|words| contains(&texts, words)) {
            texts.clear();
            (texts, _) = log_end(path, limits::ROTATED_LOGS.bytes())?;
        }
        Ok(written_at.map_or_else(Vec::new, |at| Self::parse(&texts, at.0)))
    }

    /// Reads the end of the journal of `unit`.
    pub(crate) fn of_journal(unit: &str) -> Vec<Self> {
        Self::parse(journal_end(unit).as_slice(), jiff::Timestamp::now().as_millisecond())
    }

    fn parse(texts: &[Vec<u8>], written_ms: i64) -> Vec<Self> {
        if !contains(texts, TRUNCATION) {
            return Vec::new();
        }
        let mut reader = LogReader::new();
        reader.written_around(written_ms);
        let mut history = History::default();
        let creation = memmem::Finder::new(CREATION);
        for text in texts {
            let mut rest = text.as_slice();
            while let Some(at) = creation.find(rest) {
                let (before, after) = rest.split_at(at + CREATION.len());
                reader.feed(before, |event| history.take(event));
                let name = after.split(|byte| *byte == b' ').next().unwrap_or_default();
                history.losses.remove(&*String::from_utf8_lossy(name));
                rest = after;
            }
            reader.feed(rest, |event| history.take(event));
            reader.finish(|event| history.take(event));
        }
        history.losses.into_values().flatten().collect()
    }
}

/// A partition dir that Kafka has created, and has not renamed for deletion since.
pub(crate) struct LoggedCreation {
    pub(crate) partition: String,
    /// The partition dir, as the broker sees it.
    pub(crate) dir: String,
}

impl LoggedCreation {
    /// Reads the end of the log at `path` and of its rotated files.
    pub(crate) fn read(path: &Path) -> io::Result<Vec<Self>> {
        Ok(Self::parse(&log_end(path, limits::LAST_RUN.bytes())?.0))
    }

    /// Reads the end of the journal of `unit`.
    pub(crate) fn of_journal(unit: &str) -> Vec<Self> {
        Self::parse(journal_end(unit).as_slice())
    }

    fn parse(texts: &[Vec<u8>]) -> Vec<Self> {
        let mut dirs = BTreeMap::new();
        for text in texts {
            for line in String::from_utf8_lossy(text).lines() {
                if let Some((_, rest)) = line.split_once("Created log for partition ")
                    && let Some((partition, rest)) = rest.split_once(" in ")
                    && let Some((dir, _)) = rest.split_once(" with properties")
                {
                    dirs.insert(partition.to_owned(), dir.to_owned());
                } else if let Some((_, rest)) = line.split_once("Log for partition ")
                    && let Some((partition, rest)) = rest.split_once(' ')
                    && rest.contains("renamed to ")
                {
                    dirs.remove(partition);
                }
            }
        }
        dirs.into_iter().map(|(partition, dir)| Self { partition, dir }).collect()
    }
}

fn contains(texts: &[Vec<u8>], words: &[u8]) -> bool {
    texts.iter().any(|text| memmem::find(text, words).is_some())
}

/// Joins the lines about each partition, which the recovery threads interleave.
#[derive(Default)]
struct History {
    losses: BTreeMap<String, Vec<LoggedLoss>>,
    /// The partition whose invalid bytes the previous event has reported. The exception follows.
    invalid: Option<String>,
    /// Why the next truncation of a partition is a loss.
    announced: HashMap<String, LoggedCause>,
    /// The truncations that are a loss only if later segments are deleted.
    torn: HashMap<String, LoggedLoss>,
}

impl History {
    fn take(&mut self, TimedEvent { time, event }: TimedEvent) {
        let invalid = self.invalid.take();
        match event {
            BootEvent::ProcessStarted | BootEvent::LoadingLogs => {
                self.announced.clear();
                self.torn.clear();
            }
            BootEvent::InvalidMessages { file, .. } => self.invalid = file.rsplit('/').nth(1).map(str::to_owned),
            BootEvent::Cause(exception) if is_checksum_error(&exception) => {
                self.announced.extend(invalid.map(|partition| (partition, LoggedCause::CorruptBatch)));
            }
            BootEvent::EmptyTried { log, .. } => {
                self.announced.insert(log, LoggedCause::EmptiedSegment);
            }
            BootEvent::Cut { log, dir, base_offset, offset } => {
                let announced = self.announced.remove(&log);
                let loss = LoggedLoss {
                    partition: log.clone(),
                    dir,
                    segment: base_offset,
                    first_offset: offset,
                    time,
                    cause: announced.unwrap_or(LoggedCause::LaterSegments),
                    has_served_since: false,
                };
                if announced.is_some() {
                    self.losses.entry(log).or_default().push(loss);
                } else {
                    self.torn.insert(log, loss);
                }
            }
            BootEvent::SegmentsDeleted { log, segments, .. } if segments.iter().any(|segment| segment.bytes > 0) => {
                let loss = self.torn.remove(&log);
                self.losses.entry(log).or_default().extend(loss);
            }
            BootEvent::Unfenced | BootEvent::Started => {
                for loss in self.losses.values_mut().flatten() {
                    loss.has_served_since = true;
                }
            }
            _ => {}
        }
    }
}
