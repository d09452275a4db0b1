//! The JSON output of `watch`.

use std::io::{self, Write};

use serde::Serialize;

use crate::check::crash_loop::{Forecast, OfflineReads, forecast_report};
use crate::check::health::diagnosis::Harm;
use crate::cli::report::{BootFindingLine, JsonReport, Line, Report as _, time};
use crate::log::Severity;
use crate::observe::server_log::{BootEvent, BootProblem};
use crate::observe::{BootReport, BootSource, History, TimeEstimate};
use crate::ops::startup::follow::Update;
use crate::ops::{Exit, clock};
use crate::present::startup::kill_risks::kill_risks;
use crate::present::startup::outcome::Outcome;
use crate::present::startup::status::TroubleText;
use crate::present::startup::summary::phase_name;
use crate::terms::Timestamp;

/// Prints a startup as JSON lines.
#[derive(Default)]
pub(super) struct StartupJson {
    /// The earlier startups, which only the first report has.
    history: Option<History>,
    reads: OfflineReads,
    /// The step of the newest verdict, unless that is to wait.
    step: Option<String>,
}

impl StartupJson {
    pub(super) fn update(&mut self, out: &mut dyn Write, update: Update<'_>) -> io::Result<()> {
        match update {
            Update::Polled(report) => {
                if report.history.is_some() {
                    self.history.clone_from(&report.history);
                }
                for trouble in &report.troubles {
                    let event = TroubleText::of(trouble);
                    JsonReport::new(out).line(&Line::BootFinding(finding(trouble, &event)))?;
                }
                Ok(())
            }
            Update::Progress(report) => {
                let history = self.history.as_ref();
                let forecast = history.map(|history| forecast_report(report, history, self.reads));
                let mut line = boot_line(report, history, forecast.unwrap_or_default());
                line.advice = self.step.clone().or(line.advice);
                JsonReport::new(out).line_of("progress", &line)
            }
            Update::LastStop(stop) => JsonReport::new(out).line(&Line::BootFinding(BootFindingLine {
                code: "last_stop",
                severity: stop.problem.as_ref().map_or(Severity::Routine, |problem| problem.finding.severity),
                dir: None,
                partition: None,
                base_offset: None,
                lost_bytes: None,
                text: &stop.text,
                next: stop.next.as_deref().unwrap_or_default(),
            })),
            Update::OfflineReads(bytes) => {
                self.reads.bytes = bytes;
                Ok(())
            }
            Update::Verdict { text, step } => {
                self.step = step.map(str::to_owned);
                JsonReport::new(out).line(&Line::BootFinding(BootFindingLine {
                    code: "startup_verdict",
                    severity: step.map_or(Severity::Routine, |_| Severity::Fatal),
                    dir: None,
                    partition: None,
                    base_offset: None,
                    lost_bytes: None,
                    text,
                    next: step.unwrap_or("Wait."),
                }))
            }
            Update::WaitingForProcess | Update::WaitingForLog | Update::UnknownLayout | Update::WithoutLog(_) => Ok(()),
        }
    }
}

/// Prints the problems that block the next startup, and the summary.
pub(super) fn outcome(out: &mut dyn Write, outcome: &Outcome, exit: Exit) -> io::Result<()> {
    for problem in &outcome.problems {
        JsonReport::new(out).problem(problem)?;
    }
    for found in &outcome.diagnoses {
        JsonReport::new(out).line(&Line::BootFinding(BootFindingLine {
            code: found.code,
            severity: if found.harm == Harm::Note { Severity::Routine } else { Severity::Warning },
            dir: None,
            partition: None,
            base_offset: None,
            lost_bytes: None,
            text: &found.reason,
            next: &found.step_text(),
        }))?;
    }
    let step = outcome.step();
    let mut parts = vec![outcome.headline()];
    parts.extend(outcome.caveats());
    JsonReport::new(out).line_of(
        "summary",
        &BootEndLine {
            at: time(clock::now()),
            outcome: outcome.code(),
            logged_at: outcome.logged_at.map(|at| at.to_string()),
            text: &parts.join("; "),
            next: step.as_deref(),
            losses: outcome.losses,
            exit: exit.code(),
        },
    )
}

