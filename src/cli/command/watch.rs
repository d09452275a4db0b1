//! `watch`: prints the progress of a broker's startup every second, and how it ended.
//!
//! `ops::startup::follow` does the watching, and this file prints its updates. The *verdict* says whether to wait or to
//! intervene, and its *step* is what to do.

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use clap::Args as ClapArgs;
use serde::Serialize;

use crate::check::crash_loop::{OfflineReads, StartupForecast, forecast_startup};
use crate::check::health::diagnosis::Harm;
use crate::cli::output::{self, Style, dim};
use crate::cli::report::startup::StartupPrinter;
use crate::cli::report::{JsonLine, JsonReport, Report as _, StartupFindingLine, TextReport, rfc3339_or_none};
use crate::context::clock;
use crate::log::Severity;
use crate::observe::server_log::{LoggedProblem, StartupEvent};
use crate::observe::{ProgressSource, StartupHistory, StartupReport};
use crate::ops::startup::follow::{Update, WatchRequest, follow_startup};
use crate::ops::{Context, Exit, OpError};
use crate::present::findings::printable;
use crate::present::startup::last_stop::kill_risks;
use crate::present::startup::outcome::StartupOutcome;
use crate::present::startup::progress::{TroubleText, phase_name};
use crate::present::text::sentence;
use crate::terms::Timestamp;

pub(in crate::cli) const HELP: &str = "\
== watch
Prints the progress of log recovery once a second, with the time remaining.

Examples:
  krescue watch
  krescue watch --until-in-sync
  krescue watch --log /var/log/kafka/server.log --record startup.rec

Exit codes:
  0  The broker is up
  1  The broker died, or krescue failed
  2  Usage error
  3  The broker is up but lost data
";

#[derive(Debug, ClapArgs)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct WatchArgs {
    /// The broker's server.log. "-" reads standard input [default: the file that the broker logs to]
    #[arg(long, value_name = "FILE|-")]
    pub log: Option<PathBuf>,
    /// The broker's Prometheus exporter or Jolokia, as an HTTP URL [default: from its -javaagent options]
    #[arg(long, value_name = "URL")]
    pub metrics: Option<String>,
    /// Keep watching after startup until all the broker's partitions are in sync
    #[arg(long)]
    pub until_in_sync: bool,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
}

pub(in crate::cli) fn watch(
    context: &Context,
    args: &WatchArgs,
    record: Option<&Path>,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    let request = WatchRequest {
        log: args.log.as_deref(),
        metrics: args.metrics.as_deref(),
        record,
        until_in_sync: args.until_in_sync,
    };
    let mut text = StartupPrinter::new();
    let mut json = StartupJson::default();
    let (outcome, exit) = follow_startup(context, request, &mut |update: Update<'_>| {
        if matches!(update, Update::UnknownLayout) {
            output::warn(
                "The input so far fits no layout of a Kafka server log: no line has a timestamp and a log level. \
                 krescue keeps reading, in case this is the output of a start script.",
            );
        }
        if args.json {
            json.write_update(&mut JsonReport::new(out), update)?;
        } else {
            text.print_update(out, update)?;
        }
        Ok(out.flush()?)
    })?;
    if args.json {
        write_outcome_json(&mut JsonReport::new(out), &outcome, exit)?;
    } else {
        write_outcome_text(out, &outcome, exit)?;
    }
    out.flush()?;
    Ok(exit)
}

/// Prints how the startup ended, the problems that block the next one, and the next step.
fn write_outcome_text(out: &mut dyn Write, outcome: &StartupOutcome, exit: Exit) -> io::Result<()> {
    let style = match exit {
        Exit::Ok => Style::Good,
        Exit::Findings => Style::Warning,
        _ => Style::Danger,
    };
    writeln!(out)?;
    output::verdict::write(out, style, sentence(&outcome.headline()))?;
    if let Some(at) = outcome.logged_at {
        output::paragraph(out, 0, format!("Kafka logged this at {at}."))?;
    }
    for caveat in outcome.caveats() {
        output::paragraph(out, 0, sentence(&caveat))?;
    }
    if !outcome.problems.is_empty() {
        writeln!(out, "\n{}", output::heading("These problems block the next startup:"))?;
        for problem in &outcome.problems {
            TextReport::new(out).problem(problem)?;
        }
        writeln!(out)?;
    }
    for diagnosis in &outcome.diagnoses {
        let code = dim(format!("[{}]", diagnosis.code));
        output::paragraph(out, 0, format!("{} {code}", printable(&diagnosis.reason)))?;
        output::next_advice(out, printable(&diagnosis.step_text()))?;
    }
    match (outcome.remedy, outcome.general_advice()) {
        (Some(remedy), _) => output::next_advice(out, sentence(remedy)),
        (None, Some((text, command))) if outcome.diagnoses.is_empty() => output::next_command(out, text, command),
        (None, _) => Ok(()),
    }
}

