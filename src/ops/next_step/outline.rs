//! Builds the *outline*: the title, duration and cost of each step back to a serving broker.
//!
//! The operator confirms it. The list of steps is a *route*, and a `Chooser` picks one from the facts about free space.
//! The `Advisor` previews each step before the broker's start with a *trial*, a plan that is made but not stored. The
//! steps after the start need a running broker, so they are described without a plan. A *limit* is a topic's new
//! retention setting, which is queued until a broker can receive it.

use std::collections::BTreeSet;

use super::repairs::CheckResults;
use super::{Advisor, Chooser, MAX_ROUNDS, NoPlan, Proposal, RouteInputs, StepCommand, cost, move_text, note_failure};
use crate::format::quantity::short_list;
use crate::ops::Context;
use crate::ops::offline::backups::measure_backup_fit;
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{Remedy, RemedyAction};
use crate::plan::loss::LossClaim;
use crate::plan::preflight::ASSUMED_RATES;
use crate::plan::{AdminPlan, AdminRequest, Class, PendingLimit, RecoveryPlan};
use crate::present::cleanup::list;
use crate::present::confirm::PlanSummary;
use crate::present::offline::review::brief_backup;
use crate::present::partition_text::partition_count;
use crate::present::plan_line::PlanLine;
use crate::present::review::{PlanReview, ReviewContext};
use crate::present::route::{immediate_loss_text, kept_time_text, limit_settings_text, limits_title, manual_title};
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
const MAX_TITLE_TOPICS: usize = 2;

/// What the last trial has shown of its plan.
#[derive(Debug, Clone, Default)]
pub(super) struct TrialPreview {
    cost: StepCost,
    details: Vec<PlanLine>,
    backup_line: Option<PlanLine>,
    summary: PlanSummary,
}

impl TrialPreview {
    pub(super) fn of_offline(advisor: &Advisor<'_>, context: &Context, plan: &RecoveryPlan) -> Self {
        let cost = cost::of_offline_plan(advisor.host, plan);
        let backup_fits = measure_backup_fit(context, plan);
        let review = PlanReview::of_offline(plan, "", &cost.loss).with_backup_fits(&backup_fits);
        let mut details = review.brief(&ReviewContext::default()).effect;
        let backup_line = brief_backup(plan, &backup_fits);
        details.retain(|line| Some(line) != backup_line.as_ref());
        Self { details, backup_line, summary: PlanSummary::of(plan), cost }
    }

    /// Drops what the trial says about the backup, because the steps before this one change whether it fits.
    pub(super) fn forget_backup(&mut self) {
        self.cost.lacks_backup = false;
        self.backup_line = None;
    }

    /// Previews a change to the running cluster. `is_lasting` means that it is not to be undone after the emergency.
    pub(super) fn of_admin(plan: &AdminPlan, request: &AdminRequest, is_lasting: bool) -> Self {
        let brief = PlanReview::of_admin(plan).brief(&ReviewContext { is_lasting, ..ReviewContext::default() });
        Self { cost: cost::of_admin_plan(plan, request), details: brief.effect, ..Self::default() }
    }
}

/// The action of a step that has a plan, and what its trial has shown.
#[derive(Debug, Clone)]
pub(super) struct TriedStep {
    pub(super) action: String,
    pub(super) code: Option<String>,
    pub(super) preview: Option<TrialPreview>,
}

impl TriedStep {
    pub(super) fn new(step: &NextStep, preview: Option<TrialPreview>) -> Self {
        Self { action: step.action().unwrap_or_default(), code: step.code.clone(), preview }
    }

    fn into_step(self, task: OutlineTask) -> OutlineStep {
        let TrialPreview { cost, details, backup_line, .. } = self.preview.unwrap_or_default();
        let mut details: Vec<_> = details.into_iter().chain(backup_line).map(|line| (line.label, line.text)).collect();
        if details.is_empty() {
            details.push(("Does", sentence(&self.action)));
        }
        let title = capitalized(&self.action);
        OutlineStep { task, code: self.code, title, effect: String::new(), seconds: STEP_SECONDS, cost, details }
    }
}

