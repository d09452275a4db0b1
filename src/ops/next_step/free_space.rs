//! Makes the plans that free space on a volume, or keep it free, for the steps of a route back to a serving broker.
//!
//! A *remedy* is one way to free space, such as deleting old segments or moving a partition. On a volume that Kafka
//! does not serve, a *cleanup* applies remedies directly to the files. On one that the broker serves, a plan deletes
//! files that are not Kafka's or changes the running cluster. Each plan is first made as a *trial*, which writes
//! nothing and must pass the *gate*, the check of all its preconditions.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::outline::TrialPreview;
use super::repairs::RepairCandidate;
use super::{Advisor, NoPlan, PreparedStep, Proposal, RequestStep, move_text, step_of_error};
use crate::check::report::{BrokerState, HostReport};
use crate::client::Client;
use crate::engine::StoredPlan;
use crate::host::{Host, HostAccess};
use crate::log::FindingCode;
use crate::metadata::min_segment_bytes;
use crate::ops::admin::cluster_admin::{ClusterAdmin, change_step, lasting_step, trial_of_pending, trial_plan};
use crate::ops::admin::facts::{producer_quotas, quota_enforcer, retention_check_interval, topic_values};
use crate::ops::admin::gate::largest_fetch;
use crate::ops::admin::pending_limits;
use crate::ops::cleanup::{CleanupInspection, KeyReading, files_request, remedy_command};
use crate::ops::cluster::of_host;
use crate::ops::offline::gate::{GateRefusal, check_dirs_offline};
use crate::ops::offline::{location_options, repeated_options, resume_command};
use crate::ops::service::hold_line;
use crate::ops::volumes::pressure::pressures;
use crate::ops::{ErrorCode, OpError};
use crate::plan::PlanCommand;
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{
    Also, Choices, CleanupRequest, DeletionCost, Marks, Remedy, RemedyAction, RemedyList, RowName, Selection,
    VolumeGoal,
};
use crate::plan::preflight::{Problem, StartupFacts, missing_inodes};
use crate::plan::volumes::{CleanerSettings, RESCUE_SECONDS, SizeLimits};
use crate::plan::{AdminPlan, AdminRequest, PendingLimit, QuotaEnforcer, QuotaLimit, RecoveryPlan};
use crate::present::cleanup::summary::{compacted_count_text, unselected_compactions_text};
use crate::present::cleanup::{list, refill_remark, size};
use crate::present::confirm::PlanSummary;
use crate::present::offline::request::Request;
use crate::present::partition_text::partition_count;
use crate::present::route::limits_title;
use crate::present::text::{bytes, with_period};
use crate::route::free_space::{self, Size};
use crate::route::next_step::{CleanupObstacle, NextStep, RestartCause, StepKind};
use crate::route::{self, Cleanups, ClusterChange, ClusterState, FilesQuestion, RouteStep, ShortVolume, VolumeCleanup};
use crate::terms::{CommandLine, Order};

/// What can be freed on the volumes that lack space. It is read once, and the route chooses its cleanups from it.
pub(super) struct ReadCleanups {
    inspection: CleanupInspection,
    volumes: Vec<ShortVolume>,
    /// The broker with its topic settings, if the check has left those unread.
    host: Option<Host>,
}

impl ReadCleanups {
    pub(super) fn facts(&self) -> Cleanups<'_> {
        Cleanups { candidates: self.inspection.list(), volumes: &self.volumes, held: self.inspection.held_space() }
    }
}

