//! Decides what a confirmed run does next, within what the operator has agreed to.
//!
//! A *run* takes the steps of a route, the way back to a broker that serves, one by one. The *outline* is the list of
//! steps and costs that the operator saw and confirmed. A *limit* is a lower retention setting for a topic. Each
//! decision rests on a *check*, a `preflight` inspection of the broker, that began after the last step had ended. A
//! step `is_plan` if krescue applies a plan for it. An `Outside` step is one that only the operator can take.
//!
//! Each step is planned again when its turn has come, and its real plan may differ from the one that was shown. It runs
//! only if it gives up nothing beyond the outline. Cleanups and limits together delete no more records of a topic than
//! were shown, apart from what producers have written since.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use super::next_step::{NextStep, StepKind};
use super::outline::{CountedEnd, Outline, OutlineStep, OutlineTask, StepCost, covers_range, topic_of};
use crate::check::report::{BrokerState, HostReport, ReportStage};
use crate::check::verdict::{StartVerdict, VerdictLabel};
use crate::plan::loss::{LossEntry, RecordState};
use crate::plan::{Class, PendingLimit};
use crate::terms::{Offset, Timestamp, TopicPartition};

/// A broker has a process within this many ms after its start, and none within as many after its stop.
const START_STOP_TIMEOUT_MS: i64 = 60_000;
/// How long to wait for a process once the operator lets a pod start again. It covers the kubelet's longest back-off.
const BACK_OFF_MS: i64 = 360_000;
/// For this many ms after a startup or a change of the quota, the rate of the writes is not known yet.
const UNSTEADY_RATE_MS: i64 = 60_000;
/// A run takes at most this many steps of one kind. More show that they do not help.
const MAX_STEPS_PER_KIND: usize = 4;

/// What a run has done so far.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct RouteRun {
    pub(crate) consent: Consent,
    /// The kind of each step that was taken, and when it ended.
    taken: Vec<(OutlineTask, Timestamp)>,
    /// Whether the broker was seen to run since its start.
    was_up: bool,
    /// When the operator has let a supervisor start the broker, as by the release of a pod.
    released_at: Option<Timestamp>,
    /// Until when the run watches the volumes, because a new limit, a quota or the startup has yet to show its effect.
    watch_until: Option<Timestamp>,
    /// When the burst of writes after the startup is taken to be over, so that the write rates can be trusted.
    rates_steady_at: Option<Timestamp>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum RunDecision {
    /// Takes the [`due_step`] of the outline, if its real plan is within the consent.
    TakeStep,
    /// Waits for the check, for Kafka or for the operator. The next step says for what.
    Wait,
    /// Watches the volumes until Kafka has acted on the new limit, at this time.
    Watch(Timestamp),
    Ask(HaltReason),
    Finish,
}

/// Why a run stops and asks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum HaltReason {
    BeyondConsent(ConsentExcess),
    /// The verdict forbids the start, and no plan changes that.
    StartForbidden,
    /// The broker was started, and is down again or must be stopped.
    FailedStart,
    /// The same kind of step is needed again and again.
    TooManyRepeats,
}

impl RouteRun {
    pub(crate) fn new(consent: Consent) -> Self {
        Self { consent, ..Self::default() }
    }

    /// Notes that `step` has ended at this time, with the cost of its real plan.
    pub(crate) fn on_step_taken(&mut self, step: &OutlineStep, at: Timestamp) {
        self.consent.note_applied(step.task, &step.cost);
        self.taken.push((step.task, at));
        // After a quota was set or lifted, watch for a minute to see whether the new write rate fits the volumes.
        if matches!(step.task, OutlineTask::Quota | OutlineTask::LiftQuota) {
            self.watch_until = self.watch_until.max(Some(Timestamp(at.0 + UNSTEADY_RATE_MS)));
        }
        if step.task == OutlineTask::Limit {
            let delay_ms = i64::try_from(step.seconds).unwrap_or(0).saturating_mul(1000);
            self.watch_until = self.watch_until.max(Some(Timestamp(at.0.saturating_add(delay_ms))));
        }
    }

    /// Notes that the operator has let a supervisor start the broker. That counts as the start, even without a process.
    pub(crate) fn on_supervisor_released(&mut self, now: Timestamp) {
        self.taken.push((OutlineTask::Start, now));
        self.released_at = Some(now);
    }

