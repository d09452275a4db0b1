//! Finds the volumes that the producers would fill again soon after a start or a cleanup.

use std::collections::BTreeSet;
use std::path::Path;

use super::space::space_needs;
use crate::engine::{PlanStore, read_standing_records};
use crate::format::file_name::DirName;
use crate::host::Host;
use crate::log::{FindingCode, Severity};
use crate::ops::Context;
use crate::ops::volumes::pressure::{pressure_on, pressures};
use crate::plan::PlanKind;
use crate::plan::budget::VolumeBudget;
use crate::plan::loss::{Cause, RecordState};
use crate::plan::preflight::{Problem, ProblemKind, SpaceNeed, StartupEffect, StartupFacts};
use crate::plan::volumes::Pressure;
use crate::present::cleanup::lasting::{lasts_sentence, producers};
use crate::present::text::bytes;
use crate::terms::{CommandLine, Timestamp};

/// From this usage on, in percent, a start needs care even if nothing grew before the stop.
const ALMOST_FULL: u64 = 99;
/// A cleanup belongs to the current flood for a day, as the topic's growth does.
const RECENT_MS: i64 = 86_400_000;

/// Returns the budget of each volume, worst first.
pub(crate) fn budgets(host: &Host, facts: &StartupFacts) -> Vec<VolumeBudget> {
    let volumes = pressures(host.context(), host);
    let needs = std::cell::LazyCell::new(|| space_needs(host, facts));
    let budget = |pressure: &Pressure| {
        if pressure.is_served && !host.offline_dirs().any(|dir| pressure.holds(dir)) {
            VolumeBudget::of(pressure)
        } else {
            VolumeBudget::before_start(pressure, &needs)
        }
    };
    volumes.iter().filter(|volume| !volume.dirs.iter().all(|dir| host.is_foreign_dir(dir))).map(budget).collect()
}

/// Returns the budget of the volume of `dir`, which Kafka must load first.
pub(super) fn budget_on(context: &Context, host: &Host, needs: &[SpaceNeed], dir: &Path) -> VolumeBudget {
    let pressure = pressure_on(context, host, dir);
    pressure.map_or_default(|pressure| VolumeBudget::before_start(&pressure, needs))
}

/// Returns a warning for each such volume of a stopped broker.
pub(crate) fn refill_problems(host: &Host, facts: &StartupFacts, volumes: &[Pressure]) -> Vec<Problem> {
    let is_almost_full = |volume: &Pressure| volume.space.used_percent() >= ALMOST_FULL;
    // Retention keeps up with the writes to the other volumes.
    let filling = volumes
        .iter()
        .filter(|volume| host.presence.is_down() && (volume.fastest().is_some() || is_almost_full(volume)));
    let problem = |pressure: &Pressure| {
        let needs = space_needs(host, facts);
        // A volume that is too full for the start has a problem of its own.
        let mut full = needs.iter().filter_map(|need| need.problem(facts)?.dir);
        if full.any(|dir| pressure.holds(&dir)) {
            return None;
        }
        let budget = VolumeBudget::before_start(pressure, &needs);
        let limit =
            format!("Once the broker runs and they write again, {} proposes a lasting fix.", CommandLine::status());
        let who = producers(budget.growing_topic());
        let lasts = lasts_sentence(&budget, 0);
        let (text, next) = match lasts {
            Some(text) if budget.is_short(0) => (text, format!("Slow or stop {who}. {limit}")),
            Some(text) if budget.growing_topic().is_some() && budget.fills_within_goal() => {
                (text, format!("Nothing keeps {who} from filling it. {limit}"))
            }
            _ if is_almost_full(pressure) => (
                format!("Only {} is free.", bytes(pressure.space.free)),
                format!("Enlarge the volume, or free space with {}.", CommandLine::cleanup()),
            ),
            _ => return None,
        };
        let problem = Problem::new(FindingCode::SpaceStillMissing, StartupEffect::Nothing, text)
            .dir(pressure.dirs.first()?)
            .severity(Severity::Warning)
            .next(next);
        Some(Problem { kind: ProblemKind::Refills, ..problem })
    };
    filling.filter_map(problem).collect()
}

/// Returns the topics that a recent cleanup took unexpired records of, by the audit log.
pub(crate) fn cleaned_up_topics(context: &Context, host: &Host) -> BTreeSet<String> {
    let Some(state_dir) = context.settings.state_dir.as_ref().map(|dir| &dir.value) else {
        return BTreeSet::new();
    };
    let since = Timestamp(context.now.0.saturating_sub(RECENT_MS)).rfc3339();
    let is_cleanup = |hash: &str| {
        PlanStore::new(state_dir).find(hash).is_ok_and(|stored| {
            let mut dirs = stored.plan.log_dirs.iter();
            stored.plan.act == PlanKind::CleanUp && dirs.any(|dir| host.log_dirs.contains(&dir.path))
        })
    };
    let cluster = host.identity.cluster_id.as_deref();
    let records = read_standing_records(state_dir, cluster).unwrap_or_default();
    let mut topics = BTreeSet::new();
    for record in records.iter().filter(|record| record.entry.at >= since) {
        let is_here = std::cell::LazyCell::new(|| record.entry.plan.as_deref().is_some_and(is_cleanup));
        let lost = record.loss_account.iter().flat_map(|account| &account.entries);
        // On a running cluster, a cleanup is a lower retention or a deletion of records.
        let taken = lost.filter(|entry| {
            entry.cause == Cause::Plan && entry.state == RecordState::Valid && (entry.on_all_replicas || *is_here)
        });
        topics.extend(taken.filter_map(|entry| Some(DirName::parse(&entry.partition).partition()?.topic.clone())));
    }
    topics
}
