//! Tells the observer what is true, and lets time pass. Without an observer, none of this has an effect.

use super::Scene;
use crate::drills::moments::truth::{Cause, Truth};

/// The seconds before the late operator arrives, and for which a cure is watched.
const MINUTE: u64 = 60;

impl Scene {
    /// States what is true from now on, and keeps it so until it has been judged.
    pub(in crate::drills) fn hold(&mut self, truth: Truth) {
        self.hold_for(truth, 0);
    }

    pub(in crate::drills) fn hold_for(&mut self, truth: Truth, seconds: u64) {
        self.cluster.declare(truth);
        if let Some(observer) = &self.cluster.observer {
            observer.hold(seconds);
        }
    }

    /// Opens the late operator's dashboard after a minute of the fault, or at once after the restarts of a loop.
    pub(in crate::drills) fn await_late_operator(&mut self) {
        let Some(observer) = self.cluster.observer.as_ref().filter(|observer| !observer.has_late()) else {
            return;
        };
        let truth = match observer.truth() {
            Truth::CHANGING => self.truth_after_faults(observer.node),
            stated => stated,
        };
        if truth != Truth::FULL_DISK_LOOP {
            self.hold_for(truth, MINUTE);
        }
        self.cluster.observer.as_mut().unwrap().open_late();
    }

    /// Returns the truth about node `id` in a drill that states none. Of several faults, the banner may name any.
    fn truth_after_faults(&mut self, id: u32) -> Truth {
        let own = self.causes.iter().filter(|cause| cause.0 == id && cause.1 != Cause::Kill);
        let mut own: Vec<_> = own.map(|cause| cause.1).collect();
        own.dedup();
        // Only `verify` reads the damage that consumers have met.
        let cause = own.pop().filter(|_| own.is_empty() && !self.has_consumer_errors);
        if self.cluster.node(id).is_running() { Truth::running_after(cause) } else { Truth::stopped_after(cause) }
    }

    /// Watches the cured cluster for a minute.
    pub(in crate::drills) fn watch_cure(&self) {
        if let Some(observer) = &self.cluster.observer {
            observer.hold(MINUTE);
        }
    }
}
