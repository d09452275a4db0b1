//! The flow of every command that changes the running cluster: show the plan, confirm it, apply it, report the result.

use std::io::{self, Write};

use super::args::Answers;
use super::confirm;
use super::output;
use super::report::{Advice, JsonReport, Line, LivePlanLine, LiveSummaryLine, MovingLine, Summary, write_lines};
use crate::check::step::NextStep;
use crate::engine::Confirmed;
use crate::ops::admin::account::AdminPlan;
use crate::ops::admin::apply::ApplyResult;
use crate::ops::admin::freed::AppliedChange;
use crate::ops::admin::gate::{Change, Gate};
use crate::ops::admin::next_step::{changes_nothing, step, trial};
use crate::ops::admin::plan::plan_request;
use crate::ops::admin::workflow::{
    client_options, find_matching_plan, kafka_equivalent, krescue_command, store_live_plan,
};
use crate::ops::admin::{LiveApply, MoveEnd};
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::next_step::Proposal;
use crate::ops::{Context, ErrorCode, Exit, OpError};
use crate::plan::loss::LossAccount;
use crate::plan::{AdminRequest, Class, LiveAction, LivePlan};
use crate::present::admin::report::{changed_values, plan_effects, plan_title};
use crate::present::command_line::short_hash;
use crate::present::confirm::Confirmation;
use crate::present::plan_line::{Tone, line};
use crate::present::text::sentence;
use crate::present::{account, admin, replicas};
use crate::terms::shell;

pub(super) const KEEP_LIMIT: &str = "To keep this limit (--restore removes it):";
const RESTORE_LATER: &str = "To restore the previous value later:";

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
    request: &AdminRequest,
    answers: &Answers,
    json: bool,
    out: &mut dyn Write,
) -> Result<RequestOutcome, OpError> {
    let mut run = AdminRun {
        context,
        live,
        answers,
        json,
        arguments: request.arguments(),
        request: Some(request),
        out,
        applied: None,
    };
    let exit = match run.apply_stored(|plan| request.is_met_by(plan))? {
        Some(exit) => exit,
        None => run.show(&live.run(plan_request(context, &live.client, request))?)?,
    };
    Ok(RequestOutcome { exit, applied: run.applied })
}

/// One run of a command that changes the running cluster.
pub(crate) struct AdminRun<'a> {
    pub(crate) context: &'a Context,
    pub(crate) live: &'a BlockingClient,
    pub(crate) answers: &'a Answers,
    pub(crate) json: bool,
    /// The arguments that make the plan again, without `--apply`.
    pub(crate) arguments: Vec<String>,
    /// The request of those arguments, if they are one.
    pub(crate) request: Option<&'a AdminRequest>,
    pub(crate) out: &'a mut dyn Write,
    /// The change, once it is applied.
    pub(crate) applied: Option<AppliedChange>,
}