    /// Checks whether the supervisor may still be about to make that start. Its earlier failures say nothing about it.
    pub(crate) fn awaits_supervisor(&self, now: Timestamp) -> bool {
        !self.was_up && self.released_at.is_some_and(|at| now.0 - at.0 < BACK_OFF_MS)
    }

    /// Notes that a process uses the log dirs. `was_awaited` says that the run waited for the operator to start it.
    pub(crate) fn on_process_seen(&mut self, now: Timestamp, was_awaited: bool) {
        if was_awaited && !self.has_started() {
            self.taken.push((OutlineTask::Start, now));
        }
        if self.has_started() && !self.was_up {
            self.on_startup(now);
        }
        self.was_up = self.has_started();
    }

    pub(crate) fn on_startup(&mut self, now: Timestamp) {
        self.rates_steady_at = Some(Timestamp(now.0 + UNSTEADY_RATE_MS));
        // The producers come back only after the startup, and with them the need for the steps after it.
        if self.consent.outline().steps_after_start().next().is_some() {
            self.watch_until = self.watch_until.max(self.rates_steady_at);
        }
    }

    pub(crate) fn has_just_started(&self, now: Timestamp) -> bool {
        Some(now) < self.rates_steady_at
    }

    pub(crate) fn has_started(&self) -> bool {
        self.last_taken(OutlineTask::Start).is_some()
    }

    /// Checks whether the run has set a quota, and has not lifted it.
    fn has_quota(&self) -> bool {
        self.last_taken(OutlineTask::Quota) > self.last_taken(OutlineTask::LiftQuota)
    }

    /// Decides what to do after a new check, whose route is `outline`. A failed start halts the run before anything
    /// else. A further limit waits while the last one, or the startup, has yet to show its effect on the volumes.
    pub(crate) fn decide(
        &self,
        report: &HostReport,
        next: &NextStep,
        outline: &Outline,
        now: Timestamp,
    ) -> RunDecision {
        let due = due_step(report, next, outline);
        let is_stopped = matches!(report.broker, BrokerState::Stopped | BrokerState::Unknown);
        if self.awaits_supervisor(now) {
            return RunDecision::Wait;
        }
        if let Some(started) = self.last_taken(OutlineTask::Start) {
            if due.is_some_and(|step| step.task == OutlineTask::Stop) {
                return RunDecision::Ask(HaltReason::FailedStart);
            }
            if is_stopped {
                let is_restarting = report.last_stop.as_ref().is_some_and(|stop| stop.series.is_restarting);
                let is_launching = !self.was_up && now.0 - started.0 < START_STOP_TIMEOUT_MS;
                return if is_restarting || is_launching {
                    RunDecision::Wait
                } else {
                    RunDecision::Ask(HaltReason::FailedStart)
                };
            }
        }
        // Watch instead of asking for a further limit, while the last change has yet to show its effect. An unhealthy
        // broker gets no such delay, unless it has just started or a quota protects it.
        let can_wait = self.has_just_started(now) || report.label() == VerdictLabel::Healthy || self.has_quota();
        if let Some(until) = self.watch_until.max(self.rates_steady_at)
            && now < until
            && can_wait
            && due.is_some_and(|step| self.is_further_limit(step))
        {
            return RunDecision::Watch(until);
        }
        match due {
            Some(step) if step.task.is_plan() => self.decide_plan(step),
            Some(step) if step.task == OutlineTask::Stop => self.decide_stop(step, now),
            _ if report.stage != ReportStage::Complete => RunDecision::Wait,
            // The operator must know before the start that consumers have to stay stopped.
            Some(step) if step.task == OutlineTask::Start && self.lacks_consent_to_reset(outline) => {
                RunDecision::Ask(HaltReason::BeyondConsent(ConsentExcess::Step))
            }
            Some(step) if is_stopped => self.decide_while_stopped(report, step),
            _ => self.decide_while_running(report, next, outline, now),
        }
    }

    /// Returns the confirmed stop step for a broker in a crash loop, or why the run must halt. The stop may be
    /// repeated, because supervisord ignores one that comes between two restarts.
    pub(crate) fn confirmed_stop_step(&self) -> Result<OutlineStep, HaltReason> {
        if self.has_started() {
            return Err(HaltReason::FailedStart);
        }
        if self.times_taken(OutlineTask::Stop) >= MAX_STEPS_PER_KIND {
            return Err(HaltReason::TooManyRepeats);
        }
        let shown = self.consent.outline().steps.iter().find(|step| step.task == OutlineTask::Stop);
        shown.cloned().ok_or(HaltReason::BeyondConsent(ConsentExcess::Step))
    }

