//! Reads the log cleaner's state from the broker's logs: uncleanable partitions and dead cleaner threads.

use std::collections::BTreeMap;
use std::path::Path;

use super::event::is_process_start;
use super::exception::java_trace_text;
use super::files::read_file_end;
use super::layout::{LineSplitter, RedactedLine};
use super::line::LineTime;
use crate::terms::{TopicPartition, limits};

/// The cleaner's log file, which Kafka's log4j configuration puts next to `server.log`.
const CLEANER_LOG: &str = "log-cleaner.log";
/// The start time of a process is only accurate to a second.
const SLACK_MS: i64 = 2000;

/// A partition that the cleaner marked as uncleanable (`LogCleaner.tryCleanFilthiestLog`). It is neither compacted nor
/// trimmed until the broker restarts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct UncleanablePartition {
    pub partition: TopicPartition,
    /// The time of the log line, in the broker's time zone.
    pub marked_at: String,
    /// The exception, if one follows.
    pub cause: Option<String>,
}

/// The cleaner's failures since it was last started.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct CleanerLog {
    /// The partitions marked as uncleanable and not cleaned since.
    pub uncleanable: Vec<UncleanablePartition>,
    /// The error that killed a cleaner thread. Kafka does not restart the thread.
    pub thread_error: Option<String>,
}

/// Decides whether a *mark*, Kafka's line that a partition is uncleanable, still applies. It gets the partition and the
/// line's time in Unix ms.
type MarkFilter<'a> = &'a dyn Fn(&TopicPartition, i64) -> bool;

#[derive(Debug, Default)]
struct CleanerEvents {
    marks: Vec<(LineTime, UncleanablePartition)>,
    died: Option<(LineTime, String)>,
    /// The last process start. Older events belong to an earlier run.
    process_start: Option<LineTime>,
    /// The last start of the cleaner. It starts with the broker and on a settings change, which creates new threads but
    /// keeps the uncleanable partitions.
    cleaner_start: Option<LineTime>,
    last_time: Option<LineTime>,
    /// The last cleaning of each partition. It clears an earlier mark, as when the topic was recreated.
    cleaned: BTreeMap<TopicPartition, LineTime>,
    /// The event that the next exception belongs to.
    pending_cause: PendingCause,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum PendingCause {
    #[default]
    Nothing,
    Uncleanable,
    Died,
}

impl CleanerLog {
    /// Reads the ends of `server.log` and of the cleaner's log next to it. An unreadable file is skipped.
    ///
    /// `began` is the start time of the broker's process in Unix ms, if known; older events are ignored. A start or a
    /// cleaning in either file supersedes the earlier events of both.
    pub(crate) fn read(server_log: &Path, began: Option<i64>) -> Self {
        Self::read_last(server_log, began, limits::CLEANER_LOG.bytes(), &|_, _| true)
    }

    /// Works like [`Self::read`] on the last `bytes` of each file, and keeps only the marks that `applies` accepts.
    pub(crate) fn read_last(server_log: &Path, began: Option<i64>, bytes: u64, applies: MarkFilter<'_>) -> Self {
        let paths = [server_log.to_owned(), server_log.with_file_name(CLEANER_LOG)];
        let files: Vec<_> = paths.iter().filter_map(|path| CleanerEvents::open(path, began, bytes, applies)).collect();
        let cleaner_start = files.iter().filter_map(|file| file.cleaner_start).max();
        let process_start = files.iter().filter_map(|file| file.process_start).max();
        let is_since = |start: Option<LineTime>, at: LineTime| start.is_none_or(|start| at >= start);
        let last_cleaning =
            |partition: &TopicPartition| files.iter().filter_map(|file| file.cleaned.get(partition)).max().copied();
        let mut found = Self::default();
        for (at, mark) in files.iter().flat_map(|file| &file.marks) {
            // If the process start is unknown, use the cleaner's start.
            let is_of_this_run = is_since(process_start.or(cleaner_start), *at);
            let was_cleaned_since = last_cleaning(&mark.partition).is_some_and(|cleaned| cleaned >= *at);
            if is_of_this_run && !was_cleaned_since && !found.uncleanable.contains(mark) {
                found.uncleanable.push(mark.clone());
            }
        }
        let died = files.iter().filter_map(|file| file.died.as_ref());
        let died = died.filter(|(at, _)| is_since(process_start.max(cleaner_start), *at)).max();
        found.thread_error = died.map(|(_, cause)| cause.clone());
        found
    }
}

impl CleanerEvents {
    fn open(path: &Path, began: Option<i64>, bytes: u64, applies: MarkFilter<'_>) -> Option<Self> {
        let (text, written_at) = read_file_end(path, bytes).ok()?;
        let mut file = Self::parse(&String::from_utf8_lossy(&text));
        // Lines have the broker's local time. The file's mtime shows its offset from UTC, in ms.
        let zone = LineTime::utc_offset_from_mtime(file.last_time?, written_at.0);
        file.process_start = file.process_start.max(began.map(|time| LineTime(time + zone - SLACK_MS)));
        file.marks.retain(|(at, mark)| applies(&mark.partition, at.0 - zone));
        Some(file)
    }

