//! Runs every command that changes a stopped broker's files: it shows the plan, asks, applies it and reports the
//! result, as text or as JSON lines.
//!
//! The *gate* checks a plan's preconditions. The *next step* is the command or advice that ends the output, and the
//! `Advisor` chooses it. An apply runs as a *job*, a process of its own that survives the loss of the terminal.

mod apply;
mod text;

use std::io::{self, Write};
use std::ops::ControlFlow;
use std::sync::Arc;

use self::apply::{JobResult, run_apply_job};
use self::text::{PlanText, write_metadata_nodes};
use super::args::ApplyArgs;
use super::confirm::{self, check_apply_allowed};
use super::output::{self, warn};
use super::planning::{ScanProgress, wait_for_draft_plan};
use super::report::balance::{end_without_moves, write_balance};
use super::report::findings::{write_next_step, write_repair_options};
use super::report::{
    JsonLine, JsonReport, PartitionContents, PartitionPlanState, ProgressLine, Report, RunSummary, SummaryAdvice,
    TextReport, write_plan_log_dirs,
};
use crate::check::verdict::StartVerdict;
use crate::disk::release_free_memory;
use crate::engine::{CleanupDraft, Confirmed, DraftPlan, PlanHandle, PlanStore, Reading, StoredPlan};
use crate::host::{BrokerCandidate, Host};
use crate::log::{FindingCode, Severity};
use crate::observe::UnitHoldCommands;
use crate::ops::check::check_structure;
use crate::ops::cleanup::CleanupInspection;
use crate::ops::next_step::unattended::{count_lost_ranges, losses_for_the_operator};
use crate::ops::next_step::{Advisor, StepCommand};
use crate::ops::offline::gate::{self, GateRefusal, Token};
use crate::ops::offline::job::{exit_for_preview, exit_without_job};
use crate::ops::offline::prepare::{self, Observer, OfflinePlanner, PlanPurpose, ReviewablePlan};
use crate::ops::offline::salvage::salvage_refusals;
use crate::ops::offline::store::{check_rest_best, check_stored_plan, inspect_broker_of};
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
use crate::present::prescan::{full_reads_text, skipped_text};
use crate::present::review::PlanReview;
use crate::route::next_step::{NextStep, StepKind};
use crate::settings::state_dir_warning;
use crate::terms::CommandLine;

/// What `cleanup` prints in addition to its plan.
#[derive(Clone, Copy)]
pub(super) struct CleanupHooks {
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
    pub(super) apply_args: &'a ApplyArgs,
    pub(super) json: bool,
    /// The number of problems that the plan does not fix. If there are any, exit code 0 becomes 3.
    pub(super) unfixed_problems: usize,
    /// A step that loses less than the plan, and so is the next step in its place.
    pub(super) better_step: Option<NextStep>,
    /// For a cleanup of a volume that a running broker uses: the step that frees it without stopping the broker.
    pub(super) running_broker_step: Option<NextStep>,
    /// Set after an evacuation whose copies need a salvage. It holds the options for that, and the broker.
    pub(super) pending_salvage: Option<(Context, BrokerCandidate)>,
    pub(super) cleanup_hooks: Option<CleanupHooks>,
    pub(super) out: &'a mut dyn Write,
}

impl<'a> PlanRun<'a> {
    pub(super) fn new(
        context: &'a Context,
        request: Request,
        apply_args: &'a ApplyArgs,
        json: bool,
        out: &'a mut dyn Write,
    ) -> Self {
        Self {
            context,
            request,
            apply_args,
            json,
            unfixed_problems: 0,
            better_step: None,
            running_broker_step: None,
            pending_salvage: None,
            cleanup_hooks: None,
            out,
        }
    }

    /// Runs the whole command, and leaves [`Self::pending_salvage`] to the caller.
    pub(super) fn run(&mut self) -> Result<Exit, OpError> {
        let host = match self.open_host()? {
            ControlFlow::Continue(host) => host,
            ControlFlow::Break(exit) => return Ok(exit),
        };
        if let Some(cleanup) = self.cleanup_hooks {
            (cleanup.before_planning)(self, &host)?;
        }
        self.plan_and_show(&host)
    }

