//! Finds the next step for the operator, and makes its plan. `ops::check` calls this once it has a verdict.
//!
//! A *route* is the list of steps back to a broker that serves. `crate::route` chooses it without I/O, so this module
//! reads the facts that it asks for. It also finds the next step after a command was refused.
//!
//! `Advisor` proposes a krescue command only after a *trial*: it makes the command's plan without storing it, and runs
//! it through the *gate*, which checks every precondition of applying it. The methods for each kind of step are in
//! `free_space`, `repairs`, `recovery` and `unattended`. `outline` previews the later steps.
//!
//! A *budget* compares the free space of a volume with what must be written to it. Paths that share their free space
//! are in one *pool*. A *remedy* is anything that frees space, and a *cleanup* is a plan that applies remedies.

pub(crate) mod cost;
mod free_space;
pub(crate) mod move_text;
mod outline;
mod recovery;
mod repairs;
pub(crate) mod unattended;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use self::free_space::CleanupSurvey;
use self::outline::{Outliner, TrialPreview, TriedStep};
use self::recovery::follows_decisions;
use self::repairs::CheckResults;
use super::offline::gate::{self, GateRefusal, check_stopped};
use super::offline::prepare::{Observer, OfflinePlanner};
use super::state_dir::with_spare_dir;
use super::{Context, ErrorCode, OpError};
use crate::check::report::{BrokerState, HostReport};
use crate::disk::{pool_id_of, release_free_memory};
use crate::engine::{DraftPlan, EarlierScan, PlanHandle, SpaceShortage};
use crate::host::{Host, HostBrokerState, names};
use crate::ops::cleanup::{CleanupInspection, budgets, remedies_for_request, unranked_remedies};
use crate::ops::cluster::of_host;
use crate::ops::metadata::recommended_request;
use crate::ops::offline::backups::first_to_undo;
use crate::ops::offline::repeated_options;
use crate::ops::service;
use crate::plan::RecoveryPlan;
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{
    Also, Choices, CleanupGoal, CleanupRequest, DeletionCost, Remedy, RemedyList, RowName, VolumeGoal,
};
use crate::present::command_line::short_hash;
use crate::present::offline::has_work;
use crate::present::offline::repair_options::PartitionRepairs;
use crate::present::offline::request::{MetadataInputs, RecoverRequest, Request};
use crate::present::service::ServiceAction;
use crate::route::free_space::CleanupSize;
use crate::route::next_step::{CleanupObstacle, NextStep, StepKind};
use crate::route::outline::Outline;
use crate::route::{
    self, AttemptOutcome, BrokerControl, ClusterState, Route, RouteAttempt, RouteAttempts, RouteChoices, RouteFacts,
    RouteRepair, RouteStep, SpaceContext, StepPurpose, UnreadFact,
};
use crate::settings::{QuarantineSetting, SettingSource, Sourced};
use crate::terms::broker_login::LoginOffer;

pub(crate) use self::repairs::drop_covered_advice;

/// How often a route may be chosen again: enough to read every fact, and for each kind of plan to fail twice.
const MAX_ROUNDS: usize = 64;

/// A next step, and what a front end needs to open it.
#[derive(Debug, Clone)]
pub(crate) struct Proposal {
    pub(crate) next_step: NextStep,
    /// It is set if the step is a plan.
    pub(crate) command: Option<StepCommand>,
    pub(crate) purpose: StepPurpose,
    /// The route that it begins, if the caller has asked for that.
    pub(crate) outline: Option<Arc<Outline>>,
}

impl From<NextStep> for Proposal {
    fn from(next_step: NextStep) -> Self {
        Self { next_step, command: None, purpose: StepPurpose::NothingPlanned, outline: None }
    }
}

impl Proposal {
    pub(crate) const NOTHING: Self =
        Self { next_step: NextStep::NOTHING, command: None, purpose: StepPurpose::NothingPlanned, outline: None };

    pub(crate) fn from_error(error: &OpError) -> Self {
        step_of_error(error).into()
    }
}

