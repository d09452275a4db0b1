//! Reads from a volume's curve where the volume is heading.

use super::curve::Curve;
use super::trace::{float, whole};

/// Usages that differ by less than this share of the volume are the same level.
const SAME_LEVEL: f64 = 0.02;
/// The view ends where rates that have not held long enough would add this share of the volume.
const MAX_DOUBT: f64 = 0.05;
/// At a level, retention deletes all but this share of the writes.
const MAX_KEPT: f64 = 0.1;

/// Where a volume is heading. A level is the used bytes at the peaks between two deletions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outlook {
    Full {
        seconds: u64,
    },
    /// It rises or falls to a level.
    LevelsOff {
        bytes: u64,
        seconds: u64,
    },
    /// It is still growing where the history ends to say anything.
    Grows {
        bytes: u64,
        seconds: u64,
    },
    Steady {
        bytes: u64,
    },
}

impl Outlook {
    pub(crate) fn full_in(self) -> Option<u64> {
        if let Self::Full { seconds } = self { Some(seconds) } else { None }
    }

    /// Returns the level, and the seconds until it is reached.
    pub(crate) fn level(self) -> Option<(u64, u64)> {
        match self {
            Self::LevelsOff { bytes, seconds } => Some((bytes, seconds)),
            Self::Steady { bytes } => Some((bytes, 0)),
            Self::Full { .. } | Self::Grows { .. } => None,
        }
    }
}

/// The usage of a volume over time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Forecast {
    pub(crate) used: u64,
    pub(crate) capacity: u64,
    pub(crate) outlook: Outlook,
    /// The curve as far as the history of each rate supports it.
    pub(crate) proved: Curve,
    /// The curve if all rates go on.
    pub(crate) sustained: Curve,
    /// The seconds for which the outlook holds.
    pub(crate) view_s: u64,
}

impl Forecast {
    pub(super) fn new(used: u64, capacity: u64, proved: Curve, sustained: Curve, view: f64) -> Self {
        let mut known = 0.0_f64;
        let free = float(capacity - used);
        let agreed = proved.0.iter().zip(&sustained.0).take_while(|(proved, sustained)| {
            known = known.max(proved.growth());
            sustained.growth() <= free.min(known + MAX_DOUBT * float(capacity))
        });
        let view = agreed.last().map_or(0.0, |pair| pair.0.time).min(view);
        let outlook = match proved.lasts(capacity - used) {
            Some(seconds) => Outlook::Full { seconds },
            None => outlook(&sustained, view, float(used), SAME_LEVEL * float(capacity)),
        };
        Self { used, capacity, outlook, proved, sustained, view_s: outlook.full_in().unwrap_or(whole(view)) }
    }

    /// Returns the used bytes at the end of the view.
    pub(crate) fn final_usage(&self) -> u64 {
        match self.outlook {
            Outlook::Full { .. } => self.capacity,
            Outlook::LevelsOff { bytes, .. } | Outlook::Grows { bytes, .. } | Outlook::Steady { bytes } => bytes,
        }
    }

    /// Returns `bytes` in percent of the volume, rounded up as in `df`.
    pub(crate) fn percent(&self, bytes: u64) -> u64 {
        u64::try_from((u128::from(bytes) * 100).div_ceil(self.capacity.max(1).into())).unwrap_or(u64::MAX)
    }

    /// Returns the highest usage in each of `count` equal parts of the next `seconds`, as far as the outlook holds.
    pub(crate) fn usage(&self, seconds: u64, count: u16) -> Vec<u64> {
        let curve = if self.outlook.full_in().is_some() { &self.proved } else { &self.sustained };
        let edge = |part: u16| float(seconds) * f64::from(part) / f64::from(count);
        let parts = (0..count).take_while(|part| self.outlook.level().is_some() || edge(*part) <= float(self.view_s));
        let usage = |part: u16| match self.outlook.level() {
            // The points of the curve are too far apart there to show each deletion.
            Some((level, reached)) if edge(part) >= float(reached) => level,
            _ => whole(float(self.used) + curve.peak(edge(part), edge(part + 1))).min(self.capacity),
        };
        parts.map(usage).collect()
    }
}

/// Returns the outlook of a volume that does not fill within `view` seconds.
fn outlook(curve: &Curve, view: f64, used: f64, same: f64) -> Outlook {
    let rise = curve.peak(view / 2.0, view) - curve.peak(view / 8.0, view / 2.0);
    let half = curve.at(view / 2.0);
    let end = curve.at(view);
    let level = curve.peak(view / 4.0, view);
    let bytes = whole(used + level);
    let kept = rise / (end.written - half.written).max(1.0);
    // A rise that is tiny beside the writes only shows that two points met the deletions differently.
    if kept > MAX_KEPT || rise > same && kept > MAX_KEPT / 10.0 {
        return Outlook::Grows { bytes, seconds: whole(view) };
    }
    if level.abs() <= same {
        return Outlook::Steady { bytes };
    }
    let reached = curve.0.iter().find(|point| (level - point.growth()) * level.signum() <= same / 2.0);
    Outlook::LevelsOff { bytes, seconds: whole(reached.map_or(view, |point| point.time)) }
}