fn boot_line<'a>(report: &'a BootReport, history: Option<&'a History>, foresight: Forecast) -> BootLine<'a> {
    let killed_at = foresight.killed.as_ref().and_then(|kill| time(kill.at));
    let kill = foresight.killed.or(foresight.limit);
    let (logs_done, logs_total) = report.logs();
    let progress = report.progress;
    let left = progress.and_then(|progress| progress.left);
    let at = |of: fn(&TimeEstimate) -> i64| {
        let ms = of(&left?);
        time(Timestamp(report.at.0.saturating_add(ms)))
    };
    BootLine {
        at: time(report.at),
        phase: phase_name(report.phase),
        bytes_done: progress.map(|progress| progress.bytes_done),
        bytes_total: progress.map(|progress| progress.bytes_total),
        logs_done,
        logs_total,
        segments_done: report.segments_done,
        bytes_per_s: progress.and_then(|progress| progress.bytes_per_s),
        bytes_source: report.bytes_by.map(BootSource::name),
        end_time: at(|span| span.likely_ms),
        end_time_least: at(|span| span.least_ms),
        end_time_most: at(|span| span.most_ms),
        slowest_dir: report.slowest().map(|dir| dir.path.as_str()),
        refused: report.refused,
        failed_boots: history.map(|history| history.failed.len() as u64),
        could_end_it: history.map_or_default(kill_risks),
        not_seen: history.map_or(&[], |history| &history.supervision.unseen),
        crash_loop: foresight.crash_loop,
        killed_at,
        limit_at: kill.as_ref().and_then(|kill| time(kill.at)),
        killed_by: kill.as_ref().map(|kill| kill.who.clone()),
        raise: kill.map(|kill| kill.raise),
        fenced: report.catch_up.as_ref().and_then(|seen| seen.fenced),
        partitions: report.catch_up.as_ref().map(|seen| seen.partitions),
        partitions_not_in_sync: report.catch_up.as_ref().and_then(|seen| {
            // Until the broker registers, the ISRs in the metadata log are those of its previous run.
            seen.fenced.map(|_| seen.not_in_sync)
        }),
        retention_segments: report.first_pass.as_ref().filter(|pass| pass.is_complete()).map(|pass| pass.segments),
        retention_bytes: report.first_pass.as_ref().filter(|pass| pass.is_complete()).map(|pass| pass.bytes),
        advice: foresight.advice,
        dirs: report
            .dirs
            .iter()
            .map(|dir| BootDirLine {
                dir: &dir.path,
                unclean: dir.unclean,
                offline: dir.offline,
                bytes_done: dir.progress.map(|progress| progress.bytes_done),
                bytes_total: dir.progress.map(|progress| progress.bytes_total),
                bytes_per_s: dir.progress.and_then(|progress| progress.bytes_per_s),
                logs_done: dir.logs_done,
                logs_total: dir.logs_total,
                logs_source: dir.logs_by.map(BootSource::name),
                left_ms: dir.progress.and_then(|progress| Some(progress.left?.likely_ms)),
            })
            .collect(),
        threads: report
            .works
            .iter()
            .filter_map(|work| {
                Some(BootThreadLine {
                    dir: &report.dirs.get(work.dir)?.path,
                    thread: work.thread,
                    partition: &work.name,
                    base_offset: work.base_offset.0,
                    segments_done: work.segments_done,
                    segments_total: work.segments,
                    bytes_done: work.bytes_total.map(|_| work.bytes_done),
                    bytes_total: work.bytes_total,
                })
            })
            .collect(),
        sources: report
            .sources
            .iter()
            .map(|source| BootSourceLine {
                source: source.source.name(),
                at: source.at.and_then(time),
                trouble: source.trouble.as_deref(),
                turned: source.turned,
            })
            .collect(),
    }
}

fn finding<'a>(trouble: &BootProblem, event: &'a TroubleText) -> BootFindingLine<'a> {
    BootFindingLine {
        code: event.code,
        severity: if trouble.is_loss() { Severity::Loss } else { Severity::Routine },
        dir: event.dir.as_deref(),
        partition: event.partition.as_deref(),
        base_offset: match trouble.event {
            BootEvent::Cut { base_offset, .. } => Some(base_offset.0),
            _ => None,
        },
        lost_bytes: trouble.cut_bytes,
        text: &event.text,
        next: event.next,
    }
}

