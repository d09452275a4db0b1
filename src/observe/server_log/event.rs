//! Parses the startup messages of Kafka 2.8 to 4.4 into events, in KRaft mode and in ZooKeeper mode.

use serde::{Deserialize, Serialize};

use super::line::{LogLevel, LogLine};
use super::reader::METADATA_LOG;
use crate::terms::{Offset, Position, TopicPartition};

const MAX_TEXT_BYTES: usize = 2048;
/// Starts the errors that a broker-only node logs, without exiting, for metadata that it cannot load.
pub(crate) const LOADING_FAULT_PREFIX: &str = "Encountered metadata loading fault: ";

/// Starts the fatal error of a broker whose registration has timed out.
pub(super) const NOT_REGISTERED_PREFIX: &str = "Shutting down because we were unable to register";
/// Starts the messages about a node's connections to the controllers.
pub(super) const RAFT_PREFIX: &str = "[RaftManager ";

/// A startup event in the server log. Paths are as the broker sees them.
///
/// A `log` is a partition, and `dir` is its log dir. `done` counts the dir's finished partitions, including this one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StartupEvent {
    /// The process has started. This is the first line of a startup.
    ProcessStarted,
    /// Kafka is about to load the partitions.
    LoadingLogs,
    /// A log dir has no clean shutdown marker, so its partitions are recovered. `logs` is 0 before Kafka 3.5, which
    /// does not log their number here.
    DirUnclean { dir: String, logs: u64 },
    /// A log dir has a clean shutdown marker, so its partitions are loaded without recovery.
    DirClean { dir: String, logs: u64 },
    /// A log dir has no partitions.
    DirEmpty { dir: String },
    /// A segment is about to be read.
    SegmentBegun {
        log: String,
        dir: String,
        base_offset: Offset,
        /// The partition's finished segments and their total; `None` from Kafka 4.0 on, which logs no total.
        of: Option<(u64, u64)>,
    },
    /// A producer snapshot was written: during recovery, the segment that ends there is done.
    SnapshotWritten { log: String, offset: Offset },
    /// Kafka has logged that a partition is loaded.
    LogLoaded { log: LoadedLog, dir: String, done: u64, total: u64 },
    /// A partition has finished. This is inferred from its files, not logged.
    LogDone { dir: String, name: String, done: u64, total: u64 },
    /// The partition dir at `path` failed to load.
    LogFailed { path: String, dir: String, done: u64, total: u64 },
    /// All partitions are loaded. `logs` includes the failed ones.
    LogsLoaded { logs: u64, took_ms: u64 },
    /// A segment was truncated, and now ends before `offset`. Trimming a torn tail gives the same event.
    Cut { log: String, dir: String, base_offset: Offset, offset: Offset },
    /// A segment's bytes are invalid from `position` on.
    InvalidMessages { file: String, position: Position },
    /// Kafka is about to empty a segment, because its offsets decrease or, from 4.0 on, because of any I/O error in its
    /// recovery. A truncation to the base offset confirms it. After a failed `mmap` the segment stays unchanged.
    EmptyTried { log: String, dir: String, base_offset: Offset },
    /// A truncation has confirmed an `EmptyTried`.
    Emptied { log: String, dir: String, base_offset: Offset },
    /// The segments after a truncation point were deleted.
    SegmentsDeleted { log: String, dir: String, segments: Vec<RemovedSegment> },
    /// All segments were deleted, because the log end offset is below the log start offset.
    AllDeleted { log: String, dir: String, log_end_offset: Offset, log_start_offset: Offset },
    /// A partition is not assigned to this broker, and its dir was renamed.
    Stray { from: String, to: String },
    /// A log dir is no longer served.
    DirOffline { dir: String },
    /// Kafka 3.9 or 4.0 recreated a partition from a lost log dir as an empty leader.
    RecreatedEmpty { log: String },
    /// A cleaner thread has died. The broker keeps running.
    CleanerDead,
    /// Metadata was not applied. The broker keeps running, but may not serve some partitions.
    MetadataNotApplied { what: String },
    /// The broker starts to register with this incarnation id, which also appears in the metadata log.
    Registering(String),
    /// The controller rejected the registration for now.
    RegistrationRefused { error: String },
    /// The controller has unfenced the broker, or the broker has registered in ZooKeeper.
    Unfenced,
    /// The Kafka version, which is logged only at the end of the startup.
    Version(String),
    /// The startup has succeeded.
    Started,
    /// A signal ends the process.
    Signal(String),
    /// A fatal error ends the process.
    Fatal(String),
    /// Any other error.
    Error(String),
    /// The exception of the previous event.
    Cause(String),
}

