//! Runs every command that changes the running cluster: it shows the plan, asks, applies it and reports the result.
//! [`FreedReport`] then shows how much space a change has freed on the brokers.
//!
//! The *gate* checks a plan's preconditions. The *next step* is the command or advice that ends the output.

use std::io::{self, Write};
use std::time::{Duration, Instant};

use super::args::ApplyArgs;
use super::confirm;
use super::output::{self, Align, Style, Table, verdict};
use super::report::{
    AdminPlanLine, AdminSummaryLine, FreedLine, JsonLine, JsonReport, MovingLine, RunSummary, SummaryAdvice,
    write_plan_lines,
};
use crate::context::clock;
use crate::engine::{AdminStore, Confirmed};
use crate::host::{Host, HostAccess};
use crate::ops::admin::MoveWait;
use crate::ops::admin::apply::{AppliedPlan, restore_command};
use crate::ops::admin::cluster_admin::{
    ClusterAdmin, find_plan, in_broker_paths, other_command_error, store_plan, subcommand_step,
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

const FREED_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Makes and shows the plan of a request. With `--apply`, confirms and applies it.
pub(crate) fn run_admin_request(
    context: &Context,
    cluster: &BlockingClient,
    request: &AdminRequest,
    apply_args: &ApplyArgs,
    json: bool,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    AdminRun::new(context, cluster, request.arguments(), apply_args, json, out).run(request)
}

/// One run of a command that changes the running cluster.
#[expect(clippy::struct_excessive_bools, reason = "independent options of the command")]
pub(crate) struct AdminRun<'a> {
    context: &'a Context,
    cluster: &'a BlockingClient,
    /// The arguments that make the plan again, without `--apply`.
    arguments: Vec<String>,
    apply_args: &'a ApplyArgs,
    json: bool,
    pub(crate) out: &'a mut dyn Write,
    /// Whether the change is meant to stay. Otherwise it is *temporary*: `krescue status` lists it until it is undone.
    pub(crate) is_lasting: bool,
    /// The request to plan again if its stored plan is stale. If the new plan would pass the gate, it is the next step.
    pub(crate) request_to_replan: Option<&'a AdminRequest>,
    /// Set by an apply, so that the caller can wait for the space that the change frees.
    pub(crate) applied_change: Option<AppliedChange>,
}

/// A command that ends a temporary change once the emergency is over.
struct LaterCommand {
    command: String,
    /// Whether the command makes a temporary change lasting. Otherwise it restores the old value.
    keeps: bool,
}

impl<'a> AdminRun<'a> {
    pub(crate) fn new(
        context: &'a Context,
        cluster: &'a BlockingClient,
        arguments: Vec<String>,
        apply_args: &'a ApplyArgs,
        json: bool,
        out: &'a mut dyn Write,
    ) -> Self {
        Self {
            context,
            cluster,
            arguments,
            apply_args,
            json,
            out,
            is_lasting: false,
            request_to_replan: None,
            applied_change: None,
        }
    }

    /// Applies the stored plan of `request` that `--yes HASH` names, or else makes and shows a new one.
    pub(crate) fn run(&mut self, request: &'a AdminRequest) -> Result<Exit, OpError> {
        // Not planned again if stale: a task (an election, a group reset or the like), or several changes at once.
        let is_single_change = !request.is_task() && !matches!(request, AdminRequest::Several(_));
        if is_single_change {
            self.request_to_replan = Some(request);
        }
        // A plan has each log dir under the path that the broker's container sees, so the request is translated.
        let is_requested = |plan: &AdminPlan| in_broker_paths(request).is_met_by(plan);
        if let Some(exit) = self.apply_stored(AdminFolder::of_request(request), is_requested)? {
            return Ok(exit);
        }
        let plan = self.cluster.block_on(self.admin().plan(request))?;
        self.show_or_apply(&plan)
    }

    /// Applies the stored plan that `--yes HASH` names, or returns `None` without that option.
    ///
    /// Fails if `matches_command` rejects the plan.
    pub(crate) fn apply_stored(
        &mut self,
        folder: AdminFolder,
        matches_command: impl Fn(&AdminPlan) -> bool,
    ) -> Result<Option<Exit>, OpError> {
        let Some(prefix) = self.apply_args.stored_plan_hash() else {
            return Ok(None);
        };
        let plan = find_plan(self.context, folder, &prefix.0)?;
        if !matches_command(&plan) {
            return Err(other_command_error(self.context, &plan, &self.quoted_arguments()));
        }
        self.write_plan(&plan)?;
        self.apply(&plan, Confirmed::ByHash).map(Some)
    }