    fn parse(text: &str) -> Self {
        let mut file = Self::default();
        let mut splitter = LineSplitter::default();
        splitter.feed(text.as_bytes(), &mut |entry| file.take(entry));
        splitter.finish(&mut |entry| file.take(entry));
        file
    }

    fn take(&mut self, entry: RedactedLine<'_>) {
        let (at, parsed) = match entry {
            RedactedLine::Parsed(at, parsed) => (at, parsed),
            RedactedLine::Text(line) => {
                // The cleaner's report starts on a new line, without a time.
                if let (Some(partition), Some(at)) = (cleaned_partition(line), self.last_time) {
                    self.cleaned.insert(partition, at);
                }
                if self.pending_cause != PendingCause::Nothing {
                    self.take_cause(java_trace_text(line).unwrap_or(line).trim());
                }
                return;
            }
        };
        self.pending_cause = PendingCause::Nothing;
        self.last_time = Some(at);
        let message = parsed.message;
        if is_process_start(message) {
            self.process_start = Some(at);
        } else if message.contains("Starting the log cleaner") {
            self.cleaner_start = Some(at);
        } else if let Some(partition) = marked_partition(message) {
            self.marks.retain(|(_, mark)| mark.partition != partition);
            let without_ms = at.to_string().get(..19).unwrap_or_default().to_owned();
            self.marks.push((at, UncleanablePartition { partition, marked_at: without_ms, cause: None }));
            self.pending_cause = PendingCause::Uncleanable;
        } else if message.contains("kafka-log-cleaner-thread-") && message.contains("Error due to") {
            self.died = Some((at, "an error that the log does not name".to_owned()));
            self.pending_cause = PendingCause::Died;
        }
    }

