//! Makes the plans that free space on a volume, or keep it free, for the steps of a route back to a serving broker.
//!
//! A *remedy* is one way to free space, such as deleting old segments or moving a partition. On a volume that Kafka
//! does not serve, a *cleanup* applies remedies directly to the files. On one that the broker serves, a plan deletes
//! files that are not Kafka's or changes the running cluster. Each plan is first made as a *trial*, which writes
//! nothing and must pass the *gate*, the check of all its preconditions. A *limit* is a lower retention setting for a
//! topic, and a *row* is a remedy as the list of `krescue cleanup` names it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::outline::TrialPreview;
use super::repairs::RepairCandidate;
use super::{Advisor, NoPlan, PreparedStep, Proposal, StepCommand, move_text, step_of_error};
use crate::check::report::{BrokerState, HostReport};
use crate::client::Client;
use crate::engine::StoredPlan;
use crate::host::{Host, HostAccess};
use crate::log::FindingCode;
use crate::metadata::min_segment_bytes;
use crate::ops::admin::cluster_admin::{ClusterAdmin, change_step, lasting_step, trial_plan, trial_plan_of_limits};
use crate::ops::admin::facts::{producer_quotas, quota_enforcer, retention_check_interval, topic_config_entries};
use crate::ops::admin::gate::largest_fetch_bytes;
use crate::ops::admin::pending_limits;
use crate::ops::cleanup::{CleanupInspection, KeyReading, delete_files_request, remedy_command};
use crate::ops::cluster::of_host;
use crate::ops::offline::gate::{GateRefusal, check_dirs_offline};
use crate::ops::offline::{location_options, repeated_options, resume_command};
use crate::ops::service::hold_line;
use crate::ops::volumes::pressure::pressures;
use crate::ops::{ErrorCode, OpError};
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{
    Also, Choices, CleanupRequest, DeletionCost, Marks, Remedy, RemedyAction, RemedyList, RowName, Selection,
    VolumeGoal,
};
use crate::plan::preflight::{Problem, StartupFacts, missing_inodes};
use crate::plan::volumes::{CleanerSettings, RESCUE_SECONDS, SizeLimits};
use crate::plan::{AdminPlan, AdminRequest, PendingLimit, PlanCommand, QuotaEnforcer, QuotaLimit, RecoveryPlan};
use crate::present::cleanup::summary::{compacted_partitions_text, unselected_compactions_text};
use crate::present::cleanup::{list, refill_remark, typeable_size};
use crate::present::confirm::PlanSummary;
use crate::present::offline::request::Request;
use crate::present::partition_text::partition_count;
use crate::present::route::limits_title;
use crate::present::text::{bytes, with_period};
use crate::route::free_space::{self, CleanupSize};
use crate::route::next_step::{CleanupObstacle, NextStep, RestartCause, StepKind};
use crate::route::{
    self, CleanupOptions, ClusterChange, ClusterState, FilesQuestion, RouteStep, ShortVolume, VolumeCleanup,
};
use crate::terms::{CommandLine, Order};

/// What can be freed on the volumes that lack space. It is read once, and the route chooses its cleanups from it.
pub(super) struct CleanupSurvey {
    inspection: CleanupInspection,
    volumes: Vec<ShortVolume>,
    /// The broker with its topic settings, if the check has left those unread.
    host: Option<Host>,
}

impl CleanupSurvey {
    pub(super) fn facts(&self) -> CleanupOptions<'_> {
        CleanupOptions {
            candidates: self.inspection.list(),
            volumes: &self.volumes,
            held_space_text: self.inspection.held_space_warning(),
        }
    }
}

