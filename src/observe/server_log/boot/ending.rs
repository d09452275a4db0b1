//! How a startup ends: by a fatal error, a signal, a hang or a kill.

use super::{Boot, BootEnd, BootPhase};
use crate::observe::server_log::event::BootEvent;
use crate::observe::server_log::failure::add_exception;
use crate::observe::server_log::line::LineTime;
use crate::observe::server_log::problem::BootProblem;

impl Boot {
    /// Returns why the startup hangs; `None` if the log shows no hang.
    pub(crate) fn hang(&self) -> Option<String> {
        let is_waiting = self.phase == BootPhase::Starting;
        if is_waiting { self.failure.hang(&self.troubles) } else { None }
    }

    /// Returns the first fatal error, including one after the broker had started.
    pub(crate) fn fatal_error(&self) -> Option<String> {
        self.failure.fatal(&self.troubles)
    }

    /// Returns the line that the cause of a failure begins with.
    pub(in crate::observe::server_log) fn failure_line(&self) -> Option<&BootProblem> {
        self.failure.main_line(&self.troubles, self.last?)
    }

    /// Returns how the startup ended, given that its process is gone.
    pub(crate) fn end_if_gone(&self) -> BootEnd {
        self.end.clone().unwrap_or_else(|| {
            let last_error = || self.failure.last_error(&self.troubles, self.last?);
            let cause = self.hang().or_else(last_error);
            // Opening takes a moment, and a log need not have the line that ends it.
            let silent = if self.phase == BootPhase::Opening { BootEnd::Up } else { BootEnd::Killed };
            cause.map_or(silent, |cause| BootEnd::Died { cause })
        })
    }

    /// Checks whether `next` is an event of a broker that is up, although no line has said that it started.
    pub(super) fn is_up_before(&self, next: &super::TimedEvent) -> bool {
        const MAX_OPENING_MS: i64 = 10_000;
        let is_later = self.last.is_some_and(|last| next.time.0.saturating_sub(last.0) > MAX_OPENING_MS);
        self.phase == BootPhase::Opening
            && match &next.event {
                BootEvent::Signal(_) | BootEvent::Version(_) => true,
                BootEvent::Fatal(text) | BootEvent::Error(text) => {
                    is_later && !text.contains("startup") && !text.contains("waiting for")
                }
                _ => is_later,
            }
    }

    /// Records the outcome, once. Later lines belong to the running broker or to its shutdown.
    pub(super) fn close(&mut self, end: BootEnd) {
        if self.end.is_none() {
            if end == BootEnd::Up {
                self.failure.survived = self.troubles.len();
            }
            self.end = Some(end);
            self.phase = BootPhase::Ended;
        }
    }

    /// Returns the signal that began the shutdown, and its time.
    pub(crate) fn signal(&self) -> Option<(LineTime, &str)> {
        self.signal.as_ref().map(|(at, name)| (*at, name.as_str()))
    }

    /// Returns the time of the fatal error or the signal, whichever came first, or else of the last event.
    pub(crate) fn ended_at(&self) -> Option<LineTime> {
        let ends = self.fatal_at().into_iter().chain(self.signal().map(|(at, _)| at));
        ends.min().or(self.last).filter(|at| *at != LineTime::UNKNOWN)
    }

    /// Checks whether `next` is the fatal error of a later process. A log of errors alone shows no process start.
    pub(super) fn is_over_before(&self, next: &super::TimedEvent) -> bool {
        const MAX_EXIT_MS: i64 = 60_000;
        let is_long_ago = |at: LineTime| at != LineTime::UNKNOWN && next.time.0.saturating_sub(at.0) > MAX_EXIT_MS;
        self.began.is_none() && matches!(next.event, BootEvent::Fatal(_)) && self.fatal_at().is_some_and(is_long_ago)
    }

    /// Returns the time of the first fatal error.
    pub(crate) fn fatal_at(&self) -> Option<LineTime> {
        let mut troubles = self.troubles.iter();
        Some(troubles.find(|trouble| matches!(trouble.event, BootEvent::Fatal(_)))?.time)
    }

    pub(super) fn stop(&mut self, time: LineTime, signal: String) {
        self.logs_at_signal = self.logs_at_signal.or(Some(self.logs()));
        self.signal.get_or_insert_with(|| (time, signal.clone()));
        // A signal that ends a hanging startup is not the cause of the failure.
        let hang = self.hang().map(|cause| BootEnd::Died { cause });
        self.close(hang.unwrap_or(BootEnd::Stopped { signal }));
    }

    pub(super) fn die(&mut self, time: LineTime, text: String) {
        self.add_problem(time, BootEvent::Fatal(text.clone()));
        let cause = self.fatal_error().unwrap_or(text);
        self.close(BootEnd::Died { cause });
    }

    /// Keeps only the first fault: Kafka logs another one for each record that depends on the missing metadata.
    pub(super) fn loading_fault(&mut self, time: LineTime, what: String) {
        self.failure.hangs |= what.contains("error initializing new publishers");
        if self.failure.loading_fault.is_none() {
            self.failure.loading_fault = Some(self.troubles.len());
            self.add_problem(time, BootEvent::MetadataNotApplied { what });
        }
    }

    /// Keeps an error that Kafka logs at each retry only once, with its newest time.
    pub(super) fn retried(&mut self, time: LineTime, text: String) {
        let event = BootEvent::Error(text);
        let mut recent = self.troubles.iter_mut().skip(self.failure.survived);
        match recent.rfind(|trouble| trouble.event == event) {
            Some(known) => known.time = time,
            None => self.add_problem(time, event),
        }
    }

    pub(super) fn take_exception(&mut self, exception: String) {
        if !self.accepts_exception {
            return;
        }
        let Some(trouble) = self.troubles.last_mut() else {
            return;
        };
        add_exception(trouble, exception);
        if matches!(trouble.event, BootEvent::Fatal(_))
            && let Some(BootEnd::Died { cause }) = &mut self.end
            && let Some(fatal) = self.failure.fatal(&self.troubles)
        {
            *cause = fatal;
        }
    }
}
