//! Finds the volumes that the producers would fill again soon after a start.

use std::path::Path;

use super::space::space_needs;
use crate::log::{FindingCode, Severity};
use crate::ops::Context;
use crate::ops::broker::Inspection;
use crate::ops::volumes::pressure::{pressure_on, pressures};
use crate::plan::cleanup::Inflow;
use crate::plan::preflight::{Problem, SpaceNeed, StartupEffect, StartupFacts};
use crate::plan::volumes::Pressure;
use crate::present::cleanup::lasting::{lasts_sentence, producers};
use crate::present::start_verdict::REFILLS;
use crate::present::text::bytes;

/// From this usage on, in percent, a start needs care even if nothing grew before the stop.
const ALMOST_FULL: u64 = 99;

/// Returns what will be written to the volume of `dir` after a start.
pub(crate) fn inflow_on(
    context: &Context,
    inspection: &Inspection,
    needs: &[SpaceNeed],
    dir: &Path,
) -> Inflow {
    pressure_on(context, inspection, dir).map_or_else(Inflow::default, |it| {
        after_start(&it, needs).among(&pressures(context, inspection))
    })
}

fn after_start(pressure: &Pressure, needs: &[SpaceNeed]) -> Inflow {
    let need = needs
        .iter()
        .find(|it| it.dirs.iter().any(|dir| pressure.holds(dir)));
    Inflow {
        startup: need.map_or(0, SpaceNeed::needed),
        free: need.map_or(pressure.space.free, |it| it.free),
        ..Inflow::of(pressure)
    }
}

/// Returns a warning for each such volume of a stopped broker.
pub(crate) fn refill_problems(
    inspection: &Inspection,
    facts: &StartupFacts,
    volumes: &[Pressure],
) -> Vec<Problem> {
    let is_almost_full = |it: &Pressure| it.space.used_percent() >= ALMOST_FULL;
    // Retention keeps up with the writes to the other volumes.
    let filling = volumes.iter().filter(|it| {
        inspection.presence.is_down() && (it.fastest().is_some() || is_almost_full(it))
    });
    let problem = |pressure: &Pressure| {
        let needs = space_needs(inspection, facts);
        // A volume that is too full for the start has a problem of its own.
        let mut full = needs.iter().filter_map(|it| it.problem(facts)?.dir);
        if full.any(|dir| pressure.holds(&dir)) {
            return None;
        }
        let inflow = after_start(pressure, &needs);
        let limit =
            "Once the broker runs and they write again, krescue status proposes a lasting fix.";
        let (who, lasts) = (producers(&inflow), lasts_sentence(&inflow, 0));
        let (text, next) = match lasts {
            Some(text) if inflow.is_short(0) => (text, format!("Slow or stop {who}. {limit}")),
            Some(text) if inflow.growing_topic().is_some() && inflow.fills_within_goal() => (
                text,
                format!("Nothing keeps {who} from filling it. {limit}"),
            ),
            _ if is_almost_full(pressure) => (
                format!("Only {} is free.", bytes(pressure.space.free)),
                "Enlarge the volume, or free space with krescue cleanup.".to_owned(),
            ),
            _ => return None,
        };
        let problem = Problem::new(FindingCode::SpaceStillMissing, StartupEffect::Nothing, text)
            .dir(pressure.dirs.first()?)
            .severity(Severity::Warning)
            .next(next);
        Some(Problem {
            rule: REFILLS,
            ..problem
        })
    };
    filling.filter_map(problem).collect()
}
