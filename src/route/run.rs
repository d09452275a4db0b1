//! Decides what a confirmed run does next. Each decision rests on a check that began after the last step had ended.

use super::consent::{Consent, Excess};
use crate::check::label::Label;
use crate::check::outline::{Outline, OutlineStep, Task};
use crate::check::report::{BrokerState, HostReport, Stage};
use crate::check::step::{NextStep, SpaceStep, StepKind};
use crate::check::verdict::StartVerdict;
use crate::terms::Timestamp;

/// A broker has a process within this many ms after its start, and none within as many after its stop.
const SERVICE_MS: i64 = 60_000;
/// After a release, the kubelet starts a container within its longest back-off, and the entry script follows.
const BACK_OFF_MS: i64 = 360_000;
/// For this many ms after a startup or a change of the quota, the rate of the writes is not known yet.
const SETTLE_MS: i64 = 60_000;
/// A run takes at most this many steps of one kind. More show that they do not help.
const MAX_ALIKE: usize = 4;

/// What a run has done so far.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Run {
    pub(crate) consent: Consent,
    /// The kind of each step that was taken, and when it ended.
    taken: Vec<(Task, Timestamp)>,
    /// Whether the broker was seen to run since its start.
    was_up: bool,
    /// When the operator has let a supervisor start the broker, as by the release of a pod.
    released_at: Option<Timestamp>,
    /// When Kafka has acted on the last limit at the latest. A volume can still fill until then.
    watch_until: Option<Timestamp>,
    /// When the rates after the start begin to count.
    settles_at: Option<Timestamp>,
}

/// What a run does now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Decision {
    /// Takes the [`next_step`] of the outline, if its real plan is within the consent.
    Take,
    /// Waits for the check, for Kafka or for the operator. The next step says for what.
    Wait,
    /// Watches the volumes until Kafka has acted on the new limit, at this time.
    Watch(Timestamp),
    Ask(Halt),
    Finish,
}

/// Why a run stops and asks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Halt {
    Beyond(Excess),
    /// The verdict forbids the start, and no plan changes that.
    Forbidden,
    /// The broker was started, and is down again or must be stopped.
    FailedStart,
    /// The same kind of step is needed again and again.
    Repeats,
}

impl Run {
    pub(crate) fn new(consent: Consent) -> Self {
        Self { consent, taken: Vec::new(), was_up: false, released_at: None, watch_until: None, settles_at: None }
    }

    /// Notes that `step` has ended at this time, with the cost of its real plan.
    pub(crate) fn on_taken(&mut self, step: &OutlineStep, at: Timestamp) {
        self.consent.spend(step.task, &step.cost);
        self.taken.push((step.task, at));
        // Only the rate after it shows whether the producers fit.
        if matches!(step.task, Task::Quota | Task::LiftQuota) {
            self.watch_until = self.watch_until.max(Some(Timestamp(at.0 + SETTLE_MS)));
        }
        if step.task == Task::Limit {
            let delay_ms = i64::try_from(step.seconds).unwrap_or(0).saturating_mul(1000);
            self.watch_until = self.watch_until.max(Some(Timestamp(at.0.saturating_add(delay_ms))));
        }
    }

    /// Notes that the start which the run has asked the operator for is coming, although there is no process yet.
    pub(crate) fn on_release(&mut self, now: Timestamp) {
        self.taken.push((Task::Start, now));
        self.released_at = Some(now);
    }

    /// Checks whether the supervisor may still be about to make that start. Its earlier failures say nothing about it.
    pub(crate) fn awaits_supervisor(&self, now: Timestamp) -> bool {
        !self.was_up && self.released_at.is_some_and(|at| now.0 - at.0 < BACK_OFF_MS)
    }

    /// Notes that a process has the log dirs. After a wait at the start, the operator has started it.
    pub(crate) fn on_process(&mut self, now: Timestamp, was_awaited: bool) {
        if was_awaited && !self.has_started() {
            self.taken.push((Task::Start, now));
        }
        if self.has_started() && !self.was_up {
            self.on_startup(now);
        }
        self.was_up = self.has_started();
    }

    /// Notes that the broker is still starting.
    pub(crate) fn on_startup(&mut self, now: Timestamp) {
        self.settles_at = Some(Timestamp(now.0 + SETTLE_MS));
        // The producers come back only after the startup, and with them the need for the steps after it.
        if self.consent.shown().after_start().next().is_some() {
            self.watch_until = self.watch_until.max(self.settles_at);
        }
    }

    pub(crate) fn has_just_started(&self, now: Timestamp) -> bool {
        Some(now) < self.settles_at
    }

    pub(crate) fn has_started(&self) -> bool {
        self.last(Task::Start).is_some()
    }

    /// Checks whether the run has set a quota, and has not lifted it.
    fn has_quota(&self) -> bool {
        self.last(Task::Quota) > self.last(Task::LiftQuota)
    }

