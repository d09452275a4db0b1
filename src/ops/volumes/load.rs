//! Measures the current load of the volumes for a command that runs once.

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::disk::VolumeSpace;
use crate::ops::broker::{Inspection, Presence};
use crate::ops::retention::read_logs_with_answers;
use crate::ops::{Context, DataOrigin, clock};
use crate::plan::volumes::{
    DirState, ExpectedDeletion, Forecast, LoadMeter, MIN_MEASURED_MS, VolumeReport, VolumeRow,
};
use crate::present::volumes::Load;

/// The number of intervals. One that holds a retention pass is left out of the rate.
const INTERVALS: u32 = 6;

/// Watches the volumes for a few seconds, unless the broker is stopped. Returns the load for each log dir.
pub(crate) fn measure_load(
    context: &Context,
    inspection: &Inspection,
    report: &VolumeReport,
) -> BTreeMap<PathBuf, Load> {
    let dirs = || report.rows.iter().map(|row| row.facts.dir.clone());
    if inspection.presence == Presence::Down {
        return dirs().map(|dir| (dir, Load::BrokerStopped)).collect();
    }
    if context.now_given || context.whose == DataOrigin::Demo {
        return BTreeMap::new();
    }
    let is_first = |row: &&VolumeRow| row.shares_with.is_none();
    let firsts = report.rows.iter().filter(is_first);
    let mut meters: Vec<_> = firsts.map(|row| (row, LoadMeter::default())).collect();
    let pause = Duration::from_millis(MIN_MEASURED_MS.unsigned_abs() + 100) / INTERVALS;
    for round in 0..=INTERVALS {
        std::thread::sleep(if round == 0 { Duration::ZERO } else { pause });
        for (row, meter) in &mut meters {
            if let Ok(space) = VolumeSpace::of(&row.facts.dir) {
                meter.note(clock::now(), space.total.saturating_sub(space.free_root));
            }
        }
    }
    // If the segments cannot be read, the forecast counts on no deletion.
    let host = LazyCell::new(|| {
        let read = read_logs_with_answers(context, inspection, (None, None), &|| true);
        let mut host = read.ok()?.host;
        host.now = clock::now();
        Some(host)
    });
    let mut loads = BTreeMap::new();
    for (first, meter) in meters {
        let rows = || report.on_volume_of(first);
        let served = rows().filter(|row| row.state <= DirState::Cordoned);
        let served: Vec<&Path> = served.map(|row| row.facts.dir.as_path()).collect();
        let expected = || {
            let host = host.as_ref();
            host.map_or_else(Vec::new, |host| ExpectedDeletion::all(host, &served))
        };
        let forecast: Option<Forecast> = (first.facts.space)
            .and_then(|space| meter.forecast(space.free_below(report.full_at), expected));
        if let Some(forecast) = forecast {
            loads.extend(rows().map(|row| (row.facts.dir.clone(), Load::Measured(forecast))));
        }
    }
    loads
}