/// Returns the step that an error names, which is outside krescue.
fn step_of_error(error: &OpError) -> NextStep {
    let cause = error.to_string();
    let hints = error.hints.clone();
    let kind = match error.code {
        ErrorCode::VersionUnknown => StepKind::SpecifyKafkaVersion { cause, hints },
        _ => StepKind::RemoveErrorCause { cause, hints },
    };
    NextStep::from(kind).with_code(error.code.name())
}

/// What a caller that wants the whole route passes to the advisor.
#[derive(Debug, Clone, Default)]
pub(crate) struct OutlineRequest {
    /// The topics whose records must not be deleted to free space.
    pub(crate) spared_topics: BTreeSet<String>,
    /// Whether the operator has chosen to keep the files that krescue does not recognize.
    pub(crate) keeps_unknown_files: bool,
    /// The bytes that Kafka would read at startup, from which the outline estimates how long that takes.
    pub(crate) startup_bytes: u64,
}

/// The krescue command that takes a step: its request, and in `context` the global options that it needs.
#[derive(Debug, Clone)]
pub(crate) struct StepCommand {
    pub(crate) context: Context,
    pub(crate) request: Request,
}

impl StepCommand {
    fn has_backup_turned_off(&self) -> bool {
        let quarantine = self.context.settings.quarantine.as_ref();
        quarantine.is_some_and(|quarantine| quarantine.value == QuarantineSetting::Disabled)
    }

    /// Returns the same command without a backup, unless it has none.
    fn without_backup(&self) -> Option<Self> {
        if !self.request.takes_quarantine() || self.has_backup_turned_off() {
            return None;
        }
        let mut command = self.clone();
        let source = SettingSource::Flag { name: "--quarantine" };
        command.context.settings.quarantine = Some(Sourced::new(QuarantineSetting::Disabled, source));
        Some(command)
    }

    /// If the state dir is unusable, returns the command with another one, and a phrase to append to its action.
    fn with_spare_state_dir(&self) -> Option<(Self, String)> {
        let (context, remark) = with_spare_dir(&self.context)?;
        names::save_list(&context, &self.request.named_partitions());
        Some((Self { context, request: self.request.clone() }, format!(", with {remark}")))
    }

    /// Makes this command the next step. `action` describes it, and `code` names the finding that it deals with.
    fn propose(self, action: &str, code: Option<String>) -> Proposal {
        let has_no_backup = self.request.takes_quarantine() && self.has_backup_turned_off();
        let action = format!("{action}{}", if has_no_backup { ", without a backup" } else { "" });
        let shown = NextStep { code, ..NextStep::plan(action, self.request.arguments(&self.context)) };
        Proposal { command: Some(self), ..shown.into() }
    }
}

/// Why a step has no plan.
enum NoPlan {
    /// The plan would do nothing, or cannot be made.
    Unavailable,
    /// The operator must do this first.
    Blocked(Box<NextStep>),
    FreesTooLittle(CleanupObstacle),
    /// The plan lacks space. The step is the refusal's advice, in case no cleanup can free that space.
    LacksSpace(SpaceShortage, Box<NextStep>),
}

impl NoPlan {
    fn blocked(step: impl Into<NextStep>) -> Self {
        Self::Blocked(Box::new(step.into()))
    }
}

type PreparedStep = Result<Proposal, NoPlan>;

/// Chooses a route from the facts about free space. The `bool` says whether the bytes that the repairs lack have been
/// added to the volumes' budgets yet.
type Chooser<'a> = dyn Fn(SpaceContext<'_>, bool) -> Route + 'a;

/// The facts that a route is chosen from. Each that is `None` is read only when the route asks for it.
#[derive(Default)]
struct RouteInputs {
    broker: BrokerControl,
    budgets: Vec<VolumeBudget>,
    choices: RouteChoices,
    /// Whether `budgets` include the bytes that the repairs lack.
    has_repair_needs: bool,
    cleanups: Option<CleanupSurvey>,
    remedy_lists: Option<Vec<RemedyList>>,
    cluster: Option<ClusterState>,
    attempts: RouteAttempts,
}

impl RouteInputs {
    fn new(host: &Host, budgets: Vec<VolumeBudget>, choices: RouteChoices) -> Self {
        Self { broker: broker_control(host), budgets, choices, ..Self::default() }
    }

    fn choose(&self, choose: &Chooser<'_>) -> Route {
        self.with_space(|space| choose(space, self.has_repair_needs))
    }

