//! Handles the events of scans, plans and jobs.

mod messages;

use std::sync::Arc;

use super::common::notify;
use super::operations;
use crate::dashboard::action::PaneId;
use crate::dashboard::effect::{Effect, Effects, Target};
use crate::dashboard::event::Event;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::{retention, route};
use crate::dashboard::panes::volumes;
use crate::dashboard::state::State;
use crate::dashboard::state::notice::Level;
use crate::dashboard::state::plan_request::Scope;
use crate::dashboard::state::view::Pending;
use crate::dashboard::state::work::{Work, WorkKind};
use crate::dashboard::state::world::{BrokerActivity, FinishedJob, ShownPlan};
use crate::dashboard::verdict::wording::sentence;
use crate::engine::{JobEvent, JobOutcome};
use crate::plan::loss::Count;
use crate::plan::{PlanKind, RecoveryPlan};
use crate::present::command_line::short_hash;
use crate::present::confirm::PlanSummary;
use crate::present::facts::Presence;
use crate::present::offline::reached_hand_over;
use crate::terms::Timestamp;

const LIMIT_WAITS: &str = "krescue sends the limit once the broker answers, and asks first if it deletes more.";

/// Handles an event of a scan, a plan or a job.
pub(super) fn on_event(state: &mut State, event: Event, effects: &mut Effects) {
    match event {
        Event::WorkStarted { kind, at } => on_started(state, kind, at),
        Event::JobFound { kind, plan, hash, at } => {
            adopt_plan(state, plan, hash, at);
            on_started(state, kind, at);
        }
        Event::JobKilled(killed) => {
            let text = format!("Job {} was killed before it finished. Run krescue jobs for details.", killed.job);
            notify(state, effects, Level::Warn, &text);
            state.world.killed = Some(killed);
        }
        Event::Progress { progress, at } => {
            state.world.logs.on_progress(&progress.dirs);
            if let Some(work) = state.world.work.as_mut().filter(|work| work.runs()) {
                work.on_progress(progress, at);
                state.world.logs.measure(work);
            }
        }
        Event::Work(event) => on_job_event(state, &event, effects),
        Event::Planned { plan, hash, request, unstored, at } => {
            let shown = ShownPlan {
                sum: PlanSummary::of(&plan),
                plan,
                hash,
                request,
                unstored,
                beside: match state.world.presence() {
                    Some(Presence::Down) | None => BrokerActivity::Nobody,
                    Some(_) => BrokerActivity::LiveBroker,
                },
                made: at,
                applied: false,
            };
            on_planned(state, shown, effects);
        }
        Event::Verified(verified) => {
            finish_request(state);
            let (level, text) = messages::verified(verified);
            notify(state, effects, level, &text);
        }
        Event::Preflight(counts) => {
            finish_request(state);
            let (level, text) = messages::preflight(counts);
            notify(state, effects, level, &text);
        }
        Event::PlanFailed(cause) => {
            finish_request(state);
            state.view.pending = Pending::Nothing;
            let text = sentence(&cause);
            notify(state, effects, Level::Error, &text);
            retention::update::on_plan_failed(state, &text);
        }
        Event::PlanCancelled => {
            finish_request(state);
            state.view.pending = Pending::Nothing;
            notify(state, effects, Level::Note, "Stopped. Nothing was changed.");
        }
        Event::ApplyFailed(cause) => {
            state.world.logs.set_at_gate(false);
            if let Some(shown) = &mut state.world.plan {
                shown.applied = false;
            }
            if let Some(hash) = state.world.plan.as_ref().map(|shown| shown.hash.clone()) {
                route::run::on_applied(state, &hash, Some(&cause), effects);
            }
            let text = format!("The plan was not applied. {}", sentence(&cause));
            notify(state, effects, Level::Error, &text);
        }
        _ => {}
    }
}

fn on_planned(state: &mut State, shown: ShownPlan, effects: &mut Effects) {
    finish_request(state);
    let logs = &mut state.world.logs;
    if shown.request.scope == Scope::All {
        logs.on_full_scan(&shown.plan, shown.made, shown.beside == BrokerActivity::Nobody);
    } else {
        logs.on_preview(&shown.plan);
    }
    effects.push(Effect::Log {
        target: Target::Krescue,
        level: Level::Note,
        text: messages::planned(short_hash(&shown.hash), &shown.sum),
    });
    let is_other_plan = |overlay: &Overlay| matches!(overlay, Overlay::Plan(dialog) if dialog.hash != shown.hash && dialog.live().is_none());
    state.view.overlays.retain(|overlay| !is_other_plan(overlay));
    state.world.plan = Some(shown);
    state.view.table.touch();
    if state.view.pending == Pending::ShowPlan {
        state.view.pending = Pending::Nothing;
        operations::show_plan(state, effects);
    }
}