    pub(crate) fn decide(&self, report: &HostReport, outline: &Outline, now: Timestamp) -> Decision {
        let first = next_step(report, outline);
        let is_stopped = matches!(report.broker, BrokerState::Stopped | BrokerState::Unknown);
        if self.awaits_supervisor(now) {
            return Decision::Wait;
        }
        if let Some(started) = self.last(Task::Start) {
            if first.is_some_and(|step| step.task == Task::Stop) {
                return Decision::Ask(Halt::FailedStart);
            }
            if is_stopped {
                let is_restarting = report.last_stop.as_ref().is_some_and(|stop| stop.series.is_restarting);
                let is_launching = !self.was_up && now.0 - started.0 < SERVICE_MS;
                return if is_restarting || is_launching { Decision::Wait } else { Decision::Ask(Halt::FailedStart) };
            }
        }
        // A backlog and a catch-up are no reason for a second cut. If that could not wait, a quota would come first.
        if let Some(until) = self.watch_until.max(self.settles_at)
            && now < until
            && (self.has_just_started(now) || report.label() == Label::Healthy || self.has_quota())
            && first.is_some_and(|step| self.is_further_limit(step))
        {
            return Decision::Watch(until);
        }
        match first {
            Some(step) if step.task.is_plan() => self.decide_plan(step),
            Some(step) if step.task == Task::Stop => self.decide_stop(step, now),
            _ if report.stage != Stage::Complete => Decision::Wait,
            // The operator must know before the start that consumers have to stay stopped.
            Some(step) if step.task == Task::Start && self.lacks_consent_to_reset(outline) => {
                Decision::Ask(Halt::Beyond(Excess::Step))
            }
            Some(step) if is_stopped => self.decide_while_stopped(report, step),
            _ => self.decide_while_running(report, outline, now),
        }
    }

    /// Returns the shown stop, for a broker that keeps restarting. supervisord ignores one between two restarts.
    pub(crate) fn stop_of_loop(&self) -> Result<OutlineStep, Halt> {
        if self.has_started() {
            return Err(Halt::FailedStart);
        }
        if self.count(Task::Stop) >= MAX_ALIKE {
            return Err(Halt::Repeats);
        }
        let shown = self.consent.shown().steps.iter().find(|step| step.task == Task::Stop);
        shown.cloned().ok_or(Halt::Beyond(Excess::Step))
    }

    fn lacks_consent_to_reset(&self, outline: &Outline) -> bool {
        outline.has(Task::ResetGroups) && !self.consent.shown().has(Task::ResetGroups)
    }

    /// Checks whether `step` is a limit beyond the shown ones, which have all been set.
    fn is_further_limit(&self, step: &OutlineStep) -> bool {
        step.task == Task::Limit && matches!(self.consent.unconfirmed(step), Some(Excess::Step | Excess::Limit(_)))
    }

    fn count(&self, task: Task) -> usize {
        self.taken.iter().filter(|(taken, _)| *taken == task).count()
    }

    fn last(&self, task: Task) -> Option<Timestamp> {
        self.taken.iter().rev().find(|(taken, _)| *taken == task).map(|(_, at)| *at)
    }

    fn decide_plan(&self, step: &OutlineStep) -> Decision {
        if let Some(excess) = self.consent.unconfirmed(step) {
            return Decision::Ask(Halt::Beyond(excess));
        }
        // Its plan only names what the check has found.
        if step.task == Task::AcceptLoss
            && let Some(excess) = self.consent.excess(step, &step.cost)
        {
            return Decision::Ask(Halt::Beyond(excess));
        }
        // A volume may need many moves and files, and each of those is another one.
        let is_series = matches!(step.task, Task::Move | Task::DeleteFiles);
        if self.count(step.task) >= MAX_ALIKE && !is_series { Decision::Ask(Halt::Repeats) } else { Decision::Take }
    }

    fn decide_stop(&self, step: &OutlineStep, now: Timestamp) -> Decision {
        match self.last(Task::Stop) {
            None if self.consent.has_shown(step) => Decision::Take,
            None => Decision::Ask(Halt::Beyond(Excess::Step)),
            Some(stopped) if now.0 - stopped.0 < SERVICE_MS => Decision::Wait,
            Some(_) => Decision::Ask(Halt::Repeats),
        }
    }

    fn decide_while_stopped(&self, report: &HostReport, step: &OutlineStep) -> Decision {
        let is_forbidden = report.assessment.verdict == StartVerdict::DoNotStart;
        match step.task {
            Task::Start if is_forbidden => Decision::Ask(Halt::Forbidden),
            Task::Start => match self.consent.excess(step, &step.cost) {
                Some(excess) => Decision::Ask(Halt::Beyond(excess)),
                None => Decision::Take,
            },
            Task::Wait | Task::Check => Decision::Wait,
            // Other hosts may be on their own way back.
            _ if step.code.as_deref() == Some(NextStep::OTHER_REPLICAS) => Decision::Wait,
            _ if self.consent.has_shown(step) => Decision::Wait,
            _ if is_forbidden => Decision::Ask(Halt::Forbidden),
            _ => Decision::Ask(Halt::Beyond(Excess::Step)),
        }
    }

    fn decide_while_running(&self, report: &HostReport, outline: &Outline, now: Timestamp) -> Decision {
        // A temporary change from before the run is the operator's to settle.
        let is_well = report.next_step().kind == StepKind::SettleSetting || report.label() == Label::Healthy;
        let has_plan = outline.steps.iter().any(|step| step.task.is_plan());
        let is_rescued = outline.steps.is_empty() || is_well && !has_plan;
        if !is_rescued || report.broker != BrokerState::Running {
            return Decision::Wait;
        }
        // The route lifts the quota only once it has seen the effect of the limit.
        let margin = if self.has_quota() { SETTLE_MS } else { 0 };
        match self.watch_until.map(|until| Timestamp(until.0 + margin)) {
            Some(until) if now < until => Decision::Watch(until),
            _ => Decision::Finish,
        }
    }
}

/// Returns the step that is due. A limit does not wait until the operator has stopped the producers.
pub(crate) fn next_step<'a>(report: &HostReport, outline: &'a Outline) -> Option<&'a OutlineStep> {
    let awaits_producers = matches!(report.next_step().on_volume(), Some(SpaceStep::StopProducers { .. }));
    match outline.steps.as_slice() {
        [_, limit, ..]
            if awaits_producers && report.broker == BrokerState::Running && !limit.cost.limits.is_empty() =>
        {
            Some(limit)
        }
        steps => steps.first(),
    }
}
