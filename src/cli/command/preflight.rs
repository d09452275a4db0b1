//! `preflight`: checks whether the broker can be started or stopped, and plans repairs.
//!
//! The verdict on a start is printed in stages: first by the *rules*, which need no batches, and then after the scan.
//! The *route* is the list of steps back to a broker that serves, and the *next step* is what to do now.

use std::collections::BTreeSet;
use std::io::Write;
use std::path::PathBuf;
use std::sync::mpsc::RecvTimeoutError;
use std::time::{Duration, Instant};

use clap::{Args as ClapArgs, ValueEnum};

use crate::check::report::{BrokerState, HostReport, ReportStage, StartRisk};
use crate::check::verdict::StartVerdict;
use crate::cli::args::ApplyArgs;
use crate::cli::args::value::parse_seconds_or_duration;
use crate::cli::output::{self, Style, flush_and_reserve, next_command};
use crate::cli::plan_run::PlanRun;
use crate::cli::planning::{only_candidate_with_warnings, wait_for_draft_plan};
use crate::cli::report::findings::{
    finding_layout, verdict_style, worst_style, write_diagnoses, write_filled_volume, write_findings, write_last_stop,
    write_loss_account, write_next_step, write_provenance, write_route, write_verdict,
};
use crate::cli::report::{JsonReport, Report as _, RunSummary, SummaryAdvice};
use crate::engine::{DraftPlan, PlanHandle, Reading};
use crate::host::{Host, HostAccess, NetworkAccess, SearchResult};
use crate::log::Severity;
use crate::ops::check::{CheckDepth, CheckObserver, CheckedHost, FailPolicy, check, exit_for_problems};
use crate::ops::next_step::Proposal;
use crate::ops::offline::gate::check_stopped;
use crate::ops::offline::prepare::Observer;
use crate::ops::preflight::stop::{FailedDirCheck, check_failed_dir, check_shutdown};
use crate::ops::{Context, Exit, OpError, service};
use crate::plan::preflight::{Problem, ProblemKind, StopVerdict};
use crate::present::broker_verdict::{health_headline, start_headline};
use crate::present::findings::{FindingLayout, Occasion, printable};
use crate::present::offline::request::Request;
use crate::present::service::ServiceAction;
use crate::present::text::plural;
use crate::route::health_step;
use crate::route::next_step::NextStep;
use crate::settings::QuarantineSetting;
use crate::terms::CommandLine;

pub(super) const HELP: &str = "\
== preflight
Reports what Kafka would refuse to load, truncate, empty or mark as stray at its
next startup. Changes nothing without --fix --apply.

{checks}

Examples:
  krescue preflight
  krescue preflight --fail-on loss    # in a start script
  krescue preflight --fix --apply

Levels of --fail-on:
  loss     Exit with 3 only if the verdict is DO NOT START or is unknown
  warning  Exit with 3 for any warning too

{plan}
";

#[derive(Debug, ClapArgs)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct PreflightArgs {
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    /// Exit with 3 only at this level or worse: loss or warning (see below)
    #[arg(long, value_name = "LEVEL", conflicts_with_all = ["fix", "apply", "stop", "failed"], hide_possible_values = true)]
    pub fail_on: Option<FailOn>,
    /// Read only names, sizes and small files. Damaged batches are not found
    #[arg(long, visible_alias = "skip-batches")]
    pub structure: bool,
    /// Check a shutdown instead: how long it takes, and which partitions fall below min.insync.replicas
    #[arg(long, conflicts_with_all = ["fix", "apply", "failed"])]
    pub stop: bool,
    /// The time until the broker is killed, if no systemd unit gives it (terminationGracePeriodSeconds, docker stop -t)
    #[arg(long, value_name = "SECONDS", value_parser = parse_seconds_or_duration, requires = "stop")]
    pub grace: Option<u64>,
    /// For this failed log dir, show which partitions have no other copy, and what to do before and after startup
    #[arg(long, value_name = "DIR", conflicts_with_all = ["fix", "apply"])]
    pub failed: Option<PathBuf>,
    /// Plan the repairs that are safe
    #[arg(long)]
    pub fix: bool,
    /// Whether to apply the plan of `--fix`.
    #[command(flatten)]
    pub answers: ApplyArgs,
    /// Back up replaced files here for undo, or "none" [default: quarantine in the state dir]
    #[arg(long, value_name = "DIR|none")]
    pub quarantine: Option<QuarantineSetting>,
}

