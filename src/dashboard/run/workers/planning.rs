//! Takes every offline plan of the dashboard through the offline route, in a thread. Nothing here changes a log dir.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::RecvTimeoutError;
use std::time::{Duration, Instant};

use tokio::sync::mpsc::UnboundedSender;

use super::advice::{Offered, error_text, refused};
use super::inspect::Opened;
use super::message::Message;
use super::request::{arguments, cleanup_request, partition_of, request_of, rescue_request};
use crate::dashboard::event::Event;
use crate::dashboard::forms::submission::{FormResult, Submission};
use crate::dashboard::state::advice::{PlanFacts, Refused, RepairChoices};
use crate::dashboard::state::logs::partition_dir::PartitionDir;
use crate::dashboard::state::notice::Level;
use crate::dashboard::state::plan_request::{PlanRequest, Scope};
use crate::engine::{CleanupDraft, DraftPlan, EarlierScan, PlanHandle};
use crate::host::{Host, HostAccess};
use crate::ops::cleanup::{CleanupInspection, still_missing};
use crate::ops::clock::now;
use crate::ops::next_step::Advisor;
use crate::ops::next_step::moves;
use crate::ops::offline::PreparedPlan;
use crate::ops::offline::backup_room::backup_evidence;
use crate::ops::offline::evacuation::EvacuationRequest;
use crate::ops::offline::gate::{self, Refusal};
use crate::ops::offline::options::repair_options;
use crate::ops::offline::prepare::{self, Observer, Planner, Purpose};
use crate::ops::offline::request::{Recovery, Request};
use crate::ops::state_dir::check_state_dir;
use crate::ops::{Context, Exit, OpError};
use crate::plan::loss::{LossAccount, Outlook};
use crate::plan::{PartitionPlan, RecoveryPlan, TruncationTarget};
use crate::present::balance::BalanceReport;
use crate::present::cleanup::request::CleanupAsk;
use crate::present::offline::has_work;

/// How often a worker reports its progress and checks whether it was cancelled.
const POLL: Duration = Duration::from_millis(100);

/// The handle of a worker. Dropping it cancels the worker, which then reports nothing more.
#[derive(Debug, Default)]
pub(crate) struct Task(pub(crate) Arc<AtomicBool>);

impl Drop for Task {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// What the screen has asked for.
#[derive(Debug, Clone)]
pub(crate) enum Asked {
    Plan(PlanRequest),
    Form(Submission),
}

/// Everything that answers one request of the screen.
pub(crate) struct Worker {
    pub(crate) asked: Asked,
    /// The options of the session, or those of the next step that the request follows.
    pub(crate) context: Context,
    pub(crate) step: Option<Request>,
    pub(crate) opened: Opened,
    /// The scan of the automatic check.
    pub(crate) scan: Option<Arc<RecoveryPlan>>,
    pub(crate) is_cancelled: Arc<AtomicBool>,
    pub(crate) messages: UnboundedSender<Message>,
}

impl Worker {
    pub(crate) fn run(&self) {
        let done = match &self.asked {
            Asked::Form(Submission::Truncation { partition, target }) => self.preview(partition, *target),
            Asked::Form(Submission::Repairs { partitions, .. }) => self.compare(partitions),
            _ => self.plan(),
        };
        if let Err(error) = done {
            self.fail(error_text(&error));
        }
    }

    fn request(&self, host: &Host) -> Result<Request, OpError> {
        match (&self.asked, &self.step) {
            (Asked::Plan(wanted), _) => request_of(&self.context, host, wanted),
            (Asked::Form(Submission::AcceptLoss), _) => Ok(Request::AcceptLoss),
            (Asked::Form(Submission::Evacuate(dir)), _) => {
                Ok(Request::Evacuate(EvacuationRequest::new(dir.clone(), Vec::new())))
            }
            (Asked::Form(Submission::Rescue(rescue)), _) => rescue_request(rescue),
            (Asked::Form(Submission::Cleanup(cleanup)), _) => {
                Ok(cleanup_request(host, &cleanup.request, &cleanup.rows))
            }
            (Asked::Form(Submission::Step(_)), Some(step)) => Ok(step.clone()),
            (Asked::Form(Submission::Recovery { .. } | Submission::Repairs { .. }), _) => {
                Ok(Request::Recover(self.recovery()))
            }
            _ => Err(OpError::failed("this step is out of date").hint("Press r to check again.")),
        }
    }

