//! Builds the *outline*: the title, duration and cost of each step back to a serving broker.
//!
//! The operator confirms it. The list of steps is a *route*. The steps before the broker's start are previewed with a
//! *trial*, a plan that is made but not stored. The steps after the start need a running broker, so they are described
//! without a plan.

use std::collections::BTreeSet;

use super::repairs::Situation;
use super::{
    Advisor, Chooser, MAX_ROUNDS, NoPlan, Proposal, RequestStep, RouteKnowledge, cost, move_text, note_failure,
};
use crate::format::quantity::short_list;
use crate::ops::Context;
use crate::ops::offline::backups::backup_evidence;
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{Remedy, RemedyAction};
use crate::plan::loss::LossClaim;
use crate::plan::preflight::ASSUMED_RATES;
use crate::plan::{AdminPlan, AdminRequest, Class, PendingLimit, RecoveryPlan};
use crate::present::cleanup::list;
use crate::present::confirm::PlanSummary;
use crate::present::offline::review::brief_backup as backup_line;
use crate::present::partition_text::partition_count;
use crate::present::plan_line::PlanLine;
use crate::present::review::{PlanReview, ReviewContext};
use crate::present::route::{first_check_text, kept_effect, limit_settings, limits_title, manual_title};
use crate::present::text::{bytes, capitalized, plural, rate, sentence};
use crate::present::volumes::rough_duration;
use crate::route::next_step::{NextStep, StepKind};
use crate::route::outline::{Outline, OutlineStep, OutlineTask, QuotaRange, StepCost, topic_of};
use crate::route::{
    self, ClusterChange, FilesQuestion, RouteRepair, RouteStep, VolumeCleanup, compaction_seconds, copy_seconds,
};

/// The assumed seconds of a startup that recovers nothing.
const START_SECONDS: u64 = 30;
/// The assumed seconds to plan and apply a step, apart from the bytes that it copies.
const STEP_SECONDS: u64 = 5;
/// A step that takes this many seconds names its time.
const NOTABLE_SECONDS: u64 = 60;
const MAX_TOPICS: usize = 2;

/// What the last trial has shown of its plan.
#[derive(Debug, Clone, Default)]
pub(super) struct TrialPreview {
    cost: StepCost,
    details: Vec<PlanLine>,
    /// The line about its backup.
    backup: Option<PlanLine>,
    sum: PlanSummary,
}

impl TrialPreview {
    pub(super) fn of_offline(advisor: &Advisor<'_>, context: &Context, plan: &RecoveryPlan) -> Self {
        let cost = cost::of_offline(advisor.host, plan);
        let room = backup_evidence(context, plan);
        let review = PlanReview::of_offline(plan, "", &cost.loss).with_backup(&room);
        let mut details = review.brief(&ReviewContext::default()).effect;
        let backup = backup_line(plan, &room);
        details.retain(|line| Some(line) != backup.as_ref());
        Self { details, backup, sum: PlanSummary::of(plan), cost }
    }

    pub(super) fn leave_backup_open(&mut self) {
        (self.cost.lacks_backup, self.backup) = (false, None);
    }

    pub(super) fn of_admin(plan: &AdminPlan, request: &AdminRequest, is_lasting: bool) -> Self {
        let brief = PlanReview::of_admin(plan).brief(&ReviewContext { is_lasting, ..ReviewContext::default() });
        Self { cost: cost::of_admin(plan, request), details: brief.effect, ..Self::default() }
    }
}

/// The action of a step that has a plan, and what its trial has shown.
#[derive(Debug, Clone)]
pub(super) struct Tried {
    pub(super) action: String,
    pub(super) code: Option<String>,
    pub(super) preview: Option<TrialPreview>,
}

impl Tried {
    pub(super) fn of(shown: &NextStep, preview: Option<TrialPreview>) -> Self {
        Self { action: shown.action().unwrap_or_default(), code: shown.code.clone(), preview }
    }

    /// Returns the step with the words of its action.
    fn step(self, task: OutlineTask) -> OutlineStep {
        let TrialPreview { cost, details, backup, .. } = self.preview.unwrap_or_default();
        let mut details: Vec<_> = details.into_iter().chain(backup).map(|line| (line.label, line.text)).collect();
        if details.is_empty() {
            details.push(("Does", sentence(&self.action)));
        }
        let title = capitalized(&self.action);
        OutlineStep { task, code: self.code, title, effect: String::new(), seconds: STEP_SECONDS, cost, details }
    }
}