/// The least severe verdict of `preflight` that gives a non-zero exit code.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
#[non_exhaustive]
pub(crate) enum FailOn {
    /// The broker must not be started, or the verdict is unknown
    Loss,
    /// Any warning, too
    Warning,
}

/// Returns the text that replaces the verdict for a running broker, unless that verdict is DO NOT START.
fn running_broker_text() -> String {
    format!(
        "The broker is running, and preflight checks a stopped one. Use {} for its health, \
    or {} before you stop it. Anything below is about its next startup.",
        CommandLine::status(),
        CommandLine::preflight().stop()
    )
}

/// The output is cut to one page. The findings leave this many lines of it free for the next step, `TABLE_LINES` for
/// the table of losses and `ROUTE_LINES` for the route.
const CLOSING_LINES: usize = 8;
const TABLE_LINES: usize = 9;
const ROUTE_LINES: usize = 6;

/// How long the scan may take before the risk of a start, or a step that is already certain, is printed.
const EARLY_STEP_DELAY: Duration = Duration::from_secs(1);

pub(in crate::cli) fn preflight(context: &Context, args: &PreflightArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let mut run = PlanRun::new(context, Request::Fix, &args.answers, args.json, out);
    if let Some(exit) = run.check_and_apply_stored()? {
        return Ok(exit);
    }
    let depth = if args.structure || wants_plan(args) { CheckDepth::Structure } else { CheckDepth::Batches };
    // `--stop` and `--failed` need the metadata log even while the broker is running. It is small.
    let access = if args.stop {
        HostAccess::METADATA
    } else if args.failed.is_some() {
        HostAccess { network: NetworkAccess::Peers, ..HostAccess::METADATA }
    } else if matches!(depth, CheckDepth::Structure) {
        HostAccess::PREFLIGHT_STRUCTURE
    } else {
        HostAccess::PREFLIGHT
    };
    let candidate = only_candidate_with_warnings(SearchResult::find_leniently(context)?)?;
    let host = Host::open_in_any_state(context, candidate, access)?;
    if wants_plan(args) {
        check_stopped(&host)?;
    }
    if args.stop {
        let report = check_shutdown(context, &host, args.grace);
        let style =
            if report.verdict == StopVerdict::WithCare { Style::Warning } else { worst_style(&report.problems) };
        let headline = report.headline();
        return write_stop_or_failed_check(&mut run, &host, &headline, &report.problems, style, Occasion::Shutdown);
    }
    if let Some(dir) = &args.failed {
        let FailedDirCheck { headline, problems } = check_failed_dir(&host, dir)?;
        let style = worst_style(&problems);
        return write_stop_or_failed_check(&mut run, &host, &headline, &problems, style, Occasion::FailedDisk);
    }
    check_start(&mut run, &host, depth, args)
}

fn wants_plan(args: &PreflightArgs) -> bool {
    args.fix || args.answers.apply
}

/// Checks whether the broker can be started, and plans the repairs on request.
fn check_start(run: &mut PlanRun<'_>, host: &Host, depth: CheckDepth, args: &PreflightArgs) -> Result<Exit, OpError> {
    let context = run.context;
    let run_line = host.run_line(context, "preflight", depth.reading(host));
    if run.json {
        JsonReport::new(run.out).run(&run_line)?;
    }
    let mut printer = CheckPrinter { run, wants_step: !wants_plan(args), early_note: None, start_risk: None };
    let CheckedHost { report, by_rules, proposal, .. } = check(host, depth, &mut printer)?;
    if !run.json {
        write_loss_account(run.out, &report.loss)?;
        run.print_saved_scan_use(&report.saved_scan)?;
        let is_broker_named = context.settings.config_file.is_some() || context.settings.log_dirs.is_some();
        if !is_broker_named && !output::verbose() {
            writeln!(run.out, "\nChecked: {}", printable(&host.candidate.label()))?;
        }
        write_provenance(run.out, &run_line)?;
    }
    if wants_plan(args) {
        return plan_repairs(run, host, &by_rules);
    }
    let policy = match args.fail_on {
        None => FailPolicy::Findings,
        Some(FailOn::Loss) => FailPolicy::Loss,
        Some(FailOn::Warning) => FailPolicy::Warning,
    };
    let exit = policy.exit(&report, depth);
    let next = proposal.unwrap_or(Proposal::NOTHING);
    if run.json {
        let mut advice = SummaryAdvice::from_report(&report, &next);
        advice.set_verdict(&report);
        JsonReport::new(run.out).end_without_plan(&RunSummary { exit, advice, ..RunSummary::empty() })?;
    } else {
        write_route(run.out, &next)?;
        write_next_step(run.out, &next.next_step)?;
    }
    Ok(exit)
}

