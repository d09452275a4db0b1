//! A pseudo-terminal with the program in it.

use std::io::{Read, Write};
use std::num::NonZero;
use std::ops::{Deref, DerefMut};
use std::path::Path;
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use portable_pty::{Child, CommandBuilder, MasterPty, PtySize, native_pty_system};

pub use super::screen_text::shows_whole;
use crate::BINARY;

/// The timeout of every wait. It allows for a busy machine.
pub const TIMEOUT: Duration = Duration::from_mins(1);

pub struct Terminal {
    pub master: Box<dyn MasterPty + Send>,
    pub keys: Box<dyn Write + Send>,
    pub child: Process,
    pub output: Receiver<Vec<u8>>,
    pub screen: vt100::Parser,
}

/// The process in a terminal. It ends with its test, even if the test does not quit it.
pub struct Process(Box<dyn Child + Send + Sync>);

impl Deref for Process {
    type Target = dyn Child + Send + Sync;

    fn deref(&self) -> &Self::Target {
        &*self.0
    }
}

impl DerefMut for Process {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut *self.0
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // The id of a process that has been waited for may belong to another one.
        if matches!(self.try_wait(), Ok(None)) {
            let _ = self.kill();
            let _ = self.wait();
        }
    }
}

/// Holds back the dashboard's output until a frame is complete. Half a frame mixes two screens, and can show what neither does.
#[derive(Default)]
pub struct Frames {
    pending: Vec<u8>,
    is_dashboard: bool,
}

impl Frames {
    /// Adds `bytes`, and returns the output that can be shown.
    pub fn complete(&mut self, bytes: &[u8]) -> Vec<u8> {
        self.pending.extend_from_slice(bytes);
        let after = |mark: &[u8]| memchr::memmem::rfind(&self.pending, mark).map(|at| at + mark.len());
        let entered = after(b"\x1b[?1049h");
        let left = after(b"\x1b[?1049l");
        // Every frame ends by hiding or showing the cursor.
        let drawn = after(b"\x1b[?25l").max(after(b"\x1b[?25h"));
        if entered != left {
            self.is_dashboard = entered > left;
        }
        let end = if self.is_dashboard { drawn.max(entered).unwrap_or(0) } else { self.pending.len() };
        self.pending.drain(..end).collect()
    }
}

impl Terminal {
    pub fn open(mut command: CommandBuilder, (cols, rows): (u16, u16)) -> Self {
        command.env("TERM", "xterm-256color");
        command.env("LANG", "C.UTF-8");
        command.env_remove("NO_COLOR");
        command.env_remove("SSH_CONNECTION");
        let size = PtySize { rows, cols, pixel_width: 0, pixel_height: 0 };
        let pair = native_pty_system().openpty(size).unwrap();
        let child = Process(pair.slave.spawn_command(command).unwrap());
        let mut reader = pair.master.try_clone_reader().unwrap();
        let keys = pair.master.take_writer().unwrap();
        let (sender, output) = channel();
        std::thread::spawn(move || {
            let mut bytes = [0; 8192];
            let mut frames = Frames::default();
            while let Ok(len) = reader.read(&mut bytes) {
                if len == 0 || sender.send(frames.complete(&bytes[..len])).is_err() {
                    break;
                }
            }
            // The test may have ended already.
            let _ = sender.send(frames.pending);
        });
        Self { master: pair.master, keys, child, output, screen: vt100::Parser::new(some(rows), some(cols), 0) }
    }

    pub fn krescue(words: &[&str], temp: &Path, size: (u16, u16)) -> Self {
        let mut command = CommandBuilder::new(BINARY);
        command.args(words);
        command.env("TMPDIR", temp);
        command.env("HOME", temp);
        Self::open(command, size)
    }

    /// Types the keys that leave the program, and requires it to succeed.
    #[track_caller]
    pub fn quit_with(mut self, keys: &str) {
        self.type_keys(keys);
        assert!(self.end());
    }

    pub fn type_keys(&mut self, keys: &str) {
        self.keys.write_all(keys.as_bytes()).unwrap();
        self.keys.flush().unwrap();
    }

    /// Presses Esc. A bare escape byte would turn a key that arrives in the same read into Alt plus that key.
    pub fn press_escape(&mut self) {
        self.type_keys("\x1b[27u");
    }

    /// Waits for `text`, and clicks on the first cell of its last occurrence.
    pub fn click(&mut self, text: &str) {
        self.see(text);
        let screen = self.screen.screen();
        let rows: Vec<String> = screen.rows(0, u16::MAX).collect();
        let row = rows.iter().rposition(|line| line.contains(text)).unwrap();
        let column = rows[row].split(text).next().unwrap().chars().count();
        let cell = format!("{};{}", column + 1, row + 1);
        self.type_keys(&format!("\x1b[<0;{cell}M\x1b[<0;{cell}m"));
    }

    /// Waits for a dialog that Esc cancels, and returns the screen.
    pub fn see_dialog(&mut self) -> String {
        self.wait_for("dialog", has_dialog)
    }

