//! The flow of every command that changes the running cluster: show the plan, confirm it, apply it, report the result.
//!
//! The space that a change has freed on the brokers is reported once, or until the deletion has finished.
//!
//! The *gate* (`ops::admin::gate`) checks a plan's preconditions. The *next step* is the command or advice that ends
//! the output. A change is temporary unless it is *lasting*, and krescue reminds the operator to restore it.

use std::io::{self, Write};
use std::time::{Duration, Instant};

use super::args::ApplyArgs;
use super::confirm;
use super::output::{self, Align, Style, Table, verdict};
use super::report::{
    AdminPlanLine, AdminSummaryLine, FreedLine, JsonLine, JsonReport, MovingLine, Summary, SummaryAdvice, write_lines,
};
use crate::context::clock;
use crate::engine::{AdminStore, Confirmed};
use crate::host::{Host, HostAccess};
use crate::ops::admin::MoveEnd;
use crate::ops::admin::apply::{AppliedPlan, restore_command};
use crate::ops::admin::cluster_admin::{
    ClusterAdmin, find_plan, in_broker_paths, other_command, store_plan, subcommand_step,
};
use crate::ops::admin::commands::{client_options, krescue_command};
use crate::ops::admin::freed::{AppliedChange, FreedSample, FreedWatch};
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::leaders::next_step::after_apply;
use crate::ops::next_step::Proposal;
use crate::ops::offline::planning_options;
use crate::ops::{Context, ErrorCode, Exit, OpError};
use crate::plan::{AdminChange, AdminFolder, AdminPlan, AdminRequest, BrokerResult, DeletionTimes, NothingFreed};
use crate::present::admin::freeing::broker_remark;
use crate::present::admin::review::{headline, nothing_text};
use crate::present::admin::{self, ResultLine, kafka_instructions, wait_text};
use crate::present::command_line::short_hash;
use crate::present::next_step::{KEEP_LIMIT, RESTORE_LATER};
use crate::present::review::PlanReview;
use crate::present::text::{bytes, count, sentence};
use crate::present::{account, replicas};
use crate::route::next_step::{NextStep, StepKind};
use crate::terms::{Timestamp, shell};

/// The time between two polls of the freed space.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Makes and shows the plan of a request. With `--apply`, confirms and applies it.
pub(crate) fn run_request(
    context: &Context,
    live: &BlockingClient,
    request: &AdminRequest,
    answers: &ApplyArgs,
    json: bool,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    AdminRun::new(context, live, request.arguments(), answers, json, out).run(request)
}

/// One run of a command that changes the running cluster.
#[expect(clippy::struct_excessive_bools, reason = "independent options of the command")]
pub(crate) struct AdminRun<'a> {
    context: &'a Context,
    live: &'a BlockingClient,
    /// The arguments that make the plan again, without `--apply`.
    arguments: Vec<String>,
    answers: &'a ApplyArgs,
    json: bool,
    pub(crate) out: &'a mut dyn Write,
    /// Whether the change is meant to stay. Otherwise `krescue status` reminds of it until it is restored.
    pub(crate) is_lasting: bool,
    /// The request to plan again if its stored plan is stale. If the new plan would pass the gate, it is the next step.
    pub(crate) retried: Option<&'a AdminRequest>,
    /// The change, once it is applied.
    pub(crate) applied: Option<AppliedChange>,
}

impl<'a> AdminRun<'a> {
    pub(crate) fn new(
        context: &'a Context,
        live: &'a BlockingClient,
        arguments: Vec<String>,
        answers: &'a ApplyArgs,
        json: bool,
        out: &'a mut dyn Write,
    ) -> Self {
        Self { context, live, arguments, answers, json, out, is_lasting: false, retried: None, applied: None }
    }

    /// Applies the stored plan of `request` that `--yes HASH` names, or else makes and shows a new one.
    pub(crate) fn run(&mut self, request: &'a AdminRequest) -> Result<Exit, OpError> {
        if !request.is_task() && !matches!(request, AdminRequest::Several(_)) {
            self.retried = Some(request);
        }
        let is_requested = |plan: &AdminPlan| in_broker_paths(request).is_met_by(plan);
        if let Some(exit) = self.apply_stored(AdminFolder::of_request(request), is_requested)? {
            return Ok(exit);
        }
        let plan = self.live.run(self.admin().plan(request))?;
        self.show(&plan)
    }

