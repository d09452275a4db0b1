//! The command line's side of the route from a request to a job: show the plan, ask, apply it and report the result.

mod evacuation;
mod printing;
mod text;
pub(super) mod unattended;

use std::io::Write;
use std::ops::ControlFlow;
use std::sync::Arc;

use super::apply::{Applied, apply};
use super::args::Answers;
use super::confirm::{self, check_allowed};
use super::output;
use super::planning::{ScanProgress, follow};
use super::report::balance::{end_without_moves, write_balance};
use super::report::findings::write_next_step;
use super::report::nodes::write_nodes;
use super::report::repair_options::write_options;
use super::report::{Advice, JsonReport, PartitionState, Summary};
use crate::check::step::NextStep;
use crate::check::verdict::StartVerdict;
use crate::disk::release_free_memory;
use crate::engine::{CleanupDraft, Confirmed, DraftPlan, PlanHandle, PlanStore, Reading, StoredPlan};
use crate::host::{Candidate, Host};
use crate::ops::check::check_structure;
use crate::ops::cleanup::CleanupInspection;
use crate::ops::next_step::Advisor;
use crate::ops::offline::gate::{self, Refusal, Token};
use crate::ops::offline::outcome::{exit_of_shown, exit_without_job};
use crate::ops::offline::prepare::{self, Observer, Planner, Prepared, Purpose};
use crate::ops::offline::request::{Recovery, Request};
use crate::ops::offline::salvage::refusals;
use crate::ops::offline::stored::{check_best, check_stored, inspect_broker_of};
use crate::ops::offline::{PreparedPlan, find_plan, resume_command};
use crate::ops::{Context, Exit, OpError};
use crate::plan::RecoveryPlan;
use crate::plan::loss::LossAccount;
use crate::plan::metadata::NodeFacts;
use crate::present::balance::BalanceReport;
use crate::present::offline::decision::start_warning;
use crate::present::offline::has_work;
use crate::present::offline::salvage::loses_records;
use crate::present::review::PlanReview;

/// One run of a command that makes or applies an offline plan.
pub(super) struct PlanRun<'a> {
    pub(super) context: &'a Context,
    pub(super) request: Request,
    pub(super) answers: &'a Answers,
    pub(super) json: bool,
    /// The number of problems that the plan does not fix. If there are any, exit code 0 becomes 3.
    pub(super) unfixed_problems: usize,
    /// A step that loses less than the plan, and so is the next step in its place.
    pub(super) better_step: Option<NextStep>,
    /// The step that frees a served volume, which a plan for a stopped broker cannot.
    pub(super) live_step: Option<NextStep>,
    /// Set if an evacuation goes on with the salvage of its copies: the options for that, and the broker.
    pub(super) sequel: Option<(Context, Candidate)>,
    pub(super) cleanup: Option<CleanupReports>,
    pub(super) out: &'a mut dyn Write,
}