#[derive(Default)]
struct StartupJson {
    /// The earlier startups, which only the first report has.
    history: Option<StartupHistory>,
    /// What an offline recovery would read, which the forecast compares with this startup.
    offline_reads: OfflineReads,
    /// The step of the newest verdict, unless that is to wait.
    step: Option<String>,
}

impl StartupJson {
    fn write_update(&mut self, json: &mut JsonReport<'_>, update: Update<'_>) -> io::Result<()> {
        match update {
            Update::Polled(report) => {
                if report.history.is_some() {
                    self.history.clone_from(&report.history);
                }
                for trouble in &report.troubles {
                    let event = TroubleText::of(trouble);
                    json.write_line(&JsonLine::StartupFinding(trouble_line(trouble, &event)))?;
                }
                Ok(())
            }
            Update::Progress(report) => {
                let history = self.history.as_ref();
                let forecast = history.map(|history| forecast_startup(report, history, self.offline_reads));
                let mut line = startup_line(report, history, forecast.unwrap_or_default());
                line.advice = self.step.clone().or(line.advice);
                json.write_line_of_kind("progress", &line)
            }
            Update::LastStop(stop) => {
                let severity = stop.problem.as_ref().map_or(Severity::Routine, |problem| problem.finding.severity);
                json.write_broker_finding("last_stop", severity, &stop.text, stop.next.as_deref().unwrap_or_default())
            }
            Update::OfflineReads(bytes) => {
                self.offline_reads.bytes = bytes;
                Ok(())
            }
            Update::Verdict { text, step } => {
                self.step = step.map(str::to_owned);
                let severity = if step.is_some() { Severity::Fatal } else { Severity::Routine };
                json.write_broker_finding("startup_verdict", severity, text, step.unwrap_or("Wait."))
            }
            Update::WaitingForProcess | Update::WaitingForLog | Update::UnknownLayout | Update::WithoutLog(_) => Ok(()),
        }
    }
}

/// Prints the problems that block the next startup, and the summary.
fn write_outcome_json(json: &mut JsonReport<'_>, outcome: &StartupOutcome, exit: Exit) -> io::Result<()> {
    for problem in &outcome.problems {
        json.problem(problem)?;
    }
    for diagnosis in &outcome.diagnoses {
        let severity = if diagnosis.harm == Harm::Note { Severity::Routine } else { Severity::Warning };
        json.write_broker_finding(diagnosis.code, severity, &diagnosis.reason, &diagnosis.step_text())?;
    }
    let step = outcome.specific_step();
    let mut parts = vec![outcome.headline()];
    parts.extend(outcome.caveats());
    let line = StartupEndLine {
        at: rfc3339_or_none(clock::now()),
        outcome: outcome.code(),
        logged_at: outcome.logged_at.map(|at| at.to_string()),
        text: &parts.join("; "),
        next: step.as_deref(),
        losses: outcome.losses,
        exit: exit.code(),
    };
    json.write_line_of_kind("summary", &line)
}

