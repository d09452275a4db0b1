//! Finds the next step for the operator, and makes its plan. `ops::check` calls this once it has a verdict.
//!
//! A *route* is the list of steps back to a broker that serves. `crate::route` chooses it without I/O, so this module
//! reads the facts that it asks for. It also finds the next step after a command was refused.
//!
//! `Advisor` proposes a krescue command only after a *trial*: it makes the command's plan without storing it, and runs
//! it through the *gate*, which checks every precondition of applying it. The methods for each kind of step are in
//! `free_space`, `repairs`, `recovery` and `unattended`. `outline` previews the later steps.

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

use self::free_space::ReadCleanups;
use self::outline::{Outliner, TrialPreview, Tried};
use self::recovery::follows_decisions;
use self::repairs::Situation;
use super::offline::gate::{self, GateRefusal};
use super::offline::prepare::{Observer, OfflinePlanner, PlanPurpose};
use super::state_dir::with_spare_dir;
use super::{Context, ErrorCode, OpError};
use crate::check::report::{BrokerState, HostReport};
use crate::disk::{pool_of, release_free_memory};
use crate::engine::{DraftPlan, EarlierScan, PlanHandle, Shortage};
use crate::host::{Host, HostBrokerState, names};
use crate::ops::cleanup::{CleanupInspection, budgets, remedies, remedies_for};
use crate::ops::cluster::of_host;
use crate::ops::metadata::recommended_request;
use crate::ops::offline::backups::first_to_undo;
use crate::ops::offline::gate::check_stopped;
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
use crate::route::free_space::Size;
use crate::route::next_step::{CleanupObstacle, NextStep, StepKind};
use crate::route::outline::Outline;
use crate::route::{
    self, AttemptOutcome, BrokerControl, ClusterState, Planned, Route, RouteAttempt, RouteAttempts, RouteChoices,
    RouteFacts, RouteRepair, RouteStep, SpaceOptions, Unread,
};
use crate::settings::{QuarantineSetting, SettingSource, Sourced};
use crate::terms::broker_login::LoginOffer;

pub(crate) use self::repairs::drop_covered_advice;

/// How often a route may be chosen again: enough to read every fact, and for each kind of plan to fail twice.
const MAX_ROUNDS: usize = 64;

/// A next step, and what a front end needs to open it.
#[derive(Debug, Clone)]
pub(crate) struct Proposal {
    pub(crate) shown: NextStep,
    /// Set if the step is a plan.
    pub(crate) step: Option<RequestStep>,
    pub(crate) planned: Planned,
    /// The route that it begins, if the caller has asked for that.
    pub(crate) outline: Option<Arc<Outline>>,
}

impl From<NextStep> for Proposal {
    fn from(shown: NextStep) -> Self {
        Self { shown, step: None, planned: Planned::Nothing, outline: None }
    }
}

impl Proposal {
    pub(crate) const NOTHING: Self =
        Self { shown: NextStep::NOTHING, step: None, planned: Planned::Nothing, outline: None };

    pub(crate) fn outside(error: &OpError) -> Self {
        step_of_error(error).into()
    }
}

/// Returns the step that an error names, which is outside krescue.
fn step_of_error(error: &OpError) -> NextStep {
    let cause = error.to_string();
    let hints = error.hints.clone();
    let step = match error.code {
        ErrorCode::VersionUnknown => StepKind::NameVersion { cause, hints },
        _ => StepKind::RemoveRefusal { cause, hints },
    };
    NextStep::from(step).with_code(error.code.name())
}

/// What a caller that wants the whole route passes to the advisor.
#[derive(Debug, Clone, Default)]
pub(crate) struct OutlineRequest {
    pub(crate) spared: BTreeSet<String>,
    pub(crate) keeps_unknown_files: bool,
    /// The bytes that the next startup reads.
    pub(crate) startup_bytes: u64,
}

/// A request, with the options that it needs.
#[derive(Debug, Clone)]
pub(crate) struct RequestStep {
    pub(crate) context: Context,
    pub(crate) request: Request,
}

impl RequestStep {
    fn has_backup_turned_off(&self) -> bool {
        let quarantine = self.context.settings.quarantine.as_ref();
        quarantine.is_some_and(|quarantine| quarantine.value == QuarantineSetting::None)
    }

