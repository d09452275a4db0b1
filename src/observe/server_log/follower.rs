//! Reads the end of a server log for display, and then what is added to it.

use std::io;
use std::path::{Path, PathBuf};

use super::entries::{EntryReader, LogEntries};
use super::last_run::{ends_of, journal_lines};
use super::rotated;
use super::tail::Tail;
use crate::observe::container_engine::refresh_output;
use crate::terms::limits;

/// The most bytes that one poll reads. The last run is read as far, so the cause of its failure is among them.
const MAX_BYTES: u64 = limits::LAST_RUN.bytes();
/// Starts the last line of `journalctl --show-cursor`.
const CURSOR_LINE: &[u8] = b"-- cursor: ";

/// Where a broker logs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum LogPlace {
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
    File(Tail),
    /// `cursor` names the last entry that was read.
    Journal {
        unit: String,
        cursor: Option<String>,
    },
}

impl LogFollower {
    /// Opens the log. If its file is short, the ends of its rotated files are read first.
    pub(crate) fn open(place: &LogPlace) -> io::Result<Self> {
        match place {
            LogPlace::File(path) => Self::of_file(path),
            LogPlace::Journal(unit) => Ok(Self {
                input: Input::Journal { unit: unit.clone(), cursor: None },
                reader: EntryReader::written_around(jiff::Timestamp::now().as_millisecond()),
            }),
        }
    }

    fn of_file(path: &Path) -> io::Result<Self> {
        let tail = Tail::open(path)?;
        let mut reader = EntryReader::written_around(tail.written_at()?);
        let left = MAX_BYTES.saturating_sub(tail.unread()?);
        if left > 0 {
            // The newest lines are worth showing even if an older file cannot be read.
            let (older, _) = ends_of(&rotated::rotated_files(path), left).unwrap_or_default();
            if older.iter().map(|text| text.len() as u64).sum::<u64>() == left {
                reader.skip_to_next_line();
            }
            for text in older {
                reader.feed(&text);
                reader.end_file();
            }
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
        matches!(&self.input, Input::File(tail) if tail.is_gone())
    }
}

fn poll_file(tail: &mut Tail, reader: &mut EntryReader) -> io::Result<bool> {
    refresh_output(tail.path());
    if tail.skip_to_last(MAX_BYTES)? {
        reader.end_file();
        reader.skip_to_next_line();
    }
    let mut buffer = Vec::new();
    let mut read = 0;
    while read < MAX_BYTES {
        let rotations = tail.turned();
        tail.read(&mut buffer)?;
        if tail.turned() != rotations {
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
    let output = journal_lines(unit, &options).ok_or_else(|| io::Error::other("journalctl cannot be run"))?;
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
        let mut log = LogFollower::open(&LogPlace::File(path.clone())).unwrap();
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
        let mut log = LogFollower::open(&LogPlace::File(path)).unwrap();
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