    /// Handles a line of a stack trace. The last "Caused by" is the cause.
    fn take_cause(&mut self, line: &str) {
        let caused_by = line.strip_prefix("Caused by: ");
        let is_exception = !line.is_empty() && !line.starts_with("at ") && !line.starts_with("...");
        match self.pending_cause {
            PendingCause::Uncleanable => {
                if let Some((_, mark)) = self.marks.last_mut()
                    && (caused_by.is_some() || (is_exception && mark.cause.is_none()))
                {
                    mark.cause = Some(caused_by.unwrap_or(line).to_owned());
                }
            }
            PendingCause::Died if caused_by.is_some() || is_exception => {
                if let Some((_, cause)) = &mut self.died {
                    caused_by.unwrap_or(line).clone_into(cause);
                }
                // A trace starts with the exception. Frames and causes follow it.
                if caused_by.is_none() {
                    self.pending_cause = PendingCause::Nothing;
                }
            }
            PendingCause::Died | PendingCause::Nothing => {}
        }
    }
}

/// Returns the partition of "… Marking its partition (T-P) as uncleanable".
fn marked_partition(message: &str) -> Option<TopicPartition> {
    let (_, rest) = message.split_once("Marking its partition (")?;
    let (name, _) = rest.split_once(") as uncleanable")?;
    partition_of(name)
}

/// Returns the partition of "Log cleaner thread 0 cleaned log T-P (dirty section = [0, 9])", which Kafka logs after a
/// cleaning.
fn cleaned_partition(message: &str) -> Option<TopicPartition> {
    let (_, rest) = message.split_once(" cleaned log ")?;
    let (name, _) = rest.split_once(" (dirty section")?;
    partition_of(name.trim())
}

fn partition_of(name: &str) -> Option<TopicPartition> {
    let (topic, partition) = name.rsplit_once('-')?;
    Some(TopicPartition::new(topic, partition.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    const GAVE_UP: &str = "\
[2026-11-30 14:00:00,000] INFO Starting the log cleaner (kafka.log.LogCleaner)
[2026-11-30 14:00:01,000] INFO Cleaner 0: Beginning cleaning of log a.b-c-12 (kafka.log.LogCleaner)
[2026-11-30 14:02:03,123] WARN [kafka-log-cleaner-thread-0]: Unexpected exception thrown when cleaning log \
LogToClean(dir=/d1/a.b-c-12). Marking its partition (a.b-c-12) as uncleanable (kafka.log.LogCleaner)
kafka.common.LogCleaningException: Failed
\tat kafka.log.LogCleaner.x(LogCleaner.scala:1)
Caused by: java.lang.IllegalStateException: This log contains a message larger than maximum allowable size
\tat kafka.log.y(z.scala:2)
[2026-11-30 14:02:04,000] INFO Cleaner 0: another line (kafka.log.LogCleaner)
";

    fn read(text: &str) -> CleanerLog {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join(CLEANER_LOG), text).unwrap();
        CleanerLog::read(&dir.path().join("server.log"), None)
    }

    #[test]
    fn an_uncleanable_partition_is_reported_until_the_cleaner_restarts() {
        let found = read(GAVE_UP);
        assert_eq!(
            found.uncleanable,
            [UncleanablePartition {
                partition: TopicPartition::new("a.b-c", 12),
                marked_at: "2026-11-30 14:02:03".to_owned(),
                cause: Some(
                    "java.lang.IllegalStateException: This log contains a message larger than maximum allowable size"
                        .to_owned()
                ),
            }]
        );
        assert_eq!(found.thread_error, None);
        let twice = read(&GAVE_UP.repeat(2));
        assert_eq!(twice.uncleanable.len(), 1);
        let again =
            format!("{GAVE_UP}[2026-11-30 15:00:00,000] INFO Starting the log cleaner (kafka.log.LogCleaner)\n");
        assert_eq!(read(&again), CleanerLog::default());
        assert_eq!(CleanerLog::read(Path::new("/nowhere/server.log"), None), CleanerLog::default());
    }

    #[test]
    fn a_later_startup_or_cleaning_clears_an_uncleanable_partition() {
        // Each line is tried at the end of the cleaner's log, and alone in `server.log`.
        let later = [
            "[2026-11-30 15:00:00,000] INFO Registered kafka:type=kafka.Log4jController MBean (kafka.utils.X$)\n",
            "[2026-11-30 14:02:05,000] INFO [kafka-log-cleaner-thread-0]: \n\
             \tLog cleaner thread 0 cleaned log a.b-c-12 (dirty section = [0, 9])\n",
        ];
        for more in later {
            assert_eq!(read(&format!("{GAVE_UP}{more}")), CleanerLog::default(), "{more}");
            let dir = tempfile::tempdir().unwrap();
            std::fs::write(dir.path().join(CLEANER_LOG), GAVE_UP).unwrap();
            let server = dir.path().join("server.log");
            std::fs::write(&server, more).unwrap();
            assert_eq!(CleanerLog::read(&server, None), CleanerLog::default(), "{more}");
            // In the opposite order the partition stays uncleanable.
            let before = more.replace("15:00:00", "13:00:00").replace("14:02:05", "13:02:05");
            std::fs::write(&server, before).unwrap();
            assert_eq!(CleanerLog::read(&server, None).uncleanable.len(), 1, "{more}");
        }
        // A settings change restarts the cleaner and keeps the uncleanable partitions.
        let first =
            "[2026-11-30 13:00:00,000] INFO Registered kafka:type=kafka.Log4jController MBean (kafka.utils.X$)\n";
        let again = "[2026-11-30 15:00:00,000] INFO Starting the log cleaner (kafka.log.LogCleaner)\n";
        let reconfigured = read(&format!("{first}{GAVE_UP}{again}"));
        assert_eq!(reconfigured.uncleanable.len(), 1);
        let other = later[1].replace("a.b-c-12", "a.b-c-1");
        assert_eq!(read(&format!("{GAVE_UP}{other}")).uncleanable.len(), 1);
    }

    #[test]
    fn events_older_than_the_process_are_ignored() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join(CLEANER_LOG);
        std::fs::write(&path, GAVE_UP).unwrap();
        // The mtime is three hours earlier than the time of the last line, 14:02:04.
        let last = 1_796_047_324_000;
        let file = std::fs::File::options().write(true).open(&path).unwrap();
        let written = std::time::UNIX_EPOCH + std::time::Duration::from_millis(last - 3 * 3_600_000);
        file.set_modified(written).unwrap();
        let read = |seconds: i64| {
            let began = 1_796_047_324_000 - 3 * 3_600_000 + seconds * 1000;
            let found = CleanerLog::read(&dir.path().join("server.log"), Some(began));
            found.uncleanable.len()
        };
        assert_eq!((read(-60), read(60)), (1, 0));
    }

    #[test]
    fn a_dead_cleaner_thread_is_reported() {
        let text = "\
[2026-11-30 14:00:00,000] ERROR [kafka-log-cleaner-thread-0]: Error due to (kafka.log.LogCleaner$CleanerThread)
java.lang.IllegalArgumentException: Malformed line in checkpoint file
\tat kafka.x(y.scala:1)
";
        let died = read(text).thread_error.unwrap();
        assert!(died.starts_with("java.lang.IllegalArgumentException"), "{died}");
    }
}
