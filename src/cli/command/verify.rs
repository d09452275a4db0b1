//! `verify`: checks every batch and index entry. With `--fix`, it rebuilds invalid indexes.

use std::collections::BTreeSet;
use std::io::Write;

use clap::Args as ClapArgs;
use serde::Serialize;

use crate::check::report::HostReport;
use crate::check::verdict::StartVerdict;
use crate::cli::args::ApplyArgs;
use crate::cli::args::value::{parse_partition, parse_topic_or_partition};
use crate::cli::output::{self, Style};
use crate::cli::plan_run::PlanRun;
use crate::cli::planning::{ScanProgress, wait_for_draft_plan};
use crate::cli::report::findings::{
    finding_layout, styled_headline, worst_style, write_findings, write_next_step, write_provenance, write_verdict,
};
use crate::cli::report::{JsonReport, ProgressReport, Report, RunSummary, SummaryAdvice};
use crate::cli::signals::StopSignal;
use crate::engine::{DraftPlan, PlanHandle, Reading, VerifiedLog};
use crate::format::file_name::DirName;
use crate::host::{Host, HostAccess, has_problems};
use crate::log::FindingCode;
use crate::ops::check::{CheckDepth, CheckObserver, check};
use crate::ops::next_step::Advisor;
use crate::ops::offline::gate::check_stopped;
use crate::ops::offline::prepare::Observer;
use crate::ops::offline::{location_options, resume_verification};
use crate::ops::verify::{Verification, VerifyResult};
use crate::ops::{Context, Exit, OpError};
use crate::plan::preflight::Problem;
use crate::present::findings::Occasion;
use crate::present::offline::request::Request;
use crate::route::next_step::{NextStep, StepKind};
use crate::settings::{QuarantineSetting, parse_rate};
use crate::terms::{CommandLine, TopicPartition};

pub(super) const HELP: &str = "\
== verify
Also reads the data before the recovery point, which Kafka does not check at
startup. Changes nothing without --fix --apply.

{checks}

Examples:
  krescue verify --resume --rate 20MiB/s
  krescue verify --skipped
  krescue verify orders-7 --fix --apply

{plan}
";

#[derive(Debug, ClapArgs)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct VerifyArgs {
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    /// Continue an interrupted run. Skips verified partitions that have not changed
    #[arg(long)]
    pub resume: bool,
    /// Check only the segments that a recovery has skipped after a process crash
    #[arg(long, conflicts_with_all = ["resume", "fix", "partition", "names"])]
    pub skipped: bool,
    /// The read limit while the broker is running [default: 50MiB/s]
    #[arg(long, value_name = "RATE", value_parser = parse_rate)]
    pub rate: Option<u64>,
    /// Plan to rebuild invalid indexes from the batches
    #[arg(long)]
    pub fix: bool,
    /// Whether to apply the plan of `--fix`.
    #[command(flatten)]
    pub answers: ApplyArgs,
    /// Back up replaced files here for undo, or "none" [default: quarantine in the state dir]
    #[arg(long, value_name = "DIR|none")]
    pub quarantine: Option<QuarantineSetting>,
    /// Verify only these partitions, such as orders-7
    #[arg(long, value_name = "PARTITION", num_args = 1.., value_delimiter = ',', value_parser = parse_partition)]
    pub partition: Vec<TopicPartition>,
    /// Only these topics or partitions, such as orders or orders-7
    #[arg(value_name = "TOPIC[-N]", value_delimiter = ',', value_parser = parse_topic_or_partition)]
    pub names: Vec<String>,
}

