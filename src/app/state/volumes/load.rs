//! The current load and the forecast of each volume. A walk finds the causes, and the samples between walks follow the rate.

use std::collections::BTreeMap;
use std::path::PathBuf;

use crate::plan::volumes::{Forecast, LoadMeter, Pressure, VolumeReport, VolumeRow};
use crate::terms::Timestamp;

/// For this many ms a new load raises no alarm, so that a walk can show whether it will fit.
const EXPLANATION_MS: i64 = 12_000;

#[derive(Debug, Clone, Default)]
struct Sampled {
    meter: LoadMeter,
    forecast: Option<Forecast>,
    /// A log dir on the volume, and the time and the free bytes of the last reading.
    last: Option<(PathBuf, Timestamp, u64)>,
    /// Since when the samples raise an alarm that no walk explains.
    unexplained_since: Option<Timestamp>,
}

impl Sampled {
    /// Sets the forecast from the samples and the last walk. Returns true if they have just begun to disagree.
    fn judge(&mut self, pressures: &[Pressure]) -> bool {
        let Some((ref dir, at, free)) = self.last else {
            return false;
        };
        let known = pressures.iter().find(|it| it.holds(dir));
        let walked = known.map(|it| it.forecast(free));
        if known.is_some_and(|it| it.copy_rate() > 0) {
            // Samples cannot tell a copy from writes that go on.
            *self = Self { forecast: walked, ..Self::default() };
            return false;
        }
        let expected = || known.map_or_else(Vec::new, |it| it.deletions.clone());
        let sampled = self.meter.forecast(free, expected);
        let is_unexplained = sampled.is_some_and(|now| {
            now.is_soon() && walked.is_none_or(|it| !it.is_soon() || now.bytes_per_s / 2 > it.bytes_per_s)
        });
        let before = self.unexplained_since;
        self.unexplained_since = is_unexplained.then(|| before.unwrap_or(at));
        let trusts_walk = self.unexplained_since.is_some_and(|since| {
            at.0 - since.0 < EXPLANATION_MS || known.is_some_and(|it| it.absorbs(&self.meter, free))
        });
        let is_paused = known.is_some_and(Pressure::fills_under_quota) && !sampled.is_some_and(Forecast::is_soon);
        self.forecast = if trusts_walk || is_paused { walked } else { sampled };
        is_unexplained && before.is_none() && known.is_some()
    }
}

/// The samples and the causes of each volume.
#[derive(Debug, Clone, Default)]
pub(crate) struct Loads {
    by_volume: BTreeMap<String, Sampled>,
    pressures: Vec<Pressure>,
    /// Whether the causes may have changed since the last walk.
    pub(crate) needs_walk: bool,
}

impl Loads {
    pub(crate) fn on_pressures(&mut self, pressures: Vec<Pressure>) {
        self.needs_walk = pressures.iter().any(|it| it.copy_rate() > 0 || it.fills_under_quota());
        for sampled in self.by_volume.values_mut() {
            self.needs_walk |= sampled.judge(&pressures);
        }
        self.pressures = pressures;
    }

    /// Forgets the samples, because a stopped broker has no load.
    pub(crate) fn on_stopped(&mut self) {
        self.by_volume.clear();
        self.needs_walk = false;
    }

    /// Takes the space in `report` as a new reading.
    pub(crate) fn note(&mut self, report: &VolumeReport) {
        for first in report.rows.iter().filter(|row| row.shares_with.is_none()) {
            let Some(volume) = &first.facts.volume else {
                continue;
            };
            let Some(space) = first.facts.space else {
                self.by_volume.remove(volume);
                continue;
            };
            let sampled = self.by_volume.entry(volume.clone()).or_default();
            sampled.meter.note(report.at, space.used());
            sampled.last = Some((first.facts.dir.clone(), report.at, space.free));
            self.needs_walk |= sampled.judge(&self.pressures);
        }
    }

    /// Returns the forecast for the volume of a log dir.
    pub(crate) fn of(&self, row: &VolumeRow) -> Option<Forecast> {
        self.by_volume.get(row.facts.volume.as_ref()?)?.forecast
    }

    /// Returns what the last walk found on the volume of a log dir, with the newest space.
    pub(crate) fn pressure(&self, row: &VolumeRow) -> Option<Pressure> {
        let (dir, space) = (&row.facts.dir, row.facts.space?);
        Some(match self.pressures.iter().find(|it| it.holds(dir)) {
            Some(known) => Pressure { space, ..without_old_rates(known, self.of(row).filter(|_| !row.is_exhausted())) },
            None => Pressure::of(vec![dir.clone()], space, &[], None),
        })
    }
}

