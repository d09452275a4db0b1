//! Makes the dashboard's plans for a broker's files in a thread, with the same code as the command line
//! (`ops::offline`). It also asks the *gate*, which checks a plan's preconditions. Nothing here changes a log dir.
//!
//! For the form that frees space, a thread also finds what a cleanup can delete.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::RecvTimeoutError;
use std::time::{Duration, Instant};

use super::advice::{Offered, error_text, refused};
use super::inspect::{Opened, with_current_time};
use super::message::{Message, MessageSender};
use crate::dashboard::event::Event;
use crate::dashboard::forms::free_space::state::FreeFacts;
use crate::dashboard::forms::submission::{FormResult, Submission};
use crate::dashboard::state::advice::{PlanFacts, Refused};
use crate::dashboard::state::notice::NoticeLevel;
use crate::engine::{CleanupDraft, DraftPlan, EarlierScan, PlanHandle};
use crate::host::{Host, HostAccess, chosen_node};
use crate::log::FindingCode;
use crate::ops::cleanup::{
    CleanupInspection, KeyReading, backup_place, dirs_of_volume, is_served, served_remedies, spares_broker,
    still_missing,
};
use crate::ops::clock::now;
use crate::ops::metadata::recommended_request;
use crate::ops::next_step::{Advisor, move_text};
use crate::ops::offline::PreparedPlan;
use crate::ops::offline::backups::backup_evidence;
use crate::ops::offline::gate::{self, GateRefusal, check_dirs_offline};
use crate::ops::offline::prepare::{self, Observer, OfflinePlanner, PlanPurpose, repair_options};
use crate::ops::state_dir::check_state_dir;
use crate::ops::{Context, Exit, OpError};
use crate::plan::cleanup::{CleanupRequest, RowName};
use crate::plan::loss::{LossAccount, LossOutlook};
use crate::plan::{PartitionPlan, RecoveryPlan};
use crate::present::balance::BalanceReport;
use crate::present::offline::has_work;
use crate::present::offline::request::{RecoverRequest, Request};
use crate::settings::{SettingSource, Sourced};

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

/// Everything that answers one request of the screen.
pub(crate) struct PlanningWorker {
    pub(crate) request: Request,
    /// What the open form waits for; `None` if no form has made the request.
    pub(crate) submission: Option<Submission>,
    /// The options of the session, or those of the next step that the request follows.
    pub(crate) context: Context,
    pub(crate) opened: Opened,
    /// The scan of the automatic check.
    pub(crate) scan: Option<Arc<RecoveryPlan>>,
    pub(crate) is_cancelled: Arc<AtomicBool>,
    pub(crate) messages: MessageSender,
}

impl PlanningWorker {
    pub(crate) fn run(&self) {
        let done = match (&self.submission, &self.request) {
            (Some(Submission::Preview(_)), _) => self.preview(),
            (Some(Submission::Repairs(dir_names)), Request::Recover(base)) => self.compare(base, dir_names),
            _ => self.plan(),
        };
        if let Err(error) = done {
            self.fail(error_text(&error));
        }
    }

    /// Returns the request, and the host with what its plan may read.
    fn open(&self) -> Result<(Host, Request), OpError> {
        let host = self.opened.for_plan(&self.context, HostAccess::FILES)?;
        // A next step was chosen from the facts of the host already.
        let is_step = matches!(self.submission, Some(Submission::Step(_)));
        let request = if is_step { self.request.clone() } else { fit_to_host(&self.context, &host, &self.request)? };
        Ok((host.with_access(prepare::access_of(&request)), request))
    }

