//! The verdict on a stopped broker where no check runs: in a recording, and in the event loop of another program.
//!
//! The rows of the partitions stand in for a scan, and the listing or the released events for the preflight rules.

use crate::check::denied::Denials;
use crate::check::label::Label;
use crate::check::report::{BrokerState, HostReport, Stage};
use crate::check::step::StepKind;
use crate::check::verdict::{START_SOURCES, StartVerdict};
use crate::check::{CheckFacts, Evidence, judge};
use crate::dashboard::action::PaneId;
use crate::dashboard::state::State;
use crate::dashboard::state::Subject;
use crate::dashboard::state::logs::Logs;
use crate::dashboard::state::world::World;
use crate::dashboard::verdict::stopped::{of_disk, progress};
use crate::dashboard::verdict::wording::{dir_label, sentence};
use crate::dashboard::verdict::{CheckStage, HostVerdict, jobs, starting};
use crate::plan::preflight::{CheckSource, CheckSources, Problem, SourceState};
use crate::present::start_verdict::disk_damage_text;
use crate::present::text::bytes;

/// Judges the rows as `preflight` judges a scan.
pub(crate) fn report(logs: &Logs) -> HostReport {
    let mut problems = match logs.rule_results() {
        Some(rules) => rules.problems.clone(),
        None if logs.is_listing_outdated() => Vec::new(),
        None => {
            let dirs = logs.dirs.iter();
            dirs.flat_map(|dir| dir.findings.iter().map(|it| Problem::of_finding(it, Some(&dir.path)))).collect()
        }
    };
    problems.extend(logs.row_problems(&problems));
    let is_broker_user = logs.rule_results().is_some_and(|rules| rules.is_broker_user);
    // The released events carry only the rows and the results of the rules. Their sender vouches for the rest.
    let mut sources = CheckSources::read(START_SOURCES);
    if !logs.is_checked() {
        let unread = SourceState::missing("The check has not covered every partition.", "");
        sources = sources.with(CheckSource::Batches, unread);
    }
    let facts = CheckFacts {
        stage: Stage::Complete,
        broker: BrokerState::Stopped,
        by_rules: problems,
        sources,
        evidence: Evidence { denials: Denials { is_broker_user, ..Denials::default() }, ..Evidence::default() },
        ..CheckFacts::default()
    };
    judge(&facts, None)
}

/// No report covers the volumes, the last job or the failed startups, so each of them can decide the verdict.
pub(crate) fn stopped(state: &State) -> HostVerdict {
    let verdict = jobs::with_last_job(state, after_job(state, of_rows(state)));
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
    let has_ended =
        progress(state).is_none() && !matches!(logs.check_stage(), CheckStage::Stopped | CheckStage::Failed(_));
    if state.setup.subject != Subject::Recording || !has_ended || logs.dirs.is_empty() {
        return of_disk(state);
    }
    let damage = logs.damage_in_rows().map(|it| sentence(&disk_damage_text(it)));
    let reason = damage.unwrap_or_else(|| "A recording holds no complete check of the host.".to_owned());
    let step = if state.view.pane == PaneId::Recovery { "" } else { "press 2 to see what was recorded." };
    HostVerdict::new(Label::START_WITH_CARE, reason).with_words(step, Some(PaneId::Recovery.digit()))
}

/// Without the preflight rules, the measured space decides.
fn full_volume(world: &World) -> Option<String> {
    let volumes = world.volumes.as_ref().filter(|_| world.logs.rule_results().is_none() && world.ended.is_none())?;
    let row = volumes.report.rows.iter().find(|row| row.is_exhausted())?;
    let free = row.facts.space.map(|space| format!(" ({} free)", bytes(space.free))).unwrap_or_default();
    Some(format!("{} is full{free}. Kafka needs free space to start.", dir_label(world, &row.facts.dir)))
}

fn after_job(state: &State, verdict: HostVerdict) -> HostVerdict {
    let world = state.shown();
    let Some(job) =
        jobs::unfinished(world).filter(|_| !verdict.is(Label::DO_NOT_START) && !verdict.is(Label::Checking))
    else {
        return verdict;
    };
    let label = if job.needs_check && !world.logs.is_checked() { Label::DO_NOT_START } else { Label::START_WITH_CARE };
    let verdict = verdict.with_label(label);
    if job.needs_command { verdict.with_words(jobs::SEE_JOBS, None) } else { verdict }
}