    fn with_space<T>(&self, work: impl FnOnce(SpaceContext<'_>) -> T) -> T {
        let cleanups = self.cleanups.as_ref().map(CleanupSurvey::facts);
        work(SpaceContext {
            broker: &self.broker,
            budgets: &self.budgets,
            cleanups: cleanups.as_ref(),
            remedy_lists: self.remedy_lists.as_deref(),
            cluster: self.cluster.as_ref(),
            attempts: &self.attempts,
            choices: &self.choices,
        })
    }

    /// Records that the remedies which free space cannot be listed until the operator takes `step`.
    fn block_listing(&mut self, step: NextStep) {
        self.attempts.insert(RouteAttempt::Listing, AttemptOutcome::Blocked(step));
    }

    fn budget_of_path(&mut self, path: &Path) -> Option<&mut VolumeBudget> {
        let pool = pool_id_of(path.ancestors().find(|path| path.exists())?)?;
        self.budgets.iter_mut().find(|budget| budget.dirs.iter().any(|dir| pool_id_of(dir) == Some(pool)))
    }
}

/// Passes on the progress of a trial's scans, and none of its results.
struct ProgressOnly<'a>(&'a mut dyn Observer);

impl Observer for ProgressOnly<'_> {
    fn follow(&mut self, handle: PlanHandle) -> Result<DraftPlan, OpError> {
        self.0.follow(handle)
    }
}

/// Finds the next step for one broker, by making trial plans of the steps that the route asks for.
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct Advisor<'a> {
    context: Context,
    host: &'a Host,
    /// The newest scan of the broker. Trial plans read again only what it does not cover.
    scan: Option<Arc<RecoveryPlan>>,
    observer: ProgressOnly<'a>,
    /// Whether it may write to the state dir, for example to save a long list of partitions that a command names.
    may_write_state: bool,
    /// The options that the last search for a repair compared.
    pub(crate) repair_options: Vec<PartitionRepairs>,
    /// Whether the caller wants an outline of all steps. Each trial then leaves a summary in `last_preview`.
    is_outlining: bool,
    last_preview: Option<TrialPreview>,
    /// The repairs that were tried before their turn. It is `None` for one that would do nothing.
    previewed_repairs: BTreeMap<RouteRepair, Option<TriedStep>>,
}

impl<'a> Advisor<'a> {
    pub(crate) fn new(
        context: &Context,
        host: &'a Host,
        scan: Option<Arc<RecoveryPlan>>,
        observer: &'a mut dyn Observer,
    ) -> Self {
        let is_in_log_dir = |dir: &Path| host.log_dirs.iter().any(|log_dir| dir.starts_with(log_dir));
        let may_write_state = context.read_only_reason().is_none()
            && context.settings.state_dir.iter().all(|dir| !is_in_log_dir(&dir.value));
        let mut context = context.clone();
        // The step is another command, which does not inherit `--read-only`.
        if gate::is_read_only_by_flag(&context) {
            context.settings.policy.read_only = None;
        }
        Self {
            context,
            host,
            scan,
            observer: ProgressOnly(observer),
            may_write_state,
            repair_options: Vec::new(),
            is_outlining: false,
            last_preview: None,
            previewed_repairs: BTreeMap::new(),
        }
    }

    /// Returns the command of `request`, and saves the list of partitions that it may refer to by name.
    fn command_for(&self, request: Request) -> StepCommand {
        if self.may_write_state {
            names::save_list(&self.context, &request.named_partitions());
        }
        StepCommand { context: self.context.clone(), request }
    }

    /// Returns the plan of `command` if it passes the gate without `--yes-to-all`, or `None` if it changes nothing.
    fn trial(&mut self, command: &StepCommand) -> Result<Option<RecoveryPlan>, GateRefusal> {
        release_free_memory();
        self.last_preview = None;
        // Only the gate sees this plan, so a recovery can reuse the scan without listing the partitions again.
        let is_for_gate = matches!(command.request, Request::Recover(_));
        let mut planner = OfflinePlanner::for_trial(&command.context, self.host, &mut self.observer);
        planner.earlier_scan = self.scan.clone().map(|plan| EarlierScan { plan, is_for_gate });
        let Some(draft) = planner.plan(&command.request)?.filter(|draft| has_work(&draft.draft.plan)) else {
            return Ok(None);
        };
        if self.is_outlining {
            self.last_preview = Some(TrialPreview::of_offline(self, &command.context, &draft.draft.plan));
        }
        gate::check_plan(&command.context, self.host, &draft.draft.plan, false)?;
        Ok(Some(draft.draft.plan))
    }