/// Runs `verify`: reads the partitions, and passes the findings to the preflight check for a verdict on the broker.
/// With `--fix`, it then plans to rebuild the invalid indexes.
pub(in crate::cli) fn verify(context: &Context, args: &VerifyArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let rebuild = |wrong_indexes| Request::RebuildIndexes(args.partition.clone(), wrong_indexes);
    let mut run = PlanRun::new(context, rebuild(BTreeSet::new()), &args.answers, args.json, out);
    if let Some(exit) = run.check_and_apply_stored()? {
        return Ok(exit);
    }
    let host = Host::find(context, HostAccess::ALL_FILES)?;
    // No listing is cached, because a running broker deletes segments during a long verification.
    let host = if host.broker_state.is_down() { host } else { host.uncached() };
    let wants_plan = args.fix || args.answers.apply;
    if wants_plan {
        check_stopped(&host)?;
    }
    let run_line = host.run_line(context, "verify", Reading::Everything);
    if args.json {
        JsonReport::new(run.out).run(&run_line)?;
    }
    let result = verify_partitions(&mut run, &host, args)?;
    // The broker gets no verdict from a stopped run, from a few intact partitions, or if a plan is printed instead.
    let is_selection = args.skipped || !args.partition.is_empty();
    let is_intact_selection = is_selection && result.exit() == Exit::Ok;
    let has_plan = wants_plan && !result.wrong_indexes().is_empty();
    let (host, checked) = if result.is_stopped || is_intact_selection || has_plan {
        (host, None)
    } else {
        // A running broker has created and deleted partitions since its metadata was read.
        let access = HostAccess::PREFLIGHT;
        let host = if host.broker_state.is_down() { host.with_access(access) } else { host.reopen(access)? };
        let checked = check(&host, CheckDepth::Batches, &mut VerifiedFindings(&result))?;
        (host, Some(checked))
    };
    let preflight_step = checked.as_ref().map_or(NextStep::NOTHING, |checked| checked.next_step().clone());
    let report = checked.map(|checked| checked.report);
    if args.json {
        write_json(run.out, &result)?;
    } else {
        // The verdict HEALTHY is not printed. It is about the replicas, and could be read as the result of verifying.
        let notable = report.as_ref().filter(|report| report.health.is_none() || report.health_if_problem().is_some());
        if let Some((style, text)) = notable.map(styled_headline) {
            write_verdict(run.out, style, &text)?;
        }
        write_text(run.out, &result)?;
        write_provenance(run.out, &run_line)?;
    }
    if wants_plan && !result.is_stopped {
        if !args.json {
            writeln!(run.out)?;
        }
        let wrong_indexes = result.wrong_indexes();
        if !wrong_indexes.is_empty() {
            run.request = rebuild(wrong_indexes);
            run.unfixed_problems = result.count_unrepairable();
            return run.plan_and_show(&host);
        }
        run.print_note("No index needs to be rebuilt.")?;
    }
    let next = next_step(context, &host, args, &result, report.as_ref(), preflight_step);
    let exit = result.exit();
    if args.json {
        let mut advice = SummaryAdvice::from_step(&next, None);
        if let Some(report) = report {
            advice = SummaryAdvice::from_report(&report, &next.into());
            advice.set_verdict(&report);
        }
        JsonReport::new(run.out).end_without_plan(&RunSummary { exit, advice, ..RunSummary::empty() })?;
    } else {
        write_next_step(run.out, &next)?;
    }
    Ok(exit)
}

/// Gives the preflight check what a verification has found.
struct VerifiedFindings<'a>(&'a VerifyResult);

impl Observer for VerifiedFindings<'_> {
    fn follow(&mut self, handle: PlanHandle) -> Result<DraftPlan, OpError> {
        wait_for_draft_plan(handle, |_| Ok(()))
    }
}

impl CheckObserver for VerifiedFindings<'_> {
    fn verified(&mut self) -> Option<Vec<Problem>> {
        Some(self.0.problems())
    }
}

/// Verifies the partitions while showing the progress. SIGINT and SIGTERM stop it.
fn verify_partitions(run: &mut PlanRun<'_>, host: &Host, args: &VerifyArgs) -> Result<VerifyResult, OpError> {
    let context = run.context;
    let listing = wait_for_draft_plan(host.start_plan(host.structure_spec(context))?, |_| Ok(()))?.plan;
    let verification = if args.skipped {
        Verification::prepare_skipped(context, host, &listing)
    } else {
        Verification::prepare(context, host, &listing, &args.partition, args.resume)?
    };
    let stop = StopSignal::catch_signals();
    let mut progress = ProgressReport::start();
    verification.run(|handle| {
        if stop.was_received() {
            handle.cancel();
        }
        match progress.show_if_due(&handle.progress()) {
            Some(line) => run.print_progress(line),
            None => Ok(()),
        }
    })
}

