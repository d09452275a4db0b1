//! Runs a confirmed *route*, the list of steps to a serving broker, and reports how the run has ended. An *outline* is
//! the route as it is shown, and the confirmed one is the *consent*. The broker is checked again after each step. A
//! *limit* is a new retention setting of a topic.
//!
//! `crate::route::run` decides each step, and the event loop plans and applies it as it does for a key.

use std::sync::Arc;

use super::open::{follow_preview, open};
use super::state::{ActiveRun, RouteEvent, RoutePreview, RouteRunEnd, RouteTask, RunPhase, TakenStep};
use crate::check::health::diagnosis::Diagnosis;
use crate::check::report::{BrokerState, Stage};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::plan::open::verify;
use crate::dashboard::state::State;
use crate::dashboard::state::logs::VerifyScope;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::world::ShownPlan;
use crate::dashboard::verdict::HostVerdict;
use crate::dashboard::verdict::wording::sentence;
use crate::engine::JobOutcome;
use crate::plan::{AdminFolder, PendingLimit, RunRecord};
use crate::present::route::limits_title;
use crate::present::service::ServiceAction;
use crate::present::text::capitalized;
use crate::route::next_step::NextStep;
use crate::route::outline::{Outline, OutlineStep, OutlineTask, StepCost};
use crate::route::run::{Consent, Decision, Excess, Halt, Run, due_step};
use crate::terms::Timestamp;

/// A running broker is checked again after this many ms, or after this many times what its last check took.
const RECHECK_MS: i64 = 3_000;
const PAUSE_PER_CHECK: i64 = 3;
/// The code of the step that sends the limits which have waited.
const PENDING_LIMIT: &str = "pending_limit";
/// The code of the step that gives a compacted topic the settings which keep it small.
const KEEP_COMPACTED: &str = "keep_compacted";
/// The code of the step which says that a supervisor can start a stopped broker at any moment.
const MAY_START: &str = "broker_running";

/// Begins the run of the `outline` that the operator has just confirmed.
pub(super) fn start(state: &mut State, outline: Arc<Outline>, effects: &mut Effects) {
    let later: Vec<PendingLimit> = outline.after_start().flat_map(|step| step.cost.limits.clone()).collect();
    if !later.is_empty() {
        effects.push(Effect::Route(RouteTask::KeepLimits(later)));
    }
    let titles: Vec<&str> = outline.listed().map(|step| step.title.as_str()).collect();
    effects.push(Effect::log(NoticeLevel::Note, format!("The route was confirmed: {}.", titles.join("; "))));
    let route = &mut state.view.route;
    route.end = None;
    route.taken.clear();
    route.run = Some(ActiveRun::new(Arc::clone(&outline), false));
    route.outline = Some(outline);
    state.view.hint = None;
    effects.push(Effect::Route(RouteTask::StayOpen));
    save(state, effects);
    advance(state, effects);
}

impl ActiveRun {
    pub(super) fn new(outline: Arc<Outline>, is_for_limits: bool) -> Self {
        Self { run: Run::new(Consent::new(outline)), is_for_limits, ..Self::default() }
    }

    /// Makes the next decision wait for a check that ends after `now`.
    fn await_check(&mut self, now: Timestamp) {
        (self.phase, self.since, self.asked_at) = (RunPhase::Checking, Some(now), Some(now));
    }

    /// Checks whether the broker was started by the run, or may have been by the operator at its request.
    fn has_reached_start(&self) -> bool {
        self.run.has_started() || self.awaited.as_ref().is_some_and(|step| step.task == OutlineTask::Start)
    }
}

/// Ends the run at the operator's request. A job that has begun is finished.
pub(super) fn stop(state: &mut State, effects: &mut Effects) {
    let limits = state.view.route.outline.iter().flat_map(|outline| outline.limits());
    let proposed: Vec<String> = limits.filter(|limit| limit.is_proposed).map(|limit| limit.topic.clone()).collect();
    effects.push(Effect::Route(RouteTask::ForgetLimits(proposed)));
    end(state, RouteRunEnd::Stopped, effects);
}

/// Marks a run as finished if it had halted because a limit's loss was not counted, and the serving broker now needs no
/// step. That happens when another host has set the limit.
pub(crate) fn finish_if_settled(state: &mut State, effects: &mut Effects) {
    let report = state.world.logs.report();
    let is_serving =
        report.is_some_and(|report| report.broker == BrokerState::Running && report.stage == Stage::Complete);
    let route = &mut state.view.route;
    let awaits_limit = matches!(route.end, Some(RouteRunEnd::Halted(Halt::Beyond(Excess::NotCounted(_)))));
    if is_serving && awaits_limit && route.current().is_some_and(|outline| outline.steps.is_empty()) {
        route.end = Some(RouteRunEnd::Finished);
        effects.push(Effect::Route(RouteTask::Save(None)));
    }
}