    /// Returns the same step without a backup, unless it has none.
    fn without_backup(&self) -> Option<Self> {
        if !self.request.takes_quarantine() || self.has_backup_turned_off() {
            return None;
        }
        let mut step = self.clone();
        let source = SettingSource::Flag { name: "--quarantine" };
        step.context.settings.quarantine = Some(Sourced::new(QuarantineSetting::None, source));
        Some(step)
    }

    /// Returns the same step with a fallback state dir, and a phrase about that dir for the step's description.
    fn with_spare_state_dir(&self) -> Option<(Self, String)> {
        let (context, kept) = with_spare_dir(&self.context)?;
        names::save(&context, &self.request.listed());
        Some((Self { context, request: self.request.clone() }, format!(", with {kept}")))
    }

    fn propose(self, action: &str, code: Option<String>) -> Proposal {
        let has_no_backup = self.request.takes_quarantine() && self.has_backup_turned_off();
        let action = format!("{action}{}", if has_no_backup { ", without a backup" } else { "" });
        let shown = NextStep { code, ..NextStep::plan(action, self.request.arguments(&self.context)) };
        Proposal { step: Some(self), ..shown.into() }
    }
}

/// Why a step has no plan.
enum NoPlan {
    /// The plan would do nothing, or cannot be made.
    Unavailable,
    /// The operator must do this first.
    Blocked(Box<NextStep>),
    FreesTooLittle(CleanupObstacle),
    /// The plan lacks space. The step is that of its refusal, for a shortage outside the log dirs.
    LacksSpace(Shortage, Box<NextStep>),
}

impl NoPlan {
    fn blocked(step: impl Into<NextStep>) -> Self {
        Self::Blocked(Box::new(step.into()))
    }
}

/// A step with its plan, or the fact that it has none.
type PreparedStep = Result<Proposal, NoPlan>;

/// Chooses a route from the facts about free space. The `bool` says whether the bytes that the repairs lack have been
/// added to the volumes' budgets yet.
type Chooser<'a> = dyn Fn(SpaceOptions<'_>, bool) -> Route + 'a;

/// The facts that were read for one route.
#[derive(Default)]
struct RouteKnowledge {
    broker: BrokerControl,
    budgets: Vec<VolumeBudget>,
    choices: RouteChoices,
    has_repair_needs: bool,
    cleanups: Option<ReadCleanups>,
    lists: Option<Vec<RemedyList>>,
    cluster: Option<ClusterState>,
    attempts: RouteAttempts,
}

impl RouteKnowledge {
    fn new(host: &Host, budgets: Vec<VolumeBudget>, choices: RouteChoices) -> Self {
        Self { broker: broker_of(host), budgets, choices, ..Self::default() }
    }

    fn choose(&self, choose: &Chooser<'_>) -> Route {
        self.with_space(|space| choose(space, self.has_repair_needs))
    }

    fn with_space<T>(&self, work: impl FnOnce(SpaceOptions<'_>) -> T) -> T {
        let cleanups = self.cleanups.as_ref().map(ReadCleanups::facts);
        work(SpaceOptions {
            broker: &self.broker,
            budgets: &self.budgets,
            cleanups: cleanups.as_ref(),
            lists: self.lists.as_deref(),
            cluster: self.cluster.as_ref(),
            attempts: &self.attempts,
            choices: &self.choices,
        })
    }

    fn block_listing(&mut self, first: NextStep) {
        self.attempts.insert(RouteAttempt::Listing, AttemptOutcome::Blocked(first));
    }

    fn budget_at(&mut self, path: &Path) -> Option<&mut VolumeBudget> {
        let pool = pool_of(path.ancestors().find(|path| path.exists())?)?;
        self.budgets.iter_mut().find(|budget| budget.dirs.iter().any(|dir| pool_of(dir) == Some(pool)))
    }
}

/// Shows the progress of a trial, and nothing else of it.
struct ScansOnly<'a>(&'a mut dyn Observer);

impl Observer for ScansOnly<'_> {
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
    observer: ScansOnly<'a>,
    /// Whether it may write to the state dir, for example to save a long list of partitions that a command names.
    saves_lists: bool,
    /// The options that the last search for a repair compared.
    pub(crate) repairs: Vec<PartitionRepairs>,
    /// Whether the caller wants an outline of all steps. Each trial then leaves the summary of its plan in `preview`.
    is_outlining: bool,
    preview: Option<TrialPreview>,
    /// The repairs that were tried before their turn. It is `None` for one that would do nothing.
    tried: BTreeMap<RouteRepair, Option<Tried>>,
}

