//! Puts the terminal into raw mode, and restores it on every exit, including a panic.

use std::io;
use std::io::{IsTerminal as _, Stdout, Write as _};
use std::mem::ManuallyDrop;
use std::sync::{Mutex, Once, PoisonError};
use std::thread::ThreadId;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use crossterm::cursor::{Hide, Show};
use crossterm::execute;
use crossterm::style::Print;
use crossterm::terminal::{
    Clear, ClearType, EnterAlternateScreen, LeaveAlternateScreen, disable_raw_mode, enable_raw_mode,
};
use ratatui::Terminal;
use ratatui::backend::CrosstermBackend;

/// Reports buttons and the wheel. crossterm's own command also reports every movement.
const MOUSE_ON: &str = "\x1b[?1000h\x1b[?1006h";
const MOUSE_OFF: &str = "\x1b[?1006l\x1b[?1000l";

/// Asks the terminal to put `text` on the clipboard, with OSC 52. A terminal that cannot does not say so.
pub(crate) fn copy(text: &str) {
    let mut out = io::stdout();
    let _ = write!(out, "\x1b]52;c;{}\x07", STANDARD.encode(text)).and_then(|()| out.flush());
}

/// The terminal in raw mode on its alternate screen. Dropping this restores the terminal.
#[derive(Debug)]
pub struct Screen {
    /// It is never dropped. ratatui would print an error to a terminal that has hung up, and that panics.
    terminal: ManuallyDrop<Terminal<CrosstermBackend<Stdout>>>,
    uses_mouse: bool,
}

impl Screen {
    /// Enters raw mode and the alternate screen. Fails if stdin or stdout is not a terminal.
    pub fn open() -> io::Result<Self> {
        if !io::stdout().is_terminal() || !io::stdin().is_terminal() {
            return Err(io::Error::other("input or output is not a terminal"));
        }
        restore_on_panic();
        enable_raw_mode()?;
        *TAKEN.lock().unwrap_or_else(PoisonError::into_inner) = Some(std::thread::current().id());
        // Create the guard first, so that an error below also restores the terminal.
        let guard = Restore;
        execute!(io::stdout(), EnterAlternateScreen, Hide)?;
        let terminal = Terminal::new(CrosstermBackend::new(io::stdout()))?;
        std::mem::forget(guard);
        Ok(Self { terminal: ManuallyDrop::new(terminal), uses_mouse: false })
    }

    /// Takes the mouse, or leaves it to the terminal.
    pub(crate) fn use_mouse(&mut self, uses: bool) -> io::Result<()> {
        if std::mem::replace(&mut self.uses_mouse, uses) == uses {
            return Ok(());
        }
        execute!(io::stdout(), Print(if uses { MOUSE_ON } else { MOUSE_OFF }))
    }

    pub fn terminal(&mut self) -> &mut Terminal<CrosstermBackend<Stdout>> {
        &mut self.terminal
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        restore();
    }
}

/// Restores the terminal when it is dropped.
struct Restore;

impl Drop for Restore {
    fn drop(&mut self) {
        restore();
    }
}

/// The thread that opened the screen, while the terminal is in raw mode.
static TAKEN: Mutex<Option<ThreadId>> = Mutex::new(None);

/// Leaves the alternate screen and raw mode. It does nothing if the terminal is already restored.
fn restore() {
    let taken = TAKEN.lock().unwrap_or_else(PoisonError::into_inner).take();
    if taken.is_some() {
        // Errors are ignored: a disconnected terminal cannot show them. Clearing removes stale content from a terminal
        // that was resized.
        let _ = execute!(io::stdout(), Print(MOUSE_OFF), Clear(ClearType::All), LeaveAlternateScreen, Show);
        let _ = disable_raw_mode();
    }
}

/// Makes a panic restore the terminal before it prints its message.
///
/// This applies only to the thread that opened the screen. A worker's panic is logged, and the engine reports it.
fn restore_on_panic() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let before = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            let owner = *TAKEN.lock().unwrap_or_else(PoisonError::into_inner);
            if owner.is_some_and(|owner| owner != std::thread::current().id()) {
                tracing::error!(target: "krescue", "a thread died: {panic}");
                return;
            }
            restore();
            before(panic);
        }));
    });
}
