//! What scans, jobs and plans say.

use std::sync::Arc;

use crate::app::action::PaneId;
use crate::app::confirm::PlanSummary;
use crate::app::effect::{Effect, PlanRequest, Scope, Target};
use crate::app::event::{Event, Level, Verified};
use crate::app::facts::Presence;
use crate::app::lines::short_hash;
use crate::app::situation::evidence;
use crate::app::start_verdict::{Evidence, StartVerdict};
use crate::app::state::{Beside, Ended, Overlay, Pending, ShownPlan, State, Work, WorkKind};
use crate::app::text;
use crate::engine::{JobEvent, JobOutcome, LogState};
use crate::log::Severity;
use crate::plan::{OnLoss, PlanAct, RecoveryPlan};
use crate::terms::Timestamp;

use super::{acts, tell, volumes};

/// Takes what a scan, a job or a plan says.
pub(super) fn on_event(state: &mut State, event: Event, effects: &mut Vec<Effect>) {
    match event {
        Event::WorkStarted { kind, at } => started(state, kind, at),
        Event::JobKilled(killed) => {
            let text = format!(
                "job {} was killed in the middle; krescue jobs says how to go on",
                killed.job
            );
            tell(state, effects, Level::Warn, &text);
            state.world.killed = Some(killed);
        }
        Event::Progress { progress, at } => {
            state.world.logs.on_progress(&progress.dirs);
            if let Some(work) = state.world.work.as_mut().filter(|work| work.runs()) {
                work.on_progress(progress, at);
            }
        }
        Event::Work(event) => on_work(state, &event, effects),
        Event::Planned {
            plan,
            hash,
            request,
            unstored,
            at,
        } => {
            finish_scan(state);
            let is_down = matches!(state.world.presence(), Some(Presence::Down) | None);
            if request.scope == Scope::All {
                state.world.logs.on_full_scan(&plan, at, is_down);
                relist_if_needed(state, &plan, effects);
            } else {
                state.world.logs.on_preview(&plan);
            }
            let text = describe(&plan, &hash);
            effects.push(Effect::Log {
                target: Target::Krescue,
                level: Level::Note,
                text,
            });
            state
                .view
                .overlays
                .retain(|overlay| !matches!(overlay, Overlay::Plan(dialog) if dialog.hash != hash));
            state.world.plan = Some(ShownPlan {
                sum: PlanSummary::of(&plan),
                plan,
                hash,
                request,
                unstored,
                beside: if is_down {
                    Beside::Nobody
                } else {
                    Beside::LiveBroker
                },
                made: at,
                applied: false,
            });
            state.view.table.touch();
            if std::mem::take(&mut state.view.pending) == Pending::ShowPlan {
                acts::show_plan(state, effects);
            }
        }
        Event::Verified(verified) => {
            finish_scan(state);
            let (level, text) = verified_line(verified);
            tell(state, effects, level, &text);
        }
        Event::Preflight(counts) => {
            finish_scan(state);
            let (level, text) = preflight_line(counts, evidence(&state.world));
            tell(state, effects, level, &text);
        }
        Event::PlanFailed(cause) => {
            finish_scan(state);
            state.view.pending = Pending::Nothing;
            tell(state, effects, Level::Error, &cause);
        }
        Event::PlanCancelled => {
            finish_scan(state);
            state.view.pending = Pending::Nothing;
            tell(
                state,
                effects,
                Level::Note,
                "it was ended; nothing was changed",
            );
        }
        Event::ApplyFailed(cause) => {
            if let Some(shown) = &mut state.world.plan {
                shown.applied = false;
            }
            tell(state, effects, Level::Error, &cause);
        }
        _ => {}
    }
}

/// Takes a job that was found running, with the plan that it carries out.
pub(super) fn found(
    state: &mut State,
    (kind, plan, hash): (WorkKind, Arc<RecoveryPlan>, String),
    at: Timestamp,
) {
    let is_cleanup = plan.act == PlanAct::CleanUp;
    let request = PlanRequest {
        hand_over: plan.hand_over,
        undoes: plan.undoes.clone(),
        ..PlanRequest::default()
    };
    state.world.plan = Some(ShownPlan {
        sum: PlanSummary::of(&plan),
        plan,
        hash,
        request,
        unstored: None,
        beside: Beside::Nobody,
        made: at,
        applied: true,
    });
    started(state, kind, at);
    state.view.pane = if is_cleanup {
        PaneId::Volumes
    } else {
        PaneId::Recovery
    };
}

