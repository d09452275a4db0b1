//! Runs every command that changes a stopped broker's files: it shows the plan, asks, applies it and reports the
//! result.
//!
//! Each part is printed as text or as JSON lines. `recover --before-start` runs several plans unattended: those that
//! keep Kafka from deleting records, and the recovery last.
//!
//! The *gate* (`ops::offline::gate`) checks a plan's preconditions. A *decision* is the operator's choice of a repair
//! for a partition in which Kafka would delete valid records. The *next step* is the command or advice that ends the
//! output, and the `Advisor` chooses it. A *sequel* is the salvage that follows an evacuation.

mod apply;
mod text;

use std::io::{self, Write};
use std::ops::ControlFlow;
use std::sync::Arc;

use self::apply::{Applied, apply};
use self::text::{PlanText, write_nodes};
use super::args::ApplyArgs;
use super::confirm::{self, check_allowed};
use super::output::{self, warn};
use super::planning::{ScanProgress, follow};
use super::report::balance::{end_without_moves, write_balance};
use super::report::findings::{write_next_step, write_repair_options};
use super::report::{
    JsonLine, JsonReport, PartitionContents, PartitionPlanState, ProgressLine, Report, Summary, SummaryAdvice,
    TextReport, write_plan,
};
use crate::check::verdict::StartVerdict;
use crate::disk::release_free_memory;
use crate::engine::{CleanupDraft, Confirmed, DraftPlan, PlanHandle, PlanStore, Reading, StoredPlan};
use crate::host::{BrokerCandidate, Host};
use crate::log::{FindingCode, Severity};
use crate::observe::UnitCommands;
use crate::ops::check::check_structure;
use crate::ops::cleanup::CleanupInspection;
use crate::ops::next_step::unattended::{count_lost_ranges, losses_for_the_operator};
use crate::ops::next_step::{Advisor, RequestStep};
use crate::ops::offline::gate::{self, GateRefusal, Token};
use crate::ops::offline::job::{exit_of_shown, exit_without_job};
use crate::ops::offline::prepare::{self, Observer, OfflinePlanner, PlanPurpose, Prepared};
use crate::ops::offline::salvage::refusals;
use crate::ops::offline::store::{check_best, check_stored, inspect_broker_of};
use crate::ops::offline::{PreparedPlan, find_plan, repeated_options, resume_command};
use crate::ops::service::is_unattended;
use crate::ops::{Context, Exit, OpError};
use crate::plan::loss::LossAccount;
use crate::plan::metadata::NodeFacts;
use crate::plan::saved_scan::SavedScanUse;
use crate::plan::{LogDirPlan, PartitionPlan, PlanKind, RecoveryPlan};
use crate::present::balance::BalanceReport;
use crate::present::offline::effect::salvage_loses_records;
use crate::present::offline::has_work;
use crate::present::offline::repair_options::start_warning;
use crate::present::offline::request::{RecoverRequest, Request};
use crate::present::prescan::{skipped_text, unused_text};
use crate::present::review::PlanReview;
use crate::route::next_step::{NextStep, StepKind};
use crate::settings::state_dir_warning;
use crate::terms::CommandLine;

/// What `cleanup` prints in addition to its plan.
#[derive(Clone, Copy)]
pub(super) struct CleanupReports {
    pub(super) before_planning: fn(&mut PlanRun<'_>, &Host) -> Result<(), OpError>,
    pub(super) on_draft: fn(&mut PlanRun<'_>, &Host, &CleanupInspection, &CleanupDraft) -> Result<(), OpError>,
    pub(super) after_apply: fn(&mut PlanRun<'_>, &Host, &RecoveryPlan) -> Result<(), OpError>,
}

/// A plan with everything that is printed about it.
#[derive(Clone, Copy)]
pub(super) struct PrintablePlan<'a> {
    pub(super) host: &'a Host,
    pub(super) plan: &'a RecoveryPlan,
    pub(super) hash: &'a str,
    pub(super) loss: &'a LossAccount,
}

/// One run of a command that makes or applies an offline plan.
pub(super) struct PlanRun<'a> {
    pub(super) context: &'a Context,
    pub(super) request: Request,
    pub(super) answers: &'a ApplyArgs,
    pub(super) json: bool,
    /// The number of problems that the plan does not fix. If there are any, exit code 0 becomes 3.
    pub(super) unfixed_problems: usize,
    /// A step that loses less than the plan, and so is the next step in its place.
    pub(super) better_step: Option<NextStep>,
    /// For a cleanup of a volume that a running broker uses: the step that frees it without stopping the broker.
    pub(super) live_step: Option<NextStep>,
    /// Set if an evacuation goes on with the salvage of its copies: the options for that, and the broker.
    pub(super) sequel: Option<(Context, BrokerCandidate)>,
    pub(super) cleanup: Option<CleanupReports>,
    pub(super) out: &'a mut dyn Write,
}

impl<'a> PlanRun<'a> {
    pub(super) fn new(
        context: &'a Context,
        request: Request,
        answers: &'a ApplyArgs,
        json: bool,
        out: &'a mut dyn Write,
    ) -> Self {
        Self {
            context,
            request,
            answers,
            json,
            unfixed_problems: 0,
            better_step: None,
            live_step: None,
            sequel: None,
            cleanup: None,
            out,
        }
    }

