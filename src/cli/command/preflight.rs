//! `preflight`: checks whether the broker can be started or stopped, and plans repairs.

use std::io::Write;
use std::sync::Arc;

use super::findings::{
    layout, verdict_style, worst_style, write_account, write_answer, write_findings,
    write_last_stop, write_next_step, write_provenance,
};
use super::plan_run::PlanRun;
use crate::cli::args::{FailOn, PreflightArgs};
use crate::cli::output::Style;
use crate::cli::planning::only_candidate_with_notes;
use crate::cli::planning::{ScanProgress, make_plan};
use crate::cli::report::{Advice, JsonReport, Report as _, RunLine, Summary};
use crate::disk::ReadOnce;
use crate::engine::Reading;
use crate::log::FindingCode;
use crate::ops::broker::{Inspection, ReadWhileRunning, SearchResult};
use crate::ops::offline::gate::check_stopped;
use crate::ops::offline::request::Request;
use crate::ops::preflight::facts::running_broker;
use crate::ops::preflight::start::{Depth, FailPolicy, StartCheck, exit_of};
use crate::ops::preflight::stop::{Checked, check_failed_dir, check_shutdown};
use crate::ops::{Context, Exit, OpError};
use crate::plan::preflight::Problem;
use crate::present::findings::{Layout, Occasion, printable};
use crate::present::start_verdict::StartVerdict;
use crate::present::text::plural;

/// The answer for a running broker whose next startup nothing forbids.
const RUNNING: &str = "The broker is running, and preflight checks a stopped one. Use krescue status for its health, \
    or krescue preflight --stop before you stop it. Anything below is about its next startup.";

pub(in crate::cli) fn preflight(
    context: &Context,
    args: &PreflightArgs,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    let mut run = PlanRun::new(context, Request::Fix, (&args.answers, args.json), out);
    if let Some(exit) = run.begin()? {
        return Ok(exit);
    }
    // These two checks need the metadata log even while the broker is running. It is small.
    let beside = if args.stop || args.failed.is_some() {
        ReadWhileRunning::ReadBatches
    } else {
        ReadWhileRunning::StructureOnly
    };
    let candidate = only_candidate_with_notes(SearchResult::to_check(context)?)?;
    let mut inspection = Inspection::of_any_state(context, candidate, beside)?;
    if wants_plan(args) {
        check_stopped(&inspection)?;
    }
    inspection.read_zookeeper(context);
    if args.stop {
        let checked = check_shutdown(context, &inspection, args.grace);
        return write_checked(&mut run, &inspection, &checked, Occasion::Shutdown);
    }
    if let Some(dir) = &args.failed {
        let checked = check_failed_dir(context, &inspection, dir)?;
        return write_checked(&mut run, &inspection, &checked, Occasion::FailedDisk);
    }
    start(&mut run, &mut inspection, args)
}

fn wants_plan(args: &PreflightArgs) -> bool {
    args.fix || args.answers.apply
}

/// Checks whether the broker can be started, and plans the repairs on request.
fn start(
    run: &mut PlanRun<'_>,
    inspection: &mut Inspection,
    args: &PreflightArgs,
) -> Result<Exit, OpError> {
    let depth = if args.structure || wants_plan(args) {
        Depth::Structure
    } else {
        Depth::Batches
    };
    let once = ReadOnce::of(&inspection.log_dirs);
    let check = StartCheck::run_rules(run.context, inspection, depth);
    let line = check
        .broker()
        .run_line(run.context, "preflight", check.reading);
    write_json(run, Some(&line), &check.by_rules)?;
    let plan = match check.spec(run.context) {
        Some(spec) => Some(make_plan(spec, |line| run.progress_line(line))?.plan),
        None => None,
    };
    let result = check.result(run.context, plan.as_ref());
    drop(once);
    let verdict = result.assessment.verdict;
    let mut listed = result.problems.clone();
    let is_running = running_broker(check.broker()).is_some();
    let (style, headline) = if is_running && verdict != StartVerdict::DoNotStart {
        listed.retain(|it| it.finding.code != FindingCode::LockHeld);
        (Style::Plain, RUNNING.to_owned())
    } else {
        (verdict_style(verdict), result.assessment.headline())
    };
    if run.json {
        run.note(&printable(&headline))?;
    } else {
        write_answer(run.out, style, &headline)?;
        write_last_stop(run.out, check.last_stop.as_ref())?;
        write_findings(run.out, &listed, Occasion::Startup, layout())?;
        write_account(run.out, &result.loss)?;
        let settings = &run.context.settings;
        if settings.config.is_none()
            && settings.log_dirs.is_none()
            && !crate::cli::output::verbose()
        {
            let found = &check.broker().candidate;
            writeln!(run.out, "\nChecked: {}", printable(&found.label()))?;
        }
        write_provenance(run.out, &line)?;
    }
    if wants_plan(args) {
        return fix(run, &check);
    }
    let exit = result.exit(match args.fail_on {
        None => FailPolicy::Findings,
        Some(FailOn::Loss) => FailPolicy::Loss,
        Some(FailOn::Warning) => FailPolicy::Warning,
    });
    write_json(run, None, &result.by_partitions)?;
    // Finding the step can take as long as reading the damaged partitions.
    run.out.flush()?;
    let context = run.context;
    let mut progress = ScanProgress(|line| run.progress_line(line));
    let next = check
        .next_step(context, (&result, plan.map(Arc::new)), &mut progress)
        .shown;
    if run.json {
        let mut advice =
            Advice::of(&next, Some(&result.loss)).with_last_stop(check.last_stop.as_ref());
        advice.set_verdict(&result.assessment);
        JsonReport::new(run.out).end(&Summary {
            exit,
            advice,
            ..Summary::empty()
        })?;
    } else {
        write_next_step(run.out, &next)?;
    }
    Ok(exit)
}

/// Prints the result of `--stop` or `--failed`. Their notes are part of the answer, so none is hidden.
fn write_checked(
    run: &mut PlanRun<'_>,
    inspection: &Inspection,
    checked: &Checked,
    occasion: Occasion,
) -> Result<Exit, OpError> {
    let Checked { headline, problems } = checked;
    let line = inspection.run_line(run.context, "preflight", Reading::Structure);
    let exit = exit_of(problems);
    if run.json {
        write_json(run, Some(&line), problems)?;
        run.note(&printable(headline))?;
        JsonReport::new(run.out).end_with_headline(exit, headline)?;
    } else {
        write_answer(run.out, worst_style(problems), headline)?;
        write_findings(run.out, problems, occasion, Layout::Verbose)?;
        write_provenance(run.out, &line)?;
    }
    Ok(exit)
}

/// With `--json`, prints the lines as soon as they are known.
fn write_json(
    run: &mut PlanRun<'_>,
    line: Option<&RunLine>,
    problems: &[Problem],
) -> Result<(), OpError> {
    if run.json {
        let mut report = JsonReport::new(run.out);
        if let Some(line) = line {
            report.run(line)?;
        }
        for problem in problems {
            report.problem(problem)?;
        }
    }
    Ok(())
}

/// Plans the repairs, and applies them on request.
fn fix(run: &mut PlanRun<'_>, check: &StartCheck<'_>) -> Result<Exit, OpError> {
    run.unfixed_problems = check.unrepairable();
    if !run.json {
        writeln!(run.out)?;
    }
    let exit = run.plan_and_show(check.broker())?;
    if run.unfixed_problems > 0 {
        let problems = plural(run.unfixed_problems as u64, "problem", "problems");
        run.note(&format!(
            "The plan does not repair {problems}. Follow the steps in the list above."
        ))?;
    }
    Ok(exit)
}
