//! Makes the dashboard's plans for a broker's files in a thread, with the same code as the command line
//! (`ops::offline`). It also asks the *gate*, which checks a plan's preconditions. Nothing here changes a log dir.
//!
//! For the form that frees space, a thread also finds what a cleanup can delete.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::RecvTimeoutError;
use std::time::{Duration, Instant};

use super::inspect::{OpenedBroker, with_current_time};
use super::message::{Message, MessageSender, OpenableStep, error_text};
use crate::dashboard::event::Event;
use crate::dashboard::forms::free_space::state::FreeSpaceFacts;
use crate::dashboard::forms::submission::{FormResult, Submission};
use crate::dashboard::state::advice::{PlanFacts, PlanRefusal};
use crate::dashboard::state::notice::NoticeLevel;
use crate::engine::{CleanupDraft, DraftPlan, EarlierScan, PlanHandle};
use crate::host::{Host, HostAccess, chosen_node};
use crate::log::FindingCode;
use crate::ops::cleanup::{
    CleanupInspection, KeyReading, backup_volume, dirs_of_volume, is_served, proposed_remedies, spares_broker,
    still_missing_warning,
};
use crate::ops::clock::now;
use crate::ops::metadata::recommended_request;
use crate::ops::next_step::{Advisor, move_text};
use crate::ops::offline::PreparedPlan;
use crate::ops::offline::backups::measure_backup_fit;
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
use crate::present::text::sentence;
use crate::route::next_step::NextStep;
use crate::settings::{SettingSource, Sourced};

/// How often a worker reports its progress and checks whether it was cancelled.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The handle of a worker. Dropping it cancels the worker, which then reports nothing more.
#[derive(Debug, Default)]
pub(crate) struct WorkerHandle(pub(crate) Arc<AtomicBool>);

impl Drop for WorkerHandle {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Answers one request of the screen with a plan, a preview, or the possible repairs of some partitions.
pub(crate) struct PlanningWorker {
    pub(crate) request: Request,
    /// What the open form waits for; `None` if no form has made the request.
    pub(crate) submission: Option<Submission>,
    /// The options of the session, or those of the next step that the request follows.
    pub(crate) context: Context,
    pub(crate) broker: OpenedBroker,
    /// The scan of the automatic preflight. A plan reuses it for the partitions that have not changed.
    pub(crate) scan: Option<Arc<RecoveryPlan>>,
    pub(crate) is_cancelled: Arc<AtomicBool>,
    pub(crate) messages: MessageSender,
}

impl PlanningWorker {
    pub(crate) fn run(&self) {
        let result = match (&self.submission, &self.request) {
            (Some(Submission::Preview(_)), _) => self.preview_truncation(),
            (Some(Submission::CompareRepairs(dir_names)), Request::Recover(base)) => {
                self.compare_repairs(base, dir_names)
            }
            _ => self.plan(),
        };
        if let Err(error) = result {
            self.fail(error_text(&error));
        }
    }

    /// Returns the host with access to what the plan must read, and the request with the host's facts filled in.
    fn open(&self) -> Result<(Host, Request), OpError> {
        let host = self.broker.host_for_plan(&self.context, HostAccess::FILES)?;
        // The request of a recommended next step already has those facts.
        let is_step = matches!(self.submission, Some(Submission::NextStep(_)));
        let request =
            if is_step { self.request.clone() } else { complete_request(&self.context, &host, &self.request)? };
        Ok((host.with_access(prepare::access_of(&request)), request))
    }