    /// Runs the whole command, and leaves [`Self::sequel`] to the caller.
    pub(super) fn run(&mut self) -> Result<Exit, OpError> {
        let host = match self.open()? {
            ControlFlow::Continue(host) => host,
            ControlFlow::Break(exit) => return Ok(exit),
        };
        if let Some(cleanup) = self.cleanup {
            (cleanup.before_planning)(self, &host)?;
        }
        self.plan_and_show(&host)
    }

    /// Opens the broker for planning, unless the command ends before that.
    fn open(&mut self) -> Result<ControlFlow<Exit, Host>, OpError> {
        if let Some(exit) = self.begin()? {
            return Ok(ControlFlow::Break(exit));
        }
        let host = prepare::open_host(self.context, &self.request)?;
        if let Err(error) = prepare::check_before_planning(&host, &self.request, self.purpose()) {
            return self.refuse(&host, None, error.into()).map(ControlFlow::Break);
        }
        let reading = match self.request {
            Request::Salvage(..) => Reading::Everything,
            Request::Cleanup(_) | Request::Move { .. } | Request::Balance { .. } | Request::Evacuate(_) => {
                Reading::Structure
            }
            _ => Reading::AsBoot,
        };
        let line = host.run_line(self.context, self.request.command(), reading);
        self.report().run(&line)?;
        Ok(ControlFlow::Continue(host))
    }

    /// Checks whether the plan is hidden, because `cleanup` has listed the ways to free space without a stop instead.
    pub(super) fn hides_plan(&self) -> bool {
        self.live_step.is_some() && !self.json && !output::verbose()
    }

    /// Refuses what is known to fail before any log dir is read. With `--yes HASH`, applies that plan and returns the exit
    /// code.
    pub(super) fn begin(&mut self) -> Result<Option<Exit>, OpError> {
        let context = self.context;
        prepare::check_request(context, &self.request, self.purpose())?;
        if self.answers.apply {
            let like_kafka = matches!(&self.request, Request::Recover(recovery) if recovery.like_kafka);
            check_allowed(context, self.request.command(), self.answers, like_kafka)?;
        }
        let Some(hash) = self.answers.stored() else {
            return Ok(None);
        };
        let stored = find_plan(context, &hash.0)?;
        check_stored(context, &self.request, &stored)?;
        let shown = PrintablePlan {
            host: &inspect_broker_of(context, &stored.plan)?,
            plan: &stored.plan,
            hash: &stored.hash,
            loss: &PlanStore::new(&context.state_dir()?.value).loss_of(&stored),
        };
        if let Err(error) = check_best(context, &self.request, &stored, &mut ScanProgress) {
            return self.refuse(shown.host, None, error.into()).map(Some);
        }
        self.print_run(shown.host, shown.plan)?;
        self.print_plan(shown)?;
        self.apply(shown, &stored).map(Some)
    }

    fn purpose(&self) -> PlanPurpose {
        if self.answers.apply { PlanPurpose::Apply } else { PlanPurpose::Review }
    }