    /// Inspects the broker for planning. Returns `Break` if the command is refused or has applied a stored plan.
    fn open_host(&mut self) -> Result<ControlFlow<Exit, Host>, OpError> {
        if let Some(exit) = self.check_and_apply_stored()? {
            return Ok(ControlFlow::Break(exit));
        }
        let host = prepare::open_host(self.context, &self.request)?;
        if let Err(error) = prepare::check_before_planning(&host, &self.request, self.purpose()) {
            return self.report_refusal(&host, None, error.into()).map(ControlFlow::Break);
        }
        // The first line of the output says which batches are read: all, none, or those that Kafka reads at startup.
        let reading = match self.request {
            Request::Salvage(..) => Reading::Everything,
            Request::Cleanup(_) | Request::Move { .. } | Request::Balance { .. } | Request::Evacuate(_) => {
                Reading::Structure
            }
            _ => Reading::AsBoot,
        };
        let line = host.run_line(self.context, self.request.command_name(), reading);
        self.report().run(&line)?;
        Ok(ControlFlow::Continue(host))
    }

    /// Checks whether the plan is hidden, because `cleanup` has listed the ways to free space without a stop instead.
    pub(super) fn hides_plan(&self) -> bool {
        self.running_broker_step.is_some() && !self.json && !output::verbose()
    }

    /// Refuses what is known to fail before any log dir is read. With `--yes HASH`, applies that stored plan and
    /// returns the exit code. `None` means that a new plan is needed.
    pub(super) fn check_and_apply_stored(&mut self) -> Result<Option<Exit>, OpError> {
        let context = self.context;
        prepare::check_request(context, &self.request, self.purpose())?;
        if self.apply_args.apply {
            let like_kafka = matches!(&self.request, Request::Recover(recovery) if recovery.like_kafka);
            check_apply_allowed(context, self.request.command_name(), self.apply_args, like_kafka)?;
        }
        let Some(hash) = self.apply_args.stored_plan_hash() else {
            return Ok(None);
        };
        let stored = find_plan(context, &hash.0)?;
        check_stored_plan(context, &self.request, &stored)?;
        let printable = PrintablePlan {
            host: &inspect_broker_of(context, &stored.plan)?,
            plan: &stored.plan,
            hash: &stored.hash,
            loss: &PlanStore::new(&context.state_dir()?.value).loss_of(&stored),
        };
        // `--decide rest=best` asks for the best repair of each remaining partition. A plan does not record the repairs
        // that it passed over, so they are compared again.
        if let Err(error) = check_rest_best(context, &self.request, &stored, &mut ScanProgress) {
            return self.report_refusal(printable.host, None, error.into()).map(Some);
        }
        self.print_run_line(printable.host, printable.plan)?;
        self.print_plan(printable)?;
        self.apply(printable, &stored).map(Some)
    }

    fn purpose(&self) -> PlanPurpose {
        if self.apply_args.apply { PlanPurpose::Apply } else { PlanPurpose::Review }
    }

    /// Plans the request, prints the plan, and applies it if `--apply` was given. A hidden plan is still made, because
    /// it decides the exit code.
    pub(super) fn plan_and_show(&mut self, host: &Host) -> Result<Exit, OpError> {
        let mut printer = PlanningPrinter { run: self, host, balance: None };
        let prepared = printer.prepare();
        let balance = printer.balance;
        let prepared = match prepared {
            Ok(Some(prepared)) => prepared,
            Ok(None) => match balance {
                Some(report) => return Ok(end_without_moves(self.out, &report, self.json)?),
                None => return Ok(Exit::Ok),
            },
            Err(error) if self.hides_plan() && error.exit == Exit::Refused => {
                let reason =
                    format!("The plan for a stopped broker is refused: {}. {}", error.message, error.hints.join(" "));
                writeln!(self.out)?;
                output::paragraph(self.out, 0, reason.trim_end())?;
                write_next_step(self.out, &self.running_broker_step.take().unwrap_or(NextStep::NOTHING))?;
                return Ok(error.exit);
            }
            Err(error) => return self.report_refusal(host, None, error.into()),
        };
        if !self.hides_plan() {
            return self.show_or_apply(host, &prepared);
        }
        write_next_step(self.out, &self.running_broker_step.take().unwrap_or(NextStep::NOTHING))?;
        Ok(if self.unfixed_problems > 0 { Exit::Findings } else { exit_for_preview(host, prepared.prepared.plan()) })
    }