    /// Proposes `request` if it works, and else the step that removes its obstacle. Returns `None` if it does nothing.
    pub(crate) fn propose(&mut self, request: Request, action: &str, code: Option<String>) -> Option<Proposal> {
        self.propose_command(self.command_for(request), action, code)
    }

    fn propose_command(&mut self, command: StepCommand, action: &str, code: Option<String>) -> Option<Proposal> {
        self.try_command(command, action, code).map_or_else(|failure| self.remove_obstacle(failure), Some)
    }

    /// Returns `command` if it passes the gate, or a variant of it that does.
    fn try_command(&mut self, command: StepCommand, action: &str, code: Option<String>) -> PreparedStep {
        match self.trial(&command) {
            Ok(Some(_)) => Ok(command.propose(action, code)),
            Ok(None) => Err(NoPlan::Unavailable),
            Err(refusal) => self.retry_refused(&command, action, &refusal),
        }
    }

    /// Returns the step that removes the obstacle of a plan which the operator has asked for.
    fn remove_obstacle(&mut self, failure: NoPlan) -> Option<Proposal> {
        match failure {
            NoPlan::LacksSpace(shortage, refusal) => self
                .propose_freeing(&shortage.path, shortage.bytes, CleanupSize::WithHeadroom)
                .or(Some((*refusal).into())),
            NoPlan::Blocked(step) => Some((*step).into()),
            NoPlan::Unavailable | NoPlan::FreesTooLittle(_) => None,
        }
    }