    /// Plans the request, prints the plan, and applies it if `--apply` was given. A hidden plan is still made, because
    /// it decides the exit code.
    pub(super) fn plan_and_show(&mut self, host: &Host) -> Result<Exit, OpError> {
        let context = self.context;
        let request = self.request.clone();
        let purpose = self.purpose();
        let mut printer = Printer { run: self, host, balance: None };
        let mut planner = OfflinePlanner { context, host, purpose, earlier: None, observer: &mut printer };
        let prepared = planner.prepare(&request);
        match (prepared, printer.balance) {
            (Ok(Some(prepared)), _) if self.hides_plan() => {
                write_next_step(self.out, &self.live_step.take().unwrap_or(NextStep::NOTHING))?;
                Ok(if self.unfixed_problems > 0 { Exit::Findings } else { exit_of_shown(host, prepared.kept.plan()) })
            }
            (Ok(Some(prepared)), _) => self.show(host, &prepared),
            (Ok(None), Some(report)) => Ok(end_without_moves(self.out, &report, self.json)?),
            (Ok(None), None) => Ok(Exit::Ok),
            (Err(error), _) if self.hides_plan() && error.exit == Exit::Refused => {
                let reason =
                    format!("The plan for a stopped broker is refused: {}. {}", error.message, error.hints.join(" "));
                writeln!(self.out)?;
                output::paragraph(self.out, 0, reason.trim_end())?;
                write_next_step(self.out, &self.live_step.take().unwrap_or(NextStep::NOTHING))?;
                Ok(error.exit)
            }
            (Err(error), _) => self.refuse(host, None, error.into()),
        }
    }

    /// Prints a plan, and applies it if `--apply` was given.
    pub(super) fn show(&mut self, host: &Host, prepared: &Prepared) -> Result<Exit, OpError> {
        let kept = &prepared.kept;
        let plan = prepared.kept.plan();
        let shown = PrintablePlan { host, plan, hash: kept.hash(), loss: &prepared.loss };
        self.print_plan(shown)?;
        let exit = match kept {
            PreparedPlan::Stored(stored) if self.answers.apply && has_work(plan) => {
                self.note_better_step()?;
                return self.apply(shown, stored);
            }
            PreparedPlan::Stored(_) if self.answers.apply => {
                self.print_states(plan, |_, log| PartitionPlanState::without_job(log))?;
                exit_without_job(host, plan)
            }
            _ => exit_of_shown(host, plan),
        };
        let is_stored = matches!(kept, PreparedPlan::Stored(_));
        let next = match self.open_decisions(shown, false)? {
            Some(next) => next,
            None if has_work(plan) => self.offer(shown, is_stored)?,
            None => {
                let next = self.live_step.take().or(self.better_step.take()).unwrap_or(NextStep::NOTHING);
                self.with_text(shown, |text| write_next_step(text.out, &next))?;
                next
            }
        };
        let summary = Summary { stored: is_stored, exit, ..Summary::empty() };
        self.end(shown, summary, &next)
    }

    /// Asks the gate about a plan that is only shown. Prints the command that applies it, or the refusal.
    #[expect(clippy::redundant_closure_for_method_calls, reason = "the method is not generic over the lifetime")]
    fn offer(&mut self, shown: PrintablePlan<'_>, is_stored: bool) -> Result<NextStep, OpError> {
        match gate::check_plan(self.context, shown.host, shown.plan, false) {
            Ok(()) if is_stored => {
                let better = self.better_step.take();
                self.with_text(shown, |text| text.how_to_apply(better.as_ref()))?;
                let arguments = self.request.arguments(self.context);
                Ok(better.unwrap_or_else(|| NextStep::plan("apply this plan".to_owned(), arguments)))
            }
            Ok(()) => {
                self.note_better_step()?;
                self.with_text(shown, |text| text.only_preview())?;
                Ok(NextStep::NOTHING)
            }
            Err(refusal) => {
                let next = self.after_refusal(shown.host, &refusal);
                if self.better_step.as_ref() != Some(&next) {
                    self.note_better_step()?;
                }
                self.with_text(shown, |text| text.refusal(&refusal.error, &next))?;
                Ok(next)
            }
        }
    }

