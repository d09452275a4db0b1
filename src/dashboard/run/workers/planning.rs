//! Takes every offline plan of the dashboard through the offline route, in a thread. Nothing here changes a log dir.
//!
//! What the screen asks for is first translated into a request of that route. For the form that frees space, a
//! thread also finds what a cleanup can delete.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::RecvTimeoutError;
use std::time::{Duration, Instant};

use tokio::sync::mpsc::UnboundedSender;

use super::advice::{Offered, error_text, refused};
use super::inspect::{Opened, with_current_time};
use super::message::Message;
use crate::dashboard::event::Event;
use crate::dashboard::forms::free_space::state::FreeFacts;
use crate::dashboard::forms::submission::{FormResult, Submission};
use crate::dashboard::query::{RescueOrder, RescueSubject};
use crate::dashboard::state::advice::{PlanFacts, Refused, RepairChoices};
use crate::dashboard::state::logs::PartitionDir;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::plan_request::{PlanRequest, PlanScope};
use crate::engine::{CleanupDraft, DraftPlan, EarlierScan, PlanHandle};
use crate::format::file_name::DirName;
use crate::host::{Host, HostAccess, chosen_node};
use crate::log::FindingCode;
use crate::ops::cleanup::{
    CleanupInspection, KeyReading, backup_place, dirs_of_volume, is_served, live_ways, spares_broker, still_missing,
};
use crate::ops::clock::now;
use crate::ops::metadata::recommended_request;
use crate::ops::next_step::{Advisor, move_text};
use crate::ops::offline::PreparedPlan;
use crate::ops::offline::backups::backup_evidence;
use crate::ops::offline::evacuation::EvacuationRequest;
use crate::ops::offline::gate::{self, GateRefusal, check_dirs_offline};
use crate::ops::offline::prepare::{self, Observer, OfflinePlanner, PlanPurpose, repair_options};
use crate::ops::offline::request::{RecoverRequest, Request};
use crate::ops::state_dir::check_state_dir;
use crate::ops::{Context, Exit, OpError};
use crate::plan::balance::DEFAULT_TOLERANCE;
use crate::plan::cleanup::{Choices, RowName};
use crate::plan::loss::{LossAccount, LossOutlook};
use crate::plan::{OnLoss, PartitionPlan, RecoveryPlan, TruncationTarget};
use crate::present::balance::BalanceReport;
use crate::present::cleanup::request::{BackupChoice, CleanupRequest, RequestedCleanup};
use crate::present::offline::has_work;
use crate::settings::{SettingSource, Sourced};
use crate::terms::TopicPartition;

/// How often a worker reports its progress and checks whether it was cancelled.
const POLL: Duration = Duration::from_millis(100);

/// The handle of a worker. Dropping it cancels the worker, which then reports nothing more.
#[derive(Debug, Default)]
pub(crate) struct WorkerHandle(pub(crate) Arc<AtomicBool>);

impl Drop for WorkerHandle {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// What the screen has asked for.
#[derive(Debug, Clone)]
pub(crate) enum PlanningRequest {
    Plan(PlanRequest),
    Form(Submission),
}

/// Everything that answers one request of the screen.
pub(crate) struct PlanningWorker {
    pub(crate) asked: PlanningRequest,
    /// The options of the session, or those of the next step that the request follows.
    pub(crate) context: Context,
    pub(crate) step: Option<Request>,
    pub(crate) opened: Opened,
    /// The scan of the automatic check.
    pub(crate) scan: Option<Arc<RecoveryPlan>>,
    pub(crate) is_cancelled: Arc<AtomicBool>,
    pub(crate) messages: UnboundedSender<Message>,
}

impl PlanningWorker {
    pub(crate) fn run(&self) {
        let done = match &self.asked {
            PlanningRequest::Form(Submission::Truncation { partition, target }) => self.preview(partition, *target),
            PlanningRequest::Form(Submission::Repairs { partitions, .. }) => self.compare(partitions),
            _ => self.plan(),
        };
        if let Err(error) = done {
            self.fail(error_text(&error));
        }
    }