    /// Returns the recovery of the next step, with the choices of the form.
    fn recovery(&self) -> Recovery {
        let mut recovery = match &self.step {
            Some(Request::Recover(recovery)) => recovery.clone(),
            _ => Recovery::default(),
        };
        if let Asked::Form(Submission::Recovery { decisions, hand_over }) = &self.asked {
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
        let completed = prepare::check_before_planning(&host, &request, Purpose::Review);
        let prepared = completed.and_then(|()| {
            let mut planner = Planner {
                context,
                host: &host,
                purpose: Purpose::Review,
                earlier: self.scan.clone().map(|plan| EarlierScan { plan, is_for_gate: false }),
                observer: &mut Progress(self),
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
            copy: moves::of_plan(&plan),
            arguments: Some(arguments(context, &host, &request)),
            ..PlanFacts::of_loss(&hash, prepared.loss)
        })));
        let plan = Arc::new(plan);
        match &self.asked {
            Asked::Plan(request) => {
                self.emit(Event::Planned { plan, hash, request: request.clone(), unstored, at: now() });
            }
            Asked::Form(_) => self.answer(FormResult::Planned { plan, hash, unstored }),
        }
        Ok(())
    }

    fn refused(&self, host: &Host, request: &Request, refusal: &Refusal) -> Refused {
        let mut progress = Progress(self);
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
        prepare::check_before_planning(&host, &request, Purpose::Review)?;
        let mut planner =
            Planner { context, host: &host, purpose: Purpose::Trial, earlier: None, observer: &mut Progress(self) };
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
        let mut planner = Planner {
            context: &context,
            host: &host,
            purpose: Purpose::Review,
            earlier: None,
            observer: &mut Progress(self),
        };
        let request = Request::Truncate { partition, target, hand_over: None };
        if let Some(draft) = planner.plan(&request)? {
            let plan = draft.made.plan;
            let loss = LossAccount::of_plan(&plan, Outlook::AfterPlan, &host.holders());
            self.answer(FormResult::Preview(Box::new(plan), Arc::new(PlanFacts::of_loss("", loss))));
        }
        Ok(())
    }

    fn fail(&self, cause: String) {
        match self.asked {
            Asked::Plan(_) => self.emit(Event::PlanFailed(cause)),
            Asked::Form(_) => self.answer(FormResult::Failed(cause)),
        }
    }

    fn answer(&self, answer: FormResult) {
        match (&self.asked, answer) {
            (Asked::Form(request), answer) => {
                self.emit(Event::FormAnswered(request.clone(), Box::new(answer)));
            }
            (Asked::Plan(_), FormResult::Progress { done, total }) => {
                self.emit(Event::PlanProgress { done, total });
            }
            (Asked::Plan(_), _) => {}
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
struct Progress<'a>(&'a Worker);

impl Observer for Progress<'_> {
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
        let is_by_retention = matches!(&self.0.asked, Asked::Plan(PlanRequest { scope: Scope::Cleanup(cleanup), .. })
            if matches!(cleanup.ask, CleanupAsk::PastRetention(_) | CleanupAsk::Shorten(_)));
        let warnings = if is_by_retention { read.warnings.clone() } else { Vec::new() };
        let too_full = read.missing_after(made);
        let too_full = too_full.filter_map(|missing| still_missing("After this cleanup", missing, "", false));
        let sizes = made.made.plan.partitions().flat_map(|log| &log.findings);
        let sizes =
            sizes.filter(|finding| finding.code == crate::log::FindingCode::Volume && !is_by_retention).cloned();
        let why_empty = if read.selection.is_empty() { read.shortfall_text() } else { None };
        for text in warnings.into_iter().chain(sizes.chain(too_full).map(|finding| finding.text)).chain(why_empty) {
            let level = Level::Warn;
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
