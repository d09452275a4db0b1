//! Keeps the newest entries of a server log for display, each with its stack trace.
//!
//! [`LogFollower`] reads the end of the log, and then what is added to it.

use std::collections::VecDeque;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use super::exception::{caused_by_in_line, exception_in_line, java_trace_text, jvm_failure};
use super::failed_start::has_error_word;
use super::files::{self, FileTail, read_file_ends};
use super::journal::read_journal_lines;
use super::last_run::newest_failure;
use super::layout::{RedactedLine, pattern};
use super::line::{LineTime, LogLevel, LogLine};
use super::reader::ServerLogReader;
use super::startup::LoggedStartups;
use crate::observe::container_engine::refresh_output_copy;
use crate::terms::limits;

const MAX_LINE_CHARS: usize = 4000;
/// The lines after its message that an entry keeps. Kafka's dump of its configuration has about 400.
const MAX_FOLDED_LINES: usize = 1000;
/// The bytes that an entry or a line takes besides its text.
const OVERHEAD_BYTES: usize = 32;

static NEXT_ID: AtomicU64 = AtomicU64::new(0);

/// The most bytes that one poll reads. The last run is read as far, so the cause of its failure is among them.
const MAX_POLL_BYTES: u64 = limits::LAST_RUN.bytes();
/// Starts the last line of `journalctl --show-cursor`.
const CURSOR_LINE: &[u8] = b"-- cursor: ";

/// A message of the log, with the lines that belong to it.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct LogEntry {
    /// A later entry has a greater id, also if the log was opened again.
    pub(crate) id: u64,
    /// The JVM and the start scripts print lines without a time.
    pub(crate) time: Option<LineTime>,
    pub(crate) level: Option<LogLevel>,
    pub(crate) message: String,
    pub(crate) logger: String,
    /// The lines after the message. They are usually a stack trace.
    pub(crate) trace_lines: Vec<String>,
    pub(crate) omitted_lines: u64,
    /// The innermost exception of the stack trace.
    pub(crate) exception: Option<String>,
    /// Entries that differ only in their numbers, ids and partitions have the same pattern.
    pub(crate) pattern_hash: u64,
}

impl LogEntry {
    pub(crate) fn is_problem(&self) -> bool {
        self.level >= Some(LogLevel::Warn)
    }

    fn fold(&mut self, line: &str) {
        let first_exception = || if self.exception.is_none() { exception_in_line(line) } else { None };
        if let Some(exception) = caused_by_in_line(line).or_else(first_exception) {
            self.exception = Some(printable(exception));
            self.update_pattern();
        }
        if self.trace_lines.len() < MAX_FOLDED_LINES {
            self.trace_lines.push(trace_line(line));
        } else {
            self.omitted_lines += 1;
        }
    }

    fn update_pattern(&mut self) {
        let mut hasher = DefaultHasher::new();
        (self.level, &self.logger).hash(&mut hasher);
        let texts = std::iter::once(&self.message).chain(&self.exception);
        for word in texts.flat_map(|text| text.split(' ')) {
            if !word.contains(|c: char| c.is_ascii_digit()) {
                word.hash(&mut hasher);
            }
        }
        self.pattern_hash = hasher.finish();
    }
}

/// The entries at the end of a log, oldest first.
#[derive(Debug, Clone, Default)]
pub(crate) struct LogEntries {
    pub(crate) all: VecDeque<Arc<LogEntry>>,
    /// The id of the entry that explains why the broker's last run has failed.
    pub(crate) cause_id: Option<u64>,
}

/// Turns the bytes of a log into entries. It forgets the oldest ones, so its memory is bounded.
#[derive(Debug, Default)]
pub(crate) struct EntryReader {
    reader: ServerLogReader,
    startups: LoggedStartups,
    recent: RecentEntries,
    /// Whether the bytes up to the next line end are the rest of a line that was skipped.
    is_inside_line: bool,
}

#[derive(Debug, Default)]
struct RecentEntries {
    entries: VecDeque<Arc<LogEntry>>,
    bytes: usize,
    has_dated_line: bool,
    /// The first error that the JVM or a script has printed since Kafka's last line.
    outside_error: Option<u64>,
}

