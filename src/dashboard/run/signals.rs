//! The signals that end or resize the dashboard.

use std::io;

use tokio::signal::unix::{Signal, SignalKind, signal};

use super::Wake;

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

    pub(super) async fn recv(&mut self) -> Wake {
        tokio::select! {
            _ = self.resize.recv() => Wake::Resize,
            _ = self.terminate.recv() => Wake::End,
            _ = self.hang_up.recv() => Wake::End,
            _ = self.interrupt.recv() => Wake::End,
        }
    }
}