/// Drops the rates of the causes if the time left comes from far slower or faster writes than the walk found, as after
/// a restart or in a new flood.
fn without_old_rates(walked: &Pressure, now: Option<Forecast>) -> Pressure {
    const MAX_FACTOR: u64 = 10;
    let differs = |rate: u64| rate.min(walked.bytes_per_s) < rate.max(walked.bytes_per_s) / MAX_FACTOR;
    let mut pressure = walked.clone();
    if now.is_some_and(|it| it.is_soon() && differs(it.bytes_per_s)) {
        for share in &mut pressure.shares {
            share.bytes_per_s = 0;
        }
    }
    pressure
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::volumes::{Cause, ReplicaLoad, SizeLimits, SpaceFacts};

    const FREE: u64 = 100 << 20;

    /// Returns a walk that found a topic which grows by 3 KiB/s up to `limit`.
    fn walk(limit: Option<u64>) -> Vec<Pressure> {
        let space = SpaceFacts { total: FREE, free: FREE, free_root: FREE, inodes: None, free_inodes: None };
        let replica = ReplicaLoad {
            bytes: 1,
            bytes_per_s: 3 << 10,
            limits: Some(SizeLimits { bytes: limit, ..SizeLimits::default() }),
            ..ReplicaLoad::new(Cause::Topic("bulk".to_owned()))
        };
        vec![Pressure::of(vec!["/d".into()], space, &[replica], Some(0))]
    }

    /// Returns the second of the first alarm in two minutes, and the samples until then.
    fn first_alarm(walk: &[Pressure], used: fn(u64) -> u64) -> (Option<u64>, Sampled) {
        let mut sampled = Sampled::default();
        let second = (0..120_u64).step_by(2).find(|second| {
            let at = Timestamp(second.cast_signed() * 1000);
            sampled.meter.note(at, used(*second));
            sampled.last = Some(("/d".into(), at, FREE - used(*second)));
            sampled.judge(walk);
            sampled.forecast.is_some_and(Forecast::is_soon)
        });
        (second, sampled)
    }

    #[test]
    fn a_rate_that_contradicts_the_time_left_is_dropped() {
        for (bytes_per_s, shown) in [(2 << 10, Some(3 << 10)), (100, None), (1 << 20, None)] {
            let now = Forecast { bytes_per_s, full_in: Some(3600) };
            let pressure = without_old_rates(&walk(None)[0], Some(now));
            assert_eq!(pressure.fastest().map(|it| it.bytes_per_s), shown);
        }
    }

    #[test]
    fn a_size_limit_absorbs_bursts_but_not_a_new_load() {
        let bursts = |second: u64| second.div_ceil(40) * (120 << 10);
        let bounded = walk(Some(34 << 20));
        assert_eq!(first_alarm(&bounded, bursts).0, None);
        assert_eq!(first_alarm(&walk(None), bursts).0, Some(4));
        assert_eq!(first_alarm(&bounded, |it| it << 19).0, Some(16));
    }

    #[test]
    fn a_pause_under_a_quota_keeps_the_alarm_until_a_walk_ends_it() {
        let throttled = |limit| {
            let mut all = walk(limit);
            all[0].is_throttled = true;
            all
        };
        let (second, idle) = first_alarm(&walk(None), |_| 0);
        assert_eq!(second, None);
        let mut loads = Loads::default();
        loads.by_volume.insert("v".to_owned(), idle);
        for (limit, fills) in [(None, true), (Some(34 << 20), false)] {
            loads.on_pressures(throttled(limit));
            assert_eq!(loads.by_volume["v"].forecast.unwrap().is_soon(), fills);
            assert_eq!(loads.needs_walk, fills);
        }
    }

    #[test]
    fn an_alarm_waits_for_the_first_walk_and_a_late_walk_ends_it() {
        let (second, sampled) = first_alarm(&[], |it| it * (3 << 10));
        assert_eq!(second, Some(16));
        let mut loads = Loads::default();
        loads.by_volume.insert("v".to_owned(), sampled);
        loads.on_pressures(walk(Some(34 << 20)));
        assert_eq!(loads.by_volume["v"].forecast.unwrap().full_in, None);
    }
}
