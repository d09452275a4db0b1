//! Runs a confirmed *route*, the list of steps to a serving broker, and reports how the run has ended. An *outline* is
//! the route as it is shown, and the confirmed one is the *consent*. The broker is checked again after each step. A
//! *limit* is a new retention setting of a topic, which is stored as *pending* until a broker can receive it. A run
//! that `only_sets_limits` just sends the pending limits, and leaves all other steps to the operator.
//!
//! `crate::route::run` decides each step, and the event loop plans and applies it as it does for a key.

use std::sync::Arc;

use super::open::{open_route, request_preview_if_due};
use super::state::{ActiveRun, RouteEffect, RouteEvent, RoutePreview, RouteRunEnd, RunPhase, TakenStep};
use crate::check::health::diagnosis::Diagnosis;
use crate::check::report::{BrokerState, ReportStage};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::plan::open::start_verify;
use crate::dashboard::state::State;
use crate::dashboard::state::logs::VerifyScope;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::world::CurrentPlan;
use crate::dashboard::verdict::HostVerdict;
use crate::dashboard::verdict::wording::sentence;
use crate::engine::JobOutcome;
use crate::plan::{AdminFolder, PendingLimit, RunRecord};
use crate::present::route::limits_title;
use crate::present::service::ServiceAction;
use crate::present::text::capitalized;
use crate::route::next_step::NextStep;
use crate::route::outline::{Outline, OutlineStep, OutlineTask, StepCost};
use crate::route::run::{Consent, ConsentExcess, HaltReason, RouteRun, RunDecision, due_step};
use crate::terms::Timestamp;

/// The least pause between two checks of a running broker.
const RECHECK_MS: i64 = 3_000;
/// After a slow check, the pause is this many times its duration, so that the checks do not keep the broker busy.
const PAUSE_PER_CHECK: i64 = 3;
/// The code of the step that sends the pending limits.
const PENDING_LIMIT_CODE: &str = "pending_limit";
/// The code of the step that gives a compacted topic the settings which keep it small.
const KEEP_COMPACTED_CODE: &str = "keep_compacted";
/// The code of the step which says that a supervisor can start a stopped broker at any moment.
const MAY_START_CODE: &str = "broker_running";

/// Begins the run of the `outline` that the operator has just confirmed.
pub(super) fn start(state: &mut State, outline: Arc<Outline>, effects: &mut Effects) {
    let later_limits: Vec<PendingLimit> =
        outline.steps_after_start().flat_map(|step| step.cost.limits.clone()).collect();
    if !later_limits.is_empty() {
        effects.push(Effect::Route(RouteEffect::StoreLimits(later_limits)));
    }
    let titles: Vec<&str> = outline.listed_steps().map(|step| step.title.as_str()).collect();
    effects.push(Effect::log(NoticeLevel::Note, format!("The route was confirmed: {}.", titles.join("; "))));
    let route = &mut state.view.route;
    route.last_run_end = None;
    route.taken_steps.clear();
    route.run = Some(ActiveRun::new(Arc::clone(&outline)));
    route.outline = Some(outline);
    state.view.hint = None;
    effects.push(Effect::Route(RouteEffect::StayOpen));
    save_run(state, effects);
    advance(state, effects);
}

impl ActiveRun {
    pub(super) fn new(outline: Arc<Outline>) -> Self {
        Self { run: RouteRun::new(Consent::new(outline)), ..Self::default() }
    }

    /// Makes the next decision wait for a check that ends after `now`.
    fn await_check(&mut self, now: Timestamp) {
        self.phase = RunPhase::Checking;
        self.needs_check_after = Some(now);
        self.check_requested_at = Some(now);
    }

    /// Checks whether the pause after the last check is over. `checked_at` is when the newest one has ended.
    fn is_check_due(&self, checked_at: Option<Timestamp>, now: Timestamp) -> bool {
        let Some(requested) = self.check_requested_at else { return true };
        let Some(ended) = checked_at.filter(|ended| *ended > requested) else {
            return now.0 >= requested.0 + RECHECK_MS;
        };
        let capped_duration_ms = (ended.0 - requested.0).min(RECHECK_MS * 10);
        now.0 >= ended.0 + RECHECK_MS.max(capped_duration_ms * PAUSE_PER_CHECK)
    }