fn started(state: &mut State, kind: WorkKind, at: Timestamp) {
    match &kind {
        WorkKind::Scan | WorkKind::Verify => state.world.logs.on_scan_started(),
        WorkKind::Preflight => {}
        WorkKind::Apply { plan, .. } => {
            let world = &mut state.world;
            world.killed = None;
            match world.plan.as_ref().filter(|shown| shown.hash == *plan) {
                Some(shown) => world.logs.on_job_started(&shown.plan),
                None => world.logs.on_apply_started(),
            }
        }
    }
    state.world.work = Some(Work::new(kind, at));
    state.view.table.touch();
}

/// Runs the preflight rules again if some of their findings are still shown after a full scan, which cannot renew them.
fn relist_if_needed(state: &State, plan: &RecoveryPlan, effects: &mut Vec<Effect>) {
    let shown: usize = state
        .world
        .logs
        .dirs
        .iter()
        .map(|dir| dir.findings.len())
        .sum();
    let planned: usize = plan.log_dirs.iter().map(|dir| dir.findings.len()).sum();
    if plan.undoes.is_none() && shown > planned {
        effects.push(Effect::List);
    }
}

/// Notes the rate at which batches were read, which tells how long a boot would take.
fn finish_scan(state: &mut State) {
    state.world.logs.on_scan_ended();
    state.view.table.touch();
    let now = state.now;
    if let Some(work) = state.world.work.as_mut().filter(|work| !work.is_apply()) {
        work.outcome.get_or_insert(JobOutcome::Done);
        work.at = now;
        let (done, _) = work.progress.bytes();
        if done > 0 {
            state.world.measured_rate = work.mean_rate().or(state.world.measured_rate);
        }
    }
}

fn on_work(state: &mut State, event: &JobEvent, effects: &mut Vec<Effect>) {
    if state.world.logs.on_event(event) {
        state.view.table.touch();
    }
    if let Some((level, text)) = line(event) {
        let target = match event {
            JobEvent::Finding { .. } => Target::Finding,
            _ => Target::Job,
        };
        effects.push(Effect::Log {
            target,
            level,
            text,
        });
    }
    let JobEvent::Ended { outcome } = event else {
        return;
    };
    let now = state.now;
    let Some(work) = state.world.work.as_mut().filter(|work| work.is_apply()) else {
        return;
    };
    work.outcome = Some(outcome.clone());
    work.at = now;
    let WorkKind::Apply { job, plan } = work.kind.clone() else {
        return;
    };
    let carried_out = state.world.plan.as_ref().filter(|shown| shown.hash == plan);
    let carried_out_act = carried_out.map(|shown| shown.plan.act);
    state.world.ended = Some(Ended {
        job,
        outcome: outcome.clone(),
        did: carried_out.map(|shown| shown.sum),
        hand_over: carried_out.map(|shown| shown.plan.hand_over),
        quarantine: carried_out.and_then(|shown| shown.plan.quarantine.clone()),
        at: now,
    });
    let was_refused = matches!(outcome, JobOutcome::Refused { .. });
    state.world.logs.on_job_ended(was_refused);
    state.view.table.touch();
    let (level, text) = outcome_line(outcome);
    tell(state, effects, level, &text);
    if state.view.pending == Pending::Quit {
        effects.push(Effect::Quit);
        return;
    }
    if was_refused {
        if let Some(shown) = &mut state.world.plan {
            shown.applied = false;
        }
        return;
    }
    // What a boot would do now is looked at anew, so that nobody has to believe it.
    effects.push(Effect::List);
    volumes::read(state, effects);
    let was_cleanup = carried_out_act == Some(PlanAct::CleanUp);
    if !matches!(outcome, JobOutcome::Failed { .. }) && !was_cleanup {
        let shown = state.world.plan.as_ref();
        let shown = shown.filter(|shown| shown.plan.undoes.is_none());
        let hand_over = shown.map(|shown| shown.plan.hand_over);
        effects.push(Effect::Plan(PlanRequest {
            scope: Scope::All,
            on_loss: OnLoss::Ask,
            hand_over: hand_over.unwrap_or(state.view.hand_over.0),
            truncation: None,
            undoes: None,
            verifies: false,
        }));
    }
}

