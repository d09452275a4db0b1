//! The flow of every command that changes the running cluster: show the plan, confirm it, apply it, report the result.

use std::io::{self, Write};

use super::args::Answers;
use super::confirm;
use super::output::{self, Align, Style, Table};
use super::report::{JsonReport, Line, LivePlanLine, LiveSummaryLine, MovingLine};
use crate::engine::Confirmed;
use crate::ops::admin::apply::ApplyResult;
use crate::ops::admin::freed::AppliedChange;
use crate::ops::admin::workflow::{
    client_options, find_matching_plan, kafka_equivalent, known_refusal, krescue_command,
    store_live_plan,
};
use crate::ops::admin::{LiveApply, MoveEnd, make_live_plan};
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::{Context, ErrorCode, Exit, OpError};
use crate::plan::{AdminRequest, Class, LiveAction, LivePlan};
use crate::present::admin::report::{changed_values, plan_effects, plan_title};
use crate::present::command_line::short_hash;
use crate::present::confirm::Phrase;
use crate::present::text::sentence;
use crate::present::{admin, replicas};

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
        arguments: request.command_text(),
        out,
        applied: None,
    };
    let exit = match run.apply_stored(|plan| request.is_met_by(plan))? {
        Some(exit) => exit,
        None => run.show(&live.run(make_live_plan(context, &live.client, request))?)?,
    };
    Ok(RequestOutcome {
        exit,
        applied: run.applied,
    })
}