impl Advisor<'_> {
    /// Reads what can be freed on the volumes of `goals`. The error is what the operator must do before any cleanup.
    pub(super) fn read_cleanups(
        &self,
        mut goals: Vec<VolumeGoal>,
        budgets: &[VolumeBudget],
    ) -> Result<ReadCleanups, Box<NextStep>> {
        let refusal = |error: OpError| Box::new(step_of_error(&error));
        if goals.is_empty() {
            return Err(Box::new(NextStep::NOTHING));
        }
        let budget_of = |dir: &Path| budgets.iter().find(|budget| budget.holds(dir));
        let cleaner_need = |dir: &Path| budget_of(dir).map_or(0, |budget| budget.cleaner);
        let least = goals.iter().map(|goal| goal.bytes.max(cleaner_need(&goal.dir))).max().unwrap_or(0);
        let lacks_space = goals.iter().filter_map(|goal| budget_of(&goal.dir)).any(|budget| budget.missing() > 0);
        // A volume that lacks nothing is listed only for the files that are not Kafka's.
        let keys = if least > 0 || lacks_space { KeyReading::ForProposal(least) } else { KeyReading::Skipped };
        let dir = goals.remove(0).dir;
        let reopened = self.beside_broker(&dir)?;
        let host = reopened.as_ref().unwrap_or(self.host);
        if let Some(state_dir) = &self.context.settings.state_dir
            && let Some(stored) = StoredPlan::stalled(&state_dir.value, std::slice::from_ref(&dir))
        {
            let command = resume_command(&self.context, &stored.plan, &stored.hash);
            return Err(Box::new(StepKind::ResumeCleanup { command }.into()));
        }
        // Without amounts, the inspection reads only the list.
        let others = goals.into_iter().filter(|goal| !host.is_foreign_dir(&goal.dir));
        let others = others.map(|goal| VolumeGoal { bytes: 0, ..goal }).collect();
        let choices = Choices { volumes: others, ..Choices::default() };
        let request = amount_request(host, &dir, 0, choices);
        let inspection = CleanupInspection::read_for_proposal(&self.context, host, &request, keys).map_err(refusal)?;
        let mut volumes = Vec::new();
        for part in &inspection.parts {
            let mut part = part.clone();
            part.others.budget.repairs = budget_of(&part.goal.dir).map_or(0, |budget| budget.repairs);
            part.others.budget.cleaner = cleaner_need(&part.goal.dir);
            part.others.budget.doubtful = inspection.doubtful_catch_up(&part.log_dirs);
            let unknown_topics = match inspection.parts.len() {
                _ if inspection.unnamed.is_empty() => BTreeMap::new(),
                1 => inspection.unnamed.clone(),
                // The inspection sums the topics with unknown settings over all volumes, so this volume is read alone.
                _ => self.inspect(host, &part.goal.dir, Choices::default()).map_err(refusal)?.unnamed,
            };
            let unread_active_bytes = if host.skips_batches() { inspection.active_bytes(&part.log_dirs) } else { 0 };
            volumes.push(ShortVolume { part, unread_active_bytes, unknown_topics });
        }
        Ok(ReadCleanups { inspection, volumes, host: reopened })
    }

    /// Reopens a running broker with its topic settings, or returns `None` if it is not running. The error is the step
    /// that the operator must take before the log dir `dir` can be changed.
    fn beside_broker(&self, dir: &Path) -> Result<Option<Host>, Box<NextStep>> {
        if !self.host.broker_state.is_running() {
            return Ok(None);
        }
        if let Err(error) = check_dirs_offline(self.host, &[dir.to_owned()]) {
            if !self.host.offline_dirs().any(|offline| offline == dir) {
                return Err(Box::new(step_of_error(&error)));
            }
            let dir = dir.to_owned();
            let stop = hold_line(self.host);
            return Err(Box::new(StepKind::Restart { dir, stop, cause: RestartCause::FilesAreOpen }.into()));
        }
        let access = HostAccess { batches: self.host.access().batches, ..HostAccess::PLAN_WITH_METADATA };
        self.host.reopen(access).map(Some).map_err(|error| Box::new(step_of_error(&error)))
    }

    fn inspect(&self, host: &Host, dir: &Path, choices: Choices) -> Result<CleanupInspection, OpError> {
        CleanupInspection::read(&self.context, host, &amount_request(host, dir, 0, choices))
    }

    /// Runs `prepare` with the host that `cleanups` were read from, which for a running broker has its topic settings.
    pub(super) fn for_cleanups(
        &mut self,
        cleanups: Option<&ReadCleanups>,
        prepare: impl FnOnce(&mut Advisor<'_>) -> PreparedStep,
    ) -> PreparedStep {
        match cleanups.and_then(|cleanups| cleanups.host.as_ref()) {
            Some(host) => {
                let beside = Advisor::new(&self.context, host, None, &mut self.observer);
                let mut beside = Advisor { is_outlining: self.is_outlining, ..beside };
                let prepared = prepare(&mut beside);
                self.preview = beside.preview;
                prepared
            }
            None => prepare(self),
        }
    }

    /// Makes the one plan that frees these volumes, with a backup if that is possible.
    ///
    /// It tries the plan with a backup and then without. If neither works, the error has the most specific obstacle.
    pub(super) fn prepare_cleanup(&mut self, volumes: &[VolumeCleanup], budgets: &[VolumeBudget]) -> PreparedStep {
        let (first, others) = volumes.split_first().ok_or(NoPlan::Unavailable)?;
        let mut choices = first.choices.clone();
        for other in others {
            choices.also.extend(&other.choices.also);
            let topic = other.choices.topic.clone().filter(|topic| Some(topic) != first.choices.topic.as_ref());
            choices.volumes.push(VolumeGoal { dir: other.dir.clone(), bytes: other.target, topic });
        }
        let step = self.step(self.cleanup_request(&first.dir, first.target, choices));
        let blocked = first.blocked_compaction.as_ref().and_then(|remedy| unselected_compactions_text(&[remedy], true));
        let mut obstacle = match first.choices.topic.clone() {
            _ if let Some(text) = blocked.clone() => CleanupObstacle::Refused(text),
            Some(topic) => CleanupObstacle::TopicFills { topic, any_topic: self.any_cleanup(&first.dir, first.target) },
            None => CleanupObstacle::NothingToDelete,
        };
        let mut rows = volumes.iter().flat_map(|volume| volume.selection.marked()).filter_map(Remedy::name);
        let backup = rows.find_map(|row| if let RowName::Backup(plan) = row { Some(plan) } else { None });
        // Another state dir does not know the backups in this one.
        let spare = if backup.is_none() { step.with_spare_state_dir() } else { None };
        let (step, kept) = spare.unwrap_or((step, String::new()));
        for step in [Some(step.clone()), step.without_backup()].into_iter().flatten() {
            match self.trial(&step) {
                Ok(Some(plan)) => {
                    let action = cleanup_action(&plan, volumes) + &kept;
                    let mut proposal = step.propose(&action, Some(FindingCode::NoSpace.name()));
                    let moved: Vec<_> = volumes.iter().flat_map(VolumeCleanup::moves).collect();
                    if let StepKind::Plan(command) = &mut proposal.shown.kind
                        && !moved.is_empty()
                    {
                        command.action.push_str(&move_text::remark(&moved, budgets));
                    }
                    return Ok(proposal);
                }
                Ok(None) => {}
                Err(GateRefusal { error, .. }) if error.code == ErrorCode::StateDirUnusable => {
                    let purge = backup.as_ref().map(|plan| {
                        let purge = CommandLine::quarantine_purge().plan(plan).with(&location_options(&self.context));
                        format!(" Or delete a backup: {purge}")
                    });
                    let (error, hints) = (with_period(&error.to_string()), error.hints.join(" "));
                    obstacle = CleanupObstacle::Refused(format!("{error} {hints}{}", purge.unwrap_or_default()));
                }
                // The plan is refused because of the time that the operator gave, so a larger volume would not help.
                Err(GateRefusal { error, .. }) if error.code == ErrorCode::Precondition && self.context.now_given => {
                    return Err(NoPlan::blocked(step_of_error(&error)));
                }
                Err(_) if (first.choices.topic.is_some() || blocked.is_some()) && first.selection.plan.missing > 0 => {}
                Err(GateRefusal { error, .. }) => obstacle = CleanupObstacle::Refused(with_period(&error.to_string())),
            }
        }
        Err(NoPlan::FreesTooLittle(obstacle))
    }

    /// Makes the plan that takes records of a `topic` with unknown settings. A script gets no command for it.
    pub(super) fn prepare_named_topic(&mut self, dir: &Path, needed: u64, topic: &str) -> PreparedStep {
        let named = Choices { topic: Some(topic.to_owned()), ..Choices::all(true) };
        let inspection = self.inspect(self.host, dir, named.clone()).map_err(|_| NoPlan::Unavailable)?;
        let list = inspection.list();
        let amount = free_space::choose(&list, needed, Size::WithHeadroom, &named);
        let choices = Choices { topic: named.topic, ..amount.choices };
        // If this topic is not enough, the step after it asks about another one.
        let target = list.select(amount.target, &choices, &Marks::default()).gain.min(amount.target);
        if target == 0 {
            return Err(NoPlan::Unavailable);
        }
        let mut proposal = self.prepare_cleanup(&[VolumeCleanup::new(dir, &list, target, choices)], &[])?;
        if let StepKind::Plan(PlanCommand { action, arguments, .. }) = proposal.shown.kind {
            proposal.shown = StepKind::NameTopic { topic: topic.to_owned(), action, arguments }.into();
        }
        Ok(proposal)
    }

    /// Returns the step that asks the operator about files that are not Kafka's. Only the operator knows whether they
    /// are still needed, so a script gets no command to run.
    pub(super) fn ask_about_files(&self, question: &FilesQuestion) -> NextStep {
        let FilesQuestion { dir, needed, files, mut choices } = question.clone();
        let files = Box::new(files);
        let now = self.context.now;
        if files.is_unrecognized() {
            let list = self.cleanup_request(&dir, needed, choices).command_line(&self.context);
            return StepKind::AskOwner { files, now, list }.into();
        }
        // The command asks for no more than the files free, so it deletes no records to reach `needed`.
        let bytes = files.gain().min(needed);
        choices.rows = files.name().into_iter().collect();
        let cleanup = self.cleanup_request(&dir, bytes, choices).command_line(&self.context);
        StepKind::DeleteOtherFiles { files, bytes, now, cleanup }.into()
    }

    /// Returns the request that deletes the broker's own dumps or logs, if it passes the gate.
    pub(super) fn try_files(&mut self, question: &FilesQuestion) -> Option<RequestStep> {
        let FilesQuestion { dir, needed, files, mut choices } = question.clone();
        if files.is_unrecognized() {
            return None;
        }
        choices.rows = files.name().into_iter().collect();
        // The step is shown as the deletion of these files, and of nothing else.
        choices.also.clear();
        let step = self.step(self.cleanup_request(&dir, files.gain().min(needed), choices));
        let step = step.with_spare_state_dir().map_or(step, |(spare, _)| spare);
        let lean = step.without_backup();
        std::iter::once(step).chain(lean).find(|step| matches!(self.trial(step), Ok(Some(_))))
    }

    /// Returns the step that moves the smallest partitions away until the volume of `dir` has enough free inodes.
    pub(super) fn free_inodes(&mut self, facts: &StartupFacts, dir: &Path) -> Option<Proposal> {
        let read = self.inspect(self.host, dir, Choices::default()).ok()?;
        let list = read.list();
        let mut moves: Vec<&Remedy> = list.others.remedies.iter().filter(|remedy| remedy.is_move()).collect();
        moves.order_by_key(|remedy| remedy.gain());
        let mut missing = missing_inodes(facts, dir);
        let mut choices = Choices { is_lossless: true, ..Choices::default() };
        for remedy in moves {
            let mut logs =
                (facts.dirs.iter()).flat_map(|dir| dir.logs().filter(|log| remedy.takes(&dir.path, &log.dir_name)));
            if missing > 0
                && let Some(log) = logs.next()
            {
                missing = missing.saturating_sub(log.entries.len() as u64 + 1);
                choices.rows.extend(remedy.name());
            }
        }
        let action = format!("free inodes in {} by moving {}", dir.display(), partition_count(choices.rows.len()));
        choices.rows.first()?;
        let step = self.step(self.cleanup_request(dir, 1, choices));
        self.trial(&step).ok()??;
        Some(step.propose(&action, Some(FindingCode::NoInodes.name())))
    }

    /// Returns the cleanup that finishes an interrupted compaction. `guard` is the problem that reports it.
    pub(super) fn finish_compaction(&self, guard: &Problem) -> Option<RepairCandidate> {
        let name = guard.partition.clone()?;
        let action = format!("finish the interrupted compaction of {name}");
        let request =
            CleanupRequest { on: guard.dir.clone(), ..CleanupRequest::for_rows(vec![RowName::Compact(name)]) };
        let step = self.step(Request::Cleanup(request));
        Some(RepairCandidate::untried(step, action, guard.finding.code))
    }

    fn cleanup_request(&self, dir: &Path, bytes: u64, choices: Choices) -> Request {
        Request::Cleanup(amount_request(self.host, dir, bytes, choices))
    }

    /// Returns the cleanup that may take the records of any topic.
    pub(super) fn any_cleanup(&self, dir: &Path, bytes: u64) -> CommandLine {
        self.cleanup_request(dir, bytes, Choices::default()).command_line(&self.context)
    }

    /// Returns the step to suggest below a list of remedies that the operator has asked to see.
    pub(crate) fn after_list(&mut self, list: &RemedyList) -> Proposal {
        let host = self.host;
        let budgets = || pressures(host.context(), host).iter().map(VolumeBudget::of).collect::<Vec<_>>();
        let proposal = match route::after_list(list) {
            RouteStep::Relieve(change) => self.prepare_change(&change, Some(list), &budgets()).ok(),
            RouteStep::Manual(step) => Some(step.into()),
            _ => None,
        };
        let choice = || NextStep::from(StepKind::ChooseRemedy { has_remedies: !list.remedies.is_empty() }).into();
        self.naming_this_broker(proposal.unwrap_or_else(choice))
    }

    /// Returns the step that applies a remedy on the running cluster. If its trial fails, the step says to wait for
    /// space that is already being freed, or shows the refusal. `list` has all remedies of the volume, if the broker
    /// serves it.
    pub(super) fn prepare_change(
        &mut self,
        change: &ClusterChange,
        list: Option<&RemedyList>,
        budgets: &[VolumeBudget],
    ) -> PreparedStep {
        let remedy = &change.remedy;
        let mut action = list::remedy_action(remedy) + &list.map_or_default(|list| effect_text(remedy, list));
        if remedy.is_move() {
            action.push_str(&move_text::remark(&[remedy], budgets));
        }
        if remedy.is_outside_kafka() {
            return self.prepare_deletion(remedy, list.ok_or(NoPlan::Unavailable)?, action);
        }
        let request = remedy.request().ok_or(NoPlan::Unavailable)?;
        let context = &self.context;
        let Some(plan) = self.ask(async |client| trial_plan(context, client, &request).await) else {
            let list = list.ok_or(NoPlan::Unavailable)?;
            // The files show a new log start offset only after Kafka's next checkpoint.
            let draft = self.ask(async |client| ClusterAdmin::new(context, client).draft(&request).await.ok());
            if remedy.loses_records() && draft.is_some_and(|plan| plan.changes_nothing()) {
                let dir = list.dir.clone();
                let within_ms = remedy.within_ms.unwrap_or(list.pending_ms);
                return Ok(NextStep::from(StepKind::AwaitFreeing { dir, bytes: remedy.freed, within_ms }).into());
            }
            let command = remedy_command(context, &change.dir, remedy);
            return Ok(NextStep::from(StepKind::ExplainRefusal { remedy: Box::new(remedy.clone()), command }).into());
        };
        self.note_admin(&plan, &request, remedy.is_lasting());
        let code = match remedy.action {
            RemedyAction::Fit(_) => "make_it_fit",
            RemedyAction::KeepCompacted { .. } => "keep_compacted",
            _ if remedy.is_lasting() => "limit_topic",
            _ => return Ok(change_step(&self.context, &action, request, "no_space").into()),
        };
        Ok(lasting_step(&self.context, &action, request, code).into())
    }

    /// Returns the step that deletes files which are not Kafka's from a served volume. For an unrecognized file or a
    /// backup it only asks, because only the operator knows whether that is still needed.
    fn prepare_deletion(&mut self, files: &Remedy, list: &RemedyList, action: String) -> PreparedStep {
        let dir = list.dir.clone();
        let amount = list.target;
        if files.is_unrecognized() {
            let options = repeated_options(&self.context);
            let list = CommandLine::cleanup().free(size(amount)).on(&dir).with(&options);
            let files = Box::new(files.clone());
            return Ok(NextStep::from(StepKind::AskOwner { files, now: self.context.now, list }).into());
        }
        let step = self.step(files_request(&dir, files));
        let proposal = match self.try_step(step, &action, None) {
            Ok(proposal) => proposal,
            Err(NoPlan::LacksSpace(_, refusal) | NoPlan::Blocked(refusal)) => return Ok((*refusal).into()),
            Err(failure) => return Err(failure),
        };
        if files.may_be_needed()
            && let Some(command) = proposal.shown.command()
        {
            return Ok(NextStep::from(StepKind::DeleteIfUnneeded { action, dir, amount, command }).into());
        }
        Ok(Proposal { shown: proposal.shown.with_code(NextStep::OTHER_FILES), ..proposal })
    }

    /// Makes the plan of a default producer quota, unless a producer's own quota may override it, a broker's quota
    /// plug-in may ignore it, or its trial is refused.
    pub(super) fn prepare_quota(&mut self, bytes_per_s: u64) -> PreparedStep {
        // Kafka has no quota for a topic, so it is the default of all clients.
        let request = AdminRequest::Quota { client_id: None, cap: QuotaLimit::Rate(bytes_per_s) };
        let context = &self.context;
        let plan = self.ask(async |client| {
            let quotas = producer_quotas(client).await.ok()?;
            if !quotas.lacks_only_a_default(|quota| quota <= bytes_per_s) {
                return None;
            }
            if matches!(quota_enforcer(client).await, QuotaEnforcer::Plugin { .. }) {
                return None;
            }
            trial_plan(context, client, &request).await
        });
        self.note_admin(&plan.ok_or(NoPlan::Unavailable)?, &request, false);
        let action = format!("slow every producer to {}/s, so that freed space lasts", bytes(bytes_per_s));
        Ok(change_step(&self.context, &action, request, "slow_producers").into())
    }

    pub(super) fn prepare_end_of_quota(&mut self) -> PreparedStep {
        let request = AdminRequest::Quota { client_id: None, cap: QuotaLimit::Restore };
        let context = &self.context;
        let plan = self.ask(async |client| trial_plan(context, client, &request).await).ok_or(NoPlan::Unavailable)?;
        self.note_admin(&plan, &request, false);
        let action = "lift the quota, because the volumes no longer need it";
        Ok(change_step(&self.context, action, request, "lift_quota").into())
    }

    /// Makes the one plan that sends the limits which have waited for a broker.
    pub(super) fn prepare_limits(&mut self, limits: &[PendingLimit]) -> PreparedStep {
        let context = &self.context;
        let request = PendingLimit::request(limits);
        let plan =
            self.ask(async |client| trial_of_pending(context, client, limits).await).ok_or(NoPlan::Unavailable)?;
        self.note_admin(&plan, &request, true);
        let action = format!("{}, which has waited for the broker", limits_title(limits));
        Ok(lasting_step(&self.context, &action, request, "pending_limit").into())
    }

    /// Returns the limits that wait for a broker. It forgets those that the cluster has by now.
    pub(super) fn unmet_limits(&self, report: &HostReport) -> Vec<PendingLimit> {
        let waiting = pending_limits::limits(&self.context, self.host).unwrap_or_default();
        if waiting.is_empty() || report.broker == BrokerState::Starting {
            return waiting;
        }
        let Some(unmet) = self.ask(async |client| pending_limits::unmet(client, &waiting).await) else {
            return waiting;
        };
        for met in waiting.iter().filter(|limit| self.saves_lists && !unmet.contains(limit)) {
            if let Err(error) = pending_limits::forget(&self.context, self.host, &met.topic) {
                tracing::warn!(target: "plan", "Cannot forget the limit of {}: {}", met.topic, error.in_one_line());
            }
        }
        unmet
    }

    /// Keeps the preview of a plan for the running cluster, if the caller wants an outline of all steps.
    fn note_admin(&mut self, plan: &AdminPlan, request: &AdminRequest, is_lasting: bool) {
        self.preview = self.is_outlining.then(|| TrialPreview::of_admin(plan, request, is_lasting));
    }

    /// Asks the cluster for its producer quota, its brokers' free space, and the limits of the topics that fill
    /// volumes.
    pub(super) fn ask_cluster(&self, budgets: &[VolumeBudget]) -> ClusterState {
        let own = self.host.node_id();
        let answer = self.ask(async |client| {
            client.metadata(Some(&[])).await.ok()?;
            let mut quota = producer_quotas(client).await.ok().and_then(|quotas| quotas.ceiling());
            if quota.is_some() && quota_enforcer(client).await != QuotaEnforcer::Kafka {
                quota = None;
            }
            let mut limits = BTreeMap::new();
            for topic in budgets.iter().filter_map(VolumeBudget::topic) {
                if !limits.contains_key(topic)
                    && let Some(known) = limits_of(client, topic).await
                {
                    limits.insert(topic.to_owned(), known);
                }
            }
            let brokers = of_host::broker_spaces(client, own).await;
            Some(ClusterState { answers: true, quota, limits, brokers, ..ClusterState::default() })
        });
        answer.unwrap_or_default()
    }

    fn ask<T: Send>(&self, question: impl AsyncFnOnce(&Client) -> Option<T> + Send) -> Option<T> {
        of_host::ask(&self.context, self.host, question)
    }
}

