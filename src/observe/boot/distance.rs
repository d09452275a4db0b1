//! How often a boot is looked at.

use std::time::{Duration, Instant};

use super::watch::BootWatch;

/// Keeps looks apart beside a broker: it writes hundreds of lines a second, and needs the processors.
#[derive(Debug, Default)]
pub struct LookDistance {
    last: Option<Instant>,
}

impl LookDistance {
    /// Returns the patience for the next look of `watch`. Beside a process that is none, once `distance` has passed since
    /// the last call; a log alone is waited for, as it tells when there is more of it.
    pub fn keep(&mut self, watch: &BootWatch, distance: Duration) -> Duration {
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
