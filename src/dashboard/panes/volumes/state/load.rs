//! Keeps the newest projection of each volume (a `Pressure`): when it will be full, and what is filling it.
//!
//! Projections come from a *walk*, which counts all files and is slow. Between two walks, cheap *samples* of the free
//! space show when a projection is out of date.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use crate::plan::volumes::{
    GrowthSource, Pressure, SOON_SECONDS, Sizes, UsageCause, VolumeLoad, VolumeReport, VolumeRow, WINDOWS_MS,
};
use crate::terms::Timestamp;

/// A new walk is due after 1/N of the time until the volume is full.
const RENEWALS: u64 = 100;
/// The free space is compared with the projection over this many seconds.
const COMPARED_SECONDS: f64 = 10.0;
/// The longest time between two projections while a copy or an alarm lasts, in seconds.
const MAX_BUSY_PAUSE: u64 = 20;
/// A recorded trend is replayed as this many samples.
const TREND_SAMPLES: i64 = 4;

/// The samples and the projection of each volume.
#[derive(Debug, Clone, Default)]
pub(crate) struct Loads {
    /// The used bytes, by the first log dir of each volume.
    used: BTreeMap<PathBuf, Sizes>,
    pressures: Vec<Pressure>,
    /// The topics that flood a volume, or that write fastest to one that is filling up.
    pub(crate) growing: BTreeSet<String>,
    /// The projections from the used bytes alone, for volumes whose segments are not known.
    provisional: Vec<Pressure>,
    /// Whether a walk is under way, and no projection of a running broker is known yet.
    pub(crate) is_awaited: bool,
}

fn growing_topic(pressure: &Pressure) -> Option<&str> {
    let fastest = pressure.shares.first().filter(|share| share.next_hour > 0 && pressure.is_soon_full());
    pressure.flood().map(|(topic, _)| topic).or_else(|| fastest?.cause.topic())
}

impl Loads {
    pub(crate) fn on_walk_begun(&mut self) {
        self.is_awaited = !self.pressures.iter().any(|pressure| pressure.is_served);
    }

    pub(crate) fn on_walked(&mut self, pressures: &[Pressure]) {
        self.is_awaited = false;
        self.on_pressures(pressures);
    }

    /// Takes the projections of a walk or of a check, unless newer ones are known.
    pub(crate) fn on_pressures(&mut self, pressures: &[Pressure]) {
        let time = |all: &[Pressure]| all.iter().map(|pressure| pressure.at).max();
        if time(pressures) >= time(&self.pressures) {
            self.pressures = pressures.to_vec();
            self.growing = pressures.iter().filter_map(growing_topic).map(str::to_owned).collect();
        }
    }

    /// Forgets the samples, because a stopped broker has no load.
    pub(crate) fn on_stopped(&mut self) {
        self.used.clear();
        self.provisional.clear();
    }

    /// Records the used space in `report` as a sample. A volume without a projection gets one from its samples alone.
    pub(crate) fn note(&mut self, report: &VolumeReport) {
        // After the clock was set back, no later projection would count as newer.
        self.pressures.retain(|pressure| pressure.at.0.saturating_sub(report.at.0) < 60_000);
        self.provisional.clear();
        for first in report.rows.iter().filter(|row| row.shares_with.is_none()) {
            let (dir, Some(space)) = (&first.facts.dir, first.facts.space) else { continue };
            let used = self.used.entry(dir.clone()).or_default();
            used.note(report.at, space.used());
            if !self.pressures.iter().any(|pressure| pressure.holds(dir)) {
                let others = vec![(UsageCause::Unexplained, used.trace())];
                self.provisional
                    .push(Pressure::of(&VolumeLoad { others, ..VolumeLoad::new(vec![dir.clone()], space, report.at) }));
            }
        }
    }

    /// Does the same as `note` for a recording. That holds only a growth rate, so earlier samples are made up from it.
    pub(crate) fn note_recorded(&mut self, report: &VolumeReport) {
        self.used.clear();
        for row in &report.rows {
            let trends = row.growth.iter().zip(WINDOWS_MS).filter_map(|(growth, ms)| Some(((*growth)?, ms)));
            let trend = trends.min_by_key(|trend| trend.0.source != GrowthSource::Samples);
            let Some(((growth, ms), space)) = trend.zip(row.facts.space) else { continue };
            for age in (1..=TREND_SAMPLES).rev().map(|part| ms * part / TREND_SAMPLES) {
                let then = space.used().saturating_sub_signed(growth.bytes_per_s.saturating_mul(age) / 1000);
                self.used
                    .entry(row.facts.dir.clone())
                    .or_default()
                    .note(Timestamp(report.at.0.saturating_sub(age)), then);
            }
        }
        self.note(report);
    }

    /// Returns the newest projection for the volume of a log dir.
    pub(crate) fn of(&self, row: &VolumeRow) -> Option<&Pressure> {
        let dir = row.shares_with.as_ref().unwrap_or(&row.facts.dir);
        self.pressures.iter().chain(&self.provisional).find(|pressure| pressure.holds(dir))
    }

    /// Checks whether anything was being written at the last projection.
    pub(crate) fn has_writes(&self) -> bool {
        self.pressures.iter().any(|pressure| pressure.bytes_per_s() > 0)
    }

    /// Returns the seconds until the next walk is due, if a projection may change soon. That is a hundredth of the time
    /// that a volume may have left, and at most `MAX_BUSY_PAUSE` during a copy or an alarm.
    pub(crate) fn renewal_pause(&self) -> Option<u64> {
        let pause = |(dir, used): (&PathBuf, &Sizes)| {
            let known = self.pressures.iter().find(|pressure| pressure.holds(dir))?;
            let free = known.space.free;
            let rate = used.rate(COMPARED_SECONDS);
            // The time until full at the measured rate, if that is over twice the rate that the projection assumed.
            let unexpected = if rate / 2 > known.bytes_per_s() { free.checked_div(rate) } else { None };
            let times = [unexpected, known.projection.lasts_under_new_writes(), known.forecast.sustained.lasts(free)];
            let pauses = times
                .into_iter()
                .flatten()
                .filter(|seconds| *seconds <= SOON_SECONDS)
                .map(|seconds| seconds / RENEWALS);
            let is_busy = known.incoming > 0 || known.time_left().is_some();
            pauses.chain(is_busy.then_some(MAX_BUSY_PAUSE)).min()
        };
        // Walk at once if the broker is running but all projections were made while it was stopped (not `is_served`).
        let has_started =
            !self.used.is_empty() && self.pressures.iter().map(|pressure| pressure.is_served).max() == Some(false);
        self.used.iter().filter_map(pause).chain(has_started.then_some(0)).min()
    }
}