/// Returns how a job ended, as a sentence.
pub(super) fn outcome_line(outcome: &JobOutcome) -> (Level, String) {
    match outcome {
        JobOutcome::Done => (
            Level::Note,
            "done: each log reached its planned end".to_owned(),
        ),
        JobOutcome::DoneButLeft { left } => {
            let logs = text::plural(*left, "log stays as it was", "logs stay as they were");
            (Level::Warn, format!("done, but {logs}"))
        }
        JobOutcome::Refused { cause } => {
            (Level::Warn, format!("refused before any change: {cause}"))
        }
        JobOutcome::Stopped => (
            Level::Warn,
            "stopped as asked; a rerun goes on from here".to_owned(),
        ),
        JobOutcome::Failed { cause } => (
            Level::Error,
            format!("failed in the middle; a rerun goes on: {cause}"),
        ),
    }
}

fn line(event: &JobEvent) -> Option<(Level, String)> {
    match event {
        JobEvent::Finding {
            log_dir,
            dir_name,
            finding,
        } => {
            let level = match finding.severity {
                Severity::Routine => return None,
                Severity::Warning => Level::Note,
                Severity::Loss => Level::Warn,
                Severity::Fatal => Level::Error,
            };
            let dir = log_dir.join(dir_name.as_deref().unwrap_or_default());
            let file = finding.file.as_deref().unwrap_or_default();
            let place = dir.join(file).display().to_string();
            let at = finding
                .position
                .map_or_else(String::new, |at| format!(" at {at}"));
            Some((level, format!("{place}{at}: {}", finding.text)))
        }
        JobEvent::Step {
            dir_name,
            file,
            reason,
            ..
        } => Some((Level::Note, format!("{dir_name}/{file}: {reason}"))),
        JobEvent::Note { text } => Some((Level::Note, text.clone())),
        JobEvent::Log {
            dir_name,
            state: LogState::Left,
            ..
        } => Some((Level::Note, format!("{dir_name} stays as it is"))),
        _ => None,
    }
}

fn verified_line(verified: Verified) -> (Level, String) {
    let logs = text::plural(verified.logs, "log", "logs");
    let bytes = text::bytes(verified.bytes);
    match verified.bad {
        0 => (
            Level::Note,
            format!("verified {logs}, {bytes}: nothing beyond routine"),
        ),
        bad => (
            Level::Error,
            format!("verified {logs}, {bytes}: {bad} with findings, in their rows"),
        ),
    }
}

/// Returns the verdict from the preflight rules' counts and from what scans have shown.
fn preflight_line([fatal, loss, warnings]: [u64; 3], scanned: Evidence) -> (Level, String) {
    let number = |count: u64| usize::try_from(count).unwrap_or(usize::MAX);
    let verdict = StartVerdict::of(Evidence {
        blockers: scanned.blockers.saturating_add(number(fatal + loss)),
        cautions: scanned.cautions.saturating_add(number(warnings)),
        ..scanned
    });
    let (level, reason) = if fatal > 0 {
        let problems = text::plural(fatal, "problem ends", "problems end");
        let text = format!("{problems} startup. :mend shows what can be repaired");
        (Level::Error, text)
    } else if verdict == StartVerdict::DoNotStart {
        (Level::Error, "startup would lose data".to_owned())
    } else if scanned.cautions > 0 {
        (Level::Warn, "some records stay damaged".to_owned())
    } else if warnings > 0 {
        (Level::Warn, text::plural(warnings, "warning", "warnings"))
    } else {
        let text = "no problems found, but only :scan checks the batches";
        (Level::Note, text.to_owned())
    };
    (level, format!("preflight: {}: {reason}", verdict.label()))
}

fn describe(plan: &RecoveryPlan, hash: &str) -> String {
    let sum = PlanSummary::of(plan);
    format!(
        "plan {} made: {} changed, {} cut, {} undecided",
        short_hash(hash),
        sum.changed,
        text::bytes(sum.cut_bytes),
        sum.asks
    )
}
