//! The bytes that will be written to a volume and deleted from it, over the next year.

use super::trace::{DAY, float, whole};

/// Each point of a curve is this share further from now than the one before.
const STEP: f64 = 0.08;
/// The seconds from now to the second point.
const FIRST_STEP: f64 = 5.0;

/// Returns a time that is not before the first point after `time`.
pub(super) fn next_time(time: f64) -> f64 {
    (time + time * STEP).max(FIRST_STEP)
}

/// The totals from now until `time`.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Totals {
    pub(super) time: f64,
    pub(super) written: f64,
    pub(super) deleted: f64,
}

impl Totals {
    pub(super) fn at(time: f64) -> Self {
        Self { time, written: 0.0, deleted: 0.0 }
    }

    pub(super) fn growth(self) -> f64 {
        self.written - self.deleted
    }
}

/// The default is the curve of a volume that does not change.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct Curve(pub(super) Vec<Totals>);

// No total is NaN.
impl Eq for Curve {}

impl Curve {
    /// Returns a curve without changes. In the first day, its points are at most `max_step` seconds apart.
    pub(super) fn flat(max_step: f64) -> Self {
        let next = |time: &f64| Some(time + (time * STEP).min(if *time < DAY { max_step } else { f64::MAX }));
        let later = std::iter::successors(Some(FIRST_STEP), next).take_while(|time| *time < 365.0 * DAY);
        Self(std::iter::once(0.0).chain(later).map(Totals::at).collect())
    }

    /// Returns the curve of writes that nothing deletes.
    #[cfg(test)]
    pub(crate) fn steady(bytes_per_s: u64) -> Self {
        Self([0.0, 365.0 * DAY].map(|time| Totals { written: float(bytes_per_s) * time, ..Totals::at(time) }).into())
    }

    /// Returns the curve after `bytes` of the oldest records were deleted. Retention cannot delete those again.
    pub(crate) fn without_oldest(&self, bytes: u64) -> Self {
        Self(self.0.iter().map(|point| Totals { deleted: (point.deleted - float(bytes)).max(0.0), ..*point }).collect())
    }

    /// Returns the seconds until `free` bytes are used up.
    pub(crate) fn lasts(&self, free: u64) -> Option<u64> {
        let (a, b) = self.0.iter().zip(self.0.iter().skip(1)).find(|(_, b)| b.growth() > float(free))?;
        Some(whole(a.time + (b.time - a.time) * (float(free) - a.growth()) / (b.growth() - a.growth())))
    }

    /// Returns the most space that the next `seconds` need.
    pub(crate) fn need(&self, seconds: u64) -> u64 {
        whole(self.peak(0.0, float(seconds)))
    }

    /// Returns how many bytes of the oldest records must be deleted, so that `free` bytes hold `first` more and then
    /// the next `seconds`.
    pub(crate) fn shortage(&self, free: u64, first: u64, seconds: u64) -> u64 {
        let room = float(free) - float(first);
        let end = self.at(float(seconds));
        let points = self.0.iter().take_while(|point| point.time < end.time).chain([&end]);
        points.filter(|point| point.growth() > room).map(|point| whole(point.written - room)).max().unwrap_or(0)
    }

    /// Returns the highest growth between two times. It is negative while the usage is lower than now.
    pub(super) fn peak(&self, from: f64, to: f64) -> f64 {
        let between = self.0.iter().filter(|point| point.time >= from && point.time <= to);
        between.map(|point| point.growth()).fold(self.at(to).growth(), f64::max)
    }

    pub(super) fn at(&self, time: f64) -> Totals {
        let (before, after) = self.0.split_at(self.0.partition_point(|point| point.time <= time));
        let (Some(a), Some(b)) = (before.last(), after.first()) else {
            return before.last().copied().unwrap_or(Totals::at(time));
        };
        let between = |from: f64, to: f64| from + (to - from) * (time - a.time) / (b.time - a.time);
        Totals { time, written: between(a.written, b.written), deleted: between(a.deleted, b.deleted) }
    }
}