fn amount_request(host: &Host, dir: &Path, bytes: u64, choices: Choices) -> CleanupRequest {
    CleanupRequest { choices, beside_broker: host.broker_state.is_running(), ..CleanupRequest::for_amount(dir, bytes) }
}

/// Describes what a cleanup does, as a command in lower case.
fn cleanup_action(plan: &RecoveryPlan, volumes: &[VolumeCleanup]) -> String {
    let selections = || volumes.iter().map(|volume| &volume.selection);
    let losing = volumes.iter().filter(|volume| volume.selection.deletes_records());
    let topics: Option<BTreeSet<&str>> = losing.map(|volume| volume.choices.topic.as_deref()).collect();
    let of = topics.map_or_default(|topics| format!(" of {}", Vec::from_iter(topics).join(" and ")));
    let mut costs = selections().flat_map(|selection| selection.plan.costs());
    let has_expired = costs.any(|cost| cost == DeletionCost::PastRetention);
    let moves = volumes.iter().flat_map(VolumeCleanup::moves).count();
    let emptied: usize = volumes.iter().map(|volume| volume.emptied).sum();
    let how = match moves {
        _ if emptied > 0 => {
            format!("by deleting records{of}, which empties {}", partition_count(emptied))
        }
        _ if selections().any(Selection::deletes_records) => {
            let is_shared = of.is_empty() && volumes.iter().any(|volume| volume.budget.ordinary.is_some());
            let of = if is_shared { ", the same percentage of each large topic" } else { &of };
            format!("by deleting the oldest records{of}")
        }
        0 if selections().any(|selection| selection.also().contains(&Also::Replicas)) => {
            "by dropping replicas that Kafka fetches again".to_owned()
        }
        0 if plan.has_compaction() => format!("by compacting {}", compacted_count_text(plan)),
        0 if has_expired => "and lose only expired records".to_owned(),
        0 => "without losing a record".to_owned(),
        moves => format!("by moving {}", partition_count(moves)),
    };
    let place = match volumes {
        [only] => format!("in {}", only.dir.display()),
        _ => format!("on {} volumes", volumes.len()),
    };
    // After a move, its destination may fill first. The next check judges both volumes.
    let first_full = volumes.iter().min_by_key(|volume| volume.budget.lasts(volume.selection.gain).unwrap_or(u64::MAX));
    let lasts = match first_full {
        Some(volume) if moves == 0 => refill_remark(&volume.budget, volume.selection.gain).unwrap_or_default(),
        _ => String::new(),
    };
    format!("free {} {place} {how}{lasts}", bytes(PlanSummary::of(plan).freed_bytes))
}