    /// If a recovery leaves partitions without a decision, prints their repair options and returns the step that
    /// chooses one. The decisions already given are kept in that step, unless the plan `is_applied`.
    fn open_decisions(&mut self, shown: PrintablePlan<'_>, is_applied: bool) -> Result<Option<NextStep>, OpError> {
        let (Request::Recover(recovery), Some(warning)) =
            (&self.request, start_warning(shown.plan, &shown.host.holders()))
        else {
            return Ok(None);
        };
        let is_open = |partition| {
            let mut logs = shown.plan.partitions();
            logs.any(|log| log.topic_partition.as_ref() == Some(partition) && log.verdict.is_unresolved())
        };
        let decided = recovery.decisions.iter().filter(|(partition, _)| !is_applied && !is_open(partition));
        let base = RecoverRequest { decisions: decided.cloned().collect(), ..recovery.clone() };
        let scan = (!is_applied).then(|| Arc::new(shown.plan.clone()));
        let mut progress = ScanProgress;
        let mut advisor = Advisor::new(self.context, shown.host, scan, &mut progress);
        let next = advisor.repair(base).map_or(NextStep::NOTHING, |proposal| proposal.shown);
        self.print_skipped(&shown.host.plan_ledger.measured(shown.plan))?;
        // The text of a plan that is only shown has opened with the warning.
        let repeats_warning = self.json || self.answers.apply;
        let can_apply_rest = !is_applied && has_work(shown.plan);
        self.with_text(shown, |text| {
            if repeats_warning {
                writeln!(text.out)?;
                output::paragraph(text.out, 0, output::danger(&warning))?;
            }
            write_repair_options(text.out, &advisor.repairs, can_apply_rest)?;
            write_next_step(text.out, &next)
        })?;
        Ok(Some(next))
    }

    fn after_refusal(&self, host: &Host, refusal: &GateRefusal) -> NextStep {
        if let Some(step) = &self.live_step {
            return step.clone();
        }
        let mut progress = ScanProgress;
        let mut advisor = Advisor::new(self.context, host, None, &mut progress);
        advisor.after_refusal(&self.request, refusal).shown
    }

    /// Reports a refusal with the step that leads on from it. Any other error is passed on.
    pub(super) fn refuse(
        &mut self,
        host: &Host,
        shown: Option<PrintablePlan<'_>>,
        refusal: GateRefusal,
    ) -> Result<Exit, OpError> {
        if refusal.error.exit != Exit::Refused {
            return Err(refusal.error);
        }
        let next = self.after_refusal(host, &refusal);
        let mut error = refusal.error;
        if self.json {
            let summary = Summary {
                plan: shown.map(|shown| shown.hash.to_owned()),
                stored: shown.is_some(),
                advice: SummaryAdvice::of(&next, shown.map(|shown| shown.loss)),
                ..Summary::empty()
            };
            JsonReport::new(self.out).end_with_refusal(&error, shown.map(|shown| shown.plan), summary)?;
        }
        match (next.text(), next.command()) {
            (Some(text), Some(command)) => error.hints.push(format!("{}: {command}", text.trim_end_matches('.'))),
            (Some(text), None) if next.code.as_deref() != Some(error.code.name()) => error.hints.push(text),
            _ => {}
        }
        self.out.flush()?;
        let _ = error.write(&mut output::stderr());
        Ok(error.exit)
    }

    /// Passes the gate, and asks the operator unless `--yes` or `--yes-to-all` has answered already.
    fn confirm(&mut self, shown: PrintablePlan<'_>) -> Result<(Token, Confirmed), GateRefusal> {
        let context = self.context;
        let answers = self.answers;
        let pass = || gate::pass(context, shown.host, (shown.plan, shown.hash), answers.yes_to_all);
        let token = pass()?;
        if answers.yes_to_all {
            return Ok((token, Confirmed::YesToAll));
        } else if answers.stored().is_some() {
            return Ok((token, Confirmed::ByHash));
        }
        self.out.flush().map_err(OpError::from)?;
        writeln!(output::stderr()).map_err(OpError::from)?;
        confirm::ask(&PlanReview::of_offline(shown.plan, shown.hash, shown.loss), &context.host)?;
        // The question may have waited for a long time.
        Ok((pass()?, Confirmed::Typed))
    }