    fn lacks_consent_to_reset(&self, outline: &Outline) -> bool {
        outline.has_task(OutlineTask::ResetGroups) && !self.consent.outline().has_task(OutlineTask::ResetGroups)
    }

    /// Checks whether `step` is a limit beyond the shown ones, which have all been set.
    fn is_further_limit(&self, step: &OutlineStep) -> bool {
        step.task == OutlineTask::Limit
            && matches!(self.consent.excess_before_planning(step), Some(ConsentExcess::Step | ConsentExcess::Limit(_)))
    }

    fn times_taken(&self, task: OutlineTask) -> usize {
        self.taken.iter().filter(|(taken, _)| *taken == task).count()
    }

    fn last_taken(&self, task: OutlineTask) -> Option<Timestamp> {
        self.taken.iter().rev().find(|(taken, _)| *taken == task).map(|(_, at)| *at)
    }

    fn decide_plan(&self, step: &OutlineStep) -> RunDecision {
        let excess = match step.task {
            // Its plan only names what the check has found, so its cost is known already.
            OutlineTask::AcceptLoss => self.consent.excess_of_plan(step, &step.cost),
            _ => self.consent.excess_before_planning(step),
        };
        if let Some(excess) = excess {
            return RunDecision::Ask(HaltReason::BeyondConsent(excess));
        }
        // Moves and file deletions may repeat without a bound, because each is about another replica or file.
        let is_series = matches!(step.task, OutlineTask::Move | OutlineTask::DeleteFiles);
        let repeats_too_often = !is_series && self.times_taken(step.task) >= MAX_STEPS_PER_KIND;
        if repeats_too_often { RunDecision::Ask(HaltReason::TooManyRepeats) } else { RunDecision::TakeStep }
    }

    fn decide_stop(&self, step: &OutlineStep, now: Timestamp) -> RunDecision {
        match self.last_taken(OutlineTask::Stop) {
            None if self.consent.has_shown(step) => RunDecision::TakeStep,
            None => RunDecision::Ask(HaltReason::BeyondConsent(ConsentExcess::Step)),
            Some(stopped) if now.0 - stopped.0 < START_STOP_TIMEOUT_MS => RunDecision::Wait,
            Some(_) => RunDecision::Ask(HaltReason::TooManyRepeats),
        }
    }

    /// Decides on a step without a plan. The run starts the broker itself, and waits for the operator's shown steps.
    fn decide_while_stopped(&self, report: &HostReport, step: &OutlineStep) -> RunDecision {
        let is_forbidden = report.assessment.verdict == StartVerdict::DoNotStart;
        // Other brokers must come back first. A run on their own host may be doing that.
        let awaits_other_brokers = step.code.as_deref() == Some(NextStep::OTHER_REPLICAS);
        match step.task {
            OutlineTask::Start if is_forbidden => RunDecision::Ask(HaltReason::StartForbidden),
            OutlineTask::Start => match self.consent.excess_of_plan(step, &step.cost) {
                Some(excess) => RunDecision::Ask(HaltReason::BeyondConsent(excess)),
                None => RunDecision::TakeStep,
            },
            OutlineTask::Wait | OutlineTask::Check => RunDecision::Wait,
            _ if awaits_other_brokers || self.consent.has_shown(step) => RunDecision::Wait,
            _ => RunDecision::Ask(if is_forbidden {
                HaltReason::StartForbidden
            } else {
                HaltReason::BeyondConsent(ConsentExcess::Step)
            }),
        }
    }

