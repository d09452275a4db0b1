//! Finds the records that Kafka has deleted from its partitions, as far as the server log still shows them.
//!
//! Log recovery deletes records during a startup. The first startup that succeeds lowers the checkpoints, and after
//! that no file in the log dir shows the loss. The search for these losses also finds the partitions that Kafka has
//! created.
//!
//! A follower deletes records when it truncates to match its leader:
//!
//! ```text
//! INFO [UnifiedLog partition=orders-7, dir=/data] Truncating to offset 1200
//! ```

use std::collections::{BTreeMap, HashMap};
use std::io;
use std::path::{Path, PathBuf};

use memchr::{memmem, memrchr};
use serde::{Deserialize, Serialize};

use super::event::StartupEvent;
use super::files::read_log_end;
use super::journal::read_journal_end;
use super::line::LineTime;
use super::reader::{ServerLogReader, TimedEvent};
use super::startup::is_checksum_error;
use crate::terms::{Offset, limits};

/// Each loss has a line with these words. A log without them is not parsed.
const RECOVERY_TRUNCATION: &[u8] = b"Corruption found in segment ";
/// These words are followed by the name of a partition whose earlier records no longer matter.
const CREATION: &[u8] = b"Created log for partition ";
/// One of these is in the lines of any startup.
const STARTUP_MARKERS: [&[u8]; 3] = [b"Log4jController", b"Completed load of ", b"Kafka Server started"];

/// These words are followed by the offset to which a follower truncates.
const FOLLOWER_TRUNCATION: &[u8] = b"] Truncating to offset ";

/// Why a truncation has deleted more than a torn tail.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum LoggedLossCause {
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
    pub(crate) cause: LoggedLossCause,
    /// Whether this startup or a later one has succeeded.
    pub(crate) has_served_since: bool,
}

impl LoggedLoss {
    /// Reads the end of the log at `path` and of its rotated files.
    pub(crate) fn read(path: &Path) -> io::Result<Vec<Self>> {
        let (mut texts, written_at) = read_log_end(path, limits::LAST_RUN.bytes())?;
        // A crash loop, or one startup of a large broker, logs more than that.
        let is_partial = texts.iter().map(|text| text.len() as u64).sum::<u64>() >= limits::LAST_RUN.bytes();
        if is_partial && STARTUP_MARKERS.iter().any(|words| contains(&texts, words)) {
            texts.clear();
            (texts, _) = read_log_end(path, limits::ROTATED_LOGS.bytes())?;
        }
        Ok(written_at.map_or_default(|at| Self::parse(&texts, Some(at.0))))
    }

    pub(crate) fn of_journal(unit: &str) -> Vec<Self> {
        Self::parse(read_journal_end(unit).as_slice(), None)
    }

    /// Collects the losses in `texts`. When a partition is created again, its earlier losses are dropped.
    fn parse(texts: &[Vec<u8>], written_ms: Option<i64>) -> Vec<Self> {
        if !contains(texts, RECOVERY_TRUNCATION) {
            return Vec::new();
        }
        let mut reader = ServerLogReader::written_around(written_ms);
        let mut collector = LossCollector::default();
        let creation = memmem::Finder::new(CREATION);
        for text in texts {
            let mut rest = text.as_slice();
            while let Some(at) = creation.find(rest) {
                let (before, after) = rest.split_at(at + CREATION.len());
                reader.feed(before, |event| collector.take(event));
                let name = after.split(|byte| *byte == b' ').next().unwrap_or_default();
                collector.losses.remove(&*String::from_utf8_lossy(name));
                rest = after;
            }
            reader.feed(rest, |event| collector.take(event));
            reader.finish(|event| collector.take(event));
        }
        collector.losses.into_values().flatten().collect()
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
        read_log_end(path, limits::LAST_RUN.bytes()).map(|(texts, _)| Self::parse(&texts))
    }

