//! Replays a recording in the dashboard. Its facts arrive as events at their recorded times, on the recording's clock.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, Instant};

use super::message::MessageSender;
use crate::dashboard::state::notice::NoticeLevel;
use crate::present::recording::Recorded;
use crate::terms::Timestamp;

/// The longest wait between two facts, in ms of real time. The rest of a longer pause is skipped.
const MAX_PAUSE_MS: i64 = 3000;

#[derive(Debug, Clone)]
pub(crate) struct ReplayClock {
    recorded_start: Timestamp,
    began: Instant,
    speed: u32,
    skipped_ms: Arc<AtomicI64>,
}

impl ReplayClock {
    pub(crate) fn new(recorded_start: Timestamp, speed: u32) -> Self {
        Self { recorded_start, began: Instant::now(), speed: speed.max(1), skipped_ms: Arc::default() }
    }

    pub(crate) fn now(&self) -> Timestamp {
        let ms = self.began.elapsed().as_millis().saturating_mul(u128::from(self.speed));
        let ms = i64::try_from(ms).unwrap_or(i64::MAX);
        let ms = ms.saturating_add(self.skipped_ms.load(Ordering::Relaxed));
        Timestamp(self.recorded_start.0.saturating_add(ms))
    }

    /// Returns how long to wait for the recorded `time`, and skips the excess of a long pause.
    fn time_until(&self, time: Timestamp) -> Duration {
        let left = time.0.saturating_sub(self.now().0);
        let longest = MAX_PAUSE_MS.saturating_mul(i64::from(self.speed));
        let skipped_ms = left.saturating_sub(longest).max(0);
        self.skipped_ms.fetch_add(skipped_ms, Ordering::Relaxed);
        let ms = u64::try_from(time.0.saturating_sub(self.now().0)).unwrap_or(0);
        Duration::from_millis(ms / u64::from(self.speed))
    }
}

/// Sends each fact at its time, from a thread that ends with the dashboard.
pub(crate) fn spawn_replay(facts: Vec<Recorded>, clock: ReplayClock, messages: &MessageSender) {
    messages.spawn(move |messages| {
        for recorded in facts {
            std::thread::sleep(clock.time_until(recorded.at));
            if messages.is_closed() {
                return;
            }
            messages.emit(recorded.into_event());
        }
        messages.notify(NoticeLevel::Note, "The recording ends here.".to_owned());
    });
}