/// The parts of the flow that differ between the kinds of plan.
pub(crate) trait Reviewed: Change {
    /// Stores a plan, and returns its hash.
    fn store(context: &Context, made: &AdminPlan<Self>) -> Result<String, OpError>;
    fn confirmation(made: &AdminPlan<Self>, host: &str) -> Confirmation;
    /// Checks whether the cluster already is as the plan would leave it.
    fn is_idle(&self) -> bool;
    fn write(run: &mut AdminRun<'_>, hash: &str, made: &AdminPlan<Self>) -> Result<(), OpError>;
    fn apply(run: &mut AdminRun<'_>, hash: &str, made: &AdminPlan<Self>, confirmed: Confirmed)
    -> Result<Exit, OpError>;
}

impl Reviewed for LivePlan {
    fn store(context: &Context, made: &AdminPlan) -> Result<String, OpError> {
        store_live_plan(context, made)
    }

    fn confirmation(made: &AdminPlan, host: &str) -> Confirmation {
        Confirmation::of_live(&made.plan, &made.loss, host)
    }

    fn is_idle(&self) -> bool {
        changes_nothing(self)
    }

    fn write(run: &mut AdminRun<'_>, hash: &str, made: &AdminPlan) -> Result<(), OpError> {
        run.write_plan(hash, made)
    }

    fn apply(run: &mut AdminRun<'_>, hash: &str, made: &AdminPlan, confirmed: Confirmed) -> Result<Exit, OpError> {
        run.apply(hash, made, confirmed)
    }
}

impl AdminRun<'_> {
    /// Applies the stored plan that `--yes HASH` names, or returns `None` without that option.
    ///
    /// Fails if `matches_command` rejects the plan.
    pub(crate) fn apply_stored(
        &mut self,
        matches_command: impl Fn(&LivePlan) -> bool,
    ) -> Result<Option<Exit>, OpError> {
        let Some(prefix) = self.answers.stored() else {
            return Ok(None);
        };
        let (hash, made) = find_matching_plan(self.context, &prefix.0, &self.words(), matches_command)?;
        self.write_plan(&hash, &made)?;
        self.apply(&hash, &made, Confirmed::ByHash).map(Some)
    }

    /// Stores and shows a plan. With `--apply`, confirms and applies it.
    pub(crate) fn show<P: Reviewed>(&mut self, made: &AdminPlan<P>) -> Result<Exit, OpError> {
        let hash = P::store(self.context, made)?;
        P::write(self, &hash, made)?;
        if !self.answers.apply {
            let next = self.offer(&hash, &made.plan)?;
            return self.finish((&hash, made), Exit::Findings, &next, None, None);
        }
        if self.answers.yes_to_all {
            return P::apply(self, &hash, made, Confirmed::YesToAll);
        }
        match self.confirm(&hash, made) {
            Ok(()) => P::apply(self, &hash, made, Confirmed::Typed),
            Err(error) => self.refuse(&hash, made, error),
        }
    }

    /// Returns the arguments for a shell.
    pub(super) fn words(&self) -> String {
        shell::join(&self.arguments)
    }

    fn gate<'g, P>(&'g self, plan: &'g P) -> Gate<'g, P> {
        Gate { context: self.context, client: &self.live.client, plan, words: Some(self.words()) }
    }

    /// Asks the gate, and then the operator.
    fn confirm<P: Reviewed>(&mut self, hash: &str, made: &AdminPlan<P>) -> Result<(), OpError> {
        let plan = &made.plan;
        self.live.run(self.gate(plan).pass(Confirmed::Typed))?;
        if !confirm::can_ask() {
            let command = self.apply_command(hash);
            return Err(OpError::usage("cannot ask for confirmation: the input is not a terminal")
                .code(ErrorCode::NoTerminal)
                .hint(format!("Apply the plan by its hash: {command}")));
        }
        self.out.flush()?;
        let warning = (plan.risk() == Class::C)
            .then(|| account::plan_warning(&made.loss).unwrap_or_else(|| admin::LOSES_RECORDS.to_owned()));
        confirm::ask_for(&P::confirmation(made, &self.context.host), warning)
    }

    /// Reports why a plan was not applied, with the step that leads on from it.
    fn refuse<P>(&mut self, hash: &str, made: &AdminPlan<P>, error: OpError) -> Result<Exit, OpError> {
        if !self.json {
            return Err(error);
        }
        let is_stale = error.code == ErrorCode::PlanStale;
        let again = |it| self.live.run(trial(self.context, &self.live.client, it));
        let next = if self.request.filter(|_| is_stale).and_then(again).is_some() {
            let code = Some(error.code.name());
            step(self.context, "make the plan again", &self.arguments, code)
        } else {
            Proposal::outside(&error).shown
        };
        let summary = Summary {
            plan: Some(hash.to_owned()),
            stored: self.context.forbidden().is_none(),
            advice: Advice::of(&next, Some(&made.loss)),
            ..Summary::empty()
        };
        JsonReport::new(self.out).end_with_refusal(&error, None, summary)?;
        self.out.flush()?;
        let _ = error.write(&mut output::stderr());
        Ok(error.exit)
    }

    fn apply(&mut self, hash: &str, made: &AdminPlan, confirmed: Confirmed) -> Result<Exit, OpError> {
        let (plan, words) = (&made.plan, self.words());
        let equivalent = kafka_equivalent(self.context, &self.live.client, plan);
        let apply = LiveApply {
            context: self.context,
            client: &self.live.client,
            hash,
            plan,
            confirmed,
            words: &words,
            line: &equivalent,
        };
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
        let done = match self.live.run(apply.run(MoveEnd::Follow(&mut on_progress))) {
            Ok(done) => done,
            Err(error) => return self.fail(hash, made, error),
        };
        self.applied = Some(AppliedChange::of(plan, &done));
        let keep = plan.keep_request().filter(|_| plan.limits_size() && plan.can_be_restored());
        let (label, later) = match keep {
            Some(keep) => {
                let arguments = format!("{} --apply", shell::join(keep.arguments()));
                (KEEP_LIMIT, Some(krescue_command(self.context, &arguments)))
            }
            None => (RESTORE_LATER, self.restore_command(plan)),
        };
        if !self.json {
            self.write_result(&made.loss, &done)?;
            if let Some(command) = &later {
                output::next_command(self.out, label, command)?;
            }
        }
        // A restore is no command to run now: it would undo the change before that has had its effect.
        let next = later.map_or(NextStep::NOTHING, |it| NextStep::outside(None, format!("{label} {it}")));
        self.end((hash, made), &done, &next)
    }

    /// Reports an apply that was refused or has failed.
    pub(super) fn fail<P: Change>(&mut self, hash: &str, made: &AdminPlan<P>, error: OpError) -> Result<Exit, OpError> {
        if error.exit == Exit::Refused {
            return self.refuse(hash, made, error);
        }
        let _ = error.write(&mut output::stderr());
        let (next, cause) = (Proposal::outside(&error).shown, Some(error.to_string()));
        self.finish((hash, made), error.exit, &next, cause, Some(error.code))
    }

    /// Ends the run after an apply.
    pub(super) fn end<P: Change>(
        &mut self,
        plan: (&str, &AdminPlan<P>),
        done: &ApplyResult,
        next: &NextStep,
    ) -> Result<Exit, OpError> {
        if done.left.is_empty() {
            return self.finish(plan, Exit::Ok, next, None, None);
        }
        self.finish(plan, Exit::Findings, next, Some(done.left.join("; ")), None)
    }

    fn write_plan(&mut self, hash: &str, made: &AdminPlan) -> Result<(), OpError> {
        let plan = &made.plan;
        let options = client_options(self.context, &self.live.client);
        if self.json {
            let line = LivePlanLine::of(hash, plan, plan.kafka_command(&options));
            return Ok(JsonReport::new(self.out).line(&Line::LivePlan(Box::new(line)))?);
        }
        let name = output::heading(format!("Plan {}:", short_hash(hash)));
        output::paragraph(self.out, 0, format!("{name} {}", plan_title(plan)))?;
        let tone = match plan.class() {
            Class::A => Tone::Good,
            Class::B => Tone::Warn,
            Class::C => Tone::Danger,
        };
        let row = |(label, text): (&'static str, String)| line(label, Tone::Plain, text);
        let risk = format!("{} (class {:?})", admin::risk_label(plan), plan.class());
        let mut rows = vec![line("Risk", tone, risk)];
        rows.extend(changed_values(plan).into_iter().map(|it| row(("Changes", it))));
        rows.extend(if output::verbose() && !made.loss.is_empty() {
            account::detail_lines(&made.loss)
        } else {
            account::admin_lines(&made.loss)
        });
        rows.extend(plan_effects(plan).into_iter().map(row));
        if plan.can_be_restored() {
            let text = "krescue saves the previous value, and --restore sets it again.";
            rows.push(line("Undo", Tone::Plain, text));
        }
        let cluster = plan.cluster_id.as_deref().unwrap_or("unknown");
        rows.push(row(("Cluster", cluster.escape_debug().to_string())));
        writeln!(self.out)?;
        write_lines(self.out, &rows)?;
        writeln!(self.out)?;
        // With `--yes HASH`, the operator has seen these commands before.
        if self.answers.stored().is_none() {
            if let Some(arguments) = admin::what_if_arguments(plan) {
                let command = krescue_command(self.context, &arguments);
                writeln!(self.out, "To preview each segment, on a broker's host:")?;
                writeln!(self.out, "  {}", output::command(command))?;
            }
            writeln!(self.out, "The same change with Kafka's own tools:")?;
            write_equivalent(self.out, plan, &options)?;
        }
        Ok(())
    }

    /// Returns the step that applies the plan, or the reason why it would be refused. Text output gets the same.
    fn offer(&mut self, hash: &str, plan: &impl Reviewed) -> io::Result<NextStep> {
        let checked = self.live.run(self.gate(plan).check(Confirmed::ByHash));
        let command = self.apply_command(hash);
        let out: &mut dyn Write = if self.json { &mut io::sink() } else { self.out };
        match checked {
            Ok(()) if plan.is_idle() => {
                writeln!(out, "There is nothing to apply: the cluster is in this state already.")?;
                Ok(NextStep::NOTHING)
            }
            Ok(()) => {
                output::next_command(out, "Nothing was changed. To apply the plan:", command)?;
                Ok(step(self.context, "apply this plan", &self.arguments, None))
            }
            Err(refusal) => {
                let label = output::warning("This plan cannot be applied:");
                output::paragraph(out, 0, format!("{label} {}.", refusal.in_one_line()))?;
                let mut hints = refusal.hints.iter();
                hints.try_for_each(|hint| output::next(out, hint))?;
                Ok(Proposal::outside(&refusal).shown)
            }
        }
    }

    fn apply_command(&self, hash: &str) -> String {
        let arguments = format!("{} --apply --yes {}", self.words(), short_hash(hash));
        krescue_command(self.context, &arguments)
    }

    fn restore_command(&self, plan: &LivePlan) -> Option<String> {
        let arguments = format!("{} --apply", admin::restore_arguments(plan));
        (plan.can_be_restored()).then(|| krescue_command(self.context, &arguments))
    }

    pub(super) fn write_result(&mut self, loss: &LossAccount, done: &ApplyResult) -> io::Result<()> {
        if done.left.is_empty() {
            writeln!(self.out, "{}", output::good("Applied."))?;
        } else {
            writeln!(self.out, "{}", output::warning("Not finished."))?;
        }
        for line in done.left.iter().chain(&done.lines) {
            output::paragraph(self.out, 2, sentence(line))?;
        }
        output::paragraph(self.out, 2, account::result_text(loss))?;
        for line in account::offline_lines(loss) {
            output::paragraph(self.out, 2, output::warning(line.text))?;
        }
        Ok(())
    }

    /// Writes the JSON summary, and returns `exit`.
    pub(super) fn finish<P: Change>(
        &mut self,
        (hash, made): (&str, &AdminPlan<P>),
        exit: Exit,
        next: &NextStep,
        cause: Option<String>,
        code: Option<ErrorCode>,
    ) -> Result<Exit, OpError> {
        if self.json {
            let line = LiveSummaryLine {
                plan: hash.to_owned(),
                class: made.plan.risk(),
                exit: exit.code(),
                error_code: code.map(ErrorCode::name),
                cause,
                advice: Advice::of(next, Some(&made.loss)),
            };
            JsonReport::new(self.out).line(&Line::LiveSummary(line))?;
        }
        Ok(exit)
    }
}

/// Writes the command for Kafka's own tools. The description of a move's input file gets its own line.
fn write_equivalent(out: &mut dyn Write, plan: &LivePlan, options: &str) -> io::Result<()> {
    let LiveAction::MoveReplica { partition, broker, to, .. } = &plan.act else {
        return writeln!(out, "  {}\n", output::dim(plan.kafka_command(options)));
    };
    let command = LivePlan::kafka_move_command(options);
    writeln!(out, "  {}", output::dim(command))?;
    let text = format!(
        "First write move.json with topic {}, partition {} and its current replicas. In \"log_dirs\", \
         give \"{to}\" for broker {broker} and \"any\" for each other replica.",
        partition.topic, partition.partition
    );
    output::paragraph(out, 2, text)?;
    writeln!(out)
}