    /// Applies the stored plan that `--yes HASH` names, or returns `None` without that option.
    ///
    /// Fails if `matches_command` rejects the plan.
    pub(crate) fn apply_stored(
        &mut self,
        folder: AdminFolder,
        matches_command: impl Fn(&AdminPlan) -> bool,
    ) -> Result<Option<Exit>, OpError> {
        let Some(prefix) = self.answers.stored() else {
            return Ok(None);
        };
        let plan = find_plan(self.context, folder, &prefix.0)?;
        if !matches_command(&plan) {
            return Err(other_command(self.context, &plan, &self.words()));
        }
        self.write_plan(&plan)?;
        self.apply(&plan, Confirmed::ByHash).map(Some)
    }

    /// Stores and shows a plan. With `--apply`, confirms and applies it.
    pub(crate) fn show(&mut self, plan: &AdminPlan) -> Result<Exit, OpError> {
        if let Some(text) = nothing_text(plan) {
            return self.end_without_review(plan, text);
        }
        store_plan(self.context, plan)?;
        self.write_plan(plan)?;
        if !self.answers.apply {
            let next = self.offer(plan)?;
            return self.finish(plan, Exit::Findings, &next, None, None);
        }
        if self.answers.yes_to_all {
            return self.apply(plan, Confirmed::YesToAll);
        }
        match self.confirm(plan) {
            Ok(()) => self.apply(plan, Confirmed::Typed),
            Err(error) => self.refuse(plan, error),
        }
    }

    /// Returns the arguments for a shell.
    fn words(&self) -> String {
        shell::join(&self.arguments)
    }