/// The progress of a startup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct BootLine<'a> {
    pub(crate) at: Option<String>,
    /// `starting`, `loading`, `catching_up`, `opening` or `ended`.
    pub(crate) phase: &'static str,
    /// `null` where the log dirs are not known.
    pub(crate) bytes_done: Option<u64>,
    pub(crate) bytes_total: Option<u64>,
    pub(crate) logs_done: u64,
    pub(crate) logs_total: u64,
    pub(crate) segments_done: u64,
    pub(crate) bytes_per_s: Option<u64>,
    /// The entry of `sources` that provides `bytes_done`.
    pub(crate) bytes_source: Option<&'static str>,
    /// When the partitions will be loaded at the current rate.
    pub(crate) end_time: Option<String>,
    /// The earliest and the latest estimate of that time.
    pub(crate) end_time_least: Option<String>,
    pub(crate) end_time_most: Option<String>,
    /// The log dir that finishes last, if there are several.
    pub(crate) slowest_dir: Option<&'a str>,
    /// The number of times the controller rejected the broker's registration.
    pub(crate) refused: u64,
    /// The number of failed startups since the broker was last up; `null` until the server log shows it.
    pub(crate) failed_boots: Option<u64>,
    /// The limits and supervisors that could kill the broker.
    pub(crate) could_end_it: Vec<String>,
    /// The sources of kill risks that could not be read.
    pub(crate) not_seen: &'a [String],
    /// The crash loop as a sentence, if there is one.
    pub(crate) crash_loop: Option<String>,
    /// When this startup will be killed before it finishes.
    pub(crate) killed_at: Option<String>,
    /// Like `killed_at`, but also set if it is unknown whether the startup finishes in time.
    pub(crate) limit_at: Option<String>,
    pub(crate) killed_by: Option<String>,
    pub(crate) raise: Option<String>,
    /// Whether the broker is fenced; `null` until the partitions are loaded, or if it is unknown.
    pub(crate) fenced: Option<bool>,
    /// The number of partitions with a replica on this broker.
    pub(crate) partitions: Option<u64>,
    pub(crate) partitions_not_in_sync: Option<u64>,
    /// What the first retention pass deletes, 30 s after the partitions are loaded; `null` while it is unknown.
    pub(crate) retention_segments: Option<u64>,
    pub(crate) retention_bytes: Option<u64>,
    /// Whether to wait, or to stop and recover offline.
    pub(crate) advice: Option<String>,
    pub(crate) dirs: Vec<BootDirLine<'a>>,
    pub(crate) threads: Vec<BootThreadLine<'a>>,
    pub(crate) sources: Vec<BootSourceLine<'a>>,
}

/// The progress of one log dir.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct BootDirLine<'a> {
    pub(crate) dir: &'a str,
    pub(crate) unclean: Option<bool>,
    pub(crate) offline: bool,
    pub(crate) bytes_done: Option<u64>,
    pub(crate) bytes_total: Option<u64>,
    pub(crate) bytes_per_s: Option<u64>,
    pub(crate) logs_done: u64,
    pub(crate) logs_total: Option<u64>,
    /// The source that provides `logs_done`.
    pub(crate) logs_source: Option<&'static str>,
    pub(crate) left_ms: Option<i64>,
}

/// The partition that one recovery thread is working on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct BootThreadLine<'a> {
    pub(crate) dir: &'a str,
    pub(crate) thread: usize,
    pub(crate) partition: &'a str,
    pub(crate) base_offset: i64,
    pub(crate) segments_done: u64,
    pub(crate) segments_total: Option<u64>,
    pub(crate) bytes_done: Option<u64>,
    pub(crate) bytes_total: Option<u64>,
}

/// A source of the numbers, and the time of its last update.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct BootSourceLine<'a> {
    pub(crate) source: &'static str,
    pub(crate) at: Option<String>,
    pub(crate) trouble: Option<&'a str>,
    /// The number of times the server log was rotated or truncated.
    pub(crate) turned: u64,
}

/// The outcome of a startup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct BootEndLine<'a> {
    pub(crate) at: Option<String>,
    /// `up`, `up_sync_unknown`, `failed`, `hung`, `stopped`, `killed`, `stopped_after_start`, `died_after_start` or
    /// `exited_after_start`.
    pub(crate) outcome: &'static str,
    /// The time of the outcome, as the server log has it. It is absent for a broker that is up.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) logged_at: Option<String>,
    pub(crate) text: &'a str,
    /// The remedy. It is absent if none is needed or known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) next: Option<&'a str>,
    pub(crate) losses: u64,
    pub(crate) exit: u8,
}