/// Builds the outline of one route.
pub(super) struct Outliner<'r, 'a> {
    pub(super) advisor: &'r mut Advisor<'a>,
    pub(super) known: RouteKnowledge,
    pub(super) found: Situation<'r>,
    /// The bytes that the next startup reads.
    pub(super) startup_bytes: u64,
}

impl Outliner<'_, '_> {
    /// Returns the outline of the route that begins with `first`, for which the advisor has just made `proposal`.
    ///
    /// If a later step cannot be planned, that failure is recorded and the route is chosen again. If the new route has
    /// another first step, the outline ends after `first`.
    pub(super) fn outline(mut self, first: &RouteStep, proposal: &mut Proposal, choose: &Chooser<'_>) -> Outline {
        let mut outline = Outline { spared: self.known.choices.spared.clone(), ..Outline::default() };
        let head = self.first_step(first, proposal);
        let mut planned = vec![first.clone()];
        // It stays open if the later steps cannot be previewed.
        outline.is_open = true;
        for _ in 0..MAX_ROUNDS {
            let route = self.known.choose(choose);
            if let Some(fact) = route.unread {
                self.advisor.read(fact, Some(self.found), &mut self.known);
                continue;
            }
            let Some((again, later)) = route.steps.split_first() else { break };
            if std::mem::discriminant(again) != std::mem::discriminant(first) || again.attempt() != first.attempt() {
                break;
            }
            match self.later_steps(head.as_ref(), later, &route.steps) {
                Ok(steps) => {
                    outline.steps = steps.into_iter().chain(self.pending_limits(route.later)).collect();
                    (outline.is_open, planned) = (route.is_open, route.steps);
                    break;
                }
                Err((step, failure)) => note_failure(&mut self.known, step, failure),
            }
        }
        outline.steps.splice(0..0, head);
        self.finish(outline, &planned)
    }

    /// Returns the outline of a broker that needs no step.
    pub(super) fn without_steps(self) -> Outline {
        let steps = Vec::from_iter(self.pending_limits(self.known.choices.pending.clone()));
        self.finish(Outline { steps, ..Outline::default() }, &[])
    }

    fn pending_limits(&self, limits: Vec<PendingLimit>) -> Option<OutlineStep> {
        if limits.is_empty() { None } else { self.unplanned(&RouteStep::SendLimits(limits)) }
    }

    /// Completes `outline` with the step that lifts a quota, the startup's duration, each volume's usage afterwards,
    /// and the rule of the host's policy that forbids a step, if there is one.
    fn finish(&self, mut outline: Outline, planned: &[RouteStep]) -> Outline {
        let mut pressures = self.known.budgets.iter().filter_map(|budget| budget.pressure.as_ref());
        let has_quota = outline.has(OutlineTask::Quota) || pressures.any(|pressure| pressure.quota_age.is_some());
        if has_quota && outline.has(OutlineTask::Limit) && !outline.has(OutlineTask::LiftQuota) {
            outline.steps.extend(self.unplanned(&RouteStep::LiftQuota));
        }
        settle_start_loss(&mut outline);
        // Kafka recovers by itself unless a step has done that.
        if !outline.has(OutlineTask::Recover) && !outline.has(OutlineTask::Check) {
            for start in outline.steps.iter_mut().filter(|step| step.task == OutlineTask::Start) {
                start.seconds += self.read_seconds();
                start.effect = time_text(start.seconds);
            }
        }
        (outline.ends, outline.hints) =
            self.known.with_space(|space| (route::headings(space, planned), route::hints(space, planned)));
        let policy = &self.advisor.context.settings.policy;
        let mut plans = outline.steps.iter().filter(|step| step.task.is_plan());
        outline.ban = plans.find_map(|step| policy.forbids_class(step.cost.class));
        outline
    }

    /// Describes the first step from the trial that the advisor has just made for `proposal`.
    fn first_step(&mut self, step: &RouteStep, proposal: &mut Proposal) -> Option<OutlineStep> {
        let preview = self.advisor.preview.take();
        if let RouteStep::AskAboutFiles(question) = step {
            let (shown, request) = self.files(question);
            proposal.step = request;
            return Some(shown);
        }
        match &proposal.shown.kind {
            StepKind::Plan(_) => Some(self.planned(step, Tried::of(&proposal.shown, preview))),
            _ => self.manual(&proposal.shown),
        }
    }