    /// Prints a plan, and applies it if `--apply` was given and it changes any file. Otherwise it prints the next step.
    pub(super) fn show_or_apply(&mut self, host: &Host, prepared: &ReviewablePlan) -> Result<Exit, OpError> {
        let plan = prepared.prepared.plan();
        let printable = PrintablePlan { host, plan, hash: prepared.prepared.hash(), loss: &prepared.loss };
        self.print_plan(printable)?;
        let exit = match &prepared.prepared {
            PreparedPlan::Stored(stored) if self.apply_args.apply && has_work(plan) => {
                self.note_better_step()?;
                return self.apply(printable, stored);
            }
            PreparedPlan::Stored(_) if self.apply_args.apply => {
                self.print_partition_states(plan, |_, log| PartitionPlanState::without_job(log))?;
                exit_without_job(host, plan)
            }
            _ => exit_for_preview(host, plan),
        };
        let is_stored = matches!(prepared.prepared, PreparedPlan::Stored(_));
        let next = match self.offer_repairs(printable, None)? {
            Some(next) => next,
            None if has_work(plan) => self.suggest_apply(printable, is_stored)?,
            None => {
                let next = self.running_broker_step.take().or(self.better_step.take()).unwrap_or(NextStep::NOTHING);
                self.print_text(printable, |text| write_next_step(text.out, &next))?;
                next
            }
        };
        let summary = RunSummary { is_stored, exit, ..RunSummary::empty() };
        self.end_run(printable, summary, &next)
    }

    /// Asks the gate about a plan that is only shown. Prints the command that applies it, or the refusal.
    #[expect(clippy::redundant_closure_for_method_calls, reason = "the method is not generic over the lifetime")]
    fn suggest_apply(&mut self, printable: PrintablePlan<'_>, is_stored: bool) -> Result<NextStep, OpError> {
        let yes_to_all = false;
        match gate::check_plan(self.context, printable.host, printable.plan, yes_to_all) {
            Ok(()) if is_stored => {
                let better = self.better_step.take();
                self.print_text(printable, |text| text.write_how_to_apply(better.as_ref()))?;
                let arguments = self.request.arguments(self.context);
                Ok(better.unwrap_or_else(|| NextStep::plan("apply this plan".to_owned(), arguments)))
            }
            Ok(()) => {
                self.note_better_step()?;
                self.print_text(printable, |text| text.write_preview_notice())?;
                Ok(NextStep::NOTHING)
            }
            Err(refusal) => {
                let next = self.step_after_refusal(printable.host, &refusal);
                if self.better_step.as_ref() != Some(&next) {
                    self.note_better_step()?;
                }
                self.print_text(printable, |text| text.write_refusal(&refusal.error, &next))?;
                Ok(next)
            }
        }
    }

    /// Where Kafka would delete valid records, a recovery needs the operator's *decision* on how to repair the
    /// partition. If decisions are missing, this prints the options and returns the step that chooses one.
    fn offer_repairs(
        &mut self,
        printable: PrintablePlan<'_>,
        job: Option<&JobResult>,
    ) -> Result<Option<NextStep>, OpError> {
        // The warning says what Kafka's startup would delete. It exists only while a partition lacks a decision.
        let warning = start_warning(printable.plan, &printable.host.holders_lookup());
        let (Request::Recover(recovery), Some(warning)) = (&self.request, warning) else {
            return Ok(None);
        };
        let is_applied = job.is_some_and(|job| job.has_begun);
        let is_undecided = |partition| {
            let mut logs = printable.plan.partitions();
            logs.any(|log| log.topic_partition.as_ref() == Some(partition) && log.verdict.is_unresolved())
        };
        // The suggested step repeats the decisions that were given and are not applied yet.
        let decided = recovery.decisions.iter().filter(|(partition, _)| !is_applied && !is_undecided(partition));
        let request = RecoverRequest { decisions: decided.cloned().collect(), ..recovery.clone() };
        let current_plan = (!is_applied).then(|| Arc::new(printable.plan.clone()));
        let mut progress = ScanProgress;
        let mut advisor = Advisor::new(self.context, printable.host, current_plan, &mut progress);
        let next = advisor.propose_repair(request).map_or(NextStep::NOTHING, |proposal| proposal.next_step);
        self.print_saved_scan_use(&printable.host.plan_ledger.summarize(printable.plan))?;
        // The text of a plan that is only shown has opened with the warning.
        let repeats_warning = self.json || self.apply_args.apply;
        let can_apply_rest = !is_applied && has_work(printable.plan);
        self.print_text(printable, |text| {
            if repeats_warning {
                writeln!(text.out)?;
                output::paragraph(text.out, 0, output::danger(&warning))?;
            }
            write_repair_options(text.out, &advisor.repair_options, can_apply_rest)?;
            write_next_step(text.out, &next)
        })?;
        Ok(Some(next))
    }