    /// Makes the plan, stores it if possible, and sends it with the gate's answer. A refusal is sent instead of a plan.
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
            let answer = gate::check_plan(context, &host, &plan, false);
            Some(answer.map_err(|refusal| self.refused(&host, &request, &refusal)))
        } else {
            None
        };
        self.emit(Event::PlanFacts(Arc::new(PlanFacts {
            gate,
            backup: backup_evidence(context, &plan),
            copy: move_text::of_plan(&plan),
            arguments: Some(request.arguments(&naming_the_broker(context, &host))),
            ..PlanFacts::of_loss(&hash, prepared.loss)
        })));
        let plan = Arc::new(plan);
        if self.submission.is_some() {
            self.answer(FormResult::Planned { plan, hash, unstored });
        } else {
            self.emit(Event::Planned { plan, hash, request: self.request.clone(), unstored, at: now() });
        }
        Ok(())
    }

    /// Describes a refusal, and looks for a step that resolves it. The event loop keeps that step for the `R` key.
    fn refused(&self, host: &Host, request: &Request, refusal: &GateRefusal) -> Refused {
        let mut progress = ProgressReporter(self);
        let mut advisor = Advisor::new(&self.context, host, self.scan.clone(), &mut progress);
        let next = advisor.after_refusal(request, refusal);
        let refused = refused(refusal, &next.shown);
        self.send(Message::Offered(Offered::of(&next.shown, next.step)));
        refused
    }

    /// Tries each repair option of the partitions with these dir names.
    fn compare(&self, base: &RecoverRequest, dir_names: &[String]) -> Result<(), OpError> {
        let context = &self.context;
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
            _ => Arc::new(planner.recovery(base)?.plan),
        };
        let is_wanted = |log: &PartitionPlan| dir_names.contains(&log.dir_name);
        let repairs = repair_options((context, &host), (&scan, base), is_wanted, planner.observer)?;
        self.answer(FormResult::Choices(repairs));
        Ok(())
    }

    /// Plans a truncation while it is typed, so it does not wait for the other brokers.
    fn preview(&self) -> Result<(), OpError> {
        // Without a state dir nothing is stored. `PlanPurpose::Trial` would be refused if the Kafka version is guessed.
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
        if let Some(draft) = planner.plan(&self.request)? {
            let plan = draft.made.plan;
            let loss = LossAccount::of_plan(&plan, LossOutlook::AfterPlan, &host.holders());
            self.answer(FormResult::Preview(Box::new(plan), Arc::new(PlanFacts::of_loss("", loss))));
        }
        Ok(())
    }

    fn fail(&self, cause: String) {
        if self.submission.is_some() {
            self.answer(FormResult::Failed(cause));
        } else {
            self.emit(Event::PlanFailed(cause));
        }
    }

    fn answer(&self, answer: FormResult) {
        if let Some(submission) = &self.submission {
            self.emit(Event::FormAnswered(submission.clone(), Box::new(answer)));
        } else if let FormResult::Progress { done, total } = answer {
            self.emit(Event::PlanProgress { done, total });
        }
    }

    fn emit(&self, event: Event) {
        self.send(Message::Event(event));
    }

    fn send(&self, message: Message) {
        if !self.is_cancelled.load(Ordering::Relaxed) {
            self.messages.send(message);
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
        let is_by_retention = self.0.submission.is_none()
            && matches!(&self.0.request, Request::Cleanup(request) if request.goal.is_by_retention());
        let warnings = if is_by_retention { read.warnings.clone() } else { Vec::new() };
        let too_full = read.missing_after(made);
        let too_full = too_full.filter_map(|missing| still_missing("After this cleanup", missing, "", false));
        let sizes = made.made.plan.partitions().flat_map(|log| &log.findings);
        let sizes = sizes.filter(|finding| finding.code == FindingCode::Volume && !is_by_retention).cloned();
        let why_empty = if read.selection.is_empty() { read.shortfall_text() } else { None };
        for text in warnings.into_iter().chain(sizes.chain(too_full).map(|finding| finding.text)).chain(why_empty) {
            self.0.emit(Event::Notice { level: NoticeLevel::Warn, text });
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

/// Completes a request with the facts of the host: which repair its metadata log needs, and whether a cleanup can run
/// while the broker is running.
fn fit_to_host(context: &Context, host: &Host, request: &Request) -> Result<Request, OpError> {
    match request {
        Request::Metadata(..) => recommended_request(context, host),
        Request::Cleanup(request) => {
            // A move needs a stopped broker.
            let has_move = request.choices.rows.iter().any(|row| matches!(row, RowName::Move(_)));
            let beside_broker = spares_broker(host, request) || !has_move && is_beside_broker(host, request);
            Ok(Request::Cleanup(CleanupRequest { beside_broker, ..request.clone() }))
        }
        _ => Ok(request.clone()),
    }
}

/// Checks whether a running broker has taken offline all the log dirs that a cleanup changes.
fn is_beside_broker(host: &Host, request: &CleanupRequest) -> bool {
    host.broker_state.is_running()
        && dirs_of_volume(host, request.on.as_deref()).is_ok_and(|dirs| check_dirs_offline(host, &dirs).is_ok())
}

/// Returns the options of a command that selects the open broker, even on a host with several.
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
    messages: &MessageSender,
) {
    let context = with_current_time(context);
    messages.spawn(move |messages| {
        if let Err(error) = send_offer(&context, &opened, &dir, amount, messages) {
            messages.emit(Event::FreeOffer(Err(error.in_one_line())));
        }
    });
}

/// Sends the *offer*, which lists what can be deleted, and then the remedies that the operator must apply by hand. A
/// volume that a running broker serves has its remedies in `FreeFacts`, and no offer.
fn send_offer(
    context: &Context,
    opened: &Opened,
    dir: &Path,
    amount: WantedSpace,
    messages: &MessageSender,
) -> Result<(), OpError> {
    // The list must be that of the command line, which reads the metadata log and asks the cluster.
    let host = opened.for_plan(context, HostAccess::PLAN_WITH_METADATA)?;
    let facts = free_facts(context, &host, dir, amount)?;
    let is_live = facts.live.is_some();
    messages.emit(Event::FreeFacts(Box::new(facts)));
    if is_live {
        return Ok(());
    }

    let host = &host;
    let mut request = CleanupRequest::for_amount(dir, amount.bytes);
    request.beside_broker = is_beside_broker(host, &request);
    let keys = KeyReading::ForProposal(if amount.is_given { amount.bytes } else { 0 });
    let mut cleanup = CleanupInspection::read_for_proposal(context, host, &request, keys)?;
    cleanup.read_groups_for_proposal(context, host);
    let made = cleanup.preview()?;
    let mut offer = cleanup.offer(context, host, &made, dir);
    offer.at = now();
    let candidates = Arc::new(cleanup.candidates(host, &made, dir));
    messages.emit(Event::CleanupCandidates(candidates));
    messages.emit(Event::FreeOffer(Ok(Arc::new(offer.clone()))));
    cleanup.add_manual_remedies(context, host, &mut offer);
    messages.emit(Event::ManualRemedies(Box::new(offer)));
    Ok(())
}

fn free_facts(context: &Context, host: &Host, dir: &Path, amount: WantedSpace) -> Result<FreeFacts, OpError> {
    let dirs = dirs_of_volume(host, Some(dir))?;
    let real = |path: &PathBuf| Some((path.clone(), path.canonicalize().ok()?));
    let amount = amount.is_given.then_some(amount.bytes);
    let live = is_served(host, dir).then(|| served_remedies(context, host, dir, amount));
    Ok(FreeFacts {
        dir: dir.to_owned(),
        real_dirs: dirs.iter().filter_map(real).collect(),
        backup_space: backup_place(context, host).space_for(&dirs),
        amount,
        live: live.transpose()?,
    })
}
