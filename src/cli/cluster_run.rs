//! Shows and applies the plans for leaders, reassignments and consumer groups, in the flow of [`AdminRun`].

use std::io::Write;

use super::admin_run::{AdminRun, Reviewed};
use super::args::Answers;
use super::output;
use super::report::{ClusterPlanLine, JsonReport, Line, write_lines};
use crate::check::step::NextStep;
use crate::engine::Confirmed;
use crate::ops::admin::account::AdminPlan;
use crate::ops::admin::workflow::{client_options, other_command};
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::leaders::next_step::after_apply;
use crate::ops::leaders::route::{find_plan, store_plan};
use crate::ops::{Context, Exit, OpError};
use crate::plan::{ClusterPlan, ClusterRequest};
use crate::present::command_line::short_hash;
use crate::present::confirm::Confirmation;
use crate::present::plan_line::{Tone, line};
use crate::present::text::sentence;
use crate::present::{account, leaders};

/// Makes and shows the plan of a request. With `--apply`, confirms and applies it.
pub(crate) fn run_cluster_request(
    context: &Context,
    request: &ClusterRequest,
    (answers, json): (&Answers, bool),
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    let live = BlockingClient::new(context)?;
    let mut run = AdminRun {
        context,
        live: &live,
        answers,
        json,
        arguments: request.arguments(),
        request: None,
        out,
        applied: None,
    };
    if let Some(prefix) = answers.stored() {
        let made = find_plan(context, &prefix.0)?;
        let hash = made.plan.hash();
        if made.plan.request != *request {
            let what = leaders::action_text(&made.plan);
            return Err(other_command(context, (&hash, &what), &run.words()));
        }
        ClusterPlan::write(&mut run, &hash, &made)?;
        return ClusterPlan::apply(&mut run, &hash, &made, Confirmed::ByHash);
    }
    let made = live.run(live.route(context).plan(request))?;
    if !made.plan.changes_nothing() {
        return run.show(&made);
    }
    let notes = made.plan.notes.iter().map(String::as_str);
    for text in [leaders::nothing_text(&made.plan)].into_iter().chain(notes) {
        if json {
            writeln!(output::stderr(), "{text}")?;
        } else {
            output::paragraph(run.out, 0, text)?;
        }
    }
    let exit = if made.plan.notes.is_empty() { Exit::Ok } else { Exit::Findings };
    run.finish((&made.plan.hash(), &made), exit, &NextStep::NOTHING, None, None)
}

impl Reviewed for ClusterPlan {
    fn store(context: &Context, made: &AdminPlan<Self>) -> Result<String, OpError> {
        store_plan(context, made)
    }

    fn confirmation(made: &AdminPlan<Self>, _host: &str) -> Confirmation {
        Confirmation::new(None, leaders::phrase(&made.plan))
    }

    fn is_idle(&self) -> bool {
        self.changes_nothing()
    }

    fn write(run: &mut AdminRun<'_>, hash: &str, made: &AdminPlan<Self>) -> Result<(), OpError> {
        let plan = &made.plan;
        if run.json {
            let options = client_options(run.context, &run.live.client);
            let line = ClusterPlanLine::of(hash, plan, leaders::kafka_command(plan, &options));
            return Ok(JsonReport::new(run.out).line(&Line::ClusterPlan(Box::new(line)))?);
        }
        let name = output::heading(format!("Plan {}:", short_hash(hash)));
        let title = sentence(&leaders::action_text(plan));
        output::paragraph(run.out, 0, format!("{name} {title}"))?;
        let (risk, tone) = leaders::risk(plan);
        let mut rows = vec![line("Risk", tone, format!("{risk} (class {:?})", plan.class))];
        rows.extend(leaders::change_lines(plan));
        rows.extend(if output::verbose() && !made.loss.is_empty() {
            account::detail_lines(&made.loss)
        } else {
            account::admin_lines(&made.loss)
        });
        rows.extend(plan.notes.iter().map(|it| line("Note", Tone::Warn, it)));
        let cluster = plan.cluster_id.as_deref().unwrap_or("unknown");
        rows.push(line("Cluster", Tone::Plain, cluster.escape_debug().to_string()));
        writeln!(run.out)?;
        write_lines(run.out, &rows)?;
        Ok(writeln!(run.out)?)
    }

    fn apply(
        run: &mut AdminRun<'_>,
        hash: &str,
        made: &AdminPlan<Self>,
        confirmed: Confirmed,
    ) -> Result<Exit, OpError> {
        let route = run.live.route(run.context);
        let (done, loss) = match run.live.run(route.apply(made, (confirmed, Some(run.words())))) {
            Ok(applied) => applied,
            Err(error) => return run.fail(hash, made, error),
        };
        let next = after_apply(run.context, &loss);
        if !run.json {
            run.write_result(&loss, &done)?;
            if let Some(text) = next.text() {
                output::next(run.out, text)?;
            }
        }
        let plan = made.plan.clone();
        run.end((hash, &AdminPlan { plan, loss }), &done, &next)
    }
}