/// What `cleanup` prints in addition to its plan.
#[derive(Clone, Copy)]
pub(super) struct CleanupReports {
    pub(super) before_planning: fn(&mut PlanRun<'_>, &Host) -> Result<(), OpError>,
    pub(super) on_draft: fn(&mut PlanRun<'_>, &Host, &CleanupInspection, &CleanupDraft) -> Result<(), OpError>,
    pub(super) after_apply: fn(&mut PlanRun<'_>, &Host, &RecoveryPlan) -> Result<(), OpError>,
}

/// A plan with everything that is printed about it.
#[derive(Clone, Copy)]
pub(super) struct Shown<'a> {
    pub(super) host: &'a Host,
    pub(super) plan: &'a RecoveryPlan,
    pub(super) hash: &'a str,
    pub(super) loss: &'a LossAccount,
}

impl<'a> PlanRun<'a> {
    pub(super) fn new(
        context: &'a Context,
        request: Request,
        (answers, json): (&'a Answers, bool),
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

    /// Runs the whole command.
    pub(super) fn run(mut self) -> Result<Exit, OpError> {
        self.run_in_place()
    }

    /// Runs the whole command, and leaves [`Self::sequel`] to the caller.
    pub(super) fn run_in_place(&mut self) -> Result<Exit, OpError> {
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
            Request::Cleanup { .. } | Request::Move { .. } | Request::Balance { .. } | Request::Evacuate(_) => {
                Reading::Structure
            }
            _ => Reading::AsBoot,
        };
        let line = host.run_line(self.context, self.request.command(), reading);
        self.with_report(|report| Ok(report.run(&line)?))?;
        Ok(ControlFlow::Continue(host))
    }

    /// Checks whether the ways of a running broker are printed in place of the plan.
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
        let shown = Shown {
            host: &inspect_broker_of(context, &stored.plan)?,
            plan: &stored.plan,
            hash: &stored.hash,
            loss: &PlanStore::new(&context.state_dir()?.value).loss_of(&stored),
        };
        if let Err(error) = check_best(context, &self.request, &stored, &mut ScanProgress(|_| Ok(()))) {
            return self.refuse(shown.host, None, error.into()).map(Some);
        }
        self.print_run(shown.host, shown.plan)?;
        self.print_plan(shown)?;
        self.apply(shown, &stored).map(Some)
    }

    fn purpose(&self) -> Purpose {
        if self.answers.apply { Purpose::Apply } else { Purpose::Review }
    }

    /// Plans the request, prints the plan, and applies it if `--apply` was given.
    pub(super) fn plan_and_show(&mut self, host: &Host) -> Result<Exit, OpError> {
        let context = self.context;
        let request = self.request.clone();
        let purpose = self.purpose();
        let mut printer = Printer::new(self, host);
        let mut planner = Planner { context, host, purpose, earlier: None, observer: &mut printer };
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
        let shown = Shown { host, plan, hash: kept.hash(), loss: &prepared.loss };
        self.print_plan(shown)?;
        let exit = match kept {
            PreparedPlan::Stored(stored) if self.answers.apply && has_work(plan) => {
                self.note_better_step()?;
                return self.apply(shown, stored);
            }
            PreparedPlan::Stored(_) if self.answers.apply => {
                self.print_partitions(plan, |_, log| PartitionState::without_job(log))?;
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
    fn offer(&mut self, shown: Shown<'_>, is_stored: bool) -> Result<NextStep, OpError> {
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

    /// If the plan leaves decisions open, prints their options and returns the step that makes them.
    fn open_decisions(&mut self, shown: Shown<'_>, is_applied: bool) -> Result<Option<NextStep>, OpError> {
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
        let base = Recovery { decisions: decided.cloned().collect(), ..recovery.clone() };
        let scan = (!is_applied).then(|| Arc::new(shown.plan.clone()));
        let mut progress = ScanProgress(|_| Ok(()));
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
            write_options(text.out, &advisor.repairs, can_apply_rest)?;
            write_next_step(text.out, &next)
        })?;
        Ok(Some(next))
    }

    fn after_refusal(&self, host: &Host, refusal: &Refusal) -> NextStep {
        if let Some(step) = &self.live_step {
            return step.clone();
        }
        let mut progress = ScanProgress(|_| Ok(()));
        let mut advisor = Advisor::new(self.context, host, None, &mut progress);
        advisor.after_refusal(&self.request, refusal).shown
    }

    /// Reports a refusal with the step that leads on from it. Any other error is passed on.
    pub(super) fn refuse(&mut self, host: &Host, shown: Option<Shown<'_>>, refusal: Refusal) -> Result<Exit, OpError> {
        if refusal.error.exit != Exit::Refused {
            return Err(refusal.error);
        }
        let next = self.after_refusal(host, &refusal);
        let mut error = refusal.error;
        if self.json {
            let summary = Summary {
                plan: shown.map(|shown| shown.hash.to_owned()),
                stored: shown.is_some(),
                advice: Advice::of(&next, shown.map(|shown| shown.loss)),
                ..Summary::empty()
            };
            JsonReport::new(self.out).end_with_refusal(&error, shown.map(|shown| shown.plan), summary)?;
        }
        match (next.text(), next.command()) {
            (Some(text), Some(command)) => error.hints.push(format!("{}: {command}", text.trim_end_matches('.'))),
            (Some(text), None) if next.code.as_deref() != Some(error.code.name()) => {
                error.hints.push(text);
            }
            _ => {}
        }
        self.out.flush()?;
        let _ = error.write(&mut output::stderr());
        Ok(error.exit)
    }

    /// Asks the gate, and then the operator.
    fn confirm(&mut self, shown: Shown<'_>) -> Result<(Token, Confirmed), Refusal> {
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

    fn apply(&mut self, shown: Shown<'_>, stored: &StoredPlan) -> Result<Exit, OpError> {
        let (token, confirmed) = match self.confirm(shown) {
            Ok(passed) => passed,
            Err(refusal) => return self.refuse(&shown.host.refreshed(), Some(shown), refusal),
        };
        self.out.flush()?;
        let context = self.context;
        let plan = shown.plan;
        // The job outdates the listings, and needs their memory for its own copy of the plan.
        shown.host.disk().forget();
        release_free_memory();
        let applied = apply(context, token, confirmed, |line| self.progress_line(line))?;
        let shown = Shown { host: &shown.host.refreshed(), ..shown };
        self.print_partitions(plan, |dir, log| applied.reached(dir, log))?;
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
                Exit::Ok if !shown.host.broken.is_empty() || loses_records(plan) => Exit::Findings,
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

    fn end(&mut self, shown: Shown<'_>, mut summary: Summary, next: &NextStep) -> Result<Exit, OpError> {
        summary.plan = Some(shown.hash.to_owned());
        summary.advice = Advice::of(next, Some(shown.loss));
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
        self.with_report(|report| Ok(report.summary(shown.plan, &summary)?))?;
        Ok(summary.exit)
    }

    /// Ends `preflight --fix` with the verdict on the files as they are now.
    fn add_verdict(&mut self, shown: Shown<'_>, summary: &mut Summary) -> Result<(), OpError> {
        let result = check_structure(shown.host)?;
        let next = result.next_step().clone();
        let is_blocked = result.assessment.verdict == StartVerdict::DoNotStart;
        if is_blocked && summary.exit == Exit::Ok {
            summary.exit = Exit::Findings;
        }
        if !has_work(shown.plan) || summary.job.is_some() {
            summary.advice = Advice::of(&next, Some(&result.loss));
            if is_blocked && summary.job.is_none() {
                self.with_text(shown, |text| write_next_step(text.out, &next))?;
            }
        }
        summary.advice.set_verdict(&result);
        Ok(())
    }
}

/// Prints what the making of a plan shows before the plan itself.
struct Printer<'a, 'run> {
    run: &'a mut PlanRun<'run>,
    host: &'a Host,
    /// The report of a balance, which also says why it needs no move.
    balance: Option<BalanceReport>,
}

impl<'a, 'run> Printer<'a, 'run> {
    fn new(run: &'a mut PlanRun<'run>, host: &'a Host) -> Self {
        Self { run, host, balance: None }
    }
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
        self.run.with_report(|report| {
            for dir in &plan.log_dirs {
                for log in &dir.partitions {
                    refusals(log).try_for_each(|finding| report.finding(Some(&dir.path), Some(log), finding))?;
                }
            }
            Ok(())
        })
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