    /// Makes the plan, stores it if possible, and sends it with the gate's answer. A refusal is sent instead of a plan.
    fn plan(&self) -> Result<(), OpError> {
        let context = &self.context;
        let (host, request) = self.open()?;
        let prepared = prepare::check_before_planning(&host, &request, PlanPurpose::Review).and_then(|()| {
            // `is_for_gate` would give a plan that only the gate can check, but this one may be applied.
            let earlier_scan = self.scan.clone().map(|plan| EarlierScan { plan, is_for_gate: false });
            let observer = &mut ProgressReporter(self);
            let mut planner =
                OfflinePlanner { context, host: &host, purpose: PlanPurpose::Review, earlier_scan, observer };
            planner.prepare(&request)
        });
        let prepared = match prepared {
            Ok(Some(prepared)) => prepared,
            // The observer has reported why a balance needs no move.
            Ok(None) => return Ok(()),
            Err(error) if error.exit != Exit::Refused => return Err(error),
            Err(error) => {
                match self.advise_on_refusal(&host, &request, &error.into()) {
                    PlanRefusal { cause, step: None } => self.fail(cause),
                    refused => self.emit(Event::PlanRefused(refused)),
                }
                return Ok(());
            }
        };
        let (plan, hash, unstored) = match prepared.prepared {
            PreparedPlan::Stored(stored) => (stored.plan, stored.hash, None),
            PreparedPlan::Preview { plan, hash } => (*plan, hash, Some(why_not_stored(context))),
        };
        // `false` is for `--yes-to-all`, which the dashboard never uses.
        let gate_result = if has_work(&plan) {
            let answer = gate::check_plan(context, &host, &plan, false);
            Some(answer.map_err(|refusal| self.advise_on_refusal(&host, &request, &refusal)))
        } else {
            None
        };
        self.emit(Event::PlanFacts(Arc::new(PlanFacts {
            gate_result,
            backup_fits: measure_backup_fit(context, &plan),
            move_text: move_text::copy_time_sentence(&plan),
            arguments: Some(request.arguments(&context_selecting_broker(context, &host))),
            ..PlanFacts::of_loss(&hash, prepared.loss)
        })));
        let plan = Arc::new(plan);
        if self.submission.is_some() {
            self.answer(FormResult::Planned { plan, hash, why_not_stored: unstored });
        } else {
            self.emit(Event::Planned {
                plan,
                hash,
                request: self.request.clone(),
                why_not_stored: unstored,
                at: now(),
            });
        }
        Ok(())
    }

    /// Describes a refusal, and sends the step that resolves it to the event loop, which opens it when `R` is pressed.
    fn advise_on_refusal(&self, host: &Host, request: &Request, refusal: &GateRefusal) -> PlanRefusal {
        let mut progress = ProgressReporter(self);
        let mut advisor = Advisor::new(&self.context, host, self.scan.clone(), &mut progress);
        let next = advisor.propose_after_refusal(request, refusal);
        let refused = describe_refusal(refusal, &next.next_step);
        self.send(Message::StepAfterRefusal(OpenableStep::of(&next.next_step, next.command)));
        refused
    }

    fn compare_repairs(&self, base: &RecoverRequest, dir_names: &[String]) -> Result<(), OpError> {
        let context = &self.context;
        let (host, request) = self.open()?;
        prepare::check_before_planning(&host, &request, PlanPurpose::Review)?;
        let observer = &mut ProgressReporter(self);
        let mut planner =
            OfflinePlanner { context, host: &host, purpose: PlanPurpose::Trial, earlier_scan: None, observer };
        // The earlier scan trusted the clean shutdown markers, so a recovery that ignores them scans again.
        let scan = match &self.scan {
            Some(scan) if !base.distrusts_marker => Arc::clone(scan),
            _ => Arc::new(planner.plan_recovery(base)?.plan),
        };
        let is_selected = |log: &PartitionPlan| dir_names.contains(&log.dir_name);
        let repairs = repair_options((context, &host), (&scan, base), is_selected, planner.observer)?;
        self.answer(FormResult::ComparedRepairs(repairs));
        Ok(())
    }