    fn admin(&self) -> ClusterAdmin<'a> {
        self.live.admin(self.context)
    }

    /// Prints `answer` and the notes of a plan that has nothing to review.
    fn end_without_review(&mut self, plan: &AdminPlan, answer: &str) -> Result<Exit, OpError> {
        for text in [answer].into_iter().chain(plan.notes().iter().map(String::as_str)) {
            if self.json {
                writeln!(output::stderr(), "{text}")?;
            } else {
                output::paragraph(self.out, 0, text)?;
            }
        }
        let exit = if plan.notes().is_empty() { Exit::Ok } else { Exit::Findings };
        self.finish(plan, exit, &NextStep::NOTHING, None, None)
    }

    /// Checks the plan's preconditions, and then asks the operator, who thus never confirms a plan that would be
    /// refused.
    fn confirm(&mut self, plan: &AdminPlan) -> Result<(), OpError> {
        self.live.run(self.admin().gate(plan, Some(&self.words())).pass(Confirmed::Typed))?;
        if !confirm::can_ask() {
            let command = self.apply_command(plan);
            return Err(OpError::usage("cannot ask for confirmation: the input is not a terminal")
                .code(ErrorCode::NoTerminal)
                .hint(format!("Apply the plan by its hash: {command}")));
        }
        self.out.flush()?;
        confirm::ask(&PlanReview::of_admin(plan), &self.context.host)
    }

    /// Reports why a plan was not applied. With `--json` the summary also names the next step, which for a stale plan
    /// is to make it again if a new one would pass the gate.
    fn refuse(&mut self, plan: &AdminPlan, error: OpError) -> Result<Exit, OpError> {
        if !self.json {
            return Err(error);
        }
        let is_stale = error.code == ErrorCode::PlanStale;
        let again = |request: &AdminRequest| self.live.run(self.admin().passing_plan(request));
        let next = if is_stale && self.retried.and_then(again).is_some() {
            subcommand_step(self.context, "make the plan again", &self.arguments, Some(error.code.name()))
        } else {
            Proposal::outside(&error).shown
        };
        let summary = Summary {
            plan: Some(plan.hash.clone()),
            stored: self.context.forbidden().is_none(),
            advice: SummaryAdvice::of(&next, Some(&plan.loss)),
            ..Summary::empty()
        };
        JsonReport::new(self.out).end_with_refusal(&error, None, summary)?;
        self.out.flush()?;
        let _ = error.write(&mut output::stderr());
        Ok(error.exit)
    }

    /// Applies a confirmed plan, and prints its result and the next step. The exit code is 3 if a part is left undone.
    fn apply(&mut self, plan: &AdminPlan, confirmed: Confirmed) -> Result<Exit, OpError> {
        let admin = self.admin();
        let words = self.words();
        // Write errors are ignored: the broker continues the move either way.
        let mut on_progress = |moving_left, moved_in_s| {
            let text = replicas::move_left(moving_left, moved_in_s);
            if self.json {
                let line = MovingLine { moving_left, moved_in_s, text };
                let _ = JsonReport::new(self.out).line(&JsonLine::Moving(line));
                let _ = self.out.flush();
            } else {
                output::note(format!("Copying: {text}"));
            }
        };
        let applied = match self.live.run(admin.apply(plan, confirmed, Some(&words), MoveEnd::Follow(&mut on_progress)))
        {
            Ok(applied) => applied,
            Err(error) => return self.fail(plan, error),
        };
        if !self.json {
            self.write_result(&applied)?;
        }
        let next = self.step_after(plan, &applied)?;
        let left = &applied.result.left;
        let (exit, cause) = if left.is_empty() { (Exit::Ok, None) } else { (Exit::Findings, Some(left.join("; "))) };
        self.applied = applied.change;
        self.finish(&AdminPlan { loss: applied.loss, ..plan.clone() }, exit, &next, cause, None)
    }

    /// Returns the step that follows an applied plan, and prints it unless the output is JSON.
    fn step_after(&mut self, plan: &AdminPlan, applied: &AppliedPlan) -> io::Result<NextStep> {
        let later = if self.is_lasting && self.mark_lasting(plan) { None } else { self.later_command(plan) };
        let out: &mut dyn Write = if self.json { &mut io::sink() } else { self.out };
        if let Some((keeps, command)) = later {
            output::next_command(out, if keeps { KEEP_LIMIT } else { RESTORE_LATER }, &command)?;
            // The step is marked as one for later, because a restore now would undo the change before it has had its
            // effect.
            return Ok(StepKind::SettleLater { keeps, command }.into());
        }
        let next = after_apply(self.context, &applied.reports);
        if let Some(text) = next.text() {
            output::next(out, text)?;
        }
        Ok(next)
    }

    /// Records that an applied change is meant to stay. Returns whether that has worked.
    fn mark_lasting(&self, plan: &AdminPlan) -> bool {
        let marked = self.context.state_dir().and_then(|dir| Ok(AdminStore::new(&dir.value).mark_lasting(plan)?));
        if let Err(error) = &marked {
            output::warn(format!("the change counts as temporary: {}", error.in_one_line()));
        }
        marked.is_ok()
    }

    /// Returns the command that ends a temporary change later, or `None` if no old values are saved. A limit by size is
    /// a lasting fix, so its command keeps it, and the flag is `true`. Any other change gets the command that restores
    /// it.
    fn later_command(&self, plan: &AdminPlan) -> Option<(bool, String)> {
        let parts = plan.parts();
        let command =
            |request: AdminRequest| request.command_line().apply().with(&planning_options(self.context)).to_string();
        let restore = match parts {
            [only] => restore_command(self.context, only)?,
            _ => command(AdminRequest::restoring(parts)?),
        };
        if parts.iter().all(AdminChange::limits_size)
            && let Some(keep) = AdminRequest::keeping(parts)
        {
            return Some((true, command(keep)));
        }
        Some((false, restore))
    }

    /// Reports an apply that was refused or has failed.
    fn fail(&mut self, plan: &AdminPlan, error: OpError) -> Result<Exit, OpError> {
        if error.exit == Exit::Refused {
            return self.refuse(plan, error);
        }
        let _ = error.write(&mut output::stderr());
        let next = Proposal::outside(&error).shown;
        self.finish(plan, error.exit, &next, Some(error.to_string()), Some(error.code))
    }

    fn write_plan(&mut self, plan: &AdminPlan) -> Result<(), OpError> {
        if self.json {
            let line = AdminPlanLine::of(plan, &client_options(self.context, &self.live.client));
            return Ok(JsonReport::new(self.out).line(&JsonLine::AdminPlan(Box::new(line)))?);
        }
        let name = output::heading(format!("Plan {}:", short_hash(&plan.hash)));
        verdict::write_styled(self.out, Style::Heading, format!("{name} {}", headline(plan)))?;
        writeln!(self.out)?;
        write_lines(self.out, &PlanReview::of_admin(plan).rows(output::verbose()))?;
        writeln!(self.out)?;
        // With `--yes HASH`, the operator has seen these commands before.
        if self.answers.stored().is_none() {
            self.write_other_commands(plan)?;
        }
        Ok(())
    }

    /// Writes the command that previews the plan, and the one for Kafka's own tools, if the plan has them.
    fn write_other_commands(&mut self, plan: &AdminPlan) -> io::Result<()> {
        let Some(change) = plan.single_change() else {
            return Ok(());
        };
        if let Some(what_if) = admin::what_if_command(change) {
            writeln!(self.out, "To preview each segment, on a broker's host:")?;
            writeln!(self.out, "  {}", output::command(what_if.with(&planning_options(self.context))))?;
        }
        let (command, input) = kafka_instructions(change, &client_options(self.context, &self.live.client));
        writeln!(self.out, "The same change with Kafka's own tools:")?;
        writeln!(self.out, "  {}", output::dim(command))?;
        if let Some(text) = input {
            output::paragraph(self.out, 2, text)?;
        }
        writeln!(self.out)
    }

    /// Returns the step that applies the plan, or the reason why the gate would refuse it. Prints that unless the
    /// output is JSON.
    fn offer(&mut self, plan: &AdminPlan) -> io::Result<NextStep> {
        let checked = self.live.run(self.admin().gate(plan, Some(&self.words())).check(Confirmed::ByHash));
        let command = self.apply_command(plan);
        let out: &mut dyn Write = if self.json { &mut io::sink() } else { self.out };
        match checked {
            Ok(()) if plan.changes_nothing() => {
                writeln!(out, "There is nothing to apply: the cluster is in this state already.")?;
                Ok(NextStep::NOTHING)
            }
            Ok(()) => {
                output::next_command(out, "Nothing was changed. To apply the plan:", command)?;
                Ok(subcommand_step(self.context, "apply this plan", &self.arguments, None))
            }
            Err(refusal) => {
                let label = output::warning("This plan cannot be applied:");
                verdict::write_styled(out, Style::Warning, format!("{label} {}.", refusal.in_one_line()))?;
                refusal.hints.iter().try_for_each(|hint| output::next(out, hint))?;
                Ok(Proposal::outside(&refusal).shown)
            }
        }
    }

    fn apply_command(&self, plan: &AdminPlan) -> String {
        let arguments = format!("{} --apply --yes {}", self.words(), short_hash(&plan.hash));
        krescue_command(self.context, &arguments)
    }

    fn write_result(&mut self, applied: &AppliedPlan) -> io::Result<()> {
        let done = &applied.result;
        let loss = &applied.loss;
        verdict::withdraw();
        if done.left.is_empty() {
            verdict::write(self.out, Style::Good, "Applied.")?;
        } else {
            verdict::write(self.out, Style::Warning, "Not finished.")?;
        }
        for line in done.left.iter().map(String::as_str).chain(done.lines.iter().map(ResultLine::text)) {
            output::paragraph(self.out, 2, sentence(line))?;
        }
        output::paragraph(self.out, 2, account::result_text(loss))?;
        for line in account::offline_lines(loss) {
            output::paragraph(self.out, 2, output::warning(line.text))?;
        }
        Ok(())
    }

    fn finish(
        &mut self,
        plan: &AdminPlan,
        exit: Exit,
        next: &NextStep,
        cause: Option<String>,
        code: Option<ErrorCode>,
    ) -> Result<Exit, OpError> {
        if self.json {
            let line = AdminSummaryLine {
                plan: plan.hash.clone(),
                class: plan.class(),
                exit: exit.code(),
                error_code: code.map(ErrorCode::name),
                cause,
                advice: SummaryAdvice::of(next, Some(&plan.loss)),
            };
            JsonReport::new(self.out).line(&JsonLine::AdminSummary(Box::new(line)))?;
        }
        Ok(exit)
    }
}

