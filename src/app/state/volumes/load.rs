//! The current load and the forecast of each volume. A walk finds the causes, and the samples between walks follow the rate.

use std::collections::BTreeMap;

use crate::plan::volumes::{Forecast, LoadMeter, Pressure, SOON_SECONDS, VolumeReport, VolumeRow};
use crate::terms::Timestamp;

/// For this many ms a new load raises no alarm, so that a walk can show whether it is a copy that will fit.
const EXPLANATION_MS: i64 = 12_000;

#[derive(Debug, Clone, Default)]
struct Sampled {
    meter: LoadMeter,
    forecast: Option<Forecast>,
    /// Since when the volume fills much faster than the last walk explains.
    unexplained_since: Option<Timestamp>,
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
        self.needs_walk = pressures.iter().any(|it| it.copy_rate() > 0);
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
            let known = self.pressures.iter().find(|it| it.holds(&first.facts.dir));
            let walked = known.map(|it| it.forecast(space.free));
            let sampled = self.by_volume.entry(volume.clone()).or_default();
            if known.is_some_and(|it| it.copy_rate() > 0) {
                // Samples cannot tell a copy from writes that go on.
                *sampled = Sampled {
                    forecast: walked,
                    ..Sampled::default()
                };
                continue;
            }
            sampled.meter.note(report.at, space.used());
            let expected = || known.map_or_else(Vec::new, |it| it.deletions.clone());
            sampled.forecast = sampled.meter.forecast(space.free, expected);
            let is_unexplained = sampled.forecast.zip(walked).is_some_and(|(now, walked)| {
                now.full_in.is_some_and(|it| it <= SOON_SECONDS)
                    && now.bytes_per_s / 2 > walked.bytes_per_s
            });
            let before = sampled.unexplained_since;
            self.needs_walk |= is_unexplained && before.is_none();
            sampled.unexplained_since = is_unexplained.then(|| before.unwrap_or(report.at));
            if sampled
                .unexplained_since
                .is_some_and(|at| report.at.0 - at.0 < EXPLANATION_MS)
            {
                sampled.forecast = walked;
            }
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
            Some(known) => Pressure {
                space,
                ..known.clone()
            },
            None => Pressure::of(vec![dir.clone()], space, &[], None),
        })
    }
}