    fn step_after_refusal(&self, host: &Host, refusal: &GateRefusal) -> NextStep {
        if let Some(step) = &self.running_broker_step {
            return step.clone();
        }
        Advisor::new(self.context, host, None, &mut ScanProgress)
            .propose_after_refusal(&self.request, refusal)
            .next_step
    }

    /// Reports a refusal with the step that leads on from it. Any other error is passed on.
    pub(super) fn report_refusal(
        &mut self,
        host: &Host,
        printable: Option<PrintablePlan<'_>>,
        refusal: GateRefusal,
    ) -> Result<Exit, OpError> {
        if refusal.error.exit != Exit::Refused {
            return Err(refusal.error);
        }
        let next = self.step_after_refusal(host, &refusal);
        let mut error = refusal.error;
        if self.json {
            let summary = RunSummary {
                plan_hash: printable.map(|printable| printable.hash.to_owned()),
                is_stored: printable.is_some(),
                advice: SummaryAdvice::from_step(&next, printable.map(|printable| printable.loss)),
                ..RunSummary::empty()
            };
            JsonReport::new(self.out).end_with_refusal(&error, printable.map(|printable| printable.plan), summary)?;
        }
        // A step that has the error's own code only repeats the error.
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
    fn confirm(&mut self, printable: PrintablePlan<'_>) -> Result<(Token, Confirmed), GateRefusal> {
        let Self { context, apply_args, .. } = *self;
        let pass = || gate::pass(context, printable.host, (printable.plan, printable.hash), apply_args.yes_to_all);
        let token = pass()?;
        if apply_args.yes_to_all {
            return Ok((token, Confirmed::YesToAll));
        } else if apply_args.stored_plan_hash().is_some() {
            return Ok((token, Confirmed::ByHash));
        }
        self.out.flush().map_err(OpError::from)?;
        writeln!(output::stderr()).map_err(OpError::from)?;
        confirm::ask_to_apply(
            &PlanReview::of_offline(printable.plan, printable.hash, printable.loss),
            &context.host_name,
        )?;
        // The gate is passed again, because the question may have waited for a long time.
        Ok((pass()?, Confirmed::Typed))
    }

    /// Confirms a stored plan, runs its job, and prints the result and the summary.
    fn apply(&mut self, printable: PrintablePlan<'_>, stored: &StoredPlan) -> Result<Exit, OpError> {
        let (token, confirmed) = match self.confirm(printable) {
            Ok(passed) => passed,
            Err(refusal) => return self.report_refusal(&printable.host.refreshed(), Some(printable), refusal),
        };
        self.out.flush()?;
        let plan = printable.plan;
        // The job makes the cached directory listings stale, and needs their memory for its copy of the plan.
        printable.host.disk().clear_cache();
        release_free_memory();
        let applied = run_apply_job(self.context, token, confirmed, |line| self.print_progress(line))?;
        let printable = PrintablePlan { host: &printable.host.refreshed(), ..printable };
        self.print_partition_states(plan, |dir, log| applied.partition_state(dir, log))?;
        self.print_text(printable, |text| text.write_result(&applied))?;
        let next = self.offer_repairs(printable, Some(&applied))?;
        // The hook reports how much space the broker still lacks. It is skipped if the broker has kept running, because
        // the plan changed no file of Kafka.
        if let Some(cleanup) = self.cleanup_hooks
            && !plan.is_outside_only()
        {
            (cleanup.after_apply)(self, printable.host, plan)?;
        }
        self.out.flush()?;
        if let Some(error) = self.job_error(stored, &applied) {
            let _ = error.write(&mut output::stderr());
        }
        let summary = RunSummary {
            is_stored: true,
            // The job does not know about log dirs that could not be inspected.
            exit: match applied.exit {
                Exit::Ok if !printable.host.log_dir_errors.is_empty() || salvage_loses_records(plan) => Exit::Findings,
                exit => exit,
            },
            job_id: Some(applied.job_id),
            freed_bytes: applied.freed_bytes,
            cause: applied.cause,
            ..RunSummary::empty()
        };
        self.end_run(printable, summary, &next.unwrap_or(NextStep::NOTHING))
    }

    /// Returns the error to print for a job that did not run to its end.
    fn job_error(&self, stored: &StoredPlan, applied: &JobResult) -> Option<OpError> {
        let error = OpError::new(applied.exit, applied.cause.clone()?);
        let resume = resume_command(self.context, &stored.plan, &stored.hash);
        Some(match applied.exit {
            Exit::Refused => error,
            Exit::Stopped => error.hint(format!("Resume the job: {resume}")),
            _ => error.hint(format!("Remove the cause, then resume the job: {resume}")),
        })
    }

    /// Adds the plan and the next step to `summary`, prints it with `--json`, and returns the final exit code.
    fn end_run(
        &mut self,
        printable: PrintablePlan<'_>,
        mut summary: RunSummary,
        next: &NextStep,
    ) -> Result<Exit, OpError> {
        summary.plan_hash = Some(printable.hash.to_owned());
        summary.advice = SummaryAdvice::from_step(next, Some(printable.loss));
        summary.advice.saved_scan = printable.host.plan_ledger.summarize(printable.plan);
        self.end_evacuation(printable, &mut summary)?;
        if self.pending_salvage.is_some() {
            // The salvage that follows prints the summary.
            return Ok(summary.exit);
        }
        if self.request == Request::Fix {
            self.add_start_verdict(printable, &mut summary)?;
        }
        if summary.exit == Exit::Ok && self.unfixed_problems > 0 {
            summary.exit = Exit::Findings;
        }
        if self.json {
            JsonReport::new(self.out).end_with_plan(printable.plan, &summary)?;
        }
        Ok(summary.exit)
    }

    /// Ends `preflight --fix` with the verdict on the files as they are now.
    fn add_start_verdict(&mut self, printable: PrintablePlan<'_>, summary: &mut RunSummary) -> Result<(), OpError> {
        let checked = check_structure(printable.host)?;
        let report = &checked.report;
        let next = checked.next_step();
        let must_not_start = report.assessment.verdict == StartVerdict::DoNotStart;
        if must_not_start && summary.exit == Exit::Ok {
            summary.exit = Exit::Findings;
        }
        // While fixes wait to be applied, applying them stays the next step.
        if !has_work(printable.plan) || summary.job_id.is_some() {
            summary.advice = SummaryAdvice::from_step(next, Some(&report.loss));
            if must_not_start && summary.job_id.is_none() {
                self.print_text(printable, |text| write_next_step(text.out, next))?;
            }
        }
        summary.advice.set_verdict(report);
        Ok(())
    }

    pub(super) fn print_run_line(&mut self, host: &Host, plan: &RecoveryPlan) -> Result<(), OpError> {
        let mut run = host.run_line(self.context, self.request.command_name(), Reading::AsBoot);
        run.kafka_version = plan.kafka_version.to_string();
        run.version_source.clone_from(&plan.version_source);
        run.now = plan.now.rfc3339();
        Ok(self.report().run(&run)?)
    }

    #[expect(clippy::redundant_closure_for_method_calls, reason = "the method is not generic over the lifetime")]
    fn print_plan(&mut self, printable: PrintablePlan<'_>) -> Result<(), OpError> {
        let PrintablePlan { host, plan, .. } = printable;
        let has_own_headline = matches!(self.request, Request::Cleanup(_))
            || matches!(self.request, Request::Balance { .. }) && self.apply_args.stored_plan_hash().is_none();
        if !self.json && !has_own_headline {
            let is_preview = !self.apply_args.apply;
            self.print_text(printable, |text| text.write_headline(is_preview))?;
        }
        let mut findings = host.findings();
        // The routine notes are about the Kafka version and the topic settings, which some plans do not depend on.
        let ignores_settings = plan.undoes.is_some() || matches!(plan.act, PlanKind::Move | PlanKind::Metadata(_));
        if !self.json && ignores_settings {
            findings.retain(|(_, finding)| finding.severity > Severity::Routine);
        }
        for (dir, finding) in findings {
            self.report().finding(dir.as_deref(), None, &finding)?;
        }
        if self.json {
            let contents =
                if self.apply_args.apply { PartitionContents::StepsToApply } else { PartitionContents::Steps };
            JsonReport::new(self.out).write_plan(plan, contents)?;
        } else {
            write_plan_log_dirs(self.out, plan)?;
            self.print_text(printable, |text| text.write_review())?;
        }
        // If decisions are missing, `offer_repairs` prints this later, after its comparison has read more.
        let lacks_decisions =
            matches!(self.request, Request::Recover(_)) && start_warning(plan, &host.holders_lookup()).is_some();
        if !lacks_decisions {
            self.print_saved_scan_use(&host.plan_ledger.summarize(plan))?;
        }
        self.print_warnings(host, plan)
    }

    /// Warns if systemd could start the broker during the apply, or if the state dir would not survive a restart.
    fn print_warnings(&mut self, host: &Host, plan: &RecoveryPlan) -> Result<(), OpError> {
        // No warning is needed if the broker keeps running, or if systemd itself runs this recovery before the start.
        if let Some(unit) = &host.candidate.unit
            && has_work(plan)
            && !plan.beside_broker
            && !is_unattended()
        {
            let command = UnitHoldCommands::for_unit(unit).stop_and_hold;
            self.print_note(&format!(
                "Warning: systemd could start the broker during the apply. Prevent that: {command}"
            ))?;
        }
        let state_dir = self.context.settings.state_dir.as_ref();
        if let Some(warning) = state_dir.and_then(|dir| state_dir_warning(&dir.value)) {
            self.print_note(&format!("warning: {warning}"))?;
        }
        Ok(())
    }

    /// With `--json`, prints the state that each partition has reached after an apply.
    fn print_partition_states(
        &mut self,
        plan: &RecoveryPlan,
        state_of: impl Fn(&LogDirPlan, &PartitionPlan) -> PartitionPlanState,
    ) -> io::Result<()> {
        if !self.json {
            return Ok(());
        }
        let mut json = JsonReport::new(self.out);
        for dir in &plan.log_dirs {
            dir.partitions.iter().try_for_each(|log| json.write_partition(dir, log, state_of(dir, log)))?;
        }
        Ok(())
    }

    /// Prints how many bytes were not read because an earlier scan was saved, and the command for a full scan. JSON has
    /// the number in its summary.
    pub(super) fn print_saved_scan_use(&mut self, scan_use: &SavedScanUse) -> Result<(), OpError> {
        if self.json {
            return Ok(());
        }
        if let Some(text) = full_reads_text(scan_use) {
            writeln!(self.out)?;
            output::paragraph(self.out, 0, text.as_str())?;
        }
        if let Some(text) = skipped_text(scan_use, "run:") {
            writeln!(self.out)?;
            output::paragraph(self.out, 0, text.as_str())?;
            let scan = CommandLine::scan().with(&repeated_options(self.context)).to_string();
            writeln!(self.out, "  {}", output::command(scan))?;
        }
        Ok(())
    }

    /// Lets `write` print text for people. With `--json` it goes to standard error, where a failure is ignored.
    fn print_text(
        &mut self,
        printable: PrintablePlan<'_>,
        write: impl FnOnce(&mut PlanText<'_>) -> io::Result<()>,
    ) -> Result<(), OpError> {
        let mut buffer = output::EscapingWriter(Vec::new());
        let PrintablePlan { host, plan, hash, loss } = printable;
        let context = self.context;
        write(&mut PlanText { context, request: &self.request, host, plan, hash, loss, out: &mut buffer })?;
        if self.json {
            let _ = output::stderr().write_all(buffer.0.trim_ascii_start());
            return Ok(());
        }
        Ok(self.out.write_all(&buffer.0)?)
    }

    /// Prints a message for people. With `--json` it goes to standard error.
    pub(super) fn print_note(&mut self, text: &str) -> Result<(), OpError> {
        if self.json {
            output::note(text);
            return Ok(());
        }
        Ok(output::paragraph(self.out, 0, text)?)
    }

    /// Prints `better_step` as a note, for a plan whose output ends with another next step.
    fn note_better_step(&mut self) -> Result<(), OpError> {
        let better = self.better_step.take().unwrap_or(NextStep::NOTHING);
        let Some(text) = better.text() else {
            return Ok(());
        };
        let text = format!("Another way loses less. {text}");
        let command = better.command();
        self.print_note(&output::join_lines(["", &text].into_iter().chain(command.as_deref())))
    }

    /// Prints the progress with `--json`. In text, the status line shows it.
    pub(super) fn print_progress(&mut self, line: ProgressLine) -> Result<(), OpError> {
        if self.json {
            JsonReport::new(self.out).write_line(&JsonLine::Progress(line))?;
        }
        Ok(())
    }

    fn report(&mut self) -> Box<dyn Report + '_> {
        if self.json { Box::new(JsonReport::new(self.out)) } else { Box::new(TextReport::new(self.out)) }
    }

    /// Ends an evacuation whose plan is applied or has nothing to do. It sets `pending_salvage` if the copies need a
    /// salvage, and else prints the change that the operator must make to the broker's configuration.
    fn end_evacuation(&mut self, printable: PrintablePlan<'_>, summary: &mut RunSummary) -> Result<(), OpError> {
        let (Request::Evacuate(request), Some(change)) = (&self.request, printable.plan.config_change()) else {
            return Ok(());
        };
        let is_applied = summary.job_id.is_some() && summary.cause.is_none();
        if !is_applied && has_work(printable.plan) {
            return Ok(());
        }
        // `evacuation` is `Some` only for a plan that copies partitions. `is_partial` means that some have no copy.
        let context = printable.plan.evacuation().and_then(|_| request.salvage_context(self.context, printable.host));
        self.pending_salvage = context.map(|context| (context, printable.host.candidate.clone()));
        let is_partial = printable.plan.partitions().any(|log| log.verdict.is_unresolved());
        if self.pending_salvage.is_some() {
            summary.exit = if is_partial { Exit::Findings } else { Exit::Ok };
            return self.print_text(printable, |text| writeln!(text.out));
        }
        let keeps_old_disk = is_partial && printable.plan.evacuation().is_some();
        let step = StepKind::ReplaceLogDir { change: change.to_owned(), keeps_old_disk };
        let next = NextStep::from(step).with_finding_code(FindingCode::DuplicatePartition);
        summary.advice = SummaryAdvice::from_step(&next, Some(printable.loss));
        self.print_text(printable, |text| {
            writeln!(text.out)?;
            write_next_step(text.out, &next)
        })
    }
}

/// Prints what the making of a plan shows before the plan itself.
struct PlanningPrinter<'a, 'run> {
    run: &'a mut PlanRun<'run>,
    host: &'a Host,
    /// The report of a balance, which also says why it needs no move.
    balance: Option<BalanceReport>,
}

impl PlanningPrinter<'_, '_> {
    /// Makes the plan of the run's request. Returns `None` if there is nothing to plan.
    fn prepare(&mut self) -> Result<Option<ReviewablePlan>, OpError> {
        let context = self.run.context;
        let request = self.run.request.clone();
        let purpose = self.run.purpose();
        OfflinePlanner { context, host: self.host, purpose, earlier_scan: None, observer: self }.prepare(&request)
    }
}

impl Observer for PlanningPrinter<'_, '_> {
    fn follow(&mut self, handle: PlanHandle) -> Result<DraftPlan, OpError> {
        wait_for_draft_plan(handle, |line| self.run.print_progress(line))
    }

