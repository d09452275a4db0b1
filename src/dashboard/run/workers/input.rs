//! Reads keys in a separate thread.
//!
//! A read can block even after a poll reported input, and crossterm loops forever on a disconnected terminal. Neither
//! may stall the event loop, which draws, watches jobs and handles signals.

use std::io;
use std::time::Duration;

use crossterm::event::{Event, KeyEvent, KeyEventKind, MouseEvent, read};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

/// crossterm spins on a terminal that has hung up, so it gets no more than this for one wait. It also spins
/// through the last millisecond of each wait, so short ones are costly.
const KEY_WAIT: Duration = Duration::from_secs(2);

/// An event from the terminal.
#[derive(Debug)]
pub(crate) enum Input {
    Key(KeyEvent),
    /// A button or the wheel of the mouse was used.
    Mouse(MouseEvent),
    Resized,
    /// The terminal was disconnected.
    Gone,
}

/// Starts to read the terminal. Input waits in the channel until the loop takes it.
///
/// # Errors
///
/// A thread could not be started.
pub(crate) fn spawn_input() -> io::Result<UnboundedReceiver<Input>> {
    let (sender, receiver) = unbounded_channel();
    let keys = sender.clone();
    std::thread::Builder::new().name("krescue-keys".to_owned()).spawn(move || read_keys(&keys))?;
    std::thread::Builder::new().name("krescue-hang-up".to_owned()).spawn(move || wait_for_hang_up(&sender))?;
    Ok(receiver)
}

fn read_keys(to: &UnboundedSender<Input>) {
    while !has_hung_up() {
        let event = match crossterm::event::poll(KEY_WAIT) {
            Ok(false) => continue,
            ready => ready.and_then(|_| read()),
        };
        let input = match event {
            Ok(Event::Key(key)) if key.kind != KeyEventKind::Release => Input::Key(key),
            Ok(Event::Mouse(mouse)) => Input::Mouse(mouse),
            Ok(Event::Resize(..)) => Input::Resized,
            Ok(_) => continue,
            Err(_) => Input::Gone,
        };
        let last = matches!(input, Input::Gone);
        if to.send(input).is_err() || last {
            return;
        }
    }
}

/// Checks whether the terminal is gone.
pub(crate) fn has_hung_up() -> bool {
    poll_hang_up(Some(&Timespec::default())) == Ok(true)
}

fn poll_hang_up(timeout: Option<&Timespec>) -> rustix::io::Result<bool> {
    let stdin = io::stdin();
    // No event is requested, so only a hang-up or an error wakes the poll.
    rustix::io::retry_on_intr(|| poll(&mut [PollFd::new(&stdin, PollFlags::empty())], timeout)).map(|ready| ready > 0)
}

/// Waits until the terminal is gone, as after a lost connection or a closed window.
fn wait_for_hang_up(to: &UnboundedSender<Input>) {
    if poll_hang_up(None) == Ok(true) {
        let _ = to.send(Input::Gone);
    }
}
