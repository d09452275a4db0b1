//! The verdict on a stopped broker in a recording, which holds no report.
//!
//! The rows of the partitions stand in for a scan, and the listing for the preflight rules.

use super::stopped::{of_disk, progress};
use super::wording::{dir_label, sentence};
use super::{HostVerdict, starting};
use crate::check::label::Label;
use crate::check::report::{BrokerState, HostReport, Stage};
use crate::check::step::StepKind;
use crate::check::verdict::{START_SOURCES, StartVerdict};
use crate::check::{CheckFacts, judge};
use crate::dashboard::action::PaneId;
use crate::dashboard::state::State;
use crate::dashboard::state::logs::Logs;
use crate::dashboard::state::world::World;
use crate::plan::preflight::{CheckSource, CheckSources, Problem, SourceState};
use crate::present::start_verdict::disk_damage_text;
use crate::present::text::bytes;

/// Judges the rows as `preflight` judges a scan.
pub(crate) fn report(logs: &Logs) -> HostReport {
    let mut problems = Vec::new();
    if !logs.is_listing_outdated() {
        for dir in &logs.dirs {
            problems.extend(dir.findings.iter().map(|finding| Problem::of_finding(finding, Some(&dir.path))));
        }
    }
    problems.extend(logs.row_problems(&problems));
    let unread = SourceState::missing("The check has not covered every partition.", "");
    let facts = CheckFacts {
        stage: Stage::Complete,
        broker: BrokerState::Stopped,
        by_rules: problems,
        sources: CheckSources::read(START_SOURCES).with(CheckSource::Batches, unread),
        ..CheckFacts::default()
    };
    judge(&facts, None)
}

/// The report covers neither the volumes nor the failed startups, so each of them can decide the verdict.
pub(super) fn verdict(state: &State) -> HostVerdict {
    let verdict = of_rows(state);
    match starting::failure(state) {
        Some((label, reason)) if !verdict.is(Label::DO_NOT_START) => {
            HostVerdict::new(label, reason).with_step(state, &StepKind::CheckAgain { has_cause: true }.into())
        }
        _ => starting::with_failures(state, verdict),
    }
}

fn of_rows(state: &State) -> HostVerdict {
    let logs = &state.shown().logs;
    if logs.start_verdict() == Some(StartVerdict::DoNotStart) {
        return of_disk(state);
    }
    if let Some(reason) = full_volume(state.shown()) {
        return HostVerdict::new(Label::DO_NOT_START, reason)
            .with_step(state, &StepKind::FreeSpace { is_served: false }.into());
    }
    if progress(state).is_some() || logs.dirs.is_empty() {
        return of_disk(state);
    }
    let damage = logs.damage_in_rows().map(|damage| sentence(&disk_damage_text(damage)));
    let reason = damage.unwrap_or_else(|| "A recording holds no complete check of the host.".to_owned());
    let step = if state.view.pane == PaneId::Recovery { "" } else { "press 2 to see what was recorded." };
    HostVerdict::new(Label::START_WITH_CARE, reason).with_words(step, Some(PaneId::Recovery.digit()))
}

/// Without the preflight rules, the measured space decides.
fn full_volume(world: &World) -> Option<String> {
    let row = world.volumes.as_ref()?.report.rows.iter().find(|row| row.is_exhausted())?;
    let free = row.facts.space.map_or_default(|space| format!(" ({} free)", bytes(space.free)));
    Some(format!("{} is full{free}. Kafka needs free space to start.", dir_label(world, &row.facts.dir)))
}