    fn request(&self, host: &Host) -> Result<Request, OpError> {
        match (&self.asked, &self.step) {
            (PlanningRequest::Plan(wanted), _) => request_of(&self.context, host, wanted),
            (PlanningRequest::Form(Submission::AcceptLoss), _) => Ok(Request::AcceptLoss),
            (PlanningRequest::Form(Submission::Evacuate(dir)), _) => {
                Ok(Request::Evacuate(EvacuationRequest::new(dir.clone(), Vec::new())))
            }
            (PlanningRequest::Form(Submission::Rescue(rescue)), _) => rescue_request(rescue),
            (PlanningRequest::Form(Submission::Cleanup(cleanup)), _) => {
                Ok(cleanup_request(host, &cleanup.request, &cleanup.rows))
            }
            (PlanningRequest::Form(Submission::Step(_)), Some(step)) => Ok(step.clone()),
            (PlanningRequest::Form(Submission::Recovery { .. } | Submission::Repairs { .. }), _) => {
                Ok(Request::Recover(self.recovery()))
            }
            _ => Err(OpError::failed("this step is out of date").hint("Press r to check again.")),
        }
    }

    /// Returns the recovery of the next step, with the choices of the form.
    fn recovery(&self) -> RecoverRequest {
        let mut recovery = match &self.step {
            Some(Request::Recover(recovery)) => recovery.clone(),
            _ => RecoverRequest::default(),
        };
        if let PlanningRequest::Form(Submission::Recovery { decisions, hand_over }) = &self.asked {
            let decisions = decisions.iter();
            let decisions = decisions.filter_map(|(dir, decision)| Some((partition_of(dir)?, *decision)));
            recovery.decisions = decisions.collect();
            return recovery.preferring(*hand_over);
        }
        recovery
    }

    /// Returns the request, and the host with what its plan may read.
    fn open(&self) -> Result<(Host, Request), OpError> {
        let host = self.opened.for_plan(&self.context, HostAccess::FILES)?;
        let request = self.request(&host)?;
        Ok((host.with_access(prepare::access_of(&request)), request))
    }

    fn plan(&self) -> Result<(), OpError> {
        let context = &self.context;
        let (host, request) = self.open()?;
        let completed = prepare::check_before_planning(&host, &request, PlanPurpose::Review);
        let prepared = completed.and_then(|()| {
            let mut planner = OfflinePlanner {
                context,
                host: &host,
                purpose: PlanPurpose::Review,
                earlier: self.scan.clone().map(|plan| EarlierScan { plan, is_for_gate: false }),
                observer: &mut ProgressReporter(self),
            };
            planner.prepare(&request)
        });
        let prepared = match prepared {
            Ok(Some(prepared)) => prepared,
            // The observer has reported why a balance needs no move.
            Ok(None) => return Ok(()),
            Err(error) if error.exit != Exit::Refused => return Err(error),
            Err(error) => {
                match self.refused(&host, &request, &error.into()) {
                    Refused { cause, step: None } => self.fail(cause),
                    refused => self.emit(Event::PlanRefused(refused)),
                }
                return Ok(());
            }
        };
        let (plan, hash, unstored) = match prepared.kept {
            PreparedPlan::Stored(stored) => (stored.plan, stored.hash, None),
            PreparedPlan::Shown { plan, hash } => (*plan, hash, Some(unstored_cause(context))),
        };
        let gate = if has_work(&plan) {
            Some(
                gate::check_plan(context, &host, &plan, false)
                    .map_err(|refusal| self.refused(&host, &request, &refusal)),
            )
        } else {
            None
        };
        self.emit(Event::PlanFacts(Arc::new(PlanFacts {
            gate,
            backup: backup_evidence(context, &plan),
            copy: move_text::of_plan(&plan),
            arguments: Some(arguments(context, &host, &request)),
            ..PlanFacts::of_loss(&hash, prepared.loss)
        })));
        let plan = Arc::new(plan);
        match &self.asked {
            PlanningRequest::Plan(request) => {
                self.emit(Event::Planned { plan, hash, request: request.clone(), unstored, at: now() });
            }
            PlanningRequest::Form(_) => self.answer(FormResult::Planned { plan, hash, unstored }),
        }
        Ok(())
    }

    fn refused(&self, host: &Host, request: &Request, refusal: &GateRefusal) -> Refused {
        let mut progress = ProgressReporter(self);
        let mut advisor = Advisor::new(&self.context, host, self.scan.clone(), &mut progress);
        let next = advisor.after_refusal(request, refusal);
        let refused = refused(refusal, &next.shown);
        self.send(Message::Offered(Offered::of(&next.shown, next.step)));
        refused
    }