impl<'a> Advisor<'a> {
    pub(crate) fn new(
        context: &Context,
        host: &'a Host,
        scan: Option<Arc<RecoveryPlan>>,
        observer: &'a mut dyn Observer,
    ) -> Self {
        let mut state_dir = context.settings.state_dir.iter();
        let saves_lists = context.forbidden().is_none()
            && state_dir.all(|dir| !host.log_dirs.iter().any(|log_dir| dir.value.starts_with(log_dir)));
        let mut context = context.clone();
        // The step is another command, which does not inherit `--read-only`.
        if gate::is_read_only_by_flag(&context) {
            context.settings.policy.read_only = None;
        }
        Self {
            context,
            host,
            scan,
            observer: ScansOnly(observer),
            saves_lists,
            repairs: Vec::new(),
            is_outlining: false,
            preview: None,
            tried: BTreeMap::new(),
        }
    }

    fn step(&self, request: Request) -> RequestStep {
        if self.saves_lists {
            names::save(&self.context, &request.listed());
        }
        RequestStep { context: self.context.clone(), request }
    }

    /// Returns the plan of a step if it passes the gate, or `None` if the plan changes nothing.
    fn trial(&mut self, step: &RequestStep) -> Result<Option<RecoveryPlan>, GateRefusal> {
        release_free_memory();
        self.preview = None;
        let is_for_gate = matches!(step.request, Request::Recover(_));
        let earlier = self.scan.clone().map(|plan| EarlierScan { plan, is_for_gate });
        let mut planner = OfflinePlanner {
            context: &step.context,
            host: self.host,
            purpose: PlanPurpose::Trial,
            earlier,
            observer: &mut self.observer,
        };
        let Some(draft) = planner.plan(&step.request)?.filter(|draft| has_work(&draft.made.plan)) else {
            return Ok(None);
        };
        if self.is_outlining {
            self.preview = Some(TrialPreview::of_offline(self, &step.context, &draft.made.plan));
        }
        gate::check_plan(&step.context, self.host, &draft.made.plan, false)?;
        Ok(Some(draft.made.plan))
    }

    /// Proposes `request` if it works, and else the step that removes its obstacle. Returns `None` if it does nothing.
    pub(crate) fn propose(&mut self, request: Request, action: &str, code: Option<String>) -> Option<Proposal> {
        let step = self.step(request);
        self.propose_step(step, action, code)
    }

    fn propose_step(&mut self, step: RequestStep, action: &str, code: Option<String>) -> Option<Proposal> {
        self.try_step(step, action, code).map_or_else(|failure| self.after_failure(failure), Some)
    }

    /// Returns `step` if it passes the gate, or a variant of it that does.
    fn try_step(&mut self, step: RequestStep, action: &str, code: Option<String>) -> PreparedStep {
        match self.trial(&step) {
            Ok(Some(_)) => Ok(step.propose(action, code)),
            Ok(None) => Err(NoPlan::Unavailable),
            Err(refusal) => self.retry_refused(&step, action, &refusal),
        }
    }

    /// Returns the step that removes the obstacle of a plan which the operator has asked for.
    fn after_failure(&mut self, failure: NoPlan) -> Option<Proposal> {
        match failure {
            NoPlan::LacksSpace(shortage, refusal) => {
                self.make_room(&shortage.path, shortage.bytes, Size::WithHeadroom).or(Some((*refusal).into()))
            }
            NoPlan::Blocked(step) => Some((*step).into()),
            NoPlan::Unavailable | NoPlan::FreesTooLittle(_) => None,
        }
    }