    fn decide_while_running(
        &self,
        report: &HostReport,
        next: &NextStep,
        outline: &Outline,
        now: Timestamp,
    ) -> RunDecision {
        // A broker whose only problem is an earlier temporary setting counts as healthy. The operator restores that.
        let is_healthy = next.kind == StepKind::RestoreOrKeepSetting || report.label() == VerdictLabel::Healthy;
        let has_plan = outline.steps.iter().any(|step| step.task.is_plan());
        let is_rescued = outline.steps.is_empty() || is_healthy && !has_plan;
        if !is_rescued || report.broker != BrokerState::Running {
            return RunDecision::Wait;
        }
        // The route lifts the quota only once it has seen the effect of the limit.
        let margin = if self.has_quota() { UNSTEADY_RATE_MS } else { 0 };
        match self.watch_until.map(|until| Timestamp(until.0 + margin)) {
            Some(until) if now < until => RunDecision::Watch(until),
            _ => RunDecision::Finish,
        }
    }
}

/// Returns the step that is due. That is the first, unless it asks to stop the producers and a limit comes next.
pub(crate) fn due_step<'a>(report: &HostReport, next: &NextStep, outline: &'a Outline) -> Option<&'a OutlineStep> {
    let awaits_producers = report.broker == BrokerState::Running && matches!(next.kind, StepKind::StopProducers { .. });
    match outline.steps.as_slice() {
        [_, limit, ..] if awaits_producers && !limit.cost.limits.is_empty() => Some(limit),
        steps => steps.first(),
    }
}

/// A confirmed outline, and how much of the loss that it allows the run has used up.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Consent {
    shown: Arc<Outline>,
    confirmed_deletions: DeletionTally,
    deleted_so_far: DeletionTally,
    /// The segments that the shown cleanups delete, as far as no cleanup has touched their partition since.
    segments: BTreeMap<PathBuf, usize>,
    /// The shown limits that have not been set yet.
    limits: Vec<PendingLimit>,
}

/// The oldest records that several steps delete. A limit can include those of a cleanup, and they count once.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
struct DeletionTally {
    by_topic: BTreeMap<String, u64>,
    /// The first and the last offset in each partition.
    ranges: BTreeMap<String, (Offset, Offset)>,
}

impl DeletionTally {
    fn add(&mut self, task: OutlineTask, cost: &StepCost) {
        if !matches!(task, OutlineTask::Cleanup | OutlineTask::Limit) {
            return;
        }
        for entry in cost.loss.deleted_by_plan() {
            let Some(mut records) = entry.count.value() else { continue };
            if let Some((first, last)) = entry.first_offset.zip(entry.last_offset) {
                let earlier = self.ranges.get(&entry.partition).copied();
                let overlap = earlier.map_or(0, |(from, to)| (to.min(last).0 - from.max(first).0 + 1).max(0));
                records = records.min(u64::try_from(last.0 - first.0 + 1 - overlap).unwrap_or(0));
                let (from, to) = earlier.unwrap_or((first, last));
                self.ranges.insert(entry.partition.clone(), (from.min(first), to.max(last)));
            }
            let sum = self.by_topic.entry(topic_of(entry)).or_default();
            *sum = sum.saturating_add(records);
        }
    }
}

/// What a step would do beyond the outline.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ConsentExcess {
    /// It deletes more records of this topic.
    Records(String),
    /// This partition loses other records.
    Range(String),
    /// This consumer group would notice the loss.
    Group(String),
    /// It takes a decision about this damaged partition.
    Decision(String),
    File(PathBuf),
    /// It sets a lower limit for this topic.
    Limit(String),
    /// It limits this topic, and what that deletes was not counted for the confirmation or cannot be counted now.
    NotCounted(String),
    /// It slows the producers more than was shown.
    Quota,
    /// It keeps no backup, although the shown step did.
    Backup,
    /// It is of another kind, or has a higher risk.
    Step,
}

impl Consent {
    pub(crate) fn new(shown: Arc<Outline>) -> Self {
        let mut confirmed_deletions = DeletionTally::default();
        let mut segments = BTreeMap::new();
        for step in &shown.steps {
            confirmed_deletions.add(step.task, &step.cost);
            if step.task == OutlineTask::Cleanup {
                segments.extend(step.cost.deleted_segments.clone());
            }
        }
        let limits = shown.limits().cloned().collect();
        Self { shown, confirmed_deletions, deleted_so_far: DeletionTally::default(), segments, limits }
    }

    pub(crate) fn outline(&self) -> &Outline {
        &self.shown
    }

    pub(crate) fn has_shown(&self, step: &OutlineStep) -> bool {
        let differs_by_code = matches!(step.task, OutlineTask::Repair | OutlineTask::Outside);
        self.shown.steps.iter().any(|shown| shown.task == step.task && (!differs_by_code || shown.code == step.code))
    }

