//! Reads keys in a separate thread.
//!
//! A read can block even after a poll reported input, and crossterm loops forever on a disconnected terminal. Neither
//! may stall the event loop, which draws, watches jobs and handles signals.

use std::io;

use crossterm::event::{Event, KeyEvent, KeyEventKind, MouseEvent, read};
use rustix::event::{PollFd, PollFlags, poll};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

/// An event from the terminal.
#[derive(Debug)]
pub(super) enum Input {
    /// A key was pressed.
    Key(KeyEvent),
    /// A button or the wheel of the mouse was used.
    Mouse(MouseEvent),
    /// The terminal was resized.
    Resized,
    /// The terminal was disconnected.
    Gone,
}

/// Starts to read the terminal. Input waits in the channel until the loop takes it.
///
/// # Errors
///
/// A thread could not be started.
pub(super) fn spawn_input() -> io::Result<UnboundedReceiver<Input>> {
    let (sender, receiver) = unbounded_channel();
    let keys = sender.clone();
    std::thread::Builder::new().name("krescue-keys".to_owned()).spawn(move || read_keys(&keys))?;
    std::thread::Builder::new().name("krescue-hang-up".to_owned()).spawn(move || wait_for_hang_up(&sender))?;
    Ok(receiver)
}

fn read_keys(to: &UnboundedSender<Input>) {
    loop {
        let input = match read() {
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

/// Waits until the terminal is gone, as after a lost connection or a closed window.
fn wait_for_hang_up(to: &UnboundedSender<Input>) {
    let stdin = io::stdin();
    loop {
        // No event is requested, so only a hang-up or an error wakes the poll.
        let mut fds = [PollFd::new(&stdin, PollFlags::empty())];
        match poll(&mut fds, None) {
            Err(rustix::io::Errno::INTR) => {}
            Err(_) => return,
            Ok(_) => {
                let _ = to.send(Input::Gone);
                return;
            }
        }
    }
}
