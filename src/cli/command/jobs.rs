//! `jobs`: lists the running and past jobs. A *job* is a process that applies one plan.

use std::io::{self, Write};
use std::path::Path;

use clap::Args as ClapArgs;
use serde::Serialize;

use crate::cli::output::{self, Align, Style, Table, bar, paragraph};
use crate::cli::report::findings::report_unreadable_state;
use crate::cli::report::{JsonLine, JsonReport, ProgressLine, rfc3339_or_none};
use crate::engine::{JobOutcome, JobState, JobSummary, PlanStore, list_jobs};
use crate::ops::offline::{killed_job_advice, location_options};
use crate::ops::{Context, Exit, OpError, clock};
use crate::present::command_line::short_hash;
use crate::present::offline::review::title;
use crate::present::text::{age, count, plural, sentence};
use crate::terms::{CommandLine, Timestamp};

pub(super) const HELP: &str = "\
== jobs
A job applies one plan. It keeps running if the terminal is closed.

Examples:
  krescue jobs
  krescue jobs --json

Exit codes:
  0  The jobs were listed
  1  krescue failed
  2  Usage error
  3  A job's record cannot be read
";

#[derive(Debug, ClapArgs)]
pub(crate) struct JobsArgs {
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
}

/// The width of a progress bar, in columns.
const BAR_CELLS: usize = 20;
/// This many of the newest jobs get the title of their plan. A title costs a read of the whole plan.
const MAX_TITLES: usize = 10;

pub(in crate::cli) fn jobs(context: &Context, args: &JobsArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let state_dir = &context.state_dir()?.value;
    let jobs = list_jobs(state_dir)?;
    let unreadable = JobSummary::unreadable_job_warnings(state_dir);
    if args.json {
        let mut report = JsonReport::new(out);
        for job in &jobs {
            report.write_line_of_kind("job", &job_line(context, state_dir, job))?;
            if let Some(progress) = progress_line(job) {
                report.write_line(&JsonLine::Progress(progress))?;
            }
        }
    } else if !jobs.is_empty() {
        write_jobs(context, state_dir, &jobs, out)?;
    } else if unreadable.is_empty() {
        paragraph(out, 0, format!("There are no jobs in {}.", state_dir.display()))?;
    }
    report_unreadable_state(&unreadable, args.json, out)
}

fn write_jobs(context: &Context, state_dir: &Path, jobs: &[JobSummary], out: &mut dyn Write) -> io::Result<()> {
    let running: Vec<&JobSummary> = jobs.iter().filter(|job| job.state == JobState::Running).collect();
    match running.len() as u64 {
        0 => writeln!(out, "No job is running.\n")?,
        number => writeln!(out, "{} running.\n", plural(number, "job is", "jobs are"))?,
    }
    let mut table = Table::new(&["JOB", "PLAN", "STATE", "STARTED", "BY"].map(|name| (name, Align::Left)));
    let store = PlanStore::new(state_dir);
    for (index, job) in jobs.iter().enumerate() {
        let line = job_line(context, state_dir, job);
        let state = match &job.state {
            JobState::Running => Style::Plain.paint("running"),
            JobState::Ended(JobOutcome::Done) => Style::Good.paint("done"),
            JobState::Ended(JobOutcome::DoneButLeft { .. }) => Style::Warning.paint("partly done"),
            _ => Style::Danger.paint(line.state),
        };
        let plan = short_hash(&line.plan).to_owned();
        let started = age(job.spec.started_at, context.now);
        table.row(vec![line.id, plan, state.to_string(), started, line.who]);
        if jobs.len() - index <= MAX_TITLES
            && let Ok(stored) = store.find(&job.spec.plan)
        {
            table.line_under_row(format!("  {}", title(&stored.plan)));
        }
        if job.state == JobState::Running
            && let Some(progress) = &job.progress
        {
            let done = progress.steps_done;
            let total = progress.steps_total;
            let steps = plural(total, "step", "steps");
            table.line_under_row(format!("  {} {} of {steps}", bar(done, total, BAR_CELLS), count(done)));
        }
        if let Some(cause) = &line.cause {
            table.line_under_row(format!("  {}", sentence(cause)));
        }
    }
    table.write(out)?;
    if let Some(job) = running.first() {
        let stop = CommandLine::stop().job(job.id.to_string()).with(&location_options(context)).to_string();
        writeln!(out, "\nTo stop it after its current step: {}", output::command(stop))?;
    }
    Ok(())
}

fn job_line(context: &Context, state_dir: &Path, job: &JobSummary) -> JobLine {
    let (state, cause) = match &job.state {
        JobState::Running => ("running", None),
        JobState::Killed => ("killed", Some(killed_job_advice(context, state_dir, &job.spec))),
        JobState::Ended(JobOutcome::Done) => ("done", None),
        JobState::Ended(JobOutcome::DoneButLeft { left }) => {
            ("done_but_left", Some(plural(*left, "partition was left unchanged", "partitions were left unchanged")))
        }
        JobState::Ended(JobOutcome::Refused { cause }) => ("refused", Some(cause.clone())),
        JobState::Ended(JobOutcome::Stopped) => ("stopped", None),
        JobState::Ended(JobOutcome::Failed { cause }) => ("failed", Some(cause.clone())),
    };
    JobLine {
        id: job.id.to_string(),
        state,
        cause,
        plan: job.spec.plan.clone(),
        started: job.spec.started_at.rfc3339(),
        who: job.spec.who.to_string(),
        confirmed: job.spec.confirmed,
    }
}

/// Returns a job's counters. The rate and the end time are set only while the job is running and has read something.
fn progress_line(job: &JobSummary) -> Option<ProgressLine> {
    let progress = job.progress.as_ref()?;
    let (bytes_done, bytes_total) = progress.bytes();
    let now = clock::now();
    let elapsed_ms = u64::try_from(now.0.saturating_sub(job.spec.started_at.0)).unwrap_or(0);
    let has_rate = job.state == JobState::Running && bytes_done > 0 && elapsed_ms > 0;
    let bytes_per_s = has_rate.then(|| bytes_done.saturating_mul(1000) / elapsed_ms.max(1));
    let end_time = match bytes_per_s {
        Some(rate @ 1..) if bytes_done < bytes_total => {
            let left_ms = i64::try_from((bytes_total - bytes_done).saturating_mul(1000) / rate);
            left_ms.ok().and_then(|left_ms| rfc3339_or_none(Timestamp(now.0.saturating_add(left_ms))))
        }
        _ => None,
    };
    Some(ProgressLine { job: Some(job.id.to_string()), bytes_per_s, end_time, ..ProgressLine::of(progress) })
}

/// A job. Its `progress` line follows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct JobLine {
    pub(crate) id: String,
    /// `running`, `done`, `done_but_left` (with unchanged partitions), `refused`, `stopped`, `failed` or `killed`.
    pub(crate) state: &'static str,
    /// The reason for a refusal or a failure.
    pub(crate) cause: Option<String>,
    pub(crate) plan: String,
    /// When the job was started. `who` names the user.
    pub(crate) started: String,
    pub(crate) who: String,
    pub(crate) confirmed: crate::engine::Confirmed,
}