    /// Stores and shows a plan. With `--apply`, confirms and applies it. A plan that is only shown gives exit code 3.
    pub(crate) fn show_or_apply(&mut self, plan: &AdminPlan) -> Result<Exit, OpError> {
        if let Some(text) = nothing_text(plan) {
            return self.end_without_review(plan, text);
        }
        store_plan(self.context, plan)?;
        self.write_plan(plan)?;
        if !self.apply_args.apply {
            let next = self.suggest_apply(plan)?;
            return self.end_with_summary(plan, Exit::Findings, &next, None, None);
        }
        if self.apply_args.yes_to_all {
            return self.apply(plan, Confirmed::YesToAll);
        }
        match self.confirm(plan) {
            Ok(()) => self.apply(plan, Confirmed::Typed),
            Err(error) => self.report_refusal(plan, error),
        }
    }

    fn quoted_arguments(&self) -> String {
        shell::join(&self.arguments)
    }

    fn admin(&self) -> ClusterAdmin<'a> {
        self.cluster.admin(self.context)
    }

    /// Prints `answer`, which says why there is nothing to change, and the plan's notes. A note gives exit code 3.
    fn end_without_review(&mut self, plan: &AdminPlan, answer: &str) -> Result<Exit, OpError> {
        for text in [answer].into_iter().chain(plan.notes().iter().map(String::as_str)) {
            if self.json {
                writeln!(output::stderr(), "{text}")?;
            } else {
                output::paragraph(self.out, 0, text)?;
            }
        }
        let exit = if plan.notes().is_empty() { Exit::Ok } else { Exit::Findings };
        self.end_with_summary(plan, exit, &NextStep::NOTHING, None, None)
    }

    /// Passes the gate and then asks the operator, who thus never confirms a plan that would be refused.
    fn confirm(&mut self, plan: &AdminPlan) -> Result<(), OpError> {
        self.cluster
            .block_on(self.admin().gate(plan, Some(&self.quoted_arguments())).check_for_apply(Confirmed::Typed))?;
        if !confirm::can_ask() {
            let command = self.apply_command(plan);
            return Err(OpError::usage("cannot ask for confirmation: the input is not a terminal")
                .code(ErrorCode::NoTerminal)
                .hint(format!("Apply the plan by its hash: {command}")));
        }
        self.out.flush()?;
        confirm::ask_to_apply(&PlanReview::of_admin(plan), &self.context.host_name)
    }

    /// Reports why a plan was not applied. With `--json` the summary also names the next step, which for a stale plan
    /// is to make it again if a new one would pass the gate.
    fn report_refusal(&mut self, plan: &AdminPlan, error: OpError) -> Result<Exit, OpError> {
        if !self.json {
            return Err(error);
        }
        let is_stale = error.code == ErrorCode::PlanStale;
        let new_plan_passes =
            |request: &AdminRequest| self.cluster.block_on(self.admin().passing_plan(request)).is_some();
        let next = if is_stale && self.request_to_replan.is_some_and(new_plan_passes) {
            subcommand_step(self.context, "make the plan again", &self.arguments, Some(error.code.name()))
        } else {
            Proposal::from_error(&error).next_step
        };
        let summary = RunSummary {
            plan_hash: Some(plan.hash.clone()),
            is_stored: self.context.read_only_reason().is_none(),
            advice: SummaryAdvice::from_step(&next, Some(&plan.loss)),
            ..RunSummary::empty()
        };
        JsonReport::new(self.out).end_with_refusal(&error, None, summary)?;
        self.out.flush()?;
        let _ = error.write(&mut output::stderr());
        Ok(error.exit)
    }

    /// Applies a confirmed plan, and prints its result and the next step. The exit code is 3 if a part is unfinished.
    fn apply(&mut self, plan: &AdminPlan, confirmed: Confirmed) -> Result<Exit, OpError> {
        let admin = self.admin();
        let arguments = self.quoted_arguments();
        // Write errors are ignored: the broker continues the move either way.
        let mut on_progress = |moving_left, moved_in_s| {
            let text = replicas::move_left_text(moving_left, moved_in_s);
            if self.json {
                let line = MovingLine { moving_left, moved_in_s, text };
                let _ = JsonReport::new(self.out).write_line(&JsonLine::Moving(line));
                let _ = self.out.flush();
            } else {
                output::note(format!("Copying: {text}"));
            }
        };
        let applying = admin.apply(plan, confirmed, Some(&arguments), MoveWait::UntilDone(&mut on_progress));
        let applied = match self.cluster.block_on(applying) {
            Ok(applied) => applied,
            Err(error) => return self.report_failure(plan, error),
        };
        if !self.json {
            self.write_result(&applied)?;
        }
        let next = self.write_step_after_apply(plan, &applied)?;
        let unfinished = &applied.result.unfinished;
        let exit = if unfinished.is_empty() { Exit::Ok } else { Exit::Findings };
        let cause = (!unfinished.is_empty()).then(|| unfinished.join("; "));
        self.applied_change = applied.change;
        self.end_with_summary(&AdminPlan { loss: applied.loss, ..plan.clone() }, exit, &next, cause, None)
    }

    /// Returns the step that follows an applied plan, and prints it unless the output is JSON.
    fn write_step_after_apply(&mut self, plan: &AdminPlan, applied: &AppliedPlan) -> io::Result<NextStep> {
        let later = if self.is_lasting && self.mark_lasting(plan) { None } else { self.later_command(plan) };
        let out: &mut dyn Write = if self.json { &mut io::sink() } else { self.out };
        if let Some(LaterCommand { command, keeps }) = later {
            output::next_command(out, if keeps { KEEP_LIMIT } else { RESTORE_LATER }, &command)?;
            // The step is for later, because a restore now would undo the change before it has had its effect.
            return Ok(StepKind::KeepOrRestoreLater { keeps, command }.into());
        }
        let next = after_apply(self.context, &applied.reports);
        if let Some(text) = next.text() {
            output::next_advice(out, text)?;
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

    /// Returns the command that ends a temporary change later, or `None` if no old values are saved.
    fn later_command(&self, plan: &AdminPlan) -> Option<LaterCommand> {
        let parts = plan.parts();
        let command =
            |request: AdminRequest| request.command_line().apply().with(&planning_options(self.context)).to_string();
        let restore = match parts {
            [only] => restore_command(self.context, only)?,
            _ => command(AdminRequest::restoring(parts)?),
        };
        // A limit by size keeps the disk from filling again, so it is better kept than restored.
        if parts.iter().all(AdminChange::limits_size)
            && let Some(keep) = AdminRequest::keeping(parts)
        {
            return Some(LaterCommand { command: command(keep), keeps: true });
        }
        Some(LaterCommand { command: restore, keeps: false })
    }

    /// Reports an apply that was refused or has failed, and returns its exit code.
    fn report_failure(&mut self, plan: &AdminPlan, error: OpError) -> Result<Exit, OpError> {
        if error.exit == Exit::Refused {
            return self.report_refusal(plan, error);
        }
        let _ = error.write(&mut output::stderr());
        let next = Proposal::from_error(&error).next_step;
        self.end_with_summary(plan, error.exit, &next, Some(error.to_string()), Some(error.code))
    }

    fn write_plan(&mut self, plan: &AdminPlan) -> Result<(), OpError> {
        if self.json {
            let line = AdminPlanLine::of(plan, &client_options(self.context, &self.cluster.client));
            return Ok(JsonReport::new(self.out).write_line(&JsonLine::AdminPlan(Box::new(line)))?);
        }
        let name = output::heading(format!("Plan {}:", short_hash(&plan.hash)));
        verdict::write_styled(self.out, Style::Heading, format!("{name} {}", headline(plan)))?;
        writeln!(self.out)?;
        write_plan_lines(self.out, &PlanReview::of_admin(plan).rows(output::verbose()))?;
        writeln!(self.out)?;
        // With `--yes HASH`, the operator has seen these commands before.
        if self.apply_args.stored_plan_hash().is_none() {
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
        let (command, input) = kafka_instructions(change, &client_options(self.context, &self.cluster.client));
        writeln!(self.out, "The same change with Kafka's own tools:")?;
        writeln!(self.out, "  {}", output::dim(command))?;
        if let Some(text) = input {
            output::paragraph(self.out, 2, text)?;
        }
        writeln!(self.out)
    }

    /// Returns the step that applies the plan, or the gate's objection to it. Prints that unless the output is JSON.
    fn suggest_apply(&mut self, plan: &AdminPlan) -> io::Result<NextStep> {
        let checked =
            self.cluster.block_on(self.admin().gate(plan, Some(&self.quoted_arguments())).check(Confirmed::ByHash));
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
                refusal.hints.iter().try_for_each(|hint| output::next_advice(out, hint))?;
                Ok(Proposal::from_error(&refusal).next_step)
            }
        }
    }

    fn apply_command(&self, plan: &AdminPlan) -> String {
        let arguments = format!("{} --apply --yes {}", self.quoted_arguments(), short_hash(&plan.hash));
        krescue_command(self.context, &arguments)
    }

    fn write_result(&mut self, applied: &AppliedPlan) -> io::Result<()> {
        let result = &applied.result;
        // The plan's headline is outdated, so it must not be repeated at the end of a long output.
        verdict::cancel_repeat();
        if result.unfinished.is_empty() {
            verdict::write(self.out, Style::Good, "Applied.")?;
        } else {
            verdict::write(self.out, Style::Warning, "Not finished.")?;
        }
        for line in result.unfinished.iter().map(String::as_str).chain(result.lines.iter().map(ResultLine::text)) {
            output::paragraph(self.out, 2, sentence(line))?;
        }
        output::paragraph(self.out, 2, account::result_text(&applied.loss))?;
        for line in account::offline_replica_lines(&applied.loss) {
            output::paragraph(self.out, 2, output::warning(line.text))?;
        }
        Ok(())
    }

    /// With `--json`, prints the last line, where `cause` and `code` describe a failure. Returns `exit`.
    fn end_with_summary(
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
                advice: SummaryAdvice::from_step(next, Some(&plan.loss)),
            };
            JsonReport::new(self.out).write_line(&JsonLine::AdminSummary(Box::new(line)))?;
        }
        Ok(exit)
    }
}