    /// Previews the steps after `head`, with consecutive moves as one step. The error names a step that has no plan.
    fn later_steps<'s>(
        &mut self,
        head: Option<&OutlineStep>,
        later: &'s [RouteStep],
        all: &[RouteStep],
    ) -> Result<Vec<OutlineStep>, (&'s RouteStep, NoPlan)> {
        let mut is_after_start = head.is_some_and(|step| step.task == OutlineTask::Start);
        let mut steps = Vec::new();
        for group in later.chunk_by(|a, b| a.move_while_running().and(b.move_while_running()).is_some()) {
            let Some(step) = group.first() else { continue };
            if step.move_while_running().is_some() {
                steps.push(self.later_moves(group, all));
                continue;
            }
            let shown =
                if is_after_start { self.unplanned(step) } else { self.later(step).map_err(|error| (step, error))? };
            is_after_start |= shown.as_ref().is_some_and(|step| step.task == OutlineTask::Start);
            steps.extend(shown);
        }
        Ok(steps)
    }

    /// Returns one step for a `group` of moves. Their destinations may have room only after the other steps of `all`.
    fn later_moves(&self, group: &[RouteStep], all: &[RouteStep]) -> OutlineStep {
        let remedies: Vec<&Remedy> = group.iter().filter_map(RouteStep::move_while_running).collect();
        let ends = self.known.with_space(|space| route::headings(space, all));
        OutlineStep {
            effect: move_text::brief_at_end(&remedies, &self.known.budgets, &ends),
            seconds: group.iter().map(RouteStep::seconds).sum(),
            details: remedies.iter().map(|remedy| ("Does", sentence(&list::remedy_title(remedy)))).collect(),
            ..OutlineStep::new(OutlineTask::Move, move_title(&remedies))
        }
    }

    /// Tries a step on the host as it is now. The steps before it have not made room for it yet.
    fn later(&mut self, step: &RouteStep) -> Result<Option<OutlineStep>, NoPlan> {
        self.advisor.preview = None;
        let tried = match step {
            RouteStep::AskAboutFiles(question) => return Ok(Some(self.files(question).0)),
            RouteStep::SendLimits(_) => return Ok(self.unplanned(step)),
            // Its plan would scan the broker, and the report has all that it accepts.
            RouteStep::Repair(RouteRepair::AcceptLoss) => {
                Tried { action: "accept the loss that has happened".to_owned(), code: None, preview: None }
            }
            RouteStep::Repair(repair) => self.advisor.preview_repair(*repair, self.found)?,
            _ => {
                let shown = self.advisor.prepare(step, Some(self.found), &self.known)?.shown;
                if !matches!(shown.kind, StepKind::Plan(_)) {
                    return Ok(self.manual(&shown));
                }
                Tried::of(&shown, self.advisor.preview.take())
            }
        };
        Ok(Some(self.planned(step, tried)))
    }

    /// Describes a step that has a trial plan, with the title, duration and cost that fit its kind.
    fn planned(&self, step: &RouteStep, tried: Tried) -> OutlineStep {
        let sum = tried.preview.as_ref().map_or_default(|preview| preview.sum);
        match step {
            RouteStep::Cleanup(volumes) => self.cleanup(volumes, sum, tried.step(OutlineTask::Cleanup)),
            RouteStep::Repair(RouteRepair::AcceptLoss) => OutlineStep {
                cost: cost::of_acceptance(&self.found.report.loss),
                ..tried.step(OutlineTask::AcceptLoss)
            },
            RouteStep::Repair(RouteRepair::Fix) => tried.step(OutlineTask::Fix),
            RouteStep::Repair(RouteRepair::Recover | RouteRepair::SkipRecovery | RouteRepair::RecoverFaster) => {
                let mut shown = tried.step(OutlineTask::Recover);
                shown.seconds += copy_seconds(sum.quarantine_bytes);
                if sum.changed > 0 {
                    shown.effect = format!("changes {}", plural(sum.changed, "partition", "partitions"));
                }
                shown
            }
            _ => match self.unplanned(step) {
                Some(words) if tried.preview.is_none() => words,
                // `words` is the step as described without its plan. For a retention limit it has an upper bound of the
                // loss, which is kept because the plan only estimates that.
                Some(words) if words.cost.limits.iter().any(PendingLimit::deletes_records) => {
                    OutlineStep { code: tried.code, ..words }
                }
                Some(words) => {
                    let OutlineStep { code, cost, details, .. } = tried.step(words.task);
                    // The limits of the step say whether the operator has chosen them.
                    let cost = StepCost { limits: words.cost.limits.clone(), quota: words.cost.quota, ..cost };
                    OutlineStep { code, cost, details, ..words }
                }
                None => tried.step(OutlineTask::Repair),
            },
        }
    }

    /// Gives `shown` the title and the duration of a cleanup, by what it deletes, compacts or moves.
    fn cleanup(&self, volumes: &[VolumeCleanup], sum: PlanSummary, mut shown: OutlineStep) -> OutlineStep {
        let lost = shown.cost.lost().map(topic_of);
        let topics = short_list(lost.collect::<BTreeSet<_>>(), MAX_TOPICS);
        let newest = volumes.iter().filter_map(|volume| volume.deleted.newest).max();
        let age = newest.and_then(|at| u64::try_from((self.advisor.context.now.0 - at.0) / 1000).ok());
        let moves: Vec<&Remedy> = volumes.iter().flat_map(VolumeCleanup::moves).collect();
        shown.seconds += copy_seconds(sum.moved_bytes + sum.quarantine_bytes);
        shown.effect = format!("frees {}", bytes(sum.freed_bytes));
        let remedies = volumes.iter().flat_map(|volume| volume.selection.marked());
        let compacted: Vec<&Remedy> = remedies.filter(|remedy| remedy.is_compaction()).collect();
        shown.seconds += compacted.iter().copied().map(compaction_seconds).sum::<u64>();
        shown.title = if topics.is_empty() && moves.is_empty() && !compacted.is_empty() {
            let topics: BTreeSet<&str> = compacted.iter().filter_map(|remedy| remedy.topic()).collect();
            format!("Compact {}, as Kafka would", short_list(topics, MAX_TOPICS))
        } else if topics.is_empty() && moves.is_empty() {
            "Delete what Kafka no longer needs".to_owned()
        } else if topics.is_empty() {
            shown.effect = move_text::brief(&moves, &self.known.budgets);
            move_title(&moves)
        } else if let Some(seconds @ NOTABLE_SECONDS..) = age
            && volumes.iter().all(|volume| volume.emptied == 0)
        {
            format!("Delete records of {topics} older than {}", rough_duration(seconds))
        } else {
            format!("Delete the oldest records of {topics}")
        };
        if !moves.is_empty() && !topics.is_empty() {
            shown.title = format!("{}, and move {}", shown.title, partition_count(moves.len()));
        }
        shown
    }

    /// Returns the step about files that are not Kafka's, and its request if krescue knows what they are.
    fn files(&mut self, question: &FilesQuestion) -> (OutlineStep, Option<RequestStep>) {
        let files = &question.files;
        let step = self.advisor.ask_about_files(question);
        let request = self.advisor.try_files(question);
        let preview = self.advisor.preview.take();
        let tried = Tried { action: list::remedy_title(files), code: step.code.clone(), preview };
        let shown = match request {
            Some(_) => tried.step(OutlineTask::DeleteFiles),
            None => outside(&step),
        };
        (OutlineStep { effect: format!("frees {}", bytes(files.freed)), ..shown }, request)
    }

    /// Returns a change to the running cluster as it is known without its plan.
    fn unplanned(&self, step: &RouteStep) -> Option<OutlineStep> {
        let (task, action, effect) = match step {
            RouteStep::Manual(step) => return self.manual(step),
            RouteStep::SendLimits(limits) => (OutlineTask::Limit, limits_title(limits), String::new()),
            RouteStep::SlowProducers { bytes_per_s, lowest, .. } => {
                let action = format!("slow each producer to {}", rate(*bytes_per_s));
                (OutlineTask::Quota, action, format!("never below {}", rate(*lowest)))
            }
            RouteStep::LiftQuota => (OutlineTask::LiftQuota, "lift the quota".to_owned(), String::new()),
            RouteStep::Relieve(ClusterChange { remedy, .. }) => self.describe_remedy(remedy),
            _ => return None,
        };
        let mut shown = OutlineStep { effect, ..Tried { action, code: None, preview: None }.step(task) };
        if let RouteStep::SlowProducers { bytes_per_s, lowest, .. } = step {
            shown.cost.quota = Some(QuotaRange { rate: *bytes_per_s, lowest: *lowest });
        }
        let limits = step.limits();
        if !limits.is_empty() {
            self.count_limits(limits, &mut shown);
        }
        if let RouteStep::Relieve(ClusterChange { remedy, .. }) = step
            && let RemedyAction::Files { dir, names, .. } = &remedy.action
        {
            shown.code = Some(NextStep::OTHER_FILES.to_owned());
            if task == OutlineTask::DeleteFiles {
                shown.cost.files = names.iter().map(|name| dir.join(name)).collect();
            }
        }
        let delay = self.known.budgets.iter().map(VolumeBudget::retention_delay_s).max();
        shown.seconds = match step {
            RouteStep::SendLimits(_) => delay.unwrap_or(0),
            _ => step.seconds(),
        };
        Some(shown)
    }

    /// Adds what `limits` delete at once, and how much their topics keep afterwards.
    fn count_limits(&self, limits: Vec<PendingLimit>, shown: &mut OutlineStep) {
        shown.details.extend(limits.iter().map(|limit| ("Sets", limit_settings(limit))));
        shown.cost = cost::bound_of_limits(&self.advisor.context, self.advisor.host, limits);
        for limit in &shown.cost.limits {
            let Some(size) = limit.value("retention.bytes").and_then(|bytes| u64::try_from(bytes).ok()) else {
                continue;
            };
            let pressures = self.known.budgets.iter().filter_map(|budget| budget.pressure.as_ref());
            let seconds = pressures.filter_map(|pressure| pressure.projection.seconds_in(&limit.topic, size)).min();
            shown.cost.kept_seconds.extend(seconds.map(|seconds| (limit.topic.clone(), seconds)));
        }
        shown.details.extend(first_check_text(shown).map(|text| ("Deletes", text)));
        if let Some(effect) = kept_effect(shown) {
            shown.effect = effect;
        }
    }

    fn describe_remedy(&self, remedy: &Remedy) -> (OutlineTask, String, String) {
        let frees = format!("frees {}", list::remedy_frees(remedy));
        let title = list::remedy_title(remedy);
        match &remedy.action {
            RemedyAction::Retention(limit) => {
                let title = format!("limit {} to {} per partition", limit.topic, bytes(limit.bytes));
                (OutlineTask::Limit, title, String::new())
            }
            RemedyAction::Fit(_) => (OutlineTask::Limit, title, String::new()),
            _ if remedy.is_move() => (OutlineTask::Move, title, move_text::brief(&[remedy], &self.known.budgets)),
            _ if remedy.may_be_needed() => (OutlineTask::Outside, format!("if it is no longer needed, {title}"), frees),
            _ if remedy.is_outside_kafka() => (OutlineTask::DeleteFiles, title, frees),
            _ => (OutlineTask::Limit, title, frees),
        }
    }

    /// Describes a step that has no plan, such as the start of the broker. Returns `None` if it has no text.
    fn manual(&self, step: &NextStep) -> Option<OutlineStep> {
        let step = &self.advisor.naming_this_broker(step.clone().into()).shown;
        step.text()?;
        let mut shown = OutlineStep { task: OutlineTask::of_manual(step), ..outside(step) };
        match shown.task {
            OutlineTask::Start => {
                shown.cost = cost::of_start(&self.found.report.loss);
                shown.seconds = START_SECONDS;
            }
            OutlineTask::Check => {
                shown.seconds = self.read_seconds() + STEP_SECONDS;
                shown.effect = time_text(shown.seconds);
            }
            OutlineTask::Stop => shown.seconds = STEP_SECONDS,
            OutlineTask::ResetGroups => {
                shown.cost = StepCost { class: Class::B, claim: LossClaim::Risk(Class::B), ..StepCost::default() };
                shown.seconds = STEP_SECONDS;
            }
            _ if let StepKind::AwaitFreeing { within_ms, .. } = step.kind => shown.seconds = within_ms / 1000,
            _ => {}
        }
        Some(shown)
    }

    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a whole, positive constant")]
    fn read_seconds(&self) -> u64 {
        self.startup_bytes / ASSUMED_RATES.disk as u64
    }
}