/// Returns the end of a remedy's action: how long it lasts, and its reason if the verdict gives none.
fn effect_text(remedy: &Remedy, list: &RemedyList) -> String {
    if !list.pressure.is_tight() && route::is_at_risk(&list.pressure) {
        return format!(". Otherwise {} is nearly full within a week", list.dir.display());
    }
    let budget = VolumeBudget::of(&list.pressure);
    let has_time = list.pressure.full_in().is_none_or(|seconds| seconds >= RESCUE_SECONDS);
    if remedy.is_limit() && has_time && budget.growing_topic().is_none() {
        return ". That is a lasting change, and the volume has room for the next 12 hours without it".to_owned();
    }
    if list.pressure.fastest().is_none() || remedy.is_limit() || remedy.is_move() || remedy.bounds_growth() {
        return String::new();
    }
    let files = if remedy.loses_records() { 0 } else { remedy.freed };
    refill_remark(&budget.without_files(files), remedy.freed - files).unwrap_or_default()
}

async fn limits_of(client: &Client, topic: &str) -> Option<SizeLimits> {
    let values = topic_values(client, topic).await.ok()?;
    let value = |key: &str| values.get(key)?.value.as_deref();
    // A negative value is no limit.
    let number = |key: &str| value(key)?.parse::<u64>().ok();
    let policy = value("cleanup.policy")?;
    let deletes = policy.contains("delete");
    let is_tiered = value("remote.storage.enable") == Some("true");
    let delays = [retention_check_interval(client).await, number("file.delete.delay.ms")];
    let known_delay: u64 = delays.into_iter().flatten().fold(0, u64::saturating_add);
    let ratio = value("min.cleanable.dirty.ratio").and_then(|text| text.parse().ok());
    let default = CleanerSettings::DEFAULT;
    // This host knows the local limits of a tiered topic.
    (!is_tiered).then_some(SizeLimits {
        ms: if deletes { number("retention.ms") } else { None },
        bytes: if deletes { number("retention.bytes") } else { None },
        deletes,
        is_compacted: policy.contains("compact"),
        is_tiered,
        segment_bytes: number("segment.bytes")?,
        min_segment_bytes: min_segment_bytes(number("max.message.bytes"), largest_fetch(client).await),
        segment_ms: number("segment.ms").unwrap_or(SizeLimits::NONE.segment_ms),
        delay_ms: if delays.contains(&None) { known_delay.max(SizeLimits::NONE.delay_ms) } else { known_delay },
        cleaner: CleanerSettings {
            min_dirty_ratio: ratio.unwrap_or(default.min_dirty_ratio),
            min_lag_ms: number("min.compaction.lag.ms").unwrap_or(default.min_lag_ms),
            max_lag_ms: number("max.compaction.lag.ms").unwrap_or(default.max_lag_ms),
            delete_delay_ms: number("file.delete.delay.ms").unwrap_or(default.delete_delay_ms),
        },
    })
}