impl StartupEvent {
    /// Returns the startup event in `line`. Most lines have none.
    pub fn parse(line: &LogLine<'_>) -> Option<Self> {
        let message = line.message;
        // The first letter rules out most messages cheaply. A new message may need its letter here.
        let known = match message.as_bytes().first()? {
            b'[' => prefixed_event(message),
            b'S' => skip_or_stop_event(message),
            b'A' | b'L' | b'R' | b'N' | b'C' | b'E' | b'F' | b'T' | b'K' => plain_event(message),
            _ => None,
        };
        known.or_else(|| {
            if is_fatal(line) {
                return Some(Self::Fatal(capped_text(message).to_owned()));
            }
            if line.level < LogLevel::Error || is_noise(line) {
                return None;
            }
            // The dump of a controller's response differs at each retry.
            Some(Self::Error(capped_text(message.split(": InboundResponse(").next()?).to_owned()))
        })
    }

    pub(super) fn error_text(&self) -> Option<&str> {
        match self {
            Self::Error(text) | Self::Fatal(text) | Self::MetadataNotApplied { what: text } => Some(text),
            _ => None,
        }
    }

    /// Returns whether the event is part of a truncation of the KRaft metadata log.
    pub(crate) fn truncates_metadata_log(&self) -> bool {
        match self {
            Self::InvalidMessages { file, .. } => file.rsplit('/').nth(1) == Some(METADATA_LOG),
            Self::Cut { log, .. }
            | Self::EmptyTried { log, .. }
            | Self::Emptied { log, .. }
            | Self::SegmentsDeleted { log, .. }
            | Self::AllDeleted { log, .. } => log == METADATA_LOG,
            _ => false,
        }
    }
}

/// A partition that Kafka loaded at startup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoadedLog {
    /// Its partition dir, as a path.
    pub path: String,
    pub partition: TopicPartition,
    pub segments: u64,
    /// Its log end offset after loading.
    pub log_end_offset: Offset,
    pub took_ms: u64,
}

/// A segment that recovery deletes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemovedSegment {
    pub base_offset: Offset,
    pub bytes: u64,
}

/// Returns whether a line announces the end of the process, in the words of any release or distribution.
fn is_fatal(line: &LogLine<'_>) -> bool {
    line.level == LogLevel::Fatal || (line.level == LogLevel::Error && announces_exit(line.message))
}

pub(crate) fn announces_exit(message: &str) -> bool {
    ["Fatal error during ", "Exiting Kafka", "Exiting because "].iter().any(|part| message.contains(part))
}

/// Limits a text to `MAX_TEXT_BYTES` bytes. An error message may contain a whole request.
pub(super) fn capped_text(text: &str) -> &str {
    text.get(..text.floor_char_boundary(MAX_TEXT_BYTES)).unwrap_or(text)
}

/// Returns whether an error never ends a startup.
fn is_noise(line: &LogLine<'_>) -> bool {
    // log4j logs the first and continues. The others come from the shutdown of a broker that has not fully started.
    const PARTS: [&str; 3] =
        ["Could not determine local host name", "Attempted to remove publisher", "Acceptor.serverChannel()"];
    if PARTS.iter().any(|part| line.message.contains(part)) {
        return true;
    }
    // A controller logs errors of these on a slow machine.
    let name = line.logger.rsplit('.').next().unwrap_or(line.logger);
    matches!(
        name,
        "ControllerApis" | "ControllerRegistrationManager" | "EventPerformanceMonitor" | "ReplicationControlManager"
    )
}