pub(super) struct Outliner<'r, 'a> {
    pub(super) advisor: &'r mut Advisor<'a>,
    pub(super) inputs: RouteInputs,
    pub(super) check: CheckResults<'r>,
    pub(super) startup_bytes: u64,
}

impl Outliner<'_, '_> {
    /// Returns the outline of the route that begins with `first`, for which the advisor has just made `proposal`.
    ///
    /// The route is chosen again after reading a fact that it lacks, or after a later step has failed to plan. If its
    /// first step then differs in kind or in method (`attempt`), the outline ends after `first`.
    pub(super) fn outline(mut self, first: &RouteStep, proposal: &mut Proposal, choose: &Chooser<'_>) -> Outline {
        let mut outline = Outline { spared_topics: self.inputs.choices.spared_topics.clone(), ..Outline::default() };
        let head = self.describe_first(first, proposal);
        let mut route_steps = vec![first.clone()];
        // An open outline may have more steps than it shows. It stays open if the later steps cannot be previewed.
        outline.is_open_ended = true;
        for _ in 0..MAX_ROUNDS {
            let route = self.inputs.choose(choose);
            if let Some(fact) = route.unread_fact {
                self.advisor.read_fact(fact, Some(self.check), &mut self.inputs);
                continue;
            }
            let Some((new_first, later)) = route.steps.split_first() else { break };
            let is_same_kind = std::mem::discriminant(new_first) == std::mem::discriminant(first);
            if !is_same_kind || new_first.attempt() != first.attempt() {
                break;
            }
            match self.describe_later_steps(head.as_ref(), later, &route.steps) {
                Ok(steps) => {
                    outline.steps = steps.into_iter().chain(self.describe_queued_limits(route.later_limits)).collect();
                    outline.is_open_ended = route.is_open_ended;
                    route_steps = route.steps;
                    break;
                }
                Err((step, failure)) => note_failure(&mut self.inputs, step, failure),
            }
        }
        outline.steps.splice(0..0, head);
        self.finish(outline, &route_steps)
    }

    /// Returns the outline of a broker that needs no step.
    pub(super) fn without_steps(self) -> Outline {
        let steps = Vec::from_iter(self.describe_queued_limits(self.inputs.choices.pending_limits.clone()));
        self.finish(Outline { steps, ..Outline::default() }, &[])
    }

    fn describe_queued_limits(&self, limits: Vec<PendingLimit>) -> Option<OutlineStep> {
        if limits.is_empty() { None } else { self.describe_unplanned(&RouteStep::SendLimits(limits)) }
    }

    /// Completes `outline` with the step that lifts a quota, the startup's duration, each volume's usage afterwards,
    /// and the rule of the host's policy that forbids a step, if there is one.
    fn finish(&self, mut outline: Outline, route_steps: &[RouteStep]) -> Outline {
        let mut pressures = self.inputs.budgets.iter().filter_map(|budget| budget.pressure.as_ref());
        let has_quota = outline.has_task(OutlineTask::Quota) || pressures.any(|pressure| pressure.quota_age.is_some());
        // A retention limit makes the quota needless.
        if has_quota && outline.has_task(OutlineTask::Limit) && !outline.has_task(OutlineTask::LiftQuota) {
            outline.steps.extend(self.describe_unplanned(&RouteStep::LiftQuota));
        }
        drop_repaired_from_start_loss(&mut outline);
        // Kafka recovers by itself unless a step has done that.
        if !outline.has_task(OutlineTask::Recover) && !outline.has_task(OutlineTask::Check) {
            for start in outline.steps.iter_mut().filter(|step| step.task == OutlineTask::Start) {
                start.seconds += self.startup_read_seconds();
                start.effect = time_text(start.seconds);
            }
        }
        self.inputs.with_space(|space| {
            outline.usage_afterward = route::usage_after_steps(space, route_steps);
            outline.hints = route::hints(space, route_steps);
        });
        let policy = &self.advisor.context.settings.policy;
        let mut plans = outline.steps.iter().filter(|step| step.task.is_plan());
        outline.forbidding_rule = plans.find_map(|step| policy.forbids_class(step.cost.class));
        outline
    }