impl EntryReader {
    /// `ms` is the log's last write in Unix ms, or `None` for now. It dates the lines that have only a time of day.
    fn written_around(ms: Option<i64>) -> Self {
        Self { reader: ServerLogReader::written_around(ms), ..Self::default() }
    }

    pub(crate) fn feed(&mut self, mut bytes: &[u8]) {
        if self.is_inside_line {
            let Some(end) = memchr::memchr(b'\n', bytes) else {
                return;
            };
            self.is_inside_line = false;
            bytes = bytes.get(end + 1..).unwrap_or_default();
        }
        self.reader.feed_with_lines(bytes, |entry| self.recent.add(entry), |event| self.startups.add_event(event));
    }

    /// Ends a file. The next bytes begin a new line.
    fn end_file(&mut self) {
        self.feed(b"\n");
    }

    pub(crate) fn entries(&self) -> LogEntries {
        LogEntries {
            all: self.recent.entries.clone(),
            cause_id: self.recent.outside_error.or_else(|| self.logged_cause()),
        }
    }

    /// Returns the id of the entry that has the error of the newest failed run, matched by its time and its text.
    fn logged_cause(&self) -> Option<u64> {
        let problem = newest_failure(&self.startups)?;
        let text = printable(problem.event.error_text()?);
        let is_at_that_time = |entry: &&Arc<LogEntry>| entry.time.is_none_or(|time| time == problem.time);
        let mut candidates = self.recent.entries.iter().rev().filter(is_at_that_time);
        let same_text = candidates.clone().find(|entry| entry.message.contains(&text));
        // The event of a failed registration has a text of its own.
        let entry = same_text.or_else(|| candidates.find(|entry| entry.time.is_some() && entry.is_problem()))?;
        Some(entry.id)
    }
}

impl RecentEntries {
    /// Adds a line, and drops the oldest entries if the memory limit is exceeded.
    fn add(&mut self, entry: RedactedLine<'_>) {
        match entry {
            RedactedLine::Parsed(time, line) => {
                self.has_dated_line = true;
                self.add_line(Some(time), line);
            }
            RedactedLine::Text(text) if text.trim().is_empty() => {}
            RedactedLine::Text(text) => self.add_text(text),
        }
        while self.bytes > limits::LAST_RUN.len()
            && let Some(oldest) = self.entries.pop_front()
        {
            let lines = std::iter::once(&oldest.message).chain(&oldest.trace_lines);
            self.bytes -= lines.map(|line| size_of_line(line)).sum::<usize>();
        }
    }

    fn add_line(&mut self, time: Option<LineTime>, line: LogLine<'_>) {
        self.outside_error = None;
        self.push(time, Some(line.level), line.message, line.logger);
    }

    /// Adds a line without a time and a level. It is folded into the last entry, unless it is an error of its own.
    fn add_text(&mut self, text: &str) {
        if !self.has_dated_line
            && let Some(line) = pattern::split_without_time(text)
        {
            return self.add_line(None, line);
        }
        let last_level = self.entries.back().and_then(|last| last.level);
        if let Some(error) = outside_error(text, last_level) {
            let id = self.push(None, Some(LogLevel::Error), error, "");
            self.outside_error.get_or_insert(id);
            return;
        }
        match self.entries.back_mut() {
            Some(last) if last_level.is_some() => {
                let last = Arc::make_mut(last);
                let new_index = last.trace_lines.len();
                last.fold(text);
                self.bytes += last.trace_lines.get(new_index).map_or(0, |line| size_of_line(line));
            }
            _ => {
                self.push(None, None, text, "");
            }
        }
    }

    fn push(&mut self, time: Option<LineTime>, level: Option<LogLevel>, message: &str, logger: &str) -> u64 {
        let id = NEXT_ID.fetch_add(1, Ordering::Relaxed);
        let mut entry =
            LogEntry { id, time, level, message: printable(message), logger: printable(logger), ..LogEntry::default() };
        entry.update_pattern();
        self.bytes += size_of_line(&entry.message);
        self.entries.push_back(Arc::new(entry));
        id
    }
}

