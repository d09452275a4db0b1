//! Reads a server log from a growing file or from standard input.
//!
//! It waits for a write to the file with inotify, or sleeps for the timeout if that is unavailable.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileTypeExt as _;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::time::Duration;

use notify::{RecommendedWatcher, RecursiveMode, Watcher as _};

use super::files::{self, FileTail, open_log};
use super::line::LineTime;
use super::reader::ServerLogReader;
use super::startup::LoggedStartups;
use crate::observe::container_engine::refresh_output_copy;

const CHUNK_BYTES: usize = 64 << 10;
/// The number of chunks that are buffered before the reading thread blocks.
const MAX_CHUNKS: usize = 64;

/// The time without writes, in ms, after which a file counts as abandoned. Kafka logs nothing inside a segment, and a
/// segment takes minutes on a slow disk.
const ABANDONED_MS: i64 = 900_000;
/// The largest possible difference between a fresh line's time and UTC, in ms, over all time zones.
const MAX_ZONE_OFFSET_MS: i64 = 15 * 3_600_000;

#[derive(Debug)]
pub(crate) struct LogSource {
    input: LogInput,
    pub(in crate::observe) reader: ServerLogReader,
    /// The rotated files, until they are read.
    rotated: Vec<PathBuf>,
    rotated_lines: u64,
    buffer: Vec<u8>,
    state: ReadState,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ReadState {
    /// The reader has not reached the end of the file yet.
    CatchingUp,
    /// The reader is at the end, and the file has not grown since.
    AtEnd,
    /// The file has grown since the reader first reached its end.
    Grown,
    Ended,
}

#[derive(Debug)]
enum LogInput {
    File(FileTail, FileWait),
    Stream(Receiver<Vec<u8>>),
}

impl LogSource {
    /// Opens a log that the operator has named. Only such a log may be a pipe, which is read to its end.
    pub(crate) fn open_file_or_pipe(path: &Path) -> io::Result<Self> {
        if std::fs::metadata(path)?.file_type().is_fifo() {
            return Ok(Self::from_stream(File::open(path)?));
        }
        Self::open_file(path)
    }

    /// Opens the log file at `path` and finds its rotated files, whose startups count too. A gzip file is read to its
    /// end like a stream.
    pub(crate) fn open_file(path: &Path) -> io::Result<Self> {
        if files::is_compressed(path) {
            return Ok(Self::from_stream(open_log(path)?));
        }
        let input = LogInput::File(FileTail::open(path)?, FileWait::new(path));
        let rotated = files::rotated_files(path);
        tracing::debug!(target: "server_log", path = %path.display(), rotated_files = rotated.len(), "Opened the server log.");
        Ok(Self { rotated, ..Self::new(input) })
    }

    pub(crate) fn standard_input() -> Self {
        Self::from_stream(io::stdin())
    }

    /// Reads `input` on a thread of its own, so that the caller can wait for it with a timeout.
    fn from_stream(mut input: impl io::Read + Send + 'static) -> Self {
        let (sender, receiver) = sync_channel(MAX_CHUNKS);
        // The thread ends with the input or with the process, because a read of a pipe cannot be cancelled.
        std::thread::spawn(move || {
            loop {
                let mut piece = vec![0; CHUNK_BYTES];
                match input.read(&mut piece) {
                    Ok(0) => break,
                    Ok(read) => {
                        piece.truncate(read);
                        if sender.send(piece).is_err() {
                            break;
                        }
                    }
                    Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                    Err(error) => {
                        tracing::warn!(target: "server_log", "krescue cannot read the rest of the server log: {error}.");
                        break;
                    }
                }
            }
        });
        Self::new(LogInput::Stream(receiver))
    }

    fn new(input: LogInput) -> Self {
        let written_at = match &input {
            LogInput::File(tail, _) => tail.modified_ms().ok(),
            LogInput::Stream(_) => None,
        };
        let reader = ServerLogReader::written_around(written_at);
        Self { input, reader, rotated: Vec::new(), rotated_lines: 0, buffer: Vec::new(), state: ReadState::CatchingUp }
    }