/// The report of the space that one applied change has freed.
pub(super) struct FreedReport<'a> {
    pub(super) context: &'a Context,
    pub(super) live: &'a BlockingClient,
    pub(super) watch: &'a FreedWatch,
    pub(super) json: bool,
}

impl FreedReport<'_> {
    /// Writes the freed space, and then why the other segments remain.
    ///
    /// With a `timeout`, polls until every broker has freed the expected space or must have run its retention check.
    pub(super) fn write(&self, timeout: Option<Duration>, out: &mut dyn Write) -> Result<(), OpError> {
        let is_final = if let Some(timeout) = timeout {
            self.wait(timeout, out)?
        } else {
            let freed = self.sample(&mut DeletionTimes::default());
            self.write_sample(&freed, out)?;
            !freed.so_far.brokers.is_empty()
        };
        if is_final && !self.json {
            let Self { context, live, watch, .. } = *self;
            let local = Host::find(context, HostAccess::FILES).ok();
            let reasons =
                live.run(watch.why_segments_remain(context, &live.client, live.host.as_ref(), local.as_ref()))?;
            writeln!(out, "\n{}", output::heading("Remaining segments"))?;
            for reason in reasons {
                output::paragraph(out, 2, reason)?;
            }
        }
        Ok(())
    }

    /// Writes each sample that differs from the last one. Returns whether the deletion finished in time.
    fn wait(&self, timeout: Duration, out: &mut dyn Write) -> Result<bool, OpError> {
        let start = Instant::now();
        let mut reported: Option<Vec<BrokerResult>> = None;
        let mut times = DeletionTimes::default();
        loop {
            let freed = self.sample(&mut times);
            if reported.as_ref() != Some(&freed.brokers) {
                self.write_sample(&freed, out)?;
                out.flush()?;
            }
            if freed.is_over() {
                return Ok(true);
            }
            reported = Some(freed.brokers);
            if start.elapsed() + POLL_INTERVAL >= timeout {
                if !self.json {
                    writeln!(out, "Stopped waiting. The brokers may still delete more.")?;
                }
                return Ok(false);
            }
            self.live.run(async { tokio::time::sleep(POLL_INTERVAL).await });
        }
    }

    fn sample(&self, times: &mut DeletionTimes) -> FreedSample {
        self.live.run(self.watch.sample(&self.live.client, times))
    }

    fn write_sample(&self, freed: &FreedSample, out: &mut dyn Write) -> Result<(), OpError> {
        if !self.json {
            return write_freed_table(freed, self.watch.waits_for_cleaner, out);
        }
        for broker in &freed.brokers {
            JsonReport::new(out).line(&JsonLine::Freed(FreedLine {
                topic: self.watch.topic.clone(),
                broker: broker.broker,
                before_bytes: broker.before.unwrap_or(0),
                bytes: broker.now,
                freed_bytes: broker.freed,
                promised_bytes: freed.so_far.promised,
                freed_records: broker.records.unwrap_or(0),
                pending_bytes: broker.pending.map_or(0, |pending| pending.bytes),
                pending_until: broker.pending.and_then(|pending| pending.until).map(Timestamp::rfc3339),
                reason: broker.reason,
            }))?;
        }
        Ok(())
    }
}

