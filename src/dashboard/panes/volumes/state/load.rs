//! Keeps the newest projection of each volume (a `Pressure`): when it will be full, and what is filling it.
//!
//! Projections come from a *walk*, which counts all files and is slow. Between two walks, cheap *samples* of the free
//! space show when a projection is out of date. A projection `is_served` if Kafka was writing to the volume when it was
//! made.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use crate::plan::volumes::{
    GrowthSource, Pressure, SOON_SECONDS, SizeHistory, UsageCause, VolumeLoad, VolumeReport, VolumeRow, WINDOWS_MS,
};
use crate::terms::Timestamp;

/// A new walk is due after 1/N of the time until the volume is full.
const WALKS_UNTIL_FULL: u64 = 100;
/// The free space is compared with the projection over this many seconds.
const COMPARED_SECONDS: f64 = 10.0;
/// The longest time between two projections while replicas are copied to a volume or it is filling up.
const MAX_BUSY_PAUSE_SECONDS: u64 = 20;
/// A recorded trend is replayed as this many samples.
const TREND_SAMPLES: i64 = 4;
/// A projection this far in the future shows that the clock was set back.
const CLOCK_JUMP_MS: i64 = 60_000;

/// The samples and the projection of each volume.
#[derive(Debug, Clone, Default)]
pub(crate) struct VolumeProjections {
    /// The used bytes, by the first log dir of each volume.
    used_by_volume: BTreeMap<PathBuf, SizeHistory>,
    pressures: Vec<Pressure>,
    /// The topics that cause most of a volume's growth, or that write fastest to one that is filling up.
    pub(crate) growing_topics: BTreeSet<String>,
    /// The projections from the used bytes alone, for volumes whose segments are not known.
    provisional: Vec<Pressure>,
    /// Whether a walk is under way, and no projection of a running broker is known yet.
    pub(crate) awaits_first_projection: bool,
}

/// Returns the topic that causes most of the growth, or else the fastest one if the volume is full within an hour.
fn growing_topic(pressure: &Pressure) -> Option<&str> {
    let fastest = pressure.shares.first().filter(|share| share.next_hour > 0 && pressure.is_soon_full());
    pressure.flood().map(|(topic, _)| topic).or_else(|| fastest?.cause.topic())
}

impl VolumeProjections {
    pub(crate) fn on_walk_begun(&mut self) {
        self.awaits_first_projection = !self.pressures.iter().any(|pressure| pressure.is_served);
    }

    pub(crate) fn on_walked(&mut self, pressures: &[Pressure]) {
        self.awaits_first_projection = false;
        self.on_pressures(pressures);
    }

    /// Takes the projections of a walk or of a check of the host, unless newer ones are known.
    pub(crate) fn on_pressures(&mut self, pressures: &[Pressure]) {
        let newest = |all: &[Pressure]| all.iter().map(|pressure| pressure.at).max();
        if newest(pressures) >= newest(&self.pressures) {
            self.pressures = pressures.to_vec();
            self.growing_topics = pressures.iter().filter_map(growing_topic).map(str::to_owned).collect();
        }
    }

    /// Forgets the samples, because a stopped broker has no load.
    pub(crate) fn on_broker_stopped(&mut self) {
        self.used_by_volume.clear();
        self.provisional.clear();
    }

    /// Records the used space in `report` as a sample. A volume without a projection gets one from its samples alone.
    pub(crate) fn add_sample(&mut self, report: &VolumeReport) {
        // After the clock was set back, no later projection would count as newer.
        self.pressures.retain(|pressure| pressure.at.0.saturating_sub(report.at.0) < CLOCK_JUMP_MS);
        self.provisional.clear();
        for first in report.rows.iter().filter(|row| row.shares_with.is_none()) {
            let (dir, Some(space)) = (&first.facts.dir, first.facts.space) else { continue };
            let used = self.used_by_volume.entry(dir.clone()).or_default();
            used.record(report.at, space.used());
            if !self.pressures.iter().any(|pressure| pressure.has_dir(dir)) {
                let other_growth = vec![(UsageCause::Unexplained, used.trace())];
                let load = VolumeLoad { other_growth, ..VolumeLoad::new(vec![dir.clone()], space, report.at) };
                self.provisional.push(Pressure::assess(&load));
            }
        }
    }

    /// Works like `add_sample` for a recording. That holds only a growth rate, so earlier samples are made up from it.
    pub(crate) fn add_recorded_sample(&mut self, report: &VolumeReport) {
        self.used_by_volume.clear();
        for row in &report.rows {
            let trends = row.growth.iter().zip(WINDOWS_MS).filter_map(|(growth, ms)| Some(((*growth)?, ms)));
            let best_trend = trends.min_by_key(|(growth, _)| growth.source != GrowthSource::Samples);
            let Some(((growth, window_ms), space)) = best_trend.zip(row.facts.space) else { continue };
            let used = self.used_by_volume.entry(row.facts.dir.clone()).or_default();
            for age in (1..=TREND_SAMPLES).rev().map(|part| window_ms * part / TREND_SAMPLES) {
                let used_then = space.used().saturating_sub_signed(growth.bytes_per_s.saturating_mul(age) / 1000);
                used.record(Timestamp(report.at.0.saturating_sub(age)), used_then);
            }
        }
        self.add_sample(report);
    }

    /// Returns the newest projection for the volume of a log dir.
    pub(crate) fn pressure_of(&self, row: &VolumeRow) -> Option<&Pressure> {
        let dir = row.shares_with.as_ref().unwrap_or(&row.facts.dir);
        self.pressures.iter().chain(&self.provisional).find(|pressure| pressure.has_dir(dir))
    }

    /// Checks whether anything was being written at the last projection.
    pub(crate) fn has_writes(&self) -> bool {
        self.pressures.iter().any(|pressure| pressure.bytes_per_s() > 0)
    }

    /// Returns the seconds until the next walk is due, if the projection of any volume may change soon.
    pub(crate) fn seconds_until_walk(&self) -> Option<u64> {
        let is_running = !self.used_by_volume.is_empty();
        let is_from_stopped_broker = self.pressures.iter().map(|pressure| pressure.is_served).max() == Some(false);
        if is_running && is_from_stopped_broker {
            return Some(0);
        }
        let pause = |(dir, used): (&PathBuf, &SizeHistory)| {
            pause_for_volume(self.pressures.iter().find(|pressure| pressure.has_dir(dir))?, used)
        };
        self.used_by_volume.iter().filter_map(pause).min()
    }
}

/// Returns the seconds for which `pressure` stays good enough: a small part of the time that the volume may have left.
fn pause_for_volume(pressure: &Pressure, used: &SizeHistory) -> Option<u64> {
    let free = pressure.space.free;
    let measured_rate = used.rate(COMPARED_SECONDS);
    let is_faster_than_projected = measured_rate / 2 > pressure.bytes_per_s();
    let times_left = [
        if is_faster_than_projected { free.checked_div(measured_rate) } else { None },
        pressure.projection.lasts_under_new_writes(),
        pressure.forecast.sustained.seconds_until_full(free),
    ];
    let short_times = times_left.into_iter().flatten().filter(|seconds| *seconds <= SOON_SECONDS);
    let is_busy = pressure.incoming > 0 || pressure.time_left().is_some();
    short_times.map(|seconds| seconds / WALKS_UNTIL_FULL).chain(is_busy.then_some(MAX_BUSY_PAUSE_SECONDS)).min()
}