    /// Confirms a stored plan, runs its job, and prints the result and the summary.
    fn apply(&mut self, shown: PrintablePlan<'_>, stored: &StoredPlan) -> Result<Exit, OpError> {
        let (token, confirmed) = match self.confirm(shown) {
            Ok(passed) => passed,
            Err(refusal) => return self.refuse(&shown.host.refreshed(), Some(shown), refusal),
        };
        self.out.flush()?;
        let context = self.context;
        let plan = shown.plan;
        // The cached directory listings are dropped. The job makes them stale, and needs memory for its copy of the
        // plan.
        shown.host.disk().forget();
        release_free_memory();
        let applied = apply(context, token, confirmed, |line| self.progress_line(line))?;
        let shown = PrintablePlan { host: &shown.host.refreshed(), ..shown };
        self.print_states(plan, |dir, log| applied.reached(dir, log))?;
        self.with_text(shown, |text| text.result(&applied))?;
        let next = self.open_decisions(shown, applied.began)?;
        if let Some(cleanup) = self.cleanup
            && !plan.is_outside_only()
        {
            (cleanup.after_apply)(self, shown.host, plan)?;
        }
        self.out.flush()?;
        if let Some(error) = self.failure(stored, &applied) {
            let _ = error.write(&mut output::stderr());
        }
        let summary = Summary {
            stored: true,
            // The job does not know about log dirs that could not be inspected.
            exit: match applied.exit {
                Exit::Ok if !shown.host.broken.is_empty() || salvage_loses_records(plan) => Exit::Findings,
                exit => exit,
            },
            job: Some(applied.job),
            freed: applied.freed,
            cause: applied.cause,
            ..Summary::empty()
        };
        self.end(shown, summary, &next.unwrap_or(NextStep::NOTHING))
    }

    /// Returns the error to print for a job that did not run to its end.
    fn failure(&self, stored: &StoredPlan, applied: &Applied) -> Option<OpError> {
        let error = OpError::new(applied.exit, applied.cause.clone()?);
        let resume = resume_command(self.context, &stored.plan, &stored.hash);
        Some(match applied.exit {
            Exit::Refused => error,
            Exit::Stopped => error.hint(format!("Resume the job: {resume}")),
            _ => error.hint(format!("Remove the cause, then resume the job: {resume}")),
        })
    }

    /// Adds the plan and the next step to `summary`, prints it with `--json`, and returns the final exit code.
    fn end(&mut self, shown: PrintablePlan<'_>, mut summary: Summary, next: &NextStep) -> Result<Exit, OpError> {
        summary.plan = Some(shown.hash.to_owned());
        summary.advice = SummaryAdvice::of(next, Some(shown.loss));
        summary.advice.saved_scan = shown.host.plan_ledger.measured(shown.plan);
        if self.end_evacuation(shown, &mut summary)? {
            return Ok(summary.exit);
        }
        if self.request == Request::Fix {
            self.add_verdict(shown, &mut summary)?;
        }
        if summary.exit == Exit::Ok && self.unfixed_problems > 0 {
            summary.exit = Exit::Findings;
        }
        if self.json {
            JsonReport::new(self.out).end_with_plan(shown.plan, &summary)?;
        }
        Ok(summary.exit)
    }

    /// Ends `preflight --fix` with the verdict on the files as they are now.
    fn add_verdict(&mut self, shown: PrintablePlan<'_>, summary: &mut Summary) -> Result<(), OpError> {
        let checked = check_structure(shown.host)?;
        let result = &checked.report;
        let next = checked.next_step();
        let is_blocked = result.assessment.verdict == StartVerdict::DoNotStart;
        if is_blocked && summary.exit == Exit::Ok {
            summary.exit = Exit::Findings;
        }
        if !has_work(shown.plan) || summary.job.is_some() {
            summary.advice = SummaryAdvice::of(next, Some(&result.loss));
            if is_blocked && summary.job.is_none() {
                self.with_text(shown, |text| write_next_step(text.out, next))?;
            }
        }
        summary.advice.set_verdict(result);
        Ok(())
    }

    /// Prints the `run` line for a plan that exists already.
    pub(super) fn print_run(&mut self, host: &Host, plan: &RecoveryPlan) -> Result<(), OpError> {
        let mut run = host.run_line(self.context, self.request.command(), Reading::AsBoot);
        run.kafka_version = plan.kafka_version.to_string();
        run.version_source.clone_from(&plan.version_source);
        run.now = plan.now.rfc3339();
        Ok(self.report().run(&run)?)
    }

