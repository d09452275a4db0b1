//! Reads the log cleaner's state from the broker's logs: uncleanable partitions and dead cleaner threads.

use std::collections::BTreeMap;
use std::path::Path;

use super::event::is_process_start;
use super::exception::java_line;
use super::last_run::end_of;
use super::layout::{RedactedLine, Splitter};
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
    pub at: String,
    /// The exception, if one follows.
    pub cause: Option<String>,
}

/// The cleaner's failures since it was last started.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct CleanerLog {
    /// The partitions marked as uncleanable and not cleaned since.
    pub given_up: Vec<UncleanablePartition>,
    /// The error that killed a cleaner thread. Kafka does not restart the thread.
    pub died: Option<String>,
}

/// Decides whether a *mark*, Kafka's line that a partition is uncleanable, still applies. It gets the partition and the
/// line's time in Unix ms.
type MarkFilter<'a> = &'a dyn Fn(&TopicPartition, i64) -> bool;

/// The cleaner events in one file.
#[derive(Debug, Default)]
struct OneFile {
    /// The uncleanable partitions, with the time of each line.
    given_up: Vec<(LineTime, UncleanablePartition)>,
    died: Option<(LineTime, String)>,
    /// The last process start. Older events belong to an earlier run.
    began: Option<LineTime>,
    /// The last start of the cleaner. It starts with the broker and on a settings change, which creates new threads but
    /// keeps the uncleanable partitions.
    started: Option<LineTime>,
    /// The time of the last line.
    last: Option<LineTime>,
    /// The last cleaning of each partition. It clears an earlier mark, as when the topic was recreated.
    cleaned: BTreeMap<TopicPartition, LineTime>,
    /// The event that the next exception belongs to.
    wants_cause: PendingCause,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum PendingCause {
    #[default]
    Nothing,
    GivenUp,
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
        let files: Vec<OneFile> = paths.iter().filter_map(|path| OneFile::open(path, began, bytes, applies)).collect();
        let starts = files.iter().filter_map(|file| file.started).max();
        let of_process = files.iter().filter_map(|file| file.began).max();
        let since = |start: Option<LineTime>, at: LineTime| start.is_none_or(|start| at >= start);
        let cleaned = |partition: &TopicPartition| {
            let times = files.iter().filter_map(|file| file.cleaned.get(partition));
            times.max().copied()
        };
        let given_up = files.iter().flat_map(|file| &file.given_up);
        // If the process start is unknown, use the cleaner's start.
        let given_up = given_up.filter(|(at, of)| {
            since(of_process.or(starts), *at) && cleaned(&of.partition).is_none_or(|cleaned| cleaned < *at)
        });
        let mut found = Self::default();
        for (_, of) in given_up {
            if !found.given_up.contains(of) {
                found.given_up.push(of.clone());
            }
        }
        let died = files.iter().filter_map(|file| file.died.as_ref());
        let died = died.filter(|(at, _)| since(of_process.max(starts), *at)).max();
        found.died = died.map(|(_, cause)| cause.clone());
        found
    }
}

impl OneFile {
    fn open(path: &Path, began: Option<i64>, bytes: u64, applies: MarkFilter<'_>) -> Option<Self> {
        let (text, written_at) = end_of(path, bytes).ok()?;
        let mut file = Self::read(&String::from_utf8_lossy(&text));
        let zone = LineTime::zone_of(file.last?, written_at.0);
        file.began = file.began.max(began.map(|time| LineTime(time + zone - SLACK_MS)));
        file.given_up.retain(|(at, of)| applies(&of.partition, at.0 - zone));
        Some(file)
    }

    fn read(text: &str) -> Self {
        let mut file = Self::default();
        let mut splitter = Splitter::default();
        splitter.feed(text.as_bytes(), &mut |entry| file.take(entry));
        splitter.finish(&mut |entry| file.take(entry));
        file
    }

