//! Reads and changes what is known of a crash loop.

use super::Logs;
use super::crash_loop::{CrashLoop, LoopWatch};
use crate::observe::server_log::BootEnd;
use crate::terms::Timestamp;

impl Logs {
    pub(crate) fn crash_loop(&self) -> Option<&CrashLoop> {
        self.results.check.looping.current.as_ref()
    }

    /// Checks whether something that was seen at this time came after the last stop by this dashboard.
    pub(crate) fn is_after_own_stop(&self, at: Timestamp) -> bool {
        Some(at) > self.results.check.looping.stopped_at
    }

    pub(crate) fn set_crash_loop(&mut self, current: Option<CrashLoop>) {
        self.results.check.looping.current = current;
    }

    /// Notes that this dashboard has stopped the broker and its restarts.
    pub(crate) fn end_crash_loop(&mut self, at: Timestamp) {
        self.results.check.looping = LoopWatch { current: None, stopped_at: Some(at), failures: 0 };
    }

    pub(crate) fn seen_failures(&self) -> usize {
        self.results.check.looping.failures
    }

    pub(crate) fn on_startup_ended(&mut self, end: &BootEnd) {
        let failures = &mut self.results.check.looping.failures;
        *failures = if matches!(end, BootEnd::Up | BootEnd::Stopped { .. }) { 0 } else { *failures + 1 };
    }
}
