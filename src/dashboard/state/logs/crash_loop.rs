//! Holds a crash loop as one state. Its broker is down, launching, starting and failing by turns.

use super::Logs;
use crate::check::health::startup::Hazard;
use crate::dashboard::state::State;
use crate::dashboard::state::lifecycle::Phase;
use crate::observe::server_log::BootEnd;
use crate::present::facts::Presence;
use crate::terms::Timestamp;

/// What the dashboard knows of a crash loop.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct LoopWatch {
    current: Option<CrashLoop>,
    /// When this dashboard has last stopped the broker. What was seen until then shows no loop.
    stopped_at: Option<Timestamp>,
    /// The startups in a row that this dashboard has seen fail. They count where there is no server log.
    failures: usize,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CrashLoop {
    /// Why the startups fail, in full sentences.
    pub(crate) cause: String,
    /// Whether the check finds that cause. A startup in which it finds none may then succeed.
    pub(crate) is_forbidden: bool,
    /// The command of the service that ends it.
    pub(crate) stop: Option<String>,
    /// When it was last seen to go on.
    pub(crate) seen_at: Timestamp,
}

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

impl State {
    /// Returns why the current startup must not go on.
    pub(crate) fn startup_hazard(&self) -> Option<&Hazard> {
        let (world, logs) = (&self.world, &self.world.logs);
        let check = logs.startup_check().filter(|_| matches!(world.presence(), Some(Presence::Running { .. })))?;
        if let Some(boot) = world.booting() {
            return check.hazard_at(&boot.report).filter(|_| logs.is_after_own_stop(boot.seen));
        }
        let Phase::Launching(at) = logs.lifecycle()?.phase else { return None };
        let has_begun = world.boot.as_ref().is_some_and(|boot| boot.seen >= at);
        check.hazards.first().filter(|_| !has_begun && logs.is_after_own_stop(at))
    }

    /// Checks whether the route begins with a stop. No check lasts until then, so a preview stands for it.
    pub(crate) fn must_stop(&self) -> bool {
        self.world.logs.crash_loop().is_some() || self.startup_hazard().is_some()
    }
}