    /// Returns whether the current file has given no line yet. Rotated files do not count.
    pub(crate) fn has_no_lines_yet(&self) -> bool {
        self.reader.line_count() == self.rotated_lines
    }

    /// Returns the ms from the file's last write to `now_ms`; `None` for a stream.
    pub(crate) fn ms_since_last_write(&self, now_ms: i64) -> Option<i64> {
        Some(now_ms - self.file_tail()?.modified_ms().ok()?)
    }

    /// Returns the offset of the log's clock from UTC in ms; `None` if it is unknown.
    pub(crate) fn utc_offset_ms(&self) -> Option<i64> {
        let last = self.reader.last_time()?;
        if self.has_no_lines_yet() {
            return None;
        }
        Some(LineTime::utc_offset_from_mtime(last, self.file_tail()?.modified_ms().ok()?))
    }

    /// Returns whether the log itself shows that it has ended. Use this if no process is known.
    ///
    /// That is true of a closed stream, of a file that is not a Kafka log, and of an abandoned file. A file that grew
    /// while it was read never counts as ended: its writer may be invisible because it belongs to another user or a
    /// container.
    pub(crate) fn has_ended(&self, now_ms: i64) -> bool {
        let LogInput::File(tail, _) = &self.input else {
            return self.state == ReadState::Ended;
        };
        if self.state == ReadState::Grown || !tail.unread_bytes().is_ok_and(|unread| unread == 0) {
            return false;
        }
        let is_old = |last: LineTime| !self.reader.is_date_inferred() && (last.0 - now_ms).abs() > MAX_ZONE_OFFSET_MS;
        self.reader.has_only_unparsed_lines()
            || self.reader.last_time().is_some_and(is_old)
            || self.ms_since_last_write(now_ms).is_some_and(|quiet| quiet > ABANDONED_MS)
    }

    /// Returns the reader of the file, unless the log is a stream.
    pub(crate) fn file_tail(&self) -> Option<&FileTail> {
        match &self.input {
            LogInput::File(tail, _) => Some(tail),
            LogInput::Stream(_) => None,
        }
    }

    /// Returns whether the log is a file. Otherwise it is a stream, which signals its own end.
    pub(crate) fn is_file(&self) -> bool {
        matches!(self.input, LogInput::File(..))
    }

    /// Reads the available data, waiting at most `timeout` for the first byte. Returns whether there was any. Data
    /// written during the call may be left for the next one, so that a busy log cannot block the caller.
    ///
    /// Fails with [`io::ErrorKind::InvalidData`] once it is certain that the input is not one broker's readable log.
    pub(crate) fn read_events(&mut self, startups: &mut LoggedStartups, mut timeout: Duration) -> io::Result<bool> {
        self.read_rotated(startups);
        if let Some(tail) = self.file_tail() {
            // The file may be krescue's copy of `docker logs`, which must first get the newest lines.
            refresh_output_copy(&tail.path);
        }
        let mut bytes_left = match &self.input {
            LogInput::File(tail, _) => tail.unread_bytes()?.max(1),
            LogInput::Stream(_) => (MAX_CHUNKS * CHUNK_BYTES) as u64,
        };
        let mut has_read = false;
        while bytes_left > 0 {
            let chunk_bytes = self.read_chunk(startups, timeout)?;
            if chunk_bytes == 0 {
                break;
            }
            has_read = true;
            bytes_left = bytes_left.saturating_sub(chunk_bytes);
            timeout = Duration::ZERO;
        }
        self.state = match (self.state, &self.input) {
            (ReadState::AtEnd, _) if has_read => ReadState::Grown,
            (ReadState::CatchingUp, LogInput::File(tail, _)) if tail.unread_bytes()? == 0 => ReadState::AtEnd,
            (state, _) => state,
        };
        match self.reader.input_problem() {
            Some(problem) => Err(io::Error::new(io::ErrorKind::InvalidData, problem)),
            None => Ok(has_read),
        }
    }