/// Returns the error that the JVM or a script has printed outside Kafka's logging. It would be hidden if it were folded
/// into the entry before it, which has `last_level`.
fn outside_error(text: &str, last_level: Option<LogLevel>) -> Option<&str> {
    if let Some(failure) = jvm_failure(text) {
        return Some(failure);
    }
    let is_in_trace = last_level.is_some() && java_trace_text(text).is_some();
    let is_indented = text.starts_with(char::is_whitespace);
    if last_level >= Some(LogLevel::Warn) || is_in_trace || is_indented {
        return None;
    }
    has_error_word(text).then_some(text)
}

/// Returns a line after a message, without the prefix that the journal or a collector gives a stack trace.
fn trace_line(line: &str) -> String {
    match java_trace_text(line) {
        Some(frame) if frame.starts_with("at ") => format!("  {}", printable(frame)),
        Some(text) => printable(text),
        None => printable(line),
    }
}

/// Returns the method and the file in a folded line, if that is a frame of a stack trace.
pub(crate) fn stack_frame(line: &str) -> Option<&str> {
    line.strip_prefix("  at ")
}

/// Shortens a line, and replaces the characters that a terminal would act on.
fn printable(text: &str) -> String {
    let mut chars = text.trim_end().chars().map(|c| if c.is_control() { ' ' } else { c });
    let mut kept: String = chars.by_ref().take(MAX_LINE_CHARS).collect();
    if chars.next().is_some() {
        kept.push('…');
    }
    kept
}

