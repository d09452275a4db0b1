//! Limits the read rate, so that krescue does not slow down a running broker.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::{Duration, Instant};

/// The rates in use in this process, each with its *clock*: the time at which all bytes read so far are within that
/// rate. Each read moves the clock forward, and the reader sleeps until then.
static CLOCKS: Mutex<Vec<(u64, Weak<Mutex<Instant>>)>> = Mutex::new(Vec::new());

/// A limit in bytes per second. All limiters of one rate share it, so two readers together do not exceed it.
#[derive(Debug)]
pub struct ReadRateLimiter {
    /// The rate in bytes per second and its shared clock, or `None` without a limit.
    limit: Option<(u64, Arc<Mutex<Instant>>)>,
    /// Ends all waiting when it is set.
    stop: Option<Arc<AtomicBool>>,
}

/// The maximum idle time that is credited to later reads.
const BURST: Duration = Duration::from_millis(100);

/// Sleeps for `time`, or until `stop` is set. Returns whether it is set.
pub(crate) fn sleep_unless_stopped(time: Duration, stop: &AtomicBool) -> bool {
    const POLL: Duration = Duration::from_millis(100);
    let started = Instant::now();
    while !stop.load(Ordering::Relaxed) {
        match time.saturating_sub(started.elapsed()) {
            Duration::ZERO => return false,
            left => std::thread::sleep(left.min(POLL)),
        }
    }
    true
}

fn shared_clock(rate: u64) -> Arc<Mutex<Instant>> {
    let mut clocks = CLOCKS.lock().unwrap_or_else(PoisonError::into_inner);
    clocks.retain(|(_, clock)| clock.strong_count() > 0);
    let existing = clocks.iter().find(|(clock_rate, _)| *clock_rate == rate).and_then(|(_, clock)| clock.upgrade());
    existing.unwrap_or_else(|| {
        let clock = Arc::new(Mutex::new(Instant::now()));
        clocks.push((rate, Arc::downgrade(&clock)));
        clock
    })
}

impl ReadRateLimiter {
    pub fn unlimited() -> Self {
        Self::with_rate(None)
    }

    /// Returns a limiter for the given rate. `None` means unlimited.
    pub(crate) fn with_rate(bytes_per_second: Option<u64>) -> Self {
        Self { limit: bytes_per_second.map(|rate| (rate.max(1), shared_clock(rate))), stop: None }
    }

    /// Makes the limiter wait only until `stop` is set.
    pub(crate) fn with_stop_flag(mut self, stop: Arc<AtomicBool>) -> Self {
        self.stop = Some(stop);
        self
    }

    /// Checks whether the flag of [`Self::with_stop_flag`] is set.
    pub(crate) fn is_stopped(&self) -> bool {
        self.stop.as_ref().is_some_and(|stop| stop.load(Ordering::Relaxed))
    }

    /// Accounts for `bytes`, and sleeps until the rate allows them.
    pub fn acquire(&self, bytes: u64) {
        if self.limit.is_some() {
            let never_stops = AtomicBool::new(false);
            sleep_unless_stopped(self.delay(bytes, Instant::now()), self.stop.as_deref().unwrap_or(&never_stops));
        }
    }

    /// Accounts for `bytes` read at `now`, and returns how long the reader must wait.
    fn delay(&self, bytes: u64, now: Instant) -> Duration {
        let Some((rate, clock)) = &self.limit else {
            return Duration::ZERO;
        };
        #[expect(clippy::cast_precision_loss, reason = "a rate needs no more than 52 bits")]
        let cost = Duration::from_secs_f64(bytes as f64 / *rate as f64);
        let mut wait_until = clock.lock().unwrap_or_else(PoisonError::into_inner);
        let earliest = now.checked_sub(BURST).unwrap_or(*wait_until);
        *wait_until = (*wait_until).max(earliest) + cost;
        wait_until.saturating_duration_since(now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_is_kept() {
        let limiter = ReadRateLimiter::with_rate(Some(4 << 20));
        // After an idle second, only the burst of 100 ms is credited.
        let now = Instant::now() + Duration::from_secs(1);
        let delays = [(); 3].map(|()| limiter.delay(1 << 20, now).as_millis());
        assert_eq!(delays, [150, 400, 650]);
    }

    #[test]
    fn two_readers_share_one_rate() {
        let [first, second] = [(); 2].map(|()| ReadRateLimiter::with_rate(Some(2 << 20)));
        let now = Instant::now() + Duration::from_secs(1);
        let delays = [&first, &second, &first].map(|reader| reader.delay(1 << 20, now).as_millis());
        assert_eq!(delays, [400, 900, 1400]);
    }

    #[test]
    fn a_stop_ends_the_wait() {
        let limiter = ReadRateLimiter::with_rate(Some(1)).with_stop_flag(Arc::new(AtomicBool::new(true)));
        let started = Instant::now();
        limiter.acquire(100);
        assert!(started.elapsed().as_secs() < 50);
    }

    #[test]
    fn no_limit_costs_no_time() {
        let delay = ReadRateLimiter::unlimited().delay(u64::MAX, Instant::now());
        assert_eq!(delay, Duration::ZERO);
    }
}