/// Builds the JSON `progress` line. `history` has the earlier startups, and `forecast` predicts whether a timeout will
/// kill this one.
fn startup_line<'a>(
    report: &'a StartupReport,
    history: Option<&'a StartupHistory>,
    forecast: StartupForecast,
) -> StartupLine<'a> {
    let killed_at = forecast.certain_kill.as_ref().and_then(|kill| rfc3339_or_none(kill.at));
    // A certain kill will end this startup before it finishes, and a possible one may.
    let kill = forecast.certain_kill.or(forecast.possible_kill);
    let (logs_done, logs_total) = report.partitions_done_and_total();
    let progress = report.progress;
    let estimate = progress.and_then(|progress| progress.left);
    let time_in = |ms: i64| rfc3339_or_none(Timestamp(report.at.0.saturating_add(ms)));
    let catch_up = report.catch_up.as_ref();
    let retention_pass = report.first_pass.as_ref().filter(|pass| pass.is_complete());
    let dirs = report.dirs.iter().map(|dir| StartupDirLine {
        dir: &dir.path,
        unclean: dir.unclean,
        offline: dir.offline,
        bytes_done: dir.progress.map(|progress| progress.bytes_done),
        bytes_total: dir.progress.map(|progress| progress.bytes_total),
        bytes_per_s: dir.progress.and_then(|progress| progress.bytes_per_s),
        logs_done: dir.logs_done,
        logs_total: dir.logs_total,
        logs_source: dir.logs_by.map(ProgressSource::name),
        left_ms: dir.progress.and_then(|progress| Some(progress.left?.likely_ms)),
    });
    let threads = report.works.iter().filter_map(|work| {
        Some(StartupThreadLine {
            dir: &report.dirs.get(work.dir)?.path,
            thread: work.thread,
            partition: &work.name,
            base_offset: work.base_offset.0,
            segments_done: work.segments_done,
            segments_total: work.segments,
            bytes_done: work.bytes_total.map(|_| work.bytes_done),
            bytes_total: work.bytes_total,
        })
    });
    let sources = report.sources.iter().map(|source| StartupSourceLine {
        source: source.source.name(),
        at: source.at.and_then(rfc3339_or_none),
        trouble: source.trouble.as_deref(),
        turned: source.turned,
    });
    StartupLine {
        at: rfc3339_or_none(report.at),
        phase: phase_name(report.phase),
        bytes_done: progress.map(|progress| progress.bytes_done),
        bytes_total: progress.map(|progress| progress.bytes_total),
        logs_done,
        logs_total,
        segments_done: report.segments_done,
        bytes_per_s: progress.and_then(|progress| progress.bytes_per_s),
        bytes_source: report.bytes_by.map(ProgressSource::name),
        end_time: estimate.and_then(|left| time_in(left.likely_ms)),
        end_time_least: estimate.and_then(|left| time_in(left.least_ms)),
        end_time_most: estimate.and_then(|left| time_in(left.most_ms)),
        slowest_dir: report.slowest_dir().map(|dir| dir.path.as_str()),
        refused: report.refused,
        failed_startups: history.map(|history| history.failed.len() as u64),
        could_end_it: history.map_or_default(kill_risks),
        not_seen: history.map_or(&[], |history| &history.supervision.unseen),
        crash_loop: forecast.crash_loop,
        killed_at,
        limit_at: kill.as_ref().and_then(|kill| rfc3339_or_none(kill.at)),
        killed_by: kill.as_ref().map(|kill| kill.cause.clone()),
        raise: kill.map(|kill| kill.limit_to_raise),
        fenced: catch_up.and_then(|state| state.fenced),
        partitions: catch_up.map(|state| state.partitions),
        // Until the broker registers, the ISRs in the metadata log are those of its previous run.
        partitions_not_in_sync: catch_up.filter(|state| state.fenced.is_some()).map(|state| state.not_in_sync),
        retention_segments: retention_pass.map(|pass| pass.segments),
        retention_bytes: retention_pass.map(|pass| pass.bytes),
        advice: forecast.advice,
        dirs: dirs.collect(),
        threads: threads.collect(),
        sources: sources.collect(),
    }
}

fn trouble_line<'a>(trouble: &LoggedProblem, event: &'a TroubleText) -> StartupFindingLine<'a> {
    StartupFindingLine {
        code: event.code,
        severity: if trouble.is_loss() { Severity::Loss } else { Severity::Routine },
        dir: event.dir.as_deref(),
        partition: event.partition.as_deref(),
        base_offset: match trouble.event {
            StartupEvent::Cut { base_offset, .. } => Some(base_offset.0),
            _ => None,
        },
        lost_bytes: trouble.cut_bytes,
        text: &event.text,
        next: event.next,
    }
}

