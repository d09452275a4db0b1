//! Decides whether DISK FILLING is true, from the real usage of the volumes and what the drill knows of its load.

use std::path::Path;

use super::judge::GRACE;

/// A volume that is this full pages the operator.
pub(in crate::drills) const ALERT_PERCENT: u64 = 90;
/// The seconds after the end of its cause at which an alarm must be gone.
pub(in crate::drills) const ALARM_ENDS: u64 = 60 + GRACE;
/// A rate may be extended over this many times as long as it has held.
const LOOK_AHEAD: u64 = 20;
const DAY: u64 = 86_400;

/// The bytes of a volume, as `df` shows them.
#[derive(Debug, Clone, Copy)]
pub(in crate::drills) struct Usage {
    pub(in crate::drills) used: u64,
    pub(in crate::drills) free: u64,
    pub(super) volume: u64,
}

impl Usage {
    /// Returns `None` if `dir` is missing or its disk is dead.
    pub(in crate::drills) fn of(dir: &Path) -> Option<Self> {
        let stat = rustix::fs::statvfs(dir).ok()?;
        Some(Self {
            used: (stat.f_blocks - stat.f_bfree) * stat.f_frsize,
            free: stat.f_bavail * stat.f_frsize,
            volume: stat.f_fsid,
        })
    }

    pub(in crate::drills) fn percent(self) -> u64 {
        (self.used * 100).div_ceil(self.used + self.free)
    }
}

/// A producer that no retention holds back within a day, until the operator limits its topic.
#[derive(Debug, Clone, Copy)]
pub(super) struct Producer {
    pub(super) topic: &'static str,
    /// The bytes per second that it writes without a quota.
    pub(super) rate: u64,
    /// The bytes that its topic had at the time `from`. They count as the history of its rate.
    pub(super) history: u64,
    pub(super) from: u64,
    pub(super) limited_at: Option<u64>,
}

/// All times are seconds since the drill began.
#[derive(Debug, Default)]
pub(super) struct Space {
    /// The oldest sample comes first.
    pub(super) samples: Vec<(u64, Usage)>,
    pub(super) producers: Vec<Producer>,
    /// From this time on, any growth but that of the producers ends by itself: at a limit, or at the size of the leader.
    pub(super) bounded_from: Option<u64>,
}

impl Space {
    pub(super) fn justifies_alarm(&self, at: u64) -> bool {
        // krescue may have read the volume just before the next sample.
        let mut recent = self.between(at.saturating_sub(ALARM_ENDS), at + 1);
        recent.any(|(at, usage)| {
            usage.percent() >= ALERT_PERCENT || self.known_growth(at).max(self.seen_growth(at, usage)) >= usage.free
        })
    }

    fn between(&self, from: u64, to: u64) -> impl Iterator<Item = (u64, Usage)> {
        let first = self.samples.partition_point(|sample| sample.0 < from);
        self.samples[first..].iter().copied().take_while(move |sample| sample.0 <= to)
    }

    /// Returns the bytes that the producers will add in the time that krescue may look ahead.
    fn known_growth(&self, at: u64) -> u64 {
        let running = self
            .producers
            .iter()
            .filter(|producer| producer.from <= at && producer.limited_at.is_none_or(|end| at <= end));
        running
            .map(|producer| {
                (LOOK_AHEAD * (producer.history + producer.rate * (at - producer.from))).min(producer.rate * DAY)
            })
            .sum()
    }

    /// Returns the same for a burst of the drill, whose end krescue cannot know.
    fn seen_growth(&self, at: u64, now: Usage) -> u64 {
        if self.bounded_from.is_some_and(|from| from < at) {
            return 0;
        }
        let earlier = self.between(at.saturating_sub(2 * GRACE), at).filter(|sample| sample.1.volume == now.volume);
        LOOK_AHEAD * earlier.map(|sample| now.used.saturating_sub(sample.1.used)).max().unwrap_or(0)
    }
}