    pub(crate) fn of_journal(unit: &str) -> Vec<Self> {
        Self::parse(read_journal_end(unit).as_slice())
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
struct LossCollector {
    losses: BTreeMap<String, Vec<LoggedLoss>>,
    /// The partition whose invalid bytes the previous event has reported. The exception follows.
    corrupt_log: Option<String>,
    /// Why the next truncation of a partition is a loss.
    loss_causes: HashMap<String, LoggedLossCause>,
    /// The truncations that are a loss only if later segments are deleted.
    possible_losses: HashMap<String, LoggedLoss>,
}

impl LossCollector {
    /// Applies one event. A truncation is a loss if a checksum error or the emptying of a segment came before it, or if
    /// Kafka then deletes later segments that have data. Otherwise it only trims a torn tail.
    fn take(&mut self, TimedEvent { time, event }: TimedEvent) {
        let invalid = self.corrupt_log.take();
        match event {
            StartupEvent::ProcessStarted | StartupEvent::LoadingLogs => {
                self.loss_causes.clear();
                self.possible_losses.clear();
            }
            StartupEvent::InvalidMessages { file, .. } => self.corrupt_log = file.rsplit('/').nth(1).map(str::to_owned),
            StartupEvent::Cause(exception) if is_checksum_error(&exception) => {
                self.loss_causes.extend(invalid.map(|partition| (partition, LoggedLossCause::CorruptBatch)));
            }
            // Kafka announces that it will empty a segment. `Cut` is the truncation itself.
            StartupEvent::EmptyTried { log, .. } => {
                self.loss_causes.insert(log, LoggedLossCause::EmptiedSegment);
            }
            StartupEvent::Cut { log, dir, base_offset, offset } => {
                let known_cause = self.loss_causes.remove(&log);
                let loss = LoggedLoss {
                    partition: log.clone(),
                    dir,
                    segment: base_offset,
                    first_offset: offset,
                    time,
                    cause: known_cause.unwrap_or(LoggedLossCause::LaterSegments),
                    has_served_since: false,
                };
                if known_cause.is_some() {
                    self.losses.entry(log).or_default().push(loss);
                } else {
                    self.possible_losses.insert(log, loss);
                }
            }
            StartupEvent::SegmentsDeleted { log, segments, .. } if segments.iter().any(|segment| segment.bytes > 0) => {
                let loss = self.possible_losses.remove(&log);
                self.losses.entry(log).or_default().extend(loss);
            }
            StartupEvent::Unfenced | StartupEvent::Started => {
                for loss in self.losses.values_mut().flatten() {
                    loss.has_served_since = true;
                }
            }
            _ => {}
        }
    }
}

/// Returns the offsets to which followers truncated, by partition. Without `logs`, it reads the journal of `unit`.
pub(crate) fn logged_follower_truncations(logs: &[PathBuf], unit: Option<&str>) -> HashMap<String, Vec<Offset>> {
    let ends = logs.iter().filter_map(|log| read_log_end(log, limits::LAST_RUN.bytes()).ok());
    let mut texts: Vec<_> = ends.flat_map(|(texts, _)| texts).collect();
    if texts.is_empty() {
        texts.extend(unit.and_then(read_journal_end));
    }
    let mut truncations: HashMap<_, Vec<_>> = HashMap::new();
    for text in &texts {
        let positions = memmem::find_iter(text, FOLLOWER_TRUNCATION);
        for (partition, offset) in positions.filter_map(|at| parse_follower_truncation(text, at)) {
            truncations.entry(partition).or_default().push(offset);
        }
    }
    truncations
}

fn parse_follower_truncation(text: &[u8], at: usize) -> Option<(String, Offset)> {
    let before = text.get(..at)?;
    let line = String::from_utf8_lossy(before.get(memrchr(b'\n', before).unwrap_or(0)..)?);
    let (_, rest) = line.split_once("Log partition=")?;
    let (partition, _) = rest.split_once(',')?;
    let digits = text.get(at + FOLLOWER_TRUNCATION.len()..)?.split(|byte| !byte.is_ascii_digit()).next()?;
    Some((partition.to_owned(), Offset(str::from_utf8(digits).ok()?.parse().ok()?)))
}