/// Takes the plan of a job that was already running when the dashboard opened.
fn adopt_plan(state: &mut State, plan: Arc<RecoveryPlan>, hash: String, at: Timestamp) {
    state.view.pane = match plan.act {
        PlanKind::CleanUp => PaneId::Volumes,
        _ => PaneId::Recovery,
    };
    state.world.plan = Some(ShownPlan::applied(plan, hash, at));
}

fn on_started(state: &mut State, kind: WorkKind, at: Timestamp) {
    let world = &mut state.world;
    world.logs.stop_check();
    match &kind {
        WorkKind::Scan | WorkKind::Verify => world.logs.on_scan_started(),
        WorkKind::Preflight => {}
        WorkKind::Apply { plan, .. } => {
            world.killed = None;
            world.logs.set_at_gate(false);
            match world.plan.as_ref().filter(|shown| shown.hash == *plan) {
                Some(shown) => world.logs.on_job_started(&shown.plan),
                None => world.logs.on_apply_started(),
            }
        }
    }
    world.work = Some(Work::new(kind, at));
    state.view.table.touch();
}

/// Ends the scan that the operator asked for. The automatic check continues if it is still running.
fn finish_request(state: &mut State) {
    state.world.logs.on_request_ended();
    if !state.world.logs.is_check_scanning() {
        finish_scan(state, JobOutcome::Done);
    }
}

/// Ends the running scan and keeps its read rate, from which the duration of a startup is estimated.
pub(super) fn finish_scan(state: &mut State, outcome: JobOutcome) {
    let world = &mut state.world;
    world.logs.restore_unfinished();
    state.view.table.touch();
    let scan = world.work.as_mut();
    if let Some(work) = scan.filter(|work| work.runs() && !work.is_apply()) {
        work.outcome = Some(outcome);
        work.at = state.now;
        if work.progress.bytes().0 > 0 {
            world.measured_rate = work.mean_rate().or(world.measured_rate);
        }
    }
}

fn on_job_event(state: &mut State, event: &JobEvent, effects: &mut Effects) {
    if state.world.logs.is_repeated(event) {
        return;
    }
    effects.extend(messages::log_line(&state.world.logs, event));
    if state.world.logs.on_event(event) {
        state.view.table.touch();
    }
    if let JobEvent::Ended { outcome } = event {
        on_job_ended(state, outcome, effects);
    }
}

fn on_job_ended(state: &mut State, outcome: &JobOutcome, effects: &mut Effects) {
    let Some(work) = state.world.work.as_mut() else {
        return;
    };
    let WorkKind::Apply { job, plan } = work.kind.clone() else {
        return;
    };
    work.outcome = Some(outcome.clone());
    work.at = state.now;
    let applied = state.world.plan.as_ref().filter(|shown| shown.hash == plan);
    let facts = applied.map(|shown| state.view.dialogs.facts_of(shown));
    let (level, mut text) =
        messages::job_ended(outcome, applied.zip(facts.as_ref().map(|facts| &facts.loss)), work.freed);
    if *outcome == JobOutcome::Done && applied.is_some_and(retention::text::tries_limits) {
        let is_sent = route::limits::of_plan(state).is_some_and(|wanted| wanted.is_sent);
        text = format!("{text} {}", if is_sent { LIMIT_WAITS } else { "The setting is unchanged." });
    }
    // The summary of a plan counts only valid records, and every screen gives the account's number.
    let lost =
        facts.as_ref().map(|facts| Count::total(facts.loss.deleted_by_plan())).filter(|count| count.number() > Some(0));
    state.world.logs.rates.deleted = lost;
    let did = applied.map(|shown| PlanSummary {
        lost_records: lost.and_then(Count::number).or(shown.sum.lost_records),
        ..shown.sum
    });
    if !matches!(outcome, JobOutcome::Refused { .. })
        && let Some(facts) = facts
    {
        let due = crate::present::account::reports_after(&facts.loss);
        state.view.due_reports.extend(due);
    }
    state.world.ended = Some(FinishedJob {
        job,
        outcome: outcome.clone(),
        did,
        hand_over: applied.map(|shown| reached_hand_over(&shown.plan)),
        quarantine: applied.and_then(|shown| shown.plan.backup_dir().map(Into::into)),
        at: state.now,
    });
    let was_refused = matches!(outcome, JobOutcome::Refused { .. });
    state.world.logs.on_job_ended(was_refused);
    state.view.table.touch();
    notify(state, effects, level, &text);
    route::run::on_job_ended(state, &plan, outcome, effects);
    if state.view.pending == Pending::Quit {
        effects.push(Effect::Quit);
        return;
    }
    // The listing starts the automatic check, so the next verdict rests on the disk and not on the plan.
    effects.push(Effect::List);
    if !was_refused {
        volumes::update::read(state, effects);
        effects.push(Effect::AskCluster);
    } else if let Some(shown) = &mut state.world.plan {
        shown.applied = false;
    }
}