    /// Reads the rotated files on the first call.
    fn read_rotated(&mut self, startups: &mut LoggedStartups) {
        let files = std::mem::take(&mut self.rotated);
        let reader = &mut self.reader;
        files::read_rotated_files(&files, |piece| {
            if piece.is_empty() {
                reader.finish(|event| startups.add_event(event));
            } else {
                reader.feed(piece, |event| startups.add_event(event));
            }
        });
        if !files.is_empty() {
            self.rotated_lines = self.reader.line_count();
            // An unreadable rotated file must not make the current one fail.
            self.reader.clear_input_problem();
        }
    }

    /// Reads the next chunk and returns its size, or 0 if there is none.
    fn read_chunk(&mut self, startups: &mut LoggedStartups, timeout: Duration) -> io::Result<u64> {
        match &mut self.input {
            LogInput::File(tail, wait) => {
                tail.read(&mut self.buffer)?;
                if self.buffer.is_empty() {
                    wait.wait(timeout);
                    return Ok(0);
                }
                self.reader.feed(&self.buffer, |event| startups.add_event(event));
                Ok(self.buffer.len() as u64)
            }
            LogInput::Stream(receiver) => match receiver.recv_timeout(timeout) {
                Ok(piece) => {
                    self.reader.feed(&piece, |event| startups.add_event(event));
                    Ok(piece.len() as u64)
                }
                Err(RecvTimeoutError::Timeout) => Ok(0),
                Err(RecvTimeoutError::Disconnected) => {
                    self.finish(startups);
                    Ok(0)
                }
            },
        }
    }

    /// Ends the log. A last line without a newline is parsed too.
    pub(crate) fn finish(&mut self, startups: &mut LoggedStartups) {
        self.state = ReadState::Ended;
        self.reader.finish(|event| startups.add_event(event));
    }
}

/// Waits for writes to a path, across rotations.
#[derive(Debug)]
struct FileWait {
    /// The path, until the first wait. The watch starts late because it costs a wake-up for each line.
    unwatched: Option<PathBuf>,
    /// `None` if inotify is unavailable: the watch limit is reached, or the file system lacks support.
    notifications: Option<(RecommendedWatcher, Receiver<()>)>,
}

impl FileWait {
    fn new(path: &Path) -> Self {
        Self { unwatched: Some(path.to_owned()), notifications: None }
    }