    /// Returns the first step of the route for `report`, and on request the outline of all its steps.
    pub(crate) fn first_step(&mut self, report: &HostReport, request: Option<OutlineRequest>) -> Proposal {
        self.is_outlining = request.is_some();
        let OutlineRequest { spared, keeps_unknown_files, startup_bytes } = request.unwrap_or_default();
        let startup = self.host.startup();
        let is_scanned = self.scan.is_some();
        // A startup may have to be stopped at once, so its step waits for no sample of the volumes.
        let mut budgets =
            if report.broker == BrokerState::Starting { Vec::new() } else { budgets(self.host, &startup) };
        for budget in &mut budgets {
            budget.cleaner =
                report.cleaner_needs.iter().find(|need| budget.holds(&need.dir)).map_or(0, |need| need.wanted);
        }
        let choose = |space: SpaceOptions<'_>, has_repair_needs| {
            route::choose(RouteFacts { report, is_scanned, has_repair_needs, space })
        };
        let found = Situation { facts: &startup, report };
        let choices = RouteChoices { spared, keeps_unknown_files, pending: self.unmet_limits(report) };
        let mut known = RouteKnowledge::new(self.host, budgets, choices);
        let voters = &startup.config.controllers;
        known.broker.lacks_voters = voters.iter().any(|voter| voter.is_self)
            && voters.iter().any(|voter| !voter.is_self && voter.refused.is_some());
        let (first, mut proposal) = self.follow(&mut known, Some(found), &choose);
        if self.is_outlining {
            let outliner = Outliner { advisor: self, known, found, startup_bytes };
            let outline = match first {
                Some(first) => outliner.outline(&first, &mut proposal, &choose),
                None => outliner.without_steps(),
            };
            proposal.outline = Some(Arc::new(outline));
        }
        proposal
    }

    /// Returns the first step that frees `bytes` on the volume of `path`, or `None` if no log dir is on it.
    fn make_room(&mut self, path: &Path, bytes: u64, size: Size) -> Option<Proposal> {
        let pool = pool_of(path)?;
        let dir = self.host.log_dirs.iter().find(|dir| pool_of(dir) == Some(pool))?;
        let goal = VolumeGoal { dir: dir.clone(), bytes, topic: None };
        let mut known =
            RouteKnowledge::new(self.host, budgets(self.host, &self.host.startup()), RouteChoices::default());
        Some(self.follow(&mut known, None, &|space, _| route::choose_free_space(space, goal.clone(), size)).1)
    }

    /// Chooses a route until its next step has a plan, or needs none. Each round reads a missing fact or records a
    /// failed plan, so the next choice differs.
    ///
    /// It also returns the route's first step. That is `None` if the proposal is only advice about capacity.
    fn follow(
        &mut self,
        known: &mut RouteKnowledge,
        found: Option<Situation<'_>>,
        choose: &Chooser<'_>,
    ) -> (Option<RouteStep>, Proposal) {
        for _ in 0..MAX_ROUNDS {
            let route = known.choose(choose);
            let Some(step) = route.next_step() else {
                match route.unread {
                    Some(fact) => self.read(fact, found, known),
                    None => return (None, Proposal::NOTHING),
                }
                continue;
            };
            match self.prepare(step, found, known) {
                Ok(proposal) => {
                    let proposal = Proposal { planned: route.planned, ..self.naming_this_broker(proposal) };
                    return (route.steps.first().cloned(), proposal);
                }
                Err(failure) => note_failure(known, step, failure),
            }
        }
        tracing::warn!(target: "plan", attempts = ?known.attempts.keys(), "found no step that can be planned");
        (None, NextStep::from(StepKind::CheckAgain { has_cause: false }).into())
    }

    /// Gives the commands that a step mentions the options of this run, unless it has its own.
    fn naming_this_broker(&self, mut proposal: Proposal) -> Proposal {
        if proposal.shown.options == NextStep::NOTHING.options {
            proposal.shown.options = repeated_options(&self.context);
        }
        proposal
    }

    /// Turns one step of the route into a proposal, with a trial if the step is a plan.
    fn prepare(&mut self, step: &RouteStep, found: Option<Situation<'_>>, known: &RouteKnowledge) -> PreparedStep {
        match step {
            RouteStep::Manual(step) => Ok(step.clone().into()),
            RouteStep::Repair(repair) => self.prepare_repair(*repair, found.ok_or(NoPlan::Unavailable)?),
            RouteStep::Relieve(change) => {
                let list = known.lists.iter().flatten().find(|list| list.dir == change.dir);
                self.prepare_change(change, list, &known.budgets)
            }
            RouteStep::SlowProducers { bytes_per_s, .. } => self.prepare_quota(*bytes_per_s),
            RouteStep::SendLimits(limits) => self.prepare_limits(limits),
            RouteStep::LiftQuota => self.prepare_end_of_quota(),
            RouteStep::Cleanup(volumes) => {
                self.for_cleanups(known.cleanups.as_ref(), |advisor| advisor.prepare_cleanup(volumes, &known.budgets))
            }
            RouteStep::NameTopic { dir, needed, topic } => {
                self.for_cleanups(known.cleanups.as_ref(), |advisor| advisor.prepare_named_topic(dir, *needed, topic))
            }
            RouteStep::AskAboutFiles(question) => Ok(self.ask_about_files(question).into()),
            RouteStep::AwaitLeaders { dir, needed, partition } => {
                let cleanup = self.any_cleanup(dir, *needed);
                Ok(NextStep::from(StepKind::AwaitLeaders { partition: partition.clone(), cleanup }).into())
            }
        }
    }

    /// Reads a `fact` that the route has asked for into `known`.
    fn read(&mut self, fact: Unread, found: Option<Situation<'_>>, known: &mut RouteKnowledge) {
        match fact {
            Unread::RepairNeeds(repairs) => {
                known.has_repair_needs = true;
                let untried =
                    repairs.into_iter().filter(|repair| !known.attempts.contains_key(&RouteAttempt::Repair(*repair)));
                for repair in untried.collect::<Vec<_>>() {
                    if let Some(shortage) = found.and_then(|found| self.shortage_of(repair, found))
                        && let Some(budget) = known.budget_at(&shortage.path)
                    {
                        budget.repairs += shortage.bytes;
                        known.attempts.insert(RouteAttempt::Repair(repair), AttemptOutcome::LacksSpace);
                    }
                }
            }
            Unread::Cleanups(goals) => match self.read_cleanups(goals, &known.budgets) {
                Ok(cleanups) => known.cleanups = Some(cleanups),
                Err(step) => known.block_listing(*step),
            },
            Unread::Lists(dirs) => match dirs.iter().map(|dir| remedies(&self.context, self.host, dir)).collect() {
                Ok(lists) => known.lists = Some(lists),
                Err(error) => known.block_listing(step_of_error(&error)),
            },
            Unread::Cluster => known.cluster = Some(self.ask_cluster(&known.budgets)),
            Unread::Commits => {
                let logs = known.lists.iter().flatten().flat_map(|list| &list.deletable);
                let partitions: Vec<_> = logs.map(|log| log.topic_partition.clone()).collect();
                let (commits, _) = cost::group_commits_of(&self.context, self.host, &partitions);
                known.cluster.get_or_insert_default().commits = Some(commits);
            }
            Unread::OtherWrites(topic) => {
                let rate =
                    of_host::ask(&self.context, self.host, async |client| of_host::other_writes(client, &topic).await);
                known.cluster.get_or_insert_default().other_writes = Some(rate.unwrap_or(0));
            }
        }
    }

    /// Returns what to do after `request` was refused: another repair, a later plan to undo first, a variant that
    /// passes the gate, or else the advice of the refusal itself.
    pub(crate) fn after_refusal(&mut self, request: &Request, refusal: &GateRefusal) -> Proposal {
        // Nothing that krescue can do overrides the operator or the host's policy.
        if matches!(refusal.error.code, ErrorCode::NotConfirmed | ErrorCode::NoTerminal | ErrorCode::ReadOnly) {
            return Proposal::outside(&refusal.error);
        }
        let found = match request {
            Request::Salvage(partition, _) if refusal.shortage.is_none() => {
                let recovery = RecoverRequest { partitions: vec![partition.clone()], ..RecoverRequest::default() };
                // A recovery without a decision leaves the damage where it is.
                let decides = |step: &RequestStep| match &step.request {
                    Request::Recover(recovery) => !recovery.decisions.is_empty(),
                    other => matches!(other, Request::Salvage(..)) && other != request,
                };
                self.repair(recovery).filter(|proposal| proposal.step.as_ref().is_some_and(decides))
            }
            Request::Undo(plan) if refusal.error.code == ErrorCode::CannotUndo => first_to_undo(&self.context, plan)
                .and_then(|first| {
                    let code = Some(refusal.error.code.name().to_owned());
                    self.propose(Request::Undo(short_hash(&first).to_owned()), "undo the later plan first", code)
                }),
            Request::Metadata(_, sources) if *sources == MetadataInputs::default() => {
                let better = recommended_request(&self.context, self.host).ok();
                let request = better.filter(|better| better != request);
                let found = request.and_then(|request| self.propose(request, "repair the metadata log", None));
                found.filter(|proposal| proposal.step.is_some())
            }
            _ => self.instead_of_cleanup(request).or_else(|| self.same_plan(request, refusal)),
        };
        found.unwrap_or_else(|| Proposal::outside(&refusal.error))
    }

    /// Returns another way to apply the refused `request`, or the step that makes room for it.
    fn same_plan(&mut self, request: &Request, refusal: &GateRefusal) -> Option<Proposal> {
        let step = self.step(request.clone());
        let failure = match self.retry_refused(&step, "apply the same plan", refusal) {
            Ok(proposal) => return Some(proposal),
            Err(failure) => failure,
        };
        let (Request::Undo(_), NoPlan::LacksSpace(shortage, _)) = (request, &failure) else {
            return self.after_failure(failure);
        };
        // Deleting records to restore others gains nothing, and can make the undo impossible.
        let deletes =
            |step: &RequestStep| matches!(&step.request, Request::Cleanup(cleanup) if !cleanup.choices.is_lossless);
        if let Some(room) = self.make_room(&shortage.path, shortage.bytes, Size::WithHeadroom)
            && !room.step.as_ref().is_some_and(deletes)
        {
            return Some(room);
        }
        let undo = request.command_line(&step.context);
        let step = StepKind::MakeRoomForUndo { path: shortage.path.clone(), missing: shortage.bytes, undo };
        Some(NextStep::from(step).with_code(refusal.error.code.name()).into())
    }

    /// Returns the step that frees the amount of a refused cleanup while the broker runs, or with less loss.
    fn instead_of_cleanup(&mut self, refused: &Request) -> Option<Proposal> {
        if let Some(list) = remedies_for(&self.context, self.host, refused) {
            return Some(self.after_list(&list));
        }
        let Request::Cleanup(request @ CleanupRequest { goal: CleanupGoal::Free(_), .. }) = refused else {
            return None;
        };
        let read = CleanupInspection::read(&self.context, self.host, request).ok()?;
        self.with_less_loss(request, &read)
    }

    /// Returns the step that frees the requested amount with less loss than `cleanup`, which takes what its flags allow.
    ///
    /// A request loses less if it uses further kinds of remedy, deletes files that are not Kafka's, or takes records
    /// only from the topic that floods the volume. Returns `None` if none of that improves on `cleanup`.
    pub(crate) fn with_less_loss(&mut self, request: &CleanupRequest, cleanup: &CleanupInspection) -> Option<Proposal> {
        let (&CleanupGoal::Free(target), Some(dir)) = (&request.goal, cleanup.dirs().first()) else {
            return None;
        };
        let choices = &request.choices;
        let list = cleanup.list();
        let chosen = &cleanup.selection;
        // Only the name of a topic can be missing from a request that allows a loss and frees nothing.
        let lacks_topic = chosen.is_empty() && !choices.is_lossless && choices.topic.is_none();
        if !(chosen.deletes_records() || lacks_topic) || !choices.volumes.is_empty() || !choices.topics.is_empty() {
            return None;
        }
        let best = route::free_space::choose(&list, target, Size::Exact, &Choices::all(true));
        if lacks_topic {
            best.choices.topic?;
            return self.make_room(dir, target, Size::Exact).filter(|proposal| proposal.step.is_some());
        }
        let has_chosen_files = chosen.marked().any(Remedy::is_files);
        let flood = if choices.topic.is_none() { best.choices.topic.as_ref() } else { None };
        let budget = &list.others.budget;
        let takes_from_bystander = chosen.plan.segments.iter().any(|(at, segments)| {
            let topics = list.logs.get(*at).map(|log| &log.topic_partition.topic).zip(flood);
            segments.cost == DeletionCost::Records
                && topics.is_some_and(|(topic, flood)| {
                    topic != flood && (budget.topic().is_some() || !budget.growers.contains(topic))
                })
        });
        let is_better = !best.choices.also.is_subset(&chosen.also())
            || !best.files.is_empty() && !has_chosen_files
            || takes_from_bystander;
        if is_better { self.make_room(dir, target, Size::Exact) } else { None }
    }

    /// Retries a refused `step` with another state dir, while the broker runs, or without a backup. Returns the first
    /// variant that passes the gate, or why none does.
    fn retry_refused(&mut self, step: &RequestStep, action: &str, refusal: &GateRefusal) -> PreparedStep {
        let code = Some(refusal.error.code.name().to_owned());
        if refusal.error.code == ErrorCode::StateDirUnusable
            && let Some((step, kept)) = step.with_spare_state_dir()
        {
            match self.try_step(step, &format!("{action}{kept}"), code.clone()) {
                Err(NoPlan::Unavailable) => {}
                tried => return tried,
            }
        }
        let outside = step_of_error(&refusal.error);
        let mut ways = Vec::new();
        if let Request::Cleanup(request) = &step.request {
            let choices = &request.choices;
            let offline = request.on.is_some() && choices.volumes.is_empty() && self.host.broker_state.is_running();
            // Beside a running broker the same request would delete records in place of the moves.
            let is_move = |row: &RowName| matches!(row, RowName::Move(_));
            if offline && (choices.also.contains(&Also::Moves) || choices.rows.iter().any(is_move)) {
                return Err(NoPlan::blocked(outside));
            }
            let request = Request::Cleanup(CleanupRequest { beside_broker: offline, ..request.clone() });
            let beside = RequestStep { context: step.context.clone(), request };
            ways.extend(offline.then(|| beside.clone()));
            ways.extend(beside.without_backup());
        } else if refusal.shortage.is_some() {
            // Giving up the undo loses no record. Freeing space for the backup may.
            ways.extend(step.without_backup());
        }
        let mut shortage = refusal.shortage.clone();
        for way in ways {
            match self.trial(&way) {
                Ok(Some(plan)) if follows_decisions(&way, &plan) => return Ok(way.propose(action, code)),
                Err(GateRefusal { shortage: Some(less), .. }) => shortage = Some(less),
                _ => {}
            }
        }
        Err(match shortage {
            Some(shortage) => NoPlan::LacksSpace(shortage, Box::new(outside)),
            None => NoPlan::blocked(outside),
        })
    }
}

