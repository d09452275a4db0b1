//! Reads and changes what is known of a crash loop.

use super::Logs;
use super::crash_loop::{CrashLoop, LoopWatch};
use crate::observe::server_log::BootEnd;
use crate::terms::Timestamp;

/// Launches within this many ms belong to one loop.
const LAUNCHES_MS: i64 = 60_000;

impl Logs {
    pub(crate) fn crash_loop(&self) -> Option<&CrashLoop> {
        self.results.check.looping.current.as_ref()
    }

    /// Checks whether something that was seen at this time came after the last stop by this dashboard.
    pub(crate) fn is_after_own_stop(&self, at: Timestamp) -> bool {
        Some(at) > self.results.check.looping.stopped_at
    }

    pub(crate) fn set_crash_loop(&mut self, current: Option<CrashLoop>) {
        let looping = &mut self.results.check.looping;
        if current.is_some() {
            looping.paused = None;
        }
        looping.current = current;
    }

    pub(crate) fn paused_crash_loop(&self) -> Option<&CrashLoop> {
        self.results.check.looping.paused.as_ref()
    }

    pub(crate) fn pause_crash_loop(&mut self, ended: Option<CrashLoop>) {
        self.results.check.looping.paused = ended;
    }

    /// Notes that this dashboard has stopped the broker and its restarts.
    pub(crate) fn end_crash_loop(&mut self, at: Timestamp) {
        self.results.check.looping = LoopWatch { stopped_at: Some(at), ..LoopWatch::default() };
    }

    pub(crate) fn seen_failures(&self) -> usize {
        self.results.check.looping.failures
    }

    pub(crate) fn seen_launches(&self) -> usize {
        self.results.check.looping.launches.len()
    }

    /// Notes a process of the broker that began at this time.
    pub(crate) fn on_launch(&mut self, at: Timestamp) {
        let launches = &mut self.results.check.looping.launches;
        launches.retain(|earlier| at.0 - earlier.0 < LAUNCHES_MS);
        launches.insert(at);
    }

    pub(crate) fn on_startup_ended(&mut self, end: &BootEnd) {
        let looping = &mut self.results.check.looping;
        if matches!(end, BootEnd::Up | BootEnd::Stopped { .. }) {
            looping.failures = 0;
            looping.launches.clear();
        } else {
            looping.failures += 1;
        }
    }
}