    /// Checks whether the operator chose to keep unrecognized files: the outline had a cleanup, and no `Outside` step.
    pub(crate) fn keeps_unknown_files(&self) -> bool {
        self.shown.has_task(OutlineTask::Cleanup) && !self.shown.has_task(OutlineTask::Outside)
    }

    /// Returns why the confirmation does not include `step`, however few records its plan will delete.
    pub(crate) fn excess_before_planning(&self, step: &OutlineStep) -> Option<ConsentExcess> {
        if !self.has_shown(step) && !self.is_routine(step.task) {
            return Some(ConsentExcess::Step);
        }
        let lowest = self.shown.costs().filter_map(|cost| cost.quota).map(|quota| quota.lowest).min();
        if step.cost.quota.zip(lowest).is_some_and(|(quota, lowest)| quota.rate < lowest) {
            return Some(ConsentExcess::Quota);
        }
        let mut uncounted = self.shown.steps.iter().flat_map(OutlineStep::uncounted_topics);
        let is_limited = |topic: &String| step.cost.limits.iter().any(|limit| limit.topic == *topic);
        if let Some(topic) = uncounted.find(is_limited).or_else(|| step.uncounted_topics().next()) {
            return Some(ConsentExcess::NotCounted(topic));
        }
        self.unconfirmed_limit(&self.limits_to_set(&step.cost.limits))
    }

    /// Returns what the real plan of `step`, which has this `cost`, would do beyond the outline.
    pub(crate) fn excess_of_plan(&self, step: &OutlineStep, cost: &StepCost) -> Option<ConsentExcess> {
        let excess = self.excess_before_planning(step).or_else(|| match step.task {
            // A limit is not checked for consumer groups. Kafka keeps deleting by it, so it can overtake any group.
            OutlineTask::Limit if !cost.limits.is_empty() => {
                self.unconfirmed_limit(&cost.limits).or_else(|| self.unconfirmed_records(step.task, cost))
            }
            OutlineTask::Limit | OutlineTask::Cleanup => {
                self.unconfirmed_records(step.task, cost).or_else(|| self.unconfirmed_group(cost))
            }
            _ => self.unconfirmed_range(cost),
        });
        excess.or_else(|| self.unconfirmed_choice(cost)).or_else(|| self.unconfirmed_risk(step.task, cost))
    }

    pub(crate) fn note_applied(&mut self, task: OutlineTask, cost: &StepCost) {
        self.deleted_so_far.add(task, cost);
        self.segments.retain(|dir, _| !cost.deleted_segments.contains_key(dir));
        self.limits.retain(|shown| cost.limits.iter().all(|set| set.topic != shown.topic));
    }

    /// Returns the segments that were shown. A cleanup that has grown since can be restricted to them.
    pub(crate) fn confirmed_segments(&self) -> &BTreeMap<PathBuf, usize> {
        &self.segments
    }

    /// Returns where the partitions ended when the shown limits were counted.
    pub(crate) fn log_ends(&self) -> BTreeMap<TopicPartition, CountedEnd> {
        self.shown.costs().flat_map(|cost| cost.log_ends.clone()).collect()
    }

    /// Returns the limits to set: the newly `planned` ones, or the confirmed ones if the planned ones are lower.
    pub(crate) fn limits_to_set(&self, planned: &[PendingLimit]) -> Vec<PendingLimit> {
        let is_planned = |shown: &&PendingLimit| planned.iter().any(|limit| limit.topic == shown.topic);
        let shown: Vec<PendingLimit> = self.limits.iter().filter(is_planned).cloned().collect();
        if self.unconfirmed_limit(planned).is_some() && !shown.is_empty() { shown } else { planned.to_vec() }
    }

    /// Checks whether `task` may run although it was not shown: it is usual beside those steps, and loses nothing.
    fn is_routine(&self, task: OutlineTask) -> bool {
        let has = |shown| self.shown.has_task(shown);
        match task {
            OutlineTask::Fix | OutlineTask::Recover | OutlineTask::Cleanup => {
                has(OutlineTask::Start) || has(OutlineTask::Stop)
            }
            OutlineTask::Move => has(OutlineTask::Cleanup) || has(OutlineTask::Limit) || has(OutlineTask::Quota),
            OutlineTask::LiftQuota => true,
            _ => false,
        }
    }