    /// Tries each repair option of `partitions`.
    fn compare(&self, partitions: &[PartitionDir]) -> Result<(), OpError> {
        let context = &self.context;
        let base = self.recovery();
        let (host, request) = self.open()?;
        prepare::check_before_planning(&host, &request, PlanPurpose::Review)?;
        let mut planner = OfflinePlanner {
            context,
            host: &host,
            purpose: PlanPurpose::Trial,
            earlier: None,
            observer: &mut ProgressReporter(self),
        };
        let scan = match &self.scan {
            Some(scan) if !base.distrusts_marker => Arc::clone(scan),
            _ => Arc::new(planner.recovery(&base)?.plan),
        };
        let is_wanted = |log: &PartitionPlan| partitions.iter().any(|partition| partition.name == log.dir_name);
        let repairs = repair_options((context, &host), (&scan, &base), is_wanted, planner.observer)?;
        self.answer(FormResult::Choices(RepairChoices(repairs)));
        Ok(())
    }

    /// Plans a truncation while it is typed, so it does not wait for the other brokers.
    fn preview(&self, partition: &PartitionDir, target: TruncationTarget) -> Result<(), OpError> {
        let partition = partition_of(partition).ok_or_else(|| OpError::usage("this directory is not a partition"))?;
        // Without a state dir nothing is written. A trial would be refused for a guessed version.
        let mut context = self.context.clone();
        context.settings.state_dir = None;
        let host = self.opened.for_pane(&context);
        let mut planner = OfflinePlanner {
            context: &context,
            host: &host,
            purpose: PlanPurpose::Review,
            earlier: None,
            observer: &mut ProgressReporter(self),
        };
        let request = Request::Truncate { partition, target, hand_over: None };
        if let Some(draft) = planner.plan(&request)? {
            let plan = draft.made.plan;
            let loss = LossAccount::of_plan(&plan, LossOutlook::AfterPlan, &host.holders());
            self.answer(FormResult::Preview(Box::new(plan), Arc::new(PlanFacts::of_loss("", loss))));
        }
        Ok(())
    }

    fn fail(&self, cause: String) {
        match self.asked {
            PlanningRequest::Plan(_) => self.emit(Event::PlanFailed(cause)),
            PlanningRequest::Form(_) => self.answer(FormResult::Failed(cause)),
        }
    }

    fn answer(&self, answer: FormResult) {
        match (&self.asked, answer) {
            (PlanningRequest::Form(request), answer) => {
                self.emit(Event::FormAnswered(request.clone(), Box::new(answer)));
            }
            (PlanningRequest::Plan(_), FormResult::Progress { done, total }) => {
                self.emit(Event::PlanProgress { done, total });
            }
            (PlanningRequest::Plan(_), _) => {}
        }
    }

    fn emit(&self, event: Event) {
        self.send(Message::Event(event));
    }

    fn send(&self, message: Message) {
        if !self.is_cancelled.load(Ordering::Relaxed) {
            // The receiver is gone once the dashboard has closed.
            let _ = self.messages.send(message);
        }
    }
}

fn unstored_cause(context: &Context) -> String {
    let why = match check_state_dir(context) {
        Err(error) => error.in_one_line(),
        Ok(()) => {
            "it was not stored. Start krescue without --now, and with a --state-dir that is writable and has free space"
                .to_owned()
        }
    };
    context.forbidden().unwrap_or(why)
}

/// Shows the progress and the warnings of a worker.
struct ProgressReporter<'a>(&'a PlanningWorker);