    /// Cancels the open dialog and waits until it is gone.
    pub fn cancel_dialog(&mut self) {
        self.press_escape();
        self.wait_for("closed dialog", |screen| !has_dialog(screen));
    }

    pub fn text(&self) -> String {
        self.screen.screen().contents()
    }

    /// Reads until the screen fits, and returns it.
    pub fn wait_for(&mut self, what: &str, fits: impl Fn(&str) -> bool) -> String {
        let end = Instant::now() + TIMEOUT;
        loop {
            let text = self.text();
            if fits(&text) {
                return text;
            }
            assert!(Instant::now() < end, "no {what} on screen:\n{text}");
            if let Ok(bytes) = self.output.recv_timeout(Duration::from_millis(50)) {
                self.screen.process(&bytes);
            }
        }
    }

    /// Opens the next step by itself. If it begins a route, that takes a second `R`. Returns the number of keys.
    pub fn open_step(&mut self) -> usize {
        const OF_ROUTE: &str = "R Next step only";
        const OF_STEP: [&str; 5] = ["c Show command", "(best)", "a Best option", "Enter Continue", "No plan was made"];
        self.type_keys("R");
        let screen = self.wait_for("a route or a step", |screen| {
            screen.contains(OF_ROUTE) || OF_STEP.iter().any(|hint| screen.contains(hint))
        });
        if !screen.contains(OF_ROUTE) {
            return 1;
        }
        self.type_keys("R");
        self.wait_for("the step", |screen| !screen.contains(OF_ROUTE));
        2
    }

    /// Returns the screen after all that the program has written so far.
    pub fn current(&mut self) -> String {
        while let Ok(bytes) = self.output.try_recv() {
            self.screen.process(&bytes);
        }
        self.text()
    }

    pub fn see(&mut self, text: &str) -> String {
        self.wait_for(text, |screen| screen.contains(text))
    }

    /// Waits until the screen shows all of `text`, which may wrap.
    pub fn see_wrapped(&mut self, text: &str) -> String {
        self.wait_for(text, |screen| shows_whole(screen, text))
    }

    /// Opens the whole verdict, waits for `text` in it, and closes it.
    pub fn see_in_verdict(&mut self, text: &str) {
        self.type_keys("D");
        self.see("┌ Verdict ");
        self.see_wrapped(text);
        self.press_escape();
        self.wait_for("closed verdict", |screen| !screen.contains("┌ Verdict "));
    }

    pub fn resize(&mut self, cols: u16, rows: u16) {
        self.master.resize(PtySize { rows, cols, pixel_width: 0, pixel_height: 0 }).unwrap();
        self.screen.screen_mut().set_size(some(rows), some(cols));
    }

    /// Waits for the exit and returns whether it was a success. Asserts that the terminal was restored.
    pub fn end(mut self) -> bool {
        let end = Instant::now() + TIMEOUT;
        let status = loop {
            if let Some(status) = self.child.try_wait().unwrap() {
                break status;
            }
            assert!(Instant::now() < end, "it does not end:\n{}", self.text());
            if let Ok(bytes) = self.output.recv_timeout(Duration::from_millis(20)) {
                self.screen.process(&bytes);
            }
        };
        // The last output may arrive after the exit.
        let is_restored = |screen: &vt100::Screen| !screen.alternate_screen() && !screen.hide_cursor();
        loop {
            let timeout = if is_restored(self.screen.screen()) { Duration::from_millis(200) } else { TIMEOUT };
            let Ok(bytes) = self.output.recv_timeout(timeout) else {
                break;
            };
            self.screen.process(&bytes);
        }
        let screen = self.screen.screen();
        assert!(!screen.alternate_screen(), "the alternate screen is left");
        assert_eq!(screen.mouse_protocol_mode(), vt100::MouseProtocolMode::None);
        assert!(!screen.hide_cursor(), "the cursor is shown again");
        status.success()
    }
}

fn some(number: u16) -> NonZero<u16> {
    NonZero::new(number).unwrap()
}

/// Enables write mode in the plan on screen and gives the confirmation that it asks for.
pub fn confirm(terminal: &mut Terminal) {
    terminal.type_keys("w");
    match confirmation_phrase(terminal) {
        Some(phrase) => terminal.type_keys(&format!("{phrase}\r")),
        None => terminal.type_keys("y"),
    }
}

/// Waits until the confirmation takes keys, and returns the phrase to type. `None` means that it asks for yes or no.
pub fn confirmation_phrase(terminal: &mut Terminal) -> Option<String> {
    const ASKS_PHRASE: &str = "To confirm, type:";
    let asks = |screen: &str| screen.contains("? y/N") || screen.contains(ASKS_PHRASE);
    let screen = terminal.wait_for("confirmation", |screen| asks(screen) && !screen.contains("(wait)"));
    let line = screen.split_once(ASKS_PHRASE)?.1;
    Some(line.split(['│', '┃']).next()?.trim().to_owned())
}

/// The command line shows "Esc Cancel" too, but without a frame around it.
fn has_dialog(screen: &str) -> bool {
    screen.lines().any(|line| line.contains("Esc Cancel") && line.contains('│'))
}