/// Takes the next step if the run is between two. It is called at each tick, and does nothing while other work or a
/// form is open, or until a check has ended after the last step. A crash loop is stopped without such a check.
pub(crate) fn advance(state: &mut State, effects: &mut Effects) {
    let Some(active) = &state.view.route.run else { return };
    let is_route_or_help = |overlay: &Overlay| match overlay {
        Overlay::Route(_) => true,
        Overlay::Plan(_) | Overlay::Quit => false,
        other => !other.is_form(),
    };
    // The operator may be about to change something too.
    let is_busy = state.world.has_requested_work();
    if active.phase.step().is_some() || is_busy || !state.view.overlays.iter().all(is_route_or_help) {
        return;
    }
    follow_release(state, effects);
    let Some(active) = &state.view.route.run else { return };
    if active.run.awaits_supervisor(state.now) {
        if !state.world.is_broker_running() {
            return;
        }
        state.world.logs.loop_watch.on_own_stop(state.now);
    } else if state.world.logs.crash_loop().is_some() || state.must_stop() && !active.has_reached_start() {
        if !active.is_for_limits {
            end_crash_loop(state, effects);
        }
        return;
    }
    if state.world.is_broker_running() {
        follow_process(state, effects);
    }
    let Some(active) = &state.view.route.run else { return };
    let logs = &state.world.logs;
    let Some((report, advice)) = logs.report().zip(logs.advice()) else { return };
    let is_fresh = Some(advice.at) > active.since;
    if !is_fresh {
        return;
    }
    let Some(outline) = advice.outline.clone() else { return };
    let first = outline.steps.first();
    if active.is_for_limits {
        if let Some(step) = first.filter(|step| step.code.as_deref() == Some(PENDING_LIMIT)) {
            take(state, step, effects);
        } else if !outline.has(OutlineTask::Limit) {
            state.view.route.run = None;
        }
        return;
    }
    let decision = active.run.decide(report, &advice.step, &outline, state.now);
    // The banner needs a sample of the cluster, which can come seconds after the check's own answer.
    let cluster = &state.world.cluster;
    let awaits_sample = active.run.has_just_started(state.now) && (cluster.facts.is_none() || cluster.lost.is_some());
    let due = due_step(report, &advice.step, &outline);
    note_awaited(state, first, effects);
    match decision {
        Decision::Take => due.into_iter().for_each(|step| take(state, step, effects)),
        Decision::Wait => set_phase(state, RunPhase::Waiting),
        Decision::Watch(until) => set_phase(state, RunPhase::Watching(until)),
        Decision::Ask(halt) => end(state, RouteRunEnd::Halted(halt), effects),
        Decision::Finish if awaits_sample => set_phase(state, RunPhase::Waiting),
        Decision::Finish => {
            end(state, RouteRunEnd::Finished, effects);
            if state.world.logs.diagnoses().iter().any(|found| found.code == Diagnosis::UNCHECKED_BYTES) {
                verify(state, VerifyScope::Skipped, effects);
            }
        }
    }
}

/// Marks the start that the run waits for as done, once the operator has let a supervisor restart the broker. The sign
/// is that the check of the stopped broker now advises a stop, or warns that it can start at any moment.
fn follow_release(state: &mut State, effects: &mut Effects) {
    let is_pending = |step: &NextStep| step.kind.is_stop() || step.has_code(MAY_START);
    let is_released =
        state.world.is_broker_down() && state.world.logs.advice().is_some_and(|advice| is_pending(&advice.step));
    let route = &mut state.view.route;
    if is_released
        && let Some(active) = &mut route.run
        && let Some(start) = active.awaited.take_if(|step| step.task == OutlineTask::Start)
    {
        active.run.on_release(state.now);
        add_taken(state, &start, None, effects);
    }
}

/// Stops a crash loop as the confirmed outline says, because each restart makes a new check void.
fn end_crash_loop(state: &mut State, effects: &mut Effects) {
    let Some(active) = &state.view.route.run else { return };
    match active.run.stop_of_loop() {
        Ok(step) => take(state, &step, effects),
        Err(halt) => end(state, RouteRunEnd::Halted(halt), effects),
    }
}