impl Observer for ProgressReporter<'_> {
    fn follow(&mut self, handle: PlanHandle) -> Result<DraftPlan, OpError> {
        let mut reported = Instant::now();
        while handle.events().recv_timeout(POLL) != Err(RecvTimeoutError::Disconnected) {
            if self.0.is_cancelled.load(Ordering::Relaxed) {
                handle.cancel();
            } else if reported.elapsed() >= POLL {
                reported = Instant::now();
                let (done, total) = handle.progress().bytes();
                self.0.answer(FormResult::Progress { done, total });
            }
        }
        Ok(handle.join()?)
    }

    fn on_cleanup(&mut self, read: &CleanupInspection, made: &CleanupDraft) -> Result<(), OpError> {
        // The free-space form shows the warnings of its own requests.
        let is_by_retention = matches!(&self.0.asked, PlanningRequest::Plan(PlanRequest { scope: PlanScope::Cleanup(cleanup), .. })
            if matches!(cleanup.ask, RequestedCleanup::PastRetention(_) | RequestedCleanup::Shorten(_)));
        let warnings = if is_by_retention { read.warnings.clone() } else { Vec::new() };
        let too_full = read.missing_after(made);
        let too_full = too_full.filter_map(|missing| still_missing("After this cleanup", missing, "", false));
        let sizes = made.made.plan.partitions().flat_map(|log| &log.findings);
        let sizes = sizes.filter(|finding| finding.code == FindingCode::Volume && !is_by_retention).cloned();
        let why_empty = if read.selection.is_empty() { read.shortfall_text() } else { None };
        for text in warnings.into_iter().chain(sizes.chain(too_full).map(|finding| finding.text)).chain(why_empty) {
            let level = NoticeLevel::Warn;
            self.0.emit(Event::Notice { level, text });
        }
        Ok(())
    }

    fn on_balance(&mut self, report: &BalanceReport) -> Result<(), OpError> {
        if report.balance.moves.is_empty() {
            self.0.fail(report.explanation());
        }
        Ok(())
    }
}

fn request_of(context: &Context, host: &Host, wanted: &PlanRequest) -> Result<Request, OpError> {
    if let Some(hash) = &wanted.undoes {
        return Ok(Request::Undo(hash.clone()));
    }
    let partitions = match &wanted.scope {
        PlanScope::Fixes => return Ok(Request::Fix),
        PlanScope::Balance => {
            return Ok(Request::Balance { tolerance: DEFAULT_TOLERANCE });
        }
        PlanScope::Metadata => return recommended_request(context, host),
        PlanScope::Cleanup(request) => {
            return Ok(cleanup_request(host, request, &[]));
        }
        PlanScope::All => Vec::new(),
        PlanScope::Skipped => return Err(OpError::usage("skipped batches can only be verified")),
        PlanScope::Logs(logs) => {
            let names = logs.iter().map(|(_, name)| DirName::parse(name));
            let names = names.filter(|name| logs.len() == 1 || !name.is_cluster_metadata());
            let mut partitions: Vec<_> = names.filter_map(|name| name.partition().cloned()).collect();
            partitions.sort();
            partitions.dedup();
            if partitions.is_empty() {
                return Err(OpError::usage("no selected directory is a partition"));
            }
            partitions
        }
    };
    if let (Some(target), [partition]) = (wanted.truncation, partitions.as_slice()) {
        return Ok(Request::Truncate { partition: partition.clone(), target, hand_over: Some(wanted.hand_over) });
    }
    let decided = if wanted.on_loss == OnLoss::Ask { &[] } else { partitions.as_slice() };
    Ok(Request::Recover(
        RecoverRequest {
            decisions: decided.iter().map(|partition| (partition.clone(), wanted.on_loss)).collect(),
            partitions,
            ..RecoverRequest::default()
        }
        .preferring(wanted.hand_over),
    ))
}

fn rescue_request(rescue: &RescueOrder) -> Result<Request, OpError> {
    let choices = rescue.choices.clone();
    Ok(match &rescue.subject {
        RescueSubject::Partition(dir) => {
            let partition = partition_of(dir).ok_or_else(|| OpError::usage("this directory is not a partition"))?;
            Request::Salvage(partition, choices)
        }
        RescueSubject::Move(partition, to) => Request::Move { partition: partition.clone(), to: to.clone() },
        RescueSubject::LogDir(dir, targets) => Request::Evacuate(EvacuationRequest {
            from: choices.from,
            no_other_copy: choices.no_other_copy,
            ..EvacuationRequest::new(dir.clone(), targets.clone())
        }),
    })
}

/// Returns the request for a cleanup with the `rows` that were selected in the form. A move needs a stopped broker.
fn cleanup_request(host: &Host, request: &CleanupRequest, rows: &[RowName]) -> Request {
    let has_move = rows.iter().any(|row| matches!(row, RowName::Move(_)));
    Request::Cleanup {
        beside_broker: spares_broker(host, request, rows) || !has_move && is_beside_broker(host, request),
        request: request.clone(),
        choices: Choices { rows: rows.to_vec(), ..Choices::default() },
    }
}

