//! The current load and the forecast of each volume.

use std::collections::BTreeMap;
use std::path::Path;

use crate::plan::retention::HostRetention;
use crate::plan::volumes::{
    DirState, ExpectedDeletion, Forecast, LoadMeter, VolumeReport, VolumeRow,
};

/// A meter and its latest forecast for each volume.
#[derive(Debug, Clone, Default)]
pub(crate) struct Loads {
    by_volume: BTreeMap<String, (LoadMeter, Option<Forecast>)>,
}

impl Loads {
    /// Takes the space in `report` as a new reading.
    pub(crate) fn note(&mut self, report: &VolumeReport, host: Option<&HostRetention>) {
        for first in report.rows.iter().filter(|row| row.shares_with.is_none()) {
            let Some(volume) = &first.facts.volume else {
                continue;
            };
            let Some(space) = first.facts.space else {
                self.by_volume.remove(volume);
                continue;
            };
            let expected = || {
                let rows = report.on_volume_of(first);
                let served = rows.filter(|row| row.state <= DirState::Cordoned);
                let served: Vec<&Path> = served.map(|row| row.facts.dir.as_path()).collect();
                host.map_or_else(Vec::new, |host| ExpectedDeletion::all(host, &served))
            };
            let (meter, forecast) = self.by_volume.entry(volume.clone()).or_default();
            meter.note(report.at, space.used());
            *forecast = meter.forecast(space.free, expected);
        }
    }

    /// Returns the forecast for the volume of a log dir.
    pub(crate) fn of(&self, row: &VolumeRow) -> Option<Forecast> {
        self.by_volume.get(row.facts.volume.as_ref()?)?.1
    }
}