/// The report of the space that one applied change has freed.
pub(super) struct FreedReport<'a> {
    pub(super) context: &'a Context,
    pub(super) cluster: &'a BlockingClient,
    pub(super) watch: &'a FreedWatch,
    pub(super) json: bool,
}

impl FreedReport<'_> {
    /// Writes the freed space, and then why the other segments remain.
    ///
    /// With a `timeout`, polls until every broker has freed the expected space or must have run its retention check.
    pub(super) fn write(&self, timeout: Option<Duration>, out: &mut dyn Write) -> Result<(), OpError> {
        let can_explain_rest = if let Some(timeout) = timeout {
            self.write_until_finished(timeout, out)?
        } else {
            let sample = self.sample(&mut DeletionTimes::default());
            self.write_sample(&sample, out)?;
            // There are segments to explain only if a broker was measured.
            !sample.progress.brokers.is_empty()
        };
        if can_explain_rest && !self.json {
            let Self { context, cluster, watch, .. } = *self;
            // The reasons come from this host's segment files. Without those, the text says how to ask on another host.
            let local_host = Host::find(context, HostAccess::FILES).ok();
            let reasons = cluster.block_on(watch.why_segments_remain(
                context,
                &cluster.client,
                cluster.local_broker.as_ref(),
                local_host.as_ref(),
            ))?;
            writeln!(out, "\n{}", output::heading("Remaining segments"))?;
            for reason in reasons {
                output::paragraph(out, 2, reason)?;
            }
        }
        Ok(())
    }

    /// Writes each sample that differs from the last one. Returns whether the deletion finished in time.
    fn write_until_finished(&self, timeout: Duration, out: &mut dyn Write) -> Result<bool, OpError> {
        let start = Instant::now();
        let mut last_written: Option<Vec<BrokerResult>> = None;
        let mut times = DeletionTimes::default();
        loop {
            let sample = self.sample(&mut times);
            if last_written.as_ref() != Some(&sample.brokers) {
                self.write_sample(&sample, out)?;
                out.flush()?;
            }
            if sample.is_over() {
                return Ok(true);
            }
            last_written = Some(sample.brokers);
            if start.elapsed() + FREED_POLL_INTERVAL >= timeout {
                if !self.json {
                    writeln!(out, "Stopped waiting. The brokers may still delete more.")?;
                }
                return Ok(false);
            }
            self.cluster.block_on(async { tokio::time::sleep(FREED_POLL_INTERVAL).await });
        }
    }

    fn sample(&self, times: &mut DeletionTimes) -> FreedSample {
        self.cluster.block_on(self.watch.sample(&self.cluster.client, times))
    }

    fn write_sample(&self, sample: &FreedSample, out: &mut dyn Write) -> Result<(), OpError> {
        if !self.json {
            return write_freed_table(sample, self.watch.waits_for_cleaner, out);
        }
        for broker in &sample.brokers {
            JsonReport::new(out).write_line(&JsonLine::Freed(FreedLine {
                topic: self.watch.topic.clone(),
                broker: broker.broker,
                before_bytes: broker.before.unwrap_or(0),
                bytes: broker.now,
                freed_bytes: broker.freed,
                promised_bytes: sample.progress.promised,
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
    let freed = &sample.progress;
    let expected = freed.promised.map_or_default(|size| format!(" (expected: at most {} on each broker)", bytes(size)));
    writeln!(out, "\n{}{expected}", output::heading("Freed so far"))?;
    let headings = ["BROKER", "FREED", "BEFORE", "NOW", "RECORDS DELETED"];
    let mut table = Table::new(&headings.map(|name| (name, Align::Right))).indented(2);
    let or_unknown = |text: Option<String>| text.unwrap_or_else(|| "unknown".to_owned());
    for broker in &sample.brokers {
        let replica_cell = |text: Option<String>| match broker.reason {
            Some(NothingFreed::NoReplica) => "-".to_owned(),
            _ => or_unknown(text),
        };
        table.row(vec![
            broker.broker.to_string(),
            or_unknown(broker.freed.map(bytes)),
            replica_cell(broker.before.map(bytes)),
            replica_cell(broker.now.map(bytes)),
            replica_cell(broker.records.map(count)),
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
