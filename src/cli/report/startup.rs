//! Prints a broker's startup as text, for `watch` and `replay`: its progress, the problems in the server log, and the
//! forecast of whether a supervisor such as systemd will kill the broker before it is up.

use std::collections::{BTreeMap, HashSet};
use std::fmt::Display;
use std::io::{self, Write};

use jiff::tz::TimeZone;

use crate::check::crash_loop::{OfflineReads, StartupForecast, forecast_startup};
use crate::cli::output::{self, Style, dim};
use crate::observe::server_log::{LoggedProblem, StartupPhase};
use crate::observe::{StartupHistory, StartupReport};
use crate::ops::startup::follow::{Update, pipe_hint};
use crate::present::findings::printable;
use crate::present::startup::last_stop::kill_risks;
use crate::present::startup::progress::{self, TroubleText};
use crate::present::startup::remedy;
use crate::present::text::{capitalized, clock, plural, sentence};
use crate::terms::Timestamp;

const BAR_COLUMNS: usize = 10;
/// The time between two lines with the details of the progress, in ms.
const DETAILS_INTERVAL_MS: i64 = 15_000;
/// The number of harmless events with the same code that one poll lists without `--verbose`.
const MAX_SIMILAR: u64 = 3;

/// Prints the updates of a watched startup. It remembers what it has printed, so that only the progress line repeats.
pub(in crate::cli) struct StartupPrinter {
    zone: TimeZone,
    history: Option<StartupHistory>,
    /// How much `krescue recover` would read. The forecast compares that with waiting for Kafka's own recovery.
    reads: OfflineReads,
    forecast: StartupForecast,
    has_printed_retention: bool,
    /// Whether the newest verdict asks the operator to act instead of waiting. It is `None` until there is one.
    verdict_needs_action: Option<bool>,
    /// The last printed state of the sources that the figures come from, such as the server log.
    printed_sources: Option<String>,
    details_printed_at: Option<Timestamp>,
    printed_advice: HashSet<&'static str>,
}

impl StartupPrinter {
    pub(in crate::cli) fn new() -> Self {
        Self {
            zone: TimeZone::system(),
            history: None,
            reads: OfflineReads::default(),
            forecast: StartupForecast::default(),
            has_printed_retention: false,
            verdict_needs_action: None,
            printed_sources: None,
            details_printed_at: None,
            printed_advice: HashSet::new(),
        }
    }

    pub(in crate::cli) fn print_update(&mut self, out: &mut dyn Write, update: Update<'_>) -> io::Result<()> {
        match update {
            Update::LastStop(stop) => {
                write_labelled(out, "Last stop", printable(&stop.text))?;
                stop.next.as_deref().map_or(Ok(()), |next| write_labelled(out, "Next", printable(next)))
            }
            Update::OfflineReads(bytes) => {
                self.reads.bytes = bytes;
                Ok(())
            }
            Update::Verdict { text, step } => {
                self.verdict_needs_action = Some(step.is_some());
                let style = step.map_or(Style::Heading, |_| Style::Danger);
                write_labelled(out, style.paint("Verdict"), printable(text))?;
                write_labelled(out, "Next", printable(step.unwrap_or("Wait.")))
            }
            Update::WaitingForProcess => writeln!(out, "Waiting for the broker to start."),
            Update::WaitingForLog => writeln!(out, "Waiting for the server log to show a startup."),
            // The caller warns that the input does not look like a server log.
            Update::UnknownLayout => Ok(()),
            Update::WithoutLog(why) => {
                let text = format!(
                    "There is no server log to read: {why}. The progress comes from the broker's threads and files, \
                     which do not show truncations or errors."
                );
                write_labelled(out, output::warning("Warning"), text)?;
                write_labelled(out, "Next", pipe_hint())
            }
            Update::Polled(report) => {
                self.write_risks(out, report)?;
                self.write_problems(out, &report.troubles)
            }
            Update::Progress(report) => {
                self.write_forecast(out, report)?;
                self.write_sources(out, report)?;
                self.write_progress(out, report)
            }
        }
    }

    /// Prints what could kill the broker and what retention will delete, once each.
    fn write_risks(&mut self, out: &mut dyn Write, report: &StartupReport) -> io::Result<()> {
        if let Some(history) = &report.history {
            self.history = Some(history.clone());
            for risk in kill_risks(history) {
                write_labelled(out, output::warning("Kill risk"), sentence(&risk))?;
            }
            for what in &history.supervision.unseen {
                // This matters only if there is an earlier kill to explain.
                if output::verbose() || !history.failed.is_empty() {
                    let text = format!("Could not read {what}, so the cause of earlier kills is unknown.");
                    write_labelled(out, "Note", text)?;
                }
            }
        }
        if !self.has_printed_retention
            && let Some(pass) = &report.first_pass
        {
            self.has_printed_retention = true;
            if let Some(text) = progress::first_retention_text(pass) {
                write_labelled(out, output::warning("Retention"), sentence(&text))?;
            }
        }
        Ok(())
    }