/// The progress of a startup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(in crate::cli) struct StartupLine<'a> {
    at: Option<String>,
    /// `starting`, `loading` (the partitions), `catching_up` (with the metadata, while fenced), `opening` (unfenced,
    /// and starting the last components) or `ended`.
    phase: &'static str,
    /// The progress of Kafka's recovery. It is `null` if the log dirs are unknown.
    bytes_done: Option<u64>,
    bytes_total: Option<u64>,
    logs_done: u64,
    logs_total: u64,
    segments_done: u64,
    bytes_per_s: Option<u64>,
    /// The entry of `sources` that provides `bytes_done`.
    bytes_source: Option<&'static str>,
    /// When the partitions will be loaded at the current rate.
    end_time: Option<String>,
    /// The earliest estimate of that time. `end_time_most` is the latest.
    end_time_least: Option<String>,
    end_time_most: Option<String>,
    /// The log dir that finishes last, if there are several.
    slowest_dir: Option<&'a str>,
    /// The number of times the controller rejected the broker's registration.
    refused: u64,
    /// The number of failed startups since the broker was last up; `null` until the server log shows it.
    #[serde(rename = "failed_boots")]
    failed_startups: Option<u64>,
    /// The limits and supervisors that could kill the broker.
    could_end_it: Vec<String>,
    /// The sources of kill risks that could not be read.
    not_seen: &'a [String],
    /// The crash loop as a sentence, if there is one.
    crash_loop: Option<String>,
    /// When a timeout will kill the broker, if that is before the startup can finish.
    killed_at: Option<String>,
    /// Like `killed_at`, but also set if it is unknown whether the startup finishes in time.
    limit_at: Option<String>,
    /// Which timeout that is. `raise` is the setting that you must raise.
    killed_by: Option<String>,
    raise: Option<String>,
    /// Whether the broker is fenced; `null` until the partitions are loaded, or if it is unknown.
    fenced: Option<bool>,
    /// The number of replicas on this broker. `partitions_not_in_sync` of them are not in the ISR.
    partitions: Option<u64>,
    partitions_not_in_sync: Option<u64>,
    /// This and `retention_bytes` are what the first retention check deletes, 30 s after the partitions are loaded.
    retention_segments: Option<u64>,
    retention_bytes: Option<u64>,
    /// A sentence that says whether to wait, to stop the broker, or to recover it offline.
    advice: Option<String>,
    dirs: Vec<StartupDirLine<'a>>,
    threads: Vec<StartupThreadLine<'a>>,
    sources: Vec<StartupSourceLine<'a>>,
}

/// The progress of one log dir.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct StartupDirLine<'a> {
    dir: &'a str,
    unclean: Option<bool>,
    offline: bool,
    bytes_done: Option<u64>,
    bytes_total: Option<u64>,
    bytes_per_s: Option<u64>,
    logs_done: u64,
    logs_total: Option<u64>,
    /// The source that provides `logs_done`.
    logs_source: Option<&'static str>,
    left_ms: Option<i64>,
}

/// The partition that one recovery thread is working on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct StartupThreadLine<'a> {
    dir: &'a str,
    thread: usize,
    partition: &'a str,
    base_offset: i64,
    segments_done: u64,
    segments_total: Option<u64>,
    bytes_done: Option<u64>,
    bytes_total: Option<u64>,
}

/// A source of the numbers, and the time of its last update.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct StartupSourceLine<'a> {
    source: &'static str,
    at: Option<String>,
    trouble: Option<&'a str>,
    /// The number of times the server log was rotated or truncated.
    turned: u64,
}

/// The outcome of a startup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(in crate::cli) struct StartupEndLine<'a> {
    at: Option<String>,
    /// How the startup has ended, as [a code](scripting.md#outcomes-of-watch).
    outcome: &'static str,
    /// The time of the outcome, as the server log has it. It is absent for a broker that is up.
    #[serde(skip_serializing_if = "Option::is_none")]
    logged_at: Option<String>,
    text: &'a str,
    /// The remedy. It is absent if none is needed or known.
    #[serde(skip_serializing_if = "Option::is_none")]
    next: Option<&'a str>,
    /// The number of events that deleted data or took a part of the broker, such as a log dir, out of service.
    losses: u64,
    exit: u8,
}