    /// Returns the first step of the route for `report`, and on request the outline of all its steps.
    pub(crate) fn first_step(&mut self, report: &HostReport, request: Option<OutlineRequest>) -> Proposal {
        self.is_outlining = request.is_some();
        let OutlineRequest { spared_topics, keeps_unknown_files, startup_bytes } = request.unwrap_or_default();
        let startup = self.host.startup_facts();
        let is_scanned = self.scan.is_some();
        // A startup may have to be stopped at once, so its step waits for no sample of the volumes.
        let mut budgets =
            if report.broker == BrokerState::Starting { Vec::new() } else { budgets(self.host, &startup) };
        for budget in &mut budgets {
            budget.cleaner_shortfall = report
                .cleaner_needs
                .iter()
                .find(|need| budget.has_dir(&need.dir))
                .map_or(0, |need| need.bytes_with_margin);
        }
        let choose = |space: SpaceContext<'_>, has_repair_needs| {
            route::choose(RouteFacts { report, is_scanned, has_repair_needs, space })
        };
        let check = CheckResults { startup: &startup, report };
        let choices = RouteChoices { spared_topics, keeps_unknown_files, pending_limits: self.unmet_limits(report) };
        let mut inputs = RouteInputs::new(self.host, budgets, choices);
        let voters = &startup.config.controllers;
        inputs.broker.lacks_voters = voters.iter().any(|voter| voter.is_self)
            && voters.iter().any(|voter| !voter.is_self && voter.connect_error.is_some());
        let (first, mut proposal) = self.find_step(&mut inputs, Some(check), &choose);
        if self.is_outlining {
            let outliner = Outliner { advisor: self, inputs, check, startup_bytes };
            let outline = match first {
                Some(first) => outliner.outline(&first, &mut proposal, &choose),
                None => outliner.without_steps(),
            };
            proposal.outline = Some(Arc::new(outline));
        }
        proposal
    }

    /// Returns the first step that frees `bytes` on the volume of `path`, or `None` if no log dir is on it.
    fn propose_freeing(&mut self, path: &Path, bytes: u64, size: CleanupSize) -> Option<Proposal> {
        let pool = pool_id_of(path)?;
        let dir = self.host.log_dirs.iter().find(|dir| pool_id_of(dir) == Some(pool))?;
        let goal = VolumeGoal { dir: dir.clone(), bytes, topic: None };
        let budgets = budgets(self.host, &self.host.startup_facts());
        let mut inputs = RouteInputs::new(self.host, budgets, RouteChoices::default());
        let (_, proposal) =
            self.find_step(&mut inputs, None, &|space, _| route::choose_free_space(space, goal.clone(), size));
        Some(proposal)
    }

    /// Chooses a route until its next step has a plan, or needs none. Each round reads a missing fact or records a
    /// failed plan, so the next choice differs.
    ///
    /// It also returns the route's first step. That is `None` if the proposal is only advice about capacity.
    fn find_step(
        &mut self,
        inputs: &mut RouteInputs,
        check: Option<CheckResults<'_>>,
        choose: &Chooser<'_>,
    ) -> (Option<RouteStep>, Proposal) {
        for _ in 0..MAX_ROUNDS {
            let route = inputs.choose(choose);
            let Some(step) = route.next_step() else {
                match route.unread_fact {
                    Some(fact) => self.read_fact(fact, check, inputs),
                    None => return (None, Proposal::NOTHING),
                }
                continue;
            };
            match self.prepare_step(step, check, inputs) {
                Ok(proposal) => {
                    let proposal = Proposal { purpose: route.purpose, ..self.with_run_options(proposal) };
                    return (route.steps.first().cloned(), proposal);
                }
                Err(failure) => note_failure(inputs, step, failure),
            }
        }
        tracing::warn!(target: "plan", attempts = ?inputs.attempts.keys(), "found no step that can be planned");
        (None, NextStep::from(StepKind::CheckAgain { has_cause: false }).into())
    }

    /// Gives the commands that a step mentions the options of this run, unless it has its own.
    fn with_run_options(&self, mut proposal: Proposal) -> Proposal {
        if proposal.next_step.options == NextStep::NOTHING.options {
            proposal.next_step.options = repeated_options(&self.context);
        }
        proposal
    }

    /// Turns one step of the route into a proposal, with a trial if the step is a plan.
    fn prepare_step(
        &mut self,
        step: &RouteStep,
        check: Option<CheckResults<'_>>,
        inputs: &RouteInputs,
    ) -> PreparedStep {
        match step {
            RouteStep::Manual(step) => Ok(step.clone().into()),
            RouteStep::Repair(repair) => self.prepare_repair(*repair, check.ok_or(NoPlan::Unavailable)?),
            RouteStep::ChangeCluster(change) => {
                let list = inputs.remedy_lists.iter().flatten().find(|list| list.dir == change.dir);
                self.prepare_change(change, list, &inputs.budgets)
            }
            RouteStep::SlowProducers { bytes_per_s, .. } => self.prepare_quota(*bytes_per_s),
            RouteStep::SendLimits(limits) => self.prepare_limits(limits),
            RouteStep::LiftQuota => self.prepare_end_of_quota(),
            RouteStep::Cleanup(volumes) => self.with_cleanup_host(inputs.cleanups.as_ref(), |advisor| {
                advisor.prepare_cleanup(volumes, &inputs.budgets)
            }),
            RouteStep::AskAboutTopic { dir, needed, topic } => self
                .with_cleanup_host(inputs.cleanups.as_ref(), |advisor| {
                    advisor.prepare_named_topic(dir, *needed, topic)
                }),
            RouteStep::AskAboutFiles(question) => Ok(self.ask_about_files(question).into()),
            RouteStep::AwaitLeaderDeletion { dir, needed, partition } => {
                let cleanup = self.any_topic_cleanup(dir, *needed);
                Ok(NextStep::from(StepKind::AwaitLeaderDeletion { partition: partition.clone(), cleanup }).into())
            }
        }
    }

    fn read_fact(&mut self, fact: UnreadFact, check: Option<CheckResults<'_>>, inputs: &mut RouteInputs) {
        match fact {
            UnreadFact::RepairNeeds(repairs) => {
                inputs.has_repair_needs = true;
                let untried =
                    repairs.into_iter().filter(|repair| !inputs.attempts.contains_key(&RouteAttempt::Repair(*repair)));
                for repair in untried.collect::<Vec<_>>() {
                    if let Some(shortage) = check.and_then(|check| self.shortage_of(repair, check))
                        && let Some(budget) = inputs.budget_of_path(&shortage.path)
                    {
                        budget.repair_shortfall += shortage.bytes;
                        inputs.attempts.insert(RouteAttempt::Repair(repair), AttemptOutcome::LacksSpace);
                    }
                }
            }
            UnreadFact::Cleanups(goals) => match self.read_cleanups(goals, &inputs.budgets) {
                Ok(cleanups) => inputs.cleanups = Some(cleanups),
                Err(step) => inputs.block_listing(*step),
            },
            UnreadFact::RemedyLists(dirs) => {
                match dirs.iter().map(|dir| unranked_remedies(&self.context, self.host, dir)).collect() {
                    Ok(lists) => inputs.remedy_lists = Some(lists),
                    Err(error) => inputs.block_listing(step_of_error(&error)),
                }
            }
            UnreadFact::Cluster => inputs.cluster = Some(self.ask_cluster(&inputs.budgets)),
            UnreadFact::Commits => {
                let logs = inputs.remedy_lists.iter().flatten().flat_map(|list| &list.deletable);
                let partitions: Vec<_> = logs.map(|log| log.topic_partition.clone()).collect();
                let (commits, _) = cost::group_commits_of(&self.context, self.host, &partitions);
                inputs.cluster.get_or_insert_default().commits = Some(commits);
            }
            UnreadFact::OtherTopicsRate(topic) => {
                let rate = of_host::ask_cluster(&self.context, self.host, async |client| {
                    of_host::max_other_write_rate(client, &topic).await
                });
                inputs.cluster.get_or_insert_default().other_topics_rate = Some(rate.unwrap_or(0));
            }
        }
    }

    /// Returns what to do after `request` was refused: another repair, a later plan to undo first, a variant that
    /// passes the gate, or else the advice of the refusal itself.
    pub(crate) fn propose_after_refusal(&mut self, request: &Request, refusal: &GateRefusal) -> Proposal {
        // Nothing that krescue can do overrides the operator or the host's policy.
        if matches!(refusal.error.code, ErrorCode::NotConfirmed | ErrorCode::NoTerminal | ErrorCode::ReadOnly) {
            return Proposal::from_error(&refusal.error);
        }
        let alternative = match request {
            Request::Salvage(partition, _) if refusal.shortage.is_none() => {
                let recovery = RecoverRequest { partitions: vec![partition.clone()], ..RecoverRequest::default() };
                // A recovery without a decision leaves the damage where it is.
                let repairs_damage = |command: &StepCommand| match &command.request {
                    Request::Recover(recovery) => !recovery.decisions.is_empty(),
                    other => matches!(other, Request::Salvage(..)) && other != request,
                };
                self.propose_repair(recovery).filter(|proposal| proposal.command.as_ref().is_some_and(repairs_damage))
            }
            Request::Undo(plan) if refusal.error.code == ErrorCode::CannotUndo => first_to_undo(&self.context, plan)
                .and_then(|first| {
                    let code = Some(refusal.error.code.name().to_owned());
                    self.propose(Request::Undo(short_hash(&first).to_owned()), "undo the later plan first", code)
                }),
            Request::Metadata(_, sources) if *sources == MetadataInputs::default() => {
                let recommended = recommended_request(&self.context, self.host).ok().filter(|other| other != request);
                let proposal = recommended.and_then(|other| self.propose(other, "repair the metadata log", None));
                proposal.filter(|proposal| proposal.command.is_some())
            }
            _ => self.instead_of_cleanup(request).or_else(|| self.retry_same_request(request, refusal)),
        };
        alternative.unwrap_or_else(|| Proposal::from_error(&refusal.error))
    }

    /// Returns another way to apply the refused `request`, or the step that makes room for it.
    fn retry_same_request(&mut self, request: &Request, refusal: &GateRefusal) -> Option<Proposal> {
        let command = self.command_for(request.clone());
        let failure = match self.retry_refused(&command, "apply the same plan", refusal) {
            Ok(proposal) => return Some(proposal),
            Err(failure) => failure,
        };
        let (Request::Undo(_), NoPlan::LacksSpace(shortage, _)) = (request, &failure) else {
            return self.remove_obstacle(failure);
        };
        // Deleting records to restore others gains nothing, and can make the undo impossible.
        let is_lossy = |request: &Request| matches!(request, Request::Cleanup(cleanup) if !cleanup.choices.is_lossless);
        if let Some(freeing) = self.propose_freeing(&shortage.path, shortage.bytes, CleanupSize::WithHeadroom)
            && !freeing.command.as_ref().is_some_and(|command| is_lossy(&command.request))
        {
            return Some(freeing);
        }
        let undo = request.command_line(&command.context);
        let kind = StepKind::MakeRoomForUndo { path: shortage.path.clone(), missing: shortage.bytes, undo };
        Some(NextStep::from(kind).with_code(refusal.error.code.name()).into())
    }

    /// Returns the step that frees the amount of a refused cleanup while the broker runs, or with less loss.
    fn instead_of_cleanup(&mut self, refused: &Request) -> Option<Proposal> {
        if let Some(list) = remedies_for_request(&self.context, self.host, refused) {
            return Some(self.propose_after_list(&list));
        }
        let Request::Cleanup(request @ CleanupRequest { goal: CleanupGoal::Free(_), .. }) = refused else {
            return None;
        };
        let inspection = CleanupInspection::read(&self.context, self.host, request).ok()?;
        self.propose_less_loss(request, &inspection)
    }

    /// Returns the step that frees the requested amount with less loss than `cleanup`, which takes what its flags allow.
    ///
    /// A request loses less if it uses further kinds of remedy, deletes files that are not Kafka's, or takes records
    /// only from the topic that floods the volume. Returns `None` if none of that improves on `cleanup`.
    pub(crate) fn propose_less_loss(
        &mut self,
        request: &CleanupRequest,
        cleanup: &CleanupInspection,
    ) -> Option<Proposal> {
        let (&CleanupGoal::Free(target), Some(dir)) = (&request.goal, cleanup.dirs().first()) else {
            return None;
        };
        let choices = &request.choices;
        let list = cleanup.list();
        let chosen = &cleanup.selection;
        // A request that allows a loss and still selects nothing must name the topic that may lose records.
        let lacks_topic = chosen.is_empty() && !choices.is_lossless && choices.topic.is_none();
        let may_lose_records = chosen.deletes_records() || lacks_topic;
        let has_own_choices = !choices.volumes.is_empty() || !choices.topics.is_empty();
        if !may_lose_records || has_own_choices {
            return None;
        }
        // `best` may use every kind of remedy, and tries the lossless ones first. If records must be deleted, its
        // `topic` is the one that has caused the shortage, if there is such a topic.
        let best =
            route::free_space::choose_cleanup(&list, target, CleanupSize::Exact, &Choices::with_all_remedies(true));
        if lacks_topic {
            best.choices.topic?;
            return self.propose_freeing(dir, target, CleanupSize::Exact).filter(|proposal| proposal.command.is_some());
        }
        let flooding = if choices.topic.is_none() { best.choices.topic.as_ref() } else { None };
        let budget = &list.volume.budget;
        // If no single topic fills the volume, all topics that fill it together may lose records.
        let shares_blame = |topic: &String| budget.flood_topic().is_none() && budget.growing_topics.contains(topic);
        let is_bystander = |topic: &String| flooding.is_some_and(|flooding| topic != flooding) && !shares_blame(topic);
        let takes_from_bystander = chosen.plan.segments.iter().any(|(index, segments)| {
            segments.cost == DeletionCost::Records
                && list.logs.get(*index).is_some_and(|log| is_bystander(&log.topic_partition.topic))
        });
        let misses_remedies = !best.choices.also.is_subset(&chosen.also_kinds());
        let misses_files = !best.files_to_ask_about.is_empty() && !chosen.marked().any(Remedy::is_files);
        let is_better = misses_remedies || misses_files || takes_from_bystander;
        if is_better { self.propose_freeing(dir, target, CleanupSize::Exact) } else { None }
    }

    /// Retries a refused `command` with another state dir, with `--while-running` (`beside_broker`), or without a
    /// backup. Returns the first variant that passes the gate, or why none does.
    fn retry_refused(&mut self, command: &StepCommand, action: &str, refusal: &GateRefusal) -> PreparedStep {
        let code = Some(refusal.error.code.name().to_owned());
        if refusal.error.code == ErrorCode::StateDirUnusable
            && let Some((command, remark)) = command.with_spare_state_dir()
        {
            match self.try_command(command, &format!("{action}{remark}"), code.clone()) {
                Err(NoPlan::Unavailable) => {}
                tried => return tried,
            }
        }
        let advice = step_of_error(&refusal.error);
        let mut variants = Vec::new();
        if let Request::Cleanup(request) = &command.request {
            let choices = &request.choices;
            let is_one_volume = request.volume_dir.is_some() && choices.volumes.is_empty();
            let beside_broker = is_one_volume && self.host.broker_state.is_running();
            // With `--while-running`, the same request would delete records in place of the moves.
            let is_move = |row: &RowName| matches!(row, RowName::Move(_));
            if beside_broker && (choices.also.contains(&Also::Moves) || choices.rows.iter().any(is_move)) {
                return Err(NoPlan::blocked(advice));
            }
            let request = Request::Cleanup(CleanupRequest { beside_broker, ..request.clone() });
            let retry = StepCommand { context: command.context.clone(), request };
            variants.extend(beside_broker.then(|| retry.clone()));
            variants.extend(retry.without_backup());
        } else if refusal.shortage.is_some() {
            // Try without a backup first. That only gives up the undo, while making room for a backup may cost records.
            variants.extend(command.without_backup());
        }
        let mut shortage = refusal.shortage.clone();
        for variant in variants {
            match self.trial(&variant) {
                Ok(Some(plan)) if follows_decisions(&variant, &plan) => return Ok(variant.propose(action, code)),
                Err(GateRefusal { shortage: Some(smaller), .. }) => shortage = Some(smaller),
                _ => {}
            }
        }
        Err(match shortage {
            Some(shortage) => NoPlan::LacksSpace(shortage, Box::new(advice)),
            None => NoPlan::blocked(advice),
        })
    }
}

