//! Converts the wall-clock time of a logged event to the clock on screen, which differs in a demo or a replay.

use std::sync::Arc;

use crate::terms::Timestamp;

/// A change of the difference between the clocks that is smaller than this is jitter.
const TOLERANCE_MS: u64 = 500;
/// A fast replay changes the difference at every tick. The oldest changes are dropped.
const MAX_CHANGES: usize = 4096;

/// The difference between the clock on screen and the wall clock, over time.
#[derive(Debug, Clone, Default)]
pub struct EventClock {
    /// The wall-clock time of each change, and the milliseconds by which the screen was ahead from then on.
    changes: Arc<Vec<(Timestamp, i64)>>,
}

impl EventClock {
    /// Notes that the screen shows the time `on_screen` at the wall-clock time `wall`.
    pub fn observe(&mut self, wall: Timestamp, on_screen: Timestamp) {
        let shift = on_screen.0.saturating_sub(wall.0);
        let is_jitter = |&(_, last_shift): &(Timestamp, i64)| last_shift.abs_diff(shift) < TOLERANCE_MS;
        if self.changes.last().is_some_and(is_jitter) {
            return;
        }
        let changes = Arc::make_mut(&mut self.changes);
        if changes.len() == MAX_CHANGES {
            changes.remove(0);
        }
        changes.push((wall, shift));
    }

    pub(crate) fn to_screen_time(&self, wall: Timestamp) -> Timestamp {
        let first_later = self.changes.partition_point(|(since, _)| *since <= wall);
        let shift = self.changes.get(first_later.saturating_sub(1)).map_or(0, |&(_, shift)| shift);
        Timestamp(wall.0.saturating_add(shift))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_event_keeps_its_time_when_a_replay_skips_a_pause() {
        let mut clock = EventClock::default();
        clock.observe(Timestamp(10_000), Timestamp(500_000));
        clock.observe(Timestamp(13_000), Timestamp(900_000));
        let shown = [9_000, 12_000, 14_000].map(|wall| clock.to_screen_time(Timestamp(wall)).0);
        assert_eq!(shown, [499_000, 502_000, 901_000]);
    }
}
