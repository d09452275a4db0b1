//! Replays a recording in the dashboard. Its facts arrive as events at their recorded times, on the recording's clock.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, Instant};

use tokio::sync::mpsc::UnboundedSender;

use super::message::Message;
use crate::dashboard::event::Event;
use crate::dashboard::state::notice::NoticeLevel;
use crate::present::recording::Recorded;
use crate::terms::Timestamp;

/// The longest wait between two facts, in ms of real time. The rest of a longer pause is skipped.
const PAUSE_MS: i64 = 3000;

/// The clock of a replay.
#[derive(Debug, Clone)]
pub(crate) struct ReplayClock {
    first: Timestamp,
    began: Instant,
    speed: u32,
    /// The recorded time that was skipped, in ms.
    skipped: Arc<AtomicI64>,
}

impl ReplayClock {
    /// Returns a clock that starts at `first` and runs at `speed` times real time.
    pub(crate) fn new(first: Timestamp, speed: u32) -> Self {
        Self { first, began: Instant::now(), speed: speed.max(1), skipped: Arc::default() }
    }

    /// Returns the recording's time.
    pub(crate) fn now(&self) -> Timestamp {
        let ms = self.began.elapsed().as_millis().saturating_mul(u128::from(self.speed));
        let ms = i64::try_from(ms).unwrap_or(i64::MAX);
        let ms = ms.saturating_add(self.skipped.load(Ordering::Relaxed));
        Timestamp(self.first.0.saturating_add(ms))
    }

    /// Returns how long to wait for the recorded `time`, and skips the excess of a long pause.
    fn until(&self, time: Timestamp) -> Duration {
        let left = time.0.saturating_sub(self.now().0);
        let longest = PAUSE_MS.saturating_mul(i64::from(self.speed));
        let skipped = left.saturating_sub(longest).max(0);
        self.skipped.fetch_add(skipped, Ordering::Relaxed);
        self.time_to(time)
    }

    /// Returns how long it takes until the recorded `time`.
    pub(crate) fn time_to(&self, time: Timestamp) -> Duration {
        let ms = u64::try_from(time.0.saturating_sub(self.now().0)).unwrap_or(0);
        Duration::from_millis(ms / u64::from(self.speed))
    }
}

/// Sends each fact at its time, from a thread that ends with the dashboard.
pub(crate) fn spawn_replay(facts: Vec<Recorded>, clock: ReplayClock, messages: &UnboundedSender<Message>) {
    let messages = messages.clone();
    std::thread::spawn(move || {
        for recorded in facts {
            std::thread::sleep(clock.until(recorded.at));
            if messages.send(Message::Event(recorded.replayed())).is_err() {
                return;
            }
        }
        let text = "The recording ends here.".to_owned();
        let level = NoticeLevel::Note;
        let _ = messages.send(Message::Event(Event::Notice { level, text }));
    });
}
