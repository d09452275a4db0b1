//! The flow of every command that changes the running cluster: show the plan, confirm it, apply it, report the result.

use std::io::{self, Write};

use super::args::Answers;
use super::confirm;
use super::output::{self, Style, verdict};
use super::report::{AdminPlanLine, Advice, JsonReport, Line, LiveSummaryLine, MovingLine, Summary, write_lines};
use crate::check::step::{ClusterStep, NextStep};
use crate::engine::{Confirmed, LiveStore};
use crate::ops::admin::MoveEnd;
use crate::ops::admin::apply::{AppliedPlan, restore_command};
use crate::ops::admin::freed::AppliedChange;
use crate::ops::admin::next_step::step;
use crate::ops::admin::route::{Route, find_plan, in_broker_paths, other_command, store_plan};
use crate::ops::admin::workflow::{client_options, krescue_command};
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::leaders::next_step::after_apply;
use crate::ops::next_step::Proposal;
use crate::ops::offline::planning_options;
use crate::ops::{Context, ErrorCode, Exit, OpError};
use crate::plan::{AdminPlan, AdminRequest, ChangeRequest, ClusterRequest, LivePlan, PlanFormat};
use crate::present::admin::ResultLine;
use crate::present::admin::report::kafka_instructions;
use crate::present::admin::review::{headline, nothing_text};
use crate::present::command_line::short_hash;
use crate::present::next_step::{KEEP_LIMIT, RESTORE_LATER};
use crate::present::review::PlanReview;
use crate::present::text::sentence;
use crate::present::{account, admin, replicas};
use crate::terms::shell;

/// The result of [`run_request`].
pub(crate) struct RequestOutcome {
    pub(crate) exit: Exit,
    /// The change, if it was applied.
    pub(crate) applied: Option<AppliedChange>,
}

/// Makes and shows the plan of a request. With `--apply`, confirms and applies it.
pub(crate) fn run_request(
    context: &Context,
    live: &BlockingClient,
    request: impl Into<ChangeRequest>,
    answers: &Answers,
    json: bool,
    out: &mut dyn Write,
) -> Result<RequestOutcome, OpError> {
    run(context, live, &request.into(), Permanence::Temporary, answers, json, out)
}

/// Works like [`run_request`], for topic settings that are meant to stay.
pub(crate) fn run_lasting_request(
    context: &Context,
    live: &BlockingClient,
    request: &ChangeRequest,
    answers: &Answers,
    json: bool,
    out: &mut dyn Write,
) -> Result<RequestOutcome, OpError> {
    run(context, live, request, Permanence::Lasting, answers, json, out)
}

fn run(
    context: &Context,
    live: &BlockingClient,
    request: &ChangeRequest,
    permanence: Permanence,
    answers: &Answers,
    json: bool,
    out: &mut dyn Write,
) -> Result<RequestOutcome, OpError> {
    let mut run = AdminRun {
        permanence,
        context,
        live,
        answers,
        json,
        arguments: request.command_line().lasting(permanence == Permanence::Lasting).arguments(),
        request: match request {
            ChangeRequest::Live(request) => Some(request),
            ChangeRequest::Cluster(_) | ChangeRequest::Topics(_) => None,
        },
        out,
        applied: None,
    };
    let exit = match run.apply_stored(request.format(), |plan| in_broker_paths(request).is_met_by(plan))? {
        Some(exit) => exit,
        None => run.show(&live.run(live.route(context).plan(request))?)?,
    };
    Ok(RequestOutcome { exit, applied: run.applied })
}

/// Whether the verdict reminds of a change until it is restored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Permanence {
    Temporary,
    Lasting,
}

/// One run of a command that changes the running cluster.
pub(crate) struct AdminRun<'a> {
    pub(crate) context: &'a Context,
    pub(crate) live: &'a BlockingClient,
    pub(crate) answers: &'a Answers,
    pub(crate) json: bool,
    pub(crate) permanence: Permanence,
    /// The arguments that make the plan again, without `--apply`.
    pub(crate) arguments: Vec<String>,
    /// The request that is tried again if its plan is stale, to offer it as the next step.
    pub(crate) request: Option<&'a AdminRequest>,
    pub(crate) out: &'a mut dyn Write,
    /// The change, once it is applied.
    pub(crate) applied: Option<AppliedChange>,
}