fn write_text(out: &mut dyn Write, result: &VerifyResult) -> Result<(), OpError> {
    let problems = result.problems();
    let style = if result.is_stopped { Style::Warning } else { worst_style(&problems) };
    write_verdict(out, style, &result.headline())?;
    for note in result.notes() {
        output::paragraph(out, 0, note)?;
    }
    Ok(write_findings(out, &problems, Occasion::Startup, finding_layout())?)
}

/// Chooses the advice that ends the output: to continue a stopped run, to repair damage, or to rebuild indexes.
/// `preflight_step` is the step that the preflight check has proposed.
fn next_step(
    context: &Context,
    host: &Host,
    args: &VerifyArgs,
    result: &VerifyResult,
    report: Option<&HostReport>,
    preflight_step: NextStep,
) -> NextStep {
    let wrong_indexes = result.wrong_indexes();
    let rebuild = Request::RebuildIndexes(args.partition.clone(), wrong_indexes.clone());
    if result.is_stopped {
        let command = if args.skipped {
            CommandLine::verify().skipped().with(&location_options(context))
        } else {
            resume_verification(context, &args.partition)
        };
        return StepKind::ContinueVerification(command).into();
    }
    let is_blocked = report.and_then(HostReport::verdict) == Some(StartVerdict::DoNotStart);
    if result.exit() == Exit::Ok && !is_blocked {
        return NextStep::NOTHING;
    }
    // A salvage rewrites the indexes of its segments, so the damage comes first.
    let broker_step =
        if wrong_indexes.is_empty() || result.count_unrepairable() > 0 { preflight_step } else { NextStep::NOTHING };
    // Only a step that applies a plan of krescue has arguments.
    if broker_step.arguments().is_some() {
        return broker_step;
    }
    let mut progress = ScanProgress;
    let mut advisor = Advisor::new(context, host, None, &mut progress);
    // A salvage replaces the advice to start the broker. The preflight check gives that advice despite damage below the
    // recovery point, which Kafka does not read at startup.
    if matches!(broker_step.kind, StepKind::Start(_))
        && let Some(salvage) = advisor.propose_first_salvage(result.damaged_partitions())
        && (salvage.command.is_some() || wrong_indexes.is_empty())
    {
        return salvage.next_step;
    }
    if wrong_indexes.is_empty() {
        return broker_step;
    }
    let code = Some(FindingCode::IndexCorrupt.name());
    let proposal = advisor.propose(rebuild, "rebuild the invalid indexes", code);
    proposal.map_or(broker_step, |proposal| proposal.next_step)
}

fn write_json(out: &mut dyn Write, result: &VerifyResult) -> Result<(), OpError> {
    let mut report = JsonReport::new(out);
    for (dir, finding) in &result.unread_dirs {
        report.finding(Some(dir), None, finding)?;
    }
    for log in &result.logs {
        write_json_log(&mut report, log)?;
    }
    for note in std::iter::once(result.headline()).chain(result.notes()) {
        output::note(note);
    }
    Ok(())
}

fn write_json_log(report: &mut JsonReport<'_>, log: &VerifiedLog) -> Result<(), OpError> {
    let dir_name = DirName::parse(&log.dir_name);
    let partition = dir_name.partition();
    let line = VerifiedLine {
        dir: log.log_dir.display().to_string(),
        dir_name: &log.dir_name,
        topic: partition.map(|partition| partition.topic.as_str()),
        partition: partition.map(|partition| partition.partition),
        segments: log.segments,
        bytes: log.bytes,
        findings: log.findings.len() as u64,
        good: !has_problems(&log.findings),
    };
    report.write_line_of_kind("verified", &line)?;
    for finding in &log.findings {
        report.finding(Some(&log.log_dir), Some(&log.dir_name), finding)?;
    }
    Ok(())
}

/// A partition that `verify` has read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct VerifiedLine<'a> {
    pub(crate) dir: String,
    pub(crate) dir_name: &'a str,
    pub(crate) topic: Option<&'a str>,
    pub(crate) partition: Option<i32>,
    pub(crate) segments: u64,
    pub(crate) bytes: u64,
    pub(crate) findings: u64,
    /// Whether all of its findings are `routine`.
    pub(crate) good: bool,
}