    fn take(&mut self, entry: RedactedLine<'_>) {
        let (at, parsed) = match entry {
            RedactedLine::Line(at, parsed) => (at, parsed),
            RedactedLine::Text(line) => {
                // The cleaner's report starts on a new line, without a time.
                if let Some((partition, at)) = cleaned(line).zip(self.last) {
                    self.cleaned.insert(partition, at);
                }
                if self.wants_cause != PendingCause::Nothing {
                    self.take_cause(java_line(line).unwrap_or(line).trim());
                }
                return;
            }
        };
        self.wants_cause = PendingCause::Nothing;
        self.last = Some(at);
        let message = parsed.message;
        if is_process_start(message) {
            self.began = Some(at);
        } else if message.contains("Starting the log cleaner") {
            self.started = Some(at);
        } else if let Some(partition) = given_up(message) {
            self.given_up.retain(|(_, of)| of.partition != partition);
            let without_ms = at.to_string().get(..19).unwrap_or_default().to_owned();
            self.given_up.push((at, UncleanablePartition { partition, at: without_ms, cause: None }));
            self.wants_cause = PendingCause::GivenUp;
        } else if message.contains("kafka-log-cleaner-thread-") && message.contains("Error due to") {
            self.died = Some((at, "an error that the log does not name".to_owned()));
            self.wants_cause = PendingCause::Died;
        }
    }

    /// Handles a line of a stack trace. The last "Caused by" is the cause.
    fn take_cause(&mut self, line: &str) {
        let by = line.strip_prefix("Caused by: ");
        let is_first = !line.is_empty() && !line.starts_with("at ") && !line.starts_with("...");
        match self.wants_cause {
            PendingCause::GivenUp => {
                let Some((_, last)) = self.given_up.last_mut() else {
                    return;
                };
                if let Some(cause) = by.or((is_first && last.cause.is_none()).then_some(line)) {
                    last.cause = Some(cause.to_owned());
                }
            }
            PendingCause::Died if by.is_some() || is_first => {
                if let Some((_, cause)) = &mut self.died {
                    by.unwrap_or(line).clone_into(cause);
                }
                // A trace starts with the exception. Frames and causes follow it.
                if by.is_none() {
                    self.wants_cause = PendingCause::Nothing;
                }
            }
            PendingCause::Died | PendingCause::Nothing => {}
        }
    }
}

/// Returns the partition of "… Marking its partition (T-P) as uncleanable".
fn given_up(message: &str) -> Option<TopicPartition> {
    let (_, rest) = message.split_once("Marking its partition (")?;
    let (name, _) = rest.split_once(") as uncleanable")?;
    partition_of(name)
}

/// Returns the partition of "Log cleaner thread 0 cleaned log T-P (dirty section = [0, 9])", which Kafka logs after a
/// cleaning.
fn cleaned(message: &str) -> Option<TopicPartition> {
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
            found.given_up,
            [UncleanablePartition {
                partition: TopicPartition::new("a.b-c", 12),
                at: "2026-11-30 14:02:03".to_owned(),
                cause: Some(
                    "java.lang.IllegalStateException: This log contains a message larger than maximum allowable size"
                        .to_owned()
                ),
            }]
        );
        assert_eq!(found.died, None);
        let twice = read(&GAVE_UP.repeat(2));
        assert_eq!(twice.given_up.len(), 1);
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
            assert_eq!(CleanerLog::read(&server, None).given_up.len(), 1, "{more}");
        }
        // A settings change restarts the cleaner and keeps the uncleanable partitions.
        let first =
            "[2026-11-30 13:00:00,000] INFO Registered kafka:type=kafka.Log4jController MBean (kafka.utils.X$)\n";
        let again = "[2026-11-30 15:00:00,000] INFO Starting the log cleaner (kafka.log.LogCleaner)\n";
        let reconfigured = read(&format!("{first}{GAVE_UP}{again}"));
        assert_eq!(reconfigured.given_up.len(), 1);
        let other = later[1].replace("a.b-c-12", "a.b-c-1");
        assert_eq!(read(&format!("{GAVE_UP}{other}")).given_up.len(), 1);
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
            found.given_up.len()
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
        let died = read(text).died.unwrap();
        assert!(died.starts_with("java.lang.IllegalArgumentException"), "{died}");
    }
}