    /// Waits until the file may have been written, at most `timeout`. Network file systems send no notifications.
    fn wait(&mut self, timeout: Duration) {
        if timeout.is_zero() {
            return;
        }
        if let Some(path) = self.unwatched.take() {
            // Earlier writes cause no notification, so return and let the caller read first.
            let watched = watch(&path).inspect_err(|error| {
                tracing::debug!(target: "server_log", %error, "Polling the server log because inotify is unavailable.");
            });
            self.notifications = watched.ok();
            return;
        }
        match self.notifications.as_ref().map(|(_, receiver)| receiver.recv_timeout(timeout)) {
            Some(Ok(()) | Err(RecvTimeoutError::Timeout)) => {}
            Some(Err(RecvTimeoutError::Disconnected)) => {
                self.notifications = None;
                std::thread::sleep(timeout);
            }
            None => std::thread::sleep(timeout),
        }
    }
}

/// Watches the parent dir of `path`, because rotation replaces the file.
fn watch(path: &Path) -> notify::Result<(RecommendedWatcher, Receiver<()>)> {
    let name = path.file_name().unwrap_or_default().to_owned();
    let dir = match path.parent() {
        Some(dir) if !dir.as_os_str().is_empty() => dir,
        _ => Path::new("."),
    };
    // One pending notification is enough, because the caller reads all new data.
    let (sender, receiver) = sync_channel(1);
    let mut watcher = notify::recommended_watcher(move |event: notify::Result<notify::Event>| {
        let concerns_log = event.is_ok_and(|event| {
            let mut paths = event.paths.iter();
            !event.kind.is_access() && paths.any(|path| path.file_name() == Some(&name))
        });
        if concerns_log {
            let _ = sender.try_send(());
        }
    })?;
    watcher.watch(dir, RecursiveMode::NonRecursive)?;
    Ok((watcher, receiver))
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;
    use std::time::{Duration as StdDuration, SystemTime};

    use super::*;

    const LINE: &str = "[2026-11-30 07:51:11,146] INFO Starting controller (kafka.server.X)\n";

    /// Returns a log whose file was written at `written_ms`, read to its end.
    fn read(path: &Path, text: &str, written_ms: i64) -> (LogSource, File) {
        let mut file = File::create(path).unwrap();
        file.write_all(text.as_bytes()).unwrap();
        let written = StdDuration::from_millis(written_ms.unsigned_abs());
        file.set_modified(SystemTime::UNIX_EPOCH + written).unwrap();
        let mut log = LogSource::open_file(path).unwrap();
        log.read_events(&mut LoggedStartups::default(), Duration::ZERO).unwrap();
        (log, file)
    }

    #[test]
    fn a_file_is_over_by_its_age_and_never_once_it_has_grown() {
        let tmp = tempfile::tempdir().unwrap();
        let path = tmp.path().join("server.log");
        let logged_at = LineTime::parse("2026-11-30 07:51:11,146").unwrap().0;
        // The broker's time zone is 14 h ahead of UTC.
        let written = logged_at - 14 * 3_600_000;
        let (mut log, mut file) = read(&path, LINE, written);
        assert!(!log.has_ended(written));
        assert!(!log.has_ended(written + ABANDONED_MS));
        assert!(log.has_ended(written + ABANDONED_MS + 1), "the file is abandoned");
        file.write_all(LINE.as_bytes()).unwrap();
        log.read_events(&mut LoggedStartups::default(), Duration::ZERO).unwrap();
        assert!(!log.has_ended(written + ABANDONED_MS + 1));
        // The file was just copied, but its lines are a day old.
        let (log, _) = read(&path, LINE, logged_at + 24 * 3_600_000);
        assert!(log.has_ended(logged_at + 24 * 3_600_000));
        let (log, _) = read(&path, "Dear diary,\n", written);
        assert!(log.has_ended(written), "no broker's log");
        let (log, _) = read(&path, "", written);
        assert!(!log.has_ended(written), "a new broker has not logged yet");
    }

    const LONG: Duration = Duration::from_mins(10);

    #[test]
    fn a_write_or_a_new_file_ends_the_wait() {
        let tmp = tempfile::tempdir().unwrap();
        let path = tmp.path().join("server.log");
        std::fs::write(&path, "a").unwrap();
        let mut wait = FileWait::new(&path);
        wait.wait(Duration::ZERO);
        assert!(wait.notifications.is_none(), "the watch starts with the first wait");
        wait.wait(LONG);
        assert!(wait.notifications.is_some(), "inotify is unavailable");
        std::fs::write(&path, "ab").unwrap();
        wait.wait(LONG);
        std::fs::rename(&path, tmp.path().join("server.log.1")).unwrap();
        std::fs::write(&path, "c").unwrap();
        wait.wait(LONG);
        // A write to another file does not end the wait, so it times out.
        while wait.notifications.as_ref().is_some_and(|(_, notifications)| notifications.try_recv().is_ok()) {}
        std::fs::write(tmp.path().join("other"), "a").unwrap();
        wait.wait(Duration::from_millis(1));
    }

    #[test]
    fn the_wait_times_out_without_inotify() {
        let mut wait = FileWait::new(Path::new("/nowhere/at/all"));
        wait.wait(LONG);
        assert!(wait.notifications.is_none());
        wait.wait(Duration::from_millis(1));
    }
}