/// Parses a message that has no `[Component]` prefix.
fn plain_event(message: &str) -> Option<StartupEvent> {
    if let Some(event) = legacy_event(message) {
        return Some(event);
    }
    if let Some(rest) = message.strip_prefix("Completed load of ") {
        return log_loaded(rest);
    }
    if let Some(rest) = message.strip_prefix("Error while loading logs in ") {
        let (front, rest) = rest.rsplit_once("ms (")?;
        let (path, _) = front.rsplit_once(" in ")?;
        let (done, total, dir) = completed_in(rest)?;
        return Some(StartupEvent::LogFailed { path: path.to_owned(), dir, done, total });
    }
    if let Some(rest) = message.strip_prefix("Loaded ") {
        let (logs, rest) = rest.split_once(" logs in ")?;
        let took = rest.split("ms").next()?;
        return Some(StartupEvent::LogsLoaded { logs: logs.parse().ok()?, took_ms: took.parse().ok()? });
    }
    if message.starts_with("Loading logs from log dirs ") {
        return Some(StartupEvent::LoadingLogs);
    }
    if let Some(rest) = message.strip_prefix("Recovering ") {
        let (logs, dir) = logs_of_dir(rest, " since no clean shutdown file was found")?;
        return Some(StartupEvent::DirUnclean { dir, logs });
    }
    if let Some(dir) = message.strip_prefix("No logs found to be loaded in ") {
        return Some(StartupEvent::DirEmpty { dir: dir.to_owned() });
    }
    if let Some(rest) = message.strip_prefix("Found invalid messages in log segment ") {
        let (file, rest) = rest.rsplit_once(" at byte offset ")?;
        let digits = rest.split(|c: char| !c.is_ascii_digit()).next()?;
        return Some(StartupEvent::InvalidMessages { file: file.to_owned(), position: Position(digits.parse().ok()?) });
    }
    if let Some(rest) = message.strip_prefix("Log in ") {
        let (from, to) = rest.split_once(" marked stray and renamed to ")?;
        return Some(StartupEvent::Stray { from: from.to_owned(), to: to.to_owned() });
    }
    if let Some(version) = message.strip_prefix("Kafka version: ") {
        return Some(StartupEvent::Version(version.trim().to_owned()));
    }
    if is_process_start(message) {
        return Some(StartupEvent::ProcessStarted);
    }
    if let Some(signal) = message.strip_prefix("Terminating process due to signal ") {
        return Some(StartupEvent::Signal(signal.trim().to_owned()));
    }
    if let Some(what) = message.strip_prefix("Encountered metadata publishing fault: ") {
        return Some(StartupEvent::MetadataNotApplied { what: what.to_owned() });
    }
    if message.starts_with("Exiting Kafka due to fatal exception") || message.starts_with("Encountered fatal fault: ") {
        return Some(StartupEvent::Fatal(message.to_owned()));
    }
    None
}

/// Returns whether a message is the first that a Kafka process logs.
pub(super) fn is_process_start(message: &str) -> bool {
    message.starts_with("Registered ") && message.contains("kafka.Log4jController")
}

/// Parses the messages that start with `S`: a skipped recovery, a shutdown, or a log dir that goes offline.
fn skip_or_stop_event(message: &str) -> Option<StartupEvent> {
    if let Some(rest) = message.strip_prefix("Skipping recovery of ") {
        let (logs, dir) = logs_of_dir(rest, " since clean shutdown file was found")?;
        return Some(StartupEvent::DirClean { dir, logs });
    }
    if message.starts_with("Shutdown broker because ") {
        return Some(StartupEvent::Fatal(message.to_owned()));
    }
    let Some(dir) = message.strip_prefix("Stopped serving replicas in dir ") else {
        return legacy_event(message);
    };
    Some(StartupEvent::DirOffline { dir: dir.to_owned() })
}

/// Reads "N logs from DIR" before `why`.
fn logs_of_dir(rest: &str, why: &str) -> Option<(u64, String)> {
    let (logs, dir) = rest.strip_suffix(why)?.split_once(" logs from ")?;
    Some((logs.parse().ok()?, dir.to_owned()))
}

/// Reads "K/N completed in DIR)". Up to 3.2 the word is "loaded".
fn completed_in(rest: &str) -> Option<(u64, u64, String)> {
    let (counts, rest) = rest.strip_suffix(')')?.split_once(' ')?;
    let dir = (rest.strip_prefix("completed in ")).or_else(|| rest.strip_prefix("loaded in "))?;
    let (done, total) = counts.split_once('/')?;
    Some((done.parse().ok()?, total.parse().ok()?, dir.to_owned()))
}