/// Returns what a route needs to know about the process and the service of a broker.
pub(crate) fn broker_control(host: &Host) -> BrokerControl {
    let served_dirs = match &host.broker_state {
        HostBrokerState::Running { locked_dirs, .. } => locked_dirs.clone(),
        HostBrokerState::Down | HostBrokerState::Unknown { .. } => Vec::new(),
    };
    let doubt = if host.broker_state.is_running() { None } else { check_stopped(host).err() };
    BrokerControl {
        is_running: host.broker_state.is_running(),
        is_in_container: host.launch.is_in_container(),
        lacks_voters: false,
        // The other brokers could not be asked, because they accept no client without this broker's login.
        lacks_login: host.broker_state.is_down()
            && host.login_offer() == LoginOffer::Connection
            && !host.has_cluster_answer(),
        // A broker that its supervisor keeps starting is inspected as if it were stopped, so a stop must come first.
        must_stop: host.assumes_stop,
        step_if_maybe_running: doubt.map(|error| step_of_error(&error)),
        start_command: service::command_line(host, ServiceAction::Start),
        stop_command: service::stop_line(host),
        keep_stopped: service::hold_line(host),
        served_dirs,
    }
}

/// Records in `inputs` why `step` has no plan, so that the next route avoids it or first frees the space that it lacks.
fn note_failure(inputs: &mut RouteInputs, step: &RouteStep, failure: NoPlan) {
    let Some(attempt) = step.attempt() else { return };
    let is_first_failure = !inputs.attempts.contains_key(&attempt);
    let outcome = match failure {
        NoPlan::Unavailable => AttemptOutcome::Unavailable,
        NoPlan::Blocked(step) => AttemptOutcome::Blocked(*step),
        NoPlan::FreesTooLittle(obstacle) => AttemptOutcome::FreesTooLittle(obstacle),
        NoPlan::LacksSpace(shortage, refusal) => match inputs.budget_of_path(&shortage.path) {
            Some(budget) if is_first_failure => {
                budget.repair_shortfall += shortage.bytes;
                // The volumes that lack space may be others now.
                inputs.cleanups = None;
                AttemptOutcome::LacksSpace
            }
            _ => AttemptOutcome::Blocked(*refusal),
        },
    };
    inputs.attempts.insert(attempt, outcome);
}