    /// Checks whether the broker was started by the run, or may have been by the operator at its request.
    fn has_reached_start(&self) -> bool {
        self.run.has_started() || self.awaited_step.as_ref().is_some_and(|step| step.task == OutlineTask::Start)
    }
}

/// Ends the run at the operator's request. A job that has begun is finished. Stored limits are dropped if krescue
/// proposed them, and stay if the operator chose them.
pub(super) fn stop(state: &mut State, effects: &mut Effects) {
    let limits = state.view.route.outline.iter().flat_map(|outline| outline.limits());
    let proposed: Vec<String> = limits.filter(|limit| limit.is_proposed).map(|limit| limit.topic.clone()).collect();
    effects.push(Effect::Route(RouteEffect::ForgetLimits(proposed)));
    end_run(state, RouteRunEnd::Stopped, effects);
}

/// Marks a run as finished if it had halted because a limit's loss was not counted, and the serving broker now needs no
/// step. That happens when another host has set the limit.
pub(crate) fn finish_if_limit_was_set(state: &mut State, effects: &mut Effects) {
    let report = state.world.logs.report();
    let is_serving =
        report.is_some_and(|report| report.broker == BrokerState::Running && report.stage == ReportStage::Complete);
    let route = &mut state.view.route;
    let awaits_limit = matches!(
        route.last_run_end,
        Some(RouteRunEnd::Halted(HaltReason::BeyondConsent(ConsentExcess::NotCounted(_))))
    );
    if is_serving && awaits_limit && route.current_outline().is_some_and(|outline| outline.steps.is_empty()) {
        route.last_run_end = Some(RouteRunEnd::Finished);
        effects.push(Effect::Route(RouteEffect::SaveRun(None)));
    }
}

/// Takes the next step if the run is between two. It is called at each tick, and does nothing while other work or a
/// form is open, or until a check has ended after the last step. A crash loop is stopped without such a check.
pub(crate) fn advance(state: &mut State, effects: &mut Effects) {
    let Some(active) = &state.view.route.run else { return };
    // The operator may be about to change something too.
    let may_change_host = |overlay: &Overlay| match overlay {
        Overlay::Route(_) => false,
        Overlay::Plan(_) | Overlay::QuitQuestion => true,
        other => other.is_form(),
    };
    let is_operator_busy = state.world.is_busy() || state.view.overlays.iter().any(may_change_host);
    if active.phase.step_in_progress().is_some() || is_operator_busy {
        return;
    }
    note_supervisor_restart(state, effects);
    let Some(active) = &state.view.route.run else { return };
    if active.run.awaits_supervisor(state.now) {
        // The failed starts before the supervisor's new one do not count as a crash loop.
        if !state.world.is_broker_running() {
            return;
        }
        state.world.logs.loop_watch.on_own_stop(state.now);
    } else if state.world.logs.crash_loop().is_some() || state.must_stop_broker() && !active.has_reached_start() {
        if !active.only_sets_limits {
            stop_crash_loop(state, effects);
        }
        return;
    }
    if state.world.is_broker_running() {
        track_running_broker(state, effects);
    }
    act_on_newest_check(state, effects);
}

/// Starts the next step, waits or ends the run, if a check has ended since the last step.
fn act_on_newest_check(state: &mut State, effects: &mut Effects) {
    let Some(active) = &state.view.route.run else { return };
    let logs = &state.world.logs;
    let Some((report, advice)) = logs.report().zip(logs.advice()) else { return };
    let is_fresh = Some(advice.at) > active.needs_check_after;
    if !is_fresh {
        return;
    }
    let Some(outline) = advice.outline.clone() else { return };
    let first = outline.steps.first();
    if active.only_sets_limits {
        if let Some(step) = first.filter(|step| step.code.as_deref() == Some(PENDING_LIMIT_CODE)) {
            start_step(state, step, effects);
        } else if !outline.has_task(OutlineTask::Limit) {
            state.view.route.run = None;
        }
        return;
    }
    let decision = active.run.decide(report, &advice.step, &outline, state.now);
    // The verdict on screen needs a sample of the cluster, which can come seconds after the check has ended.
    let cluster = &state.world.cluster;
    let awaits_sample =
        active.run.has_just_started(state.now) && (cluster.facts.is_none() || cluster.unreachable_since.is_some());
    let step_to_take = due_step(report, &advice.step, &outline);
    update_awaited_step(state, first, effects);
    match decision {
        RunDecision::TakeStep => step_to_take.into_iter().for_each(|step| start_step(state, step, effects)),
        RunDecision::Wait => set_phase(state, RunPhase::Waiting),
        RunDecision::Watch(until) => set_phase(state, RunPhase::Watching(until)),
        RunDecision::Ask(halt) => end_run(state, RouteRunEnd::Halted(halt), effects),
        RunDecision::Finish if awaits_sample => set_phase(state, RunPhase::Waiting),
        RunDecision::Finish => {
            end_run(state, RouteRunEnd::Finished, effects);
            if state.world.logs.diagnoses().iter().any(|found| found.code == Diagnosis::UNCHECKED_BYTES) {
                start_verify(state, VerifyScope::Skipped, effects);
            }
        }
    }
}

