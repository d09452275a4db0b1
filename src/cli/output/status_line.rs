//! The line of progress on standard error. A terminal redraws it in place, and a file gets a new line now and then.
//!
//! All other output goes through [`ScreenWriter`], which removes the line first. When a command has been silent for two
//! seconds, a thread shows the *heartbeat*: what it has read so far. So a phase needs no code of its own for progress.

use std::io::{self, IsTerminal as _, LineWriter, Write};
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use rustix::fs::{FileType, fstat};

use super::style::{options, terminal_columns};
use super::writers::to_ascii;
use crate::disk::read_progress::{BYTES_READ, DIRS_LISTED, FILES_OPENED};
use crate::disk::spawn_without_signals;
use crate::present::text::{bytes, duration, plural};

/// How long a command may be silent before the heartbeat starts.
const MAX_SILENCE: Duration = Duration::from_secs(2);
/// How often a terminal's line is redrawn.
const REDRAW_INTERVAL: Duration = Duration::from_millis(250);
/// How often a line is repeated without a terminal.
const REPEAT_INTERVAL: Duration = Duration::from_secs(10);
const ERASE_LINE: &str = "\r\x1b[K";

/// For how long a silent command shows that it is working.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::cli) enum HeartbeatMode {
    Always,
    /// For a command that waits for events once it has printed something.
    UntilOutput,
}

/// What the line of the cursor holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Line {
    Empty,
    Progress,
    /// Text that must stay, such as a question.
    Text,
}

struct Screen {
    line: Line,
    started: Instant,
    heartbeat: Option<HeartbeatMode>,
    next_beat: Instant,
}

static IS_TERMINAL: LazyLock<bool> = LazyLock::new(|| io::stderr().is_terminal());

fn screen() -> MutexGuard<'static, Screen> {
    static SCREEN: LazyLock<Mutex<Screen>> = LazyLock::new(|| {
        Mutex::new(Screen { line: Line::Empty, started: Instant::now(), heartbeat: None, next_beat: Instant::now() })
    });
    SCREEN.lock().unwrap_or_else(PoisonError::into_inner)
}

// A closed standard error must not stop the work, so failed writes are ignored.
impl Screen {
    fn draw(&mut self, text: &str) {
        if self.line == Line::Text {
            return;
        }
        let text = if options().ascii { to_ascii(text) } else { text.into() };
        let text = if *IS_TERMINAL {
            self.line = Line::Progress;
            // A line that wraps cannot be overwritten.
            let max = terminal_columns(io::stderr()).map_or(usize::MAX, |columns| columns - 1);
            ERASE_LINE.chars().chain(text.chars().take(max)).collect()
        } else {
            format!("{text}\n")
        };
        let _ = io::stderr().write_all(text.as_bytes());
    }

    fn erase(&mut self) {
        if self.line == Line::Progress {
            self.line = Line::Empty;
            let _ = io::stderr().write_all(ERASE_LINE.as_bytes());
        }
    }

    /// Shows the heartbeat if it is due. Returns whether more may follow.
    fn beat(&mut self) -> bool {
        if self.heartbeat.is_some() && Instant::now() >= self.next_beat {
            self.draw(&self.activity());
            self.next_beat = Instant::now() + update_interval();
        }
        self.heartbeat.is_some()
    }

    fn activity(&self) -> String {
        let time = duration(self.started.elapsed().as_secs());
        match (DIRS_LISTED.get(), FILES_OPENED.get()) {
            (0, 0) => format!("Working for {time}"),
            (dirs, files) => format!(
                "Working for {time}: read {}, {}, {}",
                plural(dirs, "dir", "dirs"),
                plural(files, "file", "files"),
                bytes(BYTES_READ.get())
            ),
        }
    }
}

/// Ends the heartbeat and removes the line when it is dropped.
pub(in crate::cli) struct HeartbeatGuard;

impl Drop for HeartbeatGuard {
    fn drop(&mut self) {
        let mut screen = screen();
        screen.heartbeat = None;
        screen.erase();
    }
}

pub(in crate::cli) fn start_heartbeat(heartbeat: HeartbeatMode) -> HeartbeatGuard {
    let started = Instant::now();
    *screen() = Screen { line: Line::Empty, started, heartbeat: Some(heartbeat), next_beat: started + MAX_SILENCE };
    // Without the thread, the command still works.
    let _ = spawn_without_signals("krescue-status", || {
        while screen().beat() {
            std::thread::sleep(REDRAW_INTERVAL);
        }
    });
    HeartbeatGuard
}

pub(in crate::cli) fn is_terminal() -> bool {
    *IS_TERMINAL
}

pub(in crate::cli) fn update_interval() -> Duration {
    if *IS_TERMINAL { REDRAW_INTERVAL } else { REPEAT_INTERVAL }
}

/// Returns the time before the first update, so that short work shows none.
pub(in crate::cli) fn first_update_delay() -> Duration {
    update_interval().min(MAX_SILENCE)
}

/// Returns for how long the command has worked and what it has read. None of these numbers ever falls.
pub(in crate::cli) fn activity_text() -> String {
    screen().activity()
}

/// Shows `text` in place of the heartbeat, which returns if the updates stop.
pub(in crate::cli) fn show(text: &str) {
    let mut screen = screen();
    screen.draw(text);
    screen.next_beat = Instant::now() + update_interval() + 2 * REDRAW_INTERVAL;
}

/// Records that the operator has ended the line of a question.
pub(in crate::cli) fn question_answered() {
    let mut screen = screen();
    screen.line = Line::Empty;
    screen.next_beat = Instant::now() + MAX_SILENCE;
}

/// Returns standard output, which removes the progress line before it writes.
pub(in crate::cli) fn stdout() -> Box<dyn Write> {
    let out = io::stdout().lock();
    let is_file = fstat(&out).is_ok_and(|stat| FileType::from_raw_mode(stat.st_mode) == FileType::RegularFile);
    if is_file && *IS_TERMINAL {
        // The operator does not see this output, so it is no sign of progress.
        return Box::new(out);
    }
    Box::new(LineWriter::with_capacity(64 << 10, ScreenWriter(out)))
}

/// A writer that erases the progress line before each write, and postpones the next heartbeat.
pub(super) struct ScreenWriter<W>(pub(super) W);

impl<W: Write> Write for ScreenWriter<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        // The lock is held during the write. While a pager blocks that write, no heartbeat can draw over the pager.
        let mut screen = screen();
        screen.erase();
        self.0.write_all(bytes)?;
        super::verdict::count_scrolled_rows(bytes);
        if let Some(last) = bytes.last() {
            screen.line = if *last == b'\n' { Line::Empty } else { Line::Text };
        }
        screen.heartbeat.take_if(|heartbeat| *heartbeat == HeartbeatMode::UntilOutput);
        screen.next_beat = Instant::now() + MAX_SILENCE;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}