fn write_freed_table(sample: &FreedSample, waits_for_cleaner: bool, out: &mut dyn Write) -> Result<(), OpError> {
    let freed = &sample.so_far;
    let expected = freed.promised.map_or_default(|size| format!(" (expected: at most {} on each broker)", bytes(size)));
    writeln!(out, "\n{}{expected}", output::heading("Freed so far"))?;
    let headings = ["BROKER", "FREED", "BEFORE", "NOW", "RECORDS DELETED"];
    let mut table = Table::new(&headings.map(|name| (name, Align::Right))).indented(2);
    let known = |text: Option<String>| text.unwrap_or_else(|| "unknown".to_owned());
    for broker in &sample.brokers {
        let cell = |text: Option<String>| match broker.reason {
            Some(NothingFreed::NoReplica) => "-".to_owned(),
            _ => known(text),
        };
        table.row(vec![
            broker.broker.to_string(),
            known(broker.freed.map(bytes)),
            cell(broker.before.map(bytes)),
            cell(broker.now.map(bytes)),
            cell(broker.records.map(count)),
        ]);
    }
    table.write(out)?;
    for broker in &sample.brokers {
        if let Some(remark) = broker_remark(broker) {
            output::paragraph(out, 2, format!("Broker {}: {remark}.", broker.broker))?;
        }
    }
    let next_check = wait_text(freed, waits_for_cleaner, clock::now());
    Ok(output::paragraph(out, 2, sentence(&next_check))?)
}