/// Marks the start that the run waits for as done, once the operator has let a supervisor restart the broker. The sign
/// is that the check of the stopped broker now advises a stop, or warns that it can start at any moment.
fn note_supervisor_restart(state: &mut State, effects: &mut Effects) {
    let shows_restart = |step: &NextStep| step.kind.is_stop() || step.has_code(MAY_START_CODE);
    let is_released =
        state.world.is_broker_down() && state.world.logs.advice().is_some_and(|advice| shows_restart(&advice.step));
    let route = &mut state.view.route;
    if is_released
        && let Some(active) = &mut route.run
        && let Some(start) = active.awaited_step.take_if(|step| step.task == OutlineTask::Start)
    {
        active.run.on_supervisor_released(state.now);
        mark_taken(state, &start, None, effects);
    }
}

/// Stops a crash loop as the confirmed outline says, because each restart makes a new check void.
fn stop_crash_loop(state: &mut State, effects: &mut Effects) {
    let Some(active) = &state.view.route.run else { return };
    match active.run.confirmed_stop_step() {
        Ok(step) => start_step(state, &step, effects),
        Err(halt) => end_run(state, RouteRunEnd::Halted(halt), effects),
    }
}

/// Tells the run that the broker has a process, and requests a check every few seconds once its startup has ended.
fn track_running_broker(state: &mut State, effects: &mut Effects) {
    let now = state.now;
    let world = &state.world;
    let Some(active) = &mut state.view.route.run else { return };
    let started = active.awaited_step.take_if(|step| step.task == OutlineTask::Start);
    active.run.on_process_seen(now, started.is_some());
    if world.startup_in_progress().is_some() {
        active.run.on_startup(now);
    }
    let checked_at = world.logs.advice().map(|advice| advice.at);
    if world.startup_in_progress().is_none() && active.is_check_due(checked_at, now) {
        active.check_requested_at = Some(now);
        effects.push(Effect::Route(RouteEffect::CheckIfIdle));
    }
    if let Some(step) = started {
        mark_taken(state, &step, None, effects);
    }
}

/// Marks the step that the run has waited for as done, once the check names another one.
fn update_awaited_step(state: &mut State, first: Option<&OutlineStep>, effects: &mut Effects) {
    let Some(active) = &mut state.view.route.run else { return };
    let is_same =
        |awaited: &OutlineStep| first.is_some_and(|step| (step.task, &step.code) == (awaited.task, &awaited.code));
    let done = active.awaited_step.take().filter(|awaited| !is_same(awaited) && awaited.task != OutlineTask::Start);
    // An `Outside` step is one that only the operator can take.
    let is_outside = |step: &&OutlineStep| step.task == OutlineTask::Outside && active.run.consent.has_shown(step);
    active.awaited_step = first.filter(is_outside).cloned();
    if let Some(step) = done {
        mark_taken(state, &step, None, effects);
    }
}