/// Tells the run that the broker has a process, and requests a check every few seconds once its startup has ended.
fn follow_process(state: &mut State, effects: &mut Effects) {
    let now = state.now;
    let world = &state.world;
    let Some(active) = &mut state.view.route.run else { return };
    let started = active.awaited.take_if(|step| step.task == OutlineTask::Start);
    active.run.on_process(now, started.is_some());
    if world.is_starting().is_some() {
        active.run.on_startup(now);
    }
    let checked_at = world.logs.advice().map(|advice| advice.at);
    let due = match (active.asked_at, checked_at) {
        (None, _) => now.0,
        (Some(asked), Some(checked)) if checked > asked => {
            checked.0 + RECHECK_MS.max((checked.0 - asked.0).min(RECHECK_MS * 10) * PAUSE_PER_CHECK)
        }
        (Some(asked), _) => asked.0 + RECHECK_MS,
    };
    if world.is_starting().is_none() && now.0 >= due {
        active.asked_at = Some(now);
        effects.push(Effect::Route(RouteTask::CheckIfIdle));
    }
    if let Some(step) = started {
        add_taken(state, &step, None, effects);
    }
}

/// Marks the step that the run has waited for as done, once the check names another one.
fn note_awaited(state: &mut State, first: Option<&OutlineStep>, effects: &mut Effects) {
    let Some(active) = &mut state.view.route.run else { return };
    let is_same =
        |awaited: &OutlineStep| first.is_some_and(|step| (step.task, &step.code) == (awaited.task, &awaited.code));
    let done = active.awaited.take().filter(|awaited| !is_same(awaited) && awaited.task != OutlineTask::Start);
    let is_outside = |step: &&OutlineStep| step.task == OutlineTask::Outside && active.run.consent.has_shown(step);
    active.awaited = first.filter(is_outside).cloned();
    if let Some(step) = done {
        add_taken(state, &step, None, effects);
    }
}

/// Asks the event loop to plan `step` or to run its command. If this session cannot start and stop the broker, the run
/// waits for the operator to do so.
fn take(state: &mut State, step: &OutlineStep, effects: &mut Effects) {
    let can_run = state.can_start_and_stop();
    let verdict = HostVerdict::of(state).label;
    let advised = state.world.logs.advice().and_then(|advice| advice.step.change()).cloned();
    let Some(active) = &mut state.view.route.run else { return };
    let consent = Box::new(active.run.consent.clone());
    let limits = consent.limits_to_set(&step.cost.limits);
    let change = if limits.is_empty() { advised } else { Some(PendingLimit::request(&limits)) };
    let task = match (step.task, change) {
        (OutlineTask::Stop | OutlineTask::Start, _) if !can_run => {
            (active.phase, active.awaited) = (RunPhase::Waiting, Some(step.clone()));
            return;
        }
        (OutlineTask::Stop, _) => RouteTask::Service(ServiceAction::Stop, verdict.to_owned()),
        (OutlineTask::Start, _) => RouteTask::Service(ServiceAction::Start, verdict.to_owned()),
        (_, Some(request)) => RouteTask::PlanChange { step: Box::new(step.clone()), consent, request },
        (_, None) => RouteTask::PlanOffline(Box::new(step.clone()), consent),
    };
    active.phase = RunPhase::Preparing(step.clone());
    effects.push(Effect::Route(task));
}