impl Advisor<'_> {
    /// Reads what can be freed on the volumes of `goals`. The error is what the operator must do before any cleanup.
    pub(super) fn read_cleanups(
        &self,
        mut goals: Vec<VolumeGoal>,
        budgets: &[VolumeBudget],
    ) -> Result<CleanupSurvey, Box<NextStep>> {
        let refusal = |error: OpError| Box::new(step_of_error(&error));
        if goals.is_empty() {
            return Err(Box::new(NextStep::NOTHING));
        }
        let budget_of = |dir: &Path| budgets.iter().find(|budget| budget.has_dir(dir));
        let cleaner_need = |dir: &Path| budget_of(dir).map_or(0, |budget| budget.cleaner_shortfall);
        let need = goals.iter().map(|goal| goal.bytes.max(cleaner_need(&goal.dir))).max().unwrap_or(0);
        let lacks_space =
            goals.iter().filter_map(|goal| budget_of(&goal.dir)).any(|budget| budget.required_bytes() > 0);
        // Record keys are read to find what a compaction would free. If no volume lacks space, that is skipped, because
        // only the files that are not Kafka's are of interest.
        let keys = if need > 0 || lacks_space { KeyReading::ForProposal(need) } else { KeyReading::Skipped };
        let dir = goals.remove(0).dir;
        let reopened = self.reopen_if_running(&dir)?;
        let host = reopened.as_ref().unwrap_or(self.host);
        if let Some(state_dir) = &self.context.settings.state_dir
            && let Some(stored) = StoredPlan::find_stalled_cleanup(&state_dir.value, std::slice::from_ref(&dir))
        {
            let command = resume_command(&self.context, &stored.plan, &stored.hash);
            return Err(Box::new(StepKind::ResumeCleanup { command }.into()));
        }
        // Every volume gets the amount 0, so the inspection lists the remedies and selects none. A further dir is left
        // out if it has none of Kafka's files.
        let others = goals.into_iter().filter(|goal| !host.lacks_kafka_files(&goal.dir));
        let others = others.map(|goal| VolumeGoal { bytes: 0, ..goal }).collect();
        let choices = Choices { volumes: others, ..Choices::default() };
        let request = amount_request(host, &dir, 0, choices);
        let inspection = CleanupInspection::read_for_proposal(&self.context, host, &request, keys).map_err(refusal)?;
        let mut volumes = Vec::new();
        for part in &inspection.parts {
            let mut part = part.clone();
            part.remedies.budget.repair_shortfall =
                budget_of(&part.goal.dir).map_or(0, |budget| budget.repair_shortfall);
            part.remedies.budget.cleaner_shortfall = cleaner_need(&part.goal.dir);
            part.remedies.budget.doubtful_catch_up = inspection.doubtful_catch_up(&part.log_dirs);
            let unknown_topics = if inspection.unknown_topics.is_empty() || inspection.parts.len() == 1 {
                inspection.unknown_topics.clone()
            } else {
                // The inspection sums the topics with unknown settings over all volumes, so this volume is read alone.
                self.inspect(host, &part.goal.dir, Choices::default()).map_err(refusal)?.unknown_topics
            };
            let unread_active_bytes = if host.skips_batches() { inspection.active_bytes(&part.log_dirs) } else { 0 };
            volumes.push(ShortVolume { part, unread_active_bytes, unknown_topics });
        }
        Ok(CleanupSurvey { inspection, volumes, host: reopened })
    }

    /// Reopens a running broker with its topic settings, or returns `None` if it is not running. The error is the step
    /// that the operator must take before the log dir `dir` can be changed.
    fn reopen_if_running(&self, dir: &Path) -> Result<Option<Host>, Box<NextStep>> {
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
    pub(super) fn with_cleanup_host(
        &mut self,
        cleanups: Option<&CleanupSurvey>,
        prepare: impl FnOnce(&mut Advisor<'_>) -> PreparedStep,
    ) -> PreparedStep {
        let Some(host) = cleanups.and_then(|cleanups| cleanups.host.as_ref()) else {
            return prepare(self);
        };
        let advisor = Advisor::new(&self.context, host, None, &mut self.observer);
        let mut advisor = Advisor { is_outlining: self.is_outlining, ..advisor };
        let prepared = prepare(&mut advisor);
        self.last_preview = advisor.last_preview;
        prepared
    }

    /// Makes the one plan that frees these volumes. It tries that with a backup and then without. If neither works, the
    /// error has the most specific obstacle.
    pub(super) fn prepare_cleanup(&mut self, volumes: &[VolumeCleanup], budgets: &[VolumeBudget]) -> PreparedStep {
        let (first, others) = volumes.split_first().ok_or(NoPlan::Unavailable)?;
        let mut choices = first.choices.clone();
        for other in others {
            choices.also.extend(&other.choices.also);
            let topic = other.choices.topic.clone().filter(|topic| Some(topic) != first.choices.topic.as_ref());
            choices.volumes.push(VolumeGoal { dir: other.dir.clone(), bytes: other.target, topic });
        }
        let command = self.command_for(self.cleanup_request(&first.dir, first.target, choices));
        let compaction_text =
            first.blocked_compaction.as_ref().and_then(|remedy| unselected_compactions_text(&[remedy], true));
        let explains_shortfall =
            (first.choices.topic.is_some() || compaction_text.is_some()) && first.selection.plan.missing > 0;
        let mut obstacle = match (compaction_text, first.choices.topic.clone()) {
            (Some(text), _) => CleanupObstacle::Refused(text),
            (None, Some(topic)) => {
                CleanupObstacle::TopicFills { topic, any_topic: self.any_topic_cleanup(&first.dir, first.target) }
            }
            (None, None) => CleanupObstacle::NothingToDelete,
        };
        let mut rows = volumes.iter().flat_map(|volume| volume.selection.marked()).filter_map(Remedy::row_name);
        let deleted_backup = rows.find_map(|row| if let RowName::Backup(plan) = row { Some(plan) } else { None });
        // If the state dir is unusable, the command gets a spare one. A plan that deletes a backup cannot use that,
        // because only the original state dir knows the backup.
        let spare = if deleted_backup.is_none() { command.with_spare_state_dir() } else { None };
        let (command, remark) = spare.unwrap_or((command, String::new()));
        for command in [Some(command.clone()), command.without_backup()].into_iter().flatten() {
            match self.trial(&command) {
                Ok(Some(plan)) => {
                    let action = cleanup_action_text(&plan, volumes) + &remark;
                    let mut proposal = command.propose(&action, Some(FindingCode::NoSpace.name()));
                    let moved: Vec<_> = volumes.iter().flat_map(VolumeCleanup::moves).collect();
                    if let StepKind::Plan(PlanCommand { action, .. }) = &mut proposal.next_step.kind
                        && !moved.is_empty()
                    {
                        action.push_str(&move_text::remark(&moved, budgets));
                    }
                    return Ok(proposal);
                }
                Ok(None) => {}
                Err(GateRefusal { error, .. }) if error.code == ErrorCode::StateDirUnusable => {
                    let purge = deleted_backup.as_ref().map(|plan| {
                        let purge = CommandLine::quarantine_purge().plan(plan).with(&location_options(&self.context));
                        format!(" Or delete a backup: {purge}")
                    });
                    let text = format!("{} {}", with_period(&error.to_string()), error.hints.join(" "));
                    obstacle = CleanupObstacle::Refused(text + &purge.unwrap_or_default());
                }
                // The plan is refused because of the time that the operator gave, so a larger volume would not help.
                Err(GateRefusal { error, .. })
                    if error.code == ErrorCode::Precondition && self.context.is_now_given =>
                {
                    return Err(NoPlan::blocked(step_of_error(&error)));
                }
                // The blocked compaction or the chosen topic in `obstacle` explains more than the refusal does.
                Err(_) if explains_shortfall => {}
                Err(GateRefusal { error, .. }) => obstacle = CleanupObstacle::Refused(with_period(&error.to_string())),
            }
        }
        Err(NoPlan::FreesTooLittle(obstacle))
    }

    /// Makes the plan that takes records of a `topic` with unknown settings. A script gets no command for it.
    pub(super) fn prepare_named_topic(&mut self, dir: &Path, needed: u64, topic: &str) -> PreparedStep {
        // `true` begins with the remedies that lose no record.
        let named = Choices { topic: Some(topic.to_owned()), ..Choices::with_all_remedies(true) };
        let inspection = self.inspect(self.host, dir, named.clone()).map_err(|_| NoPlan::Unavailable)?;
        let list = inspection.list();
        let amount = free_space::choose_cleanup(&list, needed, CleanupSize::WithHeadroom, &named);
        let choices = Choices { topic: named.topic, ..amount.choices };
        // If this topic is not enough, the step after it asks about another one.
        let target = list.select(amount.target, &choices, &Marks::default()).gain.min(amount.target);
        if target == 0 {
            return Err(NoPlan::Unavailable);
        }
        let mut proposal = self.prepare_cleanup(&[VolumeCleanup::new(dir, &list, target, choices)], &[])?;
        if let StepKind::Plan(PlanCommand { action, arguments, .. }) = proposal.next_step.kind {
            proposal.next_step = StepKind::AskAboutTopic { topic: topic.to_owned(), action, arguments }.into();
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
            return StepKind::AskAboutUnknownFiles { files, now, list }.into();
        }
        // The command asks for no more than the files free, so it deletes no records to reach `needed`.
        let bytes = files.gain().min(needed);
        choices.rows = files.row_name().into_iter().collect();
        let cleanup = self.cleanup_request(&dir, bytes, choices).command_line(&self.context);
        StepKind::DeleteOtherFiles { files, bytes, now, cleanup }.into()
    }

    /// Returns the command that deletes the broker's own dumps or logs, if it passes the gate.
    pub(super) fn try_file_deletion(&mut self, question: &FilesQuestion) -> Option<StepCommand> {
        let FilesQuestion { dir, needed, files, mut choices } = question.clone();
        if files.is_unrecognized() {
            return None;
        }
        choices.rows = files.row_name().into_iter().collect();
        // The step is shown as the deletion of these files, and of nothing else.
        choices.also.clear();
        let command = self.command_for(self.cleanup_request(&dir, files.gain().min(needed), choices));
        let command = command.with_spare_state_dir().map_or(command, |(spare, _)| spare);
        let without_backup = command.without_backup();
        std::iter::once(command).chain(without_backup).find(|command| matches!(self.trial(command), Ok(Some(_))))
    }

    /// Returns the step that moves the smallest partitions away until the volume of `dir` has enough free inodes.
    pub(super) fn free_inodes(&mut self, facts: &StartupFacts, dir: &Path) -> Option<Proposal> {
        let inspection = self.inspect(self.host, dir, Choices::default()).ok()?;
        let list = inspection.list();
        let mut moves: Vec<&Remedy> = list.volume.remedies.iter().filter(|remedy| remedy.is_move()).collect();
        moves.order_by_key(|remedy| remedy.gain());
        let mut missing = missing_inodes(facts, dir);
        let mut choices = Choices { is_lossless: true, ..Choices::default() };
        for remedy in moves {
            let mut logs = (facts.dirs.iter())
                .flat_map(|dir| dir.logs().filter(|log| remedy.removes_dir(&dir.path, &log.dir_name)));
            if missing > 0
                && let Some(log) = logs.next()
            {
                // Each file frees an inode, and so does the partition's dir.
                missing = missing.saturating_sub(log.entries.len() as u64 + 1);
                choices.rows.extend(remedy.row_name());
            }
        }
        let action = format!("free inodes in {} by moving {}", dir.display(), partition_count(choices.rows.len()));
        if choices.rows.is_empty() {
            return None;
        }
        // The amount is 1 byte, so that the plan selects nothing beyond the moves.
        let command = self.command_for(self.cleanup_request(dir, 1, choices));
        self.trial(&command).ok()??;
        Some(command.propose(&action, Some(FindingCode::NoInodes.name())))
    }

    pub(super) fn finish_compaction(&self, problem: &Problem) -> Option<RepairCandidate> {
        let name = problem.partition.clone()?;
        let action = format!("finish the interrupted compaction of {name}");
        let request = CleanupRequest {
            volume_dir: problem.dir.clone(),
            ..CleanupRequest::for_rows(vec![RowName::Compact(name)])
        };
        let command = self.command_for(Request::Cleanup(request));
        Some(RepairCandidate::untried(command, action, problem.finding.code))
    }

    fn cleanup_request(&self, dir: &Path, bytes: u64, choices: Choices) -> Request {
        Request::Cleanup(amount_request(self.host, dir, bytes, choices))
    }

    /// Returns the cleanup that may take the records of any topic.
    pub(super) fn any_topic_cleanup(&self, dir: &Path, bytes: u64) -> CommandLine {
        self.cleanup_request(dir, bytes, Choices::default()).command_line(&self.context)
    }

    /// Returns the step to suggest below a list of remedies that the operator has asked to see.
    pub(crate) fn propose_after_list(&mut self, list: &RemedyList) -> Proposal {
        let host = self.host;
        let budgets = || pressures(host.context(), host).iter().map(VolumeBudget::of_pressure).collect::<Vec<_>>();
        let proposal = match route::step_after_list(list) {
            RouteStep::ChangeCluster(change) => self.prepare_change(&change, Some(list), &budgets()).ok(),
            RouteStep::Manual(step) => Some(step.into()),
            _ => None,
        };
        let choice = || NextStep::from(StepKind::ChooseRemedy { has_remedies: !list.remedies.is_empty() }).into();
        self.with_run_options(proposal.unwrap_or_else(choice))
    }

    /// Returns the step that applies a remedy on the running cluster. If its trial fails, the step shows the refusal or
    /// says to wait for space that is being freed. `list` has all remedies of the volume, if the broker serves it.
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
            return self.prepare_file_deletion(remedy, list.ok_or(NoPlan::Unavailable)?, action);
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
        self.keep_admin_preview(&plan, &request, remedy.is_lasting());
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
    fn prepare_file_deletion(&mut self, files: &Remedy, list: &RemedyList, action: String) -> PreparedStep {
        let dir = list.dir.clone();
        let amount = list.target;
        if files.is_unrecognized() {
            let options = repeated_options(&self.context);
            let list = CommandLine::cleanup().free(typeable_size(amount)).on(&dir).with(&options);
            let files = Box::new(files.clone());
            return Ok(NextStep::from(StepKind::AskAboutUnknownFiles { files, now: self.context.now, list }).into());
        }
        let proposal = match self.try_command(self.command_for(delete_files_request(&dir, files)), &action, None) {
            Ok(proposal) => proposal,
            Err(NoPlan::LacksSpace(_, refusal) | NoPlan::Blocked(refusal)) => return Ok((*refusal).into()),
            Err(failure) => return Err(failure),
        };
        if files.may_be_needed()
            && let Some(command) = proposal.next_step.command()
        {
            return Ok(NextStep::from(StepKind::DeleteBackupIfUnneeded { action, dir, amount, command }).into());
        }
        Ok(Proposal { next_step: proposal.next_step.with_code(NextStep::OTHER_FILES), ..proposal })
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
        self.keep_admin_preview(&plan.ok_or(NoPlan::Unavailable)?, &request, false);
        let action = format!("slow every producer to {}/s, so that freed space lasts", bytes(bytes_per_s));
        Ok(change_step(&self.context, &action, request, "slow_producers").into())
    }

    pub(super) fn prepare_end_of_quota(&mut self) -> PreparedStep {
        let request = AdminRequest::Quota { client_id: None, cap: QuotaLimit::Restore };
        let context = &self.context;
        let plan = self.ask(async |client| trial_plan(context, client, &request).await).ok_or(NoPlan::Unavailable)?;
        self.keep_admin_preview(&plan, &request, false);
        let action = "lift the quota, because the volumes no longer need it";
        Ok(change_step(&self.context, action, request, "lift_quota").into())
    }

    /// Makes the one plan that sends the limits which were chosen while the broker was down.
    pub(super) fn prepare_limits(&mut self, limits: &[PendingLimit]) -> PreparedStep {
        let context = &self.context;
        let request = PendingLimit::request(limits);
        let plan =
            self.ask(async |client| trial_plan_of_limits(context, client, limits).await).ok_or(NoPlan::Unavailable)?;
        self.keep_admin_preview(&plan, &request, true);
        let action = format!("{}, which has waited for the broker", limits_title(limits));
        Ok(lasting_step(&self.context, &action, request, "pending_limit").into())
    }

    /// Returns the stored limits that have yet to be sent. It forgets those that the cluster has by now.
    pub(super) fn unmet_limits(&self, report: &HostReport) -> Vec<PendingLimit> {
        let queued = pending_limits::limits(&self.context, self.host).unwrap_or_default();
        if queued.is_empty() || report.broker == BrokerState::Starting {
            return queued;
        }
        let Some(unmet) = self.ask(async |client| pending_limits::unmet(client, &queued).await) else {
            return queued;
        };
        for met in queued.iter().filter(|limit| self.may_write_state && !unmet.contains(limit)) {
            if let Err(error) = pending_limits::forget(&self.context, self.host, &met.topic) {
                tracing::warn!(target: "plan", "Cannot forget the limit of {}: {}", met.topic, error.in_one_line());
            }
        }
        unmet
    }

    /// Keeps the preview of a plan for the running cluster, if the caller wants an outline of all steps.
    fn keep_admin_preview(&mut self, plan: &AdminPlan, request: &AdminRequest, is_lasting: bool) {
        self.last_preview = self.is_outlining.then(|| TrialPreview::of_admin(plan, request, is_lasting));
    }

    /// Asks the cluster for its producer quota, its brokers' free space, and the limits of topics that fill volumes.
    pub(super) fn ask_cluster(&self, budgets: &[VolumeBudget]) -> ClusterState {
        let node_id = self.host.node_id();
        let answer = self.ask(async |client| {
            client.metadata(Some(&[])).await.ok()?;
            let mut quota = producer_quotas(client).await.ok().and_then(|quotas| quotas.ceiling());
            // A quota counts only if Kafka itself is known to enforce it, because a plug-in may ignore it.
            if quota.is_some() && quota_enforcer(client).await != QuotaEnforcer::Kafka {
                quota = None;
            }
            let mut limits = BTreeMap::new();
            for topic in budgets.iter().filter_map(VolumeBudget::flood_topic) {
                if !limits.contains_key(topic)
                    && let Some(topic_limits) = ask_size_limits(client, topic).await
                {
                    limits.insert(topic.to_owned(), topic_limits);
                }
            }
            let brokers = of_host::broker_spaces(client, node_id).await;
            Some(ClusterState { is_reachable: true, quota, limits, brokers, ..ClusterState::default() })
        });
        answer.unwrap_or_default()
    }

    fn ask<T: Send>(&self, question: impl AsyncFnOnce(&Client) -> Option<T> + Send) -> Option<T> {
        of_host::ask_cluster(&self.context, self.host, question)
    }
}

fn amount_request(host: &Host, dir: &Path, bytes: u64, choices: Choices) -> CleanupRequest {
    CleanupRequest { choices, beside_broker: host.broker_state.is_running(), ..CleanupRequest::for_amount(dir, bytes) }
}

/// Describes what a cleanup does, as a command in lower case.
fn cleanup_action_text(plan: &RecoveryPlan, volumes: &[VolumeCleanup]) -> String {
    let selections = || volumes.iter().map(|volume| &volume.selection);
    let losing = volumes.iter().filter(|volume| volume.selection.deletes_records());
    let topics: Option<BTreeSet<&str>> = losing.map(|volume| volume.choices.topic.as_deref()).collect();
    let of_topics = topics.map_or_default(|topics| format!(" of {}", Vec::from_iter(topics).join(" and ")));
    let mut costs = selections().flat_map(|selection| selection.plan.costs());
    let has_expired = costs.any(|cost| cost == DeletionCost::PastRetention);
    let moves = volumes.iter().flat_map(VolumeCleanup::moves).count();
    let emptied: usize = volumes.iter().map(|volume| volume.emptied_partitions).sum();
    let how = if emptied > 0 {
        format!("by deleting records{of_topics}, which empties {}", partition_count(emptied))
    } else if selections().any(Selection::deletes_records) {
        let is_shared = of_topics.is_empty() && volumes.iter().any(|volume| volume.budget.ordinary_growth.is_some());
        let of_topics = if is_shared { ", the same percentage of each large topic" } else { &of_topics };
        format!("by deleting the oldest records{of_topics}")
    } else if moves > 0 {
        format!("by moving {}", partition_count(moves))
    } else if selections().any(|selection| selection.also_kinds().contains(&Also::Replicas)) {
        "by dropping replicas that Kafka fetches again".to_owned()
    } else if plan.has_compaction() {
        format!("by compacting {}", compacted_partitions_text(plan))
    } else if has_expired {
        "and lose only expired records".to_owned()
    } else {
        "without losing a record".to_owned()
    };
    let place = match volumes {
        [only] => format!("in {}", only.dir.display()),
        _ => format!("on {} volumes", volumes.len()),
    };
    // After a move, its destination may fill first. The next check judges both volumes.
    let first_full =
        volumes.iter().min_by_key(|volume| volume.budget.seconds_until_full(volume.selection.gain).unwrap_or(u64::MAX));
    let refill_text = match first_full {
        Some(volume) if moves == 0 => refill_remark(&volume.budget, volume.selection.gain).unwrap_or_default(),
        _ => String::new(),
    };
    format!("free {} {place} {how}{refill_text}", bytes(PlanSummary::of(plan).freed_bytes))
}

/// Returns the remark that follows a remedy's action. It says why a volume that is not tight yet needs the remedy, that
/// a limit is not urgent, or when the volume will be full again. It is empty if none of these applies.
fn effect_text(remedy: &Remedy, list: &RemedyList) -> String {
    if !list.pressure.is_tight() && route::is_at_risk(&list.pressure) {
        return format!(". Otherwise {} is nearly full within a week", list.dir.display());
    }
    let budget = VolumeBudget::of_pressure(&list.pressure);
    let has_time = list.pressure.full_in().is_none_or(|seconds| seconds >= RESCUE_SECONDS);
    if remedy.is_limit() && has_time && budget.growing_topic().is_none() {
        return ". That is a lasting change, and the volume has room for the next 12 hours without it".to_owned();
    }
    let may_refill = list.pressure.fastest().is_some() && !remedy.is_limit() && !remedy.bounds_growth();
    if !may_refill || remedy.is_move() {
        return String::new();
    }
    // Deleting other files frees space for good. Deleting old records also leaves retention less to free later.
    let file_bytes = if remedy.loses_records() { 0 } else { remedy.freed };
    refill_remark(&budget.without_files(file_bytes), remedy.freed - file_bytes).unwrap_or_default()
}

async fn ask_size_limits(client: &Client, topic: &str) -> Option<SizeLimits> {
    let values = topic_config_entries(client, topic).await.ok()?;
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
    // A tiered topic is left out, because its local limits are read from this host.
    (!is_tiered).then_some(SizeLimits {
        ms: if deletes { number("retention.ms") } else { None },
        bytes: if deletes { number("retention.bytes") } else { None },
        deletes,
        is_compacted: policy.contains("compact"),
        is_tiered,
        segment_bytes: number("segment.bytes")?,
        min_segment_bytes: min_segment_bytes(number("max.message.bytes"), largest_fetch_bytes(client).await),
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