/// Prints each part of a report as soon as it is known.
struct CheckPrinter<'a, 'r> {
    run: &'a mut PlanRun<'r>,
    /// Whether the check chooses a next step. With `--fix`, the plan takes its place.
    wants_step: bool,
    /// The note about a step that need not wait for the scan.
    early_note: Option<String>,
    start_risk: Option<StartRisk>,
}

impl Observer for CheckPrinter<'_, '_> {
    fn follow(&mut self, handle: PlanHandle) -> Result<DraftPlan, OpError> {
        wait_for_draft_plan(handle, |line| self.run.print_progress(line))
    }
}

impl CheckObserver for CheckPrinter<'_, '_> {
    /// Waits for the scan. If that takes long, it first prints a step that need not wait, or the risk of starting now.
    fn scan(&mut self, handle: PlanHandle) -> Result<DraftPlan, OpError> {
        if let Some(note) = self.early_note.take()
            && is_running_after(&handle, EARLY_STEP_DELAY)
        {
            self.run.print_note(&printable(&note))?;
            flush_and_reserve(self.run.out, 0)?;
        } else if let Some(risk) = self.start_risk
            && is_running_after(&handle, EARLY_STEP_DELAY)
        {
            // The risk goes to standard error like the progress, because it is no part of the result.
            output::note(risk.text());
        }
        self.follow(handle)
    }

    /// Prints a report that is not final yet. After the rules alone, only JSON findings are printed, or the step that
    /// they propose is kept for `scan`. A later stage prints the verdict.
    fn on_partial(&mut self, partial: &CheckedHost) -> Result<(), OpError> {
        let report = &partial.report;
        self.start_risk = report.start_risk;
        match (report.stage, &partial.proposal) {
            (ReportStage::RulesOnly, None) => write_problems_if_json(self.run, &report.problems)?,
            (ReportStage::RulesOnly, Some(proposal)) => self.early_note = early_step_note(report, &proposal.next_step),
            _ => write_verdict_and_problems(self.run, partial)?,
        }
        let has_table = !self.wants_step || !report.loss.entries.is_empty();
        let has_route =
            self.wants_step && report.broker == BrokerState::Stopped && report.serious_problems().next().is_some();
        let reserved_lines =
            CLOSING_LINES + if has_table { TABLE_LINES } else { 0 } + if has_route { ROUTE_LINES } else { 0 };
        Ok(flush_and_reserve(self.run.out, reserved_lines)?)
    }

    fn on_late(&mut self, problems: &[Problem]) -> Result<(), OpError> {
        if self.run.json {
            return write_problems_if_json(self.run, problems);
        }
        Ok(write_findings(self.run.out, problems, Occasion::Startup, finding_layout())?)
    }

    fn wants_step(&self) -> bool {
        self.wants_step
    }

    /// Asks for the whole route. The set has the topics whose records the route must not delete, which here is none.
    fn wants_outline(&self) -> Option<BTreeSet<String>> {
        Some(BTreeSet::new())
    }
}

/// Waits for at most `time`, and returns whether the scan is still running.
fn is_running_after(handle: &PlanHandle, time: Duration) -> bool {
    let start = Instant::now();
    while let Some(left) = time.checked_sub(start.elapsed()) {
        if let Err(RecvTimeoutError::Disconnected) = handle.events().recv_timeout(left) {
            return false;
        }
    }
    true
}