    #[expect(clippy::redundant_closure_for_method_calls, reason = "the method is not generic over the lifetime")]
    fn print_plan(&mut self, shown: PrintablePlan<'_>) -> Result<(), OpError> {
        let PrintablePlan { host, plan, .. } = shown;
        // A cleanup and a new balance have printed their own headline already.
        let has_answer = matches!(self.request, Request::Cleanup(_))
            || matches!(self.request, Request::Balance { .. }) && self.answers.stored().is_none();
        if !self.json && !has_answer {
            let is_preview = !self.answers.apply;
            self.with_text(shown, |text| text.headline(is_preview))?;
        }
        let mut findings = host.findings();
        // The notes about the version and the topic settings do not affect an undo, a move or a metadata repair.
        if !self.json && (plan.undoes.is_some() || matches!(plan.act, PlanKind::Move | PlanKind::Metadata(_))) {
            findings.retain(|(_, finding)| finding.severity > Severity::Routine);
        }
        for (dir, finding) in findings {
            self.report().finding(dir.as_deref(), None, &finding)?;
        }
        if self.json {
            let contents = if self.answers.apply { PartitionContents::StepsToApply } else { PartitionContents::Steps };
            JsonReport::new(self.out).plan(plan, contents)?;
        } else {
            write_plan(self.out, plan)?;
            self.with_text(shown, |text| text.review())?;
        }
        // If a recovery has open decisions, `open_decisions` prints the skipped bytes instead. It compares the repair
        // options first, which reads more.
        if !matches!(self.request, Request::Recover(_)) || start_warning(plan, &host.holders()).is_none() {
            self.print_skipped(&host.plan_ledger.measured(plan))?;
        }
        if let Some(unit) = &host.candidate.unit
            && has_work(plan)
            && !plan.beside_broker
            && !is_unattended()
        {
            let hold = UnitCommands::of(unit).hold;
            self.note(&format!("Warning: systemd could start the broker during the apply. Prevent that: {hold}"))?;
        }
        let state_dir = self.context.settings.state_dir.as_ref();
        if let Some(warning) = state_dir.and_then(|dir| state_dir_warning(&dir.value)) {
            self.note(&format!("warning: {warning}"))?;
        }
        Ok(())
    }

    /// With `--json`, prints the state that each partition has `reached` after an apply.
    fn print_states(
        &mut self,
        plan: &RecoveryPlan,
        reached: impl Fn(&LogDirPlan, &PartitionPlan) -> PartitionPlanState,
    ) -> io::Result<()> {
        if !self.json {
            return Ok(());
        }
        let mut json = JsonReport::new(self.out);
        for dir in &plan.log_dirs {
            dir.partitions.iter().try_for_each(|log| json.partition(dir, log, reached(dir, log)))?;
        }
        Ok(())
    }

    /// Prints how many bytes were not read because an earlier scan was saved, and the command for a full scan. JSON has
    /// the number in its summary.
    pub(super) fn print_skipped(&mut self, used: &SavedScanUse) -> Result<(), OpError> {
        if self.json {
            return Ok(());
        }
        if let Some(text) = unused_text(used) {
            writeln!(self.out)?;
            output::paragraph(self.out, 0, text.as_str())?;
        }
        if let Some(text) = skipped_text(used, "run:") {
            writeln!(self.out)?;
            output::paragraph(self.out, 0, text.as_str())?;
            let scan = CommandLine::scan().with(&repeated_options(self.context)).to_string();
            writeln!(self.out, "  {}", output::command(scan))?;
        }
        Ok(())
    }