/// Checks whether a running broker has taken offline all the log dirs that a cleanup changes.
fn is_beside_broker(host: &Host, request: &CleanupRequest) -> bool {
    host.presence.is_running()
        && dirs_of_volume(host, request.on.as_deref()).is_ok_and(|dirs| check_dirs_offline(host, &dirs).is_ok())
}

pub(crate) fn partition_of(dir: &PartitionDir) -> Option<TopicPartition> {
    DirName::parse(&dir.name).partition().cloned()
}

/// Returns the arguments of the command that makes the plan of `request`. They select the open broker, even on a host
/// with several.
fn arguments(context: &Context, host: &Host, request: &Request) -> Vec<String> {
    request.arguments(&naming_the_broker(context, host))
}

/// Returns the options of a command that selects the open broker.
pub(crate) fn naming_the_broker(context: &Context, host: &Host) -> Context {
    let mut context = context.clone();
    if chosen_node().is_none()
        && let Some(path) = host.candidate.broker.path.clone()
    {
        context.settings.config = Some(Sourced::new(path, SettingSource::Flag { name: "--config" }));
    }
    context
}

/// The amount to free, and whether the operator gave it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct WantedSpace {
    pub(crate) bytes: u64,
    pub(crate) is_given: bool,
}

/// Finds what can be deleted from the volume of a log dir, in a thread.
pub(crate) fn offer_cleanup(
    context: &Arc<Context>,
    opened: Opened,
    dir: PathBuf,
    amount: WantedSpace,
    messages: &UnboundedSender<Message>,
) {
    let context = with_current_time(context);
    let messages = messages.clone();
    std::thread::spawn(move || {
        if let Err(error) = send_offer(&context, &opened, &dir, amount, &messages) {
            let _ = messages.send(Message::Event(Event::FreeOffer(Err(error.in_one_line()))));
        }
    });
}

/// Sends what can be deleted first, and the other ways to free space when they are found.
fn send_offer(
    context: &Context,
    opened: &Opened,
    dir: &Path,
    amount: WantedSpace,
    messages: &UnboundedSender<Message>,
) -> Result<(), OpError> {
    let request = CleanupRequest {
        ask: RequestedCleanup::Free(amount.bytes),
        on: Some(dir.to_owned()),
        copies: BackupChoice::Kept,
    };
    // The list must be that of the command line, which reads the metadata log and asks the cluster.
    let host = opened.for_plan(context, HostAccess::PLAN_WITH_METADATA)?;
    let facts = free_facts(context, &host, dir, amount)?;
    let is_live = facts.live.is_some();
    let _ = messages.send(Message::Event(Event::FreeFacts(Box::new(facts))));
    if is_live {
        return Ok(());
    }

    let host = &host;
    let beside_broker = is_beside_broker(host, &request);
    let keys = KeyReading::ForProposal(if amount.is_given { amount.bytes } else { 0 });
    let mut cleanup =
        CleanupInspection::read_for_proposal(context, host, (&request, &Choices::default()), beside_broker, keys)?;
    cleanup.read_groups_for_proposal(context, host);
    let made = cleanup.preview()?;
    let mut offer = cleanup.offer(context, host, &made, dir);
    offer.at = now();
    let candidates = Arc::new(cleanup.candidates(host, &made, dir));
    let _ = messages.send(Message::Event(Event::CleanupCandidates(candidates)));
    let _ = messages.send(Message::Event(Event::FreeOffer(Ok(Arc::new(offer.clone())))));
    cleanup.add_alternatives(context, host, &mut offer);
    let _ = messages.send(Message::Event(Event::CleanupAlternatives(Box::new(offer))));
    Ok(())
}

fn free_facts(context: &Context, host: &Host, dir: &Path, amount: WantedSpace) -> Result<FreeFacts, OpError> {
    let dirs = dirs_of_volume(host, Some(dir))?;
    let real = |path: &PathBuf| Some((path.clone(), path.canonicalize().ok()?));
    let amount = amount.is_given.then_some(amount.bytes);
    let live = is_served(host, dir).then(|| live_ways(context, host, dir, amount));
    Ok(FreeFacts {
        dir: dir.to_owned(),
        real_dirs: dirs.iter().filter_map(real).collect(),
        backup_space: backup_place(context, host).space_for(&dirs),
        amount,
        live: live.transpose()?,
    })
}