/// Asks the event loop to plan `step` or to run its command. If this session cannot start and stop the broker, the run
/// waits for the operator to do so.
fn start_step(state: &mut State, step: &OutlineStep, effects: &mut Effects) {
    let can_run_service = state.can_start_and_stop();
    let verdict = HostVerdict::from_state(state).label;
    let advised = state.world.logs.advice().and_then(|advice| advice.step.admin_request()).cloned();
    let Some(active) = &mut state.view.route.run else { return };
    let consent = Box::new(active.run.consent.clone());
    let limits = consent.limits_to_set(&step.cost.limits);
    let change = if limits.is_empty() { advised } else { Some(PendingLimit::request(&limits)) };
    let task = match (step.task, change) {
        (OutlineTask::Stop | OutlineTask::Start, _) if !can_run_service => {
            active.phase = RunPhase::Waiting;
            active.awaited_step = Some(step.clone());
            return;
        }
        (OutlineTask::Stop, _) => RouteEffect::RunService(ServiceAction::Stop, verdict.to_owned()),
        (OutlineTask::Start, _) => RouteEffect::RunService(ServiceAction::Start, verdict.to_owned()),
        (_, Some(request)) => RouteEffect::PlanChange { step: Box::new(step.clone()), consent, request },
        (_, None) => RouteEffect::PlanOffline(Box::new(step.clone()), consent),
    };
    active.phase = RunPhase::Preparing(step.clone());
    effects.push(Effect::Route(task));
}

/// Handles a result of the event loop: a preview, the plan of a step, which is then applied, or the end of a step.
pub(crate) fn on_event(state: &mut State, event: RouteEvent, effects: &mut Effects) {
    let route = &mut state.view.route;
    match event {
        RouteEvent::UnfinishedRunFound(record) => {
            route.spared_topics = record.spared;
            route.last_run_end = Some(RouteRunEnd::Interrupted);
            if state.view.overlays.is_empty() {
                open_route(state, None, effects);
            }
        }
        RouteEvent::Previewed(_) if route.preview != RoutePreview::Pending => {}
        // A preview for the newly spared topics is on its way.
        RouteEvent::Previewed(Ok(outline)) if outline.spared_topics != route.spared_topics => {}
        RouteEvent::Previewed(Ok(outline)) => {
            route.outline = Some(outline);
            route.preview = RoutePreview::Current(state.now);
        }
        RouteEvent::Previewed(Err(cause)) => route.preview = RoutePreview::Failed(cause),
        RouteEvent::OfflinePlanReady { plan, facts, cost } => {
            let hash = facts.hash.clone();
            if let Some(step) = begin_applying(state, cost, &hash) {
                state.world.plan = Some(CurrentPlan::already_applied(plan, hash.clone(), state.now));
                state.view.dialogs.plan_facts = Some(facts);
                state.view.volumes.on_plan_applied();
                state.view.segments.on_plan_applied();
                mark_taken(state, &step, Some(hash.clone()), effects);
                effects.push(Effect::Apply { plan_hash: hash });
            }
        }
        RouteEvent::AdminPlanReady { checked, cost } => {
            let hash = checked.plan.hash.clone();
            let folder = AdminFolder::of_plan(&checked.plan);
            if let Some(step) = begin_applying(state, cost, &hash) {
                // A lasting change is meant to stay. Any other is to be restored after the emergency.
                let is_lasting = step.cost.limits.iter().any(PendingLimit::deletes_records)
                    || matches!(step.code.as_deref(), Some(PENDING_LIMIT_CODE | KEEP_COMPACTED_CODE));
                state.view.dialogs.admin_plans.insert(hash.clone(), checked);
                state.world.pending_admin_request = Some(step.title);
                effects.push(Effect::ApplyChange { hash, folder, is_lasting });
            }
        }
        RouteEvent::StepNotNeeded => {
            if finish_step(state).is_some() {
                effects.push(Effect::Route(RouteEffect::CheckAgain));
            }
        }
        RouteEvent::ServiceRan(action) => {
            let last_title = route.taken_steps.last().map_or_default(|taken| taken.title.clone());
            // A stop may have to be repeated in a crash loop, but is listed only once.
            let is_new = |step: &OutlineStep| action == ServiceAction::Start || step.title != last_title;
            if let Some(step) = finish_step(state).filter(is_new) {
                mark_taken(state, &step, None, effects);
            }
            match (action, &mut state.view.route.run) {
                // Do not wait for a new check. If no process appears, the last one lets the run detect a failed start.
                (ServiceAction::Start, Some(active)) => active.needs_check_after = None,
                (ServiceAction::Start, None) => {}
                (ServiceAction::Stop, _) => {
                    state.world.logs.loop_watch.on_own_stop(state.now);
                    effects.push(Effect::ListLogDirs);
                }
            }
        }
        RouteEvent::Ended(RouteRunEnd::Failed(cause)) => on_step_failed(state, cause, effects),
        RouteEvent::Ended(how) => end_run(state, how, effects),
    }
}

