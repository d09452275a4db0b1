//! Limits how often a startup is polled.

use std::time::{Duration, Instant};

use super::watch::BootWatch;

/// Spaces out polls while the broker is running: it logs hundreds of lines a second and needs the CPUs.
#[derive(Debug, Default)]
pub(crate) struct PollInterval {
    last: Option<Instant>,
}

impl PollInterval {
    /// Returns the timeout for the next poll of `watch`.
    ///
    /// With a known process, this sleeps until `distance` has passed since the last call and returns zero. With only a
    /// server log, it returns `distance`, because new lines end the wait early.
    pub(crate) fn keep(&mut self, watch: &BootWatch, distance: Duration) -> Duration {
        if !watch.has_process() {
            return distance;
        }
        if let Some(last) = self.last {
            std::thread::sleep(distance.saturating_sub(last.elapsed()));
        }
        self.last = Some(Instant::now());
        Duration::ZERO
    }
}