    /// Plans a truncation while it is typed, so it does not wait for the other brokers.
    fn preview_truncation(&self) -> Result<(), OpError> {
        // Without a state dir nothing is stored. `PlanPurpose::Trial` would be refused if the Kafka version is guessed.
        let mut context = self.context.clone();
        context.settings.state_dir = None;
        let host = self.broker.host_for_pane(&context);
        let observer = &mut ProgressReporter(self);
        let mut planner = OfflinePlanner {
            context: &context,
            host: &host,
            purpose: PlanPurpose::Review,
            earlier_scan: None,
            observer,
        };
        if let Some(draft) = planner.plan(&self.request)? {
            let plan = draft.draft.plan;
            let loss = LossAccount::of_plan(&plan, LossOutlook::AfterPlan, &host.holders_lookup());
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

/// Describes why a plan was refused. The `next` step is attached if the dashboard can open it, and else described.
fn describe_refusal(refusal: &GateRefusal, next: &NextStep) -> PlanRefusal {
    let error = &refusal.error;
    let step = next.action().map(|_| next.clone());
    let error_sentence = sentence(&error.to_string());
    let is_about_other_cause = next.code.as_deref() != Some(error.code.name());
    let cause = if step.is_some() {
        error_sentence
    } else if is_about_other_cause && let Some(text) = next.text() {
        format!("{error_sentence} {text}")
    } else {
        error_text(error)
    };
    PlanRefusal { cause, step }
}

fn why_not_stored(context: &Context) -> String {
    let why = match check_state_dir(context) {
        Err(error) => error.in_one_line(),
        Ok(()) => {
            "it was not stored. Start krescue without --now, and with a --state-dir that is writable and has free space"
                .to_owned()
        }
    };
    context.read_only_reason().unwrap_or(why)
}

/// Shows the progress and the warnings of a worker.
struct ProgressReporter<'a>(&'a PlanningWorker);

impl Observer for ProgressReporter<'_> {
    fn follow(&mut self, handle: PlanHandle) -> Result<DraftPlan, OpError> {
        let mut reported_at = Instant::now();
        while handle.events().recv_timeout(POLL_INTERVAL) != Err(RecvTimeoutError::Disconnected) {
            if self.0.is_cancelled.load(Ordering::Relaxed) {
                handle.cancel();
            } else if reported_at.elapsed() >= POLL_INTERVAL {
                reported_at = Instant::now();
                let (done, total) = handle.progress().bytes();
                self.0.answer(FormResult::Progress { done, total });
            }
        }
        Ok(handle.join()?)
    }

    /// Warns if the cleanup leaves a volume too full, or deletes nothing.
    fn on_cleanup(&mut self, inspection: &CleanupInspection, draft: &CleanupDraft) -> Result<(), OpError> {
        // A cleanup by retention that no form has requested shows all warnings of the inspection, which include those
        // about oversized segments. Any other cleanup takes only the latter, from the plan's `Volume` findings.
        let is_by_retention = self.0.submission.is_none()
            && matches!(&self.0.request, Request::Cleanup(request) if request.goal.is_by_retention());
        let mut warnings = if is_by_retention { inspection.warnings.clone() } else { Vec::new() };
        let findings = draft.made.plan.partitions().flat_map(|log| &log.findings);
        let about_volume = findings.filter(|finding| finding.code == FindingCode::Volume && !is_by_retention).cloned();
        let missing = inspection.missing_after(draft);
        // The advice in the warning gets no program name (`""`), and is a cleanup of the missing bytes (`false`).
        let too_full = missing.filter_map(|missing| still_missing_warning("After this cleanup", missing, "", false));
        warnings.extend(about_volume.chain(too_full).map(|finding| finding.text));
        if inspection.selection.is_empty() {
            warnings.extend(inspection.shortfall_text());
        }
        for text in warnings {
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
fn complete_request(context: &Context, host: &Host, request: &Request) -> Result<Request, OpError> {
    match request {
        Request::Metadata(..) => recommended_request(context, host),
        Request::Cleanup(request) => {
            // A move needs a stopped broker. A cleanup `spares_broker` if it selects no file of Kafka.
            let has_move = request.choices.rows.iter().any(|row| matches!(row, RowName::Move(_)));
            let beside_broker = spares_broker(host, request) || !has_move && are_dirs_offline(host, request);
            Ok(Request::Cleanup(CleanupRequest { beside_broker, ..request.clone() }))
        }
        _ => Ok(request.clone()),
    }
}

/// Checks whether a running broker has taken offline all the log dirs that a cleanup changes.
fn are_dirs_offline(host: &Host, request: &CleanupRequest) -> bool {
    host.broker_state.is_running()
        && dirs_of_volume(host, request.volume_dir.as_deref()).is_ok_and(|dirs| check_dirs_offline(host, &dirs).is_ok())
}

/// Returns the options of a command that selects the open broker, even on a host with several.
pub(crate) fn context_selecting_broker(context: &Context, host: &Host) -> Context {
    let mut context = context.clone();
    if chosen_node().is_none()
        && let Some(path) = host.candidate.broker.path.clone()
    {
        context.settings.config_file = Some(Sourced::new(path, SettingSource::Flag { name: "--config" }));
    }
    context
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct SpaceToFree {
    pub(crate) bytes: u64,
    pub(crate) is_from_operator: bool,
}

/// Finds what can be deleted from the volume of a log dir, in a thread.
pub(crate) fn offer_cleanup(
    context: &Arc<Context>,
    opened: OpenedBroker,
    dir: PathBuf,
    amount: SpaceToFree,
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
/// volume that a running broker serves has its remedies in `FreeSpaceFacts`, and no offer.
fn send_offer(
    context: &Context,
    opened: &OpenedBroker,
    dir: &Path,
    amount: SpaceToFree,
    messages: &MessageSender,
) -> Result<(), OpError> {
    // The list must be that of the command line, which reads the metadata log and asks the cluster.
    let host = &opened.host_for_plan(context, HostAccess::PLAN_WITH_METADATA)?;
    let facts = free_facts(context, host, dir, amount)?;
    let is_served_by_broker = facts.running_broker.is_some();
    messages.emit(Event::FreeSpaceFacts(Box::new(facts)));
    if is_served_by_broker {
        return Ok(());
    }
    let mut request = CleanupRequest::for_amount(dir, amount.bytes);
    request.beside_broker = are_dirs_offline(host, &request);
    // Record keys are read to estimate compactions, for what the volume lacks but at least the operator's amount.
    let keys = KeyReading::ForProposal(if amount.is_from_operator { amount.bytes } else { 0 });
    let mut cleanup = CleanupInspection::read_for_proposal(context, host, &request, keys)?;
    cleanup.read_groups_for_proposal(context, host);
    let draft = cleanup.preview()?;
    let mut offer = cleanup.offer(context, host, &draft, dir);
    offer.at = now();
    let candidates = Arc::new(cleanup.candidates(host, &draft, dir));
    messages.emit(Event::CleanupCandidates(candidates));
    messages.emit(Event::FreeOffer(Ok(Arc::new(offer.clone()))));
    cleanup.add_manual_remedies(context, host, &mut offer);
    messages.emit(Event::ManualRemedies(Box::new(offer)));
    Ok(())
}

fn free_facts(context: &Context, host: &Host, dir: &Path, amount: SpaceToFree) -> Result<FreeSpaceFacts, OpError> {
    let dirs = dirs_of_volume(host, Some(dir))?;
    let real = |path: &PathBuf| Some((path.clone(), path.canonicalize().ok()?));
    let amount = amount.is_from_operator.then_some(amount.bytes);
    let live = is_served(host, dir).then(|| proposed_remedies(context, host, dir, amount));
    Ok(FreeSpaceFacts {
        dir: dir.to_owned(),
        real_dirs: dirs.iter().filter_map(real).collect(),
        backup_space: backup_volume(context, host).space_for(&dirs),
        amount,
        running_broker: live.transpose()?,
    })
}