impl<'a> AdminRun<'a> {
    /// Applies the stored plan that `--yes HASH` names, or returns `None` without that option.
    ///
    /// Fails if `matches_command` rejects the plan.
    pub(crate) fn apply_stored(
        &mut self,
        format: PlanFormat,
        matches_command: impl Fn(&AdminPlan) -> bool,
    ) -> Result<Option<Exit>, OpError> {
        let Some(prefix) = self.answers.stored() else {
            return Ok(None);
        };
        let plan = find_plan(self.context, format, &prefix.0)?;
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

    fn route(&self) -> Route<'a> {
        self.live.route(self.context)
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

    /// Asks the gate, and then the operator.
    fn confirm(&mut self, plan: &AdminPlan) -> Result<(), OpError> {
        self.live.run(self.route().gate(plan, Some(&self.words())).pass(Confirmed::Typed))?;
        if !confirm::can_ask() {
            let command = self.apply_command(plan);
            return Err(OpError::usage("cannot ask for confirmation: the input is not a terminal")
                .code(ErrorCode::NoTerminal)
                .hint(format!("Apply the plan by its hash: {command}")));
        }
        self.out.flush()?;
        confirm::ask(&PlanReview::of_admin(plan), &self.context.host)
    }

    /// Reports why a plan was not applied, with the step that leads on from it.
    fn refuse(&mut self, plan: &AdminPlan, error: OpError) -> Result<Exit, OpError> {
        if !self.json {
            return Err(error);
        }
        let is_stale = error.code == ErrorCode::PlanStale;
        let again = |request: &AdminRequest| self.live.run(self.route().passing_plan(request.clone().into()));
        let next = if is_stale && self.request.and_then(again).is_some() {
            let code = Some(error.code.name());
            step(self.context, "make the plan again", &self.arguments, code)
        } else {
            Proposal::outside(&error).shown
        };
        let summary = Summary {
            plan: Some(plan.hash.clone()),
            stored: self.context.forbidden().is_none(),
            advice: Advice::of(&next, Some(&plan.loss)),
            ..Summary::empty()
        };
        JsonReport::new(self.out).end_with_refusal(&error, None, summary)?;
        self.out.flush()?;
        let _ = error.write(&mut output::stderr());
        Ok(error.exit)
    }

    fn apply(&mut self, plan: &AdminPlan, confirmed: Confirmed) -> Result<Exit, OpError> {
        let route = self.route();
        let words = self.words();
        // Write errors are ignored: the broker continues the move either way.
        let mut on_progress = |moving_left, moved_in_s| {
            let text = replicas::move_left(moving_left, moved_in_s);
            if self.json {
                let line = MovingLine { moving_left, moved_in_s, text };
                let _ = JsonReport::new(self.out).line(&Line::Moving(line));
                let _ = self.out.flush();
            } else {
                let _ = writeln!(output::stderr(), "Copying: {text}");
            }
        };
        let applied = match self.live.run(route.apply(plan, confirmed, Some(&words), MoveEnd::Follow(&mut on_progress)))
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

    /// Returns the step that follows an applied plan. Text output gets the same.
    fn step_after(&mut self, plan: &AdminPlan, applied: &AppliedPlan) -> io::Result<NextStep> {
        let later = if self.permanence == Permanence::Lasting && self.mark_lasting(plan) {
            None
        } else {
            self.later_command(plan)
        };
        let out: &mut dyn Write = if self.json { &mut io::sink() } else { self.out };
        if let Some((keeps, command)) = later {
            output::next_command(out, if keeps { KEEP_LIMIT } else { RESTORE_LATER }, &command)?;
            // A restore is no command to run now: it would undo the change before that has had its effect.
            return Ok(ClusterStep::SettleLater { keeps, command }.into());
        }
        let next = after_apply(self.context, &applied.reports);
        if let Some(text) = next.text() {
            output::next(out, text)?;
        }
        Ok(next)
    }

    /// Records that an applied change is meant to stay. Returns whether that has worked.
    fn mark_lasting(&self, plan: &AdminPlan) -> bool {
        let marked = self.context.state_dir().and_then(|dir| {
            let store = LiveStore::new(&dir.value);
            Ok(plan.parts().iter().try_for_each(|part| store.mark_lasting(&part.hash()))?)
        });
        if let Err(error) = &marked {
            output::warn(format!("the change counts as temporary: {}", error.in_one_line()));
        }
        marked.is_ok()
    }

    /// Returns whether a change whose old values are saved should be kept, and the command that keeps or restores it.
    fn later_command(&self, plan: &AdminPlan) -> Option<(bool, String)> {
        let parts = plan.parts();
        let restore = match parts {
            [only] => restore_command(self.context, only)?,
            _ => ChangeRequest::restoring(parts)?
                .command_line()
                .apply()
                .with(&planning_options(self.context))
                .to_string(),
        };
        if parts.iter().all(LivePlan::limits_size)
            && let Some(keep) = ClusterRequest::keeping(parts)
        {
            return Some((true, keep.command_line().apply().with(&planning_options(self.context)).to_string()));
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
        let cause = Some(error.to_string());
        self.finish(plan, error.exit, &next, cause, Some(error.code))
    }

    fn write_plan(&mut self, plan: &AdminPlan) -> Result<(), OpError> {
        if self.json {
            let line = AdminPlanLine::of(
                plan,
                self.route().kafka_command(plan),
                &client_options(self.context, &self.live.client),
            );
            return Ok(JsonReport::new(self.out).line(&Line::AdminPlan(Box::new(line)))?);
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
        let Some(live) = plan.live() else {
            return Ok(());
        };
        if let Some(what_if) = admin::what_if_command(live) {
            writeln!(self.out, "To preview each segment, on a broker's host:")?;
            writeln!(self.out, "  {}", output::command(what_if.with(&planning_options(self.context))))?;
        }
        let (command, input) = kafka_instructions(live, &client_options(self.context, &self.live.client));
        writeln!(self.out, "The same change with Kafka's own tools:")?;
        writeln!(self.out, "  {}", output::dim(command))?;
        if let Some(text) = input {
            output::paragraph(self.out, 2, text)?;
        }
        writeln!(self.out)
    }

    /// Returns the step that applies the plan, or the reason why it would be refused. Text output gets the same.
    fn offer(&mut self, plan: &AdminPlan) -> io::Result<NextStep> {
        let checked = self.live.run(self.route().gate(plan, Some(&self.words())).check(Confirmed::ByHash));
        let command = self.apply_command(plan);
        let out: &mut dyn Write = if self.json { &mut io::sink() } else { self.out };
        match checked {
            Ok(()) if plan.changes_nothing() => {
                writeln!(out, "There is nothing to apply: the cluster is in this state already.")?;
                Ok(NextStep::NOTHING)
            }
            Ok(()) => {
                output::next_command(out, "Nothing was changed. To apply the plan:", command)?;
                Ok(step(self.context, "apply this plan", &self.arguments, None))
            }
            Err(refusal) => {
                let label = output::warning("This plan cannot be applied:");
                verdict::write_styled(out, Style::Warning, format!("{label} {}.", refusal.in_one_line()))?;
                let mut hints = refusal.hints.iter();
                hints.try_for_each(|hint| output::next(out, hint))?;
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

    /// Writes the JSON summary, and returns `exit`.
    fn finish(
        &mut self,
        plan: &AdminPlan,
        exit: Exit,
        next: &NextStep,
        cause: Option<String>,
        code: Option<ErrorCode>,
    ) -> Result<Exit, OpError> {
        if self.json {
            let line = LiveSummaryLine {
                plan: plan.hash.clone(),
                class: plan.class(),
                exit: exit.code(),
                error_code: code.map(ErrorCode::name),
                cause,
                advice: Advice::of(next, Some(&plan.loss)),
            };
            JsonReport::new(self.out).line(&Line::LiveSummary(Box::new(line)))?;
        }
        Ok(exit)
    }
}