/// Notes that the prepared step is applied, with the `cost` of its real plan. It is retitled if its limits differ.
fn begin_applying(state: &mut State, cost: StepCost, hash: &str) -> Option<OutlineStep> {
    let active = state.view.route.run.as_mut()?;
    let RunPhase::Preparing(step) = &active.phase else { return None };
    let mut step = OutlineStep { cost, ..step.clone() };
    let settings = |step: &OutlineStep| step.cost.limits.iter().map(|limit| limit.set.clone()).collect::<Vec<_>>();
    if !step.cost.limits.is_empty() && settings(&step) != settings(active.phase.step_in_progress()?) {
        step.effect.clear();
        step.title = capitalized(&limits_title(&step.cost.limits));
    }
    active.phase = RunPhase::Applying(step.clone(), hash.to_owned());
    Some(step)
}

fn finish_step(state: &mut State) -> Option<OutlineStep> {
    let active = state.view.route.run.as_mut()?;
    let step = active.phase.step_in_progress()?.clone();
    active.run.on_step_taken(&step, state.now);
    active.await_check(state.now);
    Some(step)
}

pub(crate) fn on_job_ended(state: &mut State, hash: &str, outcome: &JobOutcome, effects: &mut Effects) {
    let failure = match outcome {
        JobOutcome::Done | JobOutcome::DoneButLeft { .. } => None,
        JobOutcome::Refused { cause } | JobOutcome::Failed { cause } => Some(cause.as_str()),
        JobOutcome::Stopped => Some("the job was stopped"),
    };
    on_plan_ended(state, hash, failure, effects);
}

pub(crate) fn on_plan_ended(state: &mut State, hash: &str, failure: Option<&str>, effects: &mut Effects) {
    let route = &mut state.view.route;
    // A job is listed as taken when it starts. Unmark it as running now, or remove it from the list if it has failed.
    let is_own_plan = matches!(&route.run, Some(ActiveRun { phase: RunPhase::Applying(_, own), .. }) if own == hash);
    let job_row = route.taken_steps.iter().position(|taken| taken.running_plan.as_deref() == Some(hash));
    if let Some(at) = job_row {
        let taken = route.taken_steps.remove(at);
        route.taken_steps.extend(failure.is_none().then_some(TakenStep { running_plan: None, ..taken }));
    }
    if !is_own_plan {
        return;
    }
    if let Some(cause) = failure {
        return on_step_failed(state, cause.to_owned(), effects);
    }
    let step = finish_step(state);
    if state.active_run().is_none() {
        // A run that only sets limits ends with its one step.
        state.view.route.run = None;
    } else if let (Some(step), None) = (step, job_row) {
        mark_taken(state, &step, None, effects);
    }
    // The end of a job is followed by a check in any case.
    if job_row.is_none() {
        effects.push(Effect::Route(RouteEffect::CheckAgain));
    }
}

/// Ends the run, unless a limit has failed for the first time. Another host's run may have set it at the same moment.
fn on_step_failed(state: &mut State, cause: String, effects: &mut Effects) {
    let Some(active) = &mut state.view.route.run else { return };
    let is_limit = active.phase.step_in_progress().is_some_and(|step| step.task == OutlineTask::Limit);
    if !is_limit || active.has_retried_limit {
        return end_run(state, RouteRunEnd::Failed(cause), effects);
    }
    active.has_retried_limit = true;
    active.await_check(state.now);
    effects.push(Effect::Route(RouteEffect::CheckAgain));
}

/// Moves `step` from the outline to the steps that were taken.
fn mark_taken(state: &mut State, step: &OutlineStep, running_plan: Option<String>, effects: &mut Effects) {
    let route = &mut state.view.route;
    let title = step.title.clone();
    route.taken_steps.push(TakenStep { task: step.task, title, effect: step.effect.clone(), running_plan });
    if let Some(outline) = &mut route.outline
        && let Some(at) = outline.steps.iter().position(|listed| listed.task == step.task)
    {
        Arc::make_mut(outline).steps.remove(at);
    }
    effects.push(Effect::log(
        NoticeLevel::Note,
        format!("Step {} of the route: {}.", route.taken_steps.len(), step.title),
    ));
    save_run(state, effects);
}