pub(crate) fn on_event(state: &mut State, event: RouteEvent, effects: &mut Effects) {
    let route = &mut state.view.route;
    match event {
        RouteEvent::Found(record) => {
            route.spared = record.spared;
            route.end = Some(RouteRunEnd::Interrupted);
            if state.view.overlays.is_empty() {
                open(state, None, effects);
            }
        }
        RouteEvent::Previewed(_) if route.preview != RoutePreview::Awaited => {}
        // A preview for the newly spared topics is on its way.
        RouteEvent::Previewed(Ok(outline)) if outline.spared != route.spared => {}
        RouteEvent::Previewed(Ok(outline)) => {
            route.outline = Some(outline);
            route.preview = RoutePreview::Current(state.now);
        }
        RouteEvent::Previewed(Err(cause)) => route.preview = RoutePreview::Failed(cause),
        RouteEvent::OfflineReady { plan, facts, cost } => {
            let hash = facts.hash.clone();
            if let Some(step) = begin(state, cost, &hash) {
                state.world.plan = Some(ShownPlan::applied(plan, hash.clone(), state.now));
                state.view.dialogs.facts = Some(facts);
                state.view.volumes.on_plan_applied();
                state.view.segments.on_plan_applied();
                add_taken(state, &step, Some(hash.clone()), effects);
                effects.push(Effect::Apply { plan: hash });
            }
        }
        RouteEvent::ChangeReady { checked, cost } => {
            let hash = checked.plan.hash.clone();
            let folder = AdminFolder::of_plan(&checked.plan);
            if let Some(step) = begin(state, cost, &hash) {
                let is_lasting = step.cost.limits.iter().any(PendingLimit::deletes_records)
                    || matches!(step.code.as_deref(), Some(PENDING_LIMIT | KEEP_COMPACTED));
                state.view.dialogs.checked_plans.insert(hash.clone(), checked);
                state.world.admin_work = Some(step.title);
                effects.push(Effect::ApplyChange { hash, folder, is_lasting });
            }
        }
        RouteEvent::Needless => {
            if finish_step(state).is_some() {
                effects.push(Effect::Route(RouteTask::CheckAgain));
            }
        }
        RouteEvent::ServiceRan(action) => {
            let last_title = route.taken.last().map_or_default(|taken| taken.title.clone());
            // A stop may have to be repeated in a crash loop, but is listed only once.
            let is_new = |step: &OutlineStep| action == ServiceAction::Start || step.title != last_title;
            if let Some(step) = finish_step(state).filter(is_new) {
                add_taken(state, &step, None, effects);
            }
            match (action, &mut state.view.route.run) {
                // The polls notice the process. Until then, the last check shows that it has not appeared.
                (ServiceAction::Start, Some(active)) => active.since = None,
                (ServiceAction::Start, None) => {}
                (ServiceAction::Stop, _) => {
                    state.world.logs.loop_watch.on_own_stop(state.now);
                    effects.push(Effect::List);
                }
            }
        }
        RouteEvent::Ended(RouteRunEnd::Failed(cause)) => on_step_failed(state, cause, effects),
        RouteEvent::Ended(how) => end(state, how, effects),
    }
}

/// Notes that the step which was being prepared is applied, with the `cost` of its real plan.
fn begin(state: &mut State, cost: StepCost, hash: &str) -> Option<OutlineStep> {
    let active = state.view.route.run.as_mut()?;
    let RunPhase::Preparing(step) = &active.phase else { return None };
    let mut step = OutlineStep { cost, ..step.clone() };
    let settings = |step: &OutlineStep| step.cost.limits.iter().map(|limit| limit.set.clone()).collect::<Vec<_>>();
    if !step.cost.limits.is_empty() && settings(&step) != settings(active.phase.step()?) {
        step.effect.clear();
        step.title = capitalized(&limits_title(&step.cost.limits));
    }
    active.phase = RunPhase::Applying(step.clone(), hash.to_owned());
    Some(step)
}

/// Ends the current step, and returns it.
fn finish_step(state: &mut State) -> Option<OutlineStep> {
    let active = state.view.route.run.as_mut()?;
    let step = active.phase.step()?.clone();
    active.run.on_taken(&step, state.now);
    active.await_check(state.now);
    Some(step)
}

pub(crate) fn on_job_ended(state: &mut State, hash: &str, outcome: &JobOutcome, effects: &mut Effects) {
    let failure = match outcome {
        JobOutcome::Done | JobOutcome::DoneButLeft { .. } => None,
        JobOutcome::Refused { cause } | JobOutcome::Failed { cause } => Some(cause.as_str()),
        JobOutcome::Stopped => Some("the job was stopped"),
    };
    on_applied(state, hash, failure, effects);
}

/// Takes the end of the plan with this `hash`, and its `failure` if it has one.
pub(crate) fn on_applied(state: &mut State, hash: &str, failure: Option<&str>, effects: &mut Effects) {
    let route = &mut state.view.route;
    // A job is listed as taken when it starts. Unmark it as running now, or remove it from the list if it has failed.
    let is_own = matches!(&route.run, Some(ActiveRun { phase: RunPhase::Applying(_, own), .. }) if own == hash);
    let job = route.taken.iter().position(|taken| taken.running_plan.as_deref() == Some(hash));
    if let Some(at) = job {
        let taken = route.taken.remove(at);
        route.taken.extend(failure.is_none().then_some(TakenStep { running_plan: None, ..taken }));
    }
    if !is_own {
        return;
    }
    if let Some(cause) = failure {
        return on_step_failed(state, cause.to_owned(), effects);
    }
    let step = finish_step(state);
    if state.route_run().is_none() {
        state.view.route.run = None;
    } else if let (Some(step), None) = (step, job) {
        add_taken(state, &step, None, effects);
    }
    // The end of a job is followed by a check in any case.
    if job.is_none() {
        effects.push(Effect::Route(RouteTask::CheckAgain));
    }
}