fn log_loaded(rest: &str) -> Option<StartupEvent> {
    // Parse from the end: the path may contain any text, but the fields after it are fixed.
    let (front, counts) = rest.rsplit_once("ms (")?;
    let (done, total, dir) = completed_in(counts)?;
    let (front, took) = front.rsplit_once(" in ")?;
    let (log, segments) = front.rsplit_once(") with ")?;
    let (segments, _) = segments.split_once(" segments")?;
    let log = log.strip_prefix("Log(dir=")?;
    let (front, end) = log.rsplit_once(", logEndOffset=")?;
    let (front, _) = front.rsplit_once(", highWatermark=")?;
    let (front, partition) = front.rsplit_once(", partition=")?;
    let (front, topic) = front.rsplit_once(", topic=")?;
    let path = front.rsplit_once(", topicId=").map_or(front, |(path, _)| path);
    Some(StartupEvent::LogLoaded {
        log: LoadedLog {
            path: path.to_owned(),
            partition: TopicPartition::new(topic, partition.parse().ok()?),
            segments: segments.parse().ok()?,
            log_end_offset: Offset(end.parse().ok()?),
            took_ms: took.parse().ok()?,
        },
        dir,
        done,
        total,
    })
}

/// Parses a message that starts with Kafka's context in brackets, such as `[LogLoader partition=t-0, dir=/d]`.
fn prefixed_event(message: &str) -> Option<StartupEvent> {
    // Kafka 2.8 has no separate loader.
    let of_log = message.strip_prefix("[LogLoader partition=");
    if let Some(rest) = of_log.or_else(|| message.strip_prefix("[Log partition=")) {
        let (log, rest) = rest.split_once(", dir=")?;
        let (dir, text) = rest.split_once("] ")?;
        return loader_event(log, dir, text);
    }
    if let Some(rest) = message.strip_prefix("[ProducerStateManager partition=") {
        // 3.5 and 3.6 log no space after the bracket, and 2.8 logs "Writing".
        let (log, text) = rest.split_once(']')?;
        let (verb, rest) = text.split_once(" producer snapshot at offset ")?;
        if !matches!(verb.trim_start(), "Wrote" | "Writing") {
            return None;
        }
        return Some(StartupEvent::SnapshotWritten {
            log: log.to_owned(),
            offset: Offset(rest.split(' ').next()?.parse().ok()?),
        });
    }
    if message.starts_with("[kafka-log-cleaner-thread-") {
        return message.ends_with("]: Error due to").then_some(StartupEvent::CleanerDead);
    }
    let (component, text) = message.split_once("] ")?;
    let component = component.split([' ', '=']).next()?;
    match component {
        "[BrokerLifecycleManager" => lifecycle_event(text),
        "[KafkaRaftServer" => (text == "Kafka Server started").then_some(StartupEvent::Started),
        "[KafkaServer" => (text == "started").then_some(StartupEvent::Started),
        "[BrokerServer" if text.starts_with("Fatal error during broker startup") => {
            Some(StartupEvent::Fatal(message.to_owned()))
        }
        "[Broker" => {
            let rest = text.strip_prefix("Expected partition ")?;
            let (log, rest) = rest.split_once(' ')?;
            rest.contains("Creating...").then(|| StartupEvent::RecreatedEmpty { log: log.to_owned() })
        }
        // A broker opens its listeners once it is unfenced. This line remains if `kafka.server` logs only warnings.
        "[SocketServer" if text == "Enabling request processing." => {
            message.contains("BROKER, ").then_some(StartupEvent::Unfenced)
        }
        "[ReplicaManager" => skip_or_stop_event(text),
        _ => None,
    }
}

fn lifecycle_event(text: &str) -> Option<StartupEvent> {
    if text.starts_with("Unable to register broker ") {
        let (_, error) = text.split_once("returned error ")?;
        return Some(StartupEvent::RegistrationRefused { error: error.trim().to_owned() });
    }
    if let Some(rest) = text.strip_prefix("Incarnation ") {
        let (incarnation, rest) = rest.split_once(" of broker ")?;
        let starts = rest.ends_with("is now STARTING.");
        return starts.then(|| StartupEvent::Registering(incarnation.to_owned()));
    }
    if text.starts_with("The broker has been unfenced.") {
        return Some(StartupEvent::Unfenced);
    }
    text.starts_with(NOT_REGISTERED_PREFIX).then(|| StartupEvent::Fatal(text.to_owned()))
}