    /// Lets `write` print text for people. With `--json` it goes to standard error, where a failure is ignored.
    fn with_text(
        &mut self,
        shown: PrintablePlan<'_>,
        write: impl FnOnce(&mut PlanText<'_>) -> io::Result<()>,
    ) -> Result<(), OpError> {
        let mut buffer = output::TextWriter(Vec::new());
        write(&mut PlanText {
            context: self.context,
            request: &self.request,
            host: shown.host,
            plan: shown.plan,
            hash: shown.hash,
            loss: shown.loss,
            out: &mut buffer,
        })?;
        if self.json {
            let _ = output::stderr().write_all(buffer.0.trim_ascii_start());
            return Ok(());
        }
        Ok(self.out.write_all(&buffer.0)?)
    }

    /// Prints a message for people. With `--json` it goes to standard error.
    pub(super) fn note(&mut self, text: &str) -> Result<(), OpError> {
        if self.json {
            output::note(text);
            return Ok(());
        }
        Ok(output::paragraph(self.out, 0, text)?)
    }

    /// Names the way that loses less, for a plan that does not end with it as the next step.
    fn note_better_step(&mut self) -> Result<(), OpError> {
        let better = self.better_step.take().unwrap_or(NextStep::NOTHING);
        let Some(text) = better.text() else {
            return Ok(());
        };
        let text = format!("Another way loses less. {text}");
        let command = better.command();
        self.note(&output::lines(["", &text].into_iter().chain(command.as_deref())))
    }

    pub(super) fn progress_line(&mut self, line: ProgressLine) -> Result<(), OpError> {
        if self.json {
            JsonReport::new(self.out).line(&JsonLine::Progress(line))?;
        }
        Ok(())
    }

    fn report(&mut self) -> Box<dyn Report + '_> {
        if self.json { Box::new(JsonReport::new(self.out)) } else { Box::new(TextReport::new(self.out)) }
    }

    /// Ends an evacuation whose plan is applied or has nothing to do. It sets `sequel` if the copies need a salvage,
    /// and else prints the change that the operator must make to the broker's configuration.
    ///
    /// Returns whether there is a sequel. That prints the summary, and the exit code is then that of the copy alone.
    fn end_evacuation(&mut self, shown: PrintablePlan<'_>, summary: &mut Summary) -> Result<bool, OpError> {
        let (Request::Evacuate(request), Some(change)) = (&self.request, shown.plan.config_change()) else {
            return Ok(false);
        };
        let is_applied = summary.job.is_some() && summary.cause.is_none();
        if !is_applied && has_work(shown.plan) {
            return Ok(false);
        }
        let context = shown.plan.evacuation().and_then(|_| request.salvage_context(self.context, shown.host));
        self.sequel = context.map(|context| (context, shown.host.candidate.clone()));
        let is_partial = shown.plan.partitions().any(|log| log.verdict.is_unresolved());
        if self.sequel.is_some() {
            summary.exit = if is_partial { Exit::Findings } else { Exit::Ok };
            self.with_text(shown, |text| writeln!(text.out))?;
            return Ok(true);
        }
        let keeps_old_disk = is_partial && shown.plan.evacuation().is_some();
        let step = StepKind::ReplaceLogDir { change: change.to_owned(), keeps_old_disk };
        let next = NextStep::from(step).about(FindingCode::DuplicatePartition);
        summary.advice = SummaryAdvice::of(&next, Some(shown.loss));
        self.with_text(shown, |text| {
            writeln!(text.out)?;
            write_next_step(text.out, &next)
        })?;
        Ok(false)
    }
}

/// Prints what the making of a plan shows before the plan itself.
struct Printer<'a, 'run> {
    run: &'a mut PlanRun<'run>,
    host: &'a Host,
    /// The report of a balance, which also says why it needs no move.
    balance: Option<BalanceReport>,
}

impl Observer for Printer<'_, '_> {
    fn follow(&mut self, handle: PlanHandle) -> Result<DraftPlan, OpError> {
        follow(handle, |line| self.run.progress_line(line))
    }

    /// Prints each reason for refusing a salvage as a finding, so that a script can answer it.
    fn on_scanned(&mut self, plan: &RecoveryPlan) -> Result<(), OpError> {
        if !self.run.json {
            return Ok(());
        }
        let mut report = self.run.report();
        for dir in &plan.log_dirs {
            for log in &dir.partitions {
                refusals(log).try_for_each(|finding| report.finding(Some(&dir.path), Some(&log.dir_name), finding))?;
            }
        }
        Ok(())
    }

    fn on_cleanup(&mut self, read: &CleanupInspection, made: &CleanupDraft) -> Result<(), OpError> {
        self.run.cleanup.map_or(Ok(()), |cleanup| (cleanup.on_draft)(self.run, self.host, read, made))
    }