fn size_of_line(line: &str) -> usize {
    line.len() + OVERHEAD_BYTES
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum LogLocation {
    File(PathBuf),
    /// The journal of this unit.
    Journal(String),
}

/// Follows a server log across rotations.
#[derive(Debug)]
pub(crate) struct LogFollower {
    input: Input,
    reader: EntryReader,
}

#[derive(Debug)]
enum Input {
    File(FileTail),
    /// `cursor` names the last entry that was read.
    Journal {
        unit: String,
        cursor: Option<String>,
    },
}

impl LogFollower {
    /// Opens the log. If its file is short, the ends of its rotated files are read first.
    pub(crate) fn open(location: &LogLocation) -> io::Result<Self> {
        match location {
            LogLocation::File(path) => Self::open_file(path),
            LogLocation::Journal(unit) => Ok(Self {
                input: Input::Journal { unit: unit.clone(), cursor: None },
                reader: EntryReader::written_around(None),
            }),
        }
    }

    fn open_file(path: &Path) -> io::Result<Self> {
        let tail = FileTail::open(path)?;
        let mut reader = EntryReader::written_around(Some(tail.modified_ms()?));
        let bytes_left = MAX_POLL_BYTES.saturating_sub(tail.unread_bytes()?);
        if bytes_left > 0 {
            // The newest lines are worth showing even if an older file cannot be read.
            let (older, _) = read_file_ends(&files::rotated_files(path), bytes_left).unwrap_or_default();
            // If the limit was reached, the first text starts inside a line.
            reader.is_inside_line = older.iter().map(|text| text.len() as u64).sum::<u64>() == bytes_left;
            for text in older {
                reader.feed(&text);
                reader.end_file();
            }
        } else if let Some(mark) = tail.utf_16_mark() {
            // The first poll skips the start of the file.
            reader.feed(&mark);
        }
        Ok(Self { input: Input::File(tail), reader })
    }

    /// Reads the new lines, and returns whether there were any.
    pub(crate) fn poll(&mut self) -> io::Result<bool> {
        match &mut self.input {
            Input::File(tail) => poll_file(tail, &mut self.reader),
            Input::Journal { unit, cursor } => poll_journal(unit, cursor, &mut self.reader),
        }
    }

    pub(crate) fn entries(&self) -> LogEntries {
        self.reader.entries()
    }

    /// Checks whether the log's path no longer exists.
    pub(crate) fn is_gone(&self) -> bool {
        matches!(&self.input, Input::File(tail) if tail.is_gone)
    }
}

fn poll_file(tail: &mut FileTail, reader: &mut EntryReader) -> io::Result<bool> {
    // The file may be krescue's copy of `docker logs`, which must first get the newest lines.
    refresh_output_copy(&tail.path);
    if tail.skip_to_last(MAX_POLL_BYTES)? {
        reader.end_file();
        reader.is_inside_line = true;
    }
    let mut buffer = Vec::new();
    let mut read = 0;
    while read < MAX_POLL_BYTES {
        let rotations = tail.rotations;
        tail.read(&mut buffer)?;
        if tail.rotations != rotations {
            reader.end_file();
        }
        if buffer.is_empty() {
            break;
        }
        reader.feed(&buffer);
        read += buffer.len() as u64;
    }
    Ok(read > 0)
}

fn poll_journal(unit: &str, cursor: &mut Option<String>, reader: &mut EntryReader) -> io::Result<bool> {
    let after = cursor.as_ref().map(|cursor| format!("--after-cursor={cursor}"));
    let options: Vec<&str> = std::iter::once("--show-cursor").chain(after.as_deref()).collect();
    let output = read_journal_lines(unit, &options).ok_or_else(|| io::Error::other("journalctl cannot be run"))?;
    let Some((lines, newest)) = split_cursor(&output) else {
        return Ok(false);
    };
    *cursor = Some(newest);
    reader.feed(lines);
    Ok(!lines.is_empty())
}

/// Splits the output of `journalctl` into its lines and the cursor after them. An empty journal has no cursor.
fn split_cursor(output: &[u8]) -> Option<(&[u8], String)> {
    let output = output.trim_ascii_end();
    let last_line = memchr::memrchr(b'\n', output).map_or(0, |end| end + 1);
    let (lines, last) = output.split_at_checked(last_line)?;
    Some((lines, String::from_utf8_lossy(last.strip_prefix(CURSOR_LINE)?).into_owned()))
}

#[cfg(test)]
mod tests {
    use std::fs::{self, File};
    use std::io::Write as _;
    use std::os::unix::fs::FileExt as _;

    use super::*;

    const START: &str = "[2026-11-30 07:51:10,000] INFO Registered `kafka:type=kafka.Log4jController` MBean (k.L)\n";
    const STARTED: &str = "[2026-11-30 07:51:25,000] INFO [KafkaRaftServer nodeId=1] Kafka Server started (k.K)\n";

    fn read(text: &str) -> LogEntries {
        let mut reader = EntryReader::default();
        // A read can end anywhere in a line.
        text.as_bytes().chunks(7).for_each(|piece| reader.feed(piece));
        reader.entries()
    }

    fn cause_of(log: &LogEntries) -> Option<&LogEntry> {
        log.all.iter().map(|entry| &**entry).find(|entry| Some(entry.id) == log.cause_id)
    }

    #[test]
    fn a_stack_trace_in_the_journal_is_folded_without_its_prefix() {
        let lines = [
            "[2026-11-30 07:51:11,146] ERROR Error while loading (kafka.log.LogManager)",
            "java.lang.RuntimeException: outer",
            "        at kafka.log.LogManager.loadLogs(LogManager.scala:300)",
            "Caused by: java.io.IOException: Map failed",
        ];
        let log = read(&lines.map(|line| format!("2026-11-30T07:51:11+0000 host kafka[811]: {line}\n")).concat());
        assert_eq!(log.all.len(), 1);
        let frame = "  at kafka.log.LogManager.loadLogs(LogManager.scala:300)";
        assert_eq!(log.all[0].trace_lines, [lines[1], frame, lines[3]]);
        assert_eq!(log.all[0].exception.as_deref(), Some("java.io.IOException: Map failed"));
    }

    #[test]
    fn only_numbers_and_partitions_may_differ_within_a_pattern() {
        let line = |text: &str| format!("[2026-11-30 07:51:11,146] WARN {text} (k.L)\n");
        let texts = ["Fetch of orders-1 took 17 ms", "Fetch of clicks-12 took 3 ms", "Fetch of orders-1 failed"];
        let log = read(&texts.map(line).concat());
        assert_eq!(log.all[0].pattern_hash, log.all[1].pattern_hash);
        assert_ne!(log.all[0].pattern_hash, log.all[2].pattern_hash);
    }

    #[test]
    fn an_error_of_the_jvm_is_not_hidden_in_the_line_before_it() {
        for error in ["Terminating due to java.lang.OutOfMemoryError: Java heap space", "Unrecognized VM option 'X'"] {
            let log = read(&format!("{START}{error}\nError: A fatal exception has occurred.\n"));
            let cause = cause_of(&log).unwrap();
            assert_eq!((cause.message.as_str(), cause.is_problem()), (error, true));
            assert_eq!(read(&format!("{START}{error}\n{START}{STARTED}")).cause_id, None, "Kafka has started since");
        }
    }

    #[test]
    fn the_cause_outlasts_the_next_attempt_but_not_a_successful_startup() {
        let failed = format!("{START}[2026-11-30 07:51:11,146] ERROR Exiting Kafka due to fatal exception (k.K)\n");
        let again = format!("{failed}{}", START.replace(":10,", ":20,"));
        assert_eq!(cause_of(&read(&again)).unwrap().message, "Exiting Kafka due to fatal exception");
        assert_eq!(read(&format!("{again}{STARTED}")).cause_id, None);
    }

    #[test]
    fn no_control_character_is_kept() {
        let log = read("[2026-11-30 07:51:11,146] WARN a\x1b]0;title\x07b\u{9b}2J (k.L)\n\tx\x08\x1b[2J\n");
        let texts = log.all[0].trace_lines.iter().chain([&log.all[0].message]);
        assert_eq!(texts.filter(|text| !text.contains(char::is_control)).count(), 2);
    }

    #[test]
    fn a_growing_log_does_not_grow_the_reader() {
        let line = format!("[2026-11-30 07:51:11,146] INFO {} (k.L)\n", "x".repeat(2048));
        let mut reader = EntryReader::default();
        for _ in 0..5000 {
            reader.feed(line.as_bytes());
        }
        reader.feed("\tat a.B.c(B.java:1)\n".repeat(1200).as_bytes());
        let log = reader.entries();
        assert!((3900..=4096).contains(&log.all.len()), "8 MiB hold 4,096 such lines, not {}", log.all.len());
        assert_eq!(log.all.back().map(|last| (last.trace_lines.len(), last.omitted_lines)), Some((1000, 200)));
    }

    fn line(message: &str) -> String {
        format!("[2026-11-30 07:51:11,146] WARN {message} (k.L)\n")
    }

    fn messages(log: &mut LogFollower) -> Vec<String> {
        log.poll().unwrap();
        log.entries().all.iter().map(|entry| entry.message.clone()).collect()
    }

    fn bytes_read_by_this_thread() -> u64 {
        let counters = fs::read_to_string("/proc/thread-self/io").unwrap();
        counters.lines().find_map(|line| line.strip_prefix("rchar: ")).unwrap().parse().unwrap()
    }

    #[test]
    fn rotated_files_come_first_and_a_rotation_loses_no_line() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("server.log");
        fs::write(folder.path().join("server.log.2026-11-30-06"), line("old").trim_end()).unwrap();
        fs::write(&path, line("one")).unwrap();
        let mut log = LogFollower::open(&LogLocation::File(path.clone())).unwrap();
        assert_eq!(messages(&mut log), ["old", "one"]);
        assert!(!log.poll().unwrap());

        File::options().append(true).open(&path).unwrap().write_all(line("two").as_bytes()).unwrap();
        fs::rename(&path, folder.path().join("server.log.2026-11-30-07")).unwrap();
        fs::write(&path, line("three")).unwrap();
        log.poll().unwrap();
        assert_eq!(messages(&mut log), ["old", "one", "two", "three"]);
    }

    #[test]
    fn only_the_end_of_a_huge_log_is_read() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("server.log");
        fs::write(folder.path().join("server.log.1"), line("old")).unwrap();
        File::create(&path).unwrap().write_all_at(format!("\n{}", line("last")).as_bytes(), 50 << 30).unwrap();
        let before = bytes_read_by_this_thread();
        let mut log = LogFollower::open(&LogLocation::File(path)).unwrap();
        assert_eq!(messages(&mut log), ["last"]);
        assert!(bytes_read_by_this_thread() - before < 9 << 20);
    }

    #[test]
    fn the_cursor_of_the_journal_is_not_a_line_of_the_log() {
        assert_eq!(split_cursor(b"a\nb\n-- cursor: s=1;i=2\n"), Some((&b"a\nb\n"[..], "s=1;i=2".to_owned())));
        assert_eq!(split_cursor(b"-- cursor: s=1\n"), Some((&b""[..], "s=1".to_owned())));
        assert_eq!(split_cursor(b""), None);
    }
}