/// Returns the event in a message of Kafka's `LogLoader` about the partition `log` in the log dir `dir`.
fn loader_event(log: &str, dir: &str, text: &str) -> Option<StartupEvent> {
    let log = log.to_owned();
    let dir = dir.to_owned();
    if let Some(rest) = text.strip_prefix("Recovering unflushed segment ") {
        let (base, rest) = rest.split_once(". ").unwrap_or((rest, ""));
        let count = rest.split(' ').next()?;
        // Before 3.3 there is no count, and from 4.0 on it is always a bare 0.
        let of = match count.split_once('/') {
            Some((done, total)) => Some((done.parse().ok()?, total.parse().ok()?)),
            None => None,
        };
        return Some(StartupEvent::SegmentBegun { log, dir, base_offset: Offset(base.parse().ok()?), of });
    }
    if let Some(rest) = text.strip_prefix("Corruption found in segment ") {
        let (base, offset) = rest.split_once(", truncating to offset ")?;
        return Some(StartupEvent::Cut {
            log,
            dir,
            base_offset: Offset(base.parse().ok()?),
            offset: Offset(offset.trim().parse().ok()?),
        });
    }
    if let Some(rest) = text.strip_prefix("Found invalid offset during recovery.") {
        let (_, base) = rest.rsplit_once(" starting offset ")?;
        return Some(StartupEvent::EmptyTried { log, dir, base_offset: Offset(base.trim().parse().ok()?) });
    }
    if let Some(rest) = text.strip_prefix("Deleting segments as part of log recovery: ") {
        let segments = rest.split("LogSegment(").filter_map(removed_segment).collect();
        return Some(StartupEvent::SegmentsDeleted { log, dir, segments });
    }
    let rest = text.strip_prefix("Deleting all segments because logEndOffset (")?;
    let (end, rest) = rest.split_once(") is smaller than logStartOffset ")?;
    let start = rest.split(". ").next()?.trim_matches(['(', ')']);
    Some(StartupEvent::AllDeleted {
        log,
        dir,
        log_end_offset: Offset(end.parse().ok()?),
        log_start_offset: Offset(start.parse().ok()?),
    })
}

/// Reads "baseOffset=B, size=S, ...".
fn removed_segment(text: &str) -> Option<RemovedSegment> {
    let field = |name: &str| {
        let (_, rest) = text.split_once(name)?;
        rest.split([',', ')']).next()
    };
    Some(RemovedSegment {
        base_offset: Offset(field("baseOffset=")?.parse().ok()?),
        bytes: field("size=")?.parse().ok()?,
    })
}

/// Returns the event in a message without a prefix that only older releases, or brokers in ZooKeeper mode, log.
fn legacy_event(message: &str) -> Option<StartupEvent> {
    let dir = |start: &str, end: &str| {
        let dir = message.strip_prefix(start)?.strip_suffix(end)?;
        Some(dir.to_owned())
    };
    // Before 3.5 the number of partitions follows only with the first one that is loaded.
    if let Some(dir) = dir("Attempting recovery for all logs in ", " since no clean shutdown file was found") {
        return Some(StartupEvent::DirUnclean { dir, logs: 0 });
    }
    if let Some(dir) = dir("Skipping recovery for all logs in ", " since clean shutdown file was found") {
        return Some(StartupEvent::DirClean { dir, logs: 0 });
    }
    let is_registered = message.starts_with("Registered broker ") && message.contains(" at path /brokers/ids/");
    is_registered.then_some(StartupEvent::Unfenced)
}

/// Returns the cause that Kafka up to 3.6 logs within its message about an invalid batch, not as an exception after it.
pub(super) fn inline_cause(message: &str) -> Option<StartupEvent> {
    let rest = message.strip_prefix("Found invalid messages in log segment ")?;
    let (_, rest) = rest.rsplit_once(" at byte offset ")?;
    let cause = rest.trim_start_matches(|c: char| c.is_ascii_digit()).strip_prefix(": ")?;
    // The message ends with the exception's own cause, which is usually absent.
    let cause = cause.strip_suffix(". null").unwrap_or(cause);
    Some(StartupEvent::Cause(capped_text(cause).to_owned()))
}