    /// Prints the errors and losses in the server log. Of harmless events with one code, only `MAX_SIMILAR` are shown.
    fn write_problems(&mut self, out: &mut dyn Write, problems: &[LoggedProblem]) -> io::Result<()> {
        let losses = problems.iter().filter(|problem| problem.is_loss());
        let damaged: HashSet<_> = losses.filter_map(|loss| TroubleText::of(loss).partition).collect();
        let mut harmless_counts: BTreeMap<&str, u64> = BTreeMap::new();
        for problem in problems {
            let event = TroubleText::of(problem);
            let (label, style) = match (problem.is_loss(), event.code) {
                (true, "dir_offline" | "metadata_not_applied" | "cleaner_dead")
                | (false, "fatal" | "error" | "log_failed") => ("ERROR", Style::Danger),
                (true, _) => ("DATA LOSS", Style::Danger),
                (false, _) => ("Note", Style::Plain),
            };
            let is_urgent = remedy::urgent_remedy(problem).is_some();
            let explains_loss = event.partition.as_ref().is_some_and(|partition| damaged.contains(partition));
            let is_harmless = style == Style::Plain && !explains_loss && !is_urgent;
            if is_harmless && !output::verbose() {
                let count = harmless_counts.entry(event.code).or_default();
                *count += 1;
                if *count > MAX_SIMILAR {
                    continue;
                }
            }
            let partition = event.partition.map_or_default(|name| format!("{name}: "));
            let code = dim(format!("[{}]", event.code));
            write_labelled(out, style.paint(label), format!("{partition}{} {code}", sentence(&event.text)))?;
            let needs_advice = (problem.is_loss() || is_urgent) && !event.next.is_empty();
            if needs_advice && self.printed_advice.insert(event.next) {
                write_labelled(out, "Next", sentence(event.next))?;
            }
        }
        for (code, count) in harmless_counts.into_iter().filter(|(_, count)| *count > MAX_SIMILAR) {
            let events = plural(count - MAX_SIMILAR, "similar event is", "similar events are");
            let code = dim(format!("[{code}]"));
            write_labelled(out, "Note", format!("{events} hidden. Use --verbose to see all. {code}"))?;
        }
        Ok(())
    }

    /// Prints the crash loop, the predicted kill and the advice when they first appear or change.
    fn write_forecast(&mut self, out: &mut dyn Write, report: &StartupReport) -> io::Result<()> {
        let history = self.history.as_ref();
        let forecast = history.map_or_default(|history| forecast_startup(report, history, self.reads));
        let previous = &self.forecast;
        // A crash loop is printed once, and only if no verdict was printed.
        let has_verdict = self.verdict_needs_action.is_some();
        if !has_verdict && let (Some(text), None) = (&forecast.crash_loop, &previous.crash_loop) {
            write_labelled(out, output::danger("Warning"), sentence(text))?;
        }
        if let (Some(kill), None) = (&forecast.certain_kill, &previous.certain_kill) {
            let at = clock(kill.at, &self.zone);
            let text = format!("This startup WILL BE KILLED at {at} by {}. Raise {}.", kill.cause, kill.limit_to_raise);
            write_labelled(out, output::danger("Warning"), text)?;
        }
        if let (Some(limit), None) = (&forecast.possible_kill, &previous.possible_kill) {
            let at = clock(limit.at, &self.zone);
            let text = format!(
                "If the broker is not up by then, it may be killed at {at} by {}. Raise {}.",
                limit.cause, limit.limit_to_raise
            );
            write_labelled(out, output::warning("Warning"), text)?;
        }
        // The numbers in the advice change with every poll, so only its first words are compared.
        let advice_start = |from: &StartupForecast| Some(from.advice.as_ref()?.split([':', ',']).next()?.to_owned());
        if let Some(text) = &forecast.advice
            && advice_start(&forecast) != advice_start(previous)
            && self.verdict_needs_action != Some(true)
        {
            write_labelled(out, output::heading("Advice"), sentence(text))?;
        }
        self.forecast = forecast;
        Ok(())
    }

    /// Prints the sources of the numbers when they change: all with `--verbose`, or else those with a problem.
    fn write_sources(&mut self, out: &mut dyn Write, report: &StartupReport) -> io::Result<()> {
        let (state, text) = if output::verbose() {
            let state = format!("{:?}", progress::source_state(report));
            (state, progress::sources_text(report, report.at))
        } else if report.end.is_some() {
            // The problems of a source only affect the progress, not the outcome.
            return Ok(());
        } else {
            let text = output::join_lines(progress::source_problems(report));
            (text.clone(), text)
        };
        if self.printed_sources.as_ref() == Some(&state) {
            return Ok(());
        }
        self.printed_sources = Some(state);
        if text.is_empty() {
            return Ok(());
        }
        write_labelled(out, "Sources", text)
    }

    fn write_progress(&mut self, out: &mut dyn Write, report: &StartupReport) -> io::Result<()> {
        let mut cells = vec![capitalized(&progress::activity(report))];
        let is_loading = report.phase == StartupPhase::Loading;
        if is_loading && let Some((done, total)) = progress::done_and_total(report) {
            cells.push(output::bar(done, total, BAR_COLUMNS));
        }
        cells.extend(progress::figures(report));
        write_labelled(out, dim(clock(report.at, &self.zone)), cells.join("  "))?;
        let since = |at: Timestamp| report.at.0.saturating_sub(at.0);
        let is_due = output::verbose() || self.details_printed_at.is_none_or(|at| since(at) >= DETAILS_INTERVAL_MS);
        let details = progress::details(report, &self.zone);
        if is_due && !details.is_empty() {
            self.details_printed_at = Some(report.at);
            for line in details {
                write_labelled(out, "", dim(line))?;
            }
        }
        Ok(())
    }
}

/// Prints `text` after a label or a time, so that all texts start in the same column.
pub(in crate::cli) fn write_labelled(out: &mut dyn Write, label: impl Display, text: impl Display) -> io::Result<()> {
    output::hanging_paragraph(out, format!("{label:<9} "), text)
}