fn set_phase(state: &mut State, phase: RunPhase) {
    if let Some(active) = &mut state.view.route.run {
        active.phase = phase;
    }
}

/// Ends the run. A failed or halted run keeps its stored record, so that a later dashboard shows it as unfinished.
fn end_run(state: &mut State, how: RouteRunEnd, effects: &mut Effects) {
    let Some(active) = state.view.route.run.take() else { return };
    let text = how.text();
    let is_orderly = matches!(how, RouteRunEnd::Finished | RouteRunEnd::Stopped);
    let level = if is_orderly { NoticeLevel::Note } else { NoticeLevel::Warn };
    effects.push(Effect::log(level, text.clone()));
    if active.only_sets_limits {
        return state.view.show_notice(
            level,
            format!("The new limit was not sent. {text} Press R to review it."),
            state.now,
        );
    }
    if is_orderly {
        effects.push(Effect::Route(RouteEffect::SaveRun(None)));
    }
    // The operator decides by the steps as they are now.
    if active.phase.step_in_progress().is_some() && !is_orderly {
        effects.push(Effect::Route(RouteEffect::CheckAgain));
    }
    let is_hidden = state.view.overlays.is_empty();
    let has_more_to_say = how != RouteRunEnd::Finished || state.has_temporary_quota();
    let route = &mut state.view.route;
    if is_hidden && !has_more_to_say {
        route.taken_steps.clear();
        return state.view.show_notice(level, text, state.now);
    }
    route.last_run_end = Some(how);
    if is_hidden {
        open_route(state, None, effects);
        effects.push(Effect::DiscardTypeAhead);
    }
    request_preview_if_due(state, effects);
}

fn save_run(state: &State, effects: &mut Effects) {
    let record = RunRecord { at: state.now.0, spared: state.view.route.spared_topics.clone() };
    effects.push(Effect::Route(RouteEffect::SaveRun(Some(record))));
}

impl RouteRunEnd {
    pub(crate) fn text(&self) -> String {
        match self {
            Self::Finished => "The run has finished.".to_owned(),
            Self::Stopped => "You have stopped the run.".to_owned(),
            Self::Interrupted => "An earlier dashboard has left this run unfinished.".to_owned(),
            Self::Failed(cause) => format!("The run has stopped. {}", sentence(cause)),
            Self::Halted(halt) => format!("The run has stopped, because {}.", halt_text(halt)),
        }
    }
}

fn halt_text(halt: &HaltReason) -> String {
    match halt {
        HaltReason::StartForbidden => "the verdict forbids the start".to_owned(),
        HaltReason::FailedStart => "the broker has not come up".to_owned(),
        HaltReason::TooManyRepeats => "the same step is needed again and again".to_owned(),
        HaltReason::BeyondConsent(ConsentExcess::Records(topic)) => {
            format!("it would delete more of {topic} than you have confirmed")
        }
        HaltReason::BeyondConsent(ConsentExcess::Range(partition)) => {
            format!("partition {partition} would lose records that were not shown")
        }
        HaltReason::BeyondConsent(ConsentExcess::Group(group)) => {
            format!("group {group} has not read the records that it would delete")
        }
        HaltReason::BeyondConsent(ConsentExcess::Decision(partition)) => {
            format!("the scan has found damage in {partition}")
        }
        HaltReason::BeyondConsent(ConsentExcess::File(path)) => format!("it would also delete {}", path.display()),
        HaltReason::BeyondConsent(ConsentExcess::Limit(topic)) => {
            format!("topic {topic} needs a limit that you have not confirmed")
        }
        HaltReason::BeyondConsent(ConsentExcess::NotCounted(topic)) => {
            format!("your confirmation did not include what the limit of {topic} deletes")
        }
        HaltReason::BeyondConsent(ConsentExcess::Quota) => {
            "the quota would have to be lower than you have confirmed".to_owned()
        }
        HaltReason::BeyondConsent(ConsentExcess::Backup) => "there is no longer room for a backup".to_owned(),
        HaltReason::BeyondConsent(ConsentExcess::Step) => "it needs a step that you have not confirmed".to_owned(),
    }
}