/// Returns what a route needs to know about the process and the service of a broker.
pub(crate) fn broker_of(host: &Host) -> BrokerControl {
    let served = match &host.broker_state {
        HostBrokerState::Running { locked, .. } => locked.clone(),
        HostBrokerState::Down | HostBrokerState::Unknown { .. } => Vec::new(),
    };
    let doubt = if host.broker_state.is_running() { None } else { check_stopped(host).err() };
    BrokerControl {
        is_running: host.broker_state.is_running(),
        is_in_container: host.launch.is_in_container(),
        lacks_voters: false,
        lacks_login: host.broker_state.is_down()
            && host.login_offer() == LoginOffer::Connection
            && !host.has_cluster_answer(),
        must_stop: host.assumes_stop,
        doubt: doubt.map(|error| step_of_error(&error)),
        start: service::command_line(host, ServiceAction::Start),
        stop: service::stop_line(host),
        hold: service::hold_line(host),
        served,
    }
}

/// Records in `known` why `step` has no plan, so that the next route avoids it or first frees the space that it lacks.
fn note_failure(known: &mut RouteKnowledge, step: &RouteStep, failure: NoPlan) {
    let Some(attempt) = step.attempt() else { return };
    let is_first_failure = !known.attempts.contains_key(&attempt);
    let outcome = match failure {
        NoPlan::Unavailable => AttemptOutcome::Unavailable,
        NoPlan::Blocked(step) => AttemptOutcome::Blocked(*step),
        NoPlan::FreesTooLittle(obstacle) => AttemptOutcome::FreesTooLittle(obstacle),
        NoPlan::LacksSpace(shortage, refusal) => match known.budget_at(&shortage.path) {
            Some(budget) if is_first_failure => {
                budget.repairs += shortage.bytes;
                // The volumes that lack space may be others now.
                known.cleanups = None;
                AttemptOutcome::LacksSpace
            }
            _ => AttemptOutcome::Blocked(*refusal),
        },
    };
    known.attempts.insert(attempt, outcome);
}
