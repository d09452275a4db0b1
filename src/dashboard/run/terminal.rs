//! The terminal: its raw mode, its keys, and the signals that end or resize the dashboard.
//!
//! The terminal is restored on every exit, including a panic.
//!
//! Keys are read in a separate thread. A read can block even after a poll reported input, and crossterm loops forever
//! on a disconnected terminal. Neither may stall the event loop, which draws, watches jobs and handles signals.

use std::io::{self, IsTerminal as _, Stdout, Write as _};
use std::mem::ManuallyDrop;
use std::sync::{Mutex, Once, PoisonError};
use std::thread::ThreadId;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use crossterm::cursor::{Hide, Show};
use crossterm::event::{Event, KeyEvent, KeyEventKind, MouseEvent, read};
use crossterm::execute;
use crossterm::style::Print;
use crossterm::terminal::{
    Clear, ClearType, EnterAlternateScreen, LeaveAlternateScreen, disable_raw_mode, enable_raw_mode,
};
use ratatui::Terminal;
use ratatui::backend::CrosstermBackend;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use super::WakeReason;

/// Reports buttons and the wheel. crossterm's own command also reports every movement.
const MOUSE_ON: &str = "\x1b[?1000h\x1b[?1006h";
const MOUSE_OFF: &str = "\x1b[?1006l\x1b[?1000l";

/// The thread that opened the screen, while the terminal is in raw mode.
static SCREEN_OWNER: Mutex<Option<ThreadId>> = Mutex::new(None);

/// The longest wait for a key. crossterm spins on a terminal that has hung up until the wait ends. It also spins
/// through the last millisecond of each wait, so short ones are costly.
const KEY_WAIT: Duration = Duration::from_secs(2);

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
        *SCREEN_OWNER.lock().unwrap_or_else(PoisonError::into_inner) = Some(std::thread::current().id());
        let entered = execute!(io::stdout(), EnterAlternateScreen, Hide);
        let terminal = entered.and_then(|()| Terminal::new(CrosstermBackend::new(io::stdout())));
        let terminal = terminal.inspect_err(|_| restore())?;
        Ok(Self { terminal: ManuallyDrop::new(terminal), uses_mouse: false })
    }

    /// Receives mouse events, or leaves the mouse to the terminal so that it can select text.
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

/// Asks the terminal to put `text` on the clipboard, with OSC 52. A terminal that cannot does not say so.
pub(crate) fn copy_to_clipboard(text: &str) {
    let mut out = io::stdout();
    let _ = write!(out, "\x1b]52;c;{}\x07", STANDARD.encode(text)).and_then(|()| out.flush());
}

/// Leaves the alternate screen and raw mode. It does nothing if the terminal is already restored.
fn restore() {
    let taken = SCREEN_OWNER.lock().unwrap_or_else(PoisonError::into_inner).take();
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
        let previous_hook = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            let owner = *SCREEN_OWNER.lock().unwrap_or_else(PoisonError::into_inner);
            if owner.is_some_and(|owner| owner != std::thread::current().id()) {
                tracing::error!(target: "krescue", "a thread died: {panic}");
                return;
            }
            restore();
            previous_hook(panic);
        }));
    });
}

#[derive(Debug)]
pub(crate) enum TerminalInput {
    Key(KeyEvent),
    Mouse(MouseEvent),
    Resized,
    Gone,
}

/// Starts to read the terminal. Input waits in the channel until the loop takes it.
pub(crate) fn spawn_input() -> io::Result<UnboundedReceiver<TerminalInput>> {
    let (sender, receiver) = unbounded_channel();
    let keys = sender.clone();
    std::thread::Builder::new().name("krescue-keys".to_owned()).spawn(move || read_keys(&keys))?;
    std::thread::Builder::new().name("krescue-hang-up".to_owned()).spawn(move || wait_for_hang_up(&sender))?;
    Ok(receiver)
}

fn read_keys(to: &UnboundedSender<TerminalInput>) {
    while !has_hung_up() {
        let event = match crossterm::event::poll(KEY_WAIT) {
            Ok(false) => continue,
            ready => ready.and_then(|_| read()),
        };
        let input = match event {
            Ok(Event::Key(key)) if key.kind != KeyEventKind::Release => TerminalInput::Key(key),
            Ok(Event::Mouse(mouse)) => TerminalInput::Mouse(mouse),
            Ok(Event::Resize(..)) => TerminalInput::Resized,
            Ok(_) => continue,
            Err(_) => TerminalInput::Gone,
        };
        let is_gone = matches!(input, TerminalInput::Gone);
        if to.send(input).is_err() || is_gone {
            return;
        }
    }
}

pub(crate) fn has_hung_up() -> bool {
    poll_hang_up(Some(&Timespec::default())) == Ok(true)
}

fn poll_hang_up(timeout: Option<&Timespec>) -> rustix::io::Result<bool> {
    let stdin = io::stdin();
    // No event is requested, so only a hang-up or an error wakes the poll.
    rustix::io::retry_on_intr(|| poll(&mut [PollFd::new(&stdin, PollFlags::empty())], timeout)).map(|ready| ready > 0)
}

/// Waits until the terminal is gone, as after a lost connection or a closed window.
fn wait_for_hang_up(to: &UnboundedSender<TerminalInput>) {
    if poll_hang_up(None) == Ok(true) {
        let _ = to.send(TerminalInput::Gone);
    }
}

/// The signals that the loop handles. A job is a separate process and outlives them.
pub(super) struct Signals {
    resize: Signal,
    terminate: Signal,
    hang_up: Signal,
    interrupt: Signal,
}

impl Signals {
    pub(super) fn new() -> io::Result<Self> {
        Ok(Self {
            resize: signal(SignalKind::window_change())?,
            terminate: signal(SignalKind::terminate())?,
            hang_up: signal(SignalKind::hangup())?,
            interrupt: signal(SignalKind::interrupt())?,
        })
    }

    pub(super) async fn recv(&mut self) -> WakeReason {
        tokio::select! {
            _ = self.resize.recv() => WakeReason::Resize,
            _ = self.terminate.recv() => WakeReason::Terminate,
            _ = self.hang_up.recv() => WakeReason::Terminate,
            _ = self.interrupt.recv() => WakeReason::Terminate,
        }
    }
}