/// One run of a command that changes the running cluster.
pub(crate) struct AdminRun<'a> {
    pub(crate) context: &'a Context,
    pub(crate) live: &'a BlockingClient,
    pub(crate) answers: &'a Answers,
    pub(crate) json: bool,
    /// The arguments that make the plan again, without `--apply`.
    pub(crate) arguments: String,
    pub(crate) out: &'a mut dyn Write,
    /// The change, once it is applied.
    pub(crate) applied: Option<AppliedChange>,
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
        let (hash, plan) =
            find_matching_plan(self.context, &prefix.0, &self.arguments, matches_command)?;
        self.write_plan(&hash, &plan)?;
        self.apply(&hash, &plan, Confirmed::ByHash).map(Some)
    }

    /// Stores and shows a plan. With `--apply`, confirms and applies it.
    pub(crate) fn show(&mut self, plan: &LivePlan) -> Result<Exit, OpError> {
        let hash = store_live_plan(self.context, plan)?;
        self.write_plan(&hash, plan)?;
        if !self.answers.apply {
            if !self.json {
                self.write_next_step(&hash, plan)?;
            }
            return self.finish(&hash, plan, Exit::Findings, None, None);
        }
        let confirmed = if self.answers.yes_to_all {
            Confirmed::YesToAll
        } else {
            self.confirm(&hash, plan)?;
            Confirmed::Typed
        };
        self.apply(&hash, plan, confirmed)
    }

    fn confirm(&mut self, hash: &str, plan: &LivePlan) -> Result<(), OpError> {
        if !confirm::can_ask() {
            let command = self.apply_command(hash);
            return Err(
                OpError::usage("cannot ask for confirmation: the input is not a terminal")
                    .code(ErrorCode::NoTerminal)
                    .hint(format!("Apply the plan by its hash: {command}")),
            );
        }
        self.out.flush()?;
        let Phrase::Exactly(phrase) = Phrase::of_live(plan, &self.context.host) else {
            return confirm::ask_yes();
        };
        let warning = match plan.class() {
            Class::C => "Valid records will be lost. ",
            Class::A | Class::B => "",
        };
        confirm::ask_for(&format!("{warning}Type  {phrase}  to continue: "), &phrase)
    }

    fn apply(
        &mut self,
        hash: &str,
        plan: &LivePlan,
        confirmed: Confirmed,
    ) -> Result<Exit, OpError> {
        let equivalent = kafka_equivalent(self.context, &self.live.client, plan);
        let apply = LiveApply {
            context: self.context,
            client: &self.live.client,
            hash,
            plan,
            confirmed,
            words: &self.arguments,
            line: &equivalent,
        };
        // Write errors are ignored: the broker continues the move either way.
        let mut on_progress = |moving_left, moved_in_s| {
            let text = replicas::move_left(moving_left, moved_in_s);
            if self.json {
                let line = MovingLine {
                    moving_left,
                    moved_in_s,
                    text,
                };
                let _ = JsonReport::new(self.out).line(&Line::Moving(line));
                let _ = self.out.flush();
            } else {
                let _ = writeln!(output::stderr(), "Copying: {text}");
            }
        };
        let done = match self.live.run(apply.run(MoveEnd::Follow(&mut on_progress))) {
            Ok(done) => done,
            Err(error) if error.exit == Exit::Refused => return Err(error),
            Err(error) => {
                let _ = error.write(&mut output::stderr());
                return self.finish(
                    hash,
                    plan,
                    error.exit,
                    Some(error.to_string()),
                    Some(error.code),
                );
            }
        };
        self.applied = Some(AppliedChange::of(plan, &done));
        if !self.json {
            self.write_result(plan, &done)?;
        }
        if done.left.is_empty() {
            self.finish(hash, plan, Exit::Ok, None, None)
        } else {
            self.finish(hash, plan, Exit::Findings, Some(done.left.join("; ")), None)
        }
    }

    fn write_plan(&mut self, hash: &str, plan: &LivePlan) -> Result<(), OpError> {
        let options = client_options(self.context, &self.live.client);
        if self.json {
            let line = LivePlanLine::of(hash, plan, plan.kafka_command(&options));
            return Ok(JsonReport::new(self.out).line(&Line::LivePlan(Box::new(line)))?);
        }
        let name = output::heading(format!("Plan {}:", short_hash(hash)));
        output::paragraph(self.out, 0, format!("{name} {}", plan_title(plan)))?;
        let style = match plan.class() {
            Class::A => Style::Good,
            Class::B => Style::Warning,
            Class::C => Style::Danger,
        };
        let risk = format!("{} (class {:?})", admin::risk_label(plan), plan.class());
        let mut rows = vec![("Risk", style.paint(risk).to_string())];
        rows.extend(changed_values(plan).into_iter().map(|it| ("Changes", it)));
        rows.extend(plan_effects(plan));
        if plan.can_be_restored() {
            let text = "krescue saves the previous value, and --restore sets it again.";
            rows.push(("Undo", text.to_owned()));
        }
        let cluster = plan.cluster_id.as_deref().unwrap_or("unknown");
        rows.push(("Cluster", cluster.escape_debug().to_string()));
        let mut table = Table::without_headings(&[Align::Left; 2]).indented(2);
        for (label, text) in rows {
            table.row(vec![label.to_owned(), text]);
        }
        writeln!(self.out)?;
        table.write(self.out)?;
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

    /// Writes the command that applies the plan, or the reason why it would be refused.
    fn write_next_step(&mut self, hash: &str, plan: &LivePlan) -> io::Result<()> {
        let Some(refusal) = known_refusal(self.context, &self.live.client, plan) else {
            let command = self.apply_command(hash);
            return output::next_command(
                self.out,
                "Nothing was changed. To apply the plan:",
                command,
            );
        };
        let label = output::warning("This plan cannot be applied:");
        output::paragraph(self.out, 0, format!("{label} {}.", refusal.in_one_line()))?;
        let mut hints = refusal.hints.iter();
        hints.try_for_each(|hint| output::next(self.out, hint))
    }

    fn apply_command(&self, hash: &str) -> String {
        let arguments = format!("{} --apply --yes {}", self.arguments, short_hash(hash));
        krescue_command(self.context, &arguments)
    }

    fn write_result(&mut self, plan: &LivePlan, done: &ApplyResult) -> io::Result<()> {
        if done.left.is_empty() {
            writeln!(self.out, "{}", output::good("Applied."))?;
        } else {
            writeln!(self.out, "{}", output::warning("Not finished."))?;
        }
        for line in done.left.iter().chain(&done.lines) {
            output::paragraph(self.out, 2, sentence(line))?;
        }
        if plan.can_be_restored() {
            let arguments = format!("{} --apply", admin::restore_arguments(plan));
            let command = krescue_command(self.context, &arguments);
            output::next_command(self.out, "To restore the previous value later:", command)?;
        }
        Ok(())
    }

    /// Writes the JSON summary, and returns `exit`.
    fn finish(
        &mut self,
        hash: &str,
        plan: &LivePlan,
        exit: Exit,
        cause: Option<String>,
        code: Option<ErrorCode>,
    ) -> Result<Exit, OpError> {
        if self.json {
            let line = LiveSummaryLine {
                plan: hash.to_owned(),
                class: plan.class(),
                exit: exit.code(),
                error_code: code.map(ErrorCode::name),
                cause,
            };
            JsonReport::new(self.out).line(&Line::LiveSummary(line))?;
        }
        Ok(exit)
    }
}

/// Writes the command for Kafka's own tools. The description of a move's input file gets its own line.
fn write_equivalent(out: &mut dyn Write, plan: &LivePlan, options: &str) -> io::Result<()> {
    let LiveAction::MoveReplica {
        partition,
        broker,
        to,
        ..
    } = &plan.act
    else {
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