    /// Prints each reason for refusing a salvage as a finding, so that a script can answer it.
    fn on_scanned(&mut self, plan: &RecoveryPlan) -> Result<(), OpError> {
        if !self.run.json {
            return Ok(());
        }
        let mut report = self.run.report();
        for dir in &plan.log_dirs {
            for log in &dir.partitions {
                salvage_refusals(log)
                    .try_for_each(|finding| report.finding(Some(&dir.path), Some(&log.dir_name), finding))?;
            }
        }
        Ok(())
    }

    fn on_cleanup(&mut self, inspection: &CleanupInspection, draft: &CleanupDraft) -> Result<(), OpError> {
        self.run.cleanup_hooks.map_or(Ok(()), |cleanup| (cleanup.on_draft)(self.run, self.host, inspection, draft))
    }

    fn on_balance(&mut self, report: &BalanceReport) -> Result<(), OpError> {
        self.balance = Some(report.clone());
        Ok(write_balance(self.run.out, report, self.run.json)?)
    }

    fn on_nodes(&mut self, nodes: &[&NodeFacts]) -> Result<(), OpError> {
        Ok(write_metadata_nodes(self.run.out, nodes, self.run.json)?)
    }
}

/// Runs `recover --before-start`, which applies several plans without an operator. `recovery` is the request of `run`.
///
/// It first finishes an interrupted job. Then it applies one plan at a time that keeps Kafka from deleting records, and
/// inspects the broker again, until only the recovery is left. Without `--apply`, only the first plan is shown.
pub(super) fn run_unattended(mut run: PlanRun<'_>, recovery: &RecoverRequest) -> Result<Exit, OpError> {
    let mut host = match run.open_host()? {
        ControlFlow::Continue(host) => host,
        ControlFlow::Break(exit) => return Ok(exit),
    };
    let context = run.context;
    let mut progress = ScanProgress;
    if run.apply_args.apply
        && let Some(stored) = Advisor::new(context, &host, None, &mut progress).job_to_finish()
    {
        let loss = PlanStore::new(&context.state_dir()?.value).loss_of(&stored);
        let printable = PrintablePlan { host: &host, plan: &stored.plan, hash: &stored.hash, loss: &loss };
        run.print_plan(printable)?;
        match run.apply(printable, &stored)? {
            Exit::Stopped => return Ok(Exit::Stopped),
            exit => run.unfixed_problems += usize::from(exit != Exit::Ok),
        }
        host = host.refreshed();
    }
    let mut tried_requests = Vec::new();
    loop {
        let mut advisor = Advisor::new(context, &host, None, &mut progress);
        let step = if let Some(fix) = advisor.unattended_fix(&tried_requests) {
            fix
        } else {
            let planned = match prepare_plan(&mut run, &host) {
                Ok(planned) => planned,
                Err(error) => return run.report_refusal(&host, None, error.into()),
            };
            match advisor.unattended_repair(recovery, &planned, &tried_requests)? {
                Some(repair) => repair,
                None => return apply_unattended(&mut run, &host, &planned),
            }
        };
        let exit = run_unattended_step(&mut run, &host, &step)?;
        let is_last_step = matches!(step.request, Request::Recover(_)) || !run.apply_args.apply;
        if is_last_step || exit == Exit::Stopped {
            return Ok(exit);
        }
        run.unfixed_problems += usize::from(exit != Exit::Ok);
        tried_requests.push(step.request);
        host = host.refreshed();
    }
}

fn run_unattended_step(outer: &mut PlanRun<'_>, host: &Host, step: &StepCommand) -> Result<Exit, OpError> {
    let mut run = PlanRun::new(&step.context, step.request.clone(), outer.apply_args, outer.json, outer.out);
    let planned = match prepare_plan(&mut run, host) {
        Ok(planned) => planned,
        Err(error) => return run.report_refusal(host, None, error.into()),
    };
    run.unfixed_problems = outer.unfixed_problems;
    apply_unattended(&mut run, host, &planned)
}

/// Prints a plan and applies it. A loss gives exit code 3, so that the service manager reports it.
fn apply_unattended(run: &mut PlanRun<'_>, host: &Host, planned: &ReviewablePlan) -> Result<Exit, OpError> {
    run.unfixed_problems += count_lost_ranges(&planned.loss);
    if matches!(run.request, Request::Recover(_)) {
        for problem in losses_for_the_operator(host) {
            let preflight = CommandLine::preflight().with(&repeated_options(run.context));
            warn(format!("{} To repair that, stop the broker and run: {preflight}", problem.finding.text));
            run.unfixed_problems += 1;
        }
    }
    run.show_or_apply(host, planned)
}

fn prepare_plan(run: &mut PlanRun<'_>, host: &Host) -> Result<ReviewablePlan, OpError> {
    PlanningPrinter { run, host, balance: None }.prepare()?.ok_or_else(|| OpError::refused("there is nothing to plan"))
}
