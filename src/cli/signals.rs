//! Turns SIGINT and SIGTERM into a request to stop after the current step.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use nix::sys::signal::{SigSet, Signal};

/// A flag that is set once either signal has arrived.
#[derive(Debug, Clone, Default)]
pub(super) struct StopSignal(Arc<AtomicBool>);

impl StopSignal {
    /// Starts to catch the signals. Call this before starting a job, whose process installs its own handling.
    ///
    /// A lost terminal (SIGHUP) still ends this process, and the job keeps running.
    pub(super) fn catch_signals() -> Self {
        let stop = Self::default();
        let signals = SigSet::from_iter([Signal::SIGINT, Signal::SIGTERM]);
        // Blocked signals no longer end the process. They wait until the thread below takes them.
        if signals.thread_block().is_ok() {
            let flag = Arc::clone(&stop.0);
            std::thread::spawn(move || {
                while signals.wait().is_ok() {
                    flag.store(true, Ordering::Relaxed);
                }
            });
        }
        stop
    }

    pub(super) fn flag(&self) -> &Arc<AtomicBool> {
        &self.0
    }

    pub(super) fn was_received(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}