/// Removes from the start step's loss the partitions that an earlier step repairs. That loss was counted for a start
/// right now, without those repairs.
fn settle_start_loss(outline: &mut Outline) {
    let decided: BTreeSet<String> =
        outline.costs().flat_map(|cost| &cost.decisions).map(|(partition, _)| partition.clone()).collect();
    for start in outline.steps.iter_mut().filter(|step| step.task == OutlineTask::Start && !decided.is_empty()) {
        let mut loss = std::mem::take(&mut start.cost.loss);
        loss.entries.retain(|entry| !decided.contains(&entry.partition));
        start.cost = cost::of_start(&loss);
    }
}

/// Describes a step that the operator takes outside krescue.
fn outside(step: &NextStep) -> OutlineStep {
    let details = step.text().map(|text| ("Step", text)).into_iter().collect();
    OutlineStep { code: step.code.clone(), details, ..OutlineStep::new(OutlineTask::Outside, manual_title(step)) }
}

fn time_text(seconds: u64) -> String {
    if seconds < NOTABLE_SECONDS { String::new() } else { format!("about {}", rough_duration(seconds)) }
}

fn move_title(moves: &[&Remedy]) -> String {
    match moves {
        [only] => capitalized(&list::remedy_title(only)),
        _ => format!("Move {}", partition_count(moves.len())),
    }
}