/// Returns the note that tells the operator to take `step` now, instead of waiting for the scan.
fn early_step_note(report: &HostReport, step: &NextStep) -> Option<String> {
    let verdict = report.verdict().map_or_default(|_| start_headline(report) + " ");
    let command = step.command().map_or_default(|command| format!(" Stop the scan with Ctrl-C, and run: {command}"));
    Some(format!("{verdict}This step need not wait for the scan: {}{command}", step.text()?))
}

/// Prints the verdict, and the problems that have not been printed yet.
fn write_verdict_and_problems(run: &mut PlanRun<'_>, checked: &CheckedHost) -> Result<(), OpError> {
    let report = &checked.report;
    let verdict = report.assessment.verdict;
    let mut listed = report.problems.clone();
    // The "own lock" is the warning that the running broker has locked its log dirs.
    let is_running = listed.iter().any(|problem| report.is_own_lock(problem));
    let (style, headline) = if is_running && verdict != StartVerdict::DoNotStart {
        listed.retain(|problem| !report.is_own_lock(problem));
        (Style::Plain, running_broker_text())
    } else {
        (verdict_style(verdict), start_headline(report))
    };
    if run.json {
        run.print_note(&printable(&headline))?;
        // `on_partial` has already printed what the rules found. `ProblemKind::Log` marks the findings of the scan.
        listed.retain(|problem| problem.kind == ProblemKind::Log || !checked.by_rules.contains(problem));
        return write_problems_if_json(run, &listed);
    }
    listed.extend_from_slice(&report.skipped_checks);
    match report.health_if_problem() {
        // A broker that must be stopped makes the verdict on its next start secondary.
        Some(health) if health_step(health).kind.is_stop() => {
            write_verdict(run.out, Style::Danger, &health_headline(health))?;
        }
        health => {
            write_verdict(run.out, style, &headline)?;
            if let Some(health) = health {
                write_verdict(run.out, Style::Warning, &health_headline(health))?;
            }
        }
    }
    write_filled_volume(run.out, report)?;
    write_last_stop(run.out, report.last_stop.as_ref())?;
    write_diagnoses(run.out, report, checked.next_step())?;
    Ok(write_findings(run.out, &listed, Occasion::Startup, finding_layout())?)
}

/// Prints the result of `--stop` or `--failed`. Their notes are part of the answer, so none is hidden.
fn write_stop_or_failed_check(
    run: &mut PlanRun<'_>,
    host: &Host,
    headline: &str,
    problems: &[Problem],
    style: Style,
    occasion: Occasion,
) -> Result<Exit, OpError> {
    let run_line = host.run_line(run.context, "preflight", Reading::Structure);
    let exit = exit_for_problems(problems);
    if run.json {
        JsonReport::new(run.out).run(&run_line)?;
        write_problems_if_json(run, problems)?;
        run.print_note(&printable(headline))?;
        JsonReport::new(run.out).end_with_headline(exit, headline)?;
    } else {
        write_verdict(run.out, style, headline)?;
        write_findings(run.out, problems, occasion, FindingLayout::Verbose)?;
        if matches!(occasion, Occasion::Shutdown)
            && !host.broker_state.is_down()
            && let Some(stop) = service::command_line(host, ServiceAction::Stop)
        {
            writeln!(run.out)?;
            next_command(run.out, "When the broker may stop, this command stops it:", stop)?;
        }
        write_provenance(run.out, &run_line)?;
    }
    Ok(exit)
}

fn write_problems_if_json(run: &mut PlanRun<'_>, problems: &[Problem]) -> Result<(), OpError> {
    if run.json {
        problems.iter().try_for_each(|problem| JsonReport::new(run.out).problem(problem))?;
    }
    Ok(())
}

fn plan_repairs(run: &mut PlanRun<'_>, host: &Host, problems: &[Problem]) -> Result<Exit, OpError> {
    let has_no_fix = |problem: &&Problem| problem.finding.severity > Severity::Routine && problem.fixes.is_empty();
    run.unfixed_problems = problems.iter().filter(has_no_fix).count();
    if !run.json {
        writeln!(run.out)?;
    }
    let exit = run.plan_and_show(host)?;
    if run.unfixed_problems > 0 {
        let problems = plural(run.unfixed_problems as u64, "problem", "problems");
        run.print_note(&format!("The plan does not repair {problems}. Follow the steps in the list above."))?;
    }
    Ok(exit)
}