    /// Describes the first step from the trial that the advisor has just made for `proposal`.
    fn describe_first(&mut self, step: &RouteStep, proposal: &mut Proposal) -> Option<OutlineStep> {
        let preview = self.advisor.last_preview.take();
        if let RouteStep::AskAboutFiles(question) = step {
            let (entry, command) = self.describe_files(question);
            proposal.command = command;
            return Some(entry);
        }
        match &proposal.next_step.kind {
            StepKind::Plan(_) => Some(self.describe_planned(step, TriedStep::new(&proposal.next_step, preview))),
            _ => self.describe_manual(&proposal.next_step),
        }
    }

    /// Previews the steps after `head`, with consecutive moves as one step. The error names a step that has no plan.
    fn describe_later_steps<'s>(
        &mut self,
        head: Option<&OutlineStep>,
        later: &'s [RouteStep],
        route_steps: &[RouteStep],
    ) -> Result<Vec<OutlineStep>, (&'s RouteStep, NoPlan)> {
        let mut is_after_start = head.is_some_and(|step| step.task == OutlineTask::Start);
        let is_move = |step: &RouteStep| step.move_while_running().is_some();
        let mut steps = Vec::new();
        for group in later.chunk_by(|a, b| is_move(a) && is_move(b)) {
            let Some(step) = group.first() else { continue };
            if is_move(step) {
                steps.push(self.describe_moves(group, route_steps));
                continue;
            }
            let entry = if is_after_start {
                self.describe_unplanned(step)
            } else {
                self.try_later_step(step).map_err(|error| (step, error))?
            };
            is_after_start |= entry.as_ref().is_some_and(|step| step.task == OutlineTask::Start);
            steps.extend(entry);
        }
        Ok(steps)
    }

    /// Returns one step for several `moves`. Their destinations may have room only after the other `route_steps`.
    fn describe_moves(&self, moves: &[RouteStep], route_steps: &[RouteStep]) -> OutlineStep {
        let remedies: Vec<&Remedy> = moves.iter().filter_map(RouteStep::move_while_running).collect();
        let final_usages = self.inputs.with_space(|space| route::usage_after_steps(space, route_steps));
        OutlineStep {
            effect: move_text::brief_at_end(&remedies, &self.inputs.budgets, &final_usages),
            seconds: moves.iter().map(RouteStep::expected_seconds).sum(),
            details: remedies.iter().map(|remedy| ("Does", sentence(&list::remedy_title(remedy)))).collect(),
            ..OutlineStep::new(OutlineTask::Move, move_title(&remedies))
        }
    }

    /// Tries a step on the host as it is now. The steps before it have not made room for it yet.
    fn try_later_step(&mut self, step: &RouteStep) -> Result<Option<OutlineStep>, NoPlan> {
        self.advisor.last_preview = None;
        let tried = match step {
            RouteStep::AskAboutFiles(question) => return Ok(Some(self.describe_files(question).0)),
            RouteStep::SendLimits(_) => return Ok(self.describe_unplanned(step)),
            // This step gets no trial, which would scan the broker. The check's report already lists the losses.
            RouteStep::Repair(RouteRepair::AcceptLoss) => {
                TriedStep { action: "accept the loss that has happened".to_owned(), code: None, preview: None }
            }
            RouteStep::Repair(repair) => self.advisor.preview_repair(*repair, self.check)?,
            _ => {
                let next_step = self.advisor.prepare_step(step, Some(self.check), &self.inputs)?.next_step;
                if !matches!(next_step.kind, StepKind::Plan(_)) {
                    return Ok(self.describe_manual(&next_step));
                }
                TriedStep::new(&next_step, self.advisor.last_preview.take())
            }
        };
        Ok(Some(self.describe_planned(step, tried)))
    }

    /// Describes a step that has a trial plan, with the title, duration and cost that fit its kind.
    fn describe_planned(&self, step: &RouteStep, tried: TriedStep) -> OutlineStep {
        let summary = tried.preview.as_ref().map_or_default(|preview| preview.summary);
        match step {
            RouteStep::Cleanup(volumes) => self.describe_cleanup(volumes, summary, tried),
            RouteStep::Repair(RouteRepair::AcceptLoss) => OutlineStep {
                cost: cost::of_acceptance(&self.check.report.loss),
                ..tried.into_step(OutlineTask::AcceptLoss)
            },
            RouteStep::Repair(RouteRepair::Fix) => tried.into_step(OutlineTask::Fix),
            RouteStep::Repair(RouteRepair::Recover | RouteRepair::RecoverAfterKills | RouteRepair::RecoverFaster) => {
                let mut entry = tried.into_step(OutlineTask::Recover);
                entry.seconds += copy_seconds(summary.quarantine_bytes);
                if summary.changed_partitions > 0 {
                    entry.effect = format!("changes {}", plural(summary.changed_partitions, "partition", "partitions"));
                }
                entry
            }
            _ => match self.describe_unplanned(step) {
                Some(unplanned) if tried.preview.is_none() => unplanned,
                // A retention limit keeps its upper bound of the loss, because the plan only estimates that.
                Some(unplanned) if unplanned.cost.limits.iter().any(PendingLimit::deletes_records) => {
                    OutlineStep { code: tried.code, ..unplanned }
                }
                Some(unplanned) => {
                    let OutlineStep { code, cost, details, .. } = tried.into_step(unplanned.task);
                    // The trial marks all limits as krescue's choice. The step knows which the operator chose.
                    let cost = StepCost { limits: unplanned.cost.limits.clone(), quota: unplanned.cost.quota, ..cost };
                    OutlineStep { code, cost, details, ..unplanned }
                }
                None => tried.into_step(OutlineTask::Repair),
            },
        }
    }

    /// Describes a cleanup. Its title and duration depend on what it deletes, compacts or moves.
    fn describe_cleanup(&self, volumes: &[VolumeCleanup], summary: PlanSummary, tried: TriedStep) -> OutlineStep {
        let mut entry = tried.into_step(OutlineTask::Cleanup);
        let losses = entry.cost.data_losses().map(topic_of);
        let losing_topics = short_list(losses.collect::<BTreeSet<_>>(), MAX_TITLE_TOPICS);
        let newest = volumes.iter().filter_map(|volume| volume.deleted.newest_record_at).max();
        let age_seconds = newest.and_then(|at| u64::try_from((self.advisor.context.now.0 - at.0) / 1000).ok());
        let moves: Vec<&Remedy> = volumes.iter().flat_map(VolumeCleanup::moves).collect();
        entry.seconds += copy_seconds(summary.moved_bytes + summary.quarantine_bytes);
        entry.effect = format!("frees {}", bytes(summary.freed_bytes));
        let remedies = volumes.iter().flat_map(|volume| volume.selection.marked());
        let compacted: Vec<&Remedy> = remedies.filter(|remedy| remedy.is_compaction()).collect();
        entry.seconds += compacted.iter().copied().map(compaction_seconds).sum::<u64>();
        entry.title = if losing_topics.is_empty() && moves.is_empty() && !compacted.is_empty() {
            let topics: BTreeSet<&str> = compacted.iter().filter_map(|remedy| remedy.topic()).collect();
            format!("Compact {}, as Kafka would", short_list(topics, MAX_TITLE_TOPICS))
        } else if losing_topics.is_empty() && moves.is_empty() {
            "Delete what Kafka no longer needs".to_owned()
        } else if losing_topics.is_empty() {
            entry.effect = move_text::brief(&moves, &self.inputs.budgets);
            move_title(&moves)
        } else if let Some(seconds @ NOTABLE_SECONDS..) = age_seconds
            && volumes.iter().all(|volume| volume.emptied_partitions == 0)
        {
            format!("Delete records of {losing_topics} older than {}", rough_duration(seconds))
        } else {
            format!("Delete the oldest records of {losing_topics}")
        };
        if !moves.is_empty() && !losing_topics.is_empty() {
            entry.title = format!("{}, and move {}", entry.title, partition_count(moves.len()));
        }
        entry
    }

    /// Returns the step about files that are not Kafka's, and its command if krescue knows what they are.
    fn describe_files(&mut self, question: &FilesQuestion) -> (OutlineStep, Option<StepCommand>) {
        let files = &question.files;
        let step = self.advisor.ask_about_files(question);
        let command = self.advisor.try_file_deletion(question);
        let preview = self.advisor.last_preview.take();
        let tried = TriedStep { action: list::remedy_title(files), code: step.code.clone(), preview };
        let entry = match command {
            Some(_) => tried.into_step(OutlineTask::DeleteFiles),
            None => describe_outside(&step),
        };
        (OutlineStep { effect: format!("frees {}", bytes(files.freed)), ..entry }, command)
    }

    /// Describes a manual step or a change to the running cluster without making its plan. Other steps get `None`.
    fn describe_unplanned(&self, step: &RouteStep) -> Option<OutlineStep> {
        let (task, action, effect) = match step {
            RouteStep::Manual(step) => return self.describe_manual(step),
            RouteStep::SendLimits(limits) => (OutlineTask::Limit, limits_title(limits), String::new()),
            RouteStep::SlowProducers { bytes_per_s, min_bytes_per_s, .. } => {
                let action = format!("slow each producer to {}", rate(*bytes_per_s));
                (OutlineTask::Quota, action, format!("never below {}", rate(*min_bytes_per_s)))
            }
            RouteStep::LiftQuota => (OutlineTask::LiftQuota, "lift the quota".to_owned(), String::new()),
            RouteStep::ChangeCluster(ClusterChange { remedy, .. }) => self.describe_remedy(remedy),
            _ => return None,
        };
        let mut entry = OutlineStep { effect, ..TriedStep { action, code: None, preview: None }.into_step(task) };
        if let RouteStep::SlowProducers { bytes_per_s, min_bytes_per_s, .. } = step {
            entry.cost.quota = Some(QuotaRange { rate: *bytes_per_s, lowest: *min_bytes_per_s });
        }
        let limits = step.limits();
        if !limits.is_empty() {
            self.add_cost_of_limits(limits, &mut entry);
        }
        if let RouteStep::ChangeCluster(ClusterChange { remedy, .. }) = step
            && let RemedyAction::Files { dir, names, .. } = &remedy.action
        {
            entry.code = Some(NextStep::OTHER_FILES.to_owned());
            if task == OutlineTask::DeleteFiles {
                entry.cost.deleted_files = names.iter().map(|name| dir.join(name)).collect();
            }
        }
        let delay = self.inputs.budgets.iter().map(VolumeBudget::retention_delay_s).max();
        entry.seconds = match step {
            RouteStep::SendLimits(_) => delay.unwrap_or(0),
            _ => step.expected_seconds(),
        };
        Some(entry)
    }

    /// Adds what `limits` delete at once, and how much their topics keep afterwards.
    fn add_cost_of_limits(&self, limits: Vec<PendingLimit>, entry: &mut OutlineStep) {
        entry.details.extend(limits.iter().map(|limit| ("Sets", limit_settings_text(limit))));
        entry.cost = cost::upper_bound_of_limits(&self.advisor.context, self.advisor.host, limits);
        for limit in &entry.cost.limits {
            let Some(size) = limit.value("retention.bytes").and_then(|bytes| u64::try_from(bytes).ok()) else {
                continue;
            };
            let pressures = self.inputs.budgets.iter().filter_map(|budget| budget.pressure.as_ref());
            let seconds = pressures.filter_map(|pressure| pressure.projection.seconds_in(&limit.topic, size)).min();
            entry.cost.kept_seconds.extend(seconds.map(|seconds| (limit.topic.clone(), seconds)));
        }
        entry.details.extend(immediate_loss_text(entry).map(|text| ("Deletes", text)));
        if let Some(effect) = kept_time_text(entry) {
            entry.effect = effect;
        }
    }

    /// Returns the task, action and effect of `remedy`. A `Fit` shortens the large topics' retention by the same share.
    fn describe_remedy(&self, remedy: &Remedy) -> (OutlineTask, String, String) {
        let frees = format!("frees {}", list::remedy_freed_text(remedy));
        let title = list::remedy_title(remedy);
        match &remedy.action {
            RemedyAction::Retention(limit) => {
                let title = format!("limit {} to {} per partition", limit.topic, bytes(limit.bytes));
                (OutlineTask::Limit, title, String::new())
            }
            RemedyAction::Fit(_) => (OutlineTask::Limit, title, String::new()),
            _ if remedy.is_move() => (OutlineTask::Move, title, move_text::brief(&[remedy], &self.inputs.budgets)),
            _ if remedy.may_be_needed() => (OutlineTask::Outside, format!("if it is no longer needed, {title}"), frees),
            _ if remedy.is_outside_kafka() => (OutlineTask::DeleteFiles, title, frees),
            _ => (OutlineTask::Limit, title, frees),
        }
    }

    /// Describes a step that has no plan, such as the start of the broker. Returns `None` if it has no text.
    fn describe_manual(&self, step: &NextStep) -> Option<OutlineStep> {
        let step = &self.advisor.with_run_options(step.clone().into()).next_step;
        step.text()?;
        let mut entry = OutlineStep { task: OutlineTask::of_manual(step), ..describe_outside(step) };
        match entry.task {
            OutlineTask::Start => {
                entry.cost = cost::of_start(&self.check.report.loss);
                entry.seconds = START_SECONDS;
            }
            OutlineTask::Check => {
                entry.seconds = self.startup_read_seconds() + STEP_SECONDS;
                entry.effect = time_text(entry.seconds);
            }
            OutlineTask::Stop => entry.seconds = STEP_SECONDS,
            OutlineTask::ResetGroups => {
                entry.cost = StepCost { class: Class::B, claim: LossClaim::Risk(Class::B), ..StepCost::default() };
                entry.seconds = STEP_SECONDS;
            }
            _ if let StepKind::AwaitFreeing { within_ms, .. } = step.kind => entry.seconds = within_ms / 1000,
            _ => {}
        }
        Some(entry)
    }

    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a whole, positive constant")]
    fn startup_read_seconds(&self) -> u64 {
        self.startup_bytes / ASSUMED_RATES.disk_rate as u64
    }
}

/// Removes from the start step's loss the partitions that an earlier step repairs. That loss was counted for a start
/// right now, without those repairs.
fn drop_repaired_from_start_loss(outline: &mut Outline) {
    let decided: BTreeSet<String> =
        outline.costs().flat_map(|cost| &cost.decisions).map(|(partition, _)| partition.clone()).collect();
    for start in outline.steps.iter_mut().filter(|step| step.task == OutlineTask::Start && !decided.is_empty()) {
        let mut loss = std::mem::take(&mut start.cost.loss);
        loss.entries.retain(|entry| !decided.contains(&entry.partition));
        start.cost = cost::of_start(&loss);
    }
}

/// Describes a step that the operator takes outside krescue.
fn describe_outside(step: &NextStep) -> OutlineStep {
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