/// Ends the run, unless a limit has failed for the first time. Another host's run may have set it at the same moment.
fn on_step_failed(state: &mut State, cause: String, effects: &mut Effects) {
    let Some(active) = &mut state.view.route.run else { return };
    let is_limit = active.phase.step().is_some_and(|step| step.task == OutlineTask::Limit);
    if !is_limit || active.has_retried_limit {
        return end(state, RouteRunEnd::Failed(cause), effects);
    }
    active.has_retried_limit = true;
    active.await_check(state.now);
    effects.push(Effect::Route(RouteTask::CheckAgain));
}

/// Moves `step` from the outline to the steps that were taken.
fn add_taken(state: &mut State, step: &OutlineStep, running_plan: Option<String>, effects: &mut Effects) {
    let route = &mut state.view.route;
    let title = step.title.clone();
    route.taken.push(TakenStep { task: step.task, title, effect: step.effect.clone(), running_plan });
    if let Some(outline) = &mut route.outline
        && let Some(at) = outline.steps.iter().position(|listed| listed.task == step.task)
    {
        Arc::make_mut(outline).steps.remove(at);
    }
    effects.push(Effect::log(NoticeLevel::Note, format!("Step {} of the route: {}.", route.taken.len(), step.title)));
    save(state, effects);
}

fn set_phase(state: &mut State, phase: RunPhase) {
    if let Some(active) = &mut state.view.route.run {
        active.phase = phase;
    }
}

/// Ends the run. A failed or halted run keeps its stored record, so that a later dashboard shows it as unfinished.
fn end(state: &mut State, how: RouteRunEnd, effects: &mut Effects) {
    let Some(active) = state.view.route.run.take() else { return };
    let text = how.text();
    let level =
        if matches!(how, RouteRunEnd::Finished | RouteRunEnd::Stopped) { NoticeLevel::Note } else { NoticeLevel::Warn };
    effects.push(Effect::log(level, text.clone()));
    if active.is_for_limits {
        return state.view.tell(level, format!("The new limit was not sent. {text} Press R to review it."), state.now);
    }
    if level == NoticeLevel::Note {
        effects.push(Effect::Route(RouteTask::Save(None)));
    }
    // The operator decides by the steps as they are now.
    if active.phase.step().is_some() && level == NoticeLevel::Warn {
        effects.push(Effect::Route(RouteTask::CheckAgain));
    }
    let is_hidden = state.view.overlays.is_empty();
    let has_more_to_say = how != RouteRunEnd::Finished || state.has_temporary_quota();
    let route = &mut state.view.route;
    if is_hidden && !has_more_to_say {
        route.taken.clear();
        return state.view.tell(level, text, state.now);
    }
    route.end = Some(how);
    if is_hidden {
        open(state, None, effects);
        effects.push(Effect::DrainInput);
    }
    follow_preview(state, effects);
}

fn save(state: &State, effects: &mut Effects) {
    let record = RunRecord { at: state.now.0, spared: state.view.route.spared.clone() };
    effects.push(Effect::Route(RouteTask::Save(Some(record))));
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

fn halt_text(halt: &Halt) -> String {
    match halt {
        Halt::Forbidden => "the verdict forbids the start".to_owned(),
        Halt::FailedStart => "the broker has not come up".to_owned(),
        Halt::Repeats => "the same step is needed again and again".to_owned(),
        Halt::Beyond(Excess::Records(topic)) => format!("it would delete more of {topic} than you have confirmed"),
        Halt::Beyond(Excess::Range(partition)) => {
            format!("partition {partition} would lose records that were not shown")
        }
        Halt::Beyond(Excess::Group(group)) => format!("group {group} has not read the records that it would delete"),
        Halt::Beyond(Excess::Decision(partition)) => format!("the scan has found damage in {partition}"),
        Halt::Beyond(Excess::File(path)) => format!("it would also delete {}", path.display()),
        Halt::Beyond(Excess::Limit(topic)) => format!("topic {topic} needs a limit that you have not confirmed"),
        Halt::Beyond(Excess::NotCounted(topic)) => {
            format!("your confirmation did not include what the limit of {topic} deletes")
        }
        Halt::Beyond(Excess::Quota) => "the quota would have to be lower than you have confirmed".to_owned(),
        Halt::Beyond(Excess::Backup) => "there is no longer room for a backup".to_owned(),
        Halt::Beyond(Excess::Step) => "it needs a step that you have not confirmed".to_owned(),
    }
}