    fn unconfirmed_limit(&self, limits: &[PendingLimit]) -> Option<ConsentExcess> {
        let is_shown = |limit: &&PendingLimit| self.shown.limits().any(|shown| limit.keeps_as_much_as(shown));
        limits.iter().find(|limit| !is_shown(limit)).map(|limit| ConsentExcess::Limit(limit.topic.clone()))
    }

    /// Returns the topic of which `cost` and the applied steps together delete more records than were confirmed.
    fn unconfirmed_records(&self, task: OutlineTask, cost: &StepCost) -> Option<ConsentExcess> {
        let mut total = self.deleted_so_far.clone();
        total.add(task, cost);
        for entry in cost.loss.deleted_by_plan() {
            let topic = topic_of(entry);
            let count = |by_topic: &BTreeMap<String, u64>| by_topic.get(&topic).copied().unwrap_or(0);
            let exceeds = match entry.count.value() {
                Some(_) => {
                    let allowed =
                        count(&self.confirmed_deletions.by_topic).saturating_add(count(&cost.written_since_count));
                    count(&total.by_topic) > allowed
                }
                None if task == OutlineTask::Limit => return Some(ConsentExcess::NotCounted(topic)),
                // The records were not counted, so only the same segments are known to be no more.
                None => cost.deleted_segments.iter().any(|(dir, count)| self.segments.get(dir) < Some(count)),
            };
            if exceeds {
                return Some(ConsentExcess::Records(topic));
            }
        }
        None
    }

    /// Returns a consumer group that the loss of `cost` affects, and that the outline did not name.
    fn unconfirmed_group(&self, cost: &StepCost) -> Option<ConsentExcess> {
        let shown = || self.shown.costs().flat_map(StepCost::data_losses);
        // The outline has said that it does not know all groups.
        if shown().any(|entry| !entry.groups_complete) {
            return None;
        }
        let named: BTreeSet<&str> = shown().flat_map(|entry| &entry.groups).map(|named| named.group.as_str()).collect();
        let other =
            cost.data_losses().flat_map(|entry| &entry.groups).find(|other| !named.contains(other.group.as_str()))?;
        Some(ConsentExcess::Group(other.group.clone()))
    }

    /// Returns a partition that loses offsets outside the ranges that the outline showed.
    fn unconfirmed_range(&self, cost: &StepCost) -> Option<ConsentExcess> {
        // Kafka never acknowledged a half-written batch.
        let mut lost = cost.data_losses().filter(|entry| entry.state != RecordState::Incomplete && !entry.accepted);
        let is_shown = |entry: &LossEntry| {
            self.shown.costs().flat_map(StepCost::data_losses).any(|shown| covers_range(shown, entry))
        };
        lost.find(|entry| !is_shown(entry)).map(|entry| ConsentExcess::Range(entry.partition.clone()))
    }

    /// Returns a decision about damage, or a deleted file, that the outline did not show.
    fn unconfirmed_choice(&self, cost: &StepCost) -> Option<ConsentExcess> {
        let is_decided = |decision| self.shown.costs().any(|shown| shown.decisions.contains(decision));
        if let Some((name, _)) = cost.decisions.iter().find(|&decision| !is_decided(decision)) {
            return Some(ConsentExcess::Decision(name.clone()));
        }
        let other = cost
            .deleted_files
            .iter()
            .find(|file| !self.shown.costs().any(|shown| shown.deleted_files.contains(*file)))?;
        Some(ConsentExcess::File(other.clone()))
    }

    /// Objects to a plan that needs a typed confirmation and is riskier than all shown steps, and to one that deletes
    /// valid records (class C) without a backup, unless a shown step of its kind had none either.
    fn unconfirmed_risk(&self, task: OutlineTask, cost: &StepCost) -> Option<ConsentExcess> {
        if cost.needs_phrase && cost.class > self.shown.highest_class() && task != OutlineTask::LiftQuota {
            return Some(ConsentExcess::Step);
        }
        let mut alike = self.shown.steps.iter().filter(|shown| shown.task == task);
        let loses_for_good = cost.lacks_backup && cost.class == Class::C && task != OutlineTask::AcceptLoss;
        (loses_for_good && !alike.any(|shown| shown.cost.lacks_backup)).then_some(ConsentExcess::Backup)
    }
}