    fn on_balance(&mut self, report: &BalanceReport) -> Result<(), OpError> {
        self.balance = Some(report.clone());
        Ok(write_balance(self.run.out, report, self.run.json)?)
    }

    fn on_nodes(&mut self, nodes: &[&NodeFacts]) -> Result<(), OpError> {
        Ok(write_nodes(self.run.out, nodes, self.run.json)?)
    }
}

/// Runs `recover --before-start`. `base` is the recovery that `run` requests. Without `--apply`, only the first plan is
/// shown.
///
/// It first finishes an interrupted job. Then it applies one fix or repair at a time and inspects the broker again,
/// until only the recovery is left. `tried` keeps a failed request from being repeated.
pub(super) fn run_unattended(mut run: PlanRun<'_>, base: &RecoverRequest) -> Result<Exit, OpError> {
    let mut host = match run.open()? {
        ControlFlow::Continue(host) => host,
        ControlFlow::Break(exit) => return Ok(exit),
    };
    let context = run.context;
    let mut progress = ScanProgress;
    if run.answers.apply
        && let Some(stored) = Advisor::new(context, &host, None, &mut progress).job_to_finish()
    {
        let loss = PlanStore::new(&context.state_dir()?.value).loss_of(&stored);
        let shown = PrintablePlan { host: &host, plan: &stored.plan, hash: &stored.hash, loss: &loss };
        run.print_plan(shown)?;
        match run.apply(shown, &stored)? {
            Exit::Stopped => return Ok(Exit::Stopped),
            exit => run.unfixed_problems += usize::from(exit != Exit::Ok),
        }
        host = host.refreshed();
    }
    let mut tried = Vec::new();
    loop {
        let mut advisor = Advisor::new(context, &host, None, &mut progress);
        let step = if let Some(fix) = advisor.unattended_fix(&tried) {
            fix
        } else {
            let planned = match prepare_unattended_step(&mut run, &host) {
                Ok(planned) => planned,
                Err(error) => return run.refuse(&host, None, error.into()),
            };
            match advisor.unattended_repair(base, &planned, &tried)? {
                Some(repair) => repair,
                None => return finish_unattended_step(&mut run, &host, &planned),
            }
        };
        let exit = run_unattended_step(&mut run, &host, &step)?;
        if matches!(step.request, Request::Recover(_)) || exit == Exit::Stopped || !run.answers.apply {
            return Ok(exit);
        }
        run.unfixed_problems += usize::from(exit != Exit::Ok);
        tried.push(step.request);
        host = host.refreshed();
    }
}

/// Plans `step`, prints it and applies it.
fn run_unattended_step(outer: &mut PlanRun<'_>, host: &Host, step: &RequestStep) -> Result<Exit, OpError> {
    let mut run = PlanRun::new(&step.context, step.request.clone(), outer.answers, outer.json, outer.out);
    let planned = match prepare_unattended_step(&mut run, host) {
        Ok(planned) => planned,
        Err(error) => return run.refuse(host, None, error.into()),
    };
    run.unfixed_problems = outer.unfixed_problems;
    finish_unattended_step(&mut run, host, &planned)
}

/// Prints a plan and applies it. A loss gives exit code 3, so that the service manager reports it.
fn finish_unattended_step(run: &mut PlanRun<'_>, host: &Host, planned: &Prepared) -> Result<Exit, OpError> {
    run.unfixed_problems += count_lost_ranges(&planned.loss);
    if matches!(run.request, Request::Recover(_)) {
        for problem in losses_for_the_operator(host) {
            let preflight = CommandLine::preflight().with(&repeated_options(run.context));
            warn(format!("{} To repair that, stop the broker and run: {preflight}", problem.finding.text));
            run.unfixed_problems += 1;
        }
    }
    run.show(host, planned)
}

fn prepare_unattended_step(run: &mut PlanRun<'_>, host: &Host) -> Result<Prepared, OpError> {
    let context = run.context;
    let request = run.request.clone();
    let purpose = run.purpose();
    let mut printer = Printer { run, host, balance: None };
    let mut planner = OfflinePlanner { context, host, purpose, earlier: None, observer: &mut printer };
    planner.prepare(&request)?.ok_or_else(|| OpError::refused("there is nothing to plan"))
}
